//! ARCHITECTURE.md is for people who do not know the code. So every file, function and type that it names must exist.

use tally_docs::workspace::{self, SourceFile};
use tally_docs::{markdown, rust};

/// The code of all Rust files, without comments and literals.
fn code() -> Vec<SourceFile> {
    let files = workspace::files("", &["rs"]).into_iter();
    files.map(|file| SourceFile { text: rust::code_only(&file.text), ..file }).collect()
}

fn has(file: &SourceFile, word: &str) -> bool {
    !rust::lines_with_word(&file.text, word).is_empty()
}

/// `connect_block`, `Chain` or `Chain::commit`. A function must be declared; if a type is named with it, in a file that implements this type.
fn exists(code: &[SourceFile], name: &str) -> bool {
    let (owner, item) = name.rsplit_once("::").unwrap_or(("", name));
    let is_type = item.starts_with(char::is_uppercase);
    let item = if is_type { item.to_owned() } else { format!("fn {item}") };
    let has_owner = |file: &SourceFile| {
        let lines = rust::lines_with_word(&file.text, owner);
        let opens_block = |line: &str| line.starts_with("impl") || line.contains("enum ");
        lines.iter().any(|number| file.text.lines().nth(number - 1).is_some_and(opens_block))
    };
    code.iter().any(|file| has(file, &item) && (owner.is_empty() || has_owner(file)))
}

/// Whether inline code names something in Rust. Single lower-case words are commands, RPC methods and variables.
fn is_name(text: &str) -> bool {
    let is_plain = text.chars().all(|character| character.is_alphanumeric() || "_:".contains(character));
    is_plain && text.contains(|character: char| character == '_' || character.is_uppercase())
}

#[test]
fn everything_that_architecture_names_exists() {
    let code = code();
    let page = workspace::read("ARCHITECTURE.md");
    let mut missing = Vec::new();
    for text in page.lines().flat_map(markdown::inline_code) {
        let is_path = text.contains('/');
        let is_there = match &text {
            path if is_path => workspace::root().join(path).exists(),
            name if is_name(name) => exists(&code, name),
            _ => continue,
        };
        if !is_there {
            missing.push(text);
        }
    }
    assert!(missing.is_empty(), "ARCHITECTURE.md names what does not exist: {missing:?}");
}

#[test]
fn the_page_has_every_crate() {
    let page = workspace::read("ARCHITECTURE.md");
    let mut missing = workspace::members();
    missing.retain(|folder| !page.contains(&format!("`{folder}`")));
    assert!(missing.is_empty(), "ARCHITECTURE.md lacks {missing:?}");
}

/// Each crate has a box. Its label is the folder, perhaps with a colon and more words. The caption names the other crates.
#[test]
fn the_picture_has_every_crate() {
    let picture = workspace::read("docs/src/images/architecture.svg");
    let texts = picture.split("</text>").filter_map(|before| before.rsplit('>').next());

    let mut shown: Vec<&str> = Vec::new();
    for text in texts {
        match text.split_once("No program imports ") {
            Some((_, list)) => shown.extend(list.split([' ', ',', '.'])),
            None => shown.extend(text.split(':').next()),
        }
    }

    let mut missing = workspace::members();
    missing.retain(|folder| !shown.contains(&folder.as_str()));
    assert!(missing.is_empty(), "architecture.svg lacks {missing:?}");
}
