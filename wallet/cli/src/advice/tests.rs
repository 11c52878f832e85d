use std::path::Path;

use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate};
use tally_process::arguments;
use tally_wallet_library::spending::FeeRequest;

use super::{AdvisedCommand, ShownTxid};
use crate::args::{Arguments, Command};
use crate::ids::TypedTxid;

const TXID: Txid = Txid::from_bytes([0xab; 32]);

/// The rate that the owner types in place of `RATE`.
const TYPED_RATE: FeeRate = FeeRate::from_notches_per_kilobyte(2_500);

fn shown(typed: TypedTxid) -> ShownTxid {
    match typed {
        TypedTxid::Whole(txid) => ShownTxid::Whole(txid),
        TypedTxid::Short { start, end } => {
            assert!(TXID.to_string().starts_with(&start) && end.is_empty(), "{start}…{end}");
            ShownTxid::Short(TXID)
        }
    }
}

/// What the program would do for a parsed command.
fn meaning(command: Command) -> AdvisedCommand {
    match command {
        Command::Retry(args) => match (args.anyway, args.wait.wait) {
            (false, None) => AdvisedCommand::Retry(args.order),
            (true, None) => AdvisedCommand::RetryAnyway(args.order),
            (false, Some(1)) => AdvisedCommand::RetryAndWait(args.order),
            _ => panic!("no advice has these options: {args:?}"),
        },
        Command::Abandon(args) => AdvisedCommand::Abandon(args.order),
        Command::Bump(args) => {
            let mut fee = FeeRequest::from(args.common.paying.fee);
            let needs_rate = fee.rate.take_if(|rate| *rate == TYPED_RATE).is_some();
            AdvisedCommand::Bump { txid: shown(args.common.payment), needs_rate, from_payment: args.from_payment, fee }
        }
        Command::SpeedUp(args) => match FeeRequest::from(args.paying.fee) {
            fee if fee == FeeRequest::default() => AdvisedCommand::SpeedUp(shown(args.payment)),
            fee => AdvisedCommand::SpeedUpWith(shown(args.payment), fee),
        },
        Command::Cancel(args) => AdvisedCommand::Cancel(shown(args.payment)),
        Command::Transaction(args) => AdvisedCommand::Transaction(shown(args.txid)),
        other => panic!("no advice has this command: {other:?}"),
    }
}

fn assert_is_understood(advice: AdvisedCommand) {
    let line = advice.line("wallet --wallet bob").replace("RATE", "2.5");
    let words = Vec::from_iter(line.split(' ').map(Into::into));
    let parsed: Arguments = arguments::try_parse(words).unwrap_or_else(|error| panic!("{line}: {error}"));

    assert_eq!(parsed.global.wallet.as_deref(), Some(Path::new("bob")), "{line}");
    assert_eq!(meaning(parsed.command), advice, "{line}");
}

#[test]
fn the_parser_understands_advice_about_orders() {
    use AdvisedCommand::{Abandon, Retry, RetryAndWait, RetryAnyway};

    for advice in [Retry, RetryAnyway, RetryAndWait, Abandon] {
        assert_is_understood(advice("7-3fa9".parse().unwrap()));
        assert_is_understood(advice("7".parse().unwrap()));
    }
}

#[test]
fn the_parser_understands_advice_about_transactions() {
    use AdvisedCommand::{Bump, Cancel, SpeedUp, Transaction};

    for txid in [ShownTxid::Whole(TXID), ShownTxid::Short(TXID)] {
        for advice in [SpeedUp, Cancel, Transaction] {
            assert_is_understood(advice(txid));
        }
        for (needs_rate, from_payment) in [(false, false), (false, true), (true, false), (true, true)] {
            assert_is_understood(Bump { txid, needs_rate, from_payment, fee: FeeRequest::default() });
        }
    }
}

#[test]
fn the_parser_understands_advised_fees() {
    let txid = ShownTxid::Whole(TXID);
    let named = FeeRequest { rate: Some(FeeRate::from_notches_per_kilobyte(20_637)), ..FeeRequest::default() };
    let limited = FeeRequest { rate: None, confirm_within: Some(3), max_fee: Some(Amount::ONE_TALLY) };

    for fee in [named, limited] {
        assert_is_understood(AdvisedCommand::SpeedUpWith(txid, fee));
        assert_is_understood(AdvisedCommand::Bump { txid, needs_rate: false, from_payment: true, fee });
    }
}
