use tally_present::fate::Found;
use tally_primitives::hash::Txid;

use super::{Matches, ShortId};

#[test]
fn short_ids_are_read_as_they_are_shown() {
    let id = format!("00000baad3{}00f2d148", "7".repeat(46));
    for text in [
        "00000baad3…00f2d148",
        "00000BAAD3",
        "00000b...d148",
        "…f2d148",
        "00000b…f2d148.",
        &id,
        "00000ba..148",
        "0baa..48",
    ] {
        let short = ShortId::parse(text).expect("a short id");
        assert_eq!(short.fits(id.parse::<Txid>().unwrap().as_bytes()), !text.starts_with("0baa"), "{text}");
    }
    assert_eq!(ShortId::parse("ab…f2d148").map(|short| short.stored_prefix()), Some(vec![0x48, 0xd1, 0xf2]));
    assert_eq!(ShortId::parse("ab…2d148").map(|short| short.stored_prefix()), Some(vec![0x48, 0xd1]));
    for text in ["", "abc", "nothing", "dtally1q…", "a…b…cdef", &format!("{id}0")] {
        assert_eq!(ShortId::parse(text), None, "{text}");
    }
}

#[test]
fn a_partial_search_trusts_only_distinct_ids() {
    let txid: Txid = "0b".repeat(32).parse().unwrap();
    let search = |text| Matches::in_part_of_index(vec![Found::Transaction(txid)], &ShortId::parse(text).unwrap());
    assert_eq!(search("0b0b0b0b").found, [Found::Transaction(txid)]);

    let Matches { found, limit } = search("0b0b");
    let limit = limit.unwrap();
    assert_eq!(found, []);
    assert!(
        limit.contains("only a part") && limit.contains("whole id") && limit.contains(&txid.to_string()),
        "{limit}"
    );
}
