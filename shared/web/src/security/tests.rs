use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Extensions, HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri, header};
use axum::response::{Html, Redirect};
use axum::routing::get;
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;

use super::{AllowedHosts, judge, protect_site};

fn headers(lines: &[(&'static str, &'static str)]) -> HeaderMap {
    lines.iter().map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value))).collect()
}

fn answered(method: Method, lines: &[(&'static str, &'static str)]) -> bool {
    answered_at("/", method, lines)
}

fn answered_at(path: &'static str, method: Method, lines: &[(&'static str, &'static str)]) -> bool {
    let hosts = AllowedHosts::new(&["Classroom.example".to_owned()]);
    judge(&method, &Uri::from_static(path), &headers(lines), &Extensions::new(), &hosts).is_ok()
}

#[test]
fn addresses_localhost_and_allowed_names_are_ours() {
    for host in
        ["127.0.0.1:8080", "[::1]:8080", "[::1]", "localhost", "localhost:1", "192.168.1.7", "classroom.EXAMPLE:80"]
    {
        assert!(answered(Method::GET, &[("host", host)]), "{host}");
    }
    for host in ["evil.example", "localhost.evil.example", "127.0.0.1.evil.example:80", "", ":80"] {
        assert!(!answered(Method::GET, &[("host", host)]), "{host}");
    }
    assert!(!answered(Method::GET, &[]), "no Host");
}

#[test]
fn another_sites_page_is_refused() {
    let host = ("host", "127.0.0.1:8080");
    assert!(answered(Method::POST, &[host, ("origin", "http://127.0.0.1:8080")]));
    for origin in ["http://evil.example", "http://127.0.0.1:8081", "https://127.0.0.1", "http://localhost:8080", "null"]
    {
        assert!(!answered(Method::POST, &[host, ("origin", origin)]), "{origin}");
        assert!(!answered(Method::GET, &[host, ("origin", origin)]), "{origin}");
    }
}

#[test]
fn links_from_elsewhere_can_change_nothing() {
    let host = ("host", "127.0.0.1:8080");
    let (elsewhere, link) = (("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "navigate"));
    assert!(answered(Method::GET, &[host, elsewhere, link]));
    assert!(answered(Method::GET, &[host, elsewhere, link, ("sec-fetch-dest", "document")]));
    assert!(!answered(Method::POST, &[host, elsewhere]));
    assert!(!answered(Method::POST, &[host, elsewhere, link]));
    assert!(!answered(Method::POST, &[host, ("sec-fetch-site", "same-site")]));
    assert!(answered(Method::POST, &[host, ("sec-fetch-site", "same-origin")]));
    assert!(answered(Method::POST, &[host]), "a program, not a page");
}

#[test]
fn another_sites_page_can_hold_nothing_of_ours() {
    let (host, elsewhere) = (("host", "127.0.0.1:8080"), ("sec-fetch-site", "cross-site"));
    for method in [Method::GET, Method::HEAD] {
        assert!(!answered(method.clone(), &[host, elsewhere]));
        assert!(!answered(
            method.clone(),
            &[host, elsewhere, ("sec-fetch-mode", "no-cors"), ("sec-fetch-dest", "image")]
        ));
        assert!(!answered(method, &[host, elsewhere, ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "iframe")]));
    }
    assert!(answered(Method::GET, &[host, ("sec-fetch-site", "same-origin"), ("sec-fetch-mode", "no-cors")]));
}

/// What proxies send for a form of `https://classroom.example:8443`.
#[test]
fn a_proxys_own_pages_are_ours() {
    let page = ("origin", "https://classroom.example:8443");
    let (whole, short, other) =
        (("host", "classroom.example:8443"), ("host", "classroom.example"), ("host", "127.0.0.1:8080"));
    for lines in [
        vec![whole, ("x-forwarded-proto", "https")],
        vec![whole, ("x-forwarded-proto", "https, http")],
        vec![whole, ("x-forwarded-proto", "http")],
        vec![whole, ("x-forwarded-proto", "wss")],
        vec![whole, ("forwarded", "for=192.0.2.1;proto=https;host=\"classroom.example:8443\"")],
        vec![whole],
        vec![short, ("x-forwarded-proto", "https")],
        vec![other],
        vec![other, ("x-forwarded-host", "classroom.example:8443, inner")],
        vec![other, ("sec-fetch-site", "same-origin")],
    ] {
        assert!(answered(Method::POST, &[&lines[..], &[page]].concat()), "{lines:?}");
    }
}

#[test]
fn a_proxy_opens_no_way_for_other_pages() {
    let (host, other) = (("host", "classroom.example:8443"), ("host", "127.0.0.1:8080"));
    for lines in [
        // Somebody on the way can write a page without TLS.
        vec![host, ("origin", "http://classroom.example:8443"), ("x-forwarded-proto", "https")],
        vec![host, ("origin", "https://classroom.example:9000"), ("x-forwarded-proto", "https")],
        // After DNS rebinding, a proxy would name the page's own host.
        vec![other, ("origin", "https://evil.example"), ("x-forwarded-host", "evil.example")],
        vec![other, ("origin", "https://evil.example"), ("sec-fetch-site", "same-origin")],
        vec![other, ("origin", "https://classroom.example"), ("sec-fetch-site", "same-site")],
        vec![("host", "evil.example"), ("x-forwarded-host", "classroom.example")],
    ] {
        assert!(!answered(Method::POST, &lines), "{lines:?}");
    }
}

/// What a proxy sends that writes its own `Host`, for a page whose address the server does not know.
const BEHIND_PROXY: [(&str, &str); 2] = [("host", "127.0.0.1:8080"), ("origin", "https://node.example")];

#[test]
fn scripts_and_styles_load_from_any_origin() {
    // Without TLS, browsers send no `Sec-Fetch-Site`.
    let with_tls = [&BEHIND_PROXY[..], &[("sec-fetch-site", "same-origin")]].concat();

    for path in ["/live.js", "/door.js", "/room/explorer/node-1/live.js", "/style.css?v=1"] {
        assert!(answered_at(path, Method::GET, &BEHIND_PROXY), "{path}");
        assert!(answered_at(path, Method::GET, &with_tls), "{path}");
    }
}

#[test]
fn a_scripts_name_opens_nothing_else() {
    assert!(!answered_at("/live.js", Method::POST, &BEHIND_PROXY));
    assert!(!answered_at("/api/state?as=live.js", Method::GET, &BEHIND_PROXY));
    assert!(!answered_at("/live.js", Method::GET, &[("host", "evil.example")]));

    for line in [("upgrade", "websocket"), ("sec-fetch-site", "cross-site")] {
        assert!(!answered_at("/live.js", Method::GET, &[&BEHIND_PROXY[..], &[line]].concat()), "{line:?}");
    }
}

#[test]
fn the_owners_address_is_ours() {
    let hosts = AllowedHosts::default().with_public(Some("https://node.example/tally/".parse().unwrap()));
    let asks = |lines: &[(&'static str, &'static str)]| {
        judge(&Method::POST, &Uri::default(), &headers(lines), &Extensions::new(), &hosts).is_ok()
    };
    let host = ("host", "127.0.0.1:8080");
    assert!(asks(&[host, ("origin", "https://node.example")]) && asks(&[("host", "node.example")]));
    for origin in ["http://node.example", "https://node.example:444", "https://other.example"] {
        assert!(!asks(&[host, ("origin", origin)]), "{origin}");
    }
}

async fn open(path: &str, lines: &[(&str, &str)], public: Option<&str>) -> (StatusCode, HeaderMap, String) {
    let routes = Router::new()
        .route("/", get(async || Html(r#"<a href="/page?x=1">/page &quot;</a><script src="/x.js"></script>"#)))
        .route("/page", get(async || "page"))
        .route("/old", get(async || Redirect::to("/page")));
    let router = protect_site(routes, AllowedHosts::default().with_public(public.map(|url| url.parse().unwrap())));
    let request = Request::builder().uri(path).header("host", "localhost");
    let request = lines.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let answer = TowerToHyperService::new(router).call(request.body(Body::empty()).unwrap()).await.unwrap();
    let (head, body) = answer.into_parts();
    (head.status, head.headers, String::from_utf8(to_bytes(body, 1 << 20).await.unwrap().to_vec()).unwrap())
}

#[tokio::test]
async fn pages_below_a_path_lead_there() {
    let public = Some("https://node.example/tally/");
    // Some proxies remove the path, and others do not.
    for path in ["/", "/tally", "/tally/"] {
        let (status, _, page) = open(path, &[], public).await;
        assert_eq!(status, StatusCode::OK);
        assert_eq!(page, r#"<a href="/tally/page?x=1">/page &quot;</a><script src="/tally/x.js"></script>"#);
    }
    assert_eq!(open("/tally/old", &[], public).await.1[header::LOCATION], "/tally/page");
    assert_eq!(open("/tally/page?x=1", &[], public).await.2, "page");
    assert_eq!(open("/tallypage", &[], public).await.0, StatusCode::NOT_FOUND);
    let told = ("x-forwarded-prefix", "/tally");
    assert!(open("/", &[told], None).await.2.contains("href=\"/tally/page"));
    assert!(open("/", &[("x-forwarded-prefix", "/\"><b>")], None).await.2.contains("href=\"/page"));
    assert!(open("/", &[], None).await.2.contains("href=\"/page"));
}
