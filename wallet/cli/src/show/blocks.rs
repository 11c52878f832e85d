//! Lists of transactions: the last blocks, and one block.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tally_present::clocks::BlockTime;
use tally_present::date;
use tally_present::flow::{self, Parties};
use tally_present::human::counted;
use tally_present::owners::Owners;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_process::tally::commands_in;
use tally_process::terminal::has_unicode;
use tally_rpc::chain::HeaderInfo;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, MISC_ERROR};

use super::source::Source;
use super::{DescribeTestnet, MAX_ROWS, Result, ShowError, Shown, findable, left_out};
use crate::table;

const LAST_BLOCKS: usize = 10;

pub fn overview(source: &Source, describe_testnet: DescribeTestnet) -> Result<Shown> {
    let state = source.testnet.as_ref().map(|testnet| describe_testnet(testnet.dir())).unwrap_or_default();
    let chain = source.node.blockchain_info()?;
    let waiting = source.node.mempool_info()?.size;

    let clocks = source.clocks();
    let mut rows = Vec::new();
    let mut blocks = Vec::new();
    let mut next = Some(chain.bestblockhash);
    while let Some(hash) = next.filter(|_| rows.len() < LAST_BLOCKS) {
        let header = source.node.header(&hash)?;
        let transactions = transactions_of(source, &hash)?;
        let miner = transactions.first().and_then(|coinbase| source.owners.miner(coinbase, header.height));
        let summary = match &transactions[..] {
            [] => "pruned".to_owned(),
            [_] => String::new(),
            [_, only] => summary(only, &source.owners),
            [_, first, others @ ..] => format!("{}, and {} more", summary(first, &source.owners), others.len()),
        };

        blocks.push(
            json!({ "height": header.height, "hash": hash, "time": header.time, "miner": miner, "nTx": header.n_tx }),
        );
        let miner = miner.map(|miner| miner.to_string()).unwrap_or_default();
        let age = clocks.block_age(header.height, BlockTime(header.time), Some(&hash));
        rows.push([header.height.to_string(), age.short(), miner, summary]);
        next = header.previousblockhash;
    }

    let node = source.name();
    let mut lines = Vec::from_iter(state.iter().map(|line| commands_in(line).into_owned()));
    if state.is_empty() {
        lines.push(format!("The chain of {} is at block {}.", chain.chain, chain.blocks));
    }
    lines.push(format!("\nThe last blocks of {node}:"));
    lines.push(table::render([">block", ">age", "miner", "transactions"], rows));
    if waiting > 0 {
        lines.push(format!("\n{waiting} unconfirmed: `tally show mempool`"));
    }

    let json = json!({
        "network": chain.chain, "node": node, "state": state, "height": chain.blocks, "unconfirmed": waiting, "blocks": blocks,
    });
    Ok(Shown { lines, json })
}

pub fn block(source: &Source, hash: &BlockHash) -> Result<Shown> {
    let header = source.node.header(hash)?;
    let transactions = transactions_of(source, hash)?;
    let miner = transactions.first().and_then(|coinbase| source.owners.miner(coinbase, header.height));

    let mined_by = miner.as_ref().map(|miner| format!(", mined by {miner}")).unwrap_or_default();
    let standing = match usize::try_from(header.confirmations) {
        Ok(count @ 1..) => counted(count, "confirmation"),
        _ => "not in the active chain".to_owned(),
    };
    let mut lines = vec![format!("Block {}{mined_by}, {standing}", header.height), format!("  hash         {hash}")];
    lines.extend(describe_header(source, &header));
    lines.push(String::new());

    let tip = header.height.saturating_add(u32::try_from(header.confirmations - 1).unwrap_or(0));
    for transaction in transactions.iter().take(MAX_ROWS) {
        let text = match header.height {
            Height::GENESIS => format!("{}, the first coins", flow::paid(transaction).short()),
            _ => summary(transaction, &source.owners),
        };
        lines.push(format!("  {}  {text}", findable(&transaction.txid(), tip)));
    }
    lines.extend(left_out(transactions.len()));
    if transactions.is_empty() {
        lines.push("  This node has only the header.".to_owned());
    }

    let entry = |transaction: &Transaction| {
        let Parties { payer, payee, amount } = source.owners.parties(transaction);
        json!({ "txid": transaction.txid(), "payer": payer, "payee": payee, "paid": amount })
    };
    let mut json = json!(header);
    json["miner"] = json!(miner);
    json["transactions"] = transactions.iter().map(entry).collect();
    Ok(Shown { lines, json })
}

/// The genesis block has no parent, and needs no proof of work.
fn describe_header(source: &Source, header: &HeaderInfo) -> Vec<String> {
    let mut lines = vec![String::new(), "Its header, whose 80 bytes give that hash:".to_owned()];
    lines.extend(header.previousblockhash.map(|previous| format!("  previous     {previous}")));
    lines.push(format!("  Merkle root  {}", header.merkleroot));
    lines.push(format!("{:15}the hash of all its transactions", ""));

    let clocks = source.clocks();
    let age = clocks.block_age(header.height, BlockTime(header.time), Some(&header.hash));
    lines.push(format!("  time         {} UTC, {age}", date::utc(header.time)));
    lines.extend(clocks.note_on_block_time().map(|note| format!("{:15}{note}", "")));

    if header.previousblockhash.is_some() {
        lines.push(format!("  target       {}", header.target));
        lines.push(format!("  nonce        {}, which makes the hash lower than the target", header.nonce));
    }
    lines
}

/// Empty if the node has only the header.
fn transactions_of(source: &Source, hash: &BlockHash) -> Result<Vec<Transaction>> {
    let block: Option<Block> = fetch(&source.node, "getblock", &json!(hash))?;
    Ok(block.map(|block| block.transactions).unwrap_or_default())
}

/// Asks for something in hex. `None` if the node has pruned or dropped it.
pub fn fetch<T: DeserializeOwned>(node: &Client, method: &str, id: &Value) -> Result<Option<T>> {
    let hex: String = match node.call(method, vec![id.clone(), json!(0)]) {
        Err(ClientError::Rpc(error)) if matches!(error.code, MISC_ERROR | INVALID_ADDRESS_OR_KEY) => return Ok(None),
        answer => answer?,
    };
    let decoded = encode::decode_hex(&hex, MAX_BLOCK_SIZE).map(Some);
    decoded.map_err(|error| ShowError::NotFound(format!("the node's answer about {id} does not decode: {error}")))
}

/// `alice → bob 12.5`. An address without a name is a question mark.
pub fn summary(transaction: &Transaction, owners: &Owners) -> String {
    let amount = owners.paid(transaction).short();
    if transaction.is_coinbase() {
        return format!("* {amount} reward");
    }

    let Some(parties) = owners.describe(transaction) else { return format!("{amount} TALLY") };
    format!("{} {amount}", with_arrows(&parties))
}

/// A text with the arrows that the terminal can show.
pub fn with_arrows(text: &str) -> String {
    text.replace('→', if has_unicode() { "→" } else { "->" })
}
