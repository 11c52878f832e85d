//! Runs the commands of the book, and compares their output with it.

use std::sync::Mutex;
use std::thread;

use tally_docs::console::{self, Step};
use tally_docs::markdown::{self, Fence};
use tally_docs::workspace;
use tally_system::terminal::Terminal;
use tally_system::{require, without_slow_build_notes};

const COURSE: &str = "docs/src/course.md";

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
            let place = format!("{}:{}", page.path, fence.line);
            if console::has_word(fence, "caddy") {
                require(&["caddy"], "caddy");
            }
            blocks.push((place, console::has_word(fence, "network").then(|| up.to_owned()), console::steps(fence)));
        }
    }
    assert!(!blocks.is_empty(), "the book has no block that is checked");
    let (waiting, complaints) = (Mutex::new(blocks.into_iter()), Mutex::new(Vec::new()));
    let next = || waiting.lock().expect("nobody panics with it").next();
    let check = || {
        while let Some((place, up, steps)) = next() {
            let terminal = Terminal::open(up.as_deref());
            for step in steps {
                if let Some(problem) = step_problem(&step, &terminal) {
                    let complaint = format!("{place}: $ {}\n{problem}", step.command);
                    complaints.lock().expect("nobody panics with it").push(complaint);
                }
            }
        }
    };
    // Each block has a home of its own, so two can run at a time.
    thread::scope(|scope| {
        scope.spawn(check);
        check();
    });
    let complaints = complaints.into_inner().expect("nobody has panicked");
    assert!(complaints.is_empty(), "commands that print something else:\n{}", complaints.join("\n"));
}

fn step_problem(step: &Step, terminal: &Terminal) -> Option<String> {
    let output = terminal.run(&step.command);
    let mut text = without_slow_build_notes(&output.stdout);
    text.push_str(&without_slow_build_notes(&output.stderr));
    // Two miners may find a block at the same moment. The wallet then warns, until the next block.
    let is_chance = |line: &&str| {
        line.contains("they have different blocks at") && step.output.iter().all(|it| !it.contains("disagree"))
    };
    let printed: Vec<String> =
        text.lines().filter(|line| !is_chance(line)).map(|line| line.trim_end().to_owned()).collect();
    if output.status.code() != Some(step.exit_code) {
        return Some(format!("ends with {}, the book says {}:\n{text}", output.status, step.exit_code));
    }
    (!console::matches(&step.output, &printed)).then(|| format!("prints\n{text}"))
}
