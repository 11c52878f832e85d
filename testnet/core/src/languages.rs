//! The words of the pages, the missions and the worksheets. Each language has one file, which the scripts of the page
//! read too: `languages/en.js`. What a text may contain is explained in `testnet/ui/src/page/common/words.js`.
//! Commands and the answers for programs stay English.
//!
//! # A new language
//!
//! To add French, whose code is `fr`:
//!
//! 1. Copy `en.js` to `fr.js`. In the copy, rename `en` to `fr` after `export const`.
//! 2. Translate the texts to the right of the colons, beginning with the language's own name. Keep the keys on the left
//!    and their order. Leave in English what you want to translate later. You may move a `{name}`, and use it twice.
//! 3. Write the plural forms that your language has, in this order: zero, one, two, few, many, other. English has *one*
//!    and *other*. Polish has four: `{n|# blok|# bloki|# bloków|# bloku}`.
//! 4. Import the file in `words.js`, and add it to `LANGUAGES` there and to [`FILES`] here.
//! 5. Run `cargo test -p tally-testnet-core`. It names each text that is missing, or that lacks a value.
//! 6. Run `tally testnet up`, and add `?language=fr` to the page's address, before the `#`. A button must not be much
//!    longer than in English.
//!
//! The plans of lectures are files of their own, which `testnet/ui/src/page/course/lecture/mod.rs` lists. Where a
//! language has none, the page offers the English one.
//!
//! # A new text
//!
//! It goes into every file, under the same key and at the same place. HTML names the key with `data-say`, or with
//! `data-say-label`, `data-say-title` or `data-say-hint` for an attribute. A script uses `say`, or `parts` for a text
//! with colours. A program uses [`LocalizedMessage::new`] or `Refusal::new`. Its answer has the English sentence for
//! programs, as in `error`, and the key and the values for pages, as in `error_said`.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::sync::LazyLock;

use intl_pluralrules::{PluralCategory, PluralRuleType, PluralRules};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use unic_langid::LanguageIdentifier;

/// The files by the codes of their languages. The first one is complete and the others follow it, so it helps out where
/// a text is missing.
pub const FILES: [(&str, &str); 2] = [("en", include_str!("languages/en.js")), ("de", include_str!("languages/de.js"))];

/// The order in which a text lists its plural forms. A language uses some of them.
const FORMS: [PluralCategory; 6] = [
    PluralCategory::ZERO,
    PluralCategory::ONE,
    PluralCategory::TWO,
    PluralCategory::FEW,
    PluralCategory::MANY,
    PluralCategory::OTHER,
];

/// Numbers up to this one show which plural forms a language has.
const TRIED: u32 = 200;

pub struct Language {
    /// Such as `en`.
    pub code: &'static str,
    texts: BTreeMap<String, String>,
    plurals: Option<PluralRules>,
    forms: Vec<PluralCategory>,
}

static ALL: LazyLock<Vec<Language>> =
    LazyLock::new(|| FILES.iter().map(|(code, file)| Language::read(code, file)).collect());

impl Language {
    /// All languages, English first.
    pub fn all() -> &'static [Language] {
        &ALL
    }

    /// The language of a code such as `de`, or of a locale such as `de_AT.UTF-8`.
    pub fn find(locale: &str) -> Option<&'static Language> {
        ALL.iter().find(|language| locale.get(..2) == Some(language.code))
    }

    fn read(code: &'static str, file: &str) -> Language {
        let json = file.split_once('=').map_or("", |(_, json)| json.trim().trim_end_matches(';'));
        // A test reads all files, so none is empty.
        let texts = serde_json::from_str(json).unwrap_or_default();
        let identifier = code.parse::<LanguageIdentifier>().ok();
        let plurals = identifier.and_then(|code| PluralRules::create(code, PluralRuleType::CARDINAL).ok());
        let select = |number: u32| plurals.as_ref().and_then(|rules| rules.select(number).ok());
        let forms =
            FORMS.into_iter().filter(|form| (0..TRIED).any(|number| select(number).as_ref() == Some(form))).collect();
        Language { code, texts, plurals, forms }
    }

    /// The text of a key, with its values: a JSON object.
    pub fn say(&self, key: &str, values: &Value) -> String {
        let text = self.texts.get(key).or_else(|| ALL.first()?.texts.get(key)).map_or(key, String::as_str);
        let (mut said, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once('{') {
            let Some((inside, after)) = after.split_once('}') else { break };
            said.push_str(before);
            match inside.split_once('|') {
                Some((name, forms)) => said.push_str(&self.plural(&values[name], forms)),
                None => said.push_str(&self.written(&values[inside])),
            }
            rest = after;
        }
        said.push_str(rest);
        said
    }

    fn plural(&self, value: &Value, forms: &str) -> String {
        let number = value.as_u64().and_then(|number| u32::try_from(number).ok()).unwrap_or(u32::MAX);
        let category = self.plurals.as_ref().and_then(|rules| rules.select(number).ok());
        let place = self.forms.iter().position(|form| Some(form) == category.as_ref()).unwrap_or(usize::MAX);
        let all: Vec<&str> = forms.split('|').collect();
        all.get(place).or(all.last()).copied().unwrap_or_default().replace('#', &self.written(value))
    }

    fn written(&self, value: &Value) -> String {
        match value {
            Value::String(text) => text.clone(),
            Value::Null => String::new(),
            // A sentence in a sentence.
            Value::Object(_) => self.say(value["key"].as_str().unwrap_or_default(), &value["values"]),
            other => other.to_string(),
        }
    }
}

/// A sentence that a program says to people. Terminals and other programs get it in English. A page also gets the key
/// and the values, with which it says the same in the reader's language.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalizedMessage {
    key: Cow<'static, str>,
    /// A JSON object. Its values are numbers, strings or other sentences.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    values: Value,
}

impl LocalizedMessage {
    pub fn new(key: impl Into<Cow<'static, str>>, values: Value) -> LocalizedMessage {
        LocalizedMessage { key: key.into(), values }
    }

    /// A sentence without values.
    pub fn plain(key: &'static str) -> LocalizedMessage {
        LocalizedMessage::new(key, Value::Null)
    }

    pub fn in_language(&self, language: &Language) -> String {
        language.say(&self.key, &self.values)
    }
}

impl Display for LocalizedMessage {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.in_language(&Language::all()[0]))
    }
}

/// A number such as `2.5` as a value of a sentence, which each language writes with its own decimal separator. A JSON
/// number would not keep all digits of an amount.
pub fn decimal(number: &str) -> Value {
    match number.split_once('.') {
        Some((whole, fraction)) => {
            json!(LocalizedMessage::new("number.decimal", json!({ "whole": whole, "fraction": fraction })))
        }
        None => json!(number),
    }
}

#[cfg(test)]
mod tests;
