//! How other threads reach the owner. A request is a closure that the owner's thread runs between two rounds.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::mpsc::{Sender, channel};
use std::time::Instant;

use super::desired::Desired;
use super::{Owner, Status};

pub(super) type Request = Box<dyn FnOnce(&mut Owner) + Send>;

#[derive(Clone, Debug)]
pub(crate) struct Handle(pub(super) Sender<Request>);

impl Handle {
    /// Does not wait.
    pub fn send(&self, request: impl FnOnce(&mut Owner) + Send + 'static) {
        // Once the owner has ended, nothing is left to do.
        let _ = self.0.send(Box::new(request));
    }

    /// Waits for an answer through the sender. The request may keep the sender, and answer in a later round.
    pub fn ask<T: Send + 'static>(&self, request: impl FnOnce(&mut Owner, Sender<T>) + Send + 'static) -> T {
        let (reply, answer) = channel();
        self.send(move |owner| request(owner, reply));
        answer.recv().expect("the owner answers for as long as its network exists")
    }

    /// Returns after the round that follows the request. So its effects have begun, and the files are written.
    pub fn call<T: Send + 'static>(&self, request: impl FnOnce(&mut Owner) -> T + Send + 'static) -> T {
        self.ask(|owner, reply| {
            let answer = request(owner);
            owner.round(Instant::now());
            let _ = reply.send(answer);
        })
    }

    /// [`Handle::call`] for a request that changes what is desired.
    pub fn change<T: Send + 'static>(&self, change: impl FnOnce(&mut Desired) -> T + Send + 'static) -> T {
        self.call(|owner| change(&mut owner.desired))
    }

    pub fn status(&self) -> Status {
        self.ask(|owner, reply| drop(reply.send(owner.status())))
    }

    /// Waits until all jobs that have asked for this path before have ended.
    pub fn turn(&self, path: PathBuf) -> Turn {
        let wanted = path.clone();
        self.ask(|owner, reply| {
            let queue = owner.turns.entry(wanted).or_default();
            queue.push_back(reply);
            if queue.len() == 1 {
                admit_first(queue);
            }
        });
        Turn { owner: self.clone(), path }
    }
}

/// A job's right to work with a wallet, or with the files of all nodes. Dropping it admits the next job.
#[derive(Debug)]
pub struct Turn {
    owner: Handle,
    path: PathBuf,
}

impl Drop for Turn {
    fn drop(&mut self) {
        let path = std::mem::take(&mut self.path);
        self.owner.send(|owner| {
            let queue = owner.turns.entry(path).or_default();
            queue.pop_front();
            admit_first(queue);
        });
    }
}

fn admit_first(queue: &VecDeque<Sender<()>>) {
    if let Some(first) = queue.front() {
        // It waits for this without a time limit.
        let _ = first.send(());
    }
}
