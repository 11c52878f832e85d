//! What goes wrong: partitions, crashes, flipped bits, clocks that somebody sets. And how a world becomes sound again,
//! so that the checkers can ask whether all nodes agree in the end.

use std::sync::Arc;

use tally_primitives::params::Params;

use crate::network::address::address_of;
use crate::network::{Link, Partition, PartitionKind};
use crate::world::{Death, Event, World};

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

    pub(crate) fn split(&mut self, partition: Partition) {
        self.timeline.note(0, "split", &[]);
        self.timeline.trace(0, || format!("{partition:?}"));
        if partition.kind == PartitionKind::Break {
            self.break_connections(|a, b| partition.separates(a, b));
        }
        self.partition = Some(partition);
    }

    /// Breaks the connections between hosts that are now apart, the oldest first. Both sides notice, and what was on
    /// its way is lost.
    pub(crate) fn break_connections(&mut self, are_apart: impl Fn(usize, usize) -> bool) {
        for number in self.connection_numbers() {
            let ends = self.connection(number).map(|connection| &connection.ends);
            if ends.is_some_and(|[a, b]| are_apart(a.host, b.host)) {
                self.lose_connection(number, &[0, 1], "the line broke");
            }
        }
    }

    pub(crate) fn heal(&mut self) {
        self.timeline.note(0, "heal", &[]);
        self.timeline.trace(0, || "the network is whole again".to_owned());
        if self.partition.take().is_none() {
            return;
        }
        for number in self.connection_numbers() {
            for end in 0..2 {
                let held = self.connection_mut(number).map(|connection| connection.ends[end].release());
                for packet in held.into_iter().flatten() {
                    self.put_on_line(number, end, packet, 0);
                }
            }
        }
    }

    /// Cuts the line between two hosts. Both notice, and try in vain to reach each other.
    pub(crate) fn cut_line(&mut self, (a, b): Link) {
        self.cuts.insert((a.min(b), a.max(b)));
        self.break_connections(|caller, called| (caller, called) == (a, b) || (caller, called) == (b, a));
    }

    /// Repairs the line. The caller would wait up to a minute after its many failures, so it is told to call now.
    pub(crate) fn heal_line(&mut self, (caller, called): Link) {
        self.cuts.remove(&(caller.min(called), caller.max(called)));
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
        self.hosts[host].date_ahead_ms = ahead_ms;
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
        let now = self.host_time(host);
        let machine = &mut self.hosts[host];
        if machine.node.is_some() {
            return;
        }
        self.timeline.note(host, "start", &machine.starts.to_le_bytes());
        self.timeline.trace(host, || "starts".to_owned());
        match machine.start(now) {
            Ok(()) => {
                self.note_running(host, true);
                self.pump(host);
            }
            Err(error) => self.invariants.report(format!("host {host} does not start on its own store: {error}")),
        }
    }

    /// A host's node ends and starts again with other rules, as after an upgrade. The others notice a short absence.
    pub fn adopt(&mut self, host: usize, params: Arc<Params>) {
        let ran = self.hosts[host].node.is_some();
        self.kill(host);
        self.hosts[host].params = params;
        if ran {
            self.start(host);
        }
    }

    pub(crate) fn crash(&mut self, host: usize, death: Death) {
        if death == Death::AfterOutputs(0) {
            self.kill(host);
        } else {
            self.hosts[host].death = Some(death);
        }
    }

    /// Heals the network, starts every node, and stops miners, payments and hostile owners. From now on the world must
    /// become quiet.
    pub fn calm(&mut self) {
        self.mining.stop();
        self.payments.stop();
        self.mischief.stop();

        self.heal();
        for host in 0..self.hosts.len() {
            self.hosts[host].death = None;
            self.start(host);
        }
    }
}
