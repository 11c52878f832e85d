//! The lab about bits that flip on the wire.

use tally_labs::simulated::bitflip::Bitflip;

use super::run_lab;

#[test]
fn flips_are_found_and_nodes_agree() {
    for seed in 1..=3 {
        let report = run_lab(&Bitflip { trials: 4_000 }, seed, 2, &[1, 4, 8, 32]);
        assert!(report.pass(), "{report:#?}");
        let figure = |name| report.figures.iter().find(|(found, _)| *found == name).map_or(-1.0, |(_, value)| *value);
        assert_eq!(figure("wire_single_flips"), figure("wire_found"));
        assert!(figure("wire_single_flips") > 5_000.0);
        assert_eq!((figure("wire_wrong_messages"), figure("nodes_disagree")), (0.0, 0.0));
        assert!(figure("nodes_flips") > 3.0 && figure("nodes_found") > 1.0, "{:?}", report.figures);
        assert!(figure("nodes_found") <= figure("nodes_flips"), "nothing is found that was not flipped");
        let (first, last) = (&report.rows[0], &report.rows[3]);
        assert!((0.45..0.55).contains(&first.measured), "one bit is right by chance half the time: {first:?}");
        assert_eq!((last.at, last.measured), (32.0, 0.0));
    }
}
