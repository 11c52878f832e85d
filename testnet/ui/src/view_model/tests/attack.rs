//! The blocks of an attacker.

use tally_primitives::units::Height;
use tally_testnet_core::attack::{AttackState, AttackersNode, Chains, PrivateBlock};

use super::{START_MS, block, described, hash, model, spread};
use crate::model::Event;

#[test]
fn an_attackers_blocks_are_private_until_published() {
    let mut model = model();
    let private =
        |&number: &u8| PrivateBlock { hash: hash(number), prev: hash(number - 1), height: Height::new(number.into()) };
    let chain = |numbers: &[u8]| {
        let node = AttackersNode { name: "attacker".to_owned(), rpc: String::new() };
        let mut attack = AttackState { node: Some(node), ..AttackState::default() };
        attack.race.see(Chains { blocks: numbers.iter().map(private).collect(), ..Chains::default() });
        attack
    };
    model.attack(Some(chain(&[1])), START_MS + 10);
    model.attack(Some(chain(&[1, 2])), START_MS + 20);
    let events = model.drain(START_MS + 21);
    assert_eq!(events.iter().filter(|event| matches!(event, Event::Attack { .. })).count(), 2);
    let snapshot = model.snapshot(START_MS);
    let first = block(&snapshot, 1);
    assert!(first.private && first.seen_ms == START_MS + 10 && first.miner.as_deref() == Some("attacker"));
    // Published: the nodes have them.
    spread(&mut model, &described(1, Some(0), 1, None), &[0], START_MS + 30);
    let snapshot = model.snapshot(START_MS);
    let first = block(&snapshot, 1);
    // The coinbase names nobody, but the attack's record does.
    assert!(!first.private && first.miner.as_deref() == Some("attacker"));
    let shares: Vec<_> = snapshot.shares.iter().map(|share| (share.miner.as_str(), share.blocks)).collect();
    assert_eq!(shares.last(), Some(&("attacker", 1)), "{shares:?}");
    assert!(model.snapshot(START_MS).blocks.iter().filter(|block| block.private).count() == 1);
    // The next attack starts. The unpublished blocks are gone, so the pages get the whole state.
    model.attack(Some(chain(&[])), START_MS + 40);
    let events = model.drain(START_MS + 41);
    assert!(matches!(&events[..], [Event::State(state)] if state.blocks.len() == 2), "{events:?}");
    assert_eq!(block(&model.snapshot(START_MS), 1).miner.as_deref(), Some("attacker"), "the miner stays known");
    // The nodes had one block before the record named it. A block that names its miner keeps that name.
    spread(&mut model, &described(2, Some(1), 2, None), &[0], START_MS + 42);
    spread(&mut model, &described(3, Some(2), 3, Some(1)), &[0], START_MS + 43);
    model.drain(START_MS + 44);
    model.attack(Some(chain(&[2, 3])), START_MS + 45);
    let events = model.drain(START_MS + 46);
    let named =
        |event: &Event| matches!(event, Event::Block { block } if block.hash == hash(2) && block.miner.is_some());
    assert!(events.iter().any(named), "{events:?}");
    let snapshot = model.snapshot(START_MS);
    let miners = [1, 2, 3].map(|number| block(&snapshot, number).miner.clone().unwrap_or_default());
    assert_eq!(miners, ["attacker", "attacker", "node-2"]);
    assert_eq!(model.snapshot(START_MS).blocks.len(), 4);
}
