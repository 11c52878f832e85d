//! A lab's report as a table and as JSON.

use tally_labs::commands::measure::{number, to_json, transposed};
use tally_labs::lab::{Drawing, LabReport, Row};

fn report(passes: &[bool]) -> LabReport {
    let row = |pass: &bool| Row {
        at: 3.0,
        name: None,
        measured: 1.5,
        theory: 1.25,
        interval: (1.0, 2.0),
        pass: *pass,
        more: vec![("extra", 7.0)],
    };
    LabReport {
        lab: "made up",
        seed: 9,
        parameter: "nodes",
        quantity: "nothing",
        rule: "none".to_owned(),
        rows: passes.iter().map(row).collect(),
        figures: vec![("depth", 2.0)],
        drawing: Drawing::Svg(String::new()),
    }
}

#[test]
fn json_contains_the_main_result_and_every_row() {
    let json = to_json(&report(&[true, true])).to_string();
    let row = r#"{"extra":7.0,"interval":[1.0,2.0],"measured":1.5,"nodes":3.0,"pass":true,"theory":1.25}"#;
    let expected = format!(
        r#"{{"depth":2.0,"interval":[1.0,2.0],"lab":"made up","measured":1.5,"parameter":"nodes","pass":true,"rows":[{row},{row}],"seed":9,"theory":1.25}}"#
    );
    assert_eq!(json, expected);
}

#[test]
fn json_shows_the_name_of_a_named_row() {
    let rows = vec![Row::named_exact("many", 1.0, 1.0, true), Row::named_exact("few", 1.0, 1.0, true)];

    let json = to_json(&LabReport { rows, ..report(&[]) });

    assert_eq!(json["rows"][0]["nodes"], "many");
    assert_eq!(json["rows"][1]["nodes"], "few");
}

#[test]
fn one_row_that_fails_makes_the_lab_fail() {
    assert_eq!(to_json(&report(&[false, true]))["pass"], false);
    assert_eq!(to_json(&report(&[]))["pass"], false, "without measurements nothing is proved");
}

#[test]
fn numbers_have_four_significant_digits() {
    let cases = [
        (0.0, "0"),
        (12_345.6, "12346"),
        (234.56, "234.6"),
        (23.456, "23.46"),
        (2.3456, "2.346"),
        (0.018_64, "0.0186"),
        (0.000_110_3, "0.0001103"),
        (40.0, "40"),
    ];
    for (value, text) in cases {
        assert_eq!(number(value), text);
    }
}

#[test]
fn a_wide_table_is_turned() {
    let table = [["n", "1", "2"], ["a", "10", "20"]].map(|row| row.map(str::to_owned).to_vec());
    assert_eq!(transposed(&table), [["n", "a"], ["1", "10"], ["2", "20"]]);
}
