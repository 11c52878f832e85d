//! The address of a Stratum server, as the user writes it.

use std::fmt;
use std::str::FromStr;

use tally_process::server::ServerAddress;
use tally_rpc::stratum::USUAL_PORT;

use crate::error::MinerError;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Endpoint {
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    pub(super) host: String,
    port: u16,
}

impl Endpoint {
    /// Host and port as the resolver needs them: without the brackets around an IPv6 address.
    pub(super) fn resolvable(&self) -> (&str, u16) {
        (self.host.trim_start_matches('[').trim_end_matches(']'), self.port)
    }

    pub(super) fn at_port(&self, port: u16) -> Endpoint {
        Endpoint { host: self.host.clone(), port }
    }
}

impl FromStr for Endpoint {
    type Err = MinerError;

    /// Reads `host:port` or `stratum+tcp://host:port`. Without a host it means this machine.
    fn from_str(text: &str) -> Result<Endpoint, MinerError> {
        let bad = |reason: &str| MinerError::BadServer { server: text.to_owned(), reason: reason.to_owned() };

        let rest = match text.split_once("://") {
            Some(("stratum+tcp" | "stratum" | "tcp", rest)) => rest,
            Some(_) => return Err(bad("only stratum+tcp is supported")),
            None => text,
        };
        if rest.contains('@') {
            return Err(bad("give the user with --user"));
        }

        let address = ServerAddress::with_host(rest.trim_end_matches('/'));
        let (host, port) = address.map_err(|error| bad(&error.to_string()))?.or(USUAL_PORT);
        Ok(Endpoint { host, port })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "stratum+tcp://{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests;
