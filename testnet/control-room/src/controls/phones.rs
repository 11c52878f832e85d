//! The controls that concern a class.

use std::sync::Arc;
use std::time::Duration;

use tally_class::ClassBridge;
use tally_class_core::{Command, End};
use tally_net::files::{Error, PEOPLE};
use tally_net::network::{Wallet, rules};
use tally_net::nodes::{save_date, set_date_of_all};
use tally_net::testnet::MINE_LIMIT;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::MAX_ENCODED_SIZE;
use tally_primitives::units::Amount;
use tally_stage::model::change_payment;
use tally_testnet_core::answer::{Answer, Pair, Payment};
use tally_testnet_core::refusal::Refusal;

use super::Controls;

/// What a fraud is about, in TALLY.
const PRICE: &str = "5";

impl Controls {
    fn class(&self) -> Result<&Arc<ClassBridge>, Error> {
        self.bridge.as_ref().ok_or_else(|| Refusal::plain("refusal.no-class").into())
    }

    /// Does nothing without a class.
    pub(super) fn tell_class(&self, command: Command) {
        if let Some(bridge) = &self.bridge {
            bridge.command(command);
        }
    }

    /// The same. Returns the links of phones that the command has cut or healed.
    pub(super) fn change_links(&self, command: Command) -> Vec<Pair> {
        let Some(bridge) = &self.bridge else { return Vec::new() };
        let before = bridge.broken_links();
        bridge.command(command);
        before.symmetric_difference(&bridge.broken_links()).cloned().map(|(a, b)| Pair { a, b }).collect()
    }

    /// Fails without a class.
    pub(super) fn change_class(&self, command: Command) -> Result<Answer, Error> {
        self.class()?.command(command);
        Ok(Answer::Done {})
    }

    /// Tells the phones the network's date. Blocks on demand move it forward.
    pub fn tell_date(&self) {
        let ahead = self.net.supervisor().clock_ahead_seconds();
        self.tell_class(Command::DateAhead(u64::from(ahead) * 1_000));
    }

    pub(super) fn seat(&self, name: &str) -> Option<usize> {
        self.bridge.as_ref()?.seat_called(name)
    }

    pub(super) fn has_phone(&self, a: &str, b: &str) -> bool {
        self.seat(a).or(self.seat(b)).is_some()
    }

    /// One of the network's nodes or a phone.
    pub(super) fn end(&self, name: &str) -> Result<End, Error> {
        self.seat(name).map_or_else(|| Ok(End::Node(self.net.node(name)?.0)), |seat| Ok(End::Seat(seat)))
    }

    pub(super) fn between(&self, a: &str, b: &str, command: impl FnOnce(End, End) -> Command) -> Result<Answer, Error> {
        self.tell_class(command(self.end(a)?, self.end(b)?));
        let link = vec![Pair { a: a.to_owned(), b: b.to_owned() }];
        Ok(Answer::PhoneLink { a: a.to_owned(), b: b.to_owned(), cut: link.clone(), healed: link })
    }

    pub(super) fn slow_phone(&self, a: &str, b: &str, delay: Duration) -> Result<Answer, Error> {
        self.between(a, b, |a, b| Command::Slow(a, b, u64::try_from(delay.as_millis()).unwrap_or(u64::MAX)))
    }

    pub(super) fn arm(&self, side: &[String]) -> Result<Answer, Error> {
        let seats = side.iter().filter_map(|name| self.seat(name)).collect();
        self.change_class(Command::Attackers(seats))
    }

    pub(super) fn mute(&self, name: &str) -> Result<Answer, Error> {
        self.class()?;
        let End::Seat(seat) = self.end(name)? else { return Ok(Answer::Done {}) };
        self.change_class(Command::Mute(seat))
    }

    /// Has a phone find a block now. The date moves on by the spacing, as for other blocks on demand.
    pub(super) fn mine_on_phone(&self, name: &str, seat: usize) -> Result<Answer, Error> {
        let bridge = self.class()?;
        let found = || bridge.with(|class, _| class.seats().all[seat].found);
        let (ahead, nodes) = self.net.advance_clock(rules::load(&self.net.layout)?.spacing_seconds);
        set_date_of_all(&self.net.layout, &nodes, ahead);
        save_date(&self.net.layout, ahead)?;
        self.tell_date();
        let before = found();
        if !bridge.with(|class, _| class.seats().all[seat].is_node()) {
            return Err(Error::node_down(name));
        }
        bridge.command(Command::MineNow(seat));
        // A block of somebody else may reach the phone first.
        let mined = self.net.wait(MINE_LIMIT, || found().filter(|now| Some(*now) != before));
        let (height, hash) = mined.ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        Ok(Answer::Mined { node: name.to_owned(), hash, height, blocks: 1 })
    }

    /// Where the phones of the class receive money.
    fn addresses(&self) -> Result<Vec<Address>, Error> {
        let prefix = rules::load(&self.net.layout)?.address_prefix;
        let known: Vec<LockHash> =
            self.class()?.with(|class, _| class.seats().all.iter().filter_map(|seat| seat.state.lock).collect());
        if known.is_empty() {
            return Err(Refusal::plain("refusal.no-phones").into());
        }
        Ok(known.into_iter().map(|lock| Address::new(prefix.clone(), lock)).collect())
    }

    /// Alice pays what the class gets.
    fn alice(&self) -> Wallet<'_> {
        self.net.wallet(PEOPLE[0])
    }

    pub(super) fn give_coins(&self, amount: &str) -> Result<Answer, Error> {
        let addresses: Vec<String> = self.addresses()?.iter().map(Address::to_string).collect();
        let mut arguments = vec!["send", "--new-order", "--yes", "--json", "--"];
        addresses.iter().for_each(|address| arguments.extend([address.as_str(), amount]));
        Ok(Answer::Paid(Payment { people: Some(addresses.len()), ..self.alice().ask(&arguments)? }))
    }

    /// Alice pays two people with the same coin: the network hears of one payment, and the phones of the other. Each
    /// node keeps what it hears of first.
    pub(super) fn cheat(&self) -> Result<Answer, Error> {
        let (all, wallet) = (self.addresses()?, self.alice());
        let other = if all.len() > 1 { &all[all.len() - 1] } else { &self.net.settings.miner };
        // The same wallet chooses the same coins for the same amount.
        let payments = [&all[0], other].map(|to| wallet.prepare(to, PRICE).and_then(|prepared| wallet.sign(&prepared)));
        let [first, second] = payments;
        let second = encode::decode_hex(&second?, MAX_ENCODED_SIZE).map_err(|error| Error::bad(error.to_string()))?;
        let clients = self.hub.clients();
        let (name, client) = clients.first().ok_or_else(|| self.net.layout.not_running())?;
        client.send_raw_transaction(&first?).map_err(|error| Error::node(name, error))?;
        self.class()?.offer(second);
        Ok(Answer::Done {})
    }

    /// Somebody changes the receiver of a payment that Alice has signed, and offers it to all phones.
    pub(super) fn forge(&self) -> Result<Answer, Error> {
        let (all, wallet) = (self.addresses()?, self.alice());
        let signed = wallet.sign(&wallet.prepare(&all[0], PRICE)?)?;
        let amount = PRICE.parse::<Amount>().unwrap_or_default();
        let forged = change_payment(&signed, 0, self.net.settings.miner.lock, amount).map_err(Error::bad)?;
        self.class()?.offer(forged);
        Ok(Answer::Done {})
    }
}
