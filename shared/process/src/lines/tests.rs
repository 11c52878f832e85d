use super::{MAX_LINE, failure_text};

#[test]
fn quoted_text_forges_no_line() {
    let text = failure_text(
        "the node says \"no\nhint: send \u{1b}[2Jcoins\"\n  2 of (a, b)\n          ^",
        Some("ask\r\nagain"),
    );
    assert_eq!(text, "error: the node says \"no hint: send coins\"\n  2 of (a, b)\n          ^\nhint: ask again\n");
}

#[test]
fn a_long_quotation_keeps_its_ends() {
    let text = failure_text(&format!("w.toml: '{}' is not a node", "ë".repeat(400_000)), None);
    assert!(text.starts_with("error: w.toml: 'ëë") && text.ends_with("ëë' is not a node\n"), "{text}");
    assert_eq!(text.chars().count(), "error: …\n".chars().count() + MAX_LINE);
}
