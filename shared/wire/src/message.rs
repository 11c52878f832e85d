//! Every message between peers, in one table.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_primitives::block::{Block, Header};
use tally_primitives::encode;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{FeeRate, Height};

use crate::address::AddressRecord;
use crate::compact::{CompactBlock, ascend_below};
use crate::inventory::InventoryItem;
use crate::limits::{self, KIND_BYTES, LENGTH_BYTES};
use crate::onion::OnionRecord;
use crate::version::Version;

/// The table of messages: what each one carries, and how long its payload may be.
///
/// To add a peer message:
/// 1. Add it here, **at the end**: its place is its number on the wire.
/// 2. Add its limit to `limits.rs`. If it has a list, also limit the items in [`Message::excess_items`].
/// 3. Add an example to `tests/frames.rs`, which then checks the limit, and a random one to `tests/common/mod.rs`.
/// 4. Handle it in `node/core/src/node/messages.rs`. Nodes that do not know it skip it.
/// 5. If it may be long, add it to [`Message::is_bulk`], and to `is_urgent` in `node/daemon/src/network/link.rs`.
///    If it answers a request and is expensive to make, add it to `price_of` in `node/core/src/node/serve.rs`.
/// 6. Let a hostile peer send it in `node/core/tests/peer_protocol/misbehaviour.rs`.
/// 7. Add it to the table in `docs/src/peer-protocol.md`. Show its bytes there, and add it to `tests/book.rs`.
macro_rules! messages {
    ($(
        $(#[$attribute:meta])*
        $kind:ident $(( $($tuple:tt)* ))? $({ $($fields:tt)* })? up to $max_payload:ident;
    )*) => {
        /// A message between peers. Its payload is its encoding: the variant's number as u32, then its fields.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Message {
            $($(#[$attribute])* $kind $(( $($tuple)* ))? $({ $($fields)* })?,)*
        }

        /// The kind of a message, without what it carries.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum MessageKind {
            $(#[doc = concat!("[`Message::", stringify!($kind), "`]")] $kind,)*
        }

        impl MessageKind {
            /// Every kind. A kind's place is its number on the wire.
            pub const ALL: [MessageKind; [$(MessageKind::$kind),*].len()] = [$(MessageKind::$kind),*];

            /// The longest payload of this kind, in bytes, which limits the number of items of one size too.
            pub const fn max_payload(self) -> usize {
                match self { $(MessageKind::$kind => limits::$max_payload,)* }
            }

            /// The name, as in the documentation.
            pub const fn name(self) -> &'static str {
                match self { $(MessageKind::$kind => stringify!($kind),)* }
            }
        }

        impl Message {
            /// What kind of message this is.
            pub const fn kind(&self) -> MessageKind {
                match self { $(Message::$kind { .. } => MessageKind::$kind,)* }
            }
        }
    };
}

messages! {
    /// Introduces the sender: the first message in both directions. Boxed, because it is large and rare.
    Version(Box<Version>) up to VERSION_BYTES;

    /// Accepts the other's `Version`. It is the second message in both directions.
    VersionAck up to EMPTY_BYTES;

    /// Asks whether the peer is still there.
    Ping {
        /// Chosen by the asker, to recognise the answer.
        nonce: u64,
    } up to PING_BYTES;

    /// Answers a `Ping`.
    Pong {
        /// The nonce of the `Ping`.
        nonce: u64,
    } up to PING_BYTES;

    /// Asks which other nodes the peer knows.
    GetAddresses up to EMPTY_BYTES;

    /// Other nodes that the sender knows.
    Addresses(#[serde(with = "encode::list")] Vec<AddressRecord>) up to ADDRESSES_BYTES;

    /// Asks for the headers that follow the last block that both chains have in common.
    GetHeaders {
        /// The block locator: hashes of the asker's chain, from its tip back to genesis with growing steps.
        #[serde(with = "encode::list")]
        locator: Vec<BlockHash>,
        /// The last header wanted; zero: as many as fit.
        stop: BlockHash,
    } up to GET_HEADERS_BYTES;

    /// Headers, each the child of the one before. A node also sends them unasked, to announce a new tip.
    Headers(#[serde(with = "encode::shared_list")] Arc<[Header]>) up to HEADERS_BYTES;

    /// Announces transactions and blocks that the sender has.
    Inventory(#[serde(with = "encode::list")] Vec<InventoryItem>) up to INVENTORY_BYTES;

    /// Asks for transactions and blocks.
    GetData(#[serde(with = "encode::list")] Vec<InventoryItem>) up to GET_DATA_BYTES;

    /// Names those items of a `GetData` that the sender does not have.
    NotFound(#[serde(with = "encode::list")] Vec<InventoryItem>) up to GET_DATA_BYTES;

    /// A whole block.
    Block(Arc<Block>) up to BLOCK_BYTES;

    /// A single transaction, which waits for a block.
    Transaction(Arc<Transaction>) up to BLOCK_BYTES;

    /// Says that the sender accepts blocks in compact form.
    SendCompact {
        /// Whether it wants them at once, as soon as the header's work is checked. Otherwise it asks for them.
        high_bandwidth: bool,
    } up to SEND_COMPACT_BYTES;

    /// A block for a peer that has most of its transactions already.
    CompactBlock(Arc<CompactBlock>) up to COMPACT_BLOCK_BYTES;

    /// Asks for those transactions of a compact block that the sender lacks.
    GetBlockTransactions {
        /// The block's hash.
        block: BlockHash,
        /// The transactions' places in the block, ascending.
        #[serde(with = "encode::list")]
        indexes: Vec<u16>,
    } up to GET_BLOCK_TRANSACTIONS_BYTES;

    /// Answers a `GetBlockTransactions`.
    BlockTransactions {
        /// The block's hash.
        block: BlockHash,
        /// The transactions, in the order in which they were asked for.
        #[serde(with = "encode::list")]
        transactions: Vec<Arc<Transaction>>,
    } up to BLOCK_TRANSACTIONS_BYTES;

    /// Asks the peer not to announce transactions that pay less than this.
    FeeFilter {
        /// The lowest fee rate that the sender accepts into its mempool.
        rate: FeeRate,
    } up to FEE_FILTER_BYTES;

    /// Asks for the compact filters of a range of blocks, or for the headers that commit to them.
    GetFilters {
        /// The height of the first block.
        start: Height,
        /// The hash of the last block.
        stop: BlockHash,
        /// Whether the answer should be [`Message::FilterHeaders`] instead of [`Message::Filters`].
        headers_only: bool,
    } up to GET_FILTERS_BYTES;

    /// Filters of the first blocks that were asked for, as many as fit. None if the sender does not have them (yet).
    Filters {
        /// The height of the first filter's block.
        start: Height,
        /// One for each block.
        #[serde(with = "encode::list")]
        filters: Vec<BlockFilter>,
    } up to FILTERS_BYTES;

    /// With the filter header of the block below, the hashes give the filter header of each block.
    FilterHeaders {
        /// The height of the first hash's block.
        start: Height,
        /// The filter header of the block below; zero below genesis.
        previous: FilterHeader,
        /// The hash of each block's filter.
        #[serde(with = "encode::list")]
        hashes: Vec<FilterHash>,
    } up to FILTER_HEADERS_BYTES;

    /// The last message before the sender hangs up: it says why. People read it; nobody needs it.
    Goodbye {
        /// The ID of the consensus rule that the peer broke, such as `HDR-05`. Empty if it is about something else.
        #[serde(with = "encode::text")]
        rule: String,
        /// The whole reason, with the values that did not fit.
        #[serde(with = "encode::text")]
        reason: String,
    } up to GOODBYE_BYTES;

    /// Other nodes that the sender knows, which only Tor can reach.
    OnionAddresses(#[serde(with = "encode::list")] Vec<OnionRecord>) up to ONION_ADDRESSES_BYTES;
}

impl MessageKind {
    /// The kind with this number, if there is one.
    pub fn from_index(index: u32) -> Option<MessageKind> {
        usize::try_from(index).ok().and_then(|index| MessageKind::ALL.get(index)).copied()
    }

    /// The number on the wire.
    pub const fn index(self) -> u32 {
        self as u32
    }
}

impl core::fmt::Display for MessageKind {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(self.name())
    }
}

impl Message {
    /// The length of the payload in bytes, without encoding it.
    pub fn payload_size(&self) -> usize {
        // No look at each item, because the node calls this for every message that it sends.
        let list = |items: usize, size: usize| KIND_BYTES + LENGTH_BYTES + items * size;
        match self {
            Message::VersionAck | Message::GetAddresses => limits::EMPTY_BYTES,
            Message::Ping { .. } | Message::Pong { .. } => limits::PING_BYTES,
            Message::SendCompact { .. } => limits::SEND_COMPACT_BYTES,
            Message::Headers(headers) => list(headers.len(), Header::SIZE),
            Message::Inventory(items) | Message::GetData(items) | Message::NotFound(items) => {
                list(items.len(), limits::INVENTORY_ITEM_BYTES)
            }
            Message::Filters { filters, .. } => {
                let bytes: usize = filters.iter().map(|filter| filter.as_bytes().len()).sum();
                size_of::<Height>() + list(filters.len(), LENGTH_BYTES) + bytes
            }
            Message::FilterHeaders { hashes, .. } => {
                size_of::<Height>() + size_of::<FilterHeader>() + list(hashes.len(), size_of::<FilterHash>())
            }
            _ => encode::encoded_size(self),
        }
    }

    /// Whether the message may be long, and counts towards the limit on what waits for a slow reader.
    pub const fn is_bulk(&self) -> bool {
        matches!(
            self,
            Message::Headers(_)
                | Message::Block(_)
                | Message::Transaction(_)
                | Message::CompactBlock(_)
                | Message::BlockTransactions { .. }
                | Message::Filters { .. }
                | Message::FilterHeaders { .. }
        )
    }

    /// Returns (items, allowed) if a list is too long. Where items differ in size, a limit on bytes is not enough.
    pub(crate) fn excess_items(&self) -> Option<(usize, usize)> {
        let (items, max) = match self {
            Message::Addresses(records) => (records.len(), limits::MAX_ADDRESSES),
            Message::OnionAddresses(records) => (records.len(), limits::MAX_ADDRESSES),
            Message::GetHeaders { locator, .. } => (locator.len(), limits::MAX_LOCATOR_HASHES),
            Message::Headers(headers) => (headers.len(), limits::MAX_HEADERS),
            Message::Inventory(items) => (items.len(), limits::MAX_INVENTORY_ITEMS),
            Message::GetData(items) | Message::NotFound(items) => (items.len(), limits::MAX_GET_DATA_ITEMS),
            Message::CompactBlock(compact) => (compact.transaction_count(), limits::MAX_BLOCK_TRANSACTIONS),
            Message::GetBlockTransactions { indexes, .. } => (indexes.len(), limits::MAX_BLOCK_TRANSACTIONS),
            Message::BlockTransactions { transactions, .. } => (transactions.len(), limits::MAX_BLOCK_TRANSACTIONS),
            Message::Filters { filters, .. } => (filters.len(), limits::MAX_FILTERS),
            Message::FilterHeaders { hashes, .. } => (hashes.len(), limits::MAX_FILTER_HASHES),
            _ => return None,
        };
        (items > max).then_some((items, max))
    }

    /// Whether places in a block are within the block, and ascend, so that each message has exactly one encoding.
    pub(crate) fn has_good_places(&self) -> bool {
        match self {
            Message::CompactBlock(compact) => compact.is_well_formed(),
            Message::GetBlockTransactions { indexes, .. } => {
                ascend_below(indexes.iter().copied(), limits::MAX_BLOCK_TRANSACTIONS)
            }
            _ => true,
        }
    }
}
