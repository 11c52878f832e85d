use tally_testing::isolated;

use super::AttackArgs;
use crate::commands::{Args, Command};

fn parse(arguments: &[&str]) -> Result<AttackArgs, String> {
    let words = ["testnet", "attack"].iter().chain(arguments);
    match isolated::parse::<Args>(words).map_err(|error| error.to_string())?.command {
        Command::Attack(args) => Ok(args),
        other => Err(format!("{other:?}")),
    }
}

#[test]
fn the_defaults_are_those_of_the_book() {
    let args = parse(&[]).expect("no argument is needed");
    assert_eq!((args.share, args.confirmations, args.give_up), (0.6, 3, None));
    assert_eq!((args.nodes, args.hashrate, args.spacing), (3, 400_000, 1.0));
    assert!(args.dir.is_none() && args.repeat.is_none() && !args.auto && !args.json && !args.keep);
}

#[test]
fn a_share_may_be_in_percent() {
    for (text, share) in [("51%", 0.51), ("33.3 %", 0.333), ("1%", 0.01), ("99%", 0.99)] {
        assert_eq!(parse(&["--share", text]).map(|args| args.share), Ok(share));
    }
}

#[test]
fn impossible_races_are_refused() {
    for (arguments, reason) in [
        (["--share", "1"], "between 0.01 and 0.99"),
        (["--share", "51"], "such as 0.6 or 60%"),
        (["--share", "0.5%"], "between 0.01 and 0.99"),
        (["--share", "%"], "between 0.01 and 0.99"),
        (["--share", "0"], "between 0.01 and 0.99"),
        (["--share", "NaN"], "between 0.01 and 0.99"),
        (["--spacing", "0.01"], "from 0.2 to 600"),
        (["--hashrate", "1G"], "10k to 10M"),
        (["--give-up", "0"], "1..=1000"),
    ] {
        let error = parse(&arguments).expect_err("refused");
        assert!(error.contains(reason), "{arguments:?}: {error}");
    }
    let error = parse(&["--dir", "net", "--repeat", "3"]).expect_err("a series needs networks of its own");
    assert!(error.contains("cannot be used with"), "{error}");
}
