//! A whole network in one file: `testnet save` writes it, `testnet up --from` continues from it, and
//! `testnet restore` goes back to it.
//!
//! The file is a tar archive that is compressed with gzip, so other programs can look into it. What belongs to one
//! machine or one run stays out: ports, process ids, cookies, logs, and the token of the control room. [`belongs`] is
//! asked again when a file is unpacked, so nothing can come out that could not go in.
//!
//! Some browsers decompress what they download, and people pack such a file again. Then the entries have another order,
//! a directory of their own, and files of the operating system beside them ([`is_clutter`]).

mod archive;
pub mod replacement;
pub mod restore;
pub mod staging;
mod stores;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::ControlFlow;
use std::path::{Component, Path, PathBuf};

use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use tally_present::date::utc;
use tally_process::files::{NewFile, beside, is_clutter, list_directory};
use tally_process::shell;
use tally_process::system::OpenOptionsExt;
use tally_rpc::methods::MAX_CLOCK_AHEAD_SECONDS;
use tally_testnet_core::topology::node_name;
use tar::{Builder, Entry, Header, HeaderMode};

use self::staging::{RESTORING, Staging, UNPACKING, Unpacked};
use self::stores::check_stores;
use super::leftovers::DELETING;
use super::people::{self, parse_name};
use super::{MAX_DELAY, MAX_RATE, Program, Settings, leftovers, rules, since_epoch, wallets};
use crate::files::node_files::{self, Handling};
use crate::files::{self, ATTACKER, Error, FIRST_OWNERS, Kind, Layout};

/// A [`Head`]. It is the first entry, unless somebody packed the archive again.
const HEAD: &str = "tallystick-network.json";

/// Raise this when older programs cannot continue a newer file. Format 2 has added contracts, and 3 the dates of blocks.
const FORMAT: u32 = 3;

const MAX_HEAD_BYTES: u64 = 64 << 10;

/// What the controls of a running network have set, and no other file of it holds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Conditions {
    /// The date of the nodes, in seconds since 1970.
    pub date: u64,
    /// Links that are cut: the node that dials, and the other, counted from 0.
    pub cut: Vec<(usize, usize)>,
    /// Links that are slow: the same two nodes, and how many seconds messages take.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub slow: Vec<(usize, usize, f64)>,
    /// The hash rate of each node in H/s. Empty for a network that was stopped: then `settings.json` has their sum.
    pub hashrates: Vec<f64>,
    /// The share of their hash rates at which all miners work.
    pub speed: f64,
}

impl Conditions {
    /// The conditions under which the next `up` would start the network.
    pub(crate) fn of_stopped(settings: &Settings) -> Conditions {
        let date = date(settings.clock_ahead_seconds);
        Conditions { date, cut: Vec::new(), slow: Vec::new(), hashrates: Vec::new(), speed: 1.0 }
    }

    /// The same with the links and miners of a restore, which wait for that `up`.
    pub fn of_next_start(layout: &Layout, settings: &Settings) -> Conditions {
        let usual = Conditions::of_stopped(settings);
        Conditions { date: usual.date, ..replacement::conditions(layout).unwrap_or(usual) }
    }

    /// How far its date is ahead of the machine's clock.
    fn ahead_seconds(&self) -> u32 {
        u32::try_from(self.date.saturating_sub(date(0))).unwrap_or(u32::MAX)
    }

    /// Returns what no network can have, or cannot have on this machine.
    fn mistake(&self) -> Option<String> {
        let delays = 0.0..=MAX_DELAY.as_secs_f64();
        if self.ahead_seconds() > MAX_CLOCK_AHEAD_SECONDS {
            let [its, ours] = [self.date, date(0)].map(|date| utc(u32::try_from(date).unwrap_or(u32::MAX)));
            return Some(format!(
                "its date is {its}, more than ten years ahead of this machine's clock, {ours}: is the clock right?"
            ));
        }
        if !(0.0..=1.0).contains(&self.speed) {
            return Some(format!("the speed of its miners is {}, not 0 to 1", self.speed));
        }
        if let Some(rate) = self.hashrates.iter().find(|rate| !(0.0..=MAX_RATE).contains(*rate)) {
            return Some(format!("a miner has {rate} hashes a second, not 0 to {MAX_RATE:e}"));
        }
        let (_, _, delay) = self.slow.iter().find(|(.., delay)| !delays.contains(delay))?;
        Some(format!("a link takes {delay} seconds, not 0 to {}", delays.end()))
    }
}

/// The date of nodes that are this far ahead of the machine's clock.
pub fn date(ahead_seconds: u32) -> u64 {
    since_epoch().as_secs().saturating_add(ahead_seconds.into())
}

#[derive(Serialize, Deserialize)]
struct Head {
    format: u32,
    /// The version of the program that wrote the file.
    program: String,
    #[serde(flatten)]
    conditions: Conditions,
}

/// The owners of all wallets in the directory: those whose wallets are saved, and the others. A wallet that somebody
/// brought along stays out: its words may guard other money too.
fn owners(layout: &Layout) -> Result<(Vec<String>, Vec<String>), Error> {
    let (added, network) = (people::added(layout)?, rules::load(layout)?.name);
    let is_made_here = |name: &String| match added.iter().find(|(added, _)| added == name) {
        Some((_, added)) => added.is_made_here,
        None => people::is_reserved(name) || (parse_name(name).is_ok() && wallets::is_made_for(layout, name, &network)),
    };
    Ok(wallets::owners(layout)?.into_iter().partition(is_made_here))
}

/// The people whose own wallets are not saved.
pub fn left_out(layout: &Layout) -> Result<Vec<String>, Error> {
    owners(layout).map(|(_, others)| others)
}

/// The state files of swaps and channels. Their owners choose the names.
fn contracts(layout: &Layout) -> Result<Vec<PathBuf>, Error> {
    let files = layout.names()?.into_iter().filter(|name| may_be_contract(name)).map(|name| layout.dir().join(name));
    Ok(files.filter(|path| is_contract(path)).collect())
}

/// Whether this may be the name of a contract, and not of a file that the network uses itself.
fn may_be_contract(name: &str) -> bool {
    const ENDINGS: [&str; 7] = [".gz", ".html", ".key", ".lock", ".log", ".toml", ".person.json"];
    const FILES: [&str; 8] = [
        "attack.json",
        "chain.json",
        "class.json",
        "control.json",
        "pace.json",
        "room.json",
        "settings.json",
        "state.json",
    ];
    const DIRECTORIES: [&str; 6] = [ATTACKER, "channels", "running-programs", UNPACKING, RESTORING, DELETING];
    // Some systems do not distinguish capital letters, or ignore a dot at the end.
    let small = name.to_lowercase();
    let is_plain = |letter: char| letter.is_alphanumeric() || "._- ".contains(letter);
    !name.is_empty()
        && name.chars().all(is_plain)
        && !name.starts_with('.')
        && !name.ends_with(['.', ' '])
        && !ENDINGS.iter().any(|ending| small.ends_with(ending))
        && !FILES.contains(&&*small)
        && !DIRECTORIES.contains(&&*small)
        && !is_node(&small)
}

fn is_contract(path: &Path) -> bool {
    /// Only the keys, because another program's file would take many times its size as a `Value`.
    type Object = BTreeMap<String, IgnoredAny>;

    #[derive(Deserialize)]
    struct State {
        side: Option<String>,
        channel: Option<Object>,
        role: Option<String>,
        offer: Option<Object>,
    }

    let is_state = |state: State| state.side.and(state.channel).or(state.role.and(state.offer)).is_some();
    path.is_file() && files::json_in(path).is_some_and(is_state)
}

/// Fails if a file would be replaced that is not a saved network.
pub fn refuse_to_replace(path: &Path) -> Result<(), Error> {
    let may_replace = !path.exists() || find_head(path).is_ok();
    if may_replace { Ok(()) } else { Err(Error::NotReplaced { path: path.to_owned() }) }
}

/// Fails if [`save`] would refuse the network. Its nodes may still run.
pub(crate) fn check_saveable(layout: &Layout) -> Result<(), Error> {
    layout.check()?;
    refuse_unchecked_chains(layout, &Settings::of_existing(layout)?)?;
    owners(layout).map(drop)
}

/// Another machine would trust whatever a program of the user has stored.
fn refuse_unchecked_chains(layout: &Layout, settings: &Settings) -> Result<(), Error> {
    let mut names = (0..settings.nodes.into()).map(node_name);
    let Some(name) = names.find(|name| layout.checkpoint(name).exists()) else { return Ok(()) };

    let hint = format!("`testnet restart {name}` or the next `testnet up` returns it to the usual program");
    Err(Error::new(Kind::Conflict, format!("cannot save the chain of {name}, because your program wrote it"))
        .with_hint(&hint))
}

/// Saves a network whose nodes do not run. `go_on` is asked before each file. The new file is complete, or there is
/// none.
pub fn save(
    layout: &Layout,
    conditions: &Conditions,
    path: &Path,
    go_on: &dyn Fn() -> Result<(), Error>,
) -> Result<(), Error> {
    let settings = Settings::of_existing(layout)?;
    refuse_unchecked_chains(layout, &settings)?;

    let mut inside = vec![layout.network_file(), layout.settings(), layout.channels(), layout.class()];
    for name in owners(layout)?.0 {
        inside.extend(wallets::SAVED.map(|ending| beside(&layout.wallet(&name), ending)));
        inside.extend([layout.wallet(&name), people::file_of(layout, &name)]);
    }
    for node in (0..settings.nodes.into()).map(|index| layout.node_dir(&node_name(index))) {
        inside.extend(node_files::names(Handling::Saved).map(|name| node.join(name)));
    }
    let contracts = contracts(layout)?;
    inside.extend_from_slice(&contracts);
    let cannot_write = || Error::file("write", path);
    // It contains wallets, so only its owner may read it.
    let new = NewFile::create_among_others(path).map_err(cannot_write())?;
    let mut archive = Builder::new(GzEncoder::new(new, Compression::fast()));
    // Without the names and the clock of this machine's user.
    archive.mode(HeaderMode::Deterministic);
    let head = Head { format: FORMAT, program: env!("CARGO_PKG_VERSION").to_owned(), conditions: conditions.clone() };
    let head = files::json(&head)? + "\n";
    let mut header = Header::new_gnu();
    header.set_size(head.len() as u64);
    header.set_mode(0o600);
    archive.append_data(&mut header, HEAD, head.as_bytes()).map_err(cannot_write())?;
    while let Some(next) = inside.pop() {
        go_on()?;
        if next.is_dir() {
            let entries = list_directory(&next);
            inside.extend(entries.map_err(Error::file("read", &next))?.into_iter().map(|entry| entry.path()));
            continue;
        }
        let name = next.strip_prefix(layout.dir()).unwrap_or(&next);
        match File::open(&next) {
            Ok(mut file) if belongs(name) || contracts.contains(&next) => {
                append_file(&mut archive, name, &mut file).map_err(cannot_write())?
            }
            Ok(_) => {}
            // A node that has never been stopped has no mempool file yet, for example.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(Error::file("read", &next)(error)),
        }
    }
    let new = archive.into_inner().and_then(GzEncoder::finish).map_err(cannot_write())?;
    new.finish().map_err(cannot_write())
}

/// Adds a file to the archive. `tar -x` gives it the mode of its entry, so a file that may have a secret gets a private one.
fn append_file(archive: &mut Builder<impl Write>, name: &Path, file: &mut File) -> io::Result<()> {
    // The chain is public. Only this call leaves out the holes of an index, and it chooses the mode itself.
    if name.parent().and_then(|dir| dir.iter().next()?.to_str()).is_some_and(is_node) {
        return archive.append_file(name, file);
    }

    let metadata = file.metadata()?;
    let mut header = Header::new_gnu();
    header.set_metadata_in_mode(&metadata, HeaderMode::Deterministic);
    header.set_mode(0o600);
    // A wallet's command may append to the file in the meantime.
    archive.append_data(&mut header, name, file.take(metadata.len()))
}

/// Whether a saved network may contain a file of this name. The path is relative to the network's directory.
fn belongs(path: &Path) -> bool {
    // No other letters: some have a meaning on other systems.
    let is_plain = |name: &&str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    let parts = path.components().map(|part| match part {
        Component::Normal(name) => name.to_str().filter(is_plain),
        _ => None,
    });
    let Some(parts) = parts.collect::<Option<Vec<&str>>>() else {
        return false;
    };
    let is_person = |name: &str| FIRST_OWNERS.contains(&name) || parse_name(name).is_ok();
    match parts[..] {
        ["network.toml" | "settings.json" | "class.json"] => true,
        [file] => {
            let wallet = wallets::SAVED.iter().find_map(|ending| file.strip_suffix(ending)).unwrap_or(file);
            people::name_in(file).is_some() || wallet.strip_suffix(".wallet").is_some_and(is_person)
        }
        ["channels", _, "payer" | "receiver"] => true,
        [node, file] => is_node(node) && node_files::handling_of(file, false) == Some(Handling::Saved),
        [node, dir, ..] => is_node(node) && node_files::handling_of(dir, true) == Some(Handling::Saved),
        [] => false,
    }
}

fn is_node(name: &str) -> bool {
    name.strip_prefix("node-").is_some_and(|number| number.parse::<u8>().is_ok())
}

/// Fails if the directory contains anything but the lock and our temporary files.
pub(crate) fn refuse_unless_empty(layout: &Layout) -> Result<(), Error> {
    match layout.find_file_except(&|name| leftovers::is_leftover(layout, name))? {
        Some(found) => Err(Error::NotEmpty { dir: layout.dir().to_owned(), found }),
        None => Ok(()),
    }
}

/// Puts a saved network into its new directory, which must be empty and locked. Everything is unpacked and checked
/// first, as for a restore.
pub fn unpack(
    path: &Path,
    layout: &Layout,
    node: &Program,
    go_on: impl Fn() -> Result<(), Error>,
) -> Result<(), Error> {
    let unpacked = Unpacked::new(layout)?;
    unpack_into(path, &unpacked, &go_on)?;

    // No old state is lost here, so a damaged store is left to its node, which reports it when it starts.
    check_stores(&unpacked, node)?;
    go_on()?;

    unpacked.sync()?;
    unpacked.commit(&[])?;
    replacement::finish(layout)
}

fn unpack_into(path: &Path, staging: &Staging, go_on: impl Fn() -> Result<(), Error>) -> Result<(), Error> {
    let bad = |error: io::Error| unreadable(path, &error);
    let (conditions, root) = find_head(path)?;
    if let Some(mistake) = conditions.mistake() {
        return Err(not_saved(path, mistake));
    }

    archive::walk(open(path)?, bad, |entry| {
        go_on()?;
        unpack_entry(path, entry, &root, staging, &go_on).map(ControlFlow::<()>::Continue)
    })?;

    check(path, &staging.files(), &conditions)?;
    files::save_json(&staging.conditions(), &conditions)
}

/// `root` is the directory in the archive that has all files.
fn unpack_entry<R: Read>(
    path: &Path,
    entry: &mut Entry<'_, R>,
    root: &Path,
    staging: &Staging,
    go_on: impl Fn() -> Result<(), Error>,
) -> Result<(), Error> {
    let full_name = entry.path().map_err(|error| unreadable(path, &error))?.into_owned();
    let name = full_name.strip_prefix(root).unwrap_or(&full_name);
    let kind = entry.header().entry_type();
    if kind.is_dir() || kind.is_pax_global_extensions() || name.iter().any(is_clutter) || name == Path::new(HEAD) {
        return Ok(());
    }

    let foreign = || not_saved(path, format!("{:?} does not belong into a network", name.display().to_string()));
    let is_known = belongs(name);
    if !(kind.is_file() || kind.is_gnu_sparse()) || !(is_known || name.to_str().is_some_and(may_be_contract)) {
        return Err(foreign());
    }
    // Other programs name the parts of a file with holes so: `tar` on Macs and Windows packs them.
    if full_name.to_string_lossy().contains("GNUSparseFile.") {
        return Err(not_saved(path, "its files were packed with holes. `tar --no-read-sparse` packs them whole"));
    }

    let to = staging.place_of(name);
    if write_entry(path, entry, &to, go_on)? < entry.size() {
        return Err(not_saved(path, "its end is missing"));
    }
    if is_known || is_contract(&to) { Ok(()) } else { Err(foreign()) }
}

/// Opens a saved network, compressed or not.
fn open(path: &Path) -> Result<Box<dyn Read>, Error> {
    const GZIP: &[u8] = &[0x1f, 0x8b];
    const ZIP: &[u8] = b"PK";
    const TAR: &[u8] = b"ustar";
    const TAR_AT: usize = 257;
    if path.is_dir() {
        let again = format!("tar -czf lesson.tar.gz -C {} .", shell::word(path));
        return Err(not_saved(
            path,
            format!("it is a directory. If it holds an unpacked one, `{again}` packs it again"),
        ));
    }
    let cannot_read = || Error::named_file("read", path);
    let mut file = BufReader::new(File::open(path).map_err(cannot_read())?);
    let start = file.fill_buf().map_err(cannot_read())?;
    if start.starts_with(GZIP) {
        return Ok(Box::new(MultiGzDecoder::new(file)));
    }
    if start.starts_with(ZIP) {
        return Err(not_saved(path, "it is a zip archive. Unpack it, and name what was in it"));
    }
    if start.get(TAR_AT..).is_none_or(|rest| !rest.starts_with(TAR)) {
        return Err(not_saved(path, "it is not an archive"));
    }
    // Without gzip there is no checksum, but the last two blocks of an archive are empty.
    let mut end = [0; 2 * 512];
    file.seek(SeekFrom::End(-1024)).and_then(|_| file.read_exact(&mut end)).map_err(cannot_read())?;
    if end.iter().any(|byte| *byte != 0) {
        return Err(not_saved(path, "its end is missing"));
    }
    file.rewind().map_err(cannot_read())?;
    Ok(Box::new(file))
}

/// Finds the head of a saved network, and the directory in the archive that has it and all other files.
fn find_head(path: &Path) -> Result<(Conditions, PathBuf), Error> {
    let bad = |error: io::Error| unreadable(path, &error);
    let found = archive::walk(open(path)?, bad, |entry| {
        let name = entry.path().map_err(bad)?.into_owned();
        if name.file_name() != Some(HEAD.as_ref()) {
            return Ok(ControlFlow::Continue(()));
        }
        Ok(ControlFlow::Break((read_head(path, entry)?, name.parent().unwrap_or(&name).to_owned())))
    })?;
    found.ok_or_else(|| not_saved(path, format!("it has no {HEAD}")))
}

fn read_head<R: Read>(path: &Path, entry: &mut Entry<'_, R>) -> Result<Conditions, Error> {
    #[derive(Deserialize)]
    struct Version {
        format: u32,
        program: String,
    }
    if entry.size() > MAX_HEAD_BYTES {
        return Err(not_saved(path, format!("its {HEAD} has more than {MAX_HEAD_BYTES} bytes")));
    }

    let mut text = String::new();
    entry.take(MAX_HEAD_BYTES).read_to_string(&mut text).map_err(|error| unreadable(path, &error))?;
    let version: Version = serde_json::from_str(&text).map_err(|error| not_saved(path, error))?;
    if !(1..=FORMAT).contains(&version.format) {
        return Err(Error::OtherFormat { path: path.to_owned(), program: version.program });
    }
    let head: Head = serde_json::from_str(&text).map_err(|error| not_saved(path, error))?;
    Ok(head.conditions)
}

/// Writes one file in pieces, because a chain may be larger than the memory, and returns its length. Pieces of zeros
/// become holes: the journal of a node's index has 64 MB of them.
fn write_entry(
    path: &Path,
    from: &mut impl Read,
    to: &Path,
    go_on: impl Fn() -> Result<(), Error>,
) -> Result<u64, Error> {
    let cannot_write = || Error::file("write", to);
    if let Some(dir) = to.parent() {
        files::make_private_directory(dir)?;
    }
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(to).map_err(cannot_write())?;
    let zeros = vec![0; 64 << 10];
    let mut piece = zeros.clone();
    let mut length = 0;
    loop {
        go_on()?;
        let read = from.read(&mut piece).map_err(|error| unreadable(path, &error))?;
        if read == 0 {
            return file.set_len(length).map(|()| length).map_err(cannot_write());
        }
        length += read as u64;
        let written = match piece[..read] == zeros[..read] {
            true => file.seek(SeekFrom::Start(length)).map(drop),
            false => file.write_all(&piece[..read]),
        };
        written.map_err(cannot_write())?;
    }
}

/// Reads the unpacked files that `up` needs, and sets the nodes' date.
fn check(path: &Path, dir: &Path, conditions: &Conditions) -> Result<(), Error> {
    // Its errors would advise to clean up a directory that is gone by then.
    let bad = |error: Error| not_saved(path, error);
    let layout = Layout::open(Some(dir)).map_err(bad)?;
    rules::load(&layout).map_err(bad)?;
    people::added(&layout).map_err(bad)?;
    let mut settings = Settings::load(&layout).map_err(bad)?.ok_or_else(|| not_saved(path, "it has no settings"))?;
    if let Some(name) = FIRST_OWNERS.into_iter().find(|name| !layout.wallet(name).is_file()) {
        return Err(not_saved(path, format!("the wallet of {name} is missing")));
    }
    // The date never moves back: blocks that are dated in the future would be refused.
    settings.clock_ahead_seconds = conditions.ahead_seconds();
    settings.save(&layout)
}

fn not_saved(path: &Path, reason: impl ToString) -> Error {
    Error::NotSaved { path: path.to_owned(), reason: reason.to_string() }
}

fn unreadable(path: &Path, error: &io::Error) -> Error {
    match error.kind() {
        ErrorKind::UnexpectedEof => not_saved(path, "its end is missing"),
        _ => not_saved(path, error),
    }
}

#[cfg(test)]
mod tests;
