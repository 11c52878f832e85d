use tally_primitives::hash::{Wtxid, sha256};
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::node::limits::MAX_INVENTORY_SENT;
use crate::node::peers::peer::Direction;
use crate::node::relay::announce::{Announcer, Trickle};

const NOW: Timestamp = Timestamp::from_seconds(1_000);

fn wtxid(number: usize) -> Wtxid {
    Wtxid::from_bytes(sha256(&number.to_le_bytes()))
}

#[test]
fn a_peer_hears_of_a_transaction_once() {
    let mut announcer = Announcer::default();
    announcer.note_known(&wtxid(1));
    for number in [1, 2, 2, 3] {
        announcer.queue(wtxid(number), || NOW);
    }
    assert_eq!(announcer.flush_at, Some(NOW));
    let sent = announcer.flush(|id| *id != wtxid(3), || NOW);
    assert_eq!(sent.len(), 1, "one was known, one said twice, one is not wanted");
    assert_eq!(announcer.flush_at, None);
    announcer.note_lacking(&wtxid(2));
    announcer.queue(wtxid(2), || NOW);
    assert_eq!(announcer.flush(|_| true, || NOW).len(), 1, "asked for in vain, so announced again");
}

#[test]
fn a_long_queue_is_sent_in_parts() {
    let mut announcer = Announcer::default();
    for number in 0..MAX_INVENTORY_SENT + 1 {
        announcer.queue(wtxid(number), || NOW);
    }
    let later = NOW.saturating_add_millis(5);
    assert_eq!(announcer.flush(|_| true, || later).len(), MAX_INVENTORY_SENT);
    assert_eq!(announcer.flush_at, Some(later));
}

#[test]
fn all_callers_hear_at_the_same_time() {
    let (mut trickle, mut random) = (Trickle::new(1_000, 1_000), Random::new(1));
    let mut times = |direction| (0..10).map(|_| trickle.flush_time(direction, NOW, &mut random)).collect::<Vec<_>>();
    let inbound = times(Direction::Inbound);
    assert!(inbound.iter().all(|at| *at == inbound[0]));
    let outbound = times(Direction::Outbound);
    assert!(outbound.iter().any(|at| *at != outbound[0]));
}
