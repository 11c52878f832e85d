use std::collections::BTreeSet;
use std::path::Path;
use std::sync::mpsc::Sender;
use std::time::Duration;

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_testnet_core::languages::LocalizedMessage;

use super::Monitor;
use crate::files::Layout;
use crate::network::{Person, Programs, Settings, State};
use crate::nodes::Supervisor;
use crate::terminal::Interrupts;
use crate::testnet::{Survey, Testnet};

/// Records its calls, and interrupts the loop when it first redraws.
struct Recorder {
    calls: Vec<&'static str>,
    survey_to_offer: Option<Survey>,
    last_survey: Option<Survey>,
    interrupt: Sender<()>,
}

impl Monitor for Recorder {
    fn needs_quick_rounds(&self) -> bool {
        true
    }

    fn on_round(&mut self, _notices: &[LocalizedMessage]) {
        self.calls.push("round");
    }

    fn on_change(&mut self, _processes: &State, _people: &[Person]) {
        self.calls.push("change");
    }

    fn known_survey(&self, _processes: &State) -> Option<Survey> {
        self.survey_to_offer.clone()
    }

    fn on_survey(&mut self, survey: &Survey) {
        self.calls.push("survey");
        self.last_survey = Some(survey.clone());
    }

    fn redraw(&mut self) {
        self.calls.push("redraw");
        self.interrupt.send(()).unwrap();
    }
}

fn network_without_nodes(dir: &Path) -> Testnet {
    let address = |byte| Address::new(Params::devnet().address_prefix, LockHash::from_bytes([byte; 32]));
    let settings = Settings {
        nodes: 0,
        hashrate: 0,
        made_for_hashrate: 1,
        clock_ahead_seconds: 0,
        old_rules: BTreeSet::new(),
        index_engine: None,
        alice: address(1),
        bob: address(2),
        miner: address(3),
    };

    let layout = Layout::create(Some(dir)).unwrap();
    let supervisor = Supervisor::start(&layout, Vec::new(), None).unwrap();
    Testnet::around(supervisor, Programs::within(&dir.join("tally")), settings, 1)
}

fn record(limit: Option<Duration>, survey_to_offer: Option<Survey>) -> Recorder {
    let dir = tempfile::tempdir().unwrap();
    let (interrupt, interrupts) = Interrupts::channel();
    let mut recorder = Recorder { calls: Vec::new(), survey_to_offer, last_survey: None, interrupt };

    network_without_nodes(dir.path()).keep_running(limit, &interrupts, &mut [&mut recorder]).unwrap();
    recorder
}

#[test]
fn the_first_round_reports_everything_in_order() {
    assert_eq!(record(None, None).calls, ["survey", "round", "change", "survey", "redraw"]);
}

#[test]
fn no_round_begins_after_the_limit() {
    assert_eq!(record(Some(Duration::ZERO), None).calls, ["survey"]);
}

#[test]
fn a_known_survey_replaces_asking_the_nodes() {
    let mut known = Survey::new(State::default(), Vec::new());
    known.state.cut_links = 7;

    assert_eq!(record(None, Some(known.clone())).last_survey, Some(known));
}
