//! Makes the blocks of a chain, and submits them to a real node, which stores them.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use serde_json::json;
use tally_node_core::testing::{self, BlockBuilder};
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::params::{Allocation, Params};
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::Figures;
use crate::Failure;
use crate::http::{self, Connection};
use crate::process::{Node, Program};

/// Far in the past, because the blocks are one second apart and none may be in the future.
const GENESIS_TIME: u32 = 1_700_000_000;

/// The coin of [`testing::rich_key`] in the genesis block, in TALLY. It is enough for millions of coins.
const ALLOCATION_TALLY: u64 = 10_000_000;

/// The outputs of a transaction that makes coins. They fill a block.
pub const MAX_SPLIT: usize = 24_000;

/// The rules of devnet, with one large coin.
pub fn params(name: &str) -> Arc<Params> {
    let mut params = Params::new(name, GENESIS_TIME);
    let address = Address::new(params.address_prefix.clone(), testing::lock_of(&testing::rich_key()));
    let value = Amount::from_notches(ALLOCATION_TALLY * Amount::ONE_TALLY.to_notches());
    params.allocations = vec![Allocation { address, value }];
    Arc::new(params)
}

/// Pays these outputs from the large coin. The change is the last output, and the large coin from now on.
pub fn split(params: &Params, rich: &mut (OutPoint, Output), mut outputs: Vec<Output>) -> Result<Transaction, Failure> {
    let spent = Amount::checked_sum(outputs.iter().map(|output| output.value)).ok_or("too much")?;
    let rest = rich.1.value.checked_sub(spent).ok_or("the rich coin is used up")?;
    outputs.push(Output { value: rest, lock: rich.1.lock });
    let transaction = testing::spend(params, &testing::rich_key(), &[*rich], outputs);
    *rich = testing::outputs_of(&transaction).pop().ok_or("a split makes coins")?;
    Ok(transaction)
}

pub struct Maker {
    pub params: Arc<Params>,
    pub figures: Figures,
    tip: Header,
    height: Height,
    /// The rest of the large coin.
    rich: (OutPoint, Output),
    node: Option<(Node, Connection)>,
    data: std::path::PathBuf,
}

impl Maker {
    /// Starts a node with a new chain.
    pub fn start(program: &Path, directory: &Path, name: &str) -> Result<Maker, Failure> {
        let params = params(name);
        let network = directory.join("network.toml");
        fs::write(&network, params.to_toml())?;
        let data = directory.join("data");
        let node = Program { path: program.to_owned(), network, processors: None }.run(&data, &[])?;
        let connection = Connection::open(&node)?;
        Ok(Maker {
            figures: Figures { coins: 1, ..Figures::default() },
            tip: params.genesis().header,
            height: Height::GENESIS,
            rich: testing::allocations(&params)[0],
            node: Some((node, connection)),
            params,
            data,
        })
    }

    /// Makes the next block, without submitting it.
    pub fn block(&mut self, transactions: Vec<Transaction>) -> Block {
        for transaction in &transactions {
            self.figures.inputs += transaction.inputs.len() as u64;
            self.figures.transactions += 1;
            self.figures.coins += transaction.outputs.len() as u64;
            self.figures.coins -= transaction.inputs.len() as u64;
        }
        let builder = BlockBuilder::on(&self.params, &self.tip, self.height);
        let block = transactions.into_iter().fold(builder, BlockBuilder::with).build();
        (self.tip, self.height) = (block.header, self.height.next());
        self.figures.height = self.height.get();
        self.figures.coins += 1;
        self.figures.bytes += block.encoded_size() as u64;
        block
    }

    /// Makes the next block and submits it.
    pub fn extend(&mut self, transactions: Vec<Transaction>) -> Result<(), Failure> {
        let block = self.block(transactions);
        let (node, connection) = self.node.as_mut().ok_or("the node has been stopped")?;
        let body = http::call(1, "submitblock", &[json!(hex::encode(block.to_bytes()))]);
        let answer = connection.post(&http::request(node, &body))?;
        let refused = serde_json::from_slice::<serde_json::Value>(&answer)?;
        if refused["result"].is_null() && refused.get("error").is_none_or(serde_json::Value::is_null) {
            return Ok(());
        }
        Err(format!("block {} is refused: {refused}", self.height.get()).into())
    }

    /// Makes coins from the large one, in a block. Returns them with their outpoints.
    pub fn split(&mut self, outputs: Vec<Output>) -> Result<Vec<(OutPoint, Output)>, Failure> {
        let transaction = split(&self.params, &mut self.rich, outputs)?;
        let mut made = testing::outputs_of(&transaction);
        // The last one is the change.
        made.pop();
        self.extend(vec![transaction])?;
        Ok(made)
    }

    /// Stops the node, and removes everything but the blocks, because every program makes its own index.
    pub fn stop_node(&mut self) -> Result<(), Failure> {
        let Some((node, connection)) = self.node.take() else {
            return Ok(());
        };
        drop(connection);
        node.stop()?;
        for entry in fs::read_dir(&self.data)? {
            let entry = entry?;
            if entry.file_name() == "blocks" {
                continue;
            }
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(entry.path())?;
            } else {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }
}
