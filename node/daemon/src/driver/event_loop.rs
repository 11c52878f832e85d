//! The event loop of the node's thread: it waits for an input, passes it to the node, and carries out the outputs.

use std::time::Duration;

use tally_node_core::chain::store::ChangeSet;
use tally_node_core::node::Output;
use tally_node_core::node::peers::peer::PeerId;
use tally_node_store::damage::Failure;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tokio::sync::oneshot;

use super::block_dates::BlockDates;
use super::inputs::{Call, Input, Inputs, Task};
use super::log::log_event;
use super::publisher::Publisher;
use super::repair::{self, BlockedReorgWatch, DriverError, VolatileState};
use super::state::Core;
use super::storage::Storage;
use super::warnings::Warnings;
use crate::machine::clock;

/// The loop reads the wall clock at least this often, because somebody may set it.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// More large blocks would not fit into one change set, and calls wait while they are connected.
const BLOCKS_TOGETHER: usize = 3;

/// Fields are dropped in this order: the connections close, the store finishes writing, and only then do waiting calls
/// and subscribers learn of the end.
pub(super) struct EventLoop {
    pub core: Core,
    pub storage: Storage,
    pub block_dates: Option<BlockDates>,
    pub inputs: Inputs,
    pub publisher: Publisher,
    pub warnings: Warnings,
    pub blocked_reorg: BlockedReorgWatch,
}

impl EventLoop {
    pub async fn run(mut self) -> Result<(), DriverError> {
        let result = self.run_until_stopped().await;
        result.map_err(|seen| DriverError::Halted {
            failure: self.storage.explain(seen),
            state: VolatileState::of(&self.core.node),
        })
    }

    async fn run_until_stopped(&mut self) -> Result<(), Failure> {
        self.update_clock();
        self.pump()?;

        loop {
            let input = self.inputs.next(self.time_to_tick(), self.storage.failure()).await;
            let is_tick = matches!(input, Input::Tick);
            let now = self.update_clock();

            match input {
                Input::Peer(event) => self.core.connections.handle_event(&mut self.core.node, *event),
                Input::Tick => self.core.node.tick(now),
                Input::Call(Call::Run(task)) => self.run_call(now, task)?,
                Input::Call(Call::WhenSynced(reply)) => self.storage.reply_when_synced(reply),
                Input::Call(Call::Stop(committed)) => return self.stop(now, Some(committed)).await,
                Input::Closed => return self.stop(now, None).await,
                Input::StoreFailed(failure) => return Err(failure),
            }
            self.pump()?;
            self.repair_store(now)?;

            // Inputs and the node's own work (such as connecting a large block) take turns, so that neither has to wait
            // long.
            if !is_tick && self.time_to_tick().is_zero() {
                self.receive_more_blocks()?;
                self.core.node.tick(clock::now());
                self.pump()?;
            }
        }
    }

    /// In a sync, takes the next messages that are here already, which are mostly blocks. The node then connects them
    /// together, which makes its batches of signatures larger, and each signature cheaper. It never waits for a block.
    fn receive_more_blocks(&mut self) -> Result<(), Failure> {
        for _ in 1..BLOCKS_TOGETHER {
            let chain = self.core.node.chain();
            if !(chain.is_syncing() && chain.activation_pending()) {
                break;
            }

            let Some(event) = self.inputs.waiting_peer_event() else { break };
            self.core.connections.handle_event(&mut self.core.node, event);
            self.pump()?;
        }
        Ok(())
    }

    /// How long the loop may wait for an input before the node has work of its own.
    fn time_to_tick(&self) -> Duration {
        let Some(due) = self.core.node.next_timeout() else { return MAX_PAUSE };
        Duration::from_millis(due.millis_since(clock::now())).min(MAX_PAUSE)
    }

    /// Passes the wall clock, which somebody may have set, to the node and to everything else that depends on it.
    /// Returns the current time.
    fn update_clock(&mut self) -> Timestamp {
        let now = clock::now();
        let node = &mut self.core.node;
        node.set_wall_clock(now, clock::date_ahead_millis());

        clock::set_blocks_behind(node.clock_behind_seconds());
        self.publisher.publish_clock(node.chain().clock());
        self.warnings.check(node, now);
        now
    }

    /// Runs a call, and replies only after its result is stored.
    fn run_call(&mut self, now: Timestamp, task: Task) -> Result<(), Failure> {
        let reply = task(&mut self.core, now);
        self.publisher.publish_block_cap(self.core.node.mempool().block_cap());

        let has_committed = self.pump()?;
        if has_committed {
            self.storage.reply_when_stored(reply);
        } else {
            // The initial sync collects blocks before it commits them. A reply must not name a block that a kill could
            // undo.
            self.core.node.commit_pending(now);
            self.pump()?;
            reply();
        }
        Ok(())
    }

    /// Carries out everything that the node wants, and publishes the chain's new status. It follows every input.
    /// Returns whether the input has caused a commit.
    fn pump(&mut self) -> Result<bool, Failure> {
        // This comes before any relay, so that no peer records an earlier time.
        self.core.record_arrivals();
        if let Some(dates) = &mut self.block_dates {
            dates.follow(self.core.node.chain());
        }

        if let Some(disagreement) = self.core.node.chain().verifier().take_disagreement() {
            tracing::error!("{disagreement}");
        }

        let has_committed = self.drain_outputs()?;

        // Readers see only committed blocks, so the initial sync commits early from time to time to show its progress.
        while self.publisher.is_status_overdue(self.core.node.chain()) {
            self.core.node.commit_pending(clock::now());
            self.drain_outputs()?;
        }
        self.publisher.publish_status(self.core.node.chain());

        Ok(has_committed)
    }

    /// Carries out the node's outputs in order, until none is left. Returns whether one of them was a commit.
    fn drain_outputs(&mut self) -> Result<bool, Failure> {
        let mut has_committed = false;
        loop {
            while let Some(output) = self.core.node.poll_output() {
                has_committed |= matches!(output, Output::Commit(_));
                self.carry_out(output)?;
            }

            // The loss of a peer can cause more outputs.
            if !self.core.connections.drop_congested_peer(&mut self.core.node) {
                return Ok(has_committed);
            }
        }
    }

    fn carry_out(&mut self, output: Output) -> Result<(), Failure> {
        let Core { node, connections, .. } = &mut self.core;
        match output {
            Output::Commit(changes) => self.storage.commit(*changes)?,
            Output::Send { peer, message } => connections.send(peer, message),
            Output::Dial { target } => connections.dial(node, target),
            Output::ResolveSeeds { names } => connections.resolve_seeds(node, names),
            Output::KeepAddresses { book } => self.storage.save_addresses(&book),
            Output::Disconnect { peer, address, reason } => {
                connections.log_disconnect(node, peer, address, &reason);
                self.storage.save_violation(&reason);
                connections.close(peer);
            }
            Output::Emit(event) => self.emit(event),
            Output::Halt { reason, cause } => return Err(Failure { reason, cause }),
        }
        Ok(())
    }

    fn emit(&mut self, event: Event) {
        log_event(&event, self.core.node.chain().is_syncing());
        self.core.counters.count(&event);

        match &event {
            Event::BlockRejected { hash, reason } => self.storage.save_refusal(*hash, reason.clone()),
            Event::PeerConnected { peer, .. } => self.core.connections.on_peer_ready(&self.core.node, PeerId(*peer)),
            _ => {}
        }

        self.publisher.publish_event(event);
    }

    /// Repairs the damage that readers on other threads have reported.
    fn repair_store(&mut self, now: Timestamp) -> Result<(), Failure> {
        repair::check_suspect_index(self.storage.store())?;

        let damaged = self.storage.store().damage().take_lost();
        if !damaged.is_empty() {
            // Any commit saves the list of lost records, and an idle node makes none.
            self.storage.commit(ChangeSet::default())?;
        }

        for record in damaged {
            repair::replace_record(&mut self.core.node, &self.storage, now, record)?;
            self.pump()?;
        }

        self.blocked_reorg.check(self.core.node.chain(), self.storage.store(), now)
    }

    /// Commits everything that the node has, reports that to `committed`, and waits until it is stored.
    async fn stop(&mut self, now: Timestamp, committed: Option<oneshot::Sender<()>>) -> Result<(), Failure> {
        self.core.node.flush(now);
        self.pump()?;

        if let Some(committed) = committed {
            // The caller may have gone away.
            let _ = committed.send(());
        }

        self.storage.finish().await
    }
}
