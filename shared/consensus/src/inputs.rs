//! Rules about a transaction with the coins it spends (IN-01 to IN-07).
//!
//! There are two halves. [`check_amounts`] is cheap and checks the money. [`check_witnesses`] is expensive, since it
//! verifies signatures. It depends on nothing but its arguments, so it may run in parallel, or not at all where its
//! result is already known.
//!
//! A double spend is refused by [`check_coin_exists`] (IN-01): the first payment has removed the coin from the set of
//! unspent coins, so the second one does not find it.

use tally_primitives::hash::{BlockHash, SigHash};
use tally_primitives::spending::{SpendContext, SpendError, SpendingPolicy, Verify, Witness};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::error::RuleError;

/// The facts that the rules about inputs need besides the coins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InputContext {
    /// The height of the block that has the transaction. In the mempool that is the next block.
    pub height: Height,
    /// How many blocks must pass before a coinbase coin may be spent.
    pub coinbase_maturity: u32,
    /// The network's genesis, which every signature commits to.
    pub genesis: BlockHash,
}

/// Checks all rules about the inputs of a transaction, which must not be a coinbase, and returns the fee. `spent` has
/// the coin of each input, in the same order.
///
/// # Errors
/// The first rule that is broken.
pub fn check_inputs(transaction: &Transaction, spent: &[Coin], context: &InputContext) -> Result<Amount, RuleError> {
    let fee = check_amounts(transaction, spent, context)?;
    check_witnesses(transaction, spent, context)?;
    Ok(fee)
}

/// The cheap half of [`check_inputs`]: checks IN-02 and IN-03, and returns the fee.
///
/// # Errors
/// The first rule that is broken.
pub fn check_amounts(transaction: &Transaction, spent: &[Coin], context: &InputContext) -> Result<Amount, RuleError> {
    for (input, coin) in transaction.inputs.iter().zip(coins_of(transaction, spent)?) {
        check_coinbase_mature(&input.outpoint, coin, context)?;
    }
    check_inputs_cover_outputs(transaction, spent)
}

/// The expensive half of [`check_inputs`]: checks IN-04 to IN-07 for every input.
///
/// # Errors
/// The first rule that is broken.
pub fn check_witnesses(transaction: &Transaction, spent: &[Coin], context: &InputContext) -> Result<(), RuleError> {
    check_witnesses_with(transaction, spent, context, &mut Verify::Now)
}

/// The same as [`check_witnesses`], with a choice of when signatures are verified. Those of many transactions are cheaper
/// to verify together. With [`Verify::Later`], `Ok` means nothing until the batch is valid, and an error need not be the
/// first.
///
/// # Errors
/// The first rule that is broken.
pub fn check_witnesses_with(
    transaction: &Transaction,
    spent: &[Coin],
    context: &InputContext,
    verify: &mut Verify<'_>,
) -> Result<(), RuleError> {
    let spent = coins_of(transaction, spent)?;
    // Only signatures need this hash.
    let is_signed = transaction.inputs.iter().any(|input| !input.witness.signatures.is_empty());
    let sighash = if is_signed {
        let outputs: Vec<_> = spent.iter().map(|coin| coin.output).collect();
        transaction.sighash(&context.genesis, &outputs)
    } else {
        SigHash::default()
    };
    for (index, (input, coin)) in transaction.inputs.iter().zip(spent).enumerate() {
        let context = SpendContext { height: context.height, coin_height: coin.height, sighash: &sighash };
        check_witness_with(index, &input.witness, coin, &context, verify)?;
    }
    Ok(())
}

/// Checks all rules about one input's witness, IN-04 to IN-07. The cheap ones come first, so that no signature is
/// verified in a witness that cannot be right.
///
/// # Errors
/// The first rule that is broken.
pub fn check_witness(
    input: usize,
    witness: &Witness,
    coin: &Coin,
    sighash: &SigHash,
    height: Height,
) -> Result<(), RuleError> {
    let context = SpendContext { height, coin_height: coin.height, sighash };
    check_witness_with(input, witness, coin, &context, &mut Verify::Now)
}

fn check_witness_with(
    input: usize,
    witness: &Witness,
    coin: &Coin,
    context: &SpendContext<'_>,
    verify: &mut Verify<'_>,
) -> Result<(), RuleError> {
    check_policy_within_limits(input, witness)?;
    check_policy_matches_lock(input, witness, coin)?;
    check_witness_satisfies_policy(input, witness, context, verify)?;
    check_nothing_left_over(input, witness)
}

/// IN-01: every spent coin exists and is unspent, also within the block. This rule refuses double spends.
///
/// The caller looks up the coin, in a view from which the earlier transactions of the block have removed the coins that
/// they spend, and to which they have added those that they create.
///
/// # Errors
/// [`RuleError::MissingCoin`].
pub fn check_coin_exists<C>(outpoint: &OutPoint, coin: Option<C>) -> Result<C, RuleError> {
    coin.ok_or(RuleError::MissingCoin { outpoint: *outpoint })
}

/// IN-02: a coinbase coin is mature. It may be spent from `coinbase_maturity` blocks after its own block, because a
/// reorganisation would remove it and every payment that depends on it. Coins that the genesis block hands out are not
/// coinbase coins.
///
/// # Errors
/// [`RuleError::ImmatureCoinbase`].
pub fn check_coinbase_mature(outpoint: &OutPoint, coin: &Coin, context: &InputContext) -> Result<(), RuleError> {
    let age = u64::from(context.height.get()).checked_sub(u64::from(coin.height.get()));
    if !coin.coinbase || age.is_some_and(|age| age >= u64::from(context.coinbase_maturity)) {
        return Ok(());
    }
    Err(RuleError::ImmatureCoinbase {
        outpoint: *outpoint,
        coin_height: coin.height,
        height: context.height,
        maturity: context.coinbase_maturity,
    })
}

/// IN-03: the inputs' sum covers the outputs' sum, without overflow. Returns the difference, which is the fee.
///
/// # Errors
/// [`RuleError::InputsBelowOutputs`], or [`RuleError::MissingCoin`] if there are fewer coins than inputs.
pub fn check_inputs_cover_outputs(transaction: &Transaction, spent: &[Coin]) -> Result<Amount, RuleError> {
    let spent = coins_of(transaction, spent)?;
    let inputs = Amount::checked_sum(spent.iter().map(|coin| coin.output.value));
    let outputs = Amount::checked_sum(transaction.outputs.iter().map(|output| output.value));
    let fee = inputs.zip(outputs).and_then(|(inputs, outputs)| inputs.checked_sub(outputs));
    fee.ok_or(RuleError::InputsBelowOutputs { inputs, outputs })
}

/// IN-04: the revealed policy hashes to the coin's lock.
///
/// # Errors
/// [`RuleError::WrongPolicy`].
pub fn check_policy_matches_lock(input: usize, witness: &Witness, coin: &Coin) -> Result<(), RuleError> {
    let revealed = witness.policy.hash();
    let lock = coin.output.lock;
    if revealed == lock { Ok(()) } else { Err(RuleError::WrongPolicy { input, lock, revealed }) }
}

/// IN-05: the policy is within its limits. They bound its depth, its size and its thresholds.
///
/// # Errors
/// [`RuleError::PolicyOutsideLimits`].
pub fn check_policy_within_limits(input: usize, witness: &Witness) -> Result<(), RuleError> {
    witness.policy.check_limits().map_err(|source| RuleError::PolicyOutsideLimits { input, source })
}

/// IN-06: the policy is satisfied: signatures, preimages, heights. [`check_nothing_left_over`] finds what the policy
/// did not ask for. With [`Verify::Later`], `Ok` means nothing until the batch is valid.
///
/// # Errors
/// [`RuleError::PolicyNotSatisfied`].
pub fn check_witness_satisfies_policy(
    input: usize,
    witness: &Witness,
    context: &SpendContext<'_>,
    verify: &mut Verify<'_>,
) -> Result<(), RuleError> {
    match witness.evaluate_with(context, verify) {
        Ok(()) | Err(SpendError::LeftOver { .. }) => Ok(()),
        Err(source) => Err(RuleError::PolicyNotSatisfied { input, source }),
    }
}

/// IN-07: nothing in the witness is left over. A satisfied policy uses one signature for each key and one preimage for
/// each preimage hash that it reveals. Anybody on the way could add more, which would change the wtxid.
///
/// # Errors
/// [`RuleError::WitnessLeftOver`].
pub fn check_nothing_left_over(input: usize, witness: &Witness) -> Result<(), RuleError> {
    let asked = Asked::by(&witness.policy);
    let signatures = witness.signatures.len().saturating_sub(asked.signatures);
    let preimages = witness.preimages.len().saturating_sub(asked.preimages);
    if signatures == 0 && preimages == 0 {
        return Ok(());
    }
    Err(RuleError::WitnessLeftOver { input, signatures, preimages })
}

/// How much of a witness a policy uses when it is satisfied.
#[derive(Default)]
struct Asked {
    signatures: usize,
    preimages: usize,
}

impl Asked {
    fn by(policy: &SpendingPolicy) -> Asked {
        match policy {
            SpendingPolicy::Key(_) => Asked { signatures: 1, preimages: 0 },
            SpendingPolicy::Preimage(_) => Asked { signatures: 0, preimages: 1 },
            SpendingPolicy::Threshold { of, .. } => of.iter().map(Asked::by).fold(Asked::default(), |sum, child| {
                Asked { signatures: sum.signatures + child.signatures, preimages: sum.preimages + child.preimages }
            }),
            SpendingPolicy::After(_) | SpendingPolicy::Older(_) | SpendingPolicy::Opaque(_) => Asked::default(),
        }
    }
}

/// One coin for each input. If the caller has too few, it did not find the next one. Further coins do not count.
fn coins_of<'a>(transaction: &Transaction, spent: &'a [Coin]) -> Result<&'a [Coin], RuleError> {
    let inputs = &transaction.inputs;
    spent.get(..inputs.len()).ok_or_else(|| RuleError::MissingCoin { outpoint: inputs[spent.len()].outpoint })
}
