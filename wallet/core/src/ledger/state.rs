//! What a wallet remembers besides its keys: how many addresses were given out and used, labels, frozen coins, policies, and its orders.
//!
//! State changes only by change sets. Each change set is applied to what the file holds at that moment (see
//! `WalletFile::update` in the wallet), so that two processes that write one after another lose nothing. There are two kinds of
//! fields, and each new one should belong to one of them:
//!
//! - Facts that can be found again from the keys and a node ([`Rows`]) only grow. The order of changes does not matter.
//! - Decisions of the owner can be reversed. A change names single entries and their new values (`None` removes one), and leaves all others alone.
//!   The last change to an entry counts.
//!
//! There are two exceptions. [`State::me`] is set once, and the first change counts. And [`State::book`] is replaced as a whole, by a process that
//! has held the file's lock since it read the orders: a new attempt is safe only if it was compared with all others.
//!
//! Labels of addresses, transactions and outputs move from one wallet to another in the format of BIP 329: one JSON object on each line, which also says
//! whether a coin is frozen.

use core::mem::{replace, take};
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::keys::PublicKey;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use super::upgrade::OldPayments;
use crate::keys::{Both, Keychain};
use crate::label::Label;
use crate::orders::{Book, in_hex};
use crate::policies::{KeyNames, UnixTime};

/// Every field except the rows may be missing in a file of an older version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    #[serde(flatten)]
    pub rows: Rows,
    /// The wallet's own addresses, and those of others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub address_labels: BTreeMap<LockHash, Label>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub transaction_labels: BTreeMap<Txid, Label>,
    #[serde(
        default,
        skip_serializing_if = "BTreeMap::is_empty",
        serialize_with = "as_pairs",
        deserialize_with = "from_pairs"
    )]
    pub coin_labels: BTreeMap<OutPoint, Label>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub frozen: BTreeSet<OutPoint>,
    #[serde(default, skip_serializing_if = "Book::is_empty")]
    pub book: Book,
    #[serde(flatten)]
    pub old: OldPayments,
    /// Transactions that were reported and are gone, for the history: payments from others, and attempts of finished orders.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ended: BTreeMap<Txid, EndedPayment>,
    /// Payments from others that the payer can still replace. Labels and frozen coins then move to the new payment.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub noted: BTreeMap<Txid, NotedPayment>,
    /// What the owner must hear, and has not seen yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub news: Vec<String>,
    /// For each channel that has paid this wallet, by the channel's lock.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub closings: BTreeMap<LockHash, ChannelClosing>,
    /// The swaps and channels in which this wallet has a deadline, by their locks. Only the library reads these records.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub contracts: BTreeMap<LockHash, Value>,
    /// The genesis of the network that these orders, payments and news belong to. Files up to version 3 do not name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<BlockHash>,
    /// The same of other networks.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub elsewhere: BTreeMap<BlockHash, OnNetwork>,
    /// The newest part of the archive, if receipts have moved there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<String>,
    /// The recipients of finished orders, and the time when this wallet first paid them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub paid: BTreeMap<LockHash, UnixTime>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub policies: BTreeMap<LockHash, KnownPolicy>,
    /// The number of keys for policies that were given out.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub policy_keys: u32,
    /// The number of the key for policies that `me` stands for. In a file of version 0.1.0 it is missing until the first use. After that it never
    /// changes, because the same text must always lead to the same address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub me: Option<u32>,
    /// How many keys for policies to look at after the last one given out, if more than usual.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub policy_gap: u32,
    /// The gap of the first search for payments, until a node has answered it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_gap: Option<u32>,
}

/// What a wallet remembers about one network. Networks may have addresses of the same form, so that one wallet can be used on several.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OnNetwork {
    book: Book,
    #[serde(flatten)]
    old: OldPayments,
    ended: BTreeMap<Txid, EndedPayment>,
    noted: BTreeMap<Txid, NotedPayment>,
    news: Vec<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    closings: BTreeMap<LockHash, ChannelClosing>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    contracts: BTreeMap<LockHash, Value>,
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// JSON objects allow only strings as keys, so the labels of coins are a list.
fn as_pairs<S: Serializer>(labels: &BTreeMap<OutPoint, Label>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(labels)
}

fn from_pairs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<OutPoint, Label>, D::Error> {
    Ok(Vec::<(OutPoint, Label)>::deserialize(deserializer)?.into_iter().collect())
}

impl State {
    /// A wallet that is restored from the same words begins with the same `me`.
    pub fn of_new_wallet() -> State {
        State { me: Some(0), ..State::default() }
    }

    /// The label of an output, or else the label of its address.
    pub fn label_of_output(&self, output: &OutPoint, lock: &LockHash) -> Option<&Label> {
        self.coin_labels.get(output).or_else(|| self.address_labels.get(lock))
    }

    /// Puts away what belongs to another network than this one, and takes out what belongs to it.
    pub fn enter(&mut self, network: BlockHash) {
        let Some(left) = self.network.replace(network).filter(|left| *left != network) else { return };
        let there = self.elsewhere.remove(&network).unwrap_or_default();
        let here = OnNetwork {
            book: replace(&mut self.book, there.book),
            old: replace(&mut self.old, there.old),
            ended: replace(&mut self.ended, there.ended),
            noted: replace(&mut self.noted, there.noted),
            news: replace(&mut self.news, there.news),
            closings: replace(&mut self.closings, there.closings),
            contracts: replace(&mut self.contracts, there.contracts),
        };
        if here != OnNetwork::default() {
            self.elsewhere.insert(left, here);
        }
    }

    /// Returns whether anything changed.
    pub fn apply(&mut self, changes: &ChangeSet) -> bool {
        // No change set touches the book, which may be large.
        let book = take(&mut self.book);
        let before = self.clone();

        self.rows.raise(&changes.rows);
        edit(&mut self.address_labels, &changes.address_labels);
        edit(&mut self.transaction_labels, &changes.transaction_labels);
        edit(&mut self.coin_labels, &changes.coin_labels);
        edit(&mut self.ended, &changes.ended);
        edit(&mut self.noted, &changes.noted);
        let is_known = |text: &&String| !self.news.contains(text);
        let news: Vec<String> = changes.news.iter().filter(is_known).cloned().collect();
        self.news.extend(news);
        self.news.retain(|text| !changes.seen.contains(text));
        edit(&mut self.policies, &changes.policies);
        edit(&mut self.closings, &changes.closings);
        edit(&mut self.contracts, &changes.contracts);
        for (coin, is_frozen) in &changes.frozen {
            if *is_frozen {
                self.frozen.insert(*coin)
            } else {
                self.frozen.remove(coin)
            };
        }
        for (lock, time) in &changes.paid {
            let first = self.paid.entry(*lock).or_insert(*time);
            *first = (*first).min(*time);
        }
        self.policy_keys = self.policy_keys.max(changes.policy_keys);
        self.me = self.me.or(changes.me);
        self.policy_gap = self.policy_gap.max(changes.policy_gap);
        self.first_gap = changes.first_gap.unwrap_or(self.first_gap);

        let has_changed = *self != before;
        self.book = book;
        has_changed
    }
}

/// New values of entries; `None` removes one.
type Edits<K, V> = BTreeMap<K, Option<V>>;

fn edit<K: Ord + Clone, V: Clone>(entries: &mut BTreeMap<K, V>, edits: &Edits<K, V>) {
    for (key, value) in edits {
        match value {
            Some(value) => entries.insert(key.clone(), value.clone()),
            None => entries.remove(key),
        };
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeSet {
    pub rows: Rows,
    pub address_labels: Edits<LockHash, Label>,
    pub transaction_labels: Edits<Txid, Label>,
    pub coin_labels: Edits<OutPoint, Label>,
    pub frozen: BTreeMap<OutPoint, bool>,
    /// `None` means that a payment is back.
    pub ended: Edits<Txid, EndedPayment>,
    /// `None` means that a payment can no longer be replaced.
    pub noted: Edits<Txid, NotedPayment>,
    pub news: Vec<String>,
    /// News that the owner has seen.
    pub seen: BTreeSet<String>,
    pub paid: BTreeMap<LockHash, UnixTime>,
    pub policies: Edits<LockHash, KnownPolicy>,
    pub closings: Edits<LockHash, ChannelClosing>,
    pub contracts: Edits<LockHash, Value>,
    pub policy_keys: u32,
    pub me: Option<u32>,
    pub policy_gap: u32,
    /// `Some(None)` means that the first search is over.
    pub first_gap: Option<Option<u32>>,
}

impl ChangeSet {
    /// The first `used` addresses of the row are in use, because one was paid.
    pub fn used(keychain: Keychain, used: u32) -> ChangeSet {
        let mut changes = ChangeSet::default();
        changes.rows[keychain].used = used;
        changes
    }

    /// The same for both rows.
    pub fn used_rows(rows: &Rows) -> ChangeSet {
        let row = |keychain| Row { used: rows[keychain].used, revealed: 0 };
        ChangeSet {
            rows: Both { receive: row(Keychain::Receive), change: row(Keychain::Change) },
            ..ChangeSet::default()
        }
    }

    /// The first `revealed` addresses of the row were given out.
    pub fn revealed(keychain: Keychain, revealed: u32) -> ChangeSet {
        let mut changes = ChangeSet::default();
        changes.rows[keychain].revealed = revealed;
        changes
    }

    pub fn label_address(lock: LockHash, label: Option<Label>) -> ChangeSet {
        ChangeSet { address_labels: BTreeMap::from([(lock, label)]), ..ChangeSet::default() }
    }

    pub fn label_transaction(txid: Txid, label: Option<Label>) -> ChangeSet {
        ChangeSet { transaction_labels: BTreeMap::from([(txid, label)]), ..ChangeSet::default() }
    }

    pub fn label_coin(coin: OutPoint, label: Option<Label>) -> ChangeSet {
        ChangeSet { coin_labels: BTreeMap::from([(coin, label)]), ..ChangeSet::default() }
    }

    pub fn freeze(coin: OutPoint, is_frozen: bool) -> ChangeSet {
        ChangeSet { frozen: BTreeMap::from([(coin, is_frozen)]), ..ChangeSet::default() }
    }

    pub fn paid(lock: LockHash, time: UnixTime) -> ChangeSet {
        ChangeSet { paid: BTreeMap::from([(lock, time)]), ..ChangeSet::default() }
    }

    pub fn policy(lock: LockHash, policy: Option<KnownPolicy>) -> ChangeSet {
        ChangeSet { policies: BTreeMap::from([(lock, policy)]), ..ChangeSet::default() }
    }

    pub fn closing(lock: LockHash, closing: Option<ChannelClosing>) -> ChangeSet {
        ChangeSet { closings: BTreeMap::from([(lock, closing)]), ..ChangeSet::default() }
    }

    pub fn contract(lock: LockHash, contract: Option<Value>) -> ChangeSet {
        ChangeSet { contracts: BTreeMap::from([(lock, contract)]), ..ChangeSet::default() }
    }

    /// Adds `other`, which comes after this change.
    pub fn merge(&mut self, other: ChangeSet) {
        self.rows.raise(&other.rows);
        self.address_labels.extend(other.address_labels);
        self.transaction_labels.extend(other.transaction_labels);
        self.coin_labels.extend(other.coin_labels);
        self.frozen.extend(other.frozen);
        self.ended.extend(other.ended);
        self.noted.extend(other.noted);
        self.seen.retain(|text| !other.news.contains(text));
        self.news.extend(other.news);
        self.seen.extend(other.seen);
        for (lock, time) in other.paid {
            let first = self.paid.entry(lock).or_insert(time);
            *first = (*first).min(time);
        }
        self.policies.extend(other.policies);
        self.closings.extend(other.closings);
        self.contracts.extend(other.contracts);
        self.policy_keys = self.policy_keys.max(other.policy_keys);
        self.me = self.me.or(other.me);
        self.policy_gap = self.policy_gap.max(other.policy_gap);
        self.first_gap = other.first_gap.or(self.first_gap);
    }
}

/// After this many unused change addresses in a row a sync stops looking (BIP 44).
pub const GAP_LIMIT: u32 = 20;

/// The gap for receiving addresses, because another copy of the wallet may have given out many that nobody has paid.
/// The first search of a wallet that knows only its keys also uses it for change.
pub const RESTORE_GAP: u32 = 1000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// Addresses up to the last one that was ever paid.
    pub used: u32,
    /// Addresses up to the last one that was given out.
    pub revealed: u32,
}

impl Row {
    /// The address after the last paid one.
    pub fn next_unused(self) -> u32 {
        self.used
    }

    /// The first address that was neither paid nor given out.
    pub fn next_new(self) -> u32 {
        self.used.max(self.revealed)
    }

    /// The end of the known addresses and the next [`GAP_LIMIT`]. A sync looks further: see [`SearchWindow`].
    pub fn horizon(self) -> u32 {
        self.next_new().saturating_add(GAP_LIMIT)
    }
}

/// How far the two rows of addresses are in use. The numbers only grow.
pub type Rows = Both<Row>;

impl Rows {
    pub fn raise(&mut self, other: &Rows) {
        for keychain in Keychain::ALL {
            let (row, other) = (&mut self[keychain], other[keychain]);
            row.used = row.used.max(other.used);
            row.revealed = row.revealed.max(other.revealed);
        }
    }
}

/// The addresses that a search for payments covers: the known ones, and a gap of unused ones after them.
#[derive(Clone, Copy, Debug)]
pub struct SearchWindow {
    /// The search raises them when it finds a payment, which moves the window on.
    pub rows: Rows,
    gaps: Both<u32>,
}

impl SearchWindow {
    /// The window of every sync.
    pub fn usual(rows: Rows) -> SearchWindow {
        SearchWindow::at_least(rows, GAP_LIMIT)
    }

    /// The window of every sync, widened to `gap` where it is narrower.
    pub fn at_least(rows: Rows, gap: u32) -> SearchWindow {
        SearchWindow { rows, gaps: Both { receive: gap.max(RESTORE_GAP), change: gap.max(GAP_LIMIT) } }
    }

    /// A window with exactly this gap in both keychains.
    pub fn with_gap(rows: Rows, gap: u32) -> SearchWindow {
        SearchWindow { rows, gaps: Both { receive: gap, change: gap } }
    }

    /// The first index that the search does not cover.
    pub fn horizon(&self, keychain: Keychain) -> u32 {
        self.rows[keychain].next_new().saturating_add(self.gaps[keychain])
    }
}

/// A payment from others, and the time when the wallet first saw it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotedPayment {
    pub time: UnixTime,
    #[serde(with = "in_hex")]
    pub transaction: Transaction,
}

/// A payment that was reported and is gone: replaced, or lost with a branch of the chain. The history shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedPayment {
    /// When it was made, or when a node first saw it.
    pub time: UnixTime,
    /// What this wallet would have received from others.
    pub received: Amount,
    pub paid: Amount,
    /// The transaction that spent its coins instead, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<Txid>,
    /// Whether a reorganisation took the payment, or a coin that it spends, out of the chain.
    #[serde(default)]
    pub is_reorganised: bool,
    /// Only in files of formats 3 and 4: whether the owner has cancelled it without a transaction.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_dropped: bool,
}

/// The newest payment of a channel to this wallet, with both signatures. Sending it closes the channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelClosing {
    #[serde(with = "in_hex")]
    pub transaction: Transaction,
    /// The address of this wallet that it pays.
    pub payout: LockHash,
    /// From this height the payer can take everything back.
    pub refund_height: Height,
}

impl ChannelClosing {
    /// The channel's coin.
    pub fn coin(&self) -> Option<OutPoint> {
        self.transaction.inputs.first().map(|input| input.outpoint)
    }
}

/// A policy with a name. The backup words are not enough to find it again: the owner must keep its text too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownPolicy {
    pub name: String,
    pub policy: SpendingPolicy,
    #[serde(default)]
    pub names: KeyNames,
    /// This wallet's own keys in the policy, with their numbers in the row of keys for policies.
    #[serde(default)]
    pub own: BTreeMap<PublicKey, u32>,
}

/// Other programs write more fields, such as `origin` and `height`. This wallet does not need them.
#[derive(Debug, Serialize, Deserialize)]
struct Bip329Line {
    #[serde(rename = "type")]
    kind: String,
    #[serde(rename = "ref")]
    subject: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    /// Only for an output: false if it is frozen. An early example in BIP 329 had it as a text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spendable: Option<Value>,
}

/// Why a line is skipped that may not belong to this format at all.
const NOT_A_RECORD: &str = "it is not a record of BIP 329";

#[derive(Debug, Default)]
pub struct Import {
    pub changes: ChangeSet,
    pub labels: usize,
    /// Labels that were shortened, or lost their line breaks.
    pub changed_labels: usize,
    /// Coins that were frozen or released.
    pub coins: usize,
    /// Lines that this wallet cannot use, with the reason.
    pub skipped: Vec<(usize, &'static str)>,
    /// All skipped lines, also those that `skipped` does not list. Of a foreign text, it may count only the first.
    pub skipped_count: usize,
}

pub fn export_labels(state: &State, prefix: &AddressPrefix) -> String {
    let record = |kind: &str, subject: String, label: Option<&Label>, spendable: Option<bool>| {
        let record = Bip329Line {
            kind: kind.to_owned(),
            subject,
            label: label.map(|label| label.as_str().to_owned()),
            spendable: spendable.map(Value::Bool),
        };
        serde_json::to_string(&record).expect("every record has a form in JSON")
    };
    let transactions = state.transaction_labels.iter();
    let mut lines: Vec<String> =
        transactions.map(|(txid, label)| record("tx", txid.to_string(), Some(label), None)).collect();
    let address = |lock: &LockHash| Address::new(prefix.clone(), *lock).to_string();
    let addresses = state.address_labels.iter();
    lines.extend(addresses.map(|(lock, label)| record("addr", address(lock), Some(label), None)));
    let spendable = |coin: &OutPoint| state.frozen.contains(coin).then_some(false);
    let coins = state.coin_labels.iter();
    lines.extend(coins.map(|(coin, label)| record("output", coin.to_string(), Some(label), spendable(coin))));
    let nameless = state.frozen.iter().filter(|coin| !state.coin_labels.contains_key(coin));
    lines.extend(nameless.map(|coin| record("output", coin.to_string(), None, Some(false))));
    lines.join("\n")
}

/// Reads what another wallet has exported. A line that this wallet cannot use is skipped.
///
/// The text may be a wrong file with millions of lines. So after `max_listed` skipped lines, those that are not even in
/// the format are only counted.
pub fn import_labels(text: &str, params: &Params, max_listed: usize) -> Import {
    // Every record has this key. Without it, the first lines are enough to show that the text is foreign.
    let max_lines = if text.contains("\"ref\"") { usize::MAX } else { max_listed };

    let mut import = Import::default();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()).take(max_lines) {
        let Err(reason) = import.take(line, params) else { continue };
        import.skipped_count += 1;
        if import.skipped_count <= max_listed || reason != NOT_A_RECORD {
            import.skipped.push((number, reason));
        }
    }
    import
}

impl Import {
    /// Whether the text has lines, but none in the format of BIP 329.
    pub fn is_foreign(&self) -> bool {
        let is_nothing_used = self.labels == 0 && self.coins == 0;
        is_nothing_used && !self.skipped.is_empty() && self.skipped.iter().all(|(_, reason)| *reason == NOT_A_RECORD)
    }

    fn take(&mut self, line: &str, params: &Params) -> Result<(), &'static str> {
        // The parser takes much longer to refuse a line.
        if !(line.trim_start().starts_with('{') && line.trim_end().ends_with('}')) {
            return Err(NOT_A_RECORD);
        }

        let record: Bip329Line = serde_json::from_str(line).map_err(|_| NOT_A_RECORD)?;
        let subject = record.subject.trim();
        let label = record.label.as_deref().and_then(Label::fitted);
        let spendable = record.spendable.filter(|_| record.kind == "output").map(read_spendable).transpose()?;
        let change = match record.kind.as_str() {
            "tx" => {
                let txid: Txid = subject.parse().map_err(|_| "its ref is not a transaction")?;
                ChangeSet::label_transaction(txid, label.clone())
            }
            "addr" => {
                let address =
                    Address::parse_for(subject, params).map_err(|_| "its ref is not an address of this network")?;
                ChangeSet::label_address(address.lock, label.clone())
            }
            "output" => {
                let coin: OutPoint = subject.parse().map_err(|_| "its ref is not an output")?;
                if let Some(spendable) = spendable {
                    self.changes.merge(ChangeSet::freeze(coin, !spendable));
                    self.coins += 1;
                }
                ChangeSet::label_coin(coin, label.clone())
            }
            _ => return Err("this wallet keeps no labels of its type"),
        };
        match label {
            // A missing label does not remove the old one.
            Some(label) => {
                self.changes.merge(change);
                self.labels += 1;
                self.changed_labels += usize::from(record.label.as_deref().map(str::trim) != Some(label.as_str()));
                Ok(())
            }
            None if spendable.is_some() => Ok(()),
            None => Err("it has no label"),
        }
    }
}

fn read_spendable(value: Value) -> Result<bool, &'static str> {
    let from_text = || value.as_str()?.to_ascii_lowercase().parse().ok();
    value.as_bool().or_else(from_text).ok_or("its field spendable is neither true nor false")
}

#[cfg(test)]
mod tests;
