//! Several nodes, and nodes that are wrong or fail.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;

use tally_primitives::params::Params;
use tally_rpc::error::{IN_WARMUP, RpcError};
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenKey};
use tally_testing::node::Place;
use tally_testing::port::ClosedPort;

use super::node::MockNode;
use super::run::Home;
use crate::contracts::terminal::Terminal;

#[test]
fn the_next_node_answers_if_one_fails() {
    let (home, node) = (Home::new(), MockNode::start("fail-over"));
    let address = home.create("w", &node);
    node.pay(&address, 70_000, Some(40), false);
    let closed = ClosedPort::hold();
    let down = closed.url();
    let up = node.url();
    let balance = ["--wallet", "w", "balance", "--json", "--cookie", "cookie", "--rpc", &down, "--rpc", &up];
    assert_eq!(home.run(&balance).json()["confirmed"], 70_000);
    // The same with nodes from the settings.
    let config = format!(
        "network = \"network.toml\"\n[[rpc]]\nurl = \"{down}\"\n[[rpc]]\nurl = \"{up}\"\ncookie = \"cookie\"\n"
    );
    fs::write(home.path("w.toml"), config).unwrap();
    assert_eq!(home.run(&["--wallet", "w", "balance", "--json"]).json()["confirmed"], 70_000);
    let sent = home.run(&["--wallet", "w", "send", &address, "0.0005", "--yes", "--json"]).json();
    assert_eq!(sent["size"], 260);
}

#[test]
fn a_node_that_answers_is_not_called_absent() {
    let home = Home::new();
    let node = MockNode::start("busy");
    let address = home.create("w", &node);
    node.pay(&address, 70_000, Some(40), false);

    node.ledger().refuses = Some(RpcError::new(IN_WARMUP, "warming up"));
    let outcome = home.run(&["--wallet", "w", "send", &address, "0.0005", "--yes"]);
    assert!(outcome.stderr.contains("the node runs") && !outcome.stderr.contains("start a node"), "{outcome:?}");
    outcome.fails_with(5, "no node gives a usable answer");
}

#[test]
fn nodes_that_disagree_are_named() {
    let (home, node, other) = (Home::new(), MockNode::start("two minds"), MockNode::start("two minds"));
    home.create("w", &node);
    let (first, second) = (node.url(), other.url());
    let warnings =
        || home.run(&["--wallet", "w", "balance", "--cookie", "cookie", "--rpc", &first, "--rpc", &second]).stderr;
    let both = format!("warning: the nodes at {first} and {second} disagree: ");
    other.mine();
    other.mine();
    assert_eq!(warnings(), "", "new blocks take a moment to get everywhere");
    other.mine();
    assert!(warnings().starts_with(&format!("{both}the first knows 100 blocks, the other 103")));
    other.reorganise(50);
    let warnings = warnings();
    assert!(warnings.starts_with(&format!("{both}they have different blocks at height 100")), "{warnings}");
    assert_eq!(warnings.lines().count(), 1, "{warnings}");
}

#[test]
fn a_node_of_another_network_is_not_believed() {
    let (home, node, other) = (Home::new(), MockNode::start("ours"), MockNode::start("theirs"));
    let address = home.create("w", &node);
    other.pay(&address, 70_000, Some(40), false);
    let (url, good) = (other.url(), node.url());
    let outcome = home.run(&["--wallet", "w", "--cookie", "cookie", "--rpc", &url, "--rpc", &good, "balance"]);
    outcome.fails_with(1, &other.params().genesis_hash().to_string());
    assert!(outcome.stderr.contains(&node.params().genesis_hash().to_string()));
    assert_eq!(*other.ledger().calls, ["getblockhash"]);
}

#[test]
fn a_wrong_cookie_is_named() {
    let (home, node) = (Home::new(), MockNode::start("cookie"));
    home.create("w", &node);
    fs::write(home.path("cookie"), "__cookie__:wrong").unwrap();
    home.run(&["--wallet", "w", "balance"]).fails_with(4, "is not this node's");
    home.run(&["--wallet", "w", "balance", "--rpc-user", "me"]).fails_with(2, "--rpc-user needs a password");
    fs::write(home.path("password"), "guess\n").unwrap();
    let user = ["--wallet", "w", "balance", "--rpc-user", "me", "--rpc-password-file", "password"];
    let outcome = home.run(&user);
    outcome.fails_with(4, "wrong password for user \"me\"");
    assert!(!outcome.stderr.contains("guess"));
}

#[test]
fn the_own_cookie_goes_to_no_other_node() {
    let home = Home::new();
    let own = MockNode::start("own cookie");
    let other = MockNode::start("own cookie");
    home.create("w", &own);
    fs::write(home.path("w.toml"), "network = 'network.toml'").unwrap();

    let directory = home.path(".tallystick").join(own.params().name);
    let rpc = own.url().replace("http://", "");
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join(".cookie"), own.cookie()).unwrap();
    fs::write(directory.join("node.json"), format!(r#"{{"pid":1,"listen":"{rpc}","rpc":"{rpc}"}}"#)).unwrap();

    // Both nodes would accept this cookie.
    let other_url = other.url();
    let balance = ["--wallet", "w", "balance", "--json", "--rpc", &other_url];
    let refused = home.run(&["--wallet", "w", "balance", "--rpc", &other_url]);
    refused.fails_with(4, "is only for the address in its node's node.json");
    assert!(refused.stderr.contains("--cookie FILE"), "{refused:?}");

    let by_name = own.url().replace("127.0.0.1", "localhost");
    assert_eq!(home.run(&[&balance[..], &["--rpc", &by_name]].concat()).json()["confirmed"], 0);
    assert!(other.ledger().calls.is_empty());

    assert_eq!(home.run(&[&balance[..], &["--cookie", "cookie"]].concat()).json()["confirmed"], 0);
}

#[test]
fn the_reason_against_a_token_is_shown() {
    let (home, node) = (Home::new(), MockNode::start("token"));
    home.create("w", &node);
    let claims = Claims { user: "class".to_owned(), rights: Rights::all(), end: 0, fingerprint: None };
    let token = TokenKey::new([7; 64]).sign(&claims).unwrap();
    fs::write(home.path("token"), &token).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let expected = format!("authorization: Bearer {token}\r\n");
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let (mut reader, mut line) = (BufReader::new(stream.try_clone().unwrap()), String::new());
            let mut text = "no token came";
            while line != "\r\n" {
                line.clear();
                reader.read_line(&mut line).unwrap();
                text = if line == expected { "the token expired" } else { text };
            }
            let length = text.len();
            let head = format!("HTTP/1.1 401 X\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n");
            let _ = stream.write_all((head + text).as_bytes());
            // Unread bytes would reset the connection.
            let _ = reader.read_to_end(&mut Vec::new());
        }
    });
    let refused = home.run(&["--wallet", "w", "--rpc", &url, "--token-file", "token", "balance"]);
    refused.fails_with(4, "does not let us in: the token expired");
    let mut command = home.command(&["--wallet", "w", "--rpc", &url, "balance"]);
    let output = command.env("TALLY_RPC_TOKEN", &token).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("the token expired"), "{output:?}");
}

#[test]
fn something_else_than_a_node_is_skipped() {
    let (home, node) = (Home::new(), MockNode::start("no node"));
    home.create("w", &node);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut request = [0; 2048];
            let _ = stream.read(&mut request);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\nconnection: close\r\n\r\nhello");
        }
    });
    home.run(&["--wallet", "w", "--rpc", &url, "--cookie", "cookie", "balance"]).fails_with(5, "makes no sense");
}

#[test]
fn only_a_terminal_accepts_an_unknown_certificate() {
    let home = Home::new();
    let place = Place::new(&Params::devnet());
    let node = place.start("node", &["--tls"]);
    let url = node.file.rpc_url();
    let line = format!("{} {}\n", node.file.rpc, node.file.certificate.unwrap());
    let known = home.path(".tallystick/known-servers");

    // A copy of the cookie has no node.json beside it, which would vouch for the node.
    fs::copy(node.data_dir.join(".cookie"), home.path("cookie")).unwrap();
    home.run(&["--wallet", "w", "create", "--network", "devnet", "--no-passphrase", "--json"]).json();
    let balance = ["--wallet", "w", "--rpc", &url, "--cookie", "cookie", "balance"];

    let refused = home.run(&balance);
    assert_eq!(refused.code, 4, "{refused:?}");
    assert!(refused.stderr.contains(&line), "{refused:?}");

    let mut terminal = Terminal::start(&home.command(&balance));
    terminal.answer("[y/N]", "n");
    terminal.finish_with(4);
    assert!(!known.exists());

    let mut terminal = Terminal::start(&home.command(&balance));
    terminal.answer("[y/N]", "yes");
    terminal.finish();
    assert_eq!(fs::read_to_string(&known).unwrap(), line);
    assert_eq!(home.run(&balance).code, 0);
}

#[test]
fn an_address_without_a_scheme_is_not_stored() {
    let home = Home::new();
    let refused =
        home.run(&["--wallet", "w", "create", "--network", "devnet", "--no-passphrase", "--rpc", "127.0.0.2"]);

    refused.fails_with(2, "must begin with https:// or http://");
    assert!(refused.stderr.contains(" https://127.0.0.2:29741 "), "{refused:?}");
    assert!(!home.path("w").exists());
    assert!(!home.path("w.toml").exists());
}

#[test]
fn a_cookie_may_come_from_a_pipe() {
    let (home, node) = (Home::new(), MockNode::start("pipe"));
    home.create("w", &node);
    let balance = ["--wallet", "w", "--rpc", &node.url(), "--cookie", "/dev/stdin", "--json", "balance"];
    assert_eq!(home.run_with_input(&balance, node.cookie()).json()["confirmed"], 0);
}

#[test]
fn a_broadcast_tries_every_node_once() {
    let (home, node) = (Home::new(), MockNode::start("third"));
    let address = home.create("w", &node);
    node.pay(&address, 70_000, Some(40), false);
    let signed = home.run(&["--wallet", "w", "send", &address, "0.0005", "--dry-run", "--json"]).json();

    // Without a wallet, no sync has found the node that answers.
    let closed = [ClosedPort::hold(), ClosedPort::hold()];
    let urls = [closed[0].url(), closed[1].url(), node.url()];
    let mut words = vec!["--wallet", "none", "--network", "network.toml", "--cookie", "cookie", "--json"];
    words.extend(urls.iter().flat_map(|url| ["--rpc", url]));
    words.extend(["broadcast", signed["hex"].as_str().unwrap()]);

    assert_eq!(home.run(&words).json()["txid"], signed["txid"]);
}
