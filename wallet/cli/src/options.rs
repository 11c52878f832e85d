//! The options that several commands share, as typed. `context` resolves the global ones once.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use tally_primitives::units::{Amount, AmountParseError, FeeRate};
use tally_process::proxy::ProxyAddress;
use tally_wallet_core::ledger::{GAP_LIMIT, RESTORE_GAP};
use tally_wallet_core::plan::SendAmount;
use tally_wallet_library::spending::{self, FeeRequest};
use tally_wire::peer_address::PeerAddress;

#[derive(Debug, Default, Args)]
#[command(mut_args = |option| option.help_heading("Options of every command"))]
pub struct Global {
    /// Wallet file, or a person of the local testnet, such as alice [default: ~/.tallystick/wallet if it exists,
    /// else alice]
    #[arg(short, long, global = true, value_name = "FILE", env = "TALLY_WALLET", hide_env_values = true)]
    pub wallet: Option<PathBuf>,
    /// Ask only this node of the local testnet, such as 3 or node-3. The wallet does not send it the earlier payments
    /// that it lacks
    #[arg(long, global = true, value_name = "NODE")]
    pub node: Option<String>,
    /// Node to ask, as URL, or as port on this machine; if repeated, the first that answers is used [default: those in
    /// the wallet's settings (FILE.toml), else this machine's]
    #[arg(long, global = true, value_name = "URL")]
    pub rpc: Vec<String>,
    /// Cookie file of the node: one for all --rpc, or one for each in the same order [default: as in the wallet's
    /// settings, else ~/.tallystick/NETWORK/.cookie, which goes only to its own node]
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

impl Global {
    /// Whether an option says where a node or peer is, or how to log in there.
    pub(super) fn has_connection_options(&self) -> bool {
        let has_address = !self.rpc.is_empty() || !self.light.is_empty() || !self.seed.is_empty();
        let has_file = !self.cookie.is_empty() || self.token_file.is_some() || self.certificate.is_some();
        has_address || has_file || self.rpc_user.is_some() || self.proxy.is_some()
    }
}

/// The fee and consent options of the commands that pay.
#[derive(Debug, Args)]
pub struct Paying {
    #[command(flatten)]
    pub fee: FeeOptions,
    #[command(flatten)]
    pub consent: Consent,
}

#[derive(Clone, Copy, Debug, Args)]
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

impl From<FeeOptions> for FeeRequest {
    fn from(options: FeeOptions) -> FeeRequest {
        FeeRequest { rate: options.fee_rate, confirm_within: options.confirm_within, max_fee: options.max_fee }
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

impl From<Consent> for spending::Consent {
    fn from(options: Consent) -> spending::Consent {
        spending::Consent { is_given: options.yes, is_dry_run: options.dry_run }
    }
}

/// The most addresses about which a node answers within seconds.
const MAX_GAP: i64 = 100_000;

#[derive(Clone, Copy, Debug, Args)]
pub struct GapOption {
    /// Gap limit: the first search ends after this many unused addresses in a row. A wallet always looks at least 1000
    /// receiving addresses ahead [default: 1000]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(i64::from(GAP_LIMIT)..=MAX_GAP))]
    gap: Option<u32>,
}

impl GapOption {
    pub fn of_addresses(self) -> u32 {
        self.gap.unwrap_or(RESTORE_GAP)
    }

    /// The wallet checks all these keys after every block, so only a typed gap counts for them.
    pub fn of_policy_keys(self) -> u32 {
        self.gap.unwrap_or_default()
    }
}

pub(super) fn parse_send_amount(text: &str) -> Result<SendAmount, String> {
    if text.trim().eq_ignore_ascii_case("max") {
        return Ok(SendAmount::Max);
    }
    text.parse().map(SendAmount::Exactly).map_err(|error: AmountParseError| error.to_string())
}

/// Reads an argument that people paste, often with white space around it.
pub(super) fn pasted<T: FromStr>(text: &str) -> Result<T, T::Err> {
    text.trim().parse()
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{text}' is not a fee rate: write notches per byte, such as 1 or 2.5 (at most three decimals, after a point)")]
pub(super) struct RateParseError {
    pub text: String,
}

/// Reads a fee rate as people write it, and as this program prints it: `2.5`, `.5`, `2.500 notch/byte`.
pub(super) fn parse_rate(text: &str) -> Result<FeeRate, RateParseError> {
    let error = || RateParseError { text: text.to_owned() };
    let number = text.trim().trim_end_matches("notch/byte").trim_end();
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    let are_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let has_digits = !whole.is_empty() || !decimals.is_empty();
    let decimals = decimals.trim_end_matches('0');
    if !has_digits || !are_digits(whole) || !are_digits(decimals) || decimals.len() > 3 {
        return Err(error());
    }

    let whole: u64 = format!("0{whole}").parse().map_err(|_| error())?;
    let thousandths: u64 = format!("{decimals:0<3}").parse().map_err(|_| error())?;
    let rate = whole.checked_mul(1000).and_then(|rate| rate.checked_add(thousandths)).ok_or_else(error)?;
    Ok(FeeRate::from_notches_per_kilobyte(rate))
}

#[cfg(test)]
mod tests;
