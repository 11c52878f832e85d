//! A Tor onion service that leads to this node (`--onion`).
//!
//! The node asks Tor for it at the control port ([`control`]). The service lasts as long as that connection. Its key is
//! kept in the data directory, so the node has the same address after a restart. The identity that the service
//! shows is already stored by then ([`crate::network::identity`]).

mod control;

use std::mem::discriminant;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_node_store::directory::ONION_KEY_FILE;
use tally_process::server::ServerAddress;
use tally_wire::onion::OnionAddress;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::machine;
use crate::network::Transport;
use crate::network::identity::{KeyFile, TorHost};
use control::Control;

/// The pause before another try, which doubles each time.
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// What Tor calls the kind of key behind addresses of version 3.
const KEY_KIND: &str = "ED25519-V3";

#[derive(Debug, thiserror::Error)]
pub enum OnionError {
    #[error("{0}; does Tor run, with ControlPort in its torrc?")]
    Connection(#[from] std::io::Error),
    #[error("Tor does not answer")]
    Silent,
    #[error("Tor answers: {answer}")]
    Refused { answer: String },
    #[error("Tor wants a password: give --tor-password, or set CookieAuthentication 1 in its torrc")]
    WantsPassword,
    #[error(
        "cannot read Tor's cookie {path}: {source}; is this user in Tor's group, and CookieAuthFileGroupReadable 1? If Tor runs elsewhere, give it a HashedControlPassword, and the node --tor-password"
    )]
    Cookie { path: String, source: std::io::Error },
    #[error("the program at the control port wants {path} for a cookie, but that is none: it needs 32 bytes")]
    NoCookie { path: String },
    #[error("the program at the control port does not know its own cookie: is it Tor?")]
    Stranger,
    #[error(
        "Tor runs on another machine or in another container, where nobody can connect to {listen}: add --listen {reachable}, or name another way with --onion-target"
    )]
    OutOfReach { listen: SocketAddr, reachable: SocketAddr },
    #[error("{reason}")]
    Key { reason: String },
    #[error("a new onion address needs an identity of its own: restart the node")]
    NoIdentity,
}

/// Tor's control port, as the configuration describes it.
#[derive(Clone, Debug)]
pub struct TorControl {
    /// `HOST:PORT`. A name is looked up with each connection.
    pub address: String,
    pub password: Option<String>,
    /// Where Tor reaches the node, if the operator has said it.
    pub target: Option<ServerAddress>,
}

pub struct OnionConfig {
    pub control: TorControl,
    /// The service's key is kept here.
    pub data_dir: PathBuf,
    /// The port of the service.
    pub port: u16,
    /// Where the node accepts peers.
    pub listen: SocketAddr,
    /// False for a service that keeps `node.key`, which peers without Tor may have pinned too.
    pub has_own_identity: bool,
}

/// Keeps the onion service open until the node ends. Tor may start later than the node, or start again. The log names
/// each state once.
pub async fn keep_open(config: OnionConfig, node: NodeHandle, transport: Transport) {
    let (control, port) = (&config.control.address, config.port);
    let (mut trouble, mut pause) = (None, MIN_PAUSE);
    loop {
        match open(&config, &transport).await {
            Ok((mut connection, address)) => {
                (trouble, pause) = (None, MIN_PAUSE);
                tracing::info!(
                    "peers can call this node through Tor at {address}:{port}, the first time after a minute or two"
                );
                if node.call(move |core, now| core.node.set_onion(now, address, port)).await.is_err() {
                    return;
                }
                tokio::select! {
                    () = connection.ended() => tracing::warn!("Tor has disconnected: the node asks again for its onion service"),
                    () = node.ended() => return,
                }
            }
            Err(error) if trouble.replace(discriminant(&error)) != Some(discriminant(&error)) => {
                tracing::warn!(control, "peers cannot reach this node through Tor, until this changes: {error}");
            }
            Err(error) => tracing::debug!(control, %error, "still no onion service"),
        }
        tokio::select! {
            () = sleep(pause) => pause = MAX_PAUSE.min(pause * 2),
            () = node.ended() => return,
        }
    }
}

async fn open(config: &OnionConfig, transport: &Transport) -> Result<(Control, OnionAddress), OnionError> {
    let mut control = Control::connect(&config.control.address).await?;
    let target = match &config.control.target {
        Some(target) => target.place(config.listen.port()),
        None => {
            let (ours, theirs) = (control.stream().local_addr()?, control.stream().peer_addr()?);
            target(config.listen, ours.ip(), theirs.ip())?.to_string()
        }
    };
    control.log_in(config.control.password.as_deref()).await?;
    if config.has_own_identity {
        let address = control.stream().peer_addr()?.ip();
        transport.reserve_identity_for(TorHost { address, is_translated: config.control.target.is_some() });
    }

    let known = read_key(&config.data_dir)?;
    // The operator has removed files while the node runs. A new address would show `node.key`, now or after a restart.
    if known.is_none() && KeyFile::Onion.is_missing(&config.data_dir) {
        return Err(OnionError::NoIdentity);
    }

    let key = known.clone().unwrap_or_else(|| format!("NEW:{KEY_KIND}"));
    let answer = control.ask(&format!("ADD_ONION {key} Port={},{target}", config.port)).await?;
    let part = |name: &str| answer.iter().find_map(|line| line.strip_prefix(name));
    if let (None, Some(key)) = (known, part("PrivateKey=")) {
        machine::write_checked(&config.data_dir, ONION_KEY_FILE, &format!("{key}\n"))
            .map_err(|error| OnionError::Key { reason: error.message })?;
    }
    let name = part("ServiceID=").map(|id| format!("{id}.onion")).unwrap_or_default();
    let address = name.parse().map_err(|_| OnionError::Refused { answer: answer.join(" ") })?;
    Ok((control, address))
}

/// Where Tor reaches this node, which listens at `listen`. `ours` and `theirs` are the ends of the connection to Tor.
fn target(listen: SocketAddr, ours: IpAddr, theirs: IpAddr) -> Result<SocketAddr, OnionError> {
    let is_same_machine = theirs.is_loopback() || ours == theirs;
    let at = |ip| SocketAddr::new(ip, listen.port());
    match listen.ip() {
        ip if ip.is_unspecified() && is_same_machine => Ok(at(Ipv4Addr::LOCALHOST.into())),
        ip if ip.is_unspecified() => Ok(at(ours)),
        ip if ip.is_loopback() && !is_same_machine => Err(OnionError::OutOfReach { listen, reachable: at(ours) }),
        _ => Ok(listen),
    }
}

/// The key of the service: its kind and 64 bytes in base64, as Tor writes them. `None` before the first start.
fn read_key(directory: &Path) -> Result<Option<String>, OnionError> {
    let is_key = |text: &str| text.starts_with(KEY_KIND) && text.trim_end().bytes().all(|byte| byte.is_ascii_graphic());
    let wrong = |reason: String| {
        let path = directory.join(ONION_KEY_FILE);
        OnionError::Key { reason: format!("{}: {reason}; remove it to get a new address", path.display()) }
    };
    match machine::read_checked(directory, ONION_KEY_FILE, &is_key) {
        Ok(Some(text)) if is_key(&text) => Ok(Some(text.trim_end().to_owned())),
        Ok(_) => Err(wrong("it has no key in it".to_owned())),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(wrong(error.to_string())),
    }
}

#[cfg(test)]
mod tests;
