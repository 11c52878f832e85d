//! The thread that uses one server after another. It passes lines and shares through a [`Client`], and connects again.

use std::convert::Infallible;
use std::io;
use std::time::{Duration, Instant};

use super::Credentials;
use super::client::{Client, Ending, Fate, Login, Output};
use super::connection::Connection;
use super::endpoint::Endpoint;
use super::inbox::{Input, SessionEnded, WorkerInbox};
use super::rotation::Rotation;
use super::watcher::{PreferredServer, Watcher};
use crate::error::MinerError;
use crate::source::{Event, SourceEvents};

/// A server may ask for a longer pause before the miner connects again, but gets only this one.
const RECONNECT_WAIT_MAX: Duration = Duration::from_secs(300);

pub(super) struct Worker {
    /// The preferred one first.
    servers: Vec<Server>,
    /// Chooses the current server.
    rotation: Rotation,
    /// The port that the current server has named, for the next attempt only.
    redirect_port: Option<u16>,
    credentials: Credentials,
    inbox: WorkerInbox,
    session: SourceEvents,
    started: Instant,
    /// Jobs are numbered across connections, so that a late share is not taken for one of a new job.
    next_job: u64,
}

struct Server {
    endpoint: Endpoint,
    /// See [`Login::is_plain`].
    gets_plain_login: bool,
    has_accepted_login: bool,
    has_refused_login: bool,
}

/// An open connection, with the state of the protocol.
struct OpenConnection<'a> {
    endpoint: &'a Endpoint,
    connection: Connection,
    client: Client,
    first_work_at: Option<Duration>,
}

/// Why the worker left a server, and after how much work.
struct Outcome {
    reason: Reason,
    /// For how long the server gave work.
    served: Duration,
}

enum Reason {
    Ended(Ending),
    /// The server with this index comes before the current one.
    PreferredHasWork(usize),
}

impl Reason {
    fn broken(error: &io::Error) -> Reason {
        Reason::Ended(Ending::Broken { reason: error.to_string() })
    }
}

impl Worker {
    /// The seed decides the pauses between attempts to connect.
    pub(super) fn new(
        endpoints: &[Endpoint],
        credentials: Credentials,
        seed: u64,
        inbox: WorkerInbox,
        session: SourceEvents,
    ) -> Worker {
        let server = |endpoint: &Endpoint| Server {
            endpoint: endpoint.clone(),
            gets_plain_login: false,
            has_accepted_login: false,
            has_refused_login: false,
        };

        Worker {
            servers: endpoints.iter().map(server).collect(),
            rotation: Rotation::new(endpoints.len(), seed),
            redirect_port: None,
            credentials,
            inbox,
            session,
            started: Instant::now(),
            next_job: 0,
        }
    }

    /// Runs until the session ends. With `wait`, no server needs to answer at the start.
    pub(super) fn run(mut self, wait: bool) {
        let Err(SessionEnded) = self.use_servers(wait);
    }

    fn use_servers(&mut self, wait: bool) -> Result<Infallible, SessionEnded> {
        let mut skipped = Vec::new();
        let first = if wait { Ok(None) } else { self.connect_first(&mut skipped).map(Some) };
        let mut first_connection = self.session.begin(first, skipped).ok_or(SessionEnded)?;

        loop {
            let endpoint = self.next_endpoint();
            let connection = first_connection.take().map_or_else(|| Connection::open(&endpoint), Ok);
            let outcome = match connection {
                Ok(connection) => self.use_connection(&endpoint, connection)?,
                Err(error) => Outcome { reason: Reason::broken(&error), served: Duration::ZERO },
            };

            match outcome.reason {
                Reason::Ended(ending) => self.fail_over(&endpoint, ending, outcome.served)?,
                Reason::PreferredHasWork(index) => {
                    self.rotation.return_to(index);
                    self.send(Event::Notice(format!("{} has work again", self.servers[index].endpoint)))?;
                }
            }
        }
    }

    /// Connects to the first server that can be reached, and makes it the current one. Adds an event to `skipped` for
    /// each server before it.
    fn connect_first(&mut self, skipped: &mut Vec<Event>) -> Result<Connection, MinerError> {
        let mut first_error = None;

        for Server { endpoint, .. } in &self.servers {
            match Connection::open(endpoint) {
                Ok(connection) => return Ok(connection),
                Err(error) => {
                    let reason = error.to_string();
                    skipped.push(lost(endpoint, &reason));
                    first_error.get_or_insert(MinerError::ServerUnreachable { server: endpoint.to_string(), reason });
                    self.rotation.skip();
                }
            }
        }

        let no_server = || MinerError::System { action: "mine for a pool", reason: "no server was named".to_owned() };
        Err(first_error.unwrap_or_else(no_server))
    }

    fn next_endpoint(&mut self) -> Endpoint {
        let endpoint = &self.servers[self.rotation.current()].endpoint;
        self.redirect_port.take().map_or_else(|| endpoint.clone(), |port| endpoint.at_port(port))
    }

    fn send(&self, event: Event) -> Result<(), SessionEnded> {
        if self.session.send(event) { Ok(()) } else { Err(SessionEnded) }
    }

    fn fail_session(&self, error: MinerError) -> SessionEnded {
        self.session.send(Event::Failed(error));
        SessionEnded
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }
}

/// While a connection is open.
impl Worker {
    /// Logs in, and passes on jobs and shares until the connection ends.
    fn use_connection(&mut self, endpoint: &Endpoint, connection: Connection) -> Result<Outcome, SessionEnded> {
        let index = self.rotation.current();
        let to_inbox = self.inbox.begin_connection();

        if let Err(error) = connection.start_reader(to_inbox.clone()) {
            // At the start, the system's limit of threads is too low to mine at all. Later, a refusal may pass.
            if self.inbox.is_first_connection() {
                return Err(self.fail_session(MinerError::system("read from the server")(error)));
            }
            return Ok(Outcome { reason: Reason::broken(&error), served: Duration::ZERO });
        }
        let _watcher = Watcher::start(self.servers_before(index), to_inbox);

        let client = Client::new(self.login(index), self.next_job, self.now());
        let mut open = OpenConnection { endpoint, connection, client, first_work_at: None };
        let reason = loop {
            if let Some(reason) = self.handle_outputs(&mut open)? {
                break reason;
            }
            if let Some(reason) = self.handle_next_input(&mut open.client)? {
                break reason;
            }
        };

        self.next_job = open.client.next_job();
        if open.client.unanswered() > 0 {
            self.send(Event::Unanswered(open.client.unanswered()))?;
        }

        // A server that gave neither work nor a reason may not like this kind of login. It gets the other kind next time.
        let is_unexplained = matches!(reason, Reason::Ended(Ending::Broken { .. }) | Reason::PreferredHasWork(_));
        if open.first_work_at.is_none() && is_unexplained {
            let server = &mut self.servers[index];
            server.gets_plain_login = !server.gets_plain_login;
        }

        let served = open.first_work_at.map_or(Duration::ZERO, |since| self.now().saturating_sub(since));
        Ok(Outcome { reason, served })
    }

    /// Does what the client asks for. Returns why the connection ends, once it does.
    fn handle_outputs(&mut self, open: &mut OpenConnection) -> Result<Option<Reason>, SessionEnded> {
        while let Some(output) = open.client.poll_output() {
            match output {
                Output::Line(line) => {
                    if let Err(error) = open.connection.send(&line) {
                        return Ok(Some(Reason::broken(&error)));
                    }
                }
                Output::Ready => self.servers[self.rotation.current()].has_accepted_login = true,
                Output::Work(offer) => {
                    if open.first_work_at.is_none() {
                        open.first_work_at = Some(self.now());
                        self.send(Event::Connected(open.endpoint.to_string()))?;
                    }
                    self.send(Event::Work(offer))?;
                }
                Output::Answered(submission) => self.send(Event::Answered(submission))?,
                Output::Notice(text) => self.send(Event::Notice(text))?,
                Output::Over(ending) => return Ok(Some(Reason::Ended(ending))),
            }
        }

        Ok(None)
    }

    /// Waits for the next input, or for the client's next timeout. Returns why the connection ends, once it does.
    fn handle_next_input(&self, client: &mut Client) -> Result<Option<Reason>, SessionEnded> {
        let timeout = client.next_timeout().saturating_sub(self.now());

        match self.inbox.next(timeout)? {
            Input::Line(line) => client.handle_line(&line, self.now()),
            Input::Share(found) => match client.submit(&found, self.now()) {
                Fate::Sent => {}
                Fate::Stale => self.send(Event::Stale)?,
                Fate::Dropped => self.send(Event::Dropped)?,
            },
            Input::Timeout => client.handle_timeout(self.now()),
            Input::Nothing => {}
            Input::Closed { reason } => return Ok(Some(Reason::Ended(Ending::Broken { reason }))),
            Input::PreferredHasWork(index) => return Ok(Some(Reason::PreferredHasWork(index))),
        }

        Ok(None)
    }

    fn login(&self, index: usize) -> Login {
        let server = &self.servers[index];

        Login {
            host: server.endpoint.host.clone(),
            user: self.credentials.user.clone(),
            password: self.credentials.password.clone(),
            is_plain: server.gets_plain_login,
            has_others: self.servers.len() > 1,
        }
    }

    fn servers_before(&self, index: usize) -> Vec<PreferredServer> {
        let preferred =
            |index: usize| PreferredServer { endpoint: self.servers[index].endpoint.clone(), login: self.login(index) };
        (0..index).map(preferred).collect()
    }
}

/// Between two connections.
impl Worker {
    /// Chooses the next server, reports the loss of this one, and pauses until the next attempt is due.
    fn fail_over(&mut self, endpoint: &Endpoint, ending: Ending, served: Duration) -> Result<(), SessionEnded> {
        let reason = match &ending {
            Ending::Reconnect { .. } => "it asks us to connect again".to_owned(),
            Ending::Broken { reason } => reason.clone(),
            Ending::NoWork => "it lets us in and gives no work".to_owned(),
            Ending::Refused { reason } => format!("it does not accept {:?}: {reason}", self.credentials.user),
        };

        if matches!(ending, Ending::Refused { .. }) {
            self.servers[self.rotation.current()].has_refused_login = true;
            if self.is_login_wrong() {
                return Err(self.fail_session(MinerError::LoginRefused { server: endpoint.to_string(), reason }));
            }
        }

        let pause = match ending {
            Ending::Reconnect { port, wait } => self.redirect(endpoint, port, wait.min(RECONNECT_WAIT_MAX), served),
            _ => self.rotation.failed(served),
        };

        self.send(lost(endpoint, &reason))?;
        self.pause(pause)
    }

    /// Whether trying again would not help. A server that is down may still accept the login.
    fn is_login_wrong(&self) -> bool {
        self.servers.iter().all(|server| server.has_refused_login && !server.has_accepted_login)
    }

    /// Follows a server that asks the miner to connect again, or moves on. Returns how long to pause before.
    fn redirect(&mut self, from: &Endpoint, port: Option<u16>, wait: Duration, served: Duration) -> Duration {
        let is_elsewhere = port.is_some_and(|port| from.at_port(port) != *from);
        if self.rotation.follow(served, is_elsewhere) {
            self.redirect_port = port;
            return wait;
        }

        // The next server need not wait for as long as this one asked.
        let pause = self.rotation.failed(served);
        if self.servers.len() == 1 { pause.max(wait) } else { pause }
    }

    /// Pauses without a connection. Shares that are found in the meantime are stale.
    fn pause(&self, pause: Duration) -> Result<(), SessionEnded> {
        let until = self.now() + pause;

        loop {
            match self.inbox.next(until.saturating_sub(self.now()))? {
                Input::Share(_) => self.send(Event::Stale)?,
                Input::Timeout => return Ok(()),
                _ => {}
            }
        }
    }
}

fn lost(endpoint: &Endpoint, reason: &str) -> Event {
    Event::Lost { url: endpoint.to_string(), reason: format!("{endpoint}: {reason}") }
}
