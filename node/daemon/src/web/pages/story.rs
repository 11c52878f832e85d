//! The top of a transaction's page: who pays whom, and the coins with their links. A name is one that the node's
//! operator has given to the address, or that of a person of the local testnet.

use maud::{Markup, html};
use tally_node_store::index::records::fee;
use tally_present::conflict::Outcome;
use tally_present::fate::{Rival, SpendStatus, TransactionFate};
use tally_present::flow::{self, CoinState, Pile, Role};
use tally_present::miner_name::MinerName;
use tally_present::owners::Owners;
use tally_present::status::TransactionStatus;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::transaction::Coin;
use tally_primitives::units::{Amount, Height};

use crate::web::flow::{self as drawing, Row, Side};
use crate::web::parts::{self, count};

pub(super) struct Story<'a> {
    pub fate: &'a TransactionFate,
    /// The output by which the reader has come here.
    pub followed: Option<usize>,
    pub owners: &'a Owners,
    pub params: &'a Params,
}

impl Story<'_> {
    pub fn markup(&self) -> Markup {
        let roles = &self.fate.roles;
        let winner = self.fate.lost_to.as_ref().map(winner);
        let outcome = self.fate.lost_to.as_ref().or(self.fate.won_against.as_ref()).map(|rival| rival.outcome);
        html! {
            (drawing::flow(&self.inputs(), &self.outputs(roles), winner.as_ref()))
            p.terms {
                @if outcome == Some(Outcome::DoubleSpent) { b { "Double spend:" } " two transactions with the same input. A chain can hold only one." }
                @else if outcome.is_some() { b { "Replace by fee (RBF):" } " until it is confirmed, a transaction gives way to one with the same input and a higher fee." }
                @else if self.fate.transaction.is_coinbase() { b { "Coinbase:" } " a block’s first transaction. It makes new coins (the subsidy) and collects the fees." }
                @else { b { "UTXO:" } " unspent transaction output." }
                @if roles.contains(&Role::Change) { br; b { "Change:" } " what returns to the payer. Here it goes to a known address of the payer." }
                @if roles.contains(&Role::GuessedChange) { br; b { "Change:" } " what returns to the payer. Here a guess, because the other amount is round." }
            }
        }
    }

    fn address(&self, lock: LockHash) -> Address {
        Address::new(self.params.address_prefix.clone(), lock)
    }

    fn owner(&self, lock: LockHash) -> Markup {
        html! {
            @if let Some(name) = self.owners.of(&lock) { (name) }
            @else { span.hash { (parts::short_address(&self.address(lock))) } }
        }
    }

    fn inputs(&self) -> Side {
        let inputs = &self.fate.transaction.inputs;
        if self.fate.transaction.is_coinbase() {
            let height = self.fate.place.height();
            let value = flow::paid(&self.fate.transaction);
            let row = Row {
                picture: Some(drawing::cube("block", &height.to_string())),
                value,
                is_lost: self.fate.status.is_gone(),
                lines: [
                    html! { (flow::coinbase_source(Some(height))) },
                    html! { (value) },
                    html! { "of block " (height) },
                ],
                link: self.fate.place.block().map(|block| format!("/block/{block}")),
            };
            return Side { title: "No inputs".to_owned(), remark: "no coin is spent".to_owned(), rows: vec![row] };
        }
        let coin = |index: usize| self.fate.spent.as_ref().and_then(|spent| spent.get(index));
        let value = |index: usize| coin(index).map_or(Amount::ONE_TALLY, |coin| coin.output.value);
        let (drawn, pile) = flow::fold(&(0..inputs.len()).map(value).collect::<Vec<_>>());
        let row = |index: usize| {
            let (picture, amount, origin) = match coin(index) {
                Some(Coin { output, height, coinbase }) => {
                    let is_reward = *coinbase && *height > Height::GENESIS;
                    let origin = match height {
                        _ if self.fate.place.block().is_none() && *height == self.fate.place.height() => {
                            "made in the mempool".to_owned()
                        }
                        _ if is_reward => format!("reward of block {height}"),
                        _ => format!("made in block {height}"),
                    };
                    (drawing::coin(output.value, CoinState::Spent, is_reward), output.value.to_string(), origin)
                }
                None => (drawing::cube("coin", "?"), "an unknown value".to_owned(), "its transaction".to_owned()),
            };
            let lines = [self.owner(inputs[index].witness.policy.hash()), html! { (amount) }, html! { (origin) }];
            let link = Some(parts::coin_path(&inputs[index].outpoint));
            Row { picture: Some(picture), value: value(index), is_lost: false, lines, link }
        };
        let pile = pile.map(|pile| piled(pile, self.fate.spent.is_some(), CoinState::Spent, "#inputs"));
        let remark = match inputs.len() {
            1 => "a coin that is spent, whole",
            _ if pile.is_some() => "the largest first",
            _ => "coins that are spent, whole",
        };
        let rows = drawn.into_iter().map(row).chain(pile).collect();
        Side { title: count(inputs.len(), "input"), remark: remark.to_owned(), rows }
    }

    fn outputs(&self, roles: &[Role]) -> Side {
        let (drawn, pile) = self.fate.drawn_outputs(self.followed);
        let status = &self.fate.status;
        let state = status.coin_state();
        let height = self.fate.place.height();
        let is_reward = self.fate.transaction.is_coinbase() && height > Height::GENESIS;
        let remark = match state {
            CoinState::Lost if status.is_lost() => format!("{}: nobody can spend them", status.state()),
            CoinState::Lost => "the newer version pays instead".to_owned(),
            CoinState::Waiting if status.is_present() => "waiting for a block".to_owned(),
            CoinState::Waiting => "not in the active chain".to_owned(),
            _ if is_reward => format!("spendable from block {}", height.saturating_add(self.params.coinbase_maturity)),
            _ => "the new coins".to_owned(),
        };

        let mut rows: Vec<Row> = drawn.into_iter().map(|index| self.output(index, roles[index], is_reward)).collect();
        rows.extend(pile.map(|pile| piled(pile, true, state, "#outputs")));
        rows.extend(self.fate.spent.as_ref().map(|spent| {
            let value = fee(&self.fate.transaction, spent);
            let is_lost = status.is_gone();
            let text = if is_lost { "not paid" } else { "the rest, for the miner" };
            let link = match status {
                TransactionStatus::Confirmed { block, .. } => Some(format!("/block/{block}")),
                _ => None,
            };
            Row { picture: None, value, is_lost, lines: [html! { "Fee" }, html! { (value) }, html! { (text) }], link }
        }));
        Side { title: count(self.fate.transaction.outputs.len(), "output"), remark, rows }
    }

    /// An output links to its spender, or else to its address.
    fn output(&self, index: usize, role: Role, is_reward: bool) -> Row {
        let output = self.fate.transaction.outputs[index];
        let spent = |text: String, link: String| (CoinState::Spent, text, link);
        let (state, text, link) = match self.fate.fates.get(&index) {
            Some(SpendStatus::Spent { spent_by, spent_at }) => {
                spent(format!("spent in block {spent_at}"), parts::transaction_path(spent_by, None))
            }
            Some(SpendStatus::SpenderWaits { spent_by }) => {
                spent("spent in the mempool".to_owned(), parts::transaction_path(spent_by, None))
            }
            Some(SpendStatus::SpentSomewhere) => {
                spent("spent: search where".to_owned(), format!("/spender/{}/{index}", self.fate.txid))
            }
            _ => {
                let status = &self.fate.status;
                let link = format!("/address/{}", self.address(output.lock));
                (status.coin_state(), status.describe_coin().to_owned(), link)
            }
        };
        let miner = MinerName::of_coinbase(&self.fate.transaction).filter(|_| is_reward);
        let who = html! {
            @match (role, miner) {
                (_, Some(miner)) => { bdi { (miner) } " " small { "a claim" } }
                (Role::GuessedChange, _) if self.owners.of(&output.lock).is_none() => { "Change? " small { "a guess" } }
                (Role::Change, _) => { (self.owner(output.lock)) " " small { "change" } }
                _ => (self.owner(output.lock)),
            }
            @if self.followed == Some(index) { " " small { mark { "this coin" } } }
        };
        Row {
            picture: Some(drawing::coin(output.value, state, is_reward)),
            value: output.value,
            is_lost: state == CoinState::Lost,
            lines: [who, html! { (output.value) }, html! { (text) }],
            link: Some(link),
        }
    }
}

fn piled(Pile { count: coins, value }: Pile, is_known: bool, state: CoinState, list: &str) -> Row {
    let lines = [html! { (count(coins, "more coin")) }, html! { @if is_known { (value) } }, html! { "list them" }];
    let is_lost = state == CoinState::Lost;
    Row { picture: Some(drawing::pile(coins, state)), value, is_lost, lines, link: Some(list.to_owned()) }
}

fn winner(&Rival { txid, outcome, .. }: &Rival) -> Row {
    let title = match outcome {
        Outcome::Replaced => "The newer version",
        Outcome::Cancelled => "The cancellation",
        Outcome::DoubleSpent => "The winner",
    };
    Row {
        picture: Some(drawing::cube("other", "tx")),
        value: Amount::ZERO,
        is_lost: false,
        lines: [html! { (title) }, html! { "spends the same coin" }, html! { (parts::short_id(&txid)) }],
        link: Some(parts::transaction_path(&txid, None)),
    }
}
