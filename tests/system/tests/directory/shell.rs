//! A user's machine: a home directory, a project, and the processes that commands have left.

use std::io::{Read, Seek};
use std::ops::Range;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, fs};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tally_testing::isolated::{command_with_search, directory_below_no_testnet};
use tempfile::TempDir;

pub const UP: &str = "testnet up --detach --nodes 2 --hashrate 0 --made-for 1k";

/// A command that takes longer hangs.
const LIMIT: Duration = Duration::from_secs(60);

pub struct Shell {
    pub program: PathBuf,
    pub root: PathBuf,
    pub home: PathBuf,
    /// The working directory.
    pub project: PathBuf,
    _temporary: TempDir,
}

pub struct Finished {
    pub code: Option<i32>,
    pub stdout: String,
    /// Both outputs.
    pub text: String,
}

/// A command that runs in a process group of its own.
pub struct Job {
    pub child: Child,
    stdout: fs::File,
    stderr: fs::File,
}

impl Shell {
    pub fn new() -> Shell {
        let named = env::var_os("TALLY_PROGRAM").map(PathBuf::from);
        let program = named.unwrap_or_else(|| tally_testing::programs::path_of("tally"));

        let temporary = directory_below_no_testnet();
        let root = temporary.path().canonicalize().unwrap();
        let home = root.join("home");
        let project = root.join("project");
        fs::create_dir(&home).unwrap();
        fs::create_dir(&project).unwrap();

        Shell { program, root, home, project, _temporary: temporary }
    }

    pub fn data(&self) -> PathBuf {
        self.project.join("testnet-data")
    }

    pub fn command(&self, program: &Path, dir: &Path) -> Command {
        let mut command = command_with_search(program, &self.home);
        command.env("LANG", "C.UTF-8").current_dir(dir).stdin(Stdio::null()).process_group(0);
        command
    }

    pub fn start_in(&self, dir: &Path, line: &str) -> Job {
        println!("{}$ tally {line}", dir.display());
        Job::start(self.command(&self.program, dir).args(line.split(' ')))
    }

    pub fn start(&self, line: &str) -> Job {
        self.start_in(&self.project, line)
    }

    pub fn run_in(&self, dir: &Path, line: &str) -> Finished {
        self.start_in(dir, line).finish()
    }

    pub fn run(&self, line: &str) -> Finished {
        self.start(line).finish()
    }

    #[track_caller]
    pub fn must(&self, line: &str) -> Finished {
        self.run(line).expect(0, "")
    }

    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.must(&format!("{line} --json")).stdout).unwrap()
    }

    /// The processes that this shell has started, and that have this text in their command line.
    pub fn processes(&self, part: &str) -> Vec<u32> {
        let mark = format!("HOME={}\0", self.home.display());
        let read = |pid, file| fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();

        let entries = fs::read_dir("/proc").unwrap().flatten();
        let mut pids: Vec<u32> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
        pids.retain(|pid| read(*pid, "environ").contains(&mark) && read(*pid, "cmdline").contains(part));
        pids.sort_unstable();
        pids
    }

    /// After [`Signal::KILL`], it returns when the processes have released their locks.
    pub fn signal(&self, part: &str, signal: Signal) {
        let pids = self.processes(part);
        for pid in &pids {
            // It may have ended just now.
            let _ = kill_process(Pid::from_raw(pid.cast_signed()).unwrap(), signal);
        }

        if signal == Signal::KILL {
            eventually("the killed processes have ended", || pids.iter().copied().all(has_ended));
        }
    }

    #[track_caller]
    pub fn expect_no_process(&self) {
        eventually("no process is left", || self.processes("").is_empty());
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        while !self.processes("").is_empty() {
            self.signal("", Signal::KILL);
        }
    }
}

impl Job {
    pub fn start(command: &mut Command) -> Job {
        // Appending, because we move the position when we read.
        let output = || fs::File::options().read(true).append(true).open(tempfile::NamedTempFile::new().unwrap());
        let stdout = output().unwrap();
        let stderr = output().unwrap();

        let child = command.stdout(stdout.try_clone().unwrap()).stderr(stderr.try_clone().unwrap()).spawn().unwrap();
        Job { child, stdout, stderr }
    }

    /// Waits until it has printed this, or has ended.
    pub fn wait_for_text(&mut self, part: &str) {
        eventually(part, || self.text().contains(part) || self.child.try_wait().unwrap().is_some());
    }

    pub fn finish(self) -> Finished {
        self.finish_within(LIMIT)
    }

    pub fn finish_within(mut self, limit: Duration) -> Finished {
        let status = tally_process::waiting::until(limit, Duration::from_millis(2), || self.child.try_wait().unwrap());
        let text = self.text();
        println!("{text:.600}");
        assert!(!text.contains("panicked"), "{text}");

        let Some(status) = status else { panic!("the command hangs: {text}") };
        Finished { code: status.code(), stdout: content(&self.stdout), text }
    }

    fn text(&self) -> String {
        content(&self.stderr) + &content(&self.stdout)
    }
}

impl Finished {
    #[track_caller]
    pub fn expect(self, code: i32, part: &str) -> Finished {
        assert!(self.code == Some(code) && self.text.contains(part), "expected {code} and {part:?}: {}", self.text);
        self
    }

    /// The first command of its hint, without `tally`.
    #[track_caller]
    pub fn advice(&self) -> &str {
        let command = self.text.split_once("hint: ").and_then(|(_, hint)| hint.split_once("`tally "));
        let (_, rest) = command.unwrap_or_else(|| panic!("no advice: {}", self.text));
        rest.split('`').next().unwrap()
    }
}

/// The seeds of a random test: those of `TALLY_SEEDS`, or the usual ones.
pub fn seeds(usual: Range<u64>) -> Range<u64> {
    std::env::var("TALLY_SEEDS").map_or(usual, |text| {
        let (start, end) = text.split_once("..").expect("a range, such as 0..100");
        start.parse().unwrap()..end.parse().unwrap()
    })
}

#[track_caller]
pub fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let held = tally_process::waiting::until(LIMIT, Duration::from_millis(50), || holds().then_some(()));
    assert!(held.is_some(), "never true: {what}");
}

/// A killed process loses its command line first. Its files stay open until its last thread has ended.
fn has_ended(pid: u32) -> bool {
    let Ok(status) = fs::read_to_string(format!("/proc/{pid}/status")) else { return true };
    status.contains("State:\tZ") && status.contains("Threads:\t1\n")
}

fn content(mut file: &fs::File) -> String {
    let mut bytes = Vec::new();
    file.rewind().unwrap();
    file.read_to_end(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}
