//! Starting a network that runs, and stopping one that is hard to reach.

use std::fs;
use std::path::Path;

use rustix::process::Signal;

use super::shell::{Job, Shell, UP, eventually};

const FOREGROUND: &str = "testnet up --nodes 1 --hashrate 0 --made-for 1k --no-web";
const READY: &str = "Try in another terminal";

#[test]
fn a_second_start_changes_nothing() {
    let shell = Shell::new();
    for job in [shell.start(UP), shell.start(UP)] {
        job.finish().expect(0, "2 nodes are in sync");
    }
    let before = shell.json("testnet status");

    assert_eq!(shell.json(UP), before);
    shell.run("testnet up -d --spacing 3").expect(0, "already runs");
    shell.run("testnet up -d --nodes 3").expect(1, "with another --nodes");
    shell.run("testnet up -d --closed").expect(1, "without --closed");
    for options in ["-d --for 100", "-d --delete", "-d --from lesson.tar.gz", "--nodes 2"] {
        shell.run(&format!("testnet up {options}")).expect(1, "testnet down");
    }
    assert_eq!(shell.json("testnet status"), before);

    shell.must("testnet kill 1");
    shell.must("testnet kill 2");
    shell.run(UP).expect(5, "no node answers");
}

#[test]
fn a_network_below_another_names_it() {
    let shell = Shell::new();
    shell.must(UP);
    let below = shell.project.join("src");
    fs::create_dir(&below).unwrap();

    let first = format!("status --dir {}`", shell.data().display());
    shell.run_in(&below, UP).expect(0, &first);
    shell.run_in(&below, "testnet down").expect(0, "stopped 2 nodes");
    shell.run_in(&below, "testnet status").expect(5, &first);
}

#[test]
fn the_record_only_improves_errors() {
    let shell = Shell::new();
    shell.must(UP);
    let at_home = |line| shell.run_in(&shell.home, line);

    at_home("testnet down --delete --yes").expect(0, &format!("`tally testnet down --dir {}`", shell.data().display()));
    assert!(at_home("testnet reset").advice().starts_with("testnet status --dir"));
    at_home("node rpc --network local uptime").expect(5, "testnet-data tally node rpc --network local uptime`");
    assert!(at_home("miner run --network local --address bob").text.contains("testnet-data tally miner run"));
    assert!(!at_home("wallet passphrase").text.contains("alice"));
    shell.must("testnet status");

    shell.signal("--in-background", Signal::KILL);
    at_home("testnet down").expect(0, "nodes of a killed testnet still run");

    shell.signal("", Signal::KILL);
    shell.expect_no_process();
    assert!(!at_home("show").text.contains("testnet-data"));

    // Not even root can write below a file.
    fs::remove_dir_all(&shell.home).unwrap();
    fs::write(&shell.home, "").unwrap();
    shell.must(UP);
    shell.must("testnet down");
}

#[test]
fn the_network_keeps_no_descriptor_of_its_caller() {
    let shell = Shell::new();
    let mut command = shell.command(Path::new("sh"), &shell.project);
    command.args(["-c", &format!("flock ../lock \"$0\" {UP} 7>&1 | cat && flock -n ../lock true")]);
    Job::start(command.arg(&shell.program)).finish().expect(0, "in sync");
}

#[test]
fn a_detached_start_reads_a_named_descriptor() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet mine --blocks 3");
    shell.must("testnet save saved.tar.gz");
    shell.must("testnet down --delete --yes");

    for from in ["/dev/fd/3 3<saved.tar.gz", "/dev/stdin <saved.tar.gz"] {
        let mut command = shell.command(Path::new("sh"), &shell.project);
        command.args(["-c", &format!("\"$0\" testnet up --detach --from {from}")]);
        Job::start(command.arg(&shell.program)).finish().expect(0, "in sync");

        assert_eq!(shell.must("testnet rpc getblockcount").stdout, "3\n");
        shell.must("testnet down --delete --yes");
    }
}

#[test]
fn the_record_is_not_a_strangers_file() {
    for dir in ["../home", "../home/.tallystick"] {
        let shell = Shell::new();
        // The second start finds the folder that the first one has left.
        for _ in 0..2 {
            shell.must(&format!("{UP} --dir {dir}"));
            shell.must(&format!("testnet down --delete --yes --dir {dir}"));
        }

        fs::write(shell.home.join(".tallystick/notes"), "mine").unwrap();
        shell.run(&format!("{UP} --dir {dir}")).expect(1, "is not a network");
    }
}

#[test]
fn up_says_what_becomes_of_its_chain() {
    let shell = Shell::new();
    for (line, last_words) in [
        ("testnet down", "continues the chain"),
        ("testnet reset", "the chain was deleted"),
        ("testnet down --delete", "the network is deleted"),
    ] {
        let mut up = shell.start(FOREGROUND);
        up.wait_for_text(READY);

        // As on Windows, the lock names no process. And the user has pressed Ctrl-Z.
        fs::write(shell.data().join("up.lock"), "").unwrap();
        shell.signal("--no-web", Signal::STOP);

        shell.must(line);
        up.finish().expect(0, last_words);
    }
}

#[test]
fn a_late_stop_spares_the_next_network() {
    let shell = Shell::new();
    let mut old = shell.start(&format!("{FOREGROUND} --delete"));
    old.wait_for_text(READY);
    shell.run("testnet reset").expect(1, "runs with --delete");

    shell.signal("--no-web", Signal::STOP);
    fs::rename(shell.data(), shell.root.join("moved")).unwrap();
    eventually("the node stops by itself", || shell.processes("--data-dir").is_empty());
    shell.must(UP);

    shell.signal("--no-web", Signal::CONT);
    old.finish().expect(1, "was deleted or moved");
    shell.must("testnet pay 1");
    shell.run("testnet status").expect(0, "2 nodes are in sync");
}
