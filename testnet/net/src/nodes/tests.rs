//! The supervisor against small scripts in place of a node.

use std::fs;
use std::ops::{Deref, DerefMut};
use std::os::unix::fs::symlink;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tally_process::system::{End, signal};
use tally_testnet_core::topology::{self, Link};

use super::plan::Plan;
use super::processes::our_processes;
use super::{MAX_PAUSE, Notice, PAUSE, Supervisor};
use crate::files::{Layout, logs};

/// Writes `node.json`, then waits for as long as the tests run. Removes the file when asked to end.
///
/// It uses only the shell's own commands, and never forks. A fork has the node's command line for a moment, so the
/// supervisor would count or adopt it. It waits in a loop, because `read` would miss a signal that comes just before it.
const GOOD: &str = r#"
trap 'exec rm -f "$dir/node.json"' TERM
echo "{\"pid\":$$,\"listen\":\"127.0.0.1:4242\",\"rpc\":\"127.0.0.1:1\"}" > "$dir/node.json"
while kill -0 $PPID; do :; done
"#;

/// The start of every script.
const HEAD: &str = "echo \"$listen\" >> \"$dir/starts\"\necho \"$arguments\" > \"$dir/arguments\"\necho 'it starts'\n";

/// Runs the script in place of a node.
const SCRIPTED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripted");

struct Fixture {
    _dir: tempfile::TempDir,
    layout: Layout,
    program: PathBuf,
}

fn fixture(script: &str) -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let program = layout.dir().join("node");
    symlink(SCRIPTED, &program).expect("linked");
    let fixture = Fixture { _dir: dir, layout, program };
    fixture.set_script(script);
    fixture
}

impl Fixture {
    fn set_script(&self, script: &str) {
        // Nodes that run go on reading the old file.
        let fresh = self.layout.dir().join("script.new");
        fs::write(&fresh, format!("{HEAD}{script}")).expect("written");
        fs::rename(&fresh, self.layout.dir().join("script")).expect("renamed");
    }

    fn plans(&self, count: usize) -> Vec<Plan> {
        let program = self.program.clone().into();
        (0..count).map(|index| Plan::new(topology::node_name(index), &program)).collect()
    }

    fn start(&self, count: usize) -> Driven {
        let supervisor = Supervisor::start(&self.layout, self.plans(count), None).expect("started");
        Driven { supervisor, ahead: Duration::ZERO }
    }

    /// The `--listen` of every start.
    fn starts(&self, node: &str) -> Vec<String> {
        let text = fs::read_to_string(self.layout.node_dir(node).join("starts")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }
}

/// A supervisor whose clock can be moved forward, so that no test waits for a pause to pass.
struct Driven {
    supervisor: Supervisor,
    ahead: Duration,
}

impl Deref for Driven {
    type Target = Supervisor;

    fn deref(&self) -> &Supervisor {
        &self.supervisor
    }
}

impl DerefMut for Driven {
    fn deref_mut(&mut self) -> &mut Supervisor {
        &mut self.supervisor
    }
}

impl Driven {
    fn now(&self) -> Instant {
        Instant::now() + self.ahead
    }
}

/// Moves the clock forward, then ticks until there is a notice.
fn next(driven: &mut Driven, later: Duration) -> Vec<(usize, Notice)> {
    driven.ahead += later;
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        let now = driven.now();
        let notices = driven.tick(now);
        if !notices.is_empty() {
            return notices;
        }
        assert!(Instant::now() < end, "nothing happens");
        std::thread::yield_now();
    }
}

/// Ticks until all nodes are ready.
fn all_ready(supervisor: &mut Driven, count: usize) {
    while supervisor.ready() < count {
        let notices = next(supervisor, Duration::ZERO);
        assert!(notices.iter().all(|notice| matches!(notice, (_, Notice::Ready { before: None, .. }))), "{notices:?}");
    }
}

fn pid(supervisor: &Supervisor, node: usize) -> u32 {
    supervisor.state().nodes[node].pid.expect("it runs")
}

#[test]
fn nodes_start_and_stop_without_a_trace() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(3);
    all_ready(&mut supervisor, 3);
    assert_eq!(our_processes(&fixture.layout).len(), 3);
    let state = supervisor.state();
    assert_eq!(state.nodes[2].name, "node-3");
    assert_eq!(state.nodes[2].addresses.expect("known").listen.port(), 4242);
    supervisor.stop(|| false);
    assert!(our_processes(&fixture.layout).is_empty());
    assert!(!fixture.layout.node_file("node-1").exists());
    assert_eq!(supervisor.state().nodes[0].pid, None);
    let later = supervisor.now() + MAX_PAUSE;
    assert!(supervisor.tick(later).is_empty(), "a stopped node came back");
}

#[test]
fn dropping_the_supervisor_stops_all_nodes() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(2);
    all_ready(&mut supervisor, 2);
    drop(supervisor);
    assert!(our_processes(&fixture.layout).is_empty());
}

#[test]
fn a_killed_node_restarts_at_its_old_address() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(2);
    all_ready(&mut supervisor, 2);
    let before = supervisor.state().nodes[0].addresses;
    for round in 1..=3 {
        let old = pid(&supervisor, 0);
        assert!(signal(old, End::Kill));
        let notices = next(&mut supervisor, Duration::ZERO);
        let [(0, Notice::Crashed { how, last_log_lines, pause })] = &notices[..] else { panic!("{notices:?}") };
        assert_eq!(how, "was killed (signal 9)");
        assert_eq!(last_log_lines.last().map(String::as_str), Some("it starts"));
        assert_eq!(*pause, PAUSE);
        assert_eq!(supervisor.state().nodes[0].pid, None);
        let ready = (0, Notice::Ready { before });
        assert_eq!(next(&mut supervisor, PAUSE), [ready]);
        assert_ne!(pid(&supervisor, 0), old);
        assert_eq!(fixture.starts("node-1").len(), 1 + round);
    }
    assert_eq!(fixture.starts("node-1"), ["127.0.0.1:0", "127.0.0.1:4242", "127.0.0.1:4242", "127.0.0.1:4242"]);
    assert_eq!(fixture.starts("node-2").len(), 1);
}

#[test]
fn a_stopped_node_stays_down_until_restarted() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);
    assert!(signal(pid(&supervisor, 0), End::Ask));
    assert_eq!(next(&mut supervisor, Duration::ZERO), [(0, Notice::Stopped)]);
    let later = supervisor.now() + MAX_PAUSE;
    assert!(supervisor.tick(later).is_empty());
    supervisor.restart(0, later);
    assert!(matches!(next(&mut supervisor, MAX_PAUSE)[..], [(0, Notice::Ready { before: Some(_) })]));
}

#[test]
fn a_node_killed_by_a_control_stays_down() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    // Before it is ready, and after.
    assert!(supervisor.kill(0));
    for _ in 0..2 {
        assert_eq!(next(&mut supervisor, Duration::ZERO), [(0, Notice::Killed)]);
        assert!(supervisor.is_down(0) && !supervisor.is_ready(0) && !fixture.layout.node_file("node-1").exists());
        assert!(!supervisor.kill(0), "it is down already");
        let later = supervisor.now() + MAX_PAUSE;
        assert!(supervisor.tick(later).is_empty());
        let now = supervisor.now();
        supervisor.restart(0, now);
        assert!(matches!(next(&mut supervisor, Duration::ZERO)[..], [(0, Notice::Ready { .. })]));
        assert!(supervisor.is_ready(0) && supervisor.kill(0));
    }
}

#[test]
fn no_node_dials_over_a_cut_link() {
    let fixture = fixture(GOOD);
    let mut plans = fixture.plans(3);
    plans[2].dials = vec![0, 1];
    let mut supervisor =
        Driven { supervisor: Supervisor::start(&fixture.layout, plans, None).expect("started"), ahead: Duration::ZERO };
    all_ready(&mut supervisor, 3);
    let link = Link { from: 2, to: 1 };
    assert_eq!(supervisor.set_cut(&[link], true), [link]);
    assert_eq!(supervisor.set_cut(&[link], true), [], "it is cut already");
    let dialled = |supervisor: &mut Driven| {
        let now = supervisor.now();
        supervisor.restart(2, now);
        assert!(matches!(next(supervisor, Duration::ZERO)[..], [(2, Notice::Ready { .. })]));
        let arguments =
            fs::read_to_string(fixture.layout.node_dir("node-3").join("arguments")).expect("they are there");
        arguments.matches("--connect").count()
    };
    assert_eq!(dialled(&mut supervisor), 1);
    assert_eq!(supervisor.set_cut(&[link], false), [link]);
    assert_eq!(dialled(&mut supervisor), 2);
}

#[test]
fn a_restart_on_request_is_not_a_crash() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);
    let old = pid(&supervisor, 0);
    let now = supervisor.now();
    supervisor.restart(0, now);
    assert!(matches!(next(&mut supervisor, Duration::ZERO)[..], [(0, Notice::Ready { before: Some(_) })]));
    assert_ne!(pid(&supervisor, 0), old);
}

#[test]
fn failed_starts_pause_longer_and_change_the_port() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);
    fixture.set_script("echo 'error: port 4242 is in use'; exit 1");
    assert!(signal(pid(&supervisor, 0), End::Kill));
    assert!(matches!(next(&mut supervisor, Duration::ZERO)[..], [(_, Notice::Crashed { .. })]));
    let mut pauses = Vec::new();
    for _ in 0..6 {
        let notices = next(&mut supervisor, MAX_PAUSE);
        let [(_, Notice::Crashed { how, last_log_lines, pause, .. })] = &notices[..] else { panic!("{notices:?}") };
        assert_eq!(how, "ended with exit code 1");
        assert_eq!(last_log_lines.last().map(String::as_str), Some("error: port 4242 is in use"));
        pauses.push(pause.as_millis());
    }
    assert_eq!(pauses, [500, 1000, 2000, 4000, 8000, 10_000]);
    assert_eq!(fixture.starts("node-1")[1..3], ["127.0.0.1:4242", "127.0.0.1:0"]);
    fs::remove_file(&fixture.program).expect("removed");
    let notices = next(&mut supervisor, MAX_PAUSE);
    let [(_, Notice::NotStarted { reason, .. })] = &notices[..] else { panic!("{notices:?}") };
    assert!(reason.starts_with("cannot start "), "{reason}");
    symlink(SCRIPTED, &fixture.program).expect("linked");
    fixture.set_script(GOOD);
    assert!(matches!(next(&mut supervisor, MAX_PAUSE)[..], [(_, Notice::Ready { .. })]));
}

#[test]
fn a_manually_started_node_is_adopted() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);
    assert!(signal(pid(&supervisor, 0), End::Kill));
    assert!(matches!(next(&mut supervisor, Duration::ZERO)[..], [(_, Notice::Crashed { .. })]));
    let mut manual = std::process::Command::new(&fixture.program)
        .args(["run", "--data-dir"])
        .arg(fixture.layout.node_dir("node-1"))
        .stdout(std::process::Stdio::null())
        .spawn()
        .expect("started");
    // Its command line appears a moment after the start.
    while our_processes(&fixture.layout).is_empty() {
        std::thread::yield_now();
    }
    let adopted = (0, Notice::Adopted { pid: manual.id() });
    assert_eq!(next(&mut supervisor, MAX_PAUSE), [adopted]);
    assert!(matches!(next(&mut supervisor, Duration::ZERO)[..], [(_, Notice::Ready { before: Some(_), .. })]));
    assert_eq!(pid(&supervisor, 0), manual.id());
    supervisor.stop(|| false);
    assert!(manual.wait().expect("ended").success());
}

#[test]
fn a_node_that_ignores_the_stop_is_killed() {
    let stubborn = GOOD.replace("exec rm", ":");
    let fixture = fixture(&stubborn);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);
    let mut asked = 0;
    supervisor.stop(|| {
        asked += 1;
        asked > 1
    });
    assert!(our_processes(&fixture.layout).is_empty());
    assert!(!fixture.layout.node_file("node-1").exists());
}

#[test]
fn a_missing_program_stops_the_whole_start() {
    let fixture = fixture(GOOD);
    let mut plans = fixture.plans(2);
    plans[1].program = std::path::PathBuf::from("/nonexistent/node").into();
    let error = Supervisor::start(&fixture.layout, plans, None).expect_err("missing");
    assert!(error.to_string().starts_with("cannot start /nonexistent/node: "), "{error}");
    assert!(our_processes(&fixture.layout).is_empty(), "the first node was left running");
}

#[test]
fn logs_rotate_while_nodes_run() {
    let fixture = fixture(GOOD);
    let mut supervisor = fixture.start(1);
    all_ready(&mut supervisor, 1);

    let paths = [fixture.layout.node_log("node-1"), fixture.layout.up_log()];
    for path in &paths {
        fs::File::create(path).and_then(|log| log.set_len(9 << 20)).expect("filled");
    }
    supervisor.tick(Instant::now() + logs::CHECK_EVERY);

    for path in paths {
        let sizes = [logs::old_path(&path), path].map(|file| file.metadata().expect("it exists").len());
        assert_eq!(sizes, [9 << 20, 0]);
    }
}

/// A private field can take these traits away, and programs that use `catch_unwind` would no longer compile.
#[test]
fn a_supervisor_is_unwind_safe() {
    fn require<T: UnwindSafe + RefUnwindSafe>() {}
    require::<Supervisor>();
}
