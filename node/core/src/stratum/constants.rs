//! Every limit of the Stratum server, with its reason.

use tally_stratum::Difficulty;

/// The longest line from a miner. The longest honest one, `mining.configure`, has about 300 bytes.
pub const MAX_LINE_BYTES: usize = 4096;
/// The longest user name: an address has about 65 characters, and a worker's name may follow.
pub(crate) const MAX_USER_CHARS: usize = 160;
pub(crate) const MAX_WORKER_CHARS: usize = 64;
/// How much is kept of the name that a miner's program gives itself.
pub(crate) const MAX_AGENT_CHARS: usize = 64;

pub const MAX_CONNECTIONS: usize = 256;
/// Connections from one address (IPv6: from one /64), such as a room full of miners.
pub(crate) const MAX_CONNECTIONS_PER_ADDRESS: usize = 64;
/// How long the address of a connection that misbehaved is avoided: callers from there make room first.
pub(crate) const AVOID_MS: u64 = 600_000;
/// The pause after which the log reports refusals of the same address again.
pub const QUIET_MS: u64 = 600_000;
/// Addresses that are remembered for either reason. With more, the one whose time ends first is forgotten.
pub(crate) const MAX_REMEMBERED_ADDRESSES: usize = 1_024;

/// The time for `mining.subscribe`. Miners send it at once, so a silent connection soon loses its place.
pub(crate) const SUBSCRIBE_TIMEOUT_MS: u64 = 10_000;
/// The time for `mining.subscribe` and `mining.authorize` together.
pub(crate) const AUTHORIZE_TIMEOUT_MS: u64 = 30_000;
/// How often miners hear why there is no work. Some hang up after two minutes of silence.
pub(crate) const EXPLAIN_MS: u64 = 60_000;
/// A connection that has work and is silent for this long is closed. Honest miners send a share every few seconds.
pub(crate) const IDLE_TIMEOUT_MS: u64 = 600_000;

/// Requests that a miner may send at once. A fast miner sends many while its first difficulty is far too low.
pub(crate) const REQUEST_BURST: u64 = 2_000;
pub(crate) const REQUEST_REFILL_MS: u64 = 10;
/// Bad requests that a miner may send at once: lines that make no sense, and shares that are refused for more than
/// being late. A connection with more good shares than bad requests may send more: it may be a proxy for many miners,
/// one of them broken. Shares of refused users do not count.
pub(crate) const BAD_BURST: u64 = 50;
pub(crate) const BAD_REFILL_MS: u64 = 2_000;

/// Jobs whose shares still count. A new tip ends them all.
pub(crate) const MAX_JOBS: usize = 8;
/// Shares of one job that are remembered, to recognise duplicates. After that the job accepts no more.
pub(crate) const MAX_SHARES_PER_JOB: usize = 512;
/// Shares after which the miner gets a new job, so that honest miners never fill one.
pub(crate) const RENEW_AFTER_SHARES: usize = 256;
/// The interval at which a job is sent again with the present time. Miners abandon a job after 120 s (minerd) or 300 s.
pub const REFRESH_MS: u64 = 30_000;
/// The shortest interval between jobs that only bring higher fees. Each new job costs a miner a moment.
pub const FEES_PAUSE_MS: u64 = 5_000;

/// The difficulty of a new connection: 4 million hashes a share, about a second for one core.
pub(crate) const START_DIFFICULTY: Difficulty = Difficulty::power_of_two(-10);
/// At the lowest difficulty every hash is a share.
pub(crate) const MIN_DIFFICULTY: Difficulty = Difficulty::power_of_two(-32);
/// At the highest difficulty a share takes 2^80 hashes.
pub(crate) const MAX_DIFFICULTY: Difficulty = Difficulty::power_of_two(48);
pub const SHARES_PER_MINUTE: u64 = 20;
/// A share need never be harder than a block, unless blocks would come as a flood.
pub(crate) const MAX_RATE_FACTOR: f64 = 64.0;
