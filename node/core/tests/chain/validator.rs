//! The fast chain and the reference validator reach the same verdicts and the same coins.

use std::sync::Arc;

use proptest::prelude::{ProptestConfig, any};
use proptest::{collection, prop_compose, proptest, sample};
use tally_consensus::RuleId;
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::testing::{self, TestChain, now, outputs_of, pay_on, sealed, split};
use tally_node_core::validator::Validator;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash};
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::spending::{Preimage, SpendingPolicy};
use tally_primitives::units::{Amount, Height};
use tally_testing::rounds;

const BIT: u8 = 5;

/// How the next block is made.
#[derive(Clone, Debug)]
struct Plan {
    /// From 15 on, the block's signatures are verified as a batch.
    payments: u64,
    seconds: u32,
    signals: bool,
    commits: bool,
    breaks: Vec<RuleId>,
}

struct Both {
    fast: TestChain,
    reference: Validator,
    offered: u64,
}

impl Both {
    /// A network whose difficulty changes, with a soft fork that can be active from block 6.
    fn new() -> Both {
        let name = RuleChange::FilterCommitments;
        let fork = Deployment { name, bit: BIT, start: Height::GENESIS, end: Height::new(9), threshold: 2, window: 3 };
        let params = Arc::new(Params {
            deployments: vec![fork],
            spacing_seconds: 10,
            half_life_seconds: Some(60),
            halving_interval: 4,
            ..Params::clone(&testing::params())
        });
        let reference = Validator::new(&params);
        Both { fast: TestChain::open_with(params, MemoryStore::new()).unwrap(), reference, offered: 0 }
    }

    /// A valid block that splits the largest coin, and spends the parts.
    fn valid_block(&self, plan: &Plan) -> Block {
        let chain = &self.fast.chain;
        let (outpoint, coin) = self.reference.coins().iter().max_by_key(|(_, coin)| coin.output.value).unwrap();
        let source = split(chain.params(), &(*outpoint, coin.output), plan.payments, 300);

        let mut builder = self.fast.next().extra(self.offered).time(chain.tip().time + plan.seconds);
        builder = builder.with(source.clone());
        for part in outputs_of(&source) {
            builder = builder.with(pay_on(chain.params(), &part, 10));
        }
        if plan.signals {
            builder = builder.signal(BIT);
        }
        let tip = chain.index().find(&chain.tip().hash).unwrap();
        if let Some(commitment) = chain.filter_commitment_above(tip).unwrap().filter(|_| plan.commits) {
            builder = builder.commit(commitment);
        }

        let mut block = builder.build();
        block.header.bits = chain.next_bits();
        let fees = Amount::from_notches(300 + 10 * plan.payments);
        let reward = &mut block.transactions[0].outputs[0].value;
        *reward = reward.checked_add(fees).unwrap();
        block
    }

    /// Offers a block to both, and returns the rule by which both refuse it.
    fn offer(&mut self, plan: &Plan) -> Option<RuleId> {
        let mut block = self.valid_block(plan);
        for rule in &plan.breaks {
            self.break_before_mining(&mut block, *rule);
        }
        let mut block = sealed(block);
        for rule in &plan.breaks {
            break_after_mining(&mut block, *rule);
        }
        self.offered += 1;

        let expected = self.reference.connect_block(&block, now()).err().map(|error| error.rule_id());
        assert_eq!(self.fast.offer(&block).err().map(|error| error.rule_id().unwrap()), expected);
        assert_eq!(self.fast.chain.tip().hash, self.reference.tip().hash());
        assert!(self.fast.store.coins() == *self.reference.coins(), "the coins differ");
        assert_eq!(self.fast.chain.verifier().take_disagreement(), None);
        expected
    }

    fn break_before_mining(&self, block: &mut Block, rule: RuleId) {
        let tip = self.fast.chain.tip();
        let [coinbase, source, .., payment] = &mut block.transactions[..] else { panic!("a block has a payment") };
        let input = &mut payment.inputs[0];
        let wrong_commitment = FilterCommitment::after(None, &FilterHash::from_bytes([1; 32]));

        match rule {
            RuleId::Hdr03 => block.header.bits = CompactTarget::from_bits(0x207f_fffe),
            RuleId::Hdr04 => block.header.prev_block = BlockHash::from_bytes([9; 32]),
            RuleId::Hdr05 => block.header.time = tip.median_time_past,
            RuleId::Hdr06 => block.header.time = now().as_seconds() + 7_201,
            RuleId::Hdr07 => block.header.version = 0,
            RuleId::Blk01 => coinbase.inputs.push(input.clone()),
            RuleId::Blk04 => payment.memo = vec![0; MAX_BLOCK_SIZE],
            RuleId::Blk05 => coinbase.memo[0] += 1,
            RuleId::Blk06 => coinbase.outputs.push(coinbase.outputs[0]),
            RuleId::Blk07 => coinbase.outputs.push(wrong_commitment.output()),
            RuleId::Tx01 => source.outputs.clear(),
            RuleId::Tx02 => payment.outputs[0].value = Amount::ZERO,
            RuleId::Tx03 => payment.inputs.extend_from_within(..),
            RuleId::Tx04 => payment.memo = vec![0; 81],
            RuleId::In01 => input.outpoint = source.inputs[0].outpoint,
            RuleId::In02 => input.outpoint = outputs_of(coinbase)[0].0,
            RuleId::In03 => payment.outputs[0].value = Amount::MAX_SUPPLY,
            RuleId::In04 => input.witness.policy = SpendingPolicy::Older(0),
            RuleId::In05 => input.witness.policy = SpendingPolicy::Threshold { required: 0, of: Vec::new() },
            RuleId::In06 => source.inputs[0].witness.signatures.clone_from(&input.witness.signatures),
            RuleId::In07 => input.witness.preimages.push(Preimage::from_bytes([1; 32])),
            RuleId::Hdr01 | RuleId::Hdr02 | RuleId::Blk02 | RuleId::Blk03 => {}
        }
    }
}

fn break_after_mining(block: &mut Block, rule: RuleId) {
    match rule {
        RuleId::Hdr01 => block.header.bits = CompactTarget::from_bits(0x1000_ffff),
        RuleId::Hdr02 => block.header.bits = CompactTarget::from_bits(0x2100_ffff),
        RuleId::Blk02 => block.transactions.swap(1, 2),
        RuleId::Blk03 => block.transactions.extend_from_within(block.transactions.len() - 1..),
        _ => {}
    }
}

#[test]
fn both_refuse_by_each_rule() {
    let mut both = Both::new();
    let valid = Plan { payments: 1, seconds: 3, signals: true, commits: true, breaks: Vec::new() };
    for _ in 1..6 {
        assert_eq!(both.offer(&Plan { breaks: vec![RuleId::Blk07], ..valid.clone() }), None, "not active yet");
    }

    for rule in RuleId::ALL {
        assert_eq!(both.offer(&Plan { breaks: vec![*rule], ..valid.clone() }), Some(*rule));
    }
    assert_eq!(both.offer(&valid), None);
}

prop_compose! {
    fn plans()(
        payments in sample::select(vec![1, 1, 2, 3, 17]),
        seconds in 1u32..15,
        signals in proptest::bool::weighted(0.7),
        commits in any::<bool>(),
        breaks in sample::subsequence(RuleId::ALL, 1..=2),
    ) -> Plan {
        Plan { payments, seconds, signals, commits, breaks }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rounds(40)))]

    #[test]
    fn verdicts_and_coins_are_the_same(plans in collection::vec(plans(), 14)) {
        let mut both = Both::new();
        for plan in plans {
            if both.offer(&plan).is_some() {
                assert_eq!(both.offer(&Plan { breaks: Vec::new(), ..plan }), None);
            }
        }
    }
}
