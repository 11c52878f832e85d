//! Methods about peers, and about the node itself.

use std::sync::atomic::Ordering;

use serde_json::Value;
use tally_node_core::chain::Chain;
use tally_node_core::node::NodeConfig;
use tally_node_core::node::peers::bans::{Ban, BanError, BanTarget};
use tally_node_core::node::peers::operator::ManualPeerError;
use tally_node_core::node::peers::peer::{Direction, PeerId, PeerInfo as CorePeer, Role};
use tally_node_store::directory::BANS_FILE;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::parsing::printable::quoted;
use tally_primitives::units::Timestamp;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{
    CLIENT_INVALID_IP_OR_SUBNET, CLIENT_NODE_ALREADY_ADDED, CLIENT_NODE_NOT_ADDED, CLIENT_NODE_NOT_CONNECTED,
    MISC_ERROR, RpcError,
};
use tally_rpc::methods::{self, MAX_CLOCK_AHEAD_SECONDS};
use tally_rpc::network::{BannedPeer, ConnectionType, LocalAddress, NetworkInfo, PeerInfo};
use tally_wire::peer_address::{PeerAddress, Target};
use tally_wire::version::PROTOCOL_VERSION;

use super::json_of;
use crate::driver::Core;
use crate::driver::arrivals::is_public;
use crate::machine::task::blocking;
use crate::machine::{self, clock};
use crate::rpc::{Context, Result};

const DEFAULT_BAN_SECONDS: u64 = 24 * 60 * 60;

pub(super) async fn getconnectioncount(context: &Context) -> Result<Value> {
    let count = context.node.call(|core, now| core.node.peers(now).filter(|peer| peer.ready).count());
    json_of(&count.await?)
}

pub(super) async fn getpeerinfo(context: &Context) -> Result<Value> {
    let peers = context.node.call(|core, now| {
        let peers = core.node.peers(now).filter(|peer| peer.ready);
        peers.map(|peer| describe(core, &peer)).collect::<Vec<_>>()
    });
    json_of(&peers.await?)
}

const MAX_ARRIVALS: usize = 100;

pub(super) async fn getarrivals(context: &Context, arguments: &Arguments) -> Result<Value> {
    // A block hash is written like a txid.
    let ids: Vec<Txid> = arguments.required("ids")?;
    if ids.len() > MAX_ARRIVALS {
        return Err(RpcError::invalid_parameter(format!("ids must have at most {MAX_ARRIVALS} entries")));
    }

    let found =
        context.node.call(move |core, _| Vec::from_iter(ids.iter().map(|id| core.arrivals.find(*id.as_bytes()))));
    json_of(&found.await?)
}

pub(crate) fn describe(core: &Core, peer: &CorePeer) -> PeerInfo {
    let traffic = core.connections.traffic(peer.id);
    let count = |counter: fn(&crate::network::Traffic) -> &std::sync::atomic::AtomicU64| {
        traffic.map_or(0, |traffic| counter(traffic).load(Ordering::Relaxed))
    };
    let seconds = |value: u64| u32::try_from(value).unwrap_or(u32::MAX);
    let as_seconds = |millis: u64| millis as f64 / 1000.0;
    let inbound = peer.direction == Direction::Inbound;
    let identity = traffic.and_then(|traffic| traffic.identity.get());

    PeerInfo {
        id: peer.id.0,
        addr: peer.place(),
        listen_port: peer.listen_address.map_or(0, |address| address.port()),
        lastsend: seconds(count(|traffic| &traffic.last_sent)),
        lastrecv: seconds(count(|traffic| &traffic.last_received)),
        bytessent: count(|traffic| &traffic.sent),
        bytesrecv: count(|traffic| &traffic.received),
        conntime: peer.connected_at.as_seconds(),
        timeoffset: peer.time_offset_millis / 1000,
        pingtime: peer.ping_millis.map(as_seconds),
        minping: peer.min_ping_millis.map(as_seconds),
        version: peer.protocol,
        subver: peer.user_agent.clone(),
        inbound,
        startingheight: peer.start_height.get(),
        synced_headers: peer.best_known.map_or(-1, |(_, height)| i64::from(height.get())),
        synced_blocks: peer.best_known.and_then(|(hash, _)| common_height(core.node.chain(), &hash)).unwrap_or(-1),
        inflight: peer.blocks_in_flight.iter().map(|height| height.get()).collect(),
        connection_type: match peer.role {
            Role::Inbound => ConnectionType::Inbound,
            Role::Manual => ConnectionType::Manual,
            Role::Full => ConnectionType::OutboundFullRelay,
            Role::BlockOnly => ConnectionType::BlockRelayOnly,
            Role::Feeler => ConnectionType::Feeler,
        },
        relaytxes: peer.relays,
        last_block: peer.last_block_at.map_or(0, Timestamp::as_seconds),
        last_transaction: peer.last_transaction_at.map_or(0, Timestamp::as_seconds),
        bip152_hb_to: peer.pushes_to_us,
        bip152_hb_from: peer.we_push,
        minfeefilter: peer.fee_filter,
        transport_protocol_type: if identity.is_some() { "v2" } else { "v1" }.to_owned(),
        node_id: identity.map(ToString::to_string),
        route: traffic.map(|traffic| traffic.route).unwrap_or_default(),
    }
}

/// The height of the last block that a peer's best chain and the active chain have in common.
fn common_height(chain: &Chain, hash: &BlockHash) -> Option<i64> {
    let index = chain.index();
    let fork = index.fork(index.find(hash)?, index.find(&chain.tip().hash)?);
    Some(i64::from(index.get(fork).height.get()))
}

pub(crate) fn count_peers(core: &Core, now: Timestamp) -> (usize, usize) {
    let (inbound, outbound): (Vec<_>, Vec<_>) =
        core.node.peers(now).filter(|peer| peer.ready).partition(|peer| peer.direction == Direction::Inbound);
    (inbound.len(), outbound.len())
}

pub(super) async fn getnetworkinfo(context: &Context) -> Result<Value> {
    let listen = context.listen;
    let node_id = context.transport.is_encrypted().then(|| context.id.to_string());
    let warnings = context.node.warnings();
    let info = context.node.call(move |core, now| {
        let (inbound, outbound) = count_peers(core, now);
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let peers = core.node.peers(now).filter(|peer| peer.ready);
        let mut offsets: Vec<_> = peers.map(|peer| peer.time_offset_millis / 1000).collect();
        offsets.sort_unstable();
        let policy = core.node.mempool().policy();
        let here = [LocalAddress { address: listen.ip().to_string(), port: listen.port() }];
        let onion = core.node.onion().map(|(address, port)| LocalAddress { address: address.to_string(), port });
        NetworkInfo {
            version: version_number(),
            subversion: NodeConfig::default().user_agent,
            protocolversion: PROTOCOL_VERSION,
            localrelay: true,
            timeoffset: offsets.get(offsets.len() / 2).copied().unwrap_or(0),
            networkactive: true,
            connections: count(inbound + outbound),
            connections_in: count(inbound),
            connections_out: count(outbound),
            relayfee: policy.min_fee_rate,
            incrementalfee: policy.incremental_fee_rate,
            localaddresses: here.into_iter().chain(onion).collect(),
            node_id,
            warnings,
        }
    });
    json_of(&info.await?)
}

/// Major × 10,000 + minor × 100 + patch.
fn version_number() -> u32 {
    let parts = env!("CARGO_PKG_VERSION").split('.').map(|part| part.parse::<u32>().unwrap_or(0));
    parts.fold(0, |number, part| number * 100 + part)
}

pub(super) async fn addnode(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text: String = arguments.required("node")?;
    let peer: PeerAddress = text.parse().map_err(|error| RpcError::invalid_parameter(format!("{error}")))?;
    let command: String = arguments.required("command")?;
    if !matches!(command.as_str(), "add" | "remove" | "onetry") {
        return Err(RpcError::invalid_parameter(format!(
            "command must be add, remove or onetry, not {:?}",
            quoted(&command)
        )));
    }
    if peer.id.is_some() && !context.transport.is_encrypted() {
        return Err(RpcError::invalid_parameter("without encryption a peer cannot prove its identity"));
    }
    if peer.identity_alone() == Some(context.id) {
        return Err(RpcError::new(MISC_ERROR, format!("{peer} is this node itself")));
    }
    let (target, transport) = (peer.target(context.params.peer_port), &context.transport);
    let outcome = if command == "remove" {
        remove_node(context, target).await?
    } else {
        // The node would keep trying, but the operator should hear of a typing mistake at once.
        let found = transport.addresses_of(&target).await;
        found.map_err(|error| RpcError::invalid_parameter(format!("cannot reach {:?}: {error}", quoted(&text))))?;
        let (earlier, dialled) = (transport.pin(&target), target.clone());
        transport.set_pin(target.clone(), peer.id.or(earlier));
        let outcome = context.node.call(move |core, now| match command.as_str() {
            "add" => core.node.add_node(now, dialled),
            _ => {
                core.node.try_node(now, dialled);
                Ok(())
            }
        });
        outcome.await?.inspect_err(|_| transport.set_pin(target, earlier))
    };
    outcome.map(|()| Value::Null).map_err(|error| {
        let code = match &error {
            ManualPeerError::AlreadyAdded { .. } => CLIENT_NODE_ALREADY_ADDED,
            ManualPeerError::NotAdded { .. } => CLIENT_NODE_NOT_ADDED,
            _ => MISC_ERROR,
        };
        RpcError::new(code, error.to_string())
    })
}

/// A peer that was added by its address can also be removed by a name for it.
async fn remove_node(context: &Context, target: Target) -> Result<std::result::Result<(), ManualPeerError>> {
    let remove = |target: Target| {
        context.transport.set_pin(target.clone(), None);
        context.node.call(move |core, now| core.node.remove_node(now, target))
    };
    let outcome = remove(target.clone()).await?;
    if outcome.is_err() {
        for address in context.transport.addresses_of(&target).await.unwrap_or_default() {
            if remove(address.into()).await?.is_ok() {
                return Ok(Ok(()));
            }
        }
    }
    Ok(outcome)
}

pub(super) async fn disconnectnode(context: &Context, arguments: &Arguments) -> Result<Value> {
    // An empty address counts as missing, as in Bitcoin Core, so that the id can be given by position.
    let address = arguments.optional::<String>("address")?.filter(|address| !address.is_empty());
    let id: Option<u64> = arguments.optional("nodeid")?;
    let known = match (address, id) {
        (Some(address), None) => {
            let odd = || RpcError::invalid_parameter(format!("{:?} is not an address; give IP:PORT", quoted(&address)));
            let target = address.parse::<PeerAddress>().map_err(|_| odd())?.target(context.params.peer_port);
            context.node.call(move |core, now| core.node.disconnect_address(now, target)).await
        }
        (None, Some(id)) => context.node.call(move |core, now| core.node.disconnect_peer(now, PeerId(id))).await,
        _ => return Err(RpcError::invalid_parameter("give either an address or a nodeid")),
    };
    if known? { Ok(Value::Null) } else { Err(RpcError::new(CLIENT_NODE_NOT_CONNECTED, "no such peer is connected")) }
}

pub(super) async fn setban(context: &Context, arguments: &Arguments) -> Result<Value> {
    let invalid = |message: String| RpcError::new(CLIENT_INVALID_IP_OR_SUBNET, message);
    let target: BanTarget = without_interface(&arguments.required::<String>("subnet")?)
        .parse()
        .map_err(|error| invalid(format!("{error}")))?;
    let seconds: u64 = arguments.optional("bantime")?.unwrap_or(0);
    let absolute = arguments.optional("absolute")?.unwrap_or(false);
    let command: String = arguments.required("command")?;
    if !matches!(command.as_str(), "add" | "remove") {
        return Err(RpcError::invalid_parameter(format!("command must be add or remove, not {:?}", quoted(&command))));
    }
    let today = context.node.call(|core, now| core.node.chain().date(now)).await?;
    let until = ban_end(today, seconds, absolute);
    if command == "add" && until <= today {
        return Err(RpcError::invalid_parameter(format!("the absolute bantime {seconds} is in the past")));
    }
    let outcome = context.node.call(move |core, now| match command.as_str() {
        "add" => core.node.ban(now, target, until),
        _ => core.node.unban(target),
    });
    outcome.await?.map_err(|error| match error {
        BanError::AlreadyBanned { .. } => RpcError::new(CLIENT_NODE_ALREADY_ADDED, error.to_string()),
        _ => invalid(error.to_string()),
    })?;
    save_bans(context).await
}

/// Removes `%eth0` from a link-local address: a ban holds on all interfaces.
fn without_interface(text: &str) -> String {
    match text.split_once('%') {
        Some((ip, rest)) if ip.contains(':') => format!("{ip}{}", rest.trim_start_matches(|letter| letter != ']')),
        _ => text.to_owned(),
    }
}

fn ban_end(today: Timestamp, seconds: u64, absolute: bool) -> Timestamp {
    let millis = seconds.saturating_mul(1000);
    match (seconds, absolute) {
        (0, _) => today.saturating_add_millis(DEFAULT_BAN_SECONDS * 1000),
        (_, true) => Timestamp::from_millis(millis),
        (_, false) => today.saturating_add_millis(millis),
    }
}

/// A file that was unreadable at the start is never replaced. The operator must fix the cause that the log names,
/// restart the node, and repeat the ban.
async fn save_bans(context: &Context) -> Result<Value> {
    let Some(directory) = context.bans_in.clone() else {
        let message = format!(
            "the change is lost when the node stops: at the start the system refused to read {BANS_FILE}, so the file is not replaced"
        );
        return Err(RpcError::new(MISC_ERROR, message));
    };
    let bans = context.node.call(|core, now| core.node.bans(now).copied().collect::<Vec<Ban>>()).await?;
    let written = blocking(move || machine::save_bans(&directory, &bans)).await?;
    written.map_err(|error| RpcError::new(MISC_ERROR, error.message))?;
    Ok(Value::Null)
}

pub(super) async fn listbanned(context: &Context) -> Result<Value> {
    let bans = context.node.call(|core, now| {
        let chain = core.node.chain();
        let today = chain.date(now);
        let banned = core.node.bans(now).map(|ban| describe_ban(today, ban.target, ban.created, ban.until));
        let avoided = core.node.avoided(now).map(|avoided| BannedPeer {
            avoided_for: Some(avoided.reason.clone()),
            ..describe_ban(today, avoided.target, chain.date(avoided.since), chain.date(avoided.until))
        });
        banned.chain(avoided).collect::<Vec<_>>()
    });
    json_of(&bans.await?)
}

fn describe_ban(now: Timestamp, target: BanTarget, created: Timestamp, until: Timestamp) -> BannedPeer {
    let (created, until) = (created.as_seconds(), until.as_seconds());
    BannedPeer {
        address: target.to_string(),
        ban_created: created,
        banned_until: until,
        ban_duration: until.saturating_sub(created),
        time_remaining: until.saturating_sub(now.as_seconds()),
        avoided_for: None,
    }
}

pub(super) fn help(arguments: &Arguments) -> Result<Value> {
    let command: Option<String> = arguments.optional("command")?;
    match methods::help(command.as_deref()) {
        Some(text) => json_of(&text),
        None => Err(RpcError::method_not_found(command.as_deref().unwrap_or_default())),
    }
}

pub(super) async fn setclockahead(context: &Context, arguments: &Arguments) -> Result<Value> {
    let seconds: u32 = arguments.required("seconds")?;
    if seconds > MAX_CLOCK_AHEAD_SECONDS {
        return Err(RpcError::invalid_parameter(format!(
            "seconds must be at most {MAX_CLOCK_AHEAD_SECONDS} (ten years)"
        )));
    }
    if is_public(&context.params) {
        let message = "the date cannot be changed on a public network, only on devnet and on your own networks";
        return Err(RpcError::new(MISC_ERROR, message));
    }
    let ahead = clock::set_ahead(seconds);
    // The node reads its clock before each call, so after this one it uses the new date.
    context.node.call(|_, _| ()).await?;
    json_of(&ahead)
}

pub(super) fn stop(context: &Context) -> Result<Value> {
    context.stop.send_replace(true);
    json_of(&"the node stops")
}
