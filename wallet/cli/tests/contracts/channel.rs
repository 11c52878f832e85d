//! A payment channel: many payments, two transactions.

use std::time::Duration;

use serde_json::Value;
use tally_process::shell;
use tally_testing::port::ClosedPort;
use tally_wallet_library::files::replace::FileLock;

use super::crowd::Crowd;
use super::support::{Network, Person, TALLY};

pub struct Channel {
    pub network: Network,
    pub payer: Person,
    pub receiver: Person,
}

impl Channel {
    /// Sends the first transaction, and gives the receiver the file `opening`.
    pub fn offer(amount: &str) -> Channel {
        let network = Network::start("channel");
        let [payer, receiver] = ["payer", "receiver"].map(|name| network.wallet(name));
        network.fund(&payer);
        let (key, address) = (receiver.key(), receiver.address());
        let opening = payer.text(&["channel", "open", "pay", &key, &address, amount, "--lock", "30", "--yes"]);
        receiver.receive("opening", &opening);
        Channel { network, payer, receiver }
    }

    pub fn open() -> Channel {
        let Channel { network, payer, receiver } = Channel::offer("10");
        let opening = receiver.path("opening");
        let accept = ["channel", "accept", "earn", &opening, "--confirmations", "1"];
        assert!(receiver.error(1, &accept).contains("has 0 confirmations"));
        network.mine(1);
        assert_eq!(receiver.json(&accept)["state"], "open");
        // With a second state file every payment would count twice.
        let twice = ["channel", "accept", "earn2", &opening, "--confirmations", "1"];
        assert!(receiver.error(1, &twice).contains("has it already"));
        Channel { network, payer, receiver }
    }

    /// Pays, and returns the receiver's total.
    pub fn pay(&self, amount: &str) -> u64 {
        let payment = self.payer.text(&["channel", "pay", "pay", amount]);
        let payment = self.receiver.receive("payment", &payment);
        self.receiver.json(&["channel", "receive", "earn", &payment])["paid"].as_u64().unwrap()
    }

    /// The payer sends another coin to the channel's policy. Returns the policy's name and the coin.
    pub fn add_coin(&self, amount: &str) -> (String, Value) {
        let policy = self.payer.json(&["policy", "list"])[0].clone();
        let sent = self.payer.json(&["send", policy["address"].as_str().unwrap(), amount, "--yes"]);
        self.network.mine(1);
        let coins = self.payer.json(&["policy", "coins"]);
        let coin = coins.as_array().unwrap().iter().find(|coin| coin["coin"]["txid"] == sent["txid"]).unwrap();
        (policy["name"].as_str().unwrap().to_owned(), coin["coin"].clone())
    }

    /// The payer makes an opening for a second coin under the same lock. Returns the file.
    fn open_again(&self) -> String {
        let (_, coin) = self.add_coin("20");
        let state = std::fs::read(self.payer.path("pay")).unwrap();
        let mut state: Value = serde_json::from_slice(&state).unwrap();
        state["channel"]["coin"] = coin;
        state["channel"]["terms"]["capacity"] = (20 * TALLY).into();
        (state["paid"], state["latest"]) = (0.into(), Value::Null);
        let forged = self.payer.receive("forged", &state.to_string());
        let opening = self.payer.text(&["channel", "pay", &forged]);
        self.receiver.receive("second", &opening)
    }
}

#[test]
fn the_receiver_closes_with_the_best_payment() {
    let channel = Channel::open();
    assert!(channel.receiver.error(1, &["channel", "close", "earn"]).contains("nothing was paid"));
    let (key, address) = (channel.receiver.key(), channel.receiver.address());
    let too_much = ["channel", "open", "large", &key, &address, "100000", "--lock", "30", "--yes"];
    assert!(channel.payer.error(3, &too_much).contains("not enough funds"));
    assert_eq!(channel.payer.json(&["policy", "list"]).as_array().unwrap().len(), 1, "only the open channel's");
    let sums = ["0.5", "0.25", "3"].map(|amount| channel.pay(amount));
    assert_eq!(sums, [TALLY / 2, TALLY * 3 / 4, TALLY * 15 / 4]);
    // The same payment again adds nothing.
    let again = channel.payer.text(&["channel", "pay", "pay"]);
    let again = channel.receiver.receive("again", &again);
    assert!(channel.receiver.error(1, &["channel", "receive", "earn", &again]).contains("adds nothing"));
    assert!(channel.payer.error(1, &["channel", "pay", "pay", "7"]).contains("6.2499"));
    assert!(channel.payer.error(1, &["channel", "refund", "pay"]).contains("you can take the coins back from block"));
    assert!(channel.payer.error(1, &["channel", "close", "pay"]).contains("only the receiver"));
    let before = channel.payer.confirmed();
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"])["state"], "closing");
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"])["state"], "closing");
    let pay_late = || channel.payer.error(1, &["channel", "pay", "pay", "1"]);
    assert!(pay_late().contains("this channel is over: the receiver has closed it"));
    channel.network.mine(1);
    assert!(pay_late().contains("this channel is over: the receiver has closed it"));
    let closed = channel.payer.json(&["channel", "status", "pay"]);
    assert_eq!(closed["state"], "closed");
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["state"], "closed");
    // The payer's change has its own policy until it is spent.
    let to = channel.payer.address();
    channel.payer.json(&["send", &to, "max", "--from", closed["change"].as_str().unwrap(), "--yes"]);
    channel.network.mine(1);
    assert_eq!(channel.payer.json(&["channel", "status", "pay"])["change"], Value::Null);
    assert_eq!(channel.payer.json(&["policy", "list"]), serde_json::json!([]));
    assert_eq!(channel.receiver.confirmed(), TALLY * 15 / 4);
    let back = channel.payer.confirmed() - before;
    assert!(back < TALLY * 25 / 4 && back > TALLY * 25 / 4 - 2000, "{back}");
}

#[test]
#[ignore = "long"]
fn a_payment_that_never_arrived_does_not_count() {
    let channel = Channel::open();
    channel.pay("0.5");
    channel.payer.text(&["channel", "pay", "pay", "3"]);
    // The receiver has 0.5, and must have 0.75.
    for _ in 0..2 {
        let payment = channel.payer.text(&["channel", "pay", "pay", "--total", "0.75"]);
        channel.receiver.receive("payment", &payment);
    }
    let payment = channel.receiver.path("payment");
    assert_eq!(channel.receiver.json(&["channel", "receive", "earn", &payment])["paid"], TALLY * 3 / 4);
    assert_eq!(channel.payer.json(&["channel", "status", "pay"])["paid"], TALLY * 3 / 4);
    assert_eq!(channel.pay("0.25"), TALLY);
}

fn policies(person: &Person) -> Vec<String> {
    let policies = person.json(&["policy", "list"]);
    policies.as_array().unwrap().iter().map(|policy| policy["name"].as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "long"]
fn every_payment_remembers_the_rests_policy() {
    let channel = Channel::open();
    let names = || {
        let names = policies(&channel.payer).into_iter();
        names.filter(|name| name.ends_with("-change")).collect::<Vec<String>>()
    };
    channel.pay("1");
    let known = names();
    assert_eq!(known.len(), 1);
    // As in a channel of an older version.
    channel.payer.text(&["policy", "forget", &known[0]]);
    channel.pay("1");
    assert_eq!(names(), known);
}

#[test]
#[ignore = "long"]
fn a_restored_wallet_lists_the_channel_again() {
    let channel = Channel::open();
    channel.pay("1");
    let known = [&channel.payer, &channel.receiver].map(policies);
    assert_eq!(known.each_ref().map(Vec::len), [2, 1]);
    let restore = |name, other| {
        let (restored, _) = channel.network.restore(name, other);
        assert_eq!(policies(&restored), Vec::<String>::new());
        restored
    };
    // A payment needs no node.
    let payer = restore("paying", &channel.payer);
    let closed = ClosedPort::hold();
    let payment = payer.text(&["channel", "pay", "pay", "1", "--rpc", &closed.url()]);
    assert_eq!(policies(&payer), known[0]);
    assert_eq!(payer.json(&["policy", "list"])[0]["confirmed"], 10 * TALLY);
    let looking = restore("looking", &channel.payer);
    looking.json(&["channel", "status", "pay"]);
    assert_eq!(policies(&looking), known[0]);
    let receiver = restore("earning", &channel.receiver);
    let payment = receiver.receive("payment", &payment);
    assert_eq!(receiver.json(&["channel", "receive", "earn", &payment])["paid"], 2 * TALLY);
    assert_eq!(policies(&receiver), known[1]);
}

#[test]
#[ignore = "long"]
fn words_find_the_change_of_closed_channels() {
    let channel = Channel::open();
    channel.pay("1");
    channel.receiver.json(&["channel", "close", "earn"]);
    channel.network.mine(1);
    let (payer, said) = channel.network.restore("restored", &channel.payer);
    let before = payer.confirmed();
    let rest = said["rests"][0].as_str().expect("the rest is found");
    payer.json(&["send", &payer.address(), "max", "--from", rest, "--yes"]);
    channel.network.mine(1);
    let back = payer.confirmed() - before;
    assert!(back < 9 * TALLY && back > 9 * TALLY - 2000, "{back}");
    // The channel's key is not used again.
    assert_eq!(payer.key(), channel.payer.key());
}

#[test]
#[ignore = "long"]
fn printed_commands_name_the_wallet() {
    let channel = Channel::open();
    channel.pay("1");
    channel.receiver.json(&["channel", "close", "earn"]);
    channel.network.mine(1);
    let payer = &channel.payer;
    let command =
        |person: &Person| format!("\n  wallet --wallet {} send ADDRESS max --from ", shell::word(&person.file));
    assert!(payer.text(&["channel", "status", "pay"]).contains(&command(payer)));
    let words = payer.receive("words", &payer.text(&["words", "--yes"]));
    let place = channel.network.place();
    let place = place.each_ref().map(String::as_str);
    let restore = [&["restore", "--no-passphrase", "--words-file", &words][..], &place].concat();
    let restored = payer.moved_to("restored");
    assert!(restored.text(&restore).contains(&command(&restored)));
    // The default wallet needs no name.
    let usual = payer.moved_to(".tallystick/wallet");
    assert!(usual.text(&restore).contains("\n  wallet send ADDRESS max --from "));
}

#[test]
#[ignore = "long"]
fn an_unsent_closing_costs_no_later_payment() {
    let channel = Channel::open();
    // The opening is shown until something is paid.
    let opening = std::fs::read_to_string(channel.receiver.path("opening")).unwrap();
    assert_eq!(channel.payer.text(&["channel", "pay", "pay"]), opening);
    assert!(channel.payer.text(&["channel", "status", "pay"]).ends_with(&opening));
    channel.pay("1");
    assert!(!channel.payer.text(&["channel", "status", "pay"]).contains("BEGIN"));
    // Nothing listens there. The node on the command line counts, not the one of the settings.
    let closed = ClosedPort::hold();
    channel.receiver.error(5, &["channel", "close", "earn", "--rpc", &closed.url()]);
    assert_eq!(channel.pay("2"), 3 * TALLY);
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"])["state"], "closing");
    channel.network.mine(1);
    assert_eq!(channel.receiver.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_closing_with_low_fee_is_sped_up() {
    let channel = Channel::open();
    channel.pay("1");
    let slow = || channel.receiver.json(&["channel", "status", "earn"])["slow"].clone();
    assert_eq!(slow(), Value::Null);
    // Fees have risen since.
    channel.network.mine(4);
    let crowd = Crowd::new(&channel.network, &channel.payer);
    crowd.pay(30, 50);
    // Fewer blocks are left than it seems.
    assert_eq!(slow()["fee_rate"], 1000);
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"])["slow"], Value::Null, "it has added a child");

    crowd.pay(30, 80);
    let closing = channel.receiver.text(&["channel", "status", "earn"]);
    let (_, command) = closing.split_once("  wallet --wallet ").expect(&closing);
    let words = tally_testing::shell_words(command.lines().next().unwrap());
    let words = Vec::from_iter(words.iter().map(String::as_str));
    assert_eq!(words[0], channel.receiver.file.to_str().unwrap());
    channel.receiver.json(&[&words[1..], &["--yes"]].concat());
    assert_eq!(slow(), Value::Null, "all together pay enough");
    channel.network.mine(1);
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["state"], "closed");
}

#[test]
#[ignore = "long"]
fn an_unclosed_channel_is_refunded() {
    let channel = Channel::open();
    channel.pay("1");
    let status = channel.payer.json(&["channel", "status", "pay"]);
    let refund_height = status["refund_height"].as_u64().unwrap();
    channel.network.mine_until(refund_height - 7);
    assert_eq!(channel.pay("1"), 2 * TALLY);
    assert!(channel.receiver.text(&["channel", "status", "earn"]).contains("its time lock ends soon"));
    channel.network.mine_until(refund_height - 2);
    channel.payer.error(1, &["channel", "refund", "pay"]);
    channel.network.mine(1);
    let refund = channel.payer.json(&["channel", "refund", "pay"]);
    assert_eq!((&refund["state"], &refund["paid"]), (&"refunding".into(), &0.into()));
    assert!(channel.payer.error(1, &["channel", "pay", "pay", "1"]).contains("taken everything back"));
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["state"], "refunding");
    channel.network.mine(1);
    assert_eq!(channel.payer.json(&["channel", "refund", "pay"])["state"], "refunded");
    // The opening was replaced, and the channel holds another coin now.
    let status = channel.receiver.json(&["channel", "close", "earn"]);
    assert_eq!((&status["state"], &status["paid"]), (&"refunded".into(), &0.into()));
    let held = channel.payer.confirmed();
    assert!(held < 50 * TALLY && held > 50 * TALLY - 3000, "{held}");
    assert_eq!(channel.receiver.confirmed(), 0);
}

/// Otherwise the payer could take the payments back with a second coin.
#[test]
#[ignore = "long"]
fn a_second_coin_does_not_replace_the_channel() {
    let channel = Channel::open();
    channel.pay("1");
    let second = channel.open_again();
    let refused = channel.receiver.error(1, &["channel", "accept", "earn", &second, "--confirmations", "1"]);
    assert!(refused.contains("may still be valid"), "{refused}");
    assert_eq!(channel.pay("1"), 2 * TALLY);
}

/// Otherwise the end of the first channel would look like the end of the second, and the receiver would never send the last transaction.
#[test]
#[ignore = "long"]
fn a_lock_serves_for_one_channel_only() {
    let channel = Channel::open();
    channel.pay("1");
    channel.receiver.json(&["channel", "close", "earn"]);
    channel.network.mine(1);
    // The receiver's wallet forgets the policy.
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["state"], "closed");
    let opening = channel.open_again();
    let refused = channel.receiver.error(1, &["channel", "accept", "earn2", &opening, "--confirmations", "1"]);
    assert!(refused.contains("were spent before"), "{refused}");
}

#[test]
#[ignore = "long"]
fn only_the_channels_own_coin_ends_it() {
    let channel = Channel::open();
    channel.pay("1");
    let (policy, coin) = channel.add_coin("0.01");
    let refund_height = channel.payer.json(&["channel", "status", "pay"])["refund_height"].as_u64().unwrap();
    channel.network.mine_until(refund_height - 1);
    let coin = format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"]);
    let back = ["send", &channel.payer.address(), "max", "--from", &policy, "--coins", &coin, "--yes"];
    channel.payer.json(&back);
    channel.network.mine(1);
    assert_eq!(channel.payer.json(&["channel", "status", "pay"])["state"], "open");
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"])["state"], "closing");

    // The time is over, so a child lifts both to the highest rate. The payer has paid for the 422 bytes of the parent at 1.
    channel.network.mine(1);
    assert_eq!(channel.receiver.confirmed(), TALLY - (1_000 * (422 + 220) - 422));
}

#[test]
fn a_late_answer_locks_nothing() {
    let network = Network::start("patience");
    let [payer, receiver] = ["payer", "receiver"].map(|name| network.wallet(name));
    network.fund(&payer);
    let (key, address) = (receiver.key(), receiver.address());
    let open = ["channel", "open", "pay", &key, &address, "10", "--lock"];
    // The receiver would have to close it immediately.
    assert!(payer.error(1, &[&open[..], &["12", "--yes"]].concat()).contains("at least 13"));
    let mut terminal = payer.terminal(&[&open[..], &["30"]].concat());
    terminal.wait_for("Lock them? [y/N]");
    network.mine(18);
    terminal.answer("", "y");
    let shown = terminal.finish_with(1);
    assert!(shown.contains("locked for 12 more blocks"), "{shown}");
    assert_eq!(payer.confirmed(), 50 * TALLY);
    assert!(!std::path::Path::new(&payer.path("pay")).exists());
}

#[test]
fn accept_explains_an_existing_state_file() {
    let channel = Channel::open();
    let accept = |state: &str| {
        let accept = ["channel", "accept", state, "opening", "--confirmations", "1"];
        channel.receiver.error(1, &accept)
    };
    assert!(accept("earn").contains("accepted this opening already"));
    let damaged = channel.receiver.receive("damaged", "{");
    assert!(accept(&damaged).contains("does not describe a payment channel"));
}

#[test]
#[ignore = "long"]
fn a_payment_is_checked_under_the_lock() {
    let channel = Channel::open();
    channel.pay("1");
    let payment = channel.payer.text(&["channel", "pay", "pay", "1"]);
    let payment = channel.receiver.receive("late", &payment);
    // A copy of the wallet has a lock of its own.
    let (copy, _) = channel.network.restore("copy", &channel.receiver);
    std::fs::copy(channel.receiver.path("earn"), channel.receiver.path("earn-copy")).unwrap();
    let lock = FileLock::acquire(&channel.receiver.file, Duration::from_secs(60)).unwrap();
    let receiving = channel.receiver.start(&["channel", "receive", "earn", &payment]);
    assert_eq!(copy.json(&["channel", "close", "earn-copy"])["state"], "closing");
    drop(lock);
    let received = receiving.wait_with_output().unwrap();
    assert_eq!(received.status.code(), Some(1), "{received:?}");
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["paid"], TALLY);
}
