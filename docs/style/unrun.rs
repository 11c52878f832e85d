//! Every test runs. Manifests switch off test programs and Cargo's search for them, so a test can be lost in silence.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tally_docs::manifest::Manifest;
use tally_docs::workspace::{self, SourceFile};
use tally_docs::{assert_none, rust};

/// A library, a program, a test program, an example or a benchmark.
struct Target {
    /// The path of its first file, from the root of the repository.
    root: String,
    runs_tests: bool,
}

/// The targets of all crates, also those that Cargo finds by itself.
fn targets() -> Vec<Target> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--no-deps", "--format-version=1"]).current_dir(workspace::root());
    let output = cargo.output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let metadata: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let repository = text(&metadata["workspace_root"]) + "/";
    let manifests = Manifest::all();

    let mut targets = Vec::new();
    for package in metadata["packages"].as_array().expect("a list") {
        let manifest = manifests.iter().find(|manifest| package["name"] == *manifest.name).expect("a member");
        for target in package["targets"].as_array().expect("a list") {
            let kind = text(&target["kind"][0]);
            // `.ci/run` starts by name those test programs that `cargo test` leaves out.
            let is_started = kind == "test" || target["test"] == true;

            targets.push(Target {
                root: text(&target["src_path"]).replacen(&repository, "", 1),
                runs_tests: is_started && manifest.has_harness(&kind, &text(&target["name"])),
            });
        }
    }
    targets
}

/// The files that may hold the modules which `file` declares with `mod name;`. Their usual place is `folder`.
fn module_files(file: &SourceFile, folder: &Path) -> Vec<PathBuf> {
    let code = rust::code_only(&file.text);

    let mut found = Vec::new();
    let mut inline_modules: Vec<&str> = Vec::new();
    for line in code.lines() {
        let Some((before, rest)) = line.split_once("mod ") else { continue };
        // rustfmt indents the content of an inline module by four spaces.
        inline_modules.truncate((before.len() - before.trim_start().len()) / 4);

        if let Some(name) = rest.strip_suffix(" {") {
            inline_modules.push(name);
        } else if let Some(name) = rest.strip_suffix(';') {
            let module = folder.join(PathBuf::from_iter(&inline_modules)).join(name);
            found.extend([module.with_extension("rs"), module.join("mod.rs")]);
        }
    }

    let beside = Path::new(&file.path).with_file_name("");
    for attribute in file.text.lines().filter_map(|line| line.strip_prefix("#[path = \"")) {
        let mut path = beside.clone();
        for part in attribute.trim_end_matches("\"]").split('/') {
            if part == ".." {
                path.pop();
            } else {
                path.push(part);
            }
        }
        found.push(path);
    }
    found
}

/// The paths of all files that a target compiles.
fn files_of<'a>(target: &Target, files: &'a [SourceFile]) -> BTreeSet<&'a str> {
    let mut found = BTreeSet::new();
    let mut open = vec![PathBuf::from(&target.root)];
    while let Some(path) = open.pop() {
        let Some(file) = files.iter().find(|file| path.as_os_str() == &*file.path) else { continue };
        found.insert(file.path.as_str());

        let owns_its_folder = file.path == target.root || path.ends_with("mod.rs");
        let folder = if owns_its_folder { path.with_file_name("") } else { path.with_extension("") };
        open.extend(module_files(file, &folder));
    }
    found
}

fn lost_tests(targets: &[Target], files: &[SourceFile]) -> Vec<String> {
    let mut compiled = BTreeSet::new();
    let mut tested = BTreeSet::new();
    for target in targets {
        let paths = files_of(target, files);
        if target.runs_tests {
            tested.extend(paths.iter().copied());
        }
        compiled.extend(paths);
    }

    let mut complaints = Vec::new();
    for file in files.iter().filter(|file| !tested.contains(file.path.as_str())) {
        let code = rust::code_only(&file.text);
        let has_tests = code.contains("#[test]") || code.contains("#[tokio::test");
        let is_compiled = compiled.contains(file.path.as_str());

        if !is_compiled && (has_tests || file.path.contains("/tests/")) {
            complaints.push(format!("{}: no `mod` and no manifest names it", file.path));
        } else if has_tests {
            complaints.push(format!("{}: its target has `test = false` or `harness = false`", file.path));
        }
    }
    complaints
}

#[test]
fn every_test_runs() {
    assert_none("tests that never run", &lost_tests(&targets(), &workspace::rust_files()));
}

#[test]
fn every_kind_of_lost_test_is_found() {
    let test = "#[test]\nfn it_works() {}";
    let files = [
        ("a/src/lib.rs", "mod inline;\nmod plain;\n#[cfg(test)]\nmod tests;"),
        ("a/src/inline.rs", "#[cfg(test)]\nmod tests {\n#[tokio::test]\nasync fn it_works() {}\n}"),
        ("a/src/plain.rs", "// #[test]"),
        ("a/src/tests.rs", test),
        ("a/src/undeclared/tests.rs", test),
        ("a/src/borrowed.rs", test),
        ("a/tests/main.rs", "mod outer;\n#[path = \"../src/borrowed.rs\"]\nmod borrowed;"),
        ("a/tests/outer/mod.rs", "mod nested {\n    mod tests;\n}\npub mod inner;"),
        ("a/tests/outer/nested/tests.rs", test),
        ("a/tests/outer/inner.rs", "mod deep;"),
        ("a/tests/outer/inner/deep.rs", test),
        ("a/tests/outer/forgotten.rs", ""),
    ];
    let files = files.map(|(path, text)| SourceFile { path: path.to_owned(), text: text.to_owned() });
    let targets = [
        Target { root: "a/src/lib.rs".to_owned(), runs_tests: false },
        Target { root: "a/tests/main.rs".to_owned(), runs_tests: true },
    ];

    assert_eq!(
        lost_tests(&targets, &files),
        [
            "a/src/inline.rs: its target has `test = false` or `harness = false`",
            "a/src/tests.rs: its target has `test = false` or `harness = false`",
            "a/src/undeclared/tests.rs: no `mod` and no manifest names it",
            "a/tests/outer/forgotten.rs: no `mod` and no manifest names it",
        ]
    );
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
