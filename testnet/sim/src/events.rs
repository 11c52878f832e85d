//! Virtual time, the queue of events, the log of all that happened, and what several parts draw by chance.

use std::collections::VecDeque;
use std::fmt;

use serde::{Serialize, Serializer};
use tally_primitives::hash::sha256;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

/// Microseconds since the beginning of a world. Finer than a node's clock, so that the time of a message on a fast line
/// counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct VirtualTime(u64);

impl VirtualTime {
    pub const ZERO: VirtualTime = VirtualTime(0);

    pub const fn from_micros(micros: u64) -> VirtualTime {
        VirtualTime(micros)
    }

    pub const fn from_millis(millis: u64) -> VirtualTime {
        VirtualTime(millis.saturating_mul(1_000))
    }

    pub const fn as_micros(self) -> u64 {
        self.0
    }

    pub const fn as_millis(self) -> u64 {
        self.0 / 1_000
    }

    pub(crate) const fn plus_micros(self, micros: u64) -> VirtualTime {
        VirtualTime(self.0.saturating_add(micros))
    }

    pub const fn plus_millis(self, millis: u64) -> VirtualTime {
        self.plus_micros(millis.saturating_mul(1_000))
    }

    /// Microseconds since `earlier`, or 0 if that is later.
    pub const fn micros_since(self, earlier: VirtualTime) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

/// A host's clock. It runs as fast as virtual time but may show another one.
/// [`World::set_clock`](crate::world::World::set_clock) does not change it, only the wall clock, since the time of a
/// node only moves forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostClock {
    start: Timestamp,
    skew_ms: i64,
}

impl HostClock {
    /// A clock that is `skew_ms` ahead of `start` when the world begins, or behind if that is negative.
    pub const fn new(start: Timestamp, skew_ms: i64) -> HostClock {
        HostClock { start, skew_ms }
    }

    pub fn read(self, now: VirtualTime) -> Timestamp {
        let shown = self.start.as_millis().saturating_add(now.as_millis());
        Timestamp::from_millis(shown.saturating_add_signed(self.skew_ms))
    }

    /// When it will show this time. For a time before the world began, that is the beginning.
    pub fn when(self, shown: Timestamp) -> VirtualTime {
        let millis = shown.as_millis().saturating_add_signed(-self.skew_ms);
        VirtualTime::from_millis(millis.saturating_sub(self.start.as_millis()))
    }
}

const DIGIT_BITS: u32 = 6;
const SLOTS: usize = 1 << DIGIT_BITS;
/// Enough digits for 64 bits.
const LEVELS: usize = 11;
/// An emptied slot keeps room for this many events. If it kept more, every slot would stay as large as the worst burst.
const KEPT_CAPACITY: usize = 256;

type Slot<E> = VecDeque<(VirtualTime, E)>;

/// The event queue, ordered by time and then by when an event was scheduled.
///
/// This is a radix queue (Ahuja and others 1990) with digits of six bits. The highest digit in which an event's time
/// differs from that of the last event taken decides on the event's level, and the digit's value on the slot there.
/// When the lowest level is empty, the first slot above is spread over the levels below.
///
/// Why not a heap? Nothing is compared here, and an event moves at most once for each digit between now and its time
/// (three times for a tenth of a second). Every slot is filled in the order of scheduling and emptied in the same
/// order, so equal times need no counter.
#[derive(Debug)]
pub struct EventQueue<E> {
    slots: Vec<Slot<E>>,
    /// The slots of each level that hold something, a bit each.
    occupied: [u64; LEVELS],
    /// The time of the last event taken. No event here is earlier.
    last: VirtualTime,
    /// Whether events have come down a level since the last call of [`EventQueue::freshly_sorted`].
    fresh: bool,
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        let slots = (0..LEVELS * SLOTS).map(|_| VecDeque::new()).collect();
        EventQueue { slots, occupied: [0; LEVELS], last: VirtualTime::ZERO, fresh: false }
    }
}

impl<E> EventQueue<E> {
    /// Schedules an event. One in the past happens next.
    pub fn push(&mut self, at: VirtualTime, event: E) {
        self.place(at.max(self.last), event);
    }

    /// The next event, if it happens no later than `end`.
    pub fn pop_until(&mut self, end: VirtualTime) -> Option<(VirtualTime, E)> {
        loop {
            let level = self.occupied.iter().position(|slots| *slots != 0)?;
            let slot = self.occupied[level].trailing_zeros();
            let from = self.start_of(level, slot);
            if from > end {
                return None;
            }
            self.last = from;
            if level == 0 {
                return self.take(slot as usize);
            }
            self.spread(level, slot as usize);
        }
    }

    /// The events of the next 64 microseconds, if some have been put in order since the last call.
    pub fn freshly_sorted(&mut self) -> impl Iterator<Item = &E> {
        let slots = if std::mem::take(&mut self.fresh) { &self.slots[..SLOTS] } else { &[] };
        slots.iter().flatten().map(|(_, event)| event)
    }

    fn place(&mut self, at: VirtualTime, event: E) {
        let difference = at.as_micros() ^ self.last.as_micros();
        let level = (63 - (difference | 1).leading_zeros()) / DIGIT_BITS;
        let digit = (at.as_micros() >> (level * DIGIT_BITS)) % SLOTS as u64;
        #[expect(clippy::cast_possible_truncation, reason = "both are below 64")]
        let (level, digit) = (level as usize, digit as usize);
        self.occupied[level] |= 1 << digit;
        self.slots[level * SLOTS + digit].push_back((at, event));
    }

    /// The earliest time of events in a slot.
    fn start_of(&self, level: usize, slot: u32) -> VirtualTime {
        #[expect(clippy::cast_possible_truncation, reason = "a level is below 64")]
        let shift = level as u32 * DIGIT_BITS;
        let above = self.last.as_micros().checked_shr(shift + DIGIT_BITS).unwrap_or(0);
        let above = above.checked_shl(shift + DIGIT_BITS).unwrap_or(0);
        VirtualTime::from_micros(above | (u64::from(slot) << shift))
    }

    fn take(&mut self, slot: usize) -> Option<(VirtualTime, E)> {
        let next = self.slots[slot].pop_front()?;
        if self.slots[slot].is_empty() {
            self.occupied[0] &= !(1 << slot);
        }
        Some(next)
    }

    fn spread(&mut self, level: usize, slot: usize) {
        self.fresh = true;
        self.occupied[level] &= !(1 << slot);
        let place = level * SLOTS + slot;
        let mut events = std::mem::take(&mut self.slots[place]);
        for (at, event) in events.drain(..) {
            self.place(at, event);
        }
        if events.capacity() <= KEPT_CAPACITY {
            self.slots[place] = events;
        }
    }
}

/// Hosts and connections have numbers of 32 bits. The memory ends long before these do.
pub(crate) fn short(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Random bytes that look like a hash.
pub fn random_hash(random: &mut Random) -> [u8; 32] {
    let mut bytes = [0; 32];
    for word in bytes.as_chunks_mut().0 {
        *word = random.next_u64().to_le_bytes();
    }
    bytes
}

/// Draws a place in a list, each as often as its share says. If all shares are 0, it is the first.
pub(crate) fn draw_by_share(shares: &[u32], random: &mut Random) -> usize {
    let mut left = random.below(shares.iter().copied().map(u64::from).sum());
    for (place, share) in shares.iter().enumerate() {
        if left < u64::from(*share) {
            return place;
        }
        left -= u64::from(*share);
    }
    0
}

/// Bytes that are collected before they are hashed. Hashing each event alone would take longer than the event.
const CHUNK_BYTES: usize = 1 << 16;
const STATE_BYTES: usize = 32;

/// A hash over all events so far, and a trace for people.
///
/// Two runs with the same hash did the same, in the same order. So a test can compare a whole world with one number,
/// and notices any source of chance that does not come from the seed.
#[derive(Debug)]
pub struct EventLog {
    state: [u8; 32],
    pending: Vec<u8>,
    events: u64,
    trace: Option<Vec<String>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogHash(pub [u8; 32]);

impl fmt::Display for LogHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl Serialize for LogHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl EventLog {
    pub fn new(traced: bool) -> EventLog {
        let pending = Vec::with_capacity(CHUNK_BYTES + STATE_BYTES);
        EventLog { state: [0; STATE_BYTES], pending, events: 0, trace: traced.then(Vec::new) }
    }

    /// Adds an event: where it happened, what kind it is, and what distinguishes it from others of its kind. Only the
    /// first 255 bytes of each count.
    pub fn note(&mut self, now: VirtualTime, host: usize, what: &str, detail: &[u8]) {
        self.events += 1;
        self.pending.extend_from_slice(&now.as_micros().to_le_bytes());
        self.pending.extend_from_slice(&(host as u64).to_le_bytes());
        self.push_short(what.as_bytes());
        self.push_short(detail);
        if self.pending.len() >= CHUNK_BYTES {
            self.fold();
        }
    }

    fn push_short(&mut self, bytes: &[u8]) {
        let length = u8::try_from(bytes.len()).unwrap_or(u8::MAX);
        self.pending.push(length);
        self.pending.extend_from_slice(&bytes[..length.into()]);
    }

    pub fn trace(&mut self, now: VirtualTime, host: usize, line: impl FnOnce() -> String) {
        let millis = now.as_millis();
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:>5}.{:03} host {host}: {}", millis / 1000, millis % 1000, line()));
        }
    }

    pub fn events(&self) -> u64 {
        self.events
    }

    /// The hash over all events so far. To ask for it changes nothing, so it does not matter how often somebody does.
    pub fn hash(&self) -> LogHash {
        let mut bytes = self.pending.clone();
        bytes.extend_from_slice(&self.state);
        LogHash(sha256(&bytes))
    }

    pub fn lines(&self) -> &[String] {
        self.trace.as_deref().unwrap_or_default()
    }

    fn fold(&mut self) {
        self.pending.extend_from_slice(&self.state);
        self.state = sha256(&self.pending);
        self.pending.clear();
    }
}
