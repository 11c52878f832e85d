//! What swaps and payment channels have in common: a wallet pays into a policy, watches the policy's coins and takes them out, and a file remembers
//! every step before the step is made.
//!
//! To add a kind of contract:
//! 1. Add a folder here, with its terms, its state, and a `next_step` that decides from a [`ContractView`] alone. The state implements
//!    [`ContractState`](crate::files::state_file::ContractState), which keeps it on disk.
//! 2. Add its command as `wallet/cli/src/commands/mod.rs` says. It implements `Contract` (`wallet/cli/src/commands/contracts/mod.rs`), which carries the steps out.
//! 3. If it has a deadline, let the wallet keep it and meet it, in [`deadlines`].
//! 4. Describe every case in `README.md` beside this file, and what users must know in the book. Let `tests/wallet-trials/src/deal` play it against the real node.

pub mod channel;
pub mod deadlines;
pub mod swap;
mod taking;

use std::path::PathBuf;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::error::RpcError;
use tally_wallet_core::ledger::{ChangeSet, CoinStatus, confirmations, spends, spends_any};
use tally_wallet_core::orders::{Answer, Attempt, Fate, Place};
use tally_wallet_core::plan::size_without_inputs;
use tally_wallet_core::policies::{KeyNames, NamedPolicy, UnixTime, blocks_until, describe, is_long, largest_input};

use crate::files::armour::ArmourError;
use crate::payments::partial::PartialInput;
use crate::payments::{OnlineWallet, Result, SyncOptions, SyncedState, coins_of_policies, history};
use crate::sources::Nodes;
use crate::spending::{DEFAULT_BLOCKS, Pricing};

pub use taking::{Deadline, Rival, Stake, Taking};

/// A transaction gets at least this many blocks, and at least this much time, to be confirmed before a time lock ends.
const LEAST_MARGIN_BLOCKS: u32 = 6;
const MARGIN_SECONDS: u32 = 30 * 60;

/// How many blocks must be left before the other side's time lock ends, so that a transaction sent now is confirmed in time.
pub fn margin_blocks(params: &Params) -> u32 {
    MARGIN_SECONDS.checked_div(params.spacing_seconds).unwrap_or(0).max(LEAST_MARGIN_BLOCKS)
}

/// Whether a channel with this many blocks `left` is too near its end for further payments.
pub fn is_too_late(left: u32, params: &Params) -> bool {
    left < margin_blocks(params)
}

/// The receiver should close a channel this many blocks before its time lock ends: twice the time that this needs.
pub fn closing_blocks(params: &Params) -> u32 {
    2 * margin_blocks(params)
}

/// The default time lock in blocks: as many as take `seconds`, and at least four times the margin. `on_demand` is for networks where blocks
/// have no pace.
pub fn usual_lock(params: &Params, seconds: u32, on_demand: u32) -> u32 {
    seconds.checked_div(params.spacing_seconds).map_or(on_demand, |blocks| blocks.max(4 * margin_blocks(params)))
}

/// The fee rate that blocks are expected to ask of a usual payment.
fn market(nodes: &mut Nodes) -> Result<FeeRate> {
    Ok(Pricing::estimate(DEFAULT_BLOCKS, nodes)?.usual().rate)
}

impl OnlineWallet {
    /// Refuses a wallet without secret keys, which could never take coins out of a contract. Call this before it gives out a key.
    pub fn check_can_sign(&self) -> Result<(), ContractError> {
        match self.wallet.account.can_sign() {
            true => Ok(()),
            false => Err(ContractError::WatchOnly { wallet: self.wallet.file.path.clone() }),
        }
    }

    pub fn height(&mut self) -> Result<Height> {
        Ok(self.nodes.ask(|node| node.block_count())?)
    }

    pub fn look(&mut self, policy: &SpendingPolicy) -> Result<ContractView> {
        ContractView::of(policy, &mut self.nodes, &self.wallet.params)
    }

    /// Finds out why this side's payment is not in a contract. `funding` is the payment as the state file remembers it. If it remembers none, another
    /// copy of the file may have paid: the wallet knows, and its payment is adopted. Returns the result of its sync.
    ///
    /// A cancellation needs this many `confirmations`: until then, a reorg may still confirm the payment.
    pub fn find_setback(
        &mut self,
        view: &mut ContractView,
        funding: &mut Option<Transaction>,
        amount: Amount,
        confirmations: u32,
        options: SyncOptions<'_>,
    ) -> Result<SyncedState> {
        let mut synced = self.sync(options)?;

        let book = synced.book();
        if funding.is_none() {
            let pays = |paid: &&Transaction| {
                paid.outputs.iter().any(|output| output.lock == view.lock && output.value >= amount)
            };
            let sent = book.attempts().filter(|attempt| attempt.is_unanswered() || attempt.was_accepted());
            let found = sent.filter_map(|attempt| Some((attempt, book.graph().get(&attempt.txid).filter(pays)?)));
            let is_gone = |(attempt, _): &(&Attempt, _)| !attempt.is_expected();
            *funding = found.min_by_key(is_gone).map(|(_, paid)| paid.clone());
        }

        view.setback = match funding {
            Some(funding) => self.setback_of(&mut synced, funding, confirmations, options)?,
            // The wallet has forgotten the payment, because something else is final in its place.
            None => {
                (!history::paid_before(&self.wallet, &synced, &[view.lock]).is_empty()).then_some(Setback::Cancelled)
            }
        };
        Ok(synced)
    }

    fn setback_of(
        &mut self,
        synced: &mut SyncedState,
        funding: &Transaction,
        confirmations: u32,
        options: SyncOptions<'_>,
    ) -> Result<Option<Setback>> {
        let txid = funding.txid();
        if synced.book().order_with(&txid).is_none() {
            if self.wallet.file.state().ended.get(&txid).is_some_and(|ended| !ended.is_reorganised) {
                return Ok(Some(Setback::Cancelled));
            }

            // A restored wallet learns the payment from the state file. The contract decides whether it is sent.
            let mut locked = self.lock_and_sync(options)?;
            locked.import(funding, self.wallet.terms_of(funding), Answer::Refused)?;
            locked.store(&mut self.wallet, &ChangeSet::default())?;
            *synced = self.sync(options)?;
        }

        let view = synced.view();
        let review = synced.review();
        let order = synced.book().order_with(&txid);
        let is_over = order.is_none_or(|order| order.is_cancelled() || review.status(order).is_finished());
        Ok(match review.fate(txid) {
            Fate::There(_) | Fate::Unsent => None,
            Fate::Blocked { by: Some(by) } if self.is_buried(synced, &by, confirmations) => Some(Setback::Cancelled),
            // A version with a higher fee waits for the contract.
            Fate::Blocked { by: Some(by) } if !view.has(&by) && synced.planned_version(&txid).is_some() => None,
            Fate::Blocked { by: Some(by) } => Some(Setback::Cancelling(by)),
            Fate::Blocked { by: None } | Fate::Held if is_over => Some(Setback::Cancelled),
            Fate::Blocked { by: None } => Some(Setback::Lost),
            Fate::Held => synced.book().held_by(&txid).map(Setback::Cancelling),
        })
    }

    fn is_buried(&mut self, synced: &SyncedState, txid: &Txid, needed: u32) -> bool {
        match (synced.view().places.get(txid), self.wallet.height_of(txid)) {
            (None | Some(Place::Mempool), _) => false,
            (Some(Place::Final), _) => true,
            (Some(Place::Block), Some(height)) => confirmations(Some(height), synced.snapshot.height) >= needed,
            // Somebody else has double-spent an ancestor.
            (Some(Place::Block), None) => self
                .nodes
                .describe(txid)
                .is_ok_and(|info| info.place.is_some_and(|place| place.confirmations >= needed)),
        }
    }

    /// Remembers a contract in the wallet: the balance then shows its coins, and they can be reached without the state file.
    pub fn remember(&mut self, name: &str, policy: &SpendingPolicy) -> Result<()> {
        let named = NamedPolicy { policy: policy.clone(), names: KeyNames::default() };
        let lock = self.wallet.lock()?;
        self.wallet.remember_policy(&lock, name, &named)
    }

    /// Whether the wallet remembers a contract. One that was restored from its words does not.
    pub fn remembers(&self, policy: &SpendingPolicy) -> bool {
        self.wallet.policies().any(|known| known.policy.hash() == policy.hash())
    }

    /// The wallet shows a contract's coins as long as they are there, also one that was restored from its words. Nothing depends on it, and the next look
    /// tries again. So it does not wait for the wallet's lock.
    pub fn keep_listed(&mut self, name: &str, policy: &SpendingPolicy) {
        if !self.remembers(policy)
            && let Ok(_lock) = self.wallet.file.try_lock()
        {
            let _ = self.remember(name, policy);
        }
    }

    /// Forgets a contract that is over, unless it still holds coins. Returns their sum.
    pub fn forget(&mut self, policy: &SpendingPolicy) -> Result<Amount> {
        if !self.remembers(policy) {
            return Ok(Amount::ZERO);
        }
        let lock = self.wallet.lock()?;
        self.wallet.forget_empty_policy(&lock, &mut self.nodes, policy)
    }

    /// Warns if `amount` is out of reach for more than two years when the other side does not continue.
    pub fn long_lock(&self, amount: Amount, until: Height, tip: Height) -> Option<String> {
        let (blocks, params) = (blocks_until(until, tip), &self.wallet.params);
        is_long(blocks, params).then(|| {
            let time = describe(blocks, params, UnixTime::now());
            format!(
                "{amount} TALLY of {} are locked until block {until} if the other side does not continue: {time}",
                params.name
            )
        })
    }

    /// Warns if taking `amount` out of a contract costs more than half of it.
    pub fn small_amount(&mut self, amount: Amount, policy: &SpendingPolicy) -> Result<Option<String>> {
        let cost = self.market()?.fee_for(size_without_inputs(1, 0) + largest_input(policy));
        let network = &self.wallet.params.name;
        Ok((cost.to_notches() > amount.to_notches() / 2).then(|| {
            format!("{amount} TALLY of {network} are hardly worth it: the fee for taking them is {cost} TALLY now")
        }))
    }
}

/// What keeps this side's payment out of a contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setback {
    /// This transaction takes the payment's coins, but lacks confirmations.
    Cancelling(Txid),
    /// Such a transaction has enough confirmations, or the owner has cancelled the payment without one.
    Cancelled,
    /// A coin that it spends does not exist now. If it comes back, the wallet sends the payment again.
    Lost,
}

/// One refund takes back at most this many coins. The next one takes the others.
const MAX_REFUNDED: usize = 100;

/// The coins of a contract, as of one tip.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContractView {
    pub tip: Height,
    pub lock: LockHash,
    pub unspent: Vec<PartialInput>,
    /// Coins that a transaction in the mempool spends, with its id. Until a block has it, one with a higher fee can replace it.
    pub contested: Vec<(PartialInput, Txid)>,
    /// Transactions that spent coins of the contract, with their confirmations: 0 in the mempool.
    pub spent_by: Vec<(Transaction, u32)>,
    /// The fee rate that blocks are expected to ask for; zero if there is nothing to spend.
    pub market: FeeRate,
    /// Why this side's payment is not in the contract, if something keeps it from there.
    pub setback: Option<Setback>,
}

impl ContractView {
    /// Asks a node about the contract with this policy. That needs no wallet.
    pub fn of(policy: &SpendingPolicy, nodes: &mut Nodes, params: &Params) -> Result<ContractView> {
        let address = [Address::new(params.address_prefix.clone(), policy.hash())];
        // The history last: a coin that is spent in between then shows in both lists, and never in none.
        let (tip, coins) = coins_of_policies(std::slice::from_ref(policy), nodes, params)?;
        let history = nodes.ask(|node| node.address_history(&address, None))?;

        let mut view = ContractView { tip, lock: policy.hash(), ..ContractView::default() };
        for coin in coins {
            let input = PartialInput::of(&coin, policy.clone());
            match coin.status(tip, params.coinbase_maturity) {
                CoinStatus::Confirmed | CoinStatus::Pending => view.unspent.push(input),
                CoinStatus::Spent { by } => view.contested.push((input, by)),
                CoinStatus::Immature { .. } => {}
            }
        }
        for entry in history.transactions.iter().filter(|entry| entry.spent > Amount::ZERO) {
            view.spent_by.push((nodes.raw_transaction(&entry.txid)?, entry.confirmations));
        }
        if !view.unspent.is_empty() {
            view.market = market(nodes)?;
        }
        Ok(view)
    }

    /// Whether the contract has this coin, or had it until a transaction spent it.
    pub fn has_seen(&self, coin: OutPoint) -> bool {
        self.unspent.iter().any(|input| input.outpoint == coin) || self.spent_by.iter().any(|(by, _)| spends(by, coin))
    }

    /// The largest coin with at least `confirmations`. Not the sum: one coin has to pay everything, because taking out hundreds of small ones
    /// costs more than they are worth, or does not fit into a transaction.
    pub fn funds(&self, confirmations: u32) -> Amount {
        let is_deep = |coin: &&PartialInput| {
            coin.height.is_some_and(|height| self.tip.get() + 1 >= height.get().saturating_add(confirmations))
        };
        self.unspent.iter().filter(is_deep).map(|coin| coin.spent.value).max().unwrap_or_default()
    }

    /// The coin that pays `amount`. Anybody can send more coins to a contract: smaller ones do not count, and of several the oldest is the
    /// safest.
    pub fn payment(&self, amount: Amount) -> Option<&PartialInput> {
        let enough = self.unspent.iter().filter(|coin| coin.spent.value >= amount);
        enough.min_by_key(|coin| (coin.height.is_none(), coin.height))
    }

    /// Whether somebody has paid `amount`, wherever it is by this time.
    pub fn is_paid(&self, amount: Amount) -> bool {
        self.payment(amount).is_some() || !self.spent_by.is_empty()
    }

    /// The coin that pays `amount` although a transaction in the mempool spends it, and that transaction.
    fn contested_payment(&self, amount: Amount) -> Option<&(PartialInput, Txid)> {
        self.contested.iter().find(|(coin, _)| coin.spent.value >= amount)
    }

    /// The coins to take back after the time lock, the largest first: all that are worth twice their fee, whoever paid them. If none is, the
    /// coin that pays `amount`.
    fn to_take_back(&self, amount: Amount) -> Vec<PartialInput> {
        let is_worth_it = |coin: &&PartialInput| {
            let least = self.market.fee_for(2 * largest_input(&coin.policy)).checked_add(DUST_LIMIT);
            coin.height.is_some() && least.is_some_and(|least| coin.spent.value >= least)
        };
        let mut coins: Vec<PartialInput> = self.unspent.iter().filter(is_worth_it).cloned().collect();
        coins.sort_by_key(|coin| (std::cmp::Reverse(coin.spent.value), coin.outpoint));
        coins.truncate(MAX_REFUNDED);
        if coins.is_empty() {
            coins.extend(self.payment(amount).cloned());
        }
        coins
    }
}

/// What `other` pays to the lock `contract`, if it has replaced `funding`: it spends one of the same coins (a double spend), so only one of the
/// two can ever be confirmed. `wallet bump` makes such transactions.
pub fn replacement_pays(funding: &Transaction, other: &Transaction, contract: &LockHash) -> Option<Amount> {
    let is_replacement = funding.txid() != other.txid() && spends_any(other, &funding.inputs);
    let paid = other.outputs.iter().filter(|output| output.lock == *contract).map(|output| output.value);
    paid.max().filter(|_| is_replacement)
}

#[derive(Debug, thiserror::Error)]
pub enum ContractError {
    #[error("this is not the other side's message: {0}")]
    Message(#[from] ArmourError),
    #[error("only the {who} can do that")]
    WrongSide { who: &'static str },
    #[error("{amount} TALLY is too little: nodes relay no output below {DUST_LIMIT} TALLY")]
    TooLittle { amount: Amount },
    /// Names the file, because a swap has two wallets.
    #[error("the wallet {} is watch-only: it has no private keys and cannot sign", wallet.display())]
    WatchOnly { wallet: PathBuf },
    /// Not [`crate::files::wallet_file::FileError::Missing`]: a new wallet has other keys, so creating one does not help.
    #[error("there is no wallet file {}", wallet.display())]
    WalletGone { wallet: PathBuf },
    #[error("the wallet {} needs its passphrase", wallet.display())]
    WalletClosed { wallet: PathBuf },
    #[error("the wallet {} uses another network now", wallet.display())]
    WalletElsewhere { wallet: PathBuf },

    // Swaps.
    #[error("the {what} of the partner's message is not what was agreed")]
    Mismatch { what: &'static str },
    #[error("both wallets are on the same network: a swap needs two")]
    OneNetwork,
    /// The time locks would let the partner take both payments.
    #[error("the time locks leave too little time: {problem}")]
    TooLittleTime { problem: String },
    #[error("this offer would lock your coins for more than two years, so nothing was accepted: {risk}")]
    LockTooLong { risk: String },
    #[error("the partner's acceptance is missing")]
    NotAccepted,

    // Payment channels.
    #[error("this channel cannot be accepted: {problem}")]
    Unacceptable { problem: String },
    #[error("you have accepted this opening already")]
    Accepted,
    #[error("the channel has {left} TALLY left to pay, after the fee of its last transaction")]
    Exhausted { left: Amount },
    #[error("this is not a payment of this channel")]
    Foreign,
    #[error("the payment is not signed by the payer")]
    Unsigned,
    #[error("this payment adds nothing: {known} TALLY were paid before")]
    NothingNew { known: Amount },
    #[error(
        "only {left} blocks are left before the payer can take everything back, so the channel accepts no more payments"
    )]
    TooLate { left: u32 },
    #[error("the coins would be locked for {left} more blocks, and a channel needs at least {least}: nothing was paid")]
    TooShort { left: u32, least: u32 },
    #[error("nothing was paid yet, so there is nothing to close")]
    NothingPaid,
    #[error("this channel is over: you have taken everything back")]
    TakenBack,
    #[error("this channel is over: the receiver has closed it")]
    Closed,
    #[error("this channel is over: its first transaction was cancelled")]
    Cancelled,
    #[error("the first transaction was replaced")]
    Replaced,
    #[error(
        "the channel's coin is gone: no block has the payer's first transaction, so your payments are worth nothing now"
    )]
    CoinGone,
    #[error("no node accepts the last transaction now, and a block below {until} must have it: {refusal}")]
    CannotClose { until: Height, refusal: RpcError },
    #[error("you can take the coins back from block {from}; the chain is at block {tip}")]
    TooEarly { from: Height, tip: Height },
}
