//! Speed: everything that makes connecting blocks fast. Nothing here changes a result. To learn how a block is
//! connected, read `connect` first.
//!
//! Checking signatures takes most of the time. `Chain::activate` enters here, with `connect_toward`. What the mempool
//! has checked, or what the operator vouches for, is not checked again ([`VerifiedCache`]).
//!
//! **On all processors**, for several blocks at once. Every verdict depends on its own transaction and its own coins
//! alone, and of several errors the first in the order of the chain counts. In the meantime one thread connects block
//! after block, as if every witness were good. When the verdicts are there, the good blocks are committed. From the
//! first bad one on, the coins are put back. Until then nothing else has changed, and nothing has left for the store.
//!
//! **A few at a time** ([`Ahead`]). A node that checked thousands of witnesses in one go would not answer for a tenth
//! of a second, in which its peers wait for the transactions of that very block. If the whole block is good, connecting
//! it on the same tip takes over what was found. If anything is odd, connecting it finds out what is wrong.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rayon::Scope;
use rayon::iter::ParallelIterator;
use rayon::slice::ParallelSlice;
use tally_consensus::error::RuleError;
use tally_consensus::inputs::{InputContext, check_witnesses};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Wtxid};
use tally_primitives::spending::Verify;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, Transaction};
use tally_primitives::units::Height;

use crate::chain::connect::{Connected, check_witnesses_at, coin_operations, spent_at};
use crate::chain::ids::{BlockIds, IdMap};
use crate::chain::index::EntryId;
use crate::chain::signatures::Verifier;
use crate::chain::store::{BlockStatus, BlockUndo, CoinChanges, MAX_COIN_OPERATIONS, StoreError};
use crate::chain::{Chain, ChainError, Rejection};

/// Most verdicts kept (about 150 bytes each).
const MAX_VERIFIED: usize = 40_000;

#[derive(Debug)]
struct Verdict {
    /// Policies only ask for heights *from* which they hold, so witnesses that are good at one are good above it.
    from: Height,
    /// The heights of the coins, in the order of the inputs. The wtxid commits to everything else about them. But a
    /// reorganisation may confirm the same output at another height, where a relative time lock ends later.
    coins: Box<[Height]>,
}

impl Verdict {
    fn is_about(&self, spent: &[Coin]) -> bool {
        self.coins.iter().copied().eq(spent.iter().map(|coin| coin.height))
    }
}

/// Good verdicts of libsecp256k1, the latest [`MAX_VERIFIED`] of them.
#[derive(Debug, Default)]
pub struct VerifiedCache {
    good: IdMap<Wtxid, Verdict>,
    order: VecDeque<Wtxid>,
}

impl VerifiedCache {
    /// Whether a transaction that spends these coins is known to have good witnesses in a block at `height`.
    pub fn is_good(&self, wtxid: &Wtxid, spent: &[Coin], height: Height) -> bool {
        self.good.get(wtxid).is_some_and(|verdict| height >= verdict.from && verdict.is_about(spent))
    }

    pub fn insert(&mut self, wtxid: Wtxid, spent: &[Coin], height: Height) {
        match self.good.get_mut(&wtxid) {
            Some(verdict) if verdict.is_about(spent) => verdict.from = height.min(verdict.from),
            known => {
                let is_new = known.is_none();
                let coins = spent.iter().map(|coin| coin.height).collect();
                self.good.insert(wtxid, Verdict { from: height, coins });
                if is_new {
                    self.order.push_back(wtxid);
                }
            }
        }
        while self.order.len() > MAX_VERIFIED {
            if let Some(oldest) = self.order.pop_front() {
                self.good.remove(&oldest);
            }
        }
    }
}

impl Chain {
    /// IN-04 to IN-07 of a transaction, unless they are known to hold. The verdict is remembered for its block.
    pub fn verify_witnesses(
        &self,
        transaction: &Transaction,
        wtxid: &Wtxid,
        spent: &[Coin],
        height: Height,
    ) -> Result<(), RuleError> {
        if self.is_verified(wtxid, spent, height) {
            return Ok(());
        }
        check_witnesses(transaction, spent, &self.input_context(height))?;
        self.note_good_witnesses(*wtxid, spent, height);
        Ok(())
    }

    pub(crate) fn is_verified(&self, wtxid: &Wtxid, spent: &[Coin], height: Height) -> bool {
        self.verified().is_good(wtxid, spent, height)
    }

    /// Remembers that witnesses are good for these coins at this height and above.
    pub(crate) fn note_good_witnesses(&self, wtxid: Wtxid, spent: &[Coin], height: Height) {
        self.verified().insert(wtxid, spent, height);
    }

    pub fn unchecked_places(&self, ids: &BlockIds, undo: &BlockUndo, height: Height) -> Vec<usize> {
        let verified = self.verified();
        let is_unchecked = |(place, wtxid): &(usize, &Wtxid)| !verified.is_good(wtxid, spent_at(undo, *place), height);
        // The coinbase spends nothing.
        ids.wtxids.iter().enumerate().skip(1).filter(is_unchecked).map(|(place, _)| place).collect()
    }

    /// Skips the witnesses of this block and of those below it: the operator vouches for them, and for nothing else.
    pub fn assume_valid(&mut self, hash: BlockHash) {
        self.assumed_valid = Some(hash);
    }

    pub fn is_assumed_valid(&self, id: EntryId) -> bool {
        let vouched = self.assumed_valid.and_then(|hash| self.index.find(&hash));
        vouched.is_some_and(|vouched| self.index.ancestor(vouched, self.index.get(id).height) == Some(id))
    }

    fn verified(&self) -> MutexGuard<'_, VerifiedCache> {
        lock(&self.verified)
    }
}

/// Inputs of a batch. The more there are, the less each signature costs. So a batch spans blocks, and is as large as it
/// can be while every processor has one. The largest takes about 6 MB while it is verified.
const MIN_BATCH_INPUTS: usize = 512;
const MAX_BATCH_INPUTS: usize = 6_144;

/// Inputs that are collected before their batches begin, unless the window ends first.
const COLLECTED_INPUTS: usize = 5_000;

/// Inputs that a thread gets at a time without batches. Small parts keep all processors busy to the end.
const PART_INPUTS: usize = 64;

/// Fewer inputs are checked on the spot: a block whose payments are known, or a small one.
const PARALLEL_FROM: usize = 16;

/// Fewer transactions are not worth being handed to another thread while somebody waits for them.
const MIN_TRANSACTIONS: usize = 8;

#[derive(Debug)]
pub struct Unchecked {
    pub block: Arc<Block>,
    pub undo: Arc<BlockUndo>,
    pub places: Vec<usize>,
    pub context: InputContext,
}

impl Unchecked {
    pub fn inputs(&self) -> usize {
        self.inputs_at(&self.places)
    }

    fn inputs_at(&self, places: &[usize]) -> usize {
        places.iter().map(|place| spent_at(&self.undo, *place).len()).sum()
    }

    fn check(&self, places: &[usize], verify: &mut Verify<'_>) -> Result<(), (usize, RuleError)> {
        check_witnesses_at(places, &self.block, &self.undo, &self.context, verify)
    }

    /// Checks some transactions while the caller waits: on all processors, if they are many. `None` if one is bad.
    pub fn check_now(&self, places: &[usize]) -> Option<()> {
        let share = places.len().div_ceil(rayon::current_num_threads()).max(MIN_TRANSACTIONS);
        places.par_chunks(share).try_for_each(|places| self.check(places, &mut Verify::Now).ok())
    }

    /// Splits the places into parts of about this many inputs.
    pub fn parts(&self, part_inputs: usize) -> Vec<Vec<usize>> {
        group_by_inputs(self.places.iter().copied(), |place| spent_at(&self.undo, *place).len(), part_inputs)
    }
}

/// A few transactions of the `number`th block of a window.
struct Part {
    number: usize,
    unchecked: Arc<Unchecked>,
    places: Vec<usize>,
}

impl Part {
    fn all_of(number: usize, unchecked: Unchecked) -> Vec<Part> {
        let unchecked = Arc::new(unchecked);
        let part = |places| Part { number, unchecked: Arc::clone(&unchecked), places };
        unchecked.parts(PART_INPUTS).into_iter().map(part).collect()
    }

    fn inputs(&self) -> usize {
        self.unchecked.inputs_at(&self.places)
    }

    fn check(&self, verify: &mut Verify<'_>) -> Result<(), BadWitness> {
        let verdict = self.unchecked.check(&self.places, verify);
        verdict.map_err(|(place, error)| BadWitness { number: self.number, place, error })
    }
}

/// Parts of several blocks that wait for their batches, in the order of the chain.
#[derive(Default)]
struct Collected {
    parts: Vec<Part>,
    inputs: usize,
}

impl Collected {
    fn add(&mut self, parts: Vec<Part>) {
        self.inputs += parts.iter().map(Part::inputs).sum::<usize>();
        self.parts.extend(parts);
    }

    /// While inputs are collected, only the connecting thread and the store work. That is enough for two processors.
    /// More would lose more by waiting than larger batches save.
    fn is_enough_for(&self, threads: usize) -> bool {
        self.inputs >= if threads <= 2 { COLLECTED_INPUTS } else { MIN_BATCH_INPUTS }
    }

    /// Divides everything evenly among the threads.
    fn take_batches(&mut self, threads: usize) -> Vec<Vec<Part>> {
        let Collected { parts, inputs } = std::mem::take(self);
        let share = inputs.div_ceil(threads).clamp(MIN_BATCH_INPUTS, MAX_BATCH_INPUTS);
        group_by_inputs(parts, Part::inputs, share)
    }
}

/// Splits items into consecutive groups. Each but the last has just reached `group_inputs`.
fn group_by_inputs<T>(
    items: impl IntoIterator<Item = T>,
    inputs_of: impl Fn(&T) -> usize,
    group_inputs: usize,
) -> Vec<Vec<T>> {
    let mut groups = Vec::new();
    let mut group = Vec::new();
    let mut inputs = 0;
    for item in items {
        inputs += inputs_of(&item);
        group.push(item);
        if inputs >= group_inputs {
            groups.push(std::mem::take(&mut group));
            inputs = 0;
        }
    }
    if !group.is_empty() {
        groups.push(group);
    }
    groups
}

#[derive(Debug, PartialEq)]
struct BadWitness {
    /// Of the block in its window.
    number: usize,
    /// Of the transaction in its block.
    place: usize,
    error: RuleError,
}

/// The first error of several blocks.
#[derive(Debug, Default)]
pub struct Verdicts {
    first: Mutex<Option<BadWitness>>,
}

impl Verdicts {
    /// Has each part checked by libsecp256k1.
    fn check_singly<'scope>(&'scope self, scope: &Scope<'scope>, parts: Vec<Part>) {
        for part in parts {
            self.start(scope, vec![part], None);
        }
    }

    fn check_batches<'scope>(&'scope self, scope: &Scope<'scope>, batches: Vec<Vec<Part>>, verifier: &'scope Verifier) {
        for batch in batches {
            self.start(scope, batch, Some(verifier));
        }
    }

    /// Checks on another thread, or here if the inputs are few.
    fn start<'scope>(&'scope self, scope: &Scope<'scope>, parts: Vec<Part>, verifier: Option<&'scope Verifier>) {
        if parts.iter().map(Part::inputs).sum::<usize>() < PARALLEL_FROM {
            self.check(&parts, verifier);
        } else {
            scope.spawn(move |_| self.check(&parts, verifier));
        }
    }

    fn check(&self, parts: &[Part], verifier: Option<&Verifier>) {
        if parts.first().is_none_or(|first| self.has_error_before(first)) {
            return;
        }

        let check_all = |verify: &mut Verify<'_>| parts.iter().try_for_each(|part| part.check(verify));
        let verdict = match verifier {
            Some(verifier) => verifier.run(check_all),
            None => check_all(&mut Verify::Now),
        };
        if let Err(bad) = verdict {
            self.note(bad);
        }
    }

    /// Whether an earlier error is known, after which this part and later ones do not matter.
    fn has_error_before(&self, part: &Part) -> bool {
        let place = part.places.first().copied().unwrap_or(0);
        lock(&self.first).as_ref().is_some_and(|first| (first.number, first.place) < (part.number, place))
    }

    fn note(&self, bad: BadWitness) {
        let mut first = lock(&self.first);
        if first.as_ref().is_none_or(|first| (bad.number, bad.place) < (first.number, first.place)) {
            *first = Some(bad);
        }
    }

    pub fn is_bad(&self) -> bool {
        lock(&self.first).is_some()
    }

    pub fn into_first(self) -> Option<(usize, RuleError)> {
        let first = self.first.into_inner().unwrap_or_else(PoisonError::into_inner);
        first.map(|bad| (bad.number, bad.error))
    }
}

#[derive(Debug)]
pub struct Ahead {
    block: EntryId,
    /// The block below it, by whose coins it is judged.
    tip: EntryId,
    ids: Arc<BlockIds>,
    connected: Connected,
    unchecked: Unchecked,
    /// Places in `unchecked` that are still to be looked at, a few together.
    parts: Vec<Vec<usize>>,
}

impl Chain {
    /// Checks about `inputs` witnesses of the block that is to be connected next. True while there are more: then call
    /// it again before [`Chain::activate`], which would check all the rest at once.
    pub fn verify_ahead(&mut self, inputs: usize) -> bool {
        let (next, tip) = (self.next_to_verify(), self.tip_id());
        let known = self.ahead.take().filter(|ahead| Some(ahead.block) == next && ahead.tip == tip);
        let ahead = known.or_else(|| self.look_ahead(next?, inputs));
        self.ahead = ahead.and_then(|ahead| self.verify_part(ahead));
        self.ahead.as_ref().is_some_and(|ahead| !ahead.parts.is_empty())
    }

    /// What connecting this block does to the coins, if all of it is known to be good on the tip as it is.
    pub(super) fn take_ahead(&mut self, id: EntryId) -> Option<Connected> {
        let tip = self.tip_id();
        let ahead = self.ahead.take()?;
        (ahead.parts.is_empty() && ahead.block == id && ahead.tip == tip).then_some(ahead.connected)
    }

    fn look_ahead(&self, id: EntryId, inputs: usize) -> Option<Ahead> {
        let (hash, height) = (self.index.get(id).hash, self.index.get(id).height);
        let block = self.block(&hash).ok()??;
        let ids = self.block_ids(&hash, &block);
        let connected = self.connect_block(&block, &ids, height, self.look_below(&block).ok()?).ok()?;
        let places = self.unchecked_places(&ids, &connected.undo, height);
        let undo = connected.undo.clone();
        let unchecked = Unchecked { block, undo, places, context: self.input_context(height) };
        let parts = unchecked.parts(inputs);
        Some(Ahead { block: id, tip: self.tip_id(), ids, connected, unchecked, parts })
    }

    /// Checks the next few witnesses; `None` if one of them is bad.
    fn verify_part(&self, mut ahead: Ahead) -> Option<Ahead> {
        let Some(part) = ahead.parts.pop() else {
            return Some(ahead);
        };
        ahead.unchecked.check_now(&part)?;
        // Should another block come first, these witnesses need not be checked again.
        for place in part {
            if let Some(wtxid) = ahead.ids.wtxids.get(place) {
                let spent = spent_at(&ahead.unchecked.undo, place);
                self.note_good_witnesses(*wtxid, spent, ahead.unchecked.context.height);
            }
        }
        Some(ahead)
    }
}

/// Inputs to verify after which the window is full: enough to keep many processors busy, few enough to put back.
const WINDOW_INPUTS: usize = 10_000;

#[derive(Default)]
struct Window {
    steps: Vec<Step>,
    /// Inputs whose witnesses are being checked.
    inputs: usize,
}

/// A block whose coins have moved, and whose witnesses are being checked.
struct Step {
    id: EntryId,
    changes: CoinChanges,
    undo: Arc<BlockUndo>,
    ids: Arc<BlockIds>,
    operations: usize,
}

enum ConnectError {
    Rule(RuleError),
    /// The store does not have the body that it said it had.
    BodyLost,
    /// The store failed: nothing is known about the block.
    Chain(ChainError),
}

impl From<ChainError> for ConnectError {
    fn from(error: ChainError) -> Self {
        Self::Chain(error)
    }
}

impl Chain {
    /// Connects the blocks between the tip and `target`, as many as go together. Returns the number of coin operations.
    ///
    /// Only blocks that stay are counted, and the bad one as a single operation. How far the window got before somebody
    /// noticed the bad block depends on the threads, and two runs of a node must not differ by that.
    pub fn connect_toward(&mut self, target: EntryId, rejected: &mut Vec<Rejection>) -> Result<usize, ChainError> {
        self.resume_batches_if_behind();

        let verdicts = Verdicts::default();
        let mut window = Window::default();
        let mut fault = None;
        let verifier = Arc::clone(&self.verifier);
        let threads = rayon::current_num_threads();
        rayon::in_place_scope(|scope| {
            let mut collected = Collected::default();
            while fault.is_none()
                && !verdicts.is_bad()
                && let Some(id) = self.next_in_window(&window, target)
            {
                match self.connect_next(id, &window) {
                    Ok(Some((step, unchecked))) => {
                        window.inputs += unchecked.inputs();
                        let parts = Part::all_of(window.steps.len(), unchecked);
                        if self.may_batch(id) {
                            collected.add(parts);
                        } else {
                            verdicts.check_singly(scope, parts);
                        }
                        window.steps.push(step);
                    }
                    Ok(None) => break,
                    Err(error) => fault = Some((id, error)),
                }
                if collected.is_enough_for(threads) {
                    verdicts.check_batches(scope, collected.take_batches(threads), &verifier);
                }
            }
            // Also after a fault: one of these blocks may be bad too, and comes first.
            verdicts.check_batches(scope, collected.take_batches(threads), &verifier);
        });

        let mut steps = window.steps;
        if let Some((first_bad, error)) = verdicts.into_first() {
            fault = steps.get(first_bad).map(|step| (step.id, ConnectError::Rule(error)));
            for step in steps.drain(first_bad..).rev() {
                self.coins.revert(&step.changes);
            }
        }
        let mut operations: usize = steps.iter().map(|step| step.operations).sum();
        for step in steps {
            self.make_tip(step.id, step.undo, step.ids);
        }
        if let Some((id, error)) = fault {
            self.cannot_connect(id, error, rejected)?;
            operations += 1;
        }

        // A bad block may have taken the best header with it, so this comes last.
        self.pause_batches_if_caught_up();
        Ok(operations)
    }

    /// The block above those of the window; `None` if the window ends here.
    fn next_in_window(&self, window: &Window, target: EntryId) -> Option<EntryId> {
        let below = window.steps.last().map_or(self.tip_id(), |step| step.id);
        let height = self.index.get(below).height.next();
        let is_full = window.inputs >= WINDOW_INPUTS || height > self.index.get(target).height;
        // Thousands of blocks that spend little go together: a node that is to stop does not wait for them.
        let is_held = !window.steps.is_empty() && self.is_held.load(Ordering::Relaxed);
        if is_full || is_held { None } else { self.index.ancestor(target, height) }
    }

    /// Moves the coins of one more block. `None`: with this block, too much would wait to be stored.
    fn connect_next(&mut self, id: EntryId, window: &Window) -> Result<Option<(Step, Unchecked)>, ConnectError> {
        let entry = self.index.get(id);
        let (hash, height, is_new) = (entry.hash, entry.height, entry.status < BlockStatus::Connected);
        let block = self.stored_body(id)?;
        let operations = coin_operations(&block);
        if window.steps.is_empty() {
            self.make_room(operations);
        } else if self.coins.dirty_len() + operations > MAX_COIN_OPERATIONS {
            // Making room would hand the blocks below to the store, and nobody knows yet whether they are good.
            return Ok(None);
        }
        let ids = self.block_ids(&hash, &block);
        let ahead = if window.steps.is_empty() { self.take_ahead(id) } else { None };
        let is_checked = ahead.is_some() || !is_new || self.is_assumed_valid(id);
        let connected = match ahead {
            Some(connected) => Ok(connected),
            None => self.connect_block(&block, &ids, height, self.look_below(&block)?),
        };
        let Connected { changes, undo } = connected.map_err(|error| {
            if is_new || error.rule_id().change().is_some() {
                // An older version may have connected a block that a newer rule forbids.
                return ConnectError::Rule(error);
            }
            // The block was valid once, so the store is wrong.
            ConnectError::Chain(ChainError::no_longer_valid(hash, &error))
        })?;
        self.coins.apply(&changes);
        let places = if is_checked { Vec::new() } else { self.unchecked_places(&ids, &undo, height) };
        let unchecked = Unchecked { block, undo: Arc::clone(&undo), places, context: self.input_context(height) };
        Ok(Some((Step { id, changes, undo, ids, operations }, unchecked)))
    }

    fn stored_body(&self, id: EntryId) -> Result<Arc<Block>, ConnectError> {
        match self.block(&self.index.get(id).hash) {
            Ok(Some(block)) => Ok(block),
            Ok(None) | Err(ChainError::Store(StoreError::Damaged { .. })) => Err(ConnectError::BodyLost),
            Err(error) => Err(ConnectError::Chain(error)),
        }
    }

    fn cannot_connect(
        &mut self,
        id: EntryId,
        error: ConnectError,
        rejected: &mut Vec<Rejection>,
    ) -> Result<(), ChainError> {
        match error {
            ConnectError::Rule(error) => {
                self.audit_before_blaming()?;
                rejected.push(Rejection { hash: self.index.get(id).hash, error });
                self.mark_invalid(id);
            }
            ConnectError::BodyLost => self.forget_body(id),
            ConnectError::Chain(error) => return Err(error),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
