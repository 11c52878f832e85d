//! The coins on a transaction's page: their names, their links, a double spend, and very many of them.

use serde_json::{Value, json};
use tally_node_core::testing::{self, BlockBuilder, allocations, key, lock_of, outputs_of, params, rich_key};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_testing::node::Place;

use super::{address, data, get, html, pay, send, start};

fn output(value: &str, owner: u64) -> Output {
    Output { value: value.parse().unwrap(), lock: lock_of(&key(owner)) }
}

/// Pays these outputs from a genesis coin, and the rest to a new address.
fn with_change(mut outputs: Vec<Output>) -> Transaction {
    let coin = allocations(&params())[0];
    let paid = Amount::checked_sum(outputs.iter().map(|output| output.value)).unwrap();
    let rest = coin.1.value.checked_sub(paid).and_then(|rest| rest.checked_sub(Amount::from_notches(190_001)));
    outputs.push(Output { value: rest.unwrap(), lock: lock_of(&key(99)) });
    testing::spend(&params(), &rich_key(), &[coin], outputs)
}

#[test]
fn names_come_only_from_the_operators_file() {
    let (place, folder) = (Place::new(&params()), tempfile::tempdir().unwrap());
    let names = folder.path().join("names.toml");
    let node = place.start("node", &["--web-listen", "127.0.0.1:0", "--web-names", names.to_str().unwrap()]);
    let path = format!("/tx/{}", send(&node, &with_change(vec![output("0.5", 5)])));
    node.generate(1);
    let page = data(&node, &path);
    assert_eq!(
        (&page["headline"], &page["outputs"][1]["role"]),
        (&json!("A payment of 0.5 TALLY"), &json!("guessed_change"))
    );
    assert_eq!(data(&node, "/block/1")["body"]["transactions"][1]["paid"], json!(50_000_000));
    assert!(html(&node, "/block/1").contains("a payment of 0.5 TALLY"));

    let [alice, bob] = [rich_key(), key(5)].map(|key| address(lock_of(&key)));
    std::fs::write(&names, format!("Alice = '{alice}'\nBob = '{bob}'")).unwrap();
    let page = html(&node, &path);
    assert!(page.contains("<h1>Alice pays Bob 0.5 TALLY</h1>") && page.contains("Change? <small>a guess"), "{page}");
    assert_eq!(data(&node, "/search?q=bob")["path"], format!("/address/{bob}"));
    assert!(html(&node, &format!("/address/{bob}")).contains("<h1>An address of Bob</h1>"));
    std::fs::write(&names, format!("'<b>' = '{bob}'")).unwrap();
    assert_eq!(data(&node, &path)["headline"], "A payment of 0.5 TALLY");
}

#[test]
fn a_lost_payment_leads_to_the_winner() {
    let place = Place::new(&params());
    let (node, params) = (start(&place), params());
    let (lost, winner) = (pay(0, lock_of(&key(5)), b""), pay(0, lock_of(&key(6)), b""));
    let txid = send(&node, &lost);
    node.generate(1);
    assert_eq!(node.call("getlosttransaction", &[json!(txid)]), Value::Null);
    let first = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS).with(winner.clone()).build();
    let second = BlockBuilder::on(&params, &first.header, Height::new(1)).build();
    for block in [first, second] {
        node.call("submitblock", &[json!(hex::encode(block.to_bytes()))]);
    }
    let page = data(&node, &format!("/tx/{txid}"));
    assert_eq!((&page["place"]["status"], &page["place"]["by"]), (&json!("stale"), &json!(winner.txid())));
    let page = html(&node, &format!("/tx/{txid}"));
    assert!(
        page.contains("coin lost") && page.contains(&format!("class=\"row\" href=\"/tx/{}\"", winner.txid())),
        "{page}"
    );
    let answer = node.call("getlosttransaction", &[json!(txid)]);
    assert_eq!((&answer["replaced_by"], &answer["fee"]), (&json!(winner.txid()), &json!(super::FEE)));

    let path = format!("/tx/{}", winner.txid());
    assert_eq!(data(&node, &path)["won_against"], json!({ "txid": txid, "outcome": "double_spent" }));
    let page = html(&node, &path);
    assert!(
        page.contains("<h1>The double spend that undid") && page.contains(&format!("href=\"/tx/{txid}\"")),
        "{page}"
    );
    let found = node.call("search", &[json!(txid.to_string()[..12])]);
    assert_eq!(found, json!([{ "kind": "transaction", "id": txid }]));
}

#[test]
fn a_followed_coin_is_never_folded_away() {
    let place = Place::new(&params());
    let node = start(&place);
    let many = with_change(vec![output("0.0001", 5); 30]);
    let parent = send(&node, &many);
    let child =
        send(&node, &testing::spend(&params(), &key(5), &outputs_of(&many)[25..26], vec![output("0.00005", 6)]));
    node.generate(1);

    let link = format!("/tx/{parent}?coin=25");
    assert!(html(&node, &format!("/tx/{child}")).contains(&format!("class=\"row\" href=\"{link}\"")));
    assert!(html(&node, &link).contains(&format!("class=\"row\" href=\"/tx/{child}\"")));
    assert_eq!(get(&node, &format!("/search?q={parent}:25")).header("location"), Some(link.as_str()));
    assert_eq!(get(&node, &format!("/search?q={parent}:31")).status, 404);
    assert_eq!(node.call("gettransactionfate", &[json!(parent), json!(25)])["fates"]["25"]["spent_by"], json!(child));
}

#[test]
fn every_spender_is_found_by_clicks() {
    let place = Place::new(&params());
    let (node, params) = (start(&place), params());
    let many = with_change(vec![output("0.0001", 5); 2000]);
    let parent = send(&node, &many);
    node.generate(1);
    let coins = outputs_of(&many);
    let spend = |coins| send(&node, &testing::spend(&params, &key(5), coins, vec![output("0.00005", 6)]));
    for number in 1..40 {
        spend(&coins[number..=number]);
    }
    node.generate(1);
    let all = testing::spend(&params, &key(5), &[&coins[..1], &coins[40..689]].concat(), vec![output("0.06", 6)]);
    let last = send(&node, &all);
    node.generate(1);

    let link = format!("/spender/{parent}/0");
    for (txid, part) in [(parent, link.as_str()), (parent, "1\u{202f}998 more coins"), (last, "647 more coins")] {
        let page = html(&node, &format!("/tx/{txid}"));
        assert!(page.contains(part) && page.len() < 100_000, "{part} in {} bytes", page.len());
    }
    assert_eq!(get(&node, &link).header("location"), Some(format!("/tx/{last}").as_str()));
    assert_eq!(get(&node, &format!("/spender/{parent}/1999")).status, 404);
    assert_eq!(get(&node, &format!("{link}?after=x")).status, 400);
}

#[test]
fn an_address_with_many_coins_is_summed_whole() {
    let place = Place::new(&params());
    let node = start(&place);
    let mut last = Vec::new();
    for coin in &allocations(&params())[..3] {
        let mut outputs = vec![output("0.0001", 5); 2_000];
        let change = coin.1.value.checked_sub("0.202".parse().unwrap()).unwrap();
        outputs.push(Output { value: change, ..coin.1 });
        let payment = testing::spend(&params(), &rich_key(), &[*coin], outputs);
        send(&node, &payment);
        node.generate(1);
        last = outputs_of(&payment);
    }
    let spender = send(&node, &testing::spend(&params(), &key(5), &last[..30], vec![output("0.002", 6)]));

    let path = format!("/address/{}", address(lock_of(&key(5))));
    let page = data(&node, &path);
    assert_eq!(page["balance"], 60_000_000);
    assert_eq!(page["pending_spent"], 300_000);
    assert_eq!(page["coins"][0]["spent_by"], json!(spender));
    assert_eq!(data(&node, &format!("{path}?page=100"))["coins"][19]["height"], 3);
    assert_eq!(data(&node, &format!("{path}?page=101"))["coins"][0]["height"], 2);
    assert!(html(&node, &path).contains("in more than 5"));
}
