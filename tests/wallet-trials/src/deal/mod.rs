//! Two people with a swap or a channel, and what may go wrong: killed programs, nodes that do not answer, rising fees, reorganisations, and a partner
//! who stops. A side that looks once a block gets the partner's coins, or its own ones back.
//! In every fourth deal, one side runs only everyday commands.

mod channel;
mod everyday;
mod luck;
pub mod swap;

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::checkers::Complaint;
use crate::numbers::Numbers;
use crate::trial::Outcome;
use crate::view::{list, notches};
use crate::world::{WalletId, World};

const RULE: &str = "nobody who looks in time loses coins";
const ONCE: &str = "nobody pays twice for one purpose";
const WARNED: &str = "no trap without a warning";

/// Every deal is over after this many blocks.
const MAX_BLOCKS: u32 = 400;

/// Each side starts with one mined coin.
const FUNDS: u64 = 50 * TALLY;
const TALLY: u64 = 100_000_000;
/// The most that payments without a deadline cost here.
const USUAL_FEES: u64 = TALLY / 20;

pub fn run(seed: u64) -> Outcome {
    if seed % 4 == 1 {
        return run_everyday(seed / 4);
    }

    let mut numbers = Numbers::of(seed);
    if numbers.once_in(3) {
        let mut world = World::new(seed);
        let complaints = caught(|| channel::play(&mut world, &mut numbers));
        return outcome(complaints, &[world]);
    }
    let mut worlds = World::pair(seed);
    let complaints = caught(|| swap::play(&mut worlds, &mut numbers));
    outcome(complaints, &worlds)
}

/// A deal in which one side runs only everyday commands. Alice's swap, Bob's swap and Bob's channel take turns.
pub fn run_everyday(seed: u64) -> Outcome {
    let mut numbers = Numbers::of(seed);
    let user = (seed % 3) as usize;
    if user == 2 {
        let mut world = World::new(seed);
        let complaints = caught(|| everyday::play_channel(&mut world, &mut numbers));
        return outcome(complaints, &[world]);
    }

    let mut worlds = World::pair(seed);
    let complaints = caught(|| everyday::play_swap(&mut worlds, user, &mut numbers));
    outcome(complaints, &worlds)
}

fn caught(play: impl FnOnce() -> Vec<Complaint>) -> Vec<Complaint> {
    catch_unwind(AssertUnwindSafe(play)).unwrap_or_else(|panic| vec![Complaint::panic(panic.as_ref())])
}

fn outcome(complaints: Vec<Complaint>, worlds: &[World]) -> Outcome {
    let counted = Outcome::of(worlds.iter().flat_map(|world| &world.log));
    let sends = |world: &World| world.log.iter().filter(|done| done.said.text("txid").is_some()).count();
    let script = worlds.first().map(|world| world.script.text()).unwrap_or_default();
    Outcome { complaints, script, payments: worlds.iter().map(sends).sum(), ..counted }
}

/// The whole balance of a wallet, with its policies.
fn wealth(world: &mut World, wallet: WalletId) -> u64 {
    let balance = world.ok(wallet, &["balance"]);
    let sum = |value: &serde_json::Value| notches(&value["confirmed"]) + notches(&value["pending"]);
    sum(&balance) + notches(&balance["immature"]) + list(&balance["policies"]).iter().map(sum).sum::<u64>()
}

/// Complains unless a command has printed a warning with these words.
fn expect_warning(world: &mut World, wallet: WalletId, arguments: &[&str], words: &str) -> Option<Complaint> {
    let said = world.run(wallet, arguments);
    let is_warned = said.result.is_ok() && said.notices.iter().any(|notice| notice.contains(words));
    (!is_warned).then(|| Complaint::new(WARNED, format!("{}: {said:?}", arguments.join(" "))))
}
