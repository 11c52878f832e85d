//! The payments of simulated people.

use tally_node_core::testing;
use tally_primitives::transaction::Output;
use tally_sim::play::people::{INPUT_BYTES, PAYMENT_BYTES};

#[test]
fn payments_have_the_expected_size() {
    let params = testing::params();
    let coins = testing::allocations(&params);
    let outputs: Vec<Output> = coins[..2].iter().map(|(_, output)| *output).collect();
    for count in [1, 2, 20] {
        let payment = testing::spend(&params, &testing::rich_key(), &coins[..count], outputs.clone());
        assert_eq!(payment.encoded_size(), PAYMENT_BYTES + count * INPUT_BYTES);
    }
}
