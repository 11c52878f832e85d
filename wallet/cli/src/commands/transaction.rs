//! `wallet transaction` shows the coins that one transaction spends and makes, also if it is unsent or lost.

use clap::Args;
use serde::Serialize;
use serde_json::json;
use tally_present::conflict::{Conflict, Outcome};
use tally_present::fate::Rival;
use tally_present::flow::CoinState;
use tally_present::human::counted;
use tally_present::names::Name;
use tally_present::owners::Owners;
use tally_primitives::address::Address;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_process::tally::commands_in;
use tally_rpc::outbid::Outbid;
use tally_rpc::transaction::{InputInfo, LostTransaction, OutputInfo, TransactionInfo};
use tally_wallet_core::ledger::{Ending, Entry, Label, OwnedCoin, Snapshot, readable, saturating_sum};
use tally_wallet_core::orders::Status;
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::payments::dates::Dates;
use tally_wallet_library::payments::{OnlineWallet, SyncedState, WaitingError, Wallet, history};
use tally_wallet_library::sources::{Nodes, NodesError, Scope};

use super::{Printed, look, unsent_note};
use crate::flow::{Flow, Row, coinbase_remark};
use crate::ids::TypedTxid;
use crate::options::pasted;
use crate::outbid::{find_outbid, find_remedy, how_to_pay_more};
use crate::{Context, Result};

/// The node is asked about this many outputs of other people, one by one.
const MAX_ASKED: u32 = 20;

#[derive(Debug, Args)]
pub struct TransactionArgs {
    /// The transaction's id
    #[arg(value_parser = pasted::<TypedTxid>)]
    pub txid: TypedTxid,
}

#[derive(Serialize)]
struct ShownTransaction {
    txid: Txid,
    label: Option<Label>,
    /// The status of its order, until that is finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Status>,
    /// Both as in the history, if no node has the transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    ended: Option<Ending>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unsent: bool,
    /// Whether its outputs are lost, and the transaction that has spent its coins instead.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    lost: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    replaced_by: Option<Txid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<Outcome>,
    /// Set if higher fees keep the transaction out of the next block.
    #[serde(skip_serializing_if = "Option::is_none")]
    outbid: Option<Outbid>,
    #[serde(skip)]
    is_coinbase: bool,
    /// `None` while it is unconfirmed.
    height: Option<Height>,
    time: Option<UnixTime>,
    confirmations: u32,
    size: u64,
    /// `None` for a coinbase, which pays none.
    fee: Option<Amount>,
    memo: Memo,
    inputs: Vec<Part>,
    outputs: Vec<Part>,
}

#[derive(Serialize)]
struct Part {
    /// The coin that an input spends.
    #[serde(skip_serializing_if = "Option::is_none")]
    coin: Option<String>,
    address: Address,
    value: Amount,
    ours: bool,
    label: Option<Label>,
    /// The name of its policy, if the wallet remembers it.
    #[serde(skip_serializing_if = "Option::is_none")]
    policy: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<Name>,
    /// Whether its address is one of the wallet's for change.
    change: bool,
    /// Such an output of a coinbase is not a coin, and has no state.
    #[serde(skip)]
    is_commitment: bool,
    /// Of an output, if the wallet can tell.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<CoinState>,
    /// The block that made the coin of an input, if the wallet's history has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    height: Option<Height>,
}

/// `text` only if a terminal can show it.
#[derive(Serialize)]
struct Memo {
    hex: String,
    text: Option<String>,
}

pub(crate) fn run(context: &Context, options: &TransactionArgs) -> Result<Printed> {
    let txid = options.txid.resolve(context)?;

    // A look first: it tells which addresses are the wallet's.
    let (OnlineWallet { mut wallet, mut nodes }, synced) = look(context, Scope::History)?;
    let snapshot = &synced.snapshot;
    let entry = snapshot.history.iter().find(|entry| entry.txid == txid);
    let (ended, unsent) = entry.map_or((None, false), |entry| (entry.ended.clone(), entry.is_unsent));
    let status = synced.book().order_with(&txid).map(|order| synced.review().status(order));
    let (mut lost, mut replaced_by) = (ended.is_some(), ended.as_ref().and_then(|ending| ending.by));
    if lost && status.is_none() && nodes.lost_transaction(&txid).is_none() {
        nodes = wallet.testnet_node_with(&mut nodes, &txid).unwrap_or(nodes);
    }

    let info = match describe_absent(&wallet, &synced, &mut nodes, &txid).map_or_else(|| nodes.describe(&txid), Ok) {
        Ok(info) => info,
        Err(NodesError::Refused { .. }) if let Some(entry) = entry.filter(|entry| entry.height.is_some()) => {
            return Ok(show_pruned(context, &wallet, entry));
        }
        Err(unknown) => match nodes.ask(|node| node.call("getlosttransaction", vec![json!(txid)])) {
            Ok(Some(LostTransaction { transaction, replaced_by: winner })) => {
                // A block outside the active chain has it, but that branch may still win.
                let fate = nodes.ask(|node| node.transaction_fate(&txid, None));
                lost |= fate.is_ok_and(|fate| fate.status.is_gone());
                replaced_by = replaced_by.or(winner);
                transaction
            }
            _ if lost => return Err(WaitingError::Ended { txid, by: replaced_by }.into()),
            _ => return Err(unknown.into()),
        },
    };
    let winner = if lost { winner_against(&mut wallet, &mut nodes, &txid)? } else { None };
    let place = info.place.as_ref().filter(|place| place.in_active_chain);
    let owners = context.owners();
    let inputs = inputs_of(&mut wallet, &owners, snapshot, &info)?;
    let height = place.map(|place| Height::new((snapshot.height.get() + 1).saturating_sub(place.confirmations)));
    let mut outputs = outputs_of(&mut wallet, &owners, &info, height)?;
    set_coin_states(&mut outputs, &info, lost, &mut nodes, snapshot);

    let shown = ShownTransaction {
        txid,
        label: wallet.file.state().transaction_labels.get(&txid).cloned(),
        status,
        ended,
        unsent,
        lost,
        replaced_by: winner.as_ref().map(|winner| winner.txid).or(replaced_by),
        outcome: winner.map(|winner| winner.outcome),
        outbid: if place.is_none() { nodes.ask(|node| find_outbid(node, txid)).unwrap_or_default() } else { None },
        is_coinbase: is_coinbase(&info),
        height,
        time: place.map(|place| Dates::ask(&mut nodes, &wallet.params).of(height, UnixTime(place.time))),
        confirmations: place.map_or(0, |place| place.confirmations),
        size: info.size,
        fee: info.fee.filter(|_| !inputs.is_empty() || status.is_some()),
        memo: Memo::new(info.memo),
        inputs,
        outputs,
    };
    let remedy = shown.outbid.and_then(|_| find_remedy(&mut OnlineWallet { wallet, nodes }, &synced, txid));
    Ok(Printed::new(context, &shown, shown.text(context, remedy.map(|remedy| how_to_pay_more(context, remedy)))))
}

fn set_coin_states(
    outputs: &mut [Part],
    info: &TransactionInfo,
    is_lost: bool,
    nodes: &mut Nodes,
    snapshot: &Snapshot,
) {
    let place = info.place.as_ref().filter(|place| place.in_active_chain);

    for (part, output) in outputs.iter_mut().zip(&info.vout) {
        part.state = match place {
            _ if part.is_commitment => None,
            _ if is_lost => Some(CoinState::Lost),
            None => Some(CoinState::Waiting),
            Some(_) => is_unspent(nodes, snapshot, OutPoint { txid: info.txid, index: output.n }, part.ours)
                .map(|is_unspent| if is_unspent { CoinState::Unspent } else { CoinState::Spent }),
        };
    }
}

/// What the history says about a transaction whose block the node has deleted.
fn show_pruned(context: &Context, wallet: &Wallet, entry: &Entry) -> Printed {
    let Entry { txid, height, time, net, fee, confirmations, .. } = *entry;
    let label = history::Labels::new(wallet).of_payment(entry);
    let recipients = history::recipients_of(wallet, entry);

    let mut lines = vec![format!("{net} TALLY for this wallet")];
    lines.extend(height.map(|height| describe_block(height, time, confirmations)));
    lines.extend(entry.is_ours.then(|| format!("Fee: {fee} TALLY, which is included")));
    lines.extend(recipients.iter().map(|address| format!("To: {address}")));
    lines.extend(label.iter().map(|label| format!("Label: {label}")));
    lines.extend(history::memo_of(wallet, &txid).map(|memo| format!("Memo: {memo}")));
    lines.push("\nThe node no longer has this block, so it cannot show the inputs and outputs.".to_owned());
    lines.push(format!("\nTransaction {txid}"));

    let mut report = json!(entry);
    report["pruned"] = json!(true);
    report["label"] = json!(label);
    report["recipients"] = json!(recipients);
    Printed::new(context, &report, lines.join("\n"))
}

fn describe_block(height: Height, time: UnixTime, confirmations: u32) -> String {
    let count = counted(confirmations as usize, "confirmation");
    let later = confirmations.saturating_sub(1);
    let later = if later == 0 { String::new() } else { format!(" and the {later} after it") };
    format!("{count}: block {height} ({time} UTC){later}")
}

/// The node has to guess which outputs are the payer's. The wallets of the payer and of a recipient know better.
fn winner_against(wallet: &mut Wallet, nodes: &mut Nodes, txid: &Txid) -> Result<Option<Rival>> {
    let Ok(fate) = nodes.ask(|node| node.transaction_fate(txid, None)) else { return Ok(None) };
    let Some(mut winner) = fate.lost_to else { return Ok(None) };
    let Some(input) = fate.transaction.inputs.first() else { return Ok(None) };

    let mut own = Vec::new();
    for output in fate.transaction.outputs.iter().chain(&winner.transaction.outputs) {
        own.extend(wallet.path_of(&output.lock)?.map(|_| output.lock));
    }

    let was_confirmed = fate.place.block().is_some();
    let conflict = Conflict { loser: &fate.transaction, winner: &winner.transaction, was_confirmed };
    if wallet.path_of(&input.witness.policy.hash())?.is_some() {
        winner.outcome = conflict.outcome_for_payer(|lock| own.contains(lock));
    } else if winner.outcome == Outcome::Replaced {
        winner.outcome = conflict.outcome_for_payer(|lock| !own.contains(lock));
    }
    Ok(Some(winner))
}

/// A transaction that the wallet has stored, and that the node does not have.
fn describe_absent(wallet: &Wallet, synced: &SyncedState, nodes: &mut Nodes, txid: &Txid) -> Option<TransactionInfo> {
    let transaction = synced.book().graph().get(txid).filter(|_| !synced.view().has(txid))?;
    let spent = |coin: &OutPoint| {
        let own = synced.snapshot.coins.iter().find(|own| own.outpoint == *coin).map(OwnedCoin::output);
        own.or_else(|| {
            let parent =
                synced.book().graph().get(&coin.txid).cloned().or_else(|| nodes.raw_transaction(&coin.txid).ok())?;
            parent.outputs.get(usize::try_from(coin.index).ok()?).copied()
        })
    };
    let fee = synced.book().attempt(txid).map(|attempt| attempt.fee);
    Some(TransactionInfo {
        fee: fee.filter(|fee| *fee > Amount::ZERO),
        ..TransactionInfo::of(transaction, &wallet.params.address_prefix, spent)
    })
}

/// The inputs whose coins are known.
fn inputs_of(wallet: &mut Wallet, owners: &Owners, snapshot: &Snapshot, info: &TransactionInfo) -> Result<Vec<Part>> {
    let mut inputs = Vec::new();
    for input in &info.vin {
        if let InputInfo::Spend(spend) = input
            && let Some(output) = &spend.prevout
        {
            let coin = OutPoint { txid: spend.txid, index: spend.vout };
            let height = snapshot.history.iter().find(|entry| entry.txid == coin.txid).and_then(|entry| entry.height);
            let label = wallet.file.state().label_of_output(&coin, &output.lock).cloned();
            inputs.push(Part { coin: Some(coin.to_string()), label, height, ..part(wallet, owners, output)? });
        }
    }
    Ok(inputs)
}

/// The outputs, with the labels that the history gives them.
fn outputs_of(
    wallet: &mut Wallet,
    owners: &Owners,
    info: &TransactionInfo,
    height: Option<Height>,
) -> Result<Vec<Part>> {
    let mut parts: Vec<Part> = info.vout.iter().map(|output| part(wallet, owners, output)).collect::<Result<_>>()?;

    let labels = history::Labels::new(wallet);
    for (part, output) in parts.iter_mut().zip(&info.vout) {
        let coin = OutPoint { txid: info.txid, index: output.n };
        part.label = labels.of_output(height, Some(coin), &output.lock).cloned();

        let commitment = FilterCommitment::of_output(&Output { value: output.value, lock: output.lock });
        part.is_commitment = is_coinbase(info) && commitment.is_some();
    }
    Ok(parts)
}

fn is_coinbase(info: &TransactionInfo) -> bool {
    matches!(info.vin[..], [InputInfo::Coinbase { .. }])
}

/// Whether a confirmed coin is unspent. Light mode knows that only of the wallet's own.
fn is_unspent(nodes: &mut Nodes, snapshot: &Snapshot, coin: OutPoint, is_ours: bool) -> Option<bool> {
    if is_ours {
        return Some(snapshot.coins.iter().any(|own| own.outpoint == coin && own.spent_by.is_none()));
    }
    (coin.index < MAX_ASKED).then(|| nodes.is_unspent(coin))?
}

/// What inputs and outputs have in common.
fn part(wallet: &mut Wallet, owners: &Owners, output: &OutputInfo) -> Result<Part> {
    let ours = wallet.path_of(&output.lock)?.is_some();
    let state = wallet.file.state();
    Ok(Part {
        coin: None,
        address: output.address.clone(),
        value: output.value,
        ours,
        label: None,
        policy: state.policies.get(&output.lock).map(|known| known.name.clone()),
        name: owners.of(&output.lock).cloned(),
        change: wallet.is_change(&output.lock),
        is_commitment: false,
        state: None,
        height: None,
    })
}

impl Memo {
    fn new(hex: String) -> Memo {
        let text = hex::decode(&hex).ok().and_then(|bytes| readable(&bytes).map(str::to_owned));
        Memo { hex, text }
    }
}

impl ShownTransaction {
    fn text(&self, context: &Context, advice: Option<String>) -> String {
        let mut lines = vec![self.headline(), self.standing(context)];
        if let Some(outbid) = self.outbid {
            lines.push(outbid.to_string());
            lines.extend(advice.map(|advice| commands_in(&advice).into_owned()));
        }
        lines.extend(self.label.iter().map(|label| format!("Label: {label}")));
        lines.extend(self.status.map(|status| format!("Its order: {status}")));
        match (&self.memo.text, self.memo.hex.as_str()) {
            (_, "") => {}
            (Some(text), _) => lines.push(format!("Memo: {text}")),
            (None, hex) => lines.push(format!("Memo: 0x{hex}")),
        }
        lines.push(String::new());
        lines.extend(self.flow().lines());
        lines.push(format!("\nTransaction {}", self.txid));
        lines.join("\n")
    }

    fn is_paid_by_us(&self) -> bool {
        self.status.is_some() || self.inputs.iter().any(|input| input.ours)
    }

    fn headline(&self) -> String {
        let (own, others): (Vec<&Part>, Vec<&Part>) = self.outputs.iter().partition(|output| output.ours);
        let amount = |parts: &[&Part]| saturating_sum(parts.iter().map(|part| part.value)).short();
        match (self.is_paid_by_us(), &own[..], &others[..]) {
            (true, _, []) => format!("{} TALLY from you to yourself", amount(&own)),
            (true, _, [Part { name: Some(name), .. }]) => format!("{} TALLY from you to {name}", amount(&others)),
            (true, ..) => format!("{} TALLY from you", amount(&others)),
            (false, [], _) => "A transaction without an address of yours".to_owned(),
            (false, ..) => format!("{} TALLY to you", amount(&own)),
        }
    }

    fn standing(&self, context: &Context) -> String {
        if let Some((winner, outcome)) = self.replaced_by.zip(self.outcome) {
            return outcome.about_loser().join(&winner.to_string());
        }

        match (self.height.zip(self.time), &self.ended, self.replaced_by) {
            (Some((height, time)), ..) => describe_block(height, time, self.confirmations),
            _ if self.unsent => format!("No confirmations: {}", unsent_note(context)),
            (_, Some(ended @ Ending { by: Some(_), .. }), _) | (_, Some(ended), None) => {
                format!("No confirmations: {ended}")
            }
            (.., Some(winner)) => format!("No confirmations: {winner} spends the same coin"),
            _ if self.lost => "Lost: its block is not in the chain any more".to_owned(),
            _ => "No confirmations yet".to_owned(),
        }
    }

    fn flow(&self) -> Flow {
        let row = |part: &Part, state, is_reward, more: Option<String>| {
            let owner = match part.ours {
                true if part.change && part.coin.is_none() => Some("your change".to_owned()),
                true => Some("yours".to_owned()),
                false => part.policy.clone().or_else(|| part.name.as_ref().map(Name::to_string)),
            };
            let words: Vec<String> =
                owner.into_iter().chain(part.label.as_ref().map(Label::to_string)).chain(more).collect();
            Row { state, is_reward, value: part.value, text: words.join(", "), address: Some(part.address.clone()) }
        };
        // A double spend has spent one of the inputs, but perhaps not all.
        let spent =
            Some(CoinState::Spent).filter(|_| !self.lost || (self.replaced_by.is_some() && self.inputs.len() == 1));
        let input = |part: &Part| row(part, spent, false, part.height.map(|height| format!("from block {height}")));
        let output = |part: &Part| {
            if part.is_commitment {
                return Row::commitment(part.value);
            }
            let word = part.state.map(|state| match state {
                CoinState::Unspent => "unspent (a UTXO)",
                CoinState::Spent => "spent",
                CoinState::Waiting => "unconfirmed",
                CoinState::Lost if self.outcome == Some(Outcome::Replaced) => "replaced",
                CoinState::Lost => "lost",
            });
            row(part, part.state, self.is_coinbase, word.map(str::to_owned))
        };
        let rate = |fee| FeeRate::of(fee, usize::try_from(self.size).unwrap_or(usize::MAX));
        let origin = match self.inputs[..] {
            [] if self.is_coinbase => coinbase_remark(self.height),
            [] => "The inputs are unknown".to_owned(),
            _ => String::new(),
        };
        Flow {
            inputs: self.inputs.iter().map(input).collect(),
            outputs: self.outputs.iter().map(output).collect(),
            remarks: [origin, String::new()],
            fee: self.fee.map(|fee| (fee, vec![format!("fee: {} bytes at {}", self.size, rate(fee))])),
        }
    }
}
