//! Counts and hashes for people.

use std::fmt::Display;

use tally_primitives::human::ShortId;

/// "1 node", "3 nodes".
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    let plural = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{plural}")
}

/// A short form of a hash. The zeros at its start show the work, and its end distinguishes it from others.
pub fn short(hash: &str) -> String {
    ShortId::WIDE.of(hash)
}

/// A number without its fraction.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a cast from f64 saturates")]
pub fn whole(number: f64) -> usize {
    number as usize
}
