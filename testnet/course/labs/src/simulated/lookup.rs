//! How many hops does it take to find an identity among n nodes, and what does it cost to surround one?
//!
//! **Hops.** The target is in one bucket of the node that is asked, which knows k of all nodes that belong there. If m
//! others do, the target is among the known ones with the probability k / (m + 1). Otherwise the closest of the k is
//! asked next. It has j more bits in common with the target than the last one, and P(j > i) = 1 − (1 − 2^−i)^k. Each of
//! the m − k unknown nodes then belongs into the next bucket with the probability 2^−j. So the hops from there on are
//!
//! H(m) = 1 + max(0, 1 − k / (m + 1)) · E H(Binomial(m − k, 2^−j))
//!
//! With k = 8 a hop gains 4.4 bits in the mean, so the hops grow like log₂ n / 4.4.
//!
//! **Surrounding.** An identity is a public key, so an attacker tries T keys and keeps those closest to her victim.
//! Every order of all n + T distances is equally likely. So the c closest nodes are all hers with the probability
//!
//! Π (T − i) / (n + T − i) for i from 0 to c − 1, which is nearly (T / (n + T))^c
//!
//! A look-up counts only two nodes of each network. That changes nothing in this formula, but she needs addresses in
//! c / 2 networks, however many keys she tries.
//!
//! Experiment: real [`Table`]s and [`Lookup`]s among random identities. Every node answers truthfully, the attacker's
//! too. Measured: the hops, and who is closest to the victim in its own look-up.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use tally_meet::limits::{BUCKET_SIZE, CLOSEST_MEETING_POINTS, MAX_PER_GROUP};
use tally_meet::lookup::Lookup;
use tally_meet::table::{Contact, Id, Table};
use tally_primitives::random::Random;
use tally_wire::groups::{AddressGroups, Scope};

use crate::lab::{
    About, Axis, Comparison, Estimate, Lab, Row, Run, Series, Share, Uncertain, all_allow, mean_of, whole,
};
use crate::simulated::eclipse::all_hostile;

/// Look-ups in each world whose hops are counted.
const LOOKUPS: usize = 20;

/// Networks that the attacker needs for all places.
const ENOUGH_NETWORKS: usize = BUCKET_SIZE.div_ceil(MAX_PER_GROUP);

const GROUPS: AddressGroups = AddressGroups::Public;

#[derive(Clone, Copy, Debug)]
pub struct LookupLab {
    /// Keys that the attacker tries for each honest node.
    pub keys: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    hops: [f64; LOOKUPS],
    /// Questions of a whole look-up, which goes on until the closest nodes have all answered.
    questions: usize,
    /// Which of the victim's closest nodes are hostile, if the attacker has enough networks.
    hostile: Vec<bool>,
    /// How many are, if she has one network.
    places_from_one_network: usize,
}

impl Lab for LookupLab {
    /// Honest nodes.
    type Point = usize;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "lookup",
        parameter: "nodes",
        quantity: "hops until a look-up reaches an identity",
        rule: "hops within the 99.9 % interval (Student's t), attacks by the binomial distribution, and no network has more than its share",
        title: "Hops of a look-up",
        x: Axis::logarithmic("public nodes"),
        y: Axis::linear("hops"),
    };

    fn experiment(&self, nodes: &usize, run: Run) -> Sample {
        let mut random = run.random();
        let mut ids: Vec<u64> = (0..*nodes).map(|_| random.next_u64()).collect();
        ids.sort_unstable();
        let mut net = Nodes { ids, hostile: Vec::new(), hostile_networks: ENOUGH_NETWORKS };
        let hops = [(); LOOKUPS].map(|()| net.count_hops(random.next_u64(), random.index(*nodes)).into());
        let victim = random.next_u64();
        let questions = net.look_up(random.next_u64(), victim).answers();

        net.hostile = closest_keys(victim, self.keys * nodes, &mut random);
        for id in &net.hostile {
            net.ids.insert(net.ids.partition_point(|other| other < id), *id);
        }
        let hostile = net.hostile_around(victim);
        net.hostile_networks = 1;
        let places_from_one_network = net.hostile_around(victim).into_iter().filter(|is_hostile| *is_hostile).count();
        Sample { hops, questions, hostile, places_from_one_network }
    }

    fn row(&self, nodes: &usize, samples: &[Sample]) -> Row {
        let hops = mean_hops(samples).against(expected_hops(*nodes));
        let surrounded = self.attacks_on_closest(BUCKET_SIZE, *nodes, samples);
        let meeting_points_lost = self.attacks_on_closest(CLOSEST_MEETING_POINTS, *nodes, samples);
        let most_from_one_network = samples.iter().map(|sample| sample.places_from_one_network).max().unwrap_or(0);

        let hops_and_attacks_fit = all_allow(&[&hops, &surrounded, &meeting_points_lost]);
        let no_network_exceeds_its_share = most_from_one_network <= MAX_PER_GROUP;
        let pass = hops_and_attacks_fit && no_network_exceeds_its_share;

        Row::new(*nodes as f64, &hops.measured, hops.theory, pass).with([
            ("questions", mean_of(samples, |sample| sample.questions as f64)),
            ("keys_tried", (self.keys * nodes) as f64),
            ("surrounded", surrounded.measured.value()),
            ("surrounded_theory", surrounded.theory),
            ("meeting_points_lost", meeting_points_lost.measured.value()),
            ("meeting_points_lost_theory", meeting_points_lost.theory),
            ("places_from_one_network", most_from_one_network as f64),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        vec![Series::measured(rows), Series::theory(rows)]
    }
}

impl LookupLab {
    /// The share of worlds in which the victim's `closest` nodes are all hostile, among `nodes` honest ones.
    fn attacks_on_closest(&self, closest: usize, nodes: usize, samples: &[Sample]) -> Comparison<Share> {
        let hostile_share = self.keys as f64 / (self.keys + 1) as f64;
        let identities = nodes * (self.keys + 1);
        let theory = all_hostile(hostile_share, identities, closest);

        Share::over(samples, |sample| sample.hostile.iter().take(closest).all(|is_hostile| *is_hostile)).against(theory)
    }
}

fn mean_hops(samples: &[Sample]) -> Estimate {
    // The look-ups within a world show how much its mean varies, even if all worlds have the same mean.
    let variance = mean_of(samples, |sample| Estimate::of(&sample.hops).error.powi(2));
    Estimate::over(samples, |sample| Estimate::of(&sample.hops).mean).with_variance(variance)
}

/// The hops among this many nodes, by the formula above.
pub fn expected_hops(nodes: usize) -> f64 {
    // The asker's own identity is like the best of one.
    hops_after_best_of(1, nodes - 1, &mut BTreeMap::new())
}

/// E H(Binomial(others, 2^−j)), if the next node is the best of some. `known` has the H(m) that were needed before.
fn hops_after_best_of(best_of: usize, others: usize, known: &mut BTreeMap<usize, f64>) -> f64 {
    let mut hops = 0.0;
    for bits in 1..40 {
        let part = 0.5_f64.powi(bits);
        let chance = (1.0 - part).powf(best_of as f64) - (1.0 - 2.0 * part).powf(best_of as f64);
        for (in_bucket, weight) in binomial(others, part) {
            if !known.contains_key(&in_bucket) {
                let missed = 1.0 - BUCKET_SIZE as f64 / (in_bucket + 1) as f64;
                let further =
                    in_bucket.checked_sub(BUCKET_SIZE).map(|left| hops_after_best_of(BUCKET_SIZE, left, known));
                known.insert(in_bucket, 1.0 + further.map_or(0.0, |further| missed * further));
            }
            hops += chance * weight * known[&in_bucket];
        }
    }
    hops
}

/// The likely numbers of hits, with their probabilities. A large mean stands for all: H hardly changes around it.
fn binomial(trials: usize, probability: f64) -> Vec<(usize, f64)> {
    let mean = trials as f64 * probability;
    if mean > 100.0 {
        return vec![(whole(mean), 1.0)];
    }
    let mut weights = vec![(0, (1.0 - probability).powf(trials as f64))];
    for hits in 0..trials.min(whole(mean + 6.0 * mean.sqrt()) + 2) {
        let ratio = (trials - hits) as f64 / (hits + 1) as f64 * probability / (1.0 - probability);
        weights.push((hits + 1, weights[hits].1 * ratio));
    }
    weights
}

/// Tries random keys, and keeps those that are closest to the victim.
fn closest_keys(victim: u64, tries: usize, random: &mut Random) -> Vec<u64> {
    let mut distances = [u64::MAX; BUCKET_SIZE];
    for _ in 0..tries {
        let distance = random.next_u64() ^ victim;
        if distance < distances[BUCKET_SIZE - 1] {
            distances[BUCKET_SIZE - 1] = distance;
            distances.sort_unstable();
        }
    }
    distances.map(|distance| distance ^ victim).to_vec()
}

/// The first 64 bits of an identity are enough to tell all nodes apart.
fn long(id: u64) -> Id {
    Id(std::array::from_fn(|place| id.to_be_bytes().get(place).copied().unwrap_or(0)))
}

fn short(id: Id) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|place| id.0[place]))
}

/// All public nodes. A table is filled only when its node is asked.
struct Nodes {
    /// In order, so the nodes of a bucket are neighbours.
    ids: Vec<u64>,
    hostile: Vec<u64>,
    hostile_networks: usize,
}

impl Nodes {
    /// Each honest node has a network of its own.
    fn contact(&self, place: usize) -> Contact {
        let id = self.ids[place];
        let hostile = self.hostile.iter().position(|hostile| *hostile == id);
        let network = hostile.map_or(ENOUGH_NETWORKS + place, |number| number % self.hostile_networks);
        let ip = ((0x2a00_0000 + network as u128) << 96) | u128::from(id);
        Contact { id: long(id), address: SocketAddr::from((ip.to_be_bytes(), 9_740)) }
    }

    /// What a node knows about a target. Its buckets are filled with random nodes, the closest to the target first,
    /// until the others cannot change the answer.
    fn ask(&self, own: u64, target: u64) -> Vec<Contact> {
        let (mut table, mut random) = (Table::new(long(own), GROUPS), Random::new(own));
        let mut buckets: Vec<(u64, u32)> = (0..64).map(|free_bits| ((own >> free_bits) ^ 1, free_bits)).collect();
        buckets.sort_by_cached_key(|(prefix, free_bits)| (prefix ^ (target >> free_bits)) << free_bits);
        let mut closest = Vec::new();
        for (prefix, free_bits) in buckets {
            let first = self.ids.partition_point(|id| id >> free_bits < prefix);
            let count = self.ids[first..].partition_point(|id| id >> free_bits == prefix);
            let (before, mut offered) = (table.contacts().len(), Vec::new());
            while offered.len() < count && table.contacts().len() < before + BUCKET_SIZE {
                let place = first + random.index(count);
                if !offered.contains(&place) {
                    offered.push(place);
                    table.insert(self.contact(place));
                }
            }
            if count > 0 && table.contacts().len() >= BUCKET_SIZE {
                closest = table.closest(long(target), Scope::Public);
            }
            if closest.len() == BUCKET_SIZE {
                break;
            }
        }
        closest
    }

    /// Asks one node at a time, until the one at this place has answered.
    fn count_hops(&self, asker: u64, place: usize) -> u32 {
        let (target, wanted) = (self.ids[place], self.contact(place));
        let mut lookup = Lookup::new(wanted.id, GROUPS, &self.ask(asker, target));
        while let Some(next) = lookup.next_question().filter(|next| *next != wanted) {
            lookup.answered(next, &self.ask(short(next.id), target));
        }
        lookup.hops_to(wanted).unwrap_or(u32::from(u16::MAX))
    }

    /// A whole look-up, with several open questions as in a real node.
    fn look_up(&self, asker: u64, target: u64) -> Lookup {
        let (mut lookup, mut open) = (Lookup::new(long(target), GROUPS, &self.ask(asker, target)), VecDeque::new());
        loop {
            open.extend(std::iter::from_fn(|| lookup.next_question()));
            let Some(asked) = open.pop_front() else { return lookup };
            lookup.answered(asked, &self.ask(short(asked.id), target));
        }
    }

    /// The victim looks for its own identity, as a node does to find its meeting points.
    fn hostile_around(&self, victim: u64) -> Vec<bool> {
        let closest = self.look_up(victim, victim).closest();
        closest.iter().map(|contact| self.hostile.contains(&short(contact.id))).collect()
    }
}
