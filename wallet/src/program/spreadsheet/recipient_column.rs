//! Finds the column of the recipients, and compares the names beside it with its addresses.

use tally_primitives::address::Address;
use tally_primitives::names::Names;
use tally_primitives::owners::Owners;
use tally_primitives::payment_request::PaymentRequest;

use super::candidates::{Column, Fit, decide};
use super::cells::{is_known_name, looks_like_date, looks_like_number};
use super::words::{ACCOUNT, AMOUNT, IDENTIFIER, NAME, NOTE, ORIGIN, PAYER, PERSON, POSSESSIVE};
use super::words::{RECIPIENT, count_others, has_word, is_among, words};

pub fn find_recipients(columns: &[Column], owners: &Owners) -> Result<usize, String> {
    let mut candidates = find_candidates(columns);
    remove_labels(&mut candidates, owners.names());

    // A heading such as "address from form" may mean either side, so the names beside it must not be paid in its place.
    // If they stand for the same addresses, both readings agree.
    let with_addresses = Vec::from_iter(candidates.iter().filter(|column| column.has_addresses));
    if let [addresses] = with_addresses[..]
        && let Err(unclear) = check_heading(addresses.heading)
    {
        let is_confirmed = columns.iter().any(|names| has_same_recipients(names, addresses, owners));
        return if is_confirmed { Ok(addresses.index) } else { Err(unclear) };
    }

    let chosen = decide(candidates, fit_as_recipient, "address")?;
    let chosen = chosen.ok_or("no column has recipients: call one 'address'")?;
    check_heading(chosen.heading)?;
    Ok(chosen.index)
}

fn find_candidates<'a>(columns: &'a [Column<'a>]) -> Vec<&'a Column<'a>> {
    let mut candidates = Vec::from_iter(columns.iter().filter(|column| fit_as_recipient(column) > Fit::RuledOut));
    let has_addresses = candidates.iter().any(|column| column.has_addresses);

    // The recipients' names may all be misspelt. Those of other people must not take their place.
    let others = || candidates.iter().filter(|column| !has_word(column.heading, &[AMOUNT, IDENTIFIER, "pay"]));
    let people = others().find(|column| has_word(column.heading, &[RECIPIENT, ACCOUNT, NAME, PERSON]));
    let first_text = others().find(|column| column.has(|cell| !looks_like_date(cell) && !looks_like_number(cell)));
    let people = people.or(first_text).map(|column| column.index);

    candidates.retain(|column| match column.has_known_names {
        _ if fit_as_recipient(column) == Fit::Plain || column.has_addresses => true,
        true => !has_addresses || has_word(column.heading, &[RECIPIENT]),
        false => !has_addresses && Some(column.index) == people,
    });
    candidates
}

/// Removes the columns that only describe the recipients of another column, such as their names or their streets.
fn remove_labels(candidates: &mut Vec<&Column>, names: &Names) {
    let has_only_known_names =
        |column: &Column| column.has_known_names && column.cells.iter().all(|cell| is_known_name(cell, names));

    if candidates.iter().any(|column| column.has_addresses && is_bare(column.heading)) {
        candidates.retain(|column| column.has_addresses && !suggests_payer_or_note(column.heading));
    } else if candidates.iter().any(|column| fit_as_recipient(column) == Fit::Plain && has_only_known_names(column)) {
        candidates.retain(|column| column.has_addresses || column.has_known_names);
    }
}

/// Fails if the heading of a candidate has a word for the payer or for a note too.
fn check_heading(heading: &str) -> Result<(), String> {
    if has_word(heading, &[NOTE]) {
        Err(format!("'{heading}' may be only a note: call it 'note' or 'address'"))
    } else if has_word(heading, &[PAYER, ORIGIN]) && !heading.eq_ignore_ascii_case("received by") {
        Err(format!("'{heading}' may be the payer: call it 'sender' or 'address'"))
    } else {
        Ok(())
    }
}

fn has_same_recipients(names: &Column, addresses: &Column, owners: &Owners) -> bool {
    let is_same = |(name, address): (&&str, &&str)| {
        address.parse::<PaymentRequest>().is_ok_and(|request| is_name_of(name, &request.address, owners))
    };
    fit_as_recipient(names) > Fit::RuledOut && names.cells.iter().zip(&addresses.cells).all(is_same)
}

/// A person of the local testnet has many addresses.
pub fn is_name_of(cell: &str, address: &Address, owners: &Owners) -> bool {
    let names = owners.names();
    let named = cell.parse().map(|name| names.addresses_of(&name)).unwrap_or_default();
    named.contains(&address) || owners.of(&address.lock).is_some_and(|owner| names.addresses_of(owner) == named)
}

pub fn fit_as_recipient(column @ Column { heading, .. }: &Column) -> Fit {
    // A period has a column `to` too, and an amount may be `to pay`.
    let has_other_sense = heading.eq_ignore_ascii_case(if column.has(looks_like_date) { "to" } else { "to pay" });

    if is_ruled_out(column) {
        Fit::RuledOut
    } else if has_word(heading, &[RECIPIENT]) && is_bare(heading) && !has_other_sense {
        Fit::Plain
    } else if has_word(heading, &[RECIPIENT, ACCOUNT]) || column.has_addresses {
        Fit::Possible
    } else {
        Fit::Unknown
    }
}

/// Whether a heading says no more than "address", unlike "refund address".
fn is_bare(heading: &str) -> bool {
    count_others(heading, &[RECIPIENT, ACCOUNT, POSSESSIVE, "pay paid payment payout send tally"]) == 0
}

/// Whether a column is for the payer or for a note.
fn is_ruled_out(column @ Column { heading, .. }: &Column) -> bool {
    let is_note = has_word(heading, &[NOTE]);
    let has_recipients = column.has_addresses || (column.has_known_names && !is_note);
    if has_recipients && may_be_remark(heading) {
        return false;
    }
    suggests_payer_or_note(heading)
}

fn suggests_payer_or_note(heading: &str) -> bool {
    // A long heading may mean either side: "paid from wallet address".
    let names_payer = has_word(heading, &[PAYER, ORIGIN]) && count_others(heading, &[PAYER, ORIGIN, POSSESSIVE]) < 3;
    has_word(heading, &[NOTE])
        || (names_payer && !heading.eq_ignore_ascii_case("received by"))
        || words(heading) == ["de"]
}

/// Whether a word such as "from" or "note" may be a remark on the recipients' addresses.
///
/// It may in "address from form", "wallet (see note)" and "our student's address". It may not in "sent from wallet",
/// "from my wallet" and "address from".
fn may_be_remark(heading: &str) -> bool {
    let words = words(heading);
    let is_address = |word: &String| is_among(word, &[RECIPIENT, ACCOUNT]);
    let Some(index) = words.iter().position(|word| is_among(word, &[PAYER, ORIGIN, NOTE])) else { return false };
    if !words.iter().any(is_address) || is_among(&words[index], &[PAYER]) {
        return false;
    }

    let follows_address = words[..index].iter().any(is_address) && index + 1 < words.len();
    follows_address || has_word(heading, &[NOTE, PERSON, POSSESSIVE])
}
