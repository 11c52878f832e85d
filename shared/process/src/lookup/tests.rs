use std::sync::Barrier;

use super::*;

#[test]
fn a_silent_name_delays_no_other() {
    static GIVE_UP: Barrier = Barrier::new(2);
    let found = look_up_with(&["silent:1".to_owned(), "good:1".to_owned()], |place| {
        if place == "good:1" {
            return look_up("127.0.0.1:1");
        }
        GIVE_UP.wait();
        Err(io::ErrorKind::TimedOut.into())
    });

    assert_eq!(found.recv().unwrap(), ["127.0.0.1:1".parse().unwrap()]);
    GIVE_UP.wait();
    assert!(found.recv().is_err());
}

#[cfg(unix)]
#[test]
fn an_interface_has_a_name_or_number() {
    use crate::listen::ListenAddress;
    use crate::server::ServerAddress;

    let name = if cfg!(target_os = "linux") { "lo" } else { "lo0" };
    let expected: SocketAddr = "[fe80::7%1]:9".parse().unwrap();
    assert_eq!(look_up(&format!("[fe80::7%{name}]:9")).unwrap(), [expected]);

    for form in ["[fe80::7%NAME]:9", "[fe80::7%NAME]", "fe80::7%NAME", "[fe80::7%1]:9", "fe80::7%1"] {
        let text = form.replace("NAME", name);
        assert_eq!(text.parse::<ListenAddress>().unwrap().or("127.0.0.1:9".parse().unwrap()), expected);
        assert_eq!(text.parse::<ServerAddress>().unwrap().place(9), expected.to_string());
    }
}

#[test]
fn only_ipv6_addresses_have_an_interface() {
    for text in ["host%1", "10.0.0.1%1", "[fe80::1%1", "[fe80::1]:%1"] {
        assert_eq!(with_interface_number(text), None, "{text}");
    }
}
