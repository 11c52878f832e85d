use std::fs;

use tally_rpc::query::Query;

use super::read;

fn query(arguments: &[&str]) -> Result<Query, String> {
    let arguments: Vec<String> = arguments.iter().map(ToString::to_string).collect();
    read(&arguments, |_| false).map_err(|error| error.to_string())
}

#[test]
fn pasted_hex_loses_what_is_around_it() {
    let half = "01ab".repeat(10);
    let raw = Ok(Query::Raw(half.repeat(2)));

    for text in [
        format!("0x{half}{half}"),
        format!(" {half}\r\n{half}\n"),
        format!("\u{feff}{half}\u{ad}{half}"),
        format!("\u{201c}{half} \\\n{half}\u{201d},"),
        "01 ab ".repeat(20),
    ] {
        assert_eq!(query(&[&text]), raw, "{text}");
    }
    assert_eq!(query(&[&half, &half]), raw);
}

#[test]
fn a_file_may_be_utf_16() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("my payment.hex");
    let hex = "01ab".repeat(20);

    let bytes: Vec<u8> = format!("\u{feff}{hex}\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(&path, bytes).unwrap();
    assert_eq!(query(&[path.to_str().unwrap()]), Ok(Query::Raw(hex)));

    fs::write(&path, "\n").unwrap();
    assert!(query(&["block", path.to_str().unwrap()]).unwrap_err().starts_with("name one thing"));
}

#[test]
fn a_file_with_secrets_is_neither_sent_nor_quoted() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("secret");
    let name = path.to_str().unwrap();

    let phrase = "abandon ".repeat(11) + "about";
    let wallet = format!("{{\"version\": 6, \"payload\": \"{}\"}}", "7b22".repeat(30));
    for secret in [phrase, wallet, "correct-horse".to_owned(), format!("{} is my key", "01ab".repeat(20))] {
        fs::write(&path, secret).unwrap();
        assert_eq!(query(&[name]), Err(format!("{name} does not hold hex, an id, a height or an address")));
    }
}
