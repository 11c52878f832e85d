use super::{CookieScope, address_of_node, is_this_machine};
use crate::node_file::NodeFile;

fn node_at(rpc: &str) -> NodeFile {
    let rpc = rpc.parse().unwrap();
    NodeFile { pid: 1, listen: rpc, rpc, web: None, stratum: None, certificate: None }
}

#[test]
fn a_found_cookie_goes_only_to_its_node() {
    for (rpc, url, is_allowed) in [
        ("127.0.0.1:9741", "http://127.0.0.1:9741", true),
        ("127.0.0.1:9741", "https://LocalHost:9741/", true),
        ("127.0.0.1:9741", "http://127.0.0.1:9742", false),
        ("127.0.0.1:9741", "http://localhost:9742", false),
        ("127.0.0.1:9741", "http://127.0.0.1", false),
        ("127.0.0.1:9741", "http://127.0.0.2:9741", false),
        ("127.0.0.1:9741", "http://[::1]:9741", false),
        ("127.0.0.1:9741", "http://node.example:9741", false),
        ("127.0.0.1:9741", "http://127.0.0.1:9741@node.example:9741", false),
        ("127.0.0.1:443", "https://127.0.0.1", true),
        ("192.0.2.7:9741", "http://192.0.2.7:9741", true),
        ("192.0.2.7:9741", "http://localhost:9741", false),
        ("0.0.0.0:9741", "http://0.0.0.0:9741", true),
        ("0.0.0.0:9741", "http://127.0.0.1:9741", true),
        ("0.0.0.0:9741", "http://localhost:9741", true),
        ("0.0.0.0:9741", "http://127.0.0.1:9742", false),
        ("0.0.0.0:9741", "http://[::1]:9741", false),
        ("[::]:9741", "http://[::1]:9741", true),
        ("[::]:9741", "http://127.0.0.1:9741", true),
    ] {
        assert_eq!(CookieScope::OwnNode.allows(url, Some(&node_at(rpc))), is_allowed, "{url} for {rpc}");
    }
    assert!(!CookieScope::OwnNode.allows("http://127.0.0.1:9741", None));
}

#[test]
fn a_named_directory_allows_no_other_host() {
    let node = node_at("192.0.2.7:9741");
    for url in ["http://127.0.0.1:1", "http://localhost:1", "http://[::1]:1", "http://192.0.2.7:9741"] {
        assert!(CookieScope::ThisMachine.allows(url, Some(&node)), "{url}");
    }
    for url in ["http://127.0.0.2:9741", "http://192.0.2.8:9741", "http://192.0.2.7:1", "http://node.example:9741"] {
        assert!(!CookieScope::ThisMachine.allows(url, Some(&node)), "{url}");
    }
}

#[test]
fn a_named_cookie_goes_anywhere() {
    assert!(CookieScope::Anywhere.allows("http://node.example:9741", None));
}

#[test]
fn localhost_means_the_address_of_the_node() {
    for (rpc, expected) in [
        ("127.0.0.1:9741", "127.0.0.1:9741"),
        ("0.0.0.0:9741", "127.0.0.1:9741"),
        ("[::1]:9741", "[::1]:9741"),
        ("[::]:9741", "[::1]:9741"),
    ] {
        assert_eq!(address_of_node("http://localhost:9741", &node_at(rpc)), Some(expected.parse().unwrap()));
    }
}

#[test]
fn similar_names_are_not_this_machine() {
    for url in ["http://127.0.0.1:1", "http://localhost", "http://[::1]:9/", "127.0.0.1:5"] {
        assert!(is_this_machine(url), "{url}");
    }
    for url in ["http://127.0.0.1.evil.example", "http://localhost:x@evil.example", "http://10.0.0.1:1", "evil:1", ""] {
        assert!(!is_this_machine(url), "{url}");
    }
}
