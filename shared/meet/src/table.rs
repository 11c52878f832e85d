//! The public nodes that a node knows: many that are close to it, and few that are far away.
//!
//! The distance between two identities is their XOR, read as a number. A *bucket* has contacts whose identities begin with
//! the same number of bits as our own. Half of all nodes belong into the first bucket, a quarter into the second, and
//! so on. Each keeps only a few. So a node knows about log₂ n buckets, and for any identity somebody who is closer to it.
//!
//! IPv4 and IPv6 are two networks that share the table: a node may be in it once for each, and neither takes the other's places.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_wire::groups::{AddressGroups, Scope, scope};

use crate::limits::{BUCKET_SIZE, MAX_PER_GROUP};

/// The bytes of a node's identity, which is its public key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Id(pub [u8; 32]);

impl Id {
    /// The XOR of both, with its highest byte first.
    pub fn distance(self, other: Id) -> [u8; 32] {
        std::array::from_fn(|place| self.0[place] ^ other.0[place])
    }

    /// How many first bits both have in common.
    pub fn common_bits(self, other: Id) -> usize {
        match self.0.iter().zip(other.0).position(|(ours, theirs)| *ours != theirs) {
            Some(place) => 8 * place + (self.0[place] ^ other.0[place]).leading_zeros() as usize,
            None => 256,
        }
    }
}

/// A node, and where it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Contact {
    /// Its identity.
    pub id: Id,
    /// Its UDP address.
    pub address: SocketAddr,
}

/// Contacts that have proved their identity and their address to us.
#[derive(Clone, Debug)]
pub struct Table {
    own: Id,
    groups: AddressGroups,
    contacts: Vec<Contact>,
}

impl Table {
    /// An empty table of the node with this identity.
    pub fn new(own: Id, groups: AddressGroups) -> Table {
        Table { own, groups, contacts: Vec::new() }
    }

    /// Adds a contact if its bucket has room. Old contacts stay as long as they answer, so a flood drives nobody out.
    pub fn insert(&mut self, new: Contact) {
        let is_same_family = |old: &Contact| old.address.is_ipv6() == new.address.is_ipv6();
        self.contacts.retain(|old| !is_same_family(old) || (old.id != new.id && old.address != new.address));
        let (bits, group) = (self.own.common_bits(new.id), self.groups.group(new.address));
        let bucket = || self.contacts.iter().filter(|old| is_same_family(old) && self.own.common_bits(old.id) == bits);
        let of_its_group = bucket().filter(|old| self.groups.group(old.address) == group).count();
        if new.id != self.own && bucket().count() < BUCKET_SIZE && of_its_group < MAX_PER_GROUP {
            self.contacts.push(new);
        }
    }

    /// Forgets a contact that has not answered.
    pub fn remove(&mut self, contact: Contact) {
        self.contacts.retain(|old| *old != contact);
    }

    /// The closest contacts to an identity, for an asker who is this far away. A network has at most [`MAX_PER_GROUP`] of them.
    pub fn closest(&self, target: Id, asker: Scope) -> Vec<Contact> {
        let mut known = self.contacts.clone();
        known.retain(|contact| scope(contact.address.ip()) >= asker);
        known.sort_by_key(|contact| contact.id.distance(target));
        first_of_many_groups(known, self.groups)
    }

    /// All contacts.
    pub fn contacts(&self) -> &[Contact] {
        &self.contacts
    }
}

/// The first [`BUCKET_SIZE`] contacts of each address family, without those whose network has its share already.
pub(crate) fn first_of_many_groups(contacts: impl IntoIterator<Item = Contact>, groups: AddressGroups) -> Vec<Contact> {
    let (mut chosen, mut counts) = (Vec::<Contact>::new(), [0, 0]);
    for contact in contacts {
        let count = &mut counts[usize::from(contact.address.is_ipv6())];
        let group = groups.group(contact.address);
        let is_of_its_group = |other: &&Contact| groups.group(other.address) == group;
        if *count < BUCKET_SIZE && chosen.iter().filter(is_of_its_group).count() < MAX_PER_GROUP {
            chosen.push(contact);
            *count += 1;
        }
    }
    chosen
}
