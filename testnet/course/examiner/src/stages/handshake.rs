//! Stage 1: two nodes find out whether they understand each other.

use std::net::TcpListener;

use tally_primitives::encode::encode;
use tally_primitives::hash::BlockHash;
use tally_wire::{Message, frame};

use super::{Answered, Question, question};
use crate::exam::{After, Exam, Problem, SLOW_START, wrong};
use crate::peer::{Peer, frame_of};

pub const QUESTIONS: &[Question] = &[
    question("it answers a call with Version and VersionAck", answers),
    question("it calls its peers, and speaks first", calls),
    question("it answers every ping with the same nonce", pings),
    question("it reads a message that comes in pieces, and several that come at once", pieces),
    question("it skips messages of unknown kinds", unknown),
    question("it hangs up on another network's magic, and goes on with others", |exam| {
        exam.hangs_up("a Version with another magic", |peer| {
            let version = Message::Version(Box::new(peer.version()));
            peer.send_bytes(&frame_of(0x1234_5678, &encode(&version)));
        })
    }),
    question("it hangs up on a wrong checksum", |exam| {
        exam.hangs_up("a Version with a wrong checksum", |peer| {
            let mut bytes = bytes_of(peer, &Message::Version(Box::new(peer.version())));
            bytes[8] ^= 1;
            peer.send_bytes(&bytes);
        })
    }),
    question("it hangs up on another genesis block", |exam| {
        exam.hangs_up("a Version with another genesis hash", |peer| {
            let mut version = peer.version();
            version.genesis = BlockHash::from_bytes([1; 32]);
            peer.send(&Message::Version(Box::new(version)));
            peer.send(&Message::VersionAck);
        })
    }),
    question("it hangs up on a frame of 4 GB, without waiting for it", |exam| {
        exam.hangs_up("the first 12 bytes of a frame that announces 4,294,967,295 bytes", |peer| {
            let mut bytes = bytes_of(peer, &Message::VersionAck);
            bytes[4..8].fill(0xff);
            peer.send_bytes(&bytes[..frame::HEADER_BYTES]);
        })
    }),
];

fn bytes_of(peer: &Peer, message: &Message) -> Vec<u8> {
    frame_of(peer.shelf().chain.params.magic, &encode(message))
}

impl Exam {
    /// After this, the student's node must end the connection, and still answer the next call.
    fn hangs_up(&mut self, sent: &str, send: fn(&mut Peer)) -> Answered {
        let mut peer = self.dial()?;
        send(&mut peer);
        peer.must_hang_up().after(sent, "your node ends the connection")?;
        self.call().map(drop)
    }
}

fn answers(exam: &mut Exam) -> Answered {
    let mut peer = exam.dial()?;
    let version = peer.shake_hands().after("Version, then VersionAck", "Version, then VersionAck from your node")?;
    let genesis = exam.chain.genesis();
    if version.genesis == genesis {
        return Ok(());
    }
    let came = format!("a Version with the genesis hash {}", version.genesis);
    Err(wrong("Version", &came, &format!("the hash of the network's genesis block, {genesis}")))
}

fn calls(exam: &mut Exam) -> Answered {
    if !exam.is_program() {
        return Err(Problem::NotAsked("the node runs already: start it by its program, with {peers}".to_owned()));
    }
    let failed = |error: std::io::Error| Problem::NotAsked(format!("no port to listen on: {error}"));
    let listener = TcpListener::bind("127.0.0.1:0").map_err(failed)?;
    listener.set_nonblocking(true).map_err(failed)?;
    exam.restart(vec![listener.local_addr().map_err(failed)?], None)?;
    let mut stream = None;
    exam.until("a start with one peer", &format!("your node calls it ({SLOW_START})"), || {
        stream = listener.accept().ok().map(|(stream, _)| stream);
        stream.is_some()
    })?;
    let stream = stream.expect("it was seen");
    stream.set_nonblocking(false).map_err(failed)?;
    let mut peer = Peer::new(stream, &exam.chain, exam.patience()).map_err(failed)?;
    let version = |message: &Message| matches!(message, Message::Version(_)).then_some(());
    peer.expect(version).after("nothing: the caller speaks first", "Version")?;
    peer.send(&Message::Version(Box::new(peer.version())));
    peer.send(&Message::VersionAck);
    let accepted = |message: &Message| matches!(message, Message::VersionAck).then_some(());
    peer.expect(accepted).after("Version and VersionAck", "VersionAck")
}

fn pings(exam: &mut Exam) -> Answered {
    let mut peer = exam.call()?;
    for nonce in 0..100 {
        peer.send(&Message::Ping { nonce });
    }
    for nonce in 0..100 {
        let pong = |message: &Message| match message {
            Message::Pong { nonce } => Some(*nonce),
            _ => None,
        };
        let found = peer.expect(pong).after("100 pings in a row", "100 pongs, in the same order")?;
        if found != nonce {
            let (came, expected) = (format!("a pong with nonce {found}"), format!("nonce {nonce}"));
            return Err(wrong("100 pings in a row", &came, &expected));
        }
    }
    Ok(())
}

fn pieces(exam: &mut Exam) -> Answered {
    let mut peer = exam.dial()?;
    let version = bytes_of(&peer, &Message::Version(Box::new(peer.version())));
    for piece in version.chunks(7) {
        peer.send_bytes(piece);
        // Long enough that the pieces arrive one by one.
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    let rest = [Message::VersionAck, Message::Ping { nonce: 1 }, Message::Ping { nonce: 2 }];
    peer.send_bytes(&rest.iter().flat_map(|message| bytes_of(&peer, message)).collect::<Vec<_>>());
    let pong = |message: &Message| (*message == Message::Pong { nonce: 2 }).then_some(());
    peer.expect(pong).after("Version in pieces of 7 bytes, then VersionAck and two pings at once", "two pongs")
}

fn unknown(exam: &mut Exam) -> Answered {
    let mut peer = exam.call()?;
    let payload = [&1_000_000_u32.to_le_bytes()[..], b"from the future"].concat();
    peer.send_bytes(&frame_of(exam.chain.params.magic, &payload));
    peer.send(&Message::Ping { nonce: 5 });
    let pong = |message: &Message| (*message == Message::Pong { nonce: 5 }).then_some(());
    peer.expect(pong).after("a message of kind 1,000,000, then a ping", "a pong")
}
