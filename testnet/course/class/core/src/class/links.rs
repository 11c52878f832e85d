//! The cables between phones and nodes: which there should be, which the lecturer has cut or slowed, and what travels
//! through them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::output::{End, Outbox, Output};
use super::seats::Seats;
use crate::frames;
use crate::words::ToPhone;

/// A phone gets cables until it has this many.
pub(super) const WANTED_CABLES: usize = 4;
/// Others may bring it to this many.
pub(super) const MOST_CABLES: usize = 8;
/// Cables of phones to one of the lecturer's nodes. Nodes accept few more calls.
const MOST_TO_NODE: usize = 100;

/// What may be on its way through a slow cable: several of the largest blocks.
const MOST_DELAYED_BYTES: usize = 8 << 20;

/// The data that waits in a slow cable.
#[derive(Default)]
pub(super) struct Delayed {
    /// With the time when each arrives, and its cost in bytes.
    pieces: VecDeque<(u64, usize, Output)>,
    bytes: usize,
}

#[derive(Default)]
pub struct Links {
    /// How many of the lecturer's nodes take part.
    pub(super) nodes: usize,
    /// The ends of each cable. The first one dials the second.
    pub(super) cables: BTreeMap<u32, [End; 2]>,
    last_cable: u32,
    degrees: BTreeMap<End, usize>,
    /// Each separates what is in it from everything else.
    pub(super) partitions: Vec<BTreeSet<End>>,
    pub(super) cuts: BTreeSet<(End, End)>,
    /// Cables that were cut, and come back when all is healed.
    severed: BTreeSet<(End, End)>,
    /// Pairs with slow cables, in milliseconds.
    pub(super) slow: BTreeMap<(End, End), u64>,
    pub(super) delayed: BTreeMap<u32, Delayed>,
    /// Counts the cables that were added or removed.
    pub(super) version: u64,
}

impl Links {
    /// The ends of all cables with their numbers, and those of the cables that were cut.
    pub fn all(&self) -> impl Iterator<Item = (End, End, Option<u32>)> {
        let laid = self.cables.iter().map(|(cable, [a, b])| (*a, *b, Some(*cable)));
        laid.chain(self.severed.iter().map(|(a, b)| (*a, *b, None)))
    }

    /// The pairs that are cut or slow.
    pub fn broken(&self) -> impl Iterator<Item = (End, End)> {
        self.cuts.iter().chain(&self.severed).chain(self.slow.keys()).copied()
    }

    pub(super) fn degree(&self, end: End) -> usize {
        self.degrees.get(&end).copied().unwrap_or(0)
    }

    pub(super) fn cables_of(&self, end: End) -> Vec<u32> {
        self.cables.iter().filter(|(_, ends)| ends.contains(&end)).map(|(number, _)| *number).collect()
    }

    pub(super) fn other_end(&self, cable: u32, end: End) -> Option<End> {
        match *self.cables.get(&cable)? {
            [a, b] if a == end => Some(b),
            [a, b] if b == end => Some(a),
            _ => None,
        }
    }

    fn may_link(&self, a: End, b: End) -> bool {
        !self.cuts.contains(&pair(a, b)) && self.partitions.iter().all(|side| side.contains(&a) == side.contains(&b))
    }

    pub(super) fn node_at(&self, cable: u32) -> Option<End> {
        self.cables.get(&cable)?.iter().copied().find(|end| matches!(end, End::Node(_)))
    }

    /// Gives a phone peers: one of the lecturer's nodes, so that nobody is ever cut off, and phones that have few.
    pub(super) fn find_peers(&mut self, seat: usize, seats: &Seats, out: &mut Outbox) {
        let here = End::Seat(seat);
        let peers: BTreeSet<End> =
            self.cables_of(here).into_iter().filter_map(|cable| self.other_end(cable, here)).collect();
        if !peers.iter().any(|peer| matches!(peer, End::Node(node) if *node < self.nodes)) {
            let free = (0..self.nodes).map(End::Node).filter(|node| self.may_link(here, *node));
            let emptiest =
                free.map(|node| (self.degree(node), node)).filter(|(degree, _)| *degree < MOST_TO_NODE).min();
            if let Some((_, node)) = emptiest {
                self.add(here, node, seats, out);
            }
        }
        let is_free =
            |other: End| self.degree(other) < MOST_CABLES && !peers.contains(&other) && self.may_link(here, other);
        let mut others: Vec<usize> =
            seats.nodes().filter(|other| *other != seat && is_free(End::Seat(*other))).collect();
        // Of those with as many peers, one that is far away, so that news need few hops.
        others.sort_by_key(|other| (self.degree(End::Seat(*other)), usize::MAX - seat.abs_diff(*other)));
        for other in others.into_iter().take(WANTED_CABLES.saturating_sub(self.degree(here))) {
            self.add(here, End::Seat(other), seats, out);
        }
    }

    pub(super) fn add(&mut self, from: End, to: End, seats: &Seats, out: &mut Outbox) {
        self.last_cable = self.last_cable.wrapping_add(1);
        let cable = self.last_cable;
        self.cables.insert(cable, [from, to]);
        self.severed.remove(&pair(from, to));
        self.version += 1;
        // The end that accepts must be there when the first bytes come.
        for (end, other, calls) in [(to, from, false), (from, to, true)] {
            *self.degrees.entry(end).or_default() += 1;
            match end {
                End::Node(node) => out.push(Output::Dial { cable, node }),
                End::Seat(seat) => {
                    let open = ToPhone::Open { cable, peer: address_of(other), calls };
                    let orders = match classmate(seat, other, seats) {
                        Some((identity, name)) if calls => vec![ToPhone::Meet { cable, identity, name }],
                        Some((identity, name)) => vec![open, ToPhone::Expect { cable, identity, name }],
                        None => vec![open],
                    };
                    orders.iter().for_each(|order| out.say(seats.all[seat].connection, order));
                }
            }
        }
    }

    /// `knows` is the end that has closed the cable, and need not be told.
    pub(super) fn remove(&mut self, cable: u32, knows: Option<End>, seats: &Seats, out: &mut Outbox) {
        let Some(ends) = self.cables.remove(&cable) else { return };
        self.delayed.remove(&cable);
        self.version += 1;
        for end in ends {
            self.degrees.entry(end).and_modify(|degree| *degree -= 1);
            match end {
                _ if knows == Some(end) => {}
                End::Node(_) => out.push(Output::CloseCable { cable }),
                End::Seat(seat) => out.say(seats.all[seat].connection, &ToPhone::Close { cable }),
            }
        }
    }

    /// The next owner of a seat inherits no decision of the lecturer.
    pub(super) fn forget(&mut self, end: End) {
        let is_of_others = |(a, b): &(End, End)| *a != end && *b != end;
        self.cuts.retain(is_of_others);
        self.severed.retain(is_of_others);
        self.slow.retain(|ends, _| is_of_others(ends));
        self.partitions.iter_mut().for_each(|side| _ = side.remove(&end));
    }

    /// Removes the cables that a cut or a partition forbids, and adds those again that are allowed again. After a
    /// partition everybody has enough peers, but only on one side.
    pub(super) fn apply_cuts(&mut self, seats: &Seats, out: &mut Outbox) {
        let is_gone = |end: End| matches!(end, End::Seat(seat) if !seats.all[seat].is_node());
        for (a, b, cable) in Vec::from_iter(self.all()) {
            match (cable, self.may_link(a, b)) {
                (Some(cable), false) => {
                    self.remove(cable, None, seats, out);
                    self.severed.insert(pair(a, b));
                }
                (None, true) if is_gone(a) || is_gone(b) => _ = self.severed.remove(&(a, b)),
                // Only phones dial.
                (None, true) => self.add(b, a, seats, out),
                _ => {}
            }
        }
    }

    /// Passes bytes on, now or later. False if the cable is slow, and too much waits in it.
    pub(super) fn deliver(
        &mut self,
        now_ms: u64,
        (cable, from): (u32, End),
        bytes: &[u8],
        seats: &Seats,
        out: &mut Outbox,
    ) -> bool {
        let Some(to) = self.other_end(cable, from) else { return true };
        let output = match to {
            End::Node(_) => Output::ToNode { cable, bytes: bytes.to_vec() },
            End::Seat(seat) => match seats.all[seat].connection {
                Some(to) => Output::Send { to, frame: frames::join(cable, bytes) },
                None => return true,
            },
        };
        let delay_ms = self.slow.get(&pair(from, to)).copied().unwrap_or(0);
        // After healing, nothing may pass what is still on its way.
        if delay_ms == 0 && !self.delayed.contains_key(&cable) {
            out.push(output);
            return true;
        }
        let (delayed, cost) = (self.delayed.entry(cable).or_default(), bytes.len() + frames::OVERHEAD_BYTES);
        delayed.pieces.push_back((now_ms + delay_ms, cost, output));
        delayed.bytes += cost;
        delayed.bytes <= MOST_DELAYED_BYTES
    }

    pub(super) fn deliver_due(&mut self, now_ms: u64, out: &mut Outbox) {
        self.delayed.retain(|_, delayed| {
            while let Some((_, bytes, what)) = delayed.pieces.pop_front_if(|(due_ms, ..)| *due_ms <= now_ms) {
                delayed.bytes -= bytes;
                out.push(what);
            }
            !delayed.pieces.is_empty()
        });
    }
}

/// The identity and the name of the other end, if both are computers. These try to connect without the cable.
fn classmate(seat: usize, other: End, seats: &Seats) -> Option<(String, String)> {
    let End::Seat(other) = other else { return None };
    let (_, identity) = seats.all[seat].identity.as_ref().zip(seats.all[other].identity.clone())?;
    Some((identity, seats.all[other].name.clone()))
}

/// Where a node believes its peer to be. Each end has an address of its own, so that one who breaks a rule harms nobody
/// else.
fn address_of(end: End) -> SocketAddr {
    const PORT: u16 = 9_740;
    let (network, number) = match end {
        End::Node(node) => (78, node),
        End::Seat(seat) => (77, seat),
    };
    let byte = |number: usize| u8::try_from(number % 256).unwrap_or(0);
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, network, byte(number / 256), byte(number))), PORT)
}

pub(super) fn pair(a: End, b: End) -> (End, End) {
    (a.min(b), a.max(b))
}
