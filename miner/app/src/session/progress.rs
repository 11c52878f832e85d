//! Reports what happens in a session, with the hash rate and the luck.

use std::time::{Duration, Instant};

use tally_kernels::Engine;

use crate::report::{LAST_WORDS, Luck, Numbers, Payee, Report, ReportEvent};
use crate::source::{Offer, Purpose, Submission};

pub(super) struct Progress<'a> {
    report: &'a mut Report,
    engine: &'a Engine,
    started: Instant,
    luck: Luck,
    /// The difficulty of the pool's latest job.
    difficulty: Option<f64>,
    reported_faults: u64,
    /// Why the server is lost. The same reason is not reported twice in a row.
    reported_outage: Option<String>,
}

impl<'a> Progress<'a> {
    /// Reports the start. `limit` is the engine's highest hash rate.
    pub(super) fn start(report: &'a mut Report, engine: &'a Engine, payee: Payee, limit: Option<f64>) -> Progress<'a> {
        report.say(&ReportEvent::Started { payee, threads: engine.threads(), kernel: engine.kernel().name(), limit });

        Progress {
            report,
            engine,
            started: Instant::now(),
            luck: Luck::default(),
            difficulty: None,
            reported_faults: 0,
            reported_outage: None,
        }
    }

    /// The first `hashes_before` hashes of the engine belong to earlier jobs, whose targets may differ.
    pub(super) fn new_work(&mut self, offer: Offer, hashes_before: u64) {
        let Offer { job, prev_block, purpose } = offer;

        let target = job.work.target();
        self.luck.set_target(&target, hashes_before);
        if let Purpose::Share { difficulty, .. } = purpose {
            self.difficulty = Some(difficulty);
        }

        self.report.say(&ReportEvent::Work { prev_block, purpose, target: hex::encode(target) });
    }

    pub(super) fn answer(&mut self, submission: Submission) {
        self.report.say(&ReportEvent::Result(submission));
    }

    pub(super) fn no_work(&mut self, reason: String) {
        self.report.say(&ReportEvent::NoWork { reason });
    }

    pub(super) fn lost(&mut self, url: String, reason: String) {
        if self.reported_outage.as_ref() != Some(&reason) {
            self.reported_outage = Some(reason.clone());
            self.report.say(&ReportEvent::Lost { url, reason });
        }
    }

    pub(super) fn connected(&mut self, url: String) {
        self.reported_outage = None;
        self.report.say(&ReportEvent::Connected { url });
    }

    pub(super) fn notice(&mut self, text: String) {
        self.report.say(&ReportEvent::Notice { text });
    }

    pub(super) fn stopping(&mut self, pending: u64) {
        self.report.say(&ReportEvent::Stopping { handed_in: pending });
    }

    pub(super) fn time_to_status(&self) -> Duration {
        self.report.next_status(self.started.elapsed())
    }

    /// Reports new faults of the kernel, and the status if it is due.
    pub(super) fn update(&mut self, counts: Numbers) {
        let faults = self.engine.faults();
        if faults > self.reported_faults {
            self.reported_faults = faults;
            self.report.say(&ReportEvent::Fault { kernel: self.engine.kernel().name(), faults });
        }

        if self.time_to_status().is_zero() {
            let numbers = self.numbers(counts);
            self.report.status(&numbers, self.started.elapsed());
        }
    }

    /// Reports the summary, and waits a moment until it is written.
    pub(super) fn finish(&mut self, counts: Numbers) -> Numbers {
        let summary = self.numbers(counts);
        self.report.say(&ReportEvent::Ended(summary));
        self.report.finish(LAST_WORDS);
        summary
    }

    /// Adds the time, the hashes and the luck to the counts of results.
    fn numbers(&mut self, counts: Numbers) -> Numbers {
        let hashes = self.engine.hashes();
        let now = self.started.elapsed();

        Numbers {
            seconds: now.as_secs_f64(),
            hashes,
            hashes_per_second: self.luck.rate(hashes, now),
            expected: self.luck.expected(hashes),
            difficulty: self.difficulty,
            ..counts
        }
    }
}
