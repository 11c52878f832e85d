//! The same payments on two models of money: [`Coins`] that are created and spent (UTXO), and [`Accounts`] with
//! balances, which are signed with the same keys.

use std::collections::BTreeMap;

use tally_node_core::chain::ChainError;
use tally_node_core::testing::{self, TestChain};
use tally_primitives::hash::{SigHash, sha256d};
use tally_primitives::keys::{PublicKey, SecretKey, Signature};
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    pub from: usize,
    pub to: usize,
    /// In notches, at least 1.
    pub value: u64,
}

/// The highest value of a random payment: so little that everybody can pay for a long time.
pub const MAX_VALUE: u64 = 1_000;

/// Payments among at least two people. All pairs are equally likely.
pub fn payments(people: usize, count: usize, random: &mut Random) -> Vec<Payment> {
    let one = |_| {
        let from = random.index(people);
        let other = random.index(people - 1);
        let to = if other < from { other } else { other + 1 };
        Payment { from, to, value: random.between(1, MAX_VALUE) }
    };
    (0..count).map(one).collect()
}

/// How the payments of a block depend on each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Dependencies {
    pub payments: usize,
    /// Payments that can be checked only after another one of the block.
    pub waiting: usize,
    /// The longest chain of such payments. A block takes that many steps, however many processors there are.
    pub critical_path: u32,
}

impl Dependencies {
    /// The share of payments that wait.
    pub fn share(&self) -> f64 {
        self.waiting as f64 / self.payments.max(1) as f64
    }

    /// Each payment reads and writes two accounts, so it waits for the last payment before it that touches either.
    pub fn with_accounts(people: usize, payments: &[Payment]) -> Dependencies {
        let (mut touched, mut all) = (vec![0; people], Dependencies::default());
        for payment in payments {
            let depth = all.note([touched[payment.from], touched[payment.to]]);
            (touched[payment.from], touched[payment.to]) = (depth, depth);
        }
        all
    }

    /// Each transaction waits for those whose outputs it spends.
    pub fn with_coins(transactions: &[Transaction]) -> Dependencies {
        let (mut depths, mut all) = (BTreeMap::new(), Dependencies::default());
        for transaction in transactions {
            let below = transaction.inputs.iter().filter_map(|input| depths.get(&input.outpoint.txid).copied());
            let depth = all.note(below);
            depths.insert(transaction.txid(), depth);
        }
        all
    }

    /// Adds a payment that must wait for others at these depths (0: for none). Returns its own depth.
    fn note(&mut self, after: impl IntoIterator<Item = u32>) -> u32 {
        let below = after.into_iter().max().unwrap_or(0);
        self.payments += 1;
        self.waiting += usize::from(below > 0);
        self.critical_path = self.critical_path.max(below + 1);
        below + 1
    }
}

/// A payment as it goes over the wire: both keys (32 bytes each), value and nonce (8 each), signature (64).
pub const PAYMENT_BYTES: usize = 32 + 32 + 8 + 8 + 64;

/// An account in the state: key, balance, nonce.
pub const ACCOUNT_BYTES: usize = 32 + 8 + 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedPayment {
    pub payment: Payment,
    /// How many payments the payer had made before, as the payer says.
    pub nonce: u64,
    pub signature: Signature,
}

/// A wrong nonce: the payment has been made before, or comes too early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LedgerError {
    NoAccount { account: usize },
    WrongSignature,
    WrongNonce { expected: u64, found: u64 },
    TooLittle { balance: u64, value: u64 },
}

/// A balance for each person. This is a model of what an account chain keeps, and nothing more.
///
/// A payment names payer, payee and value, and is signed. If the ledger counts nonces, the payment also contains how
/// many payments its payer has made before. The ledger refuses a wrong number, and so every replay.
pub struct Accounts {
    keys: Vec<PublicKey>,
    balances: Vec<u64>,
    nonces: Vec<u64>,
    counts_nonces: bool,
}

impl Accounts {
    pub fn new(keys: &[SecretKey], balance: u64, counts_nonces: bool) -> Accounts {
        Accounts {
            keys: keys.iter().map(SecretKey::public_key).collect(),
            balances: vec![balance; keys.len()],
            nonces: vec![0; keys.len()],
            counts_nonces,
        }
    }

    pub fn balances(&self) -> &[u64] {
        &self.balances
    }

    pub fn sign(&self, payment: Payment, key: &SecretKey) -> SignedPayment {
        let nonce = self.nonces.get(payment.from).copied().unwrap_or(0);
        SignedPayment { payment, nonce, signature: key.sign(&self.message(&payment, nonce)) }
    }

    /// Moves the money. If it refuses, nothing has changed.
    pub fn apply(&mut self, signed: &SignedPayment) -> Result<(), LedgerError> {
        let SignedPayment { payment: Payment { from, to, value }, nonce, signature } = *signed;
        let key = self.keys.get(from).ok_or(LedgerError::NoAccount { account: from })?;
        if to >= self.keys.len() {
            return Err(LedgerError::NoAccount { account: to });
        }
        if !key.verify(&self.message(&signed.payment, nonce), &signature) {
            return Err(LedgerError::WrongSignature);
        }
        let (expected, balance) = (self.nonces[from], self.balances[from]);
        if self.counts_nonces && nonce != expected {
            return Err(LedgerError::WrongNonce { expected, found: nonce });
        }
        let left = balance.checked_sub(value).ok_or(LedgerError::TooLittle { balance, value })?;
        self.balances[from] = left;
        self.balances[to] += value;
        self.nonces[from] += 1;
        Ok(())
    }

    /// What is signed: both keys, the value, and the nonce if the ledger counts them.
    fn message(&self, payment: &Payment, nonce: u64) -> SigHash {
        let mut bytes = Vec::with_capacity(PAYMENT_BYTES);
        for account in [payment.from, payment.to] {
            bytes.extend_from_slice(self.keys.get(account).map_or([0; 32].as_slice(), |key| key.as_bytes()));
        }
        bytes.extend_from_slice(&payment.value.to_le_bytes());
        if self.counts_nonces {
            bytes.extend_from_slice(&nonce.to_le_bytes());
        }
        SigHash::from_bytes(sha256d(&bytes))
    }
}

/// The value of each coin that people begin with, in notches: enough for thousands of payments.
pub const COIN_VALUE: u64 = 1_000_000;

/// The number of the first person's key: others belong to miners.
const FIRST_KEY: u64 = 10_000;

pub fn keys(people: usize) -> Vec<SecretKey> {
    (FIRST_KEY..).take(people).map(testing::key).collect()
}

#[derive(Clone, Copy, Debug)]
struct Held {
    coin: (OutPoint, Output),
    /// How many payments of the coming block it depends on, one after the other. 0 if it is confirmed.
    depth: u32,
    /// Received from somebody else, and not confirmed yet.
    is_foreign: bool,
}

/// Real transactions with real signatures, in real blocks on the real chain; and the wallets of people who pay on it.
///
/// A wallet pays with one coin and receives the change. As wallets do, it prefers confirmed coins. Of unconfirmed ones
/// it spends only its own change, and first the coin that depends on the fewest payments.
pub struct Coins {
    chain: TestChain,
    keys: Vec<SecretKey>,
    wallets: Vec<Vec<Held>>,
    block: Vec<Transaction>,
}

impl Coins {
    /// A chain on which everybody has this many confirmed coins of [`COIN_VALUE`]. `None` if it refuses the block that
    /// creates them.
    pub fn new(people: usize, coins_each: usize) -> Option<Coins> {
        let mut chain = TestChain::new();
        let keys = keys(people);
        let value = Amount::from_notches(COIN_VALUE);
        let outputs: Vec<Output> =
            keys.iter().flat_map(|key| vec![Output { value, lock: testing::lock_of(key) }; coins_each]).collect();
        let params = chain.chain.params().clone();
        let allocated = testing::allocations(&params);
        let endow = testing::spend(&params, &testing::rich_key(), &allocated[..1], outputs);
        let made = testing::outputs_of(&endow);
        chain.offer(&chain.next().with(endow).build()).ok()?;
        let held = |coin: &(OutPoint, Output)| Held { coin: *coin, depth: 0, is_foreign: false };
        let wallets = made.chunks(coins_each.max(1)).map(|coins| coins.iter().map(held).collect()).collect();
        Some(Coins { chain, keys, wallets, block: Vec::new() })
    }

    /// Signs a payment for the coming block. `None` if no coin of the payer is large enough.
    pub fn pay(&mut self, payment: Payment) -> Option<Transaction> {
        let Payment { from, to, value } = payment;
        let wallet = &mut self.wallets[from];
        let fits = |held: &&Held| !held.is_foreign && held.coin.1.value.to_notches() >= value;
        let chosen = wallet.iter().filter(fits).min_by_key(|held| held.depth)?.coin.0;
        let spent = wallet.remove(wallet.iter().position(|held| held.coin.0 == chosen)?);
        let change = spent.coin.1.value.to_notches() - value;
        let mut outputs = vec![output(value, &self.keys[to])];
        if change > 0 {
            outputs.push(output(change, &self.keys[from]));
        }
        let transaction = testing::spend(self.chain.chain.params(), &self.keys[from], &[spent.coin], outputs);
        let made = testing::outputs_of(&transaction);
        let depth = spent.depth + 1;
        for ((person, is_foreign), coin) in [(to, true), (from, false)].into_iter().zip(made) {
            self.wallets[person].push(Held { coin, depth, is_foreign });
        }
        self.block.push(transaction.clone());
        Some(transaction)
    }

    /// Puts all payments into a block, which the chain checks in full: rules, amounts, signatures. `None` if it
    /// refuses.
    pub fn confirm(&mut self) -> Option<Vec<Transaction>> {
        let payments = std::mem::take(&mut self.block);
        let builder = payments.iter().cloned().fold(self.chain.next(), testing::BlockBuilder::with);
        self.chain.offer(&builder.build()).ok()?;
        for held in self.wallets.iter_mut().flatten() {
            (held.depth, held.is_foreign) = (0, false);
        }
        Some(payments)
    }

    /// Submits a payment once more, in a block of its own. Its coin is spent (IN-01), so this is a double spend.
    pub fn replay(&mut self, payment: &Transaction) -> Result<(), ChainError> {
        let block = self.chain.next().with(payment.clone()).build();
        self.chain.offer(&block).map(|_| ())
    }

    /// What everybody has. Only coins that the chain knows count.
    pub fn balances(&self) -> Vec<u64> {
        let value = |held: &Held| {
            let coin = self.chain.chain.coin(&held.coin.0).ok().flatten();
            coin.map_or(0, |coin| coin.output.value.to_notches())
        };
        self.wallets.iter().map(|wallet| wallet.iter().map(value).sum()).collect()
    }

    /// The number of coins of all people.
    pub fn count(&self) -> usize {
        self.wallets.iter().map(Vec::len).sum()
    }
}

fn output(value: u64, to: &SecretKey) -> Output {
    Output { value: Amount::from_notches(value), lock: testing::lock_of(to) }
}
