//! The table of labs must match the command line.

use clap::{CommandFactory, Parser};

use super::{AllArgs, LABS};
use crate::commands::Args;
use crate::labs::NO_LABS;

#[test]
fn all_runs_every_listed_lab() {
    let command = Args::command();
    let lab = command.find_subcommand("lab").expect("there is one");
    let listed: Vec<&str> =
        lab.get_subcommands().map(clap::Command::get_name).filter(|name| !NO_LABS.contains(name)).collect();
    let run: Vec<&str> = LABS.iter().map(|entry| entry.name).collect();
    assert_eq!(run, listed);
}

#[test]
fn every_command_is_valid() {
    for entry in LABS {
        for quick in [false, true] {
            let words = entry.arguments(&AllArgs { quick, seed: 7, json: true });
            let parsed = Args::try_parse_from(["testnet".to_owned()].into_iter().chain(words));
            assert!(parsed.is_ok(), "{}: {:?}", entry.name, parsed.err().map(|error| error.to_string()));
        }
    }
}
