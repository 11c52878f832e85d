//! What goes wrong: partitions, cut lines, flipped bits, clocks that somebody sets, and crashes. And how a world
//! becomes sound again, so that the checkers can ask whether all nodes agree in the end.

use std::sync::Arc;

use tally_primitives::params::Params;

use crate::network::address::address_of;
use crate::network::connection::Side;
use crate::network::{Link, Partition, PartitionKind};
use crate::world::World;
use crate::world::host::Death;
use crate::world::news::What;
use crate::world::timeline::Event;

impl World {
    /// Cuts the hosts from `first` on off from the others, now.
    pub fn split_from(&mut self, first: usize) {
        let second_part = (first..self.hosts.len()).collect();
        self.schedule(0, Event::Split(Partition { second_part, kind: PartitionKind::Break }));
        self.run(1);
    }

    /// Ends a partition, and gives the nodes this time to find each other and agree.
    pub fn reconnect(&mut self, millis: u64) {
        self.schedule(0, Event::Heal);
        self.run(millis);
    }

    pub(super) fn split(&mut self, partition: Partition) {
        self.timeline.note(0, "split", &[]);
        self.timeline.trace(0, || format!("{partition:?}"));

        if partition.kind == PartitionKind::Break {
            self.break_connections(|a, b| partition.separates(a, b));
        }
        self.transport.split(partition);
    }

    /// Breaks the connections between hosts that are now apart, the oldest first. Both sides notice, and the packets
    /// on their way are dropped.
    fn break_connections(&mut self, are_apart: impl Fn(usize, usize) -> bool) {
        for number in self.transport.connections_between(are_apart) {
            self.lose_connection(number, &Side::BOTH, "the line broke");
        }
    }

    pub(super) fn heal(&mut self) {
        self.timeline.note(0, "heal", &[]);
        self.timeline.trace(0, || "the network is whole again".to_owned());

        for in_flight in self.transport.heal(self.now(), &mut self.random) {
            self.timeline.push_arrival(in_flight);
        }
    }

    /// Cuts the line between two hosts. Both notice, and try in vain to reach each other.
    pub(crate) fn cut_line(&mut self, (a, b): Link) {
        self.transport.cut_line(a, b);
        self.break_connections(|caller, called| (caller, called) == (a, b) || (caller, called) == (b, a));
    }

    /// Repairs the line. The caller would wait up to a minute after its many failures, so it is told to call now.
    pub(crate) fn heal_line(&mut self, (caller, called): Link) {
        self.transport.heal_line(caller, called);
        self.call_again((caller, called));
    }

    /// Makes a host call another one now, and again whenever the connection is lost.
    pub(crate) fn call_again(&mut self, (caller, called): Link) {
        let address = address_of(called);
        self.with_node(caller, |node, now| {
            // Each may fail because it is so already.
            let _ = node.remove_node(now, address);
            let _ = node.add_node(now, address);
        });
    }

    /// From now on one of this many pieces of frames gets a wrong bit on its way, or with `None` no piece. Only framed
    /// worlds have pieces of frames.
    pub fn flip_bits(&mut self, one_in: Option<u64>) {
        self.damage.one_in = one_in;
    }

    /// Somebody sets a host's wall clock ahead, or back if `ahead_ms` is negative. The host's time runs on as before.
    pub fn set_clock(&mut self, host: usize, ahead_ms: i64) {
        self.hosts[host].set_date_ahead(ahead_ms);
        self.with_node(host, |node, now| node.set_wall_clock(now, ahead_ms));
    }

    /// Clears the bans of every node, as the RPC method `setban … remove` does.
    pub fn forgive(&mut self) {
        for host in 0..self.hosts.len() {
            self.with_node(host, |node, _| node.clear_bans());
        }
    }

    /// Starts a host's node on its store, unless it runs.
    pub fn start(&mut self, host: usize) {
        if self.hosts[host].node().is_some() {
            return;
        }

        self.timeline.note(host, "start", &self.hosts[host].starts().to_le_bytes());
        self.timeline.trace(host, || "starts".to_owned());

        let now = self.host_time(host);
        match self.hosts[host].start(now) {
            Ok(()) => {
                self.note_running(host, true);
                self.finish_turn(host);
            }
            Err(error) => self.invariants.report(format!("host {host} does not start on its own store: {error}")),
        }
    }

    /// A host's node ends and starts again with other rules, as after an upgrade. The others notice a short absence.
    pub fn adopt(&mut self, host: usize, params: Arc<Params>) {
        let ran = self.hosts[host].node().is_some();
        self.kill(host);
        self.hosts[host].set_params(params);
        if ran {
            self.start(host);
        }
    }

    pub(super) fn crash(&mut self, host: usize, death: Death) {
        if death == Death::AfterOutputs(0) {
            self.kill(host);
        } else {
            self.hosts[host].plan_death(Some(death));
        }
    }

    /// A node dies, and everything that it has not committed is lost. Its peers notice when the end of the connection
    /// reaches them.
    pub(crate) fn kill(&mut self, host: usize) {
        if self.hosts[host].node().is_none() {
            return;
        }

        self.timeline.note(host, "crash", &[]);
        self.timeline.trace(host, || "crashes".to_owned());
        self.note_running(host, false);

        for end in self.hosts[host].crash() {
            self.close_end(end);
        }
    }

    fn note_running(&mut self, host: usize, running: bool) {
        self.statistics.note_running(self.now(), host, running);
        self.tell(if running { What::Started { node: host } } else { What::Died { node: host } });
    }

    /// Heals the network, starts every node, and stops miners, payments and hostile owners. From now on the world must
    /// become quiet.
    pub fn calm(&mut self) {
        self.mining.stop();
        self.payments.stop();
        self.mischief.stop();

        self.heal();
        for host in 0..self.hosts.len() {
            self.hosts[host].plan_death(None);
            self.start(host);
        }
    }
}
