//! The manifests hide no test.

use tally_docs::manifest::Manifest;
use tally_docs::{assert_none, rust, workspace};

/// A crate's tests are one program, so Cargo does not look for them: a file that no other names would never run.
#[test]
fn no_test_file_is_forgotten() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let table: toml::Table = workspace::read(&format!("{}/Cargo.toml", manifest.folder)).parse().expect("TOML");
        if table["package"].get("autotests").is_none() {
            continue;
        }
        let folder = format!("{}/tests/", manifest.folder);
        let files = workspace::files(&folder[..folder.len() - 1], &["rs"]);
        let top = || files.iter().filter(|file| !file.path[folder.len()..].contains('/'));
        let named: Vec<String> = top().flat_map(|file| rust::declared_modules(&rust::code_only(&file.text))).collect();
        let programs = table["test"].as_array().expect("a list of programs").iter();
        let programs: Vec<&str> = programs.filter_map(|program| program["path"].as_str()).collect();
        for file in &files {
            let path = &file.path[folder.len()..];
            let module = path.strip_suffix("/mod.rs").or(path.strip_suffix(".rs")).unwrap_or(path);
            let is_program = programs.contains(&&*format!("tests/{path}"));
            if !module.contains('/') && !is_program && !named.iter().any(|name| name == module) {
                complaints.push(format!("{}: name it in {folder}main.rs", file.path));
            }
        }
    }
    assert_none("tests that never run", &complaints);
}

/// `test = false` saves a program without tests. It must not hide one that gets some.
#[test]
fn no_test_is_switched_off() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let table: toml::Table = workspace::read(&format!("{}/Cargo.toml", manifest.folder)).parse().expect("TOML");
        let programs = table.get("bin").and_then(toml::Value::as_array).into_iter().flatten();
        for target in table.get("lib").into_iter().chain(programs) {
            if target.get("test").and_then(toml::Value::as_bool) != Some(false) {
                continue;
            }
            let path = target.get("path").and_then(toml::Value::as_str).unwrap_or("src/lib.rs");
            // Beside `src/main.rs` are the library's files.
            let (folder, name) = path.rsplit_once('/').expect("a path in a folder");
            let is_alone = path == "src/main.rs" || folder == "src/bin";
            for file in workspace::files(&format!("{}/{folder}", manifest.folder), &["rs"]) {
                let is_part = !is_alone || file.path.ends_with(&format!("{folder}/{name}"));
                if is_part && rust::code_only(&file.text).contains("#[test]") {
                    complaints.push(format!("{}: {}/Cargo.toml switches its tests off", file.path, manifest.folder));
                }
            }
        }
    }
    assert_none("tests that never run", &complaints);
}

/// `doctest = false` saves a run of rustdoc. It must not hide an example.
#[test]
fn no_example_is_switched_off() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        if !workspace::read(&format!("{}/Cargo.toml", manifest.folder)).contains("\ndoctest = false\n") {
            continue;
        }
        let source = format!("{}/src/", manifest.folder);
        for file in
            workspace::files(&manifest.folder, &["rs"]).into_iter().filter(|file| file.path.starts_with(&source))
        {
            let comments =
                file.text.lines().filter_map(|line| line.trim().strip_prefix("//")?.strip_prefix(['/', '!']));
            // Every second fence opens a block.
            let mut openings = comments.filter_map(|line| line.trim().strip_prefix("```")).step_by(2);
            if openings.any(|language| matches!(language, "" | "rust" | "no_run")) {
                complaints.push(format!("{}: {}/Cargo.toml switches its examples off", file.path, manifest.folder));
            }
        }
    }
    assert_none("examples that never run", &complaints);
}
