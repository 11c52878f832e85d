//! The class that a testnet hosts, and the port at which its phones find the page.

use std::net::{Ipv4Addr, SocketAddr};

use tally_net::files::Error;
use tally_net::network::rules;
use tally_net::testnet::Testnet;

use crate::bridge::ClassPlan;

/// Phones remember their seats by the address of the page, so it should be the same next week.
const USUAL_PORT: u16 = 8080;

impl ClassPlan {
    /// A class whose phones together mine at the hash rate for which the network was made.
    pub fn for_testnet(net: &Testnet, name: String, relay: Option<String>) -> Result<ClassPlan, Error> {
        Ok(ClassPlan {
            name,
            params: rules::load(&net.layout)?,
            people: net.status().people,
            nodes: net.settings.nodes.into(),
            hashes_per_second: net.settings.made_for_hashrate,
            relay,
        })
    }

    /// Where this machine should serve the phones' page. `None` if the phones connect to a relay instead.
    pub fn usual_address(&self) -> Option<SocketAddr> {
        self.relay.is_none().then(|| SocketAddr::from((Ipv4Addr::UNSPECIFIED, USUAL_PORT)))
    }
}
