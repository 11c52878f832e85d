use super::{SCRIPTS, STYLES, content};

#[test]
fn every_import_has_a_script() {
    for (name, text) in SCRIPTS {
        for line in text.lines().filter(|line| line.starts_with("import ")) {
            let from = line.split('"').nth(1).unwrap_or_else(|| panic!("{name}: {line}"));
            let target = from.strip_prefix("./").unwrap_or(from);
            assert!(SCRIPTS.iter().any(|(name, _)| *name == target), "{name} imports {from}");
        }
    }
}

#[test]
fn scripts_never_write_html() {
    for (name, text) in SCRIPTS {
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
fn scripts_and_styles_are_tidy() {
    let styles = [
        ("details.css", include_str!("details.css")),
        ("stage.css", include_str!("stage.css")),
        ("question.css", include_str!("question.css")),
        ("welcome.css", include_str!("welcome.css")),
        ("class.css", include_str!("class.css")),
        ("first.css", include_str!("first.css")),
        ("tales.css", include_str!("tales.css")),
        ("lecture.css", include_str!("lecture.css")),
    ];
    for (name, text) in SCRIPTS.into_iter().chain(styles) {
        assert!(!text.contains('\t') && !text.lines().any(|line| line.ends_with(' ')), "{name} is untidy");
    }
    assert!(STYLES.len() > 10_000);
}

#[test]
fn every_element_that_scripts_need_exists() {
    let page = content().into_string();
    for (name, text) in SCRIPTS {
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
    for (name, text) in SCRIPTS {
        for word in ["fetch(", "EventSource", "/api/", "X-Tally-Token"] {
            assert!(!text.contains(word), "{name} has {word}");
        }
    }
}
