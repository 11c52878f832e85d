//! Who may use RPC, and which methods: the owner with the cookie or the one password, users with limits, who have a
//! password or a certificate, and holders of tokens. Web pages may not.
//!
//! A web page in a browser can send requests to this machine. With a host name that points here (DNS rebinding), it
//! could even read the answers. So requests with an `Origin` are refused, and so are those whose `Host` is not an IP
//! address, localhost, or a name that the operator allowed.

pub mod accounts;
mod guesses;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Instant;

use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tally_primitives::hash::{Fingerprint, sha256};
use tally_primitives::sync::lock;
use tally_rpc::auth::COOKIE_USER;
use tally_rpc::jsonrpc::{Incoming, Request};
use tally_rpc::rights::Rights;
use tally_rpc::token::{TokenError, TokenKey};
use tally_rpc::{auth, jsonrpc};
use tally_web::security::{AllowedHosts, Encrypted, report};
use tokio::time::sleep_until;

use crate::machine::{COOKIE_BYTES, clock};
use accounts::Account;
use guesses::{Guesses, Turn};

/// Who sends a request, and what they may do.
#[derive(Clone, Debug)]
pub struct Caller {
    user: String,
    rights: Rights,
    /// Set if the rights end with a token.
    token: Option<String>,
}

impl Caller {
    pub fn has_token(&self) -> bool {
        self.token.is_some()
    }

    /// The request, if the caller may make it. Otherwise the answer, unless the caller wants none.
    #[allow(clippy::result_large_err)] // The error is the answer.
    pub fn check(&self, request: Request) -> Result<Request, Option<jsonrpc::Response>> {
        if self.rights.allow(&request.method) {
            return Ok(request);
        }
        let refusal = self.rights.refusal(&self.user, &request.method);
        tracing::debug!(user = self.user, method = request.method, "RPC refused: the user may not call this");
        Err(request.answer(Err(refusal)))
    }

    /// Keeps what the caller may ask for, with refusals in place of the rest. `Err` is the answer to a single request.
    #[allow(clippy::result_large_err)]
    pub fn check_all(&self, incoming: Incoming) -> Result<Incoming, Option<jsonrpc::Response>> {
        match incoming {
            Incoming::Single(request) => self.check(request).map(Incoming::Single),
            Incoming::Batch(requests) => {
                let checked =
                    requests.into_iter().filter_map(|request| match request.map(|request| self.check(request)) {
                        Ok(Ok(allowed)) => Some(Ok(allowed)),
                        Ok(Err(refusal)) => refusal.map(Err),
                        Err(malformed) => Some(Err(malformed)),
                    });
                Ok(Incoming::Batch(checked.collect()))
            }
        }
    }
}

/// Why a request is not answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// A web page sent it, or the host name is not ours.
    Foreign,
    NoCredentials,
    WrongPassword,
    TooManyGuesses,
    Token(TokenError),
    UnknownCertificate(Fingerprint),
}

impl Refusal {
    fn status(&self) -> StatusCode {
        match self {
            Self::Foreign => StatusCode::FORBIDDEN,
            Self::TooManyGuesses => StatusCode::TOO_MANY_REQUESTS,
            Self::NoCredentials | Self::WrongPassword | Self::Token(_) | Self::UnknownCertificate(_) => {
                StatusCode::UNAUTHORIZED
            }
        }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let text = match &self {
            Self::Foreign => "requests from web pages or with an unknown Host are refused".to_owned(),
            Self::NoCredentials => "send the node's cookie, a user name with its password, or a token".to_owned(),
            Self::WrongPassword => "wrong cookie, user name or password".to_owned(),
            Self::TooManyGuesses => {
                "too many wrong passwords for this user from your address: try again in a minute, or use a token"
                    .to_owned()
            }
            Self::Token(error) => error.to_string(),
            Self::UnknownCertificate(fingerprint) => format!(
                "the certificate {fingerprint} is not known here: the node's owner lets it in with `node user NAME --certificate FILE`"
            ),
        };
        let challenge = match &self {
            Self::Token(_) => "Bearer realm=\"jsonrpc\", error=\"invalid_token\"",
            _ => "Basic realm=\"jsonrpc\"",
        };
        let status = self.status();
        let mut response = (status, text + "\n").into_response();
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
        }
        response
    }
}

/// What the guard has decided about a request.
#[derive(Clone, Debug)]
enum Verdict {
    Now(Result<Caller, Refusal>),
    /// A wrong password, which is answered late.
    RefusedAt(Instant),
}

/// Decides who may use RPC.
pub struct Guard {
    /// Hash of the owner's credentials, in base64 as they are sent.
    owner: [u8; 32],
    owner_name: String,
    /// The owner has a cookie, which nobody can guess.
    has_cookie: bool,
    accounts: Vec<Account>,
    /// Read for each token, so that a new key ends all tokens at once.
    token_key: PathBuf,
    allowed_hosts: AllowedHosts,
    guesses: Mutex<Guesses>,
}

impl Guard {
    /// Accepts `user_password`, with IP addresses, localhost and `allowed_hosts` as host names.
    pub fn new(user_password: &str, allowed_hosts: AllowedHosts) -> Self {
        let authorization = auth::basic(user_password);
        let owner = sha256(after_scheme(&authorization, "basic").unwrap_or_default().as_bytes());
        let (owner_name, password) = user_password.split_once(':').unwrap_or_default();
        Self {
            owner,
            owner_name: owner_name.to_owned(),
            // An operator may have chosen the name of cookies with a short password.
            has_cookie: owner_name == COOKIE_USER && password.len() == 2 * COOKIE_BYTES,
            accounts: Vec::new(),
            token_key: PathBuf::new(),
            allowed_hosts,
            guesses: Mutex::default(),
        }
    }

    /// Also accepts these users, and tokens that are made with the key in this file.
    pub fn with_others(self, accounts: Vec<Account>, token_key: PathBuf) -> Self {
        Self { accounts, token_key, ..self }
    }

    /// Decides about a request, and keeps the verdict in it for [`Guard::admit`]. True if the sender is known.
    pub fn recognise(&self, request: &mut Parts) -> bool {
        let verdict = self.judge(&request.headers, client_of(request), Instant::now());
        let verdict = self.or_by_certificate(verdict, request);
        let is_known = matches!(verdict, Verdict::Now(Ok(_)));
        request.extensions.insert(verdict);
        is_known
    }

    /// Who sent a request that [`Guard::recognise`] has seen. A wrong password is answered late, which makes guessing slow.
    pub async fn admit(request: &mut axum::extract::Request) -> Result<Caller, Refusal> {
        match request.extensions_mut().remove() {
            Some(Verdict::Now(result)) => result,
            Some(Verdict::RefusedAt(turn)) => {
                sleep_until(turn.into()).await;
                Err(Refusal::WrongPassword)
            }
            None => Err(Refusal::NoCredentials),
        }
    }

    /// Whether a request has credentials that open pages. Web pages may ask, too: this changes nothing.
    pub fn opens_pages(&self, request: &Parts) -> bool {
        let verdict = self.identify(&request.headers, client_of(request), Instant::now());
        matches!(self.or_by_certificate(verdict, request), Verdict::Now(Ok(caller)) if caller.rights.allow_pages())
    }

    /// Whether there are users who log in with a certificate.
    pub fn knows_certificates(&self) -> bool {
        self.accounts.iter().any(|account| account.certificate().is_some())
    }

    /// A request without other credentials may come from a client with a certificate.
    fn or_by_certificate(&self, verdict: Verdict, request: &Parts) -> Verdict {
        let shown = request.extensions.get::<Encrypted>().and_then(|encrypted| encrypted.client);
        match (&verdict, shown) {
            (Verdict::Now(Err(Refusal::NoCredentials)), Some(shown)) => {
                let account = self.accounts.iter().find(|account| account.certificate() == Some(shown));
                let caller =
                    account.map(|found| Caller { user: found.user.clone(), rights: found.rights.clone(), token: None });
                Verdict::Now(caller.ok_or(Refusal::UnknownCertificate(shown)))
            }
            _ => verdict,
        }
    }

    /// The key of tokens; `None` if there are no tokens yet.
    pub fn token_key(&self) -> Option<TokenKey> {
        TokenKey::read(&self.token_key)
    }

    /// Whether the rights of a caller have not ended yet.
    pub fn still_accepts(&self, caller: &Caller) -> bool {
        caller.token.as_ref().is_none_or(|token| self.check_token(token).is_ok())
    }

    fn judge(&self, headers: &HeaderMap, client: Option<SocketAddr>, now: Instant) -> Verdict {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let is_page = headers.contains_key(header::ORIGIN);
        if is_page || !host.is_some_and(|host| self.allowed_hosts.allow(host)) {
            let unknown = "RPC does not know this host name; if it is this node's, allow it with --rpc-allow-host";
            report(if is_page { "web pages may not call RPC" } else { unknown }, headers);
            return Verdict::Now(Err(Refusal::Foreign));
        }
        self.identify(headers, client, now)
    }

    fn identify(&self, headers: &HeaderMap, client: Option<SocketAddr>, now: Instant) -> Verdict {
        let Some(given) = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()) else {
            return Verdict::Now(Err(Refusal::NoCredentials));
        };
        if let Some(token) = after_scheme(given, "bearer") {
            return Verdict::Now(self.check_token(token).map_err(Refusal::Token));
        }
        let Some(credentials) = after_scheme(given, "basic") else {
            return Verdict::Now(Err(Refusal::NoCredentials));
        };
        let (user, found) = self.check_password(credentials);
        // A wrong cookie is no guess, but that of an earlier run.
        if self.has_cookie && user.as_deref() == Some(COOKIE_USER) {
            return Verdict::Now(found.ok_or(Refusal::WrongPassword));
        }
        // All unknown names count as one, or an attacker could fill the table with them.
        let user =
            user.filter(|user| *user == self.owner_name || self.accounts.iter().any(|known| known.user == *user));
        match lock(&self.guesses).turn(client.map(|client| client.ip()), user, found.is_some(), now) {
            Turn::Now => Verdict::Now(found.ok_or(Refusal::WrongPassword)),
            Turn::At(turn) => Verdict::RefusedAt(turn),
            Turn::Never => Verdict::Now(Err(Refusal::TooManyGuesses)),
        }
    }

    /// The user that the credentials name, and the caller if the password is right.
    fn check_password(&self, credentials: &str) -> (Option<String>, Option<Caller>) {
        let caller = |user: &str, rights| Some(Caller { user: user.to_owned(), rights, token: None });
        // Comparing hashes takes a time that does not reveal anything about the secret.
        if sha256(credentials.as_bytes()) == self.owner {
            return (Some(self.owner_name.clone()), caller(&self.owner_name, Rights::all()));
        }
        let plain = STANDARD.decode(credentials).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let Some((user, password)) = plain.as_deref().and_then(|plain| plain.split_once(':')) else {
            return (None, None);
        };
        let account = self.accounts.iter().find(|account| account.user == user && account.accepts(password));
        (Some(user.to_owned()), account.and_then(|account| caller(user, account.rights.clone())))
    }

    fn check_token(&self, token: &str) -> Result<Caller, TokenError> {
        let key = self.token_key().ok_or(TokenError::Foreign)?;
        let claims = key.check(token, clock::unix_seconds())?;
        Ok(Caller { user: claims.user, rights: claims.rights, token: Some(token.to_owned()) })
    }
}

fn client_of(request: &Parts) -> Option<SocketAddr> {
    request.extensions.get::<ConnectInfo<SocketAddr>>().map(|ConnectInfo(address)| *address)
}

/// The credentials after the name of their scheme, which may be in upper or lower case (RFC 9110, section 11.1).
fn after_scheme<'a>(authorization: &'a str, scheme: &str) -> Option<&'a str> {
    let (name, credentials) = authorization.split_once(' ')?;
    name.eq_ignore_ascii_case(scheme).then(|| credentials.trim())
}

#[cfg(test)]
mod tests;
