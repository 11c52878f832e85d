//! A few black-box sequences, and the list of options that they must cover.

use std::collections::BTreeSet;

use clap::{Command, CommandFactory};
use tally_testing::{programs, rounds};
use tally_trials::consent::ConsentTrial;
use tally_trials::consent::options::{HARMLESS, MOVING_MONEY, options_of};
use tally_wallet::args::Arguments;

#[test]
fn the_program_does_only_what_was_agreed() {
    for seed in 1..=rounds(8) {
        let outcome = ConsentTrial::random(&programs::path_of("wallet"), seed.into(), 25).run();
        assert!(outcome.complaints.is_empty(), "seed {seed}: {:#?}\n{}", outcome.complaints, outcome.script);
        assert!(outcome.payments > 0, "{}", outcome.script);
    }
}

#[test]
fn the_trials_know_every_option() {
    compare_options("", &Arguments::command());
}

fn compare_options(name: &str, command: &Command) {
    if HARMLESS.split(", ").any(|harmless| harmless == name) {
        return;
    }
    let is_listed = MOVING_MONEY.iter().any(|(listed, _)| *listed == name);
    assert!(is_listed || command.has_subcommands(), "say in consent/options.rs whether `{name}` moves money");

    let real = command.get_arguments().filter_map(|option| option.get_long()).collect::<BTreeSet<_>>();
    let listed = options_of(name).map(|(option, _)| &option[2..]).collect();
    assert_eq!(real, listed, "use each option of `{name}` in consent/options.rs, or say why it cannot matter");

    for inner in command.get_subcommands() {
        compare_options(format!("{name} {}", inner.get_name()).trim(), inner);
    }
}
