//! The owner against small scripts in place of a node. The tests drive its rounds, so none waits for a pause to pass.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::thread;
use std::time::{Duration, Instant};

use tally_local::testnet::NODE_LOCK_FILE;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_process::files::{FileLock, open_lock_file};
use tally_process::system::{End, signal};
use tally_rpc::client::{Auth, Client};
use tally_rpc::error::{IN_WARMUP, MISC_ERROR};
use tally_testnet_core::state::{Mining, NetworkState};
use tally_testnet_core::topology::node_name;

use super::effects::make_calls;
use super::observed::{Call, MAX_RESTART_DELAY, RECOVERED_AFTER};
use super::reconcile::STOP_LIMIT;
use super::surveys::{NEWS_PAUSE, USUAL_PAUSE};
use super::{Claim, Event, IDLE_INTERVAL, Owner, Stage};
use crate::files::{Layout, logs};
use crate::network::{Conditions, Settings, State};
use crate::nodes::processes::tests::answer_once;
use crate::nodes::{Plan, Survey, our_processes};

/// Writes `node.json`, then waits for as long as the tests run. Removes the file when asked to end.
///
/// It waits in a loop, because `read` would miss a signal that comes just before it.
const GOOD: &str = r#"
trap 'exec rm -f "$dir/node.json"' TERM
echo "{\"pid\":$$,\"listen\":\"127.0.0.1:4242\",\"rpc\":\"127.0.0.1:1\"}" > "$dir/node.json"
while kill -0 $PPID; do :; done
"#;

/// The start of every script.
const HEAD: &str = "echo \"$listen\" >> \"$dir/starts\"\necho 'it starts'\n";

/// Runs the script in place of a node.
const SCRIPTED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripted");

struct Fixture {
    owner: Owner,
    events: Receiver<Event>,
    /// How far the owner's clock is ahead.
    ahead: Duration,
    layout: Layout,
    program: PathBuf,
    _dir: tempfile::TempDir,
}

impl Fixture {
    /// Nodes that should run, and have no links: the scripts answer no calls.
    fn new(script: &str, nodes: u8) -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout::create(Some(dir.path())).unwrap().trusted(true);
        let claim = Claim::take(layout.clone(), None).unwrap();
        let program = layout.dir().join("node");
        symlink(SCRIPTED, &program).unwrap();

        let settings = settings(nodes);
        let plan = |index| Plan::new(node_name(index), &program.clone().into(), settings.miner.clone());
        let plans = (0..nodes.into()).map(plan).collect();
        let mut owner = Owner::new(claim, settings, 1, plans, None);
        owner.desired.links.clear();
        owner.desired.nodes.iter_mut().for_each(|node| node.should_run = true);

        let events = owner.watch();
        let fixture = Fixture { owner, events, ahead: Duration::ZERO, layout, program, _dir: dir };
        fixture.set_script(script);
        fixture
    }

    /// Returns when all nodes are ready.
    fn start(script: &str, nodes: u8) -> Fixture {
        let mut fixture = Fixture::new(script, nodes);
        fixture.owner.start_nodes().unwrap();
        for _ in 0..nodes {
            let notice = fixture.next_notice(Duration::ZERO);
            assert!(notice.contains(" runs (pid "), "{notice}");
        }
        fixture
    }

    fn set_script(&self, script: &str) {
        // Nodes that run go on reading the old file.
        let fresh = self.layout.dir().join("script.new");
        fs::write(&fresh, format!("{HEAD}{script}")).unwrap();
        fs::rename(&fresh, self.layout.dir().join("script")).unwrap();
    }

    /// The `--listen` of every start.
    fn starts(&self, node: &str) -> Vec<String> {
        let text = fs::read_to_string(self.layout.node_dir(node).join("starts")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    fn pid(&self, node: usize) -> Option<u32> {
        self.owner.observed.nodes[node].pid()
    }

    /// Moves the clock forward, and makes one round.
    fn round(&mut self, later: Duration) {
        self.ahead += later;
        self.owner.round(Instant::now() + self.ahead);
    }

    /// Moves the clock forward, and makes rounds until there is an answer.
    fn rounds_until<T>(&mut self, later: Duration, look: impl Fn(&Fixture) -> Option<T>) -> T {
        let end = Instant::now() + Duration::from_secs(30);
        self.round(later);
        loop {
            if let Some(seen) = look(self) {
                return seen;
            }
            assert!(Instant::now() < end, "nothing happens");
            thread::yield_now();
            self.round(Duration::ZERO);
        }
    }

    fn notice(&self) -> Option<String> {
        self.events.try_iter().find_map(|event| match event {
            Event::Notice(said) => Some(said.to_string()),
            _ => None,
        })
    }

    fn next_notice(&mut self, later: Duration) -> String {
        self.rounds_until(later, Fixture::notice)
    }

    #[track_caller]
    fn expect_notice(&mut self, later: Duration, start: &str) {
        let notice = self.next_notice(later);
        assert!(notice.starts_with(start), "{notice}");
    }

    #[track_caller]
    fn assert_stays_down(&mut self) {
        self.round(MAX_RESTART_DELAY);
        assert_eq!(self.pid(0), None);
        assert_eq!(self.notice(), None);
    }

    /// Returns the pause that follows.
    fn crash(&mut self) -> String {
        assert!(signal(self.pid(0).unwrap(), End::Kill));
        let notice = self.next_notice(Duration::ZERO);
        assert!(notice.ends_with("its log: it starts"), "{notice}");

        let pause = notice.strip_prefix("node-1 was killed (signal 9); it starts again in ").expect(&notice);
        pause.lines().next().unwrap().to_owned()
    }

    fn halt(&mut self, later: Duration) {
        self.owner.desired.halt = Some(End::Ask);
        self.round(Duration::ZERO);
        self.rounds_until(later, |fixture| {
            fixture.owner.observed.nodes.iter().all(|node| node.pid().is_none()).then_some(())
        });
    }
}

fn settings(nodes: u8) -> Settings {
    let address = |byte| Address::new(Params::devnet().address_prefix, LockHash::from_bytes([byte; 32]));
    Settings {
        nodes,
        hashrate: 0,
        made_for_hashrate: 1,
        clock_ahead_seconds: 0,
        old_rules: BTreeSet::new(),
        index_engine: None,
        alice: address(1),
        bob: address(2),
        miner: address(3),
    }
}

#[test]
fn nodes_start_and_stop_without_a_trace() {
    let mut fixture = Fixture::start(GOOD, 3);
    assert_eq!(our_processes(&fixture.layout).len(), 3);

    let state = fixture.owner.processes();
    assert_eq!(state.nodes[2].name, "node-3");
    assert_eq!(state.nodes[2].addresses.unwrap().listen.port(), 4242);

    fixture.halt(Duration::ZERO);
    assert!(our_processes(&fixture.layout).is_empty());
    assert!(!fixture.layout.node_file("node-1").exists());
    fixture.assert_stays_down();
}

#[test]
fn dropping_the_owner_stops_all_nodes() {
    let Fixture { owner, layout, _dir, .. } = Fixture::start(GOOD, 2);
    drop(owner);
    assert!(our_processes(&layout).is_empty());
}

#[test]
fn a_crashed_node_restarts_at_its_old_address() {
    let mut fixture = Fixture::start(GOOD, 2);
    for round in 1..=3 {
        let old = fixture.pid(0);
        fixture.crash();
        assert_eq!(fixture.pid(0), None);

        fixture.expect_notice(MAX_RESTART_DELAY, "node-1 runs again");
        assert_ne!(fixture.pid(0), old);
        assert_eq!(fixture.starts("node-1").len(), 1 + round);
    }
    assert_eq!(fixture.starts("node-1"), ["127.0.0.1:0", "127.0.0.1:4242", "127.0.0.1:4242", "127.0.0.1:4242"]);
    assert_eq!(fixture.starts("node-2").len(), 1);
}

#[test]
fn a_stopped_node_stays_down_until_restarted() {
    let mut fixture = Fixture::start(GOOD, 1);
    assert!(signal(fixture.pid(0).unwrap(), End::Ask));
    fixture.expect_notice(Duration::ZERO, "node-1 was stopped");
    fixture.assert_stays_down();

    fixture.owner.desired.restart(0);
    fixture.expect_notice(Duration::ZERO, "node-1 runs again");
}

#[test]
fn a_node_killed_by_a_control_stays_down() {
    let mut fixture = Fixture::new(GOOD, 1);
    fixture.owner.start_nodes().unwrap();

    // Right after its start, and when it is ready.
    for _ in 0..2 {
        assert!(fixture.owner.desired.kill(0));
        while !fixture.next_notice(Duration::ZERO).starts_with("node-1 was killed and stays down") {}
        assert!(!fixture.layout.node_file("node-1").exists());
        assert!(!fixture.owner.desired.kill(0), "it is down already");
        fixture.assert_stays_down();

        fixture.owner.desired.restart(0);
        fixture.expect_notice(Duration::ZERO, "node-1 runs");
        assert!(fixture.owner.observed.is_ready(0));
    }
}

#[test]
fn a_restart_on_request_is_not_a_crash() {
    let mut fixture = Fixture::start(GOOD, 1);
    let old = fixture.pid(0);

    fixture.owner.desired.restart(0);
    fixture.expect_notice(Duration::ZERO, "node-1 runs again");
    assert_ne!(fixture.pid(0), old);
}

#[test]
fn crashes_pause_longer_until_the_node_recovers() {
    let mut fixture = Fixture::start(GOOD, 1);
    for pause in ["0.5 s", "1 s", "2 s"] {
        assert_eq!(fixture.crash(), pause);
        fixture.expect_notice(MAX_RESTART_DELAY, "node-1 runs again");
    }

    fixture.round(RECOVERED_AFTER);
    assert_eq!(fixture.crash(), "0.5 s");
}

#[test]
fn a_node_leaves_a_taken_port() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut fixture = Fixture::start(&GOOD.replace("127.0.0.1:4242", &taken.local_addr().unwrap().to_string()), 1);
    fixture.set_script(&format!("[ $listen = 127.0.0.1:0 ] || exit 1\n{GOOD}"));
    fixture.crash();

    fixture.expect_notice(MAX_RESTART_DELAY, "another program has taken a port of node-1");
    fixture.expect_notice(Duration::ZERO, "node-1 runs again");
}

#[test]
fn failed_starts_pause_longer_and_are_published() {
    // No program of this machine can have taken port 0.
    let mut fixture = Fixture::start(&GOOD.replace(":4242", ":0").replace(":1\\", ":0\\"), 1);
    fixture.set_script("echo 'error: the disk is full'; exit 1");
    fixture.crash();

    for seconds in ["1", "2", "4", "8", "10", "10"] {
        let notice = fixture.next_notice(MAX_RESTART_DELAY);
        assert!(
            notice.starts_with(&format!("node-1 ended with exit code 1; it starts again in {seconds} s\n")),
            "{notice}"
        );
        assert!(notice.ends_with("its log: error: the disk is full"), "{notice}");
    }
    let reason = "node-1 ended with exit code 1; its log ends with: error: the disk is full";
    assert_eq!(fixture.owner.processes().failing[&0], reason);

    fs::remove_file(&fixture.program).unwrap();
    fixture.expect_notice(MAX_RESTART_DELAY, "node-1 did not start: cannot start ");

    symlink(SCRIPTED, &fixture.program).unwrap();
    fixture.set_script(GOOD);
    fixture.expect_notice(MAX_RESTART_DELAY, "node-1 runs again");
    assert!(fixture.owner.processes().failing.is_empty());
}

#[test]
fn a_node_waits_until_its_directory_is_free() {
    let mut fixture = Fixture::start(GOOD, 1);
    fixture.crash();
    let path = fixture.layout.node_dir("node-1").join(NODE_LOCK_FILE);
    let lock = FileLock::acquire(|| open_lock_file(&path), Duration::ZERO).unwrap();

    let notice = fixture.next_notice(MAX_RESTART_DELAY);
    assert!(notice.contains("is in use by a process that the testnet has not started"), "{notice}");
    assert!(fixture.layout.node_file("node-1").exists(), "the other node cannot be stopped without it");

    drop(lock);
    fixture.expect_notice(MAX_RESTART_DELAY, "node-1 runs again");
}

#[test]
fn no_node_starts_in_a_later_network() {
    let mut fixture = Fixture::start(GOOD, 1);
    fixture.crash();
    fs::remove_file(fixture.layout.lock_file()).unwrap();

    fixture.expect_notice(MAX_RESTART_DELAY, "node-1 did not start");
}

#[test]
fn a_node_that_ignores_the_stop_is_killed() {
    let mut fixture = Fixture::start(&GOOD.replace("exec rm", ":"), 1);
    fixture.halt(STOP_LIMIT);

    assert!(our_processes(&fixture.layout).is_empty());
    assert!(!fixture.layout.node_file("node-1").exists());
}

#[test]
fn a_node_that_cannot_start_stops_the_whole_start() {
    let Fixture { mut owner, layout, _dir, .. } = Fixture::new(GOOD, 2);
    let plan = Plan::new(node_name(1), &PathBuf::from("/nonexistent/node").into(), settings(2).miner);
    owner.nodes[1] = crate::nodes::Node::new(&layout, plan);

    let error = owner.start_nodes().unwrap_err();
    assert!(error.to_string().starts_with("cannot start /nonexistent/node: "), "{error}");

    drop(owner);
    assert!(our_processes(&layout).is_empty(), "the first node was left running");
}

#[test]
fn logs_rotate_while_nodes_run() {
    let mut fixture = Fixture::start(GOOD, 1);

    let paths = [fixture.layout.node_log("node-1"), fixture.layout.up_log()];
    for path in &paths {
        fs::File::create(path).and_then(|log| log.set_len(9 << 20)).unwrap();
    }
    fixture.round(IDLE_INTERVAL);

    for path in paths {
        let sizes = [logs::old_path(&path), path].map(|file| file.metadata().unwrap().len());
        assert_eq!(sizes, [9 << 20, 0]);
    }
}

#[test]
fn files_and_watchers_know_a_change_before_its_answer() {
    let Fixture { mut owner, layout, _dir, .. } = Fixture::start(GOOD, 1);
    owner.stage = Stage::Running;
    let handle = owner.handle.clone();
    let thread = thread::spawn(move || owner.run());

    let events = handle.call(Owner::watch);
    let first = events.try_recv();
    assert!(matches!(first, Ok(Event::Changed(status)) if status.people.len() == 3), "it begins with the status");

    handle.change(|desired| {
        desired.nodes[0].hash_rate = 1.0;
        desired.speed = 0.5;
        desired.kill(0)
    });
    let mining = Mining::NoHashRate;
    assert_eq!(State::of_running(&layout).unwrap().mining, mining);
    assert!(matches!(events.try_recv(), Ok(Event::Changed(status)) if status.processes.mining == mining));

    handle.send(|owner| owner.stage = Stage::Ended);
    thread.join().unwrap();
}

#[test]
fn controls_during_a_restore_apply_to_the_restored_network() {
    let mut fixture = Fixture::start(GOOD, 3);
    fixture.owner.desired.kill(0);
    let saved = Settings { clock_ahead_seconds: 60, ..settings(3) };
    let conditions = Conditions { hashrates: vec![10.0; 3], ..Conditions::of_stopped(&saved) };

    fixture.owner.begin_restore(&saved, &conditions, BlockHash::default()).unwrap();
    fixture.owner.desired.set_speed(0.5);
    fixture.owner.desired.set_hash_rate(1, 80.0);
    fixture.owner.desired.kill(2);
    fixture.owner.advance_date(3, None);
    fixture.owner.finish_restore(saved.clock_ahead_seconds);

    let desired = &fixture.owner.desired;
    assert_eq!([0, 1].map(|node| desired.rate(node).limit), [5.0, 40.0]);
    assert_eq!(desired.wanted_nodes(), [0, 1]);
    assert_eq!(desired.ahead_seconds, 60);
}

#[test]
fn surveys_rest_only_while_somebody_reports_news() {
    let Fixture { mut owner, _dir, .. } = Fixture::start(GOOD, 1);
    let silent = Survey::new(owner.processes(), vec![None], Vec::new());
    let healthy = Survey { state: NetworkState::default(), ..silent.clone() };
    let pause = |owner: &Owner| owner.surveys.pause(&owner.desired);

    owner.surveys.has_news.store(false, Ordering::Relaxed);
    owner.surveys.published = Some(Arc::new(healthy));
    assert_eq!(pause(&owner), Some(USUAL_PAUSE), "nobody would report news");

    let reporter = Arc::clone(&owner.surveys.has_news);
    assert_eq!(pause(&owner), None);

    owner.surveys.published = Some(Arc::new(silent));
    assert_eq!(pause(&owner), Some(USUAL_PAUSE), "no event says that a node answers again");

    reporter.store(true, Ordering::Relaxed);
    assert_eq!(pause(&owner), Some(NEWS_PAUSE));
}

#[test]
fn jobs_with_one_path_take_turns() {
    let Fixture { owner, _dir, .. } = Fixture::new(GOOD, 0);
    let handle = owner.handle.clone();
    let thread = thread::spawn(move || owner.run());
    let queue_length = || handle.call(|owner| owner.turns[&PathBuf::from("alice")].len());

    let first = handle.turn("alice".into());
    let _another_wallet = handle.turn("bob".into());
    thread::scope(|scope| {
        let second = scope.spawn(|| drop(handle.turn("alice".into())));
        while queue_length() < 2 {}
        assert!(!second.is_finished());

        drop(first);
    });
    assert_eq!(queue_length(), 0);

    handle.send(|owner| owner.stage = Stage::Ended);
    thread.join().unwrap();
}

#[test]
fn only_a_refusal_during_a_repair_is_repeated() {
    for (code, is_final) in [(MISC_ERROR, true), (IN_WARMUP, false)] {
        let node = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = Client::new(node.local_addr().unwrap().to_string(), Auth::None);
        let refusal = format!(r#""error":{{"code":{code},"message":"no"}}"#);

        let answering = thread::spawn(move || answer_once(&node, &refusal));
        assert_eq!(make_calls(&client, &[Call::SetDate { ahead_seconds: 1 }]).is_ok(), is_final, "{code}");
        assert_eq!(answering.join().unwrap(), "setclockahead");
    }
}
