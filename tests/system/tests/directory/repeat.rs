//! A command sees what the one before it did, and a seed gives the same hashes in every run.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};

use super::shell::{Job, Shell, UP, eventually};

/// Handouts quote such values. If they must change, say so in the changelog.
const STORY: [&str; 12] = [
    "dtally1qlxmy8dpkncvctfuewu3dc3j4wfvxa857dzymaz9pk6hky3drga5svw8yrt",
    "450d3eb81a0dc4c284cd5b2f4e8ade291369a6746e35d988c8e60c96b2500ce6",
    "00011241e0402d4db9953c0ff4a7603a9b9c18291ccd1186df79c3eeece655d2",
    "dtally1q2j9vzrtwcp3qhjaneu7nx2p4q9erfwh9jtgsdr2mld7hmqu3cuaqkptsdp",
    "26b45431d4ea94758cd886337ac43540006cfc70d60ea27c906ca78eddc27bd1",
    "d930b84982cf6d0e807f61dfec4ddbd8d5cabc54804427959108d6ae002831dd",
    "00010f54daa6fe3ef54277b0503ddbf2bec0c11b239e75f19ab6a1dd729733f2",
    "000081bad09b8498727c6c6d4880f1e2b517b5d928b57b69d33cbea517b5eca6",
    "00000e150ed6a0bb595504bca93c6dd6af3d11dbe85fe77cae850980a4d5d1e4",
    "0000ac3d74ef3141c70adecdb1ec3e5ef46326526d811f1e043839da48cc0222",
    "6e11b87441dae57d7892ce974e19ef1655e0934abdb195a563bfcc0a60be9ec0",
    "00009140f050b67b779fd949b94ed4f24f3ae4a1d26b73ed428b786eee5a0530",
];

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Payments on both sides of a split, a reorg, and the activation of the newest rules. `None` if the machine was so
/// busy that a command stopped waiting, and said so.
fn play_story(shell: &Shell) -> Option<Vec<String>> {
    let steps = [
        ("wallet -w bob address", "address"),
        ("wallet -w alice send bob 12.5 --yes", "txid"),
        ("testnet mine", "hash"),
        ("testnet person carol --with 50", "address"),
        ("wallet -w bob send alice 1 --yes", "txid"),
        ("testnet partition node-1 node-2", ""),
        ("wallet -w alice send carol 7 --yes", "txid"),
        ("testnet mine node-1", "hash"),
        ("testnet mine node-3 --blocks 2", "hash"),
        ("testnet heal", ""),
        ("testnet mine node-4", "hash"),
        ("testnet mine --blocks 70", "hash"),
        ("wallet -w carol send bob 2 --yes", "txid"),
        ("testnet mine", "hash"),
    ];

    let mut values = Vec::new();
    for (line, field) in steps {
        let done = shell.must(&format!("{line} --json"));
        if done.text.contains("other hashes") {
            return None;
        }
        let answer: Value = serde_json::from_str(&done.stdout).unwrap();
        values.extend(answer.get(field).map(text));
    }
    Some(values)
}

#[test]
fn a_seed_gives_the_same_story_after_reset() {
    let shell = Shell::new();
    let mut stories = 0;
    for _ in 0..6 {
        shell.run("testnet up -d --seed 42").expect(0, "everybody knows the keys");
        if let Some(values) = play_story(&shell) {
            assert_eq!(values, STORY);
            stories += 1;
        }
        if stories == 2 {
            return;
        }

        shell.must(&format!("wallet -w alice label {} rent", STORY[0]));
        shell.run("testnet reset").expect(0, "the labels of alice");
        assert!(!shell.data().join("carol.wallet").exists());
    }
    panic!("the nodes never agree");
}

#[test]
fn a_tie_always_ends_the_same() {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 7 --made-for 1k");
    shell.must("testnet save start.tar.gz");
    let rivals = ["partition node-1", "partition node-3", "mine node-1", "mine node-3"];

    // The second story begins with a node that is down.
    for (before, after) in [("status", &["heal"][..]), ("kill node-2", &["partition node-4", "heal", "start node-2"])] {
        let mut tips = BTreeSet::new();
        for _ in 0..5 {
            let story = [&[before][..], &rivals, after].concat();
            let said = String::from_iter(story.iter().map(|line| shell.must(&format!("testnet {line}")).text));
            if !said.contains("other hashes") {
                tips.insert(text(&shell.json("testnet rpc getbestblockhash --node 2")));
            }
            shell.must("testnet restore start.tar.gz");
        }
        assert_eq!(tips.len(), 1, "{after:?}");
    }
}

#[test]
fn a_kill_loses_the_mempool_also_after_save() {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 7 --nodes 1");
    shell.must("testnet pay 1");
    shell.must("testnet save start.tar.gz");
    assert_eq!(shell.json("testnet rpc getmempoolinfo")["size"], 1);

    shell.must("testnet kill node-1");
    shell.must("testnet start node-1");
    assert_eq!(shell.json("testnet rpc getmempoolinfo")["size"], 0);
}

#[test]
fn a_network_keeps_its_seed() {
    let shell = Shell::new();
    shell.must("testnet up --seed 1 --nodes 1 --for 0");
    shell.run("testnet up --class --for 0").expect(2, "has a seed");
    shell.must("testnet save one.tar.gz");
    shell.run("testnet up --from one.tar.gz --seed 2 --dir copy").expect(2, "has the seed 1");
    shell.run("testnet up --from one.tar.gz --dir copy --for 0").expect(0, "seed 1").expect(0, "paused");

    let refused = shell.run("testnet up --seed 2").expect(2, "has the seed 1");
    shell.must(refused.advice());
    shell.run("testnet up --seed 2 --nodes 1 --for 0").expect(0, "seed 2");
}

#[test]
fn reset_asks_for_added_wallets_or_copies_them() {
    let shell = Shell::new();
    let carol = shell.data().join("carol.wallet");
    let copies = shell.project.join("testnet-data-deleted-wallets");
    let add_carol = || {
        shell.must("testnet up -d --seed 3 --nodes 1");
        shell.must("testnet person carol --with 0");
    };
    // `script` gives the command a terminal.
    let reset_and_answer = |answer: &str| {
        let line = format!("echo {answer} | script --quiet --return --command \"'$0' testnet reset\" /dev/null");
        let mut command = shell.command(Path::new("sh"), &shell.project);
        Job::start(command.args(["-c", &line]).arg(&shell.program)).finish()
    };

    add_carol();
    reset_and_answer("n").expect(1, "nothing was reset");
    shell.must("testnet pay 1 --to carol");
    reset_and_answer("y").expect(0, "Delete these wallets");
    assert!(!carol.exists() && !copies.exists());

    for number in ["1", "2"] {
        add_carol();
        shell.must("testnet down");
        let original = fs::read(&carol).unwrap();

        shell.run("testnet reset").expect(0, &format!("testnet-data-deleted-wallets/{number} has copies"));
        assert_eq!(fs::read(copies.join(number).join("carol.wallet")).unwrap(), original);
    }
}

#[test]
fn reset_deletes_no_other_keys() {
    let shell = Shell::new();
    shell.must("testnet up --seed 3 --nodes 1 --for 0");
    shell.must("wallet -w own.wallet --network testnet-data/network.toml create --no-passphrase");
    let bob = shell.data().join("bob.wallet");
    fs::copy(shell.project.join("own.wallet"), &bob).unwrap();

    shell.run("testnet reset").expect(1, "bob has other keys").expect(1, "down --delete");
    assert_eq!(fs::read(bob).unwrap(), fs::read(shell.project.join("own.wallet")).unwrap());
    assert!(shell.data().join("node-1").exists());
}

#[test]
fn a_known_block_is_not_mined_again() {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 4 --nodes 1");
    let first = text(&shell.json("testnet mine")["hash"]);
    shell.must(&format!("testnet rpc invalidateblock {first}"));

    let second = shell.json("testnet mine");
    assert_eq!(second["height"], 1);
    assert_ne!(second["hash"], first);
}

#[test]
fn a_block_has_the_payments_of_other_nodes() {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 5");

    for _ in 0..8 {
        let txid = shell.json("wallet -w bob send alice 1 --yes")["txid"].clone();
        let mined = shell.must("testnet mine node-2 --json");
        if mined.text.contains("other hashes") {
            continue;
        }

        let hash = text(&serde_json::from_str::<Value>(&mined.stdout).unwrap()["hash"]);
        assert_eq!(shell.json("testnet rpc getbestblockhash --node 4"), hash);
        let block = shell.json(&format!("testnet rpc getblock {hash}"));
        assert!(block["tx"].as_array().unwrap().contains(&txid));
    }
}

#[test]
fn mine_warns_of_a_node_that_hangs() {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 6 --nodes 3");
    shell.signal("node-3", Signal::STOP);
    shell.run("testnet mine").expect(0, "warning: node-").expect(0, "does not answer");

    shell.must("testnet kill node-3");
    shell.must("testnet slow node-1 node-2 5");
    assert!(!shell.must("testnet mine").text.contains("warning"), "it does not wait across a slow link");
}

#[test]
fn twenty_payments_wait_for_their_turn() {
    let shell = Shell::new();
    shell.must("testnet up -d --nodes 1 --hashrate 0");

    for payer in Vec::from_iter((0..20).map(|_| shell.start("testnet pay 1"))) {
        payer.finish().expect(0, "alice paid");
    }
    assert_eq!(shell.json("testnet rpc getmempoolinfo")["size"], 20);
}

#[test]
fn the_state_names_the_real_pace() {
    let shell = Shell::new();
    shell.must("testnet up -d --nodes 1 --hashrate 1 --made-for 100k");

    for line in ["testnet status", "show"] {
        shell.run(line).expect(0, "a block every 300000 s");
    }
    shell.must("testnet limit node-1 100k");
    eventually("`show` names the spacing", || shell.must("show").text.contains("a block every 3 s"));
}

#[test]
fn a_restart_gives_all_nodes_one_date() {
    let shell = Shell::new();
    shell.must(&UP.replace("--nodes 2", "--nodes 3"));
    shell.must("testnet rpc setclockahead 864000 --node 1");
    shell.must("testnet restart node-3");

    for node in 1..=3 {
        let ahead = || shell.json(&format!("testnet rpc getclocks --node {node}"))["ahead_seconds"].clone();
        eventually("the node has the date", || ahead() == json!(864_000));
    }
}
