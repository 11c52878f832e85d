use tally_node_core::testing::{TestChain, now};
use tally_present::forks::Standing;

use super::standing_of;

#[test]
fn the_best_chain_through_a_block_decides() {
    let mut test = TestChain::new();
    let first = test.next().extra(9).build();
    let second = test.on(&test.block_at(0)).extra(7).build();
    let active = test.mine(2, 1);
    let reason = |test: &TestChain| standing_of(&test.chain, &first.hash());

    test.offer(&first).unwrap();
    test.offer(&second).unwrap();
    assert_eq!(reason(&test), Some(Standing::LessWork));
    assert_eq!(standing_of(&test.chain, &active[0].hash()), None);

    let tying = test.on(&first).build();
    test.offer(&tying).unwrap();
    assert_eq!(reason(&test), Some(Standing::EqualWork));

    let announced = test.on(&tying).build();
    test.chain.accept_header(&announced.header, now()).unwrap();
    assert_eq!(reason(&test), Some(Standing::Downloading));
    assert!(standing_of(&test.chain, &announced.hash()).unwrap().is_pending());
    assert_eq!(standing_of(&test.chain, &second.hash()), Some(Standing::LessWork));

    test.chain.invalidate_block(&announced.hash()).unwrap();
    assert_eq!(reason(&test), Some(Standing::EqualWork), "the work of an invalid block does not count");
    assert_eq!(standing_of(&test.chain, &announced.hash()), Some(Standing::Invalid));
}
