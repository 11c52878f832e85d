//! The phone's money. Everybody is paid at one address, so that all can see who pays whom. The same words open the same money in `wallet`, which uses more
//! addresses. So the phone looks at the usual rows of them too.
//!
//! Its payments leave in the order of [`tally_wallet_core::outbox`]. The page keeps what is written down.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serializer;
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::node::Node;
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, KeysError, Words};
use tally_wallet_core::ledger::{ChangeSet, CoinStatus, OwnedCoin, SentTransaction, State, parents_first};
use tally_wallet_core::outbox::{Answer, Outgoing, Written};
use tally_wallet_core::plan::{FeeLimit, Parents, PaymentError, Recipient, Request, SendAmount, key_input, plan};
use tally_wallet_core::policies::UnixTime;

const PATH: KeyPath = KeyPath { keychain: Keychain::Receive, index: 0 };

/// The random bytes from which twelve words follow.
pub const ENTROPY_BYTES: usize = 16;

/// A payment is forgotten when it is this deep in the chain, as in `wallet`.
const DEEP: u32 = 100;

/// Payments by the genesis of their network: another class may meet at the same address.
type Kept = BTreeMap<BlockHash, BTreeMap<Txid, SentTransaction>>;

pub struct Wallet {
    words: Words,
    account: Account,
    addresses: Addresses,
    pub address: Address,
    genesis: BlockHash,
    /// Only the payments and the rows of addresses are in use.
    state: State,
    elsewhere: Kept,
    /// Payments of `state` whose coins the chain has spent.
    settled: BTreeMap<Txid, Settled>,
    /// What the chain has for this phone, and what it has with the mempool. Both are found again after a change.
    confirmed: OnceCell<Vec<OwnedCoin>>,
    holdings: OnceCell<Holdings>,
}

#[derive(Clone, Copy, Debug)]
struct Settled {
    height: Height,
    /// Whether another payment has spent the coins.
    is_lost: bool,
}

#[derive(Default)]
struct Holdings {
    /// The coins that no payment spends. Of unconfirmed ones, only change: who pays may still change their mind.
    coins: Vec<OwnedCoin>,
    /// Payments from and to this phone that wait for a block, the newest first.
    waiting: Vec<(Txid, Arc<Transaction>)>,
}

impl Wallet {
    /// `kept` is what [`Wallet::to_keep`] returned last; empty for a new phone.
    pub fn new(
        entropy: &[u8; ENTROPY_BYTES],
        prefix: AddressPrefix,
        genesis: BlockHash,
        kept: &str,
    ) -> Result<Wallet, KeysError> {
        let words = Words::from_entropy(entropy).map_err(|_| KeysError::NoSuchKey)?;
        let account = Account::derive(&words.seed(""), CoinType::from(&prefix))?;
        let mut addresses = Addresses::new(&account, prefix);
        let address = addresses.address(PATH)?;
        // If it is damaged, the chain still has the money.
        let mut elsewhere: Kept = serde_json::from_str(kept).unwrap_or_default();
        let state = State { sent: elsewhere.remove(&genesis).unwrap_or_default(), ..State::default() };
        let mut wallet = Wallet {
            words,
            account,
            addresses,
            address,
            genesis,
            state,
            elsewhere,
            settled: BTreeMap::new(),
            confirmed: OnceCell::new(),
            holdings: OnceCell::new(),
        };
        wallet.look_further()?;
        Ok(wallet)
    }

    pub fn words(&self) -> String {
        self.words.reveal().to_string()
    }

    pub fn lock(&self) -> LockHash {
        self.address.lock
    }

    pub fn is_own(&self, lock: &LockHash) -> bool {
        self.addresses.path_of(lock).is_some()
    }

    /// What the page must keep before anything else leaves the phone.
    pub fn to_keep(&self) -> String {
        let (mut text, here) = (Vec::new(), (&self.genesis, &self.state.sent));
        // Our own types can always be written as JSON.
        let _ = serde_json::Serializer::new(&mut text).collect_map(self.elsewhere.iter().chain([here]));
        String::from_utf8(text).unwrap_or_default()
    }

    /// Derives the addresses up to the usual gap after the last one that was paid.
    fn look_further(&mut self) -> Result<(), KeysError> {
        for keychain in Keychain::ALL {
            let last = self.state.rows[keychain].horizon().saturating_sub(1);
            self.addresses.lock(KeyPath { keychain, index: last })?;
        }
        Ok(())
    }

    /// The chain has a block more.
    pub fn connect(&mut self, block: &Block, height: Height) {
        self.forget_holdings(true);
        let paid = block.transactions.iter().flat_map(|one| &one.outputs);
        for path in paid.filter_map(|output| self.addresses.path_of(&output.lock)).collect::<Vec<_>>() {
            let used = &mut self.state.rows[path.keychain].used;
            if *used <= path.index {
                *used = path.index.saturating_add(1);
                // Fails only behind the last possible address.
                let _ = self.look_further();
            }
        }
        let coins = self.state.sent.iter().flat_map(|(txid, sent)| inputs(&sent.transaction).map(|coin| (coin, *txid)));
        // A list, as everywhere in this file where it is short: each kind of map makes the program larger.
        let spenders: Vec<(OutPoint, Txid)> = coins.collect();
        for payment in block.transactions.iter().filter(|_| !spenders.is_empty()) {
            for (_, txid) in inputs(payment).filter_map(|coin| spenders.iter().find(|(spent, _)| *spent == coin)) {
                self.settled.insert(*txid, Settled { height, is_lost: payment.txid() != *txid });
            }
        }
    }

    /// The block at this height has left the chain.
    pub fn disconnect(&mut self, height: Height) {
        self.forget_holdings(true);
        self.settled.retain(|_, settled| settled.height != height);
    }

    /// Call this when the mempool has changed. With `is_chain`, the chain has changed too.
    pub fn forget_holdings(&mut self, is_chain: bool) {
        self.holdings.take();
        if is_chain {
            self.confirmed.take();
        }
    }

    fn own(&self, outpoint: OutPoint, lock: LockHash, value: Amount) -> Option<OwnedCoin> {
        let path = self.addresses.path_of(&lock)?;
        Some(OwnedCoin { outpoint, value, lock, path, height: None, coinbase: false, spent_by: None })
    }

    fn holdings(&self, node: &Node, store: &MemoryStore) -> &Holdings {
        self.holdings.get_or_init(|| {
            let confirmed = self.confirmed.get_or_init(|| {
                let found = store.coins_under(|lock| self.is_own(lock)).into_iter();
                let own = found.filter_map(|(outpoint, coin)| {
                    let own = self.own(outpoint, coin.output.lock, coin.output.value)?;
                    Some(OwnedCoin { height: Some(coin.height), coinbase: coin.coinbase, ..own })
                });
                own.collect()
            });
            let mut holdings = Holdings { coins: confirmed.clone(), waiting: Vec::new() };
            for entry in node.mempool().entries().rev() {
                let payment = &entry.transaction;
                let own = (0..).zip(&payment.outputs).filter_map(|(index, output)| {
                    self.own(OutPoint { txid: entry.txid, index }, output.lock, output.value)
                });
                let own: Vec<OwnedCoin> = own.collect();
                let pays = |input: &Input| self.is_own(&input.witness.policy.hash());
                if payment.inputs.iter().all(pays) {
                    holdings.coins.extend(own);
                } else if own.is_empty() {
                    continue;
                }
                holdings.waiting.push((entry.txid, Arc::clone(payment)));
            }
            // Coins of a payment that no node accepts now are promised: it is sent again.
            let open = self.state.sent.iter().filter(|(txid, _)| !self.settled.contains_key(txid));
            let promised: Vec<OutPoint> = open.flat_map(|(_, sent)| inputs(&sent.transaction)).collect();
            let is_spent = |coin: &OutPoint| node.mempool().spender(coin).is_some() || promised.contains(coin);
            holdings.coins.retain(|coin| !is_spent(&coin.outpoint));
            holdings
        })
    }

    pub fn balance(&self, node: &Node, store: &MemoryStore) -> Amount {
        Amount::checked_sum(self.holdings(node, store).coins.iter().map(|coin| coin.value)).unwrap_or_default()
    }

    /// What can be spent now, and how many blocks must come until that is more. Rewards must mature.
    pub fn spendable(&self, node: &Node, store: &MemoryStore) -> (Amount, Option<u32>) {
        let (tip, maturity) = (node.chain().tip().height, node.chain().params().coinbase_maturity);
        let wait = |coin: &OwnedCoin| match coin.status(tip, maturity) {
            CoinStatus::Immature { matures_at } => Some(matures_at.get().saturating_sub(tip.next().get())),
            _ => None,
        };
        let coins = &self.holdings(node, store).coins;
        let ready = coins.iter().filter(|coin| wait(coin).is_none()).map(|coin| coin.value);
        (Amount::checked_sum(ready).unwrap_or_default(), coins.iter().filter_map(wait).min())
    }

    /// Payments from and to this phone that wait for a block, the newest first.
    pub fn waiting(&self, node: &Node, store: &MemoryStore) -> &[(Txid, Arc<Transaction>)] {
        &self.holdings(node, store).waiting
    }

    /// Whether this phone made the payment, and no other node has it yet.
    pub fn is_unsent(&self, txid: &Txid) -> bool {
        self.state.sent.get(txid).is_some_and(|sent| sent.is_unanswered)
    }

    /// A signed payment.
    pub fn sign(
        &self,
        node: &Node,
        store: &MemoryStore,
        now: Timestamp,
        to: LockHash,
        amount: Amount,
    ) -> Result<Transaction, PaymentError> {
        let (tip, maturity) = (node.chain().tip().height, node.chain().params().coinbase_maturity);
        // Unconfirmed coins are change here, which nobody else can take back.
        let is_ready = |coin: &&OwnedCoin| coin.height.is_none() || coin.is_spendable(tip, maturity);
        let coins: Vec<OwnedCoin> = self.holdings(node, store).coins.iter().filter(is_ready).cloned().collect();
        let request = Request {
            recipients: vec![Recipient { to, amount: SendAmount::Exactly(amount) }],
            rate: node.mempool().min_fee_rate(now).max(FeeRate::from_notches_per_byte(2)),
            memo: Vec::new(),
            change_to: self.lock(),
            limit: FeeLimit::Usual,
            must_spend: Vec::new(),
            input_size: key_input(),
            parents: Parents::default(),
        };
        plan(&request, &coins)?.sign(&self.account, &node.chain().genesis_hash())
    }

    /// The first step of a payment's way out. The next one is to keep [`Wallet::to_keep`].
    pub fn write_down(&mut self, payment: Transaction, date: UnixTime) -> Written {
        let (changes, written) = Outgoing::new(SentTransaction::new(date, payment)).write_down(&self.state);
        self.change(changes);
        written
    }

    /// The last step. Returns whether there is something new to keep.
    pub fn note(&mut self, written: &Written, answer: Answer) -> bool {
        self.change(written.note(&self.state, answer))
    }

    /// Call this when a peer gets a payment. Returns whether there is something new to keep.
    pub fn handed_over(&mut self, payment: &Transaction) -> bool {
        let unanswered = self.state.sent.get(&payment.txid()).filter(|sent| sent.is_unanswered).cloned();
        unanswered.is_some_and(|sent| self.note(&Written::earlier(sent), Answer::Accepted))
    }

    /// `State::apply` would do the same, and make the program a tenth larger.
    fn change(&mut self, changes: ChangeSet) -> bool {
        self.forget_holdings(false);
        let is_new = !changes.sent.is_empty();
        for (txid, sent) in changes.sent {
            match sent {
                Some(sent) => self.state.sent.insert(txid, sent),
                None => self.state.sent.remove(&txid),
            };
        }
        is_new
    }

    /// The height at which the chain has spent a payment's coins, or those of a payment before it, otherwise.
    fn lost_at(&self, txid: &Txid) -> Option<Height> {
        match self.settled.get(txid) {
            Some(settled) => settled.is_lost.then_some(settled.height),
            None => inputs(&self.state.sent.get(txid)?.transaction).find_map(|coin| self.lost_at(&coin.txid)),
        }
    }

    /// Payments of this phone that neither the chain nor the mempool has, parents first, and whether their coins are gone.
    pub fn missing(&self, node: &Node) -> Vec<(&Transaction, bool)> {
        let is_confirmed = |txid: &Txid| self.settled.get(txid).is_some_and(|settled| !settled.is_lost);
        let open = self.state.sent.iter().filter(|(txid, _)| !is_confirmed(txid) && !node.mempool().contains(txid));
        let open: BTreeMap<Txid, &Transaction> = open.map(|(txid, sent)| (*txid, &sent.transaction)).collect();
        let is_lost = |txid: &Txid| {
            let is_spent = |coin: OutPoint| node.mempool().spender(&coin).is_some();
            self.lost_at(txid).is_some() || inputs(open[txid]).any(is_spent)
        };
        parents_first(&open).iter().map(|txid| (open[txid], is_lost(txid))).collect()
    }

    /// Forgets payments that no reorganisation can change any more. Returns whether there is something new to keep.
    pub fn forget_settled(&mut self, tip: Height) -> bool {
        let settled_at = |txid: &Txid| self.lost_at(txid).or_else(|| Some(self.settled.get(txid)?.height));
        let is_deep = |txid: &&Txid| settled_at(txid).is_some_and(|height| height.saturating_add(DEEP) <= tip);
        let deep: Vec<Txid> = self.state.sent.keys().filter(is_deep).copied().collect();
        deep.iter().for_each(|txid| drop(self.state.sent.remove(txid)));
        !deep.is_empty()
    }
}

fn inputs(payment: &Transaction) -> impl Iterator<Item = OutPoint> {
    payment.inputs.iter().map(|input| input.outpoint)
}
