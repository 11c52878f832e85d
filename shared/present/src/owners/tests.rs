use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;

use super::*;
use crate::flow::tests::paying;

fn lock(number: u32) -> LockHash {
    SpendingPolicy::Older(number).hash()
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

/// Alice has published lock 1, and also owns 0 and 2. Bob has published lock 5.
fn owners() -> Owners {
    let address = |number| Address::new(Params::devnet().address_prefix, lock(number));
    let mut owners = Owners::from(Names(vec![(name("alice"), address(1)), (name("bob"), address(5))]));
    owners.add_wallet(&name("alice"), &[0, 1, 2].map(lock));
    owners
}

#[test]
fn payments_from_change_name_both_parties() {
    for (outputs, parties, amount) in [
        (&[(5, "10"), (2, "89.9999974")][..], "alice → bob", "10"),
        (&[(0, "50"), (2, "49.9999974")], "alice → alice", "50"),
        (&[(9, "9.9999974"), (2, "90")], "alice → ?", "9.9999974"),
        (&[(0, "50"), (9, "49.9999974")], "alice → ?", "49.9999974"),
        (&[(9, "1"), (5, "2"), (2, "96.9999974")], "alice → bob and others", "3"),
    ] {
        assert_eq!(owners().describe(&paying(outputs)).unwrap(), parties);
        assert_eq!(owners().paid(&paying(outputs)).short(), amount);
    }
}

#[test]
fn doubtful_lists_name_nobody() {
    let mut owners = owners();
    owners.add_wallet(&name("bob"), &[8, 9].map(lock));
    assert_eq!(owners.of(&lock(9)), None, "the list lacks Bob's address");

    owners.add_wallet(&name("bob"), &[5, 2].map(lock));
    assert_eq!(owners.of(&lock(2)), None, "both list it");
}

#[test]
fn the_reward_names_a_miner_without_a_name() {
    let miner = |height, memo: &[u8], owner| {
        let coinbase = Transaction::coinbase(Height::new(height), memo, paying(&[(owner, "50")]).outputs);
        owners().miner(&coinbase, Height::new(height)).map(String::from)
    };

    assert_eq!(miner(1, b"", 2).unwrap(), "alice");
    assert_eq!(miner(1, b"/node-1/", 2).unwrap(), "node-1");
    assert_eq!(miner(1, b"", 9), None);
    assert_eq!(miner(0, b"", 1), None);
}
