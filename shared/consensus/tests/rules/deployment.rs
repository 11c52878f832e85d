//! How a change of the rules begins: the states of a deployment, and which versions signal.

use tally_consensus::RuleId;
use tally_consensus::deployment::{DeploymentStatus, signals};
use tally_primitives::deployment::DeploymentState::{self, Active, Defined, Failed, LockedIn, Started};
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::units::Height;

/// Windows of 10 blocks, of which 8 must signal. It ends at height 50.
fn deployment(start: u32) -> Deployment {
    let (start, end) = (Height::new(start), Height::new(50));
    Deployment { name: RuleChange::FilterCommitments, bit: 3, start, end, threshold: 8, window: 10 }
}

fn status(state: DeploymentState, since: u32) -> DeploymentStatus {
    DeploymentStatus { state, since: Height::new(since) }
}

#[test]
fn only_a_deployment_from_genesis_begins_started() {
    assert_eq!(DeploymentStatus::first(&deployment(0)), status(Started, 0));
    assert_eq!(DeploymentStatus::first(&deployment(20)), status(Defined, 0));
}

#[test]
fn each_window_follows_from_the_one_below() {
    // The status below, the window's first height, the signals below, and the result.
    let cases = [
        (status(Defined, 0), 10, 10, status(Defined, 0)),
        (status(Defined, 0), 20, 0, status(Started, 20)),
        (status(Defined, 0), 20, 10, status(Started, 20)),
        (status(Started, 20), 30, 7, status(Started, 20)),
        (status(Started, 20), 30, 8, status(LockedIn, 30)),
        (status(Started, 20), 50, 7, status(Failed, 50)),
        (status(Started, 20), 50, 8, status(LockedIn, 50)),
        (status(LockedIn, 50), 60, 0, status(Active, 60)),
        (status(Active, 40), 60, 0, status(Active, 40)),
        (status(Failed, 50), 60, 10, status(Failed, 50)),
    ];
    for (below, height, count, expected) in cases {
        let next = below.next(&deployment(20), Height::new(height), count);
        assert_eq!(next, expected, "{below:?}, height {height}, {count} signals");
    }
}

#[test]
fn a_signal_needs_its_bit_and_top_bits() {
    for version in [0x2000_0008, 0x3fff_ffff] {
        assert!(signals(version, 3), "{version:#x}");
    }
    for version in [0x2000_0000, 0x3fff_fff7, 0x0000_0008, 0x6000_0008, 0xa000_0008] {
        assert!(!signals(version, 3), "{version:#x}");
    }
}

#[test]
fn only_the_filter_commitment_waits_for_activation() {
    let waiting: Vec<_> = RuleId::ALL.iter().filter_map(|rule| Some((*rule, rule.change()?))).collect();
    assert_eq!(waiting, [(RuleId::Blk07, RuleChange::FilterCommitments)]);
}
