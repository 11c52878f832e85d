//! The program `wallet` as a process, and what a person reads in its output.

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::thread::{self, JoinHandle};

use serde_json::Value;
use tally_primitives::hash::Txid;

use super::options::CommandLine;

const SENT: &str = " in transaction ";

pub struct Process {
    child: Child,
    stdout: BufReader<ChildStdout>,
    stderr: JoinHandle<String>,
    printed: String,
}

#[derive(Clone, Debug)]
pub struct Printed {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Process {
    /// `home` is also the working directory.
    pub fn start(program: &Path, home: &Path, line: &CommandLine) -> Process {
        let mut command = Command::new(program);
        command.args(&line.0).env_clear().env("HOME", home).current_dir(home);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());

        let mut child = command.spawn().expect("the program starts");
        let stdout = BufReader::new(child.stdout.take().expect("it is piped"));
        let stderr = child.stderr.take().expect("it is piped");
        let stderr = thread::spawn(|| std::io::read_to_string(stderr).expect("it prints text"));
        Process { child, stdout, stderr, printed: String::new() }
    }

    /// Reads until the program names its transaction. Returns false if it ends without that.
    pub fn wait_until_sent(&mut self) -> bool {
        while !self.printed.contains(SENT) {
            if self.stdout.read_line(&mut self.printed).expect("it prints text") == 0 {
                return false;
            }
        }
        true
    }

    pub fn finish(mut self) -> Printed {
        self.stdout.read_to_string(&mut self.printed).expect("it prints text");
        let code = self.child.wait().expect("it has started").code().unwrap_or(-1);
        Printed { code, stdout: self.printed, stderr: self.stderr.join().expect("it prints text") }
    }
}

impl Printed {
    /// `null` if the result is text.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_default()
    }

    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.stderr.lines().chain(self.stdout.lines())
    }

    /// The transaction that was sent, or perhaps sent.
    pub fn txid(&self) -> Option<Txid> {
        let json = self.json();
        let in_json = json["txid"].as_str().filter(|_| json["hex"].is_null());
        in_json.or_else(|| self.stdout.split_once(SENT)?.1.get(..64))?.parse().ok()
    }

    /// The same, unless an earlier command has made it.
    pub fn new_txid(&self) -> Option<Txid> {
        self.txid()
            .filter(|_| self.code != 5 && self.json()["repeated"] != true && !self.stdout.contains("Sent before"))
    }

    /// The text for the wallet that can sign.
    pub fn draft(&self) -> Option<String> {
        let text = self.json()["partial"].as_str().unwrap_or(&self.stdout).to_owned();
        text.contains("-----BEGIN").then_some(text)
    }
}

/// The complete commands in a line that act on a payment.
pub fn advice_in(line: &str) -> Vec<CommandLine> {
    let quoted = line.split('`').skip(1).step_by(2).filter_map(|text| text.strip_prefix("wallet "));
    quoted.map(CommandLine::new).filter(|command| subject_of(command).is_some()).collect()
}

/// The order or transaction that a command names.
pub fn subject_of(command: &CommandLine) -> Option<&str> {
    let index =
        command.0.iter().position(|word| ["retry", "abandon", "cancel", "bump", "speed-up"].contains(&&**word))?;
    command
        .0
        .get(index + 1)
        .map(String::as_str)
        .filter(|word| word.starts_with(|first: char| first.is_ascii_hexdigit()))
}
