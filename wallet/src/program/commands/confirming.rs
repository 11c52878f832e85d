//! `send --wait` and `retry --wait`: follows the order without the wallet's lock, so that other commands can pay, bump and cancel.

use std::io::{self, Write};
use std::process;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_process::{lines, signals};

use super::paying::Sent;
use super::{Printed, Reported, sent_in, to_json};
use crate::files::notice;
use crate::files::replace::FileLock;
use crate::files::waiter::Waiter;
use crate::ledger::confirmations;
use crate::orders::{OrderId, Receipt, Status};
use crate::payments::{OnlineWallet, Wallet, WalletError};
use crate::program::wait::{self, Confirmed, Progress, WaitArgs, WaitError, unknown};
use crate::program::{Code, Context, ProgramError, command_for};
use crate::sources::Scope;

/// Prints the payment, and waits for it if `args` ask for that. JSON is one object at the end.
pub(super) fn report(
    context: &Context,
    sent: Sent,
    mut online: OnlineWallet,
    lock: FileLock,
    args: WaitArgs,
) -> Printed {
    let Some(order) = sent.accepted_order().filter(|_| args.wait.is_some() && !online.wallet.is_dry_run) else {
        return sent.report(context, online.wallet, lock);
    };
    let failure = |source| ProgramError::Wait { order, source };
    let mut report = json!(sent);

    let waiter = Waiter::mark(&context.wallet, order);
    drop(lock);
    let waiter = report_interruption(context, order, &report, waiter);
    if !context.json {
        // Printing the result reports a closed output.
        let _ = writeln!(io::stdout(), "{}", sent.text());
    }

    // News about other orders is for the owner's next command.
    online.wallet.is_background = true;
    let result =
        wait::poll(sent.txid, args, context.testnet().as_ref(), |txid| look(context, &mut online, order, txid));

    if let Some(Receipt { txid, fee, size, status, .. }) = receipt(&online.wallet, order) {
        extend(&mut report, json!({ "txid": txid, "fee": fee, "size": size, "status": status }));
    }
    extend(&mut report, json!(result.as_ref().ok()));
    let text = result.as_ref().map_or_else(|_| "Not confirmed.".to_owned(), ToString::to_string);

    let has_result = matches!(result, Ok(_) | Err(WaitError::TimedOut { .. }));
    let reported = has_result.then(|| lock_again(online, order)).flatten();
    drop(waiter.lock().map(|mut waiter| waiter.take()));
    let printed = Printed { done: sent_in([sent.txid]), reported, ..Printed::new(context, &report, text) };
    printed.but(result.err().map(failure))
}

/// Ctrl-C ends the program at once, even while a node does not answer. The order stays in doubt.
fn report_interruption(
    context: &Context,
    order: OrderId,
    report: &Value,
    waiter: Option<Waiter>,
) -> Arc<Mutex<Option<Waiter>>> {
    let json = context.json.then(|| to_json(report));
    let message = ProgramError::Wait { order, source: WaitError::Interrupted }.to_string();
    let hint = format!("do not pay again: `{} retry {order} --wait` waits again", command_for(&context.wallet));
    let waiter = Arc::new(Mutex::new(waiter));

    let shared = Arc::clone(&waiter);
    let caught = signals::on_stop(move || {
        drop(shared.lock().map(|mut waiter| waiter.take()));
        if let Some(json) = &json {
            let _ = writeln!(io::stdout(), "{json}");
        }
        lines::failure(&message, Some(&hint));
        process::exit(Code::NotConfirmed as i32);
    });
    if let Err(error) = caught {
        notice::warning(format_args!("Ctrl-C will end the wait for order {order} without a message: {error}"));
    }
    waiter
}

fn look(context: &Context, online: &mut OnlineWallet, order: OrderId, last: Txid) -> Result<Progress, WaitError> {
    let OnlineWallet { wallet, nodes } = online;
    wallet.file.refresh().map_err(unknown)?;
    let snapshot = wallet.sync(nodes, Scope::Coins).inspect_err(|_| {
        // A restarted node may have another port.
        if let Ok(current) = context.nodes(&wallet.params) {
            *nodes = current;
        }
    });
    let snapshot = snapshot.map_err(unknown)?;

    let txid = match receipt(wallet, order) {
        // The book forgets an order that has settled.
        None => last,
        Some(Receipt { pays_otherwise: true, txid, .. }) => {
            return Err(WaitError::Lost(format!("transaction {txid} has replaced it, and pays differently")));
        }
        Some(Receipt { status: Status::Paid | Status::Settled | Status::Unknown, txid, .. }) => txid,
        Some(Receipt { status: Status::Pending | Status::Unsent, txid, .. }) => return Ok(Progress::Unconfirmed(txid)),
        Some(_) if snapshot.is_behind => return Ok(Progress::Unconfirmed(last)),
        Some(Receipt { status, .. }) => return Err(WaitError::Lost(format!("the order's status is '{status}'"))),
    };

    // The ledger lacks a payment that touches only the coins of a policy.
    let Some(height) = wallet.height_of(&txid) else {
        return nodes.ask(|node| wait::locate(node, txid)).map_err(unknown);
    };
    let miner = nodes.ask(|node| node.block(&node.block_hash(height)?)).ok().and_then(|block| block.miner);
    let confirmations = confirmations(Some(height), snapshot.height);
    Ok(Progress::Confirmed(Confirmed { txid, height, confirmations, miner }))
}

fn receipt(wallet: &Wallet, id: OrderId) -> Option<Receipt> {
    match wallet.book.order(id) {
        Ok(order) => wallet.review().receipt(order),
        Err(_) => wallet.book.receipts().iter().find(|receipt| receipt.order == Some(id)).cloned(),
    }
}

/// Printing the result ends the order's doubt. That needs the newest book, because other commands have run in the meantime.
fn lock_again(mut online: OnlineWallet, order: OrderId) -> Option<Box<Reported>> {
    let warn = |error: &WalletError| {
        notice::warning(format_args!(
            "the next equal `wallet send` may repeat this payment instead of paying: {error}"
        ));
    };
    let (lock, _) = online.lock_and_sync(Scope::Coins).inspect_err(warn).ok()?;

    let has_setback = receipt(&online.wallet, order).is_some_and(|receipt| receipt.status.is_setback());
    (!has_setback).then(|| Box::new(Reported { wallet: online.wallet, lock, order }))
}

fn extend(report: &mut Value, more: Value) {
    if let (Value::Object(report), Value::Object(more)) = (report, more) {
        report.extend(more);
    }
}
