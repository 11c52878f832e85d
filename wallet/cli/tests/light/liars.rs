//! Peers that lie, and peers that are merely behind.

use tally_consensus::RuleId;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wallet_library::sources::light::PeerFault;

use super::chain::TestChain;
use super::finding::{TestWallet, total};
use super::peer::TestPeer;

/// A chain of 60 blocks with a payment of 100 notches at height 21 and one of 5 at height 41.
fn paid_chain(wallet: &mut TestWallet) -> TestChain {
    let (first, second): (Transaction, Transaction) = (wallet.paid(0, 100), wallet.paid(1, 5));
    let mut chain = TestChain::new();
    chain.mine_empty(20).mine(vec![first]).mine_empty(19).mine(vec![second]).mine_empty(19);
    chain
}

#[test]
fn the_block_convicts_a_peer_hiding_payments() {
    for is_liar_first in [true, false] {
        let mut wallet = TestWallet::new();
        let chain = paid_chain(&mut wallet);
        let (mut liar, mut honest) = (TestPeer::hiding(&chain, 21), TestPeer::new(&chain));
        let mut peers = if is_liar_first { [&mut liar, &mut honest] } else { [&mut honest, &mut liar] };
        let (snapshot, faults) = wallet.sync(&mut peers);
        assert_eq!(total(&snapshot.unwrap()), 105);
        let (lie, truth) = if is_liar_first { (&faults[0], &faults[1]) } else { (&faults[1], &faults[0]) };
        assert!(matches!(lie, Some(PeerFault::FalseFilter { height }) if *height == Height::new(21)), "{faults:?}");
        assert!(truth.is_none(), "{faults:?}");
    }
}

#[test]
fn another_peer_reveals_a_hidden_payment() {
    let mut wallet = TestWallet::new();
    let mut chain = paid_chain(&mut wallet);
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::hiding(&chain, 21)]);
    // No other peer contradicts it.
    assert_eq!((total(&snapshot.unwrap()), faults[0].is_none()), (5, true));
    // Then another peer alone sends other filters for the same blocks, or for later ones.
    for _ in 0..2 {
        let mut alone = TestWallet::new();
        std::mem::swap(&mut alone.chain, &mut wallet.chain);
        alone.findings = wallet.findings.clone();
        assert_eq!(total(&alone.sync_honestly(&chain)), 105);
        std::mem::swap(&mut alone.chain, &mut wallet.chain);
        chain.mine_empty(1);
    }
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::hiding(&chain, 21), &mut TestPeer::new(&chain)]);
    assert_eq!(total(&snapshot.unwrap()), 105);
    assert!(matches!(faults[0], Some(PeerFault::FalseFilter { .. })), "{faults:?}");
}

#[test]
fn one_honest_peer_wins_against_two_liars() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let mut peers = [TestPeer::hiding(&chain, 21), TestPeer::hiding(&chain, 41), TestPeer::new(&chain)];
    let (snapshot, faults) = wallet.sync(&mut peers.iter_mut().collect::<Vec<_>>());
    assert_eq!(total(&snapshot.unwrap()), 105);
    let lies = |fault: &Option<PeerFault>| fault.as_ref().is_some_and(PeerFault::is_lie);
    assert_eq!(faults.iter().map(lies).collect::<Vec<_>>(), [true, true, false], "{faults:?}");
}

#[test]
fn a_fork_with_less_work_is_not_followed() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let mut fork = chain.upto(20);
    fork.mine_after(70, Vec::new()).mine_empty(30);
    // First its chain is the best known one; then another peer has more work.
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::new(&fork), &mut TestPeer::new(&chain)]);
    assert_eq!(total(&snapshot.unwrap()), 105);
    assert!(
        matches!(faults[0], Some(PeerFault::LessWork { fork }) if fork == Height::new(20)) && faults[1].is_none(),
        "{faults:?}"
    );
    // Alone it does not convince a wallet that knows a better chain.
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::new(&fork)]);
    assert!(snapshot.is_err() && matches!(faults[0], Some(PeerFault::LessWork { .. })), "{faults:?}");
    // A peer that is merely behind does no harm.
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::new(&chain.upto(50)), &mut TestPeer::new(&chain)]);
    assert_eq!(total(&snapshot.unwrap()), 105);
    assert!(matches!(faults[0], Some(PeerFault::Behind { .. })), "{faults:?}");
}

/// A new block may not have reached every peer yet, or a peer may hold it back for a while.
#[test]
fn the_newest_block_needs_a_second_peer() {
    let mut wallet = TestWallet::new();
    let mut chain = paid_chain(&mut wallet);
    let (late, forked) = (chain.clone(), chain.upto(58).mine_after(61, Vec::new()).clone());
    chain.mine_empty(1);
    for other in [late, forked] {
        let (mut honest, mut liar) = (TestPeer::new(&other), TestPeer::hiding(&chain, 21));
        let (snapshot, faults) = TestWallet::new().sync(&mut [&mut honest, &mut liar]);
        assert!(snapshot.is_err());
        assert!(
            matches!(faults[1], Some(PeerFault::FalseFilter { height }) if height == Height::new(21)),
            "{faults:?}"
        );
        // An honest peer that has the block, too.
        let (mut second, mut liar) = (TestPeer::new(&chain), TestPeer::hiding(&chain, 21));
        let (snapshot, faults) = TestWallet::new().sync(&mut [&mut honest, &mut liar, &mut second]);
        assert_eq!((total(&snapshot.unwrap()), faults[2].is_none()), (105, true), "{faults:?}");
    }
}

#[test]
fn peers_that_were_behind_are_asked_again() {
    let mut wallet = TestWallet::new();
    let mut chain = paid_chain(&mut wallet);
    let late = chain.clone();
    chain.mine(vec![wallet.paid(2, 1_000)]);
    let (mut honest, mut liar) = (TestPeer::new(&late), TestPeer::hiding(&chain, 61));
    let (snapshot, faults) = wallet.sync(&mut [&mut honest, &mut liar]);
    // No other peer has the block yet.
    assert_eq!(total(&snapshot.unwrap()), 105);
    assert!(matches!(faults[..], [Some(PeerFault::Behind { .. }), None]), "{faults:?}");
    // After the headers and the question for its last block it has the new block, too.
    let (mut honest, mut wallet) = (TestPeer::new(&late), TestWallet::new());
    honest.later = Some((2, chain));
    let (snapshot, faults) = wallet.sync(&mut [&mut honest, &mut liar]);
    assert_eq!(total(&snapshot.unwrap()), 1_105);
    assert!(matches!(faults[..], [None, Some(PeerFault::FalseFilter { .. })]), "{faults:?}");
}

#[test]
fn peers_may_catch_up_on_another_branch() {
    let mut wallet = TestWallet::new();
    let late = paid_chain(&mut wallet);
    let (mut chain, mut fork) = (late.clone(), late.clone());
    chain.mine_empty(1);
    fork.mine_after(61, Vec::new()).mine(vec![wallet.paid(2, 1_000)]);
    let (mut first, mut second) = (TestPeer::new(&chain), TestPeer::new(&late));
    // After the headers and the question for its last block. The first peer's newest block was scanned in the meantime.
    second.later = Some((2, fork));
    let (snapshot, faults) = wallet.sync(&mut [&mut first, &mut second]);
    assert!(matches!(faults[..], [Some(PeerFault::LessWork { .. }), None]), "{faults:?}");
    assert_eq!(total(&snapshot.unwrap()), 1_105);
}

#[test]
fn an_altered_block_does_not_fit_its_header() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let mut forger = TestPeer::new(&chain);
    forger.alters_blocks = true;
    let (snapshot, faults) = wallet.sync(&mut [&mut forger, &mut TestPeer::new(&chain)]);
    assert_eq!(total(&snapshot.unwrap()), 105);
    assert!(matches!(faults[0], Some(PeerFault::AlteredBlock { height }) if height == Height::new(21)), "{faults:?}");
    let (snapshot, _) = TestWallet::new().sync(&mut [&mut forger]);
    assert!(snapshot.is_err());
}

#[test]
fn headers_with_wrong_work_are_refused() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let refused = |chain: &TestChain, rule: RuleId| {
        let (snapshot, faults) = TestWallet::new().sync(&mut [&mut TestPeer::new(chain)]);
        assert!(snapshot.is_err());
        match &faults[0] {
            Some(PeerFault::BadHeader { height, source }) => {
                assert_eq!((source.rule_id(), *height), (rule, Height::new(60)), "{source}");
            }
            other => panic!("{other:?}"),
        }
    };
    let last = chain.blocks[60].clone();
    let target = last.header.bits.to_target().unwrap();
    let mut idle = chain.upto(59);
    let mut block = last.clone();
    block.header.find_nonce(|hash| !target.is_met_by(hash)).expect("some hash misses the target");
    idle.hashes.push(block.header.hash());
    idle.filters.push(chain.filters[60].clone());
    idle.blocks.push(block);
    refused(&idle, RuleId::Hdr01);
    // Too much difficulty is as wrong as too little.
    let mut odd = chain.upto(59);
    let mut block = last.clone();
    block.header.bits = tally_primitives::pow::CompactTarget::from_bits(0x2070_0000);
    odd.push(block);
    refused(&odd, RuleId::Hdr03);
    let mut early = chain.upto(59);
    let mut block = last;
    block.header.time = chain.blocks[50].header.time;
    early.push(block);
    refused(&early, RuleId::Hdr05);
}

/// Its own filters are right, but it lies about the filter headers below. Only this peer may be blamed, or its accomplice would remain alone.
#[test]
fn a_contradictory_peer_discredits_nobody_else() {
    for height in [0, 30, 59] {
        let mut wallet = TestWallet::new();
        let chain = paid_chain(&mut wallet);
        let (mut first, mut honest) = (TestPeer::contradicting(&chain, height), TestPeer::new(&chain));
        let mut accomplice = TestPeer::hiding(&chain, 21);
        let (snapshot, faults) = wallet.sync(&mut [&mut first, &mut honest, &mut accomplice]);
        assert_eq!(total(&snapshot.unwrap()), 105);
        assert!(
            matches!(faults[..], [Some(PeerFault::Contradiction { .. }), None, Some(PeerFault::FalseFilter { .. })]),
            "{faults:?}"
        );
    }
}

#[test]
fn a_missing_block_does_not_help_a_liar() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let (mut tired, mut liar) = (TestPeer::new(&chain), TestPeer::hiding(&chain, 21));
    tired.gives_blocks = false;
    let (snapshot, faults) = wallet.sync(&mut [&mut tired, &mut liar]);
    assert!(snapshot.is_err());
    assert!(matches!(faults[..], [Some(PeerFault::Silent), Some(PeerFault::FalseFilter { .. })]), "{faults:?}");
}

#[test]
fn reorganisations_do_not_confirm_a_liars_filters() {
    let mut wallet = TestWallet::new();
    let chain = paid_chain(&mut wallet);
    let mut liar = TestPeer::hiding(&chain, 21);
    // Headers, the claim, hashes, and the filters of blocks 0 to 29.
    (liar.most_filters, liar.patience) = (30, 4);
    assert!(wallet.sync(&mut [&mut liar]).0.is_err());
    assert_eq!(wallet.findings.scanned.as_ref().unwrap().height, Height::new(29));
    let mut fork = chain.upto(25);
    fork.mine_after(61, Vec::new()).mine_empty(40);
    assert_eq!(total(&wallet.sync_honestly(&fork)), 100);
}

/// The same payments on a chain whose miners commit to the filters from block 20 on.
fn vouched_chain(wallet: &mut TestWallet) -> TestChain {
    let (first, second) = (wallet.paid(0, 100), wallet.paid(1, 5));
    let mut chain = TestChain::new();
    chain.is_upgraded = true;
    chain.mine_empty(24).mine(vec![first]).mine_empty(14).mine(vec![second]).mine_empty(5);
    chain
}

#[test]
fn miners_convict_a_single_peer() {
    let mut wallet = TestWallet::new();
    let mut chain = vouched_chain(&mut wallet);
    for height in [19, 25, 40] {
        let (snapshot, faults) = TestWallet::new().sync(&mut [&mut TestPeer::hiding(&chain, height)]);
        // The coinbase is all that block 19 has, so nothing is hidden there.
        assert_eq!(snapshot.is_ok(), height == 19, "{height}: {faults:?}");
        let is_caught = matches!(faults[0], Some(PeerFault::AgainstMiners { .. }));
        assert_eq!(is_caught, height != 19, "{height}: {faults:?}");
    }
    assert_eq!(total(&wallet.sync_honestly(&chain)), 105);
    // Later it hides a new payment. Some miners write no commitment.
    chain.mine(vec![wallet.paid(2, 1_000)]).mine_empty(1);
    chain.is_upgraded = false;
    chain.mine_empty(2);
    let (snapshot, faults) = wallet.sync(&mut [&mut TestPeer::hiding(&chain, 46)]);
    assert!(snapshot.is_err() && faults[0].as_ref().is_some_and(PeerFault::is_lie), "{faults:?}");
    assert_eq!(total(&wallet.sync_honestly(&chain)), 1_105);
}

#[test]
fn without_commitments_the_peers_are_compared() {
    let mut wallet = TestWallet::new();
    let mut chain = vouched_chain(&mut wallet);
    chain.is_upgraded = false;
    chain.mine(vec![wallet.paid(2, 1_000)]).mine_empty(12);
    let mut hiding = TestPeer::hiding(&chain, 46);
    assert_eq!(total(&TestWallet::new().sync(&mut [&mut hiding]).0.unwrap()), 105);
    let (snapshot, faults) = wallet.sync(&mut [&mut hiding, &mut TestPeer::new(&chain)]);
    assert_eq!(total(&snapshot.unwrap()), 1_105);
    assert!(matches!(faults[0], Some(PeerFault::FalseFilter { .. })), "{faults:?}");
}
