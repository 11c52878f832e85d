use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use super::{BlockLabel, Fork, Side, Unlisted};
use crate::status::BranchStatus;

fn side(length: u32, hashes: u64) -> Side {
    let work: Work = format!("{hashes:064x}").parse().unwrap();
    Side { length, work, blocks: Vec::new() }
}

fn fork(standing: BranchStatus, active: Side, other: Side) -> Fork {
    let height = Height::new(19);
    Fork {
        node: None,
        root: BlockLabel { height, hash: BlockHash::ZERO, payments: None, mined_by: None, reward_lock: None },
        once_active: other.length,
        active,
        other,
        standing,
        invalid_from: (standing == BranchStatus::Invalid).then_some(height.next()),
        blocks_since: 0,
        payments: Vec::new(),
        unlisted: Unlisted::default(),
        unread_blocks: 0,
    }
}

#[test]
fn a_close_win_shows_the_digits_that_differ() {
    let clear = fork(BranchStatus::LessWork, side(4, 4_800_000), side(3, 3_600_000));
    assert_eq!(clear.headline(), "After block 19: 4 blocks against 3, when the winner took the lead");
    assert_eq!(clear.active_caption().work, "4 blocks with 4.8 million hashes of work");
    assert_eq!(clear.reason(), "With block 23, the active chain had more work.");

    let close = fork(BranchStatus::LessWork, side(3, 3_604_000), side(3, 3_601_000));
    assert_eq!(close.active_caption().work, "3 blocks with 3.604 million hashes of work");
    assert_eq!(close.other_caption().work, "3 blocks with 3.601 million hashes of work");
    assert!(close.reason().contains("more work, though not more blocks"));
}

#[test]
fn rewards_count_until_their_branch_has_lost() {
    for standing in [BranchStatus::EqualWork, BranchStatus::Downloading, BranchStatus::NotConnected] {
        assert_eq!(fork(standing, side(1, 2), side(1, 2)).remarks(), ["The other branch has no payments."]);
    }
}

#[test]
fn unread_blocks_may_have_payments() {
    let pending = Fork { unread_blocks: 3, ..fork(BranchStatus::Downloading, side(0, 0), side(3, 6)) };
    assert_eq!(pending.headline(), "After block 19: a pending branch of 3 blocks");
    assert_eq!(pending.remarks(), ["This node could not look at the payments of 3 blocks."]);
}

#[test]
fn a_fork_names_its_node_among_several() {
    let unseen = Fork { once_active: 0, unread_blocks: 1, ..fork(BranchStatus::LessWork, side(2, 4), side(1, 2)) };
    let named = Fork { node: Some("node-3".to_owned()), ..unseen };

    assert_eq!(named.other_caption().state, "the other branch: never active on node-3");
    assert_eq!(named.remarks()[0], "node-3 could not look at the payments of 1 block.");
}
