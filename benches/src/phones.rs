//! Phones without a browser: the same node and wallet, over the same WebSocket. Each has a thread of its own.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use tally_class_core::words::{self, Question, ToPhone, VERSION};
use tally_phone::view::View;
use tally_phone::{Out, Phone, Start};
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::units::Amount;
use tally_process::waiting::until;
use tungstenite::{Message, WebSocket};

use crate::tools::{Failure, Usage};

/// How long a phone waits for news before it looks after its miner.
const TICK: Duration = Duration::from_millis(100);

const HERE: Duration = Duration::from_secs(5);

/// Between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(200);

#[derive(Default)]
struct State {
    phone: Option<Phone>,
    question: Question,
    says: Vec<words::Phone>,
    /// When the node had its first peers and was in step.
    ready: Option<Instant>,
    /// When each tip came.
    tips: Vec<(BlockHash, Instant)>,
    /// How many times this phone has joined the class.
    welcomes: u32,
    start: Option<Start>,
    /// The blocks that a browser would have stored.
    kept: Vec<(BlockHash, Vec<u8>)>,
}

/// A page that is open on a phone. Dropping it closes it.
pub struct Tab {
    state: Arc<Mutex<State>>,
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

/// The time in milliseconds since 1970, which never goes back.
pub fn now_ms() -> u64 {
    static START: std::sync::OnceLock<(Instant, Duration)> = std::sync::OnceLock::new();
    let (began, date) = START
        .get_or_init(|| (Instant::now(), SystemTime::now().duration_since(UNIX_EPOCH).expect("a date after 1970")));
    u64::try_from((*date + began.elapsed()).as_millis()).expect("a date before the end of time")
}

impl Tab {
    /// Opens the page at this address, such as `http://127.0.0.1:8080/join`.
    pub fn open(page: &str, name: &str) -> Tab {
        let (state, is_over) = (Arc::<Mutex<State>>::default(), Arc::<AtomicBool>::default());
        let (page, name) = (page.to_owned(), name.to_owned());
        let (shared, over) = (Arc::clone(&state), Arc::clone(&is_over));
        let thread = std::thread::Builder::new().stack_size(2 << 20).spawn(move || {
            while !over.load(Ordering::Relaxed) {
                let _ = take_part(&page, &name, &shared, &over);
                if let Some(phone) = &mut lock(&shared).phone {
                    phone.handle_disconnected(now_ms());
                }
                std::thread::sleep(PAUSE);
            }
        });
        Tab { state, is_over, thread: Some(thread.expect("a thread")) }
    }

    /// What the page shows, once its node runs.
    pub fn view(&self) -> Option<View> {
        lock(&self.state).phone.as_ref().map(Phone::view)
    }

    pub fn question(&self) -> Question {
        lock(&self.state).question.clone()
    }

    pub fn vote(&self, answer: usize) {
        let mut state = lock(&self.state);
        let question = state.question.number;
        state.says.push(words::Phone::Vote { question, answer });
    }

    pub fn pay(&self, to: &str, amount: &str) -> Result<(), String> {
        let amount: Amount = amount.parse().expect("an amount");
        let paid = lock(&self.state).phone.as_mut().ok_or("its node does not run")?.pay(to, amount, now_ms());
        paid.map(drop).map_err(|error| error.to_string())
    }

    /// When the phone had joined: its node has peers, and follows their chain.
    pub fn ready_at(&self) -> Option<Instant> {
        lock(&self.state).ready
    }

    /// How often its connection to the class has ended, and it came back.
    pub fn returns(&self) -> u32 {
        lock(&self.state).welcomes.saturating_sub(1)
    }

    pub fn tips(&self) -> Vec<(BlockHash, Instant)> {
        lock(&self.state).tips.clone()
    }

    pub fn tip_at(&self, hash: &BlockHash) -> Option<Instant> {
        lock(&self.state).tips.iter().find(|(tip, _)| tip == hash).map(|(_, at)| *at)
    }

    /// The size of the stored blocks, each with its hash in hex.
    fn stored_bytes(&self) -> usize {
        lock(&self.state).kept.iter().map(|(hash, block)| hash.to_string().len() + block.len()).sum()
    }

    /// Starts a second node from the stored blocks, as a reload of the page does.
    fn replay(&self) -> Result<Phone, String> {
        let state = lock(&self.state);
        let start = state.start.clone().ok_or("its node does not run")?;
        let trusted = state.kept.last().map(|(hash, _)| *hash);

        let mut phone = Phone::new(&Start { trusted, date_ms: start.date_ms.max(now_ms()), ..start }, now_ms())?;
        for (_, block) in &state.kept {
            phone.restore(block, now_ms());
        }
        Ok(phone)
    }

    pub fn words(&self) -> String {
        lock(&self.state).phone.as_ref().expect("its node runs").wallet.words()
    }
}

impl Drop for Tab {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// What one phone needs to sync with a running class up to `height`, and for a reload of the page.
pub fn measure_chain(page: &str, height: u32, patience: Duration) -> Result<Value, Failure> {
    let before = Usage::own();
    let tab = Tab::open(page, "benchmark");
    let is_synced = |view: &View| view.height.get() >= height;
    until(patience, TICK, || tab.view().filter(is_synced)).ok_or("the phone has not reached that height")?;
    let synced = Usage::own();

    let phone = tab.replay()?;
    let replayed = Usage::own();

    Ok(json!({
        "blocks": phone.view().height,
        "stored_bytes": tab.stored_bytes(),
        "memory_mb": synced.peak_mb - before.resident_mb,
        "reconnects": tab.returns(),
        "sync_cpu_s": synced.cpu_s - before.cpu_s,
        "replay_cpu_s": replayed.cpu_s - synced.cpu_s,
    }))
}

impl State {
    fn note(&mut self, out: &[Out]) {
        for one in out {
            if let Out::Keep(hash, block) = one {
                self.kept.push((*hash, block.clone()));
            }
        }

        for state in
            out.iter().filter_map(|one| if let Out::Say(words::Phone::State(state)) = one { Some(state) } else { None })
        {
            if self.tips.last().is_none_or(|(tip, _)| *tip != state.tip) {
                self.tips.push((state.tip, Instant::now()));
            }
            let is_in_step = self.phone.as_ref().is_some_and(|phone| !phone.node().sync_progress().initial_sync);
            if self.ready.is_none() && state.peers > 0 && state.height.get() > 0 && is_in_step {
                self.ready = Some(Instant::now());
            }
        }
    }
}

type Failed = Box<dyn std::error::Error>;

/// Connects, and takes part until the connection or the tab ends.
fn take_part(page: &str, name: &str, state: &Mutex<State>, is_over: &AtomicBool) -> Result<(), Failed> {
    let place = page.split_once("://").ok_or("no address")?.1;
    let stream = TcpStream::connect(place.split('/').next().unwrap_or(place))?;
    stream.set_nodelay(true)?;
    let (mut socket, _) = tungstenite::client(format!("ws://{place}/socket"), stream)?;
    socket.get_ref().set_read_timeout(Some(TICK))?;
    let key = format!("the long secret of {name}");
    say(&mut socket, &words::Phone::Hello { version: VERSION, key, name: name.to_owned() })?;
    let socket = Mutex::new(socket);
    let (is_connected, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        // As in a browser, the page says that it is there while its node is busy.
        let (socket, _is_connected) = (&socket, is_connected);
        scope.spawn(move || {
            while ended.recv_timeout(HERE) == Err(RecvTimeoutError::Timeout) {
                let mut socket = lock(socket);
                let _ = say(&mut socket, &words::Phone::Here {}).map(|()| socket.flush());
            }
        });
        exchange(socket, name, state, is_over)
    })
}

/// Passes messages between the class and the phone's node.
fn exchange(
    socket: &Mutex<WebSocket<TcpStream>>,
    name: &str,
    state: &Mutex<State>,
    is_over: &AtomicBool,
) -> Result<(), Failed> {
    let (mut ticked, mut here) = (Instant::now(), Instant::now());
    while !is_over.load(Ordering::Relaxed) {
        let read = lock(socket).read();
        let message = match read {
            Ok(message) => Some(message),
            Err(tungstenite::Error::Io(error))
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) =>
            {
                None
            }
            Err(error) => return Err(error.into()),
        };
        let mut state = lock(state);
        match message {
            Some(Message::Text(text)) => hear(&mut state, serde_json::from_str(&text)?, name)?,
            Some(Message::Binary(frame)) => {
                state.phone.iter_mut().for_each(|phone| phone.handle_frame(now_ms(), &frame))
            }
            _ => {}
        }
        if ticked.elapsed() >= TICK {
            ticked = Instant::now();
            state.phone.iter_mut().for_each(|phone| phone.tick(now_ms(), 0));
        }
        let (out, mut says) = (
            state.phone.as_mut().map(|phone| Vec::from_iter(std::iter::from_fn(|| phone.poll_output()))),
            std::mem::take(&mut state.says),
        );
        state.note(out.as_deref().unwrap_or_default());
        drop(state);
        // The other thread may not get the socket, because this one takes it again at once.
        if here.elapsed() >= HERE {
            here = Instant::now();
            says.push(words::Phone::Here {});
        }
        let mut socket = lock(socket);
        says.iter().try_for_each(|one| say(&mut socket, one))?;
        for one in out.unwrap_or_default() {
            match one {
                Out::Say(said) => say(&mut socket, &said)?,
                Out::Frame(frame) => socket.write(Message::binary(frame))?,
                Out::Keep(..) | Out::Remember(_) => {}
            }
        }
        socket.flush()?;
    }
    Ok(())
}

fn say(socket: &mut WebSocket<TcpStream>, what: &words::Phone) -> Result<(), Failed> {
    Ok(socket.write(Message::text(serde_json::to_string(what)?))?)
}

fn hear(state: &mut State, said: ToPhone, name: &str) -> Result<(), Failed> {
    state.welcomes += u32::from(matches!(said, ToPhone::Welcome { .. }));
    match &said {
        ToPhone::Welcome { network, date_ms, .. } if state.phone.is_none() => {
            let mut entropy = [0; 16];
            name.bytes().zip(&mut entropy).for_each(|(letter, byte)| *byte = letter);
            let start = Start {
                network: network.clone(),
                date_ms: *date_ms,
                entropy,
                remembered: String::new(),
                seed: now_ms(),
                trusted: None,
            };
            state.phone = Some(Phone::new(&start, now_ms())?);
            state.start = Some(start);
        }
        ToPhone::Question(question) => state.question = question.clone(),
        ToPhone::Refused { reason } => return Err(format!("{reason:?}").into()),
        _ => {}
    }
    state.phone.iter_mut().for_each(|phone| phone.handle_message(now_ms(), said.clone()));
    Ok(())
}
