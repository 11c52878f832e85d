//! Hash rates, durations and shortened ids as people read and type them. All programs use these forms.

use core::fmt::{self, Display, Formatter};
use core::str::FromStr;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer};

/// Hashes per second: a finite number that is not negative.
///
/// ```
/// use tally_present::human::HashRate;
///
/// let rate: HashRate = "1.5M".parse()?;
/// assert_eq!(rate.per_second(), 1_500_000.0);
/// assert_eq!(rate.to_string(), "1.50 MH/s");
/// # Ok::<(), tally_present::human::HashRateError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub struct HashRate(f64);

/// A text or a number is not a hash rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a hash rate, such as 400000, 400k or 1.5MH/s")]
pub struct HashRateError;

/// The SI prefixes with their factors, largest first. Bitcoin's hash rate needs the largest.
const PREFIXES: [(&str, f64); 7] =
    [("Z", 1e21), ("E", 1e18), ("P", 1e15), ("T", 1e12), ("G", 1e9), ("M", 1e6), ("k", 1e3)];

impl HashRate {
    /// For a measured rate. A negative number or NaN counts as 0.
    pub fn new(per_second: f64) -> HashRate {
        HashRate(if per_second > 0.0 { per_second.min(f64::MAX) } else { 0.0 })
    }

    /// The rate in H/s.
    pub fn per_second(self) -> f64 {
        self.0
    }

    fn checked(per_second: f64) -> Result<HashRate, HashRateError> {
        let is_valid = per_second.is_finite() && per_second >= 0.0;
        if is_valid { Ok(HashRate::new(per_second)) } else { Err(HashRateError) }
    }
}

/// Reads a number with an optional prefix and an optional `H/s`: `400000`, `400k`, `1.5 MH/s`.
impl FromStr for HashRate {
    type Err = HashRateError;

    fn from_str(text: &str) -> Result<HashRate, HashRateError> {
        let text = text.trim().replace('K', "k");
        let text = text.strip_suffix("H/s").or(text.strip_suffix("h/s")).unwrap_or(&text).trim_end();

        let prefixed = PREFIXES.iter().find_map(|(prefix, factor)| Some((text.strip_suffix(prefix)?, *factor)));
        let (number, factor) = prefixed.unwrap_or((text, 1.0));

        let number: f64 = number.trim_end().parse().map_err(|_| HashRateError)?;
        HashRate::checked(number * factor)
    }
}

/// Writes three significant digits: `999 H/s`, `6.91 MH/s`, `240 kH/s`.
impl Display for HashRate {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        // The limits are a little below 1, 10 and 100, because those numbers are rounded up to the next digit.
        let Some((prefix, factor)) = PREFIXES.iter().find(|(_, factor)| self.0 >= 0.9995 * factor) else {
            return formatter.pad(&format!("{:.0} H/s", self.0));
        };

        let number = self.0 / factor;
        let decimals = match number {
            ..9.995 => 2,
            9.995..99.95 => 1,
            _ => 0,
        };
        formatter.pad(&format!("{number:.decimals$} {prefix}H/s"))
    }
}

/// Settings and RPC take a number, or a text as on the command line.
impl<'de> Deserialize<'de> for HashRate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<HashRate, D::Error> {
        deserializer.deserialize_any(HashRateVisitor)
    }
}

struct HashRateVisitor;

impl Visitor<'_> for HashRateVisitor {
    type Value = HashRate;

    fn expecting(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str("a hash rate")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<HashRate, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<HashRate, E> {
        HashRate::checked(number).map_err(E::custom)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<HashRate, E> {
        self.visit_f64(number as f64)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<HashRate, E> {
        self.visit_f64(number as f64)
    }
}

/// The average length of a year in the Gregorian calendar.
pub const YEAR_SECONDS: u64 = 31_556_952;

struct TimeUnit {
    seconds: u64,
    short_name: &'static str,
    name: &'static str,
}

/// The units above the second, largest first.
const TIME_UNITS: [TimeUnit; 4] = [
    TimeUnit { seconds: YEAR_SECONDS, short_name: "years", name: "years" },
    TimeUnit { seconds: 86_400, short_name: "days", name: "days" },
    TimeUnit { seconds: 3_600, short_name: "h", name: "hours" },
    TimeUnit { seconds: 60, short_name: "min", name: "minutes" },
];

/// A time that has passed, rounded down: `119 s`, `2 min`, `47 h` or `2 days`.
pub fn duration(seconds: u64) -> String {
    match largest_unit(|unit| seconds / unit) {
        Some((count, unit)) => format!("{count} {}", unit.short_name),
        None => format!("{seconds} s"),
    }
}

/// An expected time, rounded to the nearest number: `about 24 hours`, `about 3 years`.
pub fn approximate_duration(seconds: u64) -> String {
    match largest_unit(|unit| seconds.saturating_add(unit / 2) / unit) {
        Some((count, unit)) => format!("about {count} {}", unit.name),
        None if seconds == 1 => "about 1 second".to_owned(),
        None => format!("about {seconds} seconds"),
    }
}

/// The names of large numbers, largest first.
const LARGE_NUMBERS: [(&str, f64); 4] = [("quadrillion", 1e15), ("trillion", 1e12), ("billion", 1e9), ("million", 1e6)];

/// The mean time between random events, which may be tiny or huge. A negative number or NaN counts as 0.
///
/// ```
/// use tally_present::human::mean_duration;
///
/// assert_eq!(mean_duration(0.02), "0.02 s");
/// assert_eq!(mean_duration(61.4), "61 s");
/// assert_eq!(mean_duration(5.3e15), "168 million years");
/// ```
pub fn mean_duration(seconds: f64) -> String {
    let seconds = if seconds > 0.0 { seconds } else { 0.0 };
    if seconds.is_infinite() {
        return "forever".to_owned();
    }

    let Some(unit) = TIME_UNITS.iter().find(|unit| seconds >= 2.0 * unit.seconds as f64) else {
        return format!("{} s", rounded(seconds));
    };

    // The limit is a little below the factor, because 999.5 million is rounded up to a billion.
    let count = seconds / unit.seconds as f64;
    match LARGE_NUMBERS.iter().find(|(_, factor)| count >= 0.9995 * factor) {
        Some((name, factor)) => format!("{} {name} {}", rounded(count / factor), unit.short_name),
        None => format!("{} {}", rounded(count), unit.short_name),
    }
}

/// A number such as `4.8 million`, with this many decimals. Below a thousand, it is the whole number.
pub fn large_number(number: f64, decimals: usize) -> String {
    match LARGE_NUMBERS.iter().chain(&[("thousand", 1e3)]).find(|(_, factor)| number >= *factor) {
        Some((name, factor)) => format!("{:.decimals$} {name}", number / factor),
        None => format!("{number:.0}"),
    }
}

/// A whole number from 10 on. A smaller one gets two significant digits, without zeros at the end.
fn rounded(number: f64) -> String {
    const MAX_DECIMALS: u8 = 12;

    let shows_two_digits = |decimals: &u8| number * 10_f64.powi(i32::from(*decimals)) >= 9.95;
    let decimals = usize::from((0..MAX_DECIMALS).find(shows_two_digits).unwrap_or(MAX_DECIMALS));

    let text = format!("{number:.decimals$}");
    if decimals == 0 { text } else { text.trim_end_matches('0').trim_end_matches('.').to_owned() }
}

/// The largest unit that fits at least twice, with its count. "1 h" would be too rough for 119 minutes.
fn largest_unit(count_of: impl Fn(u64) -> u64) -> Option<(u64, &'static TimeUnit)> {
    TIME_UNITS.iter().map(|unit| (count_of(unit.seconds), unit)).find(|(count, _)| *count >= 2)
}

/// A way to shorten an id. The node's search and `tally show` accept every form of a hash.
///
/// ```
/// use tally_present::human::ShortId;
///
/// let hash = "00001f3a9c4e7b2d8a6f0c5e3b1d9a7f5c3e1b8d6a4f2c0e9b7d5a3f1c8e6b4d";
/// assert_eq!(ShortId::WIDE.of(hash), "00001f3a9c…8e6b4d");
/// assert_eq!(ShortId::START.of(hash), "00001f3a…");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortId {
    start: usize,
    gap: &'static str,
    end: usize,
}

impl ShortId {
    /// The usual form. The zeros at the start of a block's hash show its work, and the end tells it from others.
    pub const WIDE: ShortId = ShortId { start: 10, gap: "…", end: 6 };
    /// For the pictures of the control room and the playground, whose scripts write the same form.
    pub const NARROW: ShortId = ShortId { start: 6, gap: "…", end: 6 };
    /// For an address, which starts with the name of its network.
    pub const ADDRESS: ShortId = ShortId { start: 14, gap: "…", end: 6 };
    /// For a txid or a key in a narrow column.
    pub const START: ShortId = ShortId { start: 8, gap: "…", end: 0 };
    /// For a txid that people type into their next command.
    pub const TYPED: ShortId = ShortId { start: 8, gap: "", end: 0 };
    /// The same in a long chain, where the node finds an old transaction only by the end of its id.
    pub const TYPED_WITH_END: ShortId = ShortId { start: 8, gap: "..", end: 4 };

    /// The id in this form. A text that would not get shorter stays whole.
    pub fn of(self, id: impl Display) -> String {
        let id = id.to_string();
        let length = id.chars().count();
        if length <= self.start + self.gap.chars().count() + self.end {
            return id;
        }

        let start = id.chars().take(self.start);
        let end = id.chars().skip(length - self.end);
        start.chain(self.gap.chars()).chain(end).collect()
    }
}

/// "1 node", "3 nodes".
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    let plural = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{plural}")
}

#[cfg(test)]
mod tests;
