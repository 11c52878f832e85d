//! Dates as people and programs read them. Blocks and files store seconds since the Unix epoch instead.

use time::{Duration, UtcDateTime};

/// `2026-11-21 03:46:49`: date and time in UTC, for people.
pub fn utc(unix_seconds: u32) -> String {
    let at = UtcDateTime::UNIX_EPOCH + Duration::seconds(i64::from(unix_seconds));
    let (year, month, day) = (at.year(), u8::from(at.month()), at.day());
    format!("{year}-{month:02}-{day:02} {:02}:{:02}:{:02}", at.hour(), at.minute(), at.second())
}

/// `2026-11-21T03:46:49Z`: the same for programs (ISO 8601).
pub fn iso(unix_seconds: u32) -> String {
    utc(unix_seconds).replace(' ', "T") + "Z"
}
