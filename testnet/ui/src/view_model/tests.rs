mod attack;
mod crowd;
mod gossip;
mod links;
mod money;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;
use tally_testnet_core::topology::{links, node_name};

use super::tree::Described;
use super::{EVENTS_WAITING, Report, Setup, ViewModel};
use crate::model::{BlockView, Event, NetworkView, Snapshot, WalletView};

pub(super) const START_MS: u64 = 1_800_000_000_000;

fn hash(number: u8) -> BlockHash {
    BlockHash::from_bytes([number; 32])
}

fn address(byte: u8) -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([byte; 32]))
}

fn wallet(name: &str, byte: u8, node: usize) -> WalletView {
    WalletView::new(name.to_owned(), address(byte), node)
}

/// Four running nodes with the usual links: only 1 and 3 (counted from 0) are not linked.
pub(super) fn model() -> ViewModel {
    let mut model = ViewModel::new(Setup {
        network: NetworkView {
            name: "test".to_owned(),
            spacing_seconds: 3,
            genesis: hash(0),
            watched: false,
            can_upgrade: false,
        },
        names: (0..4).map(node_name).collect(),
        links: links(4),
        wallets: vec![wallet("alice", 1, 0), wallet("bob", 2, 2)],
    });
    for node in 0..4 {
        model.process(node, Some(100 + u32::try_from(node).expect("small")), Some(listen(node)), None);
    }
    for node in 0..4 {
        model.report(node, &report(node, 0, hash(0)));
    }
    model.block(&described(0, None, 0, None), START_MS);
    model.drain(START_MS);
    model
}

fn listen(node: usize) -> std::net::SocketAddr {
    format!("127.0.0.1:{}", 1000 + node).parse().expect("an address")
}

/// A node that is connected to all nodes that it dials.
fn report(node: usize, height: u32, tip: BlockHash) -> Report {
    let dialled = links(4).into_iter().filter(|link| link.from == node).map(|link| listen(link.to));
    Report {
        guests: Vec::new(),
        deployments: BTreeMap::new(),
        height: Height::new(height),
        tip,
        mempool: 0,
        peers: 3,
        dialled: dialled.collect(),
        limit: Some(100.0),
        hashrate: 99.0,
    }
}

pub(super) fn described(number: u8, prev: Option<u8>, height: u8, miner: Option<usize>) -> Described {
    let mut work = [0; 32];
    work[31] = height;
    Described {
        hash: hash(number),
        prev: prev.map(hash),
        height: Height::new(height.into()),
        time: 1_700_000_000 + u32::from(height),
        work: Work::from_be_bytes(work),
        miner: miner.map(node_name),
        transactions: 1,
        // The coinbase.
        txids: vec![Txid::from_bytes([number; 32])],
    }
}

/// The nodes get a new tip, in this order.
pub(super) fn spread(model: &mut ViewModel, block: &Described, nodes: &[usize], now_ms: u64) {
    for node in nodes {
        model.connected(*node, block.hash, now_ms);
        if model.wants(&block.hash, block.height, now_ms) {
            model.block(block, now_ms);
        }
        model.tip(*node, block.hash, block.height, 0);
    }
}

fn pulses(events: &[Event]) -> Vec<(Option<usize>, usize)> {
    let pulse = |event: &Event| match event {
        Event::Pulse { from, to, .. } => Some((*from, *to)),
        _ => None,
    };
    events.iter().filter_map(pulse).collect()
}

fn block(snapshot: &Snapshot, number: u8) -> &BlockView {
    snapshot.blocks.iter().find(|block| block.hash == hash(number)).expect("it is shown")
}

#[test]
fn all_events_survive_json() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, Some(2)), &[2, 0], START_MS + 5);
    model.accepted(1, Txid::from_bytes([9; 32]), Amount::from_notches(7), 200, START_MS + 6);
    model.notice("<script>");
    let mut events = model.drain(START_MS + 1000);
    events.push(Event::State(Box::new(model.snapshot(START_MS))));
    let text = serde_json::to_string(&events).expect("JSON");
    assert_eq!(serde_json::from_str::<Vec<Event>>(&text).expect("the same"), events);
    let state: Value = serde_json::to_value(events.last()).expect("JSON");
    assert_eq!((&state["type"], &state["network"]["spacing_seconds"]), (&json!("state"), &json!(3)));
    assert_eq!(state["nodes"][2]["name"], "node-3");
    assert_eq!(state["links"][0], json!({ "a": 0, "b": 1, "state": "up" }));
    assert_eq!(state["payments"][0]["fee"], 7);
    assert_eq!(state["blocks"][1]["miner"], "node-3");
}

#[test]
fn the_branch_with_more_work_is_the_best() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[0, 1, 2, 3], START_MS + 1000);
    // Two halves of a split network.
    spread(&mut model, &described(2, Some(1), 2, Some(0)), &[0, 1], START_MS + 3000);
    spread(&mut model, &described(3, Some(1), 2, Some(3)), &[2, 3], START_MS + 3500);
    let snapshot = model.snapshot(START_MS + 4000);
    assert_eq!(snapshot.intervals.seconds, [2.0], "of equals, the first seen is the best");
    spread(&mut model, &described(4, Some(3), 3, Some(3)), &[2, 3], START_MS + 6000);
    assert_eq!(model.snapshot(START_MS).intervals.seconds, [2.5, 2.5]);
    let blocks = |miner: &str| {
        let shares = model.snapshot(START_MS).shares;
        shares.iter().find(|share| share.miner == miner).map(|share| share.blocks)
    };
    assert_eq!((blocks("node-1"), blocks("node-4"), blocks("node-2")), (Some(1), Some(2), Some(0)));
    // The halves are joined. The one with less work discards a block, which the page still shows.
    model.drain(START_MS + 6000);
    model.connected(0, hash(4), START_MS + 7000);
    model.tip(0, hash(4), Height::new(3), 1);
    let events = model.drain(START_MS + 7001);
    let tip = Event::Tip { node: 0, hash: hash(4), height: Height::new(3), reorg_depth: 1 };
    assert!(events.contains(&tip), "{events:?}");
    let snapshot = model.snapshot(START_MS + 8000);
    assert_eq!((block(&snapshot, 2).prev, block(&snapshot, 3).prev), (hash(1), hash(1)));
    assert_eq!(snapshot.nodes[0].tip, Some(hash(4)));
    assert_eq!(block(&snapshot, 4).seen_ms, START_MS + 6000);
}

#[test]
fn old_blocks_have_the_time_of_their_header() {
    let mut model = model();
    model.block(&described(1, Some(0), 1, None), START_MS);
    assert_eq!(block(&model.snapshot(START_MS), 1).seen_ms, 1_700_000_001_000);
    assert!(!model.wants(&hash(1), Height::new(1), START_MS));
    assert!(model.wants(&hash(2), Height::new(2), START_MS));
    assert!(!model.wants(&hash(2), Height::new(2), START_MS), "another observer reads it");
    assert!(model.wants(&hash(2), Height::new(2), START_MS + 10_000), "that observer may have failed");
}

#[test]
fn missing_blocks_are_read_again() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, None), &[0], START_MS);
    // An observer reads a new tip and fails before its parents.
    model.block(&described(4, Some(3), 4, None), START_MS + 10);
    assert!(model.wants(&hash(3), Height::new(3), START_MS + 10));
    let missing = |model: &mut ViewModel| model.first_missing(hash(4), Height::new(4), START_MS + 11);
    assert_eq!(missing(&mut model), None, "it is being read");
    model.not_described(&hash(3));
    assert_eq!(missing(&mut model), Some(hash(3)), "the next observer reads it");
    model.block(&described(3, Some(2), 3, None), START_MS + 12);
    assert_eq!(missing(&mut model), Some(hash(2)));
    model.block(&described(2, Some(1), 2, None), START_MS + 13);
    assert_eq!(missing(&mut model), None, "all are known down to genesis");
    assert_eq!(model.first_missing(hash(9), Height::new(5), START_MS + 14), Some(hash(9)), "the tip itself");
}

#[test]
fn a_known_header_becomes_a_complete_block() {
    let mut model = model();
    let full = Described { transactions: 3, ..described(1, Some(0), 1, Some(2)) };
    let header = Described { transactions: 0, miner: None, txids: vec![], ..full.clone() };
    model.block(&header, START_MS);
    let seen_ms = block(&model.snapshot(START_MS), 1).seen_ms;
    assert!(model.wants(&hash(1), Height::new(1), START_MS + 1));
    model.not_described(&hash(1));
    assert_eq!(model.first_missing(hash(1), Height::new(1), START_MS + 2), Some(hash(1)));
    model.drain(START_MS + 3);
    model.connected(0, hash(1), START_MS + 4);
    model.block(&full, START_MS + 4);
    let events = model.drain(START_MS + 5);
    assert!(
        events.iter().any(|event| matches!(event, Event::Block { block } if block.transactions == 3)),
        "{events:?}"
    );
    // Another node that has only the header changes nothing.
    model.block(&header, START_MS + 6);
    let snapshot = model.snapshot(START_MS);
    let first = block(&snapshot, 1);
    assert_eq!((first.transactions, first.miner.as_deref(), first.seen_ms), (3, Some("node-3"), seen_ms));
    assert!(!model.wants(&hash(1), Height::new(1), START_MS + 9000));
}

#[test]
fn old_heights_are_forgotten() {
    let mut model = model();
    for number in 1..=200_u8 {
        let now_ms = START_MS + u64::from(number) * 1000;
        spread(&mut model, &described(number, Some(number - 1), number, Some(1)), &[0, 1], now_ms);
    }
    let snapshot = model.snapshot(START_MS);
    assert_eq!(snapshot.blocks.len(), 60);
    assert_eq!(snapshot.blocks[0].height.get(), 141);
    assert_eq!(snapshot.intervals.seconds, [1.0; 100]);
    assert_eq!(snapshot.shares[1].blocks, 100);
    assert!(!model.wants(&hash(250), Height::new(20), START_MS), "they are not read again");
}

#[test]
fn waiting_events_do_not_pile_up() {
    let mut model = model();
    for number in 0..EVENTS_WAITING + 10 {
        model.notice(&number.to_string());
    }
    assert!(matches!(&model.drain(START_MS)[..], [Event::State(_)]));
    assert!(model.drain(START_MS).is_empty());
    for number in 0..10_000_u32 {
        let mut id = [0; 32];
        id[..4].copy_from_slice(&number.to_le_bytes());
        model.accepted(1, Txid::from_bytes(id), Amount::ZERO, 1, START_MS);
    }
    let events = model.drain(START_MS);
    assert!(events.len() < 100, "{}", events.len());
    assert_eq!(model.snapshot(START_MS).payments.len(), 20);
}

#[test]
fn a_pause_of_the_network_is_no_interval() {
    let mut model = model();
    // From before the model was created.
    model.block(&described(1, Some(0), 1, None), START_MS);
    model.tip(0, hash(1), Height::new(1), 0);
    spread(&mut model, &described(2, Some(1), 2, None), &[0], START_MS + 5000);
    spread(&mut model, &described(3, Some(2), 3, None), &[0], START_MS + 7000);
    assert_eq!(model.snapshot(START_MS).intervals.seconds, [2.0]);
}

#[test]
fn nobody_waits_while_the_miners_rest() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, None), &[0], START_MS);
    model.speed(0.0, START_MS + 1000);
    model.speed(0.5, START_MS + 61_000);
    spread(&mut model, &described(2, Some(1), 2, None), &[0], START_MS + 65_000);
    model.speed(1.0, START_MS + 65_000);
    spread(&mut model, &described(3, Some(2), 3, None), &[0], START_MS + 70_000);
    assert_eq!(model.snapshot(START_MS).intervals.seconds, [3.0, 5.0], "a second, and four at half speed");
}

#[test]
fn a_slowed_miner_keeps_its_own_limit() {
    let mut model = model();
    model.speed(0.25, 0);
    model.report(1, &Report { limit: Some(25.0), ..report(1, 0, hash(0)) });
    assert_eq!((model.snapshot(START_MS).speed, model.snapshot(START_MS).nodes[1].limit), (0.25, Some(100.0)));
    model.limited(1, 60.0);
    assert_eq!(model.snapshot(START_MS).nodes[1].limit, Some(60.0));
}

#[test]
fn a_restore_reaches_the_pages_as_one_state() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[0, 1, 2, 3], START_MS);
    model.start_again(START_MS);

    for node in 0..4 {
        model.report(node, &report(node, 0, hash(0)));
    }
    assert!(model.drain(START_MS).is_empty());

    model.block(&described(0, None, 0, None), START_MS);
    let events = model.drain(START_MS);
    let [Event::State(state)] = &events[..] else { panic!("{events:?}") };
    assert_eq!(Vec::from_iter(state.blocks.iter().map(|block| block.hash)), [hash(0)]);
    assert_eq!(state.restored_ms, Some(START_MS));
}

#[test]
fn a_node_lists_its_recent_other_tips() {
    let mut model = model();
    model.block(&described(200, Some(0), 200, None), START_MS);
    model.tip(0, hash(200), Height::new(200), 0);

    let tips = [1, 190, 195].map(|height| (Height::new(height.into()), hash(height)));
    model.set_other_tips(0, &tips.into());

    assert_eq!(model.snapshot(START_MS).nodes[0].other_tips, [hash(195), hash(190)]);
}

#[test]
fn a_node_remembers_a_lost_payment_until_killed() {
    let mut model = model();
    let txid = Txid::from_bytes([7; 32]);
    for (node, reason) in [(1, RemovalReason::Expired), (2, RemovalReason::Conflict)] {
        model.accepted(node, txid, Amount::ZERO, 100, START_MS);
        model.removed(node, &txid, reason);
    }
    assert_eq!(model.snapshot(START_MS).payments[0].lost_at, [2]);

    model.process(2, None, None, None);
    assert!(model.snapshot(START_MS).payments[0].lost_at.is_empty());
}
