use super::rpc_url;

#[test]
fn a_whole_url_stays_as_it_is() {
    for (text, expected) in [
        ("9741", "http://127.0.0.1:9741"),
        ("node.example", "http://node.example:19741"),
        ("http://node.example", "http://node.example"),
        ("http://127.0.0.1:1/", "http://127.0.0.1:1/"),
        ("https://node.example/rpc/", "https://node.example/rpc/"),
        ("node.example:1/rpc/", "http://node.example:1/rpc/"),
        ("node.example/", "http://node.example:19741/"),
        (":7", "http://127.0.0.1:7"),
        ("non sense/", "non sense/"),
    ] {
        assert_eq!(rpc_url(text, 19741), expected);
    }
}

#[cfg(unix)]
#[test]
fn a_url_may_name_an_interface() {
    let name = if cfg!(target_os = "linux") { "lo" } else { "lo0" };
    assert_eq!(rpc_url(&format!("http://[fe80::7%25{name}]:9/"), 1), "http://[fe80::7%1]:9/");
}
