//! The temporary files that our programs leave in a network's directory when they are killed, in all released versions.
//! They never keep a network from starting, and are deleted with it.
//!
//! An ending alone proves nothing: `notes.tmp` and `alice.wallet.new` are the user's.

use tally_process::files::final_name;
use tally_process::testnet::TRUST_FILE;

use super::saved::UNPACKING;
use super::{people, wallets};
use crate::files::holder::{HOLDER_FILE, STOP_FILE};
use crate::files::{FIRST_OWNERS, Layout};

/// The files that describe the process that holds the lock.
pub(crate) const BESIDE_LOCK: [&str; 3] = [HOLDER_FILE, STOP_FILE, TRUST_FILE];

/// The name of a node's directory while it is deleted.
pub(crate) const DELETING: &str = "old-chain.deleting";

pub(crate) fn is_leftover(layout: &Layout, name: &str) -> bool {
    if layout.dir().join(name).is_dir() {
        return [UNPACKING, DELETING].contains(&name);
    }
    BESIDE_LOCK.contains(&name) || is_unfinished(layout, name) || is_of_wallet_command(layout, name)
}

/// A file is written under another name first.
fn is_unfinished(layout: &Layout, name: &str) -> bool {
    if let Some(name) = name.strip_suffix(".new") {
        let is_of_person = people::name_in(name).is_some() || name.ends_with(".wallet.toml");
        let path = layout.dir().join(name);
        return is_of_person || BESIDE_LOCK.contains(&name) || layout.own_files().contains(&path);
    }

    // The first release had no random digits there.
    let name = final_name(name).or_else(|| name.strip_suffix(".tmp"));
    name.is_some_and(|name| wallets::owner_of(name).is_some() || layout.dir().join(name) == layout.saved())
}

fn is_of_wallet_command(layout: &Layout, name: &str) -> bool {
    let Some((owner, ending)) = name.split_once(".wallet") else { return false };

    if let Some(order) = ending.strip_prefix(".wait-").and_then(|rest| rest.strip_suffix(".lock")) {
        return is_order(order);
    }
    if let Some(owner) = owner.strip_suffix(wallets::FRESH) {
        let is_person = FIRST_OWNERS.contains(&owner) || people::file_of(layout, owner).exists();
        return is_person && wallets::ENDINGS.contains(&ending);
    }
    // A command that outlives its wallet makes these again.
    FIRST_OWNERS.contains(&owner) && [".lock", ".cache"].contains(&ending)
}

/// `7-3fa9`, or `7` up to wallet format 6.
fn is_order(text: &str) -> bool {
    let (number, check) = text.split_once('-').unwrap_or((text, "0"));
    number.parse::<u64>().is_ok() && u16::from_str_radix(check, 16).is_ok()
}

#[cfg(test)]
mod tests;
