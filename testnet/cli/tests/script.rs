//! The script `testnet/up`, with fake programs in place of cargo and `tally`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use tally_testing::isolated;
use tally_testing::unix::add_tool;

fn script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../up").canonicalize().expect("it is there")
}

/// A home, a directory with programs, and a target directory, all for one test.
struct Machine {
    dir: tempfile::TempDir,
}

impl Machine {
    /// With the tools that every system has, and with these programs.
    fn new(programs: &[&str]) -> Machine {
        let dir = tempfile::Builder::new().prefix("Jane O'Doe ").tempdir().expect("a directory");
        let machine = Machine { dir };
        for name in ["bin", "home", "elsewhere", "target/debug"] {
            fs::create_dir_all(machine.path(name)).expect("made");
        }
        let tools = ["sh", "cp", "date", "dirname", "ln", "mkdir", "mv", "readlink", "rm", "sed", "uname"];
        for tool in tools.into_iter().filter(|tool| !programs.contains(tool)) {
            add_tool(&machine.path("bin"), tool);
        }
        let ours = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs");
        for name in programs {
            // The script only looks for a C compiler and does not run it, so any program will do.
            let real = if *name == "cc" { ours.join("tally") } else { ours.join(name) };
            symlink(real, machine.path("bin").join(name)).expect("linked");
        }
        symlink(ours.join("tally"), machine.path("target/debug/tally")).expect("linked");
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().canonicalize().expect("there").join(name)
    }

    /// Runs a script. Returns its exit code, standard output and standard error.
    fn run(&self, script: &Path, arguments: &[&str], environment: &[(&str, &str)]) -> (i32, Vec<String>, Vec<String>) {
        let mut command = isolated::command(script);
        command.args(arguments).current_dir(self.path("elsewhere")).env_remove("TALLY_TESTNET_DIR");
        command.env("PATH", self.path("bin")).env("HOME", self.path("home")).env("FAKE_CARGO", self.path(""));
        command.envs(environment.iter().copied());
        let output = command.output().expect("it starts");
        let lines = |bytes: &[u8]| String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect();
        (output.status.code().expect("an exit code"), lines(&output.stdout), lines(&output.stderr))
    }

    /// The directory in which cargo was called, its arguments, and its target directory.
    fn called(&self) -> Vec<String> {
        let text = fs::read_to_string(self.path("called")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }
}

#[test]
fn it_builds_and_starts_the_network() {
    let machine = Machine::new(&["cargo", "cc"]);
    let (code, stdout, stderr) = machine.run(&script(), &["--nodes", "2", "a b"], &[]);
    assert_eq!((code, stderr), (7, vec![]), "the exit code is that of `tally`");
    let testnet = script().parent().expect("a directory").to_owned();
    let root = testnet.parent().expect("a directory").display().to_string();
    let elsewhere = machine.path("elsewhere").display().to_string();
    assert_eq!(stdout, [elsewhere, "testnet up --nodes 2 a b".to_owned(), format!("dir={}/data", testnet.display())]);
    let build = "build --locked --profile dev --bin tally";
    assert_eq!(machine.called(), [root, build.to_owned(), "target=".to_owned()]);
    for program in ["miner", "node", "testnet", "wallet"] {
        let link = fs::read_link(machine.path("target/release").join(program)).expect("a link");
        assert_eq!(link, Path::new("tally"));
    }
}

#[test]
fn a_new_build_replaces_the_program() {
    let machine = Machine::new(&["cargo", "cc"]);
    assert_eq!(machine.run(&script(), &[], &[]).0, 7);
    fs::remove_file(machine.path("target/debug/tally")).expect("removed");
    symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/cargo"), machine.path("target/debug/tally"))
        .expect("linked");
    assert_eq!(machine.run(&script(), &[], &[]), (0, vec![], vec![]), "the new program prints nothing");
}

#[test]
fn a_fast_build_is_kept() {
    let machine = Machine::new(&["cargo", "cc"]);
    fs::rename(machine.path("target/debug"), machine.path("target/release")).expect("moved");
    fs::write(machine.path("target/release/tally.d"), "").expect("written");
    assert_eq!(machine.run(&script(), &[], &[]).0, 7);
    assert_eq!(machine.called()[1], "build --locked --profile release --bin tally");
}

#[test]
fn the_first_build_tells_how_long_it_takes() {
    let machine = Machine::new(&["cargo", "cc", "date"]);
    fs::rename(machine.path("target/debug/tally"), machine.path("built")).expect("moved");
    fs::write(machine.path("clock"), "1000\n").expect("written");
    let report = |name: &str| {
        format!(r#"{{"reason":"compiler-artifact","target":{{"name":"{name}","src_path":"/x"}},"fresh":false}}"#) + "\n"
    };
    // The fake `date` lets half a minute pass before each of them.
    fs::write(machine.path("reports"), report("redb") + &report("tally_node") + &report("clap")).expect("written");
    let (code, _, stderr) = machine.run(&script(), &[], &[]);
    assert_eq!(code, 7, "{stderr:?}");
    assert!(stderr[0].starts_with("building the programs ") && stderr[0].contains(" minutes"), "{stderr:?}");
    assert_eq!(stderr[1..], ["3 % built after 1 min, about 25 min left"]);
}

#[test]
fn environment_variables_are_respected() {
    let machine = Machine::new(&["cargo", "cc"]);
    let environment = [("TALLY_TESTNET_DIR", "/my/net"), ("CARGO_TARGET_DIR", "out"), ("CARGO_BUILD_TARGET", "x")];
    let (_, stdout, _) = machine.run(&script(), &[], &environment);
    assert_eq!(stdout[2], "dir=/my/net");
    // Relative to the directory in which the script was called, although cargo runs in another one.
    assert_eq!(machine.called()[2], format!("target={}", machine.path("elsewhere/out").display()));
    machine.run(&script(), &[], &[("CARGO_TARGET_DIR", "/abs")]);
    assert_eq!(machine.called()[2], "target=/abs");
}

#[test]
fn it_works_through_links() {
    let machine = Machine::new(&["cargo", "cc"]);
    symlink(script(), machine.path("home/first")).expect("linked");
    symlink("../home/first", machine.path("elsewhere/second")).expect("linked");
    let (code, stdout, stderr) = machine.run(&machine.path("elsewhere/second"), &[], &[]);
    assert_eq!(code, 7, "{stderr:?}");
    assert_eq!(stdout[2], format!("dir={}/data", script().parent().expect("a directory").display()));
}

#[test]
fn missing_tools_are_named_with_a_hint() {
    let cases = [
        (&[][..], "error: cargo is missing", "hint: install Rust from https://rustup.rs"),
        (
            &["cargo"],
            "error: a C compiler (cc) is missing",
            "hint: Debian and Ubuntu: sudo apt install build-essential",
        ),
    ];
    for (programs, error, hint) in cases {
        let machine = Machine::new(programs);
        let (code, stdout, stderr) = machine.run(&script(), &[], &[]);
        assert_eq!((code, stdout), (1, vec![]));
        assert!(stderr[0].starts_with(error) && stderr[1].starts_with(hint), "{stderr:?}");
        assert_eq!((stderr.len(), machine.called()), (2, vec![]));
    }
}

#[test]
fn rust_outside_the_path_is_found() {
    let machine = Machine::new(&["cc"]);
    fs::create_dir_all(machine.path("home/.cargo/bin")).expect("made");
    let cargo = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/cargo");
    symlink(cargo, machine.path("home/.cargo/bin/cargo")).expect("linked");
    assert_eq!(machine.run(&script(), &[], &[]).0, 7);
}

#[test]
fn a_build_that_fails_starts_nothing() {
    let machine = Machine::new(&["cargo", "cc"]);
    fs::write(machine.path("fails"), "").expect("written");
    let (code, stdout, stderr) = machine.run(&script(), &[], &[]);
    assert_eq!((code, stdout), (1, vec![]));
    assert_eq!(stderr[0], "error: the build failed");
    fs::remove_file(machine.path("fails")).expect("removed");
    fs::remove_file(machine.path("target/debug/tally")).expect("removed");
    let (code, _, stderr) = machine.run(&script(), &[], &[]);
    assert_eq!(code, 1);
    assert!(stderr[1].starts_with("error: the build did not make "), "{stderr:?}");
    fs::write(machine.path("fails"), "").expect("written");
    let (code, _, stderr) = machine.run(&script(), &[], &[]);
    assert_eq!((code, stderr[1].as_str()), (1, "error: the build failed"));
}

#[test]
fn old_rust_is_named_before_the_build() {
    let machine = Machine::new(&["cargo", "cc"]);
    let required = env!("CARGO_PKG_RUST_VERSION");

    for script in [script(), script().with_file_name("../tests/system/run")] {
        let (code, _, stderr) = machine.run(&script, &[], &[("FAKE_VERSION", "1.65.0")]);
        assert_eq!((code, machine.called()), (1, vec![]));
        assert!(stderr[0].contains(&format!("needs Rust {required}")) && stderr[0].ends_with("1.65"), "{stderr:?}");
        assert!(stderr[1].contains("https://rustup.rs"), "{stderr:?}");
    }
    assert_eq!(machine.run(&script(), &[], &[("FAKE_VERSION", required)]).0, 7);
}

#[test]
fn rustup_is_preferred_to_an_old_cargo() {
    let machine = Machine::new(&["cargo", "cc"]);
    fs::create_dir_all(machine.path("home/.cargo/bin")).expect("made");
    symlink(machine.path("bin/cargo"), machine.path("home/.cargo/bin/cargo")).expect("linked");
    assert_eq!(machine.run(&script(), &[], &[("FAKE_VERSION", "1.65.0")]).0, 7);
}

#[test]
fn a_copy_leaves_the_running_program_intact() {
    let machine = Machine::new(&["cargo", "cc", "ln"]);
    fs::create_dir(machine.path("target/release")).expect("made");
    fs::write(machine.path("target/release/tally"), "old").expect("written");
    let running = fs::File::open(machine.path("target/release/tally")).expect("opened");

    let (code, _, stderr) = machine.run(&script(), &[], &[]);

    assert_eq!((code, stderr), (7, vec![]));
    assert_eq!(std::io::read_to_string(running).expect("read"), "old");
    assert_eq!(machine.run(&machine.path("target/release/wallet"), &[], &[]).0, 7);
}

#[test]
fn git_bash_starts_the_windows_program() {
    let machine = Machine::new(&["cargo", "uname"]);
    fs::rename(machine.path("target/debug/tally"), machine.path("target/debug/tally.exe")).expect("moved");

    let environment = [("FAKE_SEPARATOR", r"\\"), ("CARGO_TARGET_DIR", r"C:\out")];
    let (code, _, stderr) = machine.run(&script(), &[], &environment);

    assert_eq!((code, stderr), (7, vec![]));
    assert_eq!(machine.called()[2], r"target=C:\out");
    assert!(machine.path("target/release/tally.exe").exists());
}

#[test]
fn the_documented_alias_survives_spaces_and_apostrophes() {
    let machine = Machine::new(&["cargo", "cc"]);
    machine.run(&script(), &[], &[]);

    for page in ["../README.md", "../docs/src/quick-start.md"] {
        let text = fs::read_to_string(script().with_file_name(page)).expect("read");
        let start = text.find("alias tally=").expect("the page has the alias");
        let alias = text[start..].split(['`', '\n']).next().expect("a line");
        fs::write(machine.path("elsewhere/typed"), format!("cd ..\n{alias}\ncd home\ntally\n")).expect("written");

        let (code, _, stderr) = machine.run(&machine.path("bin/sh"), &["typed"], &[]);
        assert_eq!(code, 7, "{page}: {stderr:?}");
    }
}
