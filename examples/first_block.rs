//! Makes a key, signs a payment, mines its block, and validates it: `cargo run --example first_block`.

use std::error::Error;

use tally_node_core::validator::Validator;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::keys::SecretKey;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Input, Output, Transaction};
use tally_primitives::units::{Height, Timestamp};

fn main() -> Result<(), Box<dyn Error>> {
    // A real key is 32 random bytes. A coin is locked to the hash of a policy: here, one key must sign.
    let alice = SecretKey::from_bytes(&[1; 32])?;
    let bob = SecretKey::from_bytes(&[2; 32])?;
    let lock = |key: &SecretKey| SpendingPolicy::Key(key.public_key()).hash();

    // A block of this network takes about 65,000 hashes. Its genesis block gives Alice one coin.
    let mut params = Params { limit: "1f00ffff".parse()?, ..Params::devnet() };
    let address = Address::new(params.address_prefix.clone(), lock(&alice));
    params.allocations.push(Allocation { address, value: "10".parse()? });
    let genesis = params.genesis();
    let funding = &genesis.transactions[0];

    // Alice spends the whole coin. The 0.1 TALLY that no output claims is the fee.
    let input = Input::unsigned(funding.outpoint(0), alice.public_key());
    let to_bob = Output { value: "2.5".parse()?, lock: lock(&bob) };
    let change = Output { value: "7.4".parse()?, lock: lock(&alice) };
    let mut payment = Transaction::new(vec![input], vec![to_bob, change]);
    payment.sign(&alice, &genesis.hash(), &[funding.outputs[0]]);
    println!("Alice signed {}", payment.txid());

    // Bob mines the block, and claims the subsidy of 50 TALLY and the fee.
    let reward = Output { value: "50.1".parse()?, lock: lock(&bob) };
    let coinbase = Transaction::coinbase(Height::new(1), b"", vec![reward]);
    let header = Header { prev_block: genesis.hash(), time: genesis.header.time + 60, ..genesis.header };
    let mut block = Block { header, transactions: vec![coinbase, payment.clone()] };
    block.mine()?;
    println!("Bob mined    {} with nonce {}", block.hash(), block.header.nonce);

    let now = Timestamp::from_seconds(block.header.time);
    let mut validator = Validator::new(&params);
    validator.connect_block(&block, now)?;
    assert_eq!(validator.coins()[&payment.outpoint(0)].output, to_bob);
    println!("The block is valid, and the UTXO set has {} coins.", validator.coins().len());

    // Bob takes Alice's change too. He can redo the proof of work, but not her signature.
    block.transactions[1].outputs[1].lock = lock(&bob);
    block.mine()?;
    let error = Validator::new(&params).connect_block(&block, now).expect_err("Alice did not sign this");
    assert_eq!(error.rule_id().code(), "IN-06");
    println!("A block in which Bob takes the change is refused. {error}");
    Ok(())
}
