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
fn scripts_never_write_html() {
    for Script { name, text } in scripts() {
        for word in [
            "innerHTML",
            "outerHTML",
            "insertAdjacentHTML",
            "document.write",
            "eval(",
            "new Function",
            "http://",
            "https://",
        ] {
            // The namespace of SVG looks like an address, but nothing is loaded from there.
            let text = text.replace("http://www.w3.org/2000/svg", "");
            assert!(!text.contains(word), "{name} has {word}");
        }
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

/// So a simulated network can use the same page.
#[test]
fn no_script_knows_where_the_network_is() {
    for Script { name, text } in scripts() {
        for word in ["fetch(", "EventSource", "/api/", "X-Tally-Token"] {
            assert!(!text.contains(word), "{name} has {word}");
        }
    }
}
