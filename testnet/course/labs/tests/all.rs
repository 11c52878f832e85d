//! The table of labs must match the command line.

use clap::Args;
use tally_labs::commands::all::{AllArgs, LABS};
use tally_labs::commands::{LabArgs, NO_LABS};

fn command() -> clap::Command {
    LabArgs::augment_args(clap::Command::new("lab"))
}

#[test]
fn all_runs_every_listed_lab() {
    let lab = command();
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
            let parsed = command().try_get_matches_from(words);
            assert!(parsed.is_ok(), "{}: {:?}", entry.name, parsed.err().map(|error| error.to_string()));
        }
    }
}
