use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;

use super::{PaymentRequest, UriError};

fn address() -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([7; 32]))
}

#[test]
fn requests_read_back() {
    for amount in [None, Some(Amount::from_notches(1)), Some(Amount::from_notches(1_250_000_000))] {
        let request = PaymentRequest { address: address(), amount };
        for text in [request.to_string(), request.for_code()] {
            assert_eq!(text.parse(), Ok(request.clone()), "{text}");
        }
    }
    assert_eq!(address().to_string().parse(), Ok(PaymentRequest { address: address(), amount: None }));
}

#[test]
fn unknown_parameters_are_ignored_unless_required() {
    let read = |query: &str| format!("TALLYSTICK:{}?{query}", address()).parse::<PaymentRequest>();
    assert_eq!(read("label=Zo%C3%AB&amount=1.5&message=x").unwrap().amount, Some(Amount::from_notches(150_000_000)));
    assert_eq!(read("req-lightning=1"), Err(UriError::Unknown { name: "req-lightning".to_owned() }));
    for amount in ["", "1 2", "1\n2", "1,5", "-1", "5notch", "1e3"] {
        assert!(matches!(read(&format!("amount={amount}")), Err(UriError::Amount { .. })), "{amount}");
    }
    for (amount, reason) in [("1,5", "it has a comma"), ("0.123456789", "more than 8 decimals")] {
        let error = read(&format!("amount={amount}")).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
    assert!(matches!("tallystick:nobody".parse::<PaymentRequest>(), Err(UriError::Address(_))));
}

#[test]
fn keys_of_links_are_read_in_any_case() {
    let read = |query: &str| format!("tallystick:{}?{query}", address()).parse::<PaymentRequest>();
    assert_eq!(read("REQ-x=1"), Err(UriError::Unknown { name: "req-x".to_owned() }));
    for (amount, notches) in [("AMOUNT=2", 200_000_000), ("Amount=.5", 50_000_000), ("amount=50.", 5_000_000_000)] {
        assert_eq!(read(amount).unwrap().amount, Some(Amount::from_notches(notches)), "{amount}");
    }
    assert_eq!(read("amount=1&AMOUNT=1"), Err(UriError::SeveralAmounts));
}

#[test]
fn spaces_around_links_and_addresses_are_ignored() {
    let request = PaymentRequest { address: address(), amount: Some(Amount::ONE_TALLY) };
    assert_eq!(format!(" {request}\n").parse(), Ok(request.clone()));
    assert_eq!(request.to_string().replace("amount", "\n  \u{200b}amount").parse(), Ok(request));
    assert_eq!(format!("\t{} ", address()).parse(), Ok(PaymentRequest { address: address(), amount: None }));
}
