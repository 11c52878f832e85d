use super::{ServerAddress, ServerAddressError};

#[test]
fn a_missing_host_or_port_is_filled_in() {
    for (text, host, port) in [
        ("node.example:7", "node.example", 7),
        ("node-1.example", "node-1.example", 9741),
        ("192.0.2.1", "192.0.2.1", 9741),
        ("[::1]:7", "[::1]", 7),
        ("[::1]", "[::1]", 9741),
        ("::1", "[::1]", 9741),
        ("7", "127.0.0.1", 7),
        (":7", "127.0.0.1", 7),
        (" 8 ", "127.0.0.1", 8),
    ] {
        let address: ServerAddress = text.parse().unwrap();
        assert_eq!(address.or(9741), (host.to_owned(), port), "{text}");
    }
}

#[test]
fn wrong_servers_are_refused_with_a_reason() {
    for text in ["0", ":", ":0", "65536", "a:", "a:0", "a:x", "http://a", "a:65536"] {
        assert_eq!(text.parse::<ServerAddress>(), Err(ServerAddressError::Port), "{text}");
    }
    for text in ["", "-1", "a/b:1", "me@a:1", "a b:1", "[a]:1", "[::1:7", "http://a:1"] {
        assert_eq!(text.parse::<ServerAddress>(), Err(ServerAddressError::Host), "{text}");
    }
}
