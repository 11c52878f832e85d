use super::*;

#[test]
fn a_bar_is_as_long_as_its_share() {
    assert_eq!([0.0, 0.3, 0.5, 1.0, 7.0, f64::NAN].map(|share| bar(share, 4)), ["", "█▎", "██", "████", "████", ""]);
}

#[test]
fn ascii_keeps_the_columns() {
    assert_eq!(in_ascii("├─►◌ 12.5 █▎ Zoë"), "+->? 12.5 #  Zoë");
}
