//! The command line, the environment and the settings beside the wallet, resolved once into what commands need.

use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs, io};

use serde::{Deserialize, Serialize};
use tally_local::own_node::OwnNode;
use tally_local::testnet::{self, FindError, LocalNode, LocalTestnet, NodeError};
use tally_present::names::{self, Name, Names};
use tally_present::owners::Owners;
use tally_primitives::address::{Address, AddressError};
use tally_primitives::params::Params;
use tally_primitives::parsing::text::BYTE_ORDER_MARK;
use tally_primitives::parsing::toml_mistake::TomlMistake;
use tally_process::files::{beside, create_directory};
use tally_process::home::expand;
use tally_process::proxy::ProxyAddress;
use tally_process::{arguments, shell};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::client::{AskUser, Auth, ask_at_terminal};
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::url::{MissingScheme, lacks_scheme, rpc_url};
use tally_wallet_core::keys::Addresses;
use tally_wallet_library::events::EventSink;
use tally_wallet_library::files::replace::{folder_of, is_same_file, read_text, write_atomically};
use tally_wallet_library::files::wallet_file::{Closed, FileError, Mark, WalletFile};
use tally_wallet_library::files::{address_list, network};
use tally_wallet_library::payments::{OnlineWallet, SyncOptions, Wallet};
use tally_wallet_library::sources::light::LightClient;
use tally_wallet_library::sources::{Endpoint, Nodes, RpcNodes, Scope};
use tally_wire::peer_address::PeerAddress;

use super::advice::CONTRACT_COMMANDS;
use super::event_printer::print_events;
use super::formats::{self, UnreadableFile, first_line};
use super::options::Global;
use super::prompt::PassphraseSource;
use super::{Notices, ProgramError};

const WALLET_VARIABLE: &str = "TALLY_WALLET";
/// Nodes write 75 bytes.
const MAX_COOKIE_BYTES: u64 = 64 << 10;
/// The node's password, for `--rpc-user`.
const RPC_PASSWORD_VARIABLE: &str = "TALLY_RPC_PASSWORD";

#[derive(Debug, thiserror::Error)]
pub enum ContextError {
    #[error("there is no home directory: name the wallet with --wallet FILE")]
    NoHome,
    #[error("{cookies} --cookie for {nodes} --rpc: give one for all, or one for each")]
    CookieCount { cookies: usize, nodes: usize },
    #[error("--proxy is for light mode, but this wallet asks a node: add --light HOST:PORT")]
    ProxyWithoutLight,
    #[error("--rpc-user needs a password: set {RPC_PASSWORD_VARIABLE}, or give --rpc-password-file FILE")]
    NoPassword,
    #[error("--node names a node of the local testnet: leave out --rpc, --light and their options, such as --cookie")]
    NodeWithConnection,
    #[error(
        "--node is for the local testnet, but this wallet uses the network {network}: name its node with --rpc URL"
    )]
    NodeOfOtherNetwork { network: String },
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    Testnet(#[from] FindError),
    #[error(transparent)]
    Unreadable(#[from] UnreadableFile),
    #[error(transparent)]
    Scheme(MissingScheme),
}

#[derive(Clone, Debug)]
pub struct Context {
    pub wallet: PathBuf,
    /// See [`wallet_named`].
    pub is_named: bool,
    /// How advice names the wallet: as the owner did, or by its person. `None` for the one in the home directory.
    pub name: Option<PathBuf>,
    pub passphrase: PassphraseSource,
    pub notices: Notices,
    pub json: bool,
    pub is_background: bool,
    /// Whether the command does what is urgent for swaps and channels.
    pub(super) meets_deadlines: bool,
    /// Says whose wallet this is, if the program has chosen it.
    pub note_on_opening: Option<String>,
    /// The value of `--node`: the only node of the wallet's local testnet that the command asks.
    pub(super) node: Option<String>,
    has_typed_urls: bool,
    network: Option<String>,
    /// The settings beside the wallet, but with the nodes of the command line if it names any.
    config: Config,
}

impl Context {
    /// Arguments come before the environment, then the settings, then defaults.
    pub fn resolve(global: Global, notices: &Notices) -> Result<Context, ProgramError> {
        let wallet = match &global.wallet {
            Some(path) => path.clone(),
            None => default_wallet()?,
        };
        let config = Config::load(&wallet)?;
        Context::with_settings(wallet, config, global, notices)
    }

    pub(super) fn with_settings(
        wallet: PathBuf,
        mut config: Config,
        global: Global,
        notices: &Notices,
    ) -> Result<Context, ProgramError> {
        // The parser sees no conflict between an option before the subcommand and one after it.
        if global.node.is_some() && global.has_connection_options() {
            return Err(ContextError::NodeWithConnection.into());
        }

        let is_named = wallet_named(&global).is_some();
        let typed = typed_nodes(&global, &config.rpc)?;
        if !typed.is_empty() {
            config.rpc = typed;
            config.light.clear();
        }
        if !global.light.is_empty() {
            config.light = global.light;
        }
        if !global.seed.is_empty() {
            config.seed = global.seed;
        }
        if let Some(proxy) = global.proxy {
            if config.light.is_empty() {
                return Err(ContextError::ProxyWithoutLight.into());
            }
            config.proxy = Some(proxy);
        }

        let mut network = global.network;
        if network.as_deref().is_some_and(testnet::is_local) {
            let found = testnet::find(None).map_err(ContextError::from)?;
            network = Some(found.network_file().display().to_string());
        } else if global.node.is_some() && network.is_none() && config.network.is_none() {
            let found = testnet::find(None).map_err(|error| ContextError::Node(error.into()))?;
            network = Some(found.network_file().display().to_string());
        }

        let context = Context {
            wallet,
            is_named,
            name: global.wallet,
            passphrase: PassphraseSource::new(global.passphrase_file, notices),
            notices: notices.clone(),
            json: global.json,
            is_background: global.background,
            meets_deadlines: false,
            note_on_opening: None,
            node: global.node,
            has_typed_urls: !global.rpc.is_empty(),
            network,
            config,
        };

        if let Some(url) = global.rpc.iter().find(|url| lacks_scheme(url)) {
            let closed = Closed::read(&context.wallet).ok();
            let params = context.params(closed.as_ref().map(Closed::mark))?;
            return Err(ContextError::Scheme(MissingScheme::new(url, params.rpc_port)).into());
        }

        // Nobody should type a passphrase for a node that does not run.
        context.pinned_node()?;
        Ok(context)
    }

    /// How an advised command begins. It must mean this wallet and its `--node` also later, and in another terminal.
    pub fn command(&self) -> String {
        command_with(self.name.as_deref(), self.node.as_deref())
    }

    /// The network of the command line, else of the settings, else the one that `recorded` names.
    pub fn params(&self, recorded: Option<&Mark>) -> Result<Params, ProgramError> {
        let folder = folder_of(&self.wallet);
        Ok(match (&self.network, &self.config.network, recorded) {
            (Some(name), ..) => network::resolve(name, Path::new("."))?,
            (None, Some(name), _) => network::resolve(name, &folder)?,
            (None, None, Some(mark)) => network::resolve(&mark.network, &folder)?,
            (None, None, None) => Params::mainnet(),
        })
    }

    /// The local testnet that this wallet belongs to.
    pub fn testnet(&self) -> Option<LocalTestnet> {
        let file = match &self.network {
            Some(name) => std::path::absolute(expand(Path::new(name))).ok()?,
            None => folder_of(&self.wallet).join(expand(Path::new(self.config.network.as_ref()?))),
        };
        LocalTestnet::of_network_file(&file)
    }

    /// Warnings for the owner of a new wallet, whose network may be taken for another one.
    pub fn confusions(&self, params: &Params) -> Vec<String> {
        match (&self.network, &self.config.network) {
            (Some(name), _) => network::confusions(params, name, Path::new(".")),
            (None, Some(name)) => network::confusions(params, name, &folder_of(&self.wallet)),
            (None, None) if testnet::find(None).is_ok() => {
                vec!["this wallet is for mainnet; one for the local testnet needs --network local".to_owned()]
            }
            (None, None) => Vec::new(),
        }
    }

    /// The context of another wallet, which a state file names. The network and nodes of the command line belong to its
    /// own wallet. Those of the other one are in the settings beside it.
    pub fn for_wallet(&self, wallet: &Path) -> Result<Context, ProgramError> {
        let is_same = is_same_file(wallet, &self.wallet);
        let (network, mut config) = match is_same {
            true => (self.network.clone(), self.config.clone()),
            false => (None, Config::load(wallet)?),
        };
        // Its peers must not see this machine either.
        config.proxy = config.proxy.or_else(|| self.config.proxy.clone());
        let mut other = Context {
            wallet: wallet.to_owned(),
            is_named: true,
            name: if is_same { self.name.clone() } else { Some(wallet.to_owned()) },
            note_on_opening: None,
            node: None,
            has_typed_urls: is_same && self.has_typed_urls,
            network,
            config,
            ..self.clone()
        };

        // `--node` holds for all wallets of its testnet.
        if self.testnet().zip(other.testnet()).is_some_and(|(own, other)| is_same_file(own.dir(), other.dir())) {
            other.node = self.node.clone();
        }
        Ok(other)
    }

    /// Those of the nodes that this wallet asks, as far as they are files.
    pub(super) fn credentials_in_settings(&self) -> impl Iterator<Item = Auth> {
        let entries = self.config.rpc.iter().filter(|_| self.config.light.is_empty()).cloned();
        entries.filter_map(|it| it.cookie.map(Auth::CookieFile).or(Auth::given(it.token_file, it.certificate)))
    }

    /// The settings to write beside a new wallet.
    pub fn new_config(&self) -> Config {
        let absolute = |name: &String| match Params::by_name(name) {
            Some(_) => name.clone(),
            None => std::path::absolute(expand(Path::new(name)))
                .map_or_else(|_| name.clone(), |path| path.display().to_string()),
        };
        let network = self.network.as_ref().map(absolute).or_else(|| self.config.network.clone());
        Config { network, ..self.config.clone() }
    }

    /// Connects to none of the nodes yet. Most commands need [`Context::online`].
    pub fn with_nodes(&self, wallet: Wallet) -> Result<OnlineWallet, ProgramError> {
        Ok(OnlineWallet { nodes: self.nodes(&wallet.params)?, wallet })
    }

    /// Prints the events of this wallet and its nodes.
    fn events(&self) -> EventSink {
        print_events(&self.notices, &self.command())
    }

    pub fn sync_options(&self, scope: Scope) -> SyncOptions<'static> {
        SyncOptions { is_background: self.is_background, ..SyncOptions::new(scope) }
    }

    /// For a command that continues a swap or channel.
    pub fn sync_options_for_contract(&self) -> SyncOptions<'static> {
        SyncOptions { is_for_contract: true, ..self.sync_options(Scope::Coins) }
    }

    /// Opens the wallet, and asks for its passphrase if it has one.
    pub fn open(&self) -> Result<Wallet, ProgramError> {
        let mut wallet = self.open_without_cache()?;
        wallet.load_cache();
        Ok(wallet)
    }

    pub fn open_without_cache(&self) -> Result<Wallet, ProgramError> {
        if let Some(note) = &self.note_on_opening {
            self.notices.note(note);
        }

        let closed = Closed::read(&self.wallet)?;
        let params = self.params(Some(closed.mark()))?;
        network::check_mark(closed.mark(), &params)?;

        let is_encrypted = closed.is_encrypted();
        let mut wallet = Wallet::without_cache(self.decrypt(closed)?, params, self.events(), CONTRACT_COMMANDS)?;
        wallet.testnet = self.testnet();
        // The list would reveal what a passphrase hides.
        if !is_encrypted && self.is_of_testnet_person() {
            let addresses = Addresses::new(&wallet.account, wallet.params.address_prefix.clone());
            // Without the list, views only show fewer names.
            let _ = address_list::update(&self.wallet, addresses, wallet.file.state().rows);
        }
        Ok(wallet)
    }

    /// Opens the wallet file alone, for its keys and labels. The network of a backup may no longer exist.
    pub fn open_file(&self) -> Result<WalletFile, ProgramError> {
        let closed = Closed::read(&self.wallet)?;
        if self.network.is_some() {
            network::check_mark(closed.mark(), &self.params(None)?)?;
        }
        self.decrypt(closed)
    }

    fn decrypt(&self, closed: Closed) -> Result<WalletFile, ProgramError> {
        let passphrase = if closed.is_encrypted() { Some(self.passphrase.existing(&self.wallet)?) } else { None };
        let opened = closed.open(passphrase.as_ref());
        if let Err(FileError::WrongPassphrase { .. }) = opened {
            self.passphrase.forget(&self.wallet);
        }
        Ok(opened?)
    }

    fn is_of_testnet_person(&self) -> bool {
        let Some(testnet) = self.testnet() else { return false };
        let wallet_of = |name: &Name| testnet.dir().join(format!("{name}.wallet"));
        testnet.people().0.iter().any(|(name, _)| is_same_file(&wallet_of(name), &self.wallet))
    }

    /// Opens the wallet if that needs no question: for commands that also work without a wallet.
    pub fn open_without_asking(&self) -> Option<Wallet> {
        let closed = Closed::read(&self.wallet).ok()?;
        let params = self.params(Some(closed.mark())).ok()?;
        let passphrase = if closed.is_encrypted() { Some(self.passphrase.without_asking().ok()??) } else { None };

        let file = closed.open(passphrase.as_ref()).ok()?;
        let mut wallet = Wallet::new(file, params, self.events(), CONTRACT_COMMANDS).ok()?;
        wallet.testnet = self.testnet();
        Some(wallet)
    }

    /// Makes the error about a mistyped address show how addresses of the wallet's own network begin. Addresses are
    /// read before the wallet is opened, so that nobody types a passphrase in vain.
    pub fn with_own_prefix(&self, error: ProgramError) -> ProgramError {
        let ProgramError::Address(AddressError::Malformed { text, .. }) = &error else { return error };
        let closed = Closed::read(&self.wallet).ok();
        let params = self.params(closed.as_ref().map(Closed::mark)).ok();
        let better = params.and_then(|params| Address::parse_for(text, &params).err());
        better.map_or(error, ProgramError::from)
    }

    /// The file with the names that the owner has given to addresses.
    pub fn own_names(&self) -> PathBuf {
        beside(&self.wallet, ".names")
    }

    /// The owner's names, and those of the file in the settings.
    pub fn names(&self) -> Result<Names, ConfigError> {
        let mut names = read_names(&self.own_names())?;
        if let Some(path) = &self.config.names {
            names.0.extend(read_names(path)?.0);
        }
        Ok(names)
    }

    /// The names for what commands print. A damaged file of names must not prevent a payment to an address.
    pub fn readable_names(&self) -> Names {
        self.names_and_people().unwrap_or_default()
    }

    /// The same, with all addresses of the local testnet's people.
    pub fn owners(&self) -> Owners {
        match self.testnet() {
            Some(testnet) => testnet::address_list::read_owners(testnet.dir(), self.readable_names()),
            None => self.readable_names().into(),
        }
    }

    /// Also the people of the wallet's local testnet, unless the owner uses their names for other addresses.
    fn names_and_people(&self) -> Result<Names, ConfigError> {
        let mut names = self.names()?;
        let mut people = self.testnet().map(|testnet| testnet.people()).unwrap_or_default();
        people.0.retain(|(name, _)| names.addresses_of(name).is_empty());
        names.0.extend(people.0);
        Ok(names)
    }

    pub fn address_named(&self, name: &Name) -> Result<Address, ProgramError> {
        match self.names_and_people()?.addresses_of(name)[..] {
            [address] => Ok(address.clone()),
            [] => name.to_string().parse().map_err(|error| self.explain_unknown_name(name, error)),
            [one, other, ..] => {
                Err(ProgramError::Name { problem: format!("{name} is the name of both {one} and {other}") })
            }
        }
    }

    fn explain_unknown_name(&self, name: &Name, error: AddressError) -> ProgramError {
        match Closed::read(&self.wallet) {
            // A mistyped wallet has no names at all.
            Err(missing @ FileError::Missing { .. }) if self.name.is_some() => missing.into(),
            Err(FileError::Missing { path }) if testnet::find(None).is_err() => {
                ProgramError::NoNames { name: name.clone(), wallet: path }
            }
            _ => ProgramError::UnknownName {
                problem: format!("{}; no address has this name either", self.with_own_prefix(error.into())),
                name: name.clone(),
                testnet: self.testnet(),
            },
        }
    }

    /// The nodes of the network, or its peers in light mode. Connects to nobody yet.
    pub fn nodes(&self, params: &Params) -> Result<Nodes, ContextError> {
        if let Some(node) = self.pinned_node()? {
            let endpoint = endpoint(&RpcEntry::of_local(node), params, &self.notices)?;
            return Ok(Nodes::Rpc(Box::new(RpcNodes::pinned(endpoint, params, self.events()))));
        }
        if !self.config.light.is_empty() {
            let Config { light, seed, proxy, .. } = self.config.clone();
            let advice = ": name one with --seed HOST:PORT";
            let wallet = self.wallet.clone();
            let client = LightClient::new(light, &seed, advice, proxy, params.clone(), wallet, self.events());
            return Ok(Nodes::Light(Box::new(client)));
        }

        let entries = if self.config.rpc.is_empty() { self.usual_nodes(params) } else { self.named_nodes() };
        let endpoints = entries.iter().map(|entry| endpoint(entry, params, &self.notices)).collect::<Result<_, _>>()?;
        let ask: AskUser = if self.is_background { |_| false } else { ask_at_terminal };
        Ok(Nodes::Rpc(Box::new(RpcNodes::new(endpoints, params, self.events(), ask))))
    }

    /// The node of `--node`, at its current port.
    fn pinned_node(&self) -> Result<Option<LocalNode>, ContextError> {
        let Some(typed) = &self.node else { return Ok(None) };
        let Some(testnet) = self.testnet() else {
            let network = self.network.clone().or(self.config.network.clone()).unwrap_or_default();
            return Err(ContextError::NodeOfOtherNetwork { network });
        };
        Ok(Some(testnet.node_named(typed)?))
    }

    /// This machine's own node if it runs, else the nodes of the wallet's local testnet.
    fn usual_nodes(&self, params: &Params) -> Vec<RpcEntry> {
        match self.testnet().filter(|_| !has_own_node(params)) {
            Some(testnet) => RpcEntry::all_of(&testnet),
            None => vec![RpcEntry::default()],
        }
    }

    fn named_nodes(&self) -> Vec<RpcEntry> {
        match self.testnet().filter(|_| !self.has_typed_urls) {
            Some(testnet) => self.config.rpc.iter().map(|entry| entry.clone().following(&testnet)).collect(),
            None => self.config.rpc.clone(),
        }
    }
}

fn is_closed_local_port(url: &str) -> bool {
    let address = url.trim_start_matches("http://").trim_end_matches('/').parse::<SocketAddr>();
    address
        .is_ok_and(|address| address.ip().is_loopback() && TcpStream::connect_timeout(&address, CONNECT_LIMIT).is_err())
}

/// Without a file there are no names.
pub fn read_names(path: &Path) -> Result<Names, ConfigError> {
    let path = path.to_owned();
    match read_text(&path, names::MAX_FILE_BYTES) {
        Ok(text) => Names::from_toml(&text).map_err(|problem| ConfigError::Names { path, problem }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Names::default()),
        Err(source) => Err(ConfigError::Unreadable { path, source }),
    }
}

/// The wallet file, if this command line names it. The environment names one for all commands.
pub fn wallet_named(global: &Global) -> Option<&Path> {
    let for_all = wallet_for_all();
    global.wallet.as_deref().filter(|named| Some(*named) != for_all.as_deref())
}

fn wallet_for_all() -> Option<PathBuf> {
    arguments::variable(WALLET_VARIABLE).map(|path| expand(Path::new(&path)))
}

pub(super) fn default_wallet() -> Result<PathBuf, ContextError> {
    wallet_for_all().map_or_else(|| Ok(home()?.join("wallet")), Ok)
}

/// How a command for this wallet begins. The default wallet needs no name.
pub fn command_for(wallet: &Path) -> String {
    let is_default = default_wallet().is_ok_and(|default| is_same_file(&default, wallet));
    command_with((!is_default).then_some(wallet), None)
}

pub(super) fn command_with(name: Option<&Path>, node: Option<&str>) -> String {
    let wallet = name.map(|name| format!(" --wallet {}", shell::word(name))).unwrap_or_default();
    let node = node.map(|node| format!(" --node {}", shell::word(node))).unwrap_or_default();
    format!("wallet{wallet}{node}")
}

/// `~/.tallystick`.
fn home() -> Result<PathBuf, ContextError> {
    let home = arguments::variable("HOME").ok_or(ContextError::NoHome)?;
    Ok(PathBuf::from(home).join(".tallystick"))
}

/// The nodes of the command line. One whose URL is in the settings too gets its credentials from there.
fn typed_nodes(global: &Global, known: &[RpcEntry]) -> Result<Vec<RpcEntry>, ContextError> {
    let (cookies, nodes) = (global.cookie.len(), global.rpc.len());
    if cookies > 1 && cookies != nodes {
        return Err(ContextError::CookieCount { cookies, nodes });
    }
    let absolute = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
    let by_url = |url: &String| {
        // The settings may have `HOST:PORT`, which must be typed with `http://`.
        let found = known.iter().find(|entry| entry.url == *url || rpc_url(&entry.url, 0) == *url).cloned();
        found.unwrap_or_else(|| RpcEntry::at(url.clone()))
    };
    let has_credentials = global.rpc_user.is_some() || global.token_file.is_some() || global.certificate.is_some();
    // Credentials without --rpc are for the nodes of the settings, or for this machine's.
    let base: Vec<RpcEntry> = match global.rpc.is_empty() {
        false => global.rpc.iter().map(by_url).collect(),
        true if cookies == 0 && !has_credentials => Vec::new(),
        true if known.is_empty() => vec![RpcEntry::default()],
        true => known.to_vec(),
    };
    let with_credentials = |(index, entry): (usize, RpcEntry)| {
        if let Some(cookie) = global.cookie.get(index).or(global.cookie.first()) {
            return RpcEntry { cookie: Some(absolute(cookie)), ..RpcEntry::at(entry.url) };
        }
        if let Some(token) = &global.token_file {
            return RpcEntry { token_file: Some(absolute(token)), ..RpcEntry::at(entry.url) };
        }
        if let Some(certificate) = &global.certificate {
            return RpcEntry { certificate: Some(absolute(certificate)), ..RpcEntry::at(entry.url) };
        }
        if let Some(user) = &global.rpc_user {
            let password_file = global.rpc_password_file.as_ref().map(absolute);
            return RpcEntry { user: Some(user.clone()), password_file, ..RpcEntry::at(entry.url) };
        }
        entry
    };
    Ok(base.into_iter().enumerate().map(with_credentials).collect())
}

pub(super) fn has_own_node(params: &Params) -> bool {
    home().is_ok_and(|home| OwnNode::below(&home.join(&params.name)).url().is_some())
}

/// The credentials that the command line or the environment gives.
pub(super) fn typed_credentials(global: &Global) -> Vec<Auth> {
    // Peers need none, whatever the environment names.
    if !global.light.is_empty() {
        return Vec::new();
    }

    let cookies = global.cookie.iter().cloned().map(Auth::CookieFile);
    cookies.chain(Auth::given(global.token_file.clone(), global.certificate.clone())).collect()
}

/// The node of the command line, else this machine's, for a command without a wallet.
pub(super) fn typed_endpoint(global: &Global, params: &Params) -> Result<Endpoint, ContextError> {
    endpoint(&typed_nodes(global, &[])?.pop().unwrap_or_default(), params, &Notices::default())
}

fn endpoint(entry: &RpcEntry, params: &Params, notices: &Notices) -> Result<Endpoint, ContextError> {
    let own = home().ok().map(|home| OwnNode::below(&home.join(&params.name)));
    let given = match (&entry.cookie, &entry.user) {
        (Some(path), _) => Some(cookie(path)?),
        (None, Some(user)) => Some(Auth::UserPass { user: user.clone(), password: password(entry, notices)? }),
        (None, None) => Auth::given(entry.token_file.clone(), entry.certificate.clone()),
    };
    let url = match entry.url.as_str() {
        "" => match own.as_ref().filter(|_| given.is_none()).and_then(OwnNode::url) {
            Some(url) => url,
            None => {
                let scheme = if matches!(given, Some(Auth::Certificate(_))) { "https" } else { "http" };
                format!("{scheme}://127.0.0.1:{}", params.rpc_port)
            }
        },
        url => rpc_url(url, params.rpc_port),
    };

    let cookie_scope = if given.is_some() { CookieScope::Anywhere } else { CookieScope::OwnNode };
    let auth = given.or_else(|| own.map(|own| own.auth(&url))).unwrap_or(Auth::None);
    Ok(Endpoint { url, auth, cookie_scope })
}

/// The client reads an ordinary file itself, and again when the node has written a new cookie. A pipe can be read only
/// once.
fn cookie(path: &Path) -> Result<Auth, ContextError> {
    let is_ordinary = |found: fs::Metadata| found.is_dir() || (found.is_file() && found.len() <= MAX_COOKIE_BYTES);
    if fs::metadata(path).map_or(true, is_ordinary) {
        return Ok(Auth::CookieFile(path.to_owned()));
    }
    let cookie = formats::read_text_file(path, MAX_COOKIE_BYTES)?;
    let (user, password) = cookie.trim_end().split_once(':').unwrap_or_default();
    Ok(Auth::UserPass { user: user.to_owned(), password: password.to_owned() })
}

fn password(entry: &RpcEntry, notices: &Notices) -> Result<String, ContextError> {
    if let Some(path) = &entry.password_file {
        // Keep its spaces: the node compares the password with its own settings, letter by letter.
        return Ok(first_line(path, notices)?.trim_start_matches(BYTE_ORDER_MARK).to_owned());
    }
    env::var(RPC_PASSWORD_VARIABLE).ok().filter(|password| !password.is_empty()).ok_or(ContextError::NoPassword)
}

/// A node of this machine accepts a connection at once.
const CONNECT_LIMIT: Duration = Duration::from_millis(500);

/// Far more than the nodes and notes of any owner.
const MAX_SETTINGS_BYTES: u64 = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{} is not a wallet's configuration: {problem}", path.display())]
    Invalid { path: PathBuf, problem: String },
    #[error("{} is not a file of names: {problem}", path.display())]
    Names { path: PathBuf, problem: String },
    #[error(transparent)]
    Unwritable(#[from] FileError),
}

/// The settings beside a wallet, `FILE.toml`: its network and its nodes. They contain no secret but an account at a
/// proxy, and people may edit them.
///
/// ```toml
/// network = "network.toml"          # or mainnet, testnet, devnet; files relative to this one
/// names = "names.toml"              # more names of addresses than those of `wallet name`
///
/// light = ["192.0.2.7:9740"]         # peers for light mode, instead of nodes
/// proxy = "127.0.0.1:9050"           # a SOCKS5 proxy on the way to these peers
///
/// # `~` is the home directory in every path.
/// [[rpc]]                           # asked in this order until one answers
/// url = "http://127.0.0.1:19741"
/// cookie = "node-1/.cookie"         # or: user = "…" and password_file = "…"; or: token_file = "…"; or: certificate = "…"
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// A network's name, or a network file.
    pub network: Option<String>,
    /// A file with more names of addresses. A local testnet lists its people there.
    pub names: Option<PathBuf>,
    /// Peers for light mode. If there are any, no node is asked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub light: Vec<PeerAddress>,
    /// Public nodes that are asked for the way to a peer without an address.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seed: Vec<PeerAddress>,
    /// A SOCKS5 proxy, through which light mode connects to its peers.
    pub proxy: Option<ProxyAddress>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rpc: Vec<RpcEntry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RpcEntry {
    /// `http://host:port` or `https://host:port`; if empty, this machine's node.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub url: String,
    pub cookie: Option<PathBuf>,
    pub user: Option<String>,
    pub password_file: Option<PathBuf>,
    pub token_file: Option<PathBuf>,
    /// A certificate and its key.
    pub certificate: Option<PathBuf>,
}

impl RpcEntry {
    /// The running nodes of a testnet, or else one that cannot be reached.
    pub(super) fn all_of(testnet: &LocalTestnet) -> Vec<RpcEntry> {
        let first = RpcEntry { cookie: Some(testnet.dir().join("node-1").join(COOKIE_FILE)), ..RpcEntry::default() };
        match testnet.nodes() {
            Ok(nodes) => nodes.into_iter().map(RpcEntry::of_local).collect(),
            Err(_) => vec![first.unreachable()],
        }
    }

    /// A node of the local testnet may have another port at each start, so its cookie file identifies it. But a URL at
    /// which something listens stays: it may be the owner's proxy.
    fn following(self, testnet: &LocalTestnet) -> RpcEntry {
        let is_testnets = |cookie: &PathBuf| cookie.exists() && testnet.owner_of_cookie(cookie).is_some();
        match self.running_node(testnet) {
            Some(node) if node.rpc != self.url && is_closed_local_port(&self.url) => RpcEntry::of_local(node),
            // In the copy of a running testnet, the URL and the cookie would open the original's node.
            None if !testnet.is_running() && self.cookie.as_ref().is_some_and(is_testnets) => self.unreachable(),
            _ => self,
        }
    }

    pub(super) fn running_node(&self, testnet: &LocalTestnet) -> Option<LocalNode> {
        testnet.running_node(testnet.owner_of_cookie(self.cookie.as_ref()?)?)
    }

    /// Some commands need no node. The others reach nothing at port 0, and report the stopped testnet.
    pub(super) fn unreachable(self) -> RpcEntry {
        RpcEntry { url: "127.0.0.1:0".to_owned(), ..self }
    }

    pub(super) fn of_local(node: LocalNode) -> RpcEntry {
        RpcEntry { cookie: Some(node.cookie), ..RpcEntry::at(node.rpc) }
    }

    pub(super) fn at(url: String) -> RpcEntry {
        RpcEntry { url, ..RpcEntry::default() }
    }
}

impl Config {
    /// The settings of `savings` are in `savings.toml`.
    pub fn path_for(wallet: &Path) -> PathBuf {
        beside(wallet, ".toml")
    }

    /// Without a file the settings are empty.
    pub fn load(wallet: &Path) -> Result<Config, ConfigError> {
        let mut config = read(&Config::path_for(wallet))?.map(|(_, config)| config).unwrap_or_default();
        config.make_absolute(&folder_of(wallet));
        Ok(config)
    }

    /// Writes the settings of the wallet `wallet`. Paths below its directory are written relative to it, so that the
    /// whole directory can move.
    ///
    /// If the file has the same settings already, it stays as it is. If it has others, its old text is kept below the
    /// new settings as a comment: the owner may have written notes there, or nodes that they need again.
    pub fn save(&self, wallet: &Path) -> Result<(), ConfigError> {
        let directory = folder_of(wallet);
        let path = Config::path_for(wallet);
        let config = self.relative_to(&directory);
        let mut text = toml::to_string(&config)
            .map_err(|error| ConfigError::Invalid { path: path.clone(), problem: error.to_string() })?;
        if let Some((old_text, mut old)) = read(&path)? {
            old.make_absolute(&directory);
            if old.relative_to(&directory) == config {
                return Ok(());
            }
            text.push_str("\n# Until this wallet was made, the file said:\n");
            old_text.lines().for_each(|line| text.push_str(&format!("# {line}\n")));
        }
        create_directory(&directory).map_err(FileError::io("make the directory", &directory))?;
        write_atomically(&path, text.as_bytes())?;
        Ok(())
    }

    fn relative_to(&self, directory: &Path) -> Config {
        // A link may lead to the directory, as `/tmp` does on macOS.
        let below = |path: &Path| {
            let same = path.ancestors().skip(1).find(|ancestor| is_same_file(ancestor, directory))?;
            Some(path.strip_prefix(same).ok()?.to_owned())
        };

        let mut config = self.clone();
        config.network = config.network.map(|name| match below(Path::new(&name)) {
            Some(relative) => relative.to_string_lossy().into_owned(),
            None => name,
        });
        for path in config.path_settings().flatten() {
            if let Some(relative) = below(path) {
                *path = relative;
            }
        }
        config
    }

    /// An empty value counts as unset, as an empty variable does. As a path it would name the wallet's directory.
    fn without_empty_values(mut self) -> Config {
        self.network.take_if(|name| name.is_empty());
        for path in self.path_settings() {
            path.take_if(|path| path.as_os_str().is_empty());
        }
        self
    }

    fn make_absolute(&mut self, directory: &Path) {
        for path in self.path_settings().flatten() {
            *path = directory.join(expand(path));
        }
    }

    fn path_settings(&mut self) -> impl Iterator<Item = &mut Option<PathBuf>> {
        self.rpc
            .iter_mut()
            .flat_map(|entry| {
                [&mut entry.cookie, &mut entry.password_file, &mut entry.token_file, &mut entry.certificate]
            })
            .chain([&mut self.names])
    }
}

/// The text of a settings file, and its settings. `None` if there is no such file.
fn read(path: &Path) -> Result<Option<(String, Config)>, ConfigError> {
    let path = path.to_owned();
    let text = match read_text(&path, MAX_SETTINGS_BYTES) {
        Ok(text) => text,
        // A missing file is fine, but a broken link is an error: it may lead to a disk that is not mounted, with
        // settings that name the proxy that hides the wallet.
        Err(error) if error.kind() == io::ErrorKind::NotFound && !path.is_symlink() => return Ok(None),
        Err(source) => return Err(ConfigError::Unreadable { path, source }),
    };
    match toml::from_str(&text) {
        Ok(config) => Ok(Some((text.to_string(), Config::without_empty_values(config)))),
        Err(error) => Err(ConfigError::Invalid { path, problem: TomlMistake::new(&text, &error).to_string() }),
    }
}

#[cfg(test)]
mod tests;
