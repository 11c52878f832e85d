//! Nodes and miners. The trial mines every block itself, so it knows the truth even if its node does not.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::path::{Path, PathBuf};

use serde_json::json;
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, Txid};
use tally_primitives::transaction::{MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_wallet_core::policies::UnixTime;
use tempfile::TempDir;

use super::crowd;
use crate::border::{Border, Break, Fault};
use crate::node::{NETWORK, Node, nobody};
use crate::numbers::Numbers;

/// The header's version if a miner signals for no deployment.
const NO_SIGNALS: u32 = 0x2000_0000;

/// Where the wallets learn about the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Node,
    Light,
    /// The node lacks this many blocks, and the mempool.
    Behind(usize),
    Snapshot,
    /// The connection breaks when it carries a transaction.
    Broken(Break),
    Down,
}

pub struct Mined {
    pub hash: BlockHash,
    pub txids: Vec<Txid>,
}

pub struct Chain {
    node: Node,
    snapshot: Option<(Node, TempDir)>,
    border: Border,
    directory: PathBuf,
    pub is_pruned: bool,
    pub source: Source,
    /// The best chain, from block 1 on.
    pub blocks: Vec<Mined>,
    /// The first block of each.
    removed_branches: Vec<BlockHash>,
    /// Every transaction that a node has ever had.
    pub transactions: BTreeMap<Txid, Transaction>,
    /// How far the miners' clock is ahead. A testnet's clock is behind after a pause.
    pub clock_seconds: i32,
    /// All payments of the crowd, in the order of their arrival. Empty outside a rush hour.
    crowd: Vec<Transaction>,
}

impl Chain {
    pub fn start(directory: &Path, is_pruned: bool) -> Chain {
        let options: &[&str] = if is_pruned { &["--prune-bytes=1", "--block-file-size=4096"] } else { &[] };
        Chain {
            node: Node::start_with(directory, NETWORK, options),
            snapshot: None,
            border: Border::open(),
            directory: directory.to_owned(),
            is_pruned,
            source: Source::Node,
            blocks: Vec::new(),
            removed_branches: Vec::new(),
            transactions: BTreeMap::new(),
            clock_seconds: 0,
            crowd: Vec::new(),
        }
    }

    fn asked_node(&self) -> &Node {
        self.snapshot.as_ref().filter(|_| self.source == Source::Snapshot).map_or(&self.node, |(node, _)| node)
    }

    /// The height of the wallets' source.
    pub fn visible_height(&self) -> usize {
        match self.source {
            Source::Behind(blocks) => self.blocks.len().saturating_sub(blocks),
            _ => self.blocks.len(),
        }
    }

    /// Changes the source, and returns the settings with which a wallet uses it.
    pub fn switch_to(&mut self, source: Source) -> String {
        let mempool = self.mempool();
        if let Some(first_hidden) = self.blocks.get(self.visible_height()) {
            self.node.call("reconsiderblock", &[json!(first_hidden.hash)]);
            self.leave_removed_branches(&mempool);
        }
        if self.source == Source::Snapshot {
            self.relay(&mempool);
        }

        // A pruned node serves no filters.
        self.source = if source == Source::Light && self.is_pruned { Source::Node } else { source };
        match self.source {
            Source::Node | Source::Down => {}
            Source::Light => self.node.wait_for_filters(),
            Source::Behind(_) => self.invalidate_above(self.visible_height()),
            // An earlier snapshot gets the newer blocks, so that its node has a part of the history.
            Source::Snapshot
                if !self.is_pruned && self.snapshot.as_ref().is_some_and(|(node, _)| node.follow(&self.node)) => {}
            Source::Snapshot => {
                let directory = tempfile::tempdir_in(&self.directory).expect("the directory can be written");
                self.snapshot = Some((self.node.start_from_snapshot(directory.path(), NETWORK), directory));
            }
            Source::Broken(how) => {
                let fault = Fault { how, call: None, stays_down: false, has_second: false };
                self.border.expect(self.node.rpc(), Some(fault));
            }
        }
        self.settings()
    }

    /// `reconsiderblock` makes all descendants valid again, also those that [`Chain::rewind`] has removed.
    fn leave_removed_branches(&mut self, mempool: &[Txid]) {
        let tip = self.node.call("getbestblockhash", &[]);
        for first in &self.removed_branches {
            self.node.call("invalidateblock", &[json!(first)]);
        }

        // The transactions of that branch must not stay in the mempool.
        if self.node.call("getbestblockhash", &[]) != tip {
            self.restart();
            self.relay(mempool);
        }
    }

    fn settings(&self) -> String {
        let directory = self.directory.display();
        let network = format!("network = '{directory}/network.toml'");
        let address = match self.source {
            Source::Light => return format!("{network}\nlight = ['{}']\n", self.node.peers()),
            Source::Broken(_) => self.border.address,
            _ => self.asked_node().rpc(),
        };
        format!("{network}\n[[rpc]]\nurl = 'http://{address}'\ncookie = '{directory}/cookie'\n")
    }

    /// Ends every connection of a wallet that has begun with [`Source::Broken`].
    pub fn cut_connection(&mut self) {
        self.source = Source::Down;
        let fault = Fault { how: Break::Before, call: Some(1), stays_down: true, has_second: false };
        self.border.expect(self.node.rpc(), Some(fault));
    }

    /// The unconfirmed transactions of the wallets' source.
    pub fn mempool(&mut self) -> Vec<Txid> {
        let mut txids: Vec<Txid> =
            serde_json::from_value(self.asked_node().call("getrawmempool", &[])).expect("ids of transactions");
        txids.sort_unstable();

        for txid in &txids {
            if !self.transactions.contains_key(txid) {
                let hex = self.asked_node().call("getrawtransaction", &[json!(txid), json!(0)]);
                self.transactions.insert(*txid, decode(hex.as_str().unwrap_or_default()));
            }
        }
        txids
    }

    /// Offers transactions to the node, which may refuse them.
    pub fn relay(&self, txids: &[Txid]) {
        for txid in txids {
            let hex = hex::encode(encode::encode(&self.transactions[txid]));
            let _ = self.node.client().call::<Txid>("sendrawtransaction", vec![json!(hex)]);
        }
    }

    pub fn mine(&mut self, blocks: usize) {
        for _ in 0..blocks {
            self.mine_to(nobody(0).lock, &[]);
        }
    }

    /// Mines the mempool. The reward is split into these coins, and a rest for `lock`.
    pub fn mine_to(&mut self, lock: LockHash, coins: &[Output]) {
        let template = self.node.client().block_template(None).expect("the node makes a template");
        assert_eq!(template.height.get() as usize, self.blocks.len() + 1, "the node has the trial's chain");

        let rest = coins.iter().try_fold(template.coinbasevalue, |rest, coin| rest.checked_sub(coin.value));
        let outputs = [coins, &[Output { value: rest.expect("the reward is enough"), lock }]].concat();
        // With the count, no block equals one that was invalidated.
        let coinbase = Transaction::coinbase(template.height, &self.transactions.len().to_le_bytes(), outputs);
        let payments = template.transactions.iter().map(|payment| decode(&payment.data));

        let mut header = template.header(MerkleRoot::ZERO);
        header.version = NO_SIGNALS;
        header.time = UnixTime::now().0.saturating_add_signed(self.clock_seconds).max(template.mintime);
        let mut block = Block { header, transactions: iter::once(coinbase).chain(payments).collect() };
        block.mine().expect("the target is easy");
        assert!(self.node.call("submitblock", &[json!(hex::encode(block.to_bytes()))]).is_null());

        let txids: Vec<Txid> = block.transactions.iter().map(Transaction::txid).collect();
        self.blocks.push(Mined { hash: block.hash(), txids: txids.clone() });
        self.transactions.extend(txids.into_iter().zip(block.transactions));
    }

    /// The queue forms once the crowd's coins are mature.
    pub fn begin_rush_hour(&mut self, numbers: &mut Numbers) {
        self.mine_to(nobody(0).lock, &crowd::coins());
        self.crowd = crowd::payments(self.blocks[self.blocks.len() - 1].txids[0], numbers);
        self.set_block_cap();
    }

    pub fn end_rush_hour(&mut self) {
        self.crowd.clear();
        self.set_block_cap();
    }

    pub fn is_rush_hour(&self) -> bool {
        !self.crowd.is_empty()
    }

    fn set_block_cap(&self) {
        self.node.call("setblockcap", &[json!(self.is_rush_hour().then_some(crowd::BLOCK_CAP))]);
    }

    /// The crowd replaces the payments that blocks have confirmed, and sends those again that the node has lost.
    pub fn fill_queue(&mut self) {
        if !self.is_rush_hour() {
            return;
        }
        let mempool = self.mempool();
        let confirmed: BTreeSet<Txid> = self.confirmed().collect();

        let queue = self.crowd.iter().filter(|payment| !confirmed.contains(&payment.txid())).take(crowd::QUEUE_LENGTH);
        for payment in queue.filter(|payment| !mempool.contains(&payment.txid())) {
            self.node.call("sendrawtransaction", &[json!(hex::encode(encode::encode(payment)))]);
        }
    }

    /// Removes the blocks above this height, and the mempool.
    pub fn rewind(&mut self, height: usize) {
        self.invalidate_above(height);
        self.removed_branches.extend(self.blocks.get(height).map(|first| first.hash));
        self.blocks.truncate(height);
        self.snapshot = None;
    }

    fn invalidate_above(&mut self, height: usize) {
        if let Some(first) = self.blocks.get(height) {
            self.node.call("invalidateblock", &[json!(first.hash)]);
        }
        self.restart();
    }

    /// The node loses its mempool, and a pruned one deletes its old blocks.
    pub fn restart(&mut self) {
        self.node.forget();
        self.set_block_cap();
    }

    pub fn confirmed(&self) -> impl Iterator<Item = Txid> {
        self.blocks.iter().flat_map(|block| &block.txids[1..]).copied()
    }

    pub fn height_of(&self, txid: &Txid) -> Option<usize> {
        self.blocks.iter().position(|block| block.txids.contains(txid)).map(|index| index + 1)
    }

    pub fn output(&self, coin: &OutPoint) -> Option<Output> {
        self.transactions.get(&coin.txid)?.outputs.get(coin.index as usize).copied()
    }

    /// What a transaction pays to a lock, in notches.
    pub fn paid(&self, txid: &Txid, lock: LockHash) -> u64 {
        let outputs = self.transactions.get(txid).into_iter().flat_map(|transaction| &transaction.outputs);
        outputs.filter(|output| output.lock == lock).map(|output| output.value.to_notches()).sum()
    }

    pub fn inputs(&self, txid: &Txid) -> Vec<OutPoint> {
        let inputs = self.transactions.get(txid).into_iter().flat_map(|transaction| &transaction.inputs);
        inputs.map(|input| input.outpoint).collect()
    }
}

fn decode(hex: &str) -> Transaction {
    encode::decode_hex(hex, MAX_ENCODED_SIZE).expect("the node answers with a transaction")
}
