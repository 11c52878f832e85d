//! Signals, sessions and full disks, made in ways that Linux and macOS both have.

use std::ffi::OsStr;
use std::io;
use std::net::UdpSocket;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::process::{Command, Stdio};

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process};

use crate::programs::path_of;

/// Sends a signal to a process. A minimal Linux does not have the program `kill`.
pub fn send_signal(pid: u32, signal: Signal) -> io::Result<()> {
    let pid = Pid::from_raw(pid.cast_signed()).unwrap();
    Ok(kill_process(pid, signal)?)
}

/// Runs a program in a session of its own. It has a controlling terminal only if its standard input is a terminal.
pub fn in_new_session(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(path_of("test-launcher"));
    command.arg("session").arg(program);
    command
}

/// Runs a program whose writes fail beyond this size of a file, as on a full disk. Shells differ in the unit of `ulimit -f`.
pub fn with_file_limit(bytes: u64, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", r#"trap '' XFSZ; exec "$0" file-limit "$@""#]);
    command.arg(path_of("test-launcher")).arg(bytes.to_string()).arg(program);
    command
}

/// Makes a named pipe. rustix has no function for that on macOS.
pub fn make_pipe(path: &Path) {
    assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
}

/// An output on which every write fails, and not because a reader has left: a socket without a destination.
pub fn failing_output() -> Stdio {
    OwnedFd::from(UdpSocket::bind("127.0.0.1:0").unwrap()).into()
}
