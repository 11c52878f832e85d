//! Payments and wallets.

use tally_present::flow::CoinState;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;
use tally_testnet_core::coins::{Coin, Maturity};

use super::{START_MS, address, described, hash, model, pulses, spread, wallet};
use crate::model::{Event, PileView, PulseKind};
use crate::view_model::parties::Decoded;
use crate::view_model::tree::Described;
use crate::view_model::{Parties, Sender, ViewModel};

/// Alice pays Bob from one of her addresses, with change.
fn payment(number: u8, from: u8, change: u8) -> Decoded {
    let amount = Amount::from_notches;
    Decoded {
        txid: Txid::from_bytes([number; 32]),
        spends: vec![address(from)],
        pays: vec![(address(change), amount(90)), (address(2), amount(10))],
    }
}

#[test]
fn a_payment_from_change_names_the_payer() {
    let mut model = model();
    model.payments.learn_addresses("alice", &[address(7)]);
    for (number, from, change) in [(50, 1, 7), (51, 7, 8)] {
        model.accepted(0, Txid::from_bytes([number; 32]), Amount::ZERO, 1, START_MS);
        assert_eq!(
            model.payments.payment_to_name(0, START_MS + u64::from(number) * 100),
            Some(Txid::from_bytes([number; 32]))
        );
        model.payments.decoded(&payment(number, from, change));
        let shown = model.snapshot(START_MS).payments.pop().expect("it is shown");
        assert_eq!((shown.from.as_deref(), shown.to.as_deref()), (Some("alice"), Some("bob")), "{number}");
        assert_eq!(shown.amount, Some(Amount::from_notches(10)));
    }
    assert_eq!(model.payments.payment_to_name(0, START_MS * 2), None, "each payment is asked about once");
}

#[test]
fn only_the_payers_addresses_get_the_payers_name() {
    let mut model = model();
    model.payments.learn_addresses("alice", &[address(7), address(8)]);
    let mut show = |number: u8, from: u8, pays: &[(u8, &str)]| {
        let pays = pays.iter().map(|(to, value)| (address(*to), value.parse().expect("an amount"))).collect();
        let paid = Decoded { pays, ..payment(number, from, 0) };
        model.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
        model.payments.decoded(&paid);

        let shown = model.snapshot(START_MS).payments.pop().expect("it is shown");
        let names = [shown.from, shown.to].map(|name| name.unwrap_or_else(|| "?".to_owned()));
        format!("{} +{} {}", names.join(" → "), shown.more, shown.amount.expect("an amount").short())
    };

    assert_eq!(show(50, 7, &[(7, "50"), (8, "49.9999974")]), "alice → alice +0 50");
    assert_eq!(show(51, 8, &[(2, "1"), (9, "2"), (7, "46.99")]), "alice → bob +1 3");
    assert_eq!(show(52, 9, &[(2, "1.99")]), "? → bob +0 1.99");
    assert_eq!(show(53, 7, &[(9, "5"), (8, "44.99")]), "alice → ? +0 5");
}

fn coin(value: &str, maturity: Maturity) -> Coin {
    Coin { value: value.parse().expect("an amount"), maturity, is_reward: maturity == Maturity::Immature }
}

#[test]
fn equal_coins_pile_up_and_incoming_ones_wait() {
    let mut model = model();
    let mut coins = ["100", "1", "99.9999974", "2", "3", "30"].map(|value| coin(value, Maturity::Spendable)).to_vec();
    coins.extend([coin("50", Maturity::Immature), coin("2.5", Maturity::Incoming)]);
    model.set_coins("bob", &coins);
    let bob = model.snapshot(START_MS).wallets.remove(1);
    assert_eq!(
        (bob.balance.map(Amount::short), bob.immature.short()),
        (Some("235.9999974".to_owned()), "50".to_owned())
    );
    let drawn = |pile: &PileView| {
        let sign = if pile.is_reward {
            "*"
        } else if pile.state == CoinState::Waiting {
            "?"
        } else {
            ""
        };
        format!("{sign}{}x{}", pile.value.map(Amount::short).unwrap_or_default(), pile.count)
    };
    assert_eq!(bob.coins.iter().map(drawn).collect::<Vec<_>>(), ["100x2", "30x1", "*50x1", "x3", "?2.5x1"]);

    // Unconfirmed change is never folded with the small coins, and counts as money.
    coins.push(coin("7.5", Maturity::Change));
    model.set_coins("bob", &coins);
    let bob = model.snapshot(START_MS).wallets.remove(1);
    assert_eq!(bob.coins[3..].iter().map(drawn).collect::<Vec<_>>(), ["x3", "?2.5x1", "?7.5x1"]);
    assert_eq!(bob.balance.map(Amount::short).as_deref(), Some("243.4999974"));
}

#[test]
fn wallets_are_asked_when_their_node_catches_up() {
    let mut model = model();
    let block = described(1, Some(0), 1, Some(0));
    spread(&mut model, &block, &[0], START_MS);
    model.drain(START_MS);
    assert!(!model.wallets_to_ask(START_MS).is_empty());
    model.tip(2, block.hash, block.height, 1);
    model.drain(START_MS + 5_000);
    assert!(!model.wallets_to_ask(START_MS + 5_000).is_empty());
}

/// The pages show Bob's coins as of genesis, and nothing waits.
fn room_with_coins() -> ViewModel {
    let mut model = model();
    model.wallets_to_ask(START_MS);
    model.set_coins("bob", &[coin("50", Maturity::Incoming)]);
    model.wallets_answered();
    model.drain(START_MS);
    model
}

#[test]
fn a_block_and_its_coins_come_together() {
    let mut model = room_with_coins();
    assert!(!model.waits_for_coins(START_MS));

    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[0, 1, 2, 3], START_MS + 1);
    assert!(model.waits_for_coins(START_MS + 1), "nobody has asked yet");
    assert_eq!(model.wallets_to_ask(START_MS + 2).len(), 2, "although they were asked a moment ago");
    assert!(model.waits_for_coins(START_MS + 3), "nobody has answered yet");

    model.set_coins("alice", &[]);
    model.set_coins("bob", &[coin("50", Maturity::Spendable)]);
    model.wallets_answered();
    assert!(!model.waits_for_coins(START_MS + 4));

    let events = model.drain(START_MS + 4);
    let bobs_coin = |event: &Event| match event {
        Event::Wallets { wallets } => Some((wallets[1].tip, wallets[1].coins[0].state)),
        _ => None,
    };
    assert!(events.iter().any(|event| matches!(event, Event::Tip { node: 2, .. })));
    assert_eq!(events.iter().filter_map(bobs_coin).collect::<Vec<_>>(), [(Some(hash(1)), CoinState::Unspent)]);
}

#[test]
fn wallets_that_never_catch_up_stop_no_page() {
    let mut model = room_with_coins();
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[2], START_MS);

    // Each time, another block comes while the wallets are asked.
    let mut waits = Vec::new();
    for height in 2..6 {
        let now_ms = START_MS + 200 * u64::from(height);
        model.wallets_to_ask(now_ms);
        spread(&mut model, &described(height, Some(height - 1), height, Some(0)), &[2], now_ms);
        model.wallets_answered();
        waits.push(model.waits_for_coins(now_ms));
    }
    assert_eq!(waits, [true, true, true, false]);
}

#[test]
fn a_room_without_coins_waits_for_none() {
    let mut model = model();
    spread(&mut model, &described(1, Some(0), 1, Some(0)), &[2], START_MS);
    assert!(!model.waits_for_coins(START_MS));
}

#[test]
fn a_payment_to_several_people_shows_their_sum() {
    let mut model = model();
    model.set_wallets(vec![wallet("alice", 1, 0), wallet("bob", 2, 2), wallet("carol", 9, 1)]);
    let pays = [(2, 2), (9, 2), (7, 96)].map(|(to, value)| (address(to), Amount::from_notches(value))).to_vec();
    let paid = Decoded { pays, ..payment(50, 1, 7) };
    model.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    model.payments.decoded(&paid);
    let shown = model.snapshot(START_MS).payments.remove(0);
    assert_eq!((shown.to.as_deref(), shown.more, shown.amount), (Some("bob"), 1, Some(Amount::from_notches(4))));
}

#[test]
fn a_payment_lists_its_blocks_on_all_branches() {
    let mut model = model();
    let txid = Txid::from_bytes([50; 32]);
    model.accepted(0, txid, Amount::ZERO, 1, START_MS);
    let with = Described { txids: vec![txid], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut model, &with, &[0], START_MS + 1);
    spread(&mut model, &described(2, Some(0), 1, Some(1)), &[1], START_MS + 2);
    model.drain(START_MS + 2);
    spread(&mut model, &described(3, Some(2), 2, Some(1)), &[1, 0, 2, 3], START_MS + 3);
    model.removed(0, &txid, RemovalReason::Conflict);
    model.drain(START_MS + 4);
    let shown = model.snapshot(START_MS).payments.pop().expect("it is shown");
    assert_eq!((shown.height, shown.blocks, shown.gone), (None, vec![hash(1)], Some(RemovalReason::Conflict)));
}

#[test]
fn earlier_payments_to_a_new_person_are_named() {
    let mut model = model();
    let paid = payment(50, 1, 7);
    let paid =
        Decoded { pays: vec![(address(9), Amount::from_notches(10)), (address(7), Amount::from_notches(90))], ..paid };
    model.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    model.set_coins("bob", &[coin("0.000001", Maturity::Spendable)]);
    for (time_ms, to) in [(START_MS + 100, None), (START_MS + 200, Some("carol"))] {
        if to.is_some() {
            model.set_wallets(vec![wallet("alice", 1, 0), wallet("bob", 2, 2), wallet("carol", 9, 1)]);
        }
        assert_eq!(model.payments.payment_to_name(0, time_ms), Some(paid.txid));
        model.payments.decoded(&paid);
        assert_eq!(model.snapshot(time_ms).payments[0].to.as_deref(), to);
    }
    let told = model.drain(START_MS + 300).into_iter().find_map(|event| match event {
        Event::Wallets { wallets } if wallets.len() == 3 => Some(wallets),
        _ => None,
    });
    assert_eq!(told.expect("the page learns of her")[1].balance, Some(Amount::from_notches(100)));
}

#[test]
fn payments_to_new_addresses_are_named() {
    let mut model = model();
    let amount = Amount::from_notches;
    let paid = Decoded { pays: vec![(address(9), amount(10)), (address(7), amount(90))], ..payment(50, 1, 7) };
    model.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    assert_eq!(model.payments.payment_to_name(0, START_MS + 100), Some(paid.txid));
    model.payments.decoded(&paid);
    model.payments.learn_addresses("bob", &[address(2)]);
    assert_eq!(model.payments.payment_to_name(0, START_MS + 200), None, "nothing new is known");
    model.payments.learn_addresses("bob", &[address(9)]);
    assert_eq!(model.payments.payment_to_name(0, START_MS + 300), Some(paid.txid));
    model.payments.decoded(&paid);
    let shown = model.snapshot(START_MS).payments.pop().expect("it is shown");
    assert_eq!((shown.to.as_deref(), shown.amount), (Some("bob"), Some(amount(10))));
}

#[test]
fn a_reorganisation_takes_a_payment_out_again() {
    let mut model = model();
    let txid = Txid::from_bytes([9; 32]);
    for node in [2, 0, 3] {
        model.accepted(node, txid, Amount::from_notches(7), 200, START_MS + 10);
        let sender = if node == 2 { Sender::Nobody } else { Sender::Node(2) };
        model.reported(PulseKind::Payment, &txid.to_string(), sender, node, START_MS + 10);
    }
    let events = model.drain(START_MS + 11);
    assert_eq!(pulses(&events), [(None, 2), (Some(2), 0), (Some(2), 3)]);
    let payment = |model: &ViewModel| model.snapshot(START_MS).payments[0].clone();
    assert_eq!((payment(&model).nodes, payment(&model).height), (vec![0, 2, 3], None));
    assert_eq!(model.snapshot(START_MS).nodes[2].mempool, 1);
    let with = Described { txids: vec![txid], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut model, &with, &[0, 2], START_MS + 20);
    model.removed(0, &txid, RemovalReason::Confirmed);
    model.removed(2, &txid, RemovalReason::Confirmed);
    model.drain(START_MS + 21);
    assert_eq!((payment(&model).nodes, payment(&model).height), (vec![3], Some(Height::new(1))));
    // A branch with more work, but without the payment.
    spread(&mut model, &described(2, Some(0), 1, Some(1)), &[1], START_MS + 30);
    spread(&mut model, &described(3, Some(2), 2, Some(1)), &[1, 0, 2, 3], START_MS + 40);
    let events = model.drain(START_MS + 41);
    assert!(events.iter().any(|event| matches!(event, Event::Payment { payment } if payment.height.is_none())));
    // A node that stops loses its mempool.
    model.process(3, None, None, None);
    assert_eq!(payment(&model).nodes, [0_usize; 0]);
}

#[test]
fn a_payment_may_come_after_its_block() {
    let mut model = model();
    let id = |number: u8| Txid::from_bytes([100 + number; 32]);
    let with = Described { txids: vec![id(0), id(1)], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut model, &with, &[0, 1, 2, 3], START_MS);
    model.drain(START_MS + 1);
    let height = |model: &ViewModel, number: u8| {
        let payments = model.snapshot(START_MS).payments;
        payments.iter().find(|payment| payment.txid == id(number)).map(|payment| payment.height)
    };
    model.accepted(2, id(0), Amount::ZERO, 1, START_MS + 2);
    assert_eq!(height(&model, 0), Some(Some(Height::new(1))), "at once, without another block");
    // A payment that was removed from the list, and comes back.
    for number in 1..=21 {
        model.waiting(0, id(number), Amount::ZERO, 1, START_MS + 3);
    }
    assert_eq!(height(&model, 1), None);
    model.waiting(1, id(1), Amount::ZERO, 1, START_MS + 4);
    assert_eq!((height(&model, 1), height(&model, 2)), (Some(Some(Height::new(1))), None));
    // A block that is read after the one above it, so the tip stays the same.
    let late = Described { txids: vec![id(21)], ..described(2, Some(1), 2, Some(0)) };
    spread(&mut model, &described(3, Some(2), 3, Some(0)), &[0, 1, 2, 3], START_MS + 5);
    model.drain(START_MS + 6);
    assert_eq!(height(&model, 21), Some(None));
    model.block(&late, START_MS + 7);
    model.drain(START_MS + 8);
    assert_eq!(height(&model, 21), Some(Some(Height::new(2))));
}

#[test]
fn only_another_fee_makes_a_version() {
    let mut model = model();
    let first = payment(50, 1, 1).txid;
    let mut original_of = |number: u8, coin: u32, to_bob: u64, fee: u64| {
        let pays = [(1, 100 - to_bob - fee), (2, to_bob)].map(|(to, value)| (address(to), Amount::from_notches(value)));
        let paid = Decoded { pays: pays.to_vec(), ..payment(number, 1, 1) };

        model.accepted(0, paid.txid, Amount::from_notches(fee), 1, START_MS);
        model.payments.link_versions(&paid, [OutPoint { txid: Txid::default(), index: coin }].into());
        model.snapshot(START_MS).payments.pop().expect("it is shown").original
    };

    assert_eq!(original_of(50, 0, 10, 1), None);
    assert_eq!(original_of(51, 1, 10, 2), None, "an equal payment from another coin");
    assert_eq!(original_of(52, 0, 10, 3), Some(first));
    assert_eq!(original_of(53, 0, 10, 4), Some(first));
    assert_eq!(original_of(54, 0, 1, 5), None, "Bob gets less");
}

#[test]
fn a_payment_of_max_shows_its_amount() {
    let all = Decoded { pays: vec![(address(2), Amount::from_notches(99))], ..payment(50, 1, 1) };
    let told = Parties { from: Some("alice".to_owned()), to: Some("bob".to_owned()), more: 0, amount: None };

    for is_told_first in [true, false] {
        let mut model = model();
        model.accepted(0, all.txid, Amount::from_notches(1), 1, START_MS);
        if is_told_first {
            model.payments.paid(all.txid, told.clone());
            model.payments.decoded(&all);
        } else {
            model.payments.decoded(&all);
            model.payments.paid(all.txid, told.clone());
        }

        assert_eq!(model.snapshot(START_MS).payments[0].amount, Some(Amount::from_notches(99)), "{is_told_first}");
    }
}

#[test]
fn only_a_node_calls_a_dropped_payment_lost() {
    let mut model = model();
    let txid = Txid::from_bytes([50; 32]);
    let asked = |model: &mut ViewModel, node| model.dropped_payment(node).map(|payment| payment.txid);

    let dropped = described(1, Some(0), 1, None);
    model.accepted(0, txid, Amount::ZERO, 1, START_MS);
    spread(&mut model, &Described { txids: vec![Txid::default(), txid], ..dropped }, &[0], START_MS);
    model.removed(0, &txid, RemovalReason::Confirmed);
    model.drain(START_MS);
    assert_eq!(asked(&mut model, 0), None, "the best chain has it");

    spread(&mut model, &described(2, Some(0), 1, None), &[1], START_MS + 1);
    spread(&mut model, &described(3, Some(2), 2, None), &[1], START_MS + 2);
    model.drain(START_MS + 2);
    assert_eq!(asked(&mut model, 0), None, "this node still follows the block");
    assert_eq!(asked(&mut model, 1), Some(txid));
    assert_eq!(asked(&mut model, 1), None, "it is asked once for each block");
    assert!(model.snapshot(START_MS).payments[0].lost_at.is_empty());

    model.tip(0, hash(3), Height::new(2), 1);
    assert_eq!(asked(&mut model, 0), Some(txid));
    model.payments.mark_lost(0, &txid);
    assert_eq!(model.snapshot(START_MS).payments[0].lost_at, [0]);
}
