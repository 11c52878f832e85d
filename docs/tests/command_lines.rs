//! What holds for the command lines of all programs.

use tally_docs::programs::{self, NAMES, help, help_texts};
use tally_testing::isolated;

/// Words in the names of options that take a secret.
const SECRETS: [&str; 5] = ["extension", "passphrase", "password", "secret", "words"];

/// Values that are not the secret itself.
const HARMLESS: [&str; 2] = ["<FILE>", "<COUNT>"];

#[test]
#[ignore = "long"]
fn completions_name_every_command() {
    for program in NAMES {
        let output = isolated::command(programs::folder().join(program)).args(["completions", "elvish"]).output();
        let script = String::from_utf8(output.expect("it starts").stdout).expect("text");
        for (words, _) in help_texts(program) {
            // This shell's script has the whole way to a command in one word.
            let command = [&[program.to_owned()][..], &words].concat().join(";");
            assert!(script.contains(&format!("&'{command}'= {{")), "{command}");
        }
    }
}

#[track_caller]
fn assert_fits(text: &str, columns: usize) {
    // A long word, such as a header in hex, is not divided.
    let fits = |line: &str| line.chars().count() <= columns || !line.trim().contains(' ');
    assert!(text.lines().all(fits), "wider than {columns} columns:\n{text}");
}

#[test]
#[ignore = "long"]
fn help_fits_the_terminal() {
    for program in NAMES {
        assert_fits(&help(program, &[], "--help", 100), 100);

        for (words, _) in help_texts(program) {
            assert_fits(&help(program, &words, "--help", 80), 80);
        }
    }
}

#[test]
#[ignore = "long"]
fn short_help_fits_one_screen() {
    for program in NAMES {
        for (words, _) in help_texts(program) {
            let text = help(program, &words, "-h", 80);
            assert_fits(&text, 80);
            assert!(text.lines().count() <= 40, "longer than a screen:\n{text}");
        }
    }
}

/// Other users can read a command line, but neither the environment nor a closed file.
#[test]
#[ignore = "long"]
fn no_secret_must_be_an_argument() {
    let mut seen = 0;
    for program in NAMES {
        for (words, help) in help_texts(program) {
            for option in options_with_values(&help) {
                let (name, value) = option.split_once(' ').expect("a value follows");
                if SECRETS.iter().any(|secret| name.contains(secret)) {
                    seen += 1;
                    let is_safe = HARMLESS.iter().any(|harmless| value.starts_with(harmless));
                    assert!(is_safe || value.contains("[env: "), "{program} {words:?}: {option}");
                }
            }
        }
    }
    assert!(seen > 10, "only {seen} options with secrets were found");
}

/// The options of a help text that take a value, each with its description.
fn options_with_values(help: &str) -> Vec<String> {
    let mut options: Vec<String> = Vec::new();
    for line in help.lines().map(str::trim) {
        let long = line.strip_prefix("--").or_else(|| line.strip_prefix('-')?.get(1..)?.strip_prefix(", --"));
        match (long, options.last_mut()) {
            (Some(option), _) => options.push(option.to_owned()),
            (None, Some(option)) => option.extend([" ", line]),
            (None, None) => {}
        }
    }
    options.retain(|option| option.split_once(' ').is_some_and(|(_, value)| value.starts_with('<')));
    options
}
