//! What a wallet file keeps of its open contracts. Paths are stored relative to that file, so the folder can move.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_wallet_core::ledger::ChangeSet;

use crate::contracts::swap::{Leg, SwapState};
use crate::files::replace::folder_of;
use crate::files::state_file::{StateFile, relative, resolve};
use crate::payments::Wallet;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum KeptContract {
    Channel(KeptChannel),
    Swap(Box<KeptSwap>),
}

/// A channel that pays this wallet. Its newest payment is among the wallet's `closings`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KeptChannel {
    /// It has a newer payment if the wallet file is an old copy.
    pub state_file: PathBuf,
    pub refund_height: Height,
}

/// A swap, as each of this side's two wallets keeps it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeptSwap {
    pub state_file: PathBuf,
    /// It has the secret and the claim only once they are public.
    pub state: SwapState,
    /// The name of the network on which the partner pays.
    pub partners_network: String,
    /// The owner should claim before this block of that network.
    pub claim_before: Height,
    /// Whether a look has found the swap over. The wallet still watches for a reorg, but in silence.
    pub is_over: bool,
}

impl KeptSwap {
    /// Starts from what a wallet has `known`, and adds the news of a state file. `get` is the network of the partner's
    /// payment.
    pub fn new(file: &StateFile<SwapState>, known: Option<KeptSwap>, get: &Params) -> KeptSwap {
        let is_over = known.as_ref().is_some_and(|known| known.is_over);
        let without_secret = || SwapState { secret: None, claim: None, ..file.state.clone() };

        let mut state = known.map_or_else(without_secret, |known| known.state);
        state.give_wallet = resolve(&file.state.give_wallet, &file.path);
        state.get_wallet = resolve(&file.state.get_wallet, &file.path);
        state.funding = file.state.funding.clone().or(state.funding);

        let claim_before = state.claim_before(get);
        KeptSwap { state_file: file.path.clone(), state, partners_network: get.name.clone(), claim_before, is_over }
    }
}

impl KeptContract {
    fn paths(&mut self) -> Vec<&mut PathBuf> {
        match self {
            KeptContract::Channel(channel) => vec![&mut channel.state_file],
            KeptContract::Swap(swap) => {
                vec![&mut swap.state_file, &mut swap.state.give_wallet, &mut swap.state.get_wallet]
            }
        }
    }
}

impl Wallet {
    /// Whether anything can be urgent.
    pub fn has_contracts(&self) -> bool {
        let state = self.file.state();
        !state.contracts.is_empty() || !state.closings.is_empty()
    }

    /// The locks of the kept swaps and channels on this wallet's network.
    pub fn contract_locks(&self) -> Vec<LockHash> {
        self.file.state().contracts.keys().copied().collect()
    }

    pub fn kept_swap(&self, lock: &LockHash) -> Option<KeptSwap> {
        match self.kept_contract(lock)? {
            KeptContract::Swap(swap) => Some(*swap),
            KeptContract::Channel(_) => None,
        }
    }

    pub(super) fn kept_channel(&self, lock: &LockHash) -> Option<KeptChannel> {
        match self.kept_contract(lock)? {
            KeptContract::Channel(channel) => Some(channel),
            KeptContract::Swap(_) => None,
        }
    }

    /// The change that makes the wallet file keep a swap.
    pub fn swap_to_keep(&self, swap: &KeptSwap) -> ChangeSet {
        match swap.state.policy(self.leg_in(&swap.state)) {
            Ok(policy) => self.contract_to_keep(policy.hash(), KeptContract::Swap(Box::new(swap.clone()))),
            Err(_) => ChangeSet::default(),
        }
    }

    /// Which payment of a swap is on this wallet's network.
    pub fn leg_in(&self, swap: &SwapState) -> Leg {
        if swap.side(Leg::Give).genesis == self.params.genesis_hash() { Leg::Give } else { Leg::Get }
    }

    fn kept_contract(&self, lock: &LockHash) -> Option<KeptContract> {
        let mut contract = KeptContract::deserialize(self.file.state().contracts.get(lock)?).ok()?;
        for path in contract.paths() {
            *path = folder_of(&self.file.path).join(&path);
        }
        Some(contract)
    }

    /// Empty if nothing is new: a change would overwrite what another process stores in the meantime.
    pub(super) fn contract_to_keep(&self, lock: LockHash, mut contract: KeptContract) -> ChangeSet {
        for path in contract.paths() {
            *path = as_unicode(&relative(path, &self.file.path));
        }

        let stored = serde_json::to_value(contract).expect("every field has a form in JSON");
        if self.file.state().contracts.get(&lock) == Some(&stored) {
            return ChangeSet::default();
        }
        ChangeSet::contract(lock, Some(stored))
    }
}

/// JSON holds only Unicode. A file with another name counts as missing.
fn as_unicode(path: &Path) -> PathBuf {
    PathBuf::from(path.to_string_lossy().as_ref())
}
