//! Small blocks, and other people whose payments fill them.

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::keys::SecretKey;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::support::{Network, Person};

/// It has a confirmed coin for each payment.
pub struct Crowd<'a> {
    network: &'a Network,
    key: SecretKey,
    address: Address,
}

impl Crowd<'_> {
    /// Mines one block.
    pub fn new<'a>(network: &'a Network, sponsor: &Person) -> Crowd<'a> {
        let key = SecretKey::from_bytes(&[3; 32]).unwrap();
        let address = Address::new(Params::devnet().address_prefix, SpendingPolicy::Key(key.public_key()).hash());

        let text = address.to_string();
        sponsor.json(&[vec!["send", "--yes"], [text.as_str(), "0.01"].repeat(60)].concat());
        network.mine(1);
        network.client.call::<Value>("setblockcap", vec![json!(2_500)]).unwrap();
        Crowd { network, key, address }
    }

    /// Each payment has 220 bytes, so a block holds eleven.
    pub fn pay(&self, count: usize, rate: u64) {
        let Crowd { network: Network { client, .. }, key, address } = self;
        let genesis = client.block_hash(Height::GENESIS).unwrap();
        let coins = client.address_utxos(std::slice::from_ref(address)).unwrap().utxos;

        for coin in coins.iter().filter(|coin| coin.height.is_some() && coin.spent_by.is_none()).take(count) {
            let spent = Output { value: coin.value, lock: address.lock };
            let rest = Output { value: coin.value.checked_sub(Amount::from_notches(220 * rate)).unwrap(), ..spent };
            let input = Input::unsigned(OutPoint { txid: coin.txid, index: coin.index }, key.public_key());

            let mut payment = Transaction::new(vec![input], vec![rest]);
            payment.sign(key, &genesis, &[spent]);
            client.send_raw_transaction(&hex::encode(encode::encode(&payment))).unwrap();
        }
    }
}
