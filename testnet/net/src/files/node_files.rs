//! The files in a node's directory, and what `testnet save` and `testnet restore` do with each.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handling {
    /// A saved network has it, and a restore replaces it.
    Saved,
    /// A restore deletes it, because it describes the old chain or would bring it back.
    Deleted,
    /// It belongs to this machine or to one run.
    Kept,
}

/// The name of a directory ends with a slash.
const NODE_FILES: [(&str, Handling); 29] = [
    ("genesis", Handling::Saved),
    ("blocks/", Handling::Saved),
    ("index/", Handling::Saved),
    ("filters/", Handling::Saved),
    ("verify/", Handling::Saved),
    ("block-dates.json", Handling::Saved),
    ("mempool.dat", Handling::Saved),
    ("fees.dat", Handling::Saved),
    ("rules.json", Handling::Deleted),
    ("refused.json", Handling::Deleted),
    ("rebuild-index", Handling::Deleted),
    ("checkpoint/", Handling::Deleted),
    ("checkpoint.new/", Handling::Deleted),
    ("exported-blocks.hex", Handling::Deleted),
    ("node.toml", Handling::Kept),
    ("node.json", Handling::Kept),
    ("process.json", Handling::Kept),
    ("node.log", Handling::Kept),
    ("node.log.old", Handling::Kept),
    ("node.key", Handling::Kept),
    ("onion.key", Handling::Kept),
    ("token.key", Handling::Kept),
    ("tls.crt", Handling::Kept),
    ("tls.key", Handling::Kept),
    ("peers.dat", Handling::Kept),
    ("bans.json", Handling::Kept),
    ("set-aside/", Handling::Kept),
    (".cookie", Handling::Kept),
    (".lock", Handling::Kept),
];

/// `None` for a name that neither the node nor the testnet uses. Such a file is the user's, and stays.
pub fn handling_of(name: &str, is_directory: bool) -> Option<Handling> {
    let ending = if is_directory { "/" } else { "" };
    let entry = NODE_FILES.iter().find(|(known, _)| known.strip_suffix(ending) == Some(name));
    entry.map(|(_, handling)| *handling)
}

pub(crate) fn names(wanted: Handling) -> impl Iterator<Item = &'static str> {
    NODE_FILES.iter().filter(move |(_, handling)| *handling == wanted).map(|(name, _)| name.trim_end_matches('/'))
}
