//! Cargo compiles each library once, whichever of the usual commands comes first.

use std::collections::BTreeSet;

use tally_docs::manifest::Manifest;
use tally_local::build::cargo;

/// The libraries that a selection of packages needs, each with its features.
fn libraries(selection: &[&str]) -> BTreeSet<String> {
    let format = ["tree", "--offline", "--prefix", "none", "--format", "{p} [{f}]"];
    let output = cargo().args(format).args(selection).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = String::from_utf8(output.stdout).unwrap();
    lines.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).filter(|line| !line.is_empty()).collect()
}

#[track_caller]
fn assert_reused(selection: &[&str], built: &BTreeSet<String>) {
    let again: Vec<String> = libraries(selection).difference(built).cloned().collect();
    assert!(again.is_empty(), "{selection:?} builds these with other features than the workspace's tests: {again:#?}");
}

#[test]
fn tests_reuse_the_first_build() {
    assert_reused(&["--workspace", "--edges", "no-dev"], &libraries(&["--workspace"]));
}

#[test]
fn tests_of_one_crate_reuse_the_build() {
    let built = libraries(&["--workspace"]);
    // The examiner has only system tests. The examples are selected by `--example`, and must not wait for test libraries.
    let exempt = ["tally-examiner", "tally-examples"];
    for manifest in Manifest::all().iter().filter(|manifest| !exempt.contains(&manifest.name.as_str())) {
        assert_reused(&["--package", &manifest.name], &built);
    }
}

#[test]
fn examples_need_only_the_libraries_of_tally() {
    let without_features = |selection| -> BTreeSet<String> {
        libraries(selection).iter().filter_map(|line| Some(line.rsplit_once(" [")?.0.to_owned())).collect()
    };
    let built = without_features(&["--package", "tallystick", "--edges", "no-dev"]);
    let needed = without_features(&["--package", "tally-examples"]);

    let more: Vec<_> = needed.difference(&built).filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(more, ["tally-examples"]);
}
