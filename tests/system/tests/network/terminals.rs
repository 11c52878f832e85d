//! The wallet and the miner on terminals that are narrow, or have no UTF-8 or no escape sequences.

use std::process::{Command, Stdio};

use tally_primitives::parsing::printable::one_line;
use tally_system::network::{Net, outcome};
use tally_system::require;
use tally_testing::isolated;
use tally_testing::programs::path_of;

/// What `tally` writes to such a terminal.
fn shown(net: &Net, locale: &str, columns: usize, words: &str) -> String {
    shown_with(net, &[("LC_ALL", locale)], columns, words)
}

fn shown_with(net: &Net, variables: &[(&str, &str)], columns: usize, words: &str) -> String {
    let line = format!(r#"stty cols {columns} rows 24; exec "$TALLY" {words}"#);
    let mut command = isolated::command(require(&["script"], "bsdutils"));
    command.args(["--quiet", "--return", "--command", &line, "/dev/null"]).stdin(Stdio::piped());
    command.env("TALLY", path_of("tally")).env("TALLY_TESTNET_DIR", net.layout.dir());
    command.envs([("SHELL", "/bin/sh"), ("TERM", "xterm")]).envs(variables.iter().copied());

    let (code, text, _) = outcome(&mut command);
    assert_eq!(code, 0, "{words}: {text}");
    text
}

#[test]
fn output_fits_the_terminal_or_is_left_out() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    let fits = |line: &str, columns| one_line(line).chars().count() <= columns;

    for words in ["testnet status", "wallet -w bob history", "wallet -w bob coins", "wallet -w bob receive"] {
        let text = shown(&net, "C", 70, words);
        assert!(text.is_ascii() && text.lines().all(|line| line.contains("--dir") || fits(line, 70)), "{text}");
    }

    assert!(shown(&net, "C.UTF-8", 80, "wallet -w bob receive").contains('█'));
    let text = shown(&net, "C.UTF-8", 30, "wallet -w bob receive");
    assert!(!text.contains('█') && text.contains("the QR code needs"), "{text}");

    let text = shown(&net, "C.UTF-8", 40, "miner bench --kernel scalar --threads 1 --seconds 0.1");
    let progress: Vec<&str> = text.split('\r').filter(|line| line.contains("Measuring")).collect();
    assert!(!progress.is_empty() && progress.iter().all(|line| fits(line, 39)), "{text}");
}

#[test]
fn the_system_names_the_character_set() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(&dir.path().join("net"), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);

    for (locale, character_set) in [("en_IN", "UTF-8"), ("en_US", "ISO-8859-1")] {
        let mut compiler = Command::new(require(&["localedef"], "locales"));
        compiler.args(["-i", locale, "-f", character_set]).arg(dir.path().join(locale));
        assert!(compiler.status().expect("it starts").success(), "{locale} needs the package locales");

        let variables = [("LOCPATH", dir.path().to_str().expect("text")), ("LC_ALL", locale)];
        let text = shown_with(&net, &variables, 80, "wallet -w bob receive");
        assert_eq!(text.contains('█'), character_set == "UTF-8", "{locale}: {text}");
    }
}

#[test]
fn a_dumb_terminal_gets_no_escape_sequence() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "1k"]);
    let light = format!("wallet -w bob --light {} balance", net.report["nodes"][0]["listen"].as_str().expect("text"));

    for words in [&light, "wallet -w bob receive", "testnet status", "miner bench --kernel scalar --seconds 0.1", "-h"]
    {
        let text = shown_with(&net, &[("TERM", "dumb"), ("LC_ALL", "C.UTF-8")], 80, words);
        assert!(!text.contains('\u{1b}'), "{words}: {text:?}");
    }
}

#[test]
fn show_has_one_height_after_a_block() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--made-for", "1k"]);

    for height in 1..=6 {
        if height == 4 {
            net.control(&["cut", "1", "2"]);
        }
        net.control(&["mine", "node-1"]);

        let text = shown(&net, "C", 200, "show");
        assert!(text.lines().next().expect("a line").contains(&format!("block {height}")), "{text}");
    }
}
