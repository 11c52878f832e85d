//! The 51 % attack, phase by phase: Alice pays Bob, and mines in private a chain in which the same coin goes back to
//! herself. When Bob has shipped the goods and her chain is ahead, she publishes it. And the states of all attacks as
//! JSON, also of those that only a simulated network has.
//!
//! This module only decides and reports. `testnet attack` carries the attack out with real nodes, and the playground
//! with simulated ones. Both pass the chains to [`AttackState::see`], and the same conditions tell them when the next
//! phase is due. The playground cannot wait in a loop, so it asks for one [`Step`] at a time.
//!
//! The race must be the one of the theory, so it needs a sharp start: all honest nodes get the payment at the same
//! moment, and the attacker's miner starts at that moment.

pub mod bill;
pub mod formula;
mod lessons;

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};
use tally_present::flow::rounded;
use tally_present::human::ShortId;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use crate::languages::LocalizedMessage;
use bill::{Bill, Finish};

/// The state of an attack. Blocks are counted from the fork.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AttackState {
    pub phase: Phase,
    /// Whether all miners should pause: while the attack waits for a lecturer, and while the race starts or ends.
    pub is_paused: bool,
    /// The next phase, if it waits for a lecturer on the page.
    pub waits_for: Option<Phase>,
    /// The next phase, if it waits for a lecturer in a terminal. [`Phase::Done`] while that shows the last screen.
    pub waits_for_enter: Option<Phase>,
    #[serde(flatten)]
    pub terms: Terms,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The last block that both chains contain.
    pub fork_height: Option<Height>,
    pub fork_hash: Option<BlockHash>,
    /// The payment to the merchant.
    pub payment: Option<Txid>,
    /// The block of the honest branch that contains that payment.
    pub payment_height: Option<Height>,
    /// What became of that payment, if the attack has ended early.
    pub payment_said: Option<LocalizedMessage>,
    /// The payment of the same coin to the attacker.
    pub conflict: Option<Txid>,
    pub coins: Option<Coins>,
    /// The most confirmations that the merchant has seen.
    pub confirmations_seen: u32,
    pub honest_blocks: u32,
    pub attacker_blocks: u32,
    /// The blocks that the attacker has found, the lowest first.
    pub blocks: Vec<PrivateBlock>,
    pub node: Option<AttackersNode>,
    /// A line for each phase, for people.
    #[serde(flatten, serialize_with = "in_english_and_keys", deserialize_with = "read_story")]
    pub story: Vec<LocalizedMessage>,
    /// That such an attack succeeds.
    pub probability_by_theory: f64,
    /// The attacker's share of the hashes that real nodes have computed during the race.
    pub measured_share: Option<f64>,
    pub verdict: Option<Verdict>,
    /// What the nodes knew at the last look.
    #[serde(skip)]
    pub chains: Chains,
    /// The last phase that may begin without a question to the lecturer.
    pub allowed: Phase,
}

/// The coins of the double spend, rounded, and without the fees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coins {
    /// The number of coins that the payment spends, and their sum.
    pub inputs: usize,
    pub spent: Amount,
    /// The outputs of the payment.
    pub price: Amount,
    pub change: Option<Amount>,
    /// The outputs of the other transaction.
    pub back: Vec<Amount>,
}

impl Coins {
    fn of(payment: &Transaction, conflict: &Transaction) -> Coins {
        let price = Amount::from_tally(PRICE_TALLY).unwrap_or_default();
        let spent = Amount::checked_sum(payment.outputs.iter().map(|output| output.value)).unwrap_or_default();
        Coins {
            inputs: payment.inputs.len(),
            spent: rounded(spent),
            price,
            change: spent.checked_sub(price).filter(|change| *change > Amount::ZERO).map(rounded),
            back: conflict.outputs.iter().map(|output| rounded(output.value)).collect(),
        }
    }
}

/// Programs read `story`, a list of strings. Pages say the sentences in `story_said` in their own language.
fn in_english_and_keys<S: Serializer>(story: &[LocalizedMessage], serializer: S) -> Result<S::Ok, S::Error> {
    let english: Vec<String> = story.iter().map(LocalizedMessage::to_string).collect();
    let mut fields = serializer.serialize_map(Some(2))?;
    fields.serialize_entry("story", &english)?;
    fields.serialize_entry("story_said", story)?;
    fields.end()
}

/// A record without `story_said` keeps its English lines: an unknown key is its own text.
fn read_story<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<LocalizedMessage>, D::Error> {
    #[derive(Deserialize)]
    struct Fields {
        #[serde(default)]
        story: Vec<String>,
        story_said: Option<Vec<LocalizedMessage>>,
    }

    let Fields { story, story_said } = Fields::deserialize(deserializer)?;
    Ok(story_said.unwrap_or_else(|| story.into_iter().map(|line| LocalizedMessage::new(line, Value::Null)).collect()))
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Terms {
    /// The attacker's share of the hash rate, between 0 and 1.
    pub share: f64,
    /// Confirmations that the merchant waits for.
    pub confirmations: u32,
    /// The attacker gives up when her chain is this many blocks shorter.
    pub give_up_at: u32,
}

/// How an attack ended, according to an honest node. Blocks are counted from the fork to the end of the race.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// Whether the attacker's payment to herself has replaced the payment to the merchant.
    pub double_spent: bool,
    /// The most confirmations of the payment that the merchant saw.
    pub confirmations_seen: u32,
    /// Blocks that the honest nodes disconnected for the attacker's chain.
    pub reorg_depth: u32,
    pub honest_blocks: u32,
    pub attacker_blocks: u32,
    /// Seconds from the payment to the end of the race.
    pub seconds: f64,
    pub probability_by_theory: f64,
    /// What each side gained or lost.
    pub bill: Bill,
    /// How rare this result is, if it was unlikely; or that the attacker did not have the planned share.
    #[serde(rename = "luck_said")]
    pub luck: Option<LocalizedMessage>,
    /// How many confirmations the merchant should wait for against such an attacker.
    #[serde(rename = "advice_said")]
    pub advice: Option<LocalizedMessage>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The attacker's node follows the others, and is then cut off.
    #[default]
    Preparing,
    /// The honest nodes get the payment. The attacker's node has the other payment of the same coin.
    Paying,
    /// Both sides mine; the merchant waits.
    Mining,
    Shipped,
    Publishing,
    Done,
}

/// A block of the attacker's chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrivateBlock {
    pub hash: BlockHash,
    pub prev: BlockHash,
    pub height: Height,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttackersNode {
    pub name: String,
    /// Empty for a simulated node.
    pub rpc: String,
}

/// What Bob is paid, in TALLY.
pub const PRICE_TALLY: u64 = 50;

/// The attacker prefers coins that are worth this much, in TALLY, so that the pictures show real change.
pub const PRICE_WITH_CHANGE_TALLY: u64 = PRICE_TALLY + 10;

/// What the nodes know of the two chains.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Chains {
    /// The end of the chain of the merchant's node.
    pub honest: (Height, Work),
    /// The greatest height of any honest node, and the most work of any. A block may not have reached the merchant yet.
    pub best_honest_height: Height,
    pub best_honest_work: Work,
    /// Of the payment, on the merchant's node.
    pub confirmations: u32,
    /// The attacker's own blocks above the fork in the chain of her node, and that chain's work.
    pub blocks: Vec<PrivateBlock>,
    pub work: Work,
    /// Whether the honest nodes have the attacker's first block in their chains; `None` if only some do.
    pub published: Option<bool>,
}

impl Chains {
    /// Includes the tip of an honest node in what the attacker must beat.
    pub fn add_honest_tip(&mut self, height: Height, work: Work) {
        self.best_honest_height = self.best_honest_height.max(height);
        self.best_honest_work = self.best_honest_work.max(work);
    }
}

/// How long the miners stay paused after the attacker has published. If the nodes still disagree then, only further
/// blocks can decide.
pub const PUBLISHING_PAUSE_SECONDS: u64 = 10;

/// What the merchant's node says about his payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentStatus {
    NotSent,
    InMempool,
    Confirmed(u32),
    /// Its chain contains the attacker's payment to herself.
    Replaced,
    /// The node is down, or has neither payment.
    Unknown,
}

impl PaymentStatus {
    pub fn said(self) -> LocalizedMessage {
        match self {
            PaymentStatus::NotSent => LocalizedMessage::plain("story.not-paid"),
            PaymentStatus::InMempool => LocalizedMessage::plain("story.payment-waits"),
            PaymentStatus::Confirmed(blocks) => LocalizedMessage::new("story.payment-stays", json!({ "n": blocks })),
            PaymentStatus::Replaced => LocalizedMessage::plain("story.payment-gone"),
            PaymentStatus::Unknown => LocalizedMessage::plain("story.payment-unknown"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Look at the chains again later.
    Wait,
    /// Ask the lecturer whether this phase may begin, then call [`AttackState::allow`].
    Ask(Phase),
    /// When all honest nodes have the same tip, give them the payment, and the attacker's node the other one. Start her
    /// miner, and call [`AttackState::paid`].
    Pay,
    /// Pause all miners, and connect the attacker's node to the others.
    Publish,
    /// Ask the merchant's node which payment its chain has, and call [`AttackState::conclude`].
    Judge,
}

impl AttackState {
    /// An attack that begins. It asks before each phase; with `allowed` at [`Phase::Done`] it does not.
    pub fn new(terms: Terms, probability_by_theory: f64, started_ms: u64) -> AttackState {
        AttackState { terms, probability_by_theory, started_ms, ..AttackState::default() }
    }

    /// Whether the attack waits until somebody lets it continue. All miners pause in the meantime.
    pub fn is_waiting(&self) -> bool {
        !self.is_finished() && (self.waits_for.is_some() || self.waits_for_enter.is_some())
    }

    pub fn holds_miners(&self) -> bool {
        self.is_paused || self.is_waiting()
    }

    pub fn is_finished(&self) -> bool {
        self.phase == Phase::Done
    }

    /// Takes over what the nodes know now.
    pub fn see(&mut self, chains: Chains) {
        self.chains = chains;
        let Chains { honest: (height, _), confirmations, blocks, published, .. } = &self.chains;

        // When the nodes have moved to the other chain, their tip is not on the honest branch any more.
        if *published == Some(false) {
            self.honest_blocks = height.get().saturating_sub(self.fork_height.unwrap_or_default().get());
            self.payment_height = confirmations.checked_sub(1).and_then(|above| height.checked_sub_blocks(above));
        }
        self.confirmations_seen = self.confirmations_seen.max(*confirmations);

        // If her node has left her branch, that branch stays as it was last seen.
        if self.phase < Phase::Publishing || blocks.first() == self.blocks.first() {
            self.blocks.clone_from(blocks);
            self.attacker_blocks = u32::try_from(blocks.len()).unwrap_or(u32::MAX);
        }
    }

    /// An honest block may come without the payment while the attacker has none. Then the race has not begun: she must
    /// build on that block, see [`AttackState::start_at`].
    pub fn has_begun(&self) -> bool {
        self.honest_blocks == 0 || self.attacker_blocks > 0 || self.chains.confirmations > 0
    }

    /// Both sides mine on this block.
    pub fn start_at(&mut self, height: Height, hash: BlockHash) {
        (self.fork_height, self.fork_hash) = (Some(height), Some(hash));
        (self.honest_blocks, self.attacker_blocks, self.blocks) = (0, 0, Vec::new());
    }

    /// Lets a phase begin as soon as it is due.
    pub fn allow(&mut self, phase: Phase) {
        self.allowed = phase;
        self.waits_for = None;
        self.waits_for_enter = None;
    }

    /// Decides what follows from the chains as they are now.
    pub fn next_step(&mut self) -> Step {
        let next = match self.phase {
            Phase::Preparing => Phase::Paying,
            Phase::Paying | Phase::Mining if self.has_enough_confirmations() => Phase::Shipped,
            Phase::Shipped if self.attacker_leads() => Phase::Publishing,
            Phase::Publishing => return if self.is_decided() { Step::Judge } else { Step::Wait },
            Phase::Done => return Step::Wait,
            _ if self.attacker_is_too_far_behind() => return Step::Judge,
            _ => return Step::Wait,
        };
        if next > self.allowed {
            return Step::Ask(next);
        }

        match next {
            Phase::Shipped => {
                self.ship();
                self.next_step()
            }
            Phase::Publishing => {
                self.publish();
                Step::Publish
            }
            _ => Step::Pay,
        }
    }

    /// Whether the merchant has seen the confirmations that he waits for.
    pub fn has_enough_confirmations(&self) -> bool {
        self.confirmations_seen >= self.terms.confirmations
    }

    /// Whether the honest nodes would switch to the attacker's branch if they saw it.
    pub fn attacker_has_more_work(&self) -> bool {
        self.chains.work > self.chains.best_honest_work && !self.blocks.is_empty()
    }

    /// Whether the attacker may publish. Nodes compare only work, and with a changing difficulty a shorter branch can
    /// have more. She also waits until hers is longer, because the formula and the pictures count blocks.
    pub fn attacker_leads(&self) -> bool {
        let is_longer = self.blocks.last().is_some_and(|tip| tip.height > self.chains.best_honest_height);
        is_longer && self.attacker_has_more_work()
    }

    /// Whether the attacker gives up.
    pub fn attacker_is_too_far_behind(&self) -> bool {
        self.blocks_behind() >= self.terms.give_up_at
    }

    /// Behind the longest honest branch. In a partition that may not be the merchant's.
    fn blocks_behind(&self) -> u32 {
        let longest = self.chains.best_honest_height.get().saturating_sub(self.fork_height.unwrap_or_default().get());
        longest.max(self.honest_blocks).saturating_sub(self.attacker_blocks)
    }

    /// Whether one branch has won after the attacker has published hers. A miner that cannot be paused may find a
    /// block at the last moment. If even the attacker's own node has left her chain, the others were faster.
    pub fn is_decided(&self) -> bool {
        let has_left = self.chains.blocks.first() != self.blocks.first();
        self.chains.published == Some(true) || (self.chains.published == Some(false) && has_left)
    }

    /// The honest nodes have the payment, and the attacker mines.
    pub fn paid(&mut self, payment: &Transaction, conflict: &Transaction) {
        self.coins = Some(Coins::of(payment, conflict));
        let (payment, conflict) = (payment.txid(), conflict.txid());
        (self.payment, self.conflict) = (Some(payment), Some(conflict));
        let ids = json!({
            "price": PRICE_TALLY,
            "payment": ShortId::WIDE.of(payment),
            "conflict": ShortId::WIDE.of(conflict),
        });
        self.tell(Phase::Paying, LocalizedMessage::new("story.paid", ids));
        let terms =
            json!({ "height": self.fork_height.unwrap_or_default(), "confirmations": self.terms.confirmations });
        self.tell(Phase::Mining, LocalizedMessage::new("story.mining", terms));
    }

    /// The merchant ships the goods.
    pub fn ship(&mut self) {
        let counts = json!({
            "confirmations": self.confirmations_seen,
            "honest": self.honest_blocks,
            "own": self.attacker_blocks,
        });
        self.tell(Phase::Shipped, LocalizedMessage::new("story.shipped", counts));
    }

    /// Whether the merchant has shipped the goods.
    pub fn has_shipped(&self) -> bool {
        self.phase >= Phase::Shipped && self.payment.is_some() && self.has_enough_confirmations()
    }

    /// The attacker publishes her branch.
    pub fn publish(&mut self) {
        let counts = json!({ "own": self.attacker_blocks, "honest": self.honest_blocks });
        self.tell(Phase::Publishing, LocalizedMessage::new("story.longer", counts));
    }

    /// The end, as the merchant's node `asked` says. `replaced` is the number of blocks that it disconnected for the
    /// attacker's chain, or `None` if its chain does not have her payment. `seconds` have passed since the payment.
    pub fn conclude(&mut self, asked: &str, replaced: Option<u32>, seconds: f64, params: &Params) -> Verdict {
        let gave_up = self.phase < Phase::Publishing;
        // The node may have connected another block since the last look.
        self.honest_blocks = self.honest_blocks.max(replaced.unwrap_or(0));

        let finish = self.finish();
        let bill =
            if replaced.is_some() { Bill::of_success(&finish, params) } else { Bill::of_failure(&finish, params) };

        // The theory knows no miner who beats her while she publishes.
        let is_in_theory = replaced.is_some() || gave_up;
        let luck = lessons::luck(self.probability_by_theory, replaced.is_some()).filter(|_| is_in_theory);
        let other_share = self.measured_share.and_then(|measured| lessons::other_share(self.terms.share, measured));

        let verdict = Verdict {
            double_spent: replaced.is_some(),
            confirmations_seen: self.confirmations_seen,
            reorg_depth: replaced.unwrap_or(0),
            honest_blocks: self.honest_blocks,
            attacker_blocks: self.attacker_blocks,
            seconds,
            probability_by_theory: self.probability_by_theory,
            bill,
            luck: other_share.or(luck),
            advice: Some(lessons::advice(self.terms.share)),
        };
        self.verdict = Some(verdict.clone());

        let values = json!({
            "asked": asked,
            "replaced": verdict.reorg_depth,
            "own": self.attacker_blocks,
            "behind": self.blocks_behind(),
            "confirmations": self.chains.confirmations,
        });
        let story = match (verdict.double_spent, gave_up) {
            (true, _) => LocalizedMessage::new("story.double-spend", values),
            (false, true) => LocalizedMessage::new("story.gave-up", values),
            (false, false) => LocalizedMessage::new("story.too-late", values),
        };
        self.end(story);
        verdict
    }

    fn finish(&self) -> Finish {
        Finish {
            fork: self.fork_height.unwrap_or_default(),
            honest_blocks: self.honest_blocks,
            attacker_blocks: self.attacker_blocks,
            share: self.terms.share,
            price: Amount::from_tally(PRICE_TALLY).unwrap_or_default(),
            has_shipped: self.has_shipped(),
        }
    }

    /// The attack ends without a result. `why` is a sentence or a string.
    pub fn end_early(&mut self, why: Value) {
        self.end(LocalizedMessage::new("story.early", json!({ "why": why })));
    }

    /// Follows [`AttackState::end_early`], and says what became of the merchant's payment.
    pub fn tell_payment(&mut self, status: PaymentStatus) {
        self.payment_said = Some(status.said());
        self.story.push(status.said());
    }

    fn end(&mut self, story: LocalizedMessage) {
        self.is_paused = false;
        self.waits_for = None;
        self.waits_for_enter = None;
        self.tell(Phase::Done, story);
    }

    /// Begins a phase, and says what it is about.
    pub fn tell(&mut self, phase: Phase, story: LocalizedMessage) {
        self.phase = phase;
        self.story.push(story);
    }
}

/// The state of a selfish pool: a miner that publishes a block only when others have found one of the same height.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SelfishPool {
    /// The name of its miner.
    pub miner: String,
    /// Its share of the hash rate, between 0 and 1.
    pub share: f64,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The blocks that only the pool has, the lowest first.
    pub blocks: Vec<PrivateBlock>,
    /// The pool's blocks in the common chain since the start.
    pub own_blocks: u32,
    /// All other blocks in the common chain since the start.
    pub others_blocks: u32,
    /// The pool's share of the blocks in the long run.
    pub share_by_theory: f64,
}

/// The state of an eclipse: all peers of a node belong to an attacker, who shows it another chain. Blocks are counted
/// from the start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Eclipse {
    pub victim: usize,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The payment to the person at the victim, which no other node knows.
    pub payment: Option<Txid>,
    /// The payment of the same coin to the attacker, which all others know.
    pub conflict: Option<Txid>,
    /// The confirmations of the payment that the victim sees.
    pub confirmations: u32,
    /// Blocks of the chain that the victim sees.
    pub victim_blocks: u32,
    /// Blocks of the honest chain.
    pub honest_blocks: u32,
}

#[cfg(test)]
mod tests;
