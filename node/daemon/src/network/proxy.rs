//! Connections to peers through a SOCKS5 proxy, such as Tor's.
//!
//! The proxy gets names as they are and looks them up itself.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};
use std::sync::Mutex;
use std::time::Duration;

use tally_primitives::sync::lock;
use tally_process::proxy::{PATIENCE, ProxyAddress, ProxyError};
use tally_wire::peer_address::Target;
use tokio::net::TcpStream;

/// How long the proxy may take for a peer whose address is known. The node's core waits 15 seconds.
const ADDRESS_PATIENCE: Duration = Duration::from_secs(14);

#[derive(Debug)]
pub struct Proxy {
    address: ProxyAddress,
    /// What the log last said about each name.
    shown: Mutex<BTreeMap<Target, Progress>>,
    /// Why the proxy itself is of no use, if the log says so.
    trouble: Mutex<Option<Discriminant<ProxyError>>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Progress {
    #[default]
    Nothing,
    Calling,
    Failed,
    Reached,
}

impl Proxy {
    pub fn new(address: ProxyAddress) -> Self {
        Self { address, shown: Mutex::default(), trouble: Mutex::default() }
    }

    pub fn address(&self) -> &ProxyAddress {
        &self.address
    }

    /// The log says how attempts to reach a name go, unless it `is_rumour`.
    pub async fn connect(&self, target: &Target, is_rumour: bool) -> Result<TcpStream, ProxyError> {
        let report = |progress, text: String| {
            if target.ip().is_none() && !is_rumour {
                self.report(target, progress, &text);
            }
        };
        let hint = if let Target::Onion(..) = target { "; at first, Tor may need two minutes for this" } else { "" };
        report(Progress::Calling, format!("connecting to {target} through the proxy{hint}"));
        let patience = if target.ip().is_some() { ADDRESS_PATIENCE } else { PATIENCE };
        let connected = self.address.connect(&target.to_string(), patience).await;
        self.report_trouble(connected.as_ref().err().filter(|error| error.is_general()));
        match &connected {
            Err(error) if error.is_general() => {}
            Err(error) => report(Progress::Failed, format!("cannot reach {target}, and will try again: {error}")),
            Ok(_) => report(Progress::Reached, format!("the proxy has reached {target}")),
        }
        connected
    }

    /// Logs how the attempts go, if that has changed.
    fn report(&self, target: &Target, progress: Progress, text: &str) {
        let mut shown = lock(&self.shown);
        let shown = shown.entry(target.clone()).or_default();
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
            Some(error) => tracing::warn!("no peer can be reached: {error}"),
            None => tracing::info!("the proxy {} answers again", self.address.place()),
        }
    }
}
