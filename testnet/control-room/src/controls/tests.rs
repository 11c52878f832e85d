use tally_net::files::Error;

use super::{as_sentences, reword_fee_hint};

#[test]
fn only_the_hint_about_fees_is_reworded() {
    let high_fee = br#"{"error":{"kind":"fee_too_high","message":"the fee is too high","hint":"allow it"}}"#;
    let reworded = reword_fee_hint(Error::said(high_fee, Some(1)));
    assert_eq!(reworded.to_string(), "the fee is too high");
    assert!(reworded.hint().is_some_and(|hint| hint.starts_with("choose a lower fee rate")));

    let other = reword_fee_hint(Error::said(b"error: no such coin\nhint: list the coins\n", Some(1)));
    assert_eq!(other.hint().as_deref(), Some("list the coins"));
}

#[test]
fn a_failed_attack_is_shown_without_labels() {
    assert_eq!(as_sentences("error: no node mines / hint: start one."), "no node mines. start one");
    assert_eq!(as_sentences("mining / the node has ended"), "mining / the node has ended");
}
