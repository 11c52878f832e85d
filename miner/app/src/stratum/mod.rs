//! Work from a pool, or from a node with a Stratum server. The messages are in `shared/stratum`.
//!
//! One thread, the worker, passes lines and shares through a [`Client`], and connects again. It has one inbox of
//! limited length. While that is full, the thread that reads lines waits, and so at last the server must wait too.

pub mod client;

use std::fmt;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use rustix::net::sockopt;
use tally_kernels::Found;
use tally_primitives::random::Random;
use tally_process::server::ServerAddress;
use tally_process::threads;
use tally_rpc::stratum::USUAL_PORT;
use tally_stratum::LineBuffer;

use crate::error::MinerError;
use crate::source::{Event, Gate, RETURN_PAUSE, SourceEvents, WorkSource, random, spawn};
use client::{Client, Ending, Fate, Login, Output};

/// Lines and shares that may wait for the worker. Lines have at most [`LINE_MAX_BYTES`].
const INBOX_MAX: usize = 64;

/// How many of them may be shares, so that lines always find room.
const SHARES_WAITING_MAX: usize = 32;

const RECONNECT_WAIT_MAX: Duration = Duration::from_secs(300);

#[derive(Clone, Debug)]
pub struct Credentials {
    /// The name that the pool gave. For a node it is a payout address.
    pub user: String,
    /// By custom `x` where the server has no passwords.
    pub password: String,
}

pub struct StratumSource {
    servers: Vec<Endpoint>,
    credentials: Credentials,
    wait: bool,
    inbox: Option<SyncSender<Input>>,
    gate: Gate,
    stopped: Arc<AtomicBool>,
}

impl StratumSource {
    /// Uses these servers, the first one if possible. With `wait`, none of them needs to answer yet.
    pub fn new(servers: &[String], credentials: Credentials, wait: bool) -> Result<StratumSource, MinerError> {
        let servers = servers.iter().map(|text| text.parse()).collect::<Result<Vec<Endpoint>, MinerError>>()?;
        let (gate, stopped) = (Gate::new(SHARES_WAITING_MAX), Arc::default());
        Ok(StratumSource { servers, credentials, wait, inbox: None, gate, stopped })
    }
}

impl WorkSource for StratumSource {
    fn start(&mut self, events: SourceEvents) -> Result<(), MinerError> {
        let (sender, inbox) = mpsc::sync_channel(INBOX_MAX);
        self.inbox = Some(sender.clone());
        let count = self.servers.len();
        let mut worker = Worker {
            servers: self.servers.clone(),
            credentials: self.credentials.clone(),
            rotation: Rotation::new(count, random()?),
            inbox,
            to_inbox: sender,
            gate: self.gate.clone(),
            stopped: Arc::clone(&self.stopped),
            events,
            started: Instant::now(),
            connections: 0,
            next_job: 0,
            plain: vec![false; count],
            was_accepted: false,
            refused: vec![false; count],
            detour: None,
            back: None,
        };
        let wait = self.wait;
        // Not the caller: each address of a silent server takes ten seconds, too long for a session that should stop.
        spawn("miner-stratum", move || {
            let mut skipped = Vec::new();
            let first = if wait { Ok(None) } else { worker.first_connection(&mut skipped).map(Some) };
            if let Some(mut opened) = worker.events.begin(first) {
                for event in skipped {
                    worker.events.send(event);
                }
                while let Ok(()) = worker.visit(opened.take()) {}
            }
        })
    }

    /// Does nothing: the server sends new work by itself.
    fn refresh(&self) {}

    fn submit(&self, found: Found) -> bool {
        let Some(inbox) = self.inbox.as_ref().filter(|_| self.gate.enter()) else { return false };
        let sent = inbox.try_send(Input::Found(found)).is_ok();
        if !sent {
            self.gate.leave();
        }
        sent
    }
}

impl Drop for StratumSource {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::Release);
        if let Some(inbox) = &self.inbox {
            // It fails if the inbox is full. Then the worker is awake anyway.
            let _ = inbox.try_send(Input::Wake);
        }
    }
}

struct Worker {
    servers: Vec<Endpoint>,
    credentials: Credentials,
    rotation: Rotation,
    inbox: Receiver<Input>,
    /// The other end of `inbox`, for the threads that read.
    to_inbox: SyncSender<Input>,
    gate: Gate,
    stopped: Arc<AtomicBool>,
    events: SourceEvents,
    started: Instant,
    connections: u64,
    next_job: u64,
    /// For each server, whether to log in the plain way: [`Login::is_plain`].
    plain: Vec<bool>,
    was_accepted: bool,
    refused: Vec<bool>,
    /// The port that a server has asked for, for the next attempt only.
    detour: Option<u16>,
    /// A server before the current one that has work again.
    back: Option<usize>,
}

/// The session has ended, and so must the worker.
struct Ended;

impl Worker {
    /// Connects to the first server that can be reached, and makes it the current one. Adds an event to `skipped` for
    /// each server before it: the session reports nothing until it has begun.
    fn first_connection(&mut self, skipped: &mut Vec<Event>) -> Result<Connection, MinerError> {
        let mut first_error = None;
        for server in &self.servers {
            match Connection::open(server) {
                Ok(connection) => return Ok(connection),
                Err(error) => {
                    let (server, reason) = (server.to_string(), error.to_string());
                    skipped.push(Event::Lost { url: server.clone(), reason: format!("{server}: {reason}") });
                    first_error.get_or_insert(MinerError::ServerUnreachable { server, reason });
                    // No pause is needed before the next one: this is the first attempt.
                    self.rotation.skip();
                }
            }
        }
        Err(first_error
            .unwrap_or(MinerError::System { action: "mine for a pool", reason: "no server was named".to_owned() }))
    }

    /// One connection to the current server, from opening it (unless it is open already) to the pause after it.
    fn visit(&mut self, opened: Option<Connection>) -> Result<(), Ended> {
        let index = self.rotation.current();
        let server = &self.servers[index];
        let server = self.detour.take().map_or_else(|| server.clone(), |port| server.at_port(port));
        let (ending, served) = match opened.map_or_else(|| Connection::open(&server), Ok) {
            Ok(connection) => self.serve(&server, index, &connection)?,
            Err(error) => (Ending::Broken { reason: error.to_string() }, Duration::ZERO),
        };
        if let Some(back) = self.back.take() {
            self.rotation.return_to(back);
            return self.tell(Event::Notice(format!("{} has work again", self.servers[back])));
        }
        let (reason, pause) = match ending {
            Ending::Reconnect { port, wait } => {
                let pause = self.sent_away(&server, port, wait.min(RECONNECT_WAIT_MAX), served);
                ("it asks us to connect again".to_owned(), pause)
            }
            Ending::Broken { reason } => (reason, self.rotation.failed(served)),
            Ending::NoWork => ("it lets us in and gives no work".to_owned(), self.rotation.failed(served)),
            Ending::Refused { reason } => {
                let reason = format!("it does not accept {:?}: {reason}", self.credentials.user);
                self.refused(&server, index, &reason)?;
                (reason, self.rotation.failed(served))
            }
        };
        self.tell(Event::Lost { url: server.to_string(), reason: format!("{server}: {reason}") })?;
        self.pause(pause)
    }

    /// Follows a server that asks the miner to connect again, or moves on. Returns how long to pause before.
    fn sent_away(&mut self, server: &Endpoint, port: Option<u16>, wait: Duration, served: Duration) -> Duration {
        let is_elsewhere = port.is_some_and(|port| server.at_port(port) != *server);
        if self.rotation.follow(served, is_elsewhere) {
            self.detour = port;
            return wait;
        }
        let pause = self.rotation.failed(served);
        // The next server need not wait for as long as this one asked.
        if self.servers.len() == 1 { pause.max(wait) } else { pause }
    }

    /// Ends the session when every server has refused the login and none has ever accepted it: trying again would not
    /// help. A server that is down may still accept it.
    fn refused(&mut self, server: &Endpoint, index: usize, reason: &str) -> Result<(), Ended> {
        self.refused[index] = true;
        if self.was_accepted || self.refused.contains(&false) {
            return Ok(());
        }
        let error = MinerError::LoginRefused { server: server.to_string(), reason: reason.to_owned() };
        self.tell(Event::Failed(error))?;
        Err(Ended)
    }

    /// Serves a connection. Returns how it ended, and for how long it gave work.
    fn serve(&mut self, server: &Endpoint, index: usize, connection: &Connection) -> Result<(Ending, Duration), Ended> {
        self.connections += 1;
        let number = self.connections;
        if let Err(error) = connection.read_into(self.to_inbox.clone(), number) {
            if number == 1 {
                // The limit is too low to mine at all. Later, a refusal may pass.
                self.tell(Event::Failed(MinerError::system("read from the server")(error)))?;
                return Err(Ended);
            }
            return Ok((Ending::Broken { reason: error.to_string() }, Duration::ZERO));
        }
        let mut client = Client::new(self.login(index), self.next_job, self.now());
        let _watching = self.watch_preferred_servers(index, number);
        let mut first_work = None;
        let ending = loop {
            if let Some(ending) = self.pump(server, connection, &mut client, &mut first_work)? {
                break ending;
            }
            if let Some(reason) = self.take_input(number, &mut client)? {
                break Ending::Broken { reason };
            }
        };
        self.next_job = client.next_job();
        if client.unanswered() > 0 {
            self.tell(Event::Unanswered(client.unanswered()))?;
        }
        if first_work.is_none() && matches!(ending, Ending::Broken { .. }) {
            // Perhaps the server does not like this kind of login: try the other kind next time.
            self.plain[index] = !self.plain[index];
        }
        let served = first_work.map_or(Duration::ZERO, |since| self.now().saturating_sub(since));
        Ok((ending, served))
    }

    fn login(&self, index: usize) -> Login {
        let Credentials { user, password } = self.credentials.clone();
        let (is_plain, has_others) = (self.plain[index], self.servers.len() > 1);
        Login { host: self.servers[index].host.clone(), user, password, is_plain, has_others }
    }

    /// Until the result is dropped, a thread looks from time to time whether a server before this one has work again.
    fn watch_preferred_servers(&self, index: usize, connection: u64) -> mpsc::Sender<()> {
        let ((keep, kept), inbox) = (mpsc::channel(), self.to_inbox.clone());
        let mut preferred: Vec<_> = (0..index).map(|index| (self.servers[index].clone(), self.login(index))).collect();
        let watch = move || {
            while kept.recv_timeout(RETURN_PAUSE) == Err(RecvTimeoutError::Timeout) {
                if let Some(server) = preferred.iter().position(|(server, login)| has_work(server, login).is_some()) {
                    return drop(inbox.send(Input::Back { connection, server }));
                }
                // As with a failed connection, the other kind of login comes next.
                preferred.iter_mut().for_each(|(_, login)| login.is_plain = !login.is_plain);
            }
        };
        if index > 0 {
            // Without the thread, the miner stays with the spare server.
            let _ = spawn("miner-return", watch);
        }
        keep
    }

    /// Does what the client asks for. Returns why the connection ends, once it does.
    fn pump(
        &mut self,
        server: &Endpoint,
        connection: &Connection,
        client: &mut Client,
        first_work: &mut Option<Duration>,
    ) -> Result<Option<Ending>, Ended> {
        while let Some(output) = client.poll_output() {
            match output {
                Output::Line(line) => {
                    if let Err(error) = connection.send(&line) {
                        return Ok(Some(Ending::Broken { reason: error.to_string() }));
                    }
                }
                Output::Ready => self.was_accepted = true,
                Output::Work(offer) => {
                    if first_work.is_none() {
                        *first_work = Some(self.now());
                        self.tell(Event::Connected(server.to_string()))?;
                    }
                    self.tell(Event::Work(offer))?;
                }
                Output::Answered(submission) => self.tell(Event::Answered(submission))?,
                Output::Notice(text) => self.tell(Event::Notice(text))?,
                Output::Over(ending) => return Ok(Some(ending)),
            }
        }
        Ok(None)
    }

    /// Waits for the next input, or for the client's next timeout. Returns the reason if the connection has ended.
    fn take_input(&mut self, number: u64, client: &mut Client) -> Result<Option<String>, Ended> {
        let wait = client.next_timeout().saturating_sub(self.now());
        match self.receive(wait)? {
            Some(Input::Line { connection, line }) if connection == number => client.handle_line(&line, self.now()),
            Some(Input::Closed { connection, reason }) if connection == number => return Ok(Some(reason)),
            Some(Input::Back { connection, server }) if connection == number => {
                self.back = Some(server);
                return Ok(Some("a preferred server is back".to_owned()));
            }
            Some(Input::Found(found)) => match client.submit(&found, self.now()) {
                Fate::Sent => {}
                Fate::Stale => self.tell(Event::Stale)?,
                Fate::Dropped => self.tell(Event::Dropped)?,
            },
            // The others come from an earlier connection.
            Some(Input::Line { .. } | Input::Closed { .. } | Input::Back { .. } | Input::Wake) => {}
            None => client.handle_timeout(self.now()),
        }
        Ok(None)
    }

    /// Pauses without a connection. Shares that are found in the meantime are stale.
    fn pause(&mut self, pause: Duration) -> Result<(), Ended> {
        let until = self.now() + pause;
        loop {
            let left = until.saturating_sub(self.now());
            match self.receive(left)? {
                Some(Input::Found(_)) => self.tell(Event::Stale)?,
                Some(_) => {}
                None => return Ok(()),
            }
        }
    }

    /// Waits for the next input. Returns `None` if there is none in this time.
    fn receive(&self, wait: Duration) -> Result<Option<Input>, Ended> {
        let input = match self.inbox.recv_timeout(wait) {
            Ok(input) => Some(input),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => return Err(Ended),
        };
        if matches!(input, Some(Input::Found(_))) {
            self.gate.leave();
        }
        if self.stopped.load(Ordering::Acquire) { Err(Ended) } else { Ok(input) }
    }

    fn tell(&self, event: Event) -> Result<(), Ended> {
        if self.events.send(event) { Ok(()) } else { Err(Ended) }
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }
}

/// Logs in on a connection of its own, and waits for a job. A server that only accepts connections is of no use.
fn has_work(server: &Endpoint, login: &Login) -> Option<()> {
    let (connection, (to_inbox, inbox)) = (Connection::open(server).ok()?, mpsc::sync_channel(INBOX_MAX));
    connection.read_into(to_inbox, 0).ok()?;
    let (mut client, started) = (Client::new(login.clone(), 0, Duration::ZERO), Instant::now());
    loop {
        while let Some(output) = client.poll_output() {
            match output {
                Output::Line(line) => connection.send(&line).ok()?,
                Output::Work(_) => return Some(()),
                Output::Over(_) => return None,
                _ => {}
            }
        }
        let Ok(Input::Line { line, .. }) = inbox.recv_timeout(CONNECT_MAX.checked_sub(started.elapsed())?) else {
            return None;
        };
        client.handle_line(&line, started.elapsed());
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    pub host: String,
    port: u16,
}

impl Endpoint {
    /// Host and port as the resolver needs them: without the brackets around an IPv6 address.
    pub fn resolvable(&self) -> (&str, u16) {
        (self.host.trim_start_matches('[').trim_end_matches(']'), self.port)
    }

    pub fn at_port(&self, port: u16) -> Endpoint {
        Endpoint { host: self.host.clone(), port }
    }
}

impl FromStr for Endpoint {
    type Err = MinerError;

    /// Reads `host:port` or `stratum+tcp://host:port`. Without a host it means this machine.
    fn from_str(text: &str) -> Result<Endpoint, MinerError> {
        let bad = |reason: &str| MinerError::BadServer { server: text.to_owned(), reason: reason.to_owned() };
        let rest = match text.split_once("://") {
            Some(("stratum+tcp" | "stratum" | "tcp", rest)) => rest,
            Some(_) => return Err(bad("only stratum+tcp is supported")),
            None => text,
        };
        if rest.contains('@') {
            return Err(bad("give the user with --user"));
        }
        let address = ServerAddress::with_host(rest.trim_end_matches('/'));
        let (host, port) = address.map_err(|error| bad(&error.to_string()))?.or(USUAL_PORT);
        Ok(Endpoint { host, port })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "stratum+tcp://{}:{}", self.host, self.port)
    }
}

/// The longest pause after the first round of failures.
const PAUSE_FIRST: Duration = Duration::from_millis(500);

const PAUSE_MAX: Duration = Duration::from_secs(30);

/// After this long with work from a server, its failure counts as a new outage, and pauses are short again.
const GOOD_SERVICE: Duration = Duration::from_secs(10);

/// Chooses the next server when one fails, and when to try it. After each round the pause is longer. It differs for
/// each miner, so that thousands of them do not come back in the same moment.
#[derive(Clone, Debug)]
pub struct Rotation {
    servers: usize,
    current: usize,
    pause: Duration,
    /// The miner has followed a `client.reconnect` of the present server.
    followed: bool,
    random: Random,
}

impl Rotation {
    /// `servers` is how many there are, at least 1. The seed decides the pauses.
    pub fn new(servers: usize, seed: u64) -> Rotation {
        Rotation { servers: servers.max(1), current: 0, pause: PAUSE_FIRST, followed: false, random: Random::new(seed) }
    }

    pub fn current(&self) -> usize {
        self.current
    }

    /// Moves on to the next server, and returns how long to pause. `served` is how long the present one gave work.
    pub fn failed(&mut self, served: Duration) -> Duration {
        if served >= GOOD_SERVICE {
            self.pause = PAUSE_FIRST;
        }
        self.followed = false;
        self.skip();
        if self.current != 0 {
            return Duration::ZERO;
        }
        let longest = self.pause;
        self.pause = (self.pause * 2).min(PAUSE_MAX);
        // A random time from half the longest pause to all of it.
        longest.mul_f64(0.5 + 0.5 * self.random.fraction())
    }

    /// Whether to follow a server that asks the miner to connect again after it gave work for this time. If not, it
    /// counts as failed.
    ///
    /// After short service the miner follows only once, and only if the server gave work or named another port.
    /// Otherwise a server that sends its miners in circles would keep them forever.
    pub fn follow(&mut self, served: Duration, is_elsewhere: bool) -> bool {
        let is_worth_a_try = !self.followed && (is_elsewhere || !served.is_zero());
        self.followed = served >= GOOD_SERVICE || is_worth_a_try;
        self.followed
    }

    pub fn return_to(&mut self, server: usize) {
        (self.current, self.followed) = (server, false);
    }

    /// Moves on to the next server without a pause.
    pub fn skip(&mut self) {
        self.current = (self.current + 1) % self.servers;
    }
}

/// The longest line that a server may send: jobs of pools that pay hundreds of miners in the coinbase are long.
const LINE_MAX_BYTES: usize = 128 * 1024;

const READ_BYTES: usize = 4096;

/// The longest attempt for each address of the host.
const CONNECT_MAX: Duration = Duration::from_secs(10);

/// How long a server may accept no bytes before it counts as gone.
const WRITE_MAX: Duration = Duration::from_secs(10);

/// The system asks whether a silent host is still there, so one that has vanished is noticed after 90 seconds.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_TRIES: u32 = 3;

/// One text for all the ways in which a system reports that the server hung up.
const CLOSED: &str = "it has closed the connection";

#[derive(Debug)]
pub enum Input {
    Line {
        connection: u64,
        line: Vec<u8>,
    },
    Closed {
        connection: u64,
        reason: String,
    },
    Found(Found),
    /// This server, which comes before that of the connection, has work again.
    Back {
        connection: u64,
        server: usize,
    },
    /// Check whether it is time to stop.
    Wake,
}

/// A TCP connection. Lines are sent at once, and a thread of its own reads those that arrive. Closed when dropped.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
}

impl Connection {
    pub fn open(server: &Endpoint) -> io::Result<Connection> {
        let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host has no address");
        for address in server.resolvable().to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, CONNECT_MAX) {
                Ok(stream) => return Connection::with(stream),
                Err(error) => last_error = error,
            }
        }
        Err(last_error)
    }

    fn with(stream: TcpStream) -> io::Result<Connection> {
        // A share must leave at once: a late one is stale.
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(WRITE_MAX))?;
        sockopt::set_socket_keepalive(&stream, true)?;
        sockopt::set_tcp_keepidle(&stream, KEEPALIVE_IDLE)?;
        sockopt::set_tcp_keepintvl(&stream, KEEPALIVE_INTERVAL)?;
        sockopt::set_tcp_keepcnt(&stream, KEEPALIVE_TRIES)?;
        Ok(Connection { stream })
    }

    /// Starts the thread that puts lines into the inbox, and at the end the reason why no more will come.
    pub fn read_into(&self, inbox: SyncSender<Input>, connection: u64) -> io::Result<()> {
        let stream = self.stream.try_clone()?;
        let read = move || {
            let reason = read_lines(stream, |line| inbox.send(Input::Line { connection, line }).is_ok());
            // It fails if the worker has ended, and then nobody waits for the reason.
            let _ = inbox.send(Input::Closed { connection, reason });
        };
        threads::spawn("miner-stratum-read", read).map(drop)
    }

    /// Sends a line, given without its line break.
    pub fn send(&self, line: &str) -> io::Result<()> {
        (&self.stream).write_all(format!("{line}\n").as_bytes()).map_err(|error| match error.kind() {
            // Systems have different names for a write that timed out.
            io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => {
                io::Error::new(io::ErrorKind::TimedOut, "it does not read what we send")
            }
            _ if is_closed(&error) => io::Error::new(error.kind(), CLOSED),
            _ => error,
        })
    }
}

/// Hands each line to `take` until that returns false, or until no more come. Returns why it ended.
fn read_lines(mut stream: impl Read, mut take: impl FnMut(Vec<u8>) -> bool) -> String {
    let mut lines = LineBuffer::new(LINE_MAX_BYTES);
    let mut bytes = [0; READ_BYTES];
    loop {
        match stream.read(&mut bytes) {
            Ok(0) => return CLOSED.to_owned(),
            Ok(count) => lines.push(&bytes[..count]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if is_closed(&error) => return CLOSED.to_owned(),
            Err(error) => return error.to_string(),
        }
        loop {
            match lines.next_line() {
                Ok(Some(line)) if take(line.to_vec()) => {}
                Ok(Some(_)) => return "the miner has stopped".to_owned(),
                Ok(None) => break,
                Err(error) => return format!("it has sent {error}"),
            }
        }
    }
}

fn is_closed(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

impl Drop for Connection {
    fn drop(&mut self) {
        // This also ends the reading thread. It fails if the connection is closed already.
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

#[cfg(test)]
mod tests;
