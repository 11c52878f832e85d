//! The class whose phones have joined the network (`testnet up --class`). This is the only module that imports the
//! course: without a [`Class`], the rest of the control room is complete.

mod controls;

use std::sync::Arc;

use axum::Router;
use tally_class::ClassBridge;
pub(crate) use tally_class::ClassPlan;
use tally_class::bridge::MAX_PHONES;
use tally_class_core::Command;
use tally_net::files::Error;
use tally_net::owner::Status;
use tally_net::testnet::Testnet;

use crate::hub::Hub;

/// The connections that a class adds to those of the server. A phone has two while it loads the page.
pub(crate) const CONNECTIONS: usize = 2 * MAX_PHONES;

/// A handle to the class. Its clones refer to the same one.
#[derive(Clone)]
pub(crate) struct Class {
    bridge: Arc<ClassBridge>,
    net: Arc<Testnet>,
    hub: Arc<Hub>,
}

impl Class {
    pub fn open(plan: ClassPlan, net: &Arc<Testnet>, hub: &Arc<Hub>) -> Result<Class, Error> {
        let bridge = ClassBridge::open(plan, hub.clock, &net.layout)?;
        Ok(Class { bridge, net: Arc::clone(net), hub: Arc::clone(hub) })
    }

    /// The phones' page and their sockets.
    pub fn routes(&self) -> Router {
        tally_class::routes(Arc::clone(&self.bridge))
    }

    /// Drives the class and shows it on the page, until the future is dropped.
    pub async fn run(self) {
        if let Some(relay) = self.bridge.plan.relay.clone() {
            tokio::spawn(tally_class::link::keep(Arc::clone(&self.bridge), relay));
        }

        self.bridge.run(|change| self.hub.with(change)).await;
    }

    /// Where phones join. `None` until a relay has accepted the class.
    pub fn address(&self) -> Option<String> {
        self.bridge.was_open().then(|| self.bridge.address())
    }

    /// Without their program, phones can only vote.
    pub fn phones_can_run_nodes(&self) -> bool {
        self.bridge.program.is_some()
    }

    /// Sets the address at which phones reach the control room's server.
    pub fn set_server_address(&self, address: &str) {
        self.bridge.set_address(address);
    }

    /// Tells the phones the nodes, the people, and the date, which blocks on demand move forward.
    pub fn follow(&self, status: &Status) {
        self.bridge.set_network(&status.processes.nodes, &status.people);
        self.bridge.command(Command::DateAhead(u64::from(status.desired.ahead_seconds) * 1_000));
    }

    /// Makes the phones mine at this share of their hash rates.
    pub fn set_speed(&self, speed: f64) {
        self.bridge.set_speed(speed);
    }
}
