use std::fs;
use std::path::Path;

use tally_ui::page as stage;

use super::content;

/// The playground's own scripts and styles, with their names.
fn files(extension: &str) -> Vec<(String, String)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/page");
    let paths = fs::read_dir(folder).expect("the scripts").map(|entry| entry.expect("a file").path());
    let visible = paths.filter(|path| !path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.')));
    let chosen = visible.filter(|path| path.extension().is_some_and(|found| found == extension));
    let read = |path: std::path::PathBuf| {
        let text = fs::read_to_string(&path).expect("text");
        (path.file_name().expect("a name").to_string_lossy().into_owned(), text)
    };
    chosen.map(read).collect()
}

#[test]
fn every_element_that_scripts_need_exists() {
    let page = stage::content().into_string() + &content().into_string();
    for (name, text) in files("js") {
        for id in text.split("byId(\"").skip(1).filter_map(|part| part.split('"').next()) {
            // The packing program adds these two.
            let is_packed = id == "worker" || id == "module";
            assert!(is_packed || page.contains(&format!("id=\"{id}\"")), "{name} looks for {id}");
        }
    }
    assert!(!page.contains("style=") && !page.contains("onclick"), "the content security policy forbids both");
}

/// The scripts write all words. Only elements that name their language have their own.
#[test]
fn the_page_has_no_words_of_its_own() {
    let page = stage::content().into_string() + &content().into_string();
    for (tag, text) in page.split('<').filter_map(|part| part.split_once('>')) {
        let has_words = text.chars().any(char::is_alphabetic) && !["TALLY", "Tallystick"].contains(&text.trim());
        assert!(!has_words || tag.contains(" lang="), "{text} belongs into the files of words");
    }
    for attribute in ["aria-label=", " title=", "placeholder="] {
        for text in page.split(attribute).skip(1).filter_map(|rest| rest.split('"').nth(1)) {
            assert!(!text.chars().any(char::is_alphabetic), "{text} belongs into the files of words");
        }
    }
}

#[test]
fn an_id_belongs_to_one_element() {
    let page = stage::content().into_string() + &content().into_string();
    let mut ids: Vec<&str> = page.split(" id=\"").skip(1).filter_map(|part| part.split('"').next()).collect();
    ids.sort_unstable();
    assert_eq!(ids.windows(2).find(|pair| pair[0] == pair[1]), None);
}
