//! `wallet partial`: transactions that several people sign on several machines. `wallet broadcast` reads these and finished ones.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::json;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::parsing::text::{self, hex_digits};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_process::tally::typed;
use tally_wallet_core::keys::words::without_margins;
use tally_wallet_core::orders::OrderError;
use tally_wallet_core::plan::{DEFAULT_MAX_FEE, PaymentError, SendAmount};
use tally_wallet_core::policies::{Condition, KeyNames};
use tally_wallet_library::files::replace::{check_place, read_secret, write_atomically};
use tally_wallet_library::files::wallet_file::{Closed, FileError};
use tally_wallet_library::payments::partial::{PartialError, PartialTransaction, View, Viewer};
use tally_wallet_library::payments::{OnlineWallet, Wallet, WalletError, list_txids};
use tally_wallet_library::sources::{NodesError, Scope};
use tally_wallet_library::spending::{Delivery, FeeRequest, FinishedTransaction, Instruction, Payee};

use super::paying::{fee_parts, warn};
use super::{Printed, sent_in};
use crate::deadlines::Skip;
use crate::formats::{self, first_line};
use crate::options::{parse_rate, parse_send_amount};
use crate::recipients::overridden_amount;
use crate::saved_output::find_transaction;
use crate::{Context, ProgramError, Result, prompt};

#[derive(Debug, Subcommand)]
pub enum PartialCommand {
    /// Create an unsigned transaction, such as one from a multisig policy
    #[command(after_help = "\
Examples:
  wallet partial create ttally1… 12.5 --from family --output rent.partial
  wallet partial create ttally1… max --from savings --way 2")]
    Create(CreatePartial),
    /// Show the transaction, its fee, and who has signed; needs no node
    Inspect(PartialFile),
    /// Show the transaction, ask, and add this wallet's signatures; needs no node
    Sign(SignPartial),
    /// Combine the signatures of several copies
    Combine(CombinePartials),
    /// Print the finished transaction in hex, for `wallet broadcast`
    Finalise(FinalisePartial),
    /// Finalise the transaction and send it to the network
    Broadcast(BroadcastPartial),
}

#[derive(Debug, Args)]
pub struct CreatePartial {
    /// Recipient address
    pub address: String,
    /// Amount: TALLY as 12.5, notches as 1250000000notch, or max
    #[arg(value_name = "AMOUNT|max", value_parser = parse_send_amount)]
    pub amount: SendAmount,
    /// Spend the coins of this policy [default: the wallet's own coins]
    #[arg(long, value_name = "POLICY")]
    pub from: Option<String>,
    /// Pay the fee for one way of spending only, as numbered by `wallet policy show` [default: for every way that is open]
    #[arg(long, value_name = "NUMBER")]
    pub way: Option<usize>,
    /// Fee rate in notches per byte [default: the node's estimate for 6 blocks]
    #[arg(long, value_name = "NOTCH_PER_BYTE", value_parser = parse_rate)]
    pub fee_rate: Option<FeeRate>,
    /// Maximum fee [default: 0.1]
    #[arg(long, value_name = "AMOUNT")]
    pub max_fee: Option<Amount>,
    /// Public text in the transaction: at most 80 bytes
    #[arg(long, value_name = "TEXT")]
    pub memo: Option<String>,
    #[command(flatten)]
    pub output: OutputFile,
}

#[derive(Debug, Args)]
pub struct OutputFile {
    /// Write the transaction to a file instead of printing it. The file must be new or already hold such a transaction.
    /// A copy of the same transaction keeps its signatures
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct PartialFile {
    /// File with the transaction; `-` is standard input. Other text in it, such as the rest of a mail, is ignored
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
}

#[derive(Debug, Args)]
pub struct SignPartial {
    #[command(flatten)]
    pub file: PartialFile,
    /// Add the secret (preimage) in this file, for a hash(…) condition
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Maximum fee [default: 0.1]
    #[arg(long, value_name = "AMOUNT")]
    pub max_fee: Option<Amount>,
    /// Do not ask before signing
    #[arg(long, short)]
    pub yes: bool,
    #[command(flatten)]
    pub output: OutputFile,
}

#[derive(Debug, Args)]
pub struct CombinePartials {
    /// The copies
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    pub output: OutputFile,
}

#[derive(Debug, Args)]
pub struct FinalisePartial {
    #[command(flatten)]
    pub file: PartialFile,
    /// Spend in this way, as numbered by `wallet policy show` [default: the smallest that is complete]
    #[arg(long, value_name = "NUMBER")]
    pub way: Option<usize>,
}

#[derive(Debug, Args)]
pub struct BroadcastPartial {
    #[command(flatten)]
    pub finalise: FinalisePartial,
    #[command(flatten)]
    pub replacement: Replacement,
}

#[derive(Clone, Copy, Debug, Args)]
pub struct Replacement {
    /// Replace an unconfirmed transaction that spends the same coins: its recipient gets nothing
    #[arg(long)]
    pub replace: bool,
}

/// The longest file that is read, including the rest of a mail.
const MAX_FILE_BYTES: u64 = 8_000_000;

pub(crate) fn run(context: &Context, command: &PartialCommand) -> Result<Printed> {
    let written = match command {
        PartialCommand::Create(options) => make(context, options)?,
        PartialCommand::Inspect(file) => {
            let mut wallet = context.open()?;
            let partial = load(&wallet, &file.file)?;
            Written::seen(context, &mut wallet, &partial, None)?
        }
        PartialCommand::Sign(options) => sign(context, options)?,
        PartialCommand::Combine(options) => combine(context, options)?,
        PartialCommand::Finalise(options) => {
            let (_, transaction) = finalise(context, &read_text(&options.file.file)?, options.way)?;
            let hex = hex::encode(encode::encode(&transaction));
            let finished = Finished { txid: transaction.txid(), size: transaction.encoded_size(), hex: &hex };
            return Ok(Printed::new(context, &finished, &hex));
        }
        PartialCommand::Broadcast(options) => {
            let text = read_text(&options.finalise.file.file)?;
            let (online, transaction) = finalise(context, &text, options.finalise.way)?;
            send_from(context, online, &transaction, options.replacement.replace)?;
            let txid = transaction.txid();
            let printed = Printed::new(context, &json!({ "txid": txid }), format!("Sent in transaction {txid}"));
            return Ok(Printed { done: sent_in([txid]), ..printed });
        }
    };
    Ok(Printed { has_secret: written.has_secret, ..Printed::new(context, &written, written.text()) })
}

/// A partially signed transaction as people see it, and where its text is.
#[derive(Serialize)]
struct Written {
    #[serde(flatten)]
    view: View,
    /// The text, unless it went to a file or was only inspected.
    #[serde(skip_serializing_if = "Option::is_none")]
    partial: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<PathBuf>,
    /// Whether the owner has just seen all of it.
    #[serde(skip)]
    is_known: bool,
    /// Whether `partial` has a preimage.
    #[serde(skip)]
    has_secret: bool,
}

impl Written {
    fn seen(
        context: &Context,
        wallet: &mut Wallet,
        partial: &PartialTransaction,
        height: Option<Height>,
    ) -> Result<Written> {
        // So that the wallet's own addresses are labelled as such.
        wallet.recognise(partial)?;
        // The names in the policies that are spent come first: in other policies the same name may stand for another key.
        let mut names = KeyNames::default();
        let policies = &wallet.file.state().policies;
        let known = partial.inputs.iter().filter_map(|input| policies.get(&input.spent.lock));
        known.for_each(|known| names.learn(&known.names));
        names.learn(&wallet.key_names());
        let address_names = context.readable_names();
        let viewer = Viewer {
            prefix: wallet.params.address_prefix.clone(),
            names,
            label: &|lock| wallet.name_of_lock(lock).or_else(|| address_names.of(lock).map(ToString::to_string)),
            height,
        };
        Ok(Written { view: partial.view(&viewer), partial: None, file: None, is_known: false, has_secret: false })
    }

    /// Writes the transaction to its file, or keeps its text for printing.
    fn save(
        context: &Context,
        wallet: &mut Wallet,
        mut partial: PartialTransaction,
        height: Option<Height>,
        output: &OutputFile,
    ) -> Result<Written> {
        if let Some(old) = read_output(output)? {
            // This fails only for another transaction, which is overwritten.
            let _ = partial.combine(&old);
        }

        let seen = Written::seen(context, wallet, &partial, height)?;
        let Some(path) = &output.output else {
            return Ok(Written { partial: Some(partial.to_text()), has_secret: partial.has_preimages(), ..seen });
        };
        write_atomically(path, partial.to_text().as_bytes())?;
        Ok(Written { file: Some(path.clone()), ..seen })
    }

    fn text(&self) -> String {
        let mut view = if self.is_known { self.view.progress() } else { self.view.text() };
        if self.view.complete {
            view.push_str(&format!(": `{} partial broadcast` sends it", typed("wallet")));
        }
        match (&self.partial, &self.file) {
            (Some(partial), _) => format!("{view}\n\n{}", partial.trim_end()),
            (None, Some(file)) => format!("{view}\n\nWritten to {}", file.display()),
            (None, None) => view,
        }
    }
}

#[derive(Serialize)]
struct Finished<'a> {
    txid: Txid,
    size: usize,
    hex: &'a str,
}

/// The transaction that the `--output` file has so far. Refuses a file that holds anything else.
fn read_output(output: &OutputFile) -> Result<Option<PartialTransaction>, FileError> {
    let Some(path) = &output.output else { return Ok(None) };

    let mut old = None;
    check_place(path, "a partially signed transaction alone", |file| {
        old = PartialTransaction::alone_in(&text::decode(&read_secret(file, MAX_FILE_BYTES)?)?);
        Ok(old.is_some())
    })?;
    Ok(old)
}

pub(super) fn read_text(path: &Path) -> Result<String> {
    Ok(formats::read_text_file(path, MAX_FILE_BYTES)?.to_string())
}

fn load(wallet: &Wallet, path: &Path) -> Result<PartialTransaction> {
    parse(wallet, &read_text(path)?)
}

fn parse(wallet: &Wallet, text: &str) -> Result<PartialTransaction> {
    let partial = PartialTransaction::read(text)?;
    let expected = wallet.params.genesis_hash();
    if partial.genesis != expected {
        return Err(PartialError::WrongNetwork { found: partial.genesis, expected }.into());
    }
    Ok(partial)
}

fn make(context: &Context, options: &CreatePartial) -> Result<Written> {
    read_output(&options.output)?;
    let mut online = context.with_nodes(context.open()?)?;
    let skip = Skip::refund_from(options.from.as_deref(), &online.wallet);
    context.meet_deadlines(&mut online, skip);

    let instruction = Instruction {
        payees: vec![read_payee(context, options, &online.wallet.params)?],
        memo: options.memo.clone().unwrap_or_default(),
        from: options.from.clone(),
        fee: FeeRequest { rate: options.fee_rate, confirm_within: None, max_fee: options.max_fee },
        ..Instruction::default()
    };
    let plan = match online.plan_partial(&instruction, options.way, context.sync_options(Scope::Coins)) {
        // The usual hint names an option that this command lacks.
        Err(WalletError::Undecided { source: OrderError::PaidAfterAll { .. }, order }) => {
            return Err(ProgramError::PaidAfterAll { order });
        }
        planned => planned?,
    };

    // The signers cannot see any of this in the transaction.
    warn(context, &plan.held_back);
    if plan.price.fee_for_parents() > Amount::ZERO {
        context.notices.note(format_args!("the fee is for {}", fee_parts(&plan.payment, &plan.price).join(", ")));
    }
    warn(context, &plan.warnings);

    Written::save(context, &mut online.wallet, plan.partial, Some(plan.height), &options.output)
}

fn read_payee(context: &Context, options: &CreatePartial, params: &Params) -> Result<Payee> {
    let to = context.address_in(&options.address, params)?;
    let payee = Payee { requested: context.request_in(&options.address)?.amount, ..Payee::new(to, options.amount) };
    if let Some(warning) = overridden_amount(&payee) {
        context.notices.warning(warning);
    }
    Ok(payee)
}

fn sign(context: &Context, options: &SignPartial) -> Result<Written> {
    read_output(&options.output)?;
    let mut wallet = context.open()?;
    let mut partial = load(&wallet, &options.file.file)?;
    let seen = Written::seen(context, &mut wallet, &partial, None)?;
    if wallet.recognise(&partial)?.is_empty() && options.secret_file.is_none() {
        return Err(PartialError::NotMine.into());
    }
    // Also with --yes: whatever is signed was on the screen, or is in the log of the script.
    context.notices.show(format_args!("{}\n", seen.text()));

    // Somebody else may have chosen the fee, and may mine the transaction.
    let limit = options.max_fee.unwrap_or(DEFAULT_MAX_FEE);
    if seen.view.fee > limit {
        return Err(PaymentError::FeeAboveLimit { fee: seen.view.fee, limit }.into());
    }

    prompt::agree("Sign it?", options.yes, "nothing was signed")?;
    if let Some(path) = &options.secret_file {
        let secret = first_line(path, &context.notices)?;
        let preimage = without_margins(&secret).parse().map_err(|_| PartialError::NoSecret { file: path.clone() })?;
        if !partial.reveal(preimage) {
            return Err(PartialError::WrongSecret { file: path.clone() }.into());
        }
    }
    wallet.cosign(&mut partial)?;

    Ok(Written { is_known: true, ..Written::save(context, &mut wallet, partial, None, &options.output)? })
}

fn combine(context: &Context, options: &CombinePartials) -> Result<Written> {
    read_output(&options.output)?;
    let mut wallet = context.open()?;
    let mut all = options.files.iter().map(|path| load(&wallet, path)).collect::<Result<Vec<_>, _>>()?.into_iter();
    let mut partial = all.next().ok_or(PartialError::NotMine)?;
    for other in all {
        partial.combine(&other)?;
    }
    Written::save(context, &mut wallet, partial, None, &options.output)
}

/// Finalises a transaction. Asks a node only if a time lock depends on it.
fn finalise(context: &Context, text: &str, way: Option<usize>) -> Result<(OnlineWallet, Transaction)> {
    let mut online = context.with_nodes(context.open()?)?;
    let mut partial = parse(&online.wallet, text)?;
    context.meet_deadlines(&mut online, Skip::refund_by(&partial.unsigned()));

    let transaction = match partial.finalise(None, way) {
        Err(PartialError::Incomplete { missing, .. })
            if missing.iter().any(|way| way.iter().all(Condition::is_time_lock)) =>
        {
            let mut policies: Vec<SpendingPolicy> = partial.inputs.iter().map(|input| input.policy.clone()).collect();
            policies.dedup();
            let (height, coins) = online.wallet.policy_coins(&mut online.nodes, &policies)?;
            // The file may be older than their blocks.
            for input in &mut partial.inputs {
                let coin = coins.iter().find(|coin| coin.outpoint == input.outpoint);
                input.height = coin.map_or(input.height, |coin| coin.height);
            }
            partial.finalise(Some(height.next()), way)
        }
        result => result,
    };
    let transaction = transaction.map_err(|error| error.with_names(online.wallet.key_names()))?;
    Ok((online, transaction))
}

#[derive(Debug, Args)]
pub struct Broadcast {
    /// The transaction in hex, or a file that holds it; `-` is standard input. A partially signed one is finalised first
    #[arg(value_name = "HEX|FILE")]
    pub transaction: String,
    #[command(flatten)]
    pub replacement: Replacement,
}

pub(crate) fn broadcast(context: &Context, options: &Broadcast) -> Result<Printed> {
    let text = formats::read_pasted(&options.transaction, MAX_FILE_BYTES)?;
    let may_replace = options.replacement.replace;
    let txid = match PartialTransaction::is_in(&text) {
        true => {
            let (online, transaction) = finalise(context, &text, None)?;
            send_from(context, online, &transaction, may_replace)?;
            transaction.txid()
        }
        false => {
            let transaction = encode::decode_hex(&hex_digits(&find_transaction(&text)?), MAX_ENCODED_SIZE);
            let transaction: Transaction = transaction.map_err(|source| ProgramError::Transaction { source })?;
            let params = params(context)?;
            let mut nodes = context.nodes(&params)?;
            match context.open_without_asking() {
                Some(wallet) => {
                    let mut online = OnlineWallet { wallet, nodes };
                    context.meet_deadlines(&mut online, Skip::refund_by(&transaction));
                    send_from(context, online, &transaction, may_replace)?;
                }
                None => {
                    let finished = FinishedTransaction { transaction: &transaction, may_replace };
                    let sent = finished.send_without_order(&params, &mut nodes);
                    if let Ok(delivery) = &sent {
                        note_delivery(context, transaction.txid(), delivery);
                    }
                    if matches!(sent, Ok(_) | Err(WalletError::Nodes(NodesError::Unanswered { .. }))) {
                        warn_if_closed(context);
                    }
                    sent?;
                }
            }
            transaction.txid()
        }
    };
    Ok(Printed { done: sent_in([txid]), ..Printed::new(context, &json!({ "txid": txid }), txid.to_string()) })
}

fn send_from(context: &Context, mut online: OnlineWallet, transaction: &Transaction, may_replace: bool) -> Result<()> {
    let options = context.sync_options(Scope::Coins);
    let finished = FinishedTransaction { transaction, may_replace };
    let delivery = finished.send(&mut online, options, &|warnings| warn(context, warnings))?;
    note_delivery(context, transaction.txid(), &delivery);
    Ok(())
}

fn note_delivery(context: &Context, txid: Txid, delivery: &Delivery) {
    context.notices.note(match delivery {
        Delivery::Sent { replaced } if replaced.is_empty() => return,
        Delivery::Sent { replaced } => format!("{txid} replaces {}", list_txids(replaced)),
        Delivery::AlreadyConfirmed => format!("{txid} is already confirmed, so this command has made no new payment"),
    });
}

fn warn_if_closed(context: &Context) {
    if context.wallet.exists() {
        context.notices.warning(
            "the wallet is not open, so it cannot record this transaction. If it is your own payment, repeat this \
             command with the right passphrase in --passphrase-file FILE. Otherwise the wallet neither sends it again \
             nor reserves its coins",
        );
    }
}

/// Sending needs only the network: not a passphrase, and not even a wallet.
fn params(context: &Context) -> Result<Params> {
    let recorded = match Closed::read(&context.wallet) {
        Ok(closed) => Some(closed.mark().clone()),
        Err(FileError::Missing { .. }) => None,
        Err(error) => return Err(error.into()),
    };
    context.params(recorded.as_ref())
}
