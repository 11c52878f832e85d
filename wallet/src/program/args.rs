//! The command line, as typed: all commands, and the options that several of them have. The arguments of each command are in its own file in
//! [`crate::program::commands`]. [`crate::program::context`] resolves the global options once.

use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;
use tally_primitives::units::{Amount, AmountParseError, FeeRate};
use tally_process::help::{self, Groups};
use tally_process::proxy::ProxyAddress;
use tally_wire::peer_address::PeerAddress;

use super::commands::{
    addresses, channel, coins, create, history, messages, names, orders, partial, policy, replacing, send, swap, sweep,
    transaction,
};
use crate::ledger::GAP_LIMIT;
use crate::payments::fees::parse_rate;
use crate::payments::plan::{FeeLimit, SendAmount};
use crate::payments::pricing::FeeChoice;

/// The wallet of Tallystick
#[derive(Debug, Parser)]
#[command(name = "wallet", version, about, after_help = EXAMPLES, mut_subcommands = help::group_commands(GROUPS))]
pub struct Arguments {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: Command,
}

/// Every command is in one group.
const GROUPS: &Groups = &[
    ("Every day", &["balance", "send", "receive", "history", "transaction", "coins"]),
    ("Start and back up", &["create", "restore", "words", "passphrase", "xpub", "sweep"]),
    ("A payment is stuck", &["orders", "retry", "bump", "speed-up", "cancel", "abandon"]),
    (
        "Addresses and records",
        &["address", "addresses", "name", "label", "labels", "dump", "sign-message", "verify-message"],
    ),
    ("Together with others", &["policy", "partial", "sign", "combine", "broadcast", "swap", "channel"]),
    ("Help", &["completions"]),
];

const EXAMPLES: &str = "\
Examples:
  wallet send bob 12.5             pay in the local testnet; without a wallet of your own, alice pays
  wallet -w bob balance            use the wallet of another person there
  wallet create --network local    make your default wallet, for the local testnet
  wallet create --network devnet   the same for a node of your own (`node --network devnet`)
  wallet --wallet shop.wallet --rpc http://127.0.0.1:19741 --cookie node/.cookie history

Exit codes: 0 done, 1 failed, 2 wrong usage, 3 not enough funds, 4 refused by the node, 5 no node reachable (a payment \
may have been sent: `wallet retry` of its order is safe), 6 sent, but --wait has failed (do not pay again).";

#[derive(Debug, Default, Args)]
#[command(mut_args = |option| option.help_heading("Options of every command"))]
pub struct Global {
    /// Wallet file, or a person of the local testnet, such as alice [default: ~/.tallystick/wallet if it exists,
    /// else alice]
    #[arg(short, long, global = true, value_name = "FILE", env = "TALLY_WALLET", hide_env_values = true)]
    pub wallet: Option<PathBuf>,
    /// Node to ask, as URL, host or port; if repeated, the first that answers is used [default: those in the wallet's
    /// settings (FILE.toml), else this machine's]
    #[arg(long, global = true, value_name = "URL")]
    pub rpc: Vec<String>,
    /// Cookie file of the node: one for all --rpc, or one for each in the same order [default: as in the wallet's
    /// settings, else ~/.tallystick/NETWORK/.cookie]
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "rpc_user")]
    pub cookie: Vec<PathBuf>,
    /// User that the nodes are configured with, instead of a cookie
    #[arg(long, global = true, value_name = "NAME")]
    pub rpc_user: Option<String>,
    /// File with that user's password (or set TALLY_RPC_PASSWORD)
    #[arg(long, global = true, value_name = "FILE", requires = "rpc_user")]
    pub rpc_password_file: Option<PathBuf>,
    /// File with a token that the nodes' owner has made for you, instead of a cookie (or set TALLY_RPC_TOKEN)
    #[arg(long, global = true, value_name = "FILE", conflicts_with_all = ["cookie", "rpc_user"])]
    pub token_file: Option<PathBuf>,
    /// File with your certificate and its key, instead of a cookie, for nodes with https:// (or set TALLY_RPC_CERTIFICATE)
    #[arg(long, global = true, value_name = "FILE", conflicts_with_all = ["cookie", "rpc_user", "token_file"])]
    pub certificate: Option<PathBuf>,
    /// Light mode, which needs no node of your own: follow the chain through this peer, given as HOST:PORT,
    /// ID@HOST:PORT, or ID alone for a node behind NAT. If repeated, the peers are compared
    #[arg(long, global = true, value_name = "PEER", conflicts_with_all = ["rpc", "cookie", "rpc_user", "token_file", "certificate"])]
    pub light: Vec<PeerAddress>,
    /// Public node that helps to find the peer of --light ID, as HOST:PORT, in addition to the network's seeds; may be
    /// repeated
    #[arg(long, global = true, value_name = "HOST")]
    pub seed: Vec<PeerAddress>,
    /// Connect to the peers of light mode only through this SOCKS5 proxy, such as Tor's at 127.0.0.1:9050; keep its
    /// user and password in the wallet's settings
    #[arg(long, global = true, value_name = "ADDR")]
    pub proxy: Option<ProxyAddress>,
    /// mainnet, testnet, devnet, local (the local testnet), or a network file [default: the wallet's own; mainnet for a new one]
    #[arg(long, global = true, value_name = "NAME|FILE")]
    pub network: Option<String>,
    /// Read the wallet's passphrase from the first line of a file (or set TALLY_PASSPHRASE)
    #[arg(long, global = true, value_name = "FILE")]
    pub passphrase_file: Option<PathBuf>,
    /// For programs that poll the wallet: keep one-time warnings for the next command without this option
    #[arg(long, global = true)]
    pub background: bool,
    /// Print JSON, with all amounts in notches
    #[arg(long, global = true)]
    pub json: bool,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Make a new wallet and show its recovery phrase
    #[command(alias = "new")]
    Create(create::Create),
    /// Restore a wallet from its recovery phrase (BIP 39)
    Restore(create::Restore),
    /// Show an address where others can pay you, with a QR code
    Receive(addresses::Receive),
    /// Print only an address where others can pay you: the first unused one
    Address(addresses::AddressArgs),
    /// List the wallet's addresses
    Addresses(addresses::AddressesArgs),
    /// Label an address, a transaction or an output
    Label(addresses::LabelArgs),
    /// Export all labels for another wallet, or import them from one
    #[command(subcommand)]
    Labels(addresses::LabelsCommand),
    /// Give an address a name that `wallet send` accepts in its place, or list the names
    Name(names::NameArgs),
    /// Show the balance
    Balance,
    /// Pay one recipient or several
    Send(send::Send),
    /// List what you have asked the wallet to pay, with the status of each order; sends nothing
    Orders(orders::OrdersArgs),
    /// Do what an order needs to get paid; it never pays the order twice
    Retry(send::retry::Retry),
    /// Raise the fee of an unconfirmed transaction by replacing it (RBF)
    Bump(replacing::Bump),
    /// Speed up an unconfirmed transaction, from you or to you, with a child that pays for its parent (CPFP)
    SpeedUp(replacing::ChangeWaiting),
    /// Cancel an unconfirmed transaction by replacing it with one to yourself
    Cancel(replacing::ChangeWaiting),
    /// End a stuck order and free its coins, although it may still confirm
    Abandon(orders::Abandon),
    /// Move all coins of another recovery phrase, wallet file or private keys into this wallet
    Sweep(sweep::Sweep),
    /// List the transactions, newest first
    #[command(alias = "transactions")]
    History(history::HistoryArgs),
    /// Show the inputs, outputs and fee of a transaction
    Transaction(transaction::TransactionArgs),
    /// List the coins (UTXOs), freeze some, or merge small ones
    #[command(aliases = ["utxos", "utxo"])]
    Coins(coins::CoinsArgs),
    /// Export all transactions for accounting
    Dump(history::DumpArgs),
    /// Send a fully signed transaction to the network
    Broadcast(partial::Broadcast),
    /// Spending policies (multisig, time locks, HTLCs): say who may spend coins, and get the address
    #[command(subcommand)]
    Policy(policy::PolicyCommand),
    /// Partially signed transactions (like Bitcoin's PSBT): sign together with others
    #[command(subcommand)]
    Partial(partial::PartialCommand),
    /// Short for `wallet partial sign`
    Sign(partial::SignPartial),
    /// Short for `wallet partial combine`
    Combine(partial::CombinePartials),
    /// Atomic swap: trade coins of two networks with a partner that you need not trust
    #[command(subcommand)]
    Swap(swap::SwapCommand),
    /// Payment channel: pay one receiver many times with only two transactions
    #[command(subcommand)]
    Channel(channel::ChannelCommand),
    /// Sign a message to prove that an address is yours
    SignMessage(messages::SignMessage),
    /// Check a signed message
    VerifyMessage(messages::VerifyMessage),
    /// Show the recovery phrase
    Words(create::WordsArgs),
    /// Show the extended public key, for a watch-only wallet
    Xpub,
    /// For the testnet: print the extended public key, the policies and the numbers of keys in use, as JSON
    #[command(hide = true)]
    Outline,
    /// Change, set or remove the passphrase of the wallet file
    Passphrase(create::PassphraseArgs),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
}

/// What every command that pays takes.
#[derive(Debug, Args)]
pub struct Paying {
    #[command(flatten)]
    pub fee: FeeOptions,
    #[command(flatten)]
    pub consent: Consent,
}

#[derive(Debug, Args)]
pub struct FeeOptions {
    /// Fee rate in notches per byte [default: by --confirm-within]
    #[arg(long, value_name = "NOTCH_PER_BYTE", value_parser = parse_rate, conflicts_with = "confirm_within")]
    pub fee_rate: Option<FeeRate>,
    /// Use the node's estimate for a confirmation within N blocks [default: 6; for bump, speed-up and cancel 1]
    #[arg(long, value_name = "BLOCKS", value_parser = clap::value_parser!(u32).range(1..=1008))]
    pub confirm_within: Option<u32>,
    /// Maximum fee, whatever the rate and the amount [default: 0.1, at most 1,000 notches per byte, and no more than is sent]
    #[arg(long, value_name = "AMOUNT")]
    pub max_fee: Option<Amount>,
}

impl FeeOptions {
    pub fn choice(&self, default_blocks: u32) -> FeeChoice {
        match self.fee_rate {
            Some(rate) => FeeChoice::Rate(rate),
            None => FeeChoice::WithinBlocks(self.confirm_within.unwrap_or(default_blocks)),
        }
    }

    pub fn limit(&self) -> FeeLimit {
        self.max_fee.map_or(FeeLimit::Usual, FeeLimit::UpTo)
    }
}

#[derive(Clone, Copy, Debug, Args)]
pub struct Consent {
    /// Show the transaction, but send nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask before sending
    #[arg(long, short)]
    pub yes: bool,
}

pub(super) fn parse_send_amount(text: &str) -> Result<SendAmount, String> {
    if text.trim().eq_ignore_ascii_case("max") {
        return Ok(SendAmount::Max);
    }
    text.parse().map(SendAmount::Exactly).map_err(|error: AmountParseError| error.to_string())
}

/// Up to what a node answers within seconds.
pub(super) fn gap_parser() -> clap::builder::RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(i64::from(GAP_LIMIT)..=100_000)
}

/// Reads an argument that people paste, often with white space around it.
pub(super) fn pasted<T: FromStr>(text: &str) -> Result<T, T::Err> {
    text.trim().parse()
}
