//! Runs a rush hour on the real nodes: it caps their blocks, sends the payments of the [`Crowd`], and shows the queue.
//!
//! Nothing of it is stored. The crowd learns its coins from a node after each block, so it follows reorgs and restarts,
//! and a network that starts again has neither a crowd nor a cap.
//!
//! A low fee can still get through. A node that restarts may mine one large block before it has the cap. Nodes that are
//! cut off from the crowd run out of its payments, as in a partition or on an attacker's private branch.
//!
//! The page and the terminal of `up` do not list the crowd's payments. Like the wallet, `tally show` and the explorer,
//! the page draws the queue of `getmempoolqueue`, so that all views agree.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use serde_json::json;
use tally_net::files::{Error, Kind, MINER};
use tally_net::network::rules;
use tally_net::testnet::{MiningJob, PayOptions, Testnet};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_process::threads;
use tally_rpc::address::AddressUtxo;
use tally_rpc::client::{Client, ClientError};
use tally_testnet_core::answer::Answer;
use tally_testnet_core::crowd::{BLOCK_CAP, BUDGET_TALLY, Crowd, CrowdCoin};
use tally_testnet_core::refusal::Refusal;
use tally_ui::model::{CrowdView, FeeChoices};
use tally_ui::view_model::{Parties, ViewModel};

use crate::hub::Hub;

/// Between two looks at the nodes' tips. The room knows them, so a look asks no node.
const PAUSE: Duration = Duration::from_millis(150);

/// How long the first payments may take to reach all nodes. A node behind a cut link never gets them.
const RELAY_LIMIT: Duration = Duration::from_secs(3);

/// How often the block with the crowd's coins is mined, if it loses against another one.
const MAX_FUNDING_BLOCKS: u32 = 5;

pub struct RushHour {
    net: Arc<Testnet>,
    hub: Arc<Hub>,
    state: Mutex<State>,
    /// Whether a rush hour has ended by itself, and nobody has reported that yet.
    is_over: Mutex<bool>,
}

#[derive(Default)]
struct State {
    active: Option<ActiveCrowd>,
    /// The names of the nodes that may have the cap. One that hangs at the end loses it when it answers again.
    capped: BTreeSet<String>,
}

struct ActiveCrowd {
    crowd: Crowd,
    address: Address,
    /// The blocks that were mined until `miner` could pay the crowd.
    reward_blocks: u32,
}

/// A node that answers.
struct Node {
    name: String,
    client: Client,
}

/// What the room knows of a node. A change of `pid` or `tip` gives the crowd work.
#[derive(Clone, Copy, PartialEq, Eq)]
struct NodeStamp {
    pid: Option<u32>,
    tip: Option<BlockHash>,
}

impl RushHour {
    pub fn new(net: &Arc<Testnet>, hub: &Arc<Hub>) -> Arc<RushHour> {
        Arc::new(RushHour {
            net: Arc::clone(net),
            hub: Arc::clone(hub),
            state: Mutex::default(),
            is_over: Mutex::default(),
        })
    }

    pub fn is_on(&self) -> bool {
        lock(&self.state).active.is_some()
    }

    /// Returns true once after each rush hour that has reached its last block.
    pub fn take_end(&self) -> bool {
        std::mem::take(&mut lock(&self.is_over))
    }

    /// Returns when the nodes have the first payments, so that the user's next payment meets the queue. A rush hour that
    /// has begun already just continues.
    pub fn begin(self: &Arc<RushHour>) -> Result<Answer, Error> {
        let mut state = lock(&self.state);
        if let Some(active) = &state.active {
            return Ok(self.answer(active, None));
        }

        // Just after the start, the room has not heard of any node.
        let nodes = Some(self.answering_nodes()).filter(|nodes| !nodes.is_empty());
        let nodes = nodes.unwrap_or_else(|| self.running_nodes());
        let first = nodes.first().ok_or_else(|| Error::bad("no node answers"))?;
        let mut active = self.gather(first)?;
        let funding = self.confirm_coins(&active, first)?;

        let follower = Arc::clone(self);
        threads::spawn("crowd", move || follower.follow()).map_err(Error::system("start a thread"))?;

        cap_blocks(&nodes, &mut state.capped);
        let payments = self.pay(&mut active, first).map_err(|error| Error::node(&first.name, error))?;
        self.wait_for_relay(&nodes, &payments);

        let answer = self.answer(&active, Some(funding));
        state.active = Some(active);
        self.show(&state);
        Ok(answer)
    }

    /// The crowd's last payments stay in the mempool, and the next block confirms them all.
    pub fn end(&self) -> Answer {
        self.finish(&mut lock(&self.state));
        Answer::Done {}
    }

    /// Caps this node before it mines a block on demand. It may have restarted so lately that it has no cap.
    pub fn cap(&self, name: &str) {
        let mut state = lock(&self.state);
        if state.active.is_some() {
            let nodes = Vec::from_iter(self.running_nodes().into_iter().filter(|node| node.name == name));
            cap_blocks(&nodes, &mut state.capped);
        }
    }

    /// Pays for a block that this node has just mined on demand, before it mines the next one.
    pub fn pay_after_block_of(&self, name: &str) {
        self.advance(&mut lock(&self.state), Some(name));
    }

    fn answer(&self, active: &ActiveCrowd, funding: Option<Txid>) -> Answer {
        let last_height = active.crowd.last_height();
        let reward_blocks = funding.map(|_| active.reward_blocks);
        Answer::Crowd {
            block_cap: BLOCK_CAP,
            last_height,
            funding,
            reward_blocks,
            obstacles: self.net.status().obstacles(),
        }
    }

    /// Makes a crowd, which `miner` pays. If that wallet has too little, the node mines until a reward is mature.
    fn gather(&self, node: &Node) -> Result<ActiveCrowd, Error> {
        let params = rules::load(&self.net.layout)?;
        let tip = node.client.block_count().map_err(|error| Error::node(&node.name, error))?;

        // The first reward of a young chain matures sooner than a new one. But somebody may have spent all rewards.
        let for_new_reward = params.coinbase_maturity.saturating_add(1);
        let for_first_reward = for_new_reward.saturating_sub(tip.get());
        let mut mined = 0;

        for blocks in [for_first_reward, for_new_reward] {
            self.mine(node, blocks)?;
            mined += blocks;

            let active = new_crowd(node, &params)?;
            let options = PayOptions { node: Some(&node.name), ..PayOptions::default() };
            match self.net.person(MINER)?.send(&active.address.to_string(), &BUDGET_TALLY.to_string(), options) {
                Ok(_) => return Ok(ActiveCrowd { reward_blocks: mined, ..active }),
                Err(error) if error.kind() == Kind::NotEnoughFunds => {}
                Err(error) => return Err(error),
            }
        }

        let refusal = Refusal::new("refusal.crowd-money", json!({ "amount": BUDGET_TALLY }));
        Err(refusal.with_hint("hint.pay-miner").with_kind(Kind::NotEnoughFunds).into())
    }

    fn mine(&self, node: &Node, blocks: u32) -> Result<(), Error> {
        let mut job = MiningJob::new(&self.net, &node.name, blocks)?;
        while !job.is_done()
            && let Answer::Mined { hash, blocks, .. } = job.run(&self.net, blocks)?.answer
        {
            self.hub.with(|model, _| model.ordered(hash, blocks));
        }
        Ok(())
    }

    /// The crowd splits the payment of `miner` into its coins, and a block confirms both. Returns that payment.
    fn confirm_coins(&self, active: &ActiveCrowd, node: &Node) -> Result<Txid, Error> {
        let failed = |error| Error::node(&node.name, error);
        let coins = || node.client.address_utxos(std::slice::from_ref(&active.address)).map_err(failed);
        let budget = coins()?.utxos.first().map(crowd_coin);
        let budget = budget.ok_or_else(|| Error::bad(format!("{} lacks the payment to the crowd", node.name)))?;

        let parties =
            Parties { from: Some(MINER.to_owned()), to: Some("crowd".to_owned()), more: 0, amount: Some(budget.value) };
        self.hub.with(|model, _| {
            model.payments.paid(budget.outpoint.txid, parties);
            model.forget_crowd_payments();
        });
        self.send(&[active.crowd.split(budget)], node).map_err(failed)?;

        for _ in 0..MAX_FUNDING_BLOCKS {
            self.mine(node, 1)?;
            if coins()?.utxos.iter().all(|coin| coin.height.is_some() && coin.spent_by.is_none()) {
                return Ok(budget.outpoint.txid);
            }
        }
        Err(Error::bad(format!("the blocks of {} do not confirm the crowd's coins", node.name)))
    }

    /// Works until the rush hour is over and no node has the cap.
    fn follow(&self) {
        let mut known = Vec::new();
        while !self.hub.is_closing() {
            thread::sleep(PAUSE);
            let mut state = lock(&self.state);

            if state.active.is_none() {
                self.finish(&mut state);
                if state.capped.is_empty() {
                    return;
                }
                continue;
            }

            let stamps = self.hub.with(|model, _| stamps(model));
            let has_changed = stamps != known;
            known = stamps;

            if has_changed {
                self.advance(&mut state, None);
            }
            if has_changed || self.hub.is_watched() {
                self.show(&state);
            }
        }
    }

    /// Pays for new blocks, through the node of this name or else through one with the highest block.
    fn advance(&self, state: &mut State, through: Option<&str>) {
        let Some(active) = &mut state.active else { return };

        // Each time, because a node that has restarted has forgotten its cap.
        let nodes = self.answering_nodes();
        cap_blocks(&nodes, &mut state.capped);

        let heights = nodes.iter().filter_map(|node| Some((node, node.client.block_count().ok()?)));
        let chosen = heights.min_by_key(|(node, height)| (Some(node.name.as_str()) != through, Reverse(*height)));
        let Some((node, height)) = chosen else { return };

        if height >= active.crowd.last_height() {
            self.finish(state);
            *lock(&self.is_over) = true;
        } else {
            // If the node fails now, the crowd makes up for it after the next block.
            let _ = self.pay(active, node);
        }
    }

    /// Returns the ids of the new payments.
    fn pay(&self, active: &mut ActiveCrowd, node: &Node) -> Result<Vec<Txid>, ClientError> {
        let coins = node.client.address_utxos(std::slice::from_ref(&active.address))?;
        let waiting = coins.utxos.iter().filter(|coin| coin.spent_by.is_some()).count();
        let free = coins.utxos.iter().filter(|coin| coin.height.is_some() && coin.spent_by.is_none());

        let payments = active.crowd.pay(coins.height, free.map(crowd_coin).collect(), waiting);
        self.send(&payments, node)?;
        Ok(payments.iter().map(Transaction::txid).collect())
    }

    fn send(&self, transactions: &[Transaction], node: &Node) -> Result<(), ClientError> {
        // The room must know the ids before the node reports them.
        self.hub.with(|model, _| model.hide_crowd_payments(transactions.iter().map(Transaction::txid)));

        for transaction in transactions {
            node.client.send_raw_transaction(&hex::encode(encode::encode(transaction)))?;
        }
        Ok(())
    }

    /// Each person's wallet asks its own node for a fee estimate, so all nodes need the queue.
    fn wait_for_relay(&self, nodes: &[Node], payments: &[Txid]) {
        let has_all = |node: &Node| payments.iter().all(|txid| node.client.transaction(txid).is_ok());
        self.net.wait(RELAY_LIMIT, || nodes.iter().all(has_all).then_some(()));
    }

    fn finish(&self, state: &mut State) {
        state.active = None;

        let running = self.running_nodes();
        state.capped.retain(|name| running.iter().any(|node| node.name == *name));
        for node in self.answering_nodes() {
            if state.capped.contains(&node.name) && !is_unanswered(&node.client.set_block_cap(None)) {
                state.capped.remove(&node.name);
            }
        }
        self.show(state);
    }

    /// Shows the queue of the first node that answers. If none does, the page keeps the last one.
    fn show(&self, state: &State) {
        let Some(active) = &state.active else { return self.hub.with(|model, _| model.set_crowd(None)) };

        if let Some(view) = self.answering_nodes().iter().find_map(|node| read_view(&active.crowd, node).ok()) {
            self.hub.with(|model, _| model.set_crowd(Some(view)));
        }
    }

    fn running_nodes(&self) -> Vec<Node> {
        self.hub.clients().into_iter().map(|(name, client)| Node { name, client }).collect()
    }

    fn answering_nodes(&self) -> Vec<Node> {
        self.hub.answering_clients().into_iter().map(|(name, client)| Node { name, client }).collect()
    }
}

fn new_crowd(node: &Node, params: &Params) -> Result<ActiveCrowd, Error> {
    let seed = getrandom::u64().map_err(Error::system("get random numbers"))?;
    let tip: Height = node.client.block_count().map_err(|error| Error::node(&node.name, error))?;

    // The next block confirms the crowd's coins.
    let crowd = Crowd::new(seed, params.genesis_hash(), tip.next());
    let address = Address::new(params.address_prefix.clone(), crowd.lock());
    Ok(ActiveCrowd { crowd, address, reward_blocks: 0 })
}

fn read_view(crowd: &Crowd, node: &Node) -> Result<CrowdView, ClientError> {
    let queue = node.client.mempool_queue()?;

    let minimum = node.client.mempool_info()?.mempoolminfee;
    let within = |blocks| node.client.estimate_fee(blocks).map(|found| found.feerate.unwrap_or(minimum).max(minimum));
    let fee_rates = FeeChoices { next_block: within(1)?, six_blocks: within(6)?, minimum };

    Ok(CrowdView { last_height: crowd.last_height(), queue, fee_rates })
}

/// A node that does not answer keeps building large blocks.
fn cap_blocks(nodes: &[Node], capped: &mut BTreeSet<String>) {
    for node in nodes {
        capped.insert(node.name.clone());
        let _ = node.client.set_block_cap(Some(BLOCK_CAP.into()));
    }
}

fn is_unanswered<T>(answer: &Result<T, ClientError>) -> bool {
    answer.as_ref().is_err_and(|error| !matches!(error, ClientError::Rpc(_)))
}

fn crowd_coin(coin: &AddressUtxo) -> CrowdCoin {
    CrowdCoin { outpoint: OutPoint { txid: coin.txid, index: coin.index }, value: coin.value }
}

/// The nodes that answer.
fn stamps(model: &ViewModel) -> Vec<NodeStamp> {
    let nodes = (0..).map_while(|index| model.node(index));
    nodes.filter(|node| node.answers).map(|node| NodeStamp { pid: node.pid, tip: node.tip }).collect()
}
