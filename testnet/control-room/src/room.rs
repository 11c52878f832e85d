//! Opens the control room of `testnet up`, keeps it up to date, and closes it.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tally_net::files::{self, Error, Layout};
use tally_net::network::{Person, Settings, State, people, rules};
use tally_net::testnet::{Survey, Testnet};
use tally_process::threads;
use tally_rpc::client::Auth;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::NetworkState;
use tally_testnet_core::topology::Link;
use tally_tls::certificate::CertificateFiles;
use tally_tls::server::ServerCertificate;
use tally_ui::model::NetworkView;
use tally_ui::view_model::Setup;
use tally_web::site::SiteUrl;

use crate::access::{self, ControlFile};
use crate::attack::AttackProcess;
use crate::bump::Bumper;
use crate::class::{Class, ClassPlan};
use crate::controls::Controls;
use crate::hub::{Hub, wallet_views};
use crate::money::Money;
use crate::observe::observe;
use crate::rush_hour::RushHour;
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
        let (state, links) = {
            let supervisor = net.supervisor();
            (supervisor.state(), supervisor.links())
        };

        let dir = layout.clone();
        let hub = Hub::new(setup(layout, settings, &state, links)?, move |node| Auth::CookieFile(dir.cookie(node)));
        hub.set_layout(layout);
        let class = class.map(|plan| Class::open(plan, net, &hub, &state.nodes)).transpose()?;
        let controls = Arc::new(Controls {
            net: Arc::clone(net),
            hub: Arc::clone(&hub),
            class,
            attack: AttackProcess::default(),
            bumper: Bumper::default(),
            rush_hour: RushHour::new(net, &hub),
            miner_speed: Mutex::default(),
        });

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

        hub.set_nodes(&state.nodes);
        observe(&hub, state.nodes.len());
        let money = Money::new(hub, layout.clone(), programs.wallet.clone(), rules::load(layout)?);
        threads::spawn("balances", move || money.follow()).map_err(Error::system("start a thread"))?;
        Ok(room)
    }

    /// Call this once. A saved or seeded network may start with cut links and paused miners.
    pub fn resume(&self) -> Result<(), Error> {
        self.controls.resume()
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

    /// Call this when nodes started, ended, or changed their addresses, or when people came.
    pub fn network_changed(&self, state: &State, people: &[Person]) {
        self.controls.hub.with(|model, _| model.set_wallets(wallet_views(people, state.nodes.len())));
        if let Some(class) = &self.controls.class {
            class.set_network(&state.nodes, people);
        }
    }

    /// Whether a page, a program or a class uses the room.
    pub fn is_in_use(&self) -> bool {
        self.controls.hub.is_in_use() || self.has_class()
    }

    /// A survey from the nodes' events, which is free while they agree. `None` if a running node must be asked.
    pub fn survey(&self, processes: &State) -> Option<Survey> {
        let mut health = Vec::new();
        for (index, node) in processes.nodes.iter().enumerate() {
            health.push(if node.pid.is_some() { Some(self.controls.hub.health(index)?) } else { None });
        }
        let layout = &self.controls.net.layout;
        Some(Survey::new(processes.clone(), health).with_real_links(layout).with_refusals(layout))
    }

    pub fn show_state(&self, state: &NetworkState) {
        self.controls.hub.with(|model, _| model.set_condition(state.sentences()));
    }

    /// One line for each payment and reorg since the last call.
    pub fn journal(&self) -> Vec<String> {
        self.controls.hub.journal()
    }

    pub fn say(&self, said: LocalizedMessage) {
        self.controls.hub.with(|model, _| model.say(said));
    }

    /// Looks after the links and the attack. Returns a message for the user, if there is one. Call it often.
    pub fn tick(&self) -> Option<String> {
        let controls = &self.controls;
        controls.mend();
        if let Some(class) = &controls.class {
            class.send_date();
        }

        let rush_hour_end = || controls.rush_hour.take_end().then(|| LocalizedMessage::plain("done.no-crowd"));
        let said = controls.check_attack().or_else(rush_hour_end)?;
        let text = said.to_string();
        self.say(said);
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

fn setup(layout: &Layout, settings: &Settings, state: &State, links: Vec<Link>) -> Result<Setup, Error> {
    let params = rules::load(layout)?;
    Ok(Setup {
        network: NetworkView {
            name: params.name.clone(),
            spacing_seconds: params.spacing_seconds,
            genesis: params.genesis_hash(),
            watched: false,
            can_upgrade: !params.deployments.is_empty(),
        },
        names: state.nodes.iter().map(|node| node.name.clone()).collect(),
        links,
        wallets: wallet_views(&people::all(layout, settings)?, state.nodes.len()),
    })
}
