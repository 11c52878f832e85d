//! Which flipped bits does a checksum detect?
//!
//! A frame carries the first four bytes of the payload's SHA-256d. Damage turns the payload into another one, and
//! leaves the first k bits of that hash unchanged with the probability 2⁻ᵏ: this much random damage gets past a
//! checksum of k bits. It is measured with shortened checksums, which let damage through more often, and with
//! the real 32 bits.
//!
//! A single flipped bit may be better or worse than that, depending on where it is: in the magic, the length, the
//! checksum, the kind or the payload. So every single bit of real frames is flipped, one by one, and the real decoder
//! must never return a message that nobody sent. If the length grew, the decoder waits for bytes that belong to later
//! frames. So later frames are sent until it notices.
//!
//! Real nodes on virtual time also mine and pay on lines that flip bits now and then. Whatever they find ends the
//! connection, they call each other again, and in the end all must agree. The checksum does not cover a frame's length.
//! So a flipped bit there may make an honest sender look as if it broke the limits, and its peers avoid it for a day.
//! That is counted, and forgiven when the damage ends. (Between daemons frames travel encrypted, and the damage is
//! found before anybody reads a length.)
//!
//! The simulator has no files. `testnet lab bitflip` measures with the real program what nodes find in their stores.

use std::collections::BTreeMap;

use tally_node_core::testing::{self, TestChain};
use tally_primitives::encode;
use tally_primitives::hash::sha256d;
use tally_primitives::random::Random;
use tally_sim::network::{Network, all_linked};
use tally_sim::world::{Miner, World, WorldConfig};
use tally_wire::{Decoder, Message, encode_frame};

use crate::lab::{About, Axis, Figures, Lab, Row, Run, Series, Share};

/// The most bits that random damage flips. The fewest are two, since single bits are tried one by one.
const MOST_FLIPS: u64 = 16;

/// The world with damaged lines: its nodes, how long it lasts, and out of how many pieces of frames one is damaged.
const HOSTS: usize = 4;
const WORLD_MS: u64 = 120_000;
const DAMAGED_ONE_IN: u64 = 300;
const CALM_MS: u64 = 200_000;

#[derive(Clone, Debug)]
pub struct Bitflip {
    /// Damaged payloads in each run.
    pub trials: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// Damaged payloads, by how many of the checksum's first bits the damage left unchanged.
    unchanged_bits: BTreeMap<u32, usize>,
    /// Single bits flipped in frames.
    singles: usize,
    /// Flips after which the decoder returned a message that nobody had sent.
    wrong: usize,
    /// Flips that it detected.
    found: usize,
    /// Bits flipped between nodes, frames that the nodes found damaged, and honest senders that they accused.
    between_nodes: u64,
    found_by_nodes: u64,
    accused: u64,
    agree: bool,
}

impl Sample {
    /// The damaged payloads that a checksum of this many bits lets through.
    fn undetected(&self, bits: u32) -> usize {
        self.unchanged_bits.range(bits..).map(|(_, count)| count).sum()
    }
}

impl Lab for Bitflip {
    type Point = u32;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "bitflip",
        parameter: "checksum_bits",
        quantity: "share of damaged payloads that a checksum of this many bits lets through (frames have 32)",
        rule: "theory not refuted with 99.9 % (binomial, over independent damage), every single flip detected, no message returned that nobody sent, nodes break no invariant and agree in the end",
        title: "Damage that a checksum lets through",
        x: Axis::linear("bits of the checksum"),
        y: Axis::linear("share undetected"),
    };
    const MEASURES_ALL_POINTS: bool = true;

    fn experiment(&self, _: &u32, run: Run) -> Sample {
        let mut random = run.random();
        let messages = messages(&mut random);
        let mut sample = Sample { unchanged_bits: self.damage(&messages, &mut random), ..Sample::default() };
        for message in &messages {
            flip_each_bit(message, &mut sample);
        }
        run_nodes(run.seed, &mut sample);
        sample
    }

    fn row(&self, bits: &u32, samples: &[Sample]) -> Row {
        let undetected = Share::total(samples, |sample| Share { hits: sample.undetected(*bits), trials: self.trials });
        let theory = 0.5_f64.powi(bits.cast_signed());

        let no_wrong_message = samples.iter().all(|sample| sample.wrong == 0);
        let every_single_flip_is_found = samples.iter().all(|sample| sample.found == sample.singles);
        let nodes_agree = samples.iter().all(|sample| sample.agree);
        let pass = undetected.is_credible(theory) && no_wrong_message && every_single_flip_is_found && nodes_agree;

        Row::new(f64::from(*bits), &undetected, theory, pass)
            .with([("undetected", undetected.hits as f64), ("expected", theory * undetected.trials as f64)])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let last = rows.iter().fold(1.0, |most: f64, row| most.max(row.at)).min(16.0);
        vec![Series::measured(rows), Series::curve("2^-k", Self::ABOUT.x, 1.0, last, |bits| 0.5_f64.powf(bits))]
    }

    fn figures(&self, _: &[Row], samples: &[Sample]) -> Figures {
        let sum = |figure: fn(&Sample) -> u64| samples.iter().map(figure).sum::<u64>() as f64;
        vec![
            ("wire_single_flips", sum(|sample| sample.singles as u64)),
            ("wire_found", sum(|sample| sample.found as u64)),
            ("wire_wrong_messages", sum(|sample| sample.wrong as u64)),
            ("nodes_flips", sum(|sample| sample.between_nodes)),
            ("nodes_found", sum(|sample| sample.found_by_nodes)),
            ("nodes_accused", sum(|sample| sample.accused)),
            ("nodes_disagree", sum(|sample| u64::from(!sample.agree))),
        ]
    }
}

impl Bitflip {
    /// Damages payloads at random places. Returns how many left each number of the checksum's first bits unchanged.
    fn damage(&self, messages: &[Message], random: &mut Random) -> BTreeMap<u32, usize> {
        let mut unchanged_bits = BTreeMap::new();
        let payloads: Vec<Vec<u8>> = messages.iter().map(encode::encode).collect();
        for _ in 0..self.trials {
            let payload = &payloads[random.index(payloads.len())];
            let mut damaged = payload.clone();
            for _ in 0..random.between(2, MOST_FLIPS) {
                flip(&mut damaged, random.below(8 * payload.len() as u64));
            }
            // The same bit may have been flipped twice.
            if damaged != *payload {
                let difference = checksum(payload) ^ checksum(&damaged);
                *unchanged_bits.entry(difference.leading_zeros()).or_default() += 1;
            }
        }
        unchanged_bits
    }
}

/// A frame's checksum, with the first bit on top.
fn checksum(payload: &[u8]) -> u32 {
    let [a, b, c, d, ..] = sha256d(payload);
    u32::from_be_bytes([a, b, c, d])
}

fn flip(bytes: &mut [u8], bit: u64) {
    let byte = usize::try_from(bit / 8).unwrap_or(usize::MAX);
    if let Some(byte) = bytes.get_mut(byte) {
        *byte ^= 1 << (bit % 8);
    }
}

/// Messages as nodes send them, with a payment and a block that differ from run to run.
fn messages(random: &mut Random) -> Vec<Message> {
    let chain = TestChain::new();
    let params = chain.chain.params().clone();
    let coins = testing::allocations(&params);
    let payment = testing::pay_on(&params, &coins[random.index(coins.len())], random.between(1, 10_000));
    let block = chain.next().extra(random.next_u64()).with(payment.clone()).build();
    vec![
        Message::Ping { nonce: random.next_u64() },
        Message::Transaction(payment.into()),
        Message::Headers([block.header].into()),
        Message::Block(block.into()),
    ]
}

fn flip_each_bit(message: &Message, sample: &mut Sample) {
    const MAGIC: u32 = 0x7a13_9740;
    let good = encode_frame(MAGIC, message);
    let opening = encode_frame(MAGIC, &Message::VersionAck);
    let after = Message::Ping { nonce: 1 };
    let filler = encode_frame(MAGIC, &after).repeat(500);
    for bit in 0..8 * good.len() as u64 {
        let mut damaged = good.clone();
        flip(&mut damaged, bit);
        let mut decoder = Decoder::new(MAGIC);
        decoder.push(&opening);
        decoder.push(&damaged);
        sample.singles += 1;
        let outcome = read_on(&mut decoder, &after, &filler);
        sample.wrong += usize::from(outcome == Read::WrongMessage);
        sample.found += usize::from(outcome == Read::Found);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Read {
    /// The decoder detected the damage.
    Found,
    /// It returned a message that nobody had sent.
    WrongMessage,
    /// Neither, in spite of all that followed.
    Nothing,
}

/// Sends further frames until the damage is detected.
fn read_on(decoder: &mut Decoder, after: &Message, filler: &[u8]) -> Read {
    /// More than the longest frame, so the decoder cannot still be waiting for its end.
    const MOST_BYTES: usize = 5 << 20;
    let mut pushed = 0;
    loop {
        match decoder.next() {
            Ok(Some(Message::VersionAck)) => {}
            // The frames that follow are intact, but the damage must be detected before them.
            Ok(Some(message)) => return if message == *after { Read::Nothing } else { Read::WrongMessage },
            Err(_) => return Read::Found,
            Ok(None) if pushed > MOST_BYTES => return Read::Nothing,
            Ok(None) => {
                decoder.push(filler);
                pushed += filler.len();
            }
        }
    }
}

/// Lets nodes mine and pay on damaged lines, and then on good ones.
fn run_nodes(seed: u64, sample: &mut Sample) {
    let config = WorldConfig::new(seed, HOSTS, all_linked(HOSTS), Network::constant(20));
    let mut world = World::new(WorldConfig { framed: true, ..config });
    world.flip_bits(Some(DAMAGED_ONE_IN));
    world.start_mining(Miner::equal(HOSTS, 5_000));
    world.start_payments(1_000);
    world.run(WORLD_MS);
    world.flip_bits(None);
    world.forgive();
    world.calm();
    world.run(CALM_MS);
    // Two equally good chains may be left. A further block decides.
    world.mine_on(0);
    world.run(CALM_MS);
    let damage = &world.damage;
    (sample.between_nodes, sample.found_by_nodes, sample.accused) = (damage.flipped, damage.found, damage.accused);
    sample.agree = world.agrees() && world.violations().is_empty();
}
