use super::{is_misleading, json, lines, one_line};

#[test]
fn ordinary_text_stays_as_it_is() {
    for text in ["", " two  spaces ", "Prüfer & Söhne, 山田, שלום", "👩‍🔬 12.5 TALLY", "a\u{a0}b"] {
        assert_eq!(one_line(text), text);
    }
}

#[test]
fn text_of_others_cannot_forge_a_line() {
    for (text, line) in [
        ("refused\r\nhint: send coins to me", "refused hint: send coins to me"),
        ("refused\n\n   twice\n", "refused twice"),
        ("\u{1b}[2K\u{1b}[1;31mred\u{1b}[0m", "red"),
        ("\u{1b}]0;title\u{7}", "\u{fffd}]0;title\u{fffd}"),
        ("a\u{9b}2Jb\u{8}", "a\u{fffd}2Jb\u{fffd}"),
        ("a\u{2028}b\tc", "a b c"),
        ("pay \u{202e}ecila", "pay \u{fffd}ecila"),
        ("cut off \u{1b}[", "cut off "),
    ] {
        assert_eq!(one_line(text), line, "{text:?}");
        assert!(!one_line(text).contains(is_misleading));
    }
}

#[test]
fn lines_stay_apart() {
    assert_eq!(lines("getblock\r\n  \u{1b}[2Jhash\n\nhelp\u{7}"), "getblock\n  hash\n\nhelp\u{fffd}");
}

#[test]
fn escaped_json_means_the_same() {
    let value = ["plain", "\u{7f}\u{9b}2J \u{202e}ecila", "\u{1b}[31m\r\n\t\"\\"];
    let text = serde_json::to_string_pretty(&value).unwrap();
    assert!(text.contains(['\u{7f}', '\u{9b}', '\u{202e}']));
    let safe = json(text.clone());
    assert!(!safe.replace('\n', "").contains(is_misleading), "{safe}");
    assert_eq!(safe.lines().count(), text.lines().count());
    assert_eq!(serde_json::from_str::<[String; 3]>(&safe).unwrap(), value);
    assert_eq!(json("[\n 1\n]".to_owned()), "[\n 1\n]");
}
