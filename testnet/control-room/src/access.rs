//! How the user reaches the control room: by its address and a token, which `control.json` holds for subcommands. Only
//! its owner can read it. `room.json` has the same content and stays when the room closes: the next room opens at the
//! same address with the same token, so a page that is still open finds it again.

use std::env;
use std::fmt::Display;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::process::{Command, Stdio};
use std::time::Duration;

use axum::http::HeaderMap;
use maud::{DOCTYPE, html};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use subtle::ConstantTimeEq;
use tally_net::attack::Pace;
use tally_net::files::holder::Holder;
use tally_net::files::{self, Error, Kind, Layout};
use tally_net::network::saved::restore;
use tally_net::testnet::Outcome;
use tally_net::web::{TOKEN_BYTES, new_token};
use tally_primitives::hash::Fingerprint;
use tally_process::failure::Failure;
use tally_process::system::{CommandExt, OPENER};
use tally_process::threads;
use tally_rpc::client;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::controls::Action;
use tally_tls::certificate::CertificateFiles;
use tally_tls::client::Trust;
use tally_tls::first_contact::FirstContact;
use tally_tls::server::ServerCertificate;
use tally_ui::model::Snapshot;
use tally_web::page::STYLESHEET;

pub const TOKEN_HEADER: &str = "x-tally-token";

/// The name on the room's pages.
pub(crate) const SITE: &str = "Tallystick testnet";

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlFile {
    /// The URL, without the token.
    pub web: String,
    /// In hex.
    pub token: String,
    /// The certificate that the page's server shows, if it speaks TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Fingerprint>,
    /// Where others open the page, if the user has named that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public: Option<String>,
}

/// The certificate of the control room. When it is renewed, the subcommands learn it from the file.
pub fn open_certificate(files: CertificateFiles, layout: &Layout) -> Result<ServerCertificate, Error> {
    let layout = layout.clone();
    Ok(ServerCertificate::open(files)?.when_renewed(move |fingerprint| {
        if let Ok(Some(file)) = ControlFile::load(&layout) {
            // If this fails, the subcommands say that the certificate is unknown.
            let _ = ControlFile { certificate: Some(fingerprint), ..file }.save(&layout);
        }
    }))
}

impl ControlFile {
    /// `None` if there is no control room.
    pub fn load(layout: &Layout) -> Result<Option<ControlFile>, Error> {
        files::load_json(layout, &layout.control())
    }

    /// The file of the last control room; `None` if there was none, or if the file is damaged: then the next room gets
    /// a new address and a new token.
    fn last(layout: &Layout) -> Option<ControlFile> {
        files::load_json(layout, &layout.room()).ok().flatten()
    }

    pub fn save(&self, layout: &Layout) -> Result<(), Error> {
        let text = files::json(self)?;
        files::replace_private(&layout.room(), &text)?;
        files::replace_private(&layout.control(), &text)
    }

    /// The last address of the control room, if only this machine can reach it. An address that others can reach must
    /// be chosen at every start.
    pub fn last_address(layout: &Layout) -> Option<SocketAddr> {
        let address: SocketAddr = ControlFile::last(layout)?.web.split_once("://")?.1.parse().ok()?;
        address.ip().is_loopback().then_some(address)
    }

    /// The page's address for others.
    pub fn for_others(&self) -> String {
        self.public.clone().unwrap_or_else(|| for_others(&self.web))
    }

    /// The page's address with the token in its fragment: browsers never send that part to a server.
    pub fn page(&self) -> String {
        format!("{}/#token={}", at(&self.web, IpAddr::V4(Ipv4Addr::LOCALHOST)), self.token)
    }
}

/// The host name under which GitHub Codespaces forwards this port, if the environment is that of a codespace.
pub(crate) fn codespace_host(port: u16, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let name = variable("CODESPACE_NAME")?;
    let domain = variable("GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN")?;
    Some(format!("{name}-{port}.{domain}"))
}

/// The address of a server for other machines.
pub fn for_others(server: &str) -> String {
    at(server, own_address().unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)))
}

/// The address of a server. If it accepts calls at all addresses of this machine, nobody can call that one, and `ip`
/// takes its place.
fn at(server: &str, ip: IpAddr) -> String {
    let (scheme, place) = server.split_once("://").unwrap_or(("http", server));
    match place.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_unspecified() => format!("{scheme}://{}", SocketAddr::new(ip, address.port())),
        _ => server.to_owned(),
    }
}

/// The address from which this machine would send to others. Nothing is sent.
fn own_address() -> Option<IpAddr> {
    /// An address for examples, which is nobody's.
    const ANYBODY: (&str, u16) = ("192.0.2.1", 9);
    let socket = UdpSocket::bind(("0.0.0.0", 0)).ok()?;
    socket.connect(ANYBODY).ok()?;
    socket.local_addr().ok().map(|address| address.ip())
}

/// The token of the last control room, or a new one.
pub fn lasting_token(layout: &Layout) -> Result<String, Error> {
    let is_whole =
        |token: &String| token.len() == 2 * TOKEN_BYTES && token.bytes().all(|byte| byte.is_ascii_hexdigit());
    ControlFile::last(layout).map(|last| last.token).filter(is_whole).map_or_else(new_token, Ok)
}

/// Whether a token is the right one. Always compares all of it: the time must not tell how many characters were right.
pub fn same_token(given: &str, right: &str) -> bool {
    given.as_bytes().ct_eq(right.as_bytes()).into()
}

pub(crate) fn has_token(headers: &HeaderMap, token: &str) -> bool {
    let given = headers.get(TOKEN_HEADER).and_then(|value| value.to_str().ok());
    given.is_some_and(|given| same_token(given, token))
}

/// For a whole request that only asks.
const LIMIT: Duration = Duration::from_secs(150);

/// A control takes as long as it makes progress, such as a node that opens an old chain. This only ends the wait for an
/// `up` that hangs.
pub(crate) const CONTROL_LIMIT: Duration = Duration::from_secs(3_600);

/// An attack reports again if this time passes. Until then it cannot react to Ctrl-C.
const REPORT_LIMIT: Duration = Duration::from_secs(5);

/// Sends a request to the `up` that uses the directory, and returns its answer or its refusal.
pub fn ask(layout: &Layout, action: &Action) -> Result<Answer, Error> {
    Ok(ask_with_warning(layout, action)?.answer)
}

/// The same for a caller that shows warnings.
pub fn ask_with_warning(layout: &Layout, action: &Action) -> Result<Outcome, Error> {
    #[derive(Deserialize)]
    struct Reply {
        warning: Option<String>,
        #[serde(flatten)]
        answer: Answer,
    }

    match Client::of(layout)?.post("/api/control", action, CONTROL_LIMIT) {
        Ok(Reply { warning, answer }) => Ok(Outcome { answer, warning }),
        Err(Error::NoAnswer { .. }) if action.pays() => Err(Error::maybe_sent("`testnet up` has not answered")),
        Err(error) => Err(error),
    }
}

/// Makes that `up` go back to a saved network.
pub fn restore(layout: &Layout, request: &restore::Request) -> Result<restore::Reply, Error> {
    Client::of(layout)?.post("/api/restore", request, CONTROL_LIMIT)
}

/// Makes the `up` that uses the directory save its network as [`Layout::saved`].
pub fn save(layout: &Layout) -> Result<(), Error> {
    Client::of(layout)?.post::<Value>("/api/save", &(), CONTROL_LIMIT).map(drop)
}

/// The control room's answer to the report of an attack.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct AttackReply {
    #[serde(flatten)]
    pub pace: Pace,
    /// Whether the user has asked to stop the attack.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_stop: bool,
}

/// Keeps its connection open between requests.
pub struct Client {
    layout: Layout,
    file: ControlFile,
    agent: ureq::Agent,
}

impl Client {
    pub fn of(layout: &Layout) -> Result<Client, Error> {
        let file = of_running(layout)?;
        Ok(Client { layout: layout.clone(), agent: agent(layout, &file), file })
    }

    pub fn report_attack(&self, state: Option<&AttackState>) -> Result<AttackReply, Error> {
        self.post("/api/attack", &state, REPORT_LIMIT)
    }

    /// Whether a request that changes nothing gets no answer in this time. A refusal is an answer too.
    pub fn is_silent_for(&self, limit: Duration) -> bool {
        let request = self.agent.head(format!("{}{STYLESHEET}", self.file.web)).header(TOKEN_HEADER, &self.file.token);
        matches!(request.config().timeout_global(Some(limit)).build().call(), Err(ureq::Error::Timeout(_)))
    }

    fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize, limit: Duration) -> Result<T, Error> {
        let url = format!("{}{path}", self.file.web);
        let request = self.agent.post(&url).header(TOKEN_HEADER, &self.file.token);
        let request = request.config().timeout_global(Some(limit)).build();
        let mut response = request.send_json(body).map_err(|error| self.explain_silence(&error))?;
        let bytes = response.body_mut().read_to_vec().map_err(|error| self.explain_silence(&error))?;

        let status = response.status();
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(|error| unreadable(&url, &error));
        }
        let answer: Value = serde_json::from_slice(&bytes).map_err(|error| unreadable(&url, &error))?;
        let text = |name: &str| answer[name].as_str().map(str::to_owned);

        let kind = Kind::named(answer["kind"].as_str(), answer["code"].as_i64());
        let message = text("error").unwrap_or_else(|| format!("{url} answers with {status}"));
        Err(Error::Refused(Failure::new(kind, message, text("hint")).with_facts(answer["facts"].clone())))
    }

    /// Only a refused connection proves that a request has not arrived.
    fn explain_silence(&self, error: &ureq::Error) -> Error {
        match error {
            ureq::Error::Io(error) if error.kind() == ErrorKind::ConnectionRefused => self.layout.not_running(),
            _ => Error::NoAnswer { dir: self.layout.dir().to_owned() },
        }
    }
}

/// What the control room of the `up` that uses the directory knows now.
pub fn look(layout: &Layout) -> Result<Snapshot, Error> {
    let file = of_running(layout)?;
    let url = format!("{}/api/state", file.web);
    let mut response =
        agent(layout, &file).get(&url).header(TOKEN_HEADER, &file.token).call().map_err(|_| layout.not_running())?;
    response.body_mut().read_json().map_err(|error| unreadable(&url, &error))
}

/// The control room of a network that runs.
pub fn of_running(layout: &Layout) -> Result<ControlFile, Error> {
    layout.require_running()?;

    // An `up` names its options only while its room is open. A program that uses the library has no holder.
    let is_ready = Holder::load(layout).map_or(layout.state().exists(), |holder| holder.options.is_some());
    let dir = layout.dir().to_owned();
    ControlFile::load(layout)?.ok_or(if is_ready { Error::NoControls { dir } } else { Error::Busy { dir } })
}

fn agent(layout: &Layout, file: &ControlFile) -> ureq::Agent {
    let config = ureq::Agent::config_builder()
        // The token must not leave this machine by way of a proxy.
        .proxy(None)
        .http_status_as_error(false)
        .max_redirects(0)
        .timeout_global(Some(LIMIT))
        .build();
    let layout = layout.clone();
    let own = Box::new(move || ControlFile::load(&layout).ok()??.certificate);
    client::agent(
        config,
        Trust { server: file.web.clone(), known: None, own, first_contact: FirstContact::Refuse },
        None,
    )
}

fn unreadable(url: &str, error: &dyn Display) -> Error {
    Error::new(Kind::ProgramFailed, format!("cannot read the answer of {url}: {error}"))
}

/// Opens a page in the browser that `BROWSER` names, or in the usual one. The page's address contains a token, and
/// other users can read command lines. So the browser gets a file, which only its owner can read and which leads to the
/// page.
pub fn open_in_browser(layout: &Layout, page: &str) -> Result<(), Error> {
    let entrance = layout.entrance();
    files::replace_private(&entrance, &leads_to(page))?;
    let program = env::var_os("BROWSER").filter(|browser| !browser.is_empty()).unwrap_or_else(|| OPENER.into());
    let mut command = Command::new(&program);
    command.arg(&entrance).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // So that Ctrl-C stops the network but not the browser.
    command.process_group(0);
    let mut browser =
        command.spawn().map_err(threads::explain).map_err(|source| Error::Start { path: program.into(), source })?;
    // Wait for its end, only because a process that nobody waits for stays in the system's list as a zombie.
    let _ = threads::spawn("browser", move || browser.wait());
    Ok(())
}

fn leads_to(page: &str) -> String {
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="refresh" content={ "0; url=" (page) };
                title { "Tallystick" }
            }
            body { a href=(page) { "The control room" } }
        }
    };
    markup.into_string()
}

#[cfg(test)]
mod tests;
