//! How pages and decision records are written.

use tally_docs::{assert_none, console, markdown, programs, workspace};

/// The start of an answer, which the reader must open.
const ANSWER: &str = "<details><summary>Answer</summary>";

#[test]
fn exercises_are_only_in_the_course() {
    let pages = ["Manual", "Reference"].into_iter().flat_map(markdown::pages_of_part);
    let found: Vec<String> =
        pages.filter(|page| workspace::read(&format!("docs/src/{page}")).contains(ANSWER)).collect();
    assert_none("pages with exercises", &found);
}

#[test]
fn every_exercise_has_an_answer() {
    let mut complaints = Vec::new();
    for page in markdown::book_pages() {
        let paragraphs: Vec<&str> = page.text.split("\n\n").collect();
        for (place, _) in paragraphs.iter().enumerate().filter(|(_, text)| text.starts_with("**Exercise.**")) {
            if paragraphs.get(place + 1) != Some(&ANSWER) {
                complaints.push(page.path.clone());
            }
        }
    }
    assert_none("exercises without an answer", &complaints);
}

#[test]
fn nothing_is_left_to_fill_in() {
    let mut complaints = Vec::new();
    for page in markdown::all_pages() {
        for (index, line) in page.text.lines().enumerate() {
            if line.contains("<!--") || line.contains("TODO") {
                complaints.push(format!("{}:{}: {line}", page.path, index + 1));
            }
        }
    }
    assert_none("unfinished pages", &complaints);
}

/// Whether a command starts one of our programs in another way than `tally PROGRAM`, which works after every kind of installation.
fn lacks_tally(command: &str, is_inline: bool) -> bool {
    let is_prefix = |word: &&str| word.contains('=') || ["time", "sudo", "nohup", "exec", "do"].contains(word);
    let mut words = command.split_whitespace().skip_while(is_prefix);
    let (Some(first), next) = (words.next(), words.next()) else {
        return false;
    };
    let name = first.rsplit('/').next().unwrap_or(first);
    let is_ours = programs::NAMES.contains(&name) || first.ends_with("target/release/tally");
    match next {
        // Alone in a sentence, it is the name of a program, a directory or a network.
        None => is_ours && !is_inline,
        // Node.js has the same name as our node.
        Some(next) => is_ours && ![".js", ".mjs", ".ts"].iter().any(|ending| next.ends_with(ending)),
    }
}

#[test]
fn commands_start_with_tally() {
    assert!(lacks_tally("A=1 target/release/wallet send", true) && lacks_tally("node", false));
    assert!(!lacks_tally("tally wallet send", false) && !lacks_tally("node", true));
    let mut complaints = Vec::new();
    for page in markdown::all_pages() {
        let (fences, prose) = markdown::split(&page.text);
        let spans: Vec<String> = prose.iter().flat_map(|(_, line)| markdown::inline_code(line)).collect();
        let in_blocks = console::command_lines(&fences).map(|line| (line, false));
        for (line, is_inline) in in_blocks.chain(spans.iter().map(|span| (span.as_str(), true))) {
            if line.starts_with("export PATH")
                || console::commands_of(line).any(|command| lacks_tally(command, is_inline))
            {
                complaints.push(format!("{}: {line}", page.path));
            }
        }
    }
    assert_none("commands that do not start with `tally`", &complaints);
}

#[test]
fn decisions_are_indexed_and_complete() {
    let index = workspace::read("docs/decisions/README.md");
    let mut records = 0;
    let mut complaints = Vec::new();
    for record in workspace::files("docs/decisions", &["md"]) {
        let name = record.path.trim_start_matches("docs/decisions/");
        if name == "README.md" {
            continue;
        }
        records += 1;
        if !index.contains(&format!("]({name})")) {
            complaints.push(format!("{name}: not in the index"));
        }
        for heading in ["\nStatus: ", "\n## Context\n", "\n## Decision\n", "\n## Consequences\n"] {
            if !record.text.contains(heading) {
                complaints.push(format!("{name}: has no {heading:?}"));
            }
        }
    }
    assert_none("decision records", &complaints);
    assert!(records > 0);
}
