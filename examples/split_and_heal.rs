//! Starts four real nodes, pays, splits the network and heals it: `cargo run --example split_and_heal`.
//!
//! Each step returns when the nodes have exchanged its result, so the same lines work in a `#[test]`.

use std::error::Error;

use tally_net::testnet::Testnet;

fn main() -> Result<(), Box<dyn Error>> {
    // The network is temporary, and its miners are paused. Dropping `net` stops it.
    let net = Testnet::start(4)?;
    let payment = net.person("alice")?.pay("bob", "2.5".parse()?)?;
    net.mine(1)?;
    assert_eq!(payment.confirmations()?, 1);

    let bob = net.person("bob")?;
    assert_eq!(bob.balance()?, "1002.5".parse()?);
    println!("Alice paid Bob in {}", payment.txid);

    // Alice uses node-1 and Bob node-3, so he does not see her second payment.
    net.split(&["node-1", "node-2"])?;
    let second = net.person("alice")?.pay("bob", "10".parse()?)?;
    net.mine_on("node-1", 1)?;
    assert_eq!(second.confirmations()?, 1);
    assert_eq!(bob.balance()?, "1002.5".parse()?);
    println!("Split: only Alice's side has confirmed her second payment.");

    // Bob's side does more work, so its chain wins.
    net.mine_on("node-3", 2)?;
    net.heal()?;
    assert_eq!(payment.confirmations()?, 3);
    assert_eq!(second.confirmations()?, 0);
    println!("Healed: after the reorg, the second payment is unconfirmed again.");

    // The payment is still valid, and has returned to the mempool.
    net.mine(1)?;
    assert_eq!(second.confirmations()?, 1);
    assert_eq!(bob.balance()?, "1012.5".parse()?);
    println!("The next block confirms it. Bob has {} TALLY.", bob.balance()?.short());
    Ok(())
}
