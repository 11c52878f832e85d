//! The temporary files that our programs leave in a network's directory when they are killed, in all released versions.
//! They never keep a network from starting, and are deleted with it.
//!
//! An ending alone proves nothing: `notes.tmp` and `alice.wallet.new` are the user's.

use tally_local::testnet::{TRUST_FILE, address_list};
use tally_process::files::final_name;

use super::saved::staging::{RESTORING, UNPACKING};
use super::{people, wallets};
use crate::files::holder::{HOLDER_FILE, STOP_FILE};
use crate::files::{FIRST_OWNERS, Layout};

/// The files that describe the process that holds the lock.
pub(crate) const BESIDE_LOCK: [&str; 3] = [HOLDER_FILE, STOP_FILE, TRUST_FILE];

/// The name of a node's directory while it is deleted.
pub(crate) const DELETING: &str = "old-chain.deleting";

pub(crate) fn is_leftover(layout: &Layout, name: &str) -> bool {
    is_unmistakable(layout, name) || (is_named_after_own_file(layout, name) && !layout.dir().join(name).is_dir())
}

/// Whether only our programs choose such a name. Other leftovers are deleted only together with a network.
pub(crate) fn is_unmistakable(layout: &Layout, name: &str) -> bool {
    if layout.dir().join(name).is_dir() {
        return [UNPACKING, RESTORING, DELETING].contains(&name);
    }
    if let Some(name) = final_name(name) {
        return wallets::owner_of(name).is_some() || BESIDE_LOCK.contains(&name) || is_own_file(layout, name);
    }

    let awaited = name.split_once(".wallet.wait-").and_then(|(_, rest)| rest.strip_suffix(".lock"));
    awaited.is_some_and(is_order) || BESIDE_LOCK.contains(&name.strip_suffix(".new").unwrap_or(name))
}

fn is_named_after_own_file(layout: &Layout, name: &str) -> bool {
    let is_person = |owner: &str| FIRST_OWNERS.contains(&owner) || people::file_of(layout, owner).exists();

    // Released versions write every file under this name first, and this version its certificate.
    if let Some(name) = name.strip_suffix(".new") {
        return is_own_file(layout, name) || name.strip_suffix(".wallet.toml").is_some_and(is_person);
    }
    // The wallet of the first release had no random digits there.
    if let Some(name) = name.strip_suffix(".tmp") {
        return wallets::owner_of(name).is_some_and(|owner| FIRST_OWNERS.contains(&owner));
    }

    let Some(owner) = wallets::owner_of(name) else { return false };
    // A command that outlives its wallet makes these two again.
    let is_made_again = FIRST_OWNERS.contains(&owner) && (name.ends_with(".lock") || name.ends_with(".cache"));
    let is_address_list = is_person(owner) && name.ends_with(address_list::ENDING);
    is_made_again || is_address_list || owner.strip_suffix(wallets::FRESH).is_some_and(is_person)
}

fn is_own_file(layout: &Layout, name: &str) -> bool {
    people::name_in(name).is_some() || layout.own_files().contains(&layout.dir().join(name))
}

/// `7-3fa9`, or `7` up to wallet format 6.
fn is_order(text: &str) -> bool {
    let (number, check) = text.split_once('-').unwrap_or((text, "0"));
    number.parse::<u64>().is_ok() && u16::from_str_radix(check, 16).is_ok()
}

#[cfg(test)]
mod tests;
