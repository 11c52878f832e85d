//! The URL of a node's RPC, as people write it.

use tally_process::server::{ServerAddress, ServerAddressError};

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

#[cfg(test)]
mod tests;
