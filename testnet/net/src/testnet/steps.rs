//! The steps of a test or a script. Each returns when its effect has reached all nodes that it can reach, so the next
//! line can assert the result.

use std::time::Duration;

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_rpc::client::Client;
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;
use tally_rpc::transaction::TransactionInfo;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::topology::{Link, node_name};

use super::controls::{PayOptions, no_such_wallet};
use super::relay::Lag;
use super::{Options, Testnet};
use crate::files::{Error, TemporaryDir};
use crate::network::{MAX_NODES, Person, Programs, Wallet, people};
use crate::terminal::Interrupts;

/// The hash rate that sets the difficulty, in H/s. A block then takes a few thousand hashes.
const EASY_HASHRATE: u64 = 1_000;

/// How long a block or a transaction may take to reach the next node.
const RELAY_LIMIT: Duration = Duration::from_secs(60);

impl Testnet {
    /// Starts a network in a temporary directory, which is deleted when the network is dropped. Its miners are paused:
    /// blocks come only from [`Testnet::mine`]. The nodes run the `tally` that [`Programs::find`] finds.
    pub fn start(nodes: u8) -> Result<Testnet, Error> {
        if !(1..=MAX_NODES).contains(&nodes) {
            return Err(Error::bad(format!("a network has 1 to {MAX_NODES} nodes, not {nodes}")));
        }

        let dir = TemporaryDir::new("testnet", false)?;
        let options = Options {
            nodes: Some(nodes),
            hashrate: Some(0),
            made_for: Some(EASY_HASHRATE),
            is_temporary: true,
            ..Options::default()
        };

        let (_sender, interrupts) = Interrupts::channel();
        Testnet::start_in(dir, Programs::find()?, options, &interrupts)
    }

    /// Every network has `alice` and `bob`, who start with coins, and `miner`, who receives the rewards.
    pub fn person(&self, name: &str) -> Result<Participant<'_>, Error> {
        let people = people::all(&self.layout, &self.settings)?;
        let person = people.iter().find(|person| person.name == name);
        let Person { name, address } = person.ok_or_else(|| no_such_wallet(name, &people))?.clone();

        let home = people::home_node(&self.layout, &name, self.settings.nodes.into());
        Ok(Participant { name, address, net: self, home })
    }

    /// Mines blocks on `node-1`.
    pub fn mine(&self, blocks: u32) -> Result<(), Error> {
        self.mine_on(&node_name(0), blocks)
    }

    pub fn mine_on(&self, node: &str, blocks: u32) -> Result<(), Error> {
        let mut blocks_left = blocks;
        while blocks_left > 0
            && let Answer::Mined { blocks: mined, .. } = self.generate(node, blocks_left, blocks_left)?.answer
        {
            blocks_left -= mined;
        }
        self.settle()
    }

    /// Cuts all links between these nodes and the others.
    pub fn split(&self, side: &[&str]) -> Result<(), Error> {
        let indexes = side.iter().map(|name| self.node(name).map(|(index, _)| index));
        let indexes = indexes.collect::<Result<Vec<_>, _>>()?;

        self.set_cut(&self.links_across(|node| indexes.contains(&node)), true);
        self.settle()
    }

    /// Restores all links that are cut or slow. The nodes then follow the chain with the most work.
    pub fn heal(&self) -> Result<(), Error> {
        self.heal_links();
        self.settle()
    }

    /// Waits until linked nodes are connected, and their chains have equal work.
    pub fn settle(&self) -> Result<(), Error> {
        let links = self.open_links();

        self.wait_for_agreement("the best chain", |node| {
            let client = self.rpc(&node_name(node)).ok()?;
            let neighbours = links.iter().filter(|link| link.from == node || link.to == node).count();
            let is_connected = client.connection_count().ok()? as usize >= neighbours;
            is_connected.then_some(client.blockchain_info().ok()?.chainwork)
        })
    }

    /// A JSON-RPC client for the node with this name.
    pub fn rpc(&self, node: &str) -> Result<Client, Error> {
        let (_, node) = self.node(node)?;
        self.client(&node)
    }

    /// Waits until both ends of each open link give the same answer. `ask` returns `None` if a node is not ready.
    fn wait_for_agreement<T: PartialEq>(&self, subject: &str, ask: impl Fn(usize) -> Option<T>) -> Result<(), Error> {
        let agreed = self.wait_while_lagging(RELAY_LIMIT, || {
            let answers: Vec<_> = (0..self.settings.nodes.into()).map(&ask).collect();
            let mut links = self.open_links();
            links.retain(|link| answers[link.from].is_none() || answers[link.from] != answers[link.to]);

            let link = links.first()?;
            let text = format!("{} and {} do not agree on {subject}", node_name(link.to), node_name(link.from));
            Some(Lag { amount: links.len() as u64, text })
        });
        agreed.map_err(|missing| self.layout.not_in_sync(RELAY_LIMIT, missing))
    }

    /// The links between running nodes, except those that are cut.
    pub(super) fn open_links(&self) -> Vec<Link> {
        let supervisor = self.supervisor();
        let mut links = supervisor.links();
        links.retain(|link| !supervisor.wiring().cut.contains(link));
        links.retain(|link| !supervisor.is_down(link.from) && !supervisor.is_down(link.to));
        links
    }
}

/// A person on a running network. Each person uses one node: of four nodes, Alice uses `node-1` and Bob `node-3`.
pub struct Participant<'a> {
    pub name: String,
    pub address: Address,
    net: &'a Testnet,
    /// The index of the person's node.
    home: usize,
}

impl<'a> Participant<'a> {
    /// Pays a person or an address.
    pub fn pay(&self, to: &str, amount: Amount) -> Result<SentPayment<'a>, Error> {
        let home = node_name(self.home);
        let options = PayOptions { node: Some(&home), ..PayOptions::default() };
        let sent = self.net.send(&self.name, to, &amount.to_string(), options)?;
        let txid = sent.txid.parse().map_err(Error::system("read the txid of the payment"))?;
        let payment = SentPayment { txid, net: self.net, home: self.home };

        let is_known = |node| payment.look_up(node).ok().map(|found| found.is_some());
        self.net.wait_for_agreement(&format!("the sent transaction {txid}"), is_known)?;
        Ok(payment)
    }

    /// The confirmed balance.
    pub fn balance(&self) -> Result<Amount, Error> {
        let wallet = Wallet::of(&self.net.programs.wallet, &self.net.layout, &self.name);
        Ok(wallet.by_way_of(&self.net.processes().nodes, self.home).balance()?.confirmed)
    }
}

pub struct SentPayment<'a> {
    pub txid: Txid,
    net: &'a Testnet,
    /// The index of the payer's node.
    home: usize,
}

impl SentPayment<'_> {
    /// As the payer's node counts them: 1 in the tip, and 0 outside its active chain.
    pub fn confirmations(&self) -> Result<u32, Error> {
        let place = self.look_up(self.home)?.and_then(|transaction| transaction.place);
        Ok(place.map_or(0, |place| place.confirmations))
    }

    /// `None` if the transaction is neither in the node's mempool nor in its active chain.
    fn look_up(&self, node: usize) -> Result<Option<TransactionInfo>, Error> {
        let name = node_name(node);
        match self.net.rpc(&name)?.call("getrawtransaction", vec![json!(self.txid), json!(1)]) {
            Ok(transaction) => Ok(Some(transaction)),
            Err(error) if error.as_rpc().is_some_and(|error| error.code == INVALID_ADDRESS_OR_KEY) => Ok(None),
            Err(error) => Err(Error::node(&name, error)),
        }
    }
}
