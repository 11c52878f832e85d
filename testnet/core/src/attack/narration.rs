//! The sentences that tell people what happens in a race.

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};
use tally_present::human::ShortId;
use tally_primitives::transaction::Transaction;

use super::race::{PRICE_TALLY, RaceState, Verdict};
use crate::languages::LocalizedMessage;

/// The story of an attack so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Narration {
    #[serde(flatten, serialize_with = "in_english_and_keys", deserialize_with = "read_story")]
    story: Vec<LocalizedMessage>,
    /// What became of the merchant's payment, if the attack has ended early.
    payment_said: Option<LocalizedMessage>,
}

impl Narration {
    /// A line for each phase, the oldest first.
    pub fn story(&self) -> &[LocalizedMessage] {
        &self.story
    }

    pub fn tell(&mut self, line: LocalizedMessage) {
        self.story.push(line);
    }

    pub(super) fn tell_paid(&mut self, race: &RaceState, payment: &Transaction, conflict: &Transaction) {
        let ids = json!({
            "price": PRICE_TALLY,
            "payment": ShortId::WIDE.of(payment.txid()),
            "conflict": ShortId::WIDE.of(conflict.txid()),
        });
        self.tell(LocalizedMessage::new("story.paid", ids));

        let fork = race.fork_height().unwrap_or_default();
        let terms = json!({ "height": fork, "confirmations": race.terms().confirmations });
        self.tell(LocalizedMessage::new("story.mining", terms));
    }

    pub(super) fn tell_shipped(&mut self, race: &RaceState) {
        let counts = json!({
            "confirmations": race.confirmations_seen(),
            "honest": race.honest_blocks(),
            "own": race.attacker_blocks(),
        });
        self.tell(LocalizedMessage::new("story.shipped", counts));
    }

    pub(super) fn tell_published(&mut self, race: &RaceState) {
        let counts = json!({ "own": race.attacker_blocks(), "honest": race.honest_blocks() });
        self.tell(LocalizedMessage::new("story.longer", counts));
    }

    /// Call this before the race ends, because the sentence depends on its last phase.
    pub(super) fn tell_verdict(&mut self, race: &RaceState, verdict: &Verdict, asked: &str) {
        let values = json!({
            "asked": asked,
            "replaced": verdict.reorg_depth,
            "own": race.attacker_blocks(),
            "behind": race.blocks_behind(),
            "confirmations": race.chains().confirmations,
        });
        self.tell(match (verdict.double_spent, race.is_private()) {
            (true, _) => LocalizedMessage::new("story.double-spend", values),
            (false, true) => LocalizedMessage::new("story.gave-up", values),
            (false, false) => LocalizedMessage::new("story.too-late", values),
        });
    }

    pub(super) fn tell_early_end(&mut self, why: Value) {
        self.tell(LocalizedMessage::new("story.early", json!({ "why": why })));
    }

    /// Says what became of the merchant's payment after an early end.
    pub fn tell_payment(&mut self, status: PaymentStatus) {
        self.payment_said = Some(status.said());
        self.tell(status.said());
    }
}

/// What the merchant's node says about his payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentStatus {
    NotSent,
    InMempool,
    Confirmed(u32),
    /// Its chain contains the attacker's payment to herself.
    Replaced,
    /// The node is down, or has neither payment.
    Unknown,
}

impl PaymentStatus {
    pub fn said(self) -> LocalizedMessage {
        match self {
            PaymentStatus::NotSent => LocalizedMessage::plain("story.not-paid"),
            PaymentStatus::InMempool => LocalizedMessage::plain("story.payment-waits"),
            PaymentStatus::Confirmed(blocks) => LocalizedMessage::new("story.payment-stays", json!({ "n": blocks })),
            PaymentStatus::Replaced => LocalizedMessage::plain("story.payment-gone"),
            PaymentStatus::Unknown => LocalizedMessage::plain("story.payment-unknown"),
        }
    }
}

/// Programs read `story`, a list of strings. Pages say the sentences in `story_said` in their own language.
fn in_english_and_keys<S: Serializer>(story: &[LocalizedMessage], serializer: S) -> Result<S::Ok, S::Error> {
    let english: Vec<String> = story.iter().map(LocalizedMessage::to_string).collect();
    let mut fields = serializer.serialize_map(Some(2))?;
    fields.serialize_entry("story", &english)?;
    fields.serialize_entry("story_said", story)?;
    fields.end()
}

/// A record without `story_said` keeps its English lines: an unknown key is its own text.
fn read_story<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<LocalizedMessage>, D::Error> {
    #[derive(Deserialize)]
    struct Fields {
        #[serde(default)]
        story: Vec<String>,
        story_said: Option<Vec<LocalizedMessage>>,
    }

    let Fields { story, story_said } = Fields::deserialize(deserializer)?;
    Ok(story_said.unwrap_or_else(|| story.into_iter().map(|line| LocalizedMessage::new(line, Value::Null)).collect()))
}
