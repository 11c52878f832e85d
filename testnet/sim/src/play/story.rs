//! A story: a world's settings, what the user did in it, and the moment to look at. Its text is a link:
//! `v1&seed=7&nodes=10&…&do=12.5:mine-3,20:cut-1-2&at=151`.
//!
//! The text has only signs that no program changes in an address. Nodes and people are called as on the page, so
//! `mine-3` is a block on `node-3`. Settings that are missing have their usual values. Times are seconds since the
//! beginning.
//!
//! In front there may be a check value: `3f9a#v1&…`. Programs that do not know it read only what follows the last `#`.

use std::fmt::{self, Write};
use std::str::FromStr;

use serde::Deserialize;
use serde_json::{Value, json};
use tally_primitives::units::Amount;
use tally_testnet_core::controls::read_amount;

use crate::events::LogHash;
use crate::play::actions::{FORMS, Field, Form, fill_form, find_form, percent};
use crate::play::people::MINER;
use crate::play::settings::NAMES;
use crate::play::{Action, Delay, Done, Play, Refusal, Settings};

/// Longer links get lost: some programs cut them off.
pub const MAX_LINK_LENGTH: usize = 2_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Story {
    pub settings: Settings,
    /// What the user did, each with the virtual milliseconds when.
    pub actions: Vec<(u64, Action)>,
    /// The moment that the link shows, in virtual milliseconds.
    pub look_at_ms: u64,
    /// What the author of the link saw at that moment: the first digits of the [log hash](Play::log_hash). A version
    /// that makes another world has another hash.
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

impl Play {
    /// The story until now, with a check value.
    pub fn checked_story(&mut self) -> Story {
        Story { check: Some(self.check()), ..self.story() }
    }

    /// Whether this world is not the one that the author of a link saw. Only the moment of the link can show that.
    pub fn differs_from(&mut self, link: &Story) -> bool {
        let done = link.actions.iter().take_while(|(at_ms, _)| *at_ms <= link.look_at_ms);
        let is_there = self.now_ms() == link.look_at_ms && self.story.actions.iter().eq(done);
        is_there && link.check.is_some_and(|check| check != self.check())
    }

    fn check(&mut self) -> u16 {
        let LogHash([first, second, ..]) = self.log_hash();
        u16::from_be_bytes([first, second])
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
        let text = unescaped(text.trim());
        let (before, text) = text.rsplit_once('#').unwrap_or(("", &text));
        let mut parts = text.split('&').filter(|part| !part.is_empty());
        let version = parts.next().unwrap_or_default();
        if version != VERSION {
            return Err(wrong_beginning(version));
        }
        let mut story = Story { check: read_check(before), ..Story::default() };
        let mut known: Vec<&str> = Vec::new();
        // Actions can only be read when all settings are known.
        let (mut actions, mut packed) = (None, None);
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

/// A link may show any moment of the first week.
const MAX_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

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

/// Equal neighbours are written once: `100x9,500`.
fn write_shares(shares: &[u32]) -> String {
    let group = |group: &[u32]| match group {
        [share] => share.to_string(),
        _ => format!("{}x{}", group[0], group.len()),
    };
    shares.chunk_by(|a, b| a == b).map(group).collect::<Vec<_>>().join(",")
}

/// The part of the text with the actions. It is empty if there are none.
fn write_actions(settings: &Settings, actions: &[(u64, Action)]) -> String {
    let write =
        |(at_ms, action): &(u64, Action)| format!("{}:{}", seconds(*at_ms), write_action(action, settings.people));
    let all = actions.iter().map(write).collect::<Vec<_>>().join(",");
    if all.is_empty() { all } else { format!("&do={all}") }
}

/// Actions of a story. They take memory, and nobody does so much.
const MAX_ACTIONS: usize = 10_000;

impl Play {
    /// Carries out an action and notes it in the story. If it is refused, the world is as it was.
    pub(super) fn carry_out(&mut self, action: Action) -> Result<Done, Refusal> {
        if self.story.actions.len() >= MAX_ACTIONS {
            return Err(Refusal::new("refusal.actions", json!({ "max": MAX_ACTIONS })).with_hint("hint.new-network"));
        }
        let done = self.try_action(&action)?;
        let words = write_action(&action, self.settings().people);
        self.world.log_action(&words);
        self.story.actions.push((self.now_ms(), action));
        Ok(done)
    }
}

/// Stands for an action that no world can do. A link with it cannot be read.
const UNKNOWN: (usize, Form) = (31, ("unknown", "", &[]));

/// The row of an action with its place, and the values of its fields.
fn take_apart(action: &Action) -> ((usize, Form), Value) {
    let values = json!(action);
    (find_form(&values).map_or(UNKNOWN, |kind| (kind, FORMS[kind])), values)
}

/// The numbers in a field: of one node or person, of several, or none.
fn places(value: &Value) -> Vec<usize> {
    Vec::deserialize(value).unwrap_or_else(|_| Vec::from_iter(usize::deserialize(value).ok()))
}

fn amount_in(value: &Value) -> Amount {
    read_amount(value.as_str().unwrap_or_default()).unwrap_or_default()
}

fn percent_in(value: &Value) -> u32 {
    percent(value.as_f64().unwrap_or_default())
}

fn write_action(action: &Action, people: usize) -> String {
    let ((_, (word, _, fields)), values) = take_apart(action);
    let person = |person: usize| if person == people { MINER } else { NAMES.get(person).copied().unwrap_or("nobody") };
    let mut parts = vec![word.to_owned()];
    for (name, field) in fields {
        let value = &values[name];
        match field {
            Field::Node | Field::MaybeNode | Field::Nodes => parts.extend(write_side(&places(value))),
            Field::Flag => parts.extend((*value == true).then(|| (*name).to_owned())),
            Field::Person => parts.extend(places(value).into_iter().map(person).map(str::to_owned)),
            Field::Money => parts.push(amount_in(value).short()),
            Field::Percent(_) => parts.push(percent_in(value).to_string()),
            Field::Number(_) => parts.push(value.to_string()),
        }
    }
    parts.join("-")
}

/// Neighbours are written as a range: `1..5`.
fn write_side(side: &[usize]) -> Vec<String> {
    let range = |range: &[usize]| match range {
        [node] => (node + 1).to_string(),
        _ => format!("{}..{}", range[0] + 1, range[range.len() - 1] + 1),
    };
    side.chunk_by(|a, b| a + 1 == *b).map(range).collect()
}

/// Seconds without zeros at the end: `12.5`.
fn seconds(ms: u64) -> String {
    let decimal = format!("{}.{:03}", ms / 1_000, ms % 1_000);
    decimal.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn damaged(part: &str, reason: &str) -> Refusal {
    Refusal::new("refusal.damaged", json!({ "part": format!("{part:?}"), "reason": reason }))
        .with_hint("hint.copy-again")
}

fn wrong_beginning(found: &str) -> Refusal {
    let is_version = found.strip_prefix('v').is_some_and(|number| !number.is_empty() && number.parse::<u32>().is_ok());
    if is_version {
        let values = json!({ "found": format!("{found:?}"), "known": VERSION });
        return Refusal::new("refusal.version", values).with_hint("hint.newer-program");
    }
    damaged(found, &format!("a link begins with its version, as in {VERSION}"))
}

/// Some programs write signs of an address as `%2C`.
fn unescaped(text: &str) -> String {
    let mut parts = text.split('%');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let escaped = part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()).filter(u8::is_ascii);
        match escaped {
            Some(byte) => plain.extend([char::from(byte)].into_iter().chain(part[2..].chars())),
            None => plain.extend(['%'].into_iter().chain(part.chars())),
        }
    }
    plain
}

fn number<T: std::str::FromStr>(text: &str) -> Result<T, Refusal> {
    text.parse().map_err(|_| damaged(text, "a whole number is needed, and not too large a one"))
}

fn read_seconds(text: &str) -> Result<u64, Refusal> {
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    let wrong = || damaged(text, "a time is written in seconds of the first week, as in 12.5");
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || decimals.len() > 3 || !digits(whole) || !digits(decimals) {
        return Err(wrong());
    }
    let ms: Option<u64> = format!("{whole}{decimals:0<3}").parse().ok();
    ms.filter(|ms| *ms <= MAX_MS).ok_or_else(wrong)
}

fn read_shares(text: &str) -> Result<Vec<u32>, Refusal> {
    let mut shares = Vec::new();
    for group in text.split(',') {
        let (share, times) = group.split_once('x').unwrap_or((group, "1"));
        let times: usize = number(times)?;
        if times.saturating_add(shares.len()) > crate::play::settings::MAX_NODES {
            return Err(damaged(group, "there are more hash rates than a network can have nodes"));
        }
        shares.extend(std::iter::repeat_n(number::<u32>(share)?, times));
    }
    Ok(shares)
}

fn read_action(text: &str, people: usize) -> Result<(u64, Action), Refusal> {
    let wrong = || damaged(text, "this is not an action, as in 12.5:mine-3");
    let (time, action) = text.split_once(':').ok_or_else(wrong)?;
    let at_ms = read_seconds(time)?;
    let all: Vec<&str> = action.split('-').collect();
    let (word, parts) = all.split_first().ok_or_else(wrong)?;
    let fits = |(known, _, fields): &&Form| {
        let is_enough = match fields.last() {
            Some((_, Field::Nodes)) => parts.len() + 1 >= fields.len(),
            Some((_, Field::MaybeNode | Field::Flag)) => [parts.len(), parts.len() + 1].contains(&fields.len()),
            _ => parts.len() == fields.len(),
        };
        known == word && is_enough
    };
    let mut parts_left = parts.iter();
    let action = fill_form(FORMS.iter().find(fits).ok_or_else(wrong)?, |name, field| {
        if field == Field::Nodes {
            return Ok(json!(read_side(parts_left.as_slice())?));
        }
        let Some(&part) = parts_left.next() else {
            return Ok(if field == Field::Flag { json!(false) } else { Value::Null });
        };
        Ok(match field {
            Field::Node | Field::MaybeNode | Field::Nodes => {
                json!(number::<usize>(part)?.checked_sub(1).ok_or_else(wrong)?)
            }
            Field::Flag => json!((part == name).then_some(true).ok_or_else(wrong)?),
            Field::Person => {
                let known = NAMES[..people].iter().position(|name| *name == part).or((part == MINER).then_some(people));
                json!(known.ok_or_else(|| damaged(part, "there is no such person"))?)
            }
            Field::Money => {
                json!(part.parse::<Amount>().map_err(|error| damaged(part, &error.to_string()))?.short())
            }
            Field::Percent(_) => json!(f64::from(number::<u32>(part)?) / 100.0),
            Field::Number(_) => json!(number::<u32>(part)?),
        })
    })?;
    Ok((at_ms, action))
}

fn read_side(parts: &[&str]) -> Result<Vec<usize>, Refusal> {
    let mut side = Vec::new();
    for part in parts {
        let (first, last) = part.split_once("..").unwrap_or((part, part));
        let (first, last) = (number::<usize>(first)?, number::<usize>(last)?);
        if first == 0 || last < first || last > crate::play::settings::MAX_NODES {
            return Err(damaged(part, "nodes are numbered from 1 to 500"));
        }
        side.extend(first - 1..last);
    }
    Ok(side)
}

/// Signs that no program changes in an address (base64url, RFC 4648).
const SIGNS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const SIGN_BITS: u32 = 6;

/// Orders of the codes, for what is usual: some seconds between two actions, percent, a few digits.
const TIME: u32 = 12;
const PERCENT: u32 = 6;
const DIGITS: u32 = 4;
const COUNT: u32 = 8;

const KIND_BITS: u32 = 5;
/// An amount is written as a number and a power of ten.
const POWER_BITS: u32 = 4;
const MAX_POWER: u32 = 15;

/// Many actions in few signs: a stream of bits, six to a sign. An action takes five signs where the text needs a dozen.
///
/// Numbers without a limit are written as exponential Golomb codes, in which small numbers are short: with the order k,
/// a number of about 2^k takes k + 2 bits.
#[derive(Default)]
struct Writer {
    text: String,
    sign: u32,
    bits: u32,
}

impl Writer {
    fn bit(&mut self, bit: bool) {
        self.sign = self.sign << 1 | u32::from(bit);
        self.bits += 1;
        if self.bits == SIGN_BITS {
            self.text.push(char::from(SIGNS[self.sign as usize % SIGNS.len()]));
            (self.sign, self.bits) = (0, 0);
        }
    }

    fn fixed(&mut self, number: u64, bits: u32) {
        (0..bits).rev().for_each(|place| self.bit(number >> place & 1 == 1));
    }

    fn golomb(&mut self, number: u64, order: u32) {
        let number = number.saturating_add(1 << order);
        let bits = number.ilog2();
        (order..bits).for_each(|_| self.bit(false));
        self.fixed(number, bits + 1);
    }

    fn finish(mut self) -> String {
        while self.bits > 0 {
            self.bit(false);
        }
        self.text
    }
}

struct Reader<'a> {
    signs: std::str::Bytes<'a>,
    sign: usize,
    bits: u32,
}

impl Reader<'_> {
    /// `None` at the end of the text, or at a sign that is not one.
    fn bit(&mut self) -> Option<bool> {
        if self.bits == 0 {
            let next = self.signs.next()?;
            self.sign = SIGNS.iter().position(|sign| *sign == next)?;
            self.bits = SIGN_BITS;
        }
        self.bits -= 1;
        Some(self.sign >> self.bits & 1 == 1)
    }

    fn fixed(&mut self, bits: u32) -> Option<u64> {
        (0..bits).try_fold(0, |number, _| Some(number << 1 | u64::from(self.bit()?)))
    }

    fn golomb(&mut self, order: u32) -> Option<u64> {
        let mut bits = order;
        while !self.bit()? {
            bits += 1;
            if bits >= u64::BITS {
                return None;
            }
        }
        Some((1 << bits | self.fixed(bits)?) - (1 << order))
    }

    fn small(&mut self, order: u32) -> Option<u32> {
        u32::try_from(self.golomb(order)?).ok()
    }
}

/// Bits for a number below `count`.
fn bits_below(count: usize) -> u32 {
    count.next_power_of_two().ilog2()
}

/// The part of a link with the actions.
fn pack_actions(settings: &Settings, actions: &[(u64, Action)]) -> String {
    let mut writer = Writer::default();
    writer.golomb(actions.len() as u64, COUNT);
    let mut last = 0;
    for (at_ms, action) in actions {
        writer.golomb(at_ms.saturating_sub(last), TIME);
        last = *at_ms;
        pack_action(&mut writer, settings, action);
    }
    format!("&packed={}", writer.finish())
}

fn pack_action(writer: &mut Writer, settings: &Settings, action: &Action) {
    let (node_bits, person_bits) = (bits_below(settings.nodes), bits_below(settings.people + 1));
    let ((kind, (_, _, fields)), values) = take_apart(action);
    writer.fixed(kind as u64, KIND_BITS);
    for (name, field) in fields {
        let (value, places) = (&values[name], places(&values[name]));
        match field {
            Field::Node => places.iter().for_each(|node| writer.fixed(*node as u64, node_bits)),
            Field::MaybeNode => {
                writer.bit(!places.is_empty());
                places.iter().for_each(|node| writer.fixed(*node as u64, node_bits));
            }
            Field::Nodes => (0..settings.nodes).for_each(|node| writer.bit(places.contains(&node))),
            Field::Flag => writer.bit(*value == true),
            Field::Person => places.iter().for_each(|person| writer.fixed(*person as u64, person_bits)),
            Field::Money => pack_amount(writer, amount_in(value)),
            Field::Percent(_) => writer.golomb(percent_in(value).into(), PERCENT),
            Field::Number(order) => writer.golomb(value.as_u64().unwrap_or_default(), *order),
        }
    }
}

fn pack_amount(writer: &mut Writer, amount: Amount) {
    let (mut number, mut power) = (amount.to_notches(), 0);
    while number > 0 && number % 10 == 0 && power < MAX_POWER {
        (number, power) = (number / 10, power + 1);
    }
    writer.fixed(power.into(), POWER_BITS);
    writer.golomb(number, DIGITS);
}

/// Reads what [`pack_actions`] has written, without the name in front.
fn unpack_actions(settings: &Settings, text: &str) -> Result<Vec<(u64, Action)>, Refusal> {
    let mut reader = Reader { signs: text.bytes(), sign: 0, bits: 0 };
    let mut read = || {
        let count = reader.golomb(COUNT)?;
        let (mut actions, mut at_ms) = (Vec::new(), 0_u64);
        for _ in 0..count {
            at_ms = at_ms.checked_add(reader.golomb(TIME)?)?;
            actions.push((at_ms, unpack_action(&mut reader, settings)?));
        }
        Some(actions)
    };
    read().ok_or_else(|| damaged(text, "these are not packed actions"))
}

fn unpack_action(reader: &mut Reader<'_>, settings: &Settings) -> Option<Action> {
    let form = FORMS.get(usize::try_from(reader.fixed(KIND_BITS)?).ok()?)?;
    // The caller says what is wrong.
    fill_form(form, |_, field| unpack_field(reader, settings, field).ok_or_else(|| Refusal::unfit(""))).ok()
}

fn unpack_field(reader: &mut Reader<'_>, settings: &Settings, field: Field) -> Option<Value> {
    Some(match field {
        Field::MaybeNode if !reader.bit()? => Value::Null,
        Field::Node | Field::MaybeNode => json!(reader.fixed(bits_below(settings.nodes))?),
        Field::Nodes => {
            let on_side = (0..settings.nodes).map(|_| reader.bit()).collect::<Option<Vec<bool>>>()?;
            (0..settings.nodes).filter(|node| on_side[*node]).collect()
        }
        Field::Flag => json!(reader.bit()?),
        Field::Person => json!(reader.fixed(bits_below(settings.people + 1))?),
        Field::Money => json!(unpack_amount(reader)?.short()),
        Field::Percent(_) => json!(f64::from(reader.small(PERCENT)?) / 100.0),
        Field::Number(order) => json!(reader.small(order)?),
    })
}

fn unpack_amount(reader: &mut Reader<'_>) -> Option<Amount> {
    let power = 10_u64.checked_pow(u32::try_from(reader.fixed(POWER_BITS)?).ok()?)?;
    reader.golomb(DIGITS)?.checked_mul(power).map(Amount::from_notches)
}
