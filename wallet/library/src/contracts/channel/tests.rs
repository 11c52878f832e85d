use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::keys::{PublicKey, SecretKey, Signature};
use tally_primitives::params::Params;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_wallet_core::keys::{CoinType, KeySource, Words};
use tally_wallet_core::policies::{AtHand, Condition, ways};

use super::{ChannelState, ChannelStep, ChannelWait, OpenChannel, Side, Terms, Wish, next_step};
use crate::contracts::Setback;
use crate::contracts::swap::tests::assert_in_readme;
use crate::contracts::{ContractError, ContractView};
use crate::payments::change_policy;
use crate::payments::partial::{PartialInput, PartialTransaction};

fn secret(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

fn channel() -> OpenChannel {
    let terms = Terms {
        genesis: BlockHash::from_bytes([7; 32]),
        payer: secret(1).public_key(),
        receiver: secret(2).public_key(),
        payout: LockHash::from_bytes([0xaa; 32]),
        capacity: Amount::from_notches(100_000),
        refund_height: Height::new(100),
        rate: FeeRate::from_notches_per_byte(1),
    };
    OpenChannel { terms, coin: OutPoint { txid: Txid::from_bytes([3; 32]), index: 1 }, has_own_rates: false }
}

#[test]
fn payments_grow_and_the_best_one_closes() {
    let channel = channel();
    let mut known = Amount::ZERO;
    for sum in [1000, 1001, 50_000] {
        let mut payment = channel.payment(Amount::from_notches(sum), channel.terms.rate).unwrap();
        assert!(matches!(channel.check(&payment, known), Err(ContractError::Unsigned)));
        payment.sign(&secret(1)).unwrap();
        (known, payment) = channel.check(&payment, known).unwrap();
        assert_eq!(known.to_notches(), sum);
        assert!(matches!(channel.check(&payment, known), Err(ContractError::NothingNew { .. })));
        // Without the receiver's signature it is never complete, however late it is.
        assert!(payment.finalise(Some(Height::new(99)), None).is_err());
        payment.sign(&secret(2)).unwrap();
        let closing = payment.finalise(None, None).unwrap();
        let paid_out = closing.outputs.iter().map(|output| output.value.to_notches()).sum::<u64>();
        // The fee is exactly the rate times the size.
        assert_eq!(100_000 - paid_out, closing.encoded_size() as u64);
    }
}

#[test]
fn the_policy_is_restored_in_a_kept_payment() {
    let channel = channel();
    let mut payment = channel.payment(Amount::from_notches(1000), channel.terms.rate).unwrap();
    let SpendingPolicy::Threshold { of, .. } = &mut payment.inputs[0].policy else { panic!("two ways") };
    of[0] = SpendingPolicy::Opaque(of[0].hash());
    payment.sign(&secret(1)).unwrap();
    // The payment is valid, but the receiver cannot sign it.
    let payment = PartialTransaction::read(&payment.to_text()).unwrap();
    assert!(payment.clone().sign(&secret(2)).is_err());
    let (paid, mut kept) = channel.check(&payment, Amount::ZERO).unwrap();
    assert_eq!(paid.to_notches(), 1000);
    kept.sign(&secret(2)).unwrap();
    assert!(kept.finalise(None, None).is_ok());
}

#[test]
fn a_payment_on_other_terms_is_refused() {
    let channel = channel();
    let signed = |channel: &OpenChannel, sum| {
        let mut payment = channel.payment(Amount::from_notches(sum), channel.terms.rate).unwrap();
        payment.sign(&secret(1)).unwrap();
        payment
    };
    let mut other = channel.clone();
    other.coin.index = 2;
    assert!(matches!(channel.check(&signed(&other, 500), Amount::ZERO), Err(ContractError::Foreign)));
    // A lower fee would never confirm.
    let mut stingy = channel.clone();
    stingy.terms.rate = FeeRate::from_notches_per_kilobyte(10);
    assert!(matches!(channel.check(&signed(&stingy, 500), Amount::ZERO), Err(ContractError::Foreign)));
}

#[test]
fn a_payment_may_carry_a_higher_rate() {
    let fixed = channel();
    let channel = OpenChannel { has_own_rates: true, ..fixed.clone() };
    let signed = |channel: &OpenChannel, rate| {
        let mut payment = channel.payment(Amount::from_notches(1000), FeeRate::from_notches_per_byte(rate)).unwrap();
        payment.sign(&secret(1)).unwrap();
        payment
    };
    let size = channel.terms.size() as u64;
    for (rate, paid) in [(0, 1), (1, 1), (7, 7)] {
        let (known, kept) = channel.check(&signed(&channel, rate), Amount::ZERO).unwrap();
        assert_eq!((known.to_notches(), kept.fee().unwrap().to_notches()), (1000, paid * size), "{rate}");
    }
    // Channels of earlier versions have one rate, and their openings say so.
    assert_eq!(signed(&fixed, 7).fee().unwrap().to_notches(), size);
    assert!(matches!(fixed.check(&signed(&channel, 7), Amount::ZERO), Err(ContractError::Foreign)));
    for opened in [fixed, channel] {
        assert_eq!(OpenChannel::read(&opened.to_text()), Ok(opened));
    }
}

#[test]
fn the_change_is_spendable_only_after_a_block() {
    let channel = channel();
    let change = channel.terms.change();
    let payment = channel.payment(Amount::from_notches(1000), channel.terms.rate).unwrap();
    assert!(payment.outputs.iter().any(|output| output.lock == change.hash()));
    let signature = |key: &PublicKey| (*key == channel.terms.payer).then(|| Signature::from_bytes([0; 64]));
    let lacks = |height| {
        let (height, coin_height) = (Some(Height::new(height)), Some(Height::new(50)));
        let at_hand = AtHand { signature: &signature, preimage: &|_| None, height, coin_height };
        ways(&change)[0].lacks(&change, &at_hand)
    };
    // The mempool treats its own transactions as part of the next block.
    assert_eq!(lacks(50), [Condition::FromHeight(Height::new(51))]);
    assert_eq!(lacks(51), []);
}

#[test]
fn a_payment_beyond_the_capacity_is_refused() {
    let channel = channel();
    let rate = channel.terms.rate;
    let most = 100_000 - rate.fee_for(channel.terms.size()).to_notches();
    let payment = channel.payment(Amount::from_notches(most), rate).unwrap();
    assert_eq!(payment.outputs.len(), 1);
    let beyond = channel.payment(Amount::from_notches(most + 1), rate);
    assert!(matches!(beyond, Err(ContractError::Exhausted { left }) if left.to_notches() == most));
    assert!(matches!(channel.payment(Amount::from_notches(1), rate), Err(ContractError::TooLittle { .. })));
}

#[test]
fn a_first_transaction_that_was_bumped_is_followed() {
    let terms = channel().terms;
    let coin = Output { value: terms.capacity, lock: terms.policy().hash() };
    let other_coin = Output { value: Amount::from_notches(99_999), ..coin };
    let input = |index: &u32| Input {
        outpoint: OutPoint { txid: Txid::ZERO, index: *index },
        witness: Witness {
            policy: SpendingPolicy::Opaque(LockHash::ZERO),
            signatures: Vec::new(),
            preimages: Vec::new(),
        },
    };
    let paying = |spent: &[u32], outputs: &[Output]| Transaction {
        version: CURRENT_VERSION,
        inputs: spent.iter().map(input).collect(),
        outputs: outputs.to_vec(),
        memo: Vec::new(),
    };
    let funding = paying(&[1, 2], &[coin]);
    let channel = OpenChannel::new(terms, &funding).unwrap();
    let state = ChannelState {
        side: Side::Payer,
        wallet: "wallet".into(),
        confirmations: 0,
        paid: Amount::from_notches(1000),
        latest: Some(channel.payment(Amount::from_notches(1000), channel.terms.rate).unwrap()),
        channel,
        funding: Some(funding.clone()),
        last: None,
    };
    let table = [
        ("itself", funding, None),
        ("the same coins, and one more for the fee", paying(&[1, 2, 3], &[other_coin, coin]), Some((1, 100_000))),
        ("somebody else's coin under the same lock", paying(&[3], &[coin]), None),
        ("taken back", paying(&[1, 2], &[]), None),
        ("less than was agreed", paying(&[1, 2], &[other_coin]), Some((0, 99_999))),
    ];
    for (what, other, expected) in table {
        let mut followed = state.clone();
        assert_eq!(followed.follow(&other), expected.is_some(), "{what}");
        if let Some((index, capacity)) = expected {
            assert_eq!(followed.channel.coin, OutPoint { txid: other.txid(), index });
            assert_eq!(followed.channel.terms.capacity.to_notches(), capacity);
            assert_eq!((followed.paid, followed.latest, followed.funding), (Amount::ZERO, None, Some(other)));
        } else {
            assert_eq!(followed, state, "{what}");
        }
    }
}

/// The words lead to this address, where the change of a closed channel is, in every version.
#[test]
fn fixed_words_give_a_fixed_change_address() {
    let words = ["abandon"; 11].join(" ") + " about";
    let params = Params::mainnet();
    let source = KeySource::from(Words::parse(&words).unwrap());
    let account = source.account(CoinType::from(&params.address_prefix)).unwrap();
    let address = |index| {
        let policy = change_policy(account.policy_key(index).unwrap());
        Address::new(params.address_prefix.clone(), policy.hash()).to_string()
    };
    let expected = [
        "tally1qfp4097652whnzrlzcl6q634xvavm9yl7yjqrryse7nv9g8ly7lcstsqdnz",
        "tally1qkece4vj0f2eh6drz7gez6sgwrftpj4llgkjefljjcvlpav8hy5kq243v33",
    ];
    assert_eq!([address(0), address(1)], expected);
}

/// What the chain shows of the channel's coin.
#[derive(Clone, Copy)]
enum Coin {
    Missing,
    ChannelWait,
    There,
    /// A transaction has brought the receiver this much, and is this deep.
    Spent(u64, u32),
}

/// A channel over which 800 notches were paid, and its coin.
fn situation(side: Side, has_last: bool, tip: u32, coin: Coin) -> (ChannelState, ContractView) {
    let channel = channel();
    let policy = channel.terms.policy();
    let spent = Output { value: channel.terms.capacity, lock: policy.hash() };
    let mut view = ContractView { tip: Height::new(tip), lock: policy.hash(), ..ContractView::default() };
    let input = |height| PartialInput { outpoint: channel.coin, spent, height, policy: policy.clone() };
    match coin {
        Coin::Missing => {}
        Coin::ChannelWait => view.unspent.push(input(None)),
        Coin::There => view.unspent.push(input(Some(Height::new(5)))),
        Coin::Spent(brought, depth) => {
            let witness = Witness { policy: policy.clone(), signatures: Vec::new(), preimages: Vec::new() };
            let paid = Output { value: Amount::from_notches(brought), lock: channel.terms.payout };
            let by = Transaction {
                version: CURRENT_VERSION,
                inputs: vec![Input { outpoint: channel.coin, witness }],
                outputs: if brought > 0 { vec![paid] } else { Vec::new() },
                memo: Vec::new(),
            };
            view.spent_by.push((by, depth));
        }
    }
    let state = ChannelState {
        side,
        wallet: "wallet".into(),
        channel,
        confirmations: 0,
        funding: None,
        paid: Amount::from_notches(800),
        latest: None,
        last: has_last.then(|| Transaction::coinbase(Height::GENESIS, &[], Vec::new())),
    };
    (state, view)
}

#[test]
fn every_situation_has_its_step() {
    use Coin::{ChannelWait as Pending, Missing, Spent, There};
    let close = ChannelStep::Close { over: None };
    // The side, what it wants, whether it has sent its last transaction; the tip and the coin; the step.
    let table = [
        (Side::Payer, Wish::Keep, false, 10, Missing, ChannelStep::Open),
        (Side::Payer, Wish::Keep, false, 10, Pending, ChannelStep::Wait(ChannelWait::Opening)),
        (Side::Payer, Wish::Keep, false, 10, There, ChannelStep::Wait(ChannelWait::Open)),
        (Side::Payer, Wish::End, false, 98, There, ChannelStep::Wait(ChannelWait::Open)),
        (Side::Payer, Wish::End, false, 99, There, ChannelStep::Refund),
        (Side::Payer, Wish::Keep, false, 99, There, ChannelStep::Wait(ChannelWait::Open)),
        // Nodes have forgotten the refund.
        (Side::Payer, Wish::Keep, true, 99, There, ChannelStep::Refund),
        (Side::Payer, Wish::Keep, true, 99, Spent(0, 0), ChannelStep::Wait(ChannelWait::Refunding)),
        (Side::Payer, Wish::End, true, 99, Spent(0, 0), ChannelStep::Refund),
        (Side::Payer, Wish::End, true, 100, Spent(0, 1), ChannelStep::Refunded),
        (Side::Payer, Wish::Keep, false, 20, Spent(800, 0), ChannelStep::Wait(ChannelWait::Closing)),
        (Side::Payer, Wish::Keep, false, 20, Spent(800, 1), ChannelStep::Closed),
        (Side::Receiver, Wish::Keep, false, 10, Missing, ChannelStep::Wait(ChannelWait::Opening)),
        (Side::Receiver, Wish::Keep, false, 10, There, ChannelStep::Wait(ChannelWait::Open)),
        (Side::Receiver, Wish::End, false, 10, There, close),
        (Side::Receiver, Wish::Keep, true, 10, There, close),
        (Side::Receiver, Wish::Keep, true, 10, Spent(800, 0), ChannelStep::Wait(ChannelWait::Closing)),
        (Side::Receiver, Wish::End, true, 10, Spent(800, 0), ChannelStep::SpeedUp),
        (Side::Receiver, Wish::End, true, 10, Spent(800, 1), ChannelStep::Closed),
        // An old copy of the state file, or the payer's refund.
        (Side::Receiver, Wish::Keep, false, 10, Spent(300, 0), ChannelStep::Close { over: Some(Txid::ZERO) }),
        (Side::Receiver, Wish::Keep, false, 99, Spent(0, 0), ChannelStep::Close { over: Some(Txid::ZERO) }),
        (Side::Receiver, Wish::End, true, 100, Spent(0, 1), ChannelStep::Refunded),
    ];
    for (number, (side, wish, has_last, tip, coin, mut expected)) in table.into_iter().enumerate() {
        let (state, view) = situation(side, has_last, tip, coin);
        if let (ChannelStep::Close { over: Some(over) }, [(by, _)]) = (&mut expected, &view.spent_by[..]) {
            *over = by.txid();
        }
        assert_eq!(next_step(&state, &view, wish), expected, "row {number}");
    }
}

#[test]
fn a_setback_counts_while_the_coin_is_missing() {
    for (setback, expected) in [
        (Setback::Cancelled, ChannelStep::Cancelled),
        (Setback::Cancelling(Txid::ZERO), ChannelStep::Wait(ChannelWait::Cancellation(Txid::ZERO))),
        (Setback::Lost, ChannelStep::Wait(ChannelWait::LostCoin)),
    ] {
        let step = |coin| {
            let (state, view) = situation(Side::Payer, false, 10, coin);
            next_step(&state, &ContractView { setback: Some(setback), ..view }, Wish::Keep)
        };
        assert_eq!(step(Coin::Missing), expected);
        assert_eq!(step(Coin::There), ChannelStep::Wait(ChannelWait::Open));
    }
}

#[test]
fn the_readme_shows_every_situation() {
    let situations = [
        ("not in a block yet", 10, Coin::ChannelWait),
        ("locked", 10, Coin::There),
        ("locked, and the time is over", 99, Coin::There),
        ("the café's last transaction waits", 20, Coin::Spent(800, 0)),
        ("an old transaction of the café waits", 20, Coin::Spent(300, 0)),
        ("the guest's refund waits", 99, Coin::Spent(0, 0)),
        ("the café has its part", 20, Coin::Spent(800, 1)),
        ("the guest has everything", 100, Coin::Spent(0, 1)),
    ];
    let says = |step| match step {
        ChannelStep::Open => "sends the first transaction",
        ChannelStep::Close { .. } => "sends the best payment",
        ChannelStep::SpeedUp => "raises the fee if necessary",
        ChannelStep::Refund => "takes everything back",
        ChannelStep::Wait(ChannelWait::Opening | ChannelWait::Closing | ChannelWait::Refunding) => "waits for a block",
        ChannelStep::Wait(ChannelWait::Open) => "payments are possible",
        ChannelStep::Closed | ChannelStep::Refunded => "over",
        ChannelStep::Wait(_) | ChannelStep::Cancelled => panic!("no chain alone leads to {step:?}"),
    };
    let columns = [
        (Side::Payer, Wish::Keep),
        (Side::Payer, Wish::End),
        (Side::Receiver, Wish::Keep),
        (Side::Receiver, Wish::End),
    ];
    let mut table =
        "| the channel's coin | guest: `status` | guest: `refund` | café: `status` | café: `close` |\n|---|---|---|---|---|\n".to_owned();
    for (text, tip, coin) in situations {
        let cells = columns.map(|(side, wish)| {
            let (state, view) = situation(side, false, tip, coin);
            says(next_step(&state, &view, wish))
        });
        table += &format!("| {text} | {} |\n", cells.join(" | "));
    }
    assert_in_readme(&table);
}
