//! Checks an input's witness step by step, and shows which parts of the spending policy were revealed and satisfied.
//!
//! It walks over the policy in the same order as the consensus code: depth first, until the first failure. Each
//! condition is checked by the consensus code itself, and so is the whole witness ([`check_witness`]).

use maud::{Markup, html};
use serde::Serialize;
use tally_consensus::inputs::{
    check_nothing_left_over, check_policy_matches_lock, check_policy_within_limits, check_witness,
    check_witness_satisfies_policy,
};
use tally_consensus::{RuleError, RuleId};
use tally_primitives::hash::{LockHash, SigHash};
use tally_primitives::spending::{SpendContext, SpendingPolicy, Verify, Witness};
use tally_primitives::transaction::Coin;
use tally_primitives::units::Height;

#[derive(Clone, Copy, Debug)]
pub(super) struct Facts<'a> {
    pub(super) coin: &'a Coin,
    /// The message that all signatures of the transaction sign.
    pub(super) sighash: &'a SigHash,
    /// The height of the transaction's block, or of the next block.
    pub(super) height: Height,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct WitnessReport {
    /// The verdict of the consensus code; `None` if the coin is unknown.
    pub(super) valid: Option<bool>,
    /// In the order in which they are checked.
    pub(super) rules: Vec<RuleReport>,
    pub(super) policy: PolicyNode,
    pub(super) policy_hash: LockHash,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct RuleReport {
    rule: &'static str,
    asks: &'static str,
    holds: bool,
    reason: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct PolicyNode {
    pub(super) condition: Condition,
    pub(super) state: PolicyState,
    /// How the condition was satisfied, or why not, in one line.
    pub(super) note: Option<String>,
    /// The signature or preimage that was checked, in hex.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) shown: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) branches: Vec<PolicyNode>,
}

/// The condition of a node, with the same names as in the JSON of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Condition {
    Key(String),
    /// A number of branches must be satisfied.
    Threshold {
        required: u8,
        of: usize,
    },
    Preimage(String),
    /// The block must have this height or more.
    After(Height),
    /// The coin must be this many blocks old.
    Older(u32),
    /// A hidden branch, of which only the hash is known.
    Opaque(LockHash),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PolicyState {
    Satisfied,
    Failed,
    Hidden,
    /// The check ended before this node.
    NotReached,
    /// The coin is unknown, so nothing can be checked.
    NotJudged,
}

impl WitnessReport {
    /// Checks the witness of input number `input`. Without facts the policy is only drawn.
    pub(super) fn of(input: usize, witness: &Witness, facts: Option<Facts<'_>>) -> Self {
        let mut walk = Walk { facts, witness, signatures: 0, preimages: 0, ended: false };
        let policy = match (witness.policy.check_limits(), &witness.policy) {
            (Ok(()), SpendingPolicy::Opaque(_)) if facts.is_some() => {
                PolicyNode::failed(&witness.policy, "a hidden policy cannot be satisfied".to_owned())
            }
            (Ok(()), policy) => walk.node(policy),
            // A policy beyond the limits may be huge, so it is not drawn.
            (Err(error), policy) => PolicyNode::failed(policy, error.to_string()),
        };
        let valid =
            facts.map(|Facts { coin, sighash, height }| check_witness(input, witness, coin, sighash, height).is_ok());
        let rules = facts.map(|facts| rules(input, witness, facts)).unwrap_or_default();
        Self { valid, rules, policy, policy_hash: witness.policy.hash() }
    }
}

fn rules(input: usize, witness: &Witness, facts: Facts<'_>) -> Vec<RuleReport> {
    let Facts { coin, sighash, height } = facts;
    let report = |rule: RuleId, outcome: Result<(), RuleError>| RuleReport {
        rule: rule.code(),
        asks: rule.text(),
        holds: outcome.is_ok(),
        reason: outcome.err().map(|error| error.to_string()),
    };
    let context = SpendContext { height, coin_height: coin.height, sighash };

    vec![
        report(RuleId::In05, check_policy_within_limits(input, witness)),
        report(RuleId::In04, check_policy_matches_lock(input, witness, coin)),
        report(RuleId::In06, check_witness_satisfies_policy(input, witness, &context, &mut Verify::Now)),
        report(RuleId::In07, check_nothing_left_over(input, witness)),
    ]
}

struct Walk<'a> {
    facts: Option<Facts<'a>>,
    witness: &'a Witness,
    signatures: usize,
    preimages: usize,
    ended: bool,
}

impl Walk<'_> {
    fn node(&mut self, policy: &SpendingPolicy) -> PolicyNode {
        if let SpendingPolicy::Opaque(hash) = policy {
            return PolicyNode::new(Condition::Opaque(*hash), PolicyState::Hidden);
        }
        let (Some(facts), false) = (self.facts, self.ended) else {
            return self.unjudged(policy);
        };
        let judged = match policy {
            SpendingPolicy::Threshold { required, of } => return self.threshold(*required, of),
            SpendingPolicy::Key(key) => {
                let (which, signature) = next("signature", &self.witness.signatures, &mut self.signatures);
                judge_shown(
                    which,
                    signature,
                    |shown| key.verify(facts.sighash, shown),
                    "this key's over this transaction",
                )
            }
            SpendingPolicy::Preimage(digest) => {
                let (which, preimage) = next("preimage", &self.witness.preimages, &mut self.preimages);
                judge_shown(which, preimage, |shown| shown.hash() == *digest, "what was asked for")
            }
            SpendingPolicy::After(_) | SpendingPolicy::Older(_) => time(policy, facts),
            SpendingPolicy::Opaque(hash) => return PolicyNode::new(Condition::Opaque(*hash), PolicyState::Hidden),
        };
        self.ended |= !judged.holds;
        let state = if judged.holds { PolicyState::Satisfied } else { PolicyState::Failed };
        PolicyNode { note: Some(judged.note), shown: judged.shown, ..PolicyNode::new(Condition::of(policy), state) }
    }

    fn threshold(&mut self, required: u8, of: &[SpendingPolicy]) -> PolicyNode {
        let revealed = of.iter().filter(|child| !matches!(child, SpendingPolicy::Opaque(_))).count();
        let fits = revealed == usize::from(required);
        self.ended |= !fits;
        let branches: Vec<_> = of.iter().map(|child| self.node(child)).collect();
        let note = if fits {
            format!("{revealed} of {} revealed", of.len())
        } else {
            format!("{revealed} branches revealed: exactly {required} must be")
        };
        let all = branches.iter().all(|branch| matches!(branch.state, PolicyState::Satisfied | PolicyState::Hidden));
        let state = if fits && all { PolicyState::Satisfied } else { PolicyState::Failed };
        PolicyNode {
            note: Some(note),
            branches,
            ..PolicyNode::new(Condition::Threshold { required, of: of.len() }, state)
        }
    }

    fn unjudged(&mut self, policy: &SpendingPolicy) -> PolicyNode {
        let state = if self.facts.is_some() { PolicyState::NotReached } else { PolicyState::NotJudged };
        let branches = match policy {
            SpendingPolicy::Threshold { of, .. } => of.iter().map(|child| self.node(child)).collect(),
            _ => Vec::new(),
        };
        PolicyNode { branches, ..PolicyNode::new(Condition::of(policy), state) }
    }
}

struct Judged {
    holds: bool,
    note: String,
    shown: Option<String>,
}

/// The next signature or preimage, and its number in words.
fn next<'a, T>(what: &str, items: &'a [T], used: &mut usize) -> (String, Option<&'a T>) {
    let item = items.get(*used);
    *used += 1;
    (format!("{what} {used} of {}", items.len()), item)
}

fn judge_shown<T: std::fmt::Display>(
    which: String,
    item: Option<&T>,
    is_right: impl Fn(&T) -> bool,
    wanted: &str,
) -> Judged {
    match item {
        None => Judged { holds: false, note: format!("{which} is missing"), shown: None },
        Some(item) => {
            let holds = is_right(item);
            let note = if holds { format!("{which} is {wanted}") } else { format!("{which} is not {wanted}") };
            Judged { holds, note, shown: Some(item.to_string()) }
        }
    }
}

/// Checks a time lock with the consensus code.
fn time(policy: &SpendingPolicy, facts: Facts<'_>) -> Judged {
    let alone = Witness { policy: policy.clone(), signatures: Vec::new(), preimages: Vec::new() };
    let Facts { coin, sighash, height } = facts;
    let outcome = alone.evaluate(&SpendContext { height, coin_height: coin.height, sighash });
    let holds = outcome.is_ok();
    let met = format!("spent at height {height}, the coin is from height {}", coin.height);
    Judged { holds, note: outcome.err().map_or(met, |error| error.to_string()), shown: None }
}

impl Condition {
    fn of(policy: &SpendingPolicy) -> Self {
        match policy {
            SpendingPolicy::Key(key) => Self::Key(key.to_string()),
            SpendingPolicy::Threshold { required, of } => Self::Threshold { required: *required, of: of.len() },
            SpendingPolicy::Preimage(digest) => Self::Preimage(digest.to_string()),
            SpendingPolicy::After(height) => Self::After(*height),
            SpendingPolicy::Older(blocks) => Self::Older(*blocks),
            SpendingPolicy::Opaque(hash) => Self::Opaque(*hash),
        }
    }

    fn markup(&self) -> Markup {
        html! {
            @match self {
                Self::Key(key) => { "Signature of key " span.hash { (key) } }
                Self::Threshold { required, of } if usize::from(*required) == *of => { "All of these " (of) }
                Self::Threshold { required, of } => { (required) " of these " (of) }
                Self::Preimage(digest) => { "Preimage (SHA-256) of " span.hash { (digest) } }
                Self::After(height) => { "Height " (height) " or later" }
                Self::Older(blocks) => { (blocks) " blocks or more after the coin's" }
                Self::Opaque(hash) => { "Hidden behind " span.hash { (hash) } }
            }
        }
    }
}

impl PolicyState {
    /// A sign, a text and a class for the colour. Not everybody can see the colours.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Satisfied => ("✓", "holds", "good"),
            Self::Failed => ("✗", "fails", "bad"),
            Self::Hidden => ("▒", "not revealed", "faint"),
            Self::NotReached => ("·", "not reached: the check had already failed", "faint"),
            Self::NotJudged => ("?", "not checked: the coin is unknown", "warn"),
        }
    }
}

impl PolicyNode {
    fn new(condition: Condition, state: PolicyState) -> Self {
        Self { condition, state, note: None, shown: None, branches: Vec::new() }
    }

    fn failed(policy: &SpendingPolicy, note: String) -> Self {
        Self { note: Some(note), ..Self::new(Condition::of(policy), PolicyState::Failed) }
    }

    fn markup(&self) -> Markup {
        let (sign, word, class) = self.state.words();
        html! {
            li {
                span class={ "sign " (class) } aria-hidden="true" { (sign) }
                div {
                    (self.condition.markup()) " — " span class=(class) { (word) }
                    @if let Some(note) = &self.note {
                        div.faint.note { (note) @if let Some(shown) = &self.shown { ": " span.hash { (shown) } } }
                    }
                    @if !self.branches.is_empty() { ul { @for branch in &self.branches { (branch.markup()) } } }
                }
            }
        }
    }
}

impl WitnessReport {
    pub(super) fn markup(&self) -> Markup {
        html! {
            ul.policy { (self.policy.markup()) }
            @if !self.rules.is_empty() {
                ol.rules {
                    @for step in &self.rules {
                        li {
                            @if step.holds { span.good { "✓ holds" } } @else { span.bad { "✗ fails" } }
                            " " code { (step.rule) } ": " (step.asks)
                            @if let Some(reason) = &step.reason { ": " (reason) }
                            @if step.rule == "IN-04" { " " span.hash.faint { (self.policy_hash) } }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
