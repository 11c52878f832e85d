//! The explorers below the room's address, with a node that answers whatever the test wants.

use std::net::TcpListener;
use std::thread::{self, JoinHandle};

use tally_net::network::{Addresses, NodeState, now_seconds};
use tally_ui::view_model::ViewModel;

use super::*;

const PAGE: &str = "200 OK\r\ncontent-type: text/html; charset=utf-8";

impl Fixture {
    fn add_node(&self) -> TcpListener {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let web = listener.local_addr().expect("an address");
        let addresses = Some(Addresses { listen: web, rpc: web, web: Some(web), stratum: None });

        self.controls.hub.with(|model, now_ms| {
            let network = model.snapshot(now_ms).network;
            *model =
                ViewModel::new(Setup { network, names: vec!["node-1".to_owned()], links: vec![], wallets: vec![] });
        });
        self.controls.hub.set_nodes(&[NodeState { name: "node-1".to_owned(), pid: Some(1), addresses }]);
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
