//! How the help texts are written, and whether the pages name only options that exist.

use std::collections::BTreeSet;

use tally_docs::programs::{self, NAMES, help, help_texts};
use tally_docs::{assert_none, console, markdown};

#[test]
fn nothing_is_left_out_of_a_group() {
    for (program, words) in [("wallet", vec![]), ("testnet", vec![]), ("testnet", vec!["lab".to_owned()])] {
        let text = help(program, &words, "--help", 100);
        assert!(!text.contains("\nCommands:\n"), "add the command to GROUPS:\n{text}");
    }
    let text = help("node", &["run".to_owned()], "--help", 1000);
    let without_heading = text.split("\n\n").find(|section| section.starts_with("Options:")).expect("options");
    let options = Vec::from_iter(programs::long_options(without_heading));
    assert_eq!(options, ["--config", "--data-dir", "--help", "--network"], "add the option to HEADINGS");
}

/// Help wraps each line of the source on its own, so a line that ends in the middle of a sentence leaves a gap.
#[test]
fn no_help_is_wrapped_manually() {
    for program in NAMES {
        for (words, text) in help_texts(program) {
            let is_prose = |line: &&str| !line.is_empty() && !line.starts_with(' ') && !line.starts_with("Usage:");
            for line in text.lines().skip(1).filter(is_prose) {
                assert!(line.ends_with(['.', ':']), "{program} {words:?}: {line}");
            }
        }
    }
}

#[test]
fn commands_in_help_begin_with_tally() {
    for program in NAMES {
        for (words, text) in help_texts(program) {
            for name in NAMES {
                let is_bare = text.contains(&format!("`{name} ")) || text.contains(&format!("\n  {name} -"));
                assert!(!is_bare, "{program} {words:?} names `{name}` without `tally`:\n{text}");
            }
        }
    }
}

/// The directory of the local testnet has another name in a clone than outside of one.
#[test]
fn no_example_names_the_default_directory() {
    for program in NAMES {
        for (words, text) in help_texts(program) {
            let mut examples = text.lines().filter(|line| line.starts_with("  tally "));
            let wrong = examples.find(|line| line.contains("testnet/data") || line.contains("testnet-data"));
            assert_eq!(wrong, None, "{program} {words:?}");
        }
    }
}

/// The program that a command starts, if it is one of ours. `./testnet/up` passes its arguments to `testnet up`, and `tally` to the program named by its first word.
fn program_of(command: &str) -> Option<&'static str> {
    let mut words = command.split_whitespace().skip_while(|word| word.contains('='));
    let name = match words.next()? {
        "./testnet/up" => "testnet",
        "tally" => words.next()?,
        other => other.rsplit('/').next()?,
    };
    programs::COMMANDS.into_iter().find(|program| *program == name)
}

#[test]
fn options_exist() {
    let known: Vec<(&str, BTreeSet<String>)> =
        programs::COMMANDS.into_iter().map(|name| (name, programs::options(name))).collect();
    let has =
        |program: &str, option: &str| known.iter().any(|(name, options)| *name == program && options.contains(option));
    let mut complaints = Vec::new();
    for page in markdown::all_pages() {
        let (fences, prose) = markdown::split(&page.text);
        let spans: Vec<String> = prose.iter().flat_map(|(_, line)| markdown::inline_code(line)).collect();
        for command in
            console::command_lines(&fences).chain(spans.iter().map(String::as_str)).flat_map(console::commands_of)
        {
            let options = programs::long_options(command);
            if let Some(program) = program_of(command) {
                let missing = options.iter().filter(|option| !has(program, option));
                complaints.extend(missing.map(|option| format!("{}: {program} has no {option}", page.path)));
            } else if command.starts_with("--") {
                let missing = options.iter().filter(|option| !programs::COMMANDS.iter().any(|name| has(name, option)));
                complaints.extend(missing.map(|option| format!("{}: no program has {option}", page.path)));
            }
        }
    }
    assert_none("options that do not exist", &complaints);
}
