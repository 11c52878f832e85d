//! What one can do to a running network: pay, cut links, and stop nodes.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_process::threads;
use tally_rpc::client::{Client, ClientError};
use tally_testnet_core::answer::{Answer, Obstacles, Pair, Payment};
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::{self, Link};

use super::Testnet;
use super::progress::{STALL_LIMIT, Starting, Wait};
use super::relay::Neighbours;
use crate::files::Error;
use crate::network::{MAX_RATE, NodeState, Person, Wallet, people, saved};
use crate::nodes::peers::Connections;
use crate::nodes::{Cable, Wiring, change_settings, client, links, patient_client, save_date, set_date_of_all};

/// How long two nodes may take to connect through a cable.
const CABLE_LIMIT: Duration = Duration::from_secs(10);

/// The same directly.
const LINK_LIMIT: Duration = Duration::from_secs(2);

const KILL_LIMIT: Duration = Duration::from_secs(10);

const LOOK: Duration = Duration::from_millis(20);

/// The choices of [`Testnet::pay`].
#[derive(Clone, Copy, Debug, Default)]
pub struct PayOptions<'a> {
    /// The node that gets the transaction first. By default the payer's own.
    pub node: Option<&'a str>,
    /// In notches a byte, such as `2.5`. By default the wallet chooses it.
    pub fee_rate: Option<&'a str>,
    /// The wallet's target in blocks, in place of a rate.
    pub confirm_within: Option<u32>,
}

impl Testnet {
    /// Returns how far the date is ahead then, and the nodes that must learn it.
    pub fn advance_clock(&self, seconds: u32) -> (u32, Vec<NodeState>) {
        let mut supervisor = self.supervisor();
        (supervisor.advance_clock(seconds), supervisor.state().nodes)
    }

    /// Makes a date that somebody has set with `setclockahead` that of all nodes. Call this before nodes stop, because
    /// they forget it.
    pub(super) fn keep_date_of_nodes(&self) -> Result<(), Error> {
        let nodes = self.processes().nodes;
        let latest = links::latest_date(&self.layout, &nodes);

        let mut supervisor = self.supervisor();
        let missed = latest.saturating_sub(supervisor.clock_ahead_seconds());
        let ahead = supervisor.advance_clock(missed);
        drop(supervisor);

        if missed == 0 {
            return Ok(());
        }
        set_date_of_all(&self.layout, &nodes, ahead);
        save_date(&self.layout, ahead)
    }

    pub fn limit(&self, name: &str, rate: f64) -> Result<Answer, Error> {
        if !(0.0..=MAX_RATE).contains(&rate) {
            let values = json!({ "high": format!("{MAX_RATE:e}"), "rate": rate });
            return Err(Refusal::new("refusal.bad-rate", values).into());
        }
        let (index, node) = self.node(name)?;
        // Saved first, because a node that is down, or ends just now, gets it at its next start.
        if !self.supervisor().set_limit(index, rate) {
            return Err(Refusal::about("refusal.no-miner", name).with_code(1).into());
        }
        self.save_state()?;

        let limits = self.supervisor().limits_to_send();
        if let Some(limit) = limits.get(index).filter(|_| node.pid.is_some()) {
            self.send_limit(index, &self.client(&node)?, *limit).map_err(|error| Error::node(name, error))?;
        }
        Ok(Answer::Limited { node: name.to_owned(), rate })
    }

    fn send_limit(&self, node: usize, client: &Client, limit: Option<f64>) -> Result<(), ClientError> {
        client.set_mining_limit(limit).map(drop).inspect_err(|_| self.supervisor().note_missed_limit(node))
    }

    pub fn pay(&self, from: &str, to: &str, amount: &str, options: PayOptions<'_>) -> Result<Answer, Error> {
        let sent = self.send(from, to, amount, options)?;
        Ok(Answer::Paid(Payment { obstacles: self.obstacles(), ..sent }))
    }

    pub(super) fn send(&self, from: &str, to: &str, amount: &str, options: PayOptions<'_>) -> Result<Payment, Error> {
        let people = people::all(&self.layout, &self.settings)?;
        let no_such_wallet = |name: &str| no_such_wallet(name, &people);
        if !people.iter().any(|person| person.name == from) {
            return Err(no_such_wallet(from));
        }

        let nodes = self.supervisor().state().nodes;
        let first = match options.node {
            Some(name) => {
                // Fails if this node is down: the wallet would silently take another one.
                let (index, state) = self.node(name)?;
                self.client(&state)?;
                index
            }
            None => people::home_node(&self.layout, from, nodes.len()),
        };
        let receiver = people.iter().find(|person| person.name == to);
        if receiver.is_none() && people::parse_name(to).is_ok() {
            return Err(no_such_wallet(to));
        }
        let address = receiver.map_or_else(|| to.to_owned(), |person| person.address.to_string());
        let wallet = Wallet::of(&self.programs.wallet, &self.layout, from).by_way_of(&nodes, first);
        wallet.send(&address, amount, options.fee_rate, options.confirm_within)
    }

    /// A person's wallet, which asks their home node first.
    pub fn wallet<'a>(&'a self, person: &'a str) -> Wallet<'a> {
        Wallet::of(&self.programs.wallet, &self.layout, person).by_way_of_home(&self.supervisor().state().nodes)
    }

    pub fn link(&self, a: &str, b: &str) -> Result<Link, Error> {
        let first = self.node(a)?.0;
        let second = self.node(b)?.0;
        let all = self.supervisor().links();
        let wanted = Link { from: first.max(second), to: first.min(second) };
        if all.contains(&wanted) {
            return Ok(wanted);
        }
        let ends = all.iter().filter_map(|link| match first {
            _ if link.from == first => Some(link.to),
            _ if link.to == first => Some(link.from),
            _ => None,
        });
        let neighbours = ends.map(topology::node_name).collect::<Vec<_>>().join(", ");
        Err(Refusal::new("refusal.link-list", json!({ "a": a, "b": b, "neighbours": neighbours })).into())
    }

    /// Makes messages over a link take this long. Returns when its nodes are connected again.
    pub fn slow(&self, link: Link, delay: Duration) -> Result<Answer, Error> {
        let (wiring, nodes) = {
            let mut supervisor = self.supervisor();
            supervisor.set_delay(link, delay)?;
            (supervisor.wiring().clone(), supervisor.state().nodes)
        };
        let a = &nodes[link.to];
        let b = &nodes[link.from];
        if let Some(cable) = wiring.cables.get(&link).filter(|_| !wiring.cut.contains(&link)) {
            let moved = links::move_to_cable(&self.layout, &nodes, cable, link);
            moved.map_err(|error| Error::node(&b.name, error))?;
            if a.pid.is_some() && b.pid.is_some() {
                self.wait_for_cable(cable);
            }
        }
        Ok(Answer::Slowed { a: a.name.clone(), b: b.name.clone(), seconds: delay.as_secs_f64() })
    }

    /// Cuts or heals links. If a node does not answer now, [`Testnet::mend`] can do the rest later.
    pub fn set_cut(&self, which: &[Link], cut: bool) -> Answer {
        let changed =
            if self.seed.is_some() && !cut { self.heal_in_order(which) } else { self.change_links(which, cut) };

        let names = |link: &Link| Pair { a: topology::node_name(link.to), b: topology::node_name(link.from) };
        let links = changed.iter().map(names).collect();
        if cut { Answer::Cut { cut: links } } else { Answer::Healed { healed: links } }
    }

    /// Of two branches with equal work, a node follows the one that comes first. So that a seed repeats, the parts of
    /// the network are joined one after the other.
    fn heal_in_order(&self, which: &[Link]) -> Vec<Link> {
        let mut changed = Vec::new();
        for link in BTreeSet::from_iter(which) {
            let were_apart = !self.are_connected(link.from, link.to);
            changed.extend(self.change_links(&[*link], false));

            if were_apart && self.are_connected(link.from, link.to) {
                self.wait_for_links(|other| other == link);
                Neighbours::of(self, link.from).wait_for_equal_work(self);
            }
        }
        changed
    }

    /// Returns the links that have changed.
    fn change_links(&self, which: &[Link], cut: bool) -> Vec<Link> {
        let (changed, wiring, nodes) = {
            let mut supervisor = self.supervisor();
            let changed = supervisor.set_cut(which, cut);
            (changed, supervisor.wiring().clone(), supervisor.state().nodes)
        };
        thread::scope(|scope| {
            for link in &changed {
                let layout = &self.layout;
                let nodes = &nodes;
                let wiring = &wiring;
                threads::beside(scope, move || links::set_cut(layout, nodes, wiring, *link, cut));
            }
        });
        // The links have changed even if `status` cannot learn it.
        let _ = self.save_state();
        changed
    }

    /// The links that a partition cuts.
    pub fn links_across(&self, is_on_side: impl Fn(usize) -> bool) -> Vec<Link> {
        let mut links = self.supervisor().links();
        links.retain(|link| is_on_side(link.from) != is_on_side(link.to));
        links
    }

    /// Heals all links that are cut or slow.
    pub fn heal_links(&self) -> Answer {
        let Wiring { cut, cables, .. } = self.supervisor().wiring().clone();
        let all: Vec<Link> = cut.into_iter().chain(cables.into_keys()).collect();
        self.set_cut(&all, false)
    }

    /// Tells the node that dials a link again whether it is cut.
    pub fn mend(&self, link: Link) -> Result<(), ClientError> {
        let (wiring, nodes) = self.wiring_and_nodes();
        links::set_cut(&self.layout, &nodes, &wiring, link, wiring.cut.contains(&link))
    }

    /// Makes all miners work at this share of their hash rates, from 0 to 1. A node that does not answer learns it
    /// when it answers again. With `is_held`, the network's state names an attack as the cause;
    /// [`attack::run`](crate::attack::run) pauses the miners without this call.
    pub fn set_speed(&self, speed: f64, is_held: bool) {
        let (limits, nodes) = {
            let mut supervisor = self.supervisor();
            supervisor.set_speed(speed);
            self.is_held.store(is_held, Ordering::SeqCst);
            (supervisor.limits_to_send(), supervisor.state().nodes)
        };

        thread::scope(|scope| {
            for (index, (node, limit)) in nodes.iter().zip(limits).enumerate() {
                if let Some((client, limit)) = client(&self.layout, node).zip(limit) {
                    threads::beside(scope, move || self.send_limit(index, &client, Some(limit)));
                }
            }
        });
        // The speed has changed even if `status` cannot learn it.
        let _ = self.save_state();
    }

    /// Saves the network as [`Layout::saved`](crate::files::Layout::saved). All nodes stop until their files are copied. Returns when they answer
    /// again.
    pub fn save(&self) -> Result<(), Error> {
        saved::check_saveable(&self.layout)?;
        self.supervisor().check_settings_of_running()?;
        self.keep_date_of_nodes()?;

        let (saved, ran) = {
            // Until the end: nobody may start a node now.
            let mut supervisor = self.supervisor();
            let conditions = supervisor.conditions();
            supervisor.while_stopped(|| saved::save(&self.layout, &conditions, &self.layout.saved(), &|| Ok(())))
        };
        for node in ran {
            self.wait_until_ready(node, &topology::node_name(node), None)?;
        }
        saved
    }

    pub fn kill(&self, name: &str) -> Result<Answer, Error> {
        let (index, node) = self.node(name)?;
        if !self.supervisor().kill(index) {
            return Err(Error::node_down(name));
        }
        self.wait(KILL_LIMIT, || self.supervisor().is_down(index).then_some(())).ok_or_else(|| Error::DoesNotStop {
            dir: self.layout.dir().to_owned(),
            pid: node.pid.unwrap_or_default(),
        })?;
        Ok(Answer::Killed { node: name.to_owned() })
    }

    pub fn start_node(&self, name: &str) -> Result<Answer, Error> {
        let (index, node) = self.node(name)?;
        if node.pid.is_some() {
            return Err(Refusal::about("refusal.runs", name).with_hint("hint.restart").with_code(1).into());
        }
        self.layout.check()?;
        self.supervisor().check_settings(index)?;

        let racing = self.links_to_rival_branches(index);
        self.change_links(&racing, true);
        self.supervisor().restart(index, Instant::now());
        let started = self.wait_until_ready(index, name, None);
        self.heal_in_order(&racing);
        started
    }

    /// On a seeded network, the open links of a node that is down, if its neighbours have different tips.
    fn links_to_rival_branches(&self, index: usize) -> Vec<Link> {
        let (wiring, nodes) = self.wiring_and_nodes();
        let mut own = self.links_across(|node| node == index);
        own.retain(|link| self.seed.is_some() && !wiring.cut.contains(link) && !wiring.slow().contains_key(link));

        let ends = own.iter().flat_map(|link| [link.from, link.to]).filter_map(|end| client(&self.layout, &nodes[end]));
        let tips = BTreeSet::from_iter(ends.filter_map(|end| Some(end.blockchain_info().ok()?.bestblockhash)));
        if tips.len() > 1 { own } else { Vec::new() }
    }

    /// Restarts a node with the newest rules. It keeps its chain.
    pub fn upgrade(&self, name: &str) -> Result<Answer, Error> {
        let (index, _) = self.node(name)?;
        self.supervisor().check_settings(index)?;
        if !self.supervisor().upgrade(index) {
            return Err(Refusal::about("refusal.new-rules", name).into());
        }
        change_settings(&self.layout, |settings| settings.old_rules.retain(|old| *old != index))?;
        self.restart(name)
    }

    pub fn node(&self, name: &str) -> Result<(usize, NodeState), Error> {
        let state = self.supervisor().state();
        let node = state.node(name)?.clone();
        let index = state.nodes.iter().position(|node| node.name == name).unwrap_or_default();
        Ok((index, node))
    }

    /// A client for a node. Fails if the node is down.
    pub fn client(&self, node: &NodeState) -> Result<Client, Error> {
        patient_client(&self.layout, node).ok_or_else(|| Error::node_down(&node.name))
    }

    /// Both as they are at one moment.
    pub(crate) fn wiring_and_nodes(&self) -> (Wiring, Vec<NodeState>) {
        let supervisor = self.supervisor();
        (supervisor.wiring().clone(), supervisor.state().nodes)
    }

    /// Supervises the nodes until `look` returns something. `None` if the time is over or the network stops.
    pub fn wait<T>(&self, limit: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
        tally_process::waiting::until(limit, LOOK, || {
            // Looking first, the caller returns only after the files say what it saw.
            let seen = look();
            self.supervise_or_warn();
            if self.is_stopping() { Some(None) } else { seen.map(Some) }
        })?
    }

    pub fn obstacles(&self) -> Obstacles {
        let supervisor = self.supervisor();
        Obstacles { nobody_mines: supervisor.is_idle(), attack_waits: self.is_held_by_attack(&supervisor) }
    }

    /// Waits until messages over a cable are slow. A node that hangs must not turn this into an error: the link is slow
    /// as soon as there is one.
    fn wait_for_cable(&self, cable: &Cable) {
        self.wait(CABLE_LIMIT, || cable.is_in_use().then_some(()));
    }

    /// Gives these links a moment to connect, so that the next command does not find the network split. A ban or a
    /// router may prevent that, which is not an error.
    pub fn wait_for_links(&self, is_awaited: impl Fn(&Link) -> bool) {
        let mut links = self.open_links();
        links.retain(is_awaited);
        let ends = Vec::from_iter(BTreeSet::from_iter(links.iter().flat_map(|link| [link.from, link.to])));

        self.wait(LINK_LIMIT, || {
            let real = Connections::ask(&self.layout, &self.processes().nodes, &ends)?.links();
            links.iter().all(|link| real.contains(link)).then_some(())
        });
    }

    /// Waits until a node answers, from another process than `before`.
    pub(super) fn wait_until_ready(&self, index: usize, name: &str, before: Option<u32>) -> Result<Answer, Error> {
        let ready = || {
            let supervisor = self.supervisor();
            let pid = supervisor.state().nodes.get(index)?.pid;
            pid.filter(|pid| supervisor.is_ready(index) && Some(*pid) != before)
        };

        let mut wait = Wait::start();
        let pid = loop {
            if let Some(pid) = self.wait(STALL_LIMIT, ready) {
                break pid;
            }
            if self.is_stopping() || wait.has_stalled(Instant::now(), || Starting::of(&self.supervisor())) {
                let log = self.layout.node_log(name).display().to_string();
                let values = json!({ "name": name, "seconds": wait.elapsed().as_secs(), "log": log });
                return Err(Refusal::new("refusal.not-back", values).with_hint("hint.see-file").with_code(5).into());
            }
        };

        let (wiring, nodes) = self.wiring_and_nodes();
        let runs = |node: usize| nodes.get(node).is_some_and(|node| node.pid.is_some());
        for link in wiring.slow().into_keys().filter(|link| [link.from, link.to].contains(&index)) {
            if !wiring.cut.contains(&link) && runs(link.from) && runs(link.to) {
                self.wait_for_cable(&wiring.cables[&link]);
            }
        }
        self.wait_for_links(|link| [link.from, link.to].contains(&index));
        self.wait_for_mempool(&nodes[index]);
        Ok(Answer::Started { node: name.to_owned(), pid })
    }
}

pub(super) fn no_such_wallet(name: &str, people: &[Person]) -> Error {
    let names: Vec<&str> = people.iter().map(|person| person.name.as_str()).collect();
    let values = json!({ "name": format!("{name:?}"), "known": names.join(", ") });
    Refusal::new("refusal.wallet", values).with_hint("hint.person").into()
}
