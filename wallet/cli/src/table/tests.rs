use super::Columns;

fn coins() -> Columns {
    let row = |value: &str, label: &str| [value.to_owned(), format!("{}:1", "ab".repeat(32)), label.to_owned()];
    Columns::new([">TALLY", "coin", "label"], [row("12.5", "rent of May and of June"), row("3", "")])
}

#[test]
fn wide_terminal_gets_whole_ids() {
    assert_eq!(coins().fitted_to(98, "…"), coins().layout().lines());
    assert_eq!(coins().fitted_to(97, "…")[1], " 12.5  abababab…:1  rent of May and of June");
}

#[test]
fn long_texts_move_below_their_row() {
    let lines = ["TALLY  coin", " 12.5  abababab…:1", "  label: rent of May and", "  of June", "    3  abababab…:1"];
    assert_eq!(coins().fitted_to(24, "…"), lines);
}

#[test]
fn chinese_labels_take_two_columns_a_character() {
    let row = |label: &str| [label.to_owned(), "1".to_owned()];
    let labels = || Columns::new(["label", "n"], [row("五月的房租"), row("rent")]);

    assert_eq!(labels().fitted_to(13, "…"), ["label       n", "五月的房租  1", "rent        1"]);
    assert_eq!(labels().fitted_to(12, "…"), ["label", "五月的房租", "  n: 1", "rent", "  n: 1"]);
}
