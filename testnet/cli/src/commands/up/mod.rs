//! `testnet up`: starts a [`Testnet`] with its control room, and shows it until it stops.

mod again;
mod detach;
mod output;
mod token_guard;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args as ClapArgs, ValueEnum};
use tally_class::ClassPlan;
use tally_control_room::access;
use tally_control_room::{ControlRoom, Opening};
use tally_local::testnet::elsewhere::Record;
use tally_local::testnet::running_above;
use tally_net::files::holder::Holder;
use tally_net::files::{Error, Layout};
use tally_net::network::seed::Seed;
use tally_net::network::{IndexEngine, MAX_NODES};
use tally_net::owner::Event;
use tally_net::routers::Router;
use tally_net::terminal::{Interrupts, warnings};
use tally_net::testnet::{Options, Testnet};
use tally_net::web::{CertificateArgs, THIS_MACHINE, parse_url};
use tally_process::help::{self, Groups};
use tally_process::listen::ListenAddress;
use tally_process::shell;
use tally_web::site::SiteUrl;

use super::nodes::moved_ports;
use super::status::Report;
use super::{DirArgs, parse_hash_rate};
use output::Output;

/// Between two looks at the network's events while somebody uses the control room.
const BUSY_PAUSE: Duration = Duration::from_millis(100);

/// The same at other times. The terminal is redrawn this often.
const IDLE_PAUSE: Duration = Duration::from_millis(500);

/// The options that `testnet up -h` only names.
const HEADINGS: &Groups = &[
    ("Experiments", &["made-for", "old-rules", "index-engine", "routers", "stratum-listen", "log"]),
    ("Control room", &["web", "no-web", "closed", "tls", "tls-certificate", "tls-key", "public-url"]),
    ("Class", &["class", "relay"]),
    ("Scripts", &["base-port", "until-eof", "delete", "json"]),
];

#[derive(Clone, Debug, ClapArgs)]
#[command(mut_args = help::group_options(HEADINGS), after_help = "\
Examples:
  testnet up
  testnet up --detach
  testnet up --dir net
  testnet up --nodes 8 --hashrate 1M
  testnet up --for 120 --json
  testnet up --seed 7                        get the same addresses and hashes in every run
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
    /// Return when the network is ready, and leave it running; `testnet down` stops it
    #[arg(long, short, aliases = ["background", "daemon"], conflicts_with = "until_eof")]
    pub detach: bool,
    /// Be the process that --detach leaves running
    #[arg(long, hide = true, requires = "detach")]
    pub in_background: bool,
    /// What the nodes log, such as debug; see `testnet logs` [default: info]
    #[arg(long, value_name = "FILTER")]
    pub log: Option<String>,
    /// Continue the network in this file, which `testnet save` wrote; the network's directory must be empty
    #[arg(long, value_name = "FILE", conflicts_with = "spacing")]
    pub from: Option<PathBuf>,
    /// Make a network on which the same commands always give the same addresses and hashes; its miners start paused,
    /// and everybody can know its keys
    #[arg(long, value_name = "N", conflicts_with = "class")]
    pub seed: Option<u64>,
    /// Number of nodes, 1 to 30 [default: as last time, else 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=i64::from(MAX_NODES)))]
    pub nodes: Option<u8>,
    /// Hash rate of all nodes together in H/s, e.g. 400k or 2M; 0 pauses all miners [default: as last time, else 400k,
    /// or a paused 20k with --seed]
    #[arg(long, value_name = "H", value_parser = parse_hash_rate)]
    pub hashrate: Option<u64>,
    /// Hash rate for which the difficulty of a new network is chosen; with a low one, `testnet mine` is instant
    /// [default: --hashrate, or its default if that is 0]
    #[arg(long, value_name = "H", value_parser = parse_hash_rate, env = "TALLY_TESTNET_MADE_FOR")]
    pub made_for: Option<u64>,
    /// Seconds between blocks of a new network, on average [default: 3]; `testnet reset --spacing` changes an existing
    /// one
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub spacing: Option<u32>,
    /// Use fixed ports: node N listens for peers on PORT+2N-2 and for RPC on PORT+2N-1, and its explorer is on
    /// PORT+59+N [default: as last time, else any free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1024..=65_000))]
    pub base_port: Option<u16>,
    /// Start this many nodes, the last ones, without the network's newest rules; `testnet upgrade NODE` replaces one
    /// while the network runs [default: as last time, else 0]
    #[arg(long, value_name = "N")]
    pub old_rules: Option<u8>,
    /// Storage engine of the nodes' indexes: fjall, sled or redb; a change rebuilds them [default: as last time, else
    /// fjall]
    #[arg(long, value_name = "ENGINE", hide_possible_values = true)]
    pub index_engine: Option<IndexEngine>,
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
    /// Stop this many seconds after the network is ready [default: run until Ctrl-C]
    #[arg(long = "for", value_name = "SECONDS")]
    pub for_seconds: Option<u64>,
    /// Stop when standard input ends, for programs that start a network: it then ends with them, even if they crash
    #[arg(long)]
    pub until_eof: bool,
    /// Delete the network after it has stopped, as `testnet down --delete --yes` does
    #[arg(long)]
    pub delete: bool,
    /// When the network is ready, print what `status --json` prints, and nothing else on standard output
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

impl UpArgs {
    fn options(&self) -> Options {
        Options {
            dir: self.dir.dir.clone(),
            programs: None,
            from: self.from.clone(),
            nodes: self.nodes,
            hashrate: self.hashrate,
            made_for: self.made_for,
            spacing: self.spacing,
            seed: self.seed.map(Seed),
            base_port: self.base_port,
            old_rules: self.old_rules,
            index_engine: self.index_engine,
            routers: self.routers.clone(),
            stratum: self.stratum_listen.map(|address| address.or(THIS_MACHINE)),
            log: self.log.clone(),
            is_class: self.class.is_some(),
            is_closed: self.closed,
            is_temporary: self.delete,
            is_trusted: self.dir.trust_dir,
            obeys_down: true,
        }
    }
}

pub fn run(args: &UpArgs) -> Result<(), Error> {
    if args.detach && !args.in_background {
        return detach::start(args);
    }

    let interrupts = if args.until_eof { Interrupts::catch_and_read_input()? } else { Interrupts::catch()? };
    let mut output = Output::new(args.json, args.in_background);
    let Some(net) = again::launch(args, &interrupts, &mut |note| output.say(note))? else { return Ok(()) };

    // A program that starts a network for itself knows where it is.
    let _record = if args.until_eof { None } else { Record::write(net.layout.dir()) };
    if let Some(note) = note_about_network_above(&net.layout) {
        output.say(&note);
    }
    if let Some(seed) = Seed::of_network(&net.layout) {
        output.say(&format!("note: everybody knows the keys of seed {seed}, so use these wallets nowhere else"));
    }

    let mut run = Run { room: None, net: Arc::new(net), interrupts, warnings: warnings(), output };
    let result = match run.start(args).map(|events| run.show_network(&events, args.for_seconds)) {
        Err(Error::Interrupted) => Ok(()),
        result => result,
    };
    let result = run.net.layout.require_in_place().and(result);

    // After an error, only the error is shown.
    let stopped = run.stop(result.is_ok());
    result.and(stopped).inspect_err(|error| run.output.log_failure(error))
}

/// Commands use the nearest network, so this one hides one that runs in a parent directory.
fn note_about_network_above(layout: &Layout) -> Option<String> {
    Layout::open(None).ok().filter(|found| found == layout)?;
    let other = shell::word(running_above(layout.dir())?.dir());
    Some(format!(
        "note: this is a second network, and commands here use it; the first one still runs: \
         `testnet status --dir {other}`"
    ))
}

fn open_control_room(net: &Arc<Testnet>, args: &UpArgs) -> Result<ControlRoom, Error> {
    let class = args.class.clone().map(|name| ClassPlan::for_testnet(net, name, args.relay.clone()));
    let mut opening = Opening {
        is_closed: args.closed,
        certificate: args.certificate.files(),
        public: args.public_url.clone(),
        class: class.transpose()?,
    };
    if args.tls {
        opening.enable_tls(&net.layout)?;
    }

    match args.web {
        Some(web) => ControlRoom::open(web.or(THIS_MACHINE), opening, net),
        None => ControlRoom::open_at_usual_address(&opening, net),
    }
}

/// A network that was launched, with its control room and its output.
struct Run {
    room: Option<ControlRoom>,
    net: Arc<Testnet>,
    interrupts: Interrupts,
    /// The warnings of the network's owner, and of the control room's server.
    warnings: Receiver<String>,
    output: Output,
}

impl Run {
    /// Returns when the network is ready, with its events since all nodes answer.
    fn start(&mut self, args: &UpArgs) -> Result<Receiver<Event>, Error> {
        self.net.wait_for_nodes(&self.interrupts, &mut |text| self.output.progress(text))?;
        let events = self.net.watch();
        for note in moved_ports(&self.net.layout, &self.net.preferred_addresses) {
            self.output.say(&note);
        }

        // The room opens before the nodes agree, which may take long.
        if !args.no_web {
            self.room = Some(open_control_room(&self.net, args)?);
        }

        let survey = self.net.wait_until_ready(&self.interrupts, &mut |text| self.output.progress(text))?;
        if let Some(room) = &self.room {
            room.show_state(&survey.state);
        }
        Holder::save(&self.net.layout, Some(again::values_of(&self.net, args)?))?;

        self.print_ready(&Report::new(&self.net.layout, &survey), args)?;
        Ok(events)
    }

    /// Says what the user can do now. With `--detach`, the command returns after this.
    fn print_ready(&mut self, report: &Report, args: &UpArgs) -> Result<(), Error> {
        self.output.ready(&self.net, report, self.room.as_ref())?;

        self.output.class(self.room.as_ref().and_then(ControlRoom::class));
        if args.closed && self.room.is_some() {
            self.output.notice("others need a token to look: `testnet token` prints a URL for them");
        }
        if let Some(page) = self.room.as_ref().filter(|_| args.open).map(ControlRoom::page)
            && let Err(error) = access::open_in_browser(&self.net.layout, &page)
        {
            self.output.notice(&format!("no browser was opened: {error}"));
        }
        self.output.detach(&self.net.layout)
    }

    /// Shows the network in the terminal and in the control room, until Ctrl-C or until the time is over.
    fn show_network(&mut self, events: &Receiver<Event>, seconds: Option<u64>) {
        let end = seconds.and_then(|seconds| Instant::now().checked_add(Duration::from_secs(seconds)));
        let mut drawn_at = Instant::now();
        loop {
            let pause = if self.room.as_ref().is_some_and(ControlRoom::is_in_use) { BUSY_PAUSE } else { IDLE_PAUSE };
            let pause = end.map_or(pause, |end| end.saturating_duration_since(Instant::now()).min(pause));
            if self.interrupts.wait(pause) || end.is_some_and(|end| Instant::now() >= end) {
                return;
            }

            self.show_news(events);
            if drawn_at.elapsed() >= IDLE_PAUSE {
                self.output.draw();
                drawn_at = Instant::now();
            }
        }
    }

    fn show_news(&mut self, events: &Receiver<Event>) {
        for warning in self.warnings.try_iter() {
            self.output.notice(&warning);
        }

        if let Some(room) = &self.room {
            self.output.class(room.class());
            room.tick().inspect(|notice| self.output.notice(notice));
            room.journal().iter().for_each(|line| self.output.event(line));
        }

        for event in events.try_iter() {
            match event {
                Event::Notice(said) => self.output.notice(&said.to_string()),
                Event::Surveyed(survey) => self.output.refresh(&Report::new(&self.net.layout, &survey)),
                Event::Changed(_) | Event::Restored(_) => {}
            }
        }
    }

    /// Stops all nodes. Another Ctrl-C kills them.
    fn stop(&mut self, prints: bool) -> Result<(), Error> {
        if prints {
            self.output.notice("stopping all nodes");
        }

        let request = self.net.announce_stop();
        // The room closes first, because an attack must end before the nodes that it attacks.
        self.room = None;
        self.net.stop(|| self.interrupts.wait(Duration::ZERO))?;

        if prints {
            self.output.finish(&self.net.layout, request);
        }
        Ok(())
    }
}
