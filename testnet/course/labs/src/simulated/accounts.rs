//! What do accounts cost? Payments that wait for each other, and payments that can be replayed.
//!
//! **Order.** A payment reads and writes two of n accounts, so two payments can be checked at the same time only if
//! they share none. That has the probability r = (n − 2)(n − 3) / (n (n − 1)). The i-th of b payments in a block has
//! none in its way with the probability rⁱ⁻¹. So this share of the payments must wait:
//!
//! 1 − (1 − rᵇ) / (b (1 − r))
//!
//! No two payments of a block share an account with the probability Π C(n − 2i, 2) / C(n, 2) over i < b: the birthday
//! problem, with pairs. This part is a model without signatures.
//!
//! **Replay.** A signed payment stays valid until something makes it invalid. Without a nonce nothing does: whoever has
//! seen the payment can submit it again, as often as the payer's balance lasts. So min(k, ⌊balance / value⌋) of k
//! attempts succeed. With a nonce none does. A payment with coins names the coins that it spends, and those are gone:
//! the chain refuses the double spend (IN-01).
//!
//! Experiment: the same payments on three ledgers, which are coins (a real chain), accounts with nonces, and accounts
//! without. The balances must agree after every block, and the replays must take exactly what the formula says.
//! Measured: the share of payments that wait.

use tally_primitives::random::Random;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Share, Uncertain, all_allow, mean_of};
use crate::simulated::ledgers::{Accounts, COIN_VALUE, Coins, Dependencies, Payment, keys, payments};

/// People, their coins, and blocks with payments before a replay.
const PEOPLE: usize = 6;
const COINS_EACH: usize = 2;
const BLOCKS: usize = 2;
const PAYMENTS: usize = 8;

/// The least and the greatest value of the replayed payment: more than a tenth of a balance, less than a coin.
const REPLAYED_VALUE: (u64, u64) = (250_000, 900_000);

#[derive(Clone, Debug)]
pub struct AccountsLab {
    /// Accounts of the part about order.
    pub people: usize,
    pub blocks: usize,
    pub replays: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Sample {
    /// The mean share of payments that wait.
    waiting: f64,
    /// The mean length of the longest chains.
    critical_path: f64,
    /// Blocks in which no payment waits.
    at_once: usize,
    replayed: Replayed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Replayed {
    /// All ledgers accepted every payment and agreed after every block. On the ledger with nonces, a replay
    /// changes no balance.
    balances_agree: bool,
    /// Replays that succeeded on each ledger.
    with_coins: u32,
    with_nonces: u32,
    without_nonces: u32,
    /// Value lost without nonces, in notches, and what the formula says.
    lost: u64,
    lost_theory: u64,
}

impl Replayed {
    fn matches_theory(&self) -> bool {
        self.with_coins == 0 && self.with_nonces == 0 && self.lost == self.lost_theory
    }
}

/// The expected share of payments that wait. For drawing the number of payments need not be whole.
pub fn waiting_share(accounts: usize, payments: f64) -> f64 {
    let n = accounts as f64;
    let apart = (n - 2.0).max(0.0) * (n - 3.0).max(0.0) / (n * (n - 1.0));
    1.0 - (1.0 - apart.powf(payments)) / (payments * (1.0 - apart))
}

/// The probability that no two of the payments share an account.
pub fn all_at_once(accounts: usize, payments: usize) -> f64 {
    let pairs = |count: f64| (count * (count - 1.0) / 2.0).max(0.0);
    let all = accounts as f64;
    (0..payments).map(|earlier| pairs((all - 2.0 * earlier as f64).max(0.0)) / pairs(all)).product()
}

impl Lab for AccountsLab {
    type Point = usize;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "accounts",
        parameter: "payments",
        quantity: "share of a block's payments that must wait for another one of it, with accounts (a model)",
        rule: "the shares of waiting payments (Student's t) and of blocks without any (binomial) within the 99.9 % interval, all ledgers accept every payment and have the same balances, and replays take exactly what the theory says",
        title: "Payments in each other's way, with accounts",
        x: Axis::linear("payments a block"),
        y: Axis::linear("share that waits"),
    };

    fn experiment(&self, count: &usize, run: Run) -> Sample {
        let mut random = run.random();
        let mut sample = Sample::default();
        for _ in 0..self.blocks {
            let found = Dependencies::with_accounts(self.people, &payments(self.people, *count, &mut random));
            sample.waiting += found.share() / self.blocks as f64;
            sample.critical_path += f64::from(found.critical_path) / self.blocks as f64;
            sample.at_once += usize::from(found.waiting == 0);
        }
        // If the chain refuses something valid, the balances do not agree and the row does not pass.
        sample.replayed = self.replay(&mut random).unwrap_or_default();
        sample
    }

    fn row(&self, payments: &usize, samples: &[Sample]) -> Row {
        let theory = waiting_share(self.people, *payments as f64);
        // The payments wait nearly independently of each other.
        let variance = theory * (1.0 - theory) / (self.blocks * payments) as f64;
        let waiting = Estimate::over(samples, |sample| sample.waiting).with_variance(variance).against(theory);

        let at_once = Share::total(samples, |sample| Share { hits: sample.at_once, trials: self.blocks });
        let at_once = at_once.against(all_at_once(self.people, *payments));

        let shares_fit = all_allow(&[&waiting, &at_once]);
        let balances_agree = samples.iter().all(|sample| sample.replayed.balances_agree);
        let replays_match_theory = samples.iter().all(|sample| sample.replayed.matches_theory());
        let pass = shares_fit && balances_agree && replays_match_theory;

        Row::new(*payments as f64, &waiting.measured, waiting.theory, pass).with([
            ("all_at_once", at_once.measured.value()),
            ("all_at_once_theory", at_once.theory),
            ("critical_path", mean_of(samples, |sample| sample.critical_path)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let last = rows.iter().fold(1.0, |most: f64, row| most.max(row.at));
        let theory = |payments| waiting_share(self.people, payments);
        vec![Series::measured(rows), Series::curve("theory", Self::ABOUT.x, 1.0, last, theory)]
    }

    fn figures(&self, _: &[Row], samples: &[Sample]) -> Figures {
        let sum =
            |value: &dyn Fn(&Replayed) -> u64| samples.iter().map(|sample| value(&sample.replayed)).sum::<u64>() as f64;
        vec![
            ("accounts", self.people as f64),
            ("replays_tried", f64::from(self.replays) * samples.len() as f64),
            ("replayed_coins", sum(&|replayed| replayed.with_coins.into())),
            ("replayed_with_nonce", sum(&|replayed| replayed.with_nonces.into())),
            ("replayed_without_nonce", sum(&|replayed| replayed.without_nonces.into())),
            ("notches_lost_without_nonce", sum(&|replayed| replayed.lost)),
            ("notches_lost_theory", sum(&|replayed| replayed.lost_theory)),
        ]
    }
}

impl AccountsLab {
    /// Makes some payments on all three ledgers, and then submits one of them again and again.
    fn replay(&self, random: &mut Random) -> Option<Replayed> {
        let keys = keys(PEOPLE);
        let endowment = COINS_EACH as u64 * COIN_VALUE;
        let mut coins = Coins::new(PEOPLE, COINS_EACH)?;
        let mut with_nonces = Accounts::new(&keys, endowment, true);
        let mut without_nonces = Accounts::new(&keys, endowment, false);
        let mut replayed = Replayed { balances_agree: true, ..Replayed::default() };

        for _ in 0..BLOCKS {
            for payment in payments(PEOPLE, PAYMENTS, random) {
                coins.pay(payment)?;
                for accounts in [&mut with_nonces, &mut without_nonces] {
                    let signed = accounts.sign(payment, &keys[payment.from]);
                    replayed.balances_agree &= accounts.apply(&signed).is_ok();
                }
            }
            coins.confirm()?;
            replayed.balances_agree &= agree(&coins, &with_nonces) && agree(&coins, &without_nonces);
        }

        let value = random.between(REPLAYED_VALUE.0, REPLAYED_VALUE.1);
        let payment = Payment { value, ..payments(PEOPLE, 1, random)[0] };
        let transaction = coins.pay(payment)?;
        coins.confirm()?;

        let signed_with_nonce = with_nonces.sign(payment, &keys[payment.from]);
        let signed_without_nonce = without_nonces.sign(payment, &keys[payment.from]);
        replayed.balances_agree &= with_nonces.apply(&signed_with_nonce).is_ok();
        replayed.balances_agree &= without_nonces.apply(&signed_without_nonce).is_ok();
        replayed.balances_agree &= agree(&coins, &with_nonces) && agree(&coins, &without_nonces);

        let before = without_nonces.balances()[payment.from];
        for _ in 0..self.replays {
            replayed.with_coins += u32::from(coins.replay(&transaction).is_ok());
            replayed.with_nonces += u32::from(with_nonces.apply(&signed_with_nonce).is_ok());
            replayed.without_nonces += u32::from(without_nonces.apply(&signed_without_nonce).is_ok());
        }

        replayed.lost = before - without_nonces.balances()[payment.from];
        replayed.lost_theory = value * u64::from(self.replays).min(before / value);
        replayed.balances_agree &= agree(&coins, &with_nonces);
        Some(replayed)
    }
}

/// Whether everybody has the same balance on both ledgers.
fn agree(coins: &Coins, accounts: &Accounts) -> bool {
    accounts.balances() == coins.balances()
}
