use tally_primitives::params::Params;

use super::*;

fn address(byte: u8) -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([byte; 32]))
}

#[test]
fn a_name_cannot_pass_for_something_else() {
    for text in ["bob", "Bob", "shop-2", "maxine"] {
        assert_eq!(text.parse::<Name>().unwrap().to_string(), text);
    }
    for text in ["", "2bob", "b\u{43e}b", "bob ", "<b>", &"b".repeat(31)] {
        assert_eq!(text.parse::<Name>(), Err(NameError::Letters), "{text}");
    }
    for text in ["max", "MAX", "tally", "notches", "dtally1q7yzx"] {
        assert_eq!(text.parse::<Name>(), Err(NameError::Reserved), "{text}");
    }
}

#[test]
fn a_name_with_two_addresses_names_neither() {
    let text = format!("Bob = '{}'\r\nbob = '{}' # the new one\r\ncarol = '{}'", address(1), address(2), address(3));
    let mut names = Names::from_toml(&text).unwrap();
    let (bob, carol) = ("BOB".parse().unwrap(), "carol".parse().unwrap());
    assert_eq!(names.addresses_of(&bob), [&address(1), &address(2)]);
    assert_eq!((names.of(&address(1).lock), names.of(&address(3).lock)), (None, Some(&carol)));
    names.remove(&bob);
    assert_eq!(Names::from_toml(&names.to_toml()).unwrap().0, [(carol, address(3))]);
}

#[test]
fn a_mistake_is_named_with_its_line() {
    let error = Names::from_toml(&format!("bob = '{}'\ncarol = 'dtally1q'", address(1))).unwrap_err();
    assert!(error.starts_with("line 2: carol: "), "{error}");
}
