//! A reader's terminal. It starts in an empty directory, with an empty `HOME` and with `tally` on the `PATH`. Variables and the
//! current directory stay from one command to the next. Dropping it stops what still runs, and deletes its files.
//!
//! The manual's commands run on a screen, and their output is compared as [`example`] says. Those of other pages write
//! to a file, and are compared as [`console`] says.
//!
//! With `TALLY_PROGRAM=FILE`, that file is `tally`, such as an installed one, and nothing is built.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{env, iter, thread};

use rustix::process::{Pid, Signal, kill_process_group};
use tally_docs::console::{self, ANYTHING, Step};
use tally_docs::example::{self, Marks};
use tally_docs::markdown::Fence;
use tally_net::routers::Namespace;
use tally_process::shell;
use tally_process::waiting::until;
use tally_testing::isolated::{command_with_search, place_below_no_testnet};
use tempfile::{NamedTempFile, TempDir};

use crate::network::PATIENCE;
use crate::screen::{self, Screen};
use crate::{require, without_slow_build_notes};

/// Only a command that hangs takes longer. Labs and attacks need minutes on a busy machine.
const LONGEST_COMMAND: Duration = Duration::from_secs(900);
const PAUSE: Duration = Duration::from_millis(20);
/// Before a command is repeated. Without it, waiting for a block would keep a core busy.
const REPEAT_PAUSE: Duration = Duration::from_millis(250);

/// A repeated command gets this many attempts, however slow it is.
const LEAST_ATTEMPTS: u32 = 4;

/// The end of a question. The page shows the answer behind it.
const QUESTION: &str = "[y/N]";

/// Texts in commands, such as an example's id or a fixed address, and what the reader types instead.
pub type Values = BTreeMap<String, String>;

#[derive(Debug)]
pub struct Terminal {
    background: Vec<Job>,
    files: TempDir,
    network: Option<Namespace>,
    has_screen: bool,
}

/// What a command must print.
struct Expected<'a> {
    lines: &'a [String],
    marks: &'a Marks,
}

impl Terminal {
    /// Without a namespace, the commands use this machine's network.
    ///
    /// # Panics
    /// When the directories cannot be made.
    pub fn open(network: Option<Namespace>) -> Terminal {
        // Many readers have a space in the name of their home directory.
        let files = tempfile::Builder::new()
            .prefix("Jane Doe")
            .tempdir_in(place_below_no_testnet())
            .expect("a temporary directory can be made");
        for directory in ["bin", "home", "work"] {
            fs::create_dir(files.path().join(directory)).expect("a directory can be made");
        }
        let given = env::var_os("TALLY_PROGRAM").map(|file| fs::canonicalize(file).expect("TALLY_PROGRAM exists"));
        let tally = given.unwrap_or_else(|| tally_testing::programs::path_of("tally"));
        symlink(tally, files.path().join("bin/tally")).expect("a link can be made");
        fs::write(files.path().join("variables"), "").expect("the directory can be written");
        Terminal { background: Vec::new(), files, network, has_screen: false }
    }

    /// The same for the manual.
    pub fn with_screen(network: Option<Namespace>) -> Terminal {
        Terminal { has_screen: true, ..Terminal::open(network) }
    }

    /// Sets a variable for all later commands.
    pub fn export(&self, name: &str, value: &OsStr) {
        let file = File::options().append(true).open(self.files.path().join("variables"));
        writeln!(file.expect("the file exists"), "export {name}={}", shell::word(value)).expect("it can be written");
    }

    /// The file that `tally` starts.
    pub fn program(&self) -> PathBuf {
        fs::canonicalize(self.files.path().join("bin/tally")).expect("the program exists")
    }

    /// The path of a file as the reader names it: in the first directory, or with `~/`.
    pub fn path_of(&self, name: &str) -> PathBuf {
        let (directory, name) = name.strip_prefix("~/").map_or(("work", name), |name| ("home", name));
        self.files.path().join(directory).join(name)
    }

    /// Runs the commands of a block until one does not do what the block shows.
    pub fn run_block(&mut self, fence: &Fence, values: &mut Values) -> Result<(), String> {
        let marks = Marks::of(fence)?;
        let is_exact = console::has_word(fence, "exact");
        let steps = console::steps(fence);
        let (last, others) = steps.split_last().ok_or("the block has no command")?;
        others.iter().try_for_each(|step| self.run(step, &marks, is_exact, values))?;

        if console::has_word(fence, "background") {
            return self.start_as(&last.command, &Expected { lines: &last.output, marks: &marks }, values).map(drop);
        }

        let repeats_until = console::has_word(fence, "eventually").then(|| Instant::now() + PATIENCE);
        for attempt in 1.. {
            let Err(problem) = self.run(last, &marks, is_exact, values) else { break };
            if repeats_until.is_none_or(|end| Instant::now() >= end && attempt >= LEAST_ATTEMPTS) {
                return Err(problem);
            }
            thread::sleep(REPEAT_PAUSE);
        }
        Ok(())
    }

    fn run(&self, step: &Step, marks: &Marks, is_exact: bool, values: &mut Values) -> Result<(), String> {
        let command = self.fill_in(&step.command, values);
        let mut job = self.spawn(&format!("trap 'export -p >\"$VARIABLES\"' EXIT\n{command}"));

        let answers = step.output.iter().filter_map(|line| Some(line.split_once(QUESTION)?.1.trim()));
        for (asked, answer) in answers.enumerate() {
            until(PATIENCE, PAUSE, || (job.has_ended() || job.count_questions() > asked).then_some(()));
            // If the command has ended, its output shows why.
            let _ = job.screen.as_mut().map(|screen| screen.type_line(answer));
        }

        let status = until(LONGEST_COMMAND, PAUSE, || job.status());
        let lines = self.lines_of(&job.output());
        let transcript = format!("$ {command}\n{}", lines.join("\n"));
        let status = status.ok_or_else(|| format!("this does not end:\n{transcript}"))?;
        if status.code() != Some(step.exit_code) {
            return Err(format!("this ends with {status}, and the page says {}:\n{transcript}", step.exit_code));
        }

        // The manual hides no output. Other pages may.
        let is_compared = self.has_screen || !step.output.is_empty();
        let differs = is_compared && !self.compare(&Expected { lines: &step.output, marks }, &lines, values);
        if differs || (is_exact && lines != step.output) {
            return Err(format!("this prints something else:\n{transcript}"));
        }
        println!("{transcript}");
        Ok(())
    }

    /// Starts a command as in a window of its own, and waits until its output begins as expected. Returns the lines so far.
    pub fn start(&mut self, command: &str, expected: &[String], values: &mut Values) -> Result<Vec<String>, String> {
        self.start_as(command, &Expected { lines: expected, marks: &Marks::default() }, values)
    }

    fn start_as(&mut self, command: &str, expected: &Expected, values: &mut Values) -> Result<Vec<String>, String> {
        let command = self.fill_in(command, values);
        let mut job = self.spawn(&command);

        let beginning: Vec<String> = expected.lines.iter().cloned().chain(iter::once(ANYTHING.to_owned())).collect();
        let beginning = Expected { lines: &beginning, marks: expected.marks };
        let mut lines = Vec::new();
        let has_begun = until(PATIENCE, PAUSE, || {
            let has_ended = job.has_ended();
            let output = job.output();

            // Half a line could match with half a port.
            let mut frames =
                screen::frames(&output).filter(|frame| frame.ends_with(b"\n") || expected.lines.is_empty());
            let has_begun = frames.any(|frame| {
                lines = self.lines_of(frame);
                self.compare(&beginning, &lines, values)
            });
            (has_begun || has_ended).then_some(has_begun)
        });

        let transcript = format!("$ {command}\n{}", lines.join("\n"));
        if has_begun != Some(true) {
            return Err(format!("this prints something else:\n{transcript}"));
        }
        println!("{transcript}");
        self.background.push(job);
        Ok(lines)
    }

    fn fill_in(&self, command: &str, values: &Values) -> String {
        if self.has_screen {
            return example::with_real_ids(command, values);
        }
        values.iter().fold(command.to_owned(), |command, (shown, real)| command.replace(shown, real))
    }

    /// If the lines are as expected, `values` learns the real ids of an example.
    fn compare(&self, expected: &Expected, lines: &[String], values: &mut Values) -> bool {
        if self.has_screen {
            example::compare(expected.lines, expected.marks, lines, values)
        } else {
            console::matches(expected.lines, lines)
        }
    }

    /// The lines of a command's output. On a screen, the directories are those of the examples.
    fn lines_of(&self, output: &[u8]) -> Vec<String> {
        if !self.has_screen {
            // Two miners may find a block at the same moment. The wallet then warns, until the next block.
            let is_chance = |line: &&str| line.contains("they have different blocks at");
            return without_slow_build_notes(output)
                .lines()
                .filter(|line| !is_chance(line))
                .map(str::to_owned)
                .collect();
        }

        let mut text = screen::lines_after(output).join("\n");
        for (real, shown) in [("work", example::DIRECTORY), ("home", example::HOME)] {
            let real = self.files.path().join(real).display().to_string();
            // A program may break its line at the space in the path.
            for gap in [" ", "\n", "\n  "] {
                text = text.replace(&real.replace(' ', gap), shown);
            }
        }
        text.lines().map(without_quoted_paths).collect()
    }

    fn spawn(&self, script: &str) -> Job {
        let record = NamedTempFile::new_in(self.files.path()).expect("a file can be made");
        let output = || File::options().append(true).open(record.path()).expect("it was just made");

        let mut screen = None;
        let home = self.files.path().join("home");
        let mut command = if self.has_screen {
            let (opened, terminal) = Screen::open(output()).expect("a terminal can be opened");
            let terminal = || terminal.try_clone().expect("a terminal can be shared");
            screen = Some(opened);

            // The shell leads a session, and so its own process group.
            let mut command = command_with_search(require(&["setsid"], "util-linux"), &home);
            command.args(["--ctty", "sh"]).env("TERM", "xterm");
            command.stdin(terminal()).stdout(terminal()).stderr(terminal());
            command
        } else {
            let mut command = command_with_search("sh", &home);
            command.process_group(0).env("TERM", "dumb").env("COLUMNS", "100");
            command.env("NO_COLOR", "1").stdin(Stdio::null()).stdout(output()).stderr(output());
            command
        };

        // With the trap, a shell that is asked to end waits for its command.
        command.args(["-c", &format!("trap exit TERM; umask 022; set -a; . \"$VARIABLES\"; cd \"$PWD\"\n{script}")]);
        let inherited = env::var_os("PATH").unwrap_or_default();
        let path = env::join_paths(iter::once(self.files.path().join("bin")).chain(env::split_paths(&inherited)));
        command.current_dir(self.path_of("")).env("PATH", path.expect("no path has a colon"));
        command.env("VARIABLES", self.files.path().join("variables"));
        command.env("SHELL", "/bin/sh").env("LC_ALL", "C.UTF-8");

        let shell = match &self.network {
            Some(network) => network.inside(|| command.spawn()).expect("the namespace can be entered"),
            None => command.spawn(),
        };
        Job { shell: shell.expect("the shell starts"), record, screen }
    }
}

/// Programs quote the test's paths for the shell because of their space, which the examples' paths lack.
fn without_quoted_paths(line: &str) -> String {
    let is_path = |word: &&str| word.strip_prefix('"').is_some_and(|path| path.starts_with(example::HOME));
    line.split(' ').filter(is_path).fold(line.to_owned(), |line, path| line.replace(path, &path.replace('"', "")))
}

/// A command that was started. Dropping it stops the command.
#[derive(Debug)]
struct Job {
    shell: Child,
    /// Standard output and standard error, in the order in which the reader sees them.
    record: NamedTempFile,
    screen: Option<Screen>,
}

impl Job {
    fn has_ended(&mut self) -> bool {
        !matches!(self.shell.try_wait(), Ok(None))
    }

    /// How the command has ended, as soon as all its output is there.
    fn status(&mut self) -> Option<ExitStatus> {
        self.shell.try_wait().ok()?.filter(|_| self.screen.as_ref().is_none_or(Screen::is_closed))
    }

    fn output(&self) -> Vec<u8> {
        fs::read(self.record.path()).expect("the output can be read")
    }

    fn count_questions(&self) -> usize {
        String::from_utf8_lossy(&self.output()).matches(QUESTION).count()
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
