use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::{Claims, FindError, TokenError, TokenKey, explain, find, parse_time};

fn claims(rights: &str) -> Claims {
    Claims { user: "class".to_owned(), rights: rights.parse().expect("rights"), end: 1_000, fingerprint: None }
}

#[test]
fn a_token_is_valid_until_its_end() {
    let key = TokenKey::new([7; 64]);
    let token = key.sign(&claims("read")).expect("a token");
    assert_eq!(key.check(&token, 999), Ok(claims("read")));
    assert_eq!(key.check(&token, 1_000), Err(TokenError::Expired("1970-01-01 00:16:40 UTC".to_owned())));
    assert_eq!(explain(&token), Ok(claims("read")));
}

/// Computed with Python's `hmac`, as any program for JSON Web Tokens does it.
#[test]
fn tokens_are_json_web_tokens() {
    let token = TokenKey::new([7; 64]).sign(&claims("read")).expect("a token");
    assert_eq!(
        token,
        "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJjbGFzcyIsInNjb3BlIjoicmVhZCIsImV4cCI6MTAwMH0.Mfa4G3ZtK6x7EG0o5je0yaQ61IZAx-zf9Z1s6mTIoWc"
    );
}

#[test]
fn nobody_can_change_a_token() {
    let key = TokenKey::new([7; 64]);
    let token = key.sign(&claims("read")).expect("a token");
    let wider = TokenKey::new([8; 64]).sign(&claims("all")).expect("a token");
    assert_eq!(key.check(&wider, 0), Err(TokenError::Foreign));
    let (mac, payload) = (token.rsplit('.').next().expect("a MAC"), wider.split('.').nth(1).expect("claims"));
    let header = token.split('.').next().expect("a header");
    assert_eq!(key.check(&format!("{header}.{payload}.{mac}"), 0), Err(TokenError::Foreign));
    // Some servers accept a token without a MAC if its header asks for that.
    let none = URL_SAFE_NO_PAD.encode(r#"{"alg":"none","typ":"JWT"}"#);
    assert_eq!(key.check(&format!("{none}.{payload}."), 0), Err(TokenError::Foreign));
    for cut in ["", "x", &token[..token.len() / 2], &token[1..], &token[..token.len() - 1], "..", "é.é.é"] {
        assert!(key.check(cut, 0).is_err(), "{cut}");
    }
}

#[test]
fn a_token_is_found_in_copied_text() {
    let key = TokenKey::new([7; 64]);
    let token = key.sign(&claims("read")).expect("a token");
    let (first, rest) = token.split_at(76);
    for text in [
        token.clone(),
        format!("\u{feff}{token}\r\n"),
        format!("{first}\n{rest}\n"),
        format!("> {first}\n> {rest}\n"),
        format!("\"class\" may look at pages and call: read, until 2026\n{token}\n"),
        format!("{token}\nfor the class of Monday\n"),
        format!("Authorization: Bearer {token}"),
        format!("{token}\n{token}\n"),
    ] {
        assert_eq!(find(&text).as_ref(), Ok(&token), "{text}");
        assert!(key.for_pages(&text, 0).is_ok(), "{text}");
    }
    let other = key.sign(&claims("all")).expect("a token");
    assert_eq!(find(&format!("{token}\n{other}\n")), Err(FindError::Several));
    for text in ["", "correct horse", &token[..token.len() - 1], &token[1..]] {
        assert_eq!(find(text), Err(FindError::Missing), "{text}");
    }
}

#[test]
fn a_key_is_read_from_its_file() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("token.key");
    assert!(TokenKey::read(&path).is_none());
    let key = TokenKey::new([7; 64]);
    std::fs::write(&path, key.to_file()).expect("written");
    let token = key.sign(&claims("all")).expect("a token");
    assert!(TokenKey::read(&path).expect("the key").check(&token, 0).is_ok());
    std::fs::write(&path, "0707").expect("written");
    assert!(TokenKey::read(&path).is_none());
}

#[test]
fn a_cookie_only_opens_pages() {
    let key = TokenKey::new([7; 64]);
    let token = |rights: &str| key.sign(&claims(rights)).expect("a token");
    let cookie = key.for_pages(&token("all"), 0).expect("a cookie");
    assert_eq!(key.check(&cookie, 999), Ok(claims("pages")));
    assert!(matches!(key.for_pages(&token("getblock"), 0), Err(TokenError::NoPages(_))));
    assert!(matches!(key.for_pages(&token("all"), 1_000), Err(TokenError::Expired(_))));
    assert_ne!(key.cookie_name(), TokenKey::new([8; 64]).cookie_name());
}

#[test]
fn times_have_a_unit() {
    for (text, expected) in [("90m", 5_400), ("8h", 28_800), ("1s", 1), ("366d", 31_622_400)] {
        assert_eq!(parse_time(text), Ok(expected), "{text}");
    }
    for text in ["", "8", "h", "0h", "-1h", "1.5h", "8 h", "367d", "99999999999999999999d", "8w", "8hh"] {
        assert!(parse_time(text).is_err(), "{text}");
    }
}
