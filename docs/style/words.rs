//! All words that people read are in the files of the languages. These tests read the sources of everything that uses
//! them.

use std::collections::BTreeSet;

use tally_docs::workspace;
use tally_testnet_core::languages::FILES;
use tally_ui::view_model::missions::MISSIONS;

/// Names of files look like keys.
const EXTENSIONS: [&str; 7] = ["js", "json", "css", "html", "log", "md", "toml"];

/// The texts themselves.
const WITHOUT_KEYS: [&str; 2] = ["en.js", "de.js"];

/// The scripts of all pages, and the programs that print texts: their files below `testnet`, without tests.
fn sources() -> Vec<(String, String)> {
    let mut found = Vec::new();
    for file in workspace::files("testnet", &["js", "rs"]) {
        let (_, name) = file.path.rsplit_once('/').expect("a file in a folder");
        if !file.path.contains("/student/") && !WITHOUT_KEYS.contains(&name) {
            found.push((name.to_owned(), file.without_tests().text));
        }
    }
    found
}

/// A key is a string of a group that exists, in a script, in HTML or in the source of a program. So each is found only
/// if no part of it is computed. Only missions compute theirs.
#[test]
fn texts_and_their_uses_agree() {
    let of_phones = workspace::read("testnet/course/class/page/en.js");
    let lines = FILES[0].1.lines().chain(of_phones.lines());
    let texts: BTreeSet<&str> = lines.filter_map(|line| line.trim().strip_prefix('"')?.split('"').next()).collect();
    let groups: BTreeSet<&str> = texts.iter().filter_map(|key| key.split('.').next()).collect();
    let about = ["task", "hint", "missing", "done"];
    let mut used: BTreeSet<String> = MISSIONS.iter().flat_map(|mission| about.map(|one| mission.text(one))).collect();
    for (name, source) in sources() {
        for string in source.split('"') {
            let is_word =
                string.chars().all(|one| one.is_ascii_alphanumeric() || one == '.' || one == '-' || one == '_');
            let Some((group, last)) = string.split_once('.').filter(|_| is_word) else { continue };
            if groups.contains(group) && !last.is_empty() && !EXTENSIONS.iter().any(|one| last.ends_with(one)) {
                assert!(texts.contains(string), "{name} needs the text {string}");
                used.insert(string.to_owned());
            }
        }
        let starts: &[&str] = if name.ends_with(".js") {
            &[" say(\"", "(say(\"", " parts(\""]
        } else {
            &["LocalizedMessage::plain(\"", "LocalizedMessage::new(\"", "language.say(\"", "data-say=\""]
        };
        for start in starts {
            for key in source.split(start).skip(1).filter_map(|rest| rest.split('"').next()) {
                assert!(texts.contains(key), "{name} needs the text {key}");
                used.insert(key.to_owned());
            }
        }
    }
    let unused: Vec<_> = texts.iter().filter(|key| !used.contains(**key)).collect();
    assert!(unused.is_empty(), "nobody uses {unused:?}");
}

/// Before strings with spaces that nobody reads: classes and selectors.
const NOT_READ: [&str; 5] = ["class:", "\"class\",", "querySelector(", "querySelectorAll(", "closest("];

/// Classes in other places, and errors that only a script sees.
const ALSO_NOT_READ: [&str; 8] = [
    "allocation size overflow",
    "attacker hidden-chain",
    "fork b-B",
    "main b-A",
    "mission done",
    "next still",
    "out of memory",
    "the scene is over",
];

/// The strings of a script that people may read. A value inside of a template ends a string.
fn strings(script: &str) -> Vec<String> {
    let mut found = vec![String::new()];
    // The quotes and braces that are open, and whether people read what is between them.
    let mut open = Vec::new();
    let mut rest = script.char_indices().peekable();
    while let Some((at, one)) = rest.next() {
        let next = rest.peek().map(|(_, next)| *next);
        match (open.last().copied(), one) {
            (_, '\\') => _ = rest.next(),
            (Some(('`', _)), '$') if next == Some('{') => open.push(('{', true)),
            (Some((quote @ ('"' | '`'), is_read)), _) => {
                if one == quote {
                    open.pop();
                    found.push(String::new());
                } else if is_read {
                    found.last_mut().expect("a string").push(one);
                }
            }
            (_, '"' | '`') => {
                open.push((one, !NOT_READ.iter().any(|before| script[..at].trim_end().ends_with(before))))
            }
            // The brace of a value was counted with its dollar sign.
            (_, '{') if script[..at].ends_with('$') => found.push(String::new()),
            (_, '{') => open.push((one, true)),
            (_, '}') => _ = open.pop(),
            (_, '/') if next == Some('/') => _ = rest.find(|(_, one)| *one == '\n'),
            (_, '/') if next == Some('*') => _ = rest.find(|(at, one)| *one == '/' && script[..*at].ends_with('*')),
            _ => {}
        }
    }
    found
}

/// The phones' scripts pass classes as arguments.
fn are_classes_of_phones(string: &str) -> bool {
    let styles = workspace::read("testnet/course/class/page/join.css");
    string.split(' ').all(|word| styles.contains(&format!(".{word}")))
}

#[test]
fn scripts_have_no_words_of_their_own() {
    let mut left = BTreeSet::new();
    for (name, script) in sources().into_iter().filter(|(name, _)| name.ends_with(".js")) {
        for string in strings(&script) {
            let letters: Vec<char> = string.chars().collect();
            let has_words = letters.windows(3).any(|at| at[0].is_alphabetic() && at[1] == ' ' && at[2].is_alphabetic());
            if has_words && !are_classes_of_phones(&string) && !ALSO_NOT_READ.contains(&&*string) {
                left.insert(format!("{name}: {string}"));
            }
        }
    }
    assert!(left.is_empty(), "these belong into the files of words:\n{}", Vec::from_iter(left).join("\n"));
}
