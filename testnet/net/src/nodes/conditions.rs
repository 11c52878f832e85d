//! The part of a saved network that only the supervisor has: the date, the links and the hash rates.

use std::time::Instant;

use tally_primitives::hash::BlockHash;
use tally_testnet_core::topology::Link;

use super::{Node, Phase, Supervisor, delay};
use crate::files::Error;
use crate::network::saved::date;
use crate::network::{Conditions, Settings};

impl Supervisor {
    /// What a saved network needs to continue as this one is now.
    pub fn conditions(&self) -> Conditions {
        let rate = |node: &Node| node.plan.mining.as_ref().map_or(0.0, |mining| mining.limit);
        Conditions {
            date: date(self.clock_ahead_seconds),
            cut: self.wiring.cut.iter().map(|link| (link.from, link.to)).collect(),
            slow: self
                .wiring
                .slow()
                .into_iter()
                .map(|(link, delay)| (link.from, link.to, delay.as_secs_f64()))
                .collect(),
            hashrates: self.nodes.iter().map(rate).collect(),
            speed: self.speed,
        }
    }

    /// Cuts and slows the links as they were in a saved network. With another number of nodes there are other links.
    pub(crate) fn set_links(&mut self, conditions: &Conditions) -> Result<(), Error> {
        let mut links = self.links();
        self.set_cut(&links, false);

        for (from, to, seconds) in conditions.slow.iter().copied() {
            let link = Link { from, to };
            if links.contains(&link) && self.wiring.homes.is_none() {
                self.set_delay(link, delay(seconds)?)?;
            }
        }

        links.retain(|link| conditions.cut.contains(&(link.from, link.to)));
        self.set_cut(&links, true);
        Ok(())
    }

    /// Lets the stopped nodes start as those of a saved network. Returns them by index: a node stays down if its
    /// settings have a mistake.
    pub(crate) fn start_restored(
        &mut self,
        settings: &Settings,
        conditions: &Conditions,
        genesis: BlockHash,
    ) -> Result<Vec<usize>, Error> {
        self.clock_ahead_seconds = settings.clock_ahead_seconds;
        self.speed = conditions.speed;

        let usual_rate = settings.hashrate as f64 / f64::from(settings.nodes);
        for (index, node) in self.nodes.iter_mut().enumerate() {
            if let Some(mining) = &mut node.plan.mining {
                mining.limit = conditions.hashrates.get(index).copied().unwrap_or(usual_rate);
            }
            node.plan.has_old_rules = settings.old_rules.contains(&index);

            // A program of the user stays, and gets a checkpoint of the restored chain.
            if let Some(own) = &mut node.own_program {
                own.since = genesis;
                node.is_switching = true;
            }
        }

        let starting = Vec::from_iter((0..self.nodes.len()).filter(|index| self.check_settings(*index).is_ok()));
        for index in &starting {
            self.nodes[*index].phase = Phase::Waiting { until: Instant::now() };
        }
        self.set_links(conditions).map(|()| starting)
    }
}
