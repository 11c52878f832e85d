//! A directory from somebody else.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use super::shell::{Shell, UP, eventually};

fn stopped() -> Shell {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet down");
    shell
}

#[test]
fn the_permission_lasts_for_one_run() {
    let shell = stopped();
    let disk = shell.root.join("other-disk");
    fs::rename(shell.data().join("node-1/blocks"), &disk).unwrap();
    symlink(&disk, shell.data().join("node-1/blocks")).unwrap();
    for line in [UP, "testnet logs", "testnet save x", "testnet reset", "testnet down --delete --yes"] {
        shell.run(line).expect(1, "node-1/blocks is a link").expect(1, "add --trust-dir");
    }

    shell.must(&format!("{UP} --trust-dir"));
    for line in ["wallet send bob 1 --yes", "testnet restart 1", "testnet mine", "show 1", "node rpc uptime"] {
        shell.must(line);
    }
    Command::new("cp").arg("-a").arg(shell.data()).arg(&shell.home).status().unwrap();
    shell.run_in(&shell.home, UP).expect(1, "--trust-dir");

    shell.must("testnet down");
    shell.run(UP).expect(1, "--trust-dir");
    shell.must("testnet down --delete --yes --trust-dir");
    assert!(!shell.data().exists() && fs::read_dir(disk).unwrap().next().is_some());
}

#[test]
fn a_network_that_becomes_untrusted_can_be_stopped() {
    let shell = Shell::new();
    fs::create_dir(shell.root.join("real")).unwrap();
    symlink("../real", shell.data()).unwrap();
    shell.must(UP);

    fs::write(shell.data().join("node-1/node.toml"), "log = 'debug'").unwrap();
    shell.must("testnet restart 1");

    fs::write(shell.data().join("node-1/node.toml"), "stratum-listen = '192.0.2.1:0'").unwrap();
    shell.run("testnet restart 1").expect(1, "node.toml sets 'stratum-listen'");
    shell.run("testnet down").expect(0, "stopped 2 nodes");
    shell.expect_no_process();
}

#[test]
fn a_typo_blocks_only_its_node() {
    let shell = stopped();
    let runs = |node: &str| !shell.processes(&format!("testnet-data/{node}")).is_empty();
    let mistake = "node.toml, line 2: there is no setting mempol; did you mean mempool?";

    for (blocked, other) in [("node-1", "node-2"), ("node-2", "node-1")] {
        let file = shell.data().join(blocked).join("node.toml");
        let log = shell.data().join(blocked).join("node.log");
        fs::write(&file, "prune = 550\nmempol = 5").unwrap();
        fs::remove_file(&log).unwrap();

        assert!(!shell.must(UP).expect(0, mistake).text.contains("--trust-dir"));
        shell.run("testnet status").expect(0, &format!("is down. `tally testnet start {blocked}`"));
        for line in ["testnet logs", "wallet send bob 1 --yes", &format!("testnet mine {other}")] {
            shell.must(line);
        }
        shell.run(&format!("testnet start {blocked}")).expect(1, mistake);
        assert!(runs(other) && !log.exists(), "only {other} may have been launched");

        fs::write(&file, "mempool = 5").unwrap();
        shell.must(&format!("testnet start {blocked}"));
        let tip = |node| shell.must(&format!("testnet rpc --node {node} getbestblockhash")).stdout;
        eventually("the late node has the block", || tip(blocked) == tip(other));

        // A node that could not start again is not stopped.
        fs::write(&file, "prune = 550\nlog = debug").unwrap();
        shell.run(&format!("testnet restart {blocked}")).expect(1, "line 2: log: ");
        assert!(runs(blocked));

        fs::remove_file(&file).unwrap();
        shell.must("testnet down");
    }
}

#[test]
fn a_typo_cannot_write_to_the_terminal() {
    let shell = stopped();
    fs::write(shell.data().join("node-2/node.toml"), r#""a\u001b[2J\n\nhint: b" = 1"#).unwrap();

    let text = shell.must(UP).expect(0, "node-2 cannot start").expect(0, "Wallets: ").text;
    assert!(!text.contains('\u{1b}') && !text.contains("\nhint: b"), "{text:?}");
}

#[test]
fn a_typo_hides_nothing_that_reaches_outside() {
    let shell = stopped();
    fs::write(shell.data().join("node-1/node.toml"), "log = debug").unwrap();

    fs::write(shell.data().join("node-2/node.toml"), "mempol = 5\nproxy = '127.0.0.1:1'").unwrap();
    shell.run(UP).expect(1, "node.toml sets 'proxy'");

    fs::write(shell.data().join("node-2/node.toml"), "mempol = 5").unwrap();
    shell.run(UP).expect(1, "node-1 cannot start");

    for node in ["node-1", "node-2"] {
        let link = shell.data().join(node).join("notes");
        symlink(&shell.home, &link).unwrap();
        shell.run(UP).expect(1, "notes is a link").expect(1, "--trust-dir");
        fs::remove_file(link).unwrap();
    }
    shell.expect_no_process();
}

#[test]
fn a_link_cannot_leave_with_its_checkpoint() {
    let shell = stopped();
    let notes = shell.project.join("names.toml");
    fs::write(&notes, "mine").unwrap();

    // It stays inside until it is moved up by one directory.
    fs::create_dir(shell.data().join("node-1/checkpoint")).unwrap();
    symlink("../../names.toml", shell.data().join("node-1/checkpoint/node.log")).unwrap();

    shell.run(UP).expect(1, "node.log is a link");
    assert_eq!(fs::read_to_string(notes).unwrap(), "mine");
}

#[test]
fn a_mainnet_wallet_needs_its_path() {
    let shell = stopped();
    fs::remove_file(shell.data().join("alice.wallet")).unwrap();
    fs::remove_file(shell.data().join("alice.wallet.toml")).unwrap();
    shell.must("wallet -w testnet-data/alice.wallet create --no-passphrase --network mainnet");

    for line in ["wallet xpub", "wallet -w alice xpub"] {
        let refused = shell.run(line).expect(2, "was made for mainnet");
        assert_eq!(refused.advice(), "wallet --wallet testnet-data/alice.wallet xpub");
        shell.must(refused.advice());
    }

    // The testnet's own rules can claim mainnet's addresses, too.
    let file = shell.data().join("network.toml");
    let rules = fs::read_to_string(&file).unwrap();
    fs::write(&file, rules.split("[[").next().unwrap().replace("\"dtally\"", "\"tally\"")).unwrap();
    shell.run("wallet xpub").expect(2, "has the addresses of mainnet");
}

#[test]
fn a_wallet_of_another_testnet_needs_its_path() {
    let shell = stopped();
    fs::copy(stopped().data().join("alice.wallet"), shell.data().join("alice.wallet")).unwrap();
    shell.must(UP);

    shell.run("wallet xpub").expect(2, "was made for local-");
    shell.run("wallet -w bob --network devnet xpub").expect(2, "would use the network devnet");
    assert!(!shell.run_in(&shell.home, "wallet xpub").text.contains("alice.wallet"), "advice must not skip the check");
}

#[test]
fn the_advice_for_a_swap_keeps_its_direction() {
    let shell = stopped();
    fs::write(shell.data().join("bob.wallet.toml"), "names = '../names.toml'").unwrap();

    let offer = "swap offer --give 1 --get 2";
    let bob = "testnet-data/bob.wallet";
    let cases = [
        (format!("-w mine {offer} --other-wallet bob deal"), format!("-w mine {offer} deal --other-wallet {bob}")),
        (format!("{offer} --other-wallet=Bob -- deal"), format!("{offer} --other-wallet {bob} -- deal")),
        (
            format!("-w bob {offer} deal --other-wallet alice"),
            format!("--wallet {bob} {offer} deal --other-wallet alice"),
        ),
    ];
    for (typed, advised) in cases {
        let refused = shell.run(&format!("wallet {typed}")).expect(2, "outside the local testnet");
        assert_eq!(refused.advice(), format!("wallet {advised}"));
    }
}
