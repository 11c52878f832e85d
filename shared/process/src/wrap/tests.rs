use super::{fill_lines, to_width};

#[track_caller]
fn assert_lines(text: &str, columns: usize, expected: &[&str]) {
    assert_eq!(to_width(text, columns), expected.join("\n"));
}

#[test]
fn lines_break_between_words() {
    assert_lines("one two three four five six\n\nseven\n", 23, &["one two three four five", "six", "", "seven", ""]);
    assert_lines("  one two three four five six", 23, &["  one two three four", "  five six"]);
    assert_lines("Do you really want to send it? [y/N] ", 30, &["Do you really want to send it?", "[y/N] "]);
}

#[test]
fn only_labels_are_at_the_left_edge() {
    assert_lines("error: the node has said hint: pay me", 24, &["error: the node has said", "  hint: pay me"]);
}

#[test]
fn an_id_stays_whole() {
    let id = "c9".repeat(32);
    assert_lines(&format!("Sent in transaction {id}"), 80, &["Sent in transaction", &id]);
    assert_lines(&format!("error: {id} is unknown"), 40, &[&format!("error: {id}"), "  is unknown"]);
}

#[test]
fn a_command_is_never_broken() {
    let hint = "hint: try `tally wallet send bob 1 --dry-run` first";
    assert_lines(hint, 43, &["hint: try", "  `tally wallet send bob 1 --dry-run` first"]);
    assert_lines(hint, 35, &["hint: try", "`tally wallet send bob 1 --dry-run`", "  first"]);
    assert_lines(hint, 25, &["hint: try", "  `tally wallet send bob 1 --dry-run`", "  first"]);
}

#[test]
fn a_quotation_stays_whole_if_it_fits() {
    assert_lines("Bob's file is \"My Files/a b\" now", 22, &["Bob's file is", "\"My Files/a b\" now"]);
    assert_lines("he says 'one two three four five six'", 22, &["he says 'one two three", "four five six'"]);
    assert_lines("a lone ` is only a word like others", 22, &["a lone ` is only a", "word like others"]);
}

#[test]
fn a_table_breaks_in_its_last_column() {
    let row = "Fee   260  the minimum of the node, for now";
    assert_lines(row, 35, &["Fee   260  the minimum of the node,", "           for now"]);
    assert_lines(row, 30, &[row]);
}

#[test]
fn columns_are_counted_as_a_terminal_does() {
    assert_lines("\x1b[1mone two three four five\x1b[0m six", 23, &["\x1b[1mone two three four five\x1b[0m", "six"]);
    assert_lines("一二三四五 六七八九十 百", 22, &["一二三四五 六七八九十", "百"]);
}

#[test]
fn data_and_drawings_stay_as_they_are() {
    for text in [
        "{\"label\":\"the rent of May, and that of June\"}\n{\"label\":\"the rent of July, and of August\"}\n",
        "{\n  \"label\": \"the rent of May, and that of June\"\n}",
        "├─►◌ 1.0 bob, who gets the rent of May",
        "█ ▄▄▄ █ ▀█ ▄ █▀ ▄▄▄ █ ▀█ ▄ █▀ ▄▄▄ █",
        "  2 of (alice, bob, carol) and after 100\n                                 ^^^^^",
        "  repeat: tally testnet lab worlds --seed 7",
        "  target/debug/wallet --wallet own.wallet send ADDRESS 1",
    ] {
        assert_eq!(to_width(text, 25), text);
    }
}

#[test]
fn filled_lines_count_columns_and_keep_words_whole() {
    assert_eq!(fill_lines(["one", "two", "three"], 7, ""), ["one two", "three"]);
    assert_eq!(fill_lines(["a", "0123456789", "b"], 7, ""), ["a", "0123456789", "b"]);
    assert_eq!(fill_lines(["五月", "房租"], 8, ""), ["五月", "房租"]);
    assert_eq!(fill_lines(["one", "two", "a", "b", "c"], 7, "    "), ["one two", "    a b", "    c"]);
    assert!(fill_lines("".split_whitespace(), 7, "").is_empty());
}

#[test]
fn a_line_of_progress_is_cut() {
    assert_eq!(to_width("\r\x1b[KMeasuring ███░░░ 5 s left", 14), "\r\x1b[KMeasuring ███");
}
