//! The task that owns the [`Finder`]: it gives it knocks, messages and the time, and carries out what it wants.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tally_meet::limits::{MESSAGE_BYTES, MESSAGES};
use tally_meet::message::Message;
use tally_meet::output::{NoWay, Output, TalkId, Way};
use tally_meet::table::{Contact, Id};
use tally_meet::{Finder, FinderConfig};
use tally_primitives::units::Timestamp;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

use crate::port::{Knocked, Port};
use crate::session::{Session, Sessions, TALK};

const INPUTS_WAITING: usize = 64;

/// The longest sleep if nothing is due.
const REST_MS: u64 = 60_000;

/// A computer gets new addresses when it changes its network, and with IPv6 also every day.
const ADDRESSES_PAUSE: Duration = Duration::from_secs(5);

pub(crate) enum Input {
    Anchor(SocketAddr),
    Probe(SocketAddr, oneshot::Sender<bool>),
    Find(Id, oneshot::Sender<Result<Way, NoWay>>),
    Introducer(Id, oneshot::Sender<Option<SocketAddr>>),
    Opened(Box<Session>),
    OpenFailed(SocketAddr),
    Message(TalkId, Option<Message>),
    Closed(TalkId),
}

pub(crate) struct Finding {
    finder: Finder,
    started: Instant,
    port: Arc<Port>,
    external_address: Option<SocketAddr>,
    /// When the finder last got the addresses of this computer.
    addresses_read_at: Option<Instant>,
    sessions: Sessions,
    inputs: mpsc::Sender<Input>,
    /// Dropping a sender ends its talk.
    talks: BTreeMap<TalkId, mpsc::Sender<Message>>,
    next_talk: u64,
    probes: BTreeMap<SocketAddr, Vec<oneshot::Sender<bool>>>,
    searches: BTreeMap<Id, Vec<oneshot::Sender<Result<Way, NoWay>>>>,
}

impl Finding {
    /// Starts the task, which ends with its runtime.
    pub fn start(
        config: FinderConfig,
        (port, knocks): (Arc<Port>, mpsc::Receiver<Knocked>),
        external_address: Option<SocketAddr>,
        sessions: Sessions,
    ) -> mpsc::Sender<Input> {
        let (inputs, received) = mpsc::channel(INPUTS_WAITING);
        let finding = Finding {
            finder: Finder::new(Timestamp::from_millis(0), config),
            started: Instant::now(),
            port,
            external_address,
            addresses_read_at: None,
            sessions,
            inputs: inputs.clone(),
            talks: BTreeMap::new(),
            next_talk: 0,
            probes: BTreeMap::new(),
            searches: BTreeMap::new(),
        };
        tokio::spawn(finding.run(knocks, received));
        inputs
    }

    fn now(&self) -> Timestamp {
        Timestamp::from_millis(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    async fn run(mut self, mut knocks: mpsc::Receiver<Knocked>, mut inputs: mpsc::Receiver<Input>) {
        loop {
            let pause_ms = self.finder.next_timeout().map_or(REST_MS, |due| due.millis_since(self.now()));
            tokio::select! {
                Some(input) = inputs.recv() => self.handle(input),
                Some(Knocked { from, to, knock }) = knocks.recv() => {
                    if let Some(answer) = self.finder.handle_knock(self.now(), from, knock) {
                        self.port.knock(from, to, answer);
                    }
                }
                () = sleep(Duration::from_millis(pause_ms)) => {}
            }
            // Also while a flood leaves no time to sleep.
            if self.finder.next_timeout().is_some_and(|due| due <= self.now()) {
                self.finder.tick(self.now());
            }
            while let Some(output) = self.finder.poll_output() {
                self.carry_out(output);
            }
        }
    }

    fn handle(&mut self, input: Input) {
        if self.addresses_read_at.is_none_or(|at| at.elapsed() >= ADDRESSES_PAUSE) {
            self.addresses_read_at = Some(Instant::now());
            self.finder.set_own_addresses(self.port.addresses().into_iter().chain(self.external_address).collect());
        }
        let now = self.now();
        match input {
            Input::Anchor(address) => self.finder.add_anchor(now, address),
            Input::Probe(address, answer) => {
                self.probes.entry(address).or_default().push(answer);
                self.finder.probe(now, address);
            }
            Input::Find(id, answer) => {
                self.searches.entry(id).or_default().push(answer);
                self.finder.find(now, id);
            }
            Input::Introducer(id, answer) => {
                let _ = answer.send(self.finder.introducer_of(id));
            }
            Input::Opened(session) => {
                self.next_talk += 1;
                let (talk, is_ours) = (TalkId(self.next_talk), session.connection.side().is_client());
                let other = Contact { id: Id(session.peer.to_bytes()), address: session.address };
                let (sender, queue) = mpsc::channel(usize::try_from(MESSAGES.0).unwrap_or(1));
                self.talks.insert(talk, sender);
                tokio::spawn(run_talk(*session, talk, queue, self.inputs.clone()));
                self.finder.handle_opened(now, talk, other, is_ours);
            }
            Input::OpenFailed(address) => self.finder.handle_open_failed(now, address),
            Input::Message(talk, message) => self.finder.handle_message(now, talk, message),
            Input::Closed(talk) => self.end_talk(talk),
        }
    }

    fn end_talk(&mut self, talk: TalkId) {
        self.talks.remove(&talk);
        self.finder.handle_closed(self.now(), talk);
    }

    fn carry_out(&mut self, output: Output) {
        match output {
            Output::Knock { to, knock } => self.port.knock(to, None, knock),
            Output::LowTtlKnock { to, knock, ttl } => self.port.knock_with_ttl(to, knock, ttl),
            Output::KnockFromNewPort { to, knock } => self.port.knock_from_new_port(to, knock),
            Output::Open { address } => {
                let (sessions, inputs) = (self.sessions.clone(), self.inputs.clone());
                tokio::spawn(async move {
                    let called = sessions.call(address, TALK, None).await;
                    let called = called.inspect_err(|error| tracing::debug!(%address, %error, "no control connection"));
                    let input = called.map_or(Input::OpenFailed(address), |session| Input::Opened(Box::new(session)));
                    let _ = inputs.send(input).await;
                });
            }
            Output::Send { talk, message } => {
                // The queue is full only if the other side does not read.
                if self.talks.get(&talk).is_some_and(|queue| queue.try_send(message).is_err()) {
                    self.end_talk(talk);
                }
            }
            Output::Close { talk } => drop(self.talks.remove(&talk)),
            Output::Probed { address, is_there } => answer_all(self.probes.remove(&address), is_there),
            Output::Found { id, result } => answer_all(self.searches.remove(&id), result),
        }
    }
}

fn answer_all<T: Copy>(askers: Option<Vec<oneshot::Sender<T>>>, result: T) {
    for asker in askers.into_iter().flatten() {
        let _ = asker.send(result);
    }
}

/// How long the other side of a talk may take to read a message.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

async fn run_talk(session: Session, talk: TalkId, mut queue: mpsc::Receiver<Message>, inputs: mpsc::Sender<Input>) {
    let Session { mut send, mut receive, .. } = session;
    let write = async {
        while let Some(message) = queue.recv().await {
            let written = tokio::time::timeout(WRITE_TIMEOUT, send.write_all(&message.to_bytes())).await;
            if queue.is_closed() || !matches!(written, Ok(Ok(()))) {
                break;
            }
        }
    };
    let read = async {
        let mut bytes = [0; MESSAGE_BYTES];
        while receive.read_exact(&mut bytes).await.is_ok() {
            let _ = inputs.send(Input::Message(talk, Message::from_bytes(&bytes))).await;
        }
    };
    tokio::select! {
        () = write => {}
        () = read => {}
    }
    let _ = inputs.send(Input::Closed(talk)).await;
}
