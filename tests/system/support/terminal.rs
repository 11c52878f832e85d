//! A reader's terminal. It starts in an empty directory, with an empty `HOME` and with `tally` on the `PATH`. Variables and the
//! current directory stay from one command to the next. Dropping it stops what still runs, and deletes its files.
//!
//! With `TALLY_PROGRAM=FILE`, that file is `tally`, such as an installed one, and nothing is built.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, iter, thread};

use rustix::process::{Pid, Signal, kill_process_group};
use tally_docs::console::{self, ANYTHING, Step};
use tally_docs::markdown::Fence;
use tally_launch::{until, without_settings};
use tally_net::routers::Namespace;
use tempfile::{NamedTempFile, TempDir};

use crate::network::PATIENCE;
use crate::{require, without_slow_build_notes};

/// Only a command that hangs takes longer. Labs and attacks need minutes on a busy machine.
const LONGEST_COMMAND: Duration = Duration::from_secs(900);
const PAUSE: Duration = Duration::from_millis(20);
/// Before a command is repeated. Without it, waiting for a block would keep a core busy.
const REPEAT_PAUSE: Duration = Duration::from_millis(250);

/// The end of a question. The page shows the answer behind it.
const QUESTION: &str = "[y/N]";

/// Texts in commands, such as `<TXID>`, and what the reader types instead.
pub type Values = BTreeMap<String, String>;

#[derive(Debug)]
pub struct Terminal {
    background: Vec<Job>,
    files: TempDir,
    network: Option<Namespace>,
}

impl Terminal {
    /// Without a namespace, the commands use this machine's network.
    ///
    /// # Panics
    /// When the directories cannot be made.
    pub fn open(network: Option<Namespace>) -> Terminal {
        // Many readers have a space in the name of their home directory.
        let files = tempfile::Builder::new().prefix("Jane Doe").tempdir().expect("a temporary directory can be made");
        for directory in ["bin", "home", "work"] {
            fs::create_dir(files.path().join(directory)).expect("a directory can be made");
        }
        let given = env::var_os("TALLY_PROGRAM").map(|file| fs::canonicalize(file).expect("TALLY_PROGRAM exists"));
        let tally = given.unwrap_or_else(|| tally_testing::programs::path_of("tally"));
        symlink(tally, files.path().join("bin/tally")).expect("a link can be made");
        fs::write(files.path().join("variables"), "").expect("the directory can be written");
        Terminal { background: Vec::new(), files, network }
    }

    /// The path of a file as the reader names it: in the first directory, or with `~/`.
    pub fn path_of(&self, name: &str) -> PathBuf {
        let (directory, name) = name.strip_prefix("~/").map_or(("work", name), |name| ("home", name));
        self.files.path().join(directory).join(name)
    }

    /// Runs the commands of a block until one does not do what the block shows.
    pub fn run_block(&mut self, fence: &Fence, values: &mut Values) -> Result<(), String> {
        let steps = console::steps(fence);
        let (last, others) = steps.split_last().ok_or("the block has no command")?;
        others.iter().try_for_each(|step| self.run(step, values))?;
        if console::has_word(fence, "background") {
            return self.start(&last.command, &last.output, values).map(drop);
        }
        let repeats_until = console::has_word(fence, "eventually").then(|| Instant::now() + PATIENCE);
        loop {
            let has_time = repeats_until.is_some_and(|end| Instant::now() < end);
            let result = self.run(last, values);
            if result.is_ok() || !has_time {
                return result;
            }
            thread::sleep(REPEAT_PAUSE);
        }
    }

    fn run(&self, step: &Step, values: &mut Values) -> Result<(), String> {
        let command = fill_in(&step.command, values)?;
        let answers: Vec<&str> =
            step.output.iter().filter_map(|line| Some(line.split_once(QUESTION)?.1.trim())).collect();
        let mut job = self.spawn(&format!("trap 'export -p >\"$VARIABLES\"' EXIT\n{command}"), !answers.is_empty());
        for (asked, answer) in answers.iter().enumerate() {
            until(PATIENCE, PAUSE, || (job.has_ended() || job.text().matches(QUESTION).count() > asked).then_some(()));
            // If the command has ended, its output shows why.
            let _ = job.shell.stdin.as_mut().map(|keyboard| writeln!(keyboard, "{answer}"));
        }
        let status = until(LONGEST_COMMAND, PAUSE, || job.shell.try_wait().ok()?);
        let complain = |problem: &str| format!("$ {command}\n{problem}:\n{}", job.text());
        let status = status.ok_or_else(|| complain("does not end"))?;
        if status.code() != Some(step.exit_code) {
            return Err(complain(&format!("ends with {status}, and the page says {}", step.exit_code)));
        }
        if !step.output.is_empty() {
            let captures = console::compare(&step.output, &job.lines(&step.output));
            values.extend(captures.ok_or_else(|| complain("prints something else"))?);
        }
        Ok(())
    }

    /// Starts a command as in a window of its own, and waits until its output begins as expected. Returns the lines so far.
    pub fn start(&mut self, command: &str, expected: &[String], values: &mut Values) -> Result<Vec<String>, String> {
        let command = fill_in(command, values)?;
        let mut job = self.spawn(&command, false);
        let beginning: Vec<String> = expected.iter().cloned().chain(iter::once(ANYTHING.to_owned())).collect();
        let outcome = until(PATIENCE, PAUSE, || {
            let has_ended = job.has_ended();
            // Half a line would give half a word to a placeholder.
            let is_whole = job.text().ends_with('\n') || expected.is_empty();
            let lines = job.lines(expected);
            let found = console::compare(&beginning, &lines).filter(|_| is_whole).map(|captures| (captures, lines));
            (found.is_some() || has_ended).then_some(found)
        });
        let (captures, lines) =
            outcome.flatten().ok_or_else(|| format!("$ {command}\nprints something else:\n{}", job.text()))?;
        values.extend(captures);
        self.background.push(job);
        Ok(lines)
    }

    fn spawn(&self, script: &str, is_asking: bool) -> Job {
        // With the trap, a shell that is asked to end waits for its command.
        let script = format!("trap exit TERM; set -a; . \"$VARIABLES\"; cd \"$PWD\"\n{script}");
        let mut command = if is_asking {
            // Programs ask only on a terminal, which `script` provides.
            let mut command = Command::new(require(&["script"], "bsdutils"));
            command.args(["--quiet", "--return", "--command", &script, "/dev/null"]).stdin(Stdio::piped());
            command
        } else {
            let mut command = Command::new("sh");
            command.args(["-c", &script]).stdin(Stdio::null());
            command
        };
        let inherited = env::var_os("PATH").unwrap_or_default();
        let path = env::join_paths(iter::once(self.files.path().join("bin")).chain(env::split_paths(&inherited)));
        without_settings(&mut command).current_dir(self.path_of("")).process_group(0);
        command.env("PATH", path.expect("no path has a colon")).env("HOME", self.files.path().join("home"));
        command.env("VARIABLES", self.files.path().join("variables")).env("SHELL", "/bin/sh").env("no_proxy", "*");
        command.env("NO_COLOR", "1").env("TERM", "dumb").env("LC_ALL", "C.UTF-8").env("COLUMNS", "100");
        let screen = NamedTempFile::new_in(self.files.path()).expect("a file can be made");
        let output = || File::options().append(true).open(screen.path()).expect("it was just made");
        command.stdout(output()).stderr(output());
        let shell = match &self.network {
            Some(network) => network.inside(|| command.spawn()).expect("the namespace can be entered"),
            None => command.spawn(),
        };
        Job { shell: shell.expect("the shell starts"), screen }
    }
}

/// Replaces the placeholders of a command or a file.
pub fn fill_in(text: &str, values: &Values) -> Result<String, String> {
    let text = values.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value));
    match console::placeholder(&text) {
        Some(name) => Err(format!("{text}\nuses {name}, which no earlier output has shown")),
        None => Ok(text),
    }
}

/// A command that was started. Dropping it stops the command.
#[derive(Debug)]
struct Job {
    shell: Child,
    /// Standard output and standard error, in the order in which the reader sees them.
    screen: NamedTempFile,
}

impl Job {
    fn has_ended(&mut self) -> bool {
        !matches!(self.shell.try_wait(), Ok(None))
    }

    fn text(&self) -> String {
        without_slow_build_notes(&fs::read(self.screen.path()).expect("the output can be read"))
    }

    /// The lines to compare with the expected ones.
    fn lines(&self, expected: &[String]) -> Vec<String> {
        // Two miners may find a block at the same moment. The wallet then warns, until the next block.
        let is_shown = expected.iter().any(|line| line.contains("disagree"));
        let is_chance = |line: &&str| line.contains("they have different blocks at") && !is_shown;
        self.text().lines().filter(|line| !is_chance(line)).map(str::to_owned).collect()
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        for signal in [Signal::TERM, Signal::KILL] {
            if !self.has_ended() {
                let _ = kill_process_group(Pid::from_child(&self.shell), signal);
                until(PATIENCE, PAUSE, || self.has_ended().then_some(()));
            }
        }
    }
}
