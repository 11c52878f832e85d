//! What operating systems do differently: all code that works only on Unix, and its nearest equivalent on Windows. The
//! extensions have the names of those in `std::os::unix`.

#[cfg(feature = "authorities")]
pub mod authorities;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
use self::unix as this;
#[cfg(windows)]
use self::windows as this;

#[cfg(feature = "signals")]
pub(crate) use this::end_by;
#[cfg(feature = "secrets")]
pub(crate) use this::keyboard;
pub use this::{
    CommandExt, DirBuilderExt, FAULTS_OF_DATA, Family, FileExt, NEEDS_REUSE_ADDRESS, OPENER, OpenOptionsExt, OtherUser,
    UNREADABLE, be_less_urgent, bytes_on_disk, can_sync_directory, can_write, close_new_files, close_to_others,
    close_tree_to_others, command_to_close, detach, ending_signal, enter_network, forbid_core_dumps, free_bytes,
    has_terminal, is_background_job, is_input_waiting, is_locked, is_own, is_regular_file, kill_self, leave_terminal,
    limit_unsent, link_file, may_be_running, mount_point, open_output, path_for_others, process_cpu_seconds,
    processor_seconds, raise_open_files, replace_file, resume, rights_of_others, signal, start_time, steady_clock,
    sync_directory,
};
pub(crate) use this::{
    FileId, as_owner_of_home, close_public_file, enable_escapes, file_behind, file_id, has_utf8, inherit_owner,
    is_public_log, main_stack_bytes, when_free,
};
#[cfg(feature = "signals")]
pub use this::{StopSignals, survive_file_limit};

/// How to end a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// SIGTERM: the process cleans up first. Windows has nothing like it, so the process is killed there.
    Ask,
    /// SIGKILL: the process ends at once.
    Kill,
}

/// How a program is asked to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// By Ctrl-C, or by another program.
    Asked,
    /// Its terminal was closed.
    HungUp,
}

/// The signal that asks a program to stop, or the same event of a Windows console.
#[cfg(feature = "signals")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StopSignal {
    Interrupt,
    Terminate,
    Hangup,
}

#[cfg(feature = "signals")]
impl StopSignals {
    /// Waits for the next signal.
    pub async fn wait(&mut self) -> Stop {
        match self.next().await {
            StopSignal::Interrupt | StopSignal::Terminate => Stop::Asked,
            StopSignal::Hangup => Stop::HungUp,
        }
    }
}
