//! `node run`: a node from its start to its clean end. [`supervise`] is the process around it.

mod certificate;
pub mod in_process;
mod local_testnet;
mod second_store;
mod supervise;

use std::fs;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tally_local::process_record::require_own_record;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::signatures::Verification;
use tally_node_core::node::discovery::buckets::Secret;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::{Node, NodeConfig};
use tally_node_store::Store;
use tally_node_store::directory::RULES_FILE;
use tally_primitives::sync::lock;
use tally_process::files::{MAX_SMALL_BYTES, read_text};
use tally_process::threads;
use tally_quic::QuicConfig;
use tally_rpc::node_file::NodeFile;
use tally_rpc::node_log;
use tally_wire::Services;
use tally_wire::identity::NodeKey;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::config::Config;
use super::config::settings::RunArgs;
use super::{Bar, start_logging};
use crate::driver::background::{self, Keeper, restore};
use crate::driver::onion::{self, OnionConfig};
use crate::driver::{Driver, DriverError, NodeHandle, VolatileState};
use crate::machine::task::{blocking, boxed, until_set};
use crate::machine::{CommandError, LastRun, Replaceable, Result, clock, random_bytes};
use crate::mining::{Miner, MinerStatus, Stratum};
use crate::network::identity::{KeyFile, TorHost};
use crate::network::quic::UseQuic;
use crate::network::{Lan, Transport, TransportConfig, listen};
use crate::rpc::{self, Coinbases, Context, Summaries};
use crate::web;
use supervise::{
    Ended, Listening, Process, STOP_LIMIT, Sockets, Survivors, cannot_start, hosts, key_file, open_socket,
};

pub fn run(args: &RunArgs) -> Result<()> {
    require_own_record().map_err(CommandError::failure)?;
    let config = Config::resolve(args)?;
    let bar = Bar::never_waiting(config.log.json);
    start_logging(&config.log, &bar)?;
    log_plan(&config);
    local_testnet::set_date(&config);
    let outcome = supervise::supervise(config, bar.clone());
    bar.log.finish();
    outcome
}

/// The first line of the log, for somebody who typed only `node`: opening the store may take a while.
fn log_plan(config: &Config) {
    let place = |address: &SocketAddr| match (address.ip().is_unspecified(), address.is_ipv6()) {
        (true, true) => format!("{address} (all addresses)"),
        (true, false) => format!("{address} (all IPv4 addresses)"),
        (false, _) => address.to_string(),
    };
    let listeners = format!("{} for peers, {} for RPC", place(&config.listen), place(&config.rpc.listen));
    let mut text = node_log::start_message(&config.location.params.name, &listeners);
    for (address, clients) in [(&config.web_listen, "the explorer"), (&config.stratum_listen, "miners")] {
        if let Some(address) = address {
            text.push_str(&format!(", {} for {clients}", place(address)));
        }
    }
    if let Some(proxy) = &config.proxy {
        text.push_str(&format!("; connecting to peers through the proxy {}", proxy.address().place()));
    }
    tracing::info!("{text}");
    config.notices.iter().for_each(|notice| tracing::warn!("{notice}"));
}

/// Runs everything above the store, until the node is told to stop or finds its store damaged.
async fn run_node(process: Arc<Process>, store: Store, sockets: Arc<Sockets>) -> Result<Ended> {
    let (mut node, replaceable) = match make_node(&process, &store, &sockets).await? {
        Ok(made) => made,
        Err(ended) => return Ok(ended),
    };
    log_start(&process, &node);
    // Before the node runs: if it halts again at once, it must pass these peers on again.
    for target in std::mem::take(&mut lock(&process.survivors).node.added_nodes) {
        // The node has accepted each of them before.
        let _ = node.add_node(clock::now(), target);
    }

    let (driver, handle, transport) = start_driver(&process, node, store.clone(), replaceable)?;
    let mut tasks = JoinSet::new();
    let served = serve(&process, store, &sockets, replaceable, &handle, transport, &mut tasks).await;
    // Also if something could not be started: the node's thread needs this runtime until it ends.
    let is_handed_over = handle.stop().await;
    // If the node failed, the process waits for its end, which says why.
    if is_handed_over && matches!(served, Ok((true, _))) {
        process.nothing_to_lose.notify_one();
    }
    let outcome = blocking(move || driver.join()).await?;
    let (_, miner) = served?;
    // Requests that are being answered get a moment to finish.
    let _ = timeout(STOP_LIMIT, async { while tasks.join_next().await.is_some() {} }).await;
    match outcome {
        Ok(()) => {
            second_store::fail_if_snapshot_was_wrong(process.config.location.data_dir())?;
            Ok(Ended::Stopped)
        }
        Err(DriverError::Halted { failure, state }) => {
            let miner_limit = miner.map(|miner| miner.read().limit);
            *lock(&process.survivors) = Survivors { node: state, miner_limit, has_halted: true };
            Ok(Ended::Failed(failure))
        }
        Err(error) => Err(CommandError::failure(error)),
    }
}

/// Makes the node. If the store may be damaged, this returns the end of the run instead: a repair may follow.
async fn make_node(
    process: &Arc<Process>,
    store: &Store,
    sockets: &Sockets,
) -> Result<Result<(Node, Replaceable), Ended>> {
    let listen_port = sockets.peers.1.port();
    let transport_services = Services::PIECES.with(if sockets.udp.is_some() { Services::QUIC } else { Services::NONE });
    let (process, store) = (Arc::clone(process), store.clone());
    blocking(move || {
        let (location, usual) = (&process.config.location, process.config.node.clone());
        background::open_filters(&store);
        let (last_run, replaceable) = LastRun::read(location.data_dir(), location.params.genesis_hash());
        let rules = serde_json::to_string(&location.params.deployments).unwrap_or_default();
        let rules_file = location.data_dir().join(RULES_FILE);
        let has_halted = lock(&process.survivors).has_halted;
        let node_config = NodeConfig {
            listen_port,
            transport_services,
            rechecks_new_rules: read_text(&rules_file, MAX_SMALL_BYTES).ok().as_ref() != Some(&rules),
            estimates: last_run.estimates,
            bans: last_run.bans,
            finding: FindingConfig {
                secret: Some(Secret::from_bytes(random_bytes()?)),
                saved: last_run.addresses,
                ..usual.finding
            },
            lacks_history: store.lacks_history(),
            block_filters: store.filters().is_some(),
            verification: if has_halted { Verification::OneByOne } else { store.verification() },
            ..usual
        };
        let seed = u64::from_le_bytes(random_bytes()?);
        match Node::new(node_config, Arc::clone(&location.params), Box::new(store.clone()), seed, clock::now()) {
            Ok(node) => {
                // If this fails, the next start checks the blocks again.
                let _ = fs::write(&rules_file, rules);
                Ok(Ok((node, replaceable)))
            }
            Err(error @ ChainError::WrongGenesis { .. }) => Err(CommandError::failure(error)),
            Err(error) => Ok(Err(Ended::Failed(error.into()))),
        }
    })
    .await?
}

fn log_start(process: &Process, node: &Node) {
    let (location, tip) = (&process.config.location, node.chain().tip());
    tracing::info!(
        network = location.params.name,
        height = tip.height.get(),
        hash = %tip.hash,
        data_dir = %location.data_dir().display(),
        id = %process.key.id(),
        "node {} starts",
        env!("CARGO_PKG_VERSION")
    );
    if let Some(note) = tally_process::lines::slow_build_note("syncing a long chain") {
        tracing::info!("{note}");
    }
}

fn start_driver(
    process: &Process,
    node: Node,
    store: Store,
    replaceable: Replaceable,
) -> Result<(Driver, NodeHandle, Transport)> {
    let Process { config, key, pins, .. } = process;
    let params = &config.location.params;
    let network = TransportConfig {
        magic: params.magic,
        default_port: params.peer_port,
        max_inbound: config.node.max_inbound,
        key: config.encrypt_peers.then(|| key.clone()),
        accept_plaintext: config.accept_plaintext,
        pins: Arc::clone(pins),
        proxy: config.proxy.clone(),
    };
    if network.key.is_none() {
        tracing::warn!("connections to peers are not encrypted: use this for lessons only");
    }
    let addresses_in = replaceable.addresses.then(|| config.location.data_dir().to_owned());
    Driver::start(node, store, network, addresses_in, Handle::current())
        .map_err(|error| CommandError::failure(format!("cannot start a thread: {}", threads::explain(error))))
}

/// Runs everything around the node until it is told to stop (true) or ends by itself. Also returns its miner, if it has
/// one.
async fn serve(
    process: &Arc<Process>,
    store: Store,
    sockets: &Sockets,
    replaceable: Replaceable,
    handle: &NodeHandle,
    transport: Transport,
    tasks: &mut JoinSet<()>,
) -> Result<(bool, Option<Arc<MinerStatus>>)> {
    let config = &process.config;
    let (peers, listen_address) = open_socket(&sockets.peers)?;
    let (stop, _) = watch::channel(false);
    forward_stop(process, stop.clone());
    start_quic(process, sockets, &transport);
    let survivors = std::mem::take(&mut *lock(&process.survivors));
    restore_mempool(survivors.node, handle);

    open_onion_service(config, handle, &transport, listen_address);
    tokio::spawn(boxed(listen(transport.clone(), peers)));
    connect_to_peers(process, handle, &transport);
    let _lan = discover_lan(config, &process.key, listen_address, &transport);
    let miner = start_miner(config, survivors.miner_limit, handle, tasks)?;
    let start_stratum = |socket| start_stratum(config, open_socket(socket)?, handle, &stop, tasks);
    let stratum = sockets.stratum.as_ref().map(start_stratum).transpose()?;
    background::start_filters(&store, handle, tasks);
    let keeper = start_keeper(config, handle, replaceable);
    second_store::start(config, &store, handle, &stop, tasks);
    let context = Arc::new(Context {
        node: handle.clone(),
        store,
        params: Arc::clone(&config.location.params),
        listen: listen_address,
        transport,
        id: process.key.id(),
        bans_in: replaceable.bans.then(|| config.location.data_dir().to_owned()),
        started: process.started,
        keeper: Arc::clone(&keeper),
        miner: miner.clone(),
        stratum,
        coinbases: Coinbases::new(config.payout.clone(), config.mine_name.as_ref(), random_bytes()?),
        summaries: Summaries::default(),
        stop,
    });
    start_servers(process, &context, sockets, tasks)?;
    tasks.spawn(boxed(show_progress(handle.clone(), process.bar.clone())));

    let is_told_to_stop = tokio::select! {
        () = context.stopping() => true,
        () = handle.ended() => false,
    };
    if is_told_to_stop {
        tracing::info!("stopping");
        context.store.hurry();
        handle.prepare_stop();
        process.withdraw();
        keeper.keep().await;
    }
    context.transport.close_quic();
    context.stop.send_replace(true);
    Ok((is_told_to_stop, miner))
}

/// A node also works without, for example on a system whose sockets lack an option.
fn start_quic(process: &Process, sockets: &Sockets, transport: &Transport) {
    let Some(socket) = &sockets.udp else { return };
    let Process { config, key, .. } = process;
    let FindingConfig { own_address: external_address, groups, .. } = config.node.finding;
    let genesis = config.location.params.genesis_hash();
    let quic = QuicConfig { key: key.clone(), genesis, callers: None, external_address, groups };
    let start = |socket| transport.start_quic(socket, quic, config.quic == UseQuic::Prefer, config.meeting_point);
    if let Err(error) = socket.try_clone().and_then(start) {
        tracing::warn!("cannot use QUIC: {error}. The node uses TCP only");
    }
}

/// If the process stops, so does this run. A run may also stop alone, when a repair follows.
fn forward_stop(process: &Process, stop: watch::Sender<bool>) {
    let mut asked = process.stop.subscribe();
    tokio::spawn(boxed(async move {
        until_set(&mut asked).await;
        stop.send_replace(true);
    }));
}

/// After the index was rebuilt.
fn restore_mempool(VolatileState { transactions, .. }: VolatileState, handle: &NodeHandle) {
    if transactions.is_empty() {
        return;
    }
    let handle = handle.clone();
    tokio::spawn(boxed(async move {
        // It fails only if the node stops.
        let _ = restore(&handle, transactions).await;
    }));
}

fn start_keeper(config: &Config, handle: &NodeHandle, replaceable: Replaceable) -> Arc<Keeper> {
    let params = &config.location.params;
    let data_dir = config.location.data_dir();
    let keeper = Arc::new(Keeper::new(handle.clone(), data_dir, params, config.persist_mempool, replaceable.estimates));
    tokio::spawn(boxed(Arc::clone(&keeper).run()));
    keeper
}

const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// Connects to the peers of the configuration.
fn connect_to_peers(process: &Process, handle: &NodeHandle, transport: &Transport) {
    // Friends share one list of their identities.
    for peer in process.config.connect.iter().filter(|peer| peer.identity_alone() != Some(process.key.id())) {
        let (target, handle) = (peer.target(process.config.location.params.peer_port), handle.clone());
        transport.set_pin(target.clone(), peer.id);
        // It fails if a peer is named twice, or if the node stops: both are fine.
        tokio::spawn(boxed(async move { drop(handle.call(move |core, now| core.node.add_node(now, target)).await) }));
    }
}

/// Asks Tor for an onion service, if the configuration asks for that. Call it before the node accepts peers, because it
/// decides which of them see the identity.
fn open_onion_service(config: &Config, handle: &NodeHandle, transport: &Transport, listen: SocketAddr) {
    let Some(control) = config.onion.clone() else {
        return;
    };

    let has_own_identity = key_file(config) == KeyFile::Onion;
    if has_own_identity {
        transport.reserve_identity_for(TorHost::THIS_MACHINE);
    }

    let data_dir = config.location.data_dir().to_owned();
    let service = OnionConfig { control, data_dir, port: config.location.params.peer_port, listen, has_own_identity };
    tokio::spawn(boxed(onion::keep_open(service, handle.clone(), transport.clone())));
}

/// Announces the node on the LAN, if the configuration asks for that. A node also works without.
fn discover_lan(config: &Config, key: &NodeKey, listen: SocketAddr, transport: &Transport) -> Option<Lan> {
    if !config.discover_lan {
        return None;
    }
    let genesis = config.location.params.genesis_hash();
    Lan::start(key.id(), genesis, listen, transport.clone())
        .inspect_err(|reason| tracing::warn!(reason, "not looking for nodes on the LAN"))
        .ok()
}

/// Starts the node's own miner, if the configuration asks for one. `limit` is what `setmininglimit` set before a
/// repair.
fn start_miner(
    config: &Config,
    limit: Option<Option<f64>>,
    node: &NodeHandle,
    tasks: &mut JoinSet<()>,
) -> Result<Option<Arc<MinerStatus>>> {
    let Some(mut mine) = config.mine.clone() else {
        return Ok(None);
    };
    mine.limit = limit.unwrap_or(mine.limit);
    let miner = Miner::start(&mine, config.mine_name.as_ref(), node.clone(), random_bytes()?)
        .map_err(|error| CommandError::usage(format!("--mine: {error}")))?;
    tracing::info!(address = %mine.address, threads = mine.threads, limit = mine.limit, "mining");
    let status = Arc::clone(&miner.status);
    tasks.spawn(boxed(miner.run()));
    Ok(Some(status))
}

fn start_stratum(
    config: &Config,
    listener: Listening<TcpListener>,
    node: &NodeHandle,
    stop: &watch::Sender<bool>,
    tasks: &mut JoinSet<()>,
) -> Result<Arc<Stratum>> {
    let params = Arc::clone(&config.location.params);
    let seed = u64::from_le_bytes(random_bytes()?);
    Ok(Stratum::start(listener, node.clone(), params, config.payout.clone(), seed, stop.subscribe(), tasks))
}

fn start_servers(process: &Process, context: &Arc<Context>, sockets: &Sockets, tasks: &mut JoinSet<()>) -> Result<()> {
    let (rpc, rpc_address) = open_socket(&sockets.rpc)?;
    let encryption = process.encryption(process.guard.knows_certificates());
    let serving = rpc::serve(rpc, Arc::clone(context), Arc::clone(&process.guard), encryption);
    tasks.spawn(serving.map_err(cannot_start)?);
    if let Some(socket) = &sockets.web {
        let (web, _) = open_socket(socket)?;
        let guard = process.config.web_closed.then(|| Arc::clone(&process.guard));
        // An open explorer has no use for certificates of visitors.
        let encryption = process.encryption(guard.as_ref().is_some_and(|guard| guard.knows_certificates()));
        let serving = web::serve(
            web,
            Arc::clone(context),
            hosts(&process.config),
            guard,
            encryption,
            process.config.web_names.clone(),
        );
        tasks.spawn(serving.map_err(cannot_start)?);
    }
    let web_address = sockets.web.as_ref().map(|(_, address)| *address);
    let stratum = context.stratum.as_ref().map(|stratum| stratum.listen);
    let listen = context.listen;
    let certificate = process.certificate.as_ref().map(|certificate| certificate.fingerprint());
    let node = NodeFile { pid: std::process::id(), listen, rpc: rpc_address, web: web_address, stratum, certificate };
    process.announce(&node)?;
    let (web, stratum) = (web_address.map(tracing::field::display), stratum.map(tracing::field::display));
    tracing::info!(peers = %listen, rpc = %rpc_address, web, stratum, "listening");
    if let Some(fingerprint) = certificate {
        tracing::info!(%fingerprint, "RPC and the explorer speak TLS with this certificate");
    }
    Ok(())
}

async fn show_progress(node: NodeHandle, bar: Bar) {
    let mut status = node.watch_chain_status();
    let mut is_shown = false;
    loop {
        if !is_shown && status.wait_for(|chain| chain.initial_sync).await.is_err() {
            return;
        }

        let looked = node.call(|core, _| (core.node.sync_progress(), core.node.chain().has_given_up())).await;
        let Ok((progress, has_given_up)) = looked else {
            bar.clear();
            return;
        };
        if progress.initial_sync {
            is_shown = true;
            bar.set("synchronising", progress.blocks.get().into(), progress.headers.get().into());
        } else if is_shown {
            is_shown = false;
            bar.clear();
            // Otherwise a warning says why not.
            if !has_given_up {
                tracing::info!(height = progress.blocks.get(), "synchronised");
            }
        }
        sleep(PROGRESS_INTERVAL).await;
    }
}
