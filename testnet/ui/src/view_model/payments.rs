//! The latest payments, with the nodes that have them, the blocks that contain them, and who pays whom.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_primitives::address::Address;
use tally_primitives::flow;
use tally_primitives::hash::Txid;
use tally_primitives::owners;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;

use super::ViewModel;
use super::tree::Tree;
use crate::model::{PaymentView, PulseKind};

const SHOWN: usize = 20;

/// Payments of which the user wants to see the end, however many others follow.
const KEPT: usize = 5;

/// The shortest time between two questions to nodes, so that many payments do not cause as many questions.
const ASKING_MS: u64 = 50;

#[derive(Clone, Debug, Default)]
pub(super) struct Payments {
    /// The oldest first.
    pub(super) list: VecDeque<PaymentView>,
    pub(super) changed: BTreeSet<Txid>,
    /// Those whose parties a node was asked for.
    asked: BTreeSet<Txid>,
    asked_ms: u64,
    kept: VecDeque<Txid>,
    /// Those that nodes accepted since the model was created, without payments of chance.
    wanted: BTreeSet<Txid>,
    contents: BTreeMap<Txid, Content>,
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
    }

    pub(super) fn name(&mut self, txid: &Txid, parties: &Parties) {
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
        let lowest = tree.best_chain().last().map_or(Height::GENESIS, |block| block.view.height);
        for payment in &mut self.list {
            // Its block is older than the part of the chain that we remember.
            if payment.height.is_some_and(|height| height < lowest) {
                continue;
            }
            let (height, blocks) = (tree.height_of(&payment.txid), tree.blocks_with(&payment.txid));
            if payment.height != height || payment.blocks != blocks {
                (payment.height, payment.blocks) = (height, blocks);
                self.changed.insert(payment.txid);
            }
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

impl ViewModel {
    pub fn accepted(&mut self, node: usize, txid: Txid, fee: Amount, size: u32, now_ms: u64) {
        let seen_ms = self.gossip.arrived(PulseKind::Payment, &txid.to_string(), node, now_ms);
        let is_new = self.payments.find(&txid).is_none();
        self.waiting(node, txid, fee, size, seen_ms);
        if is_new {
            self.payments.wanted.insert(txid);
        }
        self.count_mempool(node, 1);
    }

    /// Call this for a payment that nobody wanted: a simulated network makes some by chance.
    pub fn paid_by_chance(&mut self, txid: &Txid) {
        self.payments.wanted.remove(txid);
    }

    /// Call this for a payment that was found in a node's mempool.
    pub fn waiting(&mut self, node: usize, txid: Txid, fee: Amount, size: u32, seen_ms: u64) {
        if self.payments.accepted(node, txid, fee, size, seen_ms) {
            self.payments.follow(&self.tree);
        }
    }

    pub fn removed(&mut self, node: usize, txid: &Txid, reason: RemovalReason) {
        self.payments.removed(node, txid, Some(reason));
        self.count_mempool(node, -1);
    }

    /// A payment whose payer and receiver this node should be asked for. The caller must ask: each payment is returned
    /// only once.
    pub fn payment_to_name(&mut self, node: usize, now_ms: u64) -> Option<Txid> {
        let Payments { list, asked, asked_ms, .. } = &mut self.payments;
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

    /// Learns who owns the addresses of a payment. Call it before [`ViewModel::decoded`].
    pub fn learn_owners(&mut self, payment: &Decoded, known: &owners::Owners) {
        for address in payment.spends.iter().chain(payment.pays.iter().map(|(address, _)| address)) {
            if let Some(name) = known.of(&address.lock) {
                self.owners.learn(address, &name.to_string());
            }
        }
    }

    pub fn decoded(&mut self, payment: &Decoded) {
        let parties = self.owners.name(payment);
        self.payments.name(&payment.txid, &parties);
    }

    /// Finds the other versions of a payment that spends these coins. They share a coin with it, pay the same amounts
    /// to the same receivers, and have another fee. So a cancellation or a double spend is not a version.
    pub fn link_versions(&mut self, payment: &Decoded, coins: BTreeSet<OutPoint>) {
        let Some(fee) = self.payments.find(&payment.txid).map(|view| view.fee) else { return };
        let Payments { list, contents, changed, .. } = &mut self.payments;

        let paid = self.owners.without_change(payment);
        let is_alike =
            |other: &Content| !other.coins.is_disjoint(&coins) && self.owners.without_change(&other.decoded) == paid;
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
        let amount = parties.amount.or_else(|| self.payments.find(&txid)?.amount);
        self.payments.name(&txid, &Parties { amount, ..parties.clone() });
        self.owners.tell(txid, parties);
    }

    /// Keeps a payment on the page, even if many others follow. Call it for payments that the user made.
    pub fn keep(&mut self, txid: Txid) {
        let kept = &mut self.payments.kept;
        if kept.len() == KEPT {
            kept.pop_front();
        }
        kept.push_back(txid);
    }

    /// Call this with more addresses of a wallet. Payments to and from them get their names.
    pub fn learn_addresses(&mut self, owner: &str, addresses: &[Address]) {
        let known = self.owners.owners.len();
        addresses.iter().for_each(|address| self.owners.learn(address, owner));
        if self.owners.owners.len() > known {
            self.payments.ask_again();
        }
    }

    pub(super) fn count_mempool(&mut self, node: usize, change: i64) {
        self.change_node(node, |view| view.mempool = view.mempool.saturating_add_signed(change));
    }
}

/// Payments whose parties are remembered because a control named them.
const TOLD_KEPT: usize = 64;

const ADDRESSES_KEPT: usize = 10_000;

/// The names are those of the network's wallets; `None` for a stranger.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parties {
    pub from: Option<String>,
    pub to: Option<String>,
    /// The number of other receivers.
    pub more: usize,
    /// Without the change.
    pub amount: Option<Amount>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    pub txid: Txid,
    /// The owners of the coins that it spends.
    pub spends: Vec<Address>,
    pub pays: Vec<(Address, Amount)>,
}

/// Finds the payer and the receiver of a payment. The chain contains only addresses. The model knows the first address
/// of each wallet, and learns the others from the wallets. It never guesses an owner: what looks like change may be a
/// payment to a stranger.
#[derive(Clone, Debug, Default)]
pub(super) struct Owners {
    owners: BTreeMap<Address, String>,
    told: VecDeque<(Txid, Parties)>,
}

impl Owners {
    pub(super) fn learn(&mut self, address: &Address, owner: &str) {
        if self.owners.len() < ADDRESSES_KEPT {
            self.owners.entry(address.clone()).or_insert_with(|| owner.to_owned());
        }
    }

    /// Learns the address of somebody whose name may change.
    pub(super) fn name_again(&mut self, address: &Address, owner: &str) {
        self.learn(address, owner);
        if let Some(known) = self.owners.get_mut(address).filter(|known| *known != owner) {
            owner.clone_into(known);
        }
    }

    pub(super) fn tell(&mut self, txid: Txid, parties: Parties) {
        if self.told.len() == TOLD_KEPT {
            self.told.pop_front();
        }
        self.told.push_back((txid, parties));
    }

    /// Names the two parties.
    pub(super) fn name(&self, payment: &Decoded) -> Parties {
        let found = match self.payer_of(payment) {
            Some(from) => self.paid_by(payment, from),
            None => self.paid_by_a_stranger(payment),
        };

        match self.told.iter().rev().find(|(txid, _)| *txid == payment.txid) {
            Some((_, told)) => {
                let to = told.to.clone().or(found.to.filter(|_| found.from.is_some()));
                Parties { to, amount: told.amount.or(found.amount), ..told.clone() }
            }
            None => found,
        }
    }

    /// The owner of all spent coins.
    fn payer_of(&self, payment: &Decoded) -> Option<&String> {
        let payer = self.owners.get(payment.spends.first()?)?;
        payment.spends.iter().all(|address| self.owners.get(address) == Some(payer)).then_some(payer)
    }

    /// The outputs that do not return to the payer, sorted.
    fn without_change(&self, payment: &Decoded) -> Vec<(Address, Amount)> {
        let mut paid = payment.pays.clone();
        if let Some(payer) = self.payer_of(payment) {
            paid.retain(|(address, _)| self.owners.get(address) != Some(payer));
        }

        paid.sort();
        paid
    }

    fn paid_by(&self, payment: &Decoded, payer: &str) -> Parties {
        let from = Some(payer.to_owned());
        let mut paid = self.without_change(payment);

        if paid.is_empty() {
            let outputs: Vec<Output> =
                payment.pays.iter().map(|(address, value)| Output { value: *value, lock: address.lock }).collect();
            let amount = Amount::checked_sum(flow::paid_to_self(&outputs).iter().map(|output| output.value));
            return Parties { to: from.clone(), from, more: 0, amount };
        }

        // Without known change, any output to an unknown address may be the change.
        if paid.len() == payment.pays.len() && paid.len() > 1 {
            paid.retain(|(address, _)| self.owners.contains_key(address));
        }

        let receivers: BTreeSet<&String> = paid.iter().filter_map(|(address, _)| self.owners.get(address)).collect();
        let strangers = paid.iter().filter(|(address, _)| !self.owners.contains_key(address)).count();
        Parties {
            from,
            to: receivers.first().copied().cloned(),
            more: (receivers.len() + strangers).saturating_sub(1),
            amount: Amount::checked_sum(paid.iter().map(|(_, amount)| *amount)).filter(|_| !paid.is_empty()),
        }
    }

    fn paid_by_a_stranger(&self, payment: &Decoded) -> Parties {
        let to = payment.pays.iter().find_map(|(address, _)| self.owners.get(address).cloned());
        let amount = to.as_ref().and_then(|to| self.paid_to(payment, to));
        Parties { from: None, to, more: 0, amount }
    }

    fn paid_to(&self, payment: &Decoded, to: &str) -> Option<Amount> {
        let own = payment.pays.iter().filter(|(address, _)| self.owners.get(address).is_some_and(|who| who == to));
        own.map(|(_, amount)| *amount).try_fold(Amount::ZERO, Amount::checked_add)
    }
}
