//! The address book: where other nodes listen, and which of them to call.
//!
//! An attacker can invent addresses without end. If they filled the book, the node would call nobody else. So each
//! address has its place in one of two tables, as in Bitcoin Core since Heilman, Kendler, Zohar and Goldberg ("Eclipse
//! attacks on Bitcoin's peer-to-peer network", 2015):
//!
//! - *New* addresses are rumours. The bucket depends on the group of the address and on the group of the teller. So one
//!   liar fills a small part of the table, however many addresses it invents.
//! - *Tried* addresses have shaken hands with us. The bucket depends on the address and its group. So one network fills
//!   a small part, however many machines it has.
//!
//! A secret decides which bucket it is, so nobody can work out whose place an address takes. No address loses its tried
//! place before a call has shown that it does not answer.
//!
//! The driver keeps the book over a restart. If the file is damaged, the node starts with an empty book and soon has
//! another.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, sha256};
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Group, Scope, canonical, is_dialable, scope};
use tally_wire::onion::{OnionAddress, OnionRecord};
use tally_wire::peer_address::Target;
use tally_wire::stand_in::{is_stand_in, stand_in};
use tally_wire::{AddressRecord, Services};

use crate::input::{SavedError, WallClock, decode_saved, encode_saved, first_u64};
use crate::node::discovery::buckets::{
    BUCKET_PLACES, BucketPlace, EclipseDefences, Purpose, Secret, Table, address_bytes,
};
use crate::node::limits::{
    ADDRESS_DOUBTFUL_SECONDS, ADDRESS_HORIZON_SECONDS, CONTEST_PATIENCE_SECONDS, CONTEST_SUCCESS_SECONDS,
    MAX_ADDRESS_BOOK, MAX_ANCHORS, MAX_CONTESTS, MAX_NEW_PLACES, MAX_OWN_ADDRESSES, MAX_SEED_ADDRESSES, NEW_BUCKETS,
    NEW_BUCKETS_PER_SOURCE, TRIED_BUCKETS, TRIED_BUCKETS_PER_GROUP,
};

#[derive(Debug)]
pub struct AddressBook {
    secret: Secret,
    groups: AddressGroups,
    defences: EclipseDefences,
    /// A source of its own, whose numbers never leave the node: nobody can predict its choices.
    random: Random,
    entries: BTreeMap<SocketAddr, AddressEntry>,
    /// The onion services among the entries, by their stand-ins.
    onions: BTreeMap<SocketAddr, OnionAddress>,
    /// The same for seeds that a proxy looks up. They are neither saved nor told.
    seeds: BTreeMap<SocketAddr, Target>,
    new: Table,
    tried: Table,
    contests: Vec<Contest>,
    /// Addresses at which we have called ourselves.
    own: Vec<SocketAddr>,
    /// When a call last succeeded. Until the next success a failure counts once, so that a day offline harms nobody.
    last_good: u32,
    changed: bool,
    /// Ages of addresses survive restarts and are sent to peers, so they are dates.
    clock: WallClock,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct AddressSource {
    pub group: Group,
    /// How far away the teller is. A distant peer cannot know addresses of our LAN.
    pub scope: Scope,
    /// Seconds by which the rumour is taken to be older than it says.
    pub penalty: u32,
}

/// Addresses of a seed count as last seen between these numbers of days ago: they are old news.
const SEED_AGE_DAYS: (u64, u64) = (3, 7);
const DAY_SECONDS: u32 = 24 * 60 * 60;
/// Draws before the search gives up: a book with a single bad address must not cost a second.
const MAX_DRAWS: u32 = 200;
/// A call that takes longer has failed.
const CALL_SECONDS: u32 = 60;

impl AddressBook {
    pub(crate) fn new(secret: Secret, seed: u64, groups: AddressGroups, defences: EclipseDefences) -> AddressBook {
        AddressBook {
            secret,
            groups,
            defences,
            random: Random::new(secret.hash(Purpose::Choices, &[&seed.to_le_bytes()])),
            entries: BTreeMap::new(),
            onions: BTreeMap::new(),
            seeds: BTreeMap::new(),
            new: Table::default(),
            tried: Table::default(),
            contests: Vec::new(),
            own: Vec::new(),
            last_good: 1,
            changed: false,
            clock: WallClock::default(),
        }
    }

    pub(crate) fn set_clock(&mut self, clock: WallClock) {
        self.clock = clock;
    }

    pub(super) fn today(&self, now: Timestamp) -> u32 {
        self.clock.date(now).as_seconds()
    }

    pub fn iter(&self) -> impl Iterator<Item = AddressRecord> {
        self.entries.iter().map(|(address, entry)| record(*address, entry))
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// How many addresses have shaken hands with us.
    pub fn tried(&self) -> usize {
        self.tried.len()
    }

    pub fn is_tried(&self, address: SocketAddr) -> bool {
        self.entries.get(&canonical(address)).is_some_and(|entry| entry.tried)
    }

    /// What a node offered when it shook hands with us.
    pub fn services_if_tried(&self, address: SocketAddr) -> Option<Services> {
        self.entries.get(&canonical(address)).filter(|entry| entry.tried).map(|entry| entry.services)
    }

    pub(crate) fn is_own(&self, address: SocketAddr) -> bool {
        self.own.contains(&canonical(address))
    }

    /// The onion service that a stand-in stands for.
    pub fn onion(&self, address: SocketAddr) -> Option<OnionAddress> {
        self.onions.get(&address).copied()
    }

    /// What to dial for an entry. `None` for a stand-in whose name the book does not have.
    pub(crate) fn target(&self, address: SocketAddr) -> Option<Target> {
        if !is_stand_in(address.ip()) {
            return Some(Target::Ip(address));
        }
        let onion = self.onion(address).map(|onion| Target::Onion(onion, address.port()));
        onion.or_else(|| self.seeds.get(&address).cloned())
    }

    /// Notes the name of a seed. Returns the address by which the book knows it.
    pub(crate) fn name_seed(&mut self, seed: Target) -> Option<SocketAddr> {
        let key = seed.key()?;
        self.seeds.insert(key, seed);
        Some(key)
    }

    /// Notes the name of an onion service. Returns the record by which the book knows it.
    pub(crate) fn name_onion(&mut self, record: &OnionRecord) -> AddressRecord {
        let OnionRecord { last_seen, services, address: onion, port } = *record;
        let address = stand_in(&onion.to_string(), port);
        self.onions.insert(address, onion);
        AddressRecord { last_seen, services, address }
    }

    /// The opposite of [`AddressBook::name_onion`].
    pub(crate) fn onion_record(&self, record: &AddressRecord) -> Option<OnionRecord> {
        let AddressRecord { last_seen, services, address } = *record;
        let port = address.port();
        self.onion(address).map(|address| OnionRecord { last_seen, services, address, port })
    }

    /// If the book had no place for an address, it does not keep the name either.
    pub(crate) fn forget_name_without_place(&mut self, address: SocketAddr) {
        if !self.entries.contains_key(&address) {
            self.onions.remove(&address);
        }
    }

    pub(crate) fn secret(&self) -> &Secret {
        &self.secret
    }

    pub(crate) fn group(&self, address: SocketAddr) -> Group {
        self.groups.group(address)
    }

    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    /// Somebody says that a node listens there. True if the address is new and has got a place.
    pub(crate) fn heard(&mut self, told: AddressRecord, source: AddressSource, now: Timestamp) -> bool {
        let address = canonical(told.address);
        if !is_dialable(address) || self.own.contains(&address) || scope(address.ip()) < source.scope {
            return false;
        }
        let now = self.today(now);
        let last_seen = if told.last_seen > now.saturating_add(CLOCK_TOLERANCE_SECONDS) {
            now.saturating_sub(ADDRESS_DOUBTFUL_SECONDS)
        } else {
            told.last_seen.min(now).saturating_sub(source.penalty)
        };
        if now.saturating_sub(last_seen) > ADDRESS_HORIZON_SECONDS {
            return false;
        }
        if let Some(entry) = self.entries.get_mut(&address) {
            entry.last_seen = entry.last_seen.max(last_seen);
            // The more places it has, the less likely is another one: repeating an address helps little.
            let has_enough = entry.tried || entry.places.len() >= MAX_NEW_PLACES;
            if has_enough || !self.random.chance(1, 1 << entry.places.len()) {
                return false;
            }
        }
        let place = self.new_place(address, source.group);
        let known = self.entries.contains_key(&address);
        if self.new.get(place).is_some_and(|other| other == address || !self.gives_way(other, known, now)) {
            return false;
        }
        self.vacate_new(place);
        self.new.set(place, address);
        let entry =
            self.entries.entry(address).or_insert_with(|| AddressEntry::new(told.services, last_seen, source.group));
        entry.places.push(place);
        self.changed = true;
        !known
    }

    /// A seed returned these addresses. All of them count as told by one group, so a bad seed cannot fill the book.
    pub(crate) fn heard_from_seed(
        &mut self,
        name: &str,
        addresses: &[SocketAddr],
        now: Timestamp,
        random: &mut Random,
    ) {
        let group = Group::Seed(first_u64(&sha256(name.as_bytes())));
        let source = AddressSource { group, scope: Scope::Loopback, penalty: 0 };
        for address in addresses.iter().take(MAX_SEED_ADDRESSES) {
            let days = random.between(SEED_AGE_DAYS.0, SEED_AGE_DAYS.1);
            let age = u32::try_from(days).unwrap_or(0).saturating_mul(DAY_SECONDS);
            let last_seen = self.today(now).saturating_sub(age);
            self.heard(AddressRecord { last_seen, services: Services::FULL_CHAIN, address: *address }, source, now);
        }
    }

    /// Whether the holder of a new place loses it: if it is worthless, or has other places and the newcomer none.
    fn gives_way(&self, other: SocketAddr, known: bool, now: u32) -> bool {
        self.entries.get(&other).is_none_or(|entry| entry.is_terrible(now) || (entry.places.len() > 1 && !known))
    }

    fn vacate_new(&mut self, place: BucketPlace) {
        let Some(address) = self.new.get(place) else {
            return;
        };
        self.new.clear(place);
        if let Some(entry) = self.entries.get_mut(&address) {
            entry.places.retain(|other| *other != place);
            if entry.places.is_empty() && !entry.tried {
                self.entries.remove(&address);
                self.onions.remove(&address);
            }
        }
    }

    /// We call an address. `counts`: if it fails, that counts against the address. Offline every call fails.
    pub(crate) fn attempt(&mut self, address: SocketAddr, now: Timestamp, counts: bool) {
        let (now, last_good) = (self.today(now), self.last_good);
        if let Some(entry) = self.entries.get_mut(&canonical(address)) {
            entry.last_try = now;
            entry.tries = entry.tries.saturating_add(1);
            if counts && entry.last_counted < last_good {
                entry.last_counted = now;
                entry.failures = entry.failures.saturating_add(1);
            }
        }
    }

    /// A node that we called has shaken hands. It gets a tried place, or has to contest it.
    pub(crate) fn good(&mut self, address: SocketAddr, services: Services, now: Timestamp) {
        let address = canonical(address);
        let source = AddressSource { group: self.groups.group(address), scope: Scope::Loopback, penalty: 0 };
        let told = AddressRecord { last_seen: self.today(now), services, address };
        self.heard(told, source, now);
        let now = self.today(now);
        self.last_good = now;
        let place = self.tried_place(address);
        let taken = self.tried.get(place).is_some();
        let contested = taken && self.defences.test_before_evict;
        if !contested && is_dialable(address) && !self.own.contains(&address) {
            // There may have been no room for it among the new ones.
            self.entries.entry(address).or_insert_with(|| AddressEntry::new(services, now, source.group));
        }
        let Some(entry) = self.entries.get_mut(&address) else {
            return;
        };
        entry.services = services;
        entry.last_seen = entry.last_seen.max(now);
        entry.last_try = now;
        entry.last_success = now;
        entry.tries = 0;
        entry.failures = 0;
        self.changed = true;
        if entry.tried {
            return;
        }
        if contested {
            self.contest(address, now);
        } else {
            self.promote(address);
        }
    }

    /// Gives an address its tried place. The address that had it becomes a new one again.
    fn promote(&mut self, address: SocketAddr) {
        let place = self.tried_place(address);
        if let Some(loser) = self.tried.get(place) {
            self.tried.clear(place);
            self.demote(loser);
        }
        self.tried.set(place, address);
        let Some(entry) = self.entries.get_mut(&address) else {
            return;
        };
        entry.tried = true;
        for place in std::mem::take(&mut entry.places) {
            self.new.clear(place);
        }
        self.changed = true;
    }

    fn demote(&mut self, address: SocketAddr) {
        let Some(source) = self.entries.get(&address).map(|entry| entry.source) else {
            return;
        };
        let place = self.new_place(address, source);
        self.vacate_new(place);
        self.new.set(place, address);
        if let Some(entry) = self.entries.get_mut(&address) {
            entry.tried = false;
            entry.places.push(place);
        }
    }

    /// A connection to this address has just ended, after a long time.
    pub(crate) fn was_there(&mut self, address: SocketAddr, now: Timestamp) {
        let today = self.today(now);
        if let Some(entry) = self.entries.get_mut(&canonical(address)) {
            entry.last_seen = entry.last_seen.max(today);
        }
    }

    /// The address does not belong to a node of this network.
    pub(crate) fn forget(&mut self, address: SocketAddr) {
        let address = canonical(address);
        let Some(entry) = self.entries.remove(&address) else {
            return;
        };
        self.onions.remove(&address);
        for place in entry.places {
            self.new.clear(place);
        }
        if entry.tried {
            let place = self.tried_place(address);
            self.tried.clear(place);
        }
        self.changed = true;
    }

    /// The address is our own: it is never called again.
    pub(crate) fn forget_own(&mut self, address: SocketAddr) {
        self.forget(address);
        let address = canonical(address);
        if !self.own.contains(&address) && self.own.len() < MAX_OWN_ADDRESSES {
            self.own.push(address);
        }
    }

    /// Up to `max` addresses that are worth telling to somebody at this distance, chosen at random.
    pub(crate) fn sample(&mut self, max: usize, to: Scope, now: Timestamp) -> Vec<AddressRecord> {
        let now = self.today(now);
        let worth =
            |(address, entry): &(&SocketAddr, &AddressEntry)| scope(address.ip()) >= to && !entry.is_terrible(now);
        let mut records: Vec<AddressRecord> =
            self.entries.iter().filter(worth).map(|(address, entry)| record(*address, entry)).collect();
        let count = max.min(records.len());
        for place in 0..count {
            let other = place + self.random.index(records.len() - place);
            records.swap(place, other);
        }
        records.truncate(count);
        records
    }

    /// An address to call that `suits` accepts. Both tables are equally likely, and each failure makes it less so.
    pub(crate) fn choose(
        &mut self,
        now: Timestamp,
        only_new: bool,
        suits: impl Fn(SocketAddr, &AddressEntry) -> bool,
    ) -> Option<SocketAddr> {
        let now = self.today(now);
        let mut ease = CERTAIN;
        for _ in 0..MAX_DRAWS {
            let from_tried = !only_new && self.tried.len() > 0 && (self.new.len() == 0 || self.random.chance(1, 2));
            let table = if from_tried { &self.tried } else { &self.new };
            let address = table.random(&mut self.random)?;
            let Some(entry) = self.entries.get(&address) else {
                continue;
            };
            if entry.is_resting(now) || !suits(address, entry) {
                continue;
            }
            let likelihood = u128::from(entry.likelihood(now)) * u128::from(ease);
            if u128::from(self.random.below(CERTAIN)) * u128::from(CERTAIN) < likelihood {
                return Some(address);
            }
            ease = ease.saturating_mul(6) / 5;
        }
        None
    }

    /// An address wants a tried place that is taken. If too many wait, it gets another chance when it is next called.
    pub(super) fn contest(&mut self, challenger: SocketAddr, now: u32) {
        let waits = self.contests.iter().any(|contest| contest.challenger == challenger);
        if !waits && self.contests.len() < MAX_CONTESTS {
            self.contests.push(Contest { challenger, since: now });
        }
    }

    /// The holder of a contested place, for a call to test whether it answers.
    pub(crate) fn contested(&mut self, now: Timestamp) -> Option<SocketAddr> {
        let now = self.today(now);
        let contest = *self.contests.get(self.random.index(self.contests.len()))?;
        let holder = self.tried.get(self.tried_place(contest.challenger))?;
        self.entries.get(&holder).filter(|entry| !entry.is_resting(now)).map(|_| holder)
    }

    pub(crate) fn decide_contests(&mut self, now: Timestamp) {
        let now = self.today(now);
        for contest in std::mem::take(&mut self.contests) {
            match self.verdict(&contest, now) {
                ContestResult::Over => {}
                ContestResult::ChallengerWins => self.promote(contest.challenger),
                ContestResult::Open => self.contests.push(contest),
            }
        }
    }

    fn verdict(&self, contest: &Contest, now: u32) -> ContestResult {
        match self.entries.get(&contest.challenger) {
            Some(entry) if !entry.tried => {}
            _ => return ContestResult::Over,
        }
        let holder = self.tried.get(self.tried_place(contest.challenger));
        let Some(entry) = holder.and_then(|holder| self.entries.get(&holder)) else {
            return ContestResult::ChallengerWins;
        };
        if now.saturating_sub(entry.last_success) < CONTEST_SUCCESS_SECONDS {
            return ContestResult::Over;
        }
        let tried_lately = now.saturating_sub(entry.last_try) < CONTEST_SUCCESS_SECONDS;
        let failed = tried_lately && now.saturating_sub(entry.last_try) > CALL_SECONDS;
        if failed || now.saturating_sub(contest.since) > CONTEST_PATIENCE_SECONDS {
            return ContestResult::ChallengerWins;
        }
        ContestResult::Open
    }

    pub(super) fn new_place(&self, address: SocketAddr, source: Group) -> BucketPlace {
        let bytes = address_bytes(address);
        let bucket = if self.defences.buckets {
            let (group, source) = (group_bytes(self.groups.group(address)), group_bytes(source));
            let one_of = self.secret.hash(Purpose::SourceBucket, &[&group, &source]) % NEW_BUCKETS_PER_SOURCE;
            self.secret.hash(Purpose::NewBucket, &[&source, &one_of.to_le_bytes()]) % NEW_BUCKETS
        } else {
            self.secret.hash(Purpose::NewBucket, &[&bytes]) % NEW_BUCKETS
        };
        self.place(Purpose::NewPlace, bucket, &bytes)
    }

    pub(super) fn tried_place(&self, address: SocketAddr) -> BucketPlace {
        let bytes = address_bytes(address);
        let bucket = if self.defences.buckets {
            let group = group_bytes(self.groups.group(address));
            let one_of = self.secret.hash(Purpose::GroupBucket, &[&bytes]) % TRIED_BUCKETS_PER_GROUP;
            self.secret.hash(Purpose::TriedBucket, &[&group, &one_of.to_le_bytes()]) % TRIED_BUCKETS
        } else {
            self.secret.hash(Purpose::TriedBucket, &[&bytes]) % TRIED_BUCKETS
        };
        self.place(Purpose::TriedPlace, bucket, &bytes)
    }

    fn place(&self, purpose: Purpose, bucket: u64, address: &[u8]) -> BucketPlace {
        let slot = self.secret.hash(purpose, &[&bucket.to_le_bytes(), address]) % BUCKET_PLACES;
        // Both are below their bounds, which fit.
        BucketPlace { bucket: u16::try_from(bucket).unwrap_or(0), slot: u8::try_from(slot).unwrap_or(0) }
    }

    pub(crate) fn save(&self, genesis: BlockHash, anchors: Vec<SocketAddr>) -> SavedBook {
        let entries = self.entries.iter().map(|(address, entry)| (*address, entry.clone())).collect();
        let plain = PlainBook { format: FORMAT, genesis, secret: self.secret, anchors, entries };
        SavedBook { plain, onions: self.onions.iter().map(|(address, onion)| (*address, *onion)).collect() }
    }

    pub(crate) fn restore(
        saved: &SavedBook,
        seed: u64,
        groups: AddressGroups,
        defences: EclipseDefences,
    ) -> AddressBook {
        let mut book = AddressBook::new(saved.plain.secret, seed, groups, defences);
        let onions: BTreeMap<SocketAddr, OnionAddress> = saved.onions.iter().copied().collect();
        for (address, entry) in saved.plain.entries.iter().take(MAX_ADDRESS_BOOK) {
            let address = canonical(*address);
            // Names of other kinds are not saved: seeds and the operator give them again.
            let is_nameless = is_stand_in(address.ip()) && !onions.contains_key(&address);
            if is_dialable(address) && !is_nameless && !book.entries.contains_key(&address) {
                book.put_back(address, entry.clone());
            }
        }
        for (address, onion) in onions {
            if book.entries.contains_key(&address) {
                book.onions.insert(address, onion);
            }
        }
        book
    }

    /// Gives an entry its place again. If the settings for groups have changed, a tried one may become new.
    fn put_back(&mut self, address: SocketAddr, mut entry: AddressEntry) {
        entry.places.clear();
        self.last_good = self.last_good.max(entry.last_success);
        let tried = self.tried_place(address);
        if entry.tried && self.tried.get(tried).is_none() {
            self.tried.set(tried, address);
            self.entries.insert(address, entry);
            return;
        }
        entry.tried = false;
        let place = self.new_place(address, entry.source);
        if self.new.get(place).is_none() {
            self.new.set(place, address);
            entry.places.push(place);
            self.entries.insert(address, entry);
        }
    }
}

/// An address that has shaken hands with us wants the tried place of another.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contest {
    challenger: SocketAddr,
    since: u32,
}

enum ContestResult {
    Over,
    ChallengerWins,
    Open,
}

fn record(address: SocketAddr, entry: &AddressEntry) -> AddressRecord {
    AddressRecord { last_seen: entry.last_seen, services: entry.services, address }
}

/// A group as bytes, different for different groups.
fn group_bytes(group: Group) -> Vec<u8> {
    let (kind, rest): (u8, Vec<u8>) = match group {
        Group::V4(bytes) => (0, bytes.to_vec()),
        Group::V6(bytes) => (1, bytes.to_vec()),
        Group::Single(address) => (2, address_bytes(address).to_vec()),
        Group::Seed(hash) => (3, hash.to_le_bytes().to_vec()),
    };
    [vec![kind], rest].concat()
}

/// Times are seconds since the Unix epoch, 0 for never.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AddressEntry {
    pub services: Services,
    /// When somebody last saw it, as we were told.
    pub last_seen: u32,
    pub last_try: u32,
    pub last_counted: u32,
    /// When it last shook hands with us.
    pub last_success: u32,
    /// Calls since its last success.
    pub tries: u32,
    /// How many of them count as failed.
    pub failures: u32,
    /// The group that told us first.
    pub source: Group,
    pub tried: bool,
    /// Its places in the table of new addresses.
    #[serde(skip)]
    pub places: Vec<BucketPlace>,
}

/// An address is not dropped within this time after a try: the answer may be on its way.
const TRYING_SECONDS: u32 = 60;
/// A time further ahead than this is a lie.
pub(super) const CLOCK_TOLERANCE_SECONDS: u32 = 600;
/// An address that never answered is dropped after this many tries …
const MAX_TRIES_NEVER: u32 = 3;
/// … and one that has not answered for a week, after this many.
const MAX_TRIES: u32 = 10;
const WEEK_SECONDS: u32 = 7 * 24 * 60 * 60;
/// An address that was called so recently is called again only if there is hardly any other.
const RECENT_TRY_SECONDS: u32 = 600;
/// The first pause before an address is called again …
const FIRST_PAUSE_SECONDS: u32 = 5;
/// … which doubles with each failed call, up to three minutes: a node that comes back online waits no longer than that.
const MAX_PAUSE_DOUBLINGS: u32 = 5;
/// The likelihood of an address that nothing speaks against.
pub(super) const CERTAIN: u64 = 1 << 32;

impl AddressEntry {
    pub fn new(services: Services, last_seen: u32, source: Group) -> AddressEntry {
        AddressEntry {
            services,
            last_seen,
            last_try: 0,
            last_counted: 0,
            last_success: 0,
            tries: 0,
            failures: 0,
            source,
            tried: false,
            places: Vec::new(),
        }
    }

    /// Whether its place is better given to any other address.
    pub fn is_terrible(&self, now: u32) -> bool {
        if now.saturating_sub(self.last_try) <= TRYING_SECONDS {
            return false;
        }
        self.last_seen > now.saturating_add(CLOCK_TOLERANCE_SECONDS)
            || now.saturating_sub(self.last_seen) > ADDRESS_HORIZON_SECONDS
            || (self.last_success == 0 && self.failures >= MAX_TRIES_NEVER)
            || (now.saturating_sub(self.last_success) > WEEK_SECONDS && self.failures >= MAX_TRIES)
    }

    /// How likely it is to be called when it is drawn, out of [`CERTAIN`]: each failure costs a third.
    pub fn likelihood(&self, now: u32) -> u64 {
        let mut likelihood = CERTAIN;
        if now.saturating_sub(self.last_try) < RECENT_TRY_SECONDS {
            likelihood /= 100;
        }
        for _ in 0..self.failures.min(8) {
            likelihood = likelihood * 66 / 100;
        }
        likelihood
    }

    /// Whether it is too early to call it again. A call in the future was made before the clock was set back.
    pub fn is_resting(&self, now: u32) -> bool {
        let pause = FIRST_PAUSE_SECONDS << self.tries.min(MAX_PAUSE_DOUBLINGS);
        now.checked_sub(self.last_try).is_some_and(|passed| passed < pause)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedBook {
    plain: PlainBook,
    /// What the stand-ins among the entries stand for.
    #[serde(with = "encode::list")]
    onions: Vec<(SocketAddr, OnionAddress)>,
}

/// The book without its onion services. In [`PLAIN_FORMAT`], this is the whole file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct PlainBook {
    format: u32,
    genesis: BlockHash,
    secret: Secret,
    /// Block-only peers, to be called first.
    #[serde(with = "encode::list")]
    anchors: Vec<SocketAddr>,
    #[serde(with = "encode::list")]
    entries: Vec<(SocketAddr, AddressEntry)>,
}

const PLAIN_FORMAT: u32 = 1;
const FORMAT: u32 = 2;

const _: () = assert!(MAX_ADDRESS_BOOK as u64 == (NEW_BUCKETS + TRIED_BUCKETS) * BUCKET_PLACES);

pub const MAX_SAVED_BYTES: usize = 256 + MAX_ADDRESS_BOOK * (128 + 64);

impl SavedBook {
    pub fn decode(bytes: &[u8], genesis: BlockHash) -> Result<SavedBook, SavedError> {
        match decode_saved(bytes, MAX_SAVED_BYTES, FORMAT, genesis) {
            Err(SavedError::WrongFormat { found: PLAIN_FORMAT, .. }) => {
                let plain = decode_saved(bytes, MAX_SAVED_BYTES, PLAIN_FORMAT, genesis)?;
                Ok(SavedBook { plain: PlainBook { format: FORMAT, ..plain }, onions: Vec::new() })
            }
            decoded => decoded,
        }
    }

    pub fn encode(&self) -> Vec<u8> {
        encode_saved(self)
    }

    pub fn len(&self) -> usize {
        self.plain.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.plain.entries.is_empty()
    }

    pub(crate) fn anchors(&self) -> Vec<SocketAddr> {
        self.plain.anchors.iter().copied().filter(|address| is_dialable(*address)).take(MAX_ANCHORS).collect()
    }
}

#[cfg(test)]
mod tests;
