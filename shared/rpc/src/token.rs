//! Tokens that expire: a node's owner makes them, and the node checks them without remembering any.
//!
//! A token is a JSON Web Token (RFC 7519). It has three parts with points between: a header that is always the same, the
//! [`Claims`] in JSON, and a MAC of both (HMAC-SHA256), for which one needs the node's [`TokenKey`]. Everybody can read
//! the claims, and nobody without the key can change them. A new key ends all tokens.
//!
//! The header names the algorithm, which some servers believe. Attackers then choose `none`. So only one header is valid here.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use tally_present::date;
use tally_primitives::hash::Fingerprint;

use crate::node_file;
use crate::rights::Rights;

/// The file of the [`TokenKey`] in a node's data directory. Only its owner can read it.
pub const TOKEN_KEY_FILE: &str = "token.key";

/// `{"alg":"HS256","typ":"JWT"}`.
const HEADER: &str = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9";

/// Length of a key: as long as a block of SHA-256, for which HMAC needs no padding.
pub const KEY_BYTES: usize = 64;

/// What a token says, with the names of RFC 7519 and RFC 8693 where they have one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    /// Who uses the token, as its maker named them.
    #[serde(rename = "sub")]
    pub user: String,
    /// What the token allows.
    #[serde(rename = "scope", with = "as_text")]
    pub rights: Rights,
    /// When the token expires, in seconds since 1970.
    #[serde(rename = "exp")]
    pub end: u32,
    /// The fingerprint of the node's certificate. With it, a client recognises the node before it sends the token. The
    /// node ignores it, because clients may see the certificate of a proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<Fingerprint>,
}

impl Claims {
    /// When the token expires, for people.
    pub fn end_text(&self) -> String {
        format!("{} UTC", date::utc(self.end))
    }
}

mod as_text {
    use serde::{Deserialize, Deserializer, Serializer};

    use crate::rights::Rights;

    pub fn serialize<S: Serializer>(rights: &Rights, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(rights)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Rights, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

/// Why a token is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The text is no token at all, perhaps because a part of it is missing.
    #[error("this is not a whole token: copy all of what `node token` printed")]
    Malformed,
    /// Another key made it, or somebody changed it.
    #[error("the token is not valid here: it is another node's, or all tokens were revoked; ask for a new one")]
    Foreign,
    /// Its time is over.
    #[error("the token expired at {0}; ask for a new one")]
    Expired(String),
    /// It is valid, but only for single methods.
    #[error("the token opens no pages, only: {0}; ask for one that may `read`")]
    NoPages(Rights),
}

/// The secret with which a node makes and checks its tokens.
#[derive(Clone)]
pub struct TokenKey([u8; KEY_BYTES]);

impl TokenKey {
    /// A key from random bytes.
    pub fn new(random: [u8; KEY_BYTES]) -> TokenKey {
        TokenKey(random)
    }

    /// The content of the key's file.
    pub fn to_file(&self) -> String {
        format!("{}\n", hex::encode(self.0))
    }

    /// The key in such a content.
    pub fn from_file(text: &str) -> Option<TokenKey> {
        Some(TokenKey(hex::decode(text.trim()).ok()?.try_into().ok()?))
    }

    /// Reads a key's file; `None` if there is none, or if it is damaged.
    pub fn read(path: &Path) -> Option<TokenKey> {
        TokenKey::from_file(&String::from_utf8(node_file::read(path).ok()?).ok()?)
    }

    /// Makes a token.
    pub fn sign(&self, claims: &Claims) -> Result<String, serde_json::Error> {
        let signed = format!("{HEADER}.{}", URL_SAFE_NO_PAD.encode(serde_json::to_vec(claims)?));
        let mac = self.mac(&signed).finalize().into_bytes();
        Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(mac)))
    }

    /// Checks a token, and returns what it says. `now` is in seconds since 1970.
    pub fn check(&self, token: &str, now: u32) -> Result<Claims, TokenError> {
        let (signed, mac) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
        let mac = URL_SAFE_NO_PAD.decode(mac).map_err(|_| TokenError::Malformed)?;
        // The comparison takes a time that does not reveal how many bytes are right.
        self.mac(signed).verify_slice(&mac).map_err(|_| TokenError::Foreign)?;
        let claims = explain(token)?;
        if claims.end <= now { Err(TokenError::Expired(claims.end_text())) } else { Ok(claims) }
    }

    /// Exchanges a token for one that only opens pages, for the cookie of a browser. The end stays the same. People paste
    /// the token, so there may be other text around it.
    pub fn for_pages(&self, token: &str, now: u32) -> Result<String, TokenError> {
        let claims = self.check(&find(token).map_err(|_| TokenError::Malformed)?, now)?;
        if !claims.rights.allow_pages() {
            return Err(TokenError::NoPages(claims.rights));
        }
        self.sign(&Claims { rights: Rights::pages(), ..claims }).map_err(|_| TokenError::Malformed)
    }

    /// The name of that cookie. Servers with another key have another name, because browsers send the cookies of a host
    /// to all its ports.
    pub fn cookie_name(&self) -> String {
        let digest = self.mac("cookie").finalize().into_bytes();
        format!("tally-{}", hex::encode(&digest[..4]))
    }

    fn mac(&self, signed: &str) -> Hmac<Sha256> {
        Hmac::new(&self.0.into()).chain_update(signed)
    }
}

/// Length of a token's last part.
const MAC_LETTERS: usize = 43;

/// Why [`find`] finds no token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FindError {
    /// The text has no whole token.
    #[error("{}", TokenError::Malformed)]
    Missing,
    /// Nobody can know which one is meant.
    #[error("there are several tokens: delete all but one")]
    Several,
}

/// The one token in a text that somebody has saved or pasted. Mail programs wrap and quote it, and people write words
/// around it.
pub fn find(text: &str) -> Result<String, FindError> {
    let is_part = |letter: &char| letter.is_ascii_alphanumeric() || ".-_".contains(*letter);
    let text: String = text.chars().filter(is_part).collect();
    let whole = |start: usize| {
        let text = &text[start..];
        let (point, _) = text.match_indices('.').nth(1)?;
        text.get(..=point + MAC_LETTERS).filter(|token| explain(token).is_ok())
    };
    let mut found = text.match_indices(HEADER).filter_map(|(start, _)| whole(start));
    let token = found.next().ok_or(FindError::Missing)?;
    if found.any(|other| other != token) { Err(FindError::Several) } else { Ok(token.to_owned()) }
}

/// Reads what a token says, without checking it.
pub fn explain(token: &str) -> Result<Claims, TokenError> {
    let mut parts = token.split('.');
    let (Some(HEADER), Some(claims), Some(_), None) = (parts.next(), parts.next(), parts.next(), parts.next()) else {
        return Err(TokenError::Malformed);
    };
    let claims = URL_SAFE_NO_PAD.decode(claims).map_err(|_| TokenError::Malformed)?;
    serde_json::from_slice(&claims).map_err(|_| TokenError::Malformed)
}

/// For a longer time, a user with a password is better.
const MAX_SECONDS: u64 = 366 * 24 * 60 * 60;

/// Reads how long a token is to be valid, such as `90m` or `8h`. Returns seconds.
pub fn parse_time(text: &str) -> Result<u32, String> {
    let (number, unit) = text.split_at(text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic()).len());
    let unit = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 60 * 60,
        "d" => 24 * 60 * 60,
        _ => return Err("give a number with s, m, h or d, such as 90m or 8h".to_owned()),
    };
    let seconds = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
    let seconds = seconds.filter(|seconds| (1..=MAX_SECONDS).contains(seconds)).map(u32::try_from);
    seconds.and_then(Result::ok).ok_or_else(|| "a token is valid for 1s to 366d".to_owned())
}

#[cfg(test)]
mod tests;
