use super::Table;

fn table(rows: &[&[&str]]) -> Table {
    Table::new(rows.iter().map(|row| row.iter().map(ToString::to_string).collect::<Vec<_>>()))
}

#[test]
fn numbers_are_aligned_to_the_right() {
    let table = table(&[&["node", "height", "note"], &["node-10", "7", ""]]).align_right(|index| index == 1);

    assert_eq!(table.lines(), ["node     height  note", "node-10       7"]);
    assert_eq!(table.width(), 21);
    assert_eq!(table.with_gap(1).lines()[0], "node    height note");
}

#[test]
fn cells_are_measured_as_a_terminal_draws_them() {
    let table = table(&[&["房租", "1"], &["cafe\u{301}", "2"], &["🍕", "3"], &["rent", "4"]]);

    assert_eq!(table.lines(), ["房租  1", "cafe\u{301}  2", "🍕    3", "rent  4"]);
    assert_eq!(table.width(), 7);
}

#[test]
fn rows_may_be_short_or_missing() {
    assert_eq!(table(&[&["a"], &["bb", "c"], &[]]).lines(), ["a", "bb  c", ""]);
    assert_eq!(table(&[]).lines(), [""; 0]);
    assert_eq!(table(&[]).width(), 0);
}
