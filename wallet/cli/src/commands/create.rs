//! `wallet create` makes a new wallet and its backup words, `wallet restore` one from the words of another. `wallet words` shows the words again,
//! `wallet xpub` the key with which others can watch the wallet, and `wallet passphrase` changes, sets or removes the passphrase of the file.

use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_process::tally::{examples_in, typed};
use tally_wallet_core::keys::{AccountKey, Backup, CoinType, KeySource, KeysError, Words};
use tally_wallet_core::ledger::ChangeSet;
use tally_wallet_library::files::address_list;
use tally_wallet_library::files::wallet_file::{FileError, KdfParams, Mark, Protection, WalletFile};
use tally_wallet_library::payments::{OnlineWallet, Wallet};
use zeroize::Zeroizing;

use super::phrase::{self, ExtensionArgs};
use super::{Printed, addresses};
use crate::advice::CONTRACT_COMMANDS;
use crate::event_printer::print_events;
use crate::options::GapOption;
use crate::saved_output::{BEFORE_EXTENSION, BEFORE_PHRASE, NEEDS_EXTENSION, SavedPhrase};
use crate::{Context, Result, command_for, prompt};

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet create --network local
  wallet create --words 24 --extension
  wallet --wallet watch.wallet create --network testnet --watch tpub…

A wallet belongs to one network. That of `testnet up` is called local; `testnet person NAME` makes a funded wallet there.")]
#[command(mut_arg("gap", |gap| gap.requires("watch")))]
pub struct Create {
    /// Number of words in the recovery phrase
    #[arg(long, value_name = "COUNT", default_value = "12", value_parser = ["12", "24"])]
    pub words: String,
    #[command(flatten)]
    pub extension: ExtensionArgs,
    /// Make a watch-only wallet for this extended public key (see `wallet xpub`); it has no recovery phrase and cannot
    /// sign
    #[arg(long, value_name = "XPUB", conflicts_with_all = ["words", "extension", "extension_file"])]
    pub watch: Option<String>,
    #[command(flatten)]
    pub gap: GapOption,
    /// Leave the file unencrypted: anybody who can read it can take the money
    #[arg(long, conflicts_with = "passphrase_file")]
    pub no_passphrase: bool,
}

#[derive(Debug, Args)]
pub struct Restore {
    /// Read the recovery phrase from a file instead of asking for it; `-` is standard input
    #[arg(long, value_name = "FILE")]
    pub words_file: Option<PathBuf>,
    #[command(flatten)]
    pub extension: ExtensionArgs,
    #[command(flatten)]
    pub gap: GapOption,
    /// Leave the file unencrypted: anybody who can read it can take the money
    #[arg(long, conflicts_with = "passphrase_file")]
    pub no_passphrase: bool,
}

#[derive(Serialize)]
struct Made<'a> {
    file: &'a Path,
    network: &'a str,
    /// New words.
    #[serde(skip_serializing_if = "Option::is_none")]
    words: Option<Zeroizing<String>>,
    /// Whether the new words have a BIP 39 passphrase.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    needs_extension: bool,
    address: Address,
    /// For old words: whether a node answered, so that the payments are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    synced: Option<bool>,
    /// The policies that hold the change of payment channels.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rests: Vec<String>,
}

pub(crate) fn create(context: &Context, options: &Create) -> Result<Printed> {
    let keys = |params: &Params| match &options.watch {
        Some(text) => watched(text, params),
        None => {
            let words = Words::generate(if options.words == "24" { 24 } else { 12 })?;
            Ok(KeySource::Backup(Backup { words, extension: phrase::new_extension(context, &options.extension)? }))
        }
    };
    let mut wallet = make(context, options.no_passphrase, keys)?;
    if options.watch.is_some() {
        // Its addresses may have been in use for years.
        let mut online = context.with_nodes(wallet)?;
        addresses::find_payments(context, &mut online, options.gap.of_addresses())?;
        wallet = online.wallet;
    }
    let address = wallet.current_address()?;
    let (file, network) = (&wallet.file.path, &wallet.params.name);
    let begin = format!("Created {} for {network}", file.display());
    let made = Made { file, network, words: None, needs_extension: false, address, synced: None, rests: Vec::new() };
    let address = &made.address;
    let Some(backup) = wallet.file.keys.backup() else {
        let text =
            format!("{begin}, to watch only: it shows everything and can sign nothing.\nThe next address: {address}");
        return Ok(Printed::new(context, &made, text));
    };
    let extension = match backup.extension.is_empty() {
        true => String::new(),
        false => format!(
            "\n{NEEDS_EXTENSION} without it this phrase leads to another, empty wallet. Keep it in another place.\n"
        ),
    };
    let words = backup.words.reveal();
    let warning = format!(
        "{BEFORE_PHRASE} on paper, in this order. Anybody who has it can take the money. If you lose\n\
         the file or forget its passphrase, only `{} restore` with this phrase brings the money back.",
        typed("wallet")
    );
    let rest = format!("{}{extension}\nThe first address: {address}", in_rows(&words));
    let text = format!("{begin}.\n\n{warning}\n\n{rest}");
    let terminal_text = format!("{begin}.\n\n{}\n\n{rest}", warning.replace('\n', " "));

    let made = Made { words: Some(words), needs_extension: !backup.extension.is_empty(), ..made };
    Ok(Printed { has_secret: true, ..Printed::new(context, &made, text).on_terminal(terminal_text) })
}

fn watched(text: &str, params: &Params) -> Result<KeySource> {
    let key: AccountKey = text.parse()?;
    key.check_for(CoinType::from(&params.address_prefix))?;
    Ok(KeySource::Watched(key))
}

/// Makes a wallet file and the settings beside it. Refuses an existing file before it asks anything.
fn make(context: &Context, is_unprotected: bool, keys: impl FnOnce(&Params) -> Result<KeySource>) -> Result<Wallet> {
    let params = context.params(None)?;
    if context.wallet.symlink_metadata().is_ok() {
        return Err(FileError::Exists { path: context.wallet.clone() }.into());
    }
    context.confusions(&params).iter().for_each(|text| context.notices.warning(text));
    let keys = keys(&params)?;
    let protection = match is_unprotected {
        true => Protection::None,
        false => Protection::Passphrase { passphrase: context.passphrase.new_one()?, cost: KdfParams::default() },
    };
    let mark = Mark { network: params.name.clone(), address_prefix: params.address_prefix.clone() };
    // The settings come first, in case the program is killed in between: settings without a wallet do no harm, but a wallet without its settings
    // would not find its network.
    let config = context.new_config();
    if config != Default::default() {
        config.save(&context.wallet)?;
    }
    let file = WalletFile::create(&context.wallet, mark, keys, protection)?;
    Ok(Wallet::new(file, params, print_events(&context.notices, "wallet"), CONTRACT_COMMANDS)?)
}

fn in_rows(words: &str) -> String {
    let cells: Vec<String> =
        (1..).zip(words.split(' ')).map(|(number, word)| format!("{number:>4} {word:<9}")).collect();
    cells.chunks(4).map(|row| format!("{}\n", row.concat().trim_end())).collect()
}

pub(crate) fn restore(context: &Context, options: &Restore) -> Result<Printed> {
    let read = |params: &Params| {
        let gap = options.gap.of_addresses();
        let is_used = |backup: &Backup| phrase::is_used(backup, params, gap, &mut context.nodes(params)?);
        Ok(KeySource::Backup(phrase::read_backup(context, options.words_file.as_deref(), &options.extension, is_used)?))
    };
    let mut wallet = make(context, options.no_passphrase, read)?;
    // The file remembers how far to look for policy keys, because the owner may add the policies long after the restore.
    wallet.file.update(&ChangeSet { policy_gap: options.gap.of_policy_keys(), ..ChangeSet::default() })?;
    let mut online = context.with_nodes(wallet)?;
    let synced = addresses::find_payments(context, &mut online, options.gap.of_addresses())?;
    let OnlineWallet { mut wallet, mut nodes } = online;
    if nodes.light_client().is_some() {
        context.notices.note(
            "if this wallet had payment channels, their change shows as soon as a node answers it: `wallet balance --rpc URL`",
        );
    }
    let address = wallet.current_address()?;
    // A restored wallet knows no other policies.
    let rests: Vec<String> = wallet.policies().map(|known| known.name.clone()).collect();
    let (file, network) = (&wallet.file.path, &wallet.params.name);
    let command = command_for(file);
    let rest = |name: &String| {
        format!(
            "\nThe change of a payment channel is under the policy {name}. Take it back:\n  \
             {command} send ADDRESS max --from {name}"
        )
    };
    let taken = examples_in(&rests.iter().map(rest).collect::<String>());
    let text = format!("Restored {} for {network}.\nThe next address: {address}{taken}", file.display());
    let made = Made { file, network, words: None, needs_extension: false, address, synced: Some(synced), rests };
    Ok(Printed::new(context, &made, text))
}

#[derive(Debug, Args)]
pub struct WordsArgs {
    /// Do not ask before showing it
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub struct PassphraseArgs {
    /// Read the new passphrase from the first line of a file (or set TALLY_NEW_PASSPHRASE)
    #[arg(long, value_name = "FILE")]
    pub new_passphrase_file: Option<PathBuf>,
    /// Remove the encryption: anybody who can read the file can take the money
    #[arg(long, conflicts_with = "new_passphrase_file")]
    pub remove: bool,
}

pub(crate) fn show_words(context: &Context, options: &WordsArgs) -> Result<Printed> {
    let file = context.open_file()?;
    let Backup { words, extension } = file.keys.backup().ok_or(KeysError::WatchOnly)?;
    let question = "Anybody who sees the recovery phrase can take all the money. Are you alone?";
    prompt::agree(question, options.yes, "the recovery phrase stays hidden")?;
    let extension = Some(extension.clone()).filter(|extension| !extension.is_empty());
    let words = words.reveal();
    let text = match &extension {
        Some(extension) => format!("{}\n{BEFORE_EXTENSION}{}", *words, **extension),
        None => words.to_string(),
    };

    // A line break for the terminal would change the passphrase.
    let is_data = context.json || extension.is_some();
    let saved = SavedPhrase { words, extension, needs_extension: false };
    Ok(Printed { is_data, has_secret: true, ..Printed::new(context, &saved, text) })
}

#[derive(Serialize)]
struct ShownXpub {
    xpub: String,
    path: String,
}

pub(crate) fn show_xpub(context: &Context) -> Result<Printed> {
    let file = context.open_file()?;
    let coin = CoinType::from(&file.mark.address_prefix);
    let xpub = file.keys.account(coin)?.key().to_string();
    let path = format!("m/86'/{}'/0'", coin.number());
    Ok(Printed::new(context, &ShownXpub { xpub: xpub.clone(), path }, xpub))
}

#[derive(Serialize)]
struct Changed<'a> {
    file: &'a Path,
    encrypted: bool,
}

pub(crate) fn change_passphrase(context: &Context, options: &PassphraseArgs) -> Result<Printed> {
    let mut wallet = context.open()?;
    let protection = match options.remove {
        true => Protection::None,
        false => Protection::Passphrase {
            passphrase: prompt::next_passphrase(options.new_passphrase_file.as_deref(), &context.notices)?,
            cost: KdfParams::default(),
        },
    };
    wallet.file.protect(protection)?;
    if !options.remove
        && let Err(error) = address_list::remove(&wallet.file.path)
    {
        context.notices.warning(format_args!("cannot remove the unencrypted list of this wallet's addresses: {error}"));
    }

    let file = wallet.file.path.display();
    let text = match options.remove {
        true => format!("{file} is no longer encrypted: anybody who can read it can take the money."),
        false => format!("{file} has the new passphrase. Older copies of the file still open with the old one."),
    };
    Ok(Printed::new(context, &Changed { file: &wallet.file.path, encrypted: !options.remove }, text))
}
