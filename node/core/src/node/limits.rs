//! Every limit and time-out of the peer protocol, with its reason. Times are in milliseconds.

use tally_wire::peer_address::Target;

// Connections.

/// The oldest protocol version that we talk to.
pub(crate) const MIN_PROTOCOL_VERSION: u32 = 1;
/// From connection to `VersionAck`: a peer that needs longer is not worth its slot.
pub(crate) const HANDSHAKE_TIMEOUT_MS: u64 = 5_000;
/// The same behind a proxy: Tor sends each message over six other machines, and some of them are slow.
pub const PROXY_HANDSHAKE_TIMEOUT_MS: u64 = 20_000;
/// Time between two pings to a peer.
pub const PING_INTERVAL_MS: u64 = 60_000;
/// How long a peer may take to answer a ping.
pub(crate) const PONG_TIMEOUT_MS: u64 = 20_000;
/// Characters of a user agent that we send and keep: enough for a name, a version and a comment. Longer ones are
/// accepted, so that a name cannot split the network, and `getpeerinfo` shows them shortened.
pub(crate) const MAX_USER_AGENT_KEPT: usize = 64;
/// Messages of unknown kinds that we skip in a minute. A newer version may send a few.
pub(crate) const MAX_UNKNOWN_FRAMES_PER_MINUTE: u64 = 20;
/// If this much waits for a peer, it does not read: we never send as much unasked and in answers.
pub const MAX_SEND_QUEUE_BYTES: usize = 8_000_000;
/// Time between two looks for what has expired (mempool, orphans, bans).
pub(crate) const HOUSEKEEPING_MS: u64 = 60_000;
/// Expired transactions that one tick removes from the mempool.
pub(crate) const EXPIRY_STEP_TRANSACTIONS: usize = 1_000;
/// Clocks of outbound peers that are compared with ours.
pub(crate) const MAX_CLOCK_SAMPLES: usize = 50;
/// With fewer there is no warning.
pub(crate) const MIN_CLOCK_SAMPLES: usize = 5;
/// The operator is warned if the median of their clocks differs from ours by more than this: 10 minutes.
pub(crate) const MAX_CLOCK_OFFSET_MS: i64 = 10 * 60_000;

// Who may connect, and who has to leave.

/// Connections that others may open to us. File descriptors and memory would allow far more; the uplink suffers first.
pub const MAX_INBOUND_PEERS: usize = 117;
/// Inbound peers of one group: no network takes every slot, and a classroom behind one address has room.
pub const MAX_INBOUND_PER_GROUP: usize = 32;
/// Connections that one address may open at once …
pub(crate) const CALLS_AT_ONCE: u64 = 64;
/// … and after that, one in each period of this length.
pub(crate) const CALL_REFILL_MS: u64 = 1_000;
/// Addresses whose calls are counted.
pub(crate) const MAX_CALLERS: usize = 2_000;
/// Inbound peers that no newcomer can drive out: of groups that an attacker cannot choose, …
pub(crate) const PROTECTED_BY_GROUP: usize = 4;
/// … with the shortest round trips, …
pub(crate) const PROTECTED_BY_PING: usize = 8;
/// … that last sent a transaction that was news, …
pub(crate) const PROTECTED_BY_TRANSACTION: usize = 4;
/// … or a block. Of the rest, the older half stays too.
pub(crate) const PROTECTED_BY_BLOCK: usize = 4;
/// How long the address of a peer that broke a rule is not called, and its callers are the first to lose their slots.
pub(crate) const DISCOURAGE_MS: u64 = 24 * 60 * 60_000;
/// Addresses that we avoid at a time. If there are more, the oldest is forgotten.
pub const MAX_DISCOURAGED: usize = 10_000;
/// Bans by the operator.
pub(crate) const MAX_BANS: usize = 10_000;

// Headers.

/// How long a peer may take to answer `GetHeaders`: 160 KB on the slowest line that can follow the chain at all.
pub(crate) const HEADERS_TIMEOUT_MS: u64 = 30_000;
/// Peers that we ask for headers at a time: two, so that one silent peer costs no time. All would send the same.
pub(crate) const MAX_HEADER_SYNC_PEERS: usize = 2;
/// A chain is not kept if it has this many blocks less work than our tip: there is no limit to useless forks.
pub const LOW_WORK_BLOCKS: usize = 144;
/// Of a chain that has not shown enough work, one bit is remembered for this many headers …
pub const LOW_WORK_MARK_EVERY: u64 = 128;
/// … and at most this many bits: 32 KB, or 63 years of headers that are a minute apart.
pub(crate) const MAX_LOW_WORK_MARKS: usize = 1 << 18;
/// The second time, a header is kept once this many more (160 KB) have come: about 15 bits above it have matched.
/// So a peer that sends another chain this time succeeds with a chance of one in 2^15.
pub const MAX_LOW_WORK_HELD: usize = 2_000;

// Blocks that are missing.

/// Blocks asked of one peer at a time: enough to fill a line while answers travel, few enough to ask elsewhere soon.
pub const MAX_BLOCKS_IN_FLIGHT: usize = 16;
/// How far ahead of the first missing block we download. Blocks that arrive early wait on disk.
pub(crate) const DOWNLOAD_WINDOW_BLOCKS: u32 = 1_024;
/// How far above the tip an unrequested block is stored, as in Bitcoin Core: its ancestors may never come.
pub const MAX_UNREQUESTED_AHEAD_BLOCKS: u32 = 288;
/// How long a peer may deliver no block that we asked for, at first. Its time doubles whenever it turns out too short…
pub const MIN_STALL_TIMEOUT_MS: u64 = 2_000;
/// … up to this, and shrinks again with every block that it delivers.
pub const MAX_STALL_TIMEOUT_MS: u64 = 64_000;
/// Blocks that another peer had to deliver instead, without one of its own in between, before a staller is dropped.
pub const MAX_STALLS: u32 = 3;
/// How long a node that is far behind waits for the next block, since peers may take [`MAX_STALL_TIMEOUT_MS`].
/// After that, miners get work on the active chain again, although a better header is known.
pub const SYNC_PATIENCE_MS: u64 = 180_000;
/// How long a deep reorganisation waits for the blocks of a still better branch, at first and at most.
pub(crate) const MIN_REORG_DELAY_MS: u64 = 10_000;
pub(crate) const MAX_REORG_DELAY_MS: u64 = 60_000;
/// A reorganisation of at most this many blocks never waits.
pub(crate) const MAX_UNDELAYED_REORG_BLOCKS: u32 = 3;
/// A peer that has deleted old blocks is asked only for this many of the latest.
pub const RECENT_BLOCKS_SERVED: u32 = 288;
/// Blocks of which we remember the sender, until they are connected.
pub(crate) const MAX_BLOCK_SOURCES: usize = 2 * DOWNLOAD_WINDOW_BLOCKS as usize;
/// Refused blocks whose reason we remember, for the miners that submitted them.
pub(crate) const REFUSALS_REMEMBERED: usize = 100;

// New blocks.

/// New blocks that are announced by their headers. Of a longer reorganisation only the tip is.
pub const MAX_ANNOUNCED_HEADERS: usize = 8;
/// A block with more transactions is passed on before it is connected. Smaller ones are connected as fast.
pub const RELAY_FIRST_TRANSACTIONS: usize = 16;
/// Signatures of a large block that are checked before the node looks for messages again: a few milliseconds.
pub(crate) const VERIFY_AHEAD_INPUTS: usize = 256;
/// Peers that we ask to push new blocks to us (BIP 152): one of them is early, and they cost little.
pub const MAX_HIGH_BANDWIDTH_PEERS: usize = 3;
/// A compact block further above our tip than this is only a header to us: its transactions are not in our mempool.
pub(crate) const MAX_COMPACT_AHEAD_BLOCKS: u32 = 2;
/// Blocks further below the tip than this are sent whole to peers that ask for their compact form.
pub const MAX_COMPACT_DEPTH: u32 = 5;
/// Blocks further below the tip than this are sent whole to peers that ask for some of their transactions.
pub const MAX_TRANSACTIONS_DEPTH: u32 = 10;
/// How long a peer may take to send the transactions that are missing in a compact block; then others are asked.
pub const COMPACT_TIMEOUT_MS: u64 = 5_000;
/// After this time, another peer that pushed the same block is asked too: no one can hold it up for five seconds.
pub const COMPACT_HEDGE_MS: u64 = 500;
/// Copies of one block, from different peers, that are put together at a time.
pub const MAX_RECONSTRUCTIONS_PER_BLOCK: usize = 3;
/// Compact blocks that are put together at a time, of all peers: some 100 KB each.
pub(crate) const MAX_RECONSTRUCTIONS: usize = 24;
/// Compact blocks that we remember to have tried, and those that failed.
pub(crate) const COMPACT_BLOCKS_REMEMBERED: usize = 1_000;

// Transactions.

/// Transactions that a peer has announced and that we have not asked for yet. Further announcements are ignored.
pub const MAX_ANNOUNCED_TRANSACTIONS: usize = 5_000;
/// Transactions that all peers together have announced and that have not come: about eight megabytes. Beyond that each
/// peer may have as many waiting as in flight.
pub(crate) const MAX_WANTED_TRANSACTIONS: usize = 20_000;
/// Transactions asked of one peer at a time.
pub const MAX_TRANSACTIONS_IN_FLIGHT: usize = 100;
/// How long a peer may take to send a transaction before another announcer is asked.
pub(crate) const TRANSACTION_TIMEOUT_MS: u64 = 20_000;
/// Transactions that wait to be announced to one peer.
pub(crate) const MAX_ANNOUNCEMENT_QUEUE: usize = 5_000;
/// The shortest time between two rounds in which overdue transactions are announced again.
pub(crate) const REBROADCAST_ROUND_MS: u64 = 10_000;
/// Transactions that are announced again in one round.
pub(crate) const MAX_REBROADCASTS: usize = 1_000;
/// Rounds after which a transaction is due again, at most.
pub(crate) const MAX_REBROADCAST_GAP: u64 = 16;
/// Transactions that came before they were final, and that we ask for again on a new tip.
pub(crate) const MAX_EARLY_TRANSACTIONS: usize = 1_000;
/// Transaction ids in one `Inventory` that we send.
pub(crate) const MAX_INVENTORY_SENT: usize = 1_000;
/// Mean delay before a transaction is announced to a peer. It gathers several into a message and blurs where a payment
/// came from. A payment should still reach every mempool within a second. For networks whose blocks come often.
pub const DEFAULT_TRICKLE_MEAN_MS: u64 = 50;
/// The same where a payment waits a minute for its block anyway, and where it came from is worth hiding: to peers that
/// we have called …
pub const PRIVATE_TRICKLE_MEAN_MS: u64 = 2_000;
/// … and to those that have called us, among which an observer is more likely to be.
pub const PRIVATE_TRICKLE_INBOUND_MEAN_MS: u64 = 5_000;
/// No such delay is longer than this many means, so that a payment crosses five nodes within a second.
pub(crate) const MAX_TRICKLE_MEANS: u64 = 4;
/// Transactions of which we remember that a peer has them: a few minutes of a full network.
pub(crate) const KNOWN_TRANSACTIONS: usize = 10_000;
/// Refused transactions that we remember, until the next block changes what is acceptable.
pub(crate) const REJECTED_TRANSACTIONS: usize = 20_000;
/// Confirmed transactions that we remember, since peers go on announcing them: several full blocks.
pub(crate) const CONFIRMED_TRANSACTIONS: usize = 20_000;
/// Orphans that we keep for one peer, whose own orphans are evicted to make room …
pub const MAX_ORPHANS_PER_PEER: usize = 100;
/// … and their bytes in memory: with all slots taken 30 MB.
pub(crate) const MAX_ORPHAN_BYTES_PER_PEER: usize = 250_000;
/// How long an orphan waits for its parents.
pub(crate) const ORPHAN_EXPIRY_MS: u64 = 5 * 60_000;
/// Orphans that are judged again in one turn, so that a thousand that wait for the same parent do not hold up a block.
pub(crate) const ORPHANS_PER_TURN: usize = 32;
/// Mean time between two looks whether to send our minimum fee rate again.
pub(crate) const FEE_FILTER_MEAN_MS: u64 = 10 * 60_000;
/// A large change of our minimum fee rate is sent within this time.
pub(crate) const FEE_FILTER_HURRY_MS: u64 = 5 * 60_000;

// Answers to requests.

/// Requests that one peer may have waiting. An honest peer asks for at most 16 blocks and 100 transactions at a time.
pub const MAX_SERVE_QUEUE: usize = 2_000;
/// Requests for filters that one peer may have waiting. A wallet waits for each answer before it asks again.
pub const MAX_FILTER_REQUESTS: usize = 8;
/// Requests for headers that one peer may have waiting. An honest peer waits for each answer before it asks again.
pub const MAX_HEADERS_REQUESTS: usize = 16;
/// Requests for transactions of blocks that one peer may have waiting, of 16 KB each: for two rival new blocks.
pub const MAX_TRANSACTIONS_REQUESTS: usize = 4;
/// How much of the node's thread one peer's answers may take, in µs per ms: 25,000 small blocks a second.
pub(crate) const PEER_MICROS_PER_MS: u64 = 250;
/// The same for all peers together: half, so that requests cannot keep the node from its blocks.
pub(crate) const ALL_PEERS_MICROS_PER_MS: u64 = 500;
/// Work that may be done at once: a burst is answered without a pause, and delays others by no more than this.
pub(crate) const WORK_AT_ONCE_MICROS: u64 = 10_000;
/// Work for a peer in its turn, while several wait. An honest ping waits no longer than this.
pub(crate) const TURN_MICROS: u64 = 1_000;
/// `GetData` is answered while fewer bytes wait to be sent: two blocks, so that the line is never idle.
pub const SERVE_QUEUE_BYTES: usize = 2_000_000;
/// The period of the upload target.
pub(crate) const UPLOAD_PERIOD_MS: u64 = 24 * 60 * 60_000;
/// Blocks younger than this are sent even above the target: a week in seconds.
pub(crate) const RECENT_BLOCK_SECONDS: u32 = 7 * 24 * 60 * 60;

// Peers that we call.

/// Peers that a node calls for everything. Each takes an inbound slot of another node.
pub const OUTBOUND_PEERS: usize = 8;
/// Peers that it calls for blocks only, which nobody can find out by transactions or addresses.
pub const BLOCK_ONLY_PEERS: usize = 2;
/// Block-only peers that are called first after a restart, so that an attacker gains nothing by making us restart.
pub const MAX_ANCHORS: usize = 2;
/// Time between two calls. Ten slots are filled within two seconds, and a book of dead addresses costs little.
pub const CALL_PACE_MS: u64 = 200;
/// A dial that the driver has not answered by now counts as failed.
pub(crate) const DIAL_TIMEOUT_MS: u64 = 15_000;
/// The same for a peer that must be looked up first: Tor may need two minutes for an onion service.
pub(crate) const NAMED_DIAL_TIMEOUT_MS: u64 = 150_000;
/// If there is nobody to call, we look again after this time …
pub(crate) const MIN_SEARCH_PAUSE_MS: u64 = 1_000;
/// … which doubles up to this. A new address ends the pause.
pub(crate) const MAX_SEARCH_PAUSE_MS: u64 = 60_000;
/// Mean time between feelers.
pub(crate) const FEELER_MEAN_MS: u64 = 2 * 60_000;
/// The tip is stale after this many times the usual spacing. By chance that happens once in 3,000 blocks.
pub(crate) const STALE_TIP_SPACINGS: u64 = 8;
/// … but never sooner than this.
pub(crate) const MIN_STALE_TIP_MS: u64 = 60_000;
/// How long an extra peer may take to show that it is better than the others.
pub(crate) const EXTRA_PEER_TRIAL_MS: u64 = 30_000;
/// Peers that the operator may add.
pub const MAX_MANUAL_PEERS: usize = 256;
/// The first pause before an added peer is called again: short, since a node that restarts is back within a second …
pub const MIN_REDIAL_MS: u64 = 250;
/// … which doubles up to this.
pub(crate) const MAX_REDIAL_MS: u64 = 60_000;
/// After a connection that lasted this long, the pause is short again.
pub(crate) const STABLE_CONNECTION_MS: u64 = 30_000;

/// How long the driver may take to dial.
pub(crate) fn dial_timeout_ms(target: &Target) -> u64 {
    if target.ip().is_some() { DIAL_TIMEOUT_MS } else { NAMED_DIAL_TIMEOUT_MS }
}

// Seeds and the address book.

/// If addresses are known but none answers, seeds are asked this long after the start.
pub(crate) const DIRECT_SEED_PATIENCE_MS: u64 = 5_000;
/// How long a node behind a proxy tries known addresses before it asks the seeds. Its connections take longer.
pub(crate) const SEED_PATIENCE_MS: u64 = 30_000;
/// The longest pause between two questions to the seeds. It doubles each time.
pub(crate) const MAX_SEED_PAUSE_MS: u64 = 60 * 60_000;
/// Seeds that we know.
pub const MAX_SEEDS: usize = 32;
/// Addresses taken of one seed's answer.
pub const MAX_SEED_ADDRESSES: usize = 256;
/// Addresses that a book can hold: all places of all buckets.
pub const MAX_ADDRESS_BOOK: usize = 81_920;
/// Buckets of new addresses, each with 64 places.
pub(crate) const NEW_BUCKETS: u64 = 1_024;
/// How many of them the addresses from one source can reach.
pub(crate) const NEW_BUCKETS_PER_SOURCE: u64 = 64;
/// Buckets of addresses that have answered us.
pub(crate) const TRIED_BUCKETS: u64 = 256;
/// How many of them the addresses of one group can reach.
pub(crate) const TRIED_BUCKETS_PER_GROUP: u64 = 8;
/// Places that one new address may have, if different sources tell us of it.
pub(crate) const MAX_NEW_PLACES: usize = 8;
/// Addresses that want a tried place that is taken.
pub(crate) const MAX_CONTESTS: usize = 10;
/// An address that answered within this time keeps its place: 4 hours in seconds.
pub(crate) const CONTEST_SUCCESS_SECONDS: u32 = 4 * 60 * 60;
/// A contest that no call has decided by then goes to the newcomer: 40 minutes in seconds.
pub(crate) const CONTEST_PATIENCE_SECONDS: u32 = 40 * 60;
/// Addresses of our own that we remember.
pub(crate) const MAX_OWN_ADDRESSES: usize = 64;
/// A change in the address book is saved after this time.
pub(crate) const SAVE_BOOK_MS: u64 = 15 * 60_000;
/// New anchors are saved sooner.
pub(crate) const SAVE_ANCHORS_MS: u64 = 60_000;

// Addresses that peers tell each other.

/// A peer that asks for addresses gets this share of the book, in percent: one question must not show all of it.
pub(crate) const ADDRESS_ANSWER_PERCENT: usize = 23;
/// … but at least this many, so that small networks find together.
pub(crate) const MIN_ADDRESS_ANSWER: usize = 8;
/// All peers get the same answer for this long: asking again and again would show what changes.
pub(crate) const ADDRESS_ANSWER_MS: u64 = 24 * 60 * 60_000;
/// Addresses that a peer may send at once after we asked …
pub(crate) const ADDRESS_BUCKET: u64 = 1_000;
/// … and after that, one in each period of this length. The rest is ignored.
pub(crate) const ADDRESS_REFILL_MS: u64 = 10_000;
/// An address last seen longer ago than this is not worth passing on: 30 days in seconds.
pub(crate) const ADDRESS_HORIZON_SECONDS: u32 = 30 * 24 * 60 * 60;
/// An address with an impossible time counts as seen this long ago: 5 days in seconds.
pub(crate) const ADDRESS_DOUBTFUL_SECONDS: u32 = 5 * 24 * 60 * 60;
/// An address that a peer tells us counts as older than the peer says, by this much: 2 hours in seconds.
pub(crate) const ADDRESS_PENALTY_SECONDS: u32 = 2 * 60 * 60;
/// Only messages this short are passed on: longer ones are answers.
pub(crate) const MAX_RELAYED_ADDRESSES: usize = 10;
/// Only addresses seen within this time are passed on: 10 minutes in seconds.
pub(crate) const ADDRESS_RELAY_SECONDS: u32 = 10 * 60;
/// Peers that an address is passed on to.
pub(crate) const ADDRESS_RELAY_PEERS: usize = 2;
/// Mean delay before addresses are passed on.
pub(crate) const ADDRESS_TRICKLE_MS: u64 = 10_000;
/// Addresses of which we remember that a peer knows them.
pub(crate) const KNOWN_ADDRESSES: usize = 1_000;
/// Our own address is told again after this time.
pub(crate) const OWN_ADDRESS_MS: u64 = 24 * 60 * 60_000;
