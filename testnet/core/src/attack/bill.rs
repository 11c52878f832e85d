//! What an attack gained or cost each side, compared with a world in which Alice mines openly and pays Bob.
//!
//! In that world the same hashes find the same blocks, and every block is paid. So Alice's rewards are never a gain,
//! and the rewards of the dropped branch are a loss. This assumes a constant difficulty, and leaves out fees.

use serde::{Deserialize, Serialize};
use serde_json::json;
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};

use crate::languages::LocalizedMessage;
use crate::words::{percent, to_hundredths};

/// The gains and losses of an attack that has ended. Terminals and pages only lay it out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bill {
    pub alice: BillItem,
    pub bob: BillItem,
    pub honest_miners: BillItem,
    /// The rewards of Alice's blocks, which she loses if she fails.
    pub risked: Amount,
    /// The sentences below the items.
    #[serde(rename = "remarks_said")]
    pub remarks: Vec<LocalizedMessage>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillItem {
    /// In notches. A loss is negative.
    pub net: i64,
    #[serde(rename = "reason_said")]
    pub reason: LocalizedMessage,
}

/// The end of a race, as far as it costs money.
#[derive(Clone, Copy, Debug)]
pub(super) struct Finish {
    /// The last block that both branches contain.
    pub(super) fork: Height,
    pub(super) honest_blocks: u32,
    pub(super) attacker_blocks: u32,
    /// The attacker's share of the hash rate.
    pub(super) share: f64,
    pub(super) price: Amount,
    pub(super) has_shipped: bool,
}

impl Bill {
    pub(super) fn of_success(finish: &Finish, params: &Params) -> Bill {
        let risked = rewards(params, finish.fork, finish.attacker_blocks);
        let dropped = rewards(params, finish.fork, finish.honest_blocks);

        let miners = match finish.honest_blocks {
            0 => LocalizedMessage::plain("bill.none-dropped"),
            blocks => LocalizedMessage::new("bill.dropped", json!({ "n": blocks })),
        };

        Bill {
            alice: BillItem::gain(finish.price, LocalizedMessage::plain("bill.took-back")),
            bob: BillItem::loss(finish.price, LocalizedMessage::plain("bill.robbed")),
            honest_miners: BillItem::loss(dropped, miners),
            risked,
            remarks: vec![stakes(finish)],
        }
    }

    /// The payment stays in the chain, so Bob loses nothing, whether he has shipped or not.
    pub(super) fn of_failure(finish: &Finish, params: &Params) -> Bill {
        let risked = rewards(params, finish.fork, finish.attacker_blocks);

        let alice = match finish.attacker_blocks {
            0 => LocalizedMessage::plain("bill.none-found"),
            blocks => LocalizedMessage::new("bill.wasted", json!({ "n": blocks })),
        };
        let bob = if finish.has_shipped {
            LocalizedMessage::plain("bill.paid")
        } else {
            LocalizedMessage::plain("bill.not-shipped")
        };

        Bill {
            alice: BillItem::loss(risked, alice),
            bob: BillItem { net: 0, reason: bob },
            honest_miners: BillItem { net: 0, reason: LocalizedMessage::plain("bill.kept") },
            risked,
            remarks: Vec::new(),
        }
    }
}

impl BillItem {
    fn gain(amount: Amount, reason: LocalizedMessage) -> BillItem {
        BillItem { net: signed(amount), reason }
    }

    fn loss(amount: Amount, reason: LocalizedMessage) -> BillItem {
        BillItem { net: -signed(amount), reason }
    }
}

fn signed(amount: Amount) -> i64 {
    i64::try_from(amount.to_notches()).unwrap_or(i64::MAX)
}

/// The subsidies of a branch with this many blocks above the fork. This crate may not import the consensus rules, so a
/// system test compares the halvings with theirs.
pub fn rewards(params: &Params, fork: Height, blocks: u32) -> Amount {
    let subsidy = |above: u32| {
        let halvings = fork.saturating_add(above).get().checked_div(params.halving_interval).unwrap_or(0);
        params.subsidy.to_notches().checked_shr(halvings).unwrap_or(0)
    };
    Amount::from_notches((1..=blocks).map(subsidy).fold(0, u64::saturating_add))
}

/// What a successful attack took.
fn stakes(finish: &Finish) -> LocalizedMessage {
    let Finish { share, attacker_blocks, .. } = *finish;
    if share > 0.5 {
        LocalizedMessage::new(
            "bill.majority",
            json!({ "times": to_hundredths(share / (1.0 - share)), "n": attacker_blocks }),
        )
    } else {
        LocalizedMessage::new("bill.minority", json!({ "percent": percent(share), "n": attacker_blocks }))
    }
}
