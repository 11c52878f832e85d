//! Signals, and the end of a terminal.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use rustix::fs::{Mode, OFlags, open};
use rustix::pty::ptsname;
use tally_local::launch::NodeProcess;
use tally_node_core::testing::params;
use tally_process::shell;
use tally_process::system::open_output;
use tally_testing::node::{DEADLINE, Place, in_shell, start};
use tally_testing::programs::path_of;
use tally_testing::unix::{Signal, send_signal};

use super::kept::{payment, send, wait_until_loaded, waiting};

/// Starts a node by a shell script.
fn start_by(place: &Place, script: &str) -> NodeProcess {
    let mut node =
        start(place, "node", tally_local::launch::run(in_shell(script), &place.network, &place.data_dir("node")));
    node.wait_until_ready(DEADLINE).unwrap();
    node
}

/// Starts a node in a session of its own, with this file as its standard input.
fn start_in_session(place: &Place, input: &str) -> NodeProcess {
    let launcher = shell::word(path_of("test-launcher"));
    start_by(place, &format!("exec {launcher} session \"$0\" \"$@\" <{input}"))
}

fn make_pipe(place: &Place) -> PathBuf {
    let path = place.directory.path().join("pipe");
    tally_testing::unix::make_pipe(&path);
    path
}

/// A hang-up must not stop it: a second signal would end it with code 1.
fn assert_survives_a_hangup(place: &Place, mut node: NodeProcess) {
    send_signal(node.pid(), Signal::HUP).unwrap();
    let answer = place.offline("rpc", "node", &["getblockcount"]);
    assert_eq!(String::from_utf8(answer.stdout).unwrap(), "0\n");

    send_signal(node.pid(), Signal::TERM).unwrap();
    assert_eq!(node.wait(DEADLINE).expect("the node ends").code(), Some(0));
}

#[test]
fn signals_stop_it_cleanly() {
    let place = Place::new(&params());
    let mut sent = BTreeSet::new();
    for (coin, signal) in [Signal::INT, Signal::TERM].into_iter().enumerate() {
        let mut node = place.start("node", &[]);
        wait_until_loaded(&node);
        assert_eq!(waiting(&node), sent, "the signal before {signal:?} lost the mempool");
        node.generate(1);
        sent = BTreeSet::from([send(&node, &payment(coin, 5_000))]);

        send_signal(node.pid(), signal).unwrap();
        assert_eq!(node.wait(), Some(0), "{}", node.log());
        assert!(!node.data_dir.join("node.json").exists() && !node.data_dir.join(".cookie").exists());
    }
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert_eq!((waiting(&node), node.height().get()), (sent, 2));
}

#[test]
fn a_node_survives_a_lost_log() {
    let place = Place::new(&params());
    let pipe = shell::word(make_pipe(&place));
    // As `nohup` starts it, with a log whose only reader has left.
    let node = start_by(&place, &format!("trap '' HUP; exec \"$0\" \"$@\" 3<>{pipe} 2>{pipe} 3<&-"));
    assert_survives_a_hangup(&place, node);
}

#[test]
fn a_node_survives_an_unread_log() {
    let place = Place::new(&params());
    let pipe = make_pipe(&place);
    let mut full = File::from(open(&pipe, OFlags::RDWR | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty()).unwrap());
    while full.write(&[0; 64]).is_ok() {}

    let node = start_by(&place, &format!("trap '' HUP; exec \"$0\" \"$@\" 2>{}", shell::word(&pipe)));
    assert_survives_a_hangup(&place, node);
}

/// Programs that rotate logs send a hang-up to every service.
#[test]
fn a_service_survives_a_hangup() {
    let place = Place::new(&params());
    let node = start_in_session(&place, "/dev/null");
    assert_survives_a_hangup(&place, node);
}

#[test]
fn the_end_of_its_terminal_stops_it() {
    let place = Place::new(&params());
    let (terminal, _line) = open_output().unwrap();
    let name = ptsname(&terminal, Vec::new()).unwrap().into_string().unwrap();
    let mut node = start_in_session(&place, &name);
    drop(terminal);
    assert_eq!(node.wait(DEADLINE).expect("the node ends").code(), Some(0), "{}", node.log());
}
