use super::*;

#[test]
fn ascii_keeps_the_columns() {
    assert_eq!(in_ascii("├─►◌ 12.5 █▎ Zoë"), "+->? 12.5 #  Zoë");
}
