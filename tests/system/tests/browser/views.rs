//! Each node has its own view of the chain. The control room leads to the node that knows more.

use serde_json::{Value, json};
use tally_system::network::{nodes, outcome, testnet};

use super::room::RoomPage;

const TWO_PAUSED_NODES: [&str; 4] = ["--nodes", "2", "--hashrate", "0"];

impl RoomPage {
    /// Leaves the control room for a page of an explorer below it.
    #[track_caller]
    fn explore(&self, page: &str) {
        let has_logged_in = "performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/log-in'))";
        self.sees("the page has the cookie", || self.browser.eval(has_logged_in) == true);
        self.browser.open(&format!("{}/explorer/{page}", self.web));
    }

    /// Cuts the link, and lets each node mine a block. Returns the one of node 2.
    #[track_caller]
    fn split_with_a_tie(&self) -> String {
        self.net.control(&["cut", "node-1", "node-2"]);
        self.mine(0);
        self.mine(1)
    }

    #[track_caller]
    fn let_node_1_win(&self) {
        self.mine(0);
        self.net.control(&["heal"]);
        self.net.in_sync();
    }

    #[track_caller]
    fn sees_text(&self, selector: &str, text: &str) {
        self.sees(text, || self.browser.texts(selector) == [text]);
    }

    #[track_caller]
    fn sees_card_link(&self, link: &Value) {
        let shown = "document.getElementById('block-link').getAttribute('href')";
        self.sees(&format!("the card's link is {link}"), || self.browser.eval(shown) == *link);
    }
}

#[test]
fn an_open_forks_page_leads_to_the_loser() {
    let room = RoomPage::open(&TWO_PAUSED_NODES);
    room.explore("node-1/forks");
    assert_eq!(room.browser.count(".leads"), 0);

    let dropped = room.split_with_a_tie();
    room.sees_text(".leads", "node-2 is on a branch that this node has not seen.");

    room.let_node_1_win();
    room.sees_text(".leads", "node-2 has seen a fork that this node has not seen.");

    room.browser.open(&format!("{}/explorer/node-1/block/{dropped}", room.web));
    room.click(".leads a");
    room.sees_text(".nodes [aria-current]", "2");
    assert!(room.browser.texts("dd.hash").contains(&dropped));
}

#[test]
fn links_open_a_node_that_has_the_block() {
    let room = RoomPage::open(&TWO_PAUSED_NODES);
    let dropped = room.split_with_a_tie();
    let link = json!(format!("{}/explorer/node-2/block/{dropped}", room.web));

    room.click(&format!("[data-block='{dropped}']"));
    room.sees_card_link(&link);

    room.let_node_1_win();
    room.reload();
    room.click(&format!("[data-block='{dropped}']"));
    room.sees_card_link(&link);

    let explorer = nodes(&room.net.status())[1]["web"].as_str().expect("an explorer").to_owned();
    let (_, url, _) = outcome(testnet(["open", dropped.as_str(), "--dir"]).arg(room.dir()).env("BROWSER", "true"));
    assert_eq!(url.trim(), format!("{explorer}/search?q={dropped}"));

    room.net.control(&["kill", "node-2"]);
    room.sees_card_link(&Value::Null);
}

#[test]
fn a_card_kills_and_starts_its_node() {
    let room = RoomPage::open(&TWO_PAUSED_NODES);
    let button = "#node-buttons button:not([hidden])";
    room.click("#network [data-node='node-2'] .body");
    room.sees_text(button, "Kill");

    room.click(button);
    room.sees_text(button, "Start");
    assert_eq!(nodes(&room.net.status())[1]["pid"], Value::Null);

    // A second click at the same place would be a double click.
    room.browser.eval(&format!("document.querySelector('{button}').click()"));
    room.sees_text(button, "Kill");
    room.net.in_sync();
}

#[test]
fn the_page_of_a_stopped_node_comes_back() {
    let room = RoomPage::open(&TWO_PAUSED_NODES);
    room.net.control(&["kill", "node-2"]);
    room.explore("node-2/block/0");
    assert_eq!(room.browser.texts(".nodes a"), ["1", "2", "Control room"]);
    assert!(room.browser.texts("h1")[0].starts_with("node-2 "));

    room.net.control(&["start", "node-2"]);
    room.sees_text("h1", "Block 0 is the genesis block");
}
