//! The nodes of both sides: the honest ones as RPC shows them, and the attacker's node, which mines as they do. It has
//! a directory of its own, so the next attack finds whatever a killed one left behind.

use std::cmp::Reverse;
use std::fs;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_process::files::FileLock;
use tally_process::system::processor_seconds;
use tally_process::threads;
use tally_rpc::chain::{BlockInfo, ChainTip, HeaderInfo};
use tally_rpc::client::{Client, ClientError};
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, VERIFY_ALREADY_IN_CHAIN};
use tally_testnet_core::attack::{PaymentStatus, PrivateBlock};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::topology;

use crate::files::copy::copy_chain;
use crate::files::{ATTACKER, Error, Kind, Layout, PEOPLE};
use crate::network::{self, NodeState, Programs, Settings, State};
use crate::nodes::{Node, Plan, Start, end_ours, links, patient_client, raw_block, require_ended};
use crate::terminal::Interrupts;
use crate::testnet::progress::Wait;

/// A node with the name that errors give it.
#[derive(Debug)]
pub(super) struct NamedNode {
    pub(super) name: String,
    pub(super) client: Client,
    /// Whether a call that only reads is repeated after a timeout.
    is_needed: bool,
}

impl NamedNode {
    pub(super) fn new(name: &str, client: Client) -> NamedNode {
        NamedNode { name: name.to_owned(), client, is_needed: true }
    }

    /// For a call that changes nothing.
    pub(super) fn read<T>(&self, call: impl Fn(&Client) -> Result<T, ClientError>) -> Result<T, Error> {
        self.ask(|_| self.try_read(call))
    }

    /// The time limit also passes while the laptop sleeps, or after Ctrl-Z. So the call gets a second attempt.
    /// An attack therefore survives a sleep, unless that interrupts a call that changes a node. It ends if the
    /// merchant's or the attacker's node misses both attempts, which take a minute together.
    fn try_read<T>(&self, call: impl Fn(&Client) -> Result<T, ClientError>) -> Result<T, ClientError> {
        match call(&self.client) {
            Err(ClientError::Timeout { .. }) if self.is_needed => call(&self.client),
            answer => answer,
        }
    }

    pub(super) fn ask<T>(&self, call: impl FnOnce(&Client) -> Result<T, ClientError>) -> Result<T, Error> {
        call(&self.client).map_err(|source| Error::node(&self.name, source))
    }

    fn shorten_time_limit(&mut self) {
        self.client.limit_calls(Duration::from_secs(5));
        self.is_needed = false;
    }

    pub(super) fn tip(&self) -> Result<Tip, Error> {
        let info = self.read(Client::blockchain_info)?;
        Ok(Tip { height: info.blocks, hash: info.bestblockhash, work: info.chainwork })
    }

    pub(super) fn is_paused(&self) -> Result<bool, Error> {
        Ok(self.read(Client::mining_info)?.miner.is_none_or(|miner| miner.limit == Some(0.0)))
    }

    /// The block of its chain at a height; `None` above the tip.
    pub(super) fn block_at(&self, height: Height) -> Result<Option<BlockHash>, Error> {
        match self.try_read(|client| client.block_hash(height)) {
            Err(ClientError::Rpc(_)) => Ok(None),
            answer => self.ask(|_| answer.map(Some)),
        }
    }

    /// The confirmations of a transaction; 0 if its chain does not contain it.
    pub(super) fn confirmations(&self, txid: &Txid) -> Result<u32, Error> {
        match self.try_read(|client| client.transaction(txid)) {
            Ok(info) => Ok(info.place.filter(|place| place.in_active_chain).map_or(0, |place| place.confirmations)),
            Err(ClientError::Rpc(error)) if error.code == INVALID_ADDRESS_OR_KEY => Ok(0),
            Err(source) => Err(Error::node(&self.name, source)),
        }
    }

    pub(super) fn status_of(&self, payment: &Txid, conflict: &Txid) -> Result<PaymentStatus, Error> {
        // The mempool comes first, because a block may take the payment from there at any moment.
        match self.try_read(|client| client.mempool_entry(payment)) {
            Ok(_) => return Ok(PaymentStatus::InMempool),
            Err(ClientError::Rpc(_)) => {}
            Err(source) => return Err(Error::node(&self.name, source)),
        }

        Ok(match self.confirmations(payment)? {
            0 if self.confirmations(conflict)? > 0 => PaymentStatus::Replaced,
            0 => PaymentStatus::Unknown,
            confirmations => PaymentStatus::Confirmed(confirmations),
        })
    }
}

/// The number of blocks above the fork that were in the active chain once, on the branch that has the most of them.
pub(super) fn longest_disconnected(tips: &[ChainTip], fork: Height) -> u32 {
    let above_fork = tips.iter().filter_map(|tip| {
        // Of two honest blocks found at the same moment the attacker may have built on the one that lost. Then the
        // branch begins below the fork.
        let begins = tip.height.checked_sub_blocks(tip.branchlen).filter(|begins| *begins <= fork)?;
        Some((begins.get() + tip.connectedlen).saturating_sub(fork.get()))
    });
    above_fork.max().unwrap_or(0)
}

/// The end of a chain.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Tip {
    pub(super) height: Height,
    pub(super) hash: BlockHash,
    pub(super) work: Work,
}

/// All honest nodes that answer, with their addresses for peers.
#[derive(Debug)]
pub(super) struct Honest {
    /// The first one is the merchant's.
    pub(super) nodes: Vec<(NamedNode, SocketAddr)>,
}

impl Honest {
    pub(super) fn find(layout: &Layout, state: &State) -> Result<Honest, Error> {
        let answering = |node: &NodeState| {
            let client = patient_client(layout, node)?;
            client.uptime().ok()?;
            Some((NamedNode::new(&node.name, client), node.addresses?.listen))
        };
        let nodes: Vec<(NamedNode, SocketAddr)> = state.nodes.iter().filter_map(answering).collect();
        if nodes.is_empty() {
            return Err(layout.not_running());
        }
        Ok(Honest { nodes })
    }

    pub(super) fn merchants(&self) -> &NamedNode {
        &self.nodes[0].0
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = SocketAddr> + '_ {
        self.nodes.iter().map(|(_, address)| *address)
    }

    /// The limits of all their miners together, in H/s.
    pub(super) fn hash_rate(&self) -> Result<f64, Error> {
        let mut sum = 0.0;
        for (node, _) in &self.nodes {
            sum += node.read(Client::mining_info)?.miner.and_then(|miner| miner.limit).unwrap_or(0.0);
        }
        Ok(sum)
    }

    /// From here on, a node that hangs soon counts as down. Only the merchant's node keeps its long time limit.
    pub(super) fn shorten_time_limits(&mut self) {
        self.nodes[1..].iter_mut().for_each(|(node, _)| node.shorten_time_limit());
    }

    /// The same for the merchant's node, when the attack ends early. That node may be the cause.
    pub(super) fn shorten_merchants_time_limit(&mut self) {
        self.nodes[0].0.shorten_time_limit();
    }

    /// Whether no node that answers lets its miner work.
    pub(super) fn are_paused(&self) -> Result<bool, Error> {
        Ok(!self.ask_all(NamedNode::is_paused)?.contains(&false))
    }

    pub(super) fn tips(&self) -> Result<Vec<Tip>, Error> {
        self.ask_all(NamedNode::tip)
    }

    /// The cap on the blocks of a rush hour. `None` also if the node does not answer.
    pub(super) fn block_cap(&self) -> Option<u64> {
        self.merchants().read(Client::mempool_queue).ok()?.blockcap
    }

    /// The tip, if all nodes that answer have the same one.
    pub(super) fn common_tip(&self) -> Result<Option<Tip>, Error> {
        self.tips().map(|tips| unanimous(&tips))
    }

    /// By how many blocks the lowest node is behind the highest.
    pub(super) fn spread(&self) -> u32 {
        let heights: Vec<u32> = self.nodes.iter().filter_map(|(node, _)| Some(node.tip().ok()?.height.get())).collect();
        heights.iter().max().zip(heights.iter().min()).map_or(0, |(highest, lowest)| highest - lowest)
    }

    /// Sends a transaction to all nodes at the same moment.
    pub(super) fn send(&self, hex: &str) -> Result<(), Error> {
        let send = |node: &NamedNode| match node.client.send_raw_transaction(hex) {
            // The node had it from a neighbour already, and then found it in a block.
            Err(ClientError::Rpc(error)) if error.code == VERIFY_ALREADY_IN_CHAIN => Ok(()),
            answer => node.ask(|_| answer.map(drop)),
        };
        let mut answers = threads::in_parallel(&self.nodes, |(node, _)| send(node)).into_iter();
        answers.next().transpose()?;
        answers.try_for_each(|answer| unless_gone(answer).map(drop))
    }

    /// Whether the chains of all nodes contain a block; `None` if only some do.
    pub(super) fn have(&self, height: Height, block: &BlockHash) -> Result<Option<bool>, Error> {
        let has = |node: &NamedNode| Ok(node.block_at(height)?.as_ref() == Some(block));
        self.ask_all(has).map(|answers| unanimous(&answers))
    }

    /// The same for a branch; `None` also while its last block is on the way. The attacker's node stops after the
    /// verdict, and nobody else has that block.
    pub(super) fn have_branch(&self, first: &PrivateBlock, last: Option<&PrivateBlock>) -> Result<Option<bool>, Error> {
        match (self.have(first.height, &first.hash)?, last) {
            (Some(true), Some(last)) => Ok(self.have(last.height, &last.hash)?.filter(|have| *have)),
            (have_first, _) => Ok(have_first),
        }
    }

    /// The answers of all nodes that run, the merchant's first.
    fn ask_all<T>(&self, ask: impl Fn(&NamedNode) -> Result<T, Error>) -> Result<Vec<T>, Error> {
        let mut answers = vec![ask(self.merchants())?];
        for node in self.others() {
            answers.extend(unless_gone(ask(node))?);
        }
        Ok(answers)
    }

    fn others(&self) -> impl Iterator<Item = &NamedNode> {
        self.nodes[1..].iter().map(|(node, _)| node)
    }
}

fn unanimous<T: Copy + PartialEq>(answers: &[T]) -> Option<T> {
    answers.first().copied().filter(|first| answers.iter().all(|answer| answer == first))
}

/// A node that does not answer may come back, so that is not an error. Only the merchant's node must be there.
fn unless_gone<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(Error::Node { source, .. }) if source.is_connection_failure() => Ok(None),
        answer => answer.map(Some),
    }
}

/// How long a node that was left behind may take to end.
const STOP_LIMIT: Duration = Duration::from_secs(5);

/// How long an attack waits for the control room, which may still be ending the node of one that was killed.
const CLEARING_LIMIT: Duration = Duration::from_secs(1);

/// A shorter chain is fetched from peers about as quickly as it is copied.
const COPY_FROM: Height = Height::new(1_000);

/// Between two reports on a node that catches up.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// Tells people what takes so long.
type Report<'a> = &'a mut dyn FnMut(LocalizedMessage) -> Result<(), Error>;

const PAUSE: Duration = Duration::from_millis(10);

/// The attacker's directory inside the network's. One attack at a time holds it.
#[derive(Debug)]
pub(super) struct AttackersDir {
    layout: Layout,
    _lock: FileLock,
}

impl AttackersDir {
    pub(super) fn take(net: &Layout) -> Result<AttackersDir, Error> {
        // All of it is removed at the end.
        if net.attackers_dir().is_symlink() {
            return Err(Error::new(Kind::Untrusted, format!("{} is a link", net.attackers_dir().display()))
                .with_hint("remove it"));
        }
        // The check of the network has included it.
        let layout = Layout::create(Some(&net.attackers_dir()))?.trusted(true);
        network::refuse_strangers(&layout)?;
        match layout.lock(CLEARING_LIMIT) {
            Ok(lock) => Ok(AttackersDir { layout, _lock: lock }),
            Err(Error::InUse { pid, .. }) => Err(Error::UnderAttack { dir: net.dir().to_owned(), pid }),
            Err(error) => Err(error),
        }
    }
}

impl Drop for AttackersDir {
    fn drop(&mut self) {
        // If this fails, the next attack removes the rest.
        let _ = fs::remove_dir_all(self.layout.dir());
    }
}

/// The name that the attacker writes into her coinbases.
const MINER_NAME: &str = PEOPLE[0];

/// The attacker's node. Dropping it stops the node, and then removes its directory.
#[derive(Debug)]
pub(super) struct Attacker {
    process: Node,
    pub(super) node: NamedNode,
    hash_rate: f64,
    dir: AttackersDir,
}

impl Attacker {
    /// Starts the node without any peers, and with a paused miner. First removes what a killed attack left behind.
    pub(super) fn start(
        net: &Layout,
        dir: AttackersDir,
        programs: &Programs,
        honest: &Honest,
        interrupts: &Interrupts,
        report: Report<'_>,
    ) -> Result<Attacker, Error> {
        let layout = &dir.layout;
        end_ours(layout, STOP_LIMIT);
        require_ended(layout)?;
        let name = topology::node_name(0);
        let data = layout.node_dir(&name);
        if data.exists() {
            fs::remove_dir_all(&data).map_err(Error::file("remove", &data))?;
        }

        let height = honest.merchants().tip()?.height;
        if height >= COPY_FROM {
            report(LocalizedMessage::new("story.copying", json!({ "height": height })))?;
            if let Err(error) = copy_chain(&net.node_dir(&honest.merchants().name), &data) {
                tracing::warn!("the attacker's node fetches the chain from peers, because copying it failed: {error}");
                fs::remove_dir_all(&data).map_err(Error::file("remove", &data))?;
            }
        }

        fs::copy(net.network_file(), layout.network_file()).map_err(Error::file("copy", net.network_file()))?;
        let settings = Settings::of_existing(net)?;
        let plan = Plan::new(name, &programs.node, settings.alice);
        // No page links to its explorer, which would show the chain of a closed network to everybody.
        let plan =
            Plan { index_engine: settings.index_engine, miner_name: MINER_NAME.to_owned(), closed: true, ..plan };
        let mut process = Node::new(layout, plan);

        // Blocks on demand may be dated ahead of the machine's clock. Without the same date the node would refuse them.
        let pid = process.start(&Start { ahead_seconds: settings.clock_ahead_seconds, ..Start::default() })?;
        let node = wait_until_ready(&mut process, pid, interrupts)?;

        let client = patient_client(layout, &node).ok_or_else(|| layout.not_running())?;
        Ok(Attacker { process, node: NamedNode::new(ATTACKER, client), hash_rate: 0.0, dir })
    }

    /// Fails if the node has ended: there is no race without it.
    pub(super) fn check(&mut self) -> Result<(), Error> {
        require_running(&mut self.process)
    }

    /// Her node has nothing to save.
    pub(super) fn stop(&mut self) {
        self.process.kill_and_wait();
    }

    pub(super) fn link(&self, honest: &Honest) -> Result<(), Error> {
        for address in honest.addresses() {
            self.node.ask(|client| links::add(client, address))?;
        }
        Ok(())
    }

    /// Waits until the node has the honest nodes' tip.
    pub(super) fn follow(&mut self, honest: &Honest, interrupts: &Interrupts, report: Report<'_>) -> Result<(), Error> {
        let mut wait = Wait::start();
        let mut reported_at = Instant::now();
        loop {
            self.check()?;
            let own = self.node.read(Client::blockchain_info)?;
            let others = honest.merchants().tip()?;
            if own.bestblockhash == others.hash {
                return Ok(());
            }

            let lacks = |height: Height| u64::from(others.height.get().saturating_sub(height.get()));
            if wait.has_stalled(Instant::now(), || Reverse(lacks(own.headers) + lacks(own.blocks))) {
                let missing =
                    format!("the attacker's node is at height {}, the others at {}", own.blocks, others.height);
                return Err(self.dir.layout.not_in_sync(wait.elapsed(), missing));
            }

            if reported_at.elapsed() >= REPORT_EVERY {
                reported_at = Instant::now();
                report(LocalizedMessage::new("story.syncing", json!({ "height": own.blocks, "tip": others.height })))?;
            }
            interrupts.pause(wait.pause())?;
        }
    }

    /// Removes all links, and waits until the connections have ended.
    pub(super) fn cut_off(&mut self, honest: &Honest, interrupts: &Interrupts) -> Result<(), Error> {
        for address in honest.addresses() {
            self.node.ask(|client| links::remove(client, address))?;
        }
        while self.node.read(Client::connection_count)? > 0 {
            self.check()?;
            for peer in self.node.read(Client::peer_info)? {
                self.node.ask(|client| links::disconnect(client, &peer.addr))?;
            }
            interrupts.pause(PAUSE)?;
        }
        Ok(())
    }

    /// Copies the blocks that the node has missed since it was cut off, from an honest node over RPC. A link would
    /// reveal the attacker's own payment.
    pub(super) fn catch_up(&self, from: &NamedNode, tip: &Tip) -> Result<(), Error> {
        let mut missing = Vec::new();
        let mut hash = tip.hash;
        while let Err(error) = self.node.try_read(|client| client.block(&hash)) {
            if error.as_rpc().is_none() {
                return self.node.ask(|_| Err(error));
            }
            missing.push(hash);
            let header = from.read(|client| client.block(&hash))?.header;
            let Some(prev) = header.previousblockhash else { break };
            hash = prev;
        }
        for hash in missing.iter().rev() {
            let block = from.read(|client| raw_block(client, hash))?;
            self.node.ask(|client| client.submit_block(&block))?;
        }
        Ok(())
    }

    /// Moves the node to the others' tip. Of two blocks found at the same moment it may follow the one that the others
    /// have left. Both have the same work, so it would not leave that block by itself.
    pub(super) fn move_to(&self, from: &NamedNode, tip: &Tip) -> Result<(), Error> {
        self.catch_up(from, tip)?;
        loop {
            let own = self.node.tip()?;
            if own.hash == tip.hash {
                return Ok(());
            }
            self.node.ask(|client| client.call::<Value>("invalidateblock", vec![json!(own.hash)]))?;
        }
    }

    /// In H/s; 0 pauses her miner.
    pub(super) fn set_hash_rate(&mut self, rate: f64) -> Result<(), Error> {
        if rate != self.hash_rate {
            self.node.ask(|client| client.set_mining_limit(Some(rate)))?;
            self.hash_rate = rate;
        }
        Ok(())
    }

    /// Her own blocks above the fork of the chain that ends at `tip`, the lowest first. It follows the links from block
    /// to block: if it asked by height, a reorganisation could mix two branches. `known` is an earlier answer.
    pub(super) fn blocks_above(
        &self,
        fork: Height,
        tip: &Tip,
        known: &[PrivateBlock],
    ) -> Result<Vec<PrivateBlock>, Error> {
        let mut blocks = Vec::new();
        let mut next = Some(tip.hash).filter(|_| tip.height > fork);
        while let Some(hash) = next {
            if known.last().is_some_and(|block| block.hash == hash) {
                blocks.extend(known.iter().rev());
                break;
            }

            let BlockInfo { header, miner, .. } = self.node.read(|client| client.block(&hash))?;
            let HeaderInfo { height, previousblockhash, .. } = header;
            if miner.is_some_and(|name| name.as_str() == MINER_NAME) {
                blocks.extend(previousblockhash.map(|prev| PrivateBlock { hash, prev, height }));
            }
            next = previousblockhash.filter(|_| height > fork.next());
        }
        blocks.reverse();
        Ok(blocks)
    }
}

fn require_running(process: &mut Node) -> Result<(), Error> {
    let Some(ending) = process.ending() else {
        process.rotate_log();
        return Ok(());
    };
    Err(ending.to_error(ATTACKER))
}

fn wait_until_ready(process: &mut Node, pid: u32, interrupts: &Interrupts) -> Result<NodeState, Error> {
    let mut wait = Wait::start();
    loop {
        require_running(process)?;
        if let addresses @ Some(_) = process.addresses() {
            return Ok(NodeState { name: process.plan.name.clone(), pid: Some(pid), addresses });
        }
        if wait.has_stalled(Instant::now(), || processor_seconds(pid)) {
            let how = format!("did not answer within {} s", wait.elapsed().as_secs());
            return Err(Error::NodeFailed { name: ATTACKER.to_owned(), how, log: String::new() });
        }
        interrupts.pause(wait.pause())?;
    }
}
