//! Follows the wallet's local testnet when that goes back or is made again. On every other network, a node with a
//! shorter chain is only behind. [The orders](tally_wallet_core::orders::Book::go_back) have the rules.

use std::collections::BTreeSet;
use std::mem;

use tally_primitives::hash::Txid;
use tally_primitives::params::ChainId;
use tally_wallet_core::ledger::Snapshot;
use tally_wallet_core::orders::{Book, OrderRef, Survivors};

use crate::files::cache::Cache;
use crate::files::replace::is_same_file;
use crate::payments::chain_data::{ChainData, TestnetChain};
use crate::payments::lookup::ForeignHistory;
use crate::payments::{Result, Wallet};
use crate::sources::{LocalTestnet, Nodes, find_node_with, light, search_testnet};

impl Wallet {
    /// Call this before a scan. If the testnet has another chain than the wallet remembers, it drops the cache, the
    /// headers of light mode and the highest tip.
    pub(in crate::payments) fn follow_testnet(&mut self, nodes: &mut Nodes) {
        let Some(current) = self.chain_of_testnet() else { return };
        let remembered = self.chain_id().or(self.file.state().book.chain());

        if remembered.is_some_and(|id| *id != current.id) {
            // Before the wallet file gets the new id, because these files have none.
            Cache::remove(&self.file.path);
            light::memory::remove(&self.file.path);

            let empty = ChainData::empty(&self.account, &self.params, self.events.clone());
            self.chain.addresses = mem::replace(&mut self.chain, empty).addresses;
            if let Some(client) = nodes.light_client() {
                client.forget_chain();
            }
        }
        self.chain.of_testnet = Some(current);
    }

    /// Whether the testnet has gone back since [`Wallet::follow_testnet`].
    pub(in crate::payments) fn has_missed_a_new_chain(&self) -> bool {
        self.chain_of_testnet().is_some_and(|current| Some(&current.id) != self.chain_id())
    }

    /// Nodes relay only the winning branch, so after a split only some have a lost payment. `None` if the wallet may ask
    /// no other `nodes`.
    pub fn testnet_node_with(&self, nodes: &mut Nodes, txid: &Txid) -> Option<Nodes> {
        let testnet = self.testnet.as_ref().filter(|_| !nodes.is_pinned() && nodes.light_client().is_none())?;
        find_node_with(testnet, &self.params, &self.events, txid)
    }

    fn chain_of_testnet(&self) -> Option<TestnetChain> {
        let testnet = self.testnet.as_ref()?;
        let chain = testnet.chain()?;

        let is_this_wallet = |name: &String| is_same_file(&testnet.dir().join(name), &self.file.path);
        Some(TestnetChain { has_restored_wallet: chain.restored_wallets.iter().any(is_this_wallet), id: chain.id })
    }

    fn chain_id(&self) -> Option<&ChainId> {
        self.chain.of_testnet.as_ref().map(|chain| &chain.id)
    }

    /// Call this after a scan. It brings a book to the chain of that scan, and returns the orders that it forgets.
    pub(super) fn follow_testnet_with(
        &self,
        book: &mut Book,
        nodes: &mut Nodes,
        snapshot: &Snapshot,
    ) -> Result<Vec<OrderRef>> {
        let (Some(testnet), Some(chain)) = (&self.testnet, &self.chain.of_testnet) else { return Ok(Vec::new()) };
        let has_gone_back = self.chain.has_outlived(book);
        book.note_chain(chain.id.clone());

        if has_gone_back {
            // Without its archive, the wallet pays for no purpose anyway.
            let archived = self.archived_receipts(None).unwrap_or_default();
            let survivors = self.find_survivors(testnet, nodes, snapshot, book.all_txids(&archived))?;
            return Ok(book.go_back(&survivors, &archived));
        }

        if let Some(wanted) = book.unchecked_txids().cloned() {
            let archived = self.archived_receipts(None).unwrap_or_default();
            let mut survivors = self.find_survivors(testnet, nodes, snapshot, wanted)?;
            // A later command with a node can still complete the search.
            if nodes.light_client().is_some() {
                survivors = Survivors { has_all_history: true, silent_nodes: book.silent_nodes(), ..survivors };
            }
            return Ok(book.go_back_further(&survivors, &archived));
        }

        // Somebody else may have sent a forgotten payment again.
        let own = self.ledger().find(&book.forgotten_txids()).into_iter().chain(&snapshot.waiting);
        book.recall(&own.map(|record| record.txid).collect());
        Ok(Vec::new())
    }

    fn find_survivors(
        &self,
        testnet: &LocalTestnet,
        nodes: &mut Nodes,
        snapshot: &Snapshot,
        mut wanted: BTreeSet<Txid>,
    ) -> Result<Survivors> {
        let mut restored = testnet.chain().map(|chain| chain.restored_nodes).unwrap_or_default();
        // If a node has lost the payment of a finished order, nobody can send it again. Its purpose must become free.
        restored.mempools.retain(|txid| self.file.state().book.has_transaction(txid));

        let own = self.ledger().records().chain(&snapshot.waiting);
        let txids = own.map(|record| record.txid).chain(restored.mempools).collect();
        let mut survivors = Survivors { txids, tip: snapshot.height, ..Survivors::default() };
        // A light wallet asks no node about its transactions.
        if nodes.light_client().is_some() {
            return Ok(survivors);
        }

        let of_policies =
            ForeignHistory::default().policy_payments(nodes, &self.params.address_prefix, self.file.state())?;
        survivors.txids.extend(of_policies.iter().map(|record| record.txid));

        wanted.retain(|txid| !survivors.txids.contains(txid));
        let search = search_testnet(testnet, &self.params, &self.events, &wanted, &restored.tips);
        survivors.txids.extend(search.found);
        survivors.has_all_history = search.has_all_history && snapshot.gap_until.is_none();
        survivors.silent_nodes = search.silent_nodes;
        Ok(survivors)
    }
}
