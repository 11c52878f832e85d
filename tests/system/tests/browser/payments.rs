//! Payments on the page.

use serde_json::{Value, json};
use tally_system::network::until;

use super::room::RoomPage;

#[test]
fn a_payment_goes_through_the_network_into_a_block() {
    let room = RoomPage::open(&["--nodes", "4", "--hashrate", "0", "--spacing", "1"]);
    room.click("#do-pay");
    room.click("#pay button");
    room.answered("#pay-answer");
    room.show("details");
    let txid = until("the payment is listed", || {
        let txid = room.browser.eval("document.querySelector('#payments li')?.dataset.txid ?? null");
        txid.as_str().map(str::to_owned)
    });
    let row = format!("#payments li[data-txid='{txid}']");
    room.sees("it waits at all nodes", || room.browser.texts(&format!("{row} .where")) == ["waits at 4 of 4 nodes"]);
    for node in 0..4 {
        let pool: Value = room.net.client(node).call("getrawmempool", vec![]).expect("it answers");
        assert_eq!(pool, json!([txid]), "node-{}", node + 1);
    }
    room.click(&format!("{row} button"));
    room.sees("its way: an entry and three steps", || room.browser.count("#way li") == 4);
    let steps = room.browser.texts("#way li");
    assert!(steps[0].starts_with("entered at node-"), "{steps:?}");
    assert!(steps[1..].iter().all(|step| step.contains(" → ")), "{steps:?}");
    assert_eq!(room.browser.count("#network .way.payment path"), 3, "and it is drawn");

    let hash = room.mine(2);
    room.sees("it is in the block", || room.browser.texts(&format!("{row} .where")) == ["in block 1"]);
    let block: Value = room.net.client(0).call("getblock", vec![json!(hash)]).expect("it answers");
    assert!(block["tx"].as_array().expect("transactions").contains(&json!(txid)), "{block}");
    room.browser.no_complaints();
}

#[test]
fn a_refused_payment_tells_why() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.click("#do-pay");
    room.browser.eval("document.querySelector('#pay [name=amount]').value = 'much'");
    room.click("#pay button");
    room.sees("the error", || room.browser.eval("document.getElementById('pay-answer').className") == "answer bad");
    let said = &room.browser.texts("#pay-answer")[0];
    assert!(said.contains("much"), "it names what is wrong: {said}");
    assert_eq!(room.browser.texts("#payments li"), Vec::<String>::new());
}

#[test]
fn a_rush_hour_shows_who_waits() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--made-for", "1k"]);
    room.click("#do-crowd");
    room.sees("the crowd's payments", || room.browser.count(".queue .tile") == 30);
    assert_eq!(room.browser.count("#do-crowd[aria-pressed=true]"), 1);

    let payers = || room.browser.eval("[...document.querySelectorAll('.queue .payers')].map((it) => it.textContent)");
    let sent = room.net.wallet("alice", &["send", "bob", "1", "--fee-rate", "1", "--yes"]);
    room.sees("Alice waits last", || payers() == json!(["", "", "", "Alice"]));
    room.sees("the reason", || room.browser.texts(".transfer .note")[0] == "waits: 30 payments are ahead of it");

    room.net.wallet("alice", &["bump", sent["txid"].as_str().expect("an id"), "--yes"]);
    room.sees("Alice is in the next block", || payers() == json!(["Alice", "", "", ""]));
    assert_eq!(room.browser.count(".queue .mark"), 1);

    room.show("details");
    room.sees("the crowd's funding and Alice's two versions", || room.browser.count("#payments li") == 3);

    room.net.control(&["crowd", "off"]);
    room.sees("no queue", || room.browser.count(".queue[hidden]") == 1);
    room.browser.no_complaints();
}
