//! [`Core`], the state of the node's thread that a call can use.

use std::sync::Arc;

use tally_node_core::mining::{BlockTemplate, TemplateCache};
use tally_node_core::node::Node;
use tally_primitives::units::Timestamp;

use super::arrivals::Arrivals;
use super::connections::Connections;
use super::counters::Counters;
use crate::machine::clock;
use crate::network::Transport;

/// The node, its connections, and what the driver records about them.
pub struct Core {
    pub node: Node,
    pub arrivals: Arrivals,
    pub(crate) connections: Connections,
    pub(crate) counters: Counters,
    templates: TemplateCache,
}

impl Core {
    pub(super) fn new(node: Node, transport: Transport) -> Self {
        let arrivals = Arrivals::new(node.chain().params());
        Self {
            node,
            arrivals,
            connections: Connections::new(transport),
            counters: Counters::default(),
            templates: TemplateCache::default(),
        }
    }

    pub fn shared_template(&mut self, now: Timestamp) -> Arc<BlockTemplate> {
        self.templates.get(self.node.chain(), self.node.mempool(), now, || self.node.template(now))
    }

    pub(super) fn record_arrivals(&mut self) {
        for delivery in self.node.take_deliveries() {
            let identity = delivery.sender.and_then(|peer| self.connections.traffic(peer)?.identity.get().copied());
            self.arrivals.record(delivery, identity, clock::date());
        }
    }
}
