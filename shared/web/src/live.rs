//! The script that keeps a page of the explorer up to date, and the policy under which no other script runs.
//!
//! A node serves the script with its pages. The control room shows the pages of nodes that it does not trust, and
//! serves its own copy. The policy names the script by its hash, so it holds below any path and behind any proxy.

use std::sync::LazyLock;

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{Markup, html};
use tally_primitives::hash::sha256;

use crate::page::javascript;

/// Where [`script`] is served.
pub const SCRIPT_PATH: &str = "/live.js";

const SCRIPT: &str = include_str!("live.js");

static HASH: LazyLock<String> = LazyLock::new(|| format!("sha256-{}", STANDARD.encode(sha256(SCRIPT.as_bytes()))));

/// Answers a request for [`SCRIPT_PATH`].
pub async fn script() -> Response {
    javascript(SCRIPT)
}

/// Loads the script. It belongs in the page's head.
pub fn script_element() -> Markup {
    html! { script type="module" src=(SCRIPT_PATH) integrity=(*HASH) {} }
}

/// The place in `main` for the script's button. The script sends the `version` back as `?since=`, and the server
/// answers `204 No Content` until the page has changed.
pub fn controls(version: &str) -> Markup {
    html! { p #live data-version=(version) {} }
}

/// Two policies, and a browser enforces both. The first alone would let a page request the script from any server.
pub fn content_security_policy() -> String {
    format!(
        "default-src 'none'; script-src '{}'; style-src 'self'; img-src data:; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none', script-src 'self'",
        *HASH
    )
}
