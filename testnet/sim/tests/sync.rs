//! Nodes that start late, crash or are slow.

use tally_node_core::node::limits::DEFAULT_TRICKLE_MEAN_MS;
use tally_node_core::testing;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_sim::network::{Link, Network, Topology};
use tally_sim::world::host::Death;
use tally_sim::world::{Event, World, WorldConfig, checkers};

fn world(seed: u64, hosts: usize, links: Vec<Link>, delay_ms: u64) -> World {
    World::new(WorldConfig {
        trickle_mean_ms: DEFAULT_TRICKLE_MEAN_MS,
        ..WorldConfig::new(seed, hosts, links, Network::constant(delay_ms))
    })
}

fn star(hosts: usize) -> Vec<Link> {
    Topology::Star.links(hosts, &mut tally_primitives::random::Random::new(0))
}

fn assert_sound(world: &World) {
    assert_eq!(checkers::agreement(world), Vec::<String>::new());
    assert_eq!(checkers::stores(world), Vec::<String>::new());
    assert_eq!(checkers::validity(world), Vec::<String>::new());
    assert_eq!(checkers::mempools(world), Vec::<String>::new());
    assert_eq!(world.violations(), Vec::<String>::new());
}

#[test]
#[ignore = "long"]
fn a_late_node_downloads_from_several_peers() {
    // Hosts 1 and 2 call host 0; host 3, the late one, calls all of them.
    let links = vec![(1, 0), (2, 0), (3, 0), (3, 1), (3, 2)];
    let mut world = world(1, 4, links, 20);
    world.schedule(0, Event::Crash { host: 3, death: Death::AfterOutputs(0) });
    world.run(10);
    for _ in 0..700 {
        world.mine_on(0);
        world.run(100);
    }
    world.run(10_000);
    assert_eq!((world.height(1), world.height(3)), (700, 0));
    let before = world.log().events();
    world.start(3);
    world.run(20_000);
    assert_eq!(world.height(3), 700, "blocks from three peers, in 20 seconds");
    assert!(world.log().events() > before);
    assert_sound(&world);
}

#[test]
fn crashes_during_initial_sync_lose_nothing() {
    let mut world = world(2, 2, star(2), 5);
    world.schedule(0, Event::Crash { host: 1, death: Death::AfterOutputs(0) });
    world.run(10);
    for _ in 0..300 {
        world.mine_on(0);
        world.run(10);
    }
    let mut best = 0;
    for outputs in 1..=40 {
        world.start(1);
        world.schedule(0, Event::Crash { host: 1, death: Death::AfterOutputs(outputs * 3) });
        world.run(1_000);
        world.schedule(0, Event::Crash { host: 1, death: Death::AfterOutputs(0) });
        world.run(10);
        world.start(1);
        assert!(world.height(1) >= best, "what was committed is there after a crash");
        best = world.height(1);
        world.schedule(0, Event::Crash { host: 1, death: Death::AfterOutputs(0) });
        world.run(10);
    }
    world.calm();
    world.run(120_000);
    assert_eq!(world.height(1), 300);
    assert_sound(&world);
}

#[test]
fn a_child_overtakes_its_parent_on_the_network() {
    // Host 0 is between hosts 1 and 2, so the parent needs two trips to host 2.
    let mut world = world(3, 3, vec![(0, 1), (2, 0)], 30);
    world.run(2_000);
    let params = testing::params();
    let parent = testing::pay_on(&params, &testing::allocations(&params)[0], 5_000);
    let child = testing::pay_on(&params, &testing::outputs_of(&parent)[0], 5_000);
    // Host 1 announces both in order. Host 2 gets the child directly, before anything else has reached it.
    assert!(world.submit(1, parent.clone()) && world.submit(1, child.clone()));
    assert!(!world.submit(2, child.clone()), "its parent is unknown there");
    world.run(5_000);
    for host in 0..3 {
        let pool = world.node(host).expect("it runs").mempool();
        assert!(pool.contains(&parent.txid()) && pool.contains(&child.txid()), "host {host}");
    }
    assert_sound(&world);
}

#[test]
fn a_payment_reaches_every_mempool_within_a_second() {
    let links = Topology::Line.links(5, &mut tally_primitives::random::Random::new(0));
    let mut slowest = 0;
    for seed in 0..20 {
        let mut world = world(seed, 5, links.clone(), 1);
        world.run(2_000);
        let params = testing::params();
        let payment = testing::pay_on(&params, &testing::allocations(&params)[0], 5_000);
        let txid = payment.txid();
        assert!(world.submit(0, payment));
        let mut waited = 0;
        while !(0..5).all(|host| world.node(host).is_some_and(|node| node.mempool().contains(&txid))) {
            world.run(10);
            waited += 10;
            assert!(waited < 1_000, "seed {seed}: not everywhere after {waited} ms");
        }
        slowest = slowest.max(waited);
    }
    assert!(slowest > 100, "{slowest} ms: where is the delay that hides the sender?");
}

#[test]
fn the_checkers_see_what_is_wrong() {
    let mut world = world(6, 2, Vec::new(), 1);
    world.run(1_000);
    assert_sound(&world);
    world.mine_on(0);
    assert_eq!(checkers::agreement(&world).len(), 1, "two hosts without a link do not agree");
    world.schedule(0, Event::Crash { host: 1, death: Death::AfterOutputs(0) });
    world.run(1);
    assert_eq!(checkers::agreement(&world), ["host 1 does not run"]);
}

#[test]
fn the_validator_sees_wrong_verdicts() {
    let params = testing::params();
    let mut test = testing::TestChain::new();
    let blocks = test.mine(3, 0);
    test.offer(&test.next().claim(Amount::MAX_SUPPLY).build()).unwrap_err();
    assert_eq!(checkers::compare_with_validator(&params, &[&test.chain]), Ok(()));

    let stricter = Params { halving_interval: 2, ..Params::clone(&params) };
    let found = checkers::compare_with_validator(&stricter, &[&test.chain]).unwrap_err();
    assert!(found.starts_with("a node accepted block 2, which breaks BLK-06"), "{found}");

    test.chain.invalidate_block(&blocks[2].hash()).unwrap();
    let found = checkers::compare_with_validator(&params, &[&test.chain]).unwrap_err();
    assert_eq!(found, "a node refused block 3, which is valid");
}
