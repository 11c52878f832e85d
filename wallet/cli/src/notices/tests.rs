use std::collections::VecDeque;

use super::RecentNotes;

#[test]
fn only_recent_notes_count_as_repeated() {
    let mut notes = RecentNotes(VecDeque::new());
    assert_eq!(["a", "b", "a", "b"].map(|text| notes.insert(text)), [true, true, false, false]);

    for number in 0..RecentNotes::MAX {
        assert!(notes.insert(&number.to_string()));
    }
    assert_eq!(notes.0.len(), RecentNotes::MAX);
    assert!(notes.insert("a"));
}
