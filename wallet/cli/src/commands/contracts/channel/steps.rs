//! A channel with its wallet open: `wallet channel status`, `close` and `refund` look at it and take the next step.

use std::collections::BTreeSet;
use std::path::Path;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_process::shell;
use tally_rpc::error::VERIFY_ERROR;
use tally_rpc::mempool::MempoolEntry;
use tally_wallet_library::contracts::channel::{
    ChannelState, ChannelStep, ChannelWait, OpenChannel, Side, Terms, Wish, next_step,
};
use tally_wallet_library::contracts::{ContractError, ContractView, closing_blocks};
use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::state_file::StateFile;
use tally_wallet_library::sources::NodesError;

use super::{EndChannel, HeldCoins, ShownChannel, Slow};
use crate::advice::{AdvisedCommand, ShownTxid};
use crate::commands::contracts::{Contract, OpenWallet, Risk, advance, command_with, find_wallet, until_over};
use crate::deadlines::Skip;
use crate::outbid::find_outbid;
use crate::{Context, ProgramError, Result, command_for};

pub(super) struct Channel<'a> {
    context: &'a Context,
    pub file: StateFile<ChannelState>,
    pub wallet: OpenWallet,
    wish: Wish,
    /// Whether the owner waits for the time lock. Otherwise a refund that comes too early is an error.
    is_patient: bool,
    has_unsaved_opening: bool,
}

/// `wallet channel close` and `wallet channel refund`. Both lose money if they come too late, so `--every` tries again until they succeed.
pub(super) fn end(context: &Context, options: &EndChannel, side: Side) -> Result<ShownChannel> {
    until_over(&context.notices, options.every, || {
        let channel = Channel::open(context, &options.state, Some(side))?;
        Ok(Channel { wish: Wish::End, is_patient: options.every.is_some(), ..channel })
    })
}

impl<'a> Channel<'a> {
    /// Sends the first transaction again, if `channel open` would still accept the time lock. A look with `--node` must
    /// not carry it across a split.
    fn send_opening(&mut self) -> Result<()> {
        let Some(funding) = &self.file.state.funding else { return Ok(()) };
        let online = self.wallet.online()?;
        if online.nodes.is_pinned() {
            return Ok(());
        }

        match super::check_lock(online, self.file.state.channel.terms.refund_height) {
            Err(ProgramError::Contract(ContractError::TooShort { .. })) => {
                self.context.notices.warning(format_args!(
                    "the node lacks the channel's first transaction, and it is too late to send it again. `{}` frees its coins",
                    AdvisedCommand::Cancel(ShownTxid::Whole(funding.txid())).line(&self.wallet.command)
                ));
                return Ok(());
            }
            checked => checked?,
        }
        let mut synced = online.lock_and_sync(self.context.sync_options_for_contract())?;
        online.send_funding(&mut synced, funding, command_with("channel status", &self.file.path))?;
        Ok(())
    }

    /// Refuses the state file of the other side.
    pub fn open(context: &'a Context, path: &Path, side: Option<Side>) -> Result<Channel<'a>> {
        let mut file: StateFile<ChannelState> = StateFile::open(path)?;
        if let Some(side) = side.filter(|side| *side != file.state.side) {
            let who = if side == Side::Payer { "payer" } else { "receiver" };
            return Err(ContractError::WrongSide { who }.into());
        }
        let owner = file.state.owner();
        let wallet = OpenWallet::new(find_wallet(context, None, path, &mut file.state.wallet, owner)?);
        let mut channel = Channel::new(context, file, wallet);
        channel.wallet.open(context)?;
        Ok(channel)
    }

    pub fn new(context: &'a Context, file: StateFile<ChannelState>, wallet: OpenWallet) -> Channel<'a> {
        Channel { context, file, wallet, wish: Wish::Keep, is_patient: true, has_unsaved_opening: false }
    }

    /// Lets the wallet keep this channel, and does what is urgent for all its contracts. A wish to end this one comes first.
    pub fn meet_deadlines(&mut self) -> Result<()> {
        let online = self.wallet.online()?;
        online.wallet.file.remember(&online.wallet.channel_to_keep(&self.file));

        let lock = self.file.state.channel.terms.policy().hash();
        self.context.meet_deadlines(online, if self.wish == Wish::End { Skip::Contract(lock) } else { Skip::Nothing });
        Ok(())
    }

    /// `wallet bump` replaces the payment that the payer has written down. Then the coin of the new one is the channel's.
    fn follow_bump(&mut self, view: &ContractView) -> Result<()> {
        let spent = view.spent_by.iter().flat_map(|(by, _)| &by.inputs);
        let spent = spent.filter(|input| input.witness.policy.hash() == view.lock).map(|input| input.outpoint);
        let coins: BTreeSet<OutPoint> = view.unspent.iter().map(|input| input.outpoint).chain(spent).collect();
        let ChannelState { side, channel, .. } = &self.file.state;
        if *side == Side::Receiver || coins.is_empty() || coins.contains(&channel.coin) {
            return Ok(());
        }
        for coin in coins {
            let funding = self.wallet.online()?.nodes.raw_transaction(&coin.txid)?;
            if self.follow(&funding) {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether `funding` has replaced the channel's first transaction.
    fn follow(&mut self, funding: &Transaction) -> bool {
        let is_new = self.file.state.follow(funding);
        if is_new {
            // A refund needs no disk, and the next look finds the transaction again.
            self.has_unsaved_opening = self.file.save().is_err();
        }
        is_new
    }

    pub fn shown(&mut self, state: &'static str, height: Height, txid: Option<Txid>) -> Result<ShownChannel> {
        let slow = match self.file.state.side {
            Side::Receiver if ["open", "closing"].contains(&state) => self.slow(txid)?,
            _ => None,
        };
        let online = self.wallet.online()?;
        let ChannelState { side, paid, channel, .. } = &self.file.state;
        let Terms { capacity, refund_height, .. } = channel.terms;
        // A transaction with a low fee may take longer.
        let margin = closing_blocks(&online.wallet.params) * if slow.is_some() { 2 } else { 1 };
        let close_now =
            *side == Side::Receiver && state == "open" && height.saturating_add(margin).next() >= refund_height;
        let is_new = *side == Side::Payer && *paid == Amount::ZERO && ["opening", "open"].contains(&state);
        if is_new && self.has_unsaved_opening {
            // The receiver must not get an opening that the payer forgets.
            self.file.save()?;
        }

        Ok(ShownChannel {
            side: *side,
            state,
            capacity,
            paid: *paid,
            refund_height,
            height,
            txid,
            close_now,
            slow: slow.filter(|_| state != "open" || close_now),
            lost: None,
            change: None,
            left: None,
            opening: is_new.then(|| channel.to_text()),
            command: command_for(&online.wallet.file.path),
        })
    }

    /// Compares the fee rate of the last transaction with what blocks ask for. This is only a warning, so an error is ignored.
    pub fn slow(&mut self, last: Option<Txid>) -> Result<Option<Slow>> {
        let online = self.wallet.online()?;
        let Ok(wanted) = online.market() else {
            return Ok(None);
        };

        // The estimate is for one more transaction, so it may be above one that the next block will take.
        if last.is_some_and(|last| matches!(online.nodes.ask(|node| find_outbid(node, last)), Ok(None))) {
            return Ok(None);
        }

        let waiting = last.and_then(|last| online.nodes.ask(|node| node.mempool_entry(&last)).ok());
        let fee_rate = waiting.as_ref().map_or(self.file.state.rate(), MempoolEntry::chunk_rate);

        // Only the receiver can spend an unconfirmed output of it. If a child has done so, the next one spends from that.
        let child = waiting.and_then(|entry| entry.spentby.first().copied());
        let command = command_for(&online.wallet.file.path);
        let remedy = child.or(last).map(|txid| AdvisedCommand::SpeedUp(ShownTxid::Whole(txid)).line(&command));
        Ok((fee_rate < wanted).then_some(Slow { fee_rate, wanted, remedy }))
    }

    /// Refuses a payment into a channel that is over. If no node answers, nobody knows, and the receiver checks the payment anyway.
    pub fn check_can_pay(&mut self) -> Result<(), ContractError> {
        let coin = self.file.state.channel.coin;
        let Ok((_, step)) = self.look() else { return Ok(()) };
        match step {
            ChannelStep::Closed | ChannelStep::Wait(ChannelWait::Closing) => Err(ContractError::Closed),
            ChannelStep::Refunded | ChannelStep::Refund | ChannelStep::Wait(ChannelWait::Refunding) => {
                Err(ContractError::TakenBack)
            }
            ChannelStep::Cancelled | ChannelStep::Wait(ChannelWait::Cancellation(_)) => Err(ContractError::Cancelled),
            // The receiver needs the new opening first, and `status` prints it only until something is paid.
            _ if self.file.state.channel.coin != coin => Err(ContractError::Replaced),
            _ => Ok(()),
        }
    }
}

impl Contract for Channel<'_> {
    type View = ContractView;
    type Step = ChannelStep;
    type Shown = ShownChannel;

    fn look(&mut self) -> Result<(ContractView, ChannelStep)> {
        self.file.refresh();
        let mut view = self.wallet.online()?.look(&self.file.state.channel.terms.policy())?;
        self.follow_bump(&view)?;
        self.wallet.online()?.adopt_best_payment(&mut self.file.state, &view)?;
        let (capacity, coin) = (self.file.state.channel.terms.capacity, self.file.state.channel.coin);
        if self.file.state.side == Side::Payer && !view.has_seen(coin) {
            let online = self.wallet.online()?;
            let options = self.context.sync_options_for_contract();
            let synced = online.find_setback(&mut view, &mut self.file.state.funding, capacity, 1, options)?;
            // A transaction from `wallet bump` that the node has forgotten pays into the channel too.
            if let Some(known) = self.file.state.funding.as_ref().map(Transaction::txid)
                && let Some(other) = synced.planned_version(&known).filter(|other| other.txid() != known)
                && self.follow(other)
            {
                view.setback = None;
            }
        }
        if !view.unspent.is_empty() {
            let ChannelState { side, channel: OpenChannel { terms, .. }, latest, .. } = &self.file.state;
            let online = self.wallet.online()?;
            online.keep_listed(&terms.name(), &terms.policy());
            if *side == Side::Payer && latest.is_some() {
                online.keep_listed(&terms.change_name(), &terms.change());
            }
        }
        // The wallet file may be restored, or an old copy.
        if view.unspent.iter().any(|input| input.outpoint == coin) {
            let wallet = &mut self.wallet.online()?.wallet;
            if let Ok(changes) = wallet.closing_to_keep(&self.file.state) {
                wallet.file.remember(&changes);
            }
        }
        let step = next_step(&self.file.state, &view, self.wish);
        Ok((view, step))
    }

    fn risk(&mut self, step: &ChannelStep) -> Result<Risk> {
        Ok(match step {
            ChannelStep::Close { .. } => Risk::Outdated,
            // The first transaction was made when the channel was opened: sending it again costs nothing.
            _ => Risk::None,
        })
    }

    fn lock(&mut self) -> Result<FileLock> {
        Ok(self.wallet.online()?.wallet.lock()?)
    }

    fn act(&mut self, step: ChannelStep, view: &ContractView, _lock: Option<FileLock>) -> Result<ShownChannel> {
        if self.file.state.side == Side::Receiver
            && !view.has_seen(self.file.state.channel.coin)
            && !view.unspent.is_empty()
        {
            self.context.notices.note(format_args!(
                "the payer seems to have replaced the first transaction: ask for the new opening, and accept it with \
                 `{} channel accept {} OPENING`",
                command_for(&self.wallet.online()?.wallet.file.path),
                shell::word(&self.file.path)
            ));
        }
        // Payments from a coin that does not exist are worth nothing.
        let unpaid = |shown| Ok(ShownChannel { paid: Amount::ZERO, ..shown });
        match step {
            ChannelStep::Open => {
                self.send_opening()?;
                self.shown("opening", view.tip, None)
            }
            ChannelStep::Close { over } => self.close(over, view),
            ChannelStep::SpeedUp => self.speed_up(view),
            ChannelStep::Refund => self.take_back(view),
            ChannelStep::Wait(ChannelWait::Opening) => self.shown("opening", view.tip, None),
            ChannelStep::Wait(ChannelWait::Open) => self.shown("open", view.tip, None),
            ChannelStep::Wait(ChannelWait::Cancellation(by)) => unpaid(self.shown("cancelling", view.tip, Some(by))?),
            ChannelStep::Wait(ChannelWait::LostCoin) => {
                let funding = self.file.state.funding.as_ref().map(Transaction::txid);
                unpaid(self.shown("missing", view.tip, funding)?)
            }
            ChannelStep::Cancelled => {
                let (_, left) = self.forget_policies()?;
                Ok(ShownChannel { paid: Amount::ZERO, left, ..self.shown("cancelled", view.tip, None)? })
            }
            ChannelStep::Wait(ChannelWait::Closing | ChannelWait::Refunding)
            | ChannelStep::Closed
            | ChannelStep::Refunded => self.ending(view),
        }
    }

    fn take_step(&mut self) -> Result<ShownChannel> {
        self.wallet.open(self.context)?;
        self.meet_deadlines()?;

        let ChannelState { side, channel, latest, .. } = &self.file.state;
        let is_closing = self.wish == Wish::End && *side == Side::Receiver;
        let wallet = &mut self.wallet.online()?.wallet;
        if is_closing && latest.is_none() && wallet.best_closings(&channel.terms.policy().hash()).is_empty() {
            return Err(ContractError::NothingPaid.into());
        }

        let shown = advance(&self.context.notices, self)?;
        let (from, tip) = (shown.refund_height, shown.height);
        if self.wish == Wish::End && !self.is_patient && shown.is_open() && tip.next() < from {
            return Err(ContractError::TooEarly { from, tip }.into());
        }
        Ok(shown)
    }

    fn waits_for(shown: &mut ShownChannel) -> Option<String> {
        // The payer has the opening already.
        shown.opening = None;
        (!shown.is_over()).then(|| shown.text())
    }

    fn deadline(&self) -> Option<String> {
        let ChannelState { side, channel, paid, .. } = &self.file.state;
        (*side == Side::Receiver && *paid > Amount::ZERO).then(|| {
            let until = channel.terms.refund_height;
            format!("if the channel is not closed before block {until}, the payer can take everything back")
        })
    }
}

impl Channel<'_> {
    /// Adds the receiver's signature to the best payment, and sends it.
    pub fn close(&mut self, over: Option<Txid>, view: &ContractView) -> Result<ShownChannel> {
        let online = self.wallet.online()?;
        let last = online.prepare_closing(&mut self.file)?.ok_or(ContractError::NothingPaid)?;

        match online.nodes.submit(&last) {
            Ok(()) => {
                let Terms { payout, refund_height, .. } = self.file.state.channel.terms;
                online.add_child(&last, payout, refund_height, view.tip);
                self.shown("closing", view.tip, Some(last.txid()))
            }
            // Nodes keep what they have, so that must be confirmed in time.
            Err(_) if over.is_some() => self.speed_up(view),
            Err(NodesError::Refused { source, .. }) if source.code == VERIFY_ERROR => {
                Err(ContractError::CoinGone.into())
            }
            Err(NodesError::Refused { source, .. }) => {
                let until = self.file.state.channel.terms.refund_height;
                Err(ContractError::CannotClose { until, refusal: source }.into())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// The last transaction is unconfirmed, and its fee may be too low by now.
    pub fn speed_up(&mut self, view: &ContractView) -> Result<ShownChannel> {
        if let Some((last, _)) = self.file.state.end(view) {
            let Terms { payout, refund_height, .. } = self.file.state.channel.terms;
            self.wallet.online()?.add_child(last, payout, refund_height, view.tip);
        }
        self.ending(view)
    }

    /// Sends the payer's last transaction, or replaces it by one with a higher fee.
    pub fn take_back(&mut self, view: &ContractView) -> Result<ShownChannel> {
        let online = self.wallet.online()?;
        let (waiting, taking) = match online.own_waiting(view)? {
            Some((waiting, taking)) => (Some(waiting), taking),
            None => (None, view.refund(self.file.state.channel.terms.capacity)),
        };
        let last = online.take_out(&mut self.file, |state| &mut state.last, &taking)?;
        let txid = last.or(waiting).map(|last| last.txid());
        Ok(ShownChannel { paid: Amount::ZERO, ..self.shown("refunding", taking.tip, txid)? })
    }

    /// A transaction spends the channel's coin. What it pays the receiver counts, whatever was promised.
    pub fn ending(&mut self, view: &ContractView) -> Result<ShownChannel> {
        let ChannelState { side, paid: promised, .. } = self.file.state;
        let Some((last, depth)) = self.file.state.end(view) else { return self.shown("opening", view.tip, None) };
        let paid = self.file.state.brings(last);
        let (change, left) = if *depth == 0 { (None, None) } else { self.forget_policies()? };
        let state = match (paid == Amount::ZERO, *depth == 0) {
            (false, true) => "closing",
            (false, false) => "closed",
            (true, true) => "refunding",
            (true, false) => "refunded",
        };
        let lost = promised.checked_sub(paid).filter(|lost| side == Side::Receiver && *lost > Amount::ZERO);
        Ok(ShownChannel { paid, lost, change, left, ..self.shown(state, view.tip, Some(last.txid()))? })
    }

    /// Forgets the policies of a channel that is over, except those that still hold coins. Returns the name of the one with the payer's change, until they
    /// take it, and other coins in the contract.
    fn forget_policies(&mut self) -> Result<(Option<String>, Option<HeldCoins>)> {
        let ChannelState { channel: OpenChannel { terms, .. }, side, .. } = &self.file.state;
        let online = self.wallet.online()?;
        let held = online.forget(&terms.policy())?;
        if *side == Side::Receiver {
            return Ok((None, None));
        }
        let left = (held > Amount::ZERO).then(|| HeldCoins { amount: held, policy: terms.name() });
        let view = online.look(&terms.change())?;
        if view.unspent.is_empty() && view.contested.is_empty() {
            online.forget(&terms.change())?;
            return Ok((None, left));
        }
        online.remember(&terms.change_name(), &terms.change())?;
        Ok((Some(terms.change_name()), left))
    }
}
