//! Unix. The programs are tested on Linux. For macOS they are only compiled.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Access, Mode, OFlags, access};
use rustix::io::Errno;
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};
use rustix::time::{ClockId, clock_gettime};

use super::End;
use crate::shell;

pub use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
pub use std::os::unix::process::CommandExt;

#[cfg(feature = "secrets")]
mod deferred;
mod family;
#[cfg(feature = "secrets")]
pub(crate) mod keyboard;
mod other_user;
#[cfg(feature = "signals")]
mod stop;
mod terminal;
pub use family::{Family, open_output};
pub use other_user::OtherUser;
pub(crate) use other_user::{as_owner_of_home, inherit_owner};
#[cfg(feature = "signals")]
pub(crate) use stop::end_by;
#[cfg(feature = "signals")]
pub use stop::{StopSignals, survive_file_limit};
pub(crate) use terminal::{enable_escapes, has_utf8};

/// The error codes that mean damaged data: an unreadable sector, a missing file, or an impossible offset.
pub const FAULTS_OF_DATA: &[i32] = &[
    Errno::IO.raw_os_error(),
    Errno::NOENT.raw_os_error(),
    Errno::INVAL.raw_os_error(),
    Errno::EXIST.raw_os_error(),
    Errno::ISDIR.raw_os_error(),
    Errno::NOTDIR.raw_os_error(),
    Errno::OVERFLOW.raw_os_error(),
];

/// The error code for a sector that the disk cannot read.
pub const UNREADABLE: i32 = Errno::IO.raw_os_error();

/// The program that opens a file with the application that its owner has chosen.
pub const OPENER: &str = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };

/// The most links and directories on the way to a place that exists.
const MAX_STEPS: usize = 1_000;

/// The bits of a file's mode for the group and for all others.
const OTHERS: u32 = 0o077;

/// The bit of a file's mode that lets everybody read it.
const EVERYBODY_READS: u32 = 0o004;

/// This clock also runs while the machine sleeps. Otherwise events from before the sleep would get a wrong date.
#[cfg(target_os = "linux")]
const STEADY: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const STEADY: ClockId = ClockId::Monotonic;

/// The rights that the group and all others have on a file, as in `chmod`.
pub fn rights_of_others(path: &Path) -> io::Result<u32> {
    Ok(fs::metadata(path)?.permissions().mode() & OTHERS)
}

/// Removes the rights of all other users on a file or directory. A device, pipe or socket stays as it is: other programs
/// need it.
pub fn close_to_others(path: &Path) -> io::Result<()> {
    let found = fs::metadata(path)?;
    let is_special = !found.is_file() && !found.is_dir();
    if is_special || found.mode() & OTHERS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(found.mode() & 0o7777 & !OTHERS))
}

/// The file that an output leads to, if that is a regular file.
pub(crate) fn file_behind(output: &impl AsFd) -> Option<File> {
    let file = File::from(output.as_fd().try_clone_to_owned().ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}

/// Whether everybody can read a file, and it was opened to append, as by `>>` in a shell.
pub(crate) fn is_public_log(file: &File) -> bool {
    let appends = rustix::fs::fcntl_getfl(file).is_ok_and(|flags| flags.contains(OFlags::APPEND));
    appends && file.metadata().is_ok_and(|found| found.mode() & EVERYBODY_READS != 0)
}

/// Removes the rights of all other users on a file that everybody can read. Returns false for any other file.
pub(crate) fn close_public_file(file: &File) -> io::Result<bool> {
    let mode = file.metadata()?.mode();
    if mode & EVERYBODY_READS == 0 {
        return Ok(false);
    }
    file.set_permissions(Permissions::from_mode(mode & 0o7777 & !OTHERS))?;

    // Some drives, such as USB sticks, report success and change nothing.
    if file.metadata()?.mode() & EVERYBODY_READS != 0 {
        return Err(io::Error::new(ErrorKind::Unsupported, "its drive does not store modes"));
    }
    Ok(true)
}

/// Removes the rights of all others on a file, or on a directory and everything in it, also after an error.
pub fn close_tree_to_others(path: &Path) -> io::Result<()> {
    let mut outcome = Ok(());
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            if !entry.file_type()?.is_symlink() {
                outcome = outcome.and(close_tree_to_others(&entry.path()));
            }
        }
    }
    match close_to_others(path) {
        // A temporary file, which is gone again.
        Err(error) if error.kind() == ErrorKind::NotFound => outcome,
        closed => outcome.and(closed),
    }
}

/// The command that closes a file to other users, if one of them can read it. This process can read it afterwards too.
pub fn command_to_close(path: &Path) -> Option<String> {
    let (file, user) = (fs::metadata(path).ok()?, rustix::process::geteuid());
    let reads_as_owner = user.is_root() || user.as_raw() == file.uid();
    closing_command(&shell::word(path), file.mode(), reads_as_owner, rustix::process::getegid().as_raw())
}

fn closing_command(file: &str, mode: u32, reads_as_owner: bool, group: u32) -> Option<String> {
    match reads_as_owner {
        true => (mode & 0o044 != 0).then(|| format!("chmod go= {file}")),
        // Such as a service whose settings belong to root: it reads them by its group.
        false => (mode & EVERYBODY_READS != 0).then(|| format!("chgrp {group} {file} && chmod g=r,o= {file}")),
    }
}

/// From now on other users cannot open the files that this process creates.
pub fn close_new_files() {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
}

/// Whether another process's lock prevents reading, which never happens on Unix.
pub fn is_locked(_: &io::Error) -> bool {
    false
}

/// Whether a file belongs to the user of this process. Of a link, both the link and its target must.
pub fn is_own(path: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    [fs::symlink_metadata(path), fs::metadata(path)].into_iter().all(|file| file.is_ok_and(|file| file.uid() == user))
}

/// Tells a file from another one that had the same path.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FileId {
    device: u64,
    inode: u64,
}

pub(crate) fn file_id(metadata: &fs::Metadata) -> FileId {
    FileId { device: metadata.dev(), inode: metadata.ino() }
}

/// False if there is certainly no such process.
pub fn may_be_running(pid: u32) -> bool {
    let pid = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw);
    pid.is_some_and(|pid| rustix::process::test_kill_process(pid) != Err(rustix::io::Errno::SRCH))
}

/// Whether this process may create files in a directory.
pub fn can_write(directory: &Path) -> bool {
    access(directory, Access::WRITE_OK).is_ok()
}

/// Writes the names in a directory to disk, so that a new file is still there after a power failure. A drive that
/// cannot do this, such as a virtual machine's shared folder, writes them in its own time: that is not an error.
pub fn sync_directory(directory: &Path) -> io::Result<()> {
    match File::open(directory)?.sync_all() {
        Err(error) if is_unsupported(&error) => Ok(()),
        synced => synced,
    }
}

/// False if the drive of this directory does not support syncing it.
pub fn can_sync_directory(directory: &Path) -> bool {
    !File::open(directory).is_ok_and(|opened| opened.sync_all().is_err_and(|error| is_unsupported(&error)))
}

/// Whether a sync failed because the file system has no such operation.
fn is_unsupported(error: &io::Error) -> bool {
    let unsupported = [Errno::INVAL, Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOSYS, Errno::NOTTY, Errno::BADF];
    Errno::from_io_error(error).is_some_and(|errno| unsupported.contains(&errno))
}

/// Where the disk is mounted that has this path, or would have it.
pub fn mount_point(path: &Path) -> io::Result<PathBuf> {
    let mut place = std::path::absolute(path)?;
    // Links may lead in a circle.
    for _ in 0..MAX_STEPS {
        if place.exists() {
            break;
        }
        let target = fs::read_link(&place).unwrap_or_default();
        place.pop();
        place.push(target);
    }
    place = fs::canonicalize(place)?;
    let device = fs::metadata(&place)?.dev();
    while place.parent().is_some_and(|parent| fs::metadata(parent).is_ok_and(|parent| parent.dev() == device)) {
        place.pop();
    }
    Ok(place)
}

/// Renames a file, and replaces the one that had the new name, in one step.
pub fn replace_file(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)
}

/// Neither an open file nor a lock keeps another process out here, so one attempt is enough.
pub(crate) fn when_free<T>(use_file: impl Fn() -> io::Result<T>) -> io::Result<T> {
    use_file()
}

/// Gives a file that does not change a second name. On a drive without links it is copied.
pub fn link_file(original: &Path, link: &Path) -> io::Result<()> {
    match symlink(original, link) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            io::copy(&mut File::open(original)?, &mut File::create_new(link)?).map(drop)
        }
        linked => linked,
    }
}

/// Time since some moment before the process began. It never jumps.
pub fn steady_clock() -> Duration {
    // Since the machine was started, so never negative.
    Duration::try_from(clock_gettime(STEADY)).unwrap_or_default()
}

/// Whether this process was started from a terminal, whose end it notices as a hang-up. Services have none.
pub fn has_terminal() -> bool {
    File::open("/dev/tty").is_ok()
}

/// Whether standard output is a terminal that belongs to another job, as after `&` in a shell.
pub fn is_background_job() -> bool {
    rustix::termios::tcgetpgrp(io::stdout()).is_ok_and(|foreground| foreground != rustix::process::getpgrp())
}

/// Prepares a command that will outlive its caller. No child of this process inherits the caller's pipes and locks
/// from here on, apart from the standard streams. The child still has to call [`leave_terminal`].
/// Of the `files` that it will read, it inherits those that are descriptors, such as `/dev/fd/3`.
pub fn detach(command: &mut Command, files: &[&Path]) {
    const STANDARD_INPUT: i32 = 0;
    const FIRST_OTHER_DESCRIPTOR: i32 = 3;

    let named: Vec<i32> = files.iter().filter_map(|file| descriptor_of(file)).collect();
    if named.contains(&STANDARD_INPUT) {
        command.stdin(Stdio::inherit());
    }
    close_fds::set_fds_cloexec_threadsafe(FIRST_OTHER_DESCRIPTOR, &named);
}

/// The descriptor that a path stands for. Shells write such a path for `<(command)`.
fn descriptor_of(file: &Path) -> Option<i32> {
    if file == Path::new("/dev/stdin") {
        return Some(0);
    }
    let number = ["/dev/fd", "/proc/self/fd"].iter().find_map(|folder| file.strip_prefix(folder).ok())?;
    number.to_str()?.parse().ok()
}

/// Lets this process outlive its terminal, and keeps that terminal's Ctrl-C away from it.
pub fn leave_terminal() {
    // Fails only for the leader of a process group, such as a command that a shell started.
    let _ = rustix::process::setsid();
}

/// Whether there is something to read on standard input now, or within this time.
pub fn is_input_waiting(limit: Duration) -> bool {
    let input = io::stdin();
    let limit = Timespec::try_from(limit).ok();
    poll(&mut [PollFd::new(&input, PollFlags::IN)], limit.as_ref()).is_ok_and(|count| count > 0)
}

/// How far the stack of this process's first thread may grow.
pub(crate) fn main_stack_bytes() -> u64 {
    getrlimit(Resource::Stack).current.unwrap_or(u64::MAX)
}

/// Raises the number of files that this process may have open to `needed`. Returns the limit if the system allows less.
pub fn raise_open_files(needed: u64) -> Option<u64> {
    let limit = getrlimit(Resource::Nofile);
    if limit.current.is_some_and(|current| current < needed) {
        let current = limit.maximum.map_or(needed, |maximum| maximum.min(needed));
        // If the system refuses, the old limit stays.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(current), ..limit });
    }
    getrlimit(Resource::Nofile).current.filter(|current| *current < needed)
}

/// Keeps this process's memory, which may have secrets, out of core dumps and away from debuggers, if possible.
pub fn forbid_core_dumps() {
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    // A core dump that goes to a program instead of a file ignores the limit, but not this.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
}

/// Lowers the priority of this thread and of those that it starts, as `nice` does, if the system allows it.
#[cfg(target_os = "linux")]
pub fn be_less_urgent(niceness: i32) {
    let usual = rustix::process::getpriority_process(None).unwrap_or(0);
    let _ = rustix::process::setpriority_process(None, usual + niceness);
}

/// Changes nothing: only Linux has a niceness for each thread. Elsewhere the whole process would get the lower priority.
#[cfg(not(target_os = "linux"))]
pub fn be_less_urgent(_: i32) {}

/// Whether an output leads to a file, and not to a terminal, a pipe or a socket.
pub fn is_regular_file(output: &impl AsFd) -> bool {
    rustix::fs::fstat(output).is_ok_and(|stat| rustix::fs::FileType::from_raw_mode(stat.st_mode).is_file())
}

/// The length of a file, without the holes of a sparse one.
pub fn bytes_on_disk(metadata: &fs::Metadata) -> u64 {
    metadata.len().min(metadata.blocks() * 512)
}

/// The space on the disk of `path` that a user may still fill, if the system tells it.
pub fn free_bytes(path: &Path) -> Option<u64> {
    // Some network drives answer with zeros.
    let disk = rustix::fs::statvfs(path).ok().filter(|disk| disk.f_blocks > 0)?;
    Some(disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Without `SO_REUSEADDR`, connections that are still closing would block a listener's port after a restart.
pub const NEEDS_REUSE_ADDRESS: bool = true;

/// Limits the bytes that the system takes from this process before the network has room for them, where it can. What is
/// written later cannot overtake them.
#[cfg(target_os = "linux")]
pub fn limit_unsent(socket: &impl AsFd, bytes: u32) {
    let _ = socket2::SockRef::from(socket).set_tcp_notsent_lowat(bytes);
}

/// Changes nothing: only Linux's limit can be set.
#[cfg(not(target_os = "linux"))]
pub fn limit_unsent(_: &impl AsFd, _: u32) {}

/// Moves this thread into the network namespace that the file stands for.
#[cfg(target_os = "linux")]
pub fn enter_network(namespace: &File) -> io::Result<()> {
    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
    Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
}

/// Fails: only Linux has network namespaces.
#[cfg(not(target_os = "linux"))]
pub fn enter_network(_: &File) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// The path by which other processes of Linux can open a file without a name, while this one has it open.
pub fn path_for_others(file: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd())
}

/// Ends this process at once, without any clean-up.
pub fn kill_self() -> ! {
    let _ = kill_process(rustix::process::getpid(), Signal::KILL);
    // In case the signal takes a moment to arrive.
    std::process::abort()
}

/// Sends a signal. Returns false if there is no such process, or if it belongs to another user.
pub fn signal(pid: u32, end: End) -> bool {
    let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) else {
        return false;
    };
    match end {
        // A process that was paused (SIGSTOP) reacts only when it continues.
        End::Ask => kill_process(pid, Signal::TERM).is_ok() && kill_process(pid, Signal::CONT).is_ok(),
        End::Kill => kill_process(pid, Signal::KILL).is_ok(),
    }
}

/// Lets a process continue, if Ctrl-Z or SIGSTOP has paused it.
pub fn resume(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        // It may have ended.
        let _ = kill_process(pid, Signal::CONT);
    }
}

/// The signal that ended a process, if one did.
pub fn ending_signal(status: ExitStatus) -> Option<i32> {
    status.signal()
}

/// When a process has started, as a text that is only good for comparing. The system uses process ids again, but never
/// with the same start time. `None` if there is no such process, or if it has ended.
#[cfg(target_os = "linux")]
pub fn start_time(pid: u32) -> Option<String> {
    // Indexes of the fields that follow the name, which may contain anything.
    const STATE: usize = 0;
    const THREADS: usize = 17;
    const START_TICKS: usize = 19;

    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let fields = Vec::from_iter(stat.rsplit(") ").next()?.split(' '));

    // A killed process keeps its files and ports until its last thread has ended.
    if *fields.get(STATE)? == "Z" && *fields.get(THREADS)? == "1" {
        return None;
    }

    // The ticks count from the machine's start.
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    Some(format!("{} {}", boot.trim(), fields.get(START_TICKS)?))
}

/// When a process has started, as a text that is only good for comparing. `None` if there is no such process, or if it
/// has ended.
#[cfg(not(target_os = "linux"))]
pub fn start_time(pid: u32) -> Option<String> {
    let mut ps = Command::new("/bin/ps");
    ps.args(["-o", "stat=", "-o", "lstart=", "-p", &pid.to_string()]);
    // The date must not depend on the settings of the user who asks.
    let output = ps.env("LC_ALL", "C").env("TZ", "UTC0").output().ok()?;

    let (state, date) = str::from_utf8(&output.stdout).ok()?.trim().split_once(' ')?;
    (!state.starts_with('Z')).then(|| date.trim().to_owned())
}

/// The exact processor time of all threads of this process.
pub fn process_cpu_seconds() -> Option<f64> {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).ok().map(|time| time.as_secs_f64())
}

/// The processor time that a process has used.
pub fn processor_seconds(pid: u32) -> Option<u64> {
    /// Linux counts in these on all current processors.
    const TICKS_PER_SECOND: u64 = 100;

    if let Ok(stat) = std::fs::read_to_string(format!("/proc/{pid}/stat")) {
        // The time in the program and in the kernel. They follow the name, which may contain anything.
        let ticks = stat.rsplit(") ").next()?.split(' ').skip(11).take(2).map(|field| field.parse::<u64>().ok());
        return Some(ticks.sum::<Option<u64>>()? / TICKS_PER_SECOND);
    }

    let output = std::process::Command::new("ps").args(["-o", "time=", "-p", &pid.to_string()]).output().ok()?;
    parse_ps_time(&String::from_utf8_lossy(&output.stdout))
}

/// Reads `2:03.45` (macOS) or `00:02:03` as seconds.
fn parse_ps_time(text: &str) -> Option<u64> {
    let whole = text.trim().split(['.', ',']).next()?;
    whole.split(':').try_fold(0, |seconds, part| Some(seconds * 60 + part.parse::<u64>().ok()?))
}

#[cfg(test)]
mod tests;
