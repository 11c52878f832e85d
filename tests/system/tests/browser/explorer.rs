//! The explorer of a node.

use serde_json::{Value, json};
use tally_system::network::{nodes, until};

use super::room::RoomPage;

/// A memo that would be a script if the page did not treat it as text.
const MEMO: &str = "<script>document.title = 'mine'</script>";

#[test]
fn links_lead_from_an_address_to_a_block() {
    let room = RoomPage::start(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    let web = nodes(&room.net.status())[0]["web"].as_str().expect("the node has pages").to_owned();
    let bob = room.net.wallet("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let sent = room.net.wallet("alice", &["send", &bob, "12.5", "--memo", MEMO, "--yes"]);
    let txid = sent["txid"].as_str().expect("an id");
    let (address, transaction) = (format!("{web}/address/{bob}"), format!("a[href='/tx/{txid}']"));

    // The explorer's pages do not update themselves, so open them again until the payment has arrived.
    until("the address has the payment", || {
        room.browser.open(&address);
        (room.browser.count(&transaction) > 0).then_some(())
    });
    room.click(&transaction);
    room.sees("the payment's page", || room.browser.texts("h1") == ["alice pays bob 12.5 TALLY"]);
    assert_eq!(
        room.browser.texts("main .warn"),
        ["Unconfirmed: this transaction is in the mempool, but not in a block yet."]
    );

    let generated: Value =
        room.net.client(0).call("generatetoaddress", vec![json!(1), json!(bob)]).expect("it answers");
    let hash = generated[0].as_str().expect("a hash");
    let block = format!("a[href='/block/{hash}']");
    room.browser.open(&address);
    room.click(&transaction);
    until("the payment's page has its block", || {
        let found = room.browser.count(&block) > 0;
        if !found {
            room.browser.open(&format!("{web}/tx/{txid}"));
        }
        found.then_some(())
    });
    assert_eq!(room.browser.texts("main q"), [MEMO], "text stays text");
    assert_eq!(room.browser.count("script"), 0);
    assert!(room.browser.texts("ul.policy")[0].contains("signature 1 of 1 is this key's"));
    assert!(room.browser.texts("tbody td").iter().any(|text| text.starts_with("12.5")), "what bob got");

    room.click(&block);
    room.sees("its block", || room.browser.texts("h1") == ["Block 1"]);
    assert!(room.browser.texts("dd.hash").contains(&hash.to_owned()));
    let listed = format!("td a[href='/tx/{txid}']");
    assert_eq!(room.browser.count(&listed), 1, "the block lists the payment");
    assert_eq!(room.browser.count(".payments a"), 1, "and draws it");
    room.click(&listed);
    room.sees("and back", || room.browser.texts("h1") == ["alice pays bob 12.5 TALLY"]);
    room.browser.no_complaints();
}

#[test]
fn the_explorer_works_below_the_room() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.show("details");
    let explorer = format!("{}/explorer/node-1", room.web);
    room.sees("the node has a link", || room.browser.eval("document.querySelector('#nodes a').href") == explorer);

    let has_logged_in = "performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/log-in'))";
    room.sees("the page has the cookie", || room.browser.eval(has_logged_in) == true);
    room.browser.open(&format!("{}/explorer/node-1/search?q=0", room.web));
    assert_eq!(room.browser.texts("h1"), ["Block 0"]);
    assert_eq!(room.browser.eval("[...document.styleSheets].filter((sheet) => sheet.cssRules.length).length"), 2);

    room.browser.eval("document.querySelector('nav a[href$=peers]').click()");
    until("the link stays below the room", || {
        (room.browser.eval("location.pathname") == "/explorer/node-1/peers").then_some(())
    });
}
