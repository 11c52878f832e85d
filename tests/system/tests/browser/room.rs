//! A network, and its control room in a browser.

use std::path::Path;

use serde_json::{Value, json};
use tally_system::network::{Net, nodes, until};
use tally_system::webdriver::Browser;
use tempfile::TempDir;

/// A network with its control room in a browser.
pub struct RoomPage {
    pub browser: Browser,
    pub net: Net,
    /// The page's address, without the token.
    pub web: String,
    /// The token of its controls.
    pub token: String,
    _dir: TempDir,
}

impl RoomPage {
    /// Starts a network and opens its page with the token.
    #[track_caller]
    pub fn open(arguments: &[&str]) -> RoomPage {
        let room = RoomPage::start(arguments);
        room.visit(&format!("{}/#token={}", room.web, room.token));
        room
    }

    /// The same, but does not open the page.
    #[track_caller]
    pub fn start(arguments: &[&str]) -> RoomPage {
        let dir = tempfile::tempdir().expect("a directory");
        let net = Net::up(dir.path(), arguments);
        // After the network, because a browser needs the processor, and the programs may still have to be built.
        let browser = Browser::start();
        let file = std::fs::read(net.layout.dir().join("control.json")).expect("the room says where it is");
        let file: Value = serde_json::from_slice(&file).expect("JSON");
        let text = |key: &str| file[key].as_str().expect("text").trim_end_matches('/').to_owned();
        RoomPage { web: text("web"), token: text("token"), browser, net, _dir: dir }
    }

    /// Opens the page, and goes past the invitation to a class.
    #[track_caller]
    pub fn visit(&self, url: &str) {
        self.arrive(url);
        if self.browser.count("body[data-view='class']") == 1 {
            self.show("");
        }
    }

    /// Opens the page and waits until it has all nodes.
    #[track_caller]
    pub fn arrive(&self, url: &str) {
        self.browser.open(url);
        let count = nodes(&self.net.report).len();
        self.sees("the page is live and shows all nodes", || {
            let live = self.browser.eval("document.body.dataset.connection") == "live";
            live && self.browser.count("#network [data-node]") == count && self.browser.count("#nodes tr") == count
        });
    }

    /// Goes to another view: `details`, `break`, or the stage with an empty name.
    #[track_caller]
    pub fn show(&self, view: &str) {
        self.browser.eval(&format!("location.hash = '{view}'"));
        let shown = if view.is_empty() { "stage" } else { view };
        self.sees(&format!("the view {shown}"), || self.browser.eval("document.body.dataset.view") == shown);
    }

    /// Opens the list of scenes, and clicks one.
    #[track_caller]
    pub fn choose_scene(&self, selector: &str) {
        self.click("#do-scenes");
        self.click(selector);
    }

    /// The texts of all buttons, links and lists in sight.
    pub fn controls(&self) -> Value {
        self.browser.eval(
            "[...document.querySelectorAll('main :is(button, a, select, input)')]\
             .filter((one) => one.checkVisibility()).map((one) => one.tagName === 'SELECT' ? one.value : one.textContent)",
        )
    }

    /// Loads the page again, as F5 does.
    #[track_caller]
    pub fn reload(&self) {
        self.browser.eval("void (document.body.dataset.old = '')");
        self.browser.eval("void location.reload()");
        self.sees("the new page", || self.browser.count("body[data-height]:not([data-old])") == 1);
    }

    /// Waits until the dark button has this text.
    #[track_caller]
    pub fn offers(&self, text: &str) {
        self.sees(&format!("the button {text}"), || self.browser.texts("#go:not([hidden])") == [text]);
    }

    /// Waits until the page shows something.
    #[track_caller]
    pub fn sees(&self, what: &str, mut look: impl FnMut() -> bool) {
        until(what, || look().then_some(()));
    }

    /// Clicks on an element. Tries again if the element just moved or was replaced.
    #[track_caller]
    pub fn click(&self, selector: &str) {
        let mut error = String::new();
        until(&format!("a click on {selector}"), || match self.browser.try_click(selector) {
            Ok(()) => Some(()),
            Err(why) => {
                error = why;
                None
            }
        });
    }

    /// Uses a node's button in the table of nodes, and waits for a good answer beside it.
    #[track_caller]
    pub fn ask_node(&self, node: &str, button: &str) {
        let row = format!("#nodes tr[data-node='{node}']");
        let index = self.browser.eval(&format!(
            "[...document.querySelectorAll(\"{row} button\")].findIndex((one) => one.textContent === '{button}')"
        ));
        let index = index.as_u64().unwrap_or_else(|| panic!("{node} has no button {button}: {index}"));
        // `of button` counts only the buttons of the row.
        self.click(&format!("{row} .acts :nth-child({} of button)", index + 1));
        self.answered(&format!("{row} .answer"));
    }

    /// Waits for the good answer of a control.
    #[track_caller]
    pub fn answered(&self, selector: &str) {
        self.sees(&format!("the answer in {selector}"), || {
            let class = self.browser.eval(&format!("document.querySelector(\"{selector}\").className"));
            let class = class.as_str().unwrap_or_default();
            assert!(!class.contains("bad"), "{selector}: {:?}", self.browser.texts(selector));
            class.contains("good")
        });
    }

    /// Mines a block at a node, and returns its hash. The next block must come from the same node, or else it may compete with this one.
    #[track_caller]
    pub fn mine(&self, node: usize) -> String {
        let before = self.tip(node);
        self.control(&json!({ "action": "mine", "node": format!("node-{}", node + 1) }));
        until("the node has another tip", || Some(self.tip(node)).filter(|tip| *tip != before))
    }

    /// While an attack holds the miners: switches the honest ones off, so that the attack succeeds. If they have left a fork, nobody else would decide it.
    #[track_caller]
    pub fn leave_mining_to_the_attacker(&self) {
        let count = nodes(&self.net.report).len();
        for node in 1..=count {
            self.control(&json!({ "action": "limit", "node": format!("node-{node}"), "rate": 0.0 }));
        }
        let chain = |node: usize| {
            let chain: Value = self.net.client(node).call("getblockchaininfo", vec![]).expect("it answers");
            ["bestblockhash", "chainwork"].map(|name| chain[name].as_str().expect("hex").to_owned())
        };
        until("all nodes have one tip", || {
            let [tip, work] = chain(0);
            let others: Vec<_> = (1..count).map(chain).filter(|[other, _]| *other != tip).collect();
            // With more or less work, the nodes agree by themselves.
            if others.iter().any(|[_, other]| *other == work) {
                self.mine(0);
            }
            others.is_empty().then_some(())
        });
    }

    /// Gives the payment that waits two confirmations. The page shows it as soon as any node has it, so the node that mines may not have it yet.
    #[track_caller]
    pub fn confirm_twice(&self) {
        let waiting = || self.net.client(0).call::<Vec<String>>("getrawmempool", vec![]).expect("it answers");
        until("the first node has the payment", || waiting().pop());
        self.mine(0);
        self.mine(0);
    }

    /// The tip of a node, from the node.
    #[track_caller]
    pub fn tip(&self, node: usize) -> String {
        let tip: Value = self.net.client(node).call("getbestblockhash", vec![]).expect("it answers");
        tip.as_str().expect("a hash").to_owned()
    }

    /// Sends a control as the page does.
    #[track_caller]
    pub fn control(&self, action: &Value) {
        let post = format!(
            "fetch('/api/control', {{ method: 'POST', body: JSON.stringify({action}), \
             headers: {{ 'Content-Type': 'application/json', 'X-Tally-Token': '{}' }} }}).then((answer) => answer.text())",
            self.token
        );
        let answer = self.browser.eval(&post);
        let answer: Value = serde_json::from_str(answer.as_str().expect("text")).expect("JSON");
        assert_eq!(answer["ok"], true, "{action}: {answer}");
    }

    /// The kind of a block on the page; empty if the page does not show it.
    #[track_caller]
    pub fn kind(&self, hash: &str) -> String {
        let kind = self.browser.eval(&format!("document.querySelector(\"[data-hash='{hash}']\")?.dataset.kind ?? ''"));
        kind.as_str().expect("text").to_owned()
    }

    /// Whether the page shows the tip of every node as the node itself answers it.
    #[track_caller]
    pub fn picture_is_right(&self) -> bool {
        (0..nodes(&self.net.report).len()).all(|node| {
            let shown = self
                .browser
                .eval(&format!("document.querySelector(\"#network [data-node='node-{}']\").dataset.tip", node + 1));
            shown == self.tip(node)
        })
    }

    /// The network's directory.
    pub fn dir(&self) -> &Path {
        self.net.layout.dir()
    }
}
