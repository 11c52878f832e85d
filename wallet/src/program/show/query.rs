//! Reads what the user wants to see. People copy it from pages, mails and our own output, with whatever is around it.

use tally_primitives::address::Address;
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::text::{hex_digits, plain_sign};

use super::{Result, ShowError};
use crate::program::ProgramError;
use crate::program::formats::read_pasted;
use crate::program::saved_output::find_transaction;

/// The largest block in hex, in UTF-16, with a space after each byte and room for line breaks.
const MAX_INPUT_BYTES: u64 = 8 * MAX_BLOCK_SIZE as u64;

/// The search needs this much of an id.
const MIN_ID_DIGITS: usize = 4;
const ALL_ID_DIGITS: usize = 64;

/// A text with one or two digits more than an id is a mistyped id.
const MIN_RAW_DIGITS: usize = 72;

/// The length of the shortest address. Nobody wraps a shorter text, and `5 6` must not become block 56.
const MIN_WRAPPED_LETTERS: usize = 60;

#[derive(Debug, PartialEq, Eq)]
pub enum Query {
    Overview,
    Mempool,
    Tip,
    Person(Address),
    /// A whole transaction or block in hex.
    Raw(String),
    Search {
        text: String,
        kind: Kind,
    },
}

/// What the user has called it, as in `show tx 1065`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Any,
    Block,
    Transaction,
}

/// `address_of` knows the people of the local testnet.
pub fn read(arguments: &[String], address_of: impl Fn(&str) -> Option<Address>) -> Result<Query> {
    let Some((last, before)) = arguments.split_last() else { return Ok(Query::Overview) };

    // `tally show 5 > 5` must not read that file.
    let pasted = match is_on_chain(last) || keyword(last).is_some() || address_of(last).is_some() {
        true => last.clone(),
        false => find_transaction(&read_pasted(last, MAX_INPUT_BYTES).map_err(ProgramError::from)?)?,
    };
    if pasted.trim().is_empty() {
        return Err(needs_one_thing());
    }

    let query = read_text(&format!("{} {pasted}", before.join(" ")), address_of)?;
    match &query {
        // It may be a wallet or a recovery phrase, so neither the node nor the screen gets it.
        Query::Search { text, .. } | Query::Raw(text) if pasted != *last && !is_on_chain(text) => {
            let input = if last == "-" { "the input" } else { last };
            Err(ShowError::Usage(format!("{input} does not hold hex, an id, a height or an address")))
        }
        _ => Ok(query),
    }
}

/// Whether a text has the form of hex, an id, a height, a coin or an address.
fn is_on_chain(text: &str) -> bool {
    let is_id = text.chars().all(|sign| sign.is_ascii_hexdigit() || ":…".contains(sign));
    is_id || text.parse::<Address>().is_ok()
}

fn read_text(text: &str, address_of: impl Fn(&str) -> Option<Address>) -> Result<Query> {
    let text = text.chars().map(plain_sign).collect::<String>().replace(['"', '\'', '`', '\\'], " ");
    let words: Vec<&str> = text.split_whitespace().collect();
    match words[..] {
        [first, _, ..] if kind_of(first).is_some() => parse(kind_of(first), &words[1..], address_of),
        _ => parse(None, &words, address_of),
    }
}

fn parse(named: Option<Kind>, words: &[&str], address_of: impl Fn(&str) -> Option<Address>) -> Result<Query> {
    let pasted = words.join(" ");
    let number = pasted.strip_prefix('#').map(str::trim_start);
    let kind = named.unwrap_or(if number.is_some() { Kind::Block } else { Kind::Any });

    let pasted = number.unwrap_or(&pasted).trim_end_matches([',', ' ']);
    let text = without_thousands(hex_digits(pasted));
    if text.is_empty() || (pasted.contains(' ') && text.len() < MIN_WRAPPED_LETTERS) {
        return Err(needs_one_thing());
    }
    if text.bytes().take_while(u8::is_ascii_hexdigit).count() >= MIN_RAW_DIGITS {
        return Ok(Query::Raw(text));
    }

    if kind != Kind::Transaction
        && let Some(query) = address_of(&text).map(Query::Person).or_else(|| keyword(&text))
    {
        return Ok(query);
    }
    if kind_of(&text).is_some() {
        return Err(ShowError::Usage(format!("say which {text} to show, as in `tally show c9a6` or `tally show bob`")));
    }

    // A whole id can mean only one thing, whatever the user calls it.
    let kind = if text.len() == ALL_ID_DIGITS { Kind::Any } else { kind };

    // `0x10` is not block 10.
    let is_id = kind == Kind::Transaction || pasted.to_ascii_lowercase().contains("0x");
    if is_id && text.len() < MIN_ID_DIGITS {
        return Err(ShowError::Usage(format!("{text} is too short for an id: give its first {MIN_ID_DIGITS} digits")));
    }
    Ok(Query::Search { text: if is_id { as_id(&text) } else { text }, kind })
}

/// The search takes decimal digits for a height, unless dots mark them as the start of an id.
pub fn as_id(text: &str) -> String {
    let looks_like_height = is_decimal(text) && (MIN_ID_DIGITS..ALL_ID_DIGITS).contains(&text.len());
    if looks_like_height { format!("{text}…") } else { text.to_owned() }
}

fn keyword(word: &str) -> Option<Query> {
    Some(match word.to_ascii_lowercase().as_str() {
        "blocks" | "chain" | "status" => Query::Overview,
        "mempool" | "fees" => Query::Mempool,
        "tip" | "latest" | "last" | "block" | "height" => Query::Tip,
        "genesis" => Query::Search { text: "0".to_owned(), kind: Kind::Block },
        _ => return None,
    })
}

fn kind_of(word: &str) -> Option<Kind> {
    Some(match word.to_ascii_lowercase().as_str() {
        "block" | "blocks" | "height" => Kind::Block,
        "tx" | "txid" | "transaction" => Kind::Transaction,
        "coin" | "address" | "person" | "balance" => Kind::Any,
        _ => return None,
    })
}

/// Pages write a height as `1,065`.
fn without_thousands(text: String) -> String {
    let is_grouped = text.split(',').all(is_decimal) && text.split(',').skip(1).all(|group| group.len() == 3);
    if is_grouped { text.replace(',', "") } else { text }
}

fn is_decimal(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|letter| letter.is_ascii_digit())
}

fn needs_one_thing() -> ShowError {
    ShowError::Usage("name one thing to show, as in `tally show 5`".to_owned())
}

#[cfg(test)]
mod tests;
