//! Seeded races of [`AttackState`] without nodes, under the difficulty rule of a local testnet.

use tally_consensus::difficulty::next_bits;
use tally_net::network::rules;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::random::Random;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_testnet_core::attack::formula::{probability, terms};
use tally_testnet_core::attack::{AttackState, Chains, PrivateBlock, Step, Terms};
use tally_testnet_core::words::whole;

/// Of the honest miners, in H/s.
const HASH_RATE: u32 = 400_000;

/// By this height, the difficulty has drifted from its start.
const FORK: Height = Height::new(200);

/// The tip of a branch. Block 1 has the time 0.
#[derive(Clone, Copy)]
struct Tip {
    height: Height,
    work: Work,
    found_ms: u64,
}

impl Tip {
    fn next(self, params: &Params, hash_rate: f64, random: &mut Random) -> Tip {
        let height = self.height.next();
        let time = u32::try_from(self.found_ms / 1_000).expect("a short race");
        let work = next_bits(params, height, time, Some(0)).to_target().expect("a target").work();

        let mean_ms = whole(1_000.0 * work.to_f64() / hash_rate) as u64;
        Tip { height, work: self.work + work, found_ms: self.found_ms + random.exponential(mean_ms) }
    }
}

fn she_publishes(params: &Params, terms: Terms, random: &mut Random) -> bool {
    let honest_rate = f64::from(HASH_RATE);
    let her_rate = honest_rate * terms.share / (1.0 - terms.share);

    let mut fork = Tip { height: Height::new(1), work: Work::default(), found_ms: 0 };
    while fork.height < FORK {
        fork = fork.next(params, honest_rate, random);
    }

    let hash = BlockHash::from_bytes([1; 32]);
    let payment = Transaction::coinbase(FORK, b"", Vec::new());
    let mut attack = AttackState::new(terms, probability(&terms), 0);
    attack.race.start_at(FORK, hash);
    attack.paid(&payment, &payment);

    let mut chains = Chains { honest: (FORK, fork.work), published: Some(false), ..Chains::default() };
    let mut honest = fork.next(params, honest_rate, random);
    let mut hers = fork.next(params, her_rate, random);
    loop {
        if hers.found_ms < honest.found_ms {
            chains.blocks.push(PrivateBlock { hash, prev: hash, height: hers.height });
            chains.work = hers.work;
            hers = hers.next(params, her_rate, random);
        } else {
            chains.honest = (honest.height, honest.work);
            chains.add_honest_tip(honest.height, honest.work);
            chains.confirmations += 1;
            honest = honest.next(params, honest_rate, random);
        }

        attack.race.see(chains.clone());
        if attack.race.due() == Step::Ship {
            attack.ship();
        }
        match attack.race.due() {
            Step::Wait => {}
            step => return step == Step::Publish,
        }
    }
}

#[test]
fn a_changing_difficulty_hardly_moves_the_odds() {
    const RACES: u32 = 5_000;
    let params = rules::fresh(HASH_RATE.into(), 3).expect("rules");
    let terms = terms(0.3, 3, None);

    let mut random = Random::new(1);
    let wins = (0..RACES).filter(|_| she_publishes(&params, terms, &mut random)).count();

    let measured = wins as f64 / f64::from(RACES);
    let stated = probability(&terms);
    println!("she won {measured:.4} of the races; the attack states {stated:.4}");
    assert!((measured - stated).abs() < 0.02);
}
