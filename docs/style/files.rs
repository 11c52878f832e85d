//! What holds for every file of the repository.

use tally_docs::workspace::{self, IndexEntry, SourceFile};
use tally_docs::{assert_none, rust};
use tally_testing::skip;

#[test]
fn crates_and_modules_say_what_they_are() {
    let mut complaints = Vec::new();
    for file in workspace::rust_files() {
        let opening = rust::opening_comment(&file.text);
        if opening.trim().is_empty() && !file.path.ends_with("/tests.rs") {
            complaints.push(format!("{}: does not open with `//!`", file.path));
        }
    }
    assert_none("missing openings", &complaints);
}

/// The other checks take all that follows the start of the unit tests for a test.
#[test]
fn unit_tests_end_their_file() {
    let mut complaints = Vec::new();
    for file in workspace::rust_files() {
        let Some(start) = file.text.find(workspace::UNIT_TESTS) else { continue };
        let code = rust::code_only(&file.text[start..]);
        if code.split_once("\n}\n").is_some_and(|(_, after)| !after.trim().is_empty()) {
            complaints.push(format!("{}: move `mod tests` to the end, or to a sibling tests.rs", file.path));
        }
    }
    assert_none("code after unit tests", &complaints);
}

#[test]
fn texts_are_clean() {
    let mut complaints = Vec::new();
    for file in workspace::files("", &["rs", "md", "toml", "svg", "sh", "js", "css"]) {
        for (index, line) in file.text.lines().enumerate() {
            if line.contains('\t') || line.ends_with(' ') || line.ends_with('\r') {
                complaints.push(format!("{}:{}: a tab, or space at the end of the line", file.path, index + 1));
            }
        }
        if !file.text.ends_with('\n') {
            complaints.push(format!("{}: no line break at the end", file.path));
        }
    }
    assert_none("untidy text", &complaints);
}

/// A browser gets only the file name of an import, so it does not notice a wrong folder. Editors and Node.js do.
#[test]
fn imports_of_scripts_lead_to_files() {
    let mut complaints = Vec::new();
    for file in workspace::files("testnet", &["js"]) {
        let folder = workspace::root().join(&file.path).with_file_name("");
        let imports = [" from \"", "import(\""].into_iter().flat_map(|start| file.text.split(start).skip(1));
        for path in imports.filter_map(|rest| rest.split('"').next()) {
            if path.starts_with('.') && !folder.join(path).is_file() {
                complaints.push(format!("{}: {path}", file.path));
            }
        }
    }
    assert_none("imports of files that do not exist", &complaints);
}

/// The files that git tracks, or `None` if the test is skipped.
fn tracked_files() -> Option<Vec<IndexEntry>> {
    let index = workspace::git_index(&workspace::root());
    if index.is_none() && !workspace::root().join(".git").exists() {
        skip::even_in_ci("it checks a clone, and this is an archive");
    } else if index.is_none() {
        skip::because("it needs git, which is missing or cannot read this clone");
    }
    index
}

/// Git for Windows checks out a link as a text file that contains the link's target.
#[test]
fn the_repository_has_no_symbolic_links() {
    let Some(files) = tracked_files() else { return };
    let links: Vec<String> = files.into_iter().filter(|file| file.is_link).map(|file| file.path).collect();
    assert_none("symbolic links", &links);
}

#[test]
fn the_checks_see_every_tracked_file() {
    let Some(files) = tracked_files() else { return };
    let seen = workspace::project_paths(&workspace::root());

    let is_exempt = |path: &str| path.starts_with('.') || path.starts_with("fuzz/corpus/");
    let paths = files.into_iter().map(|file| file.path).filter(|path| workspace::root().join(path).is_file());
    let unseen: Vec<String> = paths.filter(|path| !is_exempt(path) && seen.binary_search(path).is_err()).collect();
    assert_none("files that the lists in docs/checks/workspace.rs hide from the checks", &unseen);
}

/// pip builds the Python package from the files below `python` only.
#[test]
fn copies_in_the_python_package_are_current() {
    for (original, copy) in [
        ("LICENSE-APACHE", "python/LICENSE-APACHE"),
        ("LICENSE-MIT", "python/LICENSE-MIT"),
        ("testnet/examiner/student/node.py", "python/src/tallystick/lessons/smallest-node.txt"),
    ] {
        let is_current = workspace::read(original) == workspace::read(copy);
        assert!(is_current, "the files differ; run: cp {original} {copy}");
    }
}

/// Where the files below `folder` have one of these texts, also in a string or a comment. Tests may have them.
fn occurrences(folder: &str, extension: &str, texts: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for file in workspace::files(folder, &[extension]).iter().map(SourceFile::without_tests) {
        // The namespace of SVG looks like an address, but nothing is loaded from there.
        let source = file.text.replace("http://www.w3.org/2000/svg", "");
        let present = texts.iter().filter(|text| source.contains(*text));
        found.extend(present.map(|text| format!("{}: {text}", file.path)));
    }
    found
}

#[test]
fn scripts_never_write_html_or_name_other_sites() {
    let texts =
        ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "new Function", "http:", "https:"];
    assert_none("scripts that could run or load foreign code", &occurrences("testnet", "js", &texts));
}

/// So a simulated network can use the same page, and the playground works offline.
#[test]
fn the_shared_page_needs_no_server() {
    let mut complaints = occurrences("testnet/ui", "js", &["fetch(", "EventSource", "/api/", "X-Tally-Token"]);
    complaints.extend(occurrences("testnet/course/playground", "js", &["fetch("]));
    assert_none("scripts that call a server", &complaints);
}

/// The last digits of these functions differ between machines, and with them a world could take another course. Only
/// the formulas of labs use them.
#[test]
fn worlds_use_no_platform_dependent_functions() {
    let calls = [".sin(", ".cos(", ".atan(", ".exp(", ".exp2(", ".ln(", ".log2(", ".powf(", ".powi("];
    assert_none("functions whose results depend on the machine", &occurrences("testnet/sim/src", "rs", &calls));
}
