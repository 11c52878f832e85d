//! `/spender/{txid}/{index}` leads to the transaction that has spent a coin.

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::store::StoreError;
use tally_node_store::index::records::TransactionPlace;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;

use super::address::place_of;
use crate::rpc::Context;
use crate::rpc::methods::fate::locate;
use crate::rpc::methods::spenders::{Search, Spender};
use crate::web::parts::{self, Failure, Page, Result};

/// Number of searches that one request for a spender makes, one after the other.
const SEARCHES: usize = 8;

/// One step in the search for a spender. If it is found, HTML redirects to it.
#[derive(Serialize)]
pub(super) struct SpenderPage {
    spent_by: Option<Txid>,
    /// The spender's page, or the next step.
    path: String,
}

pub(super) async fn read(context: &Context, txid: &str, index: &str, after: Option<&str>) -> Result<SpenderPage> {
    let outpoint: OutPoint = format!("{txid}:{index}")
        .parse()
        .map_err(|_| Failure::bad("Give the id of a transaction and the number of an output."))?;
    let located = locate(context, outpoint.txid, None).await?;
    let made = context.read(move |store| store.view().transaction(&outpoint.txid)).await??;
    let output = located.transaction.outputs.get(outpoint.index as usize).copied().zip(made);
    let nobody = || Failure::unknown(format!("This node knows no block that spends {outpoint}."));
    let (output, made) = output.ok_or_else(nobody)?;
    let mut found = Spender::After(after.map_or(Ok(made), place_of)?);
    let searched = context.read(move |store| {
        for _ in 0..SEARCHES {
            let Spender::After(place) = found else { break };
            found = Search::new(store).spender(&outpoint, &output.lock, place)?;
        }
        Ok::<_, StoreError>(found)
    });
    match searched.await?? {
        Spender::Found(spender, _) => {
            Ok(SpenderPage { spent_by: Some(spender), path: parts::transaction_path(&spender, None) })
        }
        Spender::After(TransactionPlace { height, position }) => {
            let path = format!("/spender/{}/{}?after={height}-{position}", outpoint.txid, outpoint.index);
            Ok(SpenderPage { spent_by: None, path })
        }
        Spender::Nobody => Err(nobody()),
    }
}

impl Page for SpenderPage {
    fn title(&self) -> String {
        "Who has spent this coin?".to_owned()
    }

    fn elsewhere(&self) -> Option<&str> {
        self.spent_by.map(|_| self.path.as_str())
    }

    fn content(&self) -> Markup {
        html! { p { "Its address has many transactions, and the spender was not among the next ones. " a href=(self.path) { "Continue the search" } } }
    }
}
