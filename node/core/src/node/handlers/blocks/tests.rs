//! What a sync costs among several peers, counted in reads of the block index.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_wire::{InventoryItem, Message, Services, Version};

use crate::chain::index::READS;
use crate::chain::store::memory::MemoryStore;
use crate::node::output::Output;
use crate::node::peers::peer::{Direction, PeerId};
use crate::node::{Node, NodeConfig};
use crate::testing::{branch_on, now, params};

/// More than the download window, and fewer than a message of headers.
const BLOCKS: usize = 1_900;

struct Request {
    peer: PeerId,
    block: BlockHash,
}

struct Download {
    node: Node,
    store: MemoryStore,
    blocks: Vec<Block>,
    requests: VecDeque<Request>,
    peers: u8,
}

impl Download {
    /// A new node, with a peer at each of these heights.
    fn among(heights: &[usize]) -> Download {
        let store = MemoryStore::new();
        let node = Node::new(NodeConfig::default(), params(), Box::new(store.clone()), 1, now()).unwrap();
        let blocks = branch_on(&params(), &params().genesis().header, Height::GENESIS, BLOCKS.try_into().unwrap(), 0);

        let mut download = Download { node, store, blocks, requests: VecDeque::new(), peers: 0 };
        for height in heights {
            download.add_peer(*height, Services::FULL_CHAIN);
        }
        download
    }

    fn add_peer(&mut self, height: usize, services: Services) {
        self.peers += 1;
        let id = PeerId(self.peers.into());
        let version = Version {
            protocol: 1,
            services,
            genesis: params().genesis_hash(),
            time: now(),
            nonce: id.0,
            user_agent: String::new(),
            listen_port: 0,
            height: Height::GENESIS,
            chain_work: Work::ZERO,
        };

        self.node.handle_peer_connected(now(), id, SocketAddr::from(([10, 0, 0, self.peers], 1)), Direction::Inbound);
        self.receive(id, Message::Version(Box::new(version)));
        self.receive(id, Message::VersionAck);
        self.receive(id, Message::Headers(self.blocks[..height].iter().map(|block| block.header).collect()));
    }

    fn receive(&mut self, id: PeerId, message: Message) {
        self.node.handle_message(now(), id, message);
        while let Some(output) = self.node.poll_output() {
            match output {
                Output::Commit(changes) => self.store.apply(*changes).unwrap(),
                Output::Send { peer, message: Message::GetData(items) } => {
                    for item in items {
                        let InventoryItem::Block(block) = item else { panic!("{item:?} is not a block") };
                        self.requests.push_back(Request { peer, block });
                    }
                }
                _ => {}
            }
        }
    }

    /// Answers all requests, in the order that `next` chooses. Returns the reads for each block.
    fn finish(mut self, next: fn(&mut VecDeque<Request>) -> Option<Request>) -> usize {
        let mut unsent: BTreeMap<BlockHash, Block> = self.blocks.drain(..).map(|block| (block.hash(), block)).collect();

        READS.set(0);
        while let Some(Request { peer, block }) = next(&mut self.requests) {
            let block = unsent.remove(&block).expect("no block is requested twice");
            self.receive(peer, Message::Block(Arc::new(block)));
        }

        assert_eq!(self.node.chain().tip().height.get() as usize, BLOCKS);
        READS.get() / BLOCKS
    }
}

#[track_caller]
fn assert_as_cheap_as_one_peer(reads: usize) {
    let alone = Download::among(&[BLOCKS]).finish(VecDeque::pop_front);
    assert!(reads * 100 <= alone * 115, "{reads} reads for each block, and {alone} with one peer");
}

#[test]
#[ignore = "long"]
fn empty_peers_do_not_slow_a_sync() {
    let download = Download::among(&[0, 0, 0, BLOCKS, 0, 0, 0, 0]);
    assert_as_cheap_as_one_peer(download.finish(VecDeque::pop_front));
}

#[test]
#[ignore = "long"]
fn lagging_peers_do_not_slow_a_sync() {
    let download = Download::among(&[0, 500, BLOCKS, 1_000, BLOCKS, 1_500, BLOCKS, 0]);
    assert_as_cheap_as_one_peer(download.finish(VecDeque::pop_front));
}

#[test]
#[ignore = "long"]
fn a_pruned_peer_does_not_slow_a_sync() {
    let mut download = Download::among(&[BLOCKS]);
    download.add_peer(BLOCKS, Services::RECENT_BLOCKS);
    assert_as_cheap_as_one_peer(download.finish(VecDeque::pop_front));
}

/// The oldest requests are answered last, so the window fills with stored blocks.
#[test]
#[ignore = "long"]
fn slow_peers_do_not_make_a_sync_expensive() {
    let download = Download::among(&[BLOCKS; 8]);
    assert_as_cheap_as_one_peer(download.finish(VecDeque::pop_back));
}
