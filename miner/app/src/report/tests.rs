use std::io::{self, Write};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Amount, Height};

use super::output::write_within;
use super::{
    Luck, Numbers, Payee, Report, ReportEvent, difficulty, event_json, share_status_text, status_text, temperature,
};
use crate::source::{Purpose, Submission};

/// An output that can be read again.
#[derive(Clone, Default)]
struct Kept(Arc<Mutex<Vec<u8>>>);

impl Write for Kept {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Kept {
    /// Everything that the report has written so far.
    fn text(&self, report: &Report) -> String {
        assert!(report.finish(Duration::from_secs(60)), "nothing holds the output");
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

fn numbers() -> Numbers {
    Numbers {
        seconds: 75.0,
        hashes: 150_000,
        hashes_per_second: 2000.0,
        accepted: 2,
        blocks: 2,
        rejected: 1,
        found: 3,
        expected: 2.25,
        ..Numbers::default()
    }
}

fn block(refusal: Option<&str>) -> ReportEvent {
    let purpose = Purpose::Block { height: Height::new(7), transactions: 0, reward: Amount::ONE_TALLY };
    let refusal = refusal.map(str::to_owned);
    ReportEvent::Result(Submission { hash: BlockHash::ZERO, purpose, is_block: true, refusal, is_stale: false })
}

fn share(is_block: bool, reason: Option<&str>) -> ReportEvent {
    let purpose = Purpose::Share { job: "a1".to_owned(), difficulty: 0.001, clean: false };
    ReportEvent::Result(Submission {
        hash: BlockHash::ZERO,
        purpose,
        is_block,
        refusal: reason.map(str::to_owned),
        is_stale: false,
    })
}

#[test]
fn reasons_of_servers_cannot_forge_a_line() {
    let out = Kept::default();
    let mut report = Report::text(Box::new(out.clone()), None);
    report.say(&block(Some("no\r\nerror: \u{1b}[31mpay me")));
    assert!(
        out.text(&report).ends_with(": no error: pay me\n") && out.text(&report).lines().count() == 1,
        "{}",
        out.text(&report)
    );
}

fn started() -> ReportEvent {
    ReportEvent::Started { payee: Payee::User("me".to_owned()), threads: 2, kernel: "sha2", limit: None }
}

fn share_numbers() -> Numbers {
    Numbers { difficulty: Some(0.001), accepted: 120, found: 121, expected: 100.0, stale: 1, ..numbers() }
}

#[test]
fn the_status_line_stays_below_the_others() {
    let (out, terminal) = (Kept::default(), Kept::default());
    let mut report = Report::text(Box::new(out.clone()), Some(Box::new(terminal.clone())));
    report.status(&numbers(), Duration::from_secs(75));
    assert!(!terminal.text(&report).is_empty());
    report.say(&block(None));
    let line = "2.00 kH/s · no work yet · found 2 (expected 2.2) · rejected 1 · 75 s";
    assert_eq!(terminal.text(&report), format!("\r\x1b[2K{line}\r\x1b[2K"), "written, then cleared for the block");
    assert_eq!(out.text(&report), format!("block 7 accepted: {} pays 1.00000000 TALLY\n", BlockHash::ZERO));
}

#[test]
fn json_is_one_object_a_line_without_escapes() {
    let out = Kept::default();
    let mut report = Report::json(Box::new(out.clone()));
    let reason = "HDR-05 too early \u{9b}2J\u{202e}";
    report.say(&block(Some(reason)));
    report.status(&numbers(), Duration::ZERO);
    let lines: Vec<serde_json::Value> =
        out.text(&report).lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines[0]["reason"], reason);
    assert!(!out.text(&report).contains(['\u{9b}', '\u{202e}']));
    assert_eq!((&lines[0]["reward"], &lines[0]["accepted"]), (&100_000_000.into(), &false.into()));
    assert_eq!((&lines[1]["event"], &lines[1]["hashes"]), (&"status".into(), &150_000.into()));
}

#[test]
fn a_status_is_due_in_its_time() {
    let mut report = Report::json(Box::new(io::sink()));
    assert_eq!(report.next_status(Duration::from_secs(4)), Duration::from_secs(6));
    report.status(&numbers(), Duration::from_secs(12));
    assert_eq!(report.next_status(Duration::from_secs(12)), Duration::from_secs(10));
    assert_eq!(report.next_status(Duration::from_secs(40)), Duration::ZERO);
}

#[test]
fn difficulties_have_four_digits() {
    let numbers = [65536.0, 1234.5678, 1.0, 0.000_599_044, 0.001, 4.656_542e-10, 1e20].map(difficulty);
    assert_eq!(numbers, ["65536", "1235", "1", "0.000599", "0.001", "4.657e-10", "1.000e20"]);
}

#[test]
fn the_status_of_shares_has_difficulty_and_luck() {
    let (out, terminal) = (Kept::default(), Kept::default());
    let mut report = Report::text(Box::new(out.clone()), Some(Box::new(terminal.clone()))).with_columns(|| 200);
    report.say(&started());
    report.status(&share_numbers(), Duration::from_secs(75));
    let line =
        "2.00 kH/s · difficulty 0.001 · accepted 120 · rejected 1 · stale 1 · found 121 (expected 100.0: 121 %, hot)";
    assert_eq!(terminal.text(&report), format!("\r\x1b[2K\r\x1b[2K{line} · 75 s"));
    report.say(&share(false, None));
    let begin = "mining as me: 2 threads, kernel sha2\n";
    assert_eq!(out.text(&report), begin, "an accepted share has no line");
    report.say(&share(true, None));
    assert_eq!(out.text(&report), format!("{begin}share accepted that is a block: {}\n", BlockHash::ZERO));
}

#[test]
fn the_summary_counts_shares_without_any_work() {
    let out = Kept::default();
    let mut report = Report::text(Box::new(out.clone()), None);
    report.say(&started());
    let (seconds, unanswered) = (2.0, 3);
    report.say(&ReportEvent::Ended(Numbers { seconds, unanswered, ..Numbers::default() }));
    let end = "stopped after 2 s: 0 shares accepted, 0 refused, 0 stale, 3 unanswered; found 0 (expected 0.0) for 0 hashes (0 H/s)";
    assert_eq!(out.text(&report).lines().nth(1), Some(end));
    report.say(&ReportEvent::Ended(Numbers { blocks: 1, dropped: 2, ..share_numbers() }));
    let luck = "found 121 (expected 100.0: 121 %, hot) for 150000 hashes (2.00 kH/s)";
    let end =
        format!("stopped after 75 s: 120 shares accepted (1 of them blocks), 1 refused, 1 stale, 2 dropped; {luck}");
    assert_eq!(out.text(&report).lines().nth(2), Some(end.as_str()));
}

#[test]
fn repeated_refusals_are_reported_once() {
    let out = Kept::default();
    let mut report = Report::text(Box::new(out.clone()), None);
    for reason in ["low", "low", "stale", "stale"] {
        report.say(&share(false, Some(reason)));
    }
    assert_eq!(out.text(&report), "share refused: low\nshare refused: stale\n");
    report.status(&numbers(), Duration::from_secs(60));
    report.say(&share(false, Some("stale")));
    report.say(&share(true, Some("stale")));
    let lines: Vec<String> = out.text(&report).lines().skip(3).map(ToOwned::to_owned).collect();
    let block = format!("share refused that would be a block: {}: stale", BlockHash::ZERO);
    assert_eq!(lines, ["share refused: stale", block.as_str()]);
}

#[test]
fn shares_in_json_name_their_job() {
    let out = Kept::default();
    let mut report = Report::json(Box::new(out.clone()));
    report.say(&share(false, Some("low")));
    report.status(&share_numbers(), Duration::ZERO);
    let lines: Vec<serde_json::Value> =
        out.text(&report).lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(
        (&lines[0]["event"], &lines[0]["job"], &lines[0]["reason"]),
        (&"share".into(), &"a1".into(), &"low".into())
    );
    assert_eq!((&lines[1]["temperature"], &lines[1]["difficulty"]), (&"hot".into(), &0.001.into()));
}

#[test]
fn a_status_line_never_wraps() {
    let terminal = Kept::default();
    let mut report = Report::text(Box::new(io::sink()), Some(Box::new(terminal.clone())));
    report.say(&started());
    report.status(&share_numbers(), Duration::from_secs(75));
    let line = "2.00 kH/s · difficulty 0.001 · accepted 120 · rejected 1 · stale 1 · 75 s";
    assert_eq!(
        terminal.text(&report),
        format!("\r\x1b[2K\r\x1b[2K{line}"),
        "80 columns, unless the terminal says more"
    );
    let numbers = Numbers { dropped: 12_345, ..share_numbers() };
    for room in 0..200 {
        for line in [share_status_text(&numbers, room), status_text(&numbers, Some(Height::new(1_234_567)), room)] {
            assert!(line.chars().count() <= room, "{line:?} in {room}");
        }
    }
    assert_eq!(share_status_text(&numbers, 40), "2.00 kH/s · accepted 120 · rejected 1");
}

/// An output that accepts nothing until the other end of the channel is dropped.
struct Held {
    held: Receiver<()>,
    out: Kept,
}

impl Write for Held {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let _ = self.held.recv();
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_held_output_holds_up_nobody() {
    let (out, (hold, held)) = (Kept::default(), mpsc::channel());
    let mut report = Report::text(Box::new(Held { held, out: out.clone() }), None);
    for _ in 0..3 {
        report.say(&block(None));
    }
    assert!(!report.finish(Duration::ZERO));
    drop(hold);
    assert_eq!(out.text(&report).lines().count(), 3);
}

#[test]
fn lines_without_room_leave_a_note() {
    let (out, (hold, held)) = (Kept::default(), mpsc::channel());
    let mut report = Report::text(Box::new(Held { held, out: out.clone() }), None);
    for _ in 0..10 {
        report.say(&ReportEvent::Notice { text: "x".repeat(1 << 20) });
    }
    drop(hold);
    let kept = out.text(&report).lines().count();
    assert!((3..10).contains(&kept), "{kept} lines");
    report.say(&ReportEvent::Notice { text: "again".to_owned() });
    let note = format!("{} lines are missing here, because nobody read them in time", 10 - kept);
    assert_eq!(out.text(&report).lines().skip(kept).collect::<Vec<_>>(), [note.as_str(), "again"]);
}

/// An output whose first write fails.
struct FailsOnce {
    has_failed: bool,
    later: Kept,
}

impl Write for FailsOnce {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !std::mem::replace(&mut self.has_failed, true) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.later.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_failed_write_loses_only_its_lines() {
    let out = Kept::default();
    let mut report = Report::text(Box::new(FailsOnce { has_failed: false, later: out.clone() }), None);

    report.say(&ReportEvent::Notice { text: "lost".to_owned() });
    assert_eq!(out.text(&report), "");

    report.say(&ReportEvent::Notice { text: "written".to_owned() });
    assert_eq!(out.text(&report), "written\n");
}

#[test]
fn writing_is_given_up_after_a_while() {
    let (hold, held) = mpsc::channel::<()>();
    let (is_done, done) = mpsc::channel();
    write_within(Duration::ZERO, move || {
        let _ = held.recv();
        let _ = is_done.send(());
    });
    assert_eq!(done.try_recv(), Err(TryRecvError::Empty), "it is still at it");
    drop(hold);
    write_within(Duration::from_secs(60), || {});
    assert_eq!(done.recv(), Ok(()));
}

#[test]
fn hashes_count_against_the_target_of_their_time() {
    let (mut half, mut all) = ([0xff; 32], [0xff; 32]);
    (half[0], all[0]) = (0x7f, 0xff);
    let mut luck = Luck::default();
    luck.set_target(&half, 0);
    luck.set_target(&all, 100);
    assert!((luck.expected(150) - 100.0).abs() < 1e-9);
    assert!((luck.expected(150) - 100.0).abs() < 1e-9, "nothing is counted twice");
}

#[test]
fn the_first_rate_counts_from_the_start() {
    assert_eq!(Luck::default().rate(3000, Duration::from_secs(6)), 500.0);
}

#[test]
fn the_rate_covers_the_last_ten_seconds() {
    let mut luck = Luck::default();
    assert_eq!(luck.rate(0, Duration::ZERO), 0.0);
    for second in 1..=20 {
        assert!((luck.rate(second * 1000, Duration::from_secs(second)) - 1000.0).abs() < 1e-9, "second {second}");
    }
    // The miner stops hashing. After ten more seconds the old rate no longer counts.
    let rates: Vec<f64> = (21..=31).map(|second| luck.rate(20_000, Duration::from_secs(second))).collect();
    assert!(rates.windows(2).all(|pair| pair[1] < pair[0] || pair[1] == 0.0), "{rates:?}");
    assert_eq!(rates.last(), Some(&0.0));
}

#[test]
fn the_temperature_is_in_standard_deviations() {
    let of = |found| temperature(found, 100.0);
    let expected = [
        (80, "cold"),
        (81, "cool"),
        (90, "cool"),
        (91, "mild"),
        (109, "mild"),
        (110, "warm"),
        (119, "warm"),
        (120, "hot"),
    ];
    for (found, temperature) in expected {
        assert_eq!(of(found), Some(temperature), "{found} of 100");
    }
    assert_eq!(temperature(9, 4.9), None, "too early");
    assert_eq!(temperature(0, 5.0), Some("cold"));
}

#[test]
fn programs_find_the_same_fields() {
    let work = |purpose| ReportEvent::Work { prev_block: BlockHash::ZERO, purpose, target: "ff".to_owned() };
    let block = Purpose::Block { height: Height::new(7), transactions: 2, reward: Amount::ONE_TALLY };
    let share = Purpose::Share { job: "a1".to_owned(), difficulty: 0.5, clean: true };
    let (url, reason, zero) = ("u".to_owned(), "r".to_owned(), BlockHash::ZERO);
    let cases = [
        (started(), r#"{"event":"started","kernel":"sha2","limit":null,"threads":2,"user":"me"}"#.to_owned()),
        (
            work(block),
            format!(
                r#"{{"event":"work","height":7,"prev_block":"{zero}","reward":100000000,"target":"ff","transactions":2}}"#
            ),
        ),
        (
            work(share),
            format!(
                r#"{{"clean":true,"difficulty":0.5,"event":"work","job":"a1","prev_block":"{zero}","target":"ff"}}"#
            ),
        ),
        (ReportEvent::NoWork { reason: reason.clone() }, r#"{"event":"no_work","reason":"r"}"#.to_owned()),
        (ReportEvent::Lost { url, reason }, r#"{"event":"lost","reason":"r","url":"u"}"#.to_owned()),
        (ReportEvent::Stopping { handed_in: 3 }, r#"{"event":"stopping","handed_in":3}"#.to_owned()),
    ];
    for (event, expected) in cases {
        assert_eq!(event_json(&event).to_string(), expected);
    }
    let ended = event_json(&ReportEvent::Ended(share_numbers()));
    assert_eq!((&ended["event"], &ended["temperature"]), (&"ended".into(), &"hot".into()));
}
