//! Which callers get a slot: limits by group and by rate, eviction. Also the upload target, and wrong clocks.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tally_node_core::node::NodeConfig;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::limits::MAX_DISCOURAGED;
use tally_node_core::node::output::Warning;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::testing;
use tally_wire::groups::AddressGroups;
use tally_wire::{InventoryItem, Message, Version};

use crate::bench::{Bench, block};

fn address(text: &str) -> SocketAddr {
    text.parse().expect("an address")
}

fn host(network: u8, number: u16) -> SocketAddr {
    let [high, low] = number.to_be_bytes();
    SocketAddr::from(([60, network, high, low], 40_000))
}

#[test]
fn one_network_gets_a_quarter_of_slots() {
    let mut bench = Bench::new();
    for number in 0..32 {
        let id = bench.connect_at(Direction::Inbound, host(1, number));
        assert_eq!(bench.reason(id), None, "{number}");
    }
    let id = bench.connect_at(Direction::Inbound, host(1, 99));
    assert_eq!(bench.reason(id), Some(&DisconnectReason::GroupFull { max: 32 }));
    let other = bench.connect_at(Direction::Inbound, host(2, 1));
    assert_eq!(bench.reason(other), None);
}

/// A classroom or a testnet on one machine does not limit itself, unless somebody wants to see the limit there.
#[test]
fn local_addresses_are_not_limited() {
    let local = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
    let mut bench = Bench::new();
    let refused = |bench: &mut Bench, count: u16| {
        let ids: Vec<PeerId> = (1..=count).map(|port| bench.connect_at(Direction::Inbound, local(port))).collect();
        ids.iter().filter(|id| bench.reason(**id).is_some()).count()
    };
    assert_eq!(refused(&mut bench, 100), 0);
    let finding = FindingConfig { groups: AddressGroups::All, max_inbound_per_group: 5, ..FindingConfig::default() };
    let mut strict = Bench::with(NodeConfig { finding, ..NodeConfig::default() });
    assert_eq!(refused(&mut strict, 100), 95);
}

#[test]
fn a_reconnect_storm_is_refused() {
    let mut bench = Bench::new();
    let storm = host(1, 1);
    let mut refused = 0;
    for _ in 0..300 {
        let id = bench.connect_at(Direction::Inbound, storm);
        refused += usize::from(bench.reason(id) == Some(&DisconnectReason::TooOften));
        bench.gone(id);
        bench.advance(10);
    }
    assert!(refused >= 300 - 64 - 4, "{refused}");
    let neighbour = bench.connect_at(Direction::Inbound, host(1, 2));
    assert_eq!(bench.reason(neighbour), None);
    bench.advance(60_000);
    let later = bench.connect_at(Direction::Inbound, storm);
    assert_eq!(bench.reason(later), None, "storms pass");
}

/// An attacker opens connections without end, while honest peers do something useful.
#[test]
fn honest_peers_keep_their_slots_against_a_crowd() {
    let mut bench = Bench::with(NodeConfig { max_inbound: 40, trickle_mean_ms: 0, ..NodeConfig::default() });
    let honest: Vec<PeerId> = (0..8).map(|number| bench.caller(host(100 + number, 1))).collect();
    let params = testing::params();
    // Four bring a payment, four bring a block.
    for (coin, id) in honest[..4].iter().enumerate() {
        let payment = testing::pay_on(&params, &testing::allocations(&params)[coin], 1_000);
        bench.receive(*id, Message::Transaction(Arc::new(payment)));
    }
    for id in &honest[4..] {
        let template = bench.node.template(bench.now);
        let mined = testing::mine_template(&template, testing::lock_of(&testing::key(9)), &[]);
        bench.receive(*id, block(&mined));
    }
    assert_eq!(bench.height(), 4);
    for number in 0..400 {
        bench.advance(1_000);
        // The attacker has addresses in sixteen networks.
        bench.caller(host(u8::try_from(number % 16).expect("small"), number));
    }
    for id in honest {
        assert_eq!(bench.reason(id), None);
    }
    assert_eq!(bench.node.peers(bench.now).count(), 40);
}

/// With every slot taken by one network, a newcomer of another still gets in.
#[test]
fn a_newcomer_replaces_one_of_the_crowd() {
    let finding = FindingConfig { max_inbound_per_group: 1_000, ..FindingConfig::default() };
    let mut bench = Bench::with(NodeConfig { max_inbound: 40, finding, ..NodeConfig::default() });
    let crowd: Vec<PeerId> = (0..40).map(|number| bench.caller(host(1, number))).collect();
    let newcomer = bench.caller(host(2, 1));
    assert_eq!(bench.reason(newcomer), None);
    let evicted: Vec<_> = crowd.iter().filter_map(|id| bench.reason(*id)).collect();
    assert_eq!(evicted, [&DisconnectReason::Evicted]);
}

#[test]
fn a_banned_address_drives_nobody_out() {
    let mut bench = Bench::with(NodeConfig { max_inbound: 40, ..NodeConfig::default() });
    let peers: Vec<PeerId> = (0..40).map(|number| bench.caller(host(number, 1))).collect();
    let until = bench.now.saturating_add_millis(3_600_000);
    bench.node.ban(bench.now, "60.99.0.1".parse().expect("a target"), until).expect("new");
    let banned = bench.connect_at(Direction::Inbound, host(99, 1));
    assert_eq!(bench.reason(banned), Some(&DisconnectReason::Banned));
    assert!(peers.iter().all(|id| bench.reason(*id).is_none()));
}

/// A school may have one address for all its nodes. One broken node there must not shut out the others.
#[test]
fn avoided_callers_get_in_while_slots_are_free() {
    let mut bench = Bench::with(NodeConfig { max_inbound: 3, ..NodeConfig::default() });
    let school = |port: u16| SocketAddr::from(([60, 1, 0, 1], port));
    let altered = bench.connect_at(Direction::Inbound, school(1));
    bench.receive(altered, Message::Ping { nonce: 1 });
    assert!(matches!(bench.reason(altered), Some(DisconnectReason::Violation { .. })));
    let neighbours = [bench.caller(school(2)), bench.caller(school(3))];
    let elsewhere = bench.caller(host(2, 1));
    assert!(neighbours.iter().all(|id| bench.reason(*id).is_none()));

    let late = bench.connect_at(Direction::Inbound, school(4));
    assert_eq!(bench.reason(late), Some(&DisconnectReason::Discouraged), "all slots are taken");
    bench.caller(host(3, 1));
    assert_eq!(bench.reason(neighbours[1]), Some(&DisconnectReason::Evicted), "the youngest of them goes first");
    assert_eq!((bench.reason(neighbours[0]), bench.reason(elsewhere)), (None, None));
}

/// All nodes on one machine have the same address, and any of them can name the port of another.
#[test]
fn a_false_port_harms_only_the_caller() {
    let mut bench = Bench::new();
    let local = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
    let version = Version { listen_port: 7_002, ..bench.version() };
    let forger = bench.connect_at(Direction::Inbound, local(50_001));
    for _ in 0..2 {
        bench.receive(forger, Message::Version(Box::new(version.clone())));
    }
    assert!(matches!(bench.reason(forger), Some(DisconnectReason::Violation { .. })));
    assert_eq!(bench.node.avoided(bench.now).count(), 0);
    let honest = bench.connect_at(Direction::Inbound, local(50_002));
    bench.receive(honest, Message::Version(Box::new(Version { nonce: 5, ..version })));
    bench.receive(honest, Message::VersionAck);
    assert!(bench.node.is_ready(honest));
}

#[test]
#[ignore = "long"]
fn avoidance_is_bounded_and_ends() {
    let mut bench = Bench::new();
    for number in 0..12_000_u32 {
        let [_, b, c, d] = number.to_be_bytes();
        let id = bench.connect_at(Direction::Inbound, SocketAddr::from(([20 + b, c, d, 9], 4_000)));
        bench.receive(id, Message::Ping { nonce: 1 });
        bench.advance(1);
    }
    let is_avoided = |bench: &Bench, number: u32| {
        let [_, b, c, d] = number.to_be_bytes();
        let ip = IpAddr::from([20 + b, c, d, 9]);
        bench.node.avoided(bench.now).any(|avoided| avoided.target.ip == ip)
    };
    assert!(is_avoided(&bench, 11_999));
    assert!(!is_avoided(&bench, 0), "the oldest are forgotten");
    assert_eq!(bench.node.avoided(bench.now).count(), MAX_DISCOURAGED);
    bench.advance(24 * 3_600_000);
    assert_eq!(bench.node.avoided(bench.now).count(), 0);
}

#[test]
fn above_the_upload_target_old_blocks_are_refused() {
    let config = NodeConfig { max_upload_per_day: Some(2_000), trickle_mean_ms: 0, ..NodeConfig::default() };
    let mut bench = Bench::with(config);
    let old = bench.mine();
    let month = 30 * 24 * 3_600_000;
    bench.advance(month);
    let recent = bench.mine();
    let ask = |hash| Message::GetData(vec![InventoryItem::Block(hash)]);
    let served = |bench: &mut Bench, id| bench.sent_to(id).iter().any(|message| matches!(message, Message::Block(_)));

    let hungry = bench.caller(host(1, 1));
    bench.sent_to(hungry);
    bench.receive(hungry, ask(old.hash()));
    assert!(served(&mut bench, hungry));
    while bench.node.uploaded_today() < 2_000 {
        bench.receive(hungry, ask(recent.hash()));
    }
    bench.sent_to(hungry);
    bench.receive(hungry, ask(recent.hash()));
    assert!(served(&mut bench, hungry), "recent blocks are always served");
    bench.receive(hungry, ask(old.hash()));
    assert_eq!(bench.reason(hungry), Some(&DisconnectReason::UploadTarget { bytes: 2_000 }));

    // Not in any other form either, since deeply buried blocks are sent whole.
    let compact = Message::GetData(vec![InventoryItem::CompactBlock(old.hash())]);
    let places = Message::GetBlockTransactions { block: old.hash(), indexes: vec![0] };
    for (network, ask_otherwise) in [(3, compact), (4, places)] {
        let sly = bench.caller(host(network, 1));
        bench.sent_to(sly);
        bench.receive(sly, ask_otherwise);
        assert_eq!(bench.reason(sly), Some(&DisconnectReason::UploadTarget { bytes: 2_000 }));
    }

    let wanted = address("61.1.1.1:9740");
    bench.node.add_node(bench.now, wanted).expect("new");
    bench.pump();
    let manual = bench.answer(wanted);
    bench.sent_to(manual);
    bench.receive(manual, ask(old.hash()));
    assert!(served(&mut bench, manual), "a peer that the operator added is served");

    bench.advance(24 * 3_600_000);
    let next_day = bench.caller(host(2, 1));
    bench.sent_to(next_day);
    bench.receive(next_day, ask(old.hash()));
    assert!(served(&mut bench, next_day));
}

#[test]
fn wrong_clocks_of_peers_are_only_reported() {
    let mut bench = Bench::new();
    let before = bench.node.template(bench.now).current_time;
    for number in 0..5 {
        let peer = bench.connect_at(Direction::Outbound, host(number, 1));
        let time = bench.now.saturating_add_millis(3_600_000);
        bench.receive(peer, Message::Version(Box::new(Version { time, ..bench.version() })));
        bench.receive(peer, Message::VersionAck);
        assert_eq!(bench.reason(peer), None);
        assert_eq!(!bench.node.warnings(bench.now).is_empty(), number == 4);
    }
    assert_eq!(bench.node.warnings(bench.now), [Warning::ClockDiffers { ahead_millis: 3_600_000 }]);
    assert_eq!(bench.node.template(bench.now).current_time, before, "our own clock decides");
    // Inbound peers do not count: anybody can open connections.
    let mut other = Bench::new();
    for number in 0..10 {
        let peer = other.connect_at(Direction::Inbound, host(number, 1));
        let time = other.now.saturating_add_millis(3_600_000);
        other.receive(peer, Message::Version(Box::new(Version { time, ..other.version() })));
        other.receive(peer, Message::VersionAck);
    }
    assert_eq!(other.node.warnings(other.now), []);
}

#[test]
fn user_agents_are_cut_to_64_characters() {
    let mut bench = Bench::with(NodeConfig { user_agent: "x".repeat(100), ..NodeConfig::default() });
    let peer = bench.connect_at(Direction::Outbound, host(1, 1));
    let Message::Version(version) = bench.sent_to(peer).remove(0) else { panic!("a Version") };
    assert_eq!(version.user_agent.len(), 64);
    bench.receive(peer, Message::Version(Box::new(Version { user_agent: "y".repeat(128), ..bench.version() })));
    let info = bench.node.peers(bench.now).next().expect("one peer");
    assert_eq!(info.user_agent, "y".repeat(64));
}
