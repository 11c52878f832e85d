//! The catalogue of rules, and the error that a broken rule leads to.

use std::fmt;

use tally_primitives::deployment::RuleChange;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot};
use tally_primitives::pow::{CompactTarget, CompactTargetError, Target};
use tally_primitives::spending::{PolicyLimitError, SpendError};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};

/// The catalogue: the ID, the error, the function and the wording of each rule.
///
/// To add a consensus rule:
/// 1. Add an entry here, a variant to [`RuleError`], a `check_*` function, tests, and an entry in the book.
///    `.ci/run style` says what is still missing.
/// 2. Call the function in `node/core/src/validator.rs`, and for the node in one of `check_header`, `check_block_with`,
///    `check_transaction_at`, `check_amounts` and `check_witness`. Two functions of the node call single rules too:
///    `Chain::check_proposal` those about headers, and `connect_block` IN-01 and BLK-06.
/// 3. If a block that breaks the rule now may be valid later, add the error to [`RuleError::is_permanent`]. For a
///    transaction, add it to the conversion into `MempoolError::NotFinal`. Otherwise the node punishes honest peers.
/// 4. Make `BlockTemplate::build` obey the rule. Otherwise miners make blocks that every node refuses.
/// 5. Choose the word that miners get for it (`word` in `node/daemon/src/rpc/methods/mining.rs`).
///
/// A new rule must not judge old blocks, and nodes without it must be able to follow the chain. So it gets a beginning:
/// 6. Add a [`RuleChange`] for it (several rules may share one), and name it in [`RuleId::change`].
/// 7. Give each network a [`Deployment`] of the change, in `shared/primitives/src/params.rs`.
/// 8. The chain calls the rule's function only for blocks for which the change is active (`Chain::active_since`).
///
/// [`Deployment`]: tally_primitives::deployment::Deployment
macro_rules! rules {
    ($($rule:ident $code:literal $error:ident $module:ident::$function:ident $text:literal;)*) => {
        /// The ID of a consensus rule, as code, tests and book write it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum RuleId {
            $(#[doc = concat!($code, ": ", $text, ".")] $rule,)*
        }

        impl RuleId {
            /// Every rule, in the order of the catalogue.
            pub const ALL: &[RuleId] = &[$(RuleId::$rule,)*];

            /// The ID as people write it: `TX-04`.
            pub const fn code(self) -> &'static str {
                match self { $(RuleId::$rule => $code,)* }
            }

            /// What the rule demands, in one line.
            pub const fn text(self) -> &'static str {
                match self { $(RuleId::$rule => $text,)* }
            }

            /// The name of the function that checks the rule: `check_memo_size`.
            pub const fn function(self) -> &'static str {
                match self { $(RuleId::$rule => stringify!($function),)* }
            }

            /// The file of that function in the repository: `shared/consensus/src/transaction.rs`.
            pub const fn file(self) -> &'static str {
                match self { $(RuleId::$rule => concat!("shared/consensus/src/", stringify!($module), ".rs"),)* }
            }

            /// The rule with this [`code`](RuleId::code).
            pub fn from_code(code: &str) -> Option<RuleId> {
                RuleId::ALL.iter().copied().find(|rule| rule.code() == code)
            }
        }

        impl RuleError {
            /// The rule that is broken.
            pub const fn rule_id(&self) -> RuleId {
                match self { $(RuleError::$error { .. } => RuleId::$rule,)* }
            }
        }
    };
}

rules! {
    Hdr01 "HDR-01" HashAboveTarget header::check_work
        "the header's hash is at most its target";
    Hdr02 "HDR-02" UnacceptableBits header::check_bits
        "bits is canonical, positive and no easier than the network's limit";
    Hdr03 "HDR-03" WrongBits header::check_expected_bits
        "bits is what the difficulty rule asks for at this height";
    Hdr04 "HDR-04" BadParent header::check_parent
        "the parent is known and not invalid";
    Hdr05 "HDR-05" TimeTooOld header::check_time_after_median
        "time is greater than the median of the last 11 headers'";
    Hdr06 "HDR-06" TimeTooFarAhead header::check_time_not_ahead
        "time is at most 2 hours ahead of now";
    Hdr07 "HDR-07" BadVersion header::check_version
        "version's top three bits are 001";
    Blk01 "BLK-01" BadCoinbasePosition block::check_coinbase_position
        "there is a first transaction, and it alone is a coinbase";
    Blk02 "BLK-02" MerkleRootMismatch block::check_merkle_root_matches
        "the Merkle root matches";
    Blk03 "BLK-03" MutatedMerkleTree block::check_tree_not_mutated
        "the Merkle tree is not a mutated one";
    Blk04 "BLK-04" BlockTooLarge block::check_block_size
        "the encoded size is at most 1,000,000 bytes";
    Blk05 "BLK-05" WrongCoinbaseHeight block::check_coinbase_height
        "the coinbase memo starts with the height";
    Blk06 "BLK-06" CoinbaseClaimsTooMuch block::check_coinbase_value
        "the coinbase claims at most subsidy plus fees";
    Blk07 "BLK-07" WrongFilterCommitment block::check_filter_commitments
        "a commitment to filters in the coinbase is right";
    Tx01 "TX-01" NoInputsOrOutputs transaction::check_inputs_and_outputs_present
        "at least one input (unless coinbase) and one output";
    Tx02 "TX-02" BadOutputValue transaction::check_output_values
        "every output's value is positive (zero is allowed in a coinbase) and at most the maximum supply; so is their sum";
    Tx03 "TX-03" DuplicateInput transaction::check_inputs_distinct
        "no outpoint twice in one transaction";
    Tx04 "TX-04" BadMemoSize transaction::check_memo_size
        "the memo is at most 80 bytes; in a coinbase 8 to 100";
    In01 "IN-01" MissingCoin inputs::check_coin_exists
        "every spent coin exists and is unspent, also within the block";
    In02 "IN-02" ImmatureCoinbase inputs::check_coinbase_mature
        "a coinbase coin is mature";
    In03 "IN-03" InputsBelowOutputs inputs::check_inputs_cover_outputs
        "the inputs' sum covers the outputs' sum, without overflow";
    In04 "IN-04" WrongPolicy inputs::check_policy_matches_lock
        "the revealed policy hashes to the coin's lock";
    In05 "IN-05" PolicyOutsideLimits inputs::check_policy_within_limits
        "the policy is within its limits";
    In06 "IN-06" PolicyNotSatisfied inputs::check_witness_satisfies_policy
        "the policy is satisfied: signatures, preimages, heights";
    In07 "IN-07" WitnessLeftOver inputs::check_nothing_left_over
        "nothing in the witness is left over";
}

impl RuleId {
    /// The change of the rules that this rule came with; `None` if it applies from genesis.
    pub const fn change(self) -> Option<RuleChange> {
        match self {
            RuleId::Blk07 => Some(RuleChange::FilterCommitments),
            _ => None,
        }
    }
}

impl fmt::Display for RuleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

/// A broken consensus rule. Each rule has one variant, whose text starts with the rule's ID.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// HDR-01: the miner has not done the work that the header claims.
    #[error("HDR-01: block hash {hash} is above its target {target}")]
    HashAboveTarget {
        /// The header's hash.
        hash: BlockHash,
        /// The target its bits stand for.
        target: Target,
    },
    /// HDR-02: bits that no block of this network can have.
    #[error("HDR-02: bits {bits}: {fault}")]
    UnacceptableBits {
        /// The header's bits.
        bits: CompactTarget,
        /// What is wrong with them.
        fault: BitsFault,
    },
    /// HDR-03: bits other than the difficulty rule's.
    #[error("HDR-03: bits {bits} where the difficulty rule asks for {expected}")]
    WrongBits {
        /// The header's bits.
        bits: CompactTarget,
        /// What the rule asks for at this height.
        expected: CompactTarget,
    },
    /// HDR-04: the header builds on nothing valid.
    #[error("HDR-04: parent {parent} is {fault}")]
    BadParent {
        /// The hash the header names as its parent.
        parent: BlockHash,
        /// Unknown or invalid.
        fault: ParentFault,
    },
    /// HDR-05: the header's time is too old.
    #[error("HDR-05: time {time} is not greater than the median {median_time_past} of the last 11 headers")]
    TimeTooOld {
        /// The header's time, seconds since the Unix epoch.
        time: u32,
        /// The median of the last 11 headers' times, in the same unit.
        median_time_past: u32,
    },
    /// HDR-06: the header's time is too far ahead. The header may be valid later.
    #[error("HDR-06: time {time} is more than {} seconds ahead of now ({now})", crate::header::MAX_SECONDS_AHEAD)]
    TimeTooFarAhead {
        /// The header's time, seconds since the Unix epoch.
        time: u32,
        /// Our own clock, in the same unit.
        now: u32,
    },
    /// HDR-07: version bits that are not BIP 9's.
    #[error("HDR-07: the top three bits of version {version:#010x} are not 001")]
    BadVersion {
        /// The header's version.
        version: u32,
    },
    /// BLK-01: the first transaction is not a coinbase, or a later one is.
    #[error("BLK-01: {fault} ({transactions} transactions)")]
    BadCoinbasePosition {
        /// How many transactions the block has.
        transactions: usize,
        /// What is wrong.
        fault: CoinbaseFault,
    },
    /// BLK-02: this body does not belong to the header.
    #[error("BLK-02: the header commits to Merkle root {header}, the transactions hash to {computed}")]
    MerkleRootMismatch {
        /// The root in the header.
        header: MerkleRoot,
        /// The root of the transactions.
        computed: MerkleRoot,
    },
    /// BLK-03: the root matches, but only because transactions were repeated (CVE-2012-2459).
    #[error("BLK-03: the Merkle tree under {root} is mutated: it repeats transactions")]
    MutatedMerkleTree {
        /// The root that both the honest and the mutated list have.
        root: MerkleRoot,
    },
    /// BLK-04: the block is too large.
    #[error("BLK-04: the block has {size} bytes, at most {max} are allowed")]
    BlockTooLarge {
        /// Encoded size in bytes.
        size: usize,
        /// The limit in bytes.
        max: usize,
    },
    /// BLK-05: the coinbase does not name the block's height.
    #[error("BLK-05: the coinbase memo of block {expected} starts with {}", shown_height(*found))]
    WrongCoinbaseHeight {
        /// The block's height.
        expected: Height,
        /// The height in the memo; `None` if it does not begin with one.
        found: Option<Height>,
    },
    /// BLK-06: the miner pays itself more than it may.
    #[error("BLK-06: the coinbase claims {claimed} TALLY, subsidy and fees allow {allowed}")]
    CoinbaseClaimsTooMuch {
        /// Sum of the coinbase's outputs.
        claimed: Amount,
        /// Subsidy plus fees.
        allowed: Amount,
    },
    /// BLK-07: the coinbase says something about filters that is not true.
    #[error("BLK-07: the coinbase commits to filters by {found}, the blocks below lead to {expected}")]
    WrongFilterCommitment {
        /// The commitment in the coinbase.
        found: FilterCommitment,
        /// The commitment of this height.
        expected: FilterCommitment,
    },
    /// TX-01: the transaction spends nothing or pays nobody.
    #[error("TX-01: a transaction needs an input (unless coinbase) and an output, this one has {inputs} and {outputs}")]
    NoInputsOrOutputs {
        /// Number of inputs.
        inputs: usize,
        /// Number of outputs.
        outputs: usize,
    },
    /// TX-02: a value that cannot exist.
    #[error("TX-02: output {output} ({value} TALLY): {fault}")]
    BadOutputValue {
        /// Index of the first output at fault.
        output: usize,
        /// The value that it pays.
        value: Amount,
        /// What is wrong.
        fault: ValueFault,
    },
    /// TX-03: a double spend within one transaction.
    #[error("TX-03: {outpoint} is spent twice in one transaction")]
    DuplicateInput {
        /// The outpoint that is repeated.
        outpoint: OutPoint,
    },
    /// TX-04: the memo is too short or too long.
    #[error("TX-04: the memo has {size} bytes, it must have {min} to {max}")]
    BadMemoSize {
        /// Its size in bytes.
        size: usize,
        /// The fewest bytes allowed.
        min: usize,
        /// The most bytes allowed.
        max: usize,
    },
    /// IN-01: the coin does not exist, or was spent before. This is how a double spend is refused.
    #[error("IN-01: coin {outpoint} does not exist or is already spent")]
    MissingCoin {
        /// The coin that was looked for.
        outpoint: OutPoint,
    },
    /// IN-02: a coinbase coin is spent too early.
    #[error(
        "IN-02: coinbase coin {outpoint} of block {coin_height} needs {maturity} blocks, too young for block {height}"
    )]
    ImmatureCoinbase {
        /// The coin.
        outpoint: OutPoint,
        /// Height of the block that made it.
        coin_height: Height,
        /// Height of the block that spends it.
        height: Height,
        /// How many blocks must pass before the coin may be spent.
        maturity: u32,
    },
    /// IN-03: the transaction pays more than it spends.
    #[error("IN-03: inputs of {} do not cover outputs of {}", shown_sum(*inputs), shown_sum(*outputs))]
    InputsBelowOutputs {
        /// Sum of the spent coins; `None` when it overflows.
        inputs: Option<Amount>,
        /// Sum of the outputs; `None` when it overflows.
        outputs: Option<Amount>,
    },
    /// IN-04: the revealed policy is not the one that the coin is locked to.
    #[error("IN-04: input {input} reveals a policy with hash {revealed}, its coin is locked to {lock}")]
    WrongPolicy {
        /// Index of the input.
        input: usize,
        /// The coin's lock.
        lock: LockHash,
        /// Hash of the revealed policy.
        revealed: LockHash,
    },
    /// IN-05: the policy is too deep, too large, or has an impossible threshold.
    #[error("IN-05: the policy of input {input} is outside its limits: {source}")]
    PolicyOutsideLimits {
        /// Index of the input.
        input: usize,
        /// The limit that it exceeds.
        source: PolicyLimitError,
    },
    /// IN-06: a signature, a preimage or a height is missing or wrong.
    #[error("IN-06: the policy of input {input} is not satisfied: {source}")]
    PolicyNotSatisfied {
        /// Index of the input.
        input: usize,
        /// What is missing or wrong.
        source: SpendError,
    },
    /// IN-07: the witness has more than the policy uses.
    #[error("IN-07: the witness of input {input} has {signatures} signatures and {preimages} preimages left over")]
    WitnessLeftOver {
        /// Index of the input.
        input: usize,
        /// Signatures the policy did not ask for.
        signatures: usize,
        /// Preimages the policy did not ask for.
        preimages: usize,
    },
}

impl RuleError {
    /// Whether this error holds forever for every block with the same hash, so that the hash may be marked invalid.
    ///
    /// Four errors do not. A header too far ahead (HDR-06) and one with an unknown parent (HDR-04) may be valid later.
    /// A body that does not belong to the header (BLK-02) or repeats transactions (BLK-03) says nothing about the
    /// honest body with the same hash. [`check_block`](crate::block::check_block) checks those two rules first, so
    /// every other error is about the one body that the header commits to.
    pub const fn is_permanent(&self) -> bool {
        !matches!(
            self,
            RuleError::TimeTooFarAhead { .. }
                | RuleError::BadParent { fault: ParentFault::Unknown, .. }
                | RuleError::MerkleRootMismatch { .. }
                | RuleError::MutatedMerkleTree { .. }
        )
    }
}

/// What is wrong with a header's bits (HDR-02).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BitsFault {
    /// The bits are negative, zero, too large or not canonical.
    #[error("{source}")]
    NoTarget {
        /// Why these bits stand for no target.
        source: CompactTargetError,
    },
    /// The bits are easier than the network allows.
    #[error("easier than the network's limit {limit}")]
    TooEasy {
        /// The easiest bits of the network.
        limit: CompactTarget,
    },
}

/// What is wrong with a header's parent (HDR-04).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParentFault {
    /// We have not received it yet. It may still come.
    #[error("unknown")]
    Unknown,
    /// It broke a rule, and so does everything built on it.
    #[error("invalid")]
    Invalid,
}

/// What is wrong with a block's coinbase (BLK-01).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CoinbaseFault {
    /// The block has no transactions.
    #[error("the block has no coinbase")]
    Empty,
    /// The first transaction has inputs.
    #[error("the first transaction is not a coinbase")]
    FirstIsNotCoinbase,
    /// A later transaction has no inputs.
    #[error("transaction {position} is a second coinbase")]
    Second {
        /// Its position in the block.
        position: usize,
    },
}

/// What is wrong with an output's value (TX-02).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueFault {
    /// Only a coinbase may pay zero.
    #[error("the value must be positive")]
    Zero,
    /// More coins than will ever exist.
    #[error("the value is above the maximum supply")]
    AboveMaximum,
    /// With it, the sum of the outputs passes the maximum supply.
    #[error("the outputs' sum is above the maximum supply")]
    SumAboveMaximum,
}

fn shown_height(found: Option<Height>) -> String {
    found.map_or_else(|| "no height".to_owned(), |height| height.to_string())
}

fn shown_sum(sum: Option<Amount>) -> String {
    sum.map_or_else(|| "more than can be counted".to_owned(), |amount| format!("{amount} TALLY"))
}
