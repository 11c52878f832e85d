//! The phones of a class: nodes that come and go, behind the network's own.

use tally_primitives::address::Address;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testnet_core::topology::Link;

use super::{Connection, Connections, ViewModel};
use crate::model::{ClassView, Event, NodeView};

/// How a phone's node is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhoneReport {
    pub name: String,
    /// Where its wallet receives money.
    pub address: Option<Address>,
    pub is_awake: bool,
    pub height: Height,
    pub tip: BlockHash,
    pub mempool: u64,
    pub peers: u32,
}

impl ViewModel {
    /// Replaces what is known of the phones, and of their cables with whether each is cut. Phones are never fewer than
    /// before.
    pub fn set_phones(&mut self, phones: &[PhoneReport], cables: &[(Link, bool)]) {
        let own = self.own_nodes;
        self.setup.names.truncate(own);
        self.setup.names.extend(phones.iter().map(|phone| phone.name.clone()));
        for (index, phone) in (own..).zip(phones) {
            phone.address.iter().for_each(|address| self.payments.owners.name_again(address, &phone.name));
            if index == self.nodes.len() {
                self.nodes.push(NodeView { index, phone: true, ..NodeView::default() });
                self.listens.push(None);
                self.silent_since_ms.push(None);
                self.changes.all = true;
            }
            self.change_node(index, |view| {
                view.name.clone_from(&phone.name);
                (view.running, view.answers) = (phone.is_awake, phone.is_awake);
                (view.height, view.tip) = (Some(phone.height), Some(phone.tip));
                (view.mempool, view.peers) = (phone.mempool, phone.peers);
            });
        }
        if self.connections.replace_cables(cables, self.nodes.len()) {
            self.changes.all = true;
            self.changes.links.clear();
        }
        self.follow_tips();
    }

    /// Call this when something about the class is different, such as its votes.
    pub fn set_class(&mut self, class: ClassView) {
        if self.class.as_ref() != Some(&class) {
            self.class = Some(class.clone());
            self.changes.push(Event::Class { class: Box::new(class) });
        }
    }
}

impl Connections {
    /// Replaces the links behind the network's own. Returns whether anything is different.
    fn replace_cables(&mut self, cables: &[(Link, bool)], nodes: usize) -> bool {
        let known = self.all[self.own..].iter().map(|known| (known.link, known.cut));
        if self.of.len() == nodes && known.eq(cables.iter().copied()) {
            return false;
        }
        self.all.truncate(self.own);
        let connection =
            |(link, cut): &(Link, bool)| Connection { cut: *cut, connected: !cut, ..Connection::new(link) };
        self.all.extend(cables.iter().map(connection));
        self.of = Connections::by_node(&self.all, nodes);
        true
    }
}
