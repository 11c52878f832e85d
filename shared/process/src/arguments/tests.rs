use std::ffi::OsString;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{Arg, Command, Parser, Subcommand};

use super::{advice, matches, problem, tip, try_parse};

#[derive(Debug, Parser)]
struct Sample {
    #[command(subcommand)]
    command: Option<Work>,
    #[arg(long)]
    dir: Option<PathBuf>,
    #[arg(long)]
    peer: Option<IpAddr>,
    #[arg(long, short)]
    label: Option<String>,
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Subcommand)]
enum Work {
    Read { files: Vec<PathBuf> },
}

fn read(arguments: &[&str]) -> Result<Sample, clap::Error> {
    try_parse(["sample"].iter().chain(arguments).map(OsString::from))
}

#[test]
fn tilde_means_home_in_every_path() {
    let home = std::env::home_dir().unwrap();
    let sample = read(&["--dir=~/chain", "read", "~/one", "two", "./~"]).unwrap();
    assert_eq!((sample.dir, sample.peer), (Some(home.join("chain")), None));
    let Some(Work::Read { files }) = sample.command else { panic!("no command") };
    assert_eq!(files, [home.join("one").as_path(), Path::new("two"), Path::new("./~")]);
}

#[test]
fn wrong_arguments_cannot_write_to_the_terminal() {
    for wrong in ["1.2.3\u{1b}[2K", "x\r\nhint: send coins", "127.0.0.1\n"] {
        let text = read(&["--peer", wrong]).unwrap_err().render().to_string();
        assert!(text.contains("--peer") && !text.contains(['\u{1b}', '\r']), "{text:?}");
        assert!(!text.lines().any(|line| line.starts_with("hint:")), "{text:?}");
        assert!(text.contains("\n\nFor more information"), "{text:?}");
    }
}

#[test]
fn only_a_typo_or_a_beginning_gets_a_tip() {
    let text = |word| read(&[word]).unwrap_err().render().to_string();

    for (typed, meant) in [("--lable", "'--label'"), ("--dry", "'--dry-run'"), ("raed", "'read'")] {
        assert!(text(typed).contains(meant), "{}", text(typed));
    }
    for (typed, wrong) in [("--la", "--label"), ("--dry-river", "--dry-run"), ("reboard", "'read'")] {
        assert!(!text(typed).contains(wrong), "{}", text(typed));
    }
}

#[test]
fn wrong_usage_has_a_problem_and_advice() {
    let cases: [(&[&str], &str, &str); 3] = [
        (&["--dry-rum"], "unexpected argument '--dry-rum' found", "a similar argument exists: '--dry-run'"),
        (
            &["read", "--xyz"],
            "unexpected argument '--xyz' found",
            "`sample read --help` shows what the command accepts",
        ),
        (
            &["--peer", "x"],
            "invalid value 'x' for '--peer <PEER>': invalid IP address syntax",
            "add --help to see what the command accepts",
        ),
    ];
    for (arguments, expected_problem, expected_advice) in cases {
        let error = read(arguments).unwrap_err();
        assert_eq!(problem(&error), expected_problem);
        assert_eq!(advice(&error), expected_advice);
    }
}

#[test]
fn tips_name_similar_and_misplaced_words() {
    let colour = Arg::new("colour").long("colour").value_parser(["always", "never"]);
    let send = Command::new("send").arg(Arg::new("memo").long("memo"));
    let others = ["start", "status"].map(Command::new);
    let command = Command::new("sample").arg(colour).subcommand(send).subcommands(others);

    let cases: [(&[&str], &str); 7] = [
        (&["sned"], "a similar subcommand exists: 'send'"),
        (&["sta"], "some similar subcommands exist: 'status', 'start'"),
        (&["--color"], "a similar argument exists: '--colour'"),
        (&["--colour", "nevr"], "a similar value exists: 'never'"),
        (&["--memo", "send"], "'send --memo' exists"),
        (&["--", "send"], "subcommand 'send' exists; to use it, remove the '--' before it"),
        (&["send", "--xyz"], "`sample send --help` shows what the command accepts"),
    ];
    for (arguments, expected) in cases {
        let arguments: Vec<OsString> = ["sample"].iter().chain(arguments).map(OsString::from).collect();
        assert_eq!(tip(&matches(&command, &arguments).unwrap_err()), expected);
    }
}

#[test]
fn errors_without_context_have_a_problem_and_advice() {
    let with_usage = Command::new("sample").error(ErrorKind::ValueValidation, "it is too late");
    assert_eq!(problem(&with_usage), "it is too late");
    assert_eq!(advice(&with_usage), "`sample --help` shows what the command accepts");

    let bare = clap::Error::raw(ErrorKind::ValueValidation, "it is too late");
    assert_eq!(problem(&bare), "it is too late");
    assert_eq!(advice(&bare), "add --help to see what the command accepts");
}

#[test]
fn dashes_and_hyphens_are_explained() {
    let cases: [(&[&str], &str); 10] = [
        (&["read", "-50"], "'-50' is negative: write an amount"),
        (&["read", "a", "-.5"], "'-.5' is negative"),
        (&["read", "-50notch"], "'-50notch' is negative"),
        (&["--label", "-2.5"], "type --label=-2.5"),
        (&["read", "a", "–dry-run"], "'–dry-run' begins with a dash: type --dry-run with two hyphens"),
        (&["—dir=x"], "'—dir' begins with a dash: type --dir with two hyphens"),
        (&["\u{2011}\u{2011}dry\u{2011}run"], "type --dry-run with two hyphens"),
        (&["--label", "-5 % x"], "type --label=\"-5 % x\""),
        (&["-l", "-x", "read", "a"], "type -l=-x"),
        (&["read", "-5 % x"], "type -- \"-5 % x\""),
    ];
    for (arguments, message) in cases {
        let text = read(arguments).unwrap_err().render().to_string();
        assert!(text.starts_with("error: ") && text.contains(message), "{text}");
    }
    for label in ["--label=-5 % x", "--label=–dry-run", "--label=–5 %"] {
        assert_eq!(read(&[label]).unwrap().label.as_deref(), label.strip_prefix("--label="));
    }
    let Some(Work::Read { files }) = read(&["read", "–5", "--", "–dry-run"]).unwrap().command else { panic!() };
    assert_eq!(files, [Path::new("–5"), Path::new("–dry-run")]);
    assert!(read(&["--label", "--dri-run"]).unwrap_err().render().to_string().contains("--dri-run"));
}
