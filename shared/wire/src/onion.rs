//! Where nodes listen as Tor onion services (version 3). Such a node has a name and no IP address.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::version::Services;

/// The name of an onion service, such as `2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion`. It is the
/// service's public key, so a name that works cannot belong to anybody else.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OnionAddress {
    /// The public key.
    pub key: [u8; 32],
    /// Protects against typing mistakes. Tor checks it.
    pub checksum: [u8; 2],
}

/// One entry of `OnionAddresses`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnionRecord {
    /// When the node was last seen, in seconds since the Unix epoch. The sender may lie.
    pub last_seen: u32,
    /// What the node offers, as far as the sender knows.
    pub services: Services,
    /// The node's onion service.
    pub address: OnionAddress,
    /// The port of that service.
    pub port: u16,
}

/// A text is not the name of an onion service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the name of an onion service has 56 letters and digits before .onion")]
pub struct OnionAddressError;

const SUFFIX: &str = ".onion";
/// The last byte of a name.
const VERSION: u8 = 3;
/// Base32 (RFC 4648): eight digits for five bytes.
const DIGITS: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
const BYTES: usize = 32 + 2 + 1;

impl fmt::Display for OnionAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = [self.key.as_slice(), &self.checksum, &[VERSION]].concat();
        for five in bytes.chunks(5) {
            let number = five.iter().fold(0_u64, |number, byte| number << 8 | u64::from(*byte));
            for shift in (0..40).step_by(5).rev() {
                let digit = usize::try_from(number >> shift & 31).unwrap_or(0);
                write!(f, "{}", char::from(DIGITS[digit]))?;
            }
        }
        f.write_str(SUFFIX)
    }
}

impl FromStr for OnionAddress {
    type Err = OnionAddressError;

    fn from_str(text: &str) -> Result<OnionAddress, OnionAddressError> {
        let text = text.to_ascii_lowercase();
        let digits = text.strip_suffix(SUFFIX).ok_or(OnionAddressError)?.as_bytes();
        if digits.len() != BYTES * 8 / 5 {
            return Err(OnionAddressError);
        }
        let mut bytes = Vec::with_capacity(BYTES);
        for eight in digits.chunks(8) {
            let mut number = 0_u64;
            for digit in eight {
                let value = DIGITS.iter().position(|known| known == digit).ok_or(OnionAddressError)?;
                number = number << 5 | value as u64;
            }
            bytes.extend_from_slice(&number.to_be_bytes()[3..]);
        }
        let (&[a, b, VERSION], key) = bytes.split_last_chunk().map(|(key, end)| (end, key)).ok_or(OnionAddressError)?
        else {
            return Err(OnionAddressError);
        };
        let key = key.try_into().map_err(|_| OnionAddressError)?;
        Ok(OnionAddress { key, checksum: [a, b] })
    }
}

#[cfg(test)]
mod tests;
