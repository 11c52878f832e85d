//! The Merkle tree of a block, from its transactions to the root.

use maud::{Markup, html};
use serde::Serialize;
use tally_present::human::ShortId;
use tally_primitives::hash::{MerkleRoot, Wtxid};
use tally_primitives::merkle;

/// The widest row that is drawn. A larger tree shows only its top.
const MAX_WIDTH: usize = 8;

#[derive(Debug, Serialize)]
pub(super) struct Tree {
    /// The drawn rows. The last one is the root.
    rows: Vec<Vec<MerkleRoot>>,
    /// The number of transactions below each hash of the first row, which is 1 if those are wtxids. The last hash
    /// may have fewer.
    transactions_per_hash: usize,
    #[serde(skip)]
    transactions: usize,
}

/// The transactions below a hash of the first row.
pub(super) struct Span {
    /// The position of the first one in the block.
    pub first: usize,
    pub count: usize,
}

impl Tree {
    pub(super) fn of(leaves: &[Wtxid]) -> Tree {
        let mut rows = merkle::rows(leaves);
        let hidden = rows.iter().take_while(|row| row.len() > MAX_WIDTH).count();

        Tree { rows: rows.split_off(hidden), transactions_per_hash: 1 << hidden, transactions: leaves.len() }
    }

    pub(super) fn is_whole(&self) -> bool {
        self.transactions_per_hash == 1
    }

    pub(super) fn spans(&self) -> impl Iterator<Item = Span> {
        let firsts = (0..self.transactions).step_by(self.transactions_per_hash);
        firsts.map(|first| Span { first, count: self.transactions_per_hash.min(self.transactions - first) })
    }

    /// There is one of the `labels` for each of the [`Tree::spans`].
    pub(super) fn markup(&self, labels: &[Markup]) -> Markup {
        html! {
            div.panel.tree.wide[labels.len() > MAX_WIDTH / 2] {
                @if let Some(top) = self.rows.len().checked_sub(1) { (self.subtree(top, 0, labels)) }
            }
        }
    }

    /// A hash, after the two hashes that it is made of.
    fn subtree(&self, row: usize, index: usize, labels: &[Markup]) -> Markup {
        let hash = self.rows[row][index];
        let is_root = row + 1 == self.rows.len();

        html! {
            div.subtree {
                @if let Some(before) = row.checked_sub(1) {
                    div.pair {
                        (self.subtree(before, 2 * index, labels))
                        @if 2 * index + 1 < self.rows[before].len() { (self.subtree(before, 2 * index + 1, labels)) }
                        @else { (copy_of(&self.rows[before][2 * index])) }
                    }
                }
                div.node.leaf[row == 0].root[is_root] {
                    @if row == 0 { (labels[index]) }
                    span { @if is_root { b { "Merkle root" } " " } (short(&hash)) }
                }
            }
        }
    }
}

/// The last hash of an odd row is paired with itself.
fn copy_of(hash: &MerkleRoot) -> Markup {
    html! { div.subtree { div.node.copy { span { (short(hash)) " " small { "again: paired with itself" } } } } }
}

fn short(hash: &MerkleRoot) -> Markup {
    html! { code title=(hash) { (ShortId::START.of(hash)) } }
}
