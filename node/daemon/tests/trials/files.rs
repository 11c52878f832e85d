//! Each file and folder of a real data directory is in turn missing, empty, unreadable for one start, or an older copy.
//!
//! Either the node refuses, changes nothing, and has its chain once the file is back. Or it runs and keeps its height
//! without peers. After more spends, a merge and a restart, its coins must be those of the reference validator.
//!
//! `blocks` and `index` are links to disks with foreign files, which no start, repair or command may change.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use serde_json::json;
use tally_node_core::chain::store::StoreError;
use tally_node_core::testing::{BlockBuilder, allocations, now, outputs_of, params, pay_on, split};
use tally_node_core::validator::Validator;
use tally_node_store::index::engine::Engine;
use tally_node_store::index::engine::fjall::{FjallIndex, Limits};
use tally_node_store::{Store, StoreConfig};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode, another, program, stderr, wait_for, wait_for_tip};

use crate::Outcome;
use crate::foreign::{Lookalikes, SharedDisks};
use crate::numbers::Numbers;
use crate::stage::copy;

/// The outcomes that must not happen.
pub const BAD: [&str; 7] =
    ["foreign files", "lost blocks", "wrong coins", "changed files", "wrong message", "dead", "hangs"];

/// The heights of the snapshot, of the older copy, of the directory under test, and after the further spends.
const SNAPSHOT: usize = 5;
const OLDER: usize = 20;
const TIP: usize = 420;
const END: usize = 423;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Full,
    Pruned,
    /// Its newest commits are only in the engine's journal.
    PrunedAndKilled,
    Snapshot,
    /// Its second store takes over at the next start.
    VerifiedSnapshot,
}

#[derive(Clone, Copy, Debug)]
pub struct Setup {
    engine: Engine,
    kind: Kind,
}

impl Setup {
    /// Each kind of node with each engine. Already the first few have every kind and every engine.
    pub fn all() -> Vec<Self> {
        let kinds = [Kind::Pruned, Kind::Snapshot, Kind::Full, Kind::VerifiedSnapshot, Kind::PrunedAndKilled];
        let pairs = Engine::ALL.into_iter().cycle().zip(kinds.into_iter().cycle());
        pairs.take(Engine::ALL.len() * kinds.len()).map(|(engine, kind)| Self { engine, kind }).collect()
    }

    fn name(self) -> String {
        format!("{}-{:?}", self.engine, self.kind)
    }

    fn older_name(self) -> String {
        format!("{}-older", self.name())
    }

    fn is_pruned(self) -> bool {
        matches!(self.kind, Kind::Pruned | Kind::PrunedAndKilled)
    }

    /// Such a node keeps its height even without some of its blocks.
    fn has_tip_in_irreplaceable_index(self) -> bool {
        matches!(self.kind, Kind::Pruned | Kind::Snapshot | Kind::VerifiedSnapshot)
    }

    fn options(self) -> Vec<&'static str> {
        let mut options = vec!["--block-file-size", "40000", "--index-engine", self.engine.name()];
        if self.is_pruned() {
            options.extend(["--prune-bytes", "1"]);
        }
        options
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Missing,
    Empty,
    Unreadable,
    Older,
    /// An older folder is copied over it, so the newer files stay.
    Overwritten,
}

/// What the operator does at the end of a trial. The cases take turns.
#[derive(Clone, Copy)]
enum Commands {
    Repair,
    Reindex,
    BeginAgainFromSnapshot,
}

const COMMANDS: [Commands; 3] = [Commands::Repair, Commands::Reindex, Commands::BeginAgainFromSnapshot];

struct Case {
    setup: Setup,
    /// Relative to the data directory.
    path: PathBuf,
    fault: Fault,
}

/// What all trials have in common.
pub struct Stage {
    place: Place,
    /// By height.
    blocks: Vec<Block>,
    /// It has connected all of them.
    validator: Validator,
    cases: Vec<Case>,
}

impl Stage {
    /// The cases are shuffled, so the first ones are a sample.
    pub fn new(setups: &[Setup], seed: u64) -> Self {
        let blocks = make_blocks();
        let mut validator = Validator::new(&params());
        for block in &blocks[1..] {
            validator.connect_block(block, now()).unwrap();
        }
        assert!(validator.coins().len() > 21_000, "a start would check a smaller UTXO set");

        let mut stage = Self { place: Place::new(&params()), blocks, validator, cases: Vec::new() };
        for setup in setups {
            stage.make_directory(*setup);
            stage.add_cases(*setup);
        }

        let mut numbers = Numbers::of(seed, 0);
        stage.cases.sort_by_cached_key(|_| numbers.below(u64::MAX));
        stage
    }

    pub fn case_count(&self) -> u32 {
        u32::try_from(self.cases.len()).unwrap()
    }

    fn give_blocks(&self, node: &TestNode, last: usize) {
        for block in &self.blocks[node.height().get() as usize + 1..=last] {
            node.call("submitblock", &[json!(hex::encode(encode::encode(block)))]);
        }
        wait_for_tip(&[node], self.blocks[last].hash());

        // This query waits for the index, and a stop does not.
        node.call("getaddressutxos", &[json!({ "addresses": [another()] })]);
    }

    fn load_snapshot(&self, setup: Setup) {
        let file = self.place.data_dir("coins.snapshot").display().to_string();
        if !Path::new(&file).exists() {
            let source = self.place.start("source", &[]);
            self.give_blocks(&source, SNAPSHOT);
            assert_eq!(source.stop(), Some(0));
            self.place.offline_of("snapshot", "write", "source", &[&file, "--depth", "0"]);
        }

        let options = [&file, "--trust-the-file", "--index-engine", setup.engine.name()];
        let loaded = self.place.offline_of("snapshot", "load", &setup.name(), &options);
        assert!(loaded.status.success(), "{}", stderr(&loaded));
    }

    fn make_directory(&self, setup: Setup) {
        if matches!(setup.kind, Kind::Snapshot | Kind::VerifiedSnapshot) {
            self.load_snapshot(setup);
        }
        let node = self.place.start(&setup.name(), &setup.options());
        self.give_blocks(&node, OLDER);
        assert_eq!(node.stop(), Some(0));
        copy(&self.place.data_dir(&setup.name()), &self.place.data_dir(&setup.older_name()));

        let node = self.place.start(&setup.name(), &setup.options());
        let info = || node.call("getblockchaininfo", &[]);
        if setup.kind == Kind::VerifiedSnapshot {
            let source = self.place.start("source", &[]);
            node.call("addnode", &[json!(source.listen()), json!("onetry")]);
            wait_for("the verdict", || (info()["snapshot"]["verified"] == true).then_some(()));
        }
        self.give_blocks(&node, TIP);
        if setup.is_pruned() {
            wait_for("pruning", || (info()["pruneheight"].as_u64()? > OLDER as u64).then_some(()));
        }

        if setup.kind == Kind::PrunedAndKilled { node.kill() } else { assert_eq!(node.stop(), Some(0)) }
    }

    /// Leaves out the faults that would change nothing.
    fn add_cases(&mut self, setup: Setup) {
        let directory = self.place.data_dir(&setup.name());
        for path in contents(&directory).into_keys().skip(1) {
            let current = directory.join(&path);
            let older = self.place.data_dir(&setup.older_name()).join(&path);

            let mut faults = vec![Fault::Missing, Fault::Unreadable];
            if contents(&current).len() > 1 || fs::read(&current).is_ok_and(|bytes| !bytes.is_empty()) {
                faults.push(Fault::Empty);
            }
            if older.exists() && contents(&older) != contents(&current) {
                faults.push(Fault::Older);
                faults.extend(older.is_dir().then_some(Fault::Overwritten));
            }
            self.cases.extend(faults.into_iter().map(|fault| Case { setup, path: path.clone(), fault }));
        }
    }

    pub fn try_case(&self, number: u32) -> Outcome {
        obey_permissions();
        let case = &self.cases[number as usize];
        let name = format!("node-{number}");
        let directory = self.place.data_dir(&name);
        copy(&self.place.data_dir(&case.setup.name()), &directory);

        let lookalikes = if number.is_multiple_of(2) { Lookalikes::Files } else { Lookalikes::Folders };
        let disks = SharedDisks::behind(&directory, case.setup.engine, lookalikes);
        let commands = COMMANDS[number as usize % COMMANDS.len()];
        let trial = Trial { stage: self, case, name, directory, disks, commands };

        let outcome = crate::unless_broken(|| match trial.run() {
            Ok(word) => Outcome { word, what: String::new(), is_bad: false, why: String::new() },
            Err(Wrong { word, why }) => Outcome { word, what: String::new(), is_bad: true, why },
        });
        let _ = fs::remove_dir_all(&trial.directory);
        Outcome { what: format!("{}: {} is {:?}", case.setup.name(), case.path.display(), case.fault), ..outcome }
    }
}

/// Block 1 makes 22,000 coins, and each later block spends one of them.
fn make_blocks() -> Vec<Block> {
    let params = params();
    let splits: Vec<_> = allocations(&params).iter().map(|coin| split(&params, coin, 1_100, 100_000)).collect();
    let coins = outputs_of(&splits[0]);

    let first = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS);
    let mut blocks = vec![params.genesis(), splits.into_iter().fold(first, BlockBuilder::with).build()];
    for (parent, coin) in (1..).zip(&coins[1..END]) {
        let next = BlockBuilder::on(&params, &blocks[parent as usize].header, Height::new(parent));
        blocks.push(next.with(pay_on(&params, coin, 1_000)).build());
    }
    blocks
}

/// Root may read every file. The nodes that this thread starts lose that right.
fn obey_permissions() {
    #[cfg(target_os = "linux")]
    for right in [rustix::thread::CapabilitySet::DAC_OVERRIDE, rustix::thread::CapabilitySet::DAC_READ_SEARCH] {
        // It fails for other users.
        let _ = rustix::thread::remove_capability_from_bounding_set(right);
    }
}

/// `root` and everything below it, by relative path. A readable file has the hash of its content.
fn contents(root: &Path) -> BTreeMap<PathBuf, Option<u64>> {
    let mut found = BTreeMap::new();
    let mut open = vec![root.to_owned()];
    while let Some(path) = open.pop() {
        open.extend(fs::read_dir(&path).into_iter().flatten().map(|entry| entry.unwrap().path()));
        let hash = fs::read(&path).ok().map(|bytes| xxhash_rust::xxh3::xxh3_64(&bytes));
        found.insert(path.strip_prefix(root).unwrap().to_owned(), hash);
    }
    found
}

fn remove(path: &Path) {
    let _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
    assert!(!path.exists());
}

fn replace(path: &Path, by: &Path) {
    remove(path);
    if by.is_dir() { copy(by, path) } else { fs::copy(by, path).map(drop).unwrap() }
}

struct Wrong {
    word: &'static str,
    why: String,
}

fn require(is_right: bool, word: &'static str, why: impl FnOnce() -> String) -> Result<(), Wrong> {
    if is_right { Ok(()) } else { Err(Wrong { word, why: why() }) }
}

struct Trial<'a> {
    stage: &'a Stage,
    case: &'a Case,
    name: String,
    directory: PathBuf,
    disks: SharedDisks,
    commands: Commands,
}

impl Trial<'_> {
    fn run(&self) -> Result<&'static str, Wrong> {
        self.cause_fault();
        let before = self.store_contents();

        let (word, node) = match self.start() {
            Ok(node) => ("runs", node),
            Err(refusal) => {
                self.check_refusal(&refusal, &before)?;
                self.bring_file_back();
                self.check_foreign_files("the refusal")?;
                ("refuses", self.start_or_fail()?)
            }
        };
        let has_lost_blocks =
            word == "runs" && self.case.fault != Fault::Unreadable && self.case.path.starts_with("blocks");
        if !has_lost_blocks || self.case.setup.has_tip_in_irreplaceable_index() {
            self.check_height(&node, TIP)?;
        }

        self.make_readable();
        self.check_foreign_files("the start")?;
        self.stage.give_blocks(&node, END);
        assert_eq!(node.stop(), Some(0));
        self.merge();

        let node = self.start_or_fail()?;
        self.check_height(&node, END)?;
        assert_eq!(node.stop(), Some(0));
        self.check_coins()?;
        self.check_foreign_files("the restart")?;

        self.run_commands().map(|()| word)
    }

    fn run_commands(&self) -> Result<(), Wrong> {
        let snapshot = self.directory.join("coins.snapshot").display().to_string();
        match self.commands {
            Commands::Repair => self.run_command(&["check", "--repair"]),
            Commands::Reindex => self.run_command(&["reindex"]),
            Commands::BeginAgainFromSnapshot => {
                self.run_command(&["snapshot", "write", &snapshot, "--depth", "0"])?;
                self.run_command(&["reindex", "--from-scratch"])?;
                self.run_command(&["snapshot", "load", &snapshot, "--trust-the-file"])
            }
        }
    }

    /// Only a reindex may refuse, because it needs all blocks.
    fn run_command(&self, words: &[&str]) -> Result<(), Wrong> {
        let before = self.store_contents();
        let output = program().args(words).args(self.stage.place.location(&self.name)).output().unwrap();

        if !output.status.success() {
            let refusal = stderr(&output);
            let lacks_blocks = words == ["reindex"] && refusal.contains("cannot be rebuilt");
            require(lacks_blocks, "dead", || format!("{words:?}: {refusal}"))?;
            self.check_unchanged(&refusal, &before)?;
        }
        self.check_foreign_files(&words.join(" "))
    }

    fn check_foreign_files(&self, step: &str) -> Result<(), Wrong> {
        let changed = self.disks.first_changed();
        require(changed.is_none(), "foreign files", || format!("{step} has changed {changed:?}"))
    }

    fn file(&self) -> PathBuf {
        self.directory.join(&self.case.path)
    }

    fn file_in(&self, name: &str) -> PathBuf {
        self.stage.place.data_dir(name).join(&self.case.path)
    }

    fn cause_fault(&self) {
        let file = self.file();
        match self.case.fault {
            Fault::Missing => remove(&file),
            Fault::Empty if file.is_dir() => fs::remove_dir_all(&file).and_then(|()| fs::create_dir(&file)).unwrap(),
            Fault::Empty => fs::write(&file, "").unwrap(),
            Fault::Unreadable => fs::set_permissions(&file, fs::Permissions::from_mode(0o000)).unwrap(),
            Fault::Older => replace(&file, &self.file_in(&self.case.setup.older_name())),
            Fault::Overwritten => copy(&self.file_in(&self.case.setup.older_name()), &file),
        }
    }

    fn make_readable(&self) {
        if self.case.fault == Fault::Unreadable {
            // The node may have deleted or replaced it.
            let _ = fs::set_permissions(self.file(), fs::Permissions::from_mode(0o755));
        }
    }

    fn bring_file_back(&self) {
        match self.case.fault {
            Fault::Unreadable => self.make_readable(),
            Fault::Overwritten => self.bring_overwritten_files_back(),
            _ => replace(&self.file(), &self.file_in(&self.case.setup.name())),
        }
    }

    /// The files that the older copy lacked must have stayed.
    fn bring_overwritten_files_back(&self) {
        let original = self.file_in(&self.case.setup.name());
        for path in contents(&self.file_in(&self.case.setup.older_name())).into_keys() {
            if original.join(&path).is_file() {
                fs::copy(original.join(&path), self.file().join(&path)).unwrap();
            }
        }
    }

    /// Fails with the error message of a node that refuses.
    fn start(&self) -> Result<TestNode, String> {
        let mut node = TestNode::spawn_with(&self.stage.place, &self.name, &self.case.setup.options(), &[]);
        if node.try_wait_until_it_answers() {
            return Ok(node);
        }

        assert_eq!(node.wait(), Some(1), "{}", node.log());
        Err(node.log().rsplit("\nerror: ").next().unwrap().to_owned())
    }

    fn start_or_fail(&self) -> Result<TestNode, Wrong> {
        self.start().map_err(|why| Wrong { word: "dead", why })
    }

    fn store_contents(&self) -> BTreeMap<PathBuf, Option<u64>> {
        let mut found = contents(&self.directory);
        // The test's launcher removes the file of a killed node.
        found.retain(|path, _| !path.ends_with(".lock") && !path.ends_with("node.json"));
        found
    }

    fn check_refusal(&self, refusal: &str, before: &BTreeMap<PathBuf, Option<u64>>) -> Result<(), Wrong> {
        // Wrong content may show only as a contradiction between the index and the blocks.
        let named = match self.case.fault {
            // Without its only file, an index does not show its engine.
            Fault::Missing if self.case.path.ends_with("index.redb") => self.directory.join("index"),
            Fault::Missing | Fault::Unreadable if !self.case.path.ends_with(".lock") => self.file(),
            _ => self.directory.clone(),
        };
        require(refusal.contains(named.to_str().unwrap()), "wrong message", || refusal.to_owned())?;
        require(self.start().is_err(), "changed files", || format!("only the first start says: {refusal}"))?;
        self.check_unchanged(refusal, before)
    }

    fn check_unchanged(&self, refusal: &str, before: &BTreeMap<PathBuf, Option<u64>>) -> Result<(), Wrong> {
        let after = self.store_contents();
        let changed = before.keys().chain(after.keys()).find(|path| before.get(*path) != after.get(*path));
        require(changed.is_none(), "changed files", || format!("{changed:?}, with: {refusal}"))
    }

    fn check_height(&self, node: &TestNode, expected: usize) -> Result<(), Wrong> {
        // It knows the headers of all stored blocks at once, and connects the blocks while it runs.
        let headers = node.call("getblockchaininfo", &[])["headers"].clone();
        require(headers == expected, "lost blocks", || format!("it has {headers} of {expected}"))?;
        wait_for_tip(&[node], self.stage.blocks[expected].hash());
        Ok(())
    }

    /// Only fjall merges.
    fn merge(&self) {
        if self.case.setup.engine == Engine::Fjall {
            FjallIndex::open(&self.directory.join("index"), 1 << 20, Limits::USUAL).unwrap().merge_all();
        }
    }

    fn check_coins(&self) -> Result<(), Wrong> {
        let store = Store::open(&StoreConfig::new(&self.directory, params().genesis_hash())).unwrap().store;
        let mut coins = BTreeMap::new();
        let collect = |outpoint, coin| {
            coins.insert(outpoint, coin);
            Ok::<_, StoreError>(())
        };
        store.view().coins(collect).unwrap();

        let expected = self.stage.validator.coins();
        require(coins == *expected, "wrong coins", || format!("{} instead of {}", coins.len(), expected.len()))
    }
}
