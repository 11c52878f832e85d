//! Tells the stage what happens in the network. The control room does the same for real nodes: it hears their events,
//! and asks for what these leave out.

use std::collections::{BTreeMap, BTreeSet};

use tally_consensus::deployment::DeploymentStatus;
use tally_node_core::chain::Chain;
use tally_node_core::node::peers::peer::Direction;
use tally_primitives::address::Address;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_rpc::chain::DeploymentInfo;
use tally_rpc::events::Event as NodeEvent;
use tally_sim::network::address::address_of;
use tally_sim::play::{Person, Play};
use tally_sim::world::news::{Item, News, What};
use tally_testnet_core::answer::Answer;
use tally_testnet_core::topology::Link;
use tally_ui::model::{Event, NetworkView, PulseKind, WalletView};
use tally_ui::view_model::{Ask, Parties, Report, Setup, ViewModel};

use crate::inside;

/// Missing blocks below a new one that are described with it.
const BLOCKS_AT_ONCE: usize = 150;

/// The name of the network on the page.
const NETWORK: &str = "playground";

/// The network as the page shows it.
pub struct Stage {
    pub(crate) model: ViewModel,
    /// The nodes of the network. Those of attackers come after them, and are not on the stage.
    nodes: usize,
    /// Nodes that must be asked for their state again.
    changed: BTreeSet<usize>,
}

impl Stage {
    pub fn new(play: &mut Play) -> Stage {
        let nodes = play.settings().nodes;
        let mut stage = Stage { model: ViewModel::new(setup(play)), nodes, changed: BTreeSet::new() };
        // What happened before is part of the state that is read now.
        play.take_news();
        stage.read_everything(play);
        stage
    }

    /// Takes the news since the last call.
    pub fn follow(&mut self, play: &mut Play) {
        for News { at_ms, what } in play.take_news() {
            self.note(play, what, play.date_ms(at_ms));
        }
        for node in std::mem::take(&mut self.changed) {
            self.report(play, node);
        }
        self.show_rules(play);
        self.model.check_missions(play.date_ms(play.now_ms()));
    }

    fn mark_lost_payments(&mut self, play: &Play) {
        for index in 0..self.nodes {
            let Some(node) = play.world().node(index) else { continue };
            while let Some(payment) = self.model.dropped_payment(index) {
                if inside::lacks_coin_of(node, &payment) {
                    self.model.payments.mark_lost(index, &payment.txid);
                }
            }
        }
    }

    /// Each block may move a change of the rules on.
    fn show_rules(&mut self, play: &Play) {
        let chains = (0..self.nodes).filter_map(|node| play.world().node(node)).map(|node| node.chain());
        let chains = chains.filter(|chain| !chain.params().deployments.is_empty());
        if let Some(best) = chains.max_by_key(|chain| chain.tip().work) {
            self.model.learn_rules(best.tip().height, &deployments(best));
        }
    }

    /// Call this when the user has done something, with the answer.
    pub fn user_acted(&mut self, play: &Play, answer: &Answer) {
        self.model.user_acts(play.date_ms(play.now_ms()));
        if let Answer::Mined { hash, blocks, .. } = answer {
            self.model.ordered(*hash, *blocks);
        }
    }

    fn read_wallets(&mut self, play: &Play) {
        for (index, person) in play.people().iter().enumerate() {
            if let Some(coins) = play.coins(index) {
                self.model.set_coins(person.name, &coins);
            }
        }
    }

    /// The events since the last call.
    pub fn drain(&mut self, play: &Play) -> Vec<Event> {
        let now_ms = play.date_ms(play.now_ms());
        let mut events = self.model.drain(now_ms);
        // Only now does the model know whether money has moved, as it does when a payment's block is dropped.
        if !self.model.wallets_to_ask(now_ms).is_empty() {
            self.mark_lost_payments(play);
            self.read_wallets(play);
            events.extend(self.model.drain(now_ms));
        }
        events
    }

    /// The whole state, as the one event that replaces everything.
    pub fn state(&mut self, play: &Play) -> Vec<Event> {
        let now_ms = play.date_ms(play.now_ms());
        self.read_wallets(play);
        // The state contains what these would tell.
        self.model.drain(now_ms);
        vec![Event::State(Box::new(self.model.snapshot(now_ms)))]
    }

    /// Call this after an action, which may have changed hash rates or the miners' speed.
    pub fn settings_changed(&mut self, play: &Play) {
        self.model.speed(f64::from(play.speed_percent()) / 100.0, play.date_ms(play.now_ms()));
        (0..self.nodes).for_each(|node| self.report(play, node));
    }

    fn note(&mut self, play: &Play, what: What, now_ms: u64) {
        match what {
            What::Node { node, event } if node < self.nodes => self.heard(play, node, event, now_ms),
            What::Started { node } if node < self.nodes => self.started(node),
            What::Died { node } if node < self.nodes => self.model.process(node, None, None, None),
            What::Mined { node, hash, .. } => self.arrived(Item::Block(hash), None, node, now_ms),
            What::Arrived { item, from, to } => self.arrived(item, Some(from), to, now_ms),
            What::Paid { txid, from, to, amount, node, by_chance } => {
                let name = |person: usize| play.people().get(person).map(|person: &Person| person.name.to_owned());
                self.arrived(Item::Payment(txid), None, node, now_ms);
                self.model
                    .payments
                    .paid(txid, Parties { from: name(from), to: name(to), more: 0, amount: Some(amount) });
                if by_chance {
                    self.model.payments.paid_by_chance(&txid);
                } else {
                    self.model.payments.keep(txid);
                }
            }
            What::Cut { a, b, cut } => self.cut(play, a, b, cut),
            What::Attackers => self.show_attackers(play, now_ms),
            What::Missed { .. } => self.read_everything(play),
            What::Node { .. } | What::Started { .. } | What::Died { .. } => {}
        }
    }

    /// A node told something to its subscribers.
    fn heard(&mut self, play: &Play, node: usize, event: NodeEvent, now_ms: u64) {
        match self.model.hear(node, &event, now_ms) {
            Some(Ask::Block(hash, height)) => self.describe(play, node, hash, height, now_ms),
            Some(Ask::State | Ask::Everything) => {
                self.changed.insert(node);
            }
            None => {}
        }
    }

    /// A block or a payment arrived at a node; `from` is `None` where it started. Attackers are not on the stage.
    fn arrived(&mut self, item: Item, from: Option<usize>, to: usize, now_ms: u64) {
        if to < self.nodes {
            let (kind, id) = match item {
                Item::Block(hash) => (PulseKind::Block, hash.to_string()),
                Item::Payment(txid) => (PulseKind::Payment, txid.to_string()),
            };
            self.model.relayed(kind, &id, from.filter(|from| *from < self.nodes), to, now_ms);
        }
    }

    fn started(&mut self, node: usize) {
        // There are no processes here. The stage only asks whether there is a number, and whether it changed.
        let pid = u32::try_from(node + 1).ok();
        self.model.process(node, pid, Some(address_of(node)), None);
        self.changed.insert(node);
    }

    fn cut(&mut self, play: &Play, a: usize, b: usize, cut: bool) {
        let links = play.links().iter().copied().filter(|link| *link == (a, b) || *link == (b, a));
        links.for_each(|(from, to)| self.model.cut(Link { from, to }, cut));
    }

    /// Describes a block of a node, and those below it that the stage does not know.
    fn describe(&mut self, play: &Play, node: usize, hash: BlockHash, height: Height, now_ms: u64) {
        let Some(chain) = play.world().node(node).map(|node| node.chain()) else {
            return;
        };
        let mut next = Some((hash, height));
        for _ in 0..BLOCKS_AT_ONCE {
            let Some((hash, height)) = next.filter(|(hash, height)| self.model.wants(hash, *height, now_ms)) else {
                return;
            };
            let Some(block) = inside::describe_block(chain, &hash) else {
                return self.model.not_described(&hash);
            };
            next = block.prev.zip(height.get().checked_sub(1).map(Height::new));
            self.model.block(&block, now_ms);
        }
    }

    fn show_attackers(&mut self, play: &Play, now_ms: u64) {
        // Our own types can always be written as JSON.
        self.model.attack(play.attack().cloned(), now_ms);
        if let Some((host, hash, height)) = play.published_by_pool() {
            // The stage learns other blocks from the nodes that follow them.
            self.describe(play, host, hash, height, now_ms);
        }
        let selfish = play.selfish().filter(|pool| !pool.is_over);
        self.model.selfish(selfish.map(|pool| pool.shown.clone()), now_ms);
        let eclipse = play.eclipse().filter(|siege| !siege.is_over);
        self.model.eclipse(eclipse.map(|siege| siege.shown.clone()));
    }

    fn report(&mut self, play: &Play, node: usize) {
        let Some(running) = play.world().node(node) else {
            return;
        };
        let (tip, mut peers, mut dialled) = (running.chain().tip(), 0, Vec::new());
        for peer in running.peers(play.began_at()).filter(|peer| peer.ready) {
            peers += 1;
            if peer.direction == Direction::Outbound {
                dialled.push(peer.address);
            }
        }
        let report = Report {
            guests: Vec::new(),
            deployments: deployments(running.chain()),
            height: tip.height,
            tip: tip.hash,
            mempool: running.mempool().len() as u64,
            peers,
            dialled,
            limit: Some(f64::from(play.share(node)) * play.hashes_per_share()),
            hashrate: play.hash_rate(node),
        };
        self.model.report(node, &report);
    }

    /// Asks all nodes for everything: at the beginning, and when news were lost.
    fn read_everything(&mut self, play: &Play) {
        let now_ms = play.date_ms(play.now_ms());
        self.model.speed(f64::from(play.speed_percent()) / 100.0, now_ms);
        for node in 0..self.nodes {
            let Some(running) = play.world().node(node) else {
                self.model.process(node, None, None, None);
                continue;
            };
            self.started(node);
            if let Some(region) = play.region(node) {
                self.model.place(node, region.name());
            }
            let tip = running.chain().tip();
            self.describe(play, node, tip.hash, tip.height, now_ms);
        }
        for node in std::mem::take(&mut self.changed) {
            self.report(play, node);
        }
        for (from, to) in play.links().iter().copied() {
            self.model.cut(Link { from, to }, play.is_cut(from, to));
        }
        self.show_attackers(play, now_ms);
    }
}

fn setup(play: &Play) -> Setup {
    let settings = play.settings();
    let params = play.world().params();
    let wallet = |person: &Person| {
        WalletView::new(person.name.to_owned(), Address::new(params.address_prefix.clone(), person.lock), person.home)
    };
    Setup {
        network: NetworkView {
            name: NETWORK.to_owned(),
            spacing_seconds: settings.spacing_seconds,
            genesis: params.genesis_hash(),
            watched: false,
            can_upgrade: play.settings().old_rules.is_some(),
        },
        names: (0..settings.nodes).map(|node| play.name_of(node)).collect(),
        links: play.links().iter().map(|(from, to)| Link { from: *from, to: *to }).collect(),
        wallets: play.people().iter().map(wallet).collect(),
    }
}

/// The network's deployments by name, as they are for the next block.
fn deployments(chain: &Chain) -> BTreeMap<String, DeploymentInfo> {
    let described = chain.deployment_progress(chain.tip_id()).map(|progress| {
        let DeploymentStatus { state, since } = progress.status;
        let info = DeploymentInfo::new(progress.deployment, progress.rules(), state, since, &progress.signals);
        (progress.deployment.name.to_string(), info)
    });
    described.collect()
}
