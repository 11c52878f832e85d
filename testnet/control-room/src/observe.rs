//! Feeds the page. A thread for each node listens to the node's events, and asks by RPC for what they leave out. When
//! the node ends, the thread waits until it runs again. The network's owner decides nothing by what these threads read.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_net::files;
use tally_net::network::Addresses;
use tally_net::nodes::client_with;
use tally_present::miner_name::MinerName;
use tally_present::owners::Owners;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::ChainId;
use tally_primitives::parsing::printable;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, OutPoint};
use tally_primitives::units::Height;
use tally_rpc::auth;
use tally_rpc::chain::{BlockTransactions, ChainTip, ChainTipStatus, HeaderInfo};
use tally_rpc::client::{Auth, Client, ClientError};
use tally_rpc::events::{EVENT_METHOD, Event, Topic};
use tally_rpc::mempool::MempoolEntry;
use tally_rpc::network::{Arrival, PeerInfo};
use tally_rpc::transaction::{InputInfo, TransactionInfo};
use tally_ui::model::PulseKind;
use tally_ui::view_model::{Ask, Decoded, Described, Report, Sender, ViewModel};
use tungstenite::client::IntoClientRequest;
use tungstenite::{Message, WebSocket};

use crate::hub::{Hub, IDLE_PAUSE};

const CONNECT_LIMIT: Duration = Duration::from_secs(2);

/// How long to wait for an event before looking after other things, while the room is in use or has a question.
const SHORT_WAIT: Duration = Duration::from_millis(250);

/// How often a node is asked for its state, while the room is in use or transactions come and go.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// How soon it is asked again after its peers changed.
const ASK_SOON: Duration = Duration::from_millis(250);

/// How often it is asked for branches that no event told of.
const BRANCHES_EVERY: Duration = Duration::from_secs(5);

/// How often it is asked who sent it new blocks and transactions, and for how many of the latest.
const SENDERS_EVERY: Duration = Duration::from_millis(40);
const SENDERS_AT_ONCE: usize = 64;

/// Between two payments that are read before the room hears of them, so that a flood does not hold up the events.
const READ_AHEAD_PAUSE: Duration = Duration::from_millis(50);

/// Before the next attempt to connect.
const PAUSE: Duration = Duration::from_millis(200);

/// Payments that are read from a mempool when their events were missed.
const PAYMENTS_AT_ONCE: usize = 20;

/// A mempool with more payments than this is not read.
const MAX_MEMPOOL: u64 = 1_000;

/// Blocks that are read at once, from a new one down to a known one.
const BLOCKS_AT_ONCE: usize = 150;

/// A branch with more headers than this above its last complete block is left out.
const MAX_HEADERS_ABOVE: u32 = 20;

/// The beginning of the names that our node and our wallet send.
const OUR_PROGRAMS: &str = "tallystick";

/// More would not fit beside a node on the stage.
const MAX_GUESTS: usize = 3;

struct Observer {
    hub: Arc<Hub>,
    index: usize,
    identities: Arc<Identities>,
    has_news: Arc<AtomicBool>,
}

/// The address at which we reach each node, by the node id that it proves to its peers: those may reach it at another
/// address, such as that of a cable. Without encrypted connections, nodes have no id, and the page cannot show their
/// links.
type Identities = Mutex<BTreeMap<String, KnownNode>>;

struct KnownNode {
    index: usize,
    listen: SocketAddr,
}

/// Observes all nodes until the room closes. Sets `has_news` when a node has events or other warnings, or is silent.
pub fn observe(hub: &Arc<Hub>, nodes: usize, has_news: &Arc<AtomicBool>) {
    let identities = Arc::default();
    for index in 0..nodes {
        let has_news = Arc::clone(has_news);
        let observer = Observer { hub: Arc::clone(hub), index, identities: Arc::clone(&identities), has_news };
        // We do not wait for the thread: it ends soon after the room closes.
        thread::spawn(move || observer.run());
    }
}

struct Over;

impl<E: std::error::Error> From<E> for Over {
    fn from(_: E) -> Over {
        Over
    }
}

impl Observer {
    fn run(self) {
        while !self.hub.is_closing() {
            if let Some(node) = self.hub.nodes().get(self.index)
                && let Some(addresses) = node.reachable()
            {
                // Whatever ended the connection, the answer is to open another one.
                let _ = Session::open(&self, addresses, (self.hub.auth)(&node.name))
                    .and_then(|mut session| session.watch());
                self.hub.with(|model, now_ms| model.no_answer(self.index, now_ms));
                self.has_news.store(true, Ordering::Relaxed);
            }
            thread::sleep(PAUSE);
        }
    }

    fn sender_of(&self, arrival: Option<&Arrival>) -> Sender {
        let Some(Arrival { peer: Some(_), node_id, .. }) = arrival else { return Sender::Nobody };
        let Some(node_id) = node_id else { return Sender::Unknown };
        lock(&self.identities).get(node_id).map_or(Sender::Stranger, |node| Sender::Node(node.index))
    }

    /// The addresses, as the room knows them, of the nodes to which this node is linked.
    fn linked(&self, peers: &[PeerInfo]) -> Vec<SocketAddr> {
        let known = lock(&self.identities);
        peers.iter().filter_map(|peer| known.get(peer.node_id.as_ref()?).map(|node| node.listen)).collect()
    }
}

struct Session<'a> {
    observer: &'a Observer,
    /// [`Hub::chain`] when the session began.
    chain: Option<ChainId>,
    client: Client,
    socket: WebSocket<TcpStream>,
    asked: Instant,
    branches: Instant,
    /// Whether the node's peers changed since it was asked last.
    ask_soon: bool,
    /// Whether its mempool changed since it was asked last.
    has_traffic: bool,
    /// Whether it dropped a branch since it was asked for its branches.
    has_dropped_branch: bool,
    lost: bool,
    has_read_earlier_payments: bool,
    last_read_ahead: Instant,
    /// New blocks and transactions whose senders the node must still be asked for.
    untraced: VecDeque<(PulseKind, String)>,
    traced: Instant,
    /// The node's warnings when it was asked last. No event reports them.
    warnings: Vec<String>,
}

impl<'a> Session<'a> {
    fn open(observer: &'a Observer, addresses: Addresses, auth: Auth) -> Result<Session<'a>, Over> {
        let chain = observer.hub.chain();
        let socket = subscribe(&addresses, &user_password(&auth)?)?;
        let client = client_with(&addresses, auth);
        if let Some(identity) = client.network_info()?.node_id {
            lock(&observer.identities).insert(identity, KnownNode { index: observer.index, listen: addresses.listen });
        }
        let now = Instant::now();
        Ok(Session {
            observer,
            chain,
            client,
            socket,
            asked: now,
            branches: now,
            ask_soon: false,
            has_traffic: false,
            has_dropped_branch: false,
            lost: true,
            has_read_earlier_payments: false,
            last_read_ahead: now,
            untraced: VecDeque::new(),
            traced: now,
            warnings: Vec::new(),
        })
    }

    /// Returns when the room closes, and fails when the node ends.
    fn watch(&mut self) -> Result<(), Over> {
        while !self.observer.hub.is_closing() {
            let wait = if !self.untraced.is_empty() {
                SENDERS_EVERY
            } else if self.ask_interval() < IDLE_PAUSE {
                SHORT_WAIT
            } else {
                ASK_EVERY
            };
            self.socket.get_ref().set_read_timeout(Some(wait))?;
            match self.socket.read() {
                Ok(Message::Text(text)) => {
                    if let Some(event) = event(&text) {
                        self.handle(event)?;
                    }
                }
                Ok(Message::Close(_)) => return Err(Over),
                Ok(_) => {}
                Err(tungstenite::Error::Io(error))
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
                Err(_) => return Err(Over),
            }
            self.ask_what_is_due()?;
        }
        Ok(())
    }

    /// Changes the view model. Fails if the network was restored, because events of the old chain may still be unread.
    fn update<R>(&self, change: impl FnOnce(&mut ViewModel, u64) -> R) -> Result<R, Over> {
        self.observer.hub.with(|model, now_ms| (model.chain == self.chain).then(|| change(model, now_ms))).ok_or(Over)
    }

    fn handle(&mut self, event: Event) -> Result<(), Over> {
        self.observer.has_news.store(true, Ordering::Relaxed);
        self.has_traffic |= event.topic() == Some(Topic::Transactions);
        self.has_dropped_branch |= matches!(event, Event::TipChanged { reorg_depth: 1.., .. });
        match &event {
            Event::BlockConnected { hash, .. } => self.untraced.push_back((PulseKind::Block, hash.to_string())),
            Event::TransactionAccepted { txid, .. } if self.is_crowd_payment(txid) => {}
            Event::TransactionAccepted { txid, .. } => self.untraced.push_back((PulseKind::Payment, txid.to_string())),
            _ => {}
        }
        if self.untraced.len() > SENDERS_AT_ONCE {
            self.untraced.pop_front();
        }

        let details = self.read_ahead(&event)?;
        let ask = self.update(|model, now_ms| {
            let ask = model.hear(self.observer.index, &event, now_ms);
            if let Some(details) = &details {
                details.show(model);
            }
            ask
        })?;

        match ask {
            Some(Ask::Block(hash, height)) if self.wants(&hash, height) => self.describe(hash)?,
            Some(Ask::State) => self.ask_soon = true,
            Some(Ask::Everything) => self.lost = true,
            Some(Ask::Block(..)) | None => {}
        }
        Ok(())
    }

    fn ask_interval(&self) -> Duration {
        if self.ask_soon {
            ASK_SOON
        } else if self.has_traffic || self.observer.hub.is_in_use() {
            ASK_EVERY
        } else {
            IDLE_PAUSE
        }
    }

    fn ask_what_is_due(&mut self) -> Result<(), Over> {
        if !self.untraced.is_empty() && self.traced.elapsed() >= SENDERS_EVERY {
            self.traced = Instant::now();
            self.ask_for_senders()?;
        }
        if self.lost || self.asked.elapsed() >= self.ask_interval() {
            self.asked = Instant::now();
            self.ask_soon = false;
            self.has_traffic = false;
            self.ask()?;
        }
        if self.lost || self.has_dropped_branch || self.branches.elapsed() >= BRANCHES_EVERY.max(self.ask_interval()) {
            self.branches = Instant::now();
            self.has_dropped_branch = false;
            self.ask_for_branches()?;
        }
        if std::mem::take(&mut self.lost) {
            self.ask_for_payments()?;
        }
        if !self.has_read_earlier_payments {
            self.ask_for_earlier_payments()?;
        }
        self.ask_what_is_lost()?;
        self.ask_who_pays()
    }

    fn ask_for_senders(&mut self) -> Result<(), Over> {
        let items = std::mem::take(&mut self.untraced);
        let ids: Vec<&String> = items.iter().map(|(_, id)| id).collect();
        let senders = match self.client.call::<Vec<Option<Arrival>>>("getarrivals", vec![json!(ids)]) {
            Ok(arrivals) => arrivals.iter().map(|arrival| self.observer.sender_of(arrival.as_ref())).collect(),
            Err(ClientError::Unreachable { .. } | ClientError::Timeout { .. }) => return Err(Over),
            Err(_) => vec![Sender::Unknown; items.len()],
        };

        self.observer.hub.with(|model, now_ms| {
            for ((kind, id), sender) in items.iter().zip(senders) {
                model.reported(*kind, id, sender, self.observer.index, now_ms);
            }
        });
        Ok(())
    }

    fn ask_what_is_lost(&self) -> Result<(), Over> {
        let node = self.observer.index;
        while let Some(payment) = self.update(|model, _| model.dropped_payment(node))? {
            match self.client.transaction_fate(&payment.txid, None) {
                Ok(fate) if fate.status.is_lost() => {
                    self.update(|model, _| model.payments.mark_lost(node, &payment.txid))?
                }
                // An error of the method means that this node has never seen the payment.
                Ok(_) | Err(ClientError::Rpc(_)) => {}
                Err(_) => return Err(Over),
            }
        }
        Ok(())
    }

    /// Asks for the payer and the receiver of a payment, if the room does not know them yet.
    fn ask_who_pays(&self) -> Result<(), Over> {
        let node = self.observer.index;
        let Some(txid) = self.observer.hub.with(|model, now_ms| model.payments.payment_to_name(node, now_ms)) else {
            return Ok(());
        };
        if let Some(payment) = self.read_payment(&txid)? {
            self.observer.hub.with(|model, _| payment.show(model));
        }
        Ok(())
    }

    fn read_payment(&self, txid: &Txid) -> Result<Option<PaymentDetails>, Over> {
        match self.client.call("getrawtransaction", vec![json!(txid), json!(2)]) {
            Ok(info) => Ok(Some(PaymentDetails { info, owners: self.observer.hub.read_owners() })),
            // The payment left the mempool in the meantime.
            Err(ClientError::Rpc(_)) => Ok(None),
            Err(_) => Err(Over),
        }
    }

    /// The room must get a replacement together with its details, or the page would show a second payment at first.
    /// No event says in time that a transaction is one, so this reads each new payment of a rush hour.
    fn read_ahead(&mut self, event: &Event) -> Result<Option<PaymentDetails>, Over> {
        let Event::TransactionAccepted { txid, .. } = event else { return Ok(None) };
        let is_due = self.last_read_ahead.elapsed() >= READ_AHEAD_PAUSE;
        if !is_due || !self.observer.hub.with(|model, _| model.is_new_in_rush_hour(txid)) {
            return Ok(None);
        }

        let details = self.read_payment(txid);
        self.last_read_ahead = Instant::now();
        details
    }

    fn ask(&mut self) -> Result<(), Over> {
        let chain = self.client.blockchain_info()?;
        self.observer.has_news.fetch_or(chain.warnings != self.warnings, Ordering::Relaxed);
        self.warnings = chain.warnings;

        let mempool = self.client.mempool_info()?.size;
        let peers = self.client.peer_info()?;
        let miner = self.client.mining_info()?.miner;
        let report = Report {
            height: chain.blocks,
            tip: chain.bestblockhash,
            mempool,
            peers: u32::try_from(peers.len()).unwrap_or(u32::MAX),
            dialled: self.observer.linked(&peers),
            limit: miner.as_ref().map(|miner| miner.limit.unwrap_or(miner.hashespersec)),
            hashrate: miner.map_or(0.0, |miner| miner.hashespersec.round()),
            guests: guests(&peers),
            deployments: self.client.deployments()?.deployments,
        };
        self.update(|model, _| model.report(self.observer.index, &report))
    }

    /// Reads the missing blocks of all branches. Blocks below a known tip may be missing too, if the thread that should
    /// have read them failed.
    fn ask_for_branches(&self) -> Result<(), Over> {
        let mut other_tips = BTreeSet::new();
        for tip in self.client.chain_tips()? {
            let Some((hash, height)) = self.last_to_describe(&tip)? else {
                continue;
            };
            if tip.status != ChainTipStatus::Active {
                other_tips.insert((height, hash));
            }

            let missing = self.observer.hub.with(|model, now_ms| model.first_missing(hash, height, now_ms));
            if let Some(hash) = missing {
                self.describe(hash)?;
            }
        }
        self.update(|model, _| model.set_other_tips(self.observer.index, &other_tips))
    }

    /// The highest complete and valid block of a branch, if it is recent. Above it there may be headers without blocks,
    /// or blocks that break a rule.
    fn last_to_describe(&self, tip: &ChainTip) -> Result<Option<(BlockHash, Height)>, Over> {
        if !matches!(tip.status, ChainTipStatus::Invalid | ChainTipStatus::HeadersOnly) {
            return Ok(Some((tip.hash, tip.height)));
        }
        let above = tip.branchlen.saturating_sub(tip.connectedlen);
        let height = Height::new(tip.height.get().saturating_sub(above));
        let is_recent = self.observer.hub.with(|model, _| model.is_recent(height));
        if tip.connectedlen == 0 || above > MAX_HEADERS_ABOVE || !is_recent {
            return Ok(None);
        }
        let mut hash = tip.hash;
        for _ in 0..above {
            hash = self.client.header(&hash)?.previousblockhash.ok_or(Over)?;
        }
        Ok(Some((hash, height)))
    }

    /// Reads the latest payments from the mempool, because their events were missed.
    fn ask_for_payments(&self) -> Result<(), Over> {
        if self.client.mempool_info()?.size > MAX_MEMPOOL {
            return Ok(());
        }
        let entries: BTreeMap<Txid, MempoolEntry> = self.client.call("getrawmempool", vec![json!(true)])?;
        let mut entries: Vec<(Txid, MempoolEntry)> = entries.into_iter().collect();
        entries.retain(|(txid, _)| !self.is_crowd_payment(txid));
        entries.sort_by_key(|(_, entry)| entry.time);
        for (txid, entry) in entries.iter().rev().take(PAYMENTS_AT_ONCE).rev() {
            let size = u32::try_from(entry.vsize).unwrap_or(u32::MAX);
            let node = self.observer.index;
            self.update(|model, now_ms| model.waiting(node, *txid, entry.fees.base, size, now_ms))?;
        }
        Ok(())
    }

    /// Names the payments that were confirmed before the room opened, or before the network was saved.
    fn ask_for_earlier_payments(&mut self) -> Result<(), Over> {
        let Some(txids) = self.update(|model, _| model.earlier_payments(self.observer.index))? else { return Ok(()) };
        self.has_read_earlier_payments = true;

        let mut payments = Vec::new();
        for txid in txids {
            payments.extend(self.read_payment(&txid)?);
        }
        self.update(|model, _| {
            for PaymentDetails { info, owners } in payments {
                let payment = decoded(&info);
                model.payments.learn_owners(&payment, &owners);
                model.list_earlier(
                    &payment,
                    info.fee.unwrap_or_default(),
                    u32::try_from(info.size).unwrap_or(u32::MAX),
                );
            }
        })
    }

    fn is_crowd_payment(&self, txid: &Txid) -> bool {
        self.observer.hub.with(|model, _| model.is_crowd_payment(txid))
    }

    fn wants(&self, hash: &BlockHash, height: Height) -> bool {
        self.observer.hub.with(|model, now_ms| model.wants(hash, height, now_ms))
    }

    /// Reads a block, and those before it that the room does not know.
    fn describe(&self, hash: BlockHash) -> Result<(), Over> {
        let mut next = Some(hash);
        for _ in 0..BLOCKS_AT_ONCE {
            let Some(hash) = next else {
                return Ok(());
            };
            let block = self.read(&hash).inspect_err(|_| self.not_described(&hash))?;
            let below = Height::new(block.height.get().saturating_sub(1));
            self.update(|model, now_ms| model.block(&block, now_ms))?;
            next = block.prev.filter(|prev| self.wants(prev, below));
        }
        // The others are found by `ask_for_branches`.
        next.iter().for_each(|hash| self.not_described(hash));
        Ok(())
    }

    fn not_described(&self, hash: &BlockHash) {
        self.observer.hub.with(|model, _| model.not_described(hash));
    }

    /// The owner of the reward, for a block whose coinbase names nobody.
    fn ask_for_miner(&self, header: &HeaderInfo, coinbase: &Txid) -> Option<MinerName> {
        let arguments = vec![json!(coinbase), json!(0), json!(header.hash)];
        let hex: String = self.client.call("getrawtransaction", arguments).ok()?;
        let coinbase = encode::decode_hex(&hex, MAX_ENCODED_SIZE).ok()?;

        self.observer.hub.read_owners().miner(&coinbase, header.height)
    }

    fn read(&self, hash: &BlockHash) -> Result<Described, Over> {
        match self.client.block(hash) {
            Ok(block) => {
                let BlockTransactions::Ids(txids) = block.tx else {
                    return Err(Over);
                };
                let miner = block.miner.or_else(|| self.ask_for_miner(&block.header, txids.first()?)).map(String::from);
                Ok(described(&block.header, miner, txids))
            }
            // The node has only its header.
            Err(ClientError::Rpc(_)) => Ok(described(&self.client.header(hash)?, None, Vec::new())),
            Err(_) => Err(Over),
        }
    }
}

/// The names of peers that run another program than ours.
fn guests(peers: &[PeerInfo]) -> Vec<String> {
    let names = peers.iter().filter(|peer| peer.inbound).map(|peer| printable::one_line(&peer.subver));
    names.filter(|name| !name.is_empty() && !name.starts_with(OUR_PROGRAMS)).take(MAX_GUESTS).collect()
}

fn described(header: &HeaderInfo, miner: Option<String>, txids: Vec<Txid>) -> Described {
    Described {
        hash: header.hash,
        prev: header.previousblockhash,
        height: header.height,
        time: header.time,
        work: header.chainwork,
        miner,
        transactions: header.n_tx,
        txids,
    }
}

/// `user:password`, which the WebSocket needs. A cookie has this form already.
fn user_password(auth: &Auth) -> Result<String, Over> {
    match auth {
        Auth::CookieFile(path) => {
            let cookie = files::read(path)?;
            Ok(String::from_utf8(cookie)?.trim_end().to_owned())
        }
        Auth::UserPass { user, password } => Ok(format!("{user}:{password}")),
        Auth::None | Auth::OwnPassword { .. } | Auth::Token(_) | Auth::TokenFile(_) | Auth::Certificate(_) => Err(Over),
    }
}

/// A transaction with the coins that it spends, and the owners of addresses at that time.
struct PaymentDetails {
    info: TransactionInfo,
    owners: Owners,
}

impl PaymentDetails {
    fn show(&self, model: &mut ViewModel) {
        let payment = decoded(&self.info);
        model.payments.learn_owners(&payment, &self.owners);
        model.payments.decoded(&payment);
        model.payments.link_versions(&payment, spent_coins(&self.info));
    }
}

fn decoded(info: &TransactionInfo) -> Decoded {
    let spends = info.vin.iter().filter_map(|input| match input {
        InputInfo::Spend(spend) => spend.prevout.as_ref().map(|coin| coin.address.clone()),
        InputInfo::Coinbase { .. } => None,
    });
    let pays = info.vout.iter().map(|output| (output.address.clone(), output.value));
    Decoded { txid: info.txid, spends: spends.collect(), pays: pays.collect() }
}

fn spent_coins(info: &TransactionInfo) -> BTreeSet<OutPoint> {
    let coins = info.vin.iter().filter_map(|input| match input {
        InputInfo::Spend(spend) => Some(OutPoint { txid: spend.txid, index: spend.vout }),
        InputInfo::Coinbase { .. } => None,
    });
    coins.collect()
}

/// Opens a WebSocket and subscribes to everything.
fn subscribe(addresses: &Addresses, user_password: &str) -> Result<WebSocket<TcpStream>, Over> {
    let stream = TcpStream::connect_timeout(&addresses.rpc, CONNECT_LIMIT)?;
    stream.set_read_timeout(Some(CONNECT_LIMIT))?;
    stream.set_write_timeout(Some(CONNECT_LIMIT))?;
    let mut request = format!("ws://{}/", addresses.rpc).into_client_request()?;
    let authorization = auth::basic(user_password).parse()?;
    request.headers_mut().insert("authorization", authorization);
    let (mut socket, _) = tungstenite::client(request, stream)?;
    let subscribe = json!({ "jsonrpc": "2.0", "id": 1, "method": "subscribe", "params": [Topic::ALL] });
    socket.send(Message::text(subscribe.to_string()))?;
    Ok(socket)
}

/// The event in a message; `None` for other messages and for unknown events.
fn event(text: &str) -> Option<Event> {
    let mut message: Value = serde_json::from_str(text).ok()?;
    if message["method"] != EVENT_METHOD {
        return None;
    }
    serde_json::from_value(message["params"].take()).ok()
}
