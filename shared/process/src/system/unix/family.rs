//! A program with all processes that it starts, also behind a script, and what they print.

#[cfg(target_os = "linux")]
use std::collections::HashMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::fs::{Mode, OFlags, open};
use rustix::io::{Errno, FdFlags, fcntl_setfd};
use rustix::process::{Pid, Signal};
#[cfg(not(target_os = "linux"))]
use rustix::process::{WaitId, WaitIdOptions, kill_process_group, waitid};
#[cfg(target_os = "linux")]
use rustix::process::{WaitOptions, getpid, kill_process, set_child_subreaper, wait};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

/// A program and the processes that it has started. Linux finds all of them, other systems those in the same group.
#[derive(Debug)]
pub struct Family {
    /// On Linux this process, which adopts the orphans; elsewhere the program, which leads the group.
    head: Pid,
}

impl Family {
    /// Starts the program. All other children of this process count as its family too, so start nothing else.
    pub fn start(command: &mut Command) -> io::Result<Family> {
        command.process_group(0);
        #[cfg(target_os = "linux")]
        let head = {
            // Orphans become children of this process, and not of the first one of the machine.
            set_child_subreaper(Some(getpid()))?;
            command.spawn()?;
            getpid()
        };
        #[cfg(not(target_os = "linux"))]
        let head = Pid::from_child(&command.spawn()?);
        Ok(Family { head })
    }

    /// Waits until all have ended.
    #[cfg(target_os = "linux")]
    pub fn wait(&self) {
        while matches!(wait(WaitOptions::empty()), Ok(_) | Err(Errno::INTR)) {}
    }

    /// Waits until the program has ended. Its id stays taken, so that [`Family::kill`] cannot meet a stranger.
    #[cfg(not(target_os = "linux"))]
    pub fn wait(&self) {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        while matches!(waitid(WaitId::Pid(self.head), options), Err(Errno::INTR)) {}
    }

    /// Kills all that run. New ones may start at the same moment, so repeat it until [`Family::wait`] returns.
    pub fn kill(&self) {
        // Some may have ended, or belong to another user.
        #[cfg(target_os = "linux")]
        descendants(self.head).into_iter().for_each(|pid| _ = kill_process(pid, Signal::KILL));
        #[cfg(not(target_os = "linux"))]
        let _ = kill_process_group(self.head, Signal::KILL);
    }
}

/// The children of a process, and theirs.
#[cfg(target_os = "linux")]
fn descendants(ancestor: Pid) -> Vec<Pid> {
    let mut children: HashMap<Pid, Vec<Pid>> = HashMap::new();
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()).and_then(Pid::from_raw) else {
            continue;
        };
        let stat = std::fs::read_to_string(entry.path().join("stat")).unwrap_or_default();
        // `12 (name) S 1 …`: state and parent follow the name, in which anything may be.
        let parent = stat.rsplit(") ").next().and_then(|rest| rest.split(' ').nth(1)?.parse().ok());
        if let Some(parent) = parent.and_then(Pid::from_raw) {
            children.entry(parent).or_default().push(pid);
        }
    }
    let mut found = vec![ancestor];
    let mut next = 0;
    while let Some(pid) = found.get(next) {
        found.extend(children.remove(pid).unwrap_or_default());
        next += 1;
    }
    found.split_off(1)
}

/// Two ends of an output: this process reads from the first what others print to the second. It is a terminal, because
/// many programs print at once only there, and otherwise when they have a lot to print.
pub fn open_output() -> io::Result<(File, File)> {
    open_terminal().or_else(|_| {
        let (reader, writer) = io::pipe()?;
        Ok((File::from(OwnedFd::from(reader)), File::from(OwnedFd::from(writer))))
    })
}

fn open_terminal() -> io::Result<(File, File)> {
    let ours = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY)?;
    fcntl_setfd(&ours, FdFlags::CLOEXEC)?;
    grantpt(&ours)?;
    unlockpt(&ours)?;
    let name = ptsname(&ours, Vec::new())?;
    // It must not become the terminal that controls this process.
    let theirs =
        open(OsStr::from_bytes(name.as_bytes()), OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC, Mode::empty())?;
    Ok((File::from(ours), File::from(theirs)))
}
