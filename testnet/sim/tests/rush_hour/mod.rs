//! The crowd of a rush hour against a real chain, mempool and template: which fee gets a payment in?

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod hindsight;
mod market;

use tally_testnet_core::crowd;

use self::market::{Demand, MINIMUM, Market};

fn let_the_crowd_pay(market: &mut Market) {
    let payments = market.next_interval(Demand::Crowd).arrivals;
    market.send_all(payments);
}

#[test]
fn the_minimum_fee_waits_for_the_whole_rush_hour() {
    let mut market = Market::new(13);
    let_the_crowd_pay(&mut market);
    assert_eq!(market.crowd_waiting(), crowd::MIN_WAITING);
    let cheap = market.pay(MINIMUM);

    for _ in 0..crowd::DURATION_BLOCKS {
        let block = market.mine();
        let_the_crowd_pay(&mut market);

        assert_eq!(block.transactions.len(), 1 + 9);
        assert!((crowd::MIN_WAITING..=crowd::MAX_WAITING).contains(&market.crowd_waiting()));
        let mut rates = market.mempool.entries().filter(|entry| entry.txid != cheap).map(|entry| entry.rate());
        assert!(rates.all(|rate| (2_000..=100_000).contains(&rate.to_notches_per_kilobyte())));
    }
    assert!(market.mempool.contains(&cheap));

    market.mempool.set_block_cap(None);
    market.mine();
    assert!(!market.mempool.contains(&cheap));
}

#[test]
fn the_crowd_pays_only_for_new_blocks() {
    let mut market = Market::new(14);
    let_the_crowd_pay(&mut market);
    market.mine();
    let_the_crowd_pay(&mut market);

    assert_eq!(market.next_interval(Demand::Crowd).arrivals, []);
}
