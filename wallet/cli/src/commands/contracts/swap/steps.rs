//! `wallet swap next`: looks at both networks, takes the next step, and describes it.

use serde::Serialize;
use tally_present::human::counted;
use tally_primitives::hash::Txid;
use tally_primitives::spending::{Preimage, SpendingPolicy};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;
use tally_process::shell;
use tally_wallet_library::contracts::deadlines::KeptSwap;
use tally_wallet_library::contracts::swap::{
    Chain, Role, SwapState, SwapStep, SwapWait, claim_step, next_step, plan_claim, refund_step, revealed,
};
use tally_wallet_library::contracts::{ContractError, ContractView};
use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::state_file::StateFile;
use tally_wallet_library::payments::{OnlineWallet, WalletError, swap_name};

use super::{NextSwap, terms};
use crate::advice::{AdvisedCommand, ShownTxid};
use crate::commands::contracts::{Contract, OpenWallet, Risk, advance, command_with, find_wallet, until_over};
use crate::deadlines::Skip;
use crate::person::file_or_person;
use crate::{Context, Result, command_for, prompt};

/// What `next` did, or what it waits for.
#[derive(Serialize)]
pub(super) struct SwapProgress {
    pub step: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub txid: Option<Txid>,
    pub message: String,
}

impl SwapProgress {
    pub fn new(step: &'static str, transaction: Option<&Transaction>, message: String) -> SwapProgress {
        SwapProgress { step, txid: transaction.map(Transaction::txid), message }
    }

    /// What is due has changed since the step was decided.
    pub fn look_again() -> SwapProgress {
        SwapProgress::new("waiting_for_confirmation", None, "Something has changed: look again.".to_owned())
    }

    /// The owner cancels this side's payment.
    pub fn cancelling(by: Txid, confirmations: u32) -> SwapProgress {
        let message = format!(
            "Your payment is being cancelled: {by} returns its coins.\nThe swap is over when that transaction has {}. \
             Look again when there is a new block.",
            counted(confirmations.max(1) as usize, "confirmation")
        );
        SwapProgress { step: "waiting_for_confirmation", txid: Some(by), message }
    }

    /// The owner has made the unconfirmed transaction by other means, so this program leaves it alone.
    pub fn still_waiting(online: &OnlineWallet, view: &ContractView) -> SwapProgress {
        match view.spent_by.iter().find(|(_, depth)| *depth == 0) {
            Some((last, _)) => SwapProgress::waiting(online, last, Ok(None), ""),
            None => SwapProgress::look_again(),
        }
    }

    /// The `last` transaction is unconfirmed, unless a `better` one has replaced it by now.
    pub fn waiting(
        online: &OnlineWallet,
        last: &Transaction,
        better: Result<Option<Transaction>, WalletError>,
        step: &'static str,
    ) -> SwapProgress {
        let problem = match better {
            Ok(Some(better)) => {
                let message =
                    format!("The last transaction is still unconfirmed: {} pays more and replaces it.", better.txid());
                return SwapProgress::new(step, Some(&better), message);
            }
            Ok(None) => String::new(),
            Err(error) => format!("Its fee should be higher by now, but: {error}\n"),
        };
        let message = format!(
            "Wait for a block with the last transaction.\n{problem}`wallet swap next` raises its fee when necessary. To speed it up \
             now:\n  {}",
            AdvisedCommand::SpeedUp(ShownTxid::Whole(last.txid())).line(&command_for(&online.wallet.file.path))
        );
        SwapProgress::new("waiting_for_confirmation", Some(last), message)
    }

    pub fn is_over(&self) -> bool {
        ["done", "refunded", "lost", "expired", "cancelled"].contains(&self.step)
    }
}

impl Swap<'_> {
    /// How commands for the wallet that pays begin.
    fn command(&mut self) -> Result<String, ContractError> {
        Ok(command_for(&self.give.online()?.wallet.file.path))
    }

    /// This side's payment is not on its way.
    fn missing(&mut self, why: &str) -> Result<String, ContractError> {
        let Some(funding) = &self.file.state.funding else { return Ok(format!("{why}: look again.")) };

        let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(funding.txid())).line(&self.command()?);
        Ok(format!("{why}: look again.\nOr cancel it. When that is done, the swap is over:\n  {cancel}"))
    }

    pub fn wait(&mut self, waiting: SwapWait, give: &Chain, get: &Chain) -> Result<SwapProgress> {
        let [own, partners] = self.file.state.sides().map(Clone::clone);
        let (step, what) = match waiting {
            SwapWait::PartnersPayment => (
                "waiting_for_payment",
                format!(
                    "Wait for the partner's HTLC of {} TALLY with {} confirmations. So far there are {} TALLY.",
                    partners.amount,
                    self.file.state.confirmations,
                    get.view.funds(self.file.state.confirmations)
                ),
            ),
            SwapWait::OwnPayment => (
                "waiting_for_own_payment",
                self.missing(
                    "It is too late to begin, but your payment was sent. The node does not know it now. This wallet does not send it again, \
                     but others may have it, and then the partner can take it",
                )?,
            ),
            SwapWait::LostPayment => (
                "waiting_for_own_payment",
                self.missing(
                    "Your payment spends a coin that does not exist now. If the coin comes back, and it is not too late, \
                     this command sends the payment again",
                )?,
            ),
            SwapWait::Cancellation(by) => return Ok(SwapProgress::cancelling(by, self.file.state.confirmations)),
            SwapWait::PartnersClaim => {
                let params = self.get.online()?.wallet.params.clone();
                let what = format!(
                    "Wait for the partner to take the coins, which shows the secret.\nLook again before block {} of {}: \
                     later the partner could take both payments.",
                    self.file.state.claim_before(&params),
                    params.name
                );
                ("waiting_for_claim", what)
            }
            SwapWait::Underpaid => (
                "waiting_for_refund",
                format!(
                    "Your payment brought {} TALLY into the swap, but {} were agreed: the partner will not accept that. Make a new offer.",
                    self.file.state.paid(&give.view.lock),
                    own.amount
                ),
            ),
            SwapWait::RefundHeight => ("waiting_for_refund", "This swap will not happen.".to_owned()),
            SwapWait::Confirmation => ("waiting_for_confirmation", "Wait for a block.".to_owned()),
        };
        let refund = match give.view.unspent.is_empty() {
            true => String::new(),
            false => format!(
                "\nYou can take your coins back from block {} of {}; it is at block {}.",
                own.refund_height,
                self.give.online()?.wallet.params.name,
                give.view.tip
            ),
        };
        Ok(SwapProgress::new(step, None, format!("{what}{refund}")))
    }

    /// How the swap ended, and what it has left in this side's contract.
    pub fn end(&mut self, end: SwapStep, give: &ContractView) -> Result<SwapProgress> {
        let (step, message) = match end {
            SwapStep::Done => ("done", "The swap is done: the partner's coins are yours."),
            SwapStep::Refunded => ("refunded", "The swap did not happen: your coins are back."),
            SwapStep::Cancelled => (
                "cancelled",
                "Your payment was cancelled: another one has spent its coins, or you dropped it. Make a new offer.",
            ),
            SwapStep::Lost => ("lost", "The partner has taken both payments: you looked too late."),
            _ => {
                ("expired", "It is too late to begin: the time locks end too soon. Nothing was paid; make a new offer.")
            }
        };
        let left = match self.give.online()?.forget(&self.policies[0]) {
            Ok(Amount::ZERO) => String::new(),
            Ok(held) => self.left_over(step, held, give)?,
            Err(error) => format!("\nIts contract stays in `wallet policy list`: {error}"),
        };
        Ok(SwapProgress::new(step, None, format!("{message}{left}")))
    }

    fn left_over(&mut self, step: &str, held: Amount, give: &ContractView) -> Result<String, ContractError> {
        let (name, paid) = (self.name(), self.file.state.funding.as_ref().map(Transaction::txid));
        let takes_payment = |by: &Transaction| by.inputs.iter().any(|input| Some(input.outpoint.txid) == paid);
        if step == "done" && !give.spent_by.iter().any(|(by, depth)| *depth > 0 && takes_payment(by)) {
            return Ok(format!(
                "\nNo block shows yet that the partner has taken your {held} TALLY. They stay in `wallet policy list` as {name} until you \
                 call `wallet swap next` after that."
            ));
        }
        let (block, command) = (self.file.state.sides()[0].refund_height, self.command()?);
        Ok(format!(
            "\nIts contract holds {held} TALLY more. From block {block} this command takes them back, if they are worth the fee:\n  \
             {command} send ADDRESS max --from {name}"
        ))
    }
}

pub(super) struct Swap<'a> {
    context: &'a Context,
    pub file: StateFile<SwapState>,
    /// The wallet that pays.
    pub give: OpenWallet,
    /// The wallet that receives.
    pub get: OpenWallet,
    /// This side's contract and the partner's.
    pub policies: [SpendingPolicy; 2],
    /// Whether the owner has agreed to the first payment.
    has_agreed: bool,
    /// Whether a node has seen the secret.
    is_secret_public: bool,
}

pub(super) fn next(context: &Context, options: &NextSwap) -> Result<SwapProgress> {
    until_over(&context.notices, options.every, || Swap::open(context, options))
}

impl<'a> Swap<'a> {
    fn open(context: &'a Context, options: &NextSwap) -> Result<Swap<'a>> {
        let mut file: StateFile<SwapState> = StateFile::open(&options.state)?;
        let (owners, policies) = (file.state.owners()?, file.state.policies()?);
        let SwapState { give_wallet, get_wallet, .. } = &mut file.state;
        let other = options.other_wallet.as_deref().map(|typed| file_or_person(typed, &context.notices)).transpose()?;
        let find = |recorded, owner| find_wallet(context, other.as_deref(), &options.state, recorded, owner);
        let [give, get] = [find(give_wallet, owners[0])?, find(get_wallet, owners[1])?].map(OpenWallet::new);
        Ok(Swap { context, file, give, get, policies, has_agreed: options.yes, is_secret_public: false })
    }

    /// Takes the next step on the partner's network, if one is due. The other network's node may be down.
    fn claim_alone(&mut self) -> Result<Option<SwapProgress>> {
        let online = self.get.online()?;
        let view = online.look(&self.policies[1])?;
        let get = Chain::new(&online.wallet.params, view);
        match claim_step(&self.file.state, &get) {
            Some(SwapStep::Claim(secret)) => self.claim(&get, secret).map(Some),
            Some(_) => self.wait_for_claim(&get).map(Some),
            None => Ok(None),
        }
    }

    /// Takes the next step on this side's network, if one is due. The other network's node may be down.
    fn refund_alone(&mut self) -> Result<Option<SwapProgress>> {
        let online = self.give.online()?;
        let view = online.look(&self.policies[0])?;
        let give = Chain::new(&online.wallet.params, view);
        match refund_step(&self.file.state, &give) {
            Some(SwapStep::Refund) => self.refund(&give.view).map(Some),
            Some(_) => self.wait_for_refund(&give).map(Some),
            None => Ok(None),
        }
    }

    /// Does what is urgent for the other contracts of both wallets, and learns what other commands have done for this one.
    fn meet_deadlines(&mut self) {
        for (wallet, policy) in [&mut self.give, &mut self.get].into_iter().zip(&self.policies) {
            let Some(online) = &mut wallet.online else { continue };
            self.context.meet_deadlines(online, Skip::Contract(policy.hash()));
            if let Some(kept) = online.wallet.kept_swap(&policy.hash()) {
                self.file.state.learn_claim(&kept.state);
            }
        }
    }

    /// Lets both wallets keep a swap that this side has paid into. It waits for no lock: the next look tries again.
    fn keep(&mut self, is_over: bool) {
        let Some(get) = self.get.online.as_ref().map(|online| online.wallet.params.clone()) else { return };
        let state = &self.file.state;

        for (open, policy) in [&mut self.give, &mut self.get].into_iter().zip(&self.policies) {
            let Some(OnlineWallet { wallet, .. }) = &mut open.online else { continue };
            let known = wallet.kept_swap(&policy.hash());
            let is_new = known.is_none();
            if is_new && (is_over || state.funding.is_none()) {
                continue;
            }

            let mut kept = KeptSwap::new(&self.file, known, &get);
            kept.is_over |= is_over;
            if self.is_secret_public || state.role == Role::Responder {
                kept.state.learn_claim(state);
            }

            let changes = wallet.swap_to_keep(&kept);
            let written = wallet.file.try_lock().and_then(|lock| wallet.file.update_locked(&lock, &changes));
            if let Err(error) = written
                && is_new
            {
                self.context.notices.warning(format_args!(
                    "{error}, so its other commands do not know this swap yet. Run `wallet swap next {}` again before \
                     block {} of {}",
                    shell::word(&self.file.path),
                    kept.claim_before,
                    kept.partners_network
                ));
            }
        }
    }

    /// The name of this side's contract in the wallet.
    pub fn name(&self) -> String {
        swap_name(&self.file.state.offer.hash)
    }

    /// Shows the terms before the first payment, and asks.
    fn ask(&mut self) -> Result<()> {
        if self.file.state.funding.is_none() {
            self.context.notices.say(terms(&self.file.state, [&*self.give.online()?, &*self.get.online()?]));
            prompt::agree("Pay now?", self.has_agreed, "nothing was paid")?;
            self.has_agreed = true;
        }
        Ok(())
    }

    fn fund(&mut self) -> Result<SwapProgress> {
        let own = self.file.state.sides()[0];
        let (amount, refund_height, name) = (own.amount, own.refund_height, self.name());
        let give = self.give.online()?;
        let mut synced = give.lock_and_sync(self.context.sync_options_for_contract())?;

        let transaction = match self.file.state.funding.clone() {
            Some(transaction) => transaction,
            None => {
                give.remember(&name, &self.policies[0])?;
                if give.look(&self.policies[0])?.is_paid(amount) {
                    return Ok(SwapProgress::look_again());
                }
                let transaction = give.fund(&synced, self.policies[0].hash(), amount)?;
                // Written down before it is sent: after a crash the same payment is sent again, and not a second one.
                self.file.state.funding = Some(transaction.clone());
                self.file.save()?;
                transaction
            }
        };
        self.keep(false);

        let command = command_with("swap next", &self.file.path);
        let transaction = self.give.online()?.send_funding(&mut synced, &transaction, command)?;
        let message = format!(
            "Paid {amount} TALLY into the swap, in transaction {}.\nIf the partner does not answer, you can take them back from \
             block {refund_height}.\nNext: `wallet swap next {}` when there are new blocks.",
            transaction.txid(),
            shell::word(&self.file.path)
        );
        Ok(SwapProgress::new("paid", Some(&transaction), message))
    }

    fn refund(&mut self, view: &ContractView) -> Result<SwapProgress> {
        let taking = view.refund(self.file.state.paid(&view.lock));
        let refund = self.give.online()?.take_out(&mut self.file, |state| &mut state.refund, &taking)?;
        let Some(refund) = refund else { return Ok(SwapProgress::look_again()) };
        let message = format!("Your coins are on their way back, in transaction {}.", refund.txid());
        Ok(SwapProgress::new("refunding", Some(&refund), message))
    }

    /// This side's last transaction is unconfirmed: raises its fee if necessary.
    fn wait_for_block(&mut self, give: &Chain, get: &Chain) -> Result<SwapProgress> {
        if revealed(&self.file.state.offer.hash, &get.view).is_some() {
            return self.wait_for_claim(get);
        }
        self.wait_for_refund(give)
    }

    fn wait_for_refund(&mut self, give: &Chain) -> Result<SwapProgress> {
        let online = self.give.online()?;
        let own = online.own_waiting(&give.view)?;
        let Some((last, taking)) = own else { return Ok(SwapProgress::still_waiting(online, &give.view)) };
        let better = online.take_out(&mut self.file, |state| &mut state.refund, &taking);
        Ok(SwapProgress::waiting(online, &last, better, "refunding"))
    }

    /// Takes the partner's coins. If the partner is taking them back at the same time, the higher fee wins.
    fn claim(&mut self, get: &Chain, secret: Preimage) -> Result<SwapProgress> {
        let Some(taking) = plan_claim(&self.file.state, get, secret) else { return Ok(SwapProgress::look_again()) };
        self.file.state.secret = Some(secret);
        let claim = self.get.online()?.take_out(&mut self.file, |state| &mut state.claim, &taking)?;
        let Some(claim) = claim else { return Ok(SwapProgress::look_again()) };
        self.is_secret_public = true;

        let race = match taking.rival {
            None => "",
            Some(_) => {
                "The partner is taking them back at the same time. Your transaction pays more, but only a block decides.\n"
            }
        };
        let message = format!(
            "The partner's coins are on their way to you, in transaction {}.\n{race}Next: `wallet swap next {}` when there is a new \
             block, to be sure.",
            claim.txid(),
            shell::word(&self.file.path)
        );
        Ok(SwapProgress::new("claimed", Some(&claim), message))
    }

    /// The claim is unconfirmed while the partner's time lock runs: raises its fee if necessary.
    fn wait_for_claim(&mut self, get: &Chain) -> Result<SwapProgress> {
        self.is_secret_public = true;

        let online = self.get.online()?;
        let own = online.waiting_claim(&self.file.state, get)?;
        let Some((last, taking)) = own else { return Ok(SwapProgress::still_waiting(online, &get.view)) };
        let better = online.take_out(&mut self.file, |state| &mut state.claim, &taking);
        Ok(SwapProgress::waiting(online, &last, better, "claimed"))
    }
}

impl Contract for Swap<'_> {
    type View = [Chain; 2];
    type Step = SwapStep;
    type Shown = SwapProgress;

    fn look(&mut self) -> Result<([Chain; 2], SwapStep)> {
        self.file.refresh();
        let mut give = self.give.online()?.look(&self.policies[0])?;
        let get = self.get.online()?.look(&self.policies[1])?;
        if self.file.state.adopt_payment(&give, &mut self.give.online()?.nodes)? {
            // If it cannot be written now, the next look finds it again.
            let _ = self.file.save();
        }
        let amount = self.file.state.sides()[0].amount;
        if give.payment(self.file.state.paid(&give.lock)).is_none() && give.spent_by.is_empty() {
            let options = self.context.sync_options_for_contract();
            let SwapState { funding, confirmations, .. } = &mut self.file.state;
            self.give.online()?.find_setback(&mut give, funding, amount, *confirmations, options)?;
        }
        if !give.unspent.is_empty() {
            let name = self.name();
            self.give.online()?.keep_listed(&name, &self.policies[0]);
        }
        let give = Chain::new(&self.give.online()?.wallet.params, give);
        let get = Chain::new(&self.get.online()?.wallet.params, get);
        let step = next_step(&self.file.state, &give, &get);
        Ok(([give, get], step))
    }

    fn risk(&mut self, step: &SwapStep) -> Result<Risk> {
        Ok(match step {
            SwapStep::Fund => {
                self.ask()?;
                Risk::Twice
            }
            _ => Risk::None,
        })
    }

    /// The wallet that pays stands for the swap: copies of the state file share it.
    fn lock(&mut self) -> Result<FileLock> {
        Ok(self.give.online()?.wallet.lock()?)
    }

    fn act(&mut self, step: SwapStep, [give, get]: &[Chain; 2], lock: Option<FileLock>) -> Result<SwapProgress> {
        match (step, lock) {
            (SwapStep::Fund, Some(_lock)) if self.has_agreed || self.file.state.funding.is_some() => self.fund(),
            // The first look saw something else.
            (SwapStep::Fund, _) => Ok(SwapProgress::look_again()),
            (SwapStep::Claim(secret), _) => self.claim(get, secret),
            (SwapStep::Refund, _) => self.refund(&give.view),
            (SwapStep::Wait(SwapWait::Confirmation), _) => self.wait_for_block(give, get),
            (SwapStep::Wait(waiting), _) => self.wait(waiting, give, get),
            (end, _) => self.end(end, &give.view),
        }
    }

    /// Claims or refunds even if the node or the wallet of the other network fails: the partner's time lock does not wait for them.
    fn take_step(&mut self) -> Result<SwapProgress> {
        let opened = self.get.open(self.context).and_then(|()| self.give.open(self.context));
        self.meet_deadlines();

        let progress = opened.and_then(|()| advance(&self.context.notices, self)).or_else(|error| {
            let alone = self.claim_alone().ok().flatten().or_else(|| self.refund_alone().ok().flatten());
            let Some(progress) = alone else { return Err(error) };
            self.context.notices.warning(error);
            Ok(progress)
        });
        self.keep(progress.as_ref().is_ok_and(SwapProgress::is_over));
        progress
    }

    fn waits_for(progress: &mut SwapProgress) -> Option<String> {
        (!progress.is_over()).then(|| progress.message.clone())
    }

    fn deadline(&self) -> Option<String> {
        // Without a payment there is nothing to lose.
        let get = self.get.online.as_ref().filter(|_| self.file.state.funding.is_some())?;
        let (block, network) = (self.file.state.claim_before(&get.wallet.params), &get.wallet.params.name);
        Some(format!(
            "if the swap does not go on before block {block} of {network}, the partner can take both payments"
        ))
    }
}
