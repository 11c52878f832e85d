//! Both ends of a connection, without anything between them.

use tally_primitives::params::Params;

use super::{ConnectionError, Encoder, Event, MAX_FIRST_BYTES, PeerConnection};
use crate::frame::{self, FrameError, encode_piece};
use crate::identity::{NodeId, NodeKey};
use crate::message::Message;
use crate::noise::{NoiseError, OpenError, PREAMBLE};

const MAGIC: u32 = 0x7a11_9740;

fn key() -> NodeKey {
    NodeKey::generate().unwrap()
}

type Opened = (Option<NodeId>, Encoder);

/// Hands to the other end what comes out of this one, until it is open or waits.
fn advance(end: &mut PeerConnection, other: &mut PeerConnection) -> Result<Option<Opened>, ConnectionError> {
    loop {
        match end.poll()? {
            Some(Event::Write(bytes)) => other.push(&bytes),
            Some(Event::Open { peer, encoder }) => return Ok(Some((peer, encoder))),
            Some(event) => panic!("{event:?}"),
            None => return Ok(None),
        }
    }
}

/// Both ends are open: the one that calls comes first.
fn connect(ours: &mut PeerConnection, theirs: &mut PeerConnection) -> (Opened, Opened) {
    assert!(advance(ours, theirs).unwrap().is_none());
    assert!(advance(theirs, ours).unwrap().is_none());
    (advance(ours, theirs).unwrap().unwrap(), advance(theirs, ours).unwrap().unwrap())
}

fn assert_hears(end: &mut PeerConnection, expected: &Message) {
    match end.poll() {
        Ok(Some(Event::Message(message))) => assert_eq!(message, *expected),
        other => panic!("{other:?}"),
    }
}

#[test]
fn messages_of_any_length_arrive() {
    let (caller, called) = (key(), key());
    let mut ours = PeerConnection::call(&caller, MAGIC, Some(called.id())).unwrap();
    let mut theirs = PeerConnection::answer(&called, MAGIC, false).unwrap();
    let ((their_id, mut encoder), (our_id, _)) = connect(&mut ours, &mut theirs);
    assert_eq!((our_id, their_id), (Some(caller.id()), Some(called.id())));
    let mut block = Params::mainnet().genesis();
    block.transactions[0].memo = vec![7; 200_000];
    let messages = [Message::VersionAck, Message::Block(block.into()), Message::Ping { nonce: 7 }];
    for message in &messages {
        for piece in encoder.encode(message).chunks(7_000) {
            assert!(matches!(theirs.poll(), Ok(None)));
            theirs.push(piece);
        }
        assert_hears(&mut theirs, message);
    }
}

#[test]
fn only_encrypted_blocks_need_no_checksum() {
    let block = Message::Block(Params::mainnet().genesis().into());
    let damaged = |message| {
        let mut frame = frame::encode(MAGIC, message);
        frame[8] ^= 1;
        frame
    };
    let is_refused =
        |end: &mut PeerConnection| matches!(end.poll(), Err(ConnectionError::Frame(FrameError::WrongChecksum { .. })));
    let greeting = frame::encode(MAGIC, &Message::VersionAck);

    let (mut plain, _) = PeerConnection::opened(MAGIC);
    plain.push(&[greeting.clone(), damaged(&block)].concat());
    assert_hears(&mut plain, &Message::VersionAck);
    assert!(is_refused(&mut plain));

    let mut ours = PeerConnection::call(&key(), MAGIC, None).unwrap();
    let mut theirs = PeerConnection::answer(&key(), MAGIC, false).unwrap();
    let ((_, mut encoder), _) = connect(&mut ours, &mut theirs);
    for frame in
        [greeting, damaged(&block), encode_piece(MAGIC, &damaged(&block)), damaged(&Message::Ping { nonce: 7 })]
    {
        encoder.seal(&frame).for_each(|bytes| theirs.push(&bytes));
    }
    for expected in [&Message::VersionAck, &block, &block] {
        assert_hears(&mut theirs, expected);
    }
    assert!(is_refused(&mut theirs));
}

#[test]
fn a_caller_need_not_encrypt_where_that_is_accepted() {
    let mut ours = PeerConnection::plaintext(MAGIC);
    let Ok(Some(Event::Open { peer: None, mut encoder })) = ours.poll() else { panic!("there is no handshake") };
    let bytes = encoder.encode(&Message::Ping { nonce: 1 });
    let mut theirs = PeerConnection::answer(&key(), MAGIC, true).unwrap();
    theirs.push(&bytes);
    assert!(matches!(theirs.poll(), Ok(Some(Event::Open { peer: None, .. }))));
    assert_hears(&mut theirs, &Message::Ping { nonce: 1 });

    let mut theirs = PeerConnection::answer(&key(), MAGIC, false).unwrap();
    theirs.push(&bytes);
    assert!(matches!(theirs.poll(), Ok(Some(Event::Write(bytes))) if bytes == PREAMBLE), "so that it learns why");
    assert!(matches!(theirs.poll(), Err(ConnectionError::Handshake(NoiseError::Plaintext))));
    // The preamble is no frame, and stays none.
    ours.push(&PREAMBLE);
    for _ in 0..2 {
        assert!(matches!(ours.poll(), Err(ConnectionError::Frame(error)) if error.is_fatal()));
    }

    let mut calling = PeerConnection::call(&key(), MAGIC, None).unwrap();
    assert!(matches!(calling.poll(), Ok(Some(Event::Write(_)))));
    calling.push(&bytes);
    let error = calling.poll().unwrap_err();
    assert!(error.to_string().contains("--plaintext-peers"), "{error}");
}

#[test]
fn a_wrong_peer_does_not_learn_our_identity() {
    let (called, expected) = (key(), key().id());
    let mut ours = PeerConnection::call(&key(), MAGIC, Some(expected)).unwrap();
    let mut theirs = PeerConnection::answer(&called, MAGIC, false).unwrap();
    assert!(advance(&mut ours, &mut theirs).unwrap().is_none());
    assert!(advance(&mut theirs, &mut ours).unwrap().is_none());
    match advance(&mut ours, &mut theirs).unwrap_err() {
        ConnectionError::Handshake(NoiseError::WrongIdentity { found, expected: pinned }) => {
            assert_eq!((found, pinned), (called.id(), expected));
        }
        error => panic!("{error}"),
    }
    assert!(matches!(theirs.poll(), Ok(None)), "it waits for the message with the identity");
}

#[test]
fn the_first_messages_are_short() {
    let mut ours = PeerConnection::call(&key(), MAGIC, None).unwrap();
    let mut theirs = PeerConnection::answer(&key(), MAGIC, false).unwrap();
    let ((_, mut encoder), _) = connect(&mut ours, &mut theirs);
    encoder.seal(&[0; MAX_FIRST_BYTES + 1]).for_each(|piece| theirs.push(&piece));
    assert!(matches!(theirs.poll(), Err(ConnectionError::Open(OpenError::TooLong { .. }))));
}

#[test]
fn other_openings_are_refused() {
    let garbage = [&b"TALLYNX1\x20\x00"[..], &[9; 32], &[64, 0], &[7; 64]].concat();
    let cases: [(&[u8], &str); 5] = [
        (b"GET / HTTP/1.1\r\n", "the ports are mixed up"),
        (b"TALLYNX9 and so on", "not a Tallystick connection"),
        (b"TALLYNX1\xff\xff", "has 65535 bytes instead of 32"),
        (b"TALLYNX1\x00\x00", "has 0 bytes instead of 32"),
        (&garbage, "handshake failed"),
    ];
    for (opening, part) in cases {
        let mut end = PeerConnection::answer(&key(), MAGIC, false).unwrap();
        end.push(opening);
        let error = loop {
            match end.poll() {
                Ok(Some(Event::Write(_))) => {}
                Ok(other) => panic!("{other:?}"),
                Err(error) => break error.to_string(),
            }
        };
        assert!(error.contains(part), "{opening:?}: {error}");
    }
}
