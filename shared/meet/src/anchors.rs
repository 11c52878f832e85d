//! The public nodes that the owner has named. An attacker cannot take their places by choosing an identity.

use std::net::SocketAddr;

use tally_primitives::units::Timestamp;

use crate::knocks::{Knocks, Purpose};
use crate::limits::{ANCHOR_PAUSE_MS, KNOCK_PATIENCE_MS, MAX_ANCHORS, SECOND_ADDRESS_TRIES};
use crate::output::NoWay;
use crate::talks::Talks;

#[derive(Debug, Default)]
pub(crate) struct Anchors(Vec<Anchor>);

#[derive(Debug)]
struct Anchor {
    address: SocketAddr,
    /// The anchor that has named this one as its own address in the other family.
    named_by: Option<SocketAddr>,
    /// How often to try again; `None` for an address that the owner has named, or that has answered.
    tries_left: Option<u32>,
    /// When to knock; `None` while there is a talk.
    knock_at: Option<Timestamp>,
    pause_ms: u64,
}

impl Anchor {
    fn new(now: Timestamp, address: SocketAddr, named_by: Option<SocketAddr>) -> Anchor {
        let tries_left = named_by.map(|_| SECOND_ADDRESS_TRIES);
        Anchor { address, named_by, tries_left, knock_at: Some(now), pause_ms: ANCHOR_PAUSE_MS.0 }
    }
}

impl Anchors {
    /// If its address family has enough, it only takes the place of one without a talk.
    pub fn add(&mut self, now: Timestamp, address: SocketAddr) {
        let is_rival = |anchor: &&Anchor| {
            anchor.named_by.is_none() && anchor.address != address && anchor.address.is_ipv6() == address.is_ipv6()
        };
        if self.0.iter().filter(is_rival).count() == MAX_ANCHORS {
            let silent = self.0.iter().filter(is_rival).find(|anchor| anchor.knock_at.is_some());
            let Some(silent) = silent.map(|anchor| anchor.address) else { return };
            self.0.retain(|anchor| anchor.address != silent && anchor.named_by != Some(silent));
        }
        self.0.retain(|anchor| anchor.address != address);
        self.0.push(Anchor::new(now, address, None));
    }

    /// A node says that it also has this address. Only the owner's anchors are believed, and each has one such address.
    pub fn add_second_address(&mut self, now: Timestamp, of: SocketAddr, address: SocketAddr) {
        let is_owners = self.0.iter().any(|anchor| anchor.address == of && anchor.named_by.is_none());
        if is_owners && of.is_ipv6() != address.is_ipv6() && !self.contains(address) {
            self.0.retain(|anchor| anchor.named_by != Some(of));
            self.0.push(Anchor::new(now, address, Some(of)));
        }
    }

    pub fn contains(&self, address: SocketAddr) -> bool {
        self.0.iter().any(|anchor| anchor.address == address)
    }

    /// Knocks at those without a talk, with growing pauses. Returns whether one has just got its talk.
    pub fn tick(&mut self, now: Timestamp, talks: &Talks, knocks: &mut Knocks) -> bool {
        let mut has_new_talk = false;
        self.0.retain_mut(|anchor| {
            match (talks.ours_with(anchor.address), anchor.knock_at) {
                (Some(_), _) => {
                    has_new_talk |= anchor.knock_at.take().is_some();
                    anchor.tries_left = None;
                }
                (None, None) => {
                    anchor.pause_ms = ANCHOR_PAUSE_MS.0;
                    anchor.knock_at = Some(now.saturating_add_millis(anchor.pause_ms));
                }
                (None, Some(at)) if at > now => {}
                (None, Some(_)) if anchor.tries_left == Some(0) => return false,
                (None, Some(_)) => {
                    knocks.begin(now, anchor.address, Purpose::Talk);
                    anchor.tries_left = anchor.tries_left.map(|left| left - 1);
                    anchor.pause_ms = (2 * anchor.pause_ms).min(ANCHOR_PAUSE_MS.1);
                    anchor.knock_at = Some(now.saturating_add_millis(KNOCK_PATIENCE_MS + anchor.pause_ms));
                }
            }
            true
        });
        has_new_talk
    }

    pub fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.0.iter().map(|anchor| anchor.address)
    }

    /// Why none has answered a socket with these addresses.
    pub fn explain_silence(&self, own: &[SocketAddr]) -> NoWay {
        let Some(to) = self.addresses().next() else { return NoWay::NoPublicNode };
        let can_reach = |own: &SocketAddr, anchor: SocketAddr| {
            own.is_ipv6() == anchor.is_ipv6() && (!own.ip().is_loopback() || anchor.ip().is_loopback())
        };
        if own.is_empty() || self.addresses().any(|anchor| own.iter().any(|own| can_reach(own, anchor))) {
            return NoWay::NobodyToAsk;
        }
        NoWay::NoRoute { to, is_loopback: !to.ip().is_loopback() && own.iter().all(|own| own.ip().is_loopback()) }
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.0.iter().filter_map(|anchor| anchor.knock_at).min()
    }
}
