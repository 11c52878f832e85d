//! `send --wait` and `retry --wait`: follows the order without the wallet's lock, so that other commands can pay, bump and cancel.
//!
//! If a snapshot or light mode hides the block of a finished order, its stored outcome counts.

use std::sync::{Arc, Mutex};
use std::time::Instant;
use std::{mem, process};

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_process::{signals, wrap};
use tally_wallet_core::ledger::confirmations;
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{Book, OrderError, OrderId, OrderRef, Receipt, Status};
use tally_wallet_library::files::waiter::Waiter;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::{
    LockedState, OnlineWallet, SyncOptions, SyncedState, Wallet, WalletError, history,
};
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::LockedWallet;

use super::paying::Report;
use super::reporting::EarlyReport;
use super::{Printed, Reported, sent_in, to_json};
use crate::advice::for_wallet;
use crate::deadlines::Skip;
use crate::outbid::{FeeAdvice, find_outbid, find_remedy, how_to_pay_more};
use crate::wait::{self, Confirmed, Progress, WaitArgs, WaitError, unknown};
use crate::{Context, ProgramError};

/// Prints an order that needs no new transaction.
pub(super) fn report_earlier(
    context: &Context,
    mut wallet: LockedWallet,
    mut receipt: Receipt,
    args: WaitArgs,
) -> Result<Printed, ProgramError> {
    if receipt.pays_otherwise {
        return Err(OrderError::PaidOtherwise { txid: receipt.txid }.into());
    }

    if wallet.online.nodes.is_pinned() && receipt.status == Status::Unsent && !wallet.consent.is_dry_run {
        wallet.synced.resend_attempt(&mut wallet.online, receipt.txid)?;
        if wallet.synced.view().has(&receipt.txid) {
            receipt.status = Status::Pending;
        }
    }

    let sent = Report::before(&wallet.synced, &receipt);
    Ok(report(context, wallet, sent, args))
}

/// Prints the payment, and waits for it if `args` ask for that. JSON is one object at the end.
pub(super) fn report(context: &Context, mut wallet: LockedWallet, sent: Report, args: WaitArgs) -> Printed {
    let is_waiting = args.wait.is_some() && !wallet.consent.is_dry_run && !sent.is_unanswered();
    let Some(order) = sent.order.filter(|_| is_waiting).map(|id| wallet.synced.book().reference(id)) else {
        return sent.finish(context, wallet);
    };

    if sent.is_draft() {
        return sent.print(context).but(Some(ProgramError::WaitForDraft { order }));
    }

    let mut report = json!(sent);

    // The node's answer cannot wait for the result. Without it, the next command only prints a note.
    let _ = wallet.store_answer();
    let LockedWallet { mut online, synced, .. } = wallet;
    let waiter = Waiter::mark(&context.wallet, order);
    let early = Arc::new(EarlyReport::new(&online.wallet.file, order));
    let mut synced = synced.unlock();
    let waiter = report_interruption(context, order, sent.txid, &report, waiter, Arc::clone(&early));
    if !context.json {
        // Printing the result reports a closed output.
        early.print(&wrap::for_stdout(&sent.text(context)));
    }

    // Nothing can change a settled order, and its receipt may be in the archive.
    let open = Some(order).filter(|_| sent.status != Some(Status::Settled));
    let result = follow(context, &mut online, &mut synced, open, sent.txid, args);

    let newest = open.and_then(|order| receipt(&synced, order));
    if let Some(Receipt { txid, fee, size, status, .. }) = &newest {
        extend(&mut report, json!({ "txid": txid, "fee": fee, "size": size, "status": status }));
    }
    extend(&mut report, json!(result.as_ref().ok()));
    let text = result.as_ref().map_or_else(|_| "Not confirmed.".to_owned(), ToString::to_string);

    // A script with `--timeout` cannot tell a silent node from its time limit, so both end the doubt.
    let has_result = match result {
        Ok(_) | Err(WaitError::TimedOut { .. }) => true,
        Err(WaitError::Unknown(_)) => args.timeout.is_some(),
        Err(_) => false,
    };
    let reported = has_result.then(|| lock_again(context, online.wallet, synced, order)).flatten();
    drop(waiter.lock().map(|mut waiter| waiter.take()));
    let has_early_report = early.is_printed();
    let printed =
        Printed { done: sent_in([sent.txid]), reported, has_early_report, ..Printed::new(context, &report, text) };
    let txid = Some(newest.map_or(sent.txid, |receipt| receipt.txid));
    printed.but(result.err().map(|source| ProgramError::Wait { order, txid, source }))
}

/// Checks a settled order against the node's chain, which may be another one by now.
pub(super) fn wait_for_finished(
    context: &Context,
    mut online: OnlineWallet,
    mut synced: SyncedState,
    id: OrderId,
    known: Option<Txid>,
    args: WaitArgs,
) -> Result<(), ProgramError> {
    let order = synced.book().reference(id);
    let is_unable_to_check = matches!(synced.blind_spots(), [BlindSpot::Snapshot(_) | BlindSpot::Policies]);

    let txid = known.or(history::find_settlement(&online.wallet, &synced, &mut online.nodes, id)?);
    let result = match txid {
        Some(txid) => follow(context, &mut online, &mut synced, None, txid, args).map(drop),
        None if is_unable_to_check => Ok(()),
        None => Err(unknown("the node's chain does not have the transaction that paid it")),
    };
    result.map_err(|source| ProgramError::Wait { order, txid, source })
}

/// Waits for an order, or without one for this very transaction. Each sync that succeeds replaces `synced`.
fn follow(
    context: &Context,
    online: &mut OnlineWallet,
    synced: &mut SyncedState,
    order: Option<OrderRef>,
    txid: Txid,
    args: WaitArgs,
) -> Result<Confirmed, WaitError> {
    let mut advice = FeeAdvice::new(&context.notices);

    wait::poll(Instant::now(), txid, args, context.testnet().as_ref(), &context.notices, |txid, time_left| {
        online.nodes.limit_calls(wait::call_limit(time_left, online.nodes.count()));
        let progress = look(context, online, synced, order, txid)?;

        if let Progress::Unconfirmed(txid) = progress {
            let has_explained = match online.nodes.light_client().and_then(|client| client.height()) {
                Some(tip) => advice.check_without_mempool(txid, tip),
                None => advice.check(txid, || online.nodes.ask(|node| find_outbid(node, txid)).ok()?),
            };
            if has_explained && let Some(remedy) = find_remedy(online, synced, txid) {
                context.notices.say(how_to_pay_more(context, remedy));
            }
        }
        Ok(progress)
    })
}

/// Ctrl-C ends the program at once, even while a node does not answer. The order stays in doubt.
fn report_interruption(
    context: &Context,
    order: OrderRef,
    txid: Txid,
    report: &Value,
    waiter: Option<Waiter>,
    early: Arc<EarlyReport>,
) -> Arc<Mutex<Option<Waiter>>> {
    let json = context.json.then(|| to_json(report));
    let error = ProgramError::Wait { order, txid: Some(txid), source: WaitError::Interrupted };
    let failure = error.failure(error.hint().map(|hint| for_wallet(&hint, &context.command())));
    let waiter = Arc::new(Mutex::new(waiter));

    let shared = Arc::clone(&waiter);
    let caught = signals::on_stop(move || {
        // The guard keeps the wait from printing a second result.
        let mut waiter = shared.lock();
        drop(waiter.as_mut().map(|waiter| waiter.take()));
        if let Some(json) = &json {
            early.print(json);
        }
        early.store_interruption();
        failure.print();
        process::exit(failure.kind.exit_code().into());
    });
    if let Err(error) = caught {
        context.notices.warning(format_args!("Ctrl-C will end the wait for order {order} without a message: {error}"));
    }
    waiter
}

fn look(
    context: &Context,
    online: &mut OnlineWallet,
    synced: &mut SyncedState,
    order: Option<OrderRef>,
    last: Txid,
) -> Result<Progress, WaitError> {
    let OnlineWallet { wallet, nodes } = online;
    let check_order = |book: &Book| match order {
        Some(order) if !order.means(book.reference(order.id())) => Err(WaitError::OrderGone),
        _ => Ok(()),
    };

    // A look must not write the old chain's tip into a restored file. It may also read the file again.
    wallet.file.refresh().map_err(unknown)?;
    check_order(&wallet.file.state().book)?;

    // Status changes of other orders are for the owner's next command.
    let options = SyncOptions { is_background: true, ..SyncOptions::new(Scope::Coins) };
    let newer = wallet.sync(nodes, options).inspect_err(|_| {
        // A restarted node may have another port.
        if let Ok(current) = context.nodes(&wallet.params) {
            *nodes = current;
        }
    });
    let older = mem::replace(synced, newer.map_err(unknown)?);
    check_order(synced.book())?;

    // Once for each block, so that a failure does not fill the screen.
    if synced.snapshot.tip != older.snapshot.tip {
        context.meet_deadlines(online, Skip::Nothing);
    }
    let OnlineWallet { wallet, nodes } = online;

    let lost = |status| WaitError::Lost(format!("the order's status is '{status}'"));
    let txid = match order.and_then(|order| receipt(synced, order)) {
        None => match order.and_then(|order| synced.book().outcome(order.id())) {
            None | Some(Status::Settled) => last,
            Some(status) => return Err(lost(status)),
        },
        Some(Receipt { pays_otherwise: true, txid, .. }) => {
            return Err(WaitError::Lost(format!("transaction {txid} has replaced it, and pays differently")));
        }
        Some(Receipt { status: Status::Paid | Status::Settled, txid, .. }) => txid,
        Some(Receipt { status: Status::Pending | Status::Unsent, txid, .. }) => return Ok(Progress::Unconfirmed(txid)),
        Some(Receipt { status: Status::Unknown, .. }) => return Err(unknown(BlindSpot::Policies)),
        Some(Receipt { status: Status::Blocked, order: Some(id), .. }) if may_be_remade(wallet, synced, id) => {
            return Ok(Progress::Unconfirmed(last));
        }
        Some(Receipt { status, .. }) if status.is_stopped() || !synced.snapshot.is_behind => return Err(lost(status)),
        Some(_) => return Ok(Progress::Unconfirmed(last)),
    };

    // The ledger lacks a payment that touches only the coins of a policy.
    let Some(height) = wallet.height_of(&txid) else {
        return nodes.ask(|node| wait::locate(node, txid)).map_err(unknown);
    };
    let miner = nodes.ask(|node| node.block(&node.block_hash(height)?)).ok().and_then(|block| block.miner);
    let confirmations = confirmations(Some(height), synced.snapshot.height);
    Ok(Progress::Confirmed(Confirmed { txid, height, confirmations, miner }))
}

/// A `bump` or `cancel` removes a later payment a moment before it makes that payment again. It holds the wallet's lock
/// in between.
fn may_be_remade(wallet: &mut Wallet, synced: &SyncedState, id: OrderId) -> bool {
    if let Err(FileError::Locked { .. }) = wallet.file.try_lock() {
        return true;
    }

    let _ = wallet.file.refresh();
    let newest = wallet.file.state().book.order(id).ok().and_then(|order| order.attempts().last());
    newest.is_some_and(|attempt| synced.book().order_with(&attempt.txid).is_none())
}

fn receipt(synced: &SyncedState, order: OrderRef) -> Option<Receipt> {
    let id = synced.check_reference(order).ok()?;
    match synced.book().order(id) {
        Ok(order) => synced.review().receipt(order),
        Err(_) => synced.book().receipts().iter().find(|receipt| receipt.order == Some(id)).cloned(),
    }
}

/// Printing the result ends the order's doubt. That needs no node, but it needs the newest book, because other commands
/// have run in the meantime.
fn lock_again(context: &Context, mut wallet: Wallet, synced: SyncedState, order: OrderRef) -> Option<Box<Reported>> {
    let warn = |error: &WalletError| {
        context
            .notices
            .warning(format_args!("the next equal `wallet send` may repeat this payment instead of paying: {error}"));
    };
    let synced = LockedState::without_sync(synced, &mut wallet).inspect_err(warn).ok()?;
    let order = synced.check_reference(order).ok()?;

    // One of those commands may have reported the payment as lost.
    let is_lost = synced.book().order(order).is_ok_and(|order| {
        !order.payments().any(|attempt| attempt.is_expected() || synced.view().is_confirmed(&attempt.txid))
    });
    (!is_lost).then(|| Box::new(Reported { wallet, synced, orders: vec![order], notices: context.notices.clone() }))
}

fn extend(report: &mut Value, more: Value) {
    if let (Value::Object(report), Value::Object(more)) = (report, more) {
        report.extend(more);
    }
}
