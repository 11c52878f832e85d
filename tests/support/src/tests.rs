use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream};

use clap::Parser;
use proptest::test_runner::{Config, RngSeed};

use crate::harness::HarnessOptions;
use crate::port::ClosedPort;
use crate::{isolated, skip};

#[test]
fn a_closed_port_refuses_until_it_listens() {
    let closed = ClosedPort::hold();
    let address = closed.address;
    assert_eq!(TcpStream::connect(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);

    // Other systems give the port to a server that asks for exactly this one.
    if cfg!(target_os = "linux") {
        assert_eq!(TcpListener::bind(address).unwrap_err().kind(), ErrorKind::AddrInUse);
    }

    for _ in 0..2 {
        let _listener = closed.listen();
        assert!(TcpStream::connect(address).is_ok());
    }
}

/// The tests that a harness runs with these arguments.
fn chosen_by(arguments: &str) -> Vec<&'static str> {
    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        harness: HarnessOptions,
    }

    let parsed = isolated::parse::<Arguments>(format!("trials {arguments}").split(' ')).unwrap();
    parsed.harness.choose(&["kills", "flips"])
}

#[test]
fn a_harness_accepts_the_usual_options() {
    for option in ["--no-capture", "--nocapture", "--show-output", "--color never", "--test-threads=1", "-q"] {
        assert_eq!(chosen_by(option), ["kills", "flips"], "{option}");
    }
}

#[test]
fn a_harness_chooses_tests_as_rust_does() {
    assert_eq!(chosen_by("kill"), ["kills"]);
    assert_eq!(chosen_by("--skip kill"), ["flips"]);
    assert_eq!(chosen_by("--exact kill flips"), ["flips"]);
    assert_eq!(chosen_by("--include-ignored"), ["kills", "flips"]);
    assert!(chosen_by("--ignored").is_empty());
}

/// `CARGO_PKG_NAME`, which Cargo gives to every test, stands for a variable of the user.
#[cfg(unix)]
#[test]
fn a_program_gets_a_home_and_no_variables() {
    let home = tempfile::tempdir().unwrap();
    let script = r#"echo "$HOME, ${CARGO_PKG_NAME-unset}" > seen"#;
    assert!(isolated::command_in("sh", home.path()).args(["-c", script]).status().unwrap().success());

    let seen = std::fs::read_to_string(home.path().join("seen")).unwrap();
    assert_eq!(seen, format!("{}, unset\n", home.path().display()));
}

#[test]
fn parsing_reads_no_variables() {
    #[derive(Parser)]
    struct Arguments {
        #[arg(long, env = "CARGO_PKG_NAME")]
        name: Option<String>,
    }

    assert_eq!(isolated::parse::<Arguments>(["node"]).unwrap().name, None);
}

#[test]
fn property_tests_have_a_fixed_seed() {
    if std::env::var_os("PROPTEST_RNG_SEED").is_none() {
        return skip::because("the seed is in .cargo/config.toml, which Cargo reads only inside the repository");
    }

    assert!(matches!(Config::default().rng_seed, RngSeed::Fixed(_)));
}
