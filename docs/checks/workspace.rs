//! The repository as files: its root, its text files, its crates.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// The project's entries in the root, apart from hidden ones. Without git, they tell its files from the reader's.
const TOP_LEVEL: &str = "ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md Cargo.lock Cargo.toml LICENSE-APACHE \
    LICENSE-MIT README.md SECURITY.md benches clippy.toml deny.toml docs examples fuzz miner node packaging python \
    rust-toolchain.toml rustfmt.toml shared tally testnet tests wallet";

/// Folders that our programs and scripts fill, and the fuzzer's inputs.
const NO_SOURCE: [&str; 6] = ["docs/book", "testnet/data", "fuzz/corpus", "target", "testnet-data", "node_modules"];

/// One of these files marks a folder as a tool's own: an environment of Python, or a build directory.
const MARKS_OF_TOOLS: [&str; 3] = ["pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"];

#[derive(Debug, Clone)]
pub struct SourceFile {
    /// Path from the root, with `/` between folders.
    pub path: String,
    pub text: String,
}

/// The lines that begin the unit tests at the end of a Rust file.
pub const UNIT_TESTS: &str = "#[cfg(test)]\nmod tests {\n";

impl SourceFile {
    /// This file up to its unit tests. Nothing is left of a file that belongs to the tests.
    pub fn without_tests(&self) -> SourceFile {
        let is_test = self.path.split('/').any(|part| part == "tests" || part == "tests.rs");
        let end = if is_test { 0 } else { self.text.find(UNIT_TESTS).unwrap_or(self.text.len()) };
        SourceFile { path: self.path.clone(), text: self.text[..end].to_owned() }
    }
}

/// The root of the repository: the folder above `docs`.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("docs has a parent folder").to_path_buf()
}

/// Reads a file by its path from the root.
///
/// # Panics
/// When the file is missing or not UTF-8.
pub fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Every file of the project below `folder` ("" is the root) whose extension is one of `extensions`, sorted by path.
///
/// # Panics
/// When a folder cannot be read or a file is not UTF-8.
pub fn files(folder: &str, extensions: &[&str]) -> Vec<SourceFile> {
    static PATHS: LazyLock<Vec<String>> = LazyLock::new(|| project_paths(&root()));
    assert!(root().join(folder).is_dir(), "the folder {folder} does not exist");

    let has_extension =
        |path: &Path| path.extension().is_some_and(|found| extensions.iter().any(|name| found == *name));
    let chosen = PATHS.iter().filter(|path| Path::new(path).starts_with(folder) && has_extension(Path::new(path)));
    chosen.map(|path| SourceFile { path: path.clone(), text: read(path) }).collect()
}

/// Every Rust file of the project.
///
/// # Panics
/// When it finds so few that a check of them would prove nothing.
pub fn rust_files() -> Vec<SourceFile> {
    let files = files("", &["rs"]);
    assert!(files.len() > 20, "the walk over the repository found {} files", files.len());
    files
}

/// The sorted paths of the project's files in a clone or an unpacked archive, without hidden folders.
///
/// In a clone, a file belongs to the project after `git add`.
pub fn project_paths(root: &Path) -> Vec<String> {
    let mut paths = Vec::new();
    for name in TOP_LEVEL.split(' ') {
        collect(root, name, &mut paths);
    }
    paths.sort();

    if let Some(index) = git_index(root) {
        let tracked: BTreeSet<String> = index.into_iter().map(|entry| entry.path).collect();
        paths.retain(|path| tracked.contains(path));
    }
    paths
}

fn collect(root: &Path, path: &str, found: &mut Vec<String>) {
    let place = root.join(path);
    let Ok(kind) = place.symlink_metadata() else { return };
    let name = path.rsplit('/').next().unwrap_or(path);

    // macOS keeps a file's attributes in `._NAME` on some drives.
    if kind.is_file() && !name.starts_with("._") {
        found.push(path.to_owned());
    }

    let has_no_source = NO_SOURCE.iter().any(|folder| Path::new(path).ends_with(folder));
    let is_of_a_tool = || MARKS_OF_TOOLS.iter().any(|mark| place.join(mark).exists());
    if kind.is_dir() && !name.starts_with('.') && !has_no_source && !is_of_a_tool() {
        let entries = match fs::read_dir(&place) {
            // Such a folder is somebody else's.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => return,
            entries => entries.unwrap_or_else(|error| panic!("{}: {error}", place.display())),
        };
        for entry in entries {
            let entry = entry.expect("a folder of the repository can be listed");
            collect(root, &format!("{path}/{}", entry.file_name().to_string_lossy()), found);
        }
    }
}

/// A file that git tracks.
#[derive(Debug)]
pub struct IndexEntry {
    pub path: String,
    pub is_link: bool,
}

/// The files that git tracks. `None` in an archive, or if git is missing or fails.
pub fn git_index(root: &Path) -> Option<Vec<IndexEntry>> {
    let mut git = Command::new("git");
    // With an explicit directory, git also reads a clone that belongs to another user, and never one above an archive.
    git.args(["--git-dir=.git", "ls-files", "--stage", "-z"]).current_dir(root).env_remove("GIT_INDEX_FILE");
    let output = git.output().ok().filter(|output| output.status.success() && !output.stdout.is_empty())?;

    let text = String::from_utf8_lossy(&output.stdout);
    let entries = text.split_terminator('\0').filter_map(|entry| entry.split_once('\t'));
    Some(
        entries
            .map(|(mode, path)| IndexEntry { path: path.to_owned(), is_link: mode.starts_with("120000 ") })
            .collect(),
    )
}

/// The folders of the workspace's members, as the root manifest lists them.
///
/// # Panics
/// When the root manifest has no list of members.
pub fn members() -> Vec<String> {
    let manifest: toml::Table = read("Cargo.toml").parse().expect("Cargo.toml is TOML");
    let members = manifest["workspace"]["members"].as_array().expect("workspace.members is a list");
    members.iter().map(|member| member.as_str().expect("a member is a path").to_owned()).collect()
}
