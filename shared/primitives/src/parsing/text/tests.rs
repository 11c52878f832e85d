use std::io::{self, Read};

use super::{TextError, decode, decode_in_place, hex_digits, joined, read_limited};

const TEXT: &str = "first = \"Zoë 🦀\"\n\n  second line \nthird\n";

#[test]
fn every_ordinary_encoding_gives_the_same_text() {
    for (form, bytes) in tally_testing::saved::forms(TEXT) {
        let text = decode(&bytes).unwrap();
        assert_eq!(text.trim_end(), TEXT.trim_end(), "{form}");
    }
    assert_eq!(decode(b"").as_deref(), Ok(""));
}

#[test]
fn unreadable_text_names_the_cause() {
    let cases: [(&[u8], TextError, &str); 8] = [
        (b"one\nZo\xeb\n", TextError::NotUtf8 { line: 2 }, "line 2 is not UTF-8"),
        (b"\xff\xfea", TextError::DamagedUtf16, "damaged UTF-16"),
        // Half of a pair.
        (b"\xff\xfe\x00\xd8", TextError::DamagedUtf16, "save the file as UTF-8"),
        (b"ab\0", TextError::NotText, "not text"),
        (b"a\0b\0", TextError::NotText, "UTF-16 without a byte order mark: save text as UTF-8"),
        // A workbook, and what TextEdit saves.
        (b"PK\x03\x04\x14\0\x06\0", TextError::Document, "save it as text, or a table as CSV"),
        (b"{\\rtf1\\ansi abandon}", TextError::Document, "not plain text"),
        // UTF-32.
        (b"\xff\xfe\0\0a\0\0\0", TextError::NotText, "not text"),
    ];
    for (bytes, error, message) in cases {
        assert_eq!(decode(bytes), Err(error), "{bytes:?}");
        assert!(error.to_string().contains(message), "{error}");
    }
}

#[test]
fn hex_is_read_as_people_copy_it() {
    for text in ["00ffA1", "0x00ffA1", " 0X00ff\n  A1 \n", "00 ff A1", "0x00ff\r\n0xA1", "\u{feff}0x00\u{200b}ffA1"] {
        assert_eq!(hex_digits(text), "00ffA1", "{text:?}");
    }
    assert_eq!(hex_digits("0x"), "");
}

#[test]
fn a_copied_word_loses_only_what_is_between_letters() {
    assert_eq!(joined("\u{2068} dtally1q\u{ad}0a\r\n  b\u{a0}c\u{200b}\u{2069}"), "dtally1q0abc");
}

#[test]
fn a_source_without_an_end_is_refused() {
    let mut bytes = Vec::new();
    let error = read_limited(io::repeat(b'x'), 1000, &mut bytes).unwrap_err();
    assert_eq!(error.to_string(), "it has more than 1000 bytes");
    bytes.clear();
    read_limited(io::repeat(b'x').take(1000), 1000, &mut bytes).unwrap();
    assert_eq!(bytes, [b'x'; 1000]);

    let mut bytes = Vec::new();
    assert!(read_limited(io::repeat(b'x'), 1 << 16, &mut bytes).is_err());
    assert_eq!(bytes.capacity(), (1 << 16) + 1);
}

#[test]
fn decoding_in_place_gives_the_same_text() {
    let utf16: Vec<u8> = "\u{feff}Zoë\r\n\rb".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in ["\u{feff}Zoë\r\n\rb".as_bytes(), "Zoë\n\nb".as_bytes(), &utf16] {
        assert_eq!(decode_in_place(&mut bytes.to_vec()).unwrap(), "Zoë\n\nb");
    }

    // The caller may have to erase them.
    let mut refused = b"secret\0".to_vec();
    assert_eq!(decode_in_place(&mut refused), Err(TextError::NotText));
    assert_eq!(refused, b"secret\0");
}
