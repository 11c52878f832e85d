//! One bit is flipped in any file of a data directory, while the node is stopped or running. An undamaged peer has all
//! blocks. In the end every answer must be right without help: the flip was harmless, or it was found and repaired.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_testing::node::{Place, TestNode, wait_for_tip};

use crate::Outcome;
use crate::numbers::Numbers;
use crate::stage::{Payer, copy, copy_for_another, grow};
use crate::truth::Truth;

/// The outcomes that must not happen.
pub const BAD: [&str; 4] = ["wrong answer", "dead", "hangs", "refused"];

/// The blocks that the damaged node has, and the blocks that it still lacks.
const BLOCKS: u32 = 14;
const MORE: u32 = 3;

/// The time until all answers must be right.
const PATIENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(50);

/// Log messages that show that the node has found damage.
const FOUND: [&str; 6] = [
    "rebuilding the index",
    "rebuilding it",
    "treating a damaged record",
    "are repaired",
    "repaired one wrong bit",
    "ignoring the",
];

/// What all flips have in common.
pub struct Stage {
    place: Place,
    honest: TestNode,
    truth: Truth,
    banned: Value,
    /// The files of the data directory, relative to it.
    files: Vec<PathBuf>,
}

impl Stage {
    pub fn new() -> Self {
        let place = Place::new(&params());
        let node = place.start("clean", &[]);
        grow(&node, &mut Payer::new(0), BLOCKS / 2);
        node.generate(BLOCKS / 2);
        node.call("setban", &[json!("192.0.2.7"), json!("add"), json!(4_000_000_000_u64), json!(true)]);
        let banned = bans_of(node.call("listbanned", &[]));
        assert_eq!(node.stop(), Some(0));
        let clean = place.data_dir("clean");
        copy_for_another(&clean, &place.data_dir("honest"));
        std::fs::remove_file(place.data_dir("honest").join("bans.json")).unwrap();
        let honest = place.start("honest", &[]);
        let mut payer = Payer::found_on(&honest).unwrap();
        grow(&honest, &mut payer, MORE);
        let truth = Truth::of(&honest).unwrap();
        let mut files = Vec::new();
        list(&clean, &clean, &mut files);
        files.sort();
        assert!(files.len() >= 6, "{files:?}");
        Self { place, honest, truth, banned, files }
    }

    /// Flips one bit, and returns the outcome.
    pub fn flip(&self, seed: u64, number: u32) -> Outcome {
        let mut numbers = Numbers::of(seed, number);
        let file = numbers.choose(&self.files).clone();
        let running = numbers.below(2) == 0;
        let name = format!("node-{number}");
        let directory = self.place.data_dir(&name);
        copy(&self.place.data_dir("clean"), &directory);
        let path = directory.join(&file);
        let bits = 8 * std::fs::metadata(&path).unwrap().len();
        let bit = numbers.below(bits);
        let when = if running { "while it runs" } else { "at rest" };
        let what = format!("{} {when}: bit {bit} of {bits}", file.display());
        let trial = Trial { stage: self, name, path, bit };
        let verdict = if running { trial.while_running() } else { trial.at_rest() };
        match verdict {
            Ok(()) => {
                let found = FOUND.iter().any(|words| trial.log().contains(words));
                let _ = std::fs::remove_dir_all(&directory);
                let word = if found { "found and repaired" } else { "harmless" };
                Outcome { word, what, is_bad: false, why: String::new() }
            }
            Err((word, why)) => Outcome { word, what, is_bad: true, why },
        }
    }
}

type Verdict<T> = Result<T, (&'static str, String)>;

/// One bit of one node.
struct Trial<'a> {
    stage: &'a Stage,
    name: String,
    path: PathBuf,
    bit: u64,
}

impl Trial<'_> {
    fn log(&self) -> String {
        let path = self.stage.place.directory.path().join(format!("{}.log", self.name));
        std::fs::read_to_string(path).unwrap_or_default()
    }

    fn last_words(&self) -> String {
        let log = self.log();
        let last: Vec<&str> = log.lines().rev().take(12).collect();
        last.into_iter().rev().collect::<Vec<_>>().join("\n")
    }

    fn flip(&self) {
        let mut bytes = std::fs::read(&self.path).unwrap();
        if bytes.is_empty() {
            // The engine has emptied it since.
            return;
        }
        let at = usize::try_from(self.bit / 8).unwrap() % bytes.len();
        bytes[at] ^= 1 << (self.bit % 8);
        // In place, like a failing disk: the node may have the file open.
        use std::os::unix::fs::FileExt;
        let file = std::fs::OpenOptions::new().write(true).open(&self.path).unwrap();
        file.write_all_at(&bytes[at..=at], at as u64).unwrap();
    }

    fn start(&self) -> Verdict<TestNode> {
        let listen = self.stage.honest.listen();
        let mut node = TestNode::spawn_with(&self.stage.place, &self.name, &["--connect", &listen], &[]);
        if node.try_wait_until_it_answers() {
            return Ok(node);
        }
        let said = self.last_words();
        let word = if said.contains("error: ") && !said.contains("panicked") { "refused" } else { "dead" };
        Err((word, said))
    }

    fn at_rest(&self) -> Verdict<()> {
        self.flip();
        let node = self.start()?;
        self.comes_right(node)?;
        self.is_whole()
    }

    fn while_running(&self) -> Verdict<()> {
        let node = self.start()?;
        wait_for_tip(&[&node], self.stage.truth.tip);
        if !self.path.exists() {
            // The file exists only while no node runs, or only while one does.
            return self.stop(node);
        }
        self.flip();
        self.comes_right(node)?;
        // Anything not read again until now is read at the next start.
        let node = self.start()?;
        self.comes_right(node)?;
        self.is_whole()
    }

    /// Waits until every answer is right, and stops the node.
    fn comes_right(&self, mut node: TestNode) -> Verdict<()> {
        let begun = Instant::now();
        loop {
            let outcome = self.ask_all(&node);
            let Err(why) = outcome else {
                return self.stop(node);
            };
            if !node.is_running() {
                return Err(("dead", format!("{why}\n{}", self.last_words())));
            }
            if begun.elapsed() > PATIENCE {
                let word = if why.starts_with("no answer") { "hangs" } else { "wrong answer" };
                return Err((word, format!("{why}\n{}", self.last_words())));
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// Compares all answers, and whether the node itself finds its store sound.
    fn ask_all(&self, node: &TestNode) -> Result<(), String> {
        let found = Truth::of(node).map_err(|error| format!("no answer: {error}"))?;
        if let Some(difference) = self.stage.truth.difference(&found) {
            return Err(difference);
        }
        let banned = node.try_call("listbanned", &[]).map_err(|error| format!("no answer: {error}"))?;
        let banned = bans_of(banned);
        if banned != self.stage.banned {
            return Err(format!("banned are {banned}"));
        }
        match node.try_call("verifychain", &[json!(4), json!(0)]) {
            Ok(Value::Bool(true)) => Ok(()),
            Ok(other) => Err(format!("verifychain says {other}")),
            Err(error) => Err(format!("no answer: {error}")),
        }
    }

    fn stop(&self, node: TestNode) -> Verdict<()> {
        match node.stop() {
            Some(0) => Ok(()),
            code => Err(("dead", format!("it ended with {code:?}\n{}", self.last_words()))),
        }
    }

    /// No damage is left on disk, and the node has kept its identity.
    fn is_whole(&self) -> Verdict<()> {
        let checked = self.stage.place.offline("check", &self.name, &["--json"]);
        if !checked.status.success() {
            return Err(("wrong answer", format!("node check: {}", String::from_utf8_lossy(&checked.stderr))));
        }
        let key = |name: &str| std::fs::read(self.stage.place.data_dir(name).join("node.key")).unwrap();
        if key(&self.name) == key("clean") { Ok(()) } else { Err(("wrong answer", "another node.key".to_owned())) }
    }
}

/// The banned addresses and their ends; the other fields change by the moment.
fn bans_of(answer: Value) -> Value {
    let bans = answer.as_array().cloned().unwrap_or_default();
    bans.iter().map(|ban| json!([ban["address"], ban["banned_until"]])).collect()
}

/// Every file in a directory that is not empty.
fn list(root: &Path, directory: &Path, files: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            list(root, &path, files);
        } else if std::fs::metadata(&path).unwrap().len() > 0 {
            files.push(path.strip_prefix(root).unwrap().to_owned());
        }
    }
}
