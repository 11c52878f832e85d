//! Follows the people's coins while a page is open. Each person's coins come from that person's own node, as they do
//! for the wallet. The wallet program runs only to name its public key and addresses, when its file has changed.

mod coin_set;
mod follower;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use tally_net::files::{Error, Layout};
use tally_net::network::{Program, Wallet};
use tally_primitives::params::Params;
use tally_rpc::client::{Client, ClientError, Timeouts};
use tally_ui::view_model::ViewModel;
use tally_wallet_core::keys::{Account, Keychain};

use crate::hub::Hub;
use follower::Follower;

/// After all coins are read, before the next look at the room. New blocks wait for the coins, so it must be short.
const PAUSE: Duration = Duration::from_millis(100);

const RETRY_AFTER: Duration = Duration::from_secs(1);

/// A node takes seconds for its first sum of a very long history.
const TIMEOUTS: Timeouts = Timeouts { connect: Duration::from_secs(1), call: Duration::from_secs(30) };

pub struct Money {
    hub: Arc<Hub>,
    layout: Layout,
    wallet_program: Program,
    params: Params,
    /// By the node's index, so that connections are used again.
    clients: BTreeMap<usize, Client>,
}

#[derive(Default)]
struct Person {
    home_node: usize,
    /// When to work on this person's coins; `None` if they are up to date.
    due: Option<Instant>,
    /// When the wallet file was written, as of its last outline.
    written: Option<SystemTime>,
    xpub: String,
    /// `None` if the wallet does not open, for example because it has a passphrase.
    follower: Option<Follower>,
}

impl Person {
    fn is_due(&self) -> bool {
        self.due.is_some_and(|due| due <= Instant::now())
    }
}

impl Money {
    pub fn new(hub: Arc<Hub>, layout: Layout, wallet_program: Program, params: Params) -> Money {
        Money { hub, layout, wallet_program, params, clients: BTreeMap::new() }
    }

    /// Returns when the room closes. People take turns, so the many coins of the miners delay nobody else.
    pub fn follow(mut self) {
        let mut people: BTreeMap<String, Person> = BTreeMap::new();
        while self.hub.wait_for_page() {
            for wallet in self.hub.with(ViewModel::wallets_to_ask) {
                let person = people.entry(wallet.name).or_default();
                person.home_node = wallet.node;
                person.due = Some(Instant::now());
            }

            for (name, person) in people.iter_mut().filter(|(_, person)| person.is_due()) {
                self.read_outline(name, person);
                person.due = self.advance(name, person);
            }

            if !people.values().any(Person::is_due) {
                self.hub.with(|model, _| model.wallets_answered());
                thread::sleep(PAUSE);
            }
        }
    }

    /// Learns of addresses that the owner has given out, and of a wallet that was replaced.
    fn read_outline(&self, name: &str, person: &mut Person) {
        let written = self.layout.wallet(name).metadata().and_then(|file| file.modified()).ok();
        if written == person.written {
            return;
        }

        let outline = Wallet::of(&self.wallet_program, &self.layout, name).outline();
        // A wallet that refuses would refuse again.
        if matches!(outline, Ok(_) | Err(Error::Refused(_))) {
            person.written = written;
        }
        let Ok(outline) = outline else { return };

        if outline.xpub != person.xpub {
            let account = outline.xpub.parse().ok().and_then(|key| Account::watch(key).ok());
            person.follower = account.map(|account| Follower::new(&account, &self.params));
            person.xpub = outline.xpub;
        }
        if let Some(follower) = &mut person.follower {
            follower.watch(Keychain::Receive, outline.receive_addresses);
            follower.watch(Keychain::Change, outline.change_addresses);
        }
    }

    /// Asks the person's own node, or the next one that answers. Returns when to continue.
    fn advance(&mut self, name: &str, person: &mut Person) -> Option<Instant> {
        let follower = person.follower.as_mut()?;
        let nodes = self.hub.nodes();

        for (index, node) in nodes.iter().enumerate().cycle().skip(person.home_node).take(nodes.len()) {
            let Some(url) = node.reachable().map(|addresses| addresses.rpc_url()) else { continue };
            if self.hub.with(|model, _| model.node(index).is_none_or(|view| !view.answers)) {
                continue;
            }
            if self.clients.get(&index).is_none_or(|client| client.url() != url) {
                self.clients.insert(index, Client::with_timeouts(url, (self.hub.auth)(&node.name), TIMEOUTS));
            }

            match follower.advance(&self.clients[&index]) {
                Ok(Some(coins)) => {
                    let addresses = follower.take_used();
                    self.hub.with(|model, _| {
                        model.set_coin_counts(name, Some(coins.tip), &coins.listed, &coins.unlisted);
                        model.payments.learn_addresses(name, &addresses);
                    });
                    return None;
                }
                Ok(None) => return Some(Instant::now()),
                // For example, a transaction has just left the mempool.
                Err(ClientError::Rpc(_)) => break,
                Err(_) => {}
            }
        }
        Some(Instant::now() + RETRY_AFTER)
    }
}
