//! Payments from coins in every state: they spend only the allowed ones, and the sums are right.

use std::collections::BTreeSet;

use proptest::prelude::*;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_testing::rounds;
use tally_wallet_core::keys::{KeyPath, Keychain};
use tally_wallet_core::ledger::{OwnedCoin, spendable};
use tally_wallet_core::plan::{FeeLimit, Recipient, Request, SendAmount, key_input, plan};
use tally_wallet_library::sources::Parents;

const TIP: Height = Height::new(100);
const MATURITY: u32 = 10;

/// A coin, and whether its owner has frozen it.
fn coin() -> impl Strategy<Value = (OwnedCoin, bool)> {
    let fate =
        (any::<bool>(), prop_oneof![4 => Just(false), 1 => Just(true)], prop_oneof![4 => Just(false), 1 => Just(true)]);
    let place = (any::<[u8; 32]>(), prop::option::weighted(0.8, 80..=100_u32), any::<bool>());
    (1_000..10_000_000_u64, fate, place).prop_map(|(value, (coinbase, spent, frozen), (txid, height, is_change))| {
        let keychain = if is_change { Keychain::Change } else { Keychain::Receive };
        let coin = OwnedCoin {
            outpoint: OutPoint { txid: Txid::from_bytes(txid), index: 0 },
            value: Amount::from_notches(value),
            lock: LockHash::ZERO,
            path: KeyPath { keychain, index: 0 },
            height: height.map(Height::new),
            // A coinbase is never in the mempool.
            coinbase: coinbase && height.is_some(),
            spent_by: spent.then_some(Txid::ZERO),
        };
        (coin, frozen)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rounds(1_000)))]

    #[test]
    fn payments_add_up_and_spend_only_allowed_coins(
        coins in prop::collection::vec(coin(), 0..30),
        amounts in prop::collection::vec(300..5_000_000_u64, 1..4),
        gets_rest in any::<bool>(),
        rate in 1_000..20_000_u64,
    ) {
        let frozen: BTreeSet<OutPoint> =
            coins.iter().filter(|(_, frozen)| *frozen).map(|(coin, _)| coin.outpoint).collect();
        let coins: Vec<OwnedCoin> = coins.into_iter().map(|(coin, _)| coin).collect();
        let to = LockHash::from_bytes([1; 32]);
        let exactly = |amount: &u64| Recipient { to, amount: SendAmount::Exactly(Amount::from_notches(*amount)) };
        let mut recipients: Vec<Recipient> = amounts.iter().map(exactly).collect();
        recipients.extend(gets_rest.then_some(Recipient { to, amount: SendAmount::Max }));
        let request = Request {
            recipients,
            rate: FeeRate::from_notches_per_kilobyte(rate),
            memo: Vec::new(),
            change_to: LockHash::ZERO,
            limit: FeeLimit::UpTo(Amount::ONE_TALLY),
            must_spend: Vec::new(),
            input_size: key_input(),
            parents: Parents::default(),
        };
        if let Ok(payment) = plan(&request, &spendable(&coins, TIP, MATURITY, &frozen)) {
            for coin in &payment.spent {
                prop_assert!(!frozen.contains(&coin.outpoint), "frozen");
                prop_assert!(coin.spent_by.is_none(), "spent elsewhere");
                match coin.height {
                    Some(height) if coin.coinbase => prop_assert!(height.get() + MATURITY <= 101, "immature"),
                    Some(_) => {}
                    None => prop_assert_eq!(coin.path.keychain, Keychain::Change, "others can take it back"),
                }
            }
            let spent = Amount::checked_sum(payment.spent.iter().map(|coin| coin.value));
            let made = [payment.amount(), payment.change.unwrap_or_default(), payment.fee];
            prop_assert_eq!(spent, Amount::checked_sum(made));
            prop_assert!(payment.amounts.iter().chain(&payment.change).all(|amount| amount.to_notches() >= 300), "dust");
        }
    }
}
