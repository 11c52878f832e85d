use tally_primitives::units::{Amount, FeeRate};

use super::{Deadline, Stake};

const SIZE: usize = 250;

fn stake(notches: u64, deadline: Option<Deadline>) -> Stake {
    Stake { value: Amount::from_notches(notches), size: SIZE, market: FeeRate::from_notches_per_byte(1), deadline }
}

/// The least fee that nodes accept instead of `fee`: one notch a byte more.
fn least(fee: Amount) -> Amount {
    fee.checked_add(Amount::from_notches(SIZE as u64)).unwrap()
}

/// Looks once a block, while blocks leave out transactions below `asked`. Returns the blocks that were left, and the fee that was high enough.
fn get_in(value: u64, window: u32, asked: u64) -> Option<(u32, u64)> {
    let at = |left| stake(value, Some(Deadline { left, window }));
    let (mut fee, mut blocks) = (at(window + 5).first_fee(), 0);
    for left in (1..=window + 5).rev() {
        let next = at(left).next_fee(fee, blocks, least(fee));
        assert!(next >= fee && next.to_notches() <= value / 2, "{next} after {fee}");
        // A raised fee makes another transaction, which has waited for no block yet.
        (fee, blocks) = (next, if next > fee { 0 } else { blocks });
        if fee.to_notches() >= asked {
            return Some((left, fee.to_notches()));
        }
        blocks += 1;
    }
    None
}

#[test]
fn a_claim_gets_in_before_the_lock_ends() {
    for value in [10_000, 5_000_000, 1_000_000_000, u64::MAX / 4] {
        // The windows of networks with blocks on demand, every minute, and every ten seconds.
        for window in [12, 60, 360] {
            let most = value / 2;
            for asked in (0..63).map(|bit| 1 << bit).take_while(|asked| *asked < most).chain([most]) {
                assert!(get_in(value, window, asked).is_some(), "{value} within {window} blocks that ask {asked}");
            }
        }
    }
}

#[test]
fn a_claim_with_time_pays_little_too_much() {
    // 100 notches a byte, a block a minute: the fee is high enough half an hour before the end.
    let (left, fee) = get_in(1_000_000_000, 60, 25_000).unwrap();
    assert!(left >= 30 && fee < 50_000, "{fee} with {left} blocks left");
}

#[test]
fn fees_rise_only_for_a_reason() {
    let market = Amount::from_notches(250);
    let far = stake(1_000_000_000, Some(Deadline { left: 61, window: 60 }));
    assert_eq!((far.first_fee(), far.next_fee(market, 20, least(market))), (market, market));
    // No block has left it out yet.
    let near = stake(1_000_000_000, Some(Deadline { left: 20, window: 60 }));
    assert_eq!(near.next_fee(market, 0, least(market)), market);
    // It is unconfirmed, and others pay more than before.
    let busy = Stake { market: FeeRate::from_notches_per_byte(7), ..far };
    assert_eq!(busy.next_fee(market, 0, least(market)).to_notches(), 7 * 250);
}

#[test]
fn the_last_block_costs_half_of_the_coin() {
    let fee = |left, blocks| {
        let stake = stake(1_000_000_000, Some(Deadline { left, window: 12 }));
        let paid = Amount::from_notches(250);
        stake.next_fee(paid, blocks, least(paid)).to_notches()
    };
    assert_eq!([fee(3, 1), fee(2, 1), fee(1, 1), fee(0, 1)], [125_000_000, 250_000_000, 500_000_000, 500_000_000]);
    // The first attempt pays the most that blocks can ask for, and less if there is time for a second one.
    assert_eq!([fee(3, 0), fee(2, 0), fee(1, 0), fee(0, 0)], [62_500, 125_000, 250_000, 250_000]);
}

#[test]
fn a_refund_rises_slowly_to_its_limit() {
    let refund = stake(320_000, None);
    let mut fees = vec![refund.first_fee().to_notches()];
    for _ in 0..10 {
        let last = Amount::from_notches(*fees.last().unwrap());
        assert_eq!(refund.next_fee(last, 2, least(last)), last);
        fees.push(refund.next_fee(last, 3, least(last)).to_notches());
    }
    // The first raise is the least that nodes accept: half as much again would be refused, and the refund would wait forever.
    assert_eq!(fees[..4], [250, 500, 750, 1_125]);
    assert_eq!(fees.last(), Some(&10_000));
}
