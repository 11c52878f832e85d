//! A reader's terminal: the built programs are first on `PATH`, and variables stay from one command to the next.
//!
//! Its folder is also its `HOME`, so a block may write `~/demo.wallet`. The folder looks like the root of a clone, as far as the book reads files
//! there, and is deleted afterwards.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::process::{Child, Command, Output, Stdio};
use std::{env, fs};

use serde_json::Value;
use tally_docs::workspace;
use tempfile::TempDir;

use crate::network::programs;

/// The options with which the book asks for fixed ports, and the addresses that they give: the control room,
/// node-1's RPC and explorer, and node-2's RPC.
const FIXED_PORTS: &str = "--web 8080 --base-port 9000";
const FIXED_ADDRESSES: [(&str, &str); 4] = [
    ("http://127.0.0.1:8080", "/web"),
    ("http://127.0.0.1:9001", "/nodes/0/rpc"),
    ("http://127.0.0.1:9003", "/nodes/1/rpc"),
    ("http://127.0.0.1:9060", "/nodes/0/web"),
];

#[derive(Debug)]
pub struct Terminal {
    home: TempDir,
    /// `testnet up`, and what it has reported of its network.
    network: Option<(Child, Value)>,
}

impl Terminal {
    /// With `up`, a network runs as after `./testnet/up` with these options, but on free ports.
    ///
    /// # Panics
    /// When the folder cannot be made, or the network does not start.
    pub fn open(up: Option<&str>) -> Terminal {
        let home = tempfile::tempdir().expect("a temporary folder can be made");
        for folder in ["docs", "shared"] {
            symlink(workspace::root().join(folder), home.path().join(folder)).expect("a link can be made");
        }
        fs::write(home.path().join(".variables"), "").expect("the folder can be written");
        let mut terminal = Terminal { home, network: None };
        if let Some(options) = up {
            let line =
                format!("exec testnet up --dir testnet/data --json --until-eof {}", options.replace(FIXED_PORTS, ""));
            let mut up = terminal
                .shell(&line)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::null())
                .spawn()
                .expect("sh starts");
            let mut report = String::new();
            BufReader::new(up.stdout.as_mut().expect("it is piped")).read_line(&mut report).expect("it can be read");
            terminal.network = Some((up, serde_json::from_str(&report).expect("the network starts")));
        }
        terminal
    }

    /// Runs a line with `sh`.
    ///
    /// # Panics
    /// If `sh` cannot be started.
    pub fn run(&self, line: &str) -> Output {
        let mut line = line.to_owned();
        for (fixed, field) in FIXED_ADDRESSES {
            let real = self.network.as_ref().and_then(|(_, report)| report.pointer(field)?.as_str());
            line = line.replace(fixed, real.unwrap_or(fixed));
        }
        let script = format!("set -a; . ~/.variables; trap 'export -p > ~/.variables' EXIT; {line}");
        self.shell(&script).output().expect("sh starts")
    }

    fn shell(&self, script: &str) -> Command {
        let mut path = programs().into_os_string();
        path.push(":");
        path.push(env::var_os("PATH").unwrap_or_default());
        let mut command = Command::new("sh");
        command.args(["-c", script]).current_dir(self.home.path()).env("PATH", path).env("HOME", self.home.path());
        command.env("NO_COLOR", "1").env("LC_ALL", "C.UTF-8").env("COLUMNS", "100").env("no_proxy", "127.0.0.1");
        command
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if let Some((up, _)) = &mut self.network {
            // `wait` closes its standard input, which stops the network.
            let _ = up.wait();
        }
    }
}
