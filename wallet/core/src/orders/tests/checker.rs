//! Explores every state of small worlds with the real functions of [`crate::orders`]. Any signed transaction may confirm, and any that is not
//! final may vanish. In each state:
//!
//! - no order is paid twice;
//! - every status is true, and no payer's transaction counts as the owner's;
//! - the wallet does not send a cancelled order;
//! - a helpful network and an owner who follows the advice finish every order.
//!
//! `search.rs` varies the coins and what others sign. `owner.rs` varies what the owner means, and where commands crash.
//!
//! ```text
//! cargo test -p tally-wallet-core checker -- --include-ignored                  small worlds, and each rule switched off
//! TALLY_WORLDS=large cargo test --release -p tally-wallet-core checker -- --include-ignored --nocapture
//! ```
//!
//! The worlds have no amounts, fees or mined coins. `wallet/cli/tests` and `tests/wallet-trials` have those.

use super::owner::{self, Owner};
use super::search::Promise::{self, ComesToAnEnd, PaysOnce, SendsOnlyWanted, TellsTheTruth};
use super::search::{Search, World};
use super::wallet::Rule;

const RENT: (&str, u8) = ("rent", 1);
const FOOD: (&str, u8) = ("food", 2);
/// Another payment to the recipient of the rent.
const JUNE: (&str, u8) = ("june", 1);

const fn world(coins: &'static str, bills: &'static [(&'static str, u8)], budget: (usize, usize)) -> World {
    World { coins, bills, has_income: false, budget }
}

const fn with_income(world: World) -> World {
    World { has_income: true, ..world }
}

const SMALL: [World; 4] = [
    world("a", &[RENT, FOOD], (3, 0)),
    world("ab", &[RENT], (2, 0)),
    world("a", &[RENT, JUNE], (2, 1)),
    with_income(world("", &[RENT], (2, 0))),
];

const LARGE: [World; 7] = [
    with_income(world("a", &[RENT, FOOD], (2, 0))),
    world("ab", &[RENT, FOOD], (2, 1)),
    world("ab", &[RENT, JUNE], (2, 1)),
    with_income(world("a", &[RENT], (2, 1))),
    world("a", &[RENT, FOOD], (5, 0)),
    world("abc", &[RENT, FOOD], (3, 0)),
    world("ab", &[RENT, FOOD], (4, 0)),
];

fn is_large() -> bool {
    std::env::var("TALLY_WORLDS").is_ok_and(|size| size == "large")
}

#[test]
fn every_state_keeps_every_promise() {
    for world in if is_large() { &LARGE[..] } else { &SMALL[..] } {
        match Search::explore(*world, None, &[PaysOnce, TellsTheTruth, SendsOnlyWanted, ComesToAnEnd]) {
            Ok(states) => println!("{states} states in {world:?}"),
            Err(steps) => panic!("in {world:?}:\n{steps}"),
        }
    }
}

#[test]
#[ignore = "long"]
fn each_rule_is_necessary() {
    let experiments: [(Rule, World, Promise); 12] = [
        (Rule::ExcludeAll, world("ab", &[RENT], (3, 0)), PaysOnce),
        (Rule::DifferentSpenders, world("a", &[RENT], (2, 0)), PaysOnce),
        (Rule::WaitForFinality, with_income(world("a", &[RENT], (2, 0))), PaysOnce),
        (Rule::MissingIsNotDead, with_income(world("a", &[RENT], (2, 0))), PaysOnce),
        (Rule::KeepRefused, world("ab", &[RENT], (2, 0)), PaysOnce),
        (Rule::CancellingIsNotCancelled, world("ab", &[RENT], (3, 0)), PaysOnce),
        (Rule::HoldWithdrawn, world("a", &[RENT, FOOD], (2, 0)), SendsOnlyWanted),
        (Rule::StoreParents, with_income(world("", &[RENT], (1, 0))), ComesToAnEnd),
        (Rule::Adopt, world("a", &[RENT], (2, 1)), PaysOnce),
        (Rule::AdoptOnce, world("a", &[RENT, JUNE], (2, 1)), TellsTheTruth),
        (Rule::OthersKeepAllInputs, world("ab", &[RENT], (2, 1)), PaysOnce),
        (Rule::OnlyOneCopyRepeats, world("ab", &[RENT], (2, 1)), PaysOnce),
    ];
    for (rule, world, promise) in experiments {
        match Search::explore(world, Some(rule), &[promise]) {
            Ok(states) => panic!("without {rule:?}, all {states} states keep {promise:?}"),
            Err(steps) => println!("without {rule:?}:\n{steps}\n"),
        }
    }
}

#[test]
#[ignore = "long"]
fn every_owner_gets_what_they_mean() {
    use Owner::{Button, Corrector, Impatient, Person, PersonWithCopy};
    use Owner::{Script, ScriptWithAgain, ScriptWithMemos, Shop, Trader};

    let scripts = [Script, ScriptWithMemos, ScriptWithAgain, Impatient, Shop, Corrector];
    for owner in scripts.into_iter().chain([Person, Button, PersonWithCopy, Trader]) {
        // A second payment of one of two bills is the third transaction, and so is a corrected one.
        let budget = if is_large() {
            4
        } else if matches!(owner, Script | Corrector) {
            3
        } else {
            2
        };
        match owner::Search::explore(owner, budget, None) {
            Ok(states) => println!("{states} states with {owner:?}"),
            Err(steps) => panic!("with {owner:?}:\n{steps}"),
        }
    }
}

#[test]
#[ignore = "long"]
fn each_rule_about_the_owner_is_necessary() {
    use owner::Rule;

    let experiments = [
        (Rule::AdviceNamesTheOrder, Owner::Script),
        (Rule::SilentRepairMakesNoDoubt, Owner::Script),
        (Rule::OnlyEarlierNewsCounts, Owner::Script),
        (Rule::StoreDoubtBeforeTelling, Owner::Script),
        (Rule::StoreBeforeSending, Owner::Script),
        (Rule::PurposeNamesTheOrder, Owner::Shop),
        (Rule::OptionsTellOrdersApart, Owner::ScriptWithMemos),
        (Rule::AskWherePossible, Owner::Person),
        (Rule::ClickIsNew, Owner::Button),
        (Rule::PaidInFull, Owner::PersonWithCopy),
        (Rule::LookForSubstitutes, Owner::PersonWithCopy),
        (Rule::AbandonStopsSending, Owner::PersonWithCopy),
        (Rule::ContractDecides, Owner::Trader),
        (Rule::BumpEndsInterruptedWait, Owner::Impatient),
    ];
    // A replacement is a third transaction, beside two payments.
    let with_replacement = [
        (Rule::BumpEndsNoOtherDoubt, Owner::Script),
        (Rule::RemovedIsMadeAgain, Owner::Script),
        (Rule::CorrectionConflicts, Owner::Corrector),
        (Rule::CorrectionSpendsFromCancellation, Owner::Corrector),
        (Rule::FailedCancellationStops, Owner::Corrector),
    ];

    for (rule, owner) in experiments.into_iter().chain(with_replacement) {
        let budget = if with_replacement.contains(&(rule, owner)) { 3 } else { 2 };
        match owner::Search::explore(owner, budget, Some(rule)) {
            Ok(states) => panic!("without {rule:?}, all {states} states are right"),
            Err(steps) => println!("without {rule:?}:\n{steps}\n"),
        }
    }
}
