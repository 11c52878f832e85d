//! Windows. New files have the rights of their directory, and a process is always killed, which stores survive.

use std::env;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::windows::fs::FileExt as _;
use std::os::windows::io::OwnedHandle;
use std::os::windows::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use winsafe::guard::CloseHandleGuard;
use winsafe::{HPROCESS, co};

use super::End;

#[cfg(feature = "secrets")]
pub(crate) mod keyboard;
#[cfg(feature = "signals")]
mod stop;
mod terminal;
#[cfg(feature = "signals")]
pub(crate) use stop::end_by;
#[cfg(feature = "signals")]
pub use stop::{StopSignals, survive_file_limit};
pub(crate) use terminal::{enable_escapes, has_utf8};

/// The error codes that mean damaged data. In this order: no such file, no such path, a checksum of the disk, a place
/// that cannot be sought, a sector that is not found, a fault while reading, the end of the file, an existing file, a
/// wrong argument, a negative offset, an existing name, a wrong directory, a fault of the device.
pub const FAULTS_OF_DATA: &[i32] = &[2, 3, UNREADABLE, 25, 27, 30, 38, 80, 87, 131, 183, 267, 1117];

/// The error code for a sector that the disk cannot read (`ERROR_CRC`).
pub const UNREADABLE: i32 = 23;

/// A listener must not set `SO_REUSEADDR`: here it lets a second program take a port that is in use.
pub const NEEDS_REUSE_ADDRESS: bool = false;

/// The program that opens a file with the application that its owner has chosen.
pub const OPENER: &str = "explorer";

/// The error code for a file that another process has locked (`ERROR_LOCK_VIOLATION`).
const LOCK_VIOLATION: i32 = 33;

/// The error codes for a file that another program has open or locked for a moment, such as a virus scanner.
const HELD: [i32; 3] = [5, 32, 33];

/// How long to wait for such a program, and how often to try.
const HELD_LIMIT: Duration = Duration::from_secs(2);
const HELD_PAUSE: Duration = Duration::from_millis(10);

/// The rights of others on files outside this user's profile, as in `chmod`. They are assumed, not read.
const USUAL_RIGHTS: u32 = 0o055;

/// Ctrl-C does not reach a process that was started with this flag (`CREATE_NEW_PROCESS_GROUP`).
const NEW_PROCESS_GROUP: u32 = 0x0000_0200;

/// The process gets a console of its own, without a window (`CREATE_NO_WINDOW`). With `DETACHED_PROCESS` it would have
/// none, and each of its children would open a window.
const NO_WINDOW: u32 = 0x0800_0000;

/// The exit code of a process that has not ended.
const STILL_ACTIVE: u32 = 259;

/// Windows counts times in these.
const TICKS_PER_SECOND: u64 = 10_000_000;

/// This user, the system and the administrators, by their security identifiers. Only they can open a user's profile.
static OWNERS: LazyLock<Option<[String; 3]>> = LazyLock::new(|| {
    // Prints "computer\user","S-1-5-21-…".
    let output = Command::new("whoami").args(["/user", "/fo", "csv", "/nh"]).output().ok()?;
    let line = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    let user = line.split('"').find(|word| word.starts_with("S-1-"))?;
    Some([user.to_owned(), "S-1-5-18".to_owned(), "S-1-5-32-544".to_owned()])
});

static START: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Reads and writes at a place in a file.
pub trait FileExt {
    /// Reads some bytes from `offset` on; 0 at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Fills `buffer` from `offset` on.
    fn read_exact_at(&self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            match self.read_at(buffer, offset) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(count) => {
                    buffer = &mut buffer[count..];
                    offset += count as u64;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Writes all bytes from `offset` on.
    fn write_all_at(&self, buffer: &[u8], offset: u64) -> io::Result<()>;
}

impl FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.seek_read(buffer, offset)
    }

    fn write_all_at(&self, mut buffer: &[u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            match self.seek_write(buffer, offset) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => {
                    buffer = &buffer[count..];
                    offset += count as u64;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// The rights of new files, which are those of their directory here.
pub trait OpenOptionsExt {
    /// Changes nothing.
    fn mode(&mut self, mode: u32) -> &mut Self;
}

impl OpenOptionsExt for OpenOptions {
    fn mode(&mut self, _: u32) -> &mut Self {
        self
    }
}

/// The rights of new directories, which are those of the directory above here.
pub trait DirBuilderExt {
    /// Changes nothing.
    fn mode(&mut self, mode: u32) -> &mut Self;
}

impl DirBuilderExt for DirBuilder {
    fn mode(&mut self, _: u32) -> &mut Self {
        self
    }
}

/// Groups of processes.
pub trait CommandExt {
    /// Starts the process in a group of its own, which Ctrl-C does not reach.
    fn process_group(&mut self, group: i32) -> &mut Self;
}

impl CommandExt for Command {
    fn process_group(&mut self, _: i32) -> &mut Self {
        self.creation_flags(NEW_PROCESS_GROUP)
    }
}

/// The rights that others probably have on a file: none in this user's profile.
pub fn rights_of_others(path: &Path) -> io::Result<u32> {
    Ok(if is_in_profile(path)? { 0 } else { USUAL_RIGHTS })
}

/// Gives a file or directory, with everything in it, to this user, the system and the administrators alone.
pub fn close_to_others(path: &Path) -> io::Result<()> {
    if is_in_profile(path)? {
        return Ok(());
    }
    let owners = OWNERS.as_ref().ok_or_else(|| io::Error::other("this user has no security identifier"))?;
    // What is in a directory inherits its rights.
    let rights = if path.is_dir() { "(OI)(CI)F" } else { "F" };
    let mut command = Command::new("icacls");
    command.arg(path).args(["/inheritance:r", "/grant:r"]);
    command.args(owners.iter().map(|owner| format!("*{owner}:{rights}")));
    let status = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status()?;
    if status.success() { Ok(()) } else { Err(io::Error::other("icacls cannot change its rights")) }
}

/// `None`: changing a file's rights needs its path, and the standard library cannot find that of an output.
pub(crate) fn file_behind<O>(_: &O) -> Option<File> {
    None
}

/// False: the rights of an open file are not known.
pub(crate) fn is_public_log(_: &File) -> bool {
    false
}

/// Changes nothing: the rights of an open file are not known.
pub(crate) fn close_public_file(_: &File) -> io::Result<bool> {
    Ok(false)
}

/// As [`close_to_others`], which includes everything in a directory.
pub fn close_tree_to_others(path: &Path) -> io::Result<()> {
    close_to_others(path)
}

/// Returns `None`: the rights of others are not known.
pub fn command_to_close(_: &Path) -> Option<String> {
    None
}

fn is_in_profile(path: &Path) -> io::Result<bool> {
    let path = fs::canonicalize(path)?;
    Ok(env::home_dir().and_then(|home| fs::canonicalize(home).ok()).is_some_and(|home| path.starts_with(home)))
}

/// Changes nothing: new files have the rights of their directory.
pub fn close_new_files() {}

/// Whether a file cannot be read because another process has locked it.
pub fn is_locked(error: &io::Error) -> bool {
    error.raw_os_error() == Some(LOCK_VIOLATION)
}

/// Whether a file is below the user's profile or the working directory. The standard library cannot read its owner.
pub fn is_own(path: &Path) -> bool {
    let Ok(path) = path.canonicalize() else { return false };
    let roots = [std::env::home_dir(), std::env::current_dir().ok()];
    roots.into_iter().flatten().any(|root| root.canonicalize().is_ok_and(|root| path.starts_with(root)))
}

/// Tells a file from another one that had the same path. The standard library cannot read a file's index.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FileId {
    created: Option<SystemTime>,
}

pub(crate) fn file_id(metadata: &fs::Metadata) -> FileId {
    FileId { created: metadata.created().ok() }
}

/// Always true, because asking would start another program.
pub fn may_be_running(_: u32) -> bool {
    true
}

/// Whether this process may create files in a directory.
pub fn can_write(directory: &Path) -> bool {
    !fs::metadata(directory).is_ok_and(|metadata| metadata.permissions().readonly())
}

/// Always true, because nothing syncs a directory here.
pub fn can_sync_directory(_: &Path) -> bool {
    true
}

/// Changes nothing: the file system keeps names durable itself.
pub fn sync_directory(_: &Path) -> io::Result<()> {
    Ok(())
}

/// The drive of a path. A path on a missing drive cannot be created.
pub fn mount_point(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    Ok(path.ancestors().last().unwrap_or(&path).to_owned())
}

/// Renames a file, and replaces the one that had the new name. Tries again while another program has one open.
pub fn replace_file(from: &Path, to: &Path) -> io::Result<()> {
    when_free(|| fs::rename(from, to))
}

/// Tries again for a moment while another program has the file open or locked.
pub(crate) fn when_free<T>(use_file: impl Fn() -> io::Result<T>) -> io::Result<T> {
    let begun = Instant::now();
    loop {
        match use_file() {
            Err(error) if is_held(&error) && begun.elapsed() < HELD_LIMIT => thread::sleep(HELD_PAUSE),
            outcome => return outcome,
        }
    }
}

fn is_held(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|code| HELD.contains(&code))
}

/// Gives a file that does not change a second name. On another volume it is copied.
pub fn link_file(original: &Path, link: &Path) -> io::Result<()> {
    fs::hard_link(original, link).or_else(|_| fs::copy(original, link).map(drop))
}

/// Time since some moment of this process. It never jumps.
pub fn steady_clock() -> Duration {
    START.elapsed()
}

/// Returns true: only the end of a console arrives as a hang-up.
pub fn has_terminal() -> bool {
    true
}

/// Consoles have no job control.
pub fn is_background_job() -> bool {
    false
}

/// Prepares a command that will outlive its caller: neither Ctrl-C nor the end of this console reaches it.
/// It inherits none of the files that it will read: no path names a handle of this process.
pub fn detach(command: &mut Command, _: &[&Path]) {
    command.creation_flags(NEW_PROCESS_GROUP | NO_WINDOW);
}

/// Changes nothing: [`detach`] has started this process in another console.
pub fn leave_terminal() {}

/// Returns false: a console cannot tell.
pub fn is_input_waiting(_: Duration) -> bool {
    false
}

/// The stack that Microsoft's linker gives a process's first thread. Other linkers give more.
pub(crate) fn main_stack_bytes() -> u64 {
    1 << 20
}

/// Returns `None`: there is no such limit.
pub fn raise_open_files(_: u64) -> Option<u64> {
    None
}

/// Changes nothing: there are no core dumps.
pub fn forbid_core_dumps() {}

/// Changes nothing: all threads are equally urgent.
pub fn be_less_urgent(_: i32) {}

/// False: every output is treated as one that may have to wait.
pub fn is_regular_file<O>(_: &O) -> bool {
    false
}

/// The length of a file. Files have no holes here unless a program asks for that.
pub fn bytes_on_disk(metadata: &fs::Metadata) -> u64 {
    metadata.len()
}

/// `None`: the standard library cannot ask for free space.
pub fn free_bytes(_: &Path) -> Option<u64> {
    None
}

/// Changes nothing: there is no such limit.
pub fn limit_unsent<S>(_: &S, _: u32) {}

/// On Windows, no process needs to work as another user: a new file inherits the permissions of its directory.
#[derive(Debug)]
pub struct OtherUser {}

impl OtherUser {
    /// Always `None`.
    pub fn owner_of(_: &Path) -> Option<Self> {
        None
    }

    /// Runs `step` with unchanged permissions.
    pub fn as_root<T>(&self, step: impl FnOnce() -> T) -> io::Result<T> {
        Ok(step())
    }
}

/// Changes nothing: a new file has the rights of its directory.
pub(crate) fn inherit_owner(_: &File, _: &Path, _: &Path) -> io::Result<()> {
    Ok(())
}

/// Runs `step` with unchanged permissions.
pub(crate) fn as_owner_of_home<T>(_: &Path, step: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    step()
}

/// Fails: there are no network namespaces.
pub fn enter_network(_: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Empty: other processes cannot open a file without a name.
pub fn path_for_others(_: &File) -> String {
    String::new()
}

/// Ends this process at once, without any clean-up.
pub fn kill_self() -> ! {
    std::process::abort()
}

/// Kills a process. Returns false if there is no such process, or if it belongs to another user.
pub fn signal(pid: u32, _: End) -> bool {
    let mut command = Command::new("taskkill");
    command.args(["/F", "/PID", &pid.to_string()]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// A program and the processes that it has started.
#[derive(Debug)]
pub struct Family {
    pid: u32,
    child: Mutex<Child>,
}

impl Family {
    /// Starts the program.
    pub fn start(command: &mut Command) -> io::Result<Family> {
        let child = command.process_group(0).spawn()?;
        Ok(Family { pid: child.id(), child: Mutex::new(child) })
    }

    /// Waits until the program has ended.
    pub fn wait(&self) {
        let _ = self.child.lock().unwrap_or_else(PoisonError::into_inner).wait();
    }

    /// Kills the program and those that it has started, as long as it runs.
    pub fn kill(&self) {
        let mut command = Command::new("taskkill");
        command.args(["/F", "/T", "/PID", &self.pid.to_string()]);
        let _ = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    }
}

/// Two ends of an output: this process reads from the first what others print to the second.
pub fn open_output() -> io::Result<(File, File)> {
    let (reader, writer) = io::pipe()?;
    Ok((OwnedHandle::from(reader).into(), OwnedHandle::from(writer).into()))
}

/// Changes nothing: a console cannot pause a process.
pub fn resume(_: u32) {}

/// Returns `None`: there are no signals.
pub fn ending_signal(_: ExitStatus) -> Option<i32> {
    None
}

/// The exact processor time of this process, which the standard library does not report here.
pub fn process_cpu_seconds() -> Option<f64> {
    None
}

/// The processor time that a process has used.
pub fn processor_seconds(pid: u32) -> Option<u64> {
    let (_, _, kernel, user) = open_process(pid)?.GetProcessTimes().ok()?;
    Some((u64::from(kernel) + u64::from(user)) / TICKS_PER_SECOND)
}

/// When a process has started, as a text that is only good for comparing. `None` if there is no such process, or if it
/// has ended.
pub fn start_time(pid: u32) -> Option<String> {
    let process = open_process(pid)?;
    let (created, ..) = process.GetProcessTimes().ok()?;
    (process.GetExitCodeProcess().ok()? == STILL_ACTIVE).then(|| u64::from(created).to_string())
}

fn open_process(pid: u32) -> Option<CloseHandleGuard<HPROCESS>> {
    HPROCESS::OpenProcess(co::PROCESS::QUERY_LIMITED_INFORMATION, false, pid).ok()
}
