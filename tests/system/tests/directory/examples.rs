//! The examples of `tally -h` work in their order, in a clone and outside of one.

use std::fs;
use std::time::Duration;

use super::shell::Shell;

/// The attack is a race of random length. About one in a hundred takes a minute, even on an idle machine.
const LIMIT: Duration = Duration::from_secs(600);

fn follow_examples(shell: &Shell) {
    let help = shell.must("-h").stdout;
    let examples: Vec<&str> =
        help.lines().filter_map(|line| line.strip_prefix("  tally ")?.split("  ").next()).collect();
    let ["testnet up", payment, others @ ..] = &examples[..] else { panic!("other examples: {examples:?}") };

    let mut up = shell.start("testnet up");
    up.wait_for_text("Watch and control");
    shell.must(&format!("{payment} --yes"));
    for example in others {
        shell.start(example).finish_within(LIMIT).expect(0, "");
    }

    shell.must("testnet down");
    up.finish().expect(0, "");
}

#[test]
fn short_help_works_in_a_clone() {
    let shell = Shell::new();
    fs::create_dir_all(shell.project.join("testnet/data")).unwrap();
    follow_examples(&shell);
}

#[test]
fn short_help_works_outside_a_clone() {
    follow_examples(&Shell::new());
}
