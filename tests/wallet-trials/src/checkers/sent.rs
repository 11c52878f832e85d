//! A payment that was reported as sent is confirmed or still waits; or the wallet has named it in a warning, and its history says why it ended.

use tally_primitives::hash::Txid;

use super::{Complaint, End};
use crate::program::Failure;
use crate::view::list;
use crate::world::{Done, World};

const TOLD: &str = "the end of a payment is told";
const HISTORY: &str = "a payment stays in the history";

/// Commands whose result names the payment that they sent.
const SENDING: [&str; 5] = ["send", "retry", "bump", "cancel", "speed-up"];

pub fn sent_by(done: &Done) -> Option<Txid> {
    let command = done.arguments.first()?.as_str();
    let sends = SENDING.contains(&command) || command == "partial" && done.arguments.get(1)? == "broadcast";
    let is_dry = done.said.text("hex").is_some();
    done.said.text("txid").filter(|_| sends && !is_dry)?.parse().ok()
}

pub fn check(world: &World, End { ledger, views }: &End) -> Vec<Complaint> {
    let waiting = world.waiting();
    let mut complaints = Vec::new();
    for (place, done) in world.log.iter().enumerate() {
        let Some((txid, view)) = sent_by(done).zip(views.get(&done.wallet)) else {
            continue;
        };
        let name = world.name(done.wallet);
        let entry = view.history.get(&txid);
        let is_alive = ledger.transactions.contains(&txid) || waiting.contains(&txid);
        let ended = entry.and_then(|entry| entry.get("ended"));
        let mut complain = |rule, what| complaints.push(Complaint::new(rule, format!("{name} sent {txid}: {what}")));
        match (is_alive, entry, ended) {
            (_, None, _) => complain(HISTORY, "it is not in its history any more".to_owned()),
            (true, _, Some(ended)) => complain(HISTORY, format!("it is in the chain, and said to have ended: {ended}")),
            (false, _, None) => {
                complain(HISTORY, "it cannot be confirmed any more, and the history does not say so".to_owned())
            }
            _ => {}
        }
        // A payment to oneself needs no warning if the owner has replaced its parent: the history shows it. If the replacement is lost
        // later, the history calls both lost.
        let has_replaced = |later: &Done| later.wallet == done.wallet && later.said.text("replaces").is_some();
        let is_no_loss = ended.is_some_and(|ended| {
            ended["net"] == 0 && (ended["reason"] == "replaced" || world.log[place + 1..].iter().any(has_replaced))
        });
        if !is_alive && !is_no_loss && !is_told(world, place, &txid) {
            complain(TOLD, "it cannot be confirmed any more, and no warning says so".to_owned());
        }
    }
    complaints
}

/// Whether the wallet that sent the payment has reported its end, has made it again, or was told to replace or to drop it.
fn is_told(world: &World, place: usize, txid: &Txid) -> bool {
    let (txid, wallet) = (txid.to_string(), world.log[place].wallet);
    world.log[place + 1..].iter().filter(|done| done.wallet == wallet).any(|done| {
        // A program that is killed after its last write has done what it was told, and prints nothing.
        let was_killed = done.said.result == Err(Failure::KilledPaying);
        let replaces = match done.arguments.as_slice() {
            [command, old, ..] if was_killed && (command == "bump" || command == "cancel") => Some(old.as_str()),
            _ => done.said.text("replaces").or_else(|| done.said.text("lost")),
        };
        let remade = done.said.result.as_ref().map_or(&[][..], |result| list(&result["remade"]));
        replaces == Some(&txid)
            || remade.iter().any(|payment| payment["replaces"] == txid)
            || done.said.notices.iter().any(|notice| notice.contains(&txid))
    })
}
