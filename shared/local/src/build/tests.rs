use std::path::{Path, PathBuf};
use std::process::Command;

use super::{choose_build_of, first_executable};

/// The variables and arguments that Cargo gets for the build of this file.
fn choice(program: &str) -> String {
    let mut cargo = Command::new("cargo");
    choose_build_of(Path::new(program), &mut cargo);

    let variables = cargo.get_envs().map(|(name, value)| format!("{}={}", name.display(), value.unwrap().display()));
    let arguments = cargo.get_args().map(|argument| argument.display().to_string());
    Vec::from_iter(variables.chain(arguments)).join(" ")
}

#[test]
fn a_test_finds_its_build_in_both_layouts() {
    for file in ["deps/wallet-2133", "examples/pay-2133", "build/tally-wallet/2133/out/wallet-2133"] {
        assert_eq!(choice(&format!("/t/debug/{file}")), "CARGO_BUILD_BUILD_DIR=/t --target-dir /t");
        assert_eq!(choice(&format!("/t/dist/{file}")), "CARGO_BUILD_BUILD_DIR=/t --target-dir /t --profile dist");
    }
}

#[test]
fn a_program_gets_the_others_beside_it() {
    assert_eq!(choice("/t/debug/node"), "--target-dir /t");
    assert_eq!(choice("/build/a/b/release/node"), "--target-dir /build/a/b --profile release");
}

#[test]
fn an_unknown_directory_is_not_a_profile() {
    let expected = if cfg!(debug_assertions) { "" } else { "--release" };
    assert_eq!(choice("/t/debug/units/2133/wallet"), expected);
}

#[test]
fn the_path_comes_from_cargos_messages() {
    let messages = r#"a macro prints this
{"reason":"compiler-artifact","target":{"name":"hex"},"executable":null}
{"reason":"compiler-artifact","target":{"name":"node"},"executable":"/my \"target\"/debug/node"}
{"reason":"build-finished","success":true}"#;
    assert_eq!(first_executable(messages), Some(PathBuf::from("/my \"target\"/debug/node")));
}
