//! `--wait`: looks at a payment until it has enough confirmations. `wallet send` follows an order, and `tally show` a transaction.

use std::time::{Duration, Instant};
use std::{fmt, thread};

use clap::{Args, value_parser};
use serde::{Deserialize, Serialize};
use tally_local::testnet::LocalTestnet;
use tally_present::conflict::Outcome;
use tally_present::fate::TransactionFate;
use tally_present::miner_name::MinerName;
use tally_present::status::TransactionStatus;
use tally_primitives::hash::Txid;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::units::Height;
use tally_process::files::read_text;
use tally_rpc::client::{Client, ClientError};

use super::Notices;

/// The pause between looks grows with the time waited: a testnet answers quickly, and a public node is not flooded.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// Long enough for a node to restart.
const MAX_SILENCE: Duration = Duration::from_secs(20);
/// A node that works answers within this time, so even the last look of a wait gets it.
const MIN_CALL_LIMIT: Duration = Duration::from_secs(2);
/// The same before the wait, where a call may scan many addresses.
const MIN_CALL_LIMIT_BEFORE: Duration = Duration::from_secs(5);
const MAX_CONDITION_BYTES: u64 = 64 << 10;

#[derive(Clone, Copy, Debug, Args)]
pub struct WaitArgs {
    /// Wait until the payment has N confirmations, or one without N; follows a fee bump
    #[arg(long, value_name = "N", num_args = 0..=1, require_equals = true, default_missing_value = "1")]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    pub wait: Option<u32>,
    /// Stop waiting after this time, with exit code 6 [default: never]
    #[arg(long, value_name = "SECONDS", requires = "wait")]
    pub timeout: Option<u32>,
}

impl WaitArgs {
    fn limit(self) -> Duration {
        self.timeout.map_or(Duration::MAX, |seconds| Duration::from_secs(seconds.into()))
    }

    pub(super) fn time_left(self, start: Instant) -> Duration {
        self.limit().saturating_sub(start.elapsed())
    }

    /// How long a node may take for an answer before the wait begins.
    pub(super) fn call_limit_before(self) -> Duration {
        self.limit().max(MIN_CALL_LIMIT_BEFORE)
    }
}

/// How long each node may take for an answer, so that frozen nodes do not prolong the wait.
/// `--timeout` limits each call, but to no less than 2 seconds, or 5 before the wait begins.
pub(super) fn call_limit(time_left: Duration, nodes: usize) -> Duration {
    (time_left / u32::try_from(nodes.max(1)).unwrap_or(u32::MAX)).max(MIN_CALL_LIMIT)
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Confirmed {
    /// After a fee bump, this is the replacement.
    pub txid: Txid,
    pub height: Height,
    pub confirmations: u32,
    pub miner: Option<MinerName>,
}

/// The result of one look.
pub(super) enum Progress {
    Unconfirmed(Txid),
    Confirmed(Confirmed),
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum WaitError {
    #[error("it has {confirmations} of {wanted} confirmations after {seconds} s")]
    TimedOut { confirmations: u32, wanted: u32, seconds: u32 },
    #[error("the wallet no longer has that order: its file was replaced, or its local testnet has gone back")]
    OrderGone,
    #[error("{0}")]
    Lost(String),
    #[error("its status is unknown: {0}")]
    Unknown(String),
    #[error("the wait was interrupted")]
    Interrupted,
}

impl fmt::Display for Confirmed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Confirmed in block {}", self.height)?;
        if let Some(miner) = &self.miner {
            write!(f, ", mined by {miner}")?;
        }
        if self.confirmations > 1 {
            write!(f, ", {} confirmations", self.confirmations)?;
        }
        f.write_str(".")
    }
}

/// The progress of any transaction, without a wallet.
pub(super) fn follow(node: &Client, fate: &TransactionFate) -> Result<Progress, WaitError> {
    match &fate.status {
        TransactionStatus::Confirmed { .. } => locate(node, fate.txid).map_err(unknown),
        status if !status.is_gone() => Ok(Progress::Unconfirmed(fate.txid)),
        TransactionStatus::Conflict { winner, outcome, .. } => match outcome {
            // The next look finds out whether the replacement was replaced too.
            Outcome::Replaced => Ok(locate(node, winner.txid).unwrap_or(Progress::Unconfirmed(winner.txid))),
            Outcome::Cancelled => Err(WaitError::Lost(format!("transaction {} has cancelled it", winner.txid))),
            Outcome::DoubleSpent => {
                Err(WaitError::Lost(format!("it has lost against the double spend {}", winner.txid)))
            }
        },
        status => Err(WaitError::Lost(format!("it is {status}"))),
    }
}

pub(super) fn unknown(error: impl fmt::Display) -> WaitError {
    WaitError::Unknown(error.to_string())
}

/// The block of the active chain that has this transaction.
pub(super) fn locate(node: &Client, txid: Txid) -> Result<Progress, ClientError> {
    let Some(place) = node.transaction(&txid)?.place.filter(|place| place.in_active_chain) else {
        return Ok(Progress::Unconfirmed(txid));
    };
    let block = node.block(&place.blockhash)?;
    let confirmations = place.confirmations;
    Ok(Progress::Confirmed(Confirmed { txid, height: block.header.height, confirmations, miner: block.miner }))
}

/// Calls `look` with the newest version of the transaction and the time that is left, until the wait is over. With
/// `testnet`, a note says why no block can come.
pub(super) fn poll(
    start: Instant,
    mut txid: Txid,
    args: WaitArgs,
    testnet: Option<&LocalTestnet>,
    notices: &Notices,
    mut look: impl FnMut(Txid, Duration) -> Result<Progress, WaitError>,
) -> Result<Confirmed, WaitError> {
    let wanted = args.wait.unwrap_or(1);
    let limit = args.limit();
    let seconds = args.timeout.unwrap_or(0);
    let mut last_answer = Instant::now();
    let mut seemed_lost = false;
    let mut reported = Vec::new();

    loop {
        let progress = look(txid, args.time_left(start));
        if let Ok(Progress::Unconfirmed(newest) | Progress::Confirmed(Confirmed { txid: newest, .. })) = progress {
            last_answer = Instant::now();
            if newest != txid {
                notices.note(format_args!("transaction {newest} has replaced it, and pays the same recipients"));
                txid = newest;
            }
        }

        let timed_out = |confirmations| WaitError::TimedOut { confirmations, wanted, seconds };
        let failure = match progress {
            Ok(Progress::Confirmed(confirmed)) if confirmed.confirmations >= wanted => return Ok(confirmed),
            Ok(Progress::Confirmed(confirmed)) => timed_out(confirmed.confirmations),
            Ok(Progress::Unconfirmed(_)) => timed_out(0),
            Err(WaitError::OrderGone) => return Err(WaitError::OrderGone),
            Err(error) => error,
        };

        let obstacles = testnet.map(obstacles).unwrap_or_default();
        obstacles.iter().filter(|line| !reported.contains(*line)).for_each(|line| notices.note(line));
        reported = obstacles;

        // A single look may fall into the middle of a reorg or of a fee bump.
        let is_lost = matches!(failure, WaitError::Lost(_));
        if (is_lost && seemed_lost) || start.elapsed() >= limit || last_answer.elapsed() > MAX_SILENCE {
            return Err(failure);
        }
        seemed_lost = is_lost;

        let waited = start.elapsed();
        thread::sleep((waited / 20).clamp(MIN_PAUSE, MAX_PAUSE).min(limit.saturating_sub(waited)));
    }
}

/// What `testnet up` says about its network.
#[derive(Deserialize)]
struct Condition {
    lines: Vec<String>,
    can_mine: bool,
}

fn condition(testnet: &LocalTestnet) -> Option<Condition> {
    serde_json::from_str(&read_text(&testnet.dir().join("condition.json"), MAX_CONDITION_BYTES).ok()?).ok()
}

/// Why no block can come. The wait goes on, because somebody may mine from another terminal.
fn obstacles(testnet: &LocalTestnet) -> Vec<String> {
    if let Err(error) = testnet.nodes() {
        return vec![error.to_string()];
    }
    match condition(testnet) {
        Some(Condition { lines, can_mine: false }) => lines.iter().map(|line| one_line(line)).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests;
