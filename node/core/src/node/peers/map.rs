//! A map from peers to the state that one module keeps for them, which knows when the next of them is due.
//!
//! After each of thousands of messages a second, the node has to know when it must wake up next. Looking at every peer
//! would cost more than the messages. So the map remembers which peers may have changed, and looks only at those.

use tally_primitives::units::Timestamp;

use crate::node::peers::peer::PeerId;

/// State with timers.
pub(crate) trait Timed {
    /// When the earliest timer fires.
    fn due(&self) -> Option<Timestamp>;
}

#[derive(Debug)]
pub(crate) struct PeerMap<T> {
    /// In the order of their ids. There are a hundred or two: a list is smaller than a tree, and as quick.
    entries: Vec<Entry<T>>,
    /// The earliest `due` of all entries.
    next_due: Option<Timestamp>,
    /// Peers whose `due` may be out of date.
    touched: Vec<PeerId>,
}

#[derive(Debug)]
struct Entry<T> {
    id: PeerId,
    due: Option<Timestamp>,
    /// Boxed, because the list has spare capacity and moves its entries.
    state: Box<T>,
}

impl<T> Default for PeerMap<T> {
    fn default() -> PeerMap<T> {
        PeerMap { entries: Vec::new(), next_due: None, touched: Vec::new() }
    }
}

impl<T: Timed> PeerMap<T> {
    pub fn insert(&mut self, id: PeerId, state: T) {
        let state = Box::new(state);
        match self.index_of(id) {
            Ok(index) => self.entries[index].state = state,
            Err(index) => self.entries.insert(index, Entry { id, due: None, state }),
        }
        self.touched.push(id);
    }

    pub fn remove(&mut self, id: PeerId) -> Option<T> {
        let entry = self.entries.remove(self.index_of(id).ok()?);
        if entry.due == self.next_due {
            self.find_next_due();
        }
        Some(*entry.state)
    }

    pub fn contains(&self, id: PeerId) -> bool {
        self.index_of(id).is_ok()
    }

    pub fn get(&self, id: PeerId) -> Option<&T> {
        let index = self.index_of(id).ok()?;
        Some(&self.entries[index].state)
    }

    pub fn get_mut(&mut self, id: PeerId) -> Option<&mut T> {
        let index = self.index_of(id).ok()?;
        if self.touched.last() != Some(&id) {
            self.touched.push(id);
        }
        Some(&mut self.entries[index].state)
    }

    /// A cheaper [`PeerMap::get_mut`], for a change that moves no timer.
    pub fn get_mut_untimed(&mut self, id: PeerId) -> Option<&mut T> {
        let index = self.index_of(id).ok()?;
        Some(&mut self.entries[index].state)
    }

    pub fn iter(&self) -> impl Iterator<Item = (PeerId, &T)> {
        self.entries.iter().map(|entry| (entry.id, &*entry.state))
    }

    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.entries.iter().map(|entry| &*entry.state)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.touched.extend(self.entries.iter().map(|entry| entry.id));
        self.entries.iter_mut().map(|entry| &mut *entry.state)
    }

    /// When the earliest timer of any peer fires. Call it after every turn, so that the list of changes stays short.
    pub fn next_due(&mut self) -> Option<Timestamp> {
        let mut has_earliest_moved = false;
        while let Some(id) = self.touched.pop() {
            let Ok(index) = self.index_of(id) else {
                continue;
            };

            let entry = &mut self.entries[index];
            let due = entry.state.due();
            if due != entry.due {
                has_earliest_moved |= entry.due.is_some() && entry.due == self.next_due;
                entry.due = due;
                self.next_due = self.next_due.into_iter().chain(due).min();
            }
        }

        if has_earliest_moved {
            self.find_next_due();
        }
        self.next_due
    }

    /// The peers with a timer that has fired.
    pub fn due_by(&mut self, now: Timestamp) -> Vec<PeerId> {
        if self.next_due().is_none_or(|due| due > now) {
            return Vec::new();
        }
        let due = self.entries.iter().filter(|entry| entry.due.is_some_and(|due| due <= now));
        due.map(|entry| entry.id).collect()
    }

    fn index_of(&self, id: PeerId) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&id, |entry| entry.id)
    }

    fn find_next_due(&mut self) {
        self.next_due = self.entries.iter().filter_map(|entry| entry.due).min();
    }
}

#[cfg(test)]
mod tests;
