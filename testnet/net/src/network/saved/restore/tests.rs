use std::fs;

use super::{Conditions, Plan, Staging};
use crate::files::Layout;
use crate::network::Program;

#[test]
fn two_unreadable_wallets_do_not_count_as_equal() {
    let dir = tempfile::tempdir().unwrap();
    let layout = Layout::create(Some(&dir.path().join("net"))).unwrap();
    let saved = Layout::create(Some(&dir.path().join("saved"))).unwrap();
    // Not even root can read a directory as a file.
    fs::create_dir(layout.wallet("alice")).unwrap();
    fs::create_dir(saved.wallet("alice")).unwrap();

    let plan = Plan {
        layout: &layout,
        staging: Staging::of(&layout, 0),
        saved,
        conditions: Conditions { date: 0, cut: Vec::new(), slow: Vec::new(), hashrates: Vec::new(), speed: 1.0 },
        owners: vec!["alice".to_owned()],
        added_later: Vec::new(),
    };
    let error = plan.require_same_keys(&Program::from(dir.path().join("no-program"))).unwrap_err();

    assert!(error.to_string().starts_with("cannot compare the keys of alice"), "{error}");
}
