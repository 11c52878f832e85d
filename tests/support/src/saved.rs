//! One text in the different bytes in which editors, shells and spreadsheets save it. All programs that read such files
//! are tested with this list.

/// The text in every form, each with its name; the first is the text as it is.
pub fn forms(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf16 = |text: &str, mark: [u8; 2], bytes: fn(u16) -> [u8; 2]| {
        mark.into_iter().chain(text.encode_utf16().flat_map(bytes)).collect::<Vec<u8>>()
    };
    let windows = text.replace('\n', "\r\n");
    vec![
        ("UTF-8", text.into()),
        ("UTF-8 with a mark", format!("\u{feff}{text}").into()),
        ("UTF-8 of Windows", format!("\u{feff}{windows}").into()),
        ("UTF-16, as PowerShell writes it", utf16(&windows, [0xff, 0xfe], u16::to_le_bytes)),
        ("UTF-16, the other way round", utf16(text, [0xfe, 0xff], u16::to_be_bytes)),
        ("lines that end with CR", text.replace('\n', "\r").into()),
        ("no end of the last line", text.trim_end().into()),
    ]
}
