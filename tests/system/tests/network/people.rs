//! `testnet person`, many blocks on demand, and `testnet reset`.

use std::fs;

use serde_json::{Value, json};
use tally_net::files::Layout;
use tally_primitives::units::Height;
use tally_system::network::{Net, outcome, testnet, until};

const TALLY: u64 = 100_000_000;

/// Enough to double the difficulty twice if the network's date did not move on.
const BLOCKS: u32 = 90;

const SPACING: u32 = 1;

/// Runs a command with `--json`, and reads what it prints.
#[track_caller]
fn answer(layout: &Layout, words: &[&str]) -> Value {
    let (code, stdout, stderr) = outcome(testnet(words).args(["--json", "--dir"]).arg(layout.dir()));
    assert_eq!(code, 0, "{words:?}: {stderr}");
    serde_json::from_str(&stdout).expect("JSON")
}

fn confirmed(net: &Net, person: &str) -> Value {
    net.wallet(person, &["balance"])["confirmed"].clone()
}

#[test]
fn a_new_person_outlives_restarts_and_resets() {
    let dir = tempfile::tempdir().expect("a directory");
    let spacing = SPACING.to_string();
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--spacing", &spacing]);
    let layout = net.layout.clone();
    let carol = answer(&layout, &["person", "carol", "--with", "50"]);
    assert_eq!(
        (&carol["from"], &carol["amount"]),
        (&json!("alice"), &json!(50 * TALLY)),
        "the miners have nothing yet"
    );
    until("both nodes have the payment", || {
        (0..2).all(|node| net.client(node).mempool_info().expect("an answer").size == 1).then_some(())
    });

    let first = net.client(0).header(&net.client(0).best_block_hash().expect("a tip")).expect("a header");
    let mined = answer(&layout, &["mine", "1", &BLOCKS.to_string()]);
    assert_eq!((&mined["blocks"], &mined["height"]), (&json!(BLOCKS), &json!(BLOCKS)));
    net.in_sync();
    let tip = net.client(1).header(&net.client(1).best_block_hash().expect("a tip")).expect("a header");
    assert!(tip.time - first.time >= BLOCKS * SPACING, "{} s for {BLOCKS} blocks", tip.time - first.time);
    assert!(tip.difficulty < 1.5, "blocks became harder: {}", tip.difficulty);
    assert_eq!(confirmed(&net, "carol"), 50 * TALLY);
    assert_eq!(net.end().0, 0);

    // The nodes have other ports now, but still the network's date.
    let net = Net::up(dir.path(), &[]);
    let (code, stdout, stderr) =
        outcome(testnet(["pay", "1.5", "--from", "carol", "--to", "alice", "--dir"]).arg(dir.path()));
    assert!(code == 0 && stdout.starts_with("carol paid 1.5 TALLY to alice"), "{stdout}{stderr}");
    answer(&layout, &["mine", "node-2"]);
    net.in_sync();
    let later = net.client(0).header(&net.client(0).best_block_hash().expect("a tip")).expect("a header");
    assert!(later.time >= tip.time + SPACING, "{} after {}", later.time, tip.time);

    // A running network is stopped first.
    let genesis = net.client(0).blockchain_info().expect("an answer").genesishash;
    let begun = answer(&layout, &["reset", "--spacing", "7"]);
    assert_eq!(begun, json!({ "people": ["alice", "bob", "miner", "carol"], "spacing_seconds": 7 }));
    let net = Net::up(dir.path(), &["--spacing", "9"]);
    let info = net.client(0).blockchain_info().expect("an answer");
    assert!(info.genesishash != genesis && info.blocks == Height::GENESIS);
    assert_eq!([confirmed(&net, "alice"), confirmed(&net, "carol")], [json!(1000 * TALLY), json!(50 * TALLY)]);
    assert_eq!(net.wallet("carol", &["history"]).as_array().map(Vec::len), Some(1), "nothing of the old chain");
    let (code, said) = net.end();
    assert!(code == 0 && said.contains("note: blocks stay 7 s apart"), "{said}");

    // Without --yes, carol's wallet is not deleted.
    let down = answer(&layout, &["down", "--delete"]);
    assert_eq!(down["deleted"], true);
    assert!(layout.wallet("carol").exists() && !layout.wallet("alice").exists());
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);
    assert_eq!(confirmed(&net, "carol"), 50 * TALLY);
    assert_eq!(net.end().0, 0);
    answer(&layout, &["down", "--delete", "--yes"]);
    assert!(!dir.path().exists());
}

#[test]
fn a_reset_keeps_addresses_policies_and_labels() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);
    let layout = net.layout.clone();
    // More addresses than a wallet looks at that was restored from its words.
    let addresses: Vec<Value> = (0..25).map(|_| net.wallet("bob", &["address", "--new"])["address"].clone()).collect();
    let last = addresses[24].as_str().expect("an address");
    net.wallet("bob", &["label", last, "rent"]);
    let key = net.wallet("bob", &["policy", "key"]);
    let savings = net.wallet("bob", &["policy", "add", "savings", "me and after(height 3)", "--yes"]);
    answer(&layout, &["reset"]);
    drop(net);

    let net = Net::up(dir.path(), &[]);
    answer(&layout, &["pay", "2", "--to", last]);
    answer(&layout, &["mine", "node-1"]);
    assert_eq!(confirmed(&net, "bob"), 1002 * TALLY, "his old address is still his");
    let known = net.wallet("bob", &["addresses"]);
    assert!(known.as_array().expect("a list").iter().any(|known| known["address"] == last && known["label"] == "rent"));
    assert_eq!(net.wallet("bob", &["policy", "show", "savings"])["address"], savings["address"]);
    assert_ne!(net.wallet("bob", &["policy", "key"]), key, "somebody may have that key");
}

#[test]
fn a_reset_keeps_the_current_address() {
    let dir = tempfile::tempdir().expect("a directory");
    let address = |net: &Net, options: &[&str]| net.wallet("bob", &[&["address"], options].concat())["address"].clone();
    let mut net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);

    // The current address lies between others that were given out.
    net.wallet("bob", &["label", address(&net, &[]).as_str().expect("an address"), "rent"]);
    address(&net, &["--new"]);
    let current = address(&net, &[]);
    address(&net, &["--new"]);
    let all = net.wallet("bob", &["addresses"]);

    for _ in 0..2 {
        answer(&net.layout, &["reset"]);
        drop(net);
        net = Net::up(dir.path(), &[]);
        assert_eq!(address(&net, &[]), current);
        assert_eq!(net.wallet("bob", &["addresses"]), all);
    }
}

#[test]
fn people_can_be_added_at_once() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);
    let layout = &net.layout;

    let added: Vec<Value> = std::thread::scope(|scope| {
        let add = |seat| scope.spawn(move || answer(layout, &["person", &format!("student-{seat}"), "--with", "0"]));
        let commands: Vec<_> = (1..=12).map(add).collect();
        commands.into_iter().map(|command| command.join().expect("the person is added")).collect()
    });

    until("the wallets know everybody", || {
        let names = fs::read_to_string(layout.people_names()).expect("a file");
        let is_known = |person: &Value| names.contains(&format!("= {}", person["address"]));
        added.iter().all(is_known).then_some(())
    });
    let (code, said) = net.end();
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_second_gift_keeps_the_home_node() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "3", "--hashrate", "0"]);
    let web = net.report["web"].as_str().expect("a URL");

    answer(&net.layout, &["person", "carol", "--with", "0"]);
    let shown_home = until("the control room shows Carol", || {
        let state: Value = ureq::get(format!("{web}/api/state")).call().ok()?.body_mut().read_json().ok()?;
        state["wallets"].as_array()?.iter().find(|wallet| wallet["name"] == "carol")?["node"].as_u64()
    });
    assert_eq!(shown_home, 2);

    answer(&net.layout, &["person", "carol", "--with", "5"]);
    let settings = fs::read_to_string(net.layout.wallet_config("carol")).expect("a file");
    let first_asked = settings.lines().find_map(|line| line.strip_prefix("url = "));
    assert_eq!(first_asked, Some(net.report["nodes"][2]["rpc"].to_string().as_str()));
}

#[test]
fn history_and_explorer_name_the_payer() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    net.control(&["pay", "12.5"]);
    net.control(&["mine"]);
    assert_eq!(net.wallet("bob", &["history"])[0]["from"], "alice");

    // Bob's change goes to another address, and is unconfirmed.
    let fee = net.control(&["pay", "20", "--from", "bob", "--to", "alice"])["fee"].as_u64().expect("notches");
    let left = 9925 * TALLY / 10 - fee;

    let page = |path: &str| {
        let url = format!("{}{path}", net.report["nodes"][0]["web"].as_str().expect("an explorer"));
        ureq::get(url).call().expect("a page").body_mut().read_to_string().expect("text")
    };
    assert!(page("/block/1").contains("alice → bob 12.5 TALLY"));

    let bobs = page("/search?q=bob");
    for text in [&format!("{}.{:08}", left / TALLY, left % TALLY), "bob → alice", "alice → bob"] {
        assert!(bobs.contains(text), "{text}: {bobs}");
    }
    assert!(!bobs.contains("at least"), "{bobs}");

    net.control(&["person", "dora"]);
    let doras = page("/search?q=dora");
    assert!(doras.contains("at all its addresses") && !doras.contains("at least"), "{doras}");

    // Without the list of his addresses, the page cannot find his change.
    fs::remove_file(net.layout.dir().join("bob.wallet.addresses")).expect("the list is there");
    let bobs = page("/search?q=bob");
    assert!(bobs.contains("at least"), "{bobs}");
}
