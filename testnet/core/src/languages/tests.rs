use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::{FILES, Language, LocalizedMessage};

/// The keys, in the order of the file.
fn keys(file: &str) -> Vec<&str> {
    file.lines().filter_map(|line| line.trim().strip_prefix('"')?.split('"').next()).collect()
}

/// The names of the values in a text: those that are written, and those that only choose a plural.
fn values(text: &str) -> (BTreeSet<&str>, BTreeSet<&str>) {
    let inside = text.split('{').skip(1).filter_map(|rest| rest.split('}').next());
    let (plural, plain): (Vec<&str>, Vec<&str>) = inside.partition(|inside| inside.contains('|'));
    let (written, chosen): (Vec<&str>, Vec<&str>) = plural.into_iter().partition(|inside| inside.contains('#'));
    let name = |inside| str::split(inside, '|').next();
    ([plain, written].concat().into_iter().filter_map(name).collect(), chosen.into_iter().filter_map(name).collect())
}

#[test]
fn every_language_has_every_text() {
    let english = Language::all()[0].texts.clone();
    for ((code, file), language) in FILES.iter().zip(Language::all()) {
        assert_eq!(keys(file), keys(FILES[0].1), "{code} has other keys, or another order");
        assert_eq!(language.texts.len(), keys(file).len(), "{code} is not JSON, or has a key twice");
        for (key, text) in &language.texts {
            assert!(!text.trim().is_empty(), "{code}: {key} is empty");
            let ((written, chosen), (wanted, other)) = (values(text), values(&english[key]));
            assert_eq!(written, wanted, "{code}: {key} needs the same values");
            assert!(chosen.iter().all(|name| wanted.contains(name) || other.contains(name)), "{code}: {key}");
        }
    }
}

#[test]
fn values_and_plurals_are_filled_in() {
    let language = Language {
        code: "en",
        texts: BTreeMap::from([("test".to_owned(), "{who} has {n|a block|# blocks}, {n} in all.".to_owned())]),
        ..Language::read("en", FILES[0].1)
    };
    assert_eq!(language.say("test", &json!({ "who": "Alice", "n": 1 })), "Alice has a block, 1 in all.");
    assert_eq!(language.say("test", &json!({ "who": "Alice", "n": 3 })), "Alice has 3 blocks, 3 in all.");
    assert_eq!(Language::find("de_AT.UTF-8").map(|language| language.code), Some("de"));
    assert!(Language::find("C").is_none());
}

#[test]
fn a_sentence_can_contain_another() {
    let reason = LocalizedMessage::new("refusal.down", json!({ "name": "node-1" }));
    let said = LocalizedMessage::new("refusal.link-ends", json!({ "reason": reason }));
    assert_eq!(said.to_string(), "The link cannot be followed any further: node-1 is down");
    let read: LocalizedMessage = serde_json::from_value(json!(said)).expect("it is JSON");
    assert_eq!(
        Language::all()[1].say(&read.key, &read.values),
        "Dem Link lässt sich nicht weiter folgen: node-1 ist aus"
    );
}
