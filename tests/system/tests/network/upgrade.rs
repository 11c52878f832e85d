//! Ten nodes get new rules one by one, while they mine and somebody pays.

use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_system::network::{Net, nodes, until};

const NODES: usize = 10;

#[test]
fn nodes_upgrade_one_by_one_under_load() {
    let dir = tempfile::tempdir().expect("a directory");
    let options = ["--nodes", "10", "--old-rules", "10", "--hashrate", "0", "--made-for", "1000", "--spacing", "1"];
    let net = Net::up(dir.path(), &options);
    let bob = net.wallet("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let (mut mined, mut paid) = (Vec::new(), Vec::new());
    let mut mine = |node: usize, blocks: &str| {
        let answer = net.control(&["mine", &(node + 1).to_string(), blocks]);
        mined.push(answer["hash"].as_str().expect("a hash").parse::<BlockHash>().expect("a hash"));
        net.in_sync();
    };
    // Signals count from block 20 on.
    mine(0, "19");
    for node in 0..NODES - 1 {
        let sent = net.wallet("alice", &["send", &bob, "1", "--yes"]);
        paid.push(sent["txid"].as_str().expect("an id").to_owned());
        net.control(&["upgrade", &(node + 1).to_string()]);
        mine(node, "2");
    }
    let state = |node: usize| {
        let info = net.client(node).deployments().expect("an answer");
        info.deployments
            .get("filter-commitments")
            .map(|change| (change.status, change.height.map(|height| height.get())))
    };
    mine(3, "1");
    assert_eq!(state(0), Some((DeploymentState::Started, None)));
    // All twenty blocks of the window have signalled.
    mine(0, "1");
    assert_eq!(state(5), Some((DeploymentState::LockedIn, Some(60))));
    mine(1, "20");
    assert_eq!(state(0), Some((DeploymentState::Active, Some(60))));
    assert_eq!(state(NODES - 1), None, "the last node does not know the rule");
    mine(NODES - 1, "1");

    let wrong = net.control(&["mine", "10", "--wrong"])["hash"].clone();
    let tips = || nodes(&net.status()).iter().map(|node| node["tip"].clone()).collect::<Vec<_>>();
    until("the last node follows its own block", || (tips()[NODES - 1] == wrong).then_some(()));
    assert_eq!(tips().iter().filter(|tip| **tip == wrong).count(), 1, "the others refuse it");
    mine(2, "2");
    assert!(!tips().contains(&wrong), "the heavier chain wins");
    net.control(&["upgrade", "10"]);
    mine(NODES - 1, "1");

    let client = net.client(0);
    for hash in mined {
        assert!(client.header(&hash).expect("known").confirmations > 0, "block {hash} is lost");
    }
    for txid in paid {
        let info = client.transaction(&txid.parse().expect("an id")).expect("known");
        assert!(info.place.is_some_and(|place| place.confirmations > 0), "payment {txid} is lost");
    }
}
