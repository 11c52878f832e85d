//! Blocks, forks and their end, miners and nodes.

use super::room::RoomPage;

#[test]
fn a_mined_block_is_shown() {
    let room = RoomPage::open(&["--nodes", "3", "--hashrate", "0", "--spacing", "1"]);
    room.show("details");
    // An empty chain has only the genesis block.
    assert_eq!(room.browser.texts("#height"), ["0"]);
    assert_eq!(room.browser.count("#tree [data-hash]"), 1);
    assert!(room.picture_is_right());
    for height in 1..=3 {
        let hash = room.mine(1);
        room.sees("the block is on the main chain, and every node follows it", || {
            room.kind(&hash) == "main"
                && room.browser.texts("#height") == [height.to_string()]
                && room.browser.texts(&format!("[data-hash='{hash}'] .tips")) == ["1–3"]
        });
        assert_eq!(room.browser.texts(&format!("[data-hash='{hash}'] .mark")), ["2"], "node-2 mined it");
        room.sees("the page agrees with the nodes", || room.picture_is_right());
    }
    room.sees("pulses moved to the other nodes", || {
        room.browser
            .eval("Number(document.getElementById('pulses').dataset.seen)")
            .as_f64()
            .is_some_and(|seen| seen >= 9.0)
    });
    assert_eq!(room.browser.texts("#agreement"), ["All running nodes follow one chain."]);
    room.sees("the shares name the miner", || {
        room.browser.texts("#shares .figures").iter().any(|text| text.contains("100 % of blocks"))
    });
    room.browser.no_complaints();
}

#[test]
fn arrow_keys_select_blocks() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.show("details");
    let hash = room.mine(0);
    room.sees("the block", || room.kind(&hash) == "main");
    room.browser.eval("document.getElementById('tree').focus()");
    room.browser.press("\u{E012}");
    room.sees("the tip's details", || room.browser.texts("#block")[0].starts_with("Block 1 ·"));
    let details = &room.browser.texts("#block")[0];
    assert!(details.contains("mined by node-1") && details.contains("on the main chain"), "{details}");
    room.browser.press("\u{E012}");
    room.sees("its parent", || room.browser.texts("#block")[0].starts_with("Block 0 ·"));
    room.browser.no_complaints();
}

#[test]
fn a_fork_and_its_end() {
    let room = RoomPage::open(&["--nodes", "4", "--hashrate", "0", "--spacing", "1"]);
    room.show("details");
    for node in ["node-1", "node-2"] {
        room.click(&format!("#sides input[value='{node}']"));
    }
    room.click("#partition button[type='submit']");
    room.answered("#partition-answer");
    room.sees("links are cut", || room.browser.count("#network .link.cut") >= 2);
    let lost = room.mine(0);
    let kept = [room.mine(2), room.mine(2)];
    room.sees("both branches, and who follows which", || {
        !room.kind(&lost).is_empty() && kept.iter().all(|hash| !room.kind(hash).is_empty()) && room.picture_is_right()
    });
    room.sees("the page says that the nodes do not agree", || {
        room.browser.texts("#agreement")[0].starts_with("The nodes do not agree: A: ")
    });
    assert_eq!(room.browser.count("#tree .block.fork"), if room.kind(&lost) == "fork" { 1 } else { 2 });

    room.click("#heal-all");
    room.answered("#links-answer");
    room.sees("the branch with less work is stale and stays visible, and the other one is the main chain", || {
        room.kind(&lost) == "stale" && kept.iter().all(|hash| room.kind(hash) == "main")
    });
    room.sees("all nodes are on it", || room.browser.texts(&format!("[data-hash='{}'] .tips", kept[1])) == ["1–4"]);
    room.sees("the page agrees with the nodes", || room.picture_is_right());
    room.sees("the news tell of the reorganisation", || {
        room.browser.texts("#news li").iter().any(|text| text.contains("Reorganisation at"))
    });
    room.browser.no_complaints();
}

#[test]
fn a_click_cuts_and_heals_a_link() {
    let room = RoomPage::open(&["--nodes", "3", "--hashrate", "0", "--spacing", "1"]);
    room.click("[data-link='0-1'] .grip");
    room.answered("#network-answer");
    room.sees("the link is cut", || room.browser.count("[data-link='0-1'].link.cut") == 1);
    room.show("details");
    room.sees("the node lost that peer", || room.browser.texts("#nodes tr[data-node='node-1'] .peers") == ["1"]);
    room.show("");
    room.click("[data-link='0-1'] .grip");
    room.sees("the link is up again", || room.browser.count("[data-link='0-1'].link.up") == 1);
    room.browser.no_complaints();
}

#[test]
fn nodes_and_miners_can_be_controlled() {
    let room = RoomPage::open(&["--nodes", "2", "--hashrate", "2k", "--spacing", "60"]);
    room.show("details");
    let row = |rest: &str| format!("#nodes tr[data-node='node-2'] {rest}");
    room.ask_node("node-2", "Kill");
    room.sees("it is down", || room.browser.texts(&row(".state")) == ["down"]);
    assert_eq!(room.browser.count("#network [data-node='node-2'].down"), 1);
    room.ask_node("node-2", "Start");
    room.sees("it runs", || room.browser.texts(&row(".state"))[0].starts_with("runs"));
    let before = room.tip(1);
    room.ask_node("node-2", "Mine");
    assert_ne!(room.tip(1), before);
    let choose = |rate: &str| {
        let select = row(".acts select");
        let set = format!(
            "(() => {{ const one = document.querySelector(\"{select}\"); one.value = '{rate}'; one.dispatchEvent(new Event('change')); return one.value; }})()"
        );
        assert_eq!(room.browser.eval(&set), rate);
        room.answered(&row(".answer"));
    };
    choose("10k");
    room.sees("it mines faster", || {
        room.browser.eval(&format!("document.querySelector(\"{}\").value", row(".acts select"))) == "10k"
    });
    choose("0");
    room.sees("its miner is paused", || room.browser.texts(&row(".hashrate")) == ["0 H/s"]);
    room.browser.no_complaints();
}
