//! The page that the room shows for a node that is stopped or does not answer. It comes back with the node.

use axum::response::Response;
use maud::html;
use tally_web::page::{Frame, javascript};

use super::navigation::Navigation;
use crate::access::SITE;

pub(super) const SCRIPT_PATH: &str = "/explorer/outage.js";

pub(super) async fn script() -> Response {
    javascript(include_str!("outage.js"))
}

/// `state` follows the node's name, as in "is not running".
pub(super) fn page(navigation: &Navigation, state: &str) -> String {
    let node = &navigation.node;
    let frame = Frame { site: SITE, title: "No answer", links: &[], here: "", script: None, style: None };

    // Browsers request a module with an `Origin`, which the room may refuse behind a proxy.
    let head = html! {
        script defer src=(SCRIPT_PATH) {}
        noscript { meta http-equiv="refresh" content="5"; }
    };
    let content = html! {
        h1 { (node) " " (state) }
        p { "This page comes back with the node. The numbers above lead to the same page on the other nodes." }
        p {
            "To start a stopped node, click on it in the " a href="/" { "control room" } ", or type "
            code { "tally testnet start " (node) } "."
        }
    };
    navigation.add_to(&frame.around(&head, &html! {}, &content).into_string())
}
