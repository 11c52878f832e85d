//! `testnet restore`: what goes back, what stays, and what is refused.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::process::Command;

use serde_json::{Value, json};
use tally_net::files::node_files::handling_of;
use tally_process::files::is_held;
use tally_process::system::{End, signal};

use super::shell::{Shell, UP, eventually};

const RESTORE: &str = "testnet restore start.tar.gz";

/// A split network with an unconfirmed payment, which is saved as `start.tar.gz`.
fn saved_split(shell: &Shell) -> Value {
    for line in ["testnet mine --blocks 3", "testnet partition node-1", "testnet mine node-2", "testnet pay 1"] {
        shell.must(line);
    }
    shell.must("testnet save start.tar.gz");
    state(shell)
}

/// All that must go back.
fn state(shell: &Shell) -> Value {
    let status = shell.json("testnet status");
    json!({
        "tips": [status["nodes"][0]["tip"], status["nodes"][1]["tip"]],
        "cut_links": status["state"]["cut_links"],
        "miners": status["state"]["mining"],
        "people": status["wallets"],
        "mempool": shell.json("testnet rpc getrawmempool"),
        "balance": shell.json("wallet -w alice balance"),
    })
}

fn change_everything(shell: &Shell) {
    shell.must("testnet heal");
    shell.must("wallet -w alice send bob 5 --purpose rent --yes");
    shell.must("testnet mine --blocks 5");
    shell.must("testnet rpc setclockahead 864000");
    shell.must("testnet speed 0");
}

fn room_state(shell: &Shell) -> Value {
    let url = format!("{}/api/state", shell.json("testnet status")["web"].as_str().unwrap());
    ureq::get(url).call().unwrap().body_mut().read_json().unwrap()
}

#[test]
fn a_running_network_goes_back_repeatedly() {
    let shell = Shell::new();
    shell.must(&format!("{UP} --delete"));
    let saved = saved_split(&shell);
    let settings = shell.data().join("node-1/node.toml");
    fs::write(&settings, "trickle = 10\n").unwrap();
    let lasting = || ["control.json", "node-1/node.key"].map(|name| fs::read(shell.data().join(name)).unwrap());
    let before = lasting();

    for _ in 0..2 {
        // The purpose is free again each time.
        change_everything(&shell);
        assert_eq!(shell.json("testnet rpc getmempoolinfo")["size"], 0);
        shell.must(RESTORE);

        assert_eq!(state(&shell), saved);
        assert!(shell.json("testnet rpc getclocks")["ahead_seconds"].as_u64() < Some(100));
        eventually("the page has the saved blocks", || room_state(&shell)["blocks"].as_array().unwrap().len() == 5);
    }
    assert_eq!(lasting(), before);
    assert!(settings.exists());
}

#[test]
fn a_kill_never_blocks_a_restore() {
    let shell = Shell::new();
    shell.must("testnet up -d --nodes 3 --hashrate 0 --made-for 1k");
    shell.must("testnet save start.tar.gz");

    for _ in 0..3 {
        let old_chain = fs::read(shell.data().join("chain.json")).unwrap();
        let restore = shell.start(RESTORE);
        eventually("the files are replaced", || fs::read(shell.data().join("chain.json")).unwrap() != old_chain);

        shell.must("testnet kill node-3");
        restore.finish().expect(0, "the network is back");
        shell.must("testnet mine node-1");
    }
}

#[test]
fn a_stopped_network_goes_back_with_its_links() {
    let shell = Shell::new();
    shell.must(UP);
    let saved = saved_split(&shell);
    change_everything(&shell);
    shell.must("testnet down");

    shell.must(RESTORE);
    shell.must("testnet up -d");
    assert_eq!(state(&shell), saved);
}

#[test]
fn the_next_up_completes_a_killed_restore() {
    let shell = Shell::new();
    shell.must(UP);
    let saved = saved_split(&shell);
    change_everything(&shell);

    let up = shell.processes("--in-background")[0];
    let mut restore = shell.start(RESTORE);
    let decided = shell.data().join("saved-network.restoring");
    while !decided.exists() && restore.child.try_wait().unwrap().is_none() {
        std::thread::yield_now();
    }
    // Searching for the process takes longer than the restore.
    signal(up, End::Kill);
    restore.finish();
    eventually("`up` has released its lock", || !is_held(&shell.data().join("up.lock")));

    // Like any restart of `up`, one after a finished restore heals the links.
    let is_interrupted = decided.exists();
    shell.must("testnet up -d");
    let state = state(&shell);
    assert_eq!(state["tips"][1], saved["tips"][1]);
    assert!(!is_interrupted || state == saved, "{state}");
}

#[test]
fn later_people_are_deleted_only_with_consent() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet save start.tar.gz");
    shell.must("testnet person carol");
    shell.must("testnet mine");

    shell.run(RESTORE).expect(1, "carol").expect(1, "--yes");
    assert_eq!(shell.json("testnet rpc getblockcount"), 1);

    assert_eq!(shell.json(&format!("{RESTORE} --yes"))["deleted"], json!(["carol"]));
    let names = fs::read_dir(shell.data()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(names.filter(|name| name.starts_with("carol") || name.starts_with("saved-")).count(), 0);
    shell.run("testnet pay 1 --to carol").expect(2, "carol");
}

#[test]
fn no_wallet_with_other_keys_is_replaced() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet save start.tar.gz");
    shell.must("testnet person carol");
    shell.must("testnet save carol.tar.gz");
    shell.must(&format!("{RESTORE} --yes"));

    // The network makes another wallet of the same name.
    shell.must("testnet person carol");
    shell.run("testnet restore carol.tar.gz --yes").expect(1, "carol has other keys");
    shell.must(&format!("{RESTORE} --yes"));

    // The user brings one.
    shell.must("wallet -w own.wallet --network testnet-data/network.toml create --no-passphrase");
    let brought = shell.data().join("carol.wallet");
    fs::copy(shell.project.join("own.wallet"), &brought).unwrap();
    let file = || brought.metadata().unwrap().ino();
    let before = file();

    shell.run("testnet restore carol.tar.gz --yes").expect(0, "carol.wallet is your own file");
    shell.must("testnet down --delete --yes");
    assert_eq!(file(), before);
}

#[test]
fn a_refused_restore_changes_nothing() {
    let shell = Shell::new();
    shell.must("testnet up --nodes 1 --hashrate 0 --for 0 --dir other");
    shell.must("testnet save other.tar.gz --dir other");
    shell.must(UP);
    shell.must("testnet save start.tar.gz");
    shell.must("testnet mine");
    let before = (state(&shell), shell.processes("--data-dir"));

    shell.run("testnet restore other.tar.gz").expect(1, "another genesis block");

    let whole = fs::read(shell.project.join("start.tar.gz")).unwrap();
    fs::write(shell.project.join("short.tar.gz"), &whole[..whole.len() - 4]).unwrap();
    shell.run("testnet restore short.tar.gz").expect(1, "its end is missing");

    let repack = "mkdir part && tar -xzf start.tar.gz -C part --exclude 'blocks-*' && tar -czf part.tar.gz -C part .";
    assert!(Command::new("sh").args(["-c", repack]).current_dir(&shell.project).status().unwrap().success());
    shell
        .run("testnet restore part.tar.gz")
        .expect(1, "node-1 cannot start from it: blocks/blocks-00000.dat is missing");
    assert_eq!((state(&shell), shell.processes("--data-dir")), before);

    let peer = shell.json("testnet status")["nodes"][0]["listen"].as_str().unwrap().to_owned();
    let places = "--data-dir guest --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0";
    let _guest = shell.start(&format!("node run --network testnet-data/network.toml {places} --connect {peer}"));
    eventually("the guest is connected", || shell.json("testnet rpc getconnectioncount") == 2);
    shell.run(RESTORE).expect(1, "a foreign node");
    assert_eq!(state(&shell), before.0);
}

#[test]
fn an_unfinished_restore_does_not_prevent_deleting() {
    let shell = Shell::new();
    shell.must(&UP.replace("--detach", "--for 0"));
    // No directory can take the place of a file.
    fs::create_dir_all(shell.data().join("saved-network.restoring/files/alice.wallet")).unwrap();
    shell.run("testnet up --for 0").expect(1, "alice.wallet");

    shell.must("testnet down --delete --yes");
    assert!(!shell.data().exists());
}

#[test]
fn a_killed_first_start_is_made_again() {
    let shell = Shell::new();
    shell.must("testnet up --nodes 1 --hashrate 0 --for 0");

    // What is there just before the settings get their name.
    fs::rename(shell.data().join("settings.json"), shell.data().join("settings.json.new")).unwrap();
    for entry in fs::read_dir(shell.data()).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if !name.ends_with(".wallet") && !["network.toml", "settings.json.new"].contains(&&*name) {
            tally_net::files::remove_all(&entry.path()).unwrap();
        }
    }

    shell.must(UP);
    assert_eq!(shell.json("wallet -w alice balance")["spendable"], 100_000_000_000_u64);
}

#[test]
fn payments_keep_their_dates() {
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 1 --seed 7");
    shell.must("testnet pay 2");
    shell.must("testnet mine");
    shell.must("testnet save start.tar.gz");
    let date = |dir: &str| shell.json(&format!("wallet -w {dir}/alice.wallet history"))[0]["time"].as_u64().unwrap();

    shell.must("testnet up --detach --from start.tar.gz --dir copy");
    assert!(date("copy").abs_diff(date("testnet-data")) <= 60);
}

/// Otherwise a restore would leave something of the old chain, or `save` would miss it.
#[test]
fn the_table_knows_every_file_of_a_node() {
    let shell = Shell::new();
    shell.must(&format!("{UP} --closed"));
    saved_split(&shell);
    shell.must(&format!("testnet restart node-2 --program {}", shell.program.display()));
    shell.must("testnet rpc setban 192.0.2.1 add");

    for command in ["testnet mine", "testnet down"] {
        shell.must(command);
        for node in ["node-1", "node-2"] {
            for entry in fs::read_dir(shell.data().join(node)).unwrap().map(Result::unwrap) {
                let name = entry.file_name().into_string().unwrap();
                let is_being_written = name.ends_with(".new") || name.ends_with(".tmp");
                assert!(is_being_written || handling_of(&name, entry.path().is_dir()).is_some(), "{name}");
            }
        }
    }

    let manual = include_str!("../../../../docs/src/node-settings.md");
    let table = manual.split("| file | content |").nth(1).unwrap().split("\n\n").next().unwrap();
    let names =
        table.lines().filter_map(|row| row.split('|').nth(1)).flat_map(|cell| cell.split('`').skip(1).step_by(2));
    for name in names {
        assert!(handling_of(name.trim_end_matches('/'), name.ends_with('/')).is_some(), "{name}");
    }
}

#[test]
fn a_class_refuses_a_restore() {
    let shell = Shell::new();
    shell.must(&format!("{UP} --class --web 127.0.0.1:0"));
    shell.must("testnet save start.tar.gz");
    shell.run(RESTORE).expect(1, "a class is open");
}

#[test]
fn an_own_program_stays_without_the_old_chain() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet save start.tar.gz");
    shell.must("testnet mine --blocks 3");
    shell.must(&format!("testnet restart node-2 --program {}", shell.program.display()));

    shell.must(RESTORE);
    shell.run("testnet status").expect(0, "at block 0").expect(0, "runs your program");

    shell.must("testnet mine node-2");
    shell.must("testnet restart node-2");
    shell.run("testnet status").expect(0, "in sync at block 1");
}
