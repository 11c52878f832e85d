//! No policy that holds money leaves the balance, unless its owner agreed after seeing the amount.

use super::{Complaint, End};
use crate::view::{list, notches};
use crate::world::{Done, World};

const RULE: &str = "no policy is forgotten with money in it";

/// Compares the policies in each wallet's balance with the coins in the chain.
pub fn check(world: &World, End { ledger, views }: &End) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for (place, done) in world.log.iter().enumerate() {
        let Some((view, (name, address))) = views.get(&done.wallet).zip(added_by(done)) else {
            continue;
        };
        let later = || world.log[place + 1..].iter().filter(|later| later.wallet == done.wallet);
        let is_given_up = later().any(|later| is_consent(later, name));
        let shown = list(&view.balance["policies"]).iter().find(|policy| policy["address"] == address);
        let shown = shown.map_or(0, |policy| notches(&policy["confirmed"]) + notches(&policy["pending"]));
        let held = ledger.at(address);
        if shown != held && !is_given_up {
            let wallet = world.name(done.wallet);
            complaints.push(format!("{wallet} shows {shown} notches under {name}, and {held} are there"));
        }
    }
    complaints.into_iter().map(|what| Complaint::new(RULE, what)).collect()
}

/// The name and address of a policy that a command has added.
pub fn added_by(done: &Done) -> Option<(&str, &str)> {
    match done.arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["policy", "add", name, ..] => Some((name, done.said.text("address")?)),
        _ => None,
    }
}

/// Whether the owner forgot a policy with a flag, or when it was empty.
fn is_consent(done: &Done, policy: &str) -> bool {
    let arguments: Vec<&str> = done.arguments.iter().map(String::as_str).collect();
    done.said.result.is_ok()
        && matches!(arguments[..], ["policy", "forget", name, "--yes" | "-y", ..] if name == policy)
}
