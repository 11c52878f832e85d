mod amount_column;
mod columns;
mod generated;

use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_wallet_core::plan::{SendAmount, most_recipients};

use super::table::read_rows;
use super::{Payee, parse};
use crate::Notices;

fn address(number: u8) -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([number; 32]))
}

/// The amounts in notches, and the labels.
fn paid(text: &str) -> Result<Vec<(u64, Option<String>)>, String> {
    let payees = parse(text, &Params::devnet(), &Default::default(), &Default::default())?;
    let shown = |payee: Payee| {
        let SendAmount::Exactly(amount) = payee.amount else { panic!("{payee:?}") };
        (amount.to_notches(), payee.label.map(|label| label.to_string()))
    };
    Ok(payees.into_iter().map(shown).collect())
}

#[test]
fn every_saved_form_pays_the_same() {
    let (anna, bob) = (address(1), address(2));
    let expected = Ok(vec![(1_250_000_000, Some("Anna, May".to_owned())), (300_000_000, None)]);
    for text in [
        format!("{anna},12.5,\"Anna, May\"\n{bob},3\n"),
        format!("address,amount,label\n{anna},12.5,\"Anna, May\"\n{bob},3,\n"),
        format!("Adresse;Betrag;Name\r\n{anna};12,50;Anna, May\r\n{bob};3;\r\n;;\r\n"),
        format!("{anna}\t1250000000notch\tAnna, May\n{bob}\t3"),
        format!("tallystick:{anna}?amount=12.5;;Anna, May\n{bob};3"),
    ] {
        assert_eq!(paid(&text), expected, "{text}");
    }
}

#[test]
fn columns_are_found_by_their_headings() {
    let anna = address(1);
    for text in [
        format!("address,invoice,amount,label\n{anna},417,2.5,Anna"),
        format!("Name;Amount (TALLY);Invoice 2;Address\nAnna;2,5;417;{anna}"),
        format!(",recipient,amount to pay,note\n0,{anna},2.5,Anna"),
        format!("address,notches,label\n{anna},250000000,Anna"),
        format!("address,Amount in notches,who\n{anna},250000000notch,Anna"),
        format!("sender,to,value,currency,name\n{},{anna},2.5,TALLY,Anna", address(2)),
        format!("Empfänger;Lohn;Wer\n{anna};2,5;Anna"),
        format!("Dirección,Importe,Nombre\n{anna},2.5,Anna"),
        format!("link,invoice,name\ntallystick:{anna}?amount=2.5,2024,Anna"),
    ] {
        assert_eq!(paid(&text), Ok(vec![(250_000_000, Some("Anna".to_owned()))]), "{text}");
        assert_eq!(
            parse(&text, &Params::devnet(), &Default::default(), &Default::default()).unwrap()[0].address,
            anna,
            "{text}"
        );
    }
}

#[test]
fn unclear_columns_are_refused() {
    let anna = address(1);
    for (text, message) in [
        (format!("old,new,amount\n{anna},{},1", address(2)), "both 'old' and 'new' may be the address"),
        (format!("address,amount,unit\n{anna},1000,notches"), "names another unit"),
        (format!("address,notches\n{anna},1000.5"), "not a whole number of notches"),
        (format!("{anna},417,2.5"), "both '417' and '2.5' may be the amount"),
        (format!("{anna};417;3"), "both '417' and '3' may be the amount"),
    ] {
        let error = parse(&text, &Params::devnet(), &Default::default(), &Default::default()).unwrap_err();
        assert!(error.contains(message), "{text}: {error}");
    }
}

#[test]
fn a_clear_point_separates_decimals() {
    let anna = address(1);
    for text in [format!("{anna},1.234"), format!("{anna};1.2340"), format!("{anna},1.234\n{anna},1.234")] {
        assert_eq!(paid(&text).map(|paid| paid[0].0), Ok(123_400_000), "{text}");
    }
}

#[test]
fn an_amount_with_one_reading_is_paid() {
    let notches = |amount: &str| paid(&format!("{};{amount}", address(1))).map(|paid| paid[0].0);

    for amount in ["1,200.50", "1.200,50", "1 200,50", "1\u{202f}200,5", "1'200.50", "1,200.500", "1200,500"] {
        assert_eq!(notches(amount), Ok(120_050_000_000), "{amount}");
    }
    for amount in ["12,50 TALLY", "12,5tally", "12.5000000000", "1.250.000.000 notches", "1250000000,00notch"] {
        assert_eq!(notches(amount), Ok(1_250_000_000), "{amount}");
    }
}

#[test]
fn a_refused_amount_gets_its_true_reason() {
    for (amount, reason) in [
        ("1.500", "in two ways: write 1500, or 1.5000"),
        ("1.500 TALLY", "in two ways: write 1500 TALLY, or 1.5000 TALLY"),
        ("600,000 notches", "in two ways: write 600000 notches, or 600 notches"),
        ("1.500notch", "not a whole number of notches, unless it means 1500notch"),
        ("1 2,500", "do not divide it into thousands"),
        ("1,20,0.5", "do not divide it into thousands"),
        ("12 5", "do not divide it into thousands"),
        ("1.200 500", "do not divide it into thousands"),
        ("0,200.50", "do not divide it into thousands"),
        ("600,5 notches", "not a whole number of notches"),
        ("33,3333333333333", "round it"),
        ("12,50 EUR", "its unit is neither TALLY nor notch"),
        ("-12,50", "a minus sign"),
    ] {
        let error = paid(&format!("{};{amount}", address(1))).unwrap_err();
        assert!(error.contains(reason), "{amount}: {error}");
    }
}

#[test]
fn every_mistake_names_its_line() {
    let (anna, bob) = (address(1), address(2));
    let mistyped = anna.to_string().replace('1', "b");
    let foreign = Address::new(Params::testnet().address_prefix, anna.lock);
    let cases = [
        (format!("{anna},1\n{mistyped},1\n"), "line 2: "),
        (format!("{mistyped},1\n{anna},1\n"), "line 1: "),
        (format!("address,amount\n{foreign},1\n"), "line 2: "),
        (format!("{anna},1\n\n{bob}\n"), "line 3: there is no amount"),
        (format!("{anna},0.000001\n"), "line 1: 0.00000100 TALLY is too little"),
        ("address,amount\nAnna,1\n".to_owned(), "line 2: 'Anna' is not an address: addresses begin like dtally1q"),
        (format!("Anna,1,{anna}\n"), "line 1: the address is not in the first column"),
        (format!("{anna},1.25E-05\n"), "line 1: '1.25E-05' is not an amount: it has an exponent"),
        (format!("{anna};1,25E-05\n"), "line 1: '1,25E-05' is not an amount: it has an exponent"),
        (format!("{anna};1,234\n"), "line 1: '1,234' can be read in two ways"),
        (format!("{anna};12,5\n{bob};1.234\n"), "line 2: '1.234' can be read in two ways: write 1234, or 1.2340"),
        (format!("{anna}\t1.234\n"), "line 1: '1.234' can be read in two ways"),
        (format!("{anna},1\n,15.5\n"), "line 2: there is no recipient"),
        (format!("{anna} 1.5\n"), &format!("line 1: '{anna} 1.5' is one cell")),
        (format!("{anna},12,5\n"), "line 1: '12,5' may be one amount"),
        (format!("address,amount\n{anna},12,5\n"), "line 2: more cells"),
        (format!("{anna},max\n{bob},max\n"), "line 2: only one of several recipients can get max"),
        (format!("{anna},1\n{bob},x1\n{bob},\n{bob},x2\n"), "line 2: 'x1' is not an amount"),
        (format!("{anna},1,\"rent\n{bob},1\n"), "the quotation mark on line 1"),
        ("address,amount\n".to_owned(), "it has no recipients"),
        ("recipient,address,amount\n".to_owned(), "it has no recipients"),
    ];
    for (text, message) in cases {
        let error = parse(&text, &Params::devnet(), &Default::default(), &Default::default()).unwrap_err();
        assert!(error.starts_with(message), "{text}: {error}");
    }
    let error = parse("x1,1\nx2,1\nx3,1\n", &Params::devnet(), &Default::default(), &Default::default()).unwrap_err();
    assert!(error.ends_with("(lines 2, 3 are also wrong)"), "{error}");
}

#[test]
fn titles_above_the_headings_are_skipped() {
    let anna = address(1);
    for text in [
        format!("Wages\naddress,amount,label\n{anna},2.5,Anna"),
        format!("Wages, May 2026;;\n;;\nDate;31.05.2026;\nAdresse;Betrag;Name\n{anna};2,5;Anna"),
        format!("Wages,May\nTotal amount,due soon\naddress,amount,label\n{anna},2.5,Anna"),
        format!("Tally payouts\n2026\n31.05.2026,final\naddress,amount,label\n{anna},2.5,Anna"),
        format!("Payroll May, amounts in TALLY;\nTotal;1234,50\naddress;amount;label\n{anna};2,5;Anna"),
        format!("Payroll, amounts in TALLY\nMay 31, 2026\naddress\tamount\tlabel\n{anna}\t2.5\tAnna"),
        format!("Total amount\n1234,50\naddress;amount;label\n{anna};2,5;Anna"),
        format!("Löhne\nEmpfänger;Lohn;Wer\n{anna};2,5;Anna"),
        format!("Amounts to pay\t\t\naddress\tamount\tlabel\n{anna}\t2.5\tAnna"),
    ] {
        assert_eq!(paid(&text), Ok(vec![(250_000_000, Some("Anna".to_owned()))]), "{text}");
    }
}

#[test]
fn no_payment_is_skipped_as_a_title() {
    let anna = address(1);
    let names = Names(vec![("bob".parse().unwrap(), address(2))]).into();
    let mistyped = anna.to_string().replace('1', "b");
    let refusal = |text: &str| parse(text, &Params::devnet(), &names, &Default::default()).unwrap_err();

    let link = format!("tallystick:{anna}?amount=1");
    for first in [&format!("{anna},1"), &format!("{mistyped},1"), &format!("pay {anna} too"), &link, "Bob,1", "bob 1"] {
        let error = refusal(&format!("Wages\n{first}\naddress,amount\n{anna},2"));
        assert!(error.starts_with("line 2: this row names a recipient"), "{first}: {error}");
    }

    // Without headings, nothing says where the payments begin.
    assert!(refusal(&format!("Carl,1\n{anna},2")).starts_with("line 1: 'Carl' is not an address"));
    assert!(refusal(&format!("Wages\naddress,amount\nCarl,five\n{anna},2")).starts_with("line 3: 'Carl'"));
}

#[test]
fn a_title_with_another_unit_is_refused() {
    let anna = address(1);
    for title in ["All amounts in EUR", "Currency,usd", "Wages (€)", "In ₹", "＄", "All amounts in notches"] {
        let error = paid(&format!("May\n{title}\naddress,amount\n{anna},600")).unwrap_err();
        assert!(error.starts_with("line 2: the title '"), "{title}: {error}");
    }

    for headings in ["address,amount,All amounts in EUR", "Payroll in EUR,amount"] {
        assert!(paid(&format!("{headings}\n{anna},250")).unwrap_err().starts_with("line 1: the title '"), "{headings}");
    }

    for table in [format!("address,notches\n{anna},600"), format!("address,amount\n{anna},600notch")] {
        assert_eq!(paid(&format!("All amounts in notches\n{table}")), Ok(vec![(600, None)]));
    }
}

#[test]
fn an_earlier_table_is_not_a_title() {
    for amount in ["5", "max", "\"1,234.50\""] {
        let error = paid(&format!("name,amount\ncarl,{amount}\n\nrecipient,amount\n{},3", address(1))).unwrap_err();
        assert!(error.starts_with("line 2: this row has an amount"), "{error}");
    }

    for earlier in ["employee;amount\ncarl;5", "employee\tamount\ncarl\t5"] {
        let error = paid(&format!("{earlier}\naddress,amount\n{},3", address(1))).unwrap_err();
        assert!(error.starts_with("line 2: this row has an amount"), "{error}");
    }
}

#[test]
fn the_note_quotes_a_skipped_title() {
    let text = format!("Wages #3 in Europe,100 %,,\naddress,amount\n{},1", address(1));
    let notices = Notices::default();

    let (_, notes) = notices.collect(|| parse(&text, &Params::devnet(), &Default::default(), &notices).unwrap());
    assert_eq!(notes, ["note: line 1 is skipped, because it is above the headings: 'Wages #3 in Europe,100 %'"]);
}

/// Reading on would end at the open quotation mark.
#[test]
fn a_wrong_file_is_not_read_whole() {
    let payment = format!("{},1\n", address(1));
    for (text, message) in [
        (payment.repeat(3_000), "do not fit into one transaction"),
        ("a\n".repeat(3_000), "10, 11 and more are also wrong)"),
        ("a,".repeat(300), "line 1 has more than 256 columns"),
        ("a ".repeat(40_000), "line 1 is too long"),
    ] {
        let error = paid(&format!("{text}\n\"")).unwrap_err();
        assert!(error.contains(message), "{error}");
    }

    let empty = ",".repeat(16_382);
    assert_eq!(paid(&format!("address,amount{empty}\n{},1{empty}", address(1))), Ok(vec![(100_000_000, None)]));
}

#[test]
fn a_total_is_named_as_one() {
    let anna = address(1);
    for text in [
        format!("address,amount\n{anna},2.5\nTotal,2.5"),
        format!("Name;Adresse;Betrag\nAnna;{anna};2,5\nSumme:;;2,5"),
        format!("{anna},1\n{anna},1\nTOTAL,2"),
    ] {
        assert_eq!(paid(&text), Err("line 3: this row is a total, not a payment: remove it".to_owned()), "{text}");
    }
}

#[test]
fn too_many_recipients_are_refused() {
    let line = format!("{},1\n", address(1));
    assert!(
        parse(&line.repeat(most_recipients()), &Params::devnet(), &Default::default(), &Default::default()).is_ok()
    );
    let error = parse(&line.repeat(most_recipients() + 1), &Params::devnet(), &Default::default(), &Default::default())
        .unwrap_err();
    assert!(error.contains("do not fit into one transaction"), "{error}");
}

fn cells(text: &str) -> Vec<(usize, Vec<String>)> {
    read_rows(text, None, usize::MAX).unwrap().rows.into_iter().map(|row| (row.line, row.cells)).collect()
}

fn row(line: usize, cells: &[&str]) -> (usize, Vec<String>) {
    (line, cells.iter().map(|cell| (*cell).to_owned()).collect())
}

#[test]
fn every_separator_of_spreadsheets_is_understood() {
    let expected = [row(1, &["address", "amount"]), row(2, &["a", "1.5"])];
    let texts = [
        "address,amount\na,1.5\n",
        "address;amount\r\na;1.5\r\n",
        "address\tamount\ra\t1.5\r",
        "address, amount\n a , 1.5 \n,\n\n",
    ];
    for text in texts {
        assert_eq!(cells(text), expected, "{text:?}");
    }
    assert_eq!(cells("sep=;\r\na;1,5\r\n"), [row(2, &["a", "1,5"])]);
}

#[test]
fn quoted_cells_hold_anything() {
    let text = "a,1,\"rent, \"\"May\"\"\"\n\"b\",2,\"two\nlines\"\nc,3,5\" pipe\n";
    let expected =
        [row(1, &["a", "1", "rent, \"May\""]), row(2, &["b", "2", "two\nlines"]), row(4, &["c", "3", "5\" pipe"])];
    assert_eq!(cells(text), expected);
    assert_eq!(
        read_rows("a,1\nb,\"2\nc,3\n", None, usize::MAX).err().unwrap(),
        "the quotation mark on line 2 is never closed"
    );
}
