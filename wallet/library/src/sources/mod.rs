//! Where the wallet learns about the chain and hands over its payments: nodes that its owner trusts, or in light mode peers whose answers it checks as far as it can.

pub mod light;
mod package;
mod scan;
mod testnet_search;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use light::{LightClient, LightError, and};
use serde_json::{Value, json};
use tally_present::twins::explain_spelling;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_process::threads;
use tally_rpc::client::{AskUser, Auth, Client, ClientError, Timeouts};
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::error::{IN_WARMUP, INTERNAL_ERROR, INVALID_ADDRESS_OR_KEY, RpcError, VERIFY_ALREADY_IN_CHAIN};
use tally_rpc::transaction::TransactionInfo;
use tally_wallet_core::keys::KeysError;

use crate::events::{Disagreement, EventSink, SourceEvent};

pub use scan::{MAX_ADDRESSES, Scope, coins_at, read_coins, read_history, scan_chain, stop_watching_far};
pub use tally_local::testnet::LocalTestnet;
pub use tally_wallet_core::plan::Parents;
pub use testnet_search::{find_node_with, search_testnet};

pub type Result<T, E = NodesError> = core::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum NodesError {
    #[error("{}: {}", if *is_running { "no node gives a usable answer" } else { "no node can be reached" }, reasons.join("; "))]
    Unreachable {
        /// One line for each node.
        reasons: Vec<String>,
        /// The directory of their local testnet, if they are all down.
        testnet: Option<PathBuf>,
        /// Whether a node runs all the same: it is starting or slow, or its answer makes no sense.
        is_running: bool,
    },
    /// Nodes answer, but each refuses our credentials, or must not get them.
    #[error("{}", reasons.join("; "))]
    Unauthorized {
        reasons: Vec<String>,
        /// Whether nobody vouches for the certificate of one of them.
        is_untrusted: bool,
    },
    #[error("the node at {url} refused: {source}")]
    Refused { url: String, source: RpcError },
    /// After this, nobody can say whether the transaction is on its way.
    #[error("payment {txid} may have been sent, but the answer is missing: {}", reasons.join("; "))]
    Unanswered { txid: Txid, reasons: Vec<String> },
    #[error(
        "the node at {url} is on another network: its genesis is {found}, that of {network} is {expected}{}",
        and(spelling)
    )]
    WrongNetwork {
        url: String,
        network: String,
        expected: Box<BlockHash>,
        found: Box<BlockHash>,
        /// How the two network files differ, if only letters do that look alike.
        spelling: Option<String>,
    },
    #[error("the node's answer is invalid: it names {address}, which was not asked about")]
    Foreign { address: Address },
    #[error("the node's answer is invalid: its amounts overflow")]
    Overflow,
    #[error("the node's answer is invalid: it does not belong to the request")]
    UnexpectedAnswer,
    #[error("the chain moved {restarts} times while the wallet looked at it; try again")]
    Restless { restarts: u32 },
    #[error(transparent)]
    Keys(#[from] KeysError),
    #[error(transparent)]
    Light(#[from] LightError),
}

impl NodesError {
    /// Whether nobody answered: then the wallet goes by what it remembers, or the request is made again later.
    pub fn is_unreachable(&self) -> bool {
        matches!(
            self,
            NodesError::Unreachable { .. }
                | NodesError::Unanswered { .. }
                | NodesError::Light(LightError::NoPeer { .. })
        )
    }

    /// Whether light mode cannot answer this question at all.
    pub fn needs_node(&self) -> bool {
        matches!(self, NodesError::Light(LightError::NeedsNode))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Relatives {
    /// The fees of the payment and of everything that spends from it.
    pub fees_below: Amount,
    /// The payment with everything that it spends from. `None` if its fee is unknown.
    pub above: Option<Parents>,
}

#[derive(Debug)]
pub enum Nodes {
    /// Asked by JSON-RPC, and believed.
    Rpc(Box<RpcNodes>),
    /// Peers whose answers are checked: the light mode.
    Light(Box<LightClient>),
}

impl Nodes {
    pub fn light_client(&mut self) -> Option<&mut LightClient> {
        match self {
            Nodes::Rpc(_) => None,
            Nodes::Light(client) => Some(client),
        }
    }

    /// See [`RpcNodes::pinned`].
    pub fn is_pinned(&self) -> bool {
        matches!(self, Nodes::Rpc(nodes) if nodes.is_pinned)
    }

    pub fn count(&self) -> usize {
        match self {
            Nodes::Rpc(nodes) => nodes.nodes.len(),
            Nodes::Light(client) => client.peer_count(),
        }
    }

    /// Lowers the time that each node may take for an answer.
    pub fn limit_calls(&mut self, limit: Duration) {
        match self {
            Nodes::Rpc(nodes) => nodes.nodes.iter_mut().for_each(|node| node.client.limit_calls(limit)),
            Nodes::Light(client) => client.limit_calls(limit),
        }
    }

    /// Runs `work`, and fetches each transaction only once for it. Afterwards the node may have lost one.
    pub fn fetching_once<T>(&mut self, work: impl FnOnce(&mut Nodes) -> T) -> T {
        if let Nodes::Rpc(nodes) = self {
            nodes.fetched = Fetched { free_bytes: MAX_FETCHED_BYTES, ..Fetched::default() };
        }
        let result = work(self);
        if let Nodes::Rpc(nodes) = self {
            nodes.fetched = Fetched::default();
        }
        result
    }

    /// Asks the node that answered last. If it cannot be reached or is still starting, asks the next one. Any answer is final, also an error:
    /// other nodes are not asked for a second opinion.
    pub fn ask<T>(&mut self, call: impl Fn(&Client) -> Result<T, ClientError>) -> Result<T, NodesError> {
        match self {
            Nodes::Rpc(nodes) => nodes.ask(&call),
            Nodes::Light(_) => Err(LightError::NeedsNode.into()),
        }
    }

    /// Hands a transaction to a node. If the chain has it already, that is a success. The wallet's own payments leave through `LockedState::broadcast`.
    pub fn submit(&mut self, transaction: &Transaction) -> Result<(), NodesError> {
        self.submit_with(transaction, &[])
    }

    /// Nodes refuse very high fees as mistakes. This tells them that the fee is meant.
    pub fn submit_at_any_fee(&mut self, transaction: &Transaction) -> Result<(), NodesError> {
        self.submit_with(transaction, &[json!(0)])
    }

    /// Submits a child with a parent that nodes may refuse alone, at any fee. Light mode sends only the child.
    pub fn submit_package(&mut self, parent: &Transaction, child: &Transaction) -> Result<(), NodesError> {
        let Nodes::Rpc(nodes) = self else { return self.submit_at_any_fee(child) };
        let package = [parent, child].map(|member| hex::encode(encode::encode(member)));

        nodes.hand_over(child.txid(), &|node| {
            let answer = node.call("submitpackage", vec![json!(package), json!(0)])?;
            Ok(package::check_accepted(&answer, parent, child)?)
        })
    }

    fn submit_with(&mut self, transaction: &Transaction, options: &[Value]) -> Result<(), NodesError> {
        let arguments = [&[json!(hex::encode(encode::encode(transaction)))], options].concat();
        match self {
            Nodes::Rpc(nodes) => nodes.hand_over(transaction.txid(), &|node| {
                node.call::<Txid>("sendrawtransaction", arguments.clone()).map(drop)
            }),
            Nodes::Light(client) => client.broadcast(transaction).map_err(|error| match error {
                LightError::Unanswered { reasons } => NodesError::Unanswered { txid: transaction.txid(), reasons },
                error => error.into(),
            }),
        }
    }

    /// A transaction of the chain or the mempool. A node that sends another one than asked for counts as unreachable.
    pub fn raw_transaction(&mut self, txid: &Txid) -> Result<Transaction, NodesError> {
        match self {
            Nodes::Rpc(nodes) => nodes.raw_transaction(txid),
            Nodes::Light(client) => {
                let known = client.transactions().and_then(|known| known.transaction(txid));
                known.cloned().ok_or_else(|| LightError::NeedsNode.into())
            }
        }
    }

    /// A transaction that has recently left the chain or the mempool.
    pub fn lost_transaction(&mut self, txid: &Txid) -> Option<Transaction> {
        let found = match self {
            Nodes::Rpc(nodes) => nodes.ask(&|node| node.transaction_fate(txid, None)).ok()?.transaction,
            Nodes::Light(client) => client.transactions()?.forgotten(txid)?.clone(),
        };
        (found.txid() == *txid).then_some(found)
    }

    /// `None` if the chain is shorter.
    pub fn block_hash(&mut self, height: Height) -> Result<Option<BlockHash>> {
        match self {
            Nodes::Rpc(nodes) => nodes.block_hash(height),
            Nodes::Light(client) => Ok(client.block_hash(height)),
        }
    }

    /// Whether a coin exists, and neither the chain nor the mempool spends it. `None` without a node's answer.
    pub fn is_unspent(&mut self, coin: OutPoint) -> Option<bool> {
        let found = self.ask(|node| node.call::<Value>("gettxout", vec![json!(coin.txid), json!(coin.index)]));
        Some(!found.ok()?.is_null())
    }

    /// What an unconfirmed payment depends on, and what depends on it. `None` if the payment is confirmed or unknown.
    pub fn relatives(&mut self, txid: &Txid) -> Result<Option<Relatives>, NodesError> {
        let nodes = match self {
            Nodes::Rpc(nodes) => nodes,
            Nodes::Light(client) => return Ok(client.transactions().and_then(|known| known.relatives(txid))),
        };
        Ok(known(nodes.ask(&|node| node.mempool_entry(txid)))?.map(|entry| {
            let size = usize::try_from(entry.ancestorsize).unwrap_or(usize::MAX);
            let above = Some(Parents { size, fee: entry.fees.ancestor });
            Relatives { fees_below: entry.fees.descendant, above }
        }))
    }

    /// A transaction with the coins that it spends and its place in the chain.
    pub fn describe(&mut self, txid: &Txid) -> Result<TransactionInfo, NodesError> {
        match self {
            Nodes::Rpc(nodes) => nodes.ask(&|node| node.call("getrawtransaction", vec![json!(txid), json!(2)])),
            Nodes::Light(client) => client.describe(txid).ok_or_else(|| LightError::NeedsNode.into()),
        }
    }
}

/// `None` if the node does not know what it was asked about.
pub fn known<T>(answer: Result<T, NodesError>) -> Result<Option<T>, NodesError> {
    match answer {
        Ok(answer) => Ok(Some(answer)),
        Err(NodesError::Refused { source, .. }) if source.code == INVALID_ADDRESS_OR_KEY => Ok(None),
        Err(error) if error.needs_node() => Ok(None),
        Err(error) => Err(error),
    }
}

pub fn unless_refused<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(NodesError::Refused { .. }) => Ok(None),
        answer => answer.map(Some),
    }
}

/// How long other nodes may take to name their best block. One that is down must not delay the command.
const PATIENCE: Timeouts = Timeouts { connect: Duration::from_millis(500), call: Duration::from_secs(3) };
/// What `testnet up` keeps beside its nodes, whether they run or not.
const TESTNET_FILES: [&str; 2] = ["network.toml", "settings.json"];
/// Nodes may differ by this many blocks while a new block spreads.
const USUAL_LEAD: u32 = 2;

#[derive(Clone, Debug)]
pub struct Endpoint {
    /// `http://host:port`.
    pub url: String,
    pub auth: Auth,
    pub cookie_scope: CookieScope,
}

impl Endpoint {
    pub fn client(&self, timeouts: Timeouts) -> Client {
        Client::with_timeouts(&self.url, self.auth.clone(), timeouts).with_cookie_scope(self.cookie_scope)
    }
}

#[derive(Debug)]
pub struct RpcNodes {
    nodes: Vec<Node>,
    /// The node that answered last is asked first.
    current: usize,
    params: Params,
    genesis: BlockHash,
    is_compared: bool,
    /// See [`RpcNodes::with_one`].
    is_bound: bool,
    is_pinned: bool,
    fetched: Fetched,
    events: EventSink,
}

/// See [`Nodes::fetching_once`].
#[derive(Debug, Default)]
struct Fetched {
    transactions: BTreeMap<Txid, Transaction>,
    free_bytes: usize,
}

const MAX_FETCHED_BYTES: usize = 8 << 20;

#[derive(Debug)]
struct Node {
    endpoint: Endpoint,
    client: Client,
    is_checked: bool,
    /// Whether its last failure was that of a running node.
    is_running: bool,
    /// Whether its last failure was its certificate.
    is_untrusted: bool,
}

impl Node {
    fn note_failure(&mut self, error: &ClientError) {
        self.is_untrusted = matches!(error, ClientError::Untrusted { .. });
        self.is_running = match error {
            ClientError::Rpc(_) => true,
            ClientError::BadAnswer { .. } | ClientError::Timeout { .. } => self.is_checked,
            ClientError::Unreachable { .. } | ClientError::Unauthorized { .. } | ClientError::Untrusted { .. } => false,
        };
    }
}

/// Whether the node may have carried out a call whose answer never arrived.
fn is_answer_lost(error: &ClientError) -> bool {
    match error {
        ClientError::Unreachable { .. } | ClientError::Timeout { .. } | ClientError::BadAnswer { .. } => true,
        ClientError::Rpc(_) | ClientError::Unauthorized { .. } | ClientError::Untrusted { .. } => false,
    }
}

impl RpcNodes {
    /// Connects to nobody yet. `ask` decides about a node whose certificate nobody else vouches for.
    pub fn new(endpoints: Vec<Endpoint>, params: &Params, events: EventSink, ask: AskUser) -> RpcNodes {
        let node = |endpoint: Endpoint| {
            let client = endpoint.client(Timeouts::default()).asking(ask);
            Node { endpoint, client, is_checked: false, is_running: false, is_untrusted: false }
        };
        RpcNodes {
            nodes: endpoints.into_iter().map(node).collect(),
            current: 0,
            params: params.clone(),
            genesis: params.genesis_hash(),
            is_compared: false,
            is_bound: false,
            is_pinned: false,
            fetched: Fetched::default(),
            events,
        }
    }

    /// The node of a local testnet that the owner has named for one command. It may be on the other side of a split.
    /// So a sync only observes it: the wallet sends it nothing unasked, and does not remember its chain.
    pub fn pinned(endpoint: Endpoint, params: &Params, events: EventSink) -> RpcNodes {
        RpcNodes { is_pinned: true, ..RpcNodes::new(vec![endpoint], params, events, |_| false) }
    }

    /// Runs `work` with a single node. If that fails, everything begins again with the next one: two nodes may have different mempools, and half an answer
    /// of each shows a coin as free that is spent.
    pub(super) fn with_one<T>(
        &mut self,
        mut work: impl FnMut(&mut RpcNodes) -> Result<T, NodesError>,
    ) -> Result<T, NodesError> {
        let (mut reasons, mut is_any_unreachable) = (Vec::new(), self.nodes.is_empty());
        for _ in 0..self.nodes.len() {
            self.is_bound = true;
            let result = work(self);
            self.is_bound = false;
            match result {
                Err(NodesError::Unreachable { reasons: more, is_running, .. }) => {
                    self.nodes[self.current].is_running = is_running;
                    is_any_unreachable = true;
                    reasons.extend(more);
                }
                Err(NodesError::Unauthorized { reasons: more, .. }) => reasons.extend(more),
                result => return result,
            }
            self.current = (self.current + 1) % self.nodes.len();
        }
        Err(self.failure(reasons, is_any_unreachable))
    }

    fn raw_transaction(&mut self, txid: &Txid) -> Result<Transaction> {
        if let Some(known) = self.fetched.transactions.get(txid) {
            return Ok(known.clone());
        }

        let hex: String = self.ask(&|node| node.call("getrawtransaction", vec![json!(txid), json!(0)]))?;
        match encode::decode_hex::<Transaction>(&hex, MAX_ENCODED_SIZE) {
            Ok(transaction) if transaction.txid() == *txid => {
                if let Some(rest) = self.fetched.free_bytes.checked_sub(hex.len() / 2) {
                    self.fetched.free_bytes = rest;
                    self.fetched.transactions.insert(*txid, transaction.clone());
                }
                Ok(transaction)
            }
            _ => {
                let reasons = vec![format!("the node's answer is not transaction {txid}")];
                Err(NodesError::Unreachable { reasons, testnet: None, is_running: true })
            }
        }
    }

    fn block_hash(&mut self, height: Height) -> Result<Option<BlockHash>> {
        unless_refused(self.ask(&|node| node.block_hash(height)))
    }

    /// Submits a transaction. A node that breaks off may have it all the same: then a refusal by the next one proves nothing.
    fn hand_over(&mut self, txid: Txid, submit: &dyn Fn(&Client) -> Result<(), ClientError>) -> Result<(), NodesError> {
        let doubts = RefCell::new(Vec::new());
        let submitted = self.ask(&|node| {
            // If this fails, the node has not got the transaction.
            node.block_hash(Height::GENESIS)?;
            submit(node).inspect_err(|error| {
                if is_answer_lost(error) {
                    doubts.borrow_mut().push(error.to_string());
                }
            })
        });
        match (submitted, doubts.into_inner()) {
            (Ok(_), _) => Ok(()),
            (Err(NodesError::Refused { source, .. }), _) if source.code == VERIFY_ALREADY_IN_CHAIN => Ok(()),
            // A node that stops in the middle of the call may have passed the transaction on.
            (Err(NodesError::Refused { url, source }), mut reasons) if source.code == INTERNAL_ERROR => {
                reasons.push(format!("the node at {url} failed: {source}"));
                Err(NodesError::Unanswered { txid, reasons })
            }
            (Err(error), reasons) if reasons.is_empty() => Err(error),
            (Err(NodesError::Refused { url, source }), mut reasons) => {
                reasons.push(format!("the node at {url} refused: {source}"));
                Err(NodesError::Unanswered { txid, reasons })
            }
            (Err(_), reasons) => Err(NodesError::Unanswered { txid, reasons }),
        }
    }

    pub(super) fn ask<T>(&mut self, call: &dyn Fn(&Client) -> Result<T, ClientError>) -> Result<T, NodesError> {
        let mut reasons = Vec::new();
        let mut is_any_unreachable = self.nodes.is_empty();
        let count = if self.is_bound { 1 } else { self.nodes.len() };

        for index in (0..self.nodes.len()).cycle().skip(self.current).take(count) {
            self.current = index;
            match self.check(index)?.and_then(|()| call(&self.nodes[index].client)) {
                Ok(answer) => return Ok(answer),
                Err(ClientError::Rpc(source)) if source.code != IN_WARMUP => {
                    return Err(NodesError::Refused { url: self.nodes[index].client.url().to_owned(), source });
                }
                Err(error) => {
                    self.nodes[index].note_failure(&error);
                    is_any_unreachable |=
                        !matches!(error, ClientError::Unauthorized { .. } | ClientError::Untrusted { .. });
                    reasons.push(error.to_string());
                }
            }
        }
        if !self.is_bound {
            self.current = 0;
        }
        Err(self.failure(reasons, is_any_unreachable))
    }

    /// Why no node can be used.
    fn failure(&self, reasons: Vec<String>, is_any_unreachable: bool) -> NodesError {
        if let Some(directory) = self.testnet_of_stopped_nodes() {
            let reasons = vec![self.describe_stopped(directory)];
            return NodesError::Unreachable { reasons, testnet: Some(directory.to_owned()), is_running: false };
        }

        let is_running = self.nodes.iter().any(|node| node.is_running);
        let is_untrusted = self.nodes.iter().any(|node| node.is_untrusted);
        match is_any_unreachable {
            true => NodesError::Unreachable { reasons, testnet: None, is_running },
            false => NodesError::Unauthorized { reasons, is_untrusted },
        }
    }

    /// The testnet in `directory` may run without the nodes of this wallet.
    fn describe_stopped(&self, directory: &Path) -> String {
        let testnet = format!("the local testnet in {}", directory.display());
        if !LocalTestnet::at(directory).is_some_and(|testnet| testnet.is_running()) {
            return format!("{testnet} is stopped");
        }

        let names = self.nodes.iter().filter_map(|node| match &node.endpoint.auth {
            Auth::CookieFile(cookie) => cookie.parent()?.file_name()?.to_str(),
            _ => None,
        });
        match Vec::from_iter(names)[..] {
            [name] => format!("{name} of {testnet} is down"),
            ref names => format!("{} of {testnet} are down", names.join(", ")),
        }
    }

    /// The directory of the local testnet that these nodes belong to, if none of them runs. A node removes its cookie when it stops, but
    /// `testnet up` leaves the network's files beside the nodes' directories.
    fn testnet_of_stopped_nodes(&self) -> Option<&Path> {
        let mut found = None;
        for node in &self.nodes {
            // A wallet's settings name the cookies of a testnet.
            let Endpoint { auth: Auth::CookieFile(cookie), cookie_scope: CookieScope::Anywhere, .. } = &node.endpoint
            else {
                return None;
            };
            let directory = cookie.parent()?.parent()?;
            // A crash leaves the cookie behind.
            let may_run = cookie.exists() && LocalTestnet::at(directory).is_none_or(|testnet| testnet.nodes().is_ok());
            if may_run || !TESTNET_FILES.iter().all(|name| directory.join(name).is_file()) {
                return None;
            }
            found = Some(directory);
        }
        found
    }

    /// Asks the other nodes, once in a command, whether they know the same chain as the one that answered. A node that cannot be reached is
    /// left out.
    pub fn compare(&mut self, height: Height, tip: BlockHash) {
        if self.is_compared || self.nodes.len() < 2 {
            return;
        }
        self.is_compared = true;
        let ours = self.nodes[self.current].client.url();
        let others = self.nodes.iter().filter(|node| node.client.url() != ours).map(|node| node.endpoint.clone());
        let disagreements = thread::scope(|scope| {
            let ask = |other: Endpoint| {
                threads::beside(scope, move || {
                    let client = other.client(PATIENCE);
                    find_disagreement(&client, height, tip).map(|found| (client.url().to_owned(), found))
                })
            };
            let asked: Vec<_> = others.map(ask).collect();
            asked.into_iter().filter_map(|thread| thread.join().ok().flatten()).collect::<Vec<_>>()
        });
        for (other, disagreement) in disagreements {
            self.events.emit(SourceEvent::NodesDisagree { first: ours.to_owned(), other, disagreement });
        }
    }

    /// Refuses a node of another network. The inner error is one that another node may not have.
    fn check(&mut self, index: usize) -> Result<Result<(), ClientError>, NodesError> {
        let node = &mut self.nodes[index];
        if node.is_checked {
            return Ok(Ok(()));
        }
        match node.client.block_hash(Height::GENESIS) {
            Ok(found) if found == self.genesis => {
                node.is_checked = true;
                Ok(Ok(()))
            }
            Ok(found) => Err(NodesError::WrongNetwork {
                url: node.client.url().to_owned(),
                network: self.params.name.clone(),
                expected: Box::new(self.genesis),
                found: Box::new(found),
                spelling: explain_spelling(&self.params, found),
            }),
            Err(error) => Ok(Err(error)),
        }
    }
}

/// How a node's chain differs from one with this best block.
fn find_disagreement(client: &Client, height: Height, tip: BlockHash) -> Option<Disagreement> {
    if client.block_hash(height).ok()? != tip {
        return Some(Disagreement::Fork { height });
    }

    let best = client.block_count().ok()?;
    (best > height.saturating_add(USUAL_LEAD)).then_some(Disagreement::OtherIsAhead { first: height, other: best })
}
