//! Runs the `console,check` blocks of the book, each in a terminal of its own. `manual` runs the manual's pages.

use std::os::unix::fs::symlink;
use std::sync::Mutex;
use std::thread;

use serde_json::Value;
use tally_docs::markdown::{self, Fence};
use tally_docs::{console, workspace};
use tally_system::require;
use tally_system::terminal::{Terminal, Values};

const COURSE: &str = "docs/src/course.md";

/// The options with which the book asks for fixed ports, and the addresses that they give: the control room,
/// node-1's RPC and explorer, and node-2's RPC.
const FIXED_PORTS: &str = "--web 8080 --base-port 9000";
const FIXED_ADDRESSES: [(&str, &str); 4] = [
    ("http://127.0.0.1:8080", "/web"),
    ("http://127.0.0.1:9001", "/nodes/0/rpc"),
    ("http://127.0.0.1:9003", "/nodes/1/rpc"),
    ("http://127.0.0.1:9060", "/nodes/0/web"),
];

#[test]
fn commands_print_what_the_book_says() {
    check_commands(|page| page != COURSE);
}

/// Each lecture starts from a new network, so a lecturer can leave out any of them.
#[test]
fn the_course_can_be_given() {
    let (fences, _) = markdown::split(&workspace::read(COURSE));
    // The first block starts the network, as the terminal does. `.ci/containers` runs the commands for Docker.
    let is_run = |fence: &Fence| console::is_checked(fence) || console::has_word(fence, "containers");
    assert!(fences.len() > 12 && fences[1..].iter().all(is_run), "the course has commands that no test runs");
    check_commands(|page| page == COURSE);
}

fn check_commands(is_wanted: impl Fn(&str) -> bool) {
    let mut blocks = Vec::new();
    for page in markdown::all_pages().into_iter().filter(|page| is_wanted(&page.path)) {
        let (fences, _) = markdown::split(&page.text);
        let up = console::command_lines(&fences).find_map(|line| line.strip_prefix("./testnet/up")).unwrap_or_default();
        for fence in fences.iter().filter(|fence| console::is_checked(fence)) {
            if console::has_word(fence, "caddy") {
                require(&["caddy"], "caddy");
            }
            blocks.push((page.path.clone(), fence.clone(), up.to_owned()));
        }
    }
    assert!(!blocks.is_empty(), "the book has no block that is checked");
    let (waiting, complaints) = (Mutex::new(blocks.into_iter()), Mutex::new(Vec::new()));
    let next = || waiting.lock().unwrap().next();
    let check = || {
        while let Some((page, fence, up)) = next() {
            if let Err(problem) = check_block(&fence, &up) {
                complaints.lock().unwrap().push(format!("{page}:{}: {problem}", fence.line));
            }
        }
    };
    // Each block has a home of its own, so two can run at a time.
    thread::scope(|scope| {
        scope.spawn(check);
        check();
    });
    let complaints = complaints.into_inner().unwrap();
    assert!(complaints.is_empty(), "commands that print something else:\n{}", complaints.join("\n"));
}

/// With `network` in the info string, a network runs as after `./testnet/up` with the options `up`, but on free ports.
fn check_block(fence: &Fence, up: &str) -> Result<(), String> {
    let (mut terminal, mut values) = (Terminal::open(None), Values::new());
    // The directory looks like the root of a clone, as far as the book reads files there.
    for folder in ["docs", "shared"] {
        symlink(workspace::root().join(folder), terminal.path_of(folder)).unwrap();
    }
    if console::has_word(fence, "network") {
        let command = format!("tally testnet up --dir testnet/data --json {} 2>/dev/null", up.replace(FIXED_PORTS, ""));
        let report: Value =
            serde_json::from_str(&terminal.start(&command, &["{…}".to_owned()], &mut values)?[0]).unwrap();
        for (fixed, field) in FIXED_ADDRESSES {
            values
                .extend(report.pointer(field).and_then(Value::as_str).map(|real| (fixed.to_owned(), real.to_owned())));
        }
    }
    terminal.run_block(fence, &mut values)
}
