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

    room.browser.open(&address);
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
    room.sees("the open page has its block", || room.browser.count(&block) > 0);
    assert_eq!(room.browser.texts("main q"), [MEMO], "text stays text");
    assert_eq!(room.browser.count("main script"), 0);
    assert!(room.browser.texts("ul.policy")[0].contains("signature 1 of 1 is this key's"));
    assert!(room.browser.texts("tbody td").iter().any(|text| text.starts_with("12.5")), "what bob got");

    room.click(&block);
    room.sees("its block", || room.browser.texts("h1") == ["Block 1 has 1 payment"]);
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
    assert_eq!(room.browser.texts("h1"), ["Block 0 is the genesis block"]);
    assert_eq!(room.browser.eval("[...document.styleSheets].filter((sheet) => sheet.cssRules.length).length"), 2);

    room.browser.eval("document.querySelector('nav a[href$=peers]').click()");
    until("the link stays below the room", || {
        (room.browser.eval("location.pathname") == "/explorer/node-1/peers").then_some(())
    });
}

impl RoomPage {
    /// Follows the control room's link to the explorer, which opens a new tab.
    #[track_caller]
    fn go_to_explorer(&self) {
        let has_logged_in = "performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/log-in'))";
        self.sees("the page has the cookie", || self.browser.eval(has_logged_in) == true);

        let before = self.browser.windows();
        self.click("#to-explorer");
        let tab = until("a new tab", || self.browser.windows().into_iter().find(|tab| !before.contains(tab)));
        self.browser.look_at(&tab);
        self.sees_status(FOLLOWING);
    }

    #[track_caller]
    fn sees_status(&self, status: &str) {
        self.sees(status, || self.browser.texts("#live [role=status]") == [status]);
    }

    #[track_caller]
    fn sees_height(&self, height: u32) {
        self.sees("the tip", || self.browser.texts("h1") == [format!("The chain is at block {height}")]);
    }

    fn generate(&self, node: usize) {
        let bob = &self.net.wallet("bob", &["address"])["address"];
        self.net.client(node).call::<Value>("generatetoaddress", vec![json!(1), bob.clone()]).expect("it answers");
    }

    /// Lets the page's script wake up three times, and returns the number of its requests.
    fn requests_in_three_rounds(&self) -> Value {
        self.browser.eval(
            "new Promise((resolve) => {
                const original = { fetch, setTimeout };
                let requests = 0;
                let rounds = 0;
                window.fetch = (...all) => (requests++, original.fetch.apply(window, all));
                window.setTimeout = (callback, delay, ...rest) => {
                    if (delay === 1000 && ++rounds === 3) resolve((Object.assign(window, original), requests));
                    return original.setTimeout.call(window, callback, delay, ...rest);
                };
            })",
        )
    }
}

const FOLLOWING: &str = "This page updates itself.";

#[test]
fn an_update_keeps_what_the_reader_does() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.net.wallet("alice", &["send", "bob", "12.5", "--yes"]);
    room.generate(0);
    room.go_to_explorer();
    room.sees_height(1);

    let state = "[document.activeElement.textContent, String(getSelection()), q.value, scrollY]";
    room.browser.eval(
        "(() => {
            const payment = document.querySelector('.latest tr');
            q.value = 'bo';
            payment.querySelector('a').focus();
            getSelection().selectAllChildren(payment.querySelector('.number'));
            document.body.style.cssText = 'overflow-anchor: none; padding-bottom: 200vh';
            scrollTo(0, 60);
        })()",
    );
    let before = json!(["alice → bob", "12.5 TALLY", "bo", 60]);
    assert_eq!(room.browser.eval(state), before);

    room.net.wallet("bob", &["send", "alice", "1", "--yes"]);
    room.generate(0);
    room.sees_height(2);
    room.sees("the newer payment is above", || {
        room.browser.texts(".latest td:first-child") == ["bob → alice", "alice → bob"]
    });
    assert_eq!(room.browser.eval(state), before);

    // Only ages and the script's own controls may differ from a page that is loaded again.
    let is_as_loaded = "fetch(location.href).then((answer) => answer.text()).then((text) => {
        const pages = [new DOMParser().parseFromString(text, 'text/html'), document];
        const [loaded, shown] = pages.map((page) => page.querySelector('main').cloneNode(true));
        for (const main of [loaded, shown]) main.querySelectorAll('#live, [data-age]').forEach((each) => each.remove());
        return loaded.isEqualNode(shown);
    })";
    room.sees("the same page as after a reload", || room.browser.eval(is_as_loaded) == true);
}

#[test]
fn a_page_rests_and_reports_a_silent_node() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.go_to_explorer();

    room.click("#live button");
    room.sees_status("Updates are paused.");
    room.generate(0);
    assert_eq!(room.requests_in_three_rounds(), 0);
    room.sees_height(0);
    room.click("#live button");
    room.sees_height(1);

    room.browser.eval("void Object.defineProperty(document, 'hidden', { value: true, configurable: true })");
    assert_eq!(room.requests_in_three_rounds(), 0);
    room.browser.eval("delete document.hidden");
    assert_ne!(room.requests_in_three_rounds(), 0);

    room.net.control(&["kill", "node-1"]);
    room.sees_status("The node does not answer. This page may be out of date.");
    room.net.control(&["start", "node-1"]);
    room.sees_status(FOLLOWING);
}

#[test]
fn each_explorer_says_whose_view_it_is() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0"]);
    room.net.control(&["cut", "node-1", "node-2"]);
    room.generate(1);
    room.go_to_explorer();
    assert_eq!(room.browser.eval("opener"), Value::Null);
    assert_eq!(room.browser.texts(".nodes [aria-current]"), ["1"]);
    room.sees_height(0);

    room.click(".nodes a[title=node-2]");
    room.sees_height(1);
    assert_eq!(room.browser.texts(".nodes [aria-current]"), ["2"]);

    room.click(".nodes .room");
    room.sees("the control room", || room.browser.eval("document.body?.dataset.connection ?? ''") == "live");
    room.click("#do-pause");
    room.sees("the controls work in this tab too", || room.browser.texts("#do-pause") == ["Resume mining"]);
}

/// The elements are those that a changed node could send.
#[test]
fn no_other_script_runs_below_the_room() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.go_to_explorer();

    let outcomes = room.browser.eval(
        "Promise.all([{ src: '/door.js' }, { src: '/room.js' }, { text: 'window.planted = 1' }].map((planted) =>
            new Promise((resolve) => {
                const script = Object.assign(document.createElement('script'), { type: 'module' }, planted);
                script.addEventListener('securitypolicyviolation', () => resolve('refused'));
                document.addEventListener('securitypolicyviolation', ({ blockedURI }) => {
                    if (blockedURI === script.src) resolve('refused');
                });
                script.addEventListener('load', () => resolve('loaded'));
                document.body.append(script);
            })))",
    );
    assert_eq!(outcomes, json!(["refused", "refused", "refused"]));
}

#[test]
fn the_pages_of_blocks_and_peers_are_live() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0"]);
    room.net.control(&["cut", "node-1", "node-2"]);
    room.generate(0);
    room.generate(1);
    room.generate(1);
    room.go_to_explorer();

    room.browser.open(&format!("{}/explorer/node-1/block/1", room.web));
    room.sees_status(FOLLOWING);
    let hashes = room.browser.texts("dd.hash");
    room.browser.eval("void ((q.value = 'bo'), document.querySelector('td a').focus())");

    room.net.control(&["heal"]);
    room.sees("the block drops", || room.browser.count(".lead .warn") == 1);
    assert_eq!(room.browser.texts("dd.hash"), hashes);
    assert_eq!(room.browser.eval("q.value"), "bo");
    assert_eq!(room.browser.eval("document.activeElement.matches('td a')"), true);

    room.browser.open(&format!("{}/explorer/node-1/peers", room.web));
    let before = room.browser.count("tbody tr");
    room.net.control(&["kill", "node-2"]);
    room.sees("the peer is gone", || room.browser.count("tbody tr") < before);
}

#[test]
fn a_failed_search_fits_a_phone() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.go_to_explorer();
    let id = "ab".repeat(32);

    room.browser.open(&format!("{}/explorer/node-1/search?q={id}", room.web));
    room.browser.eval("document.body.style.width = '390px'");
    assert_eq!(room.browser.eval("document.querySelector('main').scrollWidth"), 390);
    assert_eq!(room.browser.eval("q.value"), id);
}
