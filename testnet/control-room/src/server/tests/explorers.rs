//! The explorers below the room's address, with a node that answers whatever the test wants.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::thread::{self, JoinHandle};

use tally_net::network::{Addresses, NodeState, now_seconds};
use tally_primitives::units::Height;
use tally_ui::view_model::{Report, ViewModel};

use super::*;

const PAGE: &str = "200 OK\r\ncontent-type: text/html; charset=utf-8";

impl Fixture {
    fn add_node(&self) -> TcpListener {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        self.observe(&[node_at(1, &listener)]);
        listener
    }

    /// The node answers one request. Its thread returns the head of that request.
    fn node_answers(&self, head: &str, body: &str) -> JoinHandle<String> {
        let listener = self.add_node();
        let answer = format!("HTTP/1.1 {head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());

        thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a connection");
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let request: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            // The room disconnects if the answer is too large.
            let _ = stream.write_all(answer.as_bytes());
            request.join("\n")
        })
    }

    /// The whole response, for the owner's browser behind `ssh -L 9:…`.
    fn forwarded(&self, request: &str, headers: &str) -> String {
        let headers = format!("x-tally-token: {TOKEN}\r\n{headers}");
        let head = format!("{request} HTTP/1.1\r\nhost: localhost:9\r\nconnection: close\r\n{headers}");
        let mut text = String::new();
        self.request(&head, "").read_to_string(&mut text).expect("an answer");
        text
    }

    /// The status and the body that the owner gets.
    fn page(&self, path: &str) -> (u16, String) {
        let answer = self.forwarded(&format!("GET {path}"), "");
        let (_, body) = answer.split_once("\r\n\r\n").expect("a body");
        (answer[9..12].parse().expect("a status"), body.to_owned())
    }
}

#[test]
fn links_and_redirects_follow_the_public_path() {
    let fixture = fixture_at("", false, Some("https://stage.example/room/"));
    let node = fixture.node_answers("303 See Other\r\nlocation: /explorer/node-1/block/7", "");
    let answer = fixture.forwarded("GET /room/explorer/node-1/search?q=%207", "");
    assert!(answer.contains("location: /room/explorer/node-1/block/7\r\n"), "{answer}");

    let request = node.join().expect("a request");
    assert!(request.starts_with("GET /search?q=%207 "), "{request}");
    assert!(request.contains("x-forwarded-prefix: /explorer/node-1"), "{request}");

    for path in ["/explorer/node-1", "/room/explorer/node-1/"] {
        fixture.node_answers(PAGE, r#"<a href="/explorer/node-1/peers">"#);
        assert_eq!(fixture.page(path), (200, r#"<a href="/room/explorer/node-1/peers">"#.to_owned()));
    }
}

#[test]
fn a_closed_room_passes_no_credentials_on() {
    let fixture = fixture_that("", true);
    tally_net::web::share_key(&fixture.layout, 1).expect("a key");
    let node = fixture.node_answers(PAGE, "blocks");
    assert_eq!(fixture.get("/explorer/node-1/").0, 401);

    let secrets = format!("authorization: Bearer {TOKEN}\r\ncookie: a={TOKEN}\r\n");
    assert!(fixture.forwarded("GET /explorer/node-1/", &secrets).ends_with("blocks"));
    let request = node.join().expect("a request");
    assert!(!request.contains(TOKEN), "{request}");

    let token = request.lines().find_map(|line| line.strip_prefix("authorization: Bearer ")).expect("a token");
    let key = TokenKey::read(&fixture.layout.node_token_key("node-1")).expect("a key");
    assert_eq!(key.check(token, 0).expect("valid").rights, Rights::pages());
    assert!(key.check(token, now_seconds() + 60).is_err());
}

#[test]
fn a_changed_node_runs_no_script() {
    let fixture = fixture("");
    let headers = "content-security-policy: script-src planted\r\nset-cookie: planted=1\r\nrefresh: 0; url=/planted";

    for (sent, shown) in
        [("text/html; charset=utf-8", "html"), ("text/javascript", "plain"), ("image/svg+xml", "plain")]
    {
        fixture.node_answers(&format!("200 OK\r\ncontent-type: {sent}\r\n{headers}"), "");
        let answer = fixture.forwarded("GET /explorer/node-1/x", "");

        assert!(answer.contains(&format!("content-type: text/{shown};")) && answer.contains("nosniff"), "{answer}");
        assert!(!answer.contains("planted"), "{answer}");

        let policy = answer.lines().find_map(|line| line.strip_prefix("content-security-policy: ")).expect("a policy");
        if shown == "html" {
            let sandbox = "sandbox allow-forms allow-same-origin allow-scripts";
            assert!(policy.starts_with(&format!("{sandbox}; default-src 'none'; script-src 'sha256-")), "{policy}");
        } else {
            assert!(policy.starts_with("sandbox; default-src 'none';") && !policy.contains("script"), "{policy}");
        }
    }

    // Nobody answers at the node's port.
    fixture.add_node();
    let script = fixture.forwarded("GET /explorer/node-1/live.js", "");
    assert!(script.contains("content-type: text/javascript") && script.contains("Keeps a page"), "{script}");
}

#[test]
fn a_changed_node_cannot_refresh_to_another_site() {
    let fixture = fixture("");
    fixture.node_answers(PAGE, "é<meta HTTP-Equiv=refresh content=0><q>http-equiv</q>");
    let shown = "é<meta HTTP&#45;Equiv=refresh content=0><q>http&#45;equiv</q>";
    assert_eq!(fixture.page("/explorer/node-1/"), (200, shown.to_owned()));

    fixture.node_answers(PAGE, "<meta content=0 a='</header>");
    let (_, page) = fixture.page("/explorer/node-1/'http-equiv='refresh'b='");
    assert!(page.contains("'refresh'") && !page.contains("http-equiv"), "{page}");
}

#[test]
fn a_page_names_its_node() {
    let fixture = fixture_at("", false, Some("https://stage.example/room/"));
    fixture.node_answers(PAGE, "<title>Forks</title><header></header>");
    let (_, page) = fixture.page("/room/explorer/node-1/tx/ab?coin=1&page=2");

    let parts = [
        "<title>node-1: Forks</title>",
        r#" href="/room/explorer/node-1/tx/ab?coin=1&amp;page=2""#,
        r#" href="/room/">Control room</a></nav></header>"#,
    ];
    assert!(parts.iter().all(|part| page.contains(part)), "{page}");

    fixture.node_answers("204 No Content", "");
    assert_eq!(fixture.page("/room/explorer/node-1/?since=1"), (204, String::new()));
}

#[test]
fn bad_requests_and_bad_answers_are_refused() {
    let fixture = fixture("");
    let refusal = |reason: &str| (502, format!("cannot show the explorer of node-1: {reason}\n"));

    fixture.node_answers(PAGE, &"x".repeat(9 << 20));
    assert_eq!(fixture.page("/explorer/node-1/"), refusal("the page is too large"));
    fixture.node_answers("302 Found\r\nlocation: /room.js", "");
    assert_eq!(fixture.page("/explorer/node-1/"), refusal("the node redirects to a page outside its explorer"));

    assert!(fixture.forwarded("POST /explorer/node-1/", "").starts_with("HTTP/1.1 405"));
    assert_eq!(fixture.page("/explorer/node-2/").0, 404);
    assert_eq!(fixture.page(&format!("/explorer/{}/", fixture.server.address())).0, 404);
}

#[test]
fn each_client_gets_an_address_it_reaches() {
    for (public, site) in [(None, "http://localhost:9"), (Some("https://a.example/room/"), "https://a.example/room")] {
        let fixture = fixture_at("", false, public);
        let direct = fixture.add_node().local_addr().expect("an address");
        assert!(fixture.get("/api/state").1.contains(&format!(r#""web":"http://{direct}""#)));

        let link = format!("{site}/explorer/node-1");
        assert!(fixture.forwarded("GET /api/state", "").contains(&format!(r#""web":"{link}""#)));

        let stream = fixture.request("GET /api/events HTTP/1.1\r\nhost: localhost:9\r\n", "");
        assert_eq!(Messages { stream, buffer: String::new(), read: 0 }.next()[0]["nodes"][0]["web"], link);
    }
}

#[test]
fn an_open_room_opens_no_explorer() {
    let fixture = fixture_at("", false, Some("https://stage.example/"));
    fixture.add_node();
    assert_eq!(fixture.get("/api/state").0, 200);
    assert_eq!(fixture.get("/explorer/node-1/").0, 401);
}

/// What a mock node answers to a path, or to an RPC method and its first parameter: a status and a body.
type Answers = Arc<Mutex<BTreeMap<String, (&'static str, String)>>>;

const NOT_FOUND: &str = "404 Not Found";
const LIVE_PAGE: &str = r#"<header></header><main id="content"><p id="live" data-version="v1"></p></main>"#;

/// A node whose explorer and RPC server answer from a table. Its pages always have the version `v1`.
struct MockNode {
    state: NodeState,
    answers: Answers,
}

impl MockNode {
    fn start(number: usize) -> MockNode {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let node = MockNode { state: node_at(number, &listener), answers: Answers::default() };

        let answers = Arc::clone(&node.answers);
        thread::spawn(move || listener.incoming().flatten().for_each(|stream| MockNode::serve(&stream, &answers)));
        node
    }

    fn serve(mut stream: &TcpStream, answers: &Answers) {
        let mut reader = BufReader::new(stream);
        let head = Vec::from_iter((&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
        let length = head.iter().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        reader.read_exact(&mut body).expect("a body");

        let answers = answers.lock().expect("no thread has panicked");
        let (status, body) = match serde_json::from_slice::<Value>(&body) {
            Ok(call) => {
                let mut reply = json!({ "jsonrpc": "2.0", "id": call["id"] });
                match answers.get(&format!("{} {}", call["method"].as_str().expect("a method"), call["params"][0])) {
                    Some((_, result)) => reply["result"] = result.parse().expect("JSON"),
                    None => reply["error"] = json!({ "code": -5, "message": "unknown" }),
                }
                ("200 OK", reply.to_string())
            }
            Err(_) => match head[0].split(' ').nth(1).expect("a path") {
                path if path.ends_with("since=v1") => ("204 No Content", String::new()),
                path => answers.get(path).cloned().unwrap_or((NOT_FOUND, LIVE_PAGE.to_owned())),
            },
        };

        let headers = format!("content-type: text/html; charset=utf-8\r\ncontent-length: {}", body.len());
        // The room reads only the status of another node's page.
        let _ = write!(stream, "HTTP/1.1 {status}\r\nconnection: close\r\n{headers}\r\n\r\n{body}");
    }

    fn set(&self, request: &str, body: impl ToString) {
        self.answers.lock().expect("no thread has panicked").insert(request.to_owned(), ("200 OK", body.to_string()));
    }

    /// The first branch is the active chain. Each lists its blocks from height 1, and shares none with it.
    fn has_branches(&self, branches: &[&[u8]]) {
        let mut tips = Vec::new();
        for (index, blocks) in branches.iter().enumerate() {
            let length = if index == 0 { 0 } else { blocks.len() };
            let status = if index == 0 { "active" } else { "valid-fork" };
            let hash = block_hash(blocks[blocks.len() - 1]);
            tips.push(json!({
                "height": blocks.len(), "hash": hash, "branchlen": length, "connectedlen": length, "status": status
            }));

            // Any answer but an error says that the node knows a block.
            for block in *blocks {
                self.set(&format!("getblockheader \"{}\"", block_hash(*block)), json!({}));
            }
        }

        for (height, block) in (1..).zip(branches[0]) {
            self.set(&format!("getblockhash {height}"), json!(block_hash(*block)));
        }
        self.set("getchaintips null", json!(tips));
        self.set("/forks", LIVE_PAGE);
    }
}

fn block_hash(number: u8) -> BlockHash {
    BlockHash::from_bytes([number; 32])
}

fn node_at(number: usize, listener: &TcpListener) -> NodeState {
    let web = listener.local_addr().expect("an address");
    let addresses = Some(Addresses { listen: web, rpc: web, web: Some(web), stratum: None });
    NodeState { name: format!("node-{number}"), pid: Some(1), addresses }
}

impl Fixture {
    /// The room takes the running ones among these nodes to answer.
    fn observe(&self, nodes: &[NodeState]) {
        let hub = &self.controls.hub;
        let names = nodes.iter().map(|node| node.name.clone()).collect();
        hub.with(|model, _| *model = ViewModel::new(Setup { names, ..Setup::default() }));
        hub.set_nodes(nodes);

        let report = Report {
            height: Height::GENESIS,
            tip: BlockHash::ZERO,
            mempool: 0,
            peers: 0,
            dialled: Vec::new(),
            limit: None,
            hashrate: 0.0,
            guests: Vec::new(),
            deployments: BTreeMap::new(),
        };
        hub.with(|model, _| (0..nodes.len()).for_each(|index| model.report(index, &report)));
    }

    fn mock_nodes<const COUNT: usize>(&self) -> [MockNode; COUNT] {
        let nodes = std::array::from_fn(|index| MockNode::start(index + 1));
        self.observe(&nodes.each_ref().map(|node| node.state.clone()));
        nodes
    }

    /// The text in a page's `main`.
    fn leads(&self, path: &str) -> String {
        let (_, page) = self.page(path);
        let (_, main) = page.split_once("<main").expect("a main part");
        main.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect()
    }
}

#[test]
fn forks_lead_to_nodes_that_saw_more() {
    let fixture = fixture("");
    let [winner, loser, late_loser, ahead] = fixture.mock_nodes();
    winner.has_branches(&[&[1, 2, 3]]);
    loser.has_branches(&[&[1, 2, 3], &[11]]);
    late_loser.has_branches(&[&[1, 2, 3], &[11, 12]]);
    ahead.has_branches(&[&[1, 2, 3, 4]]);

    let rest = "seen a fork that this node has not seen.";
    assert_eq!(fixture.leads("/explorer/node-1/forks"), format!("node-2 and node-3 have {rest}"));
    assert_eq!(fixture.leads("/explorer/node-2/forks"), format!("node-3 has {rest}"));
    assert_eq!(fixture.leads("/explorer/node-3/forks"), "");
}

#[test]
fn forks_lead_across_a_split() {
    let fixture = fixture("");
    let [own, behind, tied, longer] = fixture.mock_nodes();
    own.has_branches(&[&[1, 2]]);
    behind.has_branches(&[&[1]]);
    tied.has_branches(&[&[11, 12]]);
    longer.has_branches(&[&[11, 12, 13]]);

    let leads = fixture.leads("/explorer/node-1/forks");
    assert_eq!(leads, "node-3 and node-4 are on a branch that this node has not seen.");
}

#[test]
fn not_found_leads_to_nodes_that_have_it() {
    let fixture = fixture_at("", false, Some("https://stage.example/room/"));
    let [_, _, holder] = fixture.mock_nodes();
    holder.set("/tx/ab?coin=1&page=2", "found");

    let (status, page) = fixture.page("/room/explorer/node-1/tx/ab?coin=1&since=v0&page=2");
    let link = r#"<a href="/room/explorer/node-3/tx/ab?coin=1&amp;page=2">node-3</a> has what you are looking for."#;
    assert_eq!(status, 404);
    assert!(page.contains(&format!(r#"<main id="content"><p class="leads panel">{link}</p><p id="live""#)), "{page}");
    assert_eq!(fixture.leads("/room/explorer/node-1/tx/cd"), "");
}

#[test]
fn new_leads_update_an_unchanged_page() {
    let fixture = fixture("");
    let [_, other] = fixture.mock_nodes();
    let (_, page) = fixture.page("/explorer/node-1/block/7");
    let version = page.split("data-version=\"").nth(1).and_then(|rest| rest.split('"').next()).expect("a version");

    let update = format!("/explorer/node-1/block/7?since={version}");
    assert_eq!(fixture.page(&update).0, 204);

    other.set("/block/7", "found");
    fixture.controls.hub.with(|model, _| model.tip(1, block_hash(7), Height::new(7), 0));
    assert_eq!(fixture.leads(&update), "node-2 has what you are looking for.");
}

#[test]
fn a_hanging_node_hides_no_other_lead() {
    let fixture = fixture("");
    let hanging = TcpListener::bind("127.0.0.1:0").expect("a port");
    let holder = MockNode::start(3);
    holder.set("/block/7", "found");
    fixture.observe(&[MockNode::start(1).state, node_at(2, &hanging), holder.state]);

    for _reload in 0..2 {
        assert_eq!(fixture.leads("/explorer/node-1/block/7"), "node-3 has what you are looking for.");
    }

    hanging.set_nonblocking(true).expect("a listener");
    assert_eq!(hanging.incoming().map_while(Result::ok).count(), 1, "readers share one inquiry");
}

#[test]
fn a_stopped_node_has_a_page_with_links() {
    let fixture = fixture("");
    let stopped = NodeState { name: "node-1".to_owned(), pid: None, addresses: None };
    fixture.observe(&[stopped, MockNode::start(2).state]);

    let (status, page) = fixture.page("/explorer/node-1/block/7");
    assert_eq!(status, 503);
    for part in ["<h1>node-1 is not running</h1>", r#"href="/explorer/node-2/block/7""#, r#"href="/""#] {
        assert!(page.contains(part), "{part} is not in {page}");
    }

    let refusal = "cannot show the explorer of node-1: the node is not running\n";
    assert_eq!(fixture.page("/explorer/node-1/block/7.json"), (503, refusal.to_owned()));
}
