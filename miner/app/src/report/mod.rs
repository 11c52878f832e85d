//! The output. People get lines of text, and on a terminal a live status line. Programs get a JSON object on each line.
//! A thread of its own writes them, so that mining never waits for a reader. Amounts in JSON are in notches.

mod output;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::Write;
use std::time::Duration;

use output::Printer;
use serde::Serialize;
use serde_json::{Value, json};
use tally_kernels::chance;
use tally_present::human::{self, HashRate, counted};
use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::{self, one_line};
use tally_primitives::units::Height;
use tally_process::signs;

use crate::source::{Purpose, Submission};

pub use output::write_within;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Payee {
    Address(String),
    User(String),
}

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum ReportEvent {
    Started {
        #[serde(flatten)]
        payee: Payee,
        threads: usize,
        kernel: &'static str,
        limit: Option<f64>,
    },
    Connected {
        url: String,
    },
    /// There is new work. The target is in hex.
    Work {
        prev_block: BlockHash,
        #[serde(flatten)]
        purpose: Purpose,
        target: String,
    },
    #[serde(skip)]
    Result(Submission),
    NoWork {
        reason: String,
    },
    Lost {
        url: String,
        reason: String,
    },
    Notice {
        text: String,
    },
    /// The kernel has reported this many wrong hashes so far.
    Fault {
        kernel: &'static str,
        faults: u64,
    },
    Stopping {
        handed_in: u64,
    },
    #[serde(skip)]
    Ended(Numbers),
}

/// The progress of a session. A result is a block for a node, or a share for a pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Numbers {
    /// Since the start.
    pub seconds: f64,
    pub hashes: u64,
    /// Over the last ten seconds.
    pub hashes_per_second: f64,
    pub accepted: u64,
    /// Accepted results that are blocks.
    pub blocks: u64,
    pub rejected: u64,
    /// Results of old work, which were not handed in.
    pub stale: u64,
    /// Results that were dropped, because they came faster than the answers.
    pub dropped: u64,
    /// Results whose answer was lost with the connection.
    pub unanswered: u64,
    pub found: u64,
    /// How many results to expect for the hashes.
    pub expected: f64,
    /// The difficulty of a share; `None` without shares.
    pub difficulty: Option<f64>,
}

/// How long the program waits at its end for a reader that has stalled.
pub const LAST_WORDS: Duration = Duration::from_secs(2);

/// The width of a terminal that does not report its own.
const USUAL_COLUMNS: usize = 80;

/// Writes events and status lines. It never waits for its reader, and it cannot fail.
pub struct Report {
    output: Printer,
    has_terminal: bool,
    columns: fn() -> usize,
    signs: fn(&str) -> Cow<'_, str>,
    json: bool,
    last_status: Duration,
    /// Whether results are shares.
    shares: bool,
    height: Option<Height>,
    /// The reason of the last refusal since the last status. A thousand refusals for the same reason are one line.
    last_refusal: Option<String>,
    /// Lines that were dropped since the last one that found room.
    lost: u64,
}

impl Report {
    /// A report for programs: one JSON object on each line.
    pub fn json(out: Box<dyn Write + Send>) -> Report {
        Report { json: true, ..Report::text(out, None) }
    }

    /// A report for people. On a terminal, a status line stays below the other lines.
    pub fn text(out: Box<dyn Write + Send>, terminal: Option<Box<dyn Write + Send>>) -> Report {
        Report {
            has_terminal: terminal.is_some(),
            output: Printer::start(out, terminal),
            columns: || USUAL_COLUMNS,
            signs: |line| line.into(),
            json: false,
            last_status: Duration::ZERO,
            shares: false,
            height: None,
            last_refusal: None,
            lost: 0,
        }
    }

    /// Writes the status line in the signs of the locale. Call this if a terminal shows it.
    pub fn with_signs_of_locale(self) -> Report {
        Report { signs: signs::shown, ..self }
    }

    /// How to find out the terminal's width (0 if it is unknown), before each status line: windows change.
    pub fn with_columns(self, columns: fn() -> usize) -> Report {
        Report { columns, ..self }
    }

    /// The time until the next status. `now` is the time since the session began.
    pub fn next_status(&self, now: Duration) -> Duration {
        let every = match (self.json, self.has_terminal) {
            (true, _) => Duration::from_secs(10),
            (false, true) => Duration::from_millis(500),
            (false, false) => Duration::from_secs(60),
        };
        (self.last_status + every).saturating_sub(now)
    }

    pub fn status(&mut self, numbers: &Numbers, now: Duration) {
        self.last_status = now;
        self.last_refusal = None;
        if self.json {
            return self.line(&numbers_json("status", numbers).to_string());
        }
        let room = self.room();
        let line = if self.shares { share_status_text(numbers, room) } else { status_text(numbers, self.height, room) };
        let line = (self.signs)(&line).into_owned();
        if self.has_terminal { self.output.status(line) } else { self.line(&line) }
    }

    /// The longest status line that does not wrap. Some terminals do as soon as the last column is full.
    fn room(&self) -> usize {
        if !self.has_terminal {
            return usize::MAX;
        }
        match (self.columns)() {
            0 => USUAL_COLUMNS - 1,
            columns => columns - 1,
        }
    }

    pub fn say(&mut self, event: &ReportEvent) {
        match event {
            ReportEvent::Work { purpose: Purpose::Block { height, .. }, .. } => self.height = Some(*height),
            ReportEvent::Started { payee, .. } => self.shares = matches!(payee, Payee::User(_)),
            _ => {}
        }
        if self.json {
            return self.line(&printable::json(event_json(event).to_string()));
        }
        if self.is_repetition(event) {
            return;
        }
        if let Some(text) = event_text(event, self.shares) {
            // The text may quote a server.
            self.line(&one_line(&text));
        }
    }

    /// Whether this is one more share refused for the same reason.
    fn is_repetition(&mut self, event: &ReportEvent) -> bool {
        let ReportEvent::Result(Submission {
            purpose: Purpose::Share { .. },
            is_block: false,
            refusal: Some(reason),
            ..
        }) = event
        else {
            return false;
        };
        self.last_refusal.replace(reason.clone()).as_ref() == Some(reason)
    }

    /// Waits until everything is written, or `patience` for a reader that has stalled. False if something is left.
    pub fn finish(&self, patience: Duration) -> bool {
        self.output.finish(patience)
    }

    fn line(&mut self, text: &str) {
        if self.lost > 0 && self.output.line(&self.gap()) {
            self.lost = 0;
        }
        // No line may come after a gap before the gap is reported.
        if self.lost > 0 || !self.output.line(text) {
            self.lost += 1;
        }
    }

    fn gap(&self) -> String {
        let text = format!("{} lines are missing here, because nobody read them in time", self.lost);
        if self.json { event_json(&ReportEvent::Notice { text }).to_string() } else { text }
    }
}

/// The rate is measured over this time.
const WINDOW: Duration = Duration::from_secs(10);

/// Counts hashes against their targets. Times are counted from the start.
#[derive(Clone, Debug)]
pub struct Luck {
    /// Hashes that are already in `expected`.
    attributed: u64,
    /// The chance that one hash meets the present target.
    chance: f64,
    expected: f64,
    samples: VecDeque<(Duration, u64)>,
}

impl Default for Luck {
    fn default() -> Luck {
        Luck { attributed: 0, chance: 0.0, expected: 0.0, samples: VecDeque::from([(Duration::ZERO, 0)]) }
    }
}

impl Luck {
    /// Sets the target for later hashes. `hashes` is the engine's counter.
    pub fn set_target(&mut self, target: &[u8; 32], hashes: u64) {
        self.attribute(hashes);
        self.chance = chance(target);
    }

    fn attribute(&mut self, hashes: u64) {
        self.expected += hashes.saturating_sub(self.attributed) as f64 * self.chance;
        self.attributed = hashes;
    }

    pub fn expected(&mut self, hashes: u64) -> f64 {
        self.attribute(hashes);
        self.expected
    }

    /// The hash rate over the last ten seconds, or since the start.
    pub fn rate(&mut self, hashes: u64, now: Duration) -> f64 {
        self.samples.push_back((now, hashes));
        while self.samples.len() > 2 && self.samples.get(1).is_some_and(|(when, _)| now.saturating_sub(*when) >= WINDOW)
        {
            self.samples.pop_front();
        }
        let (since, before) = *self.samples.front().unwrap_or(&(now, hashes));
        let seconds = now.saturating_sub(since).as_secs_f64();
        if seconds > 0.0 { hashes.saturating_sub(before) as f64 / seconds } else { 0.0 }
    }
}

/// With fewer expected results, luck would be only noise.
const EXPECTED_MIN: f64 = 5.0;

/// The present luck in a word; `None` while fewer than five results are expected.
///
/// It says how many standard deviations luck is from the average. Results are a Poisson process, so one is the square
/// root of the expected number. Luck is mild two thirds of the time, and cold or hot one time in twenty.
pub fn temperature(found: u64, expected: f64) -> Option<&'static str> {
    if expected < EXPECTED_MIN {
        return None;
    }
    let deviations = (found as f64 - expected) / expected.sqrt();
    Some(match deviations {
        below if below <= -2.0 => "cold",
        below if below <= -1.0 => "cool",
        above if above >= 2.0 => "hot",
        above if above >= 1.0 => "warm",
        _ => "mild",
    })
}

/// An event in one line; `None` if people need no line for it. `shares` says whether results are shares.
pub(super) fn event_text(event: &ReportEvent, shares: bool) -> Option<String> {
    Some(match event {
        // The status line shows height or difficulty. A line for each job would fill the log.
        ReportEvent::Work { .. } => return None,
        ReportEvent::Started { payee, threads, kernel, limit } => {
            let limit = limit.map_or_else(String::new, |limit| format!(", at most {}", HashRate::new(limit)));
            let threads = counted(threads, "thread");
            let payee = match payee {
                Payee::Address(address) => format!("for {address}"),
                Payee::User(user) => format!("as {user}"),
            };
            format!("mining {payee}: {threads}, kernel {kernel}{limit}")
        }
        ReportEvent::Connected { url } => format!("work from {url}"),
        ReportEvent::Result(submission) => return result_text(submission),
        ReportEvent::NoWork { reason } => format!("nothing to hash: {reason}"),
        ReportEvent::Lost { reason, .. } => format!("no work: {reason}; trying again"),
        ReportEvent::Notice { text } => text.clone(),
        ReportEvent::Fault { kernel, faults } => {
            format!("kernel {kernel} has reported {faults} wrong hashes: try another one with --kernel")
        }
        ReportEvent::Stopping { handed_in } => format!("stopping: waiting for the answer to {handed_in} results"),
        ReportEvent::Ended(numbers) if shares => shares_ended(numbers),
        ReportEvent::Ended(numbers) => ended(numbers),
    })
}

/// Accepted shares have no line: the status line counts them, and there may be many.
fn result_text(submission: &Submission) -> Option<String> {
    let Submission { hash, purpose, is_block, refusal, .. } = submission;
    Some(match (purpose, refusal) {
        (Purpose::Block { height, reward, .. }, None) => format!("block {height} accepted: {hash} pays {reward} TALLY"),
        (Purpose::Block { height, .. }, Some(reason)) => format!("block {height} refused: {hash}: {reason}"),
        (Purpose::Share { .. }, None) if !is_block => return None,
        (Purpose::Share { .. }, None) => format!("share accepted that is a block: {hash}"),
        (Purpose::Share { .. }, Some(reason)) if !is_block => format!("share refused: {reason}"),
        (Purpose::Share { .. }, Some(reason)) => format!("share refused that would be a block: {hash}: {reason}"),
    })
}

pub(super) fn status_text(numbers: &Numbers, height: Option<Height>, room: usize) -> String {
    let Numbers { accepted, rejected, expected, .. } = numbers;
    let height = height.map_or_else(|| "no work yet".to_owned(), |height| format!("height {height}"));
    let parts = [
        (4, HashRate::new(numbers.hashes_per_second).to_string()),
        (1, height),
        (3, format!("found {accepted} (expected {expected:.1})")),
        (2, format!("rejected {rejected}")),
        (0, elapsed(numbers)),
    ];
    fit(parts.into(), room)
}

pub(super) fn share_status_text(numbers: &Numbers, room: usize) -> String {
    let Numbers { accepted, rejected, stale, dropped, .. } = numbers;
    let work =
        numbers.difficulty.map_or_else(|| "no work yet".to_owned(), |it| format!("difficulty {}", difficulty(it)));
    let dropped = (*dropped > 0).then(|| (4, format!("dropped {dropped}")));
    let begin = [
        (7, HashRate::new(numbers.hashes_per_second).to_string()),
        (1, work),
        (6, format!("accepted {accepted}")),
        (5, format!("rejected {rejected}")),
        (3, format!("stale {stale}")),
    ];
    let end = [(0, luck_words(numbers)), (2, elapsed(numbers))];
    fit(begin.into_iter().chain(dropped).chain(end).collect(), room)
}

/// Joins parts into a line. If there is no room for all, those with the lowest number are left out.
fn fit(mut parts: Vec<(u8, String)>, room: usize) -> String {
    loop {
        let line = parts.iter().map(|(_, text)| text.as_str()).collect::<Vec<&str>>().join(" · ");
        if parts.len() <= 1 || line.chars().count() <= room {
            return line.chars().take(room).collect();
        }
        let least = parts.iter().map(|(worth, _)| *worth).min();
        parts.retain(|(worth, _)| Some(*worth) != least);
    }
}

fn ended(numbers: &Numbers) -> String {
    let speed = average(numbers);
    let age = elapsed(numbers);
    let Numbers { accepted, rejected, hashes, expected, .. } = numbers;
    format!(
        "stopped after {age}: {accepted} blocks accepted, {rejected} refused, {expected:.1} expected for {hashes} hashes ({speed})"
    )
}

fn shares_ended(numbers: &Numbers) -> String {
    let speed = average(numbers);
    let age = elapsed(numbers);
    let Numbers { accepted, rejected, stale, dropped, unanswered, hashes, blocks, .. } = numbers;
    let blocks = if *blocks == 0 { String::new() } else { format!(" ({blocks} of them blocks)") };
    let more = |count: u64, word: &str| if count == 0 { String::new() } else { format!(", {count} {word}") };
    let (dropped, unanswered) = (more(*dropped, "dropped"), more(*unanswered, "unanswered"));
    let luck = luck_words(numbers);
    format!(
        "stopped after {age}: {accepted} shares accepted{blocks}, {rejected} refused, {stale} stale{dropped}{unanswered}; {luck} for {hashes} hashes ({speed})"
    )
}

fn average(numbers: &Numbers) -> HashRate {
    HashRate::new(numbers.hashes as f64 / numbers.seconds.max(1e-9))
}

/// `found 121 (expected 116.3: 104 %, mild)`.
fn luck_words(numbers: &Numbers) -> String {
    let Numbers { found, expected, .. } = *numbers;
    match temperature(found, expected) {
        Some(word) => {
            format!("found {found} (expected {expected:.1}: {:.0} %, {word})", 100.0 * found as f64 / expected)
        }
        None => format!("found {found} (expected {expected:.1})"),
    }
}

/// A difficulty; fractions have four significant digits: `65536`, `0.001234`, `4.657e-10`.
pub(super) fn difficulty(value: f64) -> String {
    let short = format!("{value:.3e}");
    match short.parse::<f64>() {
        _ if value.fract() == 0.0 && value < 1e15 => format!("{value}"),
        Ok(rounded) if (1e-6..1e15).contains(&value) => format!("{rounded}"),
        _ => short,
    }
}

fn elapsed(numbers: &Numbers) -> String {
    human::duration(Duration::from_secs_f64(numbers.seconds.max(0.0)).as_secs())
}

pub(super) fn event_json(event: &ReportEvent) -> Value {
    match event {
        ReportEvent::Result(submission) => result_json(submission),
        ReportEvent::Ended(numbers) => numbers_json("ended", numbers),
        event => json!(event),
    }
}

fn result_json(submission: &Submission) -> Value {
    let Submission { hash, purpose, is_block, refusal, .. } = submission;
    let accepted = refusal.is_none();
    match purpose {
        Purpose::Block { height, reward, .. } => json!({
            "event": "block", "height": height, "hash": hash, "reward": reward, "accepted": accepted, "reason": refusal,
        }),
        Purpose::Share { job, difficulty, .. } => json!({
            "event": "share", "job": job, "hash": hash, "difficulty": difficulty, "is_block": is_block,
            "accepted": accepted, "reason": refusal,
        }),
    }
}

pub(super) fn numbers_json(event: &str, numbers: &Numbers) -> Value {
    let mut object = json!(numbers);
    object["event"] = event.into();
    object["temperature"] = temperature(numbers.found, numbers.expected).into();
    object
}

#[cfg(test)]
mod tests;
