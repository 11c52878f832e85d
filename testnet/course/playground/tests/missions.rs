//! Each mission is played in the simulator, and the nearest wrong thing does not count.

use serde_json::{Value, json};

use super::calls::Page;

const SECOND_MS: u64 = 1_000;

/// Missions that wait for luck need some blocks.
const LIMIT_MS: u64 = 20_000 * SECOND_MS;

/// A network in which nobody pays by chance.
struct Game {
    page: Page,
    now_ms: u64,
}

impl Game {
    fn new(seed: u32) -> Game {
        let settings = json!({ "seed": seed, "nodes": 4, "people": 3, "spacing_seconds": 5, "payments_a_minute": 0, "half_life_blocks": 0 });
        Game { page: Page::new(settings), now_ms: 0 }
    }

    fn run(&mut self, seconds: u64) {
        self.now_ms += seconds * SECOND_MS;
        self.page.run(self.now_ms);
    }

    #[track_caller]
    fn act(&mut self, control: Value) -> Value {
        self.page.control(control)
    }

    #[track_caller]
    fn pay(&mut self, from: &str, to: &str, node: &str) -> Value {
        self.act(json!({ "action": "pay", "from": from, "to": to, "amount": "2.5", "node": node }))["txid"].clone()
    }

    /// Gives the first two nodes a tenth of the hash rate of the others, and separates them.
    fn split(&mut self) {
        for node in ["node-1", "node-2"] {
            self.act(json!({ "action": "share", "node": node, "share": 10 }));
        }
        self.act(json!({ "action": "partition", "side": ["node-1", "node-2"] }));
    }

    #[track_caller]
    fn mission(&mut self, name: &str) -> Value {
        let state = self.page.state();
        let missions = state["missions"].as_array().expect("missions").clone();
        missions.into_iter().find(|mission| mission["name"] == name).expect(name)
    }

    #[track_caller]
    fn is_done(&mut self, name: &str) -> bool {
        let mission = self.mission(name);
        let is_done = mission["done_ms"].is_u64();
        let end = if is_done { "done" } else { "missing" };
        assert_eq!(mission["text_said"]["key"], format!("mission.{name}.{end}"));
        is_done
    }

    #[track_caller]
    fn wait(&mut self, what: &str, is_over: impl Fn(&mut Game) -> bool) {
        let end_ms = self.now_ms + LIMIT_MS;
        while !is_over(self) {
            assert!(self.now_ms < end_ms, "not within {} s: {what}", LIMIT_MS / SECOND_MS);
            self.run(1);
        }
    }

    /// Waits until a mission is done, and returns the values for its text.
    #[track_caller]
    fn wins(&mut self, name: &str) -> Value {
        self.wait(name, |game| game.is_done(name));
        let mission = self.mission(name);
        let text = mission["text"].as_str().expect("a text");
        assert!(text.ends_with(['.', '?']) && !text.contains(['{', '|']), "{text}");
        mission["text_said"]["values"].clone()
    }

    #[track_caller]
    fn height(&mut self) -> u64 {
        let state = self.page.state();
        let nodes = state["nodes"].as_array().expect("nodes").clone();
        nodes.iter().filter_map(|node| node["height"].as_u64()).max().expect("a height")
    }

    #[track_caller]
    fn grow(&mut self, blocks: u64) {
        let wanted = self.height() + blocks;
        self.wait("more blocks", |game| game.height() >= wanted);
    }
}

#[test]
fn a_payment_gets_three_blocks() {
    let mut game = Game::new(1);
    game.run(30);
    assert!(!game.is_done("pay"));
    game.pay("alice", "bob", "node-1");
    let values = game.wins("pay");
    assert_eq!(values, json!({ "from": "Alice", "to": "Bob", "amount": 2.5, "nodes": 4 }));
    game.wait("a block with it", |game| game.mission("three_blocks")["text_said"]["values"]["blocks"] == 1);
    assert!(!game.is_done("three_blocks"));
    assert_eq!(game.wins("three_blocks"), json!({ "blocks": 3 }));
}

#[test]
fn payments_of_chance_do_not_count() {
    let mut page = Page::new(json!({ "seed": 1, "nodes": 4, "spacing_seconds": 5, "payments_a_minute": 60 }));
    page.run(100 * SECOND_MS);
    let state = page.state();
    assert!(state["payments"].as_array().expect("payments").len() > 10);
    let done = |mission: &&Value| mission["done_ms"].is_u64() && mission["name"] != "fork";
    let missions = state["missions"].as_array().expect("missions");
    assert_eq!(missions.iter().find(done), None);
}

#[test]
fn payments_wait_for_paused_miners() {
    let mut game = Game::new(2);
    game.pay("alice", "bob", "node-1");
    game.run(1);
    assert!(!game.is_done("standstill"), "the miners work");
    game.grow(1);
    game.act(json!({ "action": "speed", "factor": 0 }));
    game.run(1);
    assert!(!game.is_done("standstill"), "nothing waits");
    for (from, to, node) in [("alice", "bob", "node-1"), ("bob", "carol", "node-3"), ("carol", "alice", "node-2")] {
        game.pay(from, to, node);
    }
    assert_eq!(game.wins("standstill"), json!({ "nodes": 4 }));
    assert!(!game.is_done("one_block"));
    game.act(json!({ "action": "speed", "factor": 1 }));
    assert_eq!(game.wins("one_block"), json!({ "payments": 3 }));
}

#[test]
fn only_an_ordered_block_without_payments_counts() {
    let mut game = Game::new(3);
    game.grow(2);
    assert!(!game.is_done("empty_block"), "nobody asked for these");
    game.pay("alice", "bob", "node-1");
    game.run(1);
    game.act(json!({ "action": "mine", "node": "node-1" }));
    assert!(!game.is_done("empty_block"), "it has the payment");
    let mined = game.act(json!({ "action": "mine", "node": "node-1" }));
    assert_eq!(game.wins("empty_block")["height"], mined["height"]);
}

#[test]
fn a_block_takes_a_detour() {
    let mut game = Game::new(4);
    game.split();
    game.grow(2);
    assert!(!game.is_done("detour"), "it did not reach all");
    game.act(json!({ "action": "heal" }));
    game.act(json!({ "action": "cut", "a": "node-1", "b": "node-2" }));
    assert_eq!(game.wins("detour")["links"], 1);
}

#[test]
fn a_node_misses_blocks() {
    let mut game = Game::new(5);
    game.act(json!({ "action": "kill", "node": "node-4" }));
    game.act(json!({ "action": "start", "node": "node-4" }));
    game.grow(4);
    assert!(!game.is_done("late_node"), "it missed nothing");
    game.act(json!({ "action": "kill", "node": "node-4" }));
    game.grow(5);
    assert!(!game.is_done("late_node") && !game.is_done("lone_node"), "it does not run");
    game.act(json!({ "action": "start", "node": "node-4" }));
    assert_eq!(game.wins("late_node"), json!({ "node": 4, "blocks": 5 }));
    game.act(json!({ "action": "partition", "side": ["node-4"] }));
    assert_eq!(game.wins("lone_node"), json!({ "node": 4, "blocks": 3 }));
}

#[test]
fn a_split_network_loses_a_payment_and_finds_it_again() {
    let mut game = Game::new(6);
    game.grow(1);
    game.split();
    let paid = game.pay("alice", "bob", "node-1");
    game.wins("one_history");
    assert!(game.is_done("fork"));
    assert!(!game.is_done("lasting_fork") && !game.is_done("heal"), "the fork is too short, and goes on");
    let values = game.wins("lasting_fork");
    assert!(values["blocks"] == 3 && values["more"].as_u64() > Some(3), "{values}");
    assert!(!game.is_done("heal") && !game.is_done("lost_and_found"));
    game.act(json!({ "action": "heal" }));
    assert_eq!(game.wins("heal")["blocks"], 3);
    game.wins("lost_and_found");
    game.grow(3);
    assert!(!game.is_done("bob_loses"), "the payment {paid} came back");
}

#[test]
#[ignore = "long"]
fn a_payment_of_the_stronger_side_keeps_its_block() {
    let mut game = Game::new(7);
    game.split();
    game.pay("bob", "alice", "node-3");
    game.wins("lasting_fork");
    game.act(json!({ "action": "heal" }));
    game.wins("heal");
    game.grow(3);
    assert!(!game.is_done("lost_and_found"));
}

#[test]
fn bob_loses_a_coin_that_is_spent_on_both_sides() {
    let mut game = Game::new(8);
    game.split();
    game.pay("alice", "bob", "node-1");
    game.pay("alice", "carol", "node-3");
    game.wins("lasting_fork");
    assert!(!game.is_done("bob_loses"));
    game.act(json!({ "action": "heal" }));
    game.wins("bob_loses");
    assert!(!game.is_done("lost_and_found") && !game.is_done("double_spend"));
}

#[test]
#[ignore = "long"]
fn hash_rates_decide_who_finds_blocks() {
    let mut game = Game::new(9);
    game.grow(20);
    assert!(!game.is_done("majority") && !game.is_done("lucky_miner"), "all are equal");
    game.act(json!({ "action": "share", "node": "node-2", "share": 40 }));
    game.act(json!({ "action": "mine", "node": "node-2", "blocks": 3 }));
    game.run(1);
    assert!(!game.is_done("lucky_miner"), "that was no luck");
    assert_eq!(game.wins("lucky_miner")["percent"], 11.8);
    assert!(!game.is_done("majority"));
    game.act(json!({ "action": "share", "node": "node-3", "share": 2_000 }));
    let values = game.wins("majority");
    assert!(values["node"] == 3 && values["blocks"].as_u64() > Some(5), "{values}");
}

#[test]
fn attacks_fail_or_undo_a_payment() {
    let mut game = Game::new(10);
    game.act(json!({ "action": "attack", "share": 0.05, "confirmations": 3 }));
    game.wins("failed_attack");
    assert!(!game.is_done("double_spend") && !game.is_done("bob_loses"));
    game.act(json!({ "action": "attack", "share": 0.9, "confirmations": 1 }));
    game.wins("bob_loses");
    assert!(!game.is_done("double_spend"), "one block is not enough");
    game.act(json!({ "action": "attack", "share": 0.8, "confirmations": 3 }));
    let values = game.wins("double_spend");
    assert!(values["blocks"].as_u64() >= Some(3) && values["own"].as_u64() > values["honest"].as_u64(), "{values}");
}

#[test]
fn a_surrounded_node_believes_an_attacker() {
    let mut game = Game::new(11);
    game.act(json!({ "action": "eclipse", "node": "node-3" }));
    game.wait("the first block", |game| game.mission("eclipse")["text_said"]["values"]["blocks"] == 1);
    assert!(!game.is_done("eclipse"));
    assert_eq!(game.wins("eclipse")["blocks"], 2);
}

#[test]
#[ignore = "long"]
fn a_selfish_miner_needs_many_blocks() {
    let mut game = Game::new(12);
    game.act(json!({ "action": "selfish", "share": 0.45 }));
    game.run(60);
    assert!(!game.is_done("selfish"));
    let values = game.wins("selfish");
    assert!(values["blocks"].as_u64() >= Some(100) && values["percent"].as_f64() > Some(45.0), "{values}");
}

#[test]
fn what_a_link_repeats_does_not_count() {
    let mut game = Game::new(13);
    game.pay("alice", "bob", "node-1");
    game.wins("pay");
    game.wins("three_blocks");
    let link = game.page.ask(json!({ "link": {} }))["link"].clone();
    game.page.ask(json!({ "open": link }));
    game.page.run(game.now_ms);
    game.run(20);
    assert!(!game.is_done("pay") && !game.is_done("three_blocks"));
    game.pay("alice", "bob", "node-1");
    game.wins("pay");
}

#[test]
fn a_reopened_mission_needs_a_new_deed() {
    let mut game = Game::new(1);
    game.pay("alice", "bob", "node-1");
    game.wins("pay");
    game.act(json!({ "action": "reopen", "missions": ["pay"] }));
    game.run(10);
    assert!(!game.is_done("pay"));
    game.pay("alice", "carol", "node-1");
    assert_eq!(game.wins("pay")["to"], "Carol");
}
