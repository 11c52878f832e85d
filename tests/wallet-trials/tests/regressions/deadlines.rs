//! Swaps and channels in which one side runs only everyday commands.

use tally_testing::skip;
use tally_trials::deal;
use tally_wallet_library::files::failpoint;

#[test]
#[ignore = "long"]
fn a_wallet_in_use_misses_no_deadline() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    for seed in 0..3 {
        let outcome = deal::run_everyday(seed);
        assert!(outcome.complaints.is_empty(), "{:?}\n{}", outcome.complaints, outcome.script);
    }
}
