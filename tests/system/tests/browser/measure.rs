//! Measures how much processor time the page needs. This is not a test, because the result depends on the machine.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::room::RoomPage;

const SECONDS: u64 = 20;

/// One of Chromium's metrics.
fn metric(metrics: &Value, name: &str) -> f64 {
    let list = metrics["metrics"].as_array().expect("metrics");
    list.iter().find(|one| one["name"] == name).and_then(|one| one["value"].as_f64()).expect("a number")
}

/// `tests/system/run browser:: -- --ignored --nocapture cost`
#[test]
#[ignore = "a measurement"]
fn cost_of_a_busy_page() {
    let room = RoomPage::open(&["--nodes", "30", "--hashrate", "60k", "--spacing", "1"]);
    // Five times the hash rate for which the difficulty was chosen. The difficulty follows slowly, so there are about five blocks a second.
    for node in 1..=30 {
        room.control(&json!({ "action": "limit", "node": format!("node-{node}"), "rate": 10_000.0 }));
    }
    // The processor time of the page's main thread, so that other programs do not count.
    room.browser.devtools("Performance.enable", &json!({ "timeDomain": "threadTicks" }));
    let start = Instant::now();
    let first = room.browser.devtools("Performance.getMetrics", &json!({}));
    let heights = || room.browser.eval("Number(document.body.dataset.height)").as_f64().expect("a height");
    let lowest = heights();
    std::thread::sleep(Duration::from_secs(SECONDS));
    let last = room.browser.devtools("Performance.getMetrics", &json!({}));
    let of = |name: &str| metric(&last, name) - metric(&first, name);
    let time = start.elapsed().as_secs_f64();
    for name in ["ScriptDuration", "LayoutDuration", "RecalcStyleDuration", "TaskDuration"] {
        println!("{name}: {:.1} % of one core", 100.0 * of(name) / time);
    }
    println!("{:.1} blocks a second", (heights() - lowest) / time);
}
