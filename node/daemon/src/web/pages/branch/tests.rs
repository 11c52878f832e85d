use tally_node_core::testing::{TestChain, now};

use super::Reason;

#[test]
fn the_best_chain_through_a_block_decides() {
    let mut test = TestChain::new();
    let first = test.next().extra(9).build();
    let second = test.on(&test.block_at(0)).extra(7).build();
    let active = test.mine(2, 1);
    let reason = |test: &TestChain| Reason::of(&test.chain, &first.hash());

    test.offer(&first).unwrap();
    test.offer(&second).unwrap();
    assert_eq!(reason(&test), Some(Reason::LessWork));
    assert_eq!(Reason::of(&test.chain, &active[0].hash()), None);

    let tying = test.on(&first).build();
    test.offer(&tying).unwrap();
    assert_eq!(reason(&test), Some(Reason::EqualWork));

    let announced = test.on(&tying).build();
    test.chain.accept_header(&announced.header, now()).unwrap();
    assert_eq!(reason(&test), Some(Reason::Downloading));
    assert!(!Reason::of(&test.chain, &announced.hash()).unwrap().is_stale());
    assert_eq!(Reason::of(&test.chain, &second.hash()), Some(Reason::LessWork));

    test.chain.invalidate_block(&announced.hash()).unwrap();
    assert_eq!(reason(&test), Some(Reason::EqualWork), "the work of an invalid block does not count");
    assert_eq!(Reason::of(&test.chain, &announced.hash()), None);
}
