//! Payment requests are links (like BIP 321): `tallystick:ADDRESS?amount=12.5`.

use core::fmt;
use core::str::FromStr;

use tally_primitives::address::{Address, AddressError};
use tally_primitives::params::Params;
use tally_primitives::parsing::text::is_invisible;
use tally_primitives::units::{Amount, AmountParseError};

const SCHEME: &str = "tallystick:";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentRequest {
    pub address: Address,
    pub amount: Option<Amount>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UriError {
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("'{text}' in the link is not an amount{}", amount_note(text))]
    Amount { text: String },
    #[error("the link has more than one amount")]
    SeveralAmounts,
    #[error("the link asks for '{name}', which this wallet does not know")]
    Unknown { name: String },
}

fn amount_note(text: &str) -> &'static str {
    match text.parse::<Amount>() {
        Err(AmountParseError::TooPrecise { .. }) => ": it has more than 8 decimals",
        Err(AmountParseError::TooLarge { .. }) => ": it is too large",
        Err(AmountParseError::Comma { .. }) => ": it has a comma, but a link allows only digits and one point",
        _ => ": a link allows only digits and one point",
    }
}

impl PaymentRequest {
    /// Refuses addresses of other networks.
    pub fn parse_for(text: &str, params: &Params) -> Result<PaymentRequest, UriError> {
        read(text, |address| Address::parse_for(address, params))
    }

    /// The text for a QR code. Capitals need less room, so an address without an amount is in capitals.
    pub fn for_code(&self) -> String {
        match self.amount {
            None => self.address.to_string().to_uppercase(),
            Some(_) => self.to_string(),
        }
    }
}

impl fmt::Display for PaymentRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{SCHEME}{}", self.address)?;
        self.amount.map_or(Ok(()), |amount| write!(f, "?amount={amount}"))
    }
}

impl FromStr for PaymentRequest {
    type Err = UriError;

    /// Reads a link or an address, as people paste it.
    fn from_str(text: &str) -> Result<PaymentRequest, UriError> {
        read(text, Address::parse_pasted)
    }
}

fn read(text: &str, address_of: impl Fn(&str) -> Result<Address, AddressError>) -> Result<PaymentRequest, UriError> {
    let text = text.replace(is_invisible, "");
    let text = text.trim();
    let (address, query) = match text.split_at_checked(SCHEME.len()) {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case(SCHEME) => {
            // Mail programs and browsers add slashes, as in the address of a page.
            let (address, query) = rest.split_once('?').unwrap_or((rest, ""));
            (address.trim_matches('/'), query)
        }
        _ => (text, ""),
    };
    let mut amount = None;
    for part in query.split('&').filter(|part| !part.is_empty()) {
        let (name, value) = part.split_once('=').unwrap_or((part, ""));
        match name.trim().to_ascii_lowercase().as_str() {
            "amount" if amount.is_some() => return Err(UriError::SeveralAmounts),
            // A space within an amount may separate it from another number, so it is refused.
            "amount" => {
                let wrong = || UriError::Amount { text: value.to_owned() };
                if !value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
                    return Err(wrong());
                }
                amount = Some(value.parse().map_err(|_| wrong())?);
            }
            name if name.starts_with("req-") => return Err(UriError::Unknown { name: name.to_owned() }),
            // Ignore the rest, such as labels and messages: the payment does not depend on them.
            _ => {}
        }
    }
    Ok(PaymentRequest { address: address_of(address)?, amount })
}

#[cfg(test)]
mod tests;
