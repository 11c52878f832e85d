use std::path::PathBuf;

use super::Error;

#[test]
fn commands_in_hints_work_with_spaces() {
    let dir = PathBuf::from("/home/me/my network");
    let damaged = Error::Damaged { path: dir.join("state.json"), reason: "empty".to_owned(), dir: dir.clone() };
    let errors = [damaged, Error::InUse { dir: dir.clone(), pid: None }, Error::NotRunning { dir: dir.clone() }];
    for error in errors.into_iter().chain([Error::NobodyMines { dir }]) {
        let hint = error.hint().unwrap();
        assert!(hint.contains(" --dir \"/home/me/my network\""), "{hint}");
    }
}
