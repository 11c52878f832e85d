use rustix::process::{Resource, getrlimit};
use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate};
use tally_process::system::forbid_core_dumps;
use tally_wallet_core::orders::safeguards::Cancellation;
use tally_wallet_core::orders::{OrderError, OrderId, Status};
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::selection::SelectionError;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::{WaitingError, WalletError, WithheldCoins};

use super::ProgramError;
use super::{for_wallet, takes_option, with_typed_options};

#[test]
fn a_crash_leaves_no_core_dump() {
    forbid_core_dumps();
    let limit = getrlimit(Resource::Core);
    assert_eq!((limit.current, limit.maximum), (Some(0), Some(0)));
    #[cfg(target_os = "linux")]
    {
        let behavior = rustix::process::dumpable_behavior().unwrap();
        assert_eq!(behavior, rustix::process::DumpableBehavior::NotDumpable);
    }
}

#[test]
fn hints_are_for_the_named_wallet() {
    let hint = for_wallet("`wallet balance` shows it, `wallet restore` makes it again", "wallet --wallet a.wallet");
    assert_eq!(hint, "`wallet --wallet a.wallet balance` shows it, `wallet restore` makes it again");
}

#[test]
fn advice_repeats_the_typed_nodes_and_network() {
    let typed = "wallet -w a --rpc one send bob 1 --yes --network=n.toml --rpc two --cookie a~b --background";
    let words: Vec<_> = typed.split(' ').map(Into::into).collect();
    let expected = "wallet --wallet a --rpc one --rpc two --cookie \"a~b\" --network n.toml";
    assert_eq!(with_typed_options("wallet --wallet a", &words), expected);
}

#[test]
fn a_drive_without_locks_has_a_hint() {
    let source = std::io::ErrorKind::Unsupported.into();
    let error = FileError::Io { action: "lock", path: "w.lock".into(), source };
    assert!(ProgramError::from(error).hint().unwrap().contains("keep the wallet on another one"));
}

fn hint(error: &ProgramError, line: &str) -> String {
    let words: Vec<_> = line.split(' ').map(Into::into).collect();
    error.hint_for_command(|name| takes_option(&words, name)).unwrap()
}

fn lack_of_funds() -> WalletError {
    let [needed, available, too_small, frozen] = [2, 1, 0, 0].map(Amount::from_notches);
    PaymentError::from(SelectionError::NotEnough { needed, available, too_small, frozen }).into()
}

#[test]
fn missing_funds_hint_at_frozen_coins() {
    let mut withheld = WithheldCoins::default();
    withheld.frozen = Amount::ONE_TALLY;
    let error = lack_of_funds().with_withheld(withheld).into();

    for line in ["wallet send bob 1", "wallet bump 3fa9c0de"] {
        assert!(hint(&error, line).contains("wallet coins unfreeze"), "{line}");
    }
}

#[test]
fn only_a_new_payment_is_advised_to_send_max() {
    let error = lack_of_funds().into();

    for line in ["wallet send bob 1", "wallet partial create bob 1"] {
        assert!(hint(&error, line).contains("max`"), "{line}");
    }
    for command in ["bump 3fa9c0de", "cancel 3fa9c0de", "speed-up 3fa9c0de", "retry 1", "swap next state"] {
        let line = format!("wallet {command}");
        assert_eq!(hint(&error, &line), "`wallet balance` shows what is spendable", "{line}");
    }
}

#[test]
fn hints_name_only_options_of_their_command() {
    let paid = OrderError::PaidOtherwise { txid: Txid::ZERO }.into();
    assert!(hint(&paid, "wallet send bob 1").ends_with("--purpose, or with --again"));
    assert!(hint(&paid, "wallet retry 1").ends_with("with a new order"));

    let expensive = PaymentError::FeeAboveLimit { fee: Amount::ONE_TALLY, limit: Amount::ZERO }.into();
    assert!(hint(&expensive, "wallet coins merge").contains("--max-fee"));
    assert_eq!(hint(&expensive, "wallet swap next state"), "try again when fees are lower");

    let missing = FileError::Missing { path: "w".into() }.into();
    assert!(hint(&missing, "wallet swap next state").contains("--wallet FILE"));
}

#[test]
fn hints_list_each_option_that_they_name() {
    let txid = Txid::ZERO;
    let order = OrderId(7);
    let purpose = || "rent".parse().unwrap();
    let ended = |status| OrderError::Ended { purpose: purpose(), order: None, txid, status }.into();
    let ambiguous = OrderError::Ambiguous { order, status: Status::Pending };

    let cases: [(&str, WalletError); 12] = [
        ("purpose", ended(Status::Cancelled)),
        ("purpose", ended(Status::Cancelling)),
        ("purpose", ended(Status::Failed)),
        ("purpose", OrderError::Different { purpose: purpose(), order: None, txid, status: Status::Paid }.into()),
        ("purpose", FileError::ReceiptsMissing { path: "w.receipts".into() }.into()),
        ("purpose", OrderError::PaidOtherwise { txid }.into()),
        ("again", OrderError::PaidOtherwise { txid }.into()),
        ("again", WalletError::Undecided { source: ambiguous, order: order.into() }),
        (
            "again",
            WalletError::StillCancelling {
                source: OrderError::MayConfirm { order, txid },
                order: order.into(),
                cancellation: Cancellation::Unconfirmed,
            },
        ),
        ("fee-rate", OrderError::Taken { txid }.into()),
        ("fee-rate", WaitingError::TooLow { wanted: FeeRate::ZERO, least: FeeRate::ZERO }.into()),
        ("max-fee", PaymentError::AbsurdRate { rate: FeeRate::ZERO }.into()),
    ];

    let send = ["wallet", "send", "bob", "1"].map(Into::into);
    for (option, error) in cases {
        let error = ProgramError::from(error);
        let names_it = |hint: Option<String>| hint.is_some_and(|hint| hint.contains(&format!("--{option}")));

        assert!(names_it(error.hint_for_command(|name| takes_option(&send, name))), "{error}");
        assert!(!names_it(error.hint_for_command(|name| name != option)), "{error}");
    }
}
