//! The missions on the page.

use tally_system::network::{outcome, testnet};

use super::room::RoomPage;

/// Tab and Enter (W3C WebDriver, section 17.4.2).
const TAB: &str = "\u{E004}";
const ENTER: &str = "\u{E007}";

#[test]
fn a_mission_stays_on_the_stage_until_it_is_done() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0"]);
    let text = |selector: &str| room.browser.texts(selector).concat();
    let has_focus = || room.browser.eval("document.activeElement.id") == "mission";
    room.show("missions");
    assert_eq!(text("#missions-done"), "0 of 20 done");
    room.click("[data-mission='pay'] button");
    room.sees("the chosen mission", has_focus);
    // As after F5.
    room.browser.open("about:blank");
    room.visit(&format!("{}/#token={}", room.web, room.token));
    assert_eq!(
        (text("#mission-task"), text("#mission-state")),
        ("Pay somebody".into(), "Nobody has paid anybody yet.".into())
    );
    let (code, _, stderr) = outcome(testnet(["pay", "2.5", "--dir"]).arg(room.net.layout.dir()));
    assert_eq!(code, 0, "{stderr}");
    room.sees("what happened", || room.browser.count("#mission.done") == 1);
    assert!(text("#mission-result[role='status']").starts_with("Alice paid Bob 2.5 TALLY"));
    room.browser.eval("void document.getElementById('mission').focus()");
    room.browser.press(TAB);
    room.browser.press(ENTER);
    room.sees("the next mission", || text("#mission-task") == "Let a payment wait for three blocks" && has_focus());
    room.show("missions");
    room.sees("a tick", || room.browser.count("[data-mission='pay'].done") == 1);
    room.browser.no_complaints();
}
