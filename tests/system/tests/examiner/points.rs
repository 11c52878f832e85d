//! The smallest node has full points, and the examiner finds every mistake that is put into it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;
use std::{env, fs, thread};

use tally_examiner::exam::Setup;
use tally_examiner::examine;
use tally_examiner::report::{Answer, Result as Outcome};
use tally_examiner::stages::{Question, RuleId, STAGES};
use tally_examiner::student::Given;
use tally_testing::isolated;

const NODE: &str = include_str!("../../../../testnet/examiner/student/node.py");

/// Examines a copy of the smallest node, which may have been changed.
fn examined(node: &str, patience: u64, is_wanted: impl Fn(usize, &Question) -> bool) -> Vec<Answer> {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("node.py");
    fs::write(&path, node).expect("it is written");
    let words = ["--network", "{network}", "--listen", "127.0.0.1:{port}", "--peer={peers}", "--mine={mine}"];
    let program = [tally_system::python().into(), "-B".into(), path.into_os_string()];
    examine_program(program.into_iter().chain(words.map(OsString::from)), patience, is_wanted)
}

fn examine_program(
    program: impl IntoIterator<Item = OsString>,
    patience: u64,
    is_wanted: impl Fn(usize, &Question) -> bool,
) -> Vec<Answer> {
    let (node, testnet) = (our_node(), our_node().with_file_name("testnet"));
    let setup = Setup {
        given: Given::Program(program.into_iter().collect()),
        node: Box::new(move || isolated::command(&node)),
        guard: Box::new(move || {
            let mut guard = isolated::command(&testnet);
            guard.args(["examine", "--guard", "--"]);
            guard
        }),
        network: None,
        seed: 1,
        patience: Duration::from_secs(patience),
    };
    examine(setup, is_wanted, |_| {}).expect("the network's files are written")
}

fn our_node() -> PathBuf {
    tally_system::network::programs().join("node")
}

/// Most questions wait for the node, so the stages are examined at the same time.
fn assert_full_points(examine_stage: impl Fn(usize) -> Vec<Answer> + Sync) {
    let examine_stage = &examine_stage;
    let answers: Vec<Answer> = thread::scope(|scope| {
        let stages: Vec<_> = (1..=STAGES.len()).map(|stage| scope.spawn(move || examine_stage(stage))).collect();
        stages.into_iter().flat_map(|stage| stage.join().expect("the stage is examined")).collect()
    });
    assert_eq!(answers.len(), STAGES.iter().map(|stage| stage.questions.len()).sum::<usize>());
    let wrong = answers.into_iter().filter(|answer| answer.result != Outcome::Right);
    let wrong: Vec<String> = wrong.map(|answer| answer.in_words()).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Each start gets a data directory of its own.
#[cfg(unix)]
#[test]
fn our_own_node_has_full_points() {
    let directory = tempfile::tempdir().expect("a directory");
    let start = format!("exec \"$0\" \"$@\" --data-dir \"$(mktemp -d -p '{}')\"", directory.path().display());
    let words = ["--network", "{network}", "--listen", "127.0.0.1:{port}", "--rpc-listen", "127.0.0.1:0"];
    let program = ["sh".into(), "-c".into(), start.into(), our_node().into_os_string(), "run".into()];
    let program = program.into_iter().chain(words.map(OsString::from));
    let options = ["--max-outbound=0", "--connect={peers}", "--mine={mine}", "--plaintext-peers"].map(OsString::from);
    let program: Vec<OsString> = program.chain(options).collect();
    assert_full_points(|wanted| examine_program(program.clone(), 60, |stage, _| stage == wanted));
}

#[test]
fn the_smallest_node_has_full_points() {
    assert_full_points(|wanted| examined(NODE, 60, |stage, _| stage == wanted));
}

/// This node asks each new peer for the blocks of all headers that it knows, and then waits for them. It asks before
/// its `VersionAck`, and takes no block from its first peer, so that no timing decides what the examiner has by then.
#[test]
fn one_request_in_flight_is_enough() {
    let ask_at_once = "self.calls = getattr(self, 'calls', 0) + 1
        peer.takes_blocks = self.calls > 1
        lacking = [BY_HASH + each.hash for each in self.chain.headers.values() if each.height and not each.transactions]
        if lacking:
            peer.asked = dict.fromkeys(lacking, time.time())
            peer.send(GET_DATA, encode_list(lacking))
        peer.send(VERSION_ACK)";
    let edits = [
        ("peer.send(VERSION_ACK)", ask_at_once),
        // The examiner's answers may come before its `VersionAck`.
        ("require((await peer.receive())[0] == VERSION_ACK, \"\", \"the second message is not VersionAck\")", "pass"),
        ("elif kind == NOT_FOUND:", "elif False:"),
        ("elif kind == BLOCK:", "elif kind == BLOCK and peer.takes_blocks:"),
        ("and len(peer.asked) < 16:", "and (names or not peer.asked):"),
        ("taken, names = {name for each in self.peers for name in each.asked}, []", "taken, names = set(), []"),
    ];
    let node = edits.iter().fold(NODE.to_owned(), |node, (text, other)| {
        assert_eq!(node.matches(text).count(), 1, "{text}");
        node.replace(text, other)
    });

    let answers = examined(&node, 15, |stage, question| stage == 2 && question.rule == Some(RuleId::Hdr07));
    assert_eq!(answers.len(), 1);
    assert_eq!(answers[0].result, Outcome::Right, "{}", answers[0].in_words());
}

/// Rules that others cover: bits that are too easy are also not those that the difficulty rule asks for, this node judges an
/// invalid parent again, and without a coin its value and its signature are wrong too.
const COVERED: [RuleId; 3] = [RuleId::Hdr02, RuleId::Hdr04, RuleId::In01];

/// Mistakes that are not a missing rule: the stage that finds it, a text, and what replaces it.
const OTHERS: [(usize, &str, &str); 6] = [
    (1, "peer.send(PONG, reader.take(8))", "peer.send(PONG, bytes(8))"),
    (2, "header.time > time.time() + 7_200", "header.time > time.time() + 72_000"),
    (
        2,
        "abs(late) * 65_536 // network.half_life_seconds * (1 if late > 0 else -1)",
        "late * 65_536 // network.half_life_seconds",
    ),
    (3, ">> height // self.network.halving_interval", ">> 0"),
    (5, "self.returned = header.transactions[1:] + self.returned", "self.returned = []"),
    (6, "stop.height + 1 if stop and self.chain.is_active(stop) else start + 2_000", "start + 2_000"),
];

/// A mistake is found if a question about its rule, or one of its stage, has no right answer.
#[test]
fn mistakes_are_found() {
    // The exam's network has no new rules.
    let has_check = |rule: &&RuleId| !COVERED.contains(rule) && !matches!(**rule, RuleId::Hdr06 | RuleId::Blk07);
    let without = |rule: &RuleId| {
        let question = questions_about(*rule);
        (rule.to_string(), "if not holds:", format!("if not holds and rule != \"{rule}\":"), question)
    };
    let missing = RuleId::ALL.iter().filter(has_check).map(without);
    let others = OTHERS.iter().map(|(stage, text, other)| {
        let questions: Questions = Box::new(move |number, _| number == *stage);
        ((*other).to_owned(), *text, (*other).to_owned(), questions)
    });
    // CI has more time than somebody who tries the tests once.
    let step = if tally_testing::is_ci() { 1 } else { 6 };
    let waiting = Mutex::new(missing.chain(others).step_by(step));
    let missed = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                loop {
                    let next = waiting.lock().expect("nobody panics with it").next();
                    let Some((name, text, other, is_asked)) = next else { return };
                    let found = NODE.matches(text).count() == 1
                        && examined(&NODE.replace(text, &other), 10, is_asked)
                            .iter()
                            .any(|answer| matches!(answer.result, Outcome::Wrong(_)));
                    if !found {
                        missed.lock().expect("nobody panics with it").push(name);
                    }
                }
            });
        }
    });
    assert_eq!(missed.into_inner().expect("nobody panicked"), Vec::<String>::new(), "mistakes that no question finds");
}

type Questions = Box<dyn Fn(usize, &Question) -> bool + Send + Sync>;

fn questions_about(rule: RuleId) -> Questions {
    Box::new(move |_, question| question.rule == Some(rule))
}

#[test]
fn answers_have_a_page() {
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src");
    let anchor = |line: &str| {
        let words = line.trim_start_matches('#').trim().to_lowercase();
        words.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-')).collect::<String>().replace(' ', "-")
    };
    for stage in &STAGES {
        let page = fs::read_to_string(book.join("write-your-own-node.md")).expect("the page exists");
        assert!(
            page.lines().filter(|line| line.starts_with("## ")).any(|line| anchor(line) == stage.place),
            "{}",
            stage.place
        );
    }
}
