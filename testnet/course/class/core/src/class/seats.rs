//! Who sits where, and under which name. A phone that sleeps finds its seat again by its key, unless a newcomer to a
//! full class has got it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::units::Height;

use super::output::{ConnectionId, End};
use crate::words::{Entry, Neighbourhood, SeatState, look};

#[derive(Clone, Debug, Default)]
pub struct Seat {
    pub name: String,
    key: String,
    /// The connection, while the phone is awake.
    pub(super) connection: Option<ConnectionId>,
    pub(super) heard_ms: u64,
    /// When the class last told the phone that it is there.
    pub(super) answered_ms: u64,
    /// When the phone last connected or disconnected.
    pub(super) seen_ms: u64,
    /// Whether its node runs. Some phones can only vote.
    pub has_node: bool,
    /// Of a computer's node, which others can call directly.
    pub(super) identity: Option<String>,
    pub state: SeatState,
    /// The last block that it has found itself.
    pub found: Option<(Height, BlockHash)>,
    /// Whether the lecturer has replaced its name.
    pub is_muted: bool,
    /// What the phone has last heard of it.
    pub(super) neighbourhood: Neighbourhood,
}

impl Seat {
    pub fn is_awake(&self) -> bool {
        self.connection.is_some()
    }

    /// Whether a node runs on the phone, and can be reached.
    pub fn is_node(&self) -> bool {
        self.has_node && self.is_awake()
    }
}

/// What lasts from one lesson to the next.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedSeat {
    pub name: String,
    pub key: String,
    #[serde(default)]
    pub is_muted: bool,
    #[serde(default)]
    pub lock: Option<LockHash>,
    #[serde(default)]
    pub seen_ms: u64,
}

#[derive(Default)]
pub struct Seats {
    pub all: Vec<Seat>,
    pub(super) by_connection: BTreeMap<ConnectionId, usize>,
    /// People who can be paid and have no phone here.
    pub(super) others: Vec<Entry>,
    /// Seats whose entry in the list of people is news.
    pub(super) changed: BTreeSet<usize>,
}

impl Seats {
    /// Gives the seats of an earlier lesson back to their phones.
    pub(super) fn restore(saved: Vec<SavedSeat>) -> Seats {
        let seat = |SavedSeat { name, key, is_muted, lock, seen_ms }| Seat {
            name,
            key,
            is_muted,
            state: SeatState { lock, ..SeatState::default() },
            seen_ms,
            ..Seat::default()
        };
        Seats { all: saved.into_iter().map(seat).collect(), ..Seats::default() }
    }

    pub fn saved(&self) -> Vec<SavedSeat> {
        let saved = |seat: &Seat| SavedSeat {
            name: seat.name.clone(),
            key: seat.key.clone(),
            is_muted: seat.is_muted,
            lock: seat.state.lock,
            seen_ms: seat.seen_ms,
        };
        self.all.iter().map(saved).collect()
    }

    pub fn called(&self, name: &str) -> Option<usize> {
        self.all.iter().position(|seat| seat.name == name)
    }

    /// The name by which the stage knows an end.
    pub fn name_of(&self, end: End) -> String {
        match end {
            End::Node(node) => format!("node-{}", node + 1),
            End::Seat(seat) => self.all[seat].name.clone(),
        }
    }

    /// The seats whose nodes can be reached.
    pub(super) fn nodes(&self) -> impl Iterator<Item = usize> {
        (0..self.all.len()).filter(|seat| self.all[*seat].is_node())
    }

    pub(super) fn connections(&self) -> impl Iterator<Item = ConnectionId> {
        self.by_connection.keys().copied()
    }

    pub(super) fn with_key(&self, key: &str) -> Option<usize> {
        self.all.iter().position(|seat| seat.key == key)
    }

    /// Finds a seat for a newcomer. In a full class, that is the seat of the phone that has slept longest. Its money
    /// stays in its wallet.
    pub(super) fn assign(&mut self, key: String, limit: usize) -> Option<usize> {
        let new = Seat { key, ..Seat::default() };
        if self.all.len() < limit {
            self.all.push(new);
            return Some(self.all.len() - 1);
        }
        let asleep = (0..self.all.len()).filter(|seat| !self.all[*seat].is_awake());
        let oldest = asleep.min_by_key(|seat| self.all[*seat].seen_ms)?;
        self.all[oldest] = new;
        Some(oldest)
    }

    /// A phone with the name of one of these people gets another name.
    pub(super) fn set_others(&mut self, others: Vec<Entry>) {
        self.others = others;
        let mut taken: BTreeSet<String> = self.others.iter().map(|person| look(&person.name)).collect();
        for seat in 0..self.all.len() {
            let name = self.all[seat].name.clone();
            if !taken.insert(look(&name)) {
                self.rename(seat, &name);
                taken.insert(look(&self.all[seat].name));
            }
        }
    }

    /// People pay by name, so it must not even look like the name of somebody else, or of one of the lecturer's nodes.
    pub(super) fn rename(&mut self, seat: usize, wanted: &str) {
        let phones = self.all.iter().enumerate().filter(|(other, _)| *other != seat).map(|(_, it)| &it.name);
        let taken: BTreeSet<String> =
            self.others.iter().map(|person| &person.name).chain(phones).map(|name| look(name)).collect();
        let numbers = |kind| (1..=9).map(move |digit| look(&format!("{kind} {digit}")));
        let reserved: Vec<String> = ["node", "seat"].into_iter().flat_map(numbers).collect();
        let is_free = |name: &String| {
            let look = look(name);
            !taken.contains(&look) && !reserved.iter().any(|start| look.starts_with(start))
        };
        let numbered = (2..).map(|number| format!("{wanted} {number}"));
        let mut names = std::iter::once(wanted.to_owned()).chain(numbered).take(2 + taken.len());
        self.all[seat].name = names.find(is_free).unwrap_or_else(|| name_of_seat(seat));
        self.changed.insert(seat);
    }

    pub(super) fn mute(&mut self, seat: usize) {
        let Some(it) = self.all.get_mut(seat) else { return };
        (it.name, it.is_muted) = (name_of_seat(seat), true);
        self.changed.insert(seat);
    }

    /// Returns the state before. Money has one owner: a phone cannot take somebody else's lock, and so their name.
    pub(super) fn set_state(&mut self, seat: usize, mut state: SeatState) -> SeatState {
        let phones =
            self.all.iter().enumerate().filter(|(other, _)| *other != seat).filter_map(|(_, it)| it.state.lock);
        let mut taken = self.others.iter().map(|person| person.lock).chain(phones);
        state.lock = state.lock.filter(|lock| taken.all(|other| other != *lock));
        if self.all[seat].state.lock != state.lock {
            self.changed.insert(seat);
        }
        std::mem::replace(&mut self.all[seat].state, state)
    }

    pub(super) fn people(&self, seats: impl IntoIterator<Item = usize>) -> Vec<Entry> {
        let entry = |seat: usize| {
            let seat = &self.all[seat];
            Some(Entry { name: seat.name.clone(), lock: seat.state.lock? })
        };
        seats.into_iter().filter_map(entry).collect()
    }
}

/// The name of a phone that may not have its own. No phone can choose it.
fn name_of_seat(seat: usize) -> String {
    format!("seat {}", seat + 1)
}
