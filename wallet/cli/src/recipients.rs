//! Recipients as people type them: a name, an address or a link, and an amount.

use tally_present::payment_request::PaymentRequest;
use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_wallet_core::orders::SendAmount;
use tally_wallet_library::spending::Payee;

use super::options::parse_send_amount;
use super::{Context, ProgramError, Result};

/// A warning if the typed amount is not the one in the link.
pub fn overridden_amount(payee: &Payee) -> Option<String> {
    let requested = payee.requested.filter(|requested| payee.amount != SendAmount::Exactly(*requested))?;
    Some(format!("the link to {} asks for {} TALLY, and you pay another amount", payee.address, requested.short()))
}

impl Context {
    /// Reads a name, an address or a link of any network.
    pub fn request_in(&self, text: &str) -> Result<PaymentRequest> {
        match text.parse() {
            Ok(name) => Ok(PaymentRequest { address: self.address_named(&name)?, amount: None }),
            Err(_) => text.parse::<PaymentRequest>().map_err(|error| self.with_own_prefix(error.into())),
        }
    }

    /// The address of a name or a link, or the address itself. It must belong to this network.
    pub fn address_in(&self, text: &str, params: &Params) -> Result<Address> {
        Ok(Address::parse_for(&self.request_in(text)?.address.to_string(), params)?)
    }
}

/// Reads the recipients on a command line.
pub fn read(context: &Context, words: &[String]) -> Result<Vec<Payee>> {
    let usage = |problem| ProgramError::Usage { problem };
    let mut payees = Vec::new();
    let mut words = words.iter().peekable();

    while let Some(to) = words.next() {
        let request = context.request_in(to).map_err(|error| match parse_send_amount(to) {
            Ok(_) => usage(format!("no recipient: write an address before {to}")),
            Err(_) => error,
        })?;

        // After a link with an amount the next word may be the next recipient.
        let typed = words.next_if(|word| match request.amount {
            Some(_) => parse_send_amount(word).is_ok(),
            None => word.parse::<PaymentRequest>().is_err(),
        });
        let typed = typed.map(|amount| match words.next_if(|word| is_unit(word)) {
            Some(unit) => format!("{amount} {unit}"),
            None => amount.clone(),
        });

        let amount = match (typed, request.amount) {
            (Some(text), _) => parse_send_amount(&text).map_err(usage)?,
            (None, Some(amount)) => SendAmount::Exactly(amount),
            (None, None) => return Err(usage(format!("no amount: write one after {to}"))),
        };
        payees.push(Payee { address: request.address, amount, label: None, requested: request.amount });
    }
    Ok(payees)
}

/// Whether a word is the unit of the amount before it. Programs print `12.50000000 TALLY`, and people paste that without quotes.
fn is_unit(word: &str) -> bool {
    !word.trim().is_empty() && format!("1 {word}").parse::<Amount>().is_ok()
}
