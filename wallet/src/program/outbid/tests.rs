use tally_primitives::hash::Txid;
use tally_primitives::units::Height;

use super::FeeAdvice;
use crate::program::Notices;
use crate::program::advice::{AdvisedCommand, ShownTxid};

#[test]
fn light_mode_advises_a_fee_rate_once() {
    let txid = Txid::from_bytes([1; 32]);
    let notices = Notices::default();
    let mut advice = FeeAdvice::new(&notices);
    let remedy = &AdvisedCommand::BumpWithRate(ShownTxid::Short(txid)).line("wallet");
    let mut said_at = |height| notices.collect(|| advice.check_without_mempool(txid, remedy, Height::new(height))).1;

    assert!(said_at(10).is_empty());
    assert!(said_at(12).is_empty());
    assert_eq!(said_at(13)[1], "To pay more: `wallet bump 01010101 --fee-rate RATE`");
    assert!(said_at(14).is_empty());
}
