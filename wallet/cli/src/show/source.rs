//! Chooses the node that `tally show` asks.

use std::path::{Path, PathBuf};

use clap::Args;
use tally_local::testnet::{self, FindError, LocalNode, LocalTestnet};
use tally_present::clocks::{Clocks, MachineTime};
use tally_present::owners::Owners;
use tally_primitives::params::Params;
use tally_rpc::client::{Client, Timeouts, ask_at_terminal};
use tally_rpc::url::{MissingScheme, lacks_scheme};
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::files::network;

use super::nodes::{Node, client};
use super::{Result, ShowError};
use crate::context::{has_own_node, typed_endpoint};
use crate::options::Global;
use crate::{Notices, ProgramError};

#[derive(Debug, Args)]
pub struct SourceArgs {
    /// Node of the local testnet, such as 3 or node-3 [default: the first that runs; all for forks and ids]
    #[arg(long, conflicts_with_all = ["rpc", "credentials"])]
    node: Option<String>,
    /// Directory of the local testnet [default: found in this directory or its parents]
    #[arg(long, conflicts_with_all = ["rpc", "credentials"])]
    dir: Option<PathBuf>,
    /// Ask this machine's node of mainnet, testnet, devnet or a network file [default: local, the local testnet]
    #[arg(long, value_name = "NAME|FILE")]
    network: Option<String>,
    /// Ask this node, given as URL, or as port on this machine
    #[arg(long, value_name = "URL")]
    rpc: Option<String>,
    /// Cookie file of that node
    #[arg(long, value_name = "FILE", group = "credentials")]
    cookie: Option<PathBuf>,
    /// User of that node, instead of a cookie
    #[arg(long, value_name = "NAME", group = "credentials")]
    rpc_user: Option<String>,
    /// File with that user's password (or set TALLY_RPC_PASSWORD)
    #[arg(long, value_name = "FILE", requires = "rpc_user")]
    rpc_password_file: Option<PathBuf>,
    /// File with a token, instead of a cookie (or set TALLY_RPC_TOKEN)
    #[arg(long, value_name = "FILE", group = "credentials")]
    token_file: Option<PathBuf>,
    /// File with your certificate and its key, instead of a cookie (or set TALLY_RPC_CERTIFICATE)
    #[arg(long, value_name = "FILE", group = "credentials")]
    certificate: Option<PathBuf>,
}

impl SourceArgs {
    /// The node and its credentials, as the wallet's options name them.
    pub(super) fn as_global(&self) -> Global {
        Global {
            rpc: Vec::from_iter(self.rpc.clone()),
            cookie: Vec::from_iter(self.cookie.clone()),
            rpc_user: self.rpc_user.clone(),
            rpc_password_file: self.rpc_password_file.clone(),
            token_file: self.token_file.clone(),
            certificate: self.certificate.clone(),
            ..Global::default()
        }
    }
}

pub struct Source {
    pub node: Client,
    pub owners: Owners,
    /// Both are `None` for any other node.
    pub testnet: Option<LocalTestnet>,
    pub local: Option<LocalNode>,
    /// Whether the user has chosen the node.
    is_named: bool,
}

impl Source {
    /// The node that the options name, else the local testnet, else a node that runs on this machine.
    pub fn choose(args: &SourceArgs) -> Result<Source> {
        let network = args.network.as_deref().filter(|name| !testnet::is_local(name));
        let has_file = args.cookie.is_some() || args.token_file.is_some() || args.certificate.is_some();
        let wants_local = args.node.is_some() || args.dir.is_some();
        if network.is_some() && wants_local {
            return Err(ShowError::Usage("--node and --dir are for the local testnet: leave out --network".to_owned()));
        }

        if network.is_some() || args.rpc.is_some() || args.rpc_user.is_some() || has_file {
            let params = network::resolve(network.unwrap_or("mainnet"), Path::new(".")).map_err(ProgramError::from)?;
            return Source::other(args, &params);
        }

        match testnet::find(args.dir.as_deref()) {
            Err(FindError::Nowhere) if !wants_local && args.network.is_none() => {
                let own = [Params::mainnet(), Params::testnet(), Params::devnet()].into_iter().find(has_own_node);
                let params = own.ok_or(FindError::Nowhere)?;
                Notices::default()
                    .note(format_args!("there is no local testnet, so this is your node of {}", params.name));
                Source::other(args, &params)
            }
            found => Source::local(found?, args.node.as_deref()),
        }
    }

    fn local(testnet: LocalTestnet, wanted: Option<&str>) -> Result<Source> {
        let local = match wanted {
            Some(typed) => testnet.node_named(typed)?,
            None => testnet.first_node()?,
        };

        let is_named = wanted.is_some();
        Ok(Source {
            node: client(&local),
            owners: testnet.owners(),
            testnet: Some(testnet),
            local: Some(local),
            is_named,
        })
    }

    /// The node's clocks, or this machine's if a token does not allow the question.
    pub fn clocks(&self) -> Clocks {
        self.node.clocks().unwrap_or_else(|_| Clocks::at(MachineTime(UnixTime::now().0)))
    }

    /// How many nodes may be asked: at least one.
    pub fn choices(&self) -> usize {
        self.candidates().len().max(1)
    }

    /// Changes to the next node that may be asked. That may be the same one, which has restarted on another port.
    pub fn change_node(&mut self) {
        let nodes = self.candidates();
        let next = nodes.iter().position(|node| self.asks(node)).map_or(0, |index| index + 1);

        if let Some(local) = nodes.get(next).or(nodes.first()) {
            self.change_to(local);
        }
    }

    pub(super) fn change_to(&mut self, local: &LocalNode) {
        self.node = client(local);
        self.local = Some(local.clone());
    }

    /// The node's name on the local testnet, or else its URL.
    pub(super) fn name(&self) -> &str {
        self.local.as_ref().map_or(self.node.url(), |local| &local.name)
    }

    /// The running nodes of the local testnet. Empty if the user has chosen a node, or the testnet has only one.
    pub(super) fn all_nodes(&self) -> Vec<Node> {
        if self.is_named || self.testnet.as_ref().and_then(LocalTestnet::node_count) == Some(1) {
            return Vec::new();
        }
        self.candidates().into_iter().map(Node::new).collect()
    }

    /// The names of the testnet's other nodes, running or not.
    pub(super) fn nodes_except(&self, names: &[String]) -> Vec<String> {
        let count = self.testnet.as_ref().and_then(LocalTestnet::node_count).unwrap_or_default();
        (1..=count).map(|number| format!("node-{number}")).filter(|name| !names.contains(name)).collect()
    }

    fn candidates(&self) -> Vec<LocalNode> {
        let mut nodes = self.testnet.as_ref().and_then(|testnet| testnet.nodes().ok()).unwrap_or_default();
        nodes.retain(|node| !self.is_named || self.asks(node));
        nodes
    }

    pub(super) fn asks(&self, node: &LocalNode) -> bool {
        self.local.as_ref().is_some_and(|local| local.name == node.name)
    }

    fn other(args: &SourceArgs, params: &Params) -> Result<Source> {
        if let Some(url) = args.rpc.as_deref().filter(|url| lacks_scheme(url)) {
            return Err(ShowError::Scheme(MissingScheme::new(url, params.rpc_port)));
        }

        let endpoint = typed_endpoint(&args.as_global(), params).map_err(ProgramError::from)?;
        let node = endpoint.client(Timeouts::default()).asking(ask_at_terminal);
        Ok(Source { node, owners: Owners::default(), testnet: None, local: None, is_named: true })
    }
}
