//! The eclipse attack: the attacker is all peers of one node, and spends a coin twice.

use tally_primitives::units::Height;
use tally_testnet_core::attack::Eclipse;

use crate::play::attackers::{ATTACKER, DoubleSpend, Kind, MERCHANT, counted};
use crate::play::hosts::{SPARE_HOSTS, honest_nodes, running_node, spare_host};
use crate::play::{Done, Play, Refusal};

/// The attacker's part of the whole hash rate. With less, the victim would notice how slow its blocks are.
const SHARE_PERCENT: u32 = 30;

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

impl Play {
    pub(in crate::play) fn start_eclipse(&mut self, victim: usize) -> Result<Done, Refusal> {
        self.check_attacker(SHARE_PERCENT)?;
        let fork = running_node(&self.world, victim)?.chain().tip().height;
        self.begin_attacking(Kind::Eclipse);
        self.topology.isolate(&mut self.world, victim);
        let peers: Vec<usize> = (0..SPARE_HOSTS).map(|number| spare_host(&self.world, number)).collect();
        for (number, peer) in peers.iter().enumerate() {
            let calls = [&[victim], &peers[..number]].concat();
            self.world.start_copy(*peer, victim, &calls);
        }
        let is_merchant = |(number, home): (usize, usize)| (number != ATTACKER && home == victim).then_some(number);
        let homes = self.people().iter().map(|person| person.home).enumerate();
        let merchant = homes.filter_map(is_merchant).next().unwrap_or(MERCHANT);
        let witness = honest_nodes(&self.world).into_iter().find(|node| *node != victim);
        // The attacker may have no money.
        let both = self.deceive(merchant, victim, &peers).ok();
        let shown = Eclipse {
            victim,
            started_ms: self.date_ms(self.now_ms()),
            payment: both.as_ref().map(|both| both.payment.txid()),
            conflict: both.as_ref().map(|both| both.conflict.txid()),
            ..Eclipse::default()
        };
        self.mining.add_attacker(&mut self.world, peers[0], SHARE_PERCENT);
        self.attacker.eclipse = Some(Siege { shown, is_over: false, peers, confirmations_seen: 0, fork, witness });
        self.follow([victim].into_iter().chain(witness));
        Ok(Done::Changed)
    }

    /// Makes both payments, each to those who shall see it.
    fn deceive(&mut self, merchant: usize, victim: usize, peers: &[usize]) -> Result<DoubleSpend, Refusal> {
        let both = self.sign_twice(merchant, victim)?;
        for host in peers.iter().copied().chain([victim]) {
            self.world.hand_in(host, both.payment.clone());
        }
        let others: Vec<usize> = honest_nodes(&self.world).into_iter().filter(|node| *node != victim).collect();
        for node in &others {
            self.world.hand_in(*node, both.conflict.clone());
        }
        self.tell_payments(&both, merchant, victim, others.first().copied().unwrap_or(victim));
        Ok(both)
    }

    pub(in crate::play) fn end_eclipse(&mut self) -> Result<Done, Refusal> {
        self.check_at_work(Kind::Eclipse)?;
        self.end_attacking();
        let Some(siege) = &mut self.attacker.eclipse else {
            return Ok(Done::Changed);
        };
        siege.is_over = true;
        let (victim, witness) = (siege.shown.victim, siege.witness);
        self.topology.end_isolation(&mut self.world);
        // What happens to the payment now is the point of it all.
        self.follow([victim].into_iter().chain(witness));
        Ok(Done::Changed)
    }

    /// The victim or the others have a new tip.
    pub(super) fn watch_victim(&mut self) {
        let Some(Siege { shown: Eclipse { victim, payment, .. }, fork, witness, .. }) = &self.attacker.eclipse else {
            return;
        };
        let confirmations = payment.map_or(0, |payment| self.confirmations(*victim, &payment, *fork));
        let victim_blocks = counted(self.blocks_above(*victim, *fork).len());
        let honest_blocks = witness.map_or(0, |witness| counted(self.blocks_above(witness, *fork).len()));
        if let Some(Siege { shown, confirmations_seen, .. }) = &mut self.attacker.eclipse {
            *confirmations_seen = confirmations.max(*confirmations_seen);
            (shown.confirmations, shown.victim_blocks, shown.honest_blocks) =
                (confirmations, victim_blocks, honest_blocks);
        }
    }
}
