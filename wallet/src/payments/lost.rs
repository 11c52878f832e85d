//! What happens to a payment of the wallet after it was sent, and in a reorganisation. Whenever the wallet looks at the chain, it checks its payments
//! ([`Wallet::check_payments`]). Nodes forget payments, other copies of the wallet make new ones, and sometimes another transaction spends their
//! coins. What can be sent again is sent again ([`plan_resending`] decides). The owner is told once about everything that happens to a reported payment,
//! and finds it in the history.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use tally_rpc::error::FORBIDDEN;
use tally_wallet_core::outbox::Written;

use super::fees::list;
use super::outbox::warn_of_doubt;
use super::{Wallet, few};
use crate::files::notice;
use crate::keys::KeyPath;
use crate::ledger::{
    ChangeSet, CoinStatus, EndReason, EndedPayment, Ending, Entry, Net, OwnedCoin, Record, SentTransaction, Snapshot,
    State, parents_first, spends_any,
};
use crate::policies::UnixTime;
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError, Scope, coins_at};

/// A warning names at most this many recipients.
const MAX_NAMED: usize = 20;

/// Looks for a double spend among at most this many transactions. Most addresses are used only once.
const MAX_RIVALS: usize = 10;

#[derive(Default)]
pub(super) struct CheckedPayments {
    pub changes: ChangeSet,
    /// Whether a node accepted a forgotten payment again. Then the snapshot is out of date.
    pub is_resent: bool,
    /// See [`Snapshot::promised`].
    pub promised: BTreeMap<OutPoint, Txid>,
}

/// The coin that a refused payment spends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CoinState {
    Free,
    SpentBy(Txid),
    /// A block has spent it, or it was never on this branch.
    Gone,
}

struct ChainView<'a> {
    snapshot: &'a Snapshot,
    /// Payments that a reorganisation took out of the chain.
    vanished: BTreeSet<Txid>,
}

impl Wallet {
    /// A node that refuses a payment does not make the command fail: the owner asked for something else.
    /// `leaving` are payments that another process may be sending right now.
    pub(super) fn check_payments(
        &mut self,
        nodes: &mut Nodes,
        scope: Scope,
        snapshot: &Snapshot,
        leaving: &BTreeSet<Txid>,
    ) -> CheckedPayments {
        let mut checked = CheckedPayments::default();
        if scope == Scope::Addresses {
            return checked;
        }
        let vanished = self.ledger.take_vanished(&snapshot.waiting);
        let seen = ChainView { snapshot, vanished: vanished.iter().map(|record| record.txid).collect() };
        let state = self.file.state();
        // Another copy of this wallet may have paid.
        let is_news = |record: &&Record| record.is_ours() && !state.sent.contains_key(&record.txid);
        let mut has_seen_all = true;
        for record in snapshot.waiting.iter().filter(is_news) {
            let fetched = fetch(nodes, &record.txid);
            has_seen_all &= fetched.is_ok();
            if let Ok(Some(transaction)) = fetched {
                self.drop_paid_again(&transaction, &mut checked.changes);
                checked.changes.merge(ChangeSet::sent(SentTransaction::new(record.time, transaction)));
            }
        }
        let mut states = self.payment_states(nodes, snapshot);
        states.unknown.extend(leaving);
        let has_arrived = |txid: Txid| states.is_there(&txid) && !leaving.contains(&txid);
        for written in state.unanswered().iter().filter(|written| has_arrived(written.transaction().txid())) {
            checked.changes.merge(self.accepted(written));
            checked.changes.news.push(self.arrived(written));
        }
        let mut plan = plan_resending(&state.sent, &states);
        plan.forget.iter().for_each(|txid| drop(checked.changes.sent.insert(*txid, None)));
        for (txid, by) in &plan.replaced {
            // A restarted node may still have a payment that its owner has replaced, or the replacement never arrived. Then the newer one is sent again.
            let is_older = state.ended.get(by).is_some_and(|ended| ended.replaced_by.as_ref() == Some(txid))
                || state.sent[txid].is_unanswered && state.sent[txid].replaces.contains(by);
            if is_older && states.waiting.contains(by) {
                plan.resend.push(*txid);
            } else if !snapshot.is_behind {
                let new = state.sent.get(by).map(|new| &new.transaction);
                self.report_replaced(&state.sent[txid], *by, new, &mut checked.changes);
            }
        }
        if !snapshot.is_behind {
            let is_foreign = |record: &&Record| !state.sent.contains_key(&record.txid);
            for record in vanished.iter().filter(is_foreign) {
                self.report_unless_replaced(nodes, record, snapshot, &mut checked.changes);
            }
        }
        let is_wanted = |txid: &&Txid| {
            let newer = state.ended.get(txid).and_then(|ended| ended.replaced_by);
            newer.is_none_or(|newer| !state.sent.contains_key(&newer))
        };
        let mut wanted: Vec<Txid> = plan.resend.iter().filter(is_wanted).copied().collect();
        has_seen_all &= self.leave_out_paid_again(nodes, &mut wanted, &mut checked.changes).is_ok();
        // A transaction that we could not see may have paid a lost payment again. The next look knows more.
        wanted.retain(|txid| has_seen_all || !state.ended.contains_key(txid));
        self.send_again(nodes, &wanted, &seen, &mut checked);
        self.hold_unanswered(&states, &mut checked);
        self.report_returned(&states, &mut checked.changes);
        self.follow_notes(nodes, snapshot, &mut checked.changes);
        checked
    }

    /// Shows payments without an answer about which this look has found out nothing, for example because the node lacks the newest blocks. Their
    /// coins stay reserved.
    fn hold_unanswered(&self, states: &PaymentStates, checked: &mut CheckedPayments) {
        for written in self.file.state().unanswered() {
            let (transaction, changes) = (written.transaction(), &checked.changes);
            let txid = transaction.txid();
            let is_settled = changes.sent.contains_key(&txid) || changes.ended.contains_key(&txid);
            if !states.is_there(&txid) && !is_settled && !checked.promised.values().any(|unsent| *unsent == txid) {
                checked.promised.extend(transaction.inputs.iter().map(|input| (input.outpoint, txid)));
                warn_of_doubt(txid);
            }
        }
    }

    /// Finds out which payments are in the chain and which in the mempool.
    fn payment_states(&self, nodes: &mut Nodes, snapshot: &Snapshot) -> PaymentStates {
        let state = self.file.state();
        let mut states = PaymentStates {
            tip: snapshot.height,
            confirmed: self.ledger.heights_of(&state.sent),
            waiting: snapshot.waiting.iter().map(|record| record.txid).collect(),
            unknown: BTreeSet::new(),
        };
        states.confirmed.extend(self.ledger.heights_of(&state.ended));
        // Payments from a policy may touch no address of the wallet. They are in the history of the policy's address.
        let mut foreign: BTreeMap<Txid, Vec<LockHash>> = BTreeMap::new();
        for (txid, SentTransaction { transaction, .. }) in &state.sent {
            let spent = transaction.inputs.iter().map(|input| input.witness.policy.hash());
            let locks: Vec<LockHash> = spent.chain(transaction.outputs.iter().map(|output| output.lock)).collect();
            if locks.iter().all(|lock| !self.addresses.contains(lock)) {
                foreign.insert(*txid, locks[..transaction.inputs.len()].to_vec());
            }
        }
        let locks: BTreeSet<LockHash> = foreign.values().flatten().copied().collect();
        match self.history_of(nodes, &locks) {
            Ok(found) => {
                for (txid, height) in found.into_iter().filter(|(txid, _)| foreign.contains_key(txid)) {
                    match height {
                        Some(height) => drop(states.confirmed.insert(txid, height)),
                        None => drop(states.waiting.insert(txid)),
                    }
                }
            }
            Err(_) => states.unknown = foreign.into_keys().collect(),
        }
        states
    }

    /// The transactions of these locks; the height is `None` in the mempool.
    fn history_of(
        &self,
        nodes: &mut Nodes,
        locks: &BTreeSet<LockHash>,
    ) -> Result<BTreeMap<Txid, Option<Height>>, NodesError> {
        let mut found = BTreeMap::new();
        for part in self.addresses_of(locks).chunks(MAX_ADDRESSES) {
            let history = nodes.ask(|node| node.address_history(part, None))?;
            found.extend(history.transactions.into_iter().map(|entry| (entry.txid, entry.height)));
        }
        Ok(found)
    }

    pub(super) fn addresses_of(&self, locks: &BTreeSet<LockHash>) -> Vec<Address> {
        locks.iter().map(|lock| self.address_to(*lock)).collect()
    }

    /// Reports a payment from others that a reorganisation took out of the chain, unless another one brings the same money. The payer can replace it
    /// while it is unconfirmed again.
    fn report_unless_replaced(&self, nodes: &mut Nodes, old: &Record, snapshot: &Snapshot, changes: &mut ChangeSet) {
        let noted = self.file.state().noted.get(&old.txid);
        if let Some(new) = noted.and_then(|noted| self.successor_of(nodes, &noted.transaction, &snapshot.waiting)) {
            let received = new.outputs.iter().filter(|output| self.addresses.contains(&output.lock));
            if Amount::checked_sum(received.map(|output| output.value)).is_some_and(|sum| sum >= old.received) {
                return;
            }
        }
        let is_other = |record: &&Record| {
            !record.is_ours() && record.txid != old.txid && record.paths.iter().any(|path| old.paths.contains(path))
        };
        let other = snapshot.waiting.iter().find(is_other).map(|record| record.txid);
        self.report_vanished(old, other, changes);
    }

    /// Leaves out lost payments whose recipients another copy of this wallet has paid again in the meantime.
    fn leave_out_paid_again(
        &self,
        nodes: &mut Nodes,
        wanted: &mut Vec<Txid>,
        changes: &mut ChangeSet,
    ) -> Result<(), NodesError> {
        let state = self.file.state();
        // Payments that never had an answer are about to be sent, and count too.
        state.unanswered().iter().for_each(|written| self.drop_paid_again(written.transaction(), changes));
        let lost = wanted.iter().filter_map(|txid| state.ended.get(txid)).map(|ended| ended.noticed).min();
        let is_news = |record: &&Record| record.is_ours() && !state.sent.contains_key(&record.txid);
        for record in lost.into_iter().flat_map(|noticed| self.ledger.since(noticed)).filter(is_news).take(MAX_RIVALS) {
            if let Some(transaction) = fetch(nodes, &record.txid)? {
                self.drop_paid_again(&transaction, changes);
            }
        }
        wanted.retain(|txid| !matches!(changes.sent.get(txid), Some(None)));
        Ok(())
    }

    /// Reports lost payments that are back. A replaced payment counts only when it is confirmed.
    fn report_returned(&self, states: &PaymentStates, changes: &mut ChangeSet) {
        for (txid, ended) in &self.file.state().ended {
            let is_back = match ended.replaced_by {
                Some(_) => states.confirmed.contains_key(txid),
                None => states.is_there(txid),
            };
            if !is_back {
                continue;
            }
            changes.ended.insert(*txid, None);
            match ended.replaced_by {
                _ if ended.is_dropped => changes.news.push(notice::as_warning(format_args!(
                    "your payment {txid} is back, although you have dropped it or paid again: look at `wallet history`"
                ))),
                None => changes.news.push(notice::as_note(format_args!("the lost payment {txid} is back"))),
                Some(_) => {}
            }
        }
    }

    /// Sends forgotten payments again, parents before children. A refused one may be accepted later, or never. The owner must know which, or they
    /// would pay twice, or not at all.
    fn send_again(&self, nodes: &mut Nodes, forgotten: &[Txid], seen: &ChainView<'_>, checked: &mut CheckedPayments) {
        let state = self.file.state();
        let mut alive = BTreeSet::new();
        // Lost payments, and the transactions that spent their coins.
        let mut lost: BTreeMap<Txid, Option<Txid>> = BTreeMap::new();
        let (mut accepted, mut stuck) = (Vec::new(), Vec::new());
        for txid in forgotten {
            let payment = &state.sent[txid];
            // The owner agreed to its fee when it was made.
            let sent = nodes.submit_at_any_fee(&payment.transaction);
            let may_send = !matches!(&sent, Err(NodesError::Refused { source, .. }) if source.code == FORBIDDEN);
            if sent.is_ok() {
                self.note_resent(payment, &alive, checked);
                alive.insert(*txid);
                accepted.push(&payment.transaction);
                continue;
            }
            // A payment that spends from a lost one is lost for the same reason.
            let parent = payment.transaction.inputs.iter().find_map(|input| lost.get(&input.outpoint.txid).copied());
            if parent.is_none() && sent.is_err_and(|error| error.is_unreachable()) {
                // Nobody has refused it.
                alive.insert(*txid);
                let coins = payment.transaction.inputs.iter().map(|input| (input.outpoint, *txid));
                checked.promised.extend(coins);
                notice::warning(format_args!(
                    "your payment {txid} is sent again when a node answers: do not pay it twice"
                ));
                continue;
            }
            let coins = self.coin_states(nodes, seen, &payment.transaction);
            let is_free =
                |(outpoint, coin): (&OutPoint, &CoinState)| alive.contains(&outpoint.txid) || *coin == CoinState::Free;
            if coins.iter().all(is_free) {
                alive.insert(*txid);
                checked.promised.extend(coins.keys().map(|outpoint| (*outpoint, *txid)));
                let maturity = self.params.coinbase_maturity;
                let is_immature = |coin: &OwnedCoin| {
                    let status = coin.status(seen.snapshot.height, maturity);
                    coins.contains_key(&coin.outpoint) && matches!(status, CoinStatus::Immature { .. })
                };
                let is_unsent = |parent: &&Txid| checked.promised.values().any(|unsent| unsent == *parent);
                let way_out = match coins.keys().map(|outpoint| &outpoint.txid).find(is_unsent) {
                    Some(parent) => format!("it spends from {parent}, which is not accepted either"),
                    None if seen.snapshot.coins.iter().any(is_immature) => {
                        "its mined coin must mature again first".to_owned()
                    }
                    None if !may_send => "the node lets this user only read, and another one must send it".to_owned(),
                    None if !self.account.can_sign() => "the wallet that has the words can take it back".to_owned(),
                    None => format!("`wallet cancel {txid}` takes it back"),
                };
                stuck.push((&payment.transaction, way_out));
            } else if !seen.snapshot.is_behind
                && let Ok(by) = self.report_refused(nodes, payment, (&coins, parent), seen, &mut checked.changes)
            {
                lost.insert(*txid, by);
            }
        }
        for (payment, way_out) in stuck {
            warn_of_stuck(payment, way_out, &accepted, &checked.changes);
        }
    }

    /// A node has accepted a payment again. `alive` are those that were sent before it.
    fn note_resent(&self, payment: &SentTransaction, alive: &BTreeSet<Txid>, checked: &mut CheckedPayments) {
        let txid = payment.transaction.txid();
        checked.is_resent = true;
        if self.file.state().ended.contains_key(&txid) {
            checked.changes.ended.insert(txid, None);
            // It disappears together with a payment that it spends from.
            let parent = payment.transaction.inputs.iter().find(|input| alive.contains(&input.outpoint.txid));
            let way_back = match parent {
                Some(parent) => format!("it spends from {}", parent.outpoint.txid),
                None => format!("`wallet cancel {txid}` takes it back"),
            };
            checked.changes.news.push(notice::as_note(format_args!(
                "the coins of your lost payment {txid} are back, so it was sent again; {way_back}"
            )));
        } else if payment.is_unanswered {
            let written = Written::earlier(payment.clone());
            checked.changes.merge(self.accepted(&written));
            checked.changes.news.push(self.arrived(&written));
            // While nobody had this replacement, the owner may have spent the change of the old payment.
            let sent = &self.file.state().sent;
            for child in payment.replaces.iter().flat_map(|old| descendants(sent, *old)) {
                self.report_replaced(&sent[&child], txid, Some(&payment.transaction), &mut checked.changes);
            }
        }
    }

    /// Reports why a payment cannot be sent any more. Returns the transaction that has spent its coins, if it can be found. If no node answers,
    /// the report waits for the next look: that transaction may pay the same people, and the owner must not hear that they get nothing.
    fn report_refused(
        &self,
        nodes: &mut Nodes,
        payment: &SentTransaction,
        (coins, parent): (&BTreeMap<OutPoint, CoinState>, Option<Option<Txid>>),
        seen: &ChainView<'_>,
        changes: &mut ChangeSet,
    ) -> Result<Option<Txid>, NodesError> {
        let txid = payment.transaction.txid();
        if parent.is_none() && self.is_overtaken(seen.snapshot, &payment.transaction) {
            let Some(rival) = self.rival_of(nodes, &payment.transaction.inputs)? else {
                self.report_overtaken(payment, changes);
                changes.merge(self.without(txid));
                return Ok(None);
            };
            let by = rival.txid();
            self.report_replaced(payment, by, Some(&rival), changes);
            // Remembering both lets [`plan_resending`] keep them until one is deep in the chain.
            changes.merge(ChangeSet::sent(SentTransaction::new(UnixTime::now(), rival)));
            return Ok(Some(by));
        }
        let spender = |coin: &CoinState| match coin {
            CoinState::SpentBy(by) => Some(*by),
            CoinState::Free | CoinState::Gone => None,
        };
        let by = parent.unwrap_or_else(|| coins.values().find_map(spender));
        let was_in_block = coins.keys().map(|outpoint| outpoint.txid).chain([txid]);
        match by {
            Some(by) => self.report_replaced(payment, by, fetch(nodes, &by)?.as_ref(), changes),
            None => {
                self.report_lost(payment, was_in_block.into_iter().any(|txid| seen.vanished.contains(&txid)), changes)
            }
        }
        // After this many blocks no reorganisation is expected to bring it back.
        let noticed = self.file.state().ended.get(&txid).map(|ended| ended.noticed);
        if noticed.is_some_and(|noticed| noticed.saturating_add(DEEP) <= seen.snapshot.height) {
            changes.merge(self.without(txid));
        }
        Ok(by)
    }

    /// The coins that a payment spends. For coins under policies a node must be asked, because they are in no snapshot.
    fn coin_states(
        &self,
        nodes: &mut Nodes,
        seen: &ChainView<'_>,
        transaction: &Transaction,
    ) -> BTreeMap<OutPoint, CoinState> {
        let state = |spent_by: Option<Txid>| spent_by.map_or(CoinState::Free, CoinState::SpentBy);
        let is_own = |input: &&Input| self.addresses.contains(&input.witness.policy.hash());
        let (own, others): (Vec<&Input>, Vec<&Input>) = transaction.inputs.iter().partition(is_own);
        let own = own.into_iter().map(|Input { outpoint, .. }| {
            let coin = seen.snapshot.coins.iter().find(|coin| coin.outpoint == *outpoint);
            (*outpoint, coin.map_or(CoinState::Gone, |coin| state(coin.spent_by)))
        });
        let mut coins: BTreeMap<OutPoint, CoinState> = own.collect();
        if others.is_empty() {
            return coins;
        }
        let locks = others.iter().map(|input| input.witness.policy.hash()).collect();
        let addresses = self.addresses_of(&locks);
        let found = coins_at(nodes, &addresses);
        for Input { outpoint, .. } in others {
            let coin = found.as_ref().map(|found| {
                found.utxos.iter().find(|utxo| (utxo.txid, utxo.index) == (outpoint.txid, outpoint.index))
            });
            // Without an answer the coin counts as unspent, so that the payment is kept.
            let known = coin.map_or(CoinState::Free, |coin| coin.map_or(CoinState::Gone, |coin| state(coin.spent_by)));
            coins.insert(*outpoint, known);
        }
        coins
    }

    /// The confirmed transaction that has spent a coin of these inputs.
    fn rival_of(&self, nodes: &mut Nodes, inputs: &[Input]) -> Result<Option<Transaction>, NodesError> {
        let paths = inputs.iter().filter_map(|input| self.addresses.path_of(&input.witness.policy.hash())).collect();
        find_rival(nodes, inputs, self.ledger.touching(&paths, true))
    }

    /// The transaction that pays the same addresses of this wallet and spends a coin of these inputs.
    pub(super) fn successor_of(
        &self,
        nodes: &mut Nodes,
        payment: &Transaction,
        waiting: &[Record],
    ) -> Option<Transaction> {
        let paths: BTreeSet<KeyPath> =
            payment.outputs.iter().filter_map(|output| self.addresses.path_of(&output.lock)).collect();
        let touches = |record: &&Record| record.paths.iter().any(|path| paths.contains(path));
        let waiting = waiting.iter().filter(touches).map(|record| record.txid);
        find_rival(nodes, &payment.inputs, waiting.chain(self.ledger.touching(&paths, false))).ok()?
    }

    /// Whether a payment can never be confirmed on this branch, because a block has spent one of its coins (a double spend). This is known only for
    /// coins of the wallet's own keys, not for coins under policies.
    pub(super) fn is_overtaken(&self, snapshot: &Snapshot, payment: &Transaction) -> bool {
        let txids = payment.inputs.iter().map(|input| input.outpoint.txid).chain([payment.txid()]);
        let confirmed = self.ledger.heights_of(&txids.map(|txid| (txid, ())).collect());
        let is_there = |outpoint| snapshot.coins.iter().any(|coin| coin.outpoint == outpoint);
        let is_spent = |Input { outpoint, witness }: &Input| {
            let is_own = self.addresses.contains(&witness.policy.hash());
            is_own && confirmed.contains_key(&outpoint.txid) && !is_there(*outpoint)
        };
        !confirmed.contains_key(&payment.txid()) && payment.inputs.iter().any(is_spent)
    }
}

/// Warns about a payment that was refused, although the snapshot shows its coins as free. The snapshot is older than the payments that were
/// `accepted` in the same look, and one of them may have taken the coins.
fn warn_of_stuck(payment: &Transaction, way_out: String, accepted: &[&Transaction], changes: &ChangeSet) {
    let txid = payment.txid();
    // The owner hears that it is replaced.
    if changes.ended.get(&txid).is_some_and(Option::is_some) {
        return;
    }
    let rival = accepted.iter().find(|other| spends_any(other, &payment.inputs));
    let way_out = rival.map_or(way_out, |rival| format!("your payment {} spends the same coins", rival.txid()));
    notice::warning(format_args!(
        "no node accepts your payment {txid} now, but it will be sent again: do not pay it twice; {way_out}"
    ));
}

/// The first of these transactions that spends a coin of these inputs.
fn find_rival(
    nodes: &mut Nodes,
    inputs: &[Input],
    txids: impl Iterator<Item = Txid>,
) -> Result<Option<Transaction>, NodesError> {
    for txid in txids.take(MAX_RIVALS) {
        if let Some(rival) = fetch(nodes, &txid)?.filter(|found| spends_any(found, inputs)) {
            return Ok(Some(rival));
        }
    }
    Ok(None)
}

/// Returns `None` if the node does not have the transaction, and fails if no node answers.
fn fetch(nodes: &mut Nodes, txid: &Txid) -> Result<Option<Transaction>, NodesError> {
    match nodes.raw_transaction(txid) {
        Err(error) if error.is_unreachable() => Err(error),
        fetched => Ok(fetched.ok()),
    }
}

/// The amount that each lock receives.
type Payees = BTreeMap<LockHash, Amount>;

/// Something that keeps a payment from being confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setback {
    /// This transaction takes the payment's coins, but no block has it yet.
    Cancelling(Txid),
    /// Such a transaction is in a block, or the owner has dropped the payment.
    Cancelled,
    /// A coin that it spends does not exist now. If it comes back, the wallet sends the payment again.
    Lost,
}

impl Wallet {
    /// Whether something keeps a payment from being confirmed: a transaction from `wallet cancel`, a replacement of the earlier payment whose change
    /// it spends, or a coin that is gone.
    pub fn setback_of(&self, snapshot: &Snapshot, payment: &Transaction) -> Option<Setback> {
        let ended = &self.file.state().ended;
        let own_end = ended.get(&payment.txid());
        if own_end.is_some_and(|end| end.is_dropped) || self.is_overtaken(snapshot, payment) {
            return Some(Setback::Cancelled);
        }
        if let Some(by) = snapshot.rival_of(payment) {
            return Some(Setback::Cancelling(by));
        }
        if own_end.is_some_and(|end| end.replaced_by.is_none()) {
            return Some(Setback::Lost);
        }
        // The change disappears together with the earlier payment. If it is there, the replacement has lost the race.
        let is_there = |input: &Input| snapshot.coins.iter().any(|coin| coin.outpoint == input.outpoint);
        if payment.inputs.iter().all(is_there) {
            return None;
        }
        let newer = |txid: &Txid| ended.get(txid)?.replaced_by;
        // Replacements can be replaced too. Two payments that have replaced each other would make an endless list.
        let replacements: Vec<Txid> = successors(newer(&payment.txid()), newer).take(ended.len()).collect();
        let last = *replacements.last()?;
        let confirmed = self.ledger.heights_of(&replacements.into_iter().map(|txid| (txid, ())).collect());
        Some(if confirmed.is_empty() { Setback::Cancelling(last) } else { Setback::Cancelled })
    }

    /// This wallet's payment of at least `amount` to a lock. One that was replaced counts only if there is no other.
    pub fn payment_to(&self, lock: &LockHash, amount: Amount) -> Option<&Transaction> {
        let State { sent, ended, .. } = self.file.state();
        let pays = |sent: &SentTransaction| {
            sent.transaction.outputs.iter().any(|output| output.lock == *lock && output.value >= amount)
        };
        let found = sent.iter().filter(|(_, sent)| pays(sent)).min_by_key(|(txid, _)| ended.contains_key(txid));
        found.map(|(_, sent)| &sent.transaction)
    }

    /// What to remember when `new` replaces `old`, and everything that spends from it. The old payments are kept for a while, because a miner may
    /// know only `old`, but they are not sent again.
    pub(super) fn replaced(&self, old: &Transaction, new: &Transaction) -> ChangeSet {
        let (txid, by) = (old.txid(), Some(new.txid()));
        let sent = &self.file.state().sent;
        let old = sent.get(&txid).cloned().unwrap_or_else(|| SentTransaction::new(UnixTime::now(), old.clone()));
        let mut changes = ChangeSet::default();
        changes.ended.insert(txid, Some(self.ended(&old, by)));
        for child in descendants(sent, txid) {
            changes.ended.insert(child, Some(self.ended(&sent[&child], by)));
        }
        changes.merge(self.pass_on_notes(&old.transaction, new));
        changes.merge(ChangeSet::sent(old));
        changes
    }

    /// Drops a lost payment for good, with all that spend from it: the wallet never sends it again.
    pub fn dropped(&self, txid: Txid, replaced_by: Option<Txid>) -> ChangeSet {
        let state = self.file.state();
        let mut changes = self.without(txid);
        if let Some(ended) = state.ended.get(&txid) {
            changes.ended.insert(txid, Some(EndedPayment { replaced_by, is_dropped: true, ..ended.clone() }));
        }
        for child in descendants(&state.sent, txid) {
            if let Some(ended) = state.ended.get(&child) {
                changes
                    .news
                    .push(notice::as_note(format_args!("{child} spends from {txid}, and is not sent again either")));
                changes.ended.insert(child, Some(EndedPayment { is_dropped: true, ..ended.clone() }));
            }
        }
        changes
    }

    /// Lost payments whose recipients `new` pays again. They are dropped, or they would be paid twice when a lost coin comes back.
    pub(super) fn drop_paid_again(&self, new: &Transaction, changes: &mut ChangeSet) {
        let state = self.file.state();
        let (by, payees) = (new.txid(), self.payees(new));
        let purpose_of =
            |txid: &Txid| state.purposes.iter().find(|(_, paid)| paid.txid == *txid).map(|(purpose, _)| purpose);
        // It was lost itself, and is back.
        if state.ended.contains_key(&by) {
            return;
        }
        for (txid, ended) in &state.ended {
            let is_lost = ended.replaced_by.is_none() && !ended.is_dropped;
            let Some(lost) = state.sent.get(txid).filter(|_| is_lost) else { continue };
            let old = self.payees(&lost.transaction);
            let is_for_something_else = purpose_of(txid).zip(purpose_of(&by)).is_some_and(|(old, new)| old != new);
            if is_for_something_else || !old.keys().any(|payee| payees.contains_key(payee)) {
                continue;
            }
            changes.merge(self.dropped(*txid, Some(by)));
            let missing = shortfall(&old, &payees);
            let text = format!("{by} takes the place of your lost payment {txid}, which is not sent again");
            changes.news.push(match Amount::checked_sum(missing.values().copied()).unwrap_or_default() {
                Amount::ZERO => notice::as_note(text),
                sum => {
                    let missing =
                        missing.into_iter().map(|(lock, amount)| format!("{} {amount}", self.address_to(lock)));
                    let missing = few(&missing.collect::<Vec<_>>(), MAX_NAMED);
                    notice::as_warning(format_args!(
                        "{text}: {sum} TALLY of it will not arrive. Pay the rest again: {missing}"
                    ))
                }
            });
        }
    }

    /// Forgets a payment and all that spend from it.
    pub fn without(&self, txid: Txid) -> ChangeSet {
        let family = descendants(&self.file.state().sent, txid).into_iter().chain([txid]);
        ChangeSet { sent: family.map(|txid| (txid, None)).collect(), ..ChangeSet::default() }
    }

    fn tip_height(&self) -> Height {
        self.ledger.blocks.last().map_or(Height::GENESIS, |block| block.height)
    }

    fn payees(&self, transaction: &Transaction) -> Payees {
        let policies = &self.file.state().policies;
        let is_ours = |lock: &LockHash| self.addresses.contains(lock) || policies.contains_key(lock);
        let mut payees = Payees::new();
        for output in transaction.outputs.iter().filter(|output| !is_ours(&output.lock)) {
            let sum = payees.entry(output.lock).or_default();
            *sum = sum.checked_add(output.value).unwrap_or(*sum);
        }
        payees
    }

    /// Whether anybody receives something, apart from the wallet's own addresses.
    fn pays_others(&self, transaction: &Transaction) -> bool {
        transaction.outputs.iter().any(|output| !self.addresses.contains(&output.lock))
    }

    /// Whether a payment spends from another one that is in no block.
    fn spends_unconfirmed(&self, transaction: &Transaction) -> bool {
        let parents: BTreeMap<Txid, ()> = transaction.inputs.iter().map(|input| (input.outpoint.txid, ())).collect();
        self.ledger.heights_of(&parents).len() < parents.len()
    }

    pub(super) fn ended(&self, sent: &SentTransaction, replaced_by: Option<Txid>) -> EndedPayment {
        let is_own = |lock: &LockHash| self.addresses.contains(lock);
        // From one of its own addresses to another, the wallet receives nothing. From a policy it does.
        let spends_own = sent.transaction.inputs.iter().any(|input| is_own(&input.witness.policy.hash()));
        let received = sent.transaction.outputs.iter().filter(|output| !spends_own && is_own(&output.lock));
        EndedPayment {
            time: sent.time,
            received: Amount::checked_sum(received.map(|output| output.value)).unwrap_or_default(),
            paid: Amount::checked_sum(self.payees(&sent.transaction).into_values()).unwrap_or_default(),
            noticed: self.tip_height(),
            replaced_by,
            is_reorganised: false,
            is_dropped: false,
        }
    }

    /// Warns once about a payment of this wallet whose coins another transaction has spent (a double spend).
    pub(super) fn report_replaced(
        &self,
        old: &SentTransaction,
        by: Txid,
        new: Option<&Transaction>,
        changes: &mut ChangeSet,
    ) {
        let txid = old.transaction.txid();
        if self.file.state().ended.contains_key(&txid) {
            return;
        }
        let ended = self.ended(old, Some(by));
        let pays_others = self.pays_others(&old.transaction);
        let difference = match new {
            Some(new) => difference(&self.payees(&old.transaction), &self.payees(new)),
            None if ended.paid > Amount::ZERO => format!(": {} TALLY will not arrive", ended.paid),
            None => String::new(),
        };
        // Also if it was a cancellation, and the payment was made after all.
        let may_pay_again = pays_others || new.is_some_and(|new| self.pays_others(new));
        let before = if may_pay_again { " before you pay again" } else { "" };
        changes.news.push(notice::as_warning(format_args!(
            "your payment {txid} has lost its coins to another transaction, {by}{difference}; look at `wallet history`{before}"
        )));
        if let Some(new) = new {
            changes.merge(self.pass_on_notes(&old.transaction, new));
        }
        changes.ended.insert(txid, Some(ended));
    }

    /// Warns once about a payment whose coin a block has spent, in a transaction that the node cannot show. The wallet forgets such a payment.
    fn report_overtaken(&self, old: &SentTransaction, changes: &mut ChangeSet) {
        let txid = old.transaction.txid();
        if !self.file.state().ended.contains_key(&txid) {
            changes.news.push(notice::as_warning(format_args!(
                "your payment {txid} is lost: another transaction has spent its coins, and may have paid the same people. Look at `wallet history` \
                 before you pay again"
            )));
            changes.ended.insert(txid, Some(self.ended(old, None)));
        }
    }

    /// Warns once about a payment that spends a coin which no longer exists.
    pub(super) fn report_lost(&self, old: &SentTransaction, is_reorganised: bool, changes: &mut ChangeSet) {
        let txid = old.transaction.txid();
        if self.file.state().ended.contains_key(&txid) {
            return;
        }
        let ended = EndedPayment { is_reorganised, ..self.ended(old, None) };
        let why = match is_reorganised {
            true => "a reorganisation took it, or a coin that it spends, out of the chain",
            false => "a coin that it spends does not exist any more",
        };
        let (amount, pays_others) = (ended.paid.max(ended.received), self.pays_others(&old.transaction));
        if pays_others || amount > Amount::ZERO {
            let missing =
                if amount > Amount::ZERO { format!("; {amount} TALLY will not arrive") } else { String::new() };
            let again = if pays_others { " before you pay again" } else { "" };
            changes.news.push(notice::as_warning(format_args!(
                "your payment {txid} is lost: {why}{missing}. If the coin comes back, the payment is sent again: drop it with \
                 `wallet cancel {txid}`{again}"
            )));
        } else {
            // Usually `wallet speed-up` made it for a payment from others, who have raised the fee themselves.
            let why = match !is_reorganised && self.spends_unconfirmed(&old.transaction) {
                true => "the payment that it spends was replaced or dropped",
                false => why,
            };
            let text = format_args!("your payment {txid} to yourself is gone: {why}; look at `wallet balance`");
            changes.news.push(notice::as_note(text));
        }
        changes.ended.insert(txid, Some(ended));
    }

    /// Warns once about a payment that a reorganisation took out of the chain, and that the wallet cannot send again. `other` is a payment to the same
    /// address, which may take its place.
    pub(super) fn report_vanished(&self, record: &Record, other: Option<Txid>, changes: &mut ChangeSet) {
        if self.file.state().ended.contains_key(&record.txid) {
            return;
        }
        let received = record.received.checked_sub(record.spent).unwrap_or_default();
        let spent = record.spent.checked_sub(record.received).unwrap_or_default();
        let paid = spent.checked_sub(record.fee).unwrap_or_default();
        let (txid, amount) = (record.txid, received.max(paid));
        let other =
            other.map(|other| format!(". {other} pays the same address, perhaps in its place")).unwrap_or_default();
        changes.news.push(notice::as_warning(format_args!(
            "the payment {txid} of {amount} TALLY is lost: a reorganisation took it out of the chain{other}; look at `wallet history`"
        )));
        let (time, noticed) = (record.time, self.tip_height());
        let ended =
            EndedPayment { time, received, paid, noticed, replaced_by: None, is_reorganised: true, is_dropped: false };
        changes.ended.insert(txid, Some(ended));
    }

    /// Tells the owner that a payment whose answer was missing has reached a node.
    fn arrived(&self, written: &Written) -> String {
        let (txid, payment) = (written.transaction().txid(), self.ended(written.payment(), None));
        let what = if payment.paid > Amount::ZERO { format!(" of {} TALLY", payment.paid) } else { String::new() };
        let instead = match written.payment().replaces.as_slice() {
            [] => String::new(),
            old => format!(". It replaces {}", list(old)),
        };
        notice::as_note(format_args!(
            "your payment {txid}{what} had no answer, but a node has it: do not pay it again{instead}"
        ))
    }

    /// Inserts the payments that no node has into the history: first those that will be sent again, and in the order of their times those that are gone.
    pub(super) fn add_absent(&self, snapshot: &mut Snapshot) {
        let mut state = self.file.state().clone();
        state.apply(&snapshot.changes);
        let is_there: BTreeSet<Txid> = snapshot.history.iter().map(|entry| entry.txid).collect();
        let gone = state.ended.iter().filter(|(txid, _)| !is_there.contains(txid));
        let mut gone: Vec<Entry> = gone.map(|(txid, ended)| ended_entry(*txid, ended)).collect();
        gone.sort_by_key(|entry| Reverse(entry.time));
        let is_promised = |txid: &Txid| snapshot.promised.values().any(|promised| promised == txid);
        let unsent = state.sent.iter().filter(|(txid, _)| is_promised(txid) && !is_there.contains(txid));
        let unsent = unsent.filter(|(txid, _)| !state.ended.contains_key(txid)).map(|(txid, sent)| {
            let payment = self.ended(sent, None);
            let net = Net::new(payment.received, payment.paid);
            Entry { ended: None, is_unsent: true, net, ..ended_entry(*txid, &payment) }
        });
        snapshot.history.splice(..0, unsent);
        let mut gone = gone.into_iter().peekable();
        for entry in std::mem::take(&mut snapshot.history) {
            let is_newer = |ended: &Entry| entry.height.is_some() && ended.time >= entry.time;
            while let Some(ended) = gone.next_if(is_newer) {
                snapshot.history.push(ended);
            }
            snapshot.history.push(entry);
        }
        snapshot.history.extend(gone);
    }
}

/// What each recipient of `old` does not get from `new`.
fn shortfall(old: &Payees, new: &Payees) -> Payees {
    let missing = |(lock, amount): (&LockHash, &Amount)| {
        let missing = amount.checked_sub(new.get(lock).copied().unwrap_or_default())?;
        (missing > Amount::ZERO).then_some((*lock, missing))
    };
    old.iter().filter_map(missing).collect()
}

fn difference(old: &Payees, new: &Payees) -> String {
    let missing =
        |from: &Payees, to: &Payees| Amount::checked_sum(shortfall(from, to).into_values()).unwrap_or_default();
    match (missing(old, new), missing(new, old)) {
        (Amount::ZERO, Amount::ZERO) => ", which pays the same".to_owned(),
        (Amount::ZERO, more) => format!(", which pays {more} TALLY more to others"),
        (less, _) => format!(": {less} TALLY will not arrive"),
    }
}

fn ended_entry(txid: Txid, ended: &EndedPayment) -> Entry {
    let reason = if ended.replaced_by.is_some() { EndReason::Replaced } else { EndReason::Lost };
    let net = Net::new(ended.received, ended.paid);
    Entry {
        txid,
        height: None,
        time: ended.time,
        net: Net::new(Amount::ZERO, Amount::ZERO),
        fee: Amount::ZERO,
        confirmations: 0,
        ended: Some(Ending { reason, by: ended.replaced_by, net, is_reorganised: ended.is_reorganised }),
        is_unsent: false,
        is_ours: ended.paid > Amount::ZERO,
        paths: Vec::new(),
    }
}

/// No reorganisation is expected to be deeper than this.
pub const DEEP: u32 = 100;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PaymentStates {
    pub tip: Height,
    pub confirmed: BTreeMap<Txid, Height>,
    /// In the mempool.
    pub waiting: BTreeSet<Txid>,
    /// Payments about which no node answers now, or that another process is sending. They are left alone.
    pub unknown: BTreeSet<Txid>,
}

impl PaymentStates {
    /// Whether a payment is in the chain or in the mempool.
    pub fn is_there(&self, txid: &Txid) -> bool {
        self.confirmed.contains_key(txid) || self.waiting.contains(txid)
    }

    fn is_deep(&self, txid: &Txid) -> bool {
        self.confirmed.get(txid).is_some_and(|height| height.saturating_add(DEEP) <= self.tip)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResendPlan {
    /// Payments that nodes have forgotten, parents before children.
    pub resend: Vec<Txid>,
    pub forget: Vec<Txid>,
    /// Payments that a double spend has made impossible, each with the transaction that spends the same coin, or a coin of its parent.
    pub replaced: BTreeMap<Txid, Txid>,
}

struct Spenders(BTreeMap<OutPoint, Vec<Txid>>);

impl Spenders {
    fn of(sent: &BTreeMap<Txid, SentTransaction>) -> Spenders {
        let mut spenders: BTreeMap<OutPoint, Vec<Txid>> = BTreeMap::new();
        for (txid, payment) in sent {
            for input in &payment.transaction.inputs {
                spenders.entry(input.outpoint).or_default().push(*txid);
            }
        }
        Spenders(spenders)
    }

    /// Other payments that spend a coin of this one (double spends).
    fn rivals<'a>(&'a self, payment: &'a Transaction, txid: &'a Txid) -> impl Iterator<Item = &'a Txid> {
        let spenders = payment.inputs.iter().filter_map(|input| self.0.get(&input.outpoint));
        spenders.flatten().filter(move |other| *other != txid)
    }

    /// All payments that directly or indirectly spend from this one.
    fn descendants(&self, txid: Txid) -> Vec<Txid> {
        let (mut found, mut open) = (BTreeSet::new(), vec![txid]);
        while let Some(txid) = open.pop() {
            let outputs = OutPoint { txid, index: 0 }..=OutPoint { txid, index: u32::MAX };
            let children = self.0.range(outputs).flat_map(|(_, spenders)| spenders);
            open.extend(children.filter(|child| found.insert(**child)));
        }
        found.into_iter().collect()
    }
}

/// Decides about each payment of `sent`.
///
/// A payment that is neither in the chain nor in the mempool was forgotten, unless another one has replaced it by spending one of its coins. Then it
/// is kept as long as the other one is not deep in the chain, because a reorganisation could reverse their order. The same holds for payments that
/// spend from it.
pub fn plan_resending(sent: &BTreeMap<Txid, SentTransaction>, states: &PaymentStates) -> ResendPlan {
    let spenders = Spenders::of(sent);
    let (mut resend, mut forget, mut replaced) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    for (txid, payment) in sent {
        if states.is_deep(txid) {
            forget.insert(*txid);
        }
        if states.is_there(txid) || states.unknown.contains(txid) {
            continue;
        }
        let Some(rival) = spenders.rivals(&payment.transaction, txid).find(|rival| states.is_there(rival)) else {
            resend.push(*txid);
            continue;
        };
        let family = || spenders.descendants(*txid).into_iter().chain([*txid]);
        replaced.extend(family().map(|member| (member, *rival)));
        if states.is_deep(rival) {
            forget.extend(family());
        }
    }
    resend.retain(|txid| !replaced.contains_key(txid));
    let resend: BTreeMap<Txid, &Transaction> = resend.iter().map(|txid| (*txid, &sent[txid].transaction)).collect();
    ResendPlan { resend: parents_first(&resend), forget: forget.into_iter().collect(), replaced }
}

/// All payments that directly or indirectly spend from this one: without it they are impossible.
pub fn descendants(sent: &BTreeMap<Txid, SentTransaction>, txid: Txid) -> Vec<Txid> {
    Spenders::of(sent).descendants(txid)
}

#[cfg(test)]
mod tests;
