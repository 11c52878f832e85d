//! `wallet receive`, `wallet address` and `wallet addresses`: where others can pay the wallet. `wallet label` labels an address, a transaction or one of
//! its outputs, and `wallet labels` exports all labels, or imports those of another wallet.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::{Serialize, Serializer};
use serde_json::json;
use tally_present::payment_request::PaymentRequest;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint};
use tally_primitives::units::{Amount, AmountParseError};
use tally_process::terminal::{Size, has_unicode, is_capable};
use tally_process::{shell, table};
use tally_wallet_core::keys::{KeyPath, Keychain};
use tally_wallet_core::ledger::{ChangeSet, CoinStatus, GAP_LIMIT, Label, export_labels, import_labels};
use tally_wallet_core::plan::PaymentError;
use tally_wallet_library::payments::history::relabel_addresses;
use tally_wallet_library::payments::{OnlineWallet, SyncedState, Wallet, WalletError, note_payment};
use tally_wallet_library::sources::{NodesError, Scope};

use super::{Printed, look};
use crate::formats::{self, render, text_or};
use crate::ids::{TypedCoin, TypedTxid};
use crate::options::pasted;
use crate::{Context, ProgramError, Result};

#[derive(Debug, Args)]
pub struct AddressArgs {
    /// Show an address that was never shown before, even if the last one is still unused
    #[arg(long)]
    pub new: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet receive
  wallet receive 12.5 --label \"rent of May\"")]
pub struct Receive {
    /// Amount to ask for; it becomes part of the QR code
    #[arg(value_name = "AMOUNT")]
    pub amount: Option<String>,
    /// Programs print `12.50000000 TALLY`, and people paste that without quotes.
    #[arg(hide = true)]
    pub unit: Option<String>,
    /// Label for the address, which the wallet remembers. A new label gets a new address
    #[arg(long, short, value_name = "TEXT")]
    pub label: Option<Label>,
    /// Show an address that was never shown before, even if the last one is still unused
    #[arg(long)]
    pub new: bool,
    /// Show this address of the wallet again instead
    #[arg(long, value_name = "ADDRESS", conflicts_with = "new")]
    pub address: Option<String>,
    /// Print no QR code
    #[arg(long)]
    pub no_qr: bool,
}

impl Receive {
    pub fn amount(&self) -> Result<Option<Amount>> {
        let Some(amount) = &self.amount else { return Ok(None) };
        let text = self.unit.as_ref().map_or_else(|| amount.clone(), |unit| format!("{amount} {unit}"));
        text.parse().map(Some).map_err(|error: AmountParseError| ProgramError::Usage { problem: error.to_string() })
    }
}

#[derive(Debug, Args)]
pub struct AddressesArgs {
    /// List addresses for change too
    #[arg(long)]
    pub change: bool,
    /// List only addresses that were never paid
    #[arg(long)]
    pub unused: bool,
}

pub(crate) fn show_address(context: &Context, options: &AddressArgs) -> Result<Printed> {
    let mut online = context.online()?;
    learn_used(context, &mut online)?;
    let address = if options.new { online.wallet.new_address(None)? } else { online.wallet.current_address()? };
    Ok(Printed::new(context, &json!({ "address": address }), address.to_string()))
}

/// Finds the payments of a wallet that was just made from words or a public key, also beyond `gap` unused addresses. Says whether a node
/// answered; if none did, the next command finds them.
pub(super) fn find_payments(context: &Context, online: &mut OnlineWallet, gap: u32) -> Result<bool> {
    if gap > GAP_LIMIT {
        online.wallet.file.update(&ChangeSet { first_gap: Some(Some(gap)), ..ChangeSet::default() })?;
    }

    match online.sync(context.sync_options(Scope::Coins)) {
        Err(WalletError::Nodes(error)) if error.is_unreachable() => {
            context.notices.warning(
                "no node can be reached, so the transactions and the used addresses of this wallet are not known: run `wallet balance` when one can",
            );
            return Ok(false);
        }
        result => drop(result?),
    }

    let rows = &online.wallet.file.state().rows;
    if rows.receive.used == 0 && rows.change.used == 0 {
        context.notices.note(
            "no payment to this wallet was found. If there should be one: does the recovery phrase have a BIP 39 passphrase (--extension), and is it the right network?",
        );
    }
    Ok(true)
}

/// Asks a node which addresses are used; the coins come with the answer, so the next command need not find them again. If no node answers, the
/// wallet goes by what it remembers, and says so.
fn learn_used(context: &Context, online: &mut OnlineWallet) -> Result<()> {
    match online.sync(context.sync_options(Scope::Coins)) {
        Err(WalletError::Nodes(error)) if error.is_unreachable() => {
            context.notices.note("no node can be reached; transactions since the last command are not known");
        }
        result => drop(result?),
    }
    Ok(())
}

#[derive(Serialize)]
struct ShownRequest {
    address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<Label>,
    uri: String,
}

pub(crate) fn receive(context: &Context, options: &Receive) -> Result<Printed> {
    let amount = options.amount()?;
    // Nobody could pay that.
    if let Some(amount) = amount.filter(|amount| *amount < DUST_LIMIT) {
        return Err(PaymentError::Dust { amount }.into());
    }
    let (wallet, address) = match &options.address {
        Some(text) => again(context, text, options.label.as_ref())?,
        None => {
            let mut online = context.online()?;
            learn_used(context, &mut online)?;
            let address = match &options.label {
                label if options.new => online.wallet.new_address(label.as_ref())?,
                Some(label) => online.wallet.address_for(label)?,
                None => online.wallet.current_address()?,
            };
            (online.wallet, address)
        }
    };

    let request = PaymentRequest { address: address.clone(), amount };
    let uri = request.to_string();
    // A file or another program has no use for a picture.
    let is_shown = !options.no_qr && !context.json && is_capable(&io::stdout());
    let code = is_shown.then(|| qr_code(context, &request)).flatten();
    let label = wallet.file.state().address_labels.get(&address.lock).cloned();
    let mut lines: Vec<String> = code.into_iter().chain([address.to_string()]).collect();
    if let Some(amount) = amount {
        lines.push(format!("Amount  {amount} TALLY"));
        lines.push(format!("Link    {uri}"));
    }
    lines.extend(label.as_ref().map(|label| format!("Label   {label}")));
    Ok(Printed::new(context, &ShownRequest { address, amount, label, uri }, lines.join("\n")))
}

/// A code with broken lines or other signs cannot be scanned, so it is left out.
fn qr_code(context: &Context, request: &PaymentRequest) -> Option<String> {
    let code = formats::for_terminal(&request.for_code())?;
    let width = table::width(&one_line(code.lines().next()?));

    let need = if !has_unicode() {
        "a locale with UTF-8".to_owned()
    } else if Size::of_stdout().is_some_and(|size| usize::from(size.columns) < width) {
        format!("a terminal with {width} columns")
    } else {
        return Some(code);
    };

    context.notices.note(format_args!("the QR code needs {need}"));
    None
}

fn again(context: &Context, text: &str, label: Option<&Label>) -> Result<(Wallet, Address)> {
    let (OnlineWallet { mut wallet, mut nodes }, synced) = look(context, Scope::Coins)?;
    let address = context.address_in(text, &wallet.params)?;
    let path = wallet.path_of(&address.lock)?.ok_or_else(|| ProgramError::NotOurs { address: address.clone() })?;
    if wallet.used_addresses(&synced.snapshot).contains(&path) {
        context.notices.warning(
            "this address was paid before: everybody can see that both payments go to the same owner; \
             `wallet receive` shows an unused one",
        );
    }

    if let Some(label) = label {
        let changes = relabel_addresses(&mut wallet, &synced, &mut nodes, [(address.lock, label.clone())].into());
        wallet.file.update(&changes)?;
    }
    Ok((wallet, address))
}

#[derive(Serialize)]
struct ShownAddress {
    address: Address,
    keychain: Keychain,
    index: u32,
    used: bool,
    /// Without coins that a waiting payment spends.
    balance: Amount,
    label: Option<Label>,
}

pub(crate) fn list_addresses(context: &Context, options: &AddressesArgs) -> Result<Printed> {
    let (OnlineWallet { mut wallet, .. }, SyncedState { snapshot, .. }) = look(context, Scope::Coins)?;
    let maturity = wallet.params.coinbase_maturity;
    let mut balances: BTreeMap<KeyPath, Amount> = BTreeMap::new();
    for coin in &snapshot.coins {
        if !matches!(coin.status(snapshot.height, maturity), CoinStatus::Spent { .. }) {
            let balance = balances.entry(coin.path).or_default();
            *balance = balance.checked_add(coin.value).ok_or(NodesError::Overflow)?;
        }
    }
    let used: BTreeSet<KeyPath> = wallet.used_addresses(&snapshot);
    let (mut shown, mut rows) = (Vec::new(), Vec::new());
    for keychain in [Some(Keychain::Receive), options.change.then_some(Keychain::Change)].into_iter().flatten() {
        for index in 0..wallet.file.state().rows[keychain].next_new() {
            let path = KeyPath { keychain, index };
            if options.unused && used.contains(&path) {
                continue;
            }
            let address = wallet.address_at(path)?;
            let label = wallet.file.state().address_labels.get(&address.lock).cloned();
            let (used, balance) = (used.contains(&path), balances.get(&path).copied().unwrap_or_default());
            let status = if used { "used" } else { "-" }.to_owned();
            rows.push([path.to_string(), address.to_string(), status, balance.to_string(), text_or(&label, "")]);
            shown.push(ShownAddress { address, keychain, index, used, balance, label });
        }
    }
    Ok(Printed::new(context, &shown, render(["key", "address", "used", ">TALLY", "label"], rows)))
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet label dtally1… \"the shop\"
  wallet label 827833fa… \"rent of May\"
  wallet label 827833fa…:1 \"deposit\"
  wallet label 827833fa… --remove")]
pub struct LabelArgs {
    /// An address (yours or somebody else's), a transaction, or one of its outputs
    #[arg(value_name = "ADDRESS|TXID|TXID:INDEX", value_parser = pasted::<String>)]
    pub subject: String,
    /// The label
    #[arg(value_name = "TEXT", required_unless_present = "remove")]
    pub text: Option<Label>,
    /// Remove the label
    #[arg(long, conflicts_with = "text")]
    pub remove: bool,
}

#[derive(Debug, Subcommand)]
pub enum LabelsCommand {
    /// Print all labels and frozen coins as lines of JSON that many wallets read (BIP 329)
    Export,
    /// Import the labels and frozen coins that a wallet has exported; they replace those that are here
    Import {
        /// The exported file; `-` is standard input
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum Subject {
    Address(Address),
    Txid(Txid),
    #[serde(serialize_with = "as_text")]
    Coin(OutPoint),
}

/// `TXID:INDEX`, as in `wallet coins`.
fn as_text<S: Serializer>(coin: &OutPoint, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(coin)
}

#[derive(Serialize)]
struct Noted {
    #[serde(flatten)]
    subject: Subject,
    label: Option<Label>,
}

pub(crate) fn set_label(context: &Context, options: &LabelArgs) -> Result<Printed> {
    let mut wallet = context.open()?;
    let text = options.subject.trim();
    let subject = match (text.parse::<TypedTxid>(), text.parse::<TypedCoin>()) {
        // A name such as `cafe` wins over the start of an id.
        (Ok(txid), _) if context.address_in(text, &wallet.params).is_err() => Subject::Txid(txid.resolve(context)?),
        (_, Ok(coin)) => Subject::Coin(coin.resolve(context)?),
        _ => Subject::Address(context.address_in(text, &wallet.params)?),
    };
    let label = options.text.clone();
    wallet.file.update(&match &subject {
        Subject::Address(address) => ChangeSet::label_address(address.lock, label.clone()),
        Subject::Txid(txid) => ChangeSet::label_transaction(*txid, label.clone()),
        Subject::Coin(coin) => ChangeSet::label_coin(*coin, label.clone()),
    })?;
    if let (Subject::Txid(txid) | Subject::Coin(OutPoint { txid, .. }), Some(_)) = (&subject, &label) {
        // If its payer replaces the payment, the label must move to the new one. Without a node the next command does this.
        let _ = context.nodes(&wallet.params).map(|mut nodes| note_payment(&mut wallet, &mut nodes, txid));
    }
    if !matches!(subject, Subject::Address(_)) {
        context.meet_deadlines_of(wallet);
    }

    let name = match &subject {
        Subject::Address(address) => address.to_string(),
        Subject::Txid(txid) => txid.to_string(),
        Subject::Coin(coin) => coin.to_string(),
    };
    let text = match &label {
        Some(label) => format!("{name}  {label}"),
        None => format!("{name} has no label now."),
    };
    Ok(Printed::new(context, &Noted { subject, label }, text))
}

const MAX_LABELS_BYTES: u64 = 64 << 20;

/// More skipped lines than this are only counted.
const MAX_NAMED: usize = 10;

#[derive(Serialize)]
struct Imported {
    labels: usize,
    coins: usize,
    skipped: usize,
}

pub(crate) fn move_labels(context: &Context, command: &LabelsCommand) -> Result<Printed> {
    match command {
        LabelsCommand::Export => {
            let file = context.open_file()?;
            // The format is JSON already.
            let text = export_labels(file.state(), &file.mark.address_prefix);
            Ok(Printed::plain(text))
        }
        LabelsCommand::Import { file } => import(context, file),
    }
}

fn import(context: &Context, file: &Path) -> Result<Printed> {
    // The passphrase takes as much memory as the longest file, so the file comes after it.
    let mut wallet = context.open()?;
    let text = formats::read_text_file(file, MAX_LABELS_BYTES)?;

    let found = import_labels(&text, &wallet.params, MAX_NAMED);
    if found.is_foreign() {
        let file = shell::word(file);
        let problem = format!(
            "{file} has no line in the format of BIP 329, which `wallet labels export` writes; `wallet label ADDRESS TEXT` sets a \
             single label"
        );
        return Err(ProgramError::Usage { problem });
    }
    wallet.file.update(&found.changes)?;
    for (line, reason) in found.skipped.iter().take(MAX_NAMED) {
        context.notices.note(format_args!("line {line} is skipped: {reason}"));
    }
    if found.changed_labels > 0 {
        let count = found.changed_labels;
        context.notices.note(format_args!("labels that were shortened, or lost their line breaks: {count}"));
    }

    let labels = found.labels;
    let coins = found.coins;
    let skipped = found.skipped_count;
    let text = format!("Labels imported: {labels}. Coins frozen or released: {coins}. Lines skipped: {skipped}.");
    Ok(Printed::new(context, &Imported { labels, coins, skipped }, text))
}
