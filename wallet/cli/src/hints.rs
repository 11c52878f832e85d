//! The line after an error that says what to do. Its commands begin with `wallet`, and
//! [`for_wallet`](super::advice::for_wallet) adds the wallet's name when the hint is printed. Beside a local testnet,
//! `local.rs` may have a better hint.

use tally_primitives::address::AddressError;
use tally_primitives::units::Amount;
use tally_rpc::error::FORBIDDEN;
use tally_wallet_core::keys::KeysError;
use tally_wallet_core::orders::safeguards::Cancellation;
use tally_wallet_core::orders::{OrderError, OrderRef, Status};
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_core::selection::SelectionError;
use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::files::armour::ArmourError;
use tally_wallet_library::files::network::NetworkError;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::partial::PartialError;
use tally_wallet_library::payments::{NextStep, WaitingError, WalletError, WithheldCoins};
use tally_wallet_library::sources::NodesError;
use tally_wallet_library::sources::light::LightError;

use super::advice::AdvisedCommand::{self, Abandon, Cancel, Retry, RetryAndWait, RetryAnyway, Transaction};
use super::advice::ShownTxid;
use super::{ConfigError, ProgramError, wait};

struct Hint {
    text: String,
    /// The options that the text asks to give to the failed command, apart from those that every command has.
    options: &'static [&'static str],
}

impl Hint {
    fn new(text: impl Into<String>) -> Hint {
        Hint { text: text.into(), options: &[] }
    }

    fn needing(self, options: &'static [&'static str]) -> Hint {
        Hint { options, ..self }
    }
}

impl ProgramError {
    /// The hint for a command that has all options.
    pub fn hint(&self) -> Option<String> {
        self.hint_for_command(|_| true)
    }

    /// Many commands share an error, but not the option that avoids it.
    pub(super) fn hint_for_command(&self, takes_option: impl Fn(&str) -> bool) -> Option<String> {
        let hint = self.order_hint().or_else(|| self.general_hint())?;
        if hint.options.iter().copied().all(takes_option) { Some(hint.text) } else { self.hint_without_options() }
    }

    pub(super) fn is_about_order(&self) -> bool {
        self.order_hint().is_some()
    }

    fn hint_without_options(&self) -> Option<String> {
        let ProgramError::Wallet(error) = self else { return None };
        Some(match error {
            WalletError::Order(OrderError::PaidOtherwise { txid }) => {
                let show = quoted(Transaction(ShownTxid::Whole(*txid)));
                format!("{show} shows who gets how much; pay the rest with a new order")
            }
            WalletError::StillCancelling { order, cancellation, .. } => {
                let second = format!("end the order with {}, and repeat this command", quoted(Abandon(*order)));
                while_cancelling(*order, *cancellation, &second)
            }
            WalletError::Order(_) => "`wallet orders` lists the orders".to_owned(),
            error if error.exceeds_fee_limit() => "try again when fees are lower".to_owned(),
            error if error.lacks_funds() => "`wallet balance` shows what is spendable".to_owned(),
            _ => return None,
        })
    }

    fn order_hint(&self) -> Option<Hint> {
        let text = match self {
            ProgramError::Wallet(error) => return order_hint_for(error),
            ProgramError::Wait { source: wait::WaitError::Lost(_), .. } => {
                "do not pay again: `wallet orders` shows what the order needs".to_owned()
            }
            ProgramError::Wait { source: wait::WaitError::OrderGone, .. } | ProgramError::OutcomeLost { .. } => {
                "before you pay again, look for the payment in `wallet history`".to_owned()
            }
            ProgramError::Wait { order, .. } => {
                format!("do not pay again: {} waits again", quoted(RetryAndWait(*order)))
            }
            ProgramError::WaitForDraft { order } => {
                format!("sign and broadcast it, and then wait with {}", quoted(RetryAndWait(*order)))
            }
            ProgramError::EndedUnpaid { .. } => "a payment after all needs a new order".to_owned(),
            ProgramError::PaidAfterAll { order } => format!(
                "{} shows that payment, and pays nothing. For a second payment, repeat this command afterwards",
                quoted(Retry(*order))
            ),
            ProgramError::Remade { new, is_confirmed: false } => {
                format!("{} cancels the new payment", quoted(Cancel(ShownTxid::Whole(*new))))
            }
            ProgramError::NoFreeOutput { instead: Some(remedy), .. } => {
                let command = AdvisedCommand::of_remedy(**remedy, ShownTxid::Whole, false);
                format!("to pay more, run {}", quoted(command))
            }
            ProgramError::NoFreeOutput { source: WaitingError::SpentByUnsent { .. }, .. } => {
                "the wallet sends both again until a node accepts them, and `wallet orders` shows their status"
                    .to_owned()
            }
            _ => return None,
        };
        Some(Hint::new(text))
    }

    fn general_hint(&self) -> Option<Hint> {
        let text = match self {
            ProgramError::Wallet(error) => return hint_for(error),
            ProgramError::Config(ConfigError::Invalid { .. }) => {
                "write texts in quotation marks, such as network = 'testnet'; for each node a line [[rpc]] comes before \
                 its url = '127.0.0.1:19741' and cookie = 'FILE'"
            }
            ProgramError::Contract(ContractError::WatchOnly { .. }) => "use the wallet that has the recovery phrase",
            ProgramError::Contract(ContractError::LockTooLong { .. }) => {
                "ask the partner for an offer with a shorter lock"
            }
            ProgramError::Contract(ContractError::CoinGone) => {
                "if the payer has replaced it, ask for the new opening, and accept it with `wallet channel accept STATE OPENING`; if a reorganisation \
                 removed it, try again when there is a new block"
            }
            ProgramError::Contract(ContractError::CannotClose { .. }) => {
                "`wallet channel close STATE --every 60` tries again until a node accepts it"
            }
            ProgramError::Contract(ContractError::WalletGone { .. }) => {
                "if it is lost, restore it from its recovery phrase with `wallet restore`; then name it with --wallet FILE"
            }
            ProgramError::Name { .. } | ProgramError::UnknownName { .. } => {
                "`wallet name` lists the names, `wallet name NAME ADDRESS` adds one, and `wallet name NAME --remove` removes one"
            }
            ProgramError::NoNames { .. } => {
                "`testnet up` starts a local testnet, in which alice and bob have wallets with coins"
            }
            ProgramError::Id(_) => "`wallet history` lists the transactions; a whole id always works",
            ProgramError::NotOurs { .. } => "`wallet addresses` lists them",
            ProgramError::OtherLineEnds { .. } => {
                "a signature covers every byte: `echo` adds a line break at the end, and Windows ends lines with CR LF"
            }
            ProgramError::Transaction { .. } => "give it in hex, or name a file that holds it",
            ProgramError::Address(AddressError::Malformed { .. }) => {
                "copy the whole address again; one mistyped letter is enough to refuse it"
            }
            _ => return None,
        };
        Some(Hint::new(text))
    }
}

fn quoted(command: AdvisedCommand) -> String {
    command.quoted("wallet")
}

fn hint_for(error: &WalletError) -> Option<Hint> {
    let text = match error {
        WalletError::NotEnough(shortfall) => return Some(for_selection(&shortfall.source, shortfall.withheld)),
        WalletError::Payment(PaymentError::Selection(error)) => {
            return Some(for_selection(error, WithheldCoins::default()));
        }
        WalletError::File(error) | WalletError::NotWritten(error) => return for_file(error),
        WalletError::Nodes(error) => return for_nodes(error).map(Hint::new),
        WalletError::Waiting(error) => return for_waiting(error),
        WalletError::Keys(KeysError::WatchOnly) | WalletError::Payment(PaymentError::Keys(KeysError::WatchOnly)) => {
            "use the wallet that has the recovery phrase"
        }
        WalletError::NoSuchCoin { .. } => "`wallet coins` lists them",
        WalletError::Network(NetworkError::WrongWallet { .. } | NetworkError::Unknown { .. }) => {
            "name the wallet's network with --network NAME|FILE"
        }
        error if error.exceeds_fee_limit() => {
            return Some(Hint::new("to pay it anyway, allow it with --max-fee AMOUNT").needing(&["max-fee"]));
        }
        WalletError::Policy(PolicyUseError::Text(_)) => "`wallet policy show --help` explains the language",
        WalletError::Policy(PolicyUseError::Unknown { .. }) => {
            "`wallet policy list` shows them, `wallet policy add NAME POLICY` adds one"
        }
        WalletError::Policy(PolicyUseError::NotAlone { .. }) => {
            "`wallet partial create ADDRESS AMOUNT --from POLICY --output FILE` writes a partially signed transaction for the others to sign"
        }
        WalletError::Partial(PartialError::Different { .. } | PartialError::Armour(ArmourError::InBlock { .. })) => {
            "keep only the transaction that you mean; a mail may quote an older one"
        }
        WalletError::Partial(PartialError::Armour(_)) => {
            "copy everything from the line that begins with -----BEGIN to the one that begins with -----END"
        }
        _ => return None,
    };
    Some(Hint::new(text))
}

fn order_hint_for(error: &WalletError) -> Option<Hint> {
    Some(match error {
        WalletError::Order(error) => for_order(error),
        WalletError::ForeignOrder { .. } => Hint::new("`wallet orders` lists this wallet's orders"),
        WalletError::Undecided { source: OrderError::Ambiguous { .. }, order } => {
            let retry = quoted(Retry(*order));
            Hint::new(format!("{retry} finishes that order; for a second payment, add --again")).needing(&["again"])
        }
        WalletError::Undecided { source: OrderError::PaidAfterAll { .. }, order } => {
            let retry = quoted(Retry(*order));
            Hint::new(format!("{retry} shows that payment, and pays nothing; for a second payment, add --again"))
                .needing(&["again"])
        }
        WalletError::Undecided { source: OrderError::MaybePaid { .. }, order } => Hint::new(format!(
            "if it has paid the order, end that with {}; if not, run {}",
            quoted(Abandon(*order)),
            quoted(RetryAnyway(*order))
        )),
        WalletError::Undecided { order, .. } => Hint::new(format!(
            "run {} after more blocks. If you accept that both may confirm, end the order with {}, and pay with a new \
             one",
            quoted(Retry(*order)),
            quoted(Abandon(*order))
        )),
        WalletError::StillCancelling { order, cancellation, .. } => {
            let second = format!("add --again, or end the order with {}", quoted(Abandon(*order)));
            Hint::new(while_cancelling(*order, *cancellation, &second)).needing(&["again"])
        }
        WalletError::CannotTell { order, .. } => Hint::new(format!(
            "ask a node that has all blocks; if you are sure that it is unpaid, run {}",
            quoted(RetryAnyway(*order))
        )),
        WalletError::MaybeUndone { silent_nodes } => Hint::new(format!(
            "try again when all nodes answer; if {node} is down, `testnet start {node}` starts it",
            node = silent_nodes.first()?
        )),
        WalletError::BeyondAgreement { order, .. } => Hint::new(format!(
            "if its coin is frozen or comes from another stuck order, fix that first. To pay with other coins, end \
             the order with {}, and make a new one",
            quoted(Abandon(*order))
        )),
        WalletError::Unanswered { next_step, .. } => for_unanswered(next_step),
        _ => return None,
    })
}

/// `second` says how to make a second payment.
fn while_cancelling(order: OrderRef, cancellation: Cancellation, second: &str) -> String {
    let safe_way = match cancellation {
        Cancellation::Missing => "its coins are missing, so no payment can take its place now".to_owned(),
        Cancellation::Unconfirmed => {
            "wait until a block has its cancellation, or pay with the coin that its cancellation returns".to_owned()
        }
        Cancellation::Confirmed => format!(
            "pay with the coin that its cancellation returns, or wait until `wallet orders` no longer lists order {} \
             as cancelling",
            order.id()
        ),
    };
    format!("{safe_way}. If you accept that both may confirm, {second}")
}

fn for_unanswered(next_step: &NextStep) -> Hint {
    let command = match next_step {
        NextStep::Retry(order) => quoted(Retry(*order)),
        NextStep::ContinueContract { command } => format!("`wallet {command}`"),
        NextStep::ResendCancellation => {
            return Hint::new("`wallet balance` sends the cancellation again, and `wallet orders` shows its status");
        }
    };
    Hint::new(format!(
        "do not pay again: {command} finishes this payment. `wallet orders` shows it, and `wallet cancel TXID` takes \
         it back"
    ))
}

fn for_order(error: &OrderError) -> Hint {
    let with_purpose = |text| Hint::new(text).needing(&["purpose"]);

    match error {
        OrderError::Contract { command, .. } => Hint::new(format!("`wallet {command}` goes on")),
        OrderError::NotStuck { txid, status: Status::Pending | Status::Cancelling, .. } => {
            Hint::new(format!("{} takes it back", quoted(Cancel(ShownTxid::Whole(*txid)))))
        }
        OrderError::Ambiguous { .. }
        | OrderError::PaidAfterAll { .. }
        | OrderError::MaybePaid { .. }
        | OrderError::MayConfirm { .. }
        | OrderError::NotStuck { .. }
        | OrderError::Finished { .. }
        | OrderError::Forgotten { .. }
        | OrderError::Unknown { .. } => Hint::new("`wallet orders` lists the orders"),
        OrderError::NoRecipient { .. } => Hint::new("`wallet coins` shows where the coins are"),
        OrderError::Stopped { .. } => {
            Hint::new("`wallet orders` shows its status. A payment after all needs a new order")
        }
        OrderError::Different { .. } => with_purpose("if this is another payment, give it another --purpose"),
        OrderError::Ended { status: Status::Cancelled | Status::Abandoned, .. } => {
            with_purpose("to pay after all, use another --purpose")
        }
        OrderError::Ended { status: Status::Cancelling, .. } => {
            with_purpose("once `wallet orders` calls it cancelled, you can pay with another --purpose")
        }
        OrderError::Ended { .. } => with_purpose(
            "`wallet history` shows what was paid; if the recipient has got nothing, use another --purpose",
        ),
        OrderError::PaidOtherwise { txid } => {
            let show = quoted(Transaction(ShownTxid::Whole(*txid)));
            let text = format!("{show} shows who gets how much; pay the rest with another --purpose, or with --again");
            Hint::new(text).needing(&["purpose", "again"])
        }
        OrderError::Taken { .. } => {
            Hint::new("choose another --fee-rate, so that the two transactions differ").needing(&["fee-rate"])
        }
    }
}

fn for_selection(error: &SelectionError, withheld: WithheldCoins) -> Hint {
    let text = match error {
        SelectionError::NotEnough { .. } if withheld.frozen > Amount::ZERO => {
            "`wallet coins` shows the frozen coins, `wallet coins unfreeze TXID:INDEX` lets one be spent"
        }
        SelectionError::NotEnough { .. } if withheld.waiting() > Amount::ZERO => {
            "those coins need more blocks; `wallet balance` shows what is spendable"
        }
        SelectionError::NotEnough { available, too_small, .. } if available == too_small => {
            "`wallet balance` shows what is spendable"
        }
        SelectionError::NotEnough { .. } => {
            // After `bump` or `retry`, a `send` would be a second payment.
            let text = "`wallet balance` shows what is spendable; `send ADDRESS max` sends all of it";
            return Hint::new(text).needing(&["max"]);
        }
        SelectionError::TooLarge { .. } => {
            "merge the small coins first with `wallet coins merge`, or send a smaller amount"
        }
    };
    Hint::new(text)
}

fn for_file(error: &FileError) -> Option<Hint> {
    let text = match error {
        FileError::Missing { .. } => {
            "make one with `wallet create`, or name another with --wallet FILE; `testnet up` starts a local testnet with funded wallets"
        }
        FileError::Exists { .. } => "name another file with --wallet FILE",
        FileError::Occupied { .. } => "name a file that does not exist yet",
        FileError::Corrupt { .. } => {
            "restore the file from a copy, or make it again from its recovery phrase with `wallet restore`"
        }
        FileError::WrongPassphrase { .. } => {
            "capitals and spaces count; without the passphrase only the recovery phrase helps: `wallet restore`"
        }
        FileError::ReceiptsMissing { .. } => {
            let text = "restore it from the same backup as the wallet file; payments without --purpose still work";
            return Some(Hint::new(text).needing(&["purpose"]));
        }
        FileError::Locked { .. } => "wait until that process ends, and try again",
        FileError::Io { action: "lock", .. } => "some drives have no file locks: keep the wallet on another one",
        FileError::Resealed { .. } => "try again with the new passphrase",
        _ => return None,
    };
    Some(Hint::new(text))
}

fn for_nodes(error: &NodesError) -> Option<&'static str> {
    Some(match error {
        NodesError::Unanswered { .. } => {
            "repeat this command now: the wallet does not send this transaction again automatically, and a time lock does not wait"
        }
        NodesError::Unreachable { is_running: true, .. } => {
            "the node runs, but may be busy: try again, or look at its log"
        }
        NodesError::Unreachable { .. } => "start a node, or name one with --rpc URL --cookie FILE",
        NodesError::Unauthorized { is_untrusted: false, .. } => {
            "name the node's cookie with --cookie FILE (it is in the node's data directory), a token with --token-file FILE, or a certificate of `node user`"
        }
        NodesError::Refused { source, .. } if source.code == FORBIDDEN => {
            "a wallet needs a user or a token with the methods `wallet`: `node token --methods wallet` makes one"
        }
        NodesError::WrongNetwork { .. } => {
            "name the node's network with --network NAME|FILE, or another node with --rpc URL"
        }
        NodesError::Refused { source, .. } if source.is_cluster_limit() => "wait for the next block, and try again",
        NodesError::Light(LightError::NoPeer { is_clock_doubtful: true, .. }) => "check this machine's date and time",
        NodesError::Light(LightError::NoPeer { .. }) => {
            "name other peers with --light HOST:PORT: nodes that keep all blocks"
        }
        NodesError::Light(LightError::NeedsNode) => "name a node with --rpc URL --cookie FILE",
        _ => return None,
    })
}

fn for_waiting(error: &WaitingError) -> Option<Hint> {
    let text = match error {
        WaitingError::NotOurs { .. } => "if it pays this wallet, `wallet speed-up` can speed it up (CPFP)",
        WaitingError::Ended { .. } | WaitingError::NotSendable { .. } => {
            "`wallet orders` shows the status of its order, and what it needs"
        }
        WaitingError::FastEnough { .. } | WaitingError::TooLow { .. } => {
            return Some(Hint::new("name a higher rate with --fee-rate").needing(&["fee-rate"]));
        }
        WaitingError::NotEnough(_) => {
            let text = "`--from-payment` takes the higher fee from what the recipient gets";
            return Some(Hint::new(text).needing(&["from-payment"]));
        }
        _ => return None,
    };
    Some(Hint::new(text))
}
