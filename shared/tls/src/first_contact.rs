//! What a client does about a server that is not among the known servers, and that no authority vouches for.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::Mutex;

use tally_primitives::hash::Fingerprint;
use tally_primitives::sync::lock;
use tally_process::lines;

use crate::known::KnownServers;

/// How a client treats the certificate of a server that it knows nothing about.
pub enum FirstContact {
    /// It refuses the certificate.
    Refuse,
    /// It refuses the certificate, unless this function vouches for the fingerprint.
    Check(Box<dyn Fn(Fingerprint) -> bool + Send + Sync>),
    /// It remembers the certificate (trust on first use), and shows the user a message with this function. A client
    /// that sends a node's credentials must not do this.
    Remember(fn(&str)),
}

/// A server whose certificate nobody has vouched for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error(
    "nothing was sent, because its certificate is unknown. If the server's owner confirms the fingerprint, {}:\n  {} {}",
    self.advice(),
    self.server,
    self.shown
)]
pub struct UnknownServer {
    /// `HOST:PORT`.
    pub server: String,
    /// The fingerprint of its certificate.
    pub shown: Fingerprint,
    /// The file of the known servers. `None` if the user has no home directory.
    pub file: Option<PathBuf>,
}

impl UnknownServer {
    fn advice(&self) -> String {
        match &self.file {
            Some(file) => format!("add this line to {}", file.display()),
            None => "set HOME, and add this line to ~/.tallystick/known-servers".to_owned(),
        }
    }

    /// Everything but "y" and "yes" means no.
    fn ask(&self) -> bool {
        lines::draw(&format!(
            "The certificate of {} is unknown. Compare its fingerprint with the one in the node's log:\n  {}\n\
             Trust this server? [y/N] ",
            self.server, self.shown
        ));

        let mut answer = String::new();
        io::stdin().read_line(&mut answer).is_ok() && ["y", "yes"].contains(&answer.trim().to_lowercase().as_str())
    }

    fn remember(&self) {
        let Some(file) = &self.file else { return };
        match KnownServers::new(file.clone()).add(&self.server, self.shown) {
            Ok(()) => lines::say(&format!("note: {} remembers the certificate", file.display())),
            Err(error) => lines::say(&format!("warning: {} cannot remember the certificate: {error}", file.display())),
        }
    }
}

/// Asks the user whether to trust a server, as SSH does, and adds it to the known servers after a yes. Without a
/// terminal, the answer is no.
pub fn ask_at_terminal(unknown: &UnknownServer) -> bool {
    /// A command may connect many times, but asks only once.
    static ANSWERS: Mutex<BTreeMap<UnknownServer, bool>> = Mutex::new(BTreeMap::new());

    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return false;
    }

    let mut answers = lock(&ANSWERS);
    if let Some(answer) = answers.get(unknown) {
        return *answer;
    }

    let is_trusted = unknown.ask();
    if is_trusted {
        unknown.remember();
    }
    answers.insert(unknown.clone(), is_trusted);
    is_trusted
}
