//! A program of the user on one node: how it reaches `up`, and how the node's chain survives it.
//!
//! The command line links the program into the network's directory, and asks for an ordinary restart. So only somebody
//! who can write there can choose a program.
//!
//! Such a program may store anything, even a wrong UTXO set. Its node therefore returns to a **checkpoint** afterwards:
//! a copy of the chain from before the program's first start.

use std::env::consts::EXE_SUFFIX;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use tally_primitives::hash::BlockHash;
use tally_process::files::{create_directory, list_directory};
use tally_process::system::replace_file;
use tally_process::tally::TALLY;
use tally_rpc::node_file::{REFUSED_FILE, RefusedBlock};

use crate::files::copy::{Version, copy_chain};
use crate::files::{self, Error, Kind, Layout};
use crate::network::{Program, Programs};

/// How long a program may take to print its version. Some systems scan a new program first.
const VERSION_LIMIT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnProgram {
    pub program: Program,
    pub version: Version,
    /// A block that the checkpoint has.
    pub since: BlockHash,
    dir: Arc<ProgramDir>,
}

/// Dropping it removes the program from the network's directory.
#[derive(Debug, PartialEq, Eq)]
struct ProgramDir(PathBuf);

impl OwnProgram {
    /// Leaves a `tally` or a `node` for the next restart of a node.
    pub fn offer(layout: &Layout, node: &str, file: &Path) -> Result<(), Error> {
        let file = files::real_path(file).map_err(Error::named_file("find the program", file))?;
        let name = if is_tally(&file)? { TALLY } else { "node" };

        let dir = layout.offered_program(node);
        files::remove_all(&dir)?;
        files::make_private_directory(&layout.programs())?;
        files::make_private_directory(&dir)?;

        let link = dir.join(format!("{name}{EXE_SUFFIX}"));
        fs::hard_link(&file, &link).or_else(|_| copy_with_time(&file, &link)).map_err(Error::file("write", &link))
    }

    /// Takes the program that was offered for a node.
    pub fn accept(layout: &Layout, node: &str, since: BlockHash) -> Result<OwnProgram, Error> {
        // The node's last program may still run, so each gets a directory of its own.
        let number = getrandom::u32().map_err(Error::system("get random numbers"))?;
        let dir = layout.programs().join(format!("{node}.{number:08x}"));
        replace_file(&layout.offered_program(node), &dir).map_err(Error::file("write", &dir))?;

        let tally = dir.join(format!("{TALLY}{EXE_SUFFIX}"));
        let program =
            if tally.exists() { Programs::within(&tally).node } else { dir.join(format!("node{EXE_SUFFIX}")).into() };
        Ok(OwnProgram { version: program.version()?, program, since, dir: Arc::new(ProgramDir(dir)) })
    }
}

impl Drop for ProgramDir {
    fn drop(&mut self) {
        // If this fails, the end of the network removes it.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Asks the program, because its file can have any name.
fn is_tally(file: &Path) -> Result<bool, Error> {
    let program = Program::from(file.to_owned());
    let mut command = program.command();
    command.arg("--version").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| explain(file, error)).map_err(program.start_error())?;

    if tally_process::waiting::until(VERSION_LIMIT, Duration::from_millis(5), || child.try_wait().ok().flatten())
        .is_none()
    {
        super::end_child(&mut child, Duration::ZERO);
        return Err(Error::new(
            Kind::ProgramFailed,
            format!("{} is not a tally or a node: it does not answer --version", file.display()),
        ));
    }

    let mut name = [0; TALLY.len()];
    Ok(child.stdout.is_some_and(|mut output| output.read_exact(&mut name).is_ok()) && name == TALLY.as_bytes())
}

/// Names the cause where the system's error misleads. The file exists, so "not found" means its interpreter.
fn explain(file: &Path, error: io::Error) -> io::Error {
    if file.is_dir() {
        io::Error::other("it is a directory")
    } else if error.kind() == io::ErrorKind::NotFound {
        io::Error::other(
            "its interpreter is missing; if it is a script, check its first line, also for Windows line ends",
        )
    } else {
        error
    }
}

/// The copy has the same [`Version`], by which nodes with the same program are recognised.
fn copy_with_time(from: &Path, to: &Path) -> io::Result<()> {
    let metadata = fs::metadata(from)?;
    let mut copy = fs::File::create(to)?;
    io::copy(&mut fs::File::open(from)?, &mut copy)?;
    copy.set_modified(metadata.modified()?)?;
    copy.set_permissions(metadata.permissions())
}

/// Copies the chain of a stopped node. A checkpoint is complete, or there is none.
pub(super) fn make_checkpoint(layout: &Layout, node: &str) -> Result<(), Error> {
    layout.check()?;
    layout.require_in_place()?;

    let data = layout.node_dir(node);
    let checkpoint = layout.checkpoint(node);
    let unfinished = checkpoint.with_extension("new");
    files::remove_all(&unfinished)?;

    let copy = || {
        create_directory(&unfinished)?;
        copy_chain(&data, &unfinished)?;
        fs::write(unfinished.join(REFUSED_FILE), serde_json::to_vec(&RefusedBlock::read_all(&data))?)?;
        replace_file(&unfinished, &checkpoint)
    };
    copy().map_err(Error::file("write", &checkpoint)).inspect_err(|_| drop(files::remove_all(&unfinished)))
}

/// Returns a stopped node to its checkpoint, if it has one. After an interruption, the next call does the rest.
pub(crate) fn restore_checkpoint(layout: &Layout, node: &str) -> Result<(), Error> {
    let checkpoint = layout.checkpoint(node);
    // We never make it as a link, and would empty the link's target.
    if !checkpoint.is_dir() || checkpoint.is_symlink() {
        return Ok(());
    }
    layout.check()?;
    layout.require_in_place()?;

    let data = layout.node_dir(node);
    // The program may have marked its own index as damaged.
    files::remove_if_there(&data.join("rebuild-index"))?;
    for entry in list_directory(&checkpoint).map_err(Error::file("read", &checkpoint))? {
        let path = data.join(entry.file_name());
        files::remove_all(&path)?;
        replace_file(&entry.path(), &path).map_err(Error::file("write", &path))?;
    }
    files::remove_all(&checkpoint)
}
