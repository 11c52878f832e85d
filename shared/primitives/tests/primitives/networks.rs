//! Networks: the built-in ones, genesis blocks, and network files, good and bad.

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::hash::LockHash;
use tally_primitives::params::{Allocation, Params, ParamsError};
use tally_primitives::units::{Amount, Height};

fn built_in() -> [Params; 3] {
    [Params::mainnet(), Params::testnet(), Params::devnet()]
}

#[test]
fn built_in_networks_have_the_documented_values() {
    let row = |params: Params| {
        (
            (params.spacing_seconds, params.half_life_seconds, params.limit.to_bits()),
            (params.coinbase_maturity, params.subsidy.to_notches(), params.halving_interval),
            (params.peer_port, params.rpc_port, params.web_port),
        )
    };
    let fifty = 5_000_000_000;
    let [mainnet, testnet, devnet] = built_in().map(row);
    assert_eq!(mainnet, ((60, Some(7_200), 0x1e00_ffff), (100, fifty, 210_000), (9740, 9741, 9742)));
    assert_eq!(testnet, ((10, Some(600), 0x1f00_ffff), (10, fifty, 210_000), (19740, 19741, 19742)));
    assert_eq!(devnet, ((0, None, 0x207f_ffff), (10, fifty, 150), (29740, 29741, 29742)));
    let prefixes = built_in().map(|params| params.address_prefix.to_string());
    assert_eq!(prefixes, ["tally", "ttally", "dtally"]);
}

#[test]
fn networks_differ_in_name_magic_and_genesis() {
    let distinct = |values: [String; 3]| values.into_iter().collect::<BTreeSet<_>>().len() == 3;
    assert!(distinct(built_in().map(|params| params.name)));
    assert!(distinct(built_in().map(|params| params.magic.to_string())));
    assert!(distinct(built_in().map(|params| params.genesis_hash().to_string())));
    for params in built_in() {
        assert_eq!(Params::by_name(&params.name), Some(params));
    }
    assert_eq!(Params::by_name("Mainnet"), None);
}

#[test]
fn deployments_do_not_change_the_genesis() {
    for params in built_in() {
        assert_eq!(params.deployments.len(), RuleChange::ALL.len(), "{}", params.name);
        let old = Params { deployments: Vec::new(), ..params.clone() };
        assert_eq!(old.genesis_hash(), params.genesis_hash());
        // Earlier versions refuse unknown fields, so their file must have none.
        assert!(!old.to_toml().contains("deployments"));
        assert_eq!(Params::from_toml(&params.to_toml()), Ok(params));
    }
}

#[test]
fn impossible_deployments_are_refused() {
    let good = Params::devnet().deployments[0].clone();
    let refusal = |deployments: Vec<Deployment>| {
        let text = Params { deployments, ..Params::devnet() }.to_toml();
        Params::from_toml(&text).expect_err("an impossible deployment").to_string()
    };
    let cases = [
        (vec![Deployment { bit: 13, ..good.clone() }], "bit 13"),
        (vec![Deployment { threshold: 0, ..good.clone() }], "threshold 0"),
        (vec![Deployment { threshold: 145, ..good.clone() }], "threshold 145"),
        (vec![Deployment { start: Height::new(1), ..good.clone() }], "start at 1"),
        (vec![Deployment { end: Height::GENESIS, ..good.clone() }], "end at 0"),
        (vec![good.clone(), good], "twice"),
    ];
    for (deployments, part) in cases {
        let refusal = refusal(deployments);
        assert!(refusal.contains(part), "{refusal}");
    }
    let unknown = Params::devnet().to_toml().replace("filter-commitments", "shorter-blocks");
    assert!(Params::from_toml(&unknown).unwrap_err().to_string().contains("shorter-blocks"));
}

#[test]
fn a_genesis_pays_its_allocations_or_nobody() {
    for params in built_in() {
        let genesis = params.genesis();
        assert_eq!(genesis.transactions.len(), 1);
        assert!(genesis.transactions[0].outputs.is_empty(), "{}", params.name);
        assert_eq!(genesis.transactions[0].coinbase_height(), Some(Height::GENESIS));
        assert_eq!(genesis.header.merkle_root, genesis.merkle_root());
        assert_eq!((genesis.header.nonce, genesis.header.bits), (0, params.limit));
        assert_eq!(genesis.hash(), params.genesis_hash());
    }
    let params = with_allocation();
    let outputs = &params.genesis().transactions[0].outputs;
    assert_eq!(outputs.len(), 1);
    assert_eq!((outputs[0].value, outputs[0].lock), (Amount::ONE_TALLY, LockHash::from_bytes([1; 32])));
    assert_ne!(params.genesis_hash(), Params::devnet().genesis_hash());
}

fn with_allocation() -> Params {
    let mut params = Params::devnet();
    let address = Address::new(params.address_prefix.clone(), LockHash::from_bytes([1; 32]));
    params.allocations = vec![Allocation { address, value: Amount::ONE_TALLY }];
    params
}

#[test]
fn a_network_file_is_read_back() {
    for params in built_in().into_iter().chain([with_allocation()]) {
        let text = params.to_toml();
        assert_eq!(Params::from_toml(&text), Ok(params), "{text}");
    }
}

#[test]
fn bad_values_in_network_files_are_refused() {
    let foreign = Address::new(Params::mainnet().address_prefix, LockHash::ZERO).to_string();
    let cases: [(&str, &str, &str, &str); 11] = [
        ("a name that turns around", "name = \"devnet\"", "name = \"dev\\u202enet\"", "name"),
        ("a limit that is not a target", "limit = 545259519", "limit = 0", "limit"),
        ("a limit that is not canonical", "limit = 545259519", "limit = 520093951", "limit"),
        (
            "a half-life of nothing",
            "spacing_seconds = 0",
            "spacing_seconds = 1\nhalf_life_seconds = 0",
            "half_life_seconds",
        ),
        (
            "adjustment without spacing",
            "spacing_seconds = 0",
            "spacing_seconds = 0\nhalf_life_seconds = 60",
            "spacing_seconds",
        ),
        ("no halving interval", "halving_interval = 150", "halving_interval = 0", "halving_interval"),
        ("a subsidy above the supply", "subsidy = 5000000000", "subsidy = 2100000000000001", "subsidy"),
        ("a long message", "Tallystick devnet", &"x".repeat(93), "genesis_message"),
        ("an allocation of nothing", "value = 100000000", "value = 0", "allocations"),
        ("allocations above the supply", "value = 100000000", "value = 2100000000000001", "allocations"),
        ("an allocation elsewhere", &with_allocation().allocations[0].address.to_string(), &foreign, "allocations"),
    ];
    for (name, from, to, expected) in cases {
        let text = with_allocation().to_toml();
        assert!(text.contains(from), "{name}: '{from}' is not in\n{text}");
        let error = Params::from_toml(&text.replacen(from, to, 1)).expect_err(name);
        assert!(matches!(error, ParamsError::BadField { field, .. } if field == expected), "{name}: {error}");
        assert!(error.to_string().contains(expected), "{name}: {error}");
    }
}

#[test]
fn malformed_network_files_are_refused() {
    let good = Params::devnet().to_toml();
    let cases = [
        ("not TOML", "name = ".to_owned()),
        ("empty", String::new()),
        ("a field missing", good.replace("subsidy = ", "# ")),
        ("a field unknown", format!("{good}\ncolour = \"red\"\n").replace("allocations = []\n", "")),
        ("a field of the wrong type", good.replace("magic = ", "magic = \"x\" #")),
        ("a number out of range", good.replace("peer_port = 29740", "peer_port = 70000")),
        ("a bad prefix", good.replace("\"dtally\"", "\"D TALLY\"")),
    ];
    for (name, text) in cases {
        let error = Params::from_toml(&text).expect_err(name);
        assert!(matches!(error, ParamsError::Malformed { .. }), "{name}: {error}");
    }
}

fn with_allocations(count: u32) -> Params {
    let allocation = |number: u32| {
        let mut lock = [0; 32];
        lock[..4].copy_from_slice(&number.to_le_bytes());
        let address = Address::new(Params::devnet().address_prefix, LockHash::from_bytes(lock));
        Allocation { address, value: Amount::ONE_TALLY }
    };
    Params { allocations: (0..count).map(allocation).collect(), ..Params::devnet() }
}

#[test]
fn allocations_and_comments_may_make_a_file_long() {
    let params = with_allocations(20_000);
    assert_eq!(Params::from_toml(&params.to_toml()), Ok(params));

    let commented = "# a, b = [c]\n".repeat(50_000) + &Params::devnet().to_toml();
    assert_eq!(Params::from_toml(&commented), Ok(Params::devnet()));
}

#[test]
fn a_mistake_in_a_long_file_has_its_line() {
    let text = with_allocations(6_000).to_toml() + "[[allocations]]\naddress = 5\n";
    let error = Params::from_toml(&text).unwrap_err().to_string();
    assert!(error.contains(&format!("line {}: address: invalid type", text.lines().count())), "{error}");
}

#[test]
fn long_wrong_files_never_reach_the_parser() {
    let table = "1,2,3,4,5,6,7,8\n".repeat(100_000);
    let reason = |text: &str| Params::from_toml(text).unwrap_err().to_string();

    assert_eq!(reason(&table), "not a network file: missing field 'genesis_time'");
    assert!(reason(&(Params::devnet().to_toml() + &table)).contains("too much that is not an allocation"));
    assert!(reason(&format!("{} = 1", "x".repeat(400_000))).len() < 1_000, "only the start is quoted");
}

#[test]
fn signs_that_programs_change_are_named() {
    let text = Params::devnet().to_toml();
    let cases = [
        ("name = \"devnet\"", "name = \u{201c}devnet\u{201d}", "U+201C in place of the keyboard's \""),
        ("name = ", "name =\u{a0}", "U+00A0 in place of the keyboard's space"),
    ];
    for (from, to, part) in cases {
        let error = Params::from_toml(&text.replacen(from, to, 1)).expect_err(part).to_string();
        assert!(error.contains(part), "{error}");
    }
}
