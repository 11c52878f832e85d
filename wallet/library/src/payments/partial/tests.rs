use proptest::prelude::{Just, Strategy, proptest};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::keys::SecretKey;
use tally_primitives::spending::{Preimage, SpendingPolicy};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_wallet_core::keys::{KeyPath, Keychain};
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::plan::{FeeLimit, Recipient, Request, SendAmount, plan};
use tally_wallet_core::policies::{Condition, KeyNames, parse};

use super::{OpenCoins, PartialError, PartialInput, PartialTransaction, View, Viewer, open_coins};

const GENESIS: BlockHash = BlockHash::from_bytes([7; 32]);

fn secret(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

fn names() -> KeyNames {
    let mut names = KeyNames::default();
    for (name, seed) in [("alice", 1), ("bob", 2), ("carol", 3), ("heir", 4)] {
        names.add(name, secret(seed).public_key()).unwrap();
    }
    names
}

fn policy(text: &str) -> SpendingPolicy {
    parse(text, &names(), &KeyNames::default()).unwrap().policy
}

/// Coins of 10,000 notches in block 10.
fn coins(policy: &SpendingPolicy, count: u8) -> Vec<OwnedCoin> {
    let coin = |index| OwnedCoin {
        outpoint: OutPoint { txid: Txid::from_bytes([index; 32]), index: 0 },
        value: Amount::from_notches(10_000),
        lock: policy.hash(),
        path: KeyPath { keychain: Keychain::Receive, index: 0 },
        height: Some(Height::new(10)),
        coinbase: false,
        spent_by: None,
    };
    (1..=count).map(coin).collect()
}

fn pay_from(open: &OpenCoins, policy: &SpendingPolicy, notches: u64) -> PartialTransaction {
    let amount = SendAmount::Exactly(Amount::from_notches(notches));
    let request = Request {
        recipients: vec![Recipient { to: LockHash::from_bytes([0xaa; 32]), amount }],
        memo: b"rent".to_vec(),
        input_size: open.input_size,
        ..Request::all_to(policy.hash(), FeeRate::from_notches_per_byte(2), FeeLimit::NONE)
    };

    let payment = plan(&request, &open.coins).unwrap();
    let inputs = payment.spent.iter().map(|coin| PartialInput::of(coin, policy.clone()));
    PartialTransaction::new(GENESIS, inputs.collect(), payment.outputs, request.memo).unwrap()
}

/// A payment in block 20.
fn create(policy: &SpendingPolicy, notches: u64, coin_count: u8) -> PartialTransaction {
    pay_from(&open_coins(coins(policy, coin_count), policy, None, Height::new(20)).unwrap(), policy, notches)
}

#[test]
fn two_of_three_sign_in_any_order() {
    let policy = policy("2 of (alice, bob, carol)");
    let empty = create(&policy, 15_000, 3);
    assert_eq!(empty.inputs.len(), 2);
    let signed = |seeds: &[u8]| {
        let mut partial = PartialTransaction::read(&empty.to_text()).unwrap();
        seeds.iter().for_each(|seed| partial.sign(&secret(*seed)).unwrap());
        partial
    };
    let finished = signed(&[1, 3]).finalise(None, None).unwrap();
    assert_eq!(signed(&[3, 1]).finalise(None, None).unwrap(), finished);
    // Each signs a copy, and the copies are combined.
    let mut combined = signed(&[3]);
    combined.combine(&signed(&[1])).unwrap();
    combined.combine(&signed(&[1])).unwrap();
    assert_eq!(combined, signed(&[1, 3]));
    // With a third signature two are used.
    assert_eq!(signed(&[1, 2, 3]).finalise(None, None).unwrap().inputs[0].witness.signatures.len(), 2);
    let missing = signed(&[2]).finalise(None, None).unwrap_err();
    let others = [1, 3].map(|seed| secret(seed).public_key()).to_vec();
    let lacks = vec![vec![Condition::Signatures { needed: 1, of: others }]];
    assert_eq!(missing, PartialError::Incomplete { input: 0, missing: lacks, names: KeyNames::default() });
    // The fee is exactly the rate times the size.
    assert_eq!(empty.fee().unwrap().to_notches(), 2 * finished.encoded_size() as u64);
}

#[test]
fn the_heir_waits_and_reveals_only_her_branch() {
    let policy = policy("alice or (heir and older(100 blocks))");
    let for_heir = |height| open_coins(coins(&policy, 1), &policy, Some(2), Height::new(height));
    let locked = for_heir(109).unwrap_err();
    assert_eq!(locked, PartialError::Locked { opens: Condition::FromHeight(Height::new(110)) });
    let mut partial = pay_from(&for_heir(110).unwrap(), &policy, 5000);
    partial.sign(&secret(4)).unwrap();
    assert!(matches!(partial.finalise(None, None), Err(PartialError::Incomplete { .. })));
    assert!(matches!(partial.finalise(Some(Height::new(109)), None), Err(PartialError::Incomplete { .. })));
    let transaction = partial.finalise(Some(Height::new(110)), None).unwrap();
    let SpendingPolicy::Threshold { of, .. } = &transaction.inputs[0].witness.policy else { panic!("a threshold") };
    assert!(matches!(of[0], SpendingPolicy::Opaque(_)));
    // The requested way is used, even if a smaller one is complete.
    partial.sign(&secret(1)).unwrap();
    let way = |number| partial.finalise(Some(Height::new(110)), Some(number));
    assert_eq!(way(2).unwrap(), transaction);
    assert_ne!(way(1).unwrap(), transaction);
    assert_eq!(way(3).unwrap_err(), PartialError::NoSuchWay { number: 3, ways: 2 });
}

#[test]
fn a_secret_counts_only_where_the_policy_asks() {
    let preimage = Preimage::from_bytes([5; 32]);
    let policy = policy(&format!("(bob and hash({})) or (alice and after(500))", preimage.hash()));
    let mut partial = create(&policy, 5000, 1);
    assert!(!partial.reveal(Preimage::from_bytes([6; 32])));
    partial.sign(&secret(2)).unwrap();
    assert!(partial.finalise(None, None).is_err());
    assert!(partial.reveal(preimage));
    let transaction = PartialTransaction::read(&partial.to_text()).unwrap().finalise(None, None).unwrap();
    assert_eq!(transaction.inputs[0].witness.preimages, [preimage]);
}

#[test]
fn what_no_wallet_makes_is_refused() {
    let policy = policy("alice");
    let partial = create(&policy, 5000, 1);
    let refused = |change: &dyn Fn(&mut PartialTransaction)| {
        let mut changed = partial.clone();
        changed.sign(&secret(1)).unwrap();
        change(&mut changed);
        matches!(PartialTransaction::read(&changed.to_text()), Err(PartialError::Invalid { .. }))
    };
    assert!(!refused(&|_| {}));
    assert!(refused(&|partial| partial.outputs[0].value = Amount::from_notches(10_001)));
    // Another value would hide a fee, but the signature covers it.
    assert!(refused(&|partial| partial.inputs[0].spent.value = Amount::from_notches(20_000)));
    assert!(refused(&|partial| partial.outputs[0].lock = LockHash::ZERO));
    assert!(refused(&|partial| partial.inputs.push(partial.inputs[0].clone())));
    assert!(refused(&|partial| partial.inputs[0].policy = SpendingPolicy::After(Height::new(1))));
    assert!(refused(&|partial| partial.inputs.clear()));
    assert!(refused(&|partial| partial.memo = vec![0; 81]));
    let mut stranger = partial.clone();
    assert_eq!(stranger.sign(&secret(9)), Err(PartialError::NotMine));
    stranger.memo.push(0);
    let different = PartialError::Different { one: stranger.unsigned().txid(), other: partial.unsigned().txid() };
    assert_eq!(stranger.combine(&partial), Err(different));
}

#[test]
fn a_hidden_policy_is_never_complete() {
    let mut partial = create(&policy("alice"), 15_000, 2);
    let hidden = &mut partial.inputs[0];
    hidden.policy = SpendingPolicy::Opaque(hidden.spent.lock);
    assert_eq!(seen(&partial, None).progress(), "Signed by nobody yet\nIt can never be spent");

    partial.sign(&secret(1)).unwrap();
    assert!(!seen(&partial, None).complete);
}

fn seen(partial: &PartialTransaction, height: Option<Height>) -> View {
    partial.view(&Viewer {
        prefix: "dtally".parse().unwrap(),
        names: names(),
        label: &|lock| (*lock == partial.inputs[0].spent.lock).then(|| "family".to_owned()),
        height,
    })
}

#[test]
fn a_person_sees_who_gets_what() {
    let policy = policy("2 of (alice, bob, carol)");
    let mut partial = create(&policy, 5000, 1);
    partial.sign(&secret(2)).unwrap();
    let text = seen(&partial, None).text();
    for part in
        ["0.00005000 TALLY  dtally1", "(family)", "fee", "Memo: rent", "Signed by bob", "Missing: 1 of alice, carol"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
    partial.sign(&secret(1)).unwrap();
    assert!(seen(&partial, None).complete);
    // A memo cannot control the terminal.
    partial.memo = b"\x1b[2J".to_vec();
    assert_eq!(seen(&partial, None).memo, "1b5b324a");
}

proptest! {
    #[test]
    fn signatures_meet_in_any_order(turns in Just(vec![1u8, 2, 3, 4]).prop_shuffle(), pairs in proptest::collection::vec((0..4usize, 0..4usize), 12)) {
        let policy = policy("4 of (alice, bob, carol, heir)");
        let partial = create(&policy, 5000, 1);
        let mut copies = vec![partial; 4];
        for (copy, seed) in copies.iter_mut().zip(&turns) {
            copy.sign(&secret(*seed)).unwrap();
        }
        for (to, from) in pairs {
            let other = copies[from].clone();
            copies[to].combine(&other).unwrap();
        }
        let (first, rest) = copies.split_first_mut().unwrap();
        rest.iter().for_each(|copy| first.combine(copy).unwrap());
        let transaction = first.finalise(None, None).unwrap();
        assert_eq!(transaction.inputs[0].witness.signatures.len(), 4);
    }
}
