//! The rule for the column of amounts. Each table that is paid means 5 TALLY for Bob.

use super::columns::pay_bob;

#[test]
fn each_heading_for_amounts_is_paid() {
    let plain = ["Amount", "TOTAL", "Betrag", "Tally", "Amount (TALLY)", "total amount due"];
    let others = ["Wage", "SALARY", "payout", "net", "Reward", "To pay", "Lohn", "Amount May 2027"];

    for heading in plain.into_iter().chain(others) {
        pay_bob(&format!("address,{heading}|BOB,5")).expect(heading);
        pay_bob(&format!("Student ID,address,invoice,due date,note,{heading}|1,BOB,2,3,4,5")).expect(heading);
    }
}

#[test]
fn an_unknown_heading_is_never_paid() {
    let unknown = ["Room", "Age", "PLN", "Nagroda", "balance", "fee", "Net weight", "amount (PLN)", "May PLN"];
    let not_money = ["invoice", "label", "hours", "total hours", "amount %", "Sat", "satoshis", "Jan 2027 SAT"];
    let foreign = ["amount (EUR)", "amount in €", "Amount due (€)", "Lohn €", "amount (Sat)", "Amount Jan 2027 (Sat)"];

    for heading in unknown.into_iter().chain(not_money).chain(foreign).chain(["amount 2027 (1000)"]) {
        let error = format!("line 1: the amounts are unclear: if '{heading}' has them in TALLY, call it 'TALLY'");
        assert_eq!(pay_bob(&format!("address,{heading}|BOB,7")), Err(error));
    }
}

#[test]
fn other_numbers_that_may_be_money_refuse() {
    let money = ["Outstanding", "Balance", "fee", "price", "net", "Reward", "Zu zahlen", "amount after tax", "amount"];
    let with_harmless_word = ["Paid to date", "year to date", "Rate per week", "Quiz #1", "Less 10%", "balance due"];

    for heading in money.into_iter().chain(with_harmless_word).chain(["room", "January", "debit"]) {
        let error = pay_bob(&format!("address,Total,{heading}|BOB,7,5")).expect_err(heading);
        assert!(error.contains(&format!("if 'Total' or '{heading}' has them in TALLY, call it 'TALLY'")), "{error}");

        pay_bob(&format!("address,TALLY,{heading}|BOB,5,7")).expect(heading);
    }
}

#[test]
fn the_error_names_each_column_of_numbers() {
    for (table, named) in [
        ("address,Total,Paid,Outstanding|BOB,50,45,5", "'Total' or 'Paid' or 'Outstanding'"),
        ("address,amount,|BOB,7,5", "'amount' or column 3"),
        ("address,total,left to pay|BOB,7,5 coins", "'total' or 'left to pay'"),
        ("address,amount,wage|BOB,7,five", "'amount' or 'wage'"),
    ] {
        let error = pay_bob(table).expect_err(table);
        assert!(error.contains(&format!("if {named} has them")), "{error}");
    }
}

#[test]
fn only_plain_headings_are_paid_beside_quantities() {
    let quantities = ["hours", "Hours worked", "total hours", "No. of items", "Stunden", "VAT %", "Fri"];
    let counters = ["", "#", "Student number", "Rechnungsnummer"];

    for heading in quantities.into_iter().chain(counters) {
        for amounts in ["amount", "Total", "Betrag"] {
            pay_bob(&format!("{heading},address,{amounts}|8,BOB,5")).expect(heading);
        }
        for amounts in ["wage", "to pay", "amount May"] {
            pay_bob(&format!("{heading},address,{amounts}|8,BOB,5")).expect_err(heading);
        }
    }
}

#[test]
fn a_total_beside_another_currency_is_refused() {
    for heading in ["price (EUR)", "amount (EUR)", "Preis in €", "USD"] {
        for amounts in ["amount", "total (TALLY)"] {
            pay_bob(&format!("address,{heading},{amounts}|BOB,9,5")).expect(heading);
        }
        for amounts in ["total", "Summe", "total due", "wage"] {
            pay_bob(&format!("address,{heading},{amounts}|BOB,9,5")).expect_err(heading);
        }
    }

    pay_bob("address,note,total|BOB,€3,5").unwrap_err();
}

#[test]
fn a_single_unit_settles_a_table() {
    pay_bob("address,amount,Notches|BOB,7,500000000").unwrap();

    // A tally may be a count.
    pay_bob("address,Tally,Reward|BOB,7,5").unwrap_err();

    for headings in ["TALLY,TALLY", "TALLY,notches"] {
        let error = pay_bob(&format!("address,{headings}|BOB,5,600")).unwrap_err();
        assert!(error.ends_with("call the wrong ones 'note'"), "{error}");
    }
}

#[test]
fn the_advice_keeps_notches_as_notches() {
    let error = pay_bob("address,amount in notches,room|BOB,600,7").unwrap_err();
    assert!(error.ends_with("call it 'TALLY', or 'notches' if they are in notches"), "{error}");
}

#[test]
fn links_are_paid_unless_numbers_compete() {
    for heading in ["invoice", "hours", "price (EUR)", "note"] {
        pay_bob(&format!("link,{heading}|tallystick:BOB?amount=5,7")).expect(heading);
    }

    for heading in ["room", "wage", "balance"] {
        let error = pay_bob(&format!("link,{heading}|tallystick:BOB?amount=5,5")).expect_err(heading);
        assert!(error.ends_with("If the links have them, call it 'note'"), "{error}");
    }
}

#[test]
fn a_link_must_agree_with_its_row() {
    for amount in ["5", "500000000notch", ""] {
        pay_bob(&format!("link,amount|tallystick:BOB?amount=5,{amount}")).expect(amount);
    }

    for table in ["link,amount|tallystick:BOB?amount=5,7", "tallystick:BOB?amount=5,7", "tallystick:BOB?amount=5,max"] {
        let error = pay_bob(table).expect_err(table);
        assert!(error.ends_with("the link asks for another amount than the row: correct one of them"), "{error}");
    }
}

#[test]
fn a_table_without_amounts_is_told_so() {
    for table in ["address|ALICE|BOB", "Wages|Students|alice|bob"] {
        let error = "it has only one column: add one for the amounts, and call it 'TALLY'";
        assert_eq!(pay_bob(table), Err(error.to_owned()));
    }

    assert_eq!(pay_bob("name,address|bob,BOB"), Err("line 2: there is no amount".to_owned()));
}
