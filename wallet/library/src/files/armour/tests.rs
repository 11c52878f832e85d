use super::{ArmourError, Kind, is_in, read, write};

const KIND: Kind = Kind { title: "TEST", version: 3 };

fn text() -> (String, Vec<u64>) {
    let data: Vec<u64> = (0..20).collect();
    (write(KIND, &data), data)
}

#[test]
fn armour_survives_mail_programs() {
    let (text, data) = text();
    assert!(text.lines().all(|line| line.len() <= 76), "{text}");
    assert_eq!(read::<Vec<u64>>(KIND, &text), Ok(data.clone()));
    let quoted: String = text.lines().map(|line| format!(">> {line}  \r\n\r\n")).collect();
    assert_eq!(read::<Vec<u64>>(KIND, &format!("Hello,\nhere it is:\n{quoted}\n-- \nBob")), Ok(data.clone()));
    assert_eq!(read::<Vec<u64>>(KIND, &text.replace("00000000", "00000000\n").to_uppercase()), Ok(data));
}

#[test]
fn joined_lines_and_long_dashes_are_read() {
    let (text, data) = text();
    let one_line = format!("The part from BEGIN TALLYSTICK TEST to the end: {}", text.replace('\n', " "));
    let quoted = text.lines().map(|line| format!("> {line} ")).collect::<String>();
    let wrapped = one_line.replace("TALLYSTICK", "\n> TALLYSTICK\u{200b}");
    for changed in [&one_line, &quoted, &wrapped, &text.replace('\n', "")] {
        for dashes in ["-----", "–––––", "—-", "−", "‑‑‑‑‑"] {
            let changed = changed.replace("-----", dashes);
            assert_eq!(read::<Vec<u64>>(KIND, &changed), Ok(data.clone()), "{changed}");
            assert!(is_in(KIND, &changed));
        }
    }
}

#[test]
fn each_kind_of_damage_has_its_error() {
    let (text, _) = text();
    let read = |text: &str| read::<Vec<u64>>(KIND, text).unwrap_err();
    assert_eq!(read("nothing"), ArmourError::Missing { title: "TEST" });
    assert_eq!(read(&text[..text.len() / 2]), ArmourError::CutOff { title: "TEST" });
    let lines: Vec<&str> = text.lines().collect();
    let without_one = [&lines[..2], &lines[3..]].concat().join("\n");
    assert_eq!(read(&without_one), ArmourError::Checksum);
    // The first digits are the version's.
    assert_eq!(read(&text.replacen("03000000", "04000000", 1)), ArmourError::Checksum);
    assert_eq!(read(&text.replacen("03000000", "o3000000", 1)), ArmourError::NotHex { line: 2 });
    let newer = write(Kind { version: 4, ..KIND }, &1u8);
    assert_eq!(read(&newer), ArmourError::Version { found: 4, known: 3 });
    assert!(matches!(read(&write(KIND, &1u8)), ArmourError::Malformed { .. }));
}

#[test]
fn only_equal_blocks_count_as_one() {
    let old = write(KIND, &1u8);
    let new = write(KIND, &2u8);
    assert_eq!(read(KIND, &format!("> {old}\n{old}")), Ok(1u8));

    for text in [format!("> {old}\n{new}"), format!("{old}{new}").replace('\n', "")] {
        assert_eq!(read::<u8>(KIND, &text), Err(ArmourError::Several { title: "TEST", count: 2 }));
    }
}
