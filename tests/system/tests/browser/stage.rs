//! The stage.

use std::fs;
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tally_examiner::chain::Chain;
use tally_examiner::peer::Peer;
use tally_primitives::params::Params;
use tally_rpc::node_file::NodeFile;
use tally_system::network::nodes;
use tally_system::sight::{SIZES, everything_is_in_sight};

use super::room::RoomPage;

#[test]
fn everything_is_on_one_screen() {
    let room = RoomPage::open(&["--nodes", "4", "--hashrate", "0", "--spacing", "1"]);
    // More blocks than fit on the screen.
    let mut tip = String::new();
    for _ in 0..14 {
        tip = room.mine(0);
    }
    everything_is_in_sight(&room.browser, &SIZES, "the stage");
    for (width, height) in SIZES {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        room.browser.devtools("Emulation.setDeviceMetricsOverride", &size);
        let inside = format!(
            "(() => {{ const box = document.querySelector(\"[data-block='{tip}'] .face\")?.getBoundingClientRect(); \
             return Boolean(box) && box.left >= 0 && box.right <= innerWidth; }})()"
        );
        room.sees(&format!("the newest block at {width} x {height}"), || room.browser.eval(&inside) == true);
    }
    room.browser.no_complaints();
}

/// Opens the card of a block, and waits until it has the header from the node.
fn open_card(room: &RoomPage, hash: &str) {
    let block: Value = room.net.client(0).call("getblock", vec![json!(hash)]).expect("it answers");
    let root = block["merkleroot"].as_str().expect("a hash");

    room.click(&format!("[data-block='{hash}']"));
    room.sees("its Merkle root", || room.browser.texts("#block-facts dd").iter().any(|text| text == root));
}

#[test]
fn a_card_names_header_and_merkle_root() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    room.control(&json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "1" }));
    let hash = room.mine(0);

    for (language, term) in [("en", "Merkle root"), ("de", "Merkle-Wurzel")] {
        room.arrive(&format!("{}/?language={language}", room.web));
        open_card(&room, &hash);

        let terms = room.browser.texts("#block-facts dt");
        assert_eq!(terms[0], "Header");
        assert_eq!(terms[2], term);
    }
    room.browser.no_complaints();
}

#[test]
fn the_opened_block_is_marked() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    let first = room.mine(0);
    let second = room.mine(0);
    let only_marks = |wanted: &[&str]| {
        let announced = "[...document.querySelectorAll('.cube[aria-expanded=true]')].map((one) => one.dataset.block)";
        let ringed = "[...document.querySelectorAll('.cube .ring')]\
                      .filter((one) => getComputedStyle(one).display !== 'none')\
                      .map((one) => one.closest('.cube').dataset.block)";
        assert_eq!(room.browser.eval(announced), json!(wanted), "for screen readers");
        assert_eq!(room.browser.eval(ringed), json!(wanted), "in the picture");
    };

    open_card(&room, &first);
    only_marks(&[&first]);

    open_card(&room, &second);
    let third = room.mine(0);
    room.sees("a new block", || room.browser.count(&format!("[data-block='{third}']")) == 1);
    only_marks(&[&second]);

    room.click("#close-block");
    only_marks(&[]);
    room.browser.no_complaints();
}

/// The buttons of the bar and the card that are beyond the screen, or behind something.
const UNREACHABLE: &str = "[...document.querySelectorAll('.actions button, #close-block')].filter((one) => {
    const { left, right, top, bottom } = one.getBoundingClientRect();
    const isHiddenAt = (y) => document.elementFromPoint((left + right) / 2, y) !== one;
    return one.checkVisibility() && (isHiddenAt(top + 2) || isHiddenAt(bottom - 2));
}).map((one) => one.id)";

#[test]
fn buttons_stay_on_the_screen() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    // These payments make the stage higher than a phone's screen, and the card higher than its space.
    for _ in 0..6 {
        room.control(&json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "1" }));
    }
    let hash = room.mine(0);

    for size in [(390, 844), (1280, 720)] {
        for language in ["en", "de"] {
            room.arrive(&format!("{}/?language={language}", room.web));
            room.sees("the payments", || room.browser.count("#transfers li") >= 2);
            everything_is_in_sight(&room.browser, &[size], language);
            assert_eq!(room.browser.eval(UNREACHABLE), json!([]), "{language}, {size:?}");

            open_card(&room, &hash);
            assert_eq!(room.browser.eval(UNREACHABLE), json!([]), "with a card, {language}, {size:?}");
        }
    }
    room.browser.no_complaints();
}

#[test]
fn miners_can_be_slowed_and_paused() {
    // Blocks are rare, because the sentence would tell of two that compete.
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "20k", "--spacing", "600"]);
    let limits = |wanted: f64| {
        (0..2).all(|node| {
            let miner = room.net.client(node).mining_info().expect("an answer").miner.expect("a miner");
            miner.limit == Some(wanted)
        })
    };

    room.click("#do-more");
    room.click("#speeds [value='0.25']");
    room.sees("slow miners", || limits(2_500.0) && room.browser.texts("#speeds [aria-pressed='true']") == ["¼×"]);

    room.click("#do-pause");
    room.sees("a pause", || limits(0.0) && room.browser.texts("#do-pause") == ["Resume mining"]);
    room.sees("the page says it", || {
        room.browser.texts("#sentence") == ["2 nodes, one history. The miners are paused."]
    });
    room.click("#do-pause");
    room.sees("the speed before the pause", || limits(2_500.0));

    room.click("#speeds [value='1']");
    room.sees("full speed, and no status", || limits(10_000.0) && room.browser.texts("#condition") == [""]);
    room.browser.no_complaints();
}

/// The process still runs, and its connections stay open.
#[test]
fn a_frozen_node_does_not_answer() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0"]);
    let pid = nodes(&room.net.status())[1]["pid"].as_i64().and_then(|pid| i32::try_from(pid).ok());
    let pid = pid.and_then(Pid::from_raw).expect("a process");
    kill_process(pid, Signal::STOP).expect("it is stopped");
    room.sees("it is silent", || room.browser.count("#network [data-node='node-2'].silent") == 1);
    room.sees("the sentence", || room.browser.texts("#sentence") == ["Node 2 does not answer. The others go on."]);
    kill_process(pid, Signal::CONT).expect("it goes on");
    room.sees("it answers again", || room.browser.count("#network .silent") == 0);
}

/// A node that somebody wrote has called the first node, and is beside it with its name.
#[test]
fn a_guest_is_beside_the_node_that_it_called() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0"]);
    let listen = NodeFile::read(&room.dir().join("node-1")).expect("the node runs").listen;
    let params = Params::from_toml(&fs::read_to_string(room.dir().join("network.toml")).expect("it is there"));
    let chain = Chain::new(Arc::new(params.expect("a network file")), 1);
    let stream = TcpStream::connect(listen).expect("it listens");
    let mut guest = Peer::new(stream, &chain, Duration::from_secs(60)).expect("a connection");
    guest.shake_hands().expect("it accepts plaintext from this machine");
    let names = || room.browser.texts("#network [data-node='node-1'] .guest text");
    room.sees("the guest", || names() == ["examiner"]);
    drop(guest);
    room.sees("it has left", || names().is_empty());
}

/// A smooth one would make the browser draw the page sixty times a second, for a whole lecture.
#[test]
fn endless_animations_go_in_steps() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    let easings = "document.getAnimations().filter((one) => one.effect.getTiming().iterations === Infinity)\
                   .map((one) => one.effect.getKeyframes()[0].easing)";
    room.sees("the next block pulse", || room.browser.eval(easings) != json!([]));
    let easings: Vec<String> = serde_json::from_value(room.browser.eval(easings)).expect("texts");
    assert!(easings.iter().all(|easing| easing.starts_with("steps(")), "{easings:?}");
}
