//! Lets controls wait for their turn. A few work at a time, because each may start a wallet or keep a thread busy.

use std::sync::Arc;

use tally_testnet_core::controls::Action;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const WORKING: u32 = 8;

/// The most controls that work or wait. Each holds one of the server's connections.
const MAX_USUAL: usize = 64;
const MAX_URGENT: usize = 24;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    Usual,
    /// It does not wait behind the others, because it may be what they wait for.
    Urgent,
    /// It stops all nodes, so no other control works beside it.
    Exclusive,
}

impl Priority {
    pub fn of(action: &Action) -> Priority {
        let stops = matches!(
            action,
            Action::StopAttack {}
                | Action::Crowd { on: false }
                | Action::Speed { .. }
                | Action::Limit { .. }
                | Action::Kill { .. }
                | Action::Lock { .. }
        );
        let heals =
            matches!(action, Action::Heal { .. } | Action::Start { .. } | Action::Restart { .. } | Action::GoOn {});
        let sets_link = matches!(action, Action::Cut { .. } | Action::Slow { .. } | Action::Partition { .. });
        if stops || heals || sets_link { Priority::Urgent } else { Priority::Usual }
    }
}

pub struct Queue {
    usual: Lane,
    urgent: Lane,
}

/// The right to work, until it is dropped.
pub struct Turn {
    _admitted: OwnedSemaphorePermit,
    _working: Vec<OwnedSemaphorePermit>,
}

impl Queue {
    pub fn new() -> Queue {
        Queue { usual: Lane::new(MAX_USUAL), urgent: Lane::new(MAX_URGENT) }
    }

    /// Waits for a turn, in the order of the calls. `None` if the queue is full.
    pub async fn turn(&self, priority: Priority) -> Option<Turn> {
        let lane = if priority == Priority::Urgent { &self.urgent } else { &self.usual };
        let admitted = Arc::clone(&lane.admitted).try_acquire_owned().ok()?;

        let working = match priority {
            // In this order, because a usual control may be waiting for an urgent one.
            Priority::Exclusive => vec![self.usual.occupy(WORKING).await?, self.urgent.occupy(WORKING).await?],
            Priority::Usual | Priority::Urgent => vec![lane.occupy(1).await?],
        };
        Some(Turn { _admitted: admitted, _working: working })
    }
}

struct Lane {
    admitted: Arc<Semaphore>,
    working: Arc<Semaphore>,
}

impl Lane {
    fn new(limit: usize) -> Lane {
        Lane { admitted: Arc::new(Semaphore::new(limit)), working: Arc::new(Semaphore::new(WORKING as usize)) }
    }

    async fn occupy(&self, permits: u32) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.working).acquire_many_owned(permits).await.ok()
    }
}

#[cfg(test)]
mod tests;
