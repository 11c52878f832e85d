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

use tally_node_core::input::Random;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Share, Uncertain, all_allow};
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
    /// All ledgers agreed after every block, and the replays took what the formula says.
    is_sound: bool,
    /// Replays that succeeded with coins, with nonces, and without.
    count: [u32; 3],
    /// Value lost without nonces, in notches, and what the formula says.
    lost: u64,
    lost_theory: u64,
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
        rule: "theory within the 99.9 % interval (Student's t over independent worlds), the same balances on all ledgers, replays take exactly what the theory says",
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
        // If the chain refuses something valid, the sample is not sound and its row does not pass.
        sample.replayed = self.replay(&mut random).unwrap_or_default();
        sample
    }

    fn row(&self, payments: &usize, samples: &[Sample]) -> Row {
        let waiting = Estimate::over(samples, |sample| sample.waiting);
        let hits = samples.iter().map(|sample| sample.at_once).sum();
        let at_once = Share { hits, trials: samples.len() * self.blocks };
        let theory = waiting_share(self.people, *payments as f64);
        // The payments wait nearly independently of each other.
        let waiting = waiting.with_variance(theory * (1.0 - theory) / (self.blocks * payments) as f64);
        let at_once_theory = all_at_once(self.people, *payments);
        let is_sound = samples.iter().all(|sample| sample.replayed.is_sound);
        let pass = is_sound && all_allow(&[(&waiting, theory), (&at_once, at_once_theory)]);
        Row::new(*payments as f64, &waiting, theory, pass).with([
            ("all_at_once", at_once.value()),
            ("all_at_once_theory", at_once_theory),
            ("critical_path", Estimate::over(samples, |sample| sample.critical_path).mean),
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
            ("replayed_coins", sum(&|replayed| replayed.count[0].into())),
            ("replayed_with_nonce", sum(&|replayed| replayed.count[1].into())),
            ("replayed_without_nonce", sum(&|replayed| replayed.count[2].into())),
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
        let mut ledgers = [true, false].map(|counts_nonces| Accounts::new(&keys, endowment, counts_nonces));
        let mut replayed = Replayed { is_sound: true, ..Replayed::default() };
        for _ in 0..BLOCKS {
            for payment in payments(PEOPLE, PAYMENTS, random) {
                coins.pay(payment)?;
                for ledger in &mut ledgers {
                    let signed = ledger.sign(payment, &keys[payment.from]);
                    replayed.is_sound &= ledger.apply(&signed).is_ok();
                }
            }
            coins.confirm()?;
            replayed.is_sound &= ledgers.iter().all(|ledger| ledger.balances() == coins.balances());
        }
        let value = random.between(REPLAYED_VALUE.0, REPLAYED_VALUE.1);
        let payment = Payment { value, ..payments(PEOPLE, 1, random)[0] };
        let transaction = coins.pay(payment)?;
        coins.confirm()?;
        let signed = ledgers.each_ref().map(|ledger| ledger.sign(payment, &keys[payment.from]));
        for (ledger, signed) in ledgers.iter_mut().zip(&signed) {
            replayed.is_sound &= ledger.apply(signed).is_ok() && ledger.balances() == coins.balances();
        }
        let before = ledgers[1].balances()[payment.from];
        for _ in 0..self.replays {
            replayed.count[0] += u32::from(coins.replay(&transaction).is_ok());
            replayed.count[1] += u32::from(ledgers[0].apply(&signed[0]).is_ok());
            replayed.count[2] += u32::from(ledgers[1].apply(&signed[1]).is_ok());
        }
        replayed.lost = before - ledgers[1].balances()[payment.from];
        replayed.lost_theory = value * u64::from(self.replays).min(before / value);
        replayed.is_sound &= replayed.lost == replayed.lost_theory
            && replayed.count[..2] == [0, 0]
            && ledgers[0].balances() == coins.balances();
        Some(replayed)
    }
}
