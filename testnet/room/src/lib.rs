//! The control room: a page that shows the whole network while it runs, and the controls that the page and the subcommands use. The page itself and the
//! state behind it are in the crate [`tally_stage`]. The [`Hub`] has the state; [`mod@observe`] feeds it, [`server`] shows it, and [`controls`] change the network.

pub mod access;
pub(crate) mod class;
pub(crate) mod controls;
pub(crate) mod observe;
mod phones;
pub(crate) mod remote;
pub(crate) mod server;
pub(crate) mod visitors;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::Value;
use tally_rpc::client::{Auth, Client};
use tally_stage::languages::Said;
use tally_stage::model::{Event, NetworkView, WalletView};
use tally_stage::room::{Room, Setup};
use tally_stage::topology::{self, Link};
use tally_tls::certificate::CertificateFiles;
use tally_tls::server::ServerCertificate;
use tally_web::site::SiteUrl;
use tokio::sync::broadcast;

use crate::attack::waits_for_somebody;
use crate::control::class::{ClassBridge, ClassPlan};
use crate::files::{self, Error, Layout};
use crate::network::{Conditions, NodeState, Person, Programs, Settings, State, people, rules, since_epoch};
use crate::nodes::{Supervisor, client_with, lock};
use access::ControlFile;
use controls::{AttackProcess, Controls, RecordWatch, is_finished};
use observe::{ask_wallets, observe};
use server::Server;

/// Completes an address of which only a part is given. Port 0 means any free port.
pub(crate) const THIS_MACHINE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// An open control room. Dropping it closes it.
pub struct ControlRoom {
    controls: Arc<Controls>,
    file: ControlFile,
    attack: Option<String>,
    /// While the attack is unfinished.
    watch: Option<RecordWatch>,
    server: Option<Server>,
}

/// How a control room is open to others.
#[derive(Clone, Debug, Default)]
pub struct Opening {
    /// Whether visitors need a token.
    pub is_closed: bool,
    /// With a certificate, it speaks TLS.
    pub certificate: Option<CertificateFiles>,
    /// Where others open it, if the user has named that.
    pub public: Option<SiteUrl>,
    /// The class whose phones may join.
    pub class: Option<ClassPlan>,
}

impl ControlRoom {
    /// Starts to observe the nodes, and serves the page.
    pub fn open(
        address: SocketAddr,
        opening: Opening,
        layout: &Layout,
        programs: &Programs,
        settings: &Settings,
        supervisor: &Arc<Mutex<Supervisor>>,
    ) -> Result<ControlRoom, Error> {
        let Opening { is_closed, certificate, public, class } = opening;
        let (state, links) = {
            let supervisor = lock(supervisor);
            (supervisor.state(), supervisor.links())
        };
        let dir = layout.clone();
        let hub = Hub::new(setup(layout, settings, &state, links)?, move |node| Auth::CookieFile(dir.cookie(node)));
        let bridge = class.map(|plan| ClassBridge::open(plan, &hub, layout)).transpose()?;
        let controls = Arc::new(Controls {
            layout: layout.clone(),
            programs: programs.clone(),
            settings: settings.clone(),
            supervisor: Arc::clone(supervisor),
            hub: Arc::clone(&hub),
            bridge: bridge.clone(),
            attack: AttackProcess::default(),
            miner_speed: Mutex::default(),
        });
        let token = access::lasting_token(layout)?;
        let certificate = certificate.map(|files| access::open_certificate(files, layout)).transpose()?;
        let fingerprint = certificate.as_ref().map(ServerCertificate::fingerprint);
        let server = Server::start(address, &controls, &token, is_closed, certificate, public.clone())?;
        let public = public.map(|url| url.to_string());
        let file = ControlFile { web: server.url().to_owned(), token, certificate: fingerprint, public };
        if let Some(bridge) = bridge {
            bridge.set_address(&file.for_others());
        }
        file.save(layout)?;
        let room = ControlRoom { controls, file, attack: None, watch: None, server: Some(server) };
        hub.set_nodes(&state.nodes);
        observe(&hub, state.nodes.len());
        let (layout, wallet) = (layout.clone(), programs.wallet.clone());
        std::thread::spawn(move || ask_wallets(&hub, &layout, &wallet));
        Ok(room)
    }

    /// Call this once if the network was saved elsewhere.
    pub fn resume(&self, conditions: &Conditions) -> Result<(), Error> {
        self.controls.resume(conditions)
    }

    pub fn page(&self) -> String {
        self.file.page()
    }

    /// Where phones join, and whether they can run a node.
    pub fn class(&self) -> Option<(String, bool)> {
        self.controls.bridge.as_ref().map(|bridge| (bridge.address(), bridge.program.is_some()))
    }

    /// Call this when nodes started, ended, or changed their addresses, or when people came.
    pub fn network_changed(&self, state: &State, people: &[Person]) {
        self.controls.hub.set_nodes(&state.nodes);
        let wallets = wallet_views(people, state.nodes.len());
        self.controls.hub.with(|room, _| room.set_wallets(wallets));
        if let Some(bridge) = &self.controls.bridge {
            bridge.set_people(people);
        }
    }

    pub fn say(&self, said: Said) {
        self.controls.hub.with(|room, _| room.say(said));
    }

    /// Looks after the links and the attack. Returns a message for the user, if there is one. Call it often.
    pub fn tick(&mut self) -> Option<String> {
        let controls = &self.controls;
        controls.mend();
        controls.tell_date();
        let text = files::read_if_there(&controls.layout.attack()).ok().flatten();
        if text != self.attack {
            let attack: Option<Value> = text.as_deref().and_then(|text| serde_json::from_str(text).ok());
            controls.hold(attack.as_ref().is_some_and(waits_for_somebody));
            self.watch = attack.as_ref().filter(|attack| !is_finished(attack)).map(|_| RecordWatch::default());
            controls.hub.with(|room, now_ms| room.attack(attack, now_ms));
            self.attack = text;
        }
        if let Some(watch) = &mut self.watch {
            watch.look(&controls.layout);
        }
        let said = controls.attack.failure(&controls.layout)?;
        let text = said.to_string();
        self.say(said);
        Some(text)
    }
}

impl Drop for ControlRoom {
    fn drop(&mut self) {
        let Controls { hub, attack, layout, .. } = &*self.controls;
        hub.close();
        self.server.take();
        attack.close(layout);
        // If this fails, the next `up` overwrites the files.
        let _ = files::remove_if_there(&layout.control());
        let _ = files::remove_if_there(&layout.pace());
    }
}

fn setup(layout: &Layout, settings: &Settings, state: &State, links: Vec<Link>) -> Result<Setup, Error> {
    let params = rules::load(layout)?;
    Ok(Setup {
        network: NetworkView {
            name: params.name.clone(),
            spacing_seconds: params.spacing_seconds,
            genesis: params.genesis_hash(),
            watched: false,
            can_upgrade: !params.deployments.is_empty(),
        },
        names: state.nodes.iter().map(|node| node.name.clone()).collect(),
        links,
        wallets: wallet_views(&people::all(layout, settings)?, state.nodes.len()),
    })
}

/// The people, each with their home node. The balances are asked for later.
fn wallet_views(people: &[Person], nodes: usize) -> Vec<WalletView> {
    let view = |(index, person): (usize, &Person)| WalletView {
        name: person.name.clone(),
        address: person.address.clone(),
        node: topology::home(index, nodes),
        balance: None,
    };
    people.iter().enumerate().map(view).collect()
}

/// Batches that are kept for slow pages.
const BATCHES_KEPT: usize = 64;

/// The room, shared between the threads that feed it and the pages that show it. Events are sent in batches. A page that is too slow loses batches and gets
/// the whole state instead, so nothing piles up.
pub(crate) struct Hub {
    room: Mutex<Room>,
    nodes: Mutex<Vec<NodeState>>,
    /// Opens the RPC server of a node, by its name.
    auth: Box<dyn Fn(&str) -> Auth + Send + Sync>,
    batches: broadcast::Sender<Arc<str>>,
    is_closing: AtomicBool,
    opened: Instant,
    /// The time of day when the room was opened. The time since then is measured, so a change of the machine's clock does no harm.
    opened_ms: u64,
}

impl Hub {
    pub fn new(setup: Setup, auth: impl Fn(&str) -> Auth + Send + Sync + 'static) -> Arc<Hub> {
        Arc::new(Hub {
            room: Mutex::new(Room::new(setup)),
            nodes: Mutex::default(),
            auth: Box::new(auth),
            batches: broadcast::channel(BATCHES_KEPT).0,
            is_closing: AtomicBool::new(false),
            opened: Instant::now(),
            opened_ms: u64::try_from(since_epoch().as_millis()).unwrap_or(u64::MAX),
        })
    }

    /// The time, in milliseconds since the Unix epoch.
    pub fn now_ms(&self) -> u64 {
        let passed = u64::try_from(self.opened.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.opened_ms.saturating_add(passed)
    }

    /// Reads or changes the room. `action` also gets the time.
    pub fn with<R>(&self, action: impl FnOnce(&mut Room, u64) -> R) -> R {
        let now_ms = self.now_ms();
        action(&mut lock(&self.room), now_ms)
    }

    pub fn nodes(&self) -> Vec<NodeState> {
        lock(&self.nodes).clone()
    }

    /// Call this when nodes started, ended, or changed their addresses.
    pub fn set_nodes(&self, nodes: &[NodeState]) {
        *lock(&self.nodes) = nodes.to_vec();
        self.with(|room, _| {
            for (index, node) in nodes.iter().enumerate() {
                let addresses = node.reachable();
                let web = addresses.and_then(|addresses| addresses.web_url());
                room.process(index, node.pid, addresses.map(|addresses| addresses.listen), web);
            }
        });
    }

    /// The names of the nodes that run, each with a client.
    pub fn clients(&self) -> Vec<(String, Client)> {
        let client = |node: NodeState| {
            let client = client_with(&node.reachable()?, (self.auth)(&node.name));
            Some((node.name, client))
        };
        self.nodes().into_iter().filter_map(client).collect()
    }

    /// Ends the threads that feed the room, soon.
    pub fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    pub fn is_watched(&self) -> bool {
        self.batches.receiver_count() > 0
    }

    pub fn flush(&self) {
        // Sent under the lock, so that a new page gets each event either as part of the state or after it.
        self.with(|room, now_ms| self.send(room, now_ms));
    }

    fn send(&self, room: &mut Room, now_ms: u64) {
        let events = room.drain(now_ms);
        if !events.is_empty() && self.is_watched() {
            // Fails if the last page was closed just now.
            let _ = self.batches.send(json(&events));
        }
    }

    /// For a new page, or one that was too slow: a first batch with the whole state, and the batches after it.
    pub fn join(&self) -> (Arc<str>, broadcast::Receiver<Arc<str>>) {
        self.with(|room, now_ms| {
            self.send(room, now_ms);
            let state = Event::State(Box::new(room.snapshot(now_ms)));
            (json(&[state]), self.batches.subscribe())
        })
    }
}

fn json(events: &[Event]) -> Arc<str> {
    // Our own types can always be written as JSON.
    serde_json::to_string(events).unwrap_or_else(|_| "[]".to_owned()).into()
}
