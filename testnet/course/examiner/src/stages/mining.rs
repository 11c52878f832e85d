//! Stage 7: the student's node makes blocks. A real node that is not its neighbour must take them.

use tally_primitives::spending::SpendingPolicy;

use super::{Answered, Question};
use crate::chain::{COIN, hidden, less, output, signed};
use crate::exam::{Exam, Honest, wrong};

const fn mines(name: &'static str, ask: fn(&mut Exam) -> Answered) -> Question {
    Question { name, rule: None, mines: true, ask }
}

pub const QUESTIONS: &[Question] = &[
    mines("its blocks are accepted by a node that is not its neighbour", accepted),
    mines("its blocks contain the payments that wait", includes),
    mines("it builds on the blocks of others", builds),
];

/// A neighbour of the student's node, and a neighbour of that one.
fn neighbours(exam: &mut Exam) -> Result<(Honest, Honest), crate::exam::Problem> {
    let chain = exam.chain.clone();
    let near = exam.node(&[exam.address()], &chain)?;
    let far = exam.node(&[near.address], &chain)?;
    Ok((near, far))
}

fn accepted(exam: &mut Exam) -> Answered {
    let (_near, far) = neighbours(exam)?;
    let address = exam.address_of(&signed());
    let mined = || {
        let coins = far.client.address_utxos(std::slice::from_ref(&address));
        coins
            .is_ok_and(|coins| coins.utxos.iter().filter(|coin| coin.height.is_some_and(|it| it.get() > 0)).count() > 1)
    };
    exam.until("a start with {mine}", "two blocks that pay this address reach a node two steps away", mined)
}

fn includes(exam: &mut Exam) -> Answered {
    let (near, far) = neighbours(exam)?;
    let to: SpendingPolicy = hidden("somebody else");
    let coin = exam.coin();
    let payment = exam.chain.pay(&[coin], vec![output(less(COIN, 100_000), &to)]);
    let bytes = hex::encode(tally_primitives::encode::encode(&payment));
    let sent = "a payment, which your neighbour offers";
    near.client.send_raw_transaction(&bytes).map_err(|error| wrong(sent, &error.to_string(), "a payment"))?;
    let address = exam.address_of(&to);
    let confirmed = || {
        let coins = far.client.address_utxos(std::slice::from_ref(&address));
        coins.is_ok_and(|coins| coins.utxos.iter().any(|coin| coin.height.is_some()))
    };
    exam.until(sent, "one of the next blocks contains it", confirmed)
}

fn builds(exam: &mut Exam) -> Answered {
    let (near, far) = neighbours(exam)?;
    let address = exam.address_of(&hidden("another miner"));
    let sent = "a block of another miner";
    // Of two blocks at the same time only one stays, so it may take several.
    let built = || {
        let Ok(mined) = near.client.generate(1, &address) else { return false };
        let Some(hash) = mined.last() else { return false };
        tally_process::waiting::until(exam.patience() / 4, std::time::Duration::from_millis(20), || {
            let header = far.client.header(hash).ok()?;
            (header.confirmations > 1).then_some(())
        })
        .is_some()
    };
    exam.until(sent, "your node's next block has it as its parent", built)
}
