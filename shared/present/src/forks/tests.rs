use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::{BlockLabel, BranchPayment, Fate, Fork, Payment, Side, Standing, Unlisted};
use crate::owners::Owners;

fn side(length: u32, hashes: u64) -> Side {
    let work: Work = format!("{hashes:064x}").parse().unwrap();
    Side { length, work, blocks: Vec::new() }
}

fn fork(standing: Standing, active: Side, other: Side) -> Fork {
    let height = Height::new(19);
    Fork {
        root: BlockLabel { height, hash: BlockHash::ZERO, payments: None, mined_by: None, reward_lock: None },
        once_active: other.length,
        active,
        other,
        standing,
        invalid_from: (standing == Standing::Invalid).then_some(height.next()),
        blocks_since: 0,
        payments: Vec::new(),
        unlisted: Unlisted::default(),
        unread_blocks: 0,
    }
}

#[test]
fn a_close_win_shows_the_digits_that_differ() {
    let clear = fork(Standing::LessWork, side(4, 4_800_000), side(3, 3_600_000));
    assert_eq!(clear.headline(), "After block 19: 4 blocks against 3");
    assert_eq!(clear.active_caption().work, "4 blocks with 4.8 million hashes of work");
    assert_eq!(clear.reason(), "With block 23, the active chain had more work.");

    let close = fork(Standing::LessWork, side(3, 3_604_000), side(3, 3_601_000));
    assert_eq!(close.active_caption().work, "3 blocks with 3.604 million hashes of work");
    assert_eq!(close.other_caption().work, "3 blocks with 3.601 million hashes of work");
    assert!(close.reason().contains("more work, though not more blocks"));
}

fn listed(standing: Standing, fate: Fate) -> BranchPayment {
    let payment = Payment::of(&Transaction::new(Vec::new(), Vec::new()), &Owners::default());
    BranchPayment { payment, block: BlockHash::ZERO, height: Height::new(20), standing, fate }
}

#[test]
fn nothing_is_lost_before_a_branch_has_lost() {
    for standing in [Standing::EqualWork, Standing::Downloading, Standing::NotConnected] {
        assert_eq!(listed(standing, Fate::NoCoin).verdict().state, "not in the active chain");
        assert!(!listed(standing, Fate::NoCoin).is_lost());
        assert_eq!(fork(standing, side(1, 2), side(1, 2)).remarks(), ["The other branch has no payments."]);
    }

    assert_eq!(listed(Standing::LessWork, Fate::NoCoin).verdict().state, "lost");
    assert!(!listed(Standing::LessWork, Fate::Absent).is_lost(), "the node has not seen what became of it");
}

#[test]
fn unread_blocks_may_have_payments() {
    let pending = Fork { unread_blocks: 3, ..fork(Standing::Downloading, side(0, 0), side(3, 6)) };
    assert_eq!(pending.headline(), "After block 19: a pending branch of 3 blocks");
    assert_eq!(pending.remarks(), ["This node could not look at the payments of 3 blocks."]);
}
