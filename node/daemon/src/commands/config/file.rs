//! The configuration file and network files, both in TOML. Their errors name the line and the key, and show an example.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use tally_primitives::params::{MAX_FILE_BYTES, Params, ParamsError, changed_sign};
use tally_process::home::expand;

use super::settings::Settings;
use crate::machine::{self, CommandError, Result};

pub const MAX_CONFIG_BYTES: usize = 1 << 20;

/// Empty if there is no configuration file.
#[derive(Clone, Debug, Default)]
pub struct ConfigFile {
    pub path: Option<PathBuf>,
    pub lines: BTreeMap<String, usize>,
    pub settings: Settings,
}

impl ConfigFile {
    /// Reads a configuration file. Relative paths in it start from the file's own directory.
    pub fn read(path: &Path) -> Result<Self> {
        let text = machine::read_text(path, MAX_CONFIG_BYTES).map_err(|error| {
            let failure = CommandError::usage(format!("cannot read the configuration {}: {error}", path.display()));
            match error.kind() {
                ErrorKind::PermissionDenied => failure.with_hint(
                    "the user who runs this command must be able to read it: make the user its owner, or let the user's group read it",
                ),
                _ => failure,
            }
        })?;
        let mut settings = parse(path, &text)?;
        let directory = path.parent().unwrap_or(Path::new("."));
        let location = &mut settings.location;
        for path in
            [&mut location.data_dir, &mut settings.tls_certificate, &mut settings.tls_key, &mut settings.web_names]
        {
            *path = path.take().map(|path| directory.join(expand(&path)));
        }
        if let Some(network) = &mut location.network
            && is_file_name(network)
        {
            *network = directory.join(expand(Path::new(network))).display().to_string();
        }
        Ok(Self { path: Some(path.to_owned()), lines: lines(&text), settings })
    }

    /// The file, line and key of a setting that is in this file.
    pub fn place_of(&self, key: &str) -> Option<String> {
        let (path, line) = (self.path.as_ref()?, self.lines.get(key)?);
        Some(format!("{}, line {line}: {key}", path.display()))
    }

    /// The error for a setting that cannot work. `given_as` is the option or variable that it came from; without one, the
    /// error names the line in this file.
    pub fn wrong(&self, key: &str, given_as: Option<String>, problem: impl Display) -> CommandError {
        match (given_as, self.place_of(key)) {
            (None, Some(place)) => with_hint(CommandError::usage(format!("{place}: {problem}")), Some(key)),
            (given_as, _) => {
                let name = given_as.unwrap_or_else(|| format!("--{key}"));
                CommandError::usage(format!("{name}: {problem}"))
            }
        }
    }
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
fn hint(key: &str) -> Option<String> {
    let (_, form, example) = FORMS.iter().find(|(known, ..)| *known == key)?;
    Some(format!("{key} takes {form}, such as: {key} = {example}"))
}

pub fn with_hint(error: CommandError, key: Option<&str>) -> CommandError {
    match key.and_then(hint) {
        Some(hint) => error.with_hint(hint),
        None => error,
    }
}

pub fn parse(path: &Path, text: &str) -> Result<Settings> {
    let table: toml::Table = toml::from_str(text).map_err(|error| explain(path, text, &error))?;
    let unknown = table.keys().filter(|key| hint(key).is_none()).map(|key| (line_of(text, key), key)).min();
    if let Some((line, key)) = unknown {
        return Err(unknown_key(path, line, key));
    }
    Settings::from_toml(text).map_err(|error| explain(path, text, &error))
}

/// The line of each key, counted from 1.
pub fn lines(text: &str) -> BTreeMap<String, usize> {
    text.lines().zip(1..).filter_map(|(line, number)| Some((key_of(line)?.to_owned(), number))).collect()
}

/// The line of an unknown key, counted from 1. It may also be the name of a section (`[rpc]`), or the first part of a
/// longer key (`rpc.user = 'me'`).
fn line_of(text: &str, key: &str) -> Option<usize> {
    let is_here =
        |line: &str| line.split(['[', ']', '.', '=', '"', '\'', ' ', '\t']).find(|word| !word.is_empty()) == Some(key);
    text.lines().zip(1..).find(|(line, _)| is_here(line)).map(|(_, number)| number)
}

fn unknown_key(path: &Path, line: Option<usize>, typed: &str) -> CommandError {
    let line = line.map(|line| format!(", line {line}")).unwrap_or_default();
    let place = format!("the configuration {}{line}", path.display());
    match nearest(typed) {
        Some(key) => with_hint(
            CommandError::usage(format!("{place}: there is no setting {typed}; did you mean {key}?")),
            Some(key),
        ),
        None => CommandError::usage(format!("{place}: there is no setting {typed}"))
            .with_hint("`node run --help` shows all settings: use their names without the dashes"),
    }
}

/// A typed word means a known key if it has at most one typing mistake in this many letters of the key.
const LETTERS_PER_MISTAKE: usize = 3;

/// The key that was meant by a mistyped one, such as `rpcuser`, `rpc_user` or `lissten`.
fn nearest(typed: &str) -> Option<&'static str> {
    let typed = typed.to_lowercase().replace('_', "-");
    let (mistakes, key) = FORMS.iter().map(|(key, ..)| (strsim::osa_distance(&typed, key), *key)).min()?;
    (LETTERS_PER_MISTAKE * mistakes <= key.len()).then_some(key)
}

/// A value that cannot be read, or a text that is not TOML.
fn explain(path: &Path, text: &str, error: &toml::de::Error) -> CommandError {
    let (place, key) = mistake(text, error);
    with_hint(CommandError::usage(format!("the configuration {}{place}", path.display())), key)
}

/// Where a text has a mistake and what the parser says, such as `, line 2: mempool: invalid type`; and the key.
pub fn mistake<'a>(text: &'a str, error: &toml::de::Error) -> (String, Option<&'a str>) {
    // Backquotes are for commands: see `tally_process::tally`.
    let mut message = error.message().replace('`', "'");
    message.extend(changed_sign(text, error).map(|sign| format!("; {sign}")));
    // A missing field has no place.
    let Some(span) = error.span().filter(|span| span.end > 0) else {
        return (format!(": {message}"), None);
    };
    let (before, rest) = text.split_at_checked(span.start).unwrap_or_default();
    let number = 1 + before.matches('\n').count();
    let line_end = before.len() + rest.find('\n').unwrap_or(rest.len());
    // The value of a list may begin on a later line than its key, but that line is indented or begins with a quote.
    let is_first =
        |line: &&str| key_begun(line).is_some() || line.starts_with(|c: char| c == '[' || c.is_alphanumeric());
    let key = text[..line_end].lines().rev().find(is_first).and_then(key_begun);
    let problem = key.map_or_else(String::new, |key| format!("{key}: ")) + &message;
    (format!(", line {number}: {problem}"), key)
}

fn key_of(line: &str) -> Option<&str> {
    let key = line.split_once('=')?.0.trim().trim_matches(['"', '\'']);
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    (!key.is_empty() && key.bytes().all(is_plain)).then_some(key)
}

/// Like [`key_of`], but also for a line with another sign instead of `=`, or none: `mempool: 300`.
fn key_begun(line: &str) -> Option<&str> {
    let word = line.trim().split([':', ' ']).next().filter(|word| hint(word).is_some());
    key_of(line).or(word)
}

/// The network with this name, or in this file; mainnet without a name.
pub(super) fn resolve_network(name: Option<&str>) -> Result<Params> {
    let name = &expand(Path::new(name.unwrap_or("mainnet"))).display().to_string();
    if let Some(params) = Params::by_name(name) {
        return Ok(params);
    }
    match machine::read_text(Path::new(name), MAX_FILE_BYTES) {
        Ok(text) => parse_network(name, &text),
        Err(_) if !is_file_name(name) => Err(CommandError::usage(format!("there is no network {name:?}"))
            .with_hint("give mainnet, testnet, devnet or the path of a network file")),
        Err(error) => Err(CommandError::usage(format!("cannot read the network file {name}: {error}"))),
    }
}

fn parse_network(name: &str, text: &str) -> Result<Params> {
    Params::from_toml(text).map_err(|error| {
        let problem = match (error, toml::from_str::<Params>(text)) {
            (ParamsError::BadField { field, problem }, _) => format!(": {field} {problem}"),
            // The parser's error has the line apart from the text.
            (ParamsError::Malformed { .. }, Err(error)) => mistake(text, &error).0,
            (error, Ok(_)) => format!(": {error}"),
        };
        CommandError::usage(format!("the network file {name}{problem}"))
            .with_hint("the page \"Networks and network files\" of the book has an example with all fields")
    })
}

fn is_file_name(network: &str) -> bool {
    network.contains('/') || Path::new(network).extension().is_some()
}

#[cfg(test)]
mod tests;
