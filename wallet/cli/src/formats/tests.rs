use tally_wallet_library::payments::few;

use super::{first_line, for_terminal, read_text_file, render};
use crate::Notices;

#[test]
fn a_code_is_black_on_white_with_a_margin() {
    let code = [
        "█▀▀▀▀▀█ ▄█ ▄▀ █▀▀▀▀▀█",
        "█ ███ █ ▀█ █▀ █ ███ █",
        "█ ▀▀▀ █ █   █ █ ▀▀▀ █",
        "▀▀▀▀▀▀▀ █▄█▄▀ ▀▀▀▀▀▀▀",
        "█▀ █ ▄▀▀ ▀▀▀▀▄▀▀▀▄▀█▄",
        "▄ ▀█▄█▀ █▀█ █ ██ ▀▄▄▀",
        "▀  ▀  ▀ ▄  ▄ ▄▄█  ▄▀█",
        "█▀▀▀▀▀█ ▀ ▄▀▄▀█▄█▀▄▄█",
        "█ ███ █ ▄▄ █▀   ██ █▄",
        "█ ▀▀▀ █ ▄   ▀▄▀▄▀ █ █",
        "▀▀▀▀▀▀▀ ▀  ▀▀▀  ▀▀▀  ",
    ];
    // Cameras need four modules around the code (ISO/IEC 18004), and a character is two modules high.
    let lines = [&["", ""][..], &code, &["", ""]].concat();
    let picture: String = lines.iter().map(|line| format!("\u{1b}[30;107m    {line:21}    \u{1b}[0m\n")).collect();
    assert_eq!(for_terminal("DTALLY1QCGELMX3R8GSSG"), Some(picture));
}

#[test]
fn a_text_too_long_gives_no_code() {
    assert_eq!(for_terminal(&"x".repeat(3_000)), None);
}

#[test]
fn columns_fit_their_widest_cell() {
    let rows = [["a".to_owned(), "1.5".to_owned()], ["bcd".to_owned(), "10.25".to_owned()]];
    let table = render(["name", ">net"], rows);
    assert_eq!(table, "name    net\na       1.5\nbcd   10.25");
}

#[test]
fn long_lists_end_with_a_number() {
    let names = ["Anna", "Bob", "Carl"].map(str::to_owned);
    assert_eq!(few(&names, 3), "Anna, Bob, Carl");
    assert_eq!(few(&names, 2), "Anna, Bob and 1 more");
}

#[test]
fn a_file_is_read_whole_or_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("text");
    std::fs::write(&path, "\u{feff}one\r\ntwo\r\n").unwrap();
    assert_eq!(**read_text_file(&path, 13).unwrap(), *"one\ntwo\n");
    assert!(read_text_file(&path, 12).unwrap_err().to_string().ends_with("it has more than 12 bytes"));
    std::fs::write(&path, b"Zo\xeb").unwrap();
    assert!(read_text_file(&path, 12).unwrap_err().to_string().contains("save the file as UTF-8"));
}

#[test]
fn a_secret_keeps_what_is_around_it() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("secret");
    let cases = [("secret\nnote\n", "secret"), ("\u{feff}secret \r\n", "\u{feff}secret "), ("", "")];
    for (content, secret) in cases {
        std::fs::write(&path, content).unwrap();
        assert_eq!(**first_line(&path, &Notices::default()).unwrap(), *secret);
    }
    // Earlier versions could not read UTF-16, so no secret has its mark.
    std::fs::write(&path, b"\xff\xfea\0\r\0\n\0").unwrap();
    assert_eq!(**first_line(&path, &Notices::default()).unwrap(), *"a");
}

#[test]
fn a_secret_below_an_empty_line_is_reported() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("secret");
    let notices = Notices::default();
    for (content, count) in [("\nsecret\n", 1), ("secret\n", 0), ("\n", 0)] {
        std::fs::write(&path, content).unwrap();
        let (secret, said) = notices.collect(|| first_line(&path, &notices).unwrap());
        assert_eq!((secret.is_empty(), said.len()), (content.starts_with('\n'), count), "{said:?}");
    }
}
