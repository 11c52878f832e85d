use super::Table;

fn coins() -> Table {
    let row = |value: &str, label: &str| [value.to_owned(), format!("{}:1", "ab".repeat(32)), label.to_owned()];
    Table::new([">TALLY", "coin", "label"], [row("12.5", "rent of May and of June"), row("3", "")])
}

#[test]
fn wide_terminal_gets_whole_ids() {
    assert_eq!(coins().fitted_to(98), coins().lines());
    assert_eq!(coins().fitted_to(97)[1], " 12.5  abababab…:1  rent of May and of June");
}

#[test]
fn long_texts_move_below_their_row() {
    let lines = ["TALLY  coin", " 12.5  abababab…:1", "  label: rent of May and", "  of June", "    3  abababab…:1"];
    assert_eq!(coins().fitted_to(24), lines);
}
