//! `wallet send` and `wallet retry`. The [orders](crate::orders::Step) say what to do, [`selection`] selects the coins, and [`settle`] signs and sends.

mod selection;

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::transaction::OutPoint;

use self::selection::Asked;
use super::paying::{Sent, settle};
use super::{Printed, confirming};
use crate::files::notice;
use crate::files::replace::FileLock;
use crate::files::waiter::Waiter;
use crate::ledger::{Label, Snapshot, saturating_sum, sum};
use crate::orders::{
    Balances, Caller, CoinChoice, Command, Intent, Options, OrderError, OrderId, OrderRef, Receipt, Recipient,
    SendAmount, SendRequest, Status, Step, Terms,
};
use crate::payments::{OnlineWallet, Wallet, WalletError};
use crate::policies::PolicyUseError;
use crate::program::args::{Paying, pasted};
use crate::program::ids::{TypedCoin, resolve_coins};
use crate::program::recipients::{self, Payee};
use crate::program::wait::WaitArgs;
use crate::program::{Context, ProgramError, Result, prompt, spreadsheet};
use crate::sources::Scope;

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet send ttally1… 12.5
  wallet --wallet alice send bob 12.5
  wallet send ttally1… 1250000000notch --fee-rate 2.5
  wallet send ttally1… 12.5 ttally1… 3 ttally1… max
  wallet send \"tallystick:ttally1…?amount=12.5\"
  wallet send ttally1… 12.5 --label \"rent of May\"
  wallet send ttally1… 12.5 --wait=6 --timeout 600
  wallet send --from-csv wages.csv
  wallet send ttally1… 12.5 --purpose ORDER-17 --yes
  wallet send ttally1… max --confirm-within 2 --yes --json
  wallet send ttally1… max --from savings")]
pub struct Send {
    /// Recipient address and amount. Write TALLY as 12.5, notches as 1250000000notch, or max (everything that is left).
    /// A name from `wallet name` can take the place of an address, and so can a link from `wallet receive`, which may
    /// include the amount. Several recipients are paid in one transaction
    #[arg(value_name = "ADDRESS AMOUNT|max", required_unless_present = "from_csv")]
    pub recipients: Vec<String>,
    /// Pay everybody in a CSV file. Its columns are address, amount and (optional) label for the address; with
    /// headings, they may be in any order. If a line is wrong, nothing is sent. `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with = "recipients")]
    pub from_csv: Option<PathBuf>,
    /// Label for the payment; only this wallet remembers it
    #[arg(long, short, value_name = "TEXT")]
    pub label: Option<Label>,
    /// Idempotency key, such as ORDER-17; this wallet pays each purpose at most once
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<Label>,
    /// Make a second payment, even if an equal one is in doubt. Both may confirm
    #[arg(long, conflicts_with = "purpose")]
    pub again: bool,
    /// For programs: a new order in any case, even after an equal command without a result
    #[arg(long, hide = true, conflicts_with_all = ["purpose", "again"])]
    pub new_order: bool,
    /// For programs that pay from a very large wallet: fetch only as many coins as the payment needs
    #[arg(long, hide = true, requires = "new_order", conflicts_with_all = ["from_csv", "coins", "from", "dry_run", "wait"])]
    pub few_coins: bool,
    /// Spend exactly these coins: TXID:N, as `wallet coins` shows them [default: the wallet selects them]
    #[arg(long, value_name = "TXID:N", value_delimiter = ',', value_parser = pasted::<TypedCoin>)]
    pub coins: Vec<TypedCoin>,
    /// Pay from a policy that this wallet's keys can spend alone; for example savings or an inheritance after their
    /// time lock [default: the wallet's own coins]
    #[arg(long, value_name = "POLICY")]
    pub from: Option<String>,
    /// Public text in the transaction: at most 80 bytes
    #[arg(long, value_name = "TEXT")]
    pub memo: Option<String>,
    #[command(flatten)]
    pub paying: Paying,
    #[command(flatten)]
    pub wait: WaitArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
It sends the order's transaction again, or signs one that conflicts with all earlier ones, or reports that the order is paid. \
It keeps --from and --coins, and for max the coins of the first attempt.

Examples:
  wallet retry 7
  wallet retry 7-3fa9 --fee-rate 5 --yes")]
pub struct Retry {
    /// The order's number, as `wallet orders` shows it, or its reference from a message, such as 7-3fa9
    #[arg(value_parser = pasted::<OrderRef>)]
    pub order: OrderRef,
    /// Pay although a later transaction of yours pays one of the order's recipients, or the node cannot rule that out
    #[arg(long)]
    pub anyway: bool,
    #[command(flatten)]
    pub paying: Paying,
    #[command(flatten)]
    pub wait: WaitArgs,
}

pub(super) fn send(context: &Context, options: &Send) -> Result<Printed> {
    // Before the passphrase: nobody should type it for a command line with a mistake.
    let mut payees = recipients::read(context, &options.recipients)?;
    let coins = resolve_coins(context, &options.coins)?;

    let online = match payees.as_slice() {
        [Payee { amount: SendAmount::Exactly(amount), .. }] if options.few_coins => {
            let mut wallet = context.open_without_cache()?;
            wallet.excerpt_for = Some(*amount);
            context.with_nodes(wallet)?
        }
        _ => context.paying(options.paying.consent)?,
    };
    for payee in &payees {
        Address::parse_for(&payee.address.to_string(), &online.wallet.params)?;
    }
    if let Some(path) = &options.from_csv {
        payees = spreadsheet::read(path, &online.wallet.params, &online.wallet.names)?;
    }

    let mut session = Session::begin(context, online, &options.paying, options.wait)?;
    let mut wish = session.request_of(options, &payees)?;
    let step = session.step_for_send(&mut wish, &coins)?;

    let book = &session.online.wallet.book;
    let choice = match step {
        Step::Sign(order) if !book.is_new_agreement(book.order(order)?, &wish, &coins) => CoinChoice::AsBefore,
        _ if coins.is_empty() => CoinChoice::ByWallet,
        _ => CoinChoice::ByOwner,
    };
    let asked = Asked { wish, payees, from: options.from.clone(), coins: &coins, choice, fee: &options.paying.fee };
    session.take_step(step, asked)
}

pub(super) fn retry(context: &Context, options: &Retry) -> Result<Printed> {
    let mut session = Session::begin(context, context.paying(options.paying.consent)?, &options.paying, options.wait)?;
    session.caller.pays_anyway = options.anyway;
    let order = session.online.wallet.check_reference(options.order)?;

    let step = match session.online.wallet.review().retry(order, &session.caller) {
        Err(OrderError::Finished { .. }) => return session.report_finished(order),
        step => session.ask_about_substitute(step)?,
    };
    if let Step::Report(receipt) = step {
        return session.report(&receipt);
    }

    let asked = session.asked_by(order)?;
    session.take_step(step, asked)
}

/// The owner has no reason to doubt an order that goes well while another command waits for it.
fn doubts_of_owner(wallet: &Wallet) -> Vec<OrderId> {
    let has_setback = |id| wallet.book.order(id).is_ok_and(|order| wallet.review().status(order).is_setback());
    let is_doubted =
        |id: &OrderId| !Waiter::is_alive(&wallet.file.path, wallet.book.reference(*id)) || has_setback(*id);
    wallet.earlier_doubts.iter().copied().filter(is_doubted).collect()
}

/// A wallet that has looked at the chain, and that no other process can pay with.
struct Session<'a> {
    context: &'a Context,
    paying: &'a Paying,
    wait: WaitArgs,
    online: OnlineWallet,
    lock: FileLock,
    snapshot: Snapshot,
    caller: Caller,
}

impl<'a> Session<'a> {
    fn begin(
        context: &'a Context,
        mut online: OnlineWallet,
        paying: &'a Paying,
        wait: WaitArgs,
    ) -> Result<Session<'a>> {
        online.nodes.limit_calls(wait.call_limit_before());
        let (lock, snapshot) = online.lock_and_sync(Scope::Coins)?;
        let can_be_asked = !paying.consent.yes && !paying.consent.dry_run && online.wallet.account.can_sign();
        let caller = Caller { doubts: doubts_of_owner(&online.wallet), can_be_asked, pays_anyway: false };
        Ok(Session { context, paying, wait, online, lock, snapshot, caller })
    }

    fn request_of(&mut self, send: &Send, payees: &[Payee]) -> Result<SendRequest> {
        let wallet = &self.online.wallet;
        let recipients = payees.iter().map(|payee| Recipient { to: payee.address.lock, amount: payee.amount });
        let terms = Terms::new(recipients.collect(), &wallet.params.address_prefix);

        let policy_named =
            |name: &String| wallet.policy_named(name).ok_or(PolicyUseError::Unknown { name: name.clone() });
        let from = send.from.as_ref().map(policy_named).transpose()?.map(|known| known.policy.hash());
        let options =
            Options { memo: send.memo.clone().unwrap_or_default(), label: send.label.clone(), from, balances: None };

        // A dry run with `--again` always shows a second payment.
        let intent = match send.again {
            _ if send.new_order => Intent::New,
            true if send.paying.consent.dry_run => Intent::New,
            true => Intent::Again,
            false => Intent::Unstated,
        };
        self.with_balance(SendRequest { terms, purpose: send.purpose.clone(), options, intent })
    }

    /// Adds how much money a `max` could mean.
    fn with_balance(&mut self, mut wish: SendRequest) -> Result<SendRequest> {
        if wish.terms.max_to().is_none() {
            return Ok(wish);
        }

        let OnlineWallet { wallet, nodes } = &mut self.online;
        let (coins, withheld) = match wish.options.from.and_then(|lock| wallet.file.state().policies.get(&lock)) {
            Some(known) => {
                wallet.available_policy_coins(nodes, &known.policy, &[]).map(|funds| (funds.coins, funds.withheld))?
            }
            None => (wallet.spendable(&self.snapshot), wallet.withheld(&self.snapshot)),
        };
        let before = saturating_sum([sum(&coins), withheld.waiting]);
        wish.options.balances = Some(Balances { before, after: before });
        Ok(wish)
    }

    /// What the owner has said when they made this order.
    fn asked_by(&self, order: OrderId) -> Result<Asked<'a>> {
        let wallet = &self.online.wallet;
        let wish = wallet.review().request_of(wallet.book.order(order)?);

        let payee = |paid: &Recipient| Payee {
            address: wallet.address_to(paid.to),
            amount: paid.amount,
            label: None,
            requested: None,
        };
        let payees = wish.terms.recipients.iter().map(payee).collect();
        // If the wallet has forgotten the policy, the error names its address.
        let from = wish.options.from.map(|lock| match wallet.file.state().policies.get(&lock) {
            Some(known) => known.name.clone(),
            None => wallet.address_to(lock).to_string(),
        });
        Ok(Asked { wish, payees, from, coins: &[], choice: CoinChoice::AsBefore, fee: &self.paying.fee })
    }

    /// Finds out which order a `send` means. Where that is not clear, it asks the owner.
    fn step_for_send(&self, wish: &mut SendRequest, coins: &[OutPoint]) -> Result<Step> {
        let wallet = &self.online.wallet;
        let review = wallet.review();
        let archived = wish.purpose.as_ref().map(|purpose| wallet.archived_receipts(Some(purpose))).transpose()?;

        let step = match review.send_coins(wish, coins, &self.caller, &archived.unwrap_or_default()) {
            Err(OrderError::Ambiguous { order, status }) if self.caller.can_be_asked => {
                notice::say(format_args!("Order {order} has the same recipients and amounts. It is {status}."));
                if prompt::ask_either("Do you mean that payment, or a second one?", ["that", "second"])? == "second" {
                    wish.intent = Intent::Again;
                    return Ok(Step::Begin { conflicts_with: None });
                }
                review.retry(order, &self.caller)
            }
            Ok(Step::Report(receipt)) if wish.purpose.is_none() && !self.context.is_background => {
                notice::note(
                    "an equal payment was in doubt, so this command repeats it. For a second payment, use --again",
                );
                Ok(Step::Report(receipt))
            }
            step => step,
        };
        self.ask_about_substitute(step)
    }

    /// Asks before it pays an order that the owner may have paid in another way.
    fn ask_about_substitute(&self, step: Result<Step, OrderError>) -> Result<Step> {
        let wallet = &self.online.wallet;
        let (order, reason) = match step {
            Err(OrderError::MaybePaid { order, txid }) if self.caller.can_be_asked => {
                (order, format!("Your later transaction {txid} pays a recipient of order {order}."))
            }
            Ok(Step::Sign(id)) if !self.caller.pays_anyway => {
                let order = wallet.book.order(id)?;
                let Some(spot) = wallet.review().blind_spot(order, &wallet.blind_spots) else {
                    return Ok(Step::Sign(id));
                };
                if !self.caller.can_be_asked {
                    return Err(WalletError::CannotTell { order: order.reference(), spot: spot.clone() }.into());
                }
                (id, format!("The wallet cannot tell whether you have paid order {id} in another way, because {spot}."))
            }
            step => return Ok(step.map_err(|error| wallet.with_reference(error))?),
        };

        notice::say(reason);
        prompt::agree("Pay the order anyway?", false, "nothing was sent")?;
        Ok(Step::Sign(order))
    }

    fn take_step(mut self, step: Step, asked: Asked<'_>) -> Result<Printed> {
        let online = &mut self.online;
        let draft = match step {
            Step::Report(receipt) => return self.report(&receipt),
            Step::Sign(order) => {
                selection::draft(online, &self.snapshot, asked, Some(order), |wish| Command::Retry { order, wish })?
            }
            Step::Begin { conflicts_with } => {
                selection::draft(online, &self.snapshot, asked, conflicts_with, |wish| Command::Begin {
                    wish,
                    conflicts_with,
                })?
            }
        };

        let sent = settle(online, &self.lock, &self.snapshot, draft, self.paying.consent)?;
        Ok(confirming::report(self.context, sent, self.online, self.lock, self.wait))
    }

    /// Prints an order of which only the outcome is left.
    fn report_finished(self, order: OrderId) -> Result<Printed> {
        let Session { context, wait, online, lock, .. } = self;
        drop(lock);

        // An older wallet file has the outcome only if the order had a purpose.
        let wallet = &online.wallet;
        let find_archived = || wallet.archived_receipts(None).ok()?.into_iter().rfind(|old| old.order == Some(order));
        let outcome = wallet.book.outcome(order);
        let archived = if outcome.is_none() { find_archived() } else { None };

        let report = json!({ "order": order, "finished": true });
        let failure = match outcome.or(archived.as_ref().map(|receipt| receipt.status)) {
            Some(Status::Settled) if wait.wait.is_some() && !wallet.is_dry_run => {
                confirming::wait_for_finished(context, online, order, archived.map(|receipt| receipt.txid), wait).err()
            }
            Some(Status::Settled) => None,
            Some(status) => Some(ProgramError::EndedUnpaid { order, status }),
            None => Some(ProgramError::OutcomeLost { order }),
        };

        let ending = if failure.is_none() { " and paid, and needs nothing" } else { "" };
        Ok(Printed::new(context, &report, format!("Order {order} is finished{ending}.")).but(failure))
    }

    /// Prints an order that needs no new attempt.
    fn report(self, receipt: &Receipt) -> Result<Printed> {
        if receipt.pays_otherwise {
            return Err(OrderError::PaidOtherwise { txid: receipt.txid }.into());
        }
        let sent = Sent::before(&self.online.wallet, receipt);
        Ok(confirming::report(self.context, sent, self.online, self.lock, self.wait))
    }
}
