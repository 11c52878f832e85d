//! Transaction ids as people type or paste them: whole, only their start, or as we shorten them (`c9a6da1e…`).

use std::collections::BTreeSet;
use std::str::FromStr;

use tally_primitives::hash::Txid;
use tally_primitives::parsing::text::hex_digits;
use tally_primitives::transaction::OutPoint;
use tally_wallet_library::payments::{OnlineWallet, OrderHandling, SyncOptions, few};
use tally_wallet_library::sources::Scope;

use super::deadlines::Skip;
use super::table::TXID_DIGITS;
use super::{Context, Result};

/// Fewer digits could be the number of an order.
const MIN_DIGITS: usize = 4;

#[derive(Debug, thiserror::Error)]
pub enum IdError {
    #[error("expected a transaction id: {TXID_DIGITS} hex digits, or at least the first {MIN_DIGITS}")]
    NotATxid,
    #[error("expected a coin: TXID:INDEX")]
    NotACoin,
    #[error("no transaction of this wallet has the id {typed}")]
    Unknown { typed: String },
    #[error("{typed} fits {} transactions: {}", found.len(), few(found, 10))]
    Ambiguous { typed: String, found: Vec<String> },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TypedTxid {
    Whole(Txid),
    Short { start: String, end: String },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedCoin {
    txid: TypedTxid,
    index: u32,
}

impl FromStr for TypedTxid {
    type Err = IdError;

    fn from_str(text: &str) -> Result<TypedTxid, IdError> {
        let text = hex_digits(text);
        if let Ok(txid) = text.parse() {
            return Ok(TypedTxid::Whole(txid));
        }

        let text = text.to_ascii_lowercase().replace("...", "…");
        let (start, end) = text.split_once('…').unwrap_or((&text, ""));
        let is_hex = start.chars().chain(end.chars()).all(|digit| digit.is_ascii_hexdigit());
        if !is_hex || start.len() < MIN_DIGITS || start.len() + end.len() > TXID_DIGITS {
            return Err(IdError::NotATxid);
        }
        Ok(TypedTxid::Short { start: start.to_owned(), end: end.to_owned() })
    }
}

impl FromStr for TypedCoin {
    type Err = IdError;

    fn from_str(text: &str) -> Result<TypedCoin, IdError> {
        let (txid, index) = text.split_once(':').ok_or(IdError::NotACoin)?;
        Ok(TypedCoin { txid: txid.parse()?, index: index.trim().parse().map_err(|_| IdError::NotACoin)? })
    }
}

impl TypedTxid {
    /// The transaction of the wallet that this means. A whole id needs neither the wallet nor a node.
    pub fn resolve(&self, context: &Context) -> Result<Txid> {
        Ok(resolve_all(context, &[self])?[0])
    }

    fn among(&self, known: &BTreeSet<Txid>) -> Result<Txid, IdError> {
        let (start, end) = match self {
            TypedTxid::Whole(txid) => return Ok(*txid),
            TypedTxid::Short { start, end } => (start, end),
        };
        let fits = |txid: &&Txid| txid.to_string().strip_prefix(start).is_some_and(|rest| rest.ends_with(end));

        let typed = format!("{start}…{end}");
        match Vec::from_iter(known.iter().filter(fits)).as_slice() {
            [] => Err(IdError::Unknown { typed }),
            [txid] => Ok(**txid),
            found => Err(IdError::Ambiguous { typed, found: found.iter().map(ToString::to_string).collect() }),
        }
    }
}

impl TypedCoin {
    pub fn resolve(&self, context: &Context) -> Result<OutPoint> {
        Ok(OutPoint { txid: self.txid.resolve(context)?, index: self.index })
    }
}

pub fn resolve_coins(context: &Context, coins: &[TypedCoin]) -> Result<Vec<OutPoint>> {
    let txids = resolve_all(context, &Vec::from_iter(coins.iter().map(|coin| &coin.txid)))?;
    Ok(txids.into_iter().zip(coins).map(|(txid, coin)| OutPoint { txid, index: coin.index }).collect())
}

/// The transactions that typed ids mean. It opens the wallet only if one of them is short.
fn resolve_all(context: &Context, typed: &[&TypedTxid]) -> Result<Vec<Txid>> {
    let among = |known: &BTreeSet<Txid>| typed.iter().map(|txid| txid.among(known)).collect::<Result<_, _>>();
    if typed.iter().all(|txid| matches!(txid, TypedTxid::Whole(_))) {
        return Ok(among(&BTreeSet::new())?);
    }

    let mut online = context.with_nodes(context.open()?)?;
    let known = candidates(&mut online)?;
    // A mistyped id ends the command before it could do that itself.
    Ok(among(&known).inspect_err(|_| context.meet_deadlines(&mut online, Skip::Nothing))?)
}

/// Every id that a table of the wallet can show.
fn candidates(online: &mut OnlineWallet) -> Result<BTreeSet<Txid>> {
    // This look sends nothing and reports no news: both are for the command itself to decide.
    let OnlineWallet { wallet, nodes } = online;
    let options =
        SyncOptions { orders: OrderHandling::Observe, is_background: true, ..SyncOptions::new(Scope::History) };
    let synced = wallet.sync(nodes, options)?;

    let mut known: BTreeSet<Txid> = synced.snapshot.history.iter().map(|entry| entry.txid).collect();
    known.extend(synced.snapshot.coins.iter().map(|coin| coin.outpoint.txid));
    known.extend(wallet.file.state().frozen.iter().map(|coin| coin.txid));
    known.extend(synced.book().attempts().map(|attempt| attempt.txid));
    known.extend(synced.book().receipts().iter().map(|receipt| receipt.txid));

    let policies = Vec::from_iter(wallet.policies().map(|known| wallet.address_to(known.policy.hash())));
    if !policies.is_empty() && nodes.light_client().is_none() {
        let history = nodes.ask(|node| node.address_history(&policies, None))?;
        known.extend(history.transactions.iter().map(|transaction| transaction.txid));
    }
    Ok(known)
}

#[cfg(test)]
mod tests;
