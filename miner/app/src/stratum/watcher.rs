//! While the miner uses a spare server, a thread looks from time to time whether a preferred one has work again.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use super::client::{Client, Login, Output};
use super::connection::{CONNECT_MAX, Connection};
use super::endpoint::Endpoint;
use super::inbox::{ConnectionSender, Input, WorkerInbox};
use crate::source::{RETURN_PAUSE, spawn};

pub(super) struct PreferredServer {
    pub(super) endpoint: Endpoint,
    pub(super) login: Login,
}

/// To drop it ends the thread.
pub(super) struct Watcher {
    /// Nothing is ever sent. The thread only notices when the channel is closed.
    _keep_running: Sender<()>,
}

impl Watcher {
    /// Returns `None` if there is no preferred server, or if the thread cannot be started. The miner then stays on its
    /// current server.
    pub(super) fn start(servers: Vec<PreferredServer>, worker: ConnectionSender) -> Option<Watcher> {
        if servers.is_empty() {
            return None;
        }

        let (keep_running, stop) = mpsc::channel();
        spawn("miner-return", move || watch(servers, &stop, &worker)).ok()?;
        Some(Watcher { _keep_running: keep_running })
    }
}

fn watch(mut servers: Vec<PreferredServer>, stop: &Receiver<()>, worker: &ConnectionSender) {
    while stop.recv_timeout(RETURN_PAUSE) == Err(RecvTimeoutError::Timeout) {
        if let Some(index) = servers.iter().position(|server| wait_for_work(server).is_some()) {
            worker.send(Input::PreferredHasWork(index));
            return;
        }

        // As with a failed connection, the other kind of login comes next.
        for server in &mut servers {
            server.login.is_plain = !server.login.is_plain;
        }
    }
}

/// Logs in on a connection of its own, and waits for a job. A server that only accepts connections is of no use.
fn wait_for_work(server: &PreferredServer) -> Option<()> {
    let mut inbox = WorkerInbox::new();
    let connection = Connection::open(&server.endpoint).ok()?;
    connection.start_reader(inbox.begin_connection()).ok()?;

    let started = Instant::now();
    let mut client = Client::new(server.login.clone(), 0, Duration::ZERO);

    loop {
        while let Some(output) = client.poll_output() {
            match output {
                Output::Line(line) => connection.send(&line).ok()?,
                Output::Work(_) => return Some(()),
                Output::Over(_) => return None,
                _ => {}
            }
        }

        let time_left = CONNECT_MAX.checked_sub(started.elapsed())?;
        let Ok(Input::Line(line)) = inbox.next(time_left) else { return None };
        client.handle_line(&line, started.elapsed());
    }
}
