//! Writes the [list of addresses](tally_local::testnet::address_list) of a person of the local testnet.

use std::path::Path;
use std::{fs, io};

use tally_local::testnet::address_list::{self, ENDING, HEADING, MAX_LOCKS};
use tally_process::files::beside;
use tally_wallet_core::keys::{Addresses, KeyPath, Keychain};
use tally_wallet_core::ledger::Rows;

use super::replace::{check_place, skip_mark, write_quickly};
use super::wallet_file::FileError;

/// The list grows by this many addresses of each keychain, so few commands write it.
const STEP: usize = 100;

/// The list includes the unused addresses that come next. So an address is listed before any node sees it.
pub fn update(wallet: &Path, mut addresses: Addresses, rows: Rows) -> Result<(), FileError> {
    let horizon = rows.receive.horizon().max(rows.change.horizon()) as usize;
    let count = horizon.min(MAX_LOCKS / Keychain::ALL.len()).next_multiple_of(STEP) * Keychain::ALL.len();
    let paths = (0..).flat_map(|index| Keychain::ALL.map(|keychain| KeyPath { keychain, index }));
    let mut locks = paths.take(count).map_while(|path| addresses.lock(path).ok()).peekable();

    let file = beside(wallet, ENDING);
    let listed = address_list::read(&file).unwrap_or_default();
    if listed.len() >= count && listed.first() == locks.peek() {
        return Ok(());
    }

    check_place(&file, "the list of this wallet's addresses", |file| skip_mark(file, HEADING.as_bytes()))?;
    write_quickly(&file, &[address_list::to_text(&locks.collect::<Vec<_>>()).as_bytes()])
}

/// Removes the list, but no other file of that name.
pub fn remove(wallet: &Path) -> io::Result<()> {
    let file = beside(wallet, ENDING);
    if address_list::read(&file).is_some() { fs::remove_file(file) } else { Ok(()) }
}
