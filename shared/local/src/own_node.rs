//! The node that a user runs on this machine, as a wallet and a miner find it.

use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_process::files;
use tally_process::home::expand;

use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::client::Auth;
use tally_rpc::node_file::NodeFile;

use crate::node_settings;

/// A node of this machine accepts a connection at once.
const CONNECT_LIMIT: Duration = Duration::from_millis(500);

/// This machine's own node, or where it would run: its default data directory says where it answers, and how to be let
/// in.
pub struct OwnNode {
    directory: PathBuf,
    /// Its configuration file; empty if there is none.
    settings: toml::Table,
}

impl OwnNode {
    /// The configuration in the default data directory `usual` may name another one.
    pub fn below(usual: &Path) -> OwnNode {
        let settings = files::read_text(&usual.join("node.toml"), node_settings::MAX_FILE_BYTES).ok();
        let settings: toml::Table = settings.and_then(|text| text.parse().ok()).unwrap_or_default();
        let moved = settings.get("data-dir").and_then(|directory| directory.as_str());
        let moved = moved.map(|directory| usual.join(expand(Path::new(directory))));
        let runs_there =
            |directory: &PathBuf| directory.join(COOKIE_FILE).exists() || NodeFile::read(directory).is_some();
        OwnNode { directory: moved.filter(runs_there).unwrap_or_else(|| usual.to_owned()), settings }
    }

    /// Where it answers, if it runs. After a crash its file is still there, so this tries to connect. An address of
    /// another machine is never used.
    pub fn url(&self) -> Option<String> {
        let node = NodeFile::read(&self.directory)?;
        let address = &node.rpc_to_call();
        let answers = address.ip().is_loopback() && TcpStream::connect_timeout(address, CONNECT_LIMIT).is_ok();
        answers.then(|| node.rpc_url())
    }

    /// The node's password if it answers at `url`, else its cookie. A client with that cookie needs
    /// [`CookieScope::OwnNode`](tally_rpc::cookie_scope::CookieScope::OwnNode).
    pub fn auth(&self, url: &str) -> Auth {
        let setting = |key: &str| Some(self.settings.get(key)?.as_str()?.to_owned());
        let account = setting("rpc-user").zip(setting("rpc-password"));
        Auth::of_node_in(&self.directory, account.filter(|_| self.url().as_deref() == Some(url)))
    }
}

#[cfg(test)]
mod tests;
