//! Addresses that we do not want: banned by the operator until a given date, or avoided for a day because a peer there
//! broke a rule.
//!
//! Bans survive restarts, since the driver keeps them ([`BanList::iter`]). Avoidance is automatic, bounded and only in
//! memory. It is also mild, because a school or a container's proxy has one address for all its nodes: callers from an
//! avoided address get in while slots are free, and are the first to lose them. An address that we called ourselves
//! belongs to one node, and is not called again.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use tally_primitives::parsing::printable::quoted;
use tally_primitives::serde_as_text;
use tally_primitives::units::Timestamp;

use crate::input::WallClock;
use crate::node::limits::{DISCOURAGE_MS, MAX_BANS, MAX_DISCOURAGED};

#[derive(Debug, Default)]
pub struct BanList {
    bans: BTreeMap<BanTarget, Ban>,
    avoided: BTreeMap<BanTarget, Avoided>,
    /// Bans are kept over restarts and may end at a given time, so they go by the date.
    clock: WallClock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ban {
    pub target: BanTarget,
    /// A date.
    pub created: Timestamp,
    /// A date.
    pub until: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Avoided {
    /// `ip:port` if we called the peer, `ip` if it called us.
    pub target: BanTarget,
    pub since: Timestamp,
    pub until: Timestamp,
    pub reason: String,
}

/// An IP address, or one node on it by the port at which it accepts connections: `192.0.2.1`, `192.0.2.1:9740`,
/// `[2001:db8::1]:9740`. An IPv4 address written as IPv6 (`::ffff:192.0.2.1`) becomes the former.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BanTarget {
    pub ip: IpAddr,
    /// The node on this machine; `None` for all of them.
    pub port: Option<u16>,
}

impl fmt::Display for BanTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => SocketAddr::new(self.ip, port).fmt(f),
            None => self.ip.fmt(f),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{}' is neither an IP address nor IP:PORT", quoted(.text))]
pub struct BanTargetParseError {
    pub text: String,
}

impl FromStr for BanTarget {
    type Err = BanTargetParseError;

    fn from_str(text: &str) -> Result<BanTarget, BanTargetParseError> {
        if let Ok(ip) = text.parse::<IpAddr>() {
            return Ok(BanTarget { ip: ip.to_canonical(), port: None });
        }
        match text.parse::<SocketAddr>() {
            Ok(address) => Ok(BanTarget { ip: address.ip().to_canonical(), port: Some(address.port()) }),
            Err(_) => Err(BanTargetParseError { text: text.to_owned() }),
        }
    }
}

serde_as_text!(BanTarget);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BanError {
    #[error("{target} is already banned")]
    AlreadyBanned { target: BanTarget },
    #[error("{target} is not banned")]
    NotBanned { target: BanTarget },
    #[error("there are already {max} bans, which is the limit: lift one first")]
    TooMany { max: usize },
}

impl BanList {
    pub fn restore(bans: impl IntoIterator<Item = Ban>) -> BanList {
        let bans = bans.into_iter().take(MAX_BANS).map(|ban| (ban.target, ban)).collect();
        BanList { bans, ..BanList::default() }
    }

    pub(crate) fn set_clock(&mut self, clock: WallClock) {
        self.clock = clock;
    }

    pub fn ban(&mut self, now: Timestamp, target: BanTarget, until: Timestamp) -> Result<(), BanError> {
        self.expire(now);
        if self.bans.contains_key(&target) {
            return Err(BanError::AlreadyBanned { target });
        }
        if self.bans.len() >= MAX_BANS {
            return Err(BanError::TooMany { max: MAX_BANS });
        }
        self.bans.insert(target, Ban { target, created: self.clock.date(now), until });
        Ok(())
    }

    /// Lifts a ban, and forgives what the address did.
    pub fn unban(&mut self, target: BanTarget) -> Result<(), BanError> {
        let forgiven = self.avoided.remove(&target).is_some();
        match self.bans.remove(&target) {
            Some(_) => Ok(()),
            None if forgiven => Ok(()),
            None => Err(BanError::NotBanned { target }),
        }
    }

    pub fn clear(&mut self) {
        self.bans.clear();
        self.avoided.clear();
    }

    /// The operator's bans that have not ended.
    pub fn iter(&self, now: Timestamp) -> impl Iterator<Item = &Ban> {
        let today = self.clock.date(now);
        self.bans.values().filter(move |ban| ban.until > today)
    }

    pub fn avoid(&mut self, now: Timestamp, target: BanTarget, reason: String) {
        if self.avoided.len() >= MAX_DISCOURAGED
            && let Some(first_due) =
                self.avoided.values().min_by_key(|avoided| avoided.until).map(|avoided| avoided.target)
        {
            self.avoided.remove(&first_due);
        }
        let until = now.saturating_add_millis(DISCOURAGE_MS);
        self.avoided.insert(target, Avoided { target, since: now, until, reason });
    }

    /// The addresses that are avoided, without those that are banned as well.
    pub fn avoided(&self, now: Timestamp) -> impl Iterator<Item = &Avoided> {
        self.avoided.values().filter(move |avoided| avoided.until > now && !self.bans.contains_key(&avoided.target))
    }

    pub fn is_banned(&self, now: Timestamp, ip: IpAddr, port: Option<u16>) -> bool {
        let targets = [Some(BanTarget { ip, port: None }), port.map(|port| BanTarget { ip, port: Some(port) })];
        let today = self.clock.date(now);
        let mut bans = targets.into_iter().flatten().filter_map(|target| self.bans.get(&target));
        bans.any(|ban| ban.until > today)
    }

    /// Whether callers from this address are the first to lose their slots.
    pub(crate) fn is_avoided_caller(&self, now: Timestamp, ip: IpAddr) -> bool {
        self.is_avoided(now, BanTarget { ip, port: None })
    }

    pub(crate) fn may_call(&self, now: Timestamp, address: SocketAddr) -> bool {
        let (ip, port) = (address.ip(), Some(address.port()));
        !self.is_banned(now, ip, port) && !self.is_avoided(now, BanTarget { ip, port })
    }

    fn is_avoided(&self, now: Timestamp, target: BanTarget) -> bool {
        self.avoided.get(&target).is_some_and(|avoided| avoided.until > now)
    }

    pub fn is_empty(&self) -> bool {
        self.bans.is_empty() && self.avoided.is_empty()
    }

    pub fn expire(&mut self, now: Timestamp) {
        let today = self.clock.date(now);
        self.bans.retain(|_, ban| ban.until > today);
        self.avoided.retain(|_, avoided| avoided.until > now);
    }
}

#[cfg(test)]
mod tests;
