//! Channels, swaps and partially signed transactions that were under way.

use super::{Fixture, list};

/// Receives the rewards on the second network of the swaps.
const SECOND_MINER: &str = "stally1qer7kpc32mdfv5ha80nay2kjj0lvpeczyz7f4w6new030fkn0a6as8y8pkj";

/// State files of version 1 have the absolute paths of their wallets.
fn fill_in_paths(fixture: &Fixture, state_files: [&str; 2]) {
    for file in state_files {
        fixture.fill_in(file, "@FIXTURES@", &fixture.root().to_string_lossy());
    }
}

#[test]
#[ignore = "long"]
fn channels_of_each_version_pay_and_close() {
    for commit in ["941b3f2", "a79f5af5", "8955c57e"] {
        let mut fixture = Fixture::unpack(commit);
        fill_in_paths(&fixture, ["devnet/cafe.payer", "devnet/cafe.receiver"]);
        let node = fixture.start_devnet();

        // The channel has already paid 0.12 TALLY.
        fixture.write("payment", &fixture.text("wallet channel pay devnet/cafe.payer 0.5"));
        assert_eq!(fixture.json("wallet channel receive devnet/cafe.receiver payment")["paid"], 62_000_000);

        assert_eq!(fixture.json("wallet channel close devnet/cafe.receiver")["state"], "closing");
        node.generate(1);
        assert_eq!(fixture.json("wallet channel status devnet/cafe.payer")["state"], "closed");

        let history = fixture.wallet("devnet/carol", "history");
        assert!(list(&history).iter().any(|entry| entry["net"] == 62_000_000), "{history}");
    }
}

#[test]
#[ignore = "long"]
fn both_sides_claim_swaps_of_each_version() {
    for commit in ["941b3f2", "a79f5af5"] {
        let mut fixture = Fixture::unpack(commit);
        fill_in_paths(&fixture, ["devnet/swap.alice", "second/swap.bob"]);
        let devnet = fixture.start_devnet();
        let second = fixture.start_node("second/network.toml", "second/node");

        // With this command, the swap joins Bob's wallets. Then another command claims.
        assert_eq!(fixture.json("wallet swap next second/swap.bob --yes")["step"], "waiting_for_claim");
        assert_eq!(fixture.json("wallet swap next devnet/swap.alice --yes")["step"], "claimed");
        second.generate_to(1, &SECOND_MINER.parse().expect("an address"));
        fixture.wallet("devnet/bob", "balance");
        devnet.generate(1);

        assert_eq!(fixture.json("wallet swap next devnet/swap.alice --yes")["step"], "done");
        assert_eq!(fixture.json("wallet swap next second/swap.bob --yes")["step"], "done");
    }
}

#[test]
#[ignore = "long"]
fn a_second_signature_completes_a_stored_transaction() {
    let mut fixture = Fixture::unpack("941b3f2");
    let node = fixture.start_devnet();

    let signed = fixture.wallet("devnet/bob", "partial sign devnet/roof.partial --output signed --yes");
    assert_eq!(signed["complete"], true);

    let sent = fixture.wallet("devnet/bob", "partial broadcast signed");
    assert!(list(&node.call("getrawmempool", &[])).contains(&sent["txid"]), "{sent}");
}
