//! `up --detach` for a network that runs already. It changes nothing, and succeeds if that network is the wanted one.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use tally_control_room::access::{self, ControlFile};
use tally_net::files::holder::{Holder, StopRequest};
use tally_net::files::{Error, Kind, Layout};
use tally_net::network::seed::Seed;
use tally_net::network::{IndexEngine, rules};
use tally_net::terminal::{Interrupts, to_json};
use tally_net::testnet::Testnet;
use tally_process::shell;

use super::{UpArgs, detach, output};
use crate::commands::status::Report;

const PAUSE: Duration = Duration::from_millis(50);

/// How often to find the directory locked without a [`Holder`]. An `up` writes that just after it has taken the lock.
const MAX_UNKNOWN: u32 = 30;

/// A network with one of these options ends by itself, so a later command cannot rely on it.
const ENDING: [&str; 3] = ["--for", "--delete", "--until-eof"];

/// The values of options, by their names.
type Values = BTreeMap<String, String>;

/// Launches the network. `None` if the wanted one runs already: then this has printed its summary.
pub(super) fn launch(
    args: &UpArgs,
    interrupts: &Interrupts,
    note: &mut dyn FnMut(&str),
) -> Result<Option<Testnet>, Error> {
    let may_repeat = args.detach && args.from.is_none() && ending_option(&typed_values(args)).is_none();
    let mut unknown = 0;

    // The other `up` may still be starting, or be stopping already.
    loop {
        let in_use = match Testnet::launch(args.options(), interrupts, note) {
            Err(error @ Error::InUse { .. }) if may_repeat => error,
            launched => return launched.map(Some),
        };

        let layout = Layout::open_here(args.dir.dir.as_deref())?;
        match Holder::load(&layout).filter(|_| StopRequest::load(&layout).is_none()) {
            Some(Holder { options: Some(running), .. }) => {
                return accept_running(&layout, args, &running).map(|()| None);
            }
            Some(_) => {}
            None if unknown < MAX_UNKNOWN => unknown += 1,
            None => return Err(in_use),
        }
        interrupts.pause(PAUSE)?;
    }
}

/// Prints the summary of the network that runs, unless it is not the wanted one.
fn accept_running(layout: &Layout, args: &UpArgs, running: &Values) -> Result<(), Error> {
    let wanted = typed_values(args);
    if let Some(difference) = difference(&wanted, running) {
        let error = Error::new(
            Kind::Conflict,
            format!("a network already runs in {}, but {difference}", layout.dir().display()),
        );
        let dir = shell::word(layout.dir());
        let hint = match args.seed.is_some() && wanted.get("--seed") != running.get("--seed") {
            true => format!("choose another --dir, or delete it with its wallets: `testnet down --delete --dir {dir}`"),
            false => format!("stop it first: `testnet down --dir {dir}`"),
        };
        return Err(error.with_hint(&hint));
    }

    let report = Report::of_running(layout)?;
    report.require_answer()?;
    let page = ControlFile::load(layout)?.map(|file| file.page());

    detach::note("the network already runs");
    if let Some(page) = page.as_ref().filter(|_| args.open)
        && let Err(error) = access::open_in_browser(layout, page)
    {
        detach::note(&format!("no browser was opened: {error}"));
    }

    let lines = if args.json { vec![to_json(&report)?] } else { output::summarize(&report, None, page.as_deref()) };
    detach::release(&lines)
}

/// An option that is left out agrees with every value, as it means "as last time" for a stopped network.
fn difference(wanted: &Values, running: &Values) -> Option<String> {
    if let Some(name) = ending_option(running) {
        return Some(format!("with {name}"));
    }

    let (name, _) = wanted.iter().find(|(name, value)| running.get(*name) != Some(value))?;
    Some(if running.contains_key(name) { format!("with another {name}") } else { format!("without {name}") })
}

fn ending_option(values: &Values) -> Option<&'static str> {
    ENDING.into_iter().find(|name| values.contains_key(*name))
}

/// The options of a running network, with the defaults that it has taken.
pub(super) fn values_of(net: &Testnet, args: &UpArgs) -> Result<Values, Error> {
    let settings = &net.settings;
    Ok(typed_values(&UpArgs {
        seed: Seed::of_network(&net.layout).map(|seed| seed.0),
        nodes: args.nodes.or(Some(settings.nodes)),
        hashrate: args.hashrate.or(Some(settings.hashrate)),
        made_for: args.made_for.or(Some(settings.made_for_hashrate)),
        spacing: args.spacing.or(Some(rules::load(&net.layout)?.spacing_seconds)),
        old_rules: args.old_rules.or(settings.old_rules.len().try_into().ok()),
        index_engine: settings.index_engine.or(Some(IndexEngine::Fjall)),
        log: args.log.clone().or_else(|| Some("info".to_owned())),
        ..args.clone()
    }))
}

/// The options that shape the network. Their values are only compared, and never shown.
fn typed_values(args: &UpArgs) -> Values {
    fn text(value: Option<impl Debug>) -> Option<String> {
        value.map(|value| format!("{value:?}"))
    }

    let values = [
        ("--seed", text(args.seed)),
        ("--nodes", text(args.nodes)),
        ("--hashrate", text(args.hashrate)),
        ("--made-for", text(args.made_for)),
        ("--spacing", text(args.spacing)),
        ("--base-port", text(args.base_port)),
        ("--old-rules", text(args.old_rules)),
        ("--index-engine", text(args.index_engine)),
        ("--routers", text(Some(&args.routers).filter(|routers| !routers.is_empty()))),
        ("--log", args.log.clone()),
        ("--class", args.class.clone()),
        ("--relay", args.relay.clone()),
        ("--stratum-listen", text(args.stratum_listen)),
        ("--web", text(args.web)),
        ("--public-url", text(args.public_url.as_ref())),
        ("--tls-certificate", text(args.certificate.tls_certificate.as_ref())),
        ("--tls-key", text(args.certificate.tls_key.as_ref())),
        ("--tls", args.tls.then(String::new)),
        ("--closed", args.closed.then(String::new)),
        ("--no-web", args.no_web.then(String::new)),
        ("--trust-dir", args.dir.trust_dir.then(String::new)),
        ("--for", text(args.for_seconds)),
        ("--delete", args.delete.then(String::new)),
        ("--until-eof", args.until_eof.then(String::new)),
    ];
    values.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}
