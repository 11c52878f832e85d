use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tempfile::TempDir;

use super::{FoundIds, IdScan};
use crate::tests::DiskChain;

#[test]
fn a_scan_reads_each_row_and_reports_limits() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(11);
    let mut all: Vec<BlockHash> = (0..12).map(|height| disk.chain.block_at(Height::new(height)).unwrap()).collect();
    all.sort();

    let everything = IdScan { prefix: &[], is_wanted: &|_| true, max_rows: 99, max_found: 99 };
    for limit in 1..=13 {
        let expected = FoundIds { ids: all[..limit.min(12)].to_vec(), is_complete: limit >= 12 };
        assert_eq!(IdScan { max_rows: limit, ..everything }.blocks(&disk.store).unwrap(), expected);
        assert_eq!(IdScan { max_found: limit, ..everything }.blocks(&disk.store).unwrap(), expected);
    }

    let by_end = IdScan { prefix: &all[9].as_bytes()[..3], max_rows: 1, ..everything };
    assert_eq!(by_end.blocks(&disk.store).unwrap(), FoundIds { ids: vec![all[9]], is_complete: true });
}
