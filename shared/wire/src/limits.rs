//! How long messages may be, and how often they may come. A decoder checks the lengths before it stores or decodes anything of the payload.

use tally_primitives::block::{Header, MAX_BLOCK_SIZE};
use tally_primitives::filter::MAX_FILTER_BYTES;
use tally_primitives::units::Timestamp;

/// The longest payload of any kind, also of later ones: a hundred hostile peers cannot fill a laptop's memory.
pub const MAX_PAYLOAD_BYTES: usize = 2 << 20;

/// The longest payload until the peer has acknowledged our `Version`, so that unknown peers cost hardly any memory.
pub const MAX_HANDSHAKE_PAYLOAD_BYTES: usize = 1 << 10;

/// The longest user agent in bytes: enough for a name, a version and a comment.
pub const MAX_USER_AGENT_BYTES: usize = 128;

/// The most records in one `Addresses` or `OnionAddresses`, as in Bitcoin. A node knows enough of its network after one or two of them.
pub const MAX_ADDRESSES: usize = 1_000;

/// The most hashes in a block locator. Its steps double, so 101 hashes reach back to the start of any chain.
pub const MAX_LOCATOR_HASHES: usize = 101;

/// The most headers in one `Headers`. They have 160 KB, and a million headers take 500 round trips.
pub const MAX_HEADERS: usize = 2_000;

/// The most items in one `Inventory`.
pub const MAX_INVENTORY_ITEMS: usize = 5_000;

/// The most items in one `GetData` or `NotFound`. A node asks one peer for fewer at a time.
pub const MAX_GET_DATA_ITEMS: usize = 1_000;

/// The most transactions in a block. The shortest payment has 128 bytes (one input with a policy that needs no
/// signature, and one output), and the shortest coinbase 76. So a place in a block fits into 16 bits.
pub const MAX_BLOCK_TRANSACTIONS: usize =
    1 + (MAX_BLOCK_SIZE - Header::SIZE - LENGTH_BYTES - MIN_COINBASE_BYTES) / MIN_TRANSACTION_BYTES;

/// The most bytes of transactions that a `CompactBlock` carries whole, counted with their places.
pub const MAX_PREFILLED_BYTES: usize = 10_000;

/// The size that a `CompactBlock` should not exceed. TCP sends this much without waiting for the receiver (ten
/// segments), with room for frames and encryption. From about 1,800 transactions on, the short ids alone need more.
pub const COMPACT_BLOCK_TARGET_BYTES: usize = 11_000;

/// The most filters in one `Filters`, as in BIP 157.
pub const MAX_FILTERS: usize = 1_000;

/// A `Filters` ends with the filter that reaches this many bytes, so that a wallet need not hold more at a time.
pub const FILTERS_TARGET_BYTES: usize = 500_000;

/// The most hashes in one `FilterHeaders`, as in BIP 157.
pub const MAX_FILTER_HASHES: usize = 2_000;

/// The longest text in a `Goodbye`: a sentence with two hashes. It is also allowed before the handshake is done.
pub const MAX_GOODBYE_TEXT_BYTES: usize = 500;

/// The enum index that opens every payload.
pub(crate) const KIND_BYTES: usize = 4;
/// The length that opens every list.
pub(crate) const LENGTH_BYTES: usize = 8;
/// Version, no inputs, one output, and a memo of the height alone.
const MIN_COINBASE_BYTES: usize = 4 + LENGTH_BYTES + (LENGTH_BYTES + 8 + HASH_BYTES) + (LENGTH_BYTES + 8);
/// Version; one input: outpoint, a policy of one number, no signatures, no preimages; one output; no memo.
const MIN_TRANSACTION_BYTES: usize =
    4 + LENGTH_BYTES + (HASH_BYTES + 4 + 8 + 2 * LENGTH_BYTES) + (LENGTH_BYTES + 8 + HASH_BYTES) + LENGTH_BYTES;
const HASH_BYTES: usize = 32;
/// What a `CompactBlock` has for most transactions.
pub(crate) const SHORT_ID_BYTES: usize = 6;
/// Index and hash.
pub(crate) const INVENTORY_ITEM_BYTES: usize = 4 + HASH_BYTES;
/// Last seen, services, and an IPv6 socket address with its enum index.
const ADDRESS_RECORD_BYTES: usize = 4 + 8 + (4 + 16 + 2);

pub(crate) const VERSION_BYTES: usize =
    KIND_BYTES + 4 + 8 + HASH_BYTES + 8 + 8 + (LENGTH_BYTES + MAX_USER_AGENT_BYTES) + 2 + 4 + HASH_BYTES;
pub(crate) const EMPTY_BYTES: usize = KIND_BYTES;
pub(crate) const PING_BYTES: usize = KIND_BYTES + 8;
pub(crate) const ADDRESSES_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_ADDRESSES * ADDRESS_RECORD_BYTES;
/// Last seen, services, the name's bytes and the port.
const ONION_RECORD_BYTES: usize = 4 + 8 + (32 + 2) + 2;
pub(crate) const ONION_ADDRESSES_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_ADDRESSES * ONION_RECORD_BYTES;
pub(crate) const GET_HEADERS_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_LOCATOR_HASHES * HASH_BYTES + HASH_BYTES;
pub(crate) const HEADERS_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_HEADERS * Header::SIZE;
pub(crate) const INVENTORY_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_INVENTORY_ITEMS * INVENTORY_ITEM_BYTES;
pub(crate) const GET_DATA_BYTES: usize = KIND_BYTES + LENGTH_BYTES + MAX_GET_DATA_ITEMS * INVENTORY_ITEM_BYTES;
/// As long as a block: a transaction that relay policy refuses must not look like a broken frame.
pub(crate) const BLOCK_BYTES: usize = KIND_BYTES + MAX_BLOCK_SIZE;
pub(crate) const SEND_COMPACT_BYTES: usize = KIND_BYTES + 1;
/// One prefilled transaction that uses the whole limit, and short ids for the others.
pub(crate) const COMPACT_BLOCK_BYTES: usize = KIND_BYTES
    + Header::SIZE
    + 8
    + (LENGTH_BYTES + (MAX_BLOCK_TRANSACTIONS - 1) * SHORT_ID_BYTES)
    + (LENGTH_BYTES + MAX_PREFILLED_BYTES);
pub(crate) const GET_BLOCK_TRANSACTIONS_BYTES: usize =
    KIND_BYTES + HASH_BYTES + LENGTH_BYTES + MAX_BLOCK_TRANSACTIONS * 2;
/// All transactions of the largest block, with its hash instead of its header.
pub(crate) const BLOCK_TRANSACTIONS_BYTES: usize = BLOCK_BYTES - Header::SIZE + HASH_BYTES;
pub(crate) const FEE_FILTER_BYTES: usize = KIND_BYTES + 8;
pub(crate) const GET_FILTERS_BYTES: usize = KIND_BYTES + 4 + HASH_BYTES + 1;
pub(crate) const FILTERS_BYTES: usize =
    KIND_BYTES + 4 + LENGTH_BYTES + MAX_FILTERS * LENGTH_BYTES + FILTERS_TARGET_BYTES + MAX_FILTER_BYTES;
/// Two texts, together no longer than [`MAX_GOODBYE_TEXT_BYTES`].
pub(crate) const GOODBYE_BYTES: usize = KIND_BYTES + 2 * LENGTH_BYTES + MAX_GOODBYE_TEXT_BYTES;
pub(crate) const FILTER_HEADERS_BYTES: usize =
    KIND_BYTES + 4 + HASH_BYTES + LENGTH_BYTES + MAX_FILTER_HASHES * HASH_BYTES;

const _: () = assert!(BLOCK_BYTES <= MAX_PAYLOAD_BYTES && INVENTORY_BYTES <= MAX_PAYLOAD_BYTES);
const _: () = assert!(MAX_BLOCK_TRANSACTIONS <= u16::MAX as usize);
const _: () = assert!(VERSION_BYTES <= MAX_HANDSHAKE_PAYLOAD_BYTES && GOODBYE_BYTES <= MAX_HANDSHAKE_PAYLOAD_BYTES);

/// How often something may happen: a burst is allowed at once, and after that one in each period.
#[derive(Clone, Copy, Debug)]
pub struct RateLimit {
    burst: u64,
    period_ms: u64,
    /// When the whole burst is allowed again. The further ahead that is, the less is left now.
    full_at: Timestamp,
}

impl RateLimit {
    /// A limit whose whole burst is left.
    pub fn new(burst: u64, period_ms: u64) -> RateLimit {
        RateLimit { burst, period_ms, full_at: Timestamp::from_millis(0) }
    }

    /// Uses up to `wanted` of what is left. Returns how much that was.
    pub fn take(&mut self, wanted: u64, now: Timestamp) -> u64 {
        let taken = self.left(now).min(wanted);
        self.full_at = self.full_at.max(now).saturating_add_millis(taken * self.period_ms);
        taken
    }

    /// How much is allowed at once at this time.
    pub fn left(&self, now: Timestamp) -> u64 {
        self.burst.saturating_sub(self.full_at.millis_since(now).div_ceil(self.period_ms))
    }
}
