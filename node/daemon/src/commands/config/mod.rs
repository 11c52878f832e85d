//! The configuration of a node: settings as they were typed become settings as the node uses them, once.
//!
//! Options on the command line win over the environment, the environment over the configuration file, and the file over
//! defaults.

mod file;
pub mod settings;

use std::fmt::Display;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tally_kernels::engine::MAX_THREADS;
use tally_local::network_files::networks_beside;
use tally_local::node_settings;
use tally_node_core::chain::signatures::Verification;
use tally_node_core::mempool::RelayPolicy;
use tally_node_core::node::NodeConfig;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::limits::{
    BLOCK_ONLY_PEERS, DEFAULT_TRICKLE_MEAN_MS, MAX_INBOUND_PEERS, MAX_INBOUND_PER_GROUP, OUTBOUND_PEERS,
    PRIVATE_TRICKLE_INBOUND_MEAN_MS, PRIVATE_TRICKLE_MEAN_MS,
};
use tally_node_store::StoreConfig;
use tally_node_store::open::identity::genesis_in;
use tally_present::human::HashRate;
use tally_present::miner_name::MinerName;
use tally_present::twins;
use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_process::files::{MAX_SMALL_BYTES, read_text};
use tally_process::home::expand;
use tally_process::lines;
use tally_process::server::ServerAddress;
use tally_rpc::stratum;
use tally_tls::certificate::CertificateFiles;
use tally_web::site::SiteUrl;
use tally_wire::groups::is_dialable;
use tally_wire::peer_address::PeerAddress;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use crate::driver::onion::TorControl;
use crate::machine::{CommandError, Result, shortened};
use crate::mining::MineConfig;
use crate::network::AcceptPlaintext;
use crate::network::proxy::Proxy;
use crate::network::quic::UseQuic;
use crate::rpc::access::accounts::{Account, AccountError};
use file::ConfigFile;
use settings::{LocationArgs, RunArgs, Settings, StoreArgs};

#[derive(Clone, Debug)]
pub struct Config {
    /// Settings that are ignored, with the reason: for the log.
    pub notices: Vec<String>,
    pub location: Location,
    pub log: LogConfig,
    pub node: NodeConfig,
    pub listen: SocketAddr,
    pub connect: Vec<PeerAddress>,
    pub proxy: Option<Arc<Proxy>>,
    /// Tor's control port, if the node wants an onion service.
    pub onion: Option<TorControl>,
    pub discover_lan: bool,
    pub encrypt_peers: bool,
    pub accept_plaintext: AcceptPlaintext,
    pub quic: UseQuic,
    pub meeting_point: Option<SocketAddr>,
    pub rpc: RpcConfig,
    pub web_listen: Option<SocketAddr>,
    /// Only users and holders of tokens see the explorer.
    pub web_closed: bool,
    pub web_names: Option<PathBuf>,
    pub stratum_listen: Option<SocketAddr>,
    /// Address that is paid for blocks of miners that name none: by Stratum, or with the coinbase of
    /// `getblocktemplate`.
    pub payout: Option<Address>,
    pub persist_mempool: bool,
    pub mine: Option<MineConfig>,
    /// The name in the coinbase of every block that the node makes.
    pub mine_name: Option<MinerName>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// In the form of tracing's `EnvFilter`.
    pub filter: String,
    pub json: bool,
}

#[derive(Clone, Debug)]
pub struct RpcConfig {
    pub listen: SocketAddr,
    /// `user:password`, instead of a cookie.
    pub user_password: Option<String>,
    /// More users, with limits.
    pub accounts: Vec<Account>,
    /// The configuration file, if a password is in it.
    pub password_file: Option<PathBuf>,
    /// Host names that clients may use for RPC and the explorer, in addition to IP addresses and localhost.
    pub allowed_hosts: Vec<String>,
    /// The address at which people open the explorer, if the owner has named it.
    pub public_url: Option<SiteUrl>,
    /// Without it, RPC and the explorer speak plain HTTP.
    pub tls: Option<TlsConfig>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TlsConfig {
    /// The node makes a certificate.
    Own,
    Files(CertificateFiles),
}

impl Config {
    pub fn resolve(args: &RunArgs) -> Result<Self> {
        let place = args.location().map_err(CommandError::usage)?;
        let (location, file, mut notices) = resolve_location(&place)?;
        let network = place.network.as_ref().or(file.settings.location.network.as_ref());
        notices.extend(network.iter().flat_map(|name| confusions(&location, &expand(Path::new(name)))));
        let settings = args.or(file.settings.clone()).map_err(CommandError::usage)?;
        let given = Given { settings, args, file: &file };
        let settings = &given.settings;
        let mut location = location.with_store(&settings.store);
        location.store.prune_target = prune_target(&given)?;
        location.store.file_limit = settings.block_file_size.unwrap_or(location.store.file_limit);
        let params = &location.params;
        let everywhere = SocketAddr::new(IpAddr::V6(Ipv6Addr::UNSPECIFIED), params.peer_port);
        let here = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
        let mine = mine(&given, params)?;
        let proxy = proxy(&given)?;
        // A hidden node that anybody on the LAN can call is not hidden.
        let peers = if proxy.is_some() { here(params.peer_port) } else { everywhere };
        Ok(Self {
            notices,
            log: log(&given)?,
            node: resolve_node(&given, &location)?,
            listen: settings.listen.map_or(peers, |address| address.or(peers)),
            connect: settings.connect.clone(),
            onion: onion(&given)?,
            proxy,
            discover_lan: settings.peers.discover_lan.unwrap_or(false),
            encrypt_peers: encrypt_peers(&given)?,
            accept_plaintext: settings.peers.accept_plaintext.unwrap_or_default(),
            quic: quic(&given)?,
            meeting_point: settings.peers.meeting_point,
            rpc: rpc(&given, here(params.rpc_port))?,
            web_closed: settings.web_closed.unwrap_or(false),
            web_names: settings.web_names.clone(),
            web_listen: settings.web_listen.map(|address| address.or(here(params.web_port))),
            stratum_listen: settings.stratum_listen.map(|address| address.or(here(stratum::USUAL_PORT))),
            payout: payout(&given, params)?.or(mine.as_ref().map(|mine| mine.address.clone())),
            persist_mempool: !settings.no_persist_mempool.unwrap_or(false),
            mine,
            mine_name: settings.mine_name.clone(),
            location,
        })
    }
}

/// The settings of a run, and where each comes from: an error names the place to change.
struct Given<'a> {
    settings: Settings,
    args: &'a RunArgs,
    file: &'a ConfigFile,
}

impl Given<'_> {
    fn wrong(&self, key: &str, problem: impl Display) -> CommandError {
        self.file.wrong(key, self.args.given_as(key), problem)
    }
}

fn log(given: &Given<'_>) -> Result<LogConfig> {
    let args = &given.settings.log;
    let filter = args.log.as_deref().unwrap_or("info");
    // `EnvFilter` would take a space for a part of the name.
    let filter = filter.split(',').map(str::trim).collect::<Vec<_>>().join(",");
    EnvFilter::try_new(&filter).map_err(|error| given.wrong("log", format!("the log filter {filter:?}: {error}")))?;
    if let Some(word) = unknown_level(&filter) {
        let problem = format!("there is no level {word:?}; levels are off, error, warn, info, debug and trace");
        return Err(given.wrong("log", problem));
    }
    Ok(LogConfig { filter, json: args.log_json.unwrap_or(false) })
}

/// A word that is meant as a level, but is not one. `EnvFilter` takes it for a module: with `--log verbose` nothing at
/// all would be logged.
fn unknown_level(filter: &str) -> Option<&str> {
    let is_level = |word: &str| word.parse::<LevelFilter>().is_ok();
    let is_module = |word: &str| word.starts_with("tally") || word.contains(['=', ':', '[']);
    filter.split(',').find(|word| !is_level(word) && !is_module(word))
}

/// The smallest limit for pruning, in MiB: 288 full blocks, their undo data and one unfinished file of each fit in.
const MIN_PRUNE_MIB: u64 = 550;

fn prune_target(given: &Given<'_>) -> Result<Option<u64>> {
    let mib = given.settings.prune.filter(|mib| *mib > 0);
    if let Some(mib) = mib.filter(|mib| *mib < MIN_PRUNE_MIB) {
        return Err(given
            .wrong("prune", format!("{mib} is too little: at least {MIN_PRUNE_MIB} MiB are needed"))
            .with_hint("288 blocks with their undo data are always kept; 0 keeps all blocks"));
    }
    let bytes = mib.map(|mib| mib.saturating_mul(1024 * 1024));
    Ok(given.settings.prune_bytes.or(bytes))
}

fn encrypt_peers(given: &Given<'_>) -> Result<bool> {
    let is_encrypted = !given.settings.peers.plaintext_peers.unwrap_or(false);
    if let Some(pinned) = given.settings.connect.iter().find(|peer| peer.id.is_some() && !is_encrypted) {
        return Err(given
            .wrong("connect", format!("{pinned}: without encryption a peer cannot prove its identity"))
            .with_hint("leave out --plaintext-peers, or the part before the @"));
    }
    Ok(is_encrypted)
}

/// QUIC is off where it would undo another setting. If the owner wants both, the node says that it cannot.
fn quic(given: &Given<'_>) -> Result<UseQuic> {
    let peers = &given.settings.peers;
    let obstacles = [
        (peers.proxy.is_some(), "--proxy", "UDP would pass beside the proxy"),
        (peers.plaintext_peers == Some(true), "--plaintext-peers", "QUIC always encrypts"),
        (peers.max_inbound == Some(0), "--max-inbound 0", "a node that accepts no peers opens no UDP port"),
        (peers.quic == Some(UseQuic::Off), "--quic off", "only QUIC passes through routers"),
    ];
    let Some((_, option, reason)) = obstacles.into_iter().find(|(applies, ..)| *applies) else {
        return Ok(peers.quic.unwrap_or_default());
    };
    if let Some(peer) = given.settings.connect.iter().find(|peer| peer.identity_alone().is_some()) {
        return Err(given
            .wrong("connect", format!("{peer} has no address, and {option} forbids looking for it: {reason}"))
            .with_hint(format!("give ID@HOST:PORT, or leave out {option}")));
    }
    if peers.quic.is_some_and(|wanted| wanted != UseQuic::Off) {
        return Err(given.wrong("quic", reason).with_hint(format!("leave out --quic or {option}")));
    }
    if peers.meeting_point.is_some() {
        return Err(given.wrong("meeting-point", reason).with_hint(format!("leave out --meeting-point or {option}")));
    }
    Ok(UseQuic::Off)
}

const TOR_CONTROL_PORT: u16 = 9_051;
/// How to use the Tor of this machine.
const USE_TOR: &str = "--proxy 127.0.0.1:9050";

/// The proxy for connections to peers. Settings that would show beside it where this node is are refused.
fn proxy(given: &Given<'_>) -> Result<Option<Arc<Proxy>>> {
    let peers = &given.settings.peers;
    let is_onion = |place: &str| place.split(':').next().is_some_and(|host| host.to_lowercase().ends_with(".onion"));
    let Some(address) = &peers.proxy else {
        let connect = given.settings.connect.iter().map(|peer| ("connect", peer.place.to_string()));
        let mut named = connect.chain(peers.seed.iter().map(|seed| ("seed", seed.clone())));
        return match named.find(|(_, place)| is_onion(place)) {
            Some((key, place)) => Err(given
                .wrong(key, format!("{place} can only be reached through Tor"))
                .with_hint(format!("start Tor, and give {USE_TOR}"))),
            None => Ok(None),
        };
    };
    refuse_nowhere(given, "proxy", address.place())?;
    let refuse = |key, problem| Err(given.wrong(key, problem).with_hint(format!("leave out --proxy or --{key}")));
    if peers.discover_lan == Some(true) {
        return refuse("discover-lan", "it announces on the LAN the node that --proxy hides");
    }
    if peers.external_address.is_some() {
        return refuse("external-address", "it tells peers the address that --proxy hides");
    }
    Ok(Some(Arc::new(Proxy::new(address.clone()))))
}

/// Refuses an address at which nobody can be reached. Names are looked up later.
fn refuse_nowhere(given: &Given<'_>, key: &str, place: &str) -> Result<()> {
    match place.parse::<SocketAddr>() {
        Ok(SocketAddr::V6(address))
            if address.ip().is_unicast_link_local() && address.scope_id() != 0 && address.port() != 0 =>
        {
            Ok(())
        }
        Ok(address) if !is_dialable(address) => Err(given.wrong(key, format!("nobody can connect to {address}"))),
        _ => Ok(()),
    }
}

fn onion(given: &Given<'_>) -> Result<Option<TorControl>> {
    let peers = &given.settings.peers;
    if peers.onion != Some(true) {
        return Ok(None);
    }
    if peers.proxy.is_none() {
        return Err(given
            .wrong("onion", "without a proxy, peers see this machine's own address beside the onion address")
            .with_hint(format!("give {USE_TOR} too")));
    }
    let control = peers.tor_control.as_ref().map(|address| address.place(TOR_CONTROL_PORT));
    let address = control.unwrap_or_else(|| format!("{}:{TOR_CONTROL_PORT}", Ipv4Addr::LOCALHOST));
    refuse_nowhere(given, "tor-control", &address)?;
    if let Some(target) = &peers.onion_target {
        refuse_nowhere(given, "onion-target", &target.place(TOR_CONTROL_PORT))?;
    }
    Ok(Some(TorControl { address, password: peers.tor_password.clone(), target: peers.onion_target.clone() }))
}

fn rpc(given: &Given<'_>, usual: SocketAddr) -> Result<RpcConfig> {
    let settings = &given.settings;
    Ok(RpcConfig {
        listen: settings.rpc_listen.map_or(usual, |address| address.or(usual)),
        user_password: user_password(given)?,
        accounts: accounts(given)?,
        password_file: given.file.path.clone().filter(|_| given.file.settings.has_password()),
        allowed_hosts: allowed_hosts(given)?,
        public_url: public_url(given)?,
        tls: tls(given)?,
    })
}

fn tls(given: &Given<'_>) -> Result<Option<TlsConfig>> {
    let settings = &given.settings;
    Ok(match (settings.tls, &settings.tls_certificate, &settings.tls_key) {
        (_, None, Some(_)) => return Err(given.wrong("tls-key", "it needs --tls-certificate, too")),
        (Some(false), ..) | (None, None, _) => None,
        (Some(true), None, _) => Some(TlsConfig::Own),
        (_, Some(certificate), key) => Some(TlsConfig::Files(CertificateFiles {
            certificate: certificate.clone(),
            key: key.as_ref().unwrap_or(certificate).clone(),
        })),
    })
}

/// The host names that clients may use. They are compared with what clients send, so anything else would never match.
fn allowed_hosts(given: &Given<'_>) -> Result<Vec<String>> {
    let names = &given.settings.rpc_allow_host;
    let is_host = |name: &String| name.parse::<ServerAddress>().is_ok_and(|address| address.port.is_none());
    match names.iter().find(|name| !name.is_empty() && !is_host(name)) {
        Some(wrong) => {
            let problem = format!("{wrong:?} is not a host name: leave out http://, the port and the path");
            Err(given.wrong("rpc-allow-host", problem))
        }
        None => Ok(names.clone()),
    }
}

fn public_url(given: &Given<'_>) -> Result<Option<SiteUrl>> {
    let url = given.settings.public_url.as_ref().filter(|url| !url.is_empty());
    url.map(|url| url.parse().map_err(|error| given.wrong("public-url", format!("{url:?}: {error}")))).transpose()
}

fn user_password(given: &Given<'_>) -> Result<Option<String>> {
    const TOGETHER: &str = "--rpc-user and --rpc-password go together";
    match (&given.settings.rpc_user, &given.settings.rpc_password) {
        (None, None) => Ok(None),
        (Some(user), Some(_)) if user.is_empty() || user.contains(':') => {
            Err(given.wrong("rpc-user", "the name must not be empty or contain a colon"))
        }
        (Some(user), Some(password)) => Ok(Some(format!("{user}:{password}"))),
        (Some(_), None) => Err(given.wrong("rpc-user", TOGETHER)),
        (None, Some(_)) => Err(given.wrong("rpc-password", TOGETHER)),
    }
}

/// The users of `rpc-auth`. An error names their place in the list, and never quotes them: somebody may have written a
/// password there.
fn accounts(given: &Given<'_>) -> Result<Vec<Account>> {
    let wrong = |place: usize, problem: AccountError| {
        given
            .wrong("rpc-auth", format!("line {place} of the list: {problem}"))
            .with_hint("`node user NAME` makes such a line")
    };
    let lines = given.settings.rpc_auth.iter().zip(1..);
    lines.map(|(line, place)| line.parse().map_err(|problem| wrong(place, problem))).collect()
}

fn payout(given: &Given<'_>, params: &Params) -> Result<Option<Address>> {
    let parse = |text: &String| Address::parse_for(text, params).map_err(|error| given.wrong("payout", error));
    given.settings.payout.as_ref().map(parse).transpose()
}

fn mine(given: &Given<'_>, params: &Params) -> Result<Option<MineConfig>> {
    let Some(text) = &given.settings.mine else {
        return Ok(None);
    };
    let address = Address::parse_for(text, params).map_err(|error| given.wrong("mine", error))?;
    let threads = given.settings.mine_threads.unwrap_or(1);
    if !(1..=MAX_THREADS).contains(&threads) {
        return Err(given.wrong("mine-threads", format!("must be a number from 1 to {MAX_THREADS}")));
    }

    let limit = given.settings.mine_limit.map(HashRate::per_second);
    Ok(Some(MineConfig { address, threads, limit }))
}

#[derive(Clone, Debug)]
pub struct Location {
    pub params: Arc<Params>,
    pub store: StoreConfig,
}

/// How to reach this node's RPC, as far as the configuration file says it.
#[derive(Debug)]
pub struct OwnRpc {
    pub port: u16,
    pub account: Option<(String, String)>,
}

impl Location {
    /// Resolves the network and its data directory, for commands that need nothing else.
    pub fn resolve(args: &LocationArgs) -> Result<Self> {
        Self::resolve_with_rpc(args).map(|(location, _)| location)
    }

    pub fn resolve_with_rpc(args: &LocationArgs) -> Result<(Self, OwnRpc)> {
        let (location, file, notices) = resolve_location(args)?;
        notices.iter().for_each(|notice| lines::say(&format!("warning: {notice}")));
        let usual = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), location.params.rpc_port);
        let port = file.settings.rpc_listen.map_or(usual, |address| address.or(usual)).port();
        Ok((location, OwnRpc { port, account: file.settings.rpc_user.zip(file.settings.rpc_password) }))
    }

    pub fn data_dir(&self) -> &Path {
        &self.store.directory
    }

    pub fn with_store(mut self, args: &StoreArgs) -> Self {
        self.store.engine = args.index_engine.or(self.store.engine);
        self.store.cache_bytes = args.cache.map_or(self.store.cache_bytes, |mebibytes| u64::from(mebibytes) << 20);
        self.store.verification = match args.no_batch_verify {
            Some(true) => Verification::OneByOne,
            Some(false) => Verification::Batches,
            None => self.store.verification,
        };
        self
    }
}

/// Resolves the network and its data directory. Both can be set in a configuration file, which in turn is searched for in
/// the data directory. Also returns the configuration file, and a notice for each setting that is ignored.
fn resolve_location(args: &LocationArgs) -> Result<(Location, ConfigFile, Vec<String>)> {
    let (file, usual) = read_file(args)?;
    let params = params_of(args, &file)?;
    let mut notices = Vec::new();
    let data_dir = match (&args.data_dir, usual) {
        (Some(directory), _) => directory.clone(),
        (None, Some(usual)) => beside_or_elsewhere(&file, &params, usual, &mut notices),
        (None, None) => file.settings.location.data_dir.clone().map_or_else(|| default_data_dir(&params), Ok)?,
    };
    notices.extend(unread(&data_dir, &file));
    let mut store = StoreConfig::new(data_dir, params.genesis_hash());
    store.cache_bytes = size_within_memory(store.cache_bytes, 8);
    let location = Location { params: Arc::new(params), store }.with_store(&file.settings.store);
    Ok((location, file, notices))
}

/// Warnings if the genesis block of a network file belongs to another network too, or if the network can be taken for one
/// with another spelling of the genesis message.
fn confusions(Location { params, store }: &Location, network_file: &Path) -> Vec<String> {
    if Params::by_name(&network_file.display().to_string()).is_some() {
        return Vec::new();
    }
    if let Some(spelling) = genesis_in(&store.directory).and_then(|found| twins::explain_spelling(params, found)) {
        return vec![format!("the chain in {} is of another network: {spelling}", store.directory.display())];
    }
    let mut warnings = twins::warnings(params, networks_beside(network_file));
    warnings.extend(chain_beside(&store.directory, params).filter(|_| warnings.is_empty()));
    warnings
}

/// The same for another chain in `~/.tallystick`, where each directory has the name of its network.
fn chain_beside(data_dir: &Path, params: &Params) -> Option<String> {
    let usual = default_data_dir(params).ok().filter(|usual| is_same(usual, data_dir))?;
    let others = fs::read_dir(usual.parent()?).ok()?.flatten().map(|entry| entry.path());
    let genesis = params.genesis_hash();
    let twin = others.filter(|other| *other != usual && genesis_in(other) == Some(genesis)).min()?;
    Some(twins::twin_warning(&params.name, &format!("the chain in {}", twin.display())))
}

pub const CONFIG_FILE: &str = "node.toml";

/// The configuration file that was named, or else the one in the usual data directory, which is then returned too.
fn read_file(args: &LocationArgs) -> Result<(ConfigFile, Option<PathBuf>)> {
    if let Some(path) = &args.config {
        return Ok((ConfigFile::read(path)?, None));
    }
    let directory = match &args.data_dir {
        Some(directory) => directory.clone(),
        None => default_data_dir(&file::resolve_network(args.network.as_deref())?)?,
    };
    let path = directory.join(CONFIG_FILE);
    // A link without its target is an error: the disk with the settings may be missing, and they say who may log in.
    let file = if path.exists() || path.is_symlink() { ConfigFile::read(&path)? } else { ConfigFile::default() };
    Ok((file, Some(directory)))
}

fn params_of(args: &LocationArgs, file: &ConfigFile) -> Result<Params> {
    match (&args.network, &file.settings.location.network) {
        (None, Some(name)) => {
            file::resolve_network(Some(name)).map_err(|error| file.wrong("network", None, error.message))
        }
        (typed, _) => file::resolve_network(typed.as_deref()),
    }
}

/// The data directory, if the configuration file was found in the usual one. The file may name another directory, or
/// another network, which has its own. Earlier versions ignored that and kept the chain beside the file: a chain that
/// is already there stays in use.
fn beside_or_elsewhere(file: &ConfigFile, params: &Params, usual: PathBuf, notices: &mut Vec<String>) -> PathBuf {
    let (key, wanted) = match &file.settings.location.data_dir {
        Some(directory) => ("data-dir", directory.clone()),
        None => ("network", default_data_dir(params).unwrap_or_else(|_| usual.clone())),
    };
    if is_same(&wanted, &usual) {
        return usual;
    }
    let genesis = params.genesis_hash();
    if genesis_in(&usual) == Some(genesis) && genesis_in(&wanted) != Some(genesis) {
        let place = file.place_of(key).unwrap_or_else(|| key.to_owned());
        notices.push(format!(
            "{place} is ignored, because the chain is already in {usual}; to use {wanted}, stop the node and move everything but {CONFIG_FILE} there",
            usual = usual.display(),
            wanted = wanted.display(),
        ));
        return usual;
    }
    wanted
}

/// A notice about a configuration file in the data directory that is ignored because another one was named.
fn unread(data_dir: &Path, used: &ConfigFile) -> Option<String> {
    let (beside, used) = (data_dir.join(CONFIG_FILE), used.path.as_ref()?);
    if is_same(&beside, used) {
        return None;
    }
    let text = read_text(&beside, node_settings::MAX_FILE_BYTES).ok()?;
    let keys: Vec<String> = node_settings::lines(&text).into_keys().collect();
    let (beside, used, keys) = (beside.display(), used.display(), shortened(keys.join(", ")));
    (!keys.is_empty())
        .then(|| format!("{beside} is ignored, because {used} is the configuration file; unused settings: {keys}"))
}

fn is_same(a: &Path, b: &Path) -> bool {
    a == b || fs::canonicalize(a).is_ok_and(|a| fs::canonicalize(b).is_ok_and(|b| a == b))
}

pub fn default_data_dir(params: &Params) -> Result<PathBuf> {
    let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty());
    let home = home.ok_or_else(|| {
        CommandError::usage("there is no home directory to keep the chain in").with_hint("give --data-dir DIR")
    })?;
    let plain = !params.name.is_empty()
        && params.name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-' || letter == '_');
    if !plain {
        return Err(CommandError::usage(format!(
            "the network name {:?} cannot be used as a directory name",
            params.name
        ))
        .with_hint("give --data-dir DIR"));
    }
    Ok(home.join(".tallystick").join(&params.name))
}

const DEFAULT_MEMPOOL_BYTES: u64 = 300_000_000;

/// More outbound peers help nobody: each connection costs memory on both sides.
const MAX_OUTBOUND: usize = 64;

/// A node with more inbound peers needs another kind of transport.
const MAX_INBOUND: usize = 1_000;

/// Where blocks are at least this far apart, a payment can wait some seconds for its privacy.
const PRIVATE_SPACING_SECONDS: u32 = 60;

/// The node's configuration, as far as the settings decide it. The start adds what the last run left in the data
/// directory.
fn resolve_node(given: &Given<'_>, location: &Location) -> Result<NodeConfig> {
    let params = &location.params;
    let settings = &given.settings;
    let peers = &settings.peers;
    let (trickle_mean_ms, trickle_inbound_mean_ms) = trickle(settings.trickle, params);
    Ok(NodeConfig {
        relay: RelayPolicy { max_bytes: mempool_bytes(settings.mempool), ..RelayPolicy::default() },
        trickle_mean_ms,
        trickle_inbound_mean_ms: Some(trickle_inbound_mean_ms),
        max_inbound: max_inbound(given)?,
        max_upload_per_day: peers.max_upload.map(|megabytes| megabytes.saturating_mul(1_000_000)),
        minimum_chain_work: peers.minimum_chain_work.unwrap_or(Work::ZERO),
        assume_valid: peers.assume_valid,
        verification: location.store.verification,
        signals: !settings.no_signal.unwrap_or(false),
        finding: finding(given, params)?,
        ..NodeConfig::default()
    })
}

fn mempool_bytes(megabytes: Option<u32>) -> usize {
    let bytes = match megabytes {
        Some(megabytes) => u64::from(megabytes) * 1_000_000,
        None => size_within_memory(DEFAULT_MEMPOOL_BYTES, 4),
    };
    usize::try_from(bytes).unwrap_or(usize::MAX)
}

/// Mean delays before a payment is announced, to outbound and to inbound peers.
fn trickle(mean_ms: Option<u64>, params: &Params) -> (u64, u64) {
    match mean_ms {
        Some(mean_ms) => (mean_ms, mean_ms),
        None if params.spacing_seconds >= PRIVATE_SPACING_SECONDS => {
            (PRIVATE_TRICKLE_MEAN_MS, PRIVATE_TRICKLE_INBOUND_MEAN_MS)
        }
        None => (DEFAULT_TRICKLE_MEAN_MS, DEFAULT_TRICKLE_MEAN_MS),
    }
}

fn max_inbound(given: &Given<'_>) -> Result<usize> {
    let count = given.settings.peers.max_inbound.unwrap_or(MAX_INBOUND_PEERS);
    if count > MAX_INBOUND {
        return Err(given.wrong("max-inbound", format!("must be at most {MAX_INBOUND}")));
    }
    Ok(count)
}

/// How the node finds peers by itself. One that has addresses to stay connected to looks for no others, unless it is told
/// to. An identity alone is not enough: other peers must say where it is.
fn finding(given: &Given<'_>, params: &Params) -> Result<FindingConfig> {
    let peers = &given.settings.peers;
    let has_address = given.settings.connect.iter().any(|peer| peer.identity_alone().is_none());
    let has_its_peers = has_address && peers.discover_lan != Some(true);
    let full_peers = peers.max_outbound.unwrap_or(if has_its_peers { 0 } else { OUTBOUND_PEERS });
    if full_peers > MAX_OUTBOUND {
        return Err(given.wrong("max-outbound", format!("must be at most {MAX_OUTBOUND}")));
    }
    // An address must come with a host: this one is refused.
    let nowhere = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), params.peer_port);
    let own_address = peers.external_address.map(|address| address.or(nowhere));
    if let Some(address) = own_address.filter(|address| !is_dialable(*address)) {
        return Err(given.wrong("external-address", format!("nobody can connect to {address}")));
    }
    if let Some(seed) = peers.seed.iter().find(|seed| seed.contains('/')) {
        return Err(given.wrong("seed", format!("{seed:?} is not a host: leave out http:// and the path")));
    }
    Ok(FindingConfig {
        full_peers,
        block_only_peers: if full_peers == 0 { 0 } else { BLOCK_ONLY_PEERS },
        groups: peers.address_groups.unwrap_or_default(),
        seeds: peers.seed.clone(),
        own_address,
        behind_proxy: peers.proxy.is_some(),
        max_inbound_per_group: peers.max_inbound_per_group.unwrap_or(MAX_INBOUND_PER_GROUP),
        ..FindingConfig::default()
    })
}

/// The default size of a cache in bytes, but at most the memory that the process may use, divided by `part`: so the system
/// does not kill a node in a small container. Sizes that the operator sets do not change.
fn size_within_memory(usual: u64, part: u64) -> u64 {
    let groups = read_text(Path::new("/proc/self/cgroup"), MAX_SMALL_BYTES).unwrap_or_default();
    limit(Path::new(GROUPS), &groups).map_or(usual, |limit| usual.min(limit / part))
}

/// Linux shows the control groups and their limits in this directory.
const GROUPS: &str = "/sys/fs/cgroup";

/// The lowest limit in bytes of the groups in `/proc/self/cgroup`; `None` if there is none.
fn limit(directory: &Path, groups: &str) -> Option<u64> {
    groups.lines().filter_map(|line| group_limit(directory, line)).min()
}

/// The limit of the group in one line: `0::/GROUP`, or `8:memory:/GROUP` for cgroups version 1.
fn group_limit(directory: &Path, line: &str) -> Option<u64> {
    let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
    let (directory, file) = if controllers.is_empty() {
        (directory.to_owned(), "memory.max")
    } else if controllers.split(',').any(|name| name == "memory") {
        (directory.join("memory"), "memory.limit_in_bytes")
    } else {
        return None;
    };
    // The parent groups limit the process too. In a container, the topmost directory is the container's own group,
    // whatever the line says.
    let read =
        |group: &Path| read_text(&directory.join(group).join(file), MAX_SMALL_BYTES).ok()?.trim().parse::<u64>().ok();
    Path::new(group.trim_start_matches('/')).ancestors().filter_map(read).min()
}

#[cfg(test)]
mod tests;
