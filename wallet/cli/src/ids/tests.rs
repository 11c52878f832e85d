use super::{IdError, Txid, TypedCoin, TypedTxid};
use crate::table::shorten_id;

fn txid(start: &str) -> Txid {
    format!("{start:7<64}").parse().unwrap()
}

fn find(text: &str) -> Result<Txid, IdError> {
    text.parse::<TypedTxid>()?.among(&[txid("c9a6da1e"), txid("c9a60000")].into())
}

#[test]
fn shortened_ids_can_be_pasted() {
    let wanted = txid("c9a6da1e");
    for text in ["c9a6d", "C9A6D", " 0xc9a6d\r\n", "c9a6da1e...", "c9a6da…7777", &shorten_id(&wanted.to_string())] {
        assert_eq!(find(text).unwrap(), wanted, "{text}");
    }
    let coin: TypedCoin = shorten_id(&format!("{wanted}:12")).parse().unwrap();
    assert_eq!(coin, TypedCoin { txid: "c9a6da1e".parse().unwrap(), index: 12 });
}

#[test]
fn short_id_must_fit_one_transaction() {
    assert!(matches!(find("c9a6"), Err(IdError::Ambiguous { found, .. }) if found.len() == 2));
    assert!(matches!(find("c9a6da…0"), Err(IdError::Unknown { .. })));
    assert!(matches!(find("c9a"), Err(IdError::NotATxid)));
}
