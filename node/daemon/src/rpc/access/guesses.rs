//! Slows down clients that guess passwords, and nobody else.
//!
//! Wrong passwords for one user from one address are answered one after another, with a pause between. So many guesses
//! at once take as long as the same guesses in turn. The right password does not wait, also from there: an address may
//! belong to a whole school, or to a proxy in front of the node.
//!
//! A program could hang up instead of waiting: then the guess was wrong. So the pauses are counted whether somebody
//! waits or not. A program that has not waited for the last [`MAX_DEBT`] learns nothing more until a part of it is over.
//! Clients that wait for their answers never come that far, because the server has fewer places for them.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(250);

/// Two hundred and forty guesses.
const MAX_DEBT: Duration = Duration::from_secs(60);

/// Entries are small, and most disappear after a second.
const MAX_ENTRIES: usize = 4096;

/// A user and the network that somebody guesses from. The user is `None` for all names that do not exist.
type Target = (Option<IpAddr>, Option<String>);

/// When a password is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    Now,
    At(Instant),
    /// Not at all, and nobody learns whether it was right.
    Never,
}

/// The guesses whose pauses are not over yet.
#[derive(Debug, Default)]
pub struct Guesses {
    paid_at: BTreeMap<Target, Instant>,
}

impl Guesses {
    /// When to answer a password for `user`. A wrong one counts as a guess.
    pub fn turn(&mut self, client: Option<IpAddr>, user: Option<String>, is_right: bool, now: Instant) -> Turn {
        let target = (client.map(network), user);
        let paid_at = self.paid_at.get(&target).copied().unwrap_or(now).max(now);
        if paid_at - now >= MAX_DEBT {
            return Turn::Never;
        }
        if is_right {
            return Turn::Now;
        }
        let turn = paid_at + PAUSE;
        if self.paid_at.len() >= MAX_ENTRIES && !self.paid_at.contains_key(&target) {
            self.make_room(now);
        }
        self.paid_at.insert(target, turn);
        Turn::At(turn)
    }

    /// Forgets guesses that are paid, and otherwise the one that is paid first.
    fn make_room(&mut self, now: Instant) {
        self.paid_at.retain(|_, paid_at| *paid_at > now);
        if self.paid_at.len() >= MAX_ENTRIES
            && let Some(target) =
                self.paid_at.iter().min_by_key(|(_, paid_at)| **paid_at).map(|(target, _)| target.clone())
        {
            self.paid_at.remove(&target);
        }
    }
}

/// With IPv6, everybody has a whole network (/64) of addresses.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
        address => address,
    }
}

#[cfg(test)]
mod tests;
