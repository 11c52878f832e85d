use super::*;

const START: u32 = 1_000_000;
const NIGHT: u32 = 14 * 3_600;

/// Blocks are 3 s apart by their own time.
fn block(height: u32, arrived: u32) -> Step {
    Step { height: Height::new(height), time: BlockTime(START + 3 * height), arrived: MachineTime(START + arrived) }
}

fn date(clocks: &Clocks, height: u32) -> u32 {
    let Step { height, time, .. } = block(height, 0);
    clocks.date_of_block(height, time).0 - START
}

#[test]
fn a_night_moves_only_the_later_blocks() {
    let mut clocks = Clocks::at(MachineTime(START));
    assert!(!clocks.add_arrival(block(1, 5)));
    assert!(clocks.add_arrival(block(2, NIGHT)));
    assert!(!clocks.add_arrival(block(3, NIGHT + 9)));
    assert_eq!([1, 2, 3].map(|height| date(&clocks, height)), [3, NIGHT, NIGHT + 3]);

    assert!(clocks.add_arrival(block(2, 2 * NIGHT)), "another branch");
    assert_eq!([1, 2].map(|height| date(&clocks, height)), [3, 2 * NIGHT]);
}

#[test]
fn many_blocks_on_demand_keep_their_dates() {
    let arrived = |height| if height < 5 { 3 * height } else { NIGHT + height / 100 };
    let mut clocks = Clocks::at(MachineTime(START));
    for height in 1..20_000 {
        clocks.add_arrival(block(height, arrived(height)));
    }

    assert_eq!(clocks.steps.len(), MAX_STEPS);
    for height in 1..20_000 {
        assert!(date(&clocks, height).abs_diff(arrived(height)) <= TOLERANCE_SECONDS, "{height}");
        assert!(date(&clocks, height) >= date(&clocks, height - 1), "{height}");
    }
}

#[test]
fn a_block_with_the_wall_clock_needs_no_correction() {
    let clocks = Clocks { behind_seconds: NIGHT, ..Clocks::at(MachineTime(START)) };
    assert_eq!(clocks.block_age(BlockTime(START - 7)).to_string(), "7 s ago");
    assert_eq!(clocks.block_age(BlockTime(START + 180)).to_string(), "3 min ahead");
    assert_eq!(clocks.block_age(BlockTime(START + 180)).short(), "0 s");
}

#[test]
fn the_note_gives_the_difference_of_the_clocks() {
    let note = |ahead_seconds, behind_seconds| {
        Clocks { ahead_seconds, behind_seconds, ..Clocks::at(MachineTime(START)) }.note_on_block_time()
    };

    assert_eq!(note(0, 600).unwrap(), "by the testnet's clock, which is 10 min behind the machine's");
    assert_eq!(note(900, 300).unwrap(), "by the testnet's clock, which is 10 min ahead of the machine's");
    assert_eq!(note(600, 600), None);
}
