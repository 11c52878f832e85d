use super::Endpoint;
use crate::error::MinerError;

#[test]
fn the_scheme_of_a_server_is_optional() {
    for text in ["pool.example:3333", "stratum+tcp://pool.example:3333", "stratum+tcp://pool.example:3333/"] {
        let endpoint: Endpoint = text.parse().unwrap();
        assert_eq!((endpoint.host.as_str(), endpoint.resolvable()), ("pool.example", ("pool.example", 3333)));
        assert_eq!(endpoint.to_string(), "stratum+tcp://pool.example:3333");
    }
    let ipv6: Endpoint = "[::1]:3333".parse().unwrap();
    assert_eq!((ipv6.host.as_str(), ipv6.resolvable()), ("[::1]", ("::1", 3333)));
    assert_eq!(ipv6.at_port(4).to_string(), "stratum+tcp://[::1]:4");
    for (text, whole) in [("pool.example", "pool.example:3333"), ("9743", "127.0.0.1:9743"), ("::1", "[::1]:3333")] {
        assert_eq!(text.parse::<Endpoint>().unwrap().to_string(), format!("stratum+tcp://{whole}"));
    }
}

#[test]
fn bad_servers_are_refused_with_a_reason() {
    for (text, words) in [
        ("pool.example:0", "from 1 to 65535"),
        ("pool.example:x", "from 1 to 65535"),
        (":3333", "host is missing"),
        ("stratum+ssl://pool.example:3333", "only stratum+tcp"),
        ("http://pool.example:3333", "only stratum+tcp"),
        ("me:secret@pool.example:3333", "--user"),
        ("a b:1", "not valid"),
    ] {
        match text.parse::<Endpoint>() {
            Err(MinerError::BadServer { reason, .. }) => assert!(reason.contains(words), "{text}: {reason}"),
            other => panic!("{text}: {other:?}"),
        }
    }
}
