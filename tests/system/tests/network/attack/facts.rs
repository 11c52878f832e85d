//! What an attack did according to the nodes, and checks of its figures against that. Only the two txids come from the
//! attack itself.

use std::fs;

use serde_json::{Value, json};
use tally_net::files::Layout;
use tally_net::network::Settings;
use tally_present::flow::rounded;
use tally_present::human::counted;
use tally_primitives::units::Amount;
use tally_rpc::client::Client;
use tally_system::network::{Net, nodes};

/// The price, and the subsidy of a block.
const FIFTY_TALLY: i64 = 5_000_000_000;

/// The attack's state, which the page shows. `null` before an attack.
pub fn record(layout: &Layout) -> Value {
    fs::read(layout.attack()).map_or(Value::Null, |text| serde_json::from_slice(&text).expect("JSON"))
}

#[track_caller]
pub fn number(value: &Value) -> i64 {
    value.as_i64().expect("a number")
}

#[track_caller]
fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn block(client: &Client, hash: &Value) -> Value {
    client.call("getblock", vec![hash.clone(), json!(2)]).expect("a block")
}

/// The blocks above `fork` of the branch that ends at `tip`, the lowest first.
fn branch(client: &Client, tip: &Value, fork: i64) -> Vec<Value> {
    let mut blocks = Vec::new();
    let mut next = block(client, tip);
    while number(&next["height"]) > fork {
        let parent = block(client, &next["previousblockhash"]);
        blocks.insert(0, std::mem::replace(&mut next, parent));
    }
    blocks
}

/// The block of the active chain that contains a transaction.
pub fn block_with(client: &Client, txid: &Value) -> Option<Value> {
    let info: Value = client.call("getrawtransaction", vec![txid.clone(), json!(1)]).ok()?;
    (info["in_active_chain"] == true).then(|| block(client, &info["blockhash"]))
}

fn transaction<'a>(block: &'a Value, txid: &Value) -> Option<&'a Value> {
    list(&block["tx"]).iter().find(|transaction| transaction["txid"] == *txid)
}

fn in_tally(notches: i64) -> String {
    rounded(Amount::from_notches(notches.unsigned_abs())).short()
}

/// Lines may be wrapped, and columns aligned.
#[track_caller]
pub fn assert_says(text: &str, parts: &[impl AsRef<str>]) {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part.as_ref()), "`{}` is missing:\n{text}", part.as_ref());
    }
}

/// A double spend that has succeeded.
#[derive(Debug)]
pub struct Facts {
    pub fork: i64,
    /// The blocks above the fork that pay Alice.
    pub hers: i64,
    pub dropped: i64,
    /// Of the payment, on the dropped branch.
    confirmations: i64,
    /// The outputs of her payment to herself, in notches.
    back: Vec<i64>,
}

impl Facts {
    /// Asks the nodes about the last attack, and compares its record and both wallets with their answers.
    pub fn of_checked_win(net: &Net) -> Facts {
        let record = record(&net.layout);
        let client = net.client(0);
        let first = block_with(&client, &record["conflict"]).expect("the chain has the double spend");
        let fork = number(&first["height"]) - 1;
        for node in 0..nodes(&net.report).len() {
            assert_eq!(block_with(&net.client(node), &record["payment"]), None, "node {node} has the payment");
        }

        let alice = json!(Settings::of_existing(&net.layout).expect("settings").alice);
        let mut hers = branch(&client, &json!(client.best_block_hash().expect("a tip")), fork);
        hers.retain(|block| block["tx"][0]["vout"][0]["address"] == alice);

        let tips: Vec<Value> = client.call("getchaintips", vec![]).expect("tips");
        let stale = tips.iter().filter(|tip| tip["status"] == "valid-fork");
        let branches = stale.map(|tip| branch(&client, &tip["hash"], fork));
        let rivals = branches.filter(|blocks| blocks.first().is_some_and(|block| block["hash"] != first["hash"]));
        let dropped = rivals.max_by_key(Vec::len).unwrap_or_default();
        let confirming = dropped.iter().skip_while(|block| transaction(block, &record["payment"]).is_none());

        let conflict = transaction(&first, &record["conflict"]).expect("its block has it");
        let facts = Facts {
            fork,
            hers: hers.len().try_into().expect("few"),
            dropped: dropped.len().try_into().expect("few"),
            confirmations: confirming.count().try_into().expect("few"),
            back: list(&conflict["vout"]).iter().map(|output| number(&output["value"])).collect(),
        };
        facts.check_record(&record, &hers);
        check_wallets(net, &record, &hers);
        facts
    }

    fn check_record(&self, record: &Value, hers: &[Value]) {
        assert!(self.hers > self.dropped, "her branch is not longer: {self:?}");
        self.check_json(&record["verdict"]);

        let hashes = |blocks: &[Value]| blocks.iter().map(|block| block["hash"].clone()).collect::<Vec<_>>();
        assert_eq!(hashes(list(&record["blocks"])), hashes(hers));
        assert!(hers.iter().all(|block| block["miner"] == "alice"), "her blocks do not name her");

        let payment_height = (self.confirmations > 0).then(|| self.fork + self.dropped - self.confirmations + 1);
        assert_eq!(record["payment_height"].as_i64(), payment_height);
        assert_eq!(record["fork_height"], self.fork);
        assert!(self.confirmations >= number(&record["confirmations"]), "Bob shipped too early: {self:?}");
        assert!(self.back.iter().all(|value| *value > FIFTY_TALLY / 10), "there is no real change: {self:?}");
    }

    #[track_caller]
    pub fn check_json(&self, verdict: &Value) {
        let expected = [
            ("/attacker_blocks", self.hers),
            ("/honest_blocks", self.dropped),
            ("/reorg_depth", self.dropped),
            ("/confirmations_seen", self.confirmations),
            ("/bill/alice/net", FIFTY_TALLY),
            ("/bill/bob/net", -FIFTY_TALLY),
            ("/bill/honest_miners/net", -FIFTY_TALLY * self.dropped),
            ("/bill/risked", FIFTY_TALLY * self.hers),
        ];
        for (field, value) in expected {
            assert_eq!(verdict.pointer(field), Some(&json!(value)), "{field} of {verdict}");
        }
    }

    /// The lines that a pipe gets.
    #[track_caller]
    pub fn check_story(&self, text: &str) {
        let hers = counted(self.hers, "block");
        let dropped = counted(self.dropped, "block");
        let lines = [
            format!("Both sides mine on block {}.", self.fork),
            format!("Alice is ahead, with {hers} against {dropped}."),
            format!("DOUBLE SPEND: node-1 replaced {dropped} by Alice's {hers}."),
        ];
        assert_says(text, &lines);
    }

    /// The last picture, and the bill.
    #[track_caller]
    pub fn check_picture(&self, text: &str) {
        let spent: i64 = self.back.iter().sum();
        let miners = match self.dropped {
            0 => "0 had found no block".to_owned(),
            blocks => format!("-{} lost {}", 50 * blocks, counted(blocks, "block reward")),
        };
        let lines = [
            format!("#{} ┬", self.fork),
            format!("honest: {}", counted(self.dropped, "block")),
            format!("attacker: {}", counted(self.hers, "block")),
            format!("○ {},", in_tally(spent)),
            format!("✗ 50 to Bob, ✗ {} change", in_tally(spent - FIFTY_TALLY)),
            format!("● {} ● {} back to Alice", in_tally(self.back[0]), in_tally(self.back[1])),
            format!("Alice +50 took back her payment Bob -50 shipped the goods for nothing honest miners {miners}"),
            format!("risked {}.", counted(self.hers, "block reward")),
        ];
        assert_says(text, &lines);
    }
}

fn check_wallets(net: &Net, record: &Value, hers: &[Value]) {
    super::assert_bob_sees_his_loss(net, record);

    let coins = net.wallet("alice", &["coins"]);
    let is_new_reward =
        |coin: &&Value| coin["coinbase"] == true && coin["height"].as_i64() > record["fork_height"].as_i64();
    assert_eq!(list(&coins).iter().filter(is_new_reward).count(), hers.len(), "{coins}");
}
