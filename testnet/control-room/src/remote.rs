//! `testnet watch`: the room without controls, for nodes that run elsewhere, in containers, in a cluster or on other
//! machines. Such a node may have another address after each start, and the nodes may reach each other in a network
//! that we cannot see.

use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use clap::Args as ClapArgs;
use tally_net::files::Error;
use tally_net::network::{Addresses, NodeState, rules};
use tally_net::terminal::{Interrupts, show_warnings, tell_line};
use tally_net::web::{CertificateArgs, THIS_MACHINE};
use tally_primitives::params::Params;
use tally_process::listen::ListenAddress;
use tally_process::server::ServerAddress;
use tally_process::threads;
use tally_rpc::client::Auth;
use tally_rpc::url::parse_rpc_url;
use tally_testnet_core::topology::Link;
use tally_tls::server::ServerCertificate;
use tally_ui::model::NetworkView;
use tally_ui::view_model::Setup;
use tally_web::security::AllowedHosts;
use tally_web::site::SiteUrl;

use super::observe::observe;
use super::server::Server;
use crate::hub::Hub;

/// Between two searches for the nodes' addresses.
const LOOK: Duration = Duration::from_secs(1);

const CONNECT_LIMIT: Duration = Duration::from_secs(2);

/// Stands for the process id, which we cannot know. The page only needs to see that there is one. In a container it is
/// even right.
const PID: u32 = 1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteNode {
    /// The name on the page: the host's name without its domain.
    pub name: String,
    /// Host and port of its RPC server.
    pub place: String,
}

impl RemoteNode {
    /// Reads the address as the wallet and the miner do.
    pub fn new(text: &str, usual_port: u16) -> Result<RemoteNode, Error> {
        const HTTP_PORT: u16 = 80;
        let bad = |reason: String| Error::bad(format!("{text:?} is not the address of a node: {reason}"));
        let url = parse_rpc_url(text, Some(usual_port)).map_err(|error| bad(error.to_string()))?;
        let Some(server) = url.trim_end_matches('/').strip_prefix("http://").filter(|rest| !rest.contains('/')) else {
            return Err(bad("give HOST:PORT of its RPC server, without https or a path".to_owned()));
        };
        let server = ServerAddress::with_host(server).map_err(|error| bad(error.to_string()))?;

        let place = server.place(HTTP_PORT);
        let is_address = place.parse::<SocketAddr>().is_ok();
        let name = if is_address { place.as_str() } else { server.host.split('.').next().unwrap_or_default() };
        Ok(RemoteNode { name: name.to_owned(), place })
    }

    /// The address at which the node accepts connections now.
    fn find(&self) -> Option<SocketAddr> {
        self.place.to_socket_addrs().ok()?.find(|address| TcpStream::connect_timeout(address, CONNECT_LIMIT).is_ok())
    }

    fn look(&self) -> NodeState {
        let address = self.find();
        let addresses = address.map(|rpc| Addresses { listen: rpc, rpc, web: None, stratum: None });
        NodeState { name: self.name.clone(), pid: address.map(|_| PID), addresses }
    }
}

/// Looks for all nodes at once, so that one that does not answer delays no other.
fn look_at_all(remotes: &[RemoteNode]) -> Vec<NodeState> {
    threads::in_parallel(remotes, RemoteNode::look)
}

/// The nodes choose their peers themselves, so every two may be linked.
fn setup(params: &Params, remotes: &[RemoteNode]) -> Setup {
    let links = (0..remotes.len()).flat_map(|from| (0..from).map(move |to| Link { from, to }));
    Setup {
        network: NetworkView {
            name: params.name.clone(),
            spacing_seconds: params.spacing_seconds,
            genesis: params.genesis_hash(),
            watched: true,
            can_upgrade: false,
        },
        names: remotes.iter().map(|remote| remote.name.clone()).collect(),
        links: links.collect(),
        wallets: Vec::new(),
    }
}

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet watch --network classroom.toml node-1 node-2 node-3 --rpc-user me
  testnet watch --web 0.0.0.0:8080 --allow-host stage.example.org node-1 node-2

Start the nodes with a read-only user (--rpc-auth), and with an address for --rpc-listen that this machine can reach.")]
pub struct WatchArgs {
    /// RPC addresses of up to 30 nodes; without a port, the usual port of the network
    #[arg(required = true, value_name = "HOST:PORT", num_args = 1..=30)]
    pub nodes: Vec<String>,
    /// Network of the nodes: mainnet, testnet, devnet, or a network file
    #[arg(long, value_name = "NAME|FILE", env = "TALLY_NETWORK", default_value = "mainnet")]
    pub network: String,
    /// RPC user of the nodes
    #[arg(long, value_name = "USER", env = "TALLY_RPC_USER")]
    pub rpc_user: String,
    /// Password of that user; safer in the environment variable, where other users cannot read it
    #[arg(long, value_name = "PASSWORD", env = "TALLY_RPC_PASSWORD", hide_env_values = true)]
    pub rpc_password: String,
    /// Serve the page at this address; port 0 means any free port
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub web: ListenAddress,
    /// Host name under which browsers may open the page, beside addresses and localhost; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub allow_host: Vec<String>,
    /// Public URL of the page, if a proxy is in front, such as `https://example.org/stage/`
    #[arg(long, value_name = "URL")]
    pub public_url: Option<SiteUrl>,
    #[command(flatten)]
    pub certificate: CertificateArgs,
}

pub fn run(args: &WatchArgs) -> Result<(), Error> {
    let interrupts = Interrupts::catch()?;
    show_warnings();
    let params = rules::named(&args.network)?;
    let nodes = args.nodes.iter().map(|text| RemoteNode::new(text, params.rpc_port)).collect::<Result<Vec<_>, _>>()?;
    let auth = Auth::UserPass { user: args.rpc_user.clone(), password: args.rpc_password.clone() };
    let hub = Hub::new(setup(&params, &nodes), move |_| auth.clone());
    let certificate = args.certificate.files().map(ServerCertificate::open).transpose()?;
    let hosts = AllowedHosts::new(&args.allow_host).with_public(args.public_url.clone());
    let server = Server::watching(args.web.or(THIS_MACHINE), &hub, hosts, certificate)?;
    observe(&hub, nodes.len(), &Arc::default());
    let looking = Arc::clone(&hub);
    // We do not wait for this thread: a name server that does not answer delays it for seconds.
    threads::spawn("find-nodes", move || {
        while !looking.is_closing() {
            looking.set_nodes(&look_at_all(&nodes));
            thread::sleep(LOOK);
        }
    })
    .map_err(Error::system("start a thread"))?;
    tell_line(server.url())?;
    interrupts.wait_forever();
    hub.close();
    Ok(())
}

#[cfg(test)]
mod tests;
