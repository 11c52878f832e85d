//! A story: a world's settings, what the user did in it, and the moment to look at. Its text is a link:
//! `v1&seed=7&nodes=10&…&do=12.5:mine-3,20:cut-1-2&at=151`.
//!
//! The text has only signs that no program changes in an address. Nodes and people are called as on the page, so
//! `mine-3` is a block on `node-3`. Settings that are missing have their usual values. Times are seconds since the
//! beginning.
//!
//! In front there may be a check value: `3f9a#v1&…`. Programs that do not know it read only what follows the last `#`.
//!
//! The actions have two encodings: `readable`, and `packed` for a story that is too long otherwise.

mod packed;
pub(super) mod readable;

use std::fmt::{self, Write};
use std::str::FromStr;

use percent_encoding::percent_decode_str;
use serde_json::json;
use tally_testnet_core::refusal::Refusal;

use crate::play::actions::Action;
use crate::play::settings::{Delay, Settings};
use crate::play::story::packed::{pack_actions, unpack_actions};
use crate::play::story::readable::{
    damaged, number, read_action, read_seconds, read_shares, seconds, write_actions, write_shares,
};

/// Longer links get lost: some programs cut them off.
pub const MAX_LINK_LENGTH: usize = 2_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Story {
    pub settings: Settings,
    /// What the user did, each with the virtual milliseconds when.
    pub actions: Vec<(u64, Action)>,
    /// The moment that the link shows, in virtual milliseconds.
    pub look_at_ms: u64,
    /// What the author of the link saw at that moment: the first digits of the
    /// [log hash](super::Play::log_hash). A version that makes another world has another hash.
    pub check: Option<u16>,
}

impl Story {
    /// The text of the story, if it is short enough for a link. A page has it behind the `#` of its address.
    pub fn link(&self) -> Result<String, Refusal> {
        let text = self.to_string();
        if text.len() <= MAX_LINK_LENGTH {
            return Ok(text);
        }
        let values = json!({ "length": text.len(), "max": MAX_LINK_LENGTH, "actions": self.actions.len() });
        Err(Refusal::new("refusal.long-link", values).with_hint("hint.go-back"))
    }

    /// The same without settings that have their usual values, for people who must type it.
    pub fn short(&self) -> String {
        let usual = write_settings(&Settings::default());
        let mut settings = write_settings(&self.settings);
        settings.retain(|setting| !usual.contains(setting));
        write(self, &settings, &write_actions(&self.settings, &self.actions))
    }
}

/// Actions that people can read, as long as they fit. Many actions are packed.
impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings = write_settings(&self.settings);
        let text = write(self, &settings, &write_actions(&self.settings, &self.actions));
        if text.len() <= MAX_LINK_LENGTH {
            return f.write_str(&text);
        }
        f.write_str(&write(self, &settings, &pack_actions(&self.settings, &self.actions)))
    }
}

impl FromStr for Story {
    type Err = Refusal;

    /// Reads the text of a link, or a whole address with such a text behind its `#`.
    fn from_str(text: &str) -> Result<Story, Refusal> {
        // Some programs write a comma as `%2C`.
        let text = percent_decode_str(text.trim()).decode_utf8_lossy();
        let (before, text) = text.rsplit_once('#').unwrap_or(("", &text));
        let mut parts = text.split('&').filter(|part| !part.is_empty());
        let version = parts.next().unwrap_or_default();
        if version != VERSION {
            return Err(wrong_beginning(version));
        }
        let mut story = Story { check: read_check(before), ..Story::default() };
        let mut known: Vec<&str> = Vec::new();
        // Actions can only be read when all settings are known.
        let mut actions = None;
        let mut packed = None;
        for part in parts {
            let (key, value) =
                part.split_once('=').ok_or_else(|| damaged(part, "a setting is written as name=value"))?;
            if known.contains(&key) {
                return Err(damaged(part, "it comes twice"));
            }
            known.push(key);
            let settings = &mut story.settings;
            match key {
                "seed" => settings.seed = number(value)?,
                "nodes" => settings.nodes = number(value)?,
                "spacing" => settings.spacing_seconds = number(value)?,
                "halflife" => settings.half_life_blocks = number(value)?,
                "delay" if value == REGIONS => settings.delay = Delay::Regions,
                "delay" => settings.delay = Delay::Constant { ms: number(value)? },
                "payments" => settings.payments_a_minute = number(value)?,
                "people" => settings.people = number(value)?,
                "shares" => settings.shares = read_shares(value)?,
                "old" => settings.old_rules = Some(number(value)?),
                "do" => actions = Some(value),
                "packed" => packed = Some(value),
                "at" => story.look_at_ms = read_seconds(value)?,
                _ => return Err(damaged(part, "this setting is unknown")),
            }
        }
        story.settings.check()?;
        if let Some(actions) = actions {
            let people = story.settings.people;
            story.actions = actions.split(',').map(|action| read_action(action, people)).collect::<Result<_, _>>()?;
        }
        if let Some(packed) = packed {
            story.actions = unpack_actions(&story.settings, packed)?;
        }
        if !story.actions.is_sorted_by_key(|(at_ms, _)| *at_ms) {
            return Err(damaged("do", "the actions are not in the order of time"));
        }
        Ok(story)
    }
}

/// The version of this text. A change of the rules by which worlds run needs none: the same program must read and
/// write.
const VERSION: &str = "v1";

/// The delay of nodes all over the world.
const REGIONS: &str = "regions";

/// The text of a story, with these words for its settings and actions.
fn write(story: &Story, settings: &[String], actions: &str) -> String {
    let mut text = story.check.map(|check| format!("{check:04x}#")).unwrap_or_default();
    text.push_str(VERSION);
    for setting in settings {
        let _ = write!(text, "&{setting}");
    }
    text.push_str(actions);
    let _ = write!(text, "&at={}", seconds(story.look_at_ms));
    text
}

fn write_settings(settings: &Settings) -> Vec<String> {
    let Settings {
        seed,
        nodes,
        spacing_seconds,
        half_life_blocks,
        delay,
        payments_a_minute,
        people,
        shares,
        old_rules,
    } = settings;
    let delay = match delay {
        Delay::Constant { ms } => ms.to_string(),
        Delay::Regions => REGIONS.to_owned(),
    };
    let mut all = vec![
        format!("seed={seed}"),
        format!("nodes={nodes}"),
        format!("spacing={spacing_seconds}"),
        format!("halflife={half_life_blocks}"),
        format!("delay={delay}"),
        format!("payments={payments_a_minute}"),
        format!("people={people}"),
    ];
    all.extend((!shares.is_empty()).then(|| format!("shares={}", write_shares(shares))));
    all.extend(old_rules.map(|nodes| format!("old={nodes}")));
    all
}

/// The check value at the end of what is before a link, which may be the address of a page.
fn read_check(before: &str) -> Option<u16> {
    let digits = before.rsplit('#').next()?;
    let is_check = digits.len() == 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    if is_check { u16::from_str_radix(digits, 16).ok() } else { None }
}

fn wrong_beginning(found: &str) -> Refusal {
    let is_version = found.strip_prefix('v').is_some_and(|number| !number.is_empty() && number.parse::<u32>().is_ok());
    if is_version {
        let values = json!({ "found": format!("{found:?}"), "known": VERSION });
        return Refusal::new("refusal.version", values).with_hint("hint.newer-program");
    }
    damaged(found, &format!("a link begins with its version, as in {VERSION}"))
}
