//! Style as a test: what CONTRIBUTING asks for and neither rustfmt nor clippy can see.

use tally_docs::manifest::Manifest;
use tally_docs::rust;
use tally_docs::workspace::{self, IndexEntry, SourceFile};
use tally_testing::skip;

/// Modules that describe each other, so that neither can be below the other: crate, module, what it imports from above, and the reason.
const KNOTS: [(&str, &str, &str, &str); 1] =
    [("shared/consensus", "error", "header", "an error says how far ahead a header may be dated")];

/// Which crates of the workspace a crate may import, and which its tests may besides. A new crate is entered here, with the edges that it needs.
const EDGES: [(&str, &[&str], &[&str]); 37] = [
    ("tally-lanes", &[], &[]),
    ("tally-primitives", &["tally-lanes"], &[]),
    ("tally-process", &["tally-primitives"], &[]),
    ("tally-consensus", &["tally-primitives"], &[]),
    ("tally-wire", &["tally-primitives"], &[]),
    ("tally-stratum", &["tally-primitives"], &[]),
    ("tally-tls", &["tally-primitives", "tally-process"], &[]),
    ("tally-meet", &["tally-primitives", "tally-wire"], &[]),
    ("tally-quic", &["tally-primitives", "tally-wire", "tally-meet", "tally-tls"], &[]),
    ("tally-rpc", &["tally-primitives", "tally-process", "tally-tls"], &[]),
    ("tally-launch", &["tally-process", "tally-rpc"], &[]),
    ("tally-web", &["tally-primitives", "tally-tls"], &[]),
    ("tally-node-core", &["tally-primitives", "tally-consensus", "tally-stratum", "tally-wire", "tally-rpc"], &[]),
    (
        "tally-node",
        &[
            "tally-primitives",
            "tally-process",
            "tally-consensus",
            "tally-wire",
            "tally-node-core",
            "tally-rpc",
            "tally-stratum",
            "tally-kernels",
            "tally-quic",
            "tally-tls",
            "tally-web",
        ],
        &["tally-launch"],
    ),
    (
        "tally-wallet",
        &[
            "tally-primitives",
            "tally-process",
            "tally-consensus",
            "tally-rpc",
            "tally-wallet-core",
            "tally-wire",
            "tally-quic",
        ],
        &["tally-launch"],
    ),
    ("tally-wallet-core", &["tally-primitives", "tally-consensus", "tally-rpc"], &[]),
    (
        "tally-trials",
        &["tally-process", "tally-primitives", "tally-rpc", "tally-node", "tally-wallet", "tally-testing"],
        &["tally-node-core"],
    ),
    ("tally-kernels", &["tally-lanes"], &[]),
    ("tally-miner", &["tally-primitives", "tally-process", "tally-rpc", "tally-stratum", "tally-kernels"], &[]),
    ("tally-testnet-core", &["tally-primitives"], &[]),
    (
        "tally-net",
        &[
            "tally-primitives",
            "tally-process",
            "tally-rpc",
            "tally-launch",
            "tally-meet",
            "tally-tls",
            "tally-testnet-core",
        ],
        &[],
    ),
    ("tally-sim", &["tally-primitives", "tally-consensus", "tally-wire", "tally-node-core", "tally-testnet-core"], &[]),
    ("tally-stage", &["tally-primitives", "tally-rpc", "tally-testnet-core"], &[]),
    (
        "tally-room",
        &[
            "tally-primitives",
            "tally-process",
            "tally-rpc",
            "tally-launch",
            "tally-tls",
            "tally-web",
            "tally-testnet-core",
            "tally-net",
            "tally-stage",
            "tally-class",
            "tally-class-core",
            "tally-wallet-core",
        ],
        &[],
    ),
    (
        "tally-labs",
        &[
            "tally-primitives",
            "tally-process",
            "tally-consensus",
            "tally-wire",
            "tally-meet",
            "tally-rpc",
            "tally-launch",
            "tally-node-core",
            "tally-testnet-core",
            "tally-net",
            "tally-sim",
            "tally-examiner",
        ],
        &[],
    ),
    ("tally-class-core", &["tally-primitives"], &[]),
    (
        "tally-class",
        &[
            "tally-primitives",
            "tally-process",
            "tally-rpc",
            "tally-launch",
            "tally-quic",
            "tally-tls",
            "tally-web",
            "tally-wire",
            "tally-testnet-core",
            "tally-net",
            "tally-stage",
            "tally-class-core",
        ],
        &[],
    ),
    // The only other place where a node and a wallet are in one program.
    (
        "tally-phone",
        &["tally-primitives", "tally-class-core", "tally-node-core", "tally-wallet-core", "tally-wire"],
        &[],
    ),
    (
        "tally-examiner",
        &["tally-primitives", "tally-process", "tally-consensus", "tally-wire", "tally-rpc", "tally-launch"],
        &[],
    ),
    (
        "tally-playground",
        &[
            "tally-primitives",
            "tally-consensus",
            "tally-wire",
            "tally-node-core",
            "tally-sim",
            "tally-stage",
            "tally-testnet-core",
            "tally-labs",
            "tally-web",
        ],
        &[],
    ),
    (
        "tally-testnet",
        &[
            "tally-primitives",
            "tally-process",
            "tally-rpc",
            "tally-web",
            "tally-testnet-core",
            "tally-net",
            "tally-room",
            "tally-stage",
            "tally-labs",
            "tally-class",
            "tally-examiner",
        ],
        &[],
    ),
    // The one crate that has all programs in it, and the one that no other imports.
    (
        "tallystick",
        &["tally-process", "tally-rpc", "tally-node", "tally-wallet", "tally-miner", "tally-testnet"],
        &["tally-primitives"],
    ),
    (
        "tally-benches",
        &[
            "tally-primitives",
            "tally-consensus",
            "tally-wire",
            "tally-kernels",
            "tally-launch",
            "tally-node-core",
            "tally-rpc",
            "tally-sim",
            "tally-class-core",
            "tally-phone",
            "tally-net",
            "tally-node",
        ],
        &["tally-wallet-core"],
    ),
    ("tally-examples", &["tally-primitives", "tally-node-core", "tally-net", "tally-sim", "tally-kernels"], &[]),
    ("tally-docs", &["tally-testing"], &["tally-rpc"]),
    ("tally-testing", &["tally-primitives", "tally-process", "tally-wire", "tally-rpc", "tally-launch"], &[]),
    ("tally-system", &["tally-process", "tally-rpc", "tally-launch", "tally-net", "tally-docs", "tally-testing"], &[]),
];

/// The code of the programs that people run.
const PROGRAM_FOLDERS: [&str; 10] = [
    "shared/process/src",
    "node/daemon/src",
    "wallet/src",
    "miner/app/src",
    "testnet/net/src",
    "testnet/control-room/src",
    "testnet/course/labs/src",
    "testnet/course/class/src",
    "testnet/cli/src",
    "tally/src",
];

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

/// Folders whose result must depend on their arguments alone, and the words that would break that.
const PURE_FOLDERS: [&str; 14] = [
    "shared/meet/src",
    "shared/lanes/src",
    "shared/primitives/src",
    "shared/consensus/src",
    "shared/wire/src",
    "shared/stratum/src",
    "node/core/src",
    "testnet/sim/src",
    "testnet/ui/src",
    "testnet/course/playground/src",
    "testnet/core/src",
    "testnet/course/labs/src/simulated",
    "testnet/course/class/core/src",
    "testnet/course/class/phone/src",
];
const IMPURE_WORDS: [&str; 14] = [
    "HashMap",
    "HashSet",
    "Instant",
    "SystemTime",
    "RandomState",
    "thread",
    "tokio",
    "std::env",
    "std::fs",
    "std::process",
    "TcpListener",
    "TcpStream",
    "UdpSocket",
    "getrandom",
];

/// Files that may have such a word, each with the reason.
const PURE_NEVERTHELESS: [(&str, &str, &str); 2] = [
    ("node/core/src/chain/ids.rs", "HashMap", "its hasher is the same in every run, unless a program sets a key"),
    (
        "testnet/course/class/phone/src/exports.rs",
        "getrandom",
        "the browser gives random bytes, and there is no other source in a module",
    ),
];

/// Crates that use a processor's own instructions, which counts as unsafe.
const UNSAFE_FOLDERS: [&str; 2] = ["miner/kernels/", "shared/lanes/"];

/// Files outside of them with the word `unsafe`, each with the reason.
const UNSAFE_NEVERTHELESS: [(&str, &str); 2] = [
    (
        "testnet/course/playground/src/exports.rs",
        "JavaScript finds functions by their names, and the attribute that keeps a name counts as unsafe",
    ),
    ("testnet/course/class/phone/src/exports.rs", "the same, and JavaScript fills memory with random bytes"),
];

/// The wallet's program. The rest of the crate is a library that does not know it, and these words would tie the two together.
const WALLET_PROGRAM: &str = "wallet/src/program/";
const WALLET_PROGRAM_WORDS: [&str; 7] =
    ["crate::program", "clap", "clap_complete", "TypedSecret", "unbuffered_input", "qrcode", "stdin"];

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

/// Words with which the wallet's library reaches files and connections.
const WALLET_DOOR_WORDS: [&str; 5] = ["std::fs", "std::env", "std::net", "std::process", "tally_process"];

/// The only modules of the wallet's library that may have them, each with the reason.
const WALLET_DOORS: [(&str, &str); 5] = [
    ("wallet/src/sources/mod.rs", "asks several nodes at once, in threads"),
    ("wallet/src/files/", "the wallet file and those beside it"),
    ("wallet/src/sources/light/memory.rs", "what light mode keeps beside the wallet"),
    ("wallet/src/sources/light/client.rs", "connections to peers"),
    ("wallet/src/sources/light/by_identity.rs", "the same over QUIC"),
];

fn rust_files() -> Vec<SourceFile> {
    let files = workspace::files("", &["rs"]);
    assert!(files.len() > 20, "the walk over the repository found {} files", files.len());
    files
}

/// Where the code of a file has one of these words.
fn uses<'a>(file: &SourceFile, words: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let code = rust::code_only(&file.text);
    let places =
        |word| rust::lines_with_word(&code, word).into_iter().map(move |line| format!("{}:{line}: {word}", file.path));
    words.into_iter().flat_map(places).collect()
}

/// Fails with every complaint on its own line.
fn assert_none(what: &str, complaints: &[String]) {
    assert!(complaints.is_empty(), "{what}:\n{}", complaints.join("\n"));
}

/// The modules in the map of a `lib.rs`, in its order.
fn map_of(opening: &str) -> Vec<String> {
    let rows = opening.lines().filter_map(|line| {
        let line = line.trim();
        line.strip_prefix("| ")
            .and_then(|row| row.split_once(" | "))
            .or_else(|| line.strip_prefix("- ")?.split_once(": "))
    });
    let names = rows.flat_map(|(names, _)| names.split(", ").map(|name| name.trim_matches(['[', ']', '`']).to_owned()));
    names.collect()
}

#[test]
fn modules_import_only_from_below() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let source = format!("{}/src", manifest.folder);
        let files =
            if workspace::root().join(&source).exists() { workspace::files(&source, &["rs"]) } else { Vec::new() };
        let Some(library) = files.iter().find(|file| file.path == format!("{source}/lib.rs")) else {
            continue;
        };
        let mut map = map_of(&rust::opening_comment(&library.text));
        let modules = rust::declared_modules(&rust::code_only(&library.text));
        map.retain(|name| modules.contains(name));
        let missing = modules.iter().filter(|module| !map.contains(module));
        complaints.extend(missing.map(|module| format!("{}: the map does not name `{module}`", library.path)));
        for file in files.iter().filter(|file| !file.path.ends_with("tests.rs") && !file.path.contains("/tests/")) {
            let path = file.path[source.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
            let Some(own) = path.split('/').next().and_then(|top| map.iter().position(|name| name == top)) else {
                continue;
            };
            for (line, name) in rust::names_at_top(&rust::code_only(&file.text), path.split('/').count()) {
                let is_knot = KNOTS
                    .iter()
                    .any(|(folder, from, to, _)| (*folder, *from, *to) == (&manifest.folder, &map[own], &name));
                if map.iter().position(|module| *module == name).is_some_and(|place| place > own) && !is_knot {
                    complaints.push(format!("{}:{line}: {} imports {name}, which is above it", file.path, map[own]));
                }
            }
        }
    }
    assert_none("imports that run upwards, in the order of the map in lib.rs", &complaints);
}

#[test]
fn crates_and_modules_say_what_they_are() {
    let mut complaints = Vec::new();
    for file in rust_files() {
        let opening = rust::opening_comment(&file.text);
        if opening.trim().is_empty() && !file.path.ends_with("/tests.rs") {
            complaints.push(format!("{}: does not open with `//!`", file.path));
        }
        if file.path.ends_with("/src/lib.rs") || file.path.ends_with("/src/main.rs") {
            for module in rust::declared_modules(&rust::code_only(&file.text)) {
                if rust::lines_with_word(&opening, &module).is_empty() {
                    complaints.push(format!("{}: the map on top does not name `{module}`", file.path));
                }
            }
        }
    }
    assert_none("missing openings", &complaints);
}

#[test]
fn unit_tests_stand_in_their_own_file() {
    let mut complaints = Vec::new();
    for file in rust_files() {
        let code = rust::code_only(&file.text);
        if code.lines().any(|line| line.trim_start().starts_with("mod tests {")) {
            complaints.push(format!("{}: move `mod tests` to a sibling tests.rs", file.path));
        }
    }
    assert_none("inline tests", &complaints);
}

#[test]
fn only_processor_instructions_are_unsafe() {
    let mut complaints = Vec::new();
    for file in rust_files() {
        let is_allowed = UNSAFE_NEVERTHELESS.iter().any(|(path, _)| *path == file.path);
        if is_allowed || UNSAFE_FOLDERS.iter().any(|folder| file.path.starts_with(folder)) {
            continue;
        }
        complaints.extend(uses(&file, ["unsafe"]));
    }
    assert_none("unsafe code outside the crates for processor instructions", &complaints);
}

#[test]
fn no_program_ends_for_a_lost_line() {
    let mut complaints = Vec::new();
    for folder in PROGRAM_FOLDERS {
        for file in workspace::files(folder, &["rs"]) {
            complaints.extend(uses(&file, ["print!", "println!", "eprint!", "eprintln!"]));
        }
    }
    assert_none("lines that end a program when nobody reads (use tally_process::lines)", &complaints);
}

#[test]
fn one_module_knows_operating_systems() {
    let mut complaints = Vec::new();
    for folder in PROGRAM_FOLDERS {
        let files = workspace::files(folder, &["rs"]).into_iter();
        // Tests run on Linux.
        for file in files.filter(|file| !file.path.starts_with(SYSTEM_MODULE) && !file.path.ends_with("tests.rs")) {
            complaints.extend(uses(&file, SYSTEM_WORDS));
        }
    }
    assert_none("code for one operating system outside tally_process::system", &complaints);
}

#[test]
fn programs_read_whole_files_with_a_limit() {
    let mut complaints = Vec::new();
    for folder in PROGRAM_FOLDERS {
        // That module reads only what the kernel writes.
        let is_checked = |file: &SourceFile| !file.path.starts_with(SYSTEM_MODULE) && !file.path.contains("tests");
        for file in workspace::files(folder, &["rs"]).into_iter().filter(is_checked) {
            complaints.extend(uses(&file, ["fs::read", "fs::read_to_string"]));
        }
    }
    assert_none("reads without a limit (use tally_process::files::read)", &complaints);
}

#[test]
fn one_module_names_bincode() {
    let mut complaints = Vec::new();
    for file in rust_files() {
        if file.path.starts_with("shared/primitives/src/encode") {
            continue;
        }
        complaints.extend(uses(&file, ["bincode"]));
    }
    assert_none("bincode outside tally_primitives::encode (docs/decisions/0004)", &complaints);
}

#[test]
fn pure_crates_touch_no_world() {
    let mut complaints = Vec::new();
    for folder in PURE_FOLDERS {
        for file in workspace::files(folder, &["rs"]) {
            let is_allowed =
                |word| PURE_NEVERTHELESS.iter().any(|(path, known, _)| *path == file.path && *known == word);
            complaints.extend(uses(&file, IMPURE_WORDS.into_iter().filter(|word| !is_allowed(*word))));
        }
    }
    assert_none("words that make a pure crate depend on more than its arguments", &complaints);
}

#[test]
fn the_wallet_library_does_not_know_its_program() {
    let mut complaints = Vec::new();
    for file in workspace::files("wallet/src", &["rs"]) {
        let is_program = file.path.starts_with(WALLET_PROGRAM) || file.path == "wallet/src/main.rs";
        if is_program || file.path.ends_with("tests.rs") || file.path.contains("/tests/") {
            continue;
        }
        complaints.extend(uses(&file, WALLET_PROGRAM_WORDS));
        complaints.extend(uses(&file, WALLET_PRINTING_WORDS));
        if !WALLET_DOORS.iter().any(|(door, _)| file.path.starts_with(door)) {
            complaints.extend(uses(&file, WALLET_DOOR_WORDS));
        }
    }
    assert_none("the wallet's library does what belongs to its program, or to few modules", &complaints);
}

#[test]
fn texts_are_clean() {
    let mut complaints = Vec::new();
    for file in workspace::files("", &["rs", "md", "toml", "svg", "sh"]) {
        for (index, line) in file.text.lines().enumerate() {
            if line.contains('\t') || line.ends_with(' ') || line.ends_with('\r') {
                complaints.push(format!("{}:{}: a tab, or space at the end of the line", file.path, index + 1));
            }
        }
        if !file.text.ends_with('\n') {
            complaints.push(format!("{}: no line break at the end", file.path));
        }
    }
    assert_none("untidy text", &complaints);
}

#[test]
fn imports_run_one_way() {
    let mut complaints = Vec::new();
    for manifest in Manifest::all() {
        let Some((_, normal, tests)) = EDGES.iter().find(|(name, _, _)| *name == manifest.name) else {
            complaints.push(format!("{}: not in EDGES", manifest.name));
            continue;
        };
        for edge in manifest.edges("dependencies") {
            if !normal.contains(&edge.as_str()) {
                complaints.push(format!("{} imports {edge}", manifest.name));
            }
        }
        // The system tests may import every crate, and all tests may import their helpers.
        for edge in manifest.edges("dev-dependencies").into_iter().filter(|_| manifest.name != "tally-system") {
            if !normal.contains(&edge.as_str()) && !tests.contains(&edge.as_str()) && edge != "tally-testing" {
                complaints.push(format!("{}'s tests import {edge}", manifest.name));
            }
        }
    }
    assert_none("imports that ARCHITECTURE.md does not allow", &complaints);
}

/// These crates must be readable without the course and the pages, so not even another crate may bring those in.
#[test]
fn network_and_simulator_import_no_course() {
    let all = Manifest::all();
    let is_above = |folder: &str| {
        folder.starts_with("testnet/course/") || ["testnet/ui", "testnet/control-room", "testnet/sim"].contains(&folder)
    };

    for folder in ["testnet/net", "testnet/sim"] {
        let imported = Manifest::of(folder).closure(&all);
        for other in all.iter().filter(|other| other.folder != folder && is_above(&other.folder)) {
            assert!(!imported.contains(&other.name), "{folder} imports {}", other.folder);
        }
    }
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

/// A browser gets only the file name of an import, so it does not notice a wrong folder. Editors and Node.js do.
#[test]
fn imports_of_scripts_lead_to_files() {
    let mut complaints = Vec::new();
    for file in workspace::files("testnet", &["js"]) {
        let folder = workspace::root().join(&file.path).with_file_name("");
        let imports = [" from \"", "import(\""].into_iter().flat_map(|start| file.text.split(start).skip(1));
        for path in imports.filter_map(|rest| rest.split('"').next()) {
            if path.starts_with('.') && !folder.join(path).is_file() {
                complaints.push(format!("{}: {path}", file.path));
            }
        }
    }
    assert_none("imports of files that do not exist", &complaints);
}

/// The files that git tracks, or `None` if the test is skipped.
fn tracked_files() -> Option<Vec<IndexEntry>> {
    let index = workspace::git_index(&workspace::root());
    if index.is_none() && !workspace::root().join(".git").exists() {
        skip::even_in_ci("it checks a clone, and this is an archive");
    } else if index.is_none() {
        skip::because("it needs git, which is missing or cannot read this clone");
    }
    index
}

/// Git for Windows checks out a link as a text file that contains the link's target.
#[test]
fn the_repository_has_no_symbolic_links() {
    let Some(files) = tracked_files() else { return };
    let links: Vec<String> = files.into_iter().filter(|file| file.is_link).map(|file| file.path).collect();
    assert_none("symbolic links", &links);
}

#[test]
#[ignore = "a reader may commit files of their own: .ci/run long"]
fn the_checks_see_every_tracked_file() {
    let Some(files) = tracked_files() else { return };
    let seen = workspace::project_paths(&workspace::root());

    let is_exempt = |path: &str| path.starts_with('.') || path.starts_with("fuzz/corpus/");
    let paths = files.into_iter().map(|file| file.path).filter(|path| workspace::root().join(path).is_file());
    let unseen: Vec<String> = paths.filter(|path| !is_exempt(path) && seen.binary_search(path).is_err()).collect();
    assert_none("files that the lists in docs/checks/workspace.rs hide from the checks", &unseen);
}

#[test]
fn tests_start_our_programs_in_isolation() {
    let ours = ["CARGO_BIN_EXE_", "path_of(", "programs()", "programs::folder"];
    let mut complaints = Vec::new();
    for file in rust_files().iter().filter(|file| file.path.contains("tests/") || file.path.ends_with("tests.rs")) {
        for (index, line) in file.text.lines().enumerate() {
            let started = line.split_once("Command::new(").map_or("", |(_, rest)| rest);
            if ours.iter().any(|program| started.contains(program)) {
                complaints.push(format!("{}:{}", file.path, index + 1));
            }
        }
    }
    assert_none("programs that get the user's settings; use tally_testing::isolated::command", &complaints);
}

/// pip builds the Python package from the files below `python` only.
#[test]
fn copies_in_the_python_package_are_current() {
    for (original, copy) in [
        ("LICENSE-APACHE", "python/LICENSE-APACHE"),
        ("LICENSE-MIT", "python/LICENSE-MIT"),
        ("testnet/examiner/student/node.py", "python/src/tallystick/lessons/smallest-node.txt"),
    ] {
        let is_current = workspace::read(original) == workspace::read(copy);
        assert!(is_current, "the files differ; run: cp {original} {copy}");
    }
}
