use tally_primitives::hash::Txid;
use tally_primitives::units::Height;
use tally_wallet_library::spending::{FeeRequest, Remedy};

use super::{AdvisedCommand, FeeAdvice, ShownTxid};
use crate::Notices;

#[test]
fn light_mode_advises_a_fee_rate_once() {
    let txid = Txid::from_bytes([1; 32]);
    let notices = Notices::default();
    let mut advice = FeeAdvice::new(&notices);
    let mut said_at = |height| notices.collect(|| advice.check_without_mempool(txid, Height::new(height))).1;

    assert!(said_at(10).is_empty());
    assert!(said_at(12).is_empty());
    assert!(said_at(13)[0].starts_with("Waiting: 3 blocks have left it out"));
    assert!(said_at(14).is_empty());

    let remedy = Remedy::Bump { txid, from_payment: false, fee: FeeRequest::default() };
    assert_eq!(
        AdvisedCommand::of_remedy(remedy, ShownTxid::Short, true).line("wallet"),
        "wallet bump 01010101 --fee-rate RATE"
    );
}
