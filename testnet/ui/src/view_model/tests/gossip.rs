//! How blocks move between nodes.

use tally_testnet_core::topology::Link;

use super::{START_MS, described, hash, model, pulses, spread};
use crate::model::PulseKind;
use crate::view_model::{Sender, ViewModel};

fn report(model: &mut ViewModel, sender: Sender, node: usize) {
    spread(model, &described(1, Some(0), 1, Some(2)), &[node], START_MS);
    model.reported(PulseKind::Block, &hash(1).to_string(), sender, node, START_MS);
}

#[test]
fn pulses_follow_the_reported_senders_in_order() {
    let mut model = model();
    report(&mut model, Sender::Node(0), 3);
    report(&mut model, Sender::Node(2), 0);
    assert_eq!(pulses(&model.drain(START_MS)), []);

    // Node 3 has a link to the miner too.
    report(&mut model, Sender::Nobody, 2);
    assert_eq!(pulses(&model.drain(START_MS)), [(None, 2), (Some(2), 0), (Some(0), 3)]);

    report(&mut model, Sender::Node(0), 3);
    report(&mut model, Sender::Stranger, 1);
    assert_eq!(pulses(&model.drain(START_MS)), [(None, 1)]);
}

#[test]
fn a_silent_sender_is_still_the_sender() {
    let mut model = model();
    report(&mut model, Sender::Node(2), 0);
    assert_eq!(pulses(&model.drain(START_MS + 500)), [(Some(2), 0)]);
}

#[test]
fn released_nodes_get_pulses_over_open_links() {
    let mut model = model();
    model.cut(Link { from: 2, to: 1 }, true);
    for node in [2, 1, 0] {
        report(&mut model, Sender::Unknown, node);
    }
    assert_eq!(pulses(&model.drain(START_MS)), [(None, 2), (Some(2), 0), (Some(0), 1)]);
}
