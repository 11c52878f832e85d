use tally_primitives::block::Header;

use super::raw;

#[test]
fn a_raw_header_is_never_taken_for_text() {
    // A miner has rolled the version bits. In UTF-16, each pair of these bytes is a letter.
    let mut header = vec![0x4e; Header::SIZE];
    header[..4].copy_from_slice(&0x2000_6000_u32.to_le_bytes());
    assert_eq!(raw(header.clone(), "a file").unwrap(), header);
}

#[test]
fn hex_is_read_in_any_encoding() {
    let utf16: Vec<u8> = "\u{feff}0x4E\n4e".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(raw(utf16, "a file").unwrap(), [0x4e, 0x4e]);
    assert!(raw(b"headers".to_vec(), "a file").is_err());
}
