//! The page `peer-protocol.md` shows every message in bytes, field by field. These must be the bytes that we send.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::encode::{decode_hex, encode};
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHeader, Txid};
use tally_primitives::keys::PublicKey;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{FeeRate, Height, Timestamp};
use tally_wire::onion::OnionRecord;
use tally_wire::{
    AddressRecord, CompactBlock, InventoryItem, Message, MessageKind, Prefilled, Services, ShortIdKey, Version,
    encode_frame,
};

const PAGE: &str = include_str!("../../../docs/src/peer-protocol.md");

/// The example in the specification of Tor (rend-spec-v3).
const ONION: &str = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion";

/// Where the bytes begin in each line of the examples.
const COLUMN: usize = 32;

/// The bytes of each example in hexadecimal, by the message's name.
fn examples() -> BTreeMap<String, String> {
    let (_, section) = PAGE.split_once("\n## Every message in bytes\n").expect("the page has this section");
    let section = section.split("\n## ").next().unwrap_or_default();
    let (mut examples, mut name) = (BTreeMap::new(), String::new());
    for line in section.split("```").skip(1).step_by(2).flat_map(|block| block.lines().skip(1)) {
        let (Some(field), Some(rest)) = (line.get(..COLUMN), line.get(COLUMN..)) else { continue };
        if !field.starts_with(' ') {
            field.split(' ').next().unwrap_or_default().clone_into(&mut name);
        }
        // Two spaces separate the bytes from a remark.
        let bytes = rest.split("  ").next().unwrap_or_default().replace(' ', "");
        examples.entry(name.clone()).or_insert_with(String::new).push_str(&bytes);
    }
    examples
}

/// A block that can follow on devnet's genesis.
fn block_one(genesis: &Block) -> Block {
    let lock = SpendingPolicy::Key(PublicKey::from_bytes([1; 32])).hash();
    let output = Output { value: Params::devnet().subsidy, lock };
    let coinbase = Transaction::coinbase(Height::new(1), b"", vec![output]);
    let mut block = Block { header: genesis.header, transactions: vec![coinbase] };
    block.header.prev_block = genesis.hash();
    block.header.merkle_root = block.merkle_root();
    block.header.time += 60;
    block.header.mine().expect("the target is easy");
    block
}

fn messages() -> Vec<Message> {
    let genesis = Params::devnet().genesis();
    let whole = block_one(&genesis);
    let (below, block, coinbase) = (genesis.hash(), whole.hash(), Arc::new(whole.transactions[0].clone()));
    let payment: Transaction =
        decode_hex(include_str!("../../../docs/src/examples/payment.hex").trim(), 1_000).expect("a payment");
    let version = Version {
        protocol: 1,
        services: Services::FULL_CHAIN,
        genesis: below,
        time: Timestamp::from_seconds(genesis.header.time),
        nonce: 42,
        user_agent: "my-node:1".to_owned(),
        listen_port: 0,
        height: Height::GENESIS,
        chain_work: Params::devnet().target_limit().work(),
    };
    assert_eq!(version.chain_work.to_string(), format!("{:064x}", 2));
    let (last_seen, services) = (genesis.header.time, Services::FULL_CHAIN);
    let record = |address: &str| AddressRecord { last_seen, services, address: address.parse().expect("an address") };
    let onion = OnionRecord { last_seen, services, address: ONION.parse().expect("a name"), port: 29_740 };
    let compact = CompactBlock {
        header: whole.header,
        nonce: 7,
        short_ids: vec![ShortIdKey::new(&whole.header, 7).short_id(&payment.wtxid())],
        prefilled: vec![Prefilled { index: 0, transaction: Arc::clone(&coinbase) }],
    };
    let parent = InventoryItem::Parent(Txid::from_bytes([0xa4; 32]));
    let filter = BlockFilter::of(&genesis, &below);
    vec![
        Message::Version(Box::new(version)),
        Message::VersionAck,
        Message::Ping { nonce: 7 },
        Message::Pong { nonce: 7 },
        Message::GetAddresses,
        Message::Addresses(vec![record("192.0.2.7:29740"), record("[2001:db8::7]:29740")]),
        Message::GetHeaders { locator: vec![below], stop: BlockHash::ZERO },
        Message::Headers(vec![whole.header].into()),
        Message::Inventory(vec![InventoryItem::Transaction(payment.wtxid()), InventoryItem::Block(block)]),
        Message::GetData(vec![parent, InventoryItem::CompactBlock(block)]),
        Message::NotFound(vec![InventoryItem::Block(block)]),
        Message::Block(Arc::new(whole)),
        Message::Transaction(Arc::new(payment)),
        Message::SendCompact { high_bandwidth: false },
        Message::CompactBlock(Arc::new(compact)),
        Message::GetBlockTransactions { block, indexes: vec![1, 5] },
        Message::BlockTransactions { block, transactions: vec![coinbase] },
        Message::FeeFilter { rate: FeeRate::from_notches_per_byte(1) },
        Message::GetFilters { start: Height::GENESIS, stop: below, headers_only: false },
        Message::Filters { start: Height::GENESIS, filters: vec![filter.clone()] },
        Message::FilterHeaders { start: Height::GENESIS, previous: FilterHeader::ZERO, hashes: vec![filter.hash()] },
        Message::Goodbye { rule: "HDR-05".to_owned(), reason: "time 5 is too old".to_owned() },
        Message::OnionAddresses(vec![onion]),
    ]
}

#[test]
fn the_book_shows_every_message_in_bytes() {
    let (examples, messages) = (examples(), messages());
    let kinds: Vec<MessageKind> = messages.iter().map(Message::kind).collect();
    assert_eq!(kinds, MessageKind::ALL);
    for message in &messages {
        let name = message.kind().name();
        assert_eq!(examples.get(name), Some(&hex::encode(encode(message))), "the example of {name}");
    }
    assert_eq!(examples.len(), messages.len(), "{:?}", examples.keys());
}

#[test]
fn the_book_shows_a_whole_frame() {
    let frame = hex::encode(encode_frame(Params::devnet().magic, &Message::Ping { nonce: 7 }));
    assert!(PAGE.lines().any(|line| line.replace(' ', "") == frame), "{frame}");
}
