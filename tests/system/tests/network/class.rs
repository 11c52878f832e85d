//! A class whose phones are nodes, without browsers.

use std::net::{TcpListener, TcpStream};
use std::path::Path;

use serde_json::{Value, json};
use tally_benches::phones::Tab;
use tally_class_core::frames::{self, MAX_PIECE_BYTES, Relayed};
use tally_local::relay::RelayProcess;
use tally_net::network::Settings;
use tally_phone::view::{Catch, Fraud};
use tally_primitives::params::{Allocation, Params};
use tally_primitives::units::Amount;
use tally_system::network::{Net, PATIENCE, outcome, programs, start_relay, testnet, until};
use tally_testing::isolated;
use tally_tls::certificate::CertificateFiles;
use tungstenite::{Message, WebSocket};

/// A class that opens blocks quickly, with its control room.
struct Class {
    net: Net,
    web: String,
    token: String,
    /// Where phones join.
    page: String,
}

impl Class {
    #[track_caller]
    fn open(dir: &Path, more: &[&str]) -> Class {
        Class::start(dir, &[&["--nodes", "4", "--spacing", "2"], more].concat())
    }

    #[track_caller]
    fn start(dir: &Path, more: &[&str]) -> Class {
        let usual = ["--class", "Networks", "--web", "127.0.0.1:0"];
        let net = Net::up(dir, &[&usual, more].concat());
        let file = std::fs::read(net.layout.dir().join("control.json")).expect("the room says where it is");
        let file: Value = serde_json::from_slice(&file).expect("JSON");
        let text = |key: &str| file[key].as_str().expect("text").to_owned();
        let mut class = Class { net, web: text("web"), token: text("token"), page: String::new() };
        let address = |class: &Class| class.state()["class"]["address"].as_str().map(str::to_owned);
        class.page = until("the class has an address", || address(&class));
        class
    }

    fn state(&self) -> Value {
        let mut answer = ureq::get(format!("{}/api/state", self.web)).call().expect("an answer");
        answer.body_mut().read_json().expect("JSON")
    }

    #[track_caller]
    fn control(&self, action: &Value) -> Value {
        let (status, answer) = self.try_control(action, &self.token);
        assert_eq!(status, 200, "{action}: {answer}");
        answer
    }

    fn try_control(&self, action: &Value, token: &str) -> (u16, Value) {
        let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        let request = agent.post(format!("{}/api/control", self.web)).header("x-tally-token", token);
        let mut answer = request.send_json(action).expect("an answer");
        (answer.status().as_u16(), answer.body_mut().read_json().expect("JSON"))
    }
}

fn height(tab: &Tab) -> u32 {
    tab.view().map_or(0, |view| view.height.get())
}

/// People join, vote, get coins, pay each other, and are parted and joined again.
fn take_part(class: &Class) {
    let names = ["Mia", "Ben", "<b>Ada</b>"];
    let tabs = names.map(|name| Tab::open(&class.page, name));
    let [mia, ben, ada] = &tabs;
    until("all have peers", || tabs.iter().all(|tab| tab.view().is_some_and(|view| view.peers >= 3)).then_some(()));

    class.control(&json!({ "action": "ask", "question": "Which one stays?", "answers": ["blue", "orange"] }));
    until("all are asked", || tabs.iter().all(|tab| tab.question().answers.len() == 2).then_some(()));
    [(mia, 1), (ben, 1), (ada, 0)].into_iter().for_each(|(tab, answer)| tab.vote(answer));
    until("all votes are there", || (class.state()["class"]["votes"] == json!([1, 2])).then_some(()));
    assert_eq!(class.state()["class"]["answered"].as_array().map(Vec::len), Some(3));
    class.control(&json!({ "action": "answer", "right": 1, "reason": "More work." }));
    let result = until("they learn the answer", || Some(mia.question()).filter(|question| question.right == Some(1)));
    assert_eq!((result.votes, result.reason.as_deref()), (vec![1, 2], Some("More work.")));

    class.control(&json!({ "action": "coins", "amount": "3" }));
    let has_line = |tab: &Tab, who: &str| {
        let lines = tab.view().map(|view| view.lines).unwrap_or_default();
        lines.iter().any(|line| line.is_income && line.height.is_some() && line.other.as_deref() == Some(who))
    };
    until("Alice's coins are in a block", || tabs.iter().all(|tab| has_line(tab, "alice")).then_some(()));
    until("Mia knows Ben", || mia.view()?.people.iter().any(|name| name == "Ben").then_some(()));
    mia.pay("Ben", "1.5").expect("Mia has coins");
    until("Ben is paid", || has_line(ben, "Mia").then_some(()));

    let finds = |what: &str, is_it: &dyn Fn(&Catch) -> bool| {
        let catches = || tabs.iter().filter_map(Tab::view).flat_map(|view| view.catches).collect::<Vec<_>>();
        until(what, || catches().iter().any(is_it).then_some(()));
    };
    // A block could take the first payment before a phone has heard of the second one.
    class.control(&json!({ "action": "speed", "factor": 0 }));
    class.control(&json!({ "action": "cheat", "forged": true }));
    finds("the class finds the bad signature", &|catch| {
        // She pays with her change, which is at another address than her name.
        catch.fraud == Fraud::Forged { payer: Some("alice".to_owned()) } && catch.text.contains("signature")
    });
    until("the lecturer hears of it", || (class.state()["class"]["refused"].as_u64()? > 0).then_some(()));
    class.control(&json!({ "action": "cheat" }));
    finds("the class finds the double spend", &|catch| catch.twice_by.is_some());

    ben_mines(class, mia);
    class.control(&json!({ "action": "speed", "factor": 1 }));

    class.control(&json!({ "action": "partition", "side": ["node-1", "node-2", "Mia"] }));
    let orange = json!(["node-1", "node-2", "Mia"]);
    until("the stage knows the colours", || (class.state()["class"]["orange"] == orange).then_some(()));
    let before = height(mia).max(height(ben));
    let tip = |tab: &Tab| tab.view().map(|view| view.tip);
    until("each side writes its own history", || {
        (height(mia) > before + 1 && height(ben) > before + 1 && tip(mia) != tip(ben)).then_some(())
    });
    class.control(&json!({ "action": "heal" }));
    until("there is one history", || (tip(mia) == tip(ben) && tip(ben) == tip(ada)).then_some(()));

    let state = class.state();
    let phones = state["nodes"].as_array().expect("nodes").iter().filter(|node| node["phone"] == true);
    let mut shown: Vec<&str> = phones.filter_map(|node| node["name"].as_str()).collect();
    shown.sort_unstable();
    assert_eq!(shown, ["<b>Ada< b>", "Ben", "Mia"]);
    opens_in_wallet(class, mia);
}

/// The miners must pause, so that Ben has the same chain as Mia, and his block has no rival.
fn ben_mines(class: &Class, mia: &Tab) {
    let before = height(mia);
    let saved_date = || Settings::load(&class.net.layout).expect("settings").map(|saved| saved.clock_ahead_seconds);
    let date_before = saved_date();
    let mined = class.control(&json!({ "action": "mine", "node": "Ben" }));
    assert!(saved_date() > date_before, "a node that starts later gets the new date");
    assert!(mined["height"].as_u64() > Some(before.into()), "{mined}");
    until("Mia sees Ben's block", || {
        let blocks = mia.view().map(|view| view.blocks).unwrap_or_default();
        blocks
            .iter()
            .any(|block| block.miner.as_deref() == Some("Ben") && json!(block.hash) == mined["hash"])
            .then_some(())
    });
}

/// The words of a phone open the same money in the wallet.
fn opens_in_wallet(class: &Class, tab: &Tab) {
    let words = class.net.layout.dir().join("phone.words");
    std::fs::write(&words, tab.words()).expect("a file");
    let node = &class.net.report["nodes"][0];
    let wallet = |arguments: &[&str]| {
        let mut command = isolated::command(programs().join("wallet"));
        command.arg("--wallet").arg(class.net.layout.wallet("of-phone")).args(arguments);
        command.args([
            "--rpc",
            node["rpc"].as_str().expect("a URL"),
            "--cookie",
            node["cookie"].as_str().expect("a path"),
        ]);
        let (code, said, error) = outcome(&mut command);
        assert_eq!(code, 0, "{said}{error}");
        said
    };
    let network = class.net.layout.network_file().display().to_string();
    wallet(&["restore", "--no-passphrase", "--network", &network, "--words-file", words.to_str().expect("text")]);
    let coins: Value = serde_json::from_str(&wallet(&["coins", "--json"])).expect("JSON");
    let own = tab.view().expect("a node").address.to_string();
    let coins = coins.as_array().expect("a list");
    assert!(!coins.is_empty() && coins.iter().all(|coin| coin["address"] == own.as_str()), "{own}: {coins:?}");

    let alice = class.net.wallet("alice", &["address"])["address"].as_str().expect("an address").to_owned();
    wallet(&["send", &alice, "0.1", "--yes"]);
    until("the phone has what the wallet left", || {
        let balance: Value = serde_json::from_str(&wallet(&["balance", "--json"])).expect("JSON");
        let parts = ["confirmed", "pending", "immature"].map(|part| balance[part].as_u64().expect("an amount"));
        let view = tab.view()?;
        let has_paid = view.lines.iter().any(|line| !line.is_income && line.amount.to_notches() == 10_000_000);
        (has_paid && view.balance.to_notches() == parts.iter().sum::<u64>()).then_some(())
    });
}

#[test]
fn phones_vote_pay_mine_and_are_parted() {
    let dir = tempfile::tempdir().expect("a directory");
    let class = Class::open(dir.path(), &[]);
    take_part(&class);
    let (code, _, error) = outcome(testnet(["person", "ben", "--with", "0", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{error}");
    until("Ben's phone leaves the name to him", || {
        // In the order in which they came.
        let people = class.state()["class"]["people"].clone();
        let has = |name: &str| people.as_array().is_some_and(|people| people.contains(&json!(name)));
        (has("Ben 2") && !has("Ben")).then_some(())
    });
    // Only the lecturer controls anything.
    let (status, answer) = class.try_control(&json!({ "action": "mute", "name": "Mia" }), "guessed");
    assert_eq!(status, 401, "{answer}");
}

fn relay(arguments: &[&str]) -> RelayProcess {
    start_relay("127.0.0.1:0", arguments)
}

#[test]
fn phones_meet_their_class_at_a_relay() {
    let dir = tempfile::tempdir().expect("a directory");
    // As behind a proxy that passes on a path.
    let relay = relay(&["--public-url", "https://relay.example/room/"]);
    let class = Class::open(dir.path(), &["--relay", &format!("{}/room/", relay.url())]);
    assert!(class.page.starts_with(relay.url()), "{}", class.page);
    until("the relay knows the class", || ureq::get(&class.page).call().is_ok().then_some(()));
    take_part(&class);
    let unknown = ureq::get(format!("{}/nobody", relay.url())).call().expect_err("there is no such class");
    assert!(matches!(unknown, ureq::Error::StatusCode(404)), "{unknown}");
}

#[test]
fn a_relay_may_have_a_certificate_of_its_own() {
    let home = tempfile::tempdir().expect("a directory");
    let path = home.path().join("relay.pem");
    let certificate = CertificateFiles::for_user(&path, "relay").expect("a certificate");
    let relay = relay(&["--tls-certificate", path.to_str().expect("text")]);
    let mut command = testnet(["up", "--json", "--dir"]);
    command.env("HOME", home.path());
    let arguments = ["--class", "Networks", "--web", "127.0.0.1:0", "--nodes", "2", "--relay", relay.url()];
    let _class = Net::up_with(&mut command, &home.path().join("class"), &arguments);
    let known = home.path().join(".tallystick").join("known-servers");
    let place = relay.url().strip_prefix("https://").expect("it speaks TLS");
    let line = format!("{place} {}\n", certificate.fingerprint().expect("a fingerprint"));
    until("the relay is known", || (std::fs::read_to_string(&known).ok()? == line).then_some(()));
}

#[test]
fn a_class_goes_on_with_the_same_seats() {
    let dir = tempfile::tempdir().expect("a directory");
    let class = Class::open(dir.path(), &[]);
    // The code at a relay follows from this file, and may be on paper before anybody joins.
    until("the class is kept", || dir.path().join("class.json").exists().then_some(()));
    let tab = Tab::open(&class.page, "Mia");
    until("Mia is there", || tab.view().filter(|view| view.height.get() > 0));
    class.control(&json!({ "action": "mute", "name": "Mia" }));
    until("her name is hidden", || (class.state()["class"]["people"] == json!(["seat 1"])).then_some(()));
    until("her seat is kept", || {
        std::fs::read_to_string(dir.path().join("class.json")).ok()?.contains("seat 1").then_some(())
    });
    drop((tab, class));
    let class = Class::open(dir.path(), &[]);
    until("her seat is there", || (class.state()["class"]["asleep"] == 1).then_some(()));
    let tab = Tab::open(&class.page, "Mia");
    until("she has it again", || tab.view().filter(|view| view.name == "seat 1"));
    assert_eq!(class.state()["class"]["people"], json!(["seat 1"]));
    drop((tab, class));
    let (code, said, error) = outcome(testnet(["down", "--delete", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{said}{error}");
    assert!(!dir.path().exists(), "a file of the class is left");
}

#[test]
fn a_relay_needs_a_web_address_and_room() {
    let refused = |arguments: &[&str]| {
        let (code, _, error) = outcome(&mut testnet(arguments));
        assert_eq!(code, 2, "{error}");
        error
    };
    assert!(refused(&["up", "--class", "--relay", "relay.example.org"]).contains("begins with https:// or http://"));
    assert!(refused(&["relay", "--classes", "0"]).contains("0 is not in 1.."));
}

/// A phone without a node, which sends what the test wants.
struct Bare(WebSocket<TcpStream>);

impl Bare {
    /// Says hello, and returns the answer too.
    fn call(page: &str, name: &str) -> (Bare, Value) {
        let place = page.split_once("://").expect("an address").1;
        let stream = TcpStream::connect(place.split('/').next().expect("a server")).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a limit");
        let mut phone = Bare(tungstenite::client(format!("ws://{place}/socket"), stream).expect("a WebSocket").0);
        phone.say(&hello(name));
        let answer = phone.hear(|_| true);
        (phone, answer)
    }

    fn say(&mut self, what: &Value) {
        self.0.send(Message::text(what.to_string())).expect("it is connected");
    }

    fn hear(&mut self, is_it: impl Fn(&Value) -> bool) -> Value {
        loop {
            let Message::Text(text) = self.0.read().expect("it is connected") else { continue };
            let said = serde_json::from_str(&text).expect("JSON");
            if is_it(&said) {
                return said;
            }
        }
    }

    /// Asks for cables, and returns the first whose peer has such an address.
    fn cable_to(&mut self, peer: &str) -> u32 {
        self.say(&json!({ "say": "ready" }));
        let open = self.hear(|said| said["peer"].as_str().is_some_and(|address| address.starts_with(peer)));
        serde_json::from_value(open["cable"].clone()).expect("a number")
    }

    fn send(&mut self, cable: u32, bytes: &[u8]) {
        for piece in bytes.chunks(MAX_PIECE_BYTES) {
            self.0.send(Message::binary(frames::join(cable, piece))).expect("it is connected");
        }
    }

    /// The next bytes of a cable.
    fn receive(&mut self, cable: u32, length: usize) -> Vec<u8> {
        let mut all = Vec::new();
        while all.len() < length {
            let Message::Binary(frame) = self.0.read().expect("it is connected") else { continue };
            all.extend(
                frames::split(&frame).filter(|(number, _)| *number == cable).map_or(&[][..], |(_, bytes)| bytes),
            );
            self.say(&json!({ "say": "here" }));
        }
        all
    }

    fn is_still_there(&mut self) {
        self.say(&json!({ "say": "here" }));
        self.hear(|said| said["say"] == "here");
    }
}

fn hello(name: &str) -> Value {
    json!({ "say": "hello", "version": 1, "key": format!("the long secret of {name}"), "name": name })
}

impl Class {
    /// A class that needs little of the machine.
    fn quiet(dir: &Path, more: &[&str]) -> Class {
        Class::start(dir, &[&["--nodes", "1", "--hashrate", "0", "--made-for", "1k"], more].concat())
    }

    fn behind(relay: &RelayProcess, dir: &Path) -> Class {
        let class = Class::quiet(dir, &["--relay", relay.url()]);
        until("the relay knows the class", || ureq::get(&class.page).call().is_ok().then_some(()));
        class
    }

    #[track_caller]
    fn warns_of(&self, warning: &str) {
        until(warning, || self.state()["class"]["warnings"].as_array()?.contains(&json!(warning)).then_some(()));
    }
}

#[test]
fn a_burst_through_a_relay_loses_nobody() {
    let (dir, relay) = (tempfile::tempdir().expect("a directory"), relay(&["--rate", "8000"]));
    let class = Class::behind(&relay, dir.path());
    let mut phones = [0, 1, 2, 3].map(|seat| Bare::call(&class.page, &format!("phone {seat}")).0);
    phones.iter_mut().for_each(|phone| phone.say(&json!({ "say": "ready" })));
    let bytes: Vec<u8> = (0..=250).cycle().take(3_500_000).collect();
    std::thread::scope(|scope| {
        for (seat, phone) in phones.iter_mut().enumerate() {
            let bytes = &bytes;
            scope.spawn(move || {
                let cable = phone.cable_to(&format!("10.77.0.{}:", seat ^ 1));
                phone.send(cable, bytes);
                assert!(phone.receive(cable, bytes.len()) == *bytes, "the bytes have changed");
            });
        }
    });
    assert_eq!(Bare::call(&class.page, "Mia").1["say"], "welcome");
}

#[test]
fn a_relay_says_which_limit_is_met() {
    let (dir, relay) = (tempfile::tempdir().expect("a directory"), relay(&["--phones", "1", "--rate", "20"]));
    let class = Class::behind(&relay, dir.path());
    let (mut mia, _) = Bare::call(&class.page, "Mia");
    assert_eq!(Bare::call(&class.page, "Ben").1, json!({ "say": "refused", "reason": "full" }));
    mia.send(0, &vec![0; 60_000]);
    class.warns_of("relay_full");
    class.warns_of("slow_relay");
    drop(mia);
    until("her place is free", || (Bare::call(&class.page, "Ben").1["say"] == "welcome").then_some(()));
}

/// Makes a network whose genesis block has this many further coins, which lengthen its file. Returns the file.
fn with_long_network_file(dir: &Path, coins: usize) -> String {
    let file = Class::quiet(dir, &[]).net.layout.network_file();
    assert_eq!(outcome(testnet(["reset", "--dir"]).arg(dir)).0, 0);
    let mut params = Params::from_toml(&std::fs::read_to_string(&file).expect("a file")).expect("a network");
    let coin = Allocation { value: Amount::ONE_TALLY, ..params.allocations[0].clone() };
    params.allocations.extend(vec![coin; coins]);
    let text = params.to_toml();
    std::fs::write(&file, &text).expect("written");
    text
}

#[test]
fn a_long_network_file_closes_no_class() {
    let (dir, relay) = (tempfile::tempdir().expect("a directory"), relay(&[]));
    let network = with_long_network_file(dir.path(), 800);
    assert!(network.len() > frames::MAX_FRAME_BYTES, "{}", network.len());

    let class = Class::behind(&relay, dir.path());
    assert!(Bare::call(&class.page, "Mia").1["network"] == network.as_str(), "it is another network");
}

#[test]
fn a_text_too_long_for_relays_is_not_sent() {
    let dir = tempfile::tempdir().expect("a directory");
    let network = with_long_network_file(dir.path(), 45_000);
    assert!(network.len() > frames::MAX_TEXT_BYTES, "{}", network.len());

    let relay = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", relay.local_addr().expect("an address"));
    // The class calls before its network is ready, and hangs up if nobody answers.
    let answering = std::thread::spawn(move || {
        let (stream, _) = relay.accept().expect("the class calls");
        stream.set_read_timeout(Some(PATIENCE)).expect("a limit");
        tungstenite::accept(stream).expect("a WebSocket")
    });
    let class = Class::quiet(dir.path(), &["--relay", &url]);
    let mut socket = answering.join().expect("the relay answers");

    for what in [Relayed::Came, Relayed::Text(hello("Mia").to_string().into())] {
        socket.send(Message::binary(what.pack(7))).expect("it is connected");
    }
    let answer = std::iter::repeat_with(|| socket.read().expect("it is connected")).find(Message::is_binary);
    assert_eq!(Relayed::unpack(&answer.expect("an answer").into_data()), Some((7, Relayed::Gone)));
    class.warns_of("too_long");
}

#[test]
fn a_flood_for_a_phone_ends_only_its_cable() {
    let dir = tempfile::tempdir().expect("a directory");
    let class = Class::quiet(dir.path(), &[]);
    let [mut mia, mut ben] = ["Mia", "Ben"].map(|name| Bare::call(&class.page, name).0);
    ben.say(&json!({ "say": "ready" }));
    let cable = mia.cable_to("10.77.");
    // Ben reads nothing.
    flood(&class, &mut mia, cable, || ben.say(&json!({ "say": "here" })));
    ben.hear(|said| *said == json!({ "say": "close", "cable": cable }));
    ben.is_still_there();
}

/// Sends until the class removes the cable. The system's buffers take some megabytes before anything waits in the class.
fn flood(class: &Class, phone: &mut Bare, cable: u32, mut in_between: impl FnMut()) {
    for _ in 0..32 {
        phone.send(cable, &vec![0; 1 << 20]);
        in_between();
    }
    phone.hear(|said| *said == json!({ "say": "close", "cable": cable }));
    phone.is_still_there();
    class.warns_of("overload");
}

#[cfg(unix)]
#[test]
fn a_flood_for_a_node_ends_only_its_cable() {
    use rustix::process::{Pid, Signal, kill_process};

    struct Stopped(Pid);
    impl Drop for Stopped {
        fn drop(&mut self) {
            let _ = kill_process(self.0, Signal::CONT);
        }
    }
    let dir = tempfile::tempdir().expect("a directory");
    let class = Class::quiet(dir.path(), &[]);
    let pid = serde_json::from_value(class.net.report["nodes"][0]["pid"].clone()).expect("a number");
    let node = Stopped(Pid::from_raw(pid).expect("a process"));
    kill_process(node.0, Signal::STOP).expect("it reads nothing");
    let (mut mia, _) = Bare::call(&class.page, "Mia");
    let cable = mia.cable_to("10.78.");
    flood(&class, &mut mia, cable, || ());
}

#[test]
fn reset_frees_the_seats_and_keeps_the_address() {
    let dir = tempfile::tempdir().expect("a directory");
    let class = Class::quiet(dir.path(), &[]);
    let file = class.net.layout.class();
    let saved = || serde_json::from_slice::<Value>(&std::fs::read(&file).ok()?).ok();
    let _mia = Bare::call(&class.page, "Mia");
    let before = until("her seat is kept", || saved().filter(|saved| saved["seats"][0]["name"] == "Mia"));
    drop(class);
    let reset = || outcome(testnet(["reset", "--dir"]).arg(dir.path()));
    assert_eq!(reset().0, 0);
    assert_eq!(saved(), Some(json!({ "secret": before["secret"], "seats": [] })));

    std::fs::write(&file, "{").expect("written");
    let up = outcome(testnet(["up", "--class", "--web", "127.0.0.1:0", "--dir"]).arg(dir.path()));
    for (code, _, error) in [up, reset()] {
        assert!(code == 1 && error.contains(&format!("delete {}: phones", file.display())), "{error}");
    }
    std::fs::remove_file(&file).expect("removed");
    assert_eq!(Bare::call(&Class::quiet(dir.path(), &[]).page, "Mia").1["name"], "Mia");
}

/// The file is stored data, so its text here never changes.
#[test]
fn a_phone_finds_its_saved_seat() {
    let dir = tempfile::tempdir().expect("a directory");
    let lock = "07".repeat(32);
    let file = Class::quiet(dir.path(), &[]).net.layout.class();
    let seat = json!({ "name": "seat 1", "key": "the long secret of Mia", "is_muted": true, "lock": lock });
    std::fs::write(file, json!({ "secret": "5".repeat(32), "seats": [seat] }).to_string()).expect("written");

    let class = Class::quiet(dir.path(), &[]);
    assert_eq!(Bare::call(&class.page, "Mia").1["name"], "seat 1");
}

/// A page keeps its votes by these numbers, and would show an old one.
#[test]
fn each_lesson_numbers_its_questions_differently() {
    let dir = tempfile::tempdir().expect("a directory");
    let [first, second] = ["Mia", "Ben"].map(|name| {
        let class = Class::quiet(dir.path(), &[]);
        class.control(&json!({ "action": "ask", "question": "Which one stays?", "answers": ["blue", "orange"] }));
        Bare::call(&class.page, name).0.hear(|said| said["say"] == "question")
    });
    assert_ne!(first["number"], second["number"]);
}
