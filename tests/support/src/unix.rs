//! Signals, sessions, limits and tools, made in ways that Linux and macOS both have.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::net::UdpSocket;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process};

use crate::isolated;
use crate::programs::path_of;
use crate::skip::find_tool;

/// Sends a signal to a process. A minimal Linux does not have the program `kill`.
pub fn send_signal(pid: u32, signal: Signal) -> io::Result<()> {
    let pid = Pid::from_raw(pid.cast_signed()).unwrap();
    Ok(kill_process(pid, signal)?)
}

/// Runs a program in a session of its own. It has a controlling terminal only if its standard input is a terminal.
pub fn in_new_session(program: impl AsRef<OsStr>) -> Command {
    let mut command = isolated::command(path_of("test-launcher"));
    command.arg("session").arg(program);
    command
}

/// Runs a program whose writes fail beyond this size of a file, as on a full disk. Shells differ in the unit of `ulimit -f`.
pub fn with_file_limit(bytes: u64, program: impl AsRef<OsStr>) -> Command {
    let mut command = isolated::command("sh");
    command.args(["-c", r#"trap '' XFSZ; exec "$0" file-limit "$@""#]);
    command.arg(path_of("test-launcher")).arg(bytes.to_string()).arg(program);
    command
}

/// Runs a program that can start no thread, as under `ulimit -u 1`. Only Linux counts threads against that limit.
#[cfg(target_os = "linux")]
pub fn without_threads(program: impl AsRef<OsStr>) -> Command {
    let mut command = isolated::command(path_of("test-launcher"));
    command.arg("no-threads").arg(program);
    command
}

/// Makes a program of this machine available in `bin`, for a test that gives a script its own `PATH`.
///
/// The link leads to a script of the repository, since a test must not link to files of the system. The test cannot write
/// that script itself: a process that another test starts in that moment may keep the file open, and then it cannot run.
pub fn add_tool(bin: &Path, name: &str) {
    let tool = find_tool(name).unwrap_or_else(|| panic!("{name} is not on the PATH"));
    fs::write(bin.join(format!("{name}.path")), [tool.as_os_str().as_bytes(), b"\n"].concat()).unwrap();
    symlink(concat!(env!("CARGO_MANIFEST_DIR"), "/tool"), bin.join(name)).unwrap();
}

/// Makes a named pipe. rustix has no function for that on macOS.
pub fn make_pipe(path: &Path) {
    assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
}

/// An output on which every write fails, and not because a reader has left: a socket without a destination.
pub fn failing_output() -> Stdio {
    OwnedFd::from(UdpSocket::bind("127.0.0.1:0").unwrap()).into()
}
