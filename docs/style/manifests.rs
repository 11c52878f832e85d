//! What every crate's manifest must say.

use std::collections::BTreeSet;

use tally_docs::manifest::Manifest;
use tally_docs::{assert_none, workspace};

/// Crates with lints of their own. They repeat the workspace's, except those about unsafe code.
const OWN_LINTS: [&str; 4] = ["tally-kernels", "tally-lanes", "tally-phone", "tally-playground"];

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
    let program = Manifest::of("tally");
    let needs = |manifest: &Manifest, name: &str| manifest.name == name || manifest.imports(&all).contains(name);
    let importers = all.iter().filter(|it| needs(&program, &it.name) && needs(it, "tally-consensus"));
    let importers: BTreeSet<&String> = importers.map(|it| &it.name).collect();

    let root: toml::Table = workspace::read("Cargo.toml").parse().expect("Cargo.toml is TOML");
    let profiles = root["profile"]["dev"]["package"].as_table().expect("a table");
    let is_incremental = |name: &&String| profiles[*name].get("incremental") == Some(&true.into());
    let incremental: BTreeSet<&String> = profiles.keys().filter(is_incremental).collect();

    let missing: Vec<_> = importers.difference(&incremental).collect();
    assert!(missing.is_empty(), "the incremental crates under [profile.dev.package] lack {missing:?}");
}

#[test]
fn a_crate_with_its_own_clippy_file_keeps_the_common_limits() {
    // Clippy reads the nearest file only, so a crate's own must repeat the root's, except the lists for pure code.
    let common: toml::Table = workspace::read("clippy.toml").parse().expect("clippy.toml is TOML");
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let path = format!("{}/clippy.toml", manifest.folder);
        if !workspace::root().join(&path).exists() {
            continue;
        }
        let own: toml::Table = workspace::read(&path).parse().expect("a crate's clippy.toml is TOML");
        for (key, value) in common.iter().filter(|(key, _)| !key.starts_with("disallowed-")) {
            if own.get(key) != Some(value) {
                complaints.push(format!("{path}: {key} is not {value}, as in the root"));
            }
        }
    }
    assert_none("clippy settings that got lost", &complaints);
}
