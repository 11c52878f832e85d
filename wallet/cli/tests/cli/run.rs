//! Running the program.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use tally_process::failure::for_people;
use tally_testing::isolated;
use tempfile::TempDir;

use super::node::MockNode;

#[derive(Debug)]
pub struct Outcome {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Outcome {
    /// Standard output as JSON, after a check that the run succeeded.
    #[track_caller]
    pub fn json(&self) -> Value {
        assert_eq!(self.code, 0, "{self:?}");
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The error in the last line of standard error.
    #[track_caller]
    pub fn error(&self) -> Value {
        let last = self.stderr.lines().last().unwrap_or_default();
        let line: Value = serde_json::from_str(last).unwrap_or_else(|error| panic!("{error}: {self:?}"));
        line["error"].clone()
    }

    /// Checks that the run ended with this exit code, one line of error, at most one hint, and nothing else
    /// for people.
    #[track_caller]
    pub fn fails_with(&self, code: i32, text: &str) {
        assert_eq!(self.code, code, "{self:?}");
        let before_commands = for_people(&self.stderr).split("The everyday commands are:").next().unwrap_or_default();
        let lines: Vec<&str> = before_commands.lines().collect();
        let (first, rest) = lines.split_first().unwrap_or_else(|| panic!("no message: {self:?}"));
        assert!(first.starts_with("error: ") && first.contains(text), "{self:?}");
        assert!(rest.len() <= 1 && rest.iter().all(|line| line.starts_with("hint: ")), "{self:?}");
        assert_eq!(self.stdout, "", "{self:?}");
    }
}

/// A directory with wallets.
pub struct Home {
    pub directory: TempDir,
}

impl Home {
    pub fn new() -> Home {
        Home { directory: tempfile::tempdir().unwrap() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The program without the caller's environment variables.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = isolated::command_in(env!("CARGO_BIN_EXE_wallet"), self.directory.path());
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    pub fn run(&self, arguments: &[&str]) -> Outcome {
        finish(&mut self.command(arguments), "")
    }

    /// Runs until a point of `tally_wallet_library::files::failpoint`, if it gets there. Returns whether the program was killed.
    pub fn run_killed_at(&self, point: &str, arguments: &[&str]) -> bool {
        let output =
            self.command(arguments).env(tally_wallet_library::files::failpoint::VARIABLE, point).output().unwrap();
        let code = output.status.code();
        assert!(code.is_none_or(|code| code == 0), "{point}: {output:?}");
        code.is_none()
    }

    pub fn run_with_input(&self, arguments: &[&str], input: &str) -> Outcome {
        finish(self.command(arguments).stdin(Stdio::piped()), input)
    }

    pub fn run_with_passphrase(&self, arguments: &[&str], passphrase: &str) -> Outcome {
        finish(self.command(arguments).env("TALLY_PASSPHRASE", passphrase), "")
    }

    /// Creates a wallet without passphrase on the node's network. Returns its address.
    #[track_caller]
    pub fn create(&self, name: &str, node: &MockNode) -> String {
        self.make(name, node, &["create"], "").json()["address"].as_str().unwrap().to_owned()
    }

    /// Restores a wallet in the same way.
    pub fn restore(&self, name: &str, node: &MockNode, words: &str) -> Outcome {
        self.make(name, node, &["restore", "--words-file", "-"], words)
    }

    fn make(&self, name: &str, node: &MockNode, command: &[&str], input: &str) -> Outcome {
        let network = self.path("network.toml");
        std::fs::write(&network, node.params().to_toml()).unwrap();
        let cookie = self.path("cookie");
        std::fs::write(&cookie, node.cookie()).unwrap();
        let (network, cookie, url) = (text(&network), text(&cookie), node.url());
        let options =
            ["--network", &network, "--no-passphrase", "--rpc", &url, "--cookie", &cookie, "--json", "--wallet", name];
        self.run_with_input(&[command, &options].concat(), input)
    }
}

/// Starts a node, and creates the wallets `alice` and `bob` on its network. Returns their addresses.
pub fn two_wallets(genesis_message: &str) -> (Home, MockNode, String, String) {
    let (home, node) = (Home::new(), MockNode::start(genesis_message));
    let (alice, bob) = (home.create("alice", &node), home.create("bob", &node));
    (home, node, alice, bob)
}

pub fn finish(command: &mut Command, input: &str) -> Outcome {
    let mut child = command.spawn().unwrap();
    if let Some(mut stdin) = child.stdin.take() {
        // A program that fails before it reads closes the pipe.
        let _ = stdin.write_all(input.as_bytes());
    }
    let output = child.wait_with_output().unwrap();
    Outcome {
        code: output.status.code().expect("the program was not killed"),
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

pub fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}
