//! The open talks of a node, and who may have one.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Group, is_dialable, scope};
use tally_wire::limits::RateLimit;
use tally_wire::stand_in::is_stand_in;

use crate::limits::{IDLE_MS, MAX_TALKS, MAX_TALKS_PER_GROUP, MESSAGES, OFFERS};
use crate::message::Message;
use crate::output::{Output, TalkId};
use crate::table::{Contact, Id};

#[derive(Debug)]
pub(crate) struct Talk {
    pub other: Contact,
    /// Whether we have opened it.
    pub is_ours: bool,
    /// Who has introduced the other side, if it is behind a router.
    pub meeting_point: Option<SocketAddr>,
    /// Our own address, as the other side sees it.
    pub sees: Option<SocketAddr>,
    pub waits_here: bool,
    pub we_wait: bool,
    pub knows_we_are_public: bool,
    /// The token of the `Check` that we have sent.
    pub check: Option<u64>,
    /// The port at which the other side can be called, if that is a forwarded one.
    pub forwarded_port: Option<u16>,
    pub messages: RateLimit,
    pub offers: RateLimit,
    pub used_at: Timestamp,
    /// We keep it open without messages.
    pub is_kept: bool,
}

impl Talk {
    pub fn new(now: Timestamp, other: Contact, is_ours: bool, meeting_point: Option<SocketAddr>) -> Talk {
        Talk {
            other,
            is_ours,
            meeting_point,
            sees: None,
            waits_here: false,
            we_wait: false,
            knows_we_are_public: false,
            check: None,
            forwarded_port: None,
            messages: RateLimit::new(MESSAGES.0, MESSAGES.1),
            offers: RateLimit::new(OFFERS.0, OFFERS.1),
            used_at: now,
            is_kept: false,
        }
    }

    /// What to tell others about the other side.
    pub fn contact(&self) -> Contact {
        let port = self.forwarded_port.unwrap_or(self.other.address.port());
        Contact { address: SocketAddr::new(self.other.address.ip(), port), ..self.other }
    }

    /// Whether the other side may send us to this address. A node on the internet must not name our LAN or our machine.
    pub fn may_name(&self, address: SocketAddr) -> bool {
        is_dialable(address) && !is_stand_in(address.ip()) && scope(address.ip()) >= scope(self.other.address.ip())
    }

    fn idle_at(&self) -> Option<Timestamp> {
        (!self.is_kept && !self.waits_here).then(|| self.used_at.saturating_add_millis(IDLE_MS))
    }
}

/// The talks, and everything that the owner has yet to do.
#[derive(Debug)]
pub(crate) struct Talks {
    pub groups: AddressGroups,
    pub open: BTreeMap<TalkId, Talk>,
    pub outputs: VecDeque<Output>,
}

impl Talks {
    /// Adds a talk. If others have opened too many, the network with the most loses its youngest, which may be this one.
    pub fn admit(&mut self, id: TalkId, talk: Talk) {
        self.open.insert(id, talk);
        let mut by_group: BTreeMap<Group, (usize, TalkId)> = BTreeMap::new();
        for (id, talk) in self.open.iter().filter(|(_, talk)| !talk.is_ours) {
            let (count, youngest) = by_group.entry(self.groups.group(talk.other.address)).or_insert((0, *id));
            (*count, *youngest) = (*count + 1, *id);
        }
        let all: usize = by_group.values().map(|(count, _)| count).sum();
        if let Some((most, youngest)) = by_group.into_values().max()
            && (most > MAX_TALKS_PER_GROUP || all > MAX_TALKS)
        {
            self.close(youngest);
        }
    }

    pub fn send(&mut self, now: Timestamp, id: TalkId, message: Message) {
        if let Some(talk) = self.open.get_mut(&id) {
            talk.used_at = now;
            self.outputs.push_back(Output::Send { talk: id, message });
        }
    }

    pub fn close(&mut self, id: TalkId) {
        if self.open.remove(&id).is_some() {
            self.outputs.push_back(Output::Close { talk: id });
        }
    }

    /// The youngest such talk. An older one may lead to a node that has restarted or moved.
    pub fn find(&self, is_wanted: impl Fn(&Talk) -> bool) -> Option<(TalkId, &Talk)> {
        self.open.iter().rev().find(|(_, talk)| is_wanted(talk)).map(|(id, talk)| (*id, talk))
    }

    /// The talk that we have opened to this address.
    pub fn ours_with(&self, address: SocketAddr) -> Option<&Talk> {
        self.find(|talk| talk.is_ours && talk.other.address == address).map(|(_, talk)| talk)
    }

    /// The talk on which a node waits here. If it has one in each address family, the one that fits the caller.
    pub fn waiting(&self, id: Id, caller: SocketAddr) -> Option<TalkId> {
        let waits = |talk: &Talk| talk.waits_here && talk.other.id == id;
        let fits = |talk: &Talk| waits(talk) && talk.other.address.is_ipv6() == caller.is_ipv6();
        self.find(fits).or_else(|| self.find(waits)).map(|(id, _)| id)
    }

    /// Whether two nodes see us at one IP address and different ports, as behind a symmetric router.
    pub fn is_symmetric(&self) -> bool {
        let seen = || self.open.values().filter(|talk| talk.is_ours).filter_map(|talk| talk.sees);
        seen().any(|one| seen().any(|other| one.ip() == other.ip() && one.port() != other.port()))
    }

    pub fn close_idle(&mut self, now: Timestamp) {
        while let Some((id, _)) = self.find(|talk| talk.idle_at().is_some_and(|at| at <= now)) {
            self.close(id);
        }
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.open.values().filter_map(Talk::idle_at).min()
    }
}
