//! The first steps: a hash alone, a signature, and a chain that breaks.

use serde_json::{Value, json};
use tally_primitives::hash::sha256;

use super::room::RoomPage;

const VIEWS: [&str; 3] = ["hash", "signature", "break"];

/// Changes a field as a user does.
fn write(room: &RoomPage, selector: &str, text: &str) {
    let write = "((field, text) => { field.value = text; field.dispatchEvent(new Event('input')); })";
    room.browser.eval(&format!("{write}(document.querySelector({}), {})", json!(selector), json!(text)));
}

/// Does the next step of the present view, as a clicker does. Returns whether there was one.
fn forward(room: &RoomPage) -> bool {
    let evaluated = room.browser.devtools(
        "Runtime.evaluate",
        &json!({ "expression": "import('./page.js').then((module) => module.Page.prototype)", "awaitPromise": true }),
    );
    let pages =
        room.browser.devtools("Runtime.queryObjects", &json!({ "prototypeObjectId": evaluated["result"]["objectId"] }));
    let step = json!({
        "objectId": pages["objects"]["objectId"],
        "functionDeclaration": "function () { const [page] = this; return page.forward(); }",
        "returnByValue": true,
    });
    let answer = room.browser.devtools("Runtime.callFunctionOn", &step);
    answer["result"]["value"].as_bool().unwrap_or_else(|| panic!("no answer: {answer}"))
}

/// Does the next step after this one, and waits for what it shows.
#[track_caller]
fn step(room: &RoomPage, what: &str, look: impl FnMut() -> bool) {
    assert!(forward(room), "there is no step for: {what}");
    room.sees(what, look);
}

/// The next step shows a question or its answer with this headline, and the one after that leads back.
#[track_caller]
fn covered_by(room: &RoomPage, headline: &str, button: &str) {
    step(room, headline, || room.browser.texts("#question:not([hidden]) h1") == [headline]);
    room.offers(button);
    step(room, "the view again", || room.browser.count("#question[hidden]") == 1);
}

fn text(room: &RoomPage, selector: &str) -> String {
    room.browser.texts(selector).into_iter().next().unwrap_or_else(|| panic!("there is no {selector}"))
}

#[test]
fn a_hash_changes_with_each_letter() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.show("hash");
    let shown = || text(&room, "#hash-value");
    let letters = || room.browser.texts("#hash-digits b").concat();
    write(&room, "#hash-text", "a letter");
    let before = sha256(b"a letter");
    assert_eq!((shown(), letters()), (hex::encode(before), hex::encode(before)));
    write(&room, "#hash-text", "a better");
    let after = sha256(b"a better");
    assert_eq!(shown(), hex::encode(after));
    let bits: u32 = before.iter().zip(after).map(|(a, b)| (a ^ b).count_ones()).sum();
    assert_eq!(room.browser.count("#hash-digits .changed"), bits as usize);
    assert!(text(&room, "#hash-changes").starts_with(&format!("{bits} of 256 bits")));

    room.click("#next-number");
    assert_eq!(shown(), hex::encode(sha256(b"a better 1")));
    for zeros in 1..=2 {
        room.click("#find-zeros");
        room.sees("a hash with zeros", || shown().starts_with(&"0".repeat(zeros)));
        let number = room.browser.eval("document.getElementById('hash-number').value");
        let hash = sha256(format!("a better {}", number.as_str().expect("text")).as_bytes());
        room.sees("the number that made it", || shown() == hex::encode(hash));
    }
    assert_eq!(room.browser.texts("#searches td:last-child"), ["16", "256"]);
    assert!(text(&room, "#hash-guess .say").contains("16 times as many"));
    room.browser.no_complaints();
}

#[test]
fn a_signature_is_for_one_payment() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.show("signature");
    let verdict = || text(&room, "#signature-verdict");
    room.click("#sign-payment");
    room.sees("a signature", || room.browser.texts("#signature-digits span").concat().len() == 128);
    room.click("#ask-node");
    room.sees("a node accepts it", || verdict().starts_with("node-1 would accept this payment"));
    for (field, other, usual) in [("#signed-amount", "50", "5"), ("#signed-to", "miner", "bob")] {
        write(&room, field, other);
        assert_eq!(verdict(), "", "the answer was about another payment");
        room.click("#ask-node");
        room.sees("it fits no other payment", || {
            verdict() == "node-1 refuses this payment: the signature belongs to another payment (rule IN-06)."
        });
        write(&room, field, usual);
    }
    write(&room, "#signed-amount", "50");
    room.click("#forge-payment");
    room.sees("Bob has no key", || verdict() == "Bob cannot sign this: only Alice has the key to this money.");
    room.click("#sign-payment");
    room.sees("Alice has it", || text(&room, "#signed-for") == "Alice signed: 50 TALLY to Bob.");
    room.click("#ask-node");
    room.sees("it fits again", || verdict().starts_with("node-1 would accept"));
    let waiting: Value = room.net.client(0).call("getrawmempool", vec![]).expect("it answers");
    assert_eq!(waiting, json!([]), "nothing was sent");
    room.browser.no_complaints();
}

/// Opened with its address, the view is there before the page knows any block.
#[test]
fn a_chain_to_break_survives_a_reload() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.show("break");
    room.sees("there is no block", || text(&room, "#verdict-of-nodes").starts_with("There is no block yet."));
    room.mine(0);
    let blocks = || room.browser.texts(".drafts h2");
    room.sees("the first one appears", || blocks() == ["Block 1"]);
    room.mine(0);
    room.browser.eval("location.reload()");
    room.sees("the chain", || blocks() == ["Block 1", "Block 2"]);
    room.browser.no_complaints();
}

#[test]
fn a_changed_payment_breaks_the_chain() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.mine(0);
    room.control(&json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "2.5", "node": "node-1" }));
    for _ in 0..3 {
        room.mine(0);
    }
    room.sees("all blocks", || room.browser.eval("document.body.dataset.height") == "4");
    room.show("break");
    let classes = || room.browser.eval("[...document.querySelectorAll('.drafts li')].map((one) => one.className)");
    room.sees("the chain as it is", || classes() == json!(["whole", "whole", "whole", "whole"]));
    assert_eq!(
        room.browser.texts(".drafts label span"),
        ["Reward for node-1", "Alice pays Bob", "Reward for node-1", "Reward for node-1"]
    );
    let amount = ".drafts li:nth-child(2) input";
    assert_eq!(room.browser.eval(&format!("document.querySelector('{amount}').value")), "2.50");
    write(&room, amount, "25");
    assert_eq!(classes(), json!(["whole", "broken", "broken", "broken"]));
    // The original hash comes back with the original amount.
    write(&room, amount, "2,5");
    assert_eq!(classes(), json!(["whole", "whole", "whole", "whole"]));
    write(&room, amount, "25");

    let verdict = || text(&room, "#verdict-of-nodes");
    let place = || room.browser.eval("document.getElementById('links-of-chain').getBoundingClientRect().top");
    let before = place();
    room.click("#offer");
    room.sees("the nodes refuse it", || {
        verdict() == "All 2 nodes refuse block 2: its hash has too few zeros (rule HDR-01)."
    });
    assert_eq!(place(), before, "nothing moves");
    room.click("#break-guess button");
    room.click("#question li:nth-child(1) button");
    room.click("#go");
    for (block, after) in [
        (2, ["whole", "changed", "broken", "broken"]),
        (3, ["whole", "changed", "changed", "broken"]),
        (4, ["whole", "changed", "changed", "changed"]),
    ] {
        assert_eq!(text(&room, "#break-guess .say"), "");
        room.click(&format!(".drafts li:nth-child({block}) button"));
        room.sees("it has work again", || classes() == json!(after));
    }
    assert_eq!(text(&room, ".drafts li:nth-child(2) .state"), "Enough zeros, but Alice has not signed this amount.");
    room.click("#break-guess button");
    assert_eq!(room.browser.texts("#question-asked, #voted"), ["✓ 3 blocks", "Your guess was A."]);
    room.click("#go");
    assert!(text(&room, "#break-guess .say").starts_with("3 blocks, from 2 to 4: each contains"));
    room.click("#offer");
    let forged = "Enough zeros, but Alice has not signed this amount. No amount of work can make a node accept that.";
    room.sees("the nodes keep theirs", || verdict() == forged);
    assert_eq!(room.net.client(0).block_count().expect("a height").get(), 4);
    room.browser.no_complaints();
}

#[test]
fn a_clicker_leads_through_all_steps() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    for _ in 0..3 {
        room.mine(0);
    }
    room.show("hash");
    step(&room, "a letter changes", || room.browser.count("#hash-digits .changed") > 0);
    for tries in ["1 try.", "2 tries.", "3 tries."] {
        step(&room, tries, || text(&room, "#best-hash").starts_with(tries));
    }
    for zeros in 1..=3 {
        let next = format!("Let the computer find {} zeros", zeros + 1);
        step(&room, &next, || text(&room, "#find-zeros") == next);
        if zeros == 1 {
            covered_by(&room, "How many tries does one more zero take?", "Try it");
        }
    }
    covered_by(&room, "✓ 16 times as many", "Go on");
    assert!(!forward(&room));

    room.show("signature");
    let verdict = || text(&room, "#signature-verdict");
    step(&room, "Alice signs", || text(&room, "#signed-for") == "Alice signed: 5 TALLY to Bob.");
    step(&room, "a node accepts it", || verdict().contains("would accept"));
    step(&room, "the amount changes", || room.browser.count("#signature-digits.other") == 1);
    step(&room, "the node refuses it", || verdict().contains("IN-06"));
    step(&room, "Bob cannot sign", || verdict().starts_with("Bob cannot"));
    step(&room, "Alice signs again", || text(&room, "#signed-for") == "Alice signed: 50 TALLY to Bob.");
    step(&room, "a node accepts it again", || verdict().contains("would accept"));
    assert!(!forward(&room));

    room.show("break");
    room.sees("the blocks", || room.browser.count(".drafts .whole") == 3);
    covered_by(&room, "How many blocks must be mined again?", "Try it");
    step(&room, "an amount changes", || room.browser.count(".drafts .broken") == 2);
    let reward = ".drafts li:nth-child(2) input";
    assert_eq!(room.browser.eval(&format!("document.querySelector('{reward}').value")), "5.00", "no rule forbids less");
    step(&room, "the nodes refuse it", || text(&room, "#verdict-of-nodes").contains("HDR-01"));
    for changed in 1..=2 {
        step(&room, "a block is mined again", || room.browser.count(".drafts .changed") == changed);
    }
    covered_by(&room, "✓ 2 blocks", "Go on");
    step(&room, "the nodes keep theirs", || text(&room, "#verdict-of-nodes").starts_with("The work is valid"));
    assert!(!forward(&room));
    write(&room, reward, "150");
    room.click(".drafts li:nth-child(2) button");
    room.sees("work does not mend that", || text(&room, ".drafts li:nth-child(2) .state").contains("BLK-06"));
    room.browser.no_complaints();
}

/// A hash must be readable from the last row, and fingers need large buttons.
#[test]
fn the_first_steps_fit_every_screen() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    for _ in 0..4 {
        room.mine(0);
    }
    // The last one is 1280 by 720 at a zoom of 200 %.
    for (width, height) in [(1280, 720), (1920, 1080), (390, 844), (640, 360)] {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        room.browser.devtools("Emulation.setDeviceMetricsOverride", &size);
        for view in VIEWS {
            room.show(view);
            room.sees("its content", || view != "break" || room.browser.count(".drafts li") == 4);
            let root = format!("document.getElementById('view-{view}')");
            let fits = "document.documentElement.scrollWidth <= innerWidth \
                && (innerWidth < 800 || document.documentElement.scrollHeight <= innerHeight)";
            room.sees(&format!("no scrolling in {view} at {width}x{height}"), || room.browser.eval(fits) == true);
            let least = |selector: &str, measure: &str| {
                let all = format!("[...{root}.querySelectorAll('{selector}')].map((one) => {measure})");
                room.browser.eval(&format!("Math.min(...{all})")).as_f64().unwrap_or(f64::INFINITY)
            };
            if width > 800 {
                let size = least(".digits b, .groups, .hash", "parseFloat(getComputedStyle(one).fontSize)");
                assert!(size >= 0.022 * f64::from(height), "{view}: a hash of {size} px at {width}x{height}");
            } else if width < 400 {
                let size = least("button, .steps a", "one.getBoundingClientRect().height");
                assert!(size >= 44.0, "{view}: a button of {size} px");
            }
        }
    }
    room.browser.no_complaints();
}

#[test]
fn a_watcher_sees_what_is_missing() {
    let room = RoomPage::start(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.visit(&room.web);
    room.show("signature");
    assert!(text(&room, "#signature-lacks").starts_with("This page only watches"));
    assert_eq!(room.browser.count("#view-signature button:not(:disabled)"), 0);
    assert!(!forward(&room));
    room.browser.no_complaints();
}
