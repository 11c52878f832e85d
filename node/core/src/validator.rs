//! The reference validator: all of validation on one page. Begin to read here.
//!
//! It takes blocks in order, keeps the UTXO set in a map, and calls each rule of `shared/consensus`. It has no cache,
//! no threads and no branches, and libsecp256k1 verifies each signature. [`Chain`](crate::chain::Chain) must reach the
//! same verdicts and the same coins, only faster. Tests, the simulator and `tally node check --rules` compare the two.
//!
//! The rules run in the chain's order, so both name the same rule for a block with several faults. This file imports
//! nothing from the rest of the node. It is not in `shared/consensus`, because that crate has no state.

use std::collections::BTreeMap;

use tally_consensus::deployment::{DeploymentStatus, signals};
use tally_consensus::header::{MEDIAN_TIME_SPAN, ParentInfo};
use tally_consensus::inputs::InputContext;
use tally_consensus::subsidy::subsidy;
use tally_consensus::transaction::Place;
use tally_consensus::{RuleError, block, difficulty, header, inputs, transaction};
use tally_primitives::block::{Block, Header};
use tally_primitives::deployment::{DeploymentState, RuleChange};
use tally_primitives::filter::BlockFilter;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::merkle;
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::spending::{SpendContext, Verify};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

/// A valid chain, and the coins that exist at its tip.
#[derive(Clone, Debug)]
pub struct Validator {
    params: Params,
    /// All headers by height, beginning with genesis.
    headers: Vec<Header>,
    height: Height,
    /// The UTXO set: every output that nobody has spent yet.
    coins: BTreeMap<OutPoint, Coin>,
    /// How far each of the network's soft forks is for the next block.
    deployments: BTreeMap<RuleChange, DeploymentStatus>,
    /// What the next coinbase may commit to. `None` until BLK-07 is active.
    filter_commitment: Option<FilterCommitment>,
}

/// What a block does to the UTXO set: it creates a coin (`Some`) or spends it (`None`).
type Changes = BTreeMap<OutPoint, Option<Coin>>;

impl Validator {
    /// Begins with the network's genesis block, which is valid by definition.
    pub fn new(params: &Params) -> Validator {
        let genesis = params.genesis();
        let allocations = genesis.transactions.iter().flat_map(|transaction| new_coins(transaction, Height::GENESIS));

        let mut validator = Validator {
            params: params.clone(),
            headers: vec![genesis.header],
            height: Height::GENESIS,
            coins: allocations.collect(),
            deployments: params.deployments.iter().map(|fork| (fork.name, DeploymentStatus::first(fork))).collect(),
            filter_commitment: None,
        };
        validator.follow_soft_forks(&genesis);
        validator
    }

    /// Checks the next block against every rule, and makes it the tip. `now` is the time on our own clock.
    ///
    /// # Errors
    /// The first rule that the block breaks. A refused block changes nothing.
    pub fn connect_block(&mut self, block: &Block, now: Timestamp) -> Result<(), RuleError> {
        let height = self.height.next();
        self.check_header(&block.header, now)?;
        check_body(block, height)?;
        let changes = self.check_spending(block, height)?;

        for (outpoint, change) in changes {
            match change {
                Some(coin) => self.coins.insert(outpoint, coin),
                None => self.coins.remove(&outpoint),
            };
        }
        self.headers.push(block.header);
        self.height = height;
        self.follow_soft_forks(block);
        Ok(())
    }

    /// Has the miner done the work, and does the block continue this chain?
    fn check_header(&self, header: &Header, now: Timestamp) -> Result<(), RuleError> {
        let limit = self.params.target_limit();
        let parent = ParentInfo { hash: self.tip().hash(), invalid: false };
        let times: Vec<u32> = self.headers.iter().rev().take(MEDIAN_TIME_SPAN).map(|header| header.time).collect();

        header::check_bits(header, &limit)?; // HDR-02
        header::check_work(header, &limit)?; // HDR-01
        header::check_version(header)?; // HDR-07
        header::check_parent(header, Some(&parent))?; // HDR-04
        header::check_expected_bits(header, self.next_bits())?; // HDR-03
        header::check_time_after_median(header, header::median_time_past(&times))?; // HDR-05
        header::check_time_not_ahead(header, now) // HDR-06
    }

    /// Do the spent coins exist, do their owners agree, and does the block create no more money than it may?
    fn check_spending(&self, block: &Block, height: Height) -> Result<Changes, RuleError> {
        let genesis = self.headers[0].hash();
        let context = InputContext { height, coinbase_maturity: self.params.coinbase_maturity, genesis };
        let coinbase = &block.transactions[0]; // BLK-01 has found it.
        let mut changes = Changes::new();
        let mut fees = Amount::ZERO;
        let mut spends = Vec::new();

        for transaction in &block.transactions {
            if !transaction.is_coinbase() {
                let spent = self.spend_coins(transaction, &mut changes)?;
                for (input, coin) in transaction.inputs.iter().zip(&spent) {
                    inputs::check_coinbase_mature(&input.outpoint, coin, &context)?; // IN-02
                }
                let fee = inputs::check_inputs_cover_outputs(transaction, &spent)?; // IN-03

                // Fees are parts of coins that exist, so their sum cannot overflow.
                fees = fees.checked_add(fee).unwrap_or(fees);
                spends.push((transaction, spent));
            }
            changes.extend(new_coins(transaction, height).map(|(outpoint, coin)| (outpoint, Some(coin))));
        }

        block::check_coinbase_value(coinbase, subsidy(&self.params, height), fees)?; // BLK-06
        if let Some(expected) = self.filter_commitment {
            block::check_filter_commitments(coinbase, expected)?; // BLK-07
        }

        // Signatures come last, because they take most of the time.
        for (transaction, spent) in spends {
            check_witnesses(transaction, &spent, &context)?;
        }
        Ok(changes)
    }

    /// Marks the coins of a transaction's inputs as spent. A **double spend** fails here, because its coin is gone.
    fn spend_coins(&self, transaction: &Transaction, changes: &mut Changes) -> Result<Vec<Coin>, RuleError> {
        let mut spent = Vec::new();
        for input in &transaction.inputs {
            // An earlier transaction of the same block may have created the coin, or spent it.
            let coin = match changes.get(&input.outpoint) {
                Some(change) => *change,
                None => self.coins.get(&input.outpoint).copied(),
            };

            spent.push(inputs::check_coin_exists(&input.outpoint, coin)?); // IN-01
            changes.insert(input.outpoint, None);
        }
        Ok(spent)
    }

    /// Finds out which new rules hold for the block after `tip`. The miners' signals are counted when a window ends.
    fn follow_soft_forks(&mut self, tip: &Block) {
        let next = self.height.next();
        for fork in self.params.deployments.iter().filter(|fork| next.get().is_multiple_of(fork.window)) {
            let window = self.headers.iter().rev().take(fork.window as usize);
            let ready = window.map(|header| u32::from(signals(header.version, fork.bit))).sum();
            self.deployments.entry(fork.name).and_modify(|status| *status = status.next(fork, next, ready));
        }

        if self.is_active(RuleChange::FilterCommitments) {
            let filter = BlockFilter::of(tip, &tip.hash());
            self.filter_commitment = Some(FilterCommitment::after(self.filter_commitment, &filter.hash()));
        }
    }

    /// Whether the next block must obey the rules of a soft fork.
    fn is_active(&self, change: RuleChange) -> bool {
        self.deployments.get(&change).is_some_and(|status| status.state == DeploymentState::Active)
    }

    /// The target that the difficulty rule sets for the next block.
    pub fn next_bits(&self) -> CompactTarget {
        let anchor = self.headers.get(difficulty::ANCHOR_HEIGHT.get() as usize);
        difficulty::next_bits(&self.params, self.height.next(), self.tip().time, anchor.map(|anchor| anchor.time))
    }

    /// The header of the last block.
    pub fn tip(&self) -> &Header {
        &self.headers[self.headers.len() - 1]
    }

    /// The height of the last block.
    pub fn height(&self) -> Height {
        self.height
    }

    /// The UTXO set after the last block.
    pub fn coins(&self) -> &BTreeMap<OutPoint, Coin> {
        &self.coins
    }
}

/// Are these the transactions that the header commits to, and is each of them well formed?
fn check_body(block: &Block, height: Height) -> Result<(), RuleError> {
    let (root, mutated) = merkle::root_and_mutation(&block.wtxids());
    block::check_merkle_root_matches(block, root)?; // BLK-02
    block::check_tree_not_mutated(root, mutated)?; // BLK-03
    block::check_block_size(block)?; // BLK-04
    block::check_coinbase_position(block)?; // BLK-01

    for (index, transaction) in block.transactions.iter().enumerate() {
        let place = if index == 0 { Place::FirstInBlock } else { Place::Elsewhere };
        transaction::check_inputs_and_outputs_present(transaction, place)?; // TX-01
        transaction::check_output_values(transaction)?; // TX-02
        transaction::check_inputs_distinct(transaction)?; // TX-03
        transaction::check_memo_size(transaction)?; // TX-04
    }

    block::check_coinbase_height(block, height) // BLK-05
}

/// Does each input reveal the spending policy of its coin, and satisfy it?
fn check_witnesses(transaction: &Transaction, spent: &[Coin], context: &InputContext) -> Result<(), RuleError> {
    let outputs: Vec<_> = spent.iter().map(|coin| coin.output).collect();
    let sighash = transaction.sighash(&context.genesis, &outputs);

    for (index, (input, coin)) in transaction.inputs.iter().zip(spent).enumerate() {
        let spend = SpendContext { height: context.height, coin_height: coin.height, sighash: &sighash };
        inputs::check_policy_within_limits(index, &input.witness)?; // IN-05
        inputs::check_policy_matches_lock(index, &input.witness, coin)?; // IN-04
        inputs::check_witness_satisfies_policy(index, &input.witness, &spend, &mut Verify::Now)?; // IN-06
        inputs::check_nothing_left_over(index, &input.witness)?; // IN-07
    }
    Ok(())
}

/// Each output becomes a coin. Mined coins must mature (IN-02), but those of genesis need not.
fn new_coins(transaction: &Transaction, height: Height) -> impl Iterator<Item = (OutPoint, Coin)> {
    let txid = transaction.txid();
    let coinbase = transaction.is_coinbase() && height != Height::GENESIS;
    let outputs = (0..).zip(&transaction.outputs);
    outputs.map(move |(index, &output)| (OutPoint { txid, index }, Coin { output, height, coinbase }))
}
