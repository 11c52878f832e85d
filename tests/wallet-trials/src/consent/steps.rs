//! The sequence that follows from a seed. Uniform steps would rarely reach a stuck payment beside a poor node. So a
//! sequence is made of episodes: a payment, what goes wrong with it, and what its owner does then.

use super::chain::Source;
use crate::border::Break;
use crate::numbers::Numbers;

/// Most actions concern the newest bill, and sometimes an older one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Send,
    /// Pays with the newest change of the same wallet.
    SendChange,
    /// Pays with `partial create`, `sign` and `broadcast`.
    SendPartial,
    /// Something happens while `send --wait` runs.
    SendAndWait,
    /// Repeats a `send` with a purpose, or makes a second payment.
    SendAgain,
    /// Makes two equal payments, with no reason to doubt the first.
    SendTwice,
    SendChain,
    CancelAndPayAgain,
    /// The same, and pays with `partial create`, `sign` and `broadcast`.
    CancelAndBroadcastAgain,
    /// Cancels a payment, and sends another amount in its place. A reorg may then undo the cancellation.
    CancelAndCorrect,
    /// A block arrives while this command asks about a new payment.
    AnswerLate(&'static str),
    /// Runs this command for an unconfirmed transaction.
    ForUnconfirmed(&'static str),
    SignDraft,
    Retry,
    FollowAdvice,
    /// Runs this command for the payment.
    Change(&'static str),
    /// The same for the payment before it.
    ChangeParent(&'static str),
    Abandon,
    Merge,
    Sweep,
    Look,
    Mine(usize),
    /// Mines until all blocks so far are final, and pruned if the node prunes.
    Bury,
    Receive,
    /// Another copy of the wallet takes a coin of the payment.
    DoubleSpend,
    /// Another copy of the wallet pays the bill.
    PayOtherwise,
    /// Both, on a branch that begins below the payment's tip.
    Reorg,
    /// The node restarts, and hears of an old transaction.
    Revive,
    SetClock,
    BackUp,
    RestoreBackup,
    /// The wallet begins again with only its keys.
    RestoreKeys,
    DeleteCache,
    /// Returns to the chain of the last backup, as `testnet up --from` does.
    ReplaceChain,
}

#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub action: Action,
    pub source: Source,
    /// Each step has its own random numbers, so it keeps its options when others are left out.
    pub seed: u64,
}

const EPISODES: &[&[Action]] = {
    use Action::*;
    &[
        &[Send, SendChange, ChangeParent("bump"), Receive, FollowAdvice, Retry],
        &[Send, SendChange, ChangeParent("cancel"), Bury, Look, Retry, SendAgain],
        &[Send, DoubleSpend, Receive, Bury, Look, FollowAdvice, SendAgain],
        &[Send, DoubleSpend, Bury, PayOtherwise, Mine(5), Look, DeleteCache, Retry, Retry, Retry],
        &[Send, DoubleSpend, PayOtherwise, Mine(3), Look, Retry, Retry, Bury, Look, Retry, Retry],
        &[Send, DoubleSpend, Bury, Look, Send, Bury, DeleteCache, Look, FollowAdvice],
        &[SetClock, Mine(3), Send, Reorg, Retry, FollowAdvice],
        &[Send, Change("cancel"), Bury, Look, Retry],
        &[Send, Change("bump"), Change("speed-up"), Revive, Mine(1), Retry],
        &[Send, Change("speed-up"), Revive, Look, Retry],
        &[Send, SendAgain, SignDraft, Mine(1), Retry],
        &[Send, Revive, Abandon, SendAgain, Revive, Mine(1), FollowAdvice],
        &[BackUp, Send, DoubleSpend, Look, RestoreBackup, Send, FollowAdvice],
        &[Send, BackUp, DoubleSpend, Retry, Mine(1), RestoreBackup, Look, FollowAdvice],
        &[BackUp, Send, DoubleSpend, Look, ReplaceChain, Send, FollowAdvice, Retry],
        &[BackUp, SendAndWait, FollowAdvice],
        &[SendTwice, Change("bump"), Mine(1), SendAgain],
        &[Send, Change("cancel"), Mine(3), SendAgain, FollowAdvice, SendTwice],
        &[SendPartial, Merge, Sweep, Bury, Look, Retry],
        &[CancelAndPayAgain, ForUnconfirmed("transaction"), ForUnconfirmed("bump --yes"), FollowAdvice],
        &[SendChain, ForUnconfirmed("transaction"), Revive, ForUnconfirmed("cancel --yes"), FollowAdvice],
        &[SendChain, Change("cancel"), ForUnconfirmed("speed-up --yes"), ForUnconfirmed("transaction")],
        &[SendChain, RestoreKeys, ForUnconfirmed("transaction"), SendChange, ForUnconfirmed("bump --yes")],
        &[CancelAndBroadcastAgain, Revive, Mine(1), Look, FollowAdvice],
        &[CancelAndCorrect, Revive, Mine(1), Look, FollowAdvice, Retry],
        &[SendChain, ForUnconfirmed("bump --yes"), Revive, Mine(1), Look, ForUnconfirmed("cancel --yes")],
        &[AnswerLate("bump"), SendAgain, AnswerLate("cancel"), SendAgain, AnswerLate("speed-up")],
    ]
};

pub fn sequence(seed: u64, length: usize) -> Vec<Step> {
    let mut numbers = Numbers::of(seed);
    let mut steps = Vec::new();

    while steps.len() < length {
        for action in numbers.choose(EPISODES) {
            if numbers.once_in(5) {
                let other = numbers.choose(EPISODES);
                steps.push(Step::new(numbers.choose(other), &mut numbers));
            }
            if !numbers.once_in(8) {
                steps.push(Step::new(*action, &mut numbers));
            }
        }
    }
    steps
}

impl Step {
    fn new(action: Action, numbers: &mut Numbers) -> Step {
        let is_poor = match action {
            Action::Retry | Action::FollowAdvice => numbers.once_in(2),
            Action::Send | Action::SendAgain | Action::Change(_) | Action::Abandon | Action::Look => numbers.once_in(4),
            _ => false,
        };

        let behind = Source::Behind(numbers.choose(&[1, 4, 6, 6, 104]));
        let broken = Source::Broken(numbers.choose(&[Break::Before, Break::After]));
        let poor = numbers.choose(&[Source::Light, Source::Snapshot, behind, broken]);
        Step { action, source: if is_poor { poor } else { Source::Node }, seed: numbers.draw() }
    }
}
