//! The places of a server: one for each connection. When all are taken, the server closes the connection that has
//! waited longest for its client, and gives its place to the next one.
//!
//! A connection waits for its client without an open request, while a request is still arriving, and while the client
//! does not read its answer. Only the order in which connections began to wait matters, so a counter is enough.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use tally_primitives::sync::lock;
use tokio::sync::Notify;

#[cfg(test)]
mod tests;

/// What a connection is doing. The number says since when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// It has no open request. The end of its last answer may still be on its way.
    Idle(u64),
    /// The headers of a request are there, but not its whole body.
    Receiving(u64),
    /// A request is being answered.
    Served,
    /// The client does not read its answer.
    Stalled(u64),
    /// It is never closed for another one: a WebSocket, which has its own limits.
    Apart,
    /// It was asked to leave.
    Leaving,
}

#[derive(Debug)]
struct Entry {
    state: State,
    /// Its client has proved who it is.
    known: bool,
    dismissed: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Table {
    entries: BTreeMap<u64, Entry>,
    /// Requests of strangers that are open.
    strangers: usize,
    /// The maximum of that, and the number of places that strangers may take from known clients.
    for_strangers: usize,
    /// Counts connections and their changes. It serves as a clock.
    next: u64,
}

impl Table {
    fn now(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Asks the connection to leave that has waited longest: a stranger, if strangers have all their places. Otherwise
    /// known clients that only wait would make room for newcomers, which count as strangers until their first headers.
    fn make_room(&mut self) {
        if self.entries.values().any(|entry| entry.state == State::Leaving) {
            return;
        }
        let strangers = self.entries.values().filter(|entry| !entry.known).count();
        let spares_known = strangers >= self.for_strangers;
        let waiting = self.entries.values_mut().filter_map(|entry| match entry.state {
            State::Idle(since) | State::Receiving(since) | State::Stalled(since) => Some((entry.known, since, entry)),
            State::Served | State::Apart | State::Leaving => None,
        });
        if let Some((_, _, entry)) = waiting.min_by_key(|(known, since, _)| (spares_known && *known, *since)) {
            entry.state = State::Leaving;
            entry.dismissed.notify_one();
        }
    }
}

/// All places of a server.
#[derive(Debug)]
pub(crate) struct Places {
    size: usize,
    table: Mutex<Table>,
    /// A place became free, or its connection began to wait.
    changed: Notify,
}

impl Places {
    pub(crate) fn new(size: usize) -> Arc<Self> {
        let table = Table { for_strangers: size, ..Table::default() };
        Arc::new(Self { size, table: Mutex::new(table), changed: Notify::new() })
    }

    /// Keeps some places for known clients.
    pub(crate) fn keep(&self, places: usize) {
        self.table().for_strangers = self.size.saturating_sub(places);
    }

    /// A place for a connection that may be closed for another one. Waits while every connection has an open request.
    pub(crate) async fn take(self: &Arc<Self>) -> Arc<Place> {
        loop {
            if let Some(place) = self.try_take(false) {
                return place;
            }
            self.table().make_room();
            self.changed.notified().await;
        }
    }

    /// A place for a connection that is never closed for another one. Waits until a place is free.
    pub(crate) async fn take_apart(self: &Arc<Self>) -> Arc<Place> {
        loop {
            if let Some(place) = self.try_take(true) {
                return place;
            }
            self.changed.notified().await;
        }
    }

    fn try_take(self: &Arc<Self>, apart: bool) -> Option<Arc<Place>> {
        let mut table = self.table();
        if table.entries.len() >= self.size {
            return None;
        }
        let id = table.now();
        let state = if apart { State::Apart } else { State::Idle(id) };
        let dismissed = Arc::new(Notify::new());
        table.entries.insert(id, Entry { state, known: false, dismissed: Arc::clone(&dismissed) });
        Some(Arc::new(Place { id, places: Arc::clone(self), dismissed }))
    }

    /// Waits until all connections have ended.
    pub(crate) async fn all_free(&self) {
        while !self.table().entries.is_empty() {
            self.changed.notified().await;
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        // Each change is a single assignment, so a panic cannot leave the table in a wrong state.
        lock(&self.table)
    }
}

/// Why a request is not answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NotBegun {
    /// Strangers have too many open requests.
    Busy,
    /// The connection was asked to leave a moment before. For its client it is closed already.
    Leaving,
}

/// The place of one connection. It becomes free when the last reference is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    id: u64,
    places: Arc<Places>,
    dismissed: Arc<Notify>,
}

impl Place {
    /// Begins a request, whose body may still be arriving. The open requests of strangers are limited.
    pub(crate) fn begin(self: &Arc<Self>, known: bool, has_arrived: bool) -> Result<Open, NotBegun> {
        let mut table = self.places.table();
        let (now, is_full) = (table.now(), table.strangers >= table.for_strangers);
        let Some(entry) = table.entries.get_mut(&self.id).filter(|entry| entry.state != State::Leaving) else {
            return Err(NotBegun::Leaving);
        };
        entry.known |= known;
        if !known && is_full {
            return Err(NotBegun::Busy);
        }
        entry.state = if has_arrived { State::Served } else { State::Receiving(now) };
        table.strangers += usize::from(!known);
        Ok(Open { place: Arc::clone(self), known })
    }

    /// Whether the client has proved who it is.
    pub(crate) fn is_known(&self) -> bool {
        self.places.table().entries.get(&self.id).is_some_and(|entry| entry.known)
    }

    /// Whether the server is working on a request of a known client.
    pub(crate) fn serves_known_client(&self) -> bool {
        self.places.table().entries.get(&self.id).is_some_and(|entry| entry.known && entry.state == State::Served)
    }

    /// Notes that the whole request is there, or that nobody reads the rest.
    pub(crate) fn set_arrived(&self) {
        self.change(|state, _| if matches!(state, State::Receiving(_)) { State::Served } else { state });
    }

    /// Notes that the client does not read its answer, or that it reads again.
    pub(crate) fn set_stalled(&self, stalled: bool) {
        self.change(|state, now| match state {
            State::Served if stalled => State::Stalled(now),
            State::Stalled(_) if !stalled => State::Served,
            // Most of a long answer is sent after its request has ended. While the client reads, it is not idle yet.
            State::Idle(_) => State::Idle(now),
            other => other,
        });
    }

    /// Waits until the connection has to leave.
    pub(crate) async fn dismissed(&self) {
        self.dismissed.notified().await;
    }

    fn change(&self, next: impl FnOnce(State, u64) -> State) {
        let mut table = self.places.table();
        let now = table.now();
        if let Some(entry) = table.entries.get_mut(&self.id) {
            entry.state = next(entry.state, now);
        }
        drop(table);
        self.places.changed.notify_one();
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.table().entries.remove(&self.id);
        self.places.changed.notify_one();
    }
}

/// An open request. It ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Open {
    place: Arc<Place>,
    known: bool,
}

impl Open {
    /// Notes that the connection becomes a WebSocket.
    pub(crate) fn set_apart(&self) {
        self.place.change(|_, _| State::Apart);
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if !self.known {
            self.place.places.table().strangers -= 1;
        }
        self.place.change(|state, now| match state {
            State::Receiving(_) | State::Served | State::Stalled(_) => State::Idle(now),
            other => other,
        });
    }
}
