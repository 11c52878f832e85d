//! Somebody at a shell, with a home directory of their own. No command names a directory, a port or a cookie.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use tally_process::waiting::until;
use tally_system::network::PATIENCE;
use tally_testing::isolated::{command_with_search, directory_below_no_testnet};
use tally_testing::programs::path_of;
use tempfile::{NamedTempFile, TempDir};

pub struct User {
    pub home: TempDir,
    pub program: PathBuf,
    pub directory: PathBuf,
}

/// A running command, with both of its outputs in one file.
pub struct Job {
    pub child: Child,
    screen: NamedTempFile,
}

impl User {
    pub fn new() -> User {
        let home = directory_below_no_testnet();
        User { directory: home.path().to_owned(), program: path_of("tally"), home }
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = command_with_search(&self.program, self.home.path());
        command.args(line.split(' ')).current_dir(&self.directory).stdin(Stdio::null());
        command.env("BROWSER", "true").env("LC_ALL", "C.UTF-8");
        command
    }

    pub fn start(&self, line: &str) -> Job {
        let screen = NamedTempFile::new().unwrap();
        let output = || File::options().append(true).open(screen.path()).unwrap();
        Job { child: self.command(line).stdout(output()).stderr(output()).spawn().unwrap(), screen }
    }

    #[track_caller]
    pub fn sees(&self, line: &str, texts: &[&str]) {
        self.start(line).ends(0, texts);
    }

    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        let output = self.command(line).arg("--json").output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// The miners are paused, so every height is known.
    pub fn start_testnet(&self) {
        self.sees(
            "testnet up --detach --nodes 2 --hashrate 0 --log debug",
            &["alice", "#token=", "tally testnet down"],
        );
    }

    /// The short id of the default wallet's last payment.
    pub fn newest_id(&self) -> String {
        self.json("wallet orders")[0]["txid"].as_str().unwrap()[..8].to_owned()
    }
}

impl Drop for User {
    fn drop(&mut self) {
        let _ = self.command("testnet down").output();
    }
}

impl Job {
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.screen.path()).unwrap()).into_owned()
    }

    #[track_caller]
    pub fn shows(self, text: &str) -> Job {
        assert!(eventually(|| self.text().contains(text)), "no {text:?} in:\n{}", self.text());
        self
    }

    #[track_caller]
    pub fn ends(mut self, code: i32, texts: &[&str]) {
        assert!(eventually(|| self.child.try_wait().unwrap().is_some()), "it does not end:\n{}", self.text());
        assert_eq!(self.child.wait().unwrap().code(), Some(code), "{}", self.text());
        for text in texts {
            assert!(self.text().contains(text), "no {text:?} in:\n{}", self.text());
        }
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn eventually(mut holds: impl FnMut() -> bool) -> bool {
    until(PATIENCE, Duration::from_millis(20), || holds().then_some(())).is_some()
}
