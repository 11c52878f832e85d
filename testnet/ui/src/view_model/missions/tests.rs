use std::collections::BTreeSet;

use serde_json::json;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_testnet_core::languages::Language;

use super::super::tests::{START_MS, described, model, spread};
use super::{MISSIONS, ViewModel, find};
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
    let mut model = model();
    let news = |events: Vec<Event>| -> Vec<(String, bool)> {
        let mission = |event: Event| match event {
            Event::Mission { mission } => Some((mission.name, mission.done_ms.is_some())),
            _ => None,
        };
        events.into_iter().filter_map(mission).collect()
    };
    // Two halves without a cut link: a fork, but none that somebody made.
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[0, 1], START_MS + 1000);
    assert_eq!(news(model.drain(START_MS + 1001)), []);
    spread(&mut model, &described(2, Some(0), 1, Some(3)), &[2, 3], START_MS + 1002);
    assert_eq!(news(model.drain(START_MS + 1003)), [("fork".to_owned(), true)]);
    assert_eq!(news(model.drain(START_MS + 1004)), []);
    let missions = model.snapshot(START_MS).missions;
    let done: Vec<&str> = missions.iter().filter(|one| one.done_ms.is_some()).map(|one| one.name.as_str()).collect();
    assert_eq!((missions.len(), done), (MISSIONS.len(), vec!["fork"]));
}

#[test]
fn a_reopened_mission_must_be_solved_again() {
    let mut model = model();
    let is_done =
        |model: &ViewModel| model.missions.views.iter().any(|one| one.name == "fork" && one.done_ms.is_some());
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[0, 1], START_MS + 1000);
    spread(&mut model, &described(2, Some(0), 1, Some(3)), &[2, 3], START_MS + 1002);
    model.drain(START_MS + 1003);
    let refusal =
        model.reopen_missions(&["fork".to_owned(), "spoon".to_owned()], START_MS + 1004).expect_err("unknown");
    assert_eq!(refusal.to_string(), "there is no mission spoon");
    assert!(is_done(&model));
    model.reopen_missions(&["fork".to_owned()], START_MS + 1004).expect("it exists");
    model.drain(START_MS + 1005);
    assert!(!is_done(&model), "the old fork counts");
    spread(&mut model, &described(3, Some(1), 2, Some(0)), &[0, 1], START_MS + 2000);
    spread(&mut model, &described(4, Some(2), 2, Some(3)), &[2, 3], START_MS + 2002);
    model.drain(START_MS + 2003);
    assert!(is_done(&model));
}

#[test]
fn those_who_watch_have_no_missions() {
    let mut model = model();
    model.setup.network.watched = true;
    model.missions = super::Missions::default();
    model.drain(START_MS + 1);
    let snapshot = serde_json::to_value(model.snapshot(START_MS)).expect("JSON");
    assert!(snapshot.get("missions").is_none());
}

#[test]
fn a_block_that_is_read_early_loses_no_payment() {
    let mut model = model();
    let txid = Txid::from_bytes([7; 32]);
    model.accepted(0, txid, Amount::ZERO, 200, START_MS + 1000);
    let mut first = described(1, Some(0), 1, Some(0));
    first.txids.push(txid);

    model.block(&first, START_MS + 2000);
    model.drain(START_MS + 2000);
    spread(&mut model, &first, &[0, 1, 2, 3], START_MS + 3000);
    model.drain(START_MS + 3000);
    assert_eq!(model.missions.memory.found, None);
}
