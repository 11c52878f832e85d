use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;

use super::{Payee, parse};
use crate::payments::plan::{SendAmount, most_recipients};

fn address(number: u8) -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([number; 32]))
}

/// The amounts in notches, and the labels.
fn paid(text: &str) -> Result<Vec<(u64, Option<String>)>, String> {
    let payees = parse(text, &Params::devnet())?;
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
fn a_clear_point_separates_decimals() {
    let anna = address(1);
    for text in [format!("{anna},1.234"), format!("{anna};1.2340"), format!("{anna},1.234\n{anna},1.234")] {
        assert_eq!(paid(&text).map(|paid| paid[0].0), Ok(123_400_000), "{text}");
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
        (format!("name,amount,address\nAnna,1,{anna}\n"), "line 2: the address is not in the first column"),
        (format!("{anna},1.25E-05\n"), "line 1: '1.25E-05' is a rounded number"),
        (format!("{anna};1,25E-05\n"), "line 1: '1,25E-05' is a rounded number"),
        (format!("{anna};1,234\n"), "line 1: '1,234' can be read in two ways"),
        (format!("{anna};12,5\n{bob};1.234\n"), "line 2: '1.234' can be read in two ways: write 1234, or 1.2340"),
        (format!("{anna}\t1.234\n"), "line 1: '1.234' can be read in two ways"),
        (format!("{anna},12,5\n"), "line 1: '12,5' may be one amount"),
        (format!("address,amount\n{anna},12,5\n"), "line 2: more cells"),
        (format!("{anna},max\n{bob},max\n"), "line 2: only one of several recipients can get max"),
        (format!("{anna},1\n{bob},x1\n{bob},\n{bob},x2\n"), "line 2: 'x1' is not an amount"),
        (format!("{anna},1,\"rent\n{bob},1\n"), "the quotation mark on line 1"),
        ("address,amount\n".to_owned(), "it has no recipients"),
    ];
    for (text, message) in cases {
        let error = parse(&text, &Params::devnet()).unwrap_err();
        assert!(error.starts_with(message), "{text}: {error}");
    }
    let error = parse("x1,1\nx2,1\nx3,1\n", &Params::devnet()).unwrap_err();
    assert!(error.ends_with("(lines 2, 3 are also wrong)"), "{error}");
}

#[test]
fn too_many_recipients_are_refused() {
    let line = format!("{},1\n", address(1));
    assert!(parse(&line.repeat(most_recipients()), &Params::devnet()).is_ok());
    let error = parse(&line.repeat(most_recipients() + 1), &Params::devnet()).unwrap_err();
    assert!(error.contains("do not fit into one transaction"), "{error}");
}
