//! A wallet restored from the words, with the texts of its policies, finds and can spend the same money; or a warning was printed when an
//! address or a key was given out, or later.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::transaction::OutPoint;

use super::policies::added_by;
use super::{Complaint, End};
use crate::ledger::address_of;
use crate::node::nobody;
use crate::view::View;
use crate::world::{Owner, WalletId, World};

const RULE: &str = "the words lead to all money";

pub fn check(world: &mut World, end: &End) -> Vec<Complaint> {
    let owners: BTreeSet<Owner> = end.views.keys().map(|wallet| world.owner(*wallet)).collect();
    let problems = owners.into_iter().filter_map(|owner| check_owner(world, end, owner).err());
    problems.map(|what| Complaint::new(RULE, what)).collect()
}

fn check_owner(world: &mut World, End { ledger, views }: &End, owner: Owner) -> Result<(), String> {
    let views = views.iter().filter(|(wallet, _)| world.owner(**wallet) == owner);
    let held: BTreeMap<OutPoint, u64> = views.flat_map(|(_, view)| view.all_coins()).collect();
    let missing = |view: &View| {
        let found: BTreeSet<OutPoint> = view.all_coins().map(|(outpoint, _)| outpoint).collect();
        held.keys().filter(|outpoint| !found.contains(outpoint)).copied().collect::<Vec<_>>()
    };
    let value_of = |coins: &[OutPoint]| coins.iter().map(|outpoint| held[outpoint]).sum::<u64>();
    let (warnings, policies) = (Warnings::of(world, owner), Policy::all_of(world, owner));
    let name = format!("{owner:?}-restored").to_lowercase();
    let restored = world.restore(owner, &name);
    let lost = missing(&look(world, restored, &policies)?);
    let address = |outpoint: &OutPoint| ledger.coins.get(outpoint).map(address_of).unwrap_or_default();
    let unsaid: Vec<OutPoint> = lost.iter().filter(|outpoint| !warnings.cover(&address(outpoint))).copied().collect();
    if !unsaid.is_empty() {
        let (unsaid, held) = (value_of(&unsaid), held.values().sum::<u64>());
        return Err(format!("{unsaid} of {held} notches of {owner:?} are not found again, and no warning was printed"));
    }
    for (number, policy) in policies.iter().enumerate() {
        let is_lost = can_spend(world, policy.wallet, &policy.name) && !can_spend(world, restored, &old_name(number));
        if is_lost && !warnings.cover(&policy.text) {
            return Err(format!("{owner:?} cannot spend from {} any more, and no warning was printed", policy.text));
        }
    }
    if let Some(gap) = warnings.gap.filter(|_| !lost.is_empty()) {
        let restored = world.restore_with(owner, &format!("{name}-far"), &["--gap", &gap.to_string()]);
        let lost = value_of(&missing(&look(world, restored, &policies)?));
        if lost > 0 {
            return Err(format!("a warning names --gap {gap}, and with it {lost} notches are not found again"));
        }
    }
    Ok(())
}

struct Policy {
    wallet: WalletId,
    name: String,
    text: String,
}

impl Policy {
    /// The policies of all wallets of an owner, each once.
    fn all_of(world: &World, owner: Owner) -> Vec<Policy> {
        let found = world.log_of(owner).filter_map(|done| {
            let ((name, address), text) = added_by(done).zip(done.said.text("text"))?;
            Some((address, Policy { wallet: done.wallet, name: name.to_owned(), text: text.to_owned() }))
        });
        found.collect::<BTreeMap<_, _>>().into_values().collect()
    }
}

/// The name of a policy in the restored wallet.
fn old_name(number: usize) -> String {
    format!("old{number}")
}

/// Adds the texts of all policies, and synchronises.
fn look(world: &mut World, restored: WalletId, policies: &[Policy]) -> Result<View, String> {
    for (number, policy) in policies.iter().enumerate() {
        world.ok(restored, &["policy", "add", &old_name(number), &policy.text, "--yes"]);
    }
    View::of(world, restored)
}

fn can_spend(world: &mut World, wallet: WalletId, policy: &str) -> bool {
    let to = nobody(0).to_string();
    let arguments = ["send", &to, "max", "--from", policy, "--fee-rate", "1", "--again", "--dry-run"];
    world.run(wallet, &arguments).result.is_ok()
}

/// The warnings that the owner got about the words.
struct Warnings {
    /// Addresses and keys that were given out with a warning.
    about: BTreeSet<String>,
    /// Whether another command has printed one.
    is_general: bool,
    /// The largest `--gap` in them.
    gap: Option<u32>,
}

impl Warnings {
    fn of(world: &World, owner: Owner) -> Warnings {
        let mut warnings = Warnings { about: BTreeSet::new(), is_general: false, gap: None };
        for done in world.log_of(owner) {
            for notice in done.said.notices.iter().filter(|notice| notice.contains("restore")) {
                match done.said.text("address").or(done.said.text("key")) {
                    Some(given_out) => drop(warnings.about.insert(given_out.to_owned())),
                    None => warnings.is_general = true,
                }
                let named = notice.split_once("--gap ").and_then(|(_, rest)| number_at_start(rest));
                warnings.gap = warnings.gap.max(named);
            }
        }
        warnings
    }

    /// Whether one was about this address, or about a key in this policy.
    fn cover(&self, text: &str) -> bool {
        self.is_general || self.about.iter().any(|about| text.contains(about))
    }
}

fn number_at_start(text: &str) -> Option<u32> {
    text.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}
