//! What the page asks, and what it gets: bytes in, bytes out. The first byte of a question says what it is: JSON, a
//! frame, or a block that the browser kept. An answer is a list of parts, each with its kind, its length (u32,
//! little-endian) and its bytes.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_class_core::words::ToPhone;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Amount;

use crate::phone::{NotPaid, Out, Phone, Start};

/// Kinds of questions.
pub const ASK: u8 = 0;
pub const FRAME: u8 = 1;
pub const KEPT: u8 = 2;

/// Kinds of parts of an answer: the answer to a question, a text and a frame for the WebSocket, a block to keep, after
/// its hash, and what to remember of the wallet before the parts after it leave.
pub const ANSWER: u8 = 0;
pub const SAY: u8 = 1;
pub const SEND: u8 = 2;
pub const KEEP: u8 = 3;
pub const REMEMBER: u8 = 4;

/// A question in JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "ask", rename_all = "snake_case")]
pub enum Question {
    /// Begins, or begins again. The entropy is in hex.
    Start {
        network: String,
        date_ms: u64,
        entropy: String,
        #[serde(default)]
        remembered: String,
        seed: u32,
        #[serde(default)]
        trusted: Option<BlockHash>,
    },
    /// Passes on what the class said.
    Hear {
        said: ToPhone,
    },
    /// The connection to the class has ended.
    Lost {},
    /// See [`Phone::tick`]. Answers with what the page shows.
    Tick {
        buffered: usize,
    },
    Tap {},
    /// The receiver is a nickname or an address, and the amount is in TALLY. The answer says whether the payment waits
    /// for a connection, or `why` there is none.
    Pay {
        to: String,
        amount: String,
    },
    Words {},
    /// More of them than the view has.
    Blocks {},
}

const BLOCKS_LISTED: u32 = 100;

/// Answers a question. `now_ms` only moves forward.
pub fn answer(phone: &mut Option<Phone>, question: &[u8], now_ms: u64) -> Vec<u8> {
    let answer = match (question.split_first(), &mut *phone) {
        (Some((&ASK, json)), phone) => ask(phone, json, now_ms).unwrap_or_else(|error| json!({ "error": error })),
        (Some((&FRAME, frame)), Some(phone)) => {
            phone.handle_frame(now_ms, frame);
            Value::Null
        }
        (Some((&KEPT, block)), Some(phone)) => {
            phone.restore(block, now_ms);
            Value::Null
        }
        _ => json!({ "error": "the node does not run" }),
    };
    let mut parts = Vec::new();
    part(&mut parts, ANSWER, answer.to_string().as_bytes());
    while let Some(out) = phone.as_mut().and_then(Phone::poll_output) {
        match out {
            // Our own types can always be written as JSON.
            Out::Say(said) => part(&mut parts, SAY, serde_json::to_string(&said).unwrap_or_default().as_bytes()),
            Out::Frame(frame) => part(&mut parts, SEND, &frame),
            Out::Keep(hash, block) => part(&mut parts, KEEP, &[hash.to_string().as_bytes(), &block].concat()),
            Out::Remember(text) => part(&mut parts, REMEMBER, text.as_bytes()),
        }
    }
    parts
}

fn part(parts: &mut Vec<u8>, kind: u8, bytes: &[u8]) {
    parts.push(kind);
    parts.extend(u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes());
    parts.extend(bytes);
}

fn ask(phone: &mut Option<Phone>, json: &[u8], now_ms: u64) -> Result<Value, String> {
    let question: Question = serde_json::from_slice(json).map_err(|error| error.to_string())?;
    if let Question::Start { network, date_ms, entropy, remembered, seed, trusted } = question {
        let bytes = hex::decode(&entropy).ok().and_then(|bytes| bytes.try_into().ok());
        let entropy = bytes.ok_or("the entropy is not 16 bytes in hex")?;
        let start = Start { network, date_ms, entropy, remembered, seed: seed.into(), trusted };
        *phone = Some(Phone::new(&start, now_ms)?);
        return Ok(json!({}));
    }
    let phone = phone.as_mut().ok_or("the node does not run")?;
    match question {
        Question::Hear { said } => phone.handle_message(now_ms, said),
        Question::Lost {} => phone.handle_disconnected(now_ms),
        Question::Tick { buffered } => {
            phone.tick(now_ms, buffered);
            return serde_json::to_value(phone.view()).map_err(|error| error.to_string());
        }
        Question::Tap {} => phone.tap(now_ms),
        Question::Pay { to, amount } => {
            let amount = amount.parse::<Amount>().map_err(|_| NotPaid::NoAmount);
            return Ok(match amount.and_then(|amount| phone.pay(&to, amount, now_ms)) {
                Ok(txid) => json!({ "txid": txid, "is_alone": phone.node().sync_progress().peers == 0 }),
                Err(why) => json!({ "error": why.to_string(), "why": why }),
            });
        }
        Question::Words {} => return Ok(json!({ "words": phone.wallet.words() })),
        Question::Blocks {} => return Ok(json!({ "blocks": phone.blocks(BLOCKS_LISTED) })),
        Question::Start { .. } => {}
    }
    Ok(json!({}))
}
