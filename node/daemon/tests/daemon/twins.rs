//! Network files that are taken for each other.

use std::fs;

use tally_node_core::testing::params;
use tally_primitives::params::Params;
use tally_testing::node::{DEADLINE, Place, program, start, wait_for};

fn named(name: &str, message: &str) -> Params {
    Params { name: name.to_owned(), genesis_message: message.to_owned(), ..Params::devnet() }
}

#[test]
fn a_node_warns_of_a_network_with_its_genesis_block() {
    let mut place = Place::new(&named("first", "Monday"));
    let first = place.start("first", &[]);
    assert!(!first.log().contains("genesis_message"), "{}", first.log());
    place.network = place.directory.path().join("second.toml");
    fs::write(&place.network, named("second", "Monday").to_toml()).unwrap();
    let log = place.start("second", &[]).log();
    let warning = log.lines().find(|line| line.contains("genesis_message")).expect(&log);
    assert!(warning.contains("WARN") && warning.contains("second") && warning.contains("network.toml"), "{warning}");
}

/// The files are in different directories, and the chains beside each other in the usual one.
#[test]
fn a_node_warns_of_a_chain_with_its_genesis_block() {
    let home = Place::new(&params());
    let run = |name: &str| {
        let directory = home.directory.path().join(format!("files of {name}"));
        fs::create_dir(&directory).unwrap();
        let network = directory.join("network.toml");
        fs::write(&network, named(name, "Monday").to_toml()).unwrap();
        let mut command = program();
        command.args(["run", "--listen", "127.0.0.1:0", "--rpc-listen", "127.0.0.1:0", "--network"]).arg(network);
        command.env("HOME", home.directory.path());
        let mut node = start(&home, &format!(".tallystick/{name}"), command);
        node.wait_until_ready(DEADLINE).unwrap();
        node.log()
    };
    assert!(!run("first").contains("genesis_message"));
    let log = run("second");
    let warning = log.lines().find(|line| line.contains("genesis_message")).expect(&log);
    assert!(warning.contains(".tallystick/first"), "{warning}");
}

#[test]
fn a_node_explains_messages_that_look_alike() {
    let place = Place::new(&named("class", "Monday's class"));
    let typed = Place::new(&named("class", "Monday\u{2019}s class"));
    let first = place.start("first", &[]);
    let second = typed.start("second", &["--connect", &first.listen()]);
    wait_for("the reason", || second.log().contains("U+0027) where this network file has \u{2019}").then_some(()));
    wait_for("the reason", || first.log().contains("\u{2019} (U+2019) where this network file has '").then_some(()));
    // The same for a data directory.
    let data_dir = first.data_dir.clone();
    assert_eq!(first.stop(), Some(0));
    let output =
        program().args(["run", "--network"]).arg(&typed.network).arg("--data-dir").arg(data_dir).output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    assert!(!output.status.success() && text.contains("U+0027"), "{text}");
}
