//! Saves a running network, and takes it back to a saved one. Both jobs halt all nodes, work with their files, and let
//! them start again at the same addresses.

use std::ops::ControlFlow;

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::one_line;
use tally_testnet_core::topology::node_name;

use super::{NodeControl, Testnet};
use crate::files::{Error, Kind};
use crate::network::saved::restore::{Decided, Plan, Reply, Request};
use crate::network::saved::{self, replacement};
use crate::network::{Conditions, Settings, rules};
use crate::nodes::{Observer, require_only_ours};
use crate::owner::{Desired, Turn};

/// Saves the network as [`Layout::saved`](crate::files::Layout::saved). Returns when the nodes answer again. If
/// one does not, the error has the fact `saved`.
pub fn save(net: &Testnet) -> Result<(), Error> {
    let _turn = take_directory(net)?;
    saved::check_saveable(&net.layout)?;
    net.keep_date_of_nodes()?;

    net.halt_nodes(|| false);
    let saved = saved::save(&net.layout, &net.status().conditions(), &net.layout.saved(), &|| require_running(net));

    require_running(net)?;
    net.owner.change(Desired::end_halt);
    let restarted = wait_for_all_nodes(net);

    saved?;
    restarted.map_err(|error| error.with_facts(json!({ "saved": true })))
}

/// A restore that is decided: if this process is killed now, the next `up` completes it. The old nodes still run.
pub struct Restore<'a> {
    net: &'a Testnet,
    decided: Decided,
    settings: Settings,
    conditions: Conditions,
    genesis: BlockHash,
    _turn: Turn,
}

impl<'a> Restore<'a> {
    /// Breaks with a question if the user must agree first. Nothing has changed then.
    pub fn decide(net: &'a Testnet, request: &Request) -> Result<ControlFlow<Reply, Restore<'a>>, Error> {
        let turn = take_directory(net)?;
        net.layout.check()?;
        refuse_foreign_node(net)?;

        let plan = Plan::new(&net.layout, &net.programs.wallet, request.id)?;
        let params = rules::load(&plan.saved)?;
        if params.spacing_seconds != net.spacing_seconds {
            let error = Error::new(Kind::Conflict, "the saved network has another spacing than the running one");
            return Err(error.with_hint("stop the network with `testnet down`, and restore it then"));
        }
        if let Some(question) = plan.question(request) {
            return Ok(ControlFlow::Break(question));
        }

        // The saved hash rates count, unless this network was started with another `--hashrate`.
        let mut conditions = plan.conditions.clone();
        if conditions.hashrates.is_empty() || Settings::of_existing(&plan.saved)?.hashrate != net.settings.hashrate {
            conditions.hashrates.clear();
            conditions.speed = net.usual_speed;
        }

        // The options of this `up` stay in force.
        let settings = plan.change_settings(|saved| {
            saved.nodes = net.settings.nodes;
            saved.hashrate = net.settings.hashrate;
            saved.index_engine = net.settings.index_engine;
        })?;

        let genesis = params.genesis_hash();
        let decided = plan.commit()?;
        Ok(ControlFlow::Continue(Restore { net, decided, settings, conditions, genesis, _turn: turn }))
    }

    /// Returns when the nodes are linked again. Watchers receive [`Event::Restored`](crate::owner::Event::Restored).
    pub fn finish(self) -> Result<Reply, Error> {
        let Restore { net, decided, settings, conditions, genesis, _turn } = self;
        let ahead_seconds = settings.clock_ahead_seconds;

        // The nodes need not save what is deleted next.
        let begun = net.owner.call(move |owner| owner.begin_restore(&settings, &conditions, genesis));
        net.halt_nodes(|| true);
        let replaced = replace_files(net);

        for index in 0..net.settings.nodes.into() {
            if replaced.is_err() || NodeControl::new(net, index).check_settings().is_err() {
                net.owner.change(move |desired| desired.kill(index));
            }
        }
        net.owner.call(move |owner| owner.finish_restore(ahead_seconds));
        replaced.and(begun)?;
        let restored = decided.unlock_wallets();

        let restarted = wait_for_all_nodes(net);
        net.relay().wait_for_neighbours();
        replacement::forget(&net.layout)?;

        restarted.map_err(|error| error.after("the network is restored"))?;
        Ok(Reply::Restored(restored))
    }
}

/// Waits for an earlier save or restore. Fails if a node cannot be stopped, or could not start again.
fn take_directory(net: &Testnet) -> Result<Turn, Error> {
    let turn = net.owner.turn(net.layout.dir().to_owned());
    require_running(net)?;
    require_only_ours(&net.layout)?;

    let running = net.status().desired.wanted_nodes();
    running.into_iter().try_for_each(|index| NodeControl::new(net, index).check_settings())?;
    Ok(turn)
}

fn require_running(net: &Testnet) -> Result<(), Error> {
    if net.is_stopping() { Err(net.layout.not_running()) } else { Ok(()) }
}

/// After a failure it still waits for the other nodes, and then returns the first error.
fn wait_for_all_nodes(net: &Testnet) -> Result<(), Error> {
    let mut outcome = Ok(());
    for index in 0..net.settings.nodes.into() {
        outcome = outcome.and(NodeControl::new(net, index).wait_until_ready().map(drop));
    }
    outcome
}

fn refuse_foreign_node(net: &Testnet) -> Result<(), Error> {
    let foreign = Observer::new(&net.layout).find_foreign_node(&net.status().processes.nodes);
    let Some(foreign) = foreign else { return Ok(()) };

    let error = Error::new(
        Kind::Conflict,
        format!(
            "a foreign node at {} is connected to {}, and would bring the old chain back",
            one_line(&foreign.address),
            node_name(foreign.peer_of)
        ),
    );
    Err(error.with_hint("stop that node, and start it with a new data directory after the restore"))
}

fn replace_files(net: &Testnet) -> Result<(), Error> {
    net.layout.require_in_place()?;
    if net.is_stopping() {
        return Err(Error::new(Kind::Interrupted, "the network stops; its next start completes the restore"));
    }

    let hint = "the nodes are stopped; after `testnet down`, the next start completes the restore";
    replacement::finish(&net.layout).map_err(|error| error.with_hint(hint))?;
    rules::save_old(&net.layout)
}
