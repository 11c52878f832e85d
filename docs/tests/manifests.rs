//! What every crate's manifest must say.

use std::collections::BTreeSet;

use tally_docs::manifest::Manifest;
use tally_docs::{rust, workspace};

/// Crates with lints of their own. They repeat the workspace's, except those about unsafe code.
const OWN_LINTS: [&str; 4] = ["tally-kernels", "tally-lanes", "tally-phone", "tally-playground"];

/// The libraries outside `shared/` whose public items stay in later versions.
const STABLE: [&str; 5] = ["tally-node-core", "tally-wallet-core", "tally-kernels", "tally-net", "tally-sim"];

/// Fails with every complaint on its own line.
fn assert_none(what: &str, complaints: &[String]) {
    assert!(complaints.is_empty(), "{what}:\n{}", complaints.join("\n"));
}

#[test]
fn versions_stand_in_the_root_manifest() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        for dependency in manifest.own_versions() {
            complaints.push(format!("{}/Cargo.toml: {dependency} is not `workspace = true`", manifest.folder));
        }
        if !manifest.has_workspace_lints() && !OWN_LINTS.contains(&manifest.name.as_str()) {
            complaints.push(format!("{}/Cargo.toml: [lints] is not the workspace's", manifest.folder));
        }
    }
    assert_none("versions or lints of a crate's own", &complaints);
}

/// `cargo package` wants a description of each crate, and a version beside the path of each published one.
#[test]
fn crates_can_be_packaged() {
    let root: toml::Table = workspace::read("Cargo.toml").parse().expect("Cargo.toml is TOML");
    let version = &root["workspace"]["package"]["version"];
    let mut complaints = Vec::new();
    for (name, dependency) in root["workspace"]["dependencies"].as_table().expect("a table") {
        let folder = dependency.get("path").and_then(toml::Value::as_str);
        if folder.is_some_and(|folder| Manifest::of(folder).is_published())
            && dependency.get("version") != Some(version)
        {
            complaints.push(format!("Cargo.toml: the version of {name} is not {version}"));
        }
    }
    for manifest in Manifest::all() {
        if manifest.description().is_none_or(str::is_empty) {
            complaints.push(format!("{}/Cargo.toml: no description", manifest.folder));
        }
    }
    assert_none("crates that cannot be packaged", &complaints);
}

/// A missing crate is compiled whole after each edit of a rule. Developers may add the crate that they work on.
#[test]
fn crates_that_import_the_rules_are_incremental() {
    let all = Manifest::all();
    let program = Manifest::of("tally").closure(&all);
    let importers = all.iter().filter(|it| program.contains(&it.name) && it.closure(&all).contains("tally-consensus"));
    let importers: BTreeSet<&String> = importers.map(|it| &it.name).collect();

    let root: toml::Table = workspace::read("Cargo.toml").parse().expect("Cargo.toml is TOML");
    let profiles = root["profile"]["dev"]["package"].as_table().expect("a table");
    let is_incremental = |name: &&String| profiles[*name].get("incremental") == Some(&true.into());
    let incremental: BTreeSet<&String> = profiles.keys().filter(is_incremental).collect();

    let missing: Vec<_> = importers.difference(&incremental).collect();
    assert!(missing.is_empty(), "the incremental crates under [profile.dev.package] lack {missing:?}");
}

#[test]
fn stable_libraries_are_offered_and_compared() {
    let page = workspace::read("docs/src/rust.md");
    let (_, promise) = page.split_once("## What stays stable").expect("the page has the promise");

    for name in STABLE {
        assert!(promise.contains(&format!("`{name}`")), "rust.md does not promise {name}");
    }
    assert!(workspace::read(".ci/semver").contains(&STABLE.join(" ")), "the step `semver` compares other crates");
}

#[test]
fn a_crate_with_its_own_clippy_file_keeps_the_common_limits() {
    // Clippy reads the nearest file only, so a crate's own must repeat the root's.
    let common: toml::Table = workspace::read("clippy.toml").parse().expect("clippy.toml is TOML");
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let path = format!("{}/clippy.toml", manifest.folder);
        if !workspace::root().join(&path).exists() {
            continue;
        }
        let own: toml::Table = workspace::read(&path).parse().expect("a crate's clippy.toml is TOML");
        for (key, value) in &common {
            if own.get(key) != Some(value) {
                complaints.push(format!("{path}: {key} is not {value}, as in the root"));
            }
        }
    }
    assert_none("clippy settings that got lost", &complaints);
}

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
