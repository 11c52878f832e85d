//! What the page shows of an attack. `network/attack/` checks what the attack does to the nodes.

use serde_json::{Value, json};
use tally_control_room::access;
use tally_primitives::params::Params;
use tally_process::system::End;
use tally_system::sight::{SIZES, everything_is_in_sight};
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::controls::Action;

use super::room::RoomPage;
use crate::network::attack::lesson::Lesson;

/// An attack's record, as `testnet attack` writes it.
fn story(phase: &str, seen: u64, honest: u64, attacker: u64) -> Value {
    let id = |digit: &str| digit.repeat(64);
    json!({
        "phase": phase, "share": 0.6, "confirmations": 2, "give_up_at": 10, "started_ms": 1_700_000_000_000_u64,
        "fork_height": 0, "fork_hash": id("0"), "payment": id("a"), "conflict": id("b"), "confirmations_seen": seen,
        "honest_blocks": honest, "attacker_blocks": attacker, "blocks": [],
        "node": { "name": "attacker", "rpc": "http://127.0.0.1:1" },
        "story": [format!("Now it is {phase}: <script>alert(1)</script>")], "probability_by_theory": 1.0, "verdict": null,
    })
}

/// Reports it to the room, as the attack does.
fn write(room: &RoomPage, attack: &Value) {
    ureq::post(format!("{}/api/attack", room.web))
        .header("x-tally-token", &room.token)
        .send_json(attack)
        .expect("an answer");
}

#[test]
fn the_page_shows_each_phase() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.show("details");
    assert_eq!(room.browser.eval("document.getElementById('race').hidden"), true);
    let phases = [
        ("preparing", 0, 0, 0),
        ("paying", 0, 0, 0),
        ("mining", 1, 1, 2),
        ("shipped", 2, 2, 2),
        ("publishing", 2, 2, 3),
    ];
    for (phase, seen, honest, attacker) in phases {
        write(&room, &story(phase, seen, honest, attacker));
        room.sees(phase, || room.browser.eval("document.getElementById('race').dataset.phase") == phase);
        assert_eq!(room.browser.eval("document.querySelector('#phases [aria-current]').dataset.phase"), phase);
        assert_eq!(room.browser.count("#honest-lane .step"), usize::try_from(honest).expect("small"));
        assert_eq!(room.browser.count("#attacker-lane .step"), usize::try_from(attacker).expect("small"));
        assert!(room.browser.texts("#story li")[0].ends_with("<script>alert(1)</script>"), "text stays text");
        assert_eq!(room.browser.count("main script"), 0);
    }
    let mut done = story("done", 2, 2, 3);
    let mut race: AttackState = serde_json::from_value(story("publishing", 2, 2, 3)).expect("a record");
    done["verdict"] = json!(race.conclude("node-1", Some(2), 12.5, &Params::devnet()));
    write(&room, &done);
    room.sees("the verdict", || room.browser.eval("document.getElementById('verdict').hidden") == false);
    let verdict = &room.browser.texts("#verdict")[0];
    assert!(verdict.starts_with("Double spend: ") && verdict.contains("discarded 2 blocks"), "{verdict}");
    room.browser.no_complaints();
}

const PHASES: [&str; 6] = ["preparing", "paying", "mining", "shipped", "publishing", "done"];

/// The latest record of the running attack.
fn written(room: &RoomPage) -> Value {
    let text = std::fs::read(room.dir().join("attack.json")).expect("the attack writes it");
    serde_json::from_slice(&text).expect("JSON")
}

/// The place in [`PHASES`] of the phase that the page shows.
fn phase(room: &RoomPage) -> usize {
    let shown = room.browser.eval("document.getElementById('race').dataset.phase ?? ''");
    PHASES.iter().position(|phase| shown == *phase).unwrap_or(0)
}

/// Starts the attack from the page. Also records all phases that the page shows, because some are short.
fn start(room: &RoomPage, share: &str, confirmations: &str) {
    room.browser.eval(
        "(() => { \
            const race = document.getElementById('race'); \
            window.phases = []; \
            new MutationObserver(() => window.phases.push(race.dataset.phase)).observe(race, { attributeFilter: ['data-phase'] }); \
        })()",
    );
    for (name, value) in [("share", share), ("confirmations", confirmations)] {
        room.browser.eval(&format!("document.querySelector('#attack [name={name}]').value = '{value}'"));
    }
    room.click("#attack button[type='submit']");
    room.answered("#attack-answer");
}

/// The outcome does not depend on chance: as soon as both sides mine, the honest miners are paused, and the test mines the block that confirms the payment.
/// So the attacker gets ahead and stays there.
#[test]
fn the_page_follows_a_real_attack() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "1k", "--spacing", "60"]);
    room.show("details");
    start(&room, "99", "1");
    room.sees("both sides mine", || phase(&room) >= 2);
    for node in ["node-1", "node-2"] {
        room.control(&json!({ "action": "limit", "node": node, "rate": 0.0 }));
    }
    // An honest miner may have found a block just before. Then the goods are already shipped.
    let is_too_late = || phase(&room) > 2;
    room.sees("two blocks in secret, drawn as private, and a merchant who keeps the goods", || {
        let keeps = || room.browser.texts("#merchant")[0].ends_with("0 of 1 confirmations; keeps the goods.");
        let hidden = || room.browser.count("#attacker-lane .hidden-chain") >= 2;
        is_too_late() || (hidden() && keeps() && room.browser.count("#tree .block[data-kind='private']") >= 2)
    });
    if !is_too_late() {
        room.mine(0);
    }
    room.sees("its end", || phase(&room) == 5);
    let attack = written(&room);
    let story: Vec<String> = serde_json::from_value(attack["story"].clone()).expect("lines");
    assert_eq!(room.browser.texts("#story li"), story);
    let seen: Vec<String> = serde_json::from_value(room.browser.eval("window.phases")).expect("phases");
    let places: Vec<_> = seen.iter().map(|phase| PHASES.iter().position(|known| known == phase)).collect();
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "{seen:?}");
    assert_eq!(seen.last().map(String::as_str), Some("done"), "{seen:?}");
    verdict_is_right(&room, &attack);
    bill_is_right(&room, &attack);
    room.browser.no_complaints();
}

/// The price and each dropped block are 50 TALLY.
fn bill_is_right(room: &RoomPage, attack: &Value) {
    let dropped = 50 * attack["verdict"]["honest_blocks"].as_u64().expect("a number");
    assert_eq!(room.browser.texts("#race .bill .net"), ["+50", "−50", format!("−{dropped}").as_str()]);

    let remarks = &room.browser.texts("#race .bill .remarks")[0];
    assert!(remarks.starts_with("Alice had 99 times the hardware of all others"), "{remarks}");
}

/// The verdict of the page agrees with the attack's record and with the nodes.
fn verdict_is_right(room: &RoomPage, attack: &Value) {
    let verdict = &attack["verdict"];
    assert_eq!(verdict["double_spent"], true, "{attack}");
    let shown = &room.browser.texts("#verdict")[0];
    let depth = verdict["reorg_depth"].as_u64().expect("a number");
    let blocks = if depth == 1 { "block" } else { "blocks" };
    assert!(shown.starts_with("Double spend: ") && shown.contains(&format!("discarded {depth} {blocks}.")), "{shown}");
    for (lane, count) in [("honest-lane", "honest_blocks"), ("attacker-lane", "attacker_blocks")] {
        let shown = room.browser.eval(&format!("Number(document.getElementById('{lane}').dataset.count)"));
        assert_eq!(shown.as_u64(), verdict[count].as_u64(), "{lane}: {verdict}");
    }
    // The tree has the last 60 heights. The slower the machine, the more blocks she has found.
    let hers = attack["blocks"].as_array().expect("blocks");
    room.sees("the chain that was secret is the main chain", || {
        hers.iter().rev().any(|block| room.kind(block["hash"].as_str().expect("a hash")) == "main")
    });
    room.sees("the discarded blocks are stale", || hers.len() > 50 || room.browser.count("#tree .block.stale") >= 1);
    room.sees("the page agrees with the nodes", || room.picture_is_right());
}

#[track_caller]
fn waits_for_enter(room: &RoomPage, step: &str) {
    let note = format!("The attack waits for Enter in the terminal: {step}.");
    room.sees(&note, || room.browser.texts("#awaited") == [note.as_str()]);
    assert_eq!(room.controls(), json!(["End", "Details"]));
}

#[test]
fn a_terminals_attack_gets_the_same_stage() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "2k", "--spacing", "1"]);
    let mut lesson = Lesson::start(room.dir(), "--dir . --share 60% --confirmations 2 --give-up 4");
    waits_for_enter(&room, "Alice pays Bob");

    let chance = (1e4 * written(&room)["probability_by_theory"].as_f64().expect("a number")).round() / 100.0;
    let odds = format!("In theory, Alice's chance is {chance}\u{a0}%. She gives up when she is 4 blocks behind.");
    assert_eq!(room.browser.texts("#attack-odds"), [odds]);

    room.leave_mining_to_the_attacker();
    lesson.answer("Alice pays");
    room.confirm_twice();
    room.reload();
    waits_for_enter(&room, "Bob hands over the goods");
    everything_is_in_sight(&room.browser, &SIZES, "the race");

    lesson.answer("Bob ships");
    waits_for_enter(&room, "Alice shows her history");
    lesson.answer("Alice publishes");
    lesson.sees("Enter: end");
    room.reload();

    room.click("#retry-attack");
    room.sees("the reason", || room.browser.texts("#ending-problem").concat().contains("still open in its terminal"));
    assert_eq!(room.browser.texts(".ended #sentence"), ["Bob's payment is gone."]);

    lesson.answer("end");
    lesson.last_screen();
    room.control(&json!({ "action": "limit", "node": "node-1", "rate": 1000.0 }));
    room.click("#retry-attack");
    room.offers("Alice pays Bob");
}

#[test]
fn only_the_user_stops_a_terminals_attack() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "2k", "--spacing", "1"]);
    let mut lesson = Lesson::start(room.dir(), "--dir .");
    waits_for_enter(&room, "Alice pays Bob");

    let second = access::ask(&room.net.layout, &Action::Attack { share: 0.3, confirmations: 1, steps: true });
    assert_eq!(second.expect_err("a refusal").to_string(), "an attack is already running");

    room.browser.eval("void (location.hash = 'scene=payment')");
    room.sees("the reason", || room.browser.texts("#scene .bad").concat().starts_with("An attack is already running."));
    waits_for_enter(&room, "Alice pays Bob");

    room.click("#close-scene");
    assert!(lesson.last_screen().contains("The attack was stopped on the page"));
    room.click("#watch-attack");
    room.offers("Start");

    // After Ctrl-C in the terminal, the page returns to the network without a click.
    let lesson = Lesson::start(room.dir(), "--dir .");
    waits_for_enter(&room, "Alice pays Bob");
    lesson.signal(End::Ask);
    room.sees("the network", || room.browser.count("body[data-scene]") == 0);
}

#[test]
fn an_attack_that_cannot_begin_says_why() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.click("#watch-attack");
    room.offers("Start");

    room.net.control(&["cut", "node-1", "node-2"]);
    room.sees("the split", || room.net.status()["state"]["agreement"]["kind"] == "split");
    room.click("#go");
    room.offers("Go on");

    let said = room.browser.texts("#said").concat();
    assert!(said.starts_with("The attack ended early: an attack needs nodes that agree on one chain."), "{said}");
}

#[test]
fn the_last_screen_shows_the_chains_numbers() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "2k", "--spacing", "1"]);
    win_from_the_stage(&room);

    let hers = blocks_of_alice(&room);
    let fork = number(&hers[0]["height"]) - 1;
    let dropped = dropped_blocks(&room, fork);

    assert_eq!(room.browser.texts("#double-spend .t-plain .height"), [format!("#{fork}")]);
    let upper = check_lane(&room, "public", &dropped);
    let lower = check_lane(&room, "secret", &hers);
    assert!(lower > upper, "the longer branch is drawn longer");
    assert_eq!(room.browser.count("[data-lane='secret'] .fold"), 1);
    check_coins(&room, &dropped[0]["tx"][1], &hers[0]["tx"][1]);
    check_words(&room, &dropped, &hers);

    let screen = || room.browser.texts("#sentence, #ending-summary, .ended #double-spend, #ending:not([hidden])");
    let before = screen();
    room.mine(0);
    room.mine(0);
    let height = rpc(&room, "getblockcount", vec![]);
    room.sees("the page knows the new blocks", || room.browser.eval("Number(document.body.dataset.height)") == height);
    assert_eq!(screen(), before, "it stands still");

    assert_eq!(room.controls(), json!(["Try it with 30 %", "Back to the network"]));
    assert_eq!(room.browser.eval("document.activeElement.id"), "ending");
    everything_is_in_sight(&room.browser, &SIZES, "the last screen");

    room.click("#leave-ending");
    room.sees("the network", || room.browser.count("#ending[hidden]") == 1);
    assert_eq!(room.browser.eval("document.activeElement.id"), "watch-attack");
    room.browser.no_complaints();
}

/// Steps through an attack with 75 %. Only Alice's miner works, and the test mines Bob's two confirmations.
fn win_from_the_stage(room: &RoomPage) {
    room.click("#watch-attack");
    room.offers("Start");
    room.browser.eval("document.getElementById('attack-share').value = '75'");
    room.click("#go");
    room.offers("Alice pays Bob");
    room.leave_mining_to_the_attacker();
    room.click("#go");

    room.sees("a branch too long for any screen", || {
        let length =
            room.browser.eval("parseInt(document.querySelector('[data-lane=secret] .length')?.textContent ?? 0)");
        number(&length) >= 12
    });
    room.confirm_twice();

    for button in ["Bob hands over the goods", "Alice shows her history", "Ask the nodes"] {
        room.offers(button);
        room.click("#go");
    }
    room.sees("the last screen", || room.browser.count("body:not([data-scene]) #ending:not([hidden])") == 1);
}

fn rpc(room: &RoomPage, method: &str, parameters: Vec<Value>) -> Value {
    room.net.client(0).call(method, parameters).expect("it answers")
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

/// The blocks from `tip` down to the last one that `belongs` to the branch, the lowest first.
fn branch(room: &RoomPage, tip: &Value, belongs: impl Fn(&Value) -> bool) -> Vec<Value> {
    let read = |hash: &Value| rpc(room, "getblock", vec![hash.clone(), json!(2)]);

    let mut blocks = Vec::new();
    let mut block = read(tip);
    while number(&block["height"]) > 0 && belongs(&block) {
        let parent = read(&block["previousblockhash"]);
        blocks.insert(0, block);
        block = parent;
    }
    blocks
}

/// Nobody else has mined since the attack, so her blocks are the end of the chain.
fn blocks_of_alice(room: &RoomPage) -> Vec<Value> {
    let alice = addresses(room, "alice");
    branch(room, &json!(room.tip(0)), |block| alice.contains(&block["tx"][0]["vout"][0]["address"]))
}

fn dropped_blocks(room: &RoomPage, fork: u64) -> Vec<Value> {
    let tips = rpc(room, "getchaintips", vec![]);
    let stale = list(&tips).iter().filter(|tip| tip["status"] == "valid-fork");
    let tip = stale.max_by_key(|tip| number(&tip["height"])).expect("a dropped branch");

    assert_eq!(number(&tip["height"]) - number(&tip["branchlen"]), fork);
    branch(room, &tip["hash"], |block| number(&block["height"]) > fork)
}

fn addresses(room: &RoomPage, person: &str) -> Vec<Value> {
    let entries = room.net.wallet(person, &["addresses", "--change"]);
    list(&entries).iter().map(|entry| entry["address"].clone()).collect()
}

/// The outputs of a transaction that pay this person, in notches.
fn paid_to(room: &RoomPage, person: &str, transaction: &Value) -> Vec<u64> {
    let own = addresses(room, person);
    let outputs = list(&transaction["vout"]).iter().filter(|output| own.contains(&output["address"]));
    outputs.map(|output| number(&output["value"])).collect()
}

fn output_sum(transaction: &Value) -> u64 {
    list(&transaction["vout"]).iter().map(|output| number(&output["value"])).sum()
}

/// An amount in TALLY, rounded to hundredths because the page leaves out fees.
fn in_tally(notches: u64) -> String {
    ((notches as f64 / 1e6).round() / 100.0).to_string()
}

/// Each block is drawn with its height, or counted in a fold at its place. Returns the number of drawn cells.
fn check_lane(room: &RoomPage, lane: &str, blocks: &[Value]) -> usize {
    let texts = |selector: &str| room.browser.texts(&format!("[data-lane='{lane}'] {selector}"));
    assert_eq!(texts(".length"), [format!("{} blocks", blocks.len())]);

    let cells = texts(":is(.height, .fold)");
    let mut index = 0;
    for cell in &cells {
        if let Some(count) = cell.strip_suffix(" more") {
            index += count.parse::<usize>().expect("a number");
        } else {
            assert_eq!(*cell, format!("#{}", blocks[index]["height"]), "{cells:?}");
            index += 1;
        }
    }

    assert_eq!(index, blocks.len(), "{cells:?}");
    cells.len()
}

fn check_coins(room: &RoomPage, payment: &Value, conflict: &Value) {
    let check = |state: &str, values: Vec<u64>| {
        let mut shown = room.browser.texts(&format!("#double-spend .coin.{state}"));
        // The marks of her rewards have no value.
        shown.retain(|text| !text.is_empty());
        assert_eq!(shown, values.into_iter().map(in_tally).collect::<Vec<_>>(), "{state}");
    };

    check("spent", vec![output_sum(payment)]);
    check("lost", [paid_to(room, "bob", payment), paid_to(room, "alice", payment)].concat());
    check("unspent", paid_to(room, "alice", conflict));
}

/// The summary and the bill.
fn check_words(room: &RoomPage, dropped: &[Value], hers: &[Value]) {
    let texts = |selector: &str| room.browser.texts(selector);
    let summary =
        format!("Alice's {} secret blocks have replaced the {} that confirmed it.", hers.len(), dropped.len());
    assert_eq!(texts("#ending-summary"), [summary]);

    let price = in_tally(paid_to(room, "bob", &dropped[0]["tx"][1])[0]);
    let rewards = in_tally(dropped.iter().map(|block| output_sum(&block["tx"][0])).sum());
    assert_eq!(texts("#bill .net"), [format!("+{price}"), format!("−{price}"), format!("−{rewards}")]);
    assert_eq!(texts("#bill .reason")[2], format!("lost {} block rewards", dropped.len()));

    let stakes = format!("Alice had 3 times the hardware of all others, and risked {} block rewards.", hers.len());
    let remarks = match written(room)["verdict"]["luck_said"]["values"]["measured"].as_u64() {
        Some(share) => {
            format!("{stakes} Alice computed {share} % of all hashes, not 75 %. The computer may be too busy.")
        }
        None => stakes,
    };
    assert_eq!(texts("#bill .remarks"), [remarks]);
    assert_eq!(texts("#bill .advice"), ["Against a majority, no number of confirmations is safe."]);
}
