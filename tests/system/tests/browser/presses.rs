//! A double click, a double tap and a repeated Enter are one press. The second half always comes after the answer to
//! the first, when the button is ready again.

use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};

use super::room::RoomPage;

const PAY: &str = "#pay button";

/// A network without miners, and its open form for a payment.
fn open_form() -> RoomPage {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.click("#do-pay");
    room
}

/// The number of unconfirmed transactions, once the form has its answer.
fn payments(room: &RoomPage) -> usize {
    room.answered("#pay-answer");
    room.net.client(0).call::<Vec<String>>("getrawmempool", vec![]).expect("it answers").len()
}

/// Events carry their own time, in seconds, so a slow machine does not change the distance between them.
fn now_seconds() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_secs_f64()
}

/// The middle of an element, as `x` and `y`.
fn middle(room: &RoomPage, selector: &str) -> Value {
    room.browser.eval(&format!(
        "((element) => {{ element.scrollIntoView({{ block: 'nearest' }}); const box = element.getBoundingClientRect(); \
         return {{ x: box.x + box.width / 2, y: box.y + box.height / 2 }}; }})(document.querySelector({}))",
        json!(selector)
    ))
}

/// `count` is 2 for the second click of a double click.
fn click(room: &RoomPage, selector: &str, count: u32) {
    let point = middle(room, selector);
    for kind in ["mousePressed", "mouseReleased"] {
        let event = json!({ "type": kind, "x": point["x"], "y": point["y"], "button": "left", "clickCount": count });
        room.browser.devtools("Input.dispatchMouseEvent", &event);
    }
}

fn tap(room: &RoomPage, selector: &str, seconds: f64) {
    let point = middle(room, selector);
    for event in [
        json!({ "type": "touchStart", "touchPoints": [point], "timestamp": seconds }),
        json!({ "type": "touchEnd", "touchPoints": [], "timestamp": seconds }),
    ] {
        room.browser.devtools("Input.dispatchTouchEvent", &event);
    }
    room.browser.next_frame();
}

fn press_enter(room: &RoomPage, seconds: f64, is_held: bool) {
    let event = json!({ "type": "keyDown", "key": "Enter", "text": "\r", "autoRepeat": is_held, "timestamp": seconds });
    room.browser.devtools("Input.dispatchKeyEvent", &event);
}

#[test]
fn a_double_click_pays_once() {
    let room = open_form();

    click(&room, PAY, 1);
    assert_eq!(payments(&room), 1);
    click(&room, PAY, 2);
    assert_eq!(payments(&room), 1);

    click(&room, PAY, 1);
    assert_eq!(payments(&room), 2, "another click is another payment");
    room.browser.no_complaints();
}

#[test]
fn a_double_tap_pays_once() {
    let room = open_form();
    // The first answer needs a line, which moves the button.
    room.click(PAY);
    assert_eq!(payments(&room), 1);
    room.browser.devtools("Emulation.setTouchEmulationEnabled", &json!({ "enabled": true }));
    let start = now_seconds();

    tap(&room, PAY, start);
    room.sees("a tap pays", || payments(&room) == 2);
    tap(&room, PAY, start + 0.45);
    assert_eq!(payments(&room), 2);

    tap(&room, PAY, start + 2.0);
    room.sees("a later tap is another payment", || payments(&room) == 3);
}

#[test]
fn enter_pressed_twice_or_held_pays_once() {
    let room = open_form();
    room.click("#pay [name=amount]");
    let start = now_seconds();

    press_enter(&room, start, false);
    assert_eq!(payments(&room), 1);
    press_enter(&room, start + 0.2, false);
    assert_eq!(payments(&room), 1, "pressed twice");
    press_enter(&room, start + 1.0, true);
    assert_eq!(payments(&room), 1, "held");

    press_enter(&room, start + 2.0, false);
    assert_eq!(payments(&room), 2, "a later press is another payment");
    room.browser.no_complaints();
}

#[test]
fn each_click_mines_a_block() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    room.show("details");
    let height = || room.net.client(0).call::<u32>("getblockcount", vec![]).expect("it answers");
    let before = height();

    for count in 1..=3 {
        click(&room, "#nodes .acts button", count);
        room.answered("#nodes .answer");
    }

    assert_eq!(height(), before + 3);
}
