//! A real node under attack over TCP: whatever hostile peers do, an honest peer's blocks arrive, and memory use stays
//! limited.
//!
//! The attackers run on a small runtime of their own; the attacked node and the honest one are processes.

mod attacks;
mod holds;
mod interfaces;
mod line;

use std::fs;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tally_node_core::testing::params;
use tally_testing::node::{Place, TestNode, wait_for, wait_for_tip};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;

use attacks::Attack;

/// The number of blocks that the honest peer mines during an attack.
const BLOCKS: u32 = 4;

/// The memory limit of an attacked node, in bytes, as required in the network's issue.
const MAX_MEMORY: u64 = 150_000_000;

/// The minimum duration of an attack.
const ATTACK: Duration = Duration::from_secs(2);

fn runtime() -> Runtime {
    Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

/// A process's highest memory use (resident), in bytes.
fn peak_memory(pid: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() * 1024
}

/// A node to attack, and an honest one connected to it.
struct Scene {
    victim: TestNode,
    honest: TestNode,
    _place: Place,
}

impl Scene {
    fn new(more: &[&str]) -> Scene {
        let place = Place::new(&params());
        let victim = place.start("victim", &[more, &["--log", "warn"]].concat());
        let honest = place.start("honest", &["--connect", &victim.listen()]);
        wait_for("the honest one is connected", || (honest.peers() == 1).then_some(()));
        let tip = *honest.generate(5).last().unwrap();
        wait_for_tip(&[&victim], tip);
        Scene { victim, honest, _place: place }
    }

    fn target(&self) -> SocketAddr {
        self.victim.file.listen
    }

    /// Mines honest blocks during an attack. Returns the longest time that one of them took to arrive.
    fn endure(&self, runtime: &Runtime, attacks: &[(Attack, usize)]) -> Duration {
        let stop = Arc::new(AtomicBool::new(false));
        let mut attackers = Vec::new();
        for (attack, count) in attacks {
            for number in 0..*count {
                attackers.push(runtime.spawn(keep_on(*attack, self.target(), number as u64, Arc::clone(&stop))));
            }
        }
        let begun = Instant::now();
        let mut longest = Duration::ZERO;
        for block in 0..BLOCKS {
            // Spread over the attack; the test makes no demands on the time.
            std::thread::sleep(ATTACK / BLOCKS);
            let tip = self.honest.generate(1)[0];
            let found = Instant::now();
            wait_for("the honest block arrives", || (self.victim.tip() == tip).then_some(()));
            longest = longest.max(found.elapsed());
            assert_eq!(self.victim.height(), self.honest.height(), "block {block}");
        }
        stop.store(true, Ordering::Relaxed);
        for attacker in &attackers {
            attacker.abort();
        }
        let memory = peak_memory(self.victim.pid());
        eprintln!(
            "{attacks:?}: {:.1} s, a block took {:.0} ms at most, {} MB at most",
            begun.elapsed().as_secs_f64(),
            longest.as_secs_f64() * 1e3,
            memory / 1_000_000
        );
        assert!(memory < MAX_MEMORY, "{attacks:?}: {memory} bytes");
        longest
    }
}

/// Attacks repeatedly: a disconnected attacker reconnects.
async fn keep_on(attack: Attack, target: SocketAddr, seed: u64, stop: Arc<AtomicBool>) {
    let mut round = 0;
    while !stop.load(Ordering::Relaxed) {
        round += 1;
        let outcome: Result<(), line::Thrown> = once(attack, target, seed * 1_000_003 + round).await;
        if outcome.is_err() {
            // The pause leaves enough of the machine for the test.
            sleep(Duration::from_millis(5)).await;
        }
    }
}

fn once(attack: Attack, target: SocketAddr, seed: u64) -> impl Future<Output = Result<(), line::Thrown>> + Send {
    attacks::run(attack, target, seed)
}

#[test]
fn honest_blocks_arrive_whatever_others_send() {
    let scene = Scene::new(&[]);
    let runtime = runtime();
    for attack in Attack::SENDING {
        scene.endure(&runtime, &[(attack, 8)]);
    }
    assert_eq!(scene.victim.stop(), Some(0), "it still stops as it should");
}

/// Attacks on memory: connections that occupy something and keep it.
#[test]
fn memory_stays_bounded_whatever_others_hold() {
    let scene = Scene::new(&[]);
    let runtime = runtime();
    for attack in Attack::HOLDING {
        scene.endure(&runtime, &[(attack, 110)]);
    }
    assert_eq!(scene.victim.stop(), Some(0), "it still stops as it should");
}

/// A peer with a valid chain of little work cannot make the node remember any of it.
#[test]
fn cheap_headers_are_not_kept() {
    let scene = Scene::new(&[]);
    let tip = *scene.honest.generate(holds::CHEAP_HEADERS + 160).last().unwrap();
    wait_for_tip(&[&scene.victim], tip);
    let tips = || scene.victim.call("getchaintips", &[]).as_array().unwrap().len();
    assert_eq!(tips(), 1);
    scene.endure(&runtime(), &[(Attack::HoldHeaders, 20)]);
    assert_eq!(tips(), 1, "no header of another chain is kept");
    assert_eq!(scene.victim.stop(), Some(0), "it still stops as it should");
}

/// The time that honest blocks take meanwhile, with a limit of a second. Run it manually on an idle machine:
/// `tests/system/run --release hostile:: -- --ignored --nocapture`.
#[test]
#[ignore = "measures"]
fn honest_blocks_arrive_within_a_second() {
    let scene = Scene::new(&[]);
    let runtime = runtime();
    let mut slowest = (Duration::ZERO, None);
    for attack in Attack::all() {
        for _ in 0..3 {
            let longest = scene.endure(&runtime, &[(attack, 20)]);
            slowest = slowest.max((longest, Some(attack)));
        }
    }
    eprintln!("the slowest block of all took {:.0} ms, under {:?}", slowest.0.as_secs_f64() * 1e3, slowest.1);
    assert!(slowest.0 < Duration::from_secs(1), "{slowest:?}");
}

#[test]
fn everything_at_once() {
    let scene = Scene::new(&[]);
    let runtime = runtime();
    let all: Vec<(Attack, usize)> = Attack::all().map(|attack| (attack, 10)).collect();
    scene.endure(&runtime, &all);
    assert_eq!(scene.victim.stop(), Some(0), "it still stops as it should");
}

/// A connection that sends nothing loses its slot, so that a full node can be reached again.
#[test]
fn slow_handshakes_free_their_slots() {
    let scene = Scene::new(&["--max-inbound", "30"]);
    let runtime = runtime();
    let target = scene.target();
    let held = runtime.block_on(async {
        let mut held = Vec::new();
        for number in 0..60_u64 {
            held.push(
                attacks::hold(if number % 2 == 0 { Attack::Silent } else { Attack::HalfHandshake }, target).await,
            );
        }
        held
    });
    let place = Place::new(&params());
    let late = place.start("late", &["--connect", &scene.victim.listen()]);
    wait_for("a late node gets in", || (late.peers() == 1).then_some(()));
    wait_for("the silent are gone", || runtime.block_on(async { attacks::all_closed(&held).await }).then_some(()));
    wait_for("nobody else is left", || (scene.victim.peers() == 2).then_some(()));
}

/// On a network with its own address groups, one address cannot open connections endlessly.
#[test]
fn connections_from_one_group_are_limited() {
    let place = Place::new(&params());
    let victim = place.start("victim", &["--address-groups", "all", "--max-inbound-per-group", "4"]);
    let runtime = runtime();
    let lines = runtime.block_on(async {
        let mut lines = Vec::new();
        for number in 0..12 {
            lines.push(line::Line::greeted(victim.file.listen, number).await);
        }
        lines
    });
    assert_eq!(lines.iter().filter(|line| line.is_ok()).count(), 4);
    wait_for("the four are in", || (victim.peers() == 4).then_some(()));
}
