//! How long everyday commands take on a large wallet: 10,000 addresses, 100,000 transactions, 10,000 coins, encrypted and not. `cargo bench -p
//! tally-wallet` prints a table. A second table compares a shop that has 100,000 finished orders with one that has none.
//! The node is imitated, so only the wallet's work counts.

// A benchmark may panic as tests do.
#![allow(clippy::unwrap_used)]

#[path = "../tests/cli/http.rs"]
mod http;

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid, sha256};
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{AddressHistory, AddressQuery, AddressTransaction, AddressUtxo, AddressUtxos};
use tally_rpc::error::RpcError;
use tally_wallet_core::keys::{Account, CoinType, KeyPath, Keychain, Words};
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::files::wallet_file::Closed;
use tempfile::TempDir;

const WORDS: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";
const ADDRESSES_PER_ROW: u32 = 5_000;
/// Each address is paid and emptied in turn; in the end one coin is left.
const TRANSACTIONS_PER_ADDRESS: u32 = 10;
const TIP: u32 = 100_000;
const ORDERS: u32 = 100_000;
const RUNS: usize = 11;
/// Somebody else's address.
const RECIPIENT: &str = "dtally1qujsrvjlp6t2p73nkx3nddc3eewfw9jauj93jxwrc6ztzd0qu5tkqrap7kc";

fn block(height: u32) -> BlockHash {
    BlockHash::from_bytes(sha256(&height.to_le_bytes()))
}

fn txid(number: u32) -> Txid {
    Txid::from_bytes(sha256(&[&number.to_le_bytes()[..], b"transaction"].concat()))
}

struct Chain {
    numbers: HashMap<LockHash, u32>,
}

impl Chain {
    fn call(&self, method: &str, params: &[Value]) -> Result<Value, RpcError> {
        let (height, tip) = (Height::new(TIP), block(TIP));
        let asked = || -> (Vec<(Address, u32)>, Option<BlockHash>) {
            let query: AddressQuery = serde_json::from_value(params[0].clone()).unwrap();
            let addresses = query.addresses.iter().map(|text| text.parse::<Address>().unwrap());
            let known = addresses.filter_map(|address| Some((self.numbers.get(&address.lock).copied()?, address)));
            (known.map(|(number, address)| (address, number)).collect(), query.since)
        };
        Ok(match method {
            "getblockhash" if params[0] == 0 => json!(Params::devnet().genesis_hash()),
            "getblockhash" => json!(block(serde_json::from_value(params[0].clone()).unwrap())),
            "getaddresshistory" => {
                let (addresses, since) = asked();
                let transactions = match since {
                    Some(_) => Vec::new(),
                    None => addresses.iter().flat_map(|(address, number)| transactions(address, *number)).collect(),
                };
                json!(AddressHistory { height, tip, transactions, next: None, history_from: None })
            }
            "getaddressutxos" => {
                let utxos = asked().0.into_iter().map(|(address, number)| coin(address, number)).collect();
                json!(AddressUtxos { height, tip, utxos, next: None })
            }
            "sendrawtransaction" => json!(txid(0)),
            _ => return Err(RpcError::new(-32601, method.to_owned())),
        })
    }
}

fn transactions(address: &Address, number: u32) -> impl Iterator<Item = AddressTransaction> {
    (0..TRANSACTIONS_PER_ADDRESS).map(move |turn| {
        let is_last = turn == TRANSACTIONS_PER_ADDRESS - 1;
        let amount = |is_there: bool| if is_there { Amount::ONE_TALLY } else { Amount::ZERO };
        let height = 1 + number * TRANSACTIONS_PER_ADDRESS % (TIP - 20) + turn;
        AddressTransaction {
            txid: txid(number * TRANSACTIONS_PER_ADDRESS + turn),
            addresses: vec![address.clone()],
            height: Some(Height::new(height)),
            block_hash: Some(block(height)),
            time: 1_800_000_000 + height,
            // The last transaction pays the address itself.
            received: amount(turn % 2 == 0 || is_last),
            spent: amount(turn % 2 == 1),
            fee: Amount::ZERO,
            confirmations: TIP + 1 - height,
        }
    })
}

fn coin(address: Address, number: u32) -> AddressUtxo {
    AddressUtxo {
        txid: txid(number * TRANSACTIONS_PER_ADDRESS + TRANSACTIONS_PER_ADDRESS - 1),
        index: 0,
        address,
        value: Amount::ONE_TALLY,
        height: Some(Height::new(9)),
        coinbase: false,
        spent_by: None,
    }
}

/// A directory for wallets, and a node at which they have used that many addresses of each row.
struct Home {
    directory: TempDir,
    node: http::Server,
}

impl Home {
    fn new(addresses: u32) -> Home {
        let account = Account::derive(&Words::parse(WORDS).unwrap().seed(""), CoinType::TESTNETS).unwrap();
        let paths =
            Keychain::ALL.into_iter().flat_map(|keychain| (0..addresses).map(move |index| KeyPath { keychain, index }));
        let numbers = (0..).zip(paths).map(|(number, path)| (account.policy(path).unwrap().hash(), number)).collect();
        let chain = Chain { numbers };
        let node = http::serve(move |method, params| chain.call(method, params));
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("cookie"), http::COOKIE).unwrap();
        fs::write(directory.path().join("words"), WORDS).unwrap();
        Home { directory, node }
    }

    fn time(&self, wallet: &str, arguments: &[&str]) -> Duration {
        let mut command = Command::new(env!("CARGO_BIN_EXE_wallet"));
        command.args(["--wallet", wallet]).args(arguments).current_dir(self.directory.path());
        let start = Instant::now();
        let output = command.env("TALLY_PASSPHRASE", "correct horse").output().unwrap();
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        start.elapsed()
    }

    fn restore(&self, wallet: &str, options: &[&str]) -> Duration {
        let restore = [
            "--network",
            "devnet",
            "--rpc",
            &self.node.url(),
            "--cookie",
            "cookie",
            "restore",
            "--words-file",
            "words",
        ];
        self.time(wallet, &[&restore[..], options].concat())
    }
}

fn large_history() {
    let home = Home::new(ADDRESSES_PER_ROW);
    println!("{:<10} {:<24} {:>10} {:>10}", "wallet", "command", "median", "slowest");
    for (name, extra) in [("open", &["--no-passphrase"][..]), ("encrypted", &[])] {
        println!("{name:<10} {:<24} {:>10.0?}", "restore", home.restore(name, extra));
        println!("{name:<10} {:<24} {:>10.0?}", "balance, the first time", home.time(name, &["balance"]));
        let send = ["send", RECIPIENT, "2.5", "--fee-rate", "2", "--dry-run"];
        for command in [&["balance"][..], &["history", "--limit", "10"], &["history"], &["coins"], &["address"], &send]
        {
            let mut times: Vec<Duration> = (0..RUNS).map(|_| home.time(name, command)).collect();
            times.sort();
            let command = command.join(" ").replace(RECIPIENT, "ADDRESS");
            println!("{name:<10} {command:<24} {:>10.0?} {:>10.0?}", times[RUNS / 2], times[RUNS - 1]);
        }
    }
}

/// Each order has a purpose and a recipient of its own. They are written as format 4 stored them, and the next look upgrades them.
fn add_orders(wallet: &Path) {
    let purpose = |number| {
        (format!("ORDER-{number}"), json!({"txid": txid(number), "fee": 260, "size": 260, "order": block(number)}))
    };
    let old = serde_json::from_value(json!({"purposes": Value::from_iter((0..ORDERS).map(purpose))})).unwrap();
    let paid =
        (0..ORDERS).map(|number| (LockHash::from_bytes(sha256(&number.to_be_bytes())), UnixTime(number))).collect();
    let mut file = Closed::read(wallet).unwrap().open(None).unwrap();
    let lock = file.lock().unwrap();
    file.commit(&lock, |state| (state.old, state.paid) = (old, paid)).unwrap();
}

fn shop() {
    let home = Home::new(5);
    let path = |name: &str| home.directory.path().join(name);
    let wallets = ["new", "busy"].map(|name| {
        home.restore(name, &["--no-passphrase"]);
        if name == "busy" {
            add_orders(&path(name));
        }
        home.time(name, &["balance"]);
        (name, fs::read(path(name)).unwrap())
    });
    println!("\n{:<10} {:>10} {:>16} {:>6}", "command", "no orders", "100,000 orders", "ratio");
    for command in [&["balance"][..], &["send", RECIPIENT, "0.5", "--fee-rate", "2", "--purpose", "NEW", "--yes"]] {
        let mut times = [Vec::new(), Vec::new()];
        for _ in 0..RUNS {
            for ((name, file), times) in wallets.iter().zip(&mut times) {
                fs::write(path(name), file).unwrap();
                times.push(home.time(name, command));
            }
        }
        times.iter_mut().for_each(|times| times.sort());
        let [new, busy] = times.map(|times| times[RUNS / 2]);
        println!("{:<10} {new:>10.0?} {busy:>16.0?} {:>6.2}", command[0], busy.div_duration_f64(new));
    }
}

fn main() {
    large_history();
    shop();
}
