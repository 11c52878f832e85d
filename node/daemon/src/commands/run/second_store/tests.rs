use tally_node_core::testing::{TestChain, now};
use tally_node_store::index::records::SnapshotBase;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::units::Height;

use super::is_on_chain;

fn base(block: BlockHash, height: u32) -> SnapshotBase {
    SnapshotBase { block, height: Height::new(height), digest: SetDigest::from_bytes([0; 32]) }
}

#[test]
fn only_the_best_chain_refutes_a_snapshot() {
    let mut test = TestChain::new();
    let blocks = test.mine(3, 0);
    let (little, enough) = (test.chain.tip().work, {
        let mut longer = TestChain::new();
        longer.mine(4, 1);
        longer.chain.tip().work
    });
    let (here, other) = (blocks[1].hash(), BlockHash::from_bytes([7; 32]));
    let cases = [
        ("on the chain", base(here, 2), enough, Some(true)),
        ("another one, with as much work", base(other, 2), little, Some(false)),
        ("another one, with less work", base(other, 2), enough, None),
        ("not so far yet", base(other, 4), little, None),
    ];
    for (what, base, work, expected) in cases {
        assert_eq!(is_on_chain(&test.chain, &base, work), expected, "{what}");
    }
    // The body is still missing.
    let next = test.next().build();
    test.chain.accept_header(&next.header, now()).unwrap();
    assert_eq!(is_on_chain(&test.chain, &base(other, 2), little), None);
    assert_eq!(is_on_chain(&test.chain, &base(here, 2), little), Some(true));
}
