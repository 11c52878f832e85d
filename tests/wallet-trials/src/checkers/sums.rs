//! The wallets hold exactly what was mined to them, less fees and payments to others.

use std::collections::BTreeMap;

use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;

use super::{Complaint, End};
use crate::ledger::address_of;
use crate::view::notches;
use crate::world::World;

const RULE: &str = "sums fit to the notch";

pub fn check(world: &World, End { ledger, views }: &End) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    let shown: BTreeMap<OutPoint, u64> = views.values().flat_map(|view| view.all_coins()).collect();
    // A block's filter commitment is an output without a value, and belongs to nobody.
    let held = ledger.held().filter(|(_, output)| output.value != Amount::ZERO);
    for (outpoint, output) in held.filter(|(outpoint, _)| !shown.contains_key(outpoint)) {
        let (value, address) = (output.value, address_of(output));
        complaints.push(format!("no wallet shows the coin {outpoint} of {value} TALLY at {address}"));
    }
    for (outpoint, value) in shown.iter().filter(|(outpoint, _)| !ledger.coins.contains_key(outpoint)) {
        complaints.push(format!("a wallet shows the coin {outpoint} of {value} notches, which does not exist"));
    }
    let (held, expected) = (shown.values().sum::<u64>(), ledger.mined.checked_sub(ledger.fees + ledger.given_away));
    if complaints.is_empty() && Some(held) != expected {
        complaints.push(format!("the wallets hold {held} notches, and should hold {expected:?}"));
    }
    for (wallet, view) in views {
        let parts = ["confirmed", "pending", "immature"];
        let balance: u64 = parts.iter().map(|part| notches(&view.balance[*part])).sum();
        let coins: u64 = view.coins.values().sum();
        if balance != coins {
            let name = world.name(*wallet);
            complaints.push(format!("the balance of {name} is {balance} notches, and its coins have {coins}"));
        }
    }
    complaints.into_iter().map(|what| Complaint::new(RULE, what)).collect()
}
