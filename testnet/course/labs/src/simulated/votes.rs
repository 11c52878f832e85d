//! What does a network lose that wants to be certain?
//!
//! Ten validators run [Streamlet](super::streamlet), and are split as in the lab [`cap`](super::cap): M of them cannot
//! hear the others, and each side has a payment of the same coin. Each epoch's leader is drawn by stake.
//!
//! A side with less than two thirds of the stake notarises nothing. One with a share p ≥ 2/3 gets a block in each epoch
//! whose leader it hears, which happens with the probability p. Finality needs three such epochs in a row, which take
//! 1/p + 1/p² + 1/p³ epochs on average. The last epoch before the split is the first of them, so a payment is final
//! after
//!
//! 1/p² + 1/p³ epochs.
//!
//! A traitor runs an honest copy of itself on each side (S. Bano and others, "Twins", 2020), so its stake counts on
//! both. If that gives both sides two thirds, both payments become final.
//!
//! **Late votes.** In some epochs the votes arrive only at the end of the next epoch, whose leader has proposed a rival
//! by then. The first two of the three epochs must therefore be on time. So late votes cost Streamlet time
//! (*liveness*), but never undo a final block (*safety*). If a notarised block counts as final, both rivals are final.
//!
//! Experiment: validators that get their messages in a random order, and those from the other side after the split.
//! Measured: the epochs until a payment is final, and whether a final block was ever contradicted.

use std::collections::BTreeSet;

use tally_primitives::random::Random;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Share, Uncertain, happens, mean_of};
use crate::simulated::partition::{HOSTS, Side, Sides};
use crate::simulated::streamlet::{BlockId, Blocks, Finality, GENESIS, Validator, contradict, is_quorum};

/// How long a split lasts. Without late votes, a side with a quorum needs longer once in 20,000 splits.
const SPLIT_EPOCHS: u32 = 60;

/// Afterwards every leader is heard, no vote is late, and this many epochs make a new block final.
const HEALED_EPOCHS: u32 = 3;

#[derive(Clone, Copy, Debug)]
pub struct Votes {
    /// Validators of the larger side that vote on both sides.
    pub traitors: usize,
    /// The stake of each validator on the smaller side. The others have 1.
    pub stake: u32,
    /// The share of epochs whose votes are late.
    pub late: f64,
    pub finality: Finality,
}

/// What happened in one split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// The epoch in which each side's payment became final there.
    final_after: Sides<Option<u32>>,
    /// Two blocks became final, and neither extends the other.
    undone: bool,
    /// In the end all have the same final chain, with a payment in it.
    agree: bool,
    /// Traitors whose own votes prove their lie, and honest validators who look the same.
    convicted: usize,
    wrongly_convicted: usize,
}

impl Sample {
    fn is_final_on(&self, side: Side) -> bool {
        self.final_after[side].is_some()
    }

    /// A side without a quorum made no payment final.
    fn is_silent_without_quorum(&self, stake: Stake) -> bool {
        Side::BOTH.into_iter().all(|side| stake.has_quorum(side) || !self.is_final_on(side))
    }

    /// With two quorums, two final payments count as undone. Otherwise all validators agree in the end.
    fn ends_as_predicted(&self, stake: Stake) -> bool {
        if stake.has_two_quorums() {
            let both_are_final = self.is_final_on(Side::Larger) && self.is_final_on(Side::Smaller);
            self.undone || !both_are_final
        } else {
            self.agree
        }
    }
}

/// How a split divides the stake.
#[derive(Clone, Copy)]
struct Stake {
    /// A traitor's stake votes on both sides.
    voting: Sides<u32>,
    total: u32,
}

impl Stake {
    fn has_quorum(self, side: Side) -> bool {
        is_quorum(self.voting[side], self.total)
    }

    fn has_two_quorums(self) -> bool {
        self.has_quorum(Side::Larger) && self.has_quorum(Side::Smaller)
    }

    fn richer_side(self) -> Side {
        if self.voting.smaller > self.voting.larger { Side::Smaller } else { Side::Larger }
    }

    /// The share of epochs in which a side notarises a block: it needs a quorum, and must hear the leader.
    fn share_notarised(self, side: Side) -> f64 {
        if self.has_quorum(side) { f64::from(self.voting[side]) / f64::from(self.total) } else { 0.0 }
    }
}

impl Lab for Votes {
    /// Validators on the smaller side.
    type Point = usize;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "votes",
        parameter: "minority",
        quantity: "epochs until a payment is final on the side with more stake, while this many of ten validators are cut off",
        rule: "epochs within the 99.9 % interval (Student's t), or no finality if the theory says so; a side without a quorum is silent; nothing is undone unless both have one, or late votes meet the unsafe rule; with two quorums, two final payments count as undone, and otherwise all agree in the end; only traitors are convicted",
        title: "Waiting for finality in a split",
        x: Axis::linear("validators cut off, of ten"),
        y: Axis::linear("epochs until a payment is final"),
    };

    fn experiment(&self, minority: &usize, run: Run) -> Sample {
        let mut network = Network::new(self, *minority, run.random());

        let mut final_after = Sides { larger: None, smaller: None };
        for epoch in 1..=SPLIT_EPOCHS {
            let is_late = self.late > 0.0 && happens(self.late, &mut network.random);
            network.run_epoch(epoch, is_late);
            for side in Side::BOTH {
                if network.has_final_payment(side) {
                    final_after[side].get_or_insert(epoch);
                }
            }
        }

        network.heal();
        for epoch in 1..=HEALED_EPOCHS {
            network.run_epoch(SPLIT_EPOCHS + epoch, false);
        }

        let liars = network.liars();
        let convicted = liars.iter().filter(|voter| **voter < self.traitors).count();
        Sample {
            final_after,
            undone: network.has_two_histories(),
            agree: network.agrees(),
            convicted,
            wrongly_convicted: liars.len() - convicted,
        }
    }

    fn row(&self, minority: &usize, samples: &[Sample]) -> Row {
        let stake = self.divide_stake(*minority);
        let epochs = self.compare_epochs(*minority, stake, samples);
        let undone = Share::over(samples, |sample| sample.undone);

        let is_silent_without_quorum = samples.iter().all(|sample| sample.is_silent_without_quorum(stake));
        let may_be_undone = stake.has_two_quorums() || self.late_votes_meet_unsafe_rule();
        let ends_as_predicted = samples.iter().all(|sample| sample.ends_as_predicted(stake));
        let only_traitors_are_convicted = samples.iter().all(|sample| sample.wrongly_convicted == 0);
        let pass = epochs.pass
            && is_silent_without_quorum
            && (undone.hits == 0 || may_be_undone)
            && ends_as_predicted
            && only_traitors_are_convicted;

        Row { pass, ..epochs }.with([
            ("larger_side_final", Share::over(samples, |sample| sample.is_final_on(Side::Larger)).value()),
            ("smaller_side_final", Share::over(samples, |sample| sample.is_final_on(Side::Smaller)).value()),
            ("undone", undone.value()),
            ("traitors_convicted", mean_of(samples, |sample| sample.convicted as f64)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let rows: Vec<Row> = rows.iter().filter(|row| row.measured.is_finite()).cloned().collect();
        vec![Series::measured(&rows), Series::theory(&rows)]
    }

    fn figures(&self, _: &[Row], _: &[Sample]) -> Figures {
        vec![("traitors", self.traitors as f64), ("epochs_of_a_split", f64::from(SPLIT_EPOCHS))]
    }
}

impl Votes {
    /// A row that judges only the epochs until a payment is final on the side with more stake.
    fn compare_epochs(&self, minority: usize, stake: Stake, samples: &[Sample]) -> Row {
        let side = stake.richer_side();

        let Some((theory, variance)) = self.epochs_to_finality(stake.share_notarised(side)) else {
            let is_never_final = samples.iter().all(|sample| !sample.is_final_on(side));
            return Row::exact(minority as f64, f64::INFINITY, f64::INFINITY, is_never_final);
        };

        let epochs = Estimate::over(samples, |sample| sample.final_after[side].unwrap_or(SPLIT_EPOCHS).into());
        let epochs = epochs.with_variance(variance);
        Row::new(minority as f64, &epochs, theory, epochs.allows(theory))
    }

    fn late_votes_meet_unsafe_rule(&self) -> bool {
        self.late != 0.0 && self.finality == Finality::Notarised
    }

    /// The mean and the variance of the epochs until a payment is final, on a side that hears this share of the leaders.
    /// A wait that outlasts the split counts as the whole split. `None` if no payment ever becomes final.
    pub fn epochs_to_finality(&self, heard: f64) -> Option<(f64, f64)> {
        let (on_time, late) = (heard * (1.0 - self.late), heard * self.late);
        // The probabilities that the side still waits, and lacks 0, 1 or 2 epochs on time before the deciding one.
        let (mut lacks, after_gap) = match self.finality {
            Finality::Streamlet => ([0.0, 1.0, 0.0], 2),
            Finality::Notarised => ([1.0, 0.0, 0.0], 0),
        };
        let (mut mean, mut squares, mut is_possible) = (0.0, 0.0, false);
        let mut add = |epoch: u32, probability: f64| {
            let epochs = f64::from(epoch.min(SPLIT_EPOCHS));
            mean += probability * epochs;
            squares += probability * epochs * epochs;
        };
        for epoch in 1..=SPLIT_EPOCHS {
            let [none, one, two] = lacks;
            is_possible |= none * heard > 0.0;
            add(epoch, none * on_time);
            add(epoch + 1, none * late);
            lacks = [one * on_time, two * on_time, 0.0];
            lacks[after_gap] += none * (1.0 - heard) + (one + two) * (1.0 - on_time);
        }
        add(SPLIT_EPOCHS, lacks.iter().sum());
        is_possible.then_some((mean, squares - mean * mean))
    }

    fn stakes(&self, minority: usize) -> Vec<u32> {
        (0..HOSTS).map(|voter| if voter < HOSTS - minority { 1 } else { self.stake }).collect()
    }

    /// Who votes, and on which side. The first validators are the traitors, and the last ones the smaller side.
    fn seats(&self, minority: usize) -> Vec<Seat> {
        let majority = HOSTS - minority;
        let twins = if minority == 0 { 0 } else { self.traitors };

        let larger = (0..majority).map(|voter| self.seat(voter, Side::Larger));
        let smaller = (majority..HOSTS).chain(0..twins).map(|voter| self.seat(voter, Side::Smaller));
        larger.chain(smaller).collect()
    }

    fn seat(&self, voter: usize, side: Side) -> Seat {
        Seat { voter, side, validator: Validator::new(self.finality) }
    }

    fn divide_stake(&self, minority: usize) -> Stake {
        let stakes = self.stakes(minority);

        let mut voting = Sides { larger: 0, smaller: 0 };
        for seat in self.seats(minority) {
            voting[seat.side] += stakes[seat.voter];
        }

        Stake { voting, total: stakes.iter().sum() }
    }
}

/// A validator, or one of a traitor's two copies.
struct Seat {
    voter: usize,
    side: Side,
    validator: Validator,
}

#[derive(Clone, Copy)]
enum Message {
    Proposal(BlockId),
    Vote { voter: usize, block: BlockId },
}

struct Network {
    seats: Vec<Seat>,
    stakes: Vec<u32>,
    blocks: Blocks,
    random: Random,
    is_split: bool,
    /// Messages with the seats that get them: those of this epoch, late votes, and votes that wait for the end of the
    /// split.
    under_way: Vec<(usize, Message)>,
    late: Vec<(usize, Message)>,
    held: Vec<(usize, Message)>,
    /// All votes, and all blocks that were ever final for somebody.
    votes: BTreeSet<(usize, BlockId)>,
    finals: BTreeSet<BlockId>,
}

impl Network {
    fn new(lab: &Votes, minority: usize, random: Random) -> Network {
        Network {
            seats: lab.seats(minority),
            stakes: lab.stakes(minority),
            blocks: Blocks::default(),
            random,
            is_split: true,
            under_way: Vec::new(),
            late: Vec::new(),
            held: Vec::new(),
            votes: BTreeSet::new(),
            finals: BTreeSet::new(),
        }
    }

    /// Every coin of stake is a lottery ticket. Real validators take the number from a hash that all know.
    fn draw_leader(&mut self) -> usize {
        let tickets = self.stakes.iter().enumerate().flat_map(|(voter, stake)| (0..*stake).map(move |_| voter));
        let tickets: Vec<usize> = tickets.collect();
        tickets[self.random.index(tickets.len())]
    }

    fn run_epoch(&mut self, epoch: u32, is_late: bool) {
        let (leader, of_last_epoch) = (self.draw_leader(), std::mem::take(&mut self.late));
        for seat in 0..self.seats.len() {
            let Seat { voter, side, validator } = &self.seats[seat];
            if *voter == leader {
                // Each side has its own payment of the coin.
                let payment = *side as usize;
                let proposal = validator.propose(&mut self.blocks, epoch, payment);
                self.send(seat, Message::Proposal(proposal));
            }
        }
        self.deliver(is_late);
        self.under_way = of_last_epoch;
        self.deliver(false);
    }

    fn send(&mut self, from: usize, message: Message) {
        for (to, seat) in self.seats.iter().enumerate() {
            if !self.is_split || seat.side == self.seats[from].side {
                self.under_way.push((to, message));
            } else if matches!(message, Message::Vote { .. }) {
                // Nobody would vote for a proposal after its epoch.
                self.held.push((to, message));
            }
        }
    }

    /// An epoch is long enough for a proposal and its votes, in any order, unless the votes are late.
    fn deliver(&mut self, is_late: bool) {
        while !self.under_way.is_empty() {
            let (to, message) = self.under_way.swap_remove(self.random.index(self.under_way.len()));
            let Seat { voter, validator, .. } = &mut self.seats[to];
            match message {
                Message::Proposal(block) if validator.vote(&self.blocks, block) => {
                    let voter = *voter;
                    self.votes.insert((voter, block));
                    self.send(to, Message::Vote { voter, block });
                }
                Message::Proposal(_) => {}
                Message::Vote { .. } if is_late => self.late.push((to, message)),
                Message::Vote { voter, block } => {
                    validator.count(&self.blocks, &self.stakes, voter, block);
                    self.finals.insert(validator.last_final);
                }
            }
        }
    }

    /// The sides hear each other again. The traitors have nothing more to gain, and switch their second copies off.
    fn heal(&mut self) {
        self.is_split = false;
        self.under_way.append(&mut self.held);
        self.under_way.append(&mut self.late);
        self.deliver(false);
        self.seats.truncate(HOSTS);
    }

    fn has_final_payment(&self, side: Side) -> bool {
        let mut seats = self.seats.iter().filter(|seat| seat.side == side);
        seats.any(|seat| self.blocks.payment_in(seat.validator.last_final).is_some())
    }

    fn has_two_histories(&self) -> bool {
        let newest = self.finals.last().copied().unwrap_or(GENESIS);
        !self.finals.iter().all(|block| self.blocks.extends(newest, *block))
    }

    fn agrees(&self) -> bool {
        let first = self.seats[0].validator.last_final;
        self.blocks.payment_in(first).is_some() && self.seats.iter().all(|seat| seat.validator.last_final == first)
    }

    /// Validators with two votes that contradict each other. Proof of stake takes their stake away (*slashing*).
    fn liars(&self) -> Vec<usize> {
        let has_lied = |voter: &usize| {
            let voted = self.votes.range((*voter, 0)..(voter + 1, 0)).map(|(_, block)| self.blocks.get(*block));
            // Blocks are numbered in the order of their epochs, so it is enough to compare neighbours.
            voted.clone().zip(voted.skip(1)).any(|(one, other)| contradict(one, other))
        };
        (0..HOSTS).filter(has_lied).collect()
    }
}
