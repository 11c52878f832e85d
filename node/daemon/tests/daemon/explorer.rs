//! The explorer: every page as HTML and JSON, a payment followed through them, and requests that must be refused.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tally_node_core::testing::{self, allocations, key, lock_of, outputs_of, params, rich_key};
use tally_primitives::address::Address;
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::{Txid, sha256};
use tally_primitives::spending::{Preimage, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_testing::node::{Place, TestNode, somebody, wait_for};

use super::http::exchange;

mod coins;
mod finding;
mod forks;
mod home;
mod limits;
mod live;
mod making;
mod queue;
mod reorgs;

const FEE: u64 = 5000;

pub struct Answer {
    pub status: u16,
    pub head: String,
    pub body: String,
}

impl Answer {
    pub fn header(&self, name: &str) -> Option<&str> {
        let lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error} in {}", self.body))
    }
}

/// Sends one request with these header lines.
pub fn request(node: &TestNode, method: &str, path: &str, lines: &[&str]) -> Answer {
    let mut request = format!("{method} {path} HTTP/1.1\r\nConnection: close\r\n");
    for line in lines {
        request.push_str(&format!("{line}\r\n"));
    }
    request.push_str("\r\n");
    let answer = exchange(node.file.web.unwrap(), request);
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no end of headers in {answer:?}"));
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap();
    Answer { status, head: head.to_owned(), body: body.to_owned() }
}

pub fn get(node: &TestNode, path: &str) -> Answer {
    request(node, "GET", path, &["Host: localhost", "Accept: text/html,*/*;q=0.8"])
}

/// An HTML page that must exist.
fn html(node: &TestNode, path: &str) -> String {
    let answer = get(node, path);
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    assert_eq!(answer.header("content-type"), Some("text/html; charset=utf-8"), "{path}");
    answer.body
}

/// The same page as JSON.
fn data(node: &TestNode, path: &str) -> Value {
    let answer = request(node, "GET", path, &["Host: localhost", "Accept: application/json"]);
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    assert_eq!(answer.header("content-type"), Some("application/json"), "{path}");
    answer.json()
}

/// The text of a page, with one space in place of each run of tags.
fn words(page: &str) -> String {
    let texts = page.split('<').filter_map(|part| Some(part.split_once('>')?.1));
    texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

fn submit(node: &TestNode, block: &Block) {
    node.call("submitblock", &[json!(hex::encode(block.to_bytes()))]);
}

fn start(place: &Place) -> TestNode {
    place.start("node", &["--web-listen", "127.0.0.1:0"])
}

fn send(node: &TestNode, transaction: &Transaction) -> Txid {
    node.call("sendrawtransaction", &[json!(hex::encode(encode::encode(transaction)))]);
    transaction.txid()
}

/// Pays the genesis coin with this number, minus a fee, to a lock, with a memo.
fn pay(number: usize, lock: tally_primitives::hash::LockHash, memo: &[u8]) -> Transaction {
    pay_with_fee(number, lock, memo, FEE)
}

fn pay_with_fee(number: usize, lock: tally_primitives::hash::LockHash, memo: &[u8], fee: u64) -> Transaction {
    let params = params();
    let coin = allocations(&params)[number];
    let value = coin.1.value.checked_sub(Amount::from_notches(fee)).unwrap();
    let mut payment = testing::spend(&params, &rich_key(), &[coin], vec![Output { value, lock }]);
    payment.memo = memo.to_vec();
    payment.sign(&rich_key(), &params.genesis_hash(), &[coin.1]);
    payment
}

fn address(lock: tally_primitives::hash::LockHash) -> Address {
    Address::new(params().address_prefix.clone(), lock)
}

fn find<'a>(list: &'a Value, field: &str, value: &Value) -> &'a Value {
    let rows = list.as_array().unwrap_or_else(|| panic!("no list: {list}"));
    rows.iter().find(|row| row[field] == *value).unwrap_or_else(|| panic!("no {field} {value} in {list}"))
}

#[test]
fn every_page_is_html_and_json() {
    let place = Place::new(&params());
    let node = start(&place);
    let hashes = node.generate(20);
    let payment = pay(0, lock_of(&key(5)), b"hello");
    send(&node, &payment);
    let genesis = params().genesis();
    let paths = [
        "/".to_owned(),
        "/?before=4".to_owned(),
        "/block/20".to_owned(),
        format!("/block/{}", hashes[3]),
        format!("/block/{}", genesis.hash()),
        format!("/tx/{}", payment.txid()),
        format!("/tx/{}", genesis.transactions[0].txid()),
        format!("/address/{}", somebody()),
        format!("/address/{}", address(lock_of(&key(99)))),
        "/mempool".to_owned(),
        "/peers".to_owned(),
        "/forks".to_owned(),
    ];
    let script_hash = format!("sha256-{}", STANDARD.encode(sha256(get(&node, "/live.js").body.as_bytes())));
    for path in &paths {
        let page = html(&node, path);
        for part in ["<!DOCTYPE html>", "<h1>", "action=\"/search\"", "/style.css", "</html>"] {
            assert!(page.contains(part), "{path} has no {part}");
        }
        assert_eq!(page.matches("<script").count(), 1, "{path}");
        assert!(!page.contains(" style="), "{path}");
        let value = data(&node, path);
        let suffixed = match path.split_once('?') {
            Some((path, query)) => format!("{}.json?{query}", if path == "/" { "/index" } else { path }),
            None => format!("{}.json", if path == "/" { "/index" } else { path }),
        };
        let again = get(&node, &suffixed);
        assert_eq!(again.header("content-type"), Some("application/json"), "{suffixed}");
        let (value, again) = (value.as_object().unwrap(), again.json());
        assert_eq!(value.keys().collect::<Vec<_>>(), again.as_object().unwrap().keys().collect::<Vec<_>>());
        assert!(!value.is_empty());
        let policy = get(&node, path).header("content-security-policy").unwrap().to_owned();
        assert!(policy.starts_with(&format!("default-src 'none'; script-src '{script_hash}';")), "{policy}");
    }
    for style in ["/style.css", "/explorer.css"] {
        assert_eq!(get(&node, style).header("content-type"), Some("text/css; charset=utf-8"));
    }
    let tip = data(&node, "/");
    assert_eq!((&tip["height"], &tip["hash"]), (&json!(20), &json!(hashes[19])));
    assert_eq!(tip["mempool"]["transactions"], json!(1));
    assert_eq!(tip["blocks"][0]["miner"], json!(somebody()));
    let block = data(&node, "/block/20");
    assert_eq!((&block["confirmations"], &block["body"]["transactions"][0]["position"]), (&json!(1), &json!(0)));
    assert!(html(&node, "/block/20").contains("low enough: the block’s hash"));
}

#[test]
fn pages_follow_a_payment_into_its_block() {
    let place = Place::new(&params());
    let node = start(&place);
    node.generate(1);
    let payment = pay(7, lock_of(&key(5)), b"for the bread");
    let txid = send(&node, &payment);
    let path = format!("/address/{}", address(lock_of(&key(5))));
    let link = format!("href=\"/tx/{txid}\"");
    wait_for("the address shows the payment", || html(&node, &path).contains(&link).then_some(()));
    let shown = data(&node, &path);
    assert_eq!((&shown["balance"], &shown["waiting"][0]["txid"]), (&json!(0), &json!(txid)));
    assert_eq!(shown["pending_received"], json!(payment.outputs[0].value));
    assert!(html(&node, "/mempool").contains(&link));
    let waiting = html(&node, &format!("/tx/{txid}"));
    assert!(waiting.contains("Unconfirmed") && waiting.contains("for the bread"), "{waiting}");
    let source = allocations(&params())[7].0;
    let parent = data(&node, &format!("/tx/{}", source.txid));
    assert_eq!(find(&parent["outputs"], "index", &json!(7))["spent_by"], json!(txid));

    let block = node.generate(1)[0];
    let page = data(&node, &format!("/tx/{txid}"));
    assert_eq!((&page["place"]["status"], &page["place"]["block"]), (&json!("confirmed"), &json!(block)));
    assert_eq!((&page["fee"], &page["place"]["confirmations"]), (&json!(FEE), &json!(1)));
    assert_eq!(page["fee_rate"], json!(FEE * 1000 / payment.encoded_size() as u64));
    assert_eq!(page["inputs"][0]["coin"]["address"], json!(address(lock_of(&rich_key()))));
    assert_eq!(page["inputs"][0]["witness"]["valid"], json!(true));
    assert_eq!(page["outputs"][0]["fate"], json!("unspent"));
    assert!(html(&node, &format!("/tx/{txid}")).contains("signature 1 of 1 is this key"));
    let listed = data(&node, &format!("/block/{block}"));
    let row = find(&listed["body"]["transactions"], "txid", &json!(txid));
    assert_eq!((&row["fee"], &listed["body"]["fees"]), (&json!(FEE), &json!(FEE)));
    let shown = data(&node, &path);
    assert_eq!((&shown["balance"], &shown["history"][0]["txid"]), (&json!(payment.outputs[0].value), &json!(txid)));
    assert_eq!(shown["coins"][0]["outpoint"]["txid"], json!(txid));

    // The parent's output is shown as spent, although no index records the spender; the other outputs are not.
    let parent = data(&node, &format!("/tx/{}", source.txid));
    let spent = find(&parent["outputs"], "index", &json!(7));
    assert_eq!((&spent["fate"], &spent["spent_by"], &spent["spent_at"]), (&json!("spent"), &json!(txid), &json!(2)));
    assert_eq!(find(&parent["outputs"], "index", &json!(6))["fate"], json!("unspent"));
}

/// A lock whose policy has several branches, and a witness that satisfies one of them.
fn vault() -> (SpendingPolicy, SpendingPolicy, Preimage) {
    let secret = Preimage::from_bytes([9; 32]);
    let used = SpendingPolicy::Threshold {
        required: 4,
        of: vec![
            SpendingPolicy::Key(key(5).public_key()),
            SpendingPolicy::Preimage(secret.hash()),
            SpendingPolicy::After(Height::new(2)),
            SpendingPolicy::Older(2),
        ],
    };
    let recovery = SpendingPolicy::Key(key(6).public_key());
    let whole = SpendingPolicy::Threshold { required: 1, of: vec![used.clone(), recovery.clone()] };
    let shown = SpendingPolicy::Threshold { required: 1, of: vec![used, SpendingPolicy::Opaque(recovery.hash())] };
    assert_eq!(whole.hash(), shown.hash());
    (whole, shown, secret)
}

#[test]
fn a_policy_shows_revealed_and_hidden_branches() {
    let place = Place::new(&params());
    let node = start(&place);
    let params = params();
    let (whole, shown, secret) = vault();
    let funding = pay(0, whole.hash(), b"");
    send(&node, &funding);
    node.generate(2);
    let (outpoint, coin) = outputs_of(&funding)[0];
    let value = coin.value.checked_sub(Amount::from_notches(FEE)).unwrap();
    let witness = Witness { policy: shown, signatures: Vec::new(), preimages: vec![secret] };
    let outputs = vec![Output { value, lock: lock_of(&key(8)) }];
    let mut opening =
        Transaction { version: CURRENT_VERSION, inputs: vec![Input { outpoint, witness }], outputs, memo: Vec::new() };
    let sighash = opening.sighash(&params.genesis_hash(), &[coin]);
    opening.inputs[0].witness.signatures = vec![key(5).sign(&sighash)];
    let txid = send(&node, &opening);
    node.generate(1);

    let page = data(&node, &format!("/tx/{txid}"));
    assert_eq!(page["sighash"], json!(sighash));
    let witness = &page["inputs"][0]["witness"];
    assert_eq!((&witness["valid"], &witness["policy_hash"]), (&json!(true), &json!(coin.lock)));
    assert!(witness["rules"].as_array().unwrap().iter().all(|rule| rule["holds"] == json!(true)), "{witness}");
    let branches = &witness["policy"]["branches"];
    assert_eq!((&branches[0]["state"], &branches[1]["state"]), (&json!("satisfied"), &json!("hidden")));
    let states: Vec<_> = branches[0]["branches"].as_array().unwrap().iter().map(|leaf| &leaf["state"]).collect();
    assert_eq!(states, [&json!("satisfied"); 4]);
    let drawn = html(&node, &format!("/tx/{txid}"));
    for part in [
        "1 of these 2",
        "not revealed",
        "Height 2 or later",
        "2 blocks or more after the coin",
        "signature 1 of 1 is this key",
        "preimage 1 of 1 is what was asked for",
        "IN-06",
        &hex::encode([9; 32]),
        &sighash.to_string(),
    ] {
        assert!(drawn.contains(part), "no {part} in {drawn}");
    }
    // The recovery key was never revealed.
    assert!(!drawn.contains(&key(6).public_key().to_string()));
}

#[test]
fn a_block_says_who_mined_it() {
    let place = Place::new(&params());
    let node = place.start("node", &["--web-listen", "127.0.0.1:0", "--mine-name", "node-7"]);
    node.generate(1);
    let (tip, block) = (data(&node, "/"), data(&node, "/block/1"));
    assert_eq!((&tip["blocks"][0]["miner_name"], &block["body"]["miner"]), (&json!("node-7"), &json!("node-7")));
    assert_eq!(tip["blocks"][1]["miner_name"], Value::Null, "genesis");
    assert!(html(&node, "/").contains("node-7") && html(&node, "/block/1").contains("node-7"));
}
