//! The eclipse attack: the attacker controls all peers of one node, and spends a coin twice.

use tally_primitives::units::Height;
use tally_testnet_core::attack::Eclipse;

use crate::play::attackers::chains::{block_count, blocks_above, confirmations};
use crate::play::attackers::double_spend::{ATTACKER, DoubleSpend, MERCHANT};
use crate::play::hosts::{SPARE_HOSTS, date_ms, honest_nodes, spare_host};
use crate::play::mining::Mining;
use crate::play::people::People;
use crate::play::topology::Topology;
use crate::world::World;

/// The attacker's part of the whole hash rate. With less, the victim would notice how slow its blocks are.
pub(super) const SHARE_PERCENT: u32 = 30;

/// The eclipse under way, or the last one: all peers of a node belong to the attacker, so the node sees the chain that
/// the attacker shows.
///
/// How an attacker becomes all peers of a node is the question of the lab `eclipse`. Here it has
/// happened. The attacker pays the merchant who asks this node, and pays the same coin back to herself where everybody
/// else can see it. Her miner finds the blocks that confirm the payment, for the victim alone.
#[derive(Clone, Debug)]
pub struct Siege {
    /// What a stage shows.
    pub shown: Eclipse,
    pub is_over: bool,
    /// The attacker's nodes: all peers that the victim has.
    pub peers: Vec<usize>,
    /// The most confirmations of the payment that the victim has seen.
    pub confirmations_seen: u32,
    fork: Height,
    /// A node that sees the honest chain.
    witness: Option<usize>,
}

impl Siege {
    /// Replaces the peers of a running node by the attacker's hosts.
    pub(super) fn start(
        world: &mut World,
        mining: &mut Mining,
        people: &People,
        topology: &mut Topology,
        victim: usize,
    ) -> Siege {
        let fork = Height::new(world.height(victim));
        let witness = honest_nodes(world).into_iter().find(|node| *node != victim);

        topology.isolate(world, victim);
        let peers: Vec<usize> = (0..SPARE_HOSTS).map(|index| spare_host(world, index)).collect();
        for (index, peer) in peers.iter().enumerate() {
            let outbound = [&[victim], &peers[..index]].concat();
            world.start_copy(*peer, victim, &outbound);
        }

        let mut shown = Eclipse { victim, started_ms: date_ms(world.now().as_millis()), ..Eclipse::default() };
        // The attacker may have no money.
        if let Ok(double_spend) = DoubleSpend::sign(world, people, merchant_at(people, victim), victim) {
            submit_to_both_sides(world, &double_spend, victim, &peers);
            shown.payment = Some(double_spend.payment.txid());
            shown.conflict = Some(double_spend.conflict.txid());
        }

        mining.add_attacker(world, peers[0], SHARE_PERCENT);

        let siege = Siege { shown, is_over: false, peers, confirmations_seen: 0, fork, witness };
        siege.follow_chains(world);
        siege
    }

    /// Connects the victim to its honest peers again.
    pub(super) fn stop(&mut self, world: &mut World, topology: &mut Topology) {
        self.is_over = true;
        topology.end_isolation(world);

        // What happens to the payment now is the point of it all.
        self.follow_chains(world);
    }

    /// The victim or the others have a new tip.
    pub(super) fn observe_chains(&mut self, world: &World) {
        let Eclipse { victim, payment, .. } = self.shown;

        self.shown.confirmations = payment.map_or(0, |payment| confirmations(world, victim, &payment, self.fork));
        self.confirmations_seen = self.confirmations_seen.max(self.shown.confirmations);

        self.shown.victim_blocks = self.blocks_since_fork(world, victim);
        self.shown.honest_blocks = self.witness.map_or(0, |witness| self.blocks_since_fork(world, witness));
    }

    fn blocks_since_fork(&self, world: &World, node: usize) -> u32 {
        block_count(blocks_above(world, node, self.fork).len())
    }

    fn follow_chains(&self, world: &mut World) {
        world.follow([self.shown.victim].into_iter().chain(self.witness));
    }
}

/// The person who is deceived: the first one whose home is the victim, or else the usual merchant.
fn merchant_at(people: &People, victim: usize) -> usize {
    let mut all = people.all().iter().enumerate();
    all.position(|(index, person)| index != ATTACKER && person.home == victim).unwrap_or(MERCHANT)
}

/// The victim and its peers get the payment. All other nodes get the conflicting transaction.
fn submit_to_both_sides(world: &mut World, double_spend: &DoubleSpend, victim: usize, peers: &[usize]) {
    for host in peers.iter().copied().chain([victim]) {
        world.hand_in(host, double_spend.payment.clone());
    }

    let others: Vec<usize> = honest_nodes(world).into_iter().filter(|node| *node != victim).collect();
    for node in &others {
        world.hand_in(*node, double_spend.conflict.clone());
    }

    double_spend.report(world, victim, others.first().copied().unwrap_or(victim));
}
