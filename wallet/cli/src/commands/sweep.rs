//! `wallet sweep`: reads the other keys, and moves their coins to this wallet.

use std::path::{Path, PathBuf};

use clap::Args;
use tally_primitives::keys::SecretKey;
use tally_primitives::parsing::text;
use tally_primitives::units::Amount;
use tally_process::shell;
use tally_process::tally::examples_in;
use tally_wallet_core::keys::{Account, Backup, CoinType, KeySource};
use tally_wallet_core::policies::KeyNames;
use tally_wallet_library::files::network;
use tally_wallet_library::files::wallet_file::Closed;
use tally_wallet_library::payments::{OnlineWallet, OrderHandling, SyncOptions, Wallet, WithheldCoins};
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{Holding, HoldingReason, LockedWallet, SweepSource};
use zeroize::Zeroizing;

use super::Printed;
use super::phrase::{self, ExtensionArgs};
use super::transfers::{LeftInPolicy, Summary, send_transfers};
use crate::advice::CONTRACT_COMMANDS;
use crate::error::SweepError;
use crate::event_printer::print_events;
use crate::options::{GapOption, Paying};
use crate::person::file_or_person;
use crate::prompt::PassphraseSource;
use crate::{Context, Result, command_for, formats};

const MAX_KEYS_BYTES: u64 = 1 << 20;

#[derive(Debug, Args)]
#[command(mut_arg("gap", |gap| gap.conflicts_with_all(["from_wallet", "keys_file"])))]
pub struct Sweep {
    /// Read the other recovery phrase from a file instead of asking for it; `-` is standard input
    #[arg(long, value_name = "FILE", group = "source")]
    pub words_file: Option<PathBuf>,
    #[command(flatten)]
    pub extension: ExtensionArgs,
    #[command(flatten)]
    pub gap: GapOption,
    /// Take the coins of another wallet file, or of a local testnet's person
    #[arg(long, value_name = "FILE", group = "source")]
    pub from_wallet: Option<PathBuf>,
    /// File with that wallet's passphrase, if it differs from this one's
    #[arg(long, value_name = "FILE", requires = "from_wallet")]
    pub from_passphrase_file: Option<PathBuf>,
    /// Take the coins of the private keys in a file; each line has 64 hexadecimal digits, and `-` is standard input
    #[arg(long, value_name = "FILE", group = "source")]
    pub keys_file: Option<PathBuf>,
    #[command(flatten)]
    pub paying: Paying,
}

pub(crate) fn run(context: &Context, options: &Sweep) -> Result<Printed> {
    let mut online = context.online()?;
    let other_file = options.from_wallet.as_ref().map(|path| file_or_person(path, &context.notices)).transpose()?;
    let source = match (&other_file, &options.keys_file) {
        (Some(path), _) => from_wallet(context, path, options, &mut online)?,
        (None, Some(path)) => SweepSource::of_keys(read_keys(path)?, &mut online)?.ok_or(SweepError::SameWallet)?,
        (None, None) => from_phrase(context, options, &mut online)?,
    };

    let consent = options.paying.consent.into();
    let mut wallet = LockedWallet::lock_and_sync(online, consent, context.sync_options(Scope::Coins))?;
    let transfers = wallet.plan_sweep(&source, options.paying.fee.into())?;

    let there = source.total;
    let reasons = reasons(source.withheld);
    let policies = match &other_file {
        Some(path) => source.holdings_after(&transfers.plans).into_iter().map(|it| left_in_policy(it, path)).collect(),
        None => Vec::new(),
    };
    if transfers.plans.is_empty() {
        policies.iter().for_each(|policy| context.notices.warning(policy.text()));
        return Err(SweepError::Nothing { there, reasons }.into());
    }

    let summary = Summary { verb: "Take", question: "Take it?", there, reasons, policies, advice: None };
    send_transfers(context, &mut wallet, transfers, summary)
}

fn from_wallet(context: &Context, path: &Path, options: &Sweep, online: &mut OnlineWallet) -> Result<SweepSource> {
    let wallet = &online.wallet;
    let closed = Closed::read(path)?;
    network::check_mark(closed.mark(), &wallet.params)?;
    let source = PassphraseSource::new(options.from_passphrase_file.clone(), &context.notices);
    let passphrase = closed.is_encrypted().then(|| source.read_or_ask(path, "give --from-passphrase-file FILE"));
    let events = print_events(&context.notices, &command_for(path));
    let file = closed.open(passphrase.transpose()?.as_ref())?;
    let other = Wallet::new(file, wallet.params.clone(), events, CONTRACT_COMMANDS)?;
    check_other(&other.account, wallet)?;
    let other = context.meet_deadlines_of(other);

    // `--background` does not apply to the other wallet.
    let orders = if options.paying.consent.dry_run { OrderHandling::Observe } else { OrderHandling::Resend };
    Ok(SweepSource::of_wallet(other, online, SyncOptions { orders, ..SyncOptions::new(Scope::Coins) })?)
}

fn from_phrase(context: &Context, options: &Sweep, online: &mut OnlineWallet) -> Result<SweepSource> {
    let OnlineWallet { wallet, nodes } = online;
    let gap = options.gap.of_addresses();
    let is_used = |backup: &Backup| phrase::is_used(backup, &wallet.params, gap, nodes);
    let backup = phrase::read_backup(context, options.words_file.as_deref(), &options.extension, is_used)?;

    let account = KeySource::Backup(backup).account(CoinType::from(&wallet.params.address_prefix))?;
    check_other(&account, wallet)?;
    Ok(SweepSource::of_account(account, gap, options.gap.of_policy_keys(), online)?)
}

/// Refuses this wallet itself: the payment would only cost a fee. Watching another wallet counts as being the same.
fn check_other(account: &Account, wallet: &Wallet) -> Result<(), SweepError> {
    if account.key() == wallet.account.key() { Err(SweepError::SameWallet) } else { Ok(()) }
}

fn read_keys(path: &Path) -> Result<Vec<SecretKey>> {
    let text = formats::read_text_file(path, MAX_KEYS_BYTES)?;
    let mut keys = Vec::new();
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        let mut bytes = Zeroizing::new([0; 32]);
        let digits = Zeroizing::new(text::hex_digits(text));
        hex::decode_to_slice(&*digits, &mut *bytes).map_err(|_| SweepError::NotAKey { line })?;
        keys.push(SecretKey::from_bytes(&bytes).map_err(|_| SweepError::NotAKey { line })?);
    }

    if keys.is_empty() { Err(SweepError::NoKeys.into()) } else { Ok(keys) }
}

/// Why coins cannot be spent now, and what to do about it.
fn reasons(withheld: WithheldCoins) -> Vec<String> {
    let mut reasons = Vec::from_iter(withheld.sums().map(|sum| format!("{} TALLY are {}", sum.amount, sum.reason)));
    if withheld.frozen > Amount::ZERO {
        reasons.push(examples_in("`wallet coins unfreeze TXID:INDEX` in that wallet releases a frozen coin"));
    }
    reasons
}

/// `path` is the other wallet's file.
fn left_in_policy(holding: Holding, path: &Path) -> LeftInPolicy {
    let Holding { policy, amount, reason, .. } = holding;
    let wallet = command_for(path);
    let name = shell::word(&policy);

    let command = match reason {
        HoldingReason::NeedsOthers { .. } => format!("{wallet} partial create ADDRESS max --from {name} --output FILE"),
        _ => format!("{wallet} send ADDRESS max --from {name}"),
    };
    let reason = match reason {
        HoldingReason::SomeNotSpendable => "unconfirmed, frozen, still locked, or not worth the fee".to_owned(),
        HoldingReason::AllLocked { opens } => format!("it opens {}", opens.text(&KeyNames::default())),
        HoldingReason::NeedsOthers { missing } => format!("the other wallet's keys are not enough; missing: {missing}"),
    };
    LeftInPolicy { policy, amount, reason, command }
}
