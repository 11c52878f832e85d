//! Actions as a stream of bits, for a story that is too long for a readable link.

use serde_json::{Value, json};
use tally_primitives::units::Amount;
use tally_testnet_core::refusal::Refusal;

use crate::play::actions::{Action, FORMS, Field, amount_in, fill_form, percent_in, places, take_apart};
use crate::play::settings::Settings;
use crate::play::story::readable::damaged;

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
pub(super) fn pack_actions(settings: &Settings, actions: &[(u64, Action)]) -> String {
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
    let node_bits = bits_below(settings.nodes);
    let person_bits = bits_below(settings.people + 1);
    let ((kind, (_, _, fields)), values) = take_apart(action);
    writer.fixed(kind as u64, KIND_BITS);
    for (name, field) in fields {
        let value = &values[name];
        let places = places(value);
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
    let mut number = amount.to_notches();
    let mut power = 0;
    while number > 0 && number.is_multiple_of(10) && power < MAX_POWER {
        number /= 10;
        power += 1;
    }
    writer.fixed(power.into(), POWER_BITS);
    writer.golomb(number, DIGITS);
}

/// Reads what [`pack_actions`] has written, without the name in front.
pub(super) fn unpack_actions(settings: &Settings, text: &str) -> Result<Vec<(u64, Action)>, Refusal> {
    let mut reader = Reader { signs: text.bytes(), sign: 0, bits: 0 };
    let mut read = || {
        let count = reader.golomb(COUNT)?;
        let mut actions = Vec::new();
        let mut at_ms = 0_u64;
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
