//! Opens the control room of `testnet up`, keeps it up to date, and closes it.

use std::net::SocketAddr;
use std::sync::Arc;

use tally_net::files::{self, Error, Layout};
use tally_net::network::rules;
use tally_net::owner::Status;
use tally_net::testnet::Testnet;
use tally_process::threads;
use tally_rpc::client::Auth;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::NetworkState;
use tally_tls::certificate::CertificateFiles;
use tally_tls::server::ServerCertificate;
use tally_ui::model::NetworkView;
use tally_ui::view_model::Setup;
use tally_web::site::SiteUrl;

use crate::access::{self, ControlFile};
use crate::class::{Class, ClassPlan};
use crate::controls::Controls;
use crate::hub::{Hub, wallet_views};
use crate::money::Money;
use crate::observe::observe;
use crate::server::Server;

/// An open control room. Dropping it closes it.
pub struct ControlRoom {
    controls: Arc<Controls>,
    file: ControlFile,
    server: Option<Server>,
}

/// How a control room is open to others.
#[derive(Clone, Debug, Default)]
pub struct Opening {
    /// Whether visitors need a token.
    pub is_closed: bool,
    /// With a certificate, it speaks TLS.
    pub certificate: Option<CertificateFiles>,
    /// Where others open it, if the user has named that.
    pub public: Option<SiteUrl>,
    /// The class whose phones may join.
    pub class: Option<ClassPlan>,
}

impl ControlRoom {
    /// Starts to observe the nodes, and serves the page.
    pub fn open(address: SocketAddr, opening: Opening, net: &Arc<Testnet>) -> Result<ControlRoom, Error> {
        let Opening { is_closed, certificate, public, class } = opening;
        let Testnet { layout, programs, settings, .. } = &**net;

        let dir = layout.clone();
        let hub = Hub::new(setup(layout, &net.status())?, move |node| Auth::CookieFile(dir.cookie(node)));
        hub.set_layout(layout);
        let class = class.map(|plan| Class::open(plan, net, &hub)).transpose()?;
        let controls = Controls::new(net, &hub, class);
        controls.show_events();

        let token = access::lasting_token(layout)?;
        let certificate = certificate.map(|files| access::open_certificate(files, layout)).transpose()?;
        let fingerprint = certificate.as_ref().map(ServerCertificate::fingerprint);
        let server = Server::start(address, &controls, &token, is_closed, certificate, public.clone())?;

        let public = public.map(|url| url.to_string());
        let file = ControlFile { web: server.url().to_owned(), token, certificate: fingerprint, public };
        if let Some(class) = &controls.class {
            class.set_server_address(&file.for_others());
        }
        file.save(layout)?;
        let room = ControlRoom { controls, file, server: Some(server) };

        observe(&hub, settings.nodes.into(), &net.news_flag());
        let money = Money::new(hub, layout.clone(), programs.wallet.clone(), rules::load(layout)?);
        threads::spawn("balances", move || money.follow()).map_err(Error::system("start a thread"))?;
        Ok(room)
    }

    pub fn page(&self) -> String {
        self.file.page()
    }

    pub fn has_class(&self) -> bool {
        self.controls.class.is_some()
    }

    /// Where phones join, and whether they can run a node. `None` until a relay has accepted the class.
    pub fn class(&self) -> Option<(String, bool)> {
        let class = self.controls.class.as_ref()?;
        Some((class.address()?, class.phones_can_run_nodes()))
    }

    /// Whether a page, a program or a class uses the room.
    pub fn is_in_use(&self) -> bool {
        self.controls.hub.is_in_use() || self.has_class()
    }

    pub fn show_state(&self, state: &NetworkState) {
        self.controls.hub.with(|model, _| model.set_condition(state.sentences()));
    }

    /// One line for each payment and reorg since the last call.
    pub fn journal(&self) -> Vec<String> {
        self.controls.hub.journal()
    }

    /// Looks after the page and the attack. Returns a message for the user, if there is one. Call it often.
    pub fn tick(&self) -> Option<String> {
        let controls = &self.controls;
        controls.show_events();

        let rush_hour_end = || controls.rush_hour.take_end().then(|| LocalizedMessage::plain("done.no-crowd"));
        let said = controls.check_attack().or_else(rush_hour_end)?;
        let text = said.to_string();
        controls.hub.with(|model, _| model.say(said));
        Some(text)
    }
}

impl Drop for ControlRoom {
    fn drop(&mut self) {
        let Controls { hub, attack, net, .. } = &*self.controls;
        hub.close();
        self.server.take();
        attack.close(&net.layout);
        if !net.layout.is_gone() {
            // If this fails, the next `up` overwrites the file.
            let _ = files::remove_if_there(&net.layout.control());
        }
    }
}

fn setup(layout: &Layout, status: &Status) -> Result<Setup, Error> {
    let params = rules::load(layout)?;
    Ok(Setup {
        network: NetworkView {
            name: params.name.clone(),
            spacing_seconds: params.spacing_seconds,
            genesis: params.genesis_hash(),
            watched: false,
            can_upgrade: !params.deployments.is_empty(),
        },
        names: status.processes.nodes.iter().map(|node| node.name.clone()).collect(),
        links: status.desired.links.keys().copied().collect(),
        wallets: wallet_views(&status.people, status.processes.nodes.len()),
    })
}
