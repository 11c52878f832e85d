//! Finds the column of the recipients.

use tally_primitives::names::Names;

use super::candidates::{Column, Fit, decide};
use super::cells::{is_known_name, looks_like_address, looks_like_date, looks_like_number};
use super::words::{ACCOUNT, AMOUNT, IDENTIFIER, NAME, NOTE, PAYER, PERSON, RECIPIENT, count_others, has_word, words};

pub fn find_recipients(columns: &[Column], names: &Names) -> Result<usize, String> {
    let mut candidates = Vec::from_iter(columns.iter().filter(|column| fit_as_recipient(column) > Fit::RuledOut));
    let has_addresses = candidates.iter().any(|column| column.has(looks_like_address));

    // The recipients' names may all be misspelt. Those of other people must not take their place.
    let others = || candidates.iter().filter(|column| !has_word(column.heading, &[AMOUNT, IDENTIFIER, "pay"]));
    let people = others().find(|column| has_word(column.heading, &[RECIPIENT, ACCOUNT, NAME, PERSON]));
    let first_text = others().find(|column| column.has(|cell| !looks_like_date(cell) && !looks_like_number(cell)));
    let people = people.or(first_text).map(|column| column.index);

    candidates.retain(|column| match column.has(|cell| is_known_name(cell, names)) {
        _ if fit_as_recipient(column) == Fit::Plain || column.has(looks_like_address) => true,
        true => !has_addresses || has_word(column.heading, &[RECIPIENT]),
        false => !has_addresses && Some(column.index) == people,
    });
    let chosen =
        decide(candidates, fit_as_recipient, "address")?.ok_or("no column has recipients: call one 'address'")?;

    // A long heading may mean either side: "paid from wallet address", "address from the application form".
    if has_word(chosen.heading, &[PAYER]) && words(chosen.heading).len() > 2 {
        return Err(format!("'{}' may be the payer: call it 'sender' or 'address'", chosen.heading));
    }
    Ok(chosen.index)
}

fn fit_as_recipient(column @ Column { heading, .. }: &Column) -> Fit {
    let names_payer = has_word(heading, &[PAYER]) && count_others(heading, &[PAYER, "s of"]) < 3;
    let names_payer = (names_payer && !heading.eq_ignore_ascii_case("received by")) || words(heading) == ["de"];
    let is_bare = count_others(heading, &[RECIPIENT, ACCOUNT, "pay paid payment payout send tally"]) == 0;
    // A period has a column `to` too, and an amount may be `to pay`.
    let has_other_sense = heading.eq_ignore_ascii_case(if column.has(looks_like_date) { "to" } else { "to pay" });

    if has_word(heading, &[NOTE]) || names_payer {
        Fit::RuledOut
    } else if has_word(heading, &[RECIPIENT]) && is_bare && !has_other_sense {
        Fit::Plain
    } else if has_word(heading, &[RECIPIENT, ACCOUNT]) || column.has(looks_like_address) {
        Fit::Possible
    } else {
        Fit::Unknown
    }
}
