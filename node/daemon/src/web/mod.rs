//! The web server: the explorer for browsers, `/metrics` and `/health` for monitoring. Nothing can be changed here.
//!
//! A page of the explorer is in [`pages`]. `/metrics` has counters and gauges for Prometheus, in base units. Their names
//! begin with `tally_`, or with `process_` for what Prometheus expects of every process. `/health` says whether the node
//! is synchronised, for load balancers and scripts.

mod chain;
mod colours;
mod flow;
mod pages;
mod parts;

use std::fmt::{Display, Write};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::State;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde::Serialize;
use tally_node_core::chain::store::CoinStats;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_process::files::{MAX_SMALL_BYTES, read_text};
use tally_rpc::token::TokenError;
use tally_web::door::{Door, Porter};
use tally_web::listener::Limited;
use tally_web::live;
use tally_web::page::{css, stylesheet};
use tally_web::security::{AllowedHosts, protect_site};
use tally_web::server::{Encryption, Server};
use tokio::net::TcpListener;

use crate::driver::Core;
use crate::machine::task::{Boxed, boxed};
use crate::machine::{HTTP_CONNECTIONS, clock, share_descriptors};
use crate::rpc::methods::chain::difficulty;
use crate::rpc::methods::network::count_peers;
use crate::rpc::server::run_apart;
use crate::rpc::{Context, Guard};

const EXPLORER_STYLE: &str = "/explorer.css";

/// Opens closed pages for the node's users, and for tokens.
struct UsersAndTokens(Arc<Guard>);

impl Porter for UsersAndTokens {
    fn cookie_name(&self) -> String {
        self.0.token_key().map(|key| key.cookie_name()).unwrap_or_default()
    }

    fn cookie_for(&self, token: &str) -> Result<String, String> {
        let key = self.0.token_key().ok_or(TokenError::Foreign);
        key.and_then(|key| key.for_pages(token, clock::unix_seconds())).map_err(|error| error.to_string())
    }

    fn accepts(&self, cookie: &str) -> bool {
        self.cookie_for(cookie).is_ok()
    }

    fn knows(&self, request: &Parts) -> bool {
        self.0.opens_pages(request)
    }
}

/// Answers requests until the node must stop. If there is a `guard`, only its users see more than `/health`.
pub fn serve(
    listener: TcpListener,
    context: Arc<Context>,
    hosts: AllowedHosts,
    guard: Option<Arc<Guard>>,
    encryption: Option<Encryption>,
    names: Option<PathBuf>,
) -> io::Result<Boxed<'static>> {
    let mut router = Router::new()
        .route("/metrics", get(metrics))
        .with_state(Arc::clone(&context))
        .route("/style.css", get(stylesheet))
        .route(EXPLORER_STYLE, get(async || css(include_str!("explorer.css"))))
        .route(live::SCRIPT_PATH, get(live::script))
        .fallback_service(pages::explorer(Arc::clone(&context), names));
    if let Some(guard) = guard {
        let site = format!("Tallystick {}", context.params.name);
        router = Door::new(&site, UsersAndTokens(guard)).close(router);
    }
    // Load balancers have no token.
    let router = router.merge(Router::new().route("/health", get(health)).with_state(Arc::clone(&context)));
    let server = Server::new(Limited::new(listener, share_descriptors(HTTP_CONNECTIONS))).encrypted(encryption);
    let serving = server.serve(protect_site(router, hosts), async move { context.stopping().await });
    run_apart("explorer", boxed(serving))
}

async fn metrics(State(context): State<Arc<Context>>, headers: HeaderMap) -> Response {
    let unavailable = || (StatusCode::SERVICE_UNAVAILABLE, "the node stops\n").into_response();
    let Ok((bytes, coins)) = context.read(|store| (store.bytes_on_disk(), store.stats())).await else {
        return unavailable();
    };
    let mut text = Exposition::new(TextFormat::wanted(&headers));
    write_process(&mut text, &context);
    write_store(&mut text, bytes, coins);
    let written = context.node.call(|core, now| {
        write_chain(&mut text, core);
        write_network(&mut text, core, now);
        text
    });
    let Ok(mut text) = written.await else {
        return unavailable();
    };
    if let Some(miner) = &context.miner {
        let miner = miner.read();
        text.counter("tally_miner_hashes", "Hashes of the node's own miner.", miner.hashes);
        text.gauge("tally_miner_threads", "Threads of the node's own miner.", miner.threads);
    }
    text.into_response()
}

fn write_chain(to: &mut Exposition, core: &Core) {
    let chain = core.node.chain();
    let progress = core.node.sync_progress();
    let counts = &core.counters;
    let tip = chain.tip();
    let is_synchronised = progress.headers == progress.blocks;
    to.gauge("tally_chain_height", "Height of the tip.", progress.blocks);
    to.gauge("tally_header_height", "Height of the best header.", progress.headers);
    to.gauge("tally_in_step", "1 if the tip is the best header.", u8::from(is_synchronised));
    to.gauge("tally_chain_work_hashes", "Work in the chain up to the tip.", tip.work.to_f64());
    let difficulty = difficulty(chain.params(), tip.bits);
    to.gauge("tally_difficulty", "The network's easiest target divided by the tip's.", difficulty);
    to.gauge("tally_tip_time_seconds", "The tip's time, since the Unix epoch.", tip.time);
    to.counter("tally_blocks_connected", "Blocks that joined the active chain.", counts.blocks_connected);
    to.counter("tally_blocks_disconnected", "Blocks that left the active chain.", counts.blocks_disconnected);
    to.counter("tally_blocks_rejected", "Blocks that broke a rule.", counts.blocks_rejected);
    to.counter("tally_reorganisations", "Changes of the tip that disconnected blocks.", counts.reorganisations);
}

fn write_network(to: &mut Exposition, core: &Core, now: Timestamp) {
    let mempool = core.node.mempool();
    to.gauge("tally_mempool_transactions", "Transactions in the mempool.", mempool.len());
    to.gauge("tally_mempool_bytes", "Encoded size of the mempool's transactions.", mempool.bytes());
    to.gauge("tally_mempool_memory_bytes", "Approximate memory of the mempool.", mempool.memory_usage());
    let fees = mempool.total_fees().to_notches();
    to.gauge("tally_mempool_fees_notches", "Sum of the fees in the mempool.", fees);
    let accepted = core.counters.transactions_accepted;
    to.counter("tally_transactions_accepted", "Transactions that entered the mempool.", accepted);
    let (inbound, outbound) = count_peers(core, now);
    let peers: [(&str, &dyn Display); 2] =
        [("{direction=\"inbound\"}", &inbound), ("{direction=\"outbound\"}", &outbound)];
    to.family(MetricKind::Gauge, "tally_peers", "Connected peers, by direction.", &peers);
    let traffic = core.connections.total_traffic();
    to.counter("tally_peer_received_bytes", "Bytes received from peers.", traffic.bytes_received);
    to.counter("tally_peer_sent_bytes", "Bytes sent to peers.", traffic.bytes_sent);
}

fn write_process(to: &mut Exposition, context: &Context) {
    let uptime = context.started.elapsed();
    let started = clock::date().as_millis().saturating_sub(u64::try_from(uptime.as_millis()).unwrap_or(0));
    let labels = format!("{{version=\"{}\",network=\"{}\"}}", env!("CARGO_PKG_VERSION"), quoted(&context.params.name));
    to.family(MetricKind::Info, "tally_build", "Program and network.", &[(&labels, &1)]);
    to.gauge("tally_uptime_seconds", "Time since the node started.", uptime.as_secs_f64());
    let started = started as f64 / 1000.0;
    to.gauge("process_start_time_seconds", "Start time of the process, since the Unix epoch.", started);
    if let Some(bytes) = resident_bytes() {
        to.gauge("process_resident_memory_bytes", "Memory of the process.", bytes);
    }
}

/// The coins are those in the index, which may be slightly behind the tip.
fn write_store(to: &mut Exposition, bytes: u64, coins: CoinStats) {
    to.gauge("tally_store_bytes", "Size of the data directory.", bytes);
    to.gauge("tally_coins", "Unspent coins.", coins.count);
    let value = coins.total.to_notches();
    to.gauge("tally_coin_value_notches", "Sum of all unspent coins.", value);
}

/// Memory of the process; only on Linux.
fn resident_bytes() -> Option<u64> {
    let status = read_text(Path::new("/proc/self/status"), MAX_SMALL_BYTES).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kilobytes.checked_mul(1024)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TextFormat {
    /// Every tool reads this format.
    Text,
    /// The newer format, only for clients that ask for it.
    OpenMetrics,
}

impl TextFormat {
    /// The format that a client prefers. If it prefers none, OpenMetrics, as Prometheus itself does.
    fn wanted(headers: &HeaderMap) -> Self {
        let accept = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
        let (mut open_metrics, mut text) = (0.0, 0.0);
        for range in accept.flat_map(|value| value.split(',')) {
            let mut parts = range.split(';').map(|part| part.trim().to_ascii_lowercase());
            let kind = parts.next().unwrap_or_default();
            let (mut weight, mut version) = (1.0_f32, None);
            for part in parts {
                match part.split_once('=') {
                    Some(("q", value)) => weight = value.parse().unwrap_or(0.0),
                    Some(("version", value)) => version = Some(value.trim_matches('"').to_owned()),
                    _ => {}
                }
            }
            match (kind.as_str(), version.as_deref()) {
                ("application/openmetrics-text", None | Some("1.0.0")) => open_metrics = f32::max(open_metrics, weight),
                ("text/plain", None | Some("0.0.4")) | ("text/*" | "*/*", _) => text = f32::max(text, weight),
                _ => {}
            }
        }
        if open_metrics > 0.0 && open_metrics >= text { Self::OpenMetrics } else { Self::Text }
    }

    fn content_type(self) -> &'static str {
        match self {
            Self::Text => "text/plain; version=0.0.4; charset=utf-8",
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum MetricKind {
    Gauge,
    /// A value that only goes up.
    Counter,
    /// Always 1. The information is in the labels.
    Info,
}

/// A name ends with its unit, if it has one.
const UNITS: [&str; 4] = ["bytes", "hashes", "notches", "seconds"];

/// Writes metrics in the two text formats that Prometheus and others read. The client chooses with `Accept`.
///
/// | | text 0.0.4 | OpenMetrics 1.0 |
/// |---|---|---|
/// | name of a counter's family | the name of its sample, with `_total` | without `_total` |
/// | type of an info | gauge | info |
/// | units | only in names | also on their own line |
/// | end | not marked | `# EOF` |
///
/// <https://prometheus.io/docs/instrumenting/exposition_formats/>,
/// <https://prometheus.io/docs/specs/om/open_metrics_spec/>
struct Exposition {
    format: TextFormat,
    text: String,
}

impl Exposition {
    fn new(format: TextFormat) -> Self {
        Self { format, text: String::new() }
    }

    fn family(&mut self, kind: MetricKind, name: &str, help: &str, samples: &[(&str, &dyn Display)]) {
        let (word, suffix) = match kind {
            MetricKind::Gauge => ("gauge", ""),
            MetricKind::Counter => ("counter", "_total"),
            MetricKind::Info => ("info", "_info"),
        };
        let sample = format!("{name}{suffix}");
        let (family, word) = match self.format {
            TextFormat::OpenMetrics => (name, word),
            TextFormat::Text => (sample.as_str(), if kind == MetricKind::Info { "gauge" } else { word }),
        };
        // Writing to a string does not fail.
        let _ = writeln!(self.text, "# TYPE {family} {word}");
        if let (TextFormat::OpenMetrics, Some(unit)) = (self.format, UNITS.iter().find(|unit| name.ends_with(*unit))) {
            let _ = writeln!(self.text, "# UNIT {family} {unit}");
        }
        let _ = writeln!(self.text, "# HELP {family} {help}");
        for (labels, value) in samples {
            let _ = writeln!(self.text, "{sample}{labels} {value}");
        }
    }

    fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.family(MetricKind::Gauge, name, help, &[("", &value)]);
    }

    fn counter(&mut self, name: &str, help: &str, value: impl Display) {
        self.family(MetricKind::Counter, name, help, &[("", &value)]);
    }
}

impl IntoResponse for Exposition {
    fn into_response(mut self) -> Response {
        if self.format == TextFormat::OpenMetrics {
            self.text.push_str("# EOF\n");
        }
        let headers = [
            (header::CONTENT_TYPE, HeaderValue::from_static(self.format.content_type())),
            (header::VARY, HeaderValue::from_static("Accept")),
        ];
        (headers, self.text).into_response()
    }
}

fn quoted(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

#[derive(Serialize)]
struct Health {
    /// Whether the tip is the best header that the node knows.
    ready: bool,
    height: Height,
    tip: BlockHash,
    headers: Height,
    peers: usize,
}

async fn health(State(context): State<Arc<Context>>) -> Result<(StatusCode, Json<Health>), StatusCode> {
    let health = context.node.call(|core, _| {
        let progress = core.node.sync_progress();
        Health {
            ready: progress.headers == progress.blocks,
            height: progress.blocks,
            tip: core.node.chain().tip().hash,
            headers: progress.headers,
            peers: progress.peers,
        }
    });
    let health = health.await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    let status = if health.ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    Ok((status, Json(health)))
}

#[cfg(test)]
mod tests;
