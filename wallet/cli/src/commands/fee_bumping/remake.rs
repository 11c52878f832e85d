//! The last step of `bump` and `cancel`: the later payments that the replacement has removed are made again.

use tally_wallet_core::orders::Event;
use tally_wallet_library::payments::pricing::minimum_rate;
use tally_wallet_library::payments::{OrderHandling, SyncOptions};
use tally_wallet_library::sources::Scope;

use crate::Result;
use crate::commands::paying::{Sent, Session};
use crate::commands::removed::{Remake, warn_of_drop};
use crate::commands::send::retry::plan_without_asking;
use crate::options::FeeOptions;

/// Does what `retry --yes` would do for each removed order, parents first. Each that fails gets a warning, and stays in
/// the result's `drops`.
pub(super) fn remake_removed(session: &mut Session<'_>, sent: &mut Sent) {
    let replaced = Vec::from_iter(sent.replaces);
    let remakes = std::mem::take(&mut sent.remakes);

    // Without the node's answer, the removed payments may still be in its mempool.
    if sent.is_unanswered() {
        for remake in remakes {
            warn_of_drop(session.context, &session.synced, remake.removed, &replaced);
        }
        return;
    }

    // The owner has agreed to these payments together with the replacement.
    session.consent.yes = true;

    for remake in remakes {
        match pay_again(session, &remake) {
            Ok(Some(new)) => sent.add_remade(&remake, new),
            failed => {
                if let Err(error) = failed {
                    let reason = error.to_string().replace(": nothing was sent", "");
                    session.context.notices.note(format_args!("order {} is not made again: {reason}", remake.order));
                }
                warn_of_drop(session.context, &session.synced, remake.removed, &replaced);
            }
        }

        // If this write fails, the next command only reports the removal again.
        let _ = session.synced.record(&mut session.online.wallet, Event::RemovalHandled(remake.removed.txid));
    }
}

/// `None` if the order needs no new transaction after all, or the signature of somebody else.
fn pay_again(session: &mut Session<'_>, remake: &Remake) -> Result<Option<Sent>> {
    // The payment needs the change of the transaction before it, which only another sync finds.
    let sync_options = SyncOptions { orders: OrderHandling::Observe, ..session.context.sync_options(Scope::Coins) };
    session.synced = session.online.lock_and_sync(sync_options)?;

    // A named rate pays nothing for ancestors.
    let rate = remake.rate.max(minimum_rate(&mut session.online.nodes)?);
    let fee = FeeOptions { fee_rate: Some(rate), confirm_within: None, max_fee: None };

    let draft = plan_without_asking(session, remake.order, &fee)?.filter(|draft| draft.missing.is_none());
    draft.map(|draft| session.sign_and_send(draft)).transpose()
}
