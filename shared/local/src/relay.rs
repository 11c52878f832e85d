//! `testnet relay` as a child process.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// A running relay. Dropping it kills the relay.
#[derive(Debug)]
pub struct RelayProcess {
    child: Child,
    url: String,
}

impl RelayProcess {
    /// Starts `testnet relay` with these arguments, and waits until it listens. `testnet` is a command that starts that program.
    pub fn start(mut testnet: Command, arguments: &[&str]) -> io::Result<RelayProcess> {
        let mut child = testnet.arg("relay").args(arguments).stdout(Stdio::piped()).spawn()?;
        let output = child.stdout.take();
        let mut relay = RelayProcess { child, url: String::new() };
        let line = output.and_then(|output| BufReader::new(output).lines().next());
        relay.url = line.ok_or_else(|| io::Error::other("the relay ended before it printed its address"))??;
        Ok(relay)
    }

    /// The address that the relay has printed.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for RelayProcess {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
