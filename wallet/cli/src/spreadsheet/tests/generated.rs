//! Payments are written as a table among other columns. The reader finds exactly these payments, or refuses.

use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use proptest::test_runner::RngSeed;
use tally_present::names::Names;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_testing::rounds;

use super::{SendAmount, address, parse};
use crate::Notices;

/// The first one pays, and the number of an address is the index here.
const PEOPLE: [&str; 4] = ["alice", "bob", "carol", "dave"];
const SPOILT_CELLS: [&str; 7] = ["", "bbo", "n/a", "1,20.50", "-3", "5 EUR", "dtally1qcutoff"];

#[derive(Clone, Copy, Debug)]
struct Payment {
    person: u8,
    hundredths: u64,
}

#[derive(Clone, Copy, Debug)]
enum Content {
    Name,
    Address,
    Amount,
    PayersAddress,
    Text(&'static str),
}

#[derive(Clone, Debug)]
struct Column {
    heading: &'static str,
    content: Content,
}

#[derive(Debug)]
struct Table {
    title: &'static str,
    separator: &'static str,
    columns: Vec<Column>,
    payments: Vec<Payment>,
}

impl Table {
    fn cells(&self) -> Vec<String> {
        let point = if self.separator == ";" { ',' } else { '.' };
        let cell = |payment: &Payment, column: &Column| match column.content {
            Content::Name => PEOPLE[usize::from(payment.person)].to_owned(),
            Content::Address => address(payment.person).to_string(),
            Content::Amount => format!("{}{point}{:02}", payment.hundredths / 100, payment.hundredths % 100),
            Content::PayersAddress => address(0).to_string(),
            Content::Text(text) => text.to_owned(),
        };
        self.payments.iter().flat_map(|payment| self.columns.iter().map(|column| cell(payment, column))).collect()
    }

    /// Panics if the table pays anything else than its payments.
    fn pay(&self, cells: &[String]) -> Result<(), String> {
        let headings = Vec::from_iter(self.columns.iter().map(|column| column.heading)).join(self.separator);
        let between = format!("\"{}\"", self.separator);
        let rows = Vec::from_iter(cells.chunks(self.columns.len()).map(|row| format!("\"{}\"", row.join(&between))));
        let text = format!("{}\n{headings}\n{}", self.title, rows.join("\n"));

        let names = Names((0..).zip(PEOPLE).map(|(number, name)| (name.parse().unwrap(), address(number))).collect());
        let notices = Notices::default();
        let payees = notices.collect(|| parse(&text, &Params::devnet(), &names.into(), &notices)).0?;

        let amount = |payment: &Payment| SendAmount::Exactly(Amount::from_notches(payment.hundredths * 1_000_000));
        let expected = Vec::from_iter(self.payments.iter().map(|payment| (address(payment.person), amount(payment))));
        assert_eq!(Vec::from_iter(payees.into_iter().map(|payee| (payee.address, payee.amount))), expected, "{text}");
        Ok(())
    }
}

/// Each of the headings with each of the contents.
fn columns(headings: &'static str, contents: &[Content]) -> Vec<Column> {
    headings.split(',').flat_map(|heading| contents.iter().map(move |&content| Column { heading, content })).collect()
}

/// Tables with one of the headings for recipients, one for amounts, and further columns, which may include `rivals`.
fn tables(recipients: &'static str, amounts: &'static str, rivals: Vec<Column>) -> impl Strategy<Value = Table> {
    let further = [
        columns("from,sender,Payer address,approved by", &[Content::Text("alice"), Content::PayersAddress]),
        columns("FromAccount,Address of the sender", &[Content::Text("alice"), Content::PayersAddress]),
        columns("date,Sat,2027-01-02", &["2027-01-02", "02.01.2027", "Sat"].map(Content::Text)),
        columns("invoice,No.,hours,total (EUR)", &["7", "1,200.50"].map(Content::Text)),
        rivals,
    ];
    let recipient = select(columns(recipients, &[Content::Name, Content::Address]));
    let amount = select(columns(amounts, &[Content::Amount]));
    let all = (recipient, amount, subsequence(further.concat(), 0..5))
        .prop_map(|(recipient, amount, further)| [vec![recipient, amount], further].concat())
        .prop_shuffle();

    let payment = (1..4_u8, 1..500_000_u64).prop_map(|(person, hundredths)| Payment { person, hundredths });
    let title = select(&["", "Sat 2 Jan 2027", "Bitcoin course"]);
    (title, select(&[",", ";", "\t"]), all, prop::collection::vec(payment, 1..4))
        .prop_map(|(title, separator, columns, payments)| Table { title, separator, columns, payments })
}

fn plain_tables() -> impl Strategy<Value = Table> {
    let tutors = columns("tutor", &[Content::Text("alice")]);
    tables("address,to,Receiver,pay to,Empfänger", "amount,Amount (TALLY),Betrag,TALLY", tutors)
}

fn unclear_tables() -> impl Strategy<Value = Table> {
    let totals = columns("total,running total,subtotal,price,fee,room", &["7", "1,200.50"].map(Content::Text));
    let rivals = [totals, columns("tutor", &[Content::Text("alice")])];
    tables("address,payee,name,Wallet,new address", "amount,sum,net amount,to pay,payout,TALLY", rivals.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(rounds(2_000)) })]

    #[test]
    fn plain_headings_and_good_cells_are_paid(table in plain_tables()) {
        prop_assert_eq!(table.pay(&table.cells()), Ok(()));
    }

    #[test]
    fn no_table_pays_anything_else(
        table in prop_oneof![plain_tables(), unclear_tables()],
        spoilt in prop::option::of((any::<Index>(), select(&SPOILT_CELLS))),
    ) {
        let mut cells = table.cells();
        if let Some((index, text)) = spoilt {
            *index.get_mut(&mut cells) = text.to_owned();
        }
        let _refusal = table.pay(&cells);
    }
}
