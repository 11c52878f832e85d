//! Real ports on this machine.

use std::net::SocketAddr;

use tally_meet::output::NoWay;
use tally_primitives::params::Params;
use tally_wire::groups::AddressGroups;
use tally_wire::identity::{NodeId, NodeKey};
use tally_wire::noise::NoiseError;
use tokio::io::{AsyncReadExt, copy};
use tokio::net::UdpSocket;
use tokio::sync::mpsc;

use super::{Quic, QuicConfig};
use crate::port::bind;
use crate::session::{PEER, PeerStreams, QuicError, TALK, server_config};

struct End {
    quic: Quic,
    id: NodeId,
    address: SocketAddr,
    callers: mpsc::Receiver<PeerStreams>,
}

fn start(params: &Params, is_callable: bool) -> End {
    let (socket, key) = (bind("127.0.0.1:0".parse().unwrap()).unwrap(), NodeKey::generate().unwrap());
    let (id, address, (sender, callers)) = (key.id(), socket.local_addr().unwrap(), mpsc::channel(4));
    let (genesis, groups) = (params.genesis_hash(), AddressGroups::Public);
    let config = QuicConfig { key, genesis, callers: is_callable.then_some(sender), external_address: None, groups };
    End { quic: Quic::start(socket, config).unwrap(), id, address, callers }
}

#[tokio::test]
async fn an_unread_stream_holds_up_no_other() {
    let (caller, mut called) = (start(&Params::devnet(), false), start(&Params::devnet(), true));
    let mut ours = caller.quic.call(called.address, Some(called.id)).await.unwrap();
    let mut theirs = called.callers.recv().await.unwrap();
    assert_eq!((ours.peer, theirs.peer, theirs.address), (called.id, caller.id, caller.address));

    let (mut bulk, _unread) = ours.bulk;
    let writing = tokio::spawn(async move { bulk.write_all(&vec![1; 8 << 20]).await });
    assert_eq!(theirs.bulk.1.read_u8().await.unwrap(), 1);
    ours.urgent.0.write_all(&[2]).await.unwrap();
    assert_eq!(theirs.urgent.1.read_u8().await.unwrap(), 2);
    assert!(!writing.is_finished(), "memory for an unread stream has a limit");
}

#[tokio::test]
async fn another_identity_is_refused() {
    let (caller, called) = (start(&Params::devnet(), false), start(&Params::devnet(), true));
    let error = caller.quic.call(called.address, Some(caller.id)).await.unwrap_err();
    assert!(
        matches!(error, QuicError::Noise(NoiseError::WrongIdentity { found, .. }) if found == called.id),
        "{error}"
    );
}

#[tokio::test]
async fn somebody_in_the_middle_is_noticed() {
    let (caller, called) = (start(&Params::devnet(), false), start(&Params::devnet(), true));
    let middle = quinn::Endpoint::server(server_config(&[PEER]).unwrap(), "127.0.0.1:0".parse().unwrap()).unwrap();
    let (address, target) = (middle.local_addr().unwrap(), called.address);
    tokio::spawn(async move {
        let front = middle.accept().await.unwrap().await.unwrap();
        let tls = quinn::crypto::rustls::QuicClientConfig::try_from(tally_tls::quic::calling(PEER).unwrap()).unwrap();
        let back = middle.connect_with(quinn::ClientConfig::new(std::sync::Arc::new(tls)), target, "peer").unwrap();
        let (mut front, mut back) = (front.accept_bi().await.unwrap(), back.await.unwrap().open_bi().await.unwrap());
        let _ = tokio::join!(copy(&mut front.1, &mut back.0), copy(&mut back.1, &mut front.0));
    });
    let error = caller.quic.sessions.call(address, PEER, Some(called.id)).await.unwrap_err();
    assert!(matches!(error, QuicError::Noise(NoiseError::Crypto { .. })), "{error}");
}

#[tokio::test]
async fn a_first_packet_gets_a_shorter_answer() {
    let (caller, called) = (start(&Params::devnet(), false), start(&Params::devnet(), true));
    let victim = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let (address, mut packet) = (victim.local_addr().unwrap(), [0; 2_000]);
    tokio::spawn(async move { caller.quic.sessions.call(address, PEER, None).await.is_ok() });
    let first = victim.recv(&mut packet).await.unwrap();
    victim.connect(called.address).await.unwrap();
    victim.send(&packet[..first]).await.unwrap();
    let answer = loop {
        if let (size, from) = victim.recv_from(&mut packet).await.unwrap()
            && from == called.address
        {
            break size;
        }
    };
    assert!(answer < first / 4, "{answer} bytes for {first}");
}

#[tokio::test]
async fn an_identity_is_found_in_its_network_only() {
    let (public, mut home) = (start(&Params::devnet(), true), start(&Params::devnet(), true));
    let (wallet, stranger) = (start(&Params::devnet(), false), start(&Params::testnet(), false));
    for end in [&home, &wallet, &stranger] {
        end.quic.add_anchor(public.address).await;
    }
    // The home may not be known there yet.
    let ours = loop {
        match wallet.quic.call_identity(home.id).await {
            Err(QuicError::NoWay(_)) => tokio::task::yield_now().await,
            result => break result.unwrap(),
        }
    };
    assert_eq!((ours.address, home.callers.recv().await.unwrap().peer), (home.address, wallet.id));
    assert!(matches!(stranger.quic.call_identity(home.id).await, Err(QuicError::NoWay(NoWay::NobodyToAsk))));
}

#[tokio::test]
async fn a_lone_meeting_point_talks_to_every_network() {
    let socket = bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let (address, _point) = (socket.local_addr().unwrap(), Quic::start_meeting_point(socket).unwrap());
    for params in [Params::devnet(), Params::testnet()] {
        let sessions = start(&params, false).quic.sessions;
        assert!(sessions.call(address, TALK, None).await.unwrap().is_talk);
        assert!(sessions.call(address, PEER, None).await.is_err(), "it is nobody's peer");
    }
}
