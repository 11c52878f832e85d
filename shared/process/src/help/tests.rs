use std::ffi::OsString;

use clap::{Arg, Command};

use super::{group_commands, group_options, laid_out, notes};

fn help(words: &str) -> String {
    let option = |name: &'static str, help: &'static str| Arg::new(name).long(name).value_name("N").help(help);
    let command = Command::new("shop")
        .about("A shop")
        .args([option("port", "Port; 0 takes a free one").default_value("80"), option("size", "Size. In bytes")])
        .subcommands(["close", "buy", "open", "new"].map(|name| Command::new(name).about("Do it; at once")))
        .mut_subcommands(group_commands(&[("Daily", &["buy"]), ("Rare", &["open", "close"])]))
        .mut_args(group_options(&[("Tuning", &["size"])]));
    let arguments: Vec<OsString> = ["my shop"].into_iter().chain(words.split(' ')).map(OsString::from).collect();
    laid_out(command, &arguments, 60).try_get_matches_from(&arguments).unwrap_err().render().to_string()
}

#[test]
fn long_help_has_everything_in_groups() {
    let text = help("--help");
    for part in [
        "Usage: my shop [OPTIONS] [COMMAND]\n",
        "\nDaily:\n  buy  Do it; at once\n\nRare:\n  open   Do it; at once\n  close  Do it; at once\n",
        "\nCommands:\n  new ",
        "\n  --port <N>  Port; 0 takes a free one [default: 80]\n",
        "\nTuning:\n  --size <N>  Size. In bytes\n",
    ] {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
    assert!(help("help buy").contains("Usage: my shop buy\n"));
}

#[test]
fn short_help_names_what_it_leaves_out() {
    let text = help("-h");
    for part in ["\nDaily:\n  buy  Do it\n", " open, close\n", "\n  --port <N>  Port\n", "\nTuning:\n  --size\n"] {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn wrapped_examples_can_be_pasted() {
    let text = "Examples:\n  node run   run a node until it is stopped again\n  \
                wallet send bob 12.5 --label \"rent of May\" --yes   pay\n\nIf nothing happens for long, see `node rpc help`.";
    let expected = "\
Examples:
  node run  run a node until it is
            stopped again
  wallet send bob 12.5 \\
    --label \"rent of May\" --yes
            pay

If nothing happens for long, see
`node rpc help`.";
    assert_eq!(notes(text, 40), expected);
}
