//! `testnet join`: a student's computer takes a seat in a class, as a phone does, but with a real node and a wallet.
//!
//! One WebSocket leads to the class, so this works behind every router, and so does the lecturer's end. It carries the
//! orders of the class, and the [`cables`] to peers. If the relay is a meeting point, the nodes of two computers call
//! each other directly instead.

mod cables;
mod computer;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args as ClapArgs;
use futures_util::{SinkExt, StreamExt};
use tally_class_core::frames;
use tally_class_core::words::{JoinError, Phone, SeatState, ToPhone, VERSION};
use tally_net::files::{Error, Kind, Layout};
use tally_net::terminal::Interrupts;
use tally_present::human::ShortId;
use tally_primitives::hash::LockHash;
use tally_primitives::parsing::printable::one_line;
use tally_process::log::Log;
use tally_process::{arguments, threads};
use tally_web::site::SiteUrl;
use tokio::net::lookup_host;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_tungstenite::tungstenite::Message;

use super::link::{PAUSE, Socket, open_socket};
use super::relay::MEETING_HEADER;
use cables::Cables;
use computer::{Computer, StudentDir};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet join http://relay.example.org:8080/k3v7pq2m --name Mia
  wallet --wallet testnet-class/my.wallet balance          in another terminal

Ctrl-C stops the node. The next `join` in the same directory needs no address, and continues with the same seat and the same money.")]
pub struct JoinArgs {
    /// The address that the lecturer shows; phones open the same [default: as last time]
    #[arg(value_parser = parse_address)]
    pub address: Option<SiteUrl>,
    /// The nickname that the class sees [default: as last time, else your user name]
    #[arg(long)]
    pub name: Option<String>,
    /// Directory for the node and the wallet
    #[arg(long, value_name = "DIR", default_value = "testnet-class")]
    pub dir: PathBuf,
    /// Use the directory even if its links or settings reach beyond it or beyond this machine
    #[arg(long, hide_short_help = true)]
    pub trust_dir: bool,
}

fn parse_address(text: &str) -> Result<SiteUrl, &'static str> {
    text.parse()
        .map_err(|_| "expected the whole address that the lecturer shows, such as http://192.168.1.20:8080/join")
}

/// Between two looks at the node.
const TICK: Duration = Duration::from_millis(250);

/// The class takes a seat that is silent for asleep.
const SAY_HERE: Duration = Duration::from_secs(3);

/// A class that says or reads nothing for this long is gone.
const SILENCE: Duration = Duration::from_secs(20);

/// Why a visit to the class has ended.
enum Ended {
    /// Another attempt may succeed.
    Lost(String),
    Failed(Error),
}

impl From<Error> for Ended {
    fn from(error: Error) -> Ended {
        Ended::Failed(error)
    }
}

pub fn run(args: &JoinArgs) -> Result<(), Error> {
    let interrupts = Interrupts::catch()?;
    let user = ["USER", "USERNAME"].into_iter().find_map(arguments::variable).and_then(|user| user.into_string().ok());
    let address = args.address.clone().or_else(|| StudentDir::last_class(&args.dir)).ok_or_else(|| {
        Error::bad(format!("{} knows no class yet: give the address that the lecturer shows", args.dir.display()))
            .with_hint("to join the parts of a split network, use `testnet heal`")
    })?;
    let layout = Layout::create(Some(&args.dir))?.trusted(args.trust_dir);
    let dir = StudentDir::open(layout, args.name.clone(), user)?;
    let runtime = threads::runtime(1).map_err(Error::system("start threads"))?;
    let mut student = Student { address, interrupts, computer: None, dir, problem: None, log: Log::stdout() };
    let outcome = stay(&mut student, &runtime);
    student.log.finish();
    outcome
}

/// Visits the class again and again, until Ctrl-C.
fn stay(student: &mut Student, runtime: &tokio::runtime::Runtime) -> Result<(), Error> {
    loop {
        let Err(ended) = runtime.block_on(student.visit());
        match ended {
            Ended::Failed(Error::Interrupted) => return Ok(()),
            Ended::Failed(error) => return Err(error),
            Ended::Lost(reason) if student.computer.is_none() => return Err(student.refused(&reason)),
            Ended::Lost(reason) => {
                if student.problem.replace(reason.clone()).as_ref() != Some(&reason) {
                    student.log.line(&format!("Calling the class again and again: {}", one_line(&reason)));
                }
            }
        }
        if student.interrupts.wait(PAUSE) {
            return Ok(());
        }
    }
}

struct Student {
    address: SiteUrl,
    interrupts: Interrupts,
    /// As soon as the class has said which network it has.
    computer: Option<Computer>,
    dir: StudentDir,
    /// What the user last read about a lost connection.
    problem: Option<String>,
    log: Log,
}

impl Student {
    /// Takes part until the connection ends.
    async fn visit(&mut self) -> Result<std::convert::Infallible, Ended> {
        let (mut socket, headers) = open_socket(&self.address, "socket", None).await.map_err(Ended::Lost)?;
        let (key, name) = (self.dir.seat.key.clone(), self.dir.seat.name.clone());
        say(&mut socket, &Phone::Hello { version: VERSION, key, name }).await?;
        let (name, network, date_ms) = match welcome(&mut socket).await? {
            ToPhone::Welcome { name, network, date_ms } => (one_line(&name), network, date_ms),
            ToPhone::Refused { reason: JoinError::Full } => return Err(Ended::Lost("it is full".to_owned())),
            ToPhone::Refused { reason: JoinError::NoName } => {
                return Err(self.refused("give a nickname with --name").into());
            }
            _ => return Err(self.refused("it runs another version of Tallystick").into()),
        };
        let (params, welcomed) = (self.dir.accept_network(&network, &self.address)?, Instant::now());
        let computer = match &mut self.computer {
            Some(computer) => computer,
            empty => {
                let port = headers.get(MEETING_HEADER).and_then(|port| port.to_str().ok()?.parse().ok());
                let meeting_point = meeting_point(&self.address, port).await;
                empty.insert(Computer::start(&mut self.dir, &params, &name, meeting_point, &self.interrupts)?)
            }
        };
        computer.set_date(Duration::from_millis(date_ms).saturating_add(welcomed.elapsed()));
        if computer.has_meeting_point {
            say(&mut socket, &Phone::Identity { identity: computer.identity.clone() }).await?;
        }
        say(&mut socket, &Phone::Ready {}).await?;
        self.log.line(&format!("You are in the class as {name}."));
        self.problem = None;
        let cables = Cables::new(Arc::clone(&computer.client), computer.listen);
        let (people, state) = (BTreeMap::new(), SeatState::default());
        Visit { socket, computer, dir: &self.dir, log: &self.log, cables, people, state }.attend(&self.interrupts).await
    }

    fn refused(&self, reason: &str) -> Error {
        Error::new(Kind::Other, format!("cannot join the class at {}: {}", self.address, one_line(reason)))
    }
}

/// Where the relay introduces nodes to each other. Most homes have IPv4, and both sides need the same kind of address.
async fn meeting_point(relay: &SiteUrl, port: Option<u16>) -> Option<SocketAddr> {
    lookup_host((relay.host_in_certificate(), port?)).await.ok()?.min_by_key(SocketAddr::is_ipv6)
}

async fn welcome(socket: &mut Socket) -> Result<ToPhone, Ended> {
    match timeout(SILENCE, socket.next()).await {
        Ok(Some(Ok(Message::Text(text)))) => {
            Ok(serde_json::from_str(&text).unwrap_or(ToPhone::Refused { reason: JoinError::Misunderstood }))
        }
        _ => Err(Ended::Lost("it does not answer".to_owned())),
    }
}

async fn say(socket: &mut Socket, what: &Phone) -> Result<(), Ended> {
    send(socket, Message::text(tally_net::files::json(what)?)).await
}

async fn send(socket: &mut Socket, message: Message) -> Result<(), Ended> {
    let sent = timeout(SILENCE, socket.send(message)).await.ok().and_then(Result::ok);
    sent.ok_or_else(|| Ended::Lost("the connection has ended".to_owned()))
}

/// A class has fewer.
const MAX_PEOPLE: usize = 2_000;

/// One connection to the class.
struct Visit<'a> {
    socket: Socket,
    computer: &'a mut Computer,
    dir: &'a StudentDir,
    log: &'a Log,
    cables: Cables,
    people: BTreeMap<LockHash, String>,
    /// What the class last heard about the node.
    state: SeatState,
}

impl Visit<'_> {
    async fn attend(mut self, interrupts: &Interrupts) -> Result<std::convert::Infallible, Ended> {
        let (mut ticks, mut heard, mut said) = (interval(TICK), Instant::now(), Instant::now());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                received = self.socket.next() => {
                    heard = Instant::now();
                    match received {
                        // A later version may say more.
                        Some(Ok(Message::Text(text))) => serde_json::from_str(&text).map_or(Ok(()), |order| self.obey(order))?,
                        Some(Ok(Message::Binary(frame))) => self.cables.carry(&frame),
                        Some(Ok(_)) => {}
                        Some(Err(_)) | None => return Err(Ended::Lost("the connection has ended".to_owned())),
                    }
                }
                Some((cable, bytes)) = self.cables.next_bytes() => {
                    send(&mut self.socket, Message::binary(frames::join(cable, &bytes))).await?;
                }
                _ = ticks.tick() => {
                    interrupts.pause(Duration::ZERO)?;
                    if heard.elapsed() > SILENCE {
                        return Err(Ended::Lost("it does not answer".to_owned()));
                    }
                    if said.elapsed() > SAY_HERE {
                        said = Instant::now();
                        say(&mut self.socket, &Phone::Here {}).await?;
                    }
                    self.report().await?;
                }
            }
        }
    }

    fn obey(&mut self, order: ToPhone) -> Result<(), Error> {
        match order {
            ToPhone::Open { cable, calls, .. } => self.cables.open(cable, calls),
            ToPhone::Meet { cable, identity, name } => self.cables.meet(cable, &identity, one_line(&name)),
            ToPhone::Expect { cable, identity, name } => self.cables.expect(cable, identity, one_line(&name)),
            ToPhone::Close { cable } => self.cables.close(cable),
            ToPhone::People { people } => {
                let room = MAX_PEOPLE.saturating_sub(self.people.len());
                self.people.extend(people.into_iter().take(room).map(|entry| (entry.lock, one_line(&entry.name))));
                self.dir.list_people(&self.people, &self.computer.address)?;
            }
            ToPhone::Mine { rate, taps } => self.computer.set_rate(if taps { 0 } else { rate }),
            ToPhone::MineNow {} => self.computer.mine_now(),
            ToPhone::Date { date_ms } => self.computer.set_date(Duration::from_millis(date_ms)),
            // People vote with their phones.
            ToPhone::Question(_) | ToPhone::Place(_) | ToPhone::Lock { .. } => {}
            ToPhone::Welcome { .. } | ToPhone::Here {} | ToPhone::Refused { .. } => {}
        }
        Ok(())
    }

    /// Tells the class and the user what has changed. A node that is too busy to answer is asked again soon.
    async fn report(&mut self) -> Result<(), Ended> {
        self.computer.check()?;
        for cable in self.cables.take_broken() {
            say(&mut self.socket, &Phone::HangUp { cable }).await?;
        }
        let Ok((mut state, peers)) = self.computer.look() else { return Ok(()) };
        self.cables.follow(&peers).iter().for_each(|news| self.log.line(news));
        state.from = self.state.from;
        if state.tip != self.state.tip {
            state.from = self.cables.sender_of_tip(&peers).filter(|_| !self.computer.has_mined(&state.tip));
            self.log.line(&format!("height {}  {}", state.height, ShortId::WIDE.of(state.tip)));
        }
        if state != self.state {
            say(&mut self.socket, &Phone::State(state.clone())).await?;
            self.state = state;
        }
        Ok(())
    }
}
