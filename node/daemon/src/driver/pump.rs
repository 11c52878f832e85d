//! Carries out what the node wants: sends messages, stores change sets, dials peers, publishes events. Also shows its
//! warnings.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tally_consensus::deployment::DeploymentStatus;
use tally_node_core::chain::deployments::UnknownChange;
use tally_node_core::event::{Event, RemovalReason};
use tally_node_core::node::Output;
use tally_node_core::node::output::Warning;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_core::node::peers::peer::{Direction, PeerId, PeerInfo};
use tally_primitives::deployment::{Deployment, DeploymentState};
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::twins::explain_spelling;
use tally_primitives::units::Timestamp;
use tally_process::files::{self, Readers};
use tally_process::tally::commands_in;
use tally_rpc::node_file::{REFUSED_FILE, RefusedBlock};
use tally_wire::peer_address::Target;
use tally_wire::{Message, Services};
use tokio::time::Instant;

use super::{DriverError, Glance, Loop, SHOW_PAUSE};
use crate::machine::task::boxed;
use crate::machine::{clock, save_addresses};
use crate::network::dial::Hints;
use crate::network::{Backlog, PeerEvent, Remote, TOTAL_QUEUE_BYTES, dial, resolve_seeds};

/// Entries of `refused.json`. A whole branch needs only one.
const REFUSED_BLOCKS_KEPT: usize = 16;

impl Loop {
    /// Carries out all outputs of the node, in order. Returns whether a change set was handed to the store.
    pub(super) fn pump(&mut self) -> Result<bool, DriverError> {
        // Before anything is passed on, so that no peer records an earlier time.
        self.core.record_arrivals();

        if let Some(disagreement) = self.core.node.chain().verifier().take_disagreement() {
            tracing::error!("{disagreement}");
        }

        let mut has_stored = false;
        let mut is_collected = false;
        let mut cut_off = Vec::new();
        loop {
            while let Some(output) = self.core.node.poll_output() {
                match output {
                    Output::Commit(changes) => {
                        self.writer.put(*changes).map_err(|error| self.failed_with(&error))?;
                        has_stored |= !is_collected;
                    }
                    Output::Send { peer, message } => cut_off.extend(self.send(peer, message)),
                    Output::Dial { target } => self.dial(target),
                    Output::ResolveSeeds { names } => self.ask_seeds(names),
                    Output::KeepAddresses { book } => {
                        if let Some(directory) = &self.addresses_in {
                            save_addresses(directory, &book);
                        }
                    }
                    Output::Disconnect { peer, address, reason } => {
                        self.refusals.log(peer, address, &reason, self.core.node.chain().params());
                        if let DisconnectReason::Violation { violation } = &reason
                            && let Violation::Header { hash, error } | Violation::Block { hash, error } = &**violation
                        {
                            self.save_refusal(*hash, error.to_string());
                        }
                        self.core.remove_peer(peer);
                    }
                    Output::Emit(event) => self.publish(event),
                    Output::Halt { reason, cause } => return Err(self.halted(reason, cause)),
                }
            }
            let Some((peer, reason)) = cut_off.pop() else {
                if self.is_time_to_show() {
                    is_collected = true;
                    self.core.node.hand_over(clock::now());
                    continue;
                }
                self.show_chain();
                return Ok(has_stored);
            };
            self.core.remove_peer(peer);
            self.core.node.handle_peer_gone(clock::now(), peer, &reason);
        }
    }

    /// Lets a local testnet explain why its nodes disagree, also after a restart.
    fn save_refusal(&self, hash: BlockHash, reason: String) {
        if !self.core.node.chain().params().is_local_testnet() {
            return;
        }
        let mut refused = RefusedBlock::read_all(self.store.directory());
        if refused.iter().any(|block| block.hash == hash) {
            return;
        }

        refused.push(RefusedBlock { hash, reason });
        let last = &refused[refused.len().saturating_sub(REFUSED_BLOCKS_KEPT)..];
        let path = self.store.directory().join(REFUSED_FILE);
        if let Err(error) = files::replace(&path, &serde_json::to_vec(last).unwrap_or_default(), Readers::Owner) {
            tracing::warn!("cannot write {}: {error}", path.display());
        }
    }

    fn dial(&self, target: Target) {
        let (node, key) = (&self.core.node, target.key());
        // A seed tells no services, so only a peer that we have met is known not to speak it.
        let services = key.and_then(|key| node.address_book().services_if_tried(key));
        let may_speak_quic = services.is_none_or(|services| services.contains(Services::QUIC));
        let is_heard_of = key.is_some_and(|key| node.address_book().onion(key).is_some());
        let is_added = node.added_nodes().any(|added| *added == target);
        let hints = Hints { may_speak_quic, is_rumour: is_heard_of && !is_added, is_added };
        tokio::spawn(boxed(dial(self.transport.clone(), target, hints)));
    }

    /// The node asks its seeds when it knows no address, or when none answers.
    fn ask_seeds(&self, names: Vec<String>) {
        let known = self.core.node.address_book().len();
        if known > 0 && self.core.peers.is_empty() {
            tracing::warn!(seeds = names.join(" "), known, "no known address answers, so the seeds are asked again");
        }
        tokio::spawn(boxed(resolve_seeds(self.transport.clone(), names)));
    }

    /// Others can ask a node for its meeting points. So peers for blocks only, which must stay unknown, are none.
    fn use_as_meeting_point(&self, peer: &PeerInfo) {
        let speaks_quic = self.core.traffic(peer.id).is_some_and(|traffic| traffic.offers(Services::QUIC));
        if let Some(Target::Ip(address)) = peer.dialled.as_ref().filter(|_| speaks_quic && peer.relays) {
            self.transport.wait_at(*address);
        }
    }

    fn on_peer_ready(&self, id: PeerId) {
        let Some(peer) = self.core.node.peers(clock::now()).find(|peer| peer.id == id) else { return };
        let address = peer.dialled.as_ref().map_or_else(|| peer.place(), Target::to_string);
        tracing::info!(peer = id.0, address, inbound = peer.dialled.is_none(), "peer connected");
        self.use_as_meeting_point(&peer);
    }

    /// During the initial sync the node collects blocks before it stores them. Readers only see stored blocks, because
    /// a kill could take back the others. So from time to time the blocks are stored early, to show progress.
    fn is_time_to_show(&self) -> bool {
        let chain = self.core.node.chain();
        chain.is_syncing()
            && chain.has_unflushed()
            && self.glance.borrow().tip.hash != chain.tip().hash
            && self.shown.elapsed() >= SHOW_PAUSE
    }

    /// Shows the current chain to readers that do not wait for the node's thread.
    fn show_chain(&mut self) {
        let chain = self.core.node.chain();
        let shown = *self.glance.borrow();
        let is_collected = chain.is_syncing() && chain.has_unflushed() && shown.tip.hash != chain.tip().hash;
        if shown.is_of(chain) || is_collected {
            return;
        }
        self.glance.send_replace(Glance::of(chain));
        self.shown = Instant::now();
    }

    /// Queues a message. Returns a peer that must be disconnected because too much waits for it, and the reason.
    fn send(&self, peer: PeerId, message: Message) -> Option<(PeerId, String)> {
        let link = self.core.peers.get(&peer)?;
        if let Err(error) = link.send(message) {
            return Some((peer, error.to_string()));
        }
        if self.transport.waiting_bytes() > TOTAL_QUEUE_BYTES { self.slowest_reader() } else { None }
    }

    /// The peer with waiting messages that has read nothing for the longest time.
    fn slowest_reader(&self) -> Option<(PeerId, String)> {
        let backlogs = self.core.peers.iter().map(|(peer, link)| (*peer, link.backlog()));
        let waiting = backlogs.filter(|(_, backlog)| backlog.bytes > 0);
        let (peer, backlog) = waiting.max_by_key(|(_, backlog)| (backlog.stalled_millis, backlog.bytes))?;
        let Backlog { bytes, stalled_millis } = backlog;
        let reason = format!("it has read none of {bytes} bytes for {stalled_millis} ms, and others need the memory");
        Some((peer, reason))
    }

    pub(super) fn handle_peer_event(&mut self, event: PeerEvent) {
        let now = clock::now();
        let core = &mut self.core;
        match event {
            PeerEvent::Connected { peer, remote, link } => {
                core.peers.insert(peer, link);
                match remote {
                    Remote::Inbound(address) => core.node.handle_peer_connected(now, peer, address, Direction::Inbound),
                    Remote::Outbound(target, found_at) => core.node.handle_peer_reached(now, peer, target, found_at),
                }
            }
            PeerEvent::Message { peer, message, room } => {
                // Ignores what a disconnected peer sent before it noticed.
                if core.peers.contains_key(&peer) {
                    core.node.handle_message(now, peer, message);
                }
                drop(room);
            }
            PeerEvent::BadFrame { peer, error } => {
                tracing::debug!(peer = peer.0, %error, "bad frame");
                core.node.handle_bad_frame(now, peer, error);
            }
            PeerEvent::Drained { peer } => {
                if let Some(link) = core.peers.get(&peer) {
                    let bytes = link.backlog().bytes;
                    core.node.handle_send_queue(now, peer, bytes);
                }
            }
            PeerEvent::Gone { peer, reason } => {
                if core.remove_peer(peer) {
                    core.node.handle_peer_gone(now, peer, &reason);
                }
            }
            PeerEvent::DialFailed { target } => core.node.handle_dial_failed(now, target),
            PeerEvent::Seed { name, addresses } => core.node.handle_seed(now, &name, &addresses),
            PeerEvent::Neighbour { address } => core.node.handle_neighbour(now, address),
        }
    }

    fn publish(&mut self, event: Event) {
        log(&event, self.core.node.chain().is_syncing());
        self.core.counts.count(&event);
        match &event {
            Event::BlockRejected { hash, reason } => self.save_refusal(*hash, reason.clone()),
            Event::PeerConnected { peer, .. } => self.on_peer_ready(PeerId(*peer)),
            Event::TipChanged { new, .. } => {
                let tip = *new;
                self.work.send_modify(|work| {
                    work.tip = tip;
                    work.sequence += 1;
                });
            }
            // `TipChanged` has already counted the transactions that a block confirms or makes invalid.
            Event::TransactionRemoved { reason: RemovalReason::Confirmed | RemovalReason::Conflict, .. } => {}
            Event::TransactionAccepted { .. } | Event::TransactionRemoved { .. } => {
                self.work.send_modify(|work| work.sequence += 1);
            }
            _ => {}
        }
        // It fails if there are no subscribers, which is fine.
        let _ = self.events.send(event);
    }
}

/// Logs a line for each tip, except during the initial sync, which has a progress bar.
fn log(event: &Event, syncing: bool) {
    match event {
        Event::TipChanged { new, height, reorg_depth, .. } => match (reorg_depth, syncing) {
            (0, true) => tracing::debug!(height = height.get(), hash = %new, "new tip"),
            (0, false) => tracing::info!(height = height.get(), hash = %new, "new tip"),
            (depth, _) => tracing::info!(height = height.get(), hash = %new, depth, "reorganisation"),
        },
        Event::BlockRejected { hash, reason } => tracing::warn!(%hash, reason, "block refused"),
        Event::PeerDisconnected { peer, reason } => tracing::info!(peer, reason, "peer gone"),
        Event::TransactionAccepted { txid, fee, size, .. } => {
            tracing::debug!(%txid, fee = fee.to_notches(), size, "transaction accepted");
        }
        Event::TransactionRemoved { txid, reason } => tracing::debug!(%txid, ?reason, "transaction left the mempool"),
        _ => {}
    }
}

/// Maximum number of addresses that are remembered. Then all are forgotten, and the log may repeat them.
pub(super) const MAX_LOGGED: usize = 1_000;

/// Logs refused peers, once for each address: a refused peer connects again every few seconds.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    pub(super) logged: BTreeSet<IpAddr>,
}

impl Refusals {
    /// Logs why the node ends a connection: at the level `info` if it is the first refusal of this address, else at
    /// `debug`.
    pub fn log(&mut self, peer: PeerId, address: SocketAddr, reason: &DisconnectReason, params: &Params) {
        if let DisconnectReason::WrongGenesis { theirs, .. } = reason
            && self.is_first(address.ip())
            && let Some(spelling) = explain_spelling(params, *theirs)
        {
            return tracing::warn!(%address, "the peer is on another network: {spelling}");
        }
        if self.is_first_refusal(address.ip(), reason) {
            let hint = commands_in("`node rpc listbanned` shows who is banned or avoided");
            tracing::info!(%address, %reason, "peer refused; {hint}");
        } else if address.ip().to_canonical().is_loopback() && is_fault(reason) {
            // Somebody writes a program here, and must learn each time what is wrong with it.
            tracing::info!(%address, %reason, "disconnecting");
        } else {
            tracing::debug!(peer = peer.0, %address, %reason, "disconnecting");
        }
    }

    pub(super) fn is_first_refusal(&mut self, ip: IpAddr, reason: &DisconnectReason) -> bool {
        matches!(reason, DisconnectReason::Banned | DisconnectReason::Discouraged) && self.is_first(ip)
    }

    fn is_first(&mut self, ip: IpAddr) -> bool {
        if self.logged.len() >= MAX_LOGGED {
            self.logged.clear();
        }
        self.logged.insert(ip)
    }
}

fn is_fault(reason: &DisconnectReason) -> bool {
    use DisconnectReason::{BadFrame, HandshakeTimeout, OldProtocol, Violation, WrongGenesis};
    matches!(
        reason,
        BadFrame { .. } | HandshakeTimeout { .. } | OldProtocol { .. } | Violation { .. } | WrongGenesis { .. }
    )
}

const WARNINGS_PAUSE: Duration = Duration::from_secs(1);

impl Loop {
    /// Asks the node for its warnings, unless it was asked a moment ago.
    pub(super) fn check_warnings(&mut self, now: Timestamp) {
        if self.warned.is_some_and(|asked| asked.elapsed() < WARNINGS_PAUSE) {
            return;
        }
        self.warned = Some(Instant::now());
        self.log_deployments();
        let warnings = self.core.node.warnings(now);
        if *self.warnings.borrow() == warnings {
            return;
        }
        // The numbers in a warning change all the time. Only a new kind of warning is logged.
        let old = self.warnings.send_replace(warnings.clone());
        let is_new = |warning: &&Warning| !old.iter().any(|known| discriminant(known) == discriminant(*warning));
        for warning in warnings.iter().filter(is_new) {
            tracing::warn!("{}", describe_warning(warning));
        }
    }

    /// Logs how far changes of the rules are, whenever one has moved on.
    fn log_deployments(&mut self) {
        let chain = self.core.node.chain();
        let deployments = chain.deployments();
        for (place, (deployment, status)) in deployments.iter().enumerate() {
            let known = self.deployments.get(place);
            if known.is_some_and(|known| *known != status.state) && !chain.is_syncing() {
                tracing::info!("{}", describe_deployment(deployment, *status));
            }
        }
        self.deployments = deployments.into_iter().map(|(_, status)| status.state).collect();
    }
}

/// What a deployment's new state means, in one line.
fn describe_deployment(deployment: &Deployment, status: DeploymentStatus) -> String {
    let Deployment { name, threshold, window, .. } = deployment;
    let since = status.since;
    match status.state {
        DeploymentState::Defined => format!("miners cannot signal the new rules {name} yet"),
        DeploymentState::Started => {
            format!("miners can signal the new rules {name} from block {since}; {threshold} of {window} blocks decide")
        }
        DeploymentState::LockedIn => format!(
            "enough miners have signalled the new rules {name}: they apply from block {}",
            since.saturating_add(*window)
        ),
        DeploymentState::Active => format!("the new rules {name} apply from block {since}"),
        DeploymentState::Failed => format!("too few miners have signalled the new rules {name}, so the old ones stay"),
    }
}

/// A problem that the operator should look at, with what to do about it, in one line. Each is logged once, and RPC shows
/// them as `warnings`.
pub fn describe_warning(warning: &Warning) -> String {
    match *warning {
        Warning::ClockDiffers { ahead_millis } => {
            let direction = if ahead_millis > 0 { "behind" } else { "ahead of" };
            let seconds = ahead_millis.unsigned_abs() / 1000;
            format!("this machine's clock is {seconds} s {direction} those of the peers: check date and time")
        }
        Warning::ChainAhead { seconds, first } => {
            let hours = seconds.div_ceil(3600);
            let mut text = format!(
                "the newest blocks are dated ahead of this machine's clock, so no block can be mined for {hours} h: check date and time"
            );
            if let Some(hash) = first {
                text += &format!(
                    "; if they are right, the clock was ahead when these blocks were mined: `setclockahead` moves it again, where that is allowed, or `invalidateblock {hash}` removes them"
                );
            }
            text
        }
        Warning::HeadersAhead { peers, of } => format!(
            "this node refuses the newest blocks of {peers} of its {of} peers, because they are dated more than 2 h ahead of this machine's clock: check date and time"
        ),
        Warning::BlocksMissing { best, first, is_alone } => {
            let what = if is_alone {
                "there is no peer to send the blocks: connect to one (--connect ADDRESS)"
            } else {
                "no peer sends the blocks: the node goes on with its own chain until they come"
            };
            format!(
                "this node knows a longer chain by its headers, up to height {best}, but {what}; if nobody has them any more, `invalidateblock {first}` forgets them"
            )
        }
        Warning::UnknownRules(UnknownChange { bit, noticed_at }) => format!(
            "most miners have signalled new rules that this node does not know (bit {bit}, noticed at block {noticed_at}): they may be in force, so this node may accept blocks and transactions that others refuse. Get a newer version, or a newer network file"
        ),
        Warning::HistoryMissing { peers } => {
            let command = commands_in("`node snapshot load`");
            format!(
                "this node needs old blocks, but its peers ({peers}) have deleted them: connect to a node that is not pruned (--connect ADDRESS), or begin with a snapshot ({command})"
            )
        }
    }
}

#[cfg(test)]
mod tests;
