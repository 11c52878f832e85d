//! The rule for columns. Each table means 5 TALLY for Bob. `ALICE` and `BOB` stand for addresses, and `|` ends a line.

use tally_present::names::Names;
use tally_present::owners::Owners;
use tally_primitives::params::Params;

use super::{SendAmount, address, parse};
use crate::Notices;

/// The label of the payment.
#[track_caller]
pub fn pay_bob(table: &str) -> Result<Option<String>, String> {
    let names = Names(vec![("alice".parse().unwrap(), address(1)), ("bob".parse().unwrap(), address(2))]);
    let text =
        table.replace('|', "\n").replace("ALICE", &address(1).to_string()).replace("BOB", &address(2).to_string());

    let notices = Notices::default();
    let payees = notices.collect(|| parse(&text, &Params::devnet(), &names.into(), &notices)).0?;
    let [payee] = &payees[..] else { panic!("{table}: {payees:?}") };
    assert_eq!((&payee.address, payee.amount), (&address(2), SendAmount::Exactly("5".parse().unwrap())), "{table}");
    Ok(payee.label.as_ref().map(ToString::to_string))
}

#[test]
fn clear_tables_are_paid() {
    for table in [
        "sender,receiver,amount|alice,bob,5",
        "De,Para,Valor|ALICE,bob,5",
        "Von;An;Betrag|alice;bob;5",
        "approved by,name,amount|alice,bob,5",
        "from address,to,amount|ALICE,bob,5",
        "senderAddress,name,amount|ALICE,bob,5",
        "name,pay to,amount|alice,bob,5",
        "name,amount,note|bob,5,alice",
        "department,employee,amount to pay|Sales,bob,5",
        "Name,Wallet,amount|carol,BOB,5",
        "email address,wallet,amount|bob@example.org,BOB,5",
        "address,amount (EUR),amount (TALLY)|BOB,9,5",
        "address,total hours,amount|BOB,8,5",
        "address,to pay|BOB,5",
        "address,salary,pay period|BOB,5,May",
        "SenderWallet,ReceiverName,amount|ALICE,bob,5",
        "received from,received by,amount|ALICE,bob,5",
        "No.,Kto,Kwota|1,bob,5",
        "address,note to recipient,amount|BOB,ALICE,5",
        "to,From user wallet,amount|BOB,ALICE,5",
    ] {
        pay_bob(table).expect(table);
    }
}

#[test]
fn no_spelling_of_a_heading_pays_the_sender() {
    for heading in ["Sender's wallet address", "Address of the sender", "FromAccount", "payerName", "SENDER_ADDRESS"] {
        pay_bob(&format!("name,{heading},amount|bob,ALICE,5")).expect(heading);
        pay_bob(&format!("{heading},amount|alice,5")).expect_err(heading);
    }

    for heading in ["Paid from wallet address", "Address confirmed by the employee", "address (copy from wallet)"] {
        let error = format!("line 1: '{heading}' may be the payer: call it 'sender' or 'address'");
        for name in ["bob", "bbo"] {
            assert_eq!(pay_bob(&format!("name,{heading},amount|{name},ALICE,5")), Err(error.clone()));
        }
    }
}

#[test]
fn joined_words_name_their_unit() {
    pay_bob("ToAddress,AmountNotches|BOB,500000000").unwrap();
    pay_bob("address,amountEUR,amountTALLY|BOB,7,5").unwrap();

    for table in ["address,amountEUR|BOB,7", "address,amount,CurrencyCode|BOB,7,PLN", "In mTALLY|to,amount|BOB,7"] {
        pay_bob(table).expect_err(table);
    }
}

#[test]
fn a_unit_in_a_cell_counts() {
    for (table, message) in [
        ("address,amount,units|BOB,600,notches", "'notches' names another unit"),
        ("address,amount,|BOB,7,EUR", "'EUR' names another unit"),
        ("address,amount,|BOB,7,ＥＵＲ", "names another unit"),
        ("BOB,600,notches", "'notches' may be a unit"),
        ("address,price,total|BOB,€3,6", "the amounts are unclear"),
    ] {
        let error = pay_bob(table).expect_err(table);
        assert!(error.contains(message), "{table}: {error}");
    }

    pay_bob("address,notches,|BOB,500000000,notches").unwrap();
    for table in ["address,amount,units|BOB,5,12", "address,amount,label|BOB,5,Euro", "BOB,5,Satoshi"] {
        pay_bob(table).expect(table);
    }
}

#[test]
fn not_every_text_with_digits_is_money() {
    for table in [
        "address,amount,item|BOB,5,2 books",
        "address,reward,when,who|BOB,5,2 Jan,Max Born",
        "Vorname,Adresse,Betrag|Max,BOB,5",
        "date,postal address,wallet,amount|2027-01-02,12 High Street,BOB,5",
    ] {
        pay_bob(table).expect(table);
    }
}

#[test]
fn a_name_beside_an_address_is_its_label() {
    assert_eq!(pay_bob("who,wallet,hours,amount|bob,BOB,8,5"), Ok(Some("bob".to_owned())));
    assert_eq!(pay_bob("to,amount,sender name|bob,5,alice"), Ok(None));
}

#[test]
fn a_recipient_beside_a_bare_address_is_its_label() {
    for (table, label) in [
        ("Recipient,Address,Amount|Bob Smith,BOB,5", "Bob Smith"),
        ("Payee,Wallet,Date,Amount|Bob Smith,BOB,2027-01-02,5", "Bob Smith"),
        ("Empfänger;Adresse;Lohn|Bob Schmidt;BOB;5,00", "Bob Schmidt"),
        ("Recipient name,Recipient address,Amount|Bob,BOB,5", "Bob"),
        ("Payee,Payee's address,Amount|Bob Smith,BOB,5", "Bob Smith"),
        ("Name,Address,Wallet,Wage|Bob Smith,12 High Street,BOB,5", "Bob Smith"),
        ("Recipient,Address,Amount|bob,12 High Street,5", "12 High Street"),
    ] {
        assert_eq!(pay_bob(table), Ok(Some(label.to_owned())), "{table}");
    }

    for table in ["Payee,Refund address,Amount|Bob Smith,ALICE,5", "Payee,Refund address,Amount|bob,ALICE,5"] {
        assert!(pay_bob(table).expect_err(table).contains("both 'Payee' and 'Refund address'"), "{table}");
    }
}

#[test]
fn a_name_for_another_address_names_its_row() {
    for headings in [
        "recipient,address",
        "Recipient name,Recipient address",
        "Name,Wallet",
        "student,address",
        "Mitarbeiter,Adresse",
    ] {
        let error = pay_bob(&format!("{headings},amount|carol,BOB,5|bob,ALICE,5")).expect_err(headings);
        assert!(error.starts_with("line 3: 'bob' is this wallet's name for another address"), "{error}");
    }

    // Two people may have one name.
    assert_eq!(pay_bob("label,address,amount|alice,BOB,5"), Ok(Some("alice".to_owned())));
}

#[test]
fn a_name_fits_all_addresses_of_its_person() {
    let bob = "bob".parse().unwrap();
    let mut owners = Owners::from(Names(vec![("bob".parse().unwrap(), address(2))]));
    owners.add_wallet(&bob, &[address(2).lock, address(3).lock]);

    let table = format!("recipient,address,amount\nBob,{},5", address(3));
    assert_eq!(parse(&table, &Params::devnet(), &owners, &Notices::default()).unwrap()[0].address, address(3));
}

#[test]
fn a_remark_on_addresses_never_pays_the_names() {
    for heading in
        ["Address from form", "Wallet (by email)", "Adresse von Bob", "Address (see note)", "Our student's address"]
    {
        for names in ["name", "recipient"] {
            let error = pay_bob(&format!("{names},{heading},amount|alice,BOB,5")).expect_err(heading);
            assert!(error.contains(&format!("'{heading}' may be")), "{error}");

            pay_bob(&format!("{names},{heading},amount|bob,BOB,5")).expect(heading);
        }
        pay_bob(&format!("refund address,{heading},amount|ALICE,BOB,5")).expect_err(heading);
    }

    for heading in
        ["from", "approved by", "note", "address from", "sent from wallet", "From my wallet", "Sender public address"]
    {
        pay_bob(&format!("name,{heading},amount|bob,ALICE,5")).expect(heading);
    }
}

#[test]
fn unclear_tables_are_refused() {
    for (table, message) in [
        ("from,amount|alice,5", "no column has recipients"),
        ("paid by,amount|ALICE,5", "no column has recipients"),
        ("name,to,amount|alice,bbo,5", "'bbo' is not an address"),
        ("name,to,amount|alice,808,5", "'808' is not an address"),
        ("name,wallet,amount|alice,BOBx,5", "line 2: "),
        ("address,amount,hours|BOB,five,7", "'five' is not an amount"),
        ("to,amount,note|bbo,5,total for May", "'bbo' is not an address"),
        ("address;amount|BOB;05,000", "can be read in two ways"),
        ("qp7yzx7c42vlmhrecxuwnth6dlpkm8,7|address,amount|BOB,5", "names a recipient"),
        ("address,amount (EUR),fee,total|BOB,6,1,7", "the amounts are unclear"),
        ("address,Lohn,Raum|BOB,\"1,200.50\",7", "if 'Lohn' or 'Raum'"),
        ("address,price (EUR),qty,total|BOB,3,2,6", "the amounts are unclear"),
        ("address,room,pay by Friday|BOB,7,5", "if 'room' or"),
        ("address,day rate,shifts|BOB,2.5,2", "if 'day rate' or"),
        ("address,total 2026,Jan 2027|BOB,60,5", "if 'total 2026' or"),
        ("address,total,net salary|BOB,7,5", "if 'total' or"),
        ("recipient name,approver,amount|bob,ALICE,5", "both 'recipient name' and"),
        ("student,amount,tutor|bbo,5,alice", "both 'student' and 'tutor'"),
        ("tutor,name,amount|alice,bbo,5", "both 'tutor' and 'name'"),
    ] {
        let error = pay_bob(table).expect_err(table);
        assert!(error.contains(message), "{table}: {error}");
    }
}

#[test]
fn the_advised_headings_settle_a_table() {
    for [other, right, rest, advice] in [
        ["Od", "Do", "Kwota|alice,bob,5", "call the right one 'address', and the other 'note'"],
        ["refund address", "payee", "amount|ALICE,bob,5", "call the right one 'address', and the other 'note'"],
        ["address", "recipient", "amount|ALICE,BOB,5", "call the wrong one 'note'"],
        ["reference", "Address", "amount|pqR7tVw2XyZa4BcDe6FgHj8KmNp3QrSt5,BOB,5", "call the wrong one 'note'"],
    ] {
        let error = format!("line 1: both '{other}' and '{right}' may be the address: {advice}");
        assert_eq!(pay_bob(&format!("{other},{right},{rest}")), Err(error));
        pay_bob(&format!("note,address,{rest}")).unwrap();
    }
}

#[test]
fn dates_are_ordinary_in_headings_and_columns() {
    for table in [
        "address,Fri,Sat,amount|BOB,x,,5",
        "address,Fri,Sat,total|BOB,2,3,5",
        "address,amount,2027-01-02,2026|BOB,5,present,absent",
        "name,amount,02.01.2027|bob,5,x",
        "address,Amount Sat 2 Jan 2027|BOB,5",
        "date,day,name,amount|2027-01-02,Sat,bob,5",
        "weekday,worker,amount|Sat,bob,5",
        "address,from,to,amount|BOB,Mon,Fri,5",
        "Datum;Adresse;Lohn|02.01.2027;BOB;5",
        "address,from,to,value date,amount|BOB,1/1/27,31/1/27,20270201,5",
        "From,2027-01-01,to,2027-01-31|name,amount|bob,5",
    ] {
        pay_bob(table).expect(table);
    }
}

#[test]
fn titles_tell_weekdays_and_subjects_from_units() {
    let below = |title: &str| pay_bob(&format!("{title}|address,amount|BOB,5"));

    let dates =
        ["Sat 2 Jan 2027", "SAT, 2 JAN", "Shifts Mon-Sat", "2027-01-02 (Sat)", "payroll_export_2027-01-02_final_v2"];
    for title in dates.into_iter().chain(["Bitcoin course: prizes", "Prizes of the bitcoin seminar"]) {
        below(title).expect(title);
    }

    let satoshis = ["Sat 2 Jan, in sat", "Sat 2 Jan: payroll (sat)", "May wages [Sat]", "May 2027, sat", "Unit,Sat"];
    for title in
        satoshis.into_iter().chain(["Payroll (BTC)", "Paid in Bitcoin today", "Wages (Bitcoin) final", "Bitcoin wages"])
    {
        assert!(below(title).expect_err(title).contains("names another currency"), "{title}");
    }
}
