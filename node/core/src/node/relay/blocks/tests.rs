use crate::node::peers::peer::PeerId;
use crate::node::relay::blocks::{HighBandwidth, PushChange};

#[test]
fn the_last_three_first_ones_push() {
    let mut high = HighBandwidth::default();
    let mut first = |peer| high.note_first(PeerId(peer), |_| false);
    for peer in 1..=3 {
        assert_eq!(first(peer), PushChange { start: Some(PeerId(peer)), stop: None });
    }
    assert_eq!(first(1), PushChange::default(), "it pushes already");
    assert_eq!(first(4), PushChange { start: Some(PeerId(4)), stop: Some(PeerId(2)) });
}

#[test]
fn the_only_peer_that_we_called_stays() {
    let mut high = HighBandwidth::default();
    let is_outbound = |peer: PeerId| peer.0 == 1;
    for peer in 1..=3 {
        high.note_first(PeerId(peer), is_outbound);
    }
    assert_eq!(high.note_first(PeerId(4), is_outbound).stop, Some(PeerId(2)));
    assert!(high.is_chosen(PeerId(1)));
}
