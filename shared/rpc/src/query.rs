//! Reads what somebody wants to see, for `tally show` and for the explorer's search. People copy it from pages, mails
//! and our own output, with whatever is around it. The result is a page, or a plain text for the method `search`.

use tally_present::payment_request::PaymentRequest;
use tally_primitives::parsing::printable::quoted;
use tally_primitives::parsing::text::{hex_digits, plain_sign};

use tally_present::fate::Found;

/// The search needs this much of an id.
const MIN_ID_DIGITS: usize = 4;
const ALL_ID_DIGITS: usize = 64;

/// A text with one or two digits more than an id is a mistyped id.
const MIN_RAW_DIGITS: usize = 72;

/// The length of the shortest address. Nobody wraps a shorter text, and `5 6` must not become block 56.
const MIN_WRAPPED_LETTERS: usize = 60;

/// What somebody wants to see.
#[derive(Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names say it")]
pub enum Query {
    Overview,
    Mempool,
    Forks,
    Tip,
    /// A name that the caller knows.
    Person(String),
    /// A whole transaction or block in hex.
    Raw(String),
    Search {
        text: String,
        kind: Kind,
    },
}

/// What the user has called it, as in `show tx 1065`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names say it")]
pub enum Kind {
    Any,
    Block,
    Transaction,
}

/// Why words are not a query.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message explains its variant")]
pub enum QueryError {
    #[error("name one thing to show")]
    NotOneThing,
    #[error("say which {0} to show")]
    OnlyKind(String),
    #[error("{0} is too short for an id: give its first {MIN_ID_DIGITS} digits")]
    ShortId(String),
}

impl Query {
    /// `is_name` knows the people of a local testnet.
    pub fn read(text: &str, is_name: impl Fn(&str) -> bool) -> Result<Query, QueryError> {
        let text = text.chars().map(plain_sign).collect::<String>().replace(['"', '\'', '`', '\\'], " ");
        let text = text.trim();

        match text.split_once(char::is_whitespace) {
            Some((first, rest)) if kind_of(first).is_some() => parse(kind_of(first), rest.trim_start(), is_name),
            _ => parse(None, text, is_name),
        }
    }
}

impl Kind {
    /// The only thing of this kind among those that fit `text`. The error is a sentence, which ends before their list.
    pub fn choose<'a>(self, text: &str, found: &'a [Found]) -> Result<&'a Found, String> {
        let is_wanted = |found: &&Found| match self {
            Kind::Any => true,
            Kind::Block => matches!(found, Found::Block(_)),
            Kind::Transaction => matches!(found, Found::Transaction(_) | Found::Coin(_)),
        };

        let problem = match Vec::from_iter(found.iter().filter(is_wanted))[..] {
            [only] => return Ok(only),
            [] if self == Kind::Block => "is not a block. It fits",
            [] => "is not a transaction. It fits",
            _ => "fits several things. Give more digits. It fits at least",
        };
        Err(format!("{} {problem}", quoted(text)))
    }
}

fn parse(named: Option<Kind>, pasted: &str, is_name: impl Fn(&str) -> bool) -> Result<Query, QueryError> {
    if let Ok(request) = pasted.parse::<PaymentRequest>() {
        return Ok(Query::Search { text: request.address.to_string(), kind: named.unwrap_or(Kind::Any) });
    }

    let number = pasted.strip_prefix('#').map(str::trim_start);
    let kind = named.unwrap_or(if number.is_some() { Kind::Block } else { Kind::Any });

    let pasted = number.unwrap_or(pasted).trim_end_matches(|sign: char| sign == ',' || sign.is_whitespace());
    let text = without_thousands(hex_digits(pasted));
    if text.is_empty() || (pasted.contains(char::is_whitespace) && text.len() < MIN_WRAPPED_LETTERS) {
        return Err(QueryError::NotOneThing);
    }
    if text.bytes().take_while(u8::is_ascii_hexdigit).count() >= MIN_RAW_DIGITS {
        return Ok(Query::Raw(text));
    }

    if kind != Kind::Transaction {
        if is_name(&text) {
            return Ok(Query::Person(text));
        }
        if let Some(query) = keyword(&text) {
            return Ok(query);
        }
    }
    if kind_of(&text).is_some() {
        return Err(QueryError::OnlyKind(text));
    }

    // A whole id can mean only one thing, whatever the user calls it.
    let kind = if text.len() == ALL_ID_DIGITS { Kind::Any } else { kind };

    // `0x10` is not block 10.
    let is_id = kind == Kind::Transaction || pasted.to_ascii_lowercase().contains("0x");
    if is_id && text.len() < MIN_ID_DIGITS {
        return Err(QueryError::ShortId(text));
    }
    Ok(Query::Search { text: if is_id { as_id(&text) } else { text }, kind })
}

/// The search takes decimal digits for a height, unless dots mark them as the start of an id.
pub fn as_id(text: &str) -> String {
    let looks_like_height = is_decimal(text) && (MIN_ID_DIGITS..ALL_ID_DIGITS).contains(&text.len());
    if looks_like_height { format!("{text}…") } else { text.to_owned() }
}

/// The query that a word such as `mempool` stands for.
pub fn keyword(word: &str) -> Option<Query> {
    Some(match word.to_ascii_lowercase().as_str() {
        "blocks" | "chain" | "status" => Query::Overview,
        "mempool" | "fees" => Query::Mempool,
        "forks" => Query::Forks,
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

#[cfg(test)]
mod tests;
