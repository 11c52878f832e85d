//! The chain that exists before somebody plays.

use tally_node_core::chain::Chain;
use tally_node_core::testing;
use tally_primitives::units::Timestamp;
use tally_sim::play::Settings;
use tally_sim::play::history::{doublings, make_history};
use tally_sim::play::people::people;

/// The difficulty after the history, in units of the easiest.
fn difficulty(settings: &Settings) -> f64 {
    let history = make_history(settings, &people(2, settings.nodes), testing::now());
    let chain = Chain::open(history.params.clone(), Box::new(history.disk)).expect("it opens");
    assert_eq!(Timestamp::from_seconds(chain.tip().time), testing::now(), "{settings:?}");
    let target = chain.next_bits().to_target().expect("a target");
    target.difficulty(&history.params.target_limit())
}

#[test]
fn the_difficulty_has_doubled_whole_times() {
    for (half_life_blocks, expected) in [(4, 5), (30, 5), (60, 3), (200, 1), (0, 0)] {
        for spacing_seconds in [1, 10, 3_600] {
            let settings = Settings { half_life_blocks, spacing_seconds, ..Settings::default() };
            assert_eq!(doublings(&settings), expected, "{settings:?}");
            let (found, expected) = (difficulty(&settings), f64::from(1 << expected));
            assert!((found / expected - 1.0).abs() < 1e-4, "{found} instead of {expected}: {settings:?}");
        }
    }
}
