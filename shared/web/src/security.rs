//! Which requests are answered, and the headers of every answer.
//!
//! Any web page can make a browser send requests to this machine, and could read the answers if its own name points
//! here (DNS rebinding). So the server refuses a request whose `Host` is not an address, localhost, or a name that the
//! owner allowed, and one that was sent by a page of another site (`Origin`, `Sec-Fetch-Site`).
//! Scripts and stylesheets are the same in every copy of the program, so their `Origin` does not matter.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{Extensions, HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use tally_primitives::sync::lock;

pub use crate::site::Encrypted;
use crate::site::SiteUrl;

/// A page may load from this server and send to it, and to no other. No other page may show it in a frame.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
    connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The names under which the server answers, apart from addresses and localhost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AllowedHosts {
    names: Vec<String>,
    public: Option<SiteUrl>,
}

impl AllowedHosts {
    /// The names that the owner allowed.
    pub fn new(names: &[String]) -> Self {
        Self { names: names.iter().map(|name| name.to_ascii_lowercase()).collect(), public: None }
    }

    /// Also the address that the owner has named for visitors. Links lead there.
    #[must_use]
    pub fn with_public(self, public: Option<SiteUrl>) -> Self {
        Self { public, ..self }
    }

    /// Whether to answer a request with this `Host`, with a port or without.
    pub fn allow(&self, host: &str) -> bool {
        let name = without_port(host).to_ascii_lowercase();
        let bare = name.trim_start_matches('[').trim_end_matches(']');
        let is_public = self.public.as_ref().is_some_and(|public| public.host() == name);
        let has_interface = format!("[{bare}]:0").parse::<std::net::SocketAddrV6>().is_ok();
        bare.parse::<IpAddr>().is_ok()
            || has_interface
            || name == "localhost"
            || is_public
            || self.names.contains(&name)
    }

    /// Whether a page of this server sent the request. `origin` is where the page came from.
    fn is_own_page(&self, origin: &str, headers: &HeaderMap, extensions: &Extensions) -> bool {
        let Ok(origin) = origin.parse::<SiteUrl>() else { return false };
        if !self.allow(origin.host()) {
            return false;
        }
        // Browsers compare both addresses before a proxy changes anything, and no page can write this header.
        match headers.get("sec-fetch-site").map(HeaderValue::as_bytes) {
            Some(b"same-origin") => return true,
            Some(b"same-site" | b"cross-site") => return false,
            _ => {}
        }
        if self.public.as_ref().is_some_and(|public| public.has_origin(&origin)) {
            return true;
        }
        let seen = SiteUrl::seen(headers, extensions);
        // Without TLS, somebody on the way could have written that page.
        let is_safe = origin.is_encrypted() || !seen.is_encrypted();
        let is_here = match seen.host() == origin.host() {
            // Some proxies leave out the port.
            true => seen.port.is_none_or(|port| port == origin.port()),
            // Some send their own name for the server.
            false => self.names.iter().any(|name| name == origin.host()),
        };
        is_safe && is_here
    }
}

/// As [`protect`], for all routes of a server. If the owner has named an address with a path, the pages are also below
/// that path, and links lead there.
pub fn protect_site(router: Router, hosts: AllowedHosts) -> Router {
    // Around the whole router, because the path decides about the route.
    protect(Router::new().fallback_service(router), hosts)
}

/// Refuses foreign requests before they reach a route, and adds the headers to every answer.
pub fn protect<S: Clone + Send + Sync + 'static>(router: Router<S>, hosts: AllowedHosts) -> Router<S> {
    let hosts = Arc::new(hosts);
    router.layer(middleware::from_fn(move |mut request: Request, next: Next| {
        let hosts = Arc::clone(&hosts);
        async move {
            let judged = judge(request.method(), request.uri(), request.headers(), request.extensions(), &hosts);
            let mut response = match judged {
                Ok(()) => {
                    let seen = || SiteUrl::of(request.headers(), request.extensions());
                    let site = hosts.public.clone().unwrap_or_else(seen);
                    remove_path(site.path(), request.uri_mut());
                    request.extensions_mut().insert(site.clone());
                    lead_below(site.path(), next.run(request).await).await
                }
                Err(reason) => {
                    report(&format!("{reason}; {WAY_OUT}"), request.headers());
                    (StatusCode::FORBIDDEN, format!("{reason}\n")).into_response()
                }
            };
            add_headers(response.headers_mut());
            response
        }
    }))
}

/// Decides whether a request is answered, or why not.
fn judge(
    method: &Method,
    uri: &Uri,
    headers: &HeaderMap,
    extensions: &Extensions,
    hosts: &AllowedHosts,
) -> Result<(), &'static str> {
    let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    if !text(header::HOST).is_some_and(|host| hosts.allow(host)) {
        return Err(FOREIGN_HOST);
    }
    // A browser names the origin when it loads a module, even from the page's own server. Behind a proxy that writes its
    // own `Host`, the server does not know that origin. The page itself, and what its script reads, come without one.
    if headers.contains_key(header::ORIGIN)
        && !loads_asset(method, uri, headers)
        && !text(header::ORIGIN).is_some_and(|origin| hosts.is_own_page(origin, headers, extensions))
    {
        return Err(FOREIGN_PAGE);
    }
    let fetch = |name: &'static str| text(HeaderName::from_static(name));
    // Another site may link to our pages. It may not embed them as pictures or frames, which would let it keep the
    // server busy. Requests that change something must come from our own pages.
    let is_link =
        || fetch("sec-fetch-mode") == Some("navigate") && fetch("sec-fetch-dest").is_none_or(|dest| dest == "document");
    let allowed = match fetch("sec-fetch-site") {
        None | Some("same-origin" | "none") => true,
        Some(site) if matches!(*method, Method::GET | Method::HEAD) => site != "cross-site" || is_link(),
        Some(_) => false,
    };
    if allowed { Ok(()) } else { Err(FOREIGN_PAGE) }
}

/// Whether a request only reads a script or a stylesheet. A WebSocket also begins with `GET`, and any page may open one.
fn loads_asset(method: &Method, uri: &Uri, headers: &HeaderMap) -> bool {
    let only_reads = matches!(*method, Method::GET | Method::HEAD) && !headers.contains_key(header::UPGRADE);
    only_reads && [".js", ".css"].iter().any(|ending| uri.path().ends_with(ending))
}

const FOREIGN_HOST: &str = "the request came by a foreign Host: use the address, or allow the name";
const FOREIGN_PAGE: &str = "the request came from another site's page";
const WAY_OUT: &str = "if people reach this server there, start it with --public-url and the whole address";

/// Logs why a request was refused, each cause once: anybody can send as many as they like.
pub fn report(cause: &str, headers: &HeaderMap) {
    const MOST: usize = 20;
    const LETTERS: usize = 100;
    static REPORTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let value = |name| headers.get(name).map_or_else(String::new, |value| format!("{value:?}"));
    let [host, origin] =
        [header::HOST, header::ORIGIN].map(|name| value(name).chars().take(LETTERS).collect::<String>());
    let mut reported = lock(&REPORTED);
    if reported.len() < MOST && reported.insert(format!("{cause}{host}{origin}")) {
        tracing::warn!("refused a request (Host: {host}, Origin: {origin}): {cause}");
    }
}

/// Removes the path of the site from that of a request. Some proxies do this, and others do not.
fn remove_path(path: &str, uri: &mut Uri) {
    let asked = uri.path_and_query().map_or("/", |asked| asked.as_str());
    let Some(rest) =
        asked.strip_prefix(path).filter(|rest| !path.is_empty() && (rest.is_empty() || rest.starts_with(['/', '?'])))
    else {
        return;
    };
    let slash = if rest.starts_with('/') { "" } else { "/" };
    if let Ok(shorter) = format!("{slash}{rest}").parse() {
        *uri = shorter;
    }
}

/// Makes an answer lead to pages below the path of the site. Pages are written as if that were `/`, so no page can forget it.
async fn lead_below(path: &str, response: Response) -> Response {
    if path.is_empty() {
        return response;
    }
    let (mut head, body) = response.into_parts();
    if let Some(place) = head.headers.get_mut(header::LOCATION)
        && place.as_bytes().starts_with(b"/")
        && let Ok(below) = HeaderValue::from_bytes(&[path.as_bytes(), place.as_bytes()].concat())
    {
        *place = below;
    }
    let is_page = head.headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
    if !is_page {
        return Response::from_parts(head, body);
    }
    // Our pages are in memory anyway.
    let page = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let mut page = String::from_utf8_lossy(&page).into_owned();
    // Text cannot look like this, because its quotes are escaped.
    for link in [" href=\"", " src=\"", " action=\""] {
        page = page.replace(&format!("{link}/"), &format!("{link}{path}/"));
    }
    head.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(head, Body::from(page))
}

fn add_headers(headers: &mut HeaderMap) {
    let fixed = [
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    ];
    for (name, value) in fixed {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(CONTENT_SECURITY_POLICY));
    // What a page shows changes with every block.
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

fn without_port(host: &str) -> &str {
    match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) && !name.ends_with(':') => name,
        _ => host,
    }
}

#[cfg(test)]
mod tests;
