use tally_primitives::hash::Txid;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint};
use tally_primitives::units::Height;

use super::*;

fn amount(text: &str) -> Amount {
    text.parse().unwrap()
}

/// A transaction that spends a coin of owner 0, and pays these owners.
pub fn paying(outputs: &[(u32, &str)]) -> Transaction {
    let witness = Witness { policy: SpendingPolicy::Older(0), signatures: Vec::new(), preimages: Vec::new() };
    let inputs = vec![Input { outpoint: OutPoint { txid: Txid::default(), index: 0 }, witness }];
    let output =
        |(owner, value): &(u32, &str)| Output { value: amount(value), lock: SpendingPolicy::Older(*owner).hash() };
    Transaction { version: CURRENT_VERSION, inputs, outputs: outputs.iter().map(output).collect(), memo: Vec::new() }
}

#[test]
fn change_is_known_by_its_lock_or_guessed() {
    use Role::{Change, GuessedChange, Payment};
    for (outputs, expected, sum) in [
        (&[(1, "10"), (2, "89.9999974")][..], &[Payment, GuessedChange][..], "10"),
        (&[(1, "9.9999974"), (0, "90")], &[Payment, Change], "9.9999974"),
        (&[(1, "10"), (2, "90")], &[Payment, Payment], "100"),
        (&[(1, "10"), (2, "20"), (3, "69.9999974")], &[Payment; 3], "99.9999974"),
        (&[(0, "50"), (0, "49.9999974")], &[Change, Change], "99.9999974"),
    ] {
        assert_eq!((&roles(&paying(outputs))[..], paid(&paying(outputs))), (expected, amount(sum)), "{outputs:?}");
    }
    let coinbase = Transaction::coinbase(Height::new(1), b"", paying(&[(1, "50.0000026"), (2, "0")]).outputs);
    assert_eq!(roles(&coinbase), [Payment; 2]);
}

#[test]
fn many_coins_fold_into_the_largest_three() {
    let values = ["1", "5", "2", "4", "3"].map(amount);
    assert_eq!(fold(&values[..4]), (vec![0, 1, 2, 3], None));
    assert_eq!(fold(&values), (vec![1, 3, 4], Some(Pile { count: 2, value: amount("3") })));
}

#[test]
fn a_coin_shows_its_rounded_value() {
    for (value, shown) in
        [("87.4999974", "87.5"), ("99.9999974", "100"), ("2999.9995", "3000"), ("0.0000026", "0.0000026"), ("0", "0")]
    {
        assert_eq!(rounded(amount(value)).short(), shown);
    }
    assert!(rounded(Amount::from_notches(u64::MAX)) > Amount::MAX_SUPPLY);
}
