//! The playground: a whole network in a web page. The page is the stage of the control room, and its network is
//! simulated by this crate, compiled to a WebAssembly module.
//!
//! **Forbids** everything but its arguments: the module imports nothing, so it has no files, no sockets, no clock and
//! no randomness of its own. The only way in and out is [`Playground::call`], which answers JSON with JSON.
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`question`] | what the page can ask |
//! | [`words`] | messages in plain words |
//! | [`inside`] | what a node knows |
//! | [`feed`] | tells the stage what happens, as the control room does for real networks |
//! | [`controls`] | what the user does, also to blocks |
//! | [`game`] | the network with its stage |
//! | [`lab`] | experiments that grow while somebody watches |
//! | `exports` | the functions that JavaScript calls; only in the module |
//!
//! The folder `pack` beside this one has a program of its own, which packs everything into one HTML file.
//!
//! ```
//! let mut playground = tally_playground::Playground::default();
//! playground.call(r#"{"new": {"seed": 7, "nodes": 4}}"#);
//! playground.call(r#"{"run": {"until_ms": 60000}}"#);
//! assert!(playground.call(r#"{"hash": {}}"#).contains(r#""now_ms":60000"#));
//! ```

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod controls;
#[cfg(target_arch = "wasm32")]
mod exports;
pub mod feed;
pub mod game;
pub mod inside;
pub mod lab;
pub mod question;
pub mod words;

use serde_json::Value;
use tally_testnet_core::refusal::Refusal;

use crate::game::Game;
use crate::lab::Bench;
use crate::question::Question;

/// The state of the module: at most one network, and at most one lab.
#[derive(Default)]
pub struct Playground {
    game: Option<Game>,
    bench: Bench,
}

impl Playground {
    /// Answers a [`Question`]. A refusal is an object with the field `error`, and sometimes a `hint`.
    pub fn call(&mut self, question: &str) -> String {
        let answer = serde_json::from_str(question).map_err(Refusal::unreadable);
        answer.and_then(|question| self.answer(question)).unwrap_or_else(|refusal| refusal.to_json()).to_string()
    }

    fn answer(&mut self, question: Question) -> Result<Value, Refusal> {
        match question {
            Question::New(settings) => Ok(self.game.insert(Game::new(settings)?).describe()),
            Question::Open(link) => Ok(self.game.insert(Game::open(&link)?).describe()),
            Question::Lab(lab) => self.bench.measure(&lab),
            other => self.game.as_mut().ok_or(Refusal::plain("refusal.no-network"))?.answer(other),
        }
    }
}
