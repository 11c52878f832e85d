//! The filter files: complete, cut short, and with a flipped bit.

use std::fs;

use tally_node_core::chain::filters::FilterRecord;
use tally_primitives::filter::{BlockFilter, FilterKey};
use tally_primitives::hash::{BlockHash, FilterHeader};
use tally_primitives::units::Height;
use tempfile::TempDir;

use super::{FILTERS_DIRECTORY, Filters, RECORD_BYTES};

fn block(number: u8) -> (BlockHash, BlockFilter) {
    let hash = BlockHash::from_bytes([number; 32]);
    let items: Vec<[u8; 1]> = (0..number).map(|item| [item]).collect();
    (hash, BlockFilter::of_items(&FilterKey::new(&hash), items.iter()))
}

fn filled(count: u8) -> (TempDir, Vec<FilterRecord>) {
    let directory = TempDir::new().unwrap();
    let filters = Filters::open(directory.path()).unwrap();
    let (mut records, mut previous) = (Vec::new(), FilterHeader::ZERO);
    for number in 0..count {
        let (hash, filter) = block(number);
        filters.append(hash, &filter).unwrap();
        records.push(FilterRecord::new(hash, &filter, &previous));
        previous = records[usize::from(number)].header;
    }
    (directory, records)
}

#[test]
fn filters_are_there_after_opening_again() {
    let (directory, records) = filled(9);
    let filters = Filters::open(directory.path()).unwrap();
    assert_eq!(filters.next_height(), Height::new(9));
    assert_eq!(filters.records(Height::GENESIS, 100).unwrap(), records);
    assert_eq!(filters.records(Height::new(4), 3).unwrap(), records[4..7]);
    assert_eq!(filters.records(Height::new(20), 3).unwrap(), []);
    let expected: Vec<_> = (0..9).map(|number| block(number).1).map(|filter| (filter.hash(), filter)).collect();
    assert_eq!(filters.filters(Height::GENESIS, 100, usize::MAX).unwrap(), expected);
    assert_eq!(filters.filters(Height::new(4), 3, usize::MAX).unwrap(), expected[4..7]);
    assert!(filters.filters(Height::new(9), 3, usize::MAX).unwrap().is_empty());
    assert!(filters.filters(Height::new(20), 3, usize::MAX).unwrap().is_empty());
}

#[test]
fn a_list_ends_at_the_target_size() {
    let (directory, _) = filled(9);
    let filters = Filters::open(directory.path()).unwrap();
    let sizes: Vec<usize> = (0..9).map(|number| block(number).1.as_bytes().len()).collect();
    let count = |target: usize| filters.filters(Height::new(3), 100, target).unwrap().len();
    assert_eq!(count(1), 1);
    assert_eq!(count(sizes[3]), 1);
    assert_eq!(count(sizes[3] + 1), 2);
    assert_eq!(count(sizes[3] + sizes[4] + sizes[5]), 3);
}

#[test]
fn a_reorganisation_replaces_the_end() {
    let (directory, records) = filled(9);
    let filters = Filters::open(directory.path()).unwrap();
    filters.truncate(Height::new(5)).unwrap();
    assert_eq!(filters.records(Height::GENESIS, 100).unwrap(), records[..5]);
    let (hash, filter) = block(77);
    filters.append(hash, &filter).unwrap();
    let last = filters.records(Height::new(5), 9).unwrap();
    assert_eq!(last, [FilterRecord::new(hash, &filter, &records[4].header)]);
    assert_eq!(filters.filters(Height::new(5), 9, usize::MAX).unwrap(), [(filter.hash(), filter)]);
}

#[test]
fn a_cut_file_only_loses_its_end() {
    for (name, step) in [("records", 37), ("filters", 5)] {
        let (directory, records) = filled(9);
        let path = directory.path().join(FILTERS_DIRECTORY).join(name);
        let whole = fs::read(&path).unwrap();
        for length in (0..whole.len()).step_by(step) {
            fs::write(&path, &whole[..length]).unwrap();
            let filters = Filters::open(directory.path()).unwrap();
            let count = filters.next_height().get() as usize;
            assert!(count < 9 && filters.records(Height::GENESIS, 100).unwrap() == records[..count]);
            if name == "records" {
                assert_eq!(count, length / RECORD_BYTES);
            }
        }
    }
}

#[test]
fn filters_after_a_flipped_bit_are_made_again() {
    let (directory, records) = filled(9);
    let path = directory.path().join(FILTERS_DIRECTORY).join("records");
    let mut bytes = fs::read(&path).unwrap();
    bytes[3 * RECORD_BYTES + 50] ^= 4;
    fs::write(&path, &bytes).unwrap();
    let filters = Filters::open(directory.path()).unwrap();
    assert_eq!(filters.records(Height::GENESIS, 100).unwrap(), records[..3]);
    assert_eq!(filters.next_height(), Height::new(3));

    let (directory, _) = filled(9);
    let path = directory.path().join(FILTERS_DIRECTORY).join("filters");
    let mut bytes = fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&path, &bytes).unwrap();
    let filters = Filters::open(directory.path()).unwrap();
    assert_eq!(filters.filters(Height::new(7), 9, usize::MAX).unwrap().len(), 1, "the one before is good");
    assert_eq!(filters.next_height(), Height::new(8));
}
