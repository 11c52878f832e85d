//! Compares the book with the repository: pages, links, quotes and scenes. The system tests run its commands.

use std::collections::BTreeSet;
use std::fs;

use tally_docs::edits::{self, Edit};
use tally_docs::workspace::{self, SourceFile};
use tally_docs::{assert_none, markdown};
use tally_primitives::params::Params;

const SUMMARY: &str = "docs/src/SUMMARY.md";
const BITCOIN: &str = "docs/src/bitcoin.md";

/// The folder of a path, with its slash; empty for the root.
fn folder_of(path: &str) -> &str {
    path.rfind('/').map_or("", |at| &path[..=at])
}

/// `folder` + `target` with `..` and `.` resolved; `None` when it leaves the repository.
fn resolve(folder: &str, target: &str) -> Option<String> {
    let mut parts: Vec<&str> = Vec::new();
    for part in folder.split('/').chain(target.split('/')) {
        match part {
            "" | "." => {}
            ".." => {
                parts.pop()?;
            }
            name => parts.push(name),
        }
    }
    Some(parts.join("/"))
}

#[test]
fn every_page_is_in_the_summary() {
    let summary = workspace::read(SUMMARY);
    let listed: BTreeSet<String> =
        summary.lines().flat_map(markdown::links).map(|target| format!("docs/src/{target}")).collect();
    let there: BTreeSet<String> =
        markdown::book_pages().into_iter().map(|page| page.path).filter(|path| path != SUMMARY).collect();
    assert!(!there.is_empty());
    assert_eq!(listed, there);
}

#[test]
fn links_resolve() {
    let mut complaints = Vec::new();
    for page in markdown::all_pages() {
        let (_, prose) = markdown::split(&page.text);
        for (line, text) in prose {
            for target in markdown::links(&text) {
                if let Some(problem) = link_problem(&page, &target) {
                    complaints.push(format!("{}:{line}: {target}: {problem}", page.path));
                }
            }
        }
    }
    assert_none("links that lead nowhere", &complaints);
}

fn link_problem(page: &SourceFile, target: &str) -> Option<String> {
    if target.starts_with("https://") || target.starts_with("http://") {
        return None;
    }
    let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
    let path = if file.is_empty() { page.path.clone() } else { resolve(folder_of(&page.path), file)? };
    if !workspace::root().join(&path).exists() {
        return Some("no such file".to_owned());
    }
    if page.path.starts_with("docs/src/") && !path.starts_with("docs/src/") {
        return Some("leaves the book: mdBook would not copy it".to_owned());
    }
    if anchor.is_empty() {
        return None;
    }
    let anchors = markdown::anchors(&workspace::read(&path));
    (!anchors.iter().any(|there| there == anchor)).then(|| "no such heading".to_owned())
}

/// A reader who follows a link of the glossary must find the word there.
#[test]
fn words_of_the_glossary_are_on_their_pages() {
    let glossary = workspace::read("docs/src/glossary.md");
    let entries: Vec<(&str, &str)> =
        glossary.lines().filter_map(|line| line.strip_prefix("- **")?.split_once("**")).collect();
    assert!(!entries.is_empty());
    assert!(entries.is_sorted_by_key(|(words, _)| words.to_lowercase()), "the glossary is not in order");

    let mut complaints = Vec::new();
    for (words, text) in entries {
        let target = markdown::links(text).pop().unwrap_or_default();
        let path = workspace::root().join("docs/src").join(target.split('#').next().unwrap_or_default());
        let page = fs::read_to_string(path).unwrap_or_default().to_lowercase();

        let missing = words.split(", ").filter(|word| !page.contains(&word.to_lowercase()));
        complaints.extend(missing.map(|word| format!("'{word}' is not on the page '{target}'")));
    }
    assert_none("words that lead nowhere", &complaints);
}

/// `.ci/run edits` builds and runs them.
#[test]
fn the_edits_of_the_course_apply() {
    let (fences, _) = markdown::split(&workspace::read(edits::PAGE));
    let edits: Vec<Edit> = fences.iter().filter_map(Edit::of).collect();
    assert!(!edits.is_empty());

    let complaints: Vec<_> = edits.iter().filter_map(|edit| edit.apply(&workspace::read(&edit.path)).err()).collect();
    assert_none("edits that do not apply", &complaints);
}

/// The last column of the tables names the tests of each defence, so a defence without a test fails here.
#[test]
fn the_tests_against_hostile_peers_exist() {
    let page = workspace::read("node/INTERNALS.md");
    let (_, page) = page.split_once("## Hostile peers").expect("the page has this heading");

    let code: String = workspace::files("", &["rs"]).into_iter().map(|file| file.text).collect();
    let mut missing = Vec::new();
    for row in page.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| attack")) {
        let tests = markdown::inline_code(row.trim_end_matches(" |").rsplit(" | ").next().unwrap_or_default());
        if tests.is_empty() {
            missing.push(format!("no test: {row}"));
        }
        missing.extend(tests.into_iter().filter(|test| !code.contains(&format!("fn {test}("))));
    }
    assert_none("defences without a test", &missing);
}

/// The examples run as tests, so code that is quoted from them works.
#[test]
fn the_rust_page_quotes_the_examples() {
    let examples = workspace::files("examples", &["rs"]);
    let page = workspace::read("docs/src/rust.md");
    let quotes: Vec<&str> = page.split("```").filter_map(|part| part.strip_prefix("rust\n")).collect();
    assert!(!quotes.is_empty());

    for quote in quotes {
        let indented = quote.trim_end().replace('\n', "\n    ");
        assert!(examples.iter().any(|example| example.text.contains(&indented)), "in no example:\n{quote}");
    }
}

/// The cells of each row of the page's table whose heading begins with this text.
fn table_rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let table = page.lines().skip_while(|line| !line.starts_with(heading)).take_while(|line| line.starts_with('|'));
    table.skip(2).map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// `catalogue.rs` compares the catalogue's headings with the source.
#[test]
fn every_rule_is_compared_with_bitcoin_core() {
    let catalogue = workspace::read("docs/src/rules.md");
    let ids = catalogue.lines().filter_map(|line| line.strip_prefix("### "));
    let links: Vec<String> = ids.map(|id| format!("[{id}](rules.md#{})", markdown::slug(id))).collect();
    assert!(!links.is_empty());

    let page = workspace::read(BITCOIN);
    let compared: Vec<&str> = table_rows(&page, "| rule |").iter().map(|row| row[0]).collect();
    assert_eq!(links, compared, "the rules in {BITCOIN}");
}

#[test]
fn the_bitcoin_page_shows_our_payment() {
    let page = workspace::read(BITCOIN);
    let rows = table_rows(&page, "| field |");
    let (total, fields) = rows.split_last().expect("the page has this table");
    let payment = workspace::read("docs/src/examples/payment.hex");

    let mut rest = payment.trim();
    for field in fields.iter().filter(|field| !field[1].is_empty()) {
        let size: usize = field[2].parse().expect("a number of bytes");
        let (digits, after) = rest.split_at(2 * size);
        let shown = field[1].trim_matches('`');
        let is_right = shown.strip_suffix('…').map_or(digits == shown, |start| digits.starts_with(start));
        assert!(is_right, "{}: the page shows {shown}, and the payment has {digits}", field[0]);
        rest = after;
    }
    assert_eq!(rest, "", "the table lacks the end of the payment");

    // Our bytes, Taproot's bytes, and their weight.
    for column in [2, 4, 5] {
        let sum: usize = fields.iter().filter_map(|field| field[column].parse::<usize>().ok()).sum();
        assert_eq!(total[column], sum.to_string(), "the total of column {column}");
    }
}

/// The titles of links that the site shows as players, such as `#scene=fork`, from the pages that `choose` accepts.
fn players(choose: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let pages = markdown::book_pages().into_iter().filter(|page| choose(&page.path));
    let titles = pages.flat_map(|page| {
        let (_, prose) = markdown::split(&page.text);
        prose.iter().flat_map(|(_, line)| markdown::titled_links(line)).map(|(_, title)| title).collect::<Vec<_>>()
    });
    titles.filter(|title| title.starts_with('#')).collect()
}

/// What stands between `before` and the next quotation mark, in all files of a folder.
fn quoted(folder: &str, extension: &str, before: &str) -> BTreeSet<String> {
    let files = workspace::files(folder, &[extension]);
    let ends = files.iter().flat_map(|file| file.text.split(before).skip(1));
    ends.filter_map(|rest| rest.split_once('"')).map(|(name, _)| name.to_owned()).collect()
}

#[test]
fn the_book_shows_every_scene() {
    let scenes = ["\n    id: \"", "= { id: \""].map(|before| quoted("testnet/ui/src/page", "js", before));
    let scenes = &scenes[0] | &scenes[1];
    assert!(scenes.contains("fork"), "{scenes:?}");
    let scenes: BTreeSet<String> = scenes.iter().map(|scene| format!("#scene={scene}")).collect();
    let is_scene = |title: &String| title.starts_with("#scene=");
    let listed: BTreeSet<String> =
        players(|page| page.ends_with("/playground.md")).into_iter().filter(is_scene).collect();
    assert_eq!(listed, scenes, "the manual lists other scenes than the playground has");
    let shown: BTreeSet<String> =
        players(|page| !page.ends_with("/playground.md")).into_iter().filter(is_scene).collect();
    assert_eq!(shown, scenes, "the chapters show other scenes than the playground has");
}

#[test]
fn the_book_identifies_the_built_in_networks() {
    let page = workspace::read("docs/src/networks.md");
    for params in [Params::mainnet(), Params::testnet(), Params::devnet()] {
        for fact in [params.genesis_hash().to_string(), format!("{:#010x}", params.magic), params.genesis_message] {
            assert!(page.contains(&format!("`{fact}`")), "networks.md does not have {fact}");
        }
    }
}
