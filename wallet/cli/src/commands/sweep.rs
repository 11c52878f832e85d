//! `wallet sweep`: moves everything to this wallet that belongs to other backup words, another wallet file with its policies, or loose keys.
//! It makes one transaction for each policy, and for each channel's change.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;
use tally_primitives::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::params::Params;
use tally_primitives::parsing::text;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Amount;
use tally_process::shell;
use tally_process::tally::examples_in;
use tally_wallet_core::keys::{Account, Addresses, Backup, CoinType, KeySource, KeysError};
use tally_wallet_core::ledger::{CoinStatus, Ledger, OwnedCoin, Rows, Snapshot, sum};
use tally_wallet_core::orders::{Book, FINAL_DEPTH};
use tally_wallet_core::plan::{FeeLimit, OtherKeys, Payment, Request, Signer, key_input};
use tally_wallet_core::policies::{KeyNames, PolicyUseError, ways};
use tally_wallet_library::files::network;
use tally_wallet_library::files::wallet_file::Closed;
use tally_wallet_library::payments::partial::PartialError;
use tally_wallet_library::payments::pricing::{self, DEFAULT_BLOCKS, Price, PricedPayment, Pricing};
use tally_wallet_library::payments::{
    LockedState, OnlineWallet, OwnKey, POLICY_GAP, SpendableCoins, SyncOptions, SyncedState, Wallet, WalletError,
    WithheldCoins, change_policy,
};
use tally_wallet_library::sources::{Nodes, NodesError, scan_far};
use zeroize::Zeroizing;

use super::paying::{Session, agree, fee_line};
use super::phrase::{self, ExtensionArgs};
use super::{Printed, sent_in};
use crate::event_printer::print_events;
use crate::notices::Progress;
use crate::options::{GapOption, Paying};
use crate::person::file_or_person;
use crate::prompt::PassphraseSource;
use crate::saved_output::BEFORE_UNSENT;
use crate::{Context, Result, command_for, formats};

#[derive(Debug, Args)]
#[command(mut_arg("gap", |gap| gap.conflicts_with_all(["from_wallet", "keys_file"])))]
pub struct Sweep {
    /// Read the other recovery phrase from a file instead of asking for it; `-` is standard input
    #[arg(long, value_name = "FILE", group = "source")]
    pub words_file: Option<PathBuf>,
    #[command(flatten)]
    pub extension: ExtensionArgs,
    #[command(flatten)]
    pub gap: GapOption,
    /// Take the coins of another wallet file, or of a local testnet's person
    #[arg(long, value_name = "FILE", group = "source")]
    pub from_wallet: Option<PathBuf>,
    /// File with that wallet's passphrase, if it differs from this one's
    #[arg(long, value_name = "FILE", requires = "from_wallet")]
    pub from_passphrase_file: Option<PathBuf>,
    /// Take the coins of the private keys in a file; each line has 64 hexadecimal digits, and `-` is standard input
    #[arg(long, value_name = "FILE", group = "source")]
    pub keys_file: Option<PathBuf>,
    #[command(flatten)]
    pub paying: Paying,
}

#[derive(Debug, thiserror::Error)]
pub enum SweepError {
    /// `there` is the sum of all coins. None of them can be spent now, for these `reasons`.
    #[error("there is nothing to sweep: {}", describe_rest(*there, reasons))]
    Nothing { there: Amount, reasons: Vec<String> },
    #[error("there is nothing to merge: at least two confirmed coins must be worth three times their fee")]
    NothingToMerge,
    #[error("the file holds no keys: write each on its own line, as 64 hexadecimal digits")]
    NoKeys,
    #[error("line {line} is not a private key: a key has 64 hexadecimal digits")]
    NotAKey { line: usize },
    #[error("that is this wallet itself: its coins are here already")]
    SameWallet,
}

fn describe_rest(there: Amount, reasons: &[String]) -> String {
    match (there == Amount::ZERO, reasons) {
        (true, _) => "it holds no coins".to_owned(),
        (false, []) => format!("it holds {there} TALLY, but none of that can be spent now"),
        (false, reasons) => format!("it holds {there} TALLY, but {}", reasons.join(", and ")),
    }
}

pub(crate) fn run(context: &Context, options: &Sweep) -> Result<Printed> {
    let mut online = context.online()?;
    let Source { piles, there, mut reasons, holdings, lock: _other } = Source::open(context, options, &mut online)?;
    let consent = options.paying.consent;
    let mut session = Session::begin(context, online, consent, context.sync_options_for_paying(consent))?;

    let Session { online, synced, .. } = &mut session;
    let mut pricing = Pricing::ask(options.paying.fee.choice(DEFAULT_BLOCKS), &mut online.nodes)?;
    // Not a change address, whose coins count before they are confirmed: somebody else may know the other keys, and spend the coins first.
    let to = online.wallet.own_lock()?;
    let planned = plan(&mut pricing, &mut online.nodes, to, &piles)?;
    let prices = planned.iter().map(|(_, priced)| priced.price).collect();

    let payments = sign_what_fits(context, &online.wallet.params, synced.book(), planned, &mut reasons)?;
    let remaining = |holding: Holding| holding.without(payments.iter().map(|(payment, _)| payment));
    let policies: Vec<Holding> = holdings.into_iter().filter_map(remaining).collect();
    if payments.is_empty() {
        policies.iter().for_each(|holding| context.notices.warning(holding.text()));
        return Err(SweepError::Nothing { there, reasons }.into());
    }
    let (limit, wording) = (options.paying.fee.limit(), ("Take", "Take it?"));
    let batch = Batch { payments, there, reasons, policies, prices, limit, wording };
    batch.carry_out(&mut session, None)
}

/// As many payments as necessary, each with its signer: a transaction has room for some hundred coins, all of one kind. Coins that are not worth
/// their fee stay. [`Batch::carry_out`] compares the total of the fees with the owner's limit.
fn plan<'a>(
    pricing: &mut Pricing,
    nodes: &mut Nodes,
    to: LockHash,
    piles: &'a [Pile],
) -> Result<Vec<(&'a dyn Signer, PricedPayment)>, WalletError> {
    let mut payments: Vec<(&'a dyn Signer, PricedPayment)> = Vec::new();
    for pile in piles {
        let request =
            Request { input_size: pile.input_size, ..Request::all_to(to, pricing.usual().rate, FeeLimit::NONE) };
        let mut coins = pile.coins.clone();
        coins.sort_by_key(|coin| core::cmp::Reverse(coin.value));
        for batch in coins.chunks(tally_wallet_core::plan::most_inputs(pile.input_size)) {
            match pricing.plan(nodes, &request, batch) {
                Err(error) if error.lacks_funds() => break,
                payment => payments.push((&*pile.signer, payment?)),
            }
        }
    }
    // A fee above the amount needs the owner's permission. If there are other payments, small coins are not worth that question.
    let is_worth_it = |(_, priced): &(_, PricedPayment)| priced.payment.fee <= priced.payment.amount();
    if payments.iter().any(is_worth_it) {
        payments.retain(is_worth_it);
    }
    Ok(payments)
}

/// The wallet file keeps each transaction until it is final. It needs four bytes for each byte, and may have 64 MiB.
const MAX_STORED_BYTES: usize = 10_000_000;

/// Signs as many payments as the wallet file has room for, but at least one. Adds to the `reasons` if coins are left over.
pub(super) fn sign_what_fits(
    context: &Context,
    params: &Params,
    book: &Book,
    planned: Vec<(&dyn Signer, PricedPayment)>,
    reasons: &mut Vec<String>,
) -> Result<Vec<(Payment, Transaction)>> {
    let mut bytes: usize = book.graph().0.values().map(|stored| stored.transaction.encoded_size()).sum();
    let fitting = planned.iter().take_while(|(_, priced)| {
        bytes += priced.payment.size;
        bytes <= MAX_STORED_BYTES
    });
    let count = fitting.count().max(1);
    if count < planned.len() {
        reasons.push(format!("too many coins for one run: repeat it after {FINAL_DEPTH} confirmations"));
    }

    let genesis = params.genesis_hash();
    let mut progress = Progress::start(&context.notices);
    let mut payments = Vec::new();
    for (signer, PricedPayment { payment, .. }) in planned.into_iter().take(count) {
        show_progress(&mut progress, "signing", payments.len() + 1, count);
        let transaction = payment.sign(signer, &genesis)?;
        payments.push((payment, transaction));
    }
    Ok(payments)
}

/// So few transactions take only a moment.
const FEW_TRANSACTIONS: usize = 3;

fn show_progress(progress: &mut Progress, verb: &str, number: usize, count: usize) {
    if count > FEW_TRANSACTIONS {
        progress.show(format_args!("{verb} transaction {number} of {count}"));
    }
}

const MAX_KEYS_BYTES: u64 = 1 << 20;

/// Coins that the same keys spend in the same way.
pub(super) struct Pile {
    pub signer: Box<dyn Signer>,
    /// The coins that can be spent now.
    pub coins: Vec<OwnedCoin>,
    pub input_size: usize,
}

pub(super) struct Source {
    pub piles: Vec<Pile>,
    /// The sum of all coins, spendable or not.
    pub there: Amount,
    /// Why some coins of single keys cannot be spent now.
    pub reasons: Vec<String>,
    /// The policies that hold a part of it.
    pub holdings: Vec<Holding>,
    /// Keeps other processes from spending from the same wallet file until the sweep is done.
    pub lock: Option<LockedState>,
}

impl Source {
    /// The coins of single keys in `seen`. Besides, policies hold `held`, of which `piles` can be spent now.
    fn new(
        signer: impl Signer + 'static,
        seen: &Snapshot,
        frozen: &BTreeSet<OutPoint>,
        params: &Params,
        (mut piles, held): (Vec<Pile>, Amount),
    ) -> Result<Source> {
        let coins = seen.spendable(params.coinbase_maturity, frozen);
        piles.insert(0, Pile { signer: Box::new(signer), coins, input_size: key_input() });
        let own = sum(seen.coins.iter().filter(|coin| coin.spent_by.is_none()));
        let there = own.checked_add(held).ok_or(NodesError::Overflow)?;
        let reasons = reasons(WithheldCoins::of(seen, params.coinbase_maturity, frozen));
        Ok(Source { piles, there, reasons, holdings: Vec::new(), lock: None })
    }

    pub fn open(context: &Context, options: &Sweep, online: &mut OnlineWallet) -> Result<Source> {
        let OnlineWallet { wallet, nodes } = online;
        match (&options.from_wallet, &options.keys_file) {
            (Some(path), _) => from_wallet(context, &file_or_person(path, &context.notices)?, options, online),
            (None, Some(path)) => from_keys(read_keys(path)?, wallet, nodes),
            (None, None) => {
                let gap = options.gap.of_addresses();
                let is_used = |backup: &Backup| phrase::is_used(backup, &wallet.params, gap, nodes);
                let backup = phrase::read_backup(context, options.words_file.as_deref(), &options.extension, is_used)?;
                from_words(context, &KeySource::Backup(backup), options.gap, wallet, nodes)
            }
        }
    }
}

fn from_wallet(context: &Context, path: &Path, options: &Sweep, online: &mut OnlineWallet) -> Result<Source> {
    let wallet = &online.wallet;
    let closed = Closed::read(path)?;
    network::check_mark(closed.mark(), &wallet.params)?;
    let passphrase = match closed.is_encrypted() {
        true => Some(PassphraseSource::new(options.from_passphrase_file.clone(), &context.notices).of_swept(path)?),
        false => None,
    };
    let events = print_events(&context.notices, &command_for(path));
    let mut other = Wallet::new(closed.open(passphrase.as_ref())?, wallet.params.clone(), events)?;
    check_other(&other.account, wallet)?;

    // `--background` does not apply to the other wallet.
    let sync_options = SyncOptions { is_background: false, ..context.sync_options_for_paying(options.paying.consent) };

    // The other wallet syncs with the nodes of this one.
    mem::swap(&mut online.wallet, &mut other);
    let synced = online.lock_and_sync(sync_options);
    mem::swap(&mut online.wallet, &mut other);
    let synced = synced?;

    let OnlineWallet { wallet, nodes } = online;
    let (piles, holdings) = of_policies(context, &mut other, &synced, path, nodes)?;
    let held = Amount::checked_sum(holdings.iter().map(|holding| holding.amount)).ok_or(NodesError::Overflow)?;
    let frozen = &other.file.state().frozen;
    let source = Source::new(other.account, &synced.snapshot, frozen, &wallet.params, (piles, held))?;
    Ok(Source { holdings, lock: Some(synced), ..source })
}

/// Why coins cannot be spent now, and what to do about it.
fn reasons(withheld: WithheldCoins) -> Vec<String> {
    let mut reasons = Vec::from_iter(withheld.sums().map(|sum| format!("{} TALLY are {}", sum.amount, sum.reason)));
    if withheld.frozen > Amount::ZERO {
        reasons.push(examples_in("`wallet coins unfreeze TXID:INDEX` in that wallet releases a frozen coin"));
    }
    reasons
}

/// Refuses this wallet itself: the payment would only cost a fee. Watching another wallet counts as being the same.
fn check_other(account: &Account, wallet: &Wallet) -> Result<(), SweepError> {
    if account.key() == wallet.account.key() { Err(SweepError::SameWallet) } else { Ok(()) }
}

fn from_words(
    context: &Context,
    keys: &KeySource,
    gap: GapOption,
    wallet: &Wallet,
    nodes: &mut Nodes,
) -> Result<Source> {
    let params = &wallet.params;
    let account = keys.account(CoinType::from(&params.address_prefix))?;
    check_other(&account, wallet)?;

    let mut addresses = Addresses::new(&account, params.address_prefix.clone());
    let snapshot = scan_far(&mut addresses, &mut Ledger::default(), Rows::default(), gap.of_addresses(), nodes, None)?;
    let rests = of_rests(context, &account, gap.of_policy_keys().max(POLICY_GAP), wallet, nodes)?;
    Source::new(account, &snapshot, &BTreeSet::new(), params, rests)
}

fn read_keys(path: &Path) -> Result<Vec<SecretKey>> {
    let text = formats::read_text_file(path, MAX_KEYS_BYTES)?;
    let mut keys = Vec::new();
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        let mut bytes = Zeroizing::new([0; 32]);
        let digits = Zeroizing::new(text::hex_digits(text));
        hex::decode_to_slice(&*digits, &mut *bytes).map_err(|_| SweepError::NotAKey { line })?;
        keys.push(SecretKey::from_bytes(&bytes).map_err(|_| SweepError::NotAKey { line })?);
    }
    Ok(keys)
}

/// The coins of loose keys. Coins of this wallet's own keys are here already.
fn from_keys(keys: Vec<SecretKey>, wallet: &mut Wallet, nodes: &mut Nodes) -> Result<Source> {
    if keys.is_empty() {
        return Err(SweepError::NoKeys.into());
    }
    let mut keys: BTreeMap<PublicKey, SecretKey> = keys.into_iter().map(|key| (key.public_key(), key)).collect();
    let own = wallet.own_keys(&keys.keys().copied().collect())?;
    keys.retain(|key, _| !matches!(own.get(key), Some(OwnKey::Address(_))));
    if keys.is_empty() {
        return Err(SweepError::SameWallet.into());
    }
    let policies: Vec<SpendingPolicy> = keys.keys().copied().map(SpendingPolicy::Key).collect();
    let (height, coins) = wallet.policy_coins(nodes, &policies)?;
    let policies = policies.into_iter().map(|policy| (policy.hash(), policy)).collect();
    let signer = OtherKeys { policies, way: None, keys, height: height.next() };
    let seen = Snapshot { height, coins, ..Snapshot::default() };
    Source::new(signer, &seen, &BTreeSet::new(), &wallet.params, (Vec::new(), Amount::ZERO))
}

/// What stays under a policy of the other wallet, and how to get it.
#[derive(Serialize)]
pub struct Holding {
    policy: String,
    pub amount: Amount,
    reason: String,
    /// The command that takes it, or the first of several.
    command: String,
    #[serde(skip)]
    lock: LockHash,
}

impl Holding {
    /// Subtracts what the payments spend. `None` if nothing is left.
    pub fn without<'a>(mut self, payments: impl Iterator<Item = &'a Payment>) -> Option<Holding> {
        let spent = payments.flat_map(|payment| &payment.spent).filter(|coin| coin.lock == self.lock);
        let taken = Amount::checked_sum(spent.map(|coin| coin.value))?;
        self.amount = self.amount.checked_sub(taken).filter(|left| *left > Amount::ZERO)?;
        Some(self)
    }

    pub fn text(&self) -> String {
        let Holding { policy, amount, reason, command, .. } = self;
        examples_in(&format!("{amount} TALLY stay under the policy {policy}: {reason}. To get them:\n  {command}"))
    }
}

/// What the policies of another wallet hold, the one at `path`, and the part that its keys can spend alone now.
fn of_policies(
    context: &Context,
    other: &mut Wallet,
    synced: &SyncedState,
    path: &Path,
    nodes: &mut Nodes,
) -> Result<(Vec<Pile>, Vec<Holding>), WalletError> {
    let (mut piles, mut holdings) = (Vec::new(), Vec::new());
    let known: Vec<(String, SpendingPolicy)> =
        other.policies().map(|known| (known.name.clone(), known.policy.clone())).collect();
    let policies: Vec<SpendingPolicy> = known.iter().map(|(_, policy)| policy.clone()).collect();
    let coins = match other.policy_coins(nodes, &policies) {
        Err(WalletError::Nodes(error)) if error.needs_node() => {
            context.notices.warning("the policies of the other wallet keep their coins: light mode cannot find them");
            return Ok((piles, holdings));
        }
        answer => answer?.1,
    };
    for (policy, lock) in known.into_iter().map(|(name, policy)| (name, policy.hash())) {
        let amount = sum(coins.iter().filter(|coin| coin.lock == lock && coin.spent_by.is_none()));
        if amount == Amount::ZERO {
            continue;
        }
        let (wallet, name) = (command_for(path), shell::word(&policy));
        let alone = format!("{wallet} send ADDRESS max --from {name}");
        let (reason, command) = match SpendableCoins::of_policy(other, synced, nodes, &policy, &[]) {
            Ok(SpendableCoins { signer, coins, input_size, .. }) => {
                piles.extend(signer.map(|signer| Pile { signer: Box::new(signer), coins, input_size }));
                ("unconfirmed, frozen, still locked, or not worth the fee".to_owned(), alone)
            }
            Err(WalletError::Partial(PartialError::Locked { opens })) => {
                (format!("it opens {}", opens.text(&KeyNames::default())), alone)
            }
            Err(WalletError::Policy(PolicyUseError::NotAlone { missing, .. })) => {
                let together = format!("{wallet} partial create ADDRESS max --from {name} --output FILE");
                (format!("the other wallet's keys are not enough; missing: {missing}"), together)
            }
            Err(error) => return Err(error),
        };
        holdings.push(Holding { policy, amount, reason, command, lock });
    }
    Ok((piles, holdings))
}

/// The change of closed payment channels that belongs to the first `keys` policy keys of an account, and its sum. `wallet` can be any wallet on the
/// same network.
fn of_rests(
    context: &Context,
    account: &Account,
    keys: u32,
    wallet: &Wallet,
    nodes: &mut Nodes,
) -> Result<(Vec<Pile>, Amount), WalletError> {
    let policy = |index| account.policy_key(index).map(change_policy);
    let policies: Vec<SpendingPolicy> = (0..keys).map(policy).collect::<Result<_, KeysError>>()?;
    let (tip, coins) = match wallet.policy_coins(nodes, &policies) {
        Err(WalletError::Nodes(error)) if error.needs_node() => {
            context
                .notices
                .warning("the change of closed payment channels stays where it is: light mode cannot find it");
            return Ok((Vec::new(), Amount::ZERO));
        }
        answer => answer?,
    };
    let mut piles = Vec::new();
    for (index, policy) in (0..).zip(policies) {
        let lock = policy.hash();
        // Such a coin waits for one block only.
        let is_open = |coin: &&OwnedCoin| coin.lock == lock && coin.status(tip, 0) == CoinStatus::Confirmed;
        let open: Vec<OwnedCoin> = coins.iter().filter(is_open).cloned().collect();
        let Some(way) = ways(&policy).into_iter().next().filter(|_| !open.is_empty()) else { continue };
        let keys = [(account.policy_key(index)?, account.policy_secret_key(index)?)].into();
        let input_size = way.input_size(&policy);
        let policies = [(lock, policy)].into();
        let signer = Box::new(OtherKeys { policies, way: Some(way), keys, height: tip.next() });
        piles.push(Pile { signer, coins: open, input_size });
    }
    Ok((piles, sum(coins.iter().filter(|coin| coin.spent_by.is_none()))))
}

#[derive(Serialize)]
struct Swept {
    amount: Amount,
    fee: Amount,
    /// Coins that cannot be taken now: immature, frozen, unconfirmed, locked by a policy, or worth less than their fee.
    left: Amount,
    /// The policies that hold a part of what is left.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    policies: Vec<Holding>,
    transactions: Vec<SweptTransaction>,
}

#[derive(Serialize)]
struct SweptTransaction {
    txid: Txid,
    fee: Amount,
    size: usize,
    /// `unknown` if nobody can say whether a node has it. Then the payments after it were not sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'static str>,
    /// Only if nothing was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    hex: Option<String>,
}

/// Signed payments of this wallet to itself, with one question for all: a transaction has room for only some hundred coins.
pub struct Batch {
    pub payments: Vec<(Payment, Transaction)>,
    pub there: Amount,
    pub reasons: Vec<String>,
    pub policies: Vec<Holding>,
    /// In the order of the payments.
    pub prices: Vec<Price>,
    /// The owner's limit, for all of them together.
    pub limit: FeeLimit,
    /// The verb of the summary, and the question.
    pub wording: (&'static str, &'static str),
}

impl Batch {
    /// Shows the payments, asks, and sends them. `advice` is what the owner should know afterwards.
    pub(super) fn carry_out(self, session: &mut Session<'_>, advice: Option<&str>) -> Result<Printed> {
        let Session { context, consent, .. } = *session;
        let total = |part: fn(&Payment) -> Amount| {
            Amount::checked_sum(self.payments.iter().map(|(payment, _)| part(payment))).unwrap_or_default()
        };
        let (amount, fee) = (total(Payment::amount), total(|payment| payment.fee));
        let parents = pricing::total(self.prices.iter().take(self.payments.len()).map(|price| price.paid));
        self.limit.check(fee, self.payments.iter().map(|(payment, _)| payment.size).sum(), amount, parents)?;
        let left = amount.checked_add(fee).and_then(|taken| self.there.checked_sub(taken)).unwrap_or_default();
        let mut summary = self.summary(amount, fee, left);
        summary.extend(self.policies.iter().map(|holding| format!("\n{}", holding.text())));
        agree(&context.notices, &mut summary, self.wording.1, consent)?;

        let (accepted, doubt) = if consent.dry_run { (self.payments.len(), None) } else { self.send(session)? };
        let attempted = accepted + usize::from(doubt.is_some());

        let mut transactions = Vec::new();
        let mut lines = Vec::from_iter(Some(summary).filter(|summary| !summary.is_empty()));
        for (index, (payment, transaction)) in self.payments.iter().take(attempted).enumerate() {
            let txid = transaction.txid();
            let hex = consent.dry_run.then(|| hex::encode(encode::encode(transaction)));
            let answer = (index == accepted).then_some("unknown");
            lines.push(match (&hex, answer) {
                (Some(hex), _) => format!("{BEFORE_UNSENT}{txid}:\n{hex}"),
                (None, None) => format!("Sent in transaction {txid}"),
                (None, Some(_)) => format!("Perhaps sent in transaction {txid}"),
            });
            transactions.push(SweptTransaction { txid, fee: payment.fee, size: payment.size, answer, hex });
        }

        lines.extend(advice.filter(|_| doubt.is_none()).map(str::to_owned));
        let sent = transactions.iter().filter(|sent| sent.hex.is_none() && sent.answer.is_none());
        let done = sent_in(sent.map(|sent| sent.txid));
        let swept = Swept { amount, fee, left, policies: self.policies, transactions };
        Ok(Printed { done, ..Printed::new(context, &swept, lines.join("\n")) }.but(doubt.map(Into::into)))
    }

    /// Returns how many payments a node has accepted, and the error if the next one got no answer.
    fn send(&self, session: &mut Session<'_>) -> Result<(usize, Option<WalletError>)> {
        let Session { context, online, synced, .. } = session;
        let mut progress = Progress::start(&context.notices);
        let mut accepted = 0;
        let sent = synced.send_transfers(online, &self.payments, &mut || {
            accepted += 1;
            show_progress(&mut progress, "sent", accepted, self.payments.len());
        });
        drop(progress);

        match sent {
            Ok(()) | Err(WalletError::Unanswered { .. }) => Ok((accepted, sent.err())),
            Err(error) => {
                warn_of_sent(context, &self.payments[..accepted]);
                Err(error.into())
            }
        }
    }

    fn summary(&self, amount: Amount, fee: Amount, left: Amount) -> String {
        let mut lines = vec![format!("{:<7} {amount:>17} TALLY", self.wording.0)];
        lines.extend(self.payments.iter().zip(&self.prices).map(|((payment, _), price)| fee_line(payment, price)));
        if self.payments.len() > 1 {
            lines.push(format!("Fees    {fee:>17} TALLY  (total of {} transactions)", self.payments.len()));
        }
        if left > Amount::ZERO {
            let reasons = match self.reasons.is_empty() {
                true => "cannot be spent now, or not worth the fee".to_owned(),
                false => self.reasons.join(", "),
            };
            lines.push(format!("Left    {left:>17} TALLY  ({reasons})"));
        }
        lines.join("\n")
    }
}

/// The error of a later payment would look as if none had been made.
fn warn_of_sent(context: &Context, payments: &[(Payment, Transaction)]) {
    for (_, transaction) in payments {
        context.notices.warning(format_args!("transaction {} was sent before the error", transaction.txid()));
    }
}
