//! `testnet lab balancer`: three real nodes behind one address, with the proxy Caddy in front. A visitor asks for the
//! height again and again.
//!
//! **Going back in time.** One of n nodes is a block behind. An answer is older than the one before it if it comes from
//! that node, and the last one did not. With round robin that is every n-th answer, with random choice a share of (1/n)
//! · (1 − 1/n), and with sticky sessions none.
//!
//! **Health checks.** The node is behind because it is cut off. A check that demands a peer finds it, and no answer goes
//! back in time. If a second node is cut off with it, each has a peer: the check passes, and it is every n-th again.
//!
//! **Lost answers.** With one of n nodes dead, round robin loses every n-th answer. With health checks it loses none,
//! once the proxy has noticed. New nodes that take over only when they are in step (blue-green) lose none either.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use clap::Args as ClapArgs;
use serde_json::Value;
use tally_local::ports::free_address;
use tally_net::files::{Error, Kind, TemporaryDir, last_lines};
use tally_net::network::{Program, Programs};
use tally_process::system::CommandExt;
use tally_process::threads;
use ureq::Agent;

use super::measure::OutputArgs;
use super::plot::{self, Bar, COLOURS};
use super::real::{LIMIT, RealNode, catch_ctrl_c, go_on, wait};
use crate::lab::{Drawing, LabReport, Row, Share};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet lab balancer
  testnet lab balancer --requests 3000 --json

It starts its own nodes and its own Caddy, on free ports of this machine.")]
pub struct BalancerArgs {
    /// Requests of the visitor in each experiment
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = clap::value_parser!(u32).range(30..=100_000))]
    pub requests: u32,
    #[command(flatten)]
    pub output: OutputArgs,
}

const VERSION_HEADER: &str = "Settings-Version";
const TITLE: &str = "Answers that go back in time, or get lost";

const ROUND_ROBIN: &str = "lb_policy round_robin";
const RANDOM: &str = "lb_policy random";
const STICKY: &str = "lb_policy ip_hash";
const CHECKED: &str = "lb_policy round_robin\nhealth_uri /health\nhealth_interval 250ms";
const HAS_A_PEER: &str = r#"health_body `"peers":[1-9]`"#;

/// The shares of bad answers that the formulas above give for three nodes.
const NEVER: f64 = 0.0;
const EVERY_THIRD: f64 = 1.0 / 3.0;
const WITH_RANDOM_CHOICE: f64 = 2.0 / 9.0;

pub(super) fn run(args: &BalancerArgs) -> Result<(), Error> {
    args.output.check()?;
    let program = Programs::find()?.node;
    if !has_caddy() {
        let hint = "install it: `sudo apt install caddy`, `brew install caddy`, or from caddyserver.com/download";
        return Err(Error::new(Kind::ProgramFailed, "this lab needs the Caddy proxy, but `caddy` is not on the PATH")
            .with_hint(hint));
    }
    catch_ctrl_c()?;
    let dir = TemporaryDir::new("balancer", false)?;
    let rows = experiment(&program, dir.path(), args.requests as usize)?;

    let bars: Vec<Bar> = rows.iter().map(bar).collect();
    let report = LabReport {
        lab: "balancer",
        seed: 0,
        parameter: "experiment",
        quantity: "share of a visitor's answers that are lost, or older than the one before (three real nodes behind Caddy)",
        rule: "theory not refuted with 99.9 % (binomial), and exactly none where it says none".to_owned(),
        rows,
        figures: Vec::new(),
        drawing: Drawing::Svg(plot::draw_bars(TITLE, &bars, &[(0.0, "0"), (0.5, "25 %"), (1.0, "50 %")])),
    };
    args.output.finish(&report)
}

/// The scale ends at 50 %.
fn bar(row: &Row) -> Bar {
    Bar {
        name: row.name.unwrap_or_default().to_owned(),
        length: 2.0 * row.measured,
        label: format!("{:.0} %", 100.0 * row.measured),
        colour: COLOURS[0],
    }
}

/// Starts nodes, each with a directory of its own in `dir`.
struct Launcher<'a> {
    program: &'a Program,
    dir: &'a Path,
}

impl Launcher<'_> {
    fn start(&self, name: &str, peer: Option<&RealNode>) -> Result<RealNode, Error> {
        RealNode::start_sound(self.program, &self.dir.join(name), peer.map(|peer| peer.listen))
    }
}

fn experiment(program: &Program, dir: &Path, requests: usize) -> Result<Vec<Row>, Error> {
    let launcher = Launcher { program, dir };
    let first = launcher.start("blue-1", None)?;
    let second = launcher.start("blue-2", Some(&first))?;
    // The third node has no peers, so it misses the block. It does not know that, and reports that it is ready.
    let third = launcher.start("blue-3", None)?;
    first.mine()?;
    second.catch_up_with(&first)?;

    let blue = [first.web, second.web, third.web];
    let mut proxy = Proxy::start(dir, &blue)?;
    let mut rows = Vec::new();

    proxy.change(&blue, ROUND_ROBIN)?;
    rows.push(proxy.visitor.ask(requests)?.row("one node behind, round robin", EVERY_THIRD));

    proxy.change(&blue, RANDOM)?;
    rows.push(proxy.visitor.ask(requests)?.row("one node behind, random", WITH_RANDOM_CHOICE));

    proxy.change(&blue, STICKY)?;
    rows.push(proxy.visitor.ask(requests)?.row("one node behind, sticky", NEVER));

    let newest = u64::from(first.height()?.get());
    proxy.change(&blue, &format!("{CHECKED}\n{HAS_A_PEER}"))?;
    proxy.wait_until("does not notice a node without peers", |visitor| visitor.always_gets(newest))?;
    rows.push(proxy.visitor.ask(requests)?.row("one cut off, check for peers", NEVER));

    // A fourth node joins the third one, and the proxy uses the third again.
    let fourth = launcher.start("blue-4", Some(&third))?;
    proxy.wait_until("does not use a node that has a peer again", |visitor| !visitor.always_gets(newest))?;
    rows.push(proxy.visitor.ask(requests)?.row("two cut off, check for peers", EVERY_THIRD));

    drop((third, fourth));
    proxy.change(&blue, ROUND_ROBIN)?;
    rows.push(proxy.visitor.ask(requests)?.row("one node dead, round robin", EVERY_THIRD));

    proxy.change(&blue, CHECKED)?;
    proxy.wait_until("does not notice a dead node", |visitor| visitor.always_gets(newest))?;
    rows.push(proxy.visitor.ask(requests)?.row("one node dead, health checks", NEVER));

    let answers = upgrade(&mut proxy, [first, second], &launcher, requests)?;
    rows.push(answers.row("blue-green upgrade", NEVER));

    Ok(rows)
}

/// Blue-green: new nodes start beside the old ones and catch up. Then the proxy changes over, and the old ones stop
/// when they have nothing more to answer. The visitor asks all the time, and makes `requests` more afterwards.
fn upgrade(proxy: &mut Proxy, blue: [RealNode; 2], launcher: &Launcher, requests: usize) -> Result<Answers, Error> {
    let (visitor, so_far, last) = (proxy.visitor.clone(), AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
    let change_over = || {
        let green = ["green-1", "green-2", "green-3"].into_iter().map(|name| launcher.start(name, Some(&blue[0])));
        let green = green.collect::<Result<Vec<_>, Error>>()?;
        green.iter().try_for_each(|node| node.catch_up_with(&blue[0]))?;
        proxy.change(&green.iter().map(|node| node.web).collect::<Vec<_>>(), CHECKED)?;
        // One request may be on its way, and the next may still use the old connection.
        let drained = so_far.load(Ordering::Relaxed) + 2;
        proxy.wait_until("does not answer", |_| so_far.load(Ordering::Relaxed) >= drained)?;
        blue.into_iter().try_for_each(RealNode::stop).map(|()| green)
    };
    let goes_on = |asked| {
        so_far.store(asked, Ordering::Relaxed);
        asked < last.load(Ordering::Relaxed)
    };
    thread::scope(|scope| {
        let visit = scope.spawn(|| visitor.ask_while(goes_on));
        let green = change_over();
        last.store(so_far.load(Ordering::Relaxed) + requests, Ordering::Relaxed);
        let answers = visit.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        green.and(answers)
    })
}

#[derive(Default)]
struct Answers {
    asked: usize,
    older: usize,
    lost: usize,
}

impl Answers {
    fn row(&self, name: &'static str, theory: f64) -> Row {
        let bad = Share { hits: self.older + self.lost, trials: self.asked };

        // A theory of 0 is credible only without any bad answer.
        Row::named(name, &bad, theory, bad.is_credible(theory)).with([
            ("asked", self.asked as f64),
            ("older", self.older as f64),
            ("lost", self.lost as f64),
        ])
    }
}

/// Somebody who reloads a page at the proxy's address.
#[derive(Clone)]
struct Visitor {
    agent: Agent,
    url: String,
}

impl Visitor {
    fn height(&self) -> Option<u64> {
        let answer = match self.agent.get(&self.url).call() {
            // A proxy may close a connection just as a request sets out. Browsers then send it once more.
            Err(ureq::Error::Io(_)) => self.agent.get(&self.url).call(),
            answer => answer,
        };
        answer.ok()?.body_mut().read_json::<Value>().ok()?["height"].as_u64()
    }

    /// Whether a whole turn of round robin gives this height.
    fn always_gets(&self, height: u64) -> bool {
        (0..3).all(|_| self.height() == Some(height))
    }

    /// Whether this version of the proxy's settings answers.
    fn meets(&self, version: u32) -> bool {
        let Ok(mut answer) = self.agent.get(&self.url).call() else { return false };
        // Only an answer that is read to its end leaves the connection open.
        answer.body_mut().read_to_vec().is_ok()
            && answer.headers().get(VERSION_HEADER).is_some_and(|found| *found == version.to_string())
    }

    fn ask(&self, requests: usize) -> Result<Answers, Error> {
        self.ask_while(|asked| asked < requests)
    }

    /// `goes_on` gets the number of requests so far.
    fn ask_while(&self, goes_on: impl Fn(usize) -> bool) -> Result<Answers, Error> {
        let (mut answers, mut last) = (Answers::default(), 0);
        while goes_on(answers.asked) {
            go_on()?;
            answers.asked += 1;
            match self.height() {
                Some(height) => answers.older += usize::from(height < std::mem::replace(&mut last, height)),
                None => answers.lost += 1,
            }
        }
        Ok(answers)
    }
}

pub(super) fn has_caddy() -> bool {
    Command::new("caddy").arg("version").stdin(Stdio::null()).output().is_ok()
}

/// A running Caddy. Dropping it ends it.
struct Proxy {
    process: Child,
    dir: PathBuf,
    /// Where visitors ask, and where Caddy takes new settings.
    front: SocketAddr,
    admin: SocketAddr,
    visitor: Visitor,
    /// How often its settings have changed.
    version: u32,
}

impl Proxy {
    fn start(dir: &Path, nodes: &[SocketAddr]) -> Result<Proxy, Error> {
        // Caddy cannot tell which free port it has taken, so we choose two.
        let front = free_address().map_err(Error::system("find a free port"))?;
        let admin = free_address().map_err(Error::system("find a free port"))?;

        let (file, log) = (dir.join("Caddyfile"), dir.join("caddy.log"));
        fs::write(&file, caddyfile(front, admin, nodes, (0, ROUND_ROBIN))).map_err(Error::file("write", &file))?;
        let mut command = Command::new("caddy");
        command.args(["run", "--adapter", "caddyfile", "--config"]).arg(&file).process_group(0);
        // It saves its settings there, and must not replace those of the user's own Caddy.
        command.env("XDG_CONFIG_HOME", dir).env("XDG_DATA_HOME", dir);
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(File::create(&log).map_err(Error::file("write", &log))?);
        let process = command
            .spawn()
            .map_err(threads::explain)
            .map_err(|source| Error::Start { path: "caddy".into(), source })?;
        let agent = Agent::config_builder().proxy(None).timeout_global(Some(LIMIT)).build().into();
        let visitor = Visitor { agent, url: format!("http://{front}/health") };
        let mut proxy = Proxy { process, dir: dir.to_owned(), front, admin, visitor, version: 0 };
        proxy.wait_until("does not start", |_| TcpStream::connect_timeout(&front, Duration::from_secs(1)).is_ok())?;
        Ok(proxy)
    }

    /// Gives the running proxy other nodes and settings, as `caddy reload` does. The old ones serve open connections
    /// for a moment longer.
    fn change(&mut self, nodes: &[SocketAddr], settings: &str) -> Result<(), Error> {
        self.version += 1;
        let version = self.version;
        let text = caddyfile(self.front, self.admin, nodes, (version, settings));
        let request = self.visitor.agent.post(format!("http://{}/load", self.admin)).content_type("text/caddyfile");
        let loaded = request.header("Connection", "close").send(text);
        loaded.map_err(|error| self.failed("refuses its settings", &error.to_string()))?;
        self.wait_until("does not use its new settings", |visitor| visitor.meets(version))
    }

    fn wait_until(&mut self, otherwise: &'static str, is_done: impl Fn(&Visitor) -> bool) -> Result<(), Error> {
        let end = Instant::now() + LIMIT;
        while !is_done(&self.visitor) {
            go_on()?;
            if !matches!(self.process.try_wait(), Ok(None)) || wait(end, otherwise).is_err() {
                return Err(self.failed(otherwise, "its log is empty"));
            }
        }
        Ok(())
    }

    /// An error with the last line of Caddy's log.
    fn failed(&self, what: &'static str, otherwise: &str) -> Error {
        let line = last_lines(&self.dir.join("caddy.log"), 0, 1).pop();
        Error::new(
            Kind::ProgramFailed,
            format!("the lab's proxy Caddy {what}: {}", line.as_deref().unwrap_or(otherwise)),
        )
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

fn caddyfile(front: SocketAddr, admin: SocketAddr, nodes: &[SocketAddr], (version, settings): (u32, &str)) -> String {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    let nodes = nodes.join(" ");
    let site = format!("bind 127.0.0.1\nheader {VERSION_HEADER} {version}\nreverse_proxy {nodes} {{\n{settings}\n}}");
    format!("{{\nadmin {admin}\n}}\nhttp://{front} {{\n{site}\n}}\n")
}
