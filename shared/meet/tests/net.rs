//! Finders on a network without delay. Some are behind a router or firewall that admits only addresses that they have sent to.
//!
//! A host with both address families has the IPv6 address [`six`] of its IPv4 address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use tally_meet::message::{Knock, Message};
use tally_meet::output::{NoWay, Output, TalkId, Way};
use tally_meet::table::{Contact, Id};
use tally_meet::{Finder, FinderConfig};
use tally_primitives::hash::sha256;
use tally_primitives::units::Timestamp;
use tally_wire::groups::AddressGroups;

/// A public address in a network of its own.
pub fn address(number: u16) -> SocketAddr {
    let [high, low] = number.to_be_bytes();
    SocketAddr::from(([11 + high, low, 0, 1], 9740))
}

/// The IPv6 address of the host with this IPv4 address.
pub fn six(address: SocketAddr) -> SocketAddr {
    let IpAddr::V4(ip) = address.ip() else { return address };
    SocketAddr::new(Ipv6Addr::from(u128::from(ip.to_bits()) << 96 | 0x3fff).into(), address.port())
}

pub fn contact(number: u16) -> Contact {
    Contact { id: Id(sha256(&number.to_le_bytes())), address: address(number) }
}

pub fn finder(contact: Contact, is_public: bool) -> Finder {
    let own_addresses = if is_public { vec![contact.address] } else { Vec::new() };
    let groups = AddressGroups::Public;
    let config =
        FinderConfig { id: contact.id, secret: sha256(&contact.id.0), is_callable: true, own_addresses, groups };
    Finder::new(Timestamp::from_millis(0), config)
}

struct Host {
    id: Id,
    finder: Finder,
    /// What its router admits; `None` without a router.
    called: Option<BTreeSet<SocketAddr>>,
    has_six: bool,
}

#[derive(Default)]
pub struct Net {
    now_ms: u64,
    hosts: BTreeMap<SocketAddr, Host>,
    talks: Vec<[SocketAddr; 2]>,
    found: Option<Result<Way, NoWay>>,
    /// Bytes of knocks that were sent to each address, with the headers of IPv6 and UDP.
    pub knocked: BTreeMap<SocketAddr, usize>,
    /// Messages to addresses without a finder. A test plays those.
    pub heard: Vec<(TalkId, Message)>,
}

impl Net {
    pub fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.now_ms)
    }

    pub fn add(&mut self, contact: Contact, is_public: bool, anchor: Option<SocketAddr>) {
        let own = if is_public { vec![contact.address] } else { Vec::new() };
        self.add_with(contact, own, is_public, anchor);
    }

    /// `own` are the addresses that its finder knows. It has both families if the IPv6 address is among them.
    pub fn add_with(&mut self, contact: Contact, own: Vec<SocketAddr>, is_open: bool, anchor: Option<SocketAddr>) {
        let (mut finder, has_six) = (finder(contact, false), own.contains(&six(contact.address)));
        finder.set_own_addresses(own);
        anchor.inspect(|anchor| finder.add_anchor(self.now(), *anchor));
        let called = (!is_open).then(BTreeSet::new);
        self.hosts.insert(contact.address, Host { id: contact.id, finder, called, has_six });
        self.run(0);
    }

    fn host(&mut self, address: SocketAddr) -> Option<&mut Host> {
        let is_there =
            |(own, host): &(&SocketAddr, &mut Host)| **own == address || (host.has_six && six(**own) == address);
        self.hosts.iter_mut().find(is_there).map(|(_, host)| host)
    }

    /// The address from which a host sends to this one, if it has one in that family.
    fn source(&self, host: SocketAddr, to: SocketAddr) -> Option<SocketAddr> {
        if host.is_ipv6() == to.is_ipv6() { Some(host) } else { self.hosts[&host].has_six.then(|| six(host)) }
    }

    /// Switches a host off. Its talks end.
    pub fn remove(&mut self, address: SocketAddr) {
        self.hosts.remove(&address);
        let now = self.now();
        for (talk, ends) in (0..).zip(self.talks.clone()).filter(|(_, ends)| ends.contains(&address)) {
            for end in ends {
                self.with(end, |finder| finder.handle_closed(now, TalkId(talk)));
            }
        }
    }

    pub fn with<T>(&mut self, address: SocketAddr, act: impl FnOnce(&mut Finder) -> T) -> Option<T> {
        self.host(address).map(|host| act(&mut host.finder))
    }

    /// Opens a talk between a finder and somebody that the test plays.
    pub fn open_as(&mut self, player: Contact, with: SocketAddr, is_called: bool) -> TalkId {
        let (now, talk) = (self.now(), TalkId(self.talks.len() as u64));
        self.talks.push([player.address, with]);
        self.with(with, |finder| finder.handle_opened(now, talk, player, is_called));
        self.run(0);
        talk
    }

    pub fn say(&mut self, talk: TalkId, message: Message) {
        let (now, [_, to]) = (self.now(), self.talks[usize::try_from(talk.0).unwrap()]);
        self.with(to, |finder| finder.handle_message(now, talk, Some(message)));
        self.run(0);
    }

    pub fn begin_search(&mut self, from: SocketAddr, id: Id) {
        let now = self.now();
        self.found = None;
        self.with(from, |finder| finder.find(now, id));
        self.run(0);
    }

    pub fn end_search(&mut self) -> Result<Way, NoWay> {
        while self.found.is_none() {
            self.run(250);
        }
        self.found.unwrap()
    }

    pub fn find(&mut self, from: SocketAddr, id: Id) -> Result<Way, NoWay> {
        self.begin_search(from, id);
        self.end_search()
    }

    pub fn run(&mut self, millis: u64) {
        let end = self.now_ms + millis;
        loop {
            let mut outputs = Vec::new();
            for (address, host) in &mut self.hosts {
                outputs.extend(std::iter::from_fn(|| host.finder.poll_output()).map(|output| (*address, output)));
            }
            if !outputs.is_empty() {
                outputs.into_iter().for_each(|(from, output)| self.carry_out(from, output));
                continue;
            }
            let due = self.hosts.iter().filter_map(|(address, host)| Some((host.finder.next_timeout()?, *address)));
            let Some((at, address)) = due.min().filter(|(at, _)| at.as_millis() <= end) else { break };
            self.now_ms = self.now_ms.max(at.as_millis());
            let now = self.now();
            self.with(address, |finder| finder.tick(now));
        }
        self.now_ms = end;
    }

    fn carry_out(&mut self, from: SocketAddr, output: Output) {
        let now = self.now();
        let is_other = |end: &SocketAddr| six(*end) != six(from);
        let other = |talk: TalkId| self.talks[usize::try_from(talk.0).unwrap()].into_iter().find(is_other);
        match output {
            Output::Knock { to, knock } => {
                self.source(from, to).into_iter().for_each(|from| self.knock(from, to, knock))
            }
            Output::LowTtlKnock { to, knock, .. } => self.leave(from, to, knock),
            Output::KnockFromNewPort { to, knock } => {
                self.knock(SocketAddr::new(self.source(from, to).unwrap().ip(), 1), to, knock);
            }
            Output::Open { address } => {
                let (talk, from) = (TalkId(self.talks.len() as u64), self.source(from, address).unwrap());
                self.talks.push([from, address]);
                for (here, there) in [(from, address), (address, from)] {
                    let other = Contact { id: self.host(there).unwrap().id, address: there };
                    self.with(here, |finder| finder.handle_opened(now, talk, other, here == from));
                }
            }
            Output::Send { talk, message } => {
                let (to, bytes) = (other(talk).unwrap(), message.to_bytes());
                if self.with(to, |finder| finder.handle_message(now, talk, Message::from_bytes(&bytes))).is_none() {
                    self.heard.push((talk, message));
                }
            }
            Output::Close { talk } => drop(self.with(other(talk).unwrap(), |finder| finder.handle_closed(now, talk))),
            Output::Found { result, .. } => self.found = Some(result),
            Output::Probed { .. } => {}
        }
    }

    /// A knock passes the sender's own router.
    fn leave(&mut self, from: SocketAddr, to: SocketAddr, knock: Knock) {
        *self.knocked.entry(to).or_default() += 48 + knock.to_bytes().len();
        if let Some(called) = self.host(from).and_then(|host| host.called.as_mut()) {
            called.insert(to);
        }
    }

    fn knock(&mut self, from: SocketAddr, to: SocketAddr, knock: Knock) {
        let (now, bytes) = (self.now(), knock.to_bytes());
        self.leave(from, to, knock);
        let admits = |host: &&mut Host| host.called.as_ref().is_none_or(|called| called.contains(&from));
        let Some(host) = self.host(to).filter(admits) else { return };
        if let Some(answer) = host.finder.handle_knock(now, from, Knock::from_bytes(&bytes).unwrap()) {
            self.knock(to, from, answer);
        }
    }
}
