//! The controls that concern a class. Those for nodes work on phones, too, by their nicknames.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};
use tally_class::ClassBridge;
use tally_class_core::{Class, End};
use tally_net::files::{Error, PEOPLE};
use tally_net::network::{Wallet, rules};
use tally_net::nodes::{delay, save_date, set_date_of_all};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::MAX_ENCODED_SIZE;
use tally_primitives::units::Amount;
use tally_stage::model::change_payment;
use tally_testnet_core::controls::Action;
use tally_testnet_core::refusal::Refusal;

use super::{Controls, MINE_LIMIT};

/// What a fraud is about, in TALLY.
const PRICE: &str = "5";

impl Controls {
    /// Carries out what concerns the class. `None` if the action is about the network's own nodes alone.
    pub(super) fn with_phones(&self, action: &Action) -> Option<Result<Value, Error>> {
        let bridge = self.bridge.as_ref()?;
        let phone = |name: &str| bridge.seat_called(name);
        let has_phone = |a: &str, b: &str| phone(a).is_some() || phone(b).is_some();
        match action {
            Action::Mine { node, .. } => phone(node).map(|seat| self.mine_on_phone(bridge, node, seat)),
            Action::Cut { a, b } if has_phone(a, b) => Some(self.between(bridge, a, b, Class::cut)),
            Action::Slow { a, b, seconds } if has_phone(a, b) => Some(delay(*seconds).and_then(|delay| {
                let delay_ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
                self.between(bridge, a, b, |class, a, b| class.slow(a, b, delay_ms))
            })),
            Action::Heal { a: Some(a), b: Some(b) } => {
                let healed = self.between(bridge, a, b, Class::heal);
                // A link between two of the network's nodes is healed as usual, too.
                has_phone(a, b).then_some(healed)
            }
            Action::Heal { a: None, b: None } => {
                bridge.with(|class, _| class.heal_all());
                // The network's own links are healed as usual.
                None
            }
            // Also if it names no phone, because phones would carry blocks from one side to the other.
            Action::Partition { side } => Some(self.part(bridge, side)),
            Action::Ask { question, answers, story } => {
                change(bridge, |class| class.ask(question, answers, story.as_deref()))
            }
            Action::Answer { right, reason } => change(bridge, |class| class.answer(*right, reason.as_deref())),
            Action::Lock { locked } => change(bridge, |class| class.lock(*locked)),
            Action::Tap { taps } => change(bridge, |class| class.set_taps(*taps)),
            Action::Arm { side } => {
                let seats = side.iter().filter_map(|name| phone(name)).collect();
                change(bridge, |class| class.set_attackers(seats))
            }
            Action::Mute { name } => Some(self.end(bridge, name).map(|end| {
                bridge.with(|class, _| seat(end).into_iter().for_each(|seat| class.mute(seat)));
                json!({})
            })),
            Action::Coins { amount } => Some(self.give_coins(bridge, amount)),
            Action::Cheat { forged: false } => Some(self.cheat(bridge)),
            Action::Cheat { forged: true } => Some(self.forge(bridge)),
            _ => None,
        }
    }

    /// Tells the phones the network's date. Blocks on demand move it forward.
    pub fn tell_date(&self) {
        if let Some(bridge) = &self.bridge {
            let ahead = self.supervisor().clock_ahead_seconds();
            bridge.with(|class, now_ms| class.set_date(u64::from(ahead) * 1_000, now_ms));
        }
    }

    /// One of the network's nodes or a phone.
    fn end(&self, bridge: &ClassBridge, name: &str) -> Result<End, Error> {
        match bridge.seat_called(name) {
            Some(seat) => Ok(End::Seat(seat)),
            None => Ok(End::Node(self.node(name)?.0)),
        }
    }

    fn between(
        &self,
        bridge: &Arc<ClassBridge>,
        a: &str,
        b: &str,
        act: impl FnOnce(&mut Class, End, End),
    ) -> Result<Value, Error> {
        let (one, other) = (self.end(bridge, a)?, self.end(bridge, b)?);
        bridge.with(|class, _| act(class, one, other));
        let link = json!([{ "a": a, "b": b }]);
        Ok(json!({ "cut": link, "healed": link, "a": a, "b": b }))
    }

    /// Has a phone find a block now. The date moves on by the spacing, as for other blocks on demand.
    fn mine_on_phone(&self, bridge: &Arc<ClassBridge>, name: &str, seat: usize) -> Result<Value, Error> {
        let found = || bridge.with(|class, _| class.seats()[seat].found);
        let spacing = rules::load(&self.layout)?.spacing_seconds;
        let (ahead, nodes) = {
            let mut supervisor = self.supervisor();
            (supervisor.advance_clock(spacing), supervisor.state().nodes)
        };
        set_date_of_all(&self.layout, &nodes, ahead);
        save_date(&self.layout, ahead)?;
        self.tell_date();
        let before = found();
        if !bridge.with(|class, _| class.mine_now(seat)) {
            return Err(Error::node_down(name));
        }
        // A block of somebody else may reach the phone first.
        let mined = self.wait(MINE_LIMIT, || found().filter(|now| Some(*now) != before));
        let (height, hash) = mined.ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        Ok(json!({ "node": name, "hash": hash, "height": height, "blocks": 1 }))
    }

    /// Cuts all links and cables between these and the others.
    fn part(&self, bridge: &Arc<ClassBridge>, side: &[String]) -> Result<Value, Error> {
        let ends = side.iter().map(|name| self.end(bridge, name)).collect::<Result<BTreeSet<End>, Error>>()?;
        let between = self.links_around(|node| ends.contains(&End::Node(node)));
        if between.is_empty() && ends.iter().all(|end| seat(*end).is_none()) {
            return Err(Refusal::plain("refusal.one-side").into());
        }
        let answer = self.set_cut(&between, true);
        bridge.with(|class, _| class.part(ends));
        Ok(answer)
    }

    /// Where the phones of the class receive money.
    fn addresses(&self, bridge: &Arc<ClassBridge>) -> Result<Vec<Address>, Error> {
        let prefix = rules::load(&self.layout)?.address_prefix;
        let known: Vec<LockHash> =
            bridge.with(|class, _| class.seats().iter().filter_map(|seat| seat.state.lock).collect());
        if known.is_empty() {
            return Err(Refusal::plain("refusal.no-phones").into());
        }
        Ok(known.into_iter().map(|lock| Address::new(prefix.clone(), lock)).collect())
    }

    /// Alice pays what the class gets.
    fn alice(&self) -> Wallet<'_> {
        self.wallet(PEOPLE[0])
    }

    fn give_coins(&self, bridge: &Arc<ClassBridge>, amount: &str) -> Result<Value, Error> {
        let addresses: Vec<String> = self.addresses(bridge)?.iter().map(Address::to_string).collect();
        let mut arguments = vec!["send", "--again", "--yes", "--json", "--"];
        addresses.iter().for_each(|address| arguments.extend([address.as_str(), amount]));
        let mut sent: Value = self.alice().ask(&arguments)?;
        sent["people"] = json!(addresses.len());
        Ok(sent)
    }

    /// Alice pays two people with the same coin: the network hears of one payment, and the phones of the other. Each node keeps what it hears of first.
    fn cheat(&self, bridge: &Arc<ClassBridge>) -> Result<Value, Error> {
        let (all, wallet) = (self.addresses(bridge)?, self.alice());
        let other = if all.len() > 1 { &all[all.len() - 1] } else { &self.settings.miner };
        // The same wallet chooses the same coins for the same amount.
        let payments = [&all[0], other].map(|to| wallet.prepare(to, PRICE).and_then(|prepared| wallet.sign(&prepared)));
        let [first, second] = payments;
        let second = encode::decode_hex(&second?, MAX_ENCODED_SIZE).map_err(|error| Error::bad(error.to_string()))?;
        let clients = self.hub.clients();
        let (name, client) = clients.first().ok_or_else(|| self.layout.not_running())?;
        client.send_raw_transaction(&first?).map_err(|error| Error::node(name, error))?;
        bridge.offer(second);
        Ok(json!({}))
    }

    /// Somebody changes the receiver of a payment that Alice has signed, and offers it to all phones.
    fn forge(&self, bridge: &Arc<ClassBridge>) -> Result<Value, Error> {
        let (all, wallet) = (self.addresses(bridge)?, self.alice());
        let signed = wallet.sign(&wallet.prepare(&all[0], PRICE)?)?;
        let amount = PRICE.parse::<Amount>().unwrap_or_default();
        let forged = change_payment(&signed, 0, self.settings.miner.lock, amount).map_err(Error::bad)?;
        bridge.offer(forged);
        Ok(json!({}))
    }
}

/// Changes the class in a way that cannot fail.
fn change(bridge: &Arc<ClassBridge>, act: impl FnOnce(&mut Class)) -> Option<Result<Value, Error>> {
    bridge.with(|class, _| act(class));
    Some(Ok(json!({})))
}

fn seat(end: End) -> Option<usize> {
    match end {
        End::Seat(seat) => Some(seat),
        End::Node(_) => None,
    }
}
