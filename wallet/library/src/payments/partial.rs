//! Partially signed transactions, with which several people on several machines spend a coin together.
//!
//! All signatures of a transaction sign the same message. It covers the coins that are spent, but not the witness. So signatures belong to keys and
//! not to inputs, they can be made in any order, any two copies can be combined, and the branch of a policy can be chosen at the end.
//!
//! Bitcoin's BIP 174 keeps signatures for each input, because there each one signs a single input with its own flags.
//! Here a key signs once, however often it appears. The file has no names or labels, so it cannot call a stranger's
//! address `family`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tally_consensus::transaction::MAX_MEMO_SIZE;
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, PreimageHash, SigHash, Txid};
use tally_primitives::keys::{PublicKey, SecretKey, Signature};
use tally_primitives::spending::{Preimage, SpendContext, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{OwnedCoin, readable};
use tally_wallet_core::plan::DEFAULT_MAX_FEE;
use tally_wallet_core::policies::{
    AtHand, Condition, KeyNames, Way, keys_of, largest_input, satisfy, short_text, ways,
};

use crate::files::armour::{self, ArmourError, Kind};

const KIND: Kind = Kind { title: "PARTIAL TRANSACTION", version: 1 };

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PartialError {
    #[error("this is not a partially signed transaction: {0}")]
    Armour(#[from] ArmourError),
    #[error("this partially signed transaction is invalid: {problem}")]
    Invalid { problem: String },
    #[error("it belongs to another network: its genesis is {found}, this wallet's network has {expected}")]
    WrongNetwork { found: BlockHash, expected: BlockHash },
    #[error("{one} and {other} are different transactions, so their signatures cannot be combined")]
    Different { one: Txid, other: Txid },
    #[error("no key of this wallet can sign it")]
    NotMine,
    #[error("{} does not hold a secret: 64 hexadecimal digits", file.display())]
    NoSecret { file: PathBuf },
    #[error("no hash(…) condition asks for the secret in {}", file.display())]
    WrongSecret { file: PathBuf },
    #[error("input {input} cannot be spent yet; {}", missing_text(missing, names))]
    Incomplete { input: usize, missing: Vec<Vec<Condition>>, names: KeyNames },
    #[error("no coin can be spent yet: the first opens {}", opens.text(&Default::default()))]
    Locked { opens: Condition },
    #[error("there is no way {number}: the policy has {ways}")]
    NoSuchWay { number: usize, ways: usize },
}

impl PartialError {
    /// The same error, which names these keys.
    pub fn with_names(self, names: KeyNames) -> PartialError {
        match self {
            PartialError::Incomplete { input, missing, .. } => PartialError::Incomplete { input, missing, names },
            other => other,
        }
    }
}

fn missing_text(missing: &[Vec<Condition>], names: &KeyNames) -> String {
    let lines: Vec<String> = missing.iter().map(|way| Condition::list(way, names)).collect();
    match lines.len() {
        0 => "its policy can never be satisfied".to_owned(),
        1 => format!("it lacks: {}", lines[0]),
        _ => format!("it lacks one of these: ({})", lines.join(") or (")),
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartialInput {
    pub outpoint: OutPoint,
    /// Value and lock of the coin. Signatures cover both, so a signer without a node cannot be deceived about them.
    pub spent: Output,
    /// The height of the coin's block, for time locks; `None` while it is unconfirmed. No signature covers it.
    pub height: Option<Height>,
    /// The complete policy: no branch is hidden that could be used.
    pub policy: SpendingPolicy,
}

impl PartialInput {
    pub fn of(coin: &OwnedCoin, policy: SpendingPolicy) -> PartialInput {
        PartialInput { outpoint: coin.outpoint, spent: coin.output(), height: coin.height, policy }
    }
}

/// A transaction on its way from one signer to the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartialTransaction {
    pub genesis: BlockHash,
    #[serde(with = "encode::list")]
    pub inputs: Vec<PartialInput>,
    #[serde(with = "encode::list")]
    pub outputs: Vec<Output>,
    #[serde(with = "encode::bytes")]
    pub memo: Vec<u8>,
    /// Sorted by key.
    #[serde(with = "encode::list")]
    signatures: Vec<(PublicKey, Signature)>,
    #[serde(with = "encode::list")]
    preimages: Vec<Preimage>,
}

impl PartialTransaction {
    /// Refuses what no node would accept.
    pub fn new(
        genesis: BlockHash,
        inputs: Vec<PartialInput>,
        outputs: Vec<Output>,
        memo: Vec<u8>,
    ) -> Result<PartialTransaction, PartialError> {
        let partial =
            PartialTransaction { genesis, inputs, outputs, memo, signatures: Vec::new(), preimages: Vec::new() };
        partial.check()?;
        Ok(partial)
    }

    /// Reads the text form, and checks everything that needs no node, including all signatures. A mail may quote earlier
    /// ones: copies of one transaction are combined, and different transactions are refused.
    pub fn read(text: &str) -> Result<PartialTransaction, PartialError> {
        let mut copies: Vec<PartialTransaction> = armour::read_all(KIND, text)?;
        copies.iter().try_for_each(PartialTransaction::check)?;

        let mut partial = copies.remove(0);
        copies.iter().try_for_each(|copy| partial.combine(copy))?;
        Ok(partial)
    }

    /// The transaction in a text that has nothing else.
    pub fn alone_in(text: &str) -> Option<PartialTransaction> {
        PartialTransaction::read(text).ok().filter(|_| armour::is_alone(KIND, text))
    }

    /// Whether a text contains such a transaction, perhaps a damaged one.
    pub fn is_in(text: &str) -> bool {
        text.contains(KIND.title) || armour::is_in(KIND, text)
    }

    pub fn to_text(&self) -> String {
        armour::write(KIND, self)
    }

    fn check(&self) -> Result<(), PartialError> {
        let invalid = |problem: String| Err(PartialError::Invalid { problem });
        let outpoints: BTreeSet<OutPoint> = self.inputs.iter().map(|input| input.outpoint).collect();
        if self.inputs.is_empty() || self.outputs.is_empty() || outpoints.len() != self.inputs.len() {
            return invalid("it spends nothing, makes nothing, or spends a coin twice".to_owned());
        }
        if self.memo.len() > MAX_MEMO_SIZE {
            return invalid(format!("its memo has {} bytes, more than {MAX_MEMO_SIZE}", self.memo.len()));
        }
        if self.outputs.iter().any(|output| output.value == Amount::ZERO) {
            return invalid("it makes a coin without value".to_owned());
        }
        for (index, input) in self.inputs.iter().enumerate() {
            if input.policy.hash() != input.spent.lock {
                return invalid(format!("input {index} comes with another coin's policy"));
            }
            if let Err(error) = input.policy.check_limits() {
                return invalid(format!("input {index}: {error}"));
            }
        }
        if self.fee().is_none() {
            return invalid("its outputs are worth more than its coins".to_owned());
        }
        let sighash = self.sighash();
        let keys = self.keys();
        let mut last = None;
        for (key, signature) in &self.signatures {
            if last >= Some(*key) || !keys.contains(key) || !key.verify(&sighash, signature) {
                return invalid(format!("the signature of {key} is wrong"));
            }
            last = Some(*key);
        }
        Ok(())
    }

    /// `None` if the outputs are worth more than the coins, which no node accepts.
    pub fn fee(&self) -> Option<Amount> {
        let spent = Amount::checked_sum(self.inputs.iter().map(|input| input.spent.value))?;
        spent.checked_sub(Amount::checked_sum(self.outputs.iter().map(|output| output.value))?)
    }

    pub fn keys(&self) -> BTreeSet<PublicKey> {
        self.inputs.iter().flat_map(|input| keys_of(&input.policy)).collect()
    }

    /// The transaction with empty witnesses. Its id is final, because signatures do not change it.
    pub fn unsigned(&self) -> Transaction {
        let input = |input: &PartialInput| {
            let witness = Witness {
                policy: SpendingPolicy::Opaque(input.spent.lock),
                signatures: Vec::new(),
                preimages: Vec::new(),
            };
            Input { outpoint: input.outpoint, witness }
        };
        Transaction {
            version: CURRENT_VERSION,
            inputs: self.inputs.iter().map(input).collect(),
            outputs: self.outputs.clone(),
            memo: self.memo.clone(),
        }
    }

    fn sighash(&self) -> SigHash {
        let spent: Vec<Output> = self.inputs.iter().map(|input| input.spent).collect();
        self.unsigned().sighash(&self.genesis, &spent)
    }

    pub fn signature(&self, key: &PublicKey) -> Option<Signature> {
        let position = self.signatures.binary_search_by_key(key, |(signer, _)| *signer).ok()?;
        Some(self.signatures[position].1)
    }

    pub fn preimage(&self, hash: &PreimageHash) -> Option<Preimage> {
        self.preimages.iter().find(|preimage| preimage.hash() == *hash).copied()
    }

    /// The caller has shown the transaction to its owner.
    pub(crate) fn sign(&mut self, key: &SecretKey) -> Result<(), PartialError> {
        let public = key.public_key();
        if !self.keys().contains(&public) {
            return Err(PartialError::NotMine);
        }
        self.insert(public, key.sign(&self.sighash()));
        Ok(())
    }

    /// Takes the signature of `key` from the finished form of this transaction.
    pub(crate) fn copy_signature(&mut self, key: PublicKey, finished: &Transaction) {
        let sighash = self.sighash();
        let mut signatures = finished.inputs.iter().flat_map(|input| &input.witness.signatures);
        if let Some(signature) = signatures.find(|signature| key.verify(&sighash, signature)) {
            self.insert(key, *signature);
        }
    }

    fn insert(&mut self, key: PublicKey, signature: Signature) {
        if let Err(position) = self.signatures.binary_search_by_key(&key, |(signer, _)| *signer) {
            self.signatures.insert(position, (key, signature));
        }
    }

    pub fn has_preimages(&self) -> bool {
        !self.preimages.is_empty()
    }

    /// Adds a secret. Returns whether a policy asks for it.
    pub fn reveal(&mut self, preimage: Preimage) -> bool {
        let hash = preimage.hash();
        let is_wanted = self.inputs.iter().any(|input| asks_for(&input.policy, &hash));
        if is_wanted && self.preimage(&hash).is_none() {
            self.preimages.push(preimage);
            self.preimages.sort_by_key(|preimage| *preimage.as_bytes());
        }
        is_wanted
    }

    /// Adds the signatures and secrets of another copy.
    pub fn combine(&mut self, other: &PartialTransaction) -> Result<(), PartialError> {
        if other.genesis != self.genesis || other.sighash() != self.sighash() {
            return Err(PartialError::Different { one: self.unsigned().txid(), other: other.unsigned().txid() });
        }
        for (key, signature) in &other.signatures {
            self.insert(*key, *signature);
        }
        for preimage in &other.preimages {
            self.reveal(*preimage);
        }
        Ok(())
    }

    /// Calls `with` with everything that can satisfy the policy of an input at this height.
    fn with_at_hand<T>(&self, input: &PartialInput, height: Option<Height>, with: impl FnOnce(&AtHand<'_>) -> T) -> T {
        with(&AtHand {
            signature: &|key| self.signature(key),
            preimage: &|hash| self.preimage(hash),
            height,
            coin_height: input.height,
        })
    }

    /// The same transaction for other signers. `spent` are its coins, in the order of its inputs, which reveal their policies.
    pub fn of(
        transaction: &Transaction,
        spent: &[OwnedCoin],
        genesis: BlockHash,
    ) -> Result<PartialTransaction, PartialError> {
        let inputs = transaction.inputs.iter().zip(spent);
        let inputs = inputs.map(|(input, coin)| PartialInput::of(coin, input.witness.policy.clone()));
        PartialTransaction::new(genesis, inputs.collect(), transaction.outputs.clone(), transaction.memo.clone())
    }
}

fn asks_for(policy: &SpendingPolicy, hash: &PreimageHash) -> bool {
    match policy {
        SpendingPolicy::Preimage(wanted) => wanted == hash,
        SpendingPolicy::Threshold { of, .. } => of.iter().any(|child| asks_for(child, hash)),
        _ => false,
    }
}

/// All ways of spending, or only the one with this number, from 1.
fn allowed_ways(policy: &SpendingPolicy, number: Option<usize>) -> Result<Vec<Way>, PartialError> {
    let mut ways = ways(policy);
    let Some(number) = number else { return Ok(ways) };
    match number.checked_sub(1).filter(|position| *position < ways.len()) {
        Some(position) => Ok(vec![ways.swap_remove(position)]),
        None => Err(PartialError::NoSuchWay { number, ways: ways.len() }),
    }
}

/// Coins that no time lock holds.
#[derive(Debug)]
pub(crate) struct OpenCoins {
    pub coins: Vec<OwnedCoin>,
    /// For the largest way that is open, so that the fee is enough whichever the signers take.
    pub input_size: usize,
}

/// The coins of a policy that can be spent at this height, in any way or in the one with this number.
pub(crate) fn open_coins(
    coins: Vec<OwnedCoin>,
    policy: &SpendingPolicy,
    way: Option<usize>,
    height: Height,
) -> Result<OpenCoins, PartialError> {
    let wanted = allowed_ways(policy, way)?;
    let mut open = Vec::new();
    let mut input_size = None;
    let mut locks = Vec::new();

    for coin in coins {
        let opens = |way: &Way| way.time_lock(policy, height, coin.height);
        let largest = wanted.iter().filter(|way| opens(way).is_none()).map(|way| way.input_size(policy)).max();
        input_size = input_size.max(largest);
        match largest {
            Some(_) => open.push(coin),
            None => locks.extend(wanted.iter().filter_map(opens)),
        }
    }

    match locks.into_iter().min() {
        Some(opens) if open.is_empty() => Err(PartialError::Locked { opens }),
        _ => Ok(OpenCoins { coins: open, input_size: input_size.unwrap_or_else(|| largest_input(policy)) }),
    }
}

impl PartialTransaction {
    /// The finished transaction, for a block of this `height` or above. Each input uses the cheapest branch that can be satisfied, and hides the
    /// others. If `height` is `None`, all time locks count as closed. `way` is the number of the way of spending, from 1, as in `wallet policy show`.
    ///
    /// An error lists everything that is missing.
    pub fn finalise(&self, height: Option<Height>, way: Option<usize>) -> Result<Transaction, PartialError> {
        let mut transaction = self.unsigned();
        for (index, (input, finished)) in self.inputs.iter().zip(&mut transaction.inputs).enumerate() {
            finished.witness = self.witness(index, input, height, way)?;
        }
        self.verify(&transaction, height)?;
        Ok(transaction)
    }

    fn witness(
        &self,
        index: usize,
        input: &PartialInput,
        height: Option<Height>,
        way: Option<usize>,
    ) -> Result<Witness, PartialError> {
        let ways = allowed_ways(&input.policy, way)?;
        self.with_at_hand(input, height, |at_hand| {
            let chosen = way.and_then(|_| ways.first());
            satisfy(&input.policy, chosen, at_hand).ok_or_else(|| PartialError::Incomplete {
                input: index,
                missing: ways.iter().map(|way| way.lacks(&input.policy, at_hand)).collect(),
                names: KeyNames::default(),
            })
        })
    }

    /// Checks the result as every node will.
    fn verify(&self, transaction: &Transaction, height: Option<Height>) -> Result<(), PartialError> {
        let spent: Vec<Output> = self.inputs.iter().map(|input| input.spent).collect();
        let sighash = transaction.sighash(&self.genesis, &spent);
        for (index, (input, finished)) in self.inputs.iter().zip(&transaction.inputs).enumerate() {
            let context = SpendContext {
                height: height.unwrap_or_default(),
                coin_height: input.height.unwrap_or_default(),
                sighash: &sighash,
            };
            if let Err(error) = finished.witness.evaluate(&context) {
                return Err(PartialError::Invalid { problem: format!("input {index}: {error}") });
            }
        }
        Ok(())
    }
}

/// What the reader of a transaction knows. Names and labels come from here and never from the transaction, because others wrote that.
pub struct Viewer<'a> {
    pub prefix: AddressPrefix,
    pub names: KeyNames,
    /// This wallet's name for an address: `this wallet`, or the name of a policy.
    pub label: &'a dyn Fn(&LockHash) -> Option<String>,
    /// The height of the next block, if it is known.
    pub height: Option<Height>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct View {
    /// Signatures do not change it.
    pub txid: Txid,
    pub inputs: Vec<ViewedInput>,
    pub outputs: Vec<ViewedOutput>,
    pub fee: Amount,
    /// In hex if it is not text.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub memo: String,
    pub signed: Vec<SignedBy>,
    /// Whether the transaction can be finalised.
    pub complete: bool,
    /// False if some input has no way of spending, because its policy hides them all.
    #[serde(skip)]
    is_spendable: bool,
    #[serde(skip)]
    names: KeyNames,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ViewedInput {
    pub coin: OutPoint,
    #[serde(flatten)]
    pub spent: ViewedOutput,
    pub policy: String,
    /// What each way of spending lacks; empty if one lacks nothing, or if there is no way.
    pub missing: Vec<Vec<Condition>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ViewedOutput {
    pub value: Amount,
    pub address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SignedBy {
    pub key: PublicKey,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

impl PartialTransaction {
    pub fn view(&self, viewer: &Viewer<'_>) -> View {
        let output = |output: &Output| ViewedOutput {
            value: output.value,
            address: Address::new(viewer.prefix.clone(), output.lock),
            label: (viewer.label)(&output.lock),
        };
        let missing = |input: &PartialInput| {
            let ways = ways(&input.policy);
            self.with_at_hand(input, viewer.height, |at_hand| {
                let missing: Vec<_> = ways.iter().map(|way| way.lacks(&input.policy, at_hand)).collect();
                if missing.iter().any(Vec::is_empty) { Vec::new() } else { missing }
            })
        };
        let input = |input: &PartialInput| ViewedInput {
            coin: input.outpoint,
            spent: output(&input.spent),
            policy: short_text(&input.policy, &viewer.names),
            missing: missing(input),
        };
        let inputs: Vec<ViewedInput> = self.inputs.iter().map(input).collect();
        let signer = |key: &PublicKey| SignedBy { key: *key, name: viewer.names.name(key).map(str::to_owned) };
        View {
            txid: self.unsigned().txid(),
            complete: self.finalise(viewer.height, None).is_ok(),
            is_spendable: self.inputs.iter().all(|input| !ways(&input.policy).is_empty()),
            inputs,
            outputs: self.outputs.iter().map(output).collect(),
            fee: self.fee().unwrap_or_default(),
            memo: readable(&self.memo).map_or_else(|| hex::encode(&self.memo), str::to_owned),
            signed: self.signatures.iter().map(|(key, _)| signer(key)).collect(),
            names: viewer.names.clone(),
        }
    }
}

impl View {
    /// The last line says what is missing.
    pub fn text(&self) -> String {
        let labelled = |label: &Option<String>| label.as_ref().map(|label| format!("  ({label})")).unwrap_or_default();
        let mut lines = vec![format!("Transaction {}", self.txid), "spends".to_owned()];
        for input in &self.inputs {
            lines.push(format!("{:>19} TALLY  {}{}", input.spent.value, input.policy, labelled(&input.spent.label)));
        }
        lines.push("pays".to_owned());
        for output in &self.outputs {
            lines.push(format!("{:>19} TALLY  {}{}", output.value, output.address, labelled(&output.label)));
        }
        lines.push(format!("{:>19} TALLY  fee", self.fee));
        if !self.memo.is_empty() {
            lines.push(format!("Memo: {}", self.memo));
        }
        if self.fee > DEFAULT_MAX_FEE {
            lines.push(format!("Warning: the fee is above {DEFAULT_MAX_FEE} TALLY. Is this intended?"));
        }
        lines.push(self.progress());
        lines.join("\n")
    }

    pub fn progress(&self) -> String {
        let name = |signer: &SignedBy| Condition::Signatures { needed: 1, of: vec![signer.key] }.text(&self.names);
        let signers: Vec<String> = self.signed.iter().map(name).collect();
        let signed = if signers.is_empty() { "nobody yet".to_owned() } else { signers.join(", ") };
        format!("Signed by {signed}\n{}", self.missing_text())
    }

    fn missing_text(&self) -> String {
        let mut needs: Vec<String> = Vec::new();
        for input in self.inputs.iter().filter(|input| !input.missing.is_empty()) {
            let ways: Vec<String> = input.missing.iter().map(|way| Condition::list(way, &self.names)).collect();
            let need = format!("Missing: {}", ways.join("\n     or: "));
            if !needs.contains(&need) {
                needs.push(need);
            }
        }
        match (self.complete, self.is_spendable) {
            (true, _) => "Complete".to_owned(),
            (false, false) => "It can never be spent".to_owned(),
            (false, true) => needs.join("\n"),
        }
    }
}

#[cfg(test)]
mod tests;
