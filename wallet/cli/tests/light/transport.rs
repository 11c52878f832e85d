//! The program against peers behind real connections.

use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};
use tally_local::socks::{Guests, SocksServer};
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_testing::isolated;
use tally_testing::port::ClosedPort;
use tally_wallet_core::keys::Keychain;
use tally_wallet_library::events::EventSink;
use tally_wallet_library::sources::light::chain::HeaderChain;
use tally_wallet_library::sources::light::memory::Memory;

use super::chain::{TestChain, from_stranger, output, params};
use super::finding::TestWallet;
use super::peer::TestPeer;
use super::server::serve;

/// 70 years in seconds. Headers can have dates up to 2106.
const A_LIFETIME: u32 = 70 * 365 * 86_400;

fn wallet(directory: &Path, arguments: &[&str]) -> Output {
    let mut command = isolated::command_in(env!("CARGO_BIN_EXE_wallet"), directory);
    command.args(["--wallet", "w", "--json"]).args(arguments).output().unwrap()
}

#[track_caller]
fn json(output: &Output) -> Value {
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn created(directory: &Path, light: &[&str]) -> LockHash {
    std::fs::write(directory.join("network.toml"), params().to_toml()).unwrap();
    let options = [&["create", "--no-passphrase", "--network", "network.toml"], light].concat();
    let address = json(&wallet(directory, &options))["address"].as_str().unwrap().to_owned();
    address.parse::<Address>().unwrap().lock
}

#[test]
fn every_command_works_without_a_node() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12).mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let (address, id) = serve(TestPeer::new(&chain));
    let peer = format!("{id}@{address}");
    let run = |arguments: &[&str]| wallet(directory.path(), &[arguments, &["--light", &peer]].concat());
    assert_eq!(json(&run(&["balance"]))["confirmed"], 5_000_000);
    assert_eq!(json(&run(&["history"]))[0]["confirmations"], 3);
    // Light mode cannot find coins of policies, but shows the wallet's own.
    json(&run(&["policy", "add", "later", "me and older(5 blocks)"]));
    let balance = run(&["balance"]);
    assert_eq!(json(&balance)["confirmed"], 5_000_000);
    assert!(String::from_utf8_lossy(&balance.stderr).contains("note: coins of policies are not shown"));
    json(&run(&["policy", "forget", "later", "--yes"]));
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32])).to_string();
    let sent = json(&run(&["send", &to, "0.01", "--yes"]));
    // The peer has the payment, and the wallet remembers it.
    let coins = json(&run(&["coins"]));
    let spent = coins.as_array().unwrap().iter().find(|coin| coin["status"] == "spent").unwrap();
    assert_eq!(spent["spent_by"], sent["txid"]);
    assert_eq!(json(&run(&["history"]))[0]["txid"], sent["txid"]);
    assert!(directory.path().join("w.headers").exists() && directory.path().join("w.light").exists());
}

#[test]
fn a_sweep_looks_for_each_account_by_itself() {
    let directory = tempfile::tempdir().unwrap();
    let own = created(directory.path(), &[]);
    let mut other = TestWallet::new();
    std::fs::write(directory.path().join("words"), &*TestWallet::words().reveal()).unwrap();
    let payment = |number, lock, notches| vec![from_stranger(number, vec![output(lock, notches)])];
    let mut chain = TestChain::new();
    chain.mine_empty(3).mine(payment(1, own, 3_000_000)).mine_empty(5);
    chain.mine(payment(2, other.lock(Keychain::Receive, 0), 5_000_000)).mine_empty(2);
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    let run = |arguments: &[&str]| json(&wallet(directory.path(), &[arguments, &["--light", &peer]].concat()));
    assert_eq!(run(&["balance"])["confirmed"], 3_000_000);
    let swept = run(&["sweep", "--words-file", "words", "--yes"]);
    // The wallet's own findings are still there, and the next command continues from them.
    let mut headers = HeaderChain::new(params());
    let kept = Memory::new(&directory.path().join("w"), own, params().genesis_hash(), EventSink::new(drop))
        .load(&mut headers)
        .unwrap();
    assert_eq!(kept.scanned.unwrap().height, headers.height());
    let coins = run(&["coins"]);
    let [pending, confirmed] = &coins.as_array().unwrap()[..] else { panic!("two coins: {coins}") };
    assert_eq!((&pending["value"], &confirmed["value"]), (&swept["amount"], &json!(3_000_000)));
    assert_ne!(pending["address"], confirmed["address"], "the wallet knows which of its addresses are used");
    // The chain and the wallet know enough to show a transaction.
    let shown = run(&["transaction", confirmed["txid"].as_str().unwrap()]);
    assert_eq!((&shown["height"], &shown["confirmations"], &shown["fee"]), (&json!(4), &json!(9), &Value::Null));
    assert_eq!((&shown["outputs"][0]["value"], &shown["outputs"][0]["ours"]), (&json!(3_000_000), &json!(true)));
}

#[test]
fn a_broadcast_does_not_replace_payments_unasked() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12).mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    let run = |arguments: &[&str]| wallet(directory.path(), &[arguments, &["--light", &peer]].concat());
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32])).to_string();
    let [first, second] = ["0.01", "0.02"].map(|amount| json(&run(&["send", &to, amount, "--dry-run"])));
    let broadcast =
        |payment: &Value, more: &[&str]| run(&[&["broadcast", payment["hex"].as_str().unwrap()], more].concat());
    json(&broadcast(&first, &[]));
    let refused = broadcast(&second, &[]);
    let error = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && error.contains(first["txid"].as_str().unwrap()), "{error}");
    json(&broadcast(&second, &["--replace"]));
    let coins = json(&run(&["coins"]));
    let spent = coins.as_array().unwrap().iter().find(|coin| coin["status"] == "spent").unwrap();
    assert_eq!(spent["spent_by"], second["txid"]);
}

#[test]
fn waiting_payments_can_be_changed() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12).mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    let run = |arguments: &[&str]| wallet(directory.path(), &[arguments, &["--light", &peer, "--yes"]].concat());
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32])).to_string();
    let name = |sent: &Value| sent["txid"].as_str().unwrap().to_owned();
    let fee = |sent: &Value| sent["fee"].as_u64().unwrap();
    let first = json(&run(&["send", &to, "0.01"]));
    let bumped = json(&run(&["bump", &name(&first)]));
    assert!(bumped["replaces"] == first["txid"] && fee(&bumped) > fee(&first), "{bumped}");
    let child = json(&run(&["speed-up", &name(&bumped), "--fee-rate", "9"]));
    // The child disappears too, so the next one must pay more than both.
    let cancelled = json(&run(&["cancel", &name(&bumped)]));
    assert!(fee(&cancelled) > fee(&bumped) + fee(&child), "{cancelled}");
    let again = run(&["bump", &name(&first)]);
    assert!(String::from_utf8_lossy(&again.stderr).contains("is gone: "), "{again:?}");
}

#[test]
fn a_reorganised_payment_stays_in_the_history() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let paid = from_stranger(1, vec![output(lock, 5_000_000)]);
    let mut chain = TestChain::new();
    chain.mine_empty(12);
    let mut fork = chain.clone();
    chain.mine(vec![paid.clone()]);
    fork.mine_after(61, Vec::new()).mine_empty(2);
    let mut after = TestPeer::new(&fork);
    after.takes = false;
    let [before, after] = [TestPeer::new(&chain), after].map(|peer| serve(peer).0.to_string());
    assert_eq!(json(&wallet(directory.path(), &["balance", "--light", &before]))["confirmed"], 5_000_000);
    let history = wallet(directory.path(), &["history", "--light", &after]);
    let warning = format!("the payment {} of 0.05000000 TALLY is lost: a reorganisation took it", paid.txid());
    assert!(String::from_utf8_lossy(&history.stderr).contains(&warning), "{history:?}");
    assert_eq!(json(&history)[0]["txid"], paid.txid().to_string());
}

/// Nodes disconnect a wallet that is busy with another peer.
#[test]
fn a_peer_that_hung_up_is_called_again() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12).mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let (mut liar, mut honest) = (TestPeer::hiding(&chain, 13), TestPeer::new(&chain));
    (liar.most_by_call, honest.most_by_call) = (usize::MAX, 1);
    let (liar, honest) = (serve(liar).0.to_string(), serve(honest).0.to_string());
    let balance = wallet(directory.path(), &["balance", "--light", &honest, "--light", &liar]);
    assert_eq!(json(&balance)["confirmed"], 5_000_000);
    assert!(String::from_utf8_lossy(&balance.stderr).contains("HIDES TRANSACTIONS"), "{balance:?}");
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32])).to_string();
    json(&wallet(directory.path(), &["send", &to, "0.01", "--yes", "--light", &honest]));
}

/// The peer hangs up after it has got a payment. When the wallet calls again, its mempool lacks the payment, as after a block with it.
#[test]
fn a_peer_that_hung_up_has_not_refused() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]);
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32])).to_string();
    let send = |most_by_call| {
        let mut peer = TestPeer::new(&chain);
        (peer.takes, peer.most_by_call) = (false, most_by_call);
        wallet(directory.path(), &["send", &to, "0.01", "--yes", "--light", &serve(peer).0.to_string()])
    };
    assert_eq!(send(usize::MAX).status.code(), Some(4));
    let sent = send(1);
    assert_eq!(sent.status.code(), Some(5), "{sent:?}");
    assert_eq!(serde_json::from_slice::<Value>(&sent.stdout).unwrap()["answer"], "unknown");
}

/// The disk has room for everything but the payment's copy among the findings, which is written last.
#[test]
fn a_full_disk_does_not_deny_a_sent_payment() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine((0..300).map(|number| from_stranger(number, vec![output(lock, 5_000_000)])).collect());
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    json(&wallet(directory.path(), &["balance", "--light", &peer]));
    let blocks = directory.path().join("w.light").metadata().unwrap().len().div_ceil(512);
    let to = Address::new(params().address_prefix, LockHash::from_bytes([4; 32]));
    let mut command = tally_testing::unix::with_file_limit(blocks * 512, env!("CARGO_BIN_EXE_wallet"));
    command.args(["--wallet", "w", "--json", "send", &to.to_string(), "0.5", "--yes", "--light", &peer]);
    let sent = command.env("HOME", directory.path()).current_dir(directory.path()).output().unwrap();
    assert!(String::from_utf8_lossy(&sent.stderr).contains("note: cannot use"), "{sent:?}");
    assert_eq!(json(&wallet(directory.path(), &["history", "--light", &peer]))[0]["txid"], json(&sent)["txid"]);
}

#[test]
fn peers_come_from_settings_and_lies_are_reported() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12).mine(vec![from_stranger(1, vec![output(lock, 7)])]).mine_empty(2);
    let (liar, _) = serve(TestPeer::hiding(&chain, 13));
    let (honest, _) = serve(TestPeer::new(&chain));
    let settings = format!("network = \"network.toml\"\nlight = [\"{liar}\", \"{honest}\"]\n");
    std::fs::write(directory.path().join("w.toml"), settings).unwrap();
    let balance = wallet(directory.path(), &["balance"]);
    assert_eq!(json(&balance)["confirmed"], 7);
    let told = String::from_utf8(balance.stderr).unwrap();
    assert_eq!(told.lines().count(), 1, "{told}");
    assert!(told.starts_with(&format!("warning: the peer {liar} HIDES TRANSACTIONS")), "{told}");
}

#[test]
fn the_owner_hears_of_a_single_peer() {
    let directory = tempfile::tempdir().unwrap();
    created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(12);
    let behind = serve(TestPeer::new(&chain)).0.to_string();
    chain.mine_empty(2);
    let best = serve(TestPeer::new(&chain)).0.to_string();
    let told = |other: &str| {
        let output = wallet(directory.path(), &["balance", "--light", &best, "--light", other]);
        json(&output);
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(told(&behind).starts_with("warning: everything after block 12 comes from a single peer"));
    let closed = ClosedPort::hold();
    assert!(told(&closed.address.to_string()).starts_with("warning: only one peer could be asked"));
    assert_eq!(told(&serve(TestPeer::new(&chain)).0.to_string()), "");
}

#[test]
fn useless_peers_are_named() {
    let directory = tempfile::tempdir().unwrap();
    created(directory.path(), &[]);
    let chain = TestChain::new();
    let (address, _) = serve(TestPeer::new(&chain));
    let fails = |peer: &str, code: i32, part: &str| {
        let output = wallet(directory.path(), &["balance", "--light", peer]);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.code() == Some(code) && text.contains(part), "{text}");
    };
    fails(&format!("{}@{address}", "ab".repeat(32)), 5, "as its address says");
    let closed = ClosedPort::hold();
    fails(&closed.address.to_string(), 5, "cannot be reached");
    fails("not a peer", 2, "is not an address");
    let other = wallet(directory.path(), &["balance", "--network", "devnet", "--light", &address.to_string()]);
    assert_eq!(other.status.code(), Some(5), "{other:?}");
}

/// Blocks on demand are dated ahead of every clock.
#[test]
fn own_networks_may_date_blocks_ahead() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_after(A_LIFETIME, vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    let balance = wallet(directory.path(), &["balance", "--light", &peer]);
    assert_eq!((&json(&balance)["confirmed"], &balance.stderr[..]), (&json!(5_000_000), &b""[..]));
}

#[test]
fn a_wrong_clock_is_not_the_peers_fault() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = TestChain::of(Params::testnet());
    chain.mine_after(A_LIFETIME, Vec::new());
    let peer = serve(TestPeer::new(&chain)).0.to_string();
    json(&wallet(directory.path(), &["create", "--no-passphrase", "--network", "testnet"]));
    let balance = wallet(directory.path(), &["balance", "--light", &peer]);
    let text = String::from_utf8(balance.stderr).unwrap();
    assert_eq!(balance.status.code(), Some(5), "{text}");
    assert!(text.contains(&format!("the peer {peer} dates block 1 ")), "{text}");

    let for_people = tally_process::failure::for_people(&text);
    assert!(
        for_people.ends_with(" h ahead of this machine's clock\nhint: check this machine's date and time"),
        "{text}"
    );
}

#[test]
fn a_proxy_looks_up_the_peer() {
    let directory = tempfile::tempdir().unwrap();
    let lock = created(directory.path(), &[]);
    let mut chain = TestChain::new();
    chain.mine_empty(3).mine(vec![from_stranger(1, vec![output(lock, 5_000_000)])]).mine_empty(2);
    let (address, id) = serve(TestPeer::new(&chain));
    let proxy = SocksServer::start(&[("peer.example", address)]).unwrap();
    let (peer, through) = (format!("{id}@peer.example:9"), proxy.address.to_string());
    let run = |arguments: &[&str]| wallet(directory.path(), &[&["balance", "--proxy", &through], arguments].concat());
    assert_eq!(json(&run(&["--light", &peer]))["confirmed"], 5_000_000);
    let requests = proxy.requests();
    assert!(requests.iter().all(|request| (&*request.host, request.port) == ("peer.example", 9)), "{requests:?}");
    let refused = run(&[]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("add --light HOST:PORT"), "{refused:?}");

    // A proxy with a name and an account, in the settings.
    let proxy = SocksServer::start_for(Guests::Account("me", "secret"), &[("peer.example", address)]).unwrap();
    let settings = |login: &str| {
        let port = proxy.address.port();
        let text = format!("network = 'network.toml'\nlight = ['{peer}']\nproxy = '{login}@localhost:{port}'\n");
        std::fs::write(directory.path().join("w.toml"), text).unwrap();
    };
    settings("me:secret");
    assert_eq!(json(&wallet(directory.path(), &["balance"]))["confirmed"], 5_000_000);
    settings("me:guess");
    let refused = wallet(directory.path(), &["balance"]);
    let text = String::from_utf8_lossy(&refused.stderr);
    assert!(text.contains("refuses this user or password") && !text.contains("guess"), "{text}");
}
