//! Finds the addresses of a URL, for ureq. Its own resolver starts a thread for every call, and panics if it gets none.

use std::net::SocketAddr;
use std::sync::mpsc::channel;
use std::thread::Builder;

use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use ureq::unversioned::transport::time::Duration;

/// Uses a thread only to limit the wait for a name server.
#[derive(Debug)]
pub(super) struct HostResolver;

impl Resolver for HostResolver {
    fn resolve(&self, uri: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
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
