//! `wallet channel`: many payments with only two transactions. Opening a channel, accepting it, and paying are here; the steps that follow from what
//! the chain shows are in `steps.rs`.

mod steps;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::json;
use steps::Channel;
use tally_primitives::hash::Txid;
use tally_primitives::keys::PublicKey;
use tally_primitives::params::Params;
use tally_primitives::transaction::DUST_LIMIT;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_process::shell;
use tally_process::tally::examples_in;
use tally_wallet_core::ledger::confirmations;
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::blocks_until;
use tally_wallet_library::contracts::channel::{ChannelState, OpenChannel, Side, Terms};
use tally_wallet_library::contracts::{
    ContractError, ContractView, closing_blocks, is_too_late, margin_blocks, replacement_pays, usual_lock,
};
use tally_wallet_library::files::state_file::{StateFile, StateFileError, check_free, relative};
use tally_wallet_library::payments::partial::PartialTransaction;
use tally_wallet_library::payments::{OnlineWallet, Wallet};
use tally_wallet_library::sources::Scope;

use super::{Contract, OpenWallet, command_with};
use crate::advice::{AdvisedCommand, ShownTxid};
use crate::commands::partial::read_text;
use crate::commands::{Printed, sent_in};
use crate::{Context, Result, prompt};

#[derive(Debug, Subcommand)]
#[command(after_help = "\
The receiver gives the payer a key and an address:
  wallet policy key
  wallet address
The payer opens the channel, and pays as often as needed:
  wallet channel open pay.channel KEY ADDRESS 10 > opening
  wallet channel pay pay.channel 0.25 > payment
The receiver checks these messages, and closes before the time lock ends:
  wallet channel accept earn.channel opening
  wallet channel receive earn.channel payment
  wallet channel close earn.channel
If the receiver never closes it, the payer takes everything back:
  wallet channel refund pay.channel")]
pub enum ChannelCommand {
    /// Lock an amount for payments to one receiver, and print the message for them
    Open(OpenChannelArgs),
    /// Check a channel that a payer opened to you
    Accept(AcceptChannel),
    /// Make a payment, and print the message for the receiver. Nothing goes to the chain
    Pay(PayChannel),
    /// Check a payment and keep it
    Receive(ReceiveChannel),
    /// Take everything that was paid: this ends the channel
    Close(EndChannel),
    /// Take everything back after the time lock
    Refund(EndChannel),
    /// Show the channel, and repair what a crash interrupted
    Status {
        /// File that remembers the channel
        #[arg(value_name = "STATE")]
        state: PathBuf,
    },
}

#[derive(Debug, Args)]
pub struct OpenChannelArgs {
    /// New file that will remember the channel
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The receiver's key, from `wallet policy key`
    #[arg(value_name = "KEY")]
    pub receiver: PublicKey,
    /// The receiver's address
    #[arg(value_name = "ADDRESS")]
    pub address: String,
    /// Amount to lock
    pub amount: Amount,
    /// Length of the time lock in blocks [default: about 24 hours]
    #[arg(long, value_name = "BLOCKS")]
    pub lock: Option<u32>,
    /// Do not ask before paying
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub struct AcceptChannel {
    /// New file that will remember the channel, or its file if the payer has replaced the first transaction
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The payer's message; `-` is standard input
    #[arg(value_name = "OPENING")]
    pub opening: PathBuf,
    /// Confirmations that the locked coin needs before payments count
    #[arg(long, value_name = "BLOCKS", default_value_t = 6)]
    pub confirmations: u32,
}

#[derive(Debug, Args)]
pub struct PayChannel {
    /// File that remembers the channel
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// Amount to pay now; without it the last message is printed again
    pub amount: Option<Amount>,
    /// Bring the sum of all payments to this amount; an earlier message that never arrived does not count
    #[arg(long, value_name = "AMOUNT", conflicts_with = "amount")]
    pub total: Option<Amount>,
}

#[derive(Debug, Args)]
pub struct ReceiveChannel {
    /// File that remembers the channel
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// The payer's message; `-` is standard input
    #[arg(value_name = "PAYMENT")]
    pub payment: PathBuf,
}

#[derive(Debug, Args)]
pub struct EndChannel {
    /// File that remembers the channel
    #[arg(value_name = "STATE")]
    pub state: PathBuf,
    /// Check again every SECONDS until the channel is closed, even if disks or nodes fail [default: check once]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub every: Option<u64>,
}

const LOCK_SECONDS: u32 = 24 * 60 * 60;
/// The same for networks where blocks are made on demand.
const LOCK_BLOCKS: u32 = 100;

pub(crate) fn run(context: &Context, command: &ChannelCommand) -> Result<Printed> {
    let shown = match command {
        ChannelCommand::Open(options) => return open(context, options),
        ChannelCommand::Accept(options) => accept(context, options)?,
        ChannelCommand::Pay(options) => return pay(context, options),
        ChannelCommand::Receive(options) => receive(context, options)?,
        ChannelCommand::Close(options) => steps::end(context, options, Side::Receiver)?,
        ChannelCommand::Refund(options) => steps::end(context, options, Side::Payer)?,
        ChannelCommand::Status { state } => Channel::open(context, state, None)?.take_step()?,
    };
    let done = sent_in(shown.txid.filter(|_| ["closing", "refunding"].contains(&shown.state)));
    Ok(Printed { done, ..Printed::new(context, &shown, shown.text()) })
}

/// Prints a message for the other side. `what` has happened, and must not happen again if it cannot be printed.
fn message(context: &Context, message: &str, paid: Amount, what: &str) -> Printed {
    let done = format!("{what}; `wallet channel pay STATE` without an amount prints the message for the receiver");
    Printed {
        done: Some(done),
        ..Printed::new(context, &json!({ "message": message, "paid": paid }), message.trim_end())
    }
}

fn open(context: &Context, options: &OpenChannelArgs) -> Result<Printed> {
    let mut online = context.online()?;
    online.check_can_sign()?;
    let params = online.wallet.params.clone();
    let payout = context.address_in(&options.address, &params)?;
    check_free(&options.state)?;
    if options.amount < DUST_LIMIT {
        return Err(PaymentError::Dust { amount: options.amount }.into());
    }
    let blocks = options.lock.unwrap_or(usual_lock(&params, LOCK_SECONDS, LOCK_BLOCKS));
    let tip = online.height()?;
    let refund_height = tip.next().saturating_add(blocks);
    check_lock(&mut online, refund_height)?;
    let mut terms = Terms {
        genesis: params.genesis_hash(),
        // The wallet gives out a key only after the owner has agreed.
        payer: PublicKey::from_bytes([0; 32]),
        receiver: options.receiver,
        payout: payout.lock,
        capacity: options.amount,
        refund_height,
        rate: online.market()?,
    };
    context.notices.say(format_args!(
        "Lock {} TALLY for payments to {payout}.\nThe rest comes back when the receiver closes the channel. From block {refund_height} you can take \
         everything back.",
        options.amount
    ));
    let risks =
        [online.long_lock(terms.capacity, refund_height, tip), online.small_amount(terms.capacity, &terms.policy())?];
    risks.iter().flatten().for_each(|text| context.notices.warning(text));
    prompt::agree("Lock them?", options.yes, "nothing was paid")?;
    // The answer may have taken a day.
    check_lock(&mut online, refund_height)?;
    terms.payer = online.wallet.new_policy_key()?;
    let policy = terms.policy();
    // In this order: a channel that cannot be paid leaves no policy behind.
    let mut synced = online.lock_and_sync(context.sync_options(Scope::Coins))?;
    let funding = online.fund(&synced, policy.hash(), terms.capacity)?;
    online.remember(&terms.name(), &policy)?;
    let channel = OpenChannel::new(terms, &funding).ok_or(ContractError::Foreign)?;
    let opening = channel.to_text();
    let wallet = relative(&online.wallet.file.path, &options.state);
    let state = ChannelState { funding: Some(funding.clone()), ..ChannelState::new(Side::Payer, wallet, channel, 0) };
    // Written down before it is sent: after a crash `status` sends the same again.
    StateFile::create(&options.state, state)?;
    let command = command_with("channel status", &options.state);
    online.send_funding(&mut synced, &funding, command).inspect_err(|_| {
        context.notices.warning(format_args!(
            "{} TALLY may be locked until block {refund_height}: `wallet channel status {}` goes on, and prints the opening",
            options.amount,
            shell::word(&options.state)
        ));
    })?;
    Ok(message(context, &opening, Amount::ZERO, &format!("sent in transaction {}", funding.txid())))
}

/// Refuses a time lock so short that the receiver would have to close the channel at once.
fn check_lock(online: &mut OnlineWallet, refund_height: Height) -> Result<()> {
    let left = blocks_until(refund_height, online.height()?);
    let least = closing_blocks(&online.wallet.params) + 1;
    if left < least { Err(ContractError::TooShort { left, least }.into()) } else { Ok(()) }
}

fn accept(context: &Context, options: &AcceptChannel) -> Result<ShownChannel> {
    let channel = OpenChannel::read(&read_text(&options.opening)?).map_err(ContractError::from)?;
    let mut online = context.online()?;
    online.check_can_sign()?;
    let unacceptable = |problem: &str| Err(ContractError::Unacceptable { problem: problem.to_owned() }.into());
    if channel.terms.genesis != online.wallet.params.genesis_hash() {
        return unacceptable("it is on another network");
    }
    let receiver = channel.terms.receiver;
    if !online.wallet.own_keys(&[receiver].into())?.contains_key(&receiver) {
        return unacceptable("its receiver's key does not belong to this wallet");
    }
    if online.wallet.path_of(&channel.terms.payout)?.is_none() {
        return unacceptable("it pays to an address that does not belong to this wallet");
    }
    // Otherwise no node would relay the last transaction, and the payer would get everything back.
    if channel.terms.rate < online.nodes.ask(|node| node.mempool_info())?.mempoolminfee {
        return unacceptable("its last transaction would pay a lower fee than nodes accept");
    }
    let wallet = relative(&online.wallet.file.path, &options.state);
    let mut state = ChannelState::new(Side::Receiver, wallet, channel, options.confirmations);
    let policy = state.channel.terms.policy();
    let view = online.look(&policy)?;
    check_coin(&state, &view, &online.wallet.params)?;
    if !view.spent_by.is_empty() {
        return unacceptable("coins with the same lock were spent before; the payer must open a new one");
    }
    // If the payer replaces it, its inputs show whether it can still be confirmed.
    state.funding = Some(online.nodes.raw_transaction(&state.channel.coin.txid)?);
    let lock = online.wallet.lock()?;
    let file = write_down(context, &options.state, state, &view, &mut online.wallet)?;
    online.wallet.file.update_locked(&lock, &online.wallet.channel_to_keep(&file))?;
    online.remember_channel(&file.state.channel.terms)?;
    Channel::new(context, file, OpenWallet::holding(context, online)).shown("open", view.tip, None)
}

/// Checks that the locked coin exists, has enough confirmations, and stays locked for long enough.
fn check_coin(state: &ChannelState, view: &ContractView, params: &Params) -> Result<(), ContractError> {
    let OpenChannel { terms, coin, .. } = &state.channel;
    let found = view.unspent.iter().find(|input| input.outpoint == *coin && input.spent.value == terms.capacity);
    let left = blocks_until(terms.refund_height, view.tip);
    let depth = match found {
        // The wallet has just closed it.
        None if is_too_late(left, params) && view.contested.iter().any(|(input, _)| input.outpoint == *coin) => {
            return Err(ContractError::TooLate { left });
        }
        None => {
            let problem = "its coin is not on the chain, or spent (a new transaction takes a moment to arrive)";
            return Err(ContractError::Unacceptable { problem: problem.to_owned() });
        }
        Some(input) => confirmations(input.height, view.tip),
    };
    if depth < state.confirmations {
        let problem = format!("its coin has {depth} confirmations and needs {}; try again later", state.confirmations);
        return Err(ContractError::Unacceptable { problem });
    }
    if is_too_late(left, params) {
        return Err(ContractError::TooLate { left });
    }
    Ok(())
}

fn pay(context: &Context, options: &PayChannel) -> Result<Printed> {
    let mut channel = Channel::open(context, &options.state, Some(Side::Payer))?;
    if options.amount.is_some() || options.total.is_some() {
        channel.meet_deadlines()?;
        channel.check_can_pay()?;
    }
    let online = channel.wallet.online()?;
    let _lock = online.wallet.lock()?;
    channel.file.read_again()?;
    let state = &mut channel.file.state;
    let with_amount = |amount| state.paid.checked_add(amount).ok_or(ContractError::Exhausted { left: Amount::ZERO });
    if let Some(sum) = options.amount.map(with_amount).transpose()?.or(options.total) {
        let payment = online.plan_channel_payment(state, sum)?;
        online.pay_channel(state, payment)?;
        channel.file.save()?;
    }
    let state = &channel.file.state;
    let latest = state.latest.as_ref().map_or_else(|| state.channel.to_text(), PartialTransaction::to_text);
    Ok(message(context, &latest, state.paid, "the payment is in the state file"))
}

fn receive(context: &Context, options: &ReceiveChannel) -> Result<ShownChannel> {
    let payment = PartialTransaction::read(&read_text(&options.payment)?)?;
    let mut channel = Channel::open(context, &options.state, Some(Side::Receiver))?;
    channel.meet_deadlines()?;

    let online = channel.wallet.online()?;
    // First, because waiting for it takes time, in which another command may close the channel.
    let lock = online.wallet.lock()?;
    channel.file.read_again()?;
    let state = &mut channel.file.state;
    let view = online.look(&state.channel.terms.policy())?;
    online.adopt_best_payment(state, &view)?;

    let (paid, latest) = state.channel.check(&payment, state.paid)?;
    check_coin(state, &view, &online.wallet.params)?;
    online.remember_channel(&state.channel.terms)?;
    // Earlier versions did not write it down.
    if state.funding.is_none() {
        state.funding = online.nodes.raw_transaction(&state.channel.coin.txid).ok();
    }
    // Drop an earlier closing transaction that never reached a node: it pays less.
    (state.paid, state.latest, state.last) = (paid, Some(latest), None);

    // The wallet file comes first, so that it never closes with less than the state file has.
    let mut changes = online.wallet.closing_to_keep(state)?;
    changes.merge(online.wallet.channel_to_keep(&channel.file));
    online.wallet.file.update_locked(&lock, &changes)?;
    channel.file.save()?;

    if let Some(Slow { fee_rate, wanted, .. }) = channel.slow(None)? {
        context.notices.warning(format_args!(
            "this payment has {fee_rate}, but blocks ask for {wanted} now: the channel may take long to close, so close it early"
        ));
    }
    channel.shown("open", view.tip, None)
}

/// Writes an accepted channel down: in a new state file, or in that of the same channel if the payer has replaced its first transaction, as `wallet
/// bump` does. The caller holds the wallet's lock.
fn write_down(
    context: &Context,
    path: &Path,
    state: ChannelState,
    view: &ContractView,
    wallet: &mut Wallet,
) -> Result<StateFile<ChannelState>> {
    let is_same_channel = |old: &StateFile<ChannelState>| {
        old.state.side == Side::Receiver && old.state.channel.terms.policy().hash() == view.lock
    };
    let old = match StateFile::<ChannelState>::open(path) {
        Err(StateFileError::Missing { .. }) => None,
        old => Some(old?),
    };
    let Some(mut file) = old.filter(is_same_channel) else {
        // With two state files every payment would count twice.
        if let Some(known) = wallet.policies().find(|known| known.policy.hash() == view.lock) {
            let problem = format!(
                "this wallet has it already, as {} in `wallet policy list`; if the payer has replaced the first \
                 transaction, name the state file of that channel",
                known.name
            );
            return Err(ContractError::Unacceptable { problem }.into());
        }
        return Ok(StateFile::create(path, state)?);
    };
    if file.state.channel.coin == state.channel.coin {
        return Err(ContractError::Accepted.into());
    }
    let has_payments = file.state.latest.is_some() || !wallet.best_closings(&view.lock).is_empty();
    check_replaced(&file.state, &state, view, if has_payments { margin_blocks(&wallet.params) } else { 1 })?;
    let lost = file.state.paid;
    file.state = state;
    file.save()?;
    if lost > Amount::ZERO {
        context.notices.warning(format_args!(
            "the {lost} TALLY that were paid before are worth nothing: the payer has replaced the first transaction"
        ));
    }
    Ok(file)
}

/// The payments in the old state are worth nothing only if their coin can never exist: a block must have a transaction that spends the same coins as
/// the old first one (a double spend). Otherwise a payer could make the receiver forget payments with a second coin.
///
/// A reorganisation could still confirm the old one, and its payments are forgotten. So that block needs `least` confirmations.
fn check_replaced(
    old: &ChannelState,
    new: &ChannelState,
    view: &ContractView,
    least: u32,
) -> Result<(), ContractError> {
    let is_replaced = match (&old.funding, &new.funding) {
        (Some(first), Some(other)) => replacement_pays(first, other, &view.lock).is_some(),
        // Earlier versions did not write it down. Without payments there is nothing to lose.
        _ => old.latest.is_none() && view.unspent.iter().all(|input| input.outpoint != old.channel.coin),
    };
    let coin = view.unspent.iter().find(|input| input.outpoint == new.channel.coin);
    let depth = coin.map_or(0, |coin| confirmations(coin.height, view.tip));
    let problem = match is_replaced {
        true if depth >= least => return Ok(()),
        true => format!(
            "the new first transaction has {depth} confirmations and needs {least}, because the old one may still win; \
             try again later"
        ),
        false => {
            "the first transaction that you accepted may still be valid; the payer must open a new channel".to_owned()
        }
    };
    Err(ContractError::Unacceptable { problem })
}

/// The last transaction pays a lower fee than blocks ask for now. Its fee is signed, but the owner of its output can pay for both.
#[derive(Serialize)]
struct Slow {
    /// Together with transactions that spend from it.
    pub fee_rate: FeeRate,
    pub wanted: FeeRate,
    /// The command that speeds it up, once it is in the mempool.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// Coins under the channel's own policy when it is over.
#[derive(Serialize)]
struct HeldCoins {
    pub amount: Amount,
    pub policy: String,
}

#[derive(Serialize)]
struct ShownChannel {
    pub side: Side,
    pub state: &'static str,
    pub capacity: Amount,
    pub paid: Amount,
    pub refund_height: Height,
    pub height: Height,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub txid: Option<Txid>,
    /// Whether the receiver must close it now to get the money.
    pub close_now: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow: Option<Slow>,
    /// What the receiver had been paid and does not get, because a transaction with less has spent the channel's coin.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Amount>,
    /// The policy that holds the payer's change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// Other coins in the channel, which can be taken back after the time lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left: Option<HeldCoins>,
    /// The message with which the receiver accepts the channel, until the first payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opening: Option<String>,
    /// How commands for the channel's wallet begin.
    #[serde(skip)]
    pub command: String,
}

impl ShownChannel {
    pub fn is_open(&self) -> bool {
        ["opening", "open"].contains(&self.state)
    }

    pub fn is_over(&self) -> bool {
        ["closed", "refunded", "cancelled"].contains(&self.state)
    }

    pub fn text(&self) -> String {
        let ShownChannel { state, paid, capacity, refund_height, height, command, .. } = self;
        let txid = self.txid.map(|txid| format!(" ({txid})")).unwrap_or_default();
        let mut lines = vec![format!("{}{txid}", title(state))];
        lines.push(format!("paid    {paid:>17} TALLY\nof      {capacity:>17} TALLY"));
        if !["closed", "refunding", "refunded", "cancelling", "cancelled"].contains(state) {
            lines.push(format!(
                "From block {refund_height} the payer can take everything back; the chain is at block {height}."
            ));
        }
        if self.close_now {
            let lock =
                if height.next() < *refund_height { "ends soon" } else { "has ended, and the payer can be faster" };
            lines.push(format!("Close the channel now: its time lock {lock}."));
        }
        lines.extend(self.lost.map(|lost| match *paid > Amount::ZERO {
            true => {
                format!("An old copy of your files has closed the channel: {lost} TALLY that were paid later are lost.")
            }
            false => format!("{lost} TALLY that were paid are lost, unless a block has your last transaction instead."),
        }));
        lines.extend(self.txid.filter(|_| *state == "missing").map(|txid| {
            let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(txid)).line(command);
            format!("If the coin comes back, this wallet sends the transaction again. To drop it for good:\n  {cancel}")
        }));
        if let Some(Slow { fee_rate, wanted, remedy }) = &self.slow {
            let what = match remedy {
                Some(remedy) => format!("Speed it up:\n  {remedy}"),
                None => "Close early: `wallet channel close` then adds the missing fee.".to_owned(),
            };
            lines.push(format!("The last transaction pays {fee_rate}, but blocks ask for {wanted} now. {what}"));
        }
        lines.extend(self.change.as_ref().map(|name| {
            format!("The change is under the policy {name}. Take it back:\n  {command} send ADDRESS max --from {name}")
        }));
        lines.extend(self.left.as_ref().map(|HeldCoins { amount, policy }| {
            format!(
                "The policy {policy} holds {amount} TALLY more. From block {refund_height} this command takes them back, if they are worth \
                 the fee:\n  {command} send ADDRESS max --from {policy}"
            )
        }));
        lines.extend(self.opening.as_ref().map(|opening| {
            let opening = opening.trim_end();
            format!("Nothing was paid yet. The receiver accepts the channel with this message:\n\n{opening}")
        }));
        examples_in(&lines.join("\n"))
    }
}

fn title(state: &str) -> &'static str {
    match state {
        "opening" => "Waiting for a block with the first transaction",
        "open" => "Open",
        "closing" => "Waiting for a block with the last transaction",
        "refunding" => "Waiting for a block that returns everything to the payer",
        "refunded" => "Over: the payer has taken everything back",
        "missing" => "Waiting for a coin that the first transaction spends, and that does not exist now",
        "cancelling" => "Waiting for a block that cancels the first transaction",
        "cancelled" => "Over: the first transaction was cancelled",
        _ => "Closed",
    }
}
