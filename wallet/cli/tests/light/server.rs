//! A peer behind a real connection, encrypted like those between nodes.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use tally_primitives::pow::Work;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::connection::{Event, PeerConnection};
use tally_wire::identity::{NodeId, NodeKey};
use tally_wire::{Message, Services, Version};

use super::peer::TestPeer;

/// Serves each caller in its own thread, until the process ends.
pub fn serve(peer: TestPeer) -> (SocketAddr, NodeId) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, key) = (listener.local_addr().unwrap(), NodeKey::generate().unwrap());
    let (id, peer) = (key.id(), Arc::new(Mutex::new(peer)));
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (peer, key) = (Arc::clone(&peer), key.clone());
            // A caller that hangs up ends its thread.
            std::thread::spawn(move || talk(stream, &key, &peer));
        }
    });
    (address, id)
}

fn talk(mut stream: TcpStream, key: &NodeKey, peer: &Mutex<TestPeer>) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let (magic, genesis, height) = {
        let peer = peer.lock().unwrap();
        (peer.chain.params.magic, peer.chain.hashes[0], Height::new(peer.chain.height()))
    };
    let (mut connection, mut encoder) = (PeerConnection::answer(key, magic, false).unwrap(), None);
    let mut buffer = vec![0; 1 << 16];
    let mut left = peer.lock().unwrap().most_by_call;
    loop {
        let count = stream.read(&mut buffer)?;
        if count == 0 {
            return Ok(());
        }
        connection.push(&buffer[..count]);
        // Wallets hang up on a peer with a wrong identity.
        while let Ok(Some(event)) = connection.poll() {
            let message = match event {
                Event::Write(bytes) => {
                    stream.write_all(&bytes)?;
                    continue;
                }
                Event::Open { encoder: new, .. } => {
                    encoder = Some(new);
                    continue;
                }
                Event::Message(message) => message,
                Event::Unknown(error) => panic!("{error}"),
            };
            if matches!(message, Message::GetHeaders { .. } | Message::GetFilters { .. } | Message::GetData(_)) {
                let Some(rest) = left.checked_sub(1) else {
                    return Ok(());
                };
                left = rest;
            }
            let answers = match &message {
                Message::Version(_) => vec![
                    Message::Version(Box::new(Version {
                        protocol: 1,
                        services: Services::FULL_CHAIN.with(Services::BLOCK_FILTERS),
                        genesis,
                        time: Timestamp::from_millis(1),
                        nonce: 5,
                        user_agent: "test".to_owned(),
                        listen_port: 0,
                        height,
                        chain_work: Work::ZERO,
                    })),
                    Message::VersionAck,
                ],
                // Every peer does this at some time.
                Message::VersionAck => vec![Message::Ping { nonce: 9 }, peer.lock().unwrap().announcement()],
                _ => peer.lock().unwrap().answer(&message),
            };
            for answer in answers {
                stream.write_all(&encoder.as_mut().unwrap().encode(&answer))?;
            }
        }
    }
}
