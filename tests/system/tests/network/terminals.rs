//! The wallet and the miner on terminals that are narrow, or have no UTF-8.

use std::process::Stdio;

use tally_primitives::printable::one_line;
use tally_system::network::{Net, outcome};
use tally_system::require;
use tally_testing::isolated;
use tally_testing::programs::path_of;

/// What `tally` writes to such a terminal.
fn shown(net: &Net, locale: &str, columns: usize, words: &str) -> String {
    let line = format!(r#"stty cols {columns} rows 24; exec "$TALLY" {words}"#);
    let mut command = isolated::command(require(&["script"], "bsdutils"));
    command.args(["--quiet", "--return", "--command", &line, "/dev/null"]).stdin(Stdio::piped());
    command.env("TALLY", path_of("tally")).env("TALLY_TESTNET_DIR", net.layout.dir());
    command.envs([("SHELL", "/bin/sh"), ("TERM", "xterm"), ("LC_ALL", locale)]);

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
