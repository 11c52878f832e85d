//! What the page shows, as state without clocks and connections. It learns from the observers of the nodes, and
//! produces snapshots and events. Times are arguments, in milliseconds since the Unix epoch.

mod attacks;
mod coins;
mod crowd;
mod gossip;
pub mod missions;
mod parties;
mod payments;
pub mod phones;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use tally_primitives::hash::BlockHash;
use tally_primitives::params::ChainId;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_rpc::chain::DeploymentInfo;
use tally_rpc::events::Event as NodeEvent;
use tally_testnet_core::attack::{AttackState, Eclipse, SelfishPool};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::Sentence;
use tally_testnet_core::topology::Link;

use crate::model::{
    ClassView, Event, Intervals, LinkState, LinkView, NetworkView, NewRules, NodeView, PulseKind, Share, Snapshot,
    WalletView,
};
use attacks::Attacks;
use crowd::Crowd;
use gossip::Gossip;
use missions::Missions;
use tree::{Tree, TreeBlock};

pub use gossip::Sender;
pub use parties::{Decoded, Parties};
pub use payments::Payments;
pub use tree::Described;

/// After this time without an answer, the page shows that the node does not answer. Busy nodes are silent for shorter
/// times.
const SILENT_MS: u64 = 1_500;

/// Measured hash rates change all the time. They are sent no more often than this.
const HASHRATES_MS: u64 = 1_000;

/// If more events than this wait, the pages get the whole state instead.
const EVENTS_WAITING: usize = 2_000;

/// For blocks whose coinbase names nobody.
const UNKNOWN_MINER: &str = "unknown";

/// While one observer reads a block, the others do not. After this time it is taken to have failed.
const ASKING_MS: u64 = 2_000;

/// Each event about a node repeats them.
const MAX_OTHER_TIPS: usize = 30;

/// How long the pages wait for the chain of a restore. A node may not start again.
const RESTORING_MS: u64 = 5_000;

#[derive(Clone, Debug, Default)]
pub struct Setup {
    pub network: NetworkView,
    /// The names of the nodes, by index.
    pub names: Vec<String>,
    /// The links, with the node that dials each.
    pub links: Vec<Link>,
    pub wallets: Vec<WalletView>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    pub height: Height,
    pub tip: BlockHash,
    pub mempool: u64,
    pub peers: u32,
    /// The peers that it dialled, by the addresses that the model knows.
    pub dialled: Vec<SocketAddr>,
    /// The maximum hash rate of its miner, if it has one: 0 while the miner is paused, the measured rate if there is no
    /// maximum.
    pub limit: Option<f64>,
    pub hashrate: f64,
    /// See [`NodeView::guests`].
    pub guests: Vec<String>,
    /// The changes of the rules that it knows.
    pub deployments: BTreeMap<String, DeploymentInfo>,
}

/// What a node must be asked for after an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    /// This block, if the model [wants](ViewModel::wants) it.
    Block(BlockHash, Height),
    /// A [`Report`].
    State,
    /// All that was missed.
    Everything,
}

#[derive(Clone, Debug, Default)]
pub struct ViewModel {
    setup: Setup,
    /// Nodes of the network. Behind them are the phones of a class.
    own_nodes: usize,
    class: Option<ClassView>,
    nodes: Vec<NodeView>,
    listens: Vec<Option<SocketAddr>>,
    /// Since when each node has not answered.
    silent_since_ms: Vec<Option<u64>>,
    connections: Connections,
    tree: Tree,
    /// The tips of the running nodes, with the number of nodes that have each.
    tips: BTreeMap<BlockHash, usize>,
    gossip: Gossip,
    pub payments: Payments,
    crowd: Crowd,
    attacks: Attacks,
    /// Blocks that an observer reads from a node now, and since when.
    asked: BTreeMap<BlockHash, u64>,
    changes: Changes,
    shares_told_ms: u64,
    /// When the model saw its first block.
    opened_ms: u64,
    restored_ms: Option<u64>,
    /// Of a local testnet.
    pub chain: Option<ChainId>,
    speed: f64,
    /// Since when the miners have had this speed, and for how long they had rested before. Half a minute at half speed
    /// is a rest of 15 seconds.
    speed_since_ms: u64,
    rested_ms: f64,
    condition: Vec<Sentence>,
    new_rules: Option<NewRules>,
    /// The height at which a node reported them last.
    rules_known_at: Option<Height>,
    missions: Missions,
    /// Whether balances may have changed since the wallets were asked.
    money_moved: bool,
    /// Since when the wallets have been asked without catching up.
    asking_wallets_since_ms: Option<u64>,
}

/// What the pages have not heard yet.
#[derive(Clone, Debug, Default)]
struct Changes {
    events: Vec<Event>,
    /// The nodes' new tips, with the depth of the reorganisation. Only the last tip of each node is told.
    tips: BTreeMap<usize, (BlockHash, Height, u32)>,
    nodes: BTreeSet<usize>,
    links: BTreeSet<usize>,
    /// Whether the best chain has changed, or any hash rate.
    chain: bool,
    hashrates: bool,
    wallets: bool,
    /// Whether there are too many events, so that the pages get the whole state instead.
    all: bool,
}

impl Changes {
    fn push(&mut self, event: Event) {
        if self.events.len() >= EVENTS_WAITING {
            self.events.clear();
            self.all = true;
        }
        if !self.all {
            self.events.push(event);
        }
    }
}

impl ViewModel {
    pub fn new(setup: Setup) -> ViewModel {
        let node = |(index, name): (usize, &String)| NodeView { index, name: name.clone(), ..NodeView::default() };
        let mut payments = Payments::default();
        for wallet in &setup.wallets {
            payments.owners.learn(&wallet.address, &wallet.name);
        }
        ViewModel {
            nodes: setup.names.iter().enumerate().map(node).collect(),
            own_nodes: setup.names.len(),
            listens: vec![None; setup.names.len()],
            silent_since_ms: vec![None; setup.names.len()],
            connections: Connections::new(&setup.links, setup.names.len()),
            setup,
            payments,
            speed: 1.0,
            money_moved: true,
            ..ViewModel::default()
        }
    }

    /// Forgets the chain, the payments and the people, because the network has gone back to a saved state. Solved
    /// missions stay solved. The pages get the whole state as soon as it is known.
    pub fn start_again(&mut self, now_ms: u64) {
        let mut fresh = ViewModel::new(Setup { wallets: Vec::new(), ..self.setup.clone() });
        fresh.missions.views = std::mem::take(&mut self.missions.views);
        fresh.opened_ms = now_ms;
        fresh.restored_ms = Some(now_ms);
        fresh.changes.all = true;
        *self = fresh;
    }

    /// Whether the observers still read the chain of a restore. A page would take each of its blocks for a new one.
    fn is_restoring(&self, now_ms: u64) -> bool {
        let is_recent = self.restored_ms.is_some_and(|since| now_ms.saturating_sub(since) < RESTORING_MS);
        let is_read = |node: &NodeView| node.tip.is_some_and(|tip| self.tree.get(&tip).is_some());
        is_recent && self.changes.all && !(self.asked.is_empty() && self.nodes.iter().all(is_read))
    }

    /// Call this when a node starts or ends. The three values are `None` for a node that does not run.
    pub fn process(&mut self, node: usize, pid: Option<u32>, listen: Option<SocketAddr>, web: Option<String>) {
        let Some(view) = self.nodes.get(node) else {
            return;
        };
        let restarted = view.pid != pid;
        self.listens[node] = listen;
        self.change_node(node, |view| {
            (view.running, view.pid, view.web) = (pid.is_some(), pid, web);
            if restarted {
                (view.mempool, view.peers, view.hashrate, view.answers) = (0, 0, 0.0, false);
            }
        });
        if restarted {
            self.silent_since_ms[node] = None;
            self.payments.forget_node(node);
            for index in self.connections.of(node) {
                self.connect(index, false);
            }
        }
    }

    pub fn report(&mut self, node: usize, report: &Report) {
        let is_slowed = self.speed < 1.0;
        self.change_node(node, |view| {
            (view.height, view.tip, view.answers) = (Some(report.height), Some(report.tip), true);
            (view.mempool, view.peers, view.hashrate) = (report.mempool, report.peers, report.hashrate);
            view.guests.clone_from(&report.guests);
            view.has_new_rules = !report.deployments.is_empty();
            // While all miners are slowed, the node reports the slowed limit. The page shows its own.
            view.limit = view.limit.filter(|_| is_slowed).or(report.limit);
        });
        self.learn_rules(report.height, &report.deployments);
        if let Some(since) = self.silent_since_ms.get_mut(node) {
            *since = None;
        }
        for index in self.connections.of(node) {
            let link = self.connections.all[index].link;
            if link.from == node {
                let connected = self.listens[link.to].is_some_and(|listen| report.dialled.contains(&listen));
                self.connect(index, connected);
            }
        }
        self.follow_tips();
    }

    /// The node with the longest chain decides what the page shows.
    pub fn learn_rules(&mut self, height: Height, deployments: &BTreeMap<String, DeploymentInfo>) {
        let Some((name, deployment)) = deployments.last_key_value() else { return };
        if self.rules_known_at.is_some_and(|known| known > height) {
            return;
        }
        self.rules_known_at = Some(height);
        let new_rules = Some(NewRules { name: name.clone(), deployment: deployment.clone() });
        if self.new_rules != new_rules {
            self.new_rules.clone_from(&new_rules);
            self.changes.push(Event::Rules { new_rules });
        }
    }

    pub fn place(&mut self, node: usize, region: &str) {
        self.change_node(node, |view| view.region = Some(region.to_owned()));
    }

    /// Call this when the user changes the maximum hash rate of a node's miner.
    pub fn limited(&mut self, node: usize, limit: f64) {
        self.change_node(node, |view| view.limit = Some(limit));
    }

    /// Call this when all miners are slowed, paused, or work at full speed again.
    pub fn speed(&mut self, speed: f64, now_ms: u64) {
        if self.speed.total_cmp(&speed).is_ne() {
            self.rested_ms = self.rested_by(now_ms);
            (self.speed, self.speed_since_ms) = (speed, now_ms);
            self.changes.push(Event::Speed { speed });
        }
    }

    pub fn set_condition(&mut self, condition: Vec<Sentence>) {
        if self.condition != condition {
            self.condition.clone_from(&condition);
            self.changes.push(Event::Condition { condition });
        }
    }

    /// How long the miners have rested until a time.
    fn rested_by(&self, ms: u64) -> f64 {
        self.rested_ms + ms.saturating_sub(self.speed_since_ms) as f64 * (1.0 - self.speed)
    }

    /// Takes over what a node tells its subscribers. Returns what it must be asked for then.
    pub fn hear(&mut self, node: usize, event: &NodeEvent, now_ms: u64) -> Option<Ask> {
        match *event {
            NodeEvent::BlockConnected { hash, height, .. } => {
                self.connected(node, hash, now_ms);
                return Some(Ask::Block(hash, height));
            }
            NodeEvent::TipChanged { new, height, reorg_depth, .. } => self.tip(node, new, height, reorg_depth),
            NodeEvent::TransactionAccepted { txid, .. } if self.is_crowd_payment(&txid) => self.count_mempool(node, 1),
            NodeEvent::TransactionAccepted { txid, fee, size, .. } => self.accepted(node, txid, fee, size, now_ms),
            NodeEvent::TransactionRemoved { txid, reason } => self.removed(node, &txid, reason),
            NodeEvent::PeerConnected { .. } | NodeEvent::PeerDisconnected { .. } => return Some(Ask::State),
            NodeEvent::Missed { .. } => return Some(Ask::Everything),
            NodeEvent::BlockDisconnected { .. } | NodeEvent::BlockRejected { .. } | NodeEvent::HeaderTip { .. } => {}
        }
        None
    }

    pub fn connected(&mut self, node: usize, hash: BlockHash, now_ms: u64) {
        self.gossip.arrived(PulseKind::Block, &hash.to_string(), node, now_ms);
    }

    /// Call this when a node gets a block or a payment and its sender is known; `from` is `None` for the node where it
    /// started.
    pub fn relayed(&mut self, kind: PulseKind, id: &str, from: Option<usize>, to: usize, now_ms: u64) {
        self.gossip.relayed(kind, id, from, to, now_ms);
    }

    /// Call this when a real node has said who sent it a block or a payment.
    pub fn reported(&mut self, kind: PulseKind, id: &str, sender: Sender, to: usize, now_ms: u64) {
        self.gossip.reported(kind, id, sender, to, now_ms);
    }

    /// The chain work up to a block, if the model has that block.
    pub fn work_at(&self, hash: &BlockHash) -> Option<Work> {
        self.tree.get(hash)?.view.work
    }

    /// Whether blocks of this height are kept.
    pub fn is_recent(&self, height: Height) -> bool {
        self.tree.is_recent(height)
    }

    /// Whether the caller must read this block from a node: it is missing, it is recent, and no other observer reads
    /// it.
    pub fn wants(&mut self, hash: &BlockHash, height: Height, now_ms: u64) -> bool {
        if self.tree.get(hash).is_some_and(TreeBlock::is_complete) || !self.tree.is_recent(height) {
            return false;
        }
        self.asked.retain(|_, since| now_ms.saturating_sub(*since) < ASKING_MS);
        if self.asked.contains_key(hash) {
            return false;
        }
        self.asked.insert(*hash, now_ms);
        true
    }

    /// The first missing block from a tip downwards. The caller must read it.
    pub fn first_missing(&mut self, tip: BlockHash, height: Height, now_ms: u64) -> Option<BlockHash> {
        let (hash, height) = self.tree.first_missing(tip, height)?;
        self.wants(&hash, height, now_ms).then_some(hash)
    }

    /// Call this when a block could not be read, so that another observer may try.
    pub fn not_described(&mut self, hash: &BlockHash) {
        self.asked.remove(hash);
    }

    pub fn block(&mut self, block: &Described, now_ms: u64) {
        if self.opened_ms == 0 {
            self.opened_ms = now_ms;
        }
        self.asked.remove(&block.hash);
        let id = block.hash.to_string();
        // For blocks from before this run, the header's time is the best that we know.
        let seen_ms = self.gossip.first_ms(PulseKind::Block, &id);
        let seen_ms = seen_ms.unwrap_or_else(|| (u64::from(block.time) * 1000).min(now_ms));
        if !self.tree.insert(block, seen_ms, self.rested_by(seen_ms)) {
            return;
        }
        // If an attacker's coinbase names nobody, the attack's record does.
        if let Some(miner) = self.attacks.take_published(&block.hash).and_then(|private| private.miner) {
            self.tree.attribute(&block.hash, &miner);
        }
        // A block in the middle of the best chain changes it, although the tip stays.
        self.changes.chain |= self.tree.best_chain().any(|known| known.view.hash == block.hash);
        if let Some(known) = self.tree.get(&block.hash) {
            let block = known.view.clone();
            self.changes.push(Event::Block { block });
        }
        self.payments.follow(&self.tree);
        self.follow_tips();
    }

    pub fn tip(&mut self, node: usize, hash: BlockHash, height: Height, reorg_depth: u32) {
        if node >= self.nodes.len() {
            return;
        }
        self.change_node(node, |view| (view.tip, view.height) = (Some(hash), Some(height)));
        let deepest = self.changes.tips.get(&node).map_or(0, |(_, _, depth)| *depth).max(reorg_depth);
        self.changes.tips.insert(node, (hash, height, deepest));
        self.follow_tips();
    }

    /// Call this with the tips of a node's other branches and their heights. The highest are kept.
    pub fn set_other_tips(&mut self, node: usize, tips: &BTreeSet<(Height, BlockHash)>) {
        let recent = tips.iter().rev().filter(|(height, _)| self.tree.is_recent(*height));
        let hashes = recent.map(|(_, hash)| *hash).take(MAX_OTHER_TIPS).collect();

        self.change_node(node, |view| view.other_tips = hashes);
    }

    /// Takes over the state of the 51 % attack.
    pub fn attack(&mut self, attack: Option<AttackState>, now_ms: u64) {
        self.attacks.set_double_spend(attack, &mut self.tree, &mut self.changes, now_ms);
    }

    /// Takes over the state of a selfish pool; `None` when it has stopped.
    pub fn selfish(&mut self, selfish: Option<SelfishPool>, now_ms: u64) {
        self.attacks.set_selfish(selfish, &mut self.tree, &mut self.changes, now_ms);
    }

    /// Takes over the state of an eclipse; `None` when the victim has honest peers again.
    pub fn eclipse(&mut self, eclipse: Option<Eclipse>) {
        self.attacks.set_eclipse(eclipse, &mut self.changes);
    }

    pub fn notice(&mut self, text: &str) {
        self.changes.push(Event::Notice { text: text.to_owned(), text_said: None });
    }

    /// As [`ViewModel::notice`], but pages show it in the reader's language.
    pub fn say(&mut self, said: LocalizedMessage) {
        self.changes.push(Event::Notice { text: said.to_string(), text_said: Some(said) });
    }

    /// Replaces the list of wallets. Known balances stay.
    pub fn set_wallets(&mut self, mut wallets: Vec<WalletView>) {
        for wallet in &mut wallets {
            if let Some(known) = self.setup.wallets.iter().find(|known| known.name == wallet.name) {
                *wallet = WalletView { address: wallet.address.clone(), node: wallet.node, ..known.clone() };
            }
            self.payments.owners.learn(&wallet.address, &wallet.name);
        }
        if self.setup.wallets != wallets {
            self.setup.wallets.clone_from(&wallets);
            self.money_moved = true;
            // The new person may have been paid before, when the address was a stranger's.
            self.payments.ask_again();
            self.changes.push(Event::Wallets { wallets });
        }
    }

    /// Call this when a node did not answer a question. A process that hangs, or was stopped with `kill -STOP`, still
    /// runs for the operating system, but no other node can reach it.
    pub fn no_answer(&mut self, node: usize, now_ms: u64) {
        let Some(since) = self.silent_since_ms.get_mut(node) else {
            return;
        };
        let since = *since.get_or_insert(now_ms);
        if now_ms.saturating_sub(since) >= SILENT_MS {
            self.change_node(node, |view| (view.answers, view.hashrate) = (false, 0.0));
        }
    }

    pub fn drain(&mut self, now_ms: u64) -> Vec<Event> {
        if self.is_restoring(now_ms) {
            return Vec::new();
        }

        self.money_moved |= !self.payments.changed.is_empty();
        self.check_missions(now_ms);
        let mut events = std::mem::take(&mut self.changes.events);
        let tips = std::mem::take(&mut self.changes.tips).into_iter();
        events.extend(tips.map(|(node, (hash, height, reorg_depth))| Event::Tip { node, hash, height, reorg_depth }));
        events.extend(self.gossip.pulses(now_ms, &self.connections, &self.tree));
        events.extend(self.gossip.spreads());
        let nodes = std::mem::take(&mut self.changes.nodes);
        events.extend(nodes.into_iter().map(|node| Event::Node { node: self.nodes[node].clone() }));
        let links = std::mem::take(&mut self.changes.links);
        events
            .extend(links.into_iter().map(|index| Event::Link { link: self.link_view(&self.connections.all[index]) }));
        if self.changes.chain {
            self.payments.follow(&self.tree);
            events.push(Event::Intervals(self.intervals()));
        }
        let hashrates_due = self.changes.hashrates && now_ms.saturating_sub(self.shares_told_ms) >= HASHRATES_MS;
        if self.changes.chain || hashrates_due {
            events.push(Event::Shares { shares: self.shares() });
            (self.changes.hashrates, self.shares_told_ms) = (false, now_ms);
        }
        self.changes.chain = false;
        events.extend(self.payments.drain().into_iter().map(|payment| Event::Payment { payment }));
        if std::mem::take(&mut self.changes.wallets) {
            events.push(Event::Wallets { wallets: self.setup.wallets.clone() });
        }
        if std::mem::take(&mut self.changes.all) {
            return vec![Event::State(Box::new(self.snapshot(now_ms)))];
        }
        events
    }

    pub fn snapshot(&self, now_ms: u64) -> Snapshot {
        let mut blocks = self.tree.shown();
        blocks.extend(self.attacks.private_blocks().cloned());
        blocks.sort_by_key(|block| (block.height, block.seen_ms, block.hash));
        Snapshot {
            network: self.setup.network.clone(),
            time_ms: now_ms,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            nodes: self.nodes.clone(),
            links: self.links(),
            blocks,
            payments: self.payments.list.iter().cloned().collect(),
            intervals: self.intervals(),
            shares: self.shares(),
            wallets: self.setup.wallets.clone(),
            attack: self.attacks.double_spend.clone(),
            speed: self.speed,
            condition: self.condition.clone(),
            opened_ms: self.opened_ms,
            restored_ms: self.restored_ms,
            chain: self.chain.clone(),
            new_rules: self.new_rules.clone(),
            class: self.class.clone(),
            selfish: self.attacks.selfish.clone(),
            eclipse: self.attacks.eclipse.clone(),
            crowd: self.crowd.view.clone(),
            missions: self.missions.views.clone(),
        }
    }

    fn intervals(&self) -> Intervals {
        Intervals { expected_seconds: self.setup.network.spacing_seconds, seconds: self.tree.intervals(self.opened_ms) }
    }

    /// The shares of the nodes that mine or did, and then those of other miners.
    fn shares(&self) -> Vec<Share> {
        let mut miners = self.tree.miners();
        let mut shares = Vec::new();
        for node in &self.nodes {
            let blocks = miners.remove(&Some(node.name.clone())).unwrap_or(0);
            if blocks > 0 || node.limit.is_some() {
                shares.push(Share { miner: node.name.clone(), blocks, hashrate: node.hashrate });
            }
        }
        let name = |miner: Option<String>| miner.unwrap_or_else(|| UNKNOWN_MINER.to_owned());
        shares.extend(miners.into_iter().map(|(miner, blocks)| Share { miner: name(miner), blocks, hashrate: 0.0 }));
        shares
    }

    pub fn node(&self, node: usize) -> Option<&NodeView> {
        self.nodes.get(node)
    }

    fn change_node(&mut self, index: usize, change: impl FnOnce(&mut NodeView)) {
        let Some(old) = self.nodes.get(index) else {
            return;
        };
        let mut fresh = old.clone();
        change(&mut fresh);
        if *old == fresh {
            return;
        }
        let tip = |node: &NodeView| node.tip.filter(|_| node.running);
        let (left, reached) = (tip(old), tip(&fresh));
        self.money_moved |= left != reached || old.answers != fresh.answers;
        self.changes.hashrates |= (old.hashrate, old.limit) != (fresh.hashrate, fresh.limit);
        if (old.running, old.answers) != (fresh.running, fresh.answers) {
            self.changes.links.extend(self.connections.of(index));
        }
        self.count_tips(left, reached);
        self.nodes[index] = fresh;
        self.changes.nodes.insert(index);
    }

    fn count_tips(&mut self, left: Option<BlockHash>, reached: Option<BlockHash>) {
        if let Some(left) = left
            && let Some(count) = self.tips.get_mut(&left)
        {
            *count -= 1;
            if *count == 0 {
                self.tips.remove(&left);
            }
        }
        if let Some(reached) = reached {
            *self.tips.entry(reached).or_insert(0) += 1;
        }
    }

    fn follow_tips(&mut self) {
        self.changes.chain |= self.tree.follow(self.tips.keys().copied());
    }
}

impl NodeView {
    /// Whether other nodes can reach it.
    fn is_present(&self) -> bool {
        self.running && self.answers
    }
}

/// The state of a link. It follows from the nodes' peers, and from the cuts that the user made.
#[derive(Clone, Debug)]
struct Connection {
    link: Link,
    cut: bool,
    delay_ms: Option<u64>,
    /// Whether the node that dials this link reports the connection.
    connected: bool,
}

impl Connection {
    fn new(link: &Link) -> Connection {
        Connection { link: *link, cut: false, delay_ms: None, connected: false }
    }

    fn is_open(&self) -> bool {
        self.connected && !self.cut
    }
}

/// All links. Each node knows its own, because with hundreds of nodes it would take too long to search for them at each
/// event.
#[derive(Clone, Debug, Default)]
struct Connections {
    all: Vec<Connection>,
    /// Links between the network's own nodes. Behind them are the cables of a class.
    own: usize,
    /// By node: the places of its links in `all`.
    of: Vec<Vec<usize>>,
}

impl Connections {
    fn new(links: &[Link], nodes: usize) -> Connections {
        let all: Vec<Connection> = links.iter().map(Connection::new).collect();
        Connections { of: Connections::by_node(&all, nodes), own: all.len(), all }
    }

    fn by_node(all: &[Connection], nodes: usize) -> Vec<Vec<usize>> {
        let mut of = vec![Vec::new(); nodes];
        for (place, Connection { link, .. }) in all.iter().enumerate() {
            of[link.from].push(place);
            of[link.to].push(place);
        }
        of
    }

    fn of(&self, node: usize) -> Vec<usize> {
        self.of.get(node).cloned().unwrap_or_default()
    }

    fn find(&self, link: Link) -> Option<usize> {
        self.of.get(link.from)?.iter().copied().find(|place| self.all[*place].link == link)
    }

    /// The nodes to which a node has an open link.
    fn neighbours(&self, node: usize) -> impl Iterator<Item = usize> {
        self.neighbours_from(0, node)
    }

    /// The phones among them.
    fn phones(&self, node: usize) -> impl Iterator<Item = usize> {
        self.neighbours_from(self.own, node)
    }

    fn neighbours_from(&self, first_link: usize, node: usize) -> impl Iterator<Item = usize> {
        let indexes = self.of.get(node).into_iter().flatten().filter(move |index| **index >= first_link);
        let links = indexes.map(|index| &self.all[*index]);
        links.filter(|it| it.is_open()).map(move |it| if it.link.from == node { it.link.to } else { it.link.from })
    }
}

impl ViewModel {
    pub fn cut(&mut self, link: Link, cut: bool) {
        let Some(index) = self.connections.find(link) else {
            return;
        };
        let connection = &mut self.connections.all[index];
        if connection.cut != cut {
            connection.cut = cut;
            self.changes.links.insert(index);
        }
    }

    /// Call this when a connection opens or closes, unless the [reports](ViewModel::report) of the nodes tell it.
    pub fn linked(&mut self, link: Link, connected: bool) {
        if let Some(index) = self.connections.find(link) {
            self.connect(index, connected);
        }
    }

    /// Corrects which links are cut: exactly these.
    pub fn cut_only(&mut self, cut: &BTreeSet<Link>) {
        for index in 0..self.connections.own {
            let link = self.connections.all[index].link;
            self.cut(link, cut.contains(&link));
        }
    }

    /// Corrects which links are slow: exactly these, each with its delay.
    pub fn slow_only(&mut self, slow: &BTreeMap<Link, Duration>) {
        for (index, connection) in self.connections.all.iter_mut().enumerate().take(self.connections.own) {
            let delay = slow.get(&connection.link);
            let delay_ms = delay.map(|delay| u64::try_from(delay.as_millis()).unwrap_or(u64::MAX));
            if std::mem::replace(&mut connection.delay_ms, delay_ms) != delay_ms {
                self.changes.links.insert(index);
            }
        }
    }

    pub fn links(&self) -> Vec<LinkView> {
        self.connections.all.iter().map(|connection| self.link_view(connection)).collect()
    }

    fn connect(&mut self, index: usize, connected: bool) {
        if self.connections.all[index].connected != connected {
            self.connections.all[index].connected = connected;
            self.changes.links.insert(index);
        }
    }

    fn link_view(&self, connection: &Connection) -> LinkView {
        let Link { from, to } = connection.link;
        let state = if connection.cut {
            LinkState::Cut
        } else if connection.is_open() && self.nodes[from].is_present() && self.nodes[to].is_present() {
            LinkState::Up
        } else {
            LinkState::Down
        };
        LinkView { a: from.min(to), b: from.max(to), state, delay_ms: connection.delay_ms }
    }
}

#[cfg(test)]
mod tests;
