//! What goes wrong: partitions, crashes, flipped bits, clocks that somebody sets. And how a world becomes sound again,
//! so that the checkers can ask whether all nodes agree in the end.

use std::sync::Arc;

use tally_node_core::chain::store::ChangeSet;

use tally_primitives::params::Params;

use crate::network::{Partition, PartitionKind};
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
        self.log.note(self.now, 0, "split", &[]);
        self.log.trace(self.now, 0, || format!("{partition:?}"));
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
        self.log.note(self.now, 0, "heal", &[]);
        self.log.trace(self.now, 0, || "the network is whole again".to_owned());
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
        self.log.note(self.now, host, "start", &machine.starts.to_le_bytes());
        self.log.trace(self.now, host, || "starts".to_owned());
        match machine.start(now) {
            Ok(()) => {
                self.note_running(host, true);
                self.pump(host);
            }
            Err(error) => self.violations.push(format!("host {host} does not start on its own store: {error}")),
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

    /// A node dies, and everything that it has not committed is lost. Its peers notice when the end of the connection
    /// reaches them.
    pub(crate) fn kill(&mut self, host: usize) {
        if self.hosts[host].node.is_none() {
            return;
        }
        self.log.note(self.now, host, "crash", &[]);
        self.log.trace(self.now, host, || "crashes".to_owned());
        self.note_running(host, false);
        for number in self.hosts[host].crash() {
            self.hang_up(host, number);
        }
    }

    /// Writes a change set to a host's store, unless the host dies in the middle of it.
    pub(crate) fn commit(&mut self, host: usize, changes: ChangeSet) {
        let machine = &mut self.hosts[host];
        let written = match machine.death {
            Some(Death::InCommit { torn: true }) => machine.disk.apply_torn(changes),
            Some(Death::InCommit { torn: false }) => Ok(()),
            _ => machine.disk.apply(changes),
        };
        if let Err(error) = written {
            self.violations.push(format!("host {host}: {error}"));
        }
        if let Some(Death::InCommit { .. }) = self.hosts[host].death {
            self.kill(host);
        }
    }

    /// Counts an output that was carried out. It may have been the node's last one.
    pub(crate) fn count_output(&mut self, host: usize) {
        if let Some(Death::AfterOutputs(left)) = &mut self.hosts[host].death {
            *left = left.saturating_sub(1);
            if *left == 0 {
                self.kill(host);
            }
        }
    }

    /// Heals the network, starts every node, and stops miners, payments and hostile owners. From now on the world must
    /// become quiet.
    pub fn calm(&mut self) {
        self.stop_mining();
        self.payments_mean_ms = None;
        // Hosts that withhold or repeat go on doing so.
        self.mischief_allowed = false;
        self.heal();
        for host in 0..self.hosts.len() {
            self.hosts[host].death = None;
            self.start(host);
        }
    }
}
