//! The other programs of Tallystick. They are in the same directory, or part of this program: `tally` contains all of
//! them and starts itself. A program that only uses this library looks for `tally`.

mod kept;

use std::env::consts::EXE_SUFFIX;
use std::ffi::OsStr;
use std::path::{self, Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::{env, fs, io};

use tally_local::cargo_layout::profile_directory;
use tally_local::launch::without_settings;
use tally_process::shell;
use tally_process::tally::{self, PROGRAMS, TALLY};
use tally_process::threads;

use crate::files::copy::Version;
use crate::files::{self, Error, Kind};
use kept::Kept;

/// When Cargo runs a test or an example, it adds the directory of the programs to the library path. On Windows, that is
/// the `PATH`.
const LIBRARY_PATHS: [&str; 2] = ["DYLD_FALLBACK_LIBRARY_PATH", "LD_LIBRARY_PATH"];

#[derive(Clone, Debug)]
pub struct Program {
    path: PathBuf,
    /// The words with which `tally` chooses a program. They come before the program's own arguments.
    words: Vec<&'static str>,
    kept: Option<Arc<Kept>>,
}

impl PartialEq for Program {
    fn eq(&self, other: &Program) -> bool {
        self.path == other.path && self.words == other.words
    }
}

impl Eq for Program {}

impl From<PathBuf> for Program {
    fn from(path: PathBuf) -> Program {
        Program { path, words: Vec::new(), kept: None }
    }
}

impl Program {
    /// A command that starts the program, without arguments and without the user's `TALLY_…` settings.
    pub fn command(&self) -> Command {
        let mut command = self.command_with_settings();
        without_settings(&mut command);
        command
    }

    /// The same in a network's directory. The directory in which the network was started may be deleted.
    pub fn command_in(&self, dir: &Path) -> Command {
        let file = self.file();
        // A name alone is looked up on the `PATH`.
        let absolute = path::absolute(&file).ok().filter(|_| file.components().count() > 1);

        let mut command = Command::new(absolute.unwrap_or(file));
        without_settings(&mut command).args(&self.words).current_dir(dir);
        command
    }

    pub fn command_with_settings(&self) -> Command {
        let mut command = Command::new(self.file());
        command.args(&self.words);
        command
    }

    /// Tells this build from others.
    pub fn version(&self) -> Result<Version, Error> {
        fs::metadata(self.file()).map(Version::from).map_err(self.start_error())
    }

    fn file(&self) -> PathBuf {
        self.kept.as_ref().map_or_else(|| self.path.clone(), |kept| kept.locate(&self.path))
    }

    /// The start of its command line for a shell, in the shortest form that works in the current directory.
    pub fn typed(&self) -> String {
        let Some(name) = self.words.last() else {
            return shortest(&self.path);
        };
        // A copy of `tally` or a link to it with a program's name behaves as that program.
        let file = format!("{name}{EXE_SUFFIX}");
        if is_on_path(&file, &self.path) {
            return (*name).to_owned();
        }
        let is_named = self.path.file_name().is_some_and(|own| own == file.as_str());
        let words = if is_named { &[] } else { &self.words[..] };
        words.iter().fold(shortest(&self.path), |text, word| format!("{text} {word}"))
    }

    /// For `map_err`: the program could not be started.
    pub fn start_error(&self) -> impl FnOnce(io::Error) -> Error + use<> {
        let path = self.path.clone();
        move |source| Error::Start { path, source: threads::explain(source) }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Programs {
    pub node: Program,
    pub wallet: Program,
    pub testnet: Program,
    /// Only some commands need it, see [`Programs::miner`].
    pub miner: Program,
}

impl Programs {
    /// Finds the programs in this one, beside it, in the Cargo build that it belongs to, or on the `PATH`.
    pub fn find() -> Result<Programs, Error> {
        let own = own_path()?;
        if tally::is_this_process() {
            return Ok(Programs::within(&own));
        }

        let search_path = env::var_os("PATH").unwrap_or_default();
        let library_path = LIBRARY_PATHS.into_iter().find_map(env::var_os).unwrap_or_default();
        Programs::find_for(&own, &search_path, &library_path)
    }

    fn find_for(own: &Path, search_path: &OsStr, library_path: &OsStr) -> Result<Programs, Error> {
        let dir = own.parent().unwrap_or(Path::new(""));
        let beside = Programs::find_in(dir);
        // The separate `testnet` program must not mix its own version with that of another installation.
        if beside.is_ok() || own.file_stem().is_some_and(|name| name == "testnet") {
            return beside;
        }

        let mut dirs = vec![dir.to_owned()];
        if let Some(profile) = profile_directory(own) {
            // With a separate `build.build-dir`, only the library path leads from a test to the target directory.
            let in_target = env::split_paths(library_path).filter(|dir| dir.file_name() == profile.file_name());
            let profiles = Vec::from_iter(in_target.filter(|dir| dir != profile).chain([profile.to_owned()]));
            dirs.extend(profiles.iter().cloned());
            // `./testnet/up` always fills `release`.
            dirs.extend(profiles.iter().map(|dir| dir.with_file_name("release")));
        }
        dirs.extend(env::split_paths(search_path).filter_map(|dir| path::absolute(dir).ok()));

        let found = dirs.iter().map(|dir| dir.join(format!("{TALLY}{EXE_SUFFIX}"))).find(|path| path.is_file());
        found.map(|path| Programs::within(&path)).ok_or_else(|| {
            Error::new(
                Kind::ProgramFailed,
                format!("the program `tally` is neither beside {} nor on the PATH", own.display()),
            )
            .with_hint("install it, or run `cargo build --bin tally` in Tallystick and add target/debug to the PATH")
        })
    }

    pub fn find_in(dir: &Path) -> Result<Programs, Error> {
        let path = |name: &str| dir.join(format!("{name}{EXE_SUFFIX}"));
        let find = |name: &'static str| {
            let path = path(name);
            if path.is_file() { Ok(Program::from(path)) } else { Err(Error::MissingProgram { name, path }) }
        };
        let (testnet, miner) = (path("testnet").into(), path("miner").into());
        Ok(Programs { node: find("node")?, wallet: find("wallet")?, testnet, miner })
    }

    /// The same programs, even after a build has replaced their files. They are then copied into `dir`.
    pub fn keep(mut self, dir: PathBuf) -> Programs {
        let all = [&mut self.node, &mut self.wallet, &mut self.testnet, &mut self.miner];
        let kept = Arc::new(Kept::open(&all.each_ref().map(|program| &program.path), dir));
        for program in all {
            program.kept = Some(Arc::clone(&kept));
        }
        self
    }

    pub(crate) fn within(path: &Path) -> Programs {
        // With a program's name, `tally` behaves as that program unless the first word is `tally`.
        let is_renamed = path.file_stem().and_then(|name| name.to_str()).is_some_and(|name| PROGRAMS.contains(&name));
        let part = |name| {
            let words = if is_renamed { vec![TALLY, name] } else { vec![name] };
            Program { path: path.to_owned(), words, kept: None }
        };
        Programs { node: part("node"), wallet: part("wallet"), testnet: part("testnet"), miner: part("miner") }
    }

    pub fn miner(&self) -> Result<&Program, Error> {
        let missing = || Error::MissingProgram { name: "miner", path: self.miner.path.clone() };
        if self.miner.path.is_file() { Ok(&self.miner) } else { Err(missing()) }
    }
}

/// Whether a shell finds this program by its name alone.
fn is_on_path(name: &str, program: &Path) -> bool {
    let paths = env::var_os("PATH").unwrap_or_default();
    let found = env::split_paths(&paths).map(|dir| dir.join(name)).find(|path| path.is_file());
    let real = |path: &Path| path.canonicalize().ok();
    found.is_some_and(|found| real(&found).is_some_and(|found| real(program) == Some(found)))
}

/// The name of a program if that is enough for a shell, or else its shortest path.
fn shortest(path: &Path) -> String {
    if let Some(name) = path.file_name().and_then(|name| name.to_str()).filter(|name| is_on_path(name, path)) {
        return shell::word(name);
    }
    let here = env::current_dir().unwrap_or_default();
    match path.strip_prefix(&here) {
        Ok(below) if below.components().count() > 1 => shell::word(below),
        Ok(below) => shell::word(Path::new(".").join(below)),
        Err(_) => shell::word(path),
    }
}

/// This program, to start it again.
pub fn this() -> Result<Program, Error> {
    let own = own_path()?;
    Ok(if tally::is_this_process() { Programs::within(&own).testnet } else { own.into() })
}

/// The path of this program. Some systems return the path of the link that started it.
fn own_path() -> Result<PathBuf, Error> {
    let own = env::current_exe().map_err(Error::file("find", "the running program"))?;
    if own.is_symlink() { files::real_path(&own).map_err(Error::file("find", own)) } else { Ok(own) }
}

#[cfg(test)]
mod tests;
