use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::spending::SpendContext;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};

use super::{
    FeeLimit, OtherKeys, Payment, PaymentError, Recipient, Request, SendAmount, ToBeat, plan, plan_replacement,
};
use crate::keys::{Account, CoinType, KeyPath, Keychain, Words};
use crate::ledger::OwnedCoin;
use crate::plan::Parents;
use crate::selection::SelectionError;

const TO: LockHash = LockHash::from_bytes([0xaa; 32]);
const CHANGE: LockHash = LockHash::from_bytes([0xbb; 32]);
const GENESIS: BlockHash = BlockHash::from_bytes([7; 32]);

fn account() -> Account {
    Account::derive(&Words::from_entropy(&[5; 16]).unwrap().seed(""), CoinType::TESTNETS).unwrap()
}

fn coin(account: &Account, index: u32, value: u64) -> OwnedCoin {
    let path = KeyPath { keychain: Keychain::Receive, index };
    let [low, high, ..] = index.to_le_bytes();
    let mut txid = [0; 32];
    // The reverse order of the indexes, so that sorting has an effect.
    txid[..2].copy_from_slice(&[0xff - low, high]);
    OwnedCoin {
        outpoint: OutPoint { txid: Txid::from_bytes(txid), index },
        value: Amount::from_notches(value),
        lock: account.policy(path).unwrap().hash(),
        path,
        height: Some(Height::new(1)),
        coinbase: false,
        spent_by: None,
    }
}

fn request(amount: SendAmount) -> Request {
    Request {
        recipients: vec![Recipient { to: TO, amount }],
        rate: FeeRate::from_notches_per_byte(2),
        memo: Vec::new(),
        change_to: CHANGE,
        limit: FeeLimit::UpTo(Amount::from_notches(1_000_000)),
        must_spend: Vec::new(),
        input_size: crate::plan::key_input(),
        parents: Parents::default(),
    }
}

const fn notches(value: u64) -> SendAmount {
    SendAmount::Exactly(Amount::from_notches(value))
}

/// Checks the transaction by the rules of consensus.
fn check(payment: &Payment, account: &Account) -> Transaction {
    let transaction = payment.sign(account, &GENESIS).unwrap();
    assert_eq!(transaction.encoded_size(), payment.size);
    let spent: Vec<Output> = payment.spent.iter().map(OwnedCoin::output).collect();
    let sighash = transaction.sighash(&GENESIS, &spent);
    for (input, output) in transaction.inputs.iter().zip(&spent) {
        assert_eq!(input.witness.policy.hash(), output.lock);
        input.witness.policy.check_limits().unwrap();
        let context = SpendContext { height: Height::new(9), coin_height: Height::new(1), sighash: &sighash };
        input.witness.evaluate(&context).unwrap();
    }
    let sum = |outputs: &[Output]| Amount::checked_sum(outputs.iter().map(|output| output.value)).unwrap();
    assert_eq!(sum(&spent).checked_sub(sum(&transaction.outputs)), Some(payment.fee));
    transaction
}

#[test]
fn sizes_are_those_of_the_encoding() {
    // version 4, three list lengths of 8; outpoint 36, policy 4 + 32, signatures 8 + 64, preimages 8; value 8, lock 32.
    assert_eq!(
        (crate::plan::size_without_inputs(0, 0), crate::plan::key_input(), crate::plan::output_size()),
        (28, 152, 40)
    );
}

#[test]
fn a_payment_with_change_pays_the_rate_exactly() {
    let account = account();
    let coins = [coin(&account, 0, 1_000_000), coin(&account, 1, 50_000)];
    let payment = plan(&request(notches(400_000)), &coins).unwrap();
    let size = 28 + 152 + 2 * 40;
    assert_eq!((payment.size, payment.fee), (size, Amount::from_notches(2 * size as u64)));
    assert_eq!(payment.change, Some(Amount::from_notches(1_000_000 - 400_000 - 2 * size as u64)));
    let transaction = check(&payment, &account);
    assert!(transaction.outputs.contains(&Output { value: Amount::from_notches(400_000), lock: TO }));
    assert!(transaction.outputs.contains(&Output { value: payment.change.unwrap(), lock: CHANGE }));
}

#[test]
fn the_order_of_coins_changes_no_payment() {
    let account = account();
    let mut coins = Vec::from_iter((0..10).map(|index| coin(&account, index, 1_000_000)));
    let spent = |coins: &[OwnedCoin]| plan(&request(notches(2_500_000)), coins).unwrap().spent;
    let first = spent(&coins);

    for _ in 1..coins.len() {
        coins.rotate_left(1);
        assert_eq!(spent(&coins), first);
    }
}

#[test]
fn inputs_and_outputs_are_sorted() {
    let account = account();
    let coins: Vec<OwnedCoin> = (0..5).map(|index| coin(&account, index, 100_000)).collect();
    let transaction = check(&plan(&request(notches(420_000)), &coins).unwrap(), &account);
    assert!(transaction.inputs.is_sorted_by_key(|input| input.outpoint));
    assert!(transaction.outputs.is_sorted_by_key(|output| output.value));
    assert_eq!((transaction.inputs.len(), transaction.outputs.len()), (5, 2));
}

#[test]
fn max_leaves_nothing_but_the_fee() {
    let account = account();
    // The last coin is worth less than its own input costs at this rate.
    let coins = [coin(&account, 0, 70_000), coin(&account, 1, 30_000), coin(&account, 2, 303)];
    let payment = plan(&request(SendAmount::Max), &coins).unwrap();
    let size = 28 + 2 * 152 + 40;
    assert_eq!((payment.size, payment.fee, payment.change), (size, Amount::from_notches(2 * size as u64), None));
    assert_eq!(payment.amounts, [Amount::from_notches(100_000 - 2 * size as u64)]);
    assert_eq!(check(&payment, &account).outputs.len(), 1);
}

#[test]
fn the_memo_is_carried_and_paid_for() {
    let account = account();
    let coins = [coin(&account, 0, 1_000_000)];
    let with_memo = Request { memo: b"rent".to_vec(), ..request(notches(1_000)) };
    let payment = plan(&with_memo, &coins).unwrap();
    assert_eq!(payment.size, 28 + 152 + 80 + 4);
    assert_eq!(check(&payment, &account).memo, b"rent");
    let too_long = Request { memo: vec![b'x'; 81], ..with_memo };
    assert_eq!(plan(&too_long, &coins), Err(PaymentError::MemoTooLong { size: 81 }));
}

#[test]
fn unconfirmed_change_is_used_only_where_it_must() {
    let account = account();
    let waiting = OwnedCoin { height: None, ..coin(&account, 0, 900_000) };
    let coins = [waiting.clone(), coin(&account, 1, 100_000)];
    let small = plan(&request(notches(50_000)), &coins).unwrap();
    assert!(small.spent.iter().all(|coin| coin.height.is_some()));
    let large = plan(&request(notches(950_000)), &coins).unwrap();
    assert!(large.spent.contains(&waiting));
}

#[test]
fn what_cannot_be_paid_is_refused() {
    let account = account();
    let coins = [coin(&account, 0, 10_000)];
    let least = DUST_LIMIT.to_notches();
    assert!(matches!(plan(&request(notches(least - 1)), &coins), Err(PaymentError::Dust { .. })));
    assert!(matches!(plan(&request(notches(0)), &coins), Err(PaymentError::Dust { .. })));
    plan(&request(notches(least)), &coins).unwrap();
    // The fee of 2 × 220 notches is added.
    plan(&request(notches(10_000 - 440)), &coins).unwrap();
    let error = plan(&request(notches(10_000 - 439)), &coins).unwrap_err();
    let expected = SelectionError::NotEnough {
        needed: Amount::from_notches(10_001),
        available: Amount::from_notches(10_000),
        too_small: Amount::ZERO,
        frozen: Amount::ZERO,
    };
    assert_eq!(error, PaymentError::Selection(expected));
    assert!(matches!(plan(&request(SendAmount::Max), &[]), Err(PaymentError::Selection(_))));
    assert!(matches!(plan(&request(notches(u64::MAX)), &coins), Err(PaymentError::Selection(_))));
}

#[test]
fn missing_funds_name_coins_below_their_fee() {
    let account = account();
    // An input costs 304 notches.
    let coins = [coin(&account, 0, 10_000), coin(&account, 1, 300), coin(&account, 2, 303)];
    let mut error = plan(&request(notches(20_000)), &coins).unwrap_err();
    let text = "not enough funds: 0.00020440 TALLY needed (fee included), 0.00010603 TALLY spendable, \
                of which 0.00000603 TALLY are in coins worth less than their fee";
    assert_eq!(error.to_string(), text);
    if let PaymentError::Selection(SelectionError::NotEnough { frozen, .. }) = &mut error {
        *frozen = Amount::ONE_TALLY;
    }
    let with_frozen = error;
    assert_eq!(with_frozen.to_string(), format!("{text}; 1.00000000 TALLY more are frozen"));
}

#[test]
fn an_absurd_fee_is_refused_unless_meant() {
    let account = account();
    let coins = [coin(&account, 0, 1_000_000_000)];
    let usual = |amount: u64, rate: u64| {
        let rate = FeeRate::from_notches_per_byte(rate);
        plan(&Request { rate, limit: FeeLimit::Usual, ..request(notches(amount)) }, &coins)
    };
    usual(1_000_000, 1_000).unwrap();
    assert!(matches!(usual(1_000_000, 1_001), Err(PaymentError::AbsurdRate { .. })));
    assert!(matches!(usual(100_000_000, 40_000), Err(PaymentError::FeeAboveLimit { .. })));
    usual(520, 2).unwrap();
    assert!(matches!(usual(519, 2), Err(PaymentError::FeeAboveAmount { .. })));
    let costly = Request { rate: FeeRate::from_notches_per_byte(5_000), ..request(notches(1_000)) };
    assert!(matches!(plan(&costly, &coins), Err(PaymentError::FeeAboveLimit { .. })));
    plan(&Request { limit: FeeLimit::UpTo(Amount::ONE_TALLY), ..costly }, &coins).unwrap();
}

#[test]
fn one_of_several_recipients_may_get_the_rest() {
    let account = account();
    let coins = [coin(&account, 0, 1_000_000), coin(&account, 1, 500_000)];
    let other = LockHash::from_bytes([0xcc; 32]);
    let to = |to, amount| Recipient { to, amount };
    let pay = |recipients| plan(&Request { recipients, ..request(notches(0)) }, &coins);
    let both = pay(vec![to(TO, notches(700_000)), to(other, notches(5_000))]).unwrap();
    assert_eq!(both.amount(), Amount::from_notches(705_000));
    assert_eq!(check(&both, &account).outputs.len(), 3);
    let rest = pay(vec![to(other, notches(700_000)), to(TO, SendAmount::Max)]).unwrap();
    let fee = 2 * (28 + 2 * 152 + 2 * 40);
    assert_eq!(rest.amounts, [700_000, 800_000 - fee].map(Amount::from_notches));
    assert_eq!((rest.fee, rest.change), (Amount::from_notches(fee), None));
    check(&rest, &account);
    let greedy = pay(vec![to(TO, SendAmount::Max), to(other, SendAmount::Max)]);
    assert_eq!(greedy, Err(PaymentError::SeveralMax));
}

#[test]
fn named_coins_are_all_spent_and_no_others() {
    let account = account();
    let must_spend = vec![coin(&account, 0, 100_000), coin(&account, 1, 100_000)];
    let payment = plan(&Request { must_spend, ..request(notches(1_000)) }, &[]).unwrap();
    assert_eq!((payment.spent.len(), payment.change), (2, Some(Amount::from_notches(199_000 - 2 * 412))));
    check(&payment, &account);
    let must_spend = vec![coin(&account, 0, 1_000)];
    let error = plan(&Request { must_spend, ..request(notches(1_000)) }, &[]).unwrap_err();
    assert!(matches!(error, PaymentError::Selection(SelectionError::NotEnough { .. })), "{error}");
}

#[test]
fn a_child_pays_for_its_parents() {
    let account = account();
    let parents = Parents { size: 260, fee: Amount::from_notches(260) };
    let rate = FeeRate::from_notches_per_byte(10);
    let request = Request { rate, parents, must_spend: vec![coin(&account, 0, 100_000)], ..request(SendAmount::Max) };
    let payment = plan(&request, &[]).unwrap();
    // 260 + 220 bytes at 10 notches, less the fee that was paid already.
    assert_eq!((payment.size, payment.fee), (220, Amount::from_notches(4_800 - 260)));
    check(&payment, &account);
}

#[test]
fn large_parents_can_be_sped_up() {
    let account = account();
    let speed_up = |size: usize, rate| {
        // They pay one notch a byte.
        let parents = Parents { size, fee: Amount::from_notches(size as u64) };
        let (rate, must_spend) = (FeeRate::from_notches_per_byte(rate), vec![coin(&account, 0, 1_000_000)]);
        plan(&Request { rate, parents, must_spend, limit: FeeLimit::Usual, ..request(SendAmount::Max) }, &[])
    };
    // The child alone has 220 bytes. Together with the largest parent it exceeds the limit for one transaction, which does not apply.
    for (size, rate, fee) in [(99_932, 2, 99_932 + 440), (30_000, 10, 270_000 + 2_200), (260, 1_000, 480_000 - 260)] {
        let payment = speed_up(size, rate).unwrap();
        assert_eq!((payment.size, payment.fee.to_notches()), (220, fee), "{size} bytes at {rate}");
        check(&payment, &account);
    }
    let rate = FeeRate::from_notches_per_byte(1_001);
    assert_eq!(speed_up(260, 1_001), Err(PaymentError::AbsurdRate { rate }));
}

#[test]
fn a_replacement_pays_for_what_it_throws_out() {
    struct Case {
        name: &'static str,
        thrown_out: u64,
        old_rate: u64,
        asked: u64,
        fee: u64,
    }
    let account = account();
    let coins = [coin(&account, 0, 1_000_000)];
    // A payment with change has 260 bytes.
    let cases = [
        Case { name: "what was asked for is enough", thrown_out: 260, old_rate: 1, asked: 5, fee: 5 * 260 },
        Case { name: "a notch a byte more than before", thrown_out: 260, old_rate: 1, asked: 1, fee: 2 * 260 },
        Case { name: "descendants are paid for as well", thrown_out: 9_000, old_rate: 1, asked: 5, fee: 9_260 },
        Case { name: "the rate must rise", thrown_out: 100, old_rate: 10, asked: 5, fee: 2_601 },
    ];
    for Case { name, thrown_out, old_rate, asked, fee } in cases {
        let to_beat = ToBeat {
            fees: Amount::from_notches(thrown_out),
            rate: FeeRate::from_notches_per_byte(old_rate),
            incremental: FeeRate::from_notches_per_byte(1),
        };
        let request = Request { rate: FeeRate::from_notches_per_byte(asked), ..request(notches(5_000)) };
        let (payment, rate) = plan_replacement(&request, &coins, &to_beat).unwrap();
        assert_eq!((payment.size, payment.fee.to_notches()), (260, fee), "{name}");
        assert_eq!(rate > request.rate, fee > asked * 260, "{name}");
    }
}

#[test]
fn loose_keys_sign_for_their_coins() {
    let account = account();
    let coins = [coin(&account, 3, 90_000), coin(&account, 7, 80_000)];
    let policies = coins.iter().map(|coin| (coin.lock, account.policy(coin.path).unwrap())).collect();
    let secrets = coins.iter().map(|coin| account.secret_key(coin.path).unwrap());
    let keys = secrets.map(|key| (key.public_key(), key)).collect();
    let keys = OtherKeys { policies, way: None, keys, height: Height::new(2) };
    let payment = plan(&request(SendAmount::Max), &coins).unwrap();
    assert_eq!(payment.sign(&keys, &GENESIS).unwrap().inputs.len(), 2);
    let payment = plan(&request(SendAmount::Max), &[coin(&account, 4, 90_000)]).unwrap();
    assert!(matches!(payment.sign(&keys, &GENESIS), Err(PaymentError::Keys(_))));
}

#[test]
fn coins_of_other_keys_are_not_signed() {
    let account = account();
    let foreign = OwnedCoin { lock: LockHash::from_bytes([1; 32]), ..coin(&account, 0, 100_000) };
    let payment = plan(&request(notches(1_000)), &[foreign]).unwrap();
    assert!(matches!(payment.sign(&account, &GENESIS), Err(PaymentError::SelfCheck { .. })));
}
