//! What must hold at every moment, and the violations so far. [`checkers`](super::checkers) has what must hold at the
//! end.
//!
//! The checks here need state: work, supply and ticks. The others are where their event happens, and call
//! [`Invariants::report`]. For example, `outputs` reports a node that halts or accuses an honest peer.

use std::sync::Arc;

use tally_consensus::subsidy::subsidy;
use tally_node_core::chain::Chain;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::units::{Amount, Height};

use crate::events::VirtualTime;

/// A node that asks for this many ticks at the same instant will never stop asking.
const MAX_TICKS_AT_ONCE: u32 = 10_000;

pub(super) struct Invariants {
    params: Arc<Params>,
    supply: Supply,
    last_ticks: TicksInARow,
    violations: Vec<String>,
}

/// Ticks of one host at one instant, with no tick of another host between them.
#[derive(Default)]
struct TicksInARow {
    at: VirtualTime,
    host: usize,
    count: u32,
}

impl Invariants {
    pub fn new(params: Arc<Params>) -> Invariants {
        Invariants { params, supply: Supply::default(), last_ticks: TicksInARow::default(), violations: Vec::new() }
    }

    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    pub fn report(&mut self, violation: String) {
        self.violations.push(violation);
    }

    /// The work of a chain never decreases, and exactly the coins exist that the rules have created.
    pub fn check_new_tip(&mut self, host: usize, chain: &Chain, work_before: Work) {
        let tip = chain.tip();
        if tip.work < work_before {
            self.report(format!("host {host}: the work of its chain decreased at height {}", tip.height));
        }

        let total = chain.coin_stats().total;
        let supply = self.supply.at(&self.params, tip.height);
        if Some(total) != supply {
            self.report(format!("host {host}: {total} TALLY exist at height {}, not {supply:?}", tip.height));
        }
    }

    /// A node must let time pass. Returns false if it does not: it then gets no tick, so that the world can continue.
    pub fn allow_tick(&mut self, now: VirtualTime, host: usize) -> bool {
        let last = &self.last_ticks;
        let count = if last.at == now && last.host == host { last.count + 1 } else { 1 };
        self.last_ticks = TicksInARow { at: now, host, count };

        if count == MAX_TICKS_AT_ONCE {
            self.report(format!("host {host} spins: {count} ticks without time passing"));
        }
        count < MAX_TICKS_AT_ONCE
    }
}

/// The supply at each height: allocations and all subsidies so far. Every miner here claims all that the rules allow.
#[derive(Debug, Default)]
struct Supply {
    by_height: Vec<Amount>,
}

impl Supply {
    fn at(&mut self, params: &Params, height: Height) -> Option<Amount> {
        let wanted = usize::try_from(height.get()).ok()?;
        if self.by_height.is_empty() {
            let allocations = params.allocations.iter().map(|allocation| allocation.value);
            self.by_height.push(Amount::checked_sum(allocations)?);
        }

        while self.by_height.len() <= wanted {
            let next = Height::new(u32::try_from(self.by_height.len()).ok()?);
            let before = *self.by_height.last()?;
            self.by_height.push(before.checked_add(subsidy(params, next))?);
        }
        self.by_height.get(wanted).copied()
    }
}
