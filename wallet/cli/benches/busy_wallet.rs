//! What the last 100 blocks cost a wallet: 200 payments, or a merge of 10,000 coins.
//!
//! `cargo bench -p tally-wallet --bench busy_wallet` runs the program against a real node. The two wallets of a row take
//! turns, so that a busy machine slows both down.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic as tests do")]
#![allow(dead_code, reason = "the tests use more of their helpers")]

#[path = "../tests/contracts/support.rs"]
mod support;
#[path = "../tests/contracts/terminal.rs"]
mod terminal;

use std::time::{Duration, Instant};

use support::{Person, alice_and_bob};

const RUNS: usize = 11;
const PAYMENTS: usize = 200;
const PAYMENTS_PER_BLOCK: usize = 20;
const COINS: usize = 10_000;
const COINS_PER_TRANSACTION: usize = 2_000;

fn main() {
    println!("{:<42} {:>8} {:>8} {:>6}", "command", "before", "after", "ratio");
    measure_payments();
    measure_merge();
}

fn measure_payments() {
    let (network, busy, shop) = alice_and_bob(1);
    let send = ["send", &shop.address(), "0.01", "--yes"];

    let unused = Vec::from_iter((0..RUNS).map(|number| network.wallet(&format!("unused-{number}"))));
    unused.iter().for_each(|wallet| network.fund(wallet));
    unused.iter().for_each(|wallet| drop(wallet.text(&["balance"])));

    for number in 1..PAYMENTS {
        busy.text(&send);
        network.mine(u32::from(number % PAYMENTS_PER_BLOCK == 0));
    }
    compare("send, the first and the 200th", unused.iter(), &busy, &send);
}

fn measure_merge() {
    let (network, bank, merged) = alice_and_bob(1);
    let unmerged = network.wallet("unmerged");

    for wallet in [&unmerged, &merged] {
        let table = bank.receive("table", &format!("{},0.002\n", wallet.address()).repeat(COINS_PER_TRANSACTION));
        for _ in 0..COINS / COINS_PER_TRANSACTION {
            bank.text(&["send", "--from-csv", &table, "--yes"]);
            network.mine(1);
        }
    }
    // The wallet stores the recent parents of its coins, and those would slow down the wallet without a merge.
    network.mine(100);
    merged.text(&["coins", "merge", "--yes"]);

    let measure = |title: &str, command: &[&str]| compare(title, [&unmerged; RUNS].into_iter(), &merged, command);
    network.mine(2);
    measure("balance, 2 blocks after a merge", &["balance"]);
    network.mine(4);
    measure("balance, 6 blocks after a merge", &["balance"]);

    // Each payment spends from another transaction of the merge, which the wallet file must then store again.
    let send = ["send", &bank.address(), "0.001", "--yes"];
    measure(&format!("send, the first {RUNS} after that"), &send);
    measure(&format!("send, the next {RUNS}"), &send);
}

/// Prints the median times of a command.
fn compare<'a>(title: &str, before: impl Iterator<Item = &'a Person>, after: &Person, command: &[&str]) {
    let time = |wallet: &Person| {
        let start = Instant::now();
        wallet.text(command);
        start.elapsed()
    };
    let median = |mut times: Vec<Duration>| *times.select_nth_unstable(RUNS / 2).1;

    let (before, after) = before.map(|wallet| (time(wallet), time(after))).unzip();
    let [before, after] = [before, after].map(median);
    println!("{title:<42} {before:>8.0?} {after:>8.0?} {:>6.2}", after.div_duration_f64(before));
}
