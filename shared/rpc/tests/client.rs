//! The client against small servers with fixed answers.
#![cfg(feature = "client")]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use tally_process::files::{FileLock, open_lock_file};
use tally_rpc::client::{Auth, Client, ClientError, Timeouts};
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::node_file::LOCK_FILE;
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenKey};
use tally_testing::port::ClosedPort;

const ADDRESS: &str = "dtally1q974zjnz5y5xljzaygj8sydwwuxtf59yfyw90kvmtjtqs0dktd3vqk6pl58";

/// What one request looked like to the server.
#[derive(Debug)]
struct Seen {
    connection: usize,
    authorization: String,
    body: Value,
}

type Script = fn(&Seen) -> (u16, String);

/// Serves any number of connections, one after another; keeps each open until its client closes it.
fn serve(script: Script) -> (String, Receiver<Seen>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let (sender, receiver) = channel();
    thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let (stream, sender) = (stream.expect("a connection"), sender.clone());
            thread::spawn(move || answer_all(&stream, number, script, &sender));
        }
    });
    (url, receiver)
}

fn answer_all(stream: &TcpStream, connection: usize, script: Script, sender: &Sender<Seen>) {
    let mut reader = BufReader::new(stream);
    loop {
        let (mut length, mut authorization, mut line) = (0, String::new(), String::new());
        if reader.read_line(&mut line).unwrap_or(0) == 0 {
            return;
        }
        loop {
            line.clear();
            reader.read_line(&mut line).expect("a header");
            let Some((name, value)) = line.trim_end().split_once(": ") else {
                break;
            };
            match name.to_ascii_lowercase().as_str() {
                "content-length" => length = value.parse().expect("a length"),
                "authorization" => authorization = value.to_owned(),
                _ => {}
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body).expect("the body");
        let body = serde_json::from_slice(&body).expect("JSON");
        let seen = Seen { connection, authorization, body };
        let (status, answer) = script(&seen);
        let length = answer.len();
        write!(&*stream, "HTTP/1.1 {status} X\r\ncontent-length: {length}\r\n\r\n{answer}").expect("sent");
        if sender.send(seen).is_err() {
            return;
        }
    }
}

fn result(seen: &Seen, result: Value) -> (u16, String) {
    (200, json!({ "jsonrpc": "2.0", "result": result, "id": seen.body["id"] }).to_string())
}

fn user(password: &str) -> Auth {
    Auth::user("Aladdin", password)
}

#[test]
fn calls_share_a_connection_and_carry_credentials() {
    let (url, seen) = serve(|seen| result(seen, json!(7)));
    let client = Client::new(url, user("open sesame"));
    for _ in 0..3 {
        assert_eq!(client.block_count().expect("an answer").get(), 7);
        let seen = seen.recv().expect("a request");
        assert_eq!(seen.connection, 0);
        assert_eq!(seen.authorization, "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
        assert_eq!(seen.body["method"], "getblockcount");
        assert_eq!(seen.body["params"], json!([]));
    }
}

#[test]
fn a_url_needs_no_scheme() {
    let (url, _seen) = serve(|seen| result(seen, json!(7)));
    let bare = url.strip_prefix("http://").expect("a scheme");
    assert!(Client::new(bare, Auth::None).block_count().is_ok());
}

#[test]
fn errors_do_not_depend_on_the_status() {
    let (url, _seen) = serve(|seen| {
        let error = json!({ "code": -8, "message": "Block height out of range" });
        (500, json!({ "result": null, "error": error, "id": seen.body["id"] }).to_string())
    });
    let error = Client::new(url, Auth::None).block_count().expect_err("an error");
    assert_eq!(error.as_rpc().map(|error| error.code), Some(-8));
    assert!(!error.is_connection_failure());
    assert_eq!(error.to_string(), "Block height out of range (code -8)");
}

#[test]
fn a_refused_cookie_is_read_again() {
    let (url, seen) = serve(|seen| {
        // The server's own cookie changes after the first call: "__cookie__:b" from then on.
        let good = if seen.body["id"] == 1 { "X19jb29raWVfXzph" } else { "X19jb29raWVfXzpi" };
        if seen.authorization.ends_with(good) { result(seen, json!(1)) } else { (401, String::new()) }
    });
    let dir = tempfile::tempdir().expect("a directory");
    let cookie = dir.path().join(".cookie");
    fs::write(&cookie, "__cookie__:a").expect("written");
    let client = Client::new(url, Auth::CookieFile(cookie.clone()));
    assert!(client.block_count().is_ok());
    fs::write(&cookie, "__cookie__:b").expect("written");
    assert!(client.block_count().is_ok());
    assert_eq!(seen.try_iter().count(), 3);
    fs::write(&cookie, "__cookie__:c").expect("written");
    // What is known still works: the file is not read for every call.
    assert!(client.block_count().is_ok());
    let other = Client::new(client.url(), Auth::CookieFile(cookie));
    assert!(matches!(other.block_count(), Err(ClientError::Unauthorized { .. })));
}

/// Writes the files of a node that answers at `url`.
fn start_node_in(directory: &Path, url: &str, cookie: &str) {
    let rpc = url.strip_prefix("http://").expect("a scheme");
    let node = json!({ "pid": 1, "listen": "127.0.0.1:1", "rpc": rpc, "web": null });
    fs::write(directory.join(".cookie"), cookie).expect("written");
    fs::write(directory.join("node.json"), node.to_string()).expect("written");
}

fn client_of_own_node(directory: &Path, url: &str) -> Client {
    Client::new(url, Auth::CookieFile(directory.join(".cookie"))).with_cookie_scope(CookieScope::OwnNode)
}

#[test]
fn the_own_node_gets_its_cookie_at_localhost() {
    let (url, seen) = serve(|seen| result(seen, json!(7)));
    let dir = tempfile::tempdir().expect("a directory");
    start_node_in(dir.path(), &url, "__cookie__:a");

    let client = client_of_own_node(dir.path(), &url.replace("127.0.0.1", "localhost"));
    assert_eq!(client.block_count().expect("an answer").get(), 7);
    assert_eq!(seen.recv().expect("a request").authorization, "Basic X19jb29raWVfXzph");
}

#[test]
fn a_new_cookie_avoids_the_old_address() {
    // After the first call, another server has the port.
    let (url, seen) = serve(|seen| if seen.body["id"] == 1 { result(seen, json!(1)) } else { (401, String::new()) });
    let dir = tempfile::tempdir().expect("a directory");
    start_node_in(dir.path(), &url, "__cookie__:a");
    let client = client_of_own_node(dir.path(), &url);
    assert!(client.block_count().is_ok());

    start_node_in(dir.path(), "http://127.0.0.1:1", "__cookie__:b");
    let error = client.block_count().expect_err("refused");
    assert!(error.to_string().ends_with("is only for the address in its node's node.json"), "{error}");

    let sent: Vec<String> = seen.iter().take(3).map(|seen| seen.authorization).collect();
    assert_eq!(sent, ["Basic X19jb29raWVfXzph", "Basic X19jb29raWVfXzph", ""]);
}

#[test]
fn the_cookie_of_a_starting_node_goes_nowhere() {
    let (url, _seen) = serve(|seen| result(seen, json!(7)));
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join(".cookie"), "__cookie__:a").expect("written");

    let error = client_of_own_node(dir.path(), &url).block_count().expect_err("no address");
    assert!(matches!(error, ClientError::Unreachable { .. }), "{error}");
}

#[test]
fn only_the_running_node_gets_its_password() {
    let (url, seen) = serve(|seen| result(seen, json!(7)));
    let dir = tempfile::tempdir().expect("a directory");
    let client = Client::new(&*url, Auth::of_node_in(dir.path(), Some(("me".to_owned(), "secret".to_owned()))));
    let is_withheld = || matches!(client.block_count(), Err(ClientError::Unreachable { .. }));
    assert!(is_withheld(), "the node has stopped");

    start_node_in(dir.path(), &url, "");
    assert!(is_withheld(), "the node was killed");

    let lock_file = dir.path().join(LOCK_FILE);
    let lock = FileLock::acquire(|| open_lock_file(&lock_file), Duration::ZERO).expect("locked");
    assert!(is_withheld(), "another process has locked the directory");

    // The process id in `node.json`.
    fs::write(&lock_file, "1\n").expect("written");
    assert!(client.block_count().is_ok());
    assert_eq!(seen.recv().expect("a request").authorization, "Basic bWU6c2VjcmV0");

    drop(lock);
    assert!(is_withheld(), "the node has ended since the last call");
    assert_eq!(seen.try_iter().count(), 0);
}

#[test]
fn a_new_token_is_read_from_its_file() {
    let claims = |user: &str| Claims { user: user.to_owned(), rights: Rights::all(), end: 1_000, fingerprint: None };
    let token = |user: &str| TokenKey::new([7; 64]).sign(&claims(user)).expect("a token");
    let (url, seen) = serve(|seen| match seen.body["id"].as_u64() {
        Some(2) if seen.connection == 0 => (401, "the token expired".to_owned()),
        _ => result(seen, json!(1)),
    });
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("token");
    // A mail program has wrapped it, and somebody has written whose it is.
    let mut text = token("first") + "\nfor Mia\n";
    text.insert(70, '\n');
    fs::write(&path, text).expect("written");
    let client = Client::new(&*url, Auth::TokenFile(path.clone()));
    assert!(client.block_count().is_ok());
    assert_eq!(seen.recv().expect("a request").authorization, format!("Bearer {}", token("first")));
    fs::write(&path, token("second")).expect("written");
    let error = client.block_count().expect_err("refused").to_string();
    assert!(error.ends_with("does not let us in: the token expired"), "{error}");
    let sent: Vec<_> = seen.try_iter().map(|seen| seen.authorization).collect();
    assert_eq!(sent, [format!("Bearer {}", token("first")), format!("Bearer {}", token("second"))]);
    // What is no token may be another secret.
    fs::write(&path, "correct horse").expect("written");
    let other = Client::new(&*url, Auth::TokenFile(path));
    assert!(matches!(other.block_count(), Err(ClientError::Unauthorized { .. })));
    assert_eq!(seen.try_iter().count(), 0);
}

#[test]
fn wrong_credentials_differ_from_a_missing_node() {
    let (url, _seen) = serve(|_| (401, String::new()));
    for auth in [user("x"), Auth::None] {
        let error = Client::new(&*url, auth).block_count().expect_err("refused");
        assert!(matches!(error, ClientError::Unauthorized { .. }), "{error}");
    }
    let missing = Auth::CookieFile("/nonexistent/.cookie".into());
    let error = Client::new(&*url, missing).block_count().expect_err("no cookie");
    assert!(matches!(error, ClientError::Unreachable { .. }), "{error}");
}

#[test]
fn an_empty_certificate_is_no_missing_node() {
    // The client reads its certificate before it sends anything, so nobody needs to answer.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("https://{}", listener.local_addr().expect("bound"));
    let empty = tempfile::NamedTempFile::new().expect("a file");
    let error = Client::new(url, Auth::Certificate(empty.path().to_owned())).block_count().expect_err("refused");
    assert!(matches!(error, ClientError::Unauthorized { .. }), "{error}");
    assert!(error.to_string().contains("there is no certificate in"), "{error}");
}

#[test]
fn a_refused_host_name_is_no_wrong_password() {
    let (url, _seen) = serve(|_| (403, String::new()));
    let error = Client::new(url, user("x")).block_count().expect_err("refused").to_string();
    assert!(error.contains("allow the name with its --rpc-allow-host"), "{error}");
}

#[test]
fn nobody_there() {
    let closed = ClosedPort::hold();
    let error = Client::new(closed.url(), Auth::None).block_count().expect_err("nobody");
    assert!(matches!(error, ClientError::Unreachable { .. }), "{error}");
    assert!(error.to_string().starts_with("cannot reach the node at http://127.0.0.1:"), "{error}");
}

#[test]
fn silence_ends_at_the_time_limit() {
    // Connections are accepted by the system, and nothing ever answers.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("bound");
    let timeouts = Timeouts { call: Duration::from_millis(50), ..Timeouts::default() };

    for scheme in ["http", "https"] {
        let client = Client::with_timeouts(format!("{scheme}://{address}"), Auth::None, timeouts);
        let error = client.block_count().expect_err("silence");
        assert!(matches!(error, ClientError::Timeout { .. }), "{error:?}");
    }
}

#[test]
fn other_servers_are_recognised() {
    let scripts: [Script; 4] = [
        |_| (200, "<html>hello</html>".to_owned()),
        |seen| result(seen, json!("seven")),
        |_| (200, json!({ "jsonrpc": "2.0", "result": 7, "id": 99 }).to_string()),
        |_| (404, String::new()),
    ];
    for script in scripts {
        let (url, _seen) = serve(script);
        let error = Client::new(url, Auth::None).block_count().expect_err("nonsense");
        assert!(matches!(error, ClientError::BadAnswer { .. }), "{error}");
    }
    let error = Client::new("http://no url", Auth::None).block_count().expect_err("no URL");
    assert!(matches!(error, ClientError::BadAnswer { .. }), "{error}");
}

#[test]
fn a_proxys_page_is_explained() {
    let scripts: [(Script, &str); 3] = [
        (|_| (413, "<html>413 Request Entity Too Large</html>".to_owned()), "client_max_body_size"),
        (|_| (502, String::new()), "check the address that the proxy connects to"),
        (|_| (504, "<html>504 Gateway Time-out</html>".to_owned()), "proxy_read_timeout"),
    ];
    for (script, way_out) in scripts {
        let (url, _seen) = serve(script);
        let error = Client::new(url, Auth::None).block_count().expect_err("no answer");
        assert!(matches!(error, ClientError::Unreachable { .. }), "{error}");
        assert!(error.to_string().contains("a proxy in front of it") && error.to_string().contains(way_out), "{error}");
    }
}

#[test]
fn long_answers_are_asked_for_in_parts() {
    let (url, seen) = serve(|seen| {
        let utxo = |index: u64| {
            json!({
                "txid": "11".repeat(32), "index": index, "address": ADDRESS, "value": 5, "height": 2, "coinbase": false, "spent_by": null
            })
        };
        let id = seen.body["id"].as_u64().expect("an id");
        let after = &seen.body["params"][0]["after"];
        // A block comes behind the first part: what was asked before belongs to another tip.
        let tip = if id == 1 { "22" } else { "33" }.repeat(32);
        let (index, next) = match after.as_str() {
            None => (0, json!("one")),
            Some("one") => (1, json!("two")),
            _ => (2, json!(null)),
        };
        result(seen, json!({ "height": 7, "tip": tip, "utxos": [utxo(index)], "next": next }))
    });
    let address = ADDRESS.parse().expect("an address");
    let found = Client::new(url, Auth::None).address_utxos(&[address]).expect("an answer");
    assert_eq!(found.utxos.iter().map(|coin| coin.index).collect::<Vec<_>>(), [0, 1, 2]);
    let asked: Vec<Value> = seen.try_iter().map(|seen| seen.body["params"][0]["after"].clone()).collect();
    assert_eq!(asked, [json!(null), json!("one"), json!(null), json!("one"), json!("two")]);
}
