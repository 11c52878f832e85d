//! Opens the store for all commands, and has those that need no running node. If the index is missing or damaged, it is
//! rebuilt from the block files, with a progress bar.

use std::fmt::Display;
use std::io::ErrorKind;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::{Args, Subcommand};
use serde::Serialize;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::{ChainStore, StoreError};
use tally_node_core::node::HaltCause;
use tally_node_store::damage::Failure;
use tally_node_store::directory::lock::{LockError, is_read_only};
use tally_node_store::directory::permissions::act_as_owner;
use tally_node_store::directory::{INDEX_DIRECTORY, is_node_file_name, temporary};
use tally_node_store::flat::FlatError;
use tally_node_store::index::records::OLD_VERSION;
use tally_node_store::open::catch_up::{CatchUpError, CaughtUp, catch_up};
use tally_node_store::open::identity::{belongs_to_node, inspect_genesis};
use tally_node_store::open::problem::{Gap, Irreplaceable, Problem};
use tally_node_store::open::shadow::Shadow;
use tally_node_store::repair::{CheckReport, ValidationError};
use tally_node_store::snapshot::{self, Head, SnapshotError};
use tally_node_store::{
    Decision, Inspection, LockedDirectory, Occasion, OpenError, Opened, SecondStore, Store, StoreConfig,
};
use tally_primitives::hash::{BlockHash, SetDigest, Txid};
use tally_primitives::units::{Amount, Height};
use tally_process::system::close_new_files;
use tally_process::{lines, shell, signals, system_manager};

use super::config::Location;
use super::config::settings::{LocationArgs, StoreArgs};
use super::{Bar, print_json, print_text, start_for_command};
use crate::driver::background::saved_txids;
use crate::machine::{self, CommandError, Result, clock};

/// Opens the store, and connects the blocks that it has not connected: the newest if a node was killed, or all if its
/// index was lost or damaged. In between it asks `go_on` whether to continue.
pub fn open_store(location: &Location, bar: &Bar, go_on: &dyn Fn() -> bool) -> Result<Store> {
    let store = open_logged(&LockedDirectory::lock(&location.store)?, &Occasion::Start, bar)?.store;
    connect_blocks(&store, location, bar, go_on)?;
    Ok(store)
}

/// As [`open_store`], for a node. After a kill, it connects the blocks while it runs and answers.
pub fn open_store_to_run(
    locked: &LockedDirectory<'_>,
    occasion: &Occasion,
    location: &Location,
    bar: &Bar,
    go_on: &dyn Fn() -> bool,
) -> Result<Store> {
    let opened = open_logged(locked, occasion, bar)?;
    if opened.rebuild.is_some_and(|problem| !matches!(problem, Problem::Unfinished(_))) {
        let CaughtUp { blocks, unusable, tip } = connect_blocks(&opened.store, location, bar, go_on)?;
        tracing::info!(height = tip.height.get(), blocks, unusable, "the index is rebuilt");
    }

    if let missing @ [(lowest, _), ..] = opened.store.missing_blocks()?.as_slice() {
        tracing::warn!(count = missing.len(), lowest = lowest.get(), "blocks are missing; asking peers for them");
    }
    Ok(opened.store)
}

pub fn open_with_bar(inspection: Inspection<'_>, bar: &Bar) -> Result<Opened, OpenError> {
    let opened = inspection.open(&|step, done, total| bar.set(step, done, total));
    bar.clear();
    opened
}

fn open_logged(locked: &LockedDirectory<'_>, occasion: &Occasion, bar: &Bar) -> Result<Opened> {
    let opened = open_with_bar(locked.inspect(occasion)?, bar)?;
    if let Some(problem) = &opened.rebuild {
        tracing::warn!(reason = problem.to_string(), "the index cannot be used; rebuilding it from the block files");
    }

    let recovered = opened.recovered;
    if recovered.cut_bytes > 0 || recovered.damaged_bytes > 0 {
        tracing::info!(
            cut = recovered.cut_bytes,
            damaged = recovered.damaged_bytes,
            "the last run left unfinished records in the block files; they are removed"
        );
    }
    Ok(opened)
}

/// How to open a closed store after it has failed. Fails if its files are not the cause.
pub fn occasion_after(config: &StoreConfig, failure: &Failure) -> Result<Occasion> {
    let index = config.directory.join(INDEX_DIRECTORY);
    match failure.cause {
        HaltCause::Refused => Err(refused(failure)),
        HaltCause::DamagedNewBlock | HaltCause::ReorgTooDeep => Ok(Occasion::Start),
        HaltCause::BlockedReorg => Ok(Occasion::Known(Problem::BlockedReorg(failure.reason.clone()))),
        HaltCause::Damaged => Ok(Occasion::Known(Problem::Damaged { index, what: failure.reason.clone() })),
        HaltCause::Unexplained => match LockedDirectory::lock(config)?.inspect(&Occasion::Doubt)?.decide()? {
            Decision::Rebuild(problem) | Decision::Stop(Irreplaceable { problem, .. }) => Ok(Occasion::Known(problem)),
            _ => Err(CommandError::failure(format!("{failure}; the index has no damage")).with_hint(NOT_DAMAGE)),
        },
    }
}

pub fn connect_blocks(store: &Store, location: &Location, bar: &Bar, go_on: &dyn Fn() -> bool) -> Result<CaughtUp> {
    let outcome = catch_up(store, &location.params, |done, total| {
        bar.set("connecting blocks", done, total);
        if go_on() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    bar.clear();
    outcome.map_err(|error| match error {
        CatchUpError::Chain(ChainError::Store(error @ StoreError::Io { .. })) => refused(error),
        CatchUpError::Chain(ChainError::Store(error)) => {
            CommandError::failure(error).with_hint("try again; `node check` shows whether the index is sound")
        }
        error => CommandError::failure(error),
    })
}

/// Prepares the process of a command that opens the store without a node: it may open as many files as a node, and
/// other users cannot read new files.
pub fn prepare_process() {
    close_new_files();
    machine::warn_if_address_space_is_limited();
    machine::raise_file_limit(0);
}

/// Fails if there is no chain in the data directory: opening the store would begin a new one, perhaps in a wrong
/// directory.
pub fn require_chain(location: &Location) -> Result<()> {
    let directory = location.data_dir().display();
    if !location.data_dir().exists() {
        return Err(CommandError::failure(format!("there is no data directory {directory}")));
    }
    if belongs_to_node(location.data_dir())? {
        return Ok(());
    }
    Err(CommandError::failure(format!("{directory} holds no chain"))
        .with_hint("give the data directory of a node with --data-dir"))
}

const ONLY_A_COPY: &str = "nothing is changed: a check converts only a temporary copy. Make room for it, or set TMPDIR";

/// The hint for errors of the system, such as a full disk.
const REFUSED: &str = "nothing is lost: make room on the disk, check its permissions, or raise the limits of open files, of their size and of threads (ulimit -n, -f and -u), and try again";

/// The hint for a failure that does not come from the store's files.
const NOT_DAMAGE: &str = "nothing is lost: try again. If it happens again, check this machine, and whether the program or the network's rules have changed";

/// The hint for a store that the node cannot repair.
pub(super) const BRING_BACK: &str = "nothing is changed: bring the file back, by mounting its disk or from a backup, and try again. If it is lost, `node reindex --from-scratch` sets the old data aside, and the node downloads the chain again";

pub(super) fn refused(failure: impl Display) -> CommandError {
    CommandError::failure(failure).with_hint(REFUSED)
}

/// What to do about an index that the block files cannot replace.
fn advice(Irreplaceable { problem, gap }: &Irreplaceable) -> &'static str {
    match (problem, gap) {
        (Problem::OtherEngine { .. }, _) => {
            "leave out --index-engine, TALLY_INDEX_ENGINE, and `index-engine` in the configuration file: the index keeps its engine"
        }
        (Problem::Reindex, Gap::DamagedBlock { .. }) => {
            "the old index stays. Run `node check --repair`, then start the node: it downloads the block again from a peer. If no peer has it, delete `index` in the data directory"
        }
        (Problem::Reindex, Gap::Pruned | Gap::Snapshot(_)) => {
            "`node check` shows whether the index is sound. `node reindex --from-scratch` sets the old data aside, and the node downloads the chain again"
        }
        (Problem::Marked { .. }, _) => {
            "nothing is changed: if you can bring the damaged file back, delete the mark and run `node check`. Otherwise `node reindex --from-scratch` sets the old data aside, and the node downloads the chain again"
        }
        (_, Gap::DamagedBlock { .. } | Gap::EndsEarly { .. }) => {
            "nothing is changed: bring the file back, by mounting its disk or from a backup, and try again. If it is lost, delete the node's files in `index` and run `node reindex`, which keeps the blocks below the damage. Or `node reindex --from-scratch` sets all old data aside"
        }
        _ => BRING_BACK,
    }
}

/// The error of a service that systemd keeps from its data directory. Only other settings help, and the unit names this exit
/// code, so that systemd does not start the service again.
fn kept_by_systemd(failure: &CommandError, path: &Path) -> CommandError {
    let is_file = path.file_name().and_then(|name| name.to_str()).is_some_and(is_node_file_name);
    let directory = path.parent().filter(|_| is_file).unwrap_or(path);
    let is_home = ["/home", "/root", "/run/user"].iter().any(|home| directory.starts_with(home));
    let lines = if is_home { "[Service], ProtectHome=no and" } else { "[Service] and" };
    CommandError::usage(&failure.message).with_hint(format!(
        "systemd lets this service write only to its own directory: make this one, give it to the service's user, and add the lines {lines} ReadWritePaths={} with `systemctl edit tally-node`",
        shell::word(directory)
    ))
}

/// What to do if the store cannot be opened.
impl From<OpenError> for CommandError {
    fn from(error: OpenError) -> Self {
        let failure = Self::failure(&error);
        let kept = match &error {
            OpenError::Lock(LockError::NotWritable { directory, .. }) => Some(directory),
            OpenError::Io { path, source, .. } if is_read_only(source) => Some(path),
            _ => None,
        };
        if let Some(path) = kept.filter(|_| system_manager::is_service()) {
            return kept_by_systemd(&failure, path);
        }
        match error {
            OpenError::Lock(LockError::InUse { .. }) => {
                failure.with_hint("stop that process, or give another --data-dir")
            }
            OpenError::Lock(LockError::NoLocks { .. }) => failure.with_hint(
                "this drive has no working file locks, as some network drives: give a directory on another one with --data-dir",
            ),
            OpenError::Lock(LockError::NotWritable { .. }) => failure.with_hint(
                "run the node as the directory's owner, or give another --data-dir; to look at it, node check is enough",
            ),
            OpenError::Lock(LockError::Io { .. })
            | OpenError::Flat(FlatError::Io { .. }) => failure.with_hint(REFUSED),
            OpenError::Store(error) => error.into(),
            OpenError::Irreplaceable(reason) => failure.with_hint(advice(&reason)),
            OpenError::DeadLink { .. } | OpenError::NotADirectory { .. } | OpenError::AbsentDisk { .. } => failure.with_hint(BRING_BACK),
            OpenError::ForeignEntry { path, .. } if path.ends_with("blobs") && path.is_dir() => failure.with_hint("nothing is changed: move your files out of it. If sled has made the index, the files with numbers as names must stay"),
            OpenError::ForeignEntry { .. } => failure.with_hint("nothing is changed: rename or move it, or give the index a directory of its own"),
            OpenError::SeveralEngines { .. } => failure.with_hint("nothing is changed: move the other database elsewhere, or run the node with the --index-engine of its own"),
            OpenError::HalfSetAside { .. } => failure.with_hint("make room, or check the permissions. The next command finishes the move, and the node begins at genesis"),
            OpenError::NoWorkingDirectory { .. } => failure.with_hint("nothing is lost: change to a directory that exists, and try again"),
            OpenError::Migration { .. } => failure.with_hint(REFUSED),
            OpenError::NewerIndex { .. } => failure.with_hint("nothing is lost: use the newer program that wrote it, or give another --data-dir"),
            OpenError::NoDirectorySync { .. } => failure.with_hint(
                "nothing is lost: move the directory from this shared folder to a local drive, or begin a new one with --index-engine redb",
            ),
            OpenError::NotANodes { .. } => failure.with_hint("give an empty directory with --data-dir"),
            OpenError::OtherChain { .. } => failure.with_hint("give another --data-dir for this network"),
            OpenError::Io { source, .. } if source.kind() == ErrorKind::StorageFull => failure.with_hint(REFUSED),
            OpenError::Io { .. } => failure.with_hint("check the path and its permissions, or give another --data-dir"),
            _ => failure,
        }
    }
}

impl From<StoreError> for CommandError {
    fn from(error: StoreError) -> Self {
        let failure = Self::failure(&error);
        if matches!(error, StoreError::Io { .. }) { failure.with_hint(REFUSED) } else { failure }
    }
}

#[derive(Debug, Args)]
pub struct CheckArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    #[command(flatten)]
    pub store: StoreArgs,
    /// Rebuild the index if it is damaged, and let the node download damaged blocks again
    #[arg(long)]
    pub repair: bool,
    /// Also verify every block against the consensus rules, with the reference validator; needs all blocks, and memory
    /// for the whole UTXO set
    #[arg(long)]
    pub rules: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Default, Serialize)]
struct Checked {
    /// Whether the store is sound, perhaps after a repair.
    ok: bool,
    problem: Option<String>,
    repaired: bool,
    tip: Option<BlockHash>,
    coins: u64,
    headers: u64,
    bodies: u64,
    /// Number of blocks that were damaged and have not come back.
    missing: usize,
    /// With `--rules`: the height up to which all blocks obey the rules.
    valid_height: Option<Height>,
    /// With `--rules`: the first block that breaks a rule.
    invalid_block: Option<InvalidBlock>,
    /// The transactions of the saved mempool. A local testnet records them when it goes back.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    mempool: Vec<Txid>,
    /// What to do about a problem that is not damage.
    #[serde(skip)]
    hint: Option<String>,
}

#[derive(Debug, Serialize)]
struct InvalidBlock {
    height: Height,
    hash: BlockHash,
    rule: &'static str,
}

const REPAIR: &str = "`node check --repair` rebuilds a damaged index; the node downloads damaged blocks again";

/// Reads and compares everything on disk, and repairs it with `--repair`. On a read-only disk it checks a copy.
pub fn check_store(args: &CheckArgs) -> Result<()> {
    let mut location = Location::resolve(&args.location)?.with_store(&args.store);
    if !args.repair {
        // Only a repair may change the engine.
        location.store.engine = None;
    }
    let bar = start_for_command(args.json)?;
    require_chain(&location)?;
    prepare_process();
    machine::leave_deleted_directory(location.data_dir());
    let _owner = act_as_owner(location.data_dir());
    remove_copies_when_interrupted();

    let mut outcome =
        if args.repair { check(&location.store, &location, args, &bar)? } else { check_only(&location, args, &bar)? };
    bar.clear();
    if args.json {
        outcome.mempool = saved_txids(location.data_dir(), location.params.genesis_hash());
        print_json(&outcome)?;
    } else if outcome.ok {
        // A check that fails has counted nothing, and its zeros would look like an empty store.
        print_text(&describe(&outcome))?;
    }
    match (outcome.ok, outcome.problem) {
        (true, _) => Ok(()),
        (false, problem) => {
            Err(CommandError::failure(problem.unwrap_or_default()).with_hint(outcome.hint.as_deref().unwrap_or(REPAIR)))
        }
    }
}

fn remove_copies_when_interrupted() {
    temporary::remove_abandoned();
    // If this fails, the next check removes them.
    let _ = signals::before_ending(temporary::remove_all_own);
}

fn describe(outcome: &Checked) -> String {
    let tip = outcome.tip.map_or_else(|| "none".to_owned(), |tip| tip.to_string());
    let mut text = format!(
        "coins    {}\nheaders  {}\nrecords  {}\ntip      {tip}\n",
        outcome.coins, outcome.headers, outcome.bodies
    );
    if let Some(problem) = outcome.problem.as_ref().filter(|_| outcome.repaired) {
        text.push_str(&format!("repaired: {problem}\n"));
    }
    match outcome.missing {
        0 if outcome.valid_height.is_some() => text.push_str("all good: no damage, and every block obeys the rules\n"),
        0 => text.push_str("no damage; the consensus rules were not checked: add --rules\n"),
        1 => text.push_str("1 block is missing: the node downloads it again from a peer\n"),
        many => text.push_str(&format!("{many} blocks are missing: the node downloads them again from a peer\n")),
    }
    text
}

/// Checks without repairing. This is all that can be done on a read-only disk.
fn check_only(location: &Location, args: &CheckArgs, bar: &Bar) -> Result<Checked> {
    let shadow = match Shadow::if_read_only(&location.store)? {
        Some(shadow) => shadow,
        // The old program may still be in use.
        None if has_old_index(&location.store)? => Shadow::of(&location.store)?,
        None => return check(&location.store, location, args, bar),
    };

    let config = shadow.config(&location.store);
    let outcome = check(&config, location, args, bar)
        .map_err(|error| CommandError { message: shadow.translate(&error.message), ..error })?;
    Ok(Checked { problem: outcome.problem.map(|problem| shadow.translate(&problem)), ..outcome })
}

fn has_old_index(config: &StoreConfig) -> Result<bool> {
    // With a known problem, the examination does not read the whole index.
    let meta = LockedDirectory::lock(config)?.inspect(&Occasion::Known(Problem::Reindex))?.meta();
    Ok(meta.is_some_and(|meta| meta.version == OLD_VERSION))
}

fn check(config: &StoreConfig, location: &Location, args: &CheckArgs, bar: &Bar) -> Result<Checked> {
    let genesis = inspect_genesis(config)?;
    if let Some(problem) = genesis.clone().filter(|_| !args.repair) {
        return Ok(failed(problem));
    }

    // The second round is for damage that only shows when the whole index is read.
    let mut occasion = Occasion::Start;
    let mut is_last_round = false;
    loop {
        let locked = LockedDirectory::lock(config)?;
        let inspection = locked.inspect(&occasion)?;
        if !args.repair
            && let Some(outcome) = problem_before_opening(&inspection)?
        {
            return Ok(outcome);
        }
        let Opened { store, rebuild, .. } = open_to_check(inspection, config, location, bar)?;
        drop(locked);
        // Only the conversion finds the damage of an old index.
        if let Some(problem) = rebuild.as_ref().filter(|_| !args.repair) {
            return Ok(failed(problem.to_string()));
        }

        match check_index(&store, location, bar) {
            Ok(SoundIndex { report, refused_block }) => {
                let repaired = rebuild.map(|problem| problem.to_string()).or(genesis);
                let outcome = if args.repair {
                    repair_files(&store, report, repaired, bar)
                } else {
                    check_files(&store, report, bar)
                }?;
                let checks_rules = args.rules && outcome.ok;
                return if checks_rules {
                    check_rules(&store, refused_block, location, outcome, bar)
                } else {
                    Ok(outcome)
                };
            }
            Err(failure) if is_last_round && failure.cause != HaltCause::Refused => return Ok(failed(failure.reason)),
            Err(failure) => {
                drop(store);
                occasion = occasion_after(config, &failure)?;
                is_last_round = true;
            }
        }
    }
}

fn open_to_check(inspection: Inspection<'_>, config: &StoreConfig, location: &Location, bar: &Bar) -> Result<Opened> {
    let is_copy = config.directory != location.store.directory;

    open_with_bar(inspection, bar).map_err(|error| match error {
        OpenError::Migration { .. } if is_copy => CommandError::from(error).with_hint(ONLY_A_COPY),
        error => error.into(),
    })
}

/// The outcome of a check if opening the store would repair it, or would fail for damage.
fn problem_before_opening(inspection: &Inspection<'_>) -> Result<Option<Checked>> {
    Ok(match inspection.decide()? {
        Decision::Begin | Decision::Open => None,
        Decision::Download(problem) | Decision::Rebuild(problem) => Some(failed(problem.to_string())),
        Decision::Stop(reason) => {
            Some(Checked { hint: Some(advice(&reason).to_owned()), ..failed(reason.to_string()) })
        }
    })
}

fn check_files(store: &Store, report: CheckReport, bar: &Bar) -> Result<Checked> {
    match store.check_bodies(|done, total| bar.set("checking", done, total)) {
        Ok(bodies) => succeeded(store, report, bodies, None),
        Err(error @ StoreError::Io { .. }) => Err(error.into()),
        Err(error) => Ok(failed(error.to_string())),
    }
}

/// Adds the verdict of the reference validator to the outcome for a store without damage.
fn check_rules(
    store: &Store,
    refused_block: Option<BlockHash>,
    location: &Location,
    mut outcome: Checked,
    bar: &Bar,
) -> Result<Checked> {
    let progress = |done: u64, total: u64| bar.set("checking the rules", done, total);
    let error = match store.validate(refused_block, &location.params, progress) {
        Ok(tip) => return Ok(Checked { valid_height: Some(tip), ..outcome }),
        Err(error) => error,
    };

    let problem = error.to_string();
    let hint = match error {
        ValidationError::Rule { height, hash, error } => {
            let rule = error.rule_id();
            outcome.valid_height = height.checked_sub_blocks(1);
            outcome.invalid_block = Some(InvalidBlock { height, hash, rule: rule.code() });
            &format!(
                "the rule is {} in {}. `node reindex --no-batch-verify` drops this block and those above it",
                rule.function(),
                rule.file()
            )
        }
        ValidationError::OtherCoins => "`node reindex` rebuilds the UTXO set from the blocks",
        ValidationError::Pruned(_) => "the files have no damage. Check the rules on a node that keeps all blocks",
        ValidationError::Snapshot(_) => "run the node until it has verified the snapshot, restart it, and try again",
        ValidationError::Missing(_) => "run the node until it has downloaded the block, and try again",
        ValidationError::Store(error) => return Err(error.into()),
    };
    Ok(Checked { ok: false, problem: Some(problem), hint: Some(hint.to_owned()), ..outcome })
}

struct SoundIndex {
    report: CheckReport,
    /// A block that a killed node had connected, and that breaks a rule today. The index ends below it.
    refused_block: Option<BlockHash>,
}

/// What is in the index, or what is wrong with it. First connects the blocks that are stored but not connected, as the
/// next start would do.
fn check_index(store: &Store, location: &Location, bar: &Bar) -> Result<SoundIndex, Failure> {
    let caught_up = catch_up(store, &location.params, |done, total| {
        bar.set("connecting blocks", done, total);
        ControlFlow::Continue(())
    });

    // A broken rule is not damage, whether the node was stopped or killed.
    let refused_block = match caught_up {
        Err(CatchUpError::Chain(ChainError::NoLongerValid { hash, .. })) => Some(hash),
        Err(CatchUpError::Chain(error)) => return Err(error.into()),
        Ok(_) | Err(CatchUpError::Stopped) => None,
    };

    let report = store.check_index()?;
    Ok(SoundIndex { report, refused_block })
}

/// The index is sound. Damaged records of the block files are dropped: the node downloads these blocks again.
fn repair_files(store: &Store, report: CheckReport, problem: Option<String>, bar: &Bar) -> Result<Checked> {
    let read = store.drop_damaged(|done, total| bar.set("checking", done, total));
    let dropped = read.map_err(CommandError::failure)?;
    let lost = dropped.errors.first().map(|first| {
        let count = dropped.errors.len();
        format!(
            "damaged blocks and undo: {count}, which the node downloads again after its next start; the first: {first}"
        )
    });
    let problems: Vec<String> = problem.into_iter().chain(lost).collect();
    succeeded(store, report, dropped.sound, (!problems.is_empty()).then(|| problems.join("; ")))
}

fn succeeded(store: &Store, report: CheckReport, bodies: u64, problem: Option<String>) -> Result<Checked> {
    Ok(Checked {
        ok: true,
        repaired: problem.is_some(),
        problem,
        tip: store.tip().map_err(CommandError::failure)?,
        coins: report.coins,
        headers: report.headers,
        bodies,
        missing: store.missing_blocks().map_err(CommandError::failure)?.len(),
        ..Checked::default()
    })
}

fn failed(problem: String) -> Checked {
    Checked { problem: Some(problem), ..Checked::default() }
}

#[derive(Debug, Args)]
pub struct ReindexArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    #[command(flatten)]
    pub store: StoreArgs,
    /// Move the blocks and the index to DATA_DIR/set-aside, so that the node downloads the whole chain again
    #[arg(long)]
    pub from_scratch: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Serialize)]
struct Reindexed {
    blocks: u64,
    unusable: u64,
    height: Height,
    tip: BlockHash,
    seconds: f64,
    /// With `--from-scratch`: the directory of the old data.
    #[serde(skip_serializing_if = "Option::is_none")]
    set_aside: Option<String>,
}

pub fn reindex(args: &ReindexArgs) -> Result<()> {
    let location = Location::resolve(&args.location)?.with_store(&args.store);
    let bar = start_for_command(args.json)?;
    require_chain(&location)?;
    prepare_process();
    machine::leave_deleted_directory(location.data_dir());
    let _owner = act_as_owner(location.data_dir());

    let begun = Instant::now();
    let config = &location.store;
    let set_aside = args.from_scratch.then(|| Store::start_from_scratch(config, SecondStore::Moves)).transpose()?;
    let opened = if args.from_scratch { Store::open(config) } else { Store::open_for_reindex(config) }?;
    if !args.from_scratch {
        lines::note_slow_build("a reindex");
    }
    let CaughtUp { blocks, unusable, tip } = connect_blocks(&opened.store, &location, &bar, &|| true)?;
    let seconds = begun.elapsed().as_secs_f64();

    let set_aside = set_aside.map(|path| path.display().to_string());
    if args.json {
        return print_json(&Reindexed { blocks, unusable, height: tip.height, tip: tip.hash, seconds, set_aside });
    }
    print_text(&match set_aside {
        Some(path) => {
            format!("the old data are in {path}\nstart the node to download the chain again, and then delete them\n")
        }
        None => format!(
            "{blocks} blocks in {seconds:.1} s, {unusable} of them unusable; tip {} {}\n",
            tip.height.get(),
            tip.hash
        ),
    })
}

#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    /// Write the UTXO set of a block below the tip into a new file
    #[command(after_help = "\
Examples:
  node snapshot write coins.snapshot              the UTXO set of the mainnet node, which must be stopped
  node snapshot write coins.snapshot --depth 10   closer to the tip, for a network that hardly reorganises

Give the digest that is printed to those who load the file, in a way that nobody else can change.")]
    Write(SnapshotWriteArgs),
    /// Start a new data directory from the UTXO set of a file
    #[command(after_help = "\
Examples:
  node snapshot load coins.snapshot --expect 66cc…      only if it is the UTXO set with this digest
  node snapshot load coins.snapshot --trust-the-file    accept any UTXO set

Only the digest protects you from invented coins: get it from a node that you trust, not from the source of the file.")]
    Load(SnapshotLoadArgs),
}

#[derive(Debug, Args)]
pub struct SnapshotWriteArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    /// The file, which must not exist
    pub file: PathBuf,
    /// Number of blocks below the tip; a deeper reorganisation makes the snapshot useless
    #[arg(long, value_name = "BLOCKS", default_value_t = 100, value_parser = clap::value_parser!(u32).range(0..=1000))]
    pub depth: u32,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Args)]
pub struct SnapshotLoadArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    #[command(flatten)]
    pub store: StoreArgs,
    /// The file
    pub file: PathBuf,
    /// Digest of the UTXO set, from a node that you trust
    #[arg(long, value_name = "DIGEST", required_unless_present = "trust_the_file")]
    pub expect: Option<String>,
    /// Accept any coins that are in the file
    #[arg(long, conflicts_with = "expect")]
    pub trust_the_file: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

pub fn write_snapshot(args: &SnapshotWriteArgs) -> Result<()> {
    // The index keeps its engine, whichever is configured for the next run.
    let mut location = Location::resolve(&args.location)?;
    location.store.engine = None;
    let bar = start_for_command(args.json)?;
    require_chain(&location)?;
    machine::raise_file_limit(0);

    // Opening and closing the store write to it. The snapshot's file is the caller's.
    let store = {
        let _owner = act_as_owner(location.data_dir());
        open_store(&location, &bar, &|| true)?
    };
    let mut progress = |done, total| bar.set("writing coins", done, total);
    let outcome = snapshot::write(&store, &args.file, args.depth, &mut progress);
    bar.clear();

    let _owner = act_as_owner(location.data_dir());
    drop(store);
    show(&outcome?, args.json, "written")
}

pub fn load_snapshot(args: &SnapshotLoadArgs) -> Result<()> {
    let location = Location::resolve(&args.location)?.with_store(&args.store);
    let parse = |text: &String| text.trim().parse().map_err(|error| CommandError::usage(format!("--expect: {error}")));
    let expect: Option<SetDigest> = args.expect.as_ref().map(parse).transpose()?;
    let bar = start_for_command(args.json)?;
    prepare_process();
    let mut progress = |done, total| bar.set("loading coins", done, total);
    let config = &location.store;
    let outcome = snapshot::load(config, &location.params, &args.file, expect.as_ref(), clock::date(), &mut progress);
    bar.clear();
    show(&outcome?, args.json, "loaded")
}

#[derive(Debug, Serialize)]
struct CoinSet {
    block: BlockHash,
    height: Height,
    coins: u64,
    total: Amount,
    digest: SetDigest,
}

fn show(head: &Head, json: bool, what: &str) -> Result<()> {
    let Head { block, height, coins, total, digest, .. } = head.clone();
    if json {
        return print_json(&CoinSet { block, height, coins, total, digest });
    }
    let text = format!("{what}: {coins} coins of {total} TALLY\nblock   {height} {block}\ndigest  {digest}\n");
    print_text(&text)
}

impl From<SnapshotError> for CommandError {
    fn from(error: SnapshotError) -> Self {
        let failure = Self::failure(&error);
        match error {
            SnapshotError::Open(error) => error.into(),
            SnapshotError::OtherCoins { .. } => {
                failure.with_hint("ask a node that you trust: the snapshot may be forged, or made at another block")
            }
            SnapshotError::Damaged { .. } => failure.with_hint("get the file again: nothing of it was stored"),
            SnapshotError::NotEmpty { .. } => failure.with_hint("give another --data-dir"),
            SnapshotError::TooShort { .. } => failure.with_hint("give a smaller --depth"),
            _ => failure,
        }
    }
}

#[cfg(test)]
mod tests;
