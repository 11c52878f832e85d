//! The language in which people write policies, and in which the wallet shows them:
//!
//! ```text
//! policy    = one | one "and" one … | one "or" one …
//! one       = "(" policy ")" | N "of" "(" policy "," … ")" | condition
//! condition = NAME | NAME "=" PUBLIC_KEY | "key" "(" PUBLIC_KEY ")"
//!           | "after" "(" ["height"] N ")" | "older" "(" N ["blocks"] ")"
//!           | "hash" "(" SHA256 ")" | "hidden" "(" LOCK ")"
//! ```
//!
//! People write names instead of the 64 digits of a key. Every error shows the place in the text.

use core::fmt::{self, Display};
use core::ops::Range;
use core::str::FromStr;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_present::human::ShortId;
use tally_primitives::keys::PublicKey;
use tally_primitives::spending::{MAX_CHILDREN, MAX_DEPTH, MAX_NODES, SpendingPolicy};
use tally_primitives::units::Height;

use super::{NamedPolicy, keys_of};

/// The maximum nesting of parentheses, so that no text can exhaust the stack. It is more than [`MAX_DEPTH`], because parentheses around a single
/// condition do not count in the policy.
const MAX_PARENTHESES: usize = 64;

type Failure = (Range<usize>, Problem);

/// A part of the text, before the network's limits are checked.
struct SyntaxNode {
    place: Range<usize>,
    kind: SyntaxKind,
}

enum SyntaxKind {
    Leaf(SpendingPolicy),
    Threshold { required: u8, of: Vec<SyntaxNode> },
}

/// Reads a policy. The text may define more names than `names` (`alice=…`), and those that are `known` from elsewhere differently.
pub fn parse(text: &str, names: &KeyNames, known: &KeyNames) -> Result<NamedPolicy, PolicyTextError> {
    let read = || {
        let mut parser = Parser { text, tokens: tokens(text)?, next: 0, names: names.clone(), known, nesting: 0 };
        let node = parser.policy()?;
        if !parser.peek().is_empty() {
            return Err((parser.place(), Problem::LeftOver));
        }
        let policy = lower(node, 1, &mut 0)?;
        let mut names = parser.names;
        names.learn(known);
        names.retain(&keys_of(&policy));
        Ok(NamedPolicy { policy, names })
    };
    read().map_err(|(place, problem)| PolicyTextError { problem, place, text: text.to_owned() })
}

/// Checks the network's limits here, because the place of each part is still known.
fn lower(node: SyntaxNode, depth: usize, nodes: &mut usize) -> Result<SpendingPolicy, Failure> {
    *nodes += 1;
    if depth > MAX_DEPTH {
        return Err((node.place, Problem::TooDeep));
    }
    if *nodes > MAX_NODES {
        return Err((node.place, Problem::TooMany));
    }
    let (required, of) = match node.kind {
        SyntaxKind::Leaf(policy) => return Ok(policy),
        SyntaxKind::Threshold { required, of } => (required, of),
    };
    let mut children: Vec<SpendingPolicy> = Vec::new();
    for child in of {
        let place = child.place.clone();
        if children.len() == MAX_CHILDREN {
            return Err((place, Problem::TooWide));
        }
        let child = lower(child, depth + 1, nodes)?;
        if matches!(child, SpendingPolicy::Key(_)) && children.contains(&child) {
            return Err((place, Problem::Twice));
        }
        children.push(child);
    }
    Ok(SpendingPolicy::Threshold { required, of: children })
}

struct Parser<'a> {
    text: &'a str,
    tokens: Vec<Range<usize>>,
    next: usize,
    names: KeyNames,
    known: &'a KeyNames,
    nesting: usize,
}

impl<'a> Parser<'a> {
    fn peek(&self) -> &'a str {
        &self.text[self.place()]
    }

    fn place(&self) -> Range<usize> {
        self.tokens[self.next].clone()
    }

    /// Takes the next token. The end can be taken again and again.
    fn take(&mut self) -> &'a str {
        let token = self.peek();
        self.next = (self.next + 1).min(self.tokens.len() - 1);
        token
    }

    /// Whether the next token is this one, which is taken then.
    fn takes(&mut self, token: &str) -> bool {
        let is_next = self.peek() == token;
        if is_next {
            self.take();
        }
        is_next
    }

    fn expect(&mut self, token: &str, expected: &'static str) -> Result<(), Failure> {
        if self.takes(token) { Ok(()) } else { Err((self.place(), Problem::Expected { expected })) }
    }

    /// One condition, or several joined by the same word.
    fn policy(&mut self) -> Result<SyntaxNode, Failure> {
        self.nesting += 1;
        if self.nesting > MAX_PARENTHESES {
            return Err((self.place(), Problem::TooDeep));
        }
        let first = self.one()?;
        let start = first.place.start;
        let mut all = vec![first];
        let mut joined_by = None;
        while let word @ ("and" | "or") = self.peek() {
            if *joined_by.get_or_insert(word) != word {
                return Err((self.place(), Problem::Ambiguous));
            }
            self.take();
            all.push(self.one()?);
        }
        self.nesting -= 1;
        let place = start..all.last().map_or(start, |last| last.place.end);
        let required = match joined_by {
            None => return all.pop().ok_or((place, Problem::Expected { expected: "a condition" })),
            Some("or") => 1,
            // The limits refuse more than 255.
            Some(_) => u8::try_from(all.len()).unwrap_or(u8::MAX),
        };
        Ok(SyntaxNode { place, kind: SyntaxKind::Threshold { required, of: all } })
    }

    fn one(&mut self) -> Result<SyntaxNode, Failure> {
        let start = self.place();
        let kind = match self.take() {
            "(" => {
                let inner = self.policy()?;
                self.expect(")", "')'")?;
                return Ok(inner);
            }
            "" | ")" | "," | "=" => {
                let expected = "a condition (a key's name, after(…), older(…), hash(…), '2 of (…)', or '(')";
                return Err((start, Problem::Expected { expected }));
            }
            number if number.bytes().all(|byte| byte.is_ascii_digit()) && self.peek() == "of" => {
                self.threshold(number, &start)?
            }
            word => SyntaxKind::Leaf(self.condition(word, &start)?),
        };
        let end = self.tokens[self.next.saturating_sub(1)].end;
        Ok(SyntaxNode { place: start.start..end, kind })
    }

    /// The part after a number: `of (…, …)`.
    fn threshold(&mut self, number: &str, place: &Range<usize>) -> Result<SyntaxKind, Failure> {
        self.take();
        self.expect("(", "'('")?;
        let mut of = vec![self.policy()?];
        while self.takes(",") {
            of.push(self.policy()?);
        }
        self.expect(")", "',' or ')'")?;
        let most = u32::try_from(of.len()).unwrap_or(u32::MAX);
        match number.parse() {
            Ok(required) if required >= 1 && usize::from(required) <= of.len() => {
                Ok(SyntaxKind::Threshold { required, of })
            }
            _ => Err((place.clone(), Problem::Number { least: 1, most })),
        }
    }

    fn condition(&mut self, word: &str, place: &Range<usize>) -> Result<SpendingPolicy, Failure> {
        if !self.takes("(") {
            return self.key(word, place).map(SpendingPolicy::Key);
        }
        let policy = match word {
            "key" => {
                let (text, place) = self.word("a public key")?;
                SpendingPolicy::Key(public_key(text, &place)?)
            }
            "hash" => SpendingPolicy::Preimage(self.digits()?),
            "hidden" => SpendingPolicy::Opaque(self.digits()?),
            "after" => {
                self.takes("height");
                SpendingPolicy::After(Height::new(self.number()?))
            }
            "older" => {
                let blocks = self.number()?;
                let _ = self.takes("block") || self.takes("blocks");
                SpendingPolicy::Older(blocks)
            }
            _ => {
                let expected = "key(…), after(…), older(…), hash(…) or hidden(…)";
                return Err((place.clone(), Problem::Expected { expected }));
            }
        };
        self.expect(")", "')'")?;
        Ok(policy)
    }

    /// A name, a name with its key, or only a key.
    fn key(&mut self, word: &str, place: &Range<usize>) -> Result<PublicKey, Failure> {
        if self.takes("=") {
            let (text, key_place) = self.word("a public key")?;
            let key = public_key(text, &key_place)?;
            self.names.add(word, key).map_err(|error| (place.clone(), error.into()))?;
            return Ok(key);
        }
        if let Some(key) = self.names.key(word) {
            return Ok(key);
        }
        if let Some(key) = self.known.key(word) {
            // From now on the name stands for this key: the text cannot define it differently later.
            self.names.add(word, key).map_err(|error| (place.clone(), error.into()))?;
            return Ok(key);
        }
        if word.len() == 64 {
            return public_key(word, place);
        }
        match KeyNames::default().add(word, PublicKey::from_bytes([0; 32])) {
            Ok(()) => Err((place.clone(), Problem::UnknownName { name: word.to_owned() })),
            Err(error) => Err((place.clone(), error.into())),
        }
    }

    fn word(&mut self, expected: &'static str) -> Result<(&'a str, Range<usize>), Failure> {
        let place = self.place();
        match self.take() {
            "" | "(" | ")" | "," | "=" => Err((place, Problem::Expected { expected })),
            word => Ok((word, place)),
        }
    }

    fn digits<T: FromStr>(&mut self) -> Result<T, Failure> {
        let (text, place) = self.word("a hash")?;
        text.parse().map_err(|_| (place, Problem::NotAHash))
    }

    fn number(&mut self) -> Result<u32, Failure> {
        let (text, place) = self.word("a number")?;
        text.parse().map_err(|_| (place, Problem::Number { least: 0, most: u32::MAX }))
    }
}

fn public_key(text: &str, place: &Range<usize>) -> Result<PublicKey, Failure> {
    let key: PublicKey = text.parse().map_err(|_| (place.clone(), Problem::NotAKey))?;
    if key.is_on_curve() { Ok(key) } else { Err((place.clone(), Problem::NotOnCurve)) }
}

/// The words of a text (letters, digits, `-` and `_`), and the signs between them. The last token is always empty: the end.
fn tokens(text: &str) -> Result<Vec<Range<usize>>, Failure> {
    let mut tokens = Vec::new();
    let mut start = 0;
    while let Some(character) = text[start..].chars().next() {
        let length = match text[start..].find(|character| !is_word(character)).unwrap_or(text.len() - start) {
            0 => character.len_utf8(),
            word => word,
        };
        let place = start..start + length;
        start = place.end;
        match character {
            space if space.is_whitespace() => {}
            sign if is_word(sign) || "(),=".contains(sign) => tokens.push(place),
            character => return Err((place, Problem::Character { character })),
        }
    }
    tokens.push(text.len()..text.len());
    Ok(tokens)
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_".contains(character)
}

/// The complete text, with every key in it. A named key is written as `alice=…` the first time, and by its name after that.
pub fn full_text(policy: &SpendingPolicy, names: &KeyNames) -> String {
    let mut defined = Vec::new();
    text(policy, false, &mut |key| match names.name(key) {
        None => format!("key({key})"),
        Some(name) if defined.contains(key) => name.to_owned(),
        Some(name) => {
            defined.push(*key);
            format!("{name}={key}")
        }
    })
}

/// The text with names only, for people who know them. Keys without a name are shortened, so this cannot be parsed again.
pub fn short_text(policy: &SpendingPolicy, names: &KeyNames) -> String {
    text(policy, false, &mut |key| short_key(key, names))
}

pub(super) fn short_key(key: &PublicKey, names: &KeyNames) -> String {
    names.name(key).map_or_else(|| short_hex(key), str::to_owned)
}

pub fn short_hex(value: &dyn Display) -> String {
    ShortId::START.of(value)
}

fn text(policy: &SpendingPolicy, is_joined: bool, key_text: &mut dyn FnMut(&PublicKey) -> String) -> String {
    let (required, of) = match policy {
        SpendingPolicy::Key(key) => return key_text(key),
        SpendingPolicy::Preimage(hash) => return format!("hash({hash})"),
        SpendingPolicy::After(height) => return format!("after(height {height})"),
        SpendingPolicy::Older(blocks) => return format!("older({blocks} blocks)"),
        SpendingPolicy::Opaque(hidden) => return format!("hidden({hidden})"),
        SpendingPolicy::Threshold { required, of } => (*required, of),
    };
    let Some(word) = joining_word(required, of.len()) else {
        let children: Vec<String> = of.iter().map(|child| text(child, false, key_text)).collect();
        return format!("{required} of ({})", children.join(", "));
    };
    let children: Vec<String> = of.iter().map(|child| text(child, true, key_text)).collect();
    let joined = children.join(&format!(" {word} "));
    if is_joined { format!("({joined})") } else { joined }
}

/// `and` for all of several, `or` for one of several.
fn joining_word(required: u8, children: usize) -> Option<&'static str> {
    match (usize::from(required), children) {
        (_, 0 | 1) => None,
        (1, _) => Some("or"),
        (required, children) if required == children => Some("and"),
        _ => None,
    }
}

/// The policy as a tree, one condition on each line. `is_own` marks the wallet's own keys.
pub fn tree(policy: &SpendingPolicy, names: &KeyNames, is_own: &dyn Fn(&PublicKey) -> bool) -> String {
    let mut lines = Vec::new();
    branch(policy, names, is_own, ["", ""], &mut lines);
    lines.join("\n")
}

/// `indents` are for the first line and for the lines below it.
fn branch(
    policy: &SpendingPolicy,
    names: &KeyNames,
    is_own: &dyn Fn(&PublicKey) -> bool,
    indents: [&str; 2],
    lines: &mut Vec<String>,
) {
    let own = |key| if is_own(key) { " (this wallet)" } else { "" };
    let title = match policy {
        SpendingPolicy::Key(key) => match names.name(key) {
            Some(name) => format!("{name}{}: {key}", own(key)),
            None => format!("key{}: {key}", own(key)),
        },
        SpendingPolicy::Threshold { required, of } => match joining_word(*required, of.len()) {
            Some("and") => "all of".to_owned(),
            Some(_) => "one of".to_owned(),
            None => format!("{required} of {}", of.len()),
        },
        SpendingPolicy::Preimage(hash) => format!("the secret whose SHA-256 is {hash}"),
        SpendingPolicy::After(height) => format!("from block {height} on"),
        SpendingPolicy::Older(blocks) => format!("{blocks} blocks after the coin's own"),
        SpendingPolicy::Opaque(hidden) => format!("a hidden branch: {hidden}"),
    };
    lines.push(format!("{}{title}", indents[0]));
    let SpendingPolicy::Threshold { of, .. } = policy else { return };
    for (index, child) in of.iter().enumerate() {
        let signs = if index + 1 == of.len() { ["└─ ", "   "] } else { ["├─ ", "│  "] };
        let [first, below] = signs.map(|sign| format!("{}{sign}", indents[1]));
        branch(child, names, is_own, [&first, &below], lines);
    }
}

/// Words of the language, which cannot name a key.
const RESERVED: [&str; 11] =
    ["and", "or", "of", "key", "hash", "after", "older", "hidden", "height", "block", "blocks"];

/// Every wallet's name for itself. In the text of another wallet it means that wallet.
pub const ME: &str = "me";

/// Shorter than the digits of a key, so that the two cannot be confused.
const MAX_LENGTH: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    #[error("'{name}' cannot name a key: letters, digits, '-' and '_', beginning with a letter, at most {MAX_LENGTH}")]
    Malformed { name: String },
    #[error("'{name}' cannot name a key: it is a word of the language")]
    Reserved { name: String },
    #[error("'{name}' is the name of another key already")]
    Taken { name: String },
}

/// Each name has one key. If a key has several names, the first in the alphabet is shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct KeyNames(BTreeMap<String, PublicKey>);

impl KeyNames {
    pub fn add(&mut self, name: &str, key: PublicKey) -> Result<(), NameError> {
        let is_good = name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.len() <= MAX_LENGTH
            && name.chars().all(is_word);
        let name = name.to_owned();
        if !is_good {
            return Err(NameError::Malformed { name });
        }
        if RESERVED.contains(&name.as_str()) {
            return Err(NameError::Reserved { name });
        }
        if self.0.get(&name).is_some_and(|known| *known != key) {
            return Err(NameError::Taken { name });
        }
        self.0.insert(name, key);
        Ok(())
    }

    pub fn key(&self, name: &str) -> Option<PublicKey> {
        self.0.get(name).copied()
    }

    pub fn name(&self, key: &PublicKey) -> Option<&str> {
        self.0.iter().find(|(_, named)| *named == key).map(|(name, _)| name.as_str())
    }

    /// Sets which key [`ME`] stands for.
    pub fn set_me(&mut self, key: Option<PublicKey>) {
        self.0.remove(ME);
        self.0.extend(key.map(|key| (ME.to_owned(), key)));
    }

    /// Adds the names of `others` for keys that have none here. Existing names stay.
    pub fn learn(&mut self, others: &KeyNames) {
        for (name, key) in &others.0 {
            if self.name(key).is_none() {
                self.0.entry(name.clone()).or_insert(*key);
            }
        }
    }

    /// Forgets the names of all other keys.
    pub fn retain(&mut self, keys: &[PublicKey]) {
        self.0.retain(|_, key| keys.contains(key));
    }
}

/// The error shows this many characters of the line around the place: keys are long, terminals are not.
const MAX_SHOWN: usize = 72;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyTextError {
    pub problem: Problem,
    /// In bytes of the text.
    pub place: Range<usize>,
    text: String,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("'{character}' means nothing here")]
    Character { character: char },
    #[error("{expected} is expected here")]
    Expected { expected: &'static str },
    #[error("the policy is complete before this: join conditions with 'and' or 'or'")]
    LeftOver,
    #[error("'and' and 'or' side by side can be read in two ways: put parentheses around what belongs together")]
    Ambiguous,
    #[error("there is no key called '{name}': write {name}=PUBLIC_KEY once, or give --key {name}=PUBLIC_KEY")]
    UnknownName { name: String },
    #[error(transparent)]
    Name(#[from] NameError),
    #[error("a public key has 64 hexadecimal digits (`wallet policy key` shows one)")]
    NotAKey,
    #[error("nobody can sign for this key: it is not a point of the curve, so a digit is probably wrong")]
    NotOnCurve,
    #[error("a hash has 64 hexadecimal digits")]
    NotAHash,
    #[error("a number from {least} to {most} is expected here")]
    Number { least: u32, most: u32 },
    #[error("this key is already in the list: one signature would count twice")]
    Twice,
    #[error("this is nested deeper than the {MAX_DEPTH} levels that the network allows")]
    TooDeep,
    #[error(
        "this is more than the {MAX_NODES} conditions that the network allows (each 'and', 'or' and 'of' counts too)"
    )]
    TooMany,
    #[error("this is more than the {MAX_CHILDREN} entries that the network allows in one list")]
    TooWide,
}

impl core::error::Error for PolicyTextError {}

impl fmt::Display for PolicyTextError {
    /// The problem, then the line of the text, then carets under the place.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = self.place.start.min(self.text.len());
        let line_start = self.text[..start].rfind('\n').map_or(0, |at| at + 1);
        let line = self.text[line_start..].lines().next().unwrap_or_default();
        let before = self.text[line_start..start].chars().count();
        let marked = self.text[start..self.place.end.clamp(start, self.text.len())].lines().next().unwrap_or_default();
        let marked = marked.chars().count().max(1);
        // Show the part of the line with the place, or with its beginning if it is too long.
        let characters: Vec<char> = line.chars().collect();
        let from = match characters.len() > MAX_SHOWN && before + marked.min(MAX_SHOWN / 2) > MAX_SHOWN - 2 {
            true => before.saturating_sub(MAX_SHOWN / 3),
            false => 0,
        };
        let to = characters.len().min(from + MAX_SHOWN);
        let (left, right) = (if from > 0 { "…" } else { "" }, if to < characters.len() { "…" } else { "" });
        let shown: String = characters[from.min(to)..to].iter().collect();
        let column = before - from + left.chars().count();
        let carets = marked.min((to + 1).saturating_sub(before).max(1));
        write!(f, "{}\n  {left}{shown}{right}\n  {:column$}{}", self.problem, "", "^".repeat(carets))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PolicyUseError {
    #[error(transparent)]
    Text(#[from] PolicyTextError),
    #[error("'{text}' does not name a key: write NAME=PUBLIC_KEY")]
    KeyArgument { text: String },
    #[error(transparent)]
    Name(#[from] NameError),
    #[error("no policy called '{name}' is remembered")]
    Unknown { name: String },
    #[error("the keys of this wallet are not enough to spend from '{name}'; missing: {missing}")]
    NotAlone { name: String, missing: String },
    #[error("another policy is called '{name}' already")]
    NameTaken { name: String },
}
