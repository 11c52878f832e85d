//! [`NodeHandle`], through which all other threads reach the node.

use std::sync::Arc;
use std::time::Duration;

use tally_node_core::chain::{BlockFate, ChainError};
use tally_node_core::node::output::Warning;
use tally_primitives::block::Block;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tokio::sync::{broadcast, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::inputs::{Call, CallSender, Stopped};
use super::publisher::{ChainStatus, Subscriptions, WorkStamp};
use super::state::Core;
use super::storage::Reply;
use super::warnings::describe_warning;
use crate::machine::task::{Packed, unpack, until_set};

/// How long to wait for an event about a submitted block before asking for its fate.
const ASK_AGAIN: Duration = Duration::from_secs(1);

type Closure = Box<dyn FnOnce(&mut Core, Timestamp) -> Packed + Send>;

/// A handle to the node. All clones use the same node.
#[derive(Clone)]
pub struct NodeHandle {
    calls: CallSender,
    subscriptions: Subscriptions,
    warnings: watch::Receiver<Vec<Warning>>,
    ended: watch::Receiver<bool>,
}

impl NodeHandle {
    pub(super) fn new(
        calls: CallSender,
        subscriptions: Subscriptions,
        warnings: watch::Receiver<Vec<Warning>>,
        ended: watch::Receiver<bool>,
    ) -> Self {
        Self { calls, subscriptions, warnings, ended }
    }

    /// Runs a closure on the node's thread. Returns when its results are stored and its messages are sent. "Stored"
    /// means that readers of the store see them and that a kill does not lose them; to survive a power cut, blocks also
    /// need [`NodeHandle::synced`].
    pub async fn call<R: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Core, Timestamp) -> R + Send + 'static,
    ) -> Result<R, Stopped> {
        let call: Closure = Box::new(move |core, now| Box::new(call(core, now)));
        Ok(unpack(self.call_boxed(call).await?))
    }

    /// The part of a call that is compiled only once.
    async fn call_boxed(&self, call: Closure) -> Result<Packed, Stopped> {
        let (sender, receiver) = oneshot::channel();
        let task = move |core: &mut Core, now: Timestamp| reply_with(sender, call(core, now));

        self.calls.send(Call::Run(Box::new(task))).await?;
        receiver.await.map_err(|_| Stopped)
    }

    /// Waits until all blocks so far survive a power cut.
    pub async fn synced(&self) -> Result<(), Stopped> {
        let (sender, receiver) = oneshot::channel();
        self.calls.send(Call::WhenSynced(reply_with(sender, ()))).await?;
        receiver.await.map_err(|_| Stopped)
    }

    /// Submits a block and waits for its fate. The node first checks everything that it can without the coins that the
    /// block spends, then relays the block, and then connects it. The inner error is the rule that the block breaks.
    pub async fn submit_block(&self, block: Arc<Block>) -> Result<Result<BlockFate, ChainError>, Stopped> {
        let fate = self.submit_unsynced(block).await?;
        if matches!(fate, Ok(BlockFate::Connected | BlockFate::Stored)) {
            self.synced().await?;
        }
        Ok(fate)
    }

    /// The same for one of many blocks. The caller must await [`NodeHandle::synced`] before it reports them.
    pub async fn submit_unsynced(&self, block: Arc<Block>) -> Result<Result<BlockFate, ChainError>, Stopped> {
        let mut events = self.subscribe();
        let hash = match self.call(move |core, now| core.node.stage_block(now, block)).await? {
            Ok(staged) if staged.is_new => staged.hash,
            Ok(_) => return Ok(Ok(BlockFate::Duplicate)),
            Err(error) => return Ok(Err(error)),
        };

        loop {
            if let Some(fate) = self.call(move |core, _| core.node.fate_of(&hash).transpose()).await? {
                return Ok(fate);
            }

            // The block's fate comes with an event. Any event wakes this loop, and so does the timeout if an event was
            // missed.
            if let Ok(Err(broadcast::error::RecvError::Closed)) = timeout(ASK_AGAIN, events.recv()).await {
                return Err(Stopped);
            }
        }
    }

    /// The chain after the last turn of the node's thread. It includes the results of finished calls.
    pub fn chain_status(&self) -> Result<ChainStatus, Stopped> {
        if *self.ended.borrow() { Err(Stopped) } else { Ok(*self.subscriptions.status.borrow()) }
    }

    /// The same as [`NodeHandle::chain_status`], for a task that waits for changes.
    pub fn watch_chain_status(&self) -> watch::Receiver<ChainStatus> {
        self.subscriptions.status.clone()
    }

    /// Problems that the operator should look at, one line each.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.borrow().iter().map(describe_warning).collect()
    }

    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.subscriptions.events.subscribe()
    }

    pub fn work(&self) -> watch::Receiver<WorkStamp> {
        self.subscriptions.work.clone()
    }

    /// Waits until miners need another template than the one of `old`: at once if the tip or the clock changes, at
    /// `fees_at` if there may be more fees, because new transactions often come together, and at `latest` in any case.
    pub async fn better_work(&self, old: WorkStamp, fees_at: Instant, latest: Instant) -> Result<(), Stopped> {
        let mut work = self.work();
        loop {
            let new = *work.borrow_and_update();
            if (new.tip, new.clock) != (old.tip, old.clock) {
                return Ok(());
            }

            tokio::select! {
                changed = work.changed() => changed.map_err(|_| Stopped)?,
                () = sleep_until(if new == old { latest } else { latest.min(fees_at) }) => return Ok(()),
            }
        }
    }

    /// Prepares the stop: from now on the node connects no more blocks, and calls go before messages of peers.
    pub fn prepare_stop(&self) {
        self.calls.prepare_stop();
    }

    /// Stops the node: it stores everything, and its thread ends. Returns true as soon as a kill of this process loses
    /// no block any more, and false if the node has stopped by itself or cannot store its blocks.
    pub async fn stop(&self) -> bool {
        self.prepare_stop();

        let (sender, committed) = oneshot::channel();
        self.calls.send(Call::Stop(sender)).await.is_ok() && committed.await.is_ok()
    }

    pub async fn ended(&self) {
        until_set(&mut self.ended.clone()).await;
    }
}

fn reply_with<T: Send + 'static>(sender: oneshot::Sender<T>, result: T) -> Reply {
    Box::new(move || {
        // The caller may have gone away.
        let _ = sender.send(result);
    })
}
