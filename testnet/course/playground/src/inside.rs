//! A look inside a node: the end of its chain, its mempool, its peers, the last messages that it got and sent, and what
//! it knows about a block.

use std::net::SocketAddr;

use serde_json::{Value, json};
use tally_consensus::error::RuleId;
use tally_node_core::chain::Chain;
use tally_node_core::node::Node;
use tally_node_core::node::peers::peer::{Direction, PeerInfo};
use tally_present::miner_name::MinerName;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_sim::network::address::{PORT, host_at};
use tally_sim::play::Play;
use tally_sim::play::actions::{no_such_node, node_down};
use tally_sim::world::World;
use tally_sim::world::news::{Letter, Refused, Way};
use tally_testnet_core::refusal::Refusal;
use tally_ui::model::PaymentView;
use tally_ui::view_model::Described;
use tally_wire::Message;

use crate::words::{self, Names};

/// Blocks from the tip downwards, and payments from the newest backwards.
const BLOCKS_SHOWN: u32 = 12;
const PAYMENTS_SHOWN: usize = 20;

/// The page of the book about refusals that are not about a consensus rule.
const RELAY_PAGE: &str = "mempool.html";

pub(crate) fn look(play: &Play, index: usize) -> Result<Value, Refusal> {
    let nodes = play.settings().nodes;
    if index >= play.world().hosts().len() {
        return Err(no_such_node(index, nodes));
    }
    let letters: Vec<&Letter> = play.letters(index).collect();
    let node = play.world().node(index).ok_or_else(|| node_down(index))?;
    let names = names(node, &letters);
    let messages = letters.iter().map(|letter| message(play, letter, &names));
    let waiting: Vec<_> = node.mempool().entries().collect();
    let payments = waiting.iter().rev().take(PAYMENTS_SHOWN).map(|entry| {
        let mut payment = parties(play, &entry.transaction);
        payment["txid"] = json!(entry.txid);
        payment["fee"] = json!(entry.fee);
        payment["size"] = json!(entry.size);
        payment
    });
    Ok(json!({
        "node": index,
        "name": play.name_of(index),
        "chain": blocks(play, node),
        "mempool": payments.collect::<Vec<_>>(),
        "waiting": waiting.len(),
        "peers": node.peers(play.began_at()).filter(|peer| peer.ready).map(|found| peer(play, &found)).collect::<Vec<_>>(),
        "messages": messages.collect::<Vec<_>>(),
    }))
}

/// Whether a payment of a dropped block spends a coin that the node no longer has. A simulated node has no index of
/// transactions, so it cannot say who has taken the coin.
pub(crate) fn lacks_coin_of(node: &Node, payment: &PaymentView) -> bool {
    let chain = node.chain();
    let Some(block) = payment.blocks.iter().find_map(|hash| chain.block(hash).ok()?) else { return false };
    let Some(transaction) = block.transactions.iter().find(|each| each.txid() == payment.txid) else { return false };

    let is_missing = |coin: &OutPoint| matches!(chain.coin(coin), Ok(None)) && node.mempool().output(coin).is_none();
    transaction.inputs.iter().any(|input| is_missing(&input.outpoint))
}

/// The last blocks of the node's chain, the newest first.
fn blocks(play: &Play, node: &Node) -> Vec<Value> {
    let chain = node.chain();
    let top = chain.tip().height.get();
    let heights = (top.saturating_sub(BLOCKS_SHOWN - 1)..=top).rev();
    let describe = |height: u32| {
        let hash = chain.block_at(Height::new(height))?;
        let block = chain.block(&hash).ok()??;
        let miner = block.transactions.first().and_then(MinerName::of_coinbase).map(String::from);
        Some(json!({
            "hash": hash,
            "height": height,
            "miner": miner,
            "transactions": block.transactions.len(),
            "time_ms": (u64::from(block.header.time) * 1_000).saturating_sub(play.date_ms(0)),
        }))
    };
    heights.filter_map(describe).collect()
}

/// Who pays whom. A payment reveals the locks of the coins that it spends.
fn parties(play: &Play, payment: &Transaction) -> Value {
    let owner = |lock: LockHash| play.people().iter().find(|person| person.lock == lock).map(|person| person.name);
    let from = payment.inputs.first().and_then(|input| owner(input.witness.policy.hash()));
    let paid = payment.outputs.iter().find(|output| owner(output.lock) != from).or(payment.outputs.first());
    json!({
        "from": from,
        "to": paid.and_then(|output| owner(output.lock)),
        "amount": paid.map(|output| output.value),
    })
}

fn peer(play: &Play, peer: &PeerInfo) -> Value {
    // A caller's port is not the one at which it listens.
    let node = host_at(SocketAddr::new(peer.address.ip(), PORT), play.world().hosts().len());
    let height = peer.best_known.map_or(peer.start_height, |(_, height)| height);
    json!({
        "node": node,
        "name": node.map(|node| play.name_of(node)),
        "direction": match peer.direction {
            Direction::Inbound => "in",
            Direction::Outbound => "out",
        },
        "height": height,
        "ping_ms": peer.ping_millis,
    })
}

/// The payments that the node's messages can be about.
fn names(node: &Node, letters: &[&Letter]) -> Names {
    let mut names = Names::default();
    node.mempool().entries().for_each(|entry| names.learn(&entry.transaction));
    for letter in letters {
        match &letter.message {
            Message::Transaction(payment) => names.learn(payment),
            Message::BlockTransactions { transactions, .. } => transactions.iter().for_each(|one| names.learn(one)),
            Message::Block(block) => block.transactions.iter().for_each(|one| names.learn(one)),
            _ => {}
        }
    }
    names
}

fn message(play: &Play, letter: &Letter, names: &Names) -> Value {
    let said = words::message(&letter.message, names);
    let mut shown = json!({
        "at_ms": letter.at_ms,
        "direction": match letter.way {
            Way::In => "in",
            Way::Out => "out",
        },
        "peer": letter.peer,
        "name": play.name_of(letter.peer),
        "kind": letter.message.kind().name(),
        "text": said.to_string(),
        "text_said": said,
    });
    if let Some(refused) = &letter.refused {
        shown["refused"] = refusal(refused);
    }
    shown
}

fn refusal(refused: &Refused) -> Value {
    match refused.rule {
        Some(rule) => json!({ "rule": rule.code(), "text": refused.text, "page": page_of(rule) }),
        None => json!({ "rule": "relay policy", "text": refused.text, "page": RELAY_PAGE }),
    }
}

/// The place in the book that explains a rule.
pub fn page_of(rule: RuleId) -> String {
    format!("rules.html#{}", rule.code().to_lowercase())
}

/// Describes a block as the control room does. If the node has only the header, the rest is missing.
pub fn describe_block(chain: &Chain, hash: &BlockHash) -> Option<Described> {
    let entry = chain.index().entry(hash)?;
    let block = chain.block(hash).ok().flatten();
    let transactions = block.as_deref().map(|block| &block.transactions[..]).unwrap_or_default();
    Some(Described {
        hash: *hash,
        prev: (*hash != chain.genesis_hash()).then_some(entry.header.prev_block),
        height: entry.height,
        time: entry.header.time,
        work: entry.work,
        miner: transactions.first().and_then(MinerName::of_coinbase).map(String::from),
        transactions: transactions.len() as u64,
        txids: transactions.iter().map(Transaction::txid).collect(),
    })
}

/// Gets a block from the first node that has it.
pub(crate) fn find_block(world: &World, hash: &BlockHash) -> Result<std::sync::Arc<Block>, Refusal> {
    let nodes = world.hosts().iter().filter_map(|host| host.node());
    let mut found = nodes.filter_map(|node| node.chain().block(hash).ok().flatten());
    found.next().ok_or_else(|| Refusal::new("refusal.block", json!({ "hash": hash })))
}
