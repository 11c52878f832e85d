//! The receiver's wallet closes a channel whose time lock is about to end.

use std::fs;

use serde_json::Value;
use tally_primitives::units::Amount;
use tally_testing::port::ClosedPort;

use super::channel::Channel;
use super::crowd::Crowd;
use super::support::TALLY;

const CLOSES: &str = "so the wallet closes the channel with its newest payment: 3.00000000 TALLY";

/// `channel receive` accepts payments until this many blocks are left.
const MARGIN: u64 = 6;

impl Channel {
    fn with_two_payments() -> Channel {
        let channel = Channel::open();
        channel.pay("1");
        channel.pay("2");
        channel
    }

    /// Mines until the receiver can use only this many more blocks.
    fn leave(&self, blocks: u64) {
        let refund_height = self.payer.json(&["channel", "status", "pay"])["refund_height"].as_u64().unwrap();
        self.network.mine_until(refund_height - blocks - 1);
    }

    fn said_by_balance(&self, options: &[&str]) -> String {
        self.receiver.error(0, &[&["balance"], options].concat())
    }
}

#[test]
#[ignore = "long"]
fn a_sync_closes_once_payments_are_refused() {
    let channel = Channel::with_two_payments();
    fs::remove_file(channel.receiver.path("earn")).unwrap();

    channel.leave(MARGIN);
    assert_eq!(channel.said_by_balance(&[]), "");

    channel.leave(MARGIN - 1);
    channel.receiver.text(&["orders"]);
    assert_eq!(channel.network.mempool().len(), 0, "this command sends nothing");

    assert!(channel.said_by_balance(&[]).contains(CLOSES));
    assert_eq!(channel.said_by_balance(&[]), "");

    channel.network.mine(1);
    assert_eq!(channel.said_by_balance(&[]), "");
    assert_eq!(channel.receiver.confirmed(), 3 * TALLY);
}

#[test]
#[cfg(unix)]
#[ignore = "long"]
fn a_pipe_as_state_file_blocks_no_command() {
    let channel = Channel::with_two_payments();
    let state_file = channel.receiver.path("earn");
    fs::remove_file(&state_file).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&state_file).status().unwrap().success());

    channel.leave(2);
    assert!(channel.said_by_balance(&[]).contains(CLOSES));
}

#[test]
#[ignore = "long"]
fn a_forgotten_closing_is_sent_again() {
    let mut channel = Channel::with_two_payments();
    channel.leave(2);
    channel.said_by_balance(&[]);

    channel.network.lose_mempool();
    assert!(channel.said_by_balance(&[]).contains(CLOSES));
}

#[test]
#[ignore = "long"]
fn light_mode_closes_too() {
    let mut channel = Channel::with_two_payments();
    let light = ["--light", &channel.network.peer()];
    channel.leave(2);
    let ended = channel.receiver.run(&[&["balance", "--json"][..], &light].concat());
    assert!(ended.stderr.contains(CLOSES), "{ended:?}");
    assert_eq!(serde_json::from_str::<Value>(&ended.stdout).unwrap()["pending"], 3 * TALLY);

    channel.network.mine(1);
    assert!(!channel.said_by_balance(&light).contains("channel-"));
    assert_eq!(channel.receiver.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_closing_in_a_rush_hour_gets_a_child() {
    let channel = Channel::with_two_payments();
    let crowd = Crowd::new(&channel.network, &channel.payer);
    channel.leave(1);
    crowd.pay(40, 30);

    let ended = channel.receiver.run(&["balance", "--json"]);
    let balance: Value = serde_json::from_str(&ended.stdout).unwrap();
    let remains = Amount::from_notches(balance["pending"].as_u64().unwrap());
    let fee = Amount::from_notches(3 * TALLY - remains.to_notches());
    assert!(ended.stderr.contains(&format!("That fee is {fee} TALLY, and {remains} TALLY remain")), "{ended:?}");

    channel.network.mine(1);
    assert_eq!(channel.payer.json(&["channel", "status", "pay"])["state"], "closed");
}

#[test]
fn a_channel_without_payments_is_left_alone() {
    let channel = Channel::open();
    channel.leave(2);
    assert_eq!(channel.said_by_balance(&[]), "");
    assert_eq!(channel.network.mempool().len(), 0);
}

#[test]
#[ignore = "long"]
fn a_failure_warns_until_a_block_has_the_refund() {
    let mut channel = Channel::with_two_payments();
    channel.leave(0);
    channel.payer.text(&["channel", "refund", "pay"]);
    let refund = channel.network.mempool().remove(0);
    channel.payer.text(&["speed-up", &refund, "--fee-rate", "50", "--yes"]);

    let said = channel.said_by_balance(&[]);
    assert!(said.starts_with("warning: ") && said.contains("cannot close that channel"), "{said}");

    channel.network.mine(1);
    assert_eq!(channel.said_by_balance(&[]), "");
    let light = ["--light", &channel.network.peer()];
    assert!(!channel.said_by_balance(&light).contains("channel-"));
}

#[test]
#[ignore = "long"]
fn commands_without_a_sync_close_too() {
    let mut channel = Channel::with_two_payments();
    channel.receiver.receive("late", &channel.payer.text(&["channel", "pay", "pay", "1"]));
    channel.leave(2);

    for command in [&["policy", "list"][..], &["channel", "status", "earn"], &["channel", "receive", "earn", "late"]] {
        let ended = channel.receiver.run(command);
        assert!(ended.stderr.contains(CLOSES), "{command:?}: {ended:?}");
        assert_eq!(ended.stderr.contains("accepts no more payments"), command.contains(&"receive"), "{ended:?}");
        channel.network.lose_mempool();
    }
}

#[test]
fn an_old_state_file_lowers_no_payment() {
    let channel = Channel::open();
    let Channel { network, receiver, .. } = &channel;
    fs::copy(receiver.path("earn"), receiver.path("old")).unwrap();
    channel.pay("1");
    fs::copy(receiver.path("payment"), receiver.path("first")).unwrap();
    channel.pay("2");

    let refused = receiver.error(1, &["channel", "receive", "old", "first"]);
    assert!(refused.contains("adds nothing: 3.00000000 TALLY were paid before"), "{refused}");

    assert_eq!(receiver.json(&["channel", "close", "old"])["paid"], 3 * TALLY);
    network.mine(1);
    assert_eq!(receiver.json(&["channel", "status", "old"])["state"], "closed");

    let nowhere = ClosedPort::hold();
    assert!(!receiver.error(0, &["address", "--rpc", &nowhere.url()]).contains("channel-"));
    assert_eq!(receiver.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn an_old_wallet_file_lowers_no_payment() {
    let channel = Channel::open();
    channel.pay("1");
    let old = fs::read(&channel.receiver.file).unwrap();
    channel.pay("2");
    fs::write(&channel.receiver.file, old).unwrap();

    channel.leave(2);
    assert!(channel.said_by_balance(&[]).contains(CLOSES));
}

#[test]
#[ignore = "long"]
fn a_bumped_opening_voids_a_larger_payment() {
    let channel = Channel::offer("10");
    let Channel { network, payer, receiver } = &channel;
    let accept = |opening| receiver.text(&["channel", "accept", "earn", opening, "--confirmations", "0"]);
    accept("opening");
    channel.pay("5");
    fs::copy(receiver.path("earn"), receiver.path("old")).unwrap();

    payer.json(&["bump", &network.mempool()[0], "--yes"]);
    network.mine(6);
    receiver.receive("newer", payer.json(&["channel", "status", "pay"])["opening"].as_str().unwrap());
    accept("newer");
    channel.pay("2");

    assert_eq!(receiver.json(&["channel", "close", "old"])["paid"], 2 * TALLY);
    network.mine(1);
    assert_eq!(receiver.confirmed(), 2 * TALLY);
}
