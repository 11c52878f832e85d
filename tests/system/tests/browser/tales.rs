//! The tales: two homes that call each other, and a block that overtakes others. A step is drawn at once, and only then moves.

use serde_json::{Value, json};

use super::room::RoomPage;

const PAGE_DOWN: &str = "\u{E00F}";
const FITS: &str =
    "document.documentElement.scrollWidth <= innerWidth && document.documentElement.scrollHeight <= innerHeight";

/// What `look` sees in each step of a tale. Each must fit a screen of this size.
fn each_step(
    room: &RoomPage,
    view: &str,
    (width, height): (u32, u32),
    steps: usize,
    look: impl Fn() -> Value,
) -> Value {
    let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
    room.browser.devtools("Emulation.setDeviceMetricsOverride", &size);
    room.sees("the tale", || room.browser.eval("document.body.dataset.view") == view);
    let mut seen = Vec::new();
    for step in 1..=steps {
        let place = [format!("{step} / {steps}")];
        room.sees("the step", || room.browser.texts(&format!("#view-{view} .line span")) == place);
        room.sees(&format!("no scrolling in step {step} of {view}"), || room.browser.eval(FITS) == true);
        seen.push(look());
        room.browser.press(PAGE_DOWN);
    }
    json!(seen)
}

#[test]
fn tales_show_what_passes_and_what_waits() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    room.click("#do-more");
    room.click("#to-more");
    room.click("#view-more a[href='#doors']");
    let packets = || json!([".flight:not(.dropped)", ".flight.dropped"].map(|kind| room.browser.count(kind)));
    let passed_and_dropped = json!([[0, 0], [0, 1], [4, 0], [4, 0], [2, 0], [2, 0], [2, 2], [2, 0]]);
    assert_eq!(each_step(&room, "doors", (1280, 720), 8, packets), passed_and_dropped);
    room.click("#view-doors .primary");
    room.sees("it begins again", || room.browser.texts(".guest-name") == ["nobody", "nobody"]);

    room.click("#view-doors a[href='#overtake']");
    // How many pieces are before each new block. One that has arrived is beyond the end of the line.
    let ahead = "[...document.querySelectorAll('.queue .fresh')].map((one) => Math.max(-1, (676 - one.getAttribute('x')) / 26))";
    let seen = each_step(&room, "overtake", (390, 844), 5, || room.browser.eval(ahead));
    assert_eq!(seen, json!([[], [18], [18, 10], [18, 10, 4], [13, 5, -1]]));
    room.browser.no_complaints();
}
