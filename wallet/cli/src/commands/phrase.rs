//! Reads a recovery phrase and its BIP 39 passphrase, the *extension*, for `create`, `restore` and `sweep`.
//!
//! A single different character in the extension leads to another wallet, and a file may hold invisible ones: a byte
//! order mark, or a space at the end. For a new phrase they are removed, because people write down only what they see.
//! For a phrase that is in use, the spelling that has its payments is the right one.

use std::path::{Path, PathBuf};

use clap::Args;
use tally_primitives::params::Params;
use tally_process::secrets::TypedSecret;
use tally_wallet_core::keys::words::{earlier_extensions, normal_spelling, without_margins};
use tally_wallet_core::keys::{Account, Addresses, Backup, CoinType, Words};
use tally_wallet_core::ledger::{ChangeSet, Ledger, Rows, SearchWindow};
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::sources::{Nodes, Scope, scan_chain};
use zeroize::Zeroizing;

use crate::formats::{self, first_line};
use crate::prompt::{self, SecretAge};
use crate::saved_output::SavedPhrase;
use crate::{Context, ProgramError, Result};

const MAX_WORDS_BYTES: u64 = 64 << 10;

#[derive(Debug, Args)]
pub struct ExtensionArgs {
    /// Ask for a BIP 39 passphrase (the "25th word"); each one leads to another wallet
    #[arg(long, conflicts_with = "extension_file")]
    pub extension: bool,
    /// Read the BIP 39 passphrase from the first line of a file
    #[arg(long, value_name = "FILE")]
    pub extension_file: Option<PathBuf>,
}

/// The extension of new words; empty if the owner wants none.
pub(super) fn new_extension(context: &Context, options: &ExtensionArgs) -> Result<Zeroizing<String>> {
    let typed = read_extension(context, options, SecretAge::New)?;
    let meant = Zeroizing::new(without_margins(&typed).to_owned());
    if meant != typed {
        context.notices.note("spaces and byte order marks around the BIP 39 passphrase are ignored");
    }
    Ok(meant)
}

/// Reads a phrase that may have been in use, from `file` or the terminal.
pub(super) fn read_backup(
    context: &Context,
    file: Option<&Path>,
    options: &ExtensionArgs,
    is_used: impl FnMut(&Backup) -> Result<bool>,
) -> Result<Backup> {
    let refuse = |problem: &str| Err(ProgramError::Usage { problem: problem.to_owned() });
    let text = match file {
        None => prompt::ask_words("give --words-file FILE (`-` is standard input)")?,
        Some(path) => formats::read_text_file(path, MAX_WORDS_BYTES)?,
    };
    let saved = SavedPhrase::find(&text)?;
    let words = Words::parse(&saved.words)?;

    let given = read_extension(context, options, SecretAge::Existing)?;
    let extension = match saved.extension {
        Some(printed) if given.is_empty() || normal_spelling(&given) == normal_spelling(&printed) => printed,
        Some(_) => return refuse("the recovery phrase comes with another BIP 39 passphrase: give only the right one"),
        None if saved.needs_extension && given.is_empty() => {
            return refuse("this recovery phrase also needs its BIP 39 passphrase: add --extension");
        }
        None => given,
    };

    let backup = choose_spelling(context, words, &extension, is_used)?;
    if has_lost_letters(&backup) {
        context.notices.warning(
            "the BIP 39 passphrase has lost letters on a terminal without UTF-8. If this wallet has your coins, move \
             them to a new recovery phrase with `wallet sweep`. If not, do not use it, and type the passphrase in UTF-8",
        );
    }
    Ok(backup)
}

fn has_lost_letters(backup: &Backup) -> bool {
    backup.extension.contains(char::REPLACEMENT_CHARACTER)
}

/// The backup with the spelling of its extension that `is_used` finds payments for.
fn choose_spelling(
    context: &Context,
    words: Words,
    typed: &str,
    is_used: impl FnMut(&Backup) -> Result<bool>,
) -> Result<Backup> {
    let meant = Zeroizing::new(without_margins(typed).to_owned());
    let is_clear = *meant == typed;
    let mut backup = Backup { words, extension: meant.clone() };
    if typed.is_empty() {
        return Ok(backup);
    }

    let mut spellings = earlier_extensions(typed);
    // A paid wallet that was made on a Latin-1 terminal is also found from a terminal with UTF-8.
    let damaged = TypedSecret::on_latin1_terminal(&meant).filter(|secret| !secret.is_utf8());
    spellings.extend(damaged.map(TypedSecret::into_existing));

    match find_payments(&mut backup, spellings, is_used) {
        Ok(true) if has_lost_letters(&backup) => {}
        Ok(true) if backup.extension != meant => context.notices.note(
            "a space or byte order mark around the BIP 39 passphrase counts as a part of it: there are payments to that wallet",
        ),
        Ok(_) if is_clear => {}
        Ok(true) => context.notices.note(
            "spaces and byte order marks around the BIP 39 passphrase are ignored: there are payments to the wallet without them",
        ),
        Ok(false) => context.notices.note(
            "spaces and byte order marks around the BIP 39 passphrase are ignored: there are no payments with or without them",
        ),
        Err(ProgramError::Wallet(WalletError::Nodes(error))) if error.is_unreachable() => {
            backup.extension = meant;
            context.notices.note(
                "spaces and byte order marks around the BIP 39 passphrase are ignored, because no node could be asked whether there are payments \
                 with them; if payments are missing later, restore the recovery phrase again, to another file",
            );
        }
        Err(error) => return Err(error),
    }
    Ok(backup)
}

/// Gives the backup the first spelling of its extension that has payments: its own, else one of the others. If none has any, nothing changes.
fn find_payments(
    backup: &mut Backup,
    others: Vec<Zeroizing<String>>,
    mut is_used: impl FnMut(&Backup) -> Result<bool>,
) -> Result<bool> {
    let meant = backup.extension.clone();
    for spelling in [meant.clone()].into_iter().chain(others) {
        backup.extension = spelling;
        if is_used(backup)? {
            return Ok(true);
        }
    }
    backup.extension = meant;
    Ok(false)
}

/// Whether these words ever received a payment, also beyond `gap` unused addresses.
pub(super) fn is_used(backup: &Backup, params: &Params, gap: u32, nodes: &mut Nodes) -> Result<bool> {
    let account = Account::derive(&backup.words.seed(&backup.extension), CoinType::from(&params.address_prefix))?;
    let mut addresses = Addresses::new(&account, params.address_prefix.clone());
    let window = SearchWindow::with_gap(Rows::default(), gap);
    let snapshot = scan_chain(&mut addresses, &mut Ledger::default(), window, Scope::Addresses, nodes, None)?;
    Ok(snapshot.changes != ChangeSet::default())
}

/// The extension as it was typed (twice, since a slip would lead to another wallet), or as it is in the file.
fn read_extension(context: &Context, options: &ExtensionArgs, age: SecretAge) -> Result<Zeroizing<String>> {
    match &options.extension_file {
        Some(path) => Ok(first_line(path, &context.notices)?),
        None if options.extension => {
            Ok(prompt::ask_secret_twice("The BIP 39 passphrase", "give --extension-file FILE", age)?)
        }
        None => Ok(Zeroizing::default()),
    }
}
