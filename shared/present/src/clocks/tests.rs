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
    assert!(!clocks.add_arrival(block(3, NIGHT + 4)));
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
        assert!(date(&clocks, height).abs_diff(arrived(height)) <= 2, "{height}");
        assert!(date(&clocks, height) >= date(&clocks, height - 1), "{height}");
    }
}

fn age(clocks: &Clocks, height: u32, hash: Option<&BlockHash>) -> String {
    let Step { height, time, .. } = block(height, 0);
    clocks.block_age(height, time, hash).to_string()
}

#[test]
fn a_short_pause_ages_only_the_earlier_blocks() {
    let mut clocks = Clocks::at(MachineTime(START + 20));
    for (height, arrived) in [(1, 3), (2, 17), (3, 17), (4, 20)] {
        clocks.add_arrival(block(height, arrived));
    }

    assert_eq!([1, 2, 3, 4].map(|height| age(&clocks, height, None)), ["17 s ago", "3 s ago", "3 s ago", "0 s ago"]);
}

#[test]
fn new_blocks_stay_exact_after_many_pauses() {
    let mut clocks = Clocks::at(MachineTime(START + 100_010));
    for height in 1..=1_000 {
        clocks.add_arrival(block(height, 100 * height));
    }
    clocks.add_arrival(block(1_001, 100_007));
    clocks.add_arrival(block(1_002, 100_007));

    assert_eq!(age(&clocks, 1_001, None), "3 s ago");
}

#[test]
fn a_side_block_has_its_own_age() {
    let dropped = BlockHash::from_bytes([1; 32]);
    let mut clocks = Clocks::at(MachineTime(START + 60));
    clocks.add_side_block(dropped, MachineTime(START + 10));
    clocks.add_arrival(block(1, 55));

    assert_eq!(age(&clocks, 1, Some(&dropped)), "50 s ago");
    assert_eq!(age(&clocks, 1, Some(&BlockHash::from_bytes([2; 32]))), "5 s ago");
}

#[test]
fn without_steps_the_header_gives_the_age() {
    let mut clocks = Clocks::at(MachineTime(START + 10));
    assert_eq!(age(&clocks, 1, None), "7 s ago");
    assert_eq!(age(&clocks, 70, None), "3 min ahead");

    clocks.ahead_seconds = 200;
    assert_eq!(age(&clocks, 70, None), "0 s ago");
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
