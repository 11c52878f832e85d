//! Everyday mishaps: one's own address, too long a table, `sudo`, and a node that fails.

use std::fs;

use serde_json::json;
use tally_primitives::hash::Txid;
use tally_rpc::error::{INTERNAL_ERROR, RpcError};
use tally_wallet_core::plan::most_recipients;

use super::run::two_wallets;

const TALLY: u64 = 100_000_000;

#[test]
fn the_total_is_what_leaves_the_wallet() {
    let (home, node, alice, bob) = two_wallets("oneself");
    node.pay(&alice, 30 * TALLY, Some(40), false);
    let send = |payees: &[&str]| home.run(&[&["-w", "alice", "send", "--yes", "--fee-rate", "1"], payees].concat());

    let to_both = send(&[&alice, "2", &bob, "1"]).stdout;
    assert!(to_both.contains("You pay 1.00000300 TALLY in all. Another 2 TALLY go to your own"), "{to_both}");
    let to_herself = send(&[&alice, "19"]).stdout;
    assert!(to_herself.contains("only the fee of 0.00000260 TALLY leaves"), "{to_herself}");

    node.mine();
    assert_eq!(home.run(&["-w", "alice", "balance", "--json"]).json()["confirmed"], 29 * TALLY - 560);
}

#[test]
fn a_full_table_leaves_no_room_for_coins() {
    let (home, node, alice, bob) = two_wallets("table");
    for height in [38, 39, 40] {
        node.pay(&alice, TALLY, Some(height), false);
    }
    fs::write(home.path("wages.csv"), format!("{bob},0.001\n").repeat(most_recipients())).unwrap();

    home.run(&["-w", "alice", "send", "--from-csv", "wages.csv", "--yes"]).fails_with(1, "pay fewer recipients");
}

#[cfg(unix)]
#[test]
fn root_leaves_every_file_to_its_owner() {
    use std::os::unix::fs::{MetadataExt, chown, symlink};

    use tally_testing::skip;

    const USER: u32 = 4321;

    let (home, node, alice, bob) = two_wallets("sudo");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    fs::copy(home.path("alice"), home.path("mine.wallet")).unwrap();
    fs::copy(home.path("alice.toml"), home.path("mine.wallet.toml")).unwrap();

    let is_root = home.path("alice").metadata().unwrap().uid() == 0;
    if !is_root || chown(home.path("mine.wallet"), Some(USER), Some(USER)).is_err() {
        return skip::even_in_ci("only root can run it");
    }

    for command in [&["name", "bob", &bob][..], &["send", "bob", "1", "--yes"], &["history"]] {
        assert_eq!(home.run(&[&["-w", "mine.wallet"], command].concat()).code, 0, "{command:?}");
    }
    for ending in ["", ".lock", ".cache", ".names"] {
        let file = home.path(&format!("mine.wallet{ending}")).metadata().unwrap();
        assert_eq!([file.uid(), file.gid()], [USER; 2], "mine.wallet{ending}");
    }

    // A link gives the user no file of root.
    for ending in [".lock", ".cache"] {
        let link = home.path(&format!("mine.wallet{ending}"));
        fs::write(home.path("roots"), "").unwrap();
        fs::remove_file(&link).unwrap();
        symlink("roots", &link).unwrap();

        assert_eq!(home.run(&["-w", "mine.wallet", "send", "bob", "2", "--yes"]).code, 0);
        assert_eq!(home.path("roots").metadata().unwrap().uid(), 0, "{ending}");
        fs::remove_file(&link).unwrap();
    }
}

/// The first question about the payment is for its fee, and the second is for its descendants.
#[test]
fn paying_more_needs_a_clear_answer() {
    let (home, node, alice, bob) = two_wallets("descendants");
    node.pay(&alice, TALLY, Some(40), false);
    let sent = home.run(&["--wallet", "alice", "--json", "send", &bob, "0.5", "--yes"]).json();
    let txid = sent["txid"].as_str().unwrap();
    let assert_refused = |reason: &str| {
        node.ledger().calls.clear();
        let refused = home.run(&["--wallet", "alice", "bump", txid, "--keep-descendants", "--yes"]);
        assert!(refused.code != 0 && refused.stderr.contains(reason), "{refused:?}");
        assert!(node.ledger().mempool.contains_key(&txid.parse().unwrap()));
    };

    // A child arrives while the wallet chooses the fee.
    node.ledger().edit_entry = |number, answer| {
        let mut entry = answer?;
        if number > 2 {
            entry["spentby"] = json!([Txid::ZERO]);
        }
        Ok(entry)
    };
    assert_refused("would remove its descendant 0000");

    node.ledger().edit_entry = |number, answer| match number {
        1 => answer,
        _ => Err(RpcError::new(INTERNAL_ERROR, "out of order")),
    };
    assert_refused("out of order");
}

#[test]
fn missing_funds_name_the_coins_that_wait() {
    let (home, node, alice, bob) = two_wallets("waiting coins");
    node.pay(&alice, 5_000_000_000, Some(100), true);
    node.pay(&alice, 500_000_000, None, false);
    let matures_at = 100 + node.params().coinbase_maturity;

    for command in [&["send", &bob, "1", "--yes"], &["send", &bob, "max", "--yes"], &["partial", "create", &bob, "1"]] {
        let refusal = home.run(&[&["-w", "alice"], &command[..]].concat());
        refusal.fails_with(
            3,
            &format!("50.00000000 TALLY more are immature rewards, all spendable from block {matures_at}"),
        );
        refusal.fails_with(3, "5.00000000 TALLY more are unconfirmed");
        assert!(!refusal.stderr.contains("max`"), "{refusal:?}");
    }
}
