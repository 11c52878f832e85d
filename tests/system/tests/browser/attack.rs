//! What the page shows of an attack. `network/attack.rs` checks what the attack does to the nodes.

use serde_json::{Value, json};

use super::room::RoomPage;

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
    done["verdict"] = json!({
        "double_spent": true, "confirmations_seen": 2, "reorg_depth": 2, "honest_blocks": 2, "attacker_blocks": 3,
        "seconds": 12.5, "probability_by_theory": 1.0,
    });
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
