//! Swaps and channels whose files were moved.

use std::fs;

use super::support::{Network, TALLY};
use super::swap::Swap;

#[test]
fn a_channel_goes_on_in_a_moved_folder() {
    let network = Network::start("moved");
    let [payer, receiver] = ["box/payer", "receiver"].map(|name| network.wallet(name));
    network.fund(&payer);
    let (key, address) = (receiver.key(), receiver.address());
    payer.text(&["channel", "open", "box/pay", &key, &address, "10", "--yes"]);
    network.mine(1);
    fs::rename(payer.path("box"), payer.path("chest")).unwrap();
    // Scripts may name a wallet that has nothing to do with the channel.
    assert_eq!(receiver.json(&["channel", "status", "chest/pay"])["state"], "open");
    // A state file that was moved alone needs the wallet on the command line.
    fs::rename(payer.path("chest/pay"), payer.path("pay")).unwrap();
    let lost = receiver.error(2, &["channel", "status", "pay"]);
    assert!(lost.contains("no wallet file") && lost.contains("--wallet"), "{lost}");
    // A new wallet would have other keys.
    assert!(lost.contains("wallet restore") && !lost.contains("wallet create"), "{lost}");
    assert_eq!(payer.moved_to("chest/payer").json(&["channel", "status", "pay"])["state"], "open");
}

#[test]
fn a_swap_takes_wallet_paths_as_arguments() {
    let swap = Swap::agree();
    let [here, there] = swap.alice.each_ref().map(|alice| {
        for suffix in ["", ".toml"] {
            fs::rename(alice.path(&format!("alice{suffix}")), alice.path(&format!("moved{suffix}"))).unwrap();
        }
        alice.moved_to("moved")
    });
    let state = swap.state(0);
    let next = ["swap", "next", &state, "--yes"];
    let lost = swap.bob[0].error(2, &next);
    assert!(lost.contains("no wallet file") && lost.contains("wallet restore"), "{lost}");
    // The order of the two wallets does not matter.
    let paid = there.json(&[&next[..], &["--other-wallet", here.file.to_str().unwrap()]].concat());
    assert_eq!(paid["step"], "paid");
    swap.first.mine(1);
    assert_eq!(here.json(&["policy", "list"])[0]["confirmed"], 10 * TALLY);
}
