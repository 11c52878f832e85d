//! The history calls a payment lost only if the chain no longer pays it.

use serde_json::Value;

use super::fees::pay;
use super::support::{Person, alice_and_bob, until};

fn count_losses(person: &Person, options: &[&str]) -> usize {
    let history = person.json(&[&["history"], options].concat());
    let is_lost = |entry: &&Value| entry["ended"]["reason"] == "lost";
    history.as_array().unwrap().iter().filter(is_lost).count()
}

#[test]
#[ignore = "long"]
fn a_reorg_to_a_bump_loses_nothing() {
    for (amount, command, losses) in
        [("5", &["bump"][..], 0), ("max", &["bump", "--from-payment"], 0), ("5", &["cancel"], 1)]
    {
        let (mut network, alice, bob) = alice_and_bob(1);
        let txid = pay(&alice, &["send", &bob.address(), amount]);
        let replacement = alice.json(&[command, &[&txid, "--dry-run"]].concat());
        network.mine(1);

        let (payers_copy, _) = network.restore("copy", &alice);
        let (light, _) = network.restore("light", &bob);
        let peer = network.peer();
        let count_all = || {
            let has_caught_up = || light.run(&["balance", "--light", &peer]).stdout == bob.text(&["balance"]);
            until("the node has the filters of its blocks", has_caught_up);
            [count_losses(&bob, &[]), count_losses(&payers_copy, &[]), count_losses(&light, &["--light", &peer])]
        };
        assert_eq!(count_all(), [0; 3]);

        network.undo_block();
        network.mine_only(&[replacement["hex"].as_str().unwrap()]);
        network.fund(&bob);
        assert_eq!(count_all(), [losses; 3], "{command:?}");
    }
}

#[test]
fn a_later_bump_ends_a_loss() {
    let (network, alice, bob) = alice_and_bob(1);
    let txid = pay(&alice, &["send", &bob.address(), "5"]);
    let bump = alice.json(&["bump", &txid, "--dry-run"]);
    assert_eq!(count_losses(&bob, &[]), 0);

    pay(&alice, &["cancel", &txid]);
    assert_eq!(count_losses(&bob, &[]), 1);

    network.mine_only(&[bump["hex"].as_str().unwrap()]);
    assert_eq!(count_losses(&bob, &[]), 0);
}
