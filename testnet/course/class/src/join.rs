//! The page that phones open, and what belongs to it. The control room serves it, and so does a relay.

use std::sync::{Arc, LazyLock};

use axum::extract::ws::WebSocketUpgrade;
use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use maud::{DOCTYPE, Markup, html};
use tally_class_core::frames::MAX_FRAME_BYTES;
use tally_primitives::hash::sha256;
use tally_testnet_core::languages::Language;
use tally_ui::model::Reached;
use tally_ui::scripts::{Script, join};
use tally_web::page;
use tally_web::site::SiteUrl;

use super::bridge::{ClassBridge, qr_path};
use super::queue::{QueueWriter, attend};

pub const SCRIPT: &str = "/join.js";
const STYLE: &str = "/join.css";
/// Where the scripts look for the program of the phones' nodes.
pub const PROGRAM: &str = "/phone.wasm";

macro_rules! scripts {
    ($($name:literal)+) => {
        [$(($name, include_str!(concat!("../page/", $name)))),+]
    };
}

/// The page's own modules. They come before the stage's, so `words.js` gets the words of phones.
const SCRIPTS: &[(&str, &str)] =
    &scripts!["join.js" "seat.js" "phone.js" "screens.js" "pictures.js" "redraw.js" "en.js" "de.js"];

/// All modules as one script, because each request takes long in a full hall. A test shows that they can be joined.
static WHOLE_SCRIPT: LazyLock<String> = LazyLock::new(|| whole_script().unwrap_or_default());

fn whole_script() -> Result<String, String> {
    let own = SCRIPTS.iter().map(|(name, text)| Script::new(name, text));
    let all: Vec<Script> = own.chain(tally_ui::page::scripts()).collect();
    join(&all, "join.js")
}

/// The page. `place` is the path below which its socket is.
pub fn page(place: &str, program: Option<&[u8]>) -> Markup {
    // A new program has another address, so that phones may keep the old one until then.
    let program = program.map(|program| format!("{PROGRAM}?{}", hex::encode(&sha256(program)[..8])));
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1, interactive-widget=resizes-content";
                meta name="color-scheme" content="light dark";
                title { "Tallystick" }
                link rel="icon" href="data:,";
                link rel="stylesheet" href=(STYLE);
                script type="module" src=(SCRIPT) {}
            }
            body data-place=(place) data-program=[program] {
                noscript { @for language in Language::all() { p.bad lang=(language.code) { (language.say("page.script", &serde_json::Value::Null)) } } }
                main #phone { (waiting()) }
                p #news role="status" {}
            }
        }
    }
}

/// A circle that looks around until the script is there.
fn waiting() -> Markup {
    html! {
        svg.waiting.looks viewBox="-110 -110 220 220" aria-hidden="true" {
            circle r="100" {}
            @for x in [-36, 36] {
                circle cx=(x) cy="-10" r="28" fill="#fff" {}
                circle.pupil cx=(x) cy="-10" r="13" fill="#10141f" {}
            }
        }
    }
}

/// The files of the page that do not depend on a class.
pub fn assets<S: Clone + Send + Sync + 'static>() -> Router<S> {
    Router::new()
        .route(SCRIPT, get(|| async { page::javascript(WHOLE_SCRIPT.as_str()) }))
        .route("/node-of-phone.js", get(|| async { page::worker(include_str!("../page/node.js")) }))
        .route(STYLE, get(|| async { page::css(include_str!("../page/join.css")) }))
}

/// The program for the phones' nodes.
pub fn program(program: Option<&Vec<u8>>) -> Response {
    let Some(program) = program else {
        return (StatusCode::NOT_FOUND, "this program is not installed here\n").into_response();
    };
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static("application/wasm")),
        (header::CONTENT_ENCODING, HeaderValue::from_static("gzip")),
        (header::CACHE_CONTROL, HeaderValue::from_static("max-age=31536000, immutable")),
    ];
    (headers, program.clone()).into_response()
}

/// A picture that the camera of a phone opens: the page, ready to pay somebody.
pub fn code(site: &SiteUrl, place: &str, name: &str) -> Response {
    let escaped: String = name.bytes().map(|byte| format!("%{byte:02x}")).collect();
    let address = format!("{site}{place}#pay={escaped}");
    let Some((path, size)) = qr_path(&address) else {
        return (StatusCode::BAD_REQUEST, "this is too long for a QR code\n").into_response();
    };
    let picture = html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox={ "-3 -3 " (size + 6) " " (size + 6) } {
            path fill="#fff" d="M-3-3h999v999h-999z" {}
            path d=(path) {}
        }
    };
    ([(header::CONTENT_TYPE, "image/svg+xml")], picture.into_string()).into_response()
}

/// What the control room serves for phones.
pub fn routes(bridge: Arc<ClassBridge>) -> Router {
    Router::new()
        .route("/join", get(open))
        .route("/join/socket", get(connect))
        .route(
            "/join/code/{name}",
            get(|Extension(site): Extension<SiteUrl>, Path(name): Path<String>| async move { code(&site, "/join", &name) }),
        )
        .route(PROGRAM, get(|State(bridge): State<Arc<ClassBridge>>| async move { program(bridge.program.as_ref()) }))
        .merge(assets())
        .with_state(bridge)
}

async fn open(State(bridge): State<Arc<ClassBridge>>) -> Response {
    bridge.reached(Reached::Page);
    Html(page("/join", bridge.program.as_deref()).into_string()).into_response()
}

async fn connect(State(bridge): State<Arc<ClassBridge>>, upgrade: WebSocketUpgrade) -> Response {
    limited(upgrade).on_upgrade(|socket| async move {
        let (line, queue) = QueueWriter::new();
        let caller = bridge.handle_connected(line);
        attend(socket, queue, None, |what| bridge.handle_packet(caller, &what)).await;
        bridge.handle_disconnected(caller);
    })
}

/// A phone sends nothing longer.
pub fn limited(upgrade: WebSocketUpgrade) -> WebSocketUpgrade {
    upgrade.max_message_size(MAX_FRAME_BYTES).max_frame_size(MAX_FRAME_BYTES)
}

#[cfg(test)]
mod tests;
