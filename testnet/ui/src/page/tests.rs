use std::collections::BTreeSet;

use super::{content, scripts};
use crate::scripts::{Script, join};

#[test]
fn every_import_has_a_script() {
    let scripts = scripts();
    for script in &scripts {
        assert_eq!(join(&scripts, &script.name).err(), None);
    }
}

/// A browser knows a script only by its file name.
#[test]
fn scripts_have_different_names() {
    let mut names = BTreeSet::new();
    for script in scripts() {
        assert!(names.insert(script.name.clone()), "two folders have a {}", script.name);
    }
}

#[test]
fn every_element_that_scripts_need_exists() {
    let page = content().into_string();
    for Script { name, text } in scripts() {
        for part in text.split("byId(\"").skip(1) {
            let id = part.split('"').next().expect("it has a first part");
            assert!(page.contains(&format!("id=\"{id}\"")), "{name} looks for {id}");
        }
    }
    assert!(!page.contains("style=") && !page.contains("onclick"), "the content security policy forbids both");
}
