use tally_primitives::hash::sha256d;

use super::*;

fn record(arrivals: &mut Arrivals, item: Delivered, peer: u64) {
    arrivals.record(Delivery { item, sender: Some(PeerId(peer)) }, None, Timestamp::from_millis(peer));
}

#[test]
fn first_senders_of_the_latest_are_kept() {
    let mut arrivals = Arrivals::new(&Params::devnet());
    let ids: Vec<_> = (0..=KEPT).map(|number| sha256d(&number.to_le_bytes())).collect();
    for id in &ids {
        record(&mut arrivals, Delivered::Transaction(Txid::from_bytes(*id)), 7);
        record(&mut arrivals, Delivered::Transaction(Txid::from_bytes(*id)), 8);
    }

    assert_eq!(arrivals.find(ids[0]), None);
    assert_eq!(arrivals.find(ids[1]), Some(Arrival { time_ms: 7, peer: Some(7), node_id: None }));
}

#[test]
fn public_networks_record_only_blocks() {
    let mut arrivals = Arrivals::new(&Params::mainnet());
    record(&mut arrivals, Delivered::Transaction(Txid::from_bytes([1; 32])), 7);
    record(&mut arrivals, Delivered::Block(BlockHash::from_bytes([2; 32])), 7);

    assert_eq!(arrivals.find([1; 32]), None);
    assert!(arrivals.find([2; 32]).is_some());
}
