use tally_primitives::params::Params;
use tally_primitives::units::Amount;

use super::{are_twins, explain_spelling, warnings};

/// Everything differs that people think of when they copy a network file, and the genesis block does not.
#[test]
fn networks_with_one_genesis_block_are_twins() {
    let first = Params { genesis_message: "Monday's class".to_owned(), ..Params::devnet() };
    let copy =
        Params { name: "second".to_owned(), magic: 5, address_prefix: "stally".parse().unwrap(), ..first.clone() };
    assert_eq!(first.genesis_hash(), copy.genesis_hash());
    let warning = warnings(&copy, [("first.toml".to_owned(), first.clone())]).concat();
    assert!(["second", "first.toml", "genesis_message"].iter().all(|word| warning.contains(word)), "{warning}");
    let other = Params { genesis_message: "Tuesday's class".to_owned(), ..copy };
    assert!(!are_twins(&other, &first) && !are_twins(&first, &first));
    // These are for the same network.
    let same = Params { peer_port: 1, seeds: vec!["a.example".to_owned()], deployments: Vec::new(), ..first.clone() };
    assert!(same != first && !are_twins(&same, &first));
    let faster = Params { subsidy: Amount::ONE_TALLY, ..Params::mainnet() };
    assert!(warnings(&faster, []).concat().contains("built-in network mainnet"));
    assert_eq!(warnings(&Params::mainnet(), []), [""; 0]);
}

#[test]
fn letters_that_look_alike_are_explained() {
    let network = |message: &str| Params { genesis_message: message.to_owned(), ..Params::devnet() };
    let cases = [
        ("Monday's class", "Monday\u{2019}s class", "has \u{2019} (U+2019) where this network file has ' (U+0027)"),
        ("a \"good\" class", "a \u{201c}good\u{201d} class", "\u{201c} (U+201C)"),
        ("Monday's class, room 4", "Monday's class,\u{a0}room 4", "has U+00A0 where this network file has U+0020"),
        ("Caf\u{e9}", "Cafe\u{301}", "has e\u{301} (U+0065 U+0301) where this network file has \u{e9} (U+00E9)"),
        ("2026-27", "2026\u{2013}27", "U+2013"),
        ("Lesson", "Les\u{ad}son", "U+00AD"),
    ];
    for (plain, changed, part) in cases {
        let ours = network(plain);
        let theirs = network(changed);
        assert!(explain_spelling(&theirs, ours.genesis_hash()).is_some(), "{changed}");
        assert_eq!((warnings(&ours, []).len(), warnings(&theirs, []).len()), (0, 1), "{changed}");
        // Nobody can guess where a program has put a dash or an invisible letter.
        if !["U+2013", "U+00AD"].contains(&part) {
            let text = explain_spelling(&ours, theirs.genesis_hash()).expect(plain);
            assert!(text.contains(part), "{text}");
        }
    }
    assert_eq!(explain_spelling(&network("Monday"), network("Tuesday").genesis_hash()), None);
    assert_eq!(explain_spelling(&network("Monday"), network("Monday").genesis_hash()), None);
}
