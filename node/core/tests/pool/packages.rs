//! One parent with one child, accepted or refused together.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_node_core::mempool::package::{AcceptedPackage, Package, PackageError};
use tally_node_core::mempool::{MempoolError, RelayPolicy};
use tally_node_core::testing::{allocations, outputs_of, params, pay_on, rich_key, spend};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::Amount;

use super::Bench;

fn payment(coin: usize, fee: u64) -> Transaction {
    pay_on(&params(), &allocations(&params())[coin], fee)
}

fn child_of(parent: &Transaction, fee: u64) -> Transaction {
    pay_on(&params(), &outputs_of(parent)[0], fee)
}

fn send(bench: &mut Bench, parent: &Transaction, child: &Transaction) -> Result<AcceptedPackage, PackageError> {
    let package = Package::new(Arc::new(parent.clone()), Arc::new(child.clone())).unwrap();
    let before = bench.txids();
    let result = bench.pool.accept_package(&package, &bench.chain.chain, bench.now);

    assert!(result.is_ok() || bench.txids() == before, "a refused package changes nothing");
    bench.audit();
    result
}

#[test]
fn a_child_pays_the_minimum_for_both() {
    let mut bench = Bench::new(RelayPolicy::default());
    let parent = payment(0, 0);
    let needed = 2 * parent.encoded_size() as u64;

    let refused = send(&mut bench, &parent, &child_of(&parent, needed - 1));
    assert!(matches!(refused, Err(PackageError::Child(MempoolError::FeeTooLow { .. }))), "{refused:?}");
    send(&mut bench, &parent, &child_of(&parent, needed)).unwrap();
    assert_eq!(bench.template().transactions.len(), 2);
}

#[test]
fn a_package_competes_in_a_full_mempool() {
    let mut probe = Bench::new(RelayPolicy::default());
    probe.send(&payment(0, 5_000)).unwrap();
    let mut bench = Bench::new(RelayPolicy { max_bytes: 2 * probe.pool.memory_usage(), ..RelayPolicy::default() });
    for coin in [1, 2] {
        bench.send(&payment(coin, 5_000)).unwrap();
    }

    let parent = payment(0, 500);
    let refused = send(&mut bench, &parent, &child_of(&parent, 8_000));
    assert!(matches!(refused, Err(PackageError::Child(MempoolError::Full { .. }))), "{refused:?}");
    assert!(matches!(bench.send(&parent), Err(MempoolError::FeeTooLow { .. })));

    let child = child_of(&parent, 20_000);
    assert_eq!(send(&mut bench, &parent, &child).unwrap().child.evicted.len(), 2);
    assert_eq!(bench.txids(), BTreeSet::from([parent.txid(), child.txid()]));
}

#[test]
fn an_invalid_child_undoes_its_parents_replacement() {
    let mut bench = Bench::new(RelayPolicy::default());
    bench.send(&payment(0, 1_000)).unwrap();
    let parent = payment(0, 2_000);
    let mut forged = child_of(&parent, 5_000);
    forged.inputs[0].witness = parent.inputs[0].witness.clone();

    assert!(matches!(send(&mut bench, &parent, &forged), Err(PackageError::Child(MempoolError::Rule(_)))));
}

#[test]
fn a_replacing_child_pays_for_its_parent() {
    let mut bench = Bench::new(RelayPolicy::default());
    let rival = bench.send(&payment(1, 1_000)).unwrap().txid;
    let parent = payment(0, 0);
    let coins = [outputs_of(&parent)[0], allocations(&params())[1]];
    let child = |fee: u64| {
        let value = Amount::from_notches(coins.iter().map(|coin| coin.1.value.to_notches()).sum::<u64>() - fee);
        spend(&params(), &rich_key(), &coins, vec![Output { value, ..coins[0].1 }])
    };

    assert!(send(&mut bench, &parent, &child(1_000 + child(0).encoded_size() as u64)).is_err());
    assert_eq!(send(&mut bench, &parent, &child(10_000)).unwrap().child.replaced, [rival]);
}
