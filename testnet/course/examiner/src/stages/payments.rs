//! Stage 4: payments that wait for a block. Only the student's node connects the two peers here.

use tally_consensus::RuleId;
use tally_primitives::keys::Signature;
use tally_primitives::transaction::Transaction;
use tally_wire::{InventoryItem, Message};

use super::{Answered, Question, about, question};
use crate::chain::{COIN, coin_of, less, output, signed};
use crate::exam::{After, Exam};

/// Notches; more than any node asks for such a payment.
const FEE: u64 = 100_000;

pub const QUESTIONS: &[Question] = &[
    question("it asks for a payment that is announced, and offers it to others", relays),
    question("it accepts a child that comes before its parent", orphan),
    question("it accepts payments again after it has caught up with the chain", late),
    about(RuleId::In01, "it keeps a double spend to itself", |exam| {
        exam.keeps_to_itself("a second payment of a coin that a waiting payment spends", |exam, good| {
            let mut coin = exam.coin();
            coin.outpoint = good.inputs[0].outpoint;
            exam.chain.pay(&[coin], vec![output(less(COIN, FEE - 1), &signed())])
        })
    }),
    about(RuleId::In03, "it keeps a payment from nothing to itself", |exam| {
        exam.keeps_to_itself("a payment of more than it spends", |exam, _| {
            let coin = exam.coin();
            exam.chain.pay(&[coin], vec![output(COIN, &signed()); 2])
        })
    }),
    about(RuleId::In06, "it refuses a spoilt copy, and accepts the good one with the same txid", spoilt),
];

impl Exam {
    fn payment(&mut self) -> Transaction {
        let coin = self.coin();
        self.chain.pay(&[coin], vec![output(less(COIN, FEE), &signed())])
    }

    /// Announces a good payment, a bad one, and another good one. Only the good ones may come out on the other side.
    fn keeps_to_itself(&mut self, what: &str, make: fn(&mut Exam, &Transaction) -> Transaction) -> Answered {
        self.base(2)?;
        let (mut from, mut to) = (self.call()?, self.call()?);
        let first = self.payment();
        from.announce(&first);
        self.offers(&mut to, &[&first], &[], "a payment")?;
        let bad = make(self, &first);
        from.announce(&bad);
        from.settle().after(what, "your node refuses it")?;
        let (mut other, last) = (self.call()?, self.payment());
        other.announce(&last);
        self.offers(&mut to, &[&last], &[&bad], &format!("{what}, then a good one"))
    }
}

fn relays(exam: &mut Exam) -> Answered {
    exam.base(2)?;
    let (mut from, mut to) = (exam.call()?, exam.call()?);
    let payment = exam.payment();
    from.announce(&payment);
    exam.offers(&mut to, &[&payment], &[], "a payment: Inventory, and the payment when it is asked for")?;
    to.send(&Message::GetData(vec![InventoryItem::Transaction(payment.wtxid())]));
    let sent = |message: &Message| matches!(message, Message::Transaction(sent) if **sent == payment).then_some(());
    to.expect(sent).after("GetData for a payment that your node has offered", "Transaction, with the same bytes")
}

fn orphan(exam: &mut Exam) -> Answered {
    exam.base(2)?;
    let (mut from, mut to) = (exam.call()?, exam.call()?);
    let parent = exam.payment();
    let coin = coin_of(&parent, 0, signed());
    let child = exam.chain.pay(&[coin], vec![output(less(COIN, 2 * FEE), &signed())]);
    from.announce(&child);
    from.settle().after("a payment whose parent is not known", "your node goes on")?;
    from.announce(&parent);
    exam.offers(&mut to, &[&parent, &child], &[], "a payment, and after it the one whose coin it spends")
}

fn late(exam: &mut Exam) -> Answered {
    let chain = exam.base(2)?;
    let (mut from, mut to) = (exam.call()?, exam.call()?);
    let payment = exam.payment();
    let longer = chain.grown(40);
    from.show(&longer);
    from.announce(&payment);
    exam.teach(&mut from, &longer, "40 headers, a payment before their blocks have come, and then the blocks")?;
    from.announce(&payment);
    exam.offers(&mut to, &[&payment], &[], "a payment during the download of blocks, and again after it")
}

fn spoilt(exam: &mut Exam) -> Answered {
    exam.base(2)?;
    let (mut from, mut to) = (exam.call()?, exam.call()?);
    let good = exam.payment();
    let mut bad = good.clone();
    bad.inputs[0].witness.signatures = vec![Signature::from_bytes([5; 64])];
    from.announce(&bad);
    let sent = "a payment with a spoilt signature";
    from.settle().after(sent, "your node refuses it")?;
    let mut honest = exam.call()?;
    honest.announce(&good);
    exam.offers(&mut to, &[&good], &[&bad], &format!("{sent}, then, from another peer, the same with a good one"))
}
