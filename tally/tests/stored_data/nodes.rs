//! Data directories, snapshots, address books and tokens.

use serde_json::{Value, json};
use tally_node_core::node::discovery::address_book::SavedBook;
use tally_primitives::params::Params;
use tally_rpc::token::TokenKey;
use tally_testing::node::TestNode;

use super::{Fixture, list};

struct Chain {
    height: u32,
    tip: &'static str,
    utxo_set_hash: &'static str,
}

const WITH_INDEX_4: Chain = Chain {
    height: 59,
    tip: "5f79b40759ba85d8564f2c2629d9ea6523654e4d27c01e52abda568c6c30ec85",
    utxo_set_hash: "737b7198768a452af05c2b0179d621e56a81989c7dac0c00729e94df27269fef",
};

const WITH_INDEX_5: Chain = Chain {
    height: 59,
    tip: "7ed001151f1fb7f4452d1500f8f29a6d355bab211b50e3b03faa0ea7b8cece47",
    utxo_set_hash: "616b9583d525617e7a0475a753196a201b1ddba2a0a372f792d29a6ef56a106b",
};

const KILLED: Chain = Chain {
    height: 61,
    tip: "3f24feb3efd1f214271e8ea436947f665c3e6c01e08fe62262038e1e98827555",
    utxo_set_hash: "f8e94e036bb9e9cac41e6f5a8f3107869ee6f1c12964f71379d189f7b841268f",
};

const PRUNED: Chain = Chain {
    height: 379,
    tip: "0714e70ac4ecc415b8f2da33d14a9b09f4b05a96e4c4794c36dc8097b3af5282",
    utxo_set_hash: "fd2a2836316ab953161a28963a67f42a83dc97da60b20e4e6ba5f5b6be8f7e25",
};

const SNAPSHOT: Chain = Chain {
    height: 49,
    tip: "67ddf3700f7628774ab74681126b283fb93d93edd5892d74cd62aa4e4b337dba",
    utxo_set_hash: "78dad6fb298c9942626a2e0ec40b2a3ef627198f5d117d610a9f5a132dfa8a74",
};

/// Checks a data directory, starts its node, and compares the chain.
fn open(fixture: &mut Fixture, data_dir: &str, chain: &Chain) -> TestNode {
    let report = fixture.json(&format!("node check --network devnet --data-dir {data_dir}"));
    assert_eq!(report["ok"], true, "{data_dir}: {report}");

    let node = fixture.start_node("devnet", data_dir);
    assert_eq!(node.call("getblockcount", &[]), chain.height, "{data_dir}");
    assert_eq!(node.call("getbestblockhash", &[]), chain.tip, "{data_dir}");
    assert_eq!(node.call("gettxoutsetinfo", &[])["hash_serialized"], chain.utxo_set_hash, "{data_dir}");
    assert_eq!(node.call("verifychain", &[json!(4), json!(0)]), true, "{data_dir}");
    node
}

/// Opens the nodes of the three engines. They have the same chain, mempool, fee estimate and bans.
fn open_each_engine(commit: &str, chain: &Chain, unconfirmed_transactions: usize) {
    let mut fixture = Fixture::unpack(commit);

    for engine in ["fjall", "redb", "sled"] {
        let node = open(&mut fixture, &format!("devnet/node-{engine}"), chain);
        assert_eq!(list(&node.call("getrawmempool", &[])).len(), unconfirmed_transactions, "{engine}");
        assert_eq!(node.call("estimatesmartfee", &[json!(2)])["feerate"], 1000, "{engine}");

        let bans = node.call("listbanned", &[]);
        let banned: Vec<&Value> = list(&bans).iter().map(|ban| &ban["address"]).collect();
        assert_eq!(banned, ["192.0.2.7", "198.51.100.9"], "{engine}");

        // A node that cannot read a file may only warn, and go on without it.
        let log = node.log();
        assert!(!log.contains(" WARN "), "{engine}: {log}");
        assert_eq!(node.stop(), Some(0), "{engine}");
    }
}

#[test]
#[ignore = "long"]
fn index_4_opens_with_each_engine() {
    open_each_engine("941b3f2", &WITH_INDEX_4, 4);
}

#[test]
#[ignore = "long"]
fn index_5_opens_with_each_engine() {
    open_each_engine("5d7a99bf", &WITH_INDEX_5, 7);
}

#[test]
#[ignore = "long"]
fn a_killed_node_keeps_its_last_blocks() {
    let mut fixture = Fixture::unpack("941b3f2");
    let node = open(&mut fixture, "devnet/node-killed", &KILLED);

    // Its `mempool.dat` is older than these blocks, which have confirmed all its transactions.
    assert_eq!(node.call("getrawmempool", &[]), json!([]));
}

#[test]
#[ignore = "long"]
fn a_pruned_node_opens_with_its_settings() {
    let mut fixture = Fixture::unpack("941b3f2");
    let node = open(&mut fixture, "devnet/node-pruned", &PRUNED);

    assert_eq!(node.call("getblockchaininfo", &[])["pruned"], true);
    // Its `node.toml` says `mempool = 100`.
    assert_eq!(node.call("getmempoolinfo", &[])["maxmempool"], 100_000_000);
}

#[test]
#[ignore = "long"]
fn a_snapshot_and_its_node_open() {
    let mut fixture = Fixture::unpack("941b3f2");
    let load = "node snapshot load devnet/coins.snapshot --network devnet --data-dir new";
    fixture.text(&format!("{load} --expect {}", SNAPSHOT.utxo_set_hash));

    for data_dir in ["new", "devnet/node-snapshot"] {
        let node = open(&mut fixture, data_dir, &SNAPSHOT);
        assert_eq!(node.call("getblockchaininfo", &[])["snapshot"]["blockhash"], SNAPSHOT.tip, "{data_dir}");
    }
}

/// A running node would show its address book only by calling the addresses.
#[test]
#[ignore = "long"]
fn address_books_of_each_format_open() {
    let genesis = Params::devnet().genesis().hash();

    let format_1 = Fixture::unpack("941b3f2").read("devnet/node-redb/peers.dat");
    assert_eq!(SavedBook::decode(&format_1, genesis).expect("an address book").len(), 3);

    let format_2 = Fixture::unpack("1a69b552").read("peers.dat");
    assert_eq!(SavedBook::decode(&format_2, genesis).expect("an address book").len(), 1);
}

/// A token is valid for a year at most, so this test checks it at a fixed date.
#[test]
#[ignore = "long"]
fn a_token_and_its_key_stay_valid() {
    const END: u32 = 1_829_620_653;

    let fixture = Fixture::unpack("8955c57e");
    let key = TokenKey::read(&fixture.path("devnet/node-fjall/token.key")).expect("a key");
    let token = String::from_utf8(fixture.read("devnet/class.token")).expect("text");

    let claims = key.check(token.trim(), END - 1).expect("valid");
    assert_eq!(claims.user, "class");
    assert_eq!(claims.rights.to_string(), "read");
    assert_eq!(claims.end, END);

    let new =
        fixture.text("node token --network devnet --data-dir devnet/node-fjall --user new --methods read --for 1h");
    assert_eq!(key.check(new.trim(), 0).expect("the node still uses this key").user, "new");
}
