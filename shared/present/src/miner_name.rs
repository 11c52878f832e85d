//! The name that a miner leaves in its block: between slashes, right after the height in the coinbase's memo
//! (`/node-1/`), as Bitcoin's pools do. Anybody can write any name there, so it proves nothing.

use core::fmt;
use core::str::FromStr;

use tally_primitives::parsing::printable::is_misleading;
use tally_primitives::serde_as_text;
use tally_primitives::transaction::{COINBASE_HEIGHT_SIZE, Transaction};

/// The longest name, in bytes. With height, slashes and extra nonce, the memo stays below rule TX-04's 100.
pub(crate) const MAX_MINER_NAME_BYTES: usize = 64;

/// Comes before and after the name in the memo.
const SLASH: char = '/';

/// A miner's name: 1 to 64 bytes of printable UTF-8 without slashes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MinerName(String);

/// Why a text is not a miner's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is not a miner's name: it has 1 to {MAX_MINER_NAME_BYTES} bytes, no slashes, control characters or direction marks"
)]
pub struct MinerNameError {
    /// The text that could not be read.
    pub text: String,
}

impl MinerName {
    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The bytes that follow the height in the memo: the name between slashes.
    pub fn memo_part(&self) -> Vec<u8> {
        format!("{SLASH}{}{SLASH}", self.0).into_bytes()
    }

    /// The name in a coinbase, if it holds one.
    pub fn of_coinbase(coinbase: &Transaction) -> Option<MinerName> {
        let bytes = coinbase.memo.get(COINBASE_HEIGHT_SIZE..)?;
        let slash = SLASH as u8;
        let rest = bytes.strip_prefix(&[slash])?;
        let end = rest.iter().take(MAX_MINER_NAME_BYTES + 1).position(|byte| *byte == slash)?;
        core::str::from_utf8(&rest[..end]).ok()?.parse().ok()
    }
}

impl FromStr for MinerName {
    type Err = MinerNameError;

    fn from_str(text: &str) -> Result<MinerName, MinerNameError> {
        let fits = (1..=MAX_MINER_NAME_BYTES).contains(&text.len());
        if fits && !text.contains(|c: char| c == SLASH || is_misleading(c)) {
            Ok(MinerName(text.to_owned()))
        } else {
            Err(MinerNameError { text: text.to_owned() })
        }
    }
}

impl TryFrom<String> for MinerName {
    type Error = MinerNameError;

    fn try_from(text: String) -> Result<MinerName, MinerNameError> {
        text.parse()
    }
}

impl From<MinerName> for String {
    fn from(name: MinerName) -> String {
        name.0
    }
}

impl fmt::Display for MinerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

serde_as_text!(MinerName);

#[cfg(test)]
mod tests;
