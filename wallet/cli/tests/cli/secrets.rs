//! Passphrases and recovery phrases that are typed on a terminal, or printed into a file.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;

use rustix::termios::LocalModes;
use tally_testing::unix::{Signal, send_signal};
use tally_testing::{isolated, skip};

use super::node::MockNode;
use super::run::{Home, finish};
use crate::contracts::terminal::Terminal;

const PHRASE: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";

/// `Käse-Café` as a Latin-1 terminal sends it, and what earlier versions have made of that.
const IN_LATIN_1: &[u8] = b"K\xe4se-Caf\xe9\r";
const DAMAGED: &str = "K\u{fffd}-Caf\u{fffd}";

fn start(home: &Home, line: &str) -> Terminal {
    Terminal::start(&home.command(&Vec::from_iter(line.split(' '))))
}

/// Makes the file `output` as a shell does with the usual umask.
fn public_output(home: &Home, content: &str) -> File {
    fs::write(home.path("output"), content).unwrap();
    fs::set_permissions(home.path("output"), Permissions::from_mode(0o644)).unwrap();
    File::options().append(true).open(home.path("output")).unwrap()
}

fn mode_of_output(home: &Home) -> u32 {
    fs::metadata(home.path("output")).unwrap().permissions().mode() & 0o777
}

#[test]
fn a_phrase_closes_an_empty_output_file() {
    let home = Home::new();
    let cases = [
        ("create --no-passphrase", "", 0o600),
        ("-w other create --no-passphrase --json", "", 0o600),
        ("words --yes", "", 0o600),
        ("words --yes --json", "", 0o600),
        ("words --yes", "a shared log\n", 0o644),
        ("xpub", "", 0o644),
        // It fails, because the wallet exists.
        ("create --no-passphrase", "", 0o644),
    ];

    for (line, content, mode) in cases {
        let mut command = home.command(&Vec::from_iter(line.split(' ')));
        let outcome = finish(command.stdout(public_output(&home, content)), "");

        assert_eq!(mode_of_output(&home), mode, "{line}: {outcome:?}");
        assert_eq!(outcome.stderr.contains("only its owner can read it"), mode == 0o600, "{line}: {outcome:?}");
    }
}

#[test]
fn a_phrase_saved_with_its_note_restores() {
    let home = Home::new();
    let node = MockNode::start("noted");
    let address = home.create("old", &node);

    let output = public_output(&home, "");
    let mut command = home.command(&["-w", "old", "words", "--yes"]);
    finish(command.stdout(output.try_clone().unwrap()).stderr(output), "");
    assert_eq!(mode_of_output(&home), 0o600);

    let saved = fs::read_to_string(home.path("output")).unwrap();
    assert!(saved.starts_with("note: "), "{saved}");
    assert_eq!(home.restore("new", &node, &saved).json()["address"], address);
}

#[test]
fn a_new_secret_must_be_utf_8() {
    let home = Home::new();
    home.run(&["-w", "old", "create", "--no-passphrase", "--json"]).json();
    let old = fs::read(home.path("old")).unwrap();

    for line in ["-w new create", "-w new create --no-passphrase --extension", "-w old passphrase"] {
        let mut terminal = start(&home, line);
        terminal.type_secretly(": ", IN_LATIN_1);
        terminal.wait_for("UTF-8");
        terminal.finish_with(1);
    }
    assert!(!home.path("new").exists());
    assert_eq!(fs::read(home.path("old")).unwrap(), old);
}

#[test]
#[ignore = "long"]
fn the_same_keys_open_an_existing_wallet() {
    let with_corrections = "wrong\x15Käsx\x7fe\x1b[D\t\r".as_bytes();

    for (passphrase, keys) in [(DAMAGED, IN_LATIN_1), ("Käse", with_corrections)] {
        let home = Home::new();
        home.run_with_passphrase(&["create", "--json"], passphrase).json();

        let mut terminal = start(&home, "xpub");
        terminal.type_secretly("Passphrase of", keys);
        assert_eq!(terminal.finish().contains("UTF-8"), passphrase == DAMAGED);
    }
}

#[test]
#[ignore = "long"]
fn a_damaged_passphrase_restores_on_either_terminal() {
    let home = Home::new();
    let node = MockNode::start("damaged");
    home.create("any", &node);
    fs::write(home.path("phrase"), PHRASE).unwrap();

    let restore = |wallet: &str, keys: &[u8]| {
        let place = format!("-w {wallet} --network network.toml --rpc {} --cookie cookie", node.url());
        let mut terminal = start(&home, &format!("{place} restore --no-passphrase --words-file phrase --extension"));
        terminal.type_secretly("The BIP 39 passphrase", keys);
        terminal.type_secretly("Again", keys);
        terminal.finish();
        home.run(&["-w", wallet, "words", "--yes", "--json"]).json()["extension"].clone()
    };
    assert_eq!(restore("old", IN_LATIN_1), DAMAGED);
    assert_eq!(restore("unpaid", "Käse-Café\r".as_bytes()), "Käse-Café");

    node.pay(home.run(&["-w", "old", "address"]).stdout.trim(), 5_000, Some(40), false);
    assert_eq!(restore("paid", "Käse-Café\r".as_bytes()), DAMAGED);
}

#[test]
fn ctrl_c_ends_the_script_and_restores_echo() {
    let home = Home::new();
    let mut script = isolated::command_in("sh", home.directory.path());
    script.args(["-c", "\"$0\" create; touch next-step", env!("CARGO_BIN_EXE_wallet")]);

    let mut terminal = Terminal::start(&script);
    terminal.type_secretly("A passphrase", b"half\x03");
    assert_eq!(terminal.wait_for_end().signal(), Some(Signal::INT.as_raw()));
    assert!(!home.path("next-step").exists());
    assert!(terminal.modes().contains(LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG));
}

#[test]
fn a_signal_at_the_question_restores_echo() {
    for signal in [Signal::TERM, Signal::INT] {
        let home = Home::new();
        let mut terminal = start(&home, "create");
        terminal.answer_secretly("A passphrase", "secret");
        terminal.type_secretly("Again", b"sec");

        send_signal(terminal.pid(), signal).unwrap();
        assert_eq!(terminal.wait_for_end().signal(), Some(signal.as_raw()));
        assert!(terminal.modes().contains(LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG));
    }
}

#[test]
fn a_signal_ends_a_question_in_the_background() {
    if skip::without_tools(&["bash"]) {
        return;
    }

    let home = Home::new();
    let mut script = isolated::command_in("bash", home.directory.path());
    // With job control, the first `wait` returns when the system stops the job.
    let lines = r#"set -m; "$0" create & job=$!; wait $job; kill $job; kill -CONT $job; while kill -0 $job; do sleep 0.05; done"#;
    script.args(["-c", lines, env!("CARGO_BIN_EXE_wallet")]);

    assert!(Terminal::start(&script).wait_for_end().success());
}

#[test]
fn a_signal_after_the_question_ends_the_program() {
    let home = Home::new();
    fs::write(home.path("passphrase"), "secret").unwrap();
    home.run(&["create", "--passphrase-file", "passphrase", "--json"]).json();

    let mut terminal = start(&home, "words");
    terminal.answer_secretly("Passphrase of", "secret");
    terminal.wait_for("[y/N]");

    send_signal(terminal.pid(), Signal::TERM).unwrap();
    assert_eq!(terminal.wait_for_end().signal(), Some(Signal::TERM.as_raw()));
}

#[test]
fn an_empty_passphrase_names_the_right_option() {
    let home = Home::new();
    fs::write(home.path("empty"), "\n").unwrap();
    home.run(&["create", "--passphrase-file", "empty"]).fails_with(1, "use --no-passphrase");

    home.run(&["create", "--no-passphrase", "--json"]).json();
    home.run(&["passphrase", "--new-passphrase-file", "empty"]).fails_with(1, "use --remove");
}

#[test]
#[cfg(target_os = "linux")]
fn a_typed_phrase_is_erased() {
    let home = Home::new();
    let mut terminal = start(&home, "restore");
    // The wallet keeps small letters.
    let typed = PHRASE.to_uppercase();
    terminal.answer("The recovery phrase", &typed);
    terminal.type_secretly("A passphrase", b"");

    match writable_memory(terminal.pid()) {
        Ok(memory) => assert!(!String::from_utf8_lossy(&memory).contains(&typed[typed.len() / 2..])),
        Err(_) => tally_testing::skip::even_in_ci("only root can read the memory of a wallet"),
    }
    terminal.answer("", "");
    terminal.finish_with(1);
}

#[cfg(target_os = "linux")]
fn writable_memory(pid: u32) -> std::io::Result<Vec<u8>> {
    use std::os::unix::fs::FileExt;

    let file = fs::File::open(format!("/proc/{pid}/mem"))?;
    let mut memory = Vec::new();
    for line in fs::read_to_string(format!("/proc/{pid}/maps"))?.lines() {
        let Some((range, _)) = line.split_once(" rw") else { continue };
        let bounds = Vec::from_iter(range.split('-').map(|digits| usize::from_str_radix(digits, 16).unwrap()));

        let mut part = vec![0; bounds[1] - bounds[0]];
        file.read_exact_at(&mut part, bounds[0] as u64).unwrap();
        memory.extend(part);
    }
    Ok(memory)
}
