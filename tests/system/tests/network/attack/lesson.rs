//! An attack in a terminal of 80 columns and 24 rows, whose keys the test presses.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use tally_process::system::{End, signal};
use tally_system::network::{Background, programs, until};
use tally_system::require;
use tally_testing::isolated;
use tempfile::TempDir;

pub struct Lesson {
    script: Background,
    files: TempDir,
}

impl Lesson {
    /// `dir` is its current directory, and the place for a network of its own.
    pub fn start(dir: &Path, options: &str) -> Lesson {
        let files = tempfile::tempdir().expect("a directory");
        let line = format!(r#"stty cols 80 rows 24; echo $$ >"$FILES/pid"; exec "$TESTNET" attack {options}"#);

        let mut command = isolated::command(require(&["script"], "bsdutils"));
        command.args(["--quiet", "--return", "--command", &line, "/dev/null"]);
        command.current_dir(dir).env("TMPDIR", dir);
        command.env("FILES", files.path()).env("TESTNET", programs().join("testnet"));
        command.envs([("SHELL", "/bin/sh"), ("TERM", "xterm"), ("NO_COLOR", "1"), ("LC_ALL", "C.UTF-8")]);
        command.stdin(Stdio::piped()).stdout(File::create(files.path().join("output")).expect("a file"));
        Lesson { script: Background(command.spawn().expect("it starts")), files }
    }

    /// The 23 rows above the cursor. The attack redraws in one way only: it moves up, and clears all below.
    pub fn screen(&self) -> String {
        let output = fs::read(self.files.path().join("output")).expect("readable");
        let output = String::from_utf8_lossy(&output).replace('\r', "");

        let mut rows: Vec<&str> = Vec::new();
        for drawing in output.split("A\x1b[J") {
            let (text, up) = drawing.rsplit_once("\x1b[").unwrap_or((drawing, "0"));
            rows.extend(text.lines());
            rows.truncate(rows.len().saturating_sub(up.parse().unwrap_or(0)));
        }

        assert!(rows.iter().all(|row| row.chars().count() <= 80), "{rows:#?}");
        rows[rows.len().saturating_sub(23)..].join("\n")
    }

    pub fn sees(&self, text: &str) {
        until(text, || self.screen().contains(text).then_some(()));
    }

    /// Waits for this question, and presses Enter.
    pub fn answer(&mut self, question: &str) {
        self.sees(&format!("Enter: {question}"));
        writeln!(self.script.0.stdin.as_ref().expect("piped")).expect("typed");
    }

    pub fn signal(&self, end: End) {
        let pid = fs::read_to_string(self.files.path().join("pid")).expect("readable");
        signal(pid.trim().parse().expect("a process id"), end);
    }

    /// Waits until the shell's prompt would return.
    pub fn last_screen(&mut self) -> String {
        until("the attack ends", || self.script.0.try_wait().expect("it can be asked"));
        self.screen()
    }
}
