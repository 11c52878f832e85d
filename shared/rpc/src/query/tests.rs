use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;

use super::{Kind, Query, QueryError};

fn query(text: &str) -> Result<Query, QueryError> {
    Query::read(text, |name| name == "bob")
}

fn search(text: &str, kind: Kind) -> Result<Query, QueryError> {
    Ok(Query::Search { text: text.to_owned(), kind })
}

#[test]
fn a_whole_id_is_found_under_any_name() {
    let id = "01ab".repeat(16);
    assert_eq!(query(&format!("tx {id}")), search(&id, Kind::Any));
}

#[test]
fn heights_are_read_as_pages_write_them() {
    for text in ["#1065", "# 1065", "block #1,065", "Block 1065,", " block\t\n1065 ,\n"] {
        assert_eq!(query(text), search("1065", Kind::Block), "{text:?}");
    }
    assert_eq!(query("1065"), search("1065", Kind::Any));
    assert_eq!(query("block"), Ok(Query::Tip));
}

#[test]
fn a_person_comes_before_a_keyword() {
    assert_eq!(query("forks"), Ok(Query::Forks));
    assert_eq!(Query::read("forks", |name| name == "forks"), Ok(Query::Person("forks".to_owned())));
}

#[test]
fn an_id_is_never_a_height() {
    assert_eq!(query("tx 1065"), search("1065…", Kind::Transaction));
    assert_eq!(query("tx latest"), search("latest", Kind::Transaction));
    assert_eq!(query("0x1065"), search("1065…", Kind::Any));
    assert_eq!(query("0xc9a6:1"), search("c9a6:1", Kind::Any));

    assert_eq!(query("tx 12"), Err(QueryError::ShortId("12".to_owned())));
    assert_eq!(query("0x10"), Err(QueryError::ShortId("10".to_owned())));
}

#[test]
fn two_short_words_are_not_joined() {
    for text in ["5 6", "5\n6", "block 5 6", "c9a6 bob"] {
        assert_eq!(query(text), Err(QueryError::NotOneThing), "{text:?}");
    }
}

#[test]
fn a_payment_link_stands_for_its_address() {
    let address = Address::new(Params::devnet().address_prefix, LockHash::from_bytes([7; 32])).to_string();

    for text in
        [format!("tallystick:{address}?amount=2.5"), format!("\"TALLYSTICK://{address}\""), address.to_uppercase()]
    {
        assert_eq!(query(&text), search(&address, Kind::Any), "{text}");
    }
    assert_eq!(query("person bob"), Ok(Query::Person("bob".to_owned())));
}
