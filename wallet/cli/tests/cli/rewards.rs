//! Block rewards that a reorg removes.

use super::run::two_wallets;

const REWARD: u64 = 5_000_000_000;

#[test]
fn lost_rewards_get_one_warning() {
    for count in [1, 5] {
        let (home, node, alice, _) = two_wallets("lost rewards");
        let run = |command: &str| home.run(&["-w", "alice", "--json", command]);
        let rewards = Vec::from_iter((1..=count).map(|height| node.pay(&alice, REWARD, Some(height), true)));
        run("balance").json();

        let coins = std::mem::take(&mut node.ledger().coins);
        node.reorganise(0);
        let warning = run("balance").stderr;
        assert_eq!(warning.matches("warning: ").count(), 1, "{warning}");
        for part in ["reward", &format!("{}.00000000 TALLY", 50 * count), &rewards.last().unwrap().txid.to_string()] {
            assert!(warning.contains(part), "{warning}");
        }

        let history = run("history");
        assert_eq!(history.stderr, "");
        let lost = Vec::from_iter(history.json().as_array().unwrap().iter().map(|entry| entry["ended"]["net"].clone()));
        assert_eq!(lost, vec![REWARD; rewards.len()]);

        node.reorganise(0);
        node.ledger().coins = coins;
        assert!(run("history").json().as_array().unwrap().iter().all(|entry| entry["net"] == REWARD));
    }
}
