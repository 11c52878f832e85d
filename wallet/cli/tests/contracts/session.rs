//! The first session of a new user: everything by questions in a terminal, without environment variables or optional arguments.

use serde_json::Value;
use tally_testing::isolated;
use tempfile::TempDir;

use super::support::{Network, TALLY};
use super::terminal::Terminal;

const PASSPHRASE: &str = "correct horse";

struct Machine(TempDir);

impl Machine {
    fn new() -> Machine {
        Machine(tempfile::tempdir().unwrap())
    }

    fn start(&self, arguments: &[&str]) -> Terminal {
        let mut command = isolated::command_in(env!("CARGO_BIN_EXE_wallet"), self.0.path());
        command.args(arguments).env("LC_ALL", "C.UTF-8");
        Terminal::start(&command)
    }

    /// Makes a wallet by `command`, which asks for the `words` if there are any.
    fn begin(&self, command: &str, network: &Network, words: Option<&str>) -> String {
        let place = network.place();
        let place: Vec<&str> = place.iter().map(String::as_str).collect();
        let mut terminal = self.start(&[&[command], &place[..]].concat());
        if let Some(words) = words {
            terminal.answer("The recovery phrase, on one line", words);
        }
        // The first attempt has a typing error.
        for again in ["corect horse", PASSPHRASE] {
            terminal.answer_secretly("A passphrase for the new wallet", PASSPHRASE);
            terminal.answer_secretly("Again", again);
        }
        terminal.finish()
    }

    /// Runs a command, types the passphrase, and answers the `question` with yes.
    #[track_caller]
    fn run(&self, arguments: &[&str], question: Option<&str>) -> String {
        let mut terminal = self.start(arguments);
        terminal.answer_secretly("Passphrase of", PASSPHRASE);
        if let Some(question) = question {
            terminal.answer(question, "y");
        }
        let shown = terminal.finish();
        assert!(!shown.contains(PASSPHRASE), "the passphrase is on the screen: {shown}");
        shown.split_once('\n').unwrap().1.to_owned()
    }

    #[track_caller]
    fn json(&self, command: &str) -> Value {
        serde_json::from_str(&self.run(&[command, "--json"], None)).unwrap()
    }
}

fn address_in(text: &str) -> String {
    text.split_whitespace().find(|word| word.starts_with("dtally1")).unwrap().to_owned()
}

/// The numbered words of `wallet create`.
fn words_in(text: &str) -> String {
    let mut words = Vec::new();
    let mut parts = text.split_whitespace().peekable();
    while let Some(part) = parts.next() {
        if part.parse() == Ok(words.len() + 1) {
            words.extend(parts.peek().copied());
        }
    }
    assert_eq!(words.len(), 12, "{text}");
    words.join(" ")
}

/// The transaction that was sent.
#[track_caller]
fn sent_in(text: &str) -> String {
    let (_, rest) = text.rsplit_once("Sent in transaction ").expect(text);
    rest.lines().next().expect(text).to_owned()
}

#[test]
fn a_first_session_from_create_to_restore() {
    let network = Network::start("first day");
    let friend = network.wallet("friend");
    network.fund(&friend);
    let mine = Machine::new();
    let created = mine.begin("create", &network, None);
    let words = words_in(&created);

    let request = mine.run(&["receive"], None);
    assert!(request.contains('█'), "{request}");
    let address = address_in(&request);
    assert_eq!(address, address_in(&created));
    friend.json(&["send", &address, "20", "--yes"]);
    assert!(mine.run(&["balance"], None).contains("pending          20.00000000 TALLY"));
    network.mine(1);
    assert!(mine.run(&["balance"], None).contains("confirmed        20.00000000 TALLY"));

    let sent = sent_in(&mine.run(&["send", &friend.address(), "12.5"], Some("Send it? [y/N]")));
    assert!(mine.run(&["history"], None).contains(&sent));
    let bumped = mine.run(&["bump", &sent], Some("Replace it? [y/N]"));
    assert!(bumped.contains(&format!("Replace {sent}")), "{bumped}");
    let bumped = sent_in(&bumped);
    network.mine(1);
    // Replaced payments cannot be restored from the words.
    let mut history = mine.json("history");
    let entries = history.as_array_mut().unwrap();
    let replaced = entries.extract_if(.., |entry| entry["ended"]["by"] == bumped.as_str()).collect::<Vec<Value>>();
    assert!(replaced.len() == 1 && replaced[0]["txid"] == sent.as_str(), "{replaced:?}");
    let payments: Vec<&str> = history.as_array().unwrap().iter().map(|entry| entry["txid"].as_str().unwrap()).collect();
    assert!(payments.len() == 2 && payments[0] == bumped && payments[1] != sent, "{history}");
    let balance = mine.json("balance");
    let fee = history[0]["fee"].as_u64().unwrap();
    assert_eq!(balance["confirmed"], 15 * TALLY / 2 - fee);

    let other = Machine::new();
    other.begin("restore", &network, Some(&words));
    assert_eq!(other.json("balance"), balance);
    assert_eq!(other.json("history"), history);
}
