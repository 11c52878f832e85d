//! The URL of a node's RPC, as people write it.

use tally_process::server::{ServerAddress, ServerAddressError};
use ureq::http::Uri;

use crate::cookie_scope::is_this_machine;

/// Why a text is not the address of a node's RPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RpcUrlError {
    /// It begins with another scheme.
    #[error("nodes speak http or https")]
    Scheme,
    /// It is not a whole URL, and the network has no usual port.
    #[error("the port is missing")]
    NoPort,
    /// Its host or its port is wrong.
    #[error(transparent)]
    Address(#[from] ServerAddressError),
}

/// Reads the address of a node's RPC, for all clients. A whole URL stays as it is, with its path and with the port of its
/// scheme, because it may lead to a reverse proxy. Anything shorter gets `http://` and the usual port.
pub fn parse_rpc_url(text: &str, usual_port: Option<u16>) -> Result<String, RpcUrlError> {
    let text = text.trim();
    let (scheme, rest) = text.split_once("://").map_or((None, text), |(scheme, rest)| (Some(scheme), rest));
    let (server, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let ServerAddress { host, port } = ServerAddress::with_host(server)?;
    match scheme.map(str::to_ascii_lowercase).as_deref() {
        Some(scheme @ ("http" | "https")) => {
            Ok(format!("{scheme}://{host}{}{path}", port.map(|port| format!(":{port}")).unwrap_or_default()))
        }
        Some(_) => Err(RpcUrlError::Scheme),
        // With a path, it is meant as a URL.
        None if port.is_none() && path.len() > 1 => Err(RpcUrlError::NoPort),
        None => Ok(format!("http://{host}:{}{path}", port.or(usual_port).ok_or(RpcUrlError::NoPort)?)),
    }
}

/// Like [`parse_rpc_url`], but `:9741` means this machine. What is not an address stays as it is: the error of the call will quote it.
pub fn rpc_url(text: &str, usual_port: u16) -> String {
    let text = text.trim();
    let port_alone = text.strip_prefix(':').filter(|port| port.parse::<u16>().is_ok());
    parse_rpc_url(port_alone.unwrap_or(text), Some(usual_port)).unwrap_or_else(|_| text.to_owned())
}

/// Whether a text is the address of another machine without a scheme. A program refuses it if the user has typed it:
/// nobody has chosen to send the credentials in plain HTTP. In stored settings, it still means `http://`.
pub fn lacks_scheme(text: &str) -> bool {
    // The port makes no difference here.
    let url = with_scheme(text, 1);
    !text.contains("://") && url.parse::<Uri>().is_ok() && !is_this_machine(&url)
}

/// The URL that a client would call for this text.
fn with_scheme(text: &str, usual_port: u16) -> String {
    let url = rpc_url(text, usual_port);
    if url.contains("://") { url } else { format!("http://{url}") }
}

/// The error about a typed address that [`lacks_scheme`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{typed} is another machine, so its address must begin with https:// or http://")]
pub struct MissingScheme {
    typed: String,
    /// With the port: `http://HOST` alone would mean port 80.
    plain_url: String,
}

impl MissingScheme {
    /// The error about `text`, on a network whose nodes usually have this port.
    pub fn new(text: &str, usual_port: u16) -> MissingScheme {
        MissingScheme { typed: text.trim().to_owned(), plain_url: with_scheme(text, usual_port) }
    }

    /// Both ways to write the address.
    pub fn hint(&self) -> String {
        let plain = &self.plain_url;
        let encrypted = plain.replacen("http", "https", 1);
        format!("write {encrypted} if the node uses TLS, or {plain} to send your credentials unencrypted")
    }
}

#[cfg(test)]
mod tests;
