//! Step 2 of a payment: [`select_coins`] has its steps. The algorithm is in [`tally_wallet_core::selection`].

use std::collections::BTreeSet;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{CoinError, OwnedCoin, Snapshot, saturating_sum, sum};
use tally_wallet_core::orders::{Agreement, CoinChoice, OrderRef, SendRequest};
use tally_wallet_core::plan::{FeeLimit, Payment, Request};
use tally_wallet_library::payments::planner::{Conflicts, Planner};
use tally_wallet_library::payments::pricing::{DEFAULT_BLOCKS, PricedPayment, Pricing};
use tally_wallet_library::payments::{
    OnlineWallet, SpendableCoins, SyncedState, Wallet, WithheldSum, history, why_not_spendable,
};
use tally_wallet_library::sources::Parents;

use super::Instruction;
use super::labels::{address_labels, output_labels};
use super::order::UnpaidOrder;
use super::summary::Summary;
use crate::Result;
use crate::commands::paying::{Draft, Session};
use crate::options::FeeOptions;
use crate::outbid::warn_if_held_back;

const NOT_THERE: &str = "it is not under this policy, or still locked (see `wallet policy coins`)";

/// Plans the next transaction of an order.
pub(super) fn select_coins(
    session: &mut Session<'_>,
    instruction: Instruction,
    order: UnpaidOrder,
    fee: &FeeOptions,
) -> Result<Draft> {
    // 1. Find the earlier attempts, if there are any. The new transaction must conflict with them, so that only one can
    // confirm.
    let earlier = EarlierAttempts::find(&session.synced, order, &instruction.request)?;

    // 2. Ask the node for a fee rate, unless the owner has named one.
    let pricing = ask_fee_rate(session, fee)?;

    // 3. List the coins that the wallet may spend: its own, or those of a policy.
    let mut spendable = list_spendable(session, instruction.from.as_deref(), &earlier)?;

    // 4. Choose coins that cover the amounts and the fee. The rest returns as change.
    let priced = choose_coins(session, &instruction, &earlier, &mut spendable, pricing, fee.limit())?;
    warn_if_held_back(session.context, &mut session.online.nodes, &priced);

    // 5. Write the summary that the owner agrees to.
    let left = left_by_max(&priced.payment, &instruction, &earlier, &spendable);
    let summary = Summary {
        payees: &instruction.payees,
        priced: &priced,
        spendable: &spendable,
        left: left.as_deref().unwrap_or_default(),
        repeats: earlier.repeated,
        corrects: earlier.payments.last().copied(),
    };
    let summary = summary.text(session);

    // 6. Add what the wallet file keeps beside the transaction: the labels, and the owner's instruction.
    Ok(Draft {
        circumstances: order.circumstances(fee.max_fee),
        earlier: earlier.repeated.or(earlier.payments.last().copied()),
        signer: spendable.signer,
        missing: spendable.missing,
        left: left.map(|left| saturating_sum(left.into_iter().map(|sum| sum.amount))),
        ..labelled_draft(session, instruction, order, priced.payment, summary)
    })
}

/// What earlier transactions demand of the next one. A first attempt has none of this.
struct EarlierAttempts {
    conflicts: Conflicts,
    /// The payments of those orders.
    payments: Vec<Txid>,
    /// The one of them that pays the same, and is made again.
    repeated: Option<Txid>,
    agreed: Option<AgreedCoins>,
}

/// The only coins that an order may spend.
struct AgreedCoins {
    order: OrderRef,
    agreement: Agreement,
}

impl EarlierAttempts {
    fn find(synced: &SyncedState, order: UnpaidOrder, request: &SendRequest) -> Result<EarlierAttempts> {
        let conflicts = Conflicts::of(synced, request, order.id());
        let payments = synced.payments_of(&conflicts.orders());

        let earlier = order.earlier().map(|id| synced.book().order(id)).transpose()?;
        let repeated = earlier.and_then(|earlier| earlier.payments().next_back()).map(|attempt| attempt.txid);
        let agreed = earlier.filter(|_| order.coin_choice() == CoinChoice::AsBefore).and_then(|earlier| {
            Some(AgreedCoins { order: earlier.reference(), agreement: synced.book().agreement(earlier)? })
        });
        Ok(EarlierAttempts { conflicts, payments, repeated, agreed })
    }
}

fn ask_fee_rate(session: &mut Session<'_>, fee: &FeeOptions) -> Result<Pricing> {
    let mut pricing = Pricing::ask(fee.choice(DEFAULT_BLOCKS), &mut session.online.nodes)?;
    if session.consent.yes {
        pricing.exclude_strangers(&session.synced);
    }
    Ok(pricing)
}

/// If others must sign too, a retried order gets a draft, like its replacement would.
fn list_spendable(
    session: &mut Session<'_>,
    policy: Option<&str>,
    earlier: &EarlierAttempts,
) -> Result<SpendableCoins> {
    let OnlineWallet { wallet, nodes } = &mut session.online;
    Ok(match policy {
        Some(name) => SpendableCoins::of_policy(wallet, &session.synced, nodes, name, &earlier.payments)?,
        None => SpendableCoins::of_wallet(wallet, &session.synced.snapshot)?,
    })
}

fn choose_coins(
    session: &mut Session<'_>,
    instruction: &Instruction,
    earlier: &EarlierAttempts,
    spendable: &mut SpendableCoins,
    pricing: Pricing,
    limit: FeeLimit,
) -> Result<PricedPayment> {
    let OnlineWallet { wallet, nodes } = &mut session.online;
    let synced = &session.synced;

    let earlier_change = earlier.repeated.and_then(|txid| change_of_draft(wallet, synced, &txid));
    let target = Request {
        recipients: instruction.request.terms.recipients.clone(),
        rate: pricing.usual().rate,
        memo: instruction.request.options.memo.clone().into_bytes(),
        change_to: earlier_change.unwrap_or(spendable.change_to),
        limit,
        must_spend: match earlier.agreed {
            Some(_) => Vec::new(),
            None => take_named(wallet, &synced.snapshot, spendable, &instruction.coins)?,
        },
        input_size: spendable.input_size,
        parents: Parents::default(),
    };

    let mut planner = Planner { synced, ledger: wallet.ledger(), nodes, pricing };
    let planned = match &earlier.agreed {
        Some(agreed) => planner.plan_within(agreed.order, &agreed.agreement, target, &spendable.coins),
        None => planner.plan_conflicting(&earlier.conflicts, target, &spendable.coins),
    };
    Ok(planned.map_err(|error| error.with_withheld(spendable.withheld))?)
}

/// The coins that the owner has named. If there are any, no other coin remains spendable.
fn take_named(
    wallet: &Wallet,
    snapshot: &Snapshot,
    spendable: &mut SpendableCoins,
    named: &[OutPoint],
) -> Result<Vec<OwnedCoin>> {
    let named = Vec::from_iter(named.iter().copied().collect::<BTreeSet<OutPoint>>());
    let coins = spendable.named_coins(&named, |outpoint| match &spendable.signer {
        None => why_not_spendable(wallet, snapshot, outpoint),
        Some(_) => CoinError { outpoint, reason: NOT_THERE.to_owned() }.into(),
    })?;

    if !named.is_empty() {
        spendable.coins.clear();
        spendable.withheld = Default::default();
    }
    Ok(coins)
}

/// The change address of an unsigned attempt. With it, the command prints the same transaction again.
fn change_of_draft(wallet: &Wallet, synced: &SyncedState, txid: &Txid) -> Option<LockHash> {
    synced.book().attempts().find(|attempt| attempt.txid == *txid && attempt.is_draft())?;
    synced.book().graph().get(txid)?.outputs.iter().map(|output| output.lock).find(|lock| wallet.is_change(lock))
}

/// What a payment of everything (`max`) leaves behind, and why. The owner should know that before they delete the
/// wallet. `None` for other payments, and if the owner has named the coins.
fn left_by_max(
    payment: &Payment,
    instruction: &Instruction,
    earlier: &EarlierAttempts,
    spendable: &SpendableCoins,
) -> Option<Vec<WithheldSum>> {
    if payment.max_to.is_none() || !instruction.coins.is_empty() {
        return None;
    }

    let reason = if earlier.agreed.is_some() { "not part of this order" } else { "coins worth less than their fee" };
    let unspent = sum(&spendable.coins).checked_sub(sum(&payment.spent)).filter(|amount| *amount > Amount::ZERO);
    let unspent = unspent.map(|amount| WithheldSum { amount, reason: reason.to_owned() });
    Some(spendable.withheld.sums().chain(unspent).collect())
}

fn labelled_draft(
    session: &mut Session<'_>,
    instruction: Instruction,
    order: UnpaidOrder,
    payment: Payment,
    summary: String,
) -> Draft {
    let OnlineWallet { wallet, nodes } = &mut session.online;
    let Instruction { mut request, payees, .. } = instruction;

    // With this, a repeated `max` can tell whether more money has come.
    if let Some(balances) = &mut request.options.balances {
        balances.after = balances.before.checked_sub(sum(&payment.spent)).unwrap_or_default();
    }

    Draft {
        label: request.options.label.clone(),
        output_labels: output_labels(&payment, &payees),
        notes: history::relabel_addresses(wallet, &session.synced, nodes, address_labels(&payees)),
        ..Draft::new(order.command(request), payment, summary, "Send it?")
    }
}
