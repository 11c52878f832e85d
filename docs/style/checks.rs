//! The helpers themselves: a check that cannot fail is worth nothing.

use std::fs;
use std::path::Path;

use tally_docs::{console, markdown, programs, rust, workspace};
use tally_testing::{isolated, skip};

fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

#[test]
fn comments_and_literals_are_no_code() {
    let source = "let a = \"unsafe\"; // unsafe\n/* unsafe /* nested */ unsafe */ let b = '\"'; let c = r#\"unsafe \" \"#;\nunsafe { b\"unsafe\\\"\" }";
    let code = rust::code_only(source);
    assert_eq!(rust::lines_with_word(&code, "unsafe"), [3]);
    assert_eq!(code.lines().count(), source.lines().count());
}

#[test]
fn lifetimes_and_raw_identifiers_stay_code() {
    let code = rust::code_only("fn f<'a>(r#type: &'a str) -> &'a str { HashMap }");
    assert_eq!(code, "fn f<'a>(r#type: &'a str) -> &'a str { HashMap }");
}

#[test]
fn a_word_is_a_whole_word() {
    assert_eq!(rust::lines_with_word("MyHashMap\nHashMap::new()\nHashMaps", "HashMap"), [2]);
    assert_eq!(rust::lines_with_word("use std::fs;\nuse std::fs_like;", "std::fs"), [1]);
}

#[test]
fn modules_are_found() {
    let code = "pub mod units;\nmod hash;\npub(crate) mod inner;\n#[cfg(test)]\nmod tests;\nmod inline {}";
    assert_eq!(rust::declared_modules(code), ["units", "hash", "inner"]);
}

#[test]
fn names_at_the_top_are_found() {
    let code =
        "use crate::a::B;\nuse crate::{c, d::{E, f}, g};\nuse super::near;\nuse super::super::h;\nlet x = crate::i();";
    let found: Vec<String> =
        rust::names_at_top(code, 2).into_iter().map(|(line, name)| format!("{line}{name}")).collect();
    assert_eq!(found, ["1a", "2c", "2d", "2g", "5i", "4h"]);
}

#[test]
fn fences_and_links_are_found() {
    let page = "# A title: *here*\n[a](b.md#c) `[no](x)`\n```console,check\n$ node\n[no](y)\n```\n";
    let (fences, prose) = markdown::split(page);
    assert_eq!(fences.len(), 1);
    assert_eq!(fences[0].info, "console,check");
    let links: Vec<String> = prose.iter().flat_map(|(_, line)| markdown::links(line)).collect();
    assert_eq!(links, ["b.md#c"]);
    assert_eq!(markdown::anchors(page), ["a-title-here"]);
    assert_eq!(markdown::slug("HDR-01: enough work"), "hdr-01-enough-work");
}

#[test]
fn a_console_block_is_read() {
    let (fences, _) = markdown::split("```console,check,exit=2\n$ true\n$ node nonsense\nerror: …\n```\n");
    let steps = console::steps(&fences[0]);
    assert_eq!((steps[0].exit_code, steps[1].exit_code), (0, 2));
    assert_eq!(steps[1].output, ["error: …"]);
}

#[test]
fn a_backslash_continues_a_command() {
    let (fences, _) = markdown::split("```console\n$ echo a \\\n  b\na b\n```\n");
    let steps = console::steps(&fences[0]);
    assert_eq!((steps[0].command.as_str(), &steps[0].output), ("echo a \\\n  b", &lines("a b")));
}

#[test]
fn output_is_compared_with_wildcards() {
    assert!(console::matches(&lines("a\nb"), &lines("a  \nb")));
    assert!(!console::matches(&lines("a\nb"), &lines("a")));
    assert!(!console::matches(&lines("a"), &lines("a\nb")));
    assert!(console::matches(&lines("a … z\n…\nend"), &lines("a b c z\n1\n2\nend")));
    assert!(!console::matches(&lines("a … z"), &lines("a b c")));
    assert!(!console::matches(&lines("error: …"), &lines("warning: x")));
    assert!(!console::matches(&lines("ab…ba"), &lines("aba")));
}

#[test]
fn options_are_found_in_text() {
    let found: Vec<String> =
        programs::long_options("  -j, --json  [--log FILTER] --- a--b `--data-dir=X`").into_iter().collect();
    assert_eq!(found, ["--data-dir", "--json", "--log"]);
}

fn make_files(root: &Path, paths: &[&str]) {
    for path in paths {
        let file = root.join(path);
        fs::create_dir_all(file.parent().expect("a folder")).expect("made");
        fs::write(file, "").expect("written");
    }
}

#[test]
fn an_archive_has_only_the_projects_files() {
    let root = tempfile::tempdir().expect("a directory");
    let ours = ["README.md", "docs/src/node.md", "python/README.md"];
    make_files(root.path(), &ours);
    make_files(root.path(), &["NOTES.md", "mine/a.rs", "python/env/pyvenv.cfg", "python/env/a.md", "node/target/a.rs"]);

    assert_eq!(workspace::project_paths(root.path()), ours);
}

#[test]
fn a_clone_has_only_the_tracked_files() {
    if skip::without_tools(&["git"]) {
        return;
    }

    let root = tempfile::tempdir().expect("a directory");
    make_files(root.path(), &["README.md", "docs/deleted.md"]);
    for arguments in [["init", "--quiet"], ["add", "."]] {
        assert!(isolated::command("git").args(arguments).current_dir(&root).status().expect("it starts").success());
    }
    fs::remove_file(root.path().join("docs/deleted.md")).expect("removed");
    make_files(root.path(), &["NOTES.md", "docs/mine.md"]);

    assert_eq!(workspace::project_paths(root.path()), ["README.md"]);
}
