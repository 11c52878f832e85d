use std::collections::BTreeSet;

use serde_json::json;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_testnet_core::languages::Language;

use super::super::tests::{START_MS, described, room, spread};
use super::{MISSIONS, Room, find};
use crate::model::Event;

#[test]
fn every_mission_has_its_texts() {
    let names: BTreeSet<&str> = MISSIONS.iter().map(|mission| mission.name).collect();
    assert_eq!(names.len(), MISSIONS.len());
    for mission in &MISSIONS {
        assert!(find(mission.name).is_some());
        for key in ["task", "hint", "missing", "done"].map(|about| mission.text(about)) {
            for language in Language::all() {
                assert_ne!(language.say(&key, &json!({})), key, "{}", language.code);
            }
        }
    }
}

#[test]
fn pages_hear_of_progress_once() {
    let mut room = room();
    let news = |events: Vec<Event>| -> Vec<(String, bool)> {
        let mission = |event: Event| match event {
            Event::Mission { mission } => Some((mission.name, mission.done_ms.is_some())),
            _ => None,
        };
        events.into_iter().filter_map(mission).collect()
    };
    // Two halves without a cut link: a fork, but none that somebody made.
    spread(&mut room, &described(1, Some(0), 1, Some(0)), &[0, 1], START_MS + 1000);
    assert_eq!(news(room.drain(START_MS + 1001)), []);
    spread(&mut room, &described(2, Some(0), 1, Some(3)), &[2, 3], START_MS + 1002);
    assert_eq!(news(room.drain(START_MS + 1003)), [("fork".to_owned(), true)]);
    assert_eq!(news(room.drain(START_MS + 1004)), []);
    let missions = room.snapshot(START_MS).missions;
    let done: Vec<&str> = missions.iter().filter(|one| one.done_ms.is_some()).map(|one| one.name.as_str()).collect();
    assert_eq!((missions.len(), done), (MISSIONS.len(), vec!["fork"]));
}

#[test]
fn a_reopened_mission_must_be_solved_again() {
    let mut room = room();
    let is_done = |room: &Room| room.missions.views.iter().any(|one| one.name == "fork" && one.done_ms.is_some());
    spread(&mut room, &described(1, Some(0), 1, Some(0)), &[0, 1], START_MS + 1000);
    spread(&mut room, &described(2, Some(0), 1, Some(3)), &[2, 3], START_MS + 1002);
    room.drain(START_MS + 1003);
    let refusal = room.reopen_missions(&["fork".to_owned(), "spoon".to_owned()], START_MS + 1004).expect_err("unknown");
    assert_eq!(refusal.to_string(), "there is no mission spoon");
    assert!(is_done(&room));
    room.reopen_missions(&["fork".to_owned()], START_MS + 1004).expect("it exists");
    room.drain(START_MS + 1005);
    assert!(!is_done(&room), "the old fork counts");
    spread(&mut room, &described(3, Some(1), 2, Some(0)), &[0, 1], START_MS + 2000);
    spread(&mut room, &described(4, Some(2), 2, Some(3)), &[2, 3], START_MS + 2002);
    room.drain(START_MS + 2003);
    assert!(is_done(&room));
}

#[test]
fn those_who_watch_have_no_missions() {
    let mut room = room();
    room.setup.network.watched = true;
    room.missions = super::Missions::default();
    room.drain(START_MS + 1);
    let snapshot = serde_json::to_value(room.snapshot(START_MS)).expect("JSON");
    assert!(snapshot.get("missions").is_none());
}

#[test]
fn a_block_that_is_read_early_loses_no_payment() {
    let mut room = room();
    let txid = Txid::from_bytes([7; 32]);
    room.accepted(0, txid, Amount::ZERO, 200, START_MS + 1000);
    let mut first = described(1, Some(0), 1, Some(0));
    first.txids.push(txid);

    room.block(&first, START_MS + 2000);
    room.drain(START_MS + 2000);
    spread(&mut room, &first, &[0, 1, 2, 3], START_MS + 3000);
    room.drain(START_MS + 3000);
    assert_eq!(room.missions.memory.found, None);
}
