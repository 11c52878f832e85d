//! Counts and shares, as people write them.

use std::ops::RangeInclusive;

use serde_json::Value;

/// A number without its fraction.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a cast from f64 saturates")]
pub fn whole(number: f64) -> usize {
    number as usize
}

/// Reads a share in a range, such as `0.51` or `51%`, or says what was expected.
pub fn share_in(
    range: RangeInclusive<f64>,
    expected: impl Into<String>,
) -> impl Fn(&str) -> Result<f64, String> + Clone {
    let error = format!("expected {}", expected.into());
    move |text| {
        // A division would turn 33.3 into 0.33299999999999996.
        let number = text.strip_suffix('%').map_or(text.to_owned(), |percent| format!("{}e-2", percent.trim_end()));
        number.parse().ok().filter(|share| range.contains(share)).ok_or_else(|| error.clone())
    }
}

/// A share from 0 to 1 in percent, for a sentence.
pub fn percent(share: f64) -> Value {
    to_hundredths(100.0 * share)
}

/// A number and not a text, so that a page writes its decimals in the reader's language. A whole one has no `.0`.
pub(crate) fn to_hundredths(value: f64) -> Value {
    let rounded = (100.0 * value).round() / 100.0;
    rounded.to_string().parse().unwrap_or_default()
}
