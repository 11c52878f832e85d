//! Real sockets: messages and their order, and what happens to peers that break the rules.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::time::Duration;

use mdns_sd::{ResolvedService, ServiceInfo};
use tally_node_core::node::peers::peer::Direction;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_testing::port::ClosedPort;
#[cfg(target_os = "linux")]
use tally_wire::Services;
use tally_wire::identity::{NodeId, NodeKey};
use tally_wire::peer_address::Target;
use tally_wire::{Message, encode_frame};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::Remote;
use super::dial::Hints;
use super::{
    AcceptPlaintext, INBOX_BYTES_PER_PEER, Link, PeerEvent, Pins, QUEUE_BYTES, SendError, Transport, TransportConfig,
    announcement, bind, dial, listen, name_of, neighbours,
};

const MAGIC: u32 = 0x1234_5678;
const TCP: Hints = Hints { may_speak_quic: false, is_rumour: false, is_added: false };
const LIMIT: Duration = Duration::from_secs(30);

fn local() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

fn transport(key: Option<NodeKey>) -> (Transport, mpsc::Receiver<PeerEvent>) {
    transport_with(key, AcceptPlaintext::None)
}

fn transport_with(key: Option<NodeKey>, accept_plaintext: AcceptPlaintext) -> (Transport, mpsc::Receiver<PeerEvent>) {
    let (sender, inbox) = mpsc::channel(16);
    let config = TransportConfig {
        magic: MAGIC,
        default_port: 9_740,
        max_inbound: 16,
        key,
        accept_plaintext,
        pins: Pins::default(),
        proxy: None,
    };
    (Transport::new(config, sender), inbox)
}

/// A listening transport with this key, its address and its inbox.
fn listening_as(key: Option<NodeKey>) -> (SocketAddr, mpsc::Receiver<PeerEvent>) {
    listening_with(key, AcceptPlaintext::None)
}

fn listening_with(key: Option<NodeKey>, accept_plaintext: AcceptPlaintext) -> (SocketAddr, mpsc::Receiver<PeerEvent>) {
    let (transport, inbox) = transport_with(key, accept_plaintext);
    let listener = bind(local(), "--listen").unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(listen(transport, listener));
    (address, inbox)
}

/// A listening transport without encryption.
fn listening() -> (SocketAddr, mpsc::Receiver<PeerEvent>) {
    listening_as(None)
}

fn key() -> NodeKey {
    NodeKey::generate().unwrap()
}

async fn next(inbox: &mut mpsc::Receiver<PeerEvent>) -> PeerEvent {
    timeout(LIMIT, inbox.recv()).await.expect("nothing happened").expect("the transport is gone")
}

async fn connected(inbox: &mut mpsc::Receiver<PeerEvent>) -> (Link, Direction) {
    match next(inbox).await {
        PeerEvent::Connected { link, remote: Remote::Inbound(_), .. } => (link, Direction::Inbound),
        PeerEvent::Connected { link, .. } => (link, Direction::Outbound),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn messages_arrive_in_order() {
    for encrypted in [true, false] {
        let key_of = |wanted: bool| wanted.then(key);
        let (our_key, their_key) = (key_of(encrypted), key_of(encrypted));
        let (address, mut inbox) = listening_as(their_key.clone());
        let (caller, mut our_inbox) = transport(our_key.clone());
        tokio::spawn(dial(caller, address.into(), TCP));
        let (ours, direction) = connected(&mut our_inbox).await;
        assert_eq!(direction, Direction::Outbound);
        let (theirs, direction) = connected(&mut inbox).await;
        assert_eq!(direction, Direction::Inbound);
        for nonce in 0..100 {
            ours.send(Message::Ping { nonce }).unwrap();
        }
        for nonce in 0..100 {
            match next(&mut inbox).await {
                PeerEvent::Message { message, .. } => assert_eq!(message, Message::Ping { nonce }),
                other => panic!("{other:?}"),
            }
        }
        let id = |link: &Link| link.traffic().identity.get().copied();
        assert_eq!(id(&ours), their_key.map(|key| key.id()));
        assert_eq!(id(&theirs), our_key.map(|key| key.id()));
        // Messages sent before the close still arrive.
        theirs.send(Message::Pong { nonce: 7 }).unwrap();
        drop(theirs);
        assert!(matches!(next(&mut our_inbox).await, PeerEvent::Message { message: Message::Pong { nonce: 7 }, .. }));
        assert!(matches!(next(&mut our_inbox).await, PeerEvent::Gone { .. }));
        assert!(ours.traffic().sent.load(std::sync::atomic::Ordering::Relaxed) > 100 * 12);
    }
}

#[tokio::test]
async fn bytes_that_are_no_frame_end_the_connection() {
    let (address, mut inbox) = listening();
    let mut stream = TcpStream::connect(address).await.unwrap();
    let (_handle, _) = connected(&mut inbox).await;
    stream.write_all(&[0xff; 64]).await.unwrap();
    assert!(matches!(next(&mut inbox).await, PeerEvent::BadFrame { .. }));
    assert!(matches!(next(&mut inbox).await, PeerEvent::Gone { .. }));
}

fn pieces(event: &PeerEvent) -> usize {
    match event {
        PeerEvent::Message { room: [mine, _], .. } => mine.num_permits(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_peer_that_sends_too_fast_must_wait() {
    let (address, mut inbox) = listening();
    let mut stream = TcpStream::connect(address).await.unwrap();
    let (_handle, _) = connected(&mut inbox).await;
    let frame = encode_frame(MAGIC, &Message::VersionAck);
    stream.write_all(&frame).await.unwrap();
    let mut kept = Vec::new();
    let (mut taken, first) = (0, next(&mut inbox).await);
    taken += pieces(&first);
    kept.push(first);
    // More than the peer's room, in messages that are never released.
    let (magic, mut sent) = (MAGIC, 0u64);
    let writing = tokio::spawn(async move {
        loop {
            let frame = encode_frame(magic, &Message::Ping { nonce: sent });
            if stream.write_all(&frame).await.is_err() {
                return;
            }
            sent += 1;
        }
    });
    let room = INBOX_BYTES_PER_PEER / 1024;
    while let Ok(Some(event)) = timeout(Duration::from_millis(300), inbox.recv()).await {
        taken += pieces(&event);
        kept.push(event);
        assert!(taken <= room, "more than the room was read");
    }
    // One read takes at most 16 pieces at once, and waits for all of them.
    assert!(taken + 16 > room, "the peer waits with {taken} of {room}");
    // Released messages make room.
    kept.clear();
    next(&mut inbox).await;
    writing.abort();
}

#[tokio::test]
async fn a_peer_that_does_not_read_is_disconnected() {
    let (address, mut inbox) = listening();
    let _silent = TcpStream::connect(address).await.unwrap();
    let (handle, _) = connected(&mut inbox).await;
    let block = std::sync::Arc::new(Params::mainnet().genesis());
    let mut big = block.as_ref().clone();
    big.transactions[0].memo = vec![0; 1 << 20];
    let big = Message::Block(std::sync::Arc::new(big));
    let mut queued = 0;
    let refused = loop {
        match handle.send(big.clone()) {
            Ok(()) => queued += big.payload_size(),
            Err(error) => break error,
        }
    };
    assert!(matches!(refused, SendError::QueueFull { .. }), "{refused}");
    assert!(queued <= QUEUE_BYTES + (16 << 20), "{queued}");
}

#[tokio::test]
async fn a_queue_that_drains_is_told_of() {
    let (address, mut inbox) = listening();
    let mut reader = TcpStream::connect(address).await.unwrap();
    let (handle, _) = connected(&mut inbox).await;
    let block = Message::Block(std::sync::Arc::new(Params::mainnet().genesis()));
    let frame = encode_frame(MAGIC, &block);
    handle.send(block).unwrap();
    let mut bytes = vec![0; frame.len()];
    reader.read_exact(&mut bytes).await.unwrap();
    assert_eq!(bytes, frame);
    assert!(matches!(next(&mut inbox).await, PeerEvent::Drained { .. }));
    assert_eq!(handle.backlog().bytes, 0);
}

#[tokio::test]
async fn a_call_to_nobody_fails() {
    let closed = ClosedPort::hold();
    let address = closed.address;
    let (caller, mut inbox) = transport(None);
    tokio::spawn(dial(caller, address.into(), TCP));
    match next(&mut inbox).await {
        PeerEvent::DialFailed { target } => assert_eq!(target, address.into()),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn all_addresses_are_those_of_both_families() {
    let (transport, mut inbox) = transport(None);
    let listener = bind("[::]:0".parse().unwrap(), "--listen").unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(listen(transport, listener));
    let stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    match next(&mut inbox).await {
        PeerEvent::Connected { remote: Remote::Inbound(address), .. } => {
            assert_eq!(address, stream.local_addr().unwrap())
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_taken_port_is_named_with_its_option() {
    let taken = bind(local(), "--listen").unwrap();
    let error = bind(taken.local_addr().unwrap(), "--listen").unwrap_err();
    assert!(error.message.contains(&taken.local_addr().unwrap().to_string()), "{error}");
    assert!(error.hint.unwrap().contains("--listen"));
}

/// Waits until a connection ends. Returns the reasons reported on the way.
async fn end(inbox: &mut mpsc::Receiver<PeerEvent>) -> String {
    loop {
        match next(inbox).await {
            PeerEvent::Gone { reason, .. } => return reason,
            PeerEvent::BadFrame { .. } | PeerEvent::Message { .. } => {}
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn mismatched_encryption_is_reported_on_both_sides() {
    for encrypting_caller in [true, false] {
        let (address, mut inbox) = listening_as((!encrypting_caller).then(key));
        let (caller, mut our_inbox) = transport(encrypting_caller.then(key));
        tokio::spawn(dial(caller, address.into(), TCP));
        let (ours, _) = connected(&mut our_inbox).await;
        let (theirs, _) = connected(&mut inbox).await;
        // A caller speaks at once; a node called by a stranger names its network.
        let block = Params::mainnet().genesis();
        let _ = ours.send(Message::Ping { nonce: 1 });
        let _ = theirs.send(Message::Headers([block.header].into()));
        let (our_end, their_end) = (end(&mut our_inbox).await, end(&mut inbox).await);
        let (encrypting, plain) = if encrypting_caller { (our_end, their_end) } else { (their_end, our_end) };
        assert!(encrypting.contains("--plaintext-peers"), "{encrypting}");
        assert!(plain.contains("a frame starts with 0x4c4c4154"), "{plain}");
    }
}

#[tokio::test]
async fn an_encrypting_node_accepts_plaintext_from_this_machine() {
    for accept in [AcceptPlaintext::Local, AcceptPlaintext::All] {
        let (address, mut inbox) = listening_with(Some(key()), accept);
        let (caller, mut our_inbox) = transport(None);
        tokio::spawn(dial(caller, address.into(), TCP));
        let (ours, _) = connected(&mut our_inbox).await;
        let (theirs, _) = connected(&mut inbox).await;
        ours.send(Message::Ping { nonce: 1 }).unwrap();
        theirs.send(Message::Pong { nonce: 1 }).unwrap();
        for inbox in [&mut inbox, &mut our_inbox] {
            assert!(matches!(next(inbox).await, PeerEvent::Message { .. }), "{accept:?}");
        }
    }
}

#[tokio::test]
async fn a_pinned_address_only_accepts_its_identity() {
    let right = key();
    let (address, mut inbox) = listening_as(Some(right.clone()));
    let (caller, mut our_inbox) = transport(Some(key()));
    caller.set_pin(address.into(), Some(key().id()));
    tokio::spawn(dial(caller.clone(), address.into(), TCP));
    let (_ours, _) = connected(&mut our_inbox).await;
    let (_theirs, _) = connected(&mut inbox).await;
    let reason = end(&mut our_inbox).await;
    assert!(reason.contains(&right.id().to_string()), "{reason}");
    end(&mut inbox).await;

    caller.set_pin(address.into(), Some(right.id()));
    tokio::spawn(dial(caller, address.into(), TCP));
    let (ours, _) = connected(&mut our_inbox).await;
    let (_theirs, _) = connected(&mut inbox).await;
    ours.send(Message::Ping { nonce: 1 }).unwrap();
    assert!(matches!(next(&mut inbox).await, PeerEvent::Message { .. }));
}

#[tokio::test]
async fn urgent_messages_overtake_large_ones() {
    let (address, mut inbox) = listening_as(Some(key()));
    let (caller, mut our_inbox) = transport(Some(key()));
    tokio::spawn(dial(caller, address.into(), TCP));
    let (ours, _) = connected(&mut our_inbox).await;
    let (theirs, _) = connected(&mut inbox).await;
    // Both have finished the handshake, so long frames are allowed.
    ours.send(Message::VersionAck).unwrap();
    theirs.send(Message::VersionAck).unwrap();
    assert!(matches!(next(&mut inbox).await, PeerEvent::Message { .. }));
    assert!(matches!(next(&mut our_inbox).await, PeerEvent::Message { .. }));
    let mut big = Params::mainnet().genesis();
    big.transactions[0].memo = vec![7; 900_000];
    let big = Message::Block(std::sync::Arc::new(big));
    for _ in 0..10 {
        ours.send(big.clone()).unwrap();
    }
    ours.send(Message::Ping { nonce: 5 }).unwrap();
    let mut order = Vec::new();
    while order.len() < 11 {
        if let PeerEvent::Message { message, .. } = next(&mut inbox).await {
            assert!(message == big || message == Message::Ping { nonce: 5 });
            order.push(message == big);
        }
    }
    let ping_at = order.iter().position(|is_block| !is_block).unwrap();
    assert!(ping_at < 10, "the ping came last");
}

/// What the system has taken cannot be overtaken, so it must take little.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn the_system_keeps_few_old_blocks() {
    let (address, mut inbox) = listening();
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(32 * 1024).unwrap();
    let _reads_nothing = socket.connect(address).await.unwrap();
    let (link, _) = connected(&mut inbox).await;
    let mut old = Params::mainnet().genesis();
    old.transactions[0].memo = vec![7; 100_000];
    let old = Message::Block(std::sync::Arc::new(old));
    for _ in 0..50 {
        link.send(old.clone()).unwrap();
    }
    // The writer runs in this thread, whenever the test lets it, until the system takes nothing more.
    let (mut waiting, mut same) = (0, 0);
    while same < 1_000 {
        tokio::task::yield_now().await;
        same = if link.backlog().bytes == waiting { same + 1 } else { 0 };
        waiting = link.backlog().bytes;
    }
    let taken = 50 - waiting / old.payload_size();
    assert!(taken < 5, "the system has {taken} blocks");
}

/// Where `localhost` also has an IPv6 address, nobody listens there.
#[tokio::test]
async fn every_address_of_a_name_is_tried() {
    let (address, _inbox) = listening();
    let ((caller, mut inbox), name) = (transport(None), Target::Name("localhost".to_owned(), address.port()));
    for _ in 0..2 {
        dial(caller.clone(), name.clone(), TCP).await;
        let found_at = loop {
            match next(&mut inbox).await {
                PeerEvent::Connected { remote: Remote::Outbound(_, found_at), .. } => break found_at,
                event => assert!(matches!(event, PeerEvent::Gone { .. }), "{event:?}"),
            }
        };
        assert_eq!(found_at, Some(address));
    }
}

const GENESIS: BlockHash = BlockHash::from_bytes([7; 32]);

fn announced(id: u8, genesis: BlockHash) -> (NodeId, ServiceInfo) {
    let id = NodeId::from_bytes([id; 32]);
    (id, announcement(id, genesis, "192.168.1.7:9740".parse().unwrap()).unwrap())
}

fn seen(info: &ServiceInfo) -> ResolvedService {
    info.clone().as_resolved_service()
}

#[test]
fn nodes_of_one_network_find_each_other() {
    let (own, ours) = announced(1, GENESIS);
    let (_, other) = announced(2, GENESIS);
    let (_, elsewhere) = announced(3, BlockHash::from_bytes([8; 32]));
    let own_name = name_of(own);
    let expected: SocketAddr = "192.168.1.7:9740".parse().unwrap();
    assert_eq!(neighbours(&seen(&other), &own_name, GENESIS), [expected]);
    assert_eq!(neighbours(&seen(&ours), &own_name, GENESIS), []);
    assert_eq!(neighbours(&seen(&elsewhere), &own_name, GENESIS), []);
    let mut silent = seen(&other);
    silent.addresses = HashSet::new();
    assert_eq!(neighbours(&silent, &own_name, GENESIS), []);
}

/// Sends long messages to a peer that does not read yet, and then a ping. Returns where the ping begins in the peer's
/// stream, counted from the first long message, and how long each of these is.
#[cfg(target_os = "linux")]
async fn place_of_an_urgent_message(services: Services) -> (usize, usize) {
    use tally_primitives::filter::BlockFilter;
    use tally_primitives::units::Height;

    let (address, mut inbox) = listening();
    let mut stream = TcpStream::connect(address).await.unwrap();
    let (link, _) = connected(&mut inbox).await;
    link.traffic().services.set(services).unwrap();
    let long = Message::Filters { start: Height::GENESIS, filters: vec![BlockFilter::from_bytes(vec![0; 500]); 990] };
    (0..20).for_each(|_| link.send(long.clone()).unwrap());
    let mut bytes = vec![stream.read_u8().await.unwrap()];
    let ping = encode_frame(MAGIC, &Message::Ping { nonce: u64::MAX });
    link.send(Message::Ping { nonce: u64::MAX }).unwrap();
    loop {
        let searched = bytes.len().saturating_sub(ping.len());
        stream.read_buf(&mut bytes).await.unwrap();
        if let Some(place) = bytes[searched..].windows(ping.len()).position(|window| window == ping) {
            return (searched + place, encode_frame(MAGIC, &long).len());
        }
    }
}

// Only Linux can limit what waits in the system.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_urgent_message_passes_a_long_one() {
    let (place, length) = place_of_an_urgent_message(Services::PIECES).await;
    assert!(place < length, "{place} bytes came first");
    // An older node gets whole frames.
    let (place, length) = place_of_an_urgent_message(Services::NONE).await;
    assert_eq!(place, length);
}
