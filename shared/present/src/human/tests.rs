use serde_json::json;

use super::{HashRate, ShortId, YEAR_SECONDS, approximate_duration, duration, large_number, mean_duration};

fn read(text: &str) -> Option<f64> {
    text.parse().ok().map(HashRate::per_second)
}

#[test]
fn hash_rates_may_have_a_prefix_and_a_unit() {
    for text in ["400000", "4e5", "400k", "400K", "400 k", "400kH/s", "400 kh/s", " 400 k H/s ", "0.4M", "400000 H/s"] {
        assert_eq!(read(text), Some(400_000.0), "{text}");
    }
    for (text, rate) in [("0", 0.0), ("0.5", 0.5), ("2G", 2e9), ("3 TH/s", 3e12), ("1E", 1e18), ("1E3", 1e3)] {
        assert_eq!(read(text), Some(rate), "{text}");
    }
}

#[test]
fn other_texts_are_no_hash_rates() {
    for text in ["", "k", "H/s", "-1", "NaN", "inf", "1e308k", "1kk", "1m", "1µ", "1,5M", "fast"] {
        assert_eq!(read(text), None, "{text}");
    }
}

#[test]
fn hash_rates_have_three_significant_digits() {
    for (rate, text) in [
        (f64::NAN, "0 H/s"),
        (999.0, "999 H/s"),
        (999.9, "1.00 kH/s"),
        (9_999.0, "10.0 kH/s"),
        (25_000.0, "25.0 kH/s"),
        (240_000.0, "240 kH/s"),
        (6.913e6, "6.91 MH/s"),
        (9e20, "900 EH/s"),
    ] {
        assert_eq!(HashRate::new(rate).to_string(), text);
        assert_eq!(text.parse::<HashRate>().unwrap().to_string(), text);
    }
}

#[test]
fn settings_take_numbers_and_texts() {
    let read = |value| serde_json::from_value(value).ok().map(HashRate::per_second);

    for value in [json!(25_000), json!(25_000.0), json!("25k")] {
        assert_eq!(read(value), Some(25_000.0));
    }
    for value in [json!(-1), json!(-0.5), json!("fast"), json!(true)] {
        assert_eq!(read(value), None);
    }
}

#[test]
fn elapsed_time_is_rounded_down() {
    let texts = [0, 119, 120, 7_199, 7_200, 172_799, 172_800, 3 * YEAR_SECONDS - 1].map(duration);
    assert_eq!(texts, ["0 s", "119 s", "2 min", "119 min", "2 h", "47 h", "2 days", "2 years"]);
}

#[test]
fn expected_time_is_rounded_to_the_nearest() {
    let texts = [1, 89, 90, 86_400, 3 * YEAR_SECONDS - 1].map(approximate_duration);
    assert_eq!(texts, ["about 1 second", "about 89 seconds", "about 2 minutes", "about 24 hours", "about 3 years"]);
    assert!(approximate_duration(u64::MAX).ends_with(" years"));
}

#[test]
fn mean_times_may_be_tiny_or_huge() {
    let year = YEAR_SECONDS as f64;
    for (seconds, text) in [
        (f64::NAN, "0 s"),
        (-1.0, "0 s"),
        (2.86e-8, "0.000000029 s"),
        (0.005_714, "0.0057 s"),
        (0.02, "0.02 s"),
        (0.999, "1 s"),
        (1.44, "1.4 s"),
        (9.97, "10 s"),
        (100.0, "100 s"),
        (150.0, "2.5 min"),
        (86_400.0, "24 h"),
        (year, "365 days"),
        (5_300.0 * year, "5300 years"),
        (167.97e6 * year, "168 million years"),
        (999.7e6 * year, "1 billion years"),
        (4.36e9 * year, "4.4 billion years"),
        (1.2e16 * year, "12 quadrillion years"),
        (f64::INFINITY, "forever"),
    ] {
        assert_eq!(mean_duration(seconds), text);
    }
}

#[test]
fn large_numbers_have_names() {
    let texts = [12.0, 1234.0, 5e6, 2.5e18].map(|number| large_number(number, 1));
    assert_eq!(texts, ["12", "1.2 thousand", "5.0 million", "2500.0 quadrillion"]);
}

#[test]
fn ids_keep_their_start_and_end() {
    let id = "0123456789abcdef".repeat(4);
    let forms =
        [ShortId::WIDE, ShortId::NARROW, ShortId::ADDRESS, ShortId::START, ShortId::TYPED, ShortId::TYPED_WITH_END];

    assert_eq!(
        forms.map(|form| form.of(&id)),
        ["0123456789…abcdef", "012345…abcdef", "0123456789abcd…abcdef", "01234567…", "01234567", "01234567..cdef"]
    );
}

#[test]
fn short_texts_stay_whole() {
    assert_eq!(ShortId::WIDE.of("0123456789abcdefg"), "0123456789abcdefg");
    assert_eq!(ShortId::NARROW.of("ä".repeat(14)), "ääääää…ääääää");
}
