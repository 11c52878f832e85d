//! The race between the honest branch and the attacker's: what has happened, and which step is due.
//!
//! The race must be the one of the theory, so it needs a sharp start: all honest nodes get the payment at the same
//! moment, and the attacker's miner starts at that moment.

use serde::{Deserialize, Serialize};
use tally_present::flow::rounded;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use super::bill::{Bill, Finish};
use super::formula::Terms;
use super::lessons;
use crate::languages::LocalizedMessage;

/// The price of Bob's goods, in TALLY.
pub const PRICE_TALLY: u64 = 50;

/// The attacker prefers coins that are worth this much, in TALLY, so that the pictures show real change.
pub const PRICE_WITH_CHANGE_TALLY: u64 = PRICE_TALLY + 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The attacker's node follows the others, and is then cut off.
    #[default]
    Preparing,
    /// The honest nodes get the payment. A lecturer may delay this, but it takes no time.
    Paying,
    /// Both sides mine; the merchant waits.
    Mining,
    Shipped,
    Publishing,
    Done,
}

/// What the attacker or the merchant does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Look at the chains again later.
    Wait,
    /// When all honest nodes have the same tip, give them the payment, and the attacker's node the other one. Start her
    /// miner.
    Pay,
    /// The merchant ships the goods.
    Ship,
    /// Pause all miners, and connect the attacker's node to the others.
    Publish,
    /// The attacker is too far behind. Conclude the attack without publishing.
    GiveUp,
    /// One branch has won. Ask the merchant's node which payment its chain has, and conclude the attack.
    Judge,
}

impl Step {
    /// The phase that begins with this step, if a lecturer may delay it.
    pub fn phase(self) -> Option<Phase> {
        match self {
            Step::Pay => Some(Phase::Paying),
            Step::Ship => Some(Phase::Shipped),
            Step::Publish => Some(Phase::Publishing),
            Step::Wait | Step::GiveUp | Step::Judge => None,
        }
    }
}

/// The two branches and the two payments. Blocks are counted from the fork.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RaceState {
    phase: Phase,
    #[serde(flatten)]
    terms: Terms,
    /// The last block that both chains contain.
    fork_height: Option<Height>,
    fork_hash: Option<BlockHash>,
    /// The payment to the merchant.
    payment: Option<Txid>,
    /// The block of the honest branch that contains that payment.
    payment_height: Option<Height>,
    /// The payment of the same coin to the attacker.
    conflict: Option<Txid>,
    coins: Option<Coins>,
    /// The most confirmations that the merchant has seen.
    confirmations_seen: u32,
    honest_blocks: u32,
    attacker_blocks: u32,
    /// The blocks that the attacker has found, the lowest first.
    blocks: Vec<PrivateBlock>,
    /// The probability that such an attack succeeds.
    probability_by_theory: f64,
    /// The attacker's share of the hashes that real nodes have computed during the race.
    measured_share: Option<f64>,
    verdict: Option<Verdict>,
    /// What the nodes knew at the last look.
    #[serde(skip)]
    chains: Chains,
}

/// The decisions of the attacker and the merchant.
impl RaceState {
    /// The step that follows from the chains at the last look.
    pub fn due(&self) -> Step {
        match self.phase {
            Phase::Preparing => Step::Pay,
            Phase::Paying | Phase::Mining if self.has_enough_confirmations() => Step::Ship,
            Phase::Shipped if self.attacker_leads() => Step::Publish,
            Phase::Paying | Phase::Mining | Phase::Shipped if self.attacker_is_too_far_behind() => Step::GiveUp,
            Phase::Publishing if self.is_decided() => Step::Judge,
            _ => Step::Wait,
        }
    }

    fn has_enough_confirmations(&self) -> bool {
        self.confirmations_seen >= self.terms.confirmations
    }

    /// Nodes compare only work, and with a changing difficulty a shorter branch can have more. The attacker also waits
    /// until hers is longer, because the formula and the pictures count blocks.
    fn attacker_leads(&self) -> bool {
        let is_longer = self.blocks.last().is_some_and(|tip| tip.height > self.chains.best_honest_height);
        is_longer && self.chains.work > self.chains.best_honest_work
    }

    fn attacker_is_too_far_behind(&self) -> bool {
        self.blocks_behind() >= self.terms.give_up_at
    }

    /// Whether one branch has won after the attacker has published hers. A miner that cannot be paused may find a
    /// block at the last moment. If even the attacker's own node has left her chain, the others were faster.
    fn is_decided(&self) -> bool {
        let has_left = self.chains.blocks.first() != self.blocks.first();
        self.chains.published == Some(true) || (self.chains.published == Some(false) && has_left)
    }
}

/// The events of the race. Those that begin a phase come through `AttackState`, which also narrates them.
impl RaceState {
    pub(super) fn new(terms: Terms, probability_by_theory: f64) -> RaceState {
        RaceState { terms, probability_by_theory, ..RaceState::default() }
    }

    /// Call this before the first node gets the payment: an attack that ends early must look for it.
    pub fn note_payment(&mut self, payment: Txid) {
        self.payment = Some(payment);
    }

    /// Both sides mine on this block.
    pub fn start_at(&mut self, height: Height, hash: BlockHash) {
        (self.fork_height, self.fork_hash) = (Some(height), Some(hash));
        (self.honest_blocks, self.attacker_blocks, self.blocks) = (0, 0, Vec::new());
    }

    pub(super) fn paid(&mut self, payment: &Transaction, conflict: &Transaction) {
        self.coins = Some(Coins::of(payment, conflict));
        self.payment = Some(payment.txid());
        self.conflict = Some(conflict.txid());
        self.phase = Phase::Mining;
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
        if self.is_private() || blocks.first() == self.blocks.first() {
            self.blocks.clone_from(blocks);
            self.attacker_blocks = u32::try_from(blocks.len()).unwrap_or(u32::MAX);
        }
    }

    /// Drops the part of the last look that the JSON does not have.
    pub fn forget_chains(&mut self) {
        self.chains = Chains::default();
    }

    pub(super) fn ship(&mut self) {
        self.phase = Phase::Shipped;
    }

    pub(super) fn publish(&mut self) {
        self.phase = Phase::Publishing;
    }

    pub fn note_measured_share(&mut self, share: Option<f64>) {
        self.measured_share = share;
    }

    pub(super) fn judge(&mut self, replaced: Option<u32>, seconds: f64, params: &Params) -> Verdict {
        // The node may have connected another block since the last look.
        self.honest_blocks = self.honest_blocks.max(replaced.unwrap_or(0));

        let finish = self.finish();
        let bill =
            if replaced.is_some() { Bill::of_success(&finish, params) } else { Bill::of_failure(&finish, params) };

        // The theory knows no miner who beats her while she publishes.
        let is_in_theory = replaced.is_some() || self.is_private();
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

    pub(super) fn end(&mut self) {
        self.phase = Phase::Done;
    }
}

/// Questions about the race. None of them changes it.
impl RaceState {
    /// An honest block may come without the payment while the attacker has none. Then the race has not begun: she must
    /// build on that block, see [`RaceState::start_at`].
    pub fn has_begun(&self) -> bool {
        self.honest_blocks == 0 || self.attacker_blocks > 0 || self.chains.confirmations > 0
    }

    /// Whether the merchant has shipped the goods.
    pub fn has_shipped(&self) -> bool {
        self.phase >= Phase::Shipped && self.payment.is_some() && self.has_enough_confirmations()
    }

    /// Whether the race still runs, and the attacker has not published her branch.
    pub fn is_private(&self) -> bool {
        self.phase < Phase::Publishing
    }

    pub fn is_finished(&self) -> bool {
        self.phase == Phase::Done
    }

    /// Behind the longest honest branch. In a partition that may not be the merchant's.
    pub(super) fn blocks_behind(&self) -> u32 {
        let longest = self.chains.best_honest_height.get().saturating_sub(self.fork_height.unwrap_or_default().get());
        longest.max(self.honest_blocks).saturating_sub(self.attacker_blocks)
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn terms(&self) -> Terms {
        self.terms
    }

    pub fn probability_by_theory(&self) -> f64 {
        self.probability_by_theory
    }

    pub fn fork_height(&self) -> Option<Height> {
        self.fork_height
    }

    pub fn payment(&self) -> Option<Txid> {
        self.payment
    }

    pub fn conflict(&self) -> Option<Txid> {
        self.conflict
    }

    pub fn coins(&self) -> Option<&Coins> {
        self.coins.as_ref()
    }

    pub fn confirmations_seen(&self) -> u32 {
        self.confirmations_seen
    }

    pub fn honest_blocks(&self) -> u32 {
        self.honest_blocks
    }

    pub fn attacker_blocks(&self) -> u32 {
        self.attacker_blocks
    }

    pub fn blocks(&self) -> &[PrivateBlock] {
        &self.blocks
    }

    pub fn chains(&self) -> &Chains {
        &self.chains
    }

    pub fn verdict(&self) -> Option<&Verdict> {
        self.verdict.as_ref()
    }
}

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

/// A block of the attacker's chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrivateBlock {
    pub hash: BlockHash,
    pub prev: BlockHash,
    pub height: Height,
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
    pub(super) fn of(payment: &Transaction, conflict: &Transaction) -> Coins {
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
