//! The engine of `wallet swap` and `wallet channel`: it finds the wallets of a state file and keeps them open, takes the next step, and with
//! `--every` goes on until the contract is over.

pub mod channel;
pub mod swap;

use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::files::failpoint;
use tally_wallet_library::files::network::NetworkError;
use tally_wallet_library::files::replace::{FileLock, is_same_file};
use tally_wallet_library::files::state_file::{Owner, StateFileError, relative, resolve};
use tally_wallet_library::files::wallet_file::{Closed, FileError};
use tally_wallet_library::payments::{OnlineWallet, WalletError};
use tally_wallet_library::sources::NodesError;

use crate::prompt::PromptError;
use crate::{ConfigError, Context, ContextError, Notices, ProgramError, Result};

/// Finds the wallet that a state file names as `recorded`, and records where it is now.
///
/// A wallet on the command line (`--wallet`, or the `other` one) counts only if it has the owner's key: scripts name an unrelated wallet in
/// every command.
/// `TALLY_WALLET` counts only for a wallet that is gone from its place.
fn find_wallet(
    context: &Context,
    other: Option<&Path>,
    file: &Path,
    recorded: &mut PathBuf,
    owner: Owner,
) -> Result<PathBuf> {
    let found = choose(context, other, resolve(recorded, file), owner).map_err(name_missing_wallet)?;
    *recorded = relative(&found, file);
    Ok(found)
}

/// Only the wallet with the contract's keys can continue it, so the hint must not be to create one.
fn name_missing_wallet(error: ProgramError) -> ProgramError {
    match error {
        ProgramError::Wallet(WalletError::File(FileError::Missing { path })) => {
            ContractError::WalletGone { wallet: path }.into()
        }
        error => error,
    }
}

/// A wallet that stays open from one look to the next. Whatever happens to its file, its keys can finish what has begun.
/// If its passphrase changes, the program names the block before which the owner must act, until it can open the file.
#[derive(Debug)]
struct OpenWallet {
    path: PathBuf,
    /// `None` until it was open once.
    pub online: Option<OnlineWallet>,
    /// How a command for this wallet begins, once it is open.
    pub command: String,
}

impl OpenWallet {
    pub fn new(path: PathBuf) -> OpenWallet {
        OpenWallet { path, online: None, command: String::new() }
    }

    pub fn holding(context: &Context, online: OnlineWallet) -> OpenWallet {
        OpenWallet { path: online.wallet.file.path.clone(), online: Some(online), command: context.command() }
    }

    /// Reads the file as it is now, and the nodes in the settings beside it. Fails only if the wallet was never open.
    pub fn open(&mut self, context: &Context) -> Result<()> {
        let notices = &context.notices;
        let context = context.for_wallet(&self.path);
        let Some(online) = &mut self.online else {
            let context = context?;
            self.command = context.command();
            self.online = Some(context.with_nodes(context.open().map_err(name_missing_wallet)?)?);
            return Ok(());
        };
        if let Some(nodes) = context.as_ref().ok().and_then(|context| context.nodes(&online.wallet.params).ok()) {
            online.nodes = nodes;
        }
        if let Err(error) = online.wallet.file.refresh() {
            // Nobody may be there to answer a question.
            let newer = context.ok().and_then(|context| context.open_without_asking());
            match newer.filter(|newer| newer.account.key() == online.wallet.account.key()) {
                Some(newer) => online.wallet = newer,
                None => notices.warning(format_args!(
                    "{error}. What has begun goes on with the keys in memory: do not end this program, or open the wallet again first"
                )),
            }
        }
        Ok(())
    }

    pub fn online(&mut self) -> Result<&mut OnlineWallet, ContractError> {
        self.online.as_mut().ok_or_else(|| ContractError::WalletGone { wallet: self.path.clone() })
    }
}

/// A swap or a channel: what it is now follows from its state file and the chain.
trait Contract {
    type View;
    type Step;
    type Shown;

    /// Reads the state file again, looks at the chain, and decides what is due.
    fn look(&mut self) -> Result<(Self::View, Self::Step)>;

    /// Asks the owner first if they must agree to the step.
    fn risk(&mut self, step: &Self::Step) -> Result<Risk>;

    fn lock(&mut self) -> Result<FileLock>;

    /// Writes the step down, then takes it. `lock` is there if the step pays.
    fn act(&mut self, step: Self::Step, view: &Self::View, lock: Option<FileLock>) -> Result<Self::Shown>;

    /// Opens the wallets, and takes the step that is due with [`advance`].
    fn take_step(&mut self) -> Result<Self::Shown>;

    /// What the contract waits for; `None` if it is over.
    fn waits_for(shown: &mut Self::Shown) -> Option<String>;

    /// What must happen before which block, if coins can be lost.
    fn deadline(&self) -> Option<String>;
}

/// How a step can lose money if another process acts at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Risk {
    /// It needs no lock. Two claims or two refunds spend the same coin, so only one of them confirms.
    None,
    /// It closes a channel, and `channel receive` may be storing a better payment. A late closing loses all payments,
    /// so it is sent even if the wait for the lock times out.
    Outdated,
    /// It pays into the contract, and must not do so twice.
    Twice,
}

/// Takes the next step. One with a [`Risk`] is decided a second time under the wallet's lock: since the first look, another process or a copy
/// of the state file may have taken it, or the owner may have thought about the question for a day.
fn advance<C: Contract>(notices: &Notices, contract: &mut C) -> Result<C::Shown> {
    let (mut view, mut step) = contract.look()?;
    let mut lock = None;
    let risk = contract.risk(&step)?;
    if risk != Risk::None {
        lock = match contract.lock() {
            Err(error) if risk == Risk::Outdated => {
                notices.warning(format_args!("{error}; the coins are taken anyway"));
                None
            }
            lock => Some(lock?),
        };
        (view, step) = contract.look()?;
    }
    failpoint::hit("payment.decided");
    contract.act(step, &view, lock)
}

fn choose(context: &Context, other: Option<&Path>, recorded: PathBuf, owner: Owner) -> Result<PathBuf> {
    let is_gone = !recorded.exists();
    let first = (context.is_named || is_gone).then_some(context.wallet.as_path());
    let mut problem = None;
    for path in first.into_iter().chain(other) {
        if is_same_file(path, &recorded) {
            return Ok(recorded);
        }
        match is_owners(context, path, owner) {
            Ok(true) => return Ok(path.to_owned()),
            Ok(false) => {}
            Err(error) => problem = Some(error),
        }
    }
    match problem {
        Some(error) if is_gone && (context.is_named || other.is_some()) => Err(error),
        _ => Ok(recorded),
    }
}

fn is_owners(context: &Context, path: &Path, owner: Owner) -> Result<bool> {
    let context = context.for_wallet(path)?;
    // Do not ask for the passphrase of another network's wallet.
    if context.params(Some(Closed::read(path)?.mark()))?.genesis_hash() != owner.genesis {
        return Ok(false);
    }
    Ok(context.open()?.own_keys(&[owner.key].into())?.contains_key(&owner.key))
}

/// The owner is reminded of a problem this often.
const REMINDER: Duration = Duration::from_secs(600);

/// Takes steps until the contract is over, with a pause of `every` seconds after each. Without that, it takes one step.
/// What was said the last time is not said again, except problems.
///
/// Coins are lost if this ends too early. So a failing disk or node never ends it, and the contract stays open: it may know something that the
/// disk refused to take. Only mistakes that no retry can fix end it, and only until a first look has succeeded.
fn until_over<C: Contract>(
    notices: &Notices,
    every: Option<u64>,
    mut open: impl FnMut() -> Result<C>,
) -> Result<C::Shown> {
    let Some(pause) = every.map(Duration::from_secs) else { return open()?.take_step() };

    let mut contract: Option<C> = None;
    let (mut known, mut has_succeeded, mut reminded) = (Vec::new(), false, Instant::now());
    loop {
        let (result, mut said) = notices.collect(|| match &mut contract {
            Some(contract) => contract.take_step(),
            None => contract.insert(open()?).take_step(),
        });
        let mut is_well = said.is_empty();
        let mut over = None;
        match result {
            Ok(mut shown) => match C::waits_for(&mut shown) {
                None => over = Some(Ok(shown)),
                Some(text) => {
                    has_succeeded = true;
                    said.push(format!("{text}\n"));
                }
            },
            Err(error) if !has_succeeded && is_mistake(&error) => over = Some(Err(error)),
            Err(error) => {
                is_well = false;
                said.push(format!("{error}; trying again\n"));
            }
        }
        if !is_well {
            said.extend(
                contract.as_ref().and_then(Contract::deadline).map(|deadline| format!("warning: {deadline}\n")),
            );
            if reminded.elapsed() >= REMINDER {
                known.clear();
            }
        }
        if known.is_empty() {
            reminded = Instant::now();
        }
        said.iter().filter(|text| !known.contains(*text)).for_each(|text| notices.say(text));
        if let Some(end) = over {
            return end;
        }
        known = said;
        thread::sleep(pause);
    }
}

/// Whether only the owner can fix it: with another command line, another file, the right passphrase.
fn is_mistake(error: &ProgramError) -> bool {
    match error {
        ProgramError::Wallet(WalletError::StateFile(error)) => {
            !matches!(error, StateFileError::Unreadable { .. } | StateFileError::Unwritable(_))
        }
        ProgramError::Wallet(WalletError::File(error)) => {
            !matches!(error, FileError::Io { .. } | FileError::Locked { .. })
        }
        ProgramError::Wallet(WalletError::Network(error)) => !matches!(error, NetworkError::Unreadable { .. }),
        ProgramError::Wallet(WalletError::Nodes(error)) => {
            matches!(error, NodesError::WrongNetwork { .. }) || error.needs_node()
        }
        ProgramError::Prompt(error) => !matches!(error, PromptError::Io(_)),
        ProgramError::Context(error) => !matches!(error, ContextError::Unreadable(_)),
        ProgramError::Config(error) => !matches!(error, ConfigError::Unreadable { .. }),
        ProgramError::Wallet(WalletError::Keys(_))
        | ProgramError::Contract(_)
        | ProgramError::Declined { .. }
        | ProgramError::Usage { .. } => true,
        _ => false,
    }
}

/// A contract's command as advice names it later, perhaps in another directory.
fn command_with(command: &str, state: &Path) -> String {
    format!("{command} {}", tally_process::shell::word(tally_wallet_library::files::replace::real_path(state)))
}
