use tally_primitives::hash::{BlockHash, Wtxid};

use super::Schedule;
use crate::mempool::{Mempool, RelayPolicy};

#[test]
fn a_backlog_enters_and_leaves_in_steps() {
    let mut mempool = Mempool::new(RelayPolicy::default(), BlockHash::ZERO);
    let mut schedule = Schedule::default();
    mempool.add_backlog(0..14_000);
    for planned in [5_000, 10_000, 14_000] {
        schedule.next_round(&mempool);
        assert_eq!(schedule.waiting.len(), planned);
    }

    mempool.remove_backlog();
    mempool.add_backlog(14_000..14_001);
    assert_eq!(schedule.next_round(&mempool), []);
    assert_eq!(schedule.waiting.len(), 4_000, "a schedule with that many stale entries does not grow");
    assert_eq!(schedule.next_round(&mempool), []);
    assert_eq!(schedule.waiting.len(), 1);

    let unconfirmed: Vec<Wtxid> = mempool.wtxids().copied().collect();
    assert_eq!(schedule.next_round(&mempool), unconfirmed);
}
