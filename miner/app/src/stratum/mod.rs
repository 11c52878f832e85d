//! Work from a pool, or from a node with a Stratum server. The messages are in `shared/stratum`.
//!
//! Four kinds of thread take part. They talk through two queues: the worker's [inbox], and the session's for events.
//!
//! | thread | owns | sends | ends |
//! |---|---|---|---|
//! | the session's | the [`StratumSource`] | shares, to the inbox | when mining ends |
//! | the [worker] | the list of servers, the current connection, and its [`client`], which speaks the protocol | lines to the server, and events to the session | when the source is dropped |
//! | a reader, for each [connection] | the socket's receiving side | the server's lines, to the inbox | when the connection is closed |
//! | the [watcher], while a spare server is used | trial connections to the preferred servers | which of them has work again, to the inbox | then, or when the worker leaves the spare server |

pub mod client;
mod connection;
mod endpoint;
mod inbox;
mod rotation;
mod watcher;
mod worker;

use tally_kernels::Found;

use self::endpoint::Endpoint;
use self::inbox::{SessionSender, WorkerInbox};
use self::worker::Worker;
use crate::error::MinerError;
use crate::source::{SourceEvents, WorkSource, random, spawn};

#[derive(Clone, Debug)]
pub struct Credentials {
    /// The name that the pool gave. For a node it is a payout address.
    pub user: String,
    /// By custom `x` where the server has no passwords.
    pub password: String,
}

pub struct StratumSource {
    servers: Vec<Endpoint>,
    credentials: Credentials,
    wait: bool,
    /// `None` before the start. To drop it ends the worker.
    to_worker: Option<SessionSender>,
}

impl StratumSource {
    /// Uses these servers, the first one if possible. With `wait`, none of them needs to answer yet.
    pub fn new(servers: &[String], credentials: Credentials, wait: bool) -> Result<StratumSource, MinerError> {
        let servers = servers.iter().map(|text| text.parse()).collect::<Result<_, _>>()?;
        Ok(StratumSource { servers, credentials, wait, to_worker: None })
    }
}

impl WorkSource for StratumSource {
    fn start(&mut self, events: SourceEvents) -> Result<(), MinerError> {
        let inbox = WorkerInbox::new();
        self.to_worker = Some(inbox.session_sender());

        // The worker also makes the first connection. Each address of a silent server takes ten seconds, which is too
        // long for a session that should stop.
        let worker = Worker::new(&self.servers, self.credentials.clone(), random()?, inbox, events);
        let wait = self.wait;
        spawn("miner-stratum", move || worker.run(wait))
    }

    /// Does nothing: the server sends new work by itself.
    fn refresh(&self) {}

    fn submit(&self, found: Found) -> bool {
        self.to_worker.as_ref().is_some_and(|worker| worker.send_share(found))
    }
}
