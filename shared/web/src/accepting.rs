//! Accepts connections while file descriptors are short, without filling the log.

use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use tally_primitives::sync::lock;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

#[cfg(test)]
mod tests;

/// How long to wait when the system has no more file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);

/// How often a failure that lasts is logged.
const REPORT_PAUSE: Duration = Duration::from_secs(60);

/// Accepts the connections of a listener.
#[derive(Debug)]
pub struct Accepting {
    listener: TcpListener,
    /// The name of these clients in the log.
    clients: &'static str,
    reported_at: Mutex<Option<Instant>>,
}

impl Accepting {
    /// `clients` says in the log who connects here, such as "miners".
    pub fn new(listener: TcpListener, clients: &'static str) -> Self {
        Self { listener, clients, reported_at: Mutex::default() }
    }

    /// The listener.
    pub fn listener(&self) -> &TcpListener {
        &self.listener
    }

    /// The next connection. While the system refuses it, it waits in the system's queue.
    pub async fn next(&self) -> (TcpStream, SocketAddr) {
        loop {
            match self.listener.accept().await {
                Ok(accepted) => return accepted,
                Err(error) => {
                    if self.is_report_due(Instant::now()) {
                        tracing::warn!(
                            clients = self.clients,
                            %error,
                            "cannot accept connections, which wait; if too many files are open, raise the limit with ulimit -n, or LimitNOFILE= of systemd"
                        );
                    }
                    sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    fn is_report_due(&self, now: Instant) -> bool {
        let mut reported_at = lock(&self.reported_at);
        let is_due = reported_at.is_none_or(|at| now.duration_since(at) >= REPORT_PAUSE);
        if is_due {
            *reported_at = Some(now);
        }
        is_due
    }
}
