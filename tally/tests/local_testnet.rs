//! How all programs find the local testnet, and when they must not use it.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tally_primitives::params::Params;
use tally_testing::isolated::{command_with_search, directory_below_no_testnet};
use tally_testing::port::ClosedPort;

const STAND_IN: &str = "note: you have no wallet, so this is alice's of the local testnet";

/// A working directory that is also the home directory.
struct Shell {
    dir: PathBuf,
    testnet_variable: Option<PathBuf>,
}

/// Stops the network when it is dropped: `wait` closes its standard input.
struct Up(Child);

impl Drop for Up {
    fn drop(&mut self) {
        let _ = self.0.wait();
    }
}

/// Kills its process when it is dropped.
struct Killed(Child);

impl Drop for Killed {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Shell {
    fn at(dir: &Path) -> Shell {
        fs::create_dir_all(dir).expect("a directory");
        Shell { dir: dir.to_owned(), testnet_variable: None }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = command_with_search(env!("CARGO_BIN_EXE_tally"), &self.dir);
        command.args(line.split(' ')).stdin(Stdio::null());
        command.envs(self.testnet_variable.iter().map(|dir| ("TALLY_TESTNET_DIR", dir)));
        command
    }

    /// Checks the exit code and a part of the output. Returns the whole output.
    #[track_caller]
    fn check(&self, line: &str, code: i32, part: &str) -> String {
        let output = self.command(line).output().expect("it starts");
        let text = String::from_utf8([output.stderr, output.stdout].concat()).expect("text");
        assert!(output.status.code() == Some(code) && text.contains(part), "{line}: {}\n{text}", output.status);
        text
    }

    fn up(&self) -> Up {
        let mut command = self.command("testnet up --json --until-eof --nodes 1 --hashrate 0 --spacing 1");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut up = Up(command.spawn().expect("it starts"));

        let mut report = String::new();
        BufReader::new(up.0.stdout.as_mut().expect("piped")).read_line(&mut report).expect("readable");
        assert!(report.contains("node-1"), "{report}");
        up
    }
}

#[test]
fn all_programs_find_it_from_a_subdirectory() {
    let root = directory_below_no_testnet();
    let _up = Shell::at(root.path()).up();
    let below = Shell::at(&root.path().join("docs"));

    below.check("testnet status", 0, "node-1");
    below.check("wallet send Bob 12.5 --yes", 0, STAND_IN);
    below.check("miner run --network local --address BOB --blocks 1 --threads 1", 0, "block 1 accepted");
    below.check("node rpc getblockcount", 0, "node-1 of the local testnet\n1\n");
    fs::create_dir(below.dir.join("Bob")).expect("made");
    below.check("wallet -w Bob balance --json", 0, "\"confirmed\":101250000000");

    below.check("wallet balance bob --json", 0, "\"confirmed\":101250000000");
    below.check("wallet send alice 1 --from bob --yes", 2, "`tally wallet -w bob send alice 1 --yes`");
    below.check("wallet -w Carol balance", 2, "is running, and its people are alice, bob, miner");
    below.check("wallet send carol 1", 2, "`tally testnet person carol`");
    below.check("miner run --network local --address carol", 2, "alice, bob, miner");
    below.check("miner run --address bob", 2, "`tally miner run --network local --address bob`");

    // The user's own node wins, also when it is stopped.
    fs::create_dir_all(below.dir.join(".tallystick/mainnet")).expect("made");
    fs::write(below.dir.join(".tallystick/mainnet/node.toml"), "rpc-listen = '127.0.0.1:0'").expect("written");
    below.check("node rpc getblockcount", 5, "`tally testnet rpc METHOD`");
    below.check("node rpc --network local getblockcount", 0, "\n1\n");
}

#[test]
fn all_programs_name_a_node_alike() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    shell.check("wallet --node 1 balance", 5, "there is no local testnet");

    let up = shell.up();
    shell.check("wallet --node 1 balance", 0, STAND_IN);
    shell.check("wallet -w bob send alice 5000 --node node-1", 3, "spendable");
    shell.check("wallet --node 1 balance --rpc 1", 2, "leave out --rpc");
    shell.check("wallet --node 1 balance --network devnet", 2, "this wallet uses the network devnet");

    let commands = ["wallet balance", "show", "testnet rpc getblockcount"];
    for command in commands {
        shell.check(&format!("{command} --node 2"), 2, "this network has no node-2; its nodes are node-1");
    }
    shell.check("testnet kill 1", 0, "");
    for command in commands {
        shell.check(
            &format!("{command} --node 1"),
            5,
            "node-1 is down\nhint: start it with `tally testnet start node-1`",
        );
    }

    drop(up);
    shell.check("wallet --node 1 balance", 5, "the local testnet is not running");
}

#[test]
fn a_payment_without_a_network_names_it() {
    let root = directory_below_no_testnet();
    let text = Shell::at(root.path()).check("wallet send bob 12.5", 2, "`tally testnet up` starts");
    assert!(text.contains("there is no local testnet") && !text.contains("not an address"), "{text}");
}

#[test]
fn options_for_the_recipient_get_the_command() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());

    for options in ["--to bob 5", "5 --to=bob", "--amount 5 --to bob", "bob --amount 5"] {
        shell.check(&format!("wallet send {options}"), 2, "`tally wallet send bob 5`");
    }
    for options in ["--to bob", "--amount 5 --yes", "carol 1 --to bob --yes"] {
        shell.check(&format!("wallet send {options}"), 2, "`tally wallet send RECIPIENT AMOUNT`");
    }
}

#[test]
fn the_miner_finds_the_node_of_a_network() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    let created = shell.check("wallet create --network devnet --no-passphrase", 0, "");
    let address = created.split_whitespace().find(|word| word.starts_with("dtally1")).expect("the first address");
    let mine = format!("miner run --address {address} --threads 1 --blocks 1 --network");
    shell.check(&format!("{mine} devent"), 2, "neither the name of a network nor a network file");

    let mut node = shell.command("node --network devnet --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0");
    let _node = Killed(node.stderr(Stdio::null()).stdout(Stdio::null()).spawn().expect("it starts"));
    let node_file = root.path().join(".tallystick/devnet/node.json");
    tally_testing::until("the node answers", || node_file.exists().then_some(()));

    shell.check(&format!("{mine} devnet"), 0, "block 1 accepted");
    assert_eq!(shell.check("node getblockcount --network devnet", 0, ""), "1\n");

    // As for the wallet, --rpc names another node of that network.
    let closed = ClosedPort::hold();
    shell.check(&format!("{mine} devnet --rpc {}", closed.address), 5, &closed.url());
    shell.check(&format!("{mine} local --rpc {}", closed.address), 2, "takes no --rpc");
}

#[test]
fn a_waiting_miner_finds_a_later_node() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    let created = shell.check("wallet create --network devnet --no-passphrase", 0, "");
    let address = created.split_whitespace().find(|word| word.starts_with("dtally1")).expect("the first address");

    // Until its node runs, the miner calls the network's usual port. That must not be the port of the user's node.
    let closed = ClosedPort::hold();
    let params = Params { name: "late".to_owned(), rpc_port: closed.address.port(), ..Params::devnet() };
    fs::write(root.path().join("late.toml"), params.to_toml()).expect("written");

    let log = root.path().join("miner.log");
    let mut miner =
        shell.command(&format!("miner run --address {address} --threads 1 --blocks 1 --network late.toml --wait"));
    let _miner = Killed(miner.stdout(fs::File::create(&log).expect("made")).spawn().expect("it starts"));
    let says = |text: &str| tally_testing::until(text, || fs::read_to_string(&log).ok()?.contains(text).then_some(()));
    says(&closed.url());

    let mut node = shell.command("node --network late.toml --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0");
    let _node = Killed(node.stderr(Stdio::null()).stdout(Stdio::null()).spawn().expect("it starts"));
    says("block 1 accepted");
}

#[test]
fn the_usual_port_gets_no_cookie() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    let created = shell.check("wallet create --network devnet --no-passphrase", 0, "");
    let address = created.split_whitespace().find(|word| word.starts_with("dtally1")).expect("the first address");

    // The user's node is starting, so it has not written its address yet.
    let closed = ClosedPort::hold();
    let params = Params { name: "early".to_owned(), rpc_port: closed.address.port(), ..Params::devnet() };
    fs::write(root.path().join("early.toml"), params.to_toml()).expect("written");
    fs::create_dir_all(root.path().join(".tallystick/early")).expect("made");
    fs::write(root.path().join(".tallystick/early/.cookie"), "__cookie__:00").expect("written");

    let mine = format!("miner run --address {address}");
    for command in [mine.as_str(), "node rpc getblockcount", "show"] {
        shell.check(&format!("{command} --network early.toml"), 5, "there is no node.json");
    }
}

#[test]
fn first_guesses_read_but_never_pay() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    let _up = shell.up();

    shell.check("pay bob 5 --yes", 2, "`tally wallet send bob 5 --yes`");
    shell.check("mempool --json", 0, "\"count\": 0");
    shell.check("mine 1", 2, "`tally testnet mine --blocks 1`");
    shell.check("getblockcount", 0, "\n0\n");

    shell.check("testnet mine", 0, "node-1 mined");
    shell.check("block #1", 0, "Block 1, mined by node-1");
    shell.check("tx 1", 2, "too short for an id");
    shell.check("status", 0, "node-1");
    shell.check("balance bob --json", 0, "\"confirmed\":100000000000");
    shell.check("bob", 0, "bob has 1000 TALLY");

    // What `--raw` prints can be pasted again.
    let raw = shell.check("show 1 --raw", 0, "");
    let (start, end) = raw.trim().split_at(60);
    shell.check(&format!("show 0x{start} {end}"), 0, "Block 1, 1 transaction, already in the active chain");

    // A guess keeps its options.
    shell.check("block 1 --dir nowhere", 5, "there is no local testnet in nowhere");
}

#[test]
fn the_banner_pays_from_the_wallet_of_alice() {
    let root = directory_below_no_testnet();
    let mut shell = Shell::at(root.path());
    let up = "testnet up --nodes 1 --hashrate 0 --for 0";

    shell.check(up, 0, "wallet send bob 12.5\n");
    shell.check("wallet create --network devnet --no-passphrase", 0, "");
    shell.check(up, 0, "wallet -w alice send bob 12.5\n");

    // Another terminal does not have the variable.
    shell.testnet_variable = Some(root.path().join("other"));
    shell.check(up, 0, "/other/alice.wallet send bob 12.5\n");
}

#[test]
fn only_harmless_commands_look_in_parent_directories() {
    let root = directory_below_no_testnet();
    let top = Shell::at(root.path());
    let _up = top.up();
    let mut below = Shell::at(&root.path().join("docs"));

    below.check("testnet reset", 1, "add --dir");
    below.check("testnet down --delete --yes", 1, "add --dir");
    drop(below.up());
    top.check("testnet status", 0, "node-1");

    // The option wins over the variable, and that over the nearest directory.
    below.check("wallet balance", 5, "is stopped");
    below.testnet_variable = Some(root.path().join("testnet-data"));
    below.check("wallet balance", 0, STAND_IN);
    below.check("testnet status --dir testnet-data", 5, "docs");
}

#[test]
fn alice_stands_in_only_if_nothing_is_named() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(root.path());
    drop(shell.up());
    let without_alice = |line: &str, code, part| {
        let text = shell.check(&format!("wallet {line}"), code, part);
        assert!(!text.contains(STAND_IN), "{line}: {text}");
    };

    for line in ["wallet xpub", "wallet xpub --network local", "wallet xpub --network testnet-data/network.toml"] {
        shell.check(line, 0, STAND_IN);
    }
    for option in ["-w my.wallet", "--network devnet", "--rpc 1", "--cookie c", "--light 127.0.0.1:1"] {
        without_alice(&format!("xpub {option}"), 2, "the local testnet is stopped");
    }
    fs::write(root.path().join("words"), "abandon ".repeat(11) + "about").expect("written");
    without_alice("passphrase", 2, "create --network local");
    without_alice("sweep --words-file words", 2, "create --network local");

    let folder = root.path().join(".tallystick");
    without_alice("restore --network local --no-passphrase --words-file words", 0, ".tallystick/wallet");
    fs::remove_dir_all(&folder).expect("removed");
    without_alice("new --no-passphrase", 0, "needs --network local");
    without_alice("send bob 1", 2, "`tally wallet -w alice send bob 1`");

    for (line, code, part) in [
        ("wallet -w carl send bob 1 --yes", 2, "there is no wallet file carl"),
        ("wallet -w .tallystick/wallet send bob 1 --yes", 2, "but this wallet is not"),
        ("wallet -w bob retry 1 alice --yes", 2, "'alice'"),
    ] {
        let text = shell.check(line, code, part);
        assert!(!text.contains("-w alice"), "{line}: {text}");
    }

    fs::write(folder.join("wallet"), "damaged").expect("written");
    without_alice("xpub", 1, ".tallystick/wallet");
    fs::remove_dir_all(&folder).expect("removed");
    symlink("unmounted", &folder).expect("linked");
    without_alice("xpub", 2, ".tallystick");
}

#[test]
fn own_wallets_follow_a_restart() {
    let root = directory_below_no_testnet();
    let shell = Shell::at(&root.path().join("here"));
    shell.check("wallet -w new create --no-passphrase --network local", 2, "`tally testnet up`");

    drop(shell.up());
    shell.check("wallet -w new create --no-passphrase --network local", 0, "for local-");
    let old_port = "--network testnet-data/network.toml --rpc 127.0.0.1:0 --cookie testnet-data/node-1/.cookie";
    shell.check(&format!("wallet -w old create --no-passphrase {old_port}"), 0, "for local-");

    // A crash leaves the cookie behind.
    fs::write(shell.dir.join("testnet-data/node-1/.cookie"), "__cookie__:old").expect("written");
    shell.check("wallet -w new balance", 5, "start it again with `tally testnet up`");
    shell.check("node rpc getblockcount", 5, "`tally testnet up`");

    let _up = shell.up();
    let elsewhere = Shell::at(root.path());
    for wallet in ["here/new", "here/old"] {
        // Only a wallet that knows Bob and reaches a node finds that it lacks funds.
        elsewhere.check(&format!("wallet -w {wallet} send bob 1 --yes"), 3, "spendable");
    }
}
