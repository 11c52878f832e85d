//! The receiver's wallet closes a channel whose time lock is about to end.

use std::fs;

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
    assert!(channel.said_by_balance(&light).contains(CLOSES));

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

    assert!(channel.said_by_balance(&[]).contains("pays a fee for both"));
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
fn an_old_state_file_lowers_no_payment() {
    let channel = Channel::open();
    channel.pay("1");
    fs::copy(channel.receiver.path("earn"), channel.receiver.path("old")).unwrap();
    channel.pay("2");

    channel.receiver.text(&["channel", "status", "old"]);
    channel.leave(2);
    assert!(channel.said_by_balance(&[]).contains(CLOSES));
}

#[test]
#[ignore = "long"]
fn the_state_file_teaches_an_old_wallet_file() {
    let channel = Channel::open();
    let old = fs::read(&channel.receiver.file).unwrap();
    channel.pay("3");
    fs::write(&channel.receiver.file, old).unwrap();

    channel.receiver.text(&["channel", "status", "earn"]);
    channel.leave(2);
    assert!(channel.said_by_balance(&[]).contains(CLOSES));
}
