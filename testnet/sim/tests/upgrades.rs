//! New rules in networks that run: nodes upgrade at random moments, and all agree in the end.

use std::collections::BTreeSet;

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tally_primitives::deployment::{Deployment, DeploymentState, RuleChange};
use tally_primitives::random::Random;
use tally_primitives::units::Height;
use tally_sim::network::{Latency, Network, Topology, all_linked};
use tally_sim::scenario::settle;
use tally_sim::world::{Event, Miner, World, WorldConfig};
use tally_testing::rounds;

const WINDOW: u32 = 8;

fn deployment() -> Deployment {
    Deployment {
        name: RuleChange::FilterCommitments,
        bit: 3,
        start: Height::new(WINDOW),
        end: Height::new(1_000 * WINDOW),
        threshold: 6,
        window: WINDOW,
    }
}

/// A world whose hosts listed in `old` lack the new rule.
fn world(seed: u64, hosts: usize, old: BTreeSet<usize>, network: Network) -> World {
    let mut random = Random::new(seed);
    let links = Topology::Random { extra_links: hosts }.links(hosts, &mut random);
    World::new(WorldConfig {
        deployments: vec![deployment()],
        old_rules: old,
        ..WorldConfig::new(seed, hosts, links, network)
    })
}

fn state(world: &World, host: usize) -> Option<DeploymentState> {
    world.node(host)?.chain().deployments().first().map(|(_, status)| status.state)
}

fn upgrade_at_random(seed: u64) {
    let mut random = Random::new(seed ^ 0x7570_6772);
    let hosts = 3 + random.index(5);
    let old: BTreeSet<usize> = (0..hosts).filter(|_| random.chance(2, 3)).collect();
    let network = Network { latency: Latency::Constant { millis: random.between(1, 800) }, ..Network::constant(1) };
    let mut world = world(seed, hosts, old.clone(), network);
    world.start_mining(Miner::equal(hosts, 4_000));
    world.start_payments(3_000);
    for host in old {
        world.schedule(random.between(0, 300_000), Event::Upgrade { host });
    }
    world.run(600_000);
    world.calm();
    settle(&mut world);
    assert_eq!(world.violations(), [""; 0], "seed {seed}");
    assert!(world.agrees(), "seed {seed}: the nodes have different tips");
    for host in 0..hosts {
        assert_eq!(state(&world, host), Some(DeploymentState::Active), "seed {seed}, host {host}");
    }
}

#[test]
#[ignore = "long"]
fn worlds_with_random_upgrades_agree() {
    (0..u64::from(rounds(40))).into_par_iter().for_each(upgrade_at_random);
}

#[test]
fn a_violation_lasts_until_the_others_have_more_work() {
    let mut world = World::new(WorldConfig {
        deployments: vec![deployment()],
        old_rules: BTreeSet::from([4]),
        ..WorldConfig::new(5, 5, all_linked(5), Network::constant(10))
    });
    world.run(1_000);
    for _ in 0..3 * WINDOW {
        world.mine_on(0);
        world.run(1_000);
    }
    assert_eq!(state(&world, 0), Some(DeploymentState::Active));
    let (wrong, _) = world.mine_wrong_on(4).expect("the node runs");
    world.run(1_000);
    let tip = |world: &World, host: usize| world.node(host).map(|node| node.chain().tip().hash);
    assert_eq!(tip(&world, 4), Some(wrong), "the old node sees nothing wrong");
    assert!((0..4).all(|host| tip(&world, host) != Some(wrong)), "the others refuse it");
    world.forgive();
    world.run(100_000);
    for _ in 0..2 {
        world.mine_on(1);
        world.run(100_000);
    }
    assert!(world.agrees() && tip(&world, 4) != Some(wrong));
}
