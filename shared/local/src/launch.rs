//! Starts a node as a child process, waits until it answers, and ends it: for `testnet`, its labs, the benchmarks and
//! the tests.
//!
//! A node takes free ports from the system. It writes them to `node.json` in its data directory as soon as it answers,
//! so nobody has to choose a port or to guess how long a start takes.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use tally_process::waiting::until;
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::client::{Auth, Client, Timeouts};
use tally_rpc::node_file::{NODE_FILE, NodeFile};

/// Between two looks at a node that starts or ends. Benchmarks measure starts of some 20 ms, so it is short.
const PAUSE: Duration = Duration::from_millis(1);

/// A node could not be started.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum StartError {
    /// Its data directory or its log cannot be used.
    #[error("cannot {action} {}: {source}", path.display())]
    File {
        /// What was tried, such as "open".
        action: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    #[error("cannot start {}: {source}", program.display())]
    Program { program: PathBuf, source: io::Error },
}

/// A node was started and does not answer.
#[derive(Debug, thiserror::Error)]
pub enum NotReady {
    /// It ended first.
    #[error("the node ended before it answered ({status}); its log:\n{log}")]
    Ended {
        /// How it ended.
        status: ExitStatus,
        /// Everything that it logged.
        log: String,
    },
    /// The time is over, and it still runs.
    #[error("the node does not answer after {} s; its log:\n{log}", limit.as_secs())]
    Late {
        /// How long we waited.
        limit: Duration,
        /// Everything that it has logged so far.
        log: String,
    },
}

/// `node run` on free ports of this machine, without peers but those of `--connect`. `program` is a command that starts
/// the node; arguments and settings may be added to the result.
pub fn run(mut program: Command, network: impl AsRef<OsStr>, data_dir: &Path) -> Command {
    without_settings(&mut program);
    program.args(["run", "--listen", "127.0.0.1:0", "--rpc-listen", "127.0.0.1:0"]);
    program.arg("--network").arg(network).arg("--data-dir").arg(data_dir);
    // A setting and not an argument, so that a caller can still pass `--max-outbound`.
    program.env("TALLY_MAX_OUTBOUND", "0");
    program
}

/// Keeps the user's settings (`TALLY_…` in the environment) away from a program: they are for other nodes.
pub fn without_settings(command: &mut Command) -> &mut Command {
    let names = std::env::vars_os().map(|(name, _)| name);
    names.filter(|name| name.to_string_lossy().starts_with("TALLY_")).fold(command, Command::env_remove)
}

/// A node's process. Dropping it kills the node, if it still runs.
#[derive(Debug)]
pub struct NodeProcess {
    child: Child,
    data_dir: PathBuf,
    log: PathBuf,
    log_start: u64,
}

impl NodeProcess {
    /// Starts a command that runs a node on `data_dir`, see [`run`]. What the node prints is appended to `log`.
    pub fn start(mut command: Command, data_dir: &Path, log: &Path) -> Result<NodeProcess, StartError> {
        let file = |action, path: &Path| {
            let path = path.to_owned();
            move |source| StartError::File { action, path, source }
        };
        fs::create_dir_all(data_dir).map_err(file("make the directory", data_dir))?;
        // What an earlier process left there must not be taken for the new one's.
        let old = data_dir.join(NODE_FILE);
        match fs::remove_file(&old) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(file("remove", &old)(error)),
            _ => {}
        }
        let output = File::options().create(true).append(true).open(log).map_err(file("open", log))?;
        let log_start = output.metadata().map_or(0, |log| log.len());
        let errors = output.try_clone().map_err(file("open", log))?;
        let child = command.stdin(Stdio::null()).stdout(output).stderr(errors).spawn();
        let program = || command.get_program().into();
        let child = child.map_err(|source| StartError::Program { program: program(), source })?;
        Ok(NodeProcess { child, data_dir: data_dir.to_owned(), log: log.to_owned(), log_start })
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The addresses of the node, as soon as it answers.
    pub fn ready(&self) -> Option<NodeFile> {
        NodeFile::read(&self.data_dir).filter(|file| file.pid == self.pid())
    }

    /// Waits until the node answers.
    pub fn wait_until_ready(&mut self, limit: Duration) -> Result<NodeFile, NotReady> {
        let seen = until(limit, PAUSE, || match self.status() {
            Ok(None) => self.ready().map(Ok),
            Ok(Some(status)) => Some(Err(status)),
            Err(_) => None,
        });
        match seen {
            Some(Ok(file)) => Ok(file),
            Some(Err(status)) => Err(NotReady::Ended { status, log: self.log() }),
            None => Err(NotReady::Late { limit, log: self.log() }),
        }
    }

    /// A client for RPC, with the cookie in the data directory.
    pub fn client(&self, file: &NodeFile, timeouts: Timeouts) -> Client {
        let cookie = Auth::CookieFile(self.data_dir.join(COOKIE_FILE));
        Client::with_timeouts(file.rpc_url(), cookie, timeouts)
    }

    /// How the node ended; `None` while it runs.
    pub fn status(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.try_wait()
    }

    /// Waits until the node has ended, for instance after the RPC method `stop`. `None` if it still runs.
    pub fn wait(&mut self, limit: Duration) -> Option<ExitStatus> {
        until(limit, PAUSE, || self.status().ok().flatten())
    }

    /// Kills the node, as `kill -9` does, and waits until it is gone.
    pub fn kill(&mut self) -> io::Result<ExitStatus> {
        self.child.kill()?;
        self.child.wait()
    }

    /// What this process has logged, or the last 16 MiB of that. Earlier ones may have written to the same file.
    pub fn log(&self) -> String {
        const MAX_BYTES: u64 = 16 << 20;

        let mut text = Vec::new();
        let read = File::open(&self.log).and_then(|mut log| {
            let start = log.metadata()?.len().saturating_sub(MAX_BYTES).max(self.log_start);
            log.seek(SeekFrom::Start(start))?;
            log.take(MAX_BYTES).read_to_end(&mut text)
        });
        match read {
            Ok(_) => String::from_utf8_lossy(&text).into_owned(),
            Err(error) => format!("(cannot read {}: {error})", self.log.display()),
        }
    }

    /// Where this process's part of the log begins, in bytes.
    pub fn log_start(&self) -> u64 {
        self.log_start
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.kill();
    }
}

#[cfg(test)]
mod tests;
