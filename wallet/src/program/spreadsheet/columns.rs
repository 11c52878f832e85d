//! Finds the columns of recipients and amounts. Cells and headings give the candidates, and [`decide`](super::candidates::decide) chooses.
//!
//! Addresses, links and known names may be the recipients, and anything that reads as a number may be the amounts. A
//! plain heading, such as `address`, `to`, `amount` or `total`, always makes a candidate, whose bad cells are errors. A
//! heading for the payer, a note, another unit or another number rules a column out. A name beside an address is its
//! label. If the name has a heading for recipients, the address needs a bare one, such as `address` or `wallet`.
//!
//! | headings | result |
//! |---|---|
//! | `sender,receiver,amount`, `Name,Wallet,amount`, `address,price,total` | paid |
//! | `recipient,address,amount` | paid, unless a known name stands for another address |
//! | `payee,refund address,amount`, `address,total,net` | refused: two headings could mean the same |
//! | `name,address from form,amount` | refused: it may be the payer's address, unless the names stand for it |
//! | `address,hours,wage`, `address,price (EUR),total` | refused: the amount may be for one hour, or in euros |
//! | `student,tutor,amount`, with a known name as the tutor | refused: the students may be misspelt recipients |
//! | `from,amount`, `address,amount (EUR)` | refused: the only candidate is ruled out |

use tally_primitives::address::Address;
use tally_primitives::owners::Owners;

use super::amount_column::{find_amounts, note_unpaid_numbers};
use super::candidates::{Column, Fit};
use super::cells::{is_known_name, is_other_unit, looks_like_address};
use super::recipient_column::{find_recipients, fit_as_recipient, is_name_of};
use super::table::TableRow;
use super::titles::check_unit;
use super::words::{NAME, NOTCH, NOTE, ORIGIN, PAYER, PERSON, RECIPIENT, UNIT, has_word};
use crate::ledger::Label;
use crate::program::Notices;

/// Where the parts of a payment are in a row.
pub struct Columns {
    pub address: usize,
    /// `None` if the amounts are in the links.
    pub amount: Option<usize>,
    pub label: Option<usize>,
    pub is_in_notches: bool,
    names: Vec<NameColumn>,
}

/// A column beside the recipients that says who they are.
struct NameColumn {
    index: usize,
    /// Whether its heading, such as `payee`, says that these people are paid.
    names_recipient: bool,
}

impl Columns {
    pub const USUAL: Columns =
        Columns { address: 0, amount: Some(1), label: Some(2), is_in_notches: false, names: Vec::new() };

    pub fn named(heading: &TableRow, rows: &[TableRow], owners: &Owners, notices: &Notices) -> Result<Columns, String> {
        let count = rows.iter().map(|row| row.cells.len()).fold(heading.cells.len(), usize::max).min(heading.width);
        let mut others = Vec::from_iter((0..count).map(|index| Column::new(index, heading, rows, owners.names())));

        let recipients = others.remove(find_recipients(&others, owners)?);
        let amount = find_amounts(&others, &recipients, notices)?;
        let amounts = others.extract_if(.., |column| Some(column.index) == amount).next();

        let is_in_notches = amounts.as_ref().is_some_and(|column| has_word(column.heading, &[NOTCH]));
        check_units(&recipients, &others, is_in_notches)?;
        note_unpaid_numbers(amounts.as_ref(), &others, notices);

        others.retain(|column| !has_word(column.heading, &[PAYER, ORIGIN]));
        let label = find_label(&others);
        let names = others.iter().filter_map(NameColumn::of).collect();
        Ok(Columns { address: recipients.index, amount, label, is_in_notches, names })
    }

    /// Compares a row's address with the known names beside it. If they differ, one of the two is out of date, or
    /// another person has the same name.
    pub fn check_names(
        &self,
        row: &TableRow,
        paid: &Address,
        owners: &Owners,
        notices: &Notices,
    ) -> Result<(), String> {
        if !looks_like_address(row.cell(self.address)) {
            return Ok(());
        }

        for column in &self.names {
            let name = row.cell(column.index);
            if !is_known_name(name, owners.names()) || is_name_of(name, paid, owners) {
                continue;
            }

            let problem = format!("'{name}' is this wallet's name for another address than {paid}");
            if column.names_recipient {
                return Err(format!("{problem}: correct one of them, or call the column of names 'label'"));
            }
            notices.warning(row.error(format_args!("{problem}. The wallet pays the address in the table")));
        }
        Ok(())
    }
}

impl NameColumn {
    fn of(column: &Column) -> Option<NameColumn> {
        let names_recipient = has_word(column.heading, &[RECIPIENT]);
        let names_people = names_recipient || has_word(column.heading, &[NAME, PERSON]);
        let is_meant = names_people && fit_as_recipient(column) > Fit::RuledOut;
        is_meant.then_some(NameColumn { index: column.index, names_recipient })
    }
}

/// Fails if the other columns name a unit that the amounts do not have.
fn check_units(recipients: &Column, others: &[Column], is_in_notches: bool) -> Result<(), String> {
    for column in others {
        let is_unit = has_word(column.heading, &[UNIT]) && column.has(|cell| !cell.eq_ignore_ascii_case("tally"));
        let is_label = has_word(column.heading, &[NOTE, NAME]) || fit_as_recipient(column) == Fit::Plain;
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
    let label = label.or(columns.iter().find(|column| fit_as_recipient(column) == Fit::Plain && has_labels(column)));
    let label = label.or(columns.iter().find(|column| Some(column.index) == Columns::USUAL.label));
    label.map(|column| column.index)
}
