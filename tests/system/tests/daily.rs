//! Everyday work with the local testnet: start it, pay, wait, look, and guess commands.

use std::fs;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use crate::user::{User, eventually};

#[test]
fn a_day_in_a_clone() {
    let mut user = User::new();
    // `./testnet/up` makes this directory.
    fs::create_dir_all(user.directory.join("testnet/data")).unwrap();
    user.start_testnet();
    assert!(user.directory.join("testnet/data/network.toml").exists());

    user.directory.push("wallet/cli");
    fs::create_dir_all(&user.directory).unwrap();
    spend_a_day(&user);
}

#[test]
fn a_day_with_tally_installed() {
    let mut user = User::new();
    // No other program of ours is beside it.
    let installed = user.home.path().join("tally");
    assert!(Command::new("cp").arg(&user.program).arg(&installed).status().unwrap().success());
    user.program = installed;

    user.start_testnet();
    spend_a_day(&user);
}

#[test]
fn views_name_the_owners_of_change_and_rewards() {
    let user = User::new();
    user.start_testnet();
    let carol = user.json("testnet person carol --with 0")["address"].as_str().unwrap().to_owned();
    let node = user.json("testnet status")["nodes"][0].clone();
    let page = |path: &str| {
        let url = format!("{}/{path}", node["web"].as_str().unwrap());
        ureq::get(url).call().unwrap().body_mut().read_to_string().unwrap()
    };

    // Carol's only coin is a reward, so each later payment spends change.
    user.sees(&format!("testnet rpc generatetoaddress 1 {carol}"), &[]);
    user.sees("testnet mine --blocks 11", &[]);
    assert!(eventually(|| user.json("testnet rpc getblockcount --node 2") == 12));
    for payment in ["bob 1", "bob 2", "carol 3"] {
        user.sees(&format!("wallet -w carol send {payment} --yes"), &[]);
    }
    assert!(eventually(|| user.json("show mempool")["count"] == 3));
    user.sees("testnet mine", &[]);

    user.sees("show 13", &["carol → bob 1\n", "carol → bob 2\n", "carol → carol 3\n"]);
    let block = page("block/13");
    assert_eq!(block.matches(">carol → bob<").count(), 2, "its rows: {block}");
    for coin in ["carol → bob 1 TALLY", "carol → bob 2 TALLY", "carol → carol 3 TALLY"] {
        assert!(block.contains(coin), "{coin}: {block}");
    }

    let history = user.json("wallet -w carol history");
    let rewards = history.as_array().unwrap().iter().filter(|entry| entry["reward"] == true);
    let coinbase = &user.json("show 1")["transactions"][0]["txid"];
    assert_eq!(rewards.map(|entry| &entry["txid"]).collect::<Vec<_>>(), [coinbase]);
    user.sees("wallet -w carol history", &["(reward)"]);

    let list = user.directory.join("testnet-data/carol.wallet.addresses");
    assert!(list.exists());
    std::fs::write(user.directory.join("secret"), "correct horse battery staple").unwrap();
    user.sees("wallet -w carol passphrase --new-passphrase-file secret", &[]);
    assert!(!list.exists(), "a passphrase hides the addresses");
    user.start("testnet pay 1 --from carol --to bob").ends(2, &["carol.wallet passphrase --remove`"]);
}

#[test]
fn views_show_a_memo_as_it_is() {
    let user = User::new();
    user.start_testnet();

    user.sees("wallet partial create bob 1 --memo `wallet` --output draft", &[]);
    user.sees("wallet sign draft --yes --output draft", &["Memo: `wallet`"]);
    let txid = user.json("wallet partial broadcast draft")["txid"].clone();
    user.sees(&format!("show {}", txid.as_str().unwrap()), &["Memo: `wallet`"]);
}

fn spend_a_day(user: &User) {
    pay_and_look(user);
    use_a_wallet_and_a_miner(user);
    guess_commands(user);

    user.sees("testnet split 1", &[]);
    user.sees("testnet status", &["`tally testnet heal`", "Control room: http://127.0.0.1:"]);
    user.sees("testnet stop", &[]);
    user.sees("testnet logs", &["node-1  ", "node-2  ", "DEBUG"]);
    user.start("testnet rpc getblockcount").ends(5, &["tally testnet up"]);
}

fn pay_and_look(user: &User) {
    let paying = user.start("wallet send Bob 12.5 --wait --yes").shows("Sent in transaction").shows("`tally testnet ");
    let id = format!("{}…", user.newest_id());
    user.sees("show mempool", &["alice → bob 12.5"]);
    user.sees("testnet mine", &[]);
    paying.ends(0, &["you have no wallet", "Confirmed in block 1, mined by node-1."]);

    user.sees("show", &["alice → bob 12.5"]);
    user.sees("show 1", &["Block 1, mined by node-1", "reward"]);
    user.sees(&format!("show {id}:0"), &[&id[..8]]);
    user.sees("show bob", &["1012.5"]);
    user.sees(&format!("show {id}"), &["Its way   node-1", "0 ms  from a wallet, and mined it in block 1"]);
    check_raw_bytes(user, &id);
    user.sees(&format!("wallet transaction {id}"), &["bob"]);

    let showing = user.start(&format!("show {id} --wait=3"));
    user.sees("testnet mine --blocks 2", &[]);
    showing.ends(0, &["3 confirmations"]);
    assert_eq!(user.json("testnet rpc getblockcount"), 3);
    assert!(eventually(|| user.json("testnet rpc getblockcount --node 2") == 3));
    user.sees("show --node 2", &["alice → bob 12.5"]);

    user.sees("testnet open", &["/#token="]);
    let explorer = user.json("testnet status")["nodes"][1]["web"].clone();
    assert_eq!(user.json("testnet open 1 --node 2")["url"], format!("{}/search?q=1", explorer.as_str().unwrap()));
}

fn check_raw_bytes(user: &User, id: &str) {
    let txid = user.json(&format!("show {id}"))["txid"].clone();
    let raw = user.json(&format!("testnet rpc getrawtransaction {}", txid.as_str().unwrap()));
    let raw = raw.as_str().unwrap();
    user.sees(&format!("show {raw}"), &["alice → bob 12.5, already in block 1", "✓ IN-04 to IN-07"]);

    // With another version, it is another transaction that spends the same coin.
    let changed = format!("show 02{}", &raw[2..]);
    user.sees(&changed, &["not sent", &format!("double spend: {id:.8} spent coin"), "check_coin_exists", "✗ IN-06"]);
    assert_eq!(user.json(&changed)["valid"], false);
    user.start(&format!("show {raw}00")).ends(2, &["neither a transaction"]);
}

fn use_a_wallet_and_a_miner(user: &User) {
    let created = user.json("wallet -w mine.wallet create --network local --no-passphrase");
    user.sees(&format!("testnet pay 5 --from Alice --to {}", created["address"].as_str().unwrap()), &[]);

    let log = user.start("testnet logs node-2 --follow").shows("INFO");
    user.sees("testnet mine", &[]);
    log.shows("height=4");
    assert_eq!(user.json("wallet -w mine.wallet balance")["confirmed"], 500_000_000);
    user.sees("wallet -w mine.wallet sweep --from-wallet bob --dry-run", &["bob.wallet", "1012.4"]);

    let _miner = user.start("miner run --network local --address bob --threads 1");
    assert!(eventually(|| user.json("testnet rpc getblockcount").as_u64() > Some(4)));
}

fn guess_commands(user: &User) {
    for (typed, right) in [
        ("up", "testnet up"),
        ("send bob 5", "wallet send bob 5"),
        ("attack", "testnet attack"),
        ("pay bob 5", "wallet send bob 5"),
        ("testnet pay bob 5", "testnet pay 5 --to bob"),
        ("testnet faucet", "testnet pay 5 --to ADDRESS"),
        ("testnet mine 10", "testnet mine --blocks 10"),
        ("testnet join", "testnet heal"),
    ] {
        user.start(typed).ends(2, &[&format!("`tally {right}`")]);
    }
    user.sees("status", &["node-2"]);
    user.sees("block 1", &["Block 1, mined by node-1"]);
    user.start("testnet mine 2").ends(0, &["node-2 mined", "`tally testnet mine --blocks 2`"]);
    user.sees("wallet balance alice", &["confirmed"]);
    user.start("wallet send bob 5 --from alice").ends(2, &["alice send bob 5"]);
}

#[test]
fn waiting_never_loses_or_repeats_a_payment() {
    let user = User::new();
    user.start_testnet();
    let send = |amount: u32| user.start(&format!("wallet send bob {amount} --yes --wait")).shows("Sent in transaction");

    // Both kinds of wait follow a fee bump.
    let waiting = send(1);
    let first = format!("{}…", user.newest_id());
    let bumped = user.json(&format!("wallet bump {first} --yes"));
    user.sees("testnet mine", &[]);
    waiting.ends(0, &[bumped["txid"].as_str().unwrap(), "Confirmed in block 1"]);
    user.sees(&format!("show {first} --wait"), &[bumped["txid"].as_str().unwrap()]);
    assert_eq!(user.json("wallet orders")[0]["in_doubt"], false);
    assert_eq!(user.json("wallet retry 1 --wait")["height"], 1);

    // An equal payment is a second one while the wait lives, and the same one after its interruption.
    let waiting = send(2);
    assert_eq!(user.json("wallet send bob 2 --yes")["order"], 3);
    kill_process(Pid::from_child(&waiting.child), Signal::TERM).unwrap();
    waiting.ends(6, &["sent as order 2", "interrupted"]);
    assert_eq!(user.json("wallet send bob 2 --yes")["order"], 2);

    user.start("wallet send bob 3 --yes --wait --timeout 0")
        .ends(6, &["0 of 1", "wallet --wallet alice retry 4-", " --wait`"]);

    let waiting = send(4);
    let cancelled = format!("{}…", user.newest_id());
    user.json(&format!("wallet cancel {cancelled} --yes"));
    waiting.ends(6, &["order 5", "cancelling"]);
    user.start(&format!("show {cancelled} --wait")).ends(6, &["cancelled"]);
}
