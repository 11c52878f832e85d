//! The latest payments, with the nodes that have them, the blocks that contain them, and who pays whom.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_present::owners;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;

use super::ViewModel;
use super::parties::{Decoded, Owners, Parties};
use super::tree::{Tree, TreeBlock};
use crate::model::{PaymentView, PulseKind};

const SHOWN: usize = 20;

/// Payments of which the user wants to see the end, however many others follow.
const KEPT: usize = 5;

/// The shortest time between two questions to nodes, so that many payments do not cause as many questions.
const ASKING_MS: u64 = 50;

#[derive(Clone, Debug, Default)]
pub struct Payments {
    /// The oldest first.
    pub(super) list: VecDeque<PaymentView>,
    pub(super) changed: BTreeSet<Txid>,
    /// Those whose parties a node was asked for.
    asked: BTreeSet<Txid>,
    asked_ms: u64,
    /// The nodes that were asked what has become of a payment, since the blocks last changed.
    asked_for_status: BTreeMap<Txid, BTreeSet<usize>>,
    kept: VecDeque<Txid>,
    /// Those that nodes accepted since the model was created, without payments of chance.
    wanted: BTreeSet<Txid>,
    contents: BTreeMap<Txid, Content>,
    pub(super) owners: Owners,
}

/// What a listed transaction spends and pays.
#[derive(Clone, Debug)]
struct Content {
    coins: BTreeSet<OutPoint>,
    decoded: Decoded,
}

impl Payments {
    /// Call this when a node has a payment in its mempool. Returns whether the payment is new: then look for it in the
    /// blocks, too.
    pub(super) fn accepted(&mut self, node: usize, txid: Txid, fee: Amount, size: u32, seen_ms: u64) -> bool {
        let is_new = self.find(&txid).is_none();
        if is_new {
            let is_free = |payment: &PaymentView| !self.kept.contains(&payment.txid);
            if self.list.len() == SHOWN
                && let Some(oldest) = self.list.iter().position(is_free).and_then(|place| self.list.remove(place))
            {
                self.asked.remove(&oldest.txid);
                self.wanted.remove(&oldest.txid);
                self.contents.remove(&oldest.txid);
            }
            self.list.push_back(PaymentView { txid, fee, size, seen_ms, ..PaymentView::default() });
        }
        if let Some(payment) = self.find(&txid)
            && let Err(place) = payment.nodes.binary_search(&node)
        {
            payment.nodes.insert(place, node);
            payment.lost_at.retain(|other| *other != node);
            payment.gone = None;
            self.changed.insert(txid);
        }
        is_new
    }

    /// Call this when a node removes a payment. Reasons that have to do with blocks are ignored, because the blocks
    /// show them.
    pub(super) fn removed(&mut self, node: usize, txid: &Txid, reason: Option<RemovalReason>) {
        let Some(payment) = self.find(txid) else {
            return;
        };
        let reason = reason.filter(|reason| !matches!(reason, RemovalReason::Confirmed | RemovalReason::Reorg));
        if let Ok(place) = payment.nodes.binary_search(&node) {
            payment.nodes.remove(place);
            if matches!(reason, Some(RemovalReason::Conflict | RemovalReason::Replaced)) {
                payment.lost_at.push(node);
            }
            payment.gone = reason.or(payment.gone);
            self.changed.insert(*txid);
        }
    }

    /// Call this when a node stops: its mempool is lost.
    pub(super) fn forget_node(&mut self, node: usize) {
        let txids: Vec<Txid> = self.list.iter().map(|payment| payment.txid).collect();
        for txid in txids {
            self.removed(node, &txid, None);
        }

        for payment in self.list.iter_mut().filter(|payment| payment.lost_at.contains(&node)) {
            payment.lost_at.retain(|other| *other != node);
            self.changed.insert(payment.txid);
        }
    }

    fn name(&mut self, txid: &Txid, parties: &Parties) {
        let Some(payment) = self.find(txid) else {
            return;
        };
        let known =
            Parties { from: payment.from.take(), to: payment.to.take(), more: payment.more, amount: payment.amount };
        payment.more = parties.more;
        (payment.from, payment.to, payment.amount) = (parties.from.clone(), parties.to.clone(), parties.amount);
        if known != *parties {
            self.changed.insert(*txid);
        }
    }

    /// Whether somebody made this payment, and not chance, since the model was created.
    pub(super) fn is_wanted(&self, txid: &Txid) -> bool {
        self.wanted.contains(txid)
    }

    /// Lets nodes be asked again about payments to and from strangers.
    pub(super) fn ask_again(&mut self) {
        for payment in self.list.iter().filter(has_stranger) {
            self.asked.remove(&payment.txid);
        }
    }

    /// Looks for the payments' blocks. The event of a payment may come later than that of its block, so call it for new
    /// payments too.
    pub(super) fn follow(&mut self, tree: &Tree) {
        self.asked_for_status.clear();

        let lowest = tree.best_chain().last().map_or(Height::GENESIS, |block| block.view.height);
        for payment in &mut self.list {
            // Its block is older than the part of the chain that we remember.
            if payment.height.is_some_and(|height| height < lowest) {
                continue;
            }
            let (height, blocks) = (tree.height_of(&payment.txid), tree.blocks_with(&payment.txid));
            if payment.height != height || payment.blocks != blocks {
                (payment.height, payment.blocks) = (height, blocks);
                payment.lost_at.retain(|_| height.is_none());
                self.changed.insert(payment.txid);
            }
        }
    }

    /// Call this for a payment that nobody wanted: a simulated network makes some by chance.
    pub fn paid_by_chance(&mut self, txid: &Txid) {
        self.wanted.remove(txid);
    }

    /// A payment whose payer and receiver this node should be asked for. The caller must ask: each payment is returned
    /// only once.
    pub fn payment_to_name(&mut self, node: usize, now_ms: u64) -> Option<Txid> {
        let Payments { list, asked, asked_ms, .. } = self;
        if now_ms.saturating_sub(*asked_ms) < ASKING_MS {
            return None;
        }

        // A block may confirm a payment before anybody has asked.
        let is_confirmed = |payment: &PaymentView| payment.nodes.is_empty() && payment.height.is_some();
        let unknown = |payment: &&PaymentView| {
            !asked.contains(&payment.txid) && (payment.nodes.contains(&node) || is_confirmed(payment))
        };
        let txid = list.iter().rev().find(unknown)?.txid;
        asked.insert(txid);
        *asked_ms = now_ms;
        Some(txid)
    }

    /// Call this when a node says that a [dropped payment](ViewModel::dropped_payment) is lost.
    pub fn mark_lost(&mut self, node: usize, txid: &Txid) {
        if let Some(payment) = self.find(txid).filter(|payment| is_unexplained(payment)) {
            payment.lost_at.push(node);
            self.changed.insert(*txid);
        }
    }

    /// Learns who owns the addresses of a payment. Call it before [`Payments::decoded`].
    pub fn learn_owners(&mut self, payment: &Decoded, known: &owners::Owners) {
        for address in payment.spends.iter().chain(payment.pays.iter().map(|(address, _)| address)) {
            if let Some(name) = known.of(&address.lock) {
                self.owners.learn(address, &name.to_string());
            }
        }
    }

    pub fn decoded(&mut self, payment: &Decoded) {
        let parties = self.owners.name(payment);
        self.name(&payment.txid, &parties);
    }

    /// Finds the other versions of a payment that spends these coins. They share a coin with it, pay the same amounts
    /// to the same receivers, and have another fee. So a cancellation or a double spend is not a version.
    pub fn link_versions(&mut self, payment: &Decoded, coins: BTreeSet<OutPoint>) {
        let Some(fee) = self.find(&payment.txid).map(|view| view.fee) else { return };
        let Payments { list, contents, changed, owners, .. } = self;

        let paid = owners.without_change(payment);
        let is_alike =
            |other: &Content| !other.coins.is_disjoint(&coins) && owners.without_change(&other.decoded) == paid;
        let mut versions = list.iter_mut().filter(|view| {
            view.txid == payment.txid || (view.fee != fee && contents.get(&view.txid).is_some_and(is_alike))
        });

        let original = versions.next().map(|first| first.first_txid());
        for version in versions {
            version.original = original;
            changed.insert(version.txid);
        }

        contents.insert(payment.txid, Content { coins, decoded: payment.clone() });
    }

    /// Call this when a control paid: it knows the payer and the receiver. It knows no amount for `max`.
    pub fn paid(&mut self, txid: Txid, parties: Parties) {
        let amount = parties.amount.or_else(|| self.find(&txid)?.amount);
        self.name(&txid, &Parties { amount, ..parties.clone() });
        self.owners.tell(txid, parties);
    }

    /// Keeps a payment on the page, even if many others follow. Call it for payments that the user made.
    pub fn keep(&mut self, txid: Txid) {
        if self.kept.len() == KEPT {
            self.kept.pop_front();
        }
        self.kept.push_back(txid);
    }

    /// Call this with more addresses of a wallet. Payments to and from them get their names.
    pub fn learn_addresses(&mut self, owner: &str, addresses: &[Address]) {
        let known = self.owners.address_count();
        addresses.iter().for_each(|address| self.owners.learn(address, owner));
        if self.owners.address_count() > known {
            self.ask_again();
        }
    }

    pub(super) fn drain(&mut self) -> Vec<PaymentView> {
        let changed = std::mem::take(&mut self.changed);
        self.list.iter().filter(|payment| changed.contains(&payment.txid)).cloned().collect()
    }

    fn find(&mut self, txid: &Txid) -> Option<&mut PaymentView> {
        self.list.iter_mut().rev().find(|payment| payment.txid == *txid)
    }
}

fn has_stranger(payment: &&PaymentView) -> bool {
    payment.from.is_none() || payment.to.is_none()
}

/// Whether a block has had the payment, the best chain and the mempools lack it, and no node has said why.
fn is_unexplained(payment: &PaymentView) -> bool {
    !payment.blocks.is_empty() && payment.height.is_none() && payment.nodes.is_empty() && payment.lost_at.is_empty()
}

/// What concerns the nodes and the blocks too.
impl ViewModel {
    /// A payment of a dropped block, about which this node should be asked what has become of it. Each node on the best
    /// chain is asked once for each new block, because only some nodes may have seen the dropped one.
    pub fn dropped_payment(&mut self, node: usize) -> Option<PaymentView> {
        if self.nodes.get(node)?.tip? != self.tree.best()?.view.hash {
            return None;
        }

        let Payments { list, asked_for_status, .. } = &mut self.payments;
        let mut unexplained = list.iter().filter(|payment| is_unexplained(payment));
        unexplained.find(|payment| asked_for_status.entry(payment.txid).or_default().insert(node)).cloned()
    }

    pub fn accepted(&mut self, node: usize, txid: Txid, fee: Amount, size: u32, now_ms: u64) {
        let seen_ms = self.gossip.arrived(PulseKind::Payment, &txid.to_string(), node, now_ms);
        let is_new = self.payments.find(&txid).is_none();
        self.waiting(node, txid, fee, size, seen_ms);
        if is_new {
            self.payments.wanted.insert(txid);
        }
        self.count_mempool(node, 1);
    }

    /// Call this for a payment that was found in a node's mempool.
    pub fn waiting(&mut self, node: usize, txid: Txid, fee: Amount, size: u32, seen_ms: u64) {
        if self.payments.accepted(node, txid, fee, size, seen_ms) {
            self.payments.follow(&self.tree);
        }
    }

    /// The payments in the newest blocks of a node's chain that are not listed, the newest first. The model has missed
    /// them if it is younger than they are. `None` while that chain is still being read.
    pub fn earlier_payments(&self, node: usize) -> Option<Vec<Txid>> {
        let view = self.nodes.get(node)?;
        let tip = view.tip?;
        if self.tree.first_missing(tip, view.height?).is_some() {
            return None;
        }

        let is_listed = |txid: &Txid| self.payments.list.iter().any(|payment| payment.txid == *txid);
        let confirmed = self.tree.chain(&tip).flat_map(TreeBlock::payments).take(SHOWN);
        Some(confirmed.filter(|txid| !is_listed(txid)).collect())
    }

    /// Lists one of the [earlier payments](ViewModel::earlier_payments), if there is room and it concerns a person. It
    /// is not news, so the pages get it with the whole state.
    pub fn list_earlier(&mut self, payment: &Decoded, fee: Amount, size: u32) {
        let txid = payment.txid;
        let Parties { from, to, more, amount } = self.payments.owners.name(payment);
        let is_wanted = (from.is_some() || to.is_some()) && self.payments.find(&txid).is_none();
        if !is_wanted || self.payments.list.len() == SHOWN {
            return;
        }

        let blocks = self.tree.blocks_with(&txid);
        let height = self.tree.height_of(&txid);
        let seen_ms = blocks.iter().filter_map(|hash| self.tree.get(hash)).map(|block| block.view.seen_ms).min();
        let seen_ms = seen_ms.unwrap_or_default();
        let view =
            PaymentView { txid, seen_ms, fee, size, height, blocks, from, to, more, amount, ..PaymentView::default() };

        self.payments.list.push_front(view);
        self.payments.asked.insert(txid);
        self.changes.all = true;
    }

    pub fn removed(&mut self, node: usize, txid: &Txid, reason: RemovalReason) {
        self.payments.removed(node, txid, Some(reason));
        self.count_mempool(node, -1);
    }

    pub(super) fn count_mempool(&mut self, node: usize, change: i64) {
        self.change_node(node, |view| view.mempool = view.mempool.saturating_add_signed(change));
    }
}
