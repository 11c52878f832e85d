//! The question that follows each of the README's uses, with the commands that answer it.

use std::fs;

use crate::user::User;

#[test]
fn why_would_i_pay_a_fee() {
    let user = User::new();
    user.start_testnet();
    user.sees("testnet crowd", &["only 2500 bytes", "block 212", "`tally testnet crowd off`", "20 TALLY", "11 blocks"]);

    let waiting = user.start("wallet send bob 1 --fee-rate 1 --yes --wait");
    let waiting = waiting.shows("Waiting: 30 payments pay more than its 1 notch/byte.").shows("To pay more");
    let id = user.newest_id();
    let bump = format!("wallet --wallet alice bump {id}");
    assert!(waiting.text().contains(&format!("To pay more: `tally {bump}`")), "{}", waiting.text());

    user.sees(&format!("wallet transaction {id}"), &[&format!("To pay more: `tally {bump}`")]);
    user.sees(&format!("show tx {id}"), &["Waiting: 30 payments pay more than its 1 notch/byte."]);

    let marked = format!("◆ {id}  alice → bob 1");
    user.sees("show mempool", &["31 payments wait.", "next block  ■■■■■■■■■ ", "4th         ■■■◆ ", &marked]);

    user.sees("testnet mine --blocks 10", &["mined 10 blocks"]);
    user.sees("show mempool", &[&marked]);

    user.sees(&format!("{bump} --yes"), &["estimate for the next block"]);
    user.sees("testnet mine", &[]);
    waiting.ends(0, &["Confirmed in block 23"]);

    user.sees("wallet send bob 2 --fee-rate 1 --yes", &[]);
    let id = user.newest_id();
    user.sees(&format!("wallet speed-up {id} --fee-rate 101 --yes"), &[]);
    user.sees("testnet mine", &[]);
    user.sees(&format!("show tx {id}"), &["in block 24"]);

    user.sees("testnet crowd off", &["The rush hour is over"]);
    user.sees("testnet mine", &[]);
    user.sees("show mempool", &["The mempool has 0 unconfirmed transactions."]);
}

/// The share is so large that the outcome does not depend on chance.
#[test]
fn why_does_nobody_do_this_to_bitcoin() {
    let user = User::new();
    fs::create_dir_all(user.directory.join("testnet/data")).unwrap();
    user.sees("testnet up --detach --nodes 2 --spacing 1 --hashrate 10k", &[]);

    let bill = [
        "Alice wants to buy goods from Bob",
        "Compared with mining openly and paying Bob:",
        "+50   took back her payment",
        "-50   shipped the goods for nothing",
        "block rewards",
        "Alice had 9 times the hardware of all others",
    ];
    user.sees("testnet attack --auto --dir testnet/data --share 0.9", &bill);
    user.sees("wallet history bob", &["+50.00000000 lost in a reorganisation"]);
    let fork = [" against ", "┬─", "✗", "alice → bob 50 TALLY is lost: a double spend"];
    user.sees("show forks", &fork);
}

#[test]
fn is_that_a_lot() {
    let user = User::new();
    user.start_testnet();

    user.sees("miner bench --seconds 1", &["of Bitcoin in January 2009", "of Bitcoin in April 2024"]);
}

#[test]
fn first_guesses_that_only_read_are_answered() {
    let user = User::new();
    user.start_testnet();
    user.sees("testnet mine --blocks 5", &[]);

    user.sees("mempool", &["The mempool has 0"]);
    user.sees("block 5", &["Block 5, mined by node-1"]);
    user.sees("show #5", &["Block 5, mined by node-1"]);
    let root = format!("Merkle root  {}", user.json("show 5")["merkleroot"].as_str().unwrap());
    user.sees("show 5", &["Its header", &root]);
    user.sees("show forks", &["2 nodes have seen no fork"]);
    user.sees("wallet balance bob", &["1000.00000000 TALLY"]);
    user.sees("wallet utxos", &["100.00000000"]);

    let hash = user.json("show 5")["hash"].as_str().unwrap().to_owned();
    let block = user.command(&format!("testnet rpc getblock {hash} 0")).output().unwrap().stdout;
    user.sees("show 5 --raw", &[String::from_utf8(block).unwrap().trim().trim_matches('"')]);
}
