//! Settings are read, and the failure happens at the requested visit.

use super::{Action, parse, visit};

#[test]
fn failpoints_act_at_the_right_visit() {
    let points = parse("blocks.sync.after=full@3, index.commit.before=kill");
    assert_eq!((points[0].action, points[0].at), (Action::Full, 3));
    assert_eq!((points[1].action, points[1].at), (Action::Kill, 1));
    let full: Vec<bool> = (0..4).map(|_| visit(&points[0]).is_err()).collect();
    assert_eq!(full, [false, false, true, true]);
    assert_eq!(parse("flat.read=unreadable@700")[0].at, 700);
    let panics = parse("mark.after=panic@2");
    assert!(visit(&panics[0]).is_ok());
    assert!(std::panic::catch_unwind(|| visit(&panics[0])).is_err());
}

#[test]
fn what_makes_no_sense_is_no_setting() {
    for wrong in [
        "nowhere=kill",
        "mark.after",
        "mark.after=sleep",
        "mark.after=kill@often",
        "flat.read=kill",
        "flat.cut=unreadable@7",
    ] {
        assert!(std::panic::catch_unwind(|| parse(wrong)).is_err(), "{wrong}");
    }
    assert!(parse("").is_empty());
}
