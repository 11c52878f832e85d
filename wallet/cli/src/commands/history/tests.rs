use super::DumpFormat::{Csv, Spreadsheet, SpreadsheetComma};
use super::{for_spreadsheets, quoted};

#[test]
fn labels_are_one_field_and_no_formula() {
    assert_eq!(quoted("rent, \"May\"", Csv), "\"rent, \"\"May\"\"\"");
    for formula in ["=1+1", "+1", "-1", "@SUM(A1)", " =1+1", "＝1+1", "＋1", "－1", "＠SUM(A1)"] {
        assert_eq!(quoted(formula, Csv), format!("\"'{formula}\""));
    }
}

#[test]
fn the_other_separator_begins_no_formula() {
    let memo = r#"rent;=1;May, +1,x;"@A"#;
    assert_eq!(quoted(memo, Spreadsheet), r#""rent;'=1;May, +1,x;'""@A""#);
    assert_eq!(quoted(memo, SpreadsheetComma), r#""rent;=1;May,' +1,x;""@A""#);
}

#[test]
fn accents_come_with_a_byte_order_mark() {
    assert_eq!(for_spreadsheets("time\nZoë".to_owned()).as_bytes(), b"\xef\xbb\xbftime\nZo\xc3\xab");
    assert_eq!(for_spreadsheets("time\nZoe".to_owned()), "time\nZoe");
}
