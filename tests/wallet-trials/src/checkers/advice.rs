//! A command that a message names in full works, and an owner who repeats a payment on advice pays once.

use super::{Complaint, End};
use crate::world::{Repeated, World};

pub fn check(world: &World, End { ledger, .. }: &End) -> Vec<Complaint> {
    let is_confirmed = |txid: &String| txid.parse().is_ok_and(|txid| ledger.transactions.contains(&txid));
    let pays_twice = |Repeated { attempts, result, .. }: &Repeated| {
        // The advice is only given if the order is not cancelled, so its newest attempt pays.
        let (old, new) = (attempts.last()?, result.as_ref().filter(|new| !attempts.contains(new))?);
        (is_confirmed(old) && is_confirmed(new))
            .then(|| Complaint::new("advice never pays twice", format!("{old} and {new}")))
    };
    let failed = world.bad_advice.iter().map(|what| Complaint::new("a command in a warning works", what.clone()));
    failed.chain(world.repeats.iter().filter_map(pays_twice)).collect()
}
