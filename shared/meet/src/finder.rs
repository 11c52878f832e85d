//! The state machine: it waits for callers, helps others to meet, and finds the way to identities.
//!
//! Its owner has a UDP socket. It calls the finder whenever something happens, then carries out what
//! [`Finder::poll_output`] returns, and calls [`Finder::tick`] at [`Finder::next_timeout`]. All addresses are canonical.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Scope, scope};
use tally_wire::limits::RateLimit;

use crate::anchors::Anchors;
use crate::knocks::{Knocks, Purpose, Secret};
use crate::limits::{ANSWER_PATIENCE_MS, ANSWERS, CLOSEST_MEETING_POINTS, REFRESH_PAUSE_MS, SEARCH_PATIENCE_MS};
use crate::meeting_point::MeetingPoint;
use crate::message::{Knock, Message};
use crate::output::{NoWay, Output, TalkId};
use crate::search::{Means, Search};
use crate::table::{Contact, Id, Table};
use crate::talks::{Talk, Talks};

/// Who a finder is.
#[derive(Clone, Debug)]
pub struct FinderConfig {
    /// The identity that its talks prove.
    pub id: Id,
    /// Random bytes.
    pub secret: [u8; 32],
    /// False for a wallet, which only calls.
    pub is_callable: bool,
    /// The addresses of its socket, and that of a forwarded port. If others see it at one of these IP addresses, it may be public.
    pub own_addresses: Vec<SocketAddr>,
    /// Which addresses count as one owner's.
    pub groups: AddressGroups,
}

/// One node's part in look-ups and meetings.
#[derive(Debug)]
pub struct Finder {
    config: FinderConfig,
    means: Means,
    meeting_point: MeetingPoint,
    searches: BTreeMap<Id, Search>,
    anchors: Anchors,
    /// The public nodes closest to our identity, as of the last refresh.
    closest: Vec<Contact>,
    /// Callers that we have agreed to: their meeting point, and when to forget them.
    expected: BTreeMap<Id, (SocketAddr, Timestamp)>,
    /// From how far away an unsolicited packet has come, over IPv4 and over IPv6.
    reach: [Option<Scope>; 2],
    answers: RateLimit,
    refresh_at: Timestamp,
    refresh_pause_ms: u64,
}

impl Finder {
    /// A finder that knows nobody.
    pub fn new(now: Timestamp, mut config: FinderConfig) -> Finder {
        let secret = Secret(config.secret);
        let talks = Talks { groups: config.groups, open: BTreeMap::new(), outputs: VecDeque::new() };
        let (table, own_addresses) = (Table::new(config.id, config.groups), std::mem::take(&mut config.own_addresses));
        Finder {
            means: Means { table, talks, knocks: Knocks::new(secret), own_addresses },
            meeting_point: MeetingPoint::new(secret),
            searches: BTreeMap::new(),
            anchors: Anchors::default(),
            closest: Vec::new(),
            expected: BTreeMap::new(),
            reach: [None; 2],
            answers: RateLimit::new(ANSWERS.0, ANSWERS.1),
            refresh_at: now.saturating_add_millis(REFRESH_PAUSE_MS.0),
            refresh_pause_ms: REFRESH_PAUSE_MS.0,
            config,
        }
    }

    /// Names a public node to wait at and to ask: one of the node's own peers, or a seed. If there are enough, it only takes
    /// the place of one without a talk.
    pub fn add_anchor(&mut self, now: Timestamp, address: SocketAddr) {
        self.anchors.add(now, address);
        self.tick(now);
    }

    /// Replaces [`FinderConfig::own_addresses`]: a computer gets new ones while it runs.
    pub fn set_own_addresses(&mut self, addresses: Vec<SocketAddr>) {
        self.means.own_addresses = addresses;
    }

    /// Looks for the way to an identity. The result is an [`Output::Found`].
    pub fn find(&mut self, now: Timestamp, id: Id) {
        self.searches.entry(id).or_insert_with(|| Search::new(now, id, true, &self.means)).is_call = true;
        self.tick(now);
    }

    /// Asks whether a node answers at this address. The result is an [`Output::Probed`].
    pub fn probe(&mut self, now: Timestamp, address: SocketAddr) {
        self.means.knocks.begin(now, address, Purpose::Probe);
        self.tick(now);
    }

    /// A knock has come. Returns the answer, which must leave from the address that the knock came to.
    pub fn handle_knock(&mut self, now: Timestamp, from: SocketAddr, knock: Knock) -> Option<Knock> {
        let Means { knocks, talks, .. } = &mut self.means;
        match knock {
            Knock::Answer { challenge } => {
                knocks.answered(from, challenge, &mut talks.outputs);
                None
            }
            Knock::Ask { token, challenge } => {
                if let Some((_, talk)) = talks.find(|talk| talk.check == Some(token) && talk.other.address != from) {
                    let checker = talk.other.address;
                    self.note_unsolicited(checker);
                    self.tick(now);
                    return None;
                }
                let is_expected = knocks.has_meeting(token);
                if is_expected {
                    knocks.heard(now, from, token);
                }
                (is_expected || (self.config.is_callable && self.answers.take(1, now) > 0))
                    .then_some(Knock::Answer { challenge })
            }
        }
    }

    fn note_unsolicited(&mut self, from: SocketAddr) {
        let reach = &mut self.reach[usize::from(from.is_ipv6())];
        *reach = (*reach).max(Some(scope(from.ip())));
    }

    /// A talk is open, and the other side has proved its identity and its address. `is_ours`: it follows an [`Output::Open`].
    pub fn handle_opened(&mut self, now: Timestamp, id: TalkId, other: Contact, is_ours: bool) {
        let mut meeting_point = None;
        match is_ours.then(|| self.means.knocks.end_opening(other.address)) {
            Some(Some(Purpose::Call { meeting_point: introducer, .. })) => meeting_point = Some(introducer),
            Some(_) => self.means.table.insert(other),
            // We have opened the way for it ourselves.
            None if self.expected.contains_key(&other.id) || self.means.talks.ours_with(other.address).is_some() => {}
            None => self.note_unsolicited(other.address),
        }
        self.means.talks.admit(id, Talk::new(now, other, is_ours, meeting_point));
        self.means.talks.send(now, id, Message::YouAre { address: other.address });
        let is_second =
            |own: &&SocketAddr| own.is_ipv6() != other.address.is_ipv6() && scope(own.ip()) == Scope::Public;
        // A node that was introduced is not the caller's anchor.
        if let Some(&address) = self.means.own_addresses.iter().find(is_second)
            && !is_ours
            && !self.expected.contains_key(&other.id)
        {
            self.means.talks.send(now, id, Message::AlsoAt { address });
        }
        self.tick(now);
    }

    /// An [`Output::Open`] has failed.
    pub fn handle_open_failed(&mut self, now: Timestamp, address: SocketAddr) {
        self.means.knocks.end_opening(address);
        self.tick(now);
    }

    /// A talk has ended from the other side, or broke.
    pub fn handle_closed(&mut self, now: Timestamp, id: TalkId) {
        if self.means.talks.open.remove(&id).is_some_and(|talk| talk.is_kept) {
            // Perhaps our address has changed, and all other talks are about to end too.
            self.refresh_at = self.refresh_at.min(now.saturating_add_millis(ANSWER_PATIENCE_MS));
            (self.refresh_pause_ms, self.reach) = (REFRESH_PAUSE_MS.0, [None; 2]);
        }
        self.tick(now);
    }

    /// A message has come on a talk; `None` if this version does not know it.
    pub fn handle_message(&mut self, now: Timestamp, id: TalkId, message: Option<Message>) {
        let Some(talk) = self.means.talks.open.get_mut(&id) else { return };
        talk.used_at = now;
        if talk.messages.take(1, now) == 0 {
            self.means.talks.close(id);
        } else if let Some(message) = message {
            self.dispatch(now, id, message);
        }
        self.tick(now);
    }

    fn dispatch(&mut self, now: Timestamp, id: TalkId, message: Message) {
        let Means { table, talks, knocks, .. } = &mut self.means;
        let Some(talk) = talks.open.get_mut(&id) else { return };
        match message {
            Message::YouAre { address } => talk.sees = Some(address),
            Message::Public => table.insert(talk.other),
            Message::PublicAt { port } => {
                talk.forwarded_port = Some(port).filter(|port| *port != 0);
                table.insert(talk.contact());
            }
            Message::Check { token, port } => {
                let to = SocketAddr::new(talk.other.address.ip(), port);
                talks.outputs.push_back(Output::KnockFromNewPort { to, knock: Knock::Ask { token, challenge: 0 } });
            }
            Message::AlsoAt { address } if talk.may_name(address) => {
                self.anchors.add_second_address(now, talk.other.address, address)
            }
            Message::AlsoAt { .. } => {}

            // As a meeting point.
            Message::Wait => talk.waits_here = self.config.is_callable,
            Message::Find { target } => {
                let asker = talk.other.address;
                let mut contacts = table.closest(target, scope(asker.ip()));
                contacts.retain(|contact| contact.address.is_ipv6() == asker.is_ipv6());
                let is_here = talks.waiting(target, asker).is_some();
                talks.send(now, id, Message::Closest { target, is_here, contacts });
            }
            Message::Meet { target } => self.meeting_point.on_meet(now, talks, id, target),
            Message::Agree { token } => self.meeting_point.on_agree(now, talks, id, token),

            // As a node that waits.
            Message::Offer { token, caller } => {
                if talk.we_wait && talk.may_name(caller.address) && talk.offers.take(1, now) > 0 {
                    let until = now.saturating_add_millis(SEARCH_PATIENCE_MS);
                    self.expected.insert(caller.id, (talk.other.address, until));
                    knocks.begin(now, caller.address, Purpose::Expect { token });
                    // Our router must be open before the caller can hear of this.
                    knocks.tick(now, &mut talks.outputs);
                    talks.send(now, id, Message::Agree { token });
                }
            }

            Message::Closest { target, .. }
            | Message::Call { called: Contact { id: target, .. }, .. }
            | Message::SeenInLan { target }
            | Message::NoMeeting { target } => self.answer_search(now, id, target, message),
        }
    }

    /// As a caller.
    fn answer_search(&mut self, now: Timestamp, id: TalkId, target: Id, message: Message) {
        let (Some(search), Some(talk)) = (self.searches.get_mut(&target), self.means.talks.open.get(&id)) else {
            return;
        };
        match message {
            Message::Closest { is_here, mut contacts, .. } => {
                contacts.retain(|contact| contact.id != self.config.id && talk.may_name(contact.address));
                search.on_closest(id, is_here, &contacts);
            }
            Message::Call { token, called } => search.on_call(now, id, token, called.address, &mut self.means),
            Message::SeenInLan { .. } => search.on_seen_in_lan(id),
            _ => search.on_no_meeting(id),
        }
    }

    /// Does everything that is due, or that has become possible.
    pub fn tick(&mut self, now: Timestamp) {
        self.means.knocks.tick(now, &mut self.means.talks.outputs);
        self.expected.retain(|_, (_, until)| *until > now);
        self.keep_anchors(now);
        self.refresh(now);
        self.advance_searches(now);
        self.introduce_ourselves(now);
        self.means.talks.close_idle(now);
    }

    fn keep_anchors(&mut self, now: Timestamp) {
        let Means { talks, knocks, .. } = &mut self.means;
        let has_new_talk = self.anchors.tick(now, talks, knocks);
        for talk in self.anchors.addresses().filter_map(|address| talks.ours_with(address)) {
            let is_of_its_family = |closest: &Contact| closest.address.is_ipv6() == talk.other.address.is_ipv6();
            if has_new_talk && !self.closest.iter().any(is_of_its_family) {
                self.refresh_at = now;
            }
            self.searches.values_mut().for_each(|search| search.ask_anyway(talk.other));
        }
    }

    /// Looks up our own identity: that finds our meeting points, and makes us known around it. Later, a random one fills the
    /// far buckets.
    fn refresh(&mut self, now: Timestamp) {
        if !self.config.is_callable || now < self.refresh_at {
            return;
        }
        let random = (!self.closest.is_empty()).then(|| Id(Secret(self.config.secret).bytes("refresh", &now)));
        for target in std::iter::once(self.config.id).chain(random) {
            self.searches.entry(target).or_insert_with(|| Search::new(now, target, false, &self.means));
        }
        self.refresh_at = now.saturating_add_millis(self.refresh_pause_ms);
        self.refresh_pause_ms = (2 * self.refresh_pause_ms).min(REFRESH_PAUSE_MS.1);
    }

    fn advance_searches(&mut self, now: Timestamp) {
        let expects_help = self.anchors.addresses().any(|anchor| self.means.knocks.is_under_way(anchor, Purpose::Talk));
        self.searches.retain(|id, search| {
            let Some(result) = search.advance(now, &mut self.means, expects_help && search.is_call) else {
                return true;
            };
            if search.is_call {
                let result = result.map_err(|reason| match reason {
                    NoWay::NobodyToAsk => self.anchors.explain_silence(&self.means.own_addresses),
                    reason => reason,
                });
                self.means.talks.outputs.push_back(Output::Found { id: *id, result });
            }
            if *id == self.config.id {
                let (six, four): (Vec<_>, _) =
                    search.lookup.closest().into_iter().partition(|node| node.address.is_ipv6());
                self.closest =
                    [four, six].into_iter().flat_map(|nodes| nodes.into_iter().take(CLOSEST_MEETING_POINTS)).collect();
            }
            false
        });
    }

    /// Tells our meeting points that we wait. Tells everybody who can call us that we are public, or asks for a check.
    fn introduce_ourselves(&mut self, now: Timestamp) {
        if !self.config.is_callable {
            return;
        }
        let mut news = Vec::new();
        for (id, talk) in &mut self.means.talks.open {
            let is_anchor = self.anchors.contains(talk.other.address);
            talk.is_kept = (talk.is_ours && is_anchor) || self.closest.contains(&talk.other);
            if talk.is_kept && !std::mem::replace(&mut talk.we_wait, true) {
                news.push((*id, Message::Wait));
            }
            let Some(seen) = talk.sees.filter(|_| talk.is_ours && !talk.knows_we_are_public) else { continue };
            // The last one with this IP address is the forwarded port, if there is one.
            let port = self.means.own_addresses.iter().rfind(|own| own.ip() == seen.ip()).map(SocketAddr::port);
            if self.reach[usize::from(seen.is_ipv6())] >= Some(scope(talk.other.address.ip())) {
                talk.knows_we_are_public = true;
                let forwarded = port.filter(|port| *port != seen.port());
                news.push((*id, forwarded.map_or(Message::Public, |port| Message::PublicAt { port })));
            } else if let (Some(port), None) = (port, talk.check) {
                let token = *talk.check.insert(Secret(self.config.secret).number("check", &id.0));
                news.push((*id, Message::Check { token, port }));
            }
        }
        for (id, message) in news {
            self.means.talks.send(now, id, message);
        }
    }

    /// The next thing for the owner to do.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.means.talks.outputs.pop_front()
    }

    /// When to call [`Finder::tick`], at the latest. It may be in the past.
    pub fn next_timeout(&self) -> Option<Timestamp> {
        let searches = self.searches.values().map(Search::next_timeout);
        let refresh = self.config.is_callable.then_some(self.refresh_at);
        let others =
            [self.means.knocks.next_timeout(), self.means.talks.next_timeout(), self.anchors.next_timeout(), refresh];
        searches.chain(others.into_iter().flatten()).min()
    }

    /// The meeting point that has just introduced this caller, if one has.
    pub fn introducer_of(&self, caller: Id) -> Option<SocketAddr> {
        self.expected.get(&caller).map(|(meeting_point, _)| *meeting_point)
    }

    /// The public nodes that it knows.
    pub fn table(&self) -> &Table {
        &self.means.table
    }
}
