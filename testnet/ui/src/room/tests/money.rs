//! Payments and wallets.

use tally_primitives::flow::CoinState;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;
use tally_testnet_core::coins::{Coin, Maturity};

use super::{START_MS, address, described, hash, pulses, room, spread, wallet};
use crate::model::{Event, PileView, PulseKind};
use crate::room::payments::Decoded;
use crate::room::tree::Described;
use crate::room::{Parties, Room, Sender};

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
    let mut room = room();
    room.learn_addresses("alice", &[address(7)]);
    for (number, from, change) in [(50, 1, 7), (51, 7, 8)] {
        room.accepted(0, Txid::from_bytes([number; 32]), Amount::ZERO, 1, START_MS);
        assert_eq!(room.payment_to_name(0, START_MS + u64::from(number) * 100), Some(Txid::from_bytes([number; 32])));
        room.decoded(&payment(number, from, change));
        let shown = room.snapshot(START_MS).payments.pop().expect("it is shown");
        assert_eq!((shown.from.as_deref(), shown.to.as_deref()), (Some("alice"), Some("bob")), "{number}");
        assert_eq!(shown.amount, Some(Amount::from_notches(10)));
    }
    assert_eq!(room.payment_to_name(0, START_MS * 2), None, "each payment is asked about once");
}

#[test]
fn only_the_payers_addresses_get_the_payers_name() {
    let mut room = room();
    room.learn_addresses("alice", &[address(7), address(8)]);
    let mut show = |number: u8, from: u8, pays: &[(u8, &str)]| {
        let pays = pays.iter().map(|(to, value)| (address(*to), value.parse().expect("an amount"))).collect();
        let paid = Decoded { pays, ..payment(number, from, 0) };
        room.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
        room.decoded(&paid);

        let shown = room.snapshot(START_MS).payments.pop().expect("it is shown");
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
    let mut room = room();
    let mut coins = ["100", "1", "99.9999974", "2", "3", "30"].map(|value| coin(value, Maturity::Spendable)).to_vec();
    coins.extend([coin("50", Maturity::Immature), coin("2.5", Maturity::Incoming)]);
    room.set_coins("bob", &coins);
    let bob = room.snapshot(START_MS).wallets.remove(1);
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
    room.set_coins("bob", &coins);
    let bob = room.snapshot(START_MS).wallets.remove(1);
    assert_eq!(bob.coins[3..].iter().map(drawn).collect::<Vec<_>>(), ["x3", "?2.5x1", "?7.5x1"]);
    assert_eq!(bob.balance.map(Amount::short).as_deref(), Some("243.4999974"));
}

#[test]
fn wallets_are_asked_when_their_node_catches_up() {
    let mut room = room();
    let block = described(1, Some(0), 1, Some(0));
    spread(&mut room, &block, &[0], START_MS);
    room.drain(START_MS);
    assert!(!room.wallets_to_ask(START_MS).is_empty());
    room.tip(2, block.hash, block.height, 1);
    room.drain(START_MS + 5_000);
    assert!(!room.wallets_to_ask(START_MS + 5_000).is_empty());
}

/// The pages show Bob's coins as of genesis, and nothing waits.
fn room_with_coins() -> Room {
    let mut room = room();
    room.wallets_to_ask(START_MS);
    room.set_coins("bob", &[coin("50", Maturity::Incoming)]);
    room.wallets_answered();
    room.drain(START_MS);
    room
}

#[test]
fn a_block_and_its_coins_come_together() {
    let mut room = room_with_coins();
    assert!(!room.waits_for_coins(START_MS));

    spread(&mut room, &described(1, Some(0), 1, Some(0)), &[0, 1, 2, 3], START_MS + 1);
    assert!(room.waits_for_coins(START_MS + 1), "nobody has asked yet");
    assert_eq!(room.wallets_to_ask(START_MS + 2).len(), 2, "although they were asked a moment ago");
    assert!(room.waits_for_coins(START_MS + 3), "nobody has answered yet");

    room.set_coins("alice", &[]);
    room.set_coins("bob", &[coin("50", Maturity::Spendable)]);
    room.wallets_answered();
    assert!(!room.waits_for_coins(START_MS + 4));

    let events = room.drain(START_MS + 4);
    let bobs_coin = |event: &Event| match event {
        Event::Wallets { wallets } => Some((wallets[1].tip, wallets[1].coins[0].state)),
        _ => None,
    };
    assert!(events.iter().any(|event| matches!(event, Event::Tip { node: 2, .. })));
    assert_eq!(events.iter().filter_map(bobs_coin).collect::<Vec<_>>(), [(Some(hash(1)), CoinState::Unspent)]);
}

#[test]
fn wallets_that_never_catch_up_stop_no_page() {
    let mut room = room_with_coins();
    spread(&mut room, &described(1, Some(0), 1, Some(0)), &[2], START_MS);

    // Each time, another block comes while the wallets are asked.
    let mut waits = Vec::new();
    for height in 2..6 {
        let now_ms = START_MS + 200 * u64::from(height);
        room.wallets_to_ask(now_ms);
        spread(&mut room, &described(height, Some(height - 1), height, Some(0)), &[2], now_ms);
        room.wallets_answered();
        waits.push(room.waits_for_coins(now_ms));
    }
    assert_eq!(waits, [true, true, true, false]);
}

#[test]
fn a_room_without_coins_waits_for_none() {
    let mut room = room();
    spread(&mut room, &described(1, Some(0), 1, Some(0)), &[2], START_MS);
    assert!(!room.waits_for_coins(START_MS));
}

#[test]
fn a_payment_to_several_people_shows_their_sum() {
    let mut room = room();
    room.set_wallets(vec![wallet("alice", 1, 0), wallet("bob", 2, 2), wallet("carol", 9, 1)]);
    let pays = [(2, 2), (9, 2), (7, 96)].map(|(to, value)| (address(to), Amount::from_notches(value))).to_vec();
    let paid = Decoded { pays, ..payment(50, 1, 7) };
    room.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    room.decoded(&paid);
    let shown = room.snapshot(START_MS).payments.remove(0);
    assert_eq!((shown.to.as_deref(), shown.more, shown.amount), (Some("bob"), 1, Some(Amount::from_notches(4))));
}

#[test]
fn a_payment_lists_its_blocks_on_all_branches() {
    let mut room = room();
    let txid = Txid::from_bytes([50; 32]);
    room.accepted(0, txid, Amount::ZERO, 1, START_MS);
    let with = Described { txids: vec![txid], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut room, &with, &[0], START_MS + 1);
    spread(&mut room, &described(2, Some(0), 1, Some(1)), &[1], START_MS + 2);
    spread(&mut room, &described(3, Some(2), 2, Some(1)), &[1, 0, 2, 3], START_MS + 3);
    room.removed(0, &txid, RemovalReason::Conflict);
    room.drain(START_MS + 4);
    let shown = room.snapshot(START_MS).payments.pop().expect("it is shown");
    assert_eq!((shown.height, shown.blocks, shown.gone), (None, vec![hash(1)], Some(RemovalReason::Conflict)));
}

#[test]
fn earlier_payments_to_a_new_person_are_named() {
    let mut room = room();
    let paid = payment(50, 1, 7);
    let paid =
        Decoded { pays: vec![(address(9), Amount::from_notches(10)), (address(7), Amount::from_notches(90))], ..paid };
    room.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    room.set_coins("bob", &[coin("0.000001", Maturity::Spendable)]);
    for (time_ms, to) in [(START_MS + 100, None), (START_MS + 200, Some("carol"))] {
        if to.is_some() {
            room.set_wallets(vec![wallet("alice", 1, 0), wallet("bob", 2, 2), wallet("carol", 9, 1)]);
        }
        assert_eq!(room.payment_to_name(0, time_ms), Some(paid.txid));
        room.decoded(&paid);
        assert_eq!(room.snapshot(time_ms).payments[0].to.as_deref(), to);
    }
    let told = room.drain(START_MS + 300).into_iter().find_map(|event| match event {
        Event::Wallets { wallets } if wallets.len() == 3 => Some(wallets),
        _ => None,
    });
    assert_eq!(told.expect("the page learns of her")[1].balance, Some(Amount::from_notches(100)));
}

#[test]
fn payments_to_new_addresses_are_named() {
    let mut room = room();
    let amount = Amount::from_notches;
    let paid = Decoded { pays: vec![(address(9), amount(10)), (address(7), amount(90))], ..payment(50, 1, 7) };
    room.accepted(0, paid.txid, Amount::ZERO, 1, START_MS);
    assert_eq!(room.payment_to_name(0, START_MS + 100), Some(paid.txid));
    room.decoded(&paid);
    room.learn_addresses("bob", &[address(2)]);
    assert_eq!(room.payment_to_name(0, START_MS + 200), None, "nothing new is known");
    room.learn_addresses("bob", &[address(9)]);
    assert_eq!(room.payment_to_name(0, START_MS + 300), Some(paid.txid));
    room.decoded(&paid);
    let shown = room.snapshot(START_MS).payments.pop().expect("it is shown");
    assert_eq!((shown.to.as_deref(), shown.amount), (Some("bob"), Some(amount(10))));
}

#[test]
fn a_reorganisation_takes_a_payment_out_again() {
    let mut room = room();
    let txid = Txid::from_bytes([9; 32]);
    for node in [2, 0, 3] {
        room.accepted(node, txid, Amount::from_notches(7), 200, START_MS + 10);
        let sender = if node == 2 { Sender::Nobody } else { Sender::Node(2) };
        room.reported(PulseKind::Payment, &txid.to_string(), sender, node, START_MS + 10);
    }
    let events = room.drain(START_MS + 11);
    assert_eq!(pulses(&events), [(None, 2), (Some(2), 0), (Some(2), 3)]);
    let payment = |room: &Room| room.snapshot(START_MS).payments[0].clone();
    assert_eq!((payment(&room).nodes, payment(&room).height), (vec![0, 2, 3], None));
    assert_eq!(room.snapshot(START_MS).nodes[2].mempool, 1);
    let with = Described { txids: vec![txid], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut room, &with, &[0, 2], START_MS + 20);
    room.removed(0, &txid, RemovalReason::Confirmed);
    room.removed(2, &txid, RemovalReason::Confirmed);
    room.drain(START_MS + 21);
    assert_eq!((payment(&room).nodes, payment(&room).height), (vec![3], Some(Height::new(1))));
    // A branch with more work, but without the payment.
    spread(&mut room, &described(2, Some(0), 1, Some(1)), &[1], START_MS + 30);
    spread(&mut room, &described(3, Some(2), 2, Some(1)), &[1, 0, 2, 3], START_MS + 40);
    let events = room.drain(START_MS + 41);
    assert!(events.iter().any(|event| matches!(event, Event::Payment { payment } if payment.height.is_none())));
    // A node that stops loses its mempool.
    room.process(3, None, None, None);
    assert_eq!(payment(&room).nodes, [0_usize; 0]);
}

#[test]
fn a_payment_may_come_after_its_block() {
    let mut room = room();
    let id = |number: u8| Txid::from_bytes([100 + number; 32]);
    let with = Described { txids: vec![id(0), id(1)], ..described(1, Some(0), 1, Some(0)) };
    spread(&mut room, &with, &[0, 1, 2, 3], START_MS);
    room.drain(START_MS + 1);
    let height = |room: &Room, number: u8| {
        let payments = room.snapshot(START_MS).payments;
        payments.iter().find(|payment| payment.txid == id(number)).map(|payment| payment.height)
    };
    room.accepted(2, id(0), Amount::ZERO, 1, START_MS + 2);
    assert_eq!(height(&room, 0), Some(Some(Height::new(1))), "at once, without another block");
    // A payment that was removed from the list, and comes back.
    for number in 1..=21 {
        room.waiting(0, id(number), Amount::ZERO, 1, START_MS + 3);
    }
    assert_eq!(height(&room, 1), None);
    room.waiting(1, id(1), Amount::ZERO, 1, START_MS + 4);
    assert_eq!((height(&room, 1), height(&room, 2)), (Some(Some(Height::new(1))), None));
    // A block that is read after the one above it, so the tip stays the same.
    let late = Described { txids: vec![id(21)], ..described(2, Some(1), 2, Some(0)) };
    spread(&mut room, &described(3, Some(2), 3, Some(0)), &[0, 1, 2, 3], START_MS + 5);
    room.drain(START_MS + 6);
    assert_eq!(height(&room, 21), Some(None));
    room.block(&late, START_MS + 7);
    room.drain(START_MS + 8);
    assert_eq!(height(&room, 21), Some(Some(Height::new(2))));
}

#[test]
fn only_another_fee_makes_a_version() {
    let mut room = room();
    let first = payment(50, 1, 1).txid;
    let mut original_of = |number: u8, coin: u32, to_bob: u64, fee: u64| {
        let pays = [(1, 100 - to_bob - fee), (2, to_bob)].map(|(to, value)| (address(to), Amount::from_notches(value)));
        let paid = Decoded { pays: pays.to_vec(), ..payment(number, 1, 1) };

        room.accepted(0, paid.txid, Amount::from_notches(fee), 1, START_MS);
        room.link_versions(&paid, [OutPoint { txid: Txid::default(), index: coin }].into());
        room.snapshot(START_MS).payments.pop().expect("it is shown").original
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
        let mut room = room();
        room.accepted(0, all.txid, Amount::from_notches(1), 1, START_MS);
        if is_told_first {
            room.paid(all.txid, told.clone());
            room.decoded(&all);
        } else {
            room.decoded(&all);
            room.paid(all.txid, told.clone());
        }

        assert_eq!(room.snapshot(START_MS).payments[0].amount, Some(Amount::from_notches(99)), "{is_told_first}");
    }
}
