//! Takes a running network back to a saved one. Its nodes start again at the same addresses.

use tally_primitives::parsing::printable::one_line;
use tally_primitives::sync::lock;
use tally_testnet_core::topology::node_name;

use super::Testnet;
use crate::files::Error;
use crate::network::saved::replacement;
use crate::network::saved::restore::{Plan, Reply, Request};
use crate::network::{Conditions, Settings, rules};
use crate::nodes::peers::find_foreign_node;

impl Testnet {
    /// Returns when the nodes are linked again. `forget` is called while no node runs, for those who remember the old
    /// state. It must not call this network.
    pub fn restore(&self, request: &Request, forget: impl FnOnce()) -> Result<Reply, Error> {
        self.layout.check()?;
        self.supervisor().check_settings_of_running()?;
        self.refuse_foreign_node()?;

        let plan = Plan::new(&self.layout, &self.programs.wallet, request.id)?;
        let params = rules::load(&plan.saved)?;
        if params.spacing_seconds != self.spacing_seconds {
            let error = Error::other("the saved network has another spacing than the running one");
            return Err(error.with_hint("stop the network with `testnet down`, and restore it then"));
        }
        if let Some(question) = plan.question(request) {
            return Ok(question);
        }

        let conditions = self.conditions_after(&plan)?;
        let settings = plan.change_settings(|saved| self.keep_options(saved))?;
        let decided = plan.commit()?;

        let starting = {
            // Until the end: nobody may start a node, or write the wallets' settings.
            let _upkeep = lock(&self.upkeep);
            let mut supervisor = self.supervisor();

            // They need not save what is deleted next.
            supervisor.stop(|| true);
            self.layout.require_in_place()?;
            if self.is_stopping() {
                return Err(Error::other("the network stops; its next start completes the restore"));
            }

            let hint = "the nodes are stopped; after `testnet down`, the next start completes the restore";
            replacement::finish(&self.layout).map_err(|error| error.with_hint(hint))?;
            rules::save_old(&self.layout)?;
            forget();
            supervisor.start_restored(&settings, &conditions, params.genesis_hash())?
        };
        let restored = decided.unlock_wallets();

        for node in starting {
            self.wait_until_ready(node, &node_name(node), None)?;
        }
        self.wait_for_neighbours();
        replacement::forget(&self.layout)?;

        // Otherwise `tally show` would describe the old chain for a moment.
        self.survey();
        Ok(Reply::Restored(restored))
    }

    fn refuse_foreign_node(&self) -> Result<(), Error> {
        let Some(foreign) = find_foreign_node(&self.layout, &self.processes().nodes) else { return Ok(()) };

        let error = Error::other(format!(
            "a foreign node at {} is connected to {}, and would bring the old chain back",
            one_line(&foreign.address),
            node_name(foreign.peer_of)
        ));
        Err(error.with_hint("stop that node, and start it with a new data directory after the restore"))
    }

    /// The saved hash rates count, unless this network was started with another `--hashrate`.
    fn conditions_after(&self, plan: &Plan<'_>) -> Result<Conditions, Error> {
        let saved = plan.conditions.clone();
        let has_same_rate = Settings::of_existing(&plan.saved)?.hashrate == self.settings.hashrate;
        if has_same_rate && !saved.hashrates.is_empty() {
            return Ok(saved);
        }
        Ok(Conditions { hashrates: Vec::new(), speed: self.usual_speed, ..saved })
    }

    /// The options of this `up` stay in force.
    fn keep_options(&self, saved: &mut Settings) {
        saved.nodes = self.settings.nodes;
        saved.hashrate = self.settings.hashrate;
        saved.index_engine = self.settings.index_engine;
    }
}
