use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{DelayProxy, SILENCE};

const DELAY: Duration = Duration::from_millis(300);

/// Both ends of a connection through a new proxy.
fn connected() -> (Arc<DelayProxy>, TcpStream, TcpStream) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    let proxy = DelayProxy::open().expect("a free port");
    proxy.lead_to(listener.local_addr().expect("an address"));
    let near = TcpStream::connect(proxy.address()).expect("the proxy accepts");
    let (far, _) = listener.accept().expect("the proxy connects");
    (proxy, near, far)
}

fn receive(from: &mut TcpStream, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes).expect("the bytes arrive");
    bytes
}

#[test]
fn messages_take_the_delay_in_both_directions() {
    let (proxy, mut near, mut far) = connected();
    proxy.set_delay(DELAY);
    near.write_all(b"hello").expect("sent");
    assert_eq!(receive(&mut far, 5), b"hello");
    assert!(!proxy.is_in_use(), "nodes greet each other quickly");
    std::thread::sleep(SILENCE);
    assert!(proxy.is_in_use());
    let assert_late = |from: &mut TcpStream, to: &mut TcpStream| {
        let sent = Instant::now();
        from.write_all(b"a block").expect("sent");
        assert_eq!(receive(to, 7), b"a block");
        assert!(sent.elapsed() >= DELAY);
    };
    assert_late(&mut near, &mut far);
    assert_late(&mut far, &mut near);
}

#[test]
fn a_closed_side_closes_the_other_after_the_last_bytes() {
    let (_proxy, mut near, mut far) = connected();
    near.write_all(b"goodbye").expect("sent");
    drop(near);
    let mut rest = Vec::new();
    far.read_to_end(&mut rest).expect("it ends");
    assert_eq!(rest, b"goodbye");
}

#[test]
fn more_than_fits_into_the_proxy_arrives_in_order() {
    let (_proxy, mut near, mut far) = connected();
    let sent: Vec<u8> = (0..20_000_000_u32).map(|number| number.to_le_bytes()[0] ^ number.to_le_bytes()[2]).collect();
    std::thread::scope(|scope| {
        scope.spawn(|| near.write_all(&sent).expect("sent"));
        assert!(receive(&mut far, sent.len()) == sent);
    });
}
