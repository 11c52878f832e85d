//! A running network as one value. It is only a handle: the [owner](crate::owner) has the state.
//!
//! A control changes what is desired, and waits for its own effect. Mining, paying, saving and restoring are *jobs*.
//! They run in the caller's thread, and ask the owner for what they need.
//!
//! [`launch`] and [`readiness`] start the network, and this file stops it. [`node`], [`own_program`] and [`links`] have
//! the controls, and [`mining`], [`paying`] and [`saving`] the jobs. [`steps`] has their short forms for tests. They wait
//! for blocks and payments with [`relay`].

mod launch;
mod links;
mod mining;
mod node;
mod own_program;
mod paying;
pub(crate) mod progress;
mod readiness;
mod relay;
mod saving;
mod steps;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Receiver;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tally_process::system::End;
use tally_process::threads;
use tally_testnet_core::topology::node_name;

use crate::cleanup::delete_all;
use crate::files::holder::{Holder, StopRequest};
use crate::files::{Error, Kind, Layout, TemporaryDir, remove_all, remove_if_there};
use crate::network::seed::Seed;
use crate::network::{Addresses, Programs, Settings};
use crate::nodes::links::TIMEOUTS;
use crate::nodes::{Survey, client, remove_traces, require_only_ours};
use crate::owner::{Event, Handle, Owner, Stage, Status};

pub use launch::Options;
pub use links::Links;
pub use mining::{MINE_LIMIT, MiningJob, Outcome};
pub use node::NodeControl;
pub use paying::{Participant, PayOptions, SentPayment};
pub use relay::Relay;
pub use saving::{Restore, save};

/// Between two looks of a wait. Short at first, because a block takes about a millisecond from node to node.
const SHORTEST_PAUSE: Duration = Duration::from_micros(500);
const LONGEST_PAUSE: Duration = Duration::from_millis(20);

/// How long a stop may export the blocks of nodes that run a program of the user.
const EXPORT_LIMIT: Duration = Duration::from_secs(5);

/// A network of real processes. Threads can share it. Dropping it stops it.
pub struct Testnet {
    pub layout: Layout,
    pub programs: Programs,
    /// As they were at the start.
    pub settings: Settings,
    /// The nodes' addresses in the last run, unless the user has chosen others.
    pub preferred_addresses: Vec<Option<Addresses>>,
    spacing_seconds: u32,
    seed: Option<Seed>,
    /// The speed at which the miners start, unless a saved network has another one.
    usual_speed: f64,
    /// Whether the network is deleted when it stops.
    is_temporary: bool,
    /// Ends all waits.
    is_stopping: AtomicBool,
    owner: Handle,
    /// Only `drop` uses it, so a caught panic cannot have left it half changed.
    owners_thread: AssertUnwindSafe<Option<JoinHandle<()>>>,
    /// Removed after the nodes have stopped.
    temporary_dir: Option<TemporaryDir>,
}

impl Testnet {
    /// What runs now, and what should. It asks no node.
    pub fn status(&self) -> Status {
        self.owner.status()
    }

    /// Asks all nodes.
    pub fn survey(&self) -> Survey {
        self.owner.ask(Owner::survey_for)
    }

    /// All events from now on. They pile up until they are read.
    pub fn watch(&self) -> Receiver<Event> {
        self.owner.call(Owner::watch)
    }

    /// A flag for somebody who follows the nodes' events. Setting it brings the owner's next survey forward.
    pub fn news_flag(&self) -> Arc<AtomicBool> {
        self.owner.call(|owner| Arc::clone(&owner.surveys.has_news))
    }

    /// Makes all miners work at this share of their hash rates, from 0 to 1. A node that does not answer learns it
    /// when it answers again.
    pub fn set_speed(&self, speed: f64) {
        self.owner.change(move |desired| desired.set_speed(speed));
        let _ = self.wait_for_calls(&Vec::from_iter(0..self.settings.nodes.into()), TIMEOUTS.call);
    }

    /// Moves the date on by one spacing, for a block on demand that none of the nodes mines.
    pub fn advance_date(&self) -> Result<(), Error> {
        let seconds = self.spacing_seconds;
        self.owner.call(move |owner| {
            owner.advance_date(seconds, None);
            owner.write_settings()
        })
    }

    /// Makes a date that somebody has set with `setclockahead` that of all nodes. Call this before nodes stop, because
    /// they forget it.
    fn keep_date_of_nodes(&self) -> Result<(), Error> {
        // A date never moves back, so this only asks.
        let nodes = self.status().processes.nodes;
        let dates = threads::in_parallel(&nodes, |node| client(&self.layout, node)?.set_clock_ahead(0).ok());
        let latest = dates.into_iter().flatten().filter_map(|seconds| u32::try_from(seconds).ok()).max().unwrap_or(0);

        self.owner.call(move |owner| {
            owner.desired.ahead_seconds = owner.desired.ahead_seconds.max(latest);
            owner.write_settings()
        })
    }

    /// Looks until there is an answer. `None` if the time is over, or the network stops.
    pub fn wait<T>(&self, limit: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
        let started = Instant::now();
        loop {
            let answer = look();
            if answer.is_some() || self.is_stopping() || started.elapsed() >= limit {
                return answer;
            }
            thread::sleep((started.elapsed() / 8).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
        }
    }

    /// Waits until these nodes have confirmed all that is desired of them. The error names one that has not.
    fn wait_for_calls(&self, nodes: &[usize], limit: Duration) -> Result<(), Error> {
        let mut failure = None;
        self.wait(limit, || {
            let observed = self.status().observed;
            failure = nodes.iter().find_map(|node| Some((*node, observed.unconfirmed_calls(*node)?)));
            failure.is_none().then_some(())
        });

        let Some((node, reason)) = failure else { return Ok(()) };
        Err(Error::new(Kind::NodeUnreachable, format!("{}: {reason}", node_name(node))))
    }

    /// Tells other commands and running controls that the network stops. Returns what becomes of its chain. Only
    /// [`Testnet::stop`] may follow.
    pub fn announce_stop(&self) -> StopRequest {
        let request =
            if self.is_temporary { Some(StopRequest::DeleteNetwork) } else { StopRequest::load(&self.layout) };

        // If this fails, an `up --detach` at this very moment takes the network for running.
        let _ = Holder::save(&self.layout, None);
        self.is_stopping.store(true, Ordering::SeqCst);

        request.unwrap_or(StopRequest::KeepChain)
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst) || self.layout.is_gone()
    }

    /// Stops all nodes, and releases the directory. Kills the nodes as soon as `hurry` is true.
    pub fn stop(&self, mut hurry: impl FnMut() -> bool) -> Result<(), Error> {
        self.is_stopping.store(true, Ordering::SeqCst);
        let _turn = self.owner.turn(self.layout.dir().to_owned());
        let Some(_claim) = self.owner.call(Owner::begin_stop) else { return Ok(()) };

        // Nodes need not save what is deleted next.
        let is_kept = !self.is_temporary && !self.layout.is_gone();
        if is_kept {
            let end = Instant::now() + EXPORT_LIMIT;
            for index in self.status().processes.own_programs.into_keys() {
                NodeControl::new(self, index).export_blocks(&|| Instant::now() >= end);
            }
            // The date is saved again below, where a failure is reported.
            let _ = self.keep_date_of_nodes();
        }

        self.halt_nodes(|| !is_kept || hurry());
        if self.layout.is_gone() {
            return Ok(());
        }

        for index in 0..self.settings.nodes.into() {
            remove_traces(&self.layout, &node_name(index));
        }
        for path in [self.layout.state(), self.layout.condition(), self.layout.entrance()] {
            remove_if_there(&path)?;
        }
        remove_all(&self.layout.programs())?;

        // A control that was interrupted while it mined did not save the date of its blocks.
        if !self.is_temporary {
            return self.owner.call(|owner| owner.write_settings());
        }
        require_only_ours(&self.layout)?;
        delete_all(&self.layout)
    }

    /// Returns when no node runs, and none may start. Kills them as soon as `hurry` is true. Call it with the turn for
    /// the directory.
    fn halt_nodes(&self, mut hurry: impl FnMut() -> bool) {
        const PAUSE: Duration = Duration::from_millis(1);
        loop {
            let how = if hurry() { End::Kill } else { End::Ask };
            self.owner.change(move |desired| desired.halt = Some(how));

            if self.status().processes.nodes.iter().all(|node| node.pid.is_none()) {
                return;
            }
            thread::sleep(PAUSE);
        }
    }
}

impl Drop for Testnet {
    fn drop(&mut self) {
        if self.owners_thread.as_ref().is_some_and(JoinHandle::is_finished) {
            return;
        }

        // A caller that wants the error calls `stop` itself.
        let _ = self.stop(|| false);
        self.owner.send(|owner| owner.stage = Stage::Ended);
        let _ = self.owners_thread.take().map(JoinHandle::join);
    }
}

#[cfg(test)]
mod tests;
