use super::{MissingScheme, lacks_scheme, rpc_url};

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

#[test]
fn only_another_machine_needs_a_scheme() {
    for text in ["node.example", " 192.0.2.7:1 ", "127.0.0.2:1", "2001:db8::7", "node.example/rpc/", "localhost:1@a"] {
        assert!(lacks_scheme(text), "{text}");
    }
    for text in ["9741", ":9741", "LocalHost", "127.0.0.1:1/rpc/", "::1", "http://a", "https://a:1", "non sense", ""] {
        assert!(!lacks_scheme(text), "{text}");
    }
}

#[test]
fn both_spellings_keep_the_usual_port() {
    let hint = MissingScheme::new("cellar", 19741).hint();
    assert!(hint.contains(" https://cellar:19741 "), "{hint}");
    assert!(hint.contains(" http://cellar:19741 "), "{hint}");
}

#[cfg(unix)]
#[test]
fn a_url_may_name_an_interface() {
    let name = if cfg!(target_os = "linux") { "lo" } else { "lo0" };
    assert_eq!(rpc_url(&format!("http://[fe80::7%25{name}]:9/"), 1), "http://[fe80::7%1]:9/");
}
