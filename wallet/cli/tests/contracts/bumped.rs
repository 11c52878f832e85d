//! Channels whose payer replaces the first transaction with `wallet bump`.

use tally_process::shell;

use super::channel::Channel;
use super::support::{Network, TALLY};

#[test]
#[ignore = "long"]
fn a_channel_survives_a_bumped_opening() {
    let network = Network::start("bumped");
    let [payer, receiver] = ["payer", "receiver"].map(|name| network.wallet(name));
    network.fund(&payer);
    let (key, address) = (receiver.key(), receiver.address());
    payer.text(&["channel", "open", "pay", &key, &address, "10", "--lock", "30", "--yes"]);
    // A payment from the old coin is lost with it.
    payer.text(&["channel", "pay", "pay", "1"]);
    let first = payer.json(&["history"])[0]["txid"].as_str().unwrap().to_owned();
    payer.json(&["bump", &first, "--yes"]);
    // A payment would hide the new opening.
    assert!(payer.error(1, &["channel", "pay", "pay", "1"]).contains("the first transaction was replaced"));
    let status = payer.json(&["channel", "status", "pay"]);
    assert_eq!((&status["state"], &status["paid"]), (&"opening".into(), &0.into()));
    network.mine(1);
    // The receiver accepts the smaller channel, and the payer can have it refunded.
    let opening = receiver.receive("opening", status["opening"].as_str().unwrap());
    assert_eq!(receiver.json(&["channel", "accept", "earn", &opening, "--confirmations", "1"])["state"], "open");
    network.mine_until(status["refund_height"].as_u64().unwrap() - 1);
    assert_eq!(payer.json(&["channel", "refund", "pay"])["state"], "refunding");
    network.mine(1);
    assert_eq!(payer.json(&["channel", "status", "pay"])["state"], "refunded");
}

#[test]
#[ignore = "long"]
fn a_receiver_accepts_the_bumped_opening() {
    let channel = Channel::offer("10");
    let Channel { network, payer, receiver } = &channel;
    let accept = |opening: &str| receiver.run(&["channel", "accept", "earn", opening, "--confirmations", "0"]);
    assert_eq!(accept("opening").code, 0);
    assert_eq!(channel.pay("1"), TALLY);
    // The owner chooses another name for the channel's policy.
    let name = || receiver.json(&["policy", "list"])[0]["name"].as_str().unwrap().to_owned();
    let forgotten = receiver.json(&["policy", "forget", &name(), "--yes"]);
    receiver.json(&["policy", "add", "guest", forgotten["text"].as_str().unwrap(), "--yes"]);
    let first = payer.json(&["history"])[0]["txid"].as_str().unwrap().to_owned();
    payer.json(&["bump", &first, "--yes"]);
    let status = payer.json(&["channel", "status", "pay"]);
    receiver.receive("newer", status["opening"].as_str().unwrap());
    // Nodes refuse the last transaction, because its coin is gone.
    let closing = receiver.error(4, &["channel", "close", "earn"]);
    let command = format!("`wallet --wallet {} channel accept earn OPENING`", shell::word(&receiver.file));
    assert!(closing.contains(&command), "{closing}");
    // A miner may still know only the first one, or a reorganisation may confirm it. Then the payment counts.
    for (blocks, depth) in [(0, 0), (1, 1), (4, 5)] {
        network.mine(blocks);
        let early = accept("newer");
        let needs = format!("has {depth} confirmations and needs 6, because the old one may still win");
        assert!(early.code == 1 && early.stderr.contains(&needs), "{early:?}");
    }
    network.mine(1);
    assert!(receiver.run(&["channel", "status", "earn"]).stderr.contains(&command));
    let accepted = accept("newer");
    assert!(accepted.code == 0 && accepted.stderr.contains("1.00000000 TALLY that were paid before"), "{accepted:?}");
    assert_eq!(name(), "guest");
    assert_eq!(channel.pay("2"), 2 * TALLY);
    receiver.json(&["channel", "close", "earn"]);
    network.mine(1);
    assert_eq!(receiver.confirmed(), 2 * TALLY);
}

#[test]
fn a_forgotten_bump_is_not_a_cancellation() {
    let mut channel = Channel::offer("10");
    let first = channel.payer.json(&["history"])[0]["txid"].as_str().unwrap().to_owned();
    channel.payer.json(&["bump", &first, "--yes"]);
    channel.network.restart();
    let [rpc, url, cookie, file, ..] = channel.network.place();
    let pay = ["channel", "pay", "pay", "1", &rpc, &url, &cookie, &file];
    let refused = channel.payer.error(1, &pay);
    assert!(refused.contains("the first transaction was replaced"), "{refused}");
    channel.network.restart();
    let [rpc, url, cookie, file, ..] = channel.network.place();
    let status = channel.payer.json(&["channel", "status", "pay", &rpc, &url, &cookie, &file]);
    assert_eq!(status["state"], "opening");
    assert!(status["opening"].is_string(), "{status}");
}

#[test]
#[ignore = "long"]
fn a_printed_opening_is_stored() {
    let mut channel = Channel::offer("10");
    channel.payer.json(&["bump", &channel.network.mempool()[0], "--yes"]);
    channel.network.lose_mempool();

    let opening = channel.receiver.receive("opening", &channel.payer.text(&["channel", "status", "pay"]));
    channel.network.mine(1);
    channel.receiver.text(&["channel", "accept", "earn", &opening, "--confirmations", "1"]);
    assert_eq!(channel.pay("1"), TALLY);
}
