//! The state of the page, shared between the threads that feed it and the pages that show it.
//!
//! A network may run for weeks while nobody looks. The room is *in use* while a page is open, and for a while after a
//! request. At other times it follows the nodes' events, and hardly polls.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, OnceLock};
use std::time::{Duration, Instant};

use tally_local::testnet::{Chain, LocalTestnet};
use tally_net::files::Layout;
use tally_net::network::{Clock, NodeState, Person};
use tally_net::nodes::client_with;
use tally_present::owners::Owners;
use tally_primitives::params::ChainId;
use tally_primitives::sync::lock;
use tally_rpc::client::{Auth, Client};
use tally_testnet_core::topology;
use tally_ui::model::{Event, WalletView};
use tally_ui::view_model::{Setup, ViewModel};
use tokio::sync::{Notify, broadcast};
use tokio::time::{sleep, timeout};

use crate::journal::Journal;

/// Batches that are kept for slow pages.
const BATCHES_KEPT: usize = 64;

/// How long the room stays in use after a request, or after its last page has closed.
const IN_USE_FOR: Duration = Duration::from_secs(10);

/// Between two rounds of regular work while the room is not in use.
pub(crate) const IDLE_PAUSE: Duration = Duration::from_secs(10);

/// Events are sent in batches. A page that is too slow loses batches and gets
/// the whole state instead, so nothing piles up.
pub(crate) struct Hub {
    model: Mutex<ViewModel>,
    journal: Mutex<Journal>,
    nodes: Mutex<Vec<NodeState>>,
    /// Empty if the nodes run elsewhere.
    layout: OnceLock<Layout>,
    /// Opens the RPC server of a node, by its name.
    pub auth: Box<dyn Fn(&str) -> Auth + Send + Sync>,
    batches: broadcast::Sender<Arc<str>>,
    last_use: Mutex<Option<Instant>>,
    /// Wakes the tasks in [`Hub::pause`].
    use_began: Notify,
    /// Wakes the thread in [`Hub::wait_for_page`]. It belongs to the lock of `model`.
    page_opened: Condvar,
    is_closing: AtomicBool,
    pub clock: Clock,
}

impl Hub {
    pub fn new(setup: Setup, auth: impl Fn(&str) -> Auth + Send + Sync + 'static) -> Arc<Hub> {
        Arc::new(Hub {
            model: Mutex::new(ViewModel::new(setup)),
            journal: Mutex::default(),
            nodes: Mutex::default(),
            layout: OnceLock::new(),
            auth: Box::new(auth),
            batches: broadcast::channel(BATCHES_KEPT).0,
            last_use: Mutex::default(),
            use_began: Notify::new(),
            page_opened: Condvar::new(),
            is_closing: AtomicBool::new(false),
            clock: Clock::default(),
        })
    }

    /// Reads or changes the view model. `action` also gets the time.
    pub fn with<R>(&self, action: impl FnOnce(&mut ViewModel, u64) -> R) -> R {
        let now_ms = self.clock.now_ms();
        action(&mut lock(&self.model), now_ms)
    }

    /// Forgets what the nodes have reported, because they go back to a saved state.
    pub fn start_again(&self) {
        let chain = self.read_chain();
        self.with(|model, now_ms| {
            model.start_again(now_ms);
            model.chain = chain;
            *lock(&self.journal) = Journal::default();
        });
    }

    /// What an observer has read before this changed is about another chain.
    pub fn chain(&self) -> Option<ChainId> {
        self.with(|model, _| model.chain.clone())
    }

    fn read_chain(&self) -> Option<ChainId> {
        Chain::in_directory(self.layout.get()?.dir()).map(|chain| chain.id)
    }

    /// Call this if the network has a directory on this machine.
    pub fn set_layout(&self, layout: &Layout) {
        self.layout.get_or_init(|| layout.clone());
        let chain = self.read_chain();
        self.with(|model, _| model.chain = chain);
    }

    /// Reads the addresses that the people's wallets list.
    pub fn read_owners(&self) -> Owners {
        let testnet = self.layout.get().and_then(|layout| LocalTestnet::of_network_file(&layout.network_file()));
        testnet.map(|testnet| testnet.owners()).unwrap_or_default()
    }

    pub fn nodes(&self) -> Vec<NodeState> {
        lock(&self.nodes).clone()
    }

    /// Call this when nodes started, ended, or changed their addresses.
    pub fn set_nodes(&self, nodes: &[NodeState]) {
        *lock(&self.nodes) = nodes.to_vec();
        self.with(|model, _| {
            for (index, node) in nodes.iter().enumerate() {
                let addresses = node.reachable();
                let web = addresses.and_then(|addresses| addresses.web_url());
                model.process(index, node.pid, addresses.map(|addresses| addresses.listen), web);
            }
        });
    }

    /// The names of the nodes that run, each with a client.
    pub fn clients(&self) -> Vec<(String, Client)> {
        self.clients_where(|_| true)
    }

    /// As [`Hub::clients`], without the nodes that the room knows to hang: each call would wait for them.
    pub fn answering_clients(&self) -> Vec<(String, Client)> {
        self.clients_where(|index| self.with(|model, _| model.node(index).is_some_and(|view| view.answers)))
    }

    fn clients_where(&self, is_wanted: impl Fn(usize) -> bool) -> Vec<(String, Client)> {
        let mut clients = Vec::new();
        for (index, node) in self.nodes().into_iter().enumerate() {
            if let Some(addresses) = node.reachable().filter(|_| is_wanted(index)) {
                let client = client_with(&addresses, (self.auth)(&node.name));
                clients.push((node.name, client));
            }
        }
        clients
    }

    /// Ends the threads that feed the room, soon.
    pub fn close(&self) {
        self.with(|_, _| self.is_closing.store(true, Ordering::Relaxed));
        self.page_opened.notify_all();
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    pub fn is_watched(&self) -> bool {
        self.batches.receiver_count() > 0
    }

    /// Blocks until a page is open. False if the room closes.
    pub fn wait_for_page(&self) -> bool {
        drop(self.page_opened.wait_while(lock(&self.model), |_| !self.is_watched() && !self.is_closing()));
        !self.is_closing()
    }

    pub fn note_use(&self) {
        *lock(&self.last_use) = Some(Instant::now());
        self.use_began.notify_waiters();
    }

    pub fn is_in_use(&self) -> bool {
        lock(&self.last_use).is_some_and(|last| last.elapsed() < IN_USE_FOR)
    }

    /// Waits for this time while the room is in use. Otherwise waits until it is, but at most for [`IDLE_PAUSE`].
    pub async fn pause(&self, time: Duration) {
        let use_began = self.use_began.notified();
        if self.is_in_use() {
            sleep(time).await;
        } else {
            let _ = timeout(IDLE_PAUSE, use_began).await;
        }
    }

    pub fn journal(&self) -> Vec<String> {
        if !self.is_in_use() {
            self.flush();
        }
        lock(&self.journal).take_lines(self.clock.now_ms())
    }

    /// Sends the waiting events, unless the people's coins are about to follow them: a page draws each batch as one
    /// picture.
    pub fn flush(&self) {
        let is_watched = self.is_watched();
        if is_watched {
            self.note_use();
        }

        // Sent under the lock, so that a new page gets each event either as part of the state or after it.
        self.with(|model, now_ms| {
            if !is_watched || !model.waits_for_coins(now_ms) {
                self.send(model, now_ms);
            }
        });
    }

    fn send(&self, model: &mut ViewModel, now_ms: u64) {
        let events = model.drain(now_ms);
        lock(&self.journal).hear(&events, lock(&self.nodes).len(), now_ms);
        if !events.is_empty() && self.is_watched() {
            // Fails if the last page was closed just now.
            let _ = self.batches.send(json(&events));
        }
    }

    /// For a new page, or one that was too slow: a first batch with the whole state, and the batches after it.
    pub fn join(&self) -> (Arc<str>, broadcast::Receiver<Arc<str>>) {
        self.note_use();
        self.with(|model, now_ms| {
            self.page_opened.notify_all();
            self.send(model, now_ms);
            let state = Event::State(Box::new(model.snapshot(now_ms)));
            (json(&[state]), self.batches.subscribe())
        })
    }
}

/// The people, each with their home node. The balances are asked for later.
pub(crate) fn wallet_views(people: &[Person], nodes: usize) -> Vec<WalletView> {
    let view = |(index, person): (usize, &Person)| {
        WalletView::new(person.name.clone(), person.address.clone(), topology::home(index, nodes))
    };
    people.iter().enumerate().map(view).collect()
}

fn json(events: &[Event]) -> Arc<str> {
    // Our own types can always be written as JSON.
    serde_json::to_string(events).unwrap_or_else(|_| "[]".to_owned()).into()
}
