//! The lines of a node's log that a local testnet reads. They are written and recognised here, so that both change together.

use std::fmt::Display;

const START: &str = "joining ";

/// The first message of each run, at level `INFO`.
pub fn start_message(network: &str, listeners: &str) -> String {
    format!("{START}{network}, listening on {listeners}")
}

/// The warning about a peer that the operator has named.
pub fn unreachable_message(peer: impl Display, reason: impl Display) -> String {
    format!("cannot reach {peer}: {reason}")
}

/// The last reason for not reaching `peer` that the node has logged since its last start.
pub fn last_unreachable_reason<'a>(log: &'a str, peer: &str) -> Option<&'a str> {
    let start = format!(" INFO {START}");
    let mut since_start = log.lines().rev().take_while(|line| !line.contains(&start));

    let before_reason = unreachable_message(peer, "");
    since_start.find_map(|line| Some(line.split_once(&before_reason)?.1))
}

#[cfg(test)]
mod tests;
