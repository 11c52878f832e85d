use std::{fs, iter};

use super::{Log, take_oldest};

#[test]
fn logs_are_merged_by_time_and_followed() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
    let mut logs = ["a", "b", "missing"].map(|name| Log::new(name, dir.path().join(name)));
    let mut last_words = || -> Vec<String> {
        let lines = iter::from_fn(|| take_oldest(&mut logs, true).unwrap());
        lines.map(|line| line.text.rsplit(' ').next().unwrap().to_owned()).collect()
    };

    write("a", "2027-01-15T08:00:01Z one\n2027-01-15T08:00:03Z three\npanic\n");
    write("b", "2027-01-15T08:00:02Z two\n2027-01-15T08:00:04Z fo");
    assert_eq!(last_words(), ["one", "two", "three", "panic"]);

    write("b", "2027-01-15T08:00:02Z two\n2027-01-15T08:00:04Z four\n");
    assert_eq!(last_words(), ["four"]);
}
