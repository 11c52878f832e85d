//! Decides what to do next, so that the network becomes as it is desired. It only compares two values, and never asks
//! why they differ. So a node that has crashed, restarted or hung needs no repair of its own.

use std::time::{Duration, Instant};

use tally_process::system::End;
use tally_testnet_core::topology::Link;

use super::desired::{Desired, Rate, Route};
use super::observed::{Call, MEND_AFTER, Observed, Phase, Process};
use crate::nodes::Start;

/// How long a node may take to close its store before it is killed.
pub(super) const STOP_LIMIT: Duration = Duration::from_secs(10);

/// Something to do with the node that has this index.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Effect {
    Start(usize, Box<Start>),
    End(usize, End),
    Call(usize, Vec<Call>),
}

/// At most one effect for each node.
pub(crate) fn reconcile(desired: &Desired, observed: &Observed, now: Instant) -> Vec<Effect> {
    (0..desired.nodes.len()).filter_map(|node| next_effect(desired, observed, node, now)).collect()
}

fn next_effect(desired: &Desired, observed: &Observed, node: usize, now: Instant) -> Option<Effect> {
    let Some(process) = &observed.nodes[node].process else {
        return next_start(desired, observed, node, now).map(|start| Effect::Start(node, Box::new(start)));
    };

    let is_outdated = observed.nodes[node].restarts != desired.nodes[node].restarts;
    let must_die = !desired.nodes[node].should_run || desired.halt == Some(End::Kill);
    match process.phase {
        Phase::Ending { how: End::Kill, .. } => None,
        _ if must_die => Some(Effect::End(node, End::Kill)),
        Phase::Ending { since, .. } => (now >= since + STOP_LIMIT).then_some(Effect::End(node, End::Kill)),
        // It has nothing to save, and may be a program that hangs.
        Phase::Starting if is_outdated => Some(Effect::End(node, End::Kill)),
        _ if is_outdated || desired.halt.is_some() => Some(Effect::End(node, End::Ask)),
        Phase::Ready if !process.is_in_call => {
            let calls = next_calls(desired, observed, node, process, now);
            (!calls.is_empty()).then_some(Effect::Call(node, calls))
        }
        Phase::Starting | Phase::Ready => None,
    }
}

/// A node starts without links. It gets them by calls when it answers.
fn next_start(desired: &Desired, observed: &Observed, node: usize, now: Instant) -> Option<Start> {
    let wanted = &desired.nodes[node];
    let seen = &observed.nodes[node];

    // A control does not wait for the pause after a crash.
    let is_due = seen.restarts != wanted.restarts || seen.retry_at.is_none_or(|retry_at| now >= retry_at);
    if !wanted.should_run || !is_due || desired.halt.is_some() {
        return None;
    }

    let rate = desired.rate(node);
    Some(Start {
        addresses: seen.next_addresses,
        limit: if rate.is_paused { 0.0 } else { rate.limit },
        ahead_seconds: desired.ahead_seconds,
        has_old_rules: wanted.has_old_rules,
        own_program: wanted.own_program.clone(),
    })
}

/// A node is told only what has changed since it was told last. So a limit that the user sets by RPC stays.
fn next_calls(desired: &Desired, observed: &Observed, node: usize, process: &Process, now: Instant) -> Vec<Call> {
    let mut calls = calls_for_miner(desired.rate(node), process, now);

    // The date comes before the links: the node would refuse blocks that are dated too far ahead.
    if process.ahead_seconds.needs(&desired.ahead_seconds, now) {
        calls.push(Call::SetDate { ahead_seconds: desired.ahead_seconds });
    }

    let mut peers = Vec::new();
    let mut connects = Vec::new();
    for (link, setting) in desired.links.iter().filter(|(link, _)| link.from == node && !desired.is_isolated) {
        let Some(address) = address_of(link, setting.route, observed) else { continue };
        let is_wrong = process.wrong_since.get(&link.to).is_some_and(|since| now >= *since + MEND_AFTER);
        let must_connect = process.dials.get(&address).is_none_or(|dials| dials.needs(&true, now));

        peers.extend((!setting.is_cut).then(|| address.clone()));
        match setting.is_cut {
            true if is_wrong => calls.push(Call::Disconnect { address }),
            false if must_connect => connects.push(Call::Connect { address }),
            // Some routers let no connection through, however often the node tries.
            false if is_wrong && setting.route != Route::Identity => connects.push(Call::Redial { address }),
            _ => {}
        }
    }

    // First the old connections end, because two nodes keep only one between them.
    let former = process.dials.iter().filter(|(address, dials)| !peers.contains(address) && dials.needs(&false, now));
    calls.extend(former.map(|(address, _)| Call::Disconnect { address: address.clone() }));
    [calls, connects].concat()
}

/// After an attack's pause, a miner gets back the limit that it had before, unless a control has set another.
fn calls_for_miner(rate: Rate, process: &Process, now: Instant) -> Vec<Call> {
    if !process.rate.needs(&rate, now) {
        return Vec::new();
    }

    if rate.is_paused {
        let has_own_limit = !process.rate.value.is_paused && !process.rate.is_in_doubt();
        let pause = Call::SetLimit { limit: 0.0, rate };
        return if has_own_limit { vec![Call::AskLimit, pause] } else { vec![pause] };
    }

    let limit = match process.before_pause {
        Some((before, own_limit)) if before == rate => own_limit,
        _ => rate.limit,
    };
    vec![Call::SetLimit { limit, rate }]
}

/// The address that `link.from` dials. `None` while `link.to` is not ready, which makes the dialler forget it.
fn address_of(link: &Link, route: Route, observed: &Observed) -> Option<String> {
    let peer = &observed.nodes[link.to];
    match route {
        _ if !observed.is_ready(link.to) => None,
        Route::Direct => Some(peer.addresses?.listen.to_string()),
        Route::Through(address) => Some(address.to_string()),
        Route::Identity => peer.identity.clone(),
    }
}

#[cfg(test)]
mod tests;
