//! "Pay more": the payer's wallet raises the fee of an unconfirmed transaction (RBF).
//!
//! In a terminal, `wallet bump` shows what it would do, and asks. Here nobody can answer, so the wallet must
//! refuse if another transaction would disappear. Only the wallet can tell: it knows the payments that the node lacks,
//! and its lock keeps out new ones.

use serde::Deserialize;
use serde_json::json;
use tally_net::files::{Error, Kind};
use tally_net::nodes::client;
use tally_net::testnet::Testnet;
use tally_present::human::ShortId;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_rpc::client::{Client, ClientError};
use tally_testnet_core::answer::{Answer, Payment};
use tally_testnet_core::refusal::Refusal;

#[derive(Deserialize)]
#[serde(untagged)]
enum WalletAnswer {
    Sent(Payment),
    Refused { raise_instead: Txid, amount: Option<Amount> },
}

pub fn bump(net: &Testnet, from: &str, txid: &Txid) -> Result<Answer, Error> {
    let payer = net.person(from)?;

    // From the check until the node has the replacement, so that two equal requests raise the fee once.
    let _turn = payer.wait_for_turn();
    let nodes = net.status().processes.nodes;

    // As in the wallet, the first node that answers decides.
    for index in (payer.home..nodes.len()).chain(0..payer.home) {
        let Some(client) = client(&net.layout, &nodes[index]) else { continue };
        let Ok(refusal) = find_refusal(&client, txid) else { continue };
        if let Some(refusal) = refusal {
            return Err(refusal.into());
        }

        let wallet = payer.wallet_by_way_of(index);
        return match wallet.ask(&["bump", "--keep-descendants", "--yes", "--json", &txid.to_string()]) {
            Ok(WalletAnswer::Sent(sent)) => Ok(Answer::Paid(Payment { obstacles: net.status().obstacles(), ..sent })),
            Ok(WalletAnswer::Refused { raise_instead, amount }) => Err(refuse_parent(raise_instead, amount).into()),
            Err(error) if error.kind() == Kind::NotEnoughFunds => {
                Err(Refusal::plain("refusal.bump-money").with_kind(error.kind()).into())
            }
            // A block may have confirmed it since the check.
            Err(error) => Err(find_refusal(&client, txid).ok().flatten().map_or(error, Error::from)),
        };
    }
    Err(Refusal::plain("pay.no-node").with_kind(Kind::NodeUnreachable).into())
}

/// Names the later payment by its amount too, which is what the page shows first.
fn refuse_parent(descendant: Txid, amount: Option<Amount>) -> Refusal {
    let id = ShortId::TYPED.of(descendant);
    let payment = match amount {
        Some(amount) => format!("{} TALLY, {id}", amount.short()),
        None => id,
    };
    Refusal::new("refusal.bump-parent", json!({ "payment": payment }))
        .with_hint("hint.bump-child")
        .with_kind(Kind::Conflict)
}

/// Why this transaction cannot be replaced. Fails if the node does not answer.
fn find_refusal(client: &Client, txid: &Txid) -> Result<Option<Refusal>, ClientError> {
    let is_confirmed = || client.transaction(txid).is_ok_and(|info| info.place.is_some());

    let refusal = match client.mempool_entry(txid) {
        Ok(_) => return Ok(None),
        Err(ClientError::Rpc(_)) if is_confirmed() => Refusal::plain("refusal.bump-confirmed"),
        Err(ClientError::Rpc(_)) => Refusal::plain("refusal.bump-gone"),
        Err(error) => return Err(error),
    };
    Ok(Some(refusal.with_kind(Kind::Conflict)))
}
