//! Refuses a long text that cannot be a network file. The TOML parser needs up to 100 times the memory of a text, also
//! if the first line is wrong. Only allocations and comments can make a network file long.

use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use crate::address::Address;

/// A shorter text goes to the parser, whose errors are more precise.
const LONG_BYTES: usize = 512 << 10;

/// Every network file has this field, and other files do not.
const TYPICAL_FIELD: &str = "genesis_time";

/// Keys, values and punctuation apart from the allocations. With all seeds and deployments, a file has about 500.
const MAX_OTHER_TOKENS: usize = 10_000;

/// `[[allocations]] address = "…" value = 1` has 11.
const MAX_TOKENS_OF_ALLOCATION: usize = 16;

/// Reads the text once, and keeps nothing of it. The error says why it is not a network file.
pub fn check_long_file(text: &str) -> Result<(), String> {
    if text.len() <= LONG_BYTES {
        return Ok(());
    }
    if !text.contains(TYPICAL_FIELD) {
        return Err(format!("missing field '{TYPICAL_FIELD}'"));
    }

    let mut tokens_left = MAX_OTHER_TOKENS;
    for token in Source::new(text).lex() {
        if matches!(token.kind(), TokenKind::Whitespace | TokenKind::Newline | TokenKind::Comment) {
            continue;
        }

        let span = token.span();
        if is_quoted_address(&text[span.start()..span.end()]) {
            tokens_left += MAX_TOKENS_OF_ALLOCATION;
        }
        if tokens_left == 0 {
            let line = 1 + text[..span.start()].matches('\n').count();
            return Err(format!("its first {line} lines have too much that is not an allocation with a valid address"));
        }
        tokens_left -= 1;
    }
    Ok(())
}

fn is_quoted_address(token: &str) -> bool {
    const QUOTES: [char; 2] = ['"', '\''];
    /// The error for a longer text would be a copy of it.
    const MAX_BYTES: usize = 200;

    token.starts_with(QUOTES)
        && token.len() <= MAX_BYTES
        && token.trim_matches(QUOTES).trim().parse::<Address>().is_ok()
}
