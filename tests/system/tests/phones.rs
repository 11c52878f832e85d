//! Five tabs of a real browser are full nodes, directly and through a relay. `.ci/run phones` builds their program and runs this.

// It enters the networks of others, which only Linux can.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::os::fd::AsFd;
use std::process::{Child, Command, Stdio};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use serde_json::{Value, json};
use tally_system::network::{Net, start_relay, until};
use tally_system::webdriver::Browser;
use tempfile::TempDir;

/// A nickname, a language, and the size of a screen.
type Person = (&'static str, &'static str, (u32, u32));

const PEOPLE: [Person; 5] = [
    ("Mia", "en", (390, 844)),
    ("Ben", "de", (320, 568)),
    ("Ada", "en", (320, 568)),
    ("Wolfgang-Amadeus", "de", (390, 844)),
    ("Eva", "de", (320, 568)),
];

/// Runs something in a network of its own, with all processes that it starts. `None`: in the usual one.
fn inside<T: Send>(namespace: Option<&str>, act: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| {
        let run = || {
            if let Some(name) = namespace {
                let file = File::open(format!("/var/run/netns/{name}")).unwrap();
                move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
            }
            act()
        };
        scope.spawn(run).join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// The lecturer's machine.
struct Class<'a> {
    net: Net,
    web: String,
    token: String,
    namespace: Option<&'a str>,
}

impl Class<'_> {
    fn open<'a>(dir: &TempDir, namespace: Option<&'a str>, more: &[&str]) -> Class<'a> {
        let usual =
            ["--class", "Networks", "--web", "127.0.0.1:0", "--nodes", "4", "--spacing", "4", "--hashrate", "20k"];
        let net = inside(namespace, || Net::up(dir.path(), &[&usual, more].concat()));
        let file: Value = serde_json::from_slice(&std::fs::read(dir.path().join("control.json")).unwrap()).unwrap();
        let text = |key: &str| file[key].as_str().unwrap().to_owned();
        Class { net, web: text("web"), token: text("token"), namespace }
    }

    fn state(&self) -> Value {
        inside(self.namespace, || {
            ureq::get(format!("{}/api/state", self.web)).call().unwrap().body_mut().read_json().unwrap()
        })
    }

    fn control(&self, action: &Value) -> Value {
        inside(self.namespace, || {
            let request = ureq::post(format!("{}/api/control", self.web)).header("x-tally-token", &self.token);
            request
                .send_json(action)
                .unwrap_or_else(|error| panic!("{action}: {error}"))
                .body_mut()
                .read_json()
                .unwrap()
        })
    }
}

/// Writes down each screen that the page shows, because some leave by themselves. It also notes buttons that are out of sight or too small for a finger, and
/// anything that is wider than the phone.
const WATCHER: &str = r#"
    Object.assign(window, { seen: new Set(), faults: new Set() });
    const look = () => {
        const screen = document.querySelector(".screen");
        if (!screen) return;
        seen.add(`${screen.dataset.screen}: ${screen.textContent}`);
        const body = screen.querySelector(".body");
        if (body.scrollWidth > body.clientWidth) faults.add(`${screen.dataset.screen} is too wide`);
        for (const button of screen.querySelectorAll("button, input, [role=button]")) {
            const [box, around] = [button, button.closest(".faces, #answers, .body") ?? screen].map((one) => one.getBoundingClientRect());
            const isIn = box.top > around.top - 1 && box.bottom < Math.min(around.bottom, innerHeight) + 1 && box.left > -1 && box.right < innerWidth + 1;
            if (!isIn || Math.min(box.width, box.height) < 43.9) faults.add(`${screen.dataset.screen}: ${button.textContent} ${JSON.stringify(box)}`);
        }
    };
    new MutationObserver(look).observe(document, { subtree: true, childList: true, characterData: true });
"#;

/// What ends a moment. A question stays.
const DISMISS: &str = ".screen[data-do=dismiss], .screen:not([data-screen=question]) [data-do=dismiss]";

/// A browser with a profile of its own.
struct Tab {
    browser: Browser,
    name: &'static str,
    page: String,
    is_german: bool,
}

impl Tab {
    /// `script` runs before the page's own.
    fn open(page: &str, (name, language, (width, height)): Person, script: &str) -> Tab {
        let browser = Browser::start();
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": true });
        browser.devtools("Emulation.setDeviceMetricsOverride", &size);
        // Five browsers that draw movements would leave no time for the nodes.
        let still = json!({ "features": [{ "name": "prefers-reduced-motion", "value": "reduce" }] });
        browser.devtools("Emulation.setEmulatedMedia", &still);
        browser.devtools("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": format!("{WATCHER}{script}") }));
        let tab = Tab { browser, name, page: format!("{page}?language={language}"), is_german: language == "de" };
        tab.browser.open(&tab.page);
        assert_eq!(tab.browser.eval("document.documentElement.lang"), language);
        tab.write("name", name);
        tab.click("#enter button");
        tab
    }

    fn text(&self, selector: &str) -> String {
        self.browser.texts(selector).join(" ")
    }

    fn write(&self, id: &str, text: &str) {
        self.browser.eval(&format!("document.getElementById('{id}').value = '{text}'"));
    }

    /// Clicks as soon as no news cover it.
    #[track_caller]
    fn click(&self, selector: &str) {
        until(&format!("{} clicks {selector}", self.name), || {
            self.browser.try_click(selector).map_err(|_| self.browser.try_click(DISMISS)).ok()
        });
    }

    /// Waits until this screen is there or has been there, with the words of the tab's language. Then it forgets what it has seen of it.
    #[track_caller]
    fn sees(&self, screen: &str, english: &str, german: &str) {
        let words = json!(if self.is_german { german } else { english });
        let script = format!(
            "[...seen].filter((one) => one.startsWith('{screen}:') && one.includes({words}) && seen.delete(one)).length > 0"
        );
        until(&format!("{} sees {screen} with {words}", self.name), || {
            (self.browser.eval(&script) == true).then_some(())
        });
        assert_eq!(self.browser.eval("[...faults]"), json!([]), "{}", self.name);
    }

    /// Goes back to the picture of the network, and returns the height of its newest block.
    #[track_caller]
    fn rest(&self) -> u64 {
        let height = "Number([...document.querySelectorAll('[data-height]')].at(-1)?.dataset.height)";
        until(&format!("{} is at rest", self.name), || {
            self.browser.eval(height).as_u64().or_else(|| {
                let _ = self.browser.try_click(&format!("{DISMISS}, [data-do=open][data-value=rest]"));
                None
            })
        })
    }

    fn pay(&self, to: &str, amount: &str) {
        self.rest();
        self.click("[data-value=whom]");
        self.click(&format!("#people [data-value='{to}']"));
        self.click(&format!("[data-do=pay][data-value='{amount}']"));
    }
}

/// What a lesson with five people does. Until its end, blocks come only on demand.
fn lesson(class: &Class, page: &str, namespace: Option<&str>) {
    inside(namespace, || {
        class.control(&json!({ "action": "speed", "factor": 0 }));
        class.control(&json!({ "action": "mine", "node": "node-1" }));
        let tabs = PEOPLE.map(|person| Tab::open(page, person, ""));
        tabs.iter().for_each(|tab| tab.sees("rest", "node ", "Knoten "));
        let loaded = "performance.getEntries().reduce((sum, one) => sum + (one.encodedBodySize ?? 0), 0)";
        let loaded = tabs[0].browser.eval(loaded).as_u64().unwrap();
        // testnet/phones allows 870 kB for the node.
        assert!((10_000..130_000).contains(&loaded), "the page has {loaded} bytes");
        mine(class, &tabs, "node-1");
        vote(class, &tabs);
        pay(class, &tabs);
        cheat(class, &tabs);
        split_and_heal(class, &tabs);
        reload(&tabs[2]);
        tap_and_sleep(class, &tabs);
        // The browser complains itself about the connections of pages that were left or frozen.
        [0, 1, 3, 4].into_iter().for_each(|tab| tabs[tab].browser.no_complaints());
    });
}

/// Everybody gets the block, and is at rest.
fn mine(class: &Class, tabs: &[Tab], miner: &str) {
    let height = class.control(&json!({ "action": "mine", "node": miner }))["height"].as_u64().unwrap();
    until("everybody has the block", || tabs.iter().all(|tab| tab.rest() >= height).then_some(()));
    until("the class knows it", || {
        let state = class.state();
        let has = |tab: &Tab| {
            state["nodes"].as_array().unwrap().iter().any(|it| it["name"] == tab.name && it["height"] == height)
        };
        tabs.iter().all(has).then_some(())
    });
}

fn vote(class: &Class, tabs: &[Tab; 5]) {
    let story = "A block takes 10 seconds on average. You have waited for 10, and none has come.";
    let answers = ["It must come now", "As long as always", "Twice as long"];
    class.control(&json!({ "action": "ask", "question": "How much longer?", "story": story, "answers": answers }));
    for (tab, answer) in tabs.iter().zip([1, 0, 1, 0, 0]) {
        tab.sees("question", story, story);
        tab.click(&format!("[data-do=vote][data-value='{answer}']"));
    }
    until("all votes are counted", || (class.state()["class"]["votes"] == json!([3, 2, 0])).then_some(()));
    class.control(&json!({ "action": "answer", "right": 1, "reason": "Each try is a new lottery ticket." }));
    tabs[0].sees("result", "That was right!", "");
    tabs[1].sees("result", "", "2 andere dachten das auch");
    tabs[2].sees("result", "lottery ticket", "");
    class.control(&json!({ "action": "lock", "locked": true }));
    tabs.iter().for_each(|tab| tab.sees("front", "Look to the front", "Schau nach vorn"));
    class.control(&json!({ "action": "lock", "locked": false }));
    tabs.iter().for_each(|tab| _ = tab.rest());
}

fn pay(class: &Class, tabs: &[Tab; 5]) {
    let [mia, ben, _, wolfgang, _] = tabs;
    class.control(&json!({ "action": "coins", "amount": "3" }));
    tabs.iter().for_each(|tab| tab.sees("coin", "3 coins from Alice", "3 Münzen von Alice"));
    mine(class, tabs, "node-1");
    mia.pay(wolfgang.name, "1");
    mia.sees("coin", "1 coin for Wolfgang-Amadeus", "");
    wolfgang.sees("coin", "", "1 Münze von Mia");

    ben.click("[data-value=whom]");
    ben.click("[data-value=type]");
    let attempts = [
        ("Bobby", "1", "type", "Hier heißt niemand „Bobby“"),
        ("Bob", "30", "type", "Münzen ausgeben, samt Gebühr"),
        ("mia", "1.000", "type", "Schreibe 1000 oder 1."),
        ("mia", "0,5", "coin", "0,5 Münzen für Mia"),
    ];
    for (to, amount, screen, answer) in attempts {
        ben.write("to", to);
        ben.write("amount", amount);
        ben.click("[form=pay]");
        ben.sees(screen, "", answer);
    }
    mia.sees("coin", "0.5 coins from Ben", "");
    mine(class, tabs, "node-1");
}

fn cheat(class: &Class, tabs: &[Tab; 5]) {
    class.control(&json!({ "action": "cheat", "forged": true }));
    tabs.iter().for_each(|tab| tab.sees("refused", "Alice did not sign this.", "Alice hat das nicht signiert."));
    until("the lecturer sees it", || (class.state()["class"]["refused"] == tabs.len()).then_some(()));
    tabs.iter().for_each(|tab| _ = tab.rest());
    class.control(&json!({ "action": "cheat" }));
    // A phone refuses nothing if all its neighbours have heard of the same payment first.
    let has_refused = |tab: &&Tab| tab.browser.count("[data-screen=refused]") == 1;
    let first = until("a phone refuses one", || tabs.iter().find(has_refused));
    first.sees("refused", "Alice spends one coin twice.", "Alice gibt eine Münze zweimal aus.");
    mine(class, tabs, "node-1");
}

fn split_and_heal(class: &Class, tabs: &[Tab; 5]) {
    let [mia, ben, ada, wolfgang, _] = tabs;
    let (orange, blue) = tabs.split_at(2);
    class.control(&json!({ "action": "partition", "side": ["node-1", "node-2", "Mia", "Ben"] }));
    orange.iter().for_each(|tab| tab.sees("side", "Orange", "Orange"));
    blue.iter().for_each(|tab| tab.sees("side", "Blue", "Blau"));
    ben.pay("Mia", "1");
    mia.sees("coin", "1 coin from Ben", "");
    mine(class, orange, "Mia");
    mia.sees("found", "You found block", "");
    ben.sees("rest", "", "Orange Seite");
    ["Ada", "node-4", wolfgang.name].into_iter().for_each(|miner| mine(class, blue, miner));
    wolfgang.sees("found", "", "gefunden!");
    class.control(&json!({ "action": "heal" }));
    mia.sees(
        "healed",
        "Your orange history is gone.The blue side has done more work: more blocks, or harder ones.Your block",
        "",
    );
    ben.sees("healed", "", "1 Münze für MiaWartet wieder auf einen Block");
    blue.iter().for_each(|tab| tab.sees("healed", "Your blue history stays.", "Deine blaue Geschichte bleibt."));
    assert_eq!(mia.rest(), ada.rest());
}

/// The page continues with what the browser has kept.
fn reload(ada: &Tab) {
    let (height, money) = (ada.rest(), ada.text("#balance"));
    ada.browser.open(&ada.page);
    ada.sees("result", "That was right!", "");
    assert_eq!((ada.rest(), ada.text("#balance")), (height, money));
    ada.click("#me");
    ada.sees("me", "You have found 1 block of this chain.Right answers: 1 of 1", "");
    for (door, words) in [("code", "camera"), ("words", "wallet"), ("blocks", ": you")] {
        ada.click(&format!("[data-value={door}]"));
        ada.sees(door, words, "");
        ada.click("[data-value=me]");
    }
    ada.rest();
}

fn tap_and_sleep(class: &Class, tabs: &[Tab; 5]) {
    let [mia, ben, ada, ..] = tabs;
    ben.rest();
    class.control(&json!({ "action": "tap", "taps": true }));
    class.control(&json!({ "action": "speed", "factor": 1 }));
    ben.click("#tap");
    ben.sees("mine", "", "Der beste von");

    // A frozen tab says nothing, like a phone in a pocket.
    ada.browser.devtools("Page.setWebLifecycleState", &json!({ "state": "frozen" }));
    until("Ada sleeps", || (class.state()["class"]["asleep"] == 1).then_some(()));
    let missed = mia.rest() + 2;
    until("the others go on", || (mia.rest() >= missed).then_some(()));
    ada.browser.devtools("Page.setWebLifecycleState", &json!({ "state": "active" }));
    until("Ada catches up", || {
        let state = class.state();
        let ada = state["nodes"].as_array()?.iter().find(|node| node["name"] == ada.name)?;
        (ada["height"].as_u64()? >= missed && state["class"]["asleep"] == 0).then_some(())
    });
}

/// Browsers run the timers of a hidden page only once a minute.
#[test]
fn a_tab_without_timers_keeps_its_seat() {
    const HIDDEN: &str = r#"
        Object.assign(window, { WebAssembly: undefined, setInterval: () => 0, sockets: 0, answers: 0 });
        window.WebSocket = class extends WebSocket {
            constructor(address) { super(address); sockets += 1; }
            send(what) { answers += Number(what.includes("here")); super.send(what); }
        };
    "#;
    let dir = tempfile::tempdir().unwrap();
    let class = Class::open(&dir, None, &[]);
    let tab = Tab::open(&format!("{}/join", class.web), PEOPLE[1], HIDDEN);
    tab.sees("votes", "", "Du stimmst ab.");
    until("it has been asked three times", || (tab.browser.eval("answers").as_u64()? >= 3).then_some(()));
    assert_eq!(tab.browser.eval("sockets"), 1);
    drop(class.net);
}

#[test]
fn five_tabs_are_nodes() {
    let dir = tempfile::tempdir().unwrap();
    let class = Class::open(&dir, None, &[]);
    let page = class.state()["class"]["address"].as_str().unwrap().to_owned();
    lesson(&class, &page, None);
    drop(class.net);
}

/// Three networks: the relay's, the lecturer's and the phones'. The last two reach only the relay.
struct Places {
    names: [String; 3],
    lines: Vec<Child>,
}

impl Places {
    fn new() -> Result<Places, String> {
        let names = ["relay", "class", "phones"].map(|what| format!("tally-{}-{what}", std::process::id()));
        let mut places = Places { names: names.clone(), lines: Vec::new() };
        let ip = |arguments: &[&str]| {
            let output = Command::new("ip").args(arguments).output().map_err(|error| format!("ip: {error}"))?;
            if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
        };
        for name in &names {
            ip(&["netns", "add", name])?;
            ip(&["-n", name, "link", "set", "lo", "up"])?;
        }
        for (number, name) in names.iter().enumerate().skip(1) {
            let mut command = Command::new("python3");
            command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/delay-line"));
            command.args([name, &format!("10.77.{number}.1"), &names[0], &format!("10.77.{number}.2"), "1", "0", "1"]);
            let mut line =
                command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(|error| error.to_string())?;
            let mut said = String::new();
            BufReader::new(line.stdout.as_mut().unwrap()).read_line(&mut said).unwrap();
            places.lines.push(line);
            if said.trim() != "ready" {
                return Err("the line does not start".to_owned());
            }
        }
        Ok(places)
    }
}

impl Drop for Places {
    fn drop(&mut self) {
        for line in &mut self.lines {
            let _ = line.kill();
            let _ = line.wait();
        }
        for name in &self.names {
            let _ = Command::new("ip").args(["netns", "delete", name]).output();
        }
    }
}

#[test]
fn five_tabs_meet_their_class_at_a_relay() {
    let places = Places::new().unwrap();
    let [relay, lecturer, phones] = &places.names;
    let _relay = inside(Some(relay), || start_relay("0.0.0.0:8080", &[]));
    let dir = tempfile::tempdir().unwrap();
    let class = Class::open(&dir, Some(lecturer), &["--relay", "http://10.77.1.2:8080"]);
    let address = class.state()["class"]["address"].as_str().unwrap().to_owned();
    // The relay has another address in the phones' network.
    let page = address.replace("10.77.1.2", "10.77.2.2");
    inside(Some(phones), || {
        until("the relay knows the class", || ureq::get(&page).call().is_ok().then_some(()));
        let direct = class.web.replace("127.0.0.1", "10.77.1.1");
        ureq::get(direct).call().expect_err("the direct way is blocked");
    });
    lesson(&class, &page, Some(phones));
    drop(class.net);
}
