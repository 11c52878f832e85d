//! The 51 % attack, a double spend with real nodes. Alice, the attacker, pays Bob, a merchant. In private she mines a
//! chain in which the same coin goes back to herself, and publishes it when Bob has shipped the goods.
//! [`double_spend`] has the whole story.
//!
//! Nothing is faked. The nodes, miners and wallets are the usual programs. Each side has the hash rate to which its
//! miners are limited. The attacker's chain reaches the others over the peer protocol, and an honest node gives the
//! verdict over RPC.
//!
//! With `--dir`, an attack is a process of its own, and calls the control room about 30 times a second. If it is killed,
//! the miners resume, and the control room or the next attack ends her node. Without `--dir`, it owns its network too.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`network`] | the testnet that an attack makes for itself |
//! | [`nodes`] | the honest nodes, and the attacker's node |
//! | [`payments`] | the two transactions that spend the same coin |
//! | [`merchant`] | the merchant's wallet, which notices the lost payment |
//! | [`outcome`] | the result of an attack, and of a series |
//! | [`reporter`] | passes the attack's state to its file and to the control room |
//! | [`picture`] | the race and its bill as lines of text |
//! | [`screen`] | shows the attack in a terminal or a pipe, and waits for Enter |
//! | [`race`] | carries out each step of the story |

mod merchant;
mod network;
mod nodes;
mod outcome;
mod payments;
mod picture;
mod race;
mod reporter;
mod screen;

use serde_json::json;
use tally_testnet_core::attack::{PaymentStatus, Phase, Step};
use tally_testnet_core::languages::LocalizedMessage;

use crate::files::Error;
use nodes::AttackersDir;
use race::Race;

pub use network::AttackNetworkConfig;
pub use outcome::{Outcome, Series};
pub use race::AttackContext;
pub use reporter::{AttackReporter, CallRoom, Pace, attack_waits};
pub use screen::AttackScreen;

/// The five steps of the attack, as in `docs/src/attack.md`. The attacker is Alice, and the merchant is Bob. Before the
/// first step, her node is a peer of the honest nodes, and has the same chain.
///
/// `RaceState::due` decides when to ship, to publish or to give up. In a lesson, the race also waits for the lecturer
/// before paying, shipping and publishing. The last two waits are in `watch_until_…`.
fn double_spend(race: &mut Race<'_, '_>) -> Result<Outcome, Error> {
    // 1. The attacker signs two transactions that spend the same coin: one pays the merchant, the other pays herself.
    // Her node disconnects and keeps the second.
    let payments = race.sign_conflicting_payments()?;
    race.disconnect_attacker()?;
    race.send_to_attackers_node(&payments.to_attacker)?;
    race.show_odds()?;

    // 2. The honest nodes receive the transaction to the merchant. Until that is in a block, or she has found one,
    // she mines on their newest block.
    race.wait_for_lecturer(Phase::Paying)?;
    let common_block = race.copy_honest_chain_to_attacker()?;
    race.send_to_honest_nodes(&payments.to_merchant)?;
    race.start_private_branch(&common_block, &payments)?;

    // 3. Two branches grow, and no branch can contain both transactions. She gives up if she falls too far behind.
    if race.watch_until_payment_is_confirmed()? == Step::GiveUp {
        return race.stop_and_get_verdict(&payments);
    }

    // 4. The merchant's node reports enough confirmations, and he ships the goods.
    race.ship_goods()?;

    // 5. As soon as her branch is longer and has more work, all miners pause, and her node connects again. The others
    // download her blocks and reorganise. The transaction to the merchant is then lost, because its coin is spent.
    if race.watch_until_attacker_leads()? == Step::GiveUp {
        return race.stop_and_get_verdict(&payments);
    }
    race.reconnect_attacker()?;
    race.wait_until_one_branch_wins()?;
    race.stop_and_get_verdict(&payments)
}

/// Attacks a running network. An attack that fails is a result, not an error.
pub fn run(mut context: AttackContext<'_>) -> Result<Outcome, Error> {
    let dir = AttackersDir::take(context.layout)?;
    let mut reporter = AttackReporter::new(context.layout, context.terms, context.room);

    let (error, payment) = match Race::prepare(&mut context, dir, &mut reporter) {
        Ok(mut race) => match double_spend(&mut race) {
            Ok(outcome) => return Ok(outcome),
            Err(error) => (error, race.abandon()),
        },
        Err(error) => (error, PaymentStatus::NotSent),
    };

    // The first error matters more than one about the report.
    let _ = report_early_end(&error, payment, &mut reporter, context.screen);
    Err(error)
}

fn report_early_end(
    error: &Error,
    payment: PaymentStatus,
    reporter: &mut AttackReporter<'_>,
    screen: &mut AttackScreen,
) -> Result<(), Error> {
    // A lesson may be interrupted after its verdict.
    if reporter.now.race.is_finished() {
        return reporter.sync();
    }

    let is_interrupted = matches!(error, Error::Interrupted);
    reporter.now.end_early(if is_interrupted {
        json!(LocalizedMessage::plain("story.stopped"))
    } else {
        json!(error.to_string())
    });
    reporter.now.narration.tell_payment(payment);
    let reported = reporter.sync();

    if is_interrupted || payment != PaymentStatus::NotSent {
        screen.end_early(&payment.said())?;
    }
    reported
}

#[cfg(test)]
mod tests;
