//! From options to running processes: makes or opens the network, and plans its nodes.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use tally_local::testnet::Chain;
use tally_primitives::params::Params;
use tally_primitives::parsing::printable::one_line;
use tally_process::system::raise_open_files;
use tally_process::{shell, threads};
use tally_testnet_core::topology::node_name;

use super::Testnet;
use crate::cleanup::{added_wallets, clean_up, delete, delete_all, undo_first_start};
use crate::files::copy::Version;
use crate::files::{Error, Kind, Layout, json_in, remove_if_there, save_json};
use crate::network::saved::replacement;
use crate::network::seed::{self, Seed};
use crate::network::{
    self, Addresses, Conditions, IndexEngine, MAX_NODES, NetworkSize, Programs, Settings, State, people, rules, saved,
};
use crate::nodes::own_program::restore_checkpoint;
use crate::nodes::{Homes, Plan, Ports};
use crate::owner::{Claim, Owner};
use crate::routers::{Internet, Router};
use crate::terminal::Interrupts;
use crate::web::{THIS_MACHINE, share_key};

const DEFAULT_NODES: u8 = 4;

/// Seconds between blocks.
const DEFAULT_SPACING: u32 = 3;

/// The same for a class. Phones on a busy network need a moment for each block.
const CLASS_SPACING: u32 = 10;

/// In hashes a second. Little enough to leave the machine to its user: one core makes a hundred times as many.
const DEFAULT_HASHRATE: u64 = 400_000;

/// The same for a class: a slow phone makes as many hashes as a fast one.
const CLASS_HASHRATE: u64 = 20_000;

/// Enough for the largest network, with all links slow and a full control room. macOS allows 256 by default.
const OPEN_FILES: u64 = 2_048;

/// How to start a network. `testnet up --help` explains each option and its default.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub dir: Option<PathBuf>,
    /// By default those that [`Programs::find`] finds.
    pub programs: Option<Programs>,
    /// A saved network to continue.
    pub from: Option<PathBuf>,
    pub nodes: Option<u8>,
    pub hashrate: Option<u64>,
    pub made_for: Option<u64>,
    pub spacing: Option<u32>,
    pub seed: Option<Seed>,
    pub base_port: Option<u16>,
    pub old_rules: Option<u8>,
    pub index_engine: Option<IndexEngine>,
    pub routers: Vec<Router>,
    pub stratum: Option<SocketAddr>,
    /// The nodes' log filter.
    pub log: Option<String>,
    /// Whether a new network is made slow enough for phones.
    pub is_class: bool,
    /// Whether the explorers need a token.
    pub is_closed: bool,
    /// Whether the network is deleted when it stops.
    pub is_temporary: bool,
    /// Whether the directory may have links and settings that lead out of it.
    pub is_trusted: bool,
    /// Whether `testnet down` sends the caller an interrupt. Otherwise it sends a signal.
    pub obeys_down: bool,
}

impl Testnet {
    /// Starts the processes of a network. Call [`Testnet::wait_until_ready`] next. `note` receives remarks for the user.
    pub fn launch(mut options: Options, interrupts: &Interrupts, note: &mut dyn FnMut(&str)) -> Result<Testnet, Error> {
        raise_open_files(OPEN_FILES);
        let programs = options.programs.take().map_or_else(Programs::find, Ok)?;
        options.nodes = options.nodes.or(nodes_for(&options.routers)?);
        let claim = claim_directory(&options, interrupts)?;
        let layout = claim.layout().clone();

        if let Some(file) = &options.from {
            unpack(file, &layout, &programs, interrupts)?;
        }
        stop_earlier_nodes(&layout, note)?;
        let programs = programs.keep(layout.programs());

        let (settings, mut plans) = prepare(&layout, &programs, &options, note).inspect_err(|_| {
            // The same command, with better options, needs an empty directory again.
            if options.from.is_some() {
                let _ = delete_all(&layout);
            }
        })?;
        let homes = (!options.routers.is_empty()).then(|| Homes::build(&options.routers, &mut plans)).transpose()?;

        let params = rules::load(&layout)?;
        let usual_speed = usual_speed(&params, &settings, &options);
        let mut conditions = replacement::conditions(&layout).unwrap_or_else(|| Conditions::of_stopped(&settings));
        if conditions.hashrates.is_empty() || options.hashrate.is_some() {
            conditions.hashrates.clear();
            conditions.speed = usual_speed;
        }

        let preferred_addresses = plans.iter().map(|plan| plan.preferred).collect();
        let mut owner = Owner::new(claim, settings.clone(), params.spacing_seconds, plans, homes);
        owner.continue_from(&settings, &conditions)?;
        for index in startable_nodes(&layout, &settings, note)? {
            owner.desired.nodes[index].should_run = true;
        }
        owner.start_nodes()?;
        replacement::forget(&layout)?;

        let handle = owner.handle.clone();
        let thread = threads::spawn("owner", move || owner.run()).map_err(Error::system("start a thread"))?;
        Ok(Testnet {
            layout,
            programs,
            settings,
            preferred_addresses,
            spacing_seconds: params.spacing_seconds,
            seed: Seed::of(&params),
            usual_speed,
            is_temporary: options.is_temporary,
            is_stopping: AtomicBool::new(false),
            owner: handle,
            owners_thread: AssertUnwindSafe(Some(thread)),
            temporary_dir: None,
        })
    }
}

/// Makes the network's directory, unless this machine cannot have the routers, and locks it.
fn claim_directory(options: &Options, interrupts: &Interrupts) -> Result<Claim, Error> {
    if let Some(first) = options.routers.first() {
        Internet::new()?.add_home(*first)?;
    }

    let layout = Layout::create(options.dir.as_deref())?.trusted(options.is_trusted);
    let mut claim = Claim::take(layout, options.from.as_deref())?;
    if options.obeys_down {
        claim.watch(interrupts)?;
    }
    Ok(claim)
}

/// Makes or opens the network, and plans its nodes.
fn prepare(
    layout: &Layout,
    programs: &Programs,
    options: &Options,
    note: &mut dyn FnMut(&str),
) -> Result<(Settings, Vec<Plan>), Error> {
    let settings = open_network(layout, programs, options, note)?;
    // A saved network may have seeds.
    layout.check()?;
    rules::save_old(layout)?;
    if Chain::in_directory(layout.dir()).is_none() {
        network::renew_chain_id(layout)?;
    }

    let plans = plans(layout, &settings, programs, options)?;
    note_other_build(layout, programs, note)?;
    if options.is_closed {
        share_key(layout, plans.len())?;
    }
    Ok((settings, plans))
}

/// The nodes whose `node.toml` has no mistake. The others stay down, and `note` says why. Fails if that leaves none.
fn startable_nodes(layout: &Layout, settings: &Settings, note: &mut dyn FnMut(&str)) -> Result<Vec<usize>, Error> {
    let mut startable = Vec::new();
    let mut mistakes = Vec::new();
    for index in 0..settings.nodes.into() {
        // Also of a node that stays down: a save would refuse what a program of the user has stored.
        restore_checkpoint(layout, &node_name(index))?;
        match layout.check_node_settings(&node_name(index), false) {
            Ok(()) => startable.push(index),
            Err(mistake) => mistakes.push((node_name(index), mistake)),
        }
    }

    for (name, mistake) in mistakes {
        if startable.is_empty() {
            return Err(mistake);
        }
        // The file may be a stranger's.
        note(&one_line(&format!("note: {mistake}")));
        note(&format!("note: correct the file, and then type `testnet start {name}`"));
    }
    Ok(startable)
}

/// How many nodes these routers make; `None` if there are none.
fn nodes_for(routers: &[Router]) -> Result<Option<u8>, Error> {
    if routers.is_empty() {
        return Ok(None);
    }
    let nodes = u8::try_from(routers.len() + 1).ok().filter(|nodes| *nodes <= MAX_NODES);
    let nodes =
        nodes.ok_or_else(|| Error::bad(format!("--routers: a network has at most {} routers", MAX_NODES - 1)))?;
    Ok(Some(nodes))
}

/// The miners of a seeded network start paused, unless the user has chosen their hash rate.
fn usual_speed(params: &Params, settings: &Settings, options: &Options) -> f64 {
    let has_usual_rate = options.hashrate.is_none() && settings.hashrate == seed::HASHRATE;
    if Seed::of(params).is_some() && has_usual_rate { 0.0 } else { 1.0 }
}

/// Puts a saved network into the directory.
fn unpack(file: &Path, layout: &Layout, programs: &Programs, interrupts: &Interrupts) -> Result<(), Error> {
    // Another `up` may have made a network before we had the lock.
    saved::refuse_unless_empty(layout)?;
    saved::unpack(file, layout, &programs.node, || interrupts.pause(Duration::ZERO))
        .inspect_err(|_| drop(delete_all(layout)))
}

/// Stops nodes that an earlier `up` left behind because it was killed.
fn stop_earlier_nodes(layout: &Layout, note: &mut dyn FnMut(&str)) -> Result<(), Error> {
    // First, so that a damaged file is reported before anything changes.
    State::load(layout)?;
    match clean_up(layout)? {
        0 => {}
        1 => note("stopped 1 node that an earlier run left behind"),
        count => note(&format!("stopped {count} nodes that an earlier run left behind")),
    }
    Ok(())
}

/// Nodes trust their stored blocks. If an edit was built into all of them, undoing it does not undo those blocks.
fn note_other_build(layout: &Layout, programs: &Programs, note: &mut dyn FnMut(&str)) -> Result<(), Error> {
    let build = programs.node.version()?;
    let last: Option<Version> = json_in(&layout.build());
    if last == Some(build) {
        return Ok(());
    }

    let has_chain = layout.node_dir(&node_name(0)).exists();
    if last.is_some() && has_chain {
        note(
            "note: all nodes run another build than last time, and keep their blocks unchecked; if you changed a rule or \
             undid a change, `testnet reset` starts a new chain",
        );
    }
    save_json(&layout.build(), &build)
}

/// The network in this directory. Makes one if there is none.
fn open_network(
    layout: &Layout,
    programs: &Programs,
    options: &Options,
    note: &mut dyn FnMut(&str),
) -> Result<Settings, Error> {
    let Some(mut settings) = Settings::load(layout)? else {
        undo_first_start(layout)?;
        network::refuse_all_but_wallets(layout)?;
        if options.seed.is_some() {
            remove_earlier_people(layout)?;
        }
        // A directory with half a network would be refused next time.
        return create(layout, programs, options).inspect_err(|_| drop(delete(layout)));
    };
    let params = rules::load(layout)?;
    check_seed(layout, &params, options)?;
    // A damaged file is reported before anything starts.
    people::added(layout)?;
    if let Some(spacing) = options.spacing.filter(|spacing| *spacing != params.spacing_seconds) {
        note(&format!(
            "note: blocks stay {} s apart, because the spacing is a rule of this chain; `testnet reset --spacing {spacing}` starts a new \
             chain for the same people",
            params.spacing_seconds,
        ));
    }
    settings.nodes = options.nodes.unwrap_or(settings.nodes);
    settings.hashrate = options.hashrate.unwrap_or(settings.hashrate);
    settings.index_engine = options.index_engine.or(settings.index_engine);
    choose_old(&mut settings, &params, options)?;
    settings.save(layout)?;
    if settings.hashrate > 0 && settings.hashrate < settings.made_for_hashrate / 2 {
        note(&format!(
            "note: the difficulty of this network was chosen for {} hashes a second; with {}, blocks take {} times as long",
            settings.made_for_hashrate,
            settings.hashrate,
            settings.made_for_hashrate / settings.hashrate,
        ));
    }
    Ok(settings)
}

/// Fails if the options do not fit the seed of an existing network.
fn check_seed(layout: &Layout, params: &Params, options: &Options) -> Result<(), Error> {
    let own = Seed::of(params);
    if own.is_some() && options.is_class {
        let error = Error::bad("--class: this network has a seed, so every student would know Alice's keys");
        return Err(error.with_hint("choose another --dir for the class"));
    }
    let Some(wanted) = options.seed.filter(|wanted| Some(*wanted) != own) else { return Ok(()) };

    let has = own.map_or_else(|| "no seed".to_owned(), |own| format!("the seed {own}"));
    if let Some(file) = &options.from {
        let error = Error::bad(format!("--seed {wanted}: the network in {} has {has}", file.display()));
        return Err(error.with_hint("leave out --seed to continue it, or --from to start a new one"));
    }
    let error = Error::bad(format!("--seed {wanted}: the network in {} has {has}", layout.dir().display()));
    Err(error.with_hint(&advice_to_delete(layout, "the network with its wallets")))
}

/// People of an earlier network would get coins in the genesis block, which changes all hashes. A wallet that somebody
/// has brought stays, and `testnet person` adds its owner again.
fn remove_earlier_people(layout: &Layout) -> Result<(), Error> {
    let made_here = added_wallets(layout);
    if !made_here.is_empty() {
        let dir = layout.dir().display();
        let error = Error::new(Kind::Conflict, format!("--seed: {dir} has the wallets of {}", made_here.join(", ")));
        return Err(error.with_hint(&advice_to_delete(layout, "them")));
    }
    people::added(layout)?.iter().try_for_each(|(name, _)| remove_if_there(&people::file_of(layout, name)))
}

fn advice_to_delete(layout: &Layout, what: &str) -> String {
    format!("choose another --dir, or delete {what}: `testnet down --delete --yes --dir {}`", shell::word(layout.dir()))
}

fn create(layout: &Layout, programs: &Programs, options: &Options) -> Result<Settings, Error> {
    let (usual_rate, usual_spacing) = match options.seed {
        Some(_) => (seed::HASHRATE, DEFAULT_SPACING),
        None if options.is_class => (CLASS_HASHRATE, CLASS_SPACING),
        None => (DEFAULT_HASHRATE, DEFAULT_SPACING),
    };
    let hashrate = options.hashrate.unwrap_or(usual_rate);
    let made_for_hashrate = options.made_for.unwrap_or(if hashrate == 0 { usual_rate } else { hashrate });
    let mut params = rules::fresh(made_for_hashrate, options.spacing.unwrap_or(usual_spacing))?;
    if let Some(seed) = options.seed {
        params = seed.apply(params);
    }
    let size = NetworkSize { nodes: options.nodes.unwrap_or(DEFAULT_NODES), hashrate, made_for_hashrate };
    let mut settings = network::create(layout, &programs.wallet, params.clone(), size)?;
    settings.index_engine = options.index_engine;
    choose_old(&mut settings, &params, options)?;
    settings.save(layout)?;
    Ok(settings)
}

/// Chooses the nodes that lack the newest rules.
fn choose_old(settings: &mut Settings, params: &Params, options: &Options) -> Result<(), Error> {
    let Some(old) = options.old_rules else { return Ok(()) };
    if old > 0 && params.deployments.is_empty() {
        return Err(Error::bad(
            "--old-rules: this chain has no new rules, since an earlier version made it; `testnet reset` starts one that has",
        ));
    }
    let Some(first) = settings.nodes.checked_sub(old) else {
        return Err(Error::bad(format!("--old-rules {old}: the network has only {} nodes", settings.nodes)));
    };
    settings.old_rules = (first.into()..settings.nodes.into()).collect();
    Ok(())
}

/// All nodes mine for the miners' wallet.
fn plans(layout: &Layout, settings: &Settings, programs: &Programs, options: &Options) -> Result<Vec<Plan>, Error> {
    let has_fixed_ports = options.base_port.is_some() || !options.routers.is_empty();
    let last = if has_fixed_ports { Vec::new() } else { network::last_addresses(layout) };

    let plan = |number: u8| {
        let name = node_name(number.into());
        let stratum = options.stratum.filter(|_| number == 0);
        Ok(Plan {
            ports: options.base_port.map(|base| fixed_ports(base, number, &name)).transpose()?,
            preferred: last.get(usize::from(number)).copied().flatten().map(|last| with_last_ports(last, stratum)),
            log: options.log.clone(),
            index_engine: settings.index_engine,
            stratum,
            closed: options.is_closed,
            ..Plan::new(name, &programs.node, settings.miner.clone())
        })
    };
    (0..settings.nodes).map(plan).collect()
}

/// The ports of a node, counted from the base. Fails if another program uses one.
fn fixed_ports(base: u16, number: u8, name: &str) -> Result<Ports, Error> {
    let ports = Ports::counted_from(base, number);
    for (port, purpose) in [(ports.peers, "peers"), (ports.rpc, "RPC"), (ports.explorer, "explorer")] {
        if TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_err() {
            return Err(Error::PortInUse { port, purpose: format!("{name}, {purpose}") });
        }
    }
    Ok(ports)
}

/// A node's last ports, at the addresses that it gets now. The file may be a stranger's, and name any address.
fn with_last_ports(last: Addresses, stratum: Option<SocketAddr>) -> Addresses {
    let at = |any: SocketAddr, last: SocketAddr| SocketAddr::new(any.ip(), last.port());
    Addresses {
        listen: at(THIS_MACHINE, last.listen),
        rpc: at(THIS_MACHINE, last.rpc),
        web: last.web.map(|web| at(THIS_MACHINE, web)),
        stratum: stratum.filter(|wanted| wanted.port() == 0).zip(last.stratum).map(|(any, last)| at(any, last)),
    }
}
