use tally_testing::isolated;

use super::meant;
use crate::commands::Args;

#[test]
fn wrong_commands_lead_to_valid_ones() {
    for (typed, right) in [
        ("pay bob 5 --dir x", "testnet pay 5 --to bob --dir x"),
        ("pay 5 bob", "testnet pay 5 --to bob"),
        ("pay bob carol 5", "testnet pay 5 --from bob --to carol"),
        ("faucet carol", "testnet pay 5 --to carol"),
        ("up --block-time 5", "testnet up --spacing 5"),
        ("start --block-time=5", "testnet up --spacing=5"),
        ("attack 51", "testnet attack --share 51%"),
        ("attack 0.3 --auto", "testnet attack --share 0.3 --auto"),
        ("snapshot x.tar.gz", "testnet save x.tar.gz"),
        ("explorer", "testnet open --node 1"),
        ("stop 2", "testnet kill 2"),
        ("split", "testnet partition node-1 node-2"),
    ] {
        assert!(isolated::parse::<Args>(format!("testnet {typed}").split(' ')).is_err(), "{typed}");
        assert_eq!(meant(&Vec::from_iter(typed.split(' '))).unwrap().join(" "), right);
        assert!(isolated::parse::<Args>(right.split(' ')).is_ok(), "{right}");
    }
    assert_eq!(meant(&["pay", "5", "--wrong"]), None);
}
