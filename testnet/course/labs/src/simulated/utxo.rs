//! How many payments of a block can be checked at the same time if money is coins (UTXO)?
//!
//! A block has b payments, each by one of n people, chosen evenly. Everybody begins with c confirmed coins. A payment
//! depends on another one of its block only if it spends what that one creates, and a wallet does that only when its
//! confirmed coins are used up. So of X payments by one person X − c wait, if that is positive, and the longest chain
//! has ⌈X/c⌉. The numbers X of all people have a multinomial distribution, so the expected length of a block's longest
//! chain is exactly
//!
//! Σ P(max X > c d) over d ≥ 0
//!
//! With as many coins as payments it is 1: a processor of its own could check each payment.
//!
//! The same payments go through accounts ([`ledgers`](crate::simulated::ledgers)), where every payment depends on the
//! last one that touched the payer or the payee, whatever coins there are. After every block both ledgers must give
//! everybody the same balance, to the notch.
//!
//! Experiment: real transactions, signatures, blocks and rules on a real chain for the coins, and a small model for the
//! accounts. Measured: the longest chain of payments that depend on each other.

use tally_primitives::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Output};
use tally_primitives::units::{Amount, Height};

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Uncertain, mean_of};
use crate::simulated::ledgers::{
    ACCOUNT_BYTES, Accounts, COIN_VALUE, Coins, Dependencies, PAYMENT_BYTES, keys, payments,
};

/// Blocks in a run. The first finds wallets as the theory assumes them. After the others the balances are compared,
/// too.
const BLOCKS: usize = 2;

#[derive(Clone, Debug)]
pub struct Utxo {
    pub people: usize,
    /// Payments in a block.
    pub payments: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    coins: Dependencies,
    accounts: Dependencies,
    bytes: usize,
    transactions: usize,
    coins_left: usize,
    /// Both ledgers accepted every payment, and agreed after every block.
    balances_agree: bool,
    /// As many coins are left as the payments explain.
    coins_add_up: bool,
}

/// The expected number of payments in a block's longest chain, and its variance.
pub fn critical_path(people: usize, payments: usize, coins: usize) -> (f64, f64) {
    let (mut mean, mut square) = (0.0, 0.0);
    for steps in 0..=payments.div_ceil(coins.max(1)) {
        // E X = Σ P(X > d), E X² = Σ (2 d + 1) P(X > d).
        let more = 1.0 - nobody_pays_more(people, payments, coins * steps);
        mean += more;
        square += (2 * steps + 1) as f64 * more;
    }
    (mean, (square - mean * mean).max(0.0))
}

/// The expected share of payments that wait for another one of their block: n E[(X − c)⁺] / b with X binomially
/// distributed.
pub fn waiting_share(people: usize, payments: usize, coins: usize) -> f64 {
    let chance = 1.0 / people as f64;
    let (mut probability, mut waiting) = ((1.0 - chance).powf(payments as f64), 0.0);
    for number in 0..=payments {
        waiting += probability * number.saturating_sub(coins) as f64;
        probability *= (payments - number) as f64 / (number + 1) as f64 * chance / (1.0 - chance);
    }
    waiting * people as f64 / payments as f64
}

/// The probability that nobody makes more than `most` of the payments: the coefficient of zᵇ in (Σ e^−λ (λ z)ʲ / j!
/// over j ≤ most)ⁿ, divided by that of the same without a limit. λ = b/n keeps all numbers near 1.
pub fn nobody_pays_more(people: usize, payments: usize, most: usize) -> f64 {
    let mean = payments as f64 / people as f64;
    let poisson = |mean: f64, count: usize| {
        let mut terms = vec![(-mean).exp()];
        for number in 1..=count {
            terms.push(terms[number - 1] * mean / number as f64);
        }
        terms
    };
    let mut square = poisson(mean, payments);
    square.iter_mut().skip(most + 1).for_each(|term| *term = 0.0);
    let mut product = vec![0.0; payments + 1];
    product[0] = 1.0;
    let mut left = people;
    while left > 0 {
        if left % 2 == 1 {
            product = multiply(&product, &square);
        }
        square = multiply(&square, &square);
        left /= 2;
    }
    let all = poisson(payments as f64, payments)[payments];
    (product[payments] / all).clamp(0.0, 1.0)
}

/// The product of two polynomials, up to their degree.
fn multiply(a: &[f64], b: &[f64]) -> Vec<f64> {
    let mut product = vec![0.0; a.len()];
    for (i, x) in a.iter().enumerate().filter(|(_, x)| **x != 0.0) {
        for (sum, y) in product[i..].iter_mut().zip(b) {
            *sum += x * y;
        }
    }
    product
}

impl Lab for Utxo {
    type Point = usize;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "utxo",
        parameter: "coins",
        quantity: "longest chain of payments of one block that need each other",
        rule: "theory within the 99.9 % interval (Student's t over independent worlds, which vary as measured or as the theory says), both ledgers accept every payment and have the same balances after every block, and the number of coins adds up",
        title: "Steps that a block takes, however many processors",
        x: Axis::linear("confirmed coins of each person"),
        y: Axis::linear("payments in the longest chain"),
    };

    fn experiment(&self, coins_each: &usize, run: Run) -> Sample {
        // If a ledger refuses something valid, the balances do not agree and the row does not pass.
        self.pay_on_both_ledgers(*coins_each, run).unwrap_or_default()
    }

    fn row(&self, coins: &usize, samples: &[Sample]) -> Row {
        let (theory, variance) = critical_path(self.people, self.payments, *coins);
        let path = Estimate::over(samples, |sample| f64::from(sample.coins.critical_path)).with_variance(variance);

        let balances_agree = samples.iter().all(|sample| sample.balances_agree);
        let coins_add_up = samples.iter().all(|sample| sample.coins_add_up);

        Row::new(*coins as f64, &path, theory, path.allows(theory) && balances_agree && coins_add_up).with([
            ("waiting", mean_of(samples, |sample| sample.coins.share())),
            ("waiting_theory", waiting_share(self.people, self.payments, *coins)),
            ("accounts_critical_path", mean_of(samples, |sample| f64::from(sample.accounts.critical_path))),
            ("accounts_waiting", mean_of(samples, |sample| sample.accounts.share())),
            ("coins_in_the_end", mean_of(samples, |sample| sample.coins_left as f64)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        vec![
            Series::measured(rows),
            Series::theory(rows),
            Series::more(rows, "accounts_critical_path", "accounts, the same payments", false),
        ]
    }

    fn figures(&self, _: &[Row], samples: &[Sample]) -> Figures {
        let bytes: usize = samples.iter().map(|sample| sample.bytes).sum();
        let transactions: usize = samples.iter().map(|sample| sample.transactions).sum();
        vec![
            ("people", self.people as f64),
            ("payments_a_block", self.payments as f64),
            ("bytes_a_payment", bytes as f64 / transactions.max(1) as f64),
            ("bytes_a_payment_with_accounts", PAYMENT_BYTES as f64),
            ("bytes_a_coin", coin_bytes() as f64),
            ("bytes_an_account", ACCOUNT_BYTES as f64),
        ]
    }
}

impl Utxo {
    fn pay_on_both_ledgers(&self, coins_each: usize, run: Run) -> Option<Sample> {
        let mut random = run.random();
        let mut ledger = Coins::new(self.people, coins_each)?;
        let keys = keys(self.people);
        let mut accounts = Accounts::new(&keys, coins_each as u64 * COIN_VALUE, true);
        let mut sample = Sample { balances_agree: true, ..Sample::default() };
        // Each payment destroys one coin and creates two (what is paid, and the change), or one where nothing is left.
        let mut created = 0;
        for block in 0..BLOCKS {
            let payments = payments(self.people, self.payments, &mut random);
            for payment in &payments {
                ledger.pay(*payment)?;
                let signed = accounts.sign(*payment, &keys[payment.from]);
                sample.balances_agree &= accounts.apply(&signed).is_ok();
            }
            let transactions = ledger.confirm()?;
            sample.bytes += transactions.iter().map(|transaction| transaction.encoded_size()).sum::<usize>();
            sample.transactions += transactions.len();
            created += transactions.iter().map(|transaction| transaction.outputs.len() - 1).sum::<usize>();
            if block == 0 {
                sample.coins = Dependencies::with_coins(&transactions);
                sample.accounts = Dependencies::with_accounts(self.people, &payments);
            }
            sample.balances_agree &= ledger.balances() == accounts.balances();
        }
        sample.coins_left = ledger.count();
        sample.coins_add_up = sample.coins_left == self.people * coins_each + created;
        Some(sample)
    }
}

/// The bytes of a coin in the coin set: its outpoint, and the coin itself.
fn coin_bytes() -> usize {
    let outpoint = OutPoint { txid: Txid::from_bytes([0; 32]), index: 0 };
    let output = Output { value: Amount::from_notches(0), lock: LockHash::from_bytes([0; 32]) };
    encode::encoded_size(&outpoint) + encode::encoded_size(&Coin { output, height: Height::GENESIS, coinbase: false })
}
