//! Finds the addresses of a URL, for ureq. Its own resolver starts a thread for every call, and panics if it gets none.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::mpsc::channel;
use std::thread::Builder;

use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use ureq::unversioned::transport::time::Duration;

use crate::cookie_scope::address_of_node;
use crate::node_file::NodeFile;

/// Uses a thread only to limit the wait for a name server.
#[derive(Debug, Default)]
pub(super) struct HostResolver {
    /// The data directory of the node whose cookie the client may send.
    pub(super) own_node: Option<PathBuf>,
}

impl Resolver for HostResolver {
    fn resolve(&self, uri: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        // `localhost` has two addresses, and another server may have the node's port at one of them.
        let node = self.own_node.as_deref().and_then(NodeFile::read);
        if let Some(address) = node.and_then(|node| address_of_node(&uri.to_string(), &node)) {
            let mut addresses = self.empty();
            addresses.push(address);
            return Ok(addresses);
        }

        // Without a timeout, ureq starts no thread.
        let unlimited = NextTimeout { after: Duration::NotHappening, ..timeout };
        let resolve = move |uri: &Uri, config: &Config| DefaultResolver::default().resolve(uri, config, unlimited);
        if uri.authority().is_some_and(|server| server.as_str().parse::<SocketAddr>().is_ok()) {
            return resolve(uri, config);
        }

        let (sender, found) = channel();
        let own_uri = uri.clone();
        let own_config = config.clone();
        match Builder::new().spawn(move || drop(sender.send(resolve(&own_uri, &own_config)))) {
            Ok(_) => found.recv_timeout(*timeout.after).unwrap_or(Err(Error::Timeout(timeout.reason))),
            Err(_) => resolve(uri, config),
        }
    }
}
