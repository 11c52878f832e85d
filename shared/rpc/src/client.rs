//! A blocking client that keeps its connection open between calls, and never waits longer than its time limit.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tally_present::clocks::Clocks;
use tally_present::fate::{Found, TransactionFate};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Fingerprint, Txid};
use tally_primitives::parsing::{printable, text};
use tally_primitives::sync::lock;
use tally_primitives::units::Height;
use tally_tls::client::Trust;
use tally_tls::first_contact::FirstContact;
use tally_tls::known::KnownServers;
use ureq::config::Config;
use ureq::unversioned::transport::{Connector, TcpConnector};
use ureq::{Agent, Body, http};

use crate::address::{AddressHistory, AddressQuery, AddressTransaction, AddressUtxo, AddressUtxos};
use crate::chain::{BlockInfo, BlockchainInfo, ChainTip, DeploymentsInfo, HeaderInfo, TxOutSetInfo};
use crate::cookie_scope::{CookieScope, is_this_machine};
use crate::error::{INVALID_ADDRESS_OR_KEY, RpcError};
use crate::jsonrpc::{Request, Response};
use crate::mempool::{FeeEstimate, MempoolEntry, MempoolInfo, MempoolQueue};
use crate::mining::{BlockTemplate, MiningInfo, OwnMiner, TemplateRequest};
use crate::network::{NetworkInfo, PeerInfo};
use crate::node_file::{self, NODE_FILE, NodeFile};
use crate::transaction::{AcceptVerdict, TransactionInfo};
use crate::{auth, token};

mod connector;
mod proxy;
mod resolver;

use connector::{Failure, TlsConnector, server_of};
use resolver::HostResolver;
pub use tally_tls::first_contact::{UnknownServer, ask_at_terminal};

/// Asks the user whether to trust a server that nobody else vouches for, as [`ask_at_terminal`] does.
pub type AskUser = fn(&UnknownServer) -> bool;

/// The longest answer in bytes. A verbose block of 1 MB with small transactions has less.
const MAX_ANSWER_BYTES: u64 = 64 << 20;

/// The longest reason of a server that refuses us, in characters.
const MAX_REASON: usize = 300;

/// The reason of a refusal if the client has sent no credentials.
const WANTS_CREDENTIALS: &str = "it wants a cookie, a password or a token";

/// How the client proves that it may use the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Auth {
    /// With the cookie, a file that the node writes into its data directory.
    CookieFile(PathBuf),
    /// With a user name and a password from the node's settings.
    UserPass {
        /// The name.
        user: String,
        /// The password in plain text; without TLS it is sent like that.
        password: String,
    },
    /// With the user name and the password of a node on this machine. They go only to that node, and only while it
    /// runs: afterwards another program may have its port.
    OwnPassword {
        /// The node's data directory.
        directory: PathBuf,
        /// The name.
        user: String,
        /// The password in plain text.
        password: String,
    },
    /// With a token that expires.
    Token(String),
    /// With the token in a file. Whoever writes a new one there need not start the program again.
    TokenFile(PathBuf),
    /// With a certificate and its key, both in this file. The key never leaves the machine. Only for `https://`.
    Certificate(PathBuf),
    /// Not at all.
    None,
}

impl Auth {
    /// With a user name and a password.
    pub fn user(user: impl Into<String>, password: impl Into<String>) -> Auth {
        Auth::UserPass { user: user.into(), password: password.into() }
    }

    /// What is in [`auth::TOKEN_VARIABLE`] or [`auth::CERTIFICATE_VARIABLE`] of the environment, if there is anything.
    pub(crate) fn from_environment() -> Option<Auth> {
        let variable = |name| std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|v| !v.is_empty());
        let certificate = || variable(auth::CERTIFICATE_VARIABLE).map(|path| Auth::Certificate(path.into()));
        variable(auth::TOKEN_VARIABLE).map(Auth::Token).or_else(certificate)
    }

    /// With the file that the user names, else with what is in the environment.
    pub fn given(token_file: Option<PathBuf>, certificate: Option<PathBuf>) -> Option<Auth> {
        let certificate = certificate.map(Auth::Certificate);
        token_file.map(Auth::TokenFile).or(certificate).or_else(Auth::from_environment)
    }

    /// Whether its file does not exist. A node's own cookie does not count, because the node deletes it when it stops.
    pub fn lacks_file(&self) -> bool {
        match self {
            Auth::CookieFile(path) => !path.ends_with(auth::COOKIE_FILE) && !path.exists(),
            Auth::TokenFile(path) | Auth::Certificate(path) => !path.exists(),
            Auth::UserPass { .. } | Auth::OwnPassword { .. } | Auth::Token(_) | Auth::None => false,
        }
    }

    /// What the node with this data directory wants: its cookie, or the user name and password of its settings, with
    /// which it writes none.
    pub fn of_node_in(directory: &Path, account: Option<(String, String)>) -> Auth {
        let cookie = directory.join(auth::COOKIE_FILE);
        match account {
            Some((user, password)) if !cookie.exists() => {
                Auth::OwnPassword { directory: directory.to_owned(), user, password }
            }
            _ => Auth::CookieFile(cookie),
        }
    }

    /// The fingerprint of the certificate that the token vouches for.
    fn fingerprint_in_token(&self) -> Option<Fingerprint> {
        let text = match self {
            Auth::Token(text) => text.clone(),
            Auth::TokenFile(path) => read_text(path).ok()?,
            _ => return None,
        };
        token::explain(&token::find(&text).ok()?).ok()?.fingerprint
    }
}

/// People copy cookies and tokens from other machines, and shells save them in their own way.
fn read_text(path: &Path) -> io::Result<String> {
    Ok(text::decode(&node_file::read(path)?)?)
}

/// Time limits of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// For making the connection.
    pub connect: Duration,
    /// For a whole call.
    pub call: Duration,
}

impl Default for Timeouts {
    fn default() -> Timeouts {
        Timeouts { connect: Duration::from_secs(3), call: Duration::from_secs(30) }
    }
}

/// Why a call gave no result.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum ClientError {
    /// Nobody answers there, or the connection broke.
    #[error("cannot reach the node at {url}: {reason}")]
    Unreachable { url: String, reason: String },
    /// A time limit has passed. A node that is too busy fails in this way, but one that is down refuses at once.
    #[error("cannot reach the node at {url}: timeout: {limit}")]
    Timeout { url: String, limit: String },
    /// The node refuses the credentials, or the file with them cannot be used.
    #[error("the node at {url} does not let us in: {reason}")]
    Unauthorized { url: String, reason: String },
    /// Nobody vouches for the node's certificate, or another one is known. Nothing was sent.
    #[error("the connection to {url} is not safe: {reason}")]
    Untrusted { url: String, reason: String },
    /// The node answered with an error.
    #[error(transparent)]
    Rpc(#[from] RpcError),
    /// The answer makes no sense. Probably another program listens there.
    #[error("the answer of {url} to {method} makes no sense: {reason}")]
    BadAnswer { url: String, method: String, reason: String },
}

impl ClientError {
    /// The error that the node answered with, if it answered.
    pub fn as_rpc(&self) -> Option<&RpcError> {
        match self {
            ClientError::Rpc(error) => Some(error),
            _ => None,
        }
    }

    /// Whether the node could not be asked at all, so that another node may help.
    pub fn is_connection_failure(&self) -> bool {
        !matches!(self, ClientError::Rpc(_))
    }
}

/// A client of one node. It may be shared between threads.
#[derive(Debug)]
pub struct Client {
    agent: Agent,
    url: String,
    auth: Auth,
    cookie_scope: CookieScope,
    timeouts: Timeouts,
    known: Option<KnownServers>,
    own_node: Option<PathBuf>,
    ask: AskUser,
    /// The certificate that the user has accepted. The file of known servers may be read-only.
    accepted: Arc<Mutex<Option<Fingerprint>>>,
    authorization: Mutex<Option<String>>,
    next_id: AtomicU64,
}

impl Client {
    /// A client of `http://host:port`, `https://host:port` or `host:port`, with the usual time limits. Nothing is opened before a call.
    pub fn new(url: impl Into<String>, auth: Auth) -> Client {
        Client::with_timeouts(url, auth, Timeouts::default())
    }

    /// A client with other time limits.
    pub fn with_timeouts(url: impl Into<String>, auth: Auth, timeouts: Timeouts) -> Client {
        let mut url = url.into();
        if !url.contains("://") {
            url.insert_str(0, "http://");
        }
        // A node's certificate is known to all who can read its data directory.
        let own_node = match &auth {
            Auth::CookieFile(path) => path.parent().map(Path::to_owned),
            Auth::OwnPassword { directory, .. } => Some(directory.clone()),
            _ => None,
        };
        let client = Client {
            agent: Agent::new_with_defaults(),
            url,
            auth,
            cookie_scope: CookieScope::Anywhere,
            timeouts,
            known: KnownServers::of_user(),
            own_node,
            ask: |_| false,
            accepted: Arc::default(),
            authorization: Mutex::new(None),
            next_id: AtomicU64::new(1),
        };
        client.connected_anew()
    }

    /// Asks the user about a server that nobody else vouches for. Without this, the client refuses such a server.
    #[must_use]
    pub fn asking(self, ask: AskUser) -> Client {
        Client { ask, ..self }
    }

    /// Connects now, without a password or a token, and asks the user if nobody else vouches for the server. This is
    /// for a program that cannot ask later. Its next call reports any failure.
    pub fn ask_now(&self, limit: Duration, ask: AskUser) {
        if self.url.starts_with("https://")
            && let Err(error) = self.send(limit, &[], None)
        {
            self.ask_about_server(&error, ask);
        }
    }

    /// Takes the known servers from this file, and not from the user's.
    #[must_use]
    pub fn remembering_in(self, path: PathBuf) -> Client {
        Client { known: Some(KnownServers::new(path)), ..self }.connected_anew()
    }

    /// Trusts the certificate of the node with this data directory.
    #[must_use]
    pub fn trusting_node_in(self, directory: &Path) -> Client {
        Client { own_node: Some(directory.to_owned()), ..self }.connected_anew()
    }

    /// Sends the cookie only to a server within `scope`, and calls any other without credentials. The client checks
    /// each time that it reads the cookie, because a node may start again at another address.
    #[must_use]
    pub fn with_cookie_scope(self, scope: CookieScope) -> Client {
        Client { cookie_scope: scope, ..self }.connected_anew()
    }

    fn connected_anew(self) -> Client {
        let config = Agent::config_builder()
            // A proxy from the environment would send the cookie to another machine.
            .proxy(None)
            .http_status_as_error(false)
            .max_redirects(0)
            .timeout_connect(Some(self.timeouts.connect))
            .user_agent(concat!("tally-rpc/", env!("CARGO_PKG_VERSION")))
            .build();
        let directory = self.own_node.clone();
        let auth = self.auth.clone();
        let accepted = Arc::clone(&self.accepted);
        let vouches =
            move |shown: Fingerprint| *lock(&accepted) == Some(shown) || auth.fingerprint_in_token() == Some(shown);
        let trust = Trust {
            server: server_of(&self.url),
            known: self.known.clone(),
            own: Box::new(move || NodeFile::read(directory.as_ref()?)?.certificate),
            first_contact: FirstContact::Check(Box::new(vouches)),
        };
        let certificate = match &self.auth {
            Auth::Certificate(path) => Some(path.clone()),
            _ => None,
        };
        let own_node = self.own_node.clone().filter(|_| self.cookie_scope != CookieScope::Anywhere);
        Client { agent: agent_with_resolver(config, trust, certificate, HostResolver { own_node }), ..self }
    }

    /// Lowers the time limit of each call to `limit`, if it is higher.
    pub fn limit_calls(&mut self, limit: Duration) {
        self.timeouts.call = self.timeouts.call.min(limit);
    }

    /// Where the node is.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Calls a method with parameters by position.
    pub fn call<T: DeserializeOwned>(&self, method: &str, params: Vec<Value>) -> Result<T, ClientError> {
        self.call_within(self.timeouts.call, method, params)
    }

    /// Calls a method with a time limit of its own (long polls).
    pub fn call_within<T: DeserializeOwned>(
        &self,
        limit: Duration,
        method: &str,
        params: Vec<Value>,
    ) -> Result<T, ClientError> {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let request = Request::new(id, method, params);
        let body = serde_json::to_vec(&request).map_err(|error| self.bad_answer(method, error))?;
        let answer = self.post(limit, method, &body)?;
        let response: Response = serde_json::from_slice(&answer).map_err(|error| self.bad_answer(method, error))?;
        let result = response.outcome?;
        if response.id.as_u64() != Some(id) {
            return Err(self.bad_answer(method, "it answers another call"));
        }
        serde_json::from_value(result).map_err(|error| self.bad_answer(method, error))
    }

    /// Sends several calls as one batch, and returns their results in the same order.
    pub fn call_batch(
        &self,
        limit: Duration,
        calls: Vec<(&str, Vec<Value>)>,
    ) -> Result<Vec<Result<Value, RpcError>>, ClientError> {
        const WHAT: &str = "a batch";
        let requests = (0u64..).zip(calls).map(|(id, (method, params))| Request::new(id, method, params));
        let requests = Vec::from_iter(requests);
        let body = serde_json::to_vec(&requests).map_err(|error| self.bad_answer(WHAT, error))?;

        let answer = self.post(limit, WHAT, &body)?;
        let mut responses: Vec<Response> =
            serde_json::from_slice(&answer).map_err(|error| self.bad_answer(WHAT, error))?;

        responses.sort_by_key(|response| response.id.as_u64());
        if !responses.iter().map(|response| response.id.as_u64()).eq((0..requests.len() as u64).map(Some)) {
            return Err(self.bad_answer(WHAT, "it answers other calls"));
        }
        Ok(responses.into_iter().map(|response| response.outcome).collect())
    }

    /// Sends a body, and returns the answer's. Each start of the node has a new cookie, which is then read again.
    fn post(&self, limit: Duration, method: &str, body: &[u8]) -> Result<Vec<u8>, ClientError> {
        let known = || lock(&self.authorization);
        let authorization = known().clone();
        if let Some(authorization) = authorization {
            let (status, answer) = self.post_once(limit, method, body, Some(&authorization))?;
            if status != 401 {
                return Ok(answer);
            }
        }
        let fresh = self.read_authorization()?;
        let (status, answer) = self.post_once(limit, method, body, fresh.as_deref())?;
        if [401, 403, 426, 429].contains(&status) {
            return Err(self.unauthorized(self.why_refused(status, &answer, fresh.is_some())));
        }

        // Each call must check again that the node runs.
        if !matches!(self.auth, Auth::OwnPassword { .. }) {
            *known() = fresh;
        }
        Ok(answer)
    }

    fn why_refused(&self, status: u16, answer: &[u8], has_sent_credentials: bool) -> String {
        let said = |otherwise: &str| {
            let text: String = String::from_utf8_lossy(answer).trim().chars().take(MAX_REASON).collect();
            if text.is_empty() { otherwise.to_owned() } else { printable::one_line(&text) }
        };
        match &self.auth {
            _ if status == 403 => {
                "it does not accept this host name: allow the name with its --rpc-allow-host, or use its IP address"
                    .to_owned()
            }
            _ if status == 426 => said("it only speaks TLS: use https://"),
            _ if status == 429 => said("it has had too many wrong passwords from here"),
            Auth::CookieFile(path) if has_sent_credentials => {
                format!("the cookie in {} is not this node's", path.display())
            }
            Auth::CookieFile(path) if path.exists() => {
                format!("{WANTS_CREDENTIALS}, and {} is only for the address in its node's {NODE_FILE}", path.display())
            }
            Auth::UserPass { user, .. } | Auth::OwnPassword { user, .. } => format!("wrong password for user {user:?}"),
            Auth::Token(_) | Auth::TokenFile(_) => said("the token is not valid there"),
            Auth::Certificate(_) => said("the certificate is not known there"),
            Auth::CookieFile(_) | Auth::None => WANTS_CREDENTIALS.to_owned(),
        }
    }

    fn post_once(
        &self,
        limit: Duration,
        method: &str,
        body: &[u8],
        authorization: Option<&str>,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        // The question comes between two connections: no handshake would wait for the user's answer.
        let mut sent = self.send(limit, body, authorization);
        if sent.as_ref().is_err_and(|error| self.ask_about_server(error, self.ask)) {
            sent = self.send(limit, body, authorization);
        }

        let mut response = sent.map_err(|error| match error {
            ureq::Error::BadUri(_) | ureq::Error::Http(_) | ureq::Error::Protocol(_) => self.bad_answer(method, error),
            ureq::Error::Other(error) => match error.downcast_ref::<Failure>() {
                Some(Failure::Distrust { .. }) => {
                    ClientError::Untrusted { url: self.url.clone(), reason: error.to_string() }
                }
                Some(Failure::OwnCertificate(_)) => self.unauthorized(error.to_string()),
                Some(Failure::Other(_)) | None => self.unreachable(error),
            },
            error => self.transport_error(error),
        })?;
        let status = response.status().as_u16();
        let answer =
            response.body_mut().with_config().limit(MAX_ANSWER_BYTES).read_to_vec().map_err(|error| match error {
                ureq::Error::BodyExceedsLimit(_) => self.bad_answer(method, error),
                error => self.transport_error(error),
            })?;
        if let Some(reason) = proxy::explain(status, &answer, body.len()) {
            return Err(self.unreachable(reason));
        }
        Ok((status, answer))
    }

    fn send(
        &self,
        limit: Duration,
        body: &[u8],
        authorization: Option<&str>,
    ) -> Result<http::Response<Body>, ureq::Error> {
        let mut request = self
            .agent
            .post(&self.url)
            .config()
            .timeout_global(Some(limit))
            .build()
            .header("content-type", "application/json");
        if let Some(value) = authorization {
            request = request.header("authorization", value);
        }
        request.send(body)
    }

    /// Asks the user if the error is an unknown certificate. Returns whether the user accepts it.
    fn ask_about_server(&self, error: &ureq::Error, ask: AskUser) -> bool {
        let ureq::Error::Other(error) = error else { return false };
        let Some(Failure::Distrust { unknown: Some(unknown), .. }) = error.downcast_ref::<Failure>() else {
            return false;
        };

        let is_accepted = ask(unknown);
        if is_accepted {
            *lock(&self.accepted) = Some(unknown.shown);
        }
        is_accepted
    }

    fn read_authorization(&self) -> Result<Option<String>, ClientError> {
        match &self.auth {
            Auth::Certificate(_) if !self.url.starts_with("https://") => {
                Err(self.unauthorized("a certificate only proves who you are with TLS: use https://".to_owned()))
            }
            Auth::None | Auth::Certificate(_) => Ok(None),
            Auth::OwnPassword { directory, .. } if !self.is_running_node(directory) => {
                Err(self.unreachable(format!("the node in {} is not running there", directory.display())))
            }
            Auth::UserPass { user, password } | Auth::OwnPassword { user, password, .. } => {
                Ok(Some(auth::basic(&format!("{user}:{password}"))))
            }
            Auth::Token(token) => self.bearer(token),
            Auth::TokenFile(path) => match read_text(path) {
                Ok(token) => self.bearer(&token),
                Err(error) => Err(self.unauthorized(format!("cannot read the token in {}: {error}", path.display()))),
            },
            Auth::CookieFile(path) => self.cookie_for_server(path),
        }
    }

    /// Whether the node with this data directory runs, and is the server of this client.
    fn is_running_node(&self, directory: &Path) -> bool {
        CookieScope::OwnNode.allows(&self.url, NodeFile::read_if_running(directory).as_ref())
    }

    /// `None` if the server must not get the cookie.
    fn cookie_for_server(&self, path: &Path) -> Result<Option<String>, ClientError> {
        // The cookie comes first, so that the address cannot be that of an earlier start.
        let cookie = self.read_cookie(path);
        let node = path.parent().and_then(NodeFile::read);
        if self.cookie_scope.allows(&self.url, node.as_ref()) {
            return cookie.map(Some);
        }

        // This may be the address of the own node, which is stopped or still starting.
        if node.is_none() && is_this_machine(&self.url) {
            let reason = format!("there is no {NODE_FILE} beside the cookie {}", path.display());
            return Err(cookie.err().unwrap_or_else(|| self.unreachable(reason)));
        }
        Ok(None)
    }

    fn read_cookie(&self, path: &Path) -> Result<String, ClientError> {
        match read_text(path) {
            Ok(cookie) => Ok(auth::basic(cookie.trim().lines().next().unwrap_or_default())),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                // The node deletes its cookie when it stops. Without a cookie it is not running.
                Err(self.unreachable(format!("there is no cookie {}", path.display())))
            }
            Err(error) => Err(self.unauthorized(format!("cannot read {}: {error}", path.display()))),
        }
    }

    /// A text that is not a token may be another secret, so it is not sent.
    fn bearer(&self, token: &str) -> Result<Option<String>, ClientError> {
        match token::find(token) {
            Ok(token) => Ok(Some(format!("Bearer {token}"))),
            Err(error) => Err(self.unauthorized(error.to_string())),
        }
    }

    fn transport_error(&self, error: ureq::Error) -> ClientError {
        match error {
            ureq::Error::Timeout(limit) => ClientError::Timeout { url: self.url.clone(), limit: limit.to_string() },
            error => self.unreachable(error),
        }
    }

    fn unreachable(&self, reason: impl ToString) -> ClientError {
        ClientError::Unreachable { url: self.url.clone(), reason: reason.to_string() }
    }

    fn unauthorized(&self, reason: String) -> ClientError {
        ClientError::Unauthorized { url: self.url.clone(), reason }
    }

    fn bad_answer(&self, method: &str, reason: impl ToString) -> ClientError {
        ClientError::BadAnswer { url: self.url.clone(), method: method.to_owned(), reason: reason.to_string() }
    }
}

/// Speaks HTTP, and TLS with a server that it trusts. Other servers of ours need it, too: those with pages.
pub fn agent(config: Config, trust: Trust, certificate: Option<PathBuf>) -> Agent {
    agent_with_resolver(config, trust, certificate, HostResolver::default())
}

fn agent_with_resolver(config: Config, trust: Trust, certificate: Option<PathBuf>, resolver: HostResolver) -> Agent {
    let tls = TlsConnector { trust: Arc::new(trust), certificate };
    Agent::with_parts(config, ().chain(TcpConnector::default()).chain(tls), resolver)
}

/// How long a long poll may wait; the node answers after 60 s at the latest.
const LONG_POLL: Duration = Duration::from_secs(75);

/// The methods that our own programs call: a function's name, parameters and result, the method, and what it is sent.
macro_rules! calls {
    ($($(#[$note:meta])* $name:ident($($param:ident: $type:ty),*) -> $result:ty = $method:literal [$($value:expr),*];)*) => {
        impl Client {
            $(
                #[doc = concat!("`", $method, "`.")]
                $(#[$note])*
                pub fn $name(&self, $($param: $type),*) -> Result<$result, ClientError> {
                    self.call($method, vec![$(json!($value)),*])
                }
            )*
        }
    };
}

calls! {
    blockchain_info() -> BlockchainInfo = "getblockchaininfo" [];
    block_count() -> Height = "getblockcount" [];
    best_block_hash() -> BlockHash = "getbestblockhash" [];
    block_hash(height: Height) -> BlockHash = "getblockhash" [height];
    block(hash: &BlockHash) -> BlockInfo = "getblock" [hash, 1];
    header(hash: &BlockHash) -> HeaderInfo = "getblockheader" [hash];
    deployments() -> DeploymentsInfo = "getdeploymentinfo" [];
    chain_tips() -> Vec<ChainTip> = "getchaintips" [];
    tx_out_set_info() -> TxOutSetInfo = "gettxoutsetinfo" [];

    mempool_info() -> MempoolInfo = "getmempoolinfo" [];
    mempool_ids() -> Vec<Txid> = "getrawmempool" [false];
    mempool_entry(txid: &Txid) -> MempoolEntry = "getmempoolentry" [txid];
    mempool_queue() -> MempoolQueue = "getmempoolqueue" [];
    estimate_fee(blocks: u32) -> FeeEstimate = "estimatesmartfee" [blocks];
    transaction(txid: &Txid) -> TransactionInfo = "getrawtransaction" [txid, 1];
    transaction_fate(txid: &Txid, output: Option<u32>) -> TransactionFate = "gettransactionfate" [txid, output];
    search(text: &str) -> Vec<Found> = "search" [text];
    /// `hex` is the encoded transaction.
    send_raw_transaction(hex: &str) -> Txid = "sendrawtransaction" [hex];
    /// Each text is an encoded transaction in hex.
    test_mempool_accept(hex: &[String]) -> Vec<AcceptVerdict> = "testmempoolaccept" [hex];

    peer_info() -> Vec<PeerInfo> = "getpeerinfo" [];
    connection_count() -> u32 = "getconnectioncount" [];
    network_info() -> NetworkInfo = "getnetworkinfo" [];
    /// `command` is `add`, `remove` or `onetry`.
    add_node(node: &str, command: &str) -> () = "addnode" [node, command];
    disconnect_node(address: &str) -> () = "disconnectnode" [address];
    ban(subnet: &str, seconds: u32) -> () = "setban" [subnet, "add", seconds];
    unban(subnet: &str) -> () = "setban" [subnet, "remove"];

    mining_info() -> MiningInfo = "getmininginfo" [];
    /// `None` if the block was taken, else why not.
    submit_block(hex: &str) -> Option<String> = "submitblock" [hex];
    generate(blocks: u32, to: &Address) -> Vec<BlockHash> = "generatetoaddress" [blocks, to];
    /// Hashes a second, 0 to rest, `None` for no limit. Returns what the miner does now.
    set_mining_limit(limit: Option<f64>) -> OwnMiner = "setmininglimit" [limit];
    /// Bytes of transactions, `None` for no cap.
    set_block_cap(bytes: Option<u64>) -> () = "setblockcap" [bytes];

    /// Returns how many seconds the node's date is ahead of the machine's clock now.
    set_clock_ahead(seconds: u32) -> u64 = "setclockahead" [seconds];
    /// In seconds.
    uptime() -> u64 = "uptime" [];
    clocks() -> Clocks = "getclocks" [];
    /// Returns the node's last text.
    stop() -> String = "stop" [];
}

impl Client {
    /// `getaddressutxos`: all coins, in however many parts.
    pub fn address_utxos(&self, addresses: &[Address]) -> Result<AddressUtxos, ClientError> {
        self.all_parts("getaddressutxos", addresses, None)
    }

    /// `getaddresshistory`; with `since` only what came after that block, and what waits in the mempool.
    pub fn address_history(
        &self,
        addresses: &[Address],
        since: Option<BlockHash>,
    ) -> Result<AddressHistory, ClientError> {
        self.all_parts("getaddresshistory", addresses, since)
    }

    /// `getblocktemplate`. With the last one's `longpollid` it waits up to a minute for something new.
    pub fn block_template(&self, longpollid: Option<&str>) -> Result<BlockTemplate, ClientError> {
        let request = TemplateRequest { longpollid: longpollid.map(str::to_owned), ..TemplateRequest::default() };
        let limit = if longpollid.is_some() { LONG_POLL } else { self.timeouts.call };
        self.call_within(limit, "getblocktemplate", vec![json!(request)])
    }

    /// `generatetoaddress` for one block within a time limit. `None` if it took too many hashes.
    pub fn generate_one(&self, limit: Duration, to: &Address) -> Result<Option<BlockHash>, ClientError> {
        let params = vec![json!(1), json!(to), json!(u64::MAX)];
        let hashes: Vec<BlockHash> = self.call_within(limit, "generatetoaddress", params)?;
        Ok(hashes.first().copied())
    }
}

/// About how many entries a part has: ten megabytes.
const PART: usize = 25_000;
/// How often the client begins again because a new block came between two parts.
const MAX_ATTEMPTS: usize = 20;

/// A part of an answer about addresses, which may be too long for one message.
trait Part: DeserializeOwned {
    type Entry;
    /// The tip for which it holds, its entries, and where the next part begins.
    fn open(&mut self) -> (BlockHash, &mut Vec<Self::Entry>, &mut Option<String>);
}

impl Part for AddressUtxos {
    type Entry = AddressUtxo;

    fn open(&mut self) -> (BlockHash, &mut Vec<AddressUtxo>, &mut Option<String>) {
        (self.tip, &mut self.utxos, &mut self.next)
    }
}

impl Part for AddressHistory {
    type Entry = AddressTransaction;

    fn open(&mut self) -> (BlockHash, &mut Vec<AddressTransaction>, &mut Option<String>) {
        (self.tip, &mut self.transactions, &mut self.next)
    }
}

impl Client {
    /// Asks again and again until all parts are there, and hold for the same tip.
    fn all_parts<T: Part>(
        &self,
        method: &str,
        addresses: &[Address],
        since: Option<BlockHash>,
    ) -> Result<T, ClientError> {
        let mut query = AddressQuery {
            addresses: addresses.iter().map(Address::to_string).collect(),
            since,
            limit: Some(PART),
            after: None,
        };
        for _ in 0..MAX_ATTEMPTS {
            query.after = None;
            let mut all: T = self.call(method, vec![json!(query)])?;
            loop {
                let (tip, entries, next) = all.open();
                query.after = next.take();
                if query.after.is_none() {
                    return Ok(all);
                }
                let mut part: T = match self.call(method, vec![json!(query)]) {
                    // A reorganisation took the block away where the last part ended.
                    Err(ClientError::Rpc(error)) if error.code == INVALID_ADDRESS_OR_KEY => break,
                    part => part?,
                };
                let (part_tip, more, after) = part.open();
                if part_tip != tip {
                    break;
                }
                entries.append(more);
                *next = after.take();
            }
        }
        Err(self.bad_answer(method, "blocks come too fast to ask for all parts"))
    }
}
