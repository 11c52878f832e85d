//! The visitors of a closed network. They need a token, with which they look at everything and change nothing. The
//! control room and the explorers have the same key, so one token opens them all, and a browser needs it only once.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::http::header;
use axum::http::request::Parts;
use tally_net::files::{Error, Layout};
use tally_net::network::now_seconds;
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenError, TokenKey};
use tally_web::door::Porter;

use super::access::{self, TOKEN_HEADER, same_token};

/// How long a browser stays logged in that has the token of the controls.
const OWNERS_SECONDS: u32 = 30 * 24 * 60 * 60;

/// An address that only looks, for this many seconds. The token is in its fragment: browsers never send that part, so
/// no server logs it.
pub fn invite(layout: &Layout, user: &str, seconds: u32) -> Result<(String, Claims), Error> {
    let room = access::of_running(layout)?;
    let key = TokenKey::read(&layout.token_key()).ok_or_else(|| Error::NotClosed { dir: layout.dir().to_owned() })?;
    let claims = Claims {
        user: user.to_owned(),
        rights: Rights::pages(),
        end: now_seconds().saturating_add(seconds),
        fingerprint: None,
    };
    let token = key.sign(&claims).map_err(Error::system("write JSON"))?;
    Ok((format!("{}/#token={token}", room.for_others()), claims))
}

/// Lets visitors into a closed control room, and its owner, who has the token of the controls.
pub struct Visitors {
    key: PathBuf,
    owners_token: Arc<str>,
}

impl Visitors {
    pub fn new(key: &Path, owners_token: &Arc<str>) -> Visitors {
        Visitors { key: key.to_owned(), owners_token: Arc::clone(owners_token) }
    }

    fn open(&self, token: &str) -> Result<String, TokenError> {
        let key = TokenKey::read(&self.key).ok_or(TokenError::Foreign)?;
        if same_token(token, &self.owners_token) {
            let end = now_seconds().saturating_add(OWNERS_SECONDS);
            let claims = Claims { user: "owner".to_owned(), rights: Rights::pages(), end, fingerprint: None };
            return key.sign(&claims).map_err(|_| TokenError::Malformed);
        }
        key.for_pages(token, now_seconds())
    }
}

impl Porter for Visitors {
    fn cookie_name(&self) -> String {
        TokenKey::read(&self.key).map(|key| key.cookie_name()).unwrap_or_default()
    }

    fn cookie_for(&self, token: &str) -> Result<String, String> {
        self.open(token).map_err(|error| error.to_string())
    }

    fn accepts(&self, cookie: &str) -> bool {
        self.open(cookie).is_ok()
    }

    fn knows(&self, request: &Parts) -> bool {
        let text = |name: &str| request.headers.get(name).and_then(|value| value.to_str().ok());
        let bearer = text(header::AUTHORIZATION.as_str()).and_then(|value| value.strip_prefix("Bearer "));
        [text(TOKEN_HEADER), bearer].into_iter().flatten().any(|token| self.accepts(token))
    }
}
