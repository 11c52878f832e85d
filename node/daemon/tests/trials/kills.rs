//! The program is killed at random moments, and at chosen points between any two disk operations: while it mines, while
//! it synchronises, in a reorganisation, or while it rebuilds its index. The next start is killed too, while it
//! recovers. Then it must restart without help, have every block that it had acknowledged, and reach the right tip with
//! the right coins.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tally_node_core::chain::Chain;
use tally_node_core::testing::params;
use tally_node_core::testing::{TestChain, add_block, now};
use tally_node_store::system::failpoint::{NAMES, VARIABLE};
use tally_node_store::{Store, StoreConfig};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode, wait_for, wait_for_tip};

use crate::Outcome;
use crate::numbers::Numbers;
use crate::stage::{Payer, copy, copy_for_another, grow};
use crate::truth::Truth;

/// The outcomes that must not happen.
pub const BAD: [&str; 5] = ["lost what it had acknowledged", "wrong tip", "wrong coins", "dead", "hangs"];

/// The number of blocks in the common part, in the short branch above it, and in the long one.
const COMMON: u32 = 8;
const SHORT: u32 = 10;
const LONG: u32 = 20;

/// The number of blocks after which a miner is killed at the latest.
const MINED: u32 = 12;

/// The latest random kill after the start, in milliseconds: about when a small task is finished on a busy machine. An
/// idle one needs a tenth of that, so early moments are chosen more often: each doubling of the time is equally likely.
const LATEST_MS: u64 = 900;
const DOUBLINGS: u64 = 6;

/// The points of the second kill. A start that passes none of them is killed when it answers.
const RECOVERY: [&str; 7] = [
    "blocks.sync.before",
    "undo.sync.after",
    "flat.cut",
    "index.commit.before",
    "index.commit.inside",
    "index.commit.after",
    "recover.after",
];

/// The maximum number of visits to a point before the kill. A node that catches up collects many blocks for one flush.
fn visits(scene: Scene, point: &str) -> u64 {
    match point {
        _ if matches!(scene, Scene::Sync | Scene::Reorganisation | Scene::Reindex) => 2,
        _ if ["rebuild.", "mark.", "recover.", "undo.delete"].iter().any(|name| point.starts_with(name)) => 1,
        _ if point.starts_with("file.") || point == "index.delete" => 3,
        _ => 10,
    }
}

/// The node's task when it is killed.
#[derive(Clone, Copy, Debug)]
enum Scene {
    Mining,
    Sync,
    Reorganisation,
    Reindex,
    Repair,
}

const SCENES: [Scene; 5] = [Scene::Mining, Scene::Sync, Scene::Reorganisation, Scene::Reindex, Scene::Repair];

impl Scene {
    /// Whether a failpoint can be reached during this task.
    fn passes(self, point: &str) -> bool {
        let of_repair = ["rebuild.", "undo.delete", "index.delete"].iter().any(|name| point.starts_with(name));
        match self {
            Self::Mining | Self::Sync | Self::Reorganisation => {
                !of_repair && !["mark.", "flat.", "migrate."].iter().any(|name| point.starts_with(name))
            }
            Self::Reindex => of_repair || point.starts_with("undo.a") || point.starts_with("index."),
            Self::Repair => of_repair || point.starts_with("mark.") || point.starts_with("index."),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Mining => "mining",
            Self::Sync => "synchronising",
            Self::Reorganisation => "reorganising",
            Self::Reindex => "reindex",
            Self::Repair => "repairing itself",
        }
    }
}

/// What all kills have in common.
pub struct Stage {
    place: Place,
    /// A node on the longer branch, and its answers.
    long: TestNode,
    truth: Truth,
}

impl Stage {
    pub fn new() -> Self {
        let place = Place::new(&params());
        let node = place.start("short", &[]);
        let mut payer = Payer::new(0);
        grow(&node, &mut payer, COMMON);
        assert_eq!(node.stop(), Some(0));
        copy_for_another(&place.data_dir("short"), &place.data_dir("long"));
        let node = place.start("short", &[]);
        grow(&node, &mut payer, SHORT);
        assert_eq!(node.stop(), Some(0));
        let long = place.start("long", &[]);
        grow(&long, &mut Payer::new(1), LONG);
        let truth = Truth::of(&long).unwrap();
        // A copy of the long branch, for tasks without peers.
        let copied = place.start("rest", &["--connect", &long.listen()]);
        wait_for_tip(&[&copied], truth.tip);
        assert_eq!(copied.stop(), Some(0));
        Self { place, long, truth }
    }

    /// Kills once, and returns the outcome.
    pub fn kill(&self, seed: u64, number: u32) -> Outcome {
        let mut numbers = Numbers::of(seed, number);
        let scene = SCENES[number as usize % SCENES.len()];
        let at_point = numbers.below(2) == 0;
        let moment = if at_point {
            let points: Vec<&'static str> = NAMES.into_iter().filter(|name| scene.passes(name)).collect();
            let point = *numbers.choose(&points);
            Moment::Point(point, 1 + numbers.below(visits(scene, point)))
        } else {
            let latest = LATEST_MS >> numbers.below(DOUBLINGS);
            Moment::After(Duration::from_millis(numbers.below(latest)))
        };
        let repair_at = 1 + numbers.below(u64::from(MINED));
        let second_point = *numbers.choose(&RECOVERY);
        let what = format!("{}: {moment:?}, then {second_point}", scene.name());
        let name = format!("victim-{number}");
        let victim = Victim { stage: self, name: name.clone(), moment, repair_at, second_point };
        let outcome = match scene {
            Scene::Mining => victim.mines(),
            Scene::Repair => victim.repairs_itself(),
            Scene::Sync => victim.catches_up(None),
            Scene::Reorganisation => victim.catches_up(Some("short")),
            Scene::Reindex => victim.reindexes(),
        };
        match outcome {
            Ok(word) => {
                let _ = std::fs::remove_dir_all(self.place.data_dir(&name));
                Outcome { word, what, is_bad: false, why: String::new() }
            }
            Err((word, why)) => Outcome { word, what, is_bad: true, why },
        }
    }
}

/// The moment of the kill.
#[derive(Clone, Copy, Debug)]
enum Moment {
    /// At this visit to a failpoint.
    Point(&'static str, u64),
    /// This long after the start.
    After(Duration),
}

type Verdict = Result<&'static str, (&'static str, String)>;

/// A node that is killed.
struct Victim<'a> {
    stage: &'a Stage,
    name: String,
    moment: Moment,
    /// For a node that is to repair itself: the commit at which its store finds damage.
    repair_at: u64,
    /// The failpoint at which the next start is killed.
    second_point: &'static str,
}

impl Victim<'_> {
    fn directory(&self) -> PathBuf {
        self.stage.place.data_dir(&self.name)
    }

    fn begin_with(&self, template: &str) {
        copy(&self.stage.place.data_dir(template), &self.directory());
    }

    /// The environment of the run that is killed.
    fn points(&self, more: &str) -> String {
        match self.moment {
            Moment::Point(name, visit) => format!("{name}=kill@{visit},{more}"),
            Moment::After(_) => more.to_owned(),
        }
    }

    /// Starts the run that is killed, with a timer if it is to be killed after a certain time.
    fn start_doomed(&self, options: &[&str], points: &str) -> TestNode {
        let node = TestNode::spawn_with(&self.stage.place, &self.name, options, &[(VARIABLE, points)]);
        if let Moment::After(pause) = self.moment {
            let pid = node.pid();
            std::thread::spawn(move || {
                std::thread::sleep(pause);
                end(pid);
            });
        }
        node
    }

    /// Lets one more start fail, and returns the start after that.
    fn restart(&self, options: &[&str]) -> TestNode {
        let points = format!("{}=kill", self.second_point);
        let mut node = TestNode::spawn_with(&self.stage.place, &self.name, &[], &[(VARIABLE, &points)]);
        node.try_wait_until_it_answers();
        node.kill();

        self.stage.place.start(&self.name, options)
    }

    fn mines(&self) -> Verdict {
        self.begin_with("short");
        let node = self.start_doomed(&[], &self.points(""));
        let (told, was_hit) = self.mine_until_dead(node, false);
        self.judge_alone(&told)?;
        Ok(word(was_hit))
    }

    fn repairs_itself(&self) -> Verdict {
        self.begin_with("short");
        let node = self.start_doomed(&[], &self.points(&format!("index.commit.before=damage@{}", self.repair_at)));
        let (told, was_hit) = self.mine_until_dead(node, true);
        self.judge_alone(&told)?;
        Ok(word(was_hit))
    }

    /// Mines until the node dies, or at most [`MINED`] blocks, and then kills it. Returns the acknowledged blocks, and
    /// whether it died before that. During a repair the node refuses calls, so they are repeated.
    fn mine_until_dead(&self, mut node: TestNode, repairs: bool) -> (Vec<BlockHash>, bool) {
        let mut told = Vec::new();
        if !node.try_wait_until_it_answers() {
            return (told, true);
        }
        let mut payer = Payer::found_on(&node);
        let begun = Instant::now();
        while told.len() < MINED as usize && node.is_running() {
            match payer.as_mut().map(|payer| payer.pay_and_mine(&node)) {
                Some(Ok(hash)) => told.push(hash),
                _ if repairs && begun.elapsed() < Duration::from_secs(20) => {
                    std::thread::sleep(Duration::from_millis(20));
                    // It is unknown whether the last payment was accepted.
                    payer = Payer::found_on(&node);
                }
                _ => break,
            }
        }
        let was_dead = !node.is_running();
        node.kill();
        (told, was_dead)
    }

    fn catches_up(&self, template: Option<&str>) -> Verdict {
        if let Some(template) = template {
            self.begin_with(template);
        }
        let listen = self.stage.long.listen();
        let options = ["--connect", listen.as_str()];
        let mut node = self.start_doomed(&options, &self.points(""));
        let mut highest = None;
        if node.try_wait_until_it_answers() {
            let tip = self.stage.truth.tip;
            let begun = Instant::now();
            while node.is_running() && begun.elapsed() < Duration::from_secs(20) {
                let Ok(now) = node.client.best_block_hash() else { break };
                highest = Some(now);
                if now == tip {
                    break;
                }
                std::thread::sleep(Duration::from_millis(1));
            }
        }
        let was_dead = !node.is_running();
        node.kill();
        let again = self.restart(&options);
        if let Some(told) = highest {
            // It may have left the chain since, but the node must have it, with its body.
            let known = again.try_call("getblock", &[serde_json::json!(told), serde_json::json!(0)]);
            known.map_err(|error| (BAD[0], format!("block {told}: {error}\n{}", again.log())))?;
        }
        wait_for("the victim catches up", || {
            (again.client.best_block_hash().ok()? == self.stage.truth.tip).then_some(())
        });
        self.compare(again)?;
        Ok(word(was_dead))
    }

    fn reindexes(&self) -> Verdict {
        self.begin_with("rest");
        let points = self.points("");
        let mut child = tally_testing::node::program()
            .arg("reindex")
            .args(self.stage.place.location(&self.name))
            .env(VARIABLE, points)
            .stdin(std::process::Stdio::null())
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null())
            .spawn()
            .unwrap();
        if let Moment::After(pause) = self.moment {
            std::thread::sleep(pause / 4);
            // It may have ended.
            let _ = child.kill();
        }
        let was_dead = !child.wait().unwrap().success();
        // No help is needed: the node finishes its task while it runs.
        let again = self.restart(&[]);
        wait_for("the rest is connected", || {
            (again.client.best_block_hash().ok()? == self.stage.truth.tip).then_some(())
        });
        self.compare(again)?;
        Ok(word(was_dead))
    }

    /// After a restart, the node gives the same answers as the one that was never killed.
    fn compare(&self, node: TestNode) -> Result<(), (&'static str, String)> {
        let found = Truth::of(&node).map_err(|error| ("dead", format!("{error}\n{}", node.log())))?;
        let truth = &self.stage.truth;
        if let Some(difference) = truth.difference(&found) {
            let word = if truth.tip == found.tip { "wrong coins" } else { "wrong tip" };
            return Err((word, difference));
        }
        match node.stop() {
            Some(0) => Ok(()),
            code => Err(("dead", format!("it ended with {code:?}"))),
        }
    }

    /// The node's chain has every acknowledged block, and its coins are the ones that a chain in memory gets from the
    /// same blocks.
    fn judge_alone(&self, told: &[BlockHash]) -> Result<(), (&'static str, String)> {
        let node = self.restart(&[]);
        assert_eq!(node.stop(), Some(0));
        let config = StoreConfig::new(self.directory(), params().genesis_hash());
        let opened = Store::open(&config).map_err(|error| ("dead", error.to_string()))?;
        if let Some(reason) = opened.rebuild {
            return Err(("wrong coins", format!("after a clean stop the index is bad: {reason}")));
        }
        opened.store.check_index().map_err(|error| ("wrong coins", error.to_string()))?;
        opened.store.check_bodies(|_, _| {}).map_err(|error| ("wrong coins", error.to_string()))?;
        let mut chain = Chain::open(params(), Box::new(opened.store)).map_err(|error| ("dead", error.to_string()))?;
        while chain.activation_pending() {
            chain.activate().map_err(|error| ("dead", error.to_string()))?;
        }
        if let Some(lost) = told.iter().find(|hash| !chain.is_active(hash)) {
            return Err((
                BAD[0],
                format!("block {lost} was acknowledged, and the tip is {}", chain.tip().height.get()),
            ));
        }
        if chain.tip().height < Height::new(COMMON + SHORT) {
            return Err((BAD[0], format!("the tip is {}", chain.tip().height.get())));
        }
        let mut fresh = TestChain::new();
        for height in 1..=chain.tip().height.get() {
            let hash = chain.block_at(Height::new(height)).unwrap();
            let block = chain.block(&hash).unwrap().unwrap();
            add_block(&mut fresh.chain, Arc::clone(&block), clock()).unwrap();
            fresh.store_changes();
        }
        if fresh.chain.tip().hash != chain.tip().hash {
            return Err(("wrong tip", "the blocks lead elsewhere".to_owned()));
        }
        if fresh.chain.coin_stats() != chain.coin_stats() {
            return Err(("wrong coins", format!("{:?}, not {:?}", chain.coin_stats(), fresh.chain.coin_stats())));
        }
        Ok(())
    }
}

/// Later than any block of the trials, which are mined by real nodes.
fn clock() -> tally_primitives::units::Timestamp {
    tally_node::machine::clock::now().max(now())
}

fn word(was_dead: bool) -> &'static str {
    if was_dead { "killed and sound" } else { "killed when it had done and sound" }
}

/// `kill -9`. The process may have ended already.
fn end(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        let _ = kill_process(pid, Signal::KILL);
    }
}
