//! Wallet files, and the files beside them.

use serde_json::Value;
use tally_primitives::params::Params;
use tally_testing::node::somebody;
use tally_wallet_library::events::EventSink;
use tally_wallet_library::files::wallet_file::Closed;
use tally_wallet_library::payments::{ContractCommands, Wallet};

use super::{Fixture, list};

/// The recipient of the payments that have a purpose.
const SHOP: &str = "dtally1qcgelmx3r8gssg0834g6t7vweapedqvfwhlzs2rswlxs7k70mlxvq5fylld";

/// What a wallet shows. The amounts are in notches.
struct Overview {
    confirmed: u64,
    pending: u64,
    history_entries: usize,
    next_address: &'static str,
}

/// The wallets of one version of the file.
struct Version {
    commit: &'static str,
    plain: Overview,
    encrypted: Overview,
    /// Watch-only and light wallets with the keys of the plain one.
    twins: &'static [&'static str],
}

/// Versions 2 to 7.
const VERSIONS: [Version; 6] = [
    Version {
        commit: "941b3f2",
        plain: Overview {
            confirmed: 20_229_974_086,
            pending: 10_436_969_574,
            history_entries: 55,
            next_address: "dtally1qd7xxtqasqht7wwqh6prmesgj6a8jtf0synd8z03e2p640kumhngqc8mzln",
        },
        encrypted: Overview {
            confirmed: 16_720_000_000,
            pending: 29_999_735,
            history_entries: 17,
            next_address: "dtally1qzyhkkve0vxh6vay6cf9gcpgzdyw4zckf22zy20vsntk8n2y9skdqyhpw27",
        },
        twins: &["devnet/watch", "devnet/light"],
    },
    Version {
        commit: "a79f5af5",
        plain: Overview {
            confirmed: 17_939_965_932,
            pending: 12_726_977_728,
            history_entries: 55,
            next_address: "dtally1qdjrczn5md23ucjxg08vs5u9ccq9ns5mn2xyx23pss8tsukkg7ewqq4vttg",
        },
        encrypted: Overview {
            confirmed: 16_630_000_000,
            pending: 119_999_735,
            history_entries: 17,
            next_address: "dtally1qay3nd6w2zjchj0kr870dcv6d205gtxc5yj30899hy6n638hq94gq55az4f",
        },
        twins: &["devnet/light"],
    },
    Version {
        commit: "c3b7e429",
        plain: Overview {
            confirmed: 15_739_970_616,
            pending: 14_909_972_784,
            history_entries: 56,
            next_address: "dtally1q4mp7ds6xjtu9sla228tgmdx35c0j0upn7eftsgh2gqer34unjrhsrz4mxx",
        },
        encrypted: Overview {
            confirmed: 16_620_000_000,
            pending: 129_999_735,
            history_entries: 17,
            next_address: "dtally1qr0wk6u5p0jgfur88qayx7x6z3hul4qtst6dzngplmpjtf4780uyskds57q",
        },
        twins: &[],
    },
    Version {
        commit: "429c3f57",
        plain: Overview {
            confirmed: 15_579_978_337,
            pending: 15_069_965_063,
            history_entries: 56,
            next_address: "dtally1qj8eellxr4gs23pycprsvwf8hl5g2pdz35385zqmzqrzmkdk79dzs28gy7y",
        },
        encrypted: Overview {
            confirmed: 16_420_000_000,
            pending: 311_991_455,
            history_entries: 21,
            next_address: "dtally1q2hssaur0u44wmnhstkr4su6p3hwcy9amnjtrzxp427ugut43s3dqj5d4qj",
        },
        twins: &[],
    },
    Version {
        commit: "d7653232",
        plain: Overview {
            confirmed: 14_099_966_276,
            pending: 16_549_977_124,
            history_entries: 56,
            next_address: "dtally1qds295f4tyt25lr72rvedv9c2en640r78zrzu6zffzrjdpywen22q4snt9u",
        },
        encrypted: Overview {
            confirmed: 16_380_000_000,
            pending: 351_991_455,
            history_entries: 21,
            next_address: "dtally1qyfefwskf5j4xxytyr6zu634qqvs4g7xl2wkuydn9l4lz6jd344hqrwhnuh",
        },
        twins: &[],
    },
    Version {
        commit: "5d7a99bf",
        plain: Overview {
            confirmed: 16_259_969_344,
            pending: 14_389_974_056,
            history_entries: 56,
            next_address: "dtally1q3w8a4ql5cpgc6k3cr62l27g3sutks6wc9cqy5jvv7fwh4m3xfn5sqxwq06",
        },
        encrypted: Overview {
            confirmed: 11_580_000_000,
            pending: 5_151_991_455,
            history_entries: 21,
            next_address: "dtally1qm3nh5pkwnuzcl50ugaftmmznlslap22he4grhluhly33qdqc3rvs2hntrm",
        },
        twins: &["devnet/watch", "devnet/light"],
    },
];

#[track_caller]
fn assert_overview(wallet: impl Fn(&str) -> Value, expected: &Overview) {
    let balance = wallet("balance");
    assert_eq!(balance["confirmed"], expected.confirmed);
    assert_eq!(balance["pending"], expected.pending);

    assert_eq!(list(&wallet("history")).len(), expected.history_entries);
    assert_eq!(wallet("address")["address"], expected.next_address);
}

/// The labels, frozen coins and policies exist only in the wallet file.
fn assert_notes(fixture: &Fixture) {
    let addresses = fixture.wallet("devnet/plain", "addresses");
    let labels: Vec<&str> = list(&addresses).iter().filter_map(|address| address["label"].as_str()).collect();
    assert_eq!(labels, ["rent of May"]);

    let coins = fixture.wallet("devnet/plain", "coins");
    assert_eq!(list(&coins).iter().filter(|coin| coin["frozen"] == true).count(), 1);

    let balance = fixture.wallet("devnet/plain", "balance");
    for (name, amount) in [("family", 2_000_000_000), ("savings", 300_000_000)] {
        let policy = list(&balance["policies"]).iter().find(|policy| policy["name"] == name).expect(name);
        assert_eq!(policy["confirmed"], amount, "{name}");
    }
}

fn open(version: &Version) {
    let mut fixture = Fixture::unpack(version.commit);
    let node = fixture.start_devnet();

    assert_overview(|line| fixture.wallet("devnet/plain", line), &version.plain);
    assert_notes(&fixture);
    for twin in version.twins {
        assert_overview(|line| fixture.wallet(twin, line), &version.plain);
    }
    assert_overview(|line| encrypted_wallet(&fixture, line), &version.encrypted);

    // Only a payment needs the secret keys.
    let sent = encrypted_wallet(&fixture, &format!("send {} 1 --yes", somebody()));
    assert!(list(&node.call("getrawmempool", &[])).contains(&sent["txid"]), "{sent}");
}

#[track_caller]
fn encrypted_wallet(fixture: &Fixture, line: &str) -> Value {
    fixture.write("passphrase", "correct horse");
    fixture.wallet("devnet/encrypted", &format!("--passphrase-file passphrase {line}"))
}

#[test]
#[ignore = "long"]
fn wallet_files_of_each_version_open() {
    for version in &VERSIONS {
        open(version);
    }
}

#[test]
#[ignore = "long"]
fn a_stored_purpose_is_not_paid_again() {
    for (commit, txid) in [
        ("c3b7e429", "4767c2ad0bf527f71c631d2493f9b6a2855322513466a0478a9c4aa3e3697796"),
        ("429c3f57", "e30a6f8d86eb6812109e10d23d7a7a2f0b707c8cf0c9bed25ff3f9aea3f3a199"),
        ("d7653232", "7f7b214e1192c93312243bb6013ddc8f5ed3b5ea0638fe3ed8b3aa7e55fa613a"),
        ("5d7a99bf", "cb6c67cdf489f5973921e4d811010da46fe6bbc2150299f20d5eaf8342fad6e6"),
    ] {
        let mut fixture = Fixture::unpack(commit);
        let _node = fixture.start_devnet();

        let sent = fixture.wallet("devnet/plain", &format!("send {SHOP} 0.17 --purpose ORDER-17 --yes"));
        assert_eq!(sent["repeated"], true);
        assert_eq!(sent["txid"], txid);
    }
}

#[test]
#[ignore = "long"]
fn bumped_and_cancelled_orders_keep_their_status() {
    for (commit, replacement) in [
        ("429c3f57", "65d8f2db51e76253dee035d45b2e708bd2b38306326325d95457c7add89df581"),
        ("d7653232", "7bbe61028367849511fceb610a0e6abe30b49341e71d9fc1dee741f3ec26e628"),
        ("5d7a99bf", "2189a3e12de3c03761f4dc0f7fc51d5e59da3a6ec6f9b185c651f8321396fe87"),
    ] {
        let mut fixture = Fixture::unpack(commit);
        let _node = fixture.start_devnet();

        let bumped = encrypted_wallet(&fixture, &format!("send {SHOP} 0.18 --purpose ORDER-18 --yes"));
        assert_eq!(bumped["repeated"], true);
        assert_eq!(bumped["txid"], replacement);

        let cancelled = encrypted_wallet(&fixture, "orders --purpose ORDER-19");
        assert_eq!(cancelled[0]["status"], "cancelling", "{cancelled}");
    }
}

#[test]
#[ignore = "long"]
fn a_purpose_among_the_receipts_is_not_paid_again() {
    let mut fixture = Fixture::unpack("1a69b552");
    let _node = fixture.start_devnet();

    let sent = fixture.wallet("devnet/shop", &format!("send {SHOP} 0.01 --purpose ORDER-1 --yes"));
    assert_eq!(sent["repeated"], true);
    assert_eq!(sent["txid"], "f291d20bc511db143f26a106493fac8afb89a2f6afa4d9d78042f65470c88bb7");
    assert_eq!(sent["status"], "settled");
}

#[test]
#[ignore = "long"]
fn a_stored_name_finds_its_address() {
    let mut fixture = Fixture::unpack("429c3f57");
    let _node = fixture.start_devnet();

    let plan = fixture.text("wallet --wallet devnet/plain.wallet send roofer 0.2 --dry-run");
    assert!(plan.contains("dtally1qd9u9tl569qvdx9zshk8h5e3fzuwtuux4v7x0ydr8amxh5hayzkrsr4xwnh"), "{plan}");
}

/// The first caches have no mark. If the wallet cannot read such a file, it takes it for somebody else's, and leaves it.
#[test]
#[ignore = "long"]
fn a_cache_without_a_mark_is_converted() {
    const MARK: &[u8] = b"tallystick wallet cache\n";

    let mut fixture = Fixture::unpack("941b3f2");
    assert!(!fixture.read("devnet/plain.wallet.cache").starts_with(MARK));

    let _node = fixture.start_devnet();
    fixture.wallet("devnet/plain", "balance");
    assert!(fixture.read("devnet/plain.wallet.cache").starts_with(MARK));
}

/// No command shows that, because a wallet that cannot read its cache writes a new one.
#[test]
#[ignore = "long"]
fn the_wallet_reads_a_stored_log() {
    let fixture = Fixture::unpack("d7653232");
    let file = Closed::read(&fixture.path("devnet/plain.wallet")).unwrap().open(None).unwrap();

    let wallet = Wallet::new(file, Params::devnet(), EventSink::new(drop), ContractCommands::default()).unwrap();
    assert!(wallet.ledger().records().next().is_some(), "the cache counts as empty");
}
