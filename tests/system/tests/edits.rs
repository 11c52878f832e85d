//! Does what the page *Change a rule* says, in a clone of the last commit: edits, builds, and compares the output.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Instant;
use std::{env, fs};

use tally_docs::edits::{Edit, PAGE};
use tally_docs::markdown::{self, Fence};
use tally_docs::workspace;
use tally_system::terminal::{Terminal, Values};

#[test]
#[ignore = "builds the program seven times: .ci/run edits"]
fn each_edit_has_its_outcome() {
    // It stays for the next run, with its build.
    let clone = Path::new(env!("CARGO_TARGET_TMPDIR")).join("edits");
    update_clone(&clone);
    let mut learner = Learner::in_clone(&clone);

    for fence in markdown::split(&workspace::read(PAGE)).0 {
        if let Some(edit) = Edit::of(&fence) {
            let path = clone.join(&edit.path);
            fs::write(&path, edit.apply(&fs::read_to_string(&path).unwrap()).unwrap()).unwrap();
            continue;
        }

        let began = Instant::now();
        let outcome = learner.terminal.run_block(&fence, &mut Values::new());
        outcome.unwrap_or_else(|problem| panic!("{PAGE}:{}: {problem}", fence.line));
        println!("{PAGE}:{}: {:.0?}", fence.line, began.elapsed());
    }
    learner.type_command("git diff --exit-code").unwrap();
}

fn update_clone(clone: &Path) {
    fs::create_dir_all(clone).unwrap();
    let script = r#"git init -q && git fetch -q "$0" HEAD && git reset -q --hard FETCH_HEAD && rm -rf testnet/data"#;
    let status = Command::new("sh").args(["-c", script]).arg(workspace::root()).current_dir(clone).status();
    assert!(status.unwrap().success());
}

/// Dropping it stops the network, which outlives its terminal.
struct Learner {
    terminal: Terminal,
}

impl Learner {
    fn in_clone(clone: &Path) -> Learner {
        let terminal = Terminal::open(None);
        symlink(clone, terminal.path_of("tallystick")).unwrap();

        // Cargo keeps its environment, and finds its files although the terminal has another home directory.
        let home = env::home_dir().unwrap();
        terminal.export("CARGO_HOME", home.join(".cargo").as_os_str());
        terminal.export("RUSTUP_HOME", home.join(".rustup").as_os_str());
        for (name, value) in env::vars_os() {
            let name = name.to_string_lossy();
            let is_proxy = name.to_lowercase().ends_with("_proxy") && !name.starts_with("TALLY_");
            if is_proxy || name == "CARGO_HOME" || name.starts_with("RUSTUP_") || name.starts_with("CARGO_HTTP_") {
                terminal.export(&name, &value);
            }
        }

        // As the README's alias does.
        let setup = r#"cd -P tallystick; PATH="$PWD/target/release:$PATH"; CARGO_TARGET_DIR="$PWD/target""#;
        let mut learner = Learner { terminal };
        learner.type_command(setup).unwrap();
        learner
    }

    fn type_command(&mut self, command: &str) -> Result<(), String> {
        let fence = Fence { info: "console".to_owned(), lines: vec![format!("$ {command}")], line: 0 };
        self.terminal.run_block(&fence, &mut Values::new())
    }
}

impl Drop for Learner {
    fn drop(&mut self) {
        let _ = self.type_command("tally testnet down");
    }
}
