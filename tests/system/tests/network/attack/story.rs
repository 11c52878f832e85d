//! The README's attack, with miners that race freely. However it ends, its figures must be the chain's.

use std::process::Command;
use std::{env, thread};

use serde_json::Value;
use tally_present::human::counted;
use tally_system::network::{Background, Net, outcome};
use tally_testing::isolated;

use super::facts::{Facts, assert_says, block_with, number, record};

/// `tally testnet`. `TALLY_PROGRAM` may name another `tally`, such as a release build.
fn testnet(arguments: &[&str]) -> Command {
    let Some(tally) = env::var_os("TALLY_PROGRAM") else {
        return tally_system::network::testnet(arguments);
    };
    let mut command = isolated::command(tally);
    command.arg("testnet").args(arguments);
    command
}

fn attack_and_compare(net: &Net, options: &[&str]) {
    let mut command = testnet(&["attack", "--auto", "--dir"]);
    let (code, stdout, stderr) = outcome(command.arg(net.layout.dir()).args(options).env("LC_ALL", "C.UTF-8"));
    assert_eq!(code, 0, "{stdout}{stderr}");

    let text = format!("{stdout}{stderr}");
    println!("{options:?}: {}", text.lines().find(|line| line.contains("DOUBLE SPEND")).expect("a verdict"));
    if text.contains("NO DOUBLE SPEND") {
        return check_that_she_gave_up(net, &text);
    }

    let facts = Facts::of_checked_win(net);
    facts.check_story(&text);
    if options.contains(&"--json") {
        facts.check_json(&serde_json::from_str::<Value>(&stdout).expect("JSON"));
    } else {
        facts.check_picture(&stdout);
    }
}

/// Her blocks have gone with her node, so only `pause.rs` can count them.
fn check_that_she_gave_up(net: &Net, text: &str) {
    let record = record(&net.layout);
    let behind = number(&record["honest_blocks"]) - number(&record["attacker_blocks"]);
    assert!(behind >= number(&record["give_up_at"]), "she lost before her limit:\n{text}");

    let client = net.client(0);
    let paid_in = block_with(&client, &record["payment"]).expect("the chain has the payment");
    let end = number(&record["fork_height"]) + number(&record["honest_blocks"]);
    assert!(end <= client.block_count().expect("a height").get().into());

    let confirmations = counted(end - number(&paid_in["height"]) + 1, "confirmation");
    assert_says(text, &[format!("{behind} blocks behind and gives up. On node-1 the payment has {confirmations}.")]);
}

/// The first is the README's.
const ATTACKS: [&[&str]; 5] =
    [&[], &["--share", "0.9", "--json"], &["--share", "0.9", "--confirmations", "0"], &["--json"], &[]];

/// Attacks one network several times, so that its difficulty drifts and Alice's coins change.
fn series(options_of_up: &[&str], attacks: usize) {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up_with(&mut testnet(&["up", "--json", "--dir"]), dir.path(), options_of_up);
    for options in ATTACKS.iter().cycle().take(attacks) {
        attack_and_compare(&net, options);
    }
}

#[test]
fn the_figures_are_those_of_the_chain() {
    series(&["--spacing", "1", "--hashrate", "20k"], 3);
}

#[test]
#[ignore = "takes minutes: .ci/run attacks"]
fn sixty_attacks_end_as_they_say() {
    let thirty_attacks = || {
        thread::scope(|scope| {
            for attacks in [8, 8, 7, 7] {
                scope.spawn(move || series(&[], attacks));
            }
        });
    };
    thirty_attacks();

    let cores = thread::available_parallelism().map_or(2, usize::from);
    let spin = |_| Command::new("timeout").args(["1800", "sh", "-c", "while :; do :; done"]).spawn();
    let _busy: Vec<Background> = (0..2 * cores).map(spin).map(|child| Background(child.expect("it starts"))).collect();
    thirty_attacks();
}
