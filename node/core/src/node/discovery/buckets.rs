//! What makes an eclipse expensive: a secret, and the table of buckets that it fills with groups of addresses.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::sha256;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::input::first_u64;
use crate::node::peers::peer::PeerId;

/// What makes an *eclipse* expensive, in which an attacker becomes all of a node's peers. Each defence can be turned
/// off, **in the laboratory only**, to see what it is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EclipseDefences {
    /// The bucket of an address depends on its group and on the teller. Without this, any address can take any place.
    pub buckets: bool,
    pub distinct_groups: bool,
    /// An address loses its tried place only if it does not answer.
    pub test_before_evict: bool,
    /// Now and then the node calls an address only to find out whether it answers.
    pub feelers: bool,
    /// The block-only peers of the last run are called first.
    pub anchors: bool,
}

impl EclipseDefences {
    pub const ALL: EclipseDefences = EclipseDefences::each(true);

    /// For the laboratory only.
    pub const NONE: EclipseDefences = EclipseDefences::each(false);

    const fn each(on: bool) -> EclipseDefences {
        EclipseDefences { buckets: on, distinct_groups: on, test_before_evict: on, feelers: on, anchors: on }
    }
}

/// One machine has one IPv4 address, and any address of an IPv6 /64.
pub(crate) fn machine(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V6(ip) => {
            let [a, b, c, d, ..] = ip.segments();
            IpAddr::V6(Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0))
        }
        ip => ip,
    }
}

/// An address as bytes of one length.
pub(crate) fn address_bytes(address: SocketAddr) -> [u8; 18] {
    let ip = match address.ip() {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    };
    let mut bytes = [0; 18];
    bytes[..16].copy_from_slice(&ip.octets());
    bytes[16..].copy_from_slice(&address.port().to_be_bytes());
    bytes
}

/// 32 bytes that nobody else knows. They key the hash for what others could exploit if they could predict it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secret([u8; 32]);

/// What a hash is for: different purposes give unrelated numbers.
#[derive(Clone, Copy, Debug)]
#[repr(u8)]
pub(crate) enum Purpose {
    /// Which of the buckets that a source can reach.
    SourceBucket,
    NewBucket,
    /// Which of the buckets that a group can reach.
    GroupBucket,
    TriedBucket,
    NewPlace,
    TriedPlace,
    /// Random numbers of the address book.
    Choices,
    /// Which peers an address is passed on to.
    Relay,
    /// Nonces that only the peer may know.
    Nonce,
    /// Which groups of inbound peers are protected.
    Protection,
    /// What short ids of a block are salted with.
    ShortIds,
    /// What we remember of headers that are not kept.
    HeaderMark,
}

impl Secret {
    pub const fn from_bytes(bytes: [u8; 32]) -> Secret {
        Secret(bytes)
    }

    /// For simulations and tests, where a seed is all the randomness there is.
    pub(crate) fn from_seed(seed: u64) -> Secret {
        Secret(sha256(&seed.to_le_bytes()))
    }

    pub(crate) fn hash(&self, purpose: Purpose, parts: &[&[u8]]) -> u64 {
        let mut bytes = Vec::with_capacity(96);
        bytes.extend_from_slice(&self.0);
        bytes.push(purpose as u8);
        for part in parts {
            bytes.extend_from_slice(part);
        }
        first_u64(&sha256(&bytes))
    }

    /// A number that only this peer may learn. It says nothing about the numbers of others.
    pub(crate) fn nonce(&self, peer: PeerId, now: Timestamp) -> u64 {
        self.hash(Purpose::Nonce, &[&peer.0.to_le_bytes(), &now.as_millis().to_le_bytes()])
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// Only occupied places cost memory.
#[derive(Debug, Default)]
pub(crate) struct Table {
    /// The buckets that hold something, by number.
    buckets: Vec<Bucket>,
    occupied: usize,
}

pub(crate) const BUCKET_PLACES: u64 = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BucketPlace {
    pub bucket: u16,
    pub slot: u8,
}

#[derive(Debug)]
struct Bucket {
    number: u16,
    slots: Vec<(u8, SocketAddr)>,
}

impl Table {
    pub fn len(&self) -> usize {
        self.occupied
    }

    pub fn get(&self, place: BucketPlace) -> Option<SocketAddr> {
        let bucket = &self.buckets[self.position(place.bucket).ok()?];
        let slot = bucket.slots.binary_search_by_key(&place.slot, |(slot, _)| *slot).ok()?;
        Some(bucket.slots[slot].1)
    }

    /// Puts an address there. The one that was there is lost.
    pub fn set(&mut self, place: BucketPlace, address: SocketAddr) {
        let position = self.position(place.bucket).unwrap_or_else(|position| {
            self.buckets.insert(position, Bucket { number: place.bucket, slots: Vec::new() });
            position
        });
        let slots = &mut self.buckets[position].slots;
        match slots.binary_search_by_key(&place.slot, |(slot, _)| *slot) {
            Ok(slot) => slots[slot].1 = address,
            Err(slot) => {
                slots.insert(slot, (place.slot, address));
                self.occupied += 1;
            }
        }
    }

    pub fn clear(&mut self, place: BucketPlace) {
        let Ok(position) = self.position(place.bucket) else {
            return;
        };
        let slots = &mut self.buckets[position].slots;
        if let Ok(slot) = slots.binary_search_by_key(&place.slot, |(slot, _)| *slot) {
            slots.remove(slot);
            self.occupied -= 1;
        }
        if slots.is_empty() {
            self.buckets.remove(position);
        }
    }

    /// Any address: each bucket is equally likely, then each address in it. So a full bucket counts no more.
    pub fn random(&self, random: &mut Random) -> Option<SocketAddr> {
        let bucket = self.buckets.get(random.index(self.buckets.len()))?;
        bucket.slots.get(random.index(bucket.slots.len())).map(|(_, address)| *address)
    }

    fn position(&self, number: u16) -> Result<usize, usize> {
        self.buckets.binary_search_by_key(&number, |bucket| bucket.number)
    }
}
