//! The program as a process: restarts, errors in one line with the right exit code, offline commands.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_store::system::failpoint;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_rpc::client::ClientError;
use tally_testing::node::{Place, TestNode, in_shell, program, run, somebody, stderr, wait_for};
use tally_testing::skip;

use super::repair::FAILPOINTS;

#[test]
fn a_restart_keeps_the_chain() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let tip = *node.generate(30).last().unwrap();
    let stats = node.client.tx_out_set_info().unwrap();
    let directory = node.data_dir.clone();
    let mode = |name: &str| std::fs::metadata(directory.join(name)).unwrap().permissions().mode() & 0o777;
    // Anybody who could open these could also lock them.
    assert_eq!(["", "index", "blocks"].map(mode), [0o700; 3]);
    assert_eq!([".cookie", ".lock", "genesis", "blocks/blocks-00000.dat"].map(mode), [0o600; 4]);
    assert_eq!(node.stop(), Some(0));
    assert!(!directory.join(".cookie").exists() && !directory.join("node.json").exists());
    let node = place.start("node", &[]);
    assert_eq!(node.tip(), tip);
    assert_eq!(node.client.tx_out_set_info().unwrap().hash_serialized, stats.hash_serialized);
    assert!(!node.log().contains("panicked"), "{}", node.log());
}

/// A client that requests a thousand blocks and then a stop hears how many were mined, and none of them is lost.
#[test]
fn a_stop_during_a_call_is_clean() {
    let place = Place::new(&params());
    let mut node = place.start("node", &[]);
    let answer = std::thread::scope(|scope| {
        let call = || node.client.call::<Vec<BlockHash>>("generatetoaddress", vec![json!(1000), json!(somebody())]);
        let call = scope.spawn(call);
        wait_for("it is at work", || (node.height().get() > 5).then_some(()));
        node.call("stop", &[]);
        call.join().unwrap()
    });
    let mined: u32 = match answer {
        // The machine had mined them all before the stop.
        Ok(hashes) => hashes.len().try_into().unwrap(),
        Err(ClientError::Rpc(error)) => {
            let number = error.message.split_once(" of 1000 blocks were mined: ");
            number.unwrap_or_else(|| panic!("{error}")).0.parse().unwrap()
        }
        Err(error) => panic!("{error}"),
    };
    assert_eq!(node.wait(), Some(0), "{}", node.log());
    let node = place.start("node", &[]);
    // The last block may be stored, but not be counted yet.
    assert!(mined >= 5 && (mined..=mined + 1).contains(&node.height().get()), "{mined} of {}", node.height());
}

#[test]
fn a_stop_does_not_wait_for_the_index() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let mut node = TestNode::start_with(&place, "node", &[], &[(FAILPOINTS, "undo.sync.before=hang@3")]);
    let client = node.new_client();
    let asking = std::thread::spawn(move || {
        let call = |method: &str, parameter: Vec<Value>| client.call::<Value>(method, parameter).is_ok();
        // The second call brings the index up to date. One of the first times it hangs.
        while call("generatetoaddress", vec![json!(1), json!(somebody())])
            && call("getaddressutxos", vec![json!({ "addresses": [somebody()] })])
        {}
    });
    wait_for("the index hangs", || node.log().contains("lets this thread hang").then_some(()));
    node.call("stop", &[]);
    assert_eq!(node.wait(), Some(0), "{}", node.log());
    asking.join().unwrap();
}

#[test]
fn a_file_size_limit_ends_it_cleanly() {
    let place = Place::new(&params());
    let command = in_shell("ulimit -f 1; exec \"$0\" \"$@\"");
    let output = tally_local::launch::run(command, &place.network, &place.data_dir("node")).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(stderr(&output).contains("the index: File too large"), "{output:?}");
    assert_one_line(&stderr(&output));
}

#[test]
fn a_failed_start_is_no_panic() {
    let place = Place::new(&params());
    // This file is written last, when everything else runs.
    std::fs::create_dir_all(place.data_dir("node").join("node.json")).unwrap();
    let mut command = program();
    command.args(place.location("node")).args(["--listen", "127.0.0.1:0", "--rpc-listen", "127.0.0.1:0"]);
    let output = command.args(["--max-outbound", "0"]).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let text = stderr(&output);
    assert!(text.contains("node.json: Is a directory") && !text.contains("panicked"), "{text}");
}

#[test]
fn a_second_process_on_a_directory_is_refused() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let second = program()
        .args(place.location("node"))
        .args(["--listen", "127.0.0.1:0", "--rpc-listen", "127.0.0.1:0"])
        .output()
        .unwrap();
    assert_eq!(second.status.code(), Some(1));
    let text = stderr(&second);
    assert!(text.contains(&node.pid().to_string()) && text.contains(&node.data_dir.display().to_string()), "{text}");
    assert_one_line(&text);
    // The first one is not affected.
    node.generate(1);
    assert!(node.data_dir.join("node.json").exists());
    let check = place.offline("check", "node", &[]);
    assert_eq!(check.status.code(), Some(1));
}

/// One error line and at most one hint. Before them, the log may name the network that the node was about to join, and a low limit of open files.
fn assert_one_line(text: &str) {
    let is_log = |line: &&str| line.contains(" INFO joining ") || line.contains("only few open files");
    let lines: Vec<_> = text.lines().skip_while(is_log).collect();
    assert!(lines[0].starts_with("error: "), "{text}");
    assert!(lines.len() == 1 || (lines.len() == 2 && lines[1].starts_with("hint: ")), "{text}");
    assert!(!text.contains("panicked"), "{text}");
}

#[test]
fn what_cannot_work_is_said_in_one_line() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let network = place.network.display().to_string();
    let free = place.data_dir("free").display().to_string();
    let taken = node.file.rpc.to_string();
    let taken_peer = node.listen();
    let file = place.directory.path().join("file");
    std::fs::write(&file, "x").unwrap();
    let under_a_file = file.join("data").display().to_string();
    let bad_network = place.directory.path().join("bad.toml");
    std::fs::write(&bad_network, "name = 3\n").unwrap();
    let bad_network = bad_network.display().to_string();
    let other = Params { genesis_message: "another".to_owned(), ..Params::devnet() };
    let other_network = place.directory.path().join("other.toml");
    std::fs::write(&other_network, other.to_toml()).unwrap();
    let other_network = other_network.display().to_string();
    let used = place.start("used", &[]);
    let used_dir = used.data_dir.display().to_string();
    assert_eq!(used.stop(), Some(0));
    let any = "127.0.0.1:0";
    let cases: [(&[&str], i32, &str); 9] = [
        (&["--network", &network, "--data-dir", &free, "--listen", any, "--rpc-listen", &taken], 1, "--rpc-listen"),
        (&["--network", &network, "--data-dir", &free, "--listen", &taken_peer, "--rpc-listen", any], 1, "--listen"),
        (&["--network", &network, "--data-dir", &under_a_file, "--listen", any], 1, "cannot make the directory"),
        (&["--network", &bad_network, "--data-dir", &free], 2, "bad.toml"),
        (&["--network", "/nonexistent.toml", "--data-dir", &free], 2, "/nonexistent.toml"),
        (&["--network", "moonnet", "--data-dir", &free], 2, "moonnet"),
        (
            &["--network", &other_network, "--data-dir", &used_dir, "--listen", any, "--rpc-listen", any],
            1,
            "another chain",
        ),
        (&["--network", &network, "--data-dir", &free, "--mine", "tally1nonsense"], 2, "--mine"),
        (&["--network", &network, "--data-dir", &free, "--log", "[[["], 2, "log filter"),
    ];
    for (arguments, code, part) in cases {
        let output = run(arguments);
        let text = stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
        assert!(text.contains(part), "{arguments:?}: {text}");
        assert_one_line(&text);
    }
}

#[test]
fn arguments_win_over_environment_and_file() {
    let place = Place::new(&params());
    let directory = place.data_dir("node");
    std::fs::create_dir_all(&directory).unwrap();
    std::fs::write(directory.join("node.toml"), "network = 'from-the-file'\n").unwrap();
    // The error about an unknown network shows which one was chosen.
    let refusal = |environment: Option<&str>, argument: Option<&str>| {
        let mut command = program();
        command.arg("run").arg("--data-dir").arg(&directory);
        command.envs(environment.map(|value| ("TALLY_NETWORK", value)));
        command.args(argument.into_iter().flat_map(|value| ["--network", value]));
        let output = command.output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        stderr(&output)
    };
    assert!(refusal(None, None).contains("from-the-file"));
    assert!(refusal(Some(""), None).contains("node.toml, line 1: network: "), "an empty variable is none");
    assert!(refusal(Some("from-the-environment"), None).contains("from-the-environment"));
    assert!(refusal(Some("from-the-environment"), Some("from-an-argument")).contains("from-an-argument"));
}

#[test]
fn the_default_configuration_may_name_another_place() {
    let home = tempfile::tempdir().unwrap();
    let mainnet = home.path().join(".tallystick/mainnet");
    std::fs::create_dir_all(&mainnet).unwrap();
    // The error about the missing cookie shows which directory was searched.
    let looked_for = |settings: &str| {
        std::fs::write(mainnet.join("node.toml"), settings).unwrap();
        stderr(
            &program()
                .env("HOME", home.path())
                .current_dir(home.path())
                .args(["rpc", "getblockcount"])
                .output()
                .unwrap(),
        )
    };
    for (settings, directory) in [
        ("", ".tallystick/mainnet"),
        ("network = 'devnet'", ".tallystick/devnet"),
        ("data-dir = '~/chain'", "chain"),
        ("data-dir = 'chain'", ".tallystick/mainnet/chain"),
    ] {
        let cookie = home.path().join(directory).join(".cookie").display().to_string();
        let text = looked_for(settings);
        assert!(text.contains(&cookie) && text.starts_with("error: "), "{settings}: {text}");
    }
}

/// Overwrites every file in a directory, for any engine.
fn fill_with_rubbish(directory: &Path) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let (path, metadata) = entry.map(|entry| (entry.path(), entry.metadata().unwrap())).unwrap();
        if metadata.is_dir() {
            fill_with_rubbish(&path);
        } else {
            std::fs::write(&path, vec![0x55; usize::try_from(metadata.len()).unwrap()]).unwrap();
        }
    }
}

#[test]
fn offline_commands_check_and_repair() {
    let place = Place::new(&params());
    let missing = place.offline("check", "nowhere", &[]);
    assert_eq!(missing.status.code(), Some(1));
    assert_one_line(&stderr(&missing));
    let wrong = place.data_dir("wrong");
    std::fs::create_dir_all(&wrong).unwrap();
    assert!(stderr(&place.offline("check", "wrong", &[])).contains("holds no chain"));
    assert_eq!(std::fs::read_dir(&wrong).unwrap().count(), 0, "it begins no chain there");

    let node = place.start("node", &[]);
    node.generate(12);
    let tip = node.tip();
    assert_eq!(node.stop(), Some(0));
    let checked = place.offline("check", "node", &["--json"]);
    assert!(checked.status.success(), "{checked:?}");
    let outcome: Value = serde_json::from_slice(&checked.stdout).unwrap();
    assert_eq!(outcome["tip"], json!(tip));
    assert_eq!(outcome["headers"], json!(13));

    let again = place.offline("reindex", "node", &["--json"]);
    assert!(again.status.success(), "{again:?}");
    let outcome: Value = serde_json::from_slice(&again.stdout).unwrap();
    assert_eq!((&outcome["height"], &outcome["tip"], &outcome["unusable"]), (&json!(12), &json!(tip), &json!(0)));

    // Garbage in the index is reported, then repaired, then gone.
    fill_with_rubbish(&place.data_dir("node").join("index"));
    let found = place.offline("check", "node", &["--json"]);
    assert_eq!(found.status.code(), Some(1), "{found:?}");
    let repaired = place.offline("check", "node", &["--repair", "--json"]);
    assert!(repaired.status.success(), "{repaired:?}");
    let outcome: Value = serde_json::from_slice(&repaired.stdout).unwrap();
    assert_eq!((&outcome["ok"], &outcome["repaired"], &outcome["tip"]), (&json!(true), &json!(true), &json!(tip)));
    let node = place.start("node", &[]);
    assert_eq!(node.tip(), tip);
}

#[test]
fn a_node_starts_with_a_damaged_index() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(8);
    let tip = node.tip();
    node.kill();
    std::fs::remove_dir_all(place.data_dir("node").join("index")).unwrap();
    let node = place.start("node", &[]);
    assert_eq!(node.tip(), tip);
    assert!(node.log().contains("rebuilding it"), "{}", node.log());
}

#[test]
fn the_rpc_command_talks_to_a_node() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let ask = |more: &[&str]| {
        let output =
            program().arg("rpc").args(place.location("node")).args(more).stdin(Stdio::null()).output().unwrap();
        (output.status.code(), String::from_utf8(output.stdout.clone()).unwrap(), stderr(&output))
    };
    assert_eq!(ask(&["getblockcount"]), (Some(0), "0\n".to_owned(), String::new()));
    let (code, text, _) = ask(&["help"]);
    assert!(code == Some(0) && text.contains("== Blockchain ==") && text.contains("getblocktemplate"), "{text}");
    let (code, _, error) = ask(&["getblockhash", "5"]);
    assert_eq!(code, Some(4));
    assert_one_line(&error);
    let (code, _, error) = ask(&["--user", "x", "--password", "y", "getblockcount"]);
    assert_eq!(code, Some(4), "{error}");
    assert_eq!(node.stop(), Some(0));
    let (code, _, error) = ask(&["getblockcount"]);
    assert_eq!(code, Some(5));
    assert_one_line(&error);
}

#[test]
fn health_says_whether_the_node_is_in_step() {
    let place = Place::new(&params());
    let node = place.start("node", &["--web-listen", "127.0.0.1:0"]);
    let address = node.file.web.unwrap();
    let answer = super::http::exchange(address, "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    let body: Value = serde_json::from_str(answer.split("\r\n\r\n").nth(1).unwrap()).unwrap();
    assert_eq!((&body["ready"], &body["height"]), (&json!(true), &json!(0)));
}

#[test]
fn the_nodes_own_miner_mines_and_says_so() {
    let place = Place::new(&params());
    let address = somebody().to_string();
    let node = place.start("node", &["--mine", &address, "--mine-threads", "2", "--mine-limit", "200"]);
    wait_for("it mines", || (node.height().get() >= 3).then_some(()));
    wait_for("it is measured", || {
        let miner = node.call("getmininginfo", &[])["miner"].clone();
        let hashes = miner["hashes"].as_u64().unwrap();
        (miner["threads"] == json!(2) && hashes > 0 && miner["hashespersec"].as_f64().unwrap() > 0.0).then_some(())
    });
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn completions_and_help_are_printed() {
    for shell in ["bash", "zsh", "fish"] {
        let output = run(&["completions", shell]);
        assert!(output.status.success());
        assert!(String::from_utf8(output.stdout).unwrap().contains("reindex"));
    }
    let help = run(&["--help"]);
    assert!(help.status.success());
    assert!(String::from_utf8(help.stdout).unwrap().contains("Examples:"));
    assert_eq!(run(&["--no-such-option"]).status.code(), Some(2));
}

/// The memory file system, which every Linux has, stands for another disk. A link leads to it.
#[cfg(target_os = "linux")]
#[test]
fn no_chain_begins_without_its_disk() {
    let place = Place::new(&params());
    let disk = tempfile::tempdir_in("/dev/shm").unwrap();
    let home = place.directory.path().display().to_string();
    let data_dir = place.data_dir("chain");
    let mount = || std::os::unix::fs::symlink(disk.path(), &data_dir).unwrap();
    let refused = || {
        let mut command = program();
        command.env("HOME", &home).args(place.location("chain")).args(["--listen", "127.0.0.1:0"]);
        let output = command.args(["--rpc-listen", "127.0.0.1:0", "--max-outbound", "0"]).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        assert_one_line(&stderr(&output));
        stderr(&output)
    };
    let start = || TestNode::start_with(&place, "chain", &[], &[("HOME", &home)]);
    mount();
    let node = start();
    node.generate(3);
    assert_eq!(node.stop(), Some(0));

    std::fs::remove_file(&data_dir).unwrap();
    assert!(refused().contains("its disk is not mounted at /dev/shm;"), "the directory is missing");
    assert!(!data_dir.exists());
    std::fs::create_dir(&data_dir).unwrap();
    assert!(refused().contains("its disk is not mounted at /dev/shm;"), "only its mount point is there");
    let disks = place.directory.path().join(".tallystick/disks");
    let known = std::fs::read_to_string(&disks).unwrap();
    std::fs::write(&disks, [b"caf\xe9\n", known.as_bytes()].concat()).unwrap();
    assert!(refused().contains("disks: line 1 is not UTF-8"), "a file that cannot be read still protects");
    std::fs::write(&disks, format!("\u{feff}{known}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>())
        .unwrap();
    assert!(refused().contains("its disk is not mounted at /dev/shm;"), "an editor has saved the file");
    std::fs::remove_dir(&data_dir).unwrap();

    mount();
    let node = start();
    assert_eq!(node.height().get(), 3);
    assert_eq!(node.stop(), Some(0));
    // The owner begins again on the same disk.
    std::fs::remove_dir_all(disk.path()).unwrap();
    assert!(refused().contains("is a link to /dev/shm/"), "a link to nothing");
    std::fs::create_dir(disk.path()).unwrap();
    assert_eq!(start().height().get(), 0);
}
