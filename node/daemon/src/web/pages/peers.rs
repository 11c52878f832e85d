//! `/peers`: the connected peers.

use std::hash::{Hash, Hasher};

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::node::peers::peer::PeerInfo as CorePeer;
use tally_primitives::units::Height;
use tally_rpc::network::{ConnectionType, PeerInfo};

use super::App;
use crate::rpc::methods::network::describe;
use crate::web::parts::{self, Page, Result};

#[derive(Serialize)]
pub(super) struct PeersPage {
    peers: Vec<PeerRow>,
}

#[derive(Serialize)]
struct PeerRow {
    #[serde(flatten)]
    peer: PeerInfo,
    /// The highest block that it has announced, or that we have sent to it.
    height: Option<Height>,
}

pub(super) async fn read(app: &App) -> Result<PeersPage> {
    let peers = app.context.node.call(|core, now| {
        let ready = core.node.peers(now).filter(|peer| peer.ready);
        let height = |peer: &CorePeer| peer.best_known.map(|(_, height)| height).max(peer.sent_height);
        ready.map(|peer| PeerRow { height: height(&peer), peer: describe(core, &peer) }).collect()
    });
    Ok(PeersPage { peers: peers.await? })
}

impl PeersPage {
    /// Hashes the columns that change while a peer is connected.
    pub(super) fn hash_changes(&self, state: &mut impl Hasher) {
        for PeerRow { peer, height } in &self.peers {
            [peer.id, peer.bytesrecv, peer.bytessent].hash(state);
            peer.pingtime.map(f64::to_bits).hash(state);
            height.hash(state);
        }
    }
}

fn kind(kind: ConnectionType) -> &'static str {
    match kind {
        ConnectionType::Inbound => "inbound",
        ConnectionType::Manual => "outbound, added manually",
        ConnectionType::OutboundFullRelay => "outbound",
        ConnectionType::BlockRelayOnly => "outbound, blocks only",
        ConnectionType::Feeler => "outbound, to test whether it answers",
    }
}

impl Page for PeersPage {
    const HERE: &'static str = "/peers";

    fn title(&self) -> String {
        parts::count(self.peers.len(), "peer")
    }

    fn content(&self) -> Markup {
        let headings = html! {
            th { "Address" } th { "Program" } th { "Connection" } th.number { "Ping" } th.number { "Height" }
            th.number { "Received" } th.number { "Sent" } th { "Since" }
        };
        let rows = html! { @for peer in &self.peers { (row(peer)) } };
        html! {
            @if self.peers.is_empty() { p { "No peers are connected." } }
            @else { (parts::table(&headings, &rows)) }
        }
    }
}

fn row(PeerRow { peer, height }: &PeerRow) -> Markup {
    html! {
        // By its id, the page's script keeps a row when those above it go.
        tr id={ "peer-" (peer.id) } {
            td { (peer.addr) }
            td { bdi { (peer.subver) } @if let Some(id) = &peer.node_id { br; code.faint { (id) } } }
            td {
                (kind(peer.connection_type))
                @if peer.transport_protocol_type == "v1" { ", " span.warn { "not encrypted" } }
                br; span.faint { (peer.route) }
            }
            td.number { @if let Some(ping) = peer.pingtime { (format!("{:.1} ms", ping * 1000.0)) } @else { "–" } }
            td.number { @if let Some(height) = height { (height) } @else { "–" } }
            td.number { (parts::grouped(peer.bytesrecv)) }
            td.number { (parts::grouped(peer.bytessent)) }
            (parts::time_cell(peer.conntime))
        }
    }
}
