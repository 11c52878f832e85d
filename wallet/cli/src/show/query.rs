//! Reads the arguments of `tally show`. The last one may name a file with the text.

use tally_primitives::address::Address;
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_rpc::query::{Query, QueryError, keyword};

use super::{Result, ShowError};
use crate::ProgramError;
use crate::formats::read_pasted;
use crate::saved_output::find_transaction;

/// The largest block in hex, in UTF-16, with a space after each byte and room for line breaks.
const MAX_INPUT_BYTES: u64 = 8 * MAX_BLOCK_SIZE as u64;

/// `is_name` knows the people of the local testnet.
pub fn read(arguments: &[String], is_name: impl Fn(&str) -> bool) -> Result<Query> {
    let Some((last, before)) = arguments.split_last() else { return Ok(Query::Overview) };

    // `tally show 5 > 5` must not read that file.
    let pasted = match is_on_chain(last) || keyword(last).is_some() || is_name(last) {
        true => last.clone(),
        false => find_transaction(&read_pasted(last, MAX_INPUT_BYTES).map_err(ProgramError::from)?)?,
    };
    if pasted.trim().is_empty() {
        return Err(with_example(QueryError::NotOneThing));
    }

    let query = Query::read(&format!("{} {pasted}", before.join(" ")), is_name).map_err(with_example)?;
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

fn with_example(error: QueryError) -> ShowError {
    ShowError::Usage(match error {
        QueryError::NotOneThing => format!("{error}, as in `tally show 5`"),
        QueryError::OnlyKind(_) => format!("{error}, as in `tally show c9a6` or `tally show bob`"),
        QueryError::ShortId(_) => error.to_string(),
    })
}

#[cfg(test)]
mod tests;
