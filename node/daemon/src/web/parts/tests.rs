use proptest::prelude::*;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::{Memo, Paging, Tile, grouped, height, tiles, utc};

#[test]
fn times_are_those_of_the_calendar() {
    for (seconds, text) in [
        (0, "1970-01-01 00:00:00 UTC"),
        (951_782_400, "2000-02-29 00:00:00 UTC"),
        (1_231_006_505, "2009-01-03 18:15:05 UTC"),
        (4_107_542_399, "2100-02-28 23:59:59 UTC"),
        (4_107_542_400, "2100-03-01 00:00:00 UTC"),
        (u32::MAX, "2106-02-07 06:28:15 UTC"),
    ] {
        assert_eq!(utc(seconds), text);
    }
}

#[test]
fn a_hash_of_digits_is_no_height() {
    assert_eq!(height("12"), Some(Height::new(12)));
    for text in ["", "+1", "-1", "4294967296", "0x10", &"0".repeat(64)] {
        assert_eq!(height(text), None, "{text}");
    }
}

#[test]
fn numbers_are_readable() {
    assert_eq!(grouped(0), "0");
    assert_eq!(grouped(999), "999");
    assert_eq!(grouped(1_000_000), "1\u{202f}000\u{202f}000");
}

#[test]
fn a_memo_is_text_or_hex_and_escaped() {
    let memo = |bytes: &[u8]| {
        let transaction = Transaction::coinbase(Height::new(1), bytes, Vec::new());
        Memo::of(&transaction).markup().into_string()
    };
    assert!(memo("Zürich".as_bytes()).contains("Zürich"));
    assert!(memo(b"<script>").contains("&lt;script&gt;"));
    for bytes in [&[0xff, 0xfe][..], b"a\x1b[31m"] {
        let shown = memo(bytes);
        assert!(shown.contains(&hex::encode(bytes)) && shown.contains("hex"), "{shown}");
    }
    // The height, which every coinbase has, is not a memo.
    assert!(Memo::of(&Transaction::coinbase(Height::new(1), b"", Vec::new())).is_empty());
}

#[test]
fn only_pages_that_exist_are_shown() {
    assert_eq!(Paging::of(None, 0, 10).unwrap().pages, 1);
    let last = Paging::of(Some(3), 21, 10).unwrap();
    assert_eq!(last.rows(&[0; 21]).map(|(index, _)| index).collect::<Vec<_>>(), [20]);
    for wrong in [0, 4, usize::MAX] {
        assert!(Paging::of(Some(wrong), 21, 10).is_err(), "{wrong}");
    }
}

const AREA: Tile = Tile { x: 0.0, y: 0.0, width: 1000.0, height: 250.0 };

proptest! {
    /// Each tile has its share of the area and lies within it.
    #[test]
    fn tiles_share_the_area_by_size(sizes in prop::collection::vec(1usize..100_000, 1..300)) {
        let tiles = tiles(&sizes, AREA);
        prop_assert_eq!(tiles.len(), sizes.len());
        let all: usize = sizes.iter().sum();
        for (tile, size) in tiles.iter().zip(&sizes) {
            let expected = *size as f64 / all as f64 * AREA.width * AREA.height;
            prop_assert!((tile.width * tile.height - expected).abs() < 0.01, "{:?}", tile);
            prop_assert!(tile.x >= 0.0 && tile.x + tile.width < AREA.width + 0.01, "{:?}", tile);
            prop_assert!(tile.y >= 0.0 && tile.y + tile.height < AREA.height + 0.01, "{:?}", tile);
        }
    }
}

#[test]
fn equal_sizes_make_squares() {
    for tile in tiles(&[7; 4], AREA) {
        assert!((tile.width - 250.0).abs() < 0.01 && (tile.height - 250.0).abs() < 0.01, "{tile:?}");
    }
    assert!(tiles(&[], AREA).is_empty());
}
