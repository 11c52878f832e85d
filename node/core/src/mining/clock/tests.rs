use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::LockHash;
use tally_primitives::params::{LOCAL_TESTNET_MESSAGE, Params};
use tally_primitives::units::Timestamp;

use crate::chain::store::memory::MemoryStore;
use crate::node::{Node, NodeConfig};

const NIGHT: u32 = 12 * 3600;

struct Miner {
    node: Node,
    date: u32,
    blocks: Vec<Block>,
}

impl Miner {
    fn of(genesis_message: &str) -> Miner {
        let genesis_message = genesis_message.to_owned();
        let params = Params { spacing_seconds: 3, half_life_seconds: Some(120), genesis_message, ..Params::devnet() };
        let date = params.genesis_time;
        let store = Box::new(MemoryStore::default());
        let node = Node::new(NodeConfig::default(), Arc::new(params), store, 1, Timestamp::from_seconds(date));
        Miner { node: node.unwrap(), date, blocks: Vec::new() }
    }

    fn after_a_night(genesis_message: &str) -> Miner {
        let mut miner = Miner::of(genesis_message);
        miner.mine(20, 3);
        miner.date += NIGHT;
        miner
    }

    fn next_block(&self) -> Block {
        self.node.template(Timestamp::from_seconds(self.date)).block(LockHash::from_bytes([1; 32]), b"")
    }

    fn submit(&mut self, mut block: Block) {
        block.header.mine().expect("the target is easy");
        self.node.submit_block(Timestamp::from_seconds(self.date), Arc::new(block.clone())).unwrap();
        self.blocks.push(block);
    }

    fn mine(&mut self, blocks: u32, seconds_apart: u32) {
        for _ in 0..blocks {
            self.date += seconds_apart;
            self.submit(self.next_block());
        }
    }

    fn mine_by_wall_clock(&mut self) {
        self.date += 3;
        let mut block = self.next_block();
        block.header.time = self.date;
        self.submit(block);
    }

    /// To one decimal place.
    fn difficulty(&self) -> String {
        let chain = self.node.chain();
        let size = |target: tally_primitives::pow::Target| (target.to_u256() >> 200).as_u64() as f64;
        format!("{:.1}", size(chain.params().target_limit()) / size(chain.next_bits().to_target().unwrap()))
    }
}

#[test]
fn without_a_pause_blocks_have_the_date() {
    let mut miner = Miner::of(LOCAL_TESTNET_MESSAGE);
    miner.mine(20, 3);
    miner.mine(120, 1);
    assert_eq!(miner.node.chain().tip().time, miner.date);
    assert_eq!(miner.difficulty(), "4.0", "240 s early are two half-lives");
}

#[test]
fn the_difficulty_rises_after_a_night() {
    let mut miner = Miner::after_a_night(LOCAL_TESTNET_MESSAGE);
    miner.mine(1, 3);
    assert_eq!(miner.node.clock_behind_seconds(), NIGHT - 15);

    miner.mine(120, 1);
    assert_eq!(miner.difficulty(), "3.7", "240 s less 15 s");
}

#[test]
fn other_networks_keep_the_wall_clock() {
    let mut miner = Miner::after_a_night("a public network");
    miner.mine(120, 1);
    assert_eq!(miner.node.chain().tip().time, miner.date);
    assert_eq!(miner.difficulty(), "1.0");
}

#[test]
fn a_block_dated_by_the_wall_clock_is_not_followed() {
    let mut miner = Miner::after_a_night(LOCAL_TESTNET_MESSAGE);
    miner.mine(1, 3);
    miner.mine_by_wall_clock();
    miner.mine(120, 1);
    assert_eq!(miner.difficulty(), "3.7");
}

#[test]
fn a_new_node_learns_the_clock_from_the_chain() {
    let mut old = Miner::after_a_night(LOCAL_TESTNET_MESSAGE);
    old.mine(60, 1);

    let mut new = Miner { date: old.date, ..Miner::of(LOCAL_TESTNET_MESSAGE) };
    old.blocks.iter().for_each(|block| new.submit(block.clone()));
    assert_eq!(new.node.clock_behind_seconds(), old.node.clock_behind_seconds());
}

#[test]
fn the_clock_runs_on_a_chain_with_a_pause() {
    let mut miner = Miner::after_a_night(LOCAL_TESTNET_MESSAGE);
    (0..11).for_each(|_| miner.mine_by_wall_clock());
    miner.mine(30, 3);
    assert_eq!(miner.node.chain().tip().time, miner.date);
}

#[test]
fn the_mempool_counts_a_pause_from_the_next_block() {
    let mut miner = Miner::after_a_night(LOCAL_TESTNET_MESSAGE);
    let lag = |miner: &Miner| miner.date - miner.node.chain().median_date().as_seconds();
    assert_eq!(lag(&miner), NIGHT + 15);

    // The median of eleven blocks is five blocks old, as on every network.
    miner.mine(11, 3);
    assert_eq!(lag(&miner), 15);
}
