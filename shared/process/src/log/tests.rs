use std::io::{BufRead, BufReader, pipe};

use super::{Log, MAX_WAITING_BYTES, dropped_lines};

#[test]
fn unread_lines_are_dropped_and_counted() {
    let (reader, writer) = pipe().unwrap();
    let (log, count) = (Log::new(writer, dropped_lines), 3 * MAX_WAITING_BYTES / 1_000);
    (0..count).for_each(|number| log.line(&format!("{number:999}")));
    assert!(log.is_stalled());

    // Each line is there in its order, or is counted in its place.
    let (mut lines, mut next, mut dropped) = (BufReader::new(reader).lines().map(Result::unwrap), 0, 0);
    while next < count {
        let line = lines.next().unwrap();
        let number: usize = line.split_whitespace().find_map(|word| word.parse().ok()).unwrap();
        if line.contains("dropped") {
            (next, dropped) = (next + number, dropped + number);
        } else {
            assert_eq!(number, next);
            next += 1;
        }
    }
    assert!(next == count && dropped > count / 2, "{dropped} of {count}");
    log.line("read again");
    assert_eq!(lines.next().unwrap(), "read again");
}
