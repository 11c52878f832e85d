//! `testnet up`: starts everything, looks after it, and stops it again.

mod output;

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args as ClapArgs, ValueEnum};
use tally_class::ClassPlan;
use tally_net::cleanup::{clean_up, delete, delete_all};
use tally_net::files::{Error, Layout};
use tally_net::network::{
    self, Conditions, MAX_NODES, NetworkSize, Person, Programs, Settings, State, people, rules, saved, wallets,
};
use tally_net::nodes::homes::{Traversal, calls};
use tally_net::nodes::{
    Health, Homes, Notice, Plan, Ports, Supervisor, Watch, delay, links, missing, save_date, set_date_of_all,
};
use tally_net::routers::{Internet, Router};
use tally_net::terminal::{Interrupts, warnings};
use tally_net::web::{CertificateArgs, THIS_MACHINE, parse_url};
use tally_primitives::params::Params;
use tally_primitives::sync::lock;
use tally_process::help::{self, Groups};
use tally_process::listen::ListenAddress;
use tally_room::access::{self, ControlFile};
use tally_room::{ControlRoom, Opening, visitors};
use tally_testnet_core::topology::{self, Link};
use tally_tls::certificate::{CertificateFiles, addresses_of};
use tally_web::site::SiteUrl;

use super::status::Report;
use super::{DirArgs, parse_hash_rate};
use output::Output;

/// The options that `testnet up -h` only names.
const HEADINGS: &Groups = &[
    ("Experiments", &["made-for", "old-rules", "routers", "stratum-listen"]),
    ("Control room", &["web", "no-web", "closed", "tls", "tls-certificate", "tls-key", "public-url"]),
    ("Class", &["class", "relay"]),
    ("Scripts", &["base-port", "until-eof", "delete", "json"]),
];

#[derive(Clone, Debug, ClapArgs)]
#[command(mut_args = help::group_options(HEADINGS), after_help = "\
Examples:
  testnet up
  testnet up --dir net
  testnet up --nodes 8 --hashrate 1M
  testnet up --for 120 --json
  testnet up --from lesson.tar.gz            continue a network that `testnet save` saved, also on another machine
  testnet up --old-rules 2                   let two nodes lack the newest rules, to watch an upgrade
  testnet up --routers cone,port,symmetric   put three nodes behind home routers
  testnet up --open                          open the control room in a browser, too
  testnet up --web 8080                      serve the control room on a fixed port
  testnet up --web 0.0.0.0:8080 --closed     let others look, but only with a token; --tls encrypts the connection
  testnet up --class Networks                let people join with their phones
  testnet up --hashrate 0 --stratum-listen 127.0.0.1:3333    let only Stratum miners mine

Ctrl-C stops all nodes. The chain stays, and the next `up` in the same directory continues it.")]
pub struct UpArgs {
    #[command(flatten)]
    pub dir: DirArgs,
    /// Continue the network in this file, which `testnet save` wrote; the network's directory must be empty
    #[arg(long, value_name = "FILE", conflicts_with = "spacing")]
    pub from: Option<PathBuf>,
    /// Number of nodes, 1 to 30 [default: as last time, else 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=i64::from(MAX_NODES)))]
    pub nodes: Option<u8>,
    /// Hash rate of all nodes together in H/s, e.g. 400k or 2M; 0 pauses all miners [default: as last time, else 400k]
    #[arg(long, value_name = "H", value_parser = parse_hash_rate)]
    pub hashrate: Option<u64>,
    /// Hash rate for which the difficulty of a new network is chosen; with a low one, `testnet mine` is instant
    /// [default: --hashrate, or 400k if that is 0]
    #[arg(long, value_name = "H", value_parser = parse_hash_rate, env = "TALLY_TESTNET_MADE_FOR")]
    pub made_for: Option<u64>,
    /// Seconds between blocks of a new network, on average [default: 3]; `testnet reset --spacing` changes an existing
    /// one
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub spacing: Option<u32>,
    /// Use fixed ports: node N listens for peers on PORT+2N-2 and for RPC on PORT+2N-1, and its explorer is on
    /// PORT+59+N [default: any free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1024..=65_000))]
    pub base_port: Option<u16>,
    /// Start this many nodes, the last ones, without the network's newest rules; `testnet upgrade NODE` replaces one
    /// while the network runs [default: as last time, else 0]
    #[arg(long, value_name = "N")]
    pub old_rules: Option<u8>,
    /// Start one public node, and one behind each of these home routers: none, cone, address, port or symmetric, from
    /// open to strict, or masquerade (plain Linux); needs Linux and root
    #[arg(long, value_name = "KIND,…", value_delimiter = ',', value_parser = router_kind(), hide_possible_values = true)]
    #[arg(conflicts_with_all = ["nodes", "from", "stratum_listen"])]
    pub routers: Vec<Router>,
    /// Let people join with their phones: serves the control room and a page for phones in the local network [default
    /// name: Tallystick]
    #[arg(long, value_name = "NAME", num_args = 0..=1, default_missing_value = "Tallystick", conflicts_with = "no_web")]
    pub class: Option<String>,
    /// Let phones connect to this relay (`testnet relay`) instead of this machine, because the Wi-Fi keeps devices
    /// apart
    #[arg(long, value_name = "URL", requires = "class", value_parser = parse_url)]
    pub relay: Option<String>,
    /// Let Stratum miners connect to the first node at this address, e.g. 127.0.0.1:3333; port 0 means any free port
    /// [default: no Stratum]
    #[arg(long, value_name = "ADDR")]
    pub stratum_listen: Option<ListenAddress>,
    /// Serve the control room at this address, port or both; port 0 means any free port [default: as last time, else a
    /// free port of 127.0.0.1]
    #[arg(long, value_name = "ADDR")]
    pub web: Option<ListenAddress>,
    /// Open the control room in a browser
    #[arg(long, conflicts_with = "no_web")]
    pub open: bool,
    /// Show the control room and the explorers only to people with a token: `testnet token` prints a URL for them
    #[arg(long)]
    pub closed: bool,
    /// Encrypt the control room (https://) with a certificate that is made in the network's directory
    #[arg(long, conflicts_with = "no_web")]
    pub tls: bool,
    #[command(flatten)]
    pub certificate: CertificateArgs,
    /// Public URL of the control room, if a proxy is in front or this machine has a name, such as
    /// `https://example.org/room/`
    #[arg(long, value_name = "URL", conflicts_with = "no_web")]
    pub public_url: Option<SiteUrl>,
    /// Run without the control room: no page and no controls
    #[arg(long, conflicts_with = "web")]
    pub no_web: bool,
    /// Stop this many seconds after all nodes are in sync [default: run until Ctrl-C]
    #[arg(long = "for", value_name = "SECONDS")]
    pub for_seconds: Option<u64>,
    /// Stop when standard input ends, for programs that start a network: it then ends with them, even if they crash
    #[arg(long)]
    pub until_eof: bool,
    /// Delete the network after it has stopped, as `testnet down --delete --yes` does
    #[arg(long)]
    pub delete: bool,
    /// When all nodes are in sync, print what `status --json` prints, and nothing else on standard output
    #[arg(long)]
    pub json: bool,
}

/// Reads one kind of router. For an empty one, as in `cone,,port`, clap itself would say that no value was given.
fn router_kind() -> impl TypedValueParser<Value = Router> {
    let kinds = Router::value_variants().iter().filter_map(Router::to_possible_value);
    let kind_or_empty = PossibleValuesParser::new(kinds.chain([PossibleValue::new("").hide(true)]));
    kind_or_empty.try_map(|kind| {
        let names: Vec<String> = Router::value_variants().iter().map(Router::to_string).collect();
        Router::from_str(&kind, false)
            .map_err(|_| format!("one of the kinds is empty; the kinds are {}", names.join(", ")))
    })
}

/// How long the nodes may take until they are in step. At the start they read the whole chain, which may be long.
const START_LIMIT: Duration = Duration::from_secs(120);

/// Between two looks at nodes that start. Short, because the user waits.
const START_PAUSE: Duration = Duration::from_millis(5);

/// Between two looks at nodes that run.
const RUN_PAUSE: Duration = Duration::from_millis(100);

const ASK_EVERY: Duration = Duration::from_millis(500);

pub fn run(args: &UpArgs) -> Result<(), Error> {
    let interrupts = if args.until_eof { Interrupts::catch_and_read_input()? } else { Interrupts::catch()? };
    let mut output = Output::new(args.json);
    // First, so that no directory is made if a program is missing.
    let programs = Programs::find()?;
    let args = &UpArgs { nodes: args.nodes.or(nodes_for(&args.routers)?), ..args.clone() };
    let layout = Layout::create(args.dir.dir.as_deref())?;
    // Before anything is written or removed there.
    match args.from {
        Some(_) => saved::refuse_unless_empty(&layout)?,
        None => network::refuse_strangers_beside_wallets(&layout)?,
    }
    let lock = layout.lock(Duration::ZERO)?;
    let conditions = args.from.as_ref().map(|file| unpack(file, &layout, args, &interrupts)).transpose()?;
    stop_earlier_nodes(&layout, &mut output)?;
    let prepared = open_network(&layout, &programs, args, &mut output).and_then(|settings| {
        rules::save_old(&layout)?;
        let plans = plans(&settings, &programs, args)?;
        Ok((settings, plans))
    });
    // The same command, with better options, needs an empty directory again.
    let (settings, mut plans) = prepared.inspect_err(|_| args.from.iter().for_each(|_| drop(delete_all(&layout))))?;
    let rates = conditions.iter().flat_map(|conditions| &conditions.hashrates);
    for (mining, rate) in plans.iter_mut().filter_map(|plan| plan.mining.as_mut()).zip(rates) {
        mining.limit = *rate;
    }
    if args.closed {
        visitors::share_key(&layout, plans.len())?;
        plans.iter_mut().for_each(|plan| plan.closed = true);
    }
    let homes = (!args.routers.is_empty()).then(|| Homes::build(&args.routers, &mut plans)).transpose()?;
    output.progress(&format!("starting {} nodes", plans.len()));
    let speed = conditions.as_ref().map_or(1.0, |conditions| conditions.speed);
    let mut supervisor = Supervisor::start_at_speed(&layout, plans, speed)?;
    supervisor.set_homes(homes);
    supervisor.advance_clock(settings.clock_ahead_seconds);
    conditions.iter().try_for_each(|conditions| restore_links(&mut supervisor, conditions))?;
    let (supervisor, watch) = (Arc::new(Mutex::new(supervisor)), Watch::default());
    let people = Vec::new();
    let (room, warnings) = (None, warnings());
    let mut run =
        Run { layout, settings, conditions, programs, supervisor, room, people, watch, interrupts, warnings, output };
    let result = match run.start(args).and_then(|()| run.keep_running(args.for_seconds)) {
        Err(Error::Interrupted) => Ok(()),
        result => result,
    };
    // After an error, only the error is shown.
    let stopped = run.stop(result.is_ok(), args.delete);
    drop(lock);
    result.and(stopped)
}

/// How many nodes these routers make; `None` if there are none. Fails early on a machine without namespaces.
fn nodes_for(routers: &[Router]) -> Result<Option<u8>, Error> {
    let Some(first) = routers.first() else { return Ok(None) };
    let nodes = u8::try_from(routers.len() + 1).ok().filter(|nodes| *nodes <= MAX_NODES);
    let nodes =
        nodes.ok_or_else(|| Error::bad(format!("--routers: a network has at most {} routers", MAX_NODES - 1)))?;
    Internet::new()?.add_home(*first)?;
    Ok(Some(nodes))
}

/// Cuts and slows the links as they were in a saved network. With another number of nodes there are other links.
fn restore_links(supervisor: &mut Supervisor, conditions: &Conditions) -> Result<(), Error> {
    let links = supervisor.links();
    let is_cut = |link: &Link| conditions.cut.contains(&(link.from, link.to));
    supervisor.set_cut(&links.iter().copied().filter(is_cut).collect::<Vec<_>>(), true);
    for (from, to, seconds) in &conditions.slow {
        let link = Link { from: *from, to: *to };
        if links.contains(&link) {
            supervisor.set_delay(link, delay(*seconds)?)?;
        }
    }
    Ok(())
}

struct Run {
    layout: Layout,
    settings: Settings,
    /// Of a network that was saved, and continues here.
    conditions: Option<Conditions>,
    programs: Programs,
    /// Shared with the controls.
    supervisor: Arc<Mutex<Supervisor>>,
    room: Option<ControlRoom>,
    /// Everybody whose wallet is configured for these nodes.
    people: Vec<Person>,
    watch: Watch,
    interrupts: Interrupts,
    /// Of the control room's server.
    warnings: Receiver<String>,
    output: Output,
}

impl Run {
    fn supervisor(&self) -> MutexGuard<'_, Supervisor> {
        lock(&self.supervisor)
    }

    /// Waits until all nodes are in step.
    fn start(&mut self, args: &UpArgs) -> Result<(), Error> {
        let end = Instant::now() + START_LIMIT;
        self.supervisor().state().save(&self.layout)?;
        self.wait_until_ready(end)?;
        let state = self.state_changed()?;
        set_date_of_all(&self.layout, &state.nodes, self.supervisor().clock_ahead_seconds());
        if !args.no_web {
            let room = self.open_room(args)?;
            self.conditions.as_ref().map_or(Ok(()), |conditions| room.resume(conditions))?;
            self.room = Some(room);
        }
        let wiring = self.supervisor().wiring().clone();
        links::make_all(&self.layout, &state.nodes, &wiring)
            .map_err(|error| self.layout.not_in_sync(START_LIMIT, error.to_string()))?;
        let (health, calls) = self.wait_until_in_sync(end)?;
        let report = Report { calls, ..Report::new(&self.layout, &state, &health) };
        let page = self.room.as_ref().map(ControlRoom::page);
        let words = match args.json {
            true => Vec::new(),
            false => {
                let has_room = page.is_some();
                output::first_words(&self.layout, &self.programs, &self.settings, &self.people, &report, has_room)
            }
        };
        self.output.in_sync(&report, page.as_deref(), &words)?;
        self.output.class(self.room.as_ref().and_then(ControlRoom::class));
        if args.closed && page.is_some() {
            self.output.notice("others need a token to look: `testnet token` prints a URL for them");
        }
        if let Some(page) = page.filter(|_| args.open)
            && let Err(error) = access::open_in_browser(&self.layout, &page)
        {
            self.output.notice(&format!("no browser was opened: {error}"));
        }
        Ok(())
    }

    /// Opens the control room at its last address, so that a page that is still open finds it again. If another program
    /// uses that address now, takes a free one, unless the user chose one.
    fn open_room(&self, args: &UpArgs) -> Result<ControlRoom, Error> {
        let certificate = match args.certificate.files() {
            None if args.tls => {
                let name = args.public_url.as_ref().map(|url| url.host_in_certificate().to_owned());
                let hosts: Vec<String> = addresses_of(EVERYWHERE).into_iter().chain(name).collect();
                Some(CertificateFiles::own(self.layout.dir(), "Tallystick testnet", &hosts)?)
            }
            files => files,
        };
        let public = args.public_url.clone();
        let opening = Opening { is_closed: args.closed, certificate, public, class: self.class(args)? };
        let open = |address| {
            let (layout, programs, settings) = (&self.layout, &self.programs, &self.settings);
            ControlRoom::open(address, opening.clone(), layout, programs, settings, &self.supervisor)
        };
        if let Some(web) = args.web {
            return open(web.or(THIS_MACHINE));
        }
        // Phones remember their seats by the address of the page, so it should be the same next week.
        if args.class.is_some() && args.relay.is_none() {
            let usual = SocketAddr::from((Ipv4Addr::UNSPECIFIED, CLASS_PORT));
            return match open(usual) {
                Err(Error::Web { .. }) => open(SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0))),
                opened => opened,
            };
        }
        match ControlFile::last_address(&self.layout).map(open) {
            None => open(THIS_MACHINE),
            Some(Err(Error::Web { .. })) => {
                // A page that is still open may have sent the token to that program. Without the file, there will be a
                // new token.
                tally_net::files::remove_if_there(&self.layout.room())?;
                open(THIS_MACHINE)
            }
            Some(opened) => opened,
        }
    }

    fn class(&self, args: &UpArgs) -> Result<Option<ClassPlan>, Error> {
        let Some(name) = args.class.clone() else { return Ok(None) };
        Ok(Some(ClassPlan {
            name,
            params: rules::load(&self.layout)?,
            people: self.people.clone(),
            nodes: self.settings.nodes.into(),
            hashes_per_second: self.settings.made_for_hashrate,
            relay: args.relay.clone(),
        }))
    }

    fn wait_until_ready(&mut self, end: Instant) -> Result<(), Error> {
        let count = usize::from(self.settings.nodes);
        while self.supervisor().ready() < count {
            // A node that ends before it was ever ready would end again.
            self.supervisor().check(None)?;
            let text = format!("starting {count} nodes: {} answer", self.supervisor().ready());
            if Instant::now() >= end {
                return Err(self.layout.not_in_sync(START_LIMIT, text));
            }
            self.output.progress(&text);
            self.interrupts.pause(START_PAUSE)?;
        }
        Ok(())
    }

    fn wait_until_in_sync(&mut self, end: Instant) -> Result<(Vec<Option<Health>>, Vec<Traversal>), Error> {
        loop {
            self.handle_notices()?;
            let state = self.supervisor().state();
            let (calls, health) = (calls(&self.layout, &state), self.watch.ask(&self.layout, &state.nodes));
            let mut absent = self.supervisor().wiring().cut.clone();
            let open = calls.iter().find(|call| !call.is_settled() && !absent.contains(&call.link));
            absent.extend(calls.iter().filter(|call| call.reached_by.is_none()).map(|call| call.link));
            absent.retain(|link| topology::links(state.nodes.len()).contains(link));
            let Some(text) = open.map(Traversal::to_string).or_else(|| missing(&health, &absent)) else {
                return Ok((health, calls));
            };
            if Instant::now() >= end {
                return Err(self.layout.not_in_sync(START_LIMIT, text));
            }
            self.output.progress(&text);
            // A meeting may take seconds.
            self.interrupts.pause(if open.is_some() { RUN_PAUSE } else { START_PAUSE })?;
        }
    }

    /// Looks after the network until Ctrl-C, or until the time is over.
    fn keep_running(&mut self, seconds: Option<u64>) -> Result<(), Error> {
        let end = seconds.and_then(|seconds| Instant::now().checked_add(Duration::from_secs(seconds)));
        let mut asked = Instant::now();
        loop {
            let now = Instant::now();
            let pause = end.map_or(RUN_PAUSE, |end| end.saturating_duration_since(now).min(RUN_PAUSE));
            if self.interrupts.wait(pause) || end.is_some_and(|end| Instant::now() >= end) {
                return Ok(());
            }
            self.warnings.try_iter().for_each(|warning| self.output.notice(&warning));
            self.output.class(self.room.as_ref().and_then(ControlRoom::class));
            let something_happened = self.handle_notices()?;
            if let Some(notice) = self.room.as_ref().and_then(ControlRoom::tick) {
                self.output.notice(&notice);
            }
            if something_happened || asked.elapsed() >= ASK_EVERY {
                asked = Instant::now();
                let state = self.supervisor().state();
                let health = self.watch.ask(&self.layout, &state.nodes);
                self.output.refresh(&Report::new(&self.layout, &state, &health));
            }
            // `testnet person` may have added a person.
            if people::all(&self.layout, &self.settings).is_ok_and(|people| people != self.people) {
                self.state_changed()?;
            }
        }
    }

    /// Looks after the nodes and reports what happened. Returns whether anything did.
    fn handle_notices(&mut self) -> Result<bool, Error> {
        let notices = self.supervisor().tick(Instant::now());
        if notices.is_empty() {
            return Ok(false);
        }
        let state = self.state_changed()?;
        for (node, notice) in &notices {
            if let Notice::Ready { before: Some(before) } = notice {
                let wiring = self.supervisor().wiring().clone();
                links::renew(&self.layout, &state.nodes, *node, before, &wiring);
                let ahead = self.supervisor().clock_ahead_seconds();
                set_date_of_all(&self.layout, &state.nodes[*node..=*node], ahead);
            }
            let said = output::describe(notice, &state.nodes[*node]);
            self.output.notice(&said.to_string());
            if let Some(room) = &self.room {
                room.say(said);
            }
        }
        Ok(true)
    }

    /// Saves what runs now: for `status`, for the wallets, and for the next `up` should this one crash.
    fn state_changed(&mut self) -> Result<State, Error> {
        let state = self.supervisor().state();
        // A file that is damaged now must not end a running network. The people stay as they were.
        if let Ok(people) = people::all(&self.layout, &self.settings) {
            self.people = people;
        }
        if let Some(room) = &self.room {
            room.network_changed(&state, &self.people);
        }
        state.save(&self.layout)?;
        people::publish_names(&self.layout, &self.people)?;
        let others = wallets::unconfigured(&self.layout)?;
        let mut names: Vec<&str> = self.people.iter().map(|person| person.name.as_str()).collect();
        names.extend(
            others.iter().map(String::as_str).filter(|other| self.people.iter().all(|person| person.name != *other)),
        );
        wallets::configure(&self.layout, &names, &wallets::endpoints(&self.layout, &state))?;
        Ok(state)
    }

    /// Stops all nodes. Another Ctrl-C kills them.
    fn stop(&mut self, announced: bool, is_temporary: bool) -> Result<(), Error> {
        if announced {
            self.output.notice("stopping all nodes");
        }
        // First the room: no control may start anything now, and an attack must end before the nodes that it attacks.
        self.room = None;
        let interrupts = &self.interrupts;
        // Nodes need not save what is deleted next.
        self.supervisor().stop(|| is_temporary || interrupts.wait(Duration::ZERO));
        tally_net::files::remove_if_there(&self.layout.state())?;
        tally_net::files::remove_if_there(&self.layout.entrance())?;
        // A control that was interrupted while it mined did not save the date of its blocks.
        let ahead = self.supervisor().clock_ahead_seconds();
        if ahead > self.settings.clock_ahead_seconds {
            save_date(&self.layout, ahead)?;
        }
        if is_temporary {
            delete_all(&self.layout)?;
        }
        if announced {
            self.output.finish(&self.layout, is_temporary);
        }
        Ok(())
    }
}

/// A later `up` may let others look, and the certificate should name the addresses that they use then.
const EVERYWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

const DEFAULT_NODES: u8 = 4;

/// Seconds between blocks.
const DEFAULT_SPACING: u32 = 3;

/// The same for a class. Phones on a busy network need a moment for each block.
const CLASS_SPACING: u32 = 10;

/// The same for a class: a slow phone makes as many hashes as a fast one.
const CLASS_HASHRATE: u64 = 20_000;

/// The port of a class, if it is free.
const CLASS_PORT: u16 = 8080;

/// In hashes a second. Little enough to leave the machine to its user: one core makes a hundred times as many.
const DEFAULT_HASHRATE: u64 = 400_000;

/// Puts a saved network into the directory. With `--hashrate`, its miners do not keep their hash rates.
fn unpack(file: &Path, layout: &Layout, args: &UpArgs, interrupts: &Interrupts) -> Result<Conditions, Error> {
    // Another `up` may have made a network before we had the lock.
    saved::refuse_unless_empty(layout)?;
    let unpacked = saved::unpack(file, layout, || interrupts.pause(Duration::ZERO));
    let mut conditions = unpacked.inspect_err(|_| drop(delete(layout)))?;
    if args.hashrate.is_some() {
        (conditions.hashrates, conditions.speed) = (Vec::new(), 1.0);
    }
    Ok(conditions)
}

/// Stops nodes that an earlier `up` left behind because it was killed.
fn stop_earlier_nodes(layout: &Layout, output: &mut Output) -> Result<(), Error> {
    // First, so that a damaged file is reported before anything changes.
    State::load(layout)?;
    match clean_up(layout)? {
        0 => {}
        1 => output.say("stopped 1 node that an earlier run left behind"),
        count => output.say(&format!("stopped {count} nodes that an earlier run left behind")),
    }
    Ok(())
}

/// The network in this directory. Makes one if there is none.
fn open_network(layout: &Layout, programs: &Programs, args: &UpArgs, output: &mut Output) -> Result<Settings, Error> {
    let Some(mut settings) = Settings::load(layout)? else {
        network::refuse_all_but_wallets(layout)?;
        // A directory with half a network would be refused next time.
        return create(layout, programs, args).inspect_err(|_| drop(delete(layout)));
    };
    let params = rules::load(layout)?;
    // A damaged file is reported before anything starts.
    people::added(layout)?;
    if let Some(spacing) = args.spacing.filter(|spacing| *spacing != params.spacing_seconds) {
        output.say(&format!(
            "note: blocks stay {} s apart, because the spacing is a rule of this chain; `testnet reset --spacing {spacing}` starts a new \
             chain for the same people",
            params.spacing_seconds,
        ));
    }
    settings.nodes = args.nodes.unwrap_or(settings.nodes);
    settings.hashrate = args.hashrate.unwrap_or(settings.hashrate);
    choose_old(&mut settings, &params, args)?;
    settings.save(layout)?;
    if settings.hashrate > 0 && settings.hashrate < settings.made_for_hashrate / 2 {
        output.say(&format!(
            "note: the difficulty of this network was chosen for {} hashes a second; with {}, blocks take {} times as long",
            settings.made_for_hashrate,
            settings.hashrate,
            settings.made_for_hashrate / settings.hashrate,
        ));
    }
    Ok(settings)
}

fn create(layout: &Layout, programs: &Programs, args: &UpArgs) -> Result<Settings, Error> {
    let (usual_rate, usual_spacing) = match args.class {
        Some(_) => (CLASS_HASHRATE, CLASS_SPACING),
        None => (DEFAULT_HASHRATE, DEFAULT_SPACING),
    };
    let hashrate = args.hashrate.unwrap_or(usual_rate);
    let made_for_hashrate = args.made_for.unwrap_or(if hashrate == 0 { usual_rate } else { hashrate });
    let params = rules::fresh(made_for_hashrate, args.spacing.unwrap_or(usual_spacing))?;
    let size = NetworkSize { nodes: args.nodes.unwrap_or(DEFAULT_NODES), hashrate, made_for_hashrate };
    let mut settings = network::create(layout, &programs.wallet, params.clone(), size)?;
    choose_old(&mut settings, &params, args)?;
    settings.save(layout)?;
    Ok(settings)
}

/// Chooses the nodes that lack the newest rules.
fn choose_old(settings: &mut Settings, params: &Params, args: &UpArgs) -> Result<(), Error> {
    let Some(old) = args.old_rules else { return Ok(()) };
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

fn plans(settings: &Settings, programs: &Programs, args: &UpArgs) -> Result<Vec<Plan>, Error> {
    let mut plans = Plan::all(settings, &programs.node);
    if let Some(base) = args.base_port {
        for (number, plan) in (0..).zip(&mut plans) {
            plan.ports = Some(fixed_ports(base, number, &plan.name)?);
        }
    }
    if let Some(first) = plans.first_mut() {
        first.stratum = args.stratum_listen.map(|address| address.or(THIS_MACHINE));
    }
    Ok(plans)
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
