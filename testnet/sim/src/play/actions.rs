//! Which actions a world has, what they return, and the refusals that several of them share.
//! [`tally_testnet_core::controls`] says how to add one.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, Height};
use tally_testnet_core::controls::{self, read_amount};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use Field::{Flag, MaybeNode, Money, Node, Nodes, Number, Percent, Person};

/// Something that the user does. Nodes and people are counted from 0.
pub type Action = controls::Action<usize>;

/// What a field of an action holds. That decides how a link writes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Node,
    /// A node that may be missing. Like the next two, it can only be the last field.
    MaybeNode,
    Nodes,
    Flag,
    Person,
    Money,
    /// A part of a whole, which a link has in percent. With the key of its name.
    Percent(&'static str),
    /// A whole number, which usually has about this many bits.
    Number(u32),
}

/// The word for an action in a link, its name in JSON, and its fields.
pub(super) type Form = (&'static str, &'static str, &'static [(&'static str, Field)]);

/// All that a simulated network can do. A packed link has the place of a row in place of its word, so new rows come at
/// the end. There is space for 31.
pub(super) const FORMS: &[Form] = &[
    ("mine", "mine", &[("node", Node)]),
    ("pay", "pay", &[("from", Person), ("to", Person), ("amount", Money), ("node", MaybeNode)]),
    ("share", "share", &[("node", Node), ("share", Number(7))]),
    ("speed", "speed", &[("factor", Percent("range.speed-factor"))]),
    ("cut", "cut", &[("a", Node), ("b", Node)]),
    ("heal", "heal", &[("a", Node), ("b", Node)]),
    ("heal", "heal", &[]),
    ("partition", "partition", &[("side", Nodes)]),
    ("kill", "kill", &[("node", Node)]),
    ("start", "start", &[("node", Node)]),
    ("attack", "attack", &[("share", Percent("range.share")), ("confirmations", Number(4)), ("steps", Flag)]),
    ("go", "go_on", &[]),
    ("endattack", "stop_attack", &[]),
    ("selfish", "selfish", &[("share", Percent("range.share"))]),
    ("endselfish", "stop_selfish", &[]),
    ("eclipse", "eclipse", &[("node", Node)]),
    ("endeclipse", "end_eclipse", &[]),
    ("upgrade", "upgrade", &[("node", Node)]),
    ("minewrong", "mine_wrong", &[("node", Node)]),
];

/// The place in [`FORMS`] of the row that fits an action's JSON.
fn find_form(action: &Value) -> Option<usize> {
    FORMS.iter().position(|(_, name, fields)| {
        let given = fields.iter().filter(|(name, _)| !action[name].is_null()).count();
        let is_whole = fields.iter().all(|(name, field)| *field == MaybeNode || !action[name].is_null());
        action["action"] == *name && is_whole && action.as_object().is_some_and(|all| all.len() == 1 + given)
    })
}

/// Stands for an action that no world can do. A link with it cannot be read.
const UNKNOWN: (usize, Form) = (31, ("unknown", "", &[]));

/// The row of an action with its place, and the values of its fields.
pub(super) fn take_apart(action: &Action) -> ((usize, Form), Value) {
    let values = json!(action);
    (find_form(&values).map_or(UNKNOWN, |kind| (kind, FORMS[kind])), values)
}

/// The numbers in a field: of one node or person, of several, or none.
pub(super) fn places(value: &Value) -> Vec<usize> {
    Vec::deserialize(value).unwrap_or_else(|_| Vec::from_iter(usize::deserialize(value).ok()))
}

pub(super) fn amount_in(value: &Value) -> Amount {
    read_amount(value.as_str().unwrap_or_default()).unwrap_or_default()
}

pub(super) fn percent_in(value: &Value) -> u32 {
    percent(value.as_f64().unwrap_or_default())
}

/// Makes the action of a row. `value` returns each field, in order.
pub(super) fn fill_form<A: DeserializeOwned>(
    (_, name, fields): &Form,
    mut value: impl FnMut(&str, Field) -> Result<Value, Refusal>,
) -> Result<A, Refusal> {
    let mut action = json!({ "action": name });
    for (name, field) in *fields {
        action[name] = value(name, *field)?;
    }
    serde_json::from_value(action).map_err(Refusal::unreadable)
}

/// The same action with other values in its fields.
pub(super) fn translate<A: DeserializeOwned>(
    action: &Value,
    change: impl Fn(Field, &Value) -> Result<Value, Refusal>,
) -> Result<A, Refusal> {
    let form = find_form(action).ok_or(Refusal::plain("refusal.not-simulated"))?;
    fill_form(&FORMS[form], |name, field| match &action[name] {
        Value::Null => Ok(Value::Null),
        Value::Array(all) => all.iter().map(|one| change(field, one)).collect(),
        one => change(field, one),
    })
}

/// A world counts in whole percent.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast stops at 0 and at the maximum")]
pub(super) fn percent(part: f64) -> u32 {
    (part * 100.0).round() as u32
}

/// Links are pairs of nodes, the lower one first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Done {
    Mined { hash: BlockHash, height: Height },
    Paid { txid: Txid, fee: Amount },
    Cut { links: Vec<(usize, usize)> },
    Healed { links: Vec<(usize, usize)> },
    Changed,
}

/// `what` is the key of the number's name.
pub fn outside(what: &'static str, low: u32, high: u32) -> Refusal {
    Refusal::new("refusal.limits", json!({ "what": LocalizedMessage::plain(what), "low": low, "high": high }))
}

pub fn no_such_node(node: usize, nodes: usize) -> Refusal {
    Refusal::new("refusal.node", json!({ "number": node + 1, "nodes": nodes }))
}

pub fn node_down(node: usize) -> Refusal {
    Refusal::about("refusal.down", &node_name(node)).with_hint("hint.start-node")
}

pub(super) fn nobody_mines() -> Refusal {
    Refusal::plain("refusal.nobody-mines").with_hint("hint.let-mine")
}
