//! The way to one identity: ask public nodes until one says that it waits there, ask that one for a meeting, and knock.

use std::collections::VecDeque;
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;
use tally_wire::groups::{Scope, scope};

use crate::knocks::{Knocks, Purpose};
use crate::limits::{ANSWER_PATIENCE_MS, MAX_MEETINGS, SEARCH_PATIENCE_MS};
use crate::lookup::Lookup;
use crate::message::Message;
use crate::output::{NoWay, TalkId, Way};
use crate::table::{Contact, Id, Table};
use crate::talks::Talks;

/// What a search uses of its node.
#[derive(Debug)]
pub(crate) struct Means {
    pub table: Table,
    pub talks: Talks,
    pub knocks: Knocks,
    /// See `FinderConfig::own_addresses`.
    pub own_addresses: Vec<SocketAddr>,
}

#[derive(Debug)]
pub(crate) struct Search {
    target: Id,
    /// False if it only fills the table, or looks for the node's own meeting points.
    pub is_call: bool,
    pub lookup: Lookup,
    questions: Vec<Question>,
    /// Where the target waits, and no meeting was tried yet.
    meeting_points: VecDeque<(TalkId, SocketAddr)>,
    meeting: Option<Meeting>,
    /// The rendezvous node of this meeting sees us in its LAN.
    is_seen_in_lan: bool,
    meetings_left: usize,
    /// Why the most promising meeting has failed.
    failure: Option<NoWay>,
    until: Timestamp,
}

#[derive(Debug)]
struct Question {
    contact: Contact,
    /// Where it was sent, and when to give up; `None` while there is no talk.
    sent: Option<(TalkId, Timestamp)>,
}

#[derive(Clone, Copy, Debug)]
enum Meeting {
    Asked { talk: TalkId, meeting_point: SocketAddr, until: Timestamp },
    Knocking { talk: TalkId, token: u64, meeting_point: SocketAddr, address: SocketAddr },
}

impl Search {
    pub fn new(now: Timestamp, target: Id, is_call: bool, means: &Means) -> Search {
        Search {
            target,
            is_call,
            lookup: Lookup::new(target, means.talks.groups, &means.table.closest(target, Scope::Loopback)),
            questions: Vec::new(),
            meeting_points: VecDeque::new(),
            meeting: None,
            is_seen_in_lan: false,
            meetings_left: MAX_MEETINGS,
            failure: None,
            until: now.saturating_add_millis(SEARCH_PATIENCE_MS),
        }
    }

    /// Asks a node that the look-up might pass over. We have a talk with it.
    pub fn ask_anyway(&mut self, contact: Contact) {
        if self.lookup.ask_anyway(contact) {
            self.questions.push(Question { contact, sent: None });
        }
    }

    /// Does what has become possible. Returns the result when there is one. `expects_help`: a talk with an anchor may open
    /// soon.
    pub fn advance(&mut self, now: Timestamp, means: &mut Means, expects_help: bool) -> Option<Result<Way, NoWay>> {
        // An answered knock proves nothing: a meeting point may lie. A talk proves the identity.
        let direct = means.talks.find(|talk| talk.other.id == self.target && (talk.is_ours || talk.waits_here));
        if let Some((_, talk)) = direct.filter(|_| self.is_call) {
            return Some(Ok(Way { address: talk.other.address, meeting_point: talk.meeting_point }));
        }
        self.ask(now, means);
        self.meet(now, means);
        let is_busy = !self.questions.is_empty() || self.meeting.is_some() || expects_help;
        if is_busy && now < self.until {
            return None;
        }
        Some(Err(self.failure.unwrap_or(match self.lookup.answers() {
            0 => NoWay::NobodyToAsk,
            asked => NoWay::Unknown { asked },
        })))
    }

    fn ask(&mut self, now: Timestamp, means: &mut Means) {
        loop {
            while let Some(contact) = self.lookup.next_question() {
                if means.talks.find(|talk| talk.other.address == contact.address).is_none() {
                    means.knocks.begin(now, contact.address, Purpose::Talk);
                }
                self.questions.push(Question { contact, sent: None });
            }
            let open = self.questions.len();
            self.questions.retain_mut(|question| {
                let is_open = question.follow(now, self.target, means);
                if !is_open {
                    self.lookup.failed(question.contact);
                    means.table.remove(question.contact);
                }
                is_open
            });
            if self.questions.len() == open {
                return;
            }
        }
    }

    fn meet(&mut self, now: Timestamp, means: &mut Means) {
        match self.meeting {
            Some(Meeting::Asked { talk, until, .. }) if until <= now => self.on_no_meeting(talk),
            Some(Meeting::Knocking { talk, token, meeting_point, address }) if !means.knocks.has_meeting(token) => {
                let failure = self.explain(talk, meeting_point, address, means);
                // A meeting in the right address family says more.
                if !matches!(failure, NoWay::OtherFamily { .. })
                    || matches!(self.failure, None | Some(NoWay::NotAgreed { .. }))
                {
                    self.failure = Some(failure);
                }
                self.meeting = None;
            }
            _ => {}
        }
        if self.meeting.is_none()
            && self.meetings_left > 0
            && let Some((talk, meeting_point)) = self.meeting_points.pop_front()
        {
            (self.meetings_left, self.is_seen_in_lan) = (self.meetings_left - 1, false);
            means.talks.send(now, talk, Message::Meet { target: self.target });
            let until = now.saturating_add_millis(ANSWER_PATIENCE_MS);
            self.meeting = Some(Meeting::Asked { talk, meeting_point, until });
        }
    }

    /// Why nobody has answered the knocks at `address`.
    fn explain(&self, talk: TalkId, meeting_point: SocketAddr, address: SocketAddr, means: &Means) -> NoWay {
        let seen = means.talks.open.get(&talk).and_then(|talk| talk.sees).map(|seen| seen.ip());
        let router = seen.filter(|ip| means.own_addresses.iter().all(|own| own.ip() != *ip));
        if address.is_ipv6() != meeting_point.is_ipv6() {
            NoWay::OtherFamily { meeting_point, address }
        } else if router == Some(address.ip()) {
            NoWay::SameRouter { address }
        } else if self.is_seen_in_lan || router == Some(meeting_point.ip()) {
            NoWay::RendezvousInLan { meeting_point, is_own: true }
        } else {
            NoWay::Routers { meeting_point, address, is_own_symmetric: means.talks.is_symmetric() }
        }
    }

    pub fn on_closest(&mut self, from: TalkId, is_here: bool, contacts: &[Contact]) {
        let is_answered = |question: &Question| question.sent.is_some_and(|(talk, _)| talk == from);
        let Some(place) = self.questions.iter().position(is_answered) else { return };
        let teller = self.questions.remove(place).contact;
        self.lookup.answered(teller, contacts);
        if is_here && self.is_call {
            self.meeting_points.push_back((from, teller.address));
        }
    }

    /// The rendezvous node, if the search waits for its answer on this talk.
    fn asked_at(&self, from: TalkId) -> Option<SocketAddr> {
        let Some(Meeting::Asked { talk, meeting_point, .. }) = self.meeting else { return None };
        (talk == from).then_some(meeting_point)
    }

    pub fn on_call(&mut self, now: Timestamp, talk: TalkId, token: u64, address: SocketAddr, means: &mut Means) {
        let Some(meeting_point) = self.asked_at(talk) else { return };
        if means.talks.open.get(&talk).is_some_and(|talk| talk.may_name(address)) {
            means.knocks.begin(now, address, Purpose::Call { token, meeting_point });
            self.meeting = Some(Meeting::Knocking { talk, token, meeting_point, address });
            return;
        }
        if scope(address.ip()) < scope(meeting_point.ip()) {
            self.failure.get_or_insert(NoWay::RendezvousInLan { meeting_point, is_own: false });
        }
        self.on_no_meeting(talk);
    }

    pub fn on_seen_in_lan(&mut self, from: TalkId) {
        self.is_seen_in_lan |= self.asked_at(from).is_some();
    }

    pub fn on_no_meeting(&mut self, from: TalkId) {
        let Some(meeting_point) = self.asked_at(from) else { return };
        self.failure.get_or_insert(match self.is_seen_in_lan {
            true => NoWay::RendezvousInLan { meeting_point, is_own: true },
            false => NoWay::NotAgreed { meeting_point },
        });
        self.meeting = None;
    }

    pub fn next_timeout(&self) -> Timestamp {
        let answers = self.questions.iter().filter_map(|question| question.sent).map(|(_, until)| until);
        let meeting = if let Some(Meeting::Asked { until, .. }) = self.meeting { until } else { self.until };
        answers.fold(meeting.min(self.until), Timestamp::min)
    }
}

impl Question {
    /// Sends the question as soon as there is a talk. Returns false if no answer will come.
    fn follow(&mut self, now: Timestamp, target: Id, means: &mut Means) -> bool {
        if let Some((talk, until)) = self.sent {
            return now < until && means.talks.open.contains_key(&talk);
        }
        let Some((talk, _)) = means.talks.find(|talk| talk.other == self.contact) else {
            return means.knocks.is_under_way(self.contact.address, Purpose::Talk);
        };
        means.talks.send(now, talk, Message::Find { target });
        self.sent = Some((talk, now.saturating_add_millis(ANSWER_PATIENCE_MS)));
        true
    }
}
