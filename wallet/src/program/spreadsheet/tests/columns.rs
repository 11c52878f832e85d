//! The rule for columns. Each table means 5 TALLY for Bob. `ALICE` and `BOB` stand for addresses, and `|` ends a line.

use tally_primitives::names::Names;
use tally_primitives::params::Params;

use super::{SendAmount, address, parse};
use crate::program::Notices;

/// The label of the payment.
#[track_caller]
fn pay_bob(table: &str) -> Result<Option<String>, String> {
    let names = Names(vec![("alice".parse().unwrap(), address(1)), ("bob".parse().unwrap(), address(2))]);
    let text =
        table.replace('|', "\n").replace("ALICE", &address(1).to_string()).replace("BOB", &address(2).to_string());
    let notices = Notices::default();

    let payees = notices.collect(|| parse(&text, &Params::devnet(), &names, &notices)).0?;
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
        "Name,Wallet,amount|alice,BOB,5",
        "email address,wallet,amount|bob@example.org,BOB,5",
        "address,price,total|BOB,1,5",
        "address,base pay,bonus,total|BOB,4,1,5",
        "address,amount (EUR),amount (TALLY)|BOB,9,5",
        "address,total hours,tax amount,amount|BOB,8,1,5",
        "address,to pay|BOB,5",
        "address,salary,pay period|BOB,5,May",
        "SenderWallet,ReceiverName,amount|ALICE,bob,5",
        "received from,received by,amount|ALICE,bob,5",
        "No.,Kto,Nagroda|1,bob,5",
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
        ("address,price,total|BOB,€3,6", "'total' may not hold amounts"),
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
fn a_number_with_any_unit_is_a_candidate() {
    let error = pay_bob("address,reward,rank|BOB,5 coins,7").unwrap_err();
    assert!(error.contains("both 'reward' and 'rank'"), "{error}");

    for table in ["address,amount,due,item|BOB,5,30 days,2 books", "address,reward,when,who|BOB,5,2 Jan,Max Born"] {
        pay_bob(table).expect(table);
    }
}

#[test]
fn a_name_beside_an_address_is_its_label() {
    assert_eq!(pay_bob("who,wallet,hours,amount|bob,BOB,8,5"), Ok(Some("bob".to_owned())));
    assert_eq!(pay_bob("to,amount,sender name|bob,5,alice"), Ok(None));
}

#[test]
fn unclear_tables_are_refused() {
    for (table, message) in [
        ("from,amount|alice,5", "no column has recipients"),
        ("paid by,amount|ALICE,5", "no column has recipients"),
        ("name,to,amount|alice,bbo,5", "'bbo' is not an address"),
        ("name,to,amount|alice,808,5", "'808' is not an address"),
        ("name,wallet,amount|alice,BOBx,5", "line 2: "),
        ("address,amount,room|BOB,five,7", "'five' is not an amount"),
        ("to,amount,note|bbo,5,total for May", "'bbo' is not an address"),
        ("address;amount|BOB;05,000", "can be read in two ways"),
        ("qp7yzx7c42vlmhrecxuwnth6dlpkm8,7|address,amount|BOB,5", "names a recipient"),
        ("address,fee|BOB,7", "may not hold amounts"),
        ("address,Sat|BOB,7", "may not hold amounts"),
        ("address,amount (Sat)|BOB,7", "may not hold amounts"),
        ("address,amount (PLN)|BOB,7", "may not hold amounts"),
        ("address,amount 2027 (1000)|BOB,7", "may not hold amounts"),
        ("address,amount (EUR),fee,total|BOB,6,1,7", "'total' may not hold amounts"),
        ("address,Lohn,Raum|BOB,\"1,200.50\",7", "both 'Lohn' and 'Raum'"),
        ("address,price (EUR),qty,total|BOB,3,2,6", "'total' may not hold amounts"),
        ("address,Amount Jan 2027 (Sat)|BOB,7", "may not hold amounts"),
        ("address,May PLN|BOB,7", "may not hold amounts"),
        ("address,room,pay by Friday|BOB,7,5", "both 'room' and"),
        ("address,day rate,shifts|BOB,2.5,2", "both 'day rate' and"),
        ("address,total 2026,Jan 2027|BOB,60,5", "both 'total 2026' and"),
        ("address,total,net salary|BOB,7,5", "both 'total' and"),
        ("recipient name,approver,amount|bob,ALICE,5", "both 'recipient name' and"),
        ("address,amount Dec,January|BOB,60,5", "both 'amount Dec' and"),
        ("address,total,balance due|BOB,7,5", "both 'total' and"),
        ("address,wage,room|BOB,five,7", "both 'wage' and"),
        ("address,Jan 2027 SAT|BOB,7", "may not hold amounts"),
        ("address,hours,wage|BOB,2,2.5", "both 'hours' and 'wage'"),
        ("student,amount,tutor|bbo,5,alice", "both 'student' and 'tutor'"),
        ("tutor,name,amount|alice,bbo,5", "both 'tutor' and 'name'"),
    ] {
        let error = pay_bob(table).expect_err(table);
        assert!(error.contains(message), "{table}: {error}");
    }
}

#[test]
fn the_advised_headings_settle_a_table() {
    for [other, right, rest, role] in [
        ["Od", "Do", "Kwota|alice,bob,5", "address"],
        ["address", "recipient", "amount|ALICE,bob,5", "address"],
        ["wallet", "payee", "amount|ALICE,bob,5", "address"],
        ["total", "net", "address|7,5,BOB", "amount"],
        ["total", "to pay", "address|7,5,BOB", "amount"],
        ["amount", "amount after tax", "address|7,5,BOB", "amount"],
    ] {
        let advice = format!("call the right one '{role}', and the other 'note'");
        let error = format!("line 1: both '{other}' and '{right}' may be the {role}: {advice}");
        assert_eq!(pay_bob(&format!("{other},{right},{rest}")), Err(error));
        pay_bob(&format!("note,{role},{rest}")).unwrap();
    }
}

#[test]
fn dates_are_ordinary_in_headings_and_columns() {
    for table in [
        "address,Fri,Sat,amount|BOB,x,,5",
        "address,Fri,Sat,total|BOB,2,3,5",
        "address,amount,2027-01-02,2026|BOB,5,present,7",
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
