//! JSON-RPC over HTTP: access, and malformed requests of every kind.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use serde_json::{Value, json};
use tally_node_core::testing;
use tally_node_core::testing::params;
use tally_primitives::encode;
use tally_primitives::transaction::Transaction;
use tally_rpc::auth;
use tally_testing::node::{DEADLINE, Place, TestNode, cookie};
use tally_testing::port::ClosedPort;

/// Sends bytes, and reads until the server closes the connection.
pub fn exchange(address: SocketAddr, request: impl AsRef<[u8]>) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    // A server that refuses a body may close the connection before it has read everything.
    let _ = stream.write_all(request.as_ref());
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    String::from_utf8_lossy(&answer).into_owned()
}

/// Sends one POST. Returns status and body.
pub fn post(node: &TestNode, headers: &[(&str, &str)], body: &str) -> (u16, String) {
    let mut request = format!("POST / HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
    for (name, value) in headers {
        request.push_str(&format!("{name}: {value}\r\n"));
    }
    request.push_str("\r\n");
    request.push_str(body);
    let answer = exchange(node.file.rpc, &request);
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
    let body = answer.split_once("\r\n\r\n").map_or("", |(_, body)| body);
    (status.unwrap_or_else(|| panic!("no status in {answer:?}")), body.to_owned())
}

fn ask(node: &TestNode, body: &str) -> (u16, Value) {
    let (status, body) = post(node, &[("Host", "127.0.0.1"), ("Authorization", &cookie(node))], body);
    (status, serde_json::from_str(&body).unwrap_or(Value::Null))
}

const COUNT: &str = r#"{"jsonrpc":"2.0","id":1,"method":"getblockcount"}"#;

#[test]
fn only_the_cookies_holder_is_let_in() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let right = cookie(&node);
    let wrong = auth::basic("__cookie__:0000");
    let local = ("Host", "localhost");
    assert_eq!(post(&node, &[local, ("Authorization", &right)], COUNT).0, 200);
    assert_eq!(post(&node, &[local], COUNT).0, 401);
    assert_eq!(post(&node, &[local, ("Authorization", &wrong)], COUNT).0, 401);
    assert_eq!(post(&node, &[local, ("Authorization", "Bearer x")], COUNT).0, 401);
    // Web pages send an Origin, and after DNS rebinding the host name is not ours. The right cookie does not help them.
    let page = ("Origin", "http://localhost:9741");
    assert_eq!(post(&node, &[local, page, ("Authorization", &right)], COUNT).0, 403);
    assert_eq!(post(&node, &[("Host", "evil.example"), ("Authorization", &right)], COUNT).0, 403);
    // An unauthorized client does not learn which pages exist.
    let (status, body) = post(&node, &[local], "not even JSON");
    assert_eq!(status, 401);
    assert!(!body.contains("JSON"), "{body}");
    assert_eq!(node.height().get(), 0);
}

#[test]
fn a_user_can_replace_the_cookie() {
    let place = Place::new(&params());
    let config = place.data_dir("node").join("node.toml");
    std::fs::create_dir_all(place.data_dir("node")).unwrap();
    std::fs::write(&config, "rpc-user = 'me'\nrpc-password = 'secret'\nrpc-allow-host = ['node.example']\n").unwrap();
    let node = place.start("node", &[]);
    assert!(!node.data_dir.join(".cookie").exists());
    let right = auth::basic("me:secret");
    assert_eq!(post(&node, &[("Host", "node.example:9741"), ("Authorization", &right)], COUNT).0, 200);
    assert_eq!(post(&node, &[("Host", "localhost"), ("Authorization", &auth::basic("me:wrong"))], COUNT).0, 401);
    // `node rpc` finds them in the same file.
    let answer = place.offline("rpc", "node", &["getblockcount"]);
    assert_eq!(answer.stdout, b"0\n", "{answer:?}");
}

#[test]
fn a_stopped_node_is_named_by_its_own_port() {
    let place = Place::new(&params());
    std::fs::create_dir_all(place.data_dir("node")).unwrap();
    let closed = ClosedPort::hold();
    std::fs::write(place.data_dir("node").join("node.toml"), format!("rpc-listen = '{}'\n", closed.address)).unwrap();
    let answer = place.offline("rpc", "node", &["getblockcount"]);
    assert!(String::from_utf8_lossy(&answer.stderr).contains(&format!("{}: ", closed.url())), "{answer:?}");
}

#[test]
fn requests_of_both_versions_and_batches_are_answered() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(2);
    assert_eq!(ask(&node, COUNT), (200, json!({"jsonrpc": "2.0", "result": 2, "id": 1})));
    let old = r#"{"id":"x","method":"getblockcount","params":[]}"#;
    assert_eq!(ask(&node, old), (200, json!({"result": 2, "error": null, "id": "x"})));
    let (status, answer) = ask(&node, r#"{"id":1,"method":"nosuch"}"#);
    assert_eq!((status, &answer["error"]["code"]), (404, &json!(-32601)));
    let (status, answer) = ask(&node, r#"{"jsonrpc":"2.0","id":1,"method":"nosuch"}"#);
    assert_eq!((status, &answer["error"]["code"]), (200, &json!(-32601)));
    let named = r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":{"height":1}}"#;
    let positional = r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":[1]}"#;
    assert_eq!(ask(&node, named), ask(&node, positional));
    let batch = format!(r#"[{COUNT}, {{"jsonrpc":"2.0","id":2,"method":"nosuch"}}, 7]"#);
    let (status, answers) = ask(&node, &batch);
    assert_eq!(status, 200);
    assert_eq!(answers[0]["result"], json!(2));
    assert_eq!(answers[1]["error"]["code"], json!(-32601));
    assert_eq!(answers[2]["error"]["code"], json!(-32600));
    let notification = r#"{"jsonrpc":"2.0","method":"getblockcount"}"#;
    assert_eq!(ask(&node, notification), (204, Value::Null));
}

#[test]
fn whatever_is_sent_is_refused_within_limits() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let code = |body: &str| ask(&node, body).1["error"]["code"].clone();
    assert_eq!(code("{"), json!(-32700));
    assert_eq!(code(""), json!(-32700));
    assert_eq!(code("[]"), json!(-32600));
    assert_eq!(code("7"), json!(-32600));
    assert_eq!(code(r#"{"jsonrpc":"2.0","id":1}"#), json!(-32600));
    assert_eq!(code(r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash"}"#), json!(-32602));
    assert_eq!(code(r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":[1,2]}"#), json!(-32602));
    assert_eq!(code(r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":["x"]}"#), json!(-3));
    assert_eq!(code(r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":[-1]}"#), json!(-8));
    assert_eq!(code(&"[".repeat(100_000)), json!(-32700));
    let batch = format!("[{}]", vec![COUNT; 1001].join(","));
    assert_eq!(code(&batch), json!(-32600));
    let header = cookie(&node);
    let headers = [("Host", "localhost"), ("Authorization", header.as_str())];
    assert_eq!(post(&node, &headers, &" ".repeat(9 << 20)).0, 413);
    let get = format!("GET / HTTP/1.1\r\nHost: localhost\r\nAuthorization: {header}\r\nConnection: close\r\n\r\n");
    let answer = exchange(node.file.rpc, get);
    assert!(answer.starts_with("HTTP/1.1 4"), "{answer}");
    let delete =
        format!("DELETE / HTTP/1.1\r\nHost: localhost\r\nAuthorization: {header}\r\nConnection: close\r\n\r\n");
    let answer = exchange(node.file.rpc, delete).to_lowercase();
    assert!(answer.starts_with("http/1.1 405") && answer.contains("\r\nallow: get, post\r\n"), "{answer}");
    // Bytes that are not HTTP at all.
    exchange(node.file.rpc, [0xff; 5000]);
    exchange(node.file.listen, [0xff; 5000]);
    assert_eq!(node.height().get(), 0);
    assert!(!node.log().contains("panicked"), "{}", node.log());
}

/// Payments arriving at once are verified in parallel, but accepted one after another.
#[test]
fn a_batch_of_payments_keeps_its_order() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let params = testing::params();
    let coins = testing::allocations(&params);
    let family = |coin: usize| {
        let parent = testing::pay_on(&params, &coins[coin], 1_000);
        let child = testing::pay_on(&params, &testing::outputs_of(&parent)[0], 1_000);
        (parent, child)
    };
    let ((first, its_child), (late, its_early_child)) = (family(0), family(1));
    let mut forged = testing::pay_on(&params, &coins[2], 1_000);
    forged.outputs[0].value = testing::coin_value();
    let generous = testing::pay_on(&params, &coins[3], 100_000_000);
    let rival = testing::pay_on(&params, &coins[0], 1_001);
    let send =
        |id: u32, hex: String| json!({"jsonrpc": "2.0", "id": id, "method": "sendrawtransaction", "params": [hex]});
    let hex = |transaction: &Transaction| hex::encode(encode::encode(transaction));
    let mut batch: Vec<Value> = [&first, &its_child, &its_early_child, &late, &first, &forged, &generous, &rival]
        .into_iter()
        .zip(0..)
        .map(|(transaction, id)| send(id, hex(transaction)))
        .collect();
    batch.push(send(8, "00".to_owned()));
    batch.push(json!({"jsonrpc": "2.0", "id": 9, "method": "sendrawtransaction", "params": []}));
    batch.push(json!({"jsonrpc": "2.0", "id": 10, "method": "getmempoolinfo"}));
    // This request's client does not wait for the answer.
    batch.push(json!({"jsonrpc": "2.0", "method": "sendrawtransaction", "params": [hex(&its_early_child)]}));
    batch.push(json!({"jsonrpc": "2.0", "id": 12, "method": "getmempoolinfo"}));
    let (status, answers) = ask(&node, &Value::Array(batch).to_string());
    assert_eq!(status, 200);
    let answers = answers.as_array().unwrap();
    let ids: Vec<u64> = answers.iter().filter_map(|answer| answer["id"].as_u64()).collect();
    assert_eq!(ids, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12]);
    assert_eq!(answers[0]["result"], json!(first.txid()));
    assert_eq!(answers[1]["result"], json!(its_child.txid()));
    assert_eq!(answers[3]["result"], json!(late.txid()));
    assert_eq!(answers[4]["result"], json!(first.txid()), "twice is once");
    let code = |place: usize| answers[place]["error"]["code"].as_i64().unwrap();
    // The parent comes later; a forged signature; too high a fee; a conflict with hardly a higher fee; not a
    // transaction; nothing at all.
    assert_eq!([2, 5, 6, 7, 8, 9].map(code), [-25, -26, -25, -26, -22, -32602], "{answers:#?}");
    assert_eq!((&answers[10]["result"]["size"], &answers[11]["result"]["size"]), (&json!(3), &json!(4)));
}
