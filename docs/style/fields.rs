//! The reference lists exactly the JSON fields that the source has, for the wallet's results and the node's events.

use std::collections::{BTreeMap, BTreeSet};

use tally_docs::{markdown, workspace};

type Names = BTreeSet<String>;

/// The text from the first `start` to the next `end`, without both.
fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// The names that serde gives the fields of a struct or variant. Flattened fields are left out.
fn serialized_fields(body: &str) -> Names {
    let mut names = Names::new();
    let mut attribute = "";

    for line in body.lines().map(str::trim).filter(|line| !line.starts_with("//")) {
        if line.starts_with("#[") {
            attribute = line;
        } else if let Some((declaration, _)) = line.split_once(": ") {
            if !["#[serde(skip)]", "#[serde(flatten)]"].contains(&attribute) {
                let name = between(attribute, "rename = \"", "\"").or(declaration.split(' ').next_back());
                names.extend(name.map(str::to_owned));
            }
            attribute = "";
        }
    }
    names
}

/// `declaration` is the start of a struct's first line.
fn fields_of(folder: &str, declaration: &str) -> Names {
    let files = workspace::files(folder, &["rs"]);
    let body = files.iter().find_map(|file| between(&file.text, declaration, "\n}"));
    serialized_fields(body.unwrap_or_else(|| panic!("{folder} has no `{declaration}`")))
}

/// The inline code in one column of each row, for the first table after this text.
fn column(page: &str, after: &str, index: usize) -> Vec<Names> {
    let (_, rest) = page.split_once(after).unwrap_or_else(|| panic!("the page lacks {after:?}"));
    let table = rest.lines().skip_while(|line| !line.starts_with("|---")).skip(1);

    let cells = table.map_while(|row| row.split('|').nth(index + 1));
    cells.map(|cell| markdown::inline_code(cell).into_iter().collect()).collect()
}

fn listed_fields(page: &str, after: &str) -> Names {
    column(page, after, 0).into_iter().flatten().collect()
}

#[test]
fn the_reference_lists_the_fields_of_the_wallet() {
    let page = workspace::read("docs/src/wallet-programs.md");
    let mut history = fields_of("wallet/core/src/ledger", "struct Entry {");
    history.extend(fields_of("wallet/cli/src", "struct Labelled<"));

    assert_eq!(listed_fields(&page, "### `history`"), history);
    assert_eq!(listed_fields(&page, "### `coins`"), fields_of("wallet/cli/src", "struct ShownCoin {"));
    assert_eq!(listed_fields(&page, "### `receive`"), fields_of("wallet/cli/src", "struct ShownRequest {"));
}

#[test]
fn the_reference_lists_the_fields_of_each_event() {
    let source = workspace::read("shared/rpc/src/events.rs");
    let variants = between(&source, "pub enum Event {", "\n}").expect("the enum of events");
    let mut events = BTreeMap::new();
    for (head, body) in variants.split("\n    },").filter_map(|variant| variant.split_once(" {\n")) {
        let name = head.split_whitespace().next_back().expect("the name of a variant");
        events.insert(name.to_lowercase(), serialized_fields(body));
    }

    let page = workspace::read("docs/src/rpc.md");
    let types = column(&page, "## Events", 0).into_iter().flatten().map(|name| name.replace('_', ""));
    assert_eq!(BTreeMap::from_iter(types.zip(column(&page, "## Events", 2))), events);
    assert_eq!(listed_fields(&page, "The fields are beside `type`"), events.into_values().flatten().collect());
}
