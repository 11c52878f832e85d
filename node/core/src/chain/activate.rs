//! Moving to the best chain: the valid one with the most work. [`Chain::step`] shows the whole way.
//!
//! Usually the new block is on top of the tip, and one step connects it. If another branch has more work, the chain makes
//! a **reorganisation**: some steps disconnect blocks down to the fork, and the next ones connect the better branch.
//!
//! Everything is consistent between two steps. So a reorganisation of any depth needs little memory, and the node can do
//! other things in between.

use tally_consensus::error::RuleError;

use crate::chain::connect::{coin_operations, connect_block, disconnect_block};
use crate::chain::error::{ConnectError, StoreFault};
use crate::chain::index::EntryId;
use crate::chain::store::BlockStatus;
use crate::chain::window::{LoadedBlock, PendingBlock, Window};
use crate::chain::witnesses::Ahead;
use crate::chain::{Chain, ChainError, Rejection};

/// What the steps of one activation have done.
#[derive(Default)]
pub(super) struct Progress {
    /// The coins that the committed and the disconnected blocks spend and make, and one for each block that fails.
    pub operations: usize,
    pub rejected: Vec<Rejection>,
}

impl Chain {
    /// Takes one step toward the best branch. A step either disconnects the tip, or connects as many blocks as fit
    /// into a [`Window`]. [`Chain::activate`] repeats it until no branch is better than the tip; on a long way it pauses,
    /// and the node calls it again. All of this happens in memory: [`Chain::take_changes`] hands it to the store later.
    ///
    /// No code undoes a reorganisation that meets a bad block. The next step simply chooses again. If the old branch is
    /// the best one without the bad block, the same steps lead back to it.
    pub(super) fn step(&mut self, progress: &mut Progress) -> Result<(), StoreFault> {
        // Choose the branch with the most work, among those whose blocks are all here and not marked invalid. Of two equal
        // ones, the one whose blocks were all here first wins. If that is the active chain, the tip stays.
        let tip = self.tip_id();
        let Some(best) = self.candidates.best(&self.index, tip) else {
            return Ok(());
        };

        // Disconnect the tip if that branch forks below it.
        if !self.index.leads_to(tip, best) {
            progress.operations += self.disconnect_tip()?;
            return Ok(());
        }

        // Load the next blocks of the branch, and connect each to the UTXO set by the rules about coins. A block that
        // breaks one changes nothing, and ends the loop. The tip does not move yet.
        let mut window = Window::new(self.witnesses.begin_checks(&self.index, tip));
        let mut outcome = Ok(());
        while outcome.is_ok()
            && let Some(loaded) = self.load_next(&window, best)
        {
            outcome = loaded.and_then(|block| self.connect(block, &mut window));
        }

        // Verify their witnesses, such as signatures. Those that the node has found good before are skipped, and so are
        // those that the operator assumes valid. A bad witness undoes its block and all above it. If a higher block has
        // failed to connect, this error replaces that one.
        if let Err(bad) = window.verify_witnesses() {
            for PendingBlock { loaded, undo } in window.remove_from(bad.block) {
                self.coins.apply(&disconnect_block(&loaded.block, &loaded.ids, &undo, loaded.height));
            }
            outcome = Err(ConnectError::Invalid { id: bad.block, error: bad.error });
        }

        // Commit the blocks that obey every rule: each becomes the tip, also if a bad one follows.
        for pending in window.into_blocks() {
            progress.operations += coin_operations(&pending.loaded.block);
            self.make_tip(pending);
        }

        // Reject the bad block, and with it all its descendants. The step itself fails only if the store does.
        match outcome {
            Ok(()) => Ok(()),
            Err(ConnectError::Invalid { id, error }) => self.reject(id, error, progress),
            Err(ConnectError::Store(fault)) => Err(fault),
        }
    }

    /// Takes the tip off the chain: the coins that it made leave the UTXO set, and those that it spent come back. Returns
    /// the number of coin operations.
    pub(super) fn disconnect_tip(&mut self) -> Result<usize, ChainError> {
        let tip = self.tip();
        let (block, undo) = self.load_tip_and_undo()?;
        if self.is_change_set_full_for(&block) {
            self.seal();
        }

        let ids = self.block_ids(&tip.hash, &block);
        self.coins.apply(&disconnect_block(&block, &ids, &undo, tip.height));

        self.candidates.note_disconnected(self.active.tip_id());
        self.active.pop(&self.index);
        self.writes.disconnected(tip.hash);

        // After a reorg, only libsecp256k1 verifies signatures (`signatures.rs`).
        self.end_batches();
        Ok(coin_operations(&block))
    }

    /// Spends a block's coins and makes its new ones, and adds it to the window. If it fails, the coins are unchanged.
    fn connect(&mut self, loaded: LoadedBlock, window: &mut Window) -> Result<(), ConnectError> {
        let id = loaded.id;
        let connected = match self.witnesses.take_ahead(id).and_then(Ahead::into_verified) {
            // `verify_ahead` has already checked this block, with its witnesses.
            Some(connected) => connected,
            None => {
                let below = self.look_below(&loaded.block, loaded.height)?;
                let connected = connect_block(&self.params, &loaded.block, &loaded.ids, below)
                    .map_err(|error| ConnectError::Invalid { id, error })?;
                if self.witnesses.need_checks(&self.index, id) {
                    window.add_witnesses(&self.index, &self.unchecked(&loaded, &connected.undo));
                }
                connected
            }
        };

        self.coins.apply(&connected.changes);
        window.push(PendingBlock { loaded, undo: connected.undo });
        Ok(())
    }

    /// Commits a block: it is the new tip, and what has to be stored of it leaves with the next change set.
    fn make_tip(&mut self, PendingBlock { loaded, undo }: PendingBlock) {
        let id = loaded.id;
        let hash = self.index.get(id).hash;
        if self.index.get(id).status < BlockStatus::Connected {
            self.index.set_connected(id);
            self.writes.touch(id);
            self.writes.add_undo(hash, undo);
        }

        self.active.push(&self.index, id);
        self.catching_up.note_block(&self.index, id);
        self.writes.connected(hash);
        self.writes.add_ids(hash, loaded.ids);
    }

    /// The mark is forever, so the store must first show that its coins are sound.
    fn reject(&mut self, id: EntryId, error: RuleError, progress: &mut Progress) -> Result<(), StoreFault> {
        self.rule_out_damage(id, &error)?;
        self.mark_invalid(id);

        progress.operations += 1;
        progress.rejected.push(Rejection { hash: self.index.get(id).hash, error });
        Ok(())
    }

    /// Marks a block and its descendants invalid; none of them is on the active chain. All other branches compete again.
    pub(super) fn mark_invalid(&mut self, id: EntryId) {
        self.index.set_invalid(id);
        self.writes.touch(id);
        self.rebuild_candidates();
    }
}

#[cfg(test)]
mod tests;
