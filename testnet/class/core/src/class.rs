//! The class: who sits where, which cables there are, what was asked, and what the lecturer has decided.
//!
//! The owner tells [`Class`] what happens, and carries out what [`Class::take`] returns, in order. A phone that sleeps finds its seat again by its key,
//! unless a newcomer to a full class has got it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::units::Height;

use self::places::Halves;
use crate::frames;
use crate::words::{Entry, Phone, Place, Question, Refusal, SeatState, ToPhone, VERSION, look, nickname};

/// One connection, by the number that its owner gave it.
pub type Caller = u64;

/// An end of a cable: one of the lecturer's nodes, or a phone's node by its seat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum End {
    Node(usize),
    Seat(usize),
}

/// What the owner of the connections has to do.
#[derive(Clone, Debug, PartialEq)]
pub enum Do {
    Say {
        to: Caller,
        text: Arc<str>,
    },
    Send {
        to: Caller,
        frame: Vec<u8>,
    },
    /// Close the connection, after what was said before.
    Leave {
        to: Caller,
    },
    /// Connect a cable to one of the lecturer's nodes.
    Dial {
        cable: u32,
        node: usize,
    },
    ToNode {
        cable: u32,
        bytes: Vec<u8>,
    },
    HangUp {
        cable: u32,
    },
    /// Tell the lecturer that a cable was removed, because it got more than it could pass on.
    ReportOverload,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// Seats of the class, with those that are asleep.
    pub seats: usize,
    /// Hashes a second of all phones together, which they share equally.
    pub hashes_per_second: u64,
}

/// A phone gets cables until it has this many.
const WANTED_CABLES: usize = 4;
/// Others may bring it to this many.
const MOST_CABLES: usize = 8;
/// Cables of phones to one of the lecturer's nodes. Nodes accept few more calls.
const MOST_TO_NODE: usize = 100;

/// What may be on its way through a slow cable: several of the largest blocks.
const MOST_DELAYED_BYTES: usize = 8 << 20;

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

#[derive(Clone, Debug, Default)]
pub struct Seat {
    pub name: String,
    key: String,
    /// The connection, while the phone is awake.
    caller: Option<Caller>,
    heard_ms: u64,
    /// When the class last told the phone that it is there.
    answered_ms: u64,
    /// When the phone last came or left.
    seen_ms: u64,
    /// Whether its node runs. Some phones can only vote.
    pub has_node: bool,
    /// Of a computer's node, which others can call directly.
    identity: Option<String>,
    pub state: SeatState,
    /// The last block that it has found itself.
    pub found: Option<(Height, BlockHash)>,
    /// Whether the lecturer has replaced its name.
    pub is_muted: bool,
    cables: usize,
    /// What the phone has last heard of it.
    place: Place,
}

impl Seat {
    pub fn is_awake(&self) -> bool {
        self.caller.is_some()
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

/// What travels through a slow cable.
#[derive(Default)]
struct Delayed {
    /// With the time when each arrives, and its cost in bytes.
    pieces: VecDeque<(u64, usize, Do)>,
    bytes: usize,
}

/// A phone's node has another tip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct News {
    pub seat: usize,
    pub tip: BlockHash,
    pub height: Height,
    /// The sender; `None` if the phone found the block itself.
    pub from: Option<End>,
}

#[derive(Default)]
pub struct Class {
    limits: Limits,
    network: String,
    /// How far the network's date is ahead of the time that the owner brings.
    date_ahead_ms: u64,
    nodes: usize,
    seats: Vec<Seat>,
    by_key: BTreeMap<String, usize>,
    callers: BTreeMap<Caller, usize>,
    /// Connections that have not said hello, and since when.
    strangers: BTreeMap<Caller, u64>,
    /// People who can be paid and have no phone here.
    others: Vec<Entry>,
    /// The ends of each cable. The first one calls the second.
    cables: BTreeMap<u32, [End; 2]>,
    next_cable: u32,
    /// Each separates what is in it from everything else.
    walls: Vec<BTreeSet<End>>,
    halves: Option<Halves>,
    cuts: BTreeSet<(End, End)>,
    /// Cables that were cut, and come back when all is healed.
    severed: BTreeSet<(End, End)>,
    /// Pairs with slow cables, in milliseconds.
    slow: BTreeMap<(End, End), u64>,
    delayed: BTreeMap<u32, Delayed>,
    question: Question,
    votes: BTreeMap<usize, usize>,
    /// Seats whose node has refused a payment since a stranger called.
    refusers: BTreeSet<usize>,
    taps: bool,
    /// The part of their hashes that all phones make, in thousandths. The lecturer pauses miners to explain something.
    speed: u64,
    is_locked: bool,
    /// Phones that make more hashes than others.
    attackers: BTreeSet<usize>,
    /// Seats whose entry in the list of people is news.
    changed: BTreeSet<usize>,
    miners_told: usize,
    collect_until_ms: u64,
    todo: Vec<Do>,
    news: Vec<News>,
    /// Counts changes, so that the owner knows when to draw and to save again.
    pub version: u64,
}

impl Class {
    /// `network` is the network file, `nodes` how many nodes of the lecturer take part.
    pub fn new(limits: Limits, network: String, nodes: usize) -> Class {
        Class { limits, network, nodes, next_cable: 1, speed: 1_000, ..Class::default() }
    }

    /// Gives the seats of an earlier lesson back to their phones.
    pub fn restore(&mut self, saved: Vec<SavedSeat>) {
        for SavedSeat { name, key, is_muted, lock, seen_ms } in saved {
            self.by_key.insert(key.clone(), self.seats.len());
            let state = SeatState { lock, ..SeatState::default() };
            self.seats.push(Seat { name, key, is_muted, state, seen_ms, ..Seat::default() });
        }
    }

    /// Phones remember their votes by the numbers of the questions, so each lesson needs other numbers.
    pub fn count_questions_from(&mut self, number: u32) {
        self.question.number = number;
    }

    /// Says who can be paid and has no phone here. A phone with the name of one of them gets another name.
    pub fn set_others(&mut self, others: Vec<Entry>) {
        if self.others == others {
            return;
        }
        self.others = others;
        in_batches(&self.others).iter().for_each(|people| self.say_to_all(people));
        let mut taken: BTreeSet<String> = self.others.iter().map(|person| look(&person.name)).collect();
        for seat in 0..self.seats.len() {
            if !taken.insert(look(&self.seats[seat].name)) {
                self.seats[seat].name = self.free_name(seat, &self.seats[seat].name);
                taken.insert(look(&self.seats[seat].name));
                self.changed.insert(seat);
                self.version += 1;
            }
        }
    }

    pub fn saved(&self) -> Vec<SavedSeat> {
        let saved = |seat: &Seat| SavedSeat {
            name: seat.name.clone(),
            key: seat.key.clone(),
            is_muted: seat.is_muted,
            lock: seat.state.lock,
            seen_ms: seat.seen_ms,
        };
        self.seats.iter().map(saved).collect()
    }

    /// What is to be done since the last call.
    pub fn take(&mut self) -> Vec<Do> {
        std::mem::take(&mut self.todo)
    }

    pub fn take_news(&mut self) -> Vec<News> {
        std::mem::take(&mut self.news)
    }

    pub fn seats(&self) -> &[Seat] {
        &self.seats
    }

    pub fn seat_called(&self, name: &str) -> Option<usize> {
        self.seats.iter().position(|seat| seat.name == name)
    }

    /// The ends of all cables, and of those that were cut.
    pub fn links(&self) -> impl Iterator<Item = (End, End, bool)> {
        let laid = self.cables.values().map(|[a, b]| (*a, *b, false));
        laid.chain(self.severed.iter().map(|(a, b)| (*a, *b, true)))
    }

    fn say(&mut self, to: Caller, what: &ToPhone) {
        self.todo.push(Do::Say { to, text: written(what) });
    }

    fn say_to_all(&mut self, what: &ToPhone) {
        let text = written(what);
        self.todo.extend(self.callers.keys().map(|to| Do::Say { to: *to, text: Arc::clone(&text) }));
    }

    /// A connection began.
    pub fn came(&mut self, caller: Caller, now_ms: u64) {
        self.strangers.insert(caller, now_ms);
        if self.strangers.len() > MOST_STRANGERS
            && let Some((oldest, _)) = self.strangers.pop_first()
        {
            self.todo.push(Do::Leave { to: oldest });
        }
    }

    /// A phone said something.
    pub fn hear(&mut self, caller: Caller, text: &str, now_ms: u64) {
        let seat = self.callers.get(&caller).copied();
        if let Some(seat) = seat {
            self.seats[seat].heard_ms = now_ms;
        }
        match (serde_json::from_str::<Phone>(text), seat) {
            (Ok(Phone::Hello { version, key, name }), None) => self.admit(caller, version, key, &name, now_ms),
            (Ok(Phone::Here {}), Some(seat)) => self.say_here(caller, seat, now_ms),
            (Ok(Phone::Identity { identity }), Some(seat)) => {
                self.seats[seat].identity = Some(identity).filter(|identity| identity.len() == IDENTITY_DIGITS);
            }
            (Ok(Phone::Ready {}), Some(seat)) => {
                self.seats[seat].has_node = true;
                self.version += 1;
                self.lay_cables(seat);
            }
            (Ok(Phone::State(state)), Some(seat)) => self.learn(seat, state),
            (Ok(Phone::HangUp { cable }), Some(seat)) => {
                if self.other_end(cable, End::Seat(seat)).is_some() {
                    self.remove_cable(cable, Some(End::Seat(seat)));
                }
            }
            (Ok(Phone::Vote { question, answer }), Some(seat)) => {
                let is_open = question == self.question.number && !self.question.is_over;
                if is_open && answer < self.question.answers.len() {
                    self.votes.insert(seat, answer);
                    self.version += 1;
                }
            }
            (Err(_), _) | (Ok(_), None) | (Ok(Phone::Hello { .. }), Some(_)) => {
                self.refuse(caller, Refusal::Misunderstood);
            }
        }
    }

    fn say_here(&mut self, caller: Caller, seat: usize, now_ms: u64) {
        self.seats[seat].answered_ms = now_ms;
        self.say(caller, &ToPhone::Here {});
    }

    fn learn(&mut self, seat: usize, mut state: SeatState) {
        // Money has one owner: a phone cannot take somebody else's lock, and so their name.
        let phones =
            self.seats.iter().enumerate().filter(|(other, _)| *other != seat).filter_map(|(_, it)| it.state.lock);
        let mut taken = self.others.iter().map(|person| person.lock).chain(phones);
        state.lock = state.lock.filter(|lock| taken.all(|other| other != *lock));
        let before = &self.seats[seat].state;
        if before.lock != state.lock {
            self.changed.insert(seat);
        }
        if before.refusals < state.refusals {
            self.refusers.insert(seat);
        }
        if before.tip != state.tip {
            let from = state.from.and_then(|cable| self.other_end(cable, End::Seat(seat)));
            self.news.push(News { seat, tip: state.tip, height: state.height, from });
            // A computer only guesses the sender, so each new tip counts.
            if state.from.is_none() || self.seats[seat].identity.is_some() {
                self.seats[seat].found = Some((state.height, state.tip));
            }
        }
        self.seats[seat].state = state;
        self.version += 1;
    }

    fn refuse(&mut self, caller: Caller, reason: Refusal) {
        self.strangers.remove(&caller);
        self.say(caller, &ToPhone::Refused { reason });
        self.todo.push(Do::Leave { to: caller });
    }

    fn admit(&mut self, caller: Caller, version: u32, key: String, name: &str, now_ms: u64) {
        const FEWEST_DIGITS: usize = 16;
        if version != VERSION || key.len() < FEWEST_DIGITS {
            return self.refuse(caller, Refusal::Misunderstood);
        }
        let Some(wanted) = nickname(name) else {
            return self.refuse(caller, Refusal::NoName);
        };
        let Some(seat) = self.by_key.get(&key).copied().or_else(|| self.give_seat(key)) else {
            return self.refuse(caller, Refusal::Full);
        };
        // The old connection may be dead, and nobody has noticed yet.
        if let Some(old) = self.seats[seat].caller {
            self.gone(old);
            self.todo.push(Do::Leave { to: old });
        }
        (self.seats[seat].seen_ms, self.seats[seat].answered_ms) = (now_ms, now_ms);
        if !self.seats[seat].is_muted {
            self.seats[seat].name = self.free_name(seat, &wanted);
            self.changed.insert(seat);
        }
        let it = &mut self.seats[seat];
        (it.caller, it.has_node, it.identity, it.heard_ms) = (Some(caller), false, None, now_ms);
        self.strangers.remove(&caller);
        self.callers.insert(caller, seat);
        self.version += 1;
        let name = self.seats[seat].name.clone();
        let (network, date_ms) = (self.network.clone(), now_ms + self.date_ahead_ms);
        self.say(caller, &ToPhone::Welcome { name, network, date_ms });
        let everybody = [self.others.clone(), self.people(0..self.seats.len())].concat();
        in_batches(&everybody).iter().for_each(|people| self.say(caller, people));
        self.say(caller, &self.mining(seat));
        // Also if there is none: the page may still show one that ended while it was away.
        self.say(caller, &ToPhone::Question(self.question.clone()));
        self.say(caller, &ToPhone::Lock { locked: self.is_locked });
        self.seats[seat].place = Place::default();
        self.tell_place(seat, Vec::new());
    }

    /// Finds a seat for a newcomer. In a full class, that is the seat of the phone that has slept longest. Its money stays in its wallet.
    fn give_seat(&mut self, key: String) -> Option<usize> {
        let seat = if self.seats.len() < self.limits.seats {
            self.seats.push(Seat::default());
            self.seats.len() - 1
        } else {
            let asleep = (0..self.seats.len()).filter(|seat| !self.seats[*seat].is_awake());
            let oldest = asleep.min_by_key(|seat| self.seats[*seat].seen_ms)?;
            self.forget_owner(oldest);
            oldest
        };
        self.by_key.insert(key.clone(), seat);
        self.seats[seat].key = key;
        Some(seat)
    }

    /// The next owner of a seat inherits nothing: no vote, and no decision of the lecturer.
    fn forget_owner(&mut self, seat: usize) {
        let end = End::Seat(seat);
        let is_of_others = |(a, b): &(End, End)| *a != end && *b != end;
        self.by_key.remove(&std::mem::take(&mut self.seats[seat]).key);
        self.votes.remove(&seat);
        self.refusers.remove(&seat);
        self.attackers.remove(&seat);
        self.cuts.retain(is_of_others);
        self.severed.retain(is_of_others);
        self.slow.retain(|ends, _| is_of_others(ends));
        for side in self.walls.iter_mut().chain(self.halves.iter_mut().map(|halves| &mut halves.orange)) {
            side.remove(&end);
        }
    }

    /// The name that a phone gets. People pay by name, so it must not even look like the name of somebody else, or of one of the lecturer's nodes.
    fn free_name(&self, seat: usize, wanted: &str) -> String {
        let phones = self.seats.iter().enumerate().filter(|(other, _)| *other != seat).map(|(_, it)| &it.name);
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
        names.find(is_free).unwrap_or_else(|| name_of_seat(seat))
    }

    fn people(&self, seats: impl IntoIterator<Item = usize>) -> Vec<Entry> {
        let entry = |seat: usize| {
            let seat = &self.seats[seat];
            Some(Entry { name: seat.name.clone(), lock: seat.state.lock? })
        };
        seats.into_iter().filter_map(entry).collect()
    }

    fn miners(&self) -> usize {
        self.seats.iter().filter(|seat| seat.is_node()).count()
    }

    /// All phones make as many hashes, so that each finds as many blocks.
    fn mining(&self, seat: usize) -> ToPhone {
        let factor = if self.attackers.contains(&seat) { ATTACKERS_FACTOR } else { 1 };
        let miners = u64::try_from(self.miners().max(1)).unwrap_or(1);
        let all = self.limits.hashes_per_second * factor * self.speed / 1_000;
        ToPhone::Mine { rate: all.div_ceil(miners), taps: self.taps }
    }

    fn tell_miners(&mut self) {
        self.miners_told = self.miners();
        for (caller, seat) in self.callers.clone() {
            self.say(caller, &self.mining(seat));
        }
    }

    /// A connection has ended: the phone sleeps, or its owner has left.
    pub fn gone(&mut self, caller: Caller) {
        self.strangers.remove(&caller);
        let Some(seat) = self.callers.remove(&caller) else { return };
        self.seats[seat].caller = None;
        self.seats[seat].seen_ms = self.seats[seat].heard_ms;
        self.version += 1;
        for cable in self.cables_of(End::Seat(seat)) {
            self.remove_cable(cable, Some(End::Seat(seat)));
        }
    }

    /// Call this a few times a second: slow cables deliver, and everybody hears of what was collected.
    pub fn tick(&mut self, now_ms: u64) {
        self.delayed.retain(|_, delayed| {
            while let Some((_, bytes, what)) = delayed.pieces.pop_front_if(|(due_ms, ..)| *due_ms <= now_ms) {
                delayed.bytes -= bytes;
                self.todo.push(what);
            }
            !delayed.pieces.is_empty()
        });
        if now_ms < self.collect_until_ms {
            return;
        }
        self.collect_until_ms = now_ms + COLLECT_MS;
        let is_silent = |seat: &Seat| now_ms.saturating_sub(seat.heard_ms) >= SILENT_MS;
        let asleep: Vec<Caller> = self.seats.iter().filter(|seat| is_silent(seat)).filter_map(|it| it.caller).collect();
        for caller in asleep {
            self.gone(caller);
            self.todo.push(Do::Leave { to: caller });
        }
        for seat in 0..self.seats.len() {
            let Seat { caller, heard_ms, answered_ms, .. } = self.seats[seat];
            if let Some(caller) = caller.filter(|_| now_ms >= heard_ms.max(answered_ms) + ASK_MS) {
                self.say_here(caller, seat, now_ms);
            }
        }
        for (caller, _) in self.strangers.extract_if(.., |_, since| now_ms.saturating_sub(*since) >= HELLO_MS) {
            self.todo.push(Do::Leave { to: caller });
        }
        let changed = std::mem::take(&mut self.changed);
        in_batches(&self.people(changed)).iter().for_each(|people| self.say_to_all(people));
        if self.miners() != self.miners_told {
            self.tell_miners();
        }
        // A phone may have lost its peers.
        for seat in 0..self.seats.len() {
            if self.seats[seat].is_node() && self.seats[seat].cables < WANTED_CABLES {
                self.lay_cables(seat);
            }
        }
        self.look_for_agreement();
        self.tell_places();
    }
}

/// The name of a phone that may not have its own. No phone can choose it.
fn name_of_seat(seat: usize) -> String {
    format!("seat {}", seat + 1)
}

/// Phones add each list of people to those that they know.
fn in_batches(people: &[Entry]) -> Vec<ToPhone> {
    people.chunks(PEOPLE_AT_ONCE).map(|batch| ToPhone::People { people: batch.to_vec() }).collect()
}

fn written(what: &ToPhone) -> Arc<str> {
    // Our own types can always be written as JSON.
    serde_json::to_string(what).unwrap_or_default().into()
}

/// Where a node believes its peer to be. Each end has an address of its own, so that one who breaks a rule harms nobody else.
pub fn address_of(end: End) -> SocketAddr {
    const PORT: u16 = 9_740;
    let (network, number) = match end {
        End::Node(node) => (78, node),
        End::Seat(seat) => (77, seat),
    };
    let byte = |number: usize| u8::try_from(number % 256).unwrap_or(0);
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, network, byte(number / 256), byte(number))), PORT)
}

fn pair(a: End, b: End) -> (End, End) {
    (a.min(b), a.max(b))
}

/// The cables.
impl Class {
    fn cables_of(&self, end: End) -> Vec<u32> {
        self.cables.iter().filter(|(_, ends)| ends.contains(&end)).map(|(number, _)| *number).collect()
    }

    fn other_end(&self, cable: u32, end: End) -> Option<End> {
        match *self.cables.get(&cable)? {
            [a, b] if a == end => Some(b),
            [a, b] if b == end => Some(a),
            _ => None,
        }
    }

    fn may_link(&self, a: End, b: End) -> bool {
        !self.cuts.contains(&pair(a, b)) && self.walls.iter().all(|side| side.contains(&a) == side.contains(&b))
    }

    /// Gives a phone peers: one of the lecturer's nodes, so that nobody is ever cut off, and phones that have few.
    fn lay_cables(&mut self, seat: usize) {
        let here = End::Seat(seat);
        let peers: BTreeSet<End> =
            self.cables_of(here).into_iter().filter_map(|cable| self.other_end(cable, here)).collect();
        if !peers.iter().any(|peer| matches!(peer, End::Node(node) if *node < self.nodes)) {
            let calls = |node: usize| self.cables.values().filter(|ends| ends.contains(&End::Node(node))).count();
            let free = (0..self.nodes).filter(|node| self.may_link(here, End::Node(*node)));
            let nearest = free.map(|node| (calls(node), node)).filter(|(calls, _)| *calls < MOST_TO_NODE).min();
            if let Some((_, node)) = nearest {
                self.lay_cable(here, End::Node(node));
            }
        }
        let mut others: Vec<(usize, usize, usize)> = (0..self.seats.len())
            .filter(|other| *other != seat && self.seats[*other].is_node() && self.seats[*other].cables < MOST_CABLES)
            .filter(|other| !peers.contains(&End::Seat(*other)) && self.may_link(here, End::Seat(*other)))
            // Of those with as many peers, one that is far away, so that news need few hops.
            .map(|other| (self.seats[other].cables, usize::MAX - seat.abs_diff(other), other))
            .collect();
        others.sort_unstable();
        let missing = WANTED_CABLES.saturating_sub(self.seats[seat].cables);
        for (_, _, other) in others.into_iter().take(missing) {
            self.lay_cable(here, End::Seat(other));
        }
    }

    fn lay_cable(&mut self, from: End, to: End) {
        let cable = self.next_cable;
        self.next_cable = self.next_cable.wrapping_add(1);
        self.cables.insert(cable, [from, to]);
        self.severed.remove(&pair(from, to));
        self.version += 1;
        // Who is called must be there when the first bytes come.
        for (end, other, calls) in [(to, from, false), (from, to, true)] {
            match end {
                End::Node(node) => self.todo.push(Do::Dial { cable, node }),
                End::Seat(seat) => {
                    self.seats[seat].cables += 1;
                    if let Some(caller) = self.seats[seat].caller {
                        let meeting = self.meeting(cable, seat, other).filter(|_| calls);
                        self.say(caller, &meeting.unwrap_or(ToPhone::Open { cable, peer: address_of(other), calls }));
                    }
                }
            }
        }
    }

    /// Two computers try to connect without the cable.
    fn meeting(&self, cable: u32, seat: usize, other: End) -> Option<ToPhone> {
        let End::Seat(other) = other else { return None };
        let (_, identity) = self.seats[seat].identity.as_ref().zip(self.seats[other].identity.clone())?;
        Some(ToPhone::Meet { cable, identity, name: self.seats[other].name.clone() })
    }

    /// `knows` is the end that has hung up, and need not be told.
    fn remove_cable(&mut self, cable: u32, knows: Option<End>) {
        let Some(ends) = self.cables.remove(&cable) else { return };
        self.delayed.remove(&cable);
        self.version += 1;
        for end in ends {
            match end {
                End::Node(_) if knows != Some(end) => self.todo.push(Do::HangUp { cable }),
                End::Node(_) => {}
                End::Seat(seat) => {
                    self.seats[seat].cables = self.seats[seat].cables.saturating_sub(1);
                    if let Some(caller) = self.seats[seat].caller.filter(|_| knows != Some(end)) {
                        self.say(caller, &ToPhone::Close { cable });
                    }
                }
            }
        }
    }

    /// Removes a cable that gets more than it can pass on. Both ends stay in the class, and get other cables if they have too few.
    pub fn remove_overloaded(&mut self, cable: u32) {
        self.remove_cable(cable, None);
        self.todo.push(Do::ReportOverload);
    }

    /// A phone's node sent something through a cable. What belongs to no cable of its own is dropped: the cable may have been cut just now.
    pub fn carry(&mut self, caller: Caller, frame: &[u8], now_ms: u64) {
        let seat = self.callers.get(&caller).copied();
        if let Some((seat, (cable, bytes))) = seat.zip(frames::split(frame)) {
            // Its `here` may wait behind many frames, so these count in its place.
            self.seats[seat].heard_ms = now_ms;
            if now_ms >= self.seats[seat].answered_ms + ANSWER_MS {
                self.say_here(caller, seat, now_ms);
            }
            self.deliver(cable, End::Seat(seat), bytes, now_ms);
        }
    }

    /// One of the lecturer's nodes sent something.
    pub fn carry_from_node(&mut self, cable: u32, bytes: &[u8], now_ms: u64) {
        if let Some(node) = self.node_at(cable) {
            bytes.chunks(frames::MAX_PIECE_BYTES).for_each(|piece| self.deliver(cable, node, piece, now_ms));
        }
    }

    fn node_at(&self, cable: u32) -> Option<End> {
        self.cables.get(&cable)?.iter().copied().find(|end| matches!(end, End::Node(_)))
    }

    fn deliver(&mut self, cable: u32, from: End, bytes: &[u8], now_ms: u64) {
        let Some(to) = self.other_end(cable, from) else { return };
        let what = match to {
            End::Node(_) => Do::ToNode { cable, bytes: bytes.to_vec() },
            End::Seat(seat) => match self.seats[seat].caller {
                Some(to) => Do::Send { to, frame: frames::join(cable, bytes) },
                None => return,
            },
        };
        let delay_ms = self.slow.get(&pair(from, to)).copied().unwrap_or(0);
        // After healing, nothing may pass what is still on its way.
        if delay_ms == 0 && !self.delayed.contains_key(&cable) {
            return self.todo.push(what);
        }
        let (delayed, cost) = (self.delayed.entry(cable).or_default(), bytes.len() + frames::OVERHEAD_BYTES);
        delayed.pieces.push_back((now_ms + delay_ms, cost, what));
        delayed.bytes += cost;
        if delayed.bytes > MOST_DELAYED_BYTES {
            self.remove_overloaded(cable);
        }
    }

    /// Lets a stranger call all phones. The owner sees it as one more of the lecturer's nodes, behind the others.
    pub fn let_stranger_call(&mut self) {
        self.refusers.clear();
        self.version += 1;
        for seat in (0..self.seats.len()).filter(|seat| self.seats[*seat].is_node()).collect::<Vec<_>>() {
            self.lay_cable(End::Node(self.nodes), End::Seat(seat));
        }
    }

    /// How many phones have refused a payment since then.
    pub fn refusers(&self) -> usize {
        self.refusers.len()
    }

    /// The phone at the end of a cable that leads to one of the lecturer's nodes.
    pub fn caller_at(&self, cable: u32) -> Option<Caller> {
        self.cables.get(&cable)?.iter().find_map(|end| match end {
            End::Seat(seat) => self.seats[*seat].caller,
            End::Node(_) => None,
        })
    }

    /// One of the lecturer's nodes does not answer, or has closed a cable.
    pub fn node_hung_up(&mut self, cable: u32) {
        let node = self.node_at(cable);
        self.remove_cable(cable, node);
    }
}

/// The decisions of the lecturer.
impl Class {
    /// Asks everybody, in place of the last question. Without answers, nobody is asked any more.
    pub fn ask(&mut self, text: &str, answers: &[String], story: Option<&str>) {
        let number = self.question.number.wrapping_add(1);
        let (text, answers, story) = (text.to_owned(), answers.to_vec(), story.map(str::to_owned));
        self.question = Question { number, text, story, answers, ..Question::default() };
        self.votes.clear();
        self.version += 1;
        self.say_to_all(&ToPhone::Question(self.question.clone()));
    }

    /// The result is there. It may be none of the answers.
    pub fn answer(&mut self, right: Option<usize>, reason: Option<&str>) {
        let right = right.filter(|right| *right < self.question.answers.len());
        (self.question.right, self.question.is_over) = (right, true);
        (self.question.votes, self.question.reason) = (self.votes(), reason.map(str::to_owned));
        self.version += 1;
        self.say_to_all(&ToPhone::Question(self.question.clone()));
    }

    /// How many have chosen each answer of the present question.
    pub fn votes(&self) -> Vec<usize> {
        let mut votes = vec![0; self.question.answers.len()];
        self.votes.values().for_each(|answer| votes[*answer] += 1);
        votes
    }

    /// Who has voted on the present question.
    pub fn voters(&self) -> impl Iterator<Item = &Seat> {
        self.votes.keys().map(|seat| &self.seats[*seat])
    }

    pub fn lock(&mut self, locked: bool) {
        self.is_locked = locked;
        self.version += 1;
        self.say_to_all(&ToPhone::Lock { locked });
    }

    pub fn is_locked(&self) -> bool {
        self.is_locked
    }

    /// Lets blocks come by tapping, or by themselves.
    pub fn set_taps(&mut self, taps: bool) {
        self.taps = taps;
        self.version += 1;
        self.tell_miners();
    }

    /// Slows all phones, or pauses them with 0.
    pub fn set_speed(&mut self, thousandths: u64) {
        if std::mem::replace(&mut self.speed, thousandths) != thousandths {
            self.tell_miners();
        }
    }

    pub fn has_taps(&self) -> bool {
        self.taps
    }

    /// Lets these phones make more hashes than the others, and all others the usual number.
    pub fn set_attackers(&mut self, seats: BTreeSet<usize>) {
        self.attackers = seats;
        self.version += 1;
        self.tell_miners();
    }

    pub fn attackers(&self) -> &BTreeSet<usize> {
        &self.attackers
    }

    /// Replaces a nickname that nobody should read.
    pub fn mute(&mut self, seat: usize) {
        let Some(it) = self.seats.get_mut(seat) else { return };
        (it.name, it.is_muted) = (name_of_seat(seat), true);
        self.changed.insert(seat);
        self.version += 1;
    }

    /// Lets a phone find a block now. False if it has no node, or sleeps.
    pub fn mine_now(&mut self, seat: usize) -> bool {
        let caller = self.seats.get(seat).filter(|seat| seat.has_node).and_then(|seat| seat.caller);
        if let Some(caller) = caller {
            self.say(caller, &ToPhone::MineNow {});
        }
        caller.is_some()
    }

    /// Says how far the network's date is ahead of the time that the owner brings.
    pub fn set_date(&mut self, ahead_ms: u64, now_ms: u64) {
        if std::mem::replace(&mut self.date_ahead_ms, ahead_ms) != ahead_ms {
            self.say_to_all(&ToPhone::Date { date_ms: now_ms + ahead_ms });
        }
    }

    /// Cuts all cables between one side and the others.
    pub fn part(&mut self, side: BTreeSet<End>) {
        if !self.walls.contains(&side) {
            self.walls.push(side);
        }
        self.sever();
        self.follow_walls();
    }

    pub fn cut(&mut self, a: End, b: End) {
        self.cuts.insert(pair(a, b));
        self.sever();
    }

    fn sever(&mut self) {
        let forbidden = self.cables.iter().filter(|(_, [a, b])| !self.may_link(*a, *b));
        for (cable, [a, b]) in forbidden.map(|(cable, ends)| (*cable, *ends)).collect::<Vec<_>>() {
            self.remove_cable(cable, None);
            self.severed.insert(pair(a, b));
        }
        self.version += 1;
    }

    /// Makes what is sent between two ends arrive later.
    pub fn slow(&mut self, a: End, b: End, delay_ms: u64) {
        match delay_ms {
            0 => drop(self.slow.remove(&pair(a, b))),
            _ => drop(self.slow.insert(pair(a, b), delay_ms)),
        }
    }

    /// Heals what lies between two ends. One link is enough to end a split.
    pub fn heal(&mut self, a: End, b: End) {
        self.walls.retain(|side| side.contains(&a) == side.contains(&b));
        self.cuts.remove(&pair(a, b));
        self.slow.remove(&pair(a, b));
        self.mend();
    }

    /// All cables are there again, and quick.
    pub fn heal_all(&mut self) {
        self.walls.clear();
        self.cuts.clear();
        self.slow.clear();
        self.mend();
    }

    /// Lays cables again that were cut and are allowed now. After a split everybody has enough peers, but only on one side.
    fn mend(&mut self) {
        for (a, b) in std::mem::take(&mut self.severed) {
            let is_gone = |end: End| matches!(end, End::Seat(seat) if !self.seats[seat].is_node());
            if !self.may_link(a, b) {
                self.severed.insert((a, b));
            } else if !is_gone(a) && !is_gone(b) {
                // Only phones call.
                self.lay_cable(b, a);
            }
        }
        self.version += 1;
        self.follow_walls();
    }
}

mod places;
#[cfg(test)]
mod tests;
