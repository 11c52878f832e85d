//! What happens to a network on a laptop: processes are suspended, and the clock is put back.

use std::fs::{self, File};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use tally_net::network::Settings;
use tally_system::network::{Background, Net, PATIENCE, outcome, programs, testnet, until};
use tally_testing::unix::in_new_session;

fn send(pid: u32, signal: Signal) {
    kill_process(Pid::from_raw(pid.cast_signed()).expect("a process id"), signal).expect("sent");
}

/// A suspended process. It continues when this is dropped, also if the test fails.
pub struct Suspended(u32);

impl Suspended {
    pub fn new(pid: u32) -> Suspended {
        send(pid, Signal::STOP);
        Suspended(pid)
    }

    fn first_node_of(net: &Net) -> Suspended {
        Suspended::new(serde_json::from_value(net.report["nodes"][0]["pid"].clone()).expect("it runs"))
    }
}

impl Drop for Suspended {
    fn drop(&mut self) {
        send(self.0, Signal::CONT);
    }
}

/// A command in the background, and what it has printed.
struct Watched {
    process: Background,
    log: tempfile::NamedTempFile,
}

impl Watched {
    fn start(net: &Net, words: &[&str]) -> Watched {
        Watched::start_after("", net, words)
    }

    /// It has no terminal, and ignores no signal unless the shell's `script` says so.
    fn start_after(script: &str, net: &Net, words: &[&str]) -> Watched {
        let mut command = in_new_session("sh");
        command.arg("-c").arg(format!(r#"{script} exec "$0" "$@""#)).arg(programs().join("testnet")).args(words);

        let log = tempfile::NamedTempFile::new().expect("a file");
        let output = || File::options().append(true).open(log.path()).expect("opened");
        let child =
            command.stdin(Stdio::null()).arg("--dir").arg(net.layout.dir()).stdout(output()).stderr(output()).spawn();
        Watched { process: Background(child.expect("it starts")), log }
    }

    fn says(&self, text: &str) {
        until(text, || fs::read_to_string(self.log.path()).expect("readable").contains(text).then_some(()));
    }

    fn end_by(&mut self, signal: Signal) {
        send(self.process.0.id(), signal);
        assert_eq!(self.process.0.wait().expect("it ends").signal(), Some(signal.as_raw()));
    }
}

#[test]
fn a_suspended_up_gets_no_abandoned_payment() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    let suspended = Suspended::new(net.pid());

    let mut abandoned = Watched::start(&net, &["pay", "7"]);
    let mut patient = Watched::start(&net, &["pay", "3"]);
    let (code, _, notes) = outcome(testnet(["status", "--dir"]).arg(dir.path()));
    assert!(code == 0 && notes.contains("up` does not answer"), "{notes}");

    patient.says("has sent nothing yet");
    abandoned.says("has sent nothing yet");
    abandoned.end_by(Signal::TERM);
    drop(suspended);

    assert!(patient.process.0.wait().expect("it ends").success());
    net.control(&["mine"]);
    assert_eq!(net.wallet("bob", &["balance"])["confirmed"], 1003 * 100_000_000_u64);
}

/// Starts a network and a request, and returns when the request waits for its answer.
fn pending_request(dir: &Path, script: &str) -> (Net, Watched) {
    let net = Net::up(dir, &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    let mining = Watched::start_after(script, &net, &["mine", "--blocks", "100000"]);
    until("it has sent its request", || net.client(0).blockchain_info().ok().filter(|info| info.blocks.get() > 0));
    (net, mining)
}

#[test]
fn an_interrupted_request_ends_by_its_signal() {
    for signal in [Signal::INT, Signal::TERM, Signal::HUP] {
        let dir = tempfile::tempdir().expect("a directory");
        let (_net, mut mining) = pending_request(dir.path(), "");

        mining.end_by(signal);
        mining.says("may still be carried out");
    }
}

#[test]
fn an_ignored_signal_leaves_a_request_alone() {
    let dir = tempfile::tempdir().expect("a directory");
    let (_net, mut mining) = pending_request(dir.path(), "trap '' INT;");

    send(mining.process.0.id(), Signal::INT);
    mining.end_by(Signal::TERM);
}

#[test]
fn a_moved_date_survives_the_stop_of_nodes() {
    const DAY: u32 = 86_400;
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("saved.tar.gz");
    let net = Net::up(&dir.path().join("net"), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);

    for (days, control) in [(10, ["save", file.to_str().expect("text")]), (20, ["restart", "node-1"])] {
        net.client(0).set_clock_ahead(days * DAY).expect("allowed");
        net.control(&control);
        assert_eq!(net.client(0).clocks().expect("clocks").ahead_seconds, days * DAY, "{control:?}");
    }

    net.client(0).set_clock_ahead(30 * DAY).expect("allowed");
    let layout = net.layout.clone();
    net.end();
    assert_eq!(Settings::of_existing(&layout).expect("settings").clock_ahead_seconds, 30 * DAY);
}

#[test]
fn a_late_request_leaves_no_miner_paused() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "8", "--made-for", "50k"]);

    let node = Suspended::first_node_of(&net);
    net.control(&["speed", "0.5"]);

    // This stands for a request to pause that the node carries out last. `up` must not look before it.
    let up = Suspended::new(net.pid());
    drop(node);
    net.client(0).uptime().expect("it answers");
    net.client(0).set_mining_limit(Some(0.0)).expect("it answers");
    drop(up);

    until("the wanted limit", || net.client(0).mining_info().ok()?.miner.filter(|miner| miner.limit == Some(4.0)));
}

#[test]
fn the_named_command_helps_after_a_fast_clock() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "2k", "--spacing", "1"]);

    // The node forgets this date when it is killed. The first block fixes the schedule of a testnet's clock.
    net.client(0).set_clock_ahead(5 * 3_600).expect("allowed");
    let miner = Settings::of_existing(&net.layout).expect("settings").miner;
    for _ in 0..12 {
        net.client(0).generate_one(PATIENCE, &miner).expect("a block");
    }
    net.control(&["kill", "node-1"]);
    net.control(&["start", "node-1"]);
    net.control(&["limit", "node-1", "2k"]);

    let status = || outcome(testnet(["status", "--dir"]).arg(dir.path())).1;
    let text = until("the cause comes first", || Some(status()).filter(|text| text.starts_with("No block comes")));
    assert!(text.contains("testnet mine --dir") && !text.contains("a block every"), "{text}");

    net.control(&["mine"]);
    until("the miner goes on", || net.client(0).blockchain_info().ok().filter(|info| info.blocks.get() > 13));
    until("the status says so", || status().contains("a block every").then_some(()));
}
