//! The frame of every page: title, navigation, one or two stylesheets, and at most one script.

use axum::http::{HeaderValue, header};
use axum::response::{Html, IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};

/// The styles of all pages.
pub const STYLES: &str = include_str!("style.css");

/// What a worker may do that runs a WebAssembly module of its server.
const WORKERS_POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; connect-src 'self'";

/// Where [`stylesheet`] is served.
pub const STYLESHEET: &str = "/style.css";

/// An entry of the navigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link<'a> {
    /// The page that it leads to.
    pub href: &'a str,
    /// The text that people click.
    pub text: &'a str,
}

/// A page without its content.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'a> {
    /// The name of the site: the program and its network.
    pub site: &'a str,
    /// The title of this page.
    pub title: &'a str,
    /// The navigation.
    pub links: &'a [Link<'a>],
    /// The `href` of the present page's entry.
    pub here: &'a str,
    /// The path of the page's script on this server. It is a module, which may import others.
    pub script: Option<&'a str>,
    /// The path of a further stylesheet on this server.
    pub style: Option<&'a str>,
}

impl Frame<'_> {
    /// The whole page. `head` has further elements of the HTML head, and `tools` follow the navigation. All text in the
    /// frame is escaped.
    pub fn around(&self, head: &Markup, tools: &Markup, content: &Markup) -> Markup {
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) " · " (self.site) }
                    link rel="icon" href="data:,";
                    link rel="stylesheet" href=(STYLESHEET);
                    @if let Some(style) = self.style { link rel="stylesheet" href=(style); }
                    @if let Some(script) = self.script { script type="module" src=(script) {} }
                    (head)
                }
                body {
                    a.skip href="#content" { "Skip to the content" }
                    header.site {
                        strong { (self.site) }
                        nav aria-label="Pages" {
                            @for link in self.links {
                                a href=(link.href) aria-current=[(link.href == self.here).then_some("page")] { (link.text) }
                            }
                        }
                        (tools)
                    }
                    main #content { (content) }
                }
            }
        }
    }

    /// The whole page as an answer to a request, without further elements or tools.
    pub fn response(&self, content: &Markup) -> Response {
        Html(self.around(&html! {}, &html! {}, content).into_string()).into_response()
    }
}

/// The stylesheet of all pages. Serve it at [`STYLESHEET`].
pub async fn stylesheet() -> Response {
    css(STYLES)
}

/// A stylesheet that is part of the program.
pub fn css(text: &'static str) -> Response {
    asset("text/css; charset=utf-8", text)
}

/// A script that is part of the program.
pub fn javascript(text: &'static str) -> Response {
    asset("text/javascript; charset=utf-8", text)
}

/// The script of a worker, which may run WebAssembly modules of this server.
pub fn worker(text: &'static str) -> Response {
    let policy = [(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(WORKERS_POLICY))];
    (policy, javascript(text)).into_response()
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    // Browsers must ask again with each page, because the next version of the program may serve another file here.
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static(kind)),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-cache")),
    ];
    (headers, text).into_response()
}

#[cfg(test)]
mod tests;
