//! A large simulated network: the sender of each block is known, and the work for an event must not grow with the
//! network.

use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, Height};
use tally_testnet_core::attack::{Eclipse, PrivateBlock, SelfishPool};
use tally_testnet_core::topology::{Link, node_name};

use super::{START_MS, described, hash, model, pulses, wallet};
use crate::model::{Event, NetworkView, PulseKind};
use crate::view_model::{Setup, ViewModel};

const NODES: usize = 500;

/// Every node calls the two before it.
fn crowd() -> ViewModel {
    let links = (1..NODES).flat_map(|from| {
        [from.checked_sub(1), from.checked_sub(2)].into_iter().flatten().map(move |to| Link { from, to })
    });
    let links: Vec<Link> = links.collect();
    let mut model = ViewModel::new(Setup {
        network: NetworkView {
            name: "crowd".to_owned(),
            spacing_seconds: 10,
            genesis: hash(0),
            watched: false,
            can_upgrade: false,
        },
        names: (0..NODES).map(node_name).collect(),
        links: links.clone(),
        wallets: vec![wallet("alice", 1, 0)],
    });
    for node in 0..NODES {
        model.process(node, Some(1), None, None);
        model.tip(node, hash(0), Height::GENESIS, 0);
    }
    for link in links {
        model.linked(link, true);
    }
    model.block(&described(0, None, 0, None), START_MS);
    model.drain(START_MS);
    model
}

#[test]
fn known_senders_need_no_guess() {
    let mut model = model();
    let id = hash(1).to_string();
    for (from, to, ms) in [(None, 1, 10), (Some(1), 2, 40), (Some(2), 3, 70), (Some(0), 3, 80)] {
        model.relayed(PulseKind::Block, &id, from, to, START_MS + ms);
        model.connected(to, hash(1), START_MS + ms);
    }
    let events = model.drain(START_MS + 100);
    assert_eq!(pulses(&events), [(None, 1), (Some(1), 2), (Some(2), 3)], "each node gets it once");
    assert!(events.contains(&Event::Spread { hash: hash(1), after_ms: vec![0, 30, 60] }), "{events:?}");
    assert!(
        events
            .iter()
            .any(|event| matches!(event, Event::Pulse { to: 2, time_ms, .. } if *time_ms == Some(START_MS + 40)))
    );
    assert!(model.drain(START_MS + 200).is_empty(), "nothing is told twice");
}

/// A simulated node tells of its new block before the message's way is known.
#[test]
fn the_sender_may_be_known_a_moment_later() {
    let mut model = model();
    let id = hash(1).to_string();
    for (from, to, ms) in [(None, 3, 10), (Some(3), 2, 40), (Some(2), 1, 90)] {
        model.connected(to, hash(1), START_MS + ms);
        model.relayed(PulseKind::Block, &id, from, to, START_MS + ms);
    }
    let events = model.drain(START_MS + 100);
    assert_eq!(pulses(&events), [(None, 3), (Some(3), 2), (Some(2), 1)]);
    assert!(events.contains(&Event::Spread { hash: hash(1), after_ms: vec![0, 30, 80] }), "{events:?}");
}

#[test]
fn five_hundred_nodes_follow_hundred_blocks() {
    let mut model = crowd();
    let mut told = 0;
    for number in 1..=100_u8 {
        let now_ms = START_MS + u64::from(number) * 1_000;
        let block = described(number, Some(number - 1), number, Some(usize::from(number)));
        for node in 0..NODES {
            let from = node.checked_sub(1);
            model.relayed(PulseKind::Block, &block.hash.to_string(), from, node, now_ms);
            model.connected(node, block.hash, now_ms);
            if model.wants(&block.hash, block.height, now_ms) {
                model.block(&block, now_ms);
            }
            model.tip(node, block.hash, block.height, 0);
        }
        let events = model.drain(now_ms);
        assert!(!matches!(events[..], [Event::State(_)]), "the events of one block are no flood");
        told += pulses(&events).len();
    }
    assert_eq!(told, 100 * NODES);
    assert!(model.snapshot(START_MS).nodes.iter().all(|node| node.height == Some(Height::new(100))));
}

#[test]
fn only_the_last_tip_of_a_node_is_told() {
    let mut model = model();
    model.tip(1, hash(1), Height::new(1), 2);
    model.tip(1, hash(2), Height::new(2), 0);
    let events = model.drain(START_MS);
    let tips = events.iter().filter(|event| matches!(event, Event::Tip { .. }));
    let last = Event::Tip { node: 1, hash: hash(2), height: Height::new(2), reorg_depth: 2 };
    assert_eq!(tips.collect::<Vec<_>>(), [&last], "with the deepest reorganisation");
}

#[test]
fn a_selfish_pool_has_private_blocks() {
    let mut model = model();
    let blocks = vec![PrivateBlock { hash: hash(7), prev: hash(0), height: Height::new(1) }];
    let pool = SelfishPool {
        miner: "pool".to_owned(),
        share: 0.4,
        started_ms: START_MS,
        blocks,
        own_blocks: 0,
        others_blocks: 0,
        share_by_theory: 0.48,
    };
    model.selfish(Some(pool.clone()), START_MS + 5);
    model.attack(None, START_MS + 6);
    let snapshot = model.snapshot(START_MS + 7);
    assert!(snapshot.blocks.iter().any(|block| block.private && block.miner.as_deref() == Some("pool")));
    // Published.
    model.block(&described(7, Some(0), 1, None), START_MS + 8);
    model.selfish(Some(SelfishPool { blocks: vec![], own_blocks: 1, ..pool }), START_MS + 9);
    let events = model.drain(START_MS + 10);
    assert!(events.iter().any(|event| matches!(event, Event::Selfish { selfish: Some(pool) } if pool.own_blocks == 1)));
    let snapshot = model.snapshot(START_MS + 11);
    assert!(snapshot.blocks.iter().all(|block| !block.private));
    assert_eq!(snapshot.blocks.last().and_then(|block| block.miner.as_deref()), Some("pool"));
}

#[test]
fn an_eclipse_is_part_of_the_state() {
    let mut model = model();
    let eclipse = Eclipse {
        victim: 2,
        started_ms: START_MS,
        payment: None,
        conflict: None,
        confirmations: 0,
        victim_blocks: 0,
        honest_blocks: 3,
    };
    model.eclipse(Some(eclipse.clone()));
    model.eclipse(Some(eclipse.clone()));
    assert_eq!(model.drain(START_MS), [Event::Eclipse { eclipse: Some(eclipse.clone()) }]);
    assert_eq!(model.snapshot(START_MS).eclipse, Some(eclipse));
}

#[test]
fn the_users_payment_stays_among_hundreds() {
    let mut model = model();
    let id = |number: u8| Txid::from_bytes([number; 32]);
    model.payments.keep(id(0));
    for number in 0..200 {
        model.accepted(1, id(number), Amount::from_notches(1), 200, START_MS + u64::from(number));
    }
    let payments = model.snapshot(START_MS).payments;
    let shown: Vec<Txid> = payments.iter().map(|payment| payment.txid).collect();
    assert_eq!((shown.len(), shown[0], shown[1], shown[19]), (20, id(0), id(181), id(199)));
}
