//! A tip that does not move for long: all peers may be withholding a better chain.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::{Direction, PeerId, Role};
use tally_node_core::node::{Node, Output};
use tally_node_core::testing;
use tally_primitives::params::Params;
use tally_primitives::units::Timestamp;
use tally_wire::{Message, Version};

use super::finding::{finding, public};

/// A network with a spacing of ten seconds: its tip is stale after 80.
struct Spaced {
    node: Node,
    store: MemoryStore,
    now: Timestamp,
    next: u64,
    ended: Vec<(PeerId, DisconnectReason)>,
    peers: BTreeMap<PeerId, SocketAddr>,
}

impl Spaced {
    fn new(addresses: &[SocketAddr]) -> Spaced {
        let params = Arc::new(Params { spacing_seconds: 10, ..Params::clone(&testing::params()) });
        let (store, now) = (MemoryStore::new(), testing::now());
        let config = finding(FindingConfig { full_peers: 3, block_only_peers: 0, ..FindingConfig::standard() });
        let mut node = Node::new(config, params, Box::new(store.clone()), 3, now).expect("an empty store opens");
        node.handle_seed(now, "seed.example.org", addresses);
        Spaced { node, store, now, next: 0, ended: Vec::new(), peers: BTreeMap::new() }
    }

    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds * 4 {
            self.now = self.now.saturating_add_millis(250);
            self.node.tick(self.now);
            while let Some(output) = self.node.poll_output() {
                self.carry_out(output);
            }
        }
    }

    fn carry_out(&mut self, output: Output) {
        match output {
            Output::Dial { target } => {
                let address = target.ip().expect("no proxy");
                self.next += 1;
                let id = PeerId(self.next);
                self.peers.insert(id, address);
                self.node.handle_peer_connected(self.now, id, address, Direction::Outbound);
            }
            Output::Send { peer, message: Message::Version(version) } => {
                self.node.handle_message(self.now, peer, Message::Version(Box::new(Version { nonce: 5, ..*version })));
                self.node.handle_message(self.now, peer, Message::VersionAck);
            }
            Output::Send { peer, message: Message::Ping { nonce } } => {
                self.node.handle_message(self.now, peer, Message::Pong { nonce });
            }
            Output::Disconnect { peer, reason, .. } => {
                self.peers.remove(&peer);
                self.ended.push((peer, reason));
            }
            Output::Commit(changes) => self.store.apply(*changes).expect("change sets fit"),
            _ => {}
        }
    }

    fn full(&self) -> usize {
        self.node.peers(self.now).filter(|peer| peer.role == Role::Full).count()
    }
}

#[test]
fn a_stale_tip_brings_a_new_peer() {
    let addresses: Vec<SocketAddr> = (0..100).map(public).collect();
    let mut world = Spaced::new(&addresses);
    world.run(70);
    let extra =
        |world: &Spaced| world.ended.iter().filter(|(_, reason)| *reason == DisconnectReason::ExtraPeer).count();
    assert_eq!((world.full(), extra(&world)), (3, 0));
    let before: BTreeSet<SocketAddr> = world.peers.values().copied().collect();
    world.run(30);
    assert_eq!(world.full(), 4, "an extra peer, to look for a better chain");
    world.run(60);
    assert_eq!((world.full(), extra(&world)), (3, 1));
    world.run(600);
    assert!((3..=10).contains(&extra(&world)), "another one now and then: {}", extra(&world));
    let after: BTreeSet<SocketAddr> = world.peers.values().copied().collect();
    assert!(before.intersection(&after).count() >= 2, "a new peer that is not better leaves again");
}
