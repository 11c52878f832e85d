//! What a phone and the class say to each other, as JSON in the text messages of the WebSocket. A phone that cannot run
//! a node says the same, but for what is about nodes.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::parsing::printable::one_line;
use tally_primitives::units::{Amount, Height};
use unicode_security::skeleton;

/// Changes when earlier pages cannot take part any more. The page is loaded again then.
pub const VERSION: u32 = 1;

/// The longest nickname, in characters.
pub const MAX_NAME: usize = 16;

/// What a phone says.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "say", rename_all = "snake_case")]
pub enum Phone {
    /// First of all. The `key` is a secret that the phone keeps, by which it finds its seat again.
    Hello {
        version: u32,
        key: String,
        name: String,
    },
    /// Said every few seconds. A phone that is silent sleeps.
    Here {},
    /// Before `ready`, from a computer whose node others can call by this identity.
    Identity {
        identity: String,
    },
    /// The node runs, and wants peers.
    Ready {},
    /// How the node is, whenever that has changed.
    State(SeatState),
    /// The node has closed a cable.
    HangUp {
        cable: u32,
    },
    Vote {
        question: u32,
        answer: usize,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SeatState {
    pub height: Height,
    pub tip: BlockHash,
    /// The cable through which the tip came; missing if the node found the block itself.
    pub from: Option<u32>,
    /// Payments that wait.
    pub mempool: u32,
    pub peers: u32,
    /// Where the phone's wallet receives money.
    pub lock: Option<LockHash>,
    pub balance: Amount,
    /// How many payments of others the node has refused since it started.
    pub refusals: u32,
}

/// What the class says.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "say", rename_all = "snake_case")]
pub enum ToPhone {
    /// The answer to `hello`.
    Welcome {
        name: String,
        /// The network file.
        network: String,
        /// What the network's clocks show, in milliseconds since 1970.
        date_ms: u64,
    },
    /// The answer to `here`. A phone that is silent gets it too, and answers: the timers of a hidden page may run only
    /// once a minute.
    Here {},
    /// The phone cannot take part.
    Refused {
        reason: JoinError,
    },
    /// A cable to a peer. The node calls it, or is called.
    Open {
        cable: u32,
        peer: SocketAddr,
        calls: bool,
    },
    /// In place of `open`, if both ends have an identity: the node calls this one, and uses the cable only if that
    /// fails.
    Meet {
        cable: u32,
        identity: String,
        name: String,
    },
    /// After `open`, for the other end of a `meet`: who will call.
    Expect {
        cable: u32,
        identity: String,
        name: String,
    },
    Close {
        cable: u32,
    },
    /// Everybody who can be paid, or those who are new.
    People {
        people: Vec<Entry>,
    },
    /// Hashes a second, and whether only taps make them.
    Mine {
        rate: u64,
        taps: bool,
    },
    /// Finds a block now, whatever that takes.
    MineNow {},
    /// The network's date was set.
    Date {
        date_ms: u64,
    },
    Question(Question),
    /// Whenever it has changed.
    Place(Neighbourhood),
    /// The lecturer explains something, and nobody should look at the phone.
    Lock {
        locked: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JoinError {
    /// The page is older or newer than the class, or something else has spoken.
    Misunderstood,
    NoName,
    Full,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub name: String,
    pub lock: LockHash,
}

/// What everybody is asked. Without answers there is no question any more.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Question {
    /// Another one for each question, also after the class was opened again.
    pub number: u32,
    pub text: String,
    /// What people must know before they can answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub story: Option<String>,
    pub answers: Vec<String>,
    /// The right answer, once it is known.
    pub right: Option<usize>,
    /// Whether there is a result, which may name no answer. Nobody can vote then.
    pub is_over: bool,
    /// With the result: how many have chosen each answer, and why the right one is right.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub votes: Vec<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Where a phone is in the hall.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Neighbourhood {
    pub neighbours: Vec<Neighbour>,
    /// The last split of the hall in two.
    pub split: Option<Split>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Neighbour {
    pub name: String,
    /// Missing while it is cut.
    pub cable: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Split {
    pub side: Side,
    /// The last block before it.
    pub since: Height,
    pub is_healed: bool,
    /// The height at which the phones of both sides had the same tip again.
    pub agreed: Option<Height>,
}

/// The stage gives each side's history the same colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Side {
    Orange,
    Blue,
}

/// A nickname as everybody may see it: one line without anything that misleads, and not too long. `None` if nothing is
/// left.
pub fn nickname(text: &str) -> Option<String> {
    // Miners write names between slashes.
    let plain = without_invisible(&one_line(text)).replace('/', " ");
    let short: String = plain.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(MAX_NAME).collect();
    let short = short.trim().to_owned();
    (!look(&short).is_empty()).then_some(short)
}

/// Leaves out signs that show nothing: nobody could type the name in order to pay.
fn without_invisible(text: &str) -> String {
    let mut kept = String::new();
    for sign in text.chars() {
        // Emoji and some scripts need these after a sign of their own.
        let shapes_last = matches!(sign, '\u{200c}' | '\u{200d}' | '\u{fe0f}')
            && kept.chars().next_back().is_some_and(|last| !last.is_ascii());
        // Empty pictures, which Unicode does not list as invisible.
        let is_blank = matches!(sign, '\u{2800}' | '\u{fff9}'..='\u{fffc}' | '\u{1d159}');
        if shapes_last || !(is_blank || skeleton(sign.encode_utf8(&mut [0; 4])).next().is_none()) {
            kept.push(sign);
        }
    }
    kept
}

/// What a reader sees of a name: the same text for two names that somebody could take for each other. Capitals, spaces,
/// accents, and letters of other alphabets with the same shape make no difference.
pub fn look(name: &str) -> String {
    let shapes = |text: &str| -> String {
        skeleton(text).filter(|sign| !sign.is_whitespace()).flat_map(char::to_lowercase).collect()
    };
    // Twice, because a capital letter may look like another one than its small letter does: I and l.
    let all = shapes(&shapes(name)).replace('i', "l");
    let letters: String = all.chars().filter(|sign| sign.is_alphanumeric()).collect();
    if letters.is_empty() { all } else { letters }
}
