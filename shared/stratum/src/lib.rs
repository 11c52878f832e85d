//! Stratum v1: how miners get work from a node or a pool, and hand in what they find. Each message is one line of JSON.
//!
//! **Forbids** sockets, threads and clocks (see `clippy.toml`): this crate turns lines into messages and messages into
//! lines. The node's server (`node/core/src/stratum`) and the miner's client (`miner/app/src/stratum`) decide
//! what a message leads to.
//!
//! # A conversation
//!
//! ```text
//! miner   {"id":1,"method":"mining.subscribe","params":["tally-miner/0.1.0"]}
//! server  {"id":1,"result":[[…],"08000002",8],"error":null}               extranonce1, and the size of extranonce2
//! miner   {"id":2,"method":"mining.authorize","params":["ADDRESS.rig1","x"]}
//! server  {"id":2,"result":true,"error":null}
//! server  {"id":null,"method":"mining.set_difficulty","params":[0.25]}    how hard a share must be
//! server  {"id":null,"method":"mining.notify","params":["1f",…]}          a job
//! miner   {"id":3,"method":"mining.submit","params":["ADDRESS.rig1","1f","0000000000000007","6746f2c8","1a2b3c4d"]}
//! server  {"id":3,"result":true,"error":null}                             the share counts
//! ```
//!
//! A *share* is a header whose hash is far easier than a block needs. Shares show how fast a miner works; now and then
//! one of them is a block too. No standard describes the protocol, apart from BIP 310 for `mining.configure`. So
//! readers accept every form whose meaning is clear, and writers use the form that all known programs read.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`lines`] | [`LineBuffer`]: from a stream of bytes to lines of limited length |
//! | [`error`] | [`ErrorCode`] and [`ErrorReply`]: why a request was refused; [`Malformed`]: why a line makes no sense |
//! | [`message`] | [`Message`]: from a line to a call or an answer; the lines that we write |
//! | `parameters` | how numbers and hashes are written in a message's parameters |
//! | [`difficulty`] | [`Difficulty`], and the target that it stands for |
//! | [`request`] | what miners say: [`Submit`], a share, and [`Configure`], the extensions they want |
//! | [`call`] | [`Call`]: what servers say, most of all [`Notify`], a job |

#![warn(missing_docs)]
#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod call;
pub mod difficulty;
pub mod error;
pub mod lines;
pub mod message;
mod parameters;
pub mod request;

pub use call::{Call, ExtraNonce, Notify};
pub use difficulty::Difficulty;
pub use error::{ErrorCode, ErrorReply, Malformed};
pub use lines::{LineBuffer, LineTooLong};
pub use message::Message;
pub use request::{Configure, Submit};
