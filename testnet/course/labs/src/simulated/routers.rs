//! Which nodes at home can call each other through their routers?
//!
//! A home router (NAT) gives outgoing packets its own address and a port, and decides which packets may come in there.
//! There are five [`Kind`]s, so 15 pairs. Both nodes learn from a meeting point how it sees the other, and knock there.
//!
//! A symmetric router shows each destination another port. So the other side knocks at a port that is closed to it, and
//! must let in a knock from a port that it has never called. A port-restricted or symmetric router does not. These two
//! pairs fail, and 13 get through. If a share s of all routers is symmetric and p port-restricted, two random homes
//! connect with the probability
//!
//! 1 − s² − 2sp
//!
//! Experiment: three real [`Finder`]s. One is public, and two are behind simulated routers of random kinds.
//! Measured: how often the caller reaches the other. Each single call must end as its pair predicts.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use tally_meet::message::{Knock, Message};
use tally_meet::output::{NoWay, Output, TalkId, Way};
use tally_meet::table::{Contact, Id};
use tally_meet::{Finder, FinderConfig};
use tally_primitives::hash::sha256;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_sim::events::{EventQueue, VirtualTime};
use tally_wire::groups::AddressGroups;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Share, Uncertain};

/// The most symmetric routers, and the most port-restricted ones.
pub const MAX_PERCENT: u32 = 50;

/// The least and the most time between a host and the middle of the internet.
const DELAY_MS: (u64, u64) = (5, 50);

/// By then both homes have a talk with the meeting point.
const CALL_AT: VirtualTime = VirtualTime::from_millis(2_000);

const PORT: u16 = 9_740;
const MEETING_POINT: usize = 0;
const CALLER: usize = 1;
const CALLED: usize = 2;

/// What a router lets in at a port that its node has sent from (the kinds of RFC 3489).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// There is no router.
    None,
    /// Packets from anywhere.
    Cone,
    /// Packets from an IP address that the node has sent to.
    Address,
    /// Packets from an IP address and port that the node has sent to.
    Port,
    /// The same, and each destination sees another port.
    Symmetric,
}

impl Kind {
    pub const ALL: [Kind; 5] = [Kind::None, Kind::Cone, Kind::Address, Kind::Port, Kind::Symmetric];

    /// The kinds that can connect to every other kind.
    const LENIENT: [Kind; 3] = [Kind::None, Kind::Cone, Kind::Address];
}

#[derive(Clone, Copy, Debug)]
pub struct Routers {
    /// Port-restricted routers, in percent. The lenient kinds share evenly what is left.
    pub port_percent: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HolePunch {
    kinds: [Kind; 2],
    /// Whether the caller's packet would have come in without a knock from the other side.
    was_open: bool,
    pub result: Result<Way, NoWay>,
    pub millis: u64,
}

impl HolePunch {
    fn is_as_predicted(&self) -> bool {
        match self.kinds {
            [Kind::Symmetric, Kind::Symmetric | Kind::Port] | [Kind::Port, Kind::Symmetric] => {
                matches!(self.result, Err(NoWay::Routers { .. }))
            }
            _ => self.result.is_ok(),
        }
    }
}

impl Routers {
    fn theory(self, symmetric: f64) -> f64 {
        1.0 - symmetric * symmetric - 2.0 * symmetric * f64::from(self.port_percent) / 100.0
    }
}

impl Lab for Routers {
    /// Symmetric routers, in percent.
    type Point = u32;
    type Sample = HolePunch;

    const ABOUT: About = About {
        lab: "routers",
        parameter: "symmetric_share",
        quantity: "share of calls between two homes that get through",
        rule: "theory credible at 99.9 % (binomial, over independent calls), and every call ends as its pair predicts",
        title: "Calls that get through two routers",
        x: Axis::linear("share of symmetric routers"),
        y: Axis::linear("share of calls that get through"),
    };

    fn experiment(&self, percent: &u32, run: Run) -> HolePunch {
        let mut random = run.random();
        let kinds = [(); 2].map(|()| match random.below(100) {
            drawn if drawn < u64::from(*percent) => Kind::Symmetric,
            drawn if drawn < u64::from(percent + self.port_percent) => Kind::Port,
            _ => Kind::LENIENT[random.index(Kind::LENIENT.len())],
        });
        call(kinds, &mut random)
    }

    fn row(&self, percent: &u32, calls: &[HolePunch]) -> Row {
        let share = f64::from(*percent) / 100.0;
        let through = Share::over(calls, |call| call.result.is_ok());
        let theory = self.theory(share);
        let times: Vec<f64> = calls.iter().filter(|call| call.result.is_ok()).map(|call| call.millis as f64).collect();

        let every_call_ends_as_predicted = calls.iter().all(HolePunch::is_as_predicted);

        Row::new(share, &through, theory, through.is_credible(theory) && every_call_ends_as_predicted).with([
            ("one_sided", Share::over(calls, |call| call.was_open).value()),
            ("call_ms", if times.is_empty() { 0.0 } else { Estimate::of(&times).mean }),
        ])
    }

    fn series(&self, rows: &[Row], _: &[HolePunch]) -> Vec<Series> {
        vec![
            Series::measured(rows),
            Series::curve("theory", Self::ABOUT.x, 0.0, f64::from(MAX_PERCENT) / 100.0, |share| self.theory(share)),
            Series::more(rows, "one_sided", "if only the caller knocks", false),
        ]
    }

    /// Tries every pair in both directions, since a mix need not have them all.
    fn figures(&self, _: &[Row], _: &[HolePunch]) -> Figures {
        let mut random = Random::new(0);
        let calls = Kind::ALL.map(|caller| Kind::ALL.map(|called| call([caller, called], &mut random).result.is_ok()));
        let pairs = || (0..calls.len()).flat_map(|one| (0..=one).map(move |other| (one, other)));
        let connected = pairs().filter(|(one, other)| calls[*one][*other] && calls[*other][*one]);
        vec![("pairs", pairs().count() as f64), ("pairs_that_connect", connected.count() as f64)]
    }
}

/// Lets a home behind the first kind of router call one behind the second.
pub fn call(kinds: [Kind; 2], random: &mut Random) -> HolePunch {
    let [caller_kind, called_kind] = kinds;
    let hosts = [(MEETING_POINT, Kind::None), (CALLER, caller_kind), (CALLED, called_kind)];
    let hosts = hosts.map(|(number, kind)| Host::new(number, kind, random));
    let mut net = Internet { hosts, now: VirtualTime::ZERO, packets: EventQueue::default(), talks: 0, found: None };
    let meeting_point = SocketAddr::new(net.hosts[MEETING_POINT].router.ip, PORT);
    for home in [CALLER, CALLED] {
        net.hosts[home].finder.add_anchor(Timestamp::from_millis(0), meeting_point);
    }
    while net.step(CALL_AT) {}
    net.now = CALL_AT;
    let (caller, called) = (SocketAddr::new(net.hosts[CALLER].router.ip, PORT), &net.hosts[CALLED]);
    let (was_open, id) = (called.router.admits(caller, called.router.port_for(meeting_point)), called.id);
    net.hosts[CALLER].finder.find(Timestamp::from_millis(CALL_AT.as_millis()), id);
    // A search ends by itself, long before that.
    while net.found.is_none() && net.step(CALL_AT.plus_millis(60_000)) {}
    let (result, at) = net.found.unwrap_or((Err(NoWay::NobodyToAsk), net.now));
    HolePunch { kinds, was_open, result, millis: at.as_millis() - CALL_AT.as_millis() }
}

struct Router {
    kind: Kind,
    ip: IpAddr,
    /// The addresses that the node has sent to, each with the port that it has seen.
    sent_to: BTreeMap<SocketAddr, u16>,
}

impl Router {
    /// The port from which packets to this address leave.
    fn port_for(&self, to: SocketAddr) -> u16 {
        let unused = || self.sent_to.values().max().map_or(40_000, |port| port + 1);
        match self.kind {
            Kind::None => PORT,
            Kind::Cone | Kind::Address | Kind::Port => 40_000,
            Kind::Symmetric => self.sent_to.get(&to).copied().unwrap_or_else(unused),
        }
    }

    /// Notes a packet that leaves. Returns its sender, as the internet sees it.
    fn send(&mut self, to: SocketAddr) -> SocketAddr {
        let port = self.port_for(to);
        self.sent_to.insert(to, port);
        SocketAddr::new(self.ip, port)
    }

    fn admits(&self, from: SocketAddr, port: u16) -> bool {
        let mut sent_to = self.sent_to.iter().filter(|(_, own)| **own == port).map(|(to, _)| *to);
        match self.kind {
            Kind::None => port == PORT,
            Kind::Cone => sent_to.next().is_some(),
            Kind::Address => sent_to.any(|to| to.ip() == from.ip()),
            Kind::Port | Kind::Symmetric => sent_to.any(|to| to == from),
        }
    }
}

struct Host {
    id: Id,
    finder: Finder,
    router: Router,
    delay_ms: u64,
    /// Where each talk leads.
    talks: BTreeMap<TalkId, SocketAddr>,
}

impl Host {
    fn new(number: usize, kind: Kind, random: &mut Random) -> Host {
        let ip = IpAddr::from([[11, 0, 0, 1], [12, 0, 0, 1], [13, 0, 0, 1]][number]);
        let own = SocketAddr::new(if kind == Kind::None { ip } else { IpAddr::from([192, 168, 0, 2]) }, PORT);
        let [id, secret] = [(); 2].map(|()| sha256(&random.next_u64().to_le_bytes()));
        // A callable caller would look for meeting points, and could find the other before the call.
        let (is_callable, groups) = (number != CALLER, AddressGroups::Public);
        let config = FinderConfig { id: Id(id), secret, is_callable, own_addresses: vec![own], groups };
        Host {
            id: Id(id),
            finder: Finder::new(Timestamp::from_millis(0), config),
            router: Router { kind, ip, sent_to: BTreeMap::new() },
            delay_ms: random.between(DELAY_MS.0, DELAY_MS.1),
            talks: BTreeMap::new(),
        }
    }
}

enum Payload {
    Knock(Knock),
    /// A handshake has one packet each way here.
    Hello {
        talk: TalkId,
        id: Id,
        is_answer: bool,
    },
    Message(TalkId, Message),
    Close(TalkId),
}

struct Packet {
    from: SocketAddr,
    host: usize,
    port: u16,
    payload: Payload,
}

struct Internet {
    hosts: [Host; 3],
    now: VirtualTime,
    packets: EventQueue<Packet>,
    talks: u64,
    found: Option<(Result<Way, NoWay>, VirtualTime)>,
}

impl Internet {
    /// Lets the next thing happen. Returns false if nothing does until `end`.
    fn step(&mut self, end: VirtualTime) -> bool {
        for host in 0..self.hosts.len() {
            while let Some(output) = self.hosts[host].finder.poll_output() {
                self.carry_out(host, output);
            }
        }
        let timeouts = self.hosts.iter().filter_map(|host| host.finder.next_timeout());
        let due = timeouts.map(|at| VirtualTime::from_millis(at.as_millis())).fold(end, VirtualTime::min).max(self.now);
        if let Some((at, packet)) = self.packets.pop_until(due) {
            self.now = at;
            self.receive(packet);
            return true;
        }
        self.now = due;
        self.hosts.iter_mut().for_each(|host| host.finder.tick(Timestamp::from_millis(due.as_millis())));
        due < end
    }

    fn carry_out(&mut self, host: usize, output: Output) {
        let Host { id, talks, .. } = &self.hosts[host];
        let (to, payload) = match output {
            Output::Knock { to, knock } => (to, Payload::Knock(knock)),
            // It passes the sender's router and dies on the way.
            Output::LowTtlKnock { to, .. } => {
                self.hosts[host].router.send(to);
                return;
            }
            Output::KnockFromNewPort { to, knock } => {
                return self.deliver(
                    host,
                    SocketAddr::new(self.hosts[host].router.ip, PORT + 1),
                    to,
                    Payload::Knock(knock),
                );
            }
            Output::Open { address } => {
                self.talks += 1;
                (address, Payload::Hello { talk: TalkId(self.talks), id: *id, is_answer: false })
            }
            Output::Send { talk, message } => (talks[&talk], Payload::Message(talk, message)),
            Output::Close { talk } => (talks[&talk], Payload::Close(talk)),
            Output::Found { result, .. } => return self.found = Some((result, self.now)),
            Output::Probed { .. } => return,
        };
        self.send(host, to, payload);
    }

    fn send(&mut self, sender: usize, to: SocketAddr, payload: Payload) {
        let from = self.hosts[sender].router.send(to);
        self.deliver(sender, from, to, payload);
    }

    fn deliver(&mut self, sender: usize, from: SocketAddr, to: SocketAddr, payload: Payload) {
        if let Some(host) = self.hosts.iter().position(|host| host.router.ip == to.ip()) {
            let at = self.now.plus_millis(self.hosts[sender].delay_ms + self.hosts[host].delay_ms);
            self.packets.push(at, Packet { from, host, port: to.port(), payload });
        }
    }

    fn receive(&mut self, Packet { from, host, port, payload }: Packet) {
        let now = Timestamp::from_millis(self.now.as_millis());
        let Host { id: own, finder, router, talks, .. } = &mut self.hosts[host];
        if !router.admits(from, port) {
            return;
        }
        let answer = match payload {
            Payload::Knock(knock) => finder.handle_knock(now, from, knock).map(Payload::Knock),
            Payload::Hello { talk, id, is_answer } => {
                talks.insert(talk, from);
                finder.handle_opened(now, talk, Contact { id, address: from }, is_answer);
                (!is_answer).then_some(Payload::Hello { talk, id: *own, is_answer: true })
            }
            Payload::Message(talk, message) => return finder.handle_message(now, talk, Some(message)),
            Payload::Close(talk) => return finder.handle_closed(now, talk),
        };
        if let Some(answer) = answer {
            self.send(host, from, answer);
        }
    }
}
