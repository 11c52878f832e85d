//! The process around a node. When its store fails, everything above the store stops. If the store can be repaired
//! without a loss, the node then starts again, on the same ports and with the same cookie. Nobody has to restart it. The
//! same happens if a reorganisation goes below a snapshot or the prune height.
//!
//! A node whose store is damaged again and again stops: then the cause is the disk or the memory.
//!
//! A stop takes about two seconds, whatever the store is doing. A kill at any moment is harmless, so a process that has
//! saved everything does not wait for its index.

use std::future::pending;
use std::net::{SocketAddr, TcpListener as StdListener, UdpSocket};
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tally_node_core::node::HaltCause;
use tally_node_store::damage::Failure;
use tally_node_store::directory::permissions::{act_as_owner, check_password_file, protect};
use tally_node_store::open::identity::refuse_foreign_files;
use tally_node_store::{LockedDirectory, Occasion, Store, StoreWatch};
use tally_primitives::sync::lock;
use tally_process::signals;
use tally_process::system::{OtherUser, close_new_files, survive_file_limit};
use tally_process::system_manager::{self, READY, STOPPING};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::{NODE_FILE, NodeFile};
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::server::ServerCertificate;
use tally_web::security::AllowedHosts;
use tally_web::server::Encryption;
use tally_wire::identity::NodeKey;
use tokio::net::TcpListener;
use tokio::runtime::Builder;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use super::second_store::{self, Takeover};
use super::{certificate, local_testnet, run_node};
use crate::commands::Bar;
use crate::commands::config::{Config, TlsConfig};
use crate::commands::store::{occasion_after, open_store_to_run, refused};
use crate::driver::VolatileState;
use crate::machine::task::{ThreadEnded, blocking, boxed, start_checking_threads, start_runtime};
use crate::machine::{self, CommandError, PrivateFile, Result};
use crate::network::identity::KeyFile;
use crate::network::quic::UseQuic;
use crate::network::{Pins, bind};
use crate::rpc::{Guard, refuse_during_repair};

/// What stays the same from run to run.
pub(super) struct Process {
    pub(super) config: Config,
    pub(super) bar: Bar,
    pub(super) key: NodeKey,
    pub(super) pins: Pins,
    pub(super) guard: Arc<Guard>,
    /// What RPC and the explorer show; without it they speak plain HTTP.
    pub(super) certificate: Option<Arc<ServerCertificate>>,
    pub(super) started: Instant,
    /// Becomes true when the process is to end.
    pub(super) stop: watch::Sender<bool>,
    pub(super) survivors: Mutex<Survivors>,
    pub(super) files: Mutex<Vec<PrivateFile>>,
    /// Notified when a node that stops has saved its mempool and handed over its blocks.
    pub(super) nothing_to_lose: Notify,
}

#[derive(Default)]
pub(super) struct Survivors {
    pub(super) node: VolatileState,
    pub(super) miner_limit: Option<Option<f64>>,
    /// An earlier node of this process has halted, so the next one verifies no batches.
    pub(super) has_halted: bool,
}

pub(super) enum Ended {
    Stopped,
    Failed(Failure),
}

/// The file with the identity that the node shows.
pub(super) fn key_file(config: &Config) -> KeyFile {
    if config.onion.is_some() { KeyFile::of_onion_service(config.location.data_dir()) } else { KeyFile::Node }
}

/// Who may use RPC. `secret` is what the owner's clients send: `user:password`.
pub(super) fn guard(config: &Config, secret: &str) -> Arc<Guard> {
    let token_key = config.location.data_dir().join(TOKEN_KEY_FILE);
    Arc::new(Guard::new(secret, hosts(config)).with_others(config.rpc.accounts.clone(), token_key))
}

/// The names and the address at which clients may reach RPC and the explorer.
pub(super) fn hosts(config: &Config) -> AllowedHosts {
    AllowedHosts::new(&config.rpc.allowed_hosts).with_public(config.rpc.public_url.clone())
}

impl Process {
    pub(super) fn encryption(&self, asks_clients: bool) -> Option<Encryption> {
        self.certificate.clone().map(|certificate| Encryption { certificate, asks_clients })
    }

    /// Writes the node file with its addresses, the first time that the node answers.
    pub(super) fn announce(&self, node: &NodeFile) -> Result<()> {
        let mut files = lock(&self.files);
        if !files.iter().any(PrivateFile::is_node_file) {
            files.insert(0, PrivateFile::write_node(self.config.location.data_dir(), node)?);
            notify_system_manager(READY);
        }
        Ok(())
    }

    /// Removes the node file and the cookie: the node is about to end.
    pub(super) fn withdraw(&self) {
        notify_system_manager(STOPPING);
        lock(&self.files).clear();
    }
}

/// Reports the state to systemd, if that has started the node. The node also runs if the report is lost.
fn notify_system_manager(state: &str) {
    if let Err(error) = system_manager::tell(state) {
        tracing::warn!(%error, state, "cannot report the node's state to systemd");
    }
}

pub(super) fn supervise(mut config: Config, bar: Bar) -> Result<()> {
    close_new_files();
    machine::leave_deleted_directory(config.location.data_dir());
    machine::warn_if_address_space_is_limited();
    machine::raise_file_limit(config.node.max_inbound);
    config.node.max_inbound = machine::share_descriptors(config.node.max_inbound);

    // Before the threads start, which inherit the rights.
    let owner = become_owner(&config);
    start_checking_threads();
    let runtime = start_runtime(&mut Builder::new_current_thread()).map_err(cannot_start)?;
    let outcome = runtime.block_on(run_until_stopped(config, bar, owner.as_ref()));
    // Does not wait: only interrupted work on the store can still be running.
    runtime.shutdown_background();
    outcome
}

/// Root runs the node as the owner of its directory, unless that user cannot read the key for TLS.
fn become_owner(config: &Config) -> Option<OtherUser> {
    let owner = act_as_owner(config.location.data_dir())?;
    if let Some(TlsConfig::Files(files)) = &config.rpc.tls
        && ServerCertificate::open(files.clone()).is_err()
    {
        tracing::warn!("the owner of the data directory cannot use the TLS certificate, so new files belong to root");
        return None;
    }

    tracing::info!("running as the owner of the data directory, not as root");
    Some(owner)
}

async fn run_until_stopped(config: Config, bar: Bar, owner: Option<&OtherUser>) -> Result<()> {
    let started = Instant::now();
    let (stop, stop_seen) = watch::channel(false);
    watch_signals(stop.clone())?;
    survive_file_limit();
    let mut store = until_stopped(open(&config, Occasion::Start, &bar, &stop_seen), &stop_seen).await?;
    let directory = local_testnet::watch_directory(&config, &bar);
    let sockets = Arc::new(match owner {
        Some(owner) => owner.as_root(|| Sockets::bind(&config)).map_err(cannot_start)??,
        None => Sockets::bind(&config)?,
    });
    let key = key_file(&config).open(config.location.data_dir())?;
    let certificate = certificate::open(
        &config,
        [Some(&sockets.rpc), sockets.web.as_ref()].into_iter().flatten().map(|socket| socket.1),
    )?;
    let mut files = Vec::new();
    let secret = rpc_secret(&config, &mut files)?;
    let (files, survivors, nothing_to_lose) = (Mutex::new(files), Mutex::default(), Notify::new());
    let (pins, guard) = (Pins::default(), guard(&config, &secret));
    let process =
        Process { config, bar, key, pins, guard, certificate, started, stop, survivors, files, nothing_to_lose };
    let process = Arc::new(process);
    let mut repairs = 0;
    loop {
        let begun = Instant::now();
        let watch = store.watch();
        let ended = run_once_or_leave(&process, store, &sockets).await;
        if let Some(directory) = &directory {
            // A repair would make the directory again.
            directory.exit_if_gone();
        }

        let Ended::Failed(failure) = ended? else { return Ok(()) };
        match failure.cause {
            HaltCause::Refused => return Err(refused(format!("the node cannot continue: {failure}"))),
            HaltCause::ReorgTooDeep => {}
            HaltCause::Damaged | HaltCause::DamagedNewBlock | HaltCause::BlockedReorg | HaltCause::Unexplained => {
                repairs = if begun.elapsed() < SOUND_AFTER { repairs + 1 } else { 1 };
                if repairs > MAX_REPAIRS {
                    return Err(damaged_too_often(repairs, &failure.reason));
                }
            }
        }

        // During the repair RPC answers "warming up", so clients retry.
        let encryption = process.encryption(process.guard.knows_certificates());
        let refusing = refuse_during_repair(open_socket(&sockets.rpc)?.0, Arc::clone(&process.guard), encryption);
        let repairing = repair(Arc::clone(&process), watch, failure, stop_seen.clone());
        store = tokio::select! {
            repaired = until_stopped(repairing, &stop_seen) => repaired?,
            () = refusing => return Err(CommandError::failure("RPC has ended")),
        };
    }
}

/// What the owner's clients send. A cookie is added to `files`.
fn rpc_secret(config: &Config, files: &mut Vec<PrivateFile>) -> Result<String> {
    if let Some(user_password) = &config.rpc.user_password {
        // One that a killed node has left would mislead clients.
        let _ = std::fs::remove_file(config.location.data_dir().join(COOKIE_FILE));
        return Ok(user_password.clone());
    }

    // Clients would send the new cookie to the address that a killed node has left, where another server may listen.
    let _ = std::fs::remove_file(config.location.data_dir().join(NODE_FILE));

    let (file, cookie) = PrivateFile::write_cookie(config.location.data_dir())?;
    files.push(file);
    Ok(cookie)
}

fn damaged_too_often(repairs: u32, reason: &str) -> CommandError {
    CommandError::failure(format!("the store was found damaged {repairs} times in a row, the last time: {reason}"))
        .with_hint("check the disk and the memory of this machine; `node check` reads the whole store")
}

/// The first signal stops the node cleanly. A second one ends the process at once.
fn watch_signals(stop: watch::Sender<bool>) -> Result<()> {
    let react = move || {
        if stop.send_replace(true) {
            std::process::exit(1);
        }
    };
    signals::on_stop(react).map_err(|error| CommandError::failure(format!("cannot watch signals: {error}")))
}

/// Opens the store, and repairs it if needed. If there is a second store that verifies the history behind a snapshot, that
/// one may replace it.
async fn open(config: &Config, occasion: Occasion, bar: &Bar, stop: &watch::Receiver<bool>) -> Result<Store> {
    let (config, bar, stop) = (config.clone(), bar.clone(), stop.clone());
    blocking(move || {
        let go_on = || !*stop.borrow();
        close_data_dir(&config)?;

        let locked = LockedDirectory::lock(&config.location.store)?;
        // A bad key stops the node before a long repair, not after it.
        let key_file = key_file(&config);
        if !key_file.is_missing(config.location.data_dir()) {
            key_file.open(config.location.data_dir())?;
        }

        let takeover = second_store::take_over_if_due(&locked, &config.location, &bar, &go_on)?;
        let occasion = if takeover == Takeover::Done { Occasion::Start } else { occasion };
        let store = open_store_to_run(&locked, &occasion, &config.location, &bar, &go_on)?;

        // The takeover may wait for a damaged block that nothing else reads.
        if takeover == Takeover::Postponed {
            store.report_damaged()?;
        }
        Ok(store)
    })
    .await?
}

/// Closes the data directory to other users. A configuration file with a password is the user's own file, so it is only
/// checked.
fn close_data_dir(config: &Config) -> Result<()> {
    let data_dir = config.location.data_dir();
    refuse_foreign_files(data_dir)?;
    if data_dir.exists() {
        protect(data_dir);
    }
    if let Some(path) = &config.rpc.password_file {
        check_password_file(path);
    }
    Ok(())
}

/// Runs the node. If it stops and has saved everything, but its index takes long to finish, the process ends here.
async fn run_once_or_leave(process: &Arc<Process>, store: Store, sockets: &Arc<Sockets>) -> Result<Ended> {
    // Pinned here, because `select!` drops what it owns before it exits below, and a runtime that is dropped by a task
    // panics.
    let mut running = pin!(run_once(process, store, sockets));
    tokio::select! {
        ended = &mut running => ended,
        () = nothing_to_wait_for(&process.nothing_to_lose, process.config.location.data_dir()) => {
            tracing::info!("not waiting for the index and open connections; nothing is lost");
            std::process::exit(0)
        }
    }
}

/// Runs everything above the store on a runtime of its own. When that has ended, nothing uses the store any more.
pub(super) async fn run_once(process: &Arc<Process>, store: Store, sockets: &Arc<Sockets>) -> Result<Ended> {
    let runtime =
        start_runtime(Builder::new_multi_thread().worker_threads(IO_THREADS).max_blocking_threads(DISK_THREADS))
            .map_err(cannot_start)?;
    let run = runtime.spawn(boxed(run_node(Arc::clone(process), store, Arc::clone(sockets))));
    let outcome = run.await.unwrap_or_else(|error| Err(ThreadEnded::from(error).into()));
    blocking(move || runtime.shutdown_timeout(STOP_LIMIT)).await?;
    outcome
}

/// How long requests that are being answered may take when the node stops.
pub(super) const STOP_LIMIT: Duration = Duration::from_secs(3);

/// Threads for connections. The node's state machine has its own thread.
const IO_THREADS: usize = 2;

/// Maximum number of threads for slow work, such as reading the disk.
const DISK_THREADS: usize = 16;

/// Maximum number of repairs in a row, each less than [`SOUND_AFTER`] after the one before. Then the node stops.
const MAX_REPAIRS: u32 = 3;

/// A node that has run for this long after a repair counts as sound.
const SOUND_AFTER: Duration = Duration::from_secs(60 * 60);

/// How long to wait for the last readers of a damaged store, and how often to check for them.
const READERS_LIMIT: Duration = Duration::from_secs(60);

const READERS_PAUSE: Duration = Duration::from_millis(5);

/// Waits until nothing reads the old store any more, and opens it again.
async fn repair(
    process: Arc<Process>,
    old: StoreWatch,
    failure: Failure,
    stop: watch::Receiver<bool>,
) -> Result<Store> {
    let news = match failure.cause {
        HaltCause::ReorgTooDeep => "the reorganisation is too deep for this store; syncing the older blocks first",
        HaltCause::DamagedNewBlock => "a new block is damaged; the node continues below it",
        HaltCause::Damaged | HaltCause::BlockedReorg => {
            "the store is damaged; rebuilding the index if the block files are complete"
        }
        HaltCause::Unexplained | HaltCause::Refused => {
            "the store has failed; reading its whole index to look for damage"
        }
    };
    tracing::warn!(reason = failure.reason, "{news}");
    wait_until_closed(old).await?;

    let config = process.config.location.store.clone();
    let occasion = blocking(move || {
        if failure.cause == HaltCause::ReorgTooDeep {
            second_store::give_up_first(&config)?;
        }
        occasion_after(&config, &failure)
    });
    open(&process.config, occasion.await??, &process.bar, &stop).await
}

async fn wait_until_closed(old: StoreWatch) -> Result<()> {
    let begun = Instant::now();
    while !old.is_closed() {
        if begun.elapsed() > READERS_LIMIT {
            return Err(CommandError::failure("the store has failed and is still in use, so it cannot be repaired")
                .with_hint("nothing is lost: start the node again"));
        }
        sleep(READERS_PAUSE).await;
    }
    Ok(())
}

/// How long a process that has saved everything waits for its index and for requests that are being answered.
const LEAVE_LIMIT: Duration = Duration::from_millis(1500);

/// Waits for work on the store. After a stop the work has a moment to end by itself, between two blocks; then nothing
/// waits for it any more.
pub(super) async fn until_stopped<R>(work: impl Future<Output = Result<R>>, stop: &watch::Receiver<bool>) -> Result<R> {
    let mut stop = stop.clone();
    let too_late = async {
        if stop.wait_for(|stop| *stop).await.is_err() {
            // The sender is gone, so no stop can come.
            pending::<()>().await;
        }
        sleep(LEAVE_LIMIT).await;
    };
    tokio::select! {
        done = work => done,
        () = too_late => Err(CommandError::failure("stopped before the store was ready")
            .with_hint("nothing is lost: the next start continues or repeats the work")),
    }
}

/// Returns when a node that stops has saved everything, and has had a moment to finish its index.
pub(super) async fn nothing_to_wait_for(nothing_to_lose: &Notify, data_dir: &Path) {
    nothing_to_lose.notified().await;
    sleep(LEAVE_LIMIT).await;
    if second_store::fail_if_snapshot_was_wrong(data_dir).is_err() {
        // The process must not end here: the verdict on the snapshot is reported at its end.
        pending::<()>().await;
    }
}

pub(super) fn cannot_start(error: std::io::Error) -> CommandError {
    CommandError::failure(format!("cannot start: {error}"))
}

/// A listening socket and its real address: port 0 in the configuration takes a free port.
pub(super) type Listening<Listener> = (Listener, SocketAddr);

/// All listening sockets. They stay open during a repair, so the ports stay the same. Those of tokio belong to one
/// runtime, and each run of the node has its own runtime: [`open_socket`] makes them.
pub(super) struct Sockets {
    pub(super) peers: Listening<StdListener>,
    /// At the same address, for QUIC.
    pub(super) udp: Option<UdpSocket>,
    pub(super) rpc: Listening<StdListener>,
    pub(super) web: Option<Listening<StdListener>>,
    pub(super) stratum: Option<Listening<StdListener>>,
}

impl Sockets {
    pub(super) fn bind(config: &Config) -> Result<Self> {
        let bind = |address, option| -> Result<Listening<StdListener>> {
            let listener = bind(address, option)?;
            let bound = listener.local_addr().map_err(CommandError::failure)?;
            Ok((listener.into_std().map_err(CommandError::failure)?, bound))
        };
        // The system chooses a port that is free for TCP. For UDP it may be taken.
        let mut tries = if config.listen.port() == 0 { 10 } else { 1 };
        let (peers, udp) = loop {
            let peers = bind(config.listen, "--listen")?;
            tries -= 1;
            match (config.quic != UseQuic::Off).then(|| tally_quic::bind(peers.1)).transpose() {
                Ok(udp) => break (peers, udp),
                Err(_) if tries > 0 => {}
                Err(error) => {
                    let port = peers.1.port();
                    tracing::warn!(
                        "cannot open UDP port {port}: {error}. The node uses TCP only; --listen chooses another port"
                    );
                    break (peers, None);
                }
            }
        };
        Ok(Self {
            peers,
            udp,
            rpc: bind(config.rpc.listen, "--rpc-listen")?,
            web: config.web_listen.map(|address| bind(address, "--web-listen")).transpose()?,
            stratum: config.stratum_listen.map(|address| bind(address, "--stratum-listen")).transpose()?,
        })
    }
}

/// A copy of one socket for the runtime that calls this.
pub(super) fn open_socket((listener, address): &Listening<StdListener>) -> Result<Listening<TcpListener>> {
    let listener = listener.try_clone().and_then(TcpListener::from_std).map_err(CommandError::failure)?;
    Ok((listener, *address))
}

#[cfg(test)]
mod tests;
