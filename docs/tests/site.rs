//! The script `docs/build`, which makes a site of the book and the playground.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use tally_docs::workspace;
use tally_testing::isolated;
use tally_testing::unix::add_tool;

/// A machine with few programs: the test decides whether `mdbook` is one of them.
struct Machine {
    dir: tempfile::TempDir,
}

impl Machine {
    fn new() -> Machine {
        let machine = Machine { dir: tempfile::tempdir().expect("a temporary folder can be made") };
        fs::create_dir(machine.path("bin")).expect("made");
        for tool in ["sh", "cat", "cp", "dirname", "mkdir", "rm"] {
            add_tool(&machine.path("bin"), tool);
        }
        machine
    }

    /// Adds an `mdbook` that makes one page, and writes down its settings.
    fn with_mdbook(self) -> Machine {
        let program = self.path("bin/mdbook");
        let text = "#!/bin/sh\n[ \"$1 $2\" = 'build --dest-dir' ] || exit 1\necho page > \"$3/index.html\"\nprintf %s \"${MDBOOK_OUTPUT__HTML__ADDITIONAL_JS:-none}\" > \"$3/scripts\"\n";
        fs::write(&program, text).expect("written");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("allowed");
        fs::create_dir_all(self.path("target/site")).expect("made");
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Runs `docs/build`. Returns its exit code and what it printed.
    fn build(&self, arguments: &[&str]) -> (i32, String) {
        let mut command = isolated::command_in(workspace::root().join("docs/build"), self.dir.path());
        command.args(arguments).env("PATH", self.path("bin")).env("CARGO_TARGET_DIR", "target");
        let output = command.output().expect("it starts");
        let text = [output.stdout, output.stderr].concat();
        (output.status.code().expect("an exit code"), String::from_utf8_lossy(&text).into_owned())
    }

    fn site(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path("target/site").join(name)).ok()
    }
}

#[test]
fn the_site_contains_the_playground() {
    let machine = Machine::new().with_mdbook();
    fs::write(machine.path("my playground.html"), "a network").expect("written");
    let (code, text) = machine.build(&["--playground", "my playground.html"]);
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("target/site/index.html"), "{text}");
    assert_eq!(machine.site("play.html").as_deref(), Some("a network"));
    assert_eq!(machine.site("scripts").as_deref(), Some(r#"["player.js"]"#));
}

#[test]
fn the_book_can_be_built_alone() {
    let machine = Machine::new().with_mdbook();
    let (code, text) = machine.build(&["--without-playground"]);
    assert_eq!(code, 0, "{text}");
    assert_eq!((machine.site("play.html"), machine.site("scripts").as_deref()), (None, Some("none")));
}

#[test]
fn the_site_shows_lessons_with_their_output() {
    let machine = Machine::new().with_mdbook();
    fs::create_dir(machine.path("pages")).expect("made");
    fs::write(machine.path("pages/4-forks.md"), "a tree of blocks").expect("written");
    let (code, text) = machine.build(&["--without-playground", "--lessons", "pages"]);
    assert_eq!(code, 0, "{text}");
    let page = fs::read_to_string(machine.path("target/book/src/lessons/4-forks.md")).expect("a page");
    assert_eq!(page, "a tree of blocks");
    assert!(machine.path("target/book/src/SUMMARY.md").exists(), "the other pages are there too");
}

#[test]
fn what_is_missing_is_named_with_a_hint() {
    let cases: [(&[&str], i32, &str, &str); 5] = [
        (&[], 1, "error: mdbook is missing", "hint: install it with: cargo install --locked mdbook"),
        (&["--playground", "no.html"], 2, "error: there is no file no.html", "hint: testnet/playground"),
        (&["--playground"], 2, "error: --playground needs a file", "hint: "),
        (
            &["--lessons", "none"],
            2,
            "error: there are no lessons in none",
            "hint: python/run_lessons.py --pages 'none'",
        ),
        (&["--serve"], 2, "error: docs/build does not know '--serve'", "hint: docs/build --help"),
    ];
    for (arguments, expected, error, hint) in cases {
        let (code, text) = Machine::new().build(arguments);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!((code, lines.len()), (expected, 2), "{text}");
        assert!(lines[0].starts_with(error) && lines[1].starts_with(hint), "{text}");
    }
}
