//! A payment, from the request to the signed transaction. [`plan`] selects coins and computes every output and the exact fee, so that the owner can
//! agree to them. [`Payment::sign`] only adds signatures, and checks the result before anybody else sees it.
//!
//! All sizes are known before anything is signed, because every signature has 64 bytes. They are measured with the encoding itself, so they cannot
//! differ from it.

use std::collections::BTreeMap;

use tally_primitives::encode::encoded_size;
use tally_primitives::hash::{BlockHash, LockHash, SigHash, Txid};
use tally_primitives::keys::{PublicKey, SecretKey, Signature};
use tally_primitives::spending::{SpendContext, SpendingPolicy, Witness};
use tally_primitives::transaction::{
    CURRENT_VERSION, DUST_LIMIT as DUST, Input, MAX_RELAYED_SIZE as MAX_TRANSACTION_SIZE, OutPoint, Output, Transaction,
};
use tally_primitives::units::{Amount, FeeRate, Height};

use crate::keys::{Account, KeysError};
use crate::ledger::{OwnedCoin, saturating_sum, sum};
pub use crate::orders::{Recipient, SendAmount};
use crate::policies::{AtHand, Way, satisfy};
use crate::selection::{self, Candidate, LONG_TERM_RATE, SelectionError, Target};

/// Unconfirmed transactions that a payment speeds up: together they pay its fee rate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parents {
    pub size: usize,
    pub fee: Amount,
}

impl Parents {
    /// What their child must add to their fees, so that they pay this rate.
    pub fn missing_fee(self, rate: FeeRate) -> Amount {
        rate.fee_for(self.size).checked_sub(self.fee).unwrap_or_default()
    }
}

pub use tally_consensus::transaction::MAX_MEMO_SIZE as MAX_MEMO_BYTES;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PaymentError {
    #[error("{amount} TALLY is too little to send: nodes relay no output below {DUST} TALLY")]
    Dust { amount: Amount },
    #[error("the memo has {size} bytes; at most {MAX_MEMO_BYTES} are allowed")]
    MemoTooLong { size: usize },
    #[error("only one of several recipients can get max")]
    SeveralMax,
    #[error(transparent)]
    Selection(#[from] SelectionError),
    #[error("the fee would be {fee} TALLY, above the limit of {limit} TALLY")]
    FeeAboveLimit { fee: Amount, limit: Amount },
    #[error("the fee rate would be {rate}; above {ABSURD_RATE} it is refused as a mistake")]
    AbsurdRate { rate: FeeRate },
    #[error("the fee would be {fee} TALLY, more than the {amount} TALLY that are sent")]
    FeeAboveAmount { fee: Amount, amount: Amount },
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The transaction is not what was planned. This should never happen, and nothing is sent then.
    #[error("the signed transaction is not the planned one: {problem}")]
    SelfCheck { problem: String },
}

/// What one transaction is to pay, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// At most one of them gets [`SendAmount::Max`].
    pub recipients: Vec<Recipient>,
    pub rate: FeeRate,
    pub memo: Vec<u8>,
    pub change_to: LockHash,
    pub limit: FeeLimit,
    pub must_spend: Vec<OwnedCoin>,
    /// The encoded size of an input that spends a coin or the change: [`key_input`] for the wallet's own coins, another size under a policy.
    pub input_size: usize,
    /// Transactions that the fee also pays for.
    pub parents: Parents,
}

impl Request {
    /// Pays everything to one lock, without change.
    pub fn all_to(to: LockHash, rate: FeeRate, limit: FeeLimit) -> Request {
        Request {
            recipients: vec![Recipient { to, amount: SendAmount::Max }],
            rate,
            memo: Vec::new(),
            change_to: to,
            limit,
            must_spend: Vec::new(),
            input_size: key_input(),
            parents: Parents::default(),
        }
    }
}

/// A payment with its exact amounts, not signed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The recipients' amounts, in the order of the recipients.
    pub amounts: Vec<Amount>,
    pub change: Option<Amount>,
    pub max_to: Option<LockHash>,
    pub fee: Amount,
    /// The encoded size of the signed transaction in bytes.
    pub size: usize,
    /// In the order of the inputs.
    pub spent: Vec<OwnedCoin>,
    pub outputs: Vec<Output>,
    memo: Vec<u8>,
}

impl Payment {
    /// The sum of all recipients' amounts.
    pub fn amount(&self) -> Amount {
        // Cannot overflow: coin selection has added them up before.
        saturating_sum(self.amounts.iter().copied())
    }

    pub fn rate(&self) -> FeeRate {
        FeeRate::of(self.fee, self.size)
    }
}

/// How many inputs of this encoded size fit into one transaction with one recipient.
pub fn most_inputs(input_size: usize) -> usize {
    (MAX_TRANSACTION_SIZE - size_without_inputs(1, 0)) / input_size
}

/// How many recipients one transaction can pay, if a single coin is large enough.
pub fn most_recipients() -> usize {
    (MAX_TRANSACTION_SIZE - size_without_inputs(1, 0) - key_input()) / output_size()
}

/// Plans a payment. All `coins` must be spendable, and none may be in `request.must_spend`. The wallet's own unconfirmed change is used only for `max`,
/// or if the confirmed coins cannot make the payment.
pub fn plan(request: &Request, coins: &[OwnedCoin]) -> Result<Payment, PaymentError> {
    let exact_sum = check_request(request)?;

    let all: Vec<(&OwnedCoin, usize)> = coins.iter().map(|coin| (coin, request.input_size)).collect();
    let payment = if max_recipient(request).is_some() {
        choose(request, exact_sum, &all)?
    } else {
        let confirmed: Vec<_> = all.iter().copied().filter(|(coin, _)| coin.height.is_some()).collect();
        choose(request, exact_sum, &confirmed).or_else(|_| choose(request, exact_sum, &all))?
    };

    request.limit.check(payment.fee, payment.size, payment.amount(), request.parents)?;
    Ok(payment)
}

/// Refuses a request that no coins can fulfil. Returns the sum for all recipients except a `max` one.
fn check_request(request: &Request) -> Result<Amount, PaymentError> {
    if request.memo.len() > MAX_MEMO_BYTES {
        return Err(PaymentError::MemoTooLong { size: request.memo.len() });
    }

    let mut exact_amounts = Vec::new();
    for recipient in &request.recipients {
        match recipient.amount {
            SendAmount::Exactly(amount) if amount < DUST => return Err(PaymentError::Dust { amount }),
            SendAmount::Exactly(amount) => exact_amounts.push(amount),
            SendAmount::Max => {}
        }
    }

    if request.recipients.len() - exact_amounts.len() > 1 {
        return Err(PaymentError::SeveralMax);
    }
    Ok(saturating_sum(exact_amounts))
}

/// Selects from `coins`, and computes the inputs and outputs of the payment.
///
/// `exact_sum` is the sum for all recipients except a `max` one. Each coin comes with the size of its input.
pub fn choose(request: &Request, exact_sum: Amount, coins: &[(&OwnedCoin, usize)]) -> Result<Payment, SelectionError> {
    // 1. Coin selection needs only values and sizes.
    let candidates: Vec<Candidate> =
        coins.iter().map(|(coin, input_size)| Candidate { value: coin.value, input_size: *input_size }).collect();
    let target = target(request, exact_sum, coins);

    // 2. Select. A `max` recipient gets the rest of all useful coins, so there is no choice and no change.
    let max_to = max_recipient(request);
    let (selection, rest) = match max_to {
        Some(_) => selection::select_all(&candidates, &target)?,
        None => (selection::select(&candidates, &target)?, Amount::ZERO),
    };

    // 3. Make inputs and outputs, each in a fixed order (like BIP 69) that reveals nothing about the wallet or the change.
    let amounts = recipient_amounts(request, rest);
    let spent = sorted_inputs(request, selection.chosen.iter().map(|index| coins[*index].0));
    let outputs = sorted_outputs(request, &amounts, selection.change);

    // 4. The target counted the fee for unconfirmed parents (CPFP) as an amount. It has no output, so the miner gets it.
    let fee = saturating_sum([selection.fee, request.parents.missing_fee(request.rate)]);

    let memo = request.memo.clone();
    Ok(Payment { amounts, change: selection.change, max_to, fee, size: selection.size, spent, outputs, memo })
}

fn max_recipient(request: &Request) -> Option<LockHash> {
    let recipient = request.recipients.iter().find(|recipient| recipient.amount == SendAmount::Max)?;
    Some(recipient.to)
}

/// What each recipient gets. A `max` recipient gets `rest`.
fn recipient_amounts(request: &Request, rest: Amount) -> Vec<Amount> {
    let amount = |recipient: &Recipient| match recipient.amount {
        SendAmount::Exactly(amount) => amount,
        SendAmount::Max => rest,
    };
    request.recipients.iter().map(amount).collect()
}

/// The coins that the request must spend, and the selected ones.
fn sorted_inputs<'a>(request: &'a Request, selected: impl Iterator<Item = &'a OwnedCoin>) -> Vec<OwnedCoin> {
    let mut spent: Vec<OwnedCoin> = request.must_spend.iter().chain(selected).cloned().collect();
    spent.sort_by_key(|coin| coin.outpoint);
    spent
}

/// An output for each recipient, and one for the change.
fn sorted_outputs(request: &Request, amounts: &[Amount], change: Option<Amount>) -> Vec<Output> {
    let mut outputs = Vec::new();
    for (recipient, value) in request.recipients.iter().zip(amounts) {
        outputs.push(Output { value: *value, lock: recipient.to });
    }
    if let Some(value) = change {
        outputs.push(Output { value, lock: request.change_to });
    }

    outputs.sort_by_key(|output| (output.value, output.lock));
    outputs
}

fn target(request: &Request, exact_sum: Amount, coins: &[(&OwnedCoin, usize)]) -> Target {
    // The parents cost money, but they take no room in this transaction.
    let amount = saturating_sum([exact_sum, request.parents.missing_fee(request.rate)]);
    let own_size = size_without_inputs(request.recipients.len(), request.memo.len());
    Target {
        amount,
        given: sum(&request.must_spend),
        fixed_size: own_size + request.must_spend.len() * request.input_size,
        change_size: output_size(),
        change_input_size: request.input_size,
        rate: request.rate,
        long_term_rate: LONG_TERM_RATE,
        seed: selection::seed_of(exact_sum, coins.iter().map(|(coin, _)| &coin.outpoint)),
    }
}

/// Above this fee the owner must allow the payment: 0.1 TALLY, like Bitcoin Core's `-maxtxfee`.
pub const DEFAULT_MAX_FEE: Amount = Amount::from_notches(10_000_000);

/// No block has ever asked for this fee rate.
pub const ABSURD_RATE: FeeRate = FeeRate::from_notches_per_byte(1_000);

/// A very high fee is refused as a mistake, unless the owner allows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FeeLimit {
    /// Up to [`DEFAULT_MAX_FEE`] and [`ABSURD_RATE`], and no more than the payment itself.
    #[default]
    Usual,
    /// Up to this fee, without further checks: the owner named it.
    UpTo(Amount),
}

impl FeeLimit {
    /// For one of several payments. Their total is checked later.
    pub const NONE: FeeLimit = FeeLimit::UpTo(Amount::from_notches(u64::MAX));

    /// Refuses a fee that is probably a mistake. If it pays for `parents` too, the rate is that of all together.
    pub fn check(self, fee: Amount, size: usize, amount: Amount, parents: Parents) -> Result<(), PaymentError> {
        let limit = match self {
            FeeLimit::Usual => DEFAULT_MAX_FEE,
            FeeLimit::UpTo(limit) => limit,
        };
        if fee > limit {
            return Err(PaymentError::FeeAboveLimit { fee, limit });
        }
        if self == FeeLimit::Usual {
            let fees = saturating_sum([fee, parents.fee]);
            let rate = FeeRate::of(fees, size.saturating_add(parents.size));
            if rate > ABSURD_RATE {
                return Err(PaymentError::AbsurdRate { rate });
            }
            if fee > amount {
                return Err(PaymentError::FeeAboveAmount { fee, amount });
            }
        }
        Ok(())
    }
}

/// The rate is raised at most this many times until coins and fee fit together.
const MAX_ROUNDS: usize = 20;

/// What a replacement must outbid (replace-by-fee). Nodes accept it only if it pays for everything that it removes from their mempools and for its own
/// way through the network, and if miners earn more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ToBeat {
    /// The fees of everything that the replacement removes.
    pub fees: Amount,
    /// The fee rate of the replaced payment.
    pub rate: FeeRate,
    /// The extra rate that a replacement pays for its own bytes.
    pub incremental: FeeRate,
}

impl ToBeat {
    pub fn least_fee(&self, size: usize) -> Amount {
        let all_and_relay = saturating_sum([self.fees, self.incremental.fee_for(size)]);
        // At the same rate miners would earn nothing more.
        let better_rate = FeeRate::from_notches_per_kilobyte(self.rate.to_notches_per_kilobyte().saturating_add(1));
        all_and_relay.max(better_rate.fee_for(size))
    }
}

/// [`plan`] for a replacement: at the rate of `request`, or at the lowest higher one that nodes accept. Returns that rate too.
pub fn plan_replacement(
    request: &Request,
    coins: &[OwnedCoin],
    to_beat: &ToBeat,
) -> Result<(Payment, FeeRate), PaymentError> {
    let mut request = request.clone();
    let mut payment = plan(&request, coins)?;
    for _ in 0..MAX_ROUNDS {
        let least = to_beat.least_fee(payment.size);
        if payment.fee >= least {
            return Ok((payment, request.rate));
        }
        let next = FeeRate::from_notches_per_kilobyte(request.rate.to_notches_per_kilobyte().saturating_add(1));
        request.rate = FeeRate::of(least, payment.size).max(next);
        payment = plan(&request, coins)?;
    }
    Err(PaymentError::SelfCheck { problem: "no fee rate fits its size".to_owned() })
}

pub fn output_size() -> usize {
    encoded_size(&Output { value: Amount::ZERO, lock: LockHash::ZERO })
}

/// An input that spends a coin of a single key. All of the wallet's own coins are such coins.
pub fn key_input() -> usize {
    encoded_size(&Input {
        outpoint: OutPoint { txid: Txid::ZERO, index: 0 },
        witness: Witness {
            policy: SpendingPolicy::Key(PublicKey::from_bytes([0; 32])),
            signatures: vec![Signature::from_bytes([0; Signature::SIZE])],
            preimages: Vec::new(),
        },
    })
}

/// A transaction without inputs. (The length of a list always takes the same number of bytes.)
pub fn size_without_inputs(outputs: usize, memo_bytes: usize) -> usize {
    let empty = Transaction { version: CURRENT_VERSION, inputs: Vec::new(), outputs: Vec::new(), memo: Vec::new() };
    empty.encoded_size() + outputs * output_size() + memo_bytes
}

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

#[cfg(test)]
mod tests;
