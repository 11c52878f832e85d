//! Which outputs the picture of a transaction draws.

use std::collections::BTreeMap;

use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{FilterHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{Place, TransactionFate};
use crate::flow::Pile;
use crate::status::TransactionStatus;

/// A coinbase with a commitment, and then coins of 1, 2, … notches.
fn reward_in_coins(count: u64) -> TransactionFate {
    let mut outputs = vec![FilterCommitment::after(None, &FilterHash::ZERO).output()];
    outputs.extend((1..=count).map(|notches| Output { value: Amount::from_notches(notches), lock: LockHash::ZERO }));
    let transaction = Transaction::coinbase(Height::new(1), &[], outputs);

    TransactionFate {
        txid: transaction.txid(),
        transaction,
        status: TransactionStatus::Waiting,
        place: Place::Waiting { next: Height::new(1) },
        spent: None,
        roles: Vec::new(),
        fates: BTreeMap::new(),
        lost_to: None,
        won_against: None,
        address_prefix: Params::devnet().address_prefix,
    }
}

#[test]
fn a_commitment_is_not_counted_as_a_coin() {
    let pile = |count, notches| Some(Pile { count, value: Amount::from_notches(notches) });

    assert_eq!(reward_in_coins(4).drawn_outputs(None), (vec![1, 2, 3, 4], None));
    assert_eq!(reward_in_coins(5).drawn_outputs(None), (vec![5, 4, 3], pile(2, 3)));
    assert_eq!(reward_in_coins(5).drawn_outputs(Some(1)), (vec![1, 5, 4], pile(2, 5)));
    assert_eq!(reward_in_coins(5).drawn_outputs(Some(0)), (vec![5, 4, 3], pile(2, 3)));
}
