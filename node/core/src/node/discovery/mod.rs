//! Finding other nodes, and not being surrounded by an attacker.
//!
//! A node that knows nobody asks *seeds*. After that peers tell each other addresses (`GetAddresses`, `Addresses`), and
//! the node calls some of them. Whoever controls all of a node's peers decides what it sees of the chain (an
//! *eclipse*): payments that were never confirmed look confirmed. So the address book and the choice of peers make that
//! expensive: an attacker needs addresses in many networks.
//!
//! Here addresses travel. We answer only peers that called us: so a peer cannot influence by its questions which
//! addresses we call. An address that is new and recent goes on to two peers. For one address on one day they are
//! always the same two, so that repeating it does not make it spread further.
//!
//! `Discovery` sees nothing of the node. It receives what happens to peers, and returns what is to be done. Then read
//! [`address_book`] and [`outbound`]. [`buckets::EclipseDefences`] lists the defences; the lab `eclipse` turns each off.

pub mod address_book;
pub mod buckets;
pub mod outbound;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use tally_primitives::hash::{BlockHash, sha256};
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::groups::{Scope, canonical, is_dialable, scope};
use tally_wire::limits::{MAX_ADDRESSES, RateLimit};
use tally_wire::onion::{OnionAddress, OnionRecord};
use tally_wire::peer_address::{PeerAddress, Target};
use tally_wire::stand_in::{is_stand_in, stand_in};
use tally_wire::{AddressRecord, Message, Services};

use crate::input::{Recent, WallClock, first_u64};
use crate::node::discovery::address_book::{AddressBook, AddressSource};
use crate::node::discovery::buckets::{Purpose, Secret, address_bytes};
use crate::node::discovery::outbound::{Calls, FindingConfig, TipAge};
use crate::node::limits::{
    ADDRESS_ANSWER_MS, ADDRESS_ANSWER_PERCENT, ADDRESS_BUCKET, ADDRESS_PENALTY_SECONDS, ADDRESS_REFILL_MS,
    ADDRESS_RELAY_PEERS, ADDRESS_RELAY_SECONDS, ADDRESS_TRICKLE_MS, DIRECT_SEED_PATIENCE_MS, KNOWN_ADDRESSES,
    MAX_RELAYED_ADDRESSES, MAX_SEED_PAUSE_MS, MAX_SEEDS, MIN_ADDRESS_ANSWER, OWN_ADDRESS_MS, SEED_PATIENCE_MS,
};
use crate::node::output::Output;
use crate::node::peers::Peer;
use crate::node::peers::peer::{PeerId, Role};

const DAY_SECONDS: u32 = 24 * 60 * 60;

#[derive(Debug)]
pub(crate) struct Discovery {
    config: FindingConfig,
    params: Arc<Params>,
    genesis: BlockHash,
    /// What this node offers.
    services: Services,
    /// The onion service that leads to this node, with its port.
    onion: Option<(OnionAddress, u16)>,
    book: AddressBook,
    save_book_at: Option<Timestamp>,
    /// Boxed: a tree keeps room for entries that it does not have.
    peers: BTreeMap<PeerId, Box<GossipPeer>>,
    /// When addresses are due for a peer: computed once, since it is asked for after every message.
    gossip_at: Option<Timestamp>,
    answers: AddressAnswers,
    seeds: Seeds,
    calls: Calls,
    tip_age: TipAge,
    /// The block-only peers of the last run that have not been called yet.
    anchors: Vec<SocketAddr>,
}

/// All that discovery learns about a peer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contact {
    pub address: SocketAddr,
    pub listen_address: Option<SocketAddr>,
    pub role: Role,
    pub services: Services,
    pub connected_at: Timestamp,
    pub is_ready: bool,
    pub relays: bool,
}

impl Contact {
    pub fn of(peer: &Peer) -> Contact {
        Contact {
            address: peer.address(),
            listen_address: peer.listen_address(),
            role: peer.role(),
            services: peer.services().of_node(),
            connected_at: peer.connected_at(),
            is_ready: peer.is_ready(),
            relays: peer.relays(),
        }
    }
}

#[derive(Debug)]
struct GossipPeer {
    contact: Contact,
    /// Behind a proxy nobody is near: callers that come through Tor seem to be on this machine.
    distance: Scope,
    addresses: PeerAddresses,
}

impl Discovery {
    pub fn new(
        mut config: FindingConfig,
        services: Services,
        params: &Arc<Params>,
        genesis: BlockHash,
        seed: u64,
        now: Timestamp,
    ) -> Discovery {
        let (groups, defences) = (config.groups, config.defences);
        let saved = config.saved.take();
        let book = match &saved {
            Some(saved) => AddressBook::restore(saved, seed, groups, defences),
            None => AddressBook::new(config.secret.unwrap_or_else(|| Secret::from_seed(seed)), seed, groups, defences),
        };
        Discovery {
            params: Arc::clone(params),
            genesis,
            services,
            onion: None,
            save_book_at: None,
            peers: BTreeMap::new(),
            gossip_at: None,
            answers: AddressAnswers::default(),
            seeds: Seeds::new(&config, &params.seeds, book.len(), now),
            calls: Calls::new(now),
            tip_age: TipAge::new(now),
            anchors: saved.filter(|_| defences.anchors).map(|saved| saved.anchors()).unwrap_or_default(),
            book,
            config,
        }
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        if !self.config.is_on() {
            return self.gossip_at;
        }
        [self.gossip_at, self.calls.next_timeout(), self.seeds.next_timeout(), self.save_book_at]
            .into_iter()
            .flatten()
            .min()
    }

    pub fn book(&self) -> &AddressBook {
        &self.book
    }

    pub fn set_clock(&mut self, clock: WallClock) {
        self.book.set_clock(clock);
    }

    /// A node of another network has answered at this address.
    pub fn forget_address(&mut self, address: SocketAddr) {
        self.book.forget(address);
    }

    /// This node itself has answered at this address.
    pub fn note_own_address(&mut self, address: SocketAddr) {
        self.book.forget_own(address);
    }

    /// A peer has connected, or its handshake has made a step.
    pub fn note_peer(&mut self, id: PeerId, contact: Contact) {
        let distance = if self.config.behind_proxy { Scope::Public } else { scope(contact.address.ip()) };
        let new = || Box::new(GossipPeer { contact, distance, addresses: PeerAddresses::new(contact.connected_at) });
        self.peers.entry(id).or_insert_with(new).contact = contact;
    }

    fn contact(&self, id: PeerId) -> Option<Contact> {
        self.peers.get(&id).map(|peer| peer.contact)
    }

    fn contacts(&self) -> impl Iterator<Item = &Contact> {
        self.peers.values().map(|peer| &peer.contact)
    }

    /// Whether a peer that we called is connected.
    fn is_online(&self) -> bool {
        self.contacts().any(|peer| peer.is_ready && peer.role != Role::Inbound)
    }

    /// What we say first to a peer that we called.
    pub fn ask_for_addresses(&mut self, id: PeerId, now: Timestamp) -> Vec<Output> {
        let is_asked = |peer: &&mut Box<GossipPeer>| self.config.gossip && peer.contact.role != Role::BlockOnly;
        let Some(peer) = self.peers.get_mut(&id).filter(is_asked) else {
            return Vec::new();
        };
        peer.addresses.asked();
        let mut outputs = vec![Output::Send { peer: id, message: Message::GetAddresses }];
        outputs.extend(self.tell_own_address(id, now));
        outputs
    }

    /// Answered once a connection, and only to peers that called us.
    pub fn on_get_addresses(&mut self, id: PeerId, now: Timestamp) -> Vec<Output> {
        let Some(peer) = self.peers.get_mut(&id) else {
            return Vec::new();
        };
        let is_caller = peer.contact.role == Role::Inbound && peer.contact.relays;
        let is_first = !std::mem::replace(&mut peer.addresses.answered, true);
        if !(is_first && is_caller && self.config.gossip) {
            return Vec::new();
        }
        let records = self.answers.answer(peer.distance, &mut self.book, now);
        self.tell_addresses(id, records)
    }

    /// A stand-in means nothing to others: they hear the name of the onion service, or nothing if it is another name.
    fn tell_addresses(&self, peer: PeerId, records: Vec<AddressRecord>) -> Vec<Output> {
        let (names, records): (Vec<_>, Vec<_>) =
            records.into_iter().partition(|record| is_stand_in(record.address.ip()));
        let onions: Vec<OnionRecord> = names.iter().filter_map(|record| self.book.onion_record(record)).collect();
        let plain = (!records.is_empty() || names.is_empty()).then_some(Message::Addresses(records));
        let hidden = (!onions.is_empty()).then_some(Message::OnionAddresses(onions));
        plain.into_iter().chain(hidden).map(|message| Output::Send { peer, message }).collect()
    }

    pub fn on_addresses(&mut self, id: PeerId, mut records: Vec<AddressRecord>, now: Timestamp, random: &mut Random) {
        // Long messages are answers to our question.
        let is_news = records.len() <= MAX_RELAYED_ADDRESSES;
        records.truncate(self.accept_addresses(id, records.len(), now));
        for record in records.into_iter().filter(|record| !is_stand_in(record.address.ip())) {
            self.hear_address(id, record, ADDRESS_PENALTY_SECONDS, now);
            if is_news {
                self.pass_on(id, record, now, random);
            }
        }
    }

    /// A node without a proxy cannot call these addresses. It passes them on to others that can.
    pub fn on_onion_addresses(
        &mut self,
        id: PeerId,
        mut records: Vec<OnionRecord>,
        now: Timestamp,
        random: &mut Random,
    ) {
        let is_news = records.len() <= MAX_RELAYED_ADDRESSES;
        records.truncate(self.accept_addresses(id, records.len(), now));
        for onion in records {
            let record = self.book.name_onion(&onion);
            self.hear_address(id, record, ADDRESS_PENALTY_SECONDS, now);
            if is_news {
                self.pass_on(id, record, now, random);
            }
            self.book.forget_name_without_place(record.address);
        }
    }

    /// How many addresses of a message count. Of a peer that tells too many, the node ignores the rest.
    fn accept_addresses(&mut self, id: PeerId, offered: usize, now: Timestamp) -> usize {
        let peer = self.peers.get_mut(&id).filter(|peer| self.config.gossip && peer.contact.relays);
        peer.map_or(0, |peer| peer.addresses.accept(offered, now))
    }

    /// A peer that called us says where it listens: that is as good as telling its address.
    pub fn hear_listen_address(&mut self, id: PeerId, now: Timestamp, random: &mut Random) {
        if let Some(Contact { role: Role::Inbound, listen_address: Some(address), services, .. }) = self.contact(id)
            && self.config.gossip
        {
            let record = AddressRecord { last_seen: self.book.today(now), services, address };
            self.hear_address(id, record, 0, now);
            self.pass_on(id, record, now, random);
        }
    }

    fn hear_address(&mut self, id: PeerId, record: AddressRecord, penalty: u32, now: Timestamp) {
        let Some(peer) = self.peers.get_mut(&id) else {
            return;
        };
        peer.addresses.note_known(canonical(record.address));
        let teller = peer.contact.listen_address.unwrap_or(SocketAddr::new(peer.contact.address.ip(), 0));
        let source = AddressSource { group: self.book.group(teller), scope: peer.distance, penalty };
        if self.book.heard(record, source, now) {
            self.calls.wake(now);
        }
    }

    /// Passes a recent address on to two peers, chosen by address and day.
    fn pass_on(&mut self, from: PeerId, record: AddressRecord, now: Timestamp, random: &mut Random) {
        let record = AddressRecord { address: canonical(record.address), ..record };
        let is_recent = self.book.today(now).abs_diff(record.last_seen) <= ADDRESS_RELAY_SECONDS;
        if !is_recent || !is_dialable(record.address) || self.book.is_own(record.address) {
            return;
        }
        let (address, day) = (address_bytes(record.address), (now.as_seconds() / DAY_SECONDS).to_le_bytes());
        let mut ranked = Vec::new();
        for (id, peer) in &mut self.peers {
            let means_something = peer.distance <= scope(record.address.ip());
            if *id != from && peer.contact.is_ready && peer.contact.relays && means_something {
                ranked.push((self.book.secret().hash(Purpose::Relay, &[&address, &day, &id.0.to_le_bytes()]), peer));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        for (_, peer) in ranked.into_iter().take(ADDRESS_RELAY_PEERS) {
            peer.addresses.queue(record, now, random);
        }
        self.plan_gossip();
    }

    /// Tells a peer that we called where we listen, if we know.
    fn tell_own_address(&mut self, id: PeerId, now: Timestamp) -> Vec<Output> {
        let (last_seen, services) = (self.book.today(now), self.services);
        let is_told = |peer: &Contact| peer.is_ready && peer.role != Role::Inbound && peer.relays;
        let Some(peer) = self.peers.get_mut(&id).filter(|peer| is_told(&peer.contact)) else {
            return Vec::new();
        };
        let plain = self.config.own_address.filter(|address| peer.distance <= scope(address.ip()));
        let plain = plain.map(|address| Message::Addresses(vec![AddressRecord { last_seen, services, address }]));
        let hidden = self.onion.map(|(address, port)| OnionRecord { last_seen, services, address, port });
        let hidden = hidden.map(|record| Message::OnionAddresses(vec![record]));
        if plain.is_some() || hidden.is_some() {
            peer.addresses.note_own_told(now);
            self.plan_gossip();
        }
        plain.into_iter().chain(hidden).map(|message| Output::Send { peer: id, message }).collect()
    }

    pub fn onion(&self) -> Option<(OnionAddress, u16)> {
        self.onion
    }

    pub fn set_onion(&mut self, address: OnionAddress, port: u16, now: Timestamp) -> Vec<Output> {
        self.book.forget_own(stand_in(&address.to_string(), port));
        self.onion = Some((address, port));
        let ids: Vec<PeerId> = self.peers.keys().copied().collect();
        ids.into_iter().flat_map(|id| self.tell_own_address(id, now)).collect()
    }

    /// Sends the queues whose delay is over, and our own address once a day.
    pub fn send_due_addresses(&mut self, now: Timestamp) -> Vec<Output> {
        let mut outputs = Vec::new();
        if self.gossip_at.is_none_or(|at| at > now) {
            return outputs;
        }
        let mut due = Vec::new();
        for (id, peer) in &mut self.peers {
            due.push((*id, peer.addresses.take_due(now), peer.addresses.is_own_due(now)));
        }
        for (id, records, is_own_due) in due {
            if let Some(records) = records {
                outputs.extend(self.tell_addresses(id, records));
            }
            if is_own_due {
                outputs.extend(self.tell_own_address(id, now));
            }
        }
        self.plan_gossip();
        outputs
    }

    fn plan_gossip(&mut self) {
        self.gossip_at = self.peers.values().filter_map(|peer| peer.addresses.due()).min();
    }

    fn ask_seeds(&mut self, now: Timestamp, random: &mut Random) -> Option<Output> {
        let mut names = Vec::new();
        for name in self.seeds.tick(now, self.is_online()) {
            let key = match name.parse::<PeerAddress>().map(|seed| seed.target(self.params.peer_port)) {
                Ok(Target::Ip(address)) => Some(address),
                // Looking the name up here would show that this node exists.
                Ok(seed) if self.config.behind_proxy => self.book.name_seed(seed),
                _ => None,
            };
            match key {
                Some(key) => self.on_seed(&name, &[key], now, random),
                None => names.push(name),
            }
        }
        (!names.is_empty()).then_some(Output::ResolveSeeds { names })
    }

    pub fn on_seed(&mut self, name: &str, addresses: &[SocketAddr], now: Timestamp, random: &mut Random) {
        self.book.heard_from_seed(name, addresses, now, random);
        self.calls.wake(now);
    }

    pub fn on_neighbour(&mut self, address: SocketAddr, now: Timestamp) {
        let source = AddressSource { group: self.book.group(address), scope: Scope::Loopback, penalty: 0 };
        let record = AddressRecord { last_seen: self.book.today(now), services: Services::FULL_CHAIN, address };
        self.book.heard(record, source, now);
        self.calls.wake(now);
    }
}

/// What we answer to `GetAddresses`: a sample of the book that stays the same for a day. A fresh sample each time would
/// show the whole book to somebody who asks often, and what has just changed in it.
///
/// There is one answer for each distance: addresses of a LAN mean nothing outside.
#[derive(Debug, Default)]
struct AddressAnswers {
    by_scope: Vec<Answer>,
}

#[derive(Debug)]
struct Answer {
    scope: Scope,
    records: Vec<AddressRecord>,
    /// Addresses that were known when it was made.
    known: usize,
    made_at: Timestamp,
}

impl AddressAnswers {
    /// The answer for somebody at this distance. A book that has doubled since is worth a new one: it was hardly begun.
    pub fn answer(&mut self, to: Scope, book: &mut AddressBook, now: Timestamp) -> Vec<AddressRecord> {
        let known = book.len();
        let still_good = |answer: &&Answer| {
            answer.scope == to && now.millis_since(answer.made_at) < ADDRESS_ANSWER_MS && known <= 2 * answer.known
        };
        if let Some(answer) = self.by_scope.iter().find(still_good) {
            return answer.records.clone();
        }
        let count = (known * ADDRESS_ANSWER_PERCENT / 100).clamp(MIN_ADDRESS_ANSWER, MAX_ADDRESSES);
        let records = book.sample(count, to, now);
        self.by_scope.retain(|answer| answer.scope != to);
        self.by_scope.push(Answer { scope: to, records: records.clone(), known, made_at: now });
        records
    }
}

#[derive(Debug)]
struct PeerAddresses {
    /// How many addresses it may tell us.
    welcome: RateLimit,
    answered: bool,
    queue: Vec<AddressRecord>,
    flush_at: Option<Timestamp>,
    /// Addresses that it told us or we told it, by a hash.
    known: Recent<u64, KNOWN_ADDRESSES>,
    own_told_at: Option<Timestamp>,
}

impl PeerAddresses {
    /// For a connection made now. One address is welcome without being asked for.
    pub fn new(now: Timestamp) -> PeerAddresses {
        let mut welcome = RateLimit::new(ADDRESS_BUCKET, ADDRESS_REFILL_MS);
        welcome.take(ADDRESS_BUCKET - 1, now);
        PeerAddresses {
            welcome,
            answered: false,
            queue: Vec::new(),
            flush_at: None,
            known: Recent::default(),
            own_told_at: None,
        }
    }

    /// We asked the peer: a full answer is welcome.
    pub fn asked(&mut self) {
        self.welcome = RateLimit::new(ADDRESS_BUCKET, ADDRESS_REFILL_MS);
    }

    pub fn accept(&mut self, offered: usize, now: Timestamp) -> usize {
        usize::try_from(self.welcome.take(offered as u64, now)).unwrap_or(offered)
    }

    /// The peer told us this address, so it need not hear of it.
    pub fn note_known(&mut self, address: SocketAddr) {
        self.known.insert(short(address));
    }

    pub fn queue(&mut self, record: AddressRecord, now: Timestamp, random: &mut Random) {
        if self.queue.len() < MAX_ADDRESSES && self.known.insert(short(record.address)) {
            self.queue.push(record);
            self.flush_at.get_or_insert_with(|| now.saturating_add_millis(random.exponential(ADDRESS_TRICKLE_MS)));
        }
    }

    pub fn take_due(&mut self, now: Timestamp) -> Option<Vec<AddressRecord>> {
        self.flush_at.take_if(|at| *at <= now).map(|_| std::mem::take(&mut self.queue))
    }

    pub fn note_own_told(&mut self, now: Timestamp) {
        self.own_told_at = Some(now);
    }

    pub fn is_own_due(&self, now: Timestamp) -> bool {
        self.own_told_at.is_some_and(|at| now.millis_since(at) >= OWN_ADDRESS_MS)
    }

    pub fn due(&self) -> Option<Timestamp> {
        let own = self.own_told_at.map(|at| at.saturating_add_millis(OWN_ADDRESS_MS));
        self.flush_at.into_iter().chain(own).min()
    }
}

/// A few bytes of a hash are enough: a collision only keeps a rumour from one peer.
fn short(address: SocketAddr) -> u64 {
    first_u64(&sha256(&address_bytes(address)))
}

/// Whom to ask when we know nobody: names and addresses from the configuration and from the network file.
///
/// Seeds are asked only when the book is empty, or when nobody in it answers: the owner of a seed learns who asks, and
/// could answer with machines of its own.
#[derive(Debug)]
struct Seeds {
    names: Vec<String>,
    ask_at: Timestamp,
    pause_ms: u64,
}

impl Seeds {
    /// The seeds are asked at once if no address is known.
    pub fn new(config: &FindingConfig, network: &[String], known_addresses: usize, now: Timestamp) -> Seeds {
        let names = config.seeds.iter().chain(network).take(MAX_SEEDS).cloned().collect();
        let pause_ms = if config.behind_proxy { SEED_PATIENCE_MS } else { DIRECT_SEED_PATIENCE_MS };
        let ask_at = if known_addresses == 0 { now } else { now.saturating_add_millis(pause_ms) };
        Seeds { names, ask_at, pause_ms }
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        (!self.names.is_empty()).then_some(self.ask_at)
    }

    /// The seeds to ask, if it is time and `has_peers` is false.
    pub fn tick(&mut self, now: Timestamp, has_peers: bool) -> Vec<String> {
        if self.names.is_empty() || now < self.ask_at {
            return Vec::new();
        }
        self.ask_at = now.saturating_add_millis(self.pause_ms);
        self.pause_ms = self.pause_ms.saturating_mul(2).min(MAX_SEED_PAUSE_MS);
        if has_peers { Vec::new() } else { self.names.clone() }
    }
}

#[cfg(test)]
mod tests;
