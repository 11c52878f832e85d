//! The screens around the stage: the first one, a question with its votes, and the lecturer's window.

use serde_json::{Value, json};
use tally_system::sight::{SIZES, everything_is_in_sight};

use super::room::RoomPage;

const CLASS: [&str; 8] = ["--nodes", "4", "--class", "Networks", "--web", "127.0.0.1:0", "--spacing", "1"];
const PAGE_DOWN: &str = "\u{E00F}";

/// Phones without a page, which can only vote. Each remembers the last question that it got.
const PHONES: &str = r#"((address, count) => {
    window.phones = Array.from({ length: count }, (_, index) => {
        const phone = { socket: new WebSocket(`${address.replace(/^http/, "ws")}/socket`) };
        phone.say = (what) => phone.socket.send(JSON.stringify(what));
        phone.socket.onopen = () => {
            phone.say({ say: "hello", version: 1, key: String(index).padStart(32, "0"), name: `Wilhelmine-Mia${index}` });
            setInterval(() => phone.say({ say: "here" }), 2000);
        };
        phone.socket.onmessage = ({ data }) => {
            const said = JSON.parse(data);
            if (said.say === "question") phone.question = said;
        };
        return phone;
    });
})"#;

/// Opens the page of a class that that many phones have joined.
fn class_of(count: usize, more: &[&str], language: &str) -> RoomPage {
    let room = RoomPage::start(&[&CLASS, more].concat());
    room.arrive(&format!("{}/?language={language}#token={}", room.web, room.token));
    assert_eq!(room.browser.eval("document.body.dataset.view"), "class", "a class begins with its code");
    room.browser.eval(&format!("{PHONES}(document.getElementById('class-address').textContent, {count})"));
    room.sees("everybody", || room.browser.count("#class-people title") == count);
    room
}

/// When all phones have a question, the first ones give these answers.
fn vote(room: &RoomPage, answers: &[usize]) {
    room.sees("a question on all phones", || {
        room.browser.eval("phones.every((one) => one.question?.answers.length > 0)") == true
    });
    let vote = "(answer, index) => phones[index].say({ say: 'vote', question: phones[index].question.number, answer })";
    room.browser.eval(&format!("{}.forEach({vote})", json!(answers)));
    room.sees("who has answered", || room.browser.count("#voters .voted") == answers.len());
}

fn class(room: &RoomPage) -> Value {
    room.browser.eval("fetch('/api/state').then((answer) => answer.json()).then((state) => state.class)")
}

/// Opens the lecturer's window. Returns the names of the stage's window and of that one, which is the present one then.
fn open_notes(room: &RoomPage) -> (String, String) {
    let stage = room.browser.windows().remove(0);
    room.browser.press("n");
    room.sees("another window", || room.browser.windows().len() == 2);
    let notes = room.browser.windows().into_iter().find(|window| *window != stage).expect("it is there");
    room.browser.look_at(&notes);
    room.sees("the class's buttons", || room.browser.count("#notes-class:not([hidden])") == 1);
    (stage, notes)
}

#[test]
fn one_button_begins() {
    let room = RoomPage::start(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    let is_in_sight = |when| everything_is_in_sight(&room.browser, &[(1366, 768)], when);
    room.arrive(&format!("{}/#token={}", room.web, room.token));
    assert_eq!(room.browser.eval("document.body.dataset.view"), "stage");
    room.sees("the state", || room.browser.texts("#condition").concat().starts_with("2 nodes are in sync at block 0"));
    is_in_sight("the first screen");
    room.click("#do-more");
    room.click("#to-more");
    room.sees("everything else", || room.browser.count("#view-more:not([hidden]) #more-scenes a") == 6);
    is_in_sight("more");
    room.click("#view-more .foot a");
    room.choose_scene("#watch-tour");
    // The payment needs no answer first.
    room.offers("Let the miners work");
    room.click("#close-scene");
    room.reload();
    room.click("#do-pay");
    room.click("#pay button");
    room.answered("#pay-answer");
    room.sees("two payments", || room.browser.count("#transfers li") == 2);
    is_in_sight("the form after two payments");
    room.browser.no_complaints();
}

#[test]
fn the_first_view_has_eight_controls() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    let all = [
        "Block explorer",
        "Pay",
        "Rush hour",
        "Split network",
        "Pause mining",
        "Scenes",
        "More",
        "Watch a 51 % attack",
    ];
    room.sees("these controls", || room.controls() == json!(all));

    for language in ["en", "de"] {
        room.arrive(&format!("{}/?language={language}", room.web));
        everything_is_in_sight(&room.browser, &SIZES, language);
        let rows =
            "new Set([...document.querySelectorAll('.actions button:not([hidden])')].map((one) => one.offsetTop)).size";
        assert_eq!(room.browser.eval(rows), 1, "{language}");
    }
}

#[test]
fn blocks_count_payments_and_balances_stay() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    for name in ["carol", "dave"] {
        room.net.control(&["person", name]);
    }

    for payments in [6, 11] {
        room.mine(0);
        for _ in 0..payments {
            room.control(&json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "1" }));
        }
        let hash = room.mine(0);
        let block: Value = room.net.client(0).call("getblock", vec![json!(hash)]).expect("it answers");
        assert_eq!(block["nTx"], payments + 1);

        let drawn = format!("[data-block='{hash}'] .paid");
        room.sees("its payments", || match payments {
            ..=10 => room.browser.count(&format!("{drawn} circle")) == payments,
            _ => room.browser.texts(&drawn) == [format!("×{payments}")],
        });
    }

    let uncovered = "[...document.querySelectorAll('.balance small')].filter((one) => { \
        const { x, y } = one.getBoundingClientRect(); return document.elementFromPoint(x + 3, y + 5) === one; }).length";
    for drawer in ["#do-pay", "#do-scenes", "#do-more"] {
        room.click(drawer);
        everything_is_in_sight(&room.browser, &SIZES, drawer);
        room.sees("four balances", || room.browser.eval(uncovered) == 4);
    }
}

#[test]
fn only_the_lecturer_sees_votes_and_buttons() {
    let room = class_of(4, &["--hashrate", "0"], "en");
    let is_in_sight = |when| everything_is_in_sight(&room.browser, &[(1366, 768)], when);
    is_in_sight("the class");
    assert!(!room.browser.eval("document.body.innerText").as_str().expect("text").contains("twice"));
    // A key in the moment in which the question appears.
    room.browser.eval(
        "new MutationObserver((_, observer) => { observer.disconnect(); document.body.dispatchEvent(\
         new KeyboardEvent('keydown', { key: 'PageDown', bubbles: true })); })\
         .observe(document.getElementById('question-asked'), { childList: true })",
    );
    room.browser.eval("void (location.hash = 'scene=luck')");
    vote(&room, &[0, 1, 0]);
    room.offers("Show the votes");
    assert_eq!(room.browser.texts("#voted, .tally b"), ["", "", "", "3 of 4 answered"]);
    assert_eq!(room.browser.eval("document.getElementById('latecomers').checkVisibility()"), true);
    is_in_sight("the question");

    let (stage, notes) = open_notes(&room);
    room.sees("the votes", || room.browser.texts("#notes-votes b:last-child") == ["2", "1", "0"]);
    is_in_sight("the lecturer's window");
    room.click("[value='lock']");
    room.sees("the switch", || room.browser.count("[value='lock'][aria-pressed='true']") == 1);
    assert_eq!(class(&room)["locked"], true);
    room.click("[value='forward']");
    room.browser.look_at(&stage);
    room.sees("one dot for each vote", || room.browser.texts(".tally b") == ["2", "1", "0"]);
    is_in_sight("the votes");

    room.browser.look_at(&notes);
    room.click("[value='code']");
    room.browser.look_at(&stage);
    room.sees("the large code", || room.browser.count("#view-class:not([hidden])") == 1);
    room.browser.press(PAGE_DOWN);
    assert_eq!(room.browser.count("[data-question='counted'] #view-class[hidden]"), 1, "the key does nothing else");
    room.click("#close-scene");
    room.sees("the question has left the phones", || class(&room)["votes"] == json!([]));
    room.browser.no_complaints();
}

/// Plays a scene, and looks at each step on all screens.
fn play_in_sight(room: &RoomPage, scene: &str, answers: &[usize]) {
    room.browser.eval(&format!("void (location.hash = 'scene={scene}')"));
    room.sees(scene, || room.browser.eval("document.body.dataset.scene") == scene);
    while room.browser.eval("document.body.dataset.scene") == scene {
        room.sees(&format!("a button in {scene}"), || room.browser.count("#go:not([hidden])") == 1);
        if room.browser.count("[data-question='asked']") == 1 {
            vote(room, answers);
        }
        everything_is_in_sight(&room.browser, &SIZES, &format!("{scene}: {:?}", room.browser.texts("#said, #go")));
        room.click("#go");
    }
}

#[test]
#[ignore = "all scenes in two languages take minutes: .ci/run phones"]
fn every_step_is_in_sight_on_every_screen() {
    let answers: Vec<usize> = (0..38).map(|phone| usize::from(phone % 3 == 0)).collect();
    for language in ["en", "de"] {
        let room = class_of(41, &["--hashrate", "40k"], language);
        for view in ["class", "start", "more", ""] {
            room.show(view);
            everything_is_in_sight(&room.browser, &SIZES, view);
        }
        for scene in ["payment", "fork", "split", "luck", "attack"] {
            play_in_sight(&room, scene, &answers);
        }
        room.browser.eval("void (location.hash = 'lecture=45&step=4')");
        vote(&room, &answers);
        open_notes(&room);
        everything_is_in_sight(&room.browser, &SIZES[..3], "the lecturer's window");
    }
}
