use tally_node_core::testing::params;
use tally_primitives::units::{Height, Timestamp};
use tempfile::TempDir;

use super::ValidationError;
use crate::tests::{DiskChain, busy_chain, config};
use crate::write::prune::{KEPT_BLOCKS, Pruner};
use crate::{Store, StoreConfig};

#[test]
fn a_reorganised_chain_dated_ahead_is_valid() {
    let directory = TempDir::new().unwrap();
    busy_chain(directory.path());
    let mut disk = DiskChain::open(directory.path());
    disk.offer_on(&disk.next().time(u32::MAX).build(), Timestamp::from_seconds(u32::MAX));

    let mut steps = Vec::new();
    assert_eq!(disk.store.validate(None, &params(), |done, total| steps.push((done, total))), Ok(Height::new(31)));
    assert_eq!(steps.last(), Some(&(31, 31)));
}

#[test]
fn another_utxo_set_is_noticed() {
    let directory = TempDir::new().unwrap();
    let disk = DiskChain::open(directory.path());
    let mut other = params().as_ref().clone();
    other.allocations.pop();
    assert_eq!(disk.store.validate(None, &other, |_, _| {}), Err(ValidationError::OtherCoins));
}

#[test]
fn a_pruned_chain_cannot_be_validated() {
    let directory = TempDir::new().unwrap();
    let pruning = StoreConfig { prune_target: Some(1), ..config(directory.path()) };
    let mut disk = DiskChain::on(Store::open(&pruning).unwrap().store);
    disk.mine(KEPT_BLOCKS + 60);
    Pruner::new(&disk.store).prune().unwrap();
    assert_eq!(disk.store.validate(None, &params(), |_, _| {}), Err(ValidationError::Pruned(disk.store.blocks_from())));
}
