use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use maud::Markup;
use serde_json::{Value, json};
use tally_net::attack::Pace;
use tally_net::files::Layout;
use tally_net::network::{Program, Programs, Settings};
use tally_net::terminal::Interrupts;
use tally_net::testnet::{Options, Testnet};
use tally_net::web::new_token;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_rpc::client::Auth;
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenKey};
use tally_testnet_core::languages::LocalizedMessage;
use tally_ui::model::NetworkView;
use tally_ui::page::content;
use tally_ui::scripts::Script;
use tally_ui::view_model::Setup;
use tungstenite::client::IntoClientRequest;

use super::{CONNECTIONS, Server, embedded, frame, router_assets, scripts};
use crate::access::{ControlFile, same_token};
use crate::controls::Controls;
use crate::hub::Hub;
use crate::visitors;

mod explorers;

#[test]
fn the_server_has_all_scripts_once() {
    // axum panics on two routes with one path.
    let _router: axum::Router = router_assets();

    let fixture = fixture("");
    let scripts = scripts();
    for Script { name, .. } in &scripts {
        let (status, text) = fixture.get(&format!("/{name}"));
        assert_eq!(status, 200, "{name}: {text}");

        for line in text.lines().filter(|line| line.starts_with("import ")) {
            let from = line.split('"').nth(1).unwrap_or_else(|| panic!("{name}: {line}"));
            assert!(scripts.iter().any(|script| from == format!("./{}", script.name)), "{name} imports {from}");
        }
    }
}

#[test]
fn the_page_allows_no_code_from_elsewhere() {
    let page = frame().around(&Markup::default(), &Markup::default(), &content()).into_string();
    assert!(!page.contains("style=") && !page.contains("onclick"), "the content security policy forbids both");
}

#[test]
fn a_frame_has_the_page_in_one_file() {
    let page = embedded().expect("a page");
    for part in ["</style", "</script"] {
        assert_eq!(page.matches(part).count(), 1, "a style or script ends too early");
    }
    assert!(!page.contains(" src=") && !page.contains("<link"), "a frame cannot load anything");
}

const TOKEN: &str = "0123456789abcdef";

/// Takes the place of the wallet and of `testnet attack`. It runs the file `script` of the network's directory.
const SCRIPTED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../net/tests/scripted");

/// A room without nodes.
impl Server {
    fn address(&self) -> SocketAddr {
        self.url.split_once("://").and_then(|(_, address)| address.parse().ok()).expect("an address")
    }
}

struct Fixture {
    _dir: tempfile::TempDir,
    layout: Layout,
    server: Server,
    controls: Arc<Controls>,
}

fn fixture(script: &str) -> Fixture {
    fixture_that(script, false)
}

fn fixture_that(script: &str, is_closed: bool) -> Fixture {
    fixture_at(script, is_closed, None)
}

fn fixture_at(script: &str, is_closed: bool, public: Option<&str>) -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let program = layout.dir().join("program");
    symlink(SCRIPTED, &program).expect("linked");
    let program = Program::from(program);
    fs::write(layout.dir().join("script"), script).expect("written");
    let network = NetworkView {
        name: "t".to_owned(),
        spacing_seconds: 1,
        genesis: BlockHash::ZERO,
        watched: false,
        can_upgrade: false,
    };
    let setup = Setup { network, names: vec![], links: vec![], wallets: vec![] };
    let controls = Controls::new(&network_without_nodes(&layout, program), &Hub::new(setup, |_| Auth::None), None);
    let address = "127.0.0.1:0".parse().expect("an address");
    let server =
        Server::start(address, &controls, TOKEN, is_closed, None, public.map(|url| url.parse().expect("an address")))
            .expect("it starts");
    Fixture { _dir: dir, layout, server, controls }
}

/// Its only node is down. The wallets and the attack are this `program`.
fn network_without_nodes(layout: &Layout, program: Program) -> Arc<Testnet> {
    let params = tally_net::network::rules::fresh(1, 1).expect("a network");
    let address = |byte: u8| Address::new(params.address_prefix.clone(), LockHash::from_bytes([byte; 32]));
    let settings = Settings {
        nodes: 1,
        hashrate: 0,
        made_for_hashrate: 1,
        clock_ahead_seconds: 0,
        old_rules: BTreeSet::new(),
        index_engine: None,
        alice: address(1),
        bob: address(2),
        miner: address(3),
    };
    fs::write(layout.network_file(), params.to_toml()).expect("written");
    settings.save(layout).expect("written");

    let node = Program::from(PathBuf::from("/bin/sh"));
    let programs = Some(Programs { node, wallet: program.clone(), miner: program.clone(), testnet: program });
    let options = Options { dir: Some(layout.dir().to_owned()), programs, is_trusted: true, ..Options::default() };
    let net = Testnet::launch(options, &Interrupts::channel().1, &mut |_| {}).expect("it starts");

    net.node("node-1").and_then(|node| node.kill()).expect("killed");
    Arc::new(net)
}

impl Fixture {
    fn request(&self, head: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.server.address()).expect("connected");
        stream.set_read_timeout(Some(Duration::from_secs(60))).expect("set");
        let length = body.len();
        write!(stream, "{head}content-length: {length}\r\n\r\n{body}").expect("written");
        stream
    }

    /// Returns the status and the body.
    fn answer(&self, head: &str, body: &str) -> (u16, String) {
        let mut text = String::new();
        self.request(&format!("{head}connection: close\r\n"), body).read_to_string(&mut text).expect("an answer");
        let (head, body) = text.split_once("\r\n\r\n").expect("a head");
        assert!(head.to_lowercase().contains("content-security-policy"), "{head}");
        (head[9..12].parse().expect("a status"), body.to_owned())
    }

    fn get(&self, path: &str) -> (u16, String) {
        self.answer(&format!("GET {path} HTTP/1.1\r\nhost: {}\r\n", self.server.address()), "")
    }

    fn post(&self, headers: &str, body: &str) -> (u16, String) {
        let host = self.server.address();
        let head = format!("POST /api/control HTTP/1.1\r\nhost: {host}\r\ncontent-type: application/json\r\n{headers}");
        self.answer(&head, body)
    }

    /// Sends a control with the token, and returns the status and the answer.
    fn control(&self, action: &Value) -> (u16, Value) {
        let (status, body) = self.post(&format!("x-tally-token: {TOKEN}\r\n"), &action.to_string());
        (status, serde_json::from_str(&body).expect("JSON"))
    }
}

#[test]
fn a_closed_room_needs_a_token() {
    let fixture = fixture_that("", true);
    tally_net::web::share_key(&fixture.layout, 1).expect("a key");
    for path in ["/", "/api/state", "/api/events", "/room.js"] {
        assert_eq!(fixture.get(path).0, 401, "{path}");
    }
    let host = fixture.server.address();
    let state = |header: &str| fixture.answer(&format!("GET /api/state HTTP/1.1\r\nhost: {host}\r\n{header}"), "");
    // Programs of the owner.
    assert_eq!(state(&format!("x-tally-token: {TOKEN}\r\n")).0, 200);
    ControlFile { web: format!("http://{host}"), token: TOKEN.to_owned(), certificate: None, public: None }
        .save(&fixture.layout)
        .expect("saved");
    let (address, _) = visitors::invite(&fixture.layout, "class", 100).expect("an address");
    let token = address.strip_prefix(&format!("http://{host}/#token=")).expect("a fragment");
    let visitor = format!("authorization: Bearer {token}\r\n");
    assert_eq!(state(&visitor).0, 200);
    let (status, answer) = fixture.post(&visitor, &json!({ "action": "heal" }).to_string());
    assert_eq!(status, 401, "{answer}");
    assert!(answer.contains("controls need the token"), "{answer}");
    // The explorers of the nodes have the same key.
    assert!(TokenKey::read(&fixture.layout.node_token_key("node-1")).expect("a key").check(token, 0).is_ok());
    tally_net::web::revoke_all(&fixture.layout, 1).expect("a new key");
    assert_eq!(state(&visitor).0, 401);
}

#[test]
fn a_visitors_events_end_with_the_token() {
    let fixture = fixture_that("", true);
    tally_net::web::share_key(&fixture.layout, 0).expect("a key");
    let key = TokenKey::read(&fixture.layout.token_key()).expect("a key");
    let claims = Claims { user: "class".to_owned(), rights: Rights::pages(), end: u32::MAX, fingerprint: None };
    let cookie = format!("cookie: {}={}\r\n", key.cookie_name(), key.sign(&claims).expect("a token"));
    let head =
        format!("GET /api/events HTTP/1.1\r\nhost: {}\r\nconnection: close\r\n{cookie}", fixture.server.address());
    let mut events = BufReader::new(fixture.request(&head, "")).lines().map(|line| line.expect("a line"));
    assert!(events.any(|line| line.starts_with("data: [")));
    tally_net::web::revoke_all(&fixture.layout, 0).expect("a new key");
    fixture
        .controls
        .hub
        .with(|model, _| model.say(LocalizedMessage::new("notice.stopped", json!({ "name": "x", "command": "y" }))));
    assert!(!events.any(|line| line.starts_with("data: [")));
}

#[test]
fn anybody_may_read_the_page_and_the_state() {
    let fixture = fixture("");
    for path in ["/", "/room.js", "/page.js", "/room.css", "/style.css"] {
        assert_eq!(fixture.get(path).0, 200, "{path}");
    }
    let (status, state) = fixture.get("/api/state");
    let state: Value = serde_json::from_str(&state).expect("JSON");
    assert_eq!((status, &state["network"]["name"]), (200, &json!("t")));
    assert!(!state.to_string().contains(TOKEN));
}

#[test]
fn controls_of_a_class_need_one() {
    let fixture = fixture("");
    for action in [
        json!({ "action": "ask", "question": "Why?", "answers": ["Yes", "No"] }),
        json!({ "action": "lock", "locked": true }),
        json!({ "action": "arm", "side": ["Mia"] }),
        json!({ "action": "mute", "name": "Mia" }),
        json!({ "action": "coins", "amount": "1" }),
        json!({ "action": "cheat", "forged": true }),
    ] {
        let (_, answer) = fixture.post(&format!("x-tally-token: {TOKEN}\r\n"), &action.to_string());
        assert!(answer.contains("refusal.no-class"), "{action}: {answer}");
    }
}

#[test]
fn a_room_below_a_path_leads_there() {
    let fixture = fixture_at("", false, Some("https://stage.example/room/"));
    for path in ["/", "/room/"] {
        let (status, page) = fixture.get(path);
        assert_eq!(status, 200);
        assert!(page.contains("src=\"/room/room.js\"") && page.contains("href=\"/room/room.css\""), "{page}");
        assert_eq!(fixture.get(&format!("{path}api/state")).0, 200);
    }
    let stop = json!({ "action": "stop_attack" }).to_string();
    let with = format!("x-tally-token: {TOKEN}\r\norigin: https://");
    assert_eq!(fixture.post(&format!("{with}stage.example\r\n"), &stop).0, 409, "there is nothing to stop");
    assert_eq!(fixture.post(&format!("{with}other.example\r\n"), &stop).0, 403);
}

#[test]
fn controls_need_the_token_and_our_own_page() {
    let fixture = fixture("");
    let stop = json!({ "action": "stop_attack" });
    let body = stop.to_string();
    assert_eq!(fixture.post("", &body).0, 401);
    assert_eq!(fixture.post("x-tally-token: 0123456789abcdee\r\n", &body).0, 401);
    assert_eq!(fixture.post("x-tally-token: 0123\r\n", &body).0, 401);
    let save = format!("POST /api/save HTTP/1.1\r\nhost: {}\r\n", fixture.server.address());
    assert_eq!(fixture.answer(&save, "").0, 401);
    let with = format!("x-tally-token: {TOKEN}\r\n");
    assert_eq!(fixture.post(&format!("{with}origin: http://evil.example\r\n"), &body).0, 403);
    assert_eq!(fixture.post(&format!("{with}sec-fetch-site: cross-site\r\n"), &body).0, 403);
    let foreign = format!("GET /api/state HTTP/1.1\r\nhost: evil.example:{}\r\n", fixture.server.address().port());
    assert_eq!(fixture.answer(&foreign, "").0, 403);
    // The token is right, but there is nothing to stop.
    let (status, answer) = fixture.control(&stop);
    assert_eq!((status, &answer["error"]), (409, &json!("no attack is running")));
    let ours = format!("{with}origin: http://{}\r\n", fixture.server.address());
    assert_eq!(fixture.post(&ours, &body).0, 409);
}

/// Neither silent connections nor requests without the token keep the owner out.
#[test]
fn strangers_do_not_fill_the_room() {
    let fixture = fixture("");
    let connect = || TcpStream::connect(fixture.server.address()).expect("connected");
    let silent: Vec<TcpStream> = (0..2 * CONNECTIONS).map(|_| connect()).collect();
    assert_eq!(fixture.get("/").0, 200);
    assert_eq!(fixture.control(&json!({ "action": "stop_attack" })).0, 409, "there is nothing to stop");
    drop(silent);
}

#[test]
fn a_refusal_names_what_is_wrong() {
    let fixture = fixture("");
    for (action, part) in [
        (json!({ "action": "fly" }), "fly"),
        (json!({ "action": "mine" }), "node"),
        (json!({ "action": "mine", "node": "node-9", "now": true }), "now"),
        (json!({ "action": "mine", "node": "node-9" }), "there is no node \"node-9\""),
        (json!({ "action": "pay", "from": "eve", "to": "bob", "amount": "1" }), "there is no wallet \"eve\""),
        (json!({ "action": "pay", "from": "alice", "to": "eve", "amount": "1" }), "there is no wallet \"eve\""),
        (json!({ "action": "limit", "node": "node-1", "rate": -1 }), "a hash rate is"),
        (json!({ "action": "heal", "a": "node-1" }), "two ends"),
        (json!({ "action": "partition", "side": [] }), "two sides"),
        (json!({ "action": "attack", "share": 1.5, "confirmations": 3 }), "share"),
        (json!({ "action": "attack", "share": 0.5, "confirmations": 101 }), "confirmations"),
        (json!({ "action": "speed", "factor": 2 }), "from 0 to 1"),
        (json!({ "action": "go_on" }), "no attack is waiting"),
        (json!({ "action": "offer", "block": "00", "header": "", "coinbase": "" }), "'00' is not a hash"),
        (json!([1]), "invalid type: integer `1`"),
    ] {
        let (status, answer) = fixture.control(&action);
        assert_eq!((status, &answer["code"]), (400, &json!(2)), "{action}: {answer}");
        assert!(answer["error"].as_str().expect("text").contains(part), "{action}: {answer}");
    }
    let large = json!({ "action": "mine", "node": "n".repeat(1 << 20) });
    assert_eq!(fixture.control(&large).0, 400);
}

#[test]
fn an_attack_learns_the_miners_speed() {
    let fixture = fixture("");
    let report = |state| fixture.controls.follow_attack(state).pace;
    assert_eq!(report(None), Pace { speed: 1.0, steps: 0 });
    assert_eq!(fixture.control(&json!({ "action": "speed", "factor": 0.25 })).0, 200);
    assert_eq!(report(None), Pace { speed: 0.25, steps: 0 });
    // While an attack waits, all miners are paused. Afterwards they continue at the speed that was set.
    report(Some(serde_json::from_value(json!({ "phase": "mining", "waits_for": "shipped" })).expect("a state")));
    let speed = || serde_json::from_str::<Value>(&fixture.get("/api/state").1).expect("JSON")["speed"].clone();
    assert_eq!(speed(), json!(0.0));
    assert_eq!(fixture.control(&json!({ "action": "go_on" })).0, 200);
    assert_eq!(report(None), Pace { speed: 0.25, steps: 1 });
    report(Some(serde_json::from_value(json!({ "phase": "shipped" })).expect("a state")));
    assert_eq!(speed(), json!(0.25));
}

#[test]
fn only_the_owner_reports_an_attack() {
    let fixture = fixture("");
    let head = format!("POST /api/attack HTTP/1.1\r\nhost: {}\r\n", fixture.server.address());
    assert_eq!(fixture.answer(&head, "null").0, 401);
    let report = |body| fixture.answer(&format!("{head}x-tally-token: {TOKEN}\r\n"), body);
    assert_eq!((report("[1]").0, report("").0), (400, 400));
    assert_eq!(report(r#"{"phase":"resting"}"#).0, 400);
    assert_eq!(report("null"), (200, r#"{"speed":1.0,"steps":0}"#.to_owned()));
}

#[test]
fn a_block_nobody_has_is_not_found() {
    let fixture = fixture("");
    assert_eq!(fixture.get(&format!("/api/block/{}", BlockHash::ZERO)).0, 404);
    assert_eq!(fixture.get("/api/block/genesis").0, 400);
}

#[test]
fn the_wallet_pays_and_its_refusal_is_passed_on() {
    let fixture = fixture(r#"echo "$arguments" > "$network/said"; echo '{"txid":"77","fee":5,"size":9}'"#);
    let pay = json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "--help" });
    let (status, answer) = fixture.control(&pay);
    let fields = json!(["ok", "txid", "fee", "size", "text"].map(|name| &answer[name]));
    assert_eq!((status, fields), (200, json!([true, "77", 5, 9, "alice paid --help to bob"])));
    let said = fs::read_to_string(fixture.layout.dir().join("said")).expect("it was run");
    let bob = &fixture.controls.net.settings.bob;
    assert!(said.trim_end().ends_with(&format!("send --new-order --yes --json -- {bob} --help")), "{said}");
    fs::write(fixture.layout.dir().join("script"), "echo 'error: not enough' >&2; echo 'hint: wait' >&2; exit 3")
        .expect("written");
    let (status, answer) = fixture.control(&pay);
    assert_eq!(
        (status, answer),
        (409, json!({ "error": "not enough", "hint": "wait", "kind": "not_enough_funds", "code": 3 }))
    );
}

#[test]
fn only_one_attack_runs_at_a_time() {
    // The shell waits for a pipe until a signal ends it, and has no child that could stay behind.
    let fixture = fixture(r#"mkfifo "$network/nothing"; read -r _ <> "$network/nothing""#);
    let attack = json!({ "action": "attack", "share": 0.6, "confirmations": 3 });
    let (status, answer) = fixture.control(&attack);
    assert_eq!(status, 200, "{answer}");
    let pid = answer["pid"].as_u64().expect("a number");
    let (status, answer) = fixture.control(&attack);
    assert_eq!((status, &answer["error"]), (409, &json!("an attack is already running")));
    let (status, answer) = fixture.control(&json!({ "action": "stop_attack" }));
    assert_eq!((status, &answer["pid"]), (200, &json!(pid)));
    fixture.controls.attack.close(&fixture.layout);
    assert_eq!(fixture.control(&attack).0, 409, "the room is closing");
}

/// The messages of a stream, one at a time.
struct Messages {
    stream: TcpStream,
    buffer: String,
    read: usize,
}

impl Messages {
    fn open(fixture: &Fixture) -> Messages {
        let head = format!("GET /api/events HTTP/1.1\r\nhost: {}\r\n", fixture.server.address());
        Messages { stream: fixture.request(&head, ""), buffer: String::new(), read: 0 }
    }

    fn next(&mut self) -> Vec<Value> {
        loop {
            if let Some(start) = self.buffer.find("data: ")
                && let Some(length) = self.buffer[start..].find("\n\n")
            {
                // A message may be cut by the chunks of HTTP.
                let text: String = self.buffer[start + 6..start + length].to_owned();
                self.buffer.drain(..start + length + 2);
                return serde_json::from_str(&text).expect("a JSON array");
            }
            let mut bytes = [0; 1 << 16];
            let count = self.stream.read(&mut bytes).expect("more");
            assert!(count > 0, "the stream ended");
            self.read += count;
            self.buffer.push_str(std::str::from_utf8(&bytes[..count]).expect("text"));
        }
    }
}

#[test]
fn the_stream_starts_with_the_state() {
    let fixture = fixture("");
    let mut messages = Messages::open(&fixture);
    let first = messages.next();
    assert_eq!((first.len(), &first[0]["type"]), (1, &json!("state")));
    fixture.controls.hub.with(|model, _| model.notice("it <b>happens</b>\n\n"));
    assert_eq!(messages.next(), [json!({ "type": "notice", "text": "it <b>happens</b>\n\n" })]);
}

#[test]
fn a_websocket_gets_the_same_events() {
    let fixture = fixture("");
    let address = fixture.server.address();
    let open = |origin: &str| {
        let stream = TcpStream::connect(address).expect("connected");
        stream.set_read_timeout(Some(Duration::from_secs(60))).expect("set");
        let mut request = format!("ws://{address}/api/events").into_client_request().expect("a request");
        request.headers_mut().insert("origin", origin.parse().expect("a header"));
        tungstenite::client(request, stream).ok()
    };
    assert!(open("http://evil.example").is_none(), "pages of other sites may not read");
    let (mut socket, _) = open(&format!("http://{address}")).expect("a WebSocket");
    let mut next = || -> Value {
        let message = socket.read().expect("a message");
        serde_json::from_str(message.to_text().expect("text")).expect("JSON")
    };
    assert_eq!(next()[0]["type"], "state");
    fixture.controls.hub.with(|model, _| model.notice("it happens"));
    assert_eq!(next(), json!([{ "type": "notice", "text": "it happens" }]));
}

/// A page that does not read costs a limited amount of memory, and gets the whole state when it reads again.
#[test]
fn a_slow_page_gets_the_state_instead_of_events() {
    let fixture = fixture("");
    let mut messages = Messages::open(&fixture);
    messages.next();
    let text = "x".repeat(100_000);
    let mut sent = 0;
    for _ in 0..600 {
        fixture.controls.hub.with(|model, _| model.notice(&text));
        fixture.controls.hub.flush();
        sent += text.len();
    }
    let mut batches = 0;
    while messages.next()[0]["type"] != "state" {
        batches += 1;
        assert!(batches < 600, "every batch was kept");
    }
    assert!(messages.read < sent / 2, "{} of {sent} bytes were kept", messages.read);
    loop {
        fixture.controls.hub.with(|model, _| model.notice("last"));
        fixture.controls.hub.flush();
        let mut rest = std::iter::repeat_with(|| messages.next()[0].clone());
        // While it reads old batches, it may be too slow again. Then the state replaces this notice, too.
        if rest
            .find(|event| event["type"] == "state" || event["text"] == "last")
            .is_some_and(|event| event["text"] == "last")
        {
            break;
        }
    }
}

#[test]
fn only_the_owner_can_read_the_control_file() {
    let fixture = fixture("");
    assert!(ControlFile::load(&fixture.layout).expect("readable").is_none());
    let file = ControlFile {
        web: "http://127.0.0.1:1".to_owned(),
        token: new_token().expect("random"),
        certificate: None,
        public: None,
    };
    file.save(&fixture.layout).expect("written");
    file.save(&fixture.layout).expect("written again");
    assert_eq!(ControlFile::load(&fixture.layout).expect("readable").map(|read| read.token), Some(file.token.clone()));
    let mode = fs::metadata(fixture.layout.control()).expect("there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert!(same_token(&file.token, &file.token) && !same_token("", &file.token));
    assert_ne!(new_token().expect("random"), file.token);
}
