use super::parse_rate;

#[test]
fn rates_are_read_exactly() {
    let rates = [("1", 1_000), ("2.5", 2_500), ("0.001", 1), ("10.025", 10_025), ("0", 0), ("2.5000", 2_500)];
    let as_printed_or_pasted = [("1.250 notch/byte", 1_250), (" 1 ", 1_000), (".5", 500), ("1.", 1_000)];
    for (text, rate) in rates.into_iter().chain(as_printed_or_pasted) {
        assert_eq!(parse_rate(text).unwrap().to_notches_per_kilobyte(), rate, "{text}");
    }
    for text in ["", "-1", "+1", "1,5", ".", "1.0005", "1e3", "99999999999999999999", "notch/byte"] {
        assert!(parse_rate(text).is_err(), "{text}");
    }
}
