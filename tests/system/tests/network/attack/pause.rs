//! The pause of all miners, in races whose blocks the test mines. The miners are so slow that they find none.

use std::fs;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tally_control_room::access;
use tally_net::files::Layout;
use tally_net::network::{Settings, State};
use tally_net::nodes::patient_client;
use tally_process::system::End;
use tally_rpc::client::{Auth, Client};
use tally_system::network::{Net, PATIENCE, outcome, testnet, until};
use tally_testnet_core::controls::Action;
use tempfile::TempDir;

use super::facts::{Facts, assert_says, record};
use super::lesson::Lesson;
use crate::network::laptop::Suspended;

/// Each honest node's limit, in H/s.
fn limits(layout: &Layout) -> Vec<f64> {
    let nodes = State::of_running(layout).expect("it runs").nodes;
    nodes.iter().map(|node| limit(&patient_client(layout, node).expect("it is up"))).collect()
}

fn limit(client: &Client) -> f64 {
    client.mining_info().expect("an answer").miner.and_then(|miner| miner.limit).expect("a limited miner")
}

fn attackers_node(layout: &Layout) -> Client {
    let cookie = Layout::open(Some(&layout.attackers_dir())).expect("it is there").cookie("node-1");
    Client::new(record(layout)["node"]["rpc"].as_str().expect("an address"), Auth::CookieFile(cookie))
}

#[track_caller]
fn assert_nobody_mines(layout: &Layout) {
    assert_eq!(limits(layout).iter().sum::<f64>(), 0.0);
    assert_eq!(limit(&attackers_node(layout)), 0.0);
}

/// A network of 1 H/s, whose blocks take a million hashes.
struct SlowNet {
    net: Net,
    dir: TempDir,
}

impl SlowNet {
    fn up(options: &[&str]) -> SlowNet {
        let dir = tempfile::tempdir().expect("a directory");
        let net =
            Net::up(dir.path(), &[&["--hashrate", "1", "--made-for", "50k", "--spacing", "20"], options].concat());
        SlowNet { net, dir }
    }

    /// Returns when Bob waits for one confirmation.
    fn start_race(&self, options: &str) -> Lesson {
        let mut lesson = Lesson::start(self.dir.path(), &format!("--dir . --confirmations 1 {options}"));
        lesson.answer("Alice pays");
        lesson.sees("sees 0 of 1");
        lesson
    }

    /// Returns when Alice leads by 2 blocks against 1, and waits for Enter.
    fn race_until_she_leads(&self) -> Lesson {
        let mut lesson = self.start_race("");
        self.alice_mines(2);
        self.node_mines(0, 1);
        lesson.answer("Bob ships");
        lesson.sees("Enter: Alice publishes");
        lesson
    }

    fn settings(&self) -> Settings {
        Settings::of_existing(&self.net.layout).expect("settings")
    }

    fn alice_mines(&self, blocks: u32) {
        for _ in 0..blocks {
            attackers_node(&self.net.layout).generate_one(PATIENCE, &self.settings().alice).expect("a block");
        }
    }

    fn node_mines(&self, node: usize, blocks: u32) {
        for _ in 0..blocks {
            self.net.client(node).generate_one(PATIENCE, &self.settings().miner).expect("a block");
        }
    }

    fn wait_for_limits(&self, expected: &[f64]) {
        until("the miners have these limits", || (limits(&self.net.layout) == expected).then_some(()));
    }

    /// A ban keeps her blocks from the only honest node, which finds a block after she has compared the branches.
    fn publish_without_a_decision(&self) -> Lesson {
        let mut lesson = self.race_until_she_leads();
        self.net.client(0).ban("127.0.0.1", 3_600).expect("banned");
        lesson.answer("Alice publishes");
        lesson.sees("2 blocks, published");

        self.node_mines(0, 1);
        self.wait_for_limits(&[1.0]);
        until("she mines again", || (limit(&attackers_node(&self.net.layout)) > 0.0).then_some(()));
        lesson
    }
}

#[test]
fn an_honest_block_at_publishing_resumes_the_race() {
    let slow = SlowNet::up(&["--nodes", "2"]);
    let net = &slow.net;
    let mut lesson = slow.race_until_she_leads();
    assert_nobody_mines(&net.layout);

    assert!(access::ask(&net.layout, &Action::GoOn {}).is_err(), "the page continues a terminal's attack");
    assert_eq!(record(&net.layout)["waits_for"], json!(null));

    // Bob's node does not learn of this block.
    net.in_sync();
    net.control(&["cut", "node-1", "node-2"]);
    slow.node_mines(1, 1);
    lesson.answer("Alice publishes");
    slow.wait_for_limits(&[0.5, 0.5]);
    assert_eq!(record(&net.layout)["phase"], "shipped");

    net.control(&["heal"]);
    net.in_sync();
    slow.alice_mines(1);
    lesson.answer("end");

    let screen = lesson.last_screen();
    let facts = Facts::of_checked_win(net);
    assert_eq!([facts.hers, facts.dropped], [3, 2]);
    facts.check_picture(&screen);
    assert_says(&screen, &["DOUBLE SPEND: Bob has shipped the goods", "no number of confirmations is safe"]);
    slow.wait_for_limits(&[0.5, 0.5]);
}

#[test]
fn blocks_after_an_undecided_publishing_are_counted() {
    let slow = SlowNet::up(&["--nodes", "1", "--no-web"]);
    let mut lesson = slow.publish_without_a_decision();

    slow.alice_mines(2);
    slow.net.client(0).unban("127.0.0.1").expect("unbanned");
    lesson.answer("end");

    let screen = lesson.last_screen();
    let facts = Facts::of_checked_win(&slow.net);
    assert_eq!([facts.hers, facts.dropped], [4, 2]);
    facts.check_picture(&screen);
}

#[test]
fn an_outside_miner_may_still_beat_her() {
    let slow = SlowNet::up(&["--nodes", "1", "--no-web"]);
    let mut lesson = slow.publish_without_a_decision();

    slow.node_mines(0, 1);
    slow.net.client(0).unban("127.0.0.1").expect("unbanned");
    lesson.answer("end");

    let screen = lesson.last_screen();
    let verdict = "NO DOUBLE SPEND: the others found more blocks while Alice published hers.";
    assert_says(&screen, &["honest: 3 blocks", "attacker: 2 blocks, dropped", "Alice -100 lost 2", verdict]);
    assert!(!screen.contains("unlucky"), "the theory has no such ending:\n{screen}");
}

#[test]
fn a_loss_has_the_figures_of_both_nodes() {
    let slow = SlowNet::up(&["--nodes", "1", "--no-web"]);
    let mut lesson = slow.start_race("--share 30% --give-up 3");
    slow.alice_mines(1);
    slow.node_mines(0, 4);
    lesson.answer("Bob ships");
    lesson.answer("end");

    let lines = [
        "#0 ┬─pay──■─■─■─■ honest: 4 blocks (70 % of the hash rate) └─back─✗ attacker: 1 block, dropped (30 %)",
        "Alice -50 lost 1 block reward Bob 0 keeps the payment",
        "NO DOUBLE SPEND: Alice is 3 blocks behind and gives up.",
        "Against 30 %, Bob needs 32 confirmations",
    ];
    assert_says(&lesson.last_screen(), &lines);
    slow.wait_for_limits(&[1.0]);
}

#[test]
fn a_slow_miner_is_not_called_unlucky() {
    let slow = SlowNet::up(&["--nodes", "1", "--no-web"]);
    let hashes = |node: &Client| node.mining_info().expect("an answer").miner.expect("a miner").hashes;
    let mut lesson = Lesson::start(slow.dir.path(), "--dir . --share 90% --confirmations 1 --give-up 5");
    lesson.sees("Enter: Alice pays");

    let honest = slow.net.client(0);
    let before = hashes(&honest);
    lesson.answer("Alice pays");
    lesson.sees("sees 0 of 1");
    slow.node_mines(0, 1);
    lesson.answer("Bob ships");
    lesson.sees("so he ships");

    // She computes about half of the hashes, as on a computer that is too busy for more.
    let attacker = attackers_node(&slow.net.layout);
    until("she mines again", || (limit(&attacker) > 0.0).then_some(()));
    let limit_both = |rate| [&honest, &attacker].map(|node| node.set_mining_limit(Some(rate)).expect("limited"));
    limit_both(1_000.0);
    until("there is enough to measure", || (hashes(&honest) > before + 1_000).then_some(()));
    limit_both(0.0);

    slow.node_mines(0, 6);
    lesson.sees("Enter: end");
    let percent = 100.0 * hashes(&attacker) as f64 / (hashes(&attacker) + hashes(&honest) - before) as f64;
    lesson.answer("end");

    let screen = lesson.last_screen();
    assert!(!screen.contains("unlucky"), "{screen}");
    let told = &record(&slow.net.layout)["verdict"]["luck_said"]["values"]["measured"];
    assert!((told.as_f64().expect("a number") - percent).abs() < 1.0, "{told} is not {percent}");
    assert_says(&screen, &[format!("Alice computed {told} % of all hashes, not 90 %.")]);
}

#[test]
fn a_killed_attack_leaves_the_speeds_unchanged() {
    let slow = SlowNet::up(&["--nodes", "2", "--no-web"]);
    // Without a control room, this is the way to change a speed.
    slow.net.client(1).set_mining_limit(Some(0.125)).expect("limited");

    let lesson = slow.race_until_she_leads();
    assert_nobody_mines(&slow.net.layout);
    lesson.signal(End::Kill);
    slow.wait_for_limits(&[0.5, 0.125]);

    let (_, _, notes) = outcome(testnet(["status", "--dir"]).arg(slow.dir.path()));
    assert!(!notes.contains("attack"), "{notes}");
    assert_eq!(outcome(testnet(["down", "--delete", "--yes", "--dir"]).arg(slow.dir.path())).0, 0);
    assert!(!slow.net.layout.attackers_dir().exists());
}

#[test]
fn controls_take_effect_after_an_interrupted_pause() {
    let slow = SlowNet::up(&["--nodes", "2"]);
    let mut lesson = slow.race_until_she_leads();

    assert_eq!(slow.net.control(&["speed", "0.5"])["attack_waits"], true);
    slow.net.control(&["limit", "node-1", "2"]);
    slow.net.control(&["restart", "node-2"]);
    assert_nobody_mines(&slow.net.layout);

    lesson.signal(End::Ask);
    let screen = lesson.last_screen();
    assert_says(&screen, &["Bob keeps the payment, which has 1 confirmation. error: interrupted"]);
    slow.wait_for_limits(&[1.0, 0.25]);
}

#[test]
fn a_hanging_node_does_not_stop_the_pause() {
    let slow = SlowNet::up(&["--nodes", "2", "--no-web"]);
    let mut lesson = slow.start_race("");
    slow.wait_for_limits(&[0.5, 0.5]);

    let pid = slow.net.report["nodes"][1]["pid"].as_i64().and_then(|pid| Pid::from_raw(pid.try_into().ok()?));
    let send = |signal| kill_process(pid.expect("it runs"), signal).expect("sent");
    send(Signal::STOP);
    slow.node_mines(0, 1);

    let both = [slow.net.client(0), attackers_node(&slow.net.layout)];
    until("both sides pause", || both.iter().all(|node| limit(node) == 0.0).then_some(()));

    send(Signal::CONT);
    slow.wait_for_limits(&[0.0, 0.0]);
    lesson.answer("Bob ships");
    slow.wait_for_limits(&[0.5, 0.5]);

    lesson.signal(End::Ask);
    lesson.last_screen();
}

#[test]
fn she_never_mines_alone_while_up_is_suspended() {
    let slow = SlowNet::up(&["--nodes", "1", "--no-web"]);
    let mut lesson = Lesson::start(slow.dir.path(), "--dir .");
    lesson.sees("Enter: Alice pays");
    // On a busy disk, `up` may still be writing this.
    until("the pause is saved", || (slow.net.status()["state"]["mining"]["kind"] == "held_by_attack").then_some(()));

    let up = Suspended::new(slow.net.pid());
    lesson.answer("Alice pays");
    lesson.sees("The miners stay paused");
    assert_nobody_mines(&slow.net.layout);

    drop(up);
    slow.wait_for_limits(&[1.0]);

    // The next pause begins only after the attack has stopped waiting for it.
    let up = Suspended::new(slow.net.pid());
    slow.node_mines(0, 3);
    lesson.sees("Enter: Bob ships");
    drop(up);
    until("she pauses too", || (limit(&attackers_node(&slow.net.layout)) == 0.0).then_some(()));

    lesson.signal(End::Ask);
    lesson.last_screen();
}

#[test]
fn its_own_network_pauses_for_enter() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut lesson = Lesson::start(dir.path(), "--nodes 2 --hashrate 50k --spacing 0.5 --confirmations 1");
    lesson.answer("Alice pays");
    lesson.sees("Enter: Bob ships");

    let network = fs::read_dir(dir.path()).expect("readable").next().expect("a network").expect("readable").path();
    assert_nobody_mines(&Layout::open(Some(&network)).expect("it is there"));

    lesson.signal(End::Ask);
    lesson.last_screen();
    super::assert_nothing_is_left(dir.path());
}
