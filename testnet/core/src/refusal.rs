//! Why somebody does not get what they asked for. Real and simulated networks refuse in the same way, and the texts are
//! in the files of the languages.

mod kind;

use std::fmt::{self, Display, Formatter};

use serde_json::{Value, json};

use crate::languages::LocalizedMessage;

pub use kind::Kind;

/// A sentence, what the user can do, and the kind for programs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    key: &'static str,
    /// For the sentence and the hint.
    values: Value,
    hint: Option<&'static str>,
    pub kind: Kind,
}

impl Refusal {
    pub fn new(key: &'static str, values: Value) -> Refusal {
        Refusal { key, values, hint: None, kind: Kind::Usage }
    }

    pub fn plain(key: &'static str) -> Refusal {
        Refusal::new(key, Value::Null)
    }

    /// For a request that is right, but does not fit the network as it is.
    pub fn conflict(key: &'static str) -> Refusal {
        Refusal::plain(key).with_kind(Kind::Conflict)
    }

    /// With the reason of another program or a library, which is only in English.
    pub fn unfit(reason: impl Display) -> Refusal {
        Refusal::new("refusal.unfit", json!({ "reason": reason.to_string() }))
    }

    /// For a request that is not the JSON that it must be.
    pub fn unreadable(error: serde_json::Error) -> Refusal {
        Refusal::new("refusal.unreadable", json!({ "reason": error.to_string() }))
    }

    /// A sentence about the node with this name.
    pub fn about(key: &'static str, name: &str) -> Refusal {
        Refusal::new(key, json!({ "name": name }))
    }

    pub fn with_hint(self, key: &'static str) -> Refusal {
        Refusal { hint: Some(key), ..self }
    }

    pub fn with_kind(self, kind: Kind) -> Refusal {
        Refusal { kind, ..self }
    }

    pub fn said(&self) -> LocalizedMessage {
        LocalizedMessage::new(self.key, self.values.clone())
    }

    pub fn hint(&self) -> Option<LocalizedMessage> {
        self.hint.map(|key| LocalizedMessage::new(key, self.values.clone()))
    }

    /// The answer for pages and programs.
    pub fn to_json(&self) -> Value {
        let mut answer = json!({ "error": self.to_string(), "error_said": self.said(), "kind": self.kind, "code": self.kind.exit_code() });
        if let Some(hint) = self.hint() {
            answer["hint"] = json!(hint.to_string());
            answer["hint_said"] = json!(hint);
        }
        answer
    }
}

impl Display for Refusal {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        self.said().fmt(formatter)
    }
}

impl std::error::Error for Refusal {}
