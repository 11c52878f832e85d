//! What nodes with their templates and Stratum servers have in common: threads that send events to the session.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::SyncSender;
use std::time::Duration;

use serde::Serialize;
use tally_kernels::{Found, Job};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Amount, Height};
use tally_process::threads;

use crate::error::MinerError;

/// While the miner uses a spare server, it asks the preferred ones for work this often.
pub const RETURN_PAUSE: Duration = Duration::from_secs(10);

/// When a source is dropped, its threads end as soon as they no longer wait for an answer.
pub trait WorkSource: Send {
    /// Starts the threads. The first event is [`Event::Started`], or [`Event::Failed`] if waiting would not help.
    fn start(&mut self, events: SourceEvents) -> Result<(), MinerError>;

    /// Asks for the present work again, so that its time is up to date. It arrives as an event.
    fn refresh(&self);

    /// Hands in a result; the answer arrives as an event. False if there are too many, and this one is dropped.
    fn submit(&self, found: Found) -> bool;
}

/// What the session reacts to. All but the last three events come from the source.
#[derive(Debug)]
pub enum Event {
    /// There is a server, or the user wants to wait for one.
    Started,
    /// The server at this URL answers.
    Connected(String),
    Work(Offer),
    /// There is a server, but nothing to hash at the moment.
    NoWork(String),
    /// This server no longer answers. The source keeps trying.
    Lost {
        url: String,
        reason: String,
    },
    /// The server's answer to a result. A block that no node has answered for a minute counts as refused.
    Answered(Submission),
    /// A result belonged to old work, and was not handed in.
    Stale,
    /// A result was dropped, because too many wait for an answer.
    Dropped,
    /// The connection has ended, and this many results will never be answered.
    Unanswered(u64),
    Notice(String),
    /// There will never be any work.
    Failed(MinerError),
    /// The engine has found a hash that meets the target.
    Found(Found),
    /// The user asks the session to stop, as with Ctrl-C.
    Stop,
    /// Nothing has happened, but something may be due.
    Wake,
}

/// Work for the engine, with what the report says about it.
#[derive(Debug)]
pub struct Offer {
    pub job: Job,
    pub prev_block: BlockHash,
    pub purpose: Purpose,
}

/// What a result of some work would be.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Purpose {
    /// A block that pays the miner's own address.
    Block {
        height: Height,
        /// Their number, without the coinbase.
        transactions: usize,
        reward: Amount,
    },
    /// A share, by which a server measures the miner's work.
    Share {
        /// The server's name for the work.
        job: String,
        /// At difficulty 1 a share takes 2^32 hashes on average.
        difficulty: f64,
        /// Whether results of earlier work are worthless now.
        clean: bool,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Submission {
    pub hash: BlockHash,
    pub purpose: Purpose,
    pub is_block: bool,
    /// The server's reason to refuse it, or why it could not be handed in; `None` if it was accepted.
    pub refusal: Option<String>,
    /// The server refused it only because its job had ended.
    pub is_stale: bool,
}

/// The sending end of the session's queue, for a source.
#[derive(Clone, Debug)]
pub struct SourceEvents(pub SyncSender<Event>);

impl SourceEvents {
    /// Sends an event. Returns false if the session has ended, and the source must end too. It waits while the queue is
    /// full, so that no server can fill the memory. The session's own thread must not call this.
    pub fn send(&self, event: Event) -> bool {
        self.0.send(event).is_ok()
    }

    /// Sends the first event: whether the source can begin. Returns `ready` if the source should continue.
    ///
    /// `skipped` has an event for each server that did not answer. The session reports nothing before it has started.
    pub fn begin<T>(&self, ready: Result<T, MinerError>, skipped: Vec<Event>) -> Option<T> {
        match ready {
            Ok(ready) => {
                let mut events = [Event::Started].into_iter().chain(skipped);
                events.all(|event| self.send(event)).then_some(ready)
            }
            Err(error) => {
                self.send(Event::Failed(error));
                None
            }
        }
    }
}

/// Limits how many events of one kind may be in a queue, so that other kinds always find room.
///
/// A limit on the queue's length alone is not enough: a fast sender that tries again at once would take every place
/// that becomes free from one that waits.
#[derive(Clone, Debug)]
pub struct Gate {
    inside: Arc<AtomicUsize>,
    places: usize,
}

impl Gate {
    pub fn new(places: usize) -> Gate {
        Gate { inside: Arc::default(), places }
    }

    /// Takes a place. Returns false if none is free.
    pub fn enter(&self) -> bool {
        let one_more = |inside| (inside < self.places).then_some(inside + 1);
        self.inside.try_update(Ordering::AcqRel, Ordering::Acquire, one_more).is_ok()
    }

    pub fn leave(&self) {
        let one_less = |inside: usize| inside.checked_sub(1);
        // To leave without having entered changes nothing.
        let _ = self.inside.try_update(Ordering::AcqRel, Ordering::Acquire, one_less);
    }
}

pub(crate) fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> Result<(), MinerError> {
    threads::spawn(name, run).map(drop).map_err(MinerError::system("start a thread"))
}

pub(crate) fn random() -> Result<u64, MinerError> {
    getrandom::u64().map_err(MinerError::system("get random numbers"))
}

#[cfg(test)]
mod tests;
