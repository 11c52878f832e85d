//! The first packets to an address. They open our own router, and show whether a node is there.

use std::collections::VecDeque;
use std::net::SocketAddr;

use tally_primitives::encode;
use tally_primitives::hash::sha256;
use tally_primitives::units::Timestamp;

use crate::limits::{KNOCK_PATIENCE_MS, LOW_TTL_KNOCKS, MEETING_KNOCKS, PUBLIC_KNOCKS};
use crate::message::Knock;
use crate::output::Output;

/// Numbers that nobody else can predict.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Secret(pub [u8; 32]);

impl Secret {
    pub fn bytes(self, purpose: &str, value: &impl serde::Serialize) -> [u8; 32] {
        sha256(&[&self.0, purpose.as_bytes(), &encode::encode(value)].concat())
    }

    /// Never 0, which stands for "no meeting".
    pub fn number(self, purpose: &str, value: &impl serde::Serialize) -> u64 {
        let bytes = self.bytes(purpose, value);
        u64::from_le_bytes(std::array::from_fn(|place| bytes[place])).max(1)
    }
}

/// Why a node knocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The owner wants to know whether a node is there.
    Probe,
    /// To open a talk with a public node.
    Talk,
    /// To open a talk with a node that a meeting point has introduced.
    Call { token: u64, meeting_point: SocketAddr },
    /// To let a caller in.
    Expect { token: u64 },
}

impl Purpose {
    pub fn token(self) -> u64 {
        match self {
            Purpose::Probe | Purpose::Talk => 0,
            Purpose::Call { token, .. } | Purpose::Expect { token } => token,
        }
    }
}

/// The knocks at one address.
#[derive(Debug)]
struct Series {
    address: SocketAddr,
    purpose: Purpose,
    left: u32,
    pause_ms: u64,
    next_at: Timestamp,
    /// When to give up; `None` after the answer, while the talk is being opened.
    until: Option<Timestamp>,
}

#[derive(Debug)]
pub(crate) struct Knocks {
    secret: Secret,
    series: Vec<Series>,
}

impl Knocks {
    pub fn new(secret: Secret) -> Knocks {
        Knocks { secret, series: Vec::new() }
    }

    pub fn begin(&mut self, now: Timestamp, address: SocketAddr, purpose: Purpose) {
        self.add(now, address, purpose, if purpose.token() == 0 { PUBLIC_KNOCKS } else { MEETING_KNOCKS });
    }

    fn add(&mut self, now: Timestamp, address: SocketAddr, purpose: Purpose, (left, pause_ms): (u32, u64)) {
        if !self.is_under_way(address, purpose) {
            let until = Some(now.saturating_add_millis(KNOCK_PATIENCE_MS));
            self.series.push(Series { address, purpose, left, pause_ms, next_at: now, until });
        }
    }

    pub fn is_under_way(&self, address: SocketAddr, purpose: Purpose) -> bool {
        self.series.iter().any(|series| series.address == address && series.purpose == purpose)
    }

    pub fn has_meeting(&self, token: u64) -> bool {
        token != 0 && self.series.iter().any(|series| series.purpose.token() == token)
    }

    /// The other side of a meeting knocks. A symmetric router shows another port than the meeting point has seen. So the
    /// caller also knocks where this one came from, but only at one such address: its sender could be forged.
    pub fn heard(&mut self, now: Timestamp, from: SocketAddr, token: u64) {
        let of_meeting: Vec<Purpose> =
            self.series.iter().map(|series| series.purpose).filter(|purpose| purpose.token() == token).collect();
        if let [purpose @ Purpose::Call { .. }] = of_meeting[..] {
            self.add(now, from, purpose, PUBLIC_KNOCKS);
        }
    }

    pub fn answered(&mut self, from: SocketAddr, challenge: u64, outputs: &mut VecDeque<Output>) {
        if challenge != self.secret.number("knock", &from) {
            return;
        }
        self.series.retain_mut(|series| {
            // A caller may answer before it knows of the meeting. It needs a later knock to learn our port.
            let goes_on = matches!(series.purpose, Purpose::Expect { .. });
            if series.address != from || series.until.is_none() || goes_on {
                return true;
            }
            let opens = matches!(series.purpose, Purpose::Talk | Purpose::Call { .. });
            if opens {
                (series.left, series.until) = (0, None);
                outputs.push_back(Output::Open { address: from });
            } else {
                outputs.push_back(Output::Probed { address: from, is_there: true });
            }
            opens
        });
    }

    /// The owner has opened a talk, or failed to. Returns what it was for.
    pub fn end_opening(&mut self, address: SocketAddr) -> Option<Purpose> {
        let place = self.series.iter().position(|series| series.address == address && series.until.is_none())?;
        let purpose = self.series.remove(place).purpose;
        // One try for each meeting: its other address is not needed any more.
        self.series.retain(|other| other.purpose != purpose || purpose.token() == 0 || other.until.is_none());
        Some(purpose)
    }

    pub fn tick(&mut self, now: Timestamp, outputs: &mut VecDeque<Output>) {
        self.series.retain_mut(|series| {
            if series.left > 0 && series.next_at <= now {
                let challenge = self.secret.number("knock", &series.address);
                let knock = Knock::Ask { token: series.purpose.token(), challenge };
                let (to, (count, ttl)) = (series.address, LOW_TTL_KNOCKS);
                let is_early =
                    matches!(series.purpose, Purpose::Expect { .. }) && series.left + count > MEETING_KNOCKS.0;
                // The caller's first knock comes before our next one. If it finds a plain Linux router closed, that
                // router changes our port for as long as either side knocks. So one lost packet must not decide.
                if is_early && series.left == MEETING_KNOCKS.0 {
                    outputs.push_back(Output::LowTtlKnock { to, knock, ttl });
                    series.left -= 1;
                }
                outputs.push_back(if is_early {
                    Output::LowTtlKnock { to, knock, ttl }
                } else {
                    Output::Knock { to, knock }
                });
                series.left -= 1;
                series.next_at = now.saturating_add_millis(series.pause_ms);
            }
            let is_over = series.until.is_some_and(|until| until <= now);
            if is_over && series.purpose == Purpose::Probe {
                outputs.push_back(Output::Probed { address: series.address, is_there: false });
            }
            !is_over
        });
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        let times = self.series.iter().flat_map(|series| [(series.left > 0).then_some(series.next_at), series.until]);
        times.flatten().min()
    }
}
