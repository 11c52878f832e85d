//! Explores every state of small worlds with the real functions of [`tally_wallet_core::orders`]. Any signed transaction may confirm, and any that is not
//! final may vanish. In each state:
//!
//! - no order is paid twice;
//! - every status is true;
//! - the wallet does not send a cancelled order;
//! - a helpful network and an owner who follows the advice finish every order.
//!
//! ```text
//! cargo test -p tally-wallet-core --test orders                                       small worlds, and each rule switched off
//! TALLY_WORLDS=large cargo test --release -p tally-wallet-core --test orders -- --nocapture
//! ```
//!
//! The worlds have no amounts, fees or mined coins. `wallet/tests` and `wallet/trials` have those.

// Helpers of tests may panic as tests do.
#![allow(clippy::unwrap_used)]

mod chain;
mod search;
mod wallet;

use search::Promise::{self, ComesToAnEnd, PaysOnce, SendsOnlyWanted, TellsTheTruth};
use search::{Search, World};
use wallet::Rule;

const RENT: (&str, u8) = ("rent", 1);
const FOOD: (&str, u8) = ("food", 2);
/// Another payment to the recipient of the rent.
const JUNE: (&str, u8) = ("june", 1);

const fn world(coins: &'static str, bills: &'static [(&'static str, u8)], budget: (usize, usize)) -> World {
    World { coins, bills, has_purposes: true, has_income: false, budget }
}

const fn with_income(world: World) -> World {
    World { has_income: true, ..world }
}

const fn without_purposes(world: World) -> World {
    World { has_purposes: false, ..world }
}

const SMALL: [World; 5] = [
    world("a", &[RENT, FOOD], (3, 0)),
    world("ab", &[RENT], (2, 0)),
    world("a", &[RENT, JUNE], (2, 1)),
    with_income(world("", &[RENT], (2, 0))),
    without_purposes(world("a", &[RENT], (3, 0))),
];

const LARGE: [World; 9] = [
    with_income(world("a", &[RENT, FOOD], (2, 0))),
    world("ab", &[RENT, FOOD], (2, 1)),
    world("ab", &[RENT, JUNE], (2, 1)),
    with_income(world("a", &[RENT], (2, 1))),
    without_purposes(world("ab", &[RENT, FOOD], (3, 0))),
    without_purposes(with_income(world("a", &[RENT], (2, 1)))),
    world("a", &[RENT, FOOD], (5, 0)),
    world("abc", &[RENT, FOOD], (3, 0)),
    world("ab", &[RENT, FOOD], (4, 0)),
];

#[test]
fn every_state_keeps_every_promise() {
    let is_large = std::env::var("TALLY_WORLDS").is_ok_and(|size| size == "large");
    for world in if is_large { &LARGE[..] } else { &SMALL[..] } {
        match Search::explore(*world, None, &[PaysOnce, TellsTheTruth, SendsOnlyWanted, ComesToAnEnd]) {
            Ok(states) => println!("{states} states in {world:?}"),
            Err(steps) => panic!("in {world:?}:\n{steps}"),
        }
    }
}

#[test]
fn each_rule_is_necessary() {
    let experiments: [(Rule, World, Promise); 13] = [
        (Rule::ExcludeAll, world("ab", &[RENT], (3, 0)), PaysOnce),
        (Rule::DifferentSpenders, world("a", &[RENT], (2, 0)), PaysOnce),
        (Rule::WaitForFinality, with_income(world("a", &[RENT], (2, 0))), PaysOnce),
        (Rule::MissingIsNotDead, with_income(world("a", &[RENT], (2, 0))), PaysOnce),
        (Rule::KeepRefused, world("ab", &[RENT], (2, 0)), PaysOnce),
        (Rule::CancellingIsNotCancelled, world("ab", &[RENT], (2, 0)), PaysOnce),
        (Rule::HoldWithdrawn, world("a", &[RENT, FOOD], (2, 0)), SendsOnlyWanted),
        (Rule::StoreParents, with_income(world("", &[RENT], (1, 0))), ComesToAnEnd),
        (Rule::Adopt, world("a", &[RENT], (2, 1)), PaysOnce),
        (Rule::AdoptOnce, world("a", &[RENT, JUNE], (2, 1)), TellsTheTruth),
        (Rule::RememberSetbacks, without_purposes(world("a", &[RENT], (2, 0))), PaysOnce),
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
