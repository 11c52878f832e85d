//! The people of a running network, and their payments. The payments of one wallet take turns.

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;
use tally_rpc::transaction::TransactionInfo;
use tally_testnet_core::answer::Payment;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use super::Testnet;
use super::steps::wait_for_agreement;
use crate::files::Error;
use crate::network::{Person, Wallet, people};
use crate::owner::Turn;

/// The choices of [`Participant::send`].
#[derive(Clone, Copy, Debug, Default)]
pub struct PayOptions<'a> {
    /// The node that gets the transaction first. By default the payer's own.
    pub node: Option<&'a str>,
    /// In notches a byte, such as `2.5`. By default the wallet chooses it.
    pub fee_rate: Option<&'a str>,
    /// The wallet's target in blocks, in place of a rate.
    pub confirm_within: Option<u32>,
}

/// A person on a running network. Each person uses one node: of four nodes, Alice uses `node-1` and Bob `node-3`.
pub struct Participant<'a> {
    pub name: String,
    pub address: Address,
    /// The index of the person's node.
    pub home: usize,
    net: &'a Testnet,
}

impl Testnet {
    /// Every network has `alice` and `bob`, who start with coins, and `miner`, who receives the rewards.
    pub fn person(&self, name: &str) -> Result<Participant<'_>, Error> {
        let people = people::all(&self.layout, &self.settings)?;
        let Some(Person { name, address }) = people.iter().find(|person| person.name == name).cloned() else {
            let names = Vec::from_iter(people.iter().map(|person| person.name.as_str()));
            let values = json!({ "name": format!("{name:?}"), "known": names.join(", ") });
            return Err(Refusal::new("refusal.wallet", values).with_hint("hint.person").into());
        };

        let home = people::home_node(&self.layout, &name, self.settings.nodes.into());
        Ok(Participant { name, address, home, net: self })
    }
}

impl<'a> Participant<'a> {
    /// Pays a person or an address. Returns when all nodes that the payer's node can reach have the transaction.
    pub fn pay(&self, to: &str, amount: Amount) -> Result<SentPayment<'a>, Error> {
        let home = node_name(self.home);
        let sent = self.send(to, &amount.to_string(), PayOptions { node: Some(&home), ..PayOptions::default() })?;
        let txid = sent.txid.parse().map_err(Error::system("read the txid of the payment"))?;
        let payment = SentPayment { txid, net: self.net, home: self.home };

        let is_known = |node| payment.look_up(node).ok().map(|found| found.is_some());
        wait_for_agreement(self.net, &format!("the sent transaction {txid}"), is_known)?;
        Ok(payment)
    }

    /// Pays a person or an address. Returns when one node has the transaction.
    pub fn send(&self, to: &str, amount: &str, options: PayOptions<'_>) -> Result<Payment, Error> {
        let first = options.node.map(|name| self.net.node(name)).transpose()?;
        let address = match self.net.person(to) {
            Ok(receiver) => receiver.address.to_string(),
            Err(unknown) if people::parse_name(to).is_ok() => return Err(unknown),
            Err(_) => to.to_owned(),
        };

        let _turn = self.wait_for_turn();
        let first = match first {
            // Fails if this node is down: the wallet would silently take another one.
            Some(node) => node.client().map(|_| node.index)?,
            None => self.home,
        };
        let sent = self.wallet_by_way_of(first).send(&address, amount, options.fee_rate, options.confirm_within)?;
        Ok(Payment { obstacles: self.net.status().obstacles(), ..sent })
    }

    /// The confirmed balance.
    pub fn balance(&self) -> Result<Amount, Error> {
        Ok(self.wallet().balance()?.confirmed)
    }

    /// Waits for the person's earlier payments. The wallet program would wait for its lock only a few seconds.
    pub fn wait_for_turn(&self) -> Turn {
        self.net.owner.turn(self.net.layout.wallet(&self.name))
    }

    /// The person's wallet, which asks their own node first.
    pub fn wallet(&self) -> Wallet<'_> {
        self.wallet_by_way_of(self.home)
    }

    pub fn wallet_by_way_of(&self, node: usize) -> Wallet<'_> {
        let wallet = Wallet::of(&self.net.programs.wallet, &self.net.layout, &self.name);
        wallet.by_way_of(&self.net.status().processes.nodes, node)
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
