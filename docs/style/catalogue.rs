//! The catalogue: the table of consensus rules, the functions, the tests' names and the book have the same rules, and
//! state each of them in the same words.

use std::collections::{BTreeMap, BTreeSet};

use tally_consensus::RuleId;
use tally_docs::workspace;

const ERRORS: &str = "shared/consensus/src/error.rs";
const PAGE: &str = "docs/src/rules.md";

fn all_ids() -> BTreeSet<String> {
    RuleId::ALL.iter().map(ToString::to_string).collect()
}

/// The rule ID at the start of a text: two or three capitals, a hyphen, two digits.
fn leading_id(text: &str) -> Option<&str> {
    let id = text.get(..6).filter(|id| id.as_bytes()[3] == b'-').or_else(|| text.get(..5))?;
    let (letters, digits) = id.split_once('-')?;
    let is_id = letters.len() >= 2
        && letters.bytes().all(|byte| byte.is_ascii_uppercase())
        && digits.len() == 2
        && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_id.then_some(id)
}

/// An item whose documentation starts with a rule ID.
struct Documented {
    id: String,
    /// The whole documentation as one line.
    text: String,
    /// The line of code after documentation and attributes.
    code: String,
}

fn documented_items(source: &str) -> Vec<Documented> {
    let mut items = Vec::new();
    let mut text = String::new();
    let mut in_attribute = false;
    for line in source.lines().map(str::trim) {
        if in_attribute || line.starts_with("#[") {
            in_attribute = !line.ends_with(']');
        } else if let Some(words) = line.strip_prefix("///") {
            text = format!("{text} {}", words.trim()).trim().to_owned();
        } else {
            let id = leading_id(&text).map(str::to_owned);
            items.extend(id.map(|id| Documented { id, text: text.clone(), code: line.to_owned() }));
            text.clear();
        }
    }
    items
}

/// ID → name, once each.
fn once_each(items: impl IntoIterator<Item = (String, String)>) -> BTreeMap<String, String> {
    let mut map = BTreeMap::new();
    for (id, name) in items {
        if let Some(before) = map.insert(id.clone(), name.clone()) {
            panic!("{id} is carried by {before} and by {name}");
        }
    }
    map
}

fn documented_functions() -> Vec<Documented> {
    let sources = workspace::files("shared/consensus/src", &["rs"]).into_iter().filter(|file| file.path != ERRORS);
    sources.flat_map(|file| documented_items(&file.text)).collect()
}

fn functions() -> BTreeMap<String, String> {
    once_each(documented_functions().into_iter().map(|Documented { id, code, .. }| {
        let name = code.strip_prefix("pub fn ").and_then(|rest| rest.split(['(', '<']).next()).unwrap_or_default();
        assert!(name.starts_with("check_"), "{id} documents something other than a check: {code}");
        (id, name.to_owned())
    }))
}

fn variants() -> BTreeMap<String, String> {
    let source = workspace::read(ERRORS);
    let name = |code: &str| code.split(" {").next().unwrap_or_default().to_owned();
    once_each(documented_items(&source).into_iter().map(|item| (item.id, name(&item.code))))
}

fn ids<T>(map: &BTreeMap<String, T>) -> BTreeSet<String> {
    map.keys().cloned().collect()
}

#[test]
fn every_rule_has_one_id_and_one_line() {
    assert_eq!(all_ids().len(), RuleId::ALL.len());
    for rule in RuleId::ALL {
        assert_eq!(leading_id(rule.code()), Some(rule.code()));
        assert!(!rule.text().is_empty() && !rule.text().contains('\n'), "{rule}");
    }
    assert!(RuleId::ALL.is_sorted(), "the order of the list is that of the enum");
}

#[test]
fn every_rule_has_one_function() {
    assert_eq!(ids(&functions()), all_ids());
}

#[test]
fn every_rule_knows_its_function_and_file() {
    let functions = functions();
    for rule in RuleId::ALL {
        assert_eq!(rule.function(), functions[rule.code()]);
        assert_eq!(RuleId::from_code(rule.code()), Some(*rule));

        let source = workspace::read(rule.file());
        assert!(source.contains(&format!("pub fn {}", rule.function())), "{rule} is not in {}", rule.file());
    }
}

/// The lines of a source that call a function.
fn calls<'a>(source: &'a str, function: &str) -> Vec<&'a str> {
    let code = source.lines().map(str::trim).filter(|line| !line.starts_with("//") && !line.contains("fn "));
    code.filter(|line| line.contains(&format!("{function}("))).collect()
}

/// Otherwise a learner edits the function, and nothing changes.
#[test]
fn the_node_calls_the_function_of_every_rule() {
    let rules = workspace::files("shared/consensus/src", &["rs"]);
    let mut source: String = rules.iter().map(|file| file.without_tests().text).collect();
    source += &workspace::read("node/core/src/chain/connect.rs");

    for rule in RuleId::ALL {
        assert!(!calls(&source, rule.function()).is_empty(), "the node never calls {}", rule.function());
    }
}

#[test]
fn the_validator_calls_and_names_every_rule() {
    let source = workspace::read("node/core/src/validator.rs");
    for rule in RuleId::ALL {
        let calls = calls(&source, rule.function());
        assert!(matches!(calls[..], [call] if call.ends_with(rule.code())), "{rule} in validator.rs: {calls:?}");
    }
}

#[test]
fn every_rule_has_one_variant_that_names_it() {
    let variants = variants();
    assert_eq!(ids(&variants), all_ids());
    let source = workspace::read(ERRORS);
    for (id, variant) in &variants {
        assert!(source.contains(&format!("\"{id}: ")), "the text of {variant} does not start with {id}");
        assert!(
            source.contains(&format!("\"{id}\" {variant} ")),
            "the table has another error than {variant} for {id}"
        );
    }
}

#[test]
fn every_rule_has_one_wording() {
    let page = workspace::read(PAGE).replace('`', "").to_lowercase();
    let functions = documented_functions();
    for rule in RuleId::ALL {
        let documentation = functions.iter().find(|item| item.id == rule.code()).map(|item| item.text.as_str());
        let statement = format!("{rule}: {}.", rule.text());
        assert!(documentation.unwrap_or_default().starts_with(&statement), "{documentation:?} instead of {statement}");
        assert!(
            page.contains(&format!("**{}.**", rule.text().to_lowercase())),
            "the book states {rule} in other words"
        );
    }
}

#[test]
fn every_rule_has_a_test_for_each_verdict() {
    let sources: String =
        workspace::files("shared/consensus/tests/rules", &["rs"]).into_iter().map(|file| file.text).collect();
    let lines: Vec<_> = sources.lines().map(str::trim).collect();
    let tests: Vec<_> = lines.windows(2).filter(|pair| pair[0] == "#[test]").map(|pair| pair[1]).collect();
    for verdict in ["refuses", "accepts"] {
        let found: BTreeSet<_> = tests
            .iter()
            .filter_map(|line| line.strip_prefix("fn ")?.split_once(&format!("_{verdict}_")))
            .map(|(prefix, _)| prefix.replace('_', "-").to_uppercase())
            .filter(|prefix| leading_id(prefix) == Some(prefix))
            .collect();
        assert_eq!(found, all_ids(), "tests named …_{verdict}_…");
    }
}

#[test]
fn every_rule_has_an_entry_in_the_book() {
    let page = workspace::read(PAGE);
    let headings = page.lines().filter_map(|line| leading_id(line.strip_prefix("### ")?.trim()));
    let headings: Vec<_> = headings.map(str::to_owned).collect();
    let in_order: Vec<_> = RuleId::ALL.iter().map(ToString::to_string).collect();
    assert_eq!(headings, in_order, "the headings of docs/src/rules.md");
    for (rules, names) in [(functions(), "function"), (variants(), "variant")] {
        for (id, name) in &rules {
            let entry = page.split("\n### ").find(|entry| entry.starts_with(id.as_str())).unwrap_or_default();
            assert!(entry.contains(name.as_str()), "the book's entry of {id} does not name its {names} {name}");
        }
    }
}
