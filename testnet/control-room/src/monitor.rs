//! Keeps the page up to date while the testnet's loop supervises the nodes.

use tally_net::network::{Person, State};
use tally_net::testnet::{Monitor, Survey};
use tally_testnet_core::languages::LocalizedMessage;

use crate::room::ControlRoom;

/// A shared reference is enough, so the terminal can read the room's journal during the same loop.
impl Monitor for &ControlRoom {
    fn needs_quick_rounds(&self) -> bool {
        self.is_in_use()
    }

    fn on_round(&mut self, notices: &[LocalizedMessage]) {
        for notice in notices {
            self.say(notice.clone());
        }
    }

    fn on_change(&mut self, processes: &State, people: &[Person]) {
        self.network_changed(processes, people);
    }

    fn known_survey(&self, processes: &State) -> Option<Survey> {
        self.survey(processes)
    }

    fn on_survey(&mut self, survey: &Survey) {
        self.show_state(&survey.state);
    }
}
