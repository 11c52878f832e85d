//! Turns the page's events into lines for the terminal of `up`: one for each payment and each reorg.

use std::collections::{BTreeSet, VecDeque};

use tally_present::human::ShortId;
use tally_present::human::counted;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_testnet_core::topology::node_name;
use tally_ui::model::{Event, PaymentView};

/// How long a line waits for the names of a payment, or for more nodes with the same reorg.
const SETTLE_MS: u64 = 700;

/// The limit of each list. The room itself remembers fewer payments.
const KEPT: usize = 1_000;

#[derive(Default)]
pub(crate) struct Journal {
    payments: Vec<PaymentView>,
    reorgs: Vec<Reorg>,
    reported: VecDeque<Txid>,
}

struct Reorg {
    tip: BlockHash,
    height: Height,
    depth: u32,
    nodes: BTreeSet<usize>,
    seen_ms: u64,
}

impl Journal {
    /// Nodes from `own_nodes` on are the phones of a class, whose reorgs would flood the terminal.
    pub fn hear(&mut self, events: &[Event], own_nodes: usize, now_ms: u64) {
        for event in events {
            match *event {
                // What was confirmed before the room has seen it is not news.
                Event::State(ref state) => {
                    let is_old =
                        |payment: &&PaymentView| payment.seen_ms <= state.opened_ms && payment.nodes.is_empty();
                    for payment in state.payments.iter().filter(is_old) {
                        self.reported.retain(|txid| *txid != payment.txid);
                        self.reported.push_front(payment.txid);
                    }
                }
                Event::Payment { ref payment } if !self.reported.contains(&payment.txid) => {
                    self.payments.retain(|known| known.txid != payment.txid);
                    self.payments.push(payment.clone());
                }
                Event::Tip { node, hash: tip, height, reorg_depth: depth } if depth > 0 && node < own_nodes => {
                    match self.reorgs.iter_mut().find(|reorg| reorg.tip == tip && reorg.depth == depth) {
                        Some(reorg) => reorg.nodes.extend([node]),
                        None => self.reorgs.push(Reorg { tip, height, depth, nodes: [node].into(), seen_ms: now_ms }),
                    }
                }
                _ => {}
            }
        }

        self.payments.truncate(KEPT);
        self.reorgs.truncate(KEPT);
    }

    pub fn take_lines(&mut self, now_ms: u64) -> Vec<String> {
        let is_settled = |seen_ms: u64| now_ms.saturating_sub(seen_ms) >= SETTLE_MS;
        let mut lines = Vec::new();

        for payment in self.payments.extract_if(.., |payment| payment.amount.is_some() || is_settled(payment.seen_ms)) {
            lines.push(describe_payment(&payment));
            self.reported.push_front(payment.txid);
        }
        self.reported.truncate(KEPT);

        for reorg in self.reorgs.extract_if(.., |reorg| is_settled(reorg.seen_ms)) {
            let names: Vec<String> = reorg.nodes.into_iter().map(node_name).collect();
            let blocks = counted(reorg.depth, "block");
            lines.push(format!(
                "Reorg: {} dropped {blocks} for the branch at block {}.",
                names.join(", "),
                reorg.height
            ));
        }
        lines
    }
}

fn describe_payment(payment: &PaymentView) -> String {
    let txid = ShortId::TYPED.of(payment.txid);
    let Some(amount) = payment.amount else { return format!("{txid}  a transaction") };

    let from = payment.from.as_deref().unwrap_or("somebody");
    let to = payment.to.as_deref().unwrap_or("somebody");
    let more = if payment.more > 0 { format!(" and {} more,", payment.more) } else { String::new() };
    let version = if payment.original.is_some() { ", the same payment with another fee" } else { "" };
    format!("{txid}  {from} → {to}{more} {}{version}", amount.short())
}

#[cfg(test)]
mod tests;
