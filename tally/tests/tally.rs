//! Runs `tally` as the only program of Tallystick on a machine.

mod stored_data;

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use tally_testing::isolated::{command_with_search, directory_below_no_testnet};
use tally_testing::node::wait_for;

/// A program without the user's settings and files.
fn command(program: &Path, directory: &Path, arguments: &[&str]) -> Command {
    let mut command = command_with_search(program, directory);
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Returns whether the program succeeded, its standard output, and its standard error.
fn run(program: &Path, directory: &Path, arguments: &[&str]) -> (bool, String, String) {
    let output = command(program, directory, arguments).output().expect("it starts");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (output.status.success(), text(output.stdout), text(output.stderr))
}

fn tally(directory: &Path, arguments: &[&str]) -> (bool, String, String) {
    run(Path::new(env!("CARGO_BIN_EXE_tally")), directory, arguments)
}

/// What the README promises: a testnet, `wallet send`, a 51 % attack, and the hash rate.
#[test]
fn the_four_uses_work_with_real_processes() {
    let directory = directory_below_no_testnet();
    let ask = |line: &str| -> Value {
        let arguments: Vec<&str> = line.split(' ').chain(["--json"]).collect();
        let (is_done, stdout, stderr) = tally(directory.path(), &arguments);
        assert!(is_done, "{line}: {stderr}");
        serde_json::from_str(&stdout).expect("JSON")
    };
    let bob = |line: &str| ask(&format!("wallet --wallet testnet-data/bob.wallet {line}"));
    let is_confirmed = |txid: &Value| {
        let history = bob("history");
        history.as_array().expect("a list").iter().any(|entry| entry["txid"] == *txid && entry["height"].is_u64())
    };

    // The network stops when its standard input is closed, also if this test fails.
    let up = ["testnet", "up", "--json", "--until-eof", "--nodes", "2", "--spacing", "1", "--hashrate", "20k"];
    let mut up = command(Path::new(env!("CARGO_BIN_EXE_tally")), directory.path(), &up);
    let mut up = up.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts");
    let mut report = String::new();
    BufReader::new(up.stdout.as_mut().expect("piped")).read_line(&mut report).expect("readable");
    let report: Value = serde_json::from_str(&report).expect("the network starts");
    assert_eq!(report["nodes"].as_array().map(Vec::len), Some(2), "{report}");

    let sent = ask("wallet --wallet alice send bob 12.5 --yes");
    wait_for("Bob has 12.5 TALLY more", || (bob("balance")["confirmed"] == 101_250_000_000_u64).then_some(()));
    wait_for("the payment is in a block", || is_confirmed(&sent["txid"]).then_some(()));

    // With this share the attack fails less than once in a billion runs.
    let attack = ask("testnet attack --dir testnet-data --share 0.95 --confirmations 1");
    assert!(attack["shipped"] == true && attack["double_spent"] == true, "{attack}");
    assert!(!is_confirmed(&attack["payment"]), "Bob still has the payment: {attack}");
    let lost = bob(&format!("transaction {}", attack["payment"].as_str().expect("an id")));
    assert!(lost["lost"] == true && lost["replaced_by"] == attack["conflict"], "{lost}");
    assert!(up.wait().expect("it ends").success());

    let bench = ask("miner bench --kernel auto --threads 1 --seconds 0.2");
    assert!(bench["hashes"].as_u64() > Some(0) && bench["mhs"].as_f64() > Some(0.0), "{bench}");
}

/// Microsoft's linker gives the first thread no more.
#[test]
fn it_starts_with_a_stack_of_one_mebibyte() {
    let directory = directory_below_no_testnet();
    let script = ["-c", "ulimit -s 1024 && exec \"$0\" testnet up --help", env!("CARGO_BIN_EXE_tally")];

    let (is_done, _, stderr) = run(Path::new("/bin/sh"), directory.path(), &script);
    assert!(is_done, "{stderr}");
}

#[test]
fn one_program_runs_a_whole_network() {
    let directory = directory_below_no_testnet();
    let up = ["testnet", "up", "--json", "--nodes", "2", "--hashrate", "0", "--for", "0"];
    let (is_done, stdout, stderr) = tally(directory.path(), &up);
    assert!(is_done, "{stderr}");
    let report: Value = serde_json::from_str(stdout.lines().next().expect("a report")).expect("JSON");
    assert_eq!(report["nodes"].as_array().map(Vec::len), Some(2), "{report}");
    let (is_done, _, stderr) = tally(directory.path(), &["wallet", "--wallet", "testnet-data/alice.wallet", "xpub"]);
    assert!(is_done, "{stderr}");
}

#[test]
fn the_quick_build_says_what_is_slow() {
    let directory = directory_below_no_testnet();
    let notes = |line: &str| {
        let (is_done, stdout, stderr) = tally(directory.path(), &line.split(' ').collect::<Vec<_>>());
        assert!(is_done, "{line}: {stderr}");
        let is_note = |line: &&str| line.starts_with("note: ") && line.contains("`cargo build --release`");
        stdout.lines().chain(stderr.lines()).filter(is_note).count()
    };
    let one = usize::from(cfg!(debug_assertions));
    assert_eq!(notes("testnet up --nodes 1 --hashrate 0 --for 0 --class --web 127.0.0.1:0"), one);
    assert_eq!(notes("node reindex --network testnet-data/network.toml --data-dir testnet-data/node-1"), one);
    assert_eq!(notes("testnet lab worlds --seeds 1"), one);
    assert_eq!(notes("testnet lab list"), 0);
}

#[test]
fn help_shows_commands_that_can_be_typed() {
    let directory = directory_below_no_testnet();
    for (arguments, expected) in [
        (&["node", "--help"][..], ["Usage: tally node ", "  tally node rpc getblockchaininfo"]),
        (&["help", "testnet"], ["Usage: tally testnet ", "  tally testnet down --delete"]),
        (&["-h"], ["\nCommands:\n  testnet ", "\n  wallet  "]),
        (&["-h"], ["  tally wallet send bob 12.5 ", "  tally testnet attack --auto  "]),
        (&["--version"], ["tally 0.", "\nwallet file "]),
        (&["completions", "bash"], ["speed-up", "stop-attack"]),
    ] {
        let (is_done, stdout, stderr) = tally(directory.path(), arguments);
        assert!(is_done && stderr.is_empty(), "{arguments:?}: {stderr}");
        assert!(expected.iter().all(|text| stdout.contains(text)), "{arguments:?}: {stdout}");
    }
    let (is_done, _, stderr) = tally(directory.path(), &["testnet", "status"]);
    assert!(!is_done && stderr.contains("hint: start one with `tally testnet up "), "{stderr}");
}

#[test]
fn all_programs_read_hash_rates_alike() {
    let directory = directory_below_no_testnet();
    let options = [
        "node --mine-limit",
        "miner run --limit",
        "miner bench --limit",
        "testnet up --hashrate",
        "testnet attack --hashrate",
    ];

    for option in options {
        // The value is read before `--help` ends the program, so nothing starts.
        let run = |rate: &str| tally(directory.path(), &Vec::from_iter(option.split(' ').chain([rate, "--help"])));
        for rate in ["400000", "400k", "400kH/s", "0.4 MH/s"] {
            let (is_accepted, _, error) = run(rate);
            assert!(is_accepted, "{option} {rate}: {error}");
        }

        let (is_accepted, _, error) = run("fast");
        assert!(!is_accepted && error.contains("such as 400000, 400k or 1.5MH/s"), "{option}: {error}");
    }
}

#[test]
fn packages_get_manual_pages_and_completions() {
    let directory = directory_below_no_testnet();
    let generate = |what: &str| {
        let (is_done, stdout, stderr) = tally(directory.path(), &["generate", what, what]);
        assert!(is_done && stdout.is_empty() && stderr.is_empty(), "{what}: {stdout}{stderr}");
        let files = fs::read_dir(directory.path().join(what)).expect("it was made");
        let mut names: Vec<String> =
            files.map(|file| file.expect("a file").file_name().into_string().expect("text")).collect();
        names.sort_unstable();
        names
    };
    assert_eq!(generate("completions"), ["_tally", "tally.bash", "tally.fish"]);
    let pages = generate("man");
    for name in ["tally.1", "tally-node.1", "tally-testnet-pay.1", "tally-wallet-send.1"] {
        assert!(pages.iter().any(|page| page == name), "{name} is missing: {pages:?}");
    }
    assert!(pages.iter().all(|page| page.ends_with(".1") && !page.contains("generate")), "{pages:?}");
    let page = fs::read_to_string(directory.path().join("man/tally-testnet.1")).expect("readable");
    assert!(page.contains("\n  tally testnet up ") && !page.contains("Examples:"), "{page}");
}

#[test]
fn a_link_is_the_program_of_its_name() {
    let directory = directory_below_no_testnet();
    let link = directory.path().join("miner");
    symlink(env!("CARGO_BIN_EXE_tally"), &link).expect("linked");
    let (is_done, stdout, stderr) = run(&link, directory.path(), &["--help"]);
    assert!(is_done && stdout.contains("\n  miner kernels\n"), "{stdout}{stderr}");
}

#[test]
fn texts_of_the_user_stay_as_they_are() {
    let directory = directory_below_no_testnet();
    let wallet = |arguments: &[&str]| {
        let (is_done, stdout, stderr) = tally(directory.path(), &[&["wallet", "--wallet", "w"], arguments].concat());
        assert!(is_done, "{arguments:?}: {stderr}");
        stdout
    };
    let created = wallet(&["create", "--network", "devnet", "--no-passphrase"]);
    assert!(created.contains("only `tally wallet restore` with this phrase"), "{created}");
    let address = created.lines().last().and_then(|line| line.split(' ').next_back()).expect("an address");
    wallet(&["label", address, "rent of `node 7`"]);
    assert!(wallet(&["labels", "export"]).contains("\"rent of `node 7`\""));
}

/// Only Linux counts threads against `ulimit -u`.
#[cfg(target_os = "linux")]
#[test]
fn programs_without_threads_name_the_limit() {
    use std::os::unix::fs::PermissionsExt;
    use tally_testing::unix::without_threads;

    // Root in a container may lack the right to become another user.
    let probe = without_threads("true").output().expect("it starts");
    if !probe.status.success() {
        return tally_testing::skip::because(format_args!("root cannot become another user here: {probe:?}"));
    }

    let directory = tempfile::tempdir().expect("a directory");
    fs::set_permissions(&directory, fs::Permissions::from_mode(0o777)).expect("permissions");

    for line in [
        "node --network devnet --data-dir node --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0",
        "miner bench",
        "testnet up --for 1",
        "testnet lab latency",
        "testnet relay --listen 127.0.0.1:0",
    ] {
        let mut limited = without_threads(env!("CARGO_BIN_EXE_tally"));
        let output = limited.args(line.split(' ')).current_dir(&directory).output().expect("it starts");

        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{line}: {stderr}");
        assert!(stderr.contains("ulimit -u") && !stderr.contains("panicked"), "{line}: {stderr}");
    }
}

#[test]
fn show_follows_a_payment_through_a_fee_bump() {
    let directory = directory_below_no_testnet();
    let attempt = |line: &str| tally(directory.path(), &Vec::from_iter(line.split(' ')));
    let text = |line: &str| {
        let (is_done, stdout, stderr) = attempt(line);
        assert!(is_done, "{line}: {stderr}");
        stdout
    };
    let ask = |line: &str| -> Value { serde_json::from_str(&text(&format!("{line} --json"))).expect("JSON") };
    let short_id = |line: &str| ask(line)["txid"].as_str().expect("an id")[..8].to_owned();

    let up = ["testnet", "up", "--json", "--until-eof", "--nodes", "1", "--hashrate", "0"];
    let mut up = command(Path::new(env!("CARGO_BIN_EXE_tally")), directory.path(), &up);
    let mut up = up.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts");
    let mut output = BufReader::new(up.stdout.take().expect("a pipe"));
    output.read_line(&mut String::new()).expect("it is ready");

    let first = short_id("wallet send bob 12.5 --yes");
    let second = short_id(&format!("wallet bump {first} --fee-rate 5 --yes"));
    assert!(text("show mempool").contains(&second));
    assert!(attempt(&format!("show {second} --wait --timeout 0")).2.contains("0 of 1 confirmations"));
    text("testnet mine node-1 1");

    assert_eq!(short_id(&format!("show {first} --wait")), second);
    assert_eq!(ask(&format!("wallet transaction {first}"))["outcome"], "replaced");
    let input = &ask(&format!("show {second}"))["transaction"]["inputs"][0]["outpoint"];
    for (line, part) in [
        ("show".to_owned(), "> bob 12.5".to_owned()),
        ("show 1 --node 1".to_owned(), "Block 1, mined by node-1, 1 confirmation".to_owned()),
        ("show Alice".to_owned(), "alice has 987.499987 TALLY in 10 coins".to_owned()),
        (format!("show {first}…"), format!("Replaced by {second}, which pays the same recipients")),
        (format!("tx 0x{second}"), "alice pays bob 12.5 TALLY".to_owned()),
        (format!("show {second}"), "alice pays bob 12.5 TALLY".to_owned()),
        (
            format!("show {:.8}:{}", input["txid"].as_str().expect("an id"), input["index"]),
            format!("spent by {second} in block 1"),
        ),
    ] {
        let shown = text(&line);
        assert!(shown.replace('→', ">").contains(&part), "{line}: {shown}");
        assert!(shown.lines().all(|line| line.chars().count() <= 80), "{line}: {shown}");
    }
    assert_eq!(short_id(&format!("show {}", text(&format!("show {second} --raw")).trim())), second);
    assert!(attempt(&format!("show block {second}…")).2.contains("is not a block"));
    assert!(attempt("show carol").2.contains("alice, bob"));

    drop(up.stdin.take());
    assert!(up.wait().expect("it ends").success());
}

#[test]
fn an_unknown_command_ends_with_everyday_commands() {
    let directory = directory_below_no_testnet();
    for (level, last) in
        [("", "miner"), ("testnet", "restore"), ("wallet", "coins"), ("wallet swap", "next"), ("miner", "kernels")]
    {
        let words: Vec<&str> = level.split_whitespace().chain(["xylophone"]).collect();
        let (is_done, _, stderr) = tally(directory.path(), &words);

        let last_row = stderr.lines().last().expect("an error");
        assert!(!is_done && last_row.starts_with(&format!("  {last} ")), "{stderr}");
    }

    let (_, _, stderr) = tally(directory.path(), &["testnet", "start", "--accounts", "5"]);
    assert!(stderr.ends_with("try `tally testnet up --help`\n"), "{stderr}");
}
