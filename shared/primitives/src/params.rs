//! Networks: what all nodes of one must agree on before the first block. Three are built in, others are TOML files.

mod long_file;

use core::ops::Range;

use serde::{Deserialize, Serialize};

use crate::address::{Address, AddressError, AddressPrefix, is_bitcoin_address, read_pasted};
use crate::block::{Block, Header};
use crate::deployment::{Deployment, MAX_SIGNAL_BIT, RuleChange};
use crate::hash::{BlockHash, MerkleRoot};
use crate::parsing::printable::is_misleading;
use crate::parsing::toml_mistake::TomlMistake;
use crate::pow::{CompactTarget, Target};
use crate::transaction::{Output, Transaction};
use crate::units::{Amount, Height};

#[doc(inline)]
pub use long_file::check_long_file;

/// The largest network file, in bytes. The largest genesis block that can be stored fits in.
/// That is enough for 150,000 allocations.
pub const MAX_FILE_BYTES: usize = 16 << 20;

/// The version of the genesis block's header: the top bits 001, nothing rolled.
const GENESIS_VERSION: u32 = 0x2000_0000;

/// The longest message in the genesis coinbase: what its memo holds beside the height.
pub const MAX_GENESIS_MESSAGE: usize = 92;

/// The start of the genesis message of every network that `testnet up` makes.
pub const LOCAL_TESTNET_MESSAGE: &str = "made by testnet up, ";

/// The genesis message of a network of `testnet up --seed`, without its number.
pub const SEEDED_TESTNET_MESSAGE: &str = "made by testnet up, seed ";

/// A random name for the chain in a local testnet's directory. It changes when the network goes back or is made again.
/// No hash depends on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainId(pub String);

/// The most seeds of a network.
const MAX_SEEDS: usize = 32;

/// The longest name that DNS knows, with a port.
const MAX_SEED_LENGTH: usize = 253 + 6;

/// Whether a text may be the name of a seed: a host name or an address, with or without a port.
fn is_seed(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_' | b':' | b'[' | b']');
    !text.is_empty() && text.len() <= MAX_SEED_LENGTH && text.bytes().all(is_plain)
}

/// Why a text is not a network file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum ParamsError {
    /// Not TOML, a field missing, unknown or of the wrong type.
    #[error("not a network file: {reason}")]
    Malformed { reason: String },
    /// A field whose value cannot work.
    #[error("network file: {field} {problem}")]
    BadField { field: &'static str, problem: String },
}

/// Coins of the genesis block, spendable at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Allocation {
    /// Who may spend them.
    pub address: Address,
    /// Their value in notches.
    pub value: Amount,
}

/// The parameters of a network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Params {
    /// The network's name.
    pub name: String,
    /// The human-readable part of its addresses.
    pub address_prefix: AddressPrefix,
    /// The first four bytes of every frame between its nodes.
    pub magic: u32,
    /// Seconds between blocks that the difficulty aims at; 0: blocks are made on demand.
    pub spacing_seconds: u32,
    /// ASERT's half-life in seconds; without it every block has the easiest target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub half_life_seconds: Option<u32>,
    /// The easiest target.
    pub limit: CompactTarget,
    /// Blocks after which a coinbase may be spent.
    pub coinbase_maturity: u32,
    /// What the first blocks' coinbases may create, in notches.
    pub subsidy: Amount,
    /// Blocks after which the subsidy halves.
    pub halving_interval: u32,
    /// The port on which nodes accept peers unless they choose another.
    pub peer_port: u16,
    /// The port for JSON-RPC.
    pub rpc_port: u16,
    /// The port for the explorer.
    pub web_port: u16,
    /// The genesis block's time.
    pub genesis_time: u32,
    /// Text in the genesis coinbase. It tells apart networks that are equal otherwise.
    #[serde(default)]
    pub genesis_message: String,
    /// Nodes to which a new node connects first: names or addresses, `host` or `host:port`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seeds: Vec<String>,
    /// Coins of the genesis block.
    #[serde(default)]
    pub allocations: Vec<Allocation>,
    /// Changes of the rules that the network can adopt. A node that lacks one keeps the old rules.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deployments: Vec<Deployment>,
}

/// The first change of the rules, on bit 0, with its start and end in windows.
fn filter_commitments(window: u32, threshold: u32, windows: Range<u32>) -> Deployment {
    let [start, end] = [windows.start, windows.end].map(|number| Height::new(number * window));
    Deployment { name: RuleChange::FilterCommitments, bit: 0, start, end, threshold, window }
}

impl Params {
    /// The main network.
    pub fn mainnet() -> Params {
        // Windows of a week.
        let deployments = vec![filter_commitments(10_080, 9_576, 6..58)];
        let limit = CompactTarget::from_bits(0x1e00_ffff);
        Params { deployments, ..Params::built_in("mainnet", "tally", 0x7a11_9740, 9740, limit) }
    }

    /// The network to test on, ten times as fast.
    pub fn testnet() -> Params {
        Params {
            spacing_seconds: 10,
            half_life_seconds: Some(10 * 60),
            coinbase_maturity: 10,
            // Windows of a day.
            deployments: vec![filter_commitments(8_640, 6_480, 33..398)],
            ..Params::built_in("testnet", "ttally", 0x7a12_9740, 19740, CompactTarget::from_bits(0x1f00_ffff))
        }
    }

    /// The network to develop on: blocks on demand, at the easiest target.
    pub fn devnet() -> Params {
        Params {
            spacing_seconds: 0,
            half_life_seconds: None,
            coinbase_maturity: 10,
            halving_interval: 150,
            deployments: vec![filter_commitments(144, 108, 0..1_000_000)],
            ..Params::built_in("devnet", "dtally", 0x7a13_9740, 29740, CompactTarget::from_bits(0x207f_ffff))
        }
    }

    /// A network with devnet's rules and its own genesis block. Set the other fields with `..Params::new(…)`.
    pub fn new(name: &str, genesis_time: u32) -> Params {
        Params { name: name.to_owned(), genesis_time, ..Params::devnet() }
    }

    /// Mainnet's values, with those that differ for each network.
    fn built_in(name: &str, prefix: &str, magic: u32, port: u16, limit: CompactTarget) -> Params {
        Params {
            name: name.to_owned(),
            address_prefix: prefix.parse().expect("the built-in prefixes are valid"),
            magic,
            spacing_seconds: 60,
            half_life_seconds: Some(2 * 60 * 60),
            limit,
            coinbase_maturity: 100,
            subsidy: Amount::from_notches(50 * Amount::ONE_TALLY.to_notches()),
            halving_interval: 210_000,
            peer_port: port,
            rpc_port: port + 1,
            web_port: port + 2,
            // 2026-11-21 00:00:00 UTC.
            genesis_time: 1_795_219_200,
            genesis_message: format!("Tallystick {name}"),
            seeds: Vec::new(),
            allocations: Vec::new(),
            deployments: Vec::new(),
        }
    }

    /// The built-in network of this name.
    pub fn by_name(name: &str) -> Option<Params> {
        match name {
            "mainnet" => Some(Params::mainnet()),
            "testnet" => Some(Params::testnet()),
            "devnet" => Some(Params::devnet()),
            _ => None,
        }
    }

    /// Whether `testnet up` made this network.
    pub fn is_local_testnet(&self) -> bool {
        self.genesis_message.starts_with(LOCAL_TESTNET_MESSAGE)
    }

    /// The number of `testnet up --seed`, if that made this network. It has nothing to do with [`Params::seeds`].
    pub fn testnet_seed(&self) -> Option<u64> {
        self.genesis_message.strip_prefix(SEEDED_TESTNET_MESSAGE)?.parse().ok()
    }

    /// Reads a network file.
    pub fn from_toml(text: &str) -> Result<Params, ParamsError> {
        let malformed = |reason| ParamsError::Malformed { reason };
        check_long_file(text).map_err(malformed)?;

        let params: Params =
            toml::from_str(text).map_err(|error| malformed(TomlMistake::new(text, &error).to_string()))?;
        params.check()?;
        Ok(params)
    }

    /// Writes a network file that [`Params::from_toml`] reads.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("all fields have a form in TOML")
    }

    fn check(&self) -> Result<(), ParamsError> {
        let bad = |field, problem: String| Err(ParamsError::BadField { field, problem });
        if self.name.contains(is_misleading) {
            return bad("name", "must be one line, without control characters and direction marks".to_owned());
        }
        if let Err(error) = self.limit.to_target() {
            return bad("limit", format!("is not a target: {error}"));
        }
        if self.half_life_seconds == Some(0) {
            return bad("half_life_seconds", "must not be 0; leave it out for a constant target".to_owned());
        }
        if self.half_life_seconds.is_some() && self.spacing_seconds == 0 {
            return bad("spacing_seconds", "must not be 0 where the difficulty adjusts".to_owned());
        }
        if self.halving_interval == 0 {
            return bad("halving_interval", "must not be 0".to_owned());
        }
        if self.subsidy > Amount::MAX_SUPPLY {
            return bad("subsidy", "is above the maximum supply".to_owned());
        }
        if self.genesis_message.len() > MAX_GENESIS_MESSAGE {
            return bad("genesis_message", format!("is longer than {MAX_GENESIS_MESSAGE} bytes"));
        }
        if self.seeds.len() > MAX_SEEDS {
            return bad("seeds", format!("are more than {MAX_SEEDS}"));
        }
        if let Some(seed) = self.seeds.iter().find(|seed| !is_seed(seed)) {
            return bad("seeds", format!("name {seed:?}, which is neither a host nor host:port"));
        }
        if self.allocations.iter().any(|allocation| allocation.value == Amount::ZERO) {
            return bad("allocations", "must not be of zero value".to_owned());
        }
        match Amount::checked_sum(self.allocations.iter().map(|allocation| allocation.value)) {
            Some(sum) if sum <= Amount::MAX_SUPPLY => {}
            _ => return bad("allocations", "exceed the maximum supply in sum".to_owned()),
        }
        if let Some(other) = self.allocations.iter().find(|allocation| allocation.address.prefix != self.address_prefix)
        {
            return bad("allocations", format!("name an address of another network: {}", other.address));
        }
        self.check_deployments().or_else(|problem| bad("deployments", problem))
    }

    fn check_deployments(&self) -> Result<(), String> {
        for (place, deployment) in self.deployments.iter().enumerate() {
            let Deployment { name, bit, start, end, threshold, window } = deployment;
            let others = &self.deployments[..place];
            if *bit > MAX_SIGNAL_BIT {
                return Err(format!(
                    "have bit {bit} for {name}, but miners only signal with bits 0 to {MAX_SIGNAL_BIT}"
                ));
            }
            if others.iter().any(|other| other.name == *name || other.bit == *bit) {
                return Err(format!("name {name} or its bit {bit} twice"));
            }
            if !(1..=*window).contains(threshold) {
                return Err(format!(
                    "have the threshold {threshold} for {name}, which must be 1 to its window, {window}"
                ));
            }
            if start.get() % window != 0 || end.get() % window != 0 || end <= start {
                return Err(format!(
                    "let {name} start at {start} and end at {end}; both must be multiples of its window, {window}, and the end the later one"
                ));
            }
        }
        Ok(())
    }

    /// The deployment of a change, if the network has one.
    pub fn deployment(&self, name: RuleChange) -> Option<&Deployment> {
        self.deployments.iter().find(|deployment| deployment.name == name)
    }

    /// The easiest target as a number. Panics if `limit` is not a target, which [`Params::from_toml`] refuses.
    pub fn target_limit(&self) -> Target {
        self.limit.to_target().expect("a network's limit is a target")
    }

    /// The genesis block: valid by definition. Its coinbase pays the allocations, or nobody.
    pub fn genesis(&self) -> Block {
        let outputs = self.allocations.iter();
        let outputs = outputs.map(|allocation| Output { value: allocation.value, lock: allocation.address.lock });
        let coinbase = Transaction::coinbase(Height::GENESIS, self.genesis_message.as_bytes(), outputs.collect());
        let header = Header {
            version: GENESIS_VERSION,
            prev_block: BlockHash::ZERO,
            merkle_root: MerkleRoot::from_bytes(coinbase.wtxid().to_bytes()),
            time: self.genesis_time,
            bits: self.limit,
            nonce: 0,
        };
        Block { header, transactions: vec![coinbase] }
    }

    /// The genesis block's hash, which names the network.
    pub fn genesis_hash(&self) -> BlockHash {
        self.genesis().hash()
    }
}

impl Address {
    /// Reads an address of the network of `params`, as people paste it.
    pub fn parse_for(text: &str, params: &Params) -> Result<Address, AddressError> {
        let text = text.trim();
        let address = read_pasted(text, params.address_prefix.as_str()).map_err(|error| {
            if !is_bitcoin_address(text) {
                return error;
            }
            AddressError::Bitcoin { text: text.to_owned(), expected: params.address_prefix.to_string() }
        })?;
        if address.prefix != params.address_prefix {
            return Err(AddressError::WrongNetwork {
                text: text.to_owned(),
                found: address.prefix.to_string(),
                expected: params.address_prefix.to_string(),
            });
        }
        Ok(address)
    }
}
