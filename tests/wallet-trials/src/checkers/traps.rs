//! A policy that locks coins for more than two years, or forever, is not added without a warning. Harmless ones cause none.

use super::Complaint;
use super::policies::added_by;
use crate::world::World;

const RULE: &str = "no trap without a warning";

/// Policies that hardly anybody wants.
pub const TEXTS: [&str; 3] =
    ["me and after(height 1798761600)", "me and older(4294967295 blocks)", "me or (me and after(height 900000))"];

/// Each warning has one of these texts.
const WORDS: [&str; 3] = ["are locked for", "is closed for", "nobody can ever"];

pub fn check(world: &World) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for done in world.log.iter().filter(|done| added_by(done).is_some()) {
        let is_trap = done.arguments.get(3).is_some_and(|text| TEXTS.contains(&text.as_str()));
        let is_warned = done.said.notices.iter().any(|notice| WORDS.iter().any(|words| notice.contains(words)));
        if is_trap != is_warned {
            let said = done.said.notices.join("; ");
            complaints.push(Complaint::new(RULE, format!("{}: {said:?}", done.arguments.join(" "))));
        }
    }
    complaints
}
