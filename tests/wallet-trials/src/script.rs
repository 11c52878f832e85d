//! A trial as a shell script, with which a person can repeat it against real nodes. Words, addresses and transactions are the same.

use std::cell::RefCell;
use std::rc::Rc;

use crate::program::{Crash, Said};

/// The commands so far, with paths as one world sees them.
#[derive(Debug)]
pub struct Script {
    /// The directory of all worlds of a trial. The script runs within one of its own.
    top: String,
    /// This world's directory in it; empty for the only world.
    place: String,
    /// The next command's result goes into this file.
    pub output: Option<String>,
    commands: Rc<RefCell<Commands>>,
}

/// The commands of all worlds, in their order.
#[derive(Debug, Default)]
struct Commands {
    place: String,
    places: Vec<String>,
    lines: Vec<String>,
}

const START: &str = r#"#!/bin/sh
# Needs `node` and `wallet` in the PATH (of a debug build, if a command is killed), and an empty directory.
TOP=$PWD
LOCATION="--network network.toml --data-dir node"
PEER=127.0.0.1:19740
at() { mkdir -p "$TOP/$1"; cd "$TOP/$1"; }
start() {
  node run $LOCATION --listen $PEER --max-outbound 0 --no-persist-mempool --log warn &
  echo $! > pid
  until rpc getblockcount > /dev/null 2>&1; do sleep 0.1; done
}
stop() { kill $(cat pid); wait $(cat pid); }
restart() { stop; start; }
rpc() { node rpc $LOCATION "$@"; }
wallet() { FILE=$1; shift; command wallet --wallet $FILE --network network.toml --cookie node/.cookie "$@" < /dev/null; }
light() { FILE=$1; shift; command wallet --wallet $FILE --network network.toml --light $PEER "$@" < /dev/null; }
"#;

impl Script {
    pub fn new(top: String) -> Script {
        Script { top: format!("{top}/"), place: String::new(), output: None, commands: Rc::default() }
    }

    /// The same script for a world in its own directory.
    pub fn at(&self, place: &str) -> Script {
        Script { top: self.top.clone(), place: place.to_owned(), output: None, commands: Rc::clone(&self.commands) }
    }

    /// Adds the start of a network's node.
    pub fn start(&self, network: &str) {
        self.line(format!("cat > network.toml << 'END'\n{network}END\nstart"));
        self.commands.borrow_mut().places.push(self.place.clone());
    }

    pub fn line(&self, text: String) {
        let mut commands = self.commands.borrow_mut();
        if commands.place != self.place {
            commands.place.clone_from(&self.place);
            commands.lines.push(format!("at {}", self.place));
        }
        commands.lines.push(text);
    }

    /// Adds a wallet's command, and what it printed beside its result.
    pub fn wallet(&mut self, file: &str, is_light: bool, arguments: &[&str], crash: Option<Crash>, said: &Said) {
        let words: Vec<String> = arguments.iter().map(|word| quoted(&self.relative(word))).collect();
        let killed = crash.map(|(point, visit)| format!("TALLY_WALLET_KILL={point}@{visit} ")).unwrap_or_default();
        let output = self.output.take().map(|file| format!(" > {file}")).unwrap_or_default();
        let program = if is_light { "light" } else { "wallet" };
        self.line(format!("{killed}{program} {file} {}{output}", words.join(" ")));
        let error = said.error().map(|error| format!("error: {error}"));
        for text in said.notices.iter().chain(&error) {
            text.lines().for_each(|line| self.line(format!("# {}", self.relative(line))));
        }
    }

    /// Replaces the paths in a text by those that this world's directory needs.
    fn relative(&self, text: &str) -> String {
        match self.place.as_str() {
            "" => text.replace(&self.top, ""),
            place => text.replace(&format!("{}{place}/", self.top), "").replace(&self.top, "../"),
        }
    }

    pub fn text(&self) -> String {
        let commands = self.commands.borrow();
        let lines = commands.lines.chunk_by(|line, next| line == next).map(|same| match same {
            [line] => format!("{line}\n"),
            _ => format!("for I in $(seq {}); do {}; done\n", same.len(), same[0]),
        });
        let stops = commands.places.iter().map(|place| format!("at '{place}'; stop\n"));
        format!("{START}{}{}", lines.collect::<String>(), stops.collect::<String>())
    }
}

/// A word as a shell reads it.
fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:=".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) { word.to_owned() } else { format!("'{word}'") }
}
