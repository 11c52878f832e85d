//! Connections to peers through a SOCKS5 proxy, such as Tor's.
//!
//! The proxy gets names as they are and looks them up itself. Inside the node a *stand-in* takes the place of the unknown
//! IP address.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use tally_primitives::sync::lock;
use tally_process::proxy::{PATIENCE, ProxyAddress, ProxyError};
use tally_wire::stand_in::{is_stand_in, stand_in};
use tokio::net::TcpStream;

/// How long the proxy may take for a peer whose address is known. The node's core waits 15 seconds.
const ADDRESS_PATIENCE: Duration = Duration::from_secs(14);

#[derive(Debug)]
pub struct Proxy {
    address: ProxyAddress,
    hosts: Mutex<BTreeMap<SocketAddr, Host>>,
    /// Why the proxy itself is of no use, if the log says so.
    trouble: Mutex<Option<Discriminant<ProxyError>>>,
}

/// The host that a stand-in stands for.
#[derive(Debug)]
struct Host {
    name: String,
    /// What the log says about the calls. `None` if only other peers have named this host: there are many of those.
    shown: Option<Progress>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Progress {
    #[default]
    Nothing,
    Calling,
    Failed,
    Reached,
}

#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("the peer's name is not known any more")]
    Forgotten,
}

impl Proxy {
    pub fn new(address: ProxyAddress) -> Self {
        Self { address, hosts: Mutex::default(), trouble: Mutex::default() }
    }

    pub fn address(&self) -> &ProxyAddress {
        &self.address
    }

    /// The address by which the node knows the peer at this host and port. If `is_wanted`, a person named it, and the
    /// log says how the calls go.
    pub fn stand_in(&self, host: &str, port: u16, is_wanted: bool) -> SocketAddr {
        let address = stand_in(host, port);
        let mut hosts = lock(&self.hosts);
        let known = hosts.entry(address).or_insert_with(|| Host { name: host.to_owned(), shown: None });
        if is_wanted {
            known.shown.get_or_insert_default();
        }
        address
    }

    /// Host and port, if this is a stand-in.
    pub fn name_of(&self, address: SocketAddr) -> Option<String> {
        lock(&self.hosts).get(&address).map(|host| format!("{}:{}", host.name, address.port()))
    }

    pub async fn connect(&self, address: SocketAddr) -> Result<TcpStream, DialError> {
        let (target, patience) = match self.name_of(address) {
            Some(name) => (name, PATIENCE),
            None if is_stand_in(address.ip()) => return Err(DialError::Forgotten),
            None => (address.to_string(), ADDRESS_PATIENCE),
        };
        let hint = if target.contains(".onion:") { "; at first, Tor may need two minutes for this" } else { "" };
        self.report(address, Progress::Calling, &format!("calling {target} through the proxy{hint}"));
        let connected = self.address.connect(&target, patience).await;
        match &connected {
            Err(error) if error.is_general() => self.report_trouble(Some(error)),
            Err(error) => {
                self.report_trouble(None);
                self.report(address, Progress::Failed, &format!("cannot reach {target}, and will try again: {error}"));
            }
            Ok(_) => {
                self.report_trouble(None);
                self.report(address, Progress::Reached, &format!("the proxy has reached {target}"));
            }
        }
        Ok(connected?)
    }

    /// Logs how the calls to a host go, if that has changed.
    fn report(&self, address: SocketAddr, progress: Progress, text: &str) {
        let mut hosts = lock(&self.hosts);
        let Some(shown) = hosts.get_mut(&address).and_then(|host| host.shown.as_mut()) else { return };
        let is_next_try = progress == Progress::Calling && *shown != Progress::Nothing;
        if *shown != progress && !is_next_try {
            *shown = progress;
            tracing::info!("{text}");
        }
    }

    /// Logs once why no peer can be called, and when the proxy works again.
    fn report_trouble(&self, error: Option<&ProxyError>) {
        let trouble = error.map(discriminant);
        if std::mem::replace(&mut *lock(&self.trouble), trouble) == trouble {
            return;
        }
        match error {
            Some(error) => tracing::warn!("no peer can be called: {error}"),
            None => tracing::info!("the proxy {} answers again", self.address.place()),
        }
    }
}
