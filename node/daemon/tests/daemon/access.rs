//! Users with limits, and tokens: who may call what, and what others are told.

use std::fs::{File, Permissions};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::process::{Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_process::system::open_output;
use tally_rpc::auth;
use tally_rpc::client::{Auth, Client, ClientError};
use tally_rpc::error::{FORBIDDEN, METHOD_NOT_FOUND};
use tally_testing::node::{Place, TestNode, program, run, stderr};
use tally_testing::port::ClosedPort;
use tally_testing::unix::in_new_session;
use tungstenite::protocol::frame::coding::CloseCode;

use super::http::{exchange, post};
use super::websocket::{close_code, connect, receive, send};

/// What a command prints, if it succeeds.
fn printed(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout.clone()).unwrap().trim_end().to_owned()
}

/// Runs `node token` for the data directory `node`.
fn token(place: &Place, more: &[&str]) -> String {
    printed(&place.offline("token", "node", more))
}

/// The line of the settings for a user with this password.
fn user(name: &str, methods: &str, password: &str) -> String {
    user_with(name, methods, format!("{password}\n").as_bytes())
}

/// The same with a file that has the password.
fn user_with(name: &str, methods: &str, file: &[u8]) -> String {
    let mut command = program();
    command.args(["user", name, "--methods", methods, "--ask"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(file).unwrap();
    printed(&child.wait_with_output().unwrap())
}

fn log_in(name: &str, password: &str) -> Auth {
    Auth::UserPass { user: name.to_owned(), password: password.to_owned() }
}

fn start_with_users(place: &Place, lines: &[String]) -> TestNode {
    std::fs::create_dir_all(place.data_dir("node")).unwrap();
    std::fs::write(place.data_dir("node").join("node.toml"), format!("rpc-auth = {lines:?}\n")).unwrap();
    place.start("node", &[])
}

/// The error code and message of a refused call.
fn refusal(client: &Client, method: &str) -> (i32, String) {
    match client.call::<Value>(method, vec![]) {
        Err(ClientError::Rpc(error)) => (error.code, error.message),
        other => panic!("{method} was to be refused, and gave {other:?}"),
    }
}

#[test]
fn users_call_only_their_methods() {
    let place = Place::new(&params());
    let lines = [user("class", "read", "moon"), user("boss", "all", "sun"), user("one", "getblockcount", "star")];
    let node = start_with_users(&place, &lines);
    let client = |name, password| Client::new(node.file.rpc.to_string(), log_in(name, password));
    let class = client("class", "moon");
    assert_eq!(class.block_count().unwrap().get(), 0);
    let (code, message) = refusal(&class, "stop");
    assert_eq!(code, FORBIDDEN);
    assert_eq!(
        message,
        "\"class\" may not call stop, only: read; ask the node's owner for a user or a token that may call it"
    );
    assert_eq!(refusal(&class, "nosuch").0, METHOD_NOT_FOUND);
    assert!(client("boss", "sun").mining_info().is_ok());
    assert_eq!(refusal(&client("one", "star"), "getbestblockhash").0, FORBIDDEN);
    assert!(matches!(client("class", "sun").block_count(), Err(ClientError::Unauthorized { .. })));
    // The cookie works as before.
    assert_eq!(node.height().get(), 0);
}

#[test]
fn a_password_may_come_from_any_editor() {
    let place = Place::new(&params());
    let utf16: Vec<u8> = "\u{feff}mönd\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let files = ["mönd".as_bytes(), "\u{feff}mönd\r\nsecond line\r\n".as_bytes(), &utf16];
    let lines: Vec<_> = files.iter().zip(0..).map(|(file, n)| user_with(&format!("user-{n}"), "read", file)).collect();
    let node = start_with_users(&place, &lines);
    for n in 0..files.len() {
        let client = Client::new(node.file.rpc.to_string(), log_in(&format!("user-{n}"), "mönd"));
        assert!(client.block_count().is_ok(), "file {n}");
    }
}

#[test]
fn batches_and_old_requests_obey_too() {
    let place = Place::new(&params());
    let node = start_with_users(&place, &[user("class", "read", "moon")]);
    let authorization = auth::basic("class:moon");
    let ask = |body: &str| post(&node, &[("Host", "localhost"), ("Authorization", &authorization)], body);
    let (status, body) =
        ask(r#"[{"jsonrpc":"2.0","id":1,"method":"getblockcount"},{"jsonrpc":"2.0","id":2,"method":"stop"},
        {"jsonrpc":"2.0","method":"stop"},{"jsonrpc":"2.0","id":3,"method":"sendrawtransaction","params":["00"]}]"#);
    let answers: Value = serde_json::from_str(&body).unwrap();
    let codes: Vec<_> = answers.as_array().unwrap().iter().map(|answer| answer["error"]["code"].clone()).collect();
    assert_eq!((status, codes), (200, vec![json!(null), json!(FORBIDDEN), json!(FORBIDDEN)]));
    // As in Bitcoin Core.
    assert_eq!(ask(r#"{"id":1,"method":"stop"}"#).0, 403);
    assert_eq!(node.height().get(), 0);
}

#[test]
fn wrong_passwords_are_answered_one_after_another() {
    let place = Place::new(&params());
    let node = start_with_users(&place, &[user("class", "read", "moon")]);
    let begun = Instant::now();
    std::thread::scope(|scope| {
        for _ in 0..5 {
            let client = Client::new(node.file.rpc.to_string(), log_in("class", "sun"));
            scope.spawn(move || assert!(matches!(client.block_count(), Err(ClientError::Unauthorized { .. }))));
        }
    });
    assert!(begun.elapsed() >= 5 * Duration::from_millis(250), "{:?}", begun.elapsed());
}

#[test]
fn a_token_opens_its_methods_until_it_is_revoked() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let client = |token: &str| Client::new(node.file.rpc.to_string(), Auth::Token(token.to_owned()));
    let reader = token(&place, &["--user", "class"]);
    assert_eq!(client(&reader).block_count().unwrap().get(), 0);
    let (code, message) = refusal(&client(&reader), "savemempool");
    assert_eq!(code, FORBIDDEN);
    assert!(message.contains("\"class\" may not call savemempool, only: read"), "{message}");
    assert!(client(&token(&place, &["--methods", "all"])).call::<Value>("savemempool", vec![]).is_ok());

    let mut socket = connect(&node, Some(&format!("Bearer {reader}"))).unwrap();
    send(&mut socket, &json!({"jsonrpc": "2.0", "id": 1, "method": "subscribe", "params": [["blocks"]]}));
    assert_eq!(receive(&mut socket)["result"], json!(true));
    send(&mut socket, &json!({"jsonrpc": "2.0", "id": 2, "method": "stop"}));
    assert_eq!(receive(&mut socket)["error"]["code"], json!(FORBIDDEN));

    assert!(place.offline("token", "node", &["--revoke-all"]).status.success());
    let error = client(&reader).block_count().unwrap_err().to_string();
    assert!(error.contains("all tokens were revoked; ask for a new one"), "{error}");
    assert_eq!(close_code(&mut socket), Some(CloseCode::Policy));
    assert!(client(&token(&place, &[])).block_count().is_ok());
    assert!(!node.log().contains(&reader));
}

#[test]
fn commands_take_a_token_from_a_file_or_the_environment() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let url = node.file.rpc.to_string();
    let path = place.directory.path().join("token");
    let reader = token(&place, &[]);
    std::fs::write(&path, &reader).unwrap();
    // A directory without a cookie: only the token can open the node.
    let ask = |method: &str, more: &[&str], variable: &str| {
        let mut command = program();
        command.arg("rpc").args(place.location("elsewhere")).args(["--url", &url]).args(more).arg(method);
        command.env("TALLY_RPC_TOKEN", variable).output().unwrap()
    };
    assert_eq!(printed(&ask("getblockcount", &["--token-file", &path.display().to_string()], "")), "0");
    assert_eq!(printed(&ask("getblockcount", &[], &reader)), "0");
    let refused = ask("stop", &[], &reader);
    assert_eq!(refused.status.code(), Some(4));
    assert!(stderr(&refused).contains("may not call stop"), "{refused:?}");
    let refused = ask("getblockcount", &[], &reader[..reader.len() - 3]);
    assert_eq!(refused.status.code(), Some(4));
    assert!(!stderr(&refused).contains(&reader[40..60]), "{refused:?}");
}

#[test]
fn commands_keep_the_cookie_from_other_servers() {
    let place = Place::new(&params());
    let own = place.start("own", &[]);
    let other = place.start("other", &[]);
    let ask = |node: &TestNode, more: &[&str]| {
        let mut command = program();
        command.arg("peers").arg("--network").arg(&place.network).env("TALLY_DATA_DIR", &own.data_dir);
        command.args(["--url", &format!("localhost:{}", node.file.rpc.port())]).args(more).output().unwrap()
    };
    assert!(printed(&ask(&own, &[])).starts_with("this node is"));

    let withheld = stderr(&ask(&other, &[]));
    assert!(withheld.contains("is only for the address in its node's node.json"), "{withheld}");
    assert!(withheld.contains("give its --data-dir"), "{withheld}");

    let sent = stderr(&ask(&other, &["--data-dir", own.data_dir.to_str().unwrap()]));
    assert!(sent.contains("is not this node's"), "{sent}");
}

#[test]
fn a_killed_nodes_password_is_not_sent() {
    let place = Place::new(&params());
    let settings = [("TALLY_RPC_USER", "me"), ("TALLY_RPC_PASSWORD", "secret")];
    let node = TestNode::start_with(&place, "node", &[], &settings);
    let mut command = program();
    command.arg("peers").args(place.location("node")).envs(settings);
    assert!(printed(&command.output().unwrap()).starts_with("this node is"));

    node.kill();
    let by_environment = command.output().unwrap();
    std::fs::write(place.data_dir("node").join("node.toml"), "rpc-user = 'me'\nrpc-password = 'secret'\n").unwrap();
    for refused in [by_environment, place.offline("peers", "node", &[])] {
        assert_eq!(refused.status.code(), Some(5), "{refused:?}");
        assert!(stderr(&refused).contains("is not running there"), "{refused:?}");
    }
}

#[test]
fn another_machine_needs_a_scheme() {
    let place = Place::new(&params());
    let closed = ClosedPort::hold();
    let address = format!("127.0.0.2:{}", closed.address.port());

    let refused = place.offline("peers", "node", &["--url", &address]);
    assert_eq!(refused.status.code(), Some(2), "{refused:?}");
    assert!(stderr(&refused).contains(&format!("hint: write https://{address} ")), "{refused:?}");
}

#[test]
fn a_token_can_be_explained() {
    let place = Place::new(&params());
    place.start("node", &[]).stop();
    let path = place.directory.path().join("token");
    let file = path.display().to_string();
    std::fs::write(&path, token(&place, &["--user", "class", "--methods", "getblock,uptime", "--for", "5m"])).unwrap();
    let text = token(&place, &["--explain", &file]);
    assert!(text.starts_with("\"class\" may call: getblock uptime, until 20"), "{text}");
    assert!(text.ends_with("\nmethods: getblock uptime\nthis node accepts it"), "{text}");
    assert!(place.offline("token", "node", &["--revoke-all"]).status.success());
    assert!(token(&place, &["--explain", &file]).contains("this node refuses it: "));
    // Not in a directory that no node has used.
    let refused = place.offline("token", "elsewhere", &[]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(stderr(&refused).contains("start the node once"), "{refused:?}");
}

/// An empty file as a shell makes it with the usual umask.
fn public_file() -> File {
    let file = tempfile::tempfile().unwrap();
    file.set_permissions(Permissions::from_mode(0o644)).unwrap();
    file
}

fn mode_of(file: &File) -> u32 {
    file.metadata().unwrap().permissions().mode() & 0o777
}

#[test]
fn a_token_closes_its_output_file() {
    let place = Place::new(&params());
    place.start("node", &[]).stop();
    let file = public_file();

    let mut command = program();
    let made = command.arg("token").args(place.location("node")).stdout(file.try_clone().unwrap()).output().unwrap();
    assert!(stderr(&made).contains("only its owner can read it"), "{made:?}");
    assert_eq!(mode_of(&file), 0o600);
}

#[test]
fn a_password_and_its_hash_close_their_files() {
    let hash = public_file();
    let password = public_file();

    let mut command = program();
    command.args(["user", "alice"]).stdout(hash.try_clone().unwrap()).stderr(password.try_clone().unwrap());
    assert!(command.status().unwrap().success());
    assert_eq!(mode_of(&hash), 0o600);
    assert_eq!(mode_of(&password), 0o600);
}

#[test]
fn a_made_password_is_shown_once() {
    let made = run(&["user", "alice", "--methods", "wallet"]);
    let (line, told) = (printed(&made), stderr(&made));
    let password = told.split("the password of alice is ").nth(1).and_then(|rest| rest.lines().next()).unwrap();
    assert!(password.len() == 24 && !line.contains(password), "{made:?}");
    let place = Place::new(&params());
    let node = start_with_users(&place, &[line]);
    let client = Client::new(node.file.rpc.to_string(), log_in("alice", password));
    assert_eq!(client.block_count().unwrap().get(), 0);
}

#[test]
fn wrong_lines_are_named_and_not_quoted() {
    let place = Place::new(&params());
    let refused = place.offline("run", "node", &["--rpc-auth", "alice:secret"]);
    assert_eq!(refused.status.code(), Some(2));
    let text = stderr(&refused);
    assert!(text.contains("--rpc-auth: line 1 of the list: ") && text.contains("node user NAME"), "{text}");
    assert!(!text.contains("secret"), "{text}");
    let line = user("alice", "read", "moon");
    let (left, _) = line.split_once('$').unwrap();
    let refused = place.offline("run", "node", &["--rpc-auth", &format!("{left} read")]);
    assert!(stderr(&refused).contains("Put the line into single quotes"), "{refused:?}");
}

/// Sends a request to the explorer. Returns the whole answer.
fn browse(node: &TestNode, request: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    let head = format!("{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}\r\n");
    exchange(node.file.web.unwrap(), format!("{head}Accept: text/html\r\n{headers}\r\n{body}"))
}

#[test]
fn an_explorer_below_a_path_leads_there() {
    let place = Place::new(&params());
    let url = "https://front.example/tally/";
    let node = place.start("node", &["--web-listen", "127.0.0.1:0", "--web-closed", "--public-url", url]);
    let form = "Content-Type: application/x-www-form-urlencoded\r\nOrigin: ";
    let log_in = |origin| {
        let body = format!("token={}", token(&place, &[]));
        browse(&node, "POST /tally/peers", &format!("{form}{origin}\r\n"), &body)
    };
    let answer = log_in("https://front.example");
    assert!(answer.contains("\r\nlocation: /tally/peers\r\n") && answer.contains("; Path=/tally; "), "{answer}");
    let cookie = answer.split("set-cookie: ").nth(1).unwrap().split(';').next().unwrap();
    // This proxy removes the path.
    let page = browse(&node, "GET /peers", &format!("Cookie: {cookie}\r\n"), "");
    assert!(page.contains("href=\"/tally/style.css\"") && page.contains("action=\"/tally/search\""), "{page}");
    assert!(!page.contains("href=\"/peers"), "{page}");

    for _ in 0..2 {
        assert!(log_in("https://other.example").starts_with("HTTP/1.1 403 "));
    }
    let log = node.log();
    let refusals: Vec<&str> = log.lines().filter(|line| line.contains("refused a request")).collect();
    assert!(refusals.len() == 1 && refusals[0].contains("other.example"), "{refusals:?}");
    assert!(refusals[0].contains("start it with --public-url"), "{refusals:?}");
}

#[test]
fn a_closed_explorer_opens_for_tokens_and_users() {
    let place = Place::new(&params());
    let line = user("class", "pages", "moon");
    let node = place.start("node", &["--web-listen", "127.0.0.1:0", "--web-closed", "--rpc-auth", &line]);
    for path in ["/", "/block/0", "/metrics", "/nosuch"] {
        let answer = browse(&node, &format!("GET {path}"), "", "");
        assert!(answer.starts_with("HTTP/1.1 401 ") && answer.contains("These pages need a token"), "{answer}");
    }
    assert!(browse(&node, "GET /health", "", "").starts_with("HTTP/1.1 200 "));

    let log_in = |token: &str| {
        let form = "Content-Type: application/x-www-form-urlencoded\r\n";
        browse(&node, "POST /block/0", form, &format!("token={token}"))
    };
    let answer = log_in(&token(&place, &["--methods", "all"]));
    assert!(answer.starts_with("HTTP/1.1 303 ") && answer.contains("\r\nlocation: /block/0\r\n"), "{answer}");
    let cookie = answer.split("set-cookie: ").nth(1).unwrap().split(';').next().unwrap();
    let with_cookie = || browse(&node, "GET /block/0", &format!("Cookie: {cookie}\r\n"), "");
    assert!(with_cookie().starts_with("HTTP/1.1 200 "));
    // Other servers of this host get the cookie, too. It opens no method.
    let taken = Auth::Token(cookie.split_once('=').unwrap().1.to_owned());
    assert_eq!(refusal(&Client::new(node.file.rpc.to_string(), taken), "getblockcount").0, FORBIDDEN);

    assert!(log_in(&token(&place, &["--methods", "getblock"])).contains("the token opens no pages, only: getblock"));
    assert!(log_in("x").contains("this is not a whole token"));
    let authorization = |value: &str| browse(&node, "GET /", &format!("Authorization: {value}\r\n"), "");
    assert!(authorization(&auth::basic("class:moon")).starts_with("HTTP/1.1 200 "));
    assert!(authorization(&auth::basic("class:sun")).starts_with("HTTP/1.1 401 "));
    assert!(authorization(&format!("Bearer {}", token(&place, &[]))).starts_with("HTTP/1.1 200 "));

    assert!(place.offline("token", "node", &["--revoke-all"]).status.success());
    assert!(with_cookie().starts_with("HTTP/1.1 401 "));
}

#[test]
fn a_typed_password_must_be_utf_8() {
    let (mut terminal, line) = open_output().unwrap();
    let mut command = in_new_session(program().get_program());
    command.args(["user", "anna", "--ask"]).stdin(line).stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = command.spawn().unwrap();

    BufReader::new(&terminal).skip_until(b':').unwrap();
    terminal.write_all(&b"K\xe4sekuchen\r".repeat(2)).unwrap();

    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(stderr(&output).contains("does not send UTF-8") && output.stdout.is_empty(), "{output:?}");
}
