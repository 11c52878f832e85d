use super::*;
use crate::languages::Language;
use crate::topology::links;

const RUNNING: Mining = Mining::Running { spacing_seconds: 3 };

fn at(height: u8, branch: u8) -> NodeStatus {
    let hash = BlockHash::from_bytes([height + 100 * branch; 32]);
    NodeStatus::At(Tip { hash, height: Height::new(height.into()), work: Work::from_be_bytes([height; 32]) })
}

fn lines(nodes: &[NodeStatus], mining: Mining) -> Vec<String> {
    NetworkState::new(nodes, &links(nodes.len()), 0, mining).lines()
}

#[test]
fn each_agreement_has_its_headline() {
    assert_eq!(lines(&[at(7, 0); 4], RUNNING), ["4 nodes are in sync at block 7, and mine a block every 3 s."]);
    assert_eq!(lines(&[at(7, 0); 4], Mining::Paused)[0], "4 nodes are in sync at block 7.");
    assert_eq!(lines(&[at(7, 0)], RUNNING), ["1 node is at block 7, and mines a block every 3 s."]);
    assert_eq!(lines(&[at(7, 0), at(5, 0)], RUNNING), ["Node 2 is catching up to block 7."]);
    assert_eq!(lines(&[NodeStatus::Down], RUNNING), ["No node answers.", "Node 1 is down. `testnet start node-1`"]);

    let tied = lines(&[at(7, 0), at(7, 1)], Mining::NoHashRate);
    assert_eq!(tied[0], "Tied: 2 branches at block 7. The next block decides. `testnet mine`");
}

#[test]
fn a_paused_split_names_both_commands() {
    let open = [Link { from: 1, to: 0 }, Link { from: 3, to: 2 }];
    let state = NetworkState::new(&[at(44, 0), at(43, 0), at(47, 1), at(47, 1)], &open, 3, Mining::Paused);

    let split = "Split: nodes 1 and 2 are at block 44, nodes 3 and 4 at 47. `testnet heal`";
    assert_eq!(state.lines(), [split, "The miners are paused. `testnet speed 1`"]);
    assert!(!state.can_mine());

    let german = state.headline().said.in_language(Language::find("de").expect("German"));
    assert_eq!(german, "Geteilt: Knoten 1 und 2 sind bei Block 44, Knoten 3 und 4 bei 47.");
}

#[test]
fn missing_nodes_can_split_a_network() {
    let said = lines(&[NodeStatus::Down, at(1, 0), NodeStatus::Silent, at(2, 0)], RUNNING);
    assert_eq!(said[0], "Split: node 2 is at block 1, node 4 at 2.");
    assert_eq!(said[2], "Node 3 does not answer. `testnet logs node-3`");
}

#[test]
fn a_failing_node_is_not_told_to_start() {
    let mut state = NetworkState::new(&[at(1, 0), NodeStatus::Down], &links(2), 0, RUNNING);
    state.failing.insert(1, "node-2 ended with exit code 1".to_owned());

    assert_eq!(state.lines()[1..], ["Node 2 keeps failing: node-2 ended with exit code 1. `testnet logs node-2`"]);
}

#[test]
fn a_refusal_names_nodes_block_and_rule() {
    let branch = RefusedBranch {
        hash: BlockHash::ZERO,
        height: Height::new(48),
        rule: "BLK-06".to_owned(),
        reason: "too much".to_owned(),
        refusers: vec![0, 1, 2],
        followers: vec![3],
        has_more_work: true,
    };
    let state = NetworkState { agreement: Agreement::Refused { branches: vec![branch] }, ..NetworkState::default() };

    let verdict = "Nodes 1 to 3 refuse block 48 of node-4: BLK-06, too much.";
    assert_eq!(state.lines(), [verdict, "node-4 has more work, and stays alone."]);

    let german = state.headline().said.in_language(Language::find("de").expect("German"));
    assert_eq!(german, "Knoten 1 bis 3 lehnen Block 48 von node-4 ab: BLK-06, too much.");
}
