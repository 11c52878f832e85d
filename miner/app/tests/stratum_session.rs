//! A session over Stratum within the test's process, so that the test can set up the engine and read the status line.

use crate::support::pool::{Configure, FLOOD, FakePool, SOME};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;
use tally_kernels::EngineConfig;
use tally_miner::report::{Numbers, Payee, Report};
use tally_miner::session::{Session, Settings};
use tally_miner::stratum::{Credentials, StratumSource};

fn source(pool: &FakePool) -> StratumSource {
    let credentials = Credentials { user: "me".to_owned(), password: "x".to_owned() };
    StratumSource::new(&[pool.url()], credentials, false).expect("a server")
}

/// One thread that changes the version after few nonces.
fn settings(results: Option<u64>) -> Settings {
    Settings {
        engine: EngineConfig { threads: 1, nonces: 0..=63, ..EngineConfig::default() },
        payee: Payee::User("me".to_owned()),
        results,
        blocks: None,
        refresh: Duration::from_secs(10),
    }
}

/// Mines until this many shares are accepted. If that takes far too long, a watchdog stops it.
fn mine(pool: &FakePool, shares: u64) -> Numbers {
    mine_for(pool, shares, &mut Report::json(Box::new(io::sink())))
}

fn mine_for(pool: &FakePool, shares: u64, report: &mut Report) -> Numbers {
    let session = Session::new(settings(Some(shares)));
    let stopper = session.stopper();
    let (is_done, watch) = mpsc::channel::<()>();
    std::thread::spawn(move || {
        if watch.recv_timeout(Duration::from_secs(60)) == Err(RecvTimeoutError::Timeout) {
            stopper.stop();
            stopper.stop();
        }
    });
    let numbers = session.run(&mut source(pool), report);
    drop(is_done);
    numbers.expect("it mines")
}

#[test]
fn pool_and_miner_agree_on_rolled_versions() {
    for mask in [0x1fff_e000, 0x0000_e000, 0x1000_2000, 0] {
        let pool = FakePool::start(SOME);
        pool.state().configure = Configure::Mask(mask);
        let numbers = mine(&pool, 40);
        assert_eq!((numbers.accepted, numbers.rejected), (40, 0));
        let state = pool.state();
        let bits: BTreeSet<u32> =
            state.submits.iter().map(|submit| u32::from_str_radix(&submit.params[5], 16).expect("hex")).collect();
        assert!(state.submits.iter().all(|submit| submit.error.is_none()), "{:?}", state.submits);
        assert!(bits.iter().all(|bits| bits & !mask == 0), "{bits:x?} within {mask:x}");
        let versions = 1_usize << mask.count_ones();
        assert!(bits.len() > versions.min(8) / 2 || versions == 1, "{bits:x?} of {versions} versions");
    }
}

/// A terminal that sends everything to the test.
struct Terminal(Sender<String>);

impl Write for Terminal {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes).into_owned();
        self.0.send(text).map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Waits for a status line with at least this many dropped shares.
fn wait_for_dropped(screen: &Receiver<String>, count: u64) {
    let mut text = String::new();
    loop {
        text.push_str(&screen.recv_timeout(Duration::from_secs(60)).expect("a status line"));
        let number = text.rsplit_once("dropped ").and_then(|(_, rest)| rest.split(' ').next());
        if number.and_then(|number| number.parse().ok()).is_some_and(|dropped: u64| dropped >= count) {
            return;
        }
    }
}

#[test]
fn a_flood_of_shares_is_dropped_politely() {
    let pool = FakePool::start(FLOOD);
    pool.state().holds_answers = true;
    let (sender, screen) = mpsc::channel();
    let session = Session::new(settings(None));
    let stopper = session.stopper();
    let mut source = source(&pool);
    let running = std::thread::spawn(move || {
        let mut report = Report::text(Box::new(io::sink()), Some(Box::new(Terminal(sender))));
        session.run(&mut source, &mut report)
    });
    // The pool answers none of these, so the miner sends no more. It drops further shares, and the engine continues.
    pool.wait_for_shares(256);
    wait_for_dropped(&screen, 10_000);
    assert_eq!(pool.state().submits.len(), 256);
    assert!(pool.state().submits.iter().all(|submit| submit.error.is_none()));
    stopper.stop();
    stopper.stop();
    let numbers = running.join().expect("no panic").expect("it mines");
    assert!(numbers.dropped >= 10_000 && numbers.found > numbers.dropped, "{numbers:?}");
    assert_eq!((numbers.accepted, numbers.rejected), (0, 0));
}

#[test]
fn answers_come_through_in_a_flood() {
    let pool = FakePool::start(FLOOD);
    let numbers = mine(&pool, 5000);
    assert_eq!((numbers.accepted, numbers.rejected), (5000, 0));
    let state = pool.state();
    assert_eq!((state.submits.len(), state.connected), (5000, 1));
    assert!(state.submits.iter().all(|submit| submit.error.is_none()));
}

/// An output that accepts nothing, such as a terminal after Ctrl-S.
struct Held(Receiver<()>);

impl Write for Held {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Nothing is ever sent: this ends with the test.
        let _ = self.0.recv();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
#[ignore = "long"]
fn mining_goes_on_while_the_output_is_held() {
    let pool = FakePool::start(SOME);
    let (_hold, held) = mpsc::channel();
    let numbers = mine_for(&pool, 20, &mut Report::json(Box::new(Held(held))));
    assert_eq!((numbers.accepted, pool.state().submits.len()), (20, 20));
}

#[test]
fn a_stop_does_not_wait_for_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    // One connection fills the queue, and then the system accepts no more.
    rustix::net::listen(&listener, 0).expect("a shorter queue");
    let _waiting = TcpStream::connect(address).expect("a place in it");
    let credentials = Credentials { user: "me".to_owned(), password: "x".to_owned() };
    let mut source = StratumSource::new(&[address.to_string()], credentials, false).expect("a server");
    let session = Session::new(settings(None));
    session.stopper().stop();
    let numbers = session.run(&mut source, &mut Report::json(Box::new(io::sink())));
    assert_eq!(numbers.expect("no server was needed").hashes, 0);
}
