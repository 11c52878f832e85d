//! Transactions: they destroy coins (inputs) and create coins (outputs).

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::encode::{self, encode};
use crate::hash::{BlockHash, HashTag, LockHash, SigHash, Txid, Wtxid, sha256d, sha256d_each};
use crate::keys::{PublicKey, SecretKey};
use crate::parsing::printable::quoted;
use crate::spending::{SpendingPolicy, Witness};
use crate::units::{Amount, Height};

/// The version of the transactions that our programs create.
pub const CURRENT_VERSION: u32 = 1;

/// The largest transaction that decodes: the size of a whole block.
pub const MAX_ENCODED_SIZE: usize = 1_000_000;

/// The bytes at the front of a coinbase's memo that hold the block's height, as u64.
pub const COINBASE_HEIGHT_SIZE: usize = 8;

/// The smallest output that nodes usually relay. Less is "dust": at 2 notches a byte it is not worth spending, yet
/// every node would have to keep it. A block may contain dust.
pub const DUST_LIMIT: Amount = Amount::from_notches(300);

/// The largest transaction that nodes usually relay, in encoded bytes. A block may contain larger ones.
pub const MAX_RELAYED_SIZE: usize = 100_000;

static SIGHASH_TAG: HashTag = HashTag::new("tallystick/sighash");

/// A reference to an output: the transaction that made it, and its position there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OutPoint {
    /// The transaction that made the output.
    pub txid: Txid,
    /// The output's position, from 0.
    pub index: u32,
}

impl fmt::Display for OutPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.txid, self.index)
    }
}

/// Why a text is not an outpoint.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{}' is not an outpoint: write TXID:INDEX", quoted(.text))]
pub struct OutPointParseError {
    /// The text that could not be read.
    pub text: String,
}

impl FromStr for OutPoint {
    type Err = OutPointParseError;

    fn from_str(text: &str) -> Result<OutPoint, OutPointParseError> {
        let parse = || {
            let (txid, index) = text.split_once(':')?;
            Some(OutPoint { txid: txid.parse().ok()?, index: index.parse().ok()? })
        };
        parse().ok_or_else(|| OutPointParseError { text: text.to_owned() })
    }
}

/// Spends a coin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// The coin that is spent.
    pub outpoint: OutPoint,
    /// Shows that this is allowed: the policy that locks the coin, and what satisfies it.
    pub witness: Witness,
}

impl Input {
    /// Spends a coin that is locked to one key. [`Transaction::sign`] adds the signature.
    pub fn unsigned(outpoint: OutPoint, owner: PublicKey) -> Input {
        let witness = Witness { policy: SpendingPolicy::Key(owner), signatures: Vec::new(), preimages: Vec::new() };
        Input { outpoint, witness }
    }
}

/// A new coin: its value, and the hash of the policy that says who may spend it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Output {
    /// The coin's value.
    pub value: Amount,
    /// The hash of its spending policy.
    pub lock: LockHash,
}

/// An unspent output, with what the rules need to know about its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coin {
    /// The output itself.
    pub output: Output,
    /// The height of the block that created it.
    pub height: Height,
    /// Whether it must mature first (rule IN-02). False for the allocations of the genesis block.
    pub coinbase: bool,
}

/// A transaction. A coinbase is the only one without inputs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The version. No rule uses it yet.
    pub version: u32,
    /// The coins spent.
    #[serde(with = "encode::list")]
    pub inputs: Vec<Input>,
    /// The coins created.
    #[serde(with = "encode::list")]
    pub outputs: Vec<Output>,
    /// Bytes for anybody, such as a short message. A coinbase's begin with the block's height (rule BLK-05).
    #[serde(with = "encode::bytes")]
    pub memo: Vec<u8>,
}

/// A transaction without its witnesses. The [`Txid`] is the hash of this, and signatures sign it.
#[derive(Serialize)]
struct WithoutWitnesses<'a> {
    version: u32,
    outpoints: Vec<OutPoint>,
    outputs: &'a [Output],
    #[serde(with = "encode::bytes")]
    memo: &'a [u8],
}

impl Transaction {
    /// A transaction without a memo. Its fee is the value of the inputs minus the value of the outputs.
    pub fn new(inputs: Vec<Input>, outputs: Vec<Output>) -> Transaction {
        Transaction { version: CURRENT_VERSION, inputs, outputs, memo: Vec::new() }
    }

    /// A coinbase for the block at `height`, which pays `outputs`; `extra` follows the height in the memo.
    pub fn coinbase(height: Height, extra: &[u8], outputs: Vec<Output>) -> Transaction {
        let mut memo = u64::from(height.get()).to_le_bytes().to_vec();
        memo.extend_from_slice(extra);
        Transaction { version: CURRENT_VERSION, inputs: Vec::new(), outputs, memo }
    }

    /// Whether this is a coinbase: it has no inputs.
    pub fn is_coinbase(&self) -> bool {
        self.inputs.is_empty()
    }

    /// The height in a coinbase's memo; `None` when the memo is too short or the number too large.
    pub fn coinbase_height(&self) -> Option<Height> {
        let bytes = self.memo.first_chunk::<COINBASE_HEIGHT_SIZE>()?;
        u32::try_from(u64::from_le_bytes(*bytes)).ok().map(Height::new)
    }

    /// The bytes whose SHA-256d is the txid: version, outpoints, outputs, memo.
    pub fn txid_preimage(&self) -> Vec<u8> {
        encode(&WithoutWitnesses {
            version: self.version,
            outpoints: self.inputs.iter().map(|input| input.outpoint).collect(),
            outputs: &self.outputs,
            memo: &self.memo,
        })
    }

    /// The identifier without witnesses: a third party cannot change it.
    pub fn txid(&self) -> Txid {
        Txid::from_bytes(sha256d(&self.txid_preimage()))
    }

    /// The reference with which an input spends the output at `index`.
    pub fn outpoint(&self, index: u32) -> OutPoint {
        OutPoint { txid: self.txid(), index }
    }

    /// The identifier with witnesses; a coinbase's equals its txid.
    pub fn wtxid(&self) -> Wtxid {
        Wtxid::from_bytes(sha256d(&encode(self)))
    }

    /// The identifiers of several transactions, without witnesses and with. Together they take less time than one by one.
    pub fn ids(transactions: &[Transaction]) -> (Vec<Txid>, Vec<Wtxid>) {
        let preimages: Vec<_> = transactions.iter().map(Transaction::txid_preimage).collect();
        let encodings: Vec<_> = transactions.iter().map(encode).collect();
        (
            sha256d_each(&preimages).into_iter().map(Txid::from_bytes).collect(),
            sha256d_each(&encodings).into_iter().map(Wtxid::from_bytes).collect(),
        )
    }

    /// The size of the encoding in bytes.
    pub fn encoded_size(&self) -> usize {
        encode::encoded_size(self)
    }

    /// The message that every signature of this transaction signs. It commits to the network (by its `genesis` hash),
    /// and to the whole transaction except the witnesses. It also commits to the value and lock of every output that is
    /// spent (`spent`, in the order of the inputs), so that nobody can deceive a signer about the fee.
    pub fn sighash(&self, genesis: &BlockHash, spent: &[Output]) -> SigHash {
        let mut spent_bytes = Vec::with_capacity(spent.len() * 40);
        for output in spent {
            spent_bytes.extend_from_slice(&output.value.to_notches().to_le_bytes());
            spent_bytes.extend_from_slice(output.lock.as_bytes());
        }
        let preimage = self.txid_preimage();
        SigHash::from_bytes(SIGHASH_TAG.hash(&[genesis.as_bytes(), &preimage, &spent_bytes]))
    }

    /// Signs every input whose policy is this one key, and leaves the other inputs unchanged. `genesis` and `spent` are
    /// those of [`Transaction::sighash`]. Sign last: a later change outside the witnesses invalidates the signature.
    pub fn sign(&mut self, key: &SecretKey, genesis: &BlockHash, spent: &[Output]) {
        let signature = key.sign(&self.sighash(genesis, spent));
        let policy = SpendingPolicy::Key(key.public_key());

        for input in self.inputs.iter_mut().filter(|input| input.witness.policy == policy) {
            input.witness.signatures = vec![signature];
        }
    }
}
