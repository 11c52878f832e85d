//! The wallet of a testnet's person lists its addresses in `NAME.wallet.addresses`, so that every view can name the
//! owner of change. The file has a heading, and then the lock of one address on each line.

use std::path::Path;

use tally_present::names::Names;
use tally_present::owners::Owners;
use tally_primitives::hash::LockHash;

use super::read_text;

/// Follows the name of the wallet file.
pub const ENDING: &str = ".addresses";

/// The first line, by which a wallet recognises the file as its own.
pub const HEADING: &str =
    "# The locks of this wallet's addresses. The local testnet shows its owner's name for them.\n";

/// The most locks in one list: half for receiving, and half for change. Later addresses get no owner's name.
pub const MAX_LOCKS: usize = 10_000;

/// Far more than that many lines, also in UTF-16.
const MAX_BYTES: u64 = 16 << 20;

/// A view reads no more lists after this many locks.
const MAX_LOCKS_OF_ALL: usize = 100_000;

/// The text of a list.
pub fn to_text(locks: &[LockHash]) -> String {
    let lines = locks.iter().map(|lock| format!("{lock}\n"));
    [HEADING.to_owned()].into_iter().chain(lines).collect()
}

/// `None` if the list is missing or damaged.
pub fn read(path: &Path) -> Option<Vec<LockHash>> {
    let text = read_text(path, MAX_BYTES)?;
    text.strip_prefix(HEADING)?.lines().take(MAX_LOCKS).map(|line| line.parse().ok()).collect()
}

/// These people, with the lists that they have in a testnet's directory.
pub fn read_owners(dir: &Path, people: Names) -> Owners {
    let mut owners = Owners::from(people.clone());
    let mut count = 0;

    for (name, _) in people.0 {
        let Some(locks) = read(&dir.join(format!("{name}.wallet{ENDING}"))) else { continue };
        owners.add_wallet(&name, &locks);

        count += locks.len();
        if count >= MAX_LOCKS_OF_ALL {
            break;
        }
    }
    owners
}
