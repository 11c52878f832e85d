//! Addresses to listen on, as people write them: `127.0.0.1:9740`, `127.0.0.1`, `localhost:9740`, `[::1]:9740`, `9740`.

use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

use serde::de::{Deserialize, Deserializer, Error, Visitor};

use crate::lookup::with_interface_number;

/// An address to listen on. [`ListenAddress::or`] fills in a part that is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenAddress {
    ip: Option<IpAddr>,
    port: Option<u16>,
    /// The interface of a link-local address, or 0.
    scope_id: u32,
}

/// A text is not an address to listen on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected an address, a port or both, such as 127.0.0.1:9740, 127.0.0.1, localhost:9740, [::1]:9740 or 9740")]
pub struct ListenAddressError;

impl ListenAddress {
    /// The whole address. What is missing comes from `usual`.
    pub fn or(self, usual: SocketAddr) -> SocketAddr {
        let mut address = SocketAddr::new(self.ip.unwrap_or(usual.ip()), self.port.unwrap_or(usual.port()));
        if let SocketAddr::V6(address) = &mut address {
            address.set_scope_id(self.scope_id);
        }
        address
    }
}

impl From<SocketAddr> for ListenAddress {
    fn from(address: SocketAddr) -> ListenAddress {
        let scope_id = if let SocketAddr::V6(address) = address { address.scope_id() } else { 0 };
        ListenAddress { ip: Some(address.ip()), port: Some(address.port()), scope_id }
    }
}

impl FromStr for ListenAddress {
    type Err = ListenAddressError;

    fn from_str(text: &str) -> Result<ListenAddress, ListenAddressError> {
        let text = with_interface_number(text.trim()).ok_or(ListenAddressError)?;
        let text = text.as_str();
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Ok(address.into());
        }
        if let Ok(port) = text.strip_prefix(':').unwrap_or(text).parse() {
            return Ok(ListenAddress { ip: None, port: Some(port), scope_id: 0 });
        }
        if let Ok(address) = format!("{text}:0").parse::<SocketAddr>() {
            return Ok(ListenAddress { port: None, ..address.into() });
        }
        if let Ok(ip) = text.trim_start_matches('[').trim_end_matches(']').parse() {
            return Ok(ListenAddress { ip: Some(ip), port: None, scope_id: 0 });
        }
        let (name, port) = text.split_once(':').map_or((text, None), |(name, port)| (name, Some(port)));
        if !name.eq_ignore_ascii_case("localhost") {
            return Err(ListenAddressError);
        }
        let port = port.map(str::parse).transpose().map_err(|_| ListenAddressError)?;
        Ok(ListenAddress { ip: Some(Ipv4Addr::LOCALHOST.into()), port, scope_id: 0 })
    }
}

impl<'de> Deserialize<'de> for ListenAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ListenAddress, D::Error> {
        from_setting(deserializer)
    }
}

/// Reads an address in settings: text, or the port as a number.
pub(crate) fn from_setting<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: FromStr<Err: Display>,
{
    deserializer.deserialize_any(Written(PhantomData))
}

struct Written<T>(PhantomData<T>);

impl<T: FromStr<Err: Display>> Visitor<'_> for Written<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an address or a port")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_i64<E: Error>(self, port: i64) -> Result<T, E> {
        self.visit_str(&port.to_string())
    }

    fn visit_u64<E: Error>(self, port: u64) -> Result<T, E> {
        self.visit_str(&port.to_string())
    }
}

#[cfg(test)]
mod tests;
