//! The scenes. Only the tests mine blocks, so nothing depends on chance.

use serde_json::{Value, json};
use tally_system::network::{outcome, testnet};
use tally_system::sight::everything_is_in_sight;

use super::room::RoomPage;

const ON_DEMAND: [&str; 6] = ["--nodes", "4", "--hashrate", "0", "--spacing", "1"];

const ENTER: &str = "\u{E007}";

/// Starts a scene.
fn play(room: &RoomPage, scene: &str) {
    room.choose_scene(&format!("[data-scene='{scene}']"));
}

/// Waits until the scene's button has this text, and clicks it.
fn go(room: &RoomPage, text: &str) {
    room.offers(text);
    money_is_right(room);
    everything_is_in_sight(&room.browser, &[(1280, 720), (390, 844)], text);
    room.click("#go");
}

/// Each sum on the screen equals that person's wallet, and consists of the coins beside it. If it has changed since the
/// last step, the page shows why: a payment of that person, a double spend, or a reward.
fn money_is_right(room: &RoomPage) {
    let shown = "[...document.querySelectorAll('.people li')].map((one) => [one.dataset.person, \
        Math.round(1e8 * parseFloat(one.querySelector('.sum').title.replaceAll(',', ''))), \
        one.querySelectorAll('.coins .unspent').length])";
    room.sees("each sum equals the wallet", || {
        let shown: Vec<(String, Option<u64>, usize)> =
            serde_json::from_value(room.browser.eval(shown)).expect("people");
        shown.into_iter().all(|(name, sum, piles)| {
            let balance = room.net.wallet(&name, &["balance", "--background"]);
            let money = ["spendable", "immature"].map(|part| balance[part].as_u64().expect("an amount")).iter().sum();
            sum == Some(money) && (money == 0) == (piles == 0)
        })
    });
    let unexplained = "(() => { \
        const [before, now] = [window.sums?.scene === document.body.dataset.scene ? window.sums : {}, {}]; \
        const causes = document.getElementById('transfers').textContent.toLowerCase(); \
        const people = [...document.querySelectorAll('.people li')].filter((one) => { \
            const name = one.dataset.person; \
            now[name] = one.querySelector('.sum').textContent; \
            const hasCause = causes.includes(name) || one.querySelector('[data-reward]') || document.querySelector('.attacked'); \
            return name in before && before[name] !== now[name] && !hasCause; \
        }); \
        window.sums = { ...now, scene: document.body.dataset.scene }; \
        return people.map((one) => one.dataset.person); \
    })()";
    assert_eq!(room.browser.eval(unexplained), json!([]), "these sums have changed without a visible cause");
}

/// The states of the coins in the two histories of a double spend.
fn double_spend(room: &RoomPage) -> Value {
    room.browser.eval("[...document.querySelectorAll('.attacked [data-lane]')].map((one) => one.dataset.state)")
}

/// Waits for the answer to a scene's question, and returns it with its reason.
fn result(room: &RoomPage) -> String {
    room.sees("the answer", || room.browser.count("[data-question='told']") == 1);
    room.browser.texts("#question-asked, #question-reason").join(". ")
}

/// Ends a scene. All links are healed, and the page shows its row of buttons.
fn end(room: &RoomPage) {
    go(room, "Go on");
    room.sees("its row of buttons", || {
        room.browser.count("body[data-scene]") == 0 && room.browser.count("#again[hidden]") == 1
    });
    room.sees("all links", || room.browser.count("#network .link.up") == 5);
}

/// Notes every sentence from now on. News stays only for some seconds in which miners work, and a slow machine may look later.
fn note_sentences(room: &RoomPage) {
    room.browser.eval(
        "(() => { \
            const sentence = document.getElementById('sentence'); \
            window.sentences = []; \
            new MutationObserver(() => window.sentences.push(sentence.textContent)).observe(sentence, { childList: true }); \
        })()",
    );
}

fn sentence(room: &RoomPage) -> String {
    room.browser.texts("#sentence").remove(0)
}

/// The state of the latest payment.
fn payment(room: &RoomPage) -> String {
    let state = room.browser.eval("document.querySelector('#transfers li')?.dataset.state ?? ''");
    state.as_str().expect("text").to_owned()
}

#[test]
fn a_payment_and_luck() {
    let room = RoomPage::open(&ON_DEMAND);
    room.mine(3);
    play(&room, "payment");
    room.click("#question li:nth-child(2) button");
    go(&room, "Pay");
    room.sees("it waits for the audience", || {
        payment(&room) == "waits" && sentence(&room) == "Alice pays Bob: every node hears of it, but no miner works."
    });
    // The key of a clicker does the same as the button.
    room.sees("the button", || room.browser.texts("#go:not([hidden])") == ["Let the miners work"]);
    room.browser.press("\u{E00F}");
    let hash = room.mine(3);
    room.offers("Show the answer");
    room.sees("the money has moved", || room.browser.texts(".people .sum") == ["997.50", "1,002.50"]);

    // A click shows the content of the block.
    room.click(&format!("[data-block='{hash}']"));
    room.sees("its facts", || {
        room.browser.texts("#block-facts dd").last().is_some_and(|text| text == "Alice → Bob 2.50")
    });
    // The hash of the block before it comes first, and may have more zeros.
    let zeros = String::from_iter(hash.chars().take_while(|digit| *digit == '0'));
    assert_eq!(room.browser.texts("#block-facts mark").last(), Some(&zeros));
    room.click("#close-block");
    // So does one on a payment, and on a node.
    room.click("#transfers button");
    room.sees("where the payment is", || room.browser.texts("#block-facts dd")[0] == "in block 2, 1 confirmation");
    room.browser.press("\u{E00C}");
    room.click("#network [data-node='node-3'] .body");
    room.sees("the node", || {
        room.browser.texts("#opened-title") == ["Node 3"] && room.browser.texts("#block-facts dd")[5] == "Bob"
    });
    room.click("#close-block");
    go(&room, "Show the answer");
    let said = result(&room);
    assert!(said.starts_with("✓ With the next block. Block 2 has it"), "{said}");
    assert_eq!(room.browser.texts("#voted"), ["Your guess was right."]);
    end(&room);

    play(&room, "luck");
    go(&room, "Look at real blocks");
    assert!(result(&room).starts_with("✓ As long as always. Each try is a new lottery ticket."));
    assert_eq!(room.browser.count("#question-figure svg:not([hidden])"), 1);
    end(&room);

    let (code, _, stderr) = outcome(testnet(["person", "carol", "--with", "50", "--dir"]).arg(room.dir()));
    assert_eq!(code, 0, "{stderr}");
    room.sees("the new person", || room.browser.texts(".people .sum").len() == 3 && payment(&room) == "waits");
    room.mine(0);
    room.sees("her money", || room.browser.texts(".people .sum") == ["947.50", "1,002.50", "50.00"]);
    let newest_first = || room.browser.texts("#transfers .who b:first-child") == ["Alice → Carol", "Alice → Bob"];
    room.sees("who paid her", newest_first);
    // A scene shows only its own payments. Then all come back at once.
    play(&room, "luck");
    room.sees("no payments", || room.browser.count("#transfers li") == 0);
    room.click("#close-scene");
    room.sees("the same order", newest_first);
    room.browser.no_complaints();
}

#[test]
fn a_fork_is_decided_by_the_next_block() {
    let room = RoomPage::open(&ON_DEMAND);
    // Two blocks compete already. The scene decides between them first.
    room.control(&json!({ "action": "partition", "side": ["node-1", "node-2"] }));
    room.mine(0);
    room.mine(2);
    room.control(&json!({ "action": "heal" }));
    play(&room, "fork");
    room.offers("Both find one");
    room.sees("whole links", || room.browser.count("#network .link.up") == 5);
    let note_cuts = "new MutationObserver(() => { window.wasCut ||= document.querySelector('.link.cut') !== null; })\
        .observe(document.getElementById('network'), { subtree: true, attributeFilter: ['class'] })";
    room.browser.eval(note_cuts);
    note_sentences(&room);
    go(&room, "Both find one");
    room.sees("two histories", || room.browser.count(".labels [data-label]") == 2);
    room.sees("the sentence", || sentence(&room) == "Two blocks at once: the next block decides which one stays.");
    assert_eq!(room.browser.texts(".labels .work"), ["1 block", "1 block"]);
    go(&room, "To the question");
    let tells_of_cuts = "window.wasCut || window.sentences.some((one) => one.includes('cannot hear'))";
    assert_eq!(room.browser.eval(tells_of_cuts), false, "that is another story");
    go(&room, "Let the miners work");
    let hash = room.mine(3);
    room.offers("Show the answer");
    room.sees("two blocks are grey", || room.browser.count("[data-tone='lost']") == 2);
    let heights = room.browser.eval("[...document.querySelectorAll('[data-block]')].map((one) => +one.dataset.height)");
    let heights: Vec<u32> = serde_json::from_value(heights).expect("heights");
    assert!(heights.len() >= 7 && heights.is_sorted(), "the order for screen readers: {heights:?}");
    // The winner keeps its colour until people have read about it.
    let plain = format!("[data-block='{hash}'][data-tone='plain']");
    go(&room, "Show the answer");
    let said = result(&room);
    assert!(said.contains(". The next block was built on "), "{said}");
    end(&room);
    room.sees("the colours are over", || room.browser.count(&plain) == 1);
    room.browser.no_complaints();
}

/// Alice's half has less work: the block with her payment is dropped, and a later block contains the payment.
#[test]
fn a_payment_on_a_losing_branch() {
    let room = RoomPage::open(&ON_DEMAND);
    room.mine(0);
    play(&room, "split");
    go(&room, "Cut the links between them");
    room.sees("Alice has paid", || payment(&room) == "waits");
    room.mine(0);
    room.mine(2);
    room.sees("one half has it", || payment(&room) == "only");
    let where_it_is = room.browser.texts("#transfers .note").remove(0);
    assert!(where_it_is.starts_with("only in block 2 of the ") && where_it_is.ends_with("Bob's node does not have"));
    room.mine(2);
    let parted = "Nodes 1 and 2 cannot hear nodes 3 and 4: 2 histories, side by side.";
    room.sees("the miners wait for the audience", || sentence(&room) == parted);
    room.sees("who has what", || room.browser.texts(".people .sum") == ["997.50", "1,000.00"]);
    note_sentences(&room);
    go(&room, "To the question");
    go(&room, "Heal the links");
    let dropped = "Connected again: the history with less work is dropped, and Alice's payment with it.";
    room.sees(dropped, || room.browser.eval(&format!("window.sentences.includes({})", json!(dropped))) == true);
    room.sees("the payment waits again", || payment(&room) == "back");
    go(&room, "Show the answer");
    assert!(result(&room).starts_with("✓ Alice's, as before. The history with the payment has less work"));
    // No block can make the answer wrong while it is on the screen.
    assert_eq!(state(&room)["speed"], 0.0);
    go(&room, "Let the miners work");
    assert_eq!(room.browser.count("#question[hidden]"), 1);
    room.mine(0);
    room.sees("a later block has it", || payment(&room) == "in");
    room.sees("the scene says so", || room.browser.texts("#said").concat().ends_with("Only now the money is Bob's."));
    end(&room);
    room.browser.no_complaints();
}

/// Each phase waits for the lecturer. Only the attacker's miner works, so the attack succeeds.
#[test]
fn the_attack_step_by_step() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "20k", "--spacing", "1"]);
    room.browser.eval("void (location.hash = 'scene=attack')");
    go(&room, "Start");
    room.sees("the attacker is in the picture, cut off", || room.browser.count("#network .enemy .wall") == 1);
    room.sees("all miners are paused", || {
        (0..2).all(|node| {
            let miner = room.net.client(node).mining_info().expect("an answer").miner.expect("a miner");
            miner.limit == Some(0.0)
        })
    });
    room.leave_mining_to_the_attacker();
    go(&room, "Alice pays Bob");
    room.sees("the payment", || payment(&room) == "waits");
    room.sees("both payments wait", || double_spend(&room) == json!(["waiting", "waiting"]));
    room.confirm_twice();
    room.sees("Bob has a coin", || double_spend(&room) == json!(["unspent", "waiting"]));
    assert_eq!(room.browser.count("#network [data-person='alice']"), 1, "Alice is in two places");
    assert_eq!(room.browser.count(".goods[data-holder='bob']"), 1);
    room.offers("Bob hands over the goods");
    assert!(sentence(&room).starts_with("Alice spends one coin twice"));
    go(&room, "Bob hands over the goods");
    room.sees("she has them", || room.browser.count(".goods[data-holder='alice']") == 1);
    room.sees("she is ahead", || room.browser.texts("#go:not([hidden])") == ["Alice shows her history"]);
    go(&room, "Alice shows her history");
    room.sees("a pause after she has published", || {
        sentence(&room).ends_with("Only one of the two payments can stay.")
    });
    go(&room, "Ask the nodes");
    room.offers("Show the answer");
    room.sees("the sentence", || sentence(&room) == "Bob's payment is gone.");
    assert_eq!(double_spend(&room), json!(["lost", "unspent"]));
    assert_eq!(room.browser.texts("#double-spend .coin.spent"), ["100"]);
    assert_eq!(room.browser.texts("#double-spend .coin.lost"), ["50", "50"]);
    assert_eq!(room.browser.eval("document.getElementById('ending-question').checkVisibility()"), true);
    room.sees("her rewards", || room.browser.count("[data-person='alice'] [data-reward]") > 0);
    room.sees("the payment is lost", || payment(&room) == "lost");
    let why = "another payment by Alice spent the same coin";
    room.sees("and why", || room.browser.texts("#transfers .note")[0].ends_with(why));
    // Their number is luck.
    let attack = std::fs::read(room.dir().join("attack.json")).expect("the attack's record");
    let attack: Value = serde_json::from_slice(&attack).expect("JSON");
    let hers = attack["blocks"].as_array().expect("blocks");
    go(&room, "Show the answer");
    let said = result(&room);
    assert!(said.starts_with(&format!("✓ Usually. This time she did: her {} secret blocks", hers.len())), "{said}");
    room.browser.no_complaints();
}

#[test]
fn a_click_and_enter_start_the_attack() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "20k", "--spacing", "1"]);
    room.click("#watch-attack");
    room.offers("Start");
    assert_eq!(room.controls(), json!(["End", "Start", "Details", "60"]));
    room.browser.press(ENTER);
    room.offers("Alice pays Bob");
    assert_eq!(state(&room)["attack"]["share"], 0.6);
    assert_eq!(room.browser.texts("#network .enemy .number"), ["Alice's", "node"]);
    room.browser.no_complaints();

    room.browser.open("about:blank");
    room.sees("the attack ends with its last page", || {
        let now = state(&room);
        now["attack"]["phase"] == "done" && now["speed"] == 1.0
    });
}

fn state(room: &RoomPage) -> Value {
    ureq::get(format!("{}/api/state", room.web)).call().expect("an answer").body_mut().read_json().expect("JSON")
}

#[test]
fn a_scene_restores_the_speed() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.control(&json!({ "action": "speed", "factor": 0.25 }));
    room.choose_scene("#watch-tour");
    room.offers("Let the miners work");
    assert_eq!(state(&room)["speed"], 0.0);

    room.click("#close-scene");
    room.sees("the speed before the scene", || state(&room)["speed"] == 0.25);
}

#[test]
fn a_restore_ends_the_scene_and_the_old_story() {
    let room = RoomPage::open(&ON_DEMAND);
    let file = room.dir().join("lesson.tar.gz");
    let run = |words: &[&str]| {
        let (code, _, stderr) = outcome(testnet(words).arg("--dir").arg(room.dir()));
        assert_eq!(code, 0, "{words:?}: {stderr}");
    };
    let cut_links = || {
        let links = state(&room)["links"].take();
        links.as_array().expect("links").iter().filter(|link| link["state"] == "cut").count()
    };

    for words in [&["pay", "7"][..], &["mine"], &["partition", "node-1"], &["speed", "0"]] {
        run(words);
    }
    run(&["save", file.to_str().expect("UTF-8")]);
    let saved_cuts = cut_links();

    // A reorg and a person that the file lacks, and a scene that would undo its pause.
    for words in [&["mine", "node-1"][..], &["mine", "node-2", "2"], &["heal"], &["speed", "1"], &["person", "carol"]] {
        run(words);
    }
    room.sees("Carol", || room.browser.count("#pay-to [value='carol']") == 1);
    room.browser.eval("document.getElementById('pay-to').value = 'carol'");
    room.browser.eval("document.getElementById('pay-answer').textContent = 'Alice paid'");
    play(&room, "split");
    room.sees("the scene's button", || room.browser.count("#go:not([hidden])") == 1);

    run(&["restore", "--yes", file.to_str().expect("UTF-8")]);
    room.sees("the end of the scene", || room.browser.count("body[data-scene]") == 0);
    room.sees("the names of the saved payment", || {
        let payments = &state(&room)["payments"];
        payments.as_array().is_some_and(|all| all.len() == 1)
            && payments[0]["from"] == "alice"
            && payments[0]["to"] == "bob"
    });

    let page = "['pay-to', 'pay-answer'].map((id) => document.getElementById(id).value)";
    room.sees("a form as after a start", || room.browser.eval(page) == json!(["bob", ""]));
    room.show("details");
    assert!(!room.browser.texts("#news").concat().contains("eorg"));

    // The server has undone what it will undo when it answers this.
    let leave =
        format!("fetch('/api/scene/1', {{ method: 'DELETE', headers: {{ 'X-Tally-Token': '{}' }} }})", room.token);
    room.browser.eval(&format!("{leave}.then((answer) => answer.status)"));
    assert_eq!(cut_links(), saved_cuts);
    assert_eq!(state(&room)["speed"], 0.0);
}
