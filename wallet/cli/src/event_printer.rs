//! The words for the library's [events](tally_wallet_library::events).

use std::cell::RefCell;
use std::time::{Duration, Instant};

use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, Height};
use tally_process::lines::draw_progress;
use tally_process::shell;
use tally_wallet_core::ledger::RESTORE_GAP;
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_library::events::{
    Absence, ChannelEvent, Difference, Disagreement, EventSink, FileEvent, HeldBack, Loss, Obstacle, Outcome,
    PaymentEvent, ProgressEvent, SourceEvent, WalletEvent,
};
use tally_wallet_library::files::replace::real_path;
use tally_wallet_library::payments::{POLICY_GAP, list_txids};

use super::advice::{AdvisedCommand, ShownTxid, advice_text, for_wallet};
use super::notices::{Notices, Progress};

/// The pause between two drawings of light mode's progress bar.
const BAR_PAUSE: Duration = Duration::from_millis(100);
const BAR_WIDTH: usize = 30;

/// A sink that prints each event at once. `command` is how a command for the wallet begins, such as
/// `wallet --wallet bob`.
pub(super) fn print_events(notices: &Notices, command: &str) -> EventSink {
    let printer = EventPrinter {
        notices: notices.clone(),
        command: command.to_owned(),
        scan: None,
        bar_drawn_at: Instant::now(),
    };
    let printer = RefCell::new(printer);
    EventSink::new(move |event| printer.borrow_mut().print(event))
}

struct EventPrinter {
    notices: Notices,
    command: String,
    /// Set while a node is scanned.
    scan: Option<Progress>,
    bar_drawn_at: Instant,
}

impl EventPrinter {
    fn print(&mut self, event: WalletEvent) {
        match event {
            WalletEvent::Payment(event) => self.print_payment(event),
            WalletEvent::Channel(event) => self.print_channel(event),
            WalletEvent::Source(event) => self.notices.warning(source_text(event)),
            WalletEvent::File(event) => self.print_file(event),
            WalletEvent::Progress(event) => self.print_progress(event),
            WalletEvent::FundingHeldBack(held_back) => self.notices.warning(format_args!(
                "{}. A payment into a contract does not pay for a stranger's transaction",
                held_back_text(&held_back)
            )),
            WalletEvent::FundingBumpStored(txid) => {
                self.notices.note(format_args!("the wallet has stored {txid} with the higher fee"));
            }
            WalletEvent::AlreadyInMempool(txid) => {
                self.notices.note(format_args!("the node already has {txid}, so this command makes no second payment"));
            }
            WalletEvent::PoliciesNotSwept => {
                self.notices.warning("the policies of the other wallet keep their coins: light mode cannot find them");
            }
            WalletEvent::ChannelChangeNotSwept => {
                self.notices
                    .warning("the change of closed payment channels stays where it is: light mode cannot find it");
            }
            WalletEvent::AddressHasLabel => self.notices.warning(format_args!(
                "this address has a label, which every payment to it gets; `{} address --new` shows one for another \
                 payer",
                self.command
            )),
            WalletEvent::AddressReused => self.notices.warning(format_args!(
                "this address was given out before. A new one would come after {RESTORE_GAP} unused addresses, where \
                 a watch-only wallet or another copy does not look; `{} address --new` shows one anyway",
                self.command
            )),
            WalletEvent::AddressNotSaved(error) => self.notices.warning(format_args!(
                "the wallet cannot store that it has shown this address, and may give it to another payer too: \
                 {error}. Repeat this command before you give it out"
            )),
            WalletEvent::AddressBeyondGap => self.notices.warning(format_args!(
                "{RESTORE_GAP} addresses before this one are unused; a wallet restored from the recovery phrase \
                 would not look this far until one of them is paid"
            )),
            WalletEvent::PolicyKeyBeyondGap { index } => self.notices.warning(format_args!(
                "no remembered policy has any of the {POLICY_GAP} policy keys before this one; a wallet restored from \
                 the recovery phrase would only look this far with `wallet restore --gap {}`",
                index.saturating_add(1)
            )),
        }
    }

    fn print_payment(&self, event: PaymentEvent) {
        match event {
            PaymentEvent::Arrived { txid, amount, after } => self.print_arrival(txid, amount, after),
            PaymentEvent::Gone { txid, cause, outcome } => self.print_loss(txid, cause, outcome),
            PaymentEvent::Unsent { txid, obstacle } => self.notices.warning(self.unsent_text(txid, obstacle)),
            PaymentEvent::SentAgain { txid, order } => self.notices.note(format_args!(
                "the node lacked your transaction {txid} of order {order}, so the wallet has sent it again"
            )),
            PaymentEvent::Unanswered { txid } => self.notices.warning(format_args!(
                "your payment {txid} may have been sent: do not pay it again. The wallet sends it again until a node \
                 has it"
            )),
            PaymentEvent::Incoming { line } => self.notices.say(for_wallet(&with_history_advice(line), &self.command)),
        }
    }

    fn print_arrival(&self, txid: Txid, amount: Amount, after: Absence) {
        let notices = &self.notices;
        let of = if amount > Amount::ZERO { format!(" of {amount} TALLY") } else { String::new() };

        match after {
            Absence::NotSentAgain => notices.warning(format_args!(
                "your payment {txid}{of} has reached a node after all, although this wallet did not send it again: do \
                 not pay it again"
            )),
            Absence::FailedCancellation => notices.warning(format_args!(
                "your payment {txid}{of} is confirmed after all, although you cancelled it: do not pay it again"
            )),
            Absence::Lost => notices.note(format_args!("your lost payment {txid}{of} is back: do not pay it again")),
            Absence::UnansweredCancellation => {
                notices.note(format_args!("your cancellation {txid} had no answer, but a node has it"));
            }
            Absence::UnansweredPayment => notices
                .note(format_args!("your payment {txid}{of} had no answer, but a node has it: do not pay it again")),
        }
    }

    fn print_loss(&self, txid: Txid, cause: Loss, outcome: Outcome) {
        let wallet = &self.command;
        let what = match cause {
            Loss::DoubleSpent { by } => format!("has lost its coins to another transaction, {by}"),
            Loss::LeftMempool => "has left the mempool".to_owned(),
            Loss::LeftChain => "has left the chain".to_owned(),
            Loss::OnHold { rival } => {
                format!("is not sent again, because another transaction of yours, {rival}, may take its place")
            }
            Loss::PaidOtherwise { by } => {
                format!(
                    "is not sent again, because a later transaction of yours, {by}, pays a recipient the same amount"
                )
            }
            Loss::Undone => "is not sent again, because the local testnet has gone back".to_owned(),
            Loss::ParentWithheld => {
                "is lost: it spends from a transaction that this wallet does not send again".to_owned()
            }
            Loss::CoinMissing => "is lost: a coin that it spends does not exist now".to_owned(),
        };

        let result = match outcome {
            Outcome::OwnTransfer => {
                return self
                    .notices
                    .note(format_args!("your payment {txid} to yourself {what}; look at `{wallet} balance`"));
            }
            Outcome::CancellationLost { is_paid: true } => {
                ": the payment that it should cancel is made after all".to_owned()
            }
            Outcome::CancellationLost { is_paid: false } => String::new(),
            Outcome::Replaced(difference) => difference_text(difference),
            Outcome::Cancelled => ". You have cancelled it".to_owned(),
            Outcome::Abandoned => ". You have abandoned it".to_owned(),
            Outcome::SameOrderAs(newest) => format!(". It is the same order as {newest}"),
            Outcome::Unpaid { order, amount, partial, may_confirm, advice } => {
                let missing = match (partial, amount) {
                    (Some(difference), _) => format!("{}. Order {order} is not paid", difference_text(difference)),
                    _ if matches!(cause, Loss::PaidOtherwise { .. }) => {
                        format!(". The earlier one pays {amount} TALLY in all")
                    }
                    (None, Amount::ZERO) => ". It has not arrived".to_owned(),
                    (None, amount) => format!(". {amount} TALLY have not arrived"),
                };
                let future = if may_confirm { "it may still confirm" } else { "it cannot confirm" };
                let advice = advice_text(advice, wallet);
                let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(txid)).line(wallet);
                format!("{missing}, and {future}. {advice}. To stop it, run `{cancel}`")
            }
        };
        self.notices.warning(format_args!("your payment {txid} {what}{result}"));
    }

    fn unsent_text(&self, txid: Txid, obstacle: Obstacle) -> String {
        let refused = |way_out: &str| {
            format!(
                "no node accepts your payment {txid} now, but it will be sent again: do not pay it twice; {way_out}"
            )
        };

        match obstacle {
            Obstacle::Contract { command } => format!(
                "the node lacks your payment {txid} into a contract. `wallet {command}` sends it again if that is \
                 still safe"
            ),
            Obstacle::ContractParent => format!(
                "your payment {txid} spends from a contract's payment that the node lacks, and is sent after it: do \
                 not pay it twice"
            ),
            Obstacle::RefusedParent(parent) => {
                refused(&format!("it spends from {parent}, which is not accepted either"))
            }
            Obstacle::ReadOnlyUser => refused("the node lets this user only read, and another one must send it"),
            Obstacle::Refused { can_sign: false } => {
                refused("the wallet that has the recovery phrase can take it back")
            }
            Obstacle::Refused { can_sign: true } => {
                let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(txid)).line(&self.command);
                refused(&format!("`{cancel}` takes it back"))
            }
        }
    }

    fn print_channel(&self, event: ChannelEvent) {
        let notices = &self.notices;
        match event {
            ChannelEvent::Closed { name, paid, refund_height, txid } => notices.note(format_args!(
                "the time lock of {name} ends at block {refund_height}, so the wallet closes the channel with its newest \
                 payment: {paid} TALLY in transaction {txid}, whose fee the payer pays"
            )),
            ChannelEvent::NotClosed { name, paid, refund_height, state_file, reason } => {
                let remedy = match state_file {
                    Some(path) => format!("wallet channel close {} --every 60", shell::word(real_path(&path))),
                    None => format!("{} balance", self.command),
                };
                notices.warning(format_args!(
                    "from block {refund_height} the payer can take back the {paid} TALLY of {name}, and the wallet cannot \
                     close that channel: {reason}. Run `{remedy}` before that block"
                ));
            }
            ChannelEvent::SpedUp { child, fee, remains } => notices.note(format_args!(
                "the last transaction pays too little to confirm soon: {child} spends its output, and pays a fee for both. \
                 That fee is {fee} TALLY, and {remains} TALLY remain for you"
            )),
            ChannelEvent::NotSpedUp { reason } => {
                notices.warning(format_args!("the fee of the last transaction should be higher by now, but: {reason}"));
            }
        }
    }

    fn print_file(&self, event: FileEvent) {
        let notices = &self.notices;
        match event {
            FileEvent::ArchiveBegun { wallet } => notices.warning(format_args!(
                "this wallet keeps its older purposes (idempotency keys) in {}.receipts: back up both files",
                wallet.display()
            )),
            FileEvent::CacheOccupied(error) => {
                notices.note(format_args!("{error}. Without a cache every command takes longer"));
            }
            FileEvent::LightFileOccupied(error) => {
                notices.note(format_args!("{error}. Without it every command scans the whole chain"));
            }
            FileEvent::LightFindingsNotSaved { reason } => {
                notices.note(format_args!("{reason}. The next command looks at these blocks again"));
            }
            FileEvent::RefusalNotSaved { txid, reason } => {
                notices.warning(format_args!("the next command may send payment {txid} again: {reason}"));
            }
            FileEvent::HoldNotSaved { payments, reason } => notices.warning(format_args!(
                "this wallet may send {} again, although this transaction takes its coins: {reason}",
                list_txids(&payments)
            )),
            FileEvent::BatchEndNotSaved { reason } => {
                notices.warning(format_args!("the next command may send the remaining transactions: {reason}"));
            }
            FileEvent::ContractNotSaved(error) => {
                notices.warning(format_args!("{error}; the transaction is sent anyway"))
            }
        }
    }

    fn print_progress(&mut self, event: ProgressEvent) {
        match event {
            ProgressEvent::ScanStarted => self.scan = Some(Progress::start(&self.notices)),
            ProgressEvent::HistoryFetched { height, tip } => {
                self.show_scan(format_args!("transactions up to block {height} of {tip}"));
            }
            ProgressEvent::TransactionsChecked { done, total } => {
                self.show_scan(format_args!("{done} of {total} new transactions"));
            }
            ProgressEvent::CoinsFound { count } => self.show_scan(format_args!("{count} coins found")),
            ProgressEvent::ScanEnded => self.scan = None,
            ProgressEvent::ConnectingThroughProxy { peer } => {
                draw_progress(format_args!(
                    "connecting to {peer} through the proxy; Tor may need two minutes at first"
                ));
            }
            ProgressEvent::FiltersScanned { height, tip } => self.draw_bar(height, tip),
            ProgressEvent::LightStepEnded => {
                draw_progress("");
            }
            ProgressEvent::FetchingTransactions { count } => {
                self.notices.note(format_args!("reading {count} transactions; only the first time takes this long"));
            }
        }
    }

    fn show_scan(&mut self, text: std::fmt::Arguments<'_>) {
        if let Some(scan) = &mut self.scan {
            scan.show(format_args!("scanning: {text}"));
        }
    }

    fn draw_bar(&mut self, height: Height, tip: Height) {
        if self.bar_drawn_at.elapsed() < BAR_PAUSE {
            return;
        }

        let filled = u64::from(height.get()) * BAR_WIDTH as u64 / u64::from(tip.get().max(1));
        let bar = "#".repeat(usize::try_from(filled).unwrap_or(BAR_WIDTH).min(BAR_WIDTH));
        draw_progress(format_args!("scanning the chain [{bar:<BAR_WIDTH$}] {} of {} blocks", height.get(), tip.get()));
        self.bar_drawn_at = Instant::now();
    }
}

fn source_text(event: SourceEvent) -> String {
    match event {
        SourceEvent::ShorterChain(behind @ BlindSpot::Behind { .. }) => {
            format!("{behind}. Until the node has caught up, transactions and coins are missing here")
        }
        SourceEvent::ShorterChain(branch) => {
            format!("{branch}. The wallet shows the transactions and coins of the node's branch")
        }
        SourceEvent::HistoryMissing { until } => format!(
            "the node began with a snapshot, so the history up to block {until} is missing here, and a restored wallet \
             may not find all its coins"
        ),
        SourceEvent::NodesDisagree { first, other, disagreement } => {
            let how = match disagreement {
                Disagreement::Fork { height } => {
                    format!("they have different blocks at height {height}; wait before you rely on new payments")
                }
                Disagreement::OtherIsAhead { first, other } => {
                    format!("the first knows {first} blocks, the other {other}; what is shown may be out of date")
                }
            };
            format!("the nodes at {first} and {other} disagree: {how}")
        }
        SourceEvent::PeerLied { fault } => fault,
        SourceEvent::SinglePeer { witnessed, faults } => {
            let what = match witnessed {
                Some(height) => format!("everything after block {height} comes from a single peer"),
                None => "only one peer could be asked".to_owned(),
            };
            format!("{what}, which could hide transactions: {}", faults.join("; "))
        }
    }
}

pub(super) fn held_back_text(held_back: &HeldBack) -> String {
    format!(
        "unconfirmed parents hold this transaction back: with them it pays {} notch/byte, and the estimate for the \
         next block is {}",
        held_back.rate.short(),
        held_back.needed.short()
    )
}

fn difference_text(difference: Difference) -> String {
    match difference {
        Difference::Same => ", which pays the same".to_owned(),
        Difference::More(more) => format!(", which pays {more} TALLY more to others"),
        Difference::Less(less) => format!(", which pays {less} TALLY less to its recipients"),
    }
}

/// Every stored warning is about a loss. In older wallet files, it has the advice already.
fn with_history_advice(line: String) -> String {
    const ADVICE: &str = "look at `wallet history`";

    if line.starts_with("warning: ") && !line.ends_with(ADVICE) { format!("{line}; {ADVICE}") } else { line }
}

#[cfg(test)]
mod tests;
