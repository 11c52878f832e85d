//! Every setting of `node run`, declared once: as an option, as a variable of the environment, and as a key of the
//! configuration file.
//!
//! A doc comment here is the option's text in `--help`. A new setting also needs an example in `FORMS` of
//! [`tally_local::node_settings`], which a test checks, a heading in [`HEADINGS`], and a place in
//! [`Config::resolve`](crate::commands::config::Config::resolve), where it gets its default.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use serde::Deserialize;
use serde::de::value::Error as ValueError;
use serde::de::{DeserializeOwned, IntoDeserializer};
use tally_node_store::index::engine::Engine;
use tally_present::human::HashRate;
use tally_present::miner_name::MinerName;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_process::help::{self, Groups};
use tally_process::listen::ListenAddress;
use tally_process::proxy::ProxyAddress;
use tally_process::server::ServerAddress;
use tally_wire::groups::AddressGroups;
use tally_wire::peer_address::PeerAddress;

use crate::network::AcceptPlaintext;
use crate::network::quic::UseQuic;

/// The headings of the help. Only the options of [`LocationArgs`] have none.
const HEADINGS: &Groups = &[
    (
        "Peers",
        &[
            "listen",
            "connect",
            "seed",
            "discover-lan",
            "max-outbound",
            "max-inbound",
            "max-inbound-per-group",
            "address-groups",
            "max-upload",
            "trickle",
            "plaintext-peers",
            "accept-plaintext",
        ],
    ),
    (
        "NAT and Tor",
        &["external-address", "quic", "meeting-point", "proxy", "onion", "onion-target", "tor-control", "tor-password"],
    ),
    (
        "RPC and TLS",
        &["rpc-listen", "rpc-user", "rpc-password", "rpc-auth", "rpc-allow-host", "tls", "tls-certificate", "tls-key"],
    ),
    ("Explorer", &["web-listen", "web-closed", "web-names", "public-url"]),
    ("Mining", &["mine", "mine-threads", "mine-limit", "mine-name", "stratum-listen", "payout", "no-signal"]),
    (
        "Chain",
        &[
            "prune",
            "index-engine",
            "cache",
            "mempool",
            "no-persist-mempool",
            "assume-valid",
            "no-batch-verify",
            "minimum-chain-work",
        ],
    ),
    ("Log", &["log", "log-json"]),
];

/// All settings of `node run`.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Settings {
    #[command(flatten)]
    #[serde(skip)]
    pub location: LocationArgs,
    #[command(flatten)]
    #[serde(skip)]
    pub store: StoreArgs,
    #[command(flatten)]
    #[serde(skip)]
    pub log: LogArgs,
    /// Address to accept peers on: an address, a port or both, such as 192.0.2.1:9740 or 9740 [default: all addresses,
    /// IPv4 and IPv6, and the network's port]; port 0 takes a free one
    #[arg(long, value_name = "ADDR", env = "TALLY_LISTEN")]
    pub listen: Option<ListenAddress>,
    /// Address of the JSON-RPC server [default: 127.0.0.1 and the network's port]
    #[arg(long, value_name = "ADDR", env = "TALLY_RPC_LISTEN")]
    pub rpc_listen: Option<ListenAddress>,
    /// Address of the web server, with the explorer, /metrics and /health [default: no web server]
    #[arg(long, value_name = "ADDR", env = "TALLY_WEB_LISTEN")]
    pub web_listen: Option<ListenAddress>,
    /// Show the explorer and /metrics only to users of RPC, and to visitors with a token: `node token` makes one
    #[arg(long, value_name = "BOOL", env = "TALLY_WEB_CLOSED", num_args = 0..=1, default_missing_value = "true")]
    pub web_closed: Option<bool>,
    /// File with names that the explorer shows for addresses, in lines such as bob = "ADDRESS"; it is read for each page
    #[arg(long, value_name = "FILE", env = "TALLY_WEB_NAMES")]
    pub web_names: Option<PathBuf>,
    /// Public URL of the explorer, if a proxy is in front or the address has a name, such as
    /// `https://node.example.org/tally/`. The explorer's links lead there, and RPC accepts its host name, too
    #[arg(long, value_name = "URL", env = "TALLY_PUBLIC_URL")]
    pub public_url: Option<String>,
    /// Address of the Stratum server, to which miners connect [default: no Stratum server]
    #[arg(long, value_name = "ADDR", env = "TALLY_STRATUM_LISTEN")]
    pub stratum_listen: Option<ListenAddress>,
    /// Address that is paid for blocks of miners that name no address of their own [default: the address of --mine]
    #[arg(long, value_name = "ADDRESS", env = "TALLY_PAYOUT")]
    pub payout: Option<String>,
    /// A peer to stay connected to, as HOST:PORT, ID@HOST:PORT, or ID alone for a node behind NAT; may be repeated.
    /// With a HOST, the node looks for no other peers, unless --max-outbound is given
    #[arg(long, value_name = "PEER", env = "TALLY_CONNECT", value_delimiter = ',')]
    pub connect: Vec<PeerAddress>,
    #[command(flatten)]
    #[serde(skip)]
    pub peers: PeerArgs,
    /// User name for RPC, instead of the cookie
    #[arg(long, value_name = "USER", env = "TALLY_RPC_USER")]
    pub rpc_user: Option<String>,
    /// Password for RPC; other users of this machine can see it on the command line, but not in the environment or the
    /// configuration file
    #[arg(long, value_name = "PASSWORD", env = "TALLY_RPC_PASSWORD", hide_env_values = true)]
    pub rpc_password: Option<String>,
    /// Another user of RPC, as `node user` prints it: USER:SALT$HASH, and after a space what the user may call [default:
    /// all]; may be repeated
    #[arg(long, value_name = "LINE", env = "TALLY_RPC_AUTH", hide_env_values = true, value_delimiter = ',', value_parser = item)]
    pub rpc_auth: Vec<String>,
    /// Use TLS for RPC and the explorer (https://), with a certificate that the node makes in its data directory;
    /// new tokens carry its fingerprint
    #[arg(long, value_name = "BOOL", env = "TALLY_TLS", num_args = 0..=1, default_missing_value = "true")]
    pub tls: Option<bool>,
    /// Use TLS with the certificate in this PEM file; when the file is renewed, the node reads it again
    #[arg(long, value_name = "FILE", env = "TALLY_TLS_CERTIFICATE")]
    pub tls_certificate: Option<PathBuf>,
    /// PEM file with the key of that certificate, without a passphrase [default: the certificate's file]
    #[arg(long, value_name = "FILE", env = "TALLY_TLS_KEY")]
    pub tls_key: Option<PathBuf>,
    /// Another host name that clients may use for RPC and the explorer; may be repeated
    #[arg(long, value_name = "NAME", env = "TALLY_RPC_ALLOW_HOST", value_delimiter = ',', value_parser = item)]
    pub rpc_allow_host: Vec<String>,
    /// Maximum memory of the mempool, in MB [default: 300, or a quarter of a container's memory]
    #[arg(long, value_name = "MB", env = "TALLY_MEMPOOL")]
    pub mempool: Option<u32>,
    /// Do not save the mempool for the next start
    #[arg(long, value_name = "BOOL", env = "TALLY_NO_PERSIST_MEMPOOL", num_args = 0..=1, default_missing_value = "true")]
    pub no_persist_mempool: Option<bool>,
    /// Delete old blocks, so that blocks and undo data take at most this many MiB on disk (550 or more); the latest 288
    /// blocks always stay [default: 0, keep all]
    #[arg(long, value_name = "MIB", env = "TALLY_PRUNE")]
    pub prune: Option<u64>,
    /// The same in bytes, without a minimum; for tests
    #[arg(long, value_name = "BYTES", env = "TALLY_PRUNE_BYTES", hide = true)]
    pub prune_bytes: Option<u64>,
    /// Size at which a block file is closed and the next one begins, in bytes; for tests
    #[arg(long, value_name = "BYTES", env = "TALLY_BLOCK_FILE_SIZE", hide = true)]
    pub block_file_size: Option<u64>,
    /// Mean delay before a transaction is announced to a peer, in milliseconds; it hides where the transaction came
    /// from [default: 2000, and 5000 for inbound peers, where blocks are a minute apart; else 50]
    #[arg(long, value_name = "MS", env = "TALLY_TRICKLE")]
    pub trickle: Option<u64>,
    /// Mine, and pay the rewards to this address [default: no mining]
    #[arg(long, value_name = "ADDRESS", env = "TALLY_MINE")]
    pub mine: Option<String>,
    /// Number of mining threads [default: 1]
    #[arg(long, value_name = "N", env = "TALLY_MINE_THREADS")]
    pub mine_threads: Option<usize>,
    /// Maximum hash rate in H/s, such as 25k or 1.5M; 0 pauses mining until `setmininglimit` changes it [default: no
    /// limit]
    #[arg(long, value_name = "HASHES_PER_S", env = "TALLY_MINE_LIMIT")]
    pub mine_limit: Option<HashRate>,
    /// A name in the coinbase of every block that this node makes, so that everybody can see who mined it [default:
    /// none]
    #[arg(long, value_name = "NAME", env = "TALLY_MINE_NAME")]
    pub mine_name: Option<MinerName>,
    /// Do not signal in new blocks that their miner is ready for new rules
    #[arg(long, value_name = "BOOL", env = "TALLY_NO_SIGNAL", num_args = 0..=1, default_missing_value = "true")]
    pub no_signal: Option<bool>,
}

/// The network and its data directory: options of every command that needs a chain.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct LocationArgs {
    /// mainnet, testnet, devnet, or a network file [default: mainnet]
    #[arg(long, value_name = "NAME|FILE", env = "TALLY_NETWORK")]
    pub network: Option<String>,
    /// Data directory of the node [default: ~/.tallystick/NETWORK]
    #[arg(long, value_name = "DIR", env = "TALLY_DATA_DIR")]
    pub data_dir: Option<PathBuf>,
    /// Configuration file [default: DATA_DIR/node.toml, if it exists]
    #[arg(long, value_name = "FILE", env = "TALLY_CONFIG")]
    #[serde(skip)]
    pub config: Option<PathBuf>,
}

/// How the chain is verified and stored.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct StoreArgs {
    /// Storage engine of the index: fjall, sled or redb. With another engine than before, the index is rebuilt from the
    /// block files [default: the engine of the existing index; fjall for a new one]
    #[arg(long, value_name = "ENGINE", env = "TALLY_INDEX_ENGINE")]
    pub index_engine: Option<Engine>,
    /// Most memory for changes that are not in the index yet, in MiB. More makes a long sync a little faster
    /// [default: 48, or an eighth of a container's memory]
    #[arg(long, value_name = "MIB", env = "TALLY_CACHE", value_parser = clap::value_parser!(u32).range(1..))]
    pub cache: Option<u32>,
    /// Verify old blocks with libsecp256k1 too. By default a reindex and the first sync after a start use faster
    /// batches, with Tallystick's own curve arithmetic. So does a later sync of over 100 blocks, unless the node has
    /// disconnected a block, halted, or found a fault in that arithmetic
    #[arg(long, value_name = "BOOL", env = "TALLY_NO_BATCH_VERIFY", num_args = 0..=1, default_missing_value = "true")]
    pub no_batch_verify: Option<bool>,
}

/// What is logged, and how.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct LogArgs {
    /// Log level, or levels by module such as info,tally_node::rpc=debug [default: info]
    #[arg(long, value_name = "FILTER", env = "TALLY_LOG")]
    pub log: Option<String>,
    /// Write log lines as JSON
    #[arg(long, value_name = "BOOL", env = "TALLY_LOG_JSON", num_args = 0..=1, default_missing_value = "true")]
    pub log_json: Option<bool>,
}

/// How peers are found, and how many there may be.
#[derive(Clone, Debug, Default, Args, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct PeerArgs {
    /// Number of outbound peers, in addition to two that only relay blocks [default: 8; 0 with --connect]
    #[arg(long, value_name = "N", env = "TALLY_MAX_OUTBOUND")]
    pub max_outbound: Option<usize>,
    /// Maximum number of inbound peers [default: 117]
    #[arg(long, value_name = "N", env = "TALLY_MAX_INBOUND")]
    pub max_inbound: Option<usize>,
    /// Maximum number of inbound peers from one network (IPv4 /16, IPv6 /32) [default: 32]
    #[arg(long, value_name = "N", env = "TALLY_MAX_INBOUND_PER_GROUP")]
    pub max_inbound_per_group: Option<usize>,
    /// Which addresses are grouped by network: public (not those of this machine or the LAN), all, or none (for
    /// experiments only) [default: public]
    #[arg(long, value_name = "WHICH", env = "TALLY_ADDRESS_GROUPS", value_parser = word::<AddressGroups>(["public", "all", "none"]))]
    pub address_groups: Option<AddressGroups>,
    /// A host to ask for the first peers, as HOST or HOST:PORT, in addition to the network's own seeds; may be repeated
    #[arg(long, value_name = "HOST", env = "TALLY_SEED", value_delimiter = ',', value_parser = item)]
    pub seed: Vec<String>,
    /// Address at which other nodes can reach this one, if it differs from the one that its connections come from
    #[arg(long, value_name = "ADDR", env = "TALLY_EXTERNAL_ADDRESS")]
    pub external_address: Option<ListenAddress>,
    /// Connect to peers only through this SOCKS5 proxy, such as Tor's at 127.0.0.1:9050; with credentials,
    /// USER:PASSWORD@HOST:PORT. The proxy looks up names, peers do not learn where this node is, and --listen is
    /// 127.0.0.1 if it names no address
    #[arg(long, value_name = "ADDR", env = "TALLY_PROXY", hide_env_values = true)]
    pub proxy: Option<ProxyAddress>,
    /// Accept inbound peers through a Tor onion service, whose address stays the same and hides where the node is;
    /// needs --proxy
    #[arg(long, value_name = "BOOL", env = "TALLY_ONION", num_args = 0..=1, default_missing_value = "true")]
    pub onion: Option<bool>,
    /// Address at which Tor reaches this node, for --onion, if it runs in a container or on another machine [default:
    /// the one from which the node connects to Tor]
    #[arg(long, value_name = "ADDR", env = "TALLY_ONION_TARGET")]
    pub onion_target: Option<ServerAddress>,
    /// Address of Tor's control port, for --onion [default: 127.0.0.1:9051]
    #[arg(long, value_name = "ADDR", env = "TALLY_TOR_CONTROL")]
    pub tor_control: Option<ServerAddress>,
    /// Password of Tor's control port, if this node cannot read Tor's cookie; other users of this machine can see it on the
    /// command line, but not in the environment or the configuration file
    #[arg(long, value_name = "PASSWORD", env = "TALLY_TOR_PASSWORD", hide_env_values = true)]
    pub tor_password: Option<String>,
    /// Find nodes of the same network on the LAN, and let them find this one (mDNS)
    #[arg(long, value_name = "BOOL", env = "TALLY_DISCOVER_LAN", num_args = 0..=1, default_missing_value = "true")]
    pub discover_lan: Option<bool>,
    /// Megabytes to send per day; above that, the node stops serving old blocks [default: no limit]
    #[arg(long, value_name = "MB", env = "TALLY_MAX_UPLOAD")]
    pub max_upload: Option<u64>,
    /// Ignore chains with less work, given as 64 hexadecimal digits (`chainwork` of a node that you trust); protects a
    /// new node from cheap fake chains [default: 0]
    #[arg(long, value_name = "WORK", env = "TALLY_MINIMUM_CHAIN_WORK")]
    pub minimum_chain_work: Option<Work>,
    /// Skip the signatures of this block and all blocks below it, because somebody you trust has checked them;
    /// everything else is still checked [default: none, check all]
    #[arg(long, value_name = "HASH", env = "TALLY_ASSUME_VALID")]
    pub assume_valid: Option<BlockHash>,
    /// Use of QUIC, on the UDP port with the number of --listen: accept (inbound connections, also by hole punching),
    /// prefer (outbound ones too, before TCP) or off [default: accept; off with --proxy, --plaintext-peers or
    /// --max-inbound 0]
    #[arg(long, value_name = "USE", env = "TALLY_QUIC", value_parser = word::<UseQuic>(["accept", "prefer", "off"]))]
    pub quic: Option<UseQuic>,
    /// Rendezvous node for hole punching and for finding peers by identity, as IP:PORT (UDP): a public node, or a
    /// `testnet relay` [default: up to three outbound peers]
    #[arg(long, value_name = "ADDR", env = "TALLY_MEETING_POINT")]
    pub meeting_point: Option<SocketAddr>,
    /// Do not encrypt connections, so that everybody can read them; other nodes accept such peers only from their own
    /// machine
    #[arg(long, value_name = "BOOL", env = "TALLY_PLAINTEXT_PEERS", num_args = 0..=1, default_missing_value = "true")]
    pub plaintext_peers: Option<bool>,
    /// Which inbound peers need not encrypt: local (programs on this machine), all or none [default: local]
    #[arg(long, value_name = "WHO", env = "TALLY_ACCEPT_PLAINTEXT", value_parser = word::<AcceptPlaintext>(["local", "all", "none"]))]
    pub accept_plaintext: Option<AcceptPlaintext>,
}

/// An item of a list such as `TALLY_SEED="one.example, two.example"`: a space may follow the comma.
fn item(text: &str) -> Result<String, Infallible> {
    Ok(text.trim().to_owned())
}

/// One of these words, read as in the configuration file.
fn word<T: DeserializeOwned + Clone + Send + Sync + 'static>(
    words: [&'static str; 3],
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(words)
        .try_map(|word| T::deserialize(IntoDeserializer::<ValueError>::into_deserializer(word)))
}

impl Settings {
    pub(super) fn has_password(&self) -> bool {
        let has_account = self.peers.proxy.as_ref().is_some_and(ProxyAddress::has_account);
        self.rpc_password.is_some() || self.peers.tor_password.is_some() || has_account
    }

    /// The settings in the text of a configuration file. Each part takes the keys that it knows, so unknown keys must
    /// be refused before.
    pub(super) fn from_toml(text: &str) -> Result<Self, toml::de::Error> {
        Ok(Self {
            location: toml::from_str(text)?,
            store: toml::from_str(text)?,
            log: toml::from_str(text)?,
            peers: toml::from_str(text)?,
            ..toml::from_str(text)?
        })
    }
}

/// The options of `node run` as they were typed, or set in the environment.
///
/// They are kept as clap found them, because clap can put them on top of the [`Settings`] of the configuration file: no
/// code has to list all settings for that.
#[derive(Clone, Debug)]
pub struct RunArgs {
    matches: ArgMatches,
}

impl RunArgs {
    /// What was typed of the network and its data directory.
    pub(super) fn location(&self) -> Result<LocationArgs, clap::Error> {
        LocationArgs::from_arg_matches(&self.matches)
    }

    /// How a setting was given, if it was typed or is in the environment: `--mempool` or `TALLY_MEMPOOL`. `key` is its
    /// name in the configuration file.
    pub(super) fn given_as(&self, key: &str) -> Option<String> {
        let id = key.replace('-', "_");
        Some(match self.matches.value_source(&id)? {
            ValueSource::EnvVariable => format!("TALLY_{}", id.to_uppercase()),
            _ => format!("--{key}"),
        })
    }

    /// These settings, and those of `file` where nothing was typed.
    pub(super) fn or(&self, mut file: Settings) -> Result<Settings, clap::Error> {
        file.update_from_arg_matches(&self.matches)?;
        Ok(file)
    }
}

impl FromArgMatches for RunArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self { matches: matches.clone() })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.matches = matches.clone();
        Ok(())
    }
}

impl Args for RunArgs {
    fn augment_args(command: Command) -> Command {
        Settings::augment_args(command).mut_args(help::group_options(HEADINGS))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Settings::augment_args_for_update(command)
    }
}
