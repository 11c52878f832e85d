//! The student's program: started anew for each question, or running already.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tally_local::ports::free_address;

/// Between two attempts to reach a program that starts.
const PAUSE: Duration = Duration::from_millis(10);

/// How long a program may still print after its last answer.
const FAREWELL: Duration = Duration::from_millis(200);

/// How to reach the student's node.
#[derive(Clone, Debug)]
pub enum Given {
    /// It runs here.
    Address(SocketAddr),
    /// This starts it. `{network}`, `{port}`, `{peers}` and `{mine}` are replaced in each argument.
    Program(Vec<OsString>),
}

impl Given {
    /// Whether the program can be told to mine.
    pub fn can_mine(&self) -> bool {
        matches!(self, Given::Program(words) if words.iter().any(|word| word.to_string_lossy().contains("{mine}")))
    }
}

/// What the placeholders stand for.
#[derive(Debug)]
pub struct Orders<'a> {
    pub network: &'a Path,
    /// Whom the node calls when it starts.
    pub peers: Vec<SocketAddr>,
    /// The address that mined blocks pay; without one it must not mine.
    pub mine: Option<String>,
}

/// A running program. Dropping it ends it.
#[derive(Debug)]
pub struct Student {
    pub address: SocketAddr,
    process: Option<Process>,
}

#[derive(Debug)]
struct Process {
    guard: Child,
    reader: Option<JoinHandle<Printed>>,
}

impl Student {
    /// Starts the program on a free port, as a child of `guard`. The guard prints a line first, which is empty if the
    /// program has started, and otherwise the reason. Then it copies what the program prints. When its standard input
    /// is closed, it kills the program, with everything that this has started.
    pub fn start(given: &Given, orders: &Orders<'_>, mut guard: Command) -> io::Result<Student> {
        let words = match given {
            Given::Address(address) => return Ok(Student { address: *address, process: None }),
            Given::Program(words) => words,
        };
        let address = free_address()?;
        let peers: Vec<String> = orders.peers.iter().map(ToString::to_string).collect();
        let fill = |word: &OsString| {
            let Some(text) = word.to_str() else { return Some(word.clone()) };
            let mut filled = text
                .replace("{network}", &orders.network.to_string_lossy())
                .replace("{port}", &address.port().to_string());
            for (name, value) in [("{peers}", peers.join(",")), ("{mine}", orders.mine.clone().unwrap_or_default())] {
                // An option such as `--mine={mine}` is left out if there is nothing to say.
                if value.is_empty() && text != name && text.contains(name) {
                    return None;
                }
                filled = filled.replace(name, &value);
            }
            Some(filled.into())
        };
        guard.args(words.iter().filter_map(fill)).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Process { guard: guard.spawn()?, reader: None };
        let mut output = BufReader::new(process.guard.stdout.take().expect("it is piped"));
        let mut problem = String::new();
        output.read_line(&mut problem)?;
        if problem != "\n" {
            return Err(io::Error::other(problem.trim().to_owned()));
        }
        process.reader = Some(thread::spawn(move || Printed::read(output)));
        Ok(Student { address, process: Some(process) })
    }

    /// Connects to the node, which may still be starting. `None` if it ends or takes too long.
    pub fn connect(&mut self, patience: Duration) -> Option<TcpStream> {
        let end = Instant::now() + patience;
        loop {
            if let Ok(stream) = TcpStream::connect_timeout(&self.address, patience) {
                return Some(stream);
            }
            if Instant::now() >= end || self.has_ended() {
                return None;
            }
            thread::sleep(PAUSE);
        }
    }

    pub fn has_ended(&mut self) -> bool {
        self.process.as_mut().is_some_and(|process| !matches!(process.guard.try_wait(), Ok(None)))
    }

    /// Ends the program, and returns the last lines that it printed.
    pub fn last_words(mut self) -> Vec<String> {
        // Many programs hang up first, and then print why.
        tally_process::waiting::until(FAREWELL, PAUSE, || self.has_ended().then_some(()));
        let reader = self.process.as_mut().and_then(|process| {
            process.end();
            process.reader.take()
        });
        reader.and_then(|reader| reader.join().ok()).map(|printed| printed.in_lines()).unwrap_or_default()
    }
}

impl Process {
    fn end(&mut self) {
        drop(self.guard.stdin.take());
        // It may have ended already.
        let _ = self.guard.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.end();
    }
}

/// More than a node has to say about one question: it prints without end.
const MUCH: u64 = 1 << 20;

/// How much of it is kept.
const FIRST_BYTES: usize = 1_000;
const LAST_BYTES: usize = 2_000;

/// How many lines a report quotes from each end.
const LINES: usize = 3;

/// What a program has printed: the beginning and the end.
#[derive(Debug, Default)]
struct Printed {
    first: Vec<u8>,
    last: Vec<u8>,
    bytes: u64,
}

impl Printed {
    fn read(mut output: impl Read) -> Printed {
        let mut printed = Printed::default();
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(count @ 1..) = output.read(&mut buffer) {
            let new = &buffer[..count];
            printed.first.extend(new.iter().take(FIRST_BYTES - printed.first.len()));
            printed.last.extend(new);
            printed.last.drain(..printed.last.len().saturating_sub(LAST_BYTES));
            printed.bytes += count as u64;
        }
        printed
    }

    /// The last lines, and those at the beginning if there is much between them.
    fn in_lines(&self) -> Vec<String> {
        let lines_of = |bytes: &[u8]| -> Vec<String> {
            let text = String::from_utf8_lossy(bytes);
            text.lines().filter(|line| !line.trim().is_empty()).map(ToOwned::to_owned).collect()
        };
        let mut last = lines_of(&self.last);
        last.drain(..last.len().saturating_sub(LINES));
        if self.bytes <= MUCH {
            return last;
        }
        let cut = format!("(… it printed {} MB; this is their beginning and their end …)", self.bytes / 1_000_000);
        lines_of(&self.first).into_iter().take(LINES).chain([cut]).chain(last).collect()
    }
}
