//! A node in the process of a test, with its index in memory. Everything else is as in `node run`: a test can run
//! thousands of short chains, and its result holds for the program too.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use tally_node_store::{Store, snapshot};
use tally_primitives::hash::BlockHash;
use tally_wire::identity::NodeKey;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;

use super::supervise::{Ended, Process, Sockets, guard, key_file, run_once};
use crate::commands::Bar;
use crate::commands::config::Config;
use crate::machine::task::boxed;
use crate::machine::{CommandError, Result, clock};
use crate::network::Pins;
use crate::rpc::Guard;

pub struct InProcess {
    runtime: Handle,
    config: Config,
    guard: Arc<Guard>,
    key: NodeKey,
    store: Store,
    sockets: Arc<Sockets>,
    run: Option<Run>,
}

struct Run {
    stop: watch::Sender<bool>,
    ended: JoinHandle<Result<Ended>>,
}

impl InProcess {
    /// Starts a node with an empty chain. It has no cookie, so `config` must name a user and a password.
    pub fn start(config: Config, runtime: &Handle) -> Result<Self> {
        let store = Store::open_with_memory_index(&config.location.store)?;
        Self::start_with(config, store, runtime)
    }

    /// Starts another node from a snapshot of this one's tip.
    pub fn start_from_snapshot(&self, config: Config) -> Result<Self> {
        let location = &config.location;
        let file = location.data_dir().with_extension("snapshot");
        self.store.settle();
        snapshot::write(&self.store, &file, 0, &mut |_, _| ())?;
        snapshot::load(&location.store, &location.params, &file, None, clock::date(), &mut |_, _| ())?;

        let store = Store::open(&location.store)?.store;
        Self::start_with(config, store, &self.runtime)
    }

    fn start_with(config: Config, store: Store, runtime: &Handle) -> Result<Self> {
        let _on_runtime = runtime.enter();
        let secret = config.rpc.user_password.clone();
        let secret = secret.ok_or_else(|| CommandError::usage("a node in the process of a test needs --rpc-user"))?;
        let mut node = Self {
            runtime: runtime.clone(),
            guard: guard(&config, &secret),
            key: key_file(&config).open(config.location.data_dir())?,
            store,
            sockets: Arc::new(Sockets::bind(&config)?),
            config,
            run: None,
        };
        node.begin_run();
        Ok(node)
    }

    /// Address of the JSON-RPC server. A restart keeps it.
    pub fn rpc(&self) -> SocketAddr {
        self.sockets.rpc.1
    }

    /// Address for peers. A restart keeps it.
    pub fn peers(&self) -> SocketAddr {
        self.sockets.peers.1
    }

    /// The last block that has a compact filter. Filters are made in the background.
    pub fn last_filter(&self) -> Option<BlockHash> {
        let filters = self.store.filters()?;
        let last = filters.next_height().checked_sub_blocks(1)?;
        filters.records(last, 1).ok()?.first().map(|record| record.block)
    }

    /// Stops the node and starts it again with the same chain. With `--no-persist-mempool` it loses its mempool.
    pub fn restart(&mut self) -> Result<()> {
        self.stop()?;
        self.begin_run();
        Ok(())
    }

    pub fn stop(&mut self) -> Result<()> {
        let Some(Run { stop, ended }) = self.run.take() else {
            return Ok(());
        };
        stop.send_replace(true);
        match self.runtime.block_on(ended).map_err(CommandError::failure)?? {
            Ended::Stopped => Ok(()),
            Ended::Failed(failure) => Err(CommandError::failure(failure)),
        }
    }

    fn begin_run(&mut self) {
        let (stop, _) = watch::channel(false);
        let process = Arc::new(Process {
            config: self.config.clone(),
            bar: Bar::new(true),
            key: self.key.clone(),
            pins: Pins::default(),
            guard: Arc::clone(&self.guard),
            certificate: None,
            started: Instant::now(),
            stop: stop.clone(),
            survivors: Mutex::default(),
            files: Mutex::default(),
            nothing_to_lose: Notify::new(),
        });
        let (store, sockets) = (self.store.clone(), Arc::clone(&self.sockets));
        let ended = self.runtime.spawn(boxed(async move { run_once(&process, store, &sockets).await }));
        self.run = Some(Run { stop, ended });
    }
}

impl Drop for InProcess {
    /// Tells the node to stop, and does not wait for that.
    fn drop(&mut self) {
        if let Some(Run { stop, .. }) = self.run.take() {
            stop.send_replace(true);
        }
    }
}
