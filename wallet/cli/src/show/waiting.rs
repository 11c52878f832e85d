//! `tally show TXID --wait`. Unless the user has named a node, it asks the next one of the local testnet when a node
//! is down, hangs, or has not seen the transaction.

use std::time::{Duration, Instant};

use tally_present::fate::Found;
use tally_primitives::hash::Txid;
use tally_rpc::client::ClientError;
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;

use super::source::Source;
use super::{Kind, Result, ShowError, Shown, search, transaction};
use crate::Notices;
use crate::outbid::{FeeAdvice, find_outbid};
use crate::wait::{self, Progress, WaitArgs};

/// How long a node may take for an answer if another one can be asked instead.
const TURN_LIMIT: Duration = Duration::from_secs(3);

pub fn wait_for(mut source: Source, what: Option<&str>, args: WaitArgs) -> Result<Shown> {
    let start = Instant::now();
    let first_node = source.name().to_owned();
    let txid = find(&mut source, what.ok_or_else(needs_transaction)?, args, start)?;

    let testnet = source.testnet.clone();
    let mut advice = FeeAdvice::new(&Notices::default());
    let confirmed = wait::poll(start, txid, args, testnet.as_ref(), &Notices::default(), |txid, time_left| {
        limit_calls(&mut source, time_left);
        let fate = source.node.transaction_fate(&txid, None);
        if fate.is_err() {
            source.change_node();
        }

        match fate {
            Ok(fate) => wait::follow(&source.node, &fate).inspect(|progress| {
                if let Progress::Unconfirmed(txid) = *progress {
                    advice.check(txid, || find_outbid(&source.node, txid).ok()?);
                }
            }),
            Err(ClientError::Rpc(error)) if error.code == INVALID_ADDRESS_OR_KEY => Ok(Progress::Unconfirmed(txid)),
            Err(error) => Err(wait::unknown(error)),
        }
    });
    let confirmed = confirmed.map_err(|source| ShowError::Wait { txid, source })?;

    if source.name() != first_node {
        Notices::default().note(format_args!("this is the view of {}, not of {first_node}", source.name()));
    }
    transaction::whole(&source, &confirmed.txid)
}

/// The transaction that the user means. A whole id needs no node that knows it.
fn find(source: &mut Source, what: &str, args: WaitArgs, start: Instant) -> Result<Txid> {
    let mut other_nodes = source.choices() - 1;
    let error = loop {
        limit_calls(source, args.time_left(start));
        match search(Kind::Any, source, what) {
            Ok(Found::Transaction(txid)) => return Ok(txid),
            Ok(_) => return Err(needs_transaction()),
            Err(error) if other_nodes == 0 || args.time_left(start).is_zero() => break error,
            Err(_) => source.change_node(),
        }
        other_nodes -= 1;
    };

    match (error, what.parse()) {
        (ShowError::NotFound(_), Ok(txid)) => {
            Notices::default().note("the node has not seen this transaction yet");
            Ok(txid)
        }
        (ShowError::Node(error), Ok(txid)) if args.time_left(start).is_zero() => {
            Err(ShowError::Wait { txid, source: wait::unknown(error) })
        }
        // Only the last node may be the one that fails.
        (ShowError::Node(_), Ok(txid)) if source.choices() > 1 => Ok(txid),
        (error, _) => Err(error),
    }
}

fn limit_calls(source: &mut Source, time_left: Duration) {
    let nodes = source.choices();
    let limit = wait::call_limit(time_left, nodes);
    source.node.limit_calls(if nodes > 1 { limit.min(TURN_LIMIT) } else { limit });
}

fn needs_transaction() -> ShowError {
    ShowError::Usage("--wait needs a transaction: `tally show TXID --wait`".to_owned())
}
