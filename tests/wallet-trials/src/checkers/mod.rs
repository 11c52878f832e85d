//! The rules that every trial must keep. The checkers know nothing of how a trial is made: they compare what wallets said with the chain.
//!
//! | file | what |
//! |---|---|
//! | [`restore`] | the words restore all money, or a warning was printed |
//! | [`sent`] | a payment that was reported as sent is confirmed, still waits, or has ended with a reason |
//! | [`purposes`] | a purpose is paid at most once, and networks are told apart |
//! | [`policies`] | no policy that holds money is forgotten without a question |
//! | [`files`] | files that are not the wallet's survive |
//! | [`traps`] | a policy that locks coins for years, or forever, is not added without a warning |
//! | [`advice`] | a command that a warning names works, and advice never pays twice |
//! | [`addresses`] | the words alone decide which address has which number |
//! | [`sums`] | the wallets hold what was mined, less what was paid |

pub mod addresses;
pub mod advice;
pub mod files;
pub mod policies;
pub mod purposes;
pub mod restore;
pub mod sent;
pub mod sums;
pub mod traps;

use std::any::Any;
use std::collections::BTreeMap;

use crate::ledger::Ledger;
use crate::view::View;
use crate::world::{WalletId, World};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Complaint {
    pub rule: &'static str,
    pub what: String,
}

impl Complaint {
    pub fn new(rule: &'static str, what: String) -> Complaint {
        Complaint { rule, what }
    }

    pub fn panic(panic: &(dyn Any + Send)) -> Complaint {
        let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
        let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
        Complaint::new("nothing panics", text.unwrap_or_default())
    }
}

/// The end of a trial: no payment is unconfirmed, and every wallet has synchronised.
#[derive(Debug)]
pub struct End {
    pub ledger: Ledger,
    pub views: BTreeMap<WalletId, View>,
}

/// Ends a trial and checks everything.
pub fn check(world: &mut World) -> Vec<Complaint> {
    world.script.line(
        "# The end: blocks are found until nothing waits, everybody looks, and both restore their wallets.".to_owned(),
    );
    world.settle();
    let mut end = End { ledger: Ledger::read(&world.node), views: BTreeMap::new() };
    for wallet in world.wallets() {
        match View::of(world, wallet) {
            Ok(view) => end.views.insert(wallet, view),
            Err(error) => return vec![Complaint::new("the wallet answers", error)],
        };
    }
    let mut complaints = sums::check(world, &end);
    complaints.extend(sent::check(world, &end));
    complaints.extend(purposes::check(world, &end));
    complaints.extend(policies::check(world, &end));
    complaints.extend(traps::check(world));
    complaints.extend(restore::check(world, &end));
    // The restored wallets exist by now.
    complaints.extend(addresses::check(world));
    complaints.extend(files::check(world));
    complaints.extend(advice::check(world, &end));
    complaints
}
