//! How blocks move between nodes.

use tally_testnet_core::topology::Link;

use super::{START_MS, described, hash, pulses, room, spread};

#[test]
fn pulses_start_at_the_miner() {
    let mut room = room();
    // The event of node 0 comes before that of node 2, which mined the block.
    spread(&mut room, &described(1, Some(0), 1, Some(2)), &[0, 2, 1, 3], START_MS + 1000);
    assert_eq!(pulses(&room.drain(START_MS + 1001)), [(None, 2), (Some(2), 0), (Some(2), 1), (Some(2), 3)]);
    // Nothing moves over a cut link.
    room.cut(Link { from: 2, to: 1 }, true);
    spread(&mut room, &described(2, Some(1), 2, Some(2)), &[2, 0, 1], START_MS + 2000);
    assert_eq!(pulses(&room.drain(START_MS + 2001)), [(None, 2), (Some(2), 0), (Some(0), 1)]);
    // Each pulse is sent only once.
    room.connected(3, hash(2), START_MS + 2100);
    assert_eq!(pulses(&room.drain(START_MS + 2101)), [(Some(2), 3)]);
    assert_eq!(pulses(&room.drain(START_MS + 2102)), []);
}

#[test]
fn early_events_wait_for_a_neighbour() {
    let mut room = room();
    // Nodes 1 and 3 are not linked.
    spread(&mut room, &described(1, Some(0), 1, Some(1)), &[1, 3], START_MS);
    assert_eq!(pulses(&room.drain(START_MS + 1)), [(None, 1)]);
    room.connected(0, hash(1), START_MS + 2);
    assert_eq!(pulses(&room.drain(START_MS + 3)), [(Some(1), 0), (Some(0), 3)]);
    // No neighbour ever has the block.
    spread(&mut room, &described(2, Some(1), 2, Some(1)), &[1, 3], START_MS + 1000);
    assert_eq!(pulses(&room.drain(START_MS + 1001)), [(None, 1)]);
    assert_eq!(pulses(&room.drain(START_MS + 1600)), [(None, 3)]);
}

#[test]
fn an_unsigned_block_starts_where_it_was_seen() {
    let mut room = room();
    room.connected(1, hash(1), START_MS);
    room.connected(0, hash(1), START_MS + 2);
    // The name of the miner may still come.
    assert_eq!(pulses(&room.drain(START_MS + 10)), []);
    assert_eq!(pulses(&room.drain(START_MS + 200)), [(None, 1), (Some(1), 0)]);
}
