//! A transaction with its coins, and one of these coins.

use serde_json::json;
use tally_present::clocks::BlockTime;
use tally_present::conflict::Outcome;
use tally_present::date;
use tally_present::drawing;
use tally_present::fate::{Place, Rival, SpendStatus, TransactionFate};
use tally_present::flow::{CoinState, Role, is_commitment};
use tally_present::human::counted;
use tally_present::owners::Owners;
use tally_present::status::TransactionStatus;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Coin, Input, OutPoint};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_process::signs;
use tally_wallet_core::ledger::{readable, saturating_sum};

use super::blocks::with_arrows;
use super::source::Source;
use super::{Result, ShowError, Shown, short, way};
use crate::flow::{Flow, Row, coinbase_remark};
use crate::outbid::find_outbid;

pub fn whole(source: &Source, txid: &Txid) -> Result<Shown> {
    let mut fate = source.node.transaction_fate(txid, None)?;
    fate.learn_owners(&source.owners);
    let picture = Picture { fate: &fate, owners: &source.owners };
    let headline = fate.headline(&source.owners);
    let outbid = match fate.status {
        TransactionStatus::Waiting => find_outbid(&source.node, *txid).unwrap_or_default(),
        _ => None,
    };

    let mut lines = vec![headline.clone()];
    lines.extend(describe_status(source, &fate));
    lines.extend(outbid.map(|outbid| outbid.to_string()));
    lines.extend(fate.won_against.as_ref().map(|loser| sentence(loser, Outcome::about_winner)));
    let memo = readable(&fate.transaction.memo).filter(|memo| !memo.is_empty() && !fate.transaction.is_coinbase());
    lines.extend(memo.map(|memo| format!("Memo: {memo}")));
    lines.push(String::new());
    lines.extend(picture.flow().lines_for(fate.transaction.outputs.len()));

    let hops = source.testnet.as_ref().map(|testnet| way::trace(testnet, &fate)).unwrap_or_default();
    if !hops.is_empty() {
        lines.push(String::new());
        lines.extend(way::lines(&hops, fate.place.height()));
    }
    lines.push(format!("\nTransaction {txid}"));

    let mut json = json!(fate);
    json["headline"] = json!(headline);
    json["fee"] = json!(picture.fee());
    json["way"] = json!(hops);
    if let Some(outbid) = outbid {
        json["outbid"] = json!(outbid);
    }
    Ok(Shown { lines, json })
}

pub fn coin(source: &Source, coin: OutPoint) -> Result<Shown> {
    let mut fate = source.node.transaction_fate(&coin.txid, Some(coin.index))?;
    fate.learn_owners(&source.owners);
    let picture = Picture { fate: &fate, owners: &source.owners };
    let index = coin.index as usize;
    let output =
        fate.transaction.outputs.get(index).ok_or_else(|| ShowError::NotFound(format!("there is no coin {coin}")))?;

    let (state, status) = picture.status_of(index);
    let sign = drawing::coin(state, picture.is_reward()).to_string();
    let name = source.owners.of(&output.lock);
    let owner = name.map(|name| format!(" of {name}")).unwrap_or_default();
    let address = picture.address(output.lock);
    let mut lines = vec![
        format!("{} {} TALLY{owner}, {status}", signs::shown(&sign), output.value.short()),
        format!("  made by  {}  {}", short(&coin.txid), fate.headline(&source.owners)),
    ];
    lines.extend(describe_status(source, &fate).iter().map(|line| format!("           {line}")));
    lines.push(format!("  address  {address}"));
    lines.push(format!("\nCoin {coin}"));

    let mut json = json!(fate.fates.get(&index).unwrap_or(&SpendStatus::NoCoin));
    json["coin"] = json!(coin.to_string());
    json["value"] = json!(output.value);
    json["address"] = json!(address);
    json["name"] = json!(name);
    json["status"] = json!(fate.status);
    json["place"] = json!(fate.place);
    Ok(Shown { lines, json })
}

fn describe_status(source: &Source, fate: &TransactionFate) -> Vec<String> {
    let mut lines = Vec::new();
    match fate.place {
        Place::Waiting { .. } => lines.push("Unconfirmed: in the mempool".to_owned()),
        Place::Confirmed { height, time, confirmations, .. } => {
            let date = date::utc(source.clocks().date_of_block(height, BlockTime(time)).0);
            lines.push(format!("{}: in block {height} ({date} UTC)", counted(confirmations as usize, "confirmation")));
        }
        Place::Replaced { .. } => {
            lines.push("In no block, and no longer in the mempool".to_owned());
            lines.extend(fate.lost_to.as_ref().map(|winner| sentence(winner, Outcome::about_loser)));
        }
        Place::Stale { height, .. } => {
            lines.push(with_arrows(&format!("It is {}", fate.status)));
            lines.extend(fate.status.rival().map(|rival| format!("The other transaction is {}", short(&rival.txid))));
            lines.push(format!("Its block {height} is not in the active chain"));
        }
    }
    lines
}

fn sentence(rival: &Rival, words: fn(Outcome) -> [&'static str; 2]) -> String {
    words(rival.outcome).join(&short(&rival.txid))
}

struct Picture<'a> {
    fate: &'a TransactionFate,
    owners: &'a Owners,
}

impl Picture<'_> {
    fn flow(&self) -> Flow {
        let transaction = &self.fate.transaction;
        let inputs = transaction.inputs.iter().zip(self.fate.spent.iter().flatten());
        let origin = match self.fate.spent {
            Some(_) => String::new(),
            None if transaction.is_coinbase() => coinbase_remark(Some(self.fate.place.height())),
            None => "The inputs are unknown".to_owned(),
        };

        let (drawn, pile) = self.fate.drawn_outputs(None);
        let commitments =
            transaction.outputs.iter().enumerate().filter(|(index, _)| is_commitment(transaction, *index));
        let commitments = commitments.map(|(_, output)| Row::commitment(output.value));
        let pile = pile.map(|pile| Row { value: pile.value, text: counted(pile.count, "more coin"), ..Row::default() });
        let size = transaction.encoded_size();
        Flow {
            inputs: inputs.map(|(input, coin)| self.input(input, coin)).collect(),
            outputs: drawn.into_iter().map(|index| self.output(index)).chain(pile).chain(commitments).collect(),
            remarks: [origin, String::new()],
            fee: self.fee().map(|fee| (fee, vec![format!("fee: {size} bytes at {}", FeeRate::of(fee, size))])),
        }
    }

    fn input(&self, input: &Input, coin: &Coin) -> Row {
        // The winner of a conflict has spent one of the inputs, but perhaps not all.
        let is_spent = self.fate.status.is_present()
            || (self.fate.status.rival().is_some() && self.fate.transaction.inputs.len() == 1);
        let OutPoint { txid, index } = input.outpoint;
        Row {
            state: is_spent.then_some(CoinState::Spent),
            is_reward: false,
            value: coin.output.value,
            text: format!("{}coin {}:{index}", self.owner(&coin.output.lock), short(&txid)),
            address: Some(self.address(coin.output.lock)),
        }
    }

    fn output(&self, index: usize) -> Row {
        let output = self.fate.transaction.outputs[index];
        let (state, status) = self.status_of(index);
        let owner = self.owner(&output.lock);
        let role = match self.fate.roles.get(index) {
            Some(Role::Change) => "change, ",
            Some(Role::GuessedChange) if owner.is_empty() => "change (a guess), ",
            _ => "",
        };

        Row {
            state: Some(state),
            is_reward: self.is_reward(),
            value: output.value,
            text: format!(":{index} {owner}{role}{status}"),
            address: Some(self.address(output.lock)),
        }
    }

    fn status_of(&self, index: usize) -> (CoinState, String) {
        match self.fate.fates.get(&index) {
            Some(SpendStatus::Spent { spent_by, spent_at }) => {
                (CoinState::Spent, format!("spent by {} in block {spent_at}", short(spent_by)))
            }
            Some(SpendStatus::SpenderWaits { spent_by }) => {
                (CoinState::Spent, format!("spent by {} in the mempool", short(spent_by)))
            }
            Some(SpendStatus::SpentSomewhere) => (CoinState::Spent, "spent".to_owned()),
            _ if is_commitment(&self.fate.transaction, index) => (CoinState::Lost, Row::commitment(Amount::ZERO).text),
            _ => (self.fate.status.coin_state(), self.fate.status.describe_coin().to_owned()),
        }
    }

    fn fee(&self) -> Option<Amount> {
        let spent = saturating_sum(self.fate.spent.as_ref()?.iter().map(|coin| coin.output.value));
        spent.checked_sub(saturating_sum(self.fate.transaction.outputs.iter().map(|output| output.value)))
    }

    fn is_reward(&self) -> bool {
        self.fate.transaction.is_coinbase() && self.fate.place.height() > Height::GENESIS
    }

    fn owner(&self, lock: &LockHash) -> String {
        self.owners.of(lock).map(|name| format!("{name}, ")).unwrap_or_default()
    }

    fn address(&self, lock: LockHash) -> Address {
        Address::new(self.fate.address_prefix.clone(), lock)
    }
}
