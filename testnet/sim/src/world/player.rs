//! What `play` needs of a world: news, alarms, and access to single hosts.

use std::sync::Arc;

use tally_node_core::chain::ids::HashedTransaction;
use tally_node_core::node::witness_checks::WitnessCheck;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;

use crate::events::VirtualTime;
use crate::network::Network;
use crate::world::World;
use crate::world::host::Host;
use crate::world::news::{Alarm, Callback, Letter, News};
use crate::world::observer::Observer;
use crate::world::timeline::Next;

impl World {
    /// From here on the world collects news and calls its player back.
    pub(crate) fn start_observer(&mut self) {
        self.observer = Some(Box::new(Observer::new(self.hosts.len())));
    }

    /// Calls the player back when one of these hosts has a new tip.
    pub(crate) fn follow(&mut self, hosts: impl IntoIterator<Item = usize>) {
        if let Some(observer) = &mut self.observer {
            observer.follow(hosts.into_iter().collect());
        }
    }

    pub(crate) fn letters(&self, host: usize) -> impl Iterator<Item = &Letter> {
        let letters = self.observer.as_ref().and_then(|observer| observer.letters(host));
        letters.into_iter().flatten()
    }

    pub(crate) fn take_news(&mut self) -> Vec<News> {
        self.observer.as_deref_mut().map(Observer::take_news).unwrap_or_default()
    }

    pub(crate) fn collect_news(&mut self, wanted: bool) {
        if let Some(observer) = &mut self.observer {
            observer.collect_news(wanted);
        }
    }

    /// Makes an action of the player a part of the hash over all events.
    pub(crate) fn log_action(&mut self, words: &str) {
        self.timeline.note(0, "act", words.as_bytes());
    }

    pub(crate) fn network(&self) -> &Network {
        self.transport.network()
    }

    /// Lets time pass until `end`, or until the player must act. Returns the calls; there are none at the end.
    pub(crate) fn run_to_call(&mut self, end: VirtualTime) -> Vec<Callback> {
        loop {
            let calls = self.observer.as_deref_mut().map(Observer::take_calls).unwrap_or_default();
            if !calls.is_empty() || !self.step(end) {
                return calls;
            }
        }
    }

    pub(crate) fn set_alarm(&mut self, after_micros: u64, alarm: Alarm) {
        self.timeline.push_after_micros(after_micros, Next::Ring(alarm));
    }

    pub(super) fn ring(&mut self, alarm: Alarm) {
        if let Some(observer) = &mut self.observer {
            observer.ring(alarm);
        }
    }

    /// Starts an idle host on a copy of another one's store. It calls these hosts.
    pub(crate) fn start_copy(&mut self, host: usize, original: usize, calls: &[usize]) {
        let disk = self.hosts[original].disk().copy();
        self.hosts[host].reconfigure(disk, calls);
        self.start(host);
    }

    /// Checks a payment's signatures once for all nodes, as the daemon does on other threads. Otherwise most of the
    /// time would go into checking each of them on every node. A verdict names the coins that it holds for, so a node
    /// for which they differ checks the signatures itself.
    pub(crate) fn verify_for_all(&self, host: usize, payment: &Transaction) {
        let submitted = [HashedTransaction::new(payment.clone())];
        let checks = self.node(host).map(|node| node.witness_checks(&submitted)).unwrap_or_default();

        for verified in WitnessCheck::verify(&checks) {
            for node in self.hosts.iter().filter_map(Host::node) {
                node.chain().note_verified(&verified);
            }
        }
    }

    pub(crate) fn body(&self, host: usize, hash: &BlockHash) -> Option<Arc<Block>> {
        self.node(host)?.chain().block(hash).ok().flatten()
    }

    pub(crate) fn tip(&self, host: usize) -> Option<BlockHash> {
        self.node(host).map(|node| node.chain().tip().hash)
    }
}
