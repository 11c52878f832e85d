//! What the benchmark programs share: how they start and end, medians, the resources of a process, and files.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

pub type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Clock ticks a second in /proc, on every Linux.
const TICKS_PER_SECOND: f64 = 100.0;

/// The positions of user and system time in /proc/PID/stat, counted after the program's name.
const USER_TIME: usize = 11;
const SYSTEM_TIME: usize = 12;
const CHILDREN_USER_TIME: usize = 13;
const CHILDREN_SYSTEM_TIME: usize = 14;

/// The exit code of a benchmark. Prints the error if there is one.
pub fn exit_code(outcome: Result<(), Failure>) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The node program to measure: the given one, or the one beside this program.
pub fn node_program(given: Option<&Path>) -> Result<PathBuf, Failure> {
    let node = match given {
        Some(node) => node.to_owned(),
        None => std::env::current_exe()?.with_file_name("node"),
    };
    if !node.is_file() {
        return Err(format!("{} does not exist: run cargo build --profile dist -p tally-node", node.display()).into());
    }
    Ok(node)
}

/// `None` if there are no values.
pub fn median(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}

/// What a process has used since its start, according to /proc.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// CPU seconds of all threads.
    pub cpu_s: f64,
    /// The same of its children that have ended.
    pub children_cpu_s: f64,
    /// Memory that is resident now, in megabytes.
    pub resident_mb: f64,
    /// The most memory that was ever resident, in megabytes.
    pub peak_mb: f64,
}

impl Usage {
    /// `None` if the process has ended, or the system has no /proc.
    pub fn of(pid: u32) -> Option<Usage> {
        let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let megabytes = |name: &str| -> Option<f64> {
            let line = status.lines().find_map(|line| line.strip_prefix(name))?;
            // Linux writes kB for 1,024 bytes.
            Some(line.trim().strip_suffix("kB")?.trim().parse::<f64>().ok()? * 1_024.0 / 1e6)
        };
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        let ticks = |place: usize| fields.get(place)?.parse::<f64>().ok();
        Some(Usage {
            cpu_s: (ticks(USER_TIME)? + ticks(SYSTEM_TIME)?) / TICKS_PER_SECOND,
            children_cpu_s: (ticks(CHILDREN_USER_TIME)? + ticks(CHILDREN_SYSTEM_TIME)?) / TICKS_PER_SECOND,
            resident_mb: megabytes("VmRSS:")?,
            peak_mb: megabytes("VmHWM:")?,
        })
    }

    /// The same of this process; zeros if the system has no /proc.
    pub fn own() -> Usage {
        Usage::of(std::process::id()).unwrap_or_default()
    }
}

/// The size of all files in a directory and below. A node may delete files there at the same time: those do not count.
pub fn bytes_on_disk(directory: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        bytes += match entry.metadata() {
            Ok(metadata) if metadata.is_dir() => bytes_on_disk(&entry.path())?,
            Ok(metadata) => metadata.len(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
            Err(error) => return Err(error),
        };
    }
    Ok(bytes)
}

/// Copies a directory with everything in it.
pub fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_directory(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
