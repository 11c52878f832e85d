//! Why a program fails, for people and for other programs. With `--json`, the last line of standard error is
//! `{"error":{"kind":…,"message":…,"hint":…}}`. Standard output never has it, so no script takes it for a result.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tally_primitives::parsing::printable;

use crate::lines;
use crate::tally::commands_in;

/// The kind of wrong usage, with exit code 2. This crate reports it for all programs, so each enum of kinds has it.
pub const USAGE: &str = "usage";
/// The kind for a thread that the system refuses, with exit code 1. Each enum of kinds has it too.
pub const SYSTEM: &str = "system";

static IS_JSON_WANTED: AtomicBool = AtomicBool::new(false);

/// Turns the JSON line on if the command line has `--json` or `--format json`. It reads the words itself, because the
/// parser may refuse them.
pub fn choose_format(arguments: &[OsString]) {
    IS_JSON_WANTED.store(asks_for_json(arguments), Ordering::Relaxed);
}

fn asks_for_json(arguments: &[OsString]) -> bool {
    let options = arguments.split(|word| word == "--").next().unwrap_or_default();
    options.iter().any(|word| word == "--json" || word == "--format=json")
        || options.windows(2).any(|pair| pair == ["--format", "json"])
}

/// Whether a failure prints its JSON line.
pub fn is_json_wanted() -> bool {
    IS_JSON_WANTED.load(Ordering::Relaxed)
}

/// Declares a program's kinds of errors, each as `Name => exit code`. The reference is generated from their comments.
#[macro_export]
macro_rules! error_kinds {
    ($(#[$about:meta])* pub enum $name:ident { $($(#[$meaning:meta])+ $kind:ident => $code:literal,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum $name {
            $($(#[$meaning])+ $kind,)+
        }

        impl $name {
            pub fn exit_code(self) -> u8 {
                match self {
                    $($name::$kind => $code,)+
                }
            }
        }
    };
}

/// An error as a program reports it. `K` is the program's enum of kinds, or the name of a kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure<K> {
    /// What a caller decides by. It also gives the exit code.
    pub kind: K,
    /// The problem, for people.
    pub message: String,
    /// What people can do about it.
    pub hint: Option<String>,
    /// Further fields, such as a txid.
    #[serde(flatten)]
    pub facts: BTreeMap<String, Value>,
}

#[derive(Serialize, Deserialize)]
struct Line<K> {
    error: Failure<K>,
}

impl<K> Failure<K> {
    /// A failure without facts.
    pub fn new(kind: K, message: impl Into<String>, hint: Option<String>) -> Failure<K> {
        Failure { kind, message: message.into(), hint, facts: BTreeMap::new() }
    }

    /// Adds the fields of a JSON object, except those that are null.
    #[must_use]
    pub fn with_facts(mut self, facts: Value) -> Failure<K> {
        if let Value::Object(facts) = facts {
            self.facts.extend(facts.into_iter().filter(|(_, value)| !value.is_null()));
        }
        self
    }
}

impl<K: Serialize> Failure<K> {
    /// Prints the lines for people, and then the JSON line if that is wanted.
    pub fn print(&self) {
        lines::failure(&self.message, self.hint.as_deref());
        self.print_json();
    }

    /// Prints only the JSON line, if that is wanted. Unlike other lines, it is not wrapped on a terminal.
    pub fn print_json(&self) {
        if is_json_wanted() {
            let _ = io::stderr().write_all(self.json_line().as_bytes());
        }
    }

    /// Its texts are those that people read.
    fn json_line(&self) -> String {
        let shown = |text: &str| commands_in(&lines::clean(text)).into_owned();
        let error = Failure {
            kind: &self.kind,
            message: shown(&self.message),
            hint: self.hint.as_deref().map(shown),
            facts: self.facts.clone(),
        };

        let json = serde_json::to_string(&Line { error }).expect("every key is a text");
        printable::json(json) + "\n"
    }
}

impl<K: DeserializeOwned> Failure<K> {
    /// The failure in the last line of another program's standard error.
    pub fn read(stderr: &str) -> Option<Failure<K>> {
        serde_json::from_str(stderr.lines().last()?).ok().map(|Line { error }| error)
    }
}

/// Another program's standard error without its JSON line.
pub fn for_people(stderr: &str) -> &str {
    match Failure::<String>::read(stderr) {
        Some(_) => stderr.trim_end().rsplit_once('\n').map_or("", |(before, _)| before),
        None => stderr,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Failure, asks_for_json, for_people};

    #[test]
    fn each_way_to_ask_for_json_counts() {
        let asks = |line: &str| asks_for_json(&Vec::from_iter(line.split(' ').map(Into::into)));

        for line in ["balance --json", "dump --format json", "dump --format=json"] {
            assert!(asks(line), "{line}");
        }
        for line in ["dump --format csv", "label json", "label -- --json"] {
            assert!(!asks(line), "{line}");
        }
    }

    #[test]
    fn quoted_text_stays_in_one_line() {
        let failure = Failure::new("dust", "a\nb\n  \u{1b}c", None).with_facts(json!({ "order": 7, "txid": null }));
        let line = failure.json_line();

        assert!(line.starts_with(r#"{"error":{"kind":"dust","message":"a b\n  "#), "{line}");
        assert!(line.ends_with("c\",\"hint\":null,\"order\":7}}\n"), "{line}");
        assert_eq!(line.lines().count(), 1);
    }

    #[test]
    fn only_the_last_line_is_for_programs() {
        let failure = Failure::new("dust".to_owned(), "too little", Some("pay more".to_owned()));
        let stderr = format!("error: too little\nhint: pay more\n{}", failure.json_line());
        assert_eq!(Failure::read(&stderr), Some(failure));
        assert_eq!(for_people(&stderr), "error: too little\nhint: pay more");

        assert_eq!(Failure::<String>::read("error: too little\n"), None);
        assert_eq!(for_people("error: too little\n"), "error: too little\n");
    }
}
