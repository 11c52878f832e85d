//! Flat files: what is written can be read, and a torn or damaged record affects only itself.

use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tempfile::TempDir;

use super::search::ScanReport;
use super::{FlatError, FlatFiles, Found, Kind, MAX_PAYLOAD_SIZE, Place, Position, RECORD_HEADER_SIZE};

fn hash(number: u8) -> BlockHash {
    BlockHash::from_bytes([number; 32])
}

fn payload(number: u8) -> Vec<u8> {
    vec![number; 100 + usize::from(number)]
}

fn open(directory: &TempDir, limit: u64) -> FlatFiles {
    FlatFiles::open(directory.path(), Kind::Block, Position::default(), limit)
}

fn write(files: &FlatFiles, count: u8) -> Vec<Place> {
    let places = (0..count).map(|number| files.append(&hash(number), &payload(number)).unwrap()).collect();
    files.sync().unwrap();
    places
}

fn recover(files: &FlatFiles) -> (Vec<BlockHash>, ScanReport) {
    let mut found = Vec::new();
    let report = files
        .recover(Position::default(), |record: Found| {
            found.push(record.hash);
            Ok::<_, FlatError>(())
        })
        .unwrap();
    (found, report)
}

fn flip(directory: &TempDir, file: u32, offset: u64) {
    crate::tests::flip(&directory.path().join(Kind::Block.file_name(file)), offset);
}

#[test]
fn records_are_read_back_and_files_roll() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 300);
    let places = write(&files, 10);
    assert!(places.last().unwrap().file >= 3, "{places:?}");
    for (number, place) in (0..).zip(&places) {
        assert_eq!(files.read(place, &hash(number)).unwrap(), payload(number));
    }
    let again = open(&directory, 300);
    let (found, report) = recover(&again);
    assert_eq!(found, (0..10).map(hash).collect::<Vec<_>>());
    assert_eq!(report.cut_bytes + report.damaged_bytes, 0);
    assert_eq!(again.end(), files.end());
}

/// Files of earlier versions are read, so no byte may move.
#[test]
fn a_record_is_kind_length_block_checksum_and_payload() {
    let directory = TempDir::new().unwrap();
    open(&directory, 1 << 20).append(&hash(7), b"payload").unwrap();
    let start = [&b"TBlk"[..], &7u32.to_le_bytes(), &[7; 32]].concat();
    let checksum = crc32c::crc32c(&[&start[..], b"payload"].concat()).to_le_bytes();
    let written = std::fs::read(directory.path().join("blocks-00000.dat")).unwrap();
    assert_eq!(written, [&start[..], &checksum, b"payload"].concat());
}

#[test]
fn reading_another_blocks_place_is_refused() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1 << 20);
    let places = write(&files, 2);
    let error = files.read(&places[0], &hash(1)).unwrap_err();
    assert!(matches!(error, FlatError::Damaged { .. }), "{error}");
}

#[test]
fn a_torn_tail_is_cut_at_every_length() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1 << 20);
    let places = write(&files, 3);
    let last = places[2];
    let whole = last.offset + (RECORD_HEADER_SIZE + payload(2).len()) as u64;
    let path = directory.path().join(Kind::Block.file_name(0));
    let bytes = std::fs::read(&path).unwrap();
    for length in last.offset..whole {
        std::fs::write(&path, &bytes[..usize::try_from(length).unwrap()]).unwrap();
        let again = open(&directory, 1 << 20);
        let (found, report) = recover(&again);
        assert_eq!(found, vec![hash(0), hash(1)], "length {length}");
        assert_eq!(report.cut_bytes, length - last.offset);
        assert_eq!(again.end().offset, last.offset);
        let place = again.append(&hash(9), &payload(9)).unwrap();
        assert_eq!(again.read(&place, &hash(9)).unwrap(), payload(9));
    }
}

#[test]
fn one_flipped_bit_costs_one_record() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1 << 20);
    let places = write(&files, 4);
    let path = directory.path().join(Kind::Block.file_name(0));
    let bytes = std::fs::read(&path).unwrap();
    let size = (RECORD_HEADER_SIZE + payload(1).len()) as u64;
    for offset in places[1].offset..places[1].offset + size {
        std::fs::write(&path, &bytes).unwrap();
        flip(&directory, 0, offset);
        let again = open(&directory, 1 << 20);
        let error = again.read(&places[1], &hash(1)).unwrap_err();
        assert!(matches!(error, FlatError::Damaged { .. }), "{error}");
        let (found, report) = recover(&again);
        assert_eq!(found, vec![hash(0), hash(2), hash(3)], "byte {offset}");
        assert_eq!(report.damaged_bytes, size);
        assert_eq!(report.cut_bytes, 0);
    }
}

#[test]
fn a_payload_beyond_the_limit_is_refused() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1 << 20);
    let long = vec![0; MAX_PAYLOAD_SIZE + 1];
    let error = files.append(&hash(1), &long).unwrap_err();
    assert!(matches!(error, FlatError::TooLong { .. }), "{error}");
    assert_eq!(files.end(), Position::default());
}

#[test]
fn a_cut_file_is_noticed() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1 << 20);
    write(&files, 2);
    let end = files.end();
    assert!(files.reaches(end).unwrap());
    let path = directory.path().join(Kind::Block.file_name(0));
    std::fs::OpenOptions::new().write(true).open(path).unwrap().set_len(end.offset - 1).unwrap();
    assert!(!files.reaches(end).unwrap());
}

#[test]
fn few_files_stay_open_however_many_there_are() {
    let directory = TempDir::new().unwrap();
    let files = open(&directory, 1);
    let places = write(&files, 100);
    for _ in 0..2 {
        for (number, place) in (0..).zip(&places) {
            assert_eq!(files.read(place, &hash(number)).unwrap(), payload(number));
        }
    }
    assert_eq!(places.last().unwrap().file, 99);
    assert_eq!(lock(&files.state).files.0.len(), crate::system::open_files::MaxOpenFiles::allowed().flat_files);
}

#[test]
fn renumbering_keeps_the_order_of_the_files() {
    let directory = TempDir::new().unwrap();
    let files = FlatFiles::open(directory.path(), Kind::Block, Position::default(), 1);
    let old_numbers = [0, 1, 3, 5, 6];
    for number in old_numbers {
        std::fs::write(files.path(number), number.to_string()).unwrap();
    }

    files.renumber_from(1).unwrap();
    assert_eq!(files.numbers().unwrap(), [1, 2, 3, 4, 5]);
    for (new, old) in (1..).zip(old_numbers) {
        assert_eq!(std::fs::read_to_string(files.path(new)).unwrap(), old.to_string());
    }
}
