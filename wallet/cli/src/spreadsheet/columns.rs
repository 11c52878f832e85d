//! Finds the columns of a table by its headings and its cells.

use tally_present::names::Names;
use tally_present::owners::Owners;
use tally_present::payment_request::PaymentRequest;
use tally_primitives::address::Address;
use tally_wallet_core::ledger::Label;

use super::amount_column::find_amounts;
use super::cells::{Column, is_known_name, is_other_unit, looks_like_address, looks_like_date, looks_like_number};
use super::table::TableRow;
use super::titles::check_unit;
use super::words::{ACCOUNT, AMOUNT, IDENTIFIER, NAME, NOTCH, NOTE, ORIGIN, PAYER, PEOPLE, PERSON, POSSESSIVE};
use super::words::{RECIPIENT, UNIT, count_others, has_word, is_among, words};

/// Where the parts of a payment are in a row.
pub struct Columns {
    pub address: usize,
    /// `None` if the amounts are in the links.
    pub amount: Option<usize>,
    pub label: Option<usize>,
    pub is_in_notches: bool,
    /// The columns that say who the recipients are.
    names: Vec<usize>,
}

impl Columns {
    pub const USUAL: Columns =
        Columns { address: 0, amount: Some(1), label: Some(2), is_in_notches: false, names: Vec::new() };

    pub fn named(heading: &TableRow, rows: &[TableRow], owners: &Owners) -> Result<Columns, String> {
        let count = rows.iter().map(|row| row.cells.len()).fold(heading.cells.len(), usize::max).min(heading.width);
        let mut others = Vec::from_iter((0..count).map(|index| Column::new(index, heading, rows, owners.names())));

        let recipients = others.remove(find_recipients(&others, owners)?);
        let has_links = recipients.has(|cell| cell.parse::<PaymentRequest>().is_ok_and(|link| link.amount.is_some()));
        let amount = find_amounts(&others, has_links)?;
        others.retain(|column| Some(column.index) != amount);

        let is_in_notches = amount.is_some_and(|index| has_word(heading.cell(index), &[NOTCH]));
        check_units(&recipients, &others, is_in_notches)?;

        others.retain(|column| !has_word(column.heading, &[PAYER, ORIGIN]));
        let label = find_label(&others);
        others.retain(|column| has_word(column.heading, &[RECIPIENT, NAME, PERSON, PEOPLE]) && !is_ruled_out(column));
        let names = others.iter().map(|column| column.index).collect();
        Ok(Columns { address: recipients.index, amount, label, is_in_notches, names })
    }

    /// Fails if a known name is beside another address: one of them is out of date, or two people have the same name.
    pub fn check_names(&self, row: &TableRow, paid: &Address, owners: &Owners) -> Result<(), String> {
        let mut names = self.names.iter().map(|index| row.cell(*index));
        match names.find(|name| is_known_name(name, owners.names()) && !is_name_of(name, paid, owners)) {
            Some(name) if looks_like_address(row.cell(self.address)) => Err(format!(
                "'{name}' is this wallet's name for another address: correct the row, or call that column 'label'"
            )),
            _ => Ok(()),
        }
    }
}

/// Fails if the other columns name a unit that the amounts do not have.
fn check_units(recipients: &Column, others: &[Column], is_in_notches: bool) -> Result<(), String> {
    for column in others {
        let is_unit = has_word(column.heading, &[UNIT]) && column.has(|cell| !cell.eq_ignore_ascii_case("tally"));
        let is_label = has_word(column.heading, &[NOTE, NAME]) || is_plain(column);
        let cell = column.filled_cells().find(|cell| !is_label && is_other_unit(cell, is_in_notches));
        if let Some(text) = is_unit.then_some(column.heading).or(cell) {
            return Err(format!("'{text}' names another unit than TALLY: convert the amounts"));
        }
    }

    // A title may stand beside the headings, or may have been taken for them.
    let unclear = Some(recipients).filter(|column| !has_word(column.heading, &[RECIPIENT]));
    for column in others.iter().filter(|column| column.filled_cells().next().is_none()).chain(unclear) {
        check_unit(column.heading, is_in_notches)?;
    }
    Ok(())
}

fn find_label(columns: &[Column]) -> Option<usize> {
    let has_labels = |column: &Column| column.filled_cells().all(|cell| cell.parse::<Label>().is_ok());

    let label = columns.iter().find(|column| has_word(column.heading, &[NOTE, NAME]));
    let label = label.or(columns.iter().find(|column| column.has_known_names));
    let label = label.or(columns.iter().find(|column| is_plain(column) && has_labels(column)));
    let label = label.or(columns.iter().find(|column| Some(column.index) == Columns::USUAL.label));
    label.map(|column| column.index)
}

/// Addresses, links and known names make a column a candidate, and so does a plain heading such as `address` or `to`. A
/// heading for the payer or for a note rules it out. A name beside an address is its label.
fn find_recipients(columns: &[Column], owners: &Owners) -> Result<usize, String> {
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

    // A plain heading decides, unless that of another candidate could mean the same.
    if candidates.iter().any(|column| is_plain(column)) {
        candidates.retain(|column| column.has_addresses || has_word(column.heading, &[RECIPIENT, ACCOUNT]));
    }
    match candidates[..] {
        [] => Err("no column has recipients: call one 'address'".to_owned()),
        [only] => check_heading(only.heading).map(|()| only.index),
        [one, other, ..] => {
            let is_named = candidates.iter().any(|column| column.heading.eq_ignore_ascii_case("address"));
            let wrong = if is_named { "the wrong one" } else { "the right one 'address', and the other" };
            Err(format!("both {} and {} may be the address: call {wrong} 'note'", one.name(), other.name()))
        }
    }
}

fn find_candidates<'a>(columns: &'a [Column<'a>]) -> Vec<&'a Column<'a>> {
    let mut candidates = Vec::from_iter(columns.iter().filter(|column| !is_ruled_out(column)));
    let has_addresses = candidates.iter().any(|column| column.has_addresses);

    // The recipients' names may all be misspelt. Those of other people must not take their place.
    let others = || candidates.iter().filter(|column| !has_word(column.heading, &[AMOUNT, IDENTIFIER, "pay"]));
    let people = others().find(|column| has_word(column.heading, &[RECIPIENT, ACCOUNT, NAME, PERSON]));
    let first_text = others().find(|column| column.has(|cell| !looks_like_date(cell) && !looks_like_number(cell)));
    let people = people.or(first_text).map(|column| column.index);

    candidates.retain(|column| match column.has_known_names {
        _ if is_plain(column) || column.has_addresses => true,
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
    } else if candidates.iter().any(|column| is_plain(column) && has_only_known_names(column)) {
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
    !is_ruled_out(names) && names.cells.iter().zip(&addresses.cells).all(is_same)
}

/// A person of the local testnet has many addresses.
fn is_name_of(cell: &str, address: &Address, owners: &Owners) -> bool {
    let names = owners.names();
    let named = cell.parse().map(|name| names.addresses_of(&name)).unwrap_or_default();
    named.contains(&address) || owners.of(&address.lock).is_some_and(|owner| names.addresses_of(owner) == named)
}

/// Whether a heading plainly names the recipients. A period has a column `to` too, and an amount may be `to pay`.
fn is_plain(column @ Column { heading, .. }: &Column) -> bool {
    let other_sense = if column.has(looks_like_date) { "to" } else { "to pay" };
    has_word(heading, &[RECIPIENT]) && is_bare(heading) && !heading.eq_ignore_ascii_case(other_sense)
}

/// Whether a heading says no more than "address", unlike "refund address".
fn is_bare(heading: &str) -> bool {
    count_others(heading, &[RECIPIENT, ACCOUNT, POSSESSIVE, "pay paid payment payout send tally"]) == 0
}

/// Whether a column is for the payer or for a note.
fn is_ruled_out(column @ Column { heading, .. }: &Column) -> bool {
    let has_recipients = column.has_addresses || (column.has_known_names && !has_word(heading, &[NOTE]));
    suggests_payer_or_note(heading) && !(has_recipients && may_be_remark(heading))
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
