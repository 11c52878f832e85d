use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::{MAX_MINER_NAME_BYTES, MinerName};

fn read(extra: &[u8]) -> Option<String> {
    MinerName::of_coinbase(&Transaction::coinbase(Height::new(7), extra, Vec::new())).map(String::from)
}

#[test]
fn a_written_name_can_be_read() {
    for text in ["node-1", "x", "Prüfer & Söhne", "<script>", &"n".repeat(MAX_MINER_NAME_BYTES)] {
        let name: MinerName = text.parse().expect("a name");
        let mut extra = name.memo_part();
        assert_eq!(read(&extra).as_deref(), Some(text));
        // A tag and an extra nonce follow, whatever their bytes.
        extra.extend_from_slice(b"/\xff/\x00/aaaaaaaaaaa");
        assert_eq!(read(&extra).as_deref(), Some(text));
        let coinbase = Transaction::coinbase(Height::new(7), &extra, Vec::new());
        assert!(coinbase.memo.len() <= 100, "rule TX-04");
    }
}

#[test]
fn other_memos_have_no_name() {
    for text in ["", "a/b", "a\nb", "\u{7f}", "node\u{202e}1", &"n".repeat(MAX_MINER_NAME_BYTES + 1)] {
        assert!(text.parse::<MinerName>().is_err(), "{text:?}");
    }
    let long = format!("/{}/", "n".repeat(MAX_MINER_NAME_BYTES + 1));
    for extra in [&b""[..], b"/", b"//", b"/open", b"name/", b"\x01/name/", b"/\xff/", b"/a\x00b/", long.as_bytes()] {
        assert_eq!(read(extra), None, "{extra:?}");
    }
    let mut short = Transaction::coinbase(Height::new(7), b"", Vec::new());
    short.memo.truncate(3);
    assert_eq!(MinerName::of_coinbase(&short), None);
}
