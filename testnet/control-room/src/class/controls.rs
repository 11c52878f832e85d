//! The controls that concern a class: its own, those that name a phone, and those that split or heal the network.

use std::collections::BTreeSet;

use tally_class_core::{Command, End};
use tally_net::files::{Error, PEOPLE};
use tally_net::network::rules;
use tally_net::nodes::delay;
use tally_net::testnet::MINE_LIMIT;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::MAX_ENCODED_SIZE;
use tally_primitives::units::Amount;
use tally_testnet_core::answer::{Answer, Pair, Payment};
use tally_testnet_core::controls::Action;
use tally_testnet_core::refusal::Refusal;
use tally_ui::model::change_payment;

use super::Class;

/// The amount of a fraudulent payment, in TALLY.
const PRICE: &str = "5";

impl Class {
    /// Carries out a control. Returns `None` if it does not concern the class. A phone is named by its nickname.
    pub fn control(&self, action: &Action) -> Option<Result<Answer, Error>> {
        Some(match action {
            Action::Mine { node, .. } => self.mine_on_phone(node, self.seat(node)?),
            Action::Cut { a, b } if self.has_phone(a, b) => self.change_phone_link(a, b, Command::Cut),
            Action::Slow { a, b, seconds } if self.has_phone(a, b) => self.slow_phone_link(a, b, *seconds),
            Action::Heal { a: Some(a), b: Some(b) } if self.has_phone(a, b) => {
                self.change_phone_link(a, b, Command::Heal)
            }
            Action::Heal { a: Some(a), b: Some(b) } => self.heal_between_nodes(a, b),
            Action::Heal { a: None, b: None } => Ok(self.heal_all()),
            Action::Partition { side } => self.partition(side),
            Action::Ask { question, answers, story } => {
                Ok(self.send(Command::Ask { text: question.clone(), answers: answers.clone(), story: story.clone() }))
            }
            Action::Answer { right, reason } => {
                Ok(self.send(Command::Answer { right: *right, reason: reason.clone() }))
            }
            Action::Lock { locked } => Ok(self.send(Command::Lock(*locked))),
            Action::Tap { taps } => Ok(self.send(Command::Taps(*taps))),
            Action::Arm { side } => Ok(self.arm(side)),
            Action::Mute { name } => self.mute(name),
            Action::Crowd { on: true } => Err(Refusal::conflict("refusal.crowd-in-class").into()),
            Action::Coins { amount } => self.give_coins(amount),
            Action::Cheat { forged: false } => self.double_spend(),
            Action::Cheat { forged: true } => self.forge(),
            _ => return None,
        })
    }

    fn send(&self, command: Command) -> Answer {
        self.bridge.command(command);
        Answer::Done {}
    }

    fn seat(&self, name: &str) -> Option<usize> {
        self.bridge.seat_called(name)
    }

    fn has_phone(&self, a: &str, b: &str) -> bool {
        self.seat(a).or(self.seat(b)).is_some()
    }

    /// One of the network's nodes or a phone.
    fn end(&self, name: &str) -> Result<End, Error> {
        match self.seat(name) {
            Some(seat) => Ok(End::Seat(seat)),
            None => Ok(End::Node(self.net.node(name)?.index)),
        }
    }

    /// Has a phone find a block now. The date moves on by the spacing, as for other blocks on demand.
    fn mine_on_phone(&self, name: &str, seat: usize) -> Result<Answer, Error> {
        self.net.advance_date()?;
        self.follow(&self.net.status());

        let last_found = || self.bridge.with(|class, _| class.seats().all[seat].found);
        let before = last_found();
        if !self.bridge.with(|class, _| class.seats().all[seat].is_node()) {
            return Err(Error::node_down(name));
        }
        self.bridge.command(Command::MineNow(seat));

        // A block of somebody else may reach the phone first.
        let mined = self.net.wait(MINE_LIMIT, || last_found().filter(|now| Some(*now) != before));
        let (height, hash) = mined.ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        Ok(Answer::Mined { node: name.to_owned(), hash, height, blocks: 1 })
    }

    fn change_phone_link(&self, a: &str, b: &str, command: impl FnOnce(End, End) -> Command) -> Result<Answer, Error> {
        self.bridge.command(command(self.end(a)?, self.end(b)?));

        let link = vec![Pair { a: a.to_owned(), b: b.to_owned() }];
        Ok(Answer::PhoneLink { a: a.to_owned(), b: b.to_owned(), cut: link.clone(), healed: link })
    }

    fn slow_phone_link(&self, a: &str, b: &str, seconds: f64) -> Result<Answer, Error> {
        let delay_ms = u64::try_from(delay(seconds)?.as_millis()).unwrap_or(u64::MAX);
        self.change_phone_link(a, b, |a, b| Command::Slow(a, b, delay_ms))
    }

    /// One link between two nodes also ends a split of the class.
    fn heal_between_nodes(&self, a: &str, b: &str) -> Result<Answer, Error> {
        let link = self.net.links().between(a, b)?;
        let phone_links = self.change_links(Command::Heal(End::Node(link.to), End::Node(link.from)));
        Ok(with_links(self.net.links().heal(&[link]), phone_links))
    }

    fn heal_all(&self) -> Answer {
        let phone_links = self.change_links(Command::HealAll);
        with_links(self.net.links().heal_all(), phone_links)
    }

    /// Splits the class too, even if `side` names no phone: phones would carry blocks from one side to the other.
    fn partition(&self, side: &[String]) -> Result<Answer, Error> {
        let side = side.iter().map(|name| self.end(name)).collect::<Result<BTreeSet<End>, Error>>()?;
        let between = self.net.links().across(|node| side.contains(&End::Node(node)));
        if between.is_empty() && side.iter().all(|end| matches!(end, End::Node(_))) {
            return Err(Refusal::plain("refusal.one-side").into());
        }

        let answer = self.net.links().cut(&between);
        Ok(with_links(answer, self.change_links(Command::Partition(side))))
    }

    /// Sends a command, and returns the links of phones that it has cut or healed.
    fn change_links(&self, command: Command) -> Vec<Pair> {
        let before = self.bridge.broken_links();
        self.bridge.command(command);
        let after = self.bridge.broken_links();

        before.symmetric_difference(&after).cloned().map(|(a, b)| Pair { a, b }).collect()
    }

    fn arm(&self, side: &[String]) -> Answer {
        let seats = side.iter().filter_map(|name| self.seat(name)).collect();
        self.send(Command::Attackers(seats))
    }

    fn mute(&self, name: &str) -> Result<Answer, Error> {
        match self.end(name)? {
            End::Seat(seat) => Ok(self.send(Command::Mute(seat))),
            End::Node(_) => Ok(Answer::Done {}),
        }
    }

    /// Where the phones of the class receive money.
    fn addresses(&self) -> Result<Vec<Address>, Error> {
        let prefix = rules::load(&self.net.layout)?.address_prefix;
        let locks: Vec<LockHash> =
            self.bridge.with(|class, _| class.seats().all.iter().filter_map(|seat| seat.state.lock).collect());
        if locks.is_empty() {
            return Err(Refusal::plain("refusal.no-phones").into());
        }

        Ok(locks.into_iter().map(|lock| Address::new(prefix.clone(), lock)).collect())
    }

    /// Alice pays this amount to everybody in the class.
    fn give_coins(&self, amount: &str) -> Result<Answer, Error> {
        let addresses: Vec<String> = self.addresses()?.iter().map(Address::to_string).collect();
        let mut arguments = vec!["send", "--new-order", "--yes", "--json", "--"];
        for address in &addresses {
            arguments.extend([address.as_str(), amount]);
        }

        let alice = self.net.person(PEOPLE[0])?;
        let _turn = alice.wait_for_turn();
        Ok(Answer::Paid(Payment { people: Some(addresses.len()), ..alice.wallet().ask(&arguments)? }))
    }

    /// Alice pays two people with the same coin: the network hears of one payment, and the phones of the other. Each
    /// node keeps what it hears of first.
    fn double_spend(&self) -> Result<Answer, Error> {
        let addresses = self.addresses()?;
        let other = if addresses.len() > 1 { &addresses[addresses.len() - 1] } else { &self.net.settings.miner };

        // The same wallet chooses the same coins for the same amount.
        let first = self.sign_payment(&addresses[0]);
        let second = self.sign_payment(other)?;
        let second = encode::decode_hex(&second, MAX_ENCODED_SIZE).map_err(|error| Error::bad(error.to_string()))?;

        let clients = self.hub.clients();
        let (name, client) = clients.first().ok_or_else(|| self.net.layout.not_running())?;
        client.send_raw_transaction(&first?).map_err(|error| Error::node(name, error))?;
        self.bridge.offer(second);
        Ok(Answer::Done {})
    }

    /// Somebody changes the receiver of a payment that Alice has signed, and offers it to all phones.
    fn forge(&self) -> Result<Answer, Error> {
        let signed = self.sign_payment(&self.addresses()?[0])?;
        let amount = PRICE.parse::<Amount>().unwrap_or_default();
        let forged = change_payment(&signed, 0, self.net.settings.miner.lock, amount).map_err(Error::bad)?;

        self.bridge.offer(forged);
        Ok(Answer::Done {})
    }

    /// Returns a payment of [`PRICE`] from Alice, in hex. It is not sent.
    fn sign_payment(&self, to: &Address) -> Result<String, Error> {
        let alice = self.net.person(PEOPLE[0])?;
        let wallet = alice.wallet();
        wallet.sign(&wallet.prepare(to, PRICE)?)
    }
}

/// Adds to the links that an answer lists as cut or healed.
fn with_links(mut answer: Answer, more: Vec<Pair>) -> Answer {
    if let Answer::Cut { cut: links } | Answer::Healed { healed: links } = &mut answer {
        links.extend(more);
    }
    answer
}
