//! The way between a wallet and its node, on which connections break. Inside one program a call has an answer. Here it may be lost, or the call may arrive
//! twice, or long after the wallet has stopped waiting.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use tally_primitives::sync::lock;

use crate::numbers::Numbers;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Break {
    /// The connection ends before the node has the call.
    Before,
    /// The node has the call, and the answer is lost.
    After,
    /// The call arrives twice, and only the second answer comes back.
    Twice,
    /// The connection ends, and the call arrives after this many more commands.
    Late(u32),
}

/// What happens on the way of one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    pub how: Break,
    /// The number of the call, from 1; `None` is the one that sends a payment.
    pub call: Option<u32>,
    /// Whether everything after that fails too, until the command ends.
    pub stays_down: bool,
    /// Whether the wallet knows a second node, which has another mempool.
    pub has_second: bool,
}

/// Most commands make fewer calls.
const CALLS: u32 = 12;

impl Fault {
    pub fn random(numbers: &mut Numbers) -> Fault {
        let late = Break::Late(numbers.below(4));
        Fault {
            how: numbers.choose(&[Break::Before, Break::After, Break::After, Break::Twice, late]),
            call: numbers.once_in(2).then(|| 1 + numbers.below(CALLS)),
            stays_down: numbers.once_in(3),
            has_second: numbers.once_in(3),
        }
    }
}

/// A server that passes JSON-RPC on to a node.
#[derive(Debug)]
pub struct Border {
    pub address: SocketAddr,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    node: SocketAddr,
    fault: Option<Fault>,
    calls: u32,
    is_down: bool,
    /// Calls that are still on their way, and the commands that come before each.
    late: Vec<(Vec<u8>, u32)>,
}

impl State {
    fn new(node: SocketAddr) -> State {
        State { node, fault: None, calls: 0, is_down: false, late: Vec::new() }
    }

    /// What happens to the next call.
    fn judge(&mut self, body: &[u8]) -> Option<Break> {
        self.calls += 1;
        let sends = SENDING.iter().any(|method| body.windows(method.len()).any(|part| part == *method));
        let fault = self.fault?;
        if self.is_down {
            return Some(Break::Before);
        }
        let is_hit = fault.call.map_or(sends, |call| call == self.calls);
        self.is_down = is_hit && fault.stays_down;
        is_hit.then_some(fault.how)
    }
}

const SENDING: [&[u8]; 2] = [b"\"sendrawtransaction\"", b"\"submitpackage\""];

impl Border {
    pub fn open() -> Border {
        let listener = TcpListener::bind("127.0.0.1:0").expect("the system has ports");
        let address = listener.local_addr().expect("it listens");
        let state = Arc::new(Mutex::new(State::new(address)));
        let shared = Arc::clone(&state);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                // The world is gone, and this was its last word.
                if Arc::strong_count(&shared) == 1 {
                    return;
                }
                let state = Arc::clone(&shared);
                thread::spawn(move || pass_on(&stream, &state));
            }
        });
        Border { address, state }
    }

    /// Sets what happens to the next command. `node` is where its calls go.
    pub fn expect(&self, node: SocketAddr, fault: Option<Fault>) {
        let mut state = lock(&self.state);
        *state = State { fault, late: std::mem::take(&mut state.late), ..State::new(node) };
    }

    /// A command has ended. Returns how many late calls the node has got now.
    pub fn deliver_late(&self, node: SocketAddr) -> usize {
        let mut state = lock(&self.state);
        let due: Vec<_> = state.late.extract_if(.., |(_, commands)| *commands == 0).collect();
        state.late.iter_mut().for_each(|(_, commands)| *commands -= 1);
        due.iter().for_each(|(request, _)| drop(ask(node, request).expect("the node answers")));
        due.len()
    }
}

impl Drop for Border {
    /// Wakes the thread, which ends then.
    fn drop(&mut self) {
        self.state = Arc::new(Mutex::new(State::new(self.address)));
        drop(TcpStream::connect(self.address));
    }
}

/// Passes on the calls of a connection until it ends, or breaks.
fn pass_on(client: &TcpStream, state: &Mutex<State>) -> io::Result<()> {
    let mut requests = BufReader::new(client);
    loop {
        let request = read_message(&mut requests)?;
        let (node, fault) = {
            let mut state = lock(state);
            (state.node, state.judge(&request))
        };
        match fault {
            None => (&mut &*client).write_all(&ask(node, &request)?)?,
            Some(Break::Twice) => {
                ask(node, &request)?;
                (&mut &*client).write_all(&ask(node, &request)?)?;
            }
            Some(Break::Before) => return Ok(()),
            Some(Break::After) => return ask(node, &request).map(drop),
            Some(Break::Late(commands)) => {
                lock(state).late.push((request, commands));
                return Ok(());
            }
        }
    }
}

fn ask(node: SocketAddr, request: &[u8]) -> io::Result<Vec<u8>> {
    let mut node = TcpStream::connect(node)?;
    node.write_all(request)?;
    read_message(&mut BufReader::new(&node))
}

/// Reads a request or an answer: its head, and as many bytes as that announces.
fn read_message(from: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let (mut message, mut length) = (Vec::new(), 0);
    loop {
        let begin = message.len();
        if from.read_until(b'\n', &mut message)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let line = String::from_utf8_lossy(&message[begin..]).to_ascii_lowercase();
        if let Some(number) = line.strip_prefix("content-length:") {
            length = number.trim().parse().map_err(io::Error::other)?;
        }
        if line.trim().is_empty() {
            break;
        }
    }
    from.take(length).read_to_end(&mut message)?;
    Ok(message)
}
