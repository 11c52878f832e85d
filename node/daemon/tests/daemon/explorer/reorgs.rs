//! After random splits, double spends and heals, every view of a node says what the test derives from the blocks.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::Index;
use serde_json::json;
use tally_node_core::testing::{self, BlockBuilder, allocations, key, lock_of, outputs_of, params, rich_key};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_testing::node::{Place, TestNode};
use tally_testing::programs::path_of;
use tally_testing::{isolated, rounds};

use super::{FEE, data, html, pay, start, submit, words};

#[derive(Clone, Debug)]
enum Step {
    /// A miner begins a new branch on any block. It takes those of the payments that are valid there.
    Split { parent: Index, payments: Vec<Index> },
    /// A miner continues a branch, which may then tie or win.
    Extend { end: Index, payments: Vec<Index> },
    /// A wallet offers a payment to the mempool.
    Send(Index),
}

fn step() -> impl Strategy<Value = Step> {
    let choice = || (any::<Index>(), prop::collection::vec(any::<Index>(), 0..5));
    prop_oneof![
        2 => choice().prop_map(|(parent, payments)| Step::Split { parent, payments }),
        4 => choice().prop_map(|(end, payments)| Step::Extend { end, payments }),
        1 => any::<Index>().prop_map(Step::Send),
    ]
}

/// Three coins with two rival payments each, a child of one rival, and a payment that competes for two of the coins.
fn all_payments() -> Vec<Transaction> {
    let mut payments = Vec::new();
    for coin in 0..3 {
        let parent = pay(coin, lock_of(&key(5)), b"");
        let value = parent.outputs[0].value.checked_sub(Amount::from_notches(FEE)).unwrap();
        let child =
            testing::spend(&params(), &key(5), &outputs_of(&parent), vec![Output { value, lock: lock_of(&key(8)) }]);
        payments.extend([parent, child, pay(coin, lock_of(&key(6)), b"")]);
    }

    let output = Output { value: testing::coin_value(), lock: lock_of(&key(7)) };
    payments.push(testing::spend(&params(), &rich_key(), &allocations(&params())[..2], vec![output]));
    payments
}

fn are_rivals(one: &Transaction, other: &Transaction) -> bool {
    one != other && one.inputs.iter().any(|input| other.inputs.iter().any(|same| same.outpoint == input.outpoint))
}

fn is_parent(parent: &Transaction, child: &Transaction) -> bool {
    child.inputs.iter().any(|input| input.outpoint.txid == parent.txid())
}

/// A node, and all blocks that it was given. Every block has the same work.
struct World {
    place: Place,
    node: TestNode,
    payments: Vec<Transaction>,
    blocks: Vec<Block>,
}

impl World {
    fn new() -> World {
        let place = Place::new(&params());
        let node = start(&place);
        World { place, node, payments: all_payments(), blocks: vec![params().genesis()] }
    }

    /// The blocks from this one down to genesis.
    fn chain(&self, end: BlockHash) -> Vec<&Block> {
        let find = |hash: BlockHash| self.blocks.iter().find(|block| block.hash() == hash);
        std::iter::successors(find(end), |block| find(block.header.prev_block)).collect()
    }

    fn transactions_up_to(&self, end: BlockHash) -> Vec<Transaction> {
        self.chain(end).iter().flat_map(|block| block.transactions.clone()).collect()
    }

    fn ends(&self) -> Vec<BlockHash> {
        let hashes = self.blocks.iter().map(Block::hash);
        hashes.filter(|hash| self.blocks.iter().all(|block| block.header.prev_block != *hash)).collect()
    }

    fn play(&mut self, step: &Step) {
        match step {
            Step::Split { parent, payments } => {
                self.mine(parent.get(&self.blocks).hash(), &self.choose(payments));
            }
            Step::Extend { end, payments } => {
                self.mine(*end.get(&self.ends()), &self.choose(payments));
            }
            Step::Send(payment) => {
                let hex = hex::encode(encode::encode(payment.get(&self.payments)));
                let _may_be_refused = self.node.try_call("sendrawtransaction", &[json!(hex)]);
            }
        }
    }

    fn choose(&self, indexes: &[Index]) -> Vec<Transaction> {
        indexes.iter().map(|index| index.get(&self.payments).clone()).collect()
    }

    fn mine(&mut self, parent: BlockHash, payments: &[Transaction]) -> BlockHash {
        let chain = self.chain(parent);
        let height = Height::new(u32::try_from(chain.len() - 1).unwrap());
        let mut builder = BlockBuilder::on(&params(), &chain[0].header, height).extra(self.blocks.len() as u64);

        let mut confirmed = self.transactions_up_to(parent);
        for payment in payments {
            let has_parent = confirmed.iter().any(|other| is_parent(other, payment));
            if has_parent && !confirmed.iter().any(|other| other == payment || are_rivals(other, payment)) {
                confirmed.push(payment.clone());
                builder = builder.with(payment.clone());
            }
        }

        let block = builder.build();
        let hash = block.hash();
        submit(&self.node, &block);
        self.blocks.push(block);
        hash
    }

    /// The word that every view must have for a payment of some block.
    fn expected_state(&self, payment: &Transaction) -> &'static str {
        let tip = self.node.tip();
        let confirmed = self.transactions_up_to(tip);
        let mempool: Vec<Txid> = serde_json::from_value(self.node.call("getrawmempool", &[])).unwrap();
        let waiting = Vec::from_iter(self.payments.iter().filter(|other| mempool.contains(&other.txid())));

        let mut ties = self.ends().into_iter().filter(|end| self.chain(*end).len() == self.chain(tip).len());
        let can_win = ties.any(|end| self.transactions_up_to(end).contains(payment));
        let is_double_spent = confirmed.iter().any(|other| are_rivals(other, payment));
        let parent = self.payments.iter().find(|parent| is_parent(parent, payment));

        if confirmed.contains(payment) {
            "confirmed"
        } else if waiting.contains(&payment) {
            "waiting"
        } else if (is_double_spent && !can_win) || parent.is_some_and(|parent| self.expected_state(parent) == "lost") {
            "lost"
        } else if is_double_spent || waiting.iter().any(|other| are_rivals(other, payment)) {
            "in conflict"
        } else {
            "unconfirmed"
        }
    }

    fn show(&self, what: &str) -> String {
        let mut show = isolated::command(path_of("tally"));
        show.args(["show", what, "--rpc", &self.node.file.rpc.to_string()]);
        show.arg("--network").arg(&self.place.network).arg("--cookie").arg(self.node.data_dir.join(".cookie"));

        let output = show.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Compares the views of each payment outside the active chain. Returns the states that they have.
    fn check_views(&self) -> BTreeSet<&'static str> {
        let active = self.chain(self.node.tip());
        let forks = html(&self.node, "/forks");
        let shown_forks = self.show("forks");

        let mut states = BTreeSet::new();
        for block in self.blocks.iter().filter(|block| !active.contains(block)) {
            let block_page = html(&self.node, &format!("/block/{}", block.hash()));

            for payment in &block.transactions[1..] {
                let txid = payment.txid();
                let state = self.expected_state(payment);
                states.insert(state);

                assert_listed(&forks, txid, state);
                assert_listed(&block_page, txid, state);
                self.check_transaction(txid, block.hash(), state);

                let line = shown_forks.lines().find(|line| line.contains(&txid.to_string()[..8])).unwrap();
                assert!(line.contains(&format!(" is {state}:")), "{state}: {line}");
            }
        }
        states
    }

    fn check_transaction(&self, txid: Txid, block: BlockHash, state: &str) {
        let is_lost = state == "lost";

        let fate = self.node.client.transaction_fate(&txid, None).unwrap();
        assert_eq!(fate.status.state(), state);
        assert!(is_lost || fate.lost_to.is_none(), "{fate:?}");

        let page = html(&self.node, &format!("/tx/{txid}?block={block}"));
        assert!(words(&page).contains(&format!("This transaction is {state} :")), "{state}: {page}");
        for page in [page, html(&self.node, &format!("/tx/{txid}"))] {
            assert_eq!(page.contains("nobody can spend"), is_lost, "{state}: {page}");
            assert_eq!(page.contains("coin lost"), is_lost, "{state}: {page}");
        }

        let home = data(&self.node, "/");
        if let Some(row) = home["payments"].as_array().unwrap().iter().find(|row| row["txid"] == json!(txid)) {
            assert_eq!(row["status"], state);
        }

        let shown = self.show(&txid.to_string());
        assert_eq!(shown.contains("lost"), is_lost, "{state}: {shown}");
        assert!(fate.status.is_present() || shown.contains(&format!("It is {state}:")), "{state}: {shown}");

        // A winner claims a victory only over a payment that is lost.
        if let Some(rival) = fate.status.rival()
            && let Some(loser) = self.node.client.transaction_fate(&rival.txid, None).unwrap().won_against
        {
            assert!(loser.txid != txid || is_lost, "{state}: {loser:?}");
        }
    }
}

fn assert_listed(page: &str, txid: Txid, state: &str) {
    let paragraphs = page.split("<p class=\"payment\"").skip(1).filter_map(|rest| Some(rest.split_once("</p>")?.0));
    let is_about_it = |paragraph: &&str| paragraph.split("</a>").next().unwrap().contains(&txid.to_string());

    let said = Vec::from_iter(paragraphs.filter(is_about_it).map(words));
    assert!(!said.is_empty(), "{txid} is not on {page}");
    assert!(said.iter().all(|said| said.contains(&format!("is {state} :"))), "{state}: {said:?}");
}

#[test]
#[ignore = "long"]
fn views_agree_through_a_tie_and_a_reorg() {
    let mut world = World::new();
    let [paid, child, double_spend] = [0, 1, 2].map(|index| world.payments[index].clone());
    let [confirmed, waiting] = [3, 6].map(|index| world.payments[index].clone());
    let genesis = params().genesis().hash();

    world.mine(genesis, &[paid, child, confirmed.clone(), waiting]);
    let tying = world.mine(genesis, &[double_spend, confirmed]);
    assert_eq!(world.check_views(), BTreeSet::from(["confirmed", "in conflict"]));

    world.mine(tying, &[]);
    assert_eq!(world.check_views(), BTreeSet::from(["confirmed", "lost", "waiting"]));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: rounds(16), max_shrink_iters: 50, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "long"]
    fn views_agree_after_random_reorgs(steps in prop::collection::vec(step(), 6..11)) {
        let mut world = World::new();
        for step in &steps {
            world.play(step);
            world.check_views();
        }
    }
}
