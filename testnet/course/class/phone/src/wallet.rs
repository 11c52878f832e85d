//! The phone's money. Everybody is paid at one address, so that all can see who pays whom. The same words open the same
//! money in `wallet`, which uses more addresses. So the phone looks at the usual rows of them too.
//!
//! Each payment is an [order](tally_wallet_core::orders) with one attempt. The page keeps the attempts.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::node::Node;
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, KeysError, Words};
use tally_wallet_core::ledger::{CoinStatus, OwnedCoin, Rows};
use tally_wallet_core::orders::{
    Answer, Book, Command, Effect, Event, Fate, Place, Sending, Signed, Terms, View, in_hex,
};
use tally_wallet_core::plan::{FeeLimit, Parents, PaymentError, Recipient, Request, SendAmount, key_input, plan};
use tally_wallet_core::policies::UnixTime;

const PATH: KeyPath = KeyPath { keychain: Keychain::Receive, index: 0 };

/// The random bytes from which twelve words follow.
pub const ENTROPY_BYTES: usize = 16;

/// Payments by the genesis of their network: another class may meet at the same address.
type Kept = BTreeMap<BlockHash, BTreeMap<Txid, KeptPayment>>;

#[derive(Serialize, Deserialize)]
struct KeptPayment {
    time: UnixTime,
    #[serde(with = "in_hex")]
    transaction: Transaction,
    #[serde(default)]
    is_unanswered: bool,
}

pub struct Wallet {
    words: Words,
    account: Account,
    addresses: Addresses,
    pub address: Address,
    genesis: BlockHash,
    rows: Rows,
    book: Book,
    elsewhere: Kept,
    /// The transactions of the book that are in the chain.
    heights: BTreeMap<Txid, Height>,
    /// What the chain has for this phone, and what it has with the mempool. Both are found again after a change.
    confirmed: OnceCell<Vec<OwnedCoin>>,
    holdings: OnceCell<Holdings>,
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
        let account = Account::derive(&words.seed_without_passphrase(), CoinType::from(&prefix))?;
        let mut addresses = Addresses::new(&account, prefix);
        let address = addresses.address(PATH)?;
        // If it is damaged, the chain still has the money.
        let mut elsewhere: Kept = serde_json::from_str(kept).unwrap_or_default();
        let here = elsewhere.remove(&genesis).unwrap_or_default();
        let mut wallet = Wallet {
            words,
            account,
            addresses,
            address,
            genesis,
            rows: Rows::default(),
            book: Book::default(),
            elsewhere,
            heights: BTreeMap::new(),
            confirmed: OnceCell::new(),
            holdings: OnceCell::new(),
        };
        for KeptPayment { time, transaction, is_unanswered } in here.into_values() {
            let answer = if is_unanswered { Answer::Missing } else { Answer::Accepted };
            wallet.handle(View::default(), Event::Import { transaction, terms: Terms::default(), time, answer });
        }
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
        let mut payments = BTreeMap::new();
        for attempt in self.book.attempts() {
            if let Some(transaction) = self.book.graph().get(&attempt.txid).cloned() {
                payments.insert(
                    attempt.txid,
                    KeptPayment { time: attempt.time, transaction, is_unanswered: attempt.is_unanswered() },
                );
            }
        }
        let (mut text, here) = (Vec::new(), (&self.genesis, &payments));
        // Our own types can always be written as JSON.
        let _ = serde_json::Serializer::new(&mut text).collect_map(self.elsewhere.iter().chain([here]));
        String::from_utf8(text).unwrap_or_default()
    }

    /// Derives the addresses up to the usual gap after the last one that was paid.
    fn look_further(&mut self) -> Result<(), KeysError> {
        for keychain in Keychain::ALL {
            let last = self.rows[keychain].horizon().saturating_sub(1);
            self.addresses.lock(KeyPath { keychain, index: last })?;
        }
        Ok(())
    }

    /// The chain has a block more.
    pub fn connect(&mut self, block: &Block, height: Height) {
        // Finding the coins again reads the whole UTXO set, and most blocks do not concern this phone.
        self.forget_holdings(block.transactions.iter().any(|transaction| self.is_touched_by(transaction)));

        let paid = block.transactions.iter().flat_map(|one| &one.outputs);
        for path in paid.filter_map(|output| self.addresses.path_of(&output.lock)).collect::<Vec<_>>() {
            let used = &mut self.rows[path.keychain].used;
            if *used <= path.index {
                *used = path.index.saturating_add(1);
                // Fails only behind the last possible address.
                let _ = self.look_further();
            }
        }
        // A list, as everywhere in this file where it is short: each kind of map makes the program larger.
        let spent: Vec<OutPoint> =
            self.book.attempts().flat_map(|attempt| self.book.graph().inputs(&attempt.txid)).collect();
        for payment in
            block.transactions.iter().filter(|paid| paid.inputs.iter().any(|input| spent.contains(&input.outpoint)))
        {
            // It is an attempt, or its rival.
            self.heights.insert(payment.txid(), height);
            self.handle(View::default(), Event::Fetched(vec![payment.clone().into()]));
        }
    }

    fn is_touched_by(&self, transaction: &Transaction) -> bool {
        transaction.outputs.iter().any(|output| self.is_own(&output.lock))
            || transaction.inputs.iter().any(|input| self.is_own(&input.witness.policy.hash()))
    }

    /// The block at this height has left the chain.
    pub fn disconnect(&mut self, height: Height) {
        self.forget_holdings(true);
        self.heights.retain(|_, confirmed| *confirmed != height);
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
            let reserved = self.book.review(&self.view(node)).reserved();
            let is_spent = |coin: &OutPoint| node.mempool().spender(coin).is_some() || reserved.contains_key(coin);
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
        self.book.attempts().any(|attempt| attempt.txid == *txid && attempt.is_unanswered())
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

    /// An event that the book refuses has no effects.
    fn handle(&mut self, mut view: View, event: Event) -> Vec<Effect> {
        self.forget_holdings(false);
        self.book.handle(&mut view, event).unwrap_or_default()
    }

    /// Begins an order with this payment, unless the book has this very transaction.
    pub fn begin_order(&mut self, node: &Node, payment: Transaction, date: UnixTime) -> Vec<Effect> {
        let command = Command::Broadcast { terms: Terms::default(), displaces: Vec::new() };
        let signed = Signed::new(command, payment, date, node.chain().tip().height);
        self.handle(self.view(node), Event::Signed(Box::new(signed)))
    }

    /// Call this when the phone's own node refuses a payment.
    pub fn take_back(&mut self, sending: Sending) {
        self.handle(View::default(), Event::Answered(sending, Answer::NeverLeft));
    }

    /// Call this when a peer gets a payment. Returns whether there is something new to keep.
    pub fn handed_over(&mut self, payment: &Transaction) -> bool {
        let txid = payment.txid();
        self.is_unsent(&txid)
            && !self.handle(View::default(), Event::Answered(Sending::again(txid), Answer::Accepted)).is_empty()
    }

    fn view(&self, node: &Node) -> View {
        let (mut view, tip) = (View::default(), node.chain().tip().height);
        for txid in self.book.graph().0.keys() {
            let height = self.heights.get(txid).copied();
            if height.is_some() || node.mempool().contains(txid) {
                view.places.insert(*txid, Place::at(height, tip));
            } else {
                view.missing
                    .extend(self.book.graph().inputs(txid).filter(|coin| node.mempool().spender(coin).is_some()));
            }
        }
        view
    }

    /// Payments of this phone that neither the chain nor the mempool has, and whether their coins are gone. Those that
    /// can be sent come parents first.
    pub fn missing(&self, node: &Node) -> Vec<(&Transaction, bool)> {
        let view = self.view(node);
        let review = self.book.review(&view);
        let is_lost = |txid: &Txid| !matches!(review.fate(*txid), Fate::There(_) | Fate::Unsent);
        let lost = self.book.attempts().map(|attempt| attempt.txid).filter(is_lost);
        let absent = review.unsent().into_iter().chain(lost);
        absent.filter_map(|txid| Some((self.book.graph().get(&txid)?, is_lost(&txid)))).collect()
    }

    /// Forgets payments that no reorganisation can change any more. Returns whether there is something new to keep.
    pub fn forget_settled(&mut self, node: &Node) -> bool {
        let count = self.book.orders().len();
        let mut view = self.view(node);
        // The page always shows what became of a payment. But the phone's own mempool does not prove that a peer has it.
        view.places.retain(|_, place| *place != Place::Mempool);
        self.handle(view.clone(), Event::NewsPrinted);
        self.handle(view, Event::LookEnded);

        self.heights.retain(|txid, _| self.book.graph().contains(txid));
        self.book.orders().len() < count
    }
}
