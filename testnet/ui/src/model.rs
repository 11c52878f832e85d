//! The JSON that the page gets: the snapshot of `/api/state` and the events of `/api/events`. Times in `…_ms` are
//! milliseconds since the Unix epoch.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_present::flow::CoinState;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::merkle::MerkleProof;
use tally_primitives::params::ChainId;
use tally_primitives::pow::Work;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::chain::DeploymentInfo;
use tally_rpc::events::RemovalReason;
use tally_rpc::mempool::MempoolQueue;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::attack::{AttackState, Eclipse, SelfishPool};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::Sentence;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Snapshot {
    pub network: NetworkView,
    pub time_ms: u64,
    pub version: String,
    pub nodes: Vec<NodeView>,
    pub links: Vec<LinkView>,
    /// The blocks of the last heights, the lowest first, with stale blocks and those that an attacker keeps private.
    pub blocks: Vec<BlockView>,
    /// The latest payments, the oldest first.
    pub payments: Vec<PaymentView>,
    pub intervals: Intervals,
    pub shares: Vec<Share>,
    pub wallets: Vec<WalletView>,
    /// The current attack or the last one, as `testnet attack` wrote it.
    pub attack: Option<AttackState>,
    /// The share of their hash rates at which all miners work: 1 is full speed, 0 a pause.
    pub speed: f64,
    /// The network's state in the words of `testnet status`, the headline first. Only `testnet up` reports it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub condition: Vec<Sentence>,
    /// When the model was created; 0 if it has not seen a block yet.
    pub opened_ms: u64,
    /// When the network last went back to a saved state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_ms: Option<u64>,
    /// Of a local testnet. What a page remembers of another chain is not true any more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chain: Option<ChainId>,
    /// The newest change of the rules, if the network can adopt one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_rules: Option<NewRules>,
    /// The class whose phones take part, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<ClassView>,
    /// The current selfish pool. Only a simulated network has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selfish: Option<SelfishPool>,
    /// The current eclipse. Only a simulated network has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eclipse: Option<Eclipse>,
    /// The current rush hour. Only a real network has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crowd: Option<CrowdView>,
    /// The progress of the missions, the easiest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missions: Vec<MissionView>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NetworkView {
    pub name: String,
    /// Seconds between blocks, on average.
    pub spacing_seconds: u32,
    pub genesis: BlockHash,
    /// Whether the nodes run elsewhere. Then the page has no controls, and the nodes choose their peers themselves.
    #[serde(default)]
    pub watched: bool,
    /// Whether there are new rules that nodes may lack.
    #[serde(default)]
    pub can_upgrade: bool,
}

/// What is not known yet is null. A node that is down keeps its last height and tip.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeView {
    /// Its place in the list. Links, pulses and payments name nodes by it.
    pub index: usize,
    /// Controls name nodes by it.
    pub name: String,
    /// Whether its process runs.
    pub running: bool,
    /// Whether it answers. A process that hangs, or was stopped with `kill -STOP`, runs but does not answer.
    #[serde(default)]
    pub answers: bool,
    pub pid: Option<u32>,
    pub height: Option<Height>,
    pub tip: Option<BlockHash>,
    /// The tips of the recent branches that it has beside its active chain. Only real nodes report them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_tips: Vec<BlockHash>,
    pub mempool: u64,
    pub peers: u32,
    /// The maximum hash rate of its miner, 0 while it is paused; null if it does not mine.
    pub limit: Option<f64>,
    /// The measured hash rate of its miner.
    pub hashrate: f64,
    /// The address of its explorer.
    pub web: Option<String>,
    /// Nodes of other programs that have called it, by the names that they send.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<String>,
    /// Whether it knows the newest rules.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_new_rules: bool,
    /// Whether it runs on a phone. Then it may sleep.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub phone: bool,
    /// The part of the world in which it is, if that decides how long messages take.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
}

/// A rush hour. The crowd's payments are only in the queue, and not among the [`PaymentView`]s.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrowdView {
    /// It ends with this block.
    pub last_height: Height,
    /// The mempool of the first node that answers.
    pub queue: MempoolQueue,
    /// From the same node.
    #[serde(default)]
    pub fee_rates: FeeChoices,
}

/// The fee rates that Pay offers, in notches per 1,000 bytes: two estimates of a node, and the least that it accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeChoices {
    pub next_block: FeeRate,
    pub six_blocks: FeeRate,
    pub minimum: FeeRate,
}

/// A class whose phones take part.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClassView {
    pub name: String,
    /// Where phones join.
    pub address: String,
    /// The same as a QR code: the path of its dark squares, and the length of its side.
    pub qr: String,
    pub qr_size: usize,
    pub awake: usize,
    pub asleep: usize,
    /// How far phones have come.
    pub reached: Reached,
    /// Whether phones can run a node. Without its program, they only vote.
    pub has_program: bool,
    /// What keeps the relay from working, if something does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<ClassWarning>,
    pub locked: bool,
    pub by_tapping: bool,
    /// Phones that make more hashes than the others.
    pub attackers: usize,
    /// The votes for each answer of the present question.
    pub votes: Vec<usize>,
    /// The nicknames of those who have voted, in the order of `people`.
    #[serde(default)]
    pub answered: Vec<String>,
    /// Phones whose node has refused a payment since the lecturer's last double spend or forgery.
    #[serde(default)]
    pub refused: usize,
    /// While the hall is split in two: the nodes and phones of the orange side. All others are blue.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orange: Vec<String>,
    /// The nicknames, in the order in which people came.
    pub people: Vec<String>,
}

/// A limit that a class has met lately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClassWarning {
    /// All seats have a phone that is awake.
    Full,
    RelayFull,
    /// The relay's rate, or the way there, holds the class back.
    SlowRelay,
    /// A message for a phone is longer than the relay takes.
    TooLong,
    /// A cable was removed, because it got more than it could pass on.
    Overload,
    /// The chain has more blocks than phones should keep and replay.
    LongChain,
}

/// How far a phone has come on its way into a class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reached {
    #[default]
    Nothing,
    Page,
    /// It is connected, and can vote.
    Class,
    /// Its node runs.
    Node,
}

/// A change of the rules, as the node with the longest chain sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRules {
    pub name: String,
    #[serde(flatten)]
    pub deployment: DeploymentInfo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkState {
    Up,
    /// Cut by the user until it is healed.
    Cut,
    /// Not connected, because a node is down or just came back.
    Down,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkView {
    /// The lower of the two indexes.
    pub a: usize,
    pub b: usize,
    pub state: LinkState,
    /// How long each message takes, if the user made the link slow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockView {
    pub hash: BlockHash,
    pub prev: BlockHash,
    pub height: Height,
    /// The header's time, in seconds since the Unix epoch.
    pub time: u32,
    /// When the first node had it. For blocks from before this run, the header's time.
    pub seen_ms: u64,
    /// The miner that the coinbase names. An attacker's coinbase names nobody, but the attack's record does.
    pub miner: Option<String>,
    /// Their number, with the coinbase.
    pub transactions: u64,
    /// The work of the chain up to this block; unknown for a private block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work: Option<Work>,
    /// Whether only an attacker has this block.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentView {
    pub txid: Txid,
    /// When the first node had it.
    pub seen_ms: u64,
    pub fee: Amount,
    /// In bytes.
    pub size: u32,
    /// The nodes that have it in their mempools.
    pub nodes: Vec<usize>,
    /// The nodes that say that it has lost against another transaction. That no node has it does not prove this.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_at: Vec<usize>,
    /// The height of its block in the best chain.
    pub height: Option<Height>,
    /// The blocks that contain it, on all branches.
    pub blocks: Vec<BlockHash>,
    /// The payer, if it is one of the network's wallets.
    pub from: Option<String>,
    /// The receiver, if it is one of the network's wallets.
    pub to: Option<String>,
    /// The number of other people that it pays. `amount` is for all of them.
    #[serde(default)]
    pub more: usize,
    pub amount: Option<Amount>,
    /// Why a node removed it from its mempool, unless a block contains it.
    pub gone: Option<RemovalReason>,
    /// The first version of this payment, if this one only has another fee (RBF). At most one version can confirm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original: Option<Txid>,
}

impl PaymentView {
    /// The id that all versions of this payment share.
    pub fn first_txid(&self) -> Txid {
        self.original.unwrap_or(self.txid)
    }
}

/// The time between blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Intervals {
    /// The average that the rules aim at.
    pub expected_seconds: u32,
    /// Between the last blocks of the best chain, the oldest first.
    pub seconds: Vec<f64>,
}

/// One miner's share of the work.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Share {
    pub miner: String,
    /// Blocks among the last 100 of the best chain.
    pub blocks: usize,
    /// 0 if the miner is not one of the network's nodes.
    pub hashrate: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WalletView {
    /// The owner's name.
    pub name: String,
    pub address: Address,
    /// The node that its owner asks first.
    pub node: usize,
    /// According to that node, without payments that wait for their first block; null until the wallet was asked.
    pub balance: Option<Amount>,
    /// Rewards that must wait for more blocks. They are not in `balance`.
    #[serde(default)]
    pub immature: Amount,
    #[serde(default)]
    pub coins: Vec<PileView>,
    /// The tip of the chain from which the balance and the coins were read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tip: Option<BlockHash>,
}

impl WalletView {
    /// A wallet that was not asked yet.
    pub fn new(name: String, address: Address, node: usize) -> WalletView {
        WalletView { name, address, node, balance: None, immature: Amount::ZERO, coins: Vec::new(), tip: None }
    }
}

/// Coins that are drawn as one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PileView {
    /// Of each coin, rounded; null if they differ.
    pub value: Option<Amount>,
    pub count: usize,
    /// Whether the pile has more coins than were counted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more: bool,
    pub state: CoinState,
    pub is_reward: bool,
}

/// A task for people who try things out, see [`crate::view_model::missions`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MissionView {
    pub name: String,
    /// When it was done; missing until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub done_ms: Option<u64>,
    /// What happened or, until it is done, what is missing.
    pub text: String,
    pub text_said: LocalizedMessage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PulseKind {
    #[default]
    Block,
    Payment,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Event {
    /// The whole state. It replaces everything that was told before.
    State(Box<Snapshot>),
    /// Something about a node is different.
    Node { node: NodeView },
    /// A link went up or down.
    Link { link: LinkView },
    /// A new block, or news about a known one.
    Block { block: BlockView },
    /// A node has a new tip.
    Tip {
        node: usize,
        hash: BlockHash,
        height: Height,
        /// The number of blocks that it removed from its chain for this: more than 0 is a reorganisation.
        reorg_depth: u32,
    },
    /// A block or a payment arrived at a node.
    Pulse {
        kind: PulseKind,
        /// The hash of the block or the id of the payment.
        id: String,
        /// The neighbour from which it came, as far as one can tell; missing where it started. If the node does not
        /// report the sender, this is the neighbour that had it first.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<usize>,
        to: usize,
        /// When it arrived.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        time_ms: Option<u64>,
    },
    /// How a new block spreads. Only simulated networks know it this exactly.
    Spread {
        hash: BlockHash,
        /// For each node that has it, in this order: how long after the first.
        after_ms: Vec<u64>,
    },
    /// A new payment, or news about a known one.
    Payment { payment: PaymentView },
    /// The best chain has other blocks.
    Intervals(Intervals),
    /// Hash rates or blocks of miners are different.
    Shares { shares: Vec<Share> },
    /// The new state of the attack.
    Attack { attack: Option<Box<AttackState>> },
    /// The new state of the selfish pool; null when it has stopped.
    Selfish { selfish: Option<SelfishPool> },
    /// The new state of the eclipse; null when the victim has honest peers again.
    Eclipse { eclipse: Option<Eclipse> },
    /// The new state of the rush hour; null when it is over.
    Crowd { crowd: Option<CrowdView> },
    /// News about the newest change of the rules.
    Rules { new_rules: Option<NewRules> },
    /// News about the class, such as its votes.
    Class { class: Box<ClassView> },
    /// Progress in a mission.
    Mission { mission: MissionView },
    /// People came, or their coins were read from another chain or mempool.
    Wallets { wallets: Vec<WalletView> },
    /// All miners work at this share of their hash rates, from 0 to 1.
    Speed { speed: f64 },
    /// The new state of the network, see [`Snapshot::condition`].
    Condition { condition: Vec<Sentence> },
    /// A message for the user.
    Notice {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text_said: Option<LocalizedMessage>,
    },
}

/// A block with more payments shows only these. People change one of them.
const PAYMENTS_SHOWN: usize = 8;

/// What a block's hash is made of: its header, its first transaction, and the hashes that lead from that to the Merkle
/// root. The same for its payments, each with the place of its outputs, because these are what people change.
pub fn describe_block(block: &Block) -> Value {
    let ids = block.wtxids();
    let branch = |position: usize| {
        let (mut position, mut width) = (position, ids.len());
        let proof = MerkleProof::new(&ids, position);
        let siblings = proof.into_iter().flat_map(|proof| proof.siblings).map(|sibling| {
            // The last of an odd row is paired with itself, also after a change.
            let is_alone = position % 2 == 0 && position + 1 == width;
            (position, width) = (position / 2, width.div_ceil(2));
            (!is_alone).then(|| hex::encode(sibling.as_bytes()))
        });
        siblings.collect::<Vec<Option<String>>>()
    };
    let payment = |(position, payment): (usize, &Transaction)| {
        json!({
            "position": position,
            "txid": payment.txid(),
            "transaction": hex::encode(encode::encode(payment)),
            "outputs_at": payment.encoded_size() - encode::encoded_size(&(&payment.outputs, &payment.memo)),
            "branch": branch(position),
        })
    };
    let coinbase = block.transactions.first().map(encode::encode).unwrap_or_default();
    let payments = block.transactions.iter().enumerate().skip(1).take(PAYMENTS_SHOWN).map(payment);
    json!({
        "hash": block.hash(),
        "header": hex::encode(block.header.to_bytes()),
        "coinbase": hex::encode(coinbase),
        "branch": branch(0),
        "payments": payments.collect::<Vec<_>>(),
    })
}

/// Replaces the header, the first transaction and some payments of a block with these, which are in hex.
pub fn change_block(
    mut block: Block,
    header: &str,
    coinbase: &str,
    payments: &[(usize, String)],
) -> Result<Block, String> {
    let bytes = encode::from_hex(header).map_err(|error| format!("cannot read the header: {error}"))?;
    let bytes: [u8; Header::SIZE] =
        bytes.try_into().map_err(|_| format!("cannot read the header: it must have {} bytes", Header::SIZE))?;
    block.header = Header::from_bytes(&bytes);
    let all = payments.iter().map(|(position, payment)| (*position, payment.as_str()));
    for (position, text) in std::iter::once((0, coinbase)).chain(all) {
        let transaction = encode::decode_hex(text, MAX_BLOCK_SIZE)
            .map_err(|error| format!("cannot read transaction {position}: {error}"))?;
        let place = block.transactions.get_mut(position);
        *place.ok_or_else(|| format!("the block has no transaction {position}"))? = transaction;
    }
    Ok(block)
}

/// A signed payment for the page, and which of its outputs is for the receiver.
pub fn describe_signed(payment: &Transaction, receiver: LockHash) -> Answer {
    let signatures = payment.inputs.iter().flat_map(|input| &input.witness.signatures);
    Answer::Signed {
        transaction: hex::encode(encode::encode(payment)),
        txid: payment.txid(),
        output: payment.outputs.iter().position(|output| output.lock == receiver),
        signatures: signatures.map(ToString::to_string).collect(),
    }
}

/// Gives a payment another receiver and another amount, as a thief would: the change pays for it, and the signatures
/// stay.
pub fn change_payment(payment: &str, output: usize, receiver: LockHash, amount: Amount) -> Result<Transaction, String> {
    let mut payment: Transaction = encode::decode_hex(payment, MAX_ENCODED_SIZE)
        .map_err(|error| format!("cannot read the transaction: {error}"))?;
    let paid = payment.outputs.get_mut(output).ok_or_else(|| format!("the transaction has no output {output}"))?;
    let before = std::mem::replace(paid, Output { value: amount, lock: receiver }).value;
    let others = payment.outputs.iter_mut().enumerate().filter(|(index, _)| *index != output);
    // If the change is not enough, the node finds that out.
    for (_, change) in others.take(1) {
        let left = change.value.checked_add(before).and_then(|sum| sum.checked_sub(amount));
        change.value = left.unwrap_or(change.value);
    }
    Ok(payment)
}

#[cfg(test)]
mod tests;
