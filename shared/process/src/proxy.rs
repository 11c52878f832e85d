//! SOCKS5 proxies (RFC 1928 and 1929), such as Tor's: their addresses as people write them, and connections through
//! them.
//!
//! The proxy looks up the names of targets. If this program did it, name servers would learn whom it calls. Only the
//! proxy's own name is looked up here, and with each connection, since containers change their addresses.

use std::collections::hash_map::RandomState;
use std::ffi::OsStr;
use std::fmt;
use std::hash::BuildHasher;
use std::io;
use std::str::FromStr;
use std::sync::LazyLock;
use std::time::Duration;

use clap::builder::{TypedValueParser, ValueParserFactory};
use clap::error::ErrorKind;
use clap::{Arg, Command, Error};
use serde::de::{Deserialize, Deserializer};
use serde::{Serialize, Serializer};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_socks::tcp::Socks5Stream;

use crate::listen::from_setting;
use crate::server::ServerAddress;

/// How long the proxy may take for a peer with a name. Tor needs up to two minutes to find an onion service, and then
/// says why it did not.
pub const PATIENCE: Duration = Duration::from_secs(125);

/// How long the connection to the proxy itself may take.
const REACH_LIMIT: Duration = Duration::from_secs(10);

/// Where Tor listens for programs that use it as a proxy.
const TOR_PORT: u16 = 9_050;

/// The most bytes of a user or a password.
const MAX_LOGIN_BYTES: usize = 255;

/// The address of a proxy: `tor:9050`, or `USER:PASSWORD@proxy.example.org:1080` with an account there. It is shown without
/// the account.
#[derive(Clone, PartialEq, Eq)]
pub struct ProxyAddress {
    place: String,
    login: Login,
}

#[derive(Clone, PartialEq, Eq)]
enum Login {
    /// A made-up user for each target. Tor never sends two users over the same relays, so nobody there sees which peers
    /// belong to one program.
    PerTarget,
    Nobody,
    Account {
        user: String,
        password: String,
    },
}

/// A text is not the address of a proxy. It is not quoted, because it may have a password in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected HOST:PORT, such as 127.0.0.1:9050 or tor:9050, without socks5:// before it; with an account at the proxy, USER:PASSWORD@HOST:PORT"
)]
pub struct ProxyAddressError;

/// Why a proxy has not connected us.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum ProxyError {
    #[error("the proxy {proxy} cannot be reached: {source}")]
    Unreachable { proxy: String, source: io::Error },
    /// The proxy would answer in the same way for every target.
    #[error("the proxy {proxy} {problem}")]
    Unsuitable { proxy: String, problem: &'static str },
    #[error("the proxy did not connect: {source}")]
    Refused { source: tokio_socks::Error },
    #[error("the proxy has found no way in {} s", patience.as_secs())]
    Silent { patience: Duration },
}

impl ProxyError {
    /// Whether no other target can be reached either.
    pub fn is_general(&self) -> bool {
        matches!(self, ProxyError::Unreachable { .. } | ProxyError::Unsuitable { .. })
    }
}

impl ProxyAddress {
    /// Host and port of the proxy.
    pub fn place(&self) -> &str {
        &self.place
    }

    /// Whether it has a password in it.
    pub fn has_account(&self) -> bool {
        matches!(self.login, Login::Account { .. })
    }

    /// Connects to `HOST:PORT` through the proxy.
    pub async fn connect(&self, target: &str, patience: Duration) -> Result<TcpStream, ProxyError> {
        let unreachable = |source| ProxyError::Unreachable { proxy: self.place.clone(), source };
        let stream = timeout(REACH_LIMIT, TcpStream::connect(&self.place)).await;
        let stream = stream.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())).map_err(unreachable)?;
        let connected = async {
            match self.user_and_password(target) {
                Some((user, password)) => {
                    Socks5Stream::connect_with_password_and_socket(stream, target, &user, &password).await
                }
                None => Socks5Stream::connect_with_socket(stream, target).await,
            }
        };
        match timeout(patience, connected).await {
            Ok(connected) => Ok(connected.map_err(|error| self.explain(error))?.into_inner()),
            Err(_) => Err(ProxyError::Silent { patience }),
        }
    }

    /// The same target always gets the same user, so that Tor continues where an earlier try has ended.
    fn user_and_password(&self, target: &str) -> Option<(String, String)> {
        static SECRET: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        match &self.login {
            Login::PerTarget => {
                let user = format!("{:016x}", SECRET.hash_one(target));
                Some((user.clone(), user))
            }
            Login::Nobody => None,
            Login::Account { user, password } => Some((user.clone(), password.clone())),
        }
    }

    fn explain(&self, error: tokio_socks::Error) -> ProxyError {
        use tokio_socks::Error::{
            AuthorizationRequired, InvalidResponseVersion, NoAcceptableAuthMethods, PasswordAuthFailure,
        };
        let problem = match (&error, &self.login) {
            (InvalidResponseVersion, _) => "does not speak SOCKS5",
            (AuthorizationRequired | NoAcceptableAuthMethods | PasswordAuthFailure(_), Login::Account { .. }) => {
                "refuses this user or password"
            }
            (AuthorizationRequired | NoAcceptableAuthMethods, _) => {
                "wants an account: write it before the address, as USER:PASSWORD@HOST:PORT"
            }
            (PasswordAuthFailure(_), _) => {
                "refuses a made-up user: write your account before its address, as USER:PASSWORD@HOST:PORT, or @HOST:PORT if it needs none"
            }
            _ => return ProxyError::Refused { source: error },
        };
        ProxyError::Unsuitable { proxy: self.place.clone(), problem }
    }
}

impl FromStr for ProxyAddress {
    type Err = ProxyAddressError;

    fn from_str(text: &str) -> Result<ProxyAddress, ProxyAddressError> {
        let (account, server) =
            text.trim().rsplit_once('@').map_or((None, text), |(before, rest)| (Some(before), rest));
        let login = match account {
            None => Login::PerTarget,
            Some("") => Login::Nobody,
            Some(account) => {
                let (user, password) = account.split_once(':').ok_or(ProxyAddressError)?;
                if [user, password].iter().any(|part| !(1..=MAX_LOGIN_BYTES).contains(&part.len())) {
                    return Err(ProxyAddressError);
                }
                Login::Account { user: user.to_owned(), password: password.to_owned() }
            }
        };
        let server: ServerAddress = server.parse().map_err(|_| ProxyAddressError)?;
        Ok(ProxyAddress { place: server.place(TOR_PORT), login })
    }
}

impl fmt::Debug for ProxyAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.place)
    }
}

impl Serialize for ProxyAddress {
    /// With the account, for the file in which the owner keeps it.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let place = &self.place;
        match &self.login {
            Login::PerTarget => serializer.serialize_str(place),
            Login::Nobody => serializer.collect_str(&format_args!("@{place}")),
            Login::Account { user, password } => serializer.collect_str(&format_args!("{user}:{password}@{place}")),
        }
    }
}

impl<'de> Deserialize<'de> for ProxyAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ProxyAddress, D::Error> {
        from_setting(deserializer)
    }
}

/// Reads a proxy's address from the command line. clap's own errors repeat the text, and a password in it.
#[derive(Clone, Debug)]
pub struct ProxyParser;

impl ValueParserFactory for ProxyAddress {
    type Parser = ProxyParser;

    fn value_parser() -> ProxyParser {
        ProxyParser
    }
}

impl TypedValueParser for ProxyParser {
    type Value = ProxyAddress;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<ProxyAddress, Error> {
        value.to_string_lossy().parse().map_err(|error| {
            let option = argument.map(ToString::to_string).unwrap_or_default();
            let message = format!("invalid value for '{option}': {error}");
            command.clone().error(ErrorKind::ValueValidation, message)
        })
    }
}

#[cfg(test)]
mod tests;
