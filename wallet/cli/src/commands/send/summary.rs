//! What the owner sees of a payment before they agree.

use std::collections::BTreeSet;

use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_core::plan::Payment;
use tally_wallet_library::payments::pricing::PricedPayment;
use tally_wallet_library::payments::{SpendableCoins, SyncedState, Wallet, WithheldSum, history};

use crate::commands::paying::{Session, describe};
use crate::recipients::Payee;

pub(super) struct Summary<'a> {
    pub payees: &'a [Payee],
    pub priced: &'a PricedPayment,
    pub spendable: &'a SpendableCoins,
    /// What a payment of everything (`max`) leaves in the wallet.
    pub left: &'a [WithheldSum],
    /// The earlier transaction whose place this one takes.
    pub repeats: Option<Txid>,
    /// If it repeats none: a cancelled payment to one of its recipients, which it conflicts with.
    pub corrects: Option<Txid>,
}

impl Summary<'_> {
    pub fn text(&self, session: &Session<'_>) -> String {
        let Summary { payees, priced: PricedPayment { payment, price }, spendable, left, repeats, corrects } = *self;
        let wallet = &session.online.wallet;
        let names = session.context.readable_names();

        let mut lines = vec![headline(&names, payment, payees)];
        lines.extend(spendable.title.iter().map(|title| format!("From {title}")));

        let addresses: Vec<Address> = payees.iter().map(|payee| payee.address.clone()).collect();
        lines.extend(describe(payment, (&addresses, &names), price));
        lines.push(total_line(wallet, payment, payees));

        lines.extend(payees.iter().filter_map(Payee::overridden_amount).map(|warning| format!("Warning: {warning}.")));
        if payment.change.is_some() && spendable.signer.is_some() && !spendable.keeps_change() {
            lines.push("The change goes to this wallet: under the policy it would have to wait again.".to_owned());
        }
        lines.extend(left.iter().map(left_line));
        match (repeats, corrects) {
            (Some(txid), _) => lines.push(format!("This repeats your payment {txid}: only one of them can confirm.")),
            (None, Some(txid)) => {
                lines.push(format!(
                    "This takes the place of your cancelled payment {txid}: only one of them can confirm."
                ));
            }
            (None, None) => lines.extend(reused(wallet, &session.synced, &names, payees)),
        }
        lines.join("\n")
    }
}

fn headline(names: &Names, payment: &Payment, payees: &[Payee]) -> String {
    let amount = payment.amount().short();
    match (payees, payees.first().and_then(|payee| names.of(&payee.address.lock))) {
        ([_], Some(name)) => format!("Pay {name} {amount} TALLY"),
        ([_], None) => format!("Pay {amount} TALLY"),
        _ => format!("Pay {amount} TALLY to {} recipients", payees.len()),
    }
}

/// The summary's total. Amounts to the wallet's own addresses do not count, because they stay in it.
fn total_line(wallet: &Wallet, payment: &Payment, payees: &[Payee]) -> String {
    let to_others = payees.iter().zip(&payment.amounts).filter(|(payee, _)| !wallet.is_mine(&payee.address.lock));
    let to_others = saturating_sum(to_others.map(|(_, amount)| *amount));
    let to_self = payment.amount().checked_sub(to_others).unwrap_or_default();
    let total = saturating_sum([to_others, payment.fee]);

    if to_self == Amount::ZERO {
        format!("You pay {total} TALLY in all.")
    } else if to_others == Amount::ZERO {
        format!("You pay yourself, so only the fee of {total} TALLY leaves the wallet.")
    } else {
        format!("You pay {total} TALLY in all. Another {} TALLY go to your own addresses.", to_self.short())
    }
}

/// A warning for each address that was paid before. An address with a name is meant to be paid again, and gets none.
fn reused(wallet: &Wallet, synced: &SyncedState, names: &Names, payees: &[Payee]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let paid = history::paid_before(wallet, synced, &payees.iter().map(|payee| payee.address.lock).collect::<Vec<_>>());
    let warning = |address: &Address| {
        let time = paid.get(&address.lock).filter(|_| names.of(&address.lock).is_none())?;
        let which = if payees.len() == 1 { "this address".to_owned() } else { address.to_string() };
        Some(format!(
            "Warning: {which} was paid before ({time}). A new one would not show everybody that both payments went to the \
             same owner."
        ))
    };
    payees.iter().map(|payee| &payee.address).filter(|address| seen.insert(address.lock)).filter_map(warning).collect()
}

fn left_line(WithheldSum { amount, reason }: &WithheldSum) -> String {
    format!("{amount} TALLY stay in the wallet: {reason}.")
}
