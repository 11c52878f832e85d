use super::*;

fn arrival(time_ms: u64, sender: Option<u64>) -> Arrival {
    Arrival { time_ms, peer: sender, node_id: sender.map(|number| number.to_string()) }
}

fn memory(number: u64, transaction: Option<Arrival>, block: Option<Arrival>) -> Memory {
    Memory { name: format!("node-{number}"), node_id: Some(number.to_string()), transaction, block }
}

#[test]
fn nodes_are_listed_in_order_of_arrival() {
    let memories = [
        memory(1, None, None),
        memory(2, Some(arrival(1_044, Some(3))), Some(arrival(3_000, None))),
        memory(3, Some(arrival(1_000, None)), Some(arrival(3_001, Some(2)))),
        memory(4, None, Some(arrival(3_005, Some(9)))),
    ];
    let expected = [
        "Its way   node-3     0 ms  from a wallet",
        "          node-2    44 ms  from node-3, and mined it in block 40",
        "          node-4  2005 ms  from another peer, in block 40",
        "          node-1           no record",
    ];

    assert_eq!(lines(&hops(&memories), Height::new(40)), expected);
    assert!(hops(&memories[..1]).is_empty());
}
