//! Hosts whose owners break the rules. Each runs a real node, which keeps in step and gets connections. Its owner
//! changes what the node sends, and adds messages to it. The honest nodes must neither disagree nor hold or send more
//! than their limits allow.

use std::sync::Arc;

use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, MerkleRoot, Txid, Wtxid};
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Timestamp};
use tally_wire::{AddressRecord, InventoryItem, Message, Services};

use crate::events::random_hash;
use crate::network::address::address_of;

/// Mean time between two acts of a host.
const MISCHIEF_MEAN_MS: u64 = 5_000;

/// Items of each kind in a flood.
const FLOOD: usize = 300;

/// How far ahead a block from the future is dated: beyond the two hours of HDR-06.
const FUTURE_SECONDS: u32 = 3 * 60 * 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Malice {
    /// Announces blocks, also its own, and never sends one, nor the transactions that a compact one lacks.
    Withholds,
    /// Sends everything twice.
    Repeats,
    /// Sends blocks that break a rule.
    BreaksRules,
    /// Floods its peers with announcements, requests, pings, orphans and headers.
    Floods,
    /// Spreads addresses where nobody listens.
    Lies,
}

impl Malice {
    pub const ALL: [Malice; 5] =
        [Malice::Withholds, Malice::Repeats, Malice::BreaksRules, Malice::Floods, Malice::Lies];

    /// How often a message of its node goes out.
    pub(crate) fn copies(self, message: &Message) -> usize {
        match (self, message) {
            (Malice::Withholds, Message::Block(_) | Message::BlockTransactions { .. }) => 0,
            // A second handshake would end the connection, and with it the test of everything else.
            (Malice::Repeats, Message::Version(_) | Message::VersionAck) => 1,
            (Malice::Repeats, _) => 2,
            _ => 1,
        }
    }

    /// Whether the owner also sends messages at other times than the node.
    pub(super) fn acts(self) -> bool {
        matches!(self, Malice::BreaksRules | Malice::Floods | Malice::Lies)
    }
}

/// Whether and when hostile owners send messages of their own.
#[derive(Default)]
pub(super) struct Mischief {
    has_hostile_host: bool,
    is_allowed: bool,
}

impl Mischief {
    pub fn start(&mut self) {
        self.has_hostile_host = true;
        self.is_allowed = true;
    }

    /// Owners that withhold or repeat messages continue to do so.
    pub fn stop(&mut self) {
        self.is_allowed = false;
    }

    pub fn is_allowed(&self) -> bool {
        self.is_allowed
    }

    pub fn are_all_honest(&self) -> bool {
        !self.has_hostile_host
    }

    pub fn millis_to_next_act(random: &mut Random) -> u64 {
        random.exponential(MISCHIEF_MEAN_MS).max(1)
    }
}

/// A rule that a block breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// HDR-01: no work.
    Work,
    /// HDR-05: not after the median time past.
    Old,
    /// HDR-06: hours ahead.
    Future,
    /// BLK-02: a wrong Merkle root.
    MerkleRoot,
    /// BLK-05: the coinbase names another height.
    Height,
    /// BLK-06: a notch too much.
    Claim,
    /// IN-01: spends a coin that does not exist.
    NoCoin,
    /// IN-06: signed by somebody else.
    Signature,
}

impl Flaw {
    pub const ALL: [Flaw; 8] = [
        Flaw::Work,
        Flaw::Old,
        Flaw::Future,
        Flaw::MerkleRoot,
        Flaw::Height,
        Flaw::Claim,
        Flaw::NoCoin,
        Flaw::Signature,
    ];

    /// A block on a template that breaks this rule and, as far as possible, no other.
    pub fn block(self, template: &BlockTemplate, params: &Params, number: u64) -> Block {
        let lock = testing::lock_of(&testing::key(666));
        let mut block = template.block(lock, &number.to_le_bytes());
        match self {
            Flaw::Work => return without_work(block),
            Flaw::Old => block.header.time = template.min_time - 1,
            Flaw::Future => block.header.time += FUTURE_SECONDS,
            Flaw::MerkleRoot => {
                block.header.merkle_root = MerkleRoot::ZERO;
                block.header.mine().expect("the target is easy");
                return block;
            }
            Flaw::Height => {
                let output = block.transactions[0].outputs.clone();
                block.transactions[0] = Transaction::coinbase(template.height.next(), &number.to_le_bytes(), output);
            }
            Flaw::Claim => {
                let value = &mut block.transactions[0].outputs[0].value;
                *value = value.checked_add(Amount::from_notches(1)).unwrap_or(*value);
            }
            Flaw::NoCoin => block.transactions.push(orphan(params, number)),
            Flaw::Signature => {
                let coins = testing::allocations(params);
                // In 64 bits, because a browser's module has shorter places, and must choose the same coin.
                let place = number % coins.len() as u64;
                let coin = coins[usize::try_from(place).unwrap_or(0)];
                block.transactions.push(testing::spend(params, &testing::key(666), &[coin], vec![coin.1]));
            }
        }
        testing::sealed(block)
    }
}

fn without_work(mut block: Block) -> Block {
    block.header.merkle_root = block.merkle_root();
    if let Ok(target) = block.header.bits.to_target() {
        block.header.find_nonce(|hash| !target.is_met_by(hash)).expect("some hash misses the target");
    }
    block
}

/// What [`Malice::Floods`] sends.
pub(super) fn flood(params: &Params, random: &mut Random) -> Vec<Message> {
    let number = random.next_u64();
    let hashes = (0..FLOOD as u64).map(|index| noise(number.wrapping_add(index)));
    let transactions = hashes.clone().map(|bytes| InventoryItem::Transaction(Wtxid::from_bytes(bytes)));
    let blocks = hashes.map(|bytes| InventoryItem::Block(BlockHash::from_bytes(bytes)));

    let mut messages = vec![
        Message::Inventory(transactions.collect()),
        Message::Inventory(blocks.clone().collect()),
        Message::GetData(blocks.clone().collect()),
        Message::NotFound(blocks.collect()),
        Message::Headers([header_with_unknown_parent(params, number)].into()),
        Message::GetAddresses,
    ];

    let signed = orphan(params, number);
    for index in 0..FLOOD as u64 / 10 {
        messages.push(Message::Ping { nonce: number.wrapping_add(index) });
        messages.push(Message::Pong { nonce: number.wrapping_add(index) });

        let locator = vec![BlockHash::from_bytes(noise(number ^ index))];
        messages.push(Message::GetHeaders { locator, stop: BlockHash::ZERO });

        // Nodes look for the coin before they check the signature, so one signature is enough for all.
        let mut orphan = signed.clone();
        orphan.inputs[0].outpoint.txid = Txid::from_bytes(noise(number.wrapping_add(index)));
        messages.push(Message::Transaction(Arc::new(orphan)));
    }
    messages
}

fn header_with_unknown_parent(params: &Params, number: u64) -> Header {
    let mut header = params.genesis().header;
    header.prev_block = BlockHash::from_bytes(noise(number));
    header.bits = params.limit;
    header.version = tally_consensus::header::VERSION_TOP_BITS;
    header.mine().expect("the target is easy");
    header
}

/// What [`Malice::Lies`] sends: addresses where nobody listens, and an address of one of the `hosts` that exist, with a
/// time in the future.
pub(super) fn lies(hosts: usize, last_seen: Timestamp, random: &mut Random) -> Vec<Message> {
    let mut records = Vec::new();
    for index in 0..FLOOD {
        let unknown_host = hosts + random.index(10_000) + index;
        records.push(address_record(unknown_host, last_seen.as_seconds()));
    }

    records.push(address_record(random.index(hosts), u32::MAX));
    vec![Message::Addresses(records)]
}

fn address_record(host: usize, last_seen: u32) -> AddressRecord {
    AddressRecord { last_seen, services: Services::FULL_CHAIN, address: address_of(host) }
}

/// A payment with a coin that does not exist, so that nodes keep it as an orphan.
fn orphan(params: &Params, number: u64) -> Transaction {
    let (_, output) = testing::allocations(params)[0];
    let outpoint = OutPoint { txid: Txid::from_bytes(noise(number)), index: 0 };
    testing::pay_on(params, &(outpoint, output), 5_000)
}

/// The same number gives the same bytes.
fn noise(number: u64) -> [u8; 32] {
    random_hash(&mut Random::new(number))
}
