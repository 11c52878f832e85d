//! Stage 5: several histories, of which the one with the most work counts.

use tally_consensus::RuleId;
use tally_primitives::units::Amount;
use tally_wire::{InventoryItem, Message};

use super::{Answered, Question, about, question};
use crate::chain::{COIN, less, output, signed};
use crate::exam::{After, Exam, wrong};

/// Notches.
const FEE: u64 = 100_000;

pub const QUESTIONS: &[Question] = &[
    question("it changes to a branch with more work, and back", there_and_back),
    question("it stays where it is if another branch has the same work", tie),
    question("it restores spent coins when it leaves a branch", coins),
    question("it keeps the payments of a branch that it leaves", waits_again),
    about(RuleId::Hdr04, "it stays if the longer branch has an invalid block", invalid),
];

fn there_and_back(exam: &mut Exam) -> Answered {
    let fork = exam.base(4)?;
    let (short, long) = (fork.grown(3), fork.grown(4));
    let mut peer = exam.call()?;
    exam.teach(&mut peer, &short, "three blocks")?;
    exam.teach(&mut peer, &long, "a branch of four blocks, from three blocks below")?;
    exam.teach(&mut peer, &short.grown(2), "two more blocks on the first branch")
}

fn tie(exam: &mut Exam) -> Answered {
    let fork = exam.base(4)?;
    let (first, second) = (fork.grown(2), fork.grown(2));
    let mut peer = exam.call()?;
    exam.teach(&mut peer, &first, "two blocks")?;
    peer.show(&second);
    let sent = "another branch of two blocks";
    peer.settle().after(sent, "your node goes on")?;
    if peer.tip().after("GetHeaders", "Headers")? == second.tip() {
        return Err(wrong(sent, "your node changes to it", "your node stays with the branch that it saw first"));
    }
    exam.teach(&mut peer, &second.grown(1), "one more block on the second branch")
}

fn coins(exam: &mut Exam) -> Answered {
    let fork = exam.base(4)?;
    let coin = [exam.coin()];
    let spend = |fee| fork.block(vec![fork.pay(&coin, vec![output(less(COIN, fee), &signed())])]);
    let (one, other) = (fork.with(spend(1)), fork.with(spend(2)).grown(1));
    let mut peer = exam.call()?;
    exam.teach(&mut peer, &one, "a block with a payment")?;
    exam.teach(&mut peer, &other, "a longer branch, in which the same coin is spent in another payment")?;
    exam.teach(&mut peer, &one.grown(2), "two more blocks on the first branch")
}

fn waits_again(exam: &mut Exam) -> Answered {
    let fork = exam.base(4)?;
    let payment = fork.pay(&[exam.coin()], vec![output(less(COIN, FEE), &signed())]);
    let mut peer = exam.call()?;
    exam.teach(&mut peer, &fork.with(fork.block(vec![payment.clone()])), "a block with a payment")?;
    exam.teach(&mut peer, &fork.grown(2), "a longer branch without the payment")?;
    let mut other = exam.call()?;
    other.send(&Message::GetData(vec![InventoryItem::Transaction(payment.wtxid())]));
    let found = |message: &Message| match message {
        Message::Transaction(sent) => Some(**sent == payment),
        Message::NotFound(_) => Some(false),
        _ => None,
    };
    let (sent, expected) =
        ("GetData for the payment, after its block was left", "Transaction: the payment waits again");
    if other.expect(found).after(sent, expected)? { Ok(()) } else { Err(wrong(sent, "NotFound", expected)) }
}

fn invalid(exam: &mut Exam) -> Answered {
    let fork = exam.base(4)?;
    let good = fork.grown(2);
    let greedy = fork.grown(1);
    let greedy = greedy.with(greedy.block_with(vec![], |transactions| {
        transactions[0].outputs[0].value = Amount::from_notches(1 << 40);
    }));
    let mut peer = exam.call()?;
    exam.teach(&mut peer, &good, "two blocks")?;
    drop(peer);
    let mut hostile = exam.call()?;
    hostile.show(&greedy.grown(4));
    let sent = "a branch of six blocks, whose second claims too much";
    let asked = |message: &Message| matches!(message, Message::GetData(_)).then_some(());
    hostile.expect(asked).after(sent, "GetData for its blocks")?;
    hostile.settle().after(sent, "your node refuses the branch")?;
    drop(hostile);
    let mut honest = exam.call()?;
    exam.teach(&mut honest, &good.grown(1), &format!("{sent}; then one good block on the branch before"))
}
