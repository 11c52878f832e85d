use std::sync::OnceLock;

use proptest::prelude::{BoxedStrategy, Just, Strategy, any, prop_oneof, proptest};
use proptest::sample::Index;
use tally_primitives::hash::{LockHash, PreimageHash, SigHash};
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::params::Params;
use tally_primitives::spending::{Preimage, SpendContext, SpendingPolicy};
use tally_primitives::units::Height;

use super::{
    AtHand, Condition, KeyNames, MAX_WAYS, NamedPolicy, Problem, UnixTime, depends_on_tip, describe, full_text,
    is_long, keys_of, needs_signature, parse, risks, satisfy, short_text, ways,
};

fn secret(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

const KEYS: u8 = 24;

/// The public keys, computed once.
fn key(seed: u8) -> PublicKey {
    static KNOWN: OnceLock<Vec<PublicKey>> = OnceLock::new();
    KNOWN.get_or_init(|| (1..=KEYS).map(|seed| secret(seed).public_key()).collect())[usize::from(seed) - 1]
}

fn names() -> KeyNames {
    let mut names = KeyNames::default();
    for (name, seed) in [("alice", 1), ("bob", 2), ("carol", 3), ("heir", 4)] {
        names.add(name, key(seed)).unwrap();
    }
    names
}

fn read(text: &str) -> SpendingPolicy {
    parse(text, &names(), &KeyNames::default()).unwrap_or_else(|error| panic!("{error}")).policy
}

#[test]
fn words_mean_what_they_say() {
    let [alice, bob, carol, heir] = [1, 2, 3, 4].map(|seed| SpendingPolicy::Key(key(seed)));
    let threshold = |required, of| SpendingPolicy::Threshold { required, of };
    assert_eq!(read("alice"), alice);
    assert_eq!(read("2 of (alice, bob, carol)"), threshold(2, vec![alice.clone(), bob.clone(), carol.clone()]));
    let later = threshold(2, vec![heir, SpendingPolicy::Older(1000)]);
    assert_eq!(read("alice or (heir and older(1000 blocks))"), threshold(1, vec![alice.clone(), later.clone()]));
    assert_eq!(read("((alice)) or (heir and older(1000))"), threshold(1, vec![alice.clone(), later]));
    let all = threshold(3, vec![alice.clone(), bob, carol]);
    assert_eq!(read("alice and bob and carol"), all);
    assert_eq!(read("3 of (alice, bob, carol)"), all);
    assert_eq!(read("after(height 7)"), SpendingPolicy::After(Height::new(7)));
    assert_eq!(read(&format!("key({})", key(1))), alice);
    assert_eq!(read(&format!("ann={} and ann2={}", key(1), key(2))), read("alice and bob"));
}

#[test]
fn the_full_text_needs_no_names_from_elsewhere() {
    let named = parse("(alice and bob) or (alice and older(5))", &names(), &KeyNames::default()).unwrap();
    let text = full_text(&named.policy, &named.names);
    assert_eq!(text, format!("(alice={} and bob={}) or (alice and older(5 blocks))", key(1), key(2)));
    assert_eq!(parse(&text, &KeyNames::default(), &KeyNames::default()).unwrap(), named);
    assert_eq!(short_text(&named.policy, &named.names), "(alice and bob) or (alice and older(5 blocks))");
}

/// The text that the error marks, and the problem.
fn refused(text: &str) -> (String, Problem) {
    let error = parse(text, &names(), &KeyNames::default()).unwrap_err();
    (text[error.place.clone()].to_owned(), error.problem)
}

#[test]
fn errors_name_their_place() {
    /// A text, the part of it that the error marks, and a check of the problem.
    type Case = (&'static str, &'static str, fn(&Problem) -> bool);
    let table: [Case; 17] = [
        ("2 of (alice, dave, carol)", "dave", |problem| matches!(problem, Problem::UnknownName { .. })),
        ("alice and bob or carol", "or", |problem| *problem == Problem::Ambiguous),
        ("alice bob", "bob", |problem| *problem == Problem::LeftOver),
        ("alice & bob", "&", |problem| matches!(problem, Problem::Character { character: '&' })),
        ("alice and", "", |problem| matches!(problem, Problem::Expected { .. })),
        ("", "", |problem| matches!(problem, Problem::Expected { .. })),
        ("(alice", "", |problem| matches!(problem, Problem::Expected { expected: "')'" })),
        ("4 of (alice, bob, carol)", "4", |problem| *problem == Problem::Number { least: 1, most: 3 }),
        ("0 of (alice)", "0", |problem| matches!(problem, Problem::Number { .. })),
        ("2 of (alice, alice, bob)", "alice", |problem| *problem == Problem::Twice),
        ("older(-5)", "-5", |problem| matches!(problem, Problem::Number { .. })),
        ("later(5)", "later", |problem| matches!(problem, Problem::Expected { .. })),
        ("hash(12)", "12", |problem| *problem == Problem::NotAHash),
        ("key(12)", "12", |problem| *problem == Problem::NotAKey),
        ("and", "and", |problem| matches!(problem, Problem::Name(_))),
        ("1 of (1 of (1 of (1 of (alice))))", "alice", |problem| *problem == Problem::TooDeep),
        ("alice or bob or (older(1) and (older(2) or (older(3) and (heir))))", "older(3)", |problem| {
            *problem == Problem::TooDeep
        }),
    ];
    for (text, place, is_right) in table {
        let (marked, problem) = refused(text);
        assert_eq!(marked, place, "{text}: {problem:?}");
        assert!(is_right(&problem), "{text}: {problem:?}");
    }
    let off_the_curve = format!("key({})", "ff".repeat(32));
    assert_eq!(refused(&off_the_curve).1, Problem::NotOnCurve);
    let wide = format!("1 of ({})", vec!["older(1)"; 17].join(", "));
    assert_eq!(refused(&wide).1, Problem::TooWide);
    let many = format!("({}) or ({})", vec!["older(1)"; 16].join(" and "), vec!["older(2)"; 16].join(" and "));
    assert_eq!(refused(&many), ("older(2)".to_owned(), Problem::TooMany));
    assert_eq!(refused(&"(".repeat(100_000)).1, Problem::TooDeep);
}

#[test]
fn a_caret_stands_under_the_place() {
    let shown = |text: &str| parse(text, &names(), &KeyNames::default()).unwrap_err().to_string();
    let lines = shown("2 of (alice, dave, carol)");
    assert!(lines.ends_with("\n  2 of (alice, dave, carol)\n               ^^^^"), "{lines}");
    // Of a long line only the part around the place is shown.
    let keys = [key(7), key(8)].map(|key| key.to_string());
    let lines = shown(&format!("2 of ({}, {}, dave, alice)", keys[0], keys[1]));
    let lines: Vec<&str> = lines.lines().collect();
    let column = lines[2].chars().take_while(|character| *character == ' ').count();
    let marked: String = lines[1].chars().skip(column).take(4).collect();
    assert_eq!((marked.as_str(), lines[2].trim()), ("dave", "^^^^"), "{lines:?}");
    assert!(lines[1].chars().count() < 80);
    let lines = shown("alice\nor dave\nor bob");
    assert!(lines.ends_with("\n  or dave\n     ^^^^"), "{lines}");
}

/// Policies within the limits; `depth` levels at most.
fn policies(depth: u32) -> BoxedStrategy<SpendingPolicy> {
    let leaf = prop_oneof![
        (1..=KEYS).prop_map(|seed| SpendingPolicy::Key(key(seed))),
        any::<[u8; 32]>().prop_map(|bytes| SpendingPolicy::Preimage(PreimageHash::from_bytes(bytes))),
        any::<[u8; 32]>().prop_map(|bytes| SpendingPolicy::Opaque(LockHash::from_bytes(bytes))),
        any::<u32>().prop_map(|height| SpendingPolicy::After(Height::new(height))),
        any::<u32>().prop_map(SpendingPolicy::Older),
    ];
    leaf.prop_recursive(depth - 1, 32, 6, |child| {
        (proptest::collection::vec(child, 1..=6), any::<Index>()).prop_map(|(mut of, required)| {
            // The same key twice in one list is refused.
            let mut seen: Vec<SpendingPolicy> = Vec::new();
            of.retain(|child| {
                !seen.contains(child) && {
                    seen.push(child.clone());
                    true
                }
            });
            let required = u8::try_from(required.index(of.len()) + 1).unwrap();
            SpendingPolicy::Threshold { required, of }
        })
    })
    .prop_filter("within the limits", |policy| policy.check_limits().is_ok())
    .boxed()
}

/// Some keys have names, some have none.
fn some_names(policy: &SpendingPolicy) -> KeyNames {
    let mut names = KeyNames::default();
    for key in keys_of(policy).into_iter().filter(|key| key.as_bytes()[0] % 2 == 0) {
        names.add(&format!("k{:.8}", key.to_string()), key).unwrap();
    }
    names
}

proptest! {
    #[test]
    fn text_and_policy_say_the_same(policy in policies(4)) {
        let named = NamedPolicy { names: some_names(&policy), policy };
        let text = full_text(&named.policy, &named.names);
        let read = parse(&text, &KeyNames::default(), &KeyNames::default()).unwrap();
        assert_eq!(read, named, "{text}");
        assert_eq!(full_text(&read.policy, &read.names), text);
    }

    #[test]
    fn no_text_makes_the_parser_panic(text in "[ a-c(),=0-9€\n]{0,40}|(2 of \\(|and |or |older\\(|\\)|alice |, ){0,30}") {
        if let Err(error) = parse(&text, &names(), &KeyNames::default()) {
            assert!(!error.to_string().is_empty());
        }
    }

    #[test]
    fn every_way_satisfies_its_policy(policy in policies(4), height in prop_oneof![Just(0), Just(1_000_000), any::<u32>()]) {
        let policy = with_known_secrets(policy);
        let sighash = SigHash::from_bytes([9; 32]);
        let signature = |wanted: &PublicKey| {
            let seed = (1..=KEYS).find(|seed| key(*seed) == *wanted)?;
            Some(secret(seed).sign(&sighash))
        };
        let at_hand = AtHand {
            signature: &signature,
            preimage: &|hash| [Preimage::from_bytes([5; 32])].into_iter().find(|preimage| preimage.hash() == *hash),
            height: Some(Height::new(height)),
            coin_height: Some(Height::GENESIS),
        };
        let context = SpendContext { height: Height::new(height), coin_height: Height::GENESIS, sighash: &sighash };
        let found = ways(&policy);
        let mut is_any_open = false;
        for way in &found {
            let lacks = way.lacks(&policy, &at_hand);
            let witness = satisfy(&policy, Some(way), &at_hand);
            assert_eq!(witness.is_some(), lacks.is_empty(), "{lacks:?}");
            assert!(lacks.iter().all(|condition| matches!(condition, Condition::FromHeight(_))), "{lacks:?}");
            if let Some(witness) = witness {
                is_any_open = true;
                assert_eq!(witness.evaluate(&context), Ok(()));
                assert_eq!(witness.policy.hash(), policy.hash());
                let input = tally_primitives::transaction::Input {
                    outpoint: tally_primitives::transaction::OutPoint { txid: tally_primitives::hash::Txid::ZERO, index: 0 },
                    witness,
                };
                assert_eq!(tally_primitives::encode::encoded_size(&input), way.input_size(&policy));
            }
        }
        let best = satisfy(&policy, None, &at_hand);
        if found.len() < MAX_WAYS {
            assert_eq!(best.is_some(), is_any_open);
        }
        if let Some(best) = best {
            assert_eq!(best.evaluate(&context), Ok(()));
        }
    }
}

/// The same policy with hashes whose secrets are known.
fn with_known_secrets(policy: SpendingPolicy) -> SpendingPolicy {
    match policy {
        SpendingPolicy::Preimage(_) => SpendingPolicy::Preimage(Preimage::from_bytes([5; 32]).hash()),
        SpendingPolicy::Threshold { required, of } => {
            SpendingPolicy::Threshold { required, of: of.into_iter().map(with_known_secrets).collect() }
        }
        other => other,
    }
}

#[test]
fn it_is_known_who_can_spend_without_signing() {
    let hash = PreimageHash::from_bytes([7; 32]);
    for (text, expected) in [
        ("alice".to_owned(), true),
        ("alice and after(500000)".to_owned(), true),
        ("alice or after(500000)".to_owned(), false),
        ("alice or older(9)".to_owned(), false),
        (format!("hash({hash})"), false),
        (format!("(alice and hash({hash})) or (bob and after(9))"), true),
        (format!("2 of (alice, bob, after(9), hash({hash}))"), false),
        ("2 of (alice, bob, after(9))".to_owned(), true),
        (format!("alice or hidden({hash})"), true),
    ] {
        assert_eq!(needs_signature(&read(&text)), expected, "{text}");
    }
}

#[test]
fn ways_are_told_apart_as_people_do() {
    let named = parse("2 of (alice, bob, carol) or (heir and older(1000))", &names(), &KeyNames::default()).unwrap();
    let nothing = AtHand { signature: &|_| None, preimage: &|_| None, height: None, coin_height: None };
    let lines: Vec<String> = ways(&named.policy)
        .iter()
        .map(|way| Condition::list(&way.lacks(&named.policy, &nothing), &named.names))
        .collect();
    assert_eq!(lines, ["2 of alice, bob, carol", "heir; 1000 blocks after the coin's own"]);
    // 8 of 16 keys are one way, not 12,870.
    let sixteen: Vec<String> = (1..=16).map(|seed| format!("key({})", key(seed))).collect();
    assert_eq!(ways(&read(&format!("8 of ({})", sixteen.join(", ")))).len(), 1);
}

/// 2026-12-20 00:00.
const NOW: UnixTime = UnixTime(1_797_724_800);

fn params(spacing_seconds: u32) -> Params {
    Params { spacing_seconds, ..Params::devnet() }
}

#[test]
fn a_lock_has_a_duration_and_a_date() {
    let shown = |blocks, spacing| describe(blocks, &params(spacing), NOW);
    assert_eq!(shown(144, 600), "about 24 hours, until 2026-12-21");
    assert_eq!(shown(157_680, 600), "about 3 years, until 2029-12-19");
    assert_eq!(shown(1_798_761_480, 600), "about 34200 years, until the year 36227");
    assert_eq!(shown(3, 10), "about 30 seconds, until 2026-12-20");
    assert_eq!(shown(1000, 0), "1000 blocks");
}

#[test]
fn two_years_are_long() {
    assert!(!is_long(105_000, &params(600)));
    assert!(is_long(105_300, &params(600)));
    assert!(!is_long(105_190, &params(0)));
    assert!(is_long(u32::MAX, &params(0)));
}

/// The warnings about a policy on the main network, with a block a minute. Alice's and Bob's keys are those of BIP 340's first vectors.
fn said(text: &str, tip: Option<u32>) -> Vec<String> {
    let mut names = KeyNames::default();
    let keys = [
        ("alice", "f9308a019258c31049344f85f89d5229b531c845836f99b08601f113bce036f9"),
        ("bob", "dff1d77f2a671c5f36183726db2341be58feae1da2deced843240f7b502ba659"),
    ];
    keys.iter().for_each(|(name, key)| names.add(name, key.parse().unwrap()).unwrap());
    let named = parse(text, &names, &KeyNames::default()).unwrap_or_else(|error| panic!("{error}"));
    let params = Params::mainnet();
    let height = tip.map(Height::new);
    assert!(
        depends_on_tip(&named.policy, &params)
            || risks(&named, &params, height, NOW) == risks(&named, &params, None, NOW)
    );
    risks(&named, &params, height, NOW)
}

#[test]
fn each_way_that_opens_late_is_named() {
    assert_eq!(said("alice or (bob and older(1000000))", None), [] as [String; 0]);
    let late = said("alice or (bob and older(2000000)) or (bob and older(3000000))", None);
    assert_eq!(
        late,
        [
            "one way of spending is closed for about 4 years, until 2030-10-08: bob; 2000000 blocks after the coin's own",
            "one way of spending is closed for about 6 years, until 2032-09-02: bob; 3000000 blocks after the coin's own",
        ]
    );
    let never = said("alice and older(4294967295)", None);
    assert_eq!(
        never,
        [
            "coins of this policy are locked for about 8166 years, until the year 10193: alice; 4294967295 blocks after the coin's own"
        ]
    );
}

#[test]
fn a_height_counts_from_the_tip() {
    assert_eq!(said("alice and after(2000000)", Some(1_000_000)), [] as [String; 0]);
    let dated = said("alice and after(2000000)", Some(100_000));
    assert_eq!(
        dated,
        ["coins of this policy are locked for about 4 years, until 2030-07-31: alice; from block 2000000 on"]
    );
    // Without a node it counts from the first block, of 2026-11-21.
    let dated = said("alice and after(2000000)", None);
    assert_eq!(
        dated,
        ["coins of this policy are locked for about 4 years, until 2030-09-09: alice; from block 2000000 on"]
    );
}

#[test]
fn a_time_instead_of_a_height_is_explained() {
    let risks = said("alice and after(1798761600)", Some(1000));
    assert_eq!(risks.len(), 1);
    assert!(risks[0].contains("about 3420 years") && risks[0].contains("takes the number of a block"), "{risks:?}");
}

#[test]
fn a_policy_without_any_way_is_never_spent() {
    let hidden = "11".repeat(32);
    assert_eq!(said(&format!("alice and hidden({hidden})"), None), ["nobody can ever spend coins of this policy"]);
}
