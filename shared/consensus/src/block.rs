//! Rules about a block in isolation: its header, its transactions and its height (BLK-01 to BLK-07).

use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{MerkleRoot, Wtxid};
use tally_primitives::merkle;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use crate::error::{CoinbaseFault, RuleError};
use crate::transaction::{Place, check_transaction_at};

/// Checks all rules about a block's body that need no coins: BLK-01 to BLK-05, and the rules about each transaction in
/// isolation. [`check_header`](crate::header::check_header) has the rules about the header.
///
/// The order matters. BLK-02 and BLK-03 come first: until they hold, the body may not be the one that the header
/// commits to, and its faults must not be blamed on an honest block with the same hash.
///
/// # Errors
/// The first rule that is broken.
pub fn check_block(block: &Block, height: Height) -> Result<(), RuleError> {
    check_block_with(block, &block.wtxids(), height)
}

/// The same as [`check_block`], for a caller that knows the transactions' wtxids already: hashing them is most of the
/// work.
///
/// # Errors
/// The first rule that is broken.
pub fn check_block_with(block: &Block, wtxids: &[Wtxid], height: Height) -> Result<(), RuleError> {
    let (root, mutated) = merkle::root_and_mutation(wtxids);
    check_merkle_root_matches(block, root)?;
    check_tree_not_mutated(root, mutated)?;
    check_block_size(block)?;
    check_coinbase_position(block)?;
    for (position, transaction) in block.transactions.iter().enumerate() {
        let place = if position == 0 { Place::FirstInBlock } else { Place::Elsewhere };
        check_transaction_at(transaction, place)?;
    }
    check_coinbase_height(block, height)
}

/// BLK-01: there is a first transaction, and it alone is a coinbase.
///
/// # Errors
/// [`RuleError::BadCoinbasePosition`].
pub fn check_coinbase_position(block: &Block) -> Result<(), RuleError> {
    let transactions = block.transactions.len();
    let fault = match block.transactions.split_first() {
        None => CoinbaseFault::Empty,
        Some((first, _)) if !first.is_coinbase() => CoinbaseFault::FirstIsNotCoinbase,
        Some((_, rest)) => match rest.iter().position(Transaction::is_coinbase) {
            Some(index) => CoinbaseFault::Second { position: index + 1 },
            None => return Ok(()),
        },
    };
    Err(RuleError::BadCoinbasePosition { transactions, fault })
}

/// BLK-02: the Merkle root matches. If it does not, the header may still be valid: this is only the wrong body for it.
/// `computed` is the root of the block's transactions.
///
/// # Errors
/// [`RuleError::MerkleRootMismatch`].
pub fn check_merkle_root_matches(block: &Block, computed: MerkleRoot) -> Result<(), RuleError> {
    let header = block.header.merkle_root;
    if computed == header { Ok(()) } else { Err(RuleError::MerkleRootMismatch { header, computed }) }
}

/// BLK-03: the Merkle tree is not a mutated one. A list of transactions that repeats its own tail has the same root as
/// the honest, shorter list (CVE-2012-2459). Such a block is refused, but its hash is not marked invalid, because the
/// honest block has the same hash. [`merkle::root_and_mutation`] computes both arguments.
///
/// # Errors
/// [`RuleError::MutatedMerkleTree`].
pub fn check_tree_not_mutated(root: MerkleRoot, mutated: bool) -> Result<(), RuleError> {
    if mutated { Err(RuleError::MutatedMerkleTree { root }) } else { Ok(()) }
}

/// BLK-04: the encoded size is at most 1,000,000 bytes. The header counts too.
///
/// # Errors
/// [`RuleError::BlockTooLarge`].
pub fn check_block_size(block: &Block) -> Result<(), RuleError> {
    let size = block.encoded_size();
    if size <= MAX_BLOCK_SIZE { Ok(()) } else { Err(RuleError::BlockTooLarge { size, max: MAX_BLOCK_SIZE }) }
}

/// BLK-05: the coinbase memo starts with the height. So no two coinbases have the same txid.
///
/// # Errors
/// [`RuleError::WrongCoinbaseHeight`].
pub fn check_coinbase_height(block: &Block, height: Height) -> Result<(), RuleError> {
    let found = block.transactions.first().and_then(Transaction::coinbase_height);
    if found == Some(height) { Ok(()) } else { Err(RuleError::WrongCoinbaseHeight { expected: height, found }) }
}

/// BLK-06: the coinbase claims at most subsidy plus fees. Claiming less destroys the rest.
///
/// # Errors
/// [`RuleError::CoinbaseClaimsTooMuch`].
pub fn check_coinbase_value(coinbase: &Transaction, subsidy: Amount, fees: Amount) -> Result<(), RuleError> {
    // A sum that overflows counts as the largest amount. That never happens when TX-02 and IN-03 hold.
    let most = Amount::from_notches(u64::MAX);
    let allowed = subsidy.checked_add(fees).unwrap_or(most);
    match Amount::checked_sum(coinbase.outputs.iter().map(|output| output.value)) {
        Some(claimed) if claimed <= allowed => Ok(()),
        claimed => Err(RuleError::CoinbaseClaimsTooMuch { claimed: claimed.unwrap_or(most), allowed }),
    }
}

/// BLK-07: a commitment to filters in the coinbase is right. A coinbase need not have one. `expected` is the commitment of
/// the block's height. The rule applies where its change is active.
///
/// # Errors
/// [`RuleError::WrongFilterCommitment`].
pub fn check_filter_commitments(coinbase: &Transaction, expected: FilterCommitment) -> Result<(), RuleError> {
    let mut found = coinbase.outputs.iter().filter_map(FilterCommitment::of_output);
    match found.find(|found| *found != expected) {
        Some(found) => Err(RuleError::WrongFilterCommitment { found, expected }),
        None => Ok(()),
    }
}
