//! The answers of the imitated node to RPC calls, and its check of new transactions.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::spending::SpendContext;
use tally_primitives::transaction::{Input, MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::address::{AddressHistory, AddressQuery, AddressTransaction, AddressUtxo, AddressUtxos};
use tally_rpc::error::{INVALID_PARAMETER, METHOD_NOT_FOUND, RpcError, VERIFY_ERROR, VERIFY_REJECTED};
use tally_rpc::mempool::MempoolInfo;

use super::{Ledger, MockCoin};
use crate::cli::http;

impl Ledger {
    fn tip_hash(&self) -> BlockHash {
        self.hash_at(self.tip.get())
    }

    fn hash_at(&self, height: u32) -> BlockHash {
        let mut hash = [u8::try_from(height).unwrap(); 32];
        hash[0] = if height > self.fork.0 { self.fork.1 } else { 0 };
        BlockHash::from_bytes(hash)
    }

    pub(super) fn call(&mut self, method: &str, params: &[Value]) -> Result<Value, RpcError> {
        let answer = self.answer(method, params);
        if self.hangs_up == Some(method) { Err(RpcError::new(http::HANG_UP, "")) } else { answer }
    }

    fn answer(&mut self, method: &str, params: &[Value]) -> Result<Value, RpcError> {
        match method {
            "getrawtransaction" => self.raw_transaction(params),
            "getmempoolentry" => {
                let number = self.calls.iter().filter(|call| *call == method).count();
                (self.edit_entry)(number, self.mempool_entry(&serde_json::from_value(params[0].clone()).unwrap()))
            }
            "getblockhash" => match u32::try_from(params[0].as_u64().unwrap()).unwrap() {
                0 => Ok(json!(self.params.genesis_hash())),
                height if height <= self.tip.get() => Ok(json!(self.hash_at(height))),
                _ => Err(RpcError::new(INVALID_PARAMETER, "no such block")),
            },
            "getblockcount" => Ok(json!(self.tip)),
            "getaddressutxos" => {
                let utxos = self.utxos(&query(params)?);
                if let Some(coming) = self.coming.checked_sub(1) {
                    (self.coming, self.tip) = (coming, self.tip.next());
                }
                Ok(json!(utxos))
            }
            "getaddresshistory" => self.history(&query(params)?, &params[0]["since"]),
            "getmempoolinfo" => Ok(json!(mempool_info())),
            "estimatesmartfee" => Ok(match self.estimate {
                Some(rate) => json!({"feerate": rate, "blocks": params[0]}),
                None => json!({"errors": ["too little was seen"], "blocks": params[0]}),
            }),
            "sendrawtransaction" => match self.refuses.clone() {
                Some(error) => Err(error),
                None => self.accept(params[0].as_str().unwrap(), max_fee_rate(params)),
            },
            _ => Err(RpcError::new(METHOD_NOT_FOUND, format!("no method {method}"))),
        }
    }

    fn address(&self, output: &Output) -> Address {
        Address::new(self.params.address_prefix.clone(), output.lock)
    }

    fn utxos(&self, addresses: &[Address]) -> AddressUtxos {
        let is_asked = |coin: &&MockCoin| coin.spent_at.is_none() && addresses.contains(&self.address(&coin.output));
        let utxo = |coin: &MockCoin| AddressUtxo {
            txid: coin.outpoint.txid,
            index: coin.outpoint.index,
            address: self.address(&coin.output),
            value: coin.output.value,
            height: coin.height,
            coinbase: coin.coinbase,
            spent_by: coin.spent_by,
        };
        AddressUtxos {
            height: self.tip,
            tip: self.tip_hash(),
            utxos: self.coins.iter().filter(is_asked).map(utxo).collect(),
            next: None,
        }
    }

    fn history(&self, addresses: &[Address], since: &Value) -> Result<Value, RpcError> {
        let since = match since {
            Value::Null => None,
            hash => {
                let found = (0..=self.tip.get()).find(|height| json!(self.hash_at(*height)) == *hash);
                Some(Height::new(found.ok_or_else(|| RpcError::not_found("the block is not in the active chain"))?))
            }
        };
        let mut transactions: BTreeMap<Txid, AddressTransaction> = BTreeMap::new();
        let fees = self.fees();
        let mut entry = |txid: Txid, height: Option<Height>, lock: &Output, received: Amount, spent: Amount| {
            if height.is_some() && height <= since {
                return;
            }
            let transaction = transactions.entry(txid).or_insert(AddressTransaction {
                txid,
                addresses: Vec::new(),
                height,
                block_hash: None,
                time: 1_800_000_000 + height.map_or(9_999, Height::get),
                received: Amount::ZERO,
                spent: Amount::ZERO,
                fee: fees.get(&txid).copied().unwrap_or_default(),
                confirmations: height.map_or(0, |height| self.tip.get() + 1 - height.get()),
            });
            transaction.addresses.push(self.address(lock));
            transaction.received = transaction.received.checked_add(received).unwrap();
            transaction.spent = transaction.spent.checked_add(spent).unwrap();
        };
        for coin in self.coins.iter().filter(|coin| addresses.contains(&self.address(&coin.output))) {
            entry(coin.outpoint.txid, coin.height, &coin.output, coin.output.value, Amount::ZERO);
            if let Some(txid) = coin.spent_by {
                entry(txid, coin.spent_at, &coin.output, Amount::ZERO, coin.output.value);
            }
        }
        let transactions = transactions.into_values().collect();
        Ok(json!(AddressHistory {
            height: self.tip,
            tip: self.tip_hash(),
            transactions,
            next: None,
            history_from: None
        }))
    }

    /// The transaction as hex, or with verbosity 2 as `wallet transaction` reads it.
    fn raw_transaction(&self, params: &[Value]) -> Result<Value, RpcError> {
        let txid: Txid = serde_json::from_value(params[0].clone()).unwrap();
        if let Some((_, error)) = self.withholds.as_ref().filter(|(withheld, _)| *withheld == txid) {
            return Err(error.clone());
        }

        let found = self.mempool.get(&txid).or_else(|| self.chain.get(&txid));
        let transaction = found.ok_or_else(|| RpcError::not_found("no such transaction"))?;
        if params[1] == 0 {
            return Ok(json!(hex::encode(encode::encode(transaction))));
        }
        let output = |output: &Output, n: usize| json!({"value": output.value, "n": n, "lock": output.lock, "address": self.address(output)});
        let input = |input: &Input| {
            let coin = self.coins.iter().find(|coin| coin.outpoint == input.outpoint).unwrap();
            json!({
                "txid": input.outpoint.txid, "vout": input.outpoint.index, "witness": input.witness,
                "prevout": output(&coin.output, 0)
            })
        };
        let mut shown = json!({
            "txid": txid, "hash": transaction.wtxid(), "version": 1, "size": transaction.encoded_size(),
            "vin": transaction.inputs.iter().map(input).collect::<Vec<_>>(),
            "vout": transaction.outputs.iter().enumerate().map(|(n, each)| output(each, n)).collect::<Vec<_>>(),
            "memo": hex::encode(&transaction.memo), "fee": self.fee(txid),
        });
        let height = self.coins.iter().find(|coin| coin.outpoint.txid == txid).and_then(|coin| coin.height);
        if let (Some(height), Some(fields)) = (height, shown.as_object_mut()) {
            let time = 1_800_000_000 + height.get();
            let place = json!({
                "in_active_chain": true, "blockhash": self.hash_at(height.get()), "time": time, "blocktime": time,
                "confirmations": self.tip.get() + 1 - height.get()
            });
            fields.extend(place.as_object().unwrap().clone());
        }
        Ok(shown)
    }

    fn fees(&self) -> BTreeMap<Txid, Amount> {
        let mut fees: BTreeMap<Txid, Amount> = BTreeMap::new();
        for coin in &self.coins {
            if let Some(txid) = coin.spent_by {
                let spent = fees.entry(txid).or_default();
                *spent = spent.checked_add(coin.output.value).unwrap();
            }
        }
        for coin in &self.coins {
            if let Some(fee) = fees.get_mut(&coin.outpoint.txid) {
                *fee = fee.checked_sub(coin.output.value).unwrap();
            }
        }
        fees
    }

    pub fn fee(&self, txid: Txid) -> Amount {
        self.fees().get(&txid).copied().unwrap_or_default()
    }

    /// Checks a transaction by the rules of consensus and relay, and its fee rate if there is a maximum.
    pub(super) fn accept(&mut self, hex: &str, max: Option<FeeRate>) -> Result<Value, RpcError> {
        let transaction: Transaction = encode::decode_hex(hex, MAX_ENCODED_SIZE).unwrap();
        let txid = transaction.txid();
        if self.mempool.contains_key(&txid) {
            return Ok(json!(txid));
        }
        let mut spent = Vec::new();
        for input in &transaction.inputs {
            let found = self.coins.iter().position(|coin| coin.outpoint == input.outpoint);
            let place = found.ok_or_else(|| RpcError::new(VERIFY_ERROR, "missing inputs"))?;
            if self.coins[place].spent_at.is_some() {
                return Err(RpcError::new(VERIFY_ERROR, "IN-01: the coin is spent"));
            }
            spent.push(place);
        }
        let outputs: Vec<Output> = spent.iter().map(|place| self.coins[*place].output).collect();
        let sighash = transaction.sighash(&self.params.genesis_hash(), &outputs);
        let height = self.tip.next();
        for (input, place) in transaction.inputs.iter().zip(&spent) {
            let coin = &self.coins[*place];
            let coin_height = coin.height.unwrap_or(height);
            assert!(!coin.coinbase || height >= coin_height.saturating_add(self.params.coinbase_maturity), "IN-02");
            assert_eq!(input.witness.policy.hash(), coin.output.lock, "IN-04");
            input.witness.policy.check_limits().expect("IN-05");
            input.witness.evaluate(&SpendContext { height, coin_height, sighash: &sighash }).expect("IN-06, IN-07");
        }
        let sum = |outputs: &[Output]| Amount::checked_sum(outputs.iter().map(|output| output.value)).unwrap();
        let fee = sum(&outputs).checked_sub(sum(&transaction.outputs)).expect("IN-03");
        assert!(transaction.outputs.iter().all(|output| output.value >= Amount::from_notches(300)), "dust");
        if fee < FeeRate::from_notches_per_byte(1).fee_for(transaction.encoded_size()) {
            return Err(RpcError::new(VERIFY_REJECTED, "the fee rate is below the minimum"));
        }
        if max.is_some_and(|max| fee > max.fee_for(transaction.encoded_size())) {
            return Err(RpcError::new(VERIFY_ERROR, "the fee is more than maxfeerate allows"));
        }
        self.replace(&transaction, fee)?;
        for coin in &mut self.coins {
            if transaction.inputs.iter().any(|input| input.outpoint == coin.outpoint) {
                coin.spent_by = Some(txid);
            }
        }
        for (index, output) in (0..).zip(&transaction.outputs) {
            self.coins.push(MockCoin {
                outpoint: OutPoint { txid, index },
                output: *output,
                height: None,
                coinbase: false,
                spent_by: None,
                spent_at: None,
            });
        }
        self.mempool.insert(txid, transaction);
        Ok(json!(txid))
    }
}

/// The second argument of `sendrawtransaction`, in notches per kilobyte. 0 means no maximum.
fn max_fee_rate(params: &[Value]) -> Option<FeeRate> {
    let rate = params.get(1).map_or(10_000_000, |rate| rate.as_u64().unwrap());
    (rate > 0).then(|| FeeRate::from_notches_per_kilobyte(rate))
}

/// The type ensures that no field is missing.
fn mempool_info() -> MempoolInfo {
    let rate = FeeRate::from_notches_per_byte(1);
    MempoolInfo {
        loaded: true,
        size: 0,
        bytes: 0,
        usage: 0,
        total_fee: Amount::ZERO,
        maxmempool: 300_000_000,
        mempoolminfee: rate,
        minrelaytxfee: rate,
        incrementalrelayfee: rate,
        fullrbf: true,
        limitclustercount: 64,
        limitclustersize: 101_000,
    }
}

fn query(params: &[Value]) -> Result<Vec<Address>, RpcError> {
    let query: AddressQuery = serde_json::from_value(params[0].clone()).unwrap();
    match query.addresses.len() {
        1..=1000 => Ok(query.addresses.iter().map(|address| address.parse().unwrap()).collect()),
        _ => Err(RpcError::new(INVALID_PARAMETER, "addresses must have 1 to 1000 addresses")),
    }
}
