//! How the terminal describes a coinbase.

use super::shell::{Shell, UP, eventually};

#[test]
fn a_reward_names_its_fees_and_its_commitment() {
    let shell = Shell::new();
    shell.must(UP);
    // By then, the miners commit to filters.
    shell.must("testnet mine --blocks 100");
    let payment = shell.json("wallet send bob 3 --yes");
    let txid = payment["txid"].as_str().unwrap();
    eventually("the miner has the payment", || shell.run("testnet rpc --node 1 getrawmempool").stdout.contains(txid));
    shell.must("testnet mine node-1");
    eventually("the wallet's node has the block", || shell.json("testnet rpc --node 2 getblockcount") == 101);

    let reward = shell.json("show 101 --node 1")["transactions"][0]["txid"].as_str().unwrap().to_owned();
    let value = format!("50.{:08}", payment["fee"].as_u64().unwrap());
    for command in [format!("show {reward} --node 1"), format!("wallet -w miner transaction {reward}")] {
        let text = shell.must(&command).text;
        for part in ["No inputs: new money and fees", "2 outputs", &value, "not a coin: it commits to the filters"] {
            assert!(text.contains(part), "{command}: {text}");
        }
    }
}
