//! Points in the code at which a test can end the process or let a write fail. There is one between any two operations
//! on the disk.
//!
//! They exist in debug builds and with the feature `failpoints`. In other builds [`hit`] does nothing. The variable
//! `TALLY_FAILPOINTS` sets what happens at which point, and at which visit:
//! `blocks.append.half=kill@3,index.commit.before=full`.
//!
//! | action | what happens |
//! |---|---|
//! | `kill` | the process ends as by `kill -9` |
//! | `full` | the disk is full from this visit |
//! | `panic` | the thread panics |
//! | `damage` | the store finds damage; for `index.commit.before` |
//! | `hang` | the thread logs that, and never continues |
//! | `slow@200` | each visit takes 200 ms |
//! | `stall` | the thread waits while the file exists that the variable `STALL_WHILE` names |
//!
//! `flat.read` is a place on the disk instead: `flat.read=unreadable@700` makes byte 700 of every flat file unreadable.

use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tally_process::system::{UNREADABLE, kill_self};

pub const IS_ACTIVE: bool = cfg!(any(debug_assertions, feature = "failpoints"));

pub const VARIABLE: &str = "TALLY_FAILPOINTS";

/// All points, so that tests can choose from them.
pub const NAMES: [&str; 31] = [
    "blocks.append.before",
    "blocks.append.half",
    "blocks.append.after",
    "blocks.sync.before",
    "blocks.sync.after",
    "undo.append.before",
    "undo.append.half",
    "undo.append.after",
    "undo.sync.before",
    "undo.sync.after",
    "undo.delete",
    "flat.cut",
    "flat.move",
    READ,
    "index.commit.before",
    "index.commit.inside",
    "index.commit.flushed",
    "index.commit.after",
    "recover.before",
    "recover.after",
    "mark.before",
    "mark.after",
    "rebuild.begin",
    "rebuild.removed",
    "rebuild.scanned",
    "rebuild.connect",
    "migrate.advance",
    "index.delete",
    "file.write",
    "file.rename",
    "file.renamed",
];

const READ: &str = "flat.read";

/// A point at which a test can act.
#[inline]
pub fn hit(name: &'static str) -> io::Result<()> {
    if !IS_ACTIVE {
        return Ok(());
    }
    points().iter().filter(|point| point.name == name).try_for_each(visit)
}

/// A read of a flat file, which a test can let fail with EIO, the error of a broken disk.
#[inline]
pub fn read(offset: u64, length: usize) -> io::Result<()> {
    let bytes = offset..offset.saturating_add(length as u64);
    let is_hit = |point: &Point| point.action == Action::Unreadable && bytes.contains(&point.at);
    if IS_ACTIVE && points().iter().any(is_hit) { Err(io::Error::from_raw_os_error(UNREADABLE)) } else { Ok(()) }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Kill,
    Full,
    Panic,
    Damage,
    Hang,
    Slow,
    Stall,
    Unreadable,
}

#[derive(Debug)]
struct Point {
    name: String,
    action: Action,
    /// The number of the visit at which it happens, from 1; or milliseconds; or the byte that cannot be read.
    at: u64,
    visits: AtomicU64,
}

fn points() -> &'static [Point] {
    static POINTS: OnceLock<Vec<Point>> = OnceLock::new();
    POINTS.get_or_init(|| parse(&std::env::var(VARIABLE).unwrap_or_default()))
}

fn visit(point: &Point) -> io::Result<()> {
    let visit = point.visits.fetch_add(1, Ordering::Relaxed) + 1;
    match point.action {
        Action::Kill if visit == point.at => kill_self(),
        Action::Panic if visit == point.at => panic!("a test's panic at {}", point.name),
        Action::Damage if visit == point.at => Err(io::Error::from(io::ErrorKind::InvalidData)),
        Action::Hang if visit == point.at => {
            tracing::warn!(point = point.name, "a test lets this thread hang");
            loop {
                std::thread::park();
            }
        }
        Action::Slow => {
            std::thread::sleep(Duration::from_millis(point.at));
            Ok(())
        }
        Action::Stall => {
            let flag = std::env::var_os("STALL_WHILE").unwrap_or_default();
            if std::fs::exists(&flag)? {
                tracing::warn!(point = point.name, "a test lets this thread stall");
            }
            while std::fs::exists(&flag)? {
                std::thread::sleep(Duration::from_millis(10));
            }
            Ok(())
        }
        Action::Full if visit >= point.at => Err(io::Error::from(io::ErrorKind::StorageFull)),
        _ => Ok(()),
    }
}

/// Panics on a wrong setting: a test must not pass because nothing happened.
fn parse(text: &str) -> Vec<Point> {
    let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
    items.map(|item| point_of(item).unwrap_or_else(|| panic!("{VARIABLE}: {item:?} is not a failpoint"))).collect()
}

fn point_of(item: &str) -> Option<Point> {
    let (name, rest) = item.split_once('=')?;
    let (action, at) = rest.split_once('@').unwrap_or((rest, "1"));
    let action = match action {
        "kill" => Action::Kill,
        "full" => Action::Full,
        "panic" => Action::Panic,
        "damage" => Action::Damage,
        "hang" => Action::Hang,
        "slow" => Action::Slow,
        "stall" => Action::Stall,
        "unreadable" => Action::Unreadable,
        _ => return None,
    };
    let is_known = NAMES.contains(&name) && (name == READ) == (action == Action::Unreadable);
    is_known.then_some(())?;
    Some(Point { name: name.to_owned(), action, at: at.parse().ok()?, visits: AtomicU64::new(0) })
}

#[cfg(test)]
mod tests;
