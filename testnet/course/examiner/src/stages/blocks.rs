//! Stage 3: blocks, the coins that they make and spend, and every rule about them.

use tally_consensus::RuleId;
use tally_consensus::subsidy::subsidy;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::hash::Txid;
use tally_primitives::keys::Signature;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{COINBASE_HEIGHT_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_wire::{InventoryItem, Message};

use super::{Answered, Question, about, question};
use crate::chain::{COIN, Chain, Coin, coin_of, hidden, less, output, secret, signed};
use crate::exam::{After, Exam};

/// Enough for the first coinbase to mature.
const HEIGHT: u32 = 4;

pub const QUESTIONS: &[Question] = &[
    question("it follows a chain of good blocks", |exam| exam.base(20).map(drop)),
    question("it accepts payments, also of coins that were made in the same block", payments),
    question("it accepts coins with every kind of spending policy, up to the limits", policies),
    question("it accepts a block of nearly 1,000,000 bytes", |exam| {
        let chain = exam.base(1)?;
        let block = chain.block(vec![filling(exam, &chain, 0)]);
        let mut peer = exam.call()?;
        exam.teach(&mut peer, &chain.with(block), "a block with a payment to 24,000 outputs")
    }),
    about(RuleId::Blk01, "it refuses a second coinbase", |exam| {
        exam.wrong_block("with two coinbases", |_, chain| {
            chain.block_with(vec![], |transactions| {
                let mut second = transactions[0].clone();
                second.memo.push(b'2');
                transactions.push(second);
            })
        })
    }),
    about(RuleId::Blk01, "it refuses a block without a coinbase", |exam| {
        exam.wrong_block("whose first transaction is a payment", |exam, chain| {
            let payment = pay(exam, chain, |_| {});
            chain.block_with(vec![payment], |transactions| _ = transactions.remove(0))
        })
    }),
    about(
        RuleId::Blk02,
        "it refuses transactions that are not the header's, and accepts the right ones later",
        |exam| {
            exam.wrong_body("with one more byte in its coinbase than its Merkle root covers", |block| {
                block.transactions[0].memo.push(0);
            })
        },
    ),
    about(RuleId::Blk03, "it refuses a repeated end, and accepts the honest block with the same hash", |exam| {
        exam.wrong_body("with its last transaction twice, which does not change the Merkle root", |block| {
            block.transactions.extend(block.transactions.last().cloned());
        })
    }),
    about(RuleId::Blk04, "it refuses a block that is too large", |exam| {
        exam.wrong_block("of more than 1,000,000 bytes", |exam, chain| {
            let payment = filling(exam, chain, 1);
            chain.block(vec![payment])
        })
    }),
    about(RuleId::Blk05, "it refuses a coinbase with the height of another block", |exam| {
        exam.wrong_coinbase("whose coinbase names the next height", |coinbase, height| {
            coinbase.memo[..COINBASE_HEIGHT_SIZE].copy_from_slice(&u64::from(height.get() + 1).to_le_bytes());
        })
    }),
    about(RuleId::Blk06, "it refuses a coinbase that claims a notch too much", |exam| {
        exam.wrong_coinbase("whose coinbase claims a notch more than subsidy and fees", |coinbase, _| {
            coinbase.outputs[0].value = more(coinbase.outputs[0].value);
        })
    }),
    about(RuleId::Blk06, "it halves the subsidy", |exam| {
        let interval = exam.chain.params.halving_interval;
        let above = exam.chain.height().get() / interval;
        exam.base((above + 1) * interval - 1)?;
        exam.wrong_coinbase("that claims the subsidy from before the halving", |coinbase, height| {
            coinbase.outputs[0].value = coinbase.outputs[0].value.checked_mul(2).unwrap_or(Amount::MAX_SUPPLY);
            debug_assert_eq!(height.get() % 30, 0);
        })
    }),
    about(RuleId::Tx01, "it refuses a payment without outputs", |exam| {
        exam.wrong_payment("without outputs", |payment| payment.outputs.clear())
    }),
    about(RuleId::Tx02, "it refuses an output of zero", |exam| {
        exam.wrong_payment("with an output of zero", |payment| payment.outputs[0].value = Amount::ZERO)
    }),
    about(RuleId::Tx02, "it refuses outputs whose sum has more than 64 bits", |exam| {
        exam.wrong_payment("with two outputs of 2^63 notches, which are 0 in 64 bits", |payment| {
            payment.outputs = vec![Output { value: Amount::from_notches(1 << 63), ..payment.outputs[0] }; 2];
        })
    }),
    about(RuleId::Tx03, "it refuses a payment that spends a coin twice", |exam| {
        exam.wrong_block("with a payment that names one coin in two inputs", |exam, chain| {
            let coin = exam.coin();
            let payment = chain.pay(&[coin.clone(), coin], vec![output(COIN, &signed())]);
            chain.block(vec![payment])
        })
    }),
    about(RuleId::Tx04, "it refuses a memo of 81 bytes", |exam| {
        exam.wrong_payment("with a memo of 81 bytes", |payment| payment.memo = vec![b'm'; 81])
    }),
    about(RuleId::Tx04, "it refuses a coinbase with a memo of 101 bytes", |exam| {
        exam.wrong_coinbase("whose coinbase has a memo of 101 bytes", |coinbase, _| coinbase.memo.resize(101, b'm'))
    }),
    about(RuleId::In01, "it refuses a coin that never was", |exam| {
        exam.wrong_block("with a payment of two coins, one of which does not exist", |exam, chain| {
            let (coin, mut invented) = (exam.coin(), exam.coin());
            invented.outpoint = OutPoint { txid: Txid::from_bytes([3; 32]), index: 0 };
            let payment = chain.pay(&[coin, invented], vec![output(less(COIN, 1), &signed())]);
            chain.block(vec![payment])
        })
    }),
    about(RuleId::In01, "it refuses a double spend", |exam| {
        exam.wrong_block("with two payments of the same coin", |exam, chain| {
            let coin = [exam.coin()];
            let pay = |fee| chain.pay(&coin, vec![output(less(COIN, fee), &signed())]);
            chain.block(vec![pay(1), pay(2)])
        })
    }),
    about(RuleId::In01, "it refuses a payment that stands before the one whose coin it spends", |exam| {
        exam.wrong_block("with a payment in front of the one whose coin it spends", |exam, chain| {
            let first = pay(exam, chain, |_| {});
            let coin = coin_of(&first, 0, signed());
            let second = chain.pay(&[coin], vec![output(less(COIN, 9), &signed())]);
            chain.block(vec![second, first])
        })
    }),
    about(RuleId::In02, "it refuses a coinbase's coin that is too young", |exam| {
        exam.wrong_block("that spends a coinbase's coin a block too early", |_, chain| {
            let coin = chain.reward(chain.height().get() + 2 - chain.params.coinbase_maturity);
            let payment = chain.pay(std::slice::from_ref(&coin), vec![output(coin.output.value, &signed())]);
            chain.block(vec![payment])
        })
    }),
    about(RuleId::In03, "it refuses a payment that pays more than it spends", |exam| {
        exam.wrong_block(
            "with a payment of a notch more than it spends, and a coinbase that claims a notch less",
            |exam, chain| {
                let payment = pay(exam, chain, |payment| payment.outputs[0].value = more(COIN));
                chain.block_with(vec![payment], |transactions| {
                    let claimed = &mut transactions[0].outputs[0].value;
                    *claimed = less(*claimed, 1);
                })
            },
        )
    }),
    about(RuleId::In04, "it refuses another policy than the coin's", |exam| {
        exam.wrong_coin("that reveals another policy than the coin's", |coin| coin.policy = secret())
    }),
    about(RuleId::In05, "it refuses a threshold with seventeen children", |exam| {
        exam.wrong_policy("whose policy is a threshold with 17 children", |_| SpendingPolicy::Threshold {
            required: 1,
            of: (0..16).map(|index| hidden(&index.to_string())).chain([signed()]).collect(),
        })
    }),
    about(RuleId::In05, "it refuses a policy of five levels", |exam| {
        exam.wrong_policy("whose policy has 5 levels", |_| nested(5))
    }),
    about(RuleId::In06, "it refuses a wrong signature", |exam| {
        exam.wrong_block("with a signature that has one other bit", |exam, chain| {
            let mut payment = pay(exam, chain, |_| {});
            let signature = &mut payment.inputs[0].witness.signatures[0];
            let mut bytes = *signature.as_bytes();
            bytes[63] ^= 1;
            *signature = Signature::from_bytes(bytes);
            chain.block(vec![payment])
        })
    }),
    about(RuleId::In06, "it refuses a signature that does not cover the coin's value", |exam| {
        exam.wrong_coin("whose signature covers another value than the coin's", |coin| {
            coin.output.value = more(COIN);
        })
    }),
    about(RuleId::In06, "it refuses a coin that is locked until a later height", |exam| {
        exam.wrong_policy("that spends a coin one block before its height", |height| {
            SpendingPolicy::After(height.saturating_add(1))
        })
    }),
    about(RuleId::In06, "it refuses a coin that is locked for more blocks", |exam| {
        exam.wrong_policy("that spends a coin after one block in place of two", |_| SpendingPolicy::Older(2))
    }),
    about(RuleId::In06, "it refuses a threshold with a branch too many", |exam| {
        exam.wrong_policy("that reveals two branches where one is required", |_| SpendingPolicy::Threshold {
            required: 1,
            of: vec![signed(), secret()],
        })
    }),
    about(RuleId::In07, "it refuses a signature that nobody asked for", |exam| {
        exam.wrong_block("with a payment that has a signature twice", |exam, chain| {
            let mut payment = pay(exam, chain, |_| {});
            let signatures = &mut payment.inputs[0].witness.signatures;
            signatures.push(signatures[0]);
            chain.block(vec![payment])
        })
    }),
];

fn more(amount: Amount) -> Amount {
    Amount::from_notches(amount.to_notches() + 1)
}

/// A payment of one coin, with a change that its signature covers.
fn pay(exam: &mut Exam, chain: &Chain, change: fn(&mut Transaction)) -> Transaction {
    chain.pay_with(&[exam.coin()], vec![output(less(COIN, 1), &signed())], change)
}

/// A payment that fills a block up to its limit, and this many outputs beyond.
fn filling(exam: &mut Exam, chain: &Chain, beyond: usize) -> Transaction {
    let small = output(Amount::from_notches(1_000), &signed());
    let without = chain.block(vec![chain.pay(&[chain.allocation(0)], Vec::new())]).encoded_size();
    let outputs = (MAX_BLOCK_SIZE - without) / 40 + beyond;
    chain.pay(&[exam.coin()], vec![small; outputs])
}

/// A policy with this many levels, whose innermost one asks for a signature.
fn nested(levels: usize) -> SpendingPolicy {
    (1..levels).fold(signed(), |inner, _| SpendingPolicy::Threshold { required: 1, of: vec![inner] })
}

impl Exam {
    fn wrong_block(&mut self, what: &str, make: impl FnOnce(&mut Exam, &Chain) -> Block) -> Answered {
        let chain = self.base(HEIGHT)?;
        let bad = make(self, &chain);
        self.refuses(&bad, what)
    }

    fn wrong_coinbase(&mut self, what: &str, change: fn(&mut Transaction, Height)) -> Answered {
        self.wrong_block(what, |_, chain| {
            chain.block_with(vec![], |transactions| change(&mut transactions[0], chain.height().next()))
        })
    }

    fn wrong_payment(&mut self, what: &str, change: fn(&mut Transaction)) -> Answered {
        self.wrong_block(&format!("with a payment {what}"), |exam, chain| {
            let payment = pay(exam, chain, change);
            chain.block(vec![payment])
        })
    }

    /// Spends a coin after a change to what the signer believes about it.
    fn wrong_coin(&mut self, what: &str, change: fn(&mut Coin)) -> Answered {
        self.wrong_block(&format!("with a payment {what}"), |exam, chain| {
            let mut coin = exam.coin();
            change(&mut coin);
            let payment = chain.pay(&[coin], vec![output(less(COIN, 1), &signed())]);
            chain.block(vec![payment])
        })
    }

    /// Makes a coin with a policy, and spends it in the next block. The policy may depend on that block's height.
    fn wrong_policy(&mut self, what: &str, policy: fn(Height) -> SpendingPolicy) -> Answered {
        let chain = self.base(HEIGHT)?;
        let policy = policy(chain.height().saturating_add(2));
        let funding = chain.pay(&[self.coin()], vec![output(less(COIN, 1), &policy)]);
        let coin = coin_of(&funding, 0, policy);
        let mut peer = self.call()?;
        self.teach(&mut peer, &chain.with(chain.block(vec![funding])), "a block with a payment")?;
        drop(peer);
        self.wrong_block(&format!("with a payment {what}"), |_, chain| {
            let payment = chain.pay(&[coin], vec![output(less(COIN, 2), &signed())]);
            chain.block(vec![payment])
        })
    }

    /// Sends a wrong list of transactions for a good header, and later the right one.
    fn wrong_body(&mut self, what: &str, change: fn(&mut Block)) -> Answered {
        let chain = self.base(HEIGHT)?;
        let payments = vec![pay(self, &chain, |_| {}), pay(self, &chain, |_| {})];
        let good = chain.block(payments);
        let mut bad = good.clone();
        change(&mut bad);
        let sent = format!("a block {what}");
        let mut hostile = self.call()?;
        hostile.show(&chain.with(bad));
        hostile.await_request(good.hash()).after(&sent, "GetData for the block, because its header is right")?;
        hostile.settle().after(&sent, "your node refuses these transactions")?;
        drop(hostile);
        let right_chain = chain.with(good.clone());
        let mut honest = self.call_with(&right_chain)?;
        let sent = format!("{sent}; then, from another peer, the right transactions");
        self.teach(&mut honest, &right_chain, &sent)?;
        honest.send(&Message::GetData(vec![InventoryItem::Block(good.hash())]));
        let right = |message: &Message| matches!(message, Message::Block(block) if **block == good).then_some(());
        honest.expect(right).after(&format!("{sent}; then GetData for the block"), "Block, with the right transactions")
    }
}

fn payments(exam: &mut Exam) -> Answered {
    let chain = exam.base(HEIGHT)?;
    let first = pay(exam, &chain, |_| {});
    let second = chain.pay(&[coin_of(&first, 0, signed())], vec![output(less(COIN, 5), &signed())]);
    let reward = chain.reward(chain.height().get() + 1 - chain.params.coinbase_maturity);
    let third = chain.pay(std::slice::from_ref(&reward), vec![reward.output]);
    let fees = Amount::from_notches(5);
    let block = chain.block_with(vec![first, second, third], |transactions| {
        let subsidy = subsidy(&chain.params, chain.height().next());
        transactions[0].outputs[0].value = subsidy.checked_add(fees).unwrap_or(subsidy);
    });
    let mut peer = exam.call()?;
    let what =
        "a block with a payment, one that spends its coin, one that spends a coinbase's coin, and all fees claimed";
    exam.teach(&mut peer, &chain.with(block), what)
}

fn policies(exam: &mut Exam) -> Answered {
    let chain = exam.base(HEIGHT)?;
    let height = chain.height().saturating_add(3);
    let some = |required: u8, of: Vec<SpendingPolicy>| SpendingPolicy::Threshold { required, of };
    let hidden_fifteen = |last: SpendingPolicy| (0..15).map(|index| hidden(&index.to_string())).chain([last]).collect();
    let policies = [
        signed(),
        secret(),
        some(2, vec![signed(), hidden("a key that is not here"), signed()]),
        some(2, vec![signed(), SpendingPolicy::After(height)]),
        some(2, vec![signed(), SpendingPolicy::Older(2)]),
        nested(4),
        // 1 + 15 + 1 + 15: all 32 nodes, in 3 levels, with the most children.
        some(1, hidden_fifteen(some(1, (0..14).map(|index| hidden(&index.to_string())).chain([signed()]).collect()))),
    ];
    let part = Amount::from_notches(COIN.to_notches() / 10);
    let funding = chain.pay(&[exam.coin()], policies.iter().map(|policy| output(part, policy)).collect());
    let coins: Vec<Coin> =
        policies.into_iter().enumerate().map(|(index, policy)| coin_of(&funding, index, policy)).collect();
    let mut peer = exam.call()?;
    let funded = chain.with(chain.block(vec![funding])).grown(1);
    exam.teach(&mut peer, &funded, "a payment to coins with seven policies")?;
    for coin in coins {
        let policy = format!("{:?}", coin.policy);
        let payment = exam.chain.pay(&[coin], vec![output(less(part, 1), &signed())]);
        let longer = exam.chain.with(exam.chain.block(vec![payment]));
        exam.teach(&mut peer, &longer, &format!("a payment that satisfies the policy {policy}"))?;
    }
    Ok(())
}
