//! Signs a planned payment, and verifies the result before anybody else sees it.

use std::collections::BTreeMap;

use tally_primitives::hash::{BlockHash, LockHash, SigHash};
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::spending::{SpendContext, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, Output, Transaction};
use tally_primitives::units::Height;

use super::{Payment, PaymentError};
use crate::keys::{Account, KeysError};
use crate::ledger::OwnedCoin;
use crate::policies::{AtHand, Way, satisfy};

pub trait Signer {
    fn policy_of(&self, coin: &OwnedCoin) -> Result<SpendingPolicy, KeysError>;

    fn witness_for(&self, coin: &OwnedCoin, sighash: &SigHash) -> Result<Witness, PaymentError>;
}

impl Signer for Account {
    fn policy_of(&self, coin: &OwnedCoin) -> Result<SpendingPolicy, KeysError> {
        self.policy(coin.path)
    }

    fn witness_for(&self, coin: &OwnedCoin, sighash: &SigHash) -> Result<Witness, PaymentError> {
        let key = self.secret_key(coin.path)?;
        let policy = SpendingPolicy::Key(key.public_key());
        Ok(Witness { policy, signatures: vec![key.sign(sighash)], preimages: Vec::new() })
    }
}

/// Keys for coins that are not the account's: loose keys, or those that can satisfy a policy. The paths of the coins mean nothing.
#[derive(Debug)]
pub struct OtherKeys {
    pub policies: BTreeMap<LockHash, SpendingPolicy>,
    /// `None` if each policy can be satisfied in only one way.
    pub way: Option<Way>,
    pub keys: BTreeMap<PublicKey, SecretKey>,
    /// The height of the next block, for time locks.
    pub height: Height,
}

impl Signer for OtherKeys {
    fn policy_of(&self, coin: &OwnedCoin) -> Result<SpendingPolicy, KeysError> {
        self.policies.get(&coin.lock).cloned().ok_or(KeysError::IndexOutOfRange { path: coin.path })
    }

    fn witness_for(&self, coin: &OwnedCoin, sighash: &SigHash) -> Result<Witness, PaymentError> {
        let at_hand = AtHand {
            signature: &|key| Some(self.keys.get(key)?.sign(sighash)),
            preimage: &|_| None,
            height: Some(self.height),
            coin_height: coin.height,
        };
        let witness = satisfy(&self.policy_of(coin)?, self.way.as_ref(), &at_hand);
        witness.ok_or_else(|| PaymentError::SelfCheck { problem: "its policy asks for more".to_owned() })
    }
}

impl Payment {
    /// The transaction without signatures. Every input reveals its policy.
    pub fn unsigned(&self, signer: &dyn Signer) -> Result<Transaction, PaymentError> {
        let unsigned_input = |coin: &OwnedCoin| {
            let policy = signer.policy_of(coin)?;
            let witness = Witness { policy, signatures: Vec::new(), preimages: Vec::new() };
            Ok(Input { outpoint: coin.outpoint, witness })
        };
        Ok(Transaction {
            version: CURRENT_VERSION,
            inputs: self.spent.iter().map(unsigned_input).collect::<Result<_, PaymentError>>()?,
            outputs: self.outputs.clone(),
            memo: self.memo.clone(),
        })
    }

    /// Signs every input. `genesis` identifies the network: on another one the signatures are invalid.
    pub fn sign(&self, signer: &dyn Signer, genesis: &BlockHash) -> Result<Transaction, PaymentError> {
        let mut transaction = self.unsigned(signer)?;
        let spent: Vec<Output> = self.spent.iter().map(|coin| coin.output()).collect();
        let sighash = transaction.sighash(genesis, &spent);

        // All inputs sign the same hash, so the coins of one key need only one signature.
        let mut by_key: BTreeMap<LockHash, Witness> = BTreeMap::new();
        for (input, coin) in transaction.inputs.iter_mut().zip(&self.spent) {
            input.witness = match by_key.get(&coin.lock) {
                Some(witness) => witness.clone(),
                None => signer.witness_for(coin, &sighash)?,
            };
            if matches!(input.witness.policy, SpendingPolicy::Key(_)) {
                by_key.entry(coin.lock).or_insert_with(|| input.witness.clone());
            }
        }

        self.check(&transaction, genesis, &spent)?;
        Ok(transaction)
    }

    /// Finds faults of the machine: BIP 340 recommends to verify every new signature.
    fn check(&self, transaction: &Transaction, genesis: &BlockHash, spent: &[Output]) -> Result<(), PaymentError> {
        let wrong = |problem: String| Err(PaymentError::SelfCheck { problem });
        let size = transaction.encoded_size();
        if size != self.size {
            return wrong(format!("it has {size} bytes instead of {}", self.size));
        }

        let sighash = transaction.sighash(genesis, spent);
        for (index, (input, output)) in transaction.inputs.iter().zip(spent).enumerate() {
            if input.witness.policy.hash() != output.lock {
                return wrong(format!("input {index} has another key's coin"));
            }

            // Time locks are not checked here: only coins whose locks have ended were selected, and nodes check again.
            let context =
                SpendContext { height: Height::new(u32::MAX), coin_height: Height::GENESIS, sighash: &sighash };
            if let Err(error) = input.witness.evaluate(&context) {
                return wrong(format!("input {index}: {error}"));
            }
        }
        Ok(())
    }
}
