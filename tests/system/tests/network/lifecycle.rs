//! Starting and stopping a network.

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use tally_net::nodes::processes::our_processes;
use tally_system::network::{Background, Net, nodes, outcome, processes_with, programs, testnet, until};
use tally_testing::isolated;

fn down(dir: &Path, arguments: &[&str]) -> Command {
    let mut command = testnet(["down", "--json", "--dir"]);
    command.arg(dir).args(arguments);
    command
}

#[track_caller]
fn assert_nothing_is_left(net: &tally_net::files::Layout) {
    assert_eq!(processes_with(net.dir()), [0; 0]);
    assert!(!net.state().exists());
    for name in ["node-1", "node-2"] {
        assert!(!net.node_file(name).exists(), "{name}/node.json is left");
        assert!(!net.cookie(name).exists(), "{name}/.cookie is left");
    }
}

#[test]
fn the_next_up_continues_the_chain() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut net = Net::up(dir.path(), &["--nodes", "2", "--spacing", "1"]);
    let layout = net.layout.clone();
    let mined = until("a few blocks", || {
        let height = net.client(0).block_count().expect("an answer");
        (height.get() >= 3).then_some(height)
    });
    let genesis = net.client(0).blockchain_info().expect("an answer").genesishash;
    // A reorganisation may still replace the last block, but not the one before it.
    let buried = mined.checked_sub_blocks(1).expect("above");
    net.in_sync();
    let hash = net.client(1).block_hash(buried).expect("a block");
    assert_eq!(
        outcome(&mut down(dir.path(), &[])),
        (0, "{\"stopped\":2,\"deleted\":false}\n".to_owned(), String::new())
    );
    assert_eq!(net.ended().0, 0);
    assert_nothing_is_left(&layout);
    let mut balance = isolated::command(programs().join("wallet"));
    balance.arg("--wallet").arg(layout.wallet("alice")).arg("balance");
    let (code, _, stderr) = outcome(&mut balance);
    assert!(code == 5 && stderr.contains("is stopped\nhint: start it again with `testnet up"), "{stderr}");

    let net = Net::up(dir.path(), &[]);
    assert_eq!(nodes(&net.report).len(), 2, "as many nodes as last time");
    let client = net.client(0);
    assert_eq!(client.blockchain_info().expect("an answer").genesishash, genesis);
    assert!(client.block_count().expect("an answer") >= mined);
    assert_eq!(client.block_hash(buried).expect("a block"), hash);
    // The wallets know the new ports.
    net.wallet("alice", &["balance"]);
    let (code, stderr) = net.end();
    assert_eq!(code, 0, "{stderr}");
    assert_nothing_is_left(&layout);

    let (code, stdout, _) = outcome(&mut down(dir.path(), &["--delete"]));
    assert_eq!((code, stdout.as_str()), (0, "{\"stopped\":0,\"deleted\":true}\n"));
    assert!(!dir.path().exists());
}

#[test]
fn up_ends_when_its_time_is_over() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut net = Net::up(dir.path(), &["--nodes", "1", "--for", "1"]);
    let (code, stderr) = net.ended();
    assert_eq!(code, 0, "{stderr}");
    assert_eq!(our_processes(&net.layout), []);
}

/// Whether a process ignores SIGHUP: the lowest bit of its mask.
fn ignores_hangups(pid: u64) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let mask = status.lines().find(|line| line.starts_with("SigIgn:")).expect("there is a mask");
    mask.chars().last().and_then(|digit| digit.to_digit(16)).is_some_and(|digit| digit % 2 == 1)
}

#[test]
fn under_nohup_up_survives_its_terminal() {
    let dir = tempfile::tempdir().expect("a directory");
    let full = std::fs::File::options().write(true).open("/dev/full").expect("there is one");
    let mut command = isolated::command("sh");
    command.args(["-c", "trap '' HUP; exec \"$0\" \"$@\""]).arg(programs().join("testnet"));
    command.args(["up", "--nodes", "1", "--hashrate", "0", "--dir"]).arg(dir.path());
    command.stdin(Stdio::null()).stdout(full.try_clone().expect("copied")).stderr(full);
    let mut up = Background(command.spawn().expect("it starts"));
    let node = until("a node that answers, though nobody reads that", || {
        let (code, stdout, _) = outcome(testnet(["status", "--json", "--dir"]).arg(dir.path()));
        let report: Value = if code == 0 { serde_json::from_str(&stdout).expect("JSON") } else { return None };
        nodes(&report)[0]["height"].as_u64().and_then(|_| nodes(&report)[0]["pid"].as_u64())
    });
    assert!(ignores_hangups(up.0.id().into()) && ignores_hangups(node));
    let stopped = outcome(&mut down(dir.path(), &[]));
    assert_eq!(stopped, (0, "{\"stopped\":1,\"deleted\":false}\n".to_owned(), String::new()));
    assert!(up.0.wait().expect("it ended").success());
}

#[test]
fn up_stops_the_nodes_of_a_killed_one() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Net::up(dir.path(), &["--nodes", "2"]).kill();
    let orphans = our_processes(&layout);
    assert_eq!(orphans.len(), 2, "nodes outlive a killed `up`");
    let (code, stdout, stderr) = outcome(testnet(["status", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0);
    assert!(stdout.contains("node-2") && stderr.contains("`testnet up` was killed"), "{stdout}{stderr}");
    let net = Net::up(dir.path(), &["--nodes", "2"]);
    let running = our_processes(&layout);
    assert_eq!(running.len(), 2);
    assert!(running.iter().all(|process| orphans.iter().all(|orphan| orphan.pid() != process.pid())));
    let layout = net.kill();
    let (code, stdout, _) = outcome(&mut down(dir.path(), &[]));
    assert_eq!((code, stdout.as_str()), (0, "{\"stopped\":2,\"deleted\":false}\n"));
    assert_nothing_is_left(&layout);
}

#[test]
fn plain_output_is_a_table_and_commands_that_work() {
    let dir = tempfile::tempdir().expect("a directory");
    let (code, stdout, stderr) =
        outcome(testnet(["up", "--nodes", "2", "--hashrate", "0", "--for", "0", "--dir"]).arg(dir.path()));
    assert_eq!((code, stderr.as_str()), (0, ""));
    let lines: Vec<&str> = stdout.lines().collect();
    let heading: Vec<&str> = lines[0].split_whitespace().collect();
    assert_eq!(heading, ["node", "peers", "height", "tip", "mempool", "RPC", "pid"], "{stdout}");
    assert!(lines[1].trim_start().starts_with("node-1") && lines[2].trim_start().starts_with("node-2"));
    assert!(lines.iter().any(|line| line.starts_with("2 nodes are in sync at block 0.")), "{stdout}");
    assert!(!stdout.contains('\u{1b}'), "colours without a terminal");
    assert!(lines.contains(&"Wallets: alice 1000 TALLY, bob 1000 TALLY."), "{stdout}");
    let title = lines.iter().position(|line| *line == "Try in another terminal:").expect("commands");
    let commands: Vec<&str> = lines[title + 1..].iter().map_while(|line| line.strip_prefix("  ")).collect();
    assert_eq!(commands.len(), 3, "{stdout}");
    let page = lines.iter().rfind(|line| line.starts_with("  ")).expect("an address");
    assert!(page.starts_with("  http://127.0.0.1:"), "{stdout}");
    // Runs the payment and mines it in a shell, after the network is started again.
    let net = Net::up(dir.path(), &[]);
    let (code, stdout, stderr) = outcome(isolated::command("sh").args(["-c", &format!("{} --yes", commands[0])]));
    assert!(code == 0 && stdout.contains("12.50000000  bob"), "{stdout}{stderr}");
    let (code, stdout, stderr) = outcome(isolated::command("sh").args(["-c", commands[1]]));
    assert!(code == 0 && stdout.contains(" mined "), "{stdout}{stderr}");
    // The control room has its old address and token, so an open page finds it again.
    let web = net.report["web"].as_str().expect("a URL");
    assert!(page.starts_with(&format!("  {web}/#token=")), "{web}, before {page}");
}

/// `script` gives a program a terminal.
#[test]
fn a_dumb_terminal_gets_plain_lines() {
    let dir = tempfile::tempdir().expect("a directory");
    for (kind, is_redrawn) in [("xterm", true), ("dumb", false)] {
        let up = format!("'{}' up --nodes 1 --hashrate 0 --for 0 --dir net", programs().join("testnet").display());
        let mut command = isolated::command("script");
        command.args(["--quiet", "--return", "--command", &up, "/dev/null"]).current_dir(dir.path()).env("TERM", kind);
        let (code, stdout, stderr) = outcome(&mut command);
        assert_eq!(code, 0, "{stdout}{stderr}");
        assert!(stdout.contains("1 node is at block 0."), "{stdout}");
        assert_eq!(stdout.contains('\u{1b}'), is_redrawn, "{kind}: {stdout:?}");
    }
}

/// Root's stand-in for a node is left over, and an ordinary user may not signal it.
#[cfg(target_os = "linux")]
#[test]
fn a_node_of_another_user_is_named() {
    use std::os::unix::fs::PermissionsExt;

    use tally_local::process_record::{self, RECORD_FILE};
    use tally_testing::skip;
    // Under root, it also changes the user.
    use tally_testing::unix::without_threads;

    if !rustix::process::geteuid().is_root() {
        return skip::even_in_ci("only root can become another user");
    }

    let dir = tempfile::tempdir().expect("a directory");
    let data = dir.path().join("node-1");
    let mut stand_in = Command::new("sleep");
    stand_in.arg("600");
    let node = process_record::start(stand_in, &data, &data.join("log")).expect("it starts");
    std::fs::write(dir.path().join("settings.json"), "").expect("written");
    // An untrusted directory is stopped without a change to its files, which that user could not make.
    std::os::unix::fs::symlink("../elsewhere", dir.path().join("link")).expect("linked");
    for path in [dir.path(), &data, &data.join(RECORD_FILE)] {
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o755)).expect("opened");
    }

    let mut down = without_threads(programs().join("testnet"));
    let (code, _, errors) = outcome(down.args(["down", "--dir"]).arg(dir.path()));
    assert_eq!(code, 1, "{errors}");
    assert!(errors.contains(&format!("cannot stop node-1 (pid {})", node.pid())), "{errors}");
}
