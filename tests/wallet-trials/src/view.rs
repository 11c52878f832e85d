//! What a wallet shows its owner.

use std::collections::BTreeMap;

use serde_json::Value;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;

use crate::world::{WalletId, World};

/// Amounts are in notches.
#[derive(Debug, Default)]
pub struct View {
    /// Unspent coins of its own keys.
    pub coins: BTreeMap<OutPoint, u64>,
    pub policy_coins: BTreeMap<OutPoint, u64>,
    /// Its payments, with those of its policies.
    pub history: BTreeMap<Txid, Value>,
    /// The result of `balance`.
    pub balance: Value,
}

impl View {
    pub fn of(world: &mut World, wallet: WalletId) -> Result<View, String> {
        let mut ask = |arguments: &[&str]| {
            let said = world.run(wallet, arguments);
            let failed = |failure| format!("wallet {} {}: {failure:?}", world.name(wallet), arguments.join(" "));
            said.result.map_err(failed)
        };
        let mut view = View { balance: ask(&["balance"])?, ..View::default() };
        for coin in list(&ask(&["coins"])?) {
            if coin["status"] != "spent" {
                view.coins.insert(outpoint(coin), notches(&coin["value"]));
            }
        }
        let has_policies = !list(&view.balance["policies"]).is_empty();
        if has_policies {
            for coin in list(&ask(&["policy", "coins"])?) {
                view.policy_coins.insert(outpoint(&coin["coin"]), notches(&coin["value"]));
            }
        }
        // A payment to or from a policy may be in both lists, and the wallet's own has more details.
        for arguments in [&["policy", "history"][..], &["history"]].into_iter().skip(usize::from(!has_policies)) {
            for entry in list(&ask(arguments)?) {
                let txid = serde_json::from_value(entry["txid"].clone()).expect("an id");
                view.history.insert(txid, entry.clone());
            }
        }
        Ok(view)
    }

    pub fn all_coins(&self) -> impl Iterator<Item = (OutPoint, u64)> {
        self.coins.iter().chain(&self.policy_coins).map(|(outpoint, value)| (*outpoint, *value))
    }
}

/// The entries of a list, or none of anything else.
pub fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// An amount in JSON.
pub fn notches(value: &Value) -> u64 {
    value.as_u64().unwrap_or_default()
}

pub fn outpoint(coin: &Value) -> OutPoint {
    let index = u32::try_from(notches(&coin["index"])).expect("an index");
    OutPoint { txid: serde_json::from_value(coin["txid"].clone()).expect("an id"), index }
}
