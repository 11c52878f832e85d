//! Browsers with many tabs, with no storage, and behind a proxy.

use serde_json::json;
use tally_system::webdriver::{Browser, Engine};

use super::room::RoomPage;

impl RoomPage {
    /// Uses a control, and waits until the network has done it.
    #[track_caller]
    fn pauses(&self) {
        self.click("#do-pause");
        self.sees("a pause", || self.browser.texts("#do-pause") == ["Resume mining"]);
    }

    #[track_caller]
    fn works_in_the_eighth_tab(&self) {
        for _ in 0..8 {
            self.browser.open_window();
            self.visit(&format!("{}/#token={}", self.web, self.token));
        }
        self.pauses();
        self.browser.no_complaints();
    }
}

/// Browsers allow six connections to a server, for all tabs together.
#[test]
fn a_button_works_in_the_eighth_tab() {
    let room = RoomPage::start(&["--nodes", "1", "--hashrate", "0"]);
    room.works_in_the_eighth_tab();
}

#[test]
#[ignore = "`.ci/run engines` installs these browsers"]
fn the_room_works_in_firefox_and_in_safaris_engine() {
    for engine in [Engine::Firefox, Engine::WebKit] {
        let mut room = RoomPage::start(&["--nodes", "1", "--hashrate", "0"]);
        room.browser = Browser::start_with(engine, &json!({}));
        room.works_in_the_eighth_tab();
    }
}

#[test]
fn the_page_needs_no_storage() {
    let mut room = RoomPage::start(&["--nodes", "1", "--hashrate", "0"]);
    // Chromium's setting "don't allow sites to save data on your device".
    let blocked = json!({ "profile.default_content_setting_values.cookies": 2 });
    room.browser = Browser::start_with(Engine::Chromium, &blocked);
    room.visit(&format!("{}/#token={}", room.web, room.token));
    let stored = "(() => { try { return sessionStorage.length; } catch (error) { return error.name; } })()";
    assert_eq!(room.browser.eval(stored), "SecurityError");
    room.pauses();
    room.browser.eval("location.reload()");
    room.sees("its controls after a reload", || room.browser.count("#speeds button:enabled") > 0);
    room.browser.no_complaints();
}

/// Some proxies answer the request for a WebSocket as any other.
#[test]
fn events_arrive_without_websockets() {
    let room = RoomPage::start(&["--nodes", "1", "--hashrate", "0"]);
    let refused =
        "window.WebSocket = class extends WebSocket { constructor(url) { super(url.replace('events', 'state')); } }";
    room.browser.devtools("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": refused }));
    room.visit(&format!("{}/#token={}", room.web, room.token));
    room.pauses();
}
