//! Keeps a test away from the settings, the files and the testnets of the person who runs it.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Parser;
use tally_local::testnet::TESTNET_VARIABLE;
use tempfile::TempDir;

/// The only variables that a program inherits. The last two are for backtraces and coverage; it needs the others to run.
const INHERITED: [&str; 6] =
    ["PATH", "TMPDIR", "LD_LIBRARY_PATH", "DYLD_FALLBACK_LIBRARY_PATH", "RUST_BACKTRACE", "LLVM_PROFILE_FILE"];

thread_local! {
    /// Each test has a thread of its own, and the directory is deleted when that thread ends.
    static HOME: TempDir = TempDir::new().unwrap();
}

/// Every test starts our programs with this command, also through a shell or another program.
///
/// The program gets no `TALLY_…` variable, proxy or locale of the user. Its home and working directory is a temporary
/// one of this test. It looks for a testnet only in its working directory, and not above.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    HOME.with(|home| command_in(program, home.path()))
}

/// The same with a home and working directory that the caller has made. A thread of a pool must use this: it never ends,
/// so nobody would delete its directory.
pub fn command_in(program: impl AsRef<OsStr>, home: &Path) -> Command {
    let mut command = command_with_search(program, home);
    command.env(TESTNET_VARIABLE, "testnet-data");
    command
}

/// The same for a program that searches the parent directories for a testnet, as it does for a user. `home` must be in
/// a [`directory_below_no_testnet`].
pub fn command_with_search(program: impl AsRef<OsStr>, home: &Path) -> Command {
    let inherited = INHERITED.into_iter().filter_map(|name| Some((name, env::var_os(name)?)));

    let mut command = Command::new(program);
    command.env_clear().envs(inherited).env("HOME", home).current_dir(home);
    command
}

/// A temporary directory from which the search for a testnet finds nothing.
pub fn directory_below_no_testnet() -> TempDir {
    TempDir::new_in(place_below_no_testnet()).unwrap()
}

/// The usual place for temporary directories, unless somebody has a testnet there or above.
pub fn place_below_no_testnet() -> PathBuf {
    let has_testnet =
        |directory: &Path| ["testnet-data", "testnet/data"].iter().any(|name| directory.join(name).exists());
    let is_free = |place: &PathBuf| {
        tally_process::system::can_write(place)
            && place.canonicalize().is_ok_and(|real| !real.ancestors().any(has_testnet))
    };

    [env::temp_dir(), "/tmp".into(), "/var/tmp".into()].into_iter().find(is_free).unwrap_or_else(env::temp_dir)
}

/// Reads a command line that begins with the program's name. Options do not get values from the environment.
pub fn parse<C: Parser>(words: impl IntoIterator<Item = impl Into<OsString> + Clone>) -> Result<C, clap::Error> {
    let mut description = without_variables(C::command());
    let mut matches = description.try_get_matches_from_mut(words)?;
    C::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut description))
}

/// The description of a command line, in which no option has a variable.
pub fn without_variables(description: clap::Command) -> clap::Command {
    description.mut_args(|option| option.env(None::<&'static str>)).mut_subcommands(without_variables)
}
