//! The methods, by area. A new one is a function in the file of its area, a line in [`call`], and its description in
//! `tally_rpc::methods`.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! | module | what |
//! |---|---|
//! | `network` | peers, and the node itself |
//! | `address` | the coins and the history of an address, for wallets |
//! | `transaction_info` | a transaction as the answers show it |
//! | `chain` | blocks, branches and the UTXO set |
//! | `deployments` | how far the soft forks are |
//! | `summaries` | what lists and drawings say about a block |
//! | `lookup` | finds a transaction, and the coins that it spends |
//! | `spenders` | which transaction has spent a coin, and which has lost a double spend |
//! | `refusals` | why a transaction or a block is refused |
//! | `transactions` | reading and sending transactions, and the mempool |
//! | `package` | sending a child with its parents |
//! | `fees` | the queue of the next blocks, and fee estimates |
//! | `mining` | block templates, and the blocks that miners find |
//! | `generate` | blocks on demand |
//! | `check` | checks a transaction or a block rule by rule |
//! | `status` | what has become of a transaction |
//! | `fate` | a transaction with its status, its coins and their spenders |
//! | `search` | the search of the method `search` and of the explorer |
//! | `forks` | compares other branches with the active chain |

pub(crate) mod address;
pub(crate) mod chain;
mod check;
pub(crate) mod deployments;
pub(crate) mod fate;
pub(crate) mod fees;
pub(crate) mod forks;
pub(super) mod generate;
mod lookup;
pub(crate) mod mining;
pub(crate) mod network;
mod package;
mod refusals;
pub(crate) mod search;
pub(crate) mod spenders;
pub(crate) mod status;
pub(crate) mod summaries;
mod transaction_info;
pub(crate) mod transactions;

use serde::Serialize;
use serde_json::Value;
use tally_node_core::chain::Chain;
use tally_node_core::node::Node;
use tally_rpc::address::{AddressHistory, AddressUtxos};
use tally_rpc::arguments::Arguments;
use tally_rpc::chain::BlockInfo;
use tally_rpc::error::{INVALID_REQUEST, RpcError};
use tally_rpc::jsonrpc::Params;
use tally_rpc::mempool::RawMempool;
use tally_rpc::methods::Method;

use super::Context;
use crate::rpc::Result;

#[expect(clippy::too_many_lines, reason = "a table with one line for each method")]
pub(super) async fn call(context: &Context, name: &str, params: Params) -> Result<Answer> {
    let c = context;
    let a = &arguments_of(name, params)?;
    let value = match name {
        "getbestblockhash" => json_of(&c.node.chain_status()?.tip.hash),
        "getblock" => return chain::getblock(c, a).await,
        "getblockchaininfo" => chain::getblockchaininfo(c).await,
        "getblockcount" => json_of(&c.node.chain_status()?.tip.height),
        "getblockhash" => chain::getblockhash(c, a).await,
        "getblockheader" => chain::getblockheader(c, a).await,
        "getdeploymentinfo" => deployments::getdeploymentinfo(c, a).await,
        "getchaintips" => json_of(&c.ask(Chain::tips).await?),
        "getforks" => forks::getforks(c).await,
        "getdifficulty" => json_of(&chain::difficulty(&c.params, c.node.chain_status()?.tip.bits)),
        "invalidateblock" => chain::judge(c, a, Node::invalidate_block).await,
        "reconsiderblock" => chain::judge(c, a, Node::reconsider_block).await,
        "verifychain" => chain::verifychain(c, a).await,
        "gettxout" => chain::gettxout(c, a).await,
        "gettxoutsetinfo" => chain::gettxoutsetinfo(c).await,
        "estimatesmartfee" => fees::estimatesmartfee(c, a).await,
        "getmempoolcluster" => transactions::getmempoolcluster(c, a).await,
        "getmempoolentry" => transactions::getmempoolentry(c, a).await,
        "getmempoolinfo" => transactions::getmempoolinfo(c).await,
        "getmempoolqueue" => fees::getmempoolqueue(c).await,
        "getrawmempool" => return transactions::getrawmempool(c, a).await.map(Answer::Mempool),
        "savemempool" => transactions::savemempool(c).await,
        "testmempoolaccept" => transactions::testmempoolaccept(c, a).await,
        "checktransaction" => check::checktransaction(c, a).await,
        "decoderawtransaction" => transactions::decoderawtransaction(c, a),
        "getlosttransaction" => spenders::getlosttransaction(c, a).await,
        "getrawtransaction" => transactions::getrawtransaction(c, a).await,
        "gettransactionfate" => fate::gettransactionfate(c, a).await,
        "search" => search::search(c, a).await,
        "sendrawtransaction" => transactions::sendrawtransaction(c, a).await,
        "submitpackage" => package::submitpackage(c, a).await,
        "addnode" => network::addnode(c, a).await,
        "disconnectnode" => network::disconnectnode(c, a).await,
        "getarrivals" => network::getarrivals(c, a).await,
        "getconnectioncount" => network::getconnectioncount(c).await,
        "getnetworkinfo" => network::getnetworkinfo(c).await,
        "getpeerinfo" => network::getpeerinfo(c).await,
        "listbanned" => network::listbanned(c).await,
        "setban" => network::setban(c, a).await,
        "checkblock" => check::checkblock(c, a).await,
        "generateblock" => generate::generateblock(c, a).await,
        "generatetoaddress" => generate::generatetoaddress(c, a).await,
        "getblocktemplate" => mining::getblocktemplate(c, a).await,
        "getmininginfo" => mining::getmininginfo(c).await,
        "getnetworkhashps" => mining::getnetworkhashps(c, a).await,
        "getstratuminfo" => mining::getstratuminfo(c),
        "setblockcap" => mining::setblockcap(c, a).await,
        "setmininglimit" => mining::setmininglimit(c, a),
        "submitblock" => mining::submitblock(c, a).await,
        "getaddresshistory" => return address::getaddresshistory(c, a).await.map(Answer::History),
        "getaddresssummary" => address::getaddresssummary(c, a).await,
        "getaddressutxos" => return address::getaddressutxos(c, a).await.map(Answer::Utxos),
        "validateaddress" => address::validateaddress(c, a),
        "help" => network::help(a),
        "setclockahead" => network::setclockahead(c, a).await,
        "stop" => network::stop(c),
        "getclocks" => json_of(&c.node.call(|_, _| crate::machine::clock::clocks()).await?),
        "getclockbehind" => json_of(&c.node.call(|core, _| core.node.clock_behind_seconds()).await?),
        "uptime" => json_of(&c.started.elapsed().as_secs()),
        "subscribe" | "unsubscribe" => {
            Err(RpcError::new(INVALID_REQUEST, format!("{name} only works over WebSocket, and not in a batch")))
        }
        _ => Err(RpcError::method_not_found(name)),
    };
    value.map(Answer::Value)
}

/// Finds a method, and matches the parameters of a request with its own.
pub(super) fn arguments_of(name: &str, params: Params) -> Result<Arguments> {
    let method = Method::find(name).ok_or_else(|| RpcError::method_not_found(name))?;
    Arguments::new(method, params)
}

#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Answer {
    Value(Value),
    // Long results are written directly: a `Value` takes ten times as much memory.
    Block(Box<BlockInfo>),
    History(AddressHistory),
    Mempool(RawMempool),
    Utxos(AddressUtxos),
}

pub(super) fn json_of(result: &impl Serialize) -> Result<Value> {
    serde_json::to_value(result).map_err(|error| RpcError::internal(error.to_string()))
}
