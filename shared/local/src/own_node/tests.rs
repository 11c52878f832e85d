use std::fs;
use std::net::TcpListener;
use std::path::Path;

use tally_rpc::client::Auth;
use tally_testing::port::ClosedPort;

use super::OwnNode;

#[test]
fn a_moved_node_is_found_where_it_runs() {
    let home = tempfile::tempdir().unwrap();
    let usual = home.path().join("devnet");
    let other = home.path().join("disk");
    fs::create_dir_all(&usual).unwrap();
    fs::create_dir_all(&other).unwrap();
    let cookie = || match OwnNode::below(&usual).auth("") {
        Auth::CookieFile(path) => path,
        auth => panic!("{auth:?}"),
    };
    assert_eq!(cookie(), usual.join(".cookie"));
    fs::write(usual.join("node.toml"), "data-dir = \"../disk\"\nprune = 550\n").unwrap();
    assert_eq!(cookie(), usual.join(".cookie"), "the node does not run there");
    fs::write(other.join(".cookie"), "__cookie__:00").unwrap();
    assert_eq!(fs::canonicalize(cookie()).unwrap(), fs::canonicalize(other.join(".cookie")).unwrap());
}

/// A node's `node.json`, with this RPC address.
fn say_it_runs(directory: &Path, rpc: &str) {
    let file = format!(r#"{{"pid":1,"listen":"127.0.0.1:1","rpc":"{rpc}","web":null}}"#);
    fs::write(directory.join("node.json"), file).unwrap();
}

#[test]
fn a_node_on_another_port_is_found() {
    let usual = tempfile::tempdir().unwrap();
    let url = || OwnNode::below(usual.path()).url();
    assert_eq!(url(), None);
    let node = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = node.local_addr().unwrap().port();
    for host in ["127.0.0.1", "0.0.0.0"] {
        say_it_runs(usual.path(), &format!("{host}:{port}"));
        assert_eq!(url(), Some(format!("http://127.0.0.1:{port}")));
    }

    let closed = ClosedPort::hold();
    say_it_runs(usual.path(), &closed.address.to_string());
    assert_eq!(url(), None, "it has crashed");
}

#[test]
fn a_nodes_settings_have_its_password() {
    let usual = tempfile::tempdir().unwrap();
    let node = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", node.local_addr().unwrap());
    say_it_runs(usual.path(), &node.local_addr().unwrap().to_string());
    fs::write(usual.path().join("node.toml"), "rpc-user = 'me'\nrpc-password = 'correct horse'\n").unwrap();
    let password = Auth::OwnPassword {
        directory: usual.path().to_owned(),
        user: "me".to_owned(),
        password: "correct horse".to_owned(),
    };
    let cookie = Auth::CookieFile(usual.path().join(".cookie"));
    assert_eq!(OwnNode::below(usual.path()).auth(&url), password);
    assert_eq!(OwnNode::below(usual.path()).auth("http://127.0.0.1:1"), cookie, "another program");
    // It was started with other settings.
    fs::write(usual.path().join(".cookie"), "__cookie__:00").unwrap();
    assert_eq!(OwnNode::below(usual.path()).auth(&url), cookie);
}
