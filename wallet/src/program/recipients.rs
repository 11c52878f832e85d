//! Recipients as people type them: a name, an address or a link, and an amount.

use std::ffi::OsString;

use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_process::arguments;
use tally_process::shell::{self, take_option};

use super::args::{Arguments, Command, parse_send_amount};
use super::{Context, ProgramError, Result};
use crate::ledger::Label;
use crate::orders::SendAmount;
use crate::payments::addresses::PaymentRequest;

#[derive(Debug)]
pub struct Payee {
    pub address: Address,
    pub amount: SendAmount,
    pub label: Option<Label>,
    /// The amount in the recipient's link.
    pub requested: Option<Amount>,
}

impl Payee {
    /// A warning if the typed amount is not the one in the link.
    pub fn overridden_amount(&self) -> Option<String> {
        let requested = self.requested.filter(|requested| self.amount != SendAmount::Exactly(*requested))?;
        Some(format!("the link to {} asks for {} TALLY, and you pay another amount", self.address, requested.short()))
    }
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

/// The hint for `wallet send 5 --to bob` and `wallet send --to bob --amount 5`. `words` is the command line.
pub fn hint_for_options(words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    let to = take_option(&mut words, "--to");
    let amount = take_option(&mut words, "--amount");
    let send = words.iter().position(|word| word == "send").filter(|_| to.is_some() || amount.is_some())?;

    if let Some(to) = to {
        words.insert(send + 1, to.into());
    }
    words.extend(amount.map(OsString::from));

    // People paste hints, so it must be clear who gets how much.
    let is_one_payment = |arguments: Arguments| match arguments.command {
        Command::Send(send) => matches!(&send.recipients[..], [_, amount] if parse_send_amount(amount).is_ok()),
        _ => false,
    };
    let command = match arguments::try_parse(words.clone()).is_ok_and(is_one_payment) {
        true => Vec::from_iter(words.iter().skip(1).map(shell::word)).join(" "),
        false => "send RECIPIENT AMOUNT".to_owned(),
    };
    Some(format!("the recipient and the amount need no option: `wallet {command}`"))
}

/// Whether a word is the unit of the amount before it. Programs print `12.50000000 TALLY`, and people paste that without quotes.
fn is_unit(word: &str) -> bool {
    !word.trim().is_empty() && format!("1 {word}").parse::<Amount>().is_ok()
}
