//! `wallet send`: the function [`send`] is the whole path of a payment.
//!
//! The library's [`spending`](tally_wallet_library::spending) has the steps. The files here add the words:
//!
//! | file | what |
//! |---|---|
//! | `questions.rs` | asks whether a payment is an earlier one |
//! | `retry.rs` | `wallet retry`, whose owner names the order |
//! | `../paying` | the summary, the question and the result, for `bump`, `cancel` and `speed-up` too |
//! | `../confirming.rs` | afterwards: `--wait` |

mod questions;
pub mod retry;

use std::path::PathBuf;

use clap::Args;
use tally_primitives::address::Address;
use tally_wallet_core::ledger::Label;
use tally_wallet_core::orders::{Intent, SendAmount};
use tally_wallet_library::payments::SyncOptions;
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{FoundOrder, Instruction, LockedWallet, Payee};

use super::paying::{Report, ask_consent};
use super::{Printed, confirming};
use crate::deadlines::Skip;
use crate::ids::{TypedCoin, resolve_coins};
use crate::options::{Paying, pasted};
use crate::wait::WaitArgs;
use crate::{Context, Result, recipients, spreadsheet};

/// Pays the recipients on the command line.
///
/// An [order](tally_wallet_core::orders) is the wallet's record of one intended payment, with all transactions that were signed for
/// it. At most one of them can confirm.
pub(crate) fn send(context: &Context, args: &Send) -> Result<Printed> {
    // The wallet stays locked until the result is printed, so that no other process selects the same coins. The
    // instruction has the recipients, amounts and options of the command line.
    let (mut wallet, instruction) = open_and_sync(context, args)?;

    // 1. Find the order. A command with an earlier one's idempotency key (`--purpose`), or one that is repeated after a
    // crash, means the earlier order and must not pay twice. If that is in doubt, the owner is asked.
    let mut found = wallet.find_order(&instruction)?;
    questions::note_if_repeated(context, &instruction, &found);
    let order = loop {
        match found {
            FoundOrder::ToPay(order) => break order,
            FoundOrder::AlreadySent(receipt) => {
                return confirming::report_earlier(context, wallet, *receipt, args.wait);
            }
            FoundOrder::Question(question) => found = questions::ask(context, &wallet, question)?,
        }
    };

    // 2. Choose a fee rate, and select coins that cover the amounts and the fee. The rest returns as change.
    let plan = wallet.plan(instruction, order)?;

    // 3. Sign. The transaction stays in memory unless the owner agrees to its amounts and fee, or has passed `--yes`.
    let signed = wallet.sign(plan)?;
    if args.paying.consent.dry_run {
        return Ok(Report::preview(context, &signed));
    }
    let approved = ask_consent(context, &mut wallet, signed)?;

    // 4. Store it in the wallet file before any node sees it. If the program crashes or the node's answer gets lost,
    // the next command sends this same transaction again.
    let stored = wallet.store(approved)?;

    // 5. Broadcast it, and record the node's answer or its lack. A transaction that needs the signatures of other
    // wallets is only printed.
    let sent = wallet.broadcast(stored)?;

    // With `--wait`, follow the order until it has enough confirmations. The order is in doubt until `main` has printed
    // this result, and has stored that it did (`Printed::note_printed`).
    let report = Report::sent(context, &wallet, sent);
    Ok(confirming::report(context, wallet, report, args.wait))
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet send bob 12.5
  wallet send ttally1… 12.5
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
    /// Pay everybody in a CSV file. Its columns are address, amount and (optional) label for that payment and its
    /// address; with headings, they may be in any order. If a line is wrong, nothing is sent. `-` is standard input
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

/// Reads the command line, opens and locks the wallet, and asks the node for its coins.
fn open_and_sync(context: &Context, args: &Send) -> Result<(LockedWallet, Instruction)> {
    // Before the passphrase: nobody should type it for a command line with a mistake.
    let mut payees = recipients::read(context, &args.recipients)?;
    let coins = resolve_coins(context, &args.coins)?;

    let excerpt_for = match payees.as_slice() {
        [Payee { amount: SendAmount::Exactly(amount), .. }] if args.few_coins => Some(*amount),
        _ => None,
    };
    let wallet = if excerpt_for.is_some() { context.open_without_cache()? } else { context.open()? };
    let mut online = context.with_nodes(wallet)?;

    // Only the open wallet knows its network.
    for payee in &payees {
        Address::parse_for(&payee.address.to_string(), &online.wallet.params)?;
    }
    if let Some(path) = &args.from_csv {
        payees = spreadsheet::read(path, &online.wallet.params, &context.owners(), &context.notices)?;
    }

    let instruction = Instruction {
        payees,
        purpose: args.purpose.clone(),
        intent: intent_of(args),
        memo: args.memo.clone().unwrap_or_default(),
        label: args.label.clone(),
        from: args.from.clone(),
        coins,
        fee: args.paying.fee.into(),
    };
    let terms = instruction.terms(&online.wallet.params);
    let plain_send = (instruction.purpose.is_none() && instruction.intent == Intent::Unstated).then_some(&terms);

    online.nodes.limit_calls(args.wait.call_limit_before());
    let skip = Skip::refund_from(args.from.as_deref(), &online.wallet);
    context.meet_deadlines(&mut online, skip);

    let options = SyncOptions { excerpt_for, plain_send, ..context.sync_options(Scope::Coins) };
    Ok((LockedWallet::lock_and_sync(online, args.paying.consent.into(), options)?, instruction))
}

fn intent_of(args: &Send) -> Intent {
    // A dry run with `--again` always shows a second payment.
    match args.again {
        _ if args.new_order => Intent::New,
        true if args.paying.consent.dry_run => Intent::New,
        true => Intent::Again,
        false => Intent::Unstated,
    }
}
