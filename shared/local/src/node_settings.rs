//! The keys of a node's configuration file, and the mistakes that its text shows without a node. A local testnet uses
//! this too, so that it can name a typo without starting the node.

use std::collections::BTreeMap;
use std::path::Path;

use tally_primitives::parsing::printable::quoted;
use tally_primitives::parsing::toml_mistake::{TomlMistake, key_of};
use toml::Spanned;

use tally_process::spelling::nearest;

/// The largest configuration file, in bytes.
pub const MAX_FILE_BYTES: u64 = 1 << 20;

/// A mistake in a configuration file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Mistake {
    /// Names the file, and the line and the key if there are any.
    pub message: String,
    /// What to write instead.
    pub hint: Option<String>,
}

/// Each key, what it takes, and an example.
const FORMS: [(&str, &str, &str); 53] = [
    ("network", "the name of a network, or a network file", "'testnet'"),
    ("data-dir", "a directory", "'~/chain'"),
    ("index-engine", "fjall, sled or redb", "'fjall'"),
    ("cache", "a number of MiB", "48"),
    ("no-batch-verify", "true or false", "true"),
    ("log", "a log level, or levels by module", "'info,tally_node::rpc=debug'"),
    ("log-json", "true or false", "true"),
    ("listen", "an address, a port or both", "'127.0.0.1:9740'"),
    ("rpc-listen", "an address, a port or both", "'127.0.0.1:9741'"),
    ("web-listen", "an address, a port or both", "'127.0.0.1:9742'"),
    ("web-closed", "true or false", "true"),
    ("web-names", "a file", "'names.toml'"),
    ("public-url", "the whole address that people open", "'https://node.example.org/tally/'"),
    ("stratum-listen", "an address, a port or both", "'0.0.0.0:3333'"),
    ("payout", "an address of this network", "'ADDRESS'"),
    ("connect", "a list of peers", "['192.0.2.7:9740', 'node.example.org']"),
    ("max-outbound", "a number of peers", "8"),
    ("max-inbound", "a number of peers", "117"),
    ("max-inbound-per-group", "a number of peers", "32"),
    ("address-groups", "public, all or none", "'public'"),
    ("seed", "a list of host names", "['seed.example.org']"),
    ("external-address", "an address at which others reach this node", "'192.0.2.1:9740'"),
    ("proxy", "the address of a SOCKS5 proxy", "'127.0.0.1:9050'"),
    ("onion", "true or false", "true"),
    ("onion-target", "the address at which Tor reaches this node", "'node:9740'"),
    ("tor-control", "the address of Tor's control port", "'127.0.0.1:9051'"),
    ("tor-password", "a password", "'correct horse'"),
    ("discover-lan", "true or false", "true"),
    ("quic", "accept, prefer or off", "'prefer'"),
    ("meeting-point", "an IP address with a UDP port", "'192.0.2.1:8080'"),
    ("max-upload", "a number of megabytes a day", "500"),
    (
        "minimum-chain-work",
        "64 hexadecimal digits",
        "'00000000000000000000000000000000000000000000000000000000000186a0'",
    ),
    ("assume-valid", "the hash of a block", "'4801c921e9024f4331b908080f8cf8c02106a967bbb7f54d5d2146c15aab6ccd'"),
    ("plaintext-peers", "true or false", "false"),
    ("accept-plaintext", "local, all or none", "'none'"),
    ("rpc-user", "a name without a colon", "'me'"),
    ("rpc-password", "a password", "'correct horse'"),
    ("rpc-auth", "a list of lines that `node user` prints", "['me:SALT$HASH read']"),
    ("tls", "true or false", "true"),
    ("tls-certificate", "a PEM file", "'/etc/letsencrypt/live/node.example.org/fullchain.pem'"),
    ("tls-key", "a PEM file", "'/etc/letsencrypt/live/node.example.org/privkey.pem'"),
    ("rpc-allow-host", "a list of host names", "['node.example.org']"),
    ("mempool", "a number of MB", "300"),
    ("no-persist-mempool", "true or false", "false"),
    ("prune", "0, or a number of MiB from 550", "10000"),
    ("prune-bytes", "a number of bytes", "1000000"),
    ("block-file-size", "a number of bytes", "1000000"),
    ("trickle", "a number of milliseconds", "2000"),
    ("mine", "an address of this network", "'ADDRESS'"),
    ("mine-threads", "a number from 1", "2"),
    ("mine-limit", "a hash rate in H/s", "'25k'"),
    ("mine-name", "up to 64 bytes without a slash", "'cellar'"),
    ("no-signal", "true or false", "true"),
];

/// What a key takes, with an example; `None` for an unknown key.
pub fn hint(key: &str) -> Option<String> {
    let (_, form, example) = FORMS.iter().find(|(known, ..)| *known == key)?;
    Some(format!("{key} takes {form}, such as: {key} = {example}"))
}

/// All keys, each with a line that sets it.
pub fn examples() -> BTreeMap<&'static str, String> {
    FORMS.iter().map(|(key, _, example)| (*key, format!("{key} = {example}"))).collect()
}

/// Refuses a text that is not TOML, or that has an unknown key. Only the node can check the values.
pub fn check(path: &Path, text: &str) -> Result<(), Mistake> {
    // A key may also name a section (`[rpc]`), or begin a longer key (`rpc.user`).
    let table: BTreeMap<Spanned<String>, toml::Value> =
        toml::from_str(text).map_err(|error| explain(path, text, &error))?;

    let unknown = table.keys().filter(|key| hint(key.get_ref()).is_none());
    match unknown.min_by_key(|key| key.span().start) {
        Some(key) => Err(unknown_key(path, 1 + text[..key.span().start].matches('\n').count(), key.get_ref())),
        None => Ok(()),
    }
}

/// The line of each key, counted from 1.
pub fn lines(text: &str) -> BTreeMap<String, usize> {
    text.lines().zip(1..).filter_map(|(line, number)| Some((key_of(line)?.to_owned(), number))).collect()
}

fn unknown_key(path: &Path, line: usize, typed: &str) -> Mistake {
    // Quotes and escapes show a key that is empty, or that has spaces or invisible characters.
    let is_visible = !typed.is_empty() && typed.chars().all(|character| character.is_ascii_graphic());
    let name = if is_visible { quoted(typed) } else { format!("{:?}", quoted(typed)) };
    let message = format!("the configuration {}, line {line}: there is no setting {name}", path.display());

    match nearest(typed, FORMS.iter().map(|(key, ..)| *key)) {
        Some(key) => Mistake { message: format!("{message}; did you mean {key}?"), hint: hint(key) },
        None => {
            let hint = "`node run --help` shows all settings: use their names without the dashes";
            Mistake { message, hint: Some(hint.to_owned()) }
        }
    }
}

/// The mistake for a value that cannot be read, or for a text that is not TOML.
pub fn explain(path: &Path, text: &str, error: &toml::de::Error) -> Mistake {
    let mistake = mistake_in(text, error);
    let message = format!("the configuration {}{}", path.display(), after_path(&mistake));
    Mistake { message, hint: mistake.key.as_deref().and_then(hint) }
}

/// Where a TOML text has a mistake and what the parser says, such as `, line 2: mempool: invalid type`.
pub fn locate(text: &str, error: &toml::de::Error) -> String {
    after_path(&mistake_in(text, error))
}

fn after_path(mistake: &TomlMistake) -> String {
    if mistake.line.is_some() { format!(", {mistake}") } else { format!(": {mistake}") }
}

fn mistake_in(text: &str, error: &toml::de::Error) -> TomlMistake {
    let mut mistake = TomlMistake::new(text, error);
    mistake.key = mistake.line.and_then(|line| setting_at(text, line)).map(quoted);
    mistake
}

/// The key of the setting to which a line belongs.
fn setting_at(text: &str, line: usize) -> Option<&str> {
    // If the settings above are complete, they are not at fault.
    let above: String = text.split_inclusive('\n').take(line - 1).collect();
    if toml::from_str::<toml::Table>(&above).is_ok() {
        return key_begun(text.lines().nth(line - 1)?);
    }

    // The value of a list may begin on a later line than its key, but that line is indented or begins with a quote.
    let is_first =
        |line: &&str| key_begun(line).is_some() || line.starts_with(|c: char| c == '[' || c.is_alphanumeric());
    text.lines().take(line).filter(is_first).last().and_then(key_begun)
}

/// Like [`key_of`], but also for a line with another sign instead of `=`, or none: `mempool: 300`.
fn key_begun(line: &str) -> Option<&str> {
    let word = line.trim().split([':', ' ']).next().filter(|word| hint(word).is_some());
    key_of(line).or(word)
}
