//! The class as a state machine, shaped like the node: the owner calls `handle_…` and [`Class::tick`], and carries out
//! what [`Class::poll_output`] returns.

mod command;
mod halves;
mod links;
mod output;
mod seats;
mod votes;

use std::collections::{BTreeMap, BTreeSet};

use crate::frames;
use crate::words::{Entry, JoinError, Neighbourhood, Phone, SeatState, ToPhone, VERSION, nickname};
use halves::Halves;
use links::WANTED_CABLES;
use output::Outbox;

pub use command::Command;
pub use links::Links;
pub use output::{ConnectionId, End, NewTip, Output};
pub use seats::{SavedSeat, Seat, Seats};
pub use votes::Votes;

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Seats of the class, with those that are asleep.
    pub seats: usize,
    /// Hashes a second of all phones together, which they share equally.
    pub hashes_per_second: u64,
    /// The network file.
    pub network: String,
    /// How many of the lecturer's nodes take part.
    pub nodes: usize,
    /// Phones remember their votes by the numbers of the questions, so each lesson needs other numbers.
    pub first_question: u32,
}

/// What the lecturer has set with a [`Command`].
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub taps: bool,
    pub is_locked: bool,
    pub attackers: BTreeSet<usize>,
    speed: u64,
    date_ahead_ms: u64,
}

/// People in one message, which then is shorter than the longest frame.
const PEOPLE_AT_ONCE: usize = 200;

/// How long news for everybody are collected: with 200 phones that join in a minute, each would hear of each.
const COLLECT_MS: u64 = 1_000;

/// A phone that has said nothing for this long sleeps.
const SILENT_MS: u64 = 15_000;

/// Pages say `here` more often than this, and take a connection for dead that brings nothing for twice as long.
const ANSWER_MS: u64 = 6_000;

/// A phone that has said nothing for this long is asked whether it is there.
const ASK_MS: u64 = 7_000;

/// A connection that has not said hello after this time is closed.
const HELLO_MS: u64 = 10_000;
/// Connections that have not said hello. The class has one address, like a flood, so this is for all together.
const MOST_STRANGERS: usize = 200;

/// A node's identity, in hexadecimal digits.
const IDENTITY_DIGITS: usize = 64;

/// How many times as many hashes the phones of an attacking half make.
const ATTACKERS_FACTOR: u64 = 4;

#[derive(Default)]
pub struct Class {
    config: Config,
    settings: Settings,
    seats: Seats,
    links: Links,
    votes: Votes,
    halves: Option<Halves>,
    /// Connections that have not said hello, and since when.
    strangers: BTreeMap<ConnectionId, u64>,
    /// Seats whose node has refused a payment since [`Command::Stranger`].
    refusers: BTreeSet<usize>,
    miners_told: usize,
    collect_until_ms: u64,
    out: Outbox,
    version: u64,
}

impl Class {
    /// `saved` are the seats of an earlier lesson.
    pub fn new(config: Config, saved: Vec<SavedSeat>) -> Class {
        let mut class = Class { seats: Seats::restore(saved), ..Class::default() };
        (class.links.nodes, class.votes.question.number) = (config.nodes, config.first_question);
        (class.settings.speed, class.config) = (1_000, config);
        class
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.0.pop_front()
    }

    pub fn seats(&self) -> &Seats {
        &self.seats
    }

    pub fn links(&self) -> &Links {
        &self.links
    }

    pub fn votes(&self) -> &Votes {
        &self.votes
    }

    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// How many phones have refused a payment since [`Command::Stranger`].
    pub fn refusers(&self) -> usize {
        self.refusers.len()
    }

    /// Counts changes, so that the owner knows when to draw again.
    pub fn version(&self) -> u64 {
        self.version + self.links.version
    }

    /// The phone at the end of a cable that leads to one of the lecturer's nodes.
    pub fn connection_at(&self, cable: u32) -> Option<ConnectionId> {
        let End::Seat(seat) = self.links.other_end(cable, self.links.node_at(cable)?)? else { return None };
        self.seats.all[seat].connection
    }

    pub fn handle_connected(&mut self, now_ms: u64, id: ConnectionId) {
        self.strangers.insert(id, now_ms);
        if self.strangers.len() > MOST_STRANGERS
            && let Some((oldest, _)) = self.strangers.pop_first()
        {
            self.out.push(Output::Disconnect { to: oldest });
        }
    }

    /// The phone sleeps, or its owner has left.
    pub fn handle_disconnected(&mut self, id: ConnectionId) {
        self.strangers.remove(&id);
        let Some(seat) = self.seats.by_connection.remove(&id) else { return };
        let it = &mut self.seats.all[seat];
        (it.connection, it.seen_ms) = (None, it.heard_ms);
        self.version += 1;
        for cable in self.links.cables_of(End::Seat(seat)) {
            self.links.remove(cable, Some(End::Seat(seat)), &self.seats, &mut self.out);
        }
    }

    pub fn handle_text(&mut self, now_ms: u64, id: ConnectionId, text: &str) {
        let seat = self.seats.by_connection.get(&id).copied();
        if let Some(seat) = seat {
            self.seats.all[seat].heard_ms = now_ms;
        }
        match (serde_json::from_str::<Phone>(text), seat) {
            (Ok(Phone::Hello { version, key, name }), None) => match self.admit(version, key, &name) {
                Ok(seat) => self.welcome(now_ms, id, seat),
                Err(reason) => return self.refuse(id, reason),
            },
            (Ok(Phone::Here {}), Some(seat)) => return self.say_here(now_ms, seat),
            (Ok(Phone::Identity { identity }), Some(seat)) => {
                self.seats.all[seat].identity = Some(identity).filter(|identity| identity.len() == IDENTITY_DIGITS);
            }
            (Ok(Phone::Ready {}), Some(seat)) => {
                self.seats.all[seat].has_node = true;
                self.links.find_peers(seat, &self.seats, &mut self.out);
            }
            (Ok(Phone::State(state)), Some(seat)) => self.learn(seat, state),
            (Ok(Phone::HangUp { cable }), Some(seat)) => {
                if self.links.other_end(cable, End::Seat(seat)).is_some() {
                    self.links.remove(cable, Some(End::Seat(seat)), &self.seats, &mut self.out);
                }
            }
            (Ok(Phone::Vote { question, answer }), Some(seat)) => self.votes.cast(seat, question, answer),
            (Err(_), _) | (Ok(_), None) | (Ok(Phone::Hello { .. }), Some(_)) => {
                return self.refuse(id, JoinError::Misunderstood);
            }
        }
        self.version += 1;
    }

    /// A phone's node sent something through a cable. What belongs to no cable of its own is dropped: the cable may
    /// have been cut just now.
    pub fn handle_frame(&mut self, now_ms: u64, id: ConnectionId, frame: &[u8]) {
        let Some((&seat, (cable, bytes))) = self.seats.by_connection.get(&id).zip(frames::split(frame)) else { return };
        // Its `here` may wait behind many frames, so these count in its place.
        self.seats.all[seat].heard_ms = now_ms;
        if now_ms >= self.seats.all[seat].answered_ms + ANSWER_MS {
            self.say_here(now_ms, seat);
        }
        self.deliver(now_ms, (cable, End::Seat(seat)), bytes);
    }

    /// One of the lecturer's nodes sent something.
    pub fn handle_node_bytes(&mut self, now_ms: u64, cable: u32, bytes: &[u8]) {
        if let Some(node) = self.links.node_at(cable) {
            bytes.chunks(frames::MAX_PIECE_BYTES).for_each(|piece| self.deliver(now_ms, (cable, node), piece));
        }
    }

    /// One of the lecturer's nodes does not answer, or has closed a cable.
    pub fn handle_node_closed(&mut self, cable: u32) {
        self.links.remove(cable, self.links.node_at(cable), &self.seats, &mut self.out);
    }

    /// A cable gets more than it can pass on. Both ends stay in the class, and get other cables if they have too few.
    pub fn handle_overload(&mut self, cable: u32) {
        self.links.remove(cable, None, &self.seats, &mut self.out);
        self.out.push(Output::ReportOverload);
    }

    /// Call this a few times a second: slow cables deliver, and everybody hears of what was collected.
    pub fn tick(&mut self, now_ms: u64) {
        self.links.deliver_due(now_ms, &mut self.out);
        if now_ms < self.collect_until_ms {
            return;
        }
        self.collect_until_ms = now_ms + COLLECT_MS;
        for (id, seat) in self.seats.by_connection.clone() {
            let Seat { heard_ms, answered_ms, .. } = self.seats.all[seat];
            if now_ms >= heard_ms + SILENT_MS {
                self.disconnect(id);
            } else if now_ms >= heard_ms.max(answered_ms) + ASK_MS {
                self.say_here(now_ms, seat);
            }
        }
        for (to, _) in self.strangers.extract_if(.., |_, since| now_ms.saturating_sub(*since) >= HELLO_MS) {
            self.out.push(Output::Disconnect { to });
        }
        let changed = std::mem::take(&mut self.seats.changed);
        self.announce(&self.seats.people(changed));
        if self.seats.nodes().count() != self.miners_told {
            self.tell_miners();
        }
        // A phone may have lost its peers.
        for seat in self.seats.nodes() {
            if self.links.degree(End::Seat(seat)) < WANTED_CABLES {
                self.links.find_peers(seat, &self.seats, &mut self.out);
            }
        }
        self.look_for_agreement();
        self.tell_neighbourhoods();
    }

    /// Finds the seat of a phone that says hello.
    fn admit(&mut self, version: u32, key: String, name: &str) -> Result<usize, JoinError> {
        const FEWEST_DIGITS: usize = 16;
        if version != VERSION || key.len() < FEWEST_DIGITS {
            return Err(JoinError::Misunderstood);
        }
        let wanted = nickname(name).ok_or(JoinError::NoName)?;
        let seat = self.seats.with_key(&key).or_else(|| self.assign_seat(key)).ok_or(JoinError::Full)?;
        // The old connection may be dead, and nobody has noticed yet.
        if let Some(old) = self.seats.all[seat].connection {
            self.disconnect(old);
        }
        if !self.seats.all[seat].is_muted {
            self.seats.rename(seat, &wanted);
        }
        Ok(seat)
    }

    /// The next owner of a seat inherits nothing: no vote, and no decision of the lecturer.
    fn assign_seat(&mut self, key: String) -> Option<usize> {
        let seat = self.seats.assign(key, self.config.seats)?;
        self.votes.by_seat.remove(&seat);
        self.refusers.remove(&seat);
        self.settings.attackers.remove(&seat);
        self.links.forget(End::Seat(seat));
        self.halves.iter_mut().for_each(|halves| _ = halves.orange.remove(&End::Seat(seat)));
        Some(seat)
    }

    fn welcome(&mut self, now_ms: u64, id: ConnectionId, seat: usize) {
        self.strangers.remove(&id);
        self.seats.by_connection.insert(id, seat);
        let it = &mut self.seats.all[seat];
        (it.connection, it.has_node, it.identity, it.neighbourhood) = (Some(id), false, None, Neighbourhood::default());
        (it.heard_ms, it.seen_ms, it.answered_ms) = (now_ms, now_ms, now_ms);
        let (name, network) = (it.name.clone(), self.config.network.clone());
        self.out.say([id], &ToPhone::Welcome { name, network, date_ms: now_ms + self.settings.date_ahead_ms });
        let everybody = [self.seats.others.clone(), self.seats.people(0..self.seats.all.len())].concat();
        in_batches(&everybody).for_each(|people| self.out.say([id], &people));
        self.out.say([id], &self.mining(seat, self.seats.nodes().count()));
        // Also if there is none: the page may still show one that ended while it was away.
        self.out.say([id], &ToPhone::Question(self.votes.question.clone()));
        self.out.say([id], &ToPhone::Lock { locked: self.settings.is_locked });
        self.tell_neighbourhood(seat, Vec::new());
    }

    fn refuse(&mut self, id: ConnectionId, reason: JoinError) {
        self.strangers.remove(&id);
        self.out.say([id], &ToPhone::Refused { reason });
        self.out.push(Output::Disconnect { to: id });
    }

    fn disconnect(&mut self, id: ConnectionId) {
        self.handle_disconnected(id);
        self.out.push(Output::Disconnect { to: id });
    }

    fn learn(&mut self, seat: usize, state: SeatState) {
        let before = self.seats.set_state(seat, state);
        let Seat { state, identity, found, .. } = &mut self.seats.all[seat];
        if before.refusals < state.refusals {
            self.refusers.insert(seat);
        }
        if before.tip != state.tip {
            let from = state.from.and_then(|cable| self.links.other_end(cable, End::Seat(seat)));
            self.out.push(Output::ReportTip(NewTip { seat, tip: state.tip, height: state.height, from }));
            // A computer only guesses the sender, so each new tip counts.
            if state.from.is_none() || identity.is_some() {
                *found = Some((state.height, state.tip));
            }
        }
    }

    fn deliver(&mut self, now_ms: u64, from: (u32, End), bytes: &[u8]) {
        if !self.links.deliver(now_ms, from, bytes, &self.seats, &mut self.out) {
            self.handle_overload(from.0);
        }
    }

    fn say_here(&mut self, now_ms: u64, seat: usize) {
        self.seats.all[seat].answered_ms = now_ms;
        self.out.say(self.seats.all[seat].connection, &ToPhone::Here {});
    }

    fn say_to_all(&mut self, what: &ToPhone) {
        self.out.say(self.seats.connections(), what);
    }

    fn announce(&mut self, people: &[Entry]) {
        in_batches(people).for_each(|people| self.say_to_all(&people));
    }

    /// All phones make as many hashes, so that each finds as many blocks.
    fn mining(&self, seat: usize, miners: usize) -> ToPhone {
        let factor = if self.settings.attackers.contains(&seat) { ATTACKERS_FACTOR } else { 1 };
        let all = self.config.hashes_per_second * factor * self.settings.speed / 1_000;
        ToPhone::Mine { rate: all.div_ceil(miners.max(1) as u64), taps: self.settings.taps }
    }

    fn tell_miners(&mut self) {
        self.miners_told = self.seats.nodes().count();
        for (id, seat) in &self.seats.by_connection {
            self.out.say([*id], &self.mining(*seat, self.miners_told));
        }
    }
}

/// Phones add each list of people to those that they know.
fn in_batches(people: &[Entry]) -> impl Iterator<Item = ToPhone> {
    people.chunks(PEOPLE_AT_ONCE).map(|batch| ToPhone::People { people: batch.to_vec() })
}

#[cfg(test)]
mod tests;
