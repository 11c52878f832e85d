//! A lecture, with the keys that clickers send.

use serde_json::json;

use super::room::RoomPage;

/// Page Down and Page Up (W3C WebDriver, section 17.4.2).
const FORWARD: &str = "\u{E00F}";
const BACK: &str = "\u{E00E}";

const MINERS: [&str; 6] = ["--nodes", "4", "--hashrate", "40k", "--spacing", "1"];
const NO_MINERS: [&str; 4] = ["--nodes", "2", "--hashrate", "0"];

/// Goes to a plan or to one of its steps, as a link does.
fn go_to(room: &RoomPage, address: &str) {
    room.browser.eval(&format!("void (location.hash = '{address}')"));
}

fn waits_for(room: &RoomPage, place: &str) {
    room.sees(place, || room.browser.texts("#lecture-place") == [place]);
}

/// What a scene says as soon as it is at its end.
fn result(room: &RoomPage) -> Option<String> {
    let is_over =
        room.browser.eval("document.body.dataset.view === 'stage' && !document.getElementById('again').hidden");
    (is_over == true).then(|| room.browser.texts("#said").remove(0))
}

fn is_visible(room: &RoomPage, selector: &str) -> bool {
    room.browser.eval(&format!("document.querySelector({}).getClientRects().length > 0", json!(selector))) == true
}

/// The names of the missions that are done, as `testnet mission` lists them.
fn solved_missions(room: &RoomPage) -> Vec<String> {
    let missions = room.net.control(&["mission"]);
    let solved = missions.as_array().expect("a list").iter().filter(|mission| mission["done"] == true);
    solved.map(|mission| mission["name"].as_str().expect("a name").to_owned()).collect()
}

/// Presses the key as soon as the scene waits for it with this text on its button.
fn go(room: &RoomPage, text: &str) {
    room.offers(text);
    room.browser.press(FORWARD);
}

/// Presses the key whenever the scene waits for it, and once more after its result.
fn press_until(room: &RoomPage, place: &str) {
    let mut said = None;
    room.sees(&format!("the result before {place}"), || {
        said = result(room);
        // One look for both, because the scene may end between two.
        if room.browser.count("#again[hidden] ~ #go:not([hidden])") == 1 {
            room.browser.press(FORWARD);
        }
        said.is_some()
    });
    assert_ne!(said.as_deref(), Some(""), "the scene before {place} says nothing");
    go(room, "Go on");
    waits_for(room, place);
}

#[test]
fn a_clicker_is_enough_for_a_whole_plan() {
    let room = RoomPage::open(&MINERS);
    go_to(&room, "lecture=15");
    waits_for(&room, "0 / 5");
    room.browser.press(FORWARD);
    waits_for(&room, "1 / 5");
    room.browser.press(FORWARD);
    waits_for(&room, "2 / 5");
    assert!(!is_visible(&room, ".actions") && !is_visible(&room, "#close-scene"), "something distracts");
    press_until(&room, "3 / 5");
    press_until(&room, "4 / 5");
    go(&room, "Start");
    room.sees("the attacker's node", || room.browser.texts("#go:not([hidden])") == ["Alice pays Bob"]);
    room.leave_mining_to_the_attacker();
    // The attack goes on, and its question still gets an answer.
    room.reload();
    room.offers("Alice pays Bob");
    room.browser.press(FORWARD);
    room.sees("the payment", || room.browser.texts("#transfers li[data-state='waits']").len() == 1);
    room.confirm_twice();
    press_until(&room, "5 / 5");
    assert_eq!(room.browser.texts("#question-asked"), ["✓ Usually"]);
    // The miners may have forked before the lecture began.
    room.sees("the lecture has solved no mission", || solved_missions(&room).iter().all(|name| name == "fork"));
    room.browser.press(FORWARD);
    room.browser.press(BACK);
    waits_for(&room, "4 / 5");
    room.browser.no_complaints();
}

#[test]
fn a_lecture_solves_no_mission_during_a_reload() {
    let room = RoomPage::open(&NO_MINERS);
    room.show("missions");
    room.mine(0);
    room.sees("the audience's own mission", || room.browser.count("[data-mission='empty_block'].done") == 1);
    go_to(&room, "lecture=15&step=1");
    waits_for(&room, "1 / 5");
    // The page looks at the missions when it draws.
    room.browser.eval("new Promise(requestAnimationFrame)");

    // A reload, with a gap between the old page and the new one that is long enough for a payment.
    room.browser.open("about:blank");
    room.net.control(&["pay", "2.5"]);
    room.sees("the payment's missions", || solved_missions(&room) == ["pay", "standstill", "empty_block"]);
    room.browser.open(&format!("{}/#lecture=15&step=1", room.web));

    room.sees("only the audience's own mission", || solved_missions(&room) == ["empty_block"]);
    room.browser.no_complaints();
}

#[test]
fn the_same_step_comes_back_after_a_reload() {
    let room = RoomPage::open(&NO_MINERS);
    go_to(&room, "lecture=15&step=1");
    waits_for(&room, "1 / 5");
    // The space bar does the same, and black screens hide the next step until the audience looks again.
    room.browser.press("b");
    assert!(is_visible(&room, "#blank"));
    room.browser.press(" ");
    assert!(!is_visible(&room, "#blank"));
    room.browser.press(" ");
    waits_for(&room, "2 / 5");
    let has_scene = || room.browser.eval("document.body.dataset.scene") == "payment";
    room.sees("the scene", has_scene);
    room.reload();
    waits_for(&room, "2 / 5");
    room.sees("the scene again", has_scene);
    room.browser.press(BACK);
    waits_for(&room, "1 / 5");
    room.sees("the end of the scene", || room.browser.eval("document.body.dataset.scene") == json!(null));
    room.browser.no_complaints();
}

#[test]
fn the_notes_follow_in_a_window_of_their_own() {
    let room = RoomPage::open(&NO_MINERS);
    let stage = room.browser.windows().remove(0);
    go_to(&room, "lecture=45&step=1");
    waits_for(&room, "1 / 9");
    room.browser.press("n");
    room.sees("another window", || room.browser.windows().len() == 2);
    let notes = room.browser.windows().into_iter().find(|window| *window != stage).expect("it is there");
    let shows = |title: &str| {
        room.browser.look_at(&notes);
        room.sees(title, || room.browser.texts("#notes-title") == [title]);
    };
    shows("Who keeps the list?");
    assert!(room.browser.texts("#notes-text strong").contains(&"Say:".to_owned()));
    room.browser.look_at(&stage);
    go_to(&room, "lecture=45&step=4");
    shows("A payment");
    assert_eq!(room.browser.texts("#notes-next"), ["Next step: Luck (4 min)"]);
    // The lecturer may also look at this window while pressing the keys, and load the other one again.
    room.browser.press(BACK);
    room.browser.look_at(&stage);
    waits_for(&room, "3 / 9");
    room.reload();
    shows("Break a chain");
    room.click("[value='skip']");
    shows("A payment");
    room.browser.no_complaints();
}

#[test]
fn a_lecturer_edits_a_plan() {
    let room = RoomPage::open(&NO_MINERS);
    go_to(&room, "lecture");
    let write = |plan: &str| {
        room.browser.eval(&format!(
            "(() => {{ const text = document.getElementById('plan-text'); text.value = {}; \
             text.dispatchEvent(new Event('input')); }})()",
            json!(plan)
        ));
    };
    room.sees("the plans", || room.browser.count("#plan-names button") == 4);
    write("# Mine\n\n## A question (1 min)\nwords: Why?\n\n## Secret blocks (2 min)\nscene: selfisch\n");
    let mistakes = room.browser.texts("#plan-mistakes li");
    assert!(mistakes.len() == 1 && mistakes[0].starts_with("Line 7: ") && mistakes[0].contains("selfisch"));
    assert_eq!(room.browser.eval("document.getElementById('plan-start').disabled"), true);
    write("# Mine\n\n## A question (1 min)\nwords: Why?\n\n## Secret blocks (2 min)\nscene: selfish\n");
    // Real nodes have no selfish miner, and the lecturer knows that before the lecture.
    assert!(room.browser.texts("#plan-steps li")[1].ends_with("open the playground for it."));
    room.click("#plan-start");
    waits_for(&room, "0 / 2");
    room.browser.press(FORWARD);
    waits_for(&room, "1 / 2");
    assert_eq!(room.browser.texts("#lecture-said"), ["Why?"]);
    room.reload();
    waits_for(&room, "1 / 2");
    room.browser.press(FORWARD);
    waits_for(&room, "2 / 2");
    assert_eq!(room.browser.texts("#lecture-said"), ["Secret blocks"]);
    assert!(room.browser.texts("#lecture-missing")[0].ends_with("open the playground for it."));
    room.browser.no_complaints();
}
