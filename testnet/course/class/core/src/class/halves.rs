//! Each phone draws its place in the hall: its neighbours, and its side of a split. It hears of a change only if the
//! change is about itself.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use super::Class;
use super::output::End;
use crate::words::{Neighbour, Neighbourhood, Side, Split, ToPhone};

/// The last split of the hall in two.
pub(super) struct Halves {
    /// The side that the lecturer named. The other one is blue.
    pub orange: BTreeSet<End>,
    since: Height,
    is_healed: bool,
    agreed: Option<Height>,
}

impl Halves {
    fn side_of(&self, seat: usize) -> Side {
        if self.orange.contains(&End::Seat(seat)) { Side::Orange } else { Side::Blue }
    }
}

impl Class {
    /// While the hall is split in two: the side that the lecturer named. The other one is blue.
    pub fn orange_side(&self) -> Option<&BTreeSet<End>> {
        self.halves.as_ref().filter(|halves| !halves.is_healed).map(|halves| &halves.orange)
    }

    /// Call this when the partitions have changed. Phones hear of it before any block of the other side.
    pub(super) fn follow_partitions(&mut self) {
        match &self.links.partitions[..] {
            [] => self.halves.iter_mut().for_each(|halves| halves.is_healed = true),
            [side] if self.orange_side() == Some(side) => {}
            [side] => {
                let since = self.usual_tip(|_| true).map(|(height, _)| height).unwrap_or_default();
                self.halves = Some(Halves { orange: side.clone(), since, is_healed: false, agreed: None });
            }
            // More than two parts have no colours.
            _ => self.halves = None,
        }
        self.tell_neighbourhoods();
    }

    /// The tip that most of these phones have. A single one may be late.
    fn usual_tip(&self, is_asked: impl Fn(usize) -> bool) -> Option<(Height, BlockHash)> {
        let mut counts: BTreeMap<(Height, BlockHash), usize> = BTreeMap::new();
        for (_, seat) in self.seats.all.iter().enumerate().filter(|(number, seat)| seat.is_node() && is_asked(*number))
        {
            *counts.entry((seat.state.height, seat.state.tip)).or_default() += 1;
        }
        counts.into_iter().max_by_key(|(_, count)| *count).map(|(tip, _)| tip)
    }

    /// A phone whose history stays notices nothing of the other one, so the class says when both sides agree.
    pub(super) fn look_for_agreement(&mut self) {
        let Some(halves) = self.halves.as_ref().filter(|it| it.is_healed && it.agreed.is_none()) else { return };
        let [orange, blue] = [Side::Orange, Side::Blue].map(|side| self.usual_tip(|seat| halves.side_of(seat) == side));
        let agreed = orange.filter(|_| orange == blue).map(|(height, _)| height);
        self.halves.iter_mut().for_each(|halves| halves.agreed = agreed);
    }

    pub(super) fn tell_neighbourhoods(&mut self) {
        let mut neighbours = vec![Vec::new(); self.seats.all.len()];
        for (a, b, cable) in self.links.all() {
            for (end, other) in [(a, b), (b, a)] {
                // A stranger only comes to offer a payment.
                if let End::Seat(seat) = end
                    && other != End::Node(self.links.nodes)
                {
                    neighbours[seat].push(Neighbour { name: self.seats.name_of(other), cable });
                }
            }
        }
        for (seat, neighbours) in neighbours.into_iter().enumerate() {
            self.tell_neighbourhood(seat, neighbours);
        }
    }

    pub(super) fn tell_neighbourhood(&mut self, seat: usize, neighbours: Vec<Neighbour>) {
        let split = |halves: &Halves| Split {
            side: halves.side_of(seat),
            since: halves.since,
            is_healed: halves.is_healed,
            agreed: halves.agreed,
        };
        let (now, it) =
            (Neighbourhood { neighbours, split: self.halves.as_ref().map(split) }, &mut self.seats.all[seat]);
        if it.is_awake() && it.neighbourhood != now {
            it.neighbourhood = now.clone();
            self.out.say(it.connection, &ToPhone::Place(now));
        }
    }
}
