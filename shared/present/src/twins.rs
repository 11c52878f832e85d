//! Two mistakes with network files that only the genesis block shows: two networks have the same one, or people who mean
//! one network have two.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use tally_primitives::hash::BlockHash;
use tally_primitives::params::{MAX_GENESIS_MESSAGE, Params};
use tally_primitives::parsing::text::{is_invisible, plain_sign};

/// Whether two networks differ, but have the same genesis block. A signature covers its hash, and nothing else of a
/// network, so each accepts the other's signed payments. (Nodes of one network may differ in ports, seeds and
/// deployments.)
pub(crate) fn are_twins(one: &Params, other: &Params) -> bool {
    let common = |params: &Params| Params {
        peer_port: 0,
        rpc_port: 0,
        web_port: 0,
        seeds: Vec::new(),
        deployments: Vec::new(),
        ..params.clone()
    };
    common(one) != common(other) && one.genesis_hash() == other.genesis_hash()
}

/// Warnings for somebody who uses a network file: its genesis block may also belong to a built-in network or to one of
/// `others`, and its message may be hard to type. Each of the others has a description, such as its file.
pub fn warnings(params: &Params, others: impl IntoIterator<Item = (String, Params)>) -> Vec<String> {
    warn_of_twin(params, others).into_iter().chain(warn_of_spelling(params)).collect()
}

fn warn_of_twin(params: &Params, others: impl IntoIterator<Item = (String, Params)>) -> Option<String> {
    let built_in = [Params::mainnet(), Params::testnet(), Params::devnet()];
    let built_in = built_in.map(|other| (format!("the built-in network {}", other.name), other));
    let (twin, _) = built_in.into_iter().chain(others).find(|(_, other)| are_twins(params, other))?;
    Some(twin_warning(&params.name, &twin))
}

/// The warning about a network and its twin.
pub fn twin_warning(name: &str, twin: &str) -> String {
    format!(
        "the network {name} has the same genesis block as {twin}, so each accepts the other's signed transactions: give one of them another genesis_message before it is used"
    )
}

/// With more coins in the genesis block, it would take too long to try all spellings of its message.
const MAX_ALLOCATIONS: usize = 1_000;

/// Explains why a node with the same network file, as people think, has the genesis block `found`: a program has changed
/// letters of the message into others that look alike. `None` if there is another reason.
pub fn explain_spelling(params: &Params, found: BlockHash) -> Option<String> {
    if found == params.genesis_hash() || params.allocations.len() > MAX_ALLOCATIONS {
        return None;
    }
    let ours = &params.genesis_message;
    let mut other = params.clone();
    let theirs = spellings(ours).into_iter().filter(|text| text.len() <= MAX_GENESIS_MESSAGE).find(|text| {
        other.genesis_message.clone_from(text);
        other.genesis_hash() == found
    })?;
    let [here, there] = difference(ours, &theirs);
    Some(format!(
        "its genesis_message looks the same, but has {there} where this network file has {here}: copy the file instead of typing it"
    ))
}

/// A warning if people who type the genesis message will probably get another network.
fn warn_of_spelling(params: &Params) -> Option<String> {
    let (ours, typed) = (&params.genesis_message, plain(&params.genesis_message));
    let [here, there] = (*ours != typed).then(|| difference(ours, &typed))?;
    Some(format!(
        "the genesis_message has {here}. With {there} in its place, it makes another network: copy the network file instead of typing it"
    ))
}

/// The first letters by which two texts differ.
fn difference(one: &str, other: &str) -> [String; 2] {
    let same = one.chars().zip(other.chars()).take_while(|(one, other)| one == other).map(|(one, _)| one.len_utf8());
    let same: usize = same.sum();
    [one, other].map(|text| first_letter(&text[same..]))
}

/// The text as most people type it.
fn plain(text: &str) -> String {
    let plain: String = text.nfc().filter(|letter| !is_invisible(*letter)).map(plain_sign).collect();
    plain.trim().to_owned()
}

/// What editors, office and mail programs make of a text, and what it may have been before.
fn spellings(text: &str) -> Vec<String> {
    let plain = plain(text);
    let mut all = Vec::new();
    for text in [text, &plain, &with_curly_quotes(&plain)] {
        // Some keyboards make a single space a no-break space.
        let spaces = text.match_indices(' ').map(|(at, _)| format!("{}\u{a0}{}", &text[..at], &text[at + 1..]));
        for text in spaces.chain([text.to_owned(), text.replace(' ', "\u{a0}")]) {
            all.push(text.nfc().collect());
            all.push(text.nfd().collect());
        }
    }
    all
}

fn with_curly_quotes(text: &str) -> String {
    let mut before = ' ';
    let curly = |letter| {
        let opens = before == ' ';
        before = letter;
        match letter {
            '\'' if opens => '\u{2018}',
            '\'' => '\u{2019}',
            '"' if opens => '\u{201c}',
            '"' => '\u{201d}',
            letter => letter,
        }
    };
    text.chars().map(curly).collect()
}

/// The first letter of a text with its accents, and its numbers in Unicode, by which people can tell it from others.
fn first_letter(text: &str) -> String {
    let marks = text.chars().skip(1).take_while(|letter| is_combining_mark(*letter));
    let letter: String = text.chars().take(1).chain(marks).collect();
    let numbers: Vec<String> = letter.chars().map(|letter| format!("U+{:04X}", u32::from(letter))).collect();
    match letter.chars().next() {
        None => "nothing".to_owned(),
        Some(first) if first.is_whitespace() || is_invisible(first) => numbers.join(" "),
        Some(_) => format!("{letter} ({})", numbers.join(" ")),
    }
}

#[cfg(test)]
mod tests;
