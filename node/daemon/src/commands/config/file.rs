//! The configuration file and network files, both in TOML. Their errors name the line and the key, and show an example.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use tally_local::node_settings::{self, Mistake, lines};
use tally_primitives::params::{MAX_FILE_BYTES, Params, ParamsError};
use tally_process::files;
use tally_process::home::expand;

use super::settings::Settings;
use crate::machine::{CommandError, Result};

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
        let text = files::read_text(path, node_settings::MAX_FILE_BYTES).map_err(|error| {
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
            (None, Some(place)) => {
                with_hint(CommandError::usage(format!("{place}: {problem}")), node_settings::hint(key))
            }
            (given_as, _) => {
                let name = given_as.unwrap_or_else(|| format!("--{key}"));
                CommandError::usage(format!("{name}: {problem}"))
            }
        }
    }
}

fn with_hint(error: CommandError, hint: Option<String>) -> CommandError {
    match hint {
        Some(hint) => error.with_hint(hint),
        None => error,
    }
}

pub fn parse(path: &Path, text: &str) -> Result<Settings> {
    let refuse = |mistake: Mistake| with_hint(CommandError::usage(mistake.message), mistake.hint);

    node_settings::check(path, text).map_err(refuse)?;
    Settings::from_toml(text).map_err(|error| refuse(node_settings::explain(path, text, &error)))
}

/// The network with this name, or in this file; mainnet without a name.
pub(super) fn resolve_network(name: Option<&str>) -> Result<Params> {
    let name = &expand(Path::new(name.unwrap_or("mainnet"))).display().to_string();
    if let Some(params) = Params::by_name(name) {
        return Ok(params);
    }
    match files::read_text(Path::new(name), MAX_FILE_BYTES as u64) {
        Ok(text) => parse_network(name, &text),
        Err(_) if !is_file_name(name) => Err(CommandError::usage(format!("there is no network {name:?}"))
            .with_hint("give mainnet, testnet, devnet or the path of a network file")),
        Err(error) => Err(CommandError::usage(format!("cannot read the network file {name}: {error}"))),
    }
}

fn parse_network(name: &str, text: &str) -> Result<Params> {
    Params::from_toml(text).map_err(|error| {
        let problem = match error {
            ParamsError::BadField { field, problem } => format!("{field} {problem}"),
            ParamsError::Malformed { reason } => reason,
        };
        CommandError::usage(format!("the network file {name}: {problem}"))
            .with_hint("the page \"Networks and network files\" of the book has an example with all fields")
    })
}

fn is_file_name(network: &str) -> bool {
    network.contains('/') || Path::new(network).extension().is_some()
}

#[cfg(test)]
mod tests;
