//! `wallet send`: the function [`send`] is the whole path of a payment.
//!
//! | file | what |
//! |---|---|
//! | `order.rs` | step 1: is this a new payment, or one that the wallet has made before? |
//! | `selection.rs` | step 2: the fee rate, the coins and the change |
//! | `summary.rs`, `labels.rs` | the end of step 2: what the owner reads, and the labels of a table's rows |
//! | `../paying.rs` | steps 3 to 5, which `bump`, `cancel` and `speed-up` take too |
//! | `../confirming.rs` | afterwards: `--wait` |
//! | `retry.rs` | `wallet retry`, whose owner names the order |

mod labels;
mod order;
pub mod retry;
mod selection;
mod summary;

use std::path::PathBuf;

use clap::Args;
use tally_primitives::address::Address;
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::{Label, saturating_sum, sum};
use tally_wallet_core::orders::{Balances, Intent, Options, Recipient, SendAmount, SendRequest, Terms};
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_library::payments::{Funds, OnlineWallet, SyncOptions};

use self::order::{FoundOrder, find_order};
use self::selection::select_coins;
use super::paying::Session;
use super::{Printed, confirming};
use crate::ids::{TypedCoin, resolve_coins};
use crate::options::{Paying, pasted};
use crate::recipients::{self, Payee};
use crate::wait::WaitArgs;
use crate::{Context, Result, spreadsheet};

/// Pays the recipients on the command line.
///
/// An [order](tally_wallet_core::orders) is the wallet's record of one intended payment, with all transactions that were signed for
/// it. At most one of them can confirm.
pub(crate) fn send(context: &Context, args: &Send) -> Result<Printed> {
    // The session locks the wallet until the broadcast is over, so that no other process selects the same coins. The
    // instruction has the recipients, amounts and options of the command line.
    let (mut session, mut instruction) = open_and_sync(context, args)?;

    // 1. Find the order. A command with an earlier one's idempotency key (`--purpose`), or one that is repeated after a
    // crash, means the earlier order and must not pay twice. If that is in doubt, the owner is asked.
    let order = match find_order(&session, &mut instruction)? {
        FoundOrder::AlreadySent(receipt) => return confirming::report_earlier(session, &receipt, args.wait),
        FoundOrder::ToPay(order) => order,
    };

    // 2. Choose a fee rate, and select coins that cover the amounts and the fee. The rest returns as change.
    let unsigned = select_coins(&mut session, instruction, order, &args.paying.fee)?;

    // 3. Sign. The transaction stays in memory unless the owner agrees to its amounts and fee, or has passed `--yes`.
    let signed = session.sign(unsigned)?;
    if args.paying.consent.dry_run {
        return Ok(signed.into_preview().print(context));
    }
    let approved = session.ask_consent(signed)?;

    // 4. Store it in the wallet file before any node sees it. If the program crashes or the node's answer gets lost,
    // the next command sends this same transaction again.
    let stored = session.store(approved)?;

    // 5. Broadcast it, and record the node's answer or its lack. A transaction that needs the signatures of other
    // wallets is only printed.
    let sent = session.broadcast(stored)?;

    // Release the lock and print the result. With `--wait`, follow the order until it has enough confirmations.
    Ok(confirming::report(session, sent, args.wait))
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

/// What the owner has said about a payment.
struct Instruction {
    /// The part that the order keeps.
    request: SendRequest,
    /// The recipients with their addresses and labels.
    payees: Vec<Payee>,
    /// The name of the policy that pays.
    from: Option<String>,
    /// The coins to spend. If there are none, the wallet selects them.
    coins: Vec<OutPoint>,
}

/// Reads the command line, opens and locks the wallet, and asks the node for its coins.
fn open_and_sync<'a>(context: &'a Context, args: &Send) -> Result<(Session<'a>, Instruction)> {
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

    let recipients = payees.iter().map(|payee| Recipient { to: payee.address.lock, amount: payee.amount });
    let terms = Terms::new(recipients.collect(), &online.wallet.params.address_prefix);
    let plain_send = (args.purpose.is_none() && !args.again && !args.new_order).then_some(&terms);

    online.nodes.limit_calls(args.wait.call_limit_before());
    let sync_options = SyncOptions { excerpt_for, plain_send, ..context.sync_options_for_paying(args.paying.consent) };
    let mut session = Session::begin(context, online, args.paying.consent, sync_options)?;

    let request = read_request(&mut session, args, terms)?;
    Ok((session, Instruction { request, payees, from: args.from.clone(), coins }))
}

fn read_request(session: &mut Session<'_>, args: &Send, terms: Terms) -> Result<SendRequest> {
    let wallet = &session.online.wallet;
    let policy_named = |name: &String| wallet.policy_named(name).ok_or(PolicyUseError::Unknown { name: name.clone() });
    let from = args.from.as_ref().map(policy_named).transpose()?.map(|known| known.policy.hash());
    let memo = args.memo.clone().unwrap_or_default();
    let mut options = Options { memo, label: args.label.clone(), from, balances: None };
    if terms.max_to().is_some() {
        options.balances = Some(balances_for_max(session, &options)?);
    }

    // A dry run with `--again` always shows a second payment.
    let intent = match args.again {
        _ if args.new_order => Intent::New,
        true if args.paying.consent.dry_run => Intent::New,
        true => Intent::Again,
        false => Intent::Unstated,
    };
    Ok(SendRequest { terms, purpose: args.purpose.clone(), options, intent })
}

/// How much money a `max` could mean.
fn balances_for_max(session: &mut Session<'_>, options: &Options) -> Result<Balances> {
    let OnlineWallet { wallet, nodes } = &mut session.online;
    let Funds { coins, withheld, .. } = match options.from.and_then(|lock| wallet.file.state().policies.get(&lock)) {
        Some(known) => Funds::of_policy(wallet, &session.synced, nodes, &known.policy, &[])?,
        None => Funds::of_wallet(wallet, &session.synced.snapshot),
    };

    let before = saturating_sum([sum(&coins), withheld.waiting()]);
    Ok(Balances { before, after: before })
}
