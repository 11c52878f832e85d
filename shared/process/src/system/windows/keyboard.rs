//! Reads secrets from a console, which always delivers Unicode.

use std::io::{self, Read};

use zeroize::Zeroizing;

/// Standard input. It keeps its buffer here, because only `Stdin` converts a console's text to UTF-8.
pub fn unbuffered_input() -> io::Result<impl Read> {
    Ok(io::stdin())
}

pub(crate) fn read_hidden_keys(question: &str) -> io::Result<Zeroizing<Vec<u8>>> {
    Ok(Zeroizing::new(rpassword::prompt_password(question)?.into_bytes()))
}
