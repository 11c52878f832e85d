//! Which processes are the network's nodes, and what commands say when a node or `up` fails.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::shell::{Finished, Job, Shell, UP, eventually};

/// Runs a line of `sh`, in which `$0` is `tally`.
fn start_script(shell: &Shell, line: &str) -> Job {
    Job::start(shell.command(Path::new("sh"), &shell.project).args(["-c", line]).arg(&shell.program))
}

/// The error in the last line of a command with `--json`.
#[track_caller]
fn error_of(finished: &Finished) -> Value {
    let last = finished.text.lines().last().unwrap_or_default();
    serde_json::from_str::<Value>(last).expect(&finished.text)["error"].take()
}

#[test]
fn a_program_that_names_a_node_is_left_alone() {
    let shell = Shell::new();
    shell.must(UP);
    let node = shell.data().join("node-2");
    let mut monitor = shell.command(Path::new("sh"), &shell.project);
    let mut monitor = Job::start(monitor.args(["-c", "sleep 600; :", "monitor", "--data-dir"]).arg(&node));

    shell.signal("--mine-name\0node-2", Signal::KILL);
    eventually("the node is back", || shell.run("testnet rpc uptime --node 2").code == Some(0));
    shell.must("testnet kill node-2");

    assert_eq!(shell.json("testnet down")["stopped"], 1);
    assert!(monitor.child.try_wait().unwrap().is_none());
}

#[test]
fn a_node_of_the_user_is_named_but_not_ended() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet kill node-2");
    let place = "--network testnet-data/network.toml --data-dir testnet-data/node-2";
    let own = shell.start(&format!("node run {place} --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0 --max-outbound 0"));
    eventually("it answers", || shell.run("testnet rpc uptime --node 2").code == Some(0));

    const IN_USE: &str = "node-2 is in use by a process that the testnet has not started";
    shell.run("testnet status").expect(0, IN_USE);
    for line in ["testnet start node-2", "testnet save x.tar.gz", "testnet down --delete --yes", UP] {
        shell.run(line).expect(1, IN_USE);
    }

    shell.must(shell.run("testnet down").expect(1, IN_USE).advice());
    own.finish().expect(0, "");
    shell.must(UP);
}

#[test]
fn commands_say_why_a_node_keeps_failing() {
    let shell = Shell::new();
    shell.must(UP);
    let addresses = || shell.json("testnet status")["nodes"][1]["rpc"].take();
    let before = addresses();

    let key = shell.data().join("node-2/node.key");
    let good_key = fs::read(&key).unwrap();
    fs::write(&key, "not a key").unwrap();

    for line in ["restart node-2", "save start.tar.gz", "restore start.tar.gz"] {
        shell.run(&format!("testnet {line}")).expect(1, "node.key");
        shell.must("testnet mine node-1");
    }
    let status = shell.run("testnet status").expect(0, "Node 2 keeps failing: ").expect(0, "node.key");
    assert!(!status.text.contains("testnet start"), "{}", status.text);

    fs::write(&key, good_key).unwrap();
    shell.must("testnet restart node-2");
    // While a node is down, another test may get one of its ports.
    let has_lost_a_port = || fs::read_to_string(shell.data().join("up.log")).unwrap().contains("has taken a port");
    eventually("it has its old port", || addresses() == before || has_lost_a_port());
}

#[test]
fn commands_wait_for_a_restore() {
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 1 --hashrate 0 --made-for 1k");
    shell.must("testnet save start.tar.gz");

    // While the file `hold` exists, the node does not start, and so the restore does not end.
    let hold = shell.project.join("hold");
    let program = shell.project.join("slow-node");
    let wait = format!("while [ -e {hold:?} ]; do sleep 0.05; done");
    fs::write(&program, format!("#!/bin/sh\n{wait}\nexec {:?} node \"$@\"\n", shell.program)).unwrap();
    fs::set_permissions(&program, PermissionsExt::from_mode(0o700)).unwrap();
    shell.must("testnet restart node-1 --program slow-node");

    fs::write(&hold, "").unwrap();
    let restore = shell.start("testnet restore start.tar.gz");
    eventually("the restore has stopped the node", || !shell.processes("running-programs/node-1.").is_empty());

    let mut waiting = ["testnet mine", "testnet rpc uptime", "testnet person carol"].map(|line| shell.start(line));
    waiting.iter_mut().for_each(|job| job.wait_for_text("is being saved, restored or stopped"));
    fs::remove_file(hold).unwrap();

    restore.finish().expect(0, "is back at");
    for job in waiting {
        job.finish().expect(0, "");
    }
    assert_eq!(shell.json("testnet rpc getblockcount"), 1);
}

#[test]
fn a_payment_without_an_answer_may_be_sent() {
    for victim in ["--in-background", "testnet\0pay", "\0send\0"] {
        let shell = Shell::new();
        shell.must("testnet up --detach --nodes 1 --hashrate 0");

        // A node that hangs keeps the payment under way.
        shell.signal("--mine-name", Signal::STOP);
        let pay = shell.start("testnet pay 7 --json");
        eventually("the wallet pays", || !shell.processes("\0send\0").is_empty());

        shell.signal(victim, if victim == "--in-background" { Signal::KILL } else { Signal::TERM });
        shell.signal("--mine-name", Signal::CONT);
        assert_eq!(error_of(&pay.finish())["kind"], "maybe_sent", "{victim:?}");
    }
}

#[test]
fn a_failed_mine_says_how_far_it_came() {
    let shell = Shell::new();
    shell.must(UP);

    let settings = shell.data().join("settings.json");
    let good_settings = fs::read(&settings).unwrap();
    fs::write(&settings, "{").unwrap();
    let failed = shell.run("testnet mine node-1 3 --json").expect(1, "node-1 has mined 3 of 3 blocks, but ");
    assert_eq!(error_of(&failed)["blocks"], 3);
    fs::write(&settings, good_settings).unwrap();

    let mine = shell.start("testnet mine --blocks 100000 --json");
    eventually("it mines", || shell.json("testnet rpc getblockcount") != 3);
    kill_process(Pid::from_child(&mine.child), Signal::TERM).unwrap();
    assert_eq!(error_of(&mine.finish())["kind"], "interrupted");
}

#[test]
fn no_public_log_gets_the_token() {
    let shell = Shell::new();
    let up = "\"$0\" testnet up --nodes 1 --hashrate 0";

    for (line, is_closed) in [
        (format!("{up} --for 0 >log"), true),
        (format!("{{ echo built; {up} --detach; }} >log"), true),
        (format!("echo earlier >log; {up} --detach >>log"), false),
    ] {
        start_script(&shell, &format!("umask 022; rm -f log; {line}")).finish().expect(0, "");

        let log = shell.project.join("log");
        assert_eq!(
            log.metadata().unwrap().permissions().mode() & 0o777,
            if is_closed { 0o600 } else { 0o644 },
            "{line}"
        );
        assert_eq!(fs::read_to_string(log).unwrap().contains("#token="), is_closed, "{line}");
    }
}

#[test]
fn up_raises_a_low_limit_of_open_files() {
    let shell = Shell::new();
    start_script(&shell, &format!("ulimit -Sn 24; \"$0\" {UP}")).finish().expect(0, "in sync");

    shell.must("testnet slow node-1 node-2 0.1");
    shell.must("testnet pay 1");
}
