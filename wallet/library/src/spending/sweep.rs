//! Moves everything to this wallet that belongs to another recovery phrase, another wallet file with its policies, or loose
//! keys. It makes one transaction for each policy, and for each channel's change.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use tally_primitives::hash::LockHash;
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_wallet_core::keys::{Account, Addresses, KeysError};
use tally_wallet_core::ledger::{CoinStatus, Ledger, OwnedCoin, Rows, SearchWindow, Snapshot, sum};
use tally_wallet_core::plan::{FeeLimit, OtherKeys, Request, Signer, key_input, most_inputs};
use tally_wallet_core::policies::{Condition, PolicyUseError, ways};

use super::coins::SpendableCoins;
use super::{FeeRequest, LockedWallet, Plan, PlanKind, Pricing, TransferPlans};
use crate::events::WalletEvent;
use crate::payments::partial::PartialError;
use crate::payments::{
    LockedState, OnlineWallet, OwnKey, POLICY_GAP, Result, SyncOptions, SyncedState, Wallet, WalletError,
    WithheldCoins, change_policy,
};
use crate::sources::{Nodes, NodesError, Scope, scan_chain};

/// The coins of other keys.
#[derive(Default)]
pub struct SweepSource {
    piles: Vec<Pile>,
    /// The sum of all coins, spendable or not.
    pub total: Amount,
    /// The coins of single keys that cannot be spent now.
    pub withheld: WithheldCoins,
    holdings: Vec<Holding>,
    /// Keeps other processes from spending from the same wallet file until the sweep is done.
    lock: Option<LockedState>,
}

/// Coins that can be spent now, by the same keys and in the same way.
struct Pile {
    signer: Rc<dyn Signer>,
    coins: Vec<OwnedCoin>,
    input_size: usize,
}

/// The coins under a policy of the other wallet.
#[derive(Clone)]
pub struct Holding {
    pub policy: String,
    pub amount: Amount,
    pub reason: HoldingReason,
    lock: LockHash,
}

/// Why a sweep may leave coins under a policy.
#[derive(Clone)]
pub enum HoldingReason {
    /// They are unconfirmed, frozen, still locked, or not worth the fee.
    SomeNotSpendable,
    /// A time lock holds all of them until then.
    AllLocked { opens: Condition },
    /// That wallet's keys are not enough.
    NeedsOthers { missing: String },
}

impl SweepSource {
    /// Locks the other wallet, and syncs it with the nodes of this one.
    pub fn of_wallet(other: Wallet, online: &mut OnlineWallet, options: SyncOptions<'_>) -> Result<SweepSource> {
        let own = std::mem::replace(&mut online.wallet, other);
        let synced = online.lock_and_sync(options);
        let mut other = std::mem::replace(&mut online.wallet, own);
        let synced = synced?;

        let mut source = SweepSource::default();
        source.add_policies(&mut other, &synced, online)?;
        source.add_single_keys(Rc::new(other.account), &synced.snapshot, &other.file.state().frozen, &online.wallet)?;
        source.lock = Some(synced);
        Ok(source)
    }

    /// The search ends after `gap` unused addresses in a row. It also tries at least `policy_keys` keys of channels.
    pub fn of_account(account: Account, gap: u32, policy_keys: u32, online: &mut OnlineWallet) -> Result<SweepSource> {
        let mut addresses = Addresses::new(&account, online.wallet.params.address_prefix.clone());
        let window = SearchWindow::with_gap(Rows::default(), gap);
        let snapshot =
            scan_chain(&mut addresses, &mut Ledger::default(), window, Scope::Coins, &mut online.nodes, None)?;

        let mut source = SweepSource::default();
        source.add_channel_change(&account, policy_keys.max(POLICY_GAP), online)?;
        source.add_single_keys(Rc::new(account), &snapshot, &BTreeSet::new(), &online.wallet)?;
        Ok(source)
    }

    /// `None` if all keys are this wallet's own, whose coins are here already.
    pub fn of_keys(keys: Vec<SecretKey>, online: &mut OnlineWallet) -> Result<Option<SweepSource>> {
        let OnlineWallet { wallet, nodes } = online;
        let mut keys: BTreeMap<PublicKey, SecretKey> = keys.into_iter().map(|key| (key.public_key(), key)).collect();
        let own = wallet.own_keys(&keys.keys().copied().collect())?;
        keys.retain(|key, _| !matches!(own.get(key), Some(OwnKey::Address(_))));
        if keys.is_empty() {
            return Ok(None);
        }

        let policies: Vec<SpendingPolicy> = keys.keys().copied().map(SpendingPolicy::Key).collect();
        let (height, coins) = wallet.policy_coins(nodes, &policies)?;
        let policies = policies.into_iter().map(|policy| (policy.hash(), policy)).collect();
        let signer = Rc::new(OtherKeys { policies, way: None, keys, height: height.next() });

        let mut source = SweepSource::default();
        source.add_single_keys(signer, &Snapshot { height, coins, ..Snapshot::default() }, &BTreeSet::new(), wallet)?;
        Ok(Some(source))
    }

    /// What the other wallet's policies still hold after these plans.
    pub fn holdings_after(&self, plans: &[Plan]) -> Vec<Holding> {
        let remaining = self.holdings.iter().filter_map(|holding| {
            let spent = plans.iter().flat_map(|plan| &plan.payment.spent).filter(|coin| coin.lock == holding.lock);
            let amount = holding.amount.checked_sub(sum(spent)).filter(|left| *left > Amount::ZERO)?;
            Some(Holding { amount, ..holding.clone() })
        });
        remaining.collect()
    }

    fn add_to_total(&mut self, amount: Amount) -> Result<()> {
        self.total = self.total.checked_add(amount).ok_or(NodesError::Overflow)?;
        Ok(())
    }

    fn add_single_keys(
        &mut self,
        signer: Rc<dyn Signer>,
        snapshot: &Snapshot,
        frozen: &BTreeSet<OutPoint>,
        wallet: &Wallet,
    ) -> Result<()> {
        let maturity = wallet.params.coinbase_maturity;
        self.piles.insert(0, Pile { signer, coins: snapshot.spendable(maturity, frozen), input_size: key_input() });
        self.withheld = WithheldCoins::of(snapshot, maturity, frozen);
        self.add_to_total(unspent_sum(&snapshot.coins))
    }

    /// Adds what the policies of another wallet hold, and the part that its keys can spend alone now.
    fn add_policies(&mut self, other: &mut Wallet, synced: &SyncedState, online: &mut OnlineWallet) -> Result<()> {
        let known = Vec::from_iter(other.policies().cloned());
        let policies = Vec::from_iter(known.iter().map(|known| known.policy.clone()));
        let coins = match other.policy_coins(&mut online.nodes, &policies) {
            Err(WalletError::Nodes(error)) if error.needs_node() => {
                online.wallet.events.emit(WalletEvent::PoliciesNotSwept);
                return Ok(());
            }
            answer => answer?.1,
        };

        for known in known {
            let lock = known.policy.hash();
            let amount = unspent_sum(coins.iter().filter(|coin| coin.lock == lock));
            if amount > Amount::ZERO {
                let reason = self.add_policy(other, synced, &mut online.nodes, &known.name)?;
                self.holdings.push(Holding { policy: known.name, amount, reason, lock });
                self.add_to_total(amount)?;
            }
        }
        Ok(())
    }

    fn add_policy(
        &mut self,
        other: &mut Wallet,
        synced: &SyncedState,
        nodes: &mut Nodes,
        name: &str,
    ) -> Result<HoldingReason> {
        match SpendableCoins::of_policy(other, synced, nodes, name, &[]) {
            Ok(SpendableCoins { signer, coins, input_size, .. }) => {
                self.piles.extend(signer.map(|signer| Pile { signer: Rc::new(signer), coins, input_size }));
                Ok(HoldingReason::SomeNotSpendable)
            }
            Err(WalletError::Partial(PartialError::Locked { opens })) => Ok(HoldingReason::AllLocked { opens }),
            Err(WalletError::Policy(PolicyUseError::NotAlone { missing, .. })) => {
                Ok(HoldingReason::NeedsOthers { missing })
            }
            Err(error) => Err(error),
        }
    }

    /// Adds the change of closed payment channels that belongs to the first `keys` policy keys of an account.
    fn add_channel_change(&mut self, account: &Account, keys: u32, online: &mut OnlineWallet) -> Result<()> {
        let policy = |index| account.policy_key(index).map(change_policy);
        let policies: Vec<SpendingPolicy> = (0..keys).map(policy).collect::<Result<_, KeysError>>()?;
        let (tip, coins) = match online.wallet.policy_coins(&mut online.nodes, &policies) {
            Err(WalletError::Nodes(error)) if error.needs_node() => {
                online.wallet.events.emit(WalletEvent::ChannelChangeNotSwept);
                return Ok(());
            }
            answer => answer?,
        };

        for (index, policy) in (0..).zip(policies) {
            // Such a coin waits for one block only.
            let lock = policy.hash();
            let is_open = |coin: &&OwnedCoin| coin.lock == lock && coin.status(tip, 0) == CoinStatus::Confirmed;
            let open: Vec<OwnedCoin> = coins.iter().filter(is_open).cloned().collect();
            let Some(way) = ways(&policy).into_iter().next().filter(|_| !open.is_empty()) else { continue };

            let keys = [(account.policy_key(index)?, account.policy_secret_key(index)?)].into();
            let input_size = way.input_size(&policy);
            let signer = OtherKeys { policies: [(lock, policy)].into(), way: Some(way), keys, height: tip.next() };
            self.piles.push(Pile { signer: Rc::new(signer), coins: open, input_size });
        }
        self.add_to_total(unspent_sum(&coins))
    }
}

fn unspent_sum<'a>(coins: impl IntoIterator<Item = &'a OwnedCoin>) -> Amount {
    sum(coins.into_iter().filter(|coin| coin.spent_by.is_none()))
}

impl LockedWallet {
    /// Coins that are not worth their fee stay.
    pub fn plan_sweep(&mut self, source: &SweepSource, fee: FeeRequest) -> Result<TransferPlans> {
        let OnlineWallet { wallet, nodes } = &mut self.online;
        let mut pricing = Pricing::ask(fee, nodes)?;
        // Not a change address, whose coins count before they are confirmed: somebody else may know the other keys, and
        // spend the coins first.
        let to = wallet.own_lock()?;

        let mut plans = Vec::new();
        for Pile { signer, coins, input_size } in &source.piles {
            let request =
                Request { input_size: *input_size, ..Request::all_to(to, pricing.usual().rate, FeeLimit::NONE) };
            let mut coins = coins.clone();
            coins.sort_by_key(|coin| Reverse(coin.value));

            for batch in coins.chunks(most_inputs(*input_size)) {
                let plan = match pricing.plan(nodes, &request, batch) {
                    Err(error) if error.lacks_funds() => break,
                    priced => Plan::new(PlanKind::Transfer, priced?),
                };
                plans.push(Plan { keys: Some(Rc::clone(signer)), ..plan });
            }
        }

        // A fee above the amount needs the owner's permission. If there are other payments, small coins are not worth that
        // question.
        let is_worth_it = |plan: &Plan| plan.payment.fee <= plan.payment.amount();
        if plans.iter().any(is_worth_it) {
            plans.retain(is_worth_it);
        }
        self.limit_transfers(plans, fee)
    }
}
