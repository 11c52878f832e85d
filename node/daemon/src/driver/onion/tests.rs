use super::{OnionError, target};

#[test]
fn tor_is_told_an_address_that_it_reaches() {
    // Where the node listens, and the two ends of its connection to Tor.
    for (listen, ours, theirs, expected) in [
        ("127.0.0.1:7", "127.0.0.1", "127.0.0.1", "127.0.0.1:7"),
        ("[::]:7", "127.0.0.1", "127.0.0.1", "127.0.0.1:7"),
        ("127.0.0.1:7", "192.168.0.2", "192.168.0.2", "127.0.0.1:7"),
        ("192.168.0.2:7", "127.0.0.1", "127.0.0.1", "192.168.0.2:7"),
        ("[::]:7", "172.18.0.3", "172.18.0.2", "172.18.0.3:7"),
        ("0.0.0.0:7", "172.18.0.3", "172.18.0.2", "172.18.0.3:7"),
        ("[::]:7", "fd00::3", "fd00::2", "[fd00::3]:7"),
        ("10.0.0.9:7", "172.18.0.3", "172.18.0.2", "10.0.0.9:7"),
    ] {
        let found = target(listen.parse().unwrap(), ours.parse().unwrap(), theirs.parse().unwrap());
        assert_eq!(found.unwrap().to_string(), expected, "{listen}, {ours}, {theirs}");
    }
    let hidden = target("127.0.0.1:7".parse().unwrap(), [172, 18, 0, 3].into(), [172, 18, 0, 2].into());
    let error = hidden.unwrap_err();
    assert!(matches!(error, OnionError::OutOfReach { .. }));
    let text = error.to_string();
    assert!(text.contains("nobody can connect to 127.0.0.1:7: add --listen 172.18.0.3:7"), "{text}");
}
