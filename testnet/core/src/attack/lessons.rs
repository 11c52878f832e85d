//! What the theory says about an attack that has ended: how rare its result is, and how long Bob should have waited.

use serde_json::json;

use super::formula::{NOBODY_WAITS_LONGER, Race, Rule};
use crate::languages::LocalizedMessage;
use crate::words::{percent, whole};

/// The risk that Bob accepts, as in Nakamoto's paper.
const ACCEPTED_RISK: f64 = 0.001;

/// A result with a lower probability is called lucky or unlucky.
const UNLIKELY: f64 = 0.2;

/// A measured share that is this close to the planned one counts as the same.
const SHARE_TOLERANCE: f64 = 0.03;

/// How many confirmations protect Bob against this share of the hash rate. He cannot know the attacker's plans, so he
/// assumes that she has mined one block in advance, and never gives up.
pub(super) fn advice(share: f64) -> LocalizedMessage {
    if share > 0.5 {
        return LocalizedMessage::plain("story.majority");
    }
    if share >= 0.5 {
        return LocalizedMessage::plain("story.half");
    }

    let needed = Race { share, rule: Rule::Strict, premined: 1 }.confirmations_needed(ACCEPTED_RISK);
    if needed > NOBODY_WAITS_LONGER {
        return LocalizedMessage::new("story.wait-too-long", json!({ "n": NOBODY_WAITS_LONGER }));
    }
    LocalizedMessage::new("story.wait-for", json!({ "percent": percent(share), "n": needed }))
}

/// How rare the result is, if it was unlikely. `success` is the probability that the attack had.
pub(super) fn luck(success: f64, has_won: bool) -> Option<LocalizedMessage> {
    let probability = if has_won { success } else { 1.0 - success };
    if probability >= UNLIKELY {
        return None;
    }

    let often = if probability < 1e-6 {
        LocalizedMessage::plain("story.hardly-ever")
    } else {
        LocalizedMessage::new("story.once-in", json!({ "n": with_two_digits(1.0 / probability) }))
    };
    let key = if has_won { "story.lucky" } else { "story.unlucky" };
    Some(LocalizedMessage::new(key, json!({ "often": often })))
}

/// Says so if the attacker did not have the share that the stated probability assumes.
pub(super) fn other_share(planned: f64, measured: f64) -> Option<LocalizedMessage> {
    let values = json!({ "measured": whole((100.0 * measured).round()), "planned": percent(planned) });
    ((measured - planned).abs() > SHARE_TOLERANCE).then(|| LocalizedMessage::new("story.other-share", values))
}

/// Rounds to a whole number with at most two significant digits.
fn with_two_digits(value: f64) -> usize {
    let mut unit = 1.0;
    while value / unit >= 100.0 {
        unit *= 10.0;
    }
    whole((value / unit).round() * unit)
}
