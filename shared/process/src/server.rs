//! Addresses of servers to connect to, as people write them: `10.0.0.1:9741`, `node.example`, `[::1]:9741`, `9741`.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV6};
use std::str::FromStr;

use serde::de::{Deserialize, Deserializer};

use crate::listen::from_setting;
use crate::lookup::with_interface_number;

/// The address of a server. [`ServerAddress::or`] fills in a missing port. Without a host it means this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerAddress {
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    pub host: String,
    /// The port, if one was given.
    pub port: Option<u16>,
}

/// Why a text is not a server's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServerAddressError {
    /// The part after the colon is not a port.
    #[error("the port must be a number from 1 to 65535")]
    Port,
    /// The part before the colon is not a host.
    #[error("the host is missing or not valid")]
    Host,
}

impl ServerAddress {
    /// Reads the address of a server that is usually another machine. There `:3333` is a mistake, such as an empty variable in
    /// a script, and must not lead to this machine.
    pub fn with_host(text: &str) -> Result<ServerAddress, ServerAddressError> {
        if text.starts_with(':') && !text.starts_with("::") { Err(ServerAddressError::Host) } else { text.parse() }
    }

    /// Host and port, with this port if none was given.
    pub fn or(self, usual_port: u16) -> (String, u16) {
        (self.host, self.port.unwrap_or(usual_port))
    }

    /// `HOST:PORT`, with this port if none was given.
    pub fn place(&self, usual_port: u16) -> String {
        format!("{}:{}", self.host, self.port.unwrap_or(usual_port))
    }
}

impl FromStr for ServerAddress {
    type Err = ServerAddressError;

    fn from_str(text: &str) -> Result<ServerAddress, ServerAddressError> {
        let text = with_interface_number(text.trim()).ok_or(ServerAddressError::Host)?;
        let text = text.as_str();
        let port = text.strip_prefix(':').unwrap_or(text);
        if !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()) {
            return Ok(ServerAddress { host: Ipv4Addr::LOCALHOST.to_string(), port: Some(parse_port(port)?) });
        }
        if text.parse::<Ipv6Addr>().is_ok() {
            return Ok(ServerAddress { host: format!("[{text}]"), port: None });
        }
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') => (host, Some(parse_port(port)?)),
            _ => (text, None),
        };
        if !is_host(host) {
            return Err(ServerAddressError::Host);
        }
        Ok(ServerAddress { host: host.to_owned(), port })
    }
}

impl<'de> Deserialize<'de> for ServerAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ServerAddress, D::Error> {
        from_setting(deserializer)
    }
}

fn parse_port(text: &str) -> Result<u16, ServerAddressError> {
    text.parse().ok().filter(|port| *port != 0).ok_or(ServerAddressError::Port)
}

fn is_host(text: &str) -> bool {
    match text.strip_prefix('[').and_then(|text| text.strip_suffix(']')) {
        Some(address) => format!("[{address}]:0").parse::<SocketAddrV6>().is_ok(),
        None => {
            let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
            !text.is_empty() && !text.starts_with('-') && text.bytes().all(is_usual)
        }
    }
}

#[cfg(test)]
mod tests;
