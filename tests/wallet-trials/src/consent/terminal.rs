//! The program `wallet` as a process, and what a person reads in its output.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, Stdio};
use std::thread::{self, JoinHandle};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tally_primitives::hash::Txid;
use tally_process::system::open_output;
use tally_testing::isolated;

use super::options::CommandLine;

const SENT: &str = " in transaction ";
const QUESTION: &[u8] = b"[y/N]";

pub struct Process {
    child: Child,
    stdout: Box<dyn BufRead>,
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
        let mut command = isolated::command_in(program, home);
        command.args(&line.0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());

        let mut child = command.spawn().expect("the program starts");
        let stdout = Box::new(BufReader::new(child.stdout.take().expect("it is piped")));
        let stderr = child.stderr.take().expect("it is piped");
        let stderr = thread::spawn(|| std::io::read_to_string(stderr).expect("it prints text"));
        Process { child, stdout, stderr, printed: String::new() }
    }

    /// Gives the program a terminal. If it asks a question, `before_answer` runs, and the answer is yes.
    pub fn start_and_agree(program: &Path, home: &Path, line: &CommandLine, before_answer: impl FnOnce()) -> Process {
        let (mut terminal, device) = open_output().expect("the system has terminals");
        let mut command = isolated::command_in(program, home);
        command.args(&line.0).stdin(device.try_clone().expect("it is open")).stdout(Stdio::piped()).stderr(device);
        let mut child = command.spawn().expect("the program starts");
        // Reading the terminal ends with an error, but only once nobody has its device open.
        drop(command);

        let mut shown = Vec::new();
        let mut byte = [0];
        while !shown.ends_with(QUESTION) && terminal.read_exact(&mut byte).is_ok() {
            shown.extend(byte);
        }
        if shown.ends_with(QUESTION) {
            before_answer();
            writeln!(terminal, "y").expect("the program waits");
        }

        let stdout = Box::new(BufReader::new(child.stdout.take().expect("it is piped")));
        let stderr = thread::spawn(move || {
            let _ = terminal.read_to_end(&mut shown);
            // A terminal's lines may break anywhere.
            Vec::from_iter(String::from_utf8_lossy(&shown).split_whitespace()).join(" ")
        });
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

    /// Closes the program's output, as `head` does when it has read enough.
    pub fn stop_reading(&mut self) {
        self.stdout = Box::new(std::io::empty());
    }

    /// Reads whatever the program writes first.
    pub fn read_once(&mut self) {
        let bytes = self.stdout.fill_buf().expect("it prints text");
        let count = bytes.len();
        self.printed.push_str(&String::from_utf8_lossy(bytes));
        self.stdout.consume(count);
    }

    pub fn interrupt(&self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).expect("nobody has waited for it yet");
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

    /// Whether the command has failed, has left a payment unsigned, or has said that one is in trouble.
    pub fn may_cause_doubt(&self) -> bool {
        let is_trouble = |line: &str| line.contains("your payment") || line.contains(" retry ");
        self.code != 0 || self.draft().is_some() || self.lines().any(is_trouble)
    }

    /// The line of standard error with this beginning, without it.
    pub fn notice(&self, start: &str) -> Option<&str> {
        self.stderr.lines().find_map(|line| line.strip_prefix(start))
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
