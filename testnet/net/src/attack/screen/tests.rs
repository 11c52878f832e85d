use super::folded;

#[test]
fn a_line_is_folded_between_words() {
    assert_eq!(folded("0:01  Alice pays Bob 50 TALLY", 17), ["0:01  Alice pays", "      Bob 50", "      TALLY"]);
    assert_eq!(folded("0:01  short", 80), ["0:01  short"]);
    // The terminal breaks a word that is too long.
    assert_eq!(folded("0:01  0123456789abcdef", 10), ["0:01 ", "      0123456789abcdef"]);
}
