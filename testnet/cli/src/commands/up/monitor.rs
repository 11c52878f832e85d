//! Prints what happens while the network runs: its state, and the news of its nodes and of its control room.

use std::sync::mpsc::Receiver;

use tally_control_room::ControlRoom;
use tally_net::files::Layout;
use tally_net::testnet::{Monitor, Survey};
use tally_testnet_core::languages::LocalizedMessage;

use super::output::Output;
use crate::commands::status::Report;

pub(super) struct TerminalMonitor<'a> {
    pub(super) output: &'a mut Output,
    pub(super) layout: &'a Layout,
    pub(super) room: Option<&'a ControlRoom>,
    /// The warnings of the control room's server.
    pub(super) warnings: &'a Receiver<String>,
    /// `None` until the first survey.
    pub(super) report: Option<Report>,
}

impl Monitor for TerminalMonitor<'_> {
    fn on_round(&mut self, notices: &[LocalizedMessage]) {
        for line in self.warnings.try_iter().chain(notices.iter().map(ToString::to_string)) {
            self.output.notice(&line);
        }

        let Some(room) = self.room else { return };
        self.output.class(room.class());
        if let Some(notice) = room.tick() {
            self.output.notice(&notice);
        }
        for line in room.journal() {
            self.output.event(&line);
        }
    }

    fn on_survey(&mut self, survey: &Survey) {
        self.report = Some(Report::new(self.layout, survey));
    }

    fn redraw(&mut self) {
        if let Some(report) = &self.report {
            self.output.refresh(report);
        }
    }
}
