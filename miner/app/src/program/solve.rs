//! `miner solve`: finds a nonce for one header, for those who make blocks themselves.

use tally_kernels::NonceSearch;
use tally_primitives::block::Header;

use crate::error::MinerError;

/// Returns the header in hex with the first nonce that gives it enough work.
pub(super) fn solve(hex: &str) -> Result<String, MinerError> {
    let bad = |reason: String| MinerError::BadHeader { reason };
    let mut bytes = [0; Header::SIZE];
    hex::decode_to_slice(hex.trim(), &mut bytes).map_err(|error| bad(error.to_string()))?;
    let header = Header::from_bytes(&bytes);
    let target = header.bits.to_target().map_err(|error| bad(error.to_string()))?;

    let nonce = NonceSearch::new(&bytes, &target.to_be_bytes()).finish().ok_or(MinerError::NoNonce)?;
    Ok(hex::encode(Header { nonce, ..header }.to_bytes()))
}
