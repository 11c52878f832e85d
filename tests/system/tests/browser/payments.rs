//! Payments on the page.

use serde_json::{Value, json};
use tally_rpc::mempool::MempoolEntry;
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
    assert_eq!(room.browser.texts("#do-crowd"), ["End rush hour"]);

    let payers = || room.browser.eval("[...document.querySelectorAll('.queue .payers')].map((it) => it.textContent)");
    let sent = room.net.wallet("alice", &["send", "bob", "1", "--fee-rate", "1", "--yes"]);
    room.sees("Alice waits last", || payers() == json!(["", "", "", "Alice"]));
    room.sees("the reason", || room.browser.texts(".transfer .note")[0] == "waits: 30 payments are ahead of it");

    room.net.wallet("alice", &["bump", sent["txid"].as_str().expect("an id"), "--yes"]);
    room.sees("Alice is in the next block", || payers() == json!(["Alice", "", "", ""]));
    assert_eq!(room.browser.count(".queue .mark"), 1);
    room.sees("one line for both versions", || room.browser.count(".transfer.lost") == 0);

    room.show("details");
    room.sees("the crowd's funding and Alice's two versions", || room.browser.count("#payments li") == 3);

    room.net.control(&["crowd", "off"]);
    room.sees("no queue", || room.browser.count(".queue[hidden]") == 1);
    room.browser.no_complaints();
}

#[test]
fn a_payer_chooses_a_fee_and_raises_it() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    room.click("#do-pay");
    assert_eq!(room.browser.count("#pay-fee-label[hidden]"), 1);
    room.click("#do-crowd");
    room.answered("#network-answer");

    let estimate = |blocks| room.net.client(0).estimate_fee(blocks).expect("it answers").feerate;
    let offered = "[...document.querySelectorAll('#pay-fee option')].map((it) => Math.round(1000 * it.value))";
    room.sees("the node's rates", || room.browser.eval(offered) == json!([estimate(1), estimate(6), 1_000]));

    room.click("#pay-fee [data-fee=minimum]");
    room.click("#pay button");
    room.sees("it waits", || room.browser.count(".transfer .pay-more:enabled") == 1);
    room.sees("the button", || room.browser.eval("document.querySelector('.pay-more').checkVisibility()") == true);
    let cheap = shown_payment(&room);
    assert_eq!(cheap.fees.base.to_notches(), cheap.vsize);

    room.browser.eval("[1, 2].map(() => document.querySelector('.transfer .pay-more').click())");
    room.answered(".transfer .answer");
    room.sees("another rate", || room.browser.texts(".transfer .fee-rate")[0] != "1 notch/byte");
    room.sees("one line, for the next block", || {
        room.browser.texts(".transfer:not(.in) .note") == ["waits for a block"]
    });
    assert!(shown_payment(&room).fees.base > cheap.fees.base);

    room.mine(0);
    room.sees("the block", || room.browser.texts(".transfer .note")[0] == "in block 13, 1 confirmation");
    assert_eq!(room.browser.count(".transfer.lost, .transfer .pay-more:not([hidden])"), 0);
    room.show("details");
    room.sees("the crowd's funding and two versions", || room.browser.count("#payments li") == 3);

    room.net.control(&["pay", "1", "--fee-rate", "1"]);
    room.sees("the button in the details", || room.browser.count("#payments .pay-more:not([hidden])") == 1);
    room.browser.no_complaints();

    room.browser.eval("[localStorage, sessionStorage].map((it) => it.clear())");
    room.show("");
    room.reload();
    room.sees("a viewer's page", || room.browser.count(".watching .transfer.waits") == 1);
    assert_eq!(room.browser.count(".pay-more:not([hidden]), #pay-fee:enabled"), 0);
}

#[test]
fn the_next_block_is_reached_behind_a_cheap_parent() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    room.net.control(&["pay", "max", "--to", "alice"]);
    room.net.control(&["crowd"]);
    room.net.control(&["pay", "1", "--fee-rate", "1"]);

    room.click("#do-pay");
    room.sees("the choice", || room.browser.count("#pay-fee-label:not([hidden])") == 1);
    room.click("#pay-fee [data-blocks='1']");
    room.click("#pay button");
    room.answered("#pay-answer");

    room.mine(0);
    room.sees("both are confirmed", || {
        room.browser.texts(".transfer:nth-child(-n + 2) .note") == ["in block 13, 1 confirmation"; 2]
    });
}

/// The node's entry for the newest payment on the stage. The page must show its fee rate, to one decimal.
fn shown_payment(room: &RoomPage) -> MempoolEntry {
    let txid = room.browser.eval("document.querySelector('.transfer').dataset.payment");
    let entry: MempoolEntry = room.net.client(0).call("getmempoolentry", vec![txid]).expect("it waits");

    let tenths = (20 * entry.fees.base.to_notches() / entry.vsize).div_ceil(2);
    let shown = "Math.round(10 * parseFloat(document.querySelector('.transfer .fee-rate').textContent))";
    assert_eq!(room.browser.eval(shown), tenths);
    entry
}
