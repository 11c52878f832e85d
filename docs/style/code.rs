//! Words that belong to one place in the code, and are forbidden elsewhere.
//!
//! Clippy refuses `println!` in programs, and clocks, files, sockets and threads in pure code (`clippy.toml`). The rules
//! here search the source instead, for one of two reasons:
//!
//! - Clippy forbids single functions and types. It cannot forbid a whole crate, a module or a `cfg`, and it cannot
//!   judge an argument.
//! - Clippy has one list of functions and one of types, and pure code uses both. A further rule, such as the one about
//!   `fs::read`, would need a `clippy.toml` in each crate that it covers, and in a pure crate a copy of both lists.

use std::path::Path;

use tally_docs::workspace::{self, SourceFile};
use tally_docs::{assert_none, rust};

/// The code of the programs that people run turns this lint on.
const PROGRAM_LINT: &str = "clippy::print_stdout";

/// The module with what operating systems do differently, and the words that belong there.
const SYSTEM_MODULE: &str = "shared/process/src/system";
const SYSTEM_WORDS: [&str; 8] = [
    "os::unix",
    "os::windows",
    "cfg(unix)",
    "cfg(windows)",
    "target_os",
    "signal::unix",
    "rustix::process",
    "rustix::termios",
];

/// Pure code turns this lint on.
const PURE_LINT: &str = "clippy::disallowed_methods";

/// The browser gives random bytes to `getrandom` here, because a WebAssembly module has no other source.
const PHONE_EXPORTS: &str = "testnet/course/class/phone/src/exports.rs";

/// Only the wallet's program reads arguments and asks.
const WALLET_PROGRAM_WORDS: [&str; 4] = ["clap", "TypedSecret", "unbuffered_input", "stdin"];

/// Only the wallet's program prints. The library reports events, so none of its modules may have these words.
const WALLET_PRINTING_WORDS: [&str; 8] = [
    "stdout",
    "stderr",
    "IsTerminal",
    "lines::say",
    "lines::draw",
    "lines::failure",
    "tally_process::lines",
    "note_slow_build",
];

/// Only the wallet's library selects coins, signs, and changes orders. Its own steps are private, but the core's are not.
const WALLET_LIBRARY_WORDS: [&str; 12] = [
    "select",
    "select_all",
    "plan::plan",
    "Signer",
    "payment.sign",
    "transaction.sign",
    "sighash",
    "secret_key",
    "policy_secret_key",
    "Event",
    "handle",
    "add_attempt",
];

/// Words with which the wallet's library reaches files and connections.
const WALLET_DOOR_WORDS: [&str; 5] = ["std::fs", "std::env", "std::net", "std::process", "tally_process"];

/// The only modules of the wallet's library that may have them, each with the reason.
const WALLET_DOORS: [(&str, &str); 5] = [
    ("wallet/library/src/sources/mod.rs", "asks several nodes at once, in threads"),
    ("wallet/library/src/files/", "the wallet file and those beside it"),
    ("wallet/library/src/sources/light/memory.rs", "what light mode keeps beside the wallet"),
    ("wallet/library/src/sources/light/client.rs", "connections to peers"),
    ("wallet/library/src/sources/light/by_identity.rs", "the same over QUIC"),
];

/// The files of all crates and modules that turn `lint` on at their top.
fn files_under(lint: &str) -> Vec<SourceFile> {
    let mut files = workspace::rust_files();

    let mut folders = Vec::new();
    for file in &files {
        if file.text.lines().any(|line| line.starts_with("#![warn(") && line.contains(lint)) {
            folders.push(Path::new(&file.path).with_file_name(""));
        }
    }
    assert!(!folders.is_empty(), "no file has `#![warn({lint})]`");

    files.retain(|file| folders.iter().any(|folder| Path::new(&file.path).starts_with(folder)));
    files
}

/// Where the code of a file has one of these words.
fn uses<'a>(file: &SourceFile, words: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let code = rust::code_only(&file.text);
    let places =
        |word| rust::lines_with_word(&code, word).into_iter().map(move |line| format!("{}:{line}: {word}", file.path));
    words.into_iter().flat_map(places).collect()
}

#[test]
fn one_module_knows_operating_systems() {
    let mut complaints = Vec::new();
    for file in files_under(PROGRAM_LINT) {
        // Tests run on Linux.
        if !file.path.starts_with(SYSTEM_MODULE) {
            complaints.extend(uses(&file.without_tests(), SYSTEM_WORDS));
        }
    }
    assert_none("code for one operating system outside tally_process::system", &complaints);
}

#[test]
fn programs_read_whole_files_with_a_limit() {
    let mut complaints = Vec::new();
    for file in files_under(PROGRAM_LINT) {
        // That module reads only what the kernel writes.
        if !file.path.starts_with(SYSTEM_MODULE) {
            complaints.extend(uses(&file.without_tests(), ["fs::read", "fs::read_to_string"]));
        }
    }
    assert_none("reads without a limit (use tally_process::files::read)", &complaints);
}

#[test]
fn one_module_names_bincode() {
    let mut complaints = Vec::new();
    for file in workspace::rust_files() {
        if file.path.starts_with("shared/primitives/src/encode") {
            continue;
        }
        complaints.extend(uses(&file, ["bincode"]));
    }
    assert_none("bincode outside tally_primitives::encode (docs/decisions/0004)", &complaints);
}

#[test]
fn pure_code_names_neither_tokio_nor_getrandom() {
    let mut complaints = Vec::new();
    for file in files_under(PURE_LINT) {
        complaints.extend(uses(&file, ["tokio"]));
        if file.path != PHONE_EXPORTS {
            complaints.extend(uses(&file, ["getrandom"]));
        }
    }
    assert_none("crates that make pure code depend on more than its arguments", &complaints);
}

#[test]
fn the_consensus_rules_keep_no_state() {
    let mut complaints = Vec::new();
    for file in workspace::files("shared/consensus/src", &["rs"]) {
        complaints.extend(uses(&file, ["Mutex", "RwLock", "OnceLock", "Cell", "RefCell"]));
    }
    assert_none("state in the consensus rules, which get all facts as arguments", &complaints);
}

#[test]
fn the_wallet_library_does_not_know_its_program() {
    let mut complaints = Vec::new();
    for file in workspace::files("wallet/library/src", &["rs"]).iter().map(SourceFile::without_tests) {
        complaints.extend(uses(&file, WALLET_PROGRAM_WORDS));
        complaints.extend(uses(&file, WALLET_PRINTING_WORDS));
        if !WALLET_DOORS.iter().any(|(door, _)| file.path.starts_with(door)) {
            complaints.extend(uses(&file, WALLET_DOOR_WORDS));
        }
    }
    assert_none("the wallet's library does what belongs to its program, or to few modules", &complaints);
}

/// Whether a line of code has a text that names a command or an option.
fn names_command(line: &str) -> bool {
    let has_option = line.split(" --").skip(1).any(|rest| rest.starts_with(char::is_lowercase));
    !line.trim_start().starts_with("//") && (line.contains("`wallet ") || has_option)
}

#[test]
fn the_wallet_library_names_no_command() {
    let mut complaints = Vec::new();
    for file in workspace::files("wallet/library/src", &["rs"]).iter().map(SourceFile::without_tests) {
        let lines = (1..).zip(file.text.lines()).filter(|(_, line)| names_command(line));
        complaints.extend(lines.map(|(number, _)| format!("{}:{number}", file.path)));
    }
    assert_none("commands or options in the wallet's library; return data, and let the program word it", &complaints);
}

#[test]
fn the_wallet_program_leaves_payments_to_its_library() {
    let mut complaints = Vec::new();
    for file in workspace::files("wallet/cli/src", &["rs"]).iter().map(SourceFile::without_tests) {
        complaints.extend(uses(&file, WALLET_LIBRARY_WORDS));
    }
    assert_none("the wallet's program selects coins, signs, or changes an order", &complaints);
}

/// The rest of the control room must be readable without the course.
#[test]
fn one_module_of_the_control_room_imports_the_class() {
    let mut complaints = Vec::new();
    for file in workspace::files("testnet/control-room/src", &["rs"]) {
        if !file.path.starts_with("testnet/control-room/src/class/") {
            complaints.extend(uses(&file, ["tally_class", "tally_class_core"]));
        }
    }
    assert_none("the class's crates outside the control room's module `class`", &complaints);
}

#[test]
fn tests_start_our_programs_in_isolation() {
    let ours = ["CARGO_BIN_EXE_", "path_of(", "programs()", "programs::folder"];
    let mut complaints = Vec::new();
    for file in workspace::rust_files() {
        let lines_before_tests = file.without_tests().text.lines().count();
        for (index, line) in file.text.lines().enumerate().skip(lines_before_tests) {
            let started = line.split_once("Command::new(").map_or("", |(_, rest)| rest);
            if ours.iter().any(|program| started.contains(program)) {
                complaints.push(format!("{}:{}", file.path, index + 1));
            }
        }
    }
    assert_none("programs that get the user's settings; use tally_testing::isolated::command", &complaints);
}
