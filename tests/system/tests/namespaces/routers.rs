//! The routers of `testnet up --routers`: which packets each kind lets in.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::time::Duration;

use clap::ValueEnum;
use tally_net::routers::{Door, Home, Internet, Router};

use super::{or_skip, together};

const PATIENCE: Duration = Duration::from_secs(60);

/// An internet with two public computers, or a message about why this machine cannot make one.
fn internet() -> Option<(Internet, [Home; 2])> {
    let made = Internet::new().and_then(|mut internet| {
        internet.add_home(Router::Cone)?;
        let public = [internet.add_home(Router::None)?, internet.add_home(Router::None)?];
        Ok((internet, public))
    });
    or_skip(made)
}

fn socket(home: &Home) -> (UdpSocket, SocketAddr) {
    let socket = home.computer.inside(|| UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))).unwrap().unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let address = (home.address, socket.local_addr().unwrap().port()).into();
    (socket, address)
}

/// The address at which the receiver sees the sender.
fn seen(sender: &UdpSocket, (receiver, address): &(UdpSocket, SocketAddr)) -> SocketAddr {
    sender.send_to(&[0], address).unwrap();
    receiver.recv_from(&mut [0]).unwrap().1
}

#[test]
fn each_kind_admits_whom_it_should() {
    let _together = together();
    let Some((mut internet, [near, far])) = internet() else { return };
    let [called, neighbour, stranger] = [socket(&near), socket(&near), socket(&far)];
    // The neighbour is another port of the computer that was called.
    let admitted =
        ["stranger neighbour called", "stranger neighbour called", "neighbour called", "called", "called", "called"];
    for (kind, expected) in Router::value_variants().iter().zip(admitted) {
        let home = internet.add_home(*kind).unwrap();
        // Now both computers and the router know each other's cards, and no packet below waits for that.
        seen(&socket(&home).0, &stranger);
        let (own, guessed) = socket(&home);
        let public = seen(&own, &called);
        assert_eq!(public.ip(), home.address);
        let keeps_ports = matches!(kind, Router::None | Router::Masquerade);
        assert!(*kind == Router::Symmetric || (public == guessed) == keeps_ports, "{kind}: {public}");

        for ((sender, _), name) in [(&stranger, "stranger"), (&neighbour, "neighbour"), (&called, "called")] {
            sender.send_to(name.as_bytes(), public).unwrap();
        }
        let mut heard: Vec<String> = Vec::new();
        let hear = |heard: &mut Vec<String>| {
            let mut name = [0; 16];
            own.recv(&mut name).map(|length| heard.push(String::from_utf8_lossy(&name[..length]).into_owned()))
        };
        while !expected.split(' ').all(|name| heard.iter().any(|one| one == name)) {
            hear(&mut heard).unwrap();
        }
        assert_eq!(heard.len(), expected.split(' ').count(), "{kind}: {heard:?}");

        // One random port may be the same by chance. Plain Linux avoids the port at which it has refused these two.
        let is_steady = [&stranger, &neighbour].into_iter().all(|other| seen(&own, other) == public);
        assert_eq!(is_steady, !matches!(kind, Router::Symmetric | Router::Masquerade), "{kind}");
    }
}

#[test]
fn tcp_leaves_a_home_but_cannot_enter() {
    let _together = together();
    let Some((mut internet, [public, _])) = internet() else { return };
    let listen = |home: &Home| {
        let listener = home.computer.inside(|| TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))).unwrap().unwrap();
        let address = SocketAddr::from((home.address, listener.local_addr().unwrap().port()));
        (listener, address)
    };
    let call = |home: &Home, to, limit| home.computer.inside(|| TcpStream::connect_timeout(&to, limit)).unwrap();
    let (server, address) = listen(&public);
    for kind in &Router::value_variants()[1..] {
        let mut home = internet.add_home(*kind).unwrap();
        let (_listener, own) = listen(&home);
        for _ in 0..2 {
            internet.renumber(&mut home).unwrap();
            call(&home, address, PATIENCE).unwrap();
            assert_eq!(server.accept().unwrap().1.ip(), home.address, "{kind}");
        }
        for port in [own.port(), own.port() ^ 1] {
            assert!(call(&public, (home.address, port).into(), Duration::from_millis(50)).is_err(), "{kind}");
        }
    }
}

#[test]
fn a_door_leads_into_a_home() {
    let _together = together();
    let Some((_, [home, _])) = internet() else { return };
    let door = Door::open(&home.computer, 0).unwrap();
    let listener = home.computer.inside(|| TcpListener::bind(door.address)).unwrap().unwrap();
    TcpStream::connect(door.address).unwrap().write_all(b"hello").unwrap();
    let mut heard = String::new();
    listener.accept().unwrap().0.read_to_string(&mut heard).unwrap();
    assert_eq!(heard, "hello");
}
