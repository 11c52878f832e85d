//! The file in which the testnet records a node's process, so that it finds the node again after it was killed itself.
//!
//! A process id alone proves nothing, because the system uses it again. So the record also has the process's start time.
//!
//! No node may run without a record. The testnet [locks the empty file](start) before it starts the process, and
//! unlocks it when the record is written. The node [waits for that lock](require_own_record). If the testnet is killed
//! in between, the system frees the lock, and the node finds no record and ends.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, process};

use serde::{Deserialize, Serialize};
use tally_process::files::{MAX_SMALL_BYTES, open_lock_file, read};
use tally_process::system::start_time;

use crate::launch::{NodeProcess, StartError};

/// In the node's data directory.
pub const RECORD_FILE: &str = "process.json";

/// Gives a starting node the path of its record.
const RECORD_VARIABLE: &str = "TALLY_TESTNET_RECORD";

/// The process that the testnet has last started for a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessRecord {
    /// The process id.
    pub pid: u32,
    /// See [`start_time`]. `None` if the process had already ended.
    pub start_time: Option<String>,
    /// A copy of the directory has the same record, but the process is the original's.
    pub data_dir: PathBuf,
}

impl ProcessRecord {
    /// `None` if there is no record, or a damaged one.
    pub fn read(data_dir: &Path) -> Option<ProcessRecord> {
        ProcessRecord::read_file(&data_dir.join(RECORD_FILE))
    }

    fn read_file(path: &Path) -> Option<ProcessRecord> {
        // Opening a pipe would wait for its other end.
        if !path.is_file() {
            return None;
        }
        serde_json::from_slice(&read(path, MAX_SMALL_BYTES).ok()?).ok()
    }

    /// Whether the recorded process still runs, and not a later one with its id.
    pub fn is_running(&self) -> bool {
        self.start_time.is_some() && self.start_time == start_time(self.pid)
    }
}

/// Starts a node as [`NodeProcess::start`] does, and records its process. The last recorded one must have ended.
pub fn start(mut command: Command, data_dir: &Path, log: &Path) -> Result<NodeProcess, StartError> {
    let path = data_dir.join(RECORD_FILE);
    let cannot_write = |source| StartError::File { action: "write", path: path.clone(), source };

    let mut file = lock_empty_record(data_dir).map_err(cannot_write)?;
    command.env(RECORD_VARIABLE, &path);
    let process = NodeProcess::start(command, data_dir, log)?;

    // It need not reach the disk, because no process survives a power cut.
    let pid = process.pid();
    let record = ProcessRecord { pid, start_time: start_time(pid), data_dir: data_dir.to_owned() };
    let text = serde_json::to_vec(&record).map_err(io::Error::from);
    text.and_then(|text| file.write_all(&text)).map_err(cannot_write)?;

    // Wine reports an error although it unlocks the file. Closing the file unlocks it too.
    let _ = file.unlock();
    Ok(process)
}

fn lock_empty_record(data_dir: &Path) -> io::Result<File> {
    fs::create_dir_all(data_dir)?;
    let file = open_lock_file(&data_dir.join(RECORD_FILE))?;
    file.lock()?;
    file.set_len(0)?;
    Ok(file)
}

/// A node of the testnet is not the process that the testnet has recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the testnet has not recorded this process: it was killed, or a script has started the node without `exec`")]
pub struct NotRecorded;

/// Waits until the testnet has recorded this process. Returns at once if the testnet has not started it.
pub fn require_own_record() -> Result<(), NotRecorded> {
    env::var_os(RECORD_VARIABLE).map_or(Ok(()), |path| require_record_of(process::id(), Path::new(&path)))
}

fn require_record_of(pid: u32, path: &Path) -> Result<(), NotRecorded> {
    let _lock = File::open(path).and_then(|file| file.lock_shared().map(|()| file)).map_err(|_| NotRecorded)?;
    if ProcessRecord::read_file(path).is_some_and(|record| record.pid == pid) { Ok(()) } else { Err(NotRecorded) }
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::thread;

    use super::{NotRecorded, ProcessRecord, RECORD_FILE, lock_empty_record, require_record_of, start};

    #[test]
    fn a_record_fits_only_its_running_process() {
        let dir = tempfile::tempdir().unwrap();
        let mut command = Command::new("sleep");
        command.arg("600");
        let mut process = start(command, dir.path(), &dir.path().join("log")).unwrap();

        let record = ProcessRecord::read(dir.path()).unwrap();
        assert_eq!(record.pid, process.pid());
        assert!(record.is_running());

        let path = dir.path().join(RECORD_FILE);
        assert_eq!(require_record_of(record.pid, &path), Ok(()));
        assert_eq!(require_record_of(record.pid + 1, &path), Err(NotRecorded));

        let earlier = ProcessRecord { start_time: Some("earlier".to_owned()), ..record.clone() };
        assert!(!earlier.is_running(), "the system has used the id again");

        process.kill().unwrap();
        assert!(!record.is_running());
    }

    #[test]
    fn a_node_ends_if_its_testnet_dies_first() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(RECORD_FILE);
        std::fs::write(&path, r#"{"pid":7,"start_time":"earlier","data_dir":""}"#).unwrap();
        let lock = lock_empty_record(dir.path()).unwrap();

        let node = thread::spawn(move || require_record_of(7, &path));
        drop(lock);
        assert_eq!(node.join().unwrap(), Err(NotRecorded));
    }
}
