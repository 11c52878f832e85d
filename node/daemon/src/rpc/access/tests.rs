//! Which requests are accepted, and who sent them.

use std::net::SocketAddr;
use std::path::PathBuf;

use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use axum::http::{Request, StatusCode};
use tally_rpc::auth;
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenError, TokenKey};
use tally_web::security::AllowedHosts;

use super::accounts::Account;
use super::{Caller, Guard, Refusal, Verdict};
use crate::machine::clock;

fn request(host: Option<&str>, origin: Option<&str>, authorization: Option<&str>) -> Parts {
    let mut request = Request::post("/");
    for (name, value) in [("host", host), ("origin", origin), ("authorization", authorization)] {
        request = value.into_iter().fold(request, |request, value| request.header(name, value));
    }
    let client: SocketAddr = "192.0.2.1:5".parse().unwrap();
    request.extension(ConnectInfo(client)).body(()).unwrap().into_parts().0
}

/// What the guard decides. A wrong password is not waited for.
fn judge(guard: &Guard, mut request: Parts) -> Result<Caller, Refusal> {
    let is_known = guard.recognise(&mut request);
    let result = match request.extensions.remove().unwrap() {
        Verdict::Now(result) => result,
        Verdict::RefusedAt(_) => Err(Refusal::WrongPassword),
    };
    assert_eq!(is_known, result.is_ok());
    result
}

fn log_in(guard: &Guard, authorization: &str) -> Result<Caller, Refusal> {
    judge(guard, request(Some("localhost"), None, Some(authorization)))
}

#[test]
fn names_pages_and_passwords() {
    let guard = Guard::new("me:secret", AllowedHosts::new(&["Node.example".to_owned()]));
    let page = Some("http://127.0.0.1:9741");
    let cases = [
        (Some("127.0.0.1:9741"), None, "me:secret", None),
        (Some("localhost:9741"), None, "me:secret", None),
        (Some("LOCALHOST"), None, "me:secret", None),
        (Some("[::1]:9741"), None, "me:secret", None),
        (Some("node.example:1"), None, "me:secret", None),
        (Some("evil.example"), None, "me:secret", Some(StatusCode::FORBIDDEN)),
        (Some("127.0.0.1.evil.example:9741"), None, "me:secret", Some(StatusCode::FORBIDDEN)),
        (None, None, "me:secret", Some(StatusCode::FORBIDDEN)),
        (Some("127.0.0.1:9741"), page, "me:secret", Some(StatusCode::FORBIDDEN)),
        (Some("127.0.0.1:9741"), None, "me:secre", Some(StatusCode::UNAUTHORIZED)),
        (Some("127.0.0.1:9741"), None, "", Some(StatusCode::UNAUTHORIZED)),
    ];
    for (host, origin, user, expected) in cases {
        let result = judge(&guard, request(host, origin, Some(&auth::basic(user))));
        assert_eq!(result.err().map(|refusal| refusal.status()), expected, "{host:?} {origin:?} {user}");
    }
    assert_eq!(judge(&guard, request(Some("localhost"), None, None)).unwrap_err(), Refusal::NoCredentials);
}

#[test]
fn the_scheme_may_be_written_in_any_case() {
    let guard = Guard::new("me:secret", AllowedHosts::default());
    let basic = auth::basic("me:secret");
    let credentials = basic.strip_prefix("Basic ").unwrap();
    for scheme in ["basic", "BASIC", "Basic "] {
        assert!(log_in(&guard, &format!("{scheme} {credentials}")).is_ok(), "{scheme}");
    }
    for value in [credentials.to_owned(), format!("Bearer {credentials}"), "Basic".to_owned(), "Basic ".to_owned()] {
        assert_eq!(log_in(&guard, &value).unwrap_err().status(), StatusCode::UNAUTHORIZED, "{value}");
    }
}

#[test]
fn users_have_their_own_passwords_and_rights() {
    let class = Account::new("class", "moon", [1; 16], "read".parse().unwrap()).unwrap();
    let guard = Guard::new("me:secret", AllowedHosts::default()).with_others(vec![class], PathBuf::new());
    let rights = |user_password: &str| log_in(&guard, &auth::basic(user_password)).map(|caller| caller.rights);
    assert_eq!(rights("me:secret"), Ok(Rights::all()));
    assert_eq!(rights("class:moon"), Ok("read".parse().unwrap()));
    for wrong in ["class:secret", "me:moon", "class:", "nobody:moon", "moon"] {
        assert_eq!(rights(wrong), Err(Refusal::WrongPassword), "{wrong}");
    }
}

#[test]
fn a_user_has_two_passwords_while_one_changes() {
    let line = |password: &str| Account::new("class", password, [1; 16], "read".parse().unwrap()).unwrap();
    let lines = vec![line("moon"), line("sun")];
    let guard = Guard::new("me:secret", AllowedHosts::default()).with_others(lines, PathBuf::new());
    for (password, is_right) in [("moon", true), ("sun", true), ("star", false)] {
        assert_eq!(log_in(&guard, &auth::basic(&format!("class:{password}"))).is_ok(), is_right, "{password}");
    }
}

#[test]
fn an_old_cookie_is_no_guess() {
    let (cookie, old) = ("ab".repeat(32), "cd".repeat(32));
    let guard = Guard::new(&format!("__cookie__:{cookie}"), AllowedHosts::default());
    let verdict = |password: &str| {
        let mut request = request(Some("localhost"), None, Some(&auth::basic(&format!("__cookie__:{password}"))));
        guard.recognise(&mut request);
        request.extensions.remove().unwrap()
    };
    assert!(matches!(verdict(&old), Verdict::Now(Err(Refusal::WrongPassword))));
    assert!(matches!(verdict(&cookie), Verdict::Now(Ok(_))));
    let guard = Guard::new("__cookie__:short", AllowedHosts::default());
    let mut guess = request(Some("localhost"), None, Some(&auth::basic("__cookie__:x")));
    guard.recognise(&mut guess);
    assert!(matches!(guess.extensions.remove().unwrap(), Verdict::RefusedAt(_)));
}

#[test]
fn a_new_key_ends_tokens() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("token.key");
    let guard = Guard::new("me:secret", AllowedHosts::default()).with_others(Vec::new(), path.clone());
    let key = TokenKey::new([7; 64]);
    let claims = |end| Claims { user: "class".to_owned(), rights: "read".parse().unwrap(), end, fingerprint: None };
    let token = |end| format!("Bearer {}", key.sign(&claims(end)).unwrap());
    let good = token(clock::unix_seconds() + 1_000);
    assert_eq!(log_in(&guard, &good).unwrap_err(), Refusal::Token(TokenError::Foreign));
    std::fs::write(&path, key.to_file()).unwrap();
    let caller = log_in(&guard, &good).unwrap();
    assert_eq!(caller.rights, "read".parse().unwrap());
    assert!(guard.still_accepts(&caller));
    assert!(matches!(log_in(&guard, &token(1_000)), Err(Refusal::Token(TokenError::Expired(_)))));
    std::fs::write(&path, TokenKey::new([8; 64]).to_file()).unwrap();
    assert!(!guard.still_accepts(&caller));
    assert_eq!(log_in(&guard, &good).unwrap_err(), Refusal::Token(TokenError::Foreign));
}
