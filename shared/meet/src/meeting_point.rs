//! A public node introduces a caller to a node that waits there.
//!
//! It passes on only IP addresses from which it gets the packets of a talk, and only after both sides have asked for that. So a
//! stranger cannot use it to make a node knock at a third party.

use std::collections::BTreeMap;

use tally_primitives::units::Timestamp;
use tally_wire::groups::{Group, scope};
use tally_wire::limits::RateLimit;

use crate::knocks::Secret;
use crate::limits::{ANSWER_PATIENCE_MS, MEETINGS_PER_GROUP};
use crate::message::Message;
use crate::output::TalkId;
use crate::table::Id;
use crate::talks::{Talk, Talks};

#[derive(Debug)]
pub(crate) struct MeetingPoint {
    secret: Secret,
    meetings: u64,
    /// By their tokens.
    offers: BTreeMap<u64, Offer>,
    /// By network, since a new talk costs a caller nothing.
    callers: BTreeMap<Group, RateLimit>,
}

#[derive(Debug)]
struct Offer {
    caller: TalkId,
    called: TalkId,
    until: Timestamp,
}

impl MeetingPoint {
    pub fn new(secret: Secret) -> MeetingPoint {
        MeetingPoint { secret, meetings: 0, offers: BTreeMap::new(), callers: BTreeMap::new() }
    }

    pub fn on_meet(&mut self, now: Timestamp, talks: &mut Talks, caller: TalkId, target: Id) {
        if self.offer(now, talks, caller, target).is_none() {
            talks.send(now, caller, Message::NoMeeting { target });
        }
    }

    fn offer(&mut self, now: Timestamp, talks: &mut Talks, caller: TalkId, target: Id) -> Option<()> {
        let (burst, period_ms) = MEETINGS_PER_GROUP;
        self.offers.retain(|_, offer| offer.until > now);
        self.callers.retain(|_, limit| limit.left(now) < burst);
        let contact = talks.open.get(&caller)?.contact();
        let called = talks.waiting(target, contact.address)?;
        let limit = self.callers.entry(talks.groups.group(contact.address)).or_insert(RateLimit::new(burst, period_ms));
        if limit.take(1, now) == 0 || talks.open.get_mut(&called)?.offers.take(1, now) == 0 {
            return None;
        }
        if scope(contact.address.ip()) < scope(talks.open.get(&called)?.other.address.ip()) {
            talks.send(now, caller, Message::SeenInLan { target });
        }
        self.meetings += 1;
        let token = self.secret.number("meeting", &self.meetings);
        self.offers.insert(token, Offer { caller, called, until: now.saturating_add_millis(ANSWER_PATIENCE_MS) });
        talks.send(now, called, Message::Offer { token, caller: contact });
        Some(())
    }

    pub fn on_agree(&mut self, now: Timestamp, talks: &mut Talks, from: TalkId, token: u64) {
        let Some(offer) = self.offers.remove(&token).filter(|offer| offer.called == from) else { return };
        if let Some(called) = talks.open.get(&from).map(Talk::contact) {
            talks.send(now, offer.caller, Message::Call { token, called });
        }
    }
}
